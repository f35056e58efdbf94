"""The conversions that the library uses. In each, `name` is what an `InvalidValue` calls the value."""

from __future__ import annotations

import functools
import json
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar

from quorla.files.references import QUOTED_KEY, decoding_for
from quorla.payload import to_json
from quorla.values.choose import ANYTHING, CODECS_MAX, codec_of
from quorla.values.codec import Codec, Definitions, InvalidValue, Mismatch, Purpose, Schema, purpose
from quorla.values.digits import read_exactly
from quorla.values.unset import UNSET, all_unmarked

if TYPE_CHECKING:
    from quorla.files.store import Store

Input = TypeVar("Input")
Result = TypeVar("Result")


@dataclass(frozen=True)
class Done(Generic[Input, Result]):
    """A step that has succeeded: the input of the function that undoes it."""

    input: Input
    result: Result


def encode(value: Any, hint: Any = Any, name: str = "value") -> Any:
    """The value as plain JSON, for comparisons: as with `describe`, it may be incomplete."""
    return converted(codec_of(hint).encode, value, name)


def decode(plain: Any, hint: Any = Any, name: str = "value", store: Store | None = None) -> Any:
    """The value for plain JSON. Files in it are read through `store`."""
    return _decoded(codec_of(hint), plain, name, store)


def dumps(value: Any, hint: Any = Any, name: str = "value") -> str:
    """The value as JSON text. It is refused if it would arrive changed (R157)."""
    return written(value, hint, name, Purpose.SEND)


def describe(value: Any, name: str = "value") -> str:
    """The value as JSON text for people and comparisons. What its type hides is left out, and not refused."""
    return written(value, Any, name, Purpose.DESCRIBE)


def written(value: Any, hint: Any, name: str, why: Purpose) -> str:
    """The value as JSON text for this purpose."""
    if hint is not Any:
        value = converted(codec_of(hint).encode, value, name, why)
    try:
        return to_json(value)
    except (TypeError, ValueError, RecursionError):
        pass
    # The slower way converts what is not plain, or finds the path of the bad part.
    return to_json(converted(ANYTHING.encode, value, name, why))


def loads(text: str | bytes, hint: Any = Any, name: str = "value", store: Store | None = None) -> Any:
    """The value for JSON text."""
    codec = ANYTHING if hint is Any else codec_of(hint)
    try:
        text = text if isinstance(text, str) else text.decode("utf-8-sig")
        plain = read_exactly(text) if hint is not Any and _has_decimals(codec) else json.loads(text)
    except (ValueError, RecursionError) as error:
        raise InvalidValue(f"{name}: it is not JSON: {error}") from None
    if hint is Any and (store is None or QUOTED_KEY not in text):
        return all_unmarked(plain) if UNSET in text else plain
    return _decoded(codec, plain, name, store)


def schema(hint: Any) -> Schema | None:
    """The JSON Schema of a hint; None if it allows everything. TypeError if a part of it has no JSON form."""
    definitions = Definitions()
    root = codec_of(hint).schema(definitions)
    schemas = definitions.schemas
    if set(root) == {"$ref"}:
        # People and assistants look for the fields at the top.
        name = root["$ref"].rpartition("/")[2]
        root = schemas[name] if to_json(root["$ref"]) in to_json(schemas) else schemas.pop(name)
    return {**root, "$defs": schemas} if schemas else root or None


def converted(convert: Callable[[Any], Any], value: Any, name: str, why: Purpose = Purpose.DESCRIBE) -> Any:
    """Runs a conversion, and turns its errors into `InvalidValue`."""
    before = purpose.set(why)
    try:
        return convert(value)
    except Mismatch as mismatch:
        raise mismatch.named(name) from None
    except RecursionError:
        raise InvalidValue(f"{name}: it contains itself, or is nested too deeply") from None
    finally:
        purpose.reset(before)


def _decoded(codec: Codec, plain: Any, name: str, store: Store | None) -> Any:
    before = decoding_for.set(store)
    try:
        return converted(codec.decode, plain, name)
    finally:
        decoding_for.reset(before)


@functools.lru_cache(CODECS_MAX)
def _has_decimals(codec: Codec) -> bool:
    definitions = Definitions()
    try:
        codec.schema(definitions)
    except TypeError:
        return True  # A type without a schema may still be read.
    return definitions.has_decimals
