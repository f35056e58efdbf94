"""Quorla from Python: submit jobs, call functions and run them, over the HTTP port of any node."""

from quorla.async_client import AsyncClient
from quorla.async_job import AsyncJob
from quorla.carried import current_context, with_context
from quorla.client import Client
from quorla.errors import (
    BudgetExceeded,
    Failure,
    JobNotSucceeded,
    NotNow,
    OutcomeUnknown,
    QuorlaError,
    Refused,
    Waits,
    WaitTimedOut,
)
from quorla.execs import AsyncExec, Exec, ExecOutput
from quorla.files import File, Files, RunResult
from quorla.functions import Job
from quorla.jobs import call, job
from quorla.payload import to_bytes
from quorla.task import AsyncTask, Task
from quorla.types import (
    AuditRow,
    DefinitionApplied,
    DefinitionSummary,
    EventPublished,
    EventView,
    JobSummary,
    JobView,
    QueueView,
)
from quorla.values import Done, InvalidValue
from quorla.views import Attempt, Followed, Gap, JobId, Output
from quorla.worker import Worker

__all__ = [
    "AsyncClient",
    "AsyncExec",
    "AsyncJob",
    "AsyncTask",
    "Attempt",
    "AuditRow",
    "BudgetExceeded",
    "Client",
    "DefinitionApplied",
    "DefinitionSummary",
    "Done",
    "EventPublished",
    "EventView",
    "Exec",
    "ExecOutput",
    "Failure",
    "File",
    "Files",
    "Followed",
    "Gap",
    "InvalidValue",
    "Job",
    "JobId",
    "JobNotSucceeded",
    "JobSummary",
    "JobView",
    "NotNow",
    "OutcomeUnknown",
    "Output",
    "QueueView",
    "QuorlaError",
    "Refused",
    "RunResult",
    "Task",
    "WaitTimedOut",
    "Waits",
    "Worker",
    "call",
    "current_context",
    "job",
    "to_bytes",
    "with_context",
]
