"""What the adapters have in common: calls of tools as steps, approvals as questions, and clients for the models (R121).

It knows no framework.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import re
from collections.abc import Awaitable, Collection, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from functools import cached_property, partial
from importlib import metadata
from typing import Any, Callable, NamedTuple, Protocol, TypedDict, TypeVar
from weakref import WeakKeyDictionary

from quorla import values
from quorla.amounts import Duration
from quorla.async_job import AsyncJob
from quorla.context import on_request, within_step
from quorla.enclosing import enclosed
from quorla.errors import Failure, Refused
from quorla.functions import Job
from quorla.models import TURN
from quorla.replay import digest
from quorla.step import NAME_BYTES_MAX
from quorla.threads import in_thread, running_loop, spare_loop

C = TypeVar("C")

DENIED = "A person has denied this call, so the tool did not run."
"""What the model is told."""
DONE = "A person has confirmed that this call has done its work. Its result was lost."
"""What the model is told of an approved call that was interrupted."""
AUDIO_CURE = "Run it in a service, and let its tools call functions."
_UNKNOWN = {"outcome": "unknown"}

_counts: WeakKeyDictionary[Job | AsyncJob, dict[str, Iterator[int]]] = WeakKeyDictionary()


class Options(TypedDict, total=False):
    """Options of all adapters."""

    unrecorded: Collection[str]
    """Names of tools, tasks and output functions that are not steps. They run in each attempt."""
    by: Sequence[str]
    """The names of the tokens whose holders may approve."""
    within: Duration | None
    """After this time, a question is answered with no."""


class ToolCall(NamedTuple):
    """One call of a tool."""

    tool: str
    step: str
    arguments: Any
    is_approved: bool
    """Then it begins only once, unless a person says that it has not done its work."""


class ObservedCall(NamedTuple):
    """One call of a tool, as the model has requested it."""

    tool: str
    id: str
    arguments: Any
    is_recorded: bool


Work = Callable[[], Awaitable[Any]]


class Observer(Protocol):
    """Learns what the tools of a job's agents do, before the stream tells of it."""

    async def approval(self, call: ObservedCall, is_for_user: bool, ask: Callable[[], Awaitable[bool]]) -> bool:
        """Runs around a question. `is_for_user` is false if it names the people who may answer."""

    async def call(self, call: ObservedCall, step: Callable[[Callable[[Work], Awaitable[Any]]], Awaitable[Any]]) -> Any:
        """Runs around a call in each attempt. `step` gets what must run around the tool's own code."""


observers: dict[Job | AsyncJob, Observer] = {}


class Codec(NamedTuple):
    """Converts a result to what its step records, and back."""

    write: Callable[[Any], Any]
    read: Callable[[Any], Any]


class Run:
    """The agents of one attempt. Each kind of method works for both kinds of function."""

    def __init__(
        self,
        job: Job | AsyncJob,
        *,
        unrecorded: Collection[str] = (),
        by: Sequence[str] = (),
        within: Duration | None = None,
    ) -> None:
        if not isinstance(job, (Job, AsyncJob)):
            raise TypeError(f"durable takes the job of a function, not {type(job).__name__}")
        if isinstance(unrecorded, str) or isinstance(by, str):
            raise TypeError('unrecorded and by are lists of names: unrecorded=["research"]')
        self.job = job
        self.approved: set[str] = set()
        """The tools of which a person has approved a call."""
        self._clients: dict[type, Any] = {}
        self._refusal: Exception | None = None
        self._unrecorded = frozenset(unrecorded)
        self._unrecorded_calls: list[list[bool]] = []
        """Each becomes empty at its end."""
        self.has_expiry = within is not None
        self._by = by
        self._expiry: dict[str, Any] = {} if within is None else {"within": within, "otherwise": "no"}

    def client(self, kind: type[C]) -> C:
        """A client for the cluster's models. `kind` is a class of the package `openai` or `anthropic`."""
        if kind not in self._clients:
            settings = getattr(self.job, kind.__module__.partition(".")[0])
            # Nothing closes it, and its event loop may end before it does. So it must not keep connections.
            headers = {**settings.get("default_headers", {}), "connection": "close", TURN: ""}
            self._clients[kind] = kind(**{**settings, "default_headers": headers})
        client: C = self._clients[kind]
        return client

    def records(self, tool: str) -> bool:
        """Whether a call of this tool is a step. Those of an agent that runs within a step are part of that one."""
        return tool not in self._unrecorded and within_step.get() is None

    def refuse(self, error: Exception) -> Exception:
        """Keeps an error for `check`, because a framework may tell its model of it, and go on."""
        self._refusal = self._refusal or error
        return error

    def check(self) -> None:
        """Raises if the agent must not make another request."""
        self.job._runner.waiting.check()
        if self._refusal:
            raise self._refusal

    def step(self, name: str, work: Callable[[], Any], arguments: Any = None) -> Any:
        """Runs blocking work as a step, unless this is within one."""
        if within_step.get():
            return work()
        if isinstance(self.job, AsyncJob):
            return _on_loop(self.job, partial(self.async_step, name, partial(in_thread, work), arguments))
        with self._checking_step(name):
            return self.job.step(name, _Work(work).run, arguments)

    async def async_step(self, name: str, work: Callable[[], Awaitable[Any]], arguments: Any = None) -> Any:
        """Runs work on this event loop as a step, unless this is within one."""
        if within_step.get():
            return await work()
        if not isinstance(self.job, AsyncJob):
            return await in_thread(self.step, name, partial(_block, work, asyncio.get_running_loop()), arguments)
        with self._checking_step(name):
            return await self.job.step(name, _Work(work).run, arguments)

    def tool_step(self, call: ToolCall, work: Callable[[], Any]) -> Any:
        """Runs a call as a step. Returns None if it was interrupted, and a person says that it has done its work."""

        def once(mark: str) -> Any:
            return work() if not call.is_approved or self._begin(mark).result() else _UNKNOWN

        while (recorded := self.step(call.step, partial(once, self._mark(call)), call.arguments)) == _UNKNOWN:
            if self.ask(*_settlement(call), expires=False) == "done":
                return None
        return recorded

    async def async_tool_step(self, call: ToolCall, work: Callable[[], Awaitable[Any]]) -> Any:
        """The same for work on this event loop."""

        async def once(mark: str) -> Any:
            return await work() if not call.is_approved or await asyncio.wrap_future(self._begin(mark)) else _UNKNOWN

        while True:
            recorded = await self.async_step(call.step, partial(once, self._mark(call)), call.arguments)
            if recorded != _UNKNOWN:
                return recorded
            if await self.async_ask(*_settlement(call), expires=False) == "done":
                return None

    def unique(self, *parts: Any) -> str:
        """A short name for these parts, and for how often the attempt has named them. Each attempt gets the same."""
        key = digest(json.dumps([within_step.get(), *parts], default=_stable, skipkeys=True))
        return digest(f"{key} {next(_counts.setdefault(self.job, {}).setdefault(key, itertools.count()))}")[:16]

    def keep(self, name: str, value: str) -> str:
        """The value that the first attempt had here. It also helps to tell parallel tasks apart."""
        if within_step.get() or self.job._runner.replay.is_old:
            return value
        if isinstance(self.job, AsyncJob):
            return str(_on_loop(self.job, partial(self.async_keep, name, value)))
        return self.job.step(name, partial(str, value))

    async def async_keep(self, name: str, value: str) -> str:
        """The same on this event loop."""
        if within_step.get() or self.job._runner.replay.is_old:
            return value
        if not isinstance(self.job, AsyncJob):
            return await in_thread(self.keep, name, value)
        return await self.job.step(name, partial(str, value))

    def will_replay(self, name: str) -> bool:
        """Whether an earlier attempt has recorded a step with this name that this one has not reached yet."""
        return self.job._runner.replay.has_unclaimed(name)

    def memoize(self, name: str, work: Callable[[], Any], codec: Codec) -> Any:
        """Records the result of blocking work as a step, unless the work requests steps itself: a replay must reach
        those, so it then runs in each attempt. An error is not recorded. The name must be `unique`.
        """
        if within_step.get():
            return work()
        if self.job.is_trial or self.will_replay(name):
            return codec.read(self.step(name, lambda: codec.write(work())))
        with _Unrecorded(self, name) as unrecorded:
            result = work()
            if unrecorded.has_steps:
                return result
            return codec.read(self.step(name, unrecorded.hand_over(codec.write, result)))

    async def async_memoize(self, name: str, work: Callable[[], Awaitable[Any]], codec: Codec) -> Any:
        """The same for work on this event loop."""

        async def written() -> Any:
            return codec.write(await work())

        async def record() -> Any:
            return write()

        if within_step.get():
            return await work()
        if self.job.is_trial or self.will_replay(name):
            return codec.read(await self.async_step(name, written))
        with _Unrecorded(self, name) as unrecorded:
            result = await work()
            if unrecorded.has_steps:
                return result
            write = unrecorded.hand_over(codec.write, result)
            return codec.read(await self.async_step(name, record))

    def ask(self, question: str, details: Any, answers: Sequence[str], *, expires: bool = True) -> str:
        """Asks people."""
        if isinstance(self.job, AsyncJob):
            return str(_on_loop(self.job, partial(self.async_ask, question, details, answers, expires=expires)))
        self._check_outside(question)
        with self._keeping_refusals():
            return self.job.ask(question, details, answers=answers, by=self._by, **self._expiry if expires else {})

    async def async_ask(self, question: str, details: Any, answers: Sequence[str], *, expires: bool = True) -> str:
        """Asks people."""
        if not isinstance(self.job, AsyncJob):
            return await in_thread(partial(self.ask, question, details, answers, expires=expires))
        self._check_outside(question)
        with self._keeping_refusals():
            expiry = self._expiry if expires else {}
            return await self.job.ask(question, details, answers=answers, by=self._by, **expiry)

    @property
    def observer(self) -> Observer | None:
        """The tools of an agent that runs within a step are part of that one."""
        return None if within_step.get() else observers.get(self.job)

    async def approves(self, tool: str, arguments: Any, call_id: str = "") -> bool:
        """Asks people whether a tool may run."""

        async def ask() -> bool:
            return await self.async_ask(*approval(tool, arguments)) == "yes"

        call = ObservedCall(tool, call_id, arguments, self.records(tool))
        is_approved = await (self.observer.approval(call, not self._by, ask) if self.observer else ask())
        if is_approved:
            self.approved.add(tool)
        return is_approved

    @contextmanager
    def watching(self, tool: str, context: object) -> Iterator[None]:
        """Refuses a change of the run's context within a step: a replay would lack it, and it may hold credentials, so
        it is never stored. What an unrecorded tool changes meanwhile is not lost.
        """
        before, begun, was_alone = _snapshot(context), len(self._unrecorded_calls), not any(self._unrecorded_calls)
        try:
            yield
        finally:
            after = _snapshot(context)
            changed = [name for name in {**before, **after} if before.get(name) != after.get(name)]
            if changed and was_alone and begun == len(self._unrecorded_calls):
                what = f"keep a change of its context: {', '.join(changed)} has changed while the tool {tool} ran"
                cure = "Return the value instead, or name the tool in unrecorded= and put its effects into job.step."
                raise self.refuse(unsupported(what, cure))

    @contextmanager
    def unrecorded_call(self) -> Iterator[None]:
        """A tool runs that may change the context."""
        if within_step.get():
            yield
            return
        running = [True]
        self._unrecorded_calls.append(running)
        try:
            yield
        finally:
            running.clear()

    def _mark(self, call: ToolCall) -> str:
        return self.unique("begun", call.step, call.arguments)

    def _begin(self, mark: str) -> Future[bool]:
        """Commits that an approved call begins. False if it has begun in an earlier attempt.

        A step can't note this: the function may give up its slot between two steps, before the call has begun.
        """

        async def begin() -> bool:
            journal = self.job._runner.order.journal
            if mark in journal.marks:
                return False
            journal.add(f"^{mark}", is_choice=True)
            await journal.commit()
            return True

        return asyncio.run_coroutine_threadsafe(begin(), self.job._loop or spare_loop())

    @contextmanager
    def _checking_step(self, name: str) -> Iterator[None]:
        try:
            with self._keeping_refusals():
                yield
        finally:
            if inner := self.job._refused_within.get(name):
                cure = "Name its tool in unrecorded=."
                raise self.refuse(unsupported(f"request {inner} within the step {name}", cure))

    @contextmanager
    def _keeping_refusals(self) -> Iterator[None]:
        try:
            yield
        except Refused as error:
            self.refuse(error)
            raise

    def _check_outside(self, question: str) -> None:
        if step := within_step.get():
            cure = "Name the outer tool in unrecorded=."
            raise self.refuse(unsupported(f"ask {question!r} within the step {step}", cure))


class _Unrecorded:
    """Work that becomes a step after it has run. Meanwhile the job keeps its slot, or the result would be lost."""

    def __init__(self, run: Run, name: str) -> None:
        run.check()
        self._name = name
        self.has_steps = False
        self._waiting = run.job._runner.waiting
        self._loop = run.job._loop or spare_loop()
        self._is_open = False

    def __enter__(self) -> _Unrecorded:
        count_as_step()
        self._token = on_request.set(self._requests_step)
        self._scope_token = enclosed.set(digest(self._name))
        self._loop.call_soon_threadsafe(self._open)
        return self

    def __exit__(self, *_: object) -> None:
        on_request.reset(self._token)
        enclosed.reset(self._scope_token)
        self._release()

    def hand_over(self, write: Callable[[Any], Any], result: Any) -> Callable[[], Any]:
        """The code of the step that records the result. From its start on, that step keeps the slot."""

        def work() -> Any:
            self._release()
            return write(result)

        on_request.set(None)
        return work

    def _requests_step(self) -> None:
        self.has_steps = True
        self._release()

    def _release(self) -> None:
        with suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(self._close)

    def _open(self) -> None:
        self._is_open = True
        self._waiting.open += 1

    def _close(self) -> None:
        if self._is_open:
            self._is_open = False
            self._waiting.__exit__()


class _Work:
    """Unlike a closure, it is no part of the identity of its step: what differs is in the name and the arguments."""

    def __init__(self, work: Callable[[], Any]) -> None:
        self._work = work

    def run(self, _arguments: Any) -> Any:
        return self._work()


def count_as_step() -> None:
    """Tells the memoized work around this code that a replay must get here."""
    if notify := on_request.get():
        notify()


def step_name(tool: str, call_id: str | None, kind: str = "tool") -> str:
    """Some providers repeat their ids. Such calls are told apart by their arguments, and then by their order."""
    name = f"{kind}/{tool}/{call_id}" if call_id else f"{kind}/{tool}"
    return re.sub(r"[^\w./:-]", "-", name, flags=re.ASCII)[:NAME_BYTES_MAX]


def approval(tool: str, arguments: Any) -> tuple[str, Any, Sequence[str]]:
    """The question whether a tool may run, its details and its answers."""
    return f"Run {tool}?", arguments, ("yes", "no")


def _settlement(call: ToolCall) -> tuple[str, Any, Sequence[str]]:
    return f"Has {call.tool} done its work?", call.arguments, ("done", "not-done")


def unsupported(what: str, cure: str) -> Failure:
    """The error for a part of an agent that would not be durable."""
    return Failure(f"a durable agent can't {what}. {cure}", type="NotDurable", retry=False)


def require(package: str, owner: object, *names: str) -> None:
    """Refuses a version of a framework that lacks one of these private names, before any of its agents runs."""
    for name in names:
        if not hasattr(owner, name):
            found = f"{package} {metadata.version(package)}, which has no {getattr(owner, '__name__', '')}.{name}"
            raise ImportError(
                f"this version of quorla can't make {found}, durable. Upgrade quorla, or downgrade {package}."
            )


def foreign_model(name: str) -> Failure:
    """The error for a model whose requests would pass the cluster by."""
    return unsupported(f"use the model {name}", "Use a class for OpenAI's or Anthropic's format.")


def _on_loop(job: AsyncJob, work: Callable[[], Awaitable[Any]]) -> Any:
    """Frameworks run the blocking parts of an asynchronous agent in threads."""
    if running_loop() is job._loop:
        raise TypeError("an `async def` function must await its agent: use ainvoke, astream or aget_state")
    return _block(work, job._loop)


def _block(work: Callable[[], Awaitable[Any]], loop: asyncio.AbstractEventLoop) -> Any:
    async def run() -> Any:
        return await work()

    return asyncio.run_coroutine_threadsafe(run(), loop).result()


def _stable(value: Any) -> Any:
    """JSON for a part of a name. Of a message, it has only the content, because its id is random."""
    with suppress(values.InvalidValue):
        return values.encode(getattr(value, "content", value))
    return type(value).__name__


def _snapshot(context: object) -> dict[str, str]:
    """The fields that can be written as JSON, without private ones and caches."""
    if isinstance(context, (Job, AsyncJob)):
        return {}
    fields = context if isinstance(context, dict) else getattr(context, "__dict__", {"the content": context})
    texts = {}
    for name, value in [(str(name), value) for name, value in list(fields.items())]:
        if not name.startswith("_") and not isinstance(getattr(type(context), name, None), cached_property):
            with suppress(values.InvalidValue, RuntimeError):  # Another tool may be changing it in a thread.
                texts[name] = values.describe(value)
    return texts
