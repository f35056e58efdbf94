"""The values of a graph as steps record them.

LangGraph's serializer turns tuples into lists, and so it does with sets and dataclasses in some places. So it gets only
messages, commands, plain JSON and what the library can't write; other values are written as the result of a step is.
"""

from __future__ import annotations

import base64
from contextlib import suppress
from dataclasses import replace
from typing import Any, Callable

from langchain_core.messages import BaseMessage, ToolMessage
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer
from langgraph.types import Command, Send

from quorla import values
from quorla.frameworks._run import unsupported
from quorla.values.unchanged import has_secret, is_same

_SERIALIZER = JsonPlusSerializer()
_TUPLE = "$quorla_tuple"
_TYPED = "$quorla_typed"
_PLAIN = (type(None), bool, int, float, str, bytes)


def written(value: Any) -> dict[str, Any]:
    """The fields of a record."""
    try:
        encoding, packed = _SERIALIZER.dumps_typed(_packed(value))
    except TypeError as error:
        raise unsupported(f"record this result: {error}", "Name its tool or task in unrecorded=.") from None
    return {"encoding": encoding, "value": base64.b64encode(packed).decode()}


def read(record: dict[str, Any]) -> Any:
    """The value in such a record."""
    return _unpacked(_SERIALIZER.loads_typed((record["encoding"], base64.b64decode(record["value"]))))


def _packed(value: Any) -> Any:
    if type(value) is tuple:
        return {_TUPLE: [_packed(item) for item in value]}
    if type(value) in (*_PLAIN, list, dict) or isinstance(value, (BaseMessage, Command, Send)):
        return _with_parts(value, _packed)
    with suppress(values.InvalidValue):
        text = values.record(value, read)
        if type(values.recorded(text, read)) is type(value):
            return {_TYPED: text}
    if has_secret(value):
        raise TypeError("it has a secret, which is never stored")
    back = _SERIALIZER.loads_typed(_SERIALIZER.dumps_typed(value))
    if type(back) is type(value):
        if not is_same(value, back):
            raise TypeError(f"a replay would get a changed {type(value).__qualname__}")
        return value
    # Such as a `defaultdict`, or the answer no.
    kind: Any
    for kind in (dict, list, str):
        if isinstance(value, kind):
            return _packed(kind(value))
    raise TypeError(f"a replay could not restore a {type(value).__qualname__}. Define it at the top level of a module")


def _unpacked(value: Any) -> Any:
    if type(value) is dict and value.keys() == {_TUPLE}:
        return tuple(map(_unpacked, value[_TUPLE]))
    if type(value) is dict and value.keys() == {_TYPED}:
        return values.recorded(value[_TYPED], read)
    return _with_parts(value, _unpacked)


def _with_parts(value: Any, change: Callable[[Any], Any]) -> Any:
    if type(value) is list:
        return [change(item) for item in value]
    if type(value) is dict:
        return {key: change(item) for key, item in value.items()}
    if isinstance(value, Command):
        return replace(value, update=change(value.update), goto=change(value.goto))
    if isinstance(value, Send):
        return Send(value.node, change(value.arg), timeout=value.timeout)
    if isinstance(value, ToolMessage):
        return value.model_copy(update={"artifact": change(value.artifact)})
    return value
