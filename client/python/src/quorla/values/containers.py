"""Codecs of lists, sets, tuples, dicts and unions."""

from __future__ import annotations

import contextlib
import json
import reprlib
from collections.abc import Collection, Mapping, Sequence
from typing import Any, Callable

from quorla.values.codec import Codec, Definitions, Mismatch, Schema, at, each, sort_set
from quorla.values.scalars import NONE
from quorla.values.unchanged import is_same
from quorla.values.unset import all_unmarked, unmarked


class Items(Codec):
    """Any number of items of one type."""

    expected = "a list"

    def __init__(self, build: Callable[[list[Any]], Any], item: Codec) -> None:
        self._build = build
        self._item = item

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Collection) or isinstance(value, (str, bytes, bytearray, Mapping)):
            raise self.refuse(value)
        items = each(self._item.encode, value)
        if isinstance(value, (set, frozenset)):
            sort_set(items)
        return items

    def decode(self, plain: Any) -> Any:
        if not isinstance(plain, list):
            raise self.refuse(plain)
        items = each(self._item.decode, plain)
        try:
            return self._build(items)
        except TypeError as error:
            raise Mismatch(str(error)) from None

    def schema(self, definitions: Definitions) -> Schema:
        return {"type": "array", "items": self._item.schema(definitions)}


class Row(Codec):
    """A tuple with a type for each position."""

    def __init__(self, items: Sequence[Codec], build: Callable[[list[Any]], Any] = tuple) -> None:
        self.expected = f"a list of {len(items)} items"
        self._items = items
        self._build = build

    def encode(self, value: Any) -> Any:
        self._check(value)
        return [at(index, item.encode, value[index]) for index, item in enumerate(self._items)]

    def decode(self, plain: Any) -> Any:
        self._check(plain)
        return self._build([at(index, item.decode, plain[index]) for index, item in enumerate(self._items)])

    def schema(self, definitions: Definitions) -> Schema:
        items = [item.schema(definitions) for item in self._items]
        sized = {"type": "array", "minItems": len(items), "maxItems": len(items)}
        return {**sized, "prefixItems": items} if items else sized

    def _check(self, value: object) -> None:
        if not isinstance(value, (list, tuple)) or len(value) != len(self._items):
            raise self.refuse(value)


class Table(Codec):
    """A dict. JSON has only strings as keys, so numbers are written as text."""

    expected = "a dict"

    def __init__(self, build: Callable[[dict[Any, Any]], Any], key: Codec, item: Codec) -> None:
        self._build = build
        self._key = key
        self._item = item

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Mapping):
            raise self.refuse(value)
        return self._convert(value, self._write_key, self._item.encode)

    def decode(self, plain: Any) -> Any:
        if not isinstance(plain, dict):
            raise self.refuse(plain)
        return self._build(self._convert(unmarked(plain), self._read_key, self._item.decode))

    def schema(self, definitions: Definitions) -> Schema:
        # Only checks the hint of the keys.
        self._key.schema(definitions)
        return {"type": "object", "additionalProperties": self._item.schema(definitions)}

    @staticmethod
    def _convert(table: Mapping[Any, Any], key: Callable[[Any], Any], item: Callable[[Any], Any]) -> dict[Any, Any]:
        converted = {at(name, key, name): at(name, item, value) for name, value in table.items()}
        if len(converted) < len(table):
            raise Mismatch("two of its keys become the same key")
        return converted

    def _write_key(self, key: Any) -> str:
        plain = self._key.encode(key)
        if isinstance(plain, (list, dict)):
            raise Mismatch(f"JSON can't have a {type(key).__name__} as a key")
        return plain if isinstance(plain, str) else json.dumps(plain)

    def _read_key(self, text: str) -> Any:
        try:
            return self._key.decode(text)
        except Mismatch:
            with contextlib.suppress(ValueError):
                return self._key.decode(json.loads(text))
            raise


class Either(Codec):
    """A union. JSON does not name the member, so a value that would come back as another member is refused."""

    def __init__(self, members: Sequence[Codec]) -> None:
        self.expected = " or ".join(dict.fromkeys(member.expected for member in members))
        self._members = members
        self._is_optional = len(members) == 2 and NONE in members

    def encode(self, value: Any) -> Any:
        if value is None and NONE in self._members:
            return None
        forms = self._fitting("encode", value)
        if self._is_optional:
            return forms[0][1]
        readings = [self._reading(plain) for _, plain in forms]
        intact = [
            (plain, back)
            for (writer, plain), (reader, back) in zip(forms, readings)
            if reader is writer or is_same(writer.decode(plain), back)
        ]
        for plain, back in intact:
            if type(back) is type(value):
                return plain
        if intact and (intact[0][1] == value or isinstance(value, (dict, list, tuple))):
            return intact[0][0]
        back = readings[0][1]
        arrives = f"another {type(back).__name__}" if type(back) is type(value) else type(back).__name__
        why = f"{reprlib.repr(value)} would arrive as {arrives}, which has the same JSON"
        raise Mismatch(f"{why}; use classes with a Literal field that tells the members of the union apart")

    def decode(self, plain: Any) -> Any:
        if plain is None and NONE in self._members:
            return None
        return self._reading(plain)[1]

    def schema(self, definitions: Definitions) -> Schema:
        return {"anyOf": [member.schema(definitions) for member in self._members]}

    def _reading(self, plain: Any) -> tuple[Codec, Any]:
        """The member that reads this JSON, and its value."""
        fitting = self._fitting("decode", plain)
        if len(fitting) > 1:
            plain = all_unmarked(plain)
            # A member that neither drops nor adds anything is the one that wrote it.
            for member, value in fitting:
                with contextlib.suppress(Mismatch):
                    written = all_unmarked(member.encode(value))
                    if written == plain and type(written) is type(plain):
                        return member, value
        return fitting[0]

    def _fitting(self, direction: str, value: Any) -> list[tuple[Codec, Any]]:
        fitting, mismatches = [], []
        for member in self._members:
            if member is not NONE:
                try:
                    fitting.append((member, getattr(member, direction)(value)))
                except Mismatch as mismatch:
                    mismatches.append(mismatch)
        if fitting:
            return fitting
        deep = [mismatch for mismatch in mismatches if mismatch.path]
        if len(deep) == 1 or self._is_optional:
            raise (deep or mismatches)[0]
        reasons = "".join(f"; {mismatch.named('')}" for mismatch in deep)
        raise Mismatch(self.refuse(value).why + reasons)
