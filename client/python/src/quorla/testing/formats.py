"""Scripted answers in the formats of OpenAI and Anthropic, whole and as streams. A token is a word."""

from __future__ import annotations

import base64
import dataclasses
import json
import re
import secrets
import struct
import zlib
from collections.abc import Iterator, Mapping
from typing import Any, Callable

from quorla import values
from quorla.testing.record import Json

EVENTS = "quorla_events"
"""The field in which a real cluster records the events of a stream, compressed."""


@dataclasses.dataclass
class ToolCall:
    """An answer in which the model calls a tool. A list of them is one answer with several calls."""

    name: str
    arguments: Mapping[str, Any] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Format:
    """The requests and answers of one route."""

    answer: Callable[[Json, Any], Json]
    """From the request, and from what the script says."""
    events: Callable[[Json, Json], Iterator[Json]] | None = None
    """From the request and the answer."""
    incidental: tuple[str, ...] = ()
    """Fields that don't make a request another one."""
    state: tuple[str, ...] = ()
    """Fields that are refused, because they need state at the provider."""

    def identity(self, body: Json) -> Json:
        return {name: value for name, value in body.items() if name not in self.incidental}

    def stream(self, body: Json, answer: Json) -> str:
        if EVENTS in answer:
            return zlib.decompress(base64.b64decode(answer[EVENTS])).decode()
        events = list(self.events(body, answer)) if self.events else []
        if "choices" in answer:
            return "".join(f"data: {data}\n\n" for data in [*map(json.dumps, events), "[DONE]"])
        return "".join(f"event: {event['type']}\ndata: {json.dumps(event)}\n\n" for event in events)


def _split(said: Any) -> tuple[str | None, list[ToolCall]]:
    calls = said if isinstance(said, list) else [said]
    if calls and all(isinstance(call, ToolCall) for call in calls):
        return None, calls
    return said if isinstance(said, str) else values.describe(said), []


def _id(prefix: str) -> str:
    return prefix + secrets.token_hex(6)


def _words(text: str | None) -> list[str]:
    return re.findall(r"\s*\S+|\s+", text or "")


def _tokens(body: Json, text: str | None = None) -> tuple[int, int]:
    return len(str(body.get("messages", body.get("input"))).split()), len((text or "").split())


def _completion(body: Json, said: Any) -> Json:
    text, calls = _split(said)
    message: Json = {"role": "assistant", "content": text}
    if calls:
        functions = [{"name": call.name, "arguments": values.describe(call.arguments)} for call in calls]
        message["tool_calls"] = [{"id": _id("call_"), "type": "function", "function": one} for one in functions]
    choice = {"index": 0, "message": message, "finish_reason": "tool_calls" if calls else "stop"}
    asked, answered = _tokens(body, text)
    usage = {"prompt_tokens": asked, "completion_tokens": answered, "total_tokens": asked + answered}
    head = {"id": _id("chatcmpl-"), "object": "chat.completion", "created": 0, "model": body["model"]}
    return {**head, "choices": [choice], "usage": usage}


def _chunks(body: Json, completion: Json) -> Iterator[Json]:
    """One for each word."""
    choice = completion["choices"][0]
    head = {**completion, "object": "chat.completion.chunk", "usage": None}
    message = dict(choice["message"])
    if message.get("tool_calls"):
        message["tool_calls"] = [{**call, "index": index} for index, call in enumerate(message["tool_calls"])]
    words = _words(message.get("content"))
    for delta in [{**message, "content": "" if words else None}, *({"content": word} for word in words)]:
        yield {**head, "choices": [{"index": 0, "delta": delta, "finish_reason": None}]}
    yield {**head, "choices": [{"index": 0, "delta": {}, "finish_reason": choice["finish_reason"]}]}
    if (body.get("stream_options") or {}).get("include_usage"):
        yield {**head, "choices": [], "usage": completion.get("usage")}


def _embeddings(body: Json, vectors: list[list[float]]) -> Json:
    def written(vector: list[float]) -> Any:
        packed = struct.pack(f"<{len(vector)}f", *vector)
        return base64.b64encode(packed).decode() if body.get("encoding_format") == "base64" else vector

    data = [{"object": "embedding", "index": index, "embedding": written(one)} for index, one in enumerate(vectors)]
    return {"object": "list", "model": body["model"], "data": data, "usage": {"prompt_tokens": 0, "total_tokens": 0}}


def _response(body: Json, said: Any) -> Json:
    text, calls = _split(said)
    content: list[Json] = [{"type": "output_text", "text": text, "annotations": []}]
    items: list[Json] = [
        {
            "type": "function_call",
            "call_id": _id("call_"),
            "name": call.name,
            "arguments": values.describe(call.arguments),
        }
        for call in calls
    ]
    items = items or [{"type": "message", "role": "assistant", "content": content}]
    asked, answered = _tokens(body, text)
    return {
        "id": _id("resp_"),
        "object": "response",
        "created_at": 0,
        "model": body["model"],
        "status": "completed",
        "output": [{**item, "id": _id("fc_" if calls else "msg_"), "status": "completed"} for item in items],
        "parallel_tool_calls": True,
        "tool_choice": "auto",
        "tools": [],
        "usage": {
            "input_tokens": asked,
            "input_tokens_details": {"cached_tokens": 0, "cache_write_tokens": 0},
            "output_tokens": answered,
            "output_tokens_details": {"reasoning_tokens": 0},
            "total_tokens": asked + answered,
        },
    }


def _response_events(_: Json, response: Json) -> Iterator[Json]:
    events: list[tuple[str, Json]] = [
        ("created", {"response": {**response, "status": "in_progress", "output": [], "usage": None}})
    ]
    for index, item in enumerate(response["output"]):
        at = {"output_index": index, "item_id": item["id"]}
        empty: Json = {"content": []} if "content" in item else {"arguments": ""}
        events.append(("output_item.added", {**at, "item": {**item, **empty, "status": "in_progress"}}))
        for part in item.get("content", ()):
            within = {**at, "content_index": 0, "logprobs": []}
            events.append(("content_part.added", {**within, "part": {**part, "text": ""}}))
            events.extend(("output_text.delta", {**within, "delta": word}) for word in _words(part["text"]))
            events.append(("output_text.done", {**within, "text": part["text"]}))
            events.append(("content_part.done", {**within, "part": part}))
        if "arguments" in item:
            events.append(("function_call_arguments.delta", {**at, "delta": item["arguments"]}))
            events.append(
                ("function_call_arguments.done", {**at, "name": item["name"], "arguments": item["arguments"]})
            )
        events.append(("output_item.done", {**at, "item": item}))
    for number, (kind, fields) in enumerate([*events, ("completed", {"response": response})]):
        yield {"type": f"response.{kind}", "sequence_number": number, **fields}


def _message(body: Json, said: Any) -> Json:
    text, calls = _split(said)
    uses = [
        {
            "type": "tool_use",
            "id": _id("toolu_"),
            "name": call.name,
            "input": json.loads(values.describe(call.arguments)),
        }
        for call in calls
    ]
    asked, answered = _tokens(body, text)
    return {
        "id": _id("msg_"),
        "type": "message",
        "role": "assistant",
        "model": body["model"],
        "content": uses or [{"type": "text", "text": text}],
        "stop_reason": "tool_use" if calls else "end_turn",
        "stop_sequence": None,
        "usage": {"input_tokens": asked, "output_tokens": answered},
    }


def _message_events(_: Json, message: Json) -> Iterator[Json]:
    yield {"type": "message_start", "message": {**message, "content": [], "stop_reason": None}}
    for index, block in enumerate(message["content"]):
        empty: Json = {"text": ""}
        deltas = [{"type": "text_delta", "text": word} for word in _words(block.get("text"))]
        if "input" in block:
            empty, deltas = {"input": {}}, [{"type": "input_json_delta", "partial_json": json.dumps(block["input"])}]
        yield {"type": "content_block_start", "index": index, "content_block": {**block, **empty}}
        yield from ({"type": "content_block_delta", "index": index, "delta": delta} for delta in deltas)
        yield {"type": "content_block_stop", "index": index}
    end = {"stop_reason": message["stop_reason"], "stop_sequence": None}
    yield {"type": "message_delta", "delta": end, "usage": message["usage"]}
    yield {"type": "message_stop"}


def _compaction(body: Json, said: Any) -> Json:
    response = _response(body, said)
    item = {"type": "compaction", "id": _id("cmp_"), "encrypted_content": _split(said)[0] or ""}
    return {**response, "object": "response.compaction", "output": [item]}


def _count(body: Json, _: Any) -> Json:
    return {"input_tokens": _tokens(body)[0]}


_INCIDENTAL = ("prompt_cache_key", "metadata", "client_metadata")
_STATE = ("previous_response_id", "conversation", "prompt", "background")
COUNTS_OF_TOKENS = ("messages/count_tokens", "responses/input_tokens")
FORMATS = {
    "chat/completions": Format(_completion, _chunks),
    "embeddings": Format(_embeddings),
    "responses": Format(_response, _response_events, incidental=_INCIDENTAL, state=_STATE),
    "responses/compact": Format(_compaction, incidental=_INCIDENTAL, state=_STATE),
    "responses/input_tokens": Format(_count, state=_STATE),
    "messages": Format(_message, _message_events, incidental=("metadata",), state=("thread",)),
    "messages/count_tokens": Format(_count, state=("thread",)),
}
