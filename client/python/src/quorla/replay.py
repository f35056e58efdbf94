"""Numbers the steps of an attempt, and finds them among those that earlier attempts have recorded.

The cluster knows a step by its name and count. A function's own steps are counted in the order of the calls. The tasks
that it starts reach their steps in another order each time, so their steps are recognised by a fingerprint: it covers
the request, the step before it, the task, and the values that its code has captured. Threads have no such position.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict, deque
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

DIGEST_CHARS = 32
CODE_CHARS = 7
OLD = "-"
"""Begins the code in the fingerprints of a list that began under 0.4."""
INNER = "inner"
"""The fingerprint of a request to a model within a `job.step`, which a replay skips."""
MODEL = "model/"
"""Begins the name of a request to a model."""
ALARM = "quorla timer "
"""Begins the name of a step that stands for a timer of asyncio."""
STOP = "quorla: "
"""Begins the name of a question that is asked because the function has left its record (R147)."""
TIMED = ("sleep", "timeout")
"""The names of sleeps and timeouts that have none of their own."""

Record = dict[str, Any]


class Parts(NamedTuple):
    """What a step is recognised by. In a search, None matches anything."""

    content: str | None = None
    after: str | None = None
    task: str | None = None
    closure: str | None = None


@dataclass(eq=False)
class StepPosition:
    """The position of a step among the others."""

    name: str
    content: str
    """The digest of its request."""
    before: StepPosition | None
    count: int = -1
    """Negative until it is numbered."""
    record: Record | None = None
    """What is recorded under its name and count."""
    after: str | None = None
    """The digest of `before`, once that is numbered."""
    task: str = ""
    """Empty in the function's own task, and in threads."""
    closure: str = ""
    """The digest of the values that the code of a `job.step` has captured, in another task or thread."""
    is_turn: bool = False
    """Whether it is a turn of an agent, whose content may change."""
    is_over: bool = False
    """Whether it is a sleep that other code may have slept here already."""

    @property
    def mark(self) -> str:
        """Its name and position, in short."""
        return digest(f"{self.name}{self.content}{self.after or ''}{self.task}")[:8]

    @property
    def parts(self) -> Parts:
        """As far as they fit a fingerprint."""
        return Parts(self.content, (self.after or "")[:6], self.task[:7], self.closure[:7])


def digest(text: str) -> str:
    """A short hash."""
    return hashlib.sha256(text.encode()).hexdigest()[:DIGEST_CHARS]


def model_name(content: str) -> str:
    """The name by which this library knows a request to a model. The cluster has another one."""
    return MODEL + content[: DIGEST_CHARS // 2]


def is_sleep(name: str) -> bool:
    """Whether a recorded step is a sleep or a timeout."""
    return name.partition(" ")[0] in TIMED


class Replay:
    """The replay state of one attempt. It does no IO."""

    def __init__(self) -> None:
        self.code = "0" * CODE_CHARS
        """Stands for the function's code. Other code may add steps (R148)."""
        self.is_old = False
        """Whether the list began under 0.4, so that its steps keep the identities of that release."""
        self.unclaimed: dict[int, Record] = {}
        """By number: the recorded steps that this attempt has not requested."""
        self.alarms: dict[str, Record] = {}
        self.planned: dict[str, list[int]] = {}
        """By mark: the counts under which the order knows steps that may never have been recorded."""
        self._records: dict[tuple[str, int], Record] = {}
        self._counts: dict[tuple[bool, ...], dict[tuple[str, Parts], deque[int]]] = {}
        """By the parts that a search names, and then by their values."""
        self._taken: set[tuple[str, int]] = set()
        self._lowest: dict[str, int] = {}
        self._beyond: dict[str, int] = {}
        """For each name with records: a count above all that are in use."""
        self._guessed: set[tuple[str, str, str]] = set()
        """Records that a request with other content or another closure has taken."""
        self._changed_timers: set[str] = set()

    def load(self, records: list[Record]) -> None:
        """Loads all recorded steps, in the order of their numbers."""
        first = next(filter(None, map(_fingerprint, records)), "")
        self.is_old = bool(records) and first.partition("@")[2][:1] in ("", OLD)
        if self.is_old:
            self.code = OLD + self.code[1:]
        for given in records:
            request, _, code = _fingerprint(given).partition("@")
            record = {**given, "parts": _parts(request), "code": code}
            if record["name"].startswith(ALARM):
                self.alarms[record["name"]] = record
            elif not record["name"].startswith(MODEL):
                self._add(record)
            elif code and request != INNER:
                self._add({**record, **_as_seen(record), "name": model_name(request), "count": int(request[-4:], 16)})
            elif not request:
                self.unclaimed[record["number"]] = record

    def fingerprint(self, place: StepPosition) -> str:
        """It begins with the content, by which workers of 0.4 find the step too."""
        content, after, task, closure = place.parts
        return f"{content}{after:-<6}{task:-<7}{closure:-<7}{min(place.count, 0xFFFF):04x}@{self.code}"

    def number(self, place: StepPosition, *, in_order: bool) -> bool:
        """Gives a step its count. If False, other tasks must first find their own steps; then `number_loosely`
        decides.
        """
        if place.after is None:
            if place.before and place.before.count < 0:
                return False
            place.after = digest(f"{place.before.count} {place.before.name}") if place.before else ""
        if self.planned:
            self._add_planned(place)
        if place.name in self._beyond:
            if place.before and self._match(place, place.parts):
                return True
            if place.name in self._changed_timers:
                self._number_timer(place)
                return True
            if not in_order:
                return False
        count = self._lowest.get(place.name, 0)
        while (place.name, count) in self._taken:
            count += 1
        self._lowest[place.name] = count + 1
        self._take(place, count)
        return True

    def number_by_request(self, place: StepPosition, late: Collection[str] = ()) -> bool:
        """Gives it a record with the same request, unless a task that is `late` has made that. False if none fits."""
        if self.number(place, in_order=False):
            return True
        content, after, task, closure = place.parts
        searches = [place.parts, Parts(content, after, None, closure), Parts(content, None, task, closure)]
        searches += [Parts(content, None, None, closure), Parts(content, None, None, "" if closure else None)]
        return place.after is not None and any(self._match(place, search, late) for search in searches)

    def is_doubtful(self, place: StepPosition, *, has_late: bool) -> bool:
        """Whether a step would get the record of another request: it has changed, or that one's task is late."""

        def has(search: Parts) -> bool:
            return any((place.name, count) not in self._taken for count in self._found(place.name, search))

        content, after, task, _ = place.parts
        if place.after is None or (place.is_turn and has(Parts(None, after, task))):
            return False
        return has_late if has(Parts(content)) else has(Parts(None, after))

    def number_loosely(self, places: list[StepPosition]) -> None:
        """Gives each a record with the same request, or else one in its position, which the cluster then compares."""
        # First all steps that differ only in their closures, so that no new step takes one of their records.
        for place in places:
            if not self.number_by_request(place) and place.after is not None:
                self._guess(place, [Parts(*place.parts[:3])])
        for place in places:
            if place.count >= 0 or self.number_by_request(place):
                continue
            content, after, task, closure = place.parts
            searches = [Parts(content, after, task), Parts(None, after, task)]
            if not (closure and self._found(place.name, Parts(content))):
                searches += [Parts(None, after), Parts(None, "")]
            if not self._guess(place, searches):
                self._take(place, self._beyond[place.name])

    def has_lost_record(self, place: StepPosition) -> bool:
        """Whether another task has got the result of this step."""
        return not place.record and (place.name, place.content, place.closure[:7]) in self._guessed

    def has_unclaimed(self, name: str) -> bool:
        """Whether a step with this name is recorded that this attempt has not requested yet."""
        places = ((name, count) for count in range(self._beyond.get(name, 0)))
        return any(place in self._records and place not in self._taken for place in places)

    def has_gone_on(self, record: Record) -> bool:
        """Whether a later effect is recorded that this attempt has not reached."""
        return any(one["number"] > record["number"] for one in self.effects())

    def effects(self) -> Iterable[Record]:
        """The unclaimed steps that may have had an effect, other than requests to models."""
        for record in self.unclaimed.values():
            is_clean_up = record.get("fingerprint") and record.get("ended_ms") is None
            if not (
                record.get("is_void") or is_clean_up or is_sleep(record["name"]) or record["name"].startswith(MODEL)
            ):
                yield record

    def equal_records(self, place: StepPosition) -> int:
        """How many recorded steps have its request."""
        records = (self._records.get((place.name, count)) for count in range(self._beyond.get(place.name, 0)))
        return sum(bool(record and record["parts"].content == place.content) for record in records)

    def result(self, place: StepPosition) -> Record | None:
        """The record of a step, if that makes a request unnecessary."""
        record = place.record
        return record if record and (record.get("fingerprint") or "")[:DIGEST_CHARS] == place.content else None

    def _guess(self, place: StepPosition, searches: list[Parts]) -> bool:
        is_found = any(self._match(place, search) for search in searches)
        if place.record and (place.is_turn or place.record["parts"].content == place.content):
            self._guessed.add((place.name, place.record["parts"].content, place.record["parts"].closure))
        return is_found

    def _add(self, record: Record) -> None:
        name, count = record["name"], record["count"]
        # A request to a model has several records if it was repeated.
        if former := self._records.get((name, count)):
            del self.unclaimed[former["number"]]
        self.unclaimed[record["number"]] = self._records[name, count] = record
        self._beyond[name] = max(self._beyond.get(name, 0), count + 1)
        if name in TIMED and record["code"] != self.code and not self.is_old:
            self._changed_timers.add(name)

    def _number_timer(self, place: StepPosition) -> None:
        """R155: the same code may compute another time in each attempt, but new code may have added this sleep."""
        content, after, _, _ = place.parts
        if self._match(place, Parts(content, after)) or self._match(place, Parts(content)):
            return
        others = [record for record in self.unclaimed.values() if record["name"] == place.name]
        if own := next((record for record in others if record["code"] == self.code), None):
            self._take(place, own["count"])
            return
        place.is_over = any(record.get("output") is not None and self.has_gone_on(record) for record in others)
        self._take(place, self._beyond[place.name])

    def _add_planned(self, place: StepPosition) -> None:
        name = place.name
        if counts := [count for count in self.planned.pop(place.mark, ()) if (name, count) not in self._records]:
            known = self._found(name, place.parts)
            self._counts[True, True, True, True][name, place.parts] = deque(sorted({*counts, *known}))
            self._beyond[name] = max(self._beyond.get(name, 0), self._lowest.get(name, 0), max(counts) + 1)

    def _found(self, name: str, search: Parts) -> deque[int]:
        named = tuple(part is not None for part in search)
        if named not in self._counts:
            index = self._counts[named] = defaultdict(deque)
            for (its_name, count), record in sorted(self._records.items(), key=lambda item: item[0][1]):
                parts = Parts(*(part if is_named else None for part, is_named in zip(record["parts"], named)))
                index[its_name, parts].append(count)
        return self._counts[named].get((name, search)) or deque()

    def _match(self, place: StepPosition, search: Parts, late: Collection[str] = ()) -> bool:
        counts = self._found(place.name, search)
        while counts and (place.name, counts[0]) in self._taken:
            counts.popleft()
        for count in counts:
            record = self._records.get((place.name, count))
            if (place.name, count) not in self._taken and not (record and record["parts"].task in late):
                self._take(place, count)
                return True
        return False

    def _take(self, place: StepPosition, count: int) -> None:
        self._taken.add((place.name, count))
        place.count = count
        place.before = None
        if place.name in self._beyond:
            self._beyond[place.name] = max(self._beyond[place.name], count + 1)
            place.record = self._records.get((place.name, count))
            if place.record:
                del self.unclaimed[place.record["number"]]


def _fingerprint(record: Record) -> str:
    return record.get("requested") or record.get("fingerprint") or ""


def _parts(request: str) -> Parts:
    """0.4 has written two whole digests: of the content, and of the step before."""
    content, rest = request[:DIGEST_CHARS], request[DIGEST_CHARS:]
    hints = ("", "") if len(rest) == DIGEST_CHARS else (rest[6:13].strip("-"), rest[13:20].strip("-"))
    return Parts(content, rest[:6].strip("-"), *hints)


def _as_seen(record: Record) -> Record:
    """The order knows a request to a model by its outcome, because a client may repeat it under another job."""
    failure = (record.get("failed") or {}).get("failure") or {}
    is_asked_again = record.get("is_void") or (record.get("failed") and failure.get("type") != "ModelError")
    ended_ms = None if is_asked_again else record.get("ended_ms")
    return {"job": "error" if record.get("failed") else "answer", "ended_ms": ended_ms}
