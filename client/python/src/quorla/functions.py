"""The job of a plain function. The function runs in a thread, and its steps run on the worker's event loop."""

from __future__ import annotations

import asyncio
import inspect
import os
import threading
from collections.abc import Awaitable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Callable, overload

from quorla import jobs
from quorla.amounts import Amount, Duration
from quorla.context import LocalWork, Say, Steps
from quorla.errors import JobNotSucceeded
from quorla.events import EventKey
from quorla.execs import ExecOptions, ExecOutput
from quorla.files import FileMethods, Files, RunResult, large
from quorla.link import Link, LoopLink
from quorla.offer import Async, Called, Plain, R, V
from quorla.step import NO_DEFAULT, CallOptions, MapOptions, Step, Undo, When
from quorla.steps import EndedStep
from quorla.threads import running_loop, spare_loop
from quorla.types import EventPublished
from quorla.writes import Writes

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from quorla.client import Client


class Job(Steps, FileMethods):
    """The job that calls a function: its properties, and the steps that it can request."""

    def __init__(
        self, call: dict[str, Any], say: Say, client: Client | Link | None = None, writes: Writes | None = None
    ) -> None:
        link = client if client is None or isinstance(client, Link) else LoopLink(client.transport)
        super().__init__(call, say, link, writes or Writes(call, None))
        self._loop = running_loop() if writes else None
        self._process = os.getpid()
        self._thread = threading.current_thread()
        """That of the function itself."""

    @overload
    def call(
        self, function: str | Plain[V, Any], value: V = ..., *, when: When, **options: Unpack[CallOptions]
    ) -> None: ...
    @overload
    def call(self, function: Async[V, R], value: V = ..., **options: Unpack[CallOptions]) -> R: ...
    @overload
    def call(self, function: Plain[V, R], value: V = ..., **options: Unpack[CallOptions]) -> R: ...
    @overload
    def call(self, function: str, value: Any = ..., **options: Unpack[CallOptions]) -> Any: ...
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
        """Calls a function of any worker with this value, and returns its result. Raises JobNotSucceeded if there is
        none. With `echo`, what the step writes with `job.write` is part of the output of this job.

        With `when`, the step is only recorded now, and runs when this job ends, or when it fails. `undo` runs with a
        `Done` if the step has succeeded and this job does not.
        """
        step = self._call_step(function, value, when, undo, {"version": version, **options})
        ended = self._on_loop([step], lambda: self._runner.finish(step, echo))
        return None if when else self._result(function, ended)

    @overload
    def map(self, function: Async[V, R], values: Iterable[V], **options: Unpack[MapOptions]) -> list[R]: ...
    @overload
    def map(self, function: Plain[V, R], values: Iterable[V], **options: Unpack[MapOptions]) -> list[R]: ...
    @overload
    def map(
        self, function: Async[V, R], values: Iterable[V], *, return_exceptions: bool, **options: Unpack[MapOptions]
    ) -> list[R | JobNotSucceeded]: ...
    @overload
    def map(
        self, function: Plain[V, R], values: Iterable[V], *, return_exceptions: bool, **options: Unpack[MapOptions]
    ) -> list[R | JobNotSucceeded]: ...
    @overload
    def map(
        self, function: str, values: Iterable[Any], *, return_exceptions: bool = ..., **options: Unpack[MapOptions]
    ) -> list[Any]: ...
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
        """Calls a function with each value, at the same time as far as slots are free, and returns the results in the
        order of the values. Raises JobNotSucceeded for the first that has none, when all have ended. With
        `return_exceptions`, these errors are in the list instead.
        """
        steps = [self._call_step(function, value, None, undo, {"version": version, **options}) for value in values]
        return self._results(function, self._on_loop(steps, lambda: self._runner.finish_all(steps)), return_exceptions)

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
    ) -> RunResult:
        """Runs a program, and returns what it printed. It runs in the directory of the job that runs this worker, as
        the same user, with the same variables and constraints, unless the options say otherwise. If the worker is not a
        job, it starts in a new directory with its `files`. With `sandbox=True` or a `network`, it runs in a sandbox,
        and gets only the files, variables and secrets that it names. With `echo`, its output is also part of the output
        of this job. With `check=False`, a failure raises nothing: the result has its `exit_code`, and what it printed.
        Later attempts get that result too. A timeout still raises. Standard error is only in the logs of the step.
        If the output has contained a secret, this raises Refused, unless `masked=True` accepts *** in its place.
        """
        step = Step.of_job(jobs.job(command, **options), when, undo)
        return self._on_loop([step], lambda: self._run(step, echo, check, masked))

    def start(self, command: Sequence[str], **options: Unpack[jobs.Options]) -> str:
        """As `run`, but returns the id of the step at once. With `exec`, this keeps one sandbox for many commands. If
        the step still runs when this job ends, it is cancelled.
        """
        step = Step.of_job(jobs.job(command, **options), None, None)
        return self._on_loop([step], lambda: self._runner.start(step))

    def exec(
        self, step: str, command: Sequence[str], *, stdin: str | bytes = b"", **options: Unpack[ExecOptions]
    ) -> ExecOutput:
        """Runs a command inside a step that `start` has returned. This is not a step, and is not recorded: if the
        function begins again, it runs again. To prevent that, call it within `job.step`.
        """
        return self._on_loop([], lambda: self._runner.exec(step, command, stdin, options))

    def step(self, name: str, work: Callable[..., R], *arguments: Any, undo: Undo | None = None) -> R:
        """Calls `work(*arguments)` here and records its result, or returns the recorded result without calling it. An
        exception is recorded too, and is raised as JobNotSucceeded. The arguments are recorded and compared like the
        input of a call, as far as they can be written as JSON.
        """
        if inspect.iscoroutinefunction(work):
            raise TypeError(f"the step {name} is async, so the function that requests it must be `async def` too")
        step = Step.of_work(name, work, arguments, undo)
        step.thread = threading.current_thread()
        run = LocalWork(step, work, self)
        waiting = self._runner.waiting

        async def find() -> EndedStep | None:
            with waiting:
                found = await self._runner.find_local(step)
                if not found:
                    waiting.__enter__()  # The step stays open while this thread runs it.
                return found

        async def record() -> EndedStep | None:
            try:
                return await self._runner.record_local(step, run.end) if "wall_ms" in run.end else None
            finally:
                waiting.__exit__()

        ended = self._on_loop([step], find)
        if not ended:
            try:
                with run:
                    run.returned(work(*arguments))
            finally:
                ended = self._on_loop([], record)
        assert ended, "work that is not recorded has raised"
        self._runner.note_end(step, ended)
        result: R = run.result(ended)
        return result

    def ask(
        self,
        question: str,
        details: Any = None,
        *,
        answers: Sequence[str] = (),
        within: Duration | None = None,
        otherwise: str | None = None,
        by: Sequence[str] = (),
    ) -> str:
        """Asks people, and returns the answer. `quorla job answer` gives it. `answers` are those that are allowed, by
        default any. After the time `within`, the answer is `otherwise`; without that, JobNotSucceeded is raised. `by`
        names the tokens whose holders may answer, by default everyone who may submit jobs.
        """
        step = Step.of_question(
            question, details, within, {"answers": answers, "otherwise": otherwise, "answered_by": by}
        )
        return self._on_loop([step], lambda: self._runner.finish(step)).whole().decode()

    @overload
    def receive(self, event: str, *, key: EventKey | None = ..., within: Duration | None = ..., of: type[R]) -> R: ...
    @overload
    def receive(
        self, event: str, *, key: EventKey | None = ..., within: Duration | None = ..., of: type[R], otherwise: V
    ) -> R | V: ...
    @overload
    def receive(
        self,
        event: str,
        *,
        key: EventKey | None = ...,
        within: Duration | None = ...,
        of: Any = ...,
        otherwise: Any = ...,
    ) -> Any: ...
    def receive(
        self,
        event: str,
        *,
        key: EventKey | None = None,
        within: Duration | None = None,
        of: Any = Any,
        otherwise: Any = NO_DEFAULT,
    ) -> Any:
        """Waits for an event with this name and key, and returns its value, as the type `of`. The event may have
        been published before, while the cluster keeps it. A job gets each event once and in order, also across retries
        and `continue_as`, and needs no slot meanwhile. After the time `within`, the result is `otherwise`; without
        that, JobNotSucceeded is raised.
        """
        step = Step.of_event(event, key, within, otherwise)
        return self._received(step, self._on_loop([step], lambda: self._runner.finish(step)), of, otherwise)

    def sleep(self, seconds: Duration, *, name: str | None = None) -> None:
        """Waits, also for weeks, and needs no slot meanwhile. `quorla job answer JOB now` ends it earlier. With a
        `name`, it stays the same sleep if new code changes its time.
        """
        step = Step.of_sleep("sleep", seconds, name)
        self._on_loop([step], lambda: self._runner.sleep(step))

    def spend(
        self,
        amount: Amount,
        on: str | None = None,
        *,
        paid: bool = False,
        input_tokens: int = 0,
        output_tokens: int = 0,
    ) -> None:
        """Adds what the job pays for the service `on` to its cost. Call it before you pay: if a budget has no room,
        nothing is recorded, and it raises BudgetExceeded, or the job waits and begins again. With `paid`, it is
        recorded in any case. Each call counts, so make it where the money is spent, such as within `job.step`.
        """
        expense = self._expense(amount, on, paid, input_tokens=input_tokens, output_tokens=output_tokens)
        self._on_loop([], lambda: self._runner.spend(expense))

    def is_last_attempt(self) -> bool:
        """Whether the job has no attempt left if this one fails. It asks the cluster. Unlike `attempt`, it counts only
        the attempts that have failed or timed out.
        """
        return self._on_loop([], self._runner.is_last_attempt)

    def publish(
        self, event: str, value: Any = None, *, key: EventKey | None = None, partial: bool = False
    ) -> EventPublished:
        """Publishes an event with this value, for its readers and the jobs that wait for it with this `key`. It does
        not start the definition that created this job. This is a step, so later attempts and retries don't repeat it.
        """
        is_in_other_thread = threading.current_thread() is not self._thread
        return self._on_loop(
            [], lambda: self._publish(event, value, key, partial, is_in_other_thread=is_in_other_thread)
        )

    def write(self, output: str | bytes) -> None:
        """Adds to the output of the job. `client.follow` and `quorla job logs --follow` show it at once."""

        async def write() -> None:
            self._write(output)
            await self._writes

        if self._loop and running_loop() is self._loop:
            self._write(output)  # A handler of log records can get here.
        else:
            self._on_loop([], write)

    def files(self) -> Files:
        """The files that the call was given with the option `files`."""
        return large.given_files(self._store, self._call.get("files"), self._call.get("files_from"))

    def close(self) -> None:
        """The function has ended."""
        self._on_loop([], self._writes.close)

    def close_state(self) -> None:
        """The function has succeeded. Raises TypeError or ValueError if JSON can't express its state."""
        self._memory.close()

    def left(self) -> str | None:
        """The state as JSON, if the function has changed it and succeeded."""
        return self._memory.left

    def _on_loop(self, steps: Sequence[Step], work: Callable[[], Awaitable[R]]) -> R:
        if os.getpid() != self._process:
            raise RuntimeError("a job can't be used in a child process: return the values to the function")
        if self._loop and running_loop() is self._loop:
            raise RuntimeError("the job of a plain function would block the worker's event loop: use it in a thread")
        if steps:
            self._check_outside(steps[0].place.name)
        is_in_other_thread = threading.current_thread() is not self._thread

        async def run() -> R:
            for step in steps:
                self._runner.number(step, is_in_other_thread=is_in_other_thread)
            return await work()

        return asyncio.run_coroutine_threadsafe(run(), self._loop or spare_loop()).result()
