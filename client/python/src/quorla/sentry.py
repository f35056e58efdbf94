"""Reports the errors of functions to Sentry, if the program has set that up. This library does not import its SDK."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from quorla.errors import Failure

if TYPE_CHECKING:
    from quorla.context import Steps


def report_errors(_value: Any, job: Steps) -> Iterator[None]:
    """A middleware. Each call has a scope of its own, so that it does not get the tags or breadcrumbs of another."""
    sentry: Any = sys.modules.get("sentry_sdk")
    # Releases before 2.0 have no such scopes.
    if not (hasattr(sentry, "isolation_scope") and sentry.get_client().is_active()):
        yield
        return
    with sentry.isolation_scope() as scope:
        scope.clear_breadcrumbs()
        scope.set_tag("quorla.function", job.function)
        scope.set_context("quorla", {"job": job.id, "attempt": job.attempt})
        try:
            yield
        except Exception as error:
            asks_for_retry = isinstance(error, Failure) and error.retry_after is not None
            if not (asks_for_retry or job.waits):
                sentry.capture_exception(error)
