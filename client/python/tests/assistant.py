"""An assistant for the tests of MCP: the official SDK's client, over stdio or HTTP."""

from __future__ import annotations

import json
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any, Literal

import httpx2
from cluster import PATIENCE, PROGRAM, Cluster
from mcp import Client, Method, StdioServerParameters
from mcp.client.extension import ClaimContext, ClientExtension, ResultClaim
from mcp.client.streamable_http import streamable_http_client
from mcp_types import CallToolResult, RequestParams, Result, TextContent

CURRENT = "2026-07-28"
PREVIOUS = "2025-11-25"
MARKED = re.compile(r"([^\n<]*)\n<untrusted-data>\n([^\n<]*)\n</untrusted-data>")


@dataclass
class Marked:
    """A text of the server: its own sentence, and the data after it."""

    sentence: str
    data: Any
    is_error: bool = False


def marked(text: str, is_error: bool = False) -> Marked:
    """Fails if anything but one sentence is outside of the tags."""
    found = MARKED.fullmatch(text)
    assert found, text
    return Marked(found[1], json.loads(found[2]), is_error)


class Assistant:
    """An MCP client that calls tools as an AI assistant does."""

    def __init__(self, client: Client) -> None:
        self.client = client

    async def attempt(self, tool: str, /, **arguments: Any) -> Marked:
        result = await self.client.call_tool(tool, arguments)
        [content] = result.content
        assert isinstance(content, TextContent)
        assert result.structured_content is None
        return marked(content.text, result.is_error)

    async def call(self, tool: str, /, **arguments: Any) -> Any:
        """The data of a call that must succeed."""
        result = await self.attempt(tool, **arguments)
        assert not result.is_error, result
        return result.data

    async def refusal(self, tool: str, /, **arguments: Any) -> Any:
        result = await self.attempt(tool, **arguments)
        assert result.is_error, result
        return result.data

    async def start(self, script: str, **arguments: Any) -> str:
        """The id of a new job. In the script, `$0` is the program `quorla`."""
        return str((await self.call("run", command=["sh", "-c", script, PROGRAM], wait_seconds=0, **arguments))["id"])

    async def question(self, job: str) -> Any:
        """Waits for the question of a job."""
        [question] = (await self.call("explain", job=job, wait_seconds=25))["questions"]
        return question

    async def follow(self, job: str, cursor: str | None = None) -> str:
        """Standard output from a cursor to the end of the job."""
        text = ""
        while True:
            page = await self.call("output", job=job, cursor=cursor, wait_seconds=10)
            text += "".join(part.get("stdout", "") for part in page.get("output", []))
            cursor = page.get("next")
            if cursor is None:
                return text


@asynccontextmanager
async def connected(
    server: StdioServerParameters | tuple[str, str], revision: str = CURRENT, **options: Any
) -> AsyncIterator[Assistant]:
    """`server` is a command, or the URL of a node and a token."""
    options.update(mode="auto" if revision == CURRENT else "legacy", read_timeout_seconds=PATIENCE)
    headers = {"authorization": f"Bearer {server[1]}"} if isinstance(server, tuple) else {}
    async with httpx2.AsyncClient(headers=headers, timeout=PATIENCE, trust_env=False) as http:
        way = streamable_http_client(f"{server[0]}/mcp", http_client=http) if isinstance(server, tuple) else server
        async with Client(way, **options) as client:
            assert client.protocol_version == revision
            yield Assistant(client)


def command(cluster: Cluster, *flags: str, token: str | None = None) -> StdioServerParameters:
    environment = {**cluster.environment(), **({"QUORLA_TOKEN": token} if token else {})}
    return StdioServerParameters(command=PROGRAM, args=["mcp", *flags], env=environment)


class Created(Result):
    result_type: Literal["task"]
    task_id: str


class Task(Result):
    status: str
    result: CallToolResult | None = None
    input_requests: dict[str, Any] | None = None


class TaskParams(RequestParams):
    task_id: str
    input_responses: dict[str, Any] | None = None


GET = Method("tasks/get", TaskParams, Task, name_param="taskId")
UPDATE = Method("tasks/update", TaskParams, Result, name_param="taskId")
CANCEL = Method("tasks/cancel", TaskParams, Result, name_param="taskId")


class Tasks(ClientExtension):
    """The SDK has no client for tasks. This one returns a task's id as the text of a result."""

    identifier = "io.modelcontextprotocol/tasks"

    def claims(self) -> list[ResultClaim[Any]]:
        async def resolve(created: Created, _: ClaimContext) -> CallToolResult:
            text = f"Task.\n<untrusted-data>\n{json.dumps({'task': created.task_id})}\n</untrusted-data>"
            return CallToolResult(content=[TextContent(text=text)])

        return [ResultClaim(result_type="task", model=Created, resolve=resolve)]
