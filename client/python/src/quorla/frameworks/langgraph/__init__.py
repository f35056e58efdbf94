"""Makes the graphs of LangGraph durable, and so also the agents of LangChain.

A compiled graph has no extension point for the models, tools and graphs that the functions of its nodes call. So this
package wraps their methods, as tracing libraries do. Outside of `durable`, the wrappers only pass the call on.
"""

from __future__ import annotations

import functools
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Callable

from langchain_core.tools import BaseTool
from langchain_core.tracers.context import register_configure_hook
from langgraph.prebuilt import ToolNode
from langgraph.pregel import Pregel
from typing_extensions import Unpack

from quorla import AsyncJob, Job
from quorla.frameworks._run import Options, require
from quorla.frameworks.langgraph import _graphs, _models, _tools

__all__ = ["durable"]

require("langgraph-prebuilt", ToolNode, "_run_one", "_arun_one")

_current: ContextVar[_models.CountingRun | None] = ContextVar("quorla_langgraph", default=None)


@contextmanager
def durable(job: Job | AsyncJob, **options: Unpack[Options]) -> Iterator[None]:
    """Within this block, graphs use the cluster's models, their tools are steps, and their interrupts are questions."""
    token = _current.set(_models.CountingRun(job, **options))
    try:
        yield
    finally:
        _current.reset(token)


def _wrap(owner: type, name: str, wrapper: Callable[..., Any]) -> None:
    method = getattr(owner, name)

    @functools.wraps(method)
    def wrapped(*arguments: Any, **keywords: Any) -> Any:
        run = _current.get()
        return wrapper(run, method, *arguments, **keywords) if run else method(*arguments, **keywords)

    setattr(owner, name, wrapped)


register_configure_hook(_current, inheritable=True)
_wrap(Pregel, "stream", _graphs.stream)
_wrap(Pregel, "astream", _graphs.astream)
for _name in ("get_state", "get_state_history", "bulk_update_state"):
    _wrap(Pregel, _name, _graphs.use_state)
    _wrap(Pregel, f"a{_name}", _graphs.use_state)
_wrap(ToolNode, "_run_one", _tools.run_in_node)
_wrap(ToolNode, "_arun_one", _tools.async_run_in_node)
_wrap(BaseTool, "run", _tools.run_alone)
_wrap(BaseTool, "arun", _tools.async_run_alone)
for _client in _models.client_classes():
    _wrap(_client, "request", functools.partial(_models.request, _client))
