"""Runs Django's tasks in a worker, with their context, their signals and their database connections."""

from __future__ import annotations

import inspect
import os
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, Callable

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django.db import connections
from django.utils import timezone
from django.utils.module_loading import import_string

from quorla import failures, options, values
from quorla.async_job import AsyncJob
from quorla.context import Continues
from quorla.django import results
from quorla.django.interface import InvalidTask, Status, base, normalize_json, signals
from quorla.django.task import ANY_TASK, as_enqueued, declared_of, defaults_of, discovered, task_at
from quorla.errors import Waits
from quorla.functions import Job
from quorla.offer import Offer, add_offer
from quorla.post import time_of_id
from quorla.retries import RetryOn
from quorla.threads import function_executor
from quorla.worker import Worker

if TYPE_CHECKING:
    from quorla.django.backend import Backend


def offer_tasks(worker: Worker, backend: Backend) -> Worker:
    """Gives a worker the tasks of the project, and the middleware of the backend's settings."""
    for path in backend.options.get("MIDDLEWARE", ()):
        worker.middleware(import_string(path))
    for task in discovered():
        given = defaults_of(task)
        offer = _TaskOffer(
            _handler(backend, task),
            task.module_path,
            version=None,
            typed=False,
            about=None,
            defaults=options.defaults(given),
            retry_on=RetryOn.of(given.get("retry_on", ())),
            middleware=worker._middleware,
            schedule=options.schedule(given),
            trials=given.get("trials", False),
        )
        offer.task = task
        if offer.schedule and not _binds(task, [None] * _has_job_parameter(task), {}):
            raise InvalidTask(f"The task {task.module_path} has a schedule, so it can't have required arguments.")
        add_offer(worker.offers, offer)

    @worker.function(ANY_TASK)
    def any_task(value: Any, job: Job) -> Any:
        """Runs a task of Django that is not in the module `tasks` of an app."""
        return _Attempt(backend, task_at(value["task"]), value, job).run()

    return worker


class _TaskOffer(Offer):
    task: Any

    @property
    def declared(self) -> Callable[..., Any]:
        function: Callable[..., Any] = self.task.func
        return function


class _Attempt:
    """One run of a task. Each of its methods but `run_async` runs in the thread that has the task's connections."""

    def __init__(self, backend: Backend, task: Any, value: Any, job: Job | AsyncJob) -> None:
        value = {} if value is None else value
        if not isinstance(value, dict) or value.keys() - {"task", "args", "kwargs", "using"}:
            raise failures.unfit("read the input", 'a task of Django takes {"args": [...], "kwargs": {...}}')
        self._sender = type(backend)
        self._job = job
        self._task = task = as_enqueued(task, backend.alias, value)
        now = timezone.now()
        self._result = result = results.result_of(
            task,
            job.id,
            value,
            status=Status.RUNNING,
            enqueued_at=results.time_at(time_of_id(job.id)) or now,
            started_at=now,
            last_attempted_at=now,
            worker_ids=[f"{socket.gethostname()}-{os.getpid()}"] * job.attempt,
        )
        context = [base.TaskContext(task_result=result)] if task.takes_context else []
        self._takes_job = _takes_job(task, result.args, result.kwargs)
        self._args = [*context, *[job] * self._takes_job, *result.args]

    def run(self) -> Any:
        self._started()
        try:
            if self._takes_job and inspect.iscoroutinefunction(self._task.func):
                raise InvalidTask("An async task that takes `job` must be in the module `tasks` of an installed app.")
            returned = _checked(self._task.call(*self._args, **self._result.kwargs))
        except (Waits, Continues):
            raise
        except BaseException as error:
            self._failed(error, self._may_retry(error) and not self._job.is_last_attempt())
            raise
        return self._succeeded(returned)

    async def run_async(self) -> Any:
        assert isinstance(self._job, AsyncJob)
        async with _own_thread():
            await sync_to_async(self._started)()
            try:
                returned = _checked(await self._task.func(*self._args, **self._result.kwargs))
            except Exception as error:
                is_retried = self._may_retry(error) and not await self._job.is_last_attempt()
                await sync_to_async(self._failed)(error, is_retried)
                raise
            return await sync_to_async(self._succeeded)(returned)

    def _started(self) -> None:
        if not self._job._runner.awaited:
            signals.task_started.send(self._sender, task_result=self._result)

    def _succeeded(self, returned: Any) -> Any:
        if not self._job.waits:
            results.change(self._result, _return_value=returned)
            self._finished(Status.SUCCESSFUL)
        return returned

    def _may_retry(self, error: BaseException) -> bool:
        given = {**declared_of(self._task), **getattr(self._task, "options", {})}
        retry_on = RetryOn.of(given.get("retry_on", ()))
        end = failures.failed(error, retry_on)
        code = end["outcome"]["failed"]["code"]
        return bool(end["failure"]["retry"]) and code in (retry_on.codes or [code])

    def _failed(self, error: BaseException, is_retried: bool) -> None:
        details = results.details_of(error)
        failures.add_details(error, details)
        if not (is_retried or self._job.waits):
            self._result.errors.append(base.TaskError(**details))
            self._finished(Status.FAILED)

    def _finished(self, status: Any) -> None:
        results.change(self._result, status=status, finished_at=timezone.now())
        # The work is done, so the error of a receiver must not make it run again. Django logs that error.
        signals.task_finished.send_robust(self._sender, task_result=self._result)


def _checked(returned: Any) -> Any:
    """A result that JSON can't express is a failure, and another attempt would only repeat the task's effects."""
    try:
        returned = normalize_json(returned)
        values.dumps(returned, name="result")
    except (TypeError, ValueError) as error:
        failure = failures.unfit("write the result", error)
        failure.details = results.details_of(error)
        raise failure from None
    return returned


def _handler(backend: Backend, task: Any) -> Callable[[Any, Any], Any]:
    async def awaited(value: Any, job: AsyncJob) -> Any:
        return await _Attempt(backend, task, value, job).run_async()

    def plain(value: Any, job: Job) -> Any:
        return _Attempt(backend, task, value, job).run()

    return awaited if inspect.iscoroutinefunction(task.func) else plain


@asynccontextmanager
async def _own_thread() -> AsyncIterator[None]:
    """As for a request under ASGI, the queries of an async task get one thread, whose connections end with it."""
    of_test = function_executor.get()
    async with ThreadSensitiveContext(executor=of_test):
        try:
            yield
        finally:
            if not of_test:
                await sync_to_async(connections.close_all)()


def _takes_job(task: Any, args: list[Any], kwargs: dict[str, Any]) -> bool:
    """An existing task may have an argument of its own that is called `job`. Its callers then pass it."""
    if not _has_job_parameter(task):
        return False
    hint = values.signature_of(task.func).parameters["job"].annotation
    if hint in (Job, AsyncJob) or hint in ("quorla.Job", "quorla.AsyncJob"):
        return True
    return not _binds(task, args, kwargs)


def _has_job_parameter(task: Any) -> bool:
    return list(values.signature_of(task.func).parameters)[task.takes_context :][:1] == ["job"]


def _binds(task: Any, args: list[Any], kwargs: dict[str, Any]) -> bool:
    try:
        values.signature_of(task.func).bind(*[None] * task.takes_context, *args, **kwargs)
    except TypeError:
        return False
    return True
