"""The codec of pydantic's types. pydantic is imported only after a hint has used it."""

from __future__ import annotations

import contextlib
import inspect
import json
from collections.abc import Iterator
from typing import Any

from quorla.values.codec import Codec, Definitions, Mismatch, Purpose, Schema, purpose, sort_set
from quorla.values.digits import has_long_numbers, with_digits
from quorla.values.records import subclass_error
from quorla.values.unchanged import Comparison, origin_of
from quorla.values.unset import UNSET, all_unmarked, mark_unset, restore_unset

_LOSSLESS = (
    *("definitions", "definition-ref", "model", "model-fields", "model-field", "default", "nullable", "list", "dict"),
    *("none", "bool", "int", "float", "str", "literal", "enum", "date", "datetime", "uuid", "decimal"),
)
"""The kinds of pydantic's schemas that read back what they write."""


def is_model(kind: Any) -> bool:
    """Whether pydantic 2 converts this class."""
    return hasattr(kind, "__pydantic_validator__") or hasattr(kind, "__get_pydantic_core_schema__")


def is_constraint(note: object) -> bool:
    """Whether this argument of `Annotated` is meant for pydantic."""
    return type(note).__module__.partition(".")[0] in ("pydantic", "annotated_types")


class Model(Codec):
    """Converts as pydantic does, with the validators, aliases and settings of the type."""

    def __init__(self, hint: Any, anything: Codec) -> None:
        import pydantic  # noqa: PLC0415

        self.expected = getattr(hint, "__name__", "a valid value")
        self._invalid = pydantic.ValidationError
        self._model = hint if isinstance(hint, type) and issubclass(hint, pydantic.BaseModel) else None
        self._hint = hint
        self._anything = anything
        self._adapter = pydantic.TypeAdapter(hint)
        # A field with only a `validation_alias` is written under its name.
        knows_names = "by_name" in inspect.signature(self._adapter.validate_json).parameters
        self._options: dict[str, Any] = {"by_name": True} if knows_names else {}
        parts = list(_parts(dict(self._adapter.core_schema)))
        self._has_sets = any(part.get("type") in ("set", "frozenset") for part in parts)
        # pydantic would not read a `serialization_alias` back, and silently take the field's default.
        self._by_alias = all(part.get("serialization_alias") in (None, part.get("validation_alias")) for part in parts)
        self._has_defaults = any(part.get("type") == "default" for part in parts)
        self._has_decimals = any(part.get("type") == "decimal" for part in parts)
        self._is_lossless = all(map(_is_lossless, parts))
        self._classes = [part["cls"] for part in parts if part.get("type") == "model"]

    def encode(self, value: Any) -> Any:
        try:
            if type(value) is not self._hint:
                value = self._adapter.validate_python(value, **self._options)
                if self._model and origin_of(type(value)) is not origin_of(self._model):
                    raise subclass_error(value, self.expected, type(value).model_fields, self._model.model_fields)
            plain = self._adapter.dump_python(value, mode="json", by_alias=self._by_alias, round_trip=True)
        except self._invalid as error:
            raise _mismatch(error.errors()) from None
        except ValueError as error:
            raise Mismatch(f"pydantic can't write it as JSON: {error}") from None
        if self._has_sets:
            # pydantic can't dump a set of models as Python.
            with contextlib.suppress(TypeError):
                _sort_sets(self._adapter.dump_python(value, by_alias=self._by_alias, round_trip=True), plain)
        if purpose.get() is not Purpose.DESCRIBE:
            if self._has_defaults:
                mark_unset(value, plain)
            # A field may hold an instance of a subclass, which pydantic writes as the hinted class.
            if not self._is_lossless or any(kind.__subclasses__() for kind in self._classes):
                self._check(value, plain)
        return plain

    def decode(self, plain: Any) -> Any:
        value = self._validated(plain)
        if self._has_decimals and has_long_numbers(plain):
            # pydantic reads each number of JSON as a float first.
            value = self._validated(with_digits(value, plain))
        return value

    def schema(self, definitions: Definitions) -> Schema:
        definitions.has_decimals |= self._has_decimals
        try:
            whole = self._adapter.json_schema()
        except RuntimeError as error:
            raise TypeError(f"pydantic can't describe {self.expected} as JSON: {error}") from None
        own = whole.pop("$defs", {})

        def moved(part: Any) -> Any:
            if isinstance(part, dict):
                return {key: moved(item) for key, item in part.items()}
            if isinstance(part, list):
                return [moved(item) for item in part]
            if isinstance(part, str) and part.startswith("#/$defs/") and (name := part.rpartition("/")[2]) in own:
                return definitions.refer((self, name), name, lambda: moved(own[name]))["$ref"]
            return part

        return dict(moved(whole))

    def _validated(self, plain: Any) -> Any:
        # A strict model accepts a date as a string only in JSON text.
        text = json.dumps(plain)
        is_marked = UNSET in text
        try:
            value = self._adapter.validate_json(json.dumps(all_unmarked(plain)) if is_marked else text, **self._options)
        except self._invalid as error:
            raise _mismatch(error.errors()) from None
        if is_marked:
            restore_unset(value, plain)
        return value

    def _check(self, value: Any, plain: Any) -> None:
        try:
            back = self._validated(plain)
        except Mismatch as mismatch:
            raise Mismatch(f"{self.expected} can't read its own JSON: {mismatch.why}", mismatch.path) from None
        except Exception as error:
            raise Mismatch(f"{self.expected} can't read its own JSON: {error!r}") from None
        Comparison(self._anything if purpose.get() is Purpose.SEND else None).check(value, back)


def _is_lossless(part: dict[str, Any]) -> bool:
    """Whether a dict in a schema of pydantic has no code of users, and no setting that changes or hides a field."""
    kind = part.get("type")
    if (isinstance(kind, str) and kind not in _LOSSLESS) or part.get("extra_fields_behavior") == "allow":
        return False
    if kind in ("list", "dict") and not part.keys() & {"items_schema", "values_schema"}:
        return False
    marks = ("serialization", "validation_alias", "ser_json", "post_init", "custom_init")
    return not any(setting and str(name).startswith(marks) for name, setting in part.items())


def _parts(schema: Any) -> Iterator[dict[str, Any]]:
    """All dicts in a schema of pydantic."""
    if isinstance(schema, dict):
        yield schema
        schema = list(schema.values())
    if isinstance(schema, (list, tuple)):
        for part in schema:
            yield from _parts(part)


def _mismatch(errors: list[Any]) -> Mismatch:
    more = f" (and {len(errors) - 1} more)" if len(errors) > 1 else ""
    return Mismatch(errors[0]["msg"] + more, errors[0]["loc"])


def _sort_sets(dumped: Any, plain: Any) -> None:
    """Sorts each list of `plain` that is a set in `dumped`."""
    if isinstance(dumped, dict) and isinstance(plain, dict):
        _sort_sets(list(dumped.values()), list(plain.values()))
    elif isinstance(dumped, (set, frozenset)) and isinstance(plain, list):
        sort_set(plain)
    elif isinstance(dumped, (list, tuple)) and isinstance(plain, list):
        for pair in zip(dumped, plain):
            _sort_sets(*pair)
