"""A node that answers as a test says, and remembers what it was asked."""

from __future__ import annotations

import json
import threading
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Callable


@dataclass
class Asked:
    """One request."""

    method: str
    path: str
    headers: dict[str, str]
    body: bytes

    @property
    def json(self) -> Any:
        """Its body."""
        return json.loads(self.body)


@dataclass
class Answer:
    """What the node says, in chunks; one that breaks off has no last one."""

    body: Any = None
    status: int = 200
    kind: str = "application/json"
    breaks_off: bool = False


def problem(status: int, code: str, **more: Any) -> Answer:
    """A refusal."""
    told = {"status": status, "code": code, "detail": f"it is {code}", **more}
    return Answer(told, status, "application/problem+json")


@dataclass
class Node:
    """Serves until the test is over. Where `answer` gives nothing, the connection is closed without a word."""

    answer: Callable[[Asked], Answer | None]
    asked: list[Asked] = field(default_factory=list)

    def __enter__(self) -> Node:
        node = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle_one_request(self) -> None:
                self.raw_requestline = self.rfile.readline()
                if not self.raw_requestline or not self.parse_request():
                    self.close_connection = True
                    return
                length = int(self.headers.get("content-length", 0))
                headers = {name.lower(): value for name, value in self.headers.items()}
                asked = Asked(self.command, self.path, headers, self.rfile.read(length))
                if asked.path.endswith("/functions"):
                    self.tell(Answer({}))
                    return
                if asked.path.endswith(("/channel", "/renew")):
                    self.tell(problem(404, "not_found"))
                    return
                node.asked.append(asked)
                self.tell(node.answer(asked))

            def tell(self, answer: Answer | None) -> None:
                if answer is None:
                    self.close_connection = True
                    return
                self.send_response_only(answer.status)
                if answer.status != 204:
                    body = answer.body if isinstance(answer.body, str) else json.dumps(answer.body)
                    self.send_header("content-type", answer.kind)
                    self.send_header("transfer-encoding", "chunked")
                    self.end_headers()
                    self.wfile.write(b"%x\r\n%s\r\n" % (len(body.encode()), body.encode()))
                    self.wfile.write(b"" if answer.breaks_off else b"0\r\n\r\n")
                else:
                    self.end_headers()
                self.close_connection = answer.breaks_off

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self._serving = threading.Thread(target=self._server.serve_forever, kwargs={"poll_interval": 0.01})
        self._serving.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._serving.join()
        self._server.server_close()

    @property
    def url(self) -> str:
        """Where it is."""
        return f"http://127.0.0.1:{self._server.server_port}"
