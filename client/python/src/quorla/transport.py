"""HTTP to the nodes of a cluster: one try at one node, and tries until a request is done, refused or out of time."""

from __future__ import annotations

import json
import os
import random
import re
import ssl
import time
from collections.abc import Mapping, Sequence
from typing import Any, Callable

import urllib3
from urllib3.exceptions import ConnectTimeoutError, HTTPError, NewConnectionError, SSLError

from quorla import traces
from quorla.errors import Refused
from quorla.middleware import Middleware
from quorla.tries import Missed, Outcome, Tries
from quorla.version import VERSION

AGENT = f"quorla-python/{VERSION}"
CONNECT_WITHIN = 3.0
"""Seconds to connect. After that, another node is tried."""
ANSWER_WITHIN = 15.0
"""Seconds for a reply, in addition to a request's own wait. Longer than a node takes to report that it can't
serve it.
"""
CONNECTIONS_MAX = 64
"""Idle connections that are kept to each node."""

Response = urllib3.BaseHTTPResponse


class Transport:
    """HTTP connections to the nodes of a cluster. Safe to share between threads."""

    def __init__(
        self, urls: Sequence[str], token: str, ca_cert: str | None, patience: float, team: str | None = None
    ) -> None:
        self.nodes = [url.rstrip("/") for url in urls]
        self.middleware: list[Middleware] = []
        """It runs around the submits of each client that uses these connections."""
        self._current = 0
        self._patience = patience
        if ca_cert and not os.path.isfile(ca_cert):
            raise Refused(f"read the CA certificate: there is no file {ca_cert}", code="no_such_file")
        self.ca_cert = ca_cert
        self.headers = {"authorization": f"Bearer {_clean(token)}", "user-agent": AGENT}
        if team is not None:
            if not re.fullmatch("[!-~]+", team):
                raise Refused(f"choose a team: {team!r} is not the name of a team", code="invalid_request")
            self.headers["quorla-team"] = team
        self._pool = urllib3.PoolManager(num_pools=len(self.nodes), maxsize=CONNECTIONS_MAX, ca_certs=ca_cert)

    @property
    def node(self) -> str:
        """The node that is asked now."""
        return self.nodes[self._current]

    def tries(self, *, changes: bool, patience: float | None = None) -> Tries:
        """The tries of a request that begins now. They end after `patience` seconds, by default those of the client."""
        return Tries(self._patience if patience is None else patience, changes=changes)

    def close(self) -> None:
        """Closes the idle connections."""
        self._pool.clear()

    def leave(self, node: str) -> None:
        """Asks the next node from now on, unless another thread has left this one already."""
        if node == self.node:
            self._current = (self._current + 1) % len(self.nodes)

    def ask(
        self,
        method: str,
        path: str,
        *,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
        within: float = ANSWER_WITHIN,
        streams: bool = False,
        tries: Tries | None = None,
    ) -> Response:
        """Retries a request until it is done. The caller must make a request that changes something safe to repeat."""
        tries = tries or self.tries(changes=method != "GET")
        since = time.monotonic()
        while True:
            node = self.node
            try:
                return self.once(node, method, path, body=body, headers=headers, within=within, streams=streams)
            except Missed as error:
                missed = error
            # Errors are raised outside of the handler: so Python prints one traceback, and not one for each cause.
            pause = tries.pause_after(missed, time.monotonic() - since, random.random())
            if missed.outcome is not Outcome.NOT_NOW:
                self.leave(node)
            time.sleep(pause)

    def once(
        self,
        node: str,
        method: str,
        path: str,
        *,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
        within: float = ANSWER_WITHIN,
        streams: bool = False,
    ) -> Response:
        """One try at one node. `within` are the seconds for its answer, or for each part of one that streams."""
        timeout = urllib3.Timeout(connect=CONNECT_WITHIN, read=within)
        said = {**self.headers, **(headers or {})}
        if traceparent := traces.of_request(method):
            said["traceparent"] = traceparent
        response: Response = _heard(
            lambda: self._pool.request(
                method,
                node + path,
                body=body,
                headers=said,
                timeout=timeout,
                retries=False,
                redirect=False,
                preload_content=not streams,
            ),
            node,
        )
        if 200 <= response.status < 300:
            return response
        problem = _heard(lambda: _problem(response), node)
        response.release_conn()
        raise Missed.of_problem(response.status, problem)


def _clean(token: str) -> str:
    """Strips what files add to a token: a line feed and, from Windows editors, a byte-order mark."""
    token = token.strip("\ufeff \t\r\n")
    if not re.fullmatch("[!-~]+", token):
        # urllib3 would refuse it too, with a message that shows the token.
        hint = "Copy it again as `quorla token create` prints it."
        raise Refused("read the token: it is empty or contains invalid characters", code="denied", hint=hint)
    return token


def _heard(exchange: Callable[[], Any], node: str) -> Any:
    """The result of an exchange, or what is known about one that broke."""
    try:
        return exchange()
    except (NewConnectionError, ConnectTimeoutError) as error:
        raise Missed(Outcome.NOT_SENT, "unavailable", f"connect to {node}: {error}") from error
    except SSLError as error:
        if any(isinstance(reason, ssl.SSLCertVerificationError) for reason in error.args):
            raise Missed(Outcome.REFUSED, "handshake_refused", f"connect to {node}: {error}") from error
        raise Missed(Outcome.UNKNOWN, "unavailable", f"ask {node}: {error}") from error
    except HTTPError as error:
        raise Missed(Outcome.UNKNOWN, "unavailable", f"ask {node}: {error}") from error


def _problem(response: Response) -> dict[str, Any]:
    try:
        problem = json.loads(response.data)
    except ValueError:
        return {}
    return problem if isinstance(problem, dict) else {}
