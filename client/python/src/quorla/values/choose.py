"""Chooses the codec for a type hint, and has the one for values without a hint."""

from __future__ import annotations

import collections
import dataclasses
import functools
import types
import typing
from collections import abc
from typing import Annotated, Any, Callable, Literal, TypeVar, Union

from quorla.files.references import reference_or_dict
from quorla.values import scalars
from quorla.values.codec import Codec, Definitions, Mismatch, Schema
from quorla.values.containers import Either, Items, Row, Table
from quorla.values.digits import LongNumber
from quorla.values.hints import field_hints, substitute
from quorla.values.models import Model, is_constraint, is_model
from quorla.values.records import Dataclass, Keyed, check_rebuilt, fields_of, qualifier
from quorla.values.unset import UNSET

CODECS_MAX = 8192
"""Hints whose codecs are remembered."""

_ITEMS: dict[Any, Callable[[Any], Any]] = {
    **{kind: kind for kind in (list, set, frozenset, collections.deque)},
    **dict.fromkeys((abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable), list),
    **dict.fromkeys((abc.Set, abc.MutableSet), set),
}
_TABLES: dict[Any, Callable[[Any], Any]] = {
    **{kind: kind for kind in (dict, collections.OrderedDict, collections.Counter)},
    **dict.fromkeys((abc.Mapping, abc.MutableMapping), dict),
}


class Anything(Codec):
    """Without a hint, a value is written as its own type says, and is read as plain JSON."""

    expected = "any value"

    def __init__(self) -> None:
        self._items = Items(list, self)
        self._table = Table(dict, self, self)

    def encode(self, value: Any) -> Any:
        kind = type(value)
        if kind in scalars.SCALARS:
            return scalars.SCALARS[kind].encode(value)
        if is_model(kind):
            return codec_of(kind).encode(value)
        if dataclasses.is_dataclass(kind):
            plain = self._table.encode(fields_of(value))
            check_rebuilt(value)
            return plain
        if isinstance(value, abc.Mapping):
            return self._table.encode(value)
        if isinstance(value, (list, tuple, set, frozenset, collections.deque)):
            return self._items.encode(value)
        for base in kind.__mro__:
            if scalar := scalars.of_class(base, self):
                return scalar.encode(value)
        raise Mismatch(f"an object of type {kind.__name__} is not JSON serializable")

    def decode(self, plain: Any) -> Any:
        if isinstance(plain, dict):
            return reference_or_dict({key: self.decode(item) for key, item in plain.items() if key != UNSET})
        if type(plain) is LongNumber:
            return float(plain)
        return [self.decode(item) for item in plain] if isinstance(plain, list) else plain

    def schema(self, definitions: Definitions) -> Schema:
        definitions.has_any = True
        return {}


class Deferred(Codec):
    """A named type that may contain itself. Its codec is chosen at the first use."""

    def __init__(self, name: str, choose: Callable[[], Codec]) -> None:
        self.expected = name
        self._codec = functools.cache(choose)

    def encode(self, value: Any) -> Any:
        return self._codec().encode(value)

    def decode(self, plain: Any) -> Any:
        return self._codec().decode(plain)

    def schema(self, definitions: Definitions) -> Schema:
        return definitions.refer(self, self.expected, lambda: self._codec().schema(definitions))


ANYTHING = Anything()


def codec_of(hint: Any) -> Codec:
    """TypeError if the values of this hint have no JSON form."""
    try:
        hash(hint)
    except TypeError:
        return _choose(hint)
    # Unions are equal in any order, but their order matters here.
    return _remembered(hint, repr(hint) if hasattr(hint, "__args__") else "")


@functools.lru_cache(CODECS_MAX)
def _remembered(hint: Any, _written: str) -> Codec:
    return _choose(hint)


def _choose(hint: Any) -> Codec:  # noqa: PLR0911
    kind, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hint is Any or hint is object:
        return ANYTHING
    if hint is None or getattr(hint, "_name", None) in ("NoReturn", "Never"):
        return scalars.NONE
    if kind is Annotated and any(map(is_constraint, arguments[1:])):
        return Model(hint, ANYTHING)
    if kind is Annotated or qualifier(hint):
        return codec_of(arguments[0])
    if kind is Union or kind is getattr(types, "UnionType", Union):
        return Either([codec_of(member) for member in arguments])
    if kind is Literal:
        return scalars.Choice(arguments, ANYTHING)
    codec = _of_class(hint, kind, arguments) if isinstance(kind, type) else _of_alias(kind, arguments)
    if codec is None:
        raise TypeError(f"the type {hint!r} has no JSON form. Use a dataclass, a pydantic model or a quorla.File.")
    return codec


def _of_alias(alias: Any, arguments: tuple[Any, ...]) -> Codec | None:
    """The codec of another name for a type."""
    if isinstance(alias, TypeVar):
        return codec_of(alias.__bound__ or Any)
    if hasattr(alias, "__supertype__"):
        return codec_of(alias.__supertype__)
    if type(alias).__name__ == "TypeAliasType":
        filled = dict(zip(alias.__type_params__, arguments))
        return Deferred(alias.__name__, lambda: codec_of(substitute(alias.__value__, filled)))
    if isinstance(alias, str):
        raise TypeError(f"this version of Python can't find {alias!r} inside of a hint. Put the whole hint in quotes.")
    # Python leaves the name unresolved where an assignment such as `Json = Union[int, list["Json"]]` refers to itself.
    return ANYTHING if isinstance(alias, typing.ForwardRef) else None


def _of_class(hint: Any, kind: Any, arguments: tuple[Any, ...]) -> Codec | None:  # noqa: PLR0911
    if scalar := scalars.of_class(kind, ANYTHING):
        return scalar
    if is_model(kind):
        return Model(hint, ANYTHING)
    if hasattr(kind, "__dataclass_fields__"):
        return Dataclass(kind, arguments, codec_of)
    if hasattr(kind, "__required_keys__"):
        return Keyed(kind, arguments, codec_of)
    if hasattr(kind, "_fields") and tuple in kind.__mro__:
        hints = field_hints(kind, arguments)
        fields = [hints.get(name, Any) for name in kind._fields]
        return Deferred(kind.__name__, lambda: Row([codec_of(field) for field in fields], kind._make))
    first, second, *_ = (*arguments, Any, Any)
    if kind is tuple:
        is_open = ... in arguments or not arguments
        return Items(tuple, codec_of(first)) if is_open else Row([codec_of(item) for item in arguments])
    if kind in _ITEMS:
        return Items(_ITEMS[kind], codec_of(first))
    return Table(_TABLES[kind], codec_of(first), codec_of(second)) if kind in _TABLES else None
