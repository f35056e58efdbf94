"""A worker's registration: one node, which acts for it towards the ledger, and the id by which that node knows it.

If the node is lost or has dropped the worker, the worker registers at another one, with a new id.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import random
import secrets
import time
from collections.abc import Awaitable, Iterator
from contextlib import suppress
from typing import Any, Callable

from quorla import clock, failures
from quorla.errors import Refused
from quorla.link import Link
from quorla.payload import to_json
from quorla.tries import Missed, Outcome

NODE_PATIENCE = 3.0
"""Seconds beyond a poll's timeout after which the worker leaves a node. Its leases last some seconds more."""
WORK_WAIT = 10.0
"""How long a node may hold a poll for work. It replies before the lease runs short."""
PAUSE_MAX = 5.0
MARK_CHARS = 4
"""Characters of its id that are added to a worker's name if the name is taken."""
OUTPUT_PAUSE = 60.0
"""Seconds without another try after a node did not accept printed output, because each try delays the calls' ends."""

WRITE_TRIES = 3
"""After this many failed tries, the output of a call is no longer sent."""

DESCRIBED_MAX = 100
"""Functions in one request."""
DESCRIBED_BYTES_ENOUGH = 256 * 1024

_ALPHABET = "0123456789abcdefghjkmnpqrstvwxyz"

log = logging.getLogger("quorla")


class RegistrationLost(Exception):
    """The worker is no longer registered at that node."""


class Registration:
    """A worker's registration at one node."""

    def __init__(self, link: Link, node: str, worker: str, page: dict[str, Any], asked: float) -> None:
        self._link = link
        self.node = node
        self.worker = worker
        self.page = page
        """The reply to the registration, which holds the first lease."""
        self.asked = asked
        """When the last answered poll was sent."""
        self.is_left = False
        """Whether it takes no more work there."""
        self._next = page["next"]
        self._output_from = 0.0
        """When printed output may be sent to the node again."""

    @classmethod
    async def open(
        cls,
        link: Link,
        opening: dict[str, Any],
        leaves: str | None,
        over: asyncio.Event,
        prepare: Callable[[str], Awaitable[None]],
        *,
        is_missed: bool = False,
    ) -> Registration | None:
        """Registers a worker at any node, if possible another one than it leaves. Retries until that succeeds, is
        refused permanently, or the worker stops. `is_missed` says that the loss of its node was logged as a warning;
        the new registration is then a warning too.
        """
        # Until the old registration has expired, it still holds the name.
        is_marked = leaves is not None
        for pause in pauses():
            # Workers spread over the nodes.
            for node in sorted(link.transport.nodes, key=lambda node: (node == leaves, random.random())):
                try:
                    await prepare(node)
                    registration = await cls._open_once(link, node, opening, is_marked)
                except Missed as missed:
                    # Another worker may have this name, such as one that was just killed.
                    is_taken = missed.code == "invalid_request" and not is_marked
                    if not is_taken and not _passes(missed):
                        raise missed.error(Refused) from None
                    is_marked = is_marked or is_taken
                    is_missed = True
                    log.warning("the worker %s can't open at %s: %s", opening["name"], node, missed)
                else:
                    level = logging.WARNING if is_missed else logging.INFO
                    log.log(level, "the worker %s is open at %s", opening["name"], node)
                    return registration
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(over.wait(), pause)
                return None
        raise AssertionError("the pauses have no end")

    @classmethod
    async def _open_once(cls, link: Link, node: str, opening: dict[str, Any], is_marked: bool) -> Registration:
        worker = draw_id()
        name = f"{opening['name']}.{worker[:MARK_CHARS]}" if is_marked else opening["name"]
        asked = clock.now()
        answer = await _post(link, node, "/v1/workers", {**opening, "worker": worker, "name": name}, NODE_PATIENCE * 3)
        return cls(link, node, worker, answer, asked)

    async def take(self) -> dict[str, Any]:
        """Polls for work."""
        # The connection may have been lost during the poll; the second try shows whether the node was lost too. A lease
        # renewal may have been lost with it, so that try does not wait.
        for is_last in (False, True):
            question = {"after": self._next, "timeout_ms": 0 if is_last else int(WORK_WAIT * 1000)}
            asked = clock.now()
            try:
                page = await _post(self._link, self.node, f"{self._path}/work", question, WORK_WAIT + NODE_PATIENCE)
            except Missed as missed:
                if is_last or missed.outcome is Outcome.REFUSED:
                    raise RegistrationLost(str(missed)) from missed
            else:
                self.asked, self._next = asked, page["next"]
                return page
        raise AssertionError("the second time it is gone")

    async def report_output(self, output: list[dict[str, Any]]) -> None:
        """Reports what calls printed, before their ends."""
        if clock.now() < self._output_from:
            return
        try:
            await _post(self._link, self.node, f"{self._path}/output", {"output": output}, NODE_PATIENCE)
        except Missed as missed:
            self._output_from = clock.now() + OUTPUT_PAUSE
            log.debug("what functions print does not get into the logs of their jobs: %s", missed)

    async def close(self) -> None:
        """Takes no more work, and waits until the node has deregistered the worker, or is gone."""
        for pause in pauses():
            try:
                await self._link.once(self.node, "DELETE", self._path, within=WORK_WAIT + NODE_PATIENCE)
                return
            except Missed as missed:
                if missed.outcome in (Outcome.REFUSED, Outcome.NOT_SENT):
                    return
                await asyncio.sleep(missed.retry_after or pause)

    @property
    def _path(self) -> str:
        return f"/v1/workers/{self.worker}"


async def describe(link: Link, node: str, functions: list[dict[str, Any]]) -> None:
    """Stores the descriptions of functions."""
    for some in _portions(functions):
        try:
            await _post(link, node, "/v1/functions", {"functions": some}, NODE_PATIENCE * 3)
        except Missed as missed:
            raise missed if _passes(missed) else missed.error(Refused) from None


def _portions(functions: list[dict[str, Any]]) -> Iterator[list[dict[str, Any]]]:
    some: list[dict[str, Any]] = []
    size = 0
    for function in functions:
        if len(some) == DESCRIBED_MAX or size >= DESCRIBED_BYTES_ENOUGH:
            yield some
            some, size = [], 0
        some.append(function)
        size += len(to_json(function).encode())
    yield some


async def deliver(link: Link, nodes: list[str], worker: str, report: dict[str, Any]) -> None:
    """Delivers a report through any of these nodes. If that node does not know the worker, the fences identify its
    calls. So no result is lost with a node, and a repeated report counts once.
    """
    calls = len(report.get("ends", ()))
    for node, pause in zip(itertools.cycle(nodes), pauses()):
        try:
            await _post(link, node, f"/v1/workers/{worker}/reports", report, WORK_WAIT + NODE_PATIENCE)
            return
        except Missed as missed:
            if missed.code == "http_413" and any("state" in end for end in report.get("ends", ())):
                report = {**report, "ends": [_without_state(end, missed) for end in report["ends"]]}
                continue
            is_over = not _passes(missed)
            if not calls:
                log.debug("which calls the worker still has is not told: %s", missed)
            elif is_over:
                log.error("the ends of %d calls are not taken, and their jobs run again: %s", calls, missed)
            else:
                log.warning("the ends of %d calls are not reported yet: %s", calls, missed)
        if is_over:
            return
        await asyncio.sleep(pause)


def _without_state(end: dict[str, Any], missed: Missed) -> dict[str, Any]:
    """Fails a call whose state does not pass a proxy. Another attempt would end in the same way."""
    failed = failures.failed(failures.unfit("write the state", f"{missed}. {missed.problem['hint']}"))
    return {**{name: end[name] for name in ("job", "fence", "wall_ms")}, **failed} if "state" in end else end


async def tell(link: Link, node: str, worker: str, progress: list[dict[str, Any]]) -> None:
    """Sends the progress of calls, without retries: the next report replaces this one."""
    try:
        await _post(link, node, f"/v1/workers/{worker}/reports", {"progress": progress}, NODE_PATIENCE)
    except Missed as missed:
        log.debug("the progress of %d calls is not told: %s", len(progress), missed)


async def write(link: Link, node: str, worker: str, written: dict[str, Any]) -> bool:
    """Sends what a call writes. Returns False if the node does not accept it; further writes are then useless."""
    for left in reversed(range(WRITE_TRIES)):
        try:
            await _post(link, node, f"/v1/workers/{worker}/writes", {"writes": [written]}, NODE_PATIENCE)
            return True
        except Missed as missed:
            if left == 0 or missed.outcome is Outcome.REFUSED:
                level = logging.DEBUG if written["ends"] else logging.WARNING
                log.log(level, "job %s: the rest of its output is lost: %s", written["job"], missed)
                return False
    return False


def pauses() -> Iterator[float]:
    """An endless backoff, in seconds. Half of each pause is random, so that workers do not retry in lockstep."""
    pause = 0.05
    while True:
        yield pause * (1 + random.random()) / 2
        pause = min(pause * 2, PAUSE_MAX)


def _passes(missed: Missed) -> bool:
    """Whether a retry can help. The failure may affect only this node."""
    return missed.outcome is not Outcome.REFUSED or missed.code in ("internal", "worker_is_gone")


def draw_id() -> str:
    """The id of a request or a job: random bits and the time, in base 32. An 80th bit would make it an array's."""
    return f"{_base32(secrets.randbits(79), 16)}-{_base32(int(time.time() * 1000), 10)}"


def time_of_id(text: str) -> int | None:
    """When an id was drawn, in milliseconds since 1970. None if it has no time that has passed."""
    digits = [_ALPHABET.find(char) for char in text[17:27]]
    ms = sum(digit << 5 * place for place, digit in enumerate(reversed(digits)))
    return ms if len(digits) == 10 and min(digits) >= 0 and ms <= time.time() * 1000 else None


def _base32(number: int, chars: int) -> str:
    return "".join(_ALPHABET[(number >> 5 * place) & 31] for place in reversed(range(chars)))


async def _post(link: Link, node: str, path: str, body: dict[str, Any], within: float) -> dict[str, Any]:
    return await link.once(node, "POST", path, to_json(body), within=within) or {}
