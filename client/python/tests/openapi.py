"""Reads the schemas of the OpenAPI document."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

Schema = dict[str, Any]


def references(part: object) -> Iterator[str]:
    """The names that a part of the document refers to."""
    if isinstance(part, dict) and "$ref" in part:
        yield part["$ref"].rpartition("/")[2]
    inner = part.values() if isinstance(part, dict) else part if isinstance(part, list) else ()
    for one in inner:
        yield from references(one)


def alternatives(schema: Schema) -> list[Schema]:
    """The forms of a value that has several."""
    return [*schema.get("anyOf", []), *schema.get("oneOf", [])]
