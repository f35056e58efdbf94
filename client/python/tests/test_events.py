"""Events that steps wait for, and answers to workflows: in memory and on a real cluster, which must not differ."""

from __future__ import annotations

import asyncio
import contextlib
import json
import uuid
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
import urllib3
from cluster import PATIENCE, PROGRAM, tries
from fastapi import FastAPI
from fastapi.testclient import TestClient

import quorla
from quorla import AsyncJob, Job
from quorla.testing import Cluster, DevCluster, Stuck
from quorla.testing.run import AnyCluster

worker = quorla.Worker()


@dataclass
class Payment:
    amount: int


@worker.function()
async def order(key: str, job: AsyncJob) -> int:
    return (await job.receive("paid", key=key, within="3d", of=Payment)).amount


@worker.function(attempts=2, backoff="1ms")
def gather_three(given: tuple[str, list[int]], job: Job) -> list[int]:
    key, got = given
    got.append(job.receive("line", key=key))
    if len(got) == 2 and job.step("attempt", lambda: job.attempt) == job.attempt:
        raise RuntimeError("once")
    if len(got) < 3:
        job.continue_as((key, got))
    return got


@worker.function()
async def at_once(key: str, job: AsyncJob) -> list[int]:
    return list(await asyncio.gather(*(job.receive("line", key=key) for _ in range(4))))


@worker.function()
async def impatient(key: str, job: AsyncJob) -> list[Any]:
    got: list[Any] = [await job.receive("paid", key=key, within="1ms", of=Payment, otherwise=None)]
    try:
        await job.receive("paid", key=key, within="1ms")
    except quorla.JobNotSucceeded as error:
        got.append(error.code)
    await job.publish("paid", 7, key=key)
    return [*got, await job.receive("paid", key=key, within=0)]


@worker.function()
async def racing(key: str, job: AsyncJob) -> list[Any]:
    lost = await job.race(job.receive("paid", key=key), job.sleep("1ms"))
    waiting = asyncio.ensure_future(job.receive("paid", key=key))
    await job.sleep("1ms")
    waiting.cancel()
    await job.publish("paid", 1, key=key)
    return [lost[0], await job.receive("paid", key=key, within="30s")]


@worker.function()
async def batch(key: str, job: AsyncJob) -> list[Any]:
    """Collects lines until a time is over, and then takes the first of two events twice."""
    got: list[Any] = []
    with contextlib.suppress(TimeoutError):
        async with job.timeout("1s"):
            while True:
                got.append(await job.receive("line", key=key))
    for event in ("line", "paid"):
        await job.publish(event, event, key=key)
    for _ in range(2):
        got.append((await job.race(job.receive("line", key=key), job.receive("paid", key=key)))[1])
    return got


@worker.function()
async def forgetful(given: tuple[str, bool], job: AsyncJob) -> Any:
    """Leaves two waits behind, whose events come just before it continues."""
    key, is_first = given
    if not is_first:
        return [await job.receive("line", key=key, within="5s") for _ in range(2)]
    for _ in range(2):
        left = asyncio.ensure_future(job.receive("line", key=key))
        await asyncio.wait([left, asyncio.ensure_future(job.ask("Next?"))], return_when=asyncio.FIRST_COMPLETED)
    job.continue_as((key, False))


@dataclass
class Receipt:
    id: uuid.UUID = field(default_factory=uuid.uuid4)


@worker.function()
async def confirm(key: str, job: AsyncJob) -> str:
    return await job.ask("Right?", str((await job.receive("paid", key=key, of=Receipt)).id))


@worker.function()
async def ask_all(texts: list[str], job: AsyncJob) -> list[str]:
    return list(await asyncio.gather(*map(job.ask, texts)))


@worker.function()
async def approval(is_first: bool, job: AsyncJob) -> list[str]:
    if is_first:
        job.continue_as(False)
    await job.sleep("200ms")
    return [*await job.call(ask_all, ["Ship?"]), await job.ask("Bill?")]


@worker.function()
async def guarded(kind: str, job: AsyncJob) -> Any:
    if kind == "outcome":
        return await job.ask("Has refund done its work?", answers=["done", "not-done"])
    return await (job.sleep("1h") if kind == "sleep" else job.ask("Ship?", by=["shop", "alice"]))


@pytest.fixture(scope="module")
def real() -> Iterator[DevCluster]:
    with DevCluster(program=PROGRAM) as started, started.serve(worker):
        yield started


@pytest.fixture(params=["memory", "real"])
def cluster(request: pytest.FixtureRequest) -> AnyCluster:
    return Cluster(worker) if request.param == "memory" else request.getfixturevalue("real")


@pytest.fixture
def key() -> str:
    return f"a b/ü&{uuid.uuid4()}"


def test_every_job_gets_the_event_of_its_key_whichever_comes_first(cluster: AnyCluster, key: str) -> None:
    early = cluster.start(order, key)
    assert any(early.steps for _ in tries())
    cluster.publish("paid", {"amount": 1})
    cluster.publish("paid", {"amount": 2}, key="another")
    cluster.publish("paid", {"amount": 40}, key=key)
    assert [early.result, cluster.run(order, key).result] == [40, 40]
    assert [(step.name, step.result) for step in early.steps] == [("receive paid", {"amount": 40})]
    assert cluster.client.questions(early.id) == []


def test_events_come_once_and_in_order_across_failures_and_continuations(cluster: AnyCluster, key: str) -> None:
    for number in (1, 2, 2, 3, 4):
        cluster.client.publish(
            "line", number, key=key, idempotency_key=f"{uuid.uuid5(uuid.NAMESPACE_URL, key)}{number}"
        )
    assert cluster.run(gather_three, (key, [])).result == [1, 2, 3]
    assert cluster.run(at_once, key).result == [1, 2, 3, 4]


@pytest.mark.parametrize("step", [None, "receive line", "receive line 3"])
def test_a_retry_gets_the_same_events(cluster: AnyCluster, key: str, step: str | None) -> None:
    for number in range(8):
        cluster.publish("line", number, key=key)
    run = cluster.run(at_once, key)
    again = cluster.client.retry(run.id, from_step=step)
    assert run.result == cluster.client.result(again) == [0, 1, 2, 3]


def test_an_export_is_replayed_with_its_events(real: DevCluster, key: str, tmp_path: Path) -> None:
    real.publish("paid", {"amount": 40}, key=key)
    for run in (real.run(order, key), real.run(batch, f"{key}2")):
        (tmp_path / "job.json").write_text(real.quorla("job", "export", run.id))
        assert Cluster(worker).replay(tmp_path / "job.json").result == run.result


def test_a_wait_that_is_over_uses_no_event(cluster: AnyCluster, key: str) -> None:
    assert cluster.run(impatient, key).result == [None, "deadline_exceeded", 7]


def test_a_wait_that_has_lost_a_race_or_was_cancelled_uses_no_event(cluster: AnyCluster, key: str) -> None:
    assert cluster.run(racing, key).result == [1, 1]


def test_no_event_is_lost_in_a_timeout_or_in_a_race_of_two_events(cluster: AnyCluster, key: str) -> None:
    for number in (1, 2):
        cluster.publish("line", number, key=key)
    assert sorted(map(str, cluster.run(batch, key).result)) == ["1", "2", "line", "paid"]


def test_a_continuation_gets_the_events_that_its_job_has_not_seen(
    real: DevCluster, key: str, caplog: pytest.LogCaptureFixture
) -> None:
    client, run = real.client, real.start(forgetful, (key, True))
    run.answer("yes")
    assert any((view := client.info(run.id))["steps"] == 4 and view["phase"] == "waiting" for _ in tries())
    client.pause(run.id)
    run.answer("yes")
    for number in (1, 2):
        client.publish("line", number, key=key)
    client.resume(run.id)
    assert run.result == [1, 2]
    assert "waits for the event line again while an earlier receive is still open" in caplog.text


def test_a_default_that_the_type_of_an_event_generates_is_kept(key: str) -> None:
    cluster = Cluster(worker)
    cluster.publish("paid", {}, key=key)
    cluster.answer("Right?", "yes")
    assert cluster.run(confirm, key).result == "yes"


def test_bad_names_keys_and_sizes_are_refused(cluster: AnyCluster) -> None:
    for event, key, value in [("a b", "k", 1), ("quorla.x", "k", 1), ("e", "", 1), ("e", "\n", 1), ("e", "k" * 257, 1)]:
        with pytest.raises(quorla.Refused):
            cluster.publish(event, value, key=key)
    with pytest.raises(quorla.Refused, match="65536"):
        cluster.publish("e", "x" * 65_536)
    assert "key of the event" in str(cluster.run(order, "").failure)


def test_a_question_is_answered_by_the_id_of_its_workflow_and_only_once(cluster: AnyCluster) -> None:
    client, once = cluster.client, str(uuid.uuid4())
    job = client.submit(quorla.call(approval, True))
    client.answer(job, "ship", timeout="1m", idempotency_key=once)
    client.answer(job, "ship", timeout="1m", idempotency_key=once)
    client.answer(job, "bill", timeout="1m")
    assert client.result(job) == ["ship", "bill"]
    with pytest.raises(quorla.Refused) as refused:
        client.answer(job, "late", timeout="1m")
    assert refused.value.code == "job_has_ended"


def test_one_of_several_questions_needs_its_own_id(cluster: AnyCluster) -> None:
    run = cluster.start(ask_all, ["A?", "B?"])
    assert run.question("A?") and run.question("B?")
    with pytest.raises(quorla.Refused, match="asks 2 questions"):
        cluster.client.answer(run.id, "yes")
    for question in cluster.client.questions(run.id):
        cluster.client.answer(question["id"], question["command"][0].lower())
    assert run.result == ["a?", "b?"]


def shop(client: quorla.AsyncClient) -> FastAPI:
    app = FastAPI()

    @app.post("/orders/{key}")
    async def place(key: str) -> str:
        return str(await client.submit(quorla.call(order, key)))

    @app.post("/payments/{key}")
    async def pay(key: str, payment: Payment) -> None:
        await client.publish("paid", payment, key=key)

    @app.get("/results/{job}")
    async def result(job: str) -> Any:
        return await client.result(job)

    return app


def test_a_fastapi_application_uses_the_async_client(cluster: AnyCluster) -> None:
    key = str(uuid.uuid4())
    with TestClient(shop(cluster.async_client)) as browser:
        job = browser.post(f"/orders/{key}").json()
        assert browser.post(f"/payments/{key}", json={"amount": 40}).status_code == 200
        assert browser.get(f"/results/{job}").json() == 40


def test_the_async_client_lets_other_tasks_act_before_time_passes(key: str) -> None:
    cluster = Cluster(worker)
    client = cluster.async_client

    async def scenario() -> None:
        calls = [asyncio.ensure_future(client.call(order, key)) for _ in range(2)]
        while len(cluster._node.jobs) < 4 and not calls[0].done():
            await asyncio.sleep(0)
        await client.publish("paid", {"amount": 40}, key=key)
        assert await asyncio.gather(*calls) == [40, 40]
        with pytest.raises(quorla.JobNotSucceeded):
            await client.call(order, "unpaid")
        with pytest.raises(Stuck, match=r"cluster\.publish\('line'"):
            await client.call(at_once, key)

    asyncio.run(scenario())
    assert cluster.elapsed.days == 3


def test_a_webhook_publishes_with_the_key_from_its_body(real: DevCluster, key: str) -> None:
    real.client.set_secret("shared", "the-shared-secret")
    hook = 'name = "pay"\non = { hook = "plain", secret = "shared", publish = "paid", key_from = "order.id" }'
    real.quorla("apply", "-", stdin=hook)

    def post(body: object, delivery: str) -> urllib3.BaseHTTPResponse:
        headers = {"authorization": "Bearer the-shared-secret", "idempotency-key": delivery}
        return urllib3.request("POST", f"{real.url}/hooks/pay", json=body, headers=headers, timeout=PATIENCE)

    for _ in range(2):
        assert post({"order": {"id": key}}, "1").json() == {"event": "paid", "key": key}
    assert [json.loads(str(event["input"])) for event in real.client.kept_events(key=key)] == [{"order": {"id": key}}]
    missing = post({"order": {}}, "2")
    assert (missing.status, b"order.id" in missing.data) == (400, True)
    assert post({"order": {"id": 1}, "rest": "x" * 65_536}, "3").status in (413, 422)
    assert "no key for its event" in real.quorla("definition", "history", "pay")
    with pytest.raises(quorla.Refused, match="runs nothing"):
        real.client.start_run("pay")


def test_kept_events_are_listed_and_replayed_to_a_later_definition(real: DevCluster) -> None:
    client = real.client
    numbers = [client.publish("sold", count, key=count % 2)["number"] for count in range(70)]
    assert [event["number"] for event in client.kept_events("sold")] == numbers[::-1]
    listed = json.loads(real.quorla("event", "list", "sold", "--key", "1", "--limit", "2", "-o", "json"))["events"]
    assert [event["input"] for event in listed] == ["69", "67"]
    client.pause_queue("late")
    client.apply_definition({"name": "late", "on": {"event": "sold"}, "job": {"command": ["cat"], "queue": "late"}})
    assert [run["job_id"] for run in client.replay_events("late", first=1, dry_run=True)["runs"]] == [None] * 70
    first, again = (client.replay_events("late", first=1, idempotency_key="once") for _ in range(2))
    assert ([run["number"] for run in first["runs"]], again) == (numbers, first)
    assert client.input(str(first["runs"][69]["job_id"])) == b"69"
    repeated = client.replay_events("late", first=1)
    assert not repeated["runs"] and repeated["handled"] == numbers
    assert len(client.replay_events("late", first=1, again=True, dry_run=True)["runs"]) == 70
    replay = ["event", "replay", "late", "--key", "0", "--to", str(numbers[3]), "-o", "id"]
    assert [len(real.quorla(*replay, *more).split()) for more in ([], ["--again"])] == [0, 2]
    assert client.queue("late")["waiting"] == 72
    assert next(client.audit(action="event.replay"))["target"] == "late"


def test_a_limited_token_can_neither_forge_events_nor_read_those_of_others(real: DevCluster, key: str) -> None:
    token = real.quorla("token", "create", "--role", "client", "--queue", "ci").strip()
    with quorla.Client(real.url, token) as limited:
        limited.publish("paid", {"amount": 0}, key=key)
        real.publish("paid", {"amount": 40}, key=key)
        assert [real.run(order, key).result, real.run(order, key, queue="ci").result] == [40, 0]
        assert [event["input"] for event in limited.kept_events(key=key)] == [None, '{"amount":0}']
        real.quorla("apply", "-", stdin='name = "beyond"\non.event = "beyond"\ncommand = ["true"]')
        with pytest.raises(quorla.QuorlaError, match="did not reach beyond"):
            limited.publish("beyond")
        assert limited.publish("beyond", partial=True)["left_out"] == ["beyond"]


def test_a_service_answers_what_programs_ask_if_its_definition_says_so(real: DevCluster, tmp_path: Path) -> None:
    token = tmp_path / "token"
    command = ["sh", "-c", f'echo "$QUORLA_JOB_URL $QUORLA_JOB_TOKEN" > {token}.new; mv {token}.new {token}; sleep 600']
    service = f'name = "shop"\ninstances = 1\nupdate = {{ watch = "0s" }}\ncommand = {json.dumps(command)}\n'
    real.quorla("apply", "-", "--wait", stdin=service)
    assert any(token.exists() for _ in tries())
    run, named, sleeping = real.start(ask_all, ["Ship?"]), real.start(guarded, "by"), real.start(guarded, "sleep")
    with quorla.Client(*token.read_text().split()) as backend:
        with pytest.raises(quorla.Refused, match="answers_questions"):
            backend.answer(run.id, "yes", timeout="1m")
        real.quorla("apply", "-", "--wait", stdin=f"{service}answers_questions = true")
        backend.answer(run.id, "yes", timeout="1m")
        assert run.result == ["yes"]

        web = 'name = "web"\ninstances = 2\nupdate = { ask = true, watch = "0s" }\ncommand = ["sleep", "600"]'
        real.quorla("apply", "-", "--wait", stdin=web)
        real.quorla("apply", "-", stdin=web.replace("600", "601"))
        updates = (real.client.service("web")["summary"]["update"] for _ in tries())
        promotion = next(update["question"] for update in updates if update and update["question"])
        unknown = real.start(guarded, "outcome")
        assert named.question() and unknown.question() and any(sleeping.steps for _ in tries())
        for job, answer in [(named.id, "yes"), (sleeping.id, "now"), (promotion, "yes"), (unknown.id, "not-done")]:
            with pytest.raises(quorla.Refused) as refused:
                backend.answer(job, answer)
            assert refused.value.code == "denied"
        with pytest.raises(quorla.Refused, match="token of a job"):
            backend.apply_definition(
                {"name": "own", "instances": {}, "job": {"command": ["true"]}, "answers_questions": True}
            )
