"""How requests reach the cluster. The library's logic is written once, as coroutines that use a link.

With a `Link`, these coroutines block and never suspend, so `finish` runs them without an event loop. With a `LoopLink`,
they share one connection to each node.
"""

from __future__ import annotations

import asyncio
import json
import logging
import math
import random
import time
from collections.abc import AsyncGenerator, Awaitable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Callable, TypeVar

from quorla.errors import QuorlaError
from quorla.files import Store
from quorla.streams import Message, Stream
from quorla.threads import in_thread, spawn
from quorla.transport import ANSWER_WITHIN, CONNECT_WITHIN, Transport
from quorla.tries import Missed, Outcome

if TYPE_CHECKING:
    from quorla.channel import Channel

CHANNEL_BODY_CHARS_MAX = 1024 * 1024
"""A larger request would hold up the others, and gets a connection of its own."""
CHANNEL_PAUSE = 30.0
"""Seconds of plain requests after a node has refused a channel."""
PLAIN_REQUESTS_MAX = 256
"""Requests in flight to a node without a channel, beside those of workers. Each takes a thread."""

T = TypeVar("T")

log = logging.getLogger("quorla")


class Link:
    """Blocks the calling thread."""

    asks_before_local_steps = False
    """Whether even a new `job.step` may have a result already, because a test has faked it."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport
        self.store = Store(self._transfer)
        self.async_store = Store(self._transfer, awaits=True)

    async def ask(
        self,
        method: str,
        path: str,
        body: str | None = None,
        *,
        key: str | None = None,
        within: float = ANSWER_WITHIN,
        patience: float | None = None,
    ) -> Any:
        """Sends JSON until the request is done, refused or out of time. It must be safe to repeat."""
        tries, since = None, time.monotonic()
        while True:
            node = self.transport.node
            try:
                return await self.once(node, method, path, body, key=key, within=within)
            except Missed as error:
                missed = error
            # Errors are raised outside of the handler: so Python prints one traceback, and not one for each cause.
            tries = tries or self.transport.tries(changes=method != "GET", patience=patience)
            pause = tries.pause_after(missed, time.monotonic() - since, random.random())
            if missed.outcome is not Outcome.NOT_NOW:
                self.transport.leave(node)
            await self.sleep(pause)

    async def once(
        self, node: str, method: str, path: str, body: str | None = None, *, key: str | None = None, within: float
    ) -> Any:
        """One try at one node. Raises `Missed`."""
        return await self._exchange(node, (method, path, body, key, within))

    async def messages(self, path: str, last: str | None = None) -> AsyncGenerator[Message, None]:
        """The server-sent events after the one with this id."""
        stream = Stream(self.transport, path, last)
        try:
            while (messages := await self.offload(stream.read)) is not None:
                for message in messages:
                    yield message
        finally:
            stream.close()

    def openai(self, path: str) -> dict[str, Any]:
        """The arguments for the client of OpenAI or Anthropic, whose routes are beneath this path."""
        headers = self.transport.headers
        settings = {"base_url": self.transport.node + path, "api_key": headers["authorization"].removeprefix("Bearer ")}
        team = {name: value for name, value in headers.items() if name == "quorla-team"}
        return {**settings, "default_headers": team} if team else settings

    def for_loop(self) -> Link:
        """A new link to the same cluster, for the loop of `spare_loop`."""
        return LoopLink(self.transport)

    async def offload(self, work: Callable[..., T], *arguments: Any) -> T:
        """Runs blocking work."""
        return work(*arguments)

    async def shielded(self, work: Awaitable[T], undo: Callable[[T], Awaitable[None]]) -> T:
        """If the task is cancelled, the work has a moment to finish, and is then undone."""
        return await work

    async def sleep(self, seconds: float) -> None:
        """Waits."""
        time.sleep(seconds)

    async def close(self) -> None:
        """Closes the connections. The next request opens a new one."""
        self.transport.close()

    async def _exchange(self, node: str, request: _Request) -> Any:
        return await self.offload(self._plain, node, request)

    def _plain(self, node: str, request: _Request) -> Any:
        method, path, body, key, within = request
        headers = {"accept": "application/json"}
        if key:
            headers["idempotency-key"] = key
        if body is not None:
            headers["content-type"] = "application/json"
        written = None if body is None else body.encode()
        answer = self.transport.once(node, method, path, body=written, headers=headers, within=within)
        return json.loads(answer.data) if answer.data else None

    def _transfer(self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], within: float) -> bytes:
        return self.transport.ask(method, path, body=body, headers=headers, within=within).data


_Request = tuple[str, str, "str | None", "str | None", float]
"""Method, path, body, idempotency key, and the seconds for the answer."""


@dataclass
class _Route:
    """How one event loop reaches one node."""

    channel: Channel | None = None
    connecting: asyncio.Task[bool] | None = None
    watching: asyncio.Task[None] | None = None
    plain_until: float = 0.0
    places: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(PLAIN_REQUESTS_MAX))


class LoopLink(Link):
    """Never blocks the event loop. Where a node or a proxy has no channel, it sends plain requests from threads."""

    def __init__(self, transport: Transport) -> None:
        super().__init__(transport)
        self._routes: dict[tuple[asyncio.AbstractEventLoop, str], _Route] = {}

    async def offload(self, work: Callable[..., T], *arguments: Any) -> T:
        return await in_thread(work, *arguments)

    async def shielded(self, work: Awaitable[T], undo: Callable[[T], Awaitable[None]]) -> T:
        task = asyncio.ensure_future(work)
        try:
            return await asyncio.shield(task)
        except asyncio.CancelledError:
            with suppress(QuorlaError, asyncio.TimeoutError):
                await undo(await asyncio.wait_for(task, CONNECT_WITHIN))
            raise

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        for node in self.transport.nodes:
            route = self._routes.pop((asyncio.get_running_loop(), node), None)
            if route and route.connecting:
                await asyncio.wait([route.connecting])
            if route and route.channel and route.watching:
                route.channel.close()
                route.watching.cancel()
                await asyncio.wait([route.watching])
        await super().close()

    async def _exchange(self, node: str, request: _Request) -> Any:
        route = self._route(node)
        channel = route.channel
        if not (channel and channel.is_open and not channel.is_suspect) and time.monotonic() >= route.plain_until:
            route.connecting = route.connecting or spawn(self._connect(route, node))
            if not await asyncio.shield(route.connecting):
                raise Missed(Outcome.NOT_SENT, "unavailable", f"connect to {node}: no answer came in time")
            channel = route.channel
        _, path, body, _, _ = request
        if channel and channel.is_open and len(body or "") <= CHANNEL_BODY_CHARS_MAX:
            return await channel.ask(*request)
        if path.startswith("/v1/workers"):
            return await super()._exchange(node, request)
        async with route.places:
            return await super()._exchange(node, request)

    def _route(self, node: str) -> _Route:
        at = asyncio.get_running_loop(), node
        if at not in self._routes:
            for former in list(self._routes):
                if former[0].is_closed():
                    self._routes.pop(former, None)
            self._routes[at] = _Route()
        return self._routes[at]

    async def _connect(self, route: _Route, node: str) -> bool:
        """False if the node is silent. After other failures, a plain request finds out what is wrong."""
        route.channel = None
        try:
            from quorla.channel import Channel  # noqa: PLC0415 - programs with only a Client need not load it

            route.channel = await asyncio.wait_for(Channel.connect(node, self.transport), CONNECT_WITHIN)
        except ImportError as error:
            log.warning("requests are slower without the package websockets: %s", error)
            route.plain_until = math.inf
        except asyncio.TimeoutError:
            # A proxy may swallow the handshake, and still pass plain requests on.
            route.plain_until = time.monotonic() + CHANNEL_PAUSE
            return False
        except OSError as error:
            log.debug("open a channel to %s: %s", node, error)
        else:
            if route.channel:
                route.watching = spawn(route.channel.watch())
            else:
                log.info("%s offers no channel, so requests are sent one by one", node)
                route.plain_until = time.monotonic() + CHANNEL_PAUSE
        finally:
            route.connecting = None
        return True


def finish(work: Awaitable[T]) -> T:
    """The result of a coroutine that uses a blocking link."""
    try:
        next(work.__await__())
    except StopIteration as end:
        result: T = end.value
        return result
    raise AssertionError("a blocking link never suspends")
