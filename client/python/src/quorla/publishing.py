"""`job.publish`. An event is a step, and its idempotency key covers a crash before that step is recorded (R152)."""

from __future__ import annotations

import hashlib
import json
import re
from collections import Counter
from contextlib import suppress
from typing import Any

from quorla import values
from quorla.async_client import AsyncClient
from quorla.enclosing import enclosed
from quorla.errors import Refused
from quorla.events import EventKey, key_text
from quorla.payload import to_json
from quorla.step import Step
from quorla.steps import EndedStep, Runner
from quorla.types import EventPublished

PUBLISH = "publish "
"""Begins the name of such a step."""

_NAME = re.compile(r"[A-Za-z0-9._-]{1,63}")
"""The cluster refuses other names of events, with a better message than for the name of a step."""


class Publisher:
    """The events of one attempt."""

    def __init__(self, job: str, runner: Runner) -> None:
        self._job = job
        self._runner = runner
        self._counts: Counter[str] = Counter()
        self._has_steps = True

    async def publish(
        self, event: str, value: Any, key: EventKey | None, *, is_in_other_thread: bool
    ) -> EventPublished:
        """Publishes an event, unless an earlier attempt or the job that this one retries has done so."""
        runner, is_old = self._runner, self._runner.replay.is_old
        content = [event, value] if key is None else [event, value, key_text(key)]
        scope = "" if is_old else enclosed.get()
        digest = hashlib.sha256((scope + values.describe(content)).encode()).hexdigest()

        async def send(recorded: int = 0, suffix: str = "") -> EventPublished:
            runner.check_may_act("publish an event")
            once = f"{self._job if is_old else runner.first_job}-{digest}-{recorded + self._counts[digest]}{suffix}"
            self._counts[digest] += 1
            client = AsyncClient.over(runner.link)
            return await client.publish(event, value, key=key, from_job=self._job, idempotency_key=once, partial=True)

        if is_old or scope or not self._has_steps or not _NAME.fullmatch(event):
            await runner.defaults.record()
            await runner.backstop.act()
            return await send()
        # Other people may read the input of a step than that of an event.
        step = Step(PUBLISH + event, {"name": PUBLISH + event, "input": to_json({"digest": digest})})
        runner.number(step, is_in_other_thread=is_in_other_thread)

        async def finish() -> list[EndedStep]:
            if ended := await runner.find_local(step):
                return [ended]
            former = step.place.record
            written = to_json(
                await send(runner.replay.equal_records(step.place), f"-{former['job']}" if former else "")
            )
            # Some jobs can't have steps, or no more of them.
            with suppress(Refused):
                ended = await runner.record_local(step, {"outcome": {"done": written}, "wall_ms": 0})
                return [EndedStep(written.encode(), id=ended.id) if ended.is_as_sent else ended]
            self._has_steps = False
            return [EndedStep(written.encode())]

        (ended,) = await runner.wait_for([step], finish)
        published: EventPublished = json.loads(ended.whole())
        return published
