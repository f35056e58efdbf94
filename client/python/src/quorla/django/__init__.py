"""A backend for Django's tasks. Add `"quorla.django"` to INSTALLED_APPS, and name `quorla.django.Backend` in TASKS."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorla.django.backend import Backend
    from quorla.django.task import Task

__all__ = ["Backend", "Task"]


def __getattr__(name: str) -> Any:
    # Every worker imports this package for `connections`, also where Django is not installed.
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from quorla.django import backend  # noqa: PLC0415

    return getattr(backend, name)
