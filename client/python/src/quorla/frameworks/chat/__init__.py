"""The backend of a chat with an agent of Pydantic AI. It runs each turn as a job, and answers the requests of
`QuorlaTransport`.
"""

from __future__ import annotations

import asyncio
import hashlib
import inspect
import json
import re
import secrets
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Callable

from pydantic_ai.exceptions import ModelHTTPError
from pydantic_ai.messages import ModelMessage
from pydantic_ai.ui.vercel_ai import VercelAIAdapter
from pydantic_ai.ui.vercel_ai.request_types import UIMessage
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response, StreamingResponse
from typing_extensions import Unpack

from quorla import AsyncClient, AsyncJob, Failure, NotNow, OutcomeUnknown, Refused, Worker, call
from quorla.frameworks._run import observers
from quorla.frameworks.chat._answer import Answer, media_type
from quorla.frameworks.chat._conversation import (
    REQUESTED,
    Conversation,
    Json,
    history,
    keep,
    settled,
    stage,
    stored_files,
    without,
)
from quorla.options import Defaults
from quorla.payload import to_bytes

__all__ = ["ChatBackend", "Turn"]

_SLOTS = 64
_FILE_PATH = re.compile(r"/(chat-[0-9a-f]{20}-[0-9a-f]{20})/([0-9a-f]{32})/([^/]+)\Z")
_FILE_HEADERS = {
    # With `sandbox`, a document has an origin of its own, and runs no script.
    "content-security-policy": "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:",
    "x-content-type-options": "nosniff",
    "referrer-policy": "no-referrer",
    "cache-control": "private, max-age=3600",
}
_ENDS = ("succeeded", "failed", "cancelled", "deadline_exceeded")

Events = AbstractAsyncContextManager[AsyncIterable[Any]]


@dataclass(frozen=True)
class Turn:
    """What the agent answers."""

    user: str
    id: str
    """The id of the chat."""
    messages: list[ModelMessage]
    """The conversation, which ends with the user's new message."""


class ChatBackend:
    """The other side of `QuorlaTransport`. It offers the function `name` for turns, and `name-messages`.

    `handler` returns `agent.run_stream_events(message_history=turn.messages, capabilities=[durable(job)])`. `files` is
    the path or URL at which the application serves `file`. `defaults` are those of each turn, such as `attempts`.
    """

    def __init__(
        self,
        name: str,
        handler: Callable[[Turn, AsyncJob], Events | Awaitable[Events]],
        *,
        client: AsyncClient | None = None,
        slots: int = _SLOTS,
        files: str = "/chat-files",
        **defaults: Unpack[Defaults],
    ) -> None:
        self._name, self._handler, self._client, self._files = name, handler, client, files.rstrip("/")
        self._options: Json = without(dict(defaults), "retry_on", "labels")
        self.worker = Worker(client, slots)
        """It runs the turns. Add the functions that your tools call."""
        self.workers = (self.worker, Worker(client, _SLOTS, f"messages-{secrets.token_hex(4)}"))
        """With `worker`, the one that stores the conversations. That has its own slots, so no page waits for a turn."""

        async def turn(value: Any, job: AsyncJob) -> str:
            """Answers one message of a chat."""
            return await self._turn(value, job)

        self.worker.function(name, **defaults)(turn)
        self.workers[1].function(f"{name}-messages")(keep)

    @asynccontextmanager
    async def lifespan(self, _app: object = None) -> AsyncIterator[None]:
        """Runs the workers as long as an application of Starlette or FastAPI."""
        serving = [asyncio.create_task(worker.serve()) for worker in self.workers]
        try:
            yield
        finally:
            for worker, task in zip(self.workers, serving):
                worker.stop()
                await task

    def key(self, user: str, id: str) -> str:
        """The key of a conversation, as for `quorla forget --key`. Up to the last dash, it depends only on the user."""
        parts = (hashlib.sha256(text.encode()).hexdigest()[:20] for text in (f"{self._name}\n{user}", id))
        return "-".join(["chat", *parts])

    async def respond(self, request: Request, user: str | None) -> Response:
        """Answers a GET or POST of the transport. `user` is who has logged in. Each user has their own chats."""
        status = 200
        try:
            body = await self._answer(request, user)
        except _Problem as problem:
            status, body = problem.status, {"detail": str(problem)}
        except (NotNow, OutcomeUnknown):
            status, body = 503, {"detail": "the chat is not available now"}
        headers = {"cache-control": "no-store"}
        return Response(json.dumps(body), status, headers, JSONResponse.media_type)

    async def file(self, request: Request) -> Response:
        """Answers a GET of a file that a tool has returned. It needs no login, because the link is a secret."""
        found = _FILE_PATH.search(request.scope["path"])
        for file in await stored_files(self._cluster, found[1], f"files/{found[2]}/**") if found else ():
            headers = {**_FILE_HEADERS, "content-length": str(file.size)}
            return StreamingResponse(file.chunks(), 200, headers, media_type(file.name))
        return PlainTextResponse("no such file", 404)

    @cached_property
    def _cluster(self) -> AsyncClient:
        return self._client or AsyncClient.from_env()

    def _conversation(self, user: str, id: str, client: AsyncClient) -> Conversation:
        return Conversation(client, f"{self._name}-messages", self.key(user, id), user)

    async def _turn(self, value: Json, job: AsyncJob) -> str:
        conversation = self._conversation(value["user"], value["id"], AsyncClient.over(job._runner.link))

        async def begin() -> str:
            stored = await conversation.read({"id": value["turn"], "job": job.id, "message": value["message"]})
            earlier = history([turn for turn in stored["turns"] if turn["id"] != value["turn"]])
            return json.dumps([stored["secret"], [*earlier, value["message"]]])

        secret, told = json.loads(await job.step("messages", begin))
        messages = VercelAIAdapter.load_messages([UIMessage.model_validate(message) for message in told])
        answer = observers[job] = Answer(value["turn"], job, conversation, secret, f"{self._files}/{conversation.key}/")
        try:
            run = self._handler(Turn(value["user"], value["id"], messages), job)
            async with await run if inspect.isawaitable(run) else run as events:
                return await answer.read(events)
        except ModelHTTPError as error:
            if "budget_exceeded" not in str(error.body):
                raise
            raise Failure(str(error), type="BudgetExceeded", retry=False) from None
        finally:
            del observers[job]

    async def _answer(self, request: Request, user: str | None) -> Json:
        if not user:
            raise _Problem(401, "log in to use this chat")
        if request.method == "POST":
            return await self._act(user, await _action(request))
        if request.method != "GET":
            raise _Problem(405, "a chat takes GET and POST")
        query = request.query_params
        conversation = self._conversation(user, _checked_id(query.get("id")), self._cluster)
        stored = await conversation.read()
        turn = await self._view(conversation, stored, query.get("turn"))
        return {"turn": turn, **({"messages": _shown(stored, turn)} if "messages" in query else {})}

    async def _act(self, user: str, action: Json) -> Json:
        conversation, turn = self._conversation(user, action["id"], self._cluster), action["turn"]
        stored = await conversation.read()
        if "message" in action:
            # An idempotency key counts only for its token, and a repeat may reach a backend that has another one.
            if any(one["id"] == turn for one in stored["turns"]):
                return {"turn": await self._view(conversation, stored, turn)}
            key = conversation.key
            own: Json = {"key": key, "replace": True, "labels": {"user": user}, "idempotency_key": f"{key}/{turn}"}
            job = await self._cluster.submit(call(self._name, {"user": user, **action}, **{**self._options, **own}))
            # The turn stores its message too, but the next message may replace it before it has begun.
            stored = await conversation.read({"id": turn, "job": job, "message": action["message"]})
            return {"turn": await self._view(conversation, stored, turn)}
        found = _turn_of(stored, turn)
        if "approvals" not in action:
            if found:
                with _unless_late():
                    await self._cluster.cancel(found["job"], "its user has stopped it")
            return {}
        open_ids = [question["id"] for question in await self._approvals(found["job"])]
        for approval in action["approvals"]:
            if approval.get("id") in open_ids:
                with _unless_late():
                    await self._cluster.answer(approval["id"], "yes" if approval["approved"] else "no")
        return {"turn": await self._view(conversation, stored, turn)}

    async def _view(self, conversation: Conversation, stored: Json, turn_id: str | None) -> Json | None:
        turn: Any = _turn_of(stored, turn_id)
        job: Any = None
        if not turn or turn.get("isDone"):
            return {"id": turn["id"], "parts": _for_page(settled(turn["parts"]))} if turn else None
        with _unless_late():
            job = await self._cluster.info(turn["job"])
        questions = await self._approvals(job["id"]) if job and job["state"] not in _ENDS else []
        if not job or job["state"] in _ENDS or questions:
            # A turn stores its parts before it asks or ends, so this read has them.
            turn = _turn_of(await conversation.read(), turn["id"])
        if not job or job["state"] in _ENDS:
            return {"id": turn["id"], "parts": _for_page(settled(turn["parts"])), "error": job and _reason(job)}
        parts = _for_page(turn["parts"])
        for question in questions:
            if part := next((part for part in parts if _asks_for(question, part)), None):
                part["approval"] = {"id": question["id"]}
        path = (await self._cluster.job_url(job["id"]))["path"]
        return {"id": turn["id"], "parts": parts, "path": path, "attempt": job["attempts_total"]}

    async def _approvals(self, job: str) -> list[Any]:
        """The open questions that the user may answer. Those that a tool asks by itself are not among them."""
        questions: Any = []
        with _unless_late():
            questions = await self._cluster.questions(job)
        own = (one for one in questions if one["step_of"] == job and not one["question"]["answered_by"])
        return [one for one in own if re.fullmatch(r"Run \S+\?", one["command"][0])]


class _Problem(Exception):
    """A request that the backend refuses."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


@contextmanager
def _unless_late() -> Iterator[None]:
    """What has ended, expired or was answered meanwhile stays as it is, and the page learns how."""
    try:
        yield
    except Refused as error:
        if error.code in ("denied", "unauthorized"):
            raise


def _checked_id(value: object) -> str:
    if isinstance(value, str) and re.fullmatch(r"[!-~]{1,128}", value):
        return value
    raise _Problem(400, "an id must have 1 to 128 visible characters of ASCII")


async def _action(request: Request) -> Json:
    """A page decides only what its user says. It can't add to the history, or make the worker fetch a URL."""
    if not request.headers.get("content-type", "").startswith("application/json"):
        raise _Problem(415, "send JSON")  # A form of another site can't send this type.
    sent: Any = None
    with suppress(ValueError):
        sent = await request.json()
    sent = sent if isinstance(sent, dict) else {}
    stops, approvals, message = sent.get("stop") is True, sent.get("approvals"), sent.get("message")
    turn = None if stops and sent.get("turn") is None else _checked_id(sent.get("turn"))
    action = {"id": _checked_id(sent.get("id")), "turn": turn}
    if stops:
        return action
    if isinstance(approvals, list) and all(
        isinstance(it, dict) and type(it.get("approved")) is bool for it in approvals
    ):
        return {**action, "approvals": approvals}
    parts = message.get("parts") if isinstance(message, dict) and message.get("role") == "user" else None
    if not parts or not isinstance(parts, list):
        raise _Problem(400, "send a message of the user, answers to approvals, or a stop")
    return {**action, "message": {"id": _checked_id(message.get("id")), "role": "user", "parts": [*map(_part, parts)]}}


def _part(sent: Any) -> Json:
    texts = {name: value for name, value in sent.items() if isinstance(value, str)} if isinstance(sent, dict) else {}
    if texts.get("type") == "text" and "text" in texts:
        return {"type": "text", "text": texts["text"].encode(errors="replace").decode()}
    if texts.get("type") == "file" and texts.get("url", "").startswith("data:") and "mediaType" in texts:
        return {name: texts[name] for name in ("type", "url", "mediaType", "filename") if name in texts}
    raise _Problem(400, "a message can have only text, and files as data URLs")


def _turn_of(stored: Json, turn_id: str | None) -> Any:
    """By default, the last one."""
    turn = next((turn for turn in stored["turns"][::-1] if turn_id in (None, turn["id"])), None)
    if not turn and turn_id is not None:
        raise _Problem(404, "this chat has no such turn")
    return turn


def _asks_for(question: Any, part: Json) -> bool:
    if stage(part) != REQUESTED or part["approval"]["id"]:
        return False
    is_of_tool = question["command"][0] == f"Run {part['type'].removeprefix('tool-')}?"
    return bool(is_of_tool and json.loads(to_bytes(question["question"]["details"])) == part["input"])


def _for_page(parts: list[Json]) -> list[Json]:
    return [without(part, "isBegun", "providerMetadata", "callProviderMetadata") for part in parts]


def _shown(stored: Json, last: Json | None) -> list[Json]:
    messages = []
    for turn in stored["turns"]:
        parts = last["parts"] if last and last["id"] == turn["id"] else _for_page(settled(turn["parts"]))
        if not turn.get("isReplaced"):
            messages += [turn["message"], *([{"id": turn["id"], "role": "assistant", "parts": parts}] if parts else [])]
    return messages


def _reason(job: Any) -> str | None:
    """What the user may know of a failure. The message of any other error could have secrets."""
    failure = job.get("failure") or {}
    if job["state"] in ("succeeded", "cancelled"):
        return None
    if job["state"] == "deadline_exceeded":
        return "The answer has taken too long."
    if failure.get("type") == "BudgetExceeded":
        return "The budget is used up."
    return str((failure.get("type") == "Failure" and failure.get("message")) or "The answer has failed.")
