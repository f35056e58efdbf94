"""The backend that client/typescript/tests/chat.test.ts talks to. It prints its URL. Refunds go to $TOOLS."""

from __future__ import annotations

import os
import socket
from typing import Any

import urllib3
import uvicorn
from pydantic_ai import Agent, RunContext
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from quorla import AsyncJob
from quorla.frameworks.chat import ChatBackend, Turn
from quorla.frameworks.pydantic_ai import durable

agent = Agent("openai-chat:smart", deps_type=AsyncJob)


@agent.tool_plain(requires_approval=True)
def refund(order: int) -> str:
    urllib3.request("GET", f"{os.environ['TOOLS']}/refund/{order}", timeout=None)
    return f"refunded {order}"


@agent.tool
async def chart(ctx: RunContext[AsyncJob]) -> Any:
    command = ["sh", "-c", "printf '<svg/>' > 'my chart.svg'"]
    made = await ctx.deps.run(command, files=await ctx.deps.put_files({"a": ""}), save=["my chart.svg"])
    return {"chart": made.files / "my chart.svg"}


@agent.tool
async def spend(ctx: RunContext[AsyncJob]) -> str:
    await ctx.deps.spend(100, paid=True)
    return "spent it all"


def answer(turn: Turn, job: AsyncJob) -> Any:
    capabilities = [durable(job, unrecorded=["chart"])]
    return agent.run_stream_events(message_history=turn.messages, deps=job, capabilities=capabilities)


chat = ChatBackend("python-chat", answer, attempts=2, backoff="1ms", budget=100, kill_grace="2m")


async def respond(request: Request) -> Response:
    return await chat.respond(request, request.headers.get("quorla-caller"))


if __name__ == "__main__":
    routes = [Route("/chat", respond, methods=["GET", "POST"]), Route("/chat-files/{path:path}", chat.file)]
    listener = socket.create_server(("127.0.0.1", 0))
    print(f"http://127.0.0.1:{listener.getsockname()[1]}", flush=True)
    uvicorn.Server(uvicorn.Config(Starlette(routes=routes, lifespan=chat.lifespan), log_level="warning")).run(
        [listener]
    )
