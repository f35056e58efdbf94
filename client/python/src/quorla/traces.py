"""Carries the current span to the cluster, and that of an attempt into its function. OpenTelemetry is optional."""

from __future__ import annotations

import functools
import importlib
import os
import re
import sys
from collections.abc import Iterator
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from quorla.context import Steps

_VALID = re.compile("00-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})")

_of_call: ContextVar[str | None] = ContextVar("traceparent", default=None)
"""None outside of a function, and empty in one without a trace."""


def of_request(method: str) -> str | None:
    """The `traceparent` for a request that may create jobs: the current span, the running call's, or `TRACEPARENT`."""
    if method != "POST":
        return None
    # A program that has not imported it has no span.
    trace = sys.modules.get("opentelemetry.trace")
    if trace and (span := trace.get_current_span().get_span_context()).is_valid:
        return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"
    given = _of_call.get()
    given = os.environ.get("TRACEPARENT", "").strip() if given is None else given
    return given if _VALID.fullmatch(given) else None


def continue_from(traceparent: str | None) -> None:
    """Makes it the parent of the jobs that this task submits."""
    _of_call.set(traceparent or "")


def join_attempt(_value: Any, job: Steps) -> Iterator[None]:
    """A middleware that makes the span of the attempt the parent of the spans and jobs of its function."""
    _of_call.set(job.traceparent or "")
    attached = None
    found = _VALID.fullmatch(job.traceparent or "")
    if found and (api := _opentelemetry()):
        trace_id, span_id, flags = (int(digits, 16) for digits in found.groups())
        parent = api.trace.SpanContext(trace_id, span_id, is_remote=True, trace_flags=api.trace.TraceFlags(flags))
        attached = api.context.attach(api.trace.set_span_in_context(api.trace.NonRecordingSpan(parent)))
    try:
        yield
    finally:
        # The garbage collector closes an abandoned coroutine in the context of some other task.
        if sys.exc_info()[0] is not GeneratorExit:
            _of_call.set(None)
            if attached:
                _opentelemetry().context.detach(attached)


@functools.cache
def _opentelemetry() -> Any:
    """The package, with its modules `trace` and `context`. None if it is not installed."""
    try:
        importlib.import_module("opentelemetry.context")
        importlib.import_module("opentelemetry.trace")
    except ImportError:
        return None
    return sys.modules["opentelemetry"]
