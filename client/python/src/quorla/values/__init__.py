"""Converts values to JSON and back as their type hints say, and describes hints as JSON Schemas."""

from quorla.values.codec import InvalidValue
from quorla.values.convert import Done, decode, describe, dumps, encode, loads, schema
from quorla.values.hints import Hints, hints_of, signature_of
from quorla.values.tagged import is_recorded_as_text, plain_done, record, recorded

__all__ = [
    "Done",
    "Hints",
    "InvalidValue",
    "decode",
    "describe",
    "dumps",
    "encode",
    "hints_of",
    "is_recorded_as_text",
    "loads",
    "plain_done",
    "record",
    "recorded",
    "schema",
    "signature_of",
]
