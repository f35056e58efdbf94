"""What a test sees of a job. It uses only the HTTP API, so it is the same for both kinds of cluster."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Callable

from quorla import jobs
from quorla.amounts import Amount
from quorla.async_client import AsyncClient
from quorla.client import Client
from quorla.errors import Failure, JobNotSucceeded
from quorla.events import EventKey
from quorla.files import FileMethods, Store
from quorla.files.large import read_result
from quorla.offer import Called, Offer, offer_called
from quorla.payload import to_bytes
from quorla.replay import STOP
from quorla.testing.record import CLEAN_UP, is_internal
from quorla.values import loads, recorded
from quorla.views import ENDED, Attempt, Output

if TYPE_CHECKING:
    from typing_extensions import Unpack

CONTINUATIONS_MAX = 1000
"""How often `wait` follows a function that continues as a new job."""


class Stuck(AssertionError):
    """The condition that the test waits for does not come true."""


class AnyCluster(FileMethods, ABC):
    """What `Cluster` and `DevCluster` have in common."""

    client: Client
    async_client: AsyncClient
    _offers: dict[str, Offer]

    def run(self, function: Called, value: Any = None, **options: Unpack[jobs.Options]) -> Run:
        """Calls a function, and returns when its job has ended, also without success."""
        return self.start(function, value, **options).wait()

    def start(self, function: Called, value: Any = None, **options: Unpack[jobs.Options]) -> Run:
        """Calls a function, and does not wait for its end."""
        run = Run(self, self.client.submit(jobs.call(function, value, **options)))
        self._settle()
        return run

    def publish(self, event: str, value: Any = None, *, key: EventKey | None = None) -> None:
        """Publishes an event, and lets the jobs go on that wait for it."""
        self.client.publish(event, value, key=key)
        self._settle()

    @property
    def _store(self) -> Store:
        return self.client.link.store

    @abstractmethod
    def _settle(self) -> None:
        """Lets the cluster do what needs neither time nor an answer, if it can tell."""

    @abstractmethod
    def _until(self, holds: Callable[[], object], why_not: Callable[[], str]) -> None:
        """Lets time pass until something holds. Raises `Stuck`."""


class Run:
    """A job, or one of its steps."""

    def __init__(self, cluster: AnyCluster, job: str, kind: str = "job") -> None:
        self.id = job
        self._cluster = cluster
        self._client = cluster.client
        self._kind = kind

    def __repr__(self) -> str:
        view = self._view()
        return f"<{self.name}: {view['state']}" + (f": {view['reason']}>" if view["reason"] else ">")

    @property
    def name(self) -> str:
        """The name of the function, command or step, or the text of the question."""
        view = self._view()
        return str(view["command"][0] if view["question"] and not view["function"] else view["name"])

    @property
    def state(self) -> str:
        """At the end: `succeeded`, `failed`, `cancelled` or `deadline_exceeded`."""
        return str(self._view()["state"])

    @property
    def failure(self) -> Failure | None:
        """Why it has not succeeded."""
        view = self._view()
        return JobNotSucceeded(view).failure if view["failure"] else None

    @property
    def stop(self) -> Run | None:
        """The open question, if it or one of its steps has stopped because its function has left its record."""
        return next((run for run in self._live() if run._view()["name"].startswith(STOP)), None)

    @property
    def cost(self) -> Decimal:
        """What it has spent so far, with its steps."""
        return Decimal((self._view().get("cost") or {"amount": 0})["amount"])

    @property
    def result(self) -> Any:
        """Its result, output, answer or event. Waits for its end, and raises `JobNotSucceeded`."""
        view = self.wait()._view()
        if view["state"] != "succeeded":
            raise JobNotSucceeded(view)
        if self._kind == "local":
            store, digest = self._cluster._store, (view["saved"] or {}).get("large_result")
            return recorded(read_result(store, digest) if digest else to_bytes(view["result"]), lambda: None, store)
        if view["function"]:
            offer = offer_called(self._cluster._offers, view["function"])
            return self._client.result(self.id, offer.function if offer else "")
        if view["question"] and view["question"].get("event"):
            return loads(view["question"]["answer"])
        return view["question"]["answer"] if view["question"] else self.output

    @property
    def output(self) -> str:
        """What a function has written with `job.write`, or a command has printed. Waits for its end."""
        written = bytearray()
        for piece in self._client.follow(self.wait().id, stream="stdout", result=False):
            if isinstance(piece, Attempt):
                written.clear()
            elif isinstance(piece, Output):
                written += piece.data
        return written.decode(errors="replace")

    @property
    def steps(self) -> list[Run]:
        """Its steps, in the order in which they first started. Clean-up steps that have not run are left out."""
        steps = [
            Run(self._cluster, step["job"]["id"], step["kind"])
            for step in self._listed()
            if not is_internal(step["job"]["name"])
        ]
        clean_up = [step for step in reversed(steps) if step._kind in CLEAN_UP and step._has_started()]
        return [step for step in steps if step._kind not in CLEAN_UP] + clean_up

    def wait(self) -> Run:
        """Lets time pass until it has ended. If it continues as a new job, this object then stands for that one."""
        for _ in range(CONTINUATIONS_MAX):
            self._cluster._until(lambda: self.state in ENDED, self._why)
            if not (successor := self._view().get("continued_as")):
                return self
            self.id = successor
        raise Stuck(f"{self.name} has gone on as a new job {CONTINUATIONS_MAX} times. Use start for an endless loop.")

    def question(self, text: str | None = None) -> Run:
        """Lets time pass until it, or a step of it, asks a question; with `text`, until it asks that one."""
        found: list[Run] = []

        def asks() -> bool:
            found.extend(run for run in self._live() if run._view()["phase"] == "asked" and text in (None, run.name))
            return bool(found) or self._newest().state in ENDED

        self._cluster._until(asks, self._why)
        if not found:
            raise Stuck(f"{self._newest()!r} has ended, and does not ask {repr(text) if text else 'a question'}")
        return found[0]

    def answer(self, answer: str) -> None:
        """Answers its next question."""
        self._client.answer(self.question().id, answer)
        self._cluster._settle()

    def cancel(self) -> None:
        """Cancels it. Its clean-up steps and undos then run."""
        self.id = self._newest().id
        self._client.cancel(self.id)
        self._cluster._settle()

    def retry(
        self,
        *,
        from_step: str | None = None,
        value: Any = None,
        rerun_failures: bool = False,
        budget: Amount | None = None,
    ) -> Run:
        """Runs it again as a new job, which takes over its steps, and does not wait for the end. `from_step` and the
        steps after it run again. The options are those of `Client.retry`.
        """
        options: Any = {"from_step": from_step, "value": value, "rerun_failures": rerun_failures, "budget": budget}
        run = Run(self._cluster, self._client.retry(self.wait().id, **options))
        self._cluster._settle()
        return run

    def _view(self) -> Any:
        return self._client.info(self.id)

    def _newest(self) -> Run:
        run = self
        while successor := run._view().get("continued_as"):
            run = Run(self._cluster, successor)
        return run

    def _has_started(self) -> bool:
        view = self._view()
        return bool(view["attempts_total"] or view["state"] == "failed")

    def _listed(self) -> Iterator[Any]:
        return self._client.steps(self.id)

    def _live(self) -> Iterator[Run]:
        """This job, and all below it that have not ended."""
        newest = self._newest()
        yield newest
        for step in newest._listed():
            if step["job"]["state"] not in ENDED:
                yield from Run(self._cluster, step["job"]["id"], step["kind"])._live()

    def _why(self) -> str:
        return "".join(f"\n  {run!r}" for run in self._live())
