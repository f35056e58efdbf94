"""Closes Django's old database connections, if the program has set that up. This module does not import Django."""

from __future__ import annotations

import logging
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from quorla.functions import Job
from quorla.threads import function_executor

if TYPE_CHECKING:
    from quorla.context import Steps

log = logging.getLogger("quorla")


def close_old_connections(_value: Any, job: Steps) -> Iterator[None]:
    """A middleware. It does around a plain function what Django does around a request, because connections belong to
    a thread, and threads are reused.
    """
    _close(job)
    try:
        yield
    finally:
        _close(job)


def _close(job: Steps) -> None:
    # Another thread may be in the middle of importing it.
    close = getattr(sys.modules.get("django.db"), "close_old_connections", None)
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    # The connection of a test has its transaction.
    if function_executor.get() or not (isinstance(job, Job) and close and getattr(settings, "configured", False)):
        return
    try:
        close()
    except Exception as error:
        # A call that has done its work must not fail for this, and run again.
        log.warning("job %s: close the old database connections of Django: %s", job.id, error)
