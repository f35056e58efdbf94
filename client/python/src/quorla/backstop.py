"""What happens before each effect of a function.

It stops for a person if it has passed over recorded steps (R148), or has taken the other branch of a race. Otherwise
the failures that it acts on are kept (R149).
"""

from __future__ import annotations

import asyncio
import itertools
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from quorla.job_link import Post
from quorla.journal import step_key
from quorla.order import Order
from quorla.payload import to_bytes
from quorla.replay import STOP, Record, Replay, StepPosition
from quorla.step import Step
from quorla.tasks import AnyTask, Task, ancestors, awaits_tasks, clock, path_of
from quorla.threads import running_loop, spawn
from quorla.waiting import Waiting

PAUSE = 0.02
PATIENCE = 20.0
"""Seconds for which a task that is busy with something else than steps may still reach its recorded ones."""
PATIENCE_IF_EXCUSED = 2.0
"""The same if new code or a failure may explain why they are missing."""

OTHER_BRANCH = "The program has acted on one outcome of a race or timeout, and has now taken the other"
OTHER_BRANCH_DETAILS = """The program has begun again, and has taken another way than before.

continue      The program goes on. What it has done on the first way stays.
check-again   The program begins again. Choose it after you have repaired it, such as with job.race or job.timeout.

To give up and run the job's undos, cancel the job.
"""


@dataclass(eq=False)
class _Failure:
    """One that the function has seen, and has not acted on."""

    job: str
    call: str
    task: AnyTask
    at: int


class Backstop:
    """That of one attempt."""

    def __init__(self, post: Post, replay: Replay, order: Order, waiting: Waiting) -> None:
        self._post = post
        self._replay = replay
        self._order = order
        self._waiting = waiting
        self.losers: set[str] = set()
        """The steps that earlier attempts have given up."""
        self.has_threads = False
        self.has_reported = False
        """Whether the cluster was told of unused steps. From then on, it judges new steps by the last report."""
        self._failures: list[_Failure] = []
        self._resting: list[AnyTask] = []
        self._judging: asyncio.Task[str | None] | None = None
        self._cleared: set[tuple[int, bool]] = set()
        """The numbers of unclaimed steps with which an effect, or a request to a model, may start."""

    @contextmanager
    def resting(self) -> Iterator[None]:
        """This task waits for a step."""
        self._resting.append(task := asyncio.current_task())
        try:
            yield
        finally:
            self._resting.remove(task)

    def busy(self) -> list[asyncio.Task[Any]]:
        """The tasks that may request a step without the end of another one."""
        tasks = {*(self._order.family.live() if self._order.family else ()), *self._waiting.tasks}
        return [task for task in tasks.difference(self._resting) if task and not awaits_tasks(task)]

    def unused(self) -> list[int]:
        """The numbers of the recorded steps that the function has left out so far."""
        return [number for number, record in self._replay.unclaimed.items() if not self._has_lost(record)]

    def saw_failure(self, step: Step, job: str) -> None:
        """This task or thread gets the failure of a step."""
        task = asyncio.current_task() if running_loop() else None
        self._failures.append(_Failure(job, step.call, task, next(clock)))

    async def clear(self, step: Step) -> None:
        """Returns when the step may be requested."""
        if not step.place.record:
            await self._compare(step)
            await self.check_branch()
        await self.act(step.call)

    async def act(self, call: str = "") -> None:
        """This task starts an effect. Commits what that depends on. Another try of a call does not keep its failure."""
        task = asyncio.current_task()
        for failure in [one for one in self._failures if one.call != call and self._knows(task, one)]:
            self._failures.remove(failure)
            self._order.journal.keep(failure.job)
        await self._order.journal.commit()

    async def check_branch(self) -> None:
        """Stops if the function has taken another branch than before, unless the cluster does that itself."""
        if self._order.missed():
            await self._rest()
        if entry := self._order.missed():
            if not (self.has_reported and any(record["code"] == self._replay.code for record in self._expected())):
                await self._stop(f"other branch {entry.step}")
            self._order.accept_missed()

    def _knows(self, task: AnyTask, failure: _Failure) -> bool:
        """Whether a task may know of a failure. Where that can't be told, as with threads, it does."""
        main, seer = self._waiting.main, failure.task
        if main is None or not all(one is main or path_of(one) for one in (task, seer)):
            return True
        knowing = {seer}
        # asyncio has no public way to say that no task has taken the exception of another.
        if isinstance(seer, Task) and seer.done() and not getattr(seer, "_log_traceback", False):
            knowing.update(ancestors(seer), seer.watchers)
        while task not in knowing and isinstance(task, Task) and task.born > failure.at:
            task = task.parent
        return task in knowing

    async def _compare(self, step: Step) -> None:
        while self._judging or self._is_open(step):
            self._waiting.check()
            self._judging = self._judging or spawn(self._judge(step))
            if stop := await asyncio.shield(self._judging):
                await self._waiting.park([stop], step.owner)

    def _is_open(self, step: Step) -> bool:
        state = len(self._replay.unclaimed), step.is_model
        if state in self._cleared:
            return False
        if self.has_reported or any(self._expected()):
            return True
        self._cleared.add(state)
        return False

    async def _judge(self, step: Step) -> str | None:
        """The stop, if there is one. Tasks that wait for this together keep their order."""
        try:
            await self._rest()
            if self._waiting.is_ending or not self._is_open(step):
                return None
            state = len(self._replay.unclaimed), step.is_model
            fingerprint = self._replay.fingerprint(step.place)
            before = {"name": step.place.name, "fingerprint": fingerprint, "asks_model": step.is_model}
            self.has_reported = True
            stop: str | None = (await self._post("steps/left-out", {"unused": self.unused(), "before": before}))["stop"]
            if not stop:
                self._cleared.add(state)
            return stop
        finally:
            self._judging = None

    async def _rest(self) -> None:
        """Returns when all tasks have replayed as far as they can."""
        since, unclaimed, rounds = time.monotonic(), len(self._replay.unclaimed), 0
        while rounds < 2 and not self._waiting.is_ending and (any(self._expected()) or self._order.missed()):
            await self._waiting.quiet()
            if unclaimed != len(self._replay.unclaimed):
                since, unclaimed, rounds = time.monotonic(), len(self._replay.unclaimed), 0
            is_busy = self._waiting.main is None or self._order.is_replaying or self.busy()
            if is_busy and time.monotonic() - since < self._patience():
                rounds = 0
                await asyncio.sleep(PAUSE)
            else:
                rounds += 1

    def _patience(self) -> float:
        # A plain function may have started threads that have not requested a step yet.
        is_parallel = self._waiting.main or self.has_threads
        is_due = any(one["code"] == self._replay.code and not _may_have_failed(one) for one in self._expected())
        return PATIENCE if is_parallel and is_due else PATIENCE_IF_EXCUSED

    def _expected(self) -> Iterator[Record]:
        return (record for record in self._replay.effects() if not self._has_lost(record))

    def _has_lost(self, record: Record) -> bool:
        return bool(self.losers) and step_key(StepPosition(record["name"], "", None, record["count"])) in self.losers

    async def _stop(self, about: str) -> None:
        job = {"command": [OTHER_BRANCH], "name": STOP + about, "stdin": OTHER_BRANCH_DETAILS}
        question = {"answers": ["continue", "check-again"], "answered_by": [], "otherwise": None, "within_ms": None}
        for count in itertools.count():
            body = {"job": job, "question": question, "count": count, "timeout_ms": 0}
            while (run := await self._post("steps", body))["must_wait"]:
                await self._waiting.park([run["job"]["id"]], asyncio.current_task())
            if run["output"] and to_bytes(run["output"]["bytes"]) == b"continue":
                return


def _may_have_failed(record: Record) -> bool:
    return record.get("ended_ms") is not None and record.get("output") is None
