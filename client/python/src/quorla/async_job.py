"""The job of an `async def` function.

Its methods are not `async def` themselves: a step is numbered when the method is called, so that its number does not
depend on the order in which asyncio starts tasks.
"""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Iterable, Sequence
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING, Any, Callable, overload

from quorla import jobs, races
from quorla.amounts import Amount, Duration
from quorla.context import LocalWork, Say, Steps
from quorla.errors import JobNotSucceeded
from quorla.events import EventKey
from quorla.execs import ExecOptions, ExecOutput
from quorla.files import AsyncFileMethods, Files, RunResult, Store, large
from quorla.link import Link
from quorla.offer import Async, Called, Later, Plain, R, V
from quorla.step import NO_DEFAULT, CallOptions, MapOptions, Step, Undo, When
from quorla.steps import EndedStep
from quorla.threads import running_loop
from quorla.types import EventPublished
from quorla.writes import Writes

if TYPE_CHECKING:
    from typing_extensions import Unpack


class AsyncJob(Steps, AsyncFileMethods):
    """A `Job` whose steps are awaited: one by one, with `asyncio.gather`, or in a `TaskGroup`."""

    def __init__(self, call: dict[str, Any], say: Say, link: Link, writes: Writes) -> None:
        super().__init__(call, say, link, writes)
        self._loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()

    @overload
    def call(
        self, function: str | Plain[V, Any], value: V = ..., *, when: When, **options: Unpack[CallOptions]
    ) -> Later[None]: ...
    @overload
    def call(self, function: Async[V, R], value: V = ..., **options: Unpack[CallOptions]) -> Later[R]: ...
    @overload
    def call(self, function: Plain[V, R], value: V = ..., **options: Unpack[CallOptions]) -> Later[R]: ...
    @overload
    def call(self, function: str, value: Any = ..., **options: Unpack[CallOptions]) -> Later[Any]: ...
    def call(
        self,
        function: Called,
        value: Any = None,
        *,
        version: str | None = None,
        echo: bool = False,
        when: When | None = None,
        undo: Undo | None = None,
        **options: Unpack[jobs.Options],
    ) -> Any:
        """Calls a function of any worker as a step, and returns its result. See `Job.call`."""
        step = self._numbered(self._call_step(function, value, when, undo, {"version": version, **options}))

        async def call() -> Any:
            ended = await self._runner.finish(step, echo)
            return None if when else self._result(function, ended)

        return call()

    @overload
    def map(self, function: Async[V, R], values: Iterable[V], **options: Unpack[MapOptions]) -> Later[list[R]]: ...
    @overload
    def map(self, function: Plain[V, R], values: Iterable[V], **options: Unpack[MapOptions]) -> Later[list[R]]: ...
    @overload
    def map(
        self, function: Async[V, R], values: Iterable[V], *, return_exceptions: bool, **options: Unpack[MapOptions]
    ) -> Later[list[R | JobNotSucceeded]]: ...
    @overload
    def map(
        self, function: Plain[V, R], values: Iterable[V], *, return_exceptions: bool, **options: Unpack[MapOptions]
    ) -> Later[list[R | JobNotSucceeded]]: ...
    @overload
    def map(
        self, function: str, values: Iterable[Any], *, return_exceptions: bool = ..., **options: Unpack[MapOptions]
    ) -> Later[list[Any]]: ...
    def map(
        self,
        function: Called,
        values: Iterable[Any],
        *,
        version: str | None = None,
        undo: Undo | None = None,
        return_exceptions: bool = False,
        **options: Unpack[jobs.Options],
    ) -> Any:
        """Calls a function with each value, and returns the results in their order. See `Job.map`."""
        terms = {"version": version, **options}
        steps = [self._numbered(self._call_step(function, value, None, undo, terms)) for value in values]

        async def map() -> list[Any]:
            return self._results(function, await self._runner.finish_all(steps), return_exceptions)

        return map()

    def run(
        self,
        command: Sequence[str],
        *,
        echo: bool = False,
        check: bool = True,
        masked: bool = False,
        when: When | None = None,
        undo: Undo | None = None,
        **options: Unpack[jobs.Options],
    ) -> Later[RunResult]:
        """Runs a program as a step, and returns what it printed. See `Job.run`."""
        return self._run(self._numbered(Step.of_job(jobs.job(command, **options), when, undo)), echo, check, masked)

    def start(self, command: Sequence[str], **options: Unpack[jobs.Options]) -> Later[str]:
        """Starts a program as a step, and returns the id of the step at once. See `Job.start`."""
        return self._runner.start(self._numbered(Step.of_job(jobs.job(command, **options), None, None)))

    async def exec(
        self, step: str, command: Sequence[str], *, stdin: str | bytes = b"", **options: Unpack[ExecOptions]
    ) -> ExecOutput:
        """Runs a command inside a step that `start` has returned. This is not a recorded step. See `Job.exec`."""
        return await self._runner.exec(step, command, stdin, options)

    @overload
    def step(
        self, name: str, work: Callable[..., Awaitable[R]], *arguments: Any, undo: Undo | None = ...
    ) -> Later[R]: ...
    @overload
    def step(self, name: str, work: Callable[..., R], *arguments: Any, undo: Undo | None = ...) -> Later[R]: ...
    def step(self, name: str, work: Callable[..., Any], *arguments: Any, undo: Undo | None = None) -> Any:
        """Calls `work(*arguments)` on this event loop, awaits it if it is async, and records its result. See
        `Job.step`. For blocking work: `job.step(name, asyncio.to_thread, work, *arguments)`.
        """
        local = Step.of_work(name, work, arguments, undo)
        run = LocalWork(local, work, self)
        self._numbered(local)

        async def step() -> Any:
            async def do() -> dict[str, Any]:
                with run:
                    result = work(*arguments)
                    run.returned(await result if inspect.isawaitable(result) else result)
                return run.end

            async def finish() -> list[EndedStep]:
                if undo is not None:
                    return [await self._runner.run_with_undo(local, do)]
                return [await self._runner.find_local(local) or await self._runner.record_local(local, await do())]

            (ended,) = await self._runner.wait_for([local], finish)
            return run.result(ended)

        return step()

    def ask(
        self,
        question: str,
        details: Any = None,
        *,
        answers: Sequence[str] = (),
        within: Duration | None = None,
        otherwise: str | None = None,
        by: Sequence[str] = (),
    ) -> Later[str]:
        """Asks people, and returns the answer. See `Job.ask`."""
        terms = {"answers": answers, "otherwise": otherwise, "answered_by": by}
        step = self._numbered(Step.of_question(question, details, within, terms))

        async def ask() -> str:
            return (await self._runner.finish(step)).whole().decode()

        return ask()

    @overload
    def receive(
        self, event: str, *, key: EventKey | None = ..., within: Duration | None = ..., of: type[R]
    ) -> Later[R]: ...
    @overload
    def receive(
        self, event: str, *, key: EventKey | None = ..., within: Duration | None = ..., of: type[R], otherwise: V
    ) -> Later[R | V]: ...
    @overload
    def receive(
        self,
        event: str,
        *,
        key: EventKey | None = ...,
        within: Duration | None = ...,
        of: Any = ...,
        otherwise: Any = ...,
    ) -> Later[Any]: ...
    def receive(
        self,
        event: str,
        *,
        key: EventKey | None = None,
        within: Duration | None = None,
        of: Any = Any,
        otherwise: Any = NO_DEFAULT,
    ) -> Any:
        """Waits for an event with this name and key, and returns its value. See `Job.receive`."""
        step = self._numbered(Step.of_event(event, key, within, otherwise))

        async def receive() -> Any:
            return self._received(step, await self._runner.finish(step), of, otherwise)

        return receive()

    def sleep(self, seconds: Duration, *, name: str | None = None) -> Later[None]:
        """Waits, also for weeks, and needs no slot meanwhile. See `Job.sleep`."""
        return self._runner.sleep(self._numbered(Step.of_sleep("sleep", seconds, name)))

    def timeout(self, seconds: Duration, *, name: str | None = None) -> AbstractAsyncContextManager[None]:
        """`async with job.timeout("3d")` cancels its block after that time, with the steps that are open in it, and
        raises TimeoutError. Its time also runs on if the worker is lost. `name` is as for `sleep`.
        """
        timer = self._numbered(Step.of_sleep("timeout", seconds, name))
        timer.is_deadline = True
        return races.Timeout(self._runner, timer)

    def race(self, *branches: Awaitable[R]) -> Later[tuple[int, R]]:
        """Runs steps, or coroutines with steps, until one has ended. Returns its index and result, or raises its
        error. The others are cancelled, with their open steps. The job needs no slot while all of them wait.
        """
        if not branches or not all(map(inspect.isawaitable, branches)):
            raise TypeError("job.race takes steps or coroutines: job.race(job.call(a), job.call(b))")
        self._check_outside("job.race")
        return races.race(self._runner, branches)

    async def spend(
        self,
        amount: Amount,
        on: str | None = None,
        *,
        paid: bool = False,
        input_tokens: int = 0,
        output_tokens: int = 0,
    ) -> None:
        """Adds what the job pays for the service `on` to its cost. See `Job.spend`."""
        expense = self._expense(amount, on, paid, input_tokens=input_tokens, output_tokens=output_tokens)
        await self._runner.spend(expense)

    async def is_last_attempt(self) -> bool:
        """Whether the job has no attempt left if this one fails. See `Job.is_last_attempt`."""
        return await self._runner.is_last_attempt()

    async def publish(
        self, event: str, value: Any = None, *, key: EventKey | None = None, partial: bool = False
    ) -> EventPublished:
        """Publishes an event with this value. See `Job.publish`."""
        return await self._publish(event, value, key, partial)

    def write(self, output: str | bytes) -> Awaitable[None]:
        """Adds to the output of the job, also from callbacks and threads. Awaiting it is optional: that keeps a fast
        writer from getting more than 1 MiB ahead of the connection.
        """
        if running_loop() is self._loop:
            self._write(output)
        else:
            self._loop.call_soon_threadsafe(self._write, output)
        return self._writes

    async def files(self) -> Files:
        """The files that the call was given with the option `files`."""
        layers, steps = self._call.get("files"), self._call.get("files_from")
        return await self._runner.link.offload(large.given_files, self._store, layers, steps)

    @property
    def _store(self) -> Store:
        return self._runner.link.async_store

    def _numbered(self, step: Step) -> Step:
        if running_loop() is not self._loop:
            raise RuntimeError("an async function must request its steps on its own event loop, not in another thread")
        self._check_outside(step.place.name)
        self._runner.number(step)
        return step
