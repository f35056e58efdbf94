"""The client: jobs, their results and output, and what happens in the cluster. Safe to share between threads."""

from __future__ import annotations

import builtins
import json
import logging
import os
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from secrets import token_hex
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from quorla import batch, dev, jobs
from quorla.errors import JobNotSucceeded, NotNow, OutcomeUnknown, QuorlaError, Refused, WaitTimedOut
from quorla.payload import to_bytes, to_json
from quorla.streams import resumed
from quorla.transport import ANSWER_WITHIN, Transport
from quorla.types import (
    AuditRow,
    DefinitionApplied,
    DefinitionSummary,
    EventPublished,
    EventView,
    JobSummary,
    JobView,
    QueueView,
    SecretView,
)
from quorla.views import ENDED, Attempt, Followed, Gap, JobId, Output

if TYPE_CHECKING:
    from typing_extensions import Unpack

ID = re.compile(r"[0-9a-z]{16}-[0-9a-z]{10}(/\d+)?")
"""The id of a job, and not a name or a part of an id."""
WAIT_MAX = 25.0
"""Seconds that one request waits at a node; it is asked again."""
WORDLESS_MAX = 5.0
"""Seconds after which the caller of a function is told why it waits."""
INTERRUPTED_MAX = 3.0
"""Seconds for cancelling a call whose caller was interrupted."""

JobRequest = dict[str, Any]

log = logging.getLogger("quorla")


class Client:
    """A client of one cluster.

    `url` is the HTTP address of a node, or several: one that does not answer is left for the next. `ca_cert` is the
    file of the CA that signed their certificates, where that is no public one. Requests are repeated for `patience`
    seconds while no node gets to them, always so that they are done once.
    """

    def __init__(
        self, url: str | Sequence[str], token: str, ca_cert: str | None = None, *, patience: float = 30.0
    ) -> None:
        self.transport = Transport([url] if isinstance(url, str) else url, token, ca_cert, patience)

    @classmethod
    def from_env(cls) -> Client:
        """The client that QUORLA_URL (several with commas between), QUORLA_TOKEN and QUORLA_CA_CERT lead to; where the
        first two are not set, that of `quorla dev`, while it runs here, or that of the cluster that runs this program.
        """
        url, token = os.environ.get("QUORLA_URL"), os.environ.get("QUORLA_TOKEN")
        if not url and not token:
            url, token = dev.find() or (os.environ.get("QUORLA_JOB_URL"), os.environ.get("QUORLA_JOB_TOKEN"))
        if not url or not token:
            missing = " and ".join(name for name, value in (("QUORLA_URL", url), ("QUORLA_TOKEN", token)) if not value)
            hint = (
                "`quorla node info NODE` shows the URL, `quorla token create` creates a token. Or start `quorla dev`."
            )
            raise Refused(f"find a cluster: {missing} not set", code="no_profile", hint=hint)
        return cls([one.strip() for one in url.split(",")], token, os.environ.get("QUORLA_CA_CERT") or None)

    def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        key: str | None = None,
        within: float = ANSWER_WITHIN,
        patience: float | None = None,
    ) -> Any:
        """Sends a request to any route; a node describes them at `/docs`. A request that changes something has an
        idempotency key, so it takes effect once. It is repeated for `patience` seconds, by default those of the client.
        """
        written = None if body is None else to_json(body)
        return self._send(method, path, written, key=key, within=within, patience=patience)

    def _send(
        self,
        method: str,
        path: str,
        body: str | None,
        *,
        key: str | None,
        within: float = ANSWER_WITHIN,
        patience: float | None = None,
    ) -> Any:
        """As `ask`, with a body that is JSON already."""
        headers = {"accept": "application/json"}
        if method != "GET":
            headers["idempotency-key"] = key or token_hex(16)
        written = None
        if body is not None:
            headers["content-type"] = "application/json"
            written = body.encode()
        tries = self.transport.tries(changes=method != "GET", patience=patience)
        answer = self.transport.ask(method, path, body=written, headers=headers, within=within, tries=tries)
        return json.loads(answer.data) if answer.data else None

    def submit(self, job: Sequence[str] | JobRequest, **options: Unpack[jobs.Options]) -> JobId:
        """Submits a command, or a job of `quorla.job` or `quorla.call`: on disk on a majority when this returns."""
        request = jobs.request(job, **options)
        key = request.pop("idempotency_key", None)
        submitted = self.ask("POST", "/v1/jobs", request, key=key)
        # The key that was drawn here can only have led to this very submit.
        return JobId.of(submitted["job_id"], existing=submitted["existing"] and key is not None)

    def submit_many(self, many: Iterable[Sequence[str] | JobRequest]) -> builtins.list[JobId | QuorlaError]:
        """Submits many jobs. What became of each, in their order: its id, or the error that `submit` would raise."""
        return batch.submit(self.transport, [jobs.request(job) for job in many])

    def submit_graph(self, many: Iterable[JobRequest], *, idempotency_key: str | None = None) -> builtins.list[JobId]:
        """Submits up to 100 jobs of `quorla.job` or `quorla.call`: all of them, or none. A job can wait for earlier
        ones by name: `after=[{"name": "build"}]`. Returns their ids, in the same order.
        """
        graph = {"jobs": [jobs.in_graph(job) for job in many]}
        return [JobId(job) for job in self.ask("POST", "/v1/graphs", graph, key=idempotency_key)["job_ids"]]

    def apply_definition(self, definition: Mapping[str, Any], *, dry_run: bool = False) -> DefinitionApplied:
        """Creates a definition, or a new version of it. It has a `name`, a `job` or `steps`, and optionally `on`, as
        `POST /v1/definitions` describes. With `dry_run`, it is only checked.
        """
        applied: DefinitionApplied = self.ask("POST", f"/v1/definitions?dry_run={to_json(dry_run)}", dict(definition))
        return applied

    def definitions(self) -> Iterator[DefinitionSummary]:
        """All definitions, sorted by name."""
        after = None
        while True:
            page = self.ask("GET", f"/v1/definitions{_query('after', after)}")
            yield from page["definitions"]
            after = page["next"]
            if after is None:
                return

    def start_run(self, name: str, value: Any = None, *, idempotency_key: str | None = None) -> JobId:
        """Starts a definition, or else a function that a worker offers. The value is its input, as JSON; without one,
        the definition's own input is used. The run is a job, so `wait` waits for it.
        """
        started = self.ask("POST", f"/v1/runs/{quote(name, safe='')}", value, key=idempotency_key)
        return JobId.of(started["job_id"], existing=started["existing"] and idempotency_key is not None)

    def publish(
        self, event: str, value: Any = None, *, from_job: str | None = None, idempotency_key: str | None = None
    ) -> EventPublished:
        """Starts a run for each definition that reads the event, with this value as JSON input. An event without
        readers is not stored. It does not start the definition of `from_job`, by default the job that runs this
        program. In a function of a worker, use `job.publish`.
        """
        path = f"/v1/events/{quote(event, safe='')}{_query('from', from_job or os.environ.get('QUORLA_JOB_ID'))}"
        published: EventPublished = self._send("POST", path, to_json(value), key=idempotency_key)
        return published

    def call(
        self,
        function: str,
        value: Any = None,
        *,
        version: str | None = None,
        timeout: float | None = None,
        **options: Unpack[jobs.Options],
    ) -> Any:
        """Calls a function of a worker with this value, and returns its result. Raises JobNotSucceeded if there is
        none. While no worker takes the call, it waits, and logs the reason to the logger `quorla`. Ctrl-C cancels it.
        """
        called = self.submit(jobs.call(function, value, version=version, **options))
        try:
            job = self._wait(called, timeout, says_why=True)
        except KeyboardInterrupt:
            # A call that existed before, with the same idempotency key, may belong to another program.
            if not called.existing:
                self._cancel_interrupted(called)
            raise
        except NotNow as missed:
            error = _accepted(called, missed)
        else:
            return _result(job)
        raise error

    def wait(self, job: str, timeout: float | None = None) -> JobView:
        """The job once it has ended. Its `result` is JSON text. Raises WaitTimedOut after `timeout` seconds; the job
        then continues.
        """
        return self._wait(job, timeout, says_why=False)

    def _wait(self, job: str, timeout: float | None, *, says_why: bool) -> JobView:
        until = None if timeout is None else time.monotonic() + timeout
        most, told = WORDLESS_MAX if says_why else WAIT_MAX, None
        while True:
            left = most if until is None else min(max(until - time.monotonic(), 0.0), most)
            query = urlencode({"timeout_ms": int(left * 1000)})
            view: JobView = self.ask("GET", f"{_path(job)}/wait?{query}", within=left + ANSWER_WITHIN)
            if view["state"] in ENDED:
                return view
            job = view["id"]
            reason = _why_waiting(view)
            if until is not None and time.monotonic() >= until:
                why = f"; it waits: {reason}" if reason else ""
                message = f"wait for job {job}: it has not ended within {timeout} s{why}"
                error = WaitTimedOut(message, code="wait_timed_out")
                error.job_id = str(job)
                raise error
            if says_why and reason and reason != told:
                log.warning("job %s waits: %s", job, reason)
            most, told = WAIT_MAX, reason

    def _cancel_interrupted(self, job: str) -> None:
        try:
            reason = {"reason": "its caller was interrupted"}
            self.ask("POST", f"{_path(job)}/cancel", reason, within=INTERRUPTED_MAX, patience=INTERRUPTED_MAX)
        except QuorlaError as error:
            if error.code != "job_has_ended":
                log.warning("job %s could not be cancelled, and continues: %s", job, error)

    def info(self, job: str) -> JobView:
        """A job in full."""
        view: JobView = self.ask("GET", _path(job))
        return view

    def list(self, *, labels: Mapping[str, str] | None = None, **filters: str | int) -> Iterator[JobSummary]:
        """Jobs, the newest first, page after page. Filters are those of `GET /v1/jobs`: state, queue, name, node,
        since_ms, until_ms, order, array; all must hold.
        """
        query = [*filters.items(), *(("label", f"{name}={value}") for name, value in (labels or {}).items())]
        cursor: list[Any] = []
        while True:
            page = self.ask("GET", f"/v1/jobs?{urlencode(query + cursor)}")
            yield from page["jobs"]
            if page["next"] is None:
                return
            cursor = [("cursor", page["next"])]

    def queue(self, name: str) -> QueueView:
        """A queue: how many of its jobs wait and run, and who paused it. One without jobs has only zeros."""
        view: QueueView = self.ask("GET", f"/v1/queues/{quote(name, safe='')}")
        return view

    def cancel(self, job: str, reason: str | None = None) -> str:
        """Stops a job. Its state now: `cancelled`, or `stopping` while an attempt still runs."""
        state: str = self.ask("POST", f"{_path(job)}/cancel", {"reason": reason})["state"]
        return state

    def retry(self, job: str, *, from_step: str | None = None, value: Any = None) -> JobId:
        """Runs an ended job again, as a new job. A run of a definition repeats the steps that did not succeed, and
        `from_step`, with all steps that wait for them. `value` replaces the input.
        """
        changes = None if from_step is None and value is None else {"from": from_step, "input": value}
        return JobId(self.ask("POST", f"{_path(job)}/{'rerun' if changes else 'retry'}", changes)["job_id"])

    def secrets(self) -> builtins.list[SecretView]:
        """All secrets by name, without their values."""
        return list(self.ask("GET", "/v1/secrets")["secrets"])

    def set_secret(self, name: str, value: str, *, idempotency_key: str | None = None) -> int:
        """Creates a secret or replaces its value, and returns its version. Only for administrators. A job gets the
        value with the option `secrets={"VARIABLE": name}`.
        """
        changed = self.ask("POST", f"/v1/secrets/{quote(name, safe='')}", {"value": value}, key=idempotency_key)
        return int(changed["version"])

    def remove_secret(self, name: str, *, idempotency_key: str | None = None) -> None:
        """Removes a secret. Jobs that name it can no longer start. Only for administrators."""
        self.ask("DELETE", f"/v1/secrets/{quote(name, safe='')}", key=idempotency_key)

    def audit(
        self, *, by: str | None = None, action: str | None = None, target: str | None = None
    ) -> Iterator[AuditRow]:
        """The rows of the audit log, the newest first. `by` is a name or a fingerprint; `action` and `target` select
        the rows that begin with them. Only for administrators, operators and viewers.
        """
        given = {"by": by, "action": action, "target": target}
        query = {name: value for name, value in given.items() if value is not None}
        while True:
            page = self.ask("GET", f"/v1/audit?{urlencode(query)}")
            yield from page["rows"]
            if page["next"] is None:
                return
            query["from"] = str(page["next"])

    def follow(
        self, job: str, *, stream: str | None = None, after: Output | None = None, result: bool = True
    ) -> Iterator[Followed]:
        """A job's output as it comes, over all its attempts and until it has ended, each piece once. What is missing
        comes as a `Gap`. What a function writes with `job.write` comes at once; if the function starts over after a
        failure, an `Attempt` comes first. `stream` is `stdout` or `stderr`, by default both. With `after`, the last
        piece that came, it goes on behind that. The result of a function that writes nothing comes, too, unless
        `result` is False.
        """
        if not ID.fullmatch(str(job)):
            # Until the connection breaks and is made again, a name could have become that of another job.
            job = self.info(job)["id"]
        query = urlencode(
            {"follow": "true", **({"stream": stream} if stream else {}), **({} if result else {"result": "false"})}
        )
        last = f"{after.attempt}.{after.sequence}" if after else None
        for message in resumed(self.transport, f"{_path(job)}/logs?{query}", last):
            piece = json.loads(message.data)
            if message.kind == "ended":
                return
            if "record" in piece:
                said = piece["record"]
                data = to_bytes(said["bytes"])
                yield Output(said["attempt"], said["sequence"], said["stream"], said["at_ms"], data)
            elif "restarted" in piece:
                yield Attempt(piece["restarted"]["attempt"], "restarted")
            elif "gap" in piece:
                yield Gap(piece["gap"]["attempt"], piece["gap"]["reason"])

    def events(self, start: int | None = None) -> Iterator[EventView]:
        """What happens in the cluster, in its order, without a gap and without an end: from the event with this
        sequence on (0: the oldest that there is), or from now on. Refused with `events_compacted` where that one has
        expired.
        """
        if start is None:
            # A connection that breaks before the first event must not take along what happened meanwhile.
            start = self.ask("GET", "/v1/events?limit=1")["next"]
        for message in resumed(self.transport, f"/v1/events?from={start}"):
            event: EventView = json.loads(message.data)
            yield event


def _result(job: JobView) -> Any:
    if job["state"] != "succeeded":
        raise JobNotSucceeded(job)
    return json.loads(to_bytes(job["result"] or "null"))


def _accepted(job: str, missed: NotNow) -> OutcomeUnknown:
    """The error of a call that was accepted and can't be waited for: calling again would run it twice."""
    hint = f"It may still run: client.wait({str(job)!r}) waits for it."
    error = OutcomeUnknown(
        f"job {job} was accepted, but the cluster is out of reach: {missed}", code=missed.code, hint=hint
    )
    error.job_id = str(job)
    return error


def _why_waiting(job: JobView) -> str | None:
    """Why a job has not started, or that the node which ran it is gone. None if there is no such reason."""
    return job["reason"] if job["state"] in ("queued", "delayed", "running") else None


def _query(name: str, value: str | None) -> str:
    """A query with one optional parameter."""
    return "" if value is None else f"?{urlencode({name: value})}"


def _path(job: str) -> str:
    """The path of a job. The id of a task of an array contains a slash."""
    if not isinstance(job, str):
        raise TypeError(f"expected the id or the name of a job, not {job!r}")
    return f"/v1/jobs/{quote(job, safe='')}"
