"""The answer of one attempt of a turn. It writes each change for the page, and stores finished parts (R158, R159)."""

from __future__ import annotations

import asyncio
import hashlib
import json
import mimetypes
from collections.abc import AsyncIterable, AsyncIterator, Awaitable
from contextlib import suppress
from dataclasses import replace
from typing import Any, Callable, Final
from urllib.parse import quote

import anyio
from pydantic_ai import ToolReturn
from pydantic_ai.exceptions import ModelRetry, ToolFailed
from pydantic_ai.ui.vercel_ai import VercelAIEventStream
from pydantic_core import to_jsonable_python

from quorla import AsyncJob, File
from quorla.frameworks._run import ObservedCall, Work
from quorla.frameworks.chat._conversation import ENDED, Conversation, Json, stage, without

_SDK_VERSION: Final = 7
_ANNOUNCED_WITHIN = 1.0
"""Seconds after which a call counts as that of an agent whose events are not in the stream."""


def media_type(name: str) -> str:
    """Scripts count as text, so that no page can load one from the application's origin."""
    kind, encoding = mimetypes.guess_type(name)
    if encoding or not kind:
        return "application/octet-stream"
    return "text/plain" if kind.endswith("script") else kind


class Answer:
    """`links` is what the links to the conversation's files begin with."""

    def __init__(self, turn: str, job: AsyncJob, conversation: Conversation, secret: str, links: str) -> None:
        self._turn, self._job, self._conversation, self._secret, self._links = turn, job, conversation, secret, links
        self._parts: list[Json] = []
        self._texts: dict[str, Json] = {}
        self._calls: dict[str, Json] = {}
        """The calls of this step. One becomes a part when it begins or needs an approval: the AI SDK sends no answer
        from the page while another call of its step is open.
        """
        self._running = 0
        self._saving = asyncio.Lock()
        self._announced = asyncio.Event()
        job._writes.write(b"\n")  # The last attempt may have ended within a line.

    async def read(self, events: AsyncIterable[Any]) -> str:
        """Returns when the agent has ended, and its answer is stored."""
        failures: list[Exception] = []

        async def watched() -> AsyncIterator[Any]:
            try:
                async for event in events:
                    yield event
            except Exception as error:  # Pydantic AI would end the broken text as if it were whole.
                failures.append(error)

        async for chunk in VercelAIEventStream(sdk_version=_SDK_VERSION).transform_stream(watched()):
            if not failures and (text := chunk.encode(_SDK_VERSION)) != "[DONE]":
                await self._take(json.loads(text))
        await self._save(is_done=not failures)
        if failures:
            raise failures[0]
        return str(next((part["text"] for part in self._parts[::-1] if part["type"] == "text"), ""))

    async def approval(self, call: ObservedCall, is_for_user: bool, ask: Callable[[], Awaitable[bool]]) -> bool:
        part = await self._called(call)
        if self._running:  # The tool that runs an inner agent is still open, and would hold up the page's answer.
            self._set({"type": "step-start"})
        self._set(part, {"state": "approval-requested", "approval": {"id": ""}} if is_for_user else None)
        await self._save()
        is_approved = await ask()
        self._set(part, {"state": "approval-responded", "approval": {"id": "", "approved": is_approved}})
        await self._save()
        return is_approved

    async def call(self, call: ObservedCall, step: Callable[[Callable[[Work], Awaitable[Any]]], Awaitable[Any]]) -> Any:
        part = self._set(await self._called(call))

        async def run(work: Work) -> Any:
            files: dict[str, File] = {}
            try:
                result = self._linked(await work(), files)
            except (ModelRetry, ToolFailed) as error:
                part.update(state="output-error", errorText=str(error))
                await self._save()
                raise
            value = result.return_value if isinstance(result, ToolReturn) else result
            part.update(state="output-available", output=to_jsonable_python(value, bytes_mode="base64", fallback=str))
            await self._save(files=files)
            return result

        async def around(work: Work) -> Any:
            part["isBegun"] = True
            await self._save()
            # A tool with steps of its own is also cancelled to wait for them.
            return await (_to_the_end(run(work)) if call.is_recorded else run(work))

        self._running += 1
        try:
            return await step(around)
        finally:
            self._running -= 1

    async def _take(self, chunk: Json) -> None:
        kind = chunk.get("type", "")
        if kind == "start-step":
            self._calls.clear()
            self._set({"type": "step-start"})
        elif kind == "finish-step" and self._calls:
            # Only now, because tools end in another order in each attempt.
            for link in self._links_in([part.get("output") for part in self._calls.values()]):
                self._set({"type": "file", **link})
            await self._save()
        elif kind in ("file", "source-url", "source-document") or kind.startswith("data-"):
            if not chunk.get("transient"):
                self._set(chunk)
        elif kind.startswith("tool-"):
            self._take_call(kind, chunk)
        elif kind.startswith(("text-", "reasoning-")):
            await self._take_text(kind, chunk)

    async def _take_text(self, kind: str, chunk: Json) -> None:
        name, _, event = kind.partition("-")
        part, delta = self._texts.get(chunk["id"]), chunk.get("delta")
        if not part or event == "start" or (delta and part["state"] == "done"):
            part = self._texts[chunk["id"]] = self._set({"type": name, "text": "", "state": "streaming"})
        if event != "delta" and "providerMetadata" in chunk:
            part["providerMetadata"] = chunk["providerMetadata"]
        if delta:
            length = len(part["text"].encode("utf-16-le", "surrogatepass")) // 2
            self._write({"at": self._position(part), "from": length, "text": delta})
            part["text"] += delta
        if event == "end":
            self._set(part, {"state": "done"})
            await self._save()

    def _take_call(self, kind: str, chunk: Json) -> None:
        if "toolName" in chunk:
            part = self._calls.setdefault(chunk["toolCallId"], _new_call(chunk["toolName"], chunk["toolCallId"]))
            if "input" in chunk:
                part.setdefault("input", chunk["input"])
            if "providerMetadata" in chunk:
                part["callProviderMetadata"] = chunk["providerMetadata"]
            self._announced.set()
        if not (known := self._calls.get(chunk["toolCallId"])):
            return
        if kind == "tool-input-available" and chunk.get("providerExecuted"):
            self._set(known, {"providerExecuted": True, "isBegun": True})
        elif kind == "tool-output-denied":
            self._set(known, {"state": "output-denied", "approval": {"id": "", "approved": False}})
        elif kind.endswith("-error"):
            self._set(known, {"state": "output-error", "errorText": chunk["errorText"]})
        elif kind == "tool-output-available":
            self._set(known, {"state": "output-available", "output": chunk.get("output")})

    async def _called(self, call: ObservedCall) -> Json:
        """The agent runs ahead of its events, so this waits for those that have come before the call."""

        def known() -> Json | None:
            part = self._calls.get(call.id)
            return part if part and part["type"] == f"tool-{call.tool}" and stage(part) != ENDED else None

        while not (part := known()):
            self._announced.clear()
            try:
                await asyncio.wait_for(self._announced.wait(), _ANNOUNCED_WITHIN)
            except asyncio.TimeoutError:
                if not self._saving.locked():
                    part = self._calls[call.id] = known() or _new_call(call.tool, call.id)
                    break
        part.setdefault("input", call.arguments)
        return part

    def _position(self, part: Json) -> int | None:
        return next((at for at in reversed(range(len(self._parts))) if self._parts[at] is part), None)

    def _set(self, part: Json, changes: Json | None = None) -> Json:
        """Changes a part, or adds it."""
        if self._position(part) is None:
            for text in self._parts if "toolCallId" in part else ():
                if text.get("state") == "streaming":
                    self._set(text, {"state": "done"})
            self._parts.append(part)
        part.update(changes or {})
        self._write({"at": self._position(part), "part": without(part, "providerMetadata", "callProviderMetadata")})
        return part

    def _write(self, line: Json) -> None:
        """Unlike `job.write`, it also writes while the function repeats itself."""
        self._job._writes.write(json.dumps({"attempt": self._job.attempt, **line}).encode() + b"\n")

    async def _save(self, *, is_done: bool = False, files: dict[str, File] | None = None) -> None:
        async with self._saving:
            parts = [part for part in self._parts if part.get("state") != "streaming"]
            await self._conversation.write({"id": self._turn, "parts": parts, "isDone": is_done}, files)

    def _linked(self, value: Any, files: dict[str, File]) -> Any:
        """A tool's result with a link in place of each file. `files` gets them by their paths in the set."""
        if isinstance(value, File):
            code = hashlib.sha256(f"{self._secret}/{value.digest}/{value.path}".encode()).hexdigest()[:32]
            files[f"files/{code}/{value.name}"] = value
            url = f"{self._links}{code}/{quote(value.name)}"
            return {"url": url, "mediaType": media_type(value.name), "filename": value.name}
        if isinstance(value, ToolReturn):
            return replace(value, return_value=self._linked(value.return_value, files))
        if type(value) is dict:
            return {name: self._linked(item, files) for name, item in value.items()}
        return [self._linked(item, files) for item in value] if type(value) in (list, tuple) else value

    def _links_in(self, value: Any) -> list[Json]:
        if isinstance(value, dict) and str(value.get("url")).startswith(self._links):
            return [{name: value.get(name) for name in ("url", "mediaType", "filename")}]
        items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
        return [link for item in items for link in self._links_in(item)]


def _new_call(tool: str, call_id: str) -> Json:
    return {"type": f"tool-{tool}", "toolCallId": call_id, "state": "input-available"}


async def _to_the_end(work: Awaitable[Any]) -> Any:
    """A tool that has begun ends also after a stop, so that the next turn gets its result."""
    task = asyncio.ensure_future(work)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        with anyio.CancelScope(shield=True):
            while not task.done():
                with suppress(asyncio.CancelledError):
                    await asyncio.wait([task])
        raise
