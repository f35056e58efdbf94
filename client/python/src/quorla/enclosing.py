"""The step that code runs in. Equal events and equal requests to models in different steps are different ones."""

from __future__ import annotations

from contextvars import ContextVar

from quorla.replay import StepPosition, digest

enclosed: ContextVar[str] = ContextVar("enclosed", default="")
"""Stands for the step around this code, which a replay may skip. Empty outside of steps."""


def scope_of(place: StepPosition) -> str:
    """What happens within a step that runs afresh is not what has happened within it before."""
    former = place.record["job"] if place.record and place.record.get("is_void") else ""
    return digest(f"{place.count} {place.name} {former}")
