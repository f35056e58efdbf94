"""The published events of the cluster in memory, which steps wait for (R102)."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from quorla.errors import Refused
from quorla.testing.record import Json, Record, invalid

KEPT_MS = 7 * 24 * 3_600_000
EVENT_BYTES_MAX = 64 * 1024
KEY_BYTES_MAX = 256

_NAME = re.compile(r"(?!quorla\.)[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
_CONTROL = re.compile(r"[\0-\x1f\x7f-\x9f]")


@dataclass
class _Event:
    topic: Json
    value: str
    at: int
    end_number: float


class KeptEvents:
    """The number of an event is its place in the list, from 1."""

    def __init__(self) -> None:
        self._events: list[_Event] = []

    def publish(self, topic: Json, value: str, now: int, live: Iterable[Record], ends: int) -> Json:
        """Keeps an event, and returns the answer of a node. So many jobs have ended before it."""
        check(topic)
        if len(value.encode()) > EVENT_BYTES_MAX:
            raise Refused(f"publish an event: it may have at most {EVENT_BYTES_MAX} bytes", code="limit_exceeded")
        self._events.append(_Event(topic, value, now, ends - 0.5))
        waiting = sum(job.awaited_event == topic and not job.outcome for job in live)
        lists: Json = {"runs": [], "paused": [], "left_out": [], "over_quota": []}
        return {**lists, "number": len(self._events), "waiting": waiting, "leaves_steps_out": False}

    def take(self, step: Record, now: int) -> str | None:
        """The value of the oldest event for this step that its job has not got yet."""
        job = step.parent
        if not step.awaited_event or step.outcome or job is None or job.outcome:
            return None
        for number, event in enumerate(self._events, 1):
            if event.topic == step.awaited_event and number not in job.received and now <= event.at + KEPT_MS:
                job.received.add(number)
                step.event_number = number
                step.event_time = {"at_ms": event.end_number, "number": number}
                return event.value
        return None


def give_back(step: Record) -> None:
    """Lets a later step get the event of one whose result is not used."""
    if step.parent and step.event_number:
        step.parent.received.discard(step.event_number)
        step.event_number = None


def check(topic: Json) -> None:
    """Refuses a name or a key that no event can have."""
    name, key = topic["name"], topic["key"]
    if not _NAME.fullmatch(name):
        raise invalid(f"{name!r} can't be the name of an event")
    if key is not None and (not 1 <= len(key.encode()) <= KEY_BYTES_MAX or _CONTROL.search(key)):
        raise invalid(f"the key of the event {name} is invalid")
