"""A worker while it runs: takes orders, starts and stops calls, and reports their ends, all on one event loop.

Calls belong to a lease that the node renews with each reply. They are asked to stop before it expires. After that, they
run elsewhere, and their outcome here does not count.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections.abc import Coroutine, Mapping
from dataclasses import dataclass
from typing import Any, Callable

from quorla import clock
from quorla.calls import GRACE, NEVER, Calls, Start
from quorla.errors import Refused
from quorla.execution import Execution
from quorla.keeper import Keeper
from quorla.link import Link
from quorla.offer import Offer, find_offer
from quorla.post import Registration, RegistrationLost, deliver, describe, tell, write

PROGRESS_PAUSE = 1.0
"""Seconds between two progress reports."""
LOOK_PAUSE = 0.25
"""Leases are checked this often: after the machine was suspended, they may have expired without a timer firing."""
EMPTY_PAUSE = 0.05
"""The shortest time between polls whose replies have no orders."""
DRAIN_PAUSE = 0.01
LAST_GRACE = 5.0
"""Seconds for functions that were asked to stop when the worker ends, and for the last reports."""
KEEPS_SLOT = "it keeps its slot until it returns; only `run` in the main thread of a program can end it"
ENDS_PROGRAM = "this program ends after its other calls; with `Worker(processes=1)`, a new process would take over"

log = logging.getLogger("quorla")


@dataclass(frozen=True)
class Replacement:
    """How the process of a worker is replaced. Another one is also started if it is killed."""

    may_retire: Callable[[bool], bool]
    """Asked from when it must be replaced, until it agrees that the process takes no more calls. The argument says
    whether some must still finish.
    """
    memory_max: int | None
    is_exit: bool = False
    """Whether the program just ends. It does not for a call that has only lost its lease, as on a laptop that slept."""


class Session:
    """A running worker."""

    def __init__(
        self, link: Link, opening: dict[str, Any], offers: Mapping[str, Offer], replacement: Replacement | None
    ) -> None:
        self._link = link
        self._replacement = replacement
        self._kills = replacement is not None
        self._offers = offers
        self._descriptions = [offer.description() for offer in offers.values()]
        functions = [{"name": offer.name, "version": offer.version} for offer in offers.values()]
        sources = {one["name"]: one["source"] for one in self._descriptions if one["source"] and not one["version"]}
        self._opening = {**opening, "functions": functions, "reads_files": True, "sources": sources}
        if schedules := {
            name: offer.schedule for name, offer in offers.items() if offer.schedule and name == offer.name
        }:
            self._opening["schedules"] = schedules
        if any(offer.trials for offer in offers.values()):
            self._opening["runs_trials"] = True
        self._calls = Calls(opening["slots"])
        self._running: dict[int, Execution] = {}
        self._words: dict[int, tuple[str, dict[str, Any]]] = {}
        self._registrations: dict[str, Registration] = {}
        self._nodes: dict[str, str] = {}
        """The node of each id that this worker has had."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._closing = asyncio.Event()
        self._has_ends = asyncio.Event()
        self._is_stopped = False
        self._is_delivering = False
        self._registering = 0
        self._failure: BaseException | None = None
        self._keeper: Keeper | None = None
        self._beaten = 0.0
        self._is_retiring = False
        self._needs_replacement = False
        self._has_had_calls = False
        self._known_as_hung: set[str] = set()
        self.left_keeper: Keeper | None = None
        """Set if the helper process has outlived `run`, to report the hung calls."""

    @property
    def is_retired(self) -> bool:
        """Whether `run` has ended only so that the process can be replaced."""
        return self._is_retiring and not (self._is_stopped or self._failure)

    @property
    def has_calls(self) -> bool:
        """Whether calls have outlived `run`."""
        return bool(self._running)

    async def run(self, drain: float) -> None:
        """Works until it is stopped or refused."""
        try:
            transport = self._link.transport
            self._keeper = Keeper(transport.headers, transport.ca_cert, clock.BOOT, GRACE, kills=self._kills)
        except OSError as error:
            log.warning(
                "a function that blocks the interpreter can lose its lease, without the helper process: %s", error
            )
        for role in (self._serve(), self._report(), self._tell(), self._tick()):
            self._start(role)
        try:
            await self._closing.wait()
            self._close(NEVER)
            # After its token has expired, calls may finish for as long as the node renews their lease.
            await self._until(lambda: self._is_stopped or not self._calls.has_undisturbed(), NEVER)
            await self._until(lambda: not self.is_retired or self._has_only_hung(), NEVER)
            if not (self.is_retired and self._running):
                await self._drain(drain)
        except asyncio.CancelledError:
            await self._drain(0)
            raise
        finally:
            for task in self._tasks:
                task.cancel()
            self._end_keeper()
        if self._failure:
            raise self._failure

    def stop(self) -> None:
        """Makes `run` shut down gracefully."""
        self._is_stopped = True
        self._closing.set()

    def retire(self) -> None:
        """Takes no more calls. `run` ends when only hung calls are left, however long the others take."""
        self._is_retiring = True
        self._closing.set()

    def _has_only_hung(self) -> bool:
        return self._calls.has_only_hung(clock.now()) and not self._is_delivering

    def _end_keeper(self) -> None:
        if self._keeper and self.is_retired and self._running:
            calls = [{**one, "printed": self._running[one["fence"]].printed.told()} for one in self._calls.summaries()]
            self._keeper.leave(calls, {call["worker"]: self._nodes[call["worker"]] for call in calls})
            self.left_keeper = self._keeper
        elif self._keeper:
            self._keeper.close()
        self._keeper = None

    def _check_process(self) -> None:
        """Retires the process if a call is hung, or if it has grown too large."""
        hung = set(self._calls.hung(clock.now()))
        cure = "its process is replaced" if self._replacement else KEEPS_SLOT
        is_due = bool(hung)
        if hung and self._replacement and self._replacement.is_exit:
            is_due = self._calls.needs_new_process(clock.now())
            cure = ENDS_PROGRAM if is_due else "it keeps its slot until it returns"
        for job in hung - self._known_as_hung:
            log.warning("job %s: its function still runs after its grace period, so %s", job, cure)
        self._known_as_hung = hung
        if not self._replacement or self._closing.is_set():
            return
        # A program that is too large from its start would otherwise never do any work.
        most = self._replacement.memory_max if self._has_had_calls else None
        is_large = most is not None and not self._needs_replacement and _memory_bytes() > most
        if is_large:
            log.warning("process %d of the worker uses more than %d bytes, so it is replaced", os.getpid(), most)
        self._needs_replacement |= is_due or is_large
        if self._needs_replacement and self._replacement.may_retire(len(self._running) > len(hung)):
            self.retire()

    def _close(self, within: float) -> None:
        self._closing.set()
        self._calls.close(clock.now(), within)
        for registration in self._registrations.values():
            self._leave(registration)
        self._look()

    async def _drain(self, within: float) -> None:
        self._close(within)
        await self._until(self._is_done, within + LAST_GRACE)
        if left := self._calls.running():
            log.warning("the worker ends before these jobs, which will run elsewhere: %s", ", ".join(left))
        await self._until(lambda: not self._registering and self._is_done(), 0 if left else LOOK_PAUSE)

    def _is_done(self) -> bool:
        return self._calls.is_empty() and not self._is_delivering and not self._registrations

    async def _until(self, is_over: Callable[[], bool], within: float) -> None:
        until = clock.now() + within
        while not is_over() and clock.now() < until:
            await asyncio.sleep(DRAIN_PAUSE)

    async def _tick(self) -> None:
        while True:
            self._look()
            self._check_process()
            await asyncio.sleep(min(max(self._calls.next() - clock.now(), 0.0), LOOK_PAUSE))

    def _now(self) -> float:
        """The current time for lease checks, after reading the renewals of the helper process."""
        now = clock.now()
        if self._keeper and now - self._beaten >= LOOK_PAUSE / 2:
            self._beaten = now
            self._keeper.beat({worker: registration.node for worker, registration in self._registrations.items()})
            for worker, (asked, lease) in self._keeper.leases().items():
                self._calls.prolong(worker, asked, lease)
        return now

    def _look(self) -> None:
        """Starts calls and asks them to stop, when each is due."""
        for step in self._calls.look(self._now()):
            if isinstance(step, Start):
                self._begin(step.worker, step.call)
            else:
                self._running[step.fence].stop()
        if self._keeper and self._kills:
            self._keeper.note(self._calls.summaries())
        if self._calls.has_ends():
            self._has_ends.set()

    def _begin(self, worker: str, call: dict[str, Any]) -> None:
        def say(progress: dict[str, Any]) -> None:
            self._words[call["fence"]] = worker, progress

        async def send(written: dict[str, Any]) -> bool:
            return await write(self._link, self._nodes[worker], worker, written)

        offer = find_offer(self._offers, call["function"], call.get("version"))
        assert offer, "a worker gets only the calls of its functions"
        self._running[call["fence"]] = Execution(offer, call, self._link, say, send)
        self._has_had_calls = True
        self._start(self._call(call["fence"]))

    async def _call(self, fence: int) -> None:
        execution = self._running[fence]
        end = await execution.run()
        if not execution.is_stopped:
            self._calls.spare(fence)
        self._calls.end(fence, end.pop("outcome"), self._now(), execution.printed.told(), {**end, **execution.said})
        del self._running[fence]
        self._words.pop(fence, None)
        self._look()

    async def _serve(self, leaves: str | None = None, is_missed: bool = False) -> None:
        """Registers the worker at a node and takes its orders, until that node drops it."""

        async def prepare(node: str) -> None:
            if self._descriptions:
                await describe(self._link, node, self._descriptions)

        self._registering += 1
        try:
            registration = await Registration.open(
                self._link, self._opening, leaves, self._closing, prepare, is_missed=is_missed
            )
        finally:
            self._registering -= 1
        if registration is None:
            return
        self._registrations[registration.worker] = registration
        self._nodes[registration.worker] = registration.node
        self._beaten = 0.0
        try:
            await self._take_orders(registration)
        except RegistrationLost as gone:
            self._lose(registration, gone)
        finally:
            del self._registrations[registration.worker]

    async def _take_orders(self, registration: Registration) -> None:
        page = registration.page
        while True:
            self._calls.take(registration.worker, registration.asked, page, clock.now())
            self._look()
            if page["closing"] or self._closing.is_set():
                self._leave(registration)
            if not page["orders"] and page is not registration.page and clock.now() - registration.asked < EMPTY_PAUSE:
                await asyncio.sleep(EMPTY_PAUSE)
            page = await registration.take()

    def _lose(self, registration: Registration, gone: RegistrationLost) -> None:
        if not registration.is_left and not self._closing.is_set():
            log.warning("the worker %s has lost %s, and reconnects: %s", self._opening["name"], registration.node, gone)
            others = sorted(self._link.transport.nodes, key=lambda node: node == registration.node)
            self._start(
                deliver(self._link, others, registration.worker, {"keeps": self._calls.kept(registration.worker)})
            )
        self._succeed(registration, is_missed=True)

    def _leave(self, registration: Registration) -> None:
        """Its calls may finish there; new ones come from another node."""
        if not registration.is_left:
            self._succeed(registration)
            self._start(registration.close())

    def _succeed(self, registration: Registration, *, is_missed: bool = False) -> None:
        if not registration.is_left and not self._closing.is_set():
            self._start(self._serve(registration.node, is_missed))
        registration.is_left = True

    async def _report(self) -> None:
        while True:
            await self._has_ends.wait()
            self._is_delivering = True
            while report := self._calls.report():
                worker, ends, output = report
                if output and worker in self._registrations:
                    await self._registrations[worker].report_output(output)
                nodes = sorted(self._link.transport.nodes, key=self._nodes[worker].__ne__)
                await deliver(self._link, nodes, worker, {"ends": ends})
            self._has_ends.clear()
            self._is_delivering = False

    async def _tell(self) -> None:
        while True:
            await asyncio.sleep(PROGRESS_PAUSE)
            # Threads add to them meanwhile.
            words = [self._words.pop(fence) for fence in list(self._words)]
            for worker in {worker for worker, _ in words}:
                await tell(self._link, self._nodes[worker], worker, [said for of, said in words if of == worker])

    def _start(self, role: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(role)
        self._tasks.add(task)
        task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[None]) -> None:
        """If a task fails, `run` fails too, because the worker can't work without it."""
        self._tasks.discard(task)
        if not task.cancelled() and (failure := task.exception()):
            self._failure = self._failure or failure
            self._is_stopped |= not isinstance(failure, Refused)
            self._closing.set()


def _memory_bytes() -> int:
    """The resident memory of this process; without /proc, the most that it has had."""
    try:
        with open("/proc/self/statm", "rb") as pages:
            return int(pages.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")
    except OSError:
        import resource  # noqa: PLC0415 - Windows has none

        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
