"""Lets an `async def` function take the same branch of a race in every attempt (R106).

The function gets the ends of its steps one at a time, and comes as far as it can after each. While several steps are
open, the journal notes each end, each wait that the function gives up, and each of its own timers that fires. A later
attempt gets them in that order, and only then the ends that are new. A function with one step at a time notes nothing,
except a timer that fires before another of its timers.
"""

from __future__ import annotations

import asyncio
import enum
import heapq
import itertools
import math
import time
from collections.abc import Awaitable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Callable

from quorla.errors import QuorlaError, Waits
from quorla.journal import Entry, Journal, jobs_key, step_key
from quorla.tasks import Family, number_tasks
from quorla.threads import resolve, running_loop, spawn
from quorla.timers import TIMERS_IN_A_ROW_MAX, Timer, Timers, is_library
from quorla.waiting import Waiting

if TYPE_CHECKING:
    from quorla.step import Step
    from quorla.steps import EndedStep

Finish = Callable[[], Awaitable["list[EndedStep]"]]
"""Requests steps, and waits for their ends."""

LATE_AFTER = 0.02
"""Seconds without a request or an end, after which a request has another reason than an end."""
PAUSE = 0.02
PATIENCE = 2.0
"""Seconds for which a replay waits for the function to do what it did before, beyond twice the time that it took."""
PATIENCE_AFTER_RERUN = 0.1
"""The same once a step runs again, because all that followed from its end may then be missing."""


@dataclass(eq=False)
class Losers:
    """The steps that were given up within a `job.race` or `job.timeout`."""

    steps: list[Step] = field(default_factory=list)


races: ContextVar[tuple[Losers, ...]] = ContextVar("races", default=())
"""Those of all races and timeouts around this code."""


@dataclass(eq=False)
class Wait:
    """The function waits for a step, or for all steps of a `map`."""

    steps: Sequence[Step]
    key: str = ""
    jobs: list[str] | None = None
    """The jobs that did them, once they have ended."""
    is_expected: bool = False
    """Whether it had ended before this attempt, so that its end comes at once."""
    turn: asyncio.Future[None] | None = None
    held: asyncio.Future[None] | None = None
    """Set while its request is held back, because the function gave it up before."""
    event: tuple[int, int] | None = None
    """The time and the number of the event that it has got."""


class _Next(enum.Enum):
    ACTED = enum.auto()
    WAITS = enum.auto()
    """For the answer to a request."""
    DOUBTS = enum.auto()
    """Whether the function will do what it did before."""
    IDLE = enum.auto()


class Order:
    """The order of one attempt."""

    def __init__(self, journal: Journal, waiting: Waiting) -> None:
        self.journal = journal
        self.timers = Timers(self._timer_is_due)
        self.is_on = False
        """False for plain functions, and for jobs that began before the cluster kept an order."""
        self.is_stopped = False
        self.adopted: dict[object, Losers] = {}
        """Tasks that were started outside of the race that they run in."""
        self.family: Family | None = None
        self.overdue: Callable[[float], Timer | None] | None = None
        """Finds a timer whose time was over before this one, while the job was waiting."""
        self._waiting = waiting
        self._is_eager = False
        self._open: dict[str, Wait] = {}
        self._unnamed: dict[str, Wait] = {}
        self._requested: set[str] = set()
        self._given_up: set[str] = set()
        self._expected = 0
        self._ends: list[tuple[float, int, Wait]] = []
        """A heap, by the time of the end if that was before this attempt, and otherwise by arrival."""
        self._arrivals = itertools.count()
        self._deferred: list[Timer] = []
        self._new: list[asyncio.Future[None]] = []
        self._cursor = 0
        self._doubted = 0.0
        self._patience = PATIENCE
        self._has_rerun = False
        self._has_lost_timer = False
        self._missed: list[Entry] = []
        self._pauses = 0
        self._unnumbered = 0
        self._pump: asyncio.Task[None] | None = None
        self._woken: asyncio.Future[None] | None = None
        self._stirred = self._turned = time.monotonic()
        self._timer_ms = 0
        self._timers_in_a_row = 0
        self._unnoted: list[str] = []
        """The entries of timers that have fired before another one while no step was open. They matter only to a
        later step.
        """
        self._timers_between_steps = 0

    def begin(self, *, is_on: bool) -> None:
        """The function begins in this task."""
        self.is_on = is_on
        self._stirred = self._turned = time.monotonic()
        races.set(())
        self.family = number_tasks()
        self.timers.watch()

    async def wait(self, steps: Sequence[Step], finish: Finish) -> list[EndedStep]:
        """Returns the ends of the steps when it is their turn."""
        wait, token = Wait(steps), is_library.set(True)
        try:
            if not (self.is_on and steps):
                return await finish()
            self._begin(wait)
            try:
                await self._admit(wait)
                ends = await finish()
                wait.jobs = [ended.id for ended in ends]
                await self._turn_of(wait)
                return ends
            except asyncio.CancelledError:
                self._give_up(wait)
                raise
            finally:
                self._close(wait)
                for step in steps:
                    step.wait = None
        finally:
            with suppress(ValueError):  # The coroutine of a function that was dropped is closed in another context.
                is_library.reset(token)

    def runs_now(self, wait: Wait | None) -> None:
        """Notes that a step has no end yet, although it had one: it runs again."""
        if wait and wait.is_expected:
            wait.is_expected = False
            self._expected -= 1
            self._void_end(wait)
            self._wake()

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Nothing else happens to the function meanwhile, so it does not matter that a replay skips this block."""
        token = is_library.set(True)
        self._pauses += 1
        try:
            yield
        finally:
            self._pauses -= 1
            self._stirred = time.monotonic()
            self._wake()
            with suppress(ValueError):
                is_library.reset(token)

    @contextmanager
    def numbering(self) -> Iterator[None]:
        """A step waits for its count. No timer may win against it meanwhile, because no entry could name it."""
        self._unnumbered += 1
        try:
            yield
        finally:
            self._unnumbered -= 1
            if self._deferred:
                self._wake()

    def commit_eagerly(self) -> None:
        """From now on, each choice is committed at once, because this library does not see all effects."""
        if self.is_on and not self._is_eager and running_loop():
            spawn(self._commit())
        self._is_eager = True

    @property
    def is_replaying(self) -> bool:
        """Whether something from before this attempt is still to happen to the function."""
        return bool(self._expected or self._deferred or self._doubted or self._unnumbered)

    def missed(self) -> Entry | None:
        """The first choice that the function has acted on, if it has now taken another branch."""
        return next((entry for entry in self._missed if entry.kind == "=" or not self._is_met(entry)), None)

    def accept_missed(self) -> None:
        """A person has let the function take its new branch."""
        self._missed.clear()

    def ring(self, timer: Timer) -> None:
        """The step that stands for this timer has ended."""
        self._timer_is_due(timer)

    def _begin(self, wait: Wait) -> None:
        wait.key = step_key(wait.steps[0].place)
        is_late = self._timer_ms > 0 or time.monotonic() - self._stirred > LATE_AFTER
        self._stirred = time.monotonic()
        if not (wait.key in self.journal.named or wait.steps[0].place.record):
            for word in self._unnoted:
                self.journal.add(word, is_choice=True)
        self._unnoted.clear()
        if wait.key not in self.journal.named:
            if wait.steps[0].place.record and self._cursor < len(self.journal.entries):
                # It may have been alone the first time, and have led to entries that are still to come.
                self._unnamed[wait.key] = wait
            elif self._open and is_late:
                self._note(f"!{wait.key}:{self._waited_ms()}", wait)
            elif len(self._open) > len(self._unnamed):
                self._name(wait)
                self.journal.add(f"+{wait.key}")
            else:
                self._unnamed[wait.key] = wait
        self._open[wait.key] = wait
        self._requested.add(wait.key)
        for step in wait.steps:
            step.wait = wait
        if wait.steps[0].place.record or wait.key in self.journal.ends:
            self._expect(wait)
        if self._pump or self._has_entries() or self.overdue:
            self._wake()

    def _expect(self, wait: Wait) -> None:
        """Queues its end, if it has ended before this attempt."""
        records = [step.place.record or {} for step in wait.steps]
        end = self.journal.ends.get(wait.key)
        if end and end.value != jobs_key([record.get("job", "") for record in records]):
            self._void_end(wait)
        if wait.key in self.journal.ends or all(record.get("ended_ms") is not None for record in records):
            wait.is_expected = True
            self._expected += 1
            ended_ms = max(record.get("ended_ms") or 0 for record in records)
            if received := records[0].get("received"):
                ended_ms = received["at_ms"]
            heapq.heappush(self._ends, (ended_ms, next(self._arrivals), wait))

    async def _admit(self, wait: Wait) -> None:
        if gave_up := self.journal.give_ups.get(wait.key):
            # After a failure, its request would start it again.
            gave_up.is_passed = False
            wait.held = asyncio.get_running_loop().create_future()
            await wait.held
        records = [step.place.record for step in wait.steps]
        if not all(records) and (self._expected or self._has_entries()):
            self._new.append(asyncio.get_running_loop().create_future())
            self._wake()
            await self._new[-1]
        if not all(record and record.get("fingerprint") for record in records):
            await self.journal.commit()

    async def _turn_of(self, wait: Wait) -> None:
        end = self.journal.ends.get(wait.key)
        if end and end.value != jobs_key(wait.jobs or []):
            self.runs_now(wait)
        is_alone = len(self._open) == 1 and self._unnamed and not (self._pump or self._pauses)
        if is_alone and asyncio.current_task() is self._waiting.main:
            self._turned_to(wait)
            return
        wait.turn = asyncio.get_running_loop().create_future()
        if not wait.is_expected:
            heapq.heappush(self._ends, (math.inf, next(self._arrivals), wait))
        self._wake()
        await wait.turn
        self._waiting.check()

    def _give_up(self, wait: Wait) -> None:
        if self.is_stopped or self._waiting.is_ending or wait.key not in self._open:
            return
        self._given_up.add(wait.key)
        for losers in {*races.get(), self.adopted.get(asyncio.current_task())}:
            if losers:
                losers.steps += wait.steps
        end, gave_up = self.journal.ends.get(wait.key), self.journal.give_ups.get(wait.key)
        if end and end.is_own and not self._has_rerun:
            self._missed.append(end)
        elif not gave_up or gave_up.is_passed:
            self._note(f"-{wait.key}:{self._waited_ms()}")
        self._stirred = time.monotonic()

    def _close(self, wait: Wait) -> None:
        if self._open.pop(wait.key, None):
            self._unnamed.pop(wait.key, None)
            self._expected -= wait.is_expected
            wait.is_expected = False
            if not self._open:
                self._ends.clear()
            if self._pump:
                self._wake()

    def _void_end(self, wait: Wait) -> None:
        if end := self.journal.ends.pop(wait.key, None):
            end.is_done = self._has_rerun = True

    def _note(self, word: str, new: Wait | None = None) -> None:
        """Notes a choice. All steps that are open are part of it."""
        for wait in self._unnamed.values():
            self._name(wait)
            self.journal.add(f"+{wait.key}")
        self._unnamed.clear()
        if new:
            self._name(new)
        self._timers_in_a_row = self._timers_in_a_row + 1 if word[0] == "~" else 0
        self.journal.add(word, is_choice=True)
        if self._is_eager:
            spawn(self._commit())

    def _name(self, wait: Wait) -> None:
        """Without a record, a step could get another count in the next attempt, and its entries would be lost."""
        step = wait.steps[0]
        if not (step.job or step.place.record):
            self.journal.add(f"#{step.place.mark}:{step.place.count}")

    async def _commit(self) -> None:
        with suppress(QuorlaError, Waits):  # The next step finds out.
            await self.journal.commit()

    def _waited_ms(self) -> int:
        return max(round((time.monotonic() - self._turned) * 1000), self._timer_ms)

    def _hand(self, wait: Wait, *, was_alone: bool = False) -> _Next:
        if wait.turn is None:
            return _Next.WAITS
        if wait.turn.cancelled():
            return _Next.ACTED  # Its task is about to give it up.
        word = f"={wait.key}:{jobs_key(wait.jobs or [])}"
        if end := self.journal.ends.get(wait.key):
            end.is_done = True
        elif len(self._open) > 1 and not was_alone:
            self._note(word)
        elif wait.key not in self._unnamed:
            self.journal.add(word)
        self._turned_to(wait)
        resolve(wait.turn, None)
        return _Next.ACTED

    def _turned_to(self, wait: Wait) -> None:
        self._close(wait)
        self.timers.follow(wait.key)
        self._timer_ms = 0
        self._stirred = self._turned = time.monotonic()

    def _timer_is_due(self, timer: Timer) -> None:
        # Tasks that were started together with the timer may not even have requested their steps yet.
        if self.is_on and not self._waiting.is_ending:
            self._deferred.append(timer)
            self._wake()
        else:
            self.timers.fire(timer)

    def _fire(self, timer: Timer, *, is_new: bool) -> _Next:
        word = f"~{timer.name}:{timer.delay_ms}"
        if self._open:
            if is_new and self._timers_in_a_row < TIMERS_IN_A_ROW_MAX:
                self._note(word)
        elif self._timers_between_steps < TIMERS_IN_A_ROW_MAX and len(self.timers.pending()) > 1:
            self._timers_between_steps += 1
            if is_new:
                self._unnoted.append(word)
        self._timer_ms = max(self._timer_ms, timer.delay_ms, 1)
        self._waiting.activity += 1
        self.timers.fire(timer)
        return _Next.ACTED

    def _wake(self) -> None:
        self._pump = self._pump or spawn(self._run())
        if self._woken:
            resolve(self._woken, None)

    async def _run(self) -> None:
        """Lets one thing happen to the function whenever it has come as far as it can. Meanwhile it keeps its slot."""
        try:
            with self._waiting:
                while True:
                    await self._waiting.quiet()
                    self._waiting.check()
                    what = _Next.WAITS if self._pauses else self._replay() or self._go_on()
                    if what is _Next.IDLE:
                        return
                    self._doubted = self._doubted + PAUSE if what is _Next.DOUBTS else 0
                    if what is not _Next.ACTED:
                        self._woken = asyncio.get_running_loop().create_future()
                        await asyncio.wait([self._woken], timeout=PAUSE if what is _Next.DOUBTS else PATIENCE)
        except Waits:
            self._release()
        finally:
            self._pump = None

    def _release(self) -> None:
        """The function has ended, or is being ended. What is left of it must not wait for ever."""
        for future in [*self._new, *(one for wait in self._open.values() for one in (wait.turn, wait.held))]:
            if future:
                future.cancel()
        while self._deferred:
            self.timers.fire(self._deferred.pop(0))

    def _has_entries(self) -> bool:
        return self._cursor < len(self.journal.entries) and len(self._open) > len(self._unnamed)

    def _replay(self) -> _Next | None:
        """Repeats the next entry. One that the function does not reach is passed, but still counts if it does later."""
        entries = self.journal.entries
        for at in range(self._cursor, len(entries) if self._has_entries() else 0):
            entry = entries[at]
            entry.is_done = entry.is_done or self._is_met(entry)
            if entry.is_done:
                self._cursor += at == self._cursor
            elif what := self._repeat(entry):
                return what
        return None

    def _is_met(self, entry: Entry) -> bool:
        if entry.kind == "-":
            return entry.step in self._given_up
        return entry.step in self._requested if entry.kind in "+!" else self._has_ended(entry.step)

    def _has_ended(self, step: str) -> bool:
        return step in self._requested and step not in self._open

    def _repeat(self, entry: Entry) -> _Next | None:
        if entry.kind == "~":
            return self._repeat_timer(entry)
        wait = self._open.get(entry.step)
        if wait and entry.kind == "=":
            return self._hand(wait)
        if not entry.is_passed and (what := self._await(entry)):
            return what
        if wait and wait.held:
            # A loser that runs again is cancelled again.
            self.journal.cancelled -= {step_key(step.place) for step in wait.steps}
            resolve(wait.held, None)
            wait.held = None
            return _Next.ACTED
        return None

    def _repeat_next_timer(self) -> _Next | None:
        """Repeats the next entry, if no step is open, and it is about a timer that is set."""
        while not self._open and self._cursor < len(self.journal.entries):
            entry = self.journal.entries[self._cursor]
            if not (entry.is_done or self._is_met(entry)):
                return self._fire_again(entry) if entry.kind == "~" else None
            self._cursor += 1
        return None

    def _fire_again(self, entry: Entry) -> _Next | None:
        for timer in self.timers.pending():
            if timer.name == entry.step and abs(timer.delay_ms - entry.ms) <= max(entry.ms / 20, 25):
                entry.is_done = True
                return self._fire(timer, is_new=False)
        return None

    def _repeat_timer(self, entry: Entry) -> _Next | None:
        if what := self._fire_again(entry):
            return what
        after = entry.step.partition(".")[0]
        # It may still be set, unless it follows an earlier end.
        entry.is_done = after != self.timers.after and (not after or self._has_ended(after))
        self._has_lost_timer = True
        return None

    def _await(self, entry: Entry) -> _Next | None:
        """Helps the function to reach an entry. None if that is hopeless."""
        for wait in self._unnamed.values():
            if wait.is_expected or wait.turn:
                return self._hand(wait, was_alone=wait.is_expected)
        is_excused = self._has_rerun or entry.may_be_void
        patience = min(self._patience, PATIENCE_AFTER_RERUN if is_excused else PATIENCE)
        is_hopeless = self._doubted >= patience + 2 * entry.ms / 1000
        self._deferred = [timer for timer in self._deferred if not timer.is_cancelled]
        if self._deferred and (is_hopeless or entry.kind in "-!"):
            self._has_lost_timer = True
            return self._fire(self._deferred[0], is_new=False)
        if not is_hopeless:
            return _Next.DOUBTS
        entry.is_passed, self._patience = True, 0
        # A request that an end has led to can only be missing because the code has changed, as it may.
        is_choice = {"!": True, "-": entry.step in self._open, "+": self._has_lost_timer}.get(entry.kind)
        if is_choice and entry.is_own and not is_excused:
            self._missed.append(entry)
        return None

    def _go_on(self) -> _Next:
        """What no entry is about: first the ends from before this attempt."""
        while self._ends:
            at, _, wait = self._ends[0]
            if wait.key in self._open and (wait.is_expected or at == math.inf):
                break
            heapq.heappop(self._ends)
        first = self._ends[0][2] if self._ends else None
        if self.overdue and self._open and (timer := self.overdue(self._ends[0][0] if first else math.inf)):
            return self._fire(timer, is_new=True)
        if first and first.event:
            # R151
            first = min((wait for wait in self._open.values() if wait.event), key=lambda wait: wait.event or ())
        if first and first.is_expected:
            return self._hand(first)
        while self._new:
            resolve(self._new.pop(0), None)
        while self._deferred and not self._unnumbered:
            if not self._deferred[0].is_cancelled:
                return self._repeat_next_timer() or self._fire(self._deferred.pop(0), is_new=True)
            self._deferred.pop(0)
        return self._hand(first) if first else _Next.IDLE
