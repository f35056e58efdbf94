"""The channel: one WebSocket to a node, for many requests at once. All requests of a turn of the loop share a message.

It repeats nothing. When it ends, the outcome of its open requests is unknown.
"""

from __future__ import annotations

import asyncio
import json
import logging
import ssl
from typing import Any, cast

from websockets.client import ClientProtocol
from websockets.exceptions import InvalidURI
from websockets.frames import Frame, Opcode
from websockets.protocol import State
from websockets.uri import parse_uri

from quorla import traces
from quorla.payload import to_json
from quorla.threads import resolve
from quorla.transport import Transport
from quorla.tries import Missed, Outcome

MESSAGE_BYTES_ENOUGH = 64 * 1024
TICK = 0.5
"""Seconds. Timeouts count ticks, so the time for which a function blocks the loop is not blamed on the node."""
IDLE_TICKS_MAX = 120
"""An idle channel is closed after this many ticks."""

# At the level DEBUG, the library would log the token and all messages.
_quiet = logging.Logger("quorla.channel", logging.WARNING)


class Channel(asyncio.Protocol):
    """One WebSocket to a node, shared by many requests."""

    def __init__(self, node: str, socket: ClientProtocol) -> None:
        self.is_open = False
        self.is_suspect = False
        """Whether a request has timed out."""
        self._node = node
        self._socket = socket
        self._loop = asyncio.get_running_loop()
        self._wire: asyncio.Transport
        self._opened: asyncio.Future[None] = self._loop.create_future()
        self._open: dict[int, tuple[asyncio.Future[Any], float]] = {}
        """Requests without a reply, with the tick at which they time out."""
        self._unsent: list[bytes] = []
        self._unsent_bytes = 0
        self._fragments: list[bytes] = []
        self._last_id = 0
        self._ticks = 0
        self._used = 0

    @classmethod
    async def connect(cls, node: str, transport: Transport) -> Channel | None:
        """Opens a channel. None if the node, or a proxy in front of it, offers this client none. Raises OSError."""
        try:
            uri = parse_uri(f"ws{node.removeprefix('http')}/v1/channel")
        except (InvalidURI, ValueError):
            return None
        channel = cls(node, ClientProtocol(uri, max_size=None, logger=_quiet))
        request = channel._socket.connect()
        request.headers.update(transport.headers)
        channel._socket.send_request(request)
        secured = ssl.create_default_context(cafile=transport.ca_cert) if uri.secure else None
        await channel._loop.create_connection(lambda: channel, uri.host, uri.port, ssl=secured)
        try:
            await channel._opened
        except asyncio.CancelledError:
            channel.close()
            raise
        return channel if channel.is_open else None

    def ask(self, method: str, path: str, body: str | None, key: str | None, within: float) -> asyncio.Future[Any]:
        """The body of the answer, or `Missed`."""
        self._last_id += 1
        more = f',"key":{to_json(key)}' if key else ""
        if traceparent := traces.of_request(method):
            more += f',"traceparent":"{traceparent}"'
        head = f'{{"id":{self._last_id},"method":{to_json(method)},"path":{to_json(path)}{more}'.encode()
        request = b'%b,"body":%b}' % (head, body.encode()) if body else head + b"}"
        answer = self._loop.create_future()
        self._open[self._last_id] = answer, self._ticks + 1 + within / TICK
        self._used = self._ticks
        if not self._unsent:
            self._loop.call_soon(self._flush)
        self._unsent.append(request)
        self._unsent_bytes += len(request)
        if self._unsent_bytes >= MESSAGE_BYTES_ENOUGH:
            self._flush()
        return answer

    async def watch(self) -> None:
        """Enforces the timeouts until the channel ends. Cancelling this closes it, as at the end of `asyncio.run`."""
        try:
            while self.is_open and (self._open or self._ticks - self._used < IDLE_TICKS_MAX):
                await asyncio.sleep(TICK)
                self._ticks += 1
                late = [number for number, (_, until) in self._open.items() if until <= self._ticks]
                if late:
                    # The connection may be dead. New requests get another one, and open ones keep their timeouts.
                    self.is_suspect = True
                for number in late:
                    self._fail(number, "no answer came in time")
                if self.is_suspect and not self._open:
                    break
        finally:
            self.close()

    def close(self, why: str = "the connection was closed") -> None:
        """Ends it at once."""
        self.is_open = False
        self._wire.abort()
        resolve(self._opened, None)
        for number in list(self._open):
            self._fail(number, why)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._wire = cast(asyncio.Transport, transport)
        self._write()

    def connection_lost(self, exc: Exception | None) -> None:
        self.close(f"the connection broke: {exc}" if exc else "the connection was closed")

    def data_received(self, data: bytes) -> None:
        self._socket.receive_data(data)
        for event in self._socket.events_received():
            if not isinstance(event, Frame):
                self.is_open = self._socket.state is State.OPEN
                resolve(self._opened, None)
            elif event.opcode in (Opcode.TEXT, Opcode.CONT):
                self._fragments.append(bytes(event.data))
                if event.fin:
                    message, self._fragments = b"".join(self._fragments), []
                    self._take(json.loads(message))
        self._write()
        if self._socket.handshake_exc or self._socket.state in (State.CLOSING, State.CLOSED):
            self.close(f"the node has closed the connection: {self._socket.close_rcvd}")

    def _take(self, answers: list[dict[str, Any]]) -> None:
        for told in answers:
            answer, _ = self._open.pop(told["id"], (None, 0))
            if answer is None or answer.done():
                continue
            body = told.get("body")
            if told["status"] < 300:
                answer.set_result(body)
            else:
                answer.set_exception(Missed.of_problem(told["status"], body if isinstance(body, dict) else {}))

    def _fail(self, number: int, why: str) -> None:
        answer, _ = self._open.pop(number)
        if not answer.done():
            answer.set_exception(Missed(Outcome.UNKNOWN, "unavailable", f"ask {self._node}: {why}"))

    def _flush(self) -> None:
        if self._unsent and self.is_open:
            self._socket.send_text(b"[%b]" % b",".join(self._unsent))
            self._write()
        self._unsent.clear()
        self._unsent_bytes = 0

    def _write(self) -> None:
        for data in self._socket.data_to_send():
            self._wire.write(data)
