"""What surrounds the calls of a worker: their threads, their retries, and middleware."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any

import pytest
from cluster import PATIENCE, Cluster
from working import working

import quorla


@pytest.fixture(scope="module")
def client() -> Iterator[quorla.Client]:
    with Cluster() as cluster:
        yield quorla.Client(cluster.url, cluster.token)


def test_threads_are_reused_and_context_variables_are_not(client: quorla.Client) -> None:
    worker = quorla.Worker(client, slots=3)
    threads: set[threading.Thread] = set()
    seen: ContextVar[bool] = ContextVar("seen", default=False)

    @worker.function
    def query(_: Any, job: quorla.Job) -> bool:
        threads.add(threading.current_thread())
        before = seen.get()
        seen.set(True)
        return before

    with working(worker, client):
        jobs = client.submit_many([quorla.call(query)] * 30)
        assert not any(client.result(str(job), timeout=PATIENCE) for job in jobs)
    assert len(threads) <= 3
