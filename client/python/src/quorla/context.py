"""What `Job` and `AsyncJob` have in common: the properties of the job, and the methods that don't wait."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Mapping, Sequence
from contextvars import ContextVar
from datetime import datetime, timezone, tzinfo
from functools import cached_property
from types import MappingProxyType
from typing import Any, Callable, NoReturn
from urllib.parse import quote
from zoneinfo import ZoneInfo

from quorla import failures, jobs, models, results, values
from quorla.amounts import Amount, to_money
from quorla.enclosing import enclosed, scope_of
from quorla.events import EventKey
from quorla.files import RunResult, Store
from quorla.link import Link
from quorla.memory import Memory
from quorla.offer import Called, offer_of, result_type
from quorla.payload import cut
from quorla.publishing import Publisher
from quorla.step import Step, Undo, When
from quorla.steps import EndedStep, Runner
from quorla.types import EventPublished
from quorla.writes import Writes

REASON_BYTES_MAX = 256

Say = Callable[[dict[str, Any]], None]
"""Sends the progress of a call."""

within_step: ContextVar[str | None] = ContextVar("within_step", default=None)
"""The name of the `job.step` that this code runs in."""
on_request: ContextVar[Callable[[], None] | None] = ContextVar("on_request", default=None)
"""Is called when this code requests a step."""


class Continues(BaseException):
    """Ends a function that continues as a new job."""


class Cancelled(threading.Event):
    """An event that is true once it is set, so that `if job.cancelled:` works as expected."""

    def __bool__(self) -> bool:
        return self.is_set()


class Steps:
    """A job that can request steps. A step is known by its name, and by how many steps with that name came before it.
    If the function begins again, it requests the same steps, and gets their recorded results. So put everything that
    has effects, or that changes from run to run, into steps.

    While a step waits for a free slot, or takes longer than some seconds, the function ends and needs no slot. It
    begins again from the top when the step has ended. So `finally` can run in the middle: use `when="end"` instead.
    """

    def __init__(self, call: dict[str, Any], say: Say, link: Link | None, writes: Writes) -> None:
        self.id: str = call["job"]
        self.function: str = call["function"]
        """The name of the function that it calls."""
        self.fence: int = call["fence"]
        """The fencing token, higher than that of any earlier attempt. Send it with writes to other systems, and refuse
        lower ones there.
        """
        self.attempt: int = call["attempt"]
        """1 for the job's first attempt."""
        self.array_index: int | None = call.get("array_index")
        """The index of a task of an array."""
        self.deadline_ms: int | None = call.get("deadline_ms")
        """When its time is up, in milliseconds since 1970."""
        self.traceparent: str | None = call.get("traceparent")
        """The span of this attempt, as in W3C's header. With OpenTelemetry, it is the current span already."""
        self.context: Mapping[str, str] = MappingProxyType(dict(call.get("context") or {}))
        """What has travelled with it from its caller, such as the id of a request. Its steps inherit that."""
        self.is_trial: bool = call.get("is_trial", False)
        """Whether it is a run of `quorla job trial`. Its steps then get recorded results, and don't run."""
        self._call = call
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._origin = call.get("origin") or {}
        self._memory = Memory(call.get("key"), call.get("state"))
        self._say = say
        self._writes = writes
        self._runner = Runner(call, link, writes)
        self._publisher: Publisher | None = None
        self._next_input: tuple[Any] | None = None
        # By the name of a step, what was refused within it. A framework may catch that error before its adapter can.
        self._refused_within: dict[str, str] = {}

    @cached_property
    def cancelled(self) -> Cancelled:
        """True once the function should return: the job was cancelled or timed out, the worker is shutting down, or the
        cluster has been unreachable for so long that the job will run elsewhere. The task of an `async def` function is
        then cancelled. In a thread, `job.cancelled.wait(seconds)` is a sleep that ends early. A function that still
        runs after its `kill_grace` ends with its process, where the worker can replace that.
        """
        event: Cancelled = vars(self).setdefault("cancelled", Cancelled())  # Two threads must get the same.
        return event

    @property
    def waits(self) -> bool:
        """True once the function is being ended because its job waits for steps. It will begin again."""
        return self._runner.waiting.has_left

    @property
    def key(self) -> str | None:
        """The key of the call. Calls of a queue with the same key run one at a time, in their order."""
        return self._memory.key

    @property
    def state(self) -> Any:
        """What the function remembers for this key: JSON of up to 1 MiB, at first an empty dictionary. Change it in
        place, or set another one. It is kept if the call succeeds. The keys of its dictionaries must be text.
        """
        return self._memory.read()

    @state.setter
    def state(self, state: Any) -> None:
        self._memory.write(state)

    @property
    def params(self) -> dict[str, str]:
        """The parameters of the run, if a definition has created this job."""
        return dict(self._origin.get("params", {}))

    @property
    def due(self) -> datetime | None:
        """The due time of the run, in the time zone of its schedule. If it was started without one: that moment."""
        cause = self._origin.get("cause")
        schedule = cause.get("schedule") if isinstance(cause, dict) else None
        due_ms = schedule["due_ms"] if schedule else self._origin.get("default_due_ms")
        if due_ms is None:
            return None
        zone: tzinfo = timezone.utc
        if self._origin.get("timezone") not in (None, "UTC"):
            zone = ZoneInfo(self._origin["timezone"])
        return datetime.fromtimestamp(due_ms / 1000, zone)

    @property
    def failed_steps(self) -> list[str]:
        """For a step of a definition that runs after a failure, or at every end: the steps that have failed."""
        return list(self._origin.get("failed_steps", ()))

    @property
    def openai(self) -> dict[str, Any]:
        """Lets OpenAI's client use the cluster's models: `openai.OpenAI(**job.openai)`. Each request is then a step
        of this job: it is paid once, and its cost is this job's. Don't keep the client for another job or attempt.
        """
        return self._models("openai")

    @property
    def anthropic(self) -> dict[str, Any]:
        """The same for Anthropic's client: `anthropic.Anthropic(**job.anthropic)`."""
        return self._models("anthropic")

    def progress(self, share: float | str | None = None, message: str = "") -> None:
        """Reports progress: the fraction that is done, from 0 to 1, a message, or both. Only the last report of each
        second is sent, and the very last one.
        """
        if isinstance(share, str):
            message = share
            share = None
        permille = None if share is None else round(min(max(share, 0.0), 1.0) * 1000)
        progress = {"permille": permille, "message": cut(message, REASON_BYTES_MAX)}
        self._say({"job": self.id, "fence": self.fence, "progress": progress})

    def continue_as(self, value: Any = None) -> NoReturn:
        """Ends the function, and continues it as a new job with this input, the same options and no steps."""
        self._check_outside("continue_as")
        self._next_input = (value,)
        raise Continues

    @property
    def _store(self) -> Store:
        return self._runner.link.store

    def _check_outside(self, name: str) -> None:
        if outer := within_step.get():
            self._refused_within[outer] = name
            raise RuntimeError(f"{name} can't be requested within job.step({outer!r}), which a later attempt skips")
        if notify := on_request.get():
            notify()

    def _models(self, package: str) -> dict[str, Any]:
        self._runner.order.commit_eagerly()
        path = f"/v1/jobs/{quote(self.id, safe='')}/attempts/{self.fence}"
        models.track(package, path, self)
        return self._runner.link.openai(path)

    def _call_step(self, function: Called, value: Any, when: When | None, undo: Undo | None, options: Any) -> Step:
        job = jobs.call(function, value, **options)
        if when:
            # It may run days later, when no worker has today's version.
            job["function"]["version"] = options["version"]
        hint = Any if isinstance(function, str) else offer_of(function).input_type
        return Step.of_job(job, when, undo).written_from(value, hint)

    def _result(self, function: Called, ended: EndedStep) -> Any:
        output = ended.whole()
        # A call that a person has settled with `done` has no result.
        if not output:
            return None
        hint = result_type(function)
        return self._runner.defaults.read(output, lambda text: values.loads(text, hint, "result", self._store))

    def _received(self, step: Step, ended: EndedStep, of: Any, otherwise: Any) -> Any:
        output = ended.whole()
        # The default need not have the type of the event.
        if output.decode() == step.terms["question"]["otherwise"]:
            return otherwise
        return self._runner.defaults.read(output, lambda text: values.loads(text, of, "event", self._store))

    def _results(self, function: Called, ends: Sequence[EndedStep], return_exceptions: bool) -> list[Any]:
        return [(return_exceptions and ended.error) or self._result(function, ended) for ended in ends]

    async def _run(self, step: Step, echo: bool, check: bool, masked: bool) -> RunResult:
        step.keeps_failure = not check
        ended = await self._runner.finish(step, echo)
        if "when" in step.terms:
            return RunResult("", 0, self._store, None)
        saved, error = ended.job.get("saved") if ended.job else None, ended.error
        if check or not error or error.code != "failed":
            return RunResult(ended.whole(masked=masked).decode(errors="replace"), 0, self._store, saved)
        if not masked:
            results.check_unmasked(error.job)
        output, is_cut = await self._runner.printed(error.job)
        if is_cut:
            results.log.warning("job %s: some output of its step %s is no longer kept", self.id, error.job["id"])
        return RunResult(output.decode(errors="replace"), error.failure.code, self._store, saved)

    def _expense(self, amount: Amount, on: str | None, paid: bool, **tokens: int) -> dict[str, Any]:
        return {"amount": to_money(amount), "on": on, "paid": paid, **tokens}

    async def _publish(
        self, event: str, value: Any, key: EventKey | None, partial: bool, *, is_in_other_thread: bool = False
    ) -> EventPublished:
        self._publisher = self._publisher or Publisher(self.id, self._runner)
        published = await self._publisher.publish(event, value, key, is_in_other_thread=is_in_other_thread)
        if not partial:
            results.check_reached_all(event, published)
        return published

    def _write(self, output: str | bytes) -> None:
        if not self._runner.awaited and not self.waits:
            self._writes.write(output.encode() if isinstance(output, str) else output)


class LocalWork:
    """The code of a `job.step`, which runs within `with`. An exception there becomes the failure of the step."""

    def __init__(self, step: Step, work: Callable[..., Any], job: Steps) -> None:
        self._place = step.place
        self._has_undo = "undo" in step.terms
        self._work = step.work = work
        self._job = job
        self._text: str | None = None
        """The result, if it is a string that its record would only repeat."""
        self.end: dict[str, Any] = {}

    def __enter__(self) -> None:
        self._since = time.monotonic()
        self._token = within_step.set(self._place.name)
        self._scope_token = enclosed.set(scope_of(self._place))

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        within_step.reset(self._token)
        enclosed.reset(self._scope_token)
        if error is not None and not isinstance(error, Exception):
            return False
        if vars(self._job).get("cancelled") and (error is not None or not self._has_undo):
            # The work may have ended early for that reason, so a later attempt must not take it as done. R62: work with
            # an undo that has returned has taken effect.
            self._job._runner.waiting.has_left = True
            raise self._job._runner.waiting.signal
        if error is not None:
            self.end = failures.failed(error)
        self.end["wall_ms"] = int((time.monotonic() - self._since) * 1000)
        return True

    def returned(self, result: Any) -> None:
        """Records what the code has returned."""
        try:
            written = values.record(result, self._work)
        except (TypeError, ValueError) as error:
            raise failures.unfit("write the result", error) from None
        self.end = {"outcome": {"done": written}}
        self._text = result if values.is_recorded_as_text(result, self._work) else None

    def result(self, ended: EndedStep) -> Any:
        """The recorded result, which is the same in this attempt and in later ones."""
        if error := ended.error:
            # A replay does not have the exception itself, so this attempt must not show it as the cause.
            raise error
        if ended.is_as_sent and self._text is not None:
            return self._text
        job = self._job
        written = self.end["outcome"]["done"] if ended.is_as_sent else ended.whole()
        return job._runner.defaults.read(written, lambda text: values.recorded(text, self._work, job._store))
