"""Lets the timers of asyncio fire while their job waits without a slot.

Before the function ends to wait, each timer that could end that wait gets a sleep as a step, and the job waits for
that too. When the function has begun again and set the timer, the end of that step makes it fire.
"""

from __future__ import annotations

import asyncio
import itertools

from quorla.job_link import Post
from quorla.order import Order
from quorla.replay import ALARM, Replay, digest
from quorla.tasks import AnyTask, path_of, with_watchers
from quorla.timers import Timer

YEAR = 365 * 86400
"""Seconds. A longer timer stands for no limit, and gets no alarm."""
ALARMS_MAX = 16
"""For one wait. Later timers get theirs when the function waits again."""


class Alarms:
    """Those of one attempt."""

    def __init__(self, post: Post, replay: Replay, order: Order) -> None:
        self._post = post
        self._replay = replay
        self._order = order
        self._has_set = False

    async def set(self, parked: list[AnyTask]) -> list[str] | None:
        """The jobs of the alarms. None if a time is over, so that the function goes on."""
        pending = [timer for timer in self._order.timers.pending() if timer.key and timer.delay_ms <= YEAR * 1000]
        waiting = with_watchers(parked) if pending else set()
        # The timeout of a task that waits for no step limits something else, such as a request over HTTP.
        timers = [timer for timer in pending if timer.is_sleep or timer.task in waiting or not path_of(timer.task)]
        timers = sorted(timers, key=_left_ms)[:ALARMS_MAX]
        if timers:
            self._has_set = True
            await self._order.journal.commit()
        runs = await asyncio.gather(*(self._post("steps", self._request(timer)) for timer in timers))
        for timer, run in zip(timers, runs):
            if not run["must_wait"]:
                self._order.ring(timer)
                return None
        return [run["job"]["id"] for run in runs]

    def overdue(self, before_ms: float) -> Timer | None:
        """The first timer whose alarm has ended before this time. If the job went on after that, the order decides."""
        due = []
        for timer in self._order.timers.pending():
            record = self._replay.alarms.get(self._name(timer)) if timer.key else None
            has_rung = record and record.get("output") is not None and record["ended_ms"] < before_ms
            if record and has_rung and not self._replay.has_gone_on(record):
                due.append((record["ended_ms"], timer))
        return min(due, key=lambda one: one[0])[1] if due else None

    async def forget(self) -> None:
        """The attempt has failed. The next one gets the whole time of its timers."""
        if self._has_set or self._replay.alarms:
            await self._order.journal.commit_only(f"^timers{self._generation()}")

    def _generation(self) -> int:
        return next(number for number in itertools.count() if f"timers{number}" not in self._order.journal.marks)

    def _name(self, timer: Timer) -> str:
        return ALARM + digest(f"{self._generation()} {timer.key}")[:8]

    def _request(self, timer: Timer) -> dict[str, object]:
        question = {"answers": ["now"], "otherwise": "now", "answered_by": [], "within_ms": _left_ms(timer)}
        step = {"job": {"command": [self._name(timer)]}, "question": question, "count": 0, "timeout_ms": 0}
        return {**step, "fingerprint": f"timer@{self._replay.code}"}


def _left_ms(timer: Timer) -> int:
    seconds = timer.handle.when() - asyncio.get_running_loop().time() if timer.handle else 0
    return round(max(seconds, 0) * 1000)
