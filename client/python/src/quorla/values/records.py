"""Codecs of classes with named fields. Their hints are read at the first use, so a class can contain itself."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import typing
from collections.abc import Iterable, Mapping
from functools import cached_property, lru_cache
from typing import Any

from quorla.values.codec import Codec, CodecOf, Definitions, Mismatch, Purpose, Schema, at, purpose
from quorla.values.fields import CLASSES_MAX
from quorla.values.hints import field_hints
from quorla.values.unchanged import Comparison
from quorla.values.unset import unmarked

QUALIFIERS = ("Required", "NotRequired", "ReadOnly", "Final")


class _Record(Codec):
    required: list[str]
    allows_others: bool

    def __init__(self, kind: Any, arguments: tuple[Any, ...], codec_of: CodecOf) -> None:
        self.expected = kind.__name__
        self._kind = kind
        self._arguments = arguments
        self._codec_of = codec_of

    @cached_property
    def _hints(self) -> dict[str, Any]:
        return field_hints(self._kind, self._arguments)

    @cached_property
    def _fields(self) -> dict[str, Codec]:
        return {name: self._codec_of(hint) for name, hint in self._hints.items()}

    def schema(self, definitions: Definitions) -> Schema:
        return definitions.refer(
            self,
            self.expected,
            lambda: {
                "title": self.expected,
                "type": "object",
                "properties": {name: field.schema(definitions) for name, field in self._fields.items()},
                "required": self.required,
                "additionalProperties": self.allows_others,
            },
        )

    def _convert(self, direction: str, given: Any) -> dict[str, Any]:
        if not isinstance(given, Mapping):
            raise self.refuse(given)
        converted = {}
        for name, value in (unmarked(given) if type(given) is dict else given).items():
            if name not in self._fields and not self.allows_others:
                raise Mismatch(f"{self.expected} has no such field, only {', '.join(self._fields)}", [name])
            converted[name] = at(name, getattr(self._fields.get(name) or self._codec_of(Any), direction), value)
        for name in self.required:
            if name not in given:
                raise Mismatch(f"this field of {self.expected} is missing", [name])
        return converted


class Keyed(_Record):
    """A `TypedDict`. Keys that it does not declare are passed on."""

    allows_others = True

    @cached_property
    def required(self) -> list[str]:  # type: ignore[override]
        # Under `from __future__ import annotations`, `__required_keys__` ignores the qualifiers.
        marks = {name: qualifier(hint) for name, hint in self._hints.items()}
        usual = self._kind.__required_keys__
        return [name for name, mark in marks.items() if mark == "Required" or (name in usual and mark != "NotRequired")]

    def encode(self, value: Any) -> Any:
        return self._convert("encode", value)

    def decode(self, plain: Any) -> Any:
        return self._convert("decode", plain)


class Dataclass(_Record):
    """A dataclass. A dict with its fields can be sent in its place."""

    allows_others = False

    def __init__(self, kind: Any, arguments: tuple[Any, ...], codec_of: CodecOf) -> None:
        super().__init__(kind, arguments, codec_of)
        missing = dataclasses.MISSING
        given = (field for field in dataclasses.fields(kind) if field.init)
        self.required = [field.name for field in given if field.default is missing is field.default_factory]

    @cached_property
    def _fields(self) -> dict[str, Codec]:
        return {field.name: self._codec_of(self._hints[field.name]) for field in dataclasses.fields(self._kind)}

    def encode(self, value: Any) -> Any:
        if isinstance(value, dict):
            value = self.decode(self._codec_of(Any).encode(value))
        if type(value) is not self._kind:
            if not isinstance(value, self._kind):
                raise self.refuse(value)
            raise subclass_error(value, self.expected, fields_of(value), self._fields)
        plain = {name: at(name, field.encode, getattr(value, name)) for name, field in self._fields.items()}
        check_rebuilt(value)
        return plain

    def decode(self, plain: Any) -> Any:
        return build(self._kind, self._convert("decode", plain))


def qualifier(hint: Any) -> str | None:
    """`Required` for `Required[int]`, and so on. Names are compared, as they may come from `typing_extensions`."""
    name = getattr(typing.get_origin(hint), "_name", None)
    return name if name in QUALIFIERS else None


def fields_of(value: Any) -> dict[str, Any]:
    """The fields of an instance of a dataclass."""
    return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}


def build(kind: Any, fields: dict[str, Any]) -> Any:
    """An instance of a dataclass."""
    later = [name for name, field in kind.__dataclass_fields__.items() if not field.init and name in fields]
    try:
        value = kind(**{name: item for name, item in fields.items() if name not in later})
    except (TypeError, ValueError) as error:
        raise Mismatch(f"{kind.__name__} refuses it: {error}") from None
    for name in later:
        object.__setattr__(value, name, fields[name])
    return value


def subclass_error(value: object, hinted: str, fields: Iterable[str], known: Mapping[str, object]) -> Mismatch:
    """For an instance of a subclass, which would arrive as the hinted class."""
    lost = [name for name in fields if name not in known]
    what = "this field" if lost else "its class"
    return Mismatch(f"the hint {hinted} would lose {what}; add {type(value).__name__} to the hint", lost[:1])


def check_rebuilt(value: Any) -> None:
    """Refuses an instance of a dataclass unless its constructor makes the same one of its fields."""
    kind: Any = type(value)
    names = _plain_fields(kind)
    if (names is not None and getattr(value, "__dict__", {}).keys() <= names) or purpose.get() is Purpose.DESCRIBE:
        return
    try:
        # The constructor may change its arguments in place.
        rebuilt = build(kind, copy.deepcopy(fields_of(value)))
    except Mismatch:
        raise
    except Exception as error:
        raise Mismatch(f"{kind.__name__} can't be made from its fields again: {error!r}") from None
    Comparison().check(value, rebuilt)


@lru_cache(CLASSES_MAX)
def _plain_fields(kind: Any) -> frozenset[str] | None:
    """The fields of a dataclass whose constructor only stores them. None if it runs code of the class."""
    names = frozenset(field.name for field in dataclasses.fields(kind))
    defaults = (inspect.getattr_static(kind, name, None) for name in names)
    has_code = (
        hasattr(kind, "__post_init__")
        or kind.__dataclass_fields__.keys() != names
        or getattr(getattr(kind.__init__, "__code__", None), "co_filename", None) != "<string>"
        or (kind.__setattr__ is not object.__setattr__ and not kind.__dataclass_params__.frozen)
        or any(inspect.isdatadescriptor(one) and not inspect.ismemberdescriptor(one) for one in defaults)
    )
    return None if has_code else names
