"""The backend: it enqueues a task as a row of the outbox, and reads its result from that row or from the cluster."""

from __future__ import annotations

import copy
import functools
import sys
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Any, Protocol

from django.apps import apps
from django.core import checks
from django.db import DEFAULT_DB_ALIAS, connections
from django.utils import timezone
from django.utils.module_loading import import_string

from quorla import carried
from quorla.async_client import ID
from quorla.client import Client
from quorla.django import results
from quorla.django.interface import BaseTaskBackend, InvalidTask, exceptions, signals
from quorla.django.outbox import Rows
from quorla.django.task import Task, as_enqueued, function_of, request_of
from quorla.errors import Refused
from quorla.link import Link
from quorla.middleware import Around
from quorla.outbox import Forwarder, new_row

__all__ = ["Backend", "Task"]

DELAY_MAX = timedelta(days=366)
OPTIONS = ("CLIENT", "DATABASE", "MIDDLEWARE")


class Jobs(Protocol):
    """The methods of `Client` that results need."""

    def info(self, job: str) -> Any: ...
    def input(self, job: str) -> Any: ...
    def result(self, job: str) -> Any: ...


jobs_of_tests: dict[str, Jobs] = {}
"""For each job that a test has run, where it is."""


class Backend(BaseTaskBackend):
    """A task runs exactly if the transaction in which it was enqueued commits. Django makes a backend for each thread,
    so what lasts is kept outside of it.
    """

    task_class = Task
    supports_async_task = True
    supports_defer = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.rows = Rows(self.options.get("DATABASE", DEFAULT_DB_ALIAS))

    @property
    def client(self) -> Client:
        """The client that OPTIONS names, or that of `Client.from_env`."""
        return _client(self.options.get("CLIENT"))

    @property
    def forwarder(self) -> Forwarder:
        """That of this process."""
        return _forwarder(self.rows.database, self.options.get("CLIENT"))

    def validate_task(self, task: Any) -> None:
        super().validate_task(task)
        if task.run_after and task.run_after.timestamp() > (timezone.now() + DELAY_MAX).timestamp():
            raise InvalidTask(f"run_after must be at most {DELAY_MAX.days} days ahead.")
        if apps.apps_ready and getattr(task, "declared", None):
            function_of(task)

    def enqueue(self, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        self.validate_task(task)
        one = [copy.deepcopy(carried.with_current_context(request_of(task, args, kwargs)))]
        with Around(self.client.transport.middleware if "CLIENT" in self.options else (), one):
            row = new_row(*one)
            self.rows.add(row)
        connection = connections[self.rows.database]
        # With manual transactions, Django does not know when the row is committed. A worker finds it then.
        if not is_in_test() and (connection.in_atomic_block or connection.get_autocommit()):
            connection.on_commit(self.forwarder.wake)
        value = {"args": args, "kwargs": kwargs}
        now = results.time_at(row.created_us // 1000)
        result = results.result_of(task, row.id, value, backend=self.alias, enqueued_at=now)
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        # The cluster would also take a name, or the beginning of an id.
        if not (isinstance(result_id, str) and ID.fullmatch(result_id)):
            raise exceptions.TaskResultDoesNotExist(result_id)
        # The row is read first: it is deleted only after its job exists.
        row = self.rows.find(result_id)
        if row and row.request is not None:
            return results.of_row(row, self.alias)
        job_id = row.job_id if row else result_id
        jobs = jobs_of_tests.get(job_id) if is_in_test() else self.client
        try:
            if jobs:
                return self._result(jobs, result_id, job_id)
        except Refused as error:
            if error.is_logged_out:
                _client.cache_clear()
            if error.code not in ("not_found", "invalid_request"):
                raise
        raise exceptions.TaskResultDoesNotExist(result_id)

    def check(self, **_: Any) -> Iterator[Any]:
        where = f'TASKS["{self.alias}"]'
        if not apps.is_installed("quorla.django"):
            yield checks.Error(f'{where} needs "quorla.django" in INSTALLED_APPS.', id="quorla.E001")
        for name in self.options.keys() - set(OPTIONS):
            yield checks.Error(f"{where} has no option {name}.", hint=f"Use {', '.join(OPTIONS)}.", id="quorla.E002")
        if self.rows.database not in connections:
            yield checks.Error(f"{where} names a DATABASE that is not in DATABASES.", id="quorla.E003")

    def _result(self, jobs: Jobs, result_id: str, job_id: str) -> Any:
        job = jobs.info(job_id)
        while job.get("continued_as"):
            job = jobs.info(job["continued_as"])
        try:
            task = results.task_of(job)
        except (ImportError, InvalidTask) as error:
            raise exceptions.TaskResultDoesNotExist(result_id) from error
        try:
            value = jobs.input(job_id) or {}
        except Refused as error:
            if error.code != "denied":
                raise
            value = None
        # Without the input, only the cluster's coarser priority is known.
        using = value or {"using": {"queue_name": job["queue"]}}
        result = results.of_job(as_enqueued(task, self.alias, using), result_id, job, value)
        if job["state"] == "succeeded":
            results.change(result, _return_value=jobs.result(job["id"]))
        return result


def is_in_test() -> bool:
    """Whether Django's test runner or pytest-django runs. Tasks then reach no cluster, as mail reaches no server."""
    return hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data")


def _find_client(path: str | None) -> Client:
    if path is None:
        return Client.from_env()
    client = import_string(path)
    return client if isinstance(client, Client) else Client.over(Link(client.transport))


_client = functools.cache(_find_client)


@functools.cache
def _forwarder(database: str, client: str | None) -> Forwarder:
    return Forwarder(Rows(database), lambda: _find_client(client))
