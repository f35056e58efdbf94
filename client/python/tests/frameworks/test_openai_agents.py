"""The adapter for OpenAI's Agents SDK."""

from __future__ import annotations

import asyncio
import datetime
import sys
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import agents
import openai
import pytest
from agent_site import DIRECT, MCP_SERVER, calls, in_memory, names, refusal, site
from agents import Agent, RunContextWrapper, Runner, function_tool, handoff
from agents.mcp import MCPServerStdio
from agents.realtime import RealtimeAgent, RealtimeRunner
from agents.testing import ScriptedModel
from provider import Reply

from quorla import AsyncJob, Failure, Job, Worker
from quorla.frameworks.openai_agents import durable
from quorla.testing import ToolCall


@dataclass
class Order:
    day: datetime.date


def mail(sent: list[str], needs_approval: Any = False) -> agents.FunctionTool:
    @function_tool(needs_approval=needs_approval)
    def send_mail(to: str) -> str:
        sent.append(to)
        return "sent"

    return send_mail


def says(item: dict[str, Any]) -> Reply:
    """A response with this one item."""
    head = {"id": "resp_1", "object": "response", "created_at": 0, "model": "smart", "status": "completed"}
    return Reply(body={**head, "output": [item]})


def running(agent: Agent[Any], **options: Any) -> Any:
    async def run(job: AsyncJob) -> Any:
        with durable(job, **options):
            return (await Runner.run(agent, "Hello", context=job)).final_output

    return run


@pytest.mark.parametrize("how", ["streamed", "synchronous"])
def test_only_the_approved_calls_run(how: str) -> None:
    async def is_foreign(_context: Any, arguments: dict[str, Any], _id: str) -> bool:
        return bool(arguments["to"] != "us")

    async def streamed(job: AsyncJob) -> Any:
        with durable(job):
            result = Runner.run_streamed(agent, "Hello")
        return "".join([getattr(getattr(event, "data", None), "delta", "") async for event in result.stream_events()])

    def synchronous(job: Job) -> Any:
        with durable(job):
            return Runner.run_sync(agent, "Hello").final_output

    sent: list[str] = []
    agent = Agent(name="support", model="smart", tools=[mail(sent, is_foreign)])
    replies = [calls(("send_mail", {"to": "us"}), ("send_mail", {"to": "ann"})), calls(("send_mail", {"to": "bob"}))]
    run = site().run(streamed if how == "streamed" else synchronous, [*replies, "All done"], ["yes", "no"])
    assert run.result.endswith("All done")
    assert sent == ["us", "ann"]
    assert "has denied" in site().told()


def test_handoffs_and_agents_as_tools_have_steps_and_questions() -> None:
    sent: list[str] = []
    chat = agents.OpenAIChatCompletionsModel("smart", openai.AsyncOpenAI())
    writer = Agent(name="writer", model=chat, tools=[mail(sent, True)])
    own_config = agents.RunConfig(workflow_name="writing")
    billing = Agent(name="billing", model="smart", tools=[writer.as_tool("write", "Writes.", run_config=own_config)])
    triage = Agent(name="triage", model="smart", tools=[mail(sent)], handoffs=[billing])
    billing.handoffs.append(handoff(triage))
    tools: Any = [("transfer_to_billing", {}), ("write", {"input": "Tell Ann"}), ("send_mail", {"to": "ann"})]
    back = [calls(("transfer_to_triage", {})), calls(("send_mail", {"to": "bob"}))]
    run = site().run(running(triage), [*map(calls, tools), "Written", *back, "Done"], ["yes"])
    assert (run.result, sent, DIRECT.requests) == ("Done", ["ann", "bob"], [])
    assert names(run) == ["Run send_mail?", "tool/send_mail", "tool/send_mail"]
    assert site().paths() == {"/v1/responses", "/v1/chat/completions"}


def test_the_model_gets_the_same_errors_and_odd_results_in_a_replay() -> None:
    runs = []

    @function_tool(timeout=0.5)
    async def odd(kind: str) -> Any:
        runs.append(kind)
        await asyncio.sleep(60 if kind == "slow" else 0)
        image = agents.ToolOutputImage(image_url="data:image/png;base64,AAAA")
        return {"object": object(), "order": Order(datetime.date(2027, 3, 1)), "image": image}[kind]

    kinds = ["object", "order", "image", "error", "slow"]
    replies = [calls(*(("odd", {"kind": kind}) for kind in kinds), ("odd", {"wrong": 1})), "Done"]
    run = site().run(running(Agent(name="odd", model="smart", tools=[odd])), replies)
    assert (run.result, sorted(runs)) == ("Done", sorted(kinds))
    for told in ["<object object", "Order(day=datetime.date(2027, 3, 1))", "input_image", "An error occ", "timed out"]:
        assert told in site().told()


def test_an_error_that_ends_the_run_is_tried_again() -> None:
    failures = [OSError("the line is busy")]

    @function_tool(failure_error_function=None)
    def dial() -> str:
        if failures:
            raise failures.pop()
        return "connected"

    agent = Agent(name="caller", model="smart", tools=[dial], tool_use_behavior="stop_on_first_tool")
    assert site().run(running(agent), [calls(("dial", {}))]).result == "connected"


def test_a_failure_of_a_tool_keeps_its_type_and_its_word_on_retries() -> None:
    @function_tool(failure_error_function=None)
    def pay() -> str:
        raise Failure("the card is stolen", type="Stolen", retry=False)

    failure = site().run(running(Agent(name="payer", model="smart", tools=[pay])), [calls(("pay", {}))]).failure
    assert failure and (failure.type, failure.retry) == ("Stolen", False)


def test_only_an_unrecorded_tool_requests_steps_itself() -> None:
    @function_tool
    async def consult(context: RunContextWrapper[AsyncJob]) -> str:
        return await context.context.ask("Which colour?")

    agent = Agent(name="painter", model="smart", tools=[consult])
    run = site().run(running(agent, unrecorded=["consult"]), [calls(("consult", {})), "Done"], ["green"])
    assert (names(run), "green" in site().told()) == (["Which colour?"], True)
    assert "Name its tool in unrecorded=" in refusal(site().run(running(agent), [calls(("consult", {}))]))


def test_a_question_without_an_answer_in_time_is_denied() -> None:
    sent: list[str] = []
    agent = Agent(name="support", model="smart", tools=[mail(sent, True)])
    run = site().run(running(agent, within="1s"), [calls(("send_mail", {"to": "ann"})), "Done"])
    assert (run.result, sent) == ("Done", [])


@pytest.mark.parametrize("unrecorded", [[], ["postpone"]])
def test_only_an_unrecorded_tool_changes_the_context(unrecorded: list[str]) -> None:
    async def run(job: AsyncJob) -> str:
        @function_tool
        async def postpone(context: RunContextWrapper[Order]) -> None:
            await asyncio.sleep(0.05)  # The other tool begins.
            context.context.day += datetime.timedelta(1)
            is_changed.set()

        @function_tool
        async def look() -> None:
            await is_changed.wait()

        order, is_changed = Order(datetime.date(2027, 3, 1)), asyncio.Event()
        with durable(job, unrecorded=unrecorded):
            await Runner.run(Agent(name="support", model="smart", tools=[postpone, look]), "Hello", context=order)
        return str(order.day)

    done, _ = in_memory(run, [ToolCall("look"), ToolCall("postpone")], "Done")
    if unrecorded:
        assert done.result == "2027-03-02"
    else:
        assert "day has changed while the tool" in refusal(done.wait())


def test_a_session_gets_each_item_once(tmp_path: Path) -> None:
    async def run(job: AsyncJob) -> None:
        with durable(job):
            await Runner.run(agent, "Hello", session=session)

    session = agents.SQLiteSession("ann", tmp_path / "sessions")
    agent = Agent(name="support", model="smart", tools=[mail([], True)])
    site().run(run, [calls(("send_mail", {"to": "ann"})), "Done"], ["yes"])
    site().run(run, ["Done again"])
    items: Any = asyncio.run(session.get_items())
    kinds = ["user", "function_call", "function_call_output", "assistant", "user", "assistant"]
    assert [item.get("role") or item["type"] for item in items] == kinds


def test_the_tools_of_an_mcp_server_are_steps(tmp_path: Path) -> None:
    async def connected(job: AsyncJob) -> Any:
        async with server:
            return await running(Agent(name="support", model="smart", mcp_servers=[server]))(job)

    command: Any = {"command": sys.executable, "args": [MCP_SERVER, str(tmp_path / "sent")]}
    server = MCPServerStdio(command, require_approval="always", client_session_timeout_seconds=60)
    done = site().run(connected, [calls(("send_mail", {"to": "ann"})), "Done"], ["yes"])
    assert (names(done), (tmp_path / "sent").read_text()) == (["Run send_mail?", "tool/send_mail"], "ann\n")


def test_what_would_not_be_durable_is_refused() -> None:
    shell = Agent(name="shell", model="smart", tools=[agents.ShellTool(executor=lambda _: "")])
    assert "Name 'shell' in unrecorded=" in refusal(site().run(running(shell), []))
    foreign = Agent(name="foreign", model=ScriptedModel([]))
    outer = Agent(name="outer", model="smart", tools=[foreign.as_tool("inner", "Has its errors told to the model.")])
    run = site().run(running(outer), [calls(("inner", {"input": "Hello"}))])
    assert "can't use the model ScriptedModel" in refusal(run)


@pytest.mark.parametrize("owner", ["agent", "run"])
def test_a_call_that_a_guardrail_has_blocked_does_not_run_in_the_replay(owner: str) -> None:
    @agents.input_guardrail
    async def fraud(*_: Any) -> agents.GuardrailFunctionOutput:
        checks.append(None)
        for _turn in range(20 if len(checks) > 1 else 0):
            await asyncio.sleep(0.02)  # A model that runs beside it wins.
        return agents.GuardrailFunctionOutput(None, tripwire_triggered=True)

    async def run(job: AsyncJob) -> Any:
        with durable(job), suppress(agents.InputGuardrailTripwireTriggered):
            return (await Runner.run(agent, "Hello", run_config=config)).final_output
        return await job.ask("What now?")

    sent: list[str] = []
    checks: list[None] = []
    agent = Agent(name="support", model="smart", tools=[mail(sent)], input_guardrails=[fraud] * (owner == "agent"))
    config = agents.RunConfig(input_guardrails=[fraud] * (owner == "run"))
    done, model = in_memory(run, ToolCall("send_mail", {"to": "ann"}), "Done")
    done.answer("nothing")
    assert (done.result, sent, model.calls) == ("nothing", [], [])


def test_a_session_gets_the_context_that_names_its_tenant() -> None:
    class Tenants:
        session_id = "chat"
        session_settings: agents.SessionSettings | None = None

        async def get_items(self, limit: int | None = None, wrapper: Any = None) -> list[Any]:
            return list(stored[wrapper and wrapper.context])

        async def add_items(self, items: list[Any], wrapper: Any = None) -> None:
            stored[wrapper and wrapper.context] += items

        async def pop_item(self, wrapper: Any = None) -> Any:
            return stored[wrapper and wrapper.context].pop()

        async def clear_session(self, wrapper: Any = None) -> None:
            stored[wrapper and wrapper.context].clear()

    async def run(job: AsyncJob) -> None:
        with durable(job):
            for tenant in ["ann", "bob"]:
                await Runner.run(
                    Agent(name="support", model="smart"), f"I am {tenant}", context=tenant, session=Tenants()
                )

    stored: dict[str, list[Any]] = defaultdict(list)
    done, model = in_memory(run)
    assert (done.result, [len(body["input"]) for body in model.calls]) == (None, [1, 1])
    assert {tenant: len(items) for tenant, items in stored.items()} == {"ann": 2, "bob": 2}


def test_the_approvals_of_hosted_and_local_tools_are_questions() -> None:
    def execute(request: Any) -> str:
        commands.extend(request.data.action.commands)
        return "removed"

    commands: list[str] = []
    hosted = agents.HostedMCPTool({"type": "mcp", "server_label": "shop", "server_url": DIRECT.url})
    shell = agents.ShellTool(executor=execute, needs_approval=True)
    agent = Agent(name="support", model="smart", tools=[hosted, shell])
    refund = {
        "type": "mcp_approval_request",
        "id": "mcpr_1",
        "server_label": "shop",
        "name": "refund",
        "arguments": "{}",
    }
    remove = {"type": "shell_call", "id": "sh_1", "call_id": "1", "status": "completed", "action": {"commands": ["rm"]}}
    run = site().run(running(agent, unrecorded=["shell"]), [says(refund), says(remove), "Done"], ["yes", "no"])
    assert (run.result, names(run), commands) == ("Done", ["Run refund?", "Run shell?"], [])
    assert '"approve": true' in site().told()
    assert "has denied" in site().told()


def test_a_realtime_session_is_refused() -> None:
    async def run(job: AsyncJob) -> None:
        with durable(job):
            runner = RealtimeRunner(RealtimeAgent(name="support"))
            async with await runner.run(model_config={"url": DIRECT.url.replace("http", "ws")}):
                pass

    assert "can't record a realtime session" in refusal(in_memory(run)[0].wait())


def test_a_trial_finds_a_tool_and_its_approval_whatever_the_id_of_the_call() -> None:
    sent: list[str] = []
    agent = Agent(name="a", model="smart", tools=[mail(sent, needs_approval=True)])
    worker, cluster, ask = Worker(), site().cluster, running(agent)

    @worker.function(trials=True)
    async def tried(_: None, job: AsyncJob) -> Any:
        return await ask(job)

    site().script(calls(("send_mail", {"to": "ann"})), "Done", calls(("send_mail", {"to": "ann"})), "Done")
    with cluster.serve(worker):
        run = cluster.start(tried)
        run.question().answer("yes")
        assert run.result == "Done"
        assert '"same"' in cluster.quorla("job", "trial", "--function", "tried", "-o", "json")
    assert sent == ["ann"] and len(site().provider.requests) == 4
