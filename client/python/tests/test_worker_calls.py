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
import quorla.testing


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


class Busy(quorla.Failure):
    """Has a code of its own."""


ERRORS: dict[str, Exception] = {
    "subclass": ConnectionResetError(),
    "own code": Busy("busy", code=9),
    "listed code": quorla.Failure("three", code=3),
    "other": ValueError(),
    "forbidden": Busy("never", retry=False),
}


def test_only_the_classes_and_codes_of_retry_on_are_retried(client: quorla.Client) -> None:
    worker = quorla.Worker(client)

    def fail(name: str) -> None:
        raise ERRORS[name]

    @worker.function(attempts=2, backoff=0.001, retry_on=[ConnectionError, Busy, 3])
    def charge(name: str, job: quorla.Job) -> None:
        if name.startswith("step "):
            job.step("fail", fail, name.removeprefix("step "))
        fail(name)

    with working(worker, client):
        names = [*ERRORS, "step subclass", "step other"]
        ended = {name: client.wait(client.submit(quorla.call(charge, name)), PATIENCE) for name in names}
        once = client.wait(client.submit(quorla.call(charge, "subclass", retry_on=3)), PATIENCE)
    retried = [name for name, job in ended.items() if job["attempts_total"] == 2]
    assert retried == ["subclass", "own code", "listed code", "step subclass"]
    assert once["attempts_total"] == 1, "a setting of the call wins"
    assert quorla.JobNotSucceeded(ended["own code"]).failure.code == 9
    with pytest.raises(TypeError, match="give classes to"):
        quorla.call(charge, "other", retry_on=ValueError)  # type: ignore[arg-type]
    with pytest.raises(TypeError, match="codes and classes"):
        worker.function(retry_on=[ValueError()])  # type: ignore[list-item]


def test_a_function_knows_its_last_attempt(client: quorla.Client) -> None:
    worker = quorla.Worker(client, slots=1)
    answers: list[bool] = []

    @worker.function(attempts=3, backoff=0.001, backoff_max=0.001)
    def plain(_: Any, job: quorla.Job) -> None:
        answers.append(job.is_last_attempt())
        raise quorla.Failure("no")

    @worker.function
    def nothing(_: Any, job: quorla.Job) -> None:
        pass

    @worker.function(attempts=2, backoff=0.001)
    async def waits(_: Any, job: quorla.AsyncJob) -> None:
        await job.call(nothing)  # It needs the only slot, so this attempt ends without a failure.
        answers.append(await job.is_last_attempt())
        raise quorla.Failure("no")

    def answers_of(caller: quorla.Client, call: dict[str, Any]) -> list[bool]:
        answers.clear()
        assert caller.wait(caller.submit(call), PATIENCE)["state"] == "failed"
        return answers

    with working(worker, client):
        assert answers_of(client, quorla.call(plain)) == [False, False, True]
        assert answers_of(client, quorla.call(plain, attempts=1)) == [True]
        assert answers_of(client, quorla.call(plain, attempts=18)) == [False] * 17 + [True]
        assert answers_of(client, quorla.call(waits)) == [False, True]
    assert answers_of(quorla.testing.Cluster(worker).client, quorla.call(plain)) == [False, False, True]
