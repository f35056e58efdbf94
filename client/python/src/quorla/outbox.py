"""A transactional outbox (R199): a job is first a row of the application's database, and is then forwarded.

Any number of processes may forward one table. A claim only saves them work: the job's id makes a repeat harmless.
This module knows no database; `quorla.django` and `quorla.sqlalchemy` have the tables.
"""

from __future__ import annotations

import asyncio
import atexit
import json
import logging
import math
import os
import secrets
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Callable, NamedTuple, Protocol

from quorla import results, traces
from quorla.connected import Connected
from quorla.errors import NotNow, QuorlaError, Refused
from quorla.link import Link
from quorla.payload import to_json
from quorla.post import draw_id
from quorla.threads import spare_loop

TABLE = "quorla_outbox"
BATCH_ROWS_MAX = 200
CLAIM_MS = 10_000
"""How long other processes leave a row alone. A process that dies delays its rows by this time."""
RETRY_AFTER_MS = 2000
POINTER_KEPT_MS = 7 * 24 * 3600 * 1000
"""How long a row stays whose job has another id, so that the job can be found by the row's id."""
ANSWER_WITHIN = 5.0
PATIENCE = 1.0
"""Seconds for trying other nodes, before the row goes back into the table."""
GATHER = 0.01
"""Seconds between two looks at a busy table, in which more rows can arrive."""
POLL = 0.5
WARN_EVERY = 60.0
IDLE_MAX = 10.0
"""Seconds without rows after which the thread of a process that only submits ends, and closes its connection."""
EXIT_WITHIN = 2.0
"""Seconds for which a program that ends still forwards."""

# Other refusals concern the token, the cluster or a proxy, and so can pass.
_FINAL = frozenset(
    {"invalid_request", "unknown_field", "limit_exceeded", "body_too_large", "http_413", "denied", "not_found"}
    | {"idempotency_conflict", "submit_is_too_old", "unsupported"}
)

Changes = dict[str, Any]
"""New values of a row's columns."""

log = logging.getLogger("quorla")


class Row(NamedTuple):
    """The columns of the table."""

    id: str
    """What the application was told."""
    job_id: str
    """The same, unless the job was dropped as a duplicate, or has waited so long that it needed a new id."""
    request: str | None
    """The job as JSON. None once it was forwarded."""
    traceparent: str | None
    created_us: int
    due_ms: int | None
    """When it may be claimed. None if it was refused."""
    claim: str | None = None
    sends: int = 0
    """How many requests for it may have been accepted. A claim adds one, before anything is sent."""
    error: str | None = None
    """Why it is still here."""


class Rows(Protocol):
    """The table. Each method commits at once."""

    def due(self, now_ms: int, rows_max: int) -> list[str]:
        """The ids of the rows that have been due for longest."""

    def claim(self, ids: Sequence[str], claim: str, now_ms: int, until_ms: int) -> list[Row]:
        """Claims those rows that are still due, adds one to their `sends`, and returns them."""

    def update(self, ids: Sequence[str], claim: str, changes: Changes) -> None:
        """Changes those rows that still have this claim."""

    def delete(self, ids: Sequence[str]) -> None:
        """Deletes these rows."""

    def close(self) -> None:
        """Closes the connection of this thread."""


def new_row(job: dict[str, Any]) -> Row:
    """Raises TypeError if the job can't wait in a table."""
    for name in job.keys() & {"idempotency_key", "files", "save"}:
        raise TypeError(f"a job in an outbox can't have the option {name}")
    job_id, now_us = draw_id(), time.time_ns() // 1000
    return Row(job_id, job_id, to_json(job), traces.of_request("POST"), now_us, now_us // 1000)


class Forwarder:
    """Forwards the rows of a table. It starts no thread and opens no connection until it is needed."""

    _thread: threading.Thread | None
    _link: Link | None

    def __init__(self, rows: Rows, find_client: Callable[[], Connected]) -> None:
        self._rows = rows
        self._find_client = find_client
        self._forget()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._forget)

    def wake(self) -> None:
        """Says that a row was committed. It never blocks."""
        with self._lock:
            self._has_caught_up.clear()
            self._is_woken.set()
            if self._thread is None:
                thread = threading.Thread(target=self._run, name="quorla outbox", daemon=True)
                try:
                    thread.start()
                except RuntimeError as error:
                    # The transaction has committed, so its caller must not get an error.
                    log.warning("the outbox is left to other processes: %s", error)
                    return
                self._thread = thread
                atexit.register(self._finish)

    def start(self) -> None:
        """Forwards in a thread for as long as this process lives, also the rows that other processes have left."""
        self._stays = True
        self.wake()

    def forward(self) -> bool:
        """Forwards some rows that are due. False if there were none. Raises NotNow if all must be tried again."""
        now_ms, claim = _now_ms(), secrets.token_hex(16)
        ids = self._rows.due(now_ms, BATCH_ROWS_MAX)
        if not ids:
            return False
        self._link = self._link or self._find_client().link.for_loop()
        rows = sorted(self._rows.claim(ids, claim, now_ms, now_ms + CLAIM_MS), key=lambda row: row.created_us)
        fates = asyncio.run_coroutine_threadsafe(_deliver_all(self._link, rows), spare_loop()).result()
        self._record(fates, claim)
        errors = [changes["error"] for changes in fates.values() if changes and _is_put_off(changes)]
        if rows and len(errors) == len(rows):
            # The cluster may have another address or token by now, as after a restart of `quorla dev`.
            link, self._link = self._link, None
            asyncio.run_coroutine_threadsafe(link.close(), spare_loop()).result()
            raise NotNow(errors[0], code="unavailable")
        if errors:
            self._warn(errors[0])
        return True

    def _record(self, fates: dict[str, Changes | None], claim: str) -> None:
        alike: dict[tuple[tuple[str, Any], ...], list[str]] = {}
        for row, changes in fates.items():
            alike.setdefault(tuple((changes or {}).items()), []).append(row)
        for columns, ids in alike.items():
            if columns:
                self._rows.update(ids, claim, dict(columns))
            else:
                self._rows.delete(ids)

    def _forget(self) -> None:
        self._lock = threading.Lock()
        self._is_woken = threading.Event()
        self._has_caught_up = threading.Event()
        self._thread = None
        self._link = None
        self._warned = -math.inf
        self._stays = False

    def _run(self) -> None:
        busy = time.monotonic()
        while True:
            self._is_woken.clear()
            pause = 0.0
            try:
                if self.forward():
                    busy = time.monotonic()
                    time.sleep(GATHER)
                    continue
            except Exception as error:
                self._warn(error.args[0] if isinstance(error, NotNow) else str(error))
                self._close()
                pause = POLL  # In an outage, new rows must not cause a try each.
            with self._lock:
                if not self._is_woken.is_set():
                    self._has_caught_up.set()
                    if not self._stays and time.monotonic() - busy > IDLE_MAX:
                        self._thread = None
                        atexit.unregister(self._finish)
                        break
            time.sleep(pause)
            self._is_woken.wait(POLL)
        self._close()

    def _close(self) -> None:
        with suppress(Exception):  # It may be broken.
            self._rows.close()

    def _finish(self) -> None:
        if self._thread:
            self._has_caught_up.wait(EXIT_WITHIN)

    def _warn(self, why: str) -> None:
        if time.monotonic() - self._warned > WARN_EVERY:
            self._warned = time.monotonic()
            log.warning("jobs wait in the table %s, and are tried again: %s", TABLE, why)


async def _deliver_all(link: Link, rows: list[Row]) -> dict[str, Changes | None]:
    """By the id of each row, its changes. None deletes it."""
    fates: dict[str, Changes | None] = {}
    retry_ms = _now_ms() + RETRY_AFTER_MS

    async def in_order(chain: list[tuple[Row, dict[str, Any]]]) -> None:
        earlier: Changes | None = None
        for row, job in chain:
            if earlier and _is_put_off(earlier):
                fates[row.id] = {**earlier, "sends": row.sends - 1}
            else:
                earlier = fates[row.id] = await _deliver(link, row, job, retry_ms)

    chains: dict[str, list[tuple[Row, dict[str, Any]]]] = {}
    for row in rows:
        if row.request is None:
            fates[row.id] = None
        else:
            job = json.loads(row.request)
            chains.setdefault(str(job.get("key") or row.id), []).append((row, job))
    await asyncio.gather(*map(in_order, chains.values()))
    return fates


async def _deliver(link: Link, row: Row, job: dict[str, Any], retry_ms: int) -> Changes | None:
    was_sent = row.sends > 1
    sends = row.sends - 1
    traces.continue_from(row.traceparent)
    try:
        # R10: the cluster may have forgotten the request, and still have the job.
        if was_sent and await _exists(link, row.job_id):
            return _forwarded(row, row.job_id)
        body = to_json(await results.attached(link, job))
        try:
            sends += 1
            told = await link.ask("POST", f"/v1/jobs?id={row.job_id}", body, within=ANSWER_WITHIN, patience=PATIENCE)
            return _forwarded(row, told["job_id"])
        except (NotNow, Refused) as error:
            sends -= 1
            if error.code not in _FINAL or error.is_logged_out:
                raise
            return await _refused(link, row, job, error)
    except Exception as error:
        return {"due_ms": retry_ms, "sends": sends, "error": str(error) or repr(error)}


async def _refused(link: Link, row: Row, job: dict[str, Any], error: QuorlaError) -> Changes | None:
    was_sent, why = row.sends > 1, str(error)
    if was_sent and await _exists(link, row.job_id):
        return _forwarded(row, row.job_id)
    if was_sent and error.code == "idempotency_conflict" and job.get("unique"):
        return None  # Another process has sent it, and it was dropped as a duplicate.
    if error.code == "submit_is_too_old":
        if not was_sent:
            return {"job_id": draw_id(), "due_ms": row.created_us // 1000, "sends": 0, "error": None}
        why = "it was sent without an answer, and the cluster no longer knows whether it has run"
    log.error("the job %s was refused, and stays in the table %s: %s", row.id, TABLE, why)
    return {"due_ms": None, "sends": row.sends - 1, "error": why}


async def _exists(link: Link, job_id: str) -> bool:
    try:
        await link.ask("GET", f"/v1/jobs/{job_id}", within=ANSWER_WITHIN, patience=PATIENCE)
    except Refused as error:
        if error.code != "not_found":
            raise
        return False
    return True


def _forwarded(row: Row, job_id: str) -> Changes | None:
    if job_id == row.id:
        return None
    return {"job_id": job_id, "request": None, "due_ms": _now_ms() + POINTER_KEPT_MS, "error": None}


def _is_put_off(changes: Changes) -> bool:
    return bool(changes["error"] and changes["due_ms"])


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
