"""The adapter for Pydantic AI."""

from __future__ import annotations

import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from agent_site import DIRECT, MCP_SERVER, calls, in_memory, names, refusal, site
from fastmcp.client.transports import StdioTransport
from pydantic_ai import Agent, ApprovalRequired, BinaryContent, ModelRetry, RunContext, TextOutput, Tool, ToolReturn
from pydantic_ai.mcp import MCPToolset
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.providers.openai import OpenAIProvider
from pydantic_ai.realtime.openai import OpenAIRealtimeModel

from quorla import AsyncJob, Job
from quorla.frameworks.pydantic_ai import durable
from quorla.testing import ToolCall


@dataclass
class Ticket:
    number: int


def mail(sent: list[str], **options: Any) -> Tool[Any]:
    def send_mail(to: str) -> str:
        sent.append(to)
        return "sent"

    return Tool(send_mail, **options)


def running(agent: Agent[Any, Any], **options: Any) -> Any:
    async def run(job: AsyncJob) -> Any:
        return (await agent.run("Hello", deps=job, capabilities=[durable(job, **options)])).output

    return run


@pytest.mark.parametrize(
    ("how", "model", "path"),
    [
        ("streamed", "openai:smart", "/v1/responses"),
        ("streamed", "anthropic:smart", "/v1/messages"),
        ("synchronous", "openai-chat:smart", "/v1/chat/completions"),
    ],
)
def test_only_the_approved_calls_run(how: str, model: str, path: str) -> None:
    async def streamed(job: AsyncJob) -> str:
        async with agent.run_stream("Hello", capabilities=[durable(job)]) as result:
            return "".join([text async for text in result.stream_text(delta=True)])

    def synchronous(job: Job) -> str:
        return agent.run_sync("Hello", capabilities=[durable(job)]).output

    sent: list[str] = []
    agent = Agent(model, tools=[mail(sent, requires_approval=True)])
    replies = [calls(("send_mail", {"to": "ann"}), ("send_mail", {"to": "bob"})), "All done"]
    run = site().run(streamed if how == "streamed" else synchronous, replies, ["no", "yes"])
    assert (run.result, sent, site().paths(), DIRECT.requests) == ("All done", ["bob"], {path}, [])
    assert "has denied" in site().told()


@pytest.mark.parametrize("ids", ["call_0", ""])
def test_calls_are_told_apart_if_their_ids_repeat_or_are_missing(ids: str) -> None:
    sent: list[str] = []
    agent = Agent(FallbackModel("openai-chat:smart", "openai-chat:other"), tools=[mail(sent)])
    replies = [calls(("send_mail", {"to": to}), ids=ids) for to in ["ann", "ann", "bob"]]
    assert (site().run(running(agent), [*replies, "Done"]).result, sent) == ("Done", ["ann", "ann", "bob"])


def test_retries_late_approvals_and_files_are_replayed() -> None:
    agent, runs = Agent("openai:smart"), []

    @agent.tool
    def odd(context: RunContext[Any], kind: str) -> Any:
        runs.append(kind)
        if kind == "retry":
            raise ModelRetry("try another kind")
        if kind == "guarded" and not context.tool_call_approved:
            raise ApprovalRequired
        image = BinaryContent(b"\x89PNG", media_type="image/png")
        rich = ToolReturn("see below", content=["a remark", image])
        return {"file": image, "rich": rich, "guarded": [{1, 2}, b"\xff\x00"]}[kind]

    replies = [calls(*(("odd", {"kind": kind}) for kind in ["retry", "file", "rich", "guarded"])), "Done"]
    assert site().run(running(agent), replies, ["yes"]).result == "Done"
    assert sorted(runs) == ["file", "guarded", "guarded", "retry", "rich"]
    for told in ["try another kind", "a remark", "[1,2]", "_wA="]:
        assert told in site().told()
    assert site().told().count("data:image/png;base64,iVBORw==") == 2


@pytest.mark.parametrize("is_recorded", [True, False])
def test_an_agent_in_a_tool_is_one_step_or_has_its_own(is_recorded: bool) -> None:
    sent: list[str] = []
    writer = Agent("openai:smart", tools=[mail(sent, requires_approval=not is_recorded)])
    agent = Agent("openai:smart", deps_type=AsyncJob)

    @agent.tool
    async def write(context: RunContext[AsyncJob]) -> str:
        return (await writer.run("Write", capabilities=[durable(context.deps)])).output

    replies = [calls(("write", {})), calls(("send_mail", {"to": "ann"})), "Written", "Done"]
    run = site().run(running(agent, unrecorded=[] if is_recorded else ["write"]), replies, ["yes"] * (not is_recorded))
    assert (run.result, sent, DIRECT.requests) == ("Done", ["ann"], [])
    assert names(run) == (["tool/write"] if is_recorded else ["Run send_mail?", "tool/send_mail"])


def test_the_tools_of_an_mcp_server_are_steps(tmp_path: Path) -> None:
    server = StdioTransport(sys.executable, [MCP_SERVER, str(tmp_path / "sent")], keep_alive=False)
    agent = Agent("openai:smart", toolsets=[MCPToolset(server, init_timeout=60)])
    run = site().run(running(agent), [calls(("send_mail", {"to": "ann"})), "Done"])
    assert (names(run), (tmp_path / "sent").read_text()) == (["tool/send_mail"], "ann\n")


def test_a_tool_whose_result_is_no_json_is_not_repeated() -> None:
    def odd() -> Any:
        runs.append(object())
        return runs

    runs: list[object] = []
    run = site().run(running(Agent("openai:smart", tools=[odd])), [calls(("odd", {}))])
    assert ("write the result" in refusal(run), len(runs)) == (True, 1)


def test_a_model_of_another_format_is_refused() -> None:
    assert "can't use the model TestModel" in refusal(site().run(running(Agent("test")), []))


def test_what_a_tool_enqueues_is_in_each_attempt() -> None:
    def look(context: RunContext[Any], number: int) -> str:
        context.enqueue(f"Order {number} is late.")
        context.enqueue(f"Apologise for {number}.", priority="when_idle")
        return "found"

    sent: list[str] = []
    agent = Agent("openai-chat:smart", tools=[look, mail(sent)])
    looks = [ToolCall("look", {"number": number}) for number in [1, 2]]
    run, model = in_memory(running(agent), looks, ToolCall("send_mail", {"to": "ann"}), "Done", "Sorry")
    assert (run.result, sent, len(model.calls)) == ("Sorry", ["ann"], 4)
    told = [message["content"] for message in model.calls[-1]["messages"] if message["role"] == "user"]
    assert told == ["Hello", "Order 1 is late.", "Order 2 is late.", "Apologise for 1.", "Apologise for 2."]


def test_other_changes_that_a_tool_makes_to_its_run_are_refused() -> None:
    def shorten(context: RunContext[Any]) -> None:
        context.request_compaction()

    run, _ = in_memory(running(Agent("openai:smart", tools=[shorten])), ToolCall("shorten"), "Done")
    assert "can't record ctx.request_compaction in the tool shorten" in refusal(run.wait())


@pytest.mark.parametrize("mode", ["tool", "text"])
def test_an_output_function_acts_once(mode: str) -> None:
    def open_ticket(title: str) -> Ticket:
        titles.append(title)
        if title == "vague":
            raise ModelRetry("say more")
        return Ticket(len(titles))

    async def run(job: AsyncJob) -> Any:
        ticket = await running(agent)(job)
        return [repr(ticket), await job.ask("Close?")]

    titles: list[str] = []
    agent = Agent("openai:smart", output_type=open_ticket if mode == "tool" else TextOutput(open_ticket))
    answers = [ToolCall("final_result", {"title": one}) if mode == "tool" else one for one in ["vague", "clear"]]
    done, model = in_memory(run, *answers)
    done.answer("no")
    assert (done.result, titles, len(model.calls)) == (["Ticket(number=2)", "no"], ["vague", "clear"], 2)
    assert "say more" in str(model.calls[1])


def test_an_output_function_can_request_steps() -> None:
    async def confirm(context: RunContext[AsyncJob], text: str) -> str:
        return await context.deps.ask(text)

    run, _ = in_memory(running(Agent("openai:smart", deps_type=AsyncJob, output_type=TextOutput(confirm))), "Fine?")
    run.answer("yes")
    assert (run.result, names(run)) == ("yes", ["Fine?"])


def test_a_change_of_deps_is_refused() -> None:
    def count(context: RunContext[Ticket]) -> None:
        context.deps.number += 1

    async def run(job: AsyncJob) -> Any:
        agent = Agent("openai:smart", deps_type=Ticket, tools=[count])
        return (await agent.run("Hello", deps=Ticket(1), capabilities=[durable(job)])).output

    assert "number has changed while the tool count" in refusal(in_memory(run, ToolCall("count"), "Done")[0].wait())


def test_the_usage_of_agents_in_parallel_tools_and_in_an_output_function_counts_in_a_replay() -> None:
    async def write(context: RunContext[AsyncJob], text: str) -> str:
        return (await Agent("openai:smart").run(text, usage=context.usage, capabilities=[durable(context.deps)])).output

    async def run(job: AsyncJob) -> list[int]:
        agent = Agent("openai:smart", deps_type=AsyncJob, tools=[write], output_type=TextOutput(write))
        usage = (await agent.run("Hello", deps=job, capabilities=[durable(job)])).usage
        return [usage.requests, usage.output_tokens]

    assert in_memory(run, [ToolCall("write", {"text": text}) for text in "ab"], "Two words")[0].result == [5, 8]


def test_a_realtime_session_is_refused() -> None:
    async def run(job: AsyncJob) -> None:
        model = OpenAIRealtimeModel("gpt-realtime", provider=OpenAIProvider(base_url=DIRECT.url))
        async with Agent().realtime(model, capabilities=[durable(job)]).session():
            pass

    assert "can't record a realtime session" in refusal(in_memory(run)[0].wait())
