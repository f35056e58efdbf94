"""A cluster without nodes and without real time."""

from __future__ import annotations

import datetime
import json
import os
from collections.abc import Mapping
from typing import Any, Callable

from quorla.amounts import Duration, to_ms
from quorla.async_client import AsyncClient
from quorla.client import Client
from quorla.offer import Called, add_offer, offer_of
from quorla.testing.attempts import Attempts
from quorla.testing.fakes import Fake
from quorla.testing.models import Models
from quorla.testing.node import Node
from quorla.testing.recording import Replay
from quorla.testing.routes import AwaitingLink, BlockingLink, MemoryLink, on_loop
from quorla.testing.run import AnyCluster, Run, Stuck
from quorla.testing.thread import WaitingThread
from quorla.worker import Worker

JUMPS_MAX = 10_000
"""How often the clock jumps while a test waits for one thing."""


class Cluster(AnyCluster):
    """Runs the functions of these workers in this process. Each function begins again after every step, so what would
    break a replay fails here. Sleeps, backoffs and the time for answers pass at once.

    Commands must be faked, unless `run_commands` lets them run on this machine. `params` become `job.params`.
    With `same_thread`, plain functions run in the test's thread while it waits, and so see its database transaction.

    From now on, the tasks of these workers are submitted to this cluster.
    """

    def __init__(
        self,
        *workers: Worker,
        run_commands: bool = False,
        params: Mapping[str, str] | None = None,
        same_thread: bool = False,
    ) -> None:
        self._offers = {}
        for offer in (offer for worker in workers for offer in worker.offers.values()):
            add_offer(self._offers, offer)
            # A worker would not start with a hint that has no JSON form.
            offer.description()
        self._attempts = Attempts(self._offers, dict(params or {}), runs_commands=run_commands)
        self._node = Node(self._attempts, WaitingThread() if same_thread else None)
        self._models = Models(self._node)
        self._attempts.link = inside = MemoryLink(self._node, self._models)
        outside = BlockingLink(self._node, self._models)
        awaiting = AwaitingLink(self._node, self._models)
        for link in (outside, awaiting):
            link.share_with(inside)
        self.events = inside.events
        """The name and the value of each event that was published."""
        self.client = Client.over(outside)
        """For code that submits and calls."""
        self.async_client = AsyncClient.over(awaiting)
        """The same for asyncio, such as a FastAPI application."""
        for worker in workers:
            worker._clients.of_test = self.client, self.async_client

    @property
    def elapsed(self) -> datetime.timedelta:
        """The time that has passed on the cluster's clock."""
        return datetime.timedelta(milliseconds=self._node.now)

    def fake(self, step: Called, *outcomes: Any) -> Fake:
        """Replaces a function, or the calls, commands and `job.step`s with this name. An outcome is a result, an
        exception, or a callable that gets the input. Each attempt takes the next one, and the last one is repeated.
        """
        if not isinstance(step, str):
            offer = offer_of(step)
            step = self._offers.setdefault(offer.name, offer).name
        fake = self._attempts.fakes[step] = Fake(outcomes)
        return fake

    def answer(self, question: str, *answers: str | Callable[[Any], str]) -> Fake:
        """Answers this question whenever it is asked. A callable gets the details. The last answer is repeated."""
        fake = self._attempts.answers[question] = Fake(answers)
        return fake

    def model(self, name: str, *answers: Any) -> Fake:
        """Scripts a model for `job.openai` and `job.anthropic`, in all their formats.

        An answer is text, a value for structured output, a `ToolCall` or a list of them, a list of vectors for
        embeddings, a `ModelError`, or a callable that gets the request's body. Each request takes the next one, and the
        last one is repeated. Replays take none.
        """
        fake = self._models.fakes[name] = Fake(answers)
        return fake

    def replay(self, export: str | os.PathLike[str], *, nested: bool = True) -> Run:
        """Runs today's code against a file of `quorla job export`, and raises `Differs` where it first does something
        else. Steps, questions and models give their recorded results, and nothing runs for them. Functions that had
        steps of their own are replayed too, unless `nested` is false.
        """
        replay = Replay(self._node, export, nested=nested)
        job = on_loop(replay.run(), self._node.thread)
        if replay.difference:
            raise replay.difference
        return Run(self, job.id)

    def advance(self, time: Duration) -> None:
        """Advances the clock by this time, and runs what becomes due."""
        self._settle()
        until = self._node.now + to_ms(time)
        while on_loop(self._jump(until)):
            self._settle()

    def state(self, function: Called, key: str) -> Any:
        """What a function remembers for this key."""
        name = function if isinstance(function, str) else offer_of(function).name
        return json.loads(self._node.states.get((name, key), "{}"))

    def _settle(self) -> None:
        on_loop(self._node.settle(), self._node.thread)

    def _until(self, holds: Callable[[], object], why_not: Callable[[], str]) -> None:
        for _ in range(JUMPS_MAX):
            self._settle()
            if holds():
                return
            if not on_loop(self._jump(None)):
                break
        raise Stuck(f"after {self.elapsed} on the cluster's clock, the test still waits:{why_not()}")

    async def _jump(self, until: int | None) -> bool:
        return self._node.jump(until)
