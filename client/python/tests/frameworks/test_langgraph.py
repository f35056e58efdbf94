"""The adapter for LangGraph and LangChain."""

from __future__ import annotations

import asyncio
import threading
import uuid
from dataclasses import dataclass
from typing import Annotated, Any

import pytest
from agent_site import DIRECT, calls, in_memory, names, refusal, site
from cluster import PATIENCE
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware
from langchain_core.language_models import FakeListChatModel
from langchain_core.messages import ToolMessage
from langchain_core.tools import BaseTool, InjectedToolCallId, tool
from langchain_openai import ChatOpenAI
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.func import entrypoint, task
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import InjectedState, ToolNode, tools_condition
from langgraph.runtime import get_runtime
from langgraph.types import Command, interrupt
from pydantic import SecretStr

from quorla import AsyncJob, Job
from quorla.frameworks.langgraph import durable
from quorla.testing import ToolCall

HELLO: Any = {"messages": ["Hello"]}
BOTH = pytest.mark.parametrize("is_async", [False, True])


@dataclass
class Order:
    tags: set[str]


class Shop(MessagesState):
    cart: Any


def mail(sent: list[str], *, asks: bool = False) -> BaseTool:
    @tool
    def send_mail(to: str) -> str:
        """Sends a mail."""
        if asks and not interrupt(f"Mail {to}?"):
            return "kept"
        sent.append(to)
        return "sent"

    return send_mail


def graph_of(tools: list[BaseTool], node: Any = None, checkpointer: Any = None) -> Any:
    """The model is hidden in a function, as in LangGraph's tutorials."""
    model = ChatOpenAI(model="smart").bind_tools(tools)
    graph = StateGraph(MessagesState)
    graph.add_node("model", lambda state: {"messages": [model.invoke(state["messages"])]})
    graph.add_node("tools", node or ToolNode(tools))
    graph.add_edge(START, "model").add_edge("tools", "model").add_conditional_edges("model", tools_condition)
    return graph.compile(checkpointer)


def running(graph: Any, is_async: bool = False, config: Any = None, **options: Any) -> Any:
    async def awaited(job: AsyncJob) -> list[str]:
        with durable(job, **options):
            return [str(message.text) for message in (await graph.ainvoke(HELLO, config))["messages"]]

    def plain(job: Job) -> list[str]:
        with durable(job, **options):
            return [str(message.text) for message in graph.invoke(HELLO, config)["messages"]]

    return awaited if is_async else plain


@BOTH
def test_parallel_tools_get_their_own_answers_and_run_once(is_async: bool) -> None:
    @tool
    def note() -> str:
        """Runs beside the interrupted ones."""
        sent.append("note")
        return "noted"

    def answer_by_name(text: str) -> str:
        return "yes" if text == "Mail ann?" else "no"

    sent: list[str] = []
    replies = [calls(("send_mail", {"to": "ann"}), ("note", {}), ("send_mail", {"to": "bob"})), "Done"]
    run = site().run(running(graph_of([mail(sent, asks=True), note]), is_async), replies, [answer_by_name] * 2)
    assert (run.result, sent, DIRECT.requests) == (["Hello", "", "sent", "noted", "kept", "Done"], ["note", "ann"], [])


def test_parallel_tools_with_steps_of_one_name_survive_another_order() -> None:
    """It failed with `step_differs`."""

    def run(job: Job) -> Any:
        first, has_ended = ("ann" if job.attempt == 1 else "bob"), threading.Event()

        @tool
        def send_mail(to: str) -> str:
            """Sends a mail."""
            assert to == first or has_ended.wait(PATIENCE)
            job.step("send", sent.append, to)
            has_ended.set()
            return f"sent to {to}"

        return running(graph_of([send_mail]), unrecorded=["send_mail"])(job)

    sent: list[str] = []
    done = site().run(run, [calls(("send_mail", {"to": "ann"}), ("send_mail", {"to": "bob"})), "Done"])
    assert (done.state, sent, names(done)) == ("succeeded", ["ann", "bob"], ["send", "send"])


@pytest.mark.parametrize(
    ("model", "mode", "path"),
    [
        ("anthropic:smart", "batched", "/v1/messages"),
        (ChatOpenAI(model="smart", use_responses_api=True), "per_call", "/v1/responses"),
    ],
)
def test_only_the_approved_calls_of_a_streamed_agent_run(model: Any, mode: Any, path: str) -> None:
    async def streamed(job: AsyncJob) -> str:
        with durable(job):
            parts: Any = [part async for part in agent.astream(HELLO, stream_mode="messages")]
        return "".join(message.text for message, about in parts if about["langgraph_node"] == "model")

    sent: list[str] = []
    approvals: Any = HumanInTheLoopMiddleware({"send_mail": True}, interrupt_mode=mode)
    agent = create_agent(model, [mail(sent)], middleware=[approvals])
    replies = [calls(("send_mail", {"to": "ann"})), calls(("send_mail", {"to": "bob"})), "All done"]
    run = site().run(streamed, replies, ["no", "yes"])
    assert (run.result, sent, site().paths(), DIRECT.requests) == ("All done", ["bob"], {path}, [])
    assert "has denied" in site().told()


@pytest.mark.parametrize(("is_async", "node_is_async"), [(False, False), (True, False), (True, True)])
def test_tools_that_a_node_calls_itself_are_steps(is_async: bool, node_is_async: bool) -> None:
    def node(state: Any) -> Any:
        return {"messages": [send.invoke(call) for call in state["messages"][-1].tool_calls]}

    async def async_node(state: Any) -> Any:
        return {"messages": [await send.ainvoke(call) for call in state["messages"][-1].tool_calls]}

    @tool
    async def send_mail(to: str) -> str:
        """Sends a mail."""
        sent.append(to)
        return "sent"

    sent: list[str] = []
    send = send_mail if node_is_async else mail(sent)
    replies = [calls(("send_mail", {"to": to}), ids="call_0") for to in ["ann", "ann", "bob"]]
    run = site().run(running(graph_of([send], async_node if node_is_async else node), is_async), [*replies, "Done"])
    assert (sent, names(run)) == (["ann", "ann", "bob"], ["tool/send_mail"] * 3)


def test_handled_errors_and_artifacts_are_replayed() -> None:
    @tool(response_format="content_and_artifact")
    def odd(kind: str) -> tuple[str, Any]:
        """Has an artifact."""
        runs.append(kind)
        return "made", {"bytes": b"\xff"}[kind]

    def run(job: Job) -> Any:
        with durable(job):
            messages = graph_of([odd], ToolNode([odd], handle_tool_errors=True)).invoke(HELLO)["messages"]
        return [[message.status, repr(message.artifact)] for message in messages[2:-1]]

    runs: list[str] = []
    done = site().run(run, [calls(("odd", {"kind": "bytes"}), ("odd", {"kind": "other"}), ("odd", {})), "Done"])
    assert done.result == [["success", "b'\\xff'"], ["error", "None"], ["error", "None"]]
    assert sorted(runs) == ["bytes", "other"]


def test_a_handoff_to_another_graph_keeps_each_message_once() -> None:
    @tool
    def transfer(state: Annotated[Any, InjectedState], call: Annotated[str, InjectedToolCallId]) -> Command[Any]:
        """Hands over."""
        messages = [*state["messages"], ToolMessage("handed over", tool_call_id=call)]
        return Command(graph=Command.PARENT, goto="writer", update={"messages": messages})

    sent: list[str] = []
    graph = StateGraph(MessagesState)
    graph.add_node("triage", create_agent("openai:smart", [transfer]))
    graph.add_node("writer", create_agent("openai:smart", [mail(sent, asks=True)]))
    replies = [calls(("transfer", {})), calls(("send_mail", {"to": "ann"})), "Done"]
    run = site().run(running(graph.add_edge(START, "triage").compile()), replies, ["yes"])
    assert (run.result, sent) == (["Hello", "", "handed over", "", "sent", "Done"], ["ann"])


@BOTH
def test_each_attempt_starts_from_the_same_checkpoint(is_async: bool) -> None:
    sent: list[str] = []
    graph = graph_of([mail(sent, asks=True)], checkpointer=InMemorySaver())
    run = running(graph, is_async, {"configurable": {"thread_id": "ann"}})
    site().run(run, ["Hi"])
    second = site().run(run, [calls(("send_mail", {"to": "ann"})), "Done"], ["yes"])
    assert (second.result, sent) == (["Hello", "Hi", "Hello", "", "sent", "Done"], ["ann"])


def test_a_task_before_an_interrupt_is_not_repeated() -> None:
    @task
    def send(to: str) -> Any:
        return mail(sent).invoke({"to": to})

    @entrypoint()
    def flow(_: Any) -> Any:
        return [send("ann").result(), interrupt({"review": 1}), interrupt("And now?")]

    def run(job: Job) -> Any:
        with durable(job):
            return flow.invoke({})

    sent: list[str] = []
    done = site().run(run, [], ['{"ok": true}', "17"])
    assert (done.result, sent) == (["sent", {"ok": True}, "17"], ["ann"])
    assert names(done) == ["tool/send_mail", "Continue?", "And now?"]


def test_what_would_not_be_durable_is_refused() -> None:
    async def blocking(job: AsyncJob) -> Any:
        with durable(job):
            return mail([]).invoke({"to": "ann"})

    def late(state: Any) -> Any:
        graph_of([]).invoke(state)
        interrupt("Fine?")

    foreign = create_agent(FakeListChatModel(responses=["Hi"]))
    assert "can't use the model FakeListChatModel" in refusal(site().run(running(foreign), []))
    assert "use ainvoke" in refusal(site().run(blocking, []))
    graph = StateGraph(MessagesState).add_node(late).add_edge(START, "late").compile()
    assert "Ask in the next node" in refusal(site().run(running(graph), ["Hi"]))


@BOTH
def test_a_task_acts_once_also_with_other_arguments(is_async: bool) -> None:
    def charge(card: str, _key: object) -> str:
        charged.append(card)
        return f"{card} {len(charged)}"

    async def async_charge(card: str, key: object) -> str:
        return charge(card, key)

    @task
    def order(card: str) -> Any:
        return task(charge)(card, uuid.uuid4()).result()

    @entrypoint()
    def flow(card: str) -> Any:
        return [order(card).result(), order(card).result(), interrupt("Ship?")]

    @entrypoint()
    async def async_flow(card: str) -> Any:
        return [await order(card), await task(async_charge)(card, uuid.uuid4()), interrupt("Ship?")]

    def plain(job: Job) -> Any:
        with durable(job):
            return [flow.invoke("visa"), flow.invoke("visa")]

    async def awaited(job: AsyncJob) -> Any:
        with durable(job):
            return [await async_flow.ainvoke("visa"), await async_flow.ainvoke("visa")]

    charged: list[str] = []
    run, _ = in_memory(awaited if is_async else plain)
    run.answer("now")
    run.answer("later")
    assert (run.result, len(charged)) == ([["visa 1", "visa 2", "now"], ["visa 3", "visa 4", "later"]], 4)


def test_a_task_that_runs_beside_a_question_acts_once() -> None:
    @task
    async def charge() -> None:
        charged.append(None)
        await asyncio.sleep(0.3)  # The job could give up its slot meanwhile.

    @entrypoint()
    async def flow(job: Any) -> Any:
        return (await asyncio.gather(charge(), job.ask("Ship?")))[1]

    async def awaited(job: AsyncJob) -> Any:
        with durable(job):
            return await flow.ainvoke(job)

    charged: list[None] = []
    run, _ = in_memory(awaited)
    run.answer("yes")
    assert (run.result, len(charged)) == ("yes", 1)


@pytest.mark.parametrize("asker", ["tool", "node"])
def test_an_approved_tool_that_has_failed_runs_again_only_if_a_person_says_so(asker: str) -> None:
    @tool
    def pay() -> str:
        """Its first two calls end without a result."""
        assert asker == "node" or interrupt("Pay?")
        payments.append(None)
        if len(payments) < 3:
            raise TimeoutError
        return "paid"

    def node(state: Any) -> Any:
        assert interrupt("Pay?")
        return {"messages": [pay.invoke(call) for call in state["messages"][-1].tool_calls]}

    payments: list[None] = []
    run, model = in_memory(running(graph_of([pay], node if asker == "node" else None)), ToolCall("pay"), "Done")
    for count, answer in enumerate(["yes", "not-done", "not-done"]):
        assert (run.question().name, len(payments)) == ("Has pay done its work?" if count else "Pay?", count)
        run.answer(answer)
    assert (run.result, len(payments), len(model.calls)) == (["Hello", "", "paid", "Done"], 3, 2)


def test_a_breakpoint_is_refused_before_the_graph_starts() -> None:
    inner = create_agent("openai:smart", [mail([])], interrupt_before=["tools"])
    outer = StateGraph(MessagesState).add_node("inner", inner).add_edge(START, "inner").compile()
    for graph in [inner, outer]:
        run, model = in_memory(running(graph), ToolCall("send_mail", {"to": "ann"}))
        assert ("can't stop at interrupt_before" in refusal(run.wait()), model.calls) == (True, [])


def test_a_change_of_the_context_is_refused() -> None:
    @tool
    def log_in() -> None:
        """Remembers the user."""
        runtime: Any = get_runtime()
        runtime.context["user"] = "ann"

    def run(job: Job) -> None:
        with durable(job):
            graph_of([log_in]).invoke(HELLO, context={"user": None})

    assert "user has changed while the tool log_in" in refusal(in_memory(run, ToolCall("log_in"), "Done")[0].wait())


def test_the_values_of_a_command_keep_their_types_or_are_refused() -> None:
    @dataclass
    class Local:
        pass

    @tool
    def fill(call: Annotated[str, InjectedToolCallId]) -> Command[Any]:
        """Fills the cart."""
        return Command(update={"cart": cart, "messages": [ToolMessage("full", tool_call_id=call, artifact=cart)]})

    def run(job: Job) -> bool:
        with durable(job):
            state = agent.invoke(HELLO)
        return bool(state["cart"] == state["messages"][2].artifact == cart)

    shop: Any = Shop
    agent = create_agent("openai:smart", [fill], state_schema=shop)
    cart: list[Any] = [{1, 2}, (1, frozenset("a")), Order({"new"}), {1: b"\xff"}]
    assert in_memory(run, ToolCall("fill"), "Done")[0].result
    cart.append(Local())
    assert "Define it at the top level" in refusal(in_memory(run, ToolCall("fill"), "Done")[0].wait())
    cart[-1] = SecretStr("hunter2")
    assert "never stored" in refusal(in_memory(run, ToolCall("fill"), "Done")[0].wait())


@BOTH
def test_each_attempt_reads_the_same_states(is_async: bool) -> None:
    def look(_: Any = None) -> Any:
        return {
            "cart": [len(graph.get_state(thread).values.get("messages", [])), len([*graph.get_state_history(thread)])]
        }

    async def async_look(_: Any = None) -> Any:
        messages = (await graph.aget_state(thread)).values.get("messages", [])
        return {"cart": [len(messages), len([one async for one in graph.aget_state_history(thread)])]}

    def plain(job: Job) -> Any:
        with durable(job):
            before = look()
            graph.update_state(thread, HELLO, "talk")
            seen = [before["cart"], graph.invoke(HELLO, thread)["cart"], look()["cart"]]
        return [seen, job.ask("Fine?")]

    async def awaited(job: AsyncJob) -> Any:
        with durable(job):
            before = await async_look()
            await graph.aupdate_state(thread, HELLO, "talk")
            seen = [before["cart"], (await graph.ainvoke(HELLO, thread))["cart"], (await async_look())["cart"]]
        return [seen, await job.ask("Fine?")]

    thread: Any = {"configurable": {"thread_id": "ann"}}
    nodes: Any = [("look", async_look if is_async else look), ("talk", lambda _: HELLO)]
    graph: Any = StateGraph(Shop).add_sequence(nodes).add_edge(START, "look").compile(InMemorySaver())
    run, _ = in_memory(awaited if is_async else plain)
    run.answer("yes")
    assert run.result == [[[0, 0], [2, 3], [3, 5]], "yes"]


@pytest.mark.parametrize("asker", ["tool", "node"])
def test_a_question_is_asked_again_if_its_answer_does_not_fit(asker: str) -> None:
    @tool
    def count() -> int:
        """Asks for a number."""
        return interrupt("How many?", response_schema=int)

    def node(state: Any) -> Any:
        number = interrupt("How many?", response_schema=int)
        return {"messages": [ToolMessage(str(number), tool_call_id=state["messages"][-1].tool_calls[0]["id"])]}

    run, _ = in_memory(running(graph_of([count], node if asker == "node" else None)), ToolCall("count"), "Done")
    for answer in ["many", "many", "17"]:
        run.answer(answer)
    assert run.result == ["Hello", "", "17", "Done"]
