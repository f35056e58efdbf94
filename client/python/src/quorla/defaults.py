"""Keeps the defaults of types from changing the steps of a job (R105).

What a `default_factory` makes while an input or a result is read is recorded before the next step, and later attempts
get it again. A recorded input stands if the new one only has further fields that hold their defaults. The request then
repeats the recorded input, so the cluster's digests stay as they are.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Awaitable, Iterator, Sequence
from functools import cached_property
from typing import Any, Callable

from quorla import values
from quorla.errors import Refused
from quorla.payload import is_plain, to_bytes, to_json
from quorla.replay import Record, digest
from quorla.step import Step
from quorla.values.digits import read_exactly, write_exactly
from quorla.values.fields import Field, fields, has_factories, parent_of
from quorla.values.unset import UNSET, unmarked, unset_in

STEP_NAME = "generated defaults"
STEP_BYTES_MAX = 48 * 1024
"""Of the values that one such step records. More take several steps; a single larger value is not recorded."""

_STARS = '"**********"'

Post = Callable[[str, dict[str, Any]], Awaitable[Any]]


class Defaults:
    """The defaults of one attempt. `exported` has the steps of an export, if a test replays one."""

    def __init__(self, post: Post, exported: Sequence[Record] = ()) -> None:
        self._post = post
        self._generated: dict[str, Any] = {}
        """By the value that was read, and the path in it."""
        self._unrecorded: list[str] = []
        self._count = 0
        self._sources: dict[str, int] = {}
        self._unsearched: list[Any] = []
        """Values that were read, and whose fields are not in `_defaults` yet."""
        self._defaults: set[tuple[object, str]] = set()
        """The keys and values of fields that hold their defaults. They count wherever the program has put them."""
        self._inputs: dict[int, Any] = {}
        self._adopted: dict[tuple[int, str], tuple[Any, Any]] = {}
        self._turn: asyncio.Lock | None = None
        self._exported = {(step["name"], step["count"]): step["input"] for step in exported}
        if exported:
            self.load([{**step, "number": -1, "output": step["result"]} for step in exported])

    def load(self, records: list[Record]) -> set[int]:
        """Takes what earlier attempts have generated, and returns the numbers of those steps."""
        own = [record for record in records if record["name"] == STEP_NAME]
        for record in own:
            self._count = max(self._count, record["count"] + 1)
            self._generated.update(json.loads(to_bytes(record["output"] or "{}")))
        return {record["number"] for record in own}

    def read(self, text: str | bytes, load: Callable[[str | bytes], Any], *, is_input: bool = False) -> Any:
        """An input or a result, with the same generated defaults in every attempt."""
        value = load(text)
        if not ("{" in text if isinstance(text, str) else b"{" in text) or is_plain(value):
            return value
        text = to_bytes(text) if isinstance(text, str) else text
        if has_factories(value) and b'"$python":' not in text:
            # A type whose JSON can't be written or read back keeps what it has generated.
            with contextlib.suppress(values.InvalidValue):
                value = self._filled(value, text, load, "input" if is_input else self._source(text))
        self._unsearched.append(value)
        return value

    async def settle(self, step: Step, *, is_sent: bool) -> None:
        """Prepares a step that has its count. `is_sent` is false if its result comes from the replay."""
        record, exported = step.place.record, self._exported.get((step.place.name, step.place.count))
        compares = bool(record or exported) and step.text is not None and (is_sent or bool(step.generated))
        if not (compares or self._unrecorded or step.generated or (self._turn and self._turn.locked())):
            return
        async with self._lock:
            await self._record()
            if step.generated:
                self._use_adopted(step)
            if compares and (self._search(step) or step.generated or UNSET in (step.text or "")):
                self._compare(step, await self._input(record["number"]) if record else exported)

    async def record(self) -> None:
        """Records what was generated, before something else than a step depends on it."""
        if not self._unrecorded:
            return
        # A job that can't have steps does not begin again after them either.
        with contextlib.suppress(Refused):
            async with self._lock:
                await self._record()

    @cached_property
    def _lock(self) -> asyncio.Lock:
        """Steps pass in their order, which calls with a key depend on."""
        self._turn = asyncio.Lock()
        return self._turn

    def _source(self, text: bytes) -> str:
        source = digest(text.decode(errors="replace"))
        self._sources[source] = self._sources.get(source, 0) + 1
        return f"{source} {self._sources[source]}"

    def _filled(self, value: Any, text: bytes, load: Callable[[str | bytes], Any], source: str) -> Any:
        given = read_exactly(text)
        missing = [field for field in fields(value, values.encode(value), given) if field.is_generated]
        found: dict[str, tuple[Field, dict[Any, Any]]] = {}
        for field in missing:
            parent = parent_of(given, field.path)
            # pydantic writes a secret as stars, which must not replace it.
            if (
                parent is not None
                and _STARS not in _canonical(field.plain)
                and len(_canonical(field.plain)) < STEP_BYTES_MAX
            ):
                found[f"{source} {to_json(field.path)}"] = field, parent
        if not found:
            return value
        for key, (field, parent) in found.items():
            parent[field.path[-1]] = self._generated.get(key, field.plain)
            parent[UNSET] = [*unset_in(parent), field.name]
        # It is read again, so that validators see the recorded values.
        value = load(write_exactly(given))
        for key, (field, _) in found.items():
            if key not in self._generated:
                self._generated[key] = field.plain
                self._unrecorded.append(key)
            self._defaults.add((field.path[-1], _canonical(self._generated[key])))
        return value

    async def _record(self) -> None:
        while self._unrecorded:
            some: dict[str, Any] = {}
            size = 0
            for key in list(self._unrecorded):
                size += len(to_json({key: self._generated[key]}).encode())
                if some and size > STEP_BYTES_MAX:
                    break
                some[key] = self._generated[key]
            # If this request is cancelled, the next one has another count, and repeats the values.
            count, self._count = self._count, self._count + 1
            step = {"name": STEP_NAME, "count": count, "input": "null", "fingerprint": STEP_NAME}
            await self._post("steps/local", {**step, "outcome": {"done": to_json(some)}})
            del self._unrecorded[: len(some)]

    def _search(self, step: Step) -> bool:
        """Notes the fields that hold their defaults. Returns whether the attempt has seen any."""
        unsearched, self._unsearched = [*self._unsearched, step.value], []
        for value in unsearched:
            with contextlib.suppress(values.InvalidValue):
                found = () if is_plain(value) else fields(value, values.encode(value))
                self._defaults.update((one.path[-1], _canonical(one.plain)) for one in found if one.has_its_default)
        return bool(self._defaults)

    async def _input(self, number: int) -> Any:
        if number not in self._inputs:
            page = await self._post("steps/replay", {"from": number, "with_inputs": True})
            self._inputs = {number: None, **{one["number"]: one.get("input") for one in page["steps"]}}
        return self._inputs[number]

    def _use_adopted(self, step: Step) -> None:
        """The step may have been written before an earlier one gave its objects their recorded values."""
        plain = json.loads(step.text or "null")
        adopted = [(field, self._adopted.get((id(field.owner), field.name))) for field in step.generated]
        for field, found in adopted:
            if found and (parent := parent_of(plain, field.path)) is not None:
                parent[field.path[-1]] = found[1]
                step.text = to_json(plain)

    def _compare(self, step: Step, recorded: Any) -> None:
        if not isinstance(recorded, str) or step.text in (None, recorded):
            return
        try:
            was, now = json.loads(recorded), json.loads(step.text or "")
            adopted = list(_adoptions(step.generated, was, now))
        except (ValueError, TypeError):
            return
        if _canonical(self._without_additions(now, was)) != _canonical(was):
            # Without its new defaults, the stop names the field that has really changed.
            if not (step.place.record or {}).get("is_void"):
                step.text = to_json(self._without_additions(json.loads(step.text or ""), was))
            return
        step.text = recorded
        for field, plain, value in adopted:
            object.__setattr__(field.owner, field.name, value)
            self._adopted[id(field.owner), field.name] = field.owner, plain

    def _without_additions(self, now: Any, was: Any) -> Any:
        if isinstance(now, list) and isinstance(was, list):
            return [*map(self._without_additions, now, was), *now[len(was) :]]
        if not (isinstance(now, dict) and isinstance(was, dict)):
            return now
        if "$files" in now and all(now.get(key) == was.get(key) for key in ("$files", "path")):
            return was  # The size and content of a file are added when it is sent.
        kept = {
            key: self._without_additions(item, was.get(key))
            for key, item in unmarked(now).items()
            if key in was or (key, _canonical(item)) not in self._defaults
        }
        # New fields are unset too, and a record of 0.4 names none.
        return {**kept, UNSET: was[UNSET]} if UNSET in was else kept


def _adoptions(generated: list[Field], was: Any, now: Any) -> Iterator[tuple[Field, Any, Any]]:
    """Puts the recorded values of generated fields into `now`. Yields each field with its JSON and its value."""
    for field in generated:
        key, old, new = field.path[-1], parent_of(was, field.path), parent_of(now, field.path)
        if old is not None and new is not None and key in old and old[key] != new[key]:
            new[key] = old[key]
            yield field, old[key], values.decode(old[key], type(getattr(field.owner, field.name)))


def _canonical(plain: Any) -> str:
    return json.dumps(plain, sort_keys=True)
