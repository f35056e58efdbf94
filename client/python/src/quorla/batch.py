"""Many jobs in few requests, each with an outcome of its own. Jobs with one key are accepted in their order."""

from __future__ import annotations

import json
import random
import secrets
import time
from collections.abc import Iterator
from typing import Any, NamedTuple, Union

from quorla.errors import NotNow, QuorlaError, Refused
from quorla.payload import to_json
from quorla.transport import Transport
from quorla.tries import Missed
from quorla.views import JobId

JOBS_MAX = 500
"""Jobs in one request: few enough that their replies fit into the buffers while it is still being sent."""
BYTES_MAX = 1024 * 1024
"""Bytes after which a request is full."""

Outcome = Union[JobId, QuorlaError]


class _Line(NamedTuple):
    text: bytes
    key: tuple[str, str] | None
    """Its queue and key. A workspace is one key in all queues."""


def submit(transport: Transport, jobs: list[dict[str, Any]]) -> list[Outcome]:
    """Returns the outcome of each job, in order."""
    outcomes: list[Outcome] = []
    held: set[tuple[str, str]] = set()
    # Find any job that can't be written as JSON before the first one is sent.
    for request in list(_requests(jobs)):
        outcomes += _submit(transport, request, held)
    return outcomes


def _submit(transport: Transport, lines: list[_Line], held: set[tuple[str, str]]) -> list[Outcome]:
    """Resends the lines that have no outcome yet, with the same keys, until each has one."""
    outcomes: dict[int, Outcome] = {}
    tries, since = transport.tries(changes=True), time.monotonic()
    while left := _left(lines, outcomes, held):
        try:
            headers = {"content-type": "application/x-ndjson", "accept": "application/x-ndjson"}
            body = b"".join(lines[at].text for at in left)
            answer = transport.ask("POST", "/v1/jobs", body=body, headers=headers, tries=tries)
        except QuorlaError as error:
            outcomes.update((at, error) for at in left)
            continue
        pause, spent = 0.0, None
        for at, told in zip(left, answer.data.splitlines()):
            said = json.loads(told)
            if "job_id" in said:
                outcomes[at] = JobId.of(said["job_id"], existing=said["existing"])
                continue
            missed = Missed.of_problem(said["status"], said)
            try:
                pause = max(pause, tries.pause_after(missed, time.monotonic() - since, random.random()))
            except QuorlaError as error:
                outcomes[at] = error
                if not isinstance(error, Refused):
                    spent = error
        if spent:
            # The retry time is over for all lines. A line that was retried alone could overtake another.
            outcomes.update((at, tries.given_up(spent)) for at in left if at not in outcomes)
            continue
        time.sleep(pause)
    return [outcomes[at] for at in range(len(lines))]


def _left(lines: list[_Line], outcomes: dict[int, Outcome], held: set[tuple[str, str]]) -> list[int]:
    """The lines to send next. `held` are the keys of jobs that the caller has to repeat: nothing may overtake those."""
    for at, line in enumerate(lines):
        if at not in outcomes and line.key in held:
            message = "submit a job: an earlier one with its key has to be repeated first"
            outcomes[at] = NotNow(message, code="unavailable", hint="Repeat them in their order.")
        elif line.key and at in outcomes and not isinstance(outcomes[at], (JobId, Refused)):
            held.add(line.key)
    return [at for at in range(len(lines)) if at not in outcomes]


def _requests(jobs: list[dict[str, Any]]) -> Iterator[list[_Line]]:
    lines: list[_Line] = []
    size = 0
    for job in jobs:
        text = to_json({"idempotency_key": secrets.token_hex(16), **job}).encode() + b"\n"
        if lines and (len(lines) == JOBS_MAX or size + len(text) > BYTES_MAX):
            yield lines
            lines, size = [], 0
        key = (str(job.get("queue", "default")), str(job["key"])) if job.get("key") else None
        if job.get("workspace"):
            key = ("", str(job["workspace"]))
        lines.append(_Line(text, key))
        size += len(text)
    if lines:
        yield lines
