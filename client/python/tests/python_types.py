"""Generates `src/quorla/types.py`, the JSON types that the package offers, from the OpenAPI document of a node.

`make python-types` runs this module. It does not import the package, so it also works while that file is broken.
"""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from cluster import Cluster
from openapi import Schema, alternatives, references

FILE = Path(__file__).parents[1] / "src/quorla/types.py"
RECEIVED = [
    "JobView",
    "JobSummary",
    "StepRun",
    "AttemptView",
    "NetworkUse",
    "RefusedHost",
    "Progress",
    "Function",
    "EventView",
    "QueueView",
    "RunStepView",
    "DefinitionApplied",
    "DefinitionSummary",
    "EventPublished",
    "SecretView",
    "SecretUsers",
    "ChangedJobs",
    "ServiceSummary",
    "ServiceView",
    "ServiceChanged",
    "InstanceView",
    "InstanceAddress",
    "LoggedRequest",
    "JobUrl",
    "ModelView",
    "ProviderView",
    "ProviderHealth",
    "AuditRow",
    "TeamView",
    "Cost",
    "CostReport",
    "CostRow",
    "TraceView",
    "BudgetView",
    "ArchiveStatus",
    "JobValue",
    "ValueFile",
    "SearchPage",
    "SearchMatch",
    "SilentNode",
    "KeptEventView",
    "EventsReplayed",
    "ReplayedEvent",
    "StepView",
    "JobExplanation",
    "Diagnosis",
    "JobHistory",
    "ArrayView",
    "Stuck",
    "ClusterStatus",
    "DefinitionHistory",
    "DefinitionView",
    "DueTimes",
    "DueTime",
    "Erasure",
    "ErasureCounts",
    "FunctionSummary",
    "FunctionView",
    "KeySummary",
    "KeyView",
    "NodeDetail",
    "NodeView",
    "NodeWork",
    "SessionView",
    "WorkerView",
]
"""Types of the document that become classes. Fields of all other object types are plain dictionaries."""
ARGUMENTS = {"command", "function", "files", "save", "budget"}
"""Fields of a job that the package takes in other forms."""
DOCSTRING_WIDTH = 110
"""Characters of a line, without the indentation and the quotes."""
SCALARS = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}
HEADER = '''"""The JSON types of the HTTP API. Generated from its OpenAPI document by `make python-types`: do not edit.

Times are milliseconds since 1970. `None` means that a value is unknown or does not exist. Newer nodes may send more
fields.
"""

from __future__ import annotations

from typing import Any, TypedDict

from quorla.payload import Payload
'''


@dataclass(frozen=True)
class Translation:
    """Translates schemas of the document into type annotations."""

    schemas: Mapping[str, Schema]
    """All types of the document by name."""
    named: Mapping[str, str]
    """The annotations of types that are not translated."""
    has_none: bool
    """False for options, because leaving an option out means the same as null."""

    def annotation(self, schema: Schema) -> str:
        """The annotation of a value."""
        found = dict.fromkeys(self._types(schema))
        if not self.has_none:
            found.pop("None", None)
        return " | ".join(sorted(found, key=lambda one: one == "None"))  # `None` comes last.

    def _types(self, schema: Schema) -> list[str]:
        """The types that a value may have."""
        if "$ref" in schema:
            name = next(references(schema))
            return [self.named[name]] if name in self.named else self._types(self.schemas[name])
        if alternatives(schema):
            return [form for one in alternatives(schema) for form in self._types(one)]
        kinds = schema.get("type", [])
        return [self._type(kind, schema) for kind in ([kinds] if isinstance(kinds, str) else kinds)] or ["Any"]

    def _type(self, kind: str, schema: Schema) -> str:
        if kind == "array":
            return f"list[{self.annotation(schema.get('items', {}))}]"
        if kind == "object":
            return f"dict[str, {self._values(schema)}]"
        return SCALARS[kind]

    def _values(self, schema: Schema) -> str:
        """The type that all values of an object have in common."""
        others = schema.get("additionalProperties")
        values = [*schema.get("properties", {}).values(), *([others] if isinstance(others, dict) else [])]
        found = {self.annotation(value) for value in values}
        return found.pop() if len(found) == 1 else "Any"


def generated(document: Schema) -> str:
    """The text of the file for this document."""
    schemas = document["components"]["schemas"]
    received = Translation(schemas, {"Payload": "Payload", **{name: name for name in RECEIVED}}, has_none=True)
    classes = [
        class_of(f"{name}(TypedDict)", schemas[name]["description"], schemas[name]["properties"], received)
        for name in RECEIVED
    ]
    # The package converts bytes to their JSON form.
    sent = Translation(schemas, {"Payload": "str | bytes"}, has_none=False)
    about = "Options of a job: the fields that are given as in JSON. `docs/reference/jobs.md` explains them."
    options = {name: field for name, field in schemas["JobRequest"]["properties"].items() if name not in ARGUMENTS}
    return "\n\n".join([HEADER, *classes, class_of("Options(TypedDict, total=False)", about, options, sent)])


def class_of(heading: str, about: str, fields: Mapping[str, Schema], translation: Translation) -> str:
    """A class with documented fields."""
    lines = [f"class {heading}:", docstring(about), ""]
    for name, field in fields.items():
        lines.append(f"    {name}: {translation.annotation(field)}")
        if "description" in field:
            lines.append(docstring(field["description"]))
    return "\n".join(lines) + "\n"


def docstring(text: str) -> str:
    """The indented docstring with this text."""
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    lines = textwrap.wrap(escaped, DOCSTRING_WIDTH, break_long_words=False, break_on_hyphens=False)
    end = "\n" if len(lines) > 1 else ""
    return textwrap.indent('"""' + "\n".join(lines) + end + '"""', "    ")


def main() -> None:
    """Renews the file."""
    with Cluster() as cluster:
        FILE.write_text(generated(cluster.document()))
    print(f"written: {FILE}")


if __name__ == "__main__":
    main()
