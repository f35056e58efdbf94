"""The requests of one attempt to the routes of its job."""

from __future__ import annotations

import logging
import math
from collections.abc import Awaitable
from typing import Any, Callable
from urllib.parse import quote

from quorla.errors import QuorlaError, Refused
from quorla.link import Link
from quorla.payload import to_json
from quorla.transport import ANSWER_WITHIN
from quorla.waiting import Waiting

Post = Callable[[str, dict[str, Any]], Awaitable[Any]]
"""`JobLink.post`."""

log = logging.getLogger("quorla")


class JobLink:
    """Repeats requests without a limit, and ends the function if the worker is logged out."""

    def __init__(self, call: dict[str, Any], link: Link | None, waiting: Waiting) -> None:
        self._call = call
        self._link = link
        self._waiting = waiting
        self.path = f"/v1/jobs/{quote(call['job'], safe='')}"

    @property
    def link(self) -> Link:
        """The link to the cluster."""
        if self._link is None:
            raise Refused("reach the cluster: this job was made without a client", code="invalid_request")
        return self._link

    async def post(self, what: str, body: dict[str, Any], within: float = ANSWER_WITHIN) -> Any:
        """Sends this with the attempt's fence to a route beneath the job."""
        body["fence"] = self._call["fence"]
        return await self.ask("POST", f"{self.path}/{what}", to_json(body), within)

    async def ask(self, method: str, path: str, body: str | None, within: float, key: str | None = None) -> Any:
        """Any other request."""
        try:
            # Repeating the request finds the same step, so a long outage does no harm.
            return await self.link.ask(method, path, body, key=key, within=within, patience=math.inf)
        except QuorlaError as error:
            if not error.is_logged_out:
                raise
            log.warning("job %s goes on in another worker: %s", self._call["job"], error)
        self._waiting.leave()
        raise self._waiting.signal
