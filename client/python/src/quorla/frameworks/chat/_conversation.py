"""A conversation, as the state of a function with a key. Turns add to it while they run, so it has what a turn that
never succeeds has done (R159). Its JSON is that of the library for TypeScript.
"""

from __future__ import annotations

import json
import secrets
from contextlib import suppress
from typing import Any

from quorla import AsyncClient, AsyncJob, File, NotNow, OutcomeUnknown, Refused, call
from quorla.frameworks._run import DENIED
from quorla.replay import digest

Json = dict[str, Any]

REQUESTED, ENDED = 1, 3
_STAGES = {"approval-requested": REQUESTED, "approval-responded": 2}
STATE_BYTES_MAX = 128 * 1024
"""A longer conversation moves from the state to its file set."""
_MESSAGES = "messages.json"
_NOT_RUN = "The turn has ended before this call began, so the tool did not run."
_UNKNOWN = "The turn has ended while this call ran. The tool may have done its work, so don't just repeat it."


class Conversation:
    """The way to one conversation. `name` is that of the function and of its queue."""

    def __init__(self, client: AsyncClient, name: str, key: str, user: str) -> None:
        self.key = key
        self._client, self._name, self._user = client, name, user

    async def read(self, change: Json | None = None) -> Any:
        """Applies the change, and returns all that is stored then."""
        job = await self._submit({"change": change and json.dumps(change), "reads": True})
        return json.loads(await self._client.result(job))

    async def write(self, change: Json, files: dict[str, File] | None = None) -> None:
        """Returns when every later read will have the change. It outlasts an outage, or a result would be lost."""
        text = json.dumps(change)
        once = f"{self.key}/{digest(json.dumps([text, list(files or ())]))}"
        while True:
            with suppress(NotNow, OutcomeUnknown):
                job = await self._submit({"change": text, "files": files or {}}, idempotency_key=once)
                if files:  # The link to a file must work when the page gets it.
                    await self._client.result(job)
                return

    async def _submit(self, value: Json, **options: Any) -> str:
        labels = {"user": self._user}
        request = call(self._name, value, key=self.key, queue=self._name, labels=labels, attempts=10, **options)
        return await self._client.submit(request)


async def keep(value: Any, job: AsyncJob) -> Any:
    """Keeps the conversations of a chat."""
    # JSON is passed as text, so that nothing in it counts as a reference to files.
    before = job.state.get("text")
    if "digest" in job.state:
        before = await (await job.get_files(job.state["digest"]) / _MESSAGES).text()
    stored: Json = json.loads(before) if before else {"secret": secrets.token_hex(16), "turns": []}
    if value.get("change"):
        _apply(stored["turns"], json.loads(value["change"]))
    text, files = json.dumps(stored), value.get("files") or {}
    if stored["turns"] and (text != before or files):
        is_long = len(text) > STATE_BYTES_MAX
        job.state = {"text": text}
        if is_long or files:
            content: dict[str, Any] = {file.path: file for file in await stored_files(job, str(job.key), "files/**")}
            saved = await job.put_files({**content, **files, **({_MESSAGES: text} if is_long else {})}, name=job.key)
            if is_long:
                job.state = {"digest": saved.digest}
    return text if value.get("reads") else None


async def stored_files(cluster: AsyncClient | AsyncJob, key: str, pattern: str) -> list[File]:
    """The name of a conversation's file set is its key."""
    try:
        return await (await cluster.get_files(key)).glob(pattern)
    except Refused as error:
        if error.code != "not_found":
            raise
        return []


def stage(part: Json) -> int:
    """How far the call of a tool has come. A replay passes these stages again, and must not take one back."""
    state = part.get("state", "")
    return ENDED if state.startswith("output-") else _STAGES.get(state, 0)


def without(part: Json, *names: str) -> Json:
    return {name: value for name, value in part.items() if name not in names}


def settled(parts: list[Json]) -> list[Json]:
    """The parts of a turn that has ended. Each call of a tool gets an end."""

    def end(part: Json) -> Json:
        if "toolCallId" not in part or stage(part) == ENDED:
            return {}
        if stage(part) == REQUESTED or part.get("approval", {}).get("approved") is False:
            return {"state": "output-denied", "approval": {"id": "", "approved": False}}
        return {"state": "output-error", "errorText": _UNKNOWN if part.get("isBegun") else _NOT_RUN}

    return [{**part, **end(part)} for part in parts]


def history(turns: list[Json]) -> list[Json]:
    """What the model gets of earlier turns. Of one that the user has replaced, that is only what tools have done."""
    messages = []
    for turn in turns:
        if turn.get("isReplaced") and not any(part.get("isBegun") for part in turn["parts"]):
            continue
        told = []
        for part in settled(turn["parts"]):
            is_link = part["type"] == "file" and not part["url"].startswith("data:")
            if not is_link and not (turn.get("isReplaced") and part["type"] == "text"):
                denial = {"state": "output-error", "errorText": DENIED} if part.get("state") == "output-denied" else {}
                told.append({**without(part, "approval", "isBegun"), **denial})
        while told and told[-1]["type"] in ("step-start", "reasoning"):  # Providers refuse reasoning at the end.
            told.pop()
        messages += [turn["message"], *([{"id": turn["id"], "role": "assistant", "parts": told}] if told else [])]
    return messages


def _apply(turns: list[Json], change: Json) -> None:
    """Each change can be repeated."""
    turn = next((one for one in turns if one["id"] == change["id"]), None)
    if turn and "parts" in change:
        turn.update(parts=_merged(turn["parts"], change["parts"]), isDone=turn.get("isDone") or change.get("isDone"))
    if turn or "message" not in change:
        return
    is_edited = False
    for other in turns:
        is_edited = is_edited or (other["message"]["id"] == change["message"]["id"] and not other.get("isReplaced"))
        if is_edited:
            other["isReplaced"] = True
    turns.append({**change, "parts": []})


def _merged(stored: list[Json], parts: list[Json]) -> list[Json]:
    """`parts` may be of a replay that has not come as far, or of an attempt that has got another answer."""
    rest, furthest = list(stored), []
    for part in parts:
        at = next((at for at, other in enumerate(rest) if _identity(other) == _identity(part)), None)
        earlier = part if at is None else rest.pop(at)
        # A replay skips the code of a tool, so it does not know that this has run.
        begun = {"isBegun": True} if earlier.get("isBegun") or part.get("isBegun") else {}
        furthest.append({**(earlier if stage(earlier) > stage(part) else part), **begun})
    is_behind = list(map(_identity, parts)) == list(map(_identity, stored[: len(parts)]))
    return furthest + [part for part in rest if is_behind or part.get("isBegun")]


def _identity(part: Json) -> list[Any]:
    """Equal for the same part in two attempts."""
    return [part.get(name) for name in ("type", "toolCallId", "input", "text", "url")]
