"""Runs a copy of a graph, whose nodes ask their questions, and whose attempts start from the same checkpoint."""

from __future__ import annotations

import copy
from typing import Any, Callable

from langchain_core.runnables import Runnable, RunnableConfig, ensure_config
from langgraph.checkpoint.base import BaseCheckpointSaver, CheckpointTuple
from langgraph.pregel._read import DEFAULT_BOUND
from langgraph.types import Command

from quorla.errors import Failure
from quorla.frameworks._run import unsupported
from quorla.frameworks.langgraph import _tasks
from quorla.frameworks.langgraph._interrupts import Answers
from quorla.frameworks.langgraph._models import CountingRun


def stream(run: CountingRun, method: Callable[..., Any], graph: Any, *arguments: Any, **keywords: Any) -> Any:
    """All ways to run a graph end here."""
    given = arguments[0] if arguments else keywords.get("input")
    _check_breakpoints(run, graph, given, keywords)
    # An inner graph is known by the code that runs it, and an outer one by its input.
    at = run.unique("graph", _tasks.position.get() or given)
    own = copy.copy(graph)
    own.nodes = {
        name: node if node.bound is DEFAULT_BOUND else node.copy({"bound": _Asking(run, node.bound, at)})
        for name, node in graph.nodes.items()
    }
    if isinstance(graph.checkpointer, BaseCheckpointSaver):
        own.checkpointer = _pinned(run, graph.checkpointer)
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


def _pinned(run: CountingRun, saver: BaseCheckpointSaver[Any]) -> BaseCheckpointSaver[Any]:
    """The latest checkpoint may be of an earlier attempt, and have its input already. So a step chooses one."""

    def get_tuple(config: RunnableConfig) -> CheckpointTuple | None:
        latest = saver.get_tuple(config)
        if not (thread := _thread(config)):
            return latest
        chosen = run.step("checkpoint", lambda: _id(latest), thread)
        return _checked(chosen, chosen and (saver.get_tuple(_at(config, chosen)) or latest))

    async def aget_tuple(config: RunnableConfig) -> CheckpointTuple | None:
        async def choose() -> str | None:
            return _id(latest)

        latest = await saver.aget_tuple(config)
        if not (thread := _thread(config)):
            return latest
        chosen = await run.async_step("checkpoint", choose, thread)
        return _checked(chosen, chosen and (await saver.aget_tuple(_at(config, chosen)) or latest))

    own = copy.copy(saver)
    vars(own).update(get_tuple=get_tuple, aget_tuple=aget_tuple)
    return own


def _thread(config: RunnableConfig) -> list[str] | None:
    """None if the checkpoint is named, or belongs to one task, which is new in each attempt."""
    given = config["configurable"]
    namespace = given.get("checkpoint_ns", "")
    return None if given.get("checkpoint_id") or ":" in namespace else [str(given["thread_id"]), namespace]


def _id(found: CheckpointTuple | None) -> str | None:
    return found.checkpoint["id"] if found else None


def _at(config: RunnableConfig, checkpoint: str) -> RunnableConfig:
    return {**config, "configurable": {**config["configurable"], "checkpoint_id": checkpoint}}


def _checked(chosen: str | None, found: CheckpointTuple | None) -> CheckpointTuple | None:
    if chosen and not found:
        cure = "Use a checkpointer that all workers share, and the same thread_id in each attempt."
        raise Failure(f"the checkpoint {chosen}, from which this job has started, is gone. {cure}")
    return found
