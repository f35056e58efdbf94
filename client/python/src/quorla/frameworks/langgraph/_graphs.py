"""Runs a copy of a graph, whose nodes ask their questions, and whose attempts start from the same checkpoint."""

from __future__ import annotations

import copy
from collections.abc import AsyncIterator
from contextlib import aclosing
from typing import Any, Callable

from langchain_core.runnables import Runnable, RunnableConfig, ensure_config
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.pregel._read import DEFAULT_BOUND
from langgraph.types import Command

from quorla.frameworks._run import unsupported
from quorla.frameworks.langgraph import _checkpoints, _tasks
from quorla.frameworks.langgraph._interrupts import Answers
from quorla.frameworks.langgraph._models import CountingRun

STEP_NAME = "quorla graph"


def stream(run: CountingRun, method: Callable[..., Any], graph: Any, *arguments: Any, **keywords: Any) -> Any:
    """All blocking ways to run a graph end here."""
    at = _name(run, graph, arguments, keywords)
    own = _copy(run, graph, at if _tasks.position.get() else run.keep(STEP_NAME, at), keywords)
    return method(own, *arguments, **keywords)


async def astream(
    run: CountingRun, method: Callable[..., Any], graph: Any, *arguments: Any, **keywords: Any
) -> AsyncIterator[Any]:
    """All other ways end here."""
    at = _name(run, graph, arguments, keywords)
    own = _copy(run, graph, at if _tasks.position.get() else await run.async_keep(STEP_NAME, at), keywords)
    async with aclosing(method(own, *arguments, **keywords)) as chunks:
        async for chunk in chunks:
            yield chunk


def _name(run: CountingRun, graph: Any, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> str:
    """An inner graph is known by the code that runs it, and an outer one by its input in the first attempt."""
    given = arguments[0] if arguments else keywords.get("input")
    _check_breakpoints(run, graph, given, keywords)
    return run.unique("graph", _tasks.position.get() or given)


def _copy(run: CountingRun, graph: Any, at: str, keywords: dict[str, Any]) -> Any:
    own = copy.copy(graph)
    own.nodes = {
        name: node if node.bound is DEFAULT_BOUND else node.copy({"bound": _Asking(run, node.bound, at)})
        for name, node in graph.nodes.items()
    }
    if isinstance(graph.checkpointer, BaseCheckpointSaver):
        own.checkpointer = _checkpoints.view(run, graph.checkpointer, starts=True)
        # Otherwise it depends on timing which checkpoint a node reads.
        if not (keywords.get("durability") or "checkpoint_during" in keywords):
            keywords["durability"] = "sync"
    return own


def use_state(run: CountingRun, method: Callable[..., Any], graph: Any, *arguments: Any, **keywords: Any) -> Any:
    """Reads or changes the state of a thread."""
    own = copy.copy(graph)
    if isinstance(graph.checkpointer, BaseCheckpointSaver):
        own.checkpointer = _checkpoints.view(run, graph.checkpointer, starts=False)
    return method(own, *arguments, **keywords)


def _check_breakpoints(run: CountingRun, graph: Any, given: Any, keywords: dict[str, Any]) -> None:
    """A breakpoint asks no question: the graph just returns."""
    graphs = [graph, *(inner for _, inner in graph.get_subgraphs(recurse=True))]
    nodes = [getattr(one, f"interrupt_{when}_nodes", None) for one in graphs for when in ("before", "after")]
    if not (any(nodes) or keywords.get("interrupt_before") or keywords.get("interrupt_after")):
        return
    # A job that resumes a thread, or has started this graph in an earlier attempt, handles its breakpoints itself.
    run.has_breakpoints |= given is None or isinstance(given, Command) or run.will_replay("checkpoint")
    if not run.has_breakpoints:
        cure = "Call interrupt() in the node, or use HumanInTheLoopMiddleware."
        raise run.refuse(unsupported("stop at interrupt_before or interrupt_after", cure))


class _Asking(Runnable[Any, Any]):
    def __init__(self, run: CountingRun, inner: Runnable[Any, Any], graph: str) -> None:
        self._graph = graph
        self._run = run
        self._inner = inner

    def invoke(self, input: Any, config: RunnableConfig | None = None, **keywords: Any) -> Any:
        answers = self._answers(ensure_config(config))

        def work() -> Any:
            with answers.config() as own:
                return self._inner.invoke(input, own, **keywords)

        return answers.run(work)

    async def ainvoke(self, input: Any, config: RunnableConfig | None = None, **keywords: Any) -> Any:
        answers = self._answers(ensure_config(config))

        async def work() -> Any:
            with answers.config() as own:
                return await self._inner.ainvoke(input, own, **keywords)

        return await answers.async_run(work)

    def _answers(self, config: RunnableConfig) -> Answers:
        about = config["metadata"]
        return Answers(self._run, config, f"{self._graph} {about['langgraph_step']} {about['langgraph_path']}")
