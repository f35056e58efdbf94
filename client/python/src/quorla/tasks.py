"""Gives the tasks that a function starts the same hashes and paths in every attempt (R106), and knows their relations.

`asyncio.wait` returns sets of tasks. A plain task has its address as its hash, so a loop over such a set would
take another order when the function begins again. Tasks of the library and of the rest of the program are left alone.
"""

from __future__ import annotations

import asyncio
import itertools
import weakref
import zlib
from collections import defaultdict
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any, Optional

from quorla.replay import digest
from quorla.timers import is_library, own_timers

OWN_BITS = 40
"""The low bits of a hash, which decide the order of a set. The others keep calls apart in the set of all tasks."""

AnyTask = Optional["asyncio.Task[Any]"]

clock = itertools.count()
"""Says whether a task was started before something else has happened."""

_family: ContextVar[Family] = ContextVar("family")


class Task(asyncio.Task[Any]):
    """A task of a function."""

    def __init__(self, family: Family, coroutine: Any, **options: Any) -> None:
        # Each coroutine has its own count, because an HTTP client may start more tasks in one attempt than in another.
        name = getattr(coroutine, "__qualname__", "")
        family.counts[name] += 1
        self._number = (family.number % 2**20 << OWN_BITS) + zlib.crc32(name.encode()) + family.counts[name]
        self.family = family
        self.parent = asyncio.current_task(options["loop"])
        self.born = next(clock)
        self.watchers: list[AnyTask] = []
        """The tasks that have waited for it."""
        self.started: dict[str, int] = defaultdict(int)
        self.path = family.path_of_next(self.parent, name)
        """Its position among the tasks. Empty if a thread or a callback has started it."""
        super().__init__(coroutine, **options)

    def __hash__(self) -> int:
        return self._number

    def add_done_callback(self, callback: Any, /, **options: Any) -> None:
        self.watchers.append(asyncio.current_task(self.get_loop()))
        super().add_done_callback(callback, **options)


class Family:
    """The tasks of one attempt."""

    def __init__(self) -> None:
        self.number = next(clock)
        self.counts: dict[str, int] = defaultdict(int)
        self._main = weakref.ref(asyncio.current_task() or self)
        self._started: dict[str, int] = defaultdict(int)

    def path_of_next(self, parent: AnyTask, name: str) -> str:
        """The path of a new task that runs the coroutine with this name."""
        if parent is not self._main() and not path_of(parent):
            return ""
        counts = parent.started if isinstance(parent, Task) else self._started
        counts[name] += 1
        return digest(f"{path_of(parent)} {name} {counts[name]}")[:7]

    def live(self) -> list[asyncio.Task[Any]]:
        """Those that have not ended."""
        return [task for task in asyncio.all_tasks() if task is self._main() or getattr(task, "family", None) is self]


def number_tasks() -> Family:
    """The function begins in this task. A loop that has another task factory keeps it."""
    _family.set(family := Family())
    loop = asyncio.get_running_loop()
    if loop.get_task_factory() is None:
        loop.set_task_factory(_create)
    return family


def path_of(task: AnyTask) -> str:
    """Empty for the function's own task, and where it is not known."""
    return task.path if isinstance(task, Task) else ""


def ancestors(task: AnyTask) -> Iterator[AnyTask]:
    """The task that has started this one, and so on."""
    while isinstance(task, Task):
        task = task.parent
        yield task


def with_watchers(tasks: list[AnyTask]) -> set[AnyTask]:
    """These tasks, those that have waited for them, and so on."""
    found = set(tasks)
    while tasks:
        new = set(getattr(tasks.pop(), "watchers", ())) - found
        found |= new
        tasks += new
    return found


def awaits_tasks(task: asyncio.Task[Any]) -> bool:
    """Whether it can only go on when another task has ended."""
    # asyncio has no public way to say what a task awaits.
    awaited = getattr(task, "_fut_waiter", None)
    return isinstance(awaited, asyncio.Task) or hasattr(awaited, "_children")


def _create(loop: asyncio.AbstractEventLoop, coroutine: Any, **options: Any) -> asyncio.Task[Any]:
    if own_timers.get() is None or is_library.get():
        return asyncio.Task(coroutine, loop=loop, **options)
    return Task(_family.get(), coroutine, loop=loop, **options)
