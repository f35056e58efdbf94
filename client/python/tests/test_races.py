"""Races take the same branch in every attempt, in `quorla.testing.Cluster` and in a real cluster."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from cluster import PROGRAM

import quorla
from quorla.testing import Cluster, DevCluster, Run
from quorla.testing.routes import MemoryLink
from quorla.testing.run import AnyCluster
from quorla.testing.steps import Steps

worker = quorla.Worker(slots=16)
effects: list[Any] = []
released = threading.Event()
"""Lets `slow` end."""
changed: set[str] = set()


@pytest.fixture(scope="module", params=["memory", "real"])
def cluster(request: pytest.FixtureRequest) -> Iterator[AnyCluster]:
    if request.param == "memory":
        yield Cluster(worker)
        return
    with DevCluster(program=PROGRAM) as real, real.serve(worker):
        yield real


@pytest.fixture(autouse=True)
def nothing_has_happened() -> None:
    effects.clear()
    changed.clear()
    released.clear()


def states(run: Run) -> dict[str, str]:
    return {step.name: step.state for step in run.steps}


@worker.function
async def slow(value: Any, job: quorla.AsyncJob) -> Any:
    while not released.is_set():
        await asyncio.sleep(0.01)
    return value


@worker.function
async def note(word: str, job: quorla.AsyncJob) -> str:
    effects.append(word)
    if word.endswith("!") and effects.count(word) == 1:
        raise ValueError(word)
    return word


@worker.function
async def take_back(done: quorla.Done[str, str], job: quorla.AsyncJob) -> None:
    effects.append(f"undone {done.input}")


async def act(job: quorla.AsyncJob, word: str) -> str:
    """Acts on an outcome, lets the loser end, and begins again."""
    await job.call(note, word, name=word)
    released.set()
    await job.ask("Go on?")
    return word


@worker.function
async def native_timeout(_: None, job: quorla.AsyncJob) -> str:
    try:
        await asyncio.wait_for(job.call(slow, 1), None if changed else 0.3)
    except asyncio.TimeoutError:
        return await act(job, "refund")
    return await act(job, "ship")


@worker.function
async def native_wait(_: None, job: quorla.AsyncJob) -> str:
    asked, slept = asyncio.ensure_future(job.ask("Ship?")), asyncio.ensure_future(job.sleep(0.05))
    done, _pending = await asyncio.wait([asked, slept], return_when=asyncio.FIRST_COMPLETED)
    word = await job.call(note, "ship" if asked in done else "refund", name="ship" if asked in done else "refund")
    await job.call(note, "fails once!")
    await job.ask("Go on?")
    return word


def until_it_waits(run: Run, text: str = "Go on?") -> Run:
    question = run.question(text)
    run._cluster._until(lambda: run.state == "queued", lambda: run.state)
    return question


def finish(run: Run, loser: str) -> Any:
    question = until_it_waits(run)
    next(step for step in run.steps if step.name == loser).wait()
    question.answer("yes")
    return run.result


def test_a_timeout_of_asyncio_that_has_fired_fires_in_every_attempt(cluster: AnyCluster) -> None:
    run = cluster.start(native_timeout)
    assert finish(run, "slow") == "refund"
    assert effects == ["refund"]
    assert not cluster.client.info(run.id).get("left_out_steps")


def test_a_wait_of_asyncio_keeps_its_winner_also_after_a_failure(cluster: AnyCluster) -> None:
    run = cluster.start(native_wait, attempts=2, backoff="1ms")
    run.question("Go on?")
    run.question("Ship?").answer("yes")
    assert finish(run, "Ship?") == "refund"
    assert effects == ["refund", "fails once!", "fails once!"]


@worker.function
async def as_they_come(count: int, job: quorla.AsyncJob) -> list[int]:
    pending = {asyncio.ensure_future(job.step("make", int, number)) for number in range(count)}
    handled = []
    while pending:
        done, pending = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            handled.append(await job.step("handle", int, task.result()))
            await job.sleep("1ms")
    return handled


def test_the_sets_of_asyncio_wait_have_the_same_order_in_every_attempt() -> None:
    assert sorted(Cluster(worker).run(as_they_come, 12).result) == list(range(12))


def test_a_branch_that_can_not_be_taken_again_stops_before_the_other(
    cluster: AnyCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("quorla.order.PATIENCE", 0)
    run = cluster.start(native_timeout)
    until_it_waits(run)
    changed.add("the timeout is gone")
    next(step for step in run.steps if step.name == "slow").wait()
    run.question("Go on?").answer("yes")
    cluster._until(lambda: run.stop, lambda: run.state)
    assert effects == ["refund"]
    run.cancel()


@worker.function
async def native_limit(seconds: float, job: quorla.AsyncJob) -> str:
    try:
        word = await asyncio.wait_for(job.ask("Ship?"), seconds)
    except asyncio.TimeoutError:
        word = "refund"
    return await act(job, word)


def test_a_timeout_of_asyncio_fires_while_its_job_waits(cluster: AnyCluster) -> None:
    run = cluster.start(native_limit, 3600 if isinstance(cluster, Cluster) else 1.5)
    until_it_waits(run).answer("yes")
    assert (run.result, effects, list(states(run))) == ("refund", ["refund"], ["Ship?", "refund", "Go on?"])


@pytest.mark.parametrize(("answered_after", "word"), [("59m", "ship"), ("61m", "refund")])
def test_an_answer_counts_only_before_that_timeout_however_late_the_job_runs(answered_after: str, word: str) -> None:
    cluster = Cluster(worker)
    run = cluster.start(native_limit, 3600)
    offer = cluster._offers.pop("native_limit")
    cluster.advance(answered_after)
    run.question("Ship?").answer("ship")
    cluster.advance("1h")
    cluster._offers["native_limit"] = offer
    until_it_waits(run).answer("yes")
    assert (run.result, effects) == (word, [word])


@worker.function
async def beating(_: None, job: quorla.AsyncJob) -> None:
    async def beat() -> None:
        while True:
            await asyncio.sleep(60)

    task = asyncio.ensure_future(beat())
    effects.append("begun")
    await job.sleep("30d")
    task.cancel()


def test_a_heartbeat_does_not_keep_waking_its_job() -> None:
    assert (Cluster(worker).run(beating).state, len(effects)) == ("succeeded", 3)


@worker.function
async def approval(seconds: float, job: quorla.AsyncJob) -> str:
    try:
        async with job.timeout(seconds):
            await job.call(note, "asking")
            word = await job.ask("Ship?")
    except TimeoutError:
        word = "refund"
    return await act(job, word)


def test_a_durable_timeout_cancels_its_steps(cluster: AnyCluster, caplog: pytest.LogCaptureFixture) -> None:
    run = cluster.start(approval, 3 * 86400 if isinstance(cluster, Cluster) else 1.5)
    assert finish(run, "timeout") == "refund"
    assert (states(run)["Ship?"], effects) == ("cancelled", ["asking", "refund"])
    assert not caplog.text


def test_a_durable_timeout_holds_no_slot_and_ends_with_its_block(cluster: AnyCluster) -> None:
    run = cluster.start(approval, 3 * 86400)
    until_it_waits(run, "Ship?").answer("ship")
    assert finish(run, "timeout") == "ship"
    assert (states(run)["timeout"], effects) == ("cancelled", ["asking", "ship"])


@worker.function
async def busy_between_steps(_: None, job: quorla.AsyncJob) -> str:
    async with job.timeout("3d"):
        await asyncio.sleep(0.5)
        return await job.call(note, "done")


def test_a_durable_timeout_alone_does_not_end_its_function(cluster: AnyCluster) -> None:
    assert cluster.run(busy_between_steps).result == "done"


@worker.function
async def quotes(word: str, job: quorla.AsyncJob) -> Any:
    async def by_hand() -> str:
        return await job.ask("Quote?")

    won = await job.race(job.sleep("1d"), by_hand(), job.call(note, word, name="quote"))
    await job.call(note, "fails once!")
    await job.ask("Go on?")
    return won


def test_a_durable_race_cancels_its_losers_for_good(cluster: AnyCluster) -> None:
    run = cluster.start(quotes, "cheap", attempts=2, backoff="1ms")
    assert finish(run, "sleep") == [2, "cheap"]
    assert [states(run)[name] for name in ("sleep", "Quote?")] == ["cancelled"] * 2
    assert effects == ["cheap", "fails once!", "fails once!"]


def test_a_race_raises_the_error_of_its_winner_and_is_run_again_with_it(cluster: AnyCluster) -> None:
    assert "dear!" in str(cluster.run(quotes, "dear!").failure)
    run = cluster.start(quotes, "odd!", attempts=3, backoff="1ms")
    assert finish(run, "sleep") == [2, "odd!"]
    assert [states(run)[name] for name in ("sleep", "Quote?")] == ["cancelled"] * 2


@worker.function
async def book(word: str, job: quorla.AsyncJob) -> str:
    effects.append(word)
    return str(await slow(word, job))


@worker.function
async def bookings(is_over: bool, job: quorla.AsyncJob) -> None:
    async def until_it_runs() -> None:
        while not effects:
            await asyncio.sleep(0.01)

    if is_over:
        await job.race(*(job.call(note, word, undo=take_back) for word in ("winner", "loser")))
    else:
        await job.race(job.step("winner", until_it_runs), job.call(book, "loser", undo=take_back))
    released.set()


def test_a_loser_that_takes_effect_is_undone_although_its_job_succeeds(cluster: AnyCluster) -> None:
    run = cluster.run(bookings, False)
    assert (run.state, effects) == ("succeeded", ["loser", "undone loser"])


def test_so_is_one_that_had_ended_before_the_race_was_decided() -> None:
    assert Cluster(worker).run(bookings, True).state == "succeeded"
    assert effects == ["winner", "loser", "undone loser"]


@worker.function
async def two_questions(_: None, job: quorla.AsyncJob) -> Any:
    return await job.race(job.ask("One?"), job.ask("Two?"))


def test_of_steps_that_end_while_the_job_can_not_run_the_earlier_wins() -> None:
    cluster = Cluster(worker)
    run = cluster.start(two_questions)
    offer = cluster._offers.pop("two_questions")
    for text in ("Two?", "One?"):
        run.question(text).answer(text)
    cluster._offers["two_questions"] = offer
    assert run.result == [1, "Two?"]


@worker.function
async def in_a_row(_: None, job: quorla.AsyncJob) -> None:
    for word in "abc":
        await job.call(note, word)
        await job.step(word, int)
        await job.map(note, [word, word])
        await asyncio.sleep(0.001)


def test_one_step_at_a_time_costs_no_further_request(monkeypatch: pytest.MonkeyPatch) -> None:
    ask, paths = MemoryLink.ask, []

    async def counting(link: MemoryLink, method: str, path: str, *rest: Any, **named: Any) -> Any:
        paths.append(path.rpartition("/")[2])
        return await ask(link, method, path, *rest, **named)

    monkeypatch.setattr(MemoryLink, "ask", counting)
    assert Cluster(worker).run(in_a_row).state == "succeeded"
    assert "steps" in paths
    assert "order" not in paths


@worker.function
async def both_done(_: None, job: quorla.AsyncJob) -> int:
    tasks = [asyncio.ensure_future(job.call(note, word)) for word in "ab"]
    done, _pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    await job.sleep("1d")
    return len(done)


def test_a_job_that_began_without_an_order_replays_without_one(monkeypatch: pytest.MonkeyPatch) -> None:
    assert Cluster(worker).run(both_done).result == 1
    replay = Steps.replay
    unordered = lambda steps: {**replay(steps), "order": None}  # noqa: E731
    monkeypatch.setitem(quorla.testing.routes._STEPS, "POST steps/replay", unordered)
    assert Cluster(worker).run(both_done).result == 2
