"""The part of a client that is about published events: those that are kept, and their replay."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from datetime import datetime
from typing import Any, Union
from uuid import UUID

from quorla.administration import path_of
from quorla.history import History
from quorla.types import EventsReplayed, KeptEventView

EventKey = Union[str, int, UUID]
"""What an event is about. `17` and `"17"` are the same key."""


def key_text(key: EventKey | None) -> str | None:
    """The key as the cluster has it."""
    if isinstance(key, bool) or not isinstance(key, (str, int, UUID, type(None))):
        raise TypeError(f"the key of an event is text, a whole number or a UUID, not {key!r}")
    return key if key is None or isinstance(key, str) else str(key)


class Events(History):
    """The methods of a client for kept events."""

    async def kept_events(
        self,
        event: str | None = None,
        *,
        key: EventKey | None = None,
        first: int | None = None,
        last: int | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
    ) -> AsyncGenerator[KeptEventView, None]:
        """The published events that are kept, the newest first. `first` and `last` are numbers of events. An `input`
        is JSON text; it is None unless this client has published it, or may read all inputs.
        """
        query = {"event": event, **_range(key, first, last, since, until)}
        async for one in self._pages("/v1/kept-events", "events", "last", query):
            yield one

    async def replay_events(
        self,
        definition: str,
        *,
        key: EventKey | None = None,
        first: int | None = None,
        last: int | None = None,
        since: datetime | None = None,
        until: datetime | None = None,
        again: bool = False,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> EventsReplayed:
        """Starts a run of a definition for each kept event in the range that it reads, the oldest first. For all
        of them, say `first=1`. Events that have a live or succeeded run of it are left out, unless `again` is true.
        """
        if key is None and first is None and since is None:
            raise TypeError("say which events are replayed: with first, since or key")
        path = path_of("definitions", definition, "replay", dry_run=dry_run, again=again or None)
        whole: EventsReplayed = {"runs": [], "left_out": [], "handled": [], "next": None}
        rest: Any = _range(key, first, last, since, until)
        while rest:
            part = await self.ask("POST", path, rest, key=idempotency_key and f"{idempotency_key}/{rest['first'] or 1}")
            whole["runs"] += part["runs"]
            whole["left_out"] += part["left_out"]
            whole["handled"] += part.get("handled", [])
            rest = part["next"]
        return whole


def _range(
    key: EventKey | None, first: int | None, last: int | None, since: datetime | None, until: datetime | None
) -> dict[str, Any]:
    since_ms, until_ms = (time and int(time.timestamp() * 1000) for time in (since, until))
    return {"key": key_text(key), "first": first, "last": last, "since_ms": since_ms, "until_ms": until_ms}
