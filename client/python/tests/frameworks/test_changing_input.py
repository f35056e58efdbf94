"""Agents whose instructions or input differ in each attempt repeat no effect."""

from __future__ import annotations

import itertools
from typing import Any

import agents
import pydantic_ai
import pytest
from agent_site import calls, in_memory, site
from langchain.agents import create_agent
from langgraph.func import entrypoint, task

import quorla
from quorla.frameworks import langgraph, openai_agents
from quorla.frameworks import pydantic_ai as pydantic_adapter

clock = itertools.count()
refunds: list[int] = []


def refund(order: int) -> str:
    """Pays an order back."""
    refunds.append(order)
    return "refunded"


async def with_agents_sdk(job: quorla.AsyncJob) -> Any:
    tools: Any = [agents.function_tool(refund)]
    agent = agents.Agent(name="support", model="smart", instructions=f"It is {next(clock)}", tools=tools)
    with openai_agents.durable(job):
        return (await agents.Runner.run(agent, "Refund 7")).final_output


async def with_pydantic_ai(job: quorla.AsyncJob) -> Any:
    agent = pydantic_ai.Agent("openai:smart", instructions=f"It is {next(clock)}", tools=[refund])
    return (await agent.run("Refund 7", capabilities=[pydantic_adapter.durable(job)])).output


def with_langgraph(job: quorla.Job) -> Any:
    agent: Any = create_agent("openai:smart", [refund], system_prompt=f"It is {next(clock)}")
    with langgraph.durable(job):
        return agent.invoke({"messages": ["Refund 7"]})["messages"][-1].text


@pytest.mark.parametrize("agent", [with_agents_sdk, with_pydantic_ai, with_langgraph])
def test_the_time_in_the_instructions_repeats_no_turn(agent: Any) -> None:
    refunds.clear()
    run = site().run(agent, [calls(("refund", {"order": 7})), "Done"])
    assert (run.result, refunds, run._view()["has_reused_turns"]) == ("Done", [7], True)


def test_a_task_runs_once_although_the_input_of_its_graph_changes() -> None:
    refunds.clear()
    recorded: Any = task(refund)

    @entrypoint()
    def flow(_: int) -> Any:
        return recorded(7).result()

    def agent(job: quorla.Job) -> Any:
        with langgraph.durable(job):
            result = flow.invoke(next(clock))
        job.sleep("1d")
        return result

    assert (in_memory(agent)[0].result, refunds) == ("refunded", [7])
