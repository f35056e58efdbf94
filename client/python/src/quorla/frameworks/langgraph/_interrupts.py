"""Turns `interrupt` into questions. As in LangGraph, the node or tool runs again from its top, with the answers."""

from __future__ import annotations

import itertools
import json
from collections.abc import Awaitable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, Callable

from langchain_core.runnables import RunnableConfig
from langchain_core.runnables.config import var_child_runnable_config
from langgraph._internal._constants import CONFIG_KEY_CALL, CONFIG_KEY_SCRATCHPAD, CONFIG_KEY_SEND, RESUME
from langgraph.errors import GraphInterrupt, is_invalid_resume

from quorla.errors import Failure
from quorla.frameworks._run import DENIED, approval, unsupported
from quorla.frameworks.langgraph import _tasks
from quorla.frameworks.langgraph._models import CountingRun

QUESTION_CHARS_MAX = 200
"""A longer text becomes the details of its question."""


class Interrupted(Exception):
    """The code has called `interrupt` with this value."""

    def __init__(self, value: Any) -> None:
        self.value = value


class Unfit(Interrupted):
    """The last answer does not fit the `response_schema` of its interrupt. The value says why."""


class Answers:
    """Those of one node, or of one call of a tool. LangGraph shares them between parallel tools, and mixes them up."""

    def __init__(self, run: CountingRun, config: RunnableConfig, position: str) -> None:
        self.given: list[Any] = []
        self._run = run
        self._position = position
        self._asked: Any = None
        self._config = config
        self._tasks: list[Any] = []
        call = config.get("configurable", {}).get(CONFIG_KEY_CALL)
        self._start_task: Any = call and _tasks.recording(run, call, position)

    @contextmanager
    def config(self) -> Iterator[RunnableConfig]:
        """For one pass through the code. Raises `Interrupted` at the first interrupt without an answer."""
        outer = self._config.get("configurable", {})
        if CONFIG_KEY_SCRATCHPAD not in outer:
            yield self._config
            return
        interrupts, tasks, graphs = itertools.count(), itertools.count(), itertools.count()

        def call(*arguments: Any, **keywords: Any) -> Any:
            """A `@task` runs only in the first pass that reaches it."""
            if (index := next(tasks)) == len(self._tasks):
                self._tasks.append(self._start_task(*arguments, **keywords))
            return self._tasks[index]

        def count_graph() -> Any:
            next(graphs)
            return outer[CONFIG_KEY_SCRATCHPAD].subgraph_counter()

        counters = {"interrupt_counter": interrupts.__next__, "subgraph_counter": count_graph}
        pad = replace(outer[CONFIG_KEY_SCRATCHPAD], resume=list(self.given), get_null_resume=lambda _: None, **counters)
        own = {
            CONFIG_KEY_SCRATCHPAD: pad,
            CONFIG_KEY_CALL: call,
            CONFIG_KEY_SEND: lambda writes: outer[CONFIG_KEY_SEND]([one for one in writes if one[0] != RESUME]),
        }
        config: RunnableConfig = {**self._config, "configurable": {**outer, **own}}
        token = var_child_runnable_config.set(config)
        position_token = _tasks.position.set(self._position)
        try:
            yield config
        except GraphInterrupt as interrupt:
            if next(interrupts) <= len(self.given):
                raise  # It is a breakpoint of an inner graph, or comes from a `@task`.
            if next(graphs):
                raise unsupported("interrupt a node that has run another graph", "Ask in the next node.") from None
            raise Interrupted(interrupt.args[0][0].value) from None
        except ValueError as error:
            if not (self.given and is_invalid_resume(error)):
                raise
            raise Unfit(str(error)) from None
        finally:
            _tasks.position.reset(position_token)
            var_child_runnable_config.reset(token)

    def run(self, work: Callable[[], Any]) -> Any:
        """Repeats the work until it is not interrupted."""
        while True:
            try:
                return work()
            except Interrupted as interrupted:
                questions = self._questions(interrupted)
            self._add([self._run.ask(*question) for question in questions])

    async def async_run(self, work: Callable[[], Awaitable[Any]]) -> Any:
        """Repeats the work until it is not interrupted."""
        while True:
            try:
                return await work()
            except Interrupted as interrupted:
                questions = self._questions(interrupted)
            self._add([await self._run.async_ask(*question) for question in questions])

    def _questions(self, interrupted: Interrupted) -> list[tuple[str, Any, Sequence[str]]]:
        if not isinstance(interrupted, Unfit):
            self._asked = interrupted.value
            return _questions(self._asked)
        if isinstance(self.given.pop(), _No) and self._run.has_expiry:
            # It may be the answer after the time `within`, which would be given for ever.
            raise Failure(f"the answer no does not fit the response_schema: {interrupted.value}", retry=False)
        again = {"the last answer did not fit": interrupted.value}
        return [(text, {"details": details, **again}, answers) for text, details, answers in _questions(self._asked)]

    def _add(self, answers: list[str]) -> None:
        value = self._asked
        self.given.append(_resume(value, answers))
        actions = _actions(value)
        self._run.approved.update(action["name"] for action, answer in zip(actions, answers) if answer == "yes")
        self._run.has_answer |= not actions


class _No(str):
    """The answer "no", which must also be a no for `if interrupt(...)`."""

    def __bool__(self) -> bool:
        return False


def _actions(value: Any) -> list[dict[str, Any]]:
    """The calls that LangChain's `HumanInTheLoopMiddleware` asks about."""
    if not isinstance(value, dict):
        return []
    if value.get("type") == "tool_approval" and {"name", "args"} <= value.keys():
        return [value]
    return list(value["action_requests"]) if {"action_requests", "review_configs"} <= value.keys() else []


def _questions(value: Any) -> list[tuple[str, Any, Sequence[str]]]:
    if actions := _actions(value):
        return [approval(action["name"], action["args"]) for action in actions]
    is_line = isinstance(value, str) and value.strip() and value.isprintable() and len(value) <= QUESTION_CHARS_MAX
    return [(value, None, ()) if is_line else ("Continue?", value, ())]


def _resume(value: Any, answers: list[str]) -> Any:
    if _actions(value):
        decisions = [{"type": "approve"} if one == "yes" else {"type": "reject", "message": DENIED} for one in answers]
        return {"decisions": decisions} if "action_requests" in value else decisions[0]
    [answer] = answers
    if answer in ("true", "false") or answer.startswith(("{", "[")):
        with suppress(ValueError):
            return json.loads(answer)
    return _No(answer) if answer.strip().lower() == "no" else answer
