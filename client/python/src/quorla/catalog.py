"""The part of a client that is about things with names: definitions, queues, agents, functions, workers and nodes."""

from __future__ import annotations

import re
from collections.abc import AsyncGenerator
from typing import Any

from quorla import values
from quorla.administration import path_of
from quorla.amounts import Duration, to_ms
from quorla.control import Control
from quorla.payload import to_bytes
from quorla.types import (
    ClusterStatus,
    DefinitionHistory,
    DefinitionSummary,
    DefinitionView,
    DueTimes,
    FunctionSummary,
    FunctionView,
    KeySummary,
    KeyView,
    NodeDetail,
    NodeView,
    NodeWork,
    QueueView,
    SessionView,
    WorkerView,
)


class Catalog(Control):
    """The methods of a client for definitions, queues, agents, functions, workers and nodes."""

    async def definition(self, name: str, *, version: int | None = None) -> DefinitionView:
        """A definition, by default in its current version."""
        view: DefinitionView = await self.ask("GET", path_of("definitions", name, version=version))
        return view

    async def definition_history(self, name: str, *, before: str | None = None) -> DefinitionHistory:
        """The newest runs of a definition, and what else has happened to it. `before` is the `next` of a page."""
        history: DefinitionHistory = await self.ask("GET", path_of("definitions", name, "history", before=before))
        return history

    async def due_times(
        self, name: str, *, count: int | None = None, first: str | None = None, last: str | None = None
    ) -> DueTimes:
        """The next due times of a schedule, or those from the day or time `first` to `last`."""
        query = {"count": count, "from": first, "to": last}
        times: DueTimes = await self.ask("GET", path_of("definitions", name, "next", **query))
        return times

    async def pause_definition(self, name: str, reason: str | None = None) -> DefinitionSummary:
        """Lets its schedule, webhook or event start no more runs."""
        return await self._change_definition(name, "pause", {"reason": reason})

    async def resume_definition(self, name: str) -> DefinitionSummary:
        """Ends the pause of a definition."""
        return await self._change_definition(name, "resume", None)

    async def roll_back_definition(self, name: str, version: int | None = None) -> DefinitionSummary:
        """Stores an earlier version as the newest one, by default the one before the current."""
        return await self._change_definition(name, "rollback", {"to": version})

    async def remove_definition(self, name: str) -> None:
        """Removes a definition with all its versions. Its runs go on."""
        await self.ask("DELETE", path_of("definitions", name))

    async def queues(self) -> AsyncGenerator[QueueView, None]:
        """All queues that have jobs or settings, by name."""
        async for one in self._pages("/v1/queues", "queues", "after"):
            yield one

    async def pause_queue(self, name: str, reason: str | None = None) -> QueueView:
        """Lets no more jobs of a queue start."""
        return await self._change_queue(name, "pause", {"reason": reason})

    async def resume_queue(self, name: str) -> QueueView:
        """Ends the pause of a queue."""
        return await self._change_queue(name, "resume", None)

    async def limit_queue(
        self,
        name: str,
        *,
        running_max: int | None = None,
        starts: int | None = None,
        per: Duration = "1s",
        running_each: int | None = None,
        rate_each: str | None = None,
        breaker: str | None = None,
    ) -> QueueView:
        """Replaces all limits of a queue: how many of its jobs run at once, and how many start `per` period.

        In a shared queue, `running_each=3` and `rate_each="2/s"` limit each value of the label. With
        `breaker="5/30s"`, it tries one job every 30 seconds after five failures in a row.
        """
        limits = {
            "running_max": running_max,
            "rate": None if starts is None else {"starts": starts, "per_ms": to_ms(per)},
            "running_each": running_each,
            "rate_each": None if rate_each is None else _count_and_time(rate_each, "starts", "per_ms"),
            "breaker": None if breaker is None else _count_and_time(breaker, "failures", "pause_ms"),
        }
        return await self._change_queue(name, "limits", {key: it for key, it in limits.items() if it is not None})

    async def agents(
        self, *, function: str | None = None, queue: str | None = None
    ) -> AsyncGenerator[KeySummary, None]:
        """The agents: functions with their keys."""
        async for one in self._pages("/v1/agents", "agents", "after", {"function": function, "queue": queue}):
            yield one

    async def agent(self, agent: str, *, queue: str | None = None) -> KeyView:
        """An agent such as `chat/ann`, with its last calls and the versions of its state. `queue` is needed only if
        several have it.
        """
        view: KeyView = await self.ask("GET", path_of("agents", agent, queue=queue))
        return view

    async def agent_state(self, agent: str, *, version: int | None = None, queue: str | None = None) -> Any:
        """What an agent remembers. None if it has no state."""
        state = (await self.ask("GET", path_of("agents", agent, "state", version=version, queue=queue)))["state"]
        return None if state is None else values.loads(to_bytes(state), Any, "state", self._store)

    async def reset_agent(self, agent: str, *, queue: str | None = None) -> KeyView:
        """Lets the next call of an agent begin without a state."""
        view: KeyView = await self.ask("POST", path_of("agents", agent, "state", queue=queue), {"to": None})
        return view

    async def roll_back_agent(self, agent: str, version: int, *, queue: str | None = None) -> KeyView:
        """Lets the next call of an agent begin with an earlier version of its state."""
        view: KeyView = await self.ask("POST", path_of("agents", agent, "state", queue=queue), {"to": version})
        return view

    async def functions(self) -> AsyncGenerator[FunctionSummary, None]:
        """The functions that workers have described, by name."""
        async for one in self._pages("/v1/functions", "functions", "after"):
            yield one

    async def function(self, name: str) -> FunctionView:
        """A function with its versions, schemas and defaults."""
        view: FunctionView = await self.ask("GET", path_of("functions", name))
        return view

    async def remove_function(self, name: str, *, version: str | None = None) -> None:
        """Removes the description of a function, by default of all its versions."""
        await self.ask("DELETE", path_of("functions", name, version=version))

    async def workers(self) -> list[WorkerView]:
        """The workers that are connected."""
        return list(await self.ask("GET", "/v1/workers"))

    async def sessions(self) -> list[SessionView]:
        """The jobs that have a terminal."""
        return list((await self.ask("GET", "/v1/sessions"))["sessions"])

    async def status(self) -> ClusterStatus:
        """The state of the cluster."""
        status: ClusterStatus = await self.ask("GET", "/v1/cluster")
        return status

    async def nodes(self) -> list[NodeView]:
        """All nodes."""
        return list(await self.ask("GET", "/v1/nodes"))

    async def node(self, name: str) -> NodeDetail:
        """A node, with the first attempts that run on it."""
        detail: NodeDetail = await self.ask("GET", path_of("nodes", name))
        return detail

    async def drain_node(self, name: str, reason: str | None = None, *, deadline: Duration | None = None) -> NodeWork:
        """Gives a node no new jobs. After `deadline`, those that still run on it restart elsewhere."""
        body = {"reason": reason, "deadline_ms": None if deadline is None else to_ms(deadline)}
        work: NodeWork = await self.ask("POST", path_of("nodes", name, "drain"), body)
        return work

    async def undrain_node(self, name: str) -> NodeWork:
        """Gives a drained node jobs again."""
        work: NodeWork = await self.ask("POST", path_of("nodes", name, "undrain"))
        return work

    async def _change_definition(self, name: str, verb: str, body: object) -> DefinitionSummary:
        summary: DefinitionSummary = await self.ask("POST", path_of("definitions", name, verb), body)
        return summary

    async def _change_queue(self, name: str, verb: str, body: object) -> QueueView:
        view: QueueView = await self.ask("POST", path_of("queues", name, verb), body)
        return view


def _count_and_time(text: str, count: str, time: str) -> dict[str, int]:
    """Reads "2/s" or "5/30s" into the fields with these names."""
    found = re.fullmatch(r"\s*(\d+)\s*/\s*([\d.]*)([a-z]\w*)\s*", text) if isinstance(text, str) else None
    if not found:
        raise ValueError(f"{text!r} is no number and time: write 2/s, 100/min or 5/30s")
    return {count: int(found[1]), time: to_ms((found[2] or "1") + ("m" if found[3] == "min" else found[3]))}
