"""A job, or a row that is not yet one, as Django's `TaskResult`."""

from __future__ import annotations

import builtins
import json
import traceback
from collections.abc import Mapping
from datetime import datetime, timezone
from typing import Any

from django.conf import settings

from quorla.django.interface import Status, base
from quorla.django.task import ANY_TASK, as_enqueued, task_at
from quorla.errors import Failure, JobNotSucceeded, Refused
from quorla.failures import DETAILS_BYTES_MAX, own_trace
from quorla.outbox import Row
from quorla.views import ENDED

_FAILED_ATTEMPTS = ("failed", "timed_out")
_STATUS = {"running": Status.RUNNING, "stopping": Status.RUNNING, "succeeded": Status.SUCCESSFUL}


class _WithoutArguments(base.TaskResult):
    """The result of a job whose input this token may not read. Empty arguments would be a wrong answer."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        if name not in ("args", "kwargs"):
            raise AttributeError(name)
        hint = "Use a token of `quorla token create --inputs`."
        raise Refused(f"read the arguments of job {self.id}: another token has submitted it", code="denied", hint=hint)

    def __repr__(self) -> str:
        return f"<TaskResult {self.id} of {self.task.module_path}: {self.status}>"


def result_of(task: Any, result_id: str, value: Mapping[str, Any] | None, **fields: Any) -> Any:
    """The result of a task that is ready, but for these fields. `value` is its input, or None if that is hidden."""
    times = dict.fromkeys(("enqueued_at", "started_at", "last_attempted_at", "finished_at"))
    usual = {"status": Status.READY, "errors": [], "worker_ids": [], "backend": task.backend, **times}
    arguments = {"args": (value or {}).get("args", []), "kwargs": (value or {}).get("kwargs", {})}
    kind = _WithoutArguments if value is None else base.TaskResult
    result = kind(task=task, id=result_id, **arguments, **{**usual, **fields})
    for name in arguments if value is None else ():
        object.__delattr__(result, name)
    return result


def change(result: Any, **fields: Any) -> None:
    """A result is frozen for applications."""
    for name, value in fields.items():
        object.__setattr__(result, name, value)


def of_row(row: Row, alias: str) -> Any:
    """A row that waits or was refused."""
    job = json.loads(row.request or "")
    value = json.loads(job["stdin"]) or {}
    task = as_enqueued(task_at(value.get("task") or job["function"]["name"]), alias, value)
    result = result_of(task, row.id, value, enqueued_at=time_at(row.created_us // 1000))
    if row.due_ms is None:
        change(result, status=Status.FAILED, errors=[_error(_path(Refused), row.error or "")])
    return result


def task_of(job: Mapping[str, Any]) -> Any:
    """Raises ImportError or InvalidTask if the job is no task."""
    function = (job["function"] or {}).get("name", "")
    return task_at(job["name"] if function == ANY_TASK else function)


def of_job(task: Any, result_id: str, job: Mapping[str, Any], value: Mapping[str, Any] | None) -> Any:
    """The caller adds the return value."""
    # A durable task begins again after its steps, which is no further attempt for Django.
    attempts = [attempt for attempt in job["attempts"] if not attempt["resumes"]]
    status = _STATUS.get(job["state"], Status.FAILED if job["state"] in ENDED else Status.READY)
    return result_of(
        task,
        result_id,
        value,
        status=Status.RUNNING if status == Status.READY and job["phase"] == "waiting" else status,
        enqueued_at=time_at(job["submitted_ms"]),
        started_at=time_at(job["attempts"][0]["assigned_ms"] if job["attempts"] else None),
        last_attempted_at=time_at(attempts[-1]["assigned_ms"] if attempts else None),
        finished_at=time_at(job["ended_ms"]),
        errors=_errors(job, status == Status.FAILED),
        worker_ids=[attempt["node"] for attempt in attempts],
    )


def details_of(error: BaseException) -> dict[str, str]:
    """The fields of a `TaskError`, short enough for the details of a failure."""
    if isinstance(error, Failure) and _is_task_error(error.details):
        return dict(error.details)
    text = "".join(traceback.format_exception(type(error), error, own_trace(error)))
    text = text.encode(errors="replace").decode()
    details = {"exception_class_path": _path(type(error)), "traceback": text}
    while len(json.dumps(details)) > DETAILS_BYTES_MAX and len(text) > 100:
        text = text[: len(text) // 4] + "\n[cut]\n" + text[-len(text) // 2 :]
        details["traceback"] = text
    return details


def time_at(ms: int | None) -> datetime | None:
    """In the form of `django.utils.timezone.now`."""
    return None if ms is None else datetime.fromtimestamp(ms / 1000, timezone.utc if settings.USE_TZ else None)


def _errors(job: Any, has_failed: bool) -> list[Any]:
    """One for each failed attempt. The cluster keeps the class and the traceback only of the last one."""
    failed = [attempt for attempt in job["attempts"] if attempt["outcome"] in _FAILED_ATTEMPTS]
    if not has_failed:
        return [_earlier_error(attempt, None) for attempt in failed]
    failure = JobNotSucceeded(job).failure
    if _is_task_error(failure.details):
        last = base.TaskError(**failure.details)
    else:
        last = _error(_path(Failure), f"{failure.type}: {failure.message}")
    if failed and failed[-1] is job["attempts"][-1] and job["state"] != "cancelled":
        failed.pop()
    return [*(_earlier_error(attempt, last) for attempt in failed), last]


def _earlier_error(attempt: Mapping[str, Any], last: Any) -> Any:
    reason = attempt["reason"] or attempt["outcome"]
    name = reason.partition(":")[0]
    if last and last.exception_class_path.rpartition(".")[2] == name:
        return _error(last.exception_class_path, reason)
    kind = getattr(builtins, name, None)
    return _error(_path(kind if isinstance(kind, type) and issubclass(kind, BaseException) else Failure), reason)


def _is_task_error(details: object) -> bool:
    return isinstance(details, dict) and details.keys() == {"exception_class_path", "traceback"}


def _error(path: str, text: str) -> Any:
    return base.TaskError(exception_class_path=path, traceback=text)


def _path(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"
