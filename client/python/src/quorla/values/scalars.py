"""Codecs of values that contain no other values."""

from __future__ import annotations

import base64
import datetime
import decimal
import enum
import math
import numbers
import pathlib
import re
import uuid
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Callable

from quorla.files.references import File, Files
from quorla.values.codec import Codec, Definitions, Schema
from quorla.values.digits import LongNumber


@dataclass(eq=False)
class Scalar(Codec):
    """A type with a function for each direction."""

    expected: str
    described: Schema
    types: tuple[type, ...]
    write: Callable[[Any], Any]
    plain_types: tuple[type, ...]
    read: Callable[[Any], Any]
    excluded: tuple[type, ...] = (bool,)
    """Subclasses of `types` that would not come back as they were."""

    def encode(self, value: Any) -> Any:
        if isinstance(value, self.types) and not isinstance(value, self.excluded):
            try:
                return self.write(value)
            except (ValueError, ArithmeticError):
                pass
        raise self.refuse(value)

    def decode(self, plain: Any) -> Any:
        if type(plain) in self.plain_types:
            try:
                return self.read(plain)
            except (ValueError, ArithmeticError):
                pass
        raise self.refuse(plain)

    def schema(self, definitions: Definitions) -> Schema:
        definitions.has_decimals |= decimal.Decimal in self.types
        return dict(self.described)


class Choice(Codec):
    """An enum or a `Literal`."""

    def __init__(self, values: Sequence[Any], anything: Codec) -> None:
        self._pairs = [(value, anything.encode(_inner(value))) for value in values]
        self.expected = " or ".join(repr(plain) for _, plain in self._pairs)

    def encode(self, value: Any) -> Any:
        for known, plain in self._pairs:
            if _is_same(known, value):
                return plain
        raise self.refuse(value)

    def decode(self, plain: Any) -> Any:
        for value, known in self._pairs:
            if _is_same(known, plain):
                return value
        raise self.refuse(plain)

    def schema(self, definitions: Definitions) -> Schema:
        return {"enum": [plain for _, plain in self._pairs]}


def of_class(kind: type, anything: Codec) -> Codec | None:
    """The codec of a class, if it is a scalar."""
    if issubclass(kind, enum.Flag):
        return Scalar(f"flags of {kind.__name__}", {"type": "integer"}, (kind,), _inner, (int,), kind)
    if issubclass(kind, enum.Enum):
        return Choice(list(kind), anything)
    if issubclass(kind, pathlib.PurePath):
        return Scalar("a path", {"type": "string"}, (pathlib.PurePath,), lambda path: _text(str(path)), (str,), kind)
    return SCALARS.get(kind)


def _inner(value: Any) -> Any:
    return value.value if isinstance(value, enum.Enum) else value


def _is_same(left: object, right: object) -> bool:
    return isinstance(left, bool) == isinstance(right, bool) and left == right


def _text(text: str) -> str:
    if not text.isascii():
        text.encode()
    return str.__str__(text)


def _whole(number: float) -> int:
    """JSON Schema counts 2.0 as an integer."""
    if int(number) != number:
        raise ValueError
    return int(number)


def _finite(number: float) -> float:
    if not math.isfinite(number):
        raise ValueError
    return float(number)


def _exact(number: float) -> float:
    """A large integer or a fraction may have no float."""
    nearest = float(number)
    if nearest != number or not math.isfinite(nearest):
        raise ValueError
    return nearest


def _seconds(time: datetime.timedelta) -> float:
    """Beyond some centuries, a float loses the microseconds."""
    if datetime.timedelta(seconds=time.total_seconds()) != time:
        raise ValueError
    return time.total_seconds()


def _calendar(kind: Any, expected: str, form: str, excluded: tuple[type, ...] = ()) -> Scalar:
    def read(text: str) -> Any:
        # Before 3.11, Python reads no `Z`, and fractions only with 3 or 6 digits.
        text = re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(7, "0")[:7], text)
        return kind.fromisoformat(re.sub("[Zz]$", "+00:00", text))

    return Scalar(expected, {"type": "string", "format": form}, (kind,), kind.isoformat, (str,), read, excluded)


def _binary(kind: type) -> Scalar:
    return Scalar(
        "bytes (base64 in JSON)",
        {"type": "string", "contentEncoding": "base64"},
        (bytes, bytearray, memoryview),
        lambda value: base64.b64encode(value).decode(),
        (str,),
        lambda text: kind(base64.b64decode(text, validate=True)),
    )


_NUMBERS = (float, int, LongNumber)

NONE = Scalar("None", {"type": "null"}, (type(None),), _inner, (type(None),), _inner)

SCALARS: dict[type, Scalar] = {
    type(None): NONE,
    bool: Scalar("a boolean", {"type": "boolean"}, (bool,), bool, (bool,), bool, ()),
    int: Scalar("an integer", {"type": "integer"}, (int, numbers.Integral), int, (int, float), _whole),
    float: Scalar("a finite number", {"type": "number"}, (float, int, numbers.Real), _exact, _NUMBERS, _finite),
    str: Scalar("a Unicode string", {"type": "string"}, (str,), _text, (str,), str),
    bytes: _binary(bytes),
    bytearray: _binary(bytearray),
    datetime.datetime: _calendar(datetime.datetime, "a datetime", "date-time"),
    datetime.date: _calendar(datetime.date, "a date", "date", excluded=(datetime.datetime,)),
    datetime.time: _calendar(datetime.time, "a time of day", "time"),
    datetime.timedelta: Scalar(
        "a timedelta (seconds in JSON)",
        {"type": "number", "description": "Seconds."},
        (datetime.timedelta,),
        _seconds,
        _NUMBERS,
        lambda seconds: datetime.timedelta(seconds=seconds),
    ),
    uuid.UUID: Scalar("a UUID", {"type": "string", "format": "uuid"}, (uuid.UUID,), str, (str,), uuid.UUID),
    decimal.Decimal: Scalar(
        "a Decimal",
        {"type": ["string", "number"]},
        (decimal.Decimal, int),
        str,
        (str, *_NUMBERS),
        lambda number: decimal.Decimal(str(number)),
    ),
    File: Scalar("a quorla.File", File.SCHEMA, (File,), File.to_json, (dict,), File.from_json),
    Files: Scalar("a quorla.Files", Files.SCHEMA, (Files,), Files.to_json, (dict,), Files.from_json),
}
