"""Decides when a function gives up its slot: as soon as all of its open steps must wait, in however many tasks or
threads.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Callable, NoReturn

from quorla.errors import QuorlaError, Waits
from quorla.threads import resolve, spawn

AWAITED_MAX = 256
"""Steps that a job waits for at a time; when they have ended, it waits for the next ones."""
QUIET_TURNS = 8
"""Turns of the loop in which a result gets through nested tasks and `gather` to the next step."""
WATCH_AFTER = 0.25
"""Seconds after which a step that must wait is watched from here, because others keep the function running."""
BETWEEN_STEPS_MAX = 2.0
"""Seconds for which a task that awaits something else between two steps keeps the function running."""


class WaitsInTask(Waits, asyncio.CancelledError):
    """`Waits` in an `async def` function. To asyncio, it is a cancellation."""


@dataclass(eq=False)
class _Parked:
    steps: list[str]
    owner: asyncio.Task[Any] | None
    runner: asyncio.Task[Any] | None
    woken: asyncio.Future[BaseException | None]
    is_deadline: bool
    watching: asyncio.Task[None] | None = None


class Waiting:
    """Tracks the open steps of a function. A step is open within `with`."""

    def __init__(
        self, suspend: Callable[[list[str], bool], Awaitable[bool]], watch: Callable[[str], Awaitable[None]]
    ) -> None:
        self._suspend = suspend
        self._watch = watch
        self.main: asyncio.Task[Any] | None = None
        """The task of an `async def` function, while it runs."""
        self.tasks: set[asyncio.Task[Any]] = set()
        """Its other tasks that have requested steps."""
        self.signal: type[Waits] = Waits
        self.has_left = False
        """Whether the function will begin again, so that whatever it does from now on is ignored."""
        self.activity = 0
        self.asking: asyncio.Task[None] | None = None
        """Set while the cluster is asked to let the job wait."""
        self._is_over = False
        self.open = 0
        """Steps that were requested, and have not returned."""
        self._parked: dict[_Parked, None] = {}
        self._considering: asyncio.Task[None] | None = None

    def __enter__(self) -> None:
        self.check()
        self.open += 1
        self.activity += 1

    def __exit__(self, *_: object) -> None:
        self.open -= 1
        self._changed()

    @property
    def is_ending(self) -> bool:
        """Whether the function has ended, or must."""
        return self.has_left or self._is_over

    @property
    def parked_tasks(self) -> list[asyncio.Task[Any] | None]:
        """The tasks whose steps must wait."""
        return [parked.runner for parked in self._parked]

    def check(self) -> None:
        """Raises `Waits` if the function must end."""
        if self.is_ending:
            raise self.signal

    def watch(self, task: asyncio.Future[Any] | None) -> None:
        """Adds to the function's tasks."""
        if isinstance(task, asyncio.Task) and task is not self.main and task not in self.tasks:
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

    async def decided(self) -> None:
        """Returns when it is certain that the function continues."""
        while self.asking:
            await asyncio.wait([self.asking])
        self.check()

    async def quiet(self) -> None:
        """Returns when all tasks have come as far as they can without an answer of the cluster."""
        turns = 0
        while turns < QUIET_TURNS:
            before = self.activity
            await asyncio.sleep(0)
            turns = turns + 1 if self.activity == before else 0

    async def park(self, steps: list[str], owner: asyncio.Task[Any] | None, is_deadline: bool = False) -> None:
        """Returns when it is worth asking for these steps again. Raises `Waits` if the job waits for them."""
        self.check()
        loop = asyncio.get_running_loop()
        parked = _Parked(steps, owner, asyncio.current_task(), loop.create_future(), is_deadline)
        self._parked[parked] = None
        timer = loop.call_later(WATCH_AFTER, self._begin_watching, parked)
        self._changed()
        try:
            error = await parked.woken
        finally:
            self._parked.pop(parked, None)
            timer.cancel()
            if parked.watching:
                parked.watching.cancel()
        self.check()
        if error:
            raise error

    def leave(self) -> None:
        """Ends the function, which will begin again."""
        if self.has_left:
            return
        self.has_left = True
        # A task that awaits `gather` is cancelled itself, so it never gets `Waits` as a result.
        raising = {parked.runner for parked in self._parked} | {asyncio.current_task()}
        for task in dict.fromkeys([self.main, *_with_waiters(self.tasks)]):
            if task and task not in raising:
                task.cancel()
        self._wake_all()

    def close(self) -> None:
        """The function has ended. Steps that it has left open must not make its job wait."""
        self._is_over = True
        self.main = None
        self._suspend = self._watch = _too_late
        for task in list(self.tasks):
            task.cancel()
        if self._considering:
            self._considering.cancel()
        self._wake_all()

    def _is_stalled(self) -> bool:
        is_parked = len(self._parked) == self.open and not all(parked.is_deadline for parked in self._parked)
        return is_parked and not self.is_ending

    def _changed(self) -> None:
        self.activity += 1
        if self._parked and self._is_stalled() and not self._considering:
            self._considering = spawn(self._consider())

    async def _consider(self) -> None:
        await self.quiet()
        seen = self.activity
        between = self.tasks - {task for parked in self._parked for task in (parked.owner, parked.runner)}
        if between and self._is_stalled():
            await asyncio.wait(between, timeout=BETWEEN_STEPS_MAX)
            await self.quiet()
        if self._is_stalled() and seen == self.activity:
            await self._ask()
        self._considering = None
        self._changed()

    async def _ask(self) -> None:
        groups = [parked.steps for parked in self._parked]
        # Each group needs all of its steps, and any group can take the function further.
        steps = groups[0] if len(groups) == 1 else list(dict.fromkeys(group[-1] for group in groups))
        self.asking = asyncio.current_task()
        try:
            if await self._suspend(steps[:AWAITED_MAX], len(groups) > 1):
                self.leave()
            self._wake_all()
        except (Exception, Waits) as error:
            self._wake_all(error)
        finally:
            self.asking = None

    def _wake_all(self, error: BaseException | None = None) -> None:
        for parked in self._parked:
            resolve(parked.woken, error)
        self._parked.clear()

    def _begin_watching(self, parked: _Parked) -> None:
        async def watch() -> None:
            with suppress(QuorlaError):  # The step is asked for again when the others are done.
                await self._watch(parked.steps[0])
                self._parked.pop(parked, None)
                resolve(parked.woken, None)

        if len(self._parked) <= AWAITED_MAX:
            parked.watching = spawn(watch())


async def _too_late(*_: object) -> NoReturn:
    """Replaces the callbacks of a function that has ended, so that it is freed without the garbage collector."""
    raise asyncio.CancelledError


def _with_waiters(tasks: set[asyncio.Task[Any]]) -> list[asyncio.Task[Any]]:
    """These tasks, and those that await them, also through `gather`. Such a task may never have requested a step."""
    waiters: dict[object, list[object]] = defaultdict(list)
    # asyncio has no public way to say what a task awaits.
    unseen: list[Any] = list(asyncio.all_tasks()) if tasks else []
    while unseen:
        waiter = unseen.pop()
        for awaited in getattr(waiter, "_children", None) or filter(None, [getattr(waiter, "_fut_waiter", None)]):
            waiters[awaited].append(waiter)
            if hasattr(awaited, "_children"):
                unseen.append(awaited)
    found: list[Any] = list(tasks)
    for future in found:
        found += waiters.pop(future, ())
    return [one for one in found if isinstance(one, asyncio.Task)]
