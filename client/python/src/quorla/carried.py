"""The context that travels with a job, from the code that submits it to its function, and on to what that submits."""

from __future__ import annotations

from collections.abc import Mapping
from contextvars import ContextVar
from types import MappingProxyType
from typing import Any

from quorla import sentry

BYTES_MAX = 8192
"""Of all names and values together."""

current: ContextVar[Mapping[str, str]] = ContextVar("context", default=MappingProxyType({}))


def current_context() -> Mapping[str, str]:
    """The context of the job whose function runs here, and what `with_context` has added. Empty elsewhere."""
    return current.get()


class with_context:
    """`with quorla.with_context(request_id=id):` adds these values, as text, to the context of the jobs that are
    submitted within the block. Whoever can see a job can read them.
    """

    def __init__(self, **values: object) -> None:
        self._values = {name: str(value) for name, value in values.items() if value is not None}

    def __enter__(self) -> None:
        self._token = current.set(MappingProxyType({**current.get(), **self._values}))

    def __exit__(self, *_: object) -> None:
        current.reset(self._token)


def with_current_context(job: dict[str, Any]) -> dict[str, Any]:
    """The request with the current context, and the trace of Sentry if that fits. Its own values win."""
    own = job.get("context") or {}
    context = {**current.get(), **sentry.trace_headers(), **own}
    if size(context) > BYTES_MAX:
        context = {name: value for name, value in context.items() if name in own or name not in sentry.HEADERS}
    return {**job, "context": context} if context else job


def size(context: Mapping[str, str]) -> int:
    """What counts against `BYTES_MAX`."""
    return sum(len(f"{name}{value}".encode(errors="replace")) for name, value in context.items())
