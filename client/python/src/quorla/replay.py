"""Numbers the steps of an attempt, and finds them among those that earlier attempts have recorded.

The cluster knows a step by its name and count. A function's own steps are counted in the order of the calls. The tasks
that it starts reach their steps in another order each time, so their steps are recognised by a fingerprint: it covers
the request, and the step before it in the same task. The steps of its threads are recognised by their request alone.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict, deque
from dataclasses import dataclass
from typing import Any

HALF = 32
"""Characters of each of the two parts of a fingerprint."""

Record = dict[str, Any]


@dataclass(eq=False)
class StepPosition:
    """The position of a step among the others."""

    name: str
    content: str
    """The digest of its request."""
    before: StepPosition | None
    count: int = -1
    """Negative until it is numbered."""
    fingerprint: str = ""
    record: Record | None = None
    """What is recorded under its name and count."""

    @property
    def mark(self) -> str:
        """Its name and fingerprint, in short."""
        return digest(self.name + self.fingerprint)[:8]


def digest(text: str) -> str:
    """Half a fingerprint."""
    return hashlib.sha256(text.encode()).hexdigest()[:HALF]


class Replay:
    """The replay state of one attempt. It does no IO."""

    def __init__(self) -> None:
        self.unused: set[int] = set()
        """The numbers of the recorded steps whose results were not taken from here."""
        self.planned: dict[str, list[int]] = {}
        """By mark: the counts under which the order knows steps that may never have been recorded."""
        self._records: dict[tuple[str, int], Record] = {}
        self._counts: dict[tuple[str, str], deque[int]] = defaultdict(deque)
        """By name, and by a fingerprint or one of its parts."""
        self._taken: set[tuple[str, int]] = set()
        self._lowest: dict[str, int] = {}
        self._beyond: dict[str, int] = {}
        """For each name with records: a count above all that are in use."""

    def load(self, records: list[Record]) -> None:
        """Loads all recorded steps."""
        for record in sorted(records, key=lambda record: record["count"]):
            name, count = record["name"], record["count"]
            self.unused.add(record["number"])
            self._records[name, count] = record
            self._beyond[name] = count + 1
            whole = record.get("requested") or record.get("fingerprint") or ""
            for part in {whole, whole[:HALF], whole[HALF:]}:
                self._counts[name, part].append(count)

    def number(self, place: StepPosition, *, in_order: bool) -> bool:
        """Gives a step its count. If False, other tasks must first find their own steps; then `number_loosely`
        decides.
        """
        if not self._mark(place):
            return False
        if self.planned:
            self._add_planned(place)
        if place.name in self._beyond:
            if self._match(place, place.fingerprint if place.before else None):
                return True
            if not in_order:
                return False
        count = self._lowest.get(place.name, 0)
        while (place.name, count) in self._taken:
            count += 1
        self._lowest[place.name] = count + 1
        self._take(place, count)
        return True

    def number_by_request(self, place: StepPosition) -> bool:
        """Gives it a record with the same request, even if another task has made that. False if there is none."""
        return self.number(place, in_order=False) or (bool(place.fingerprint) and self._match(place, place.content))

    def is_doubtful(self, place: StepPosition) -> bool:
        """Whether a step would get the record of another request: it has changed, or that one's task is late."""

        def has(part: str) -> bool:
            return any((place.name, count) not in self._taken for count in self._counts.get((place.name, part), ()))

        return bool(place.fingerprint) and not has(place.content) and has(place.fingerprint[HALF:])

    def number_loosely(self, places: list[StepPosition]) -> None:
        """Gives each a record with the same request, or else one in its position, which the cluster then compares."""
        for place in places:
            if self.number_by_request(place):
                continue
            if not any(self._match(place, part) for part in (place.fingerprint[HALF:], "")):
                self._take(place, self._beyond[place.name])

    def has_unclaimed(self, name: str) -> bool:
        """Whether a step with this name is recorded that this attempt has not requested yet."""
        places = ((name, count) for count in range(self._beyond.get(name, 0)))
        return any(place in self._records and place not in self._taken for place in places)

    def result(self, place: StepPosition) -> Record | None:
        """The record of a step, if that makes a request unnecessary."""
        record = place.record
        if record is None or (record.get("fingerprint") or "")[:HALF] != place.content:
            return None
        self.unused.discard(record["number"])
        return record

    def _mark(self, place: StepPosition) -> bool:
        before = place.before
        if before and before.count < 0:
            return False
        place.fingerprint = place.content + (digest(f"{before.count} {before.name}") if before else "")
        return True

    def _add_planned(self, place: StepPosition) -> None:
        name, whole = place.name, (place.name, place.fingerprint)
        if counts := [count for count in self.planned.pop(place.mark, ()) if (name, count) not in self._records]:
            self._counts[whole] = deque(sorted({*counts, *self._counts[whole]}))
            self._beyond[name] = max(self._beyond.get(name, 0), self._lowest.get(name, 0), max(counts) + 1)

    def _match(self, place: StepPosition, part: str | None) -> bool:
        counts = None if part is None else self._counts.get((place.name, part))
        while counts:
            count = counts.popleft()
            if (place.name, count) not in self._taken:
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
