"""The timers of asyncio that a function's own code has set, such as those of `asyncio.timeout` and `asyncio.sleep`.

A timer that fires while steps are open can decide a race. So `Order` says when it fires. Timers of the library, of the
code in a `job.step` and of the rest of the program are left alone. So are all timers of loops other than asyncio's own.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from contextvars import Context, ContextVar, copy_context
from dataclasses import dataclass
from typing import Any, Callable

own_timers: ContextVar[Timers | None] = ContextVar("own_timers", default=None)
"""Those of the function that this code belongs to."""
is_library: ContextVar[bool] = ContextVar("is_library", default=False)
"""Whether this code runs for the function, but is not its own."""

FORGOTTEN_MIN = 64
TIMERS_IN_A_ROW_MAX = 64
"""More timers than this between two steps are a heartbeat."""


@dataclass(eq=False)
class Timer:
    """A timer that has not fired."""

    delay_ms: int
    name: str
    """The end that the function had seen last when it set the timer, and how many others it had set since."""
    run: Callable[[], object]
    handle: asyncio.TimerHandle | None = None
    key: str = ""
    """As `name`, but other kinds of timers don't change it. Empty for a heartbeat."""
    task: asyncio.Task[Any] | None = None
    """The task that has set it."""
    is_sleep: bool = False

    @property
    def is_cancelled(self) -> bool:
        """Whether the function no longer wants it."""
        return bool(self.handle and self.handle.cancelled())


class Timers:
    """The timers of one attempt. `due` is called in place of their callbacks."""

    def __init__(self, due: Callable[[Timer], None]) -> None:
        self._due: Callable[[Timer], None] | None = due
        self._set: dict[Timer, None] = {}
        self._forget_at = FORGOTTEN_MIN
        self._count = 0
        self._fired = 0
        self._kinds: Counter[str] = Counter()
        self.after = ""

    def watch(self) -> None:
        """From now on, the timers of this task and of the tasks that it starts belong here."""
        own_timers.set(self)
        is_library.set(False)
        loop = asyncio.get_running_loop()
        if isinstance(loop, asyncio.BaseEventLoop) and "call_at" not in vars(loop):
            vars(loop)["call_at"] = _watching(loop)

    def close(self) -> None:
        """The function has ended. Timers of the tasks that it has left are plain ones from now on."""
        self._due = None

    def follow(self, step: str) -> None:
        """The function has seen the end of this step."""
        self.after, self._count, self._fired = step, 0, 0
        self._kinds.clear()

    def pending(self) -> list[Timer]:
        """Those that will fire, the oldest first."""
        self._set = {timer: None for timer in self._set if not timer.is_cancelled}
        return list(self._set)

    def fire(self, timer: Timer) -> None:
        """Runs its callback, also before its time."""
        if timer.handle and not timer.is_cancelled:
            timer.handle.cancel()
            self._set.pop(timer, None)
            self._fired += 1
            timer.run()

    def _add(self, timer: Timer, callback: object) -> None:
        name = getattr(callback, "__qualname__", "")
        timer.task = asyncio.current_task()
        timer.is_sleep = name == "_set_result_unless_cancelled"
        is_timeout = str(getattr(callback, "__module__", "")).startswith(("asyncio", "anyio")) and not timer.is_sleep
        if self._fired < (TIMERS_IN_A_ROW_MAX if is_timeout else 1):
            kind = f"{getattr(timer.task, 'path', '')} {name}"
            self._kinds[kind] += 1
            timer.key = f"{self.after} {kind} {self._kinds[kind]}"
        self._set[timer] = None
        self._count += 1
        if len(self._set) > self._forget_at:
            self._forget_at = max(2 * len(self.pending()), FORGOTTEN_MIN)


def _watching(loop: asyncio.BaseEventLoop) -> Callable[..., asyncio.TimerHandle]:
    plain = loop.call_at

    def call_at(when: float, callback: Any, *arguments: Any, context: Context | None = None) -> asyncio.TimerHandle:
        timers = own_timers.get()
        if timers is None or timers._due is None or is_library.get():
            return plain(when, callback, *arguments, context=context)
        within = copy_context() if context is None else context
        delay_ms = round(min(max(when - loop.time(), 0) * 1000, 2**53))
        timer = Timer(delay_ms, f"{timers.after}.{timers._count}", lambda: within.run(callback, *arguments))
        timer.handle = plain(when, timers._due, timer)
        timers._add(timer, callback)
        return timer.handle

    return call_at
