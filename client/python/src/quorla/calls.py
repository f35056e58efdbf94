"""The state of a worker's calls: those that wait for a slot, those that run, and ends that must be reported.

Pure: time is an argument, in seconds, and actions are returned as values. Every call is reported once. Its outcome
counts only if it ended within the lease that it was given under. Otherwise it is given up, and runs again elsewhere.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import Any, Union

from quorla.payload import to_json

NOTICE_SHARE = 0.1
"""A call is asked to stop in this last fraction of its lease, so that it has ended when the lease expires."""
REPORT_ENDS_MAX = 160
REPORT_BYTES_MAX = 512 * 1024
"""Bytes of the results in one report, with what these calls printed. A larger one is reported alone."""

GRACE = 10.0
"""Seconds for a call to end, if the worker itself asks it to stop, or if the order names no time."""

GIVEN_UP = "given_up"
NEVER = float("inf")

CallDict = dict[str, Any]
Outcome = Union[str, dict[str, Any]]
"""`given_up`, `{"done": result}` or `{"failed": {"code": .., "message": ..}}`."""


@dataclass(frozen=True)
class Start:
    """Start this call, for this worker id."""

    worker: str
    call: CallDict


@dataclass(frozen=True)
class Ask:
    """Ask the call with this fence to stop."""

    fence: int


@dataclass
class _Lease:
    ends: float = -NEVER
    notice: float = -NEVER
    """When calls are asked to stop because the lease is about to expire."""


@dataclass
class _HeldCall:
    worker: str
    call: CallDict
    lease: _Lease
    since: float = 0.0
    stop: float = NEVER
    is_ordered: bool = False
    is_asked: bool = False
    grace: float = GRACE
    overdue: float = NEVER
    """From this time on it is hung: it was asked to stop, and its grace period is over."""

    def counts(self, now: float) -> bool:
        """A function that the worker has asked to stop may have done half of its work, whatever it returns."""
        return now < self.lease.ends and (self.is_ordered or not self.is_asked)


@dataclass(frozen=True)
class _EndedCall:
    worker: str
    end: dict[str, Any]
    output: dict[str, Any] | None
    """What it printed, if anything."""


class Calls:
    """The state of all calls of a worker."""

    def __init__(self, slots: int) -> None:
        self._slots = slots
        self._waiting: dict[int, _HeldCall] = {}
        self._running: dict[int, _HeldCall] = {}
        self._ended: deque[_EndedCall] = deque()
        self._reported: list[_EndedCall] = []
        """Calls whose end is being reported."""
        self._closed = False
        self._leases: dict[str, _Lease] = {}
        self._due = NEVER
        """No call that runs has to be asked to stop before this time."""

    def take(self, worker: str, asked: float, page: dict[str, Any], now: float) -> None:
        """Applies the reply to a poll that was sent at `asked`: a lease for all calls of that worker, and orders."""
        self.prolong(worker, asked, page["lease_ms"] / 1000)
        for order in page["orders"]:
            if "run" in order:
                held = _HeldCall(worker, order["run"], self._leases[worker])
                if held.call["fence"] not in self._running:
                    self._waiting[held.call["fence"]] = held
            elif "stop" in order:
                self._stop(order["stop"]["fence"], now, order["stop"].get("grace_ms", 0) / 1000 or GRACE)

    def prolong(self, worker: str, asked: float, seconds: float) -> None:
        """Extends a lease. It counts from its request, which is before it was granted. Replies may be late."""
        lease = self._leases.setdefault(worker, _Lease())
        lease.ends = max(lease.ends, asked + seconds)
        lease.notice = max(lease.notice, asked + seconds * (1 - NOTICE_SHARE))

    def spare(self, fence: int) -> None:
        """The function had returned before it could be asked to stop."""
        self._running[fence].is_asked = False

    def look(self, now: float) -> list[Start | Ask]:
        """The actions that are due now."""
        for fence, held in list(self._waiting.items()):
            if self._closed or now >= held.lease.notice:
                self._give_up(fence)
        steps: list[Start | Ask] = []
        while self._waiting and len(self._running) < self._slots:
            fence = min(self._waiting)
            held = self._running[fence] = self._waiting.pop(fence)
            held.since = now
            steps.append(Start(held.worker, held.call))
            self._due = min(self._due, held.lease.notice)
        if now < self._due:
            return steps
        for fence, held in self._running.items():
            if not held.is_asked and now >= min(held.lease.notice, held.stop):
                held.is_asked = True
                held.overdue = now + held.grace
                steps.append(Ask(fence))
        self._due = self.next()
        return steps

    def end(
        self,
        fence: int,
        outcome: Outcome,
        now: float,
        printed: dict[str, Any] | None = None,
        more: dict[str, Any] | None = None,
    ) -> None:
        """Records the outcome of a call, what it printed, and the other fields of its end."""
        held = self._running.pop(fence)
        if held.counts(now):
            self._report(held, outcome, now - held.since, printed, more)
        else:
            progress = {name: value for name, value in (more or {}).items() if name == "progress"}
            self._report(held, GIVEN_UP, now - held.since, printed, progress)

    def close(self, now: float, within: float) -> None:
        """Starts no more calls, and gives the running ones this many seconds."""
        self._closed = True
        self._due = now
        for held in self._running.values():
            held.stop = min(held.stop, now + within)

    def report(self) -> tuple[str, list[dict[str, Any]], list[dict[str, Any]]] | None:
        """Takes ends of one worker id, as many as fit into a request, and what these calls printed. Each is returned
        once, and counts as delivered at the next call of this method.
        """
        self._reported = []
        if not self._ended:
            return None
        worker, size = self._ended[0].worker, 0
        while self._ended and self._ended[0].worker == worker and len(self._reported) < REPORT_ENDS_MAX:
            size += len(to_json([self._ended[0].end, self._ended[0].output]).encode())
            if self._reported and size > REPORT_BYTES_MAX:
                break
            self._reported.append(self._ended.popleft())
        output = [ended.output for ended in self._reported if ended.output]
        return worker, [ended.end for ended in self._reported], output

    def kept(self, worker: str) -> list[int]:
        """The fences of all calls of this worker id whose end is not delivered yet."""
        held = [*self._waiting.items(), *self._running.items()]
        ended = [*self._ended, *self._reported]
        fences = [fence for fence, call in held if call.worker == worker]
        return fences + [one.end["fence"] for one in ended if one.worker == worker]

    def has_undisturbed(self) -> bool:
        """Whether a call runs that was not asked to stop."""
        return any(not held.is_asked for held in self._running.values())

    def hung(self, now: float) -> list[str]:
        """The jobs that still run after their grace period."""
        return [held.call["job"] for held in self._running.values() if now >= held.overdue]

    def needs_new_process(self, now: float) -> bool:
        """Whether a call has outlived a timeout or a cancel, or hung calls have all slots."""
        hung = [held for held in self._running.values() if now >= held.overdue]
        return len(hung) >= self._slots or any(held.is_ordered for held in hung)

    def has_only_hung(self, now: float) -> bool:
        """Whether nothing is left but such calls."""
        return not (self._waiting or self._ended) and all(now >= held.overdue for held in self._running.values())

    def summaries(self) -> list[dict[str, Any]]:
        """What the helper process needs to know of the calls that run."""
        return [
            {"worker": held.worker, "job": held.call["job"], "fence": fence, "overdue": held.overdue}
            for fence, held in self._running.items()
        ]

    def has_ends(self) -> bool:
        """Whether there is something to report."""
        return bool(self._ended)

    def is_empty(self) -> bool:
        """Whether there is nothing left, not even to report."""
        return not (self._waiting or self._running or self._ended)

    def running(self) -> list[str]:
        """The jobs that run."""
        return [held.call["job"] for held in self._running.values()]

    def next(self) -> float:
        """When the next action is due, unless new input arrives."""
        running = [min(held.lease.notice, held.stop) for held in self._running.values() if not held.is_asked]
        return min([held.lease.notice for held in self._waiting.values()] + running, default=NEVER)

    def _stop(self, fence: int, now: float, grace: float) -> None:
        self._give_up(fence)
        if fence in self._running:
            self._running[fence].is_ordered, self._running[fence].stop = True, now
            self._running[fence].grace = grace
            self._due = now

    def _give_up(self, fence: int) -> None:
        """Gives up a call that has not started."""
        held = self._waiting.pop(fence, None)
        if held:
            self._report(held, GIVEN_UP, 0.0)

    def _report(
        self,
        held: _HeldCall,
        outcome: Outcome,
        wall: float,
        printed: dict[str, Any] | None = None,
        more: dict[str, Any] | None = None,
    ) -> None:
        call = {"job": held.call["job"], "fence": held.call["fence"]}
        end = {**call, "outcome": outcome, "wall_ms": int(wall * 1000), **(more or {})}
        self._ended.append(_EndedCall(held.worker, end, printed and {**call, **printed}))
