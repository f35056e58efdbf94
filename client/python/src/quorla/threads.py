"""Blocking work for event loops. Unlike those of an executor, these threads don't keep a program from ending."""

from __future__ import annotations

import asyncio
import contextvars
import functools
import inspect
import os
import queue
import threading
import traceback
from concurrent.futures import Executor
from contextlib import suppress
from typing import Any, Callable, TypeVar

from quorla.timers import is_library

IDLE_MAX = 60.0
"""Seconds after which a thread without work ends."""

T = TypeVar("T")

_Outcome = tuple[Any, "BaseException | None"]
_Task = tuple[Callable[[], Any], "asyncio.Future[_Outcome]"]


class Threads:
    """Threads that are reused. One is started only if all are busy, so there are no more than have worked at once."""

    def __init__(self) -> None:
        self._forget()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._forget)

    async def run(self, work: Callable[..., T], *arguments: Any) -> T:
        """Runs it in a thread, with this task's context variables. If this is cancelled, the work runs to its end."""
        ended: asyncio.Future[_Outcome] = asyncio.get_running_loop().create_future()
        with self._lock:
            # The one that has worked last, so that those which are no longer needed can end.
            inbox = self._idle.popitem()[0] if self._idle else None
        if inbox is None:
            inbox = queue.SimpleQueue()
            threading.Thread(target=self._serve, args=[inbox], name="quorla", daemon=True).start()
        inbox.put((functools.partial(contextvars.copy_context().run, work, *arguments), ended))
        result: T
        result, error = await ended
        if error is not None:
            raise error
        return result

    def _forget(self) -> None:
        self._lock = threading.Lock()
        self._idle: dict[queue.SimpleQueue[_Task], bool] = {}

    def _serve(self, inbox: queue.SimpleQueue[_Task]) -> None:
        while self._work_once(inbox):
            pass

    def _work_once(self, inbox: queue.SimpleQueue[_Task]) -> bool:
        """False if the thread is to end."""
        try:
            work, ended = inbox.get(timeout=IDLE_MAX)
        except queue.Empty:
            with self._lock:
                # If it is no longer listed, work is on its way.
                return not self._idle.pop(inbox, False)
        process = os.getpid()
        outcome: _Outcome
        try:
            outcome = work(), None
        except BaseException as error:
            outcome = None, error
        if os.getpid() != process:
            return False  # The work has forked, and its child has returned.
        # Before the end is known, so that the work which follows it finds this thread.
        with self._lock:
            self._idle[inbox] = True
        with suppress(RuntimeError):  # The loop is closed.
            ended.get_loop().call_soon_threadsafe(resolve, ended, outcome)
        return True


in_thread = Threads().run
in_function_thread = Threads().run
"""Functions have threads of their own, so that at most `slots` threads hold a connection to a database."""
function_executor: contextvars.ContextVar[Executor | None] = contextvars.ContextVar("function_executor", default=None)
"""Set by a test whose functions run in its own thread."""


async def run_function(work: Callable[..., T], *arguments: Any) -> T:
    """Runs a plain function of a worker, with this task's context variables."""
    if executor := function_executor.get():
        return await asyncio.wrap_future(executor.submit(contextvars.copy_context().run, work, *arguments))
    return await in_function_thread(work, *arguments)


def resolve(future: asyncio.Future[T], result: T) -> None:
    """Sets the result, unless it has one or was cancelled."""
    if not future.done():
        future.set_result(result)


def running_loop() -> asyncio.AbstractEventLoop | None:
    """The loop of this thread, if it runs one."""
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def run_until(loop: asyncio.AbstractEventLoop, ended: asyncio.Future[T]) -> T:
    """As `run_until_complete`, but `sys.exit` in a task ends only that task, as it does in a thread."""
    while not ended.done():
        try:
            loop.run_until_complete(ended)
        except SystemExit as error:
            frames = traceback.walk_tb(error.__traceback__)
            if not any(frame.f_code.co_flags & inspect.CO_COROUTINE for frame, _ in frames):
                raise  # It is from a signal handler.
    return ended.result()


def spare_loop() -> asyncio.AbstractEventLoop:
    """A loop in a thread of its own, for jobs that a program has made without a worker."""
    return _spare_loop(os.getpid())


@functools.cache
def _spare_loop(_process: int) -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    threading.Thread(target=run_until, args=[loop, loop.create_future()], name="quorla steps", daemon=True).start()
    return loop


_background: set[asyncio.Task[Any]] = set()


def spawn(work: Any) -> asyncio.Task[Any]:
    """Starts a task that is not awaited. A loop alone would not keep it from being collected."""
    context = contextvars.copy_context()
    context.run(is_library.set, True)
    task: asyncio.Task[Any] = context.run(asyncio.create_task, work)
    _background.add(task)
    task.add_done_callback(_background.discard)
    return task
