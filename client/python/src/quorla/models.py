"""Makes each request of a client with `job.openai` or `job.anthropic` a step like any other (R150).

The cluster records the answer. This module gives the request its identity and its place in the order of the steps. The
clients have no extension point around a request with its retries, so their method `request` is wrapped, as tracing
libraries do. For all other base URLs, the wrapper only passes the call on.
"""

from __future__ import annotations

import asyncio
import functools
import importlib
import inspect
import json
import re
import sys
import threading
from collections.abc import AsyncIterator, Awaitable, Iterator
from contextlib import contextmanager, suppress
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Callable
from weakref import WeakValueDictionary

from quorla.enclosing import enclosed
from quorla.payload import to_json
from quorla.replay import DIGEST_CHARS, INNER, digest, model_name
from quorla.step import Step
from quorla.steps import EndedStep
from quorla.threads import resolve, running_loop, spare_loop, spawn
from quorla.timers import is_library

if TYPE_CHECKING:
    from quorla.context import Steps

CLIENTS = {"openai": ("OpenAI", "AsyncOpenAI"), "anthropic": ("Anthropic", "AsyncAnthropic")}
ROUTES = (
    "/chat/completions",
    "/embeddings",
    "/responses",
    "/responses/compact",
    "/responses/input_tokens",
    "/v1/messages",
    "/v1/messages/count_tokens",
)
TURN = "quorla-turn"
"""A default header of an adapter's client. Its value tells agents apart that get the same conversation."""

_INCIDENTAL = ("metadata", "client_metadata", "prompt_cache_key")
_ATTEMPT = re.compile(r"/v1/jobs/[^/]+/attempts/\d+")

_jobs: WeakValueDictionary[str, Steps] = WeakValueDictionary()
_wrapping = threading.Lock()
_wrapped: set[str] = set()

Send = Callable[[], Awaitable[Any]]


def track(package: str, path: str, job: Steps) -> None:
    """From now on, requests beneath this path are steps of the job."""
    _jobs[path] = job
    for name in CLIENTS:
        if name == package or name in sys.modules:
            wrap_clients(name)


def wrap_clients(package: str) -> None:
    """Does nothing if the package is not installed, or was wrapped before."""
    with _wrapping:
        if package not in _wrapped and find_spec(package):
            for name in CLIENTS[package]:
                if kind := getattr(importlib.import_module(package), name, None):
                    kind.request = _wrapper(kind.request)
        _wrapped.add(package)


def turn_of(body: dict[str, Any]) -> dict[str, Any]:
    """A request without its instructions and tools."""
    turn = {name: value for name, value in body.items() if name not in ("instructions", "system", "tools")}
    for name in ("messages", "input"):
        if isinstance(turn.get(name), list):
            turn[name] = [one for one in turn[name] if not _is_instruction(one)]
    return turn


def _is_instruction(item: object) -> bool:
    return isinstance(item, dict) and item.get("role") in ("system", "developer")


def _wrapper(method: Callable[..., Any]) -> Callable[..., Any]:
    def plain(client: Any, cast_to: Any, options: Any, *given: Any, **more: Any) -> Any:
        send = functools.partial(method, client, cast_to, options, *given, **more)
        request = _Request.of(client, options)
        return request.block(send) if request else send()

    async def awaited(client: Any, cast_to: Any, options: Any, *given: Any, **more: Any) -> Any:
        send = functools.partial(method, client, cast_to, options, *given, **more)
        request = _Request.of(client, options)
        return await (request.run(send, is_stream=bool(more.get("stream"))) if request else send())

    return functools.wraps(method)(awaited if inspect.iscoroutinefunction(method) else plain)


class _Request:
    """One request, with the retries of its client."""

    def __init__(self, job: Steps, options: Any, speaker: str | None) -> None:
        self._runner = job._runner
        self._loop = job._loop or spare_loop()
        self._is_in_other_thread = running_loop() is not self._loop and threading.current_thread() is not job._thread
        self._options = options
        self._speaker = speaker
        self._scope = enclosed.get()
        given = {**(options.json_data or {}), **(options.extra_json or {})}
        body = {name: value for name, value in given.items() if name not in _INCIDENTAL}
        whole = _digest([options.url, speaker, body])
        content = (whole if speaker is None else _digest([options.url, speaker, turn_of(body)])) + whole
        self._step = Step(model_name(content), {})
        self._step.is_model = True
        self._step.place.content = content
        self._step.place.is_turn = speaker is not None

    @classmethod
    def of(cls, client: Any, options: Any) -> _Request | None:
        """None if the request is not one of a running job. A list that began under 0.4 leaves it to the cluster."""
        path = _ATTEMPT.search(str(client.base_url))
        job = _jobs.get(path[0]) if path else None
        if not job or job._runner.replay.is_old or options.url.partition("?")[0] not in ROUTES:
            return None
        return cls(job, options, client.default_headers.get(TURN))

    def block(self, send: Callable[[], Any]) -> Any:
        """Sends it from a thread, where the order of ends is not recorded."""
        if running_loop() is self._loop:
            # It blocks the worker, so nothing can be awaited first.
            return send()
        if self._scope:
            self._identify()
            return send()
        asyncio.run_coroutine_threadsafe(self._prepare(), self._loop).result()
        with self._noting_failure():
            return self._watched(send())

    async def run(self, send: Send, *, is_stream: bool) -> Any:
        """Sends it, and returns when it is the turn of its end."""
        if self._scope:
            self._identify()
            return await send()
        if running_loop() is not self._loop:
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self._prepare(), self._loop))
            with self._noting_failure():
                return self._watched(await send())
        self._runner.number(self._step)
        with self._noting_failure():
            return self._watched(await (self._stream(send) if is_stream else self._whole(send)))

    async def _whole(self, send: Send) -> Any:
        outcome: list[Any] = []

        async def finish() -> list[EndedStep]:
            await self._admit()
            try:
                outcome.append(await send())
            except Exception as error:
                outcome.append(error)
            return _end(outcome[0])

        await self._runner.wait_for([self._step], finish)
        if isinstance(outcome[0], Exception):
            raise outcome.pop()
        return outcome[0]

    async def _stream(self, send: Send) -> Any:
        """The step stays open after this has returned, until the stream has ended."""
        admitted: asyncio.Future[Any] = self._loop.create_future()
        ended: asyncio.Future[list[EndedStep]] = self._loop.create_future()

        async def finish() -> list[EndedStep]:
            await self._admit()
            resolve(admitted, None)
            return await ended

        turn = spawn(self._runner.wait_for([self._step], finish))
        token = is_library.set(True)
        try:
            with self._runner.backstop.resting():
                await asyncio.wait([admitted, turn], return_when=asyncio.FIRST_COMPLETED)
                if turn.done():
                    await turn
                result = await send()
        except Exception as error:
            resolve(ended, _end(error))
            await turn
            raise
        except BaseException:
            turn.cancel()
            raise
        finally:
            with suppress(ValueError):  # The coroutine of a function that was dropped is closed in another context.
                is_library.reset(token)
        response = getattr(result, "response", None) or result.http_response
        response.stream = _body_class(type(response).__module__.partition(".")[0])(response.stream, ended, turn)
        return result

    async def _prepare(self) -> None:
        self._runner.number(self._step, is_in_other_thread=self._is_in_other_thread)
        with self._runner.waiting, self._runner.backstop.resting():
            await self._admit()

    async def _admit(self) -> None:
        await self._runner.admit(self._step)
        self._identify()

    def _identify(self) -> None:
        """Equal requests within one step are counted by the cluster."""
        replay, place = self._runner.replay, self._step.place
        fingerprint = f"{INNER}@{replay.code}" if self._scope else replay.fingerprint(place)
        scope = f"{self._scope or place.count or ''} {self._speaker or ''}".strip()
        told = {"scope": scope, "fingerprint": fingerprint, "is_turn": place.is_turn}
        self._options.headers = {**(self._options.headers or {}), "quorla-step": to_json(told)}

    def _watched(self, result: Any) -> Any:
        """An error that ends a stream is a failure of the step too (R233). The client raises it while it is read."""
        events = getattr(result, "_iterator", None)
        if not (inspect.isgenerator(events) or inspect.isasyncgen(events)):
            return result
        job = result.response.headers.get("x-request-id")

        def read(events: Any) -> Iterator[Any]:
            with self._noting_failure(job):
                yield from events

        async def read_async(events: Any) -> AsyncIterator[Any]:
            try:
                with self._noting_failure(job):
                    async for event in events:
                        yield event
            finally:
                await events.aclose()

        result._iterator = (read if inspect.isgenerator(events) else read_async)(events)
        return result

    @contextmanager
    def _noting_failure(self, of_stream: str | None = None) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            if job := getattr(error, "request_id", None) or (of_stream if hasattr(error, "body") else None):
                self._runner.backstop.saw_failure(self._step, job)
            raise


class _Body:
    """A streamed answer. It is read ahead, so that its end does not depend on what its reader waits for meanwhile."""

    def __init__(self, inner: Any, ended: asyncio.Future[list[EndedStep]], turn: asyncio.Task[Any]) -> None:
        self._inner = inner
        self._ended = ended
        self._turn = turn
        self._chunks: asyncio.Queue[bytes | Exception | None] = asyncio.Queue()
        self._reader = spawn(self._read())

    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            while isinstance(chunk := await self._chunks.get(), bytes):
                yield chunk
            await self._turn
        except asyncio.CancelledError:
            self._turn.cancel()
            raise
        if chunk:
            raise chunk

    async def aclose(self) -> None:
        """The clients close a stream at its last event. Only a cancellation gives it up."""
        self._reader.cancel()
        spawn(self._close())
        if isinstance(sys.exc_info()[1], asyncio.CancelledError):
            self._turn.cancel()
        elif not self._turn.done():
            resolve(self._ended, _end(None))
            await self._turn

    async def _read(self) -> None:
        last = None
        try:
            async for chunk in self._inner:
                self._chunks.put_nowait(chunk)
        except Exception as error:
            last = error
        self._chunks.put_nowait(last)
        resolve(self._ended, _end(last))

    async def _close(self) -> None:
        await asyncio.wait([self._reader])
        with suppress(Exception):  # Its client may be closed already.
            await self._inner.aclose()


@functools.cache
def _body_class(package: str) -> type[_Body]:
    """The HTTP library of the client insists on its own base class."""
    return type("Body", (_Body, sys.modules[package].AsyncByteStream), {})


def _end(outcome: object) -> list[EndedStep]:
    return [EndedStep(b"", id="error" if isinstance(outcome, Exception) else "answer")]


def _digest(value: Any) -> str:
    return digest(json.dumps(value, sort_keys=True, default=str))[: DIGEST_CHARS // 2]
