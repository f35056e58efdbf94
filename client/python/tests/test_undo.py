"""Nothing is paid twice, and what has taken effect is undone: in `quorla.testing.Cluster` and in a real cluster."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from typing import Any

import behaviours
import pytest
from behaviours import effects, script, take_back
from cluster import PROGRAM

import quorla
from quorla import AsyncJob, Job
from quorla.testing import Cluster, DevCluster
from quorla.testing.run import AnyCluster

worker = quorla.Worker(slots=8)
begun, given_up = threading.Event(), threading.Event()
PAY = {"value": "pay", "name": "pay", "restart": "never"}


@worker.function
async def book(word: str, job: AsyncJob) -> str:
    """Goes on for a while after the function that wants it has given up."""
    begun.set()
    await asyncio.to_thread(given_up.wait)
    await asyncio.sleep(0.2)
    effects.append(word)
    return word.upper()


@worker.function
def decline(_: None, job: Job) -> None:
    begun.wait()
    raise quorla.Failure("no")


@worker.function
async def trip(how: str, job: AsyncJob) -> None:
    async def here(word: str) -> str:
        return await book(word, job)

    async def fail() -> None:
        await asyncio.to_thread(begun.wait)
        raise quorla.Failure("no")

    try:
        if how == "step":
            await asyncio.gather(job.step("book", here, "seat", undo=take_back), fail())
        await asyncio.gather(job.call(book, "seat", undo=take_back), job.call(decline))
    finally:
        if not job.waits:
            given_up.set()


@worker.function
def late(word: str, job: Job) -> str:
    """Returns only when it is stopped."""
    job.cancelled.wait()
    return word.upper()


@worker.function
async def late_here(_: None, job: AsyncJob) -> None:
    async def until_stopped(word: str) -> str:
        await asyncio.to_thread(job.cancelled.wait)
        return word.upper()

    await job.step("book", until_stopped, "seat", undo=take_back)


@worker.function
def stubborn_here(_: None, job: Job) -> None:
    def until_stopped() -> None:
        job.cancelled.wait()
        raise ConnectionAbortedError

    job.step("book", until_stopped, undo=take_back)


@worker.function
async def outrun(_: None, job: AsyncJob) -> int:
    async def here(word: str) -> str:
        return await book(word, job)

    booking = job.step("book", here, "seat", undo=take_back)
    winner = await job.race(booking, job.step("begun", asyncio.to_thread, begun.wait))
    given_up.set()
    return winner[0]


@worker.function
async def quote(_: None, job: AsyncJob) -> str:
    """Hangs the first time."""
    effects.append("quote")
    await asyncio.sleep(600 if effects.count("quote") == 1 else 0)
    return "quoted"


@worker.function
async def impatient(_: None, job: AsyncJob) -> str:
    try:
        return await asyncio.wait_for(job.call(quote), 1.5)
    except asyncio.TimeoutError:
        return str(await job.call("note", "refund"))


@worker.function
def flaky_undo(done: quorla.Done[str, str], job: Job) -> None:
    effects.append("undo")
    assert effects.count("undo") > 1


@pytest.fixture(scope="module", params=["memory", "real"])
def cluster(request: pytest.FixtureRequest) -> Iterator[AnyCluster]:
    if request.param == "memory":
        yield Cluster(worker, behaviours.worker)
        return
    with DevCluster(program=PROGRAM) as real, real.serve(worker), real.serve(behaviours.worker):
        yield real


@pytest.fixture(autouse=True)
def nothing_yet() -> None:
    effects.clear()
    begun.clear()
    given_up.clear()


def test_a_retry_with_another_input_keeps_no_effect_of_the_old_one(cluster: AnyCluster) -> None:
    run, more = cluster.run(script, [PAY, {"value": "mail!"}]), [{**PAY, "value": "more"}]
    with pytest.raises(quorla.Refused, match="the step pay has run with the old input"):
        run.retry(value=more)
    retry = run.retry(value=more, from_step="pay")
    assert (retry.question().name, effects) == ("pay", ["pay", "mail!"])
    retry.answer("not-done")
    assert retry.result == ["MORE"]


def test_a_payment_inside_a_step_that_runs_afresh_asks(cluster: AnyCluster) -> None:
    retry = cluster.run(script, [{"function": "script", "value": [{"value": "check"}, PAY]}]).retry(from_step="script")
    retry.answer("done")
    assert (retry.result, effects) == ([["CHECK", "PAY"]], ["check", "pay", "check"])


def test_a_retry_from_a_step_keeps_the_steps_before_it(cluster: AnyCluster) -> None:
    run = cluster.run(script, [{"value": word} for word in "abc"])
    with pytest.raises(quorla.Refused, match="Its steps are note, note 2, note 3"):
        run.retry(from_step="note 4")
    assert (run.retry(from_step="note 2").result, effects) == (["A", "B", "C"], list("abcbc"))


def test_a_retry_from_a_step_forgets_that_it_has_taken_too_long(cluster: AnyCluster) -> None:
    run = cluster.run(impatient)
    assert (run.result, run.retry(from_step="quote").result) == ("REFUND", "quoted")


@pytest.mark.parametrize("how", ["call", "step"])
def test_a_booking_that_outlasts_the_failure_of_its_sibling_is_undone(cluster: AnyCluster, how: str) -> None:
    assert cluster.run(trip, how).state == "failed"
    assert effects == ["seat", ("seat", "SEAT")]


def test_a_function_that_returns_after_its_timeout_is_undone(cluster: AnyCluster) -> None:
    run = cluster.run(script, [{"function": "late", "value": "seat", "timeout": "300ms", "undo": "take_back"}])
    assert (run.state, effects) == ("failed", [("seat", "SEAT")])


def test_a_local_step_that_returns_after_its_job_was_stopped_is_undone(cluster: AnyCluster) -> None:
    assert cluster.run(late_here, job_timeout="1s").state == "deadline_exceeded"
    assert effects == [("seat", "SEAT")]


def test_a_person_is_told_of_an_interrupted_step(cluster: AnyCluster) -> None:
    run = cluster.run(script, [{"function": "hang", "value": None, "timeout": "50ms", "undo": "take_back"}])
    assert run.failure
    told = "the step hang was interrupted and not undone: it is unknown whether it has taken effect"
    assert (run.failure.message.endswith(f"; {told}, see job {run.steps[-1].id}"), effects) == (True, [])


def test_a_person_is_told_of_an_interrupted_local_step(cluster: AnyCluster) -> None:
    run = cluster.run(stubborn_here, job_timeout="1s")
    assert ("the step book was interrupted and not undone" in str(run.failure), effects) == (True, [])


def test_a_local_step_that_has_lost_a_race_is_undone(cluster: AnyCluster) -> None:
    assert (cluster.run(outrun).result, effects) == (1, ["seat", ("seat", "SEAT")])


def test_an_undo_that_was_not_needed_is_retried_only_on_demand(cluster: AnyCluster) -> None:
    run = cluster.run(script, [{"value": "seat", "name": "book", "undo": "take_back"}])
    [undo] = [step["job"]["id"] for step in cluster.client.steps(run.id) if step["kind"] == "undo"]
    with pytest.raises(quorla.Refused, match="--ignore-after"):
        cluster.client.retry(undo)
    assert effects == ["seat"]


def test_a_failed_undo_is_in_the_failure_once_and_its_retry_undoes_the_step(cluster: AnyCluster) -> None:
    steps: list[Any] = [{"value": "seat", "name": "book", "undo": "flaky_undo"}, {"value": "pay!"}]
    run = cluster.run(script, [{"function": "script", "value": steps}])
    undo = run.steps[0].steps[-1]
    assert run.failure
    assert run.failure.message == f"pay!; the undo of the step book failed, see job {undo.id}"
    assert undo.retry().wait().state == "succeeded"
    with pytest.raises(quorla.Refused, match="undone already"):
        undo.retry()
    assert (run.retry().wait().state, effects) == ("succeeded", ["seat", "pay!", "undo", "undo", "seat", "pay!"])
