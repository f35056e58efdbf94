"""The waits for events that a function has begun, and that have not returned (R102, R151)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable
from typing import Callable

from quorla.step import Step
from quorla.threads import spawn
from quorla.waiting import Waiting

EVENT_IS_TAKEN = (
    "job %s waits for the event %s again while an earlier receive is still open, and that one gets the event first. "
    "Await or cancel it, or use job.race or job.timeout."
)

log = logging.getLogger("quorla")


class Receivers:
    """Those of one attempt."""

    def __init__(self, job: str, waiting: Waiting) -> None:
        self._job = job
        self._waiting = waiting
        self._open: dict[tuple[str, str | None], dict[Step, int]] = {}
        """By name and key, the oldest first, with `ends` when they began."""
        self._next_look: asyncio.Task[None] | None = None
        self.ends = 0
        """How many steps of any kind have returned."""

    def add(self, step: Step) -> None:
        """Warns if an earlier one was left behind, as the loser of `asyncio.wait` is."""
        same = self._open.setdefault(_topic(step), {})
        oldest = next(iter(same), None)
        if oldest and same[oldest] < self.ends:
            spawn(self._warn(oldest))
        same[step] = self.ends

    def remove(self, step: Step) -> None:
        """It has returned, or was given up."""
        del self._open[_topic(step)][step]

    def steps(self) -> list[Step]:
        """All of them."""
        return [step for same in self._open.values() for step in same]

    async def look(self, own: Step, at: Callable[[Step], Awaitable[object]]) -> None:
        """This step has got an event. Returns when all others have looked for one that was published earlier."""
        await self._waiting.quiet()
        if any(step is not own for step in self._without_event()):
            self._next_look = self._next_look or spawn(self._look(at))
            await asyncio.shield(self._next_look)

    async def _look(self, at: Callable[[Step], Awaitable[object]]) -> None:
        # Events that arrive together share these requests.
        await self._waiting.quiet()
        self._next_look = None
        # A step that is refused gets its error from its own request.
        await asyncio.gather(*map(at, self._without_event()), return_exceptions=True)

    def _without_event(self) -> list[Step]:
        """Only the oldest step of a topic can get its next event."""
        oldest = (next(iter(same)) for same in self._open.values() if same)
        return [step for step in oldest if step.wait and not (step.wait.event or step.wait.held)]

    async def _warn(self, earlier: Step) -> None:
        # Its task may just have been cancelled.
        await self._waiting.quiet()
        if earlier in self._open[_topic(earlier)]:
            log.warning(EVENT_IS_TAKEN, self._job, _topic(earlier)[0])


def _topic(step: Step) -> tuple[str, str | None]:
    event = step.terms["question"]["event"]
    return event["name"], event["key"]
