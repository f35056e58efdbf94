"""Keeps `model_fields_set` of pydantic's models, on which partial updates depend.

The JSON of a model has all fields, because its reader may not know the defaults. One more key names the fields that
were not set. Readers without a model drop it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from quorla.values.fields import FieldsSet, declared, is_default, paired, without_root

UNSET = "$pydantic_unset"

_NESTED = {list, dict}


def mark_unset(value: Any, plain: Any) -> None:
    """Adds the key to the JSON of each model in the value that needs it."""
    for model, written in _models(value, plain):
        was_set = model.model_fields_set
        names = [
            name
            for name, keys, default, factory in declared(model)
            if name not in was_set
            and not written.keys().isdisjoint(keys)
            and is_default(getattr(model, name, None), default, factory)
        ]
        if names:
            written[UNSET] = names


def restore_unset(value: Any, plain: Any) -> None:
    """The reverse, for a value that was read from `plain`. A caller can't hide another value than the default so."""
    for model, written in _models(value, plain):
        if names := unset_in(written):
            unset = {
                name
                for name, _, default, factory in declared(model)
                if name in names and is_default(getattr(model, name), default, factory)
            }
            object.__setattr__(model, "__pydantic_fields_set__", FieldsSet.of(model.model_fields_set, unset))


def unset_in(written: dict[Any, Any]) -> list[Any]:
    """The fields that one object names."""
    names = written.get(UNSET)
    return names if isinstance(names, list) else []


def unmarked(written: dict[Any, Any]) -> dict[Any, Any]:
    """One object without the key."""
    return {key: item for key, item in written.items() if key != UNSET} if UNSET in written else written


def all_unmarked(plain: Any) -> Any:
    """JSON without the key at any level."""
    if isinstance(plain, dict):
        return {key: all_unmarked(item) for key, item in plain.items() if key != UNSET}
    return [all_unmarked(item) for item in plain] if isinstance(plain, list) else plain


def _models(value: Any, plain: Any) -> Iterator[tuple[Any, dict[str, Any]]]:
    """The models in a value, each with its JSON."""
    value = without_root(value)
    if isinstance(plain, (list, dict)) and _NESTED & set(map(type, plain.values() if type(plain) is dict else plain)):
        for key, item in paired(value, plain):
            if type(plain[key]) in _NESTED:
                yield from _models(item, plain[key])
    if isinstance(plain, dict) and hasattr(type(value), "__pydantic_fields_set__"):
        yield value, plain
