"""The asyncio client: jobs, their results and output, and events. `Client` runs the same code, and blocks."""

from __future__ import annotations

import asyncio
import builtins
import copy
import json
import logging
import os
import re
import threading
import time
from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from datetime import date
from secrets import token_hex
from typing import TYPE_CHECKING, Any, NamedTuple, overload
from urllib.parse import quote, urlencode

from quorla import batch, carried, jobs, results, values
from quorla.administration import filter_query, path_of
from quorla.amounts import Amount, Duration, to_budget, to_seconds
from quorla.erasures import Erasures
from quorla.errors import JobNotSucceeded, NotNow, OutcomeUnknown, QuorlaError, WaitTimedOut
from quorla.events import EventKey, key_text
from quorla.files import AsyncFileMethods, Store
from quorla.link import LoopLink
from quorla.middleware import Around
from quorla.offer import Async, Called, Plain, R, V, result_type
from quorla.payload import to_bytes, to_json
from quorla.search import archive_incomplete, root
from quorla.transport import ANSWER_WITHIN
from quorla.types import (
    ChangedJobs,
    DefinitionApplied,
    DefinitionSummary,
    EventPublished,
    EventView,
    JobSummary,
    JobView,
    QueueView,
)
from quorla.views import ENDED, Attempt, Followed, Gap, JobId, Output

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

ID = re.compile(r"[0-9a-z]{16}-[0-9a-z]{10}(/\d+)?")
"""The id of a job, and not a name or a part of an id."""
WAIT_MAX = 25.0
"""Seconds that one long poll waits at a node before it is repeated."""
WORDLESS_MAX = 5.0
"""Seconds after which the caller of a function is told why it waits."""
SHORT_CALL_MS = 200
"""Milliseconds for which the request that submits a call also waits for it. A node does both at a lower cost."""
INTERRUPTED_MAX = 3.0
"""Seconds for cancelling a call whose caller was interrupted."""

JobRequest = dict[str, Any]
Items = AsyncGenerator[R, None]

log = logging.getLogger("quorla")


class CallerOptions(jobs.Options, total=False):
    """Options of `client.call`."""

    version: str | None


class _Submitted(NamedTuple):
    job: JobId
    ended: JobView | None


class AsyncClient(Erasures, AsyncFileMethods):
    """A `Client` for asyncio, with the same arguments and methods. Its requests share one connection."""

    _kind = LoopLink

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes its connections. A later request opens them again."""
        await self.link.close()

    @property
    def _store(self) -> Store:
        return self.link.async_store

    async def submit(self, job: Sequence[str] | JobRequest, **options: Unpack[jobs.Options]) -> JobId:
        """Submits a command, or a job of `quorla.job` or `quorla.call`. When this returns, a majority has it
        on disk.
        """
        return (await self._submit(jobs.request(job, **options), waits=False)).job

    async def _submit(self, job: JobRequest, *, waits: bool) -> _Submitted:
        one = [await results.attached(self.link, job)]
        with self._submitting(one):
            (request,) = one
            key = request.pop("idempotency_key", None)
            # The answer after a wait does not say whether the caller's key has led to an earlier job.
            query = f"?wait_ms={SHORT_CALL_MS}" if waits and key is None else ""
            told = await self.ask("POST", f"/v1/jobs{query}", request, key=key)
        if "job_id" not in told:
            return _Submitted(JobId.of(told["id"], existing=False), told if told["state"] in ENDED else None)
        existing = told["existing"] and (key is not None or await self._is_dropped(request, told["job_id"]))
        return _Submitted(JobId.of(told["job_id"], existing=existing), None)

    async def _is_dropped(self, request: JobRequest, job: str) -> bool:
        """For a job that has existed, without a key of the caller. Unless it is unique, that was this very submit."""
        if request.get("unique") is not None or not request.get("function"):
            return bool(request.get("unique"))
        try:
            return await self._is_unique(job)
        except QuorlaError:
            return True  # The submit has succeeded.

    async def _is_unique(self, job: str) -> bool:
        view = await self.ask("GET", _path(job), within=INTERRUPTED_MAX, patience=INTERRUPTED_MAX)
        return bool((view.get("terms") or {}).get("unique"))

    def _submitting(self, requests: builtins.list[JobRequest]) -> Around:
        requests[:] = map(carried.with_current_context, requests)
        if self.transport.middleware:
            # The caller's dictionaries stay as they are.
            requests[:] = [copy.deepcopy(request) for request in requests]
        return Around(self.transport.middleware, requests)

    async def submit_many(self, many: Iterable[Sequence[str] | JobRequest]) -> builtins.list[JobId | QuorlaError]:
        """Submits many jobs. Returns for each, in order, its id or the error that `submit` would raise."""
        requests = [await results.attached(self.link, jobs.request(job)) for job in many]
        with self._submitting(requests):
            outcomes = await self.link.offload(batch.submit, self.transport, requests)
        for request, job in zip(requests, outcomes):
            if isinstance(job, JobId) and job.existing and "idempotency_key" not in request:
                job.existing = await self._is_dropped(request, job)
        return outcomes

    async def submit_graph(
        self, many: Iterable[JobRequest], *, idempotency_key: str | None = None
    ) -> builtins.list[JobId]:
        """Submits up to 100 jobs of `quorla.job` or `quorla.call`: all of them, or none. A job can wait for earlier
        ones by name: `after=[{"name": "build"}]`. Returns their ids, in the same order.
        """
        requests = [await results.attached(self.link, job) for job in many]
        with self._submitting(requests):
            told = await self.ask("POST", "/v1/graphs", {"jobs": [*map(jobs.in_graph, requests)]}, key=idempotency_key)
        return [JobId(job) for job in told["job_ids"]]

    async def submit_array(
        self,
        each: Sequence[str] | JobRequest,
        tasks: range | Iterable[str],
        *,
        running_max: int | None = None,
        **options: Unpack[jobs.Options],
    ) -> JobId:
        """Submits a task for each index of a range, or for each item, which replaces `{}` in the command."""
        if isinstance(tasks, str) or (isinstance(tasks, range) and (tasks.step != 1 or not tasks)):
            raise TypeError(f"the tasks are a range without gaps, or a list of texts, not {tasks!r}")
        one = [await results.attached(self.link, jobs.request(each, **options))]
        given = {"tasks": {"first": tasks[0], "last": tasks[-1]}} if isinstance(tasks, range) else {"items": [*tasks]}
        with self._submitting(one):
            (job,) = one
            key = job.pop("idempotency_key", None)
            told = await self.ask("POST", "/v1/arrays", {"job": job, "running_max": running_max, **given}, key=key)
        return JobId.of(told["job_id"], existing=told["existing"] and key is not None)

    async def apply_definition(
        self,
        definition: Mapping[str, Any],
        *,
        dry_run: bool = False,
        if_version: int | None = None,
        drop_overlays: bool = False,
    ) -> DefinitionApplied:
        """Creates a definition, or a new version of it. It has a `name`, a `job` or `steps`, and optionally `on`, as
        `POST /v1/definitions` describes. With `dry_run`, it is only checked. With `if_version`, it is refused unless
        that is its current version; 0 means that it must be new. If the current version was applied with overlays, it
        is refused unless it has the same `applied_overlays`, or `drop_overlays` is true.

        A schedule is `"on": {"schedule": {"times": {"cron": "0 8 * * MON"}, "timezone": "Europe/Berlin"}}`.
        """
        sent = await self._with_files(definition)
        if isinstance(sent.get("steps"), (list, tuple)):
            sent["steps"] = [await self._with_files(step) for step in sent["steps"]]
        query = f"dry_run={to_json(dry_run)}" + ("" if if_version is None else f"&if_version={if_version:d}")
        query += "&drop_overlays=true" if drop_overlays else ""
        applied: DefinitionApplied = await self.ask("POST", f"/v1/definitions?{query}", sent)
        for warning in applied.get("warnings", ()):
            log.warning("the definition %s: %s", applied["name"], warning)
        return applied

    async def _with_files(self, part: Mapping[str, Any]) -> dict[str, Any]:
        job = part.get("job")
        return {**part, "job": await results.attached(self.link, job)} if isinstance(job, dict) else dict(part)

    async def definitions(self) -> Items[DefinitionSummary]:
        """All definitions, sorted by name."""
        async for one in self._pages("/v1/definitions", "definitions", "after"):
            yield one

    async def start_run(
        self,
        name: str,
        value: Any = None,
        *,
        params: Mapping[str, str] | None = None,
        due: str | date | None = None,
        no_cache: bool = False,
        idempotency_key: str | None = None,
    ) -> JobId:
        """Starts a definition, or else a function that a worker offers. The value is its input, as JSON; without one,
        the definition's own input is used. The run is a job, so `wait` waits for it. `params` replace the defaults of
        its parameters, and `due` is the day or time that it stands for.
        """
        query = [("param", f"{param}={text}") for param, text in (params or {}).items()]
        if due is not None:
            query.append(("due", due if isinstance(due, str) else due.isoformat()))
        if no_cache:
            query.append(("no_cache", "true"))
        written = None if value is None else values.dumps(value)
        if digest := await results.large_input(self.link, written or ""):
            query.append(("large_input", digest))
        path = f"/v1/runs/{quote(name, safe='')}?{urlencode(query)}".rstrip("?")
        started = await self.link.ask("POST", path, None if digest else written, key=idempotency_key or token_hex(16))
        return JobId.of(started["job_id"], existing=started["existing"] and idempotency_key is not None)

    async def publish(
        self,
        event: str,
        value: Any = None,
        *,
        key: EventKey | None = None,
        from_job: str | None = None,
        idempotency_key: str | None = None,
        partial: bool = False,
    ) -> EventPublished:
        """Publishes an event, with this value as JSON. Each definition that reads it gets a run, and each job that
        waits for it with this `key` gets it, also if the job asks only later. It does not start the definition of
        `from_job`, by default the job that runs this program. In a function of a worker, use `job.publish`.

        If a quota or the token's limits keep it from a reader, this raises `event_missed`, unless `partial` is set.
        """
        query = {"from": from_job or os.environ.get("QUORLA_JOB_ID"), "key": key_text(key)}
        path = path_of("events", event, "", **query)
        published: EventPublished = await self.link.ask(
            "POST", path, values.dumps(value), key=idempotency_key or token_hex(16)
        )
        if not partial:
            results.check_reached_all(event, published)
        return published

    @overload
    async def call(self, function: Async[V, R], value: V = ..., **options: Unpack[CallerOptions]) -> R: ...
    @overload
    async def call(self, function: Plain[V, R], value: V = ..., **options: Unpack[CallerOptions]) -> R: ...
    @overload
    async def call(self, function: str, value: Any = ..., **options: Unpack[CallerOptions]) -> Any: ...
    async def call(
        self, function: Called, value: Any = None, *, version: str | None = None, **options: Unpack[jobs.Options]
    ) -> Any:
        """Calls a function of a worker, and returns its result. See `Client.call`. Cancelling it cancels the job."""
        timeout = options.pop("timeout", None)
        seconds = None if timeout is None else to_seconds(timeout)
        request = jobs.call(function, value, version=version, **options)
        # Ctrl-C in a blocking request would lose the id of the job, which is needed to cancel it. Only the main thread
        # gets that signal.
        is_safe = isinstance(self.link, LoopLink) or threading.current_thread() is not threading.main_thread()
        waits = is_safe and (seconds is None or seconds > WORDLESS_MAX)
        called = await self.link.shielded(self._submit(request, waits=waits), self._cancel_own)
        cancels = not called.job.existing
        return await self._result(called.job, result_type(function), seconds, cancels=cancels, ended=called.ended)

    async def result(self, job: str, of: Called = "", timeout: Duration | None = None) -> Any:
        """Waits for a call that was submitted before, and returns its result like `call`. If `of` is its function, the
        result has that one's type. An interruption does not cancel the job.
        """
        return await self._result(job, result_type(of), None if timeout is None else to_seconds(timeout), cancels=False)

    async def _result(
        self, job: str, hint: Any, timeout: float | None, *, cancels: bool, ended: JobView | None = None
    ) -> Any:
        since = time.monotonic()
        if ended:
            results.warn_of_changes(ended)
        try:
            view = ended or await self._wait(job, timeout, says_why=True)
            while successor := view.get("continued_as"):
                job = successor
                view = await self._wait(job, timeout, says_why=True, since=since)
            large = await results.large_result(self.link, view)
        except (KeyboardInterrupt, asyncio.CancelledError):
            if cancels:
                await self._cancel_interrupted(job)
            raise
        except NotNow as missed:
            error = _accepted(job, missed)
        else:
            if view["state"] != "succeeded":
                raise JobNotSucceeded(view)
            result = large or to_bytes(view["result"] or "")
            return values.loads(result, hint, "result", self._store) if result else None
        raise error

    async def wait(self, job: str, timeout: Duration | None = None) -> JobView:
        """Waits until the job has ended, and returns it. Its `result` is JSON text, unless that is large: the method
        `result` reads both. Raises WaitTimedOut after `timeout`; the job then continues.
        """
        return await self._wait(job, None if timeout is None else to_seconds(timeout), says_why=False)

    async def _wait(self, job: str, timeout: float | None, *, says_why: bool, since: float = 0.0) -> JobView:
        until = None if timeout is None else (since or time.monotonic()) + timeout
        most, told = WORDLESS_MAX if says_why else WAIT_MAX, None
        while True:
            left = most if until is None else min(max(until - time.monotonic(), 0.0), most)
            query = f"timeout_ms={int(left * 1000)}"
            view: JobView = await self.ask("GET", f"{_path(job)}/wait?{query}", within=left + ANSWER_WITHIN)
            if view["state"] in ENDED:
                results.warn_of_changes(view)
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

    async def _cancel_own(self, call: _Submitted) -> None:
        # A call that existed before, with the same idempotency key, may belong to another program.
        if not call.job.existing:
            await self._cancel_interrupted(call.job)

    async def _cancel_interrupted(self, job: str) -> None:
        try:
            # Other callers may have been given this job in place of their own.
            if await self._is_unique(job):
                return
            reason = {"reason": "its caller was interrupted"}
            await self.ask("POST", f"{_path(job)}/cancel", reason, within=INTERRUPTED_MAX, patience=INTERRUPTED_MAX)
        except QuorlaError as error:
            if error.code != "job_has_ended":
                log.warning("job %s could not be cancelled, and continues: %s", job, error)

    async def info(self, job: str, *, archive: bool = False) -> JobView:
        """A job in full. With `archive`, this and other methods read the archive of ended jobs."""
        view: JobView = await self.ask("GET", _path(job, archive))
        return view

    async def list(
        self,
        /,
        *,
        labels: Mapping[str, str] | None = None,
        archive: bool = False,
        partial: bool = False,
        **filters: str | int,
    ) -> Items[JobSummary]:
        """Lists jobs, the newest first, and fetches pages as needed. The filters are those of `GET /v1/jobs`: state,
        queue, name, node, function, without_steps, since_ms, until_ms, order, array. A job must match all of them.

        If the archive lacks jobs, it ends with `archive_incomplete`, unless `partial` is set.
        """
        query = filter_query(labels, filters)
        cursor: list[Any] = []
        gap = None
        while True:
            page = await self.ask("GET", f"{root(archive)}/jobs?{urlencode(query + cursor)}")
            gap = gap or page.get("incomplete")
            for one in page["jobs"]:
                yield one
            if page["next"] is None:
                break
            cursor = [("cursor", page["next"])]
        if gap and not partial:
            raise archive_incomplete("list jobs", gap)

    async def queue(self, name: str) -> QueueView:
        """A queue: how many of its jobs wait and run, and who paused it. One without jobs has only zeros."""
        view: QueueView = await self.ask("GET", f"/v1/queues/{quote(name, safe='')}")
        return view

    async def share_queue(self, name: str, fair_by: str | None) -> QueueView:
        """Shares a queue fairly between the values of a label, such as `customer`. `None` turns that off."""
        view: QueueView = await self.ask("POST", f"/v1/queues/{quote(name, safe='')}/share", {"fair_by": fair_by})
        return view

    async def cancel(self, job: str, reason: str | None = None) -> str:
        """Cancels a job. Returns its state: `cancelled`, or `stopping` while an attempt still runs."""
        state: str = (await self.ask("POST", f"{_path(job)}/cancel", {"reason": reason}))["state"]
        return state

    async def retry(
        self,
        job: str,
        *,
        from_step: str | None = None,
        value: Any = None,
        latest: bool = False,
        ignore_after: bool = False,
        rerun_failures: bool = False,
        budget: Amount | None = None,
    ) -> JobId:
        """Runs an ended job again, as a new job. A run of a definition repeats the steps that did not succeed, and
        `from_step`, with all steps that wait for them. A program repeats `from_step`, such as "implement 2" for the
        second one of that name, and all steps that it has requested later. `value` replaces the input.

        With `latest`, a run gets the current version of its definition, and keeps its due time, parameters and input.
        A job that its `after` has skipped keeps that condition, unless `ignore_after` is true.

        With `rerun_failures`, steps run again whose failures the job has acted on. `budget` replaces the job's budget;
        what the job has spent counts toward it. `value` is refused if an effect of the old input would be kept.
        """
        given = {"from": from_step, "input": value, "latest": latest or None, "ignore_after": ignore_after or None}
        given.update(rerun_failures=rerun_failures or None, budget=None if budget is None else to_budget(budget))
        changes = {name: it for name, it in given.items() if it is not None} or None
        return JobId((await self.ask("POST", f"{_path(job)}/{'rerun' if changes else 'retry'}", changes))["job_id"])

    async def cancel_matching(
        self,
        /,
        *,
        reason: str | None = None,
        dry_run: bool = False,
        labels: Mapping[str, str] | None = None,
        **filters: str | int,
    ) -> ChangedJobs:
        """Cancels all jobs that match the filters of `list`, the newest first. Steps end with their job. The result
        has the `jobs` that were cancelled, and those that were `refused`.
        """
        return await self._change_matching("cancel", {"reason": reason, "dry_run": dry_run}, labels, filters)

    async def retry_matching(
        self,
        /,
        *,
        dry_run: bool = False,
        rerun_failures: bool = False,
        labels: Mapping[str, str] | None = None,
        **filters: str | int,
    ) -> ChangedJobs:
        """Retries all jobs that match the filters of `list` and have no retry yet, the oldest first. Without `state`,
        these are the jobs that have failed or exceeded their deadline. The result is as for `cancel_matching`.
        """
        body = {"dry_run": dry_run, "rerun_failures": True} if rerun_failures else {"dry_run": dry_run}
        return await self._change_matching("retry", body, labels, filters)

    async def _change_matching(
        self, verb: str, body: dict[str, Any], labels: Mapping[str, str] | None, filters: Mapping[str, str | int]
    ) -> ChangedJobs:
        changed: ChangedJobs = {"jobs": [], "refused": [], "next": None}
        query = filter_query(labels, filters)
        cursor: builtins.list[Any] = []
        while True:
            page: ChangedJobs = await self.ask("POST", f"/v1/bulk/{verb}?{urlencode(query + cursor)}", body)
            changed["jobs"] += page["jobs"]
            changed["refused"] += page["refused"]
            if page["next"] is None:
                break
            cursor = [("cursor", page["next"])]
        if refused := changed["refused"]:
            log.warning("%s jobs: %d were refused; the first: %s", verb, len(refused), refused[0]["message"])
        return changed

    async def follow(
        self,
        job: str,
        *,
        stream: str | None = None,
        after: Output | None = None,
        result: bool = True,
        archive: bool = False,
    ) -> Items[Followed]:
        """Streams a job's output across all its attempts until it has ended, each piece once. Missing output arrives as
        a `Gap`. What a function writes with `job.write` arrives at once; if the function starts over after a failure,
        an `Attempt` comes first. `stream` is `stdout` or `stderr`, by default both. To resume, pass the last piece as
        `after`. The result of a function that writes nothing is included, unless `result` is False.
        """
        if not ID.fullmatch(str(job)):
            # Resolve the name now: after a reconnect, it could refer to another job.
            job = (await self.info(job, archive=archive))["id"]
        query = urlencode(
            {"follow": "true", **({"stream": stream} if stream else {}), **({} if result else {"result": "false"})}
        )
        last = f"{after.attempt}.{after.sequence}" if after else None
        async for message in self.link.messages(f"{_path(job, archive)}/logs?{query}", last):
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

    async def events(self, start: int | None = None) -> Items[EventView]:
        """Streams the cluster's events in order, without gaps and without an end. It begins at the sequence `start` (0:
        the oldest event that is kept), or by default with new events. Refused with `events_compacted` if that event has
        expired.
        """
        if start is None:
            # Get the starting position first, so that no event is skipped if the connection breaks before the first
            # one.
            start = (await self.ask("GET", "/v1/events?limit=1"))["next"]
        async for message in self.link.messages(f"/v1/events?from={start}"):
            event: EventView = json.loads(message.data)
            yield event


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


def _path(job: str, archive: bool = False) -> str:
    """The path of a job. The id of a task of an array contains a slash."""
    if not isinstance(job, str):
        raise TypeError(f"expected the id or the name of a job, not {job!r}")
    return f"{root(archive)}/jobs/{quote(job, safe='')}"
