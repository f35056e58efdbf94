"""The results of `job.step`, which must have the same type in a replay even if the callable has no hint.

Such a result names its types: `{"$python": "uuid:UUID", "value": "…"}`. Plain JSON stays as it is. Unlike with pickle,
only the types that have a codec are created.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import functools
import importlib
import json
import pathlib
import weakref
from collections.abc import Mapping
from typing import Any, Callable

from quorla.files.references import decoding_for
from quorla.files.store import Store
from quorla.values.choose import ANYTHING, CODECS_MAX, codec_of
from quorla.values.codec import Definitions, Mismatch, Purpose, at, each, sort_set
from quorla.values.convert import converted, dumps, loads, written
from quorla.values.hints import result_hint
from quorla.values.models import is_model
from quorla.values.records import build, check_rebuilt, fields_of
from quorla.values.scalars import of_class

TAG = "$python"

_QUOTED_TAG = f'"{TAG}"'.encode()
_PLAIN = (type(None), bool, int, float, str)
_ITEMS = (tuple, set, frozenset, collections.deque)
_TABLES = (dict, collections.OrderedDict, collections.Counter)
_FULL_HINTS: weakref.WeakKeyDictionary[Any, Any] = weakref.WeakKeyDictionary()


def record(value: Any, function: Callable[..., Any]) -> str:
    """The JSON text for a value that `function` has returned."""
    hint = _full_hint(function)
    if hint is not Any:
        text = written(value, hint, "result", Purpose.RECORD)
        # A dict may have the tag as a key, which only a record with tags can tell from a type.
        if f'"{TAG}":' not in text:
            return text
    return dumps(converted(_tag, value, "result", Purpose.RECORD), Any, "result")


def recorded(text: str | bytes, function: Callable[..., Any], store: Store | None = None) -> Any:
    """The value for such a text. Files in it are read through `store`."""
    text = text if isinstance(text, str) else text.decode()
    if f'"{TAG}":' not in text:
        return loads(text, _full_hint(function), "result", store)
    before = decoding_for.set(store)
    try:
        return converted(_untag, json.loads(text), "result")
    finally:
        decoding_for.reset(before)


def is_recorded_as_text(value: Any, function: Callable[..., Any]) -> bool:
    """Whether it is a string that `recorded` would return unchanged."""
    return type(value) is str and _full_hint(function) in (str, Any)


def plain_done(given: bytes) -> bytes:
    """The input of a call. If it is the `Done` of such a result, the names of the types are left out: the undo has its
    own hint, and no caller should be able to make a worker import modules.
    """
    if _QUOTED_TAG not in given:
        return given
    try:
        done = json.loads(given)
        if isinstance(done, dict) and done.keys() == {"input", "result"}:
            return dumps({**done, "result": _strip(done["result"])}).encode()
    except (TypeError, ValueError):
        pass  # No step has recorded it.
    return given


def _full_hint(function: Callable[..., Any]) -> Any:
    """The hint of the result if it gives the type of every part, else `Any`."""
    # A bound method is a new object each time.
    known_as = getattr(function, "__func__", function)
    try:
        return _FULL_HINTS[known_as]
    except (KeyError, TypeError):
        pass
    try:
        hint = result_hint(function)
        hint = hint if _is_full(hint) else Any
    except (TypeError, NameError):
        hint = Any
    with contextlib.suppress(TypeError):
        _FULL_HINTS[known_as] = hint
    return hint


@functools.lru_cache(CODECS_MAX)
def _is_full(hint: Any) -> bool:
    definitions = Definitions()
    codec_of(hint).schema(definitions)
    return not definitions.has_any


def _tag(value: Any) -> Any:
    kind: Any = type(value)
    if kind in _PLAIN:
        return value
    if isinstance(value, list):
        return each(_tag, value)
    if kind is dict and TAG not in value and all(type(key) is str for key in value):
        return {key: at(key, _tag, item) for key, item in value.items()}
    inner: Any
    if kind in _TABLES:
        inner = [[at(key, _tag, key), at(key, _tag, item)] for key, item in value.items()]
    elif kind in _ITEMS or _is_named_tuple(kind):
        inner = each(_tag, value)
        if kind in (set, frozenset):
            sort_set(inner)
    elif is_model(kind) or of_class(kind, ANYTHING):
        inner = codec_of(kind).encode(value)
    elif dataclasses.is_dataclass(value):
        inner = _tag(fields_of(value))
        check_rebuilt(value)
    else:
        return _tag_as_base(value)
    return {TAG: _name(kind), "value": inner}


def _tag_as_base(value: Any) -> Any:
    """Other subclasses, such as a defaultdict, become the type that they extend, also the first time."""
    if isinstance(value, Mapping):
        return _tag(dict(value))
    for base in type(value).__mro__:
        if base in _ITEMS:
            return _tag(base(value))
        if base not in _PLAIN and (scalar := of_class(base, ANYTHING)):
            return {TAG: _name(base), "value": scalar.encode(value)}
    return ANYTHING.encode(value)


def _untag(plain: Any) -> Any:  # noqa: PLR0911
    if isinstance(plain, list):
        return each(_untag, plain)
    if not isinstance(plain, dict):
        return plain
    if set(plain) != {TAG, "value"}:
        return {key: at(key, _untag, item) for key, item in plain.items()}
    kind, inner = _find(plain[TAG]), plain["value"]
    if kind in _TABLES:
        return kind(dict(_untag(inner)))
    if kind in _ITEMS or _is_named_tuple(kind):
        return getattr(kind, "_make", kind)(_untag(inner))
    if is_model(kind) or of_class(kind, ANYTHING):
        return codec_of(kind).decode(inner)
    if dataclasses.is_dataclass(kind):
        return build(kind, _untag(inner))
    raise Mismatch(f"the recorded type {plain[TAG]} has no JSON form")


def _strip(plain: Any) -> Any:
    if isinstance(plain, list):
        return [_strip(item) for item in plain]
    if not isinstance(plain, dict):
        return plain
    if set(plain) != {TAG, "value"}:
        return {key: _strip(item) for key, item in plain.items()}
    inner = _strip(plain["value"])
    if plain[TAG] in [f"{kind.__module__}:{kind.__name__}" for kind in _TABLES]:
        return {key if isinstance(key, str) else json.dumps(key): item for key, item in inner}
    return inner


def _is_named_tuple(kind: type) -> bool:
    return issubclass(kind, tuple) and hasattr(kind, "_make")


def _name(kind: Any) -> Any:
    """`module:Class`; for a generic model, a list of the class and its arguments."""
    generic = getattr(kind, "__pydantic_generic_metadata__", {})
    if generic.get("origin"):
        return [_name(part) for part in (generic["origin"], *generic["args"])]
    if kind is None or kind is type(None):
        return None
    qualified = getattr(kind, "__qualname__", "")
    # The module of these classes differs between versions of Python.
    name = f"{'pathlib' if getattr(pathlib, qualified, None) is kind else kind.__module__}:{qualified}"
    if _import(name) is not kind:
        cure = "Define it at the top level of a module, or give the callable a return hint."
        raise Mismatch(f"a replay could not find the type {kind!r} by its name. {cure}")
    return name


def _find(name: Any) -> Any:
    if isinstance(name, list):
        return _find(name[0])[tuple(map(_find, name[1:]))]
    kind = type(None) if name is None else _import(name)
    if not isinstance(kind, type):
        raise Mismatch(f"the recorded class {name} no longer exists. Keep that name until its jobs have ended.")
    return kind


def _import(name: str) -> Any:
    module, _, qualified = name.partition(":")
    try:
        return functools.reduce(getattr, qualified.split("."), importlib.import_module(module))
    except (ImportError, AttributeError):
        return None
