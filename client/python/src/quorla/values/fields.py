"""Finds the parts of a value, above all the fields with defaults, and their places in its JSON."""

from __future__ import annotations

import collections
import dataclasses
import functools
from collections.abc import Iterator, Mapping
from typing import Any, Callable, NamedTuple, Optional, Union

from quorla.payload import is_plain

Path = tuple[Union[str, int], ...]
Declared = tuple[str, list[str], Any, Optional[Callable[[], Any]]]
"""The name of a field, the keys that JSON may have for it, its default and its factory."""
UNKNOWN: Any = object()
"""In place of the JSON that a value was read from."""

CLASSES_MAX = 8192
"""Classes whose fields are remembered."""

_CONTAINERS = (list, tuple, set, frozenset, dict, collections.deque)


class FieldsSet(set[str]):
    """The `model_fields_set` of a model that was received with unset fields. Copies of the model keep it."""

    received: set[str]
    """The unset fields. The sender has generated their values, so they are the same in each attempt."""

    @classmethod
    def of(cls, given: set[str], unset: set[str]) -> FieldsSet:
        """The fields that the JSON has, without those that it names as unset."""
        was_set = cls(given - unset)
        was_set.received = unset
        return was_set


class Field(NamedTuple):
    """A field of a dataclass or a pydantic model that has a default."""

    path: Path
    owner: Any
    name: str
    plain: Any
    """Its value as JSON."""
    default: Any
    factory: Callable[[], Any] | None
    is_unset: bool | None
    """Whether its value was left out. None: a dataclass does not remember that."""

    @property
    def is_generated(self) -> bool:
        """Whether a factory has made its value, which may be another one next time."""
        return bool(self.factory and self.is_unset and self.plain not in (None, [], {}))

    @property
    def has_its_default(self) -> bool:
        """Whether the program has left its value to the type."""
        value = getattr(self.owner, self.name)
        if self.factory and not isinstance(value, _CONTAINERS):
            return self.is_unset is not False
        return is_default(value, self.default, self.factory)


def is_default(value: Any, default: Any, factory: Callable[[], Any] | None) -> bool:
    """Whether a field can have this value without being set. A factory may make another id or time in each call."""
    if value is default or (factory and not isinstance(value, _CONTAINERS)):
        return True
    try:
        return bool(value == (factory() if factory else default))
    except (TypeError, ValueError):
        return False


def has_factories(value: Any) -> bool:
    """Whether any field in it has a `default_factory`. It is quick for plain JSON."""
    return not is_plain(value) and _has_factories(value)


def fields(value: Any, plain: Any, given: Any = UNKNOWN, path: Path = ()) -> Iterator[Field]:
    """The fields with defaults, outer ones first. `plain` is the JSON of the value."""
    if getattr(value, "__pydantic_root_model__", False):
        yield from fields(value.root, plain, given, path)
    elif isinstance(plain, list) and isinstance(value, (list, tuple, collections.deque)):
        for at, (item, written) in enumerate(zip(value, plain)):
            is_given = isinstance(given, (list, tuple)) and at < len(given)
            yield from fields(item, written, given[at] if is_given else UNKNOWN, (*path, at))
    elif isinstance(plain, dict) and isinstance(value, Mapping):
        for item, (key, written) in zip(value.values(), plain.items()):
            yield from fields(item, written, _part(given, key), (*path, key))
    elif isinstance(plain, dict):
        was_set = getattr(value, "model_fields_set", None)
        if isinstance(was_set, FieldsSet):
            was_set = was_set | was_set.received
        for name, keys, default, factory in declared(value):
            key = next((key for key in keys if key in plain), None)
            if key is None:
                continue
            is_unset = None if was_set is None else name not in was_set
            if isinstance(given, Mapping):
                is_unset = not any(key in given for key in keys)
            if factory or default is not dataclasses.MISSING:
                yield Field((*path, key), value, name, plain[key], default, factory, is_unset)
            yield from fields(getattr(value, name), plain[key], _part(given, key), (*path, key))


def declared(value: Any) -> list[Declared]:
    """The fields of a dataclass or a model. Other values have none."""
    kind: Any = type(value)
    return _declared(kind)


def without_root(value: Any) -> Any:
    """The content of a `RootModel`, which has the same JSON. Other values stay as they are."""
    return without_root(value.root) if getattr(type(value), "__pydantic_root_model__", False) else value


def paired(value: Any, plain: Any) -> Iterator[tuple[Any, Any]]:
    """The direct parts of a value, each with its key or index in `plain`, which is the JSON of the value."""
    if isinstance(plain, list):
        if isinstance(value, (list, tuple, collections.deque)) and len(value) == len(plain):
            yield from enumerate(value)
    elif isinstance(plain, dict):
        if not isinstance(value, Mapping):
            for name, keys, _, _ in declared(value):
                for key in keys:
                    if key in plain:
                        yield key, getattr(value, name, None)
                        break
        elif value.keys() <= plain.keys():
            yield from value.items()
        elif len(value) == len(plain):
            yield from zip(plain, value.values())


def parent_of(plain: Any, path: Path) -> dict[Any, Any] | None:
    """The object of some JSON that the end of a path is a key of."""
    try:
        for key in path[:-1]:
            plain = plain[key]
    except (LookupError, TypeError):
        return None
    return plain if isinstance(plain, dict) else None


def _part(given: Any, key: str) -> Any:
    return given.get(key, UNKNOWN) if isinstance(given, Mapping) else UNKNOWN


def _has_factories(value: Any) -> bool:
    if isinstance(value, _CONTAINERS):
        return any(map(_has_factories, value.values() if isinstance(value, dict) else value))
    return any(factory or _has_factories(getattr(value, name, None)) for name, *_, factory in declared(value))


@functools.lru_cache(CLASSES_MAX)
def _declared(kind: Any) -> list[Declared]:
    missing, found = dataclasses.MISSING, []
    if described := getattr(kind, "__pydantic_fields__", None) or getattr(kind, "model_fields", None):
        for name, info in described.items():
            aliases = getattr(info.validation_alias, "choices", [info.validation_alias])
            keys = [key for key in (info.serialization_alias, *aliases, name) if isinstance(key, str)]
            found.append((name, keys, missing if info.is_required() else info.default, info.default_factory))
    elif dataclasses.is_dataclass(kind):
        for field in dataclasses.fields(kind):
            factory = None if field.default_factory is dataclasses.MISSING else field.default_factory
            found.append((field.name, [field.name], field.default, factory))
    return found
