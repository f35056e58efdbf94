"""Quorla from Python: submit jobs, call functions and run them, over the HTTP port of any node."""

from quorla.client import Client
from quorla.errors import JobNotSucceeded, NotNow, OutcomeUnknown, QuorlaError, Refused, WaitTimedOut
from quorla.functions import Failure, Job
from quorla.jobs import call, job
from quorla.payload import to_bytes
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
from quorla.views import Attempt, Followed, Gap, JobId, Output
from quorla.worker import Worker

__all__ = [
    "Attempt",
    "AuditRow",
    "Client",
    "DefinitionApplied",
    "DefinitionSummary",
    "EventPublished",
    "EventView",
    "Failure",
    "Followed",
    "Gap",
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
    "WaitTimedOut",
    "Worker",
    "call",
    "job",
    "to_bytes",
]
