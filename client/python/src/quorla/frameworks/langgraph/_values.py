"""The values of a graph as steps record them."""

from __future__ import annotations

import base64
from typing import Any

from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer

from quorla.frameworks._run import unsupported

_SERIALIZER = JsonPlusSerializer()


def written(value: Any) -> dict[str, Any]:
    """The fields of a record."""
    try:
        encoding, packed = _SERIALIZER.dumps_typed(value)
    except TypeError as error:
        raise unsupported(f"record this result: {error}", "Name its tool or task in unrecorded=.") from None
    return {"encoding": encoding, "value": base64.b64encode(packed).decode()}


def read(record: dict[str, Any]) -> Any:
    """The value in such a record."""
    return _SERIALIZER.loads_typed((record["encoding"], base64.b64decode(record["value"])))
