"""The language models of the cluster in memory. They are served on loopback, so any client works."""

from __future__ import annotations

import asyncio
import functools
import itertools
import json
import re
import secrets
import threading
import weakref
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING, Any

from quorla.models import turn_of
from quorla.testing.fakes import Fake
from quorla.testing.formats import COUNTS_OF_TOKENS, FORMATS
from quorla.testing.record import Json, ModelRequest, Record

if TYPE_CHECKING:
    from quorla.testing.node import Node

FIRST_NUMBER = 1_000_000
"""Above the numbers of all other steps."""

_PATH = re.compile(r"/v1(?:/jobs/(?P<job>[^/]+)/attempts/(?P<fence>\d+)(?:/v1)?)?/(?P<route>[^?]*)")


class ModelError(Exception):
    """An error in place of an answer. The client raises its own exception for the status."""

    _is_in_stream = False

    def __init__(self, status: int = 502, message: str = "no provider answered", code: str = "providers_failed"):
        super().__init__(message)
        self.status = status
        self.code = code


class Models:
    """The scripted models of one cluster. As in a real one, a job that begins again gets its recorded answers."""

    def __init__(self, node: Node) -> None:
        self.fakes: dict[str, Fake] = {}
        self._node = node
        self._key = secrets.token_hex(16)
        self._lock = threading.Lock()
        self._numbers = itertools.count(FIRST_NUMBER)
        _by_key[self._key] = self

    def settings(self, path: str) -> dict[str, Any]:
        """The arguments for the client of OpenAI or Anthropic."""
        return {"base_url": f"http://127.0.0.1:{_server().server_port}{path}", "api_key": self._key}

    def answer(self, job: str | None, fence: str, route: str, body: Json, step: Json) -> tuple[Json | Exception, str]:
        """The whole answer to a request, or its error, and the id of its step. `step` is the header Quorla-Step."""
        if job is None:
            return self._ask(route, body), ""
        record = self._node.jobs[job]
        with self._lock:
            asked, is_new = self._step(record, int(fence), route, body, step)
        if is_new:
            try:
                recording, identity = record.recording, FORMATS[route].identity
                asked.outcome = recording.model(body, identity) if recording else self._ask(route, body)
            except Exception as error:
                asked.outcome = error
            asked.end_number = self._node.ends
            asked.ended.set()
        asked.ended.wait()
        return asked.outcome or {}, asked.id

    def _step(self, job: Record, fence: int, route: str, body: Json, step: Json) -> tuple[ModelRequest, bool]:
        """Finds or adds the step of a request. True if the model must be asked."""
        whole = FORMATS[route].identity(body)
        text = json.dumps(whole, sort_keys=True)
        identity = json.dumps(
            [route, step.get("scope", ""), turn_of(whole) if step.get("is_turn") else whole], sort_keys=True
        )
        equal = [asked for asked in job.requests if asked.identity == identity]
        found, attempt = next((asked for asked in equal if asked.fence < fence), None), (job.id, job.failed_attempts)
        if found is None:
            known = (identity, len(equal), step.get("fingerprint"), next(self._numbers), len(job.slots))
            job.requests.append(ModelRequest(*known, attempt, fence, text))
            return job.requests[-1], True
        is_kept = found.is_kept and found.fence >= job.reruns_before
        is_due_again = isinstance(found.outcome, Exception) and found.attempt != attempt and not is_kept
        found.fence, found.fingerprint = fence, step.get("fingerprint")
        if is_due_again:
            found.attempt, found.outcome, found.ended, found.end_number = attempt, None, threading.Event(), None
        elif found.body != text:
            job.links["has_reused_turns"] = True
        return found, is_due_again

    def _ask(self, route: str, body: Json) -> Json:
        name = body.get("model", "")
        if name not in self.fakes:
            raise ModelError(404, f"there is no model {name!r}: use cluster.model({name!r}, ...)", "model_not_found")
        if route in COUNTS_OF_TOKENS:
            return FORMATS[route].answer(body, None)
        fake = self.fakes[name]
        said = asyncio.run(fake.awaited(body)) if fake.is_async else fake.plain(body)
        return FORMATS[route].answer(body, said)


_by_key: weakref.WeakValueDictionary[str, Models] = weakref.WeakValueDictionary()


class _Handler(BaseHTTPRequestHandler):
    _step = ""

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        try:
            self._send(200, *self._answer(body))
        except Exception as raised:
            error = raised if isinstance(raised, ModelError) else ModelError(500, repr(raised), "script_failed")
            told = {"message": str(error), "type": "api_error", "param": None, "code": error.code}
            if error._is_in_stream:
                event = json.dumps({**told, "type": "error", "sequence_number": 0, "error": told})
                self._send(200, "text/event-stream", f"event: error\ndata: {event}\n\n")
            else:
                self._send(error.status, "application/json", json.dumps({"type": "error", "error": told}))

    do_GET = do_POST

    def log_message(self, format: str, *_: Any) -> None:
        pass

    def _answer(self, body: Json) -> tuple[str, str]:
        key = self.headers["x-api-key"] or self.headers["authorization"].removeprefix("Bearer ")
        models, path = _by_key[key], _PATH.match(self.path)
        if path and path["route"] == "models":
            listed = [{"id": name, "object": "model", "created": 0, "owned_by": "quorla"} for name in models.fakes]
            return "application/json", json.dumps({"object": "list", "data": listed})
        if not path or path["route"] not in FORMATS:
            raise ModelError(404, "Quorla does not offer this route", "not_found")
        spoken = FORMATS[path["route"]]
        for name in filter(body.get, spoken.state):
            raise ModelError(400, f"`{name}` needs state at the provider, which is refused", "state_at_provider")
        step = json.loads(self.headers.get("quorla-step", "{}"))
        answer, self._step = models.answer(path["job"], path["fence"], path["route"], body, step)
        if isinstance(answer, Exception):
            raise answer
        if body.get("stream") and spoken.events:
            return "text/event-stream", spoken.stream(body, answer)
        return "application/json", json.dumps(answer)

    def _send(self, status: int, media_type: str, text: str) -> None:
        self.send_response(status)
        self.send_header("content-type", media_type)
        self.send_header("content-length", str(len(text.encode())))
        self.send_header("x-should-retry", "false")
        for name in ("x-request-id", "request-id") if self._step else ():
            self.send_header(name, self._step)
        with suppress(ConnectionError):  # The function has given the request up.
            self.end_headers()
            self.wfile.write(text.encode())


class _Server(ThreadingHTTPServer):
    request_queue_size = 1024


@functools.cache
def _server() -> _Server:
    """All clusters of the process share it."""
    server = _Server(("127.0.0.1", 0), _Handler)
    threading.Thread(target=server.serve_forever, name="quorla-models", daemon=True).start()
    return server
