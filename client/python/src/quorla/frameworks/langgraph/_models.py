"""Sends the requests of the official clients to the cluster, and refuses models that use other clients."""

from __future__ import annotations

import importlib
import threading
from importlib.util import find_spec
from typing import Any, Callable

from langchain_core.callbacks import BaseCallbackHandler
from langchain_core.runnables import ensure_config

from quorla.context import within_step
from quorla.frameworks._run import Run, foreign_model
from quorla.models import CLIENTS, ROUTES, TURN, wrap_clients
from quorla.replay import digest

_KEPT_HEADERS = ("anthropic-beta", "openai-beta", "quorla-labels")
"""Other headers of a client may have keys."""


class CountingRun(Run, BaseCallbackHandler):
    """It is also a callback: a model that answers without a request to the cluster would answer anew in a replay."""

    raise_error = True
    run_inline = True

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.has_answer = False
        """Whether a person has answered an interrupt since the last request. That may have approved any tool."""
        self.has_breakpoints = False
        self._lock = threading.Lock()
        self._unanswered = 0
        self._names: dict[object, str] = {}

    def count_request(self) -> None:
        """A request goes to the cluster."""
        self.check()
        self.has_answer = self.has_answer and within_step.get() is not None
        with self._lock:
            self._unanswered += within_step.get() is None

    def on_chat_model_start(self, serialized: dict[str, Any], messages: Any, *, run_id: Any, **_: Any) -> None:
        self._names[run_id] = serialized.get("name", "")

    def on_llm_end(self, response: Any, *, run_id: Any, **_: Any) -> None:
        name = self._names.pop(run_id, "of this graph")
        with self._lock:
            self._unanswered -= within_step.get() is None
            if self._unanswered < 0:
                raise self.refuse(foreign_model(name))


def client_classes() -> list[type]:
    """Those of the packages that are installed."""
    # The wrapper for steps must be the inner one, which gets the job's client.
    for package in CLIENTS:
        wrap_clients(package)
    found = {importlib.import_module(package): names for package, names in CLIENTS.items() if find_spec(package)}
    return [getattr(module, name) for module, names in found.items() for name in names]


def request(
    kind: type[Any], run: CountingRun, method: Callable[..., Any], client: Any, *given: Any, **more: Any
) -> Any:
    """Lets the job's client make the request, with the patience of the one that was asked."""
    options = more.get("options") or given[1]
    if options.method.lower() == "post" and options.url.partition("?")[0] in ROUTES:
        run.count_request()
        headers = {name: value for name, value in client.default_headers.items() if name.lower() in _KEPT_HEADERS}
        headers[TURN] = digest(str(ensure_config()["metadata"].get("langgraph_node")))[:8]
        client = run.client(kind).copy(timeout=client.timeout, max_retries=client.max_retries, default_headers=headers)
    return method(client, *given, **more)
