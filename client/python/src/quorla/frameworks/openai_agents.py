"""Makes the agents of OpenAI's Agents SDK durable. It replaces the SDK's runner with one that runs copies of them."""

from __future__ import annotations

import copy
import importlib
import inspect
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial, wraps
from typing import Any, cast

import agents
from agents import Agent, FunctionTool, Handoff, Model, RunConfig, RunContextWrapper, Tool, ToolGuardrailFunctionOutput
from agents.memory import Session, is_openai_responses_compaction_aware_session
from agents.realtime import RealtimeSession
from agents.run import AgentRunner, get_default_agent_runner, set_default_agent_runner
from agents.tool import invoke_function_tool
from agents.tool_context import ToolContext
from agents.util._approvals import evaluate_function_tool_approval
from openai import AsyncOpenAI
from typing_extensions import Unpack

from quorla import AsyncJob, Failure, Job, JobNotSucceeded, values
from quorla.frameworks._run import (
    AUDIO_CURE,
    DENIED,
    DONE,
    Options,
    Run,
    ToolCall,
    foreign_model,
    require,
    step_name,
    unsupported,
)

__all__ = ["durable"]

require("openai-agents", Agent, "get_all_tools")
require("openai-agents", FunctionTool, "_is_agent_tool")

_LOCAL_TOOLS = (agents.ApplyPatchTool, agents.ComputerTool, agents.CustomTool, agents.LocalShellTool, agents.ShellTool)

_current: ContextVar[Run | None] = ContextVar("quorla_agents", default=None)


@contextmanager
def durable(job: Job | AsyncJob, **options: Unpack[Options]) -> Iterator[None]:
    """Within this block, agents use the cluster's models, their tools are steps, and their approvals are questions."""
    if not isinstance(runner := get_default_agent_runner(), _Runner):
        set_default_agent_runner(_Runner(runner))
    token = _current.set(Run(job, **options))
    try:
        yield
    except agents.UserError as error:
        # The SDK wraps the errors of tools, which would lose their type, their details and `retry=False`.
        if isinstance(error.__cause__, (Failure, JobNotSucceeded)):
            raise error.__cause__ from error.__cause__.__cause__
        raise
    finally:
        _current.reset(token)


def _refuse_within_durable(owner: type, name: str, what: str) -> None:
    """Audio passes the runner and the cluster's models by, so a replay could not repeat it."""
    method = getattr(owner, name)

    @wraps(method)
    async def guarded(*arguments: Any, **keywords: Any) -> Any:
        if run := _current.get():
            raise run.refuse(unsupported(f"record {what}", AUDIO_CURE))
        return await method(*arguments, **keywords)

    setattr(owner, name, guarded)


_refuse_within_durable(RealtimeSession, "__aenter__", "a realtime session")
with suppress(ImportError):  # It needs numpy.
    _refuse_within_durable(importlib.import_module("agents.voice").VoicePipeline, "run", "a voice pipeline")


class _Runner(AgentRunner):
    """It also gets the runs of guardrails, and of agents that are tools. Outside of `durable`, it changes nothing."""

    def __init__(self, inner: AgentRunner) -> None:
        self._inner = inner

    async def run(self, starting_agent: Agent[Any], input: Any, **options: Any) -> agents.RunResult:
        return await self._inner.run(**_arguments(starting_agent, input, options))

    def run_sync(self, starting_agent: Agent[Any], input: Any, **options: Any) -> agents.RunResult:
        return self._inner.run_sync(**_arguments(starting_agent, input, options))

    def run_streamed(self, starting_agent: Agent[Any], input: Any, **options: Any) -> agents.RunResultStreaming:
        return self._inner.run_streamed(**_arguments(starting_agent, input, options))


def _arguments(agent: Agent[Any], input: Any, options: dict[str, Any]) -> dict[str, Any]:
    run = _current.get()
    if run is None:
        return {**options, "starting_agent": agent, "input": input}
    if isinstance(input, agents.RunState):
        raise run.refuse(
            unsupported("continue a RunState", "Start it from its input: the job replays what it has done.")
        )
    given = options.get("run_config") or {}
    config = RunConfig(**given) if isinstance(given, dict) else copy.copy(given)
    if config.sandbox is not None:
        raise run.refuse(
            unsupported("keep the state of the SDK's sandbox", "Use job.run in a tool that is named in unrecorded=.")
        )
    config.model_provider = _Models(run, config.model_provider)
    config.model = _model(run, config.model)
    config.input_guardrails = config.input_guardrails and _blocking(config.input_guardrails)
    session = None if options.get("session") is None else _Session(run, options["session"])
    return {
        **options,
        "starting_agent": _agent(run, agent, {}),
        "input": input,
        "run_config": config,
        "session": session,
    }


def _agent(run: Run, agent: Agent[Any], copies: dict[int, Agent[Any]]) -> Agent[Any]:
    """Agents are shared between jobs, and their handoffs can form cycles."""
    if id(agent) in copies:
        return copies[id(agent)]
    own = copies[id(agent)] = copy.copy(agent)

    async def all_tools(context: RunContextWrapper[Any]) -> list[Tool]:
        run.check()  # Each turn begins here.
        return [_tool(run, tool) for tool in await type(own).get_all_tools(own, context)]

    def handoff(original: Handoff[Any, Any]) -> Handoff[Any, Any]:
        async def invoke(context: RunContextWrapper[Any], arguments: str) -> Agent[Any]:
            return _agent(run, await original.on_invoke_handoff(context, arguments), copies)

        changed = copy.copy(original)
        changed.on_invoke_handoff = invoke
        return changed

    vars(own)["get_all_tools"] = all_tools  # It includes the tools of MCP servers.
    own.model = _model(run, agent.model)
    own.input_guardrails = _blocking(agent.input_guardrails)
    own.handoffs = [handoff(one) if isinstance(one, Handoff) else _agent(run, one, copies) for one in agent.handoffs]
    return own


def _blocking(guardrails: list[agents.InputGuardrail[Any]]) -> list[agents.InputGuardrail[Any]]:
    """A guardrail that runs beside the model could lose that race in a replay, where the model answers at once."""
    copies = [copy.copy(guardrail) for guardrail in guardrails]
    for guardrail in copies:
        guardrail.run_in_parallel = False
    return copies


def _model(run: Run, model: Any) -> Any:
    if not isinstance(model, Model):
        return model
    is_http = isinstance(model, (agents.OpenAIResponsesModel, agents.OpenAIChatCompletionsModel))
    if not is_http or isinstance(model, agents.OpenAIResponsesWSModel) or "_client" not in vars(model):
        raise run.refuse(foreign_model(type(model).__name__))
    own = copy.copy(model)
    vars(own)["_client"] = run.client(AsyncOpenAI)
    return own


class _Models(agents.ModelProvider):
    def __init__(self, run: Run, inner: agents.ModelProvider) -> None:
        self._run = run
        self._inner = inner

    def get_model(self, model_name: str | None) -> Model:
        model: Model = _model(self._run, self._inner.get_model(model_name))
        return model


def _tool(run: Run, tool: Tool) -> Tool:
    if isinstance(tool, _LOCAL_TOOLS) and getattr(tool, "executor", True) and run.records(tool.name):
        raise run.refuse(
            unsupported(f"record the calls of a {type(tool).__name__}", f"Name {tool.name!r} in unrecorded=.")
        )
    if not isinstance(tool, FunctionTool):
        return _asking(run, tool)
    own = copy.copy(tool)
    if tool.needs_approval is not False:
        # Unlike an interruption, a guardrail does not end a streamed run.
        approval = agents.ToolInputGuardrail[Any](partial(_approve, run, tool), "approval")
        own.needs_approval = False
        own.tool_input_guardrails = [approval, *(tool.tool_input_guardrails or ())]
    # The requests and tools of an inner agent are steps themselves.
    if run.records(tool.name) and not tool._is_agent_tool:
        own.timeout_seconds = None  # It applies within the step, so that its outcome is recorded.
        own.on_invoke_tool = partial(_invoke, run, tool)
    elif not tool._is_agent_tool:
        own.timeout_seconds = None
        own.on_invoke_tool = partial(_invoke_unrecorded, run, tool)
    return own


def _asking(run: Run, tool: Tool) -> Tool:
    """A tool that is no function has a callback for its approvals. Without a decision, the run would end."""

    async def approve_hosted(request: agents.MCPToolApprovalRequest) -> Any:
        return _decision(await run.approves(request.data.name, _parsed(request.data.arguments)))

    async def approve_local(callback: Any, context: RunContextWrapper[Any], item: agents.ToolApprovalItem) -> Any:
        decision = callback and callback(context, item)
        decision = await decision if inspect.isawaitable(decision) else decision
        if decision and decision.get("approve") is not None:
            return decision
        call: Any = item.raw_item if isinstance(item.raw_item, dict) else item.raw_item.model_dump(exclude_none=True)
        details = {name: call[name] for name in ("action", "operation", "operations", "input") if name in call}
        return _decision(await run.approves(tool.name, details))

    own: Any = copy.copy(tool)
    if isinstance(tool, agents.HostedMCPTool) and not tool.on_approval_request:
        own.on_approval_request = approve_hosted
    elif getattr(tool, "needs_approval", False):
        own.on_approval = partial(approve_local, own.on_approval)
    else:
        return tool
    return cast(Tool, own)


def _decision(is_approved: bool) -> dict[str, Any]:
    return {"approve": True} if is_approved else {"approve": False, "reason": DENIED}


async def _approve(run: Run, tool: FunctionTool, call: agents.ToolInputGuardrailData) -> ToolGuardrailFunctionOutput:
    arguments = call.context.tool_arguments
    needed = await evaluate_function_tool_approval(tool, call.context, arguments, call.context.tool_call_id)
    if needed.outcome == "invoke" or await run.approves(tool.name, _parsed(arguments)):
        return ToolGuardrailFunctionOutput.allow()
    return ToolGuardrailFunctionOutput.reject_content(DENIED)


async def _invoke_unrecorded(run: Run, tool: FunctionTool, context: ToolContext[Any], arguments: str) -> Any:
    with run.unrecorded_call():
        return await invoke_function_tool(function_tool=tool, context=context, arguments=arguments)


async def _invoke(run: Run, tool: FunctionTool, context: ToolContext[Any], arguments: str) -> Any:
    async def work() -> Any:
        # The errors that the model is told of have become results here.
        with run.watching(tool.name, context.context):
            output = await invoke_function_tool(function_tool=tool, context=context, arguments=arguments)
        if not isinstance(output, str):
            with suppress(values.InvalidValue):
                values.recorded(values.record(output, work), work)
                return {"value": output, "text": str(output)}
        return str(output)

    step = step_name(tool.name, context.tool_call_id)
    recorded = await run.async_tool_step(ToolCall(tool.name, step, _parsed(arguments), tool.name in run.approved), work)
    if recorded is None:
        return DONE
    if isinstance(recorded, str):
        return recorded
    # The model gets the text, which must be the same in each process. That of a set, for example, is not.
    return recorded["value"] if str(recorded["value"]) == recorded["text"] else recorded["text"]


def _parsed(arguments: str) -> Any:
    with suppress(ValueError):
        return values.encode(json.loads(arguments))
    return arguments


class _Session:
    """Without steps, an attempt would read what the one before it has added, and add it again."""

    def __init__(self, run: Run, inner: Session) -> None:
        if is_openai_responses_compaction_aware_session(inner):
            raise run.refuse(
                unsupported("use a session that compacts itself at the provider", "Use the session that it wraps.")
            )
        self._run = run
        self._inner = inner
        self.session_id = inner.session_id
        self.session_settings = getattr(inner, "session_settings", None)

    async def get_items(self, limit: int | None = None, *, wrapper: Any = None) -> Any:
        given = {} if limit is None else {"limit": limit}
        work = partial(self._inner.get_items, **given, **self._context(wrapper))
        return await self._run.async_step("session/get", work, self.session_id)

    async def add_items(self, items: Any, *, wrapper: Any = None) -> None:
        work = partial(self._inner.add_items, items, **self._context(wrapper))
        await self._run.async_step("session/add", work, [self.session_id, items])

    async def pop_item(self, *, wrapper: Any = None) -> Any:
        work = partial(self._inner.pop_item, **self._context(wrapper))
        return await self._run.async_step("session/pop", work, self.session_id)

    async def clear_session(self, *, wrapper: Any = None) -> None:
        work = partial(self._inner.clear_session, **self._context(wrapper))
        await self._run.async_step("session/clear", work, self.session_id)

    def _context(self, wrapper: Any) -> dict[str, Any]:
        """The SDK gives its context to a session whose four methods all take it."""
        methods = (self._inner.get_items, self._inner.add_items, self._inner.pop_item, self._inner.clear_session)
        is_taken = wrapper is not None and all("wrapper" in inspect.signature(one).parameters for one in methods)
        return {"wrapper": wrapper} if is_taken else {}
