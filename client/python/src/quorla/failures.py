"""An exception as the cluster records it: a text for people, and structured fields for programs."""

from __future__ import annotations

import builtins
import os
import traceback
from typing import Any

from quorla import values
from quorla.amounts import to_ms
from quorla.errors import FAILED, BudgetExceeded, Cause, Failure, JobNotSucceeded
from quorla.jobs import RESULT_BYTES_MAX
from quorla.payload import cut
from quorla.retries import RetryOn

UNFIT = 65
"""The code for an input or result that can't be converted. Another attempt would fail in the same way."""
DETAILS_BYTES_MAX = 16 * 1024
MESSAGE_BYTES_MAX = 4096

_OWN_DIRECTORIES = (os.path.dirname(__file__), os.path.join(os.path.dirname(__file__), "django"))
_DETAILS = "_quorla_details"
_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())


def unfit(what: str, error: object) -> Failure:
    """The failure for a value that can't be converted."""
    # The path of an `InvalidValue` may be only the noun that `what` ends with.
    why = str(error).removeprefix(f"{what.partition(' the ')[2]}: ")
    return Failure(f"{what}: {why}", code=UNFIT, retry=False)


def failed(error: BaseException, retry_on: RetryOn | None = None) -> dict[str, Any]:
    """`outcome` and `failure` of a call or step that has raised this."""
    first = error
    while isinstance(first, _GROUP):
        # A TaskGroup wraps the error that has ended it.
        first = first.exceptions[0]
    if isinstance(error, Failure):
        text = _words(error)
    else:
        trace = traceback.format_exception(type(error), error, own_trace(error))
        text = f"{type(first).__name__}: {_words(first)}\n{''.join(trace)}"
    code = first.code if isinstance(first, Failure) else FAILED
    code = retry_on.code_of(first, code) if retry_on else code
    return {"outcome": {"failed": {"code": code, "message": cut(text, RESULT_BYTES_MAX)}}, "failure": _shape(first)}


def add_details(error: BaseException, details: Any) -> None:
    """Gives details to an exception that is no `Failure`, without hiding it in one."""
    vars(error)[_DETAILS] = details


def own_trace(error: BaseException) -> Any:
    """The traceback from the user's function on."""
    trace = error.__traceback__
    while trace and os.path.dirname(trace.tb_frame.f_code.co_filename) in _OWN_DIRECTORIES:
        trace = trace.tb_next
    return trace


def _shape(error: BaseException) -> dict[str, Any]:
    failure = _as_failure(error)
    cause = failure.cause if failure._is_recorded else _innermost(error)
    shape: dict[str, Any] = {
        "type": _short(failure.type),
        "code": failure.code,
        "cause": cause and {"type": _short(cause.type), "message": _short(cause.message)},
        "job": failure.job if failure._is_recorded else None,
        "retry": bool(failure.retry),
    }
    note = ""
    try:
        shape["retry_after_ms"] = None if failure.retry_after is None else to_ms(failure.retry_after)
        if failure.details is not None:
            details = values.describe(failure.details, "details")
            if len(details.encode()) > DETAILS_BYTES_MAX:
                raise ValueError(f"{len(details.encode())} bytes, and the limit is {DETAILS_BYTES_MAX}")
            shape["details"] = details
    except Exception as why:
        note = f" [its details are left out: {cut(_words(why), 256)}]"
    return {**shape, "message": cut(_words(failure), MESSAGE_BYTES_MAX - len(note.encode()), " [cut]") + note}


def _as_failure(error: BaseException) -> Failure:
    if isinstance(error, JobNotSucceeded):
        return error.failure
    if isinstance(error, Failure):
        return error
    retry = not _is_budget_refusal(error)
    return Failure(_words(error), type=type(error).__name__, details=vars(error).get(_DETAILS), retry=retry)


def _is_budget_refusal(error: BaseException | None) -> bool:
    """Whether a budget has refused an expense, or the request of any client of a model. Frameworks wrap such errors."""
    seen = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        body = vars(error).get("body")
        told = body.get("error", body) if isinstance(body, dict) else None
        if isinstance(error, BudgetExceeded) or (isinstance(told, dict) and told.get("code") == "budget_exceeded"):
            return True
        error = error.__cause__
    return False


def _innermost(error: BaseException) -> Cause | None:
    cause, seen = None, {id(error)}
    while True:
        inner = error.__cause__ if error.__suppress_context__ else error.__context__
        if inner is None or id(inner) in seen:
            return cause
        seen.add(id(inner))
        failure = _as_failure(inner)
        cause = Cause(failure.type, _words(failure))
        if failure._is_recorded:
            return failure.cause or cause
        error = inner


def _short(text: object) -> str:
    return cut(str(text), MESSAGE_BYTES_MAX, " [cut]")


def _words(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return "(its message can't be printed)"
