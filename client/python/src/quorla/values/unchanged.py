"""Refuses a value that its own type would change on the way (R157).

Messages never show a value, because it may be one that the type hides.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime
import enum
import functools
import typing
from collections.abc import Mapping
from typing import Any

from quorla.values.codec import Codec, Mismatch, at
from quorla.values.fields import CLASSES_MAX

_SCALARS = frozenset((type(None), bool, int, float, str))
_JSON = (*_SCALARS, list, dict)
_SEQUENCES = (list, tuple, collections.deque)
_MISSING: Any = object()


class Comparison:
    """Compares a value with what arrives. With `anything`, a field whose hint has `Any` may arrive as plain JSON."""

    def __init__(self, anything: Codec | None = None) -> None:
        self._anything = anything

    def check(self, sent: Any, back: Any, is_open: bool = False) -> None:
        """Raises `Mismatch` at the first difference."""
        kind = type(sent)
        is_flat = kind in _SCALARS or (kind is type(back) is list and _SCALARS.issuperset(map(type, sent)))
        if is_flat and sent == back:
            return
        if _has_fields(kind):
            if origin_of(kind) is origin_of(type(back)):
                return self._check_fields(sent, back)
        elif (parts := _parts(sent, back)) is not None:
            for key, one, other in parts:
                at(key, functools.partial(self.check, one, is_open=is_open), other)
            return
        elif _is_equal(sent, back):
            return
        is_converted = type(back) is not kind or (kind is dict and not all(type(key) is str for key in sent))
        if not (is_open and self._anything and type(back) in _JSON and is_converted):
            raise Mismatch(_why(sent, back))
        # It may have a secret in it.
        self._anything.encode(sent)

    def _check_fields(self, sent: Any, back: Any) -> None:
        kind: Any = type(sent)
        ones, others = _attributes(sent), _attributes(back)
        hints, was_set = _hints(kind), getattr(sent, "model_fields_set", ones)
        for name in {**ones, **others}:
            one, other = ones.get(name, _MISSING), others.get(name, _MISSING)
            # pydantic does not convert a default to the type of its field, as in `path: Path = "out"`.
            is_raw = name in hints and name not in was_set and isinstance(one, (*_JSON, enum.Enum))
            if is_raw and type(one) is not type(other):
                continue
            try:
                self.check(one, other, _is_open(hints.get(name, Any)))
            except Mismatch as mismatch:
                if _is_hidden(kind, name):
                    cure = "Make it an ordinary field, or send a dict without it."
                    raise Mismatch(f"{kind.__name__} leaves it out of its JSON. {cure}", [name]) from None
                mismatch.path.insert(0, name)
                raise


def is_same(one: Any, other: Any) -> bool:
    """Whether they are equal, and have the same classes."""
    try:
        Comparison().check(one, other)
    except Mismatch:
        return False
    return True


def has_secret(value: Any) -> bool:
    """Whether any part of it is a `SecretStr`, or the like."""
    if _has_fields(type(value)):
        value = _attributes(value)
    if isinstance(value, (Mapping, set, frozenset, *_SEQUENCES)):
        return any(map(has_secret, value.values() if isinstance(value, Mapping) else value))
    return hasattr(value, "get_secret_value") and not isinstance(value, type)


def origin_of(kind: type) -> type:
    """`Page` for the model `Page[Order]`."""
    return getattr(kind, "__pydantic_generic_metadata__", {}).get("origin") or kind


def _parts(sent: Any, back: Any) -> list[tuple[Any, Any, Any]] | None:
    """The keys and items of two containers. None unless they have the same shape."""
    if isinstance(sent, Mapping) and isinstance(back, Mapping):
        if sent.keys() == back.keys():
            return [(key, item, back[key]) for key, item in sent.items()]
    elif isinstance(sent, _SEQUENCES) and isinstance(back, _SEQUENCES) and len(sent) == len(back):
        return list(zip(range(len(sent)), sent, back))
    return None


def _is_equal(sent: Any, back: Any) -> bool:
    if isinstance(sent, (datetime.datetime, datetime.time)) and isinstance(back, (datetime.datetime, datetime.time)):
        # In the hour that a time zone repeats, `==` is false for the same time in another zone.
        return sent.isoformat() == back.isoformat()
    if type(sent) is type(back) and not _has_equality(sent):
        return is_same(getattr(sent, "__dict__", None), getattr(back, "__dict__", None))
    try:
        return bool(sent == back or (sent != sent and back != back))  # noqa: PLR0124
    except (TypeError, ValueError, ArithmeticError):
        # Such as an array, which compares each of its items.
        return repr(sent) == repr(back)


def _why(sent: Any, back: Any) -> str:
    if has_secret(sent):
        return "a secret is never stored. Send its name, and let the function look it up."
    if sent is _MISSING or back is _MISSING:
        return "it is not a field, so it would not arrive as it is. Declare it as one."
    if type(sent) is not type(back):
        names = type(sent).__name__, type(back).__name__
        return f"it would arrive as {names[1]}, not as {names[0]}. Give it a hint that reads it back, or convert it."
    cause = "a validator, a serializer or __post_init__ changes it each time"
    return f"it would arrive changed: {cause}. Let that accept its own result, or send a dict."


def _has_fields(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or hasattr(kind, "__pydantic_generic_metadata__")


def _has_equality(value: object) -> bool:
    return type(value).__eq__ is not object.__eq__


@functools.lru_cache(CLASSES_MAX)
def _hints(kind: Any) -> dict[str, Any]:
    if dataclasses.is_dataclass(kind):
        return {field.name: field.type for field in dataclasses.fields(kind)}
    return {name: info.annotation for name, info in kind.model_fields.items()}


def _attributes(value: Any) -> dict[str, Any]:
    """Its fields, and what else it remembers. Of a lock or a client among the latter, only the class counts."""
    kind: Any = type(value)
    fields = {name: getattr(value, name, _MISSING) for name in _hints(kind)}
    if dataclasses.is_dataclass(kind):
        others = {
            name: item
            for name, item in getattr(value, "__dict__", {}).items()
            if not name.startswith("__") and not isinstance(getattr(kind, name, None), functools.cached_property)
        }
    else:
        fields.update(value.model_extra or {})
        others = value.__pydantic_private__ or {}
    comparable = {name: item if _has_equality(item) else type(item) for name, item in others.items()}
    return {**comparable, **fields}


def _is_hidden(kind: Any, name: str) -> bool:
    info = None if dataclasses.is_dataclass(kind) else kind.model_fields.get(name)
    return name in getattr(kind, "__private_attributes__", ()) or bool(info and info.exclude)


def _is_open(hint: Any) -> bool:
    """Whether it may leave the type of some part open, not counting the fields of classes."""
    if arguments := typing.get_args(hint):
        return typing.get_origin(hint) is not typing.Literal and any(map(_is_open, arguments))
    kind = typing.get_origin(hint) or hint
    if kind is Any or kind is object or isinstance(kind, (str, typing.ForwardRef, typing.TypeVar)):
        return True
    return isinstance(kind, type) and issubclass(kind, (Mapping, set, *_SEQUENCES))
