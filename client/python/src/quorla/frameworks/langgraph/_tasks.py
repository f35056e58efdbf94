"""Records the results of `@task`s. As in LangGraph, a task is known by its position, and not by its arguments."""

from __future__ import annotations

import functools
import inspect
import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Callable

from langchain_core.runnables.config import ensure_config, var_child_runnable_config
from langgraph._internal._constants import CONFIG_KEY_CALL

from quorla.frameworks._run import Codec, Run, count_as_step, step_name
from quorla.frameworks.langgraph import _values
from quorla.replay import digest

Call = Callable[..., Any]
"""LangGraph's function that starts a task."""

NAME_CHARS_MAX = 64

position: ContextVar[str | None] = ContextVar("quorla_position", default=None)
"""Names the node, tool or task that this code runs in. LangGraph's own ids are new in each attempt."""

_CODEC = Codec(_values.written, _values.read)


def recording(run: Run, call: Call, caller: str) -> Call:
    """Starts the tasks of the code at the position `caller`."""
    indexes = itertools.count()

    def start(task: Callable[..., Any], *arguments: Any, **keywords: Any) -> Any:
        count_as_step()
        # The task of a tool comes here again, through the function of the tool's node.
        if not hasattr(task, "_quorla_step"):
            task = _recorded(run, task, digest(f"{caller} {next(indexes)}")[:16])
        return call(task, *arguments, **keywords)

    return start


def _recorded(run: Run, task: Callable[..., Any], at: str) -> Callable[..., Any]:
    name = getattr(task, "__name__", None) or getattr(getattr(task, "func", None), "__name__", type(task).__name__)
    step = step_name(name[:NAME_CHARS_MAX], at, "task")

    @functools.wraps(task)
    def plain(*arguments: Any, **keywords: Any) -> Any:
        def work() -> Any:
            with _inside(run, at):
                return task(*arguments, **keywords)

        return run.memoize(step, work, _CODEC) if run.records(name) else work()

    @functools.wraps(task)
    async def awaited(*arguments: Any, **keywords: Any) -> Any:
        async def work() -> Any:
            with _inside(run, at):
                return await task(*arguments, **keywords)

        return await (run.async_memoize(step, work, _CODEC) if run.records(name) else work())

    is_async = inspect.iscoroutinefunction(task) or inspect.iscoroutinefunction(type(task).__call__)
    own: Callable[..., Any] = awaited if is_async else plain
    own.__name__ = name
    vars(own)["_quorla_step"] = step
    return own


@contextmanager
def _inside(run: Run, at: str) -> Iterator[None]:
    config = ensure_config()
    outer = config["configurable"]
    own = {**outer, CONFIG_KEY_CALL: recording(run, outer[CONFIG_KEY_CALL], at)}
    config_token = var_child_runnable_config.set({**config, "configurable": own})
    position_token = position.set(at)
    try:
        yield
    finally:
        position.reset(position_token)
        var_child_runnable_config.reset(config_token)
