"""Reports the errors of functions to Sentry, if the program has set that up. This library does not import its SDK."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from quorla.errors import Failure

if TYPE_CHECKING:
    from quorla.context import Steps


HEADERS = ("sentry-trace", "baggage")
"""The names in the context of a job that carry Sentry's trace."""


def trace_headers() -> dict[str, str]:
    """For the context of a job that is being submitted."""
    sentry = _active()
    found = dict(zip(HEADERS, (sentry.get_traceparent(), sentry.get_baggage()))) if sentry else {}
    return {name: value for name, value in found.items() if value}


def report_errors(_value: Any, job: Steps) -> Iterator[None]:
    """A middleware. Each call has a scope of its own, so that it does not get the tags or breadcrumbs of another."""
    sentry = _active()
    if not sentry:
        yield
        return
    with sentry.isolation_scope() as scope:
        scope.clear_breadcrumbs()
        for own in (scope, sentry.get_current_scope()):
            own.set_new_propagation_context()
        if "sentry-trace" in job.context:
            sentry.continue_trace(dict(job.context))
        for name in job.context.keys() - HEADERS:
            scope.set_tag(name, job.context[name])
        scope.set_tag("quorla.function", job.function)
        scope.set_context("quorla", {"job": job.id, "attempt": job.attempt})
        try:
            yield
        except Exception as error:
            asks_for_retry = isinstance(error, Failure) and error.retry_after is not None
            if not (asks_for_retry or job.waits or job.is_trial):
                sentry.capture_exception(error)


def _active() -> Any:
    sentry: Any = sys.modules.get("sentry_sdk")
    # Releases before 2.0 have no such scopes.
    return sentry if hasattr(sentry, "isolation_scope") and sentry.get_client().is_active() else None
