"""Keeps the digits of a JSON number that a float would round, until it is known whether a `Decimal` wants them."""

from __future__ import annotations

import decimal
import json
from typing import Any

from quorla.payload import to_json
from quorla.values.fields import paired, without_root


class LongNumber(float):
    """The nearest float, and the number as it was written."""

    digits: str

    def __str__(self) -> str:
        return self.digits


def read_exactly(text: str | bytes) -> Any:
    """As `json.loads`, but with a `LongNumber` where that would round."""
    return json.loads(text, parse_float=_number)


def write_exactly(plain: Any) -> str:
    """The reverse."""
    if isinstance(plain, dict):
        return "{" + ",".join(f"{to_json(key)}:{write_exactly(item)}" for key, item in plain.items()) + "}"
    if isinstance(plain, list):
        return "[" + ",".join(map(write_exactly, plain)) + "]"
    return plain.digits if isinstance(plain, LongNumber) else to_json(plain)


def has_long_numbers(plain: Any) -> bool:
    """Whether JSON has one at any level."""
    if isinstance(plain, (list, dict)):
        return any(map(has_long_numbers, plain.values() if isinstance(plain, dict) else plain))
    return isinstance(plain, LongNumber)


def with_digits(value: Any, plain: Any) -> Any:
    """The JSON that a value was read from, with a string for each long number that has become a `Decimal`."""
    value = without_root(value)
    if isinstance(plain, LongNumber):
        return plain.digits if isinstance(value, decimal.Decimal) else plain
    if not isinstance(plain, (list, dict)):
        return plain
    if isinstance(value, (set, frozenset)) and value:
        # A set has lost the order, but only the type of its items matters.
        value = [next(iter(value))] * len(plain)
    changed = plain.copy()
    for key, item in paired(value, plain):
        changed[key] = with_digits(item, plain[key])
    return changed


def _number(digits: str) -> float:
    number = float(digits)
    shortest = repr(number)
    if shortest == digits or decimal.Decimal(shortest) == decimal.Decimal(digits):
        return number
    long = LongNumber(number)
    long.digits = digits
    return long
