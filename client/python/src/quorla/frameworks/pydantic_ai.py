"""Makes the agents of Pydantic AI durable, with a capability for one run."""

from __future__ import annotations

import copy
import json
import sys
from collections.abc import Awaitable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Callable, NoReturn

from pydantic import ConfigDict, TypeAdapter, ValidationError
from pydantic_ai import DeferredToolRequests, DeferredToolResults, RunContext, ToolDenied, ToolReturn
from pydantic_ai._enqueue import PendingMessageQueue
from pydantic_ai.capabilities import AbstractCapability, CapabilityOrdering
from pydantic_ai.exceptions import ApprovalRequired, CallDeferred, ModelRetry, ToolFailed, ToolRetryError
from pydantic_ai.messages import ModelResponse, ToolCallPart
from pydantic_ai.models import Model, ModelRequestContext
from pydantic_ai.models.fallback import FallbackModel
from pydantic_ai.models.wrapper import WrapperModel
from pydantic_ai.output import OutputContext
from pydantic_ai.run import PendingMessage
from pydantic_ai.toolsets import AbstractToolset, ToolsetTool, WrapperToolset
from pydantic_ai.usage import RunUsage
from typing_extensions import Unpack

from quorla import AsyncJob, Job, failures, values
from quorla.frameworks._run import (
    AUDIO_CURE,
    DENIED,
    DONE,
    Codec,
    ObservedCall,
    Options,
    Run,
    ToolCall,
    Work,
    foreign_model,
    require,
    step_name,
    unsupported,
)

__all__ = ["durable"]

require("pydantic-ai-slim", RunContext, "_tool_call_order")
require("pydantic-ai-slim", PendingMessageQueue, "append_in_call_order")

_CLIENTS = {"openai": "AsyncOpenAI", "anthropic": "AsyncAnthropic"}
_RANDOM_ID = "pyd_ai_"
"""Begins the id that Pydantic AI gives a call if the provider has sent none."""
_BYTES = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")
_RETURNS: TypeAdapter[list[ToolReturn[Any]]] = TypeAdapter(list[ToolReturn], config=_BYTES)
"""Writes bytes as the model gets them. A list, because the adapter of a dataclass takes no settings."""
_ENQUEUED: TypeAdapter[list[PendingMessage]] = TypeAdapter(list[PendingMessage], config=_BYTES)


def durable(job: Job | AsyncJob, **options: Unpack[Options]) -> AbstractCapability[Any]:
    """With this capability, a run uses the cluster's models, its tools are steps, and its approvals are questions."""
    return _Durable(Run(job, **options))


@dataclass
class _Durable(AbstractCapability[Any]):
    run: Run

    def get_ordering(self) -> CapabilityOrdering:
        """The agent's own handlers of approvals come first, and its wrappers get the cluster's model."""
        return CapabilityOrdering(position="innermost")

    async def for_run(self, ctx: RunContext[Any]) -> AbstractCapability[Any]:
        if not isinstance(ctx.model, Model):
            raise unsupported("record a realtime session", AUDIO_CURE)
        return self

    def get_wrapper_toolset(self, toolset: AbstractToolset[Any]) -> AbstractToolset[Any]:
        return _Steps(toolset, self.run)

    def get_wrapper_model(self, model: Model) -> Model:
        self.run.check()
        return _model(self.run, model)

    async def after_model_request(
        self, ctx: RunContext[Any], *, request_context: ModelRequestContext, response: ModelResponse
    ) -> ModelResponse:
        parts = [
            replace(part, tool_call_id=f"call_{len(ctx.messages)}_{index}")
            if isinstance(part, ToolCallPart) and part.tool_call_id.startswith(_RANDOM_ID)
            else part
            for index, part in enumerate(response.parts)
        ]
        return response if parts == list(response.parts) else replace(response, parts=parts)

    async def wrap_output_process(
        self, ctx: RunContext[Any], *, output_context: OutputContext, output: Any, handler: Any
    ) -> Any:
        name = output_context.function_name or "function"
        if not output_context.has_function or ctx.partial_output or not self.run.records(name):
            return await handler(output)

        # The handler is bound to the run's own context, so only a replay must repeat what it adds to that.
        usage, queued, has_run = copy.deepcopy(ctx.usage), list(ctx.pending_messages or ()), False

        def write(result: Any) -> dict[str, Any]:
            added = [pending for pending in ctx.pending_messages or () if pending not in queued]
            return {**_written_output(result), **_changes(replace(ctx, pending_messages=added), usage)}

        def read(recorded: dict[str, Any]) -> Any:
            return _read_output(recorded if has_run else _apply_changes(ctx, recorded))

        async def work() -> Any:
            nonlocal has_run
            has_run = True
            try:
                with self.run.watching(name, ctx.deps):
                    return await handler(output)
            except ModelRetry as retry:
                return retry
            except ToolRetryError as error:
                if not isinstance(error.tool_retry.content, str):
                    raise
                return ModelRetry(error.tool_retry.content)

        # The validated output could have random defaults.
        call = output_context.tool_call
        texts = (message.text for message in ctx.messages[::-1] if isinstance(message, ModelResponse))
        at = self.run.unique("output", [call.tool_call_id, call.args_as_json_str()] if call else next(texts, None))
        result = await self.run.async_memoize(step_name(name, at, "output"), work, Codec(write, read))
        if isinstance(result, ModelRetry):
            raise result
        return result

    async def handle_deferred_tool_calls(
        self, ctx: RunContext[Any], *, requests: DeferredToolRequests
    ) -> DeferredToolResults:
        results = DeferredToolResults()
        for call in requests.approvals:
            is_approved = await self.run.approves(call.tool_name, call.args_as_dict(), call.tool_call_id)
            results.approvals[call.tool_call_id] = is_approved or ToolDenied(DENIED)
        return results


def _written_output(result: Any) -> dict[str, Any]:
    if isinstance(result, ModelRetry):
        return {"retry": result.message}
    try:
        return {"output": values.record(result, _read_output)}
    except values.InvalidValue as error:
        raise unsupported(f"record this output: {error}", "Name its function in unrecorded=.") from None


def _read_output(recorded: dict[str, Any]) -> Any:
    if "retry" in recorded:
        return ModelRetry(recorded["retry"])
    return values.recorded(recorded["output"], _read_output)


def _model(run: Run, model: Model) -> Model:
    """A copy that differs only in its client, so that it keeps its format, profile and settings."""
    own = copy.copy(model)
    if isinstance(own, WrapperModel):
        own.wrapped = _model(run, own.wrapped)
        return own
    if isinstance(own, FallbackModel):
        own.models = [_model(run, one) for one in own.models]
        return own
    provider = copy.copy(model.provider)
    package = type(getattr(provider, "client", None)).__module__.partition(".")[0]
    if package in _CLIENTS:
        client = run.client(getattr(sys.modules[package], _CLIENTS[package]))
        vars(provider)["_client"] = client
        vars(own)["_provider"] = provider
        if getattr(own, "client", None) is client:
            return own
    raise foreign_model(type(model).__name__)


@dataclass
class _Steps(WrapperToolset[Any]):
    run: Run

    async def call_tool(
        self, name: str, tool_args: dict[str, Any], ctx: RunContext[Any], tool: ToolsetTool[Any]
    ) -> Any:
        step = partial(self._call, name, tool_args, ctx, tool)
        if not (observer := self.run.observer):
            return await step(lambda work: work())
        if tool.tool_def.ui_visibility not in (None, "public"):
            raise self.run.refuse(unsupported(f"hide the tool {name} in a chat", "Remove its ui_visibility."))
        call = ObservedCall(name, ctx.tool_call_id or "", _arguments(ctx), self.run.records(name))
        return await observer.call(call, step)

    async def _call(
        self,
        name: str,
        tool_args: dict[str, Any],
        ctx: RunContext[Any],
        tool: ToolsetTool[Any],
        around: Callable[[Work], Awaitable[Any]],
    ) -> Any:
        if not self.run.records(name):
            with self.run.unrecorded_call():
                return await around(partial(self.wrapped.call_tool, name, tool_args, ctx, tool))

        async def work() -> Any:
            own, usage = _step_context(ctx), copy.deepcopy(ctx.usage)
            try:
                with self.run.watching(name, ctx.deps):
                    result = await around(partial(self.wrapped.call_tool, name, tool_args, own, tool))
            except (ApprovalRequired, CallDeferred, ModelRetry, ToolFailed, ValidationError) as signal:
                return {**_written(signal), **_changes(own, usage)}
            kind = "tool_return" if isinstance(result, ToolReturn) else "value"
            whole = result if isinstance(result, ToolReturn) else ToolReturn(result)
            try:
                return {kind: json.loads(_RETURNS.dump_json([whole], by_alias=True))[0], **_changes(own, usage)}
            except ValueError as error:
                raise failures.unfit("write the result", error) from None

        arguments = _arguments(ctx)
        given = {"approved": arguments} if ctx.tool_call_approved else arguments
        call = ToolCall(name, step_name(name, ctx.tool_call_id), given, ctx.tool_call_approved)
        recorded = await self.run.async_tool_step(call, work)
        return DONE if recorded is None else _read(_apply_changes(ctx, recorded))


def _arguments(ctx: RunContext[Any]) -> dict[str, Any] | None:
    """The arguments as the model wrote them have no defaults, which could be random."""
    calls = (call for message in ctx.messages[::-1] for call in message.parts if isinstance(call, ToolCallPart))
    return next((call.args_as_dict() for call in calls if call.tool_call_id == ctx.tool_call_id), None)


def _refusing(method: str) -> Any:
    def refuse(ctx: RunContext[Any], *_: Any, **__: Any) -> NoReturn:
        raise unsupported(f"record ctx.{method} in the tool {ctx.tool_name}", "Name the tool in unrecorded=.")

    return refuse


class _StepContext(RunContext[Any]):
    """A replay skips the code that gets it. So that code can only change the run in ways that are recorded."""

    dequeue = _refusing("dequeue")
    in_flight = property(_refusing("in_flight"))
    load_capability = _refusing("load_capability")
    request_compaction = _refusing("request_compaction")
    set_enqueue_priority = _refusing("set_enqueue_priority")
    submit_output = _refusing("submit_output")
    unload_capability = _refusing("unload_capability")


def _step_context(ctx: RunContext[Any]) -> RunContext[Any]:
    own = replace(ctx, pending_messages=[], usage=copy.deepcopy(ctx.usage))
    own.__class__ = _StepContext
    return own


def _changes(own: RunContext[Any], usage_before: RunUsage) -> dict[str, Any]:
    """What the code of a step has added to the run."""
    changes = {
        "enqueued": json.loads(_ENQUEUED.dump_json(own.pending_messages or [], by_alias=True)),
        "usage": {name: count for name, count in vars(own.usage - usage_before).items() if count},
    }
    return {name: change for name, change in changes.items() if change}


def _apply_changes(ctx: RunContext[Any], recorded: dict[str, Any]) -> dict[str, Any]:
    """Returns the rest of the record."""
    rest = dict(recorded)
    usage = RunUsage()
    vars(usage).update(rest.pop("usage", {}))  # Providers have counters of their own.
    ctx.usage.incr(usage)
    queue: Any = ctx.pending_messages
    for pending in _ENQUEUED.validate_json(json.dumps(rest.pop("enqueued", []))):
        # Parallel tools end in another order in each attempt.
        queue.append_in_call_order(pending, ctx._tool_call_order() or (ctx.run_step, 0))
    return rest


def _written(signal: Exception) -> dict[str, Any]:
    """The run goes on after these exceptions, so they are results: a later attempt must not try the tool again."""
    if isinstance(signal, ApprovalRequired):
        return {"approval_required": {"metadata": signal.metadata}}
    if isinstance(signal, CallDeferred):
        return {"deferred": {"metadata": signal.metadata, "kind": signal.kind}}
    return {"failed" if isinstance(signal, ToolFailed) else "retry": {"message": str(signal)}}


def _read(recorded: dict[str, Any]) -> Any:
    [(kind, content)] = recorded.items()
    if kind in ("tool_return", "value"):
        [whole] = _RETURNS.validate_json(json.dumps([content]))
        return whole.return_value if kind == "value" else whole
    signals = {
        "approval_required": ApprovalRequired,
        "deferred": CallDeferred,
        "failed": ToolFailed,
        "retry": ModelRetry,
    }
    raise signals[kind](**content)
