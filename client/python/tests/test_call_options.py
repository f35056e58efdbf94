"""Unique calls, the context, the last progress and schedules. The cluster in memory must behave like a node."""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Iterator
from typing import Any

import pytest
from cluster import PATIENCE
from working import eventually

import quorla
from quorla.testing import Cluster, DevCluster
from quorla.testing.run import AnyCluster

worker = quorla.Worker(slots=32)
log = logging.getLogger("shop")


@worker.task(unique=True)
def reindex(job: quorla.Job, table: str, full: bool = False) -> str:
    return job.ask("Now?") if full else table


@worker.task
def rebuild(job: quorla.Job, insists: bool) -> str:
    return (reindex.using(unique=True) if insists else reindex).step(job, "products")


@worker.task
def seen(job: quorla.Job) -> dict[str, str]:
    assert quorla.current_context() == job.context
    log.warning("seen")
    return dict(job.context)


@worker.task
async def relay(job: quorla.AsyncJob) -> tuple[dict[str, str], str]:
    stepped = await seen.using(context={"attempt": str(job.fence)}).step(job)
    return stepped, await seen.asubmit()


@worker.task(every="1h")
def count(job: quorla.Job, fails: bool = False) -> None:
    for done in range(1, 21):
        job.progress(done / 20, f"{done} of 20")
    if fails:
        raise quorla.Failure("no")


@pytest.fixture(scope="module")
def node() -> Iterator[DevCluster]:
    with DevCluster(program=os.environ["QUORLA_TESTS_PROGRAM"], timeout=PATIENCE) as made:
        yield made


@pytest.fixture(scope="module", params=["memory", "node"])
def cluster(request: pytest.FixtureRequest) -> Iterator[AnyCluster]:
    if request.param == "memory":
        yield Cluster(worker)
        return
    with request.getfixturevalue("node").serve(worker) as served:
        yield served


def test_a_unique_call_is_dropped_while_an_equal_one_is_live(cluster: AnyCluster) -> None:
    first = reindex.submit("users", full=True)
    again = reindex.using(priority=9, context={"request_id": "2"}).submit(full=True, table="users")
    assert (again, first.existing, again.existing) == (first, False, True)
    others = [reindex.submit("orders", True), reindex.using(unique=False).submit("users", True)]
    keyed = [reindex.using(key="k").submit(table, True) for table in "ab"]
    assert keyed[0] == keyed[1] and len({first, *others, *keyed}) == 4
    cluster.client.cancel(first)
    assert not reindex.submit("users", True).existing


def test_an_interrupted_caller_leaves_a_unique_job_to_the_others(cluster: AnyCluster) -> None:
    job = reindex.submit("shared", True)

    async def interrupt() -> None:
        submitted = asyncio.Event()

        def note(_jobs: Any) -> Iterator[None]:
            yield
            submitted.set()

        cluster.async_client.middleware(note)
        calling = asyncio.ensure_future(reindex.acall("shared", True))
        await submitted.wait()
        cluster.async_client.transport.middleware.remove(note)
        calling.cancel()
        await asyncio.wait([calling])

    asyncio.run(interrupt())
    eventually(lambda: [*cluster.client.steps(job)])
    cluster.client.answer(job, "yes")
    assert cluster.client.result(job) == "yes"


def test_steps_and_replacing_calls_are_never_unique(cluster: AnyCluster) -> None:
    assert rebuild.call(False) == "products"
    with pytest.raises(quorla.JobNotSucceeded, match="can't be unique"):
        rebuild.call(True)
    replacing = reindex.using(key="r", replace=True)
    assert replacing.submit("a", True) != replacing.submit("a", True)
    with pytest.raises(quorla.Refused):
        replacing.using(unique=True).submit("a")


def test_the_context_reaches_steps_later_submits_and_log_lines(
    cluster: AnyCluster, caplog: pytest.LogCaptureFixture
) -> None:
    def add_request_id(record: logging.LogRecord) -> bool:
        record.request_id = quorla.current_context().get("request_id", "-")
        return True

    caplog.handler.addFilter(add_request_id)
    try:
        with quorla.with_context(request_id="7f3a", user=1):
            stepped, submitted = relay.using(context={"user": "2"}).call()
        assert stepped.pop("attempt")
        assert stepped == cluster.client.result(submitted) == {"request_id": "7f3a", "user": "2"}
        assert seen.call() == {}
    finally:
        caplog.handler.removeFilter(add_request_id)
    assert [vars(one)["request_id"] for one in caplog.records if one.name == "shop"] == ["7f3a", "7f3a", "-"]
    with pytest.raises(quorla.Refused):
        seen.using(context={"long": "x" * 8192}).submit()


@pytest.mark.parametrize("fails", [False, True])
def test_an_ended_job_has_its_last_progress(cluster: AnyCluster, fails: bool) -> None:
    assert cluster.client.wait(count.submit(fails), PATIENCE)["progress"] == {"permille": 1000, "message": "20 of 20"}


def test_a_node_gets_the_schedules_of_a_worker(node: DevCluster, caplog: pytest.LogCaptureFixture) -> None:
    own = quorla.Worker(node.client)
    own.task("tidy", schedule="0 3 * * *", timezone="Europe/Atlantis")(lambda: None)
    with pytest.raises(quorla.Refused, match="Atlantis"):
        own.run()
    assert "the schedules of tidy take effect only if this worker runs as a service" in caplog.text
