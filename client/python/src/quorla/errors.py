"""The errors of the library. A request is refused, done, or its outcome is unknown; each error says which."""

from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING, Any, NamedTuple

from quorla.amounts import Duration, to_seconds
from quorla.payload import to_bytes

if TYPE_CHECKING:
    from quorla.types import JobView

FAILED = 1
"""The default code of a failure."""

log = logging.getLogger("quorla")


class Waits(BaseException):
    """Ends a function whose job waits for a step. The function begins again later; what it does now is ignored."""


class Cause(NamedTuple):
    """The error with which a failure began."""

    type: str
    message: str


class Failure(Exception):
    """Why a function has failed. It raises this, and its callers find it in `JobNotSucceeded.failure`.

    The job's attempts decide whether it runs again. `retry=False` says that this is useless, and `retry_after` replaces
    the backoff.
    """

    # Subclasses may have attributes with these names, which are then left alone.
    code: int = FAILED
    """1 to 255. It is compared with `retry_on`, like the exit code of a program."""
    type: str = "Failure"
    """The kind of error: by default, the name of the exception's class."""
    message: str = ""
    details: Any = None
    """JSON for programs, of up to 16 KiB."""
    retry: bool = True
    retry_after: float | None = None
    """Seconds until the next attempt."""
    cause: Cause | None = None
    """For callers: the innermost error, if that is another one."""
    job: str | None = None
    """For callers: the job or step in which the failure began."""
    _is_recorded = False

    def __init__(
        self,
        message: str,
        *,
        code: int = FAILED,
        details: Any = None,
        type: str | None = None,
        retry: bool | None = None,
        retry_after: Duration | None = None,
    ) -> None:
        super().__init__(message)
        self.code = min(max(code, 1), 255)
        if self.code != code:
            log.warning("the code %s of a failure becomes %s: codes are 1 to 255. Put it in details=.", code, self.code)
        seconds = None if retry_after is None else to_seconds(retry_after)
        given = {"message": message, "details": details, "type": type, "retry": retry, "retry_after": seconds}
        for name, value in given.items():
            if value is not None:
                vars(self).setdefault(name, value)

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        if "type" not in vars(cls):
            cls.type = cls.__name__


class QuorlaError(Exception):
    """The base class of the errors that calls to the cluster raise."""

    def __init__(
        self,
        message: str,
        *,
        code: str,
        hint: str | None = None,
        retry_after: float | None = None,
        problem: dict[str, Any] | None = None,
    ) -> None:
        super().__init__(message)
        self.code = code
        """Stable, for programs: `not_found`, `denied`, `no_quorum`."""
        self.hint = hint
        """The next thing to try, for people."""
        self.retry_after = retry_after
        """Seconds after which asking again may help."""
        self.problem = problem or {}
        """The cluster's whole error reply, unchanged."""
        self.job_id: str | None = None
        """The job that was accepted before this error, if there is one. It continues."""

    @property
    def is_logged_out(self) -> bool:
        """Whether the token has expired, was revoked or is invalid."""
        return self.problem.get("status") == 401 or str(self.problem.get("detail")).endswith("the token has expired")

    def __str__(self) -> str:
        hint = f" {self.hint}" if self.hint else ""
        return f"{super().__str__()} ({self.code}).{hint}"


class Refused(QuorlaError):
    """The request was refused. It was not done, and retrying does not help."""


class BudgetExceeded(Refused):
    """A budget has no room for an expense, so it was not recorded."""


class NotNow(QuorlaError):
    """The request was not done: no node was reachable or could handle it in time. Retrying may help."""


class OutcomeUnknown(QuorlaError):
    """It is unknown whether the request was done. Retrying is safe only with the same idempotency key."""


class WaitTimedOut(QuorlaError, TimeoutError):
    """The job has not ended within the caller's timeout. It continues."""


class JobNotSucceeded(QuorlaError):
    """The job that was called ended without a result. `code` is its state."""

    def __init__(self, job: JobView) -> None:
        reason = job.get("reason") or "it gave no reason"
        super().__init__(f"job {job['id']}: {reason}", code=job["state"])
        self.job = job
        """The job as it ended."""
        self.failure = _failure_of(job, reason)
        """What it has raised, or how else it has ended."""


def _failure_of(job: JobView, reason: str) -> Failure:
    # Not every job has a structured failure: a command has only its exit code and a reason.
    shape: dict[str, Any] = job.get("failure") or {}
    exit_code = job["attempts"][-1].get("exit_code") if job.get("attempts") else None
    after_ms = shape.get("retry_after_ms")
    failure = Failure(
        shape.get("message", reason),
        code=shape.get("code") or exit_code or FAILED,
        type=shape.get("type", job["state"]),
        retry=shape.get("retry"),
        retry_after=None if after_ms is None else after_ms / 1000,
    )
    failure._is_recorded = True
    failure.job = shape.get("job") or job["id"]
    if shape.get("cause"):
        failure.cause = Cause(shape["cause"]["type"], shape["cause"]["message"])
    if shape.get("details") is not None:
        try:
            failure.details = json.loads(to_bytes(shape["details"]))
        except ValueError:
            failure.details = shape["details"]
    return failure
