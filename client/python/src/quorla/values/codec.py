"""A codec converts the values of one type hint. This module has what all codecs share."""

from __future__ import annotations

import contextvars
import enum
import json
import reprlib
from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import Any, Callable

Schema = dict[str, Any]


class InvalidValue(TypeError, ValueError):
    """A value does not fit its type hint, or has no JSON form. The message begins with the path of the bad part."""


class Mismatch(Exception):
    """Becomes an `InvalidValue`. Containers add to its path while it propagates, so valid values pay nothing."""

    def __init__(self, why: str, path: Iterable[object] = ()) -> None:
        super().__init__(why)
        self.why = why
        self.path = list(path)

    def named(self, name: str) -> InvalidValue:
        """The error for users, with a path that starts at `name`."""
        parts = (f".{part}" if isinstance(part, str) and part.isidentifier() else f"[{part!r}]" for part in self.path)
        return InvalidValue(f"{name}{''.join(parts)}: {self.why}")


class Purpose(enum.Enum):
    """What a value is written for."""

    DESCRIBE = enum.auto()
    """People read the JSON, or it is compared. The value is not made from it again."""
    SEND = enum.auto()
    """The value must arrive unchanged, except that parts without a type arrive as plain JSON."""
    RECORD = enum.auto()
    """The result of a `job.step`, of which all parts must come back."""


purpose: contextvars.ContextVar[Purpose] = contextvars.ContextVar("purpose", default=Purpose.DESCRIBE)


class Definitions:
    """The `$defs` of a schema that is being built."""

    def __init__(self) -> None:
        self.schemas: dict[str, Schema] = {}
        self.has_any = False
        """Whether the hint leaves the type of some part open."""
        self.has_decimals = False
        self._names: dict[object, str] = {}

    def refer(self, owner: object, name: str, describe: Callable[[], Schema]) -> Schema:
        """A reference to the schema of `owner`. It is described only once, so a type can contain itself."""
        if owner not in self._names:
            while name in self.schemas:
                name += "_"
            self._names[owner] = name
            self.schemas[name] = {}
            self.schemas[name] = describe()
        return {"$ref": f"#/$defs/{self._names[owner]}"}


class Codec(ABC):
    """Both conversions raise `Mismatch`."""

    expected: str
    """What it accepts, for messages: `a date`."""

    @abstractmethod
    def encode(self, value: Any) -> Any:
        """The value as plain JSON: dicts, lists, strings, numbers, booleans and None."""

    @abstractmethod
    def decode(self, plain: Any) -> Any:
        """The value for plain JSON."""

    @abstractmethod
    def schema(self, definitions: Definitions) -> Schema:
        """Describes the JSON."""

    def refuse(self, value: object) -> Mismatch:
        """The error for a value of another type."""
        return Mismatch(f"expected {self.expected}, not {reprlib.repr(value)}")


CodecOf = Callable[[Any], Codec]


def at(key: object, convert: Callable[[Any], Any], value: Any) -> Any:
    """Converts the part of a container that has this key or index."""
    try:
        return convert(value)
    except Mismatch as mismatch:
        mismatch.path.insert(0, key)
        raise


def each(convert: Callable[[Any], Any], values: Iterable[Any]) -> list[Any]:
    """Converts the items of a collection."""
    converted: list[Any] = []
    try:
        for value in values:
            converted.append(convert(value))
    except Mismatch as mismatch:
        mismatch.path.insert(0, len(converted))
        raise
    return converted


def sort_set(items: list[Any]) -> None:
    """Sorts the JSON of a set. Its own order differs between processes, which would cause `step_differs`."""
    items.sort(key=lambda item: (0, item) if isinstance(item, (int, float)) else (1, json.dumps(item)))
