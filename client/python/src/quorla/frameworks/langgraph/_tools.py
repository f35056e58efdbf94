"""Runs the calls of tools as steps: in a `ToolNode` together with its middleware and its handling of errors."""

from __future__ import annotations

from collections.abc import Awaitable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import replace
from typing import Any, Callable

from langchain_core.messages import BaseMessage, ToolMessage
from langchain_core.runnables import RunnableConfig, ensure_config
from langgraph.errors import ParentCommand
from langgraph.runtime import get_runtime
from langgraph.types import Command, Send

from quorla.frameworks._run import DONE, ToolCall, step_name
from quorla.frameworks.langgraph import _tasks, _values
from quorla.frameworks.langgraph._interrupts import Answers, Interrupted, Unfit
from quorla.frameworks.langgraph._models import CountingRun

Method = Callable[..., Any]


def run_in_node(run: CountingRun, method: Method, node: Any, *arguments: Any) -> Any:
    """One call in a `ToolNode`."""
    call, input_type, runtime = arguments
    step = _Call(run, call, runtime.config, runtime.state)
    return step.run(lambda config: method(node, call, input_type, replace(runtime, config=config)))


def async_run_in_node(run: CountingRun, method: Method, node: Any, *arguments: Any) -> Any:
    """One call in a `ToolNode`."""
    call, input_type, runtime = arguments
    step = _Call(run, call, runtime.config, runtime.state)
    return step.async_run(lambda config: method(node, call, input_type, replace(runtime, config=config)))


def run_alone(run: CountingRun, method: Method, tool: Any, tool_input: Any, *arguments: Any, **keywords: Any) -> Any:
    """A tool that the function of a node calls itself."""
    if not run.records(tool.name):
        return method(tool, tool_input, *arguments, **keywords)
    call = {"name": tool.name, "id": keywords.get("tool_call_id"), "args": tool_input}
    step = _Call(run, call, ensure_config(keywords.get("config")), None)
    return step.run(lambda config: method(tool, tool_input, *arguments, **{**keywords, "config": config}))


def async_run_alone(
    run: CountingRun, method: Method, tool: Any, tool_input: Any, *arguments: Any, **keywords: Any
) -> Any:
    """A tool that the function of a node calls itself."""
    if not run.records(tool.name):
        return method(tool, tool_input, *arguments, **keywords)
    call = {"name": tool.name, "id": keywords.get("tool_call_id"), "args": tool_input}
    step = _Call(run, call, ensure_config(keywords.get("config")), None)
    return step.async_run(lambda config: method(tool, tool_input, *arguments, **{**keywords, "config": config}))


class _Call:
    """Each pass through the tool is a step. One that ends in an interrupt records its value."""

    def __init__(self, run: CountingRun, call: dict[str, Any], config: RunnableConfig, state: Any) -> None:
        self._run = run
        self._tool = call["name"]
        self._id = call["id"]
        self._name = step_name(call["name"], call["id"])
        self._is_recorded = run.records(call["name"])
        self._arguments = call["args"]
        self._answers = Answers(run, config, run.unique("tool", _tasks.position.get(), self._name, self._arguments))
        self._state = state

    def run(self, tool: Callable[[RunnableConfig], Any]) -> Any:
        def work() -> Any:
            with self._answers.config() as config, self._watching():
                return tool(config)

        def record() -> Any:
            with self._recording() as record:
                record.update(self._written("result", work()))
            return record

        def step() -> Any:
            return self._read(self._run.tool_step(self._call(), record))

        return self._answers.run(step if self._is_recorded else work)

    async def async_run(self, tool: Callable[[RunnableConfig], Awaitable[Any]]) -> Any:
        async def work() -> Any:
            with self._answers.config() as config, self._watching():
                return await tool(config)

        async def record() -> Any:
            with self._recording() as record:
                record.update(self._written("result", await work()))
            return record

        async def step() -> Any:
            return self._read(await self._run.async_tool_step(self._call(), record))

        return await self._answers.async_run(step if self._is_recorded else work)

    def _watching(self) -> AbstractContextManager[None]:
        if not self._is_recorded:
            return self._run.unrecorded_call()
        context = None
        with suppress(RuntimeError, KeyError):  # The tool runs outside of a graph.
            context = getattr(get_runtime(), "context", None)
        return self._run.watching(self._tool, context)

    def _call(self) -> ToolCall:
        answers = self._answers.given
        given = {"arguments": self._arguments, "answers": answers} if answers else self._arguments
        is_approved = bool(answers) or self._tool in self._run.approved or self._run.has_answer
        return ToolCall(self._tool, self._name, given, is_approved)

    @contextmanager
    def _recording(self) -> Iterator[dict[str, Any]]:
        record: dict[str, Any] = {}
        try:
            yield record
        except Interrupted as interrupted:
            record.update(self._written("unfit" if isinstance(interrupted, Unfit) else "interrupt", interrupted.value))
        except ParentCommand as raised:
            record.update(self._written("parent", raised.args[0]))

    def _written(self, kind: str, value: Any) -> dict[str, Any]:
        if kind == "result" and type(value) is ToolMessage and value.artifact is None:
            return {"message": value.model_dump(mode="json", exclude_defaults=True)}
        ids = [message.id for message in _messages(self._state)] if any(_messages(value)) else []
        return {"kind": kind, **_values.written(value), "ids": ids}

    def _read(self, record: dict[str, Any] | None) -> Any:
        if record is None:
            return ToolMessage(DONE, name=self._tool, tool_call_id=self._id) if self._id else DONE
        if "message" in record:
            return ToolMessage(**record["message"])
        value = _values.read(record)
        # A handoff returns the messages of the state, which get random ids in each attempt.
        ids = dict(zip(record["ids"], (message.id for message in _messages(self._state))))
        for message in _messages(value):
            message.id = message.id and ids.get(message.id, message.id)
        if record["kind"] == "result":
            return value
        signals: dict[str, Callable[[Any], Exception]] = {
            "interrupt": Interrupted,
            "unfit": Unfit,
            "parent": ParentCommand,
        }
        raise signals[record["kind"]](value)


def _messages(value: Any) -> Iterator[BaseMessage]:
    if isinstance(value, BaseMessage):
        yield value
    elif isinstance(value, Command):
        yield from _messages([value.update, value.goto])
    elif isinstance(value, Send):
        yield from _messages(value.arg)
    elif isinstance(value, (dict, list, tuple)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _messages(item)
    elif isinstance(getattr(value, "messages", None), list):
        yield from _messages(value.messages)
