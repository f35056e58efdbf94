"""Providers that do what real ones are reported to do, in each format."""

from __future__ import annotations

import json
import os
import signal
import threading
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import anthropic
import openai
import pytest
from cluster import PROGRAM, Cluster, tries
from model_site import FORMATS, STATUS_ERRORS, Site, create, text_of
from provider import Provider, Reply

import quorla
from quorla.testing import DevCluster

ERRORS = (openai.APIError, anthropic.APIError)
USED = Decimal(100 * 30 + 50 * 60) / 10**6
BUSY = {"code": 503, "message": "busy"}
in_each_format = pytest.mark.parametrize("kind", FORMATS)


def events(*all_data: Any) -> str:
    names = [f"event: {data['type']}\n" if "type" in data else "" for data in all_data]
    return "".join(f"{name}data: {json.dumps(data)}\n\n" for name, data in zip(names, all_data))


def chunk(finish_reason: str = "", **delta: Any) -> Any:
    choice = {"index": 0, "delta": delta, "finish_reason": finish_reason}
    return {"id": "c", "object": "chat.completion.chunk", "created": 1, "model": "m", "choices": [choice]}


RESPONSE = {"id": "r", "status": "completed", "output": [], "usage": {"input_tokens": 100, "output_tokens": 50}}
# The parts of a stream that says "hi", and costs `USED`.
OPENING = {
    "chat": events({"choices": [], "prompt_filter_results": []}, chunk(role="assistant", content="")),
    "responses": events({"type": "response.created", "response": {"id": "r"}}),
    "messages": events(
        {"type": "message_start", "message": {"content": [], "usage": {"input_tokens": 100, "output_tokens": 1}}},
        {"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}},
    ),
}
CONTENT = {
    "chat": events(chunk(content="hi")),
    "responses": events({"type": "response.output_text.delta", "delta": "hi"}),
    "messages": events({"type": "content_block_delta", "index": 0, "delta": {"type": "text_delta", "text": "hi"}}),
}
FINISH = {
    "chat": events(chunk("stop")),
    "responses": events({"type": "response.completed", "response": RESPONSE}),
    "messages": events({"type": "message_delta", "delta": {"stop_reason": "end_turn"}, "usage": {"output_tokens": 50}}),
}
CHAT_USAGE = events({"choices": [], "usage": {"prompt_tokens": 100, "completion_tokens": 50}})
REST = {"chat": CHAT_USAGE + "data: [DONE]\n\n", "responses": "", "messages": events({"type": "message_stop"})}
ERROR = {
    "chat": events({"error": {"message": "overloaded"}}),
    "responses": events({"type": "response.failed", "response": {"error": {"message": "overloaded"}}}),
    "messages": events({"type": "error", "error": {"type": "overloaded_error", "message": "overloaded"}}),
}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Provider() as provider, DevCluster(program=PROGRAM) as cluster:
        yield Site(cluster, provider, tmp_path_factory.mktemp("faults"))


@in_each_format
def test_only_a_complete_answer_is_a_success(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "hollow", "breaker = { failures = 99 }")
    unfinished = {"choices": [], "status": "in_progress", "output": [], "content": []}
    for stream, reply in [
        (False, Reply(body=BUSY)),
        (True, Reply(body=BUSY)),
        (False, Reply(body=unfinished)),
        (True, Reply(events=events(BUSY))),
        (True, Reply(events=OPENING[kind])),
    ]:
        site.provider.script(model, reply)
        assert text_of(create(kind, site.client, model, stream=stream)) == "you said: hello", reply
    for end in ("", "data: [DONE]\n\n", ERROR[kind]):
        site.provider.script(model, Reply(events=OPENING[kind] + CONTENT[kind] + end))
        with pytest.raises(ERRORS, match="the stream is incomplete"):
            text_of(create(kind, site.client, model, stream=True))
        assert site.last_request()["state"] == "failed"
    assert site.health()["failures"] == 8


@in_each_format
def test_a_caller_that_stops_reading_at_the_end_pays_the_usage_once(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "hasty")
    site.provider.script(model, Reply(events=[OPENING[kind] + CONTENT[kind] + FINISH[kind], 0.3, REST[kind]]))
    worker = quorla.Worker()

    @worker.function(attempts=2, backoff="1ms")
    def skim(_: None, job: quorla.Job) -> None:
        with create(kind, job, model, stream=True) as stream:
            assert any(word in one.to_json() for one in stream for word in ('"stop"', "completed", "end_turn"))
        assert job.attempt > 1

    with site.cluster.serve(worker):
        job: Any = site.client.info(site.cluster.run(skim).id)
    assert (job["state"], Decimal(job["cost"]["amount"]), len(site.provider.of(model))) == ("succeeded", USED, 1)


def test_a_stream_that_breaks_is_settled_by_what_is_known(site: Site) -> None:
    failed = events({"type": "response.failed", "response": {**RESPONSE, "error": {"message": "overloaded"}}})
    lower_estimate = Decimal(100 * 30 + 500 * 60) / 10**6
    for kind, end, amount, estimated in [
        ("chat", CHAT_USAGE + ERROR["chat"], USED, 0),
        ("responses", failed, USED, 0),
        ("messages", "", lower_estimate, lower_estimate),
    ]:
        model = site.apply_for(kind, "brittle")
        site.provider.script(model, Reply(events=OPENING[kind] + CONTENT[kind] + end))
        with pytest.raises(ERRORS):
            text_of(create(kind, site.client, model, stream=True))
        cost = site.last_request()["cost"]
        assert [Decimal(cost["amount"]), Decimal(cost["estimated"])] == [amount, estimated], kind

    site.provider.script(model, Reply("one two", gate=threading.Event(), words=1))
    with create("messages", site.client, model, "x" * 9_000, stream=True) as stream:
        next(stream)
    assert any(site.last_request()["state"] == "cancelled" for _ in tries())
    assert site.last_request()["cost"]["input_tokens"] == 1


@in_each_format
def test_an_error_before_any_content_falls_back_and_costs_nothing(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "late")
    site.provider.script(model, Reply(events=OPENING[kind] + ERROR[kind]))
    said = list(create(kind, site.client, model, stream=True))
    assert text_of(said) == "you said: hello" and not any('"id": "r"' in one.to_json() for one in said)
    assert Decimal(site.last_request()["cost"]["amount"]) == Decimal(1 * 30 + 3 * 60) / 10**6


@in_each_format
def test_a_provider_that_shows_life_is_not_idle(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "thinker", 'idle_timeout = "700ms"')
    alive: Any = [0.05, ": keep-alive\n\n"] * 18
    site.provider.script(model, Reply(events=[OPENING[kind], 0.9, CONTENT[kind], *alive, FINISH[kind], REST[kind]]))
    assert text_of(create(kind, site.client, model, stream=True)) == "hi"
    site.provider.script(model, Reply(events=[OPENING[kind], CONTENT[kind], 30.0]))
    with pytest.raises(ERRORS, match="sent nothing for 700ms"):
        text_of(create(kind, site.client, model, stream=True))


def test_a_replay_has_the_events_of_the_original(site: Site) -> None:
    site.apply("exact")
    blocks = [{"type": "reasoning.encrypted", "index": 0, "data": data} for data in ("AAAA", "BBBB")]
    calls = [{"id": "a", "function": {"name": "find", "arguments": "{"}}, {"function": {"arguments": "}"}}]
    sent = [*(chunk(reasoning_details=[one]) for one in blocks), *(chunk(tool_calls=[one]) for one in calls)]
    site.provider.script("exact", Reply(events=events(*sent) + FINISH["chat"] + REST["chat"]))
    worker, seen = quorla.Worker(), []

    @worker.function(attempts=2, backoff="1ms")
    def listen(_: None, job: quorla.Job) -> None:
        seen.append([one.to_dict() for one in create("chat", job, "exact", stream=True)])
        assert job.attempt > 1

    with site.cluster.serve(worker):
        site.cluster.run(listen)
    assert (seen, len(site.provider.of("exact"))) == ([[*sent, chunk("stop")]] * 2, 1)


@in_each_format
def test_faults_of_the_account_fall_back_and_are_shown(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "broke", "breaker = { failures = 1 }")
    for count, (status, message, shown, alone) in enumerate([
        (402, "Insufficient Balance", "has no credit left", 402),
        (400, "Your credit balance is too low to access the Anthropic API.", "has no credit left", 400),
        (400, "API key not valid. Please pass a valid API key.", "refused the cluster's key", 400),
        (401, "no", "refused the cluster's key", 502),
        (404, "it is retired", "does not have this model", 404),
    ]):  # fmt: skip
        reply = Reply(status=status, body={"error": {"message": message, "code": status == 404 and "model_not_found"}})
        site.provider.script(model, reply)
        site.provider.script(f"{model}-2", Reply(), reply)
        assert text_of(create(kind, site.client, model)) == "you said: hello"
        with pytest.raises(STATUS_ERRORS) as raised:
            create(kind, site.client, model)
        health = site.health()
        assert (raised.value.status_code, health["failures"]) == (alone, 2 * count + 2)
        assert shown in health["last_error"]
    site.provider.script(model, Reply("Your input was flagged for violence", status=403))
    with pytest.raises(STATUS_ERRORS, match=r"403.*flagged"):
        create(kind, site.client, model)
    assert len(site.provider.of(f"{model}-2")) == 10


def test_a_provider_that_refuses_stream_options_gets_none(site: Site) -> None:
    site.apply("picky", "retries = 0")
    refusal = {"detail": [{"type": "extra_forbidden", "loc": ["body", "stream_options"]}]}
    site.provider.script("picky", lambda body: Reply(status=422, body=refusal) if "stream_options" in body else "yes")
    assert [text_of(create("chat", site.client, "picky", stream=True)) for _ in "ab"] == ["yes", "yes"]
    assert (len(site.provider.of("picky")), site.health()["failures"]) == (3, 0)
    assert site.error("picky", stream=True, stream_options={"include_usage": True}).status_code == 422


@in_each_format
def test_a_budget_counts_the_reserve_for_reasoning(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "deep", "reasoning_reserve = 30000")
    site.cluster.quorla("budget", "set", "--label", f"case={model}", "1e-2/Day")
    limit: Any = {"max_output_tokens" if kind == "responses" else "max_tokens": 5}
    with pytest.raises(STATUS_ERRORS, match=r"budget of 0\.01/day"):
        create(kind, site.client, model, extra_headers={"Quorla-Labels": f"case={model}"}, **limit)
    assert not site.provider.of(model)


@in_each_format
def test_a_refusal_reaches_its_caller_once_and_is_no_failure_of_the_provider(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "strict", "breaker = { failures = 1 }")
    error = {"code": "bio_policy", "message": "not this"}
    refusal = {"type": "response.failed", "response": {"error": error}} if kind == "responses" else {"error": error}
    for before in (OPENING[kind], OPENING[kind] + CONTENT[kind]):
        site.provider.script(model, Reply(events=before + events(refusal)))
        with pytest.raises(ERRORS) as raised:
            text_of(create(kind, site.client, model, stream=True))
        assert "bio_policy" in str(vars(raised.value)["body"])
    assert (len(site.provider.of(model)), site.provider.of(f"{model}-2"), site.health()["failures"]) == (2, [], 0)


def test_what_a_provider_reports_is_charged(site: Site) -> None:
    more = 'format = ["openai", "anthropic"]\ntier_prices = { priority = { input = 60, output = 120 } }'
    site.apply("billed", more)
    refusal = {"content": [], "stop_reason": "refusal", "usage": RESPONSE["usage"]}
    image = {"image_gen": {"input_tokens": 100, "output_tokens": 50}}
    for kind, body, amount in [
        ("responses", {**RESPONSE, "service_tier": "priority"}, 2 * USED),
        ("responses", {**RESPONSE, "tool_usage": image}, 2 * USED),
        ("messages", {**refusal, "stop_details": {"type": "refusal", "category": "bio"}}, USED),
        ("messages", {**refusal, "stop_details": {"type": "refusal", "category": "cyber"}}, Decimal(0)),
    ]:
        site.provider.script("billed", Reply(body=body))
        job: Any = site.client.info(create(kind, site.client, "billed")._request_id)
        assert Decimal((job.get("cost") or {"amount": 0})["amount"]) == amount, body


def test_each_customer_has_a_budget_in_which_the_providers_tools_need_a_reserve(site: Site) -> None:
    def search(client: str) -> None:
        labels = {"Quorla-Labels": f"client={client}"}
        create("responses", site.client, "searcher", tools=[{"type": "web_search"}], extra_headers=labels)

    site.client.set_budget("5/month", label="client=*")
    site.apply("searcher")
    with pytest.raises(openai.BadRequestError, match="tool_reserve"):
        search("ann")
    site.apply("searcher", "tool_reserve = 2")
    site.provider.script("searcher", Reply(body={**RESPONSE, "tool_usage": {"web_search": {"num_requests": 9}}}))
    search("ann")
    with pytest.raises(openai.RateLimitError, match="5/month for label client=ann"):
        search("ann")
    search("bob")
    [budget] = site.client.budgets(label="client=ann")
    assert (Decimal(budget["spent"]), len(site.provider.of("searcher"))) == (2 + USED, 2)
    site.client.remove_budget(label="client=*")


def test_a_silent_stream_gets_comments_falls_back_and_replays_its_error(site: Site) -> None:
    site.apply("quiet", "retries = 0")
    has_headers = threading.Event()
    site.provider.script("quiet", Reply("a", gate=has_headers, breaks=True))
    site.provider.script("quiet-2", Reply("not this", status=400))
    worker, seen = quorla.Worker(), []

    @worker.function(attempts=2, backoff="1ms")
    def listen(_: None, job: quorla.Job) -> None:
        stream = create("chat", job, "quiet", stream=True)
        has_headers.set()
        with pytest.raises(openai.APIError) as raised:
            text_of(stream)
        seen.append((type(raised.value), raised.value.code))
        job.step("act", lambda: None)
        assert job.attempt > 1

    with site.cluster.serve(worker):
        site.cluster.run(listen)
    assert (seen, len(site.provider.of("quiet-2"))) == ([(openai.APIError, "on_demand")] * 2, 1)


def test_embeddings_fall_back_only_to_the_same_model(site: Site) -> None:
    site.provider.script("near", Reply(status=500))
    site.apply("near", "retries = 0")
    with pytest.raises(openai.InternalServerError, match="near-2 is another model"):
        site.llm.embeddings.create(model="near", input="a")
    site.apply("near", "same_embeddings = true")
    site.provider.script("near", Reply(body={"data": [{"embedding": [1]}]}))
    assert site.llm.embeddings.create(model="near", input=["a", "b"]).model == "near-2", "one vector was missing"
    site.file.write_text('name = "models"\n' + site.provider.table("twin") + site.provider.table("twin", more=""))
    site.cluster.quorla("apply", site.file, "--wait")
    site.provider.script("twin", Reply(status=401), Reply())
    assert site.llm.embeddings.create(model="twin", input="a").data


def test_the_charge_of_a_node_that_has_died_becomes_an_estimate(tmp_path: Path) -> None:
    with Provider() as provider, Cluster(nodes=3) as cluster:
        (tmp_path / "models.toml").write_text('name = "models"\n' + provider.table("doomed"))
        cluster.quorla("apply", str(tmp_path / "models.toml"))
        provider.script("doomed", Reply("one two", gate=threading.Event(), words=1))
        *others, doomed = cluster.nodes()
        client = quorla.Client(others, cluster.token)
        client.set_budget("5/day")
        with create("chat", quorla.Client(doomed, cluster.token), "doomed", stream=True):
            [before] = client.budgets()
            os.kill(cluster.nodes()[doomed], signal.SIGKILL)
        assert Decimal(before["reserved"]) > 0
        assert any(Decimal(next(client.budgets())["reserved"]) == 0 for _ in tries())
        assert next(client.budgets())["spent"] == before["spent"]
