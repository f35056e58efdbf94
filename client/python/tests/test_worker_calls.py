"""What surrounds the calls of a worker: their threads, their retries, and middleware."""

from __future__ import annotations

import gzip
import json
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from cluster import PATIENCE, Cluster
from node import Answer, Node
from working import eventually, working

import quorla
import quorla.testing


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as made:
        yield made


@pytest.fixture
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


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


@dataclass(frozen=True)
class Frozen(Exception):
    """Nothing can be written to it."""


def test_middleware_surrounds_each_call_and_can_not_hide_its_error(client: quorla.Client) -> None:
    worker = quorla.Worker(client)
    current: ContextVar[str] = ContextVar("current")
    events: list[str] = []

    def work(value: str) -> str:
        events.append(current.get())
        if value == "fails":
            raise Frozen
        return value

    worker.function("in_thread")(lambda value, _job: work(value))

    @worker.function
    async def in_task(value: str, job: quorla.AsyncJob) -> str:
        return work(value)

    @worker.middleware
    def outer(_value: str, job: quorla.Job) -> Iterator[None]:
        current.set(job.function)
        try:
            yield
            events.append("returned")
        except Exception as error:
            events.append(type(error).__name__)

    @worker.middleware
    def inner(value: str, _job: quorla.Job) -> Iterator[None]:
        if value == "refused":
            raise PermissionError
        yield
        events.append("inner")

    with working(worker, client):
        for name in ("in_thread", "in_task"):
            events.clear()
            assert client.call(name, "works", timeout=PATIENCE) == "works"
            for value, kind in (("fails", "Frozen"), ("refused", "PermissionError")):
                with pytest.raises(quorla.JobNotSucceeded) as raised:
                    client.call(name, value, timeout=PATIENCE)
                assert raised.value.failure.type == kind
            assert events == [name, "inner", "returned", name, "Frozen", "PermissionError"]
    with pytest.raises(TypeError, match="yields once"):
        worker.middleware(lambda _value, _job: None)


def test_middleware_surrounds_each_submit(client: quorla.Client) -> None:
    ends: list[object] = []

    @client.middleware
    def label(jobs: list[dict[str, Any]]) -> Iterator[None]:
        for job in jobs:
            job.setdefault("labels", {})["request"] = "r7"
        try:
            yield
            ends.append(len(jobs))
        except quorla.Refused as error:
            ends.append(error.code)

    job = quorla.job(["true"], labels={"own": "yes"})
    submitted = [client.submit(job), *client.submit_many([job, job]), *client.submit_graph([job])]
    for one in [*submitted, client.submit_array(job, range(2))]:
        assert client.info(str(one))["labels"] == {"own": "yes", "request": "r7"}
    with pytest.raises(quorla.Refused):
        client.submit(job, attempts=0)
    assert ends == [1, 2, 1, 1, "invalid_request"]
    assert job["labels"] == {"own": "yes"}


WITH_SENTRY = """
import sys, quorla, sentry_sdk

sentry_sdk.init(sys.argv[1], auto_enabling_integrations=False)  # Those would import all installed frameworks.
worker = quorla.Worker(slots=1)

@worker.function(attempts=2, backoff=0.001)
def pay(card, job):
    sentry_sdk.set_tag(card, "seen")
    if job.attempt == 1:
        raise quorla.Failure("later", retry_after=0.001)
    raise ValueError(card)

@worker.function
async def last(card, job):
    worker.stop()
    raise KeyError(card)

with quorla.with_context(request_id="7f3a"):
    print(sentry_sdk.get_traceparent(), flush=True)
    quorla.Client.from_env().submit(quorla.call(pay, "visa", name="traced"))
worker.run()
"""


def test_sentry_gets_each_error_with_its_traceback(cluster: Cluster, client: quorla.Client, tmp_path: Path) -> None:
    (tmp_path / "shop.py").write_text(WITH_SENTRY)
    with Node(lambda _: Answer({})) as sentry:
        command = [sys.executable, "shop.py", sentry.url.replace("//", "//key@") + "/1"]
        with subprocess.Popen(command, env=cluster.environment(), cwd=tmp_path, stdout=subprocess.PIPE) as worker:
            try:
                eventually(lambda: [*client.list(name="traced")])
                jobs = [client.wait(next(client.list(name="traced"))["id"], PATIENCE)["id"]]
                jobs.append(client.wait(client.submit(quorla.call("last", "amex")), PATIENCE)["id"])
                trace = worker.communicate(timeout=PATIENCE)[0].decode().partition("-")[0]
                assert worker.returncode == 0
            finally:
                worker.kill()
    items = [json.loads(line) for asked in sentry.asked for line in gzip.decompress(asked.body).splitlines()]
    events = [item for item in items if "exception" in item]
    errors = [event["exception"]["values"][-1] for event in events]
    assert [error["type"] for error in errors] == ["ValueError", "KeyError"]
    assert [error["stacktrace"]["frames"][-1]["function"] for error in errors] == ["pay", "last"]
    assert [event["contexts"]["quorla"]["job"] for event in events] == jobs
    assert [event["contexts"]["trace"]["trace_id"] == trace for event in events] == [True, False]
    assert [event["tags"] for event in events] == [
        {"quorla.function": "pay", "visa": "seen", "request_id": "7f3a"},
        {"quorla.function": "last"},
    ]


WITH_DJANGO = """
import threading, quorla
from django.conf import settings
from django.db import connections

worker = quorla.Worker(slots=1)
used = {}

@worker.function
def configure(_, job):
    sqlite = {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}
    settings.configure(DATABASES={"default": {**sqlite}, "kept": {**sqlite, "CONN_MAX_AGE": 3600}})

@worker.function
def query(sql, job):
    for name in connections:
        used[name] = connections[name]
        used[name].cursor().execute(sql)
    return threading.get_native_id()

@worker.function
async def still_open(_, job):
    return [name for name, one in used.items() if one.connection]

@worker.function
async def expire(_, job):
    used["kept"].connection.close()
    used["kept"].close_at = 0

worker.run()
"""


def test_old_connections_of_django_are_closed_around_each_call(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    (tmp_path / "shop.py").write_text(WITH_DJANGO)
    with subprocess.Popen([sys.executable, "shop.py"], env=cluster.environment(), cwd=tmp_path) as worker:
        try:
            client.call("configure", timeout=PATIENCE)
            thread = client.call("query", "select 1", timeout=PATIENCE)
            assert client.call("still_open", timeout=PATIENCE) == ["kept"]
            client.call("expire", timeout=PATIENCE)
            assert client.call("query", "select 1", timeout=PATIENCE) == thread
            assert client.wait(client.submit(quorla.call("query", "no SQL")), PATIENCE)["state"] == "failed"
            assert client.call("still_open", timeout=PATIENCE) == ["kept"]
            worker.terminate()
            assert worker.wait(PATIENCE) == 0
        finally:
            worker.kill()
