"""Runs tasks in Django's tests: without a cluster, and in the test's thread, so that they see its transaction."""

from __future__ import annotations

import time
from typing import Any

from quorla import testing
from quorla.django.backend import Backend, jobs_of_tests
from quorla.django.interface import task_backends
from quorla.django.running import offer_tasks
from quorla.outbox import Forwarder
from quorla.testing.record import Record
from quorla.worker import Worker

__all__ = ["Cluster", "run_tasks"]

ROUNDS_MAX = 1000


def run_tasks(backend: str = "default") -> None:
    """Runs the tasks that were enqueued, with their retries and the tasks that they enqueue. Delays pass at once."""
    Cluster(backend).run_tasks()


class Cluster(testing.Cluster):
    """A `quorla.testing.Cluster` with the project's tasks. It takes over the enqueued ones whenever the test waits."""

    def __init__(self, backend: str = "default", **options: Any) -> None:
        found = task_backends[backend]
        if not isinstance(found, Backend):
            raise TypeError(f'TASKS["{backend}"] must have the backend quorla.django.Backend, also in tests')
        super().__init__(offer_tasks(Worker(), found), same_thread=True, **options)
        self._forwarder = Forwarder(found.rows, lambda: self.client)
        self._jobs = _Jobs(self)

    def run_tasks(self) -> None:
        """Lets time pass until all tasks have ended. Raises `Stuck` if one needs an answer or an event."""

        def live() -> list[Record]:
            return [job for job in self._node.jobs.values() if not job.has_ended]

        self._until(lambda: not live(), lambda: "".join(f"\n  {job.name}: {job.reason}" for job in live()))

    def fake(self, step: Any, *outcomes: Any) -> testing.Fake:
        """It also takes a task. The input of a task is `{"args": [...], "kwargs": {...}}`."""
        return super().fake(getattr(step, "module_path", step), *outcomes)

    def _settle(self) -> None:
        self._take_rows()
        for _ in range(ROUNDS_MAX):
            super()._settle()
            if not self._take_rows():
                return
        raise testing.Stuck(f"tasks have enqueued further tasks {ROUNDS_MAX} times, without a delay")

    def _take_rows(self) -> bool:
        has_taken = False
        while self._forwarder.forward():
            has_taken = True
        jobs_of_tests.update(dict.fromkeys(list(self._node.jobs), self._jobs))
        return has_taken


class _Jobs:
    """Adds to a job what a node would know of its times and attempts."""

    def __init__(self, cluster: Cluster) -> None:
        self._node = cluster._node
        self._start_ms = time.time_ns() // 1_000_000
        self._client = cluster.client

    def info(self, job: str) -> Any:
        record = self._node.jobs[job]
        outcomes: list[tuple[str, str | None]] = [("failed", reason) for reason in record.failed_reasons]
        if record.fence and (record.stop or record.awaited or record.has_succeeded or not outcomes):
            outcomes.append((record.outcome or "running", None))
        known = {"node": "memory", "resumes": False, "assigned_ms": self._start_ms + record.started}
        return {
            **self._client.info(job),
            "phase": "waiting" if record.awaited else None,
            "submitted_ms": self._start_ms + record.since,
            "ended_ms": self._start_ms + self._node.now if record.has_ended else None,
            "attempts": [{**known, "outcome": outcome, "reason": reason} for outcome, reason in outcomes],
        }

    def input(self, job: str) -> Any:
        return self._client.input(job)

    def result(self, job: str) -> Any:
        return self._client.result(job)
