"""Responses and Anthropic's messages, with the stock clients, in a real cluster and in the one in memory."""

from __future__ import annotations

import json
import re
import uuid
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import anthropic
import openai
import pytest
from cluster import PROGRAM, fetch
from model_site import KEY, STATUS_ERRORS, Site, create, says, text_of
from provider import Provider, Reply

import quorla
from quorla.testing import Cluster, DevCluster, ModelError, ToolCall

BOTH = 'format = ["openai", "anthropic"]'
NEW_FORMATS = ["responses", "messages"]
CALLS: list[tuple[str, Any]] = [("find", {"order": 7}), ("mail", {"to": "ann"})]


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Provider() as provider, DevCluster(program=PROGRAM) as cluster:
        yield Site(cluster, provider, tmp_path_factory.mktemp("formats"))


@pytest.mark.parametrize("kind", NEW_FORMATS)
def test_the_stock_client_gets_answers_and_streams_with_their_costs(site: Site, kind: str) -> None:
    model = site.apply_for(kind, "smart")
    said = create(kind, site.client, model, "a b", extra_body={"x": [1]})
    assert (text_of(said), said.to_dict()["own_field"]) == ("you said: a b", "kept")
    assert (site.provider.requests[-1].body["x"], site.provider.requests[-1].key) == ([1], KEY)
    assert text_of(create(kind, site.client, model, "a b", stream=True)) == "you said: a b"
    jobs: list[Any] = [site.client.info(said._request_id), site.last_request()]
    for job in jobs:
        assert (Decimal(job["cost"]["amount"]), job["cost"]["estimated"]) == (Decimal(2 * 30 + 4 * 60) / 10**6, "0")
        page = site.page(f"/console/job?id={job['id']}")
        assert re.search(r">assistant<.*>you said: a b<.*>user<.*>a b<", page, re.DOTALL)


def test_anthropic_gets_its_headers_and_counts_tokens_for_nothing(site: Site) -> None:
    site.apply("counted", BOTH)
    claude = anthropic.Anthropic(**site.client.anthropic)
    claude.beta.messages.create(model="counted", messages=says("a"), max_tokens=9, betas=["one", "two"])
    headers = site.provider.requests[-1].headers
    assert (headers["anthropic-beta"], headers["x-api-key"]) == ("one,two", KEY) and headers["anthropic-version"]
    site.client.set_budget("0/day", label="case=count")
    counted = claude.messages.count_tokens(
        model="counted", messages=says("a b c"), extra_headers={"Quorla-Labels": "case=count"}
    )
    assert (counted.input_tokens, [model.id for model in claude.models.list()]) == (3, ["counted"])
    assert "openai, anthropic" in site.cluster.quorla("model", "list") + site.page("/console/models")
    with pytest.raises(anthropic.AuthenticationError) as raised:
        claude.with_options(api_key="sk-ant-other").messages.create(model="counted", messages=[], max_tokens=1)
    assert raised.value.response.json()["type"] == "error"

    body = json.dumps({"model": "counted", "messages": says("hi"), "max_tokens": 9})
    curl = f'curl -sSf -H "x-api-key: $ANTHROPIC_API_KEY" -d \'{body}\' "$ANTHROPIC_BASE_URL/v1/messages?beta=true"'
    assert "you said: hi" in site.cluster.quorla("job", "run", "--anthropic", "--", "sh", "-c", curl)
    assert site.last_request()["step_of"]


def test_a_request_goes_only_to_providers_of_its_format(site: Site) -> None:
    tables = [site.provider.table("mixed", one, f'format = "{one}"') for one in ("chat", "anthropic", "responses")]
    site.file.write_text("\n".join(['name = "models"', *tables, site.provider.table("old", more='format = "chat"')]))
    site.cluster.quorla("apply", site.file, "--wait")
    asked = [create(kind, site.client, "mixed").model for kind in ("chat", "messages", "responses")]
    assert asked == ["chat", "anthropic", "responses"]
    for kind, hint in [("messages", 'format = "anthropic"'), ("responses", "set_default_openai_api")]:
        with pytest.raises(STATUS_ERRORS, match=hint):
            create(kind, site.client, "old")

    site.apply("silent")
    for model in ("silent", "silent-2"):
        site.provider.script(model, Reply(status=404, body={"detail": "Not Found"}))
    with pytest.raises(openai.BadRequestError, match=r"silent answered 404.*OpenAIChatModel"):
        create("responses", site.client, "silent")


def test_providers_store_nothing_and_a_reference_works_only_in_its_team(site: Site) -> None:
    site.cluster.quorla("team", "create", "shop")
    site.apply("stateless", top='teams = { shop = ["stateless"] }')
    site.provider.script("stateless", Reply(tools=CALLS, reasons=True), Reply())
    first = site.llm.responses.create(model="stateless", input="go")
    references: Any = [{"type": "item_reference", "id": item.id} for item in first.output]
    site.llm.responses.create(model="stateless", input=references)
    sent = site.provider.of("stateless")
    assert [one.body["store"] for one in sent] == [False, False]
    assert sent[1].body["input"] == first.to_dict()["output"]
    shop = quorla.Client(site.cluster.url, site.cluster.quorla("token", "create", "--team", "shop").strip())
    with pytest.raises(openai.BadRequestError, match="store: false"):
        openai.OpenAI(**shop.openai).responses.create(model="stateless", input=references)
    with pytest.raises(openai.BadRequestError, match="whole conversation"):
        site.llm.responses.create(model="stateless", input="more", previous_response_id=first.id)
    with pytest.raises(openai.NotFoundError, match="store nothing"):
        site.llm.responses.retrieve(first.id)
    with pytest.raises(Exception, match="426"):
        fetch(f"{site.cluster.url}/v1/responses", site.cluster.token)
    assert len(site.provider.of("stateless")) == 2


def talker(seen: list[Any]) -> tuple[quorla.Worker, Any]:
    """Makes four requests in each attempt, each time with another session id. The very first attempt fails."""
    worker = quorla.Worker()

    @worker.function(attempts=2, backoff="1ms")
    def talk(_: None, job: quorla.Job) -> list[Any]:
        llm, claude = openai.OpenAI(**job.openai), anthropic.Anthropic(**job.anthropic)
        session = str(uuid.uuid4())
        with llm.responses.stream(model="smart", input="?", prompt_cache_key=session) as stream:
            output: Any = stream.get_final_response().output
        with claude.messages.stream(
            model="smart", messages=says("?"), max_tokens=9, metadata={"user_id": session}
        ) as streamed:
            blocks: Any = streamed.get_final_message().content
        texts = [text_of(create(kind, job, "smart", stream=kind == "messages")) for kind in NEW_FORMATS]
        seen.append([[one.to_dict() for one in (*output, *blocks)], texts])
        assert len(seen) > 1
        calls = [(one.name, json.loads(one.arguments)) for one in output if one.type == "function_call"]
        return [calls, [(one.name, one.input) for one in blocks if one.type == "tool_use"], texts]

    return worker, talk


RESULT = json.loads(json.dumps([CALLS, CALLS, ["in two", "in two"]]))


def test_a_function_pays_once_and_its_export_is_replayed_in_memory(site: Site, tmp_path: Path) -> None:
    site.apply("smart", BOTH)
    site.provider.script("smart", *[Reply(tools=CALLS, reasons=True)] * 2, "in two")
    seen: list[Any] = []
    worker, talk = talker(seen)
    with site.cluster.serve(worker):
        run = site.cluster.run(talk)
    assert (run.result, len(site.provider.of("smart"))) == (RESULT, 4)
    page = site.page(f"/console/job?id={site.steps(run.id)[1]['id']}")
    assert "mail({" in page and "quorla_events" not in page
    (tmp_path / "talk.json").write_text(site.cluster.quorla("job", "export", run.id))
    Cluster(talker(seen)[0]).replay(tmp_path / "talk.json")
    assert len(seen) > 2 and all(one == seen[0] for one in seen)


def test_the_cluster_in_memory_serves_both_formats() -> None:
    seen: list[Any] = []
    worker, talk = talker(seen)
    cluster = Cluster(worker)
    model = cluster.model("smart", *[[ToolCall(*call) for call in CALLS]] * 2, "in two")
    assert (cluster.run(talk).result, len(model.calls), seen[0]) == (RESULT, 4, seen[1])
    claude = anthropic.Anthropic(**cluster.client.anthropic)
    assert claude.messages.count_tokens(model="smart", messages=says("a")).input_tokens > 0
    with pytest.raises(openai.BadRequestError, match="previous_response_id"):
        create("responses", cluster.client, "smart", previous_response_id="r")
    llm = openai.OpenAI(**cluster.client.openai)
    assert llm.responses.input_tokens.count(model="smart", input="a").input_tokens > 0
    assert [item.type for item in llm.responses.compact(model="smart", input="a").output] == ["compaction"]


@pytest.mark.parametrize("kind", ["chat", *NEW_FORMATS])
def test_the_refusal_of_a_budget_is_final_for_the_job(kind: str) -> None:
    worker = quorla.Worker()

    @worker.function(attempts=3, backoff="1ms")
    def ask(_: None, job: quorla.Job) -> None:
        create(kind, job, "smart")

    for code, requests in [("budget_exceeded", 1), ("rate_limit_exceeded", 3)]:
        cluster = Cluster(worker)
        model = cluster.model("smart", ModelError(429, "no", code))
        assert (cluster.run(ask).state, len(model.calls)) == ("failed", requests)


@pytest.mark.parametrize("is_async", [False, True])
def test_an_error_that_ends_a_stream_is_replayed_once_the_function_has_acted_on_it(is_async: bool) -> None:
    worker = quorla.Worker()

    @worker.function(attempts=2, backoff="1ms")
    def plain(_: None, job: quorla.Job) -> None:
        with pytest.raises(anthropic.APIError):
            text_of(create("messages", job, "smart", stream=True))
        job.step("apologize", lambda: None)
        assert job.attempt > 1

    @worker.function(attempts=2, backoff="1ms")
    async def awaiting(_: None, job: quorla.AsyncJob) -> None:
        stream = await openai.AsyncOpenAI(**job.openai).responses.create(model="smart", input="?", stream=True)
        with pytest.raises(openai.APIError):
            await stream.__anext__()
        await job.step("apologize", lambda: None)
        assert job.attempt > 1

    error = ModelError(400, "not this", "bio_policy")
    error._is_in_stream = True
    cluster = Cluster(worker)
    model = cluster.model("smart", error, "fine")
    function: Any = awaiting if is_async else plain
    assert (cluster.run(function).state, len(model.calls)) == ("succeeded", 1)


def test_responses_are_counted_and_compacted(site: Site) -> None:
    site.apply("long")
    usage = {"input_tokens": 100, "output_tokens": 50}
    compacted = {"output": [{"type": "compaction", "id": "c", "encrypted_content": "x"}], "usage": usage}
    site.provider.script("long", Reply(body={"input_tokens": 7}), Reply(body=compacted))
    assert site.llm.responses.input_tokens.count(model="long", input="a").input_tokens == 7
    assert site.llm.responses.compact(model="long", input="a").output[0].id == "c"
    assert [one.path for one in site.provider.of("long")] == ["/v1/responses/input_tokens", "/v1/responses/compact"]
    assert Decimal(site.last_request()["cost"]["amount"]) == Decimal(100 * 30 + 50 * 60) / 10**6


def test_a_container_is_only_for_the_job_or_key_that_got_it(site: Site) -> None:
    model = site.apply_for("messages", "coder", "retries = 0")
    made = {"content": [], "stop_reason": "end_turn", "container": {"id": "container_1"}}
    worker = quorla.Worker()

    @worker.function(attempts=1)
    def code(container: str, job: quorla.Job) -> str:
        more = {"container": container} if container else {}
        tools = [{"type": "code_execution_20260521", "name": "code_execution"}]
        return str(create("messages", job, model, tools=tools, **more).container.id)

    site.provider.script(model, Reply(body=made), Reply(body=made), Reply(status=500))
    with site.cluster.serve(worker):
        own = site.cluster.run(code, "", key="ann").result
        assert site.cluster.run(code, own, key="ann").result == own
        assert site.provider.requests[-1].body["container"] == "container_1"
        for container, key in [(own, "bob"), ("container_1", "ann"), (own, "ann")]:
            assert site.cluster.run(code, container, key=key).state == "failed"
    assert (len(site.provider.of(model)), site.provider.of(f"{model}-2")) == (3, [])
