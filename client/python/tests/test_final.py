"""What a function has seen and acted on is final: in `quorla.testing.Cluster` and in a real cluster."""

from __future__ import annotations

import asyncio
import itertools
import secrets
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import behaviours
import openai
import pytest
from behaviours import effects, note, take_back
from cluster import PROGRAM
from provider import Provider, Reply

import quorla
from quorla import AsyncJob, Job, JobNotSucceeded
from quorla.testing import Cluster, DevCluster, ModelError, Run
from quorla.testing.run import AnyCluster

worker = quorla.Worker(slots=16)
begins = itertools.count()
"""Differs in each attempt, like the time."""
released = threading.Event()
"""Lets the model answer "slow"."""
asked: list[str] = []


def answer(body: Any, *, is_real: bool) -> Any:
    asked.append(prompt := body["messages"][-1]["content"])
    if prompt == "refused once" and asked.count(prompt) == 1:
        if is_real:
            return Reply("no", status=400)
        raise ModelError(400)
    if prompt == "slow":
        return Reply("at last", gate=released) if is_real else released.wait(30)
    return f"{prompt} {len(asked)}"


@pytest.fixture(scope="module", params=["memory", "real"])
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[AnyCluster]:
    if request.param == "memory":
        memory = Cluster(worker, behaviours.worker)
        memory.model("smart", lambda body: answer(body, is_real=False))
        yield memory
        return
    with Provider() as provider, DevCluster(program=PROGRAM) as real, real.serve(worker), real.serve(behaviours.worker):
        provider.script("smart", lambda body: answer(body, is_real=True))
        file = tmp_path_factory.mktemp("models") / "models.toml"
        file.write_text(f'name = "models"\n{provider.table("smart")}')
        real.quorla("apply", file, "--wait")
        yield real


@pytest.fixture(autouse=True)
def nothing_yet() -> Iterator[None]:
    effects.clear()
    asked.clear()
    released.clear()
    yield
    released.set()


def again() -> None:
    """Fails the first attempt that gets here."""
    effects.append("again")
    if effects.count("again") == 1:
        raise quorla.Failure("again", retry_after=0)


def stop_of(run: Run) -> Run:
    run._cluster._until(lambda: run.stop, run._why)
    assert run.stop
    return run.stop


async def say(job: AsyncJob, prompt: str, *, stream: bool = False) -> str:
    async with openai.AsyncOpenAI(**job.openai) as llm:
        request: Any = {"model": "smart", "messages": [{"role": "user", "content": prompt}], "stream": stream}
        said = await llm.chat.completions.create(**request)
        if stream:
            return "".join([chunk.choices[0].delta.content or "" async for chunk in said])
        return str(said.choices[0].message.content)


@worker.function(attempts=2)
async def models_race(stream: bool, job: AsyncJob) -> int:
    winner, _ = await job.race(say(job, "slow", stream=stream), say(job, "fast", stream=stream))
    await job.call(note, f"winner {winner}", name=f"winner {winner}")
    released.set()
    again()
    return winner


@pytest.mark.parametrize("stream", [False, True])
def test_a_race_of_models_keeps_its_winner(cluster: AnyCluster, stream: bool) -> None:
    assert (cluster.run(models_race, stream).result, effects) == (1, ["winner 1", "again", "again"])


@worker.function(attempts=2)
async def impatient(_: None, job: AsyncJob) -> str:
    try:
        word = await asyncio.wait_for(say(job, "slow"), 1)
    except asyncio.TimeoutError:
        word = "late"
    released.set()
    await job.call(note, word, name=word)
    again()
    return word


def test_a_request_that_was_given_up_is_given_up_again(cluster: AnyCluster) -> None:
    assert (cluster.run(impatient).result, effects) == ("late", ["late", "again", "again"])


@worker.function(attempts=2)
async def second_model(_: None, job: AsyncJob) -> str:
    try:
        said = await say(job, "refused once")
    except openai.BadRequestError:
        said = await say(job, "other")
    again()
    return said


def test_an_error_of_a_model_that_has_led_to_a_fallback_is_kept(cluster: AnyCluster) -> None:
    assert (cluster.run(second_model).result, asked) == ("other 2", ["refused once", "other"])


@worker.function(attempts=2)
async def changed_prompt(acts: bool, job: AsyncJob) -> str:
    said = await say(job, f"It is {next(begins)}")
    if acts:
        await job.call(note, "refund", name=f"refund {said}")
    again()
    return said


def test_a_changed_request_is_asked_anew_only_if_no_effect_has_followed(cluster: AnyCluster) -> None:
    assert (cluster.run(changed_prompt, False).state, len(asked)) == ("succeeded", 2)
    effects.clear()
    run = cluster.start(changed_prompt, True)
    assert ("about to ask a model anew" in stop_of(run).name, effects.count("refund")) == (True, 1)
    run.cancel()


@worker.function(attempts=2)
async def equal_in_steps(key: str, job: AsyncJob) -> list[Any]:
    async def both() -> list[Any]:
        return [await say(job, "hello"), (await job.publish("told", 1, key=key))["number"]]

    first = await job.step("first", both)
    again()
    return [first, await job.step("second", both)]


def test_equal_events_and_requests_in_two_steps_are_two(cluster: AnyCluster) -> None:
    run = cluster.run(equal_in_steps, secrets.token_hex(4))
    (said, event), (said_later, later_event) = run.result
    assert (said, said_later, later_event - event) == ("hello 1", "hello 2", 1)
    assert not cluster.client.info(run.id).get("left_out_steps")


@worker.function
def announce(key: str, job: Job) -> int:
    number = job.publish("told", 1, key=key)["number"]
    assert number is not None
    effects.append(number)
    again()
    return number


def test_a_retry_does_not_publish_again(cluster: AnyCluster) -> None:
    run = cluster.run(announce, secrets.token_hex(4))
    retry = run.retry()
    assert retry.result == effects[0]
    assert retry.retry(from_step="publish told").result == effects[0] + 1


def test_a_failed_job_is_retried_once(cluster: AnyCluster) -> None:
    run = cluster.run(announce, secrets.token_hex(4))
    retry = run.retry().wait()
    with pytest.raises(quorla.Refused, match=f"it was retried already, as {retry.id}"):
        run.retry()
    assert cluster.client.info(run.id).get("retried_by") == retry.id


@worker.function
def spender(_: None, job: Job) -> None:
    job.spend("0.3", "shop")
    again()


def test_a_retry_continues_the_budget(cluster: AnyCluster) -> None:
    retry = cluster.run(spender, budget="0.5").retry()
    assert "budget" in str(retry.wait().failure)
    assert retry.retry(budget=1).wait().state == "succeeded"


@worker.function
async def checkout(key: str, job: AsyncJob) -> int:
    return (await job.race(job.receive("paid", key=key), job.receive("cancelled", key=key)))[0]


@pytest.mark.parametrize(("events", "winner"), [(["cancelled", "paid"], 1), (["paid", "cancelled"], 0)])
def test_the_earlier_event_wins(cluster: AnyCluster, events: list[str], winner: int) -> None:
    key = secrets.token_hex(4)
    for event in events:
        cluster.publish(event, key=key)
    assert cluster.run(checkout, key).result == winner


@worker.function
async def card_or_invoice(_: None, job: AsyncJob) -> str:
    (paid,) = await asyncio.gather(job.call(note, "card!", name="card"), return_exceptions=True)
    if isinstance(paid, JobNotSucceeded):
        await job.step("invoice", effects.append, "invoice")
    return await job.call(note, "ship!!", name="ship")


def test_a_person_can_have_a_kept_failure_run_again(cluster: AnyCluster) -> None:
    retry = cluster.run(card_or_invoice).retry().wait()
    assert (cluster.client.info(retry.id)["kept_failures"], effects) == (
        ["card"],
        ["card!", "invoice", *["ship!!"] * 2],
    )
    assert (retry.retry(rerun_failures=True).result, effects[4:]) == ("SHIP!!", ["card!", "ship!!"])


@worker.function(attempts=2, backoff="1ms")
async def not_acted_on(_: None, job: AsyncJob) -> list[Any]:
    async def tries() -> str:
        try:
            return await job.call(note, "card!!")
        except JobNotSucceeded:
            await job.sleep("1ms")
            await job.call(note, "tidy", name="tidy", when="end")
            return await job.call(note, "card!!")

    async def sibling() -> None:
        await job.sleep("200ms")
        await job.call(note, "other", name="other")

    results = await asyncio.gather(tries(), sibling(), return_exceptions=True)
    if isinstance(results[0], Exception):
        raise results[0]
    return list(results)


def test_sleeps_clean_ups_further_tries_and_other_tasks_keep_no_failure(cluster: AnyCluster) -> None:
    assert cluster.run(not_acted_on).result == ["CARD!!", None]


@worker.function
async def cause_of_failure(_: None, job: AsyncJob) -> None:
    with pytest.raises(JobNotSucceeded) as failed:
        await job.step("divide", divmod, 1, 0)
    assert (failed.value.__cause__, failed.value.__context__) == (None, None)


def test_the_first_attempt_sees_no_more_of_an_error_than_a_replay(cluster: AnyCluster) -> None:
    assert cluster.run(cause_of_failure).state == "succeeded"


@worker.function(attempts=2)
async def prices(_: None, job: AsyncJob) -> dict[str, str]:
    async def one(item: str) -> tuple[str, str]:
        return item, await job.step("price", lambda: f"price of {item}")

    found = dict(await asyncio.gather(*map(one, "cba" if effects else "abc")))
    again()
    return found


@worker.function(attempts=2)
def prices_in_threads(_: None, job: Job) -> dict[str, str]:
    def one(item: str) -> tuple[str, str]:
        return item, job.step("price", lambda: f"price of {item}")

    with ThreadPoolExecutor(1) as pool:
        found = dict(pool.map(one, "cba" if effects else "abc"))
    again()
    return found


@pytest.mark.parametrize("function", ["prices", "prices_in_threads"])
def test_parallel_closures_get_their_own_results(cluster: AnyCluster, function: str) -> None:
    assert cluster.run(function).result == {item: f"price of {item}" for item in "abc"}


@worker.function
def opaque_in_threads(_: None, job: Job) -> None:
    def one(item: object) -> int:
        return job.step("price", lambda: id(item))

    with ThreadPoolExecutor(1) as first, ThreadPoolExecutor(1) as second:
        for pool in (first, second):
            pool.submit(one, object()).result()


def test_closures_that_can_not_be_told_apart_fail(cluster: AnyCluster) -> None:
    assert "can't tell the parallel steps price apart" in str(cluster.run(opaque_in_threads).failure)


@worker.function(attempts=2)
async def fickle(_: None, job: AsyncJob) -> None:
    word = "ship" if "again" in effects else "refund"
    await job.call(note, word, name=word, undo=take_back)
    again()


def test_a_function_that_leaves_its_record_stops_without_an_undo_until_a_person_decides(cluster: AnyCluster) -> None:
    run = cluster.start(fickle)
    first = stop_of(run)
    assert first.name == "The program is about to start the step ship, but has passed over recorded steps: refund"
    first.answer("check-again")
    assert (stop_of(run).id != first.id, effects) == (True, ["refund", "again"])
    run.answer("continue")
    assert (run.wait().state, effects) == ("succeeded", ["refund", "again", "ship", "again"])


@worker.function(attempts=2)
async def late_task(_: None, job: AsyncJob) -> None:
    async def late() -> None:
        await asyncio.sleep(0.3 if "again" in effects else 0)
        await job.step("recorded", effects.append, "recorded")

    async def early() -> None:
        if "again" in effects:
            await job.step("new", effects.append, "new")

    await asyncio.gather(early(), late())
    again()


def test_a_task_that_is_late_has_not_passed_over_its_steps(cluster: AnyCluster) -> None:
    assert (cluster.run(late_task).state, effects) == ("succeeded", ["recorded", "again", "new", "again"])


def test_new_code_adds_steps_and_sleeps_and_changes_a_named_sleep() -> None:
    old, new = quorla.Worker(), quorla.Worker()

    @old.function("trial")
    def before(_: None, job: Job) -> None:
        job.sleep("30d")
        job.sleep("2d", name="grace")
        job.ask("Renew?")

    @new.function("trial")
    def after(_: None, job: Job) -> None:
        job.step("added", effects.append, "added")
        job.sleep(0.1)
        job.sleep("30d")
        job.sleep("9d", name="grace")
        job.ask("Renew?")

    cluster = Cluster(old)
    run = cluster.start("trial")
    question = run.question()
    cluster._offers.update(new.offers)
    question.answer("yes")
    assert (run.wait().state, effects, cluster.elapsed < timedelta(days=33)) == ("succeeded", ["added"], True)


def test_a_list_that_began_under_0_4_keeps_its_identities(monkeypatch: pytest.MonkeyPatch) -> None:
    own = quorla.Worker()

    @own.function
    async def old(_: None, job: AsyncJob) -> Any:
        if len(effects) == 0:
            # That release had no code, task or closure in its fingerprints.
            job._runner.replay.is_old = True
            monkeypatch.setattr(job._runner.replay, "fingerprint", lambda place: f"{place.content}{place.after}")

        async def one(item: str) -> str:
            await job.publish("told", item)
            return await job.step("price", str.upper, item)

        seen = [
            await job.step("say", say, job, "hello"),
            await say(job, "hello again"),
            *await asyncio.gather(*map(one, "ab")),
        ]
        await job.ask("Go on?")
        return seen

    cluster = Cluster(own)
    model = cluster.model("smart", "one", "two")
    run = cluster.start(old)
    effects.append("upgraded")
    run.answer("yes")
    assert (run.result, len(model.calls), len(cluster.events)) == (["one", "two", "A", "B"], 2, 2)
    assert [step.name for step in run.steps] == ["say", "price", "price", "Go on?"]
