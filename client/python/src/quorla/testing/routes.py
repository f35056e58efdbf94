"""The link to the cluster in memory. It answers the routes of a node, so jobs and clients run their usual code."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncGenerator, Coroutine
from typing import Any, Callable, NoReturn, TypeVar
from urllib.parse import parse_qsl, unquote

from quorla.errors import Refused
from quorla.files import Store
from quorla.link import Link
from quorla.payload import to_json, to_payload
from quorla.streams import Message
from quorla.testing.models import Models
from quorla.testing.node import Node
from quorla.testing.record import Json, Record, Slot, unsupported
from quorla.testing.repeats import retry
from quorla.testing.run import Stuck
from quorla.testing.spending import spend
from quorla.testing.steps import Steps
from quorla.testing.thread import WaitingThread
from quorla.threads import in_thread, running_loop, spare_loop
from quorla.timers import own_timers
from quorla.transport import Transport
from quorla.values.unset import all_unmarked

T = TypeVar("T")

OTHER_TASKS_WITHIN = 1.0
"""Real seconds that an `AsyncClient` waits for answers and events of other tasks, before the clock jumps."""


class MemoryLink(Link):
    """The link of jobs, on the loop of the node."""

    asks_before_local_steps = True

    def __init__(self, node: Node, models: Models) -> None:
        super().__init__(_NoTransport(["memory"], "none", None, 0))
        self.store = Store(node.attempts.sets.ask)
        self.async_store = Store(node.attempts.sets.ask, awaits=True)
        self.events: list[tuple[str, Any]] = []
        self._node = node
        self._models = models
        self._answered: dict[str | None, Json] = {}
        """By idempotency key."""

    def share_with(self, other: MemoryLink) -> None:
        """Lets it know the events and the idempotency keys of another link to the same node."""
        self.events = other.events
        self._answered = other._answered

    async def ask(self, method: str, path: str, body: str | None = None, *, key: str | None = None, **_: Any) -> Any:
        noun, name, *rest = (*map(unquote, path.partition("?")[0].split("/")[2:]), "")
        asked = json.loads(body or "null")
        chosen = dict(parse_qsl(path.partition("?")[2])).get("id") if (noun, name) == ("jobs", "") else None
        if chosen:
            return self._submit_as(chosen, asked)
        if key and key in self._answered:
            return {**self._answered[key], **({"existing": True} if noun == "jobs" else {})}
        if noun == "jobs" and method == "POST" and rest[:1] == ["answer"]:
            self._node.answer(self._node.question_of(self._job(name), asked["answer"]), asked["answer"])
            self._answered[key] = {"job_id": name, "answer": asked["answer"]}
            return self._answered[key]
        if noun == "jobs" and method == "POST" and rest[:1] in (["retry"], ["rerun"]):
            return retry(self._node, self._job(name), asked)
        if noun == "jobs" and name:
            return await self._of_job(self._job(name), f"{method} {'/'.join(rest)}".rstrip(" /"), asked)
        if method != "POST" or noun not in ("jobs", "events"):
            raise unsupported(f"answer {method} {path}")
        if noun == "jobs":
            self._answered[key] = self._node.submit(self._node.draft(asked))
        else:
            query = dict(parse_qsl(path.partition("?")[2], keep_blank_values=True))
            self._answered[key] = self._node.publish({"name": name, "key": query.get("key")}, body or "null")
            self.events.append((name, all_unmarked(asked)))
        return self._answered[key]

    async def messages(self, path: str, last: str | None = None) -> AsyncGenerator[Message, None]:
        job, is_log, _ = path.removeprefix("/v1/jobs/").partition("/logs")
        if not is_log:
            raise unsupported(f"answer GET {path}")
        output = to_payload(await self.ask("GET", f"/v1/jobs/{job}/logs"))
        record = {"attempt": 1, "sequence": 0, "stream": "stdout", "at_ms": 0, "bytes": output}
        if output and "stream=stderr" not in path:
            yield Message("1.0", "record", to_json({"record": record}))

    def openai(self, path: str) -> dict[str, Any]:
        return self._models.settings(path)

    async def offload(self, work: Callable[..., T], *arguments: Any) -> T:
        return await in_thread(work, *arguments)

    def for_loop(self) -> Link:
        return self._node.attempts.link

    def _submit_as(self, chosen: str, asked: Json) -> Json:
        if chosen not in self._answered:
            job = self._node.draft(asked)
            job.id = chosen
            self._answered[chosen] = self._node.submit(job)
        return self._answered[chosen]

    def _job(self, job: str) -> Record:
        if job not in self._node.jobs:
            raise Refused(f"there is no job {job}", code="not_found")
        return self._node.jobs[job]

    async def _of_job(self, job: Record, route: str, asked: Any) -> Any:
        if route in _STEPS:
            return _STEPS[route](Steps(self._node, job, asked))
        if route in ("POST steps", "POST steps/local"):
            is_local = route.endswith("local")
            return await (Steps(self._node, job, asked).local() if is_local else self._run_step(job, asked))
        if route in ("POST spend", "POST url"):
            return (spend if route == "POST spend" else _url)(job, asked, self._node.now)
        if route in ("GET steps", "GET input"):
            return (_steps if route == "GET steps" else _input)(job)
        if route == "GET logs":
            await self._ended(job)
            return b"".join(job.writes.values())
        if route == "GET wait":
            await self._ended(job)
            # Other work keeps its requester running, which must then get the result without beginning again.
            job.ended_fence = 0
        elif route == "POST cancel":
            if job.has_ended:
                raise Refused(f"cancel the job {job.name}: it has ended", code="job_has_ended")
            self._node.call_off(job, "cancelled", asked.get("reason") or "it was cancelled")
        elif route != "GET":
            raise unsupported(f"answer {route} of a job")
        return job.view()

    async def _run_step(self, job: Record, asked: Json) -> Json:
        """R37: a function with timers of its own keeps running beside a short step, so that they can fire."""
        run = Steps(self._node, job, asked).run()
        step, timers = self._node.jobs[run["job"]["id"]], own_timers.get()
        until = time.monotonic() + asked["timeout_ms"] / 1000
        if not (run["must_wait"] and timers and timers.pending() and asked["timeout_ms"]):
            return run
        self._node.changed()
        while await self._node.next_change(until - time.monotonic()) and not step.has_ended:
            within_ms = (step.question or {}).get("within_ms")
            if not (step.stop or step.outcome or (within_ms is not None and within_ms <= asked["timeout_ms"])):
                break
        if not step.has_ended:
            return run
        step.ended_fence = 0
        return {**Steps(self._node, job, asked).run(), "replayed": run["replayed"]}

    async def _ended(self, job: Record) -> None:
        while not job.has_ended:
            await self._node.next_change()


class _OutsideLink(MemoryLink):
    """A link of the test. Time passes while it waits for a job."""

    async def _ended(self, job: Record) -> None:
        while not job.has_ended:
            await self._node.settle(lambda: job.has_ended)
            if not job.has_ended and not await self._may_go_on(job) and not self._node.jump():
                live = (other for other in self._node.jobs.values() if not other.has_ended and other.reason)
                raise Stuck("nothing can go on:" + "".join(f"\n  {other.name}: {other.reason}" for other in live))

    def _thread_for(self, path: str) -> WaitingThread | None:
        """Functions run only while the test waits, and not by chance during its other requests."""
        return self._node.thread if path.partition("?")[0].endswith(("/wait", "/logs")) else None

    async def _may_go_on(self, job: Record) -> bool:
        """Whether something has happened that needs no time."""
        return False

    async def _pass(self, seconds: float) -> None:
        until = self._node.now + round(seconds * 1000)
        await self._node.settle()
        while self._node.jump(until):
            await self._node.settle()


class BlockingLink(_OutsideLink):
    """The link of `Client`."""

    async def ask(self, method: str, path: str, body: str | None = None, *, key: str | None = None, **_: Any) -> Any:
        return on_loop(super().ask(method, path, body, key=key), self._thread_for(path))

    async def offload(self, work: Callable[..., T], *arguments: Any) -> T:
        return work(*arguments)

    async def sleep(self, seconds: float) -> None:
        on_loop(self._pass(seconds), self._node.thread)


class AwaitingLink(_OutsideLink):
    """The link of `AsyncClient`, for any event loop. It does not block that loop."""

    async def ask(self, method: str, path: str, body: str | None = None, *, key: str | None = None, **_: Any) -> Any:
        return await _await_on_loop(super().ask(method, path, body, key=key), self._thread_for(path))

    async def sleep(self, seconds: float) -> None:
        await _await_on_loop(self._pass(seconds), self._node.thread)

    async def _may_go_on(self, job: Record) -> bool:
        # Another task of the test may be about to answer or to publish, and must not find that days have passed.
        before = self._node.fence, self._node.now
        clock = asyncio.get_running_loop().time
        until = clock() + OTHER_TASKS_WITHIN
        while self._node.waits_for_outside() and before == (self._node.fence, self._node.now) and clock() < until:
            await self._node.next_change(until - clock())
        await self._node.settle(lambda: job.has_ended)
        return job.has_ended or before != (self._node.fence, self._node.now)


class _NoTransport(Transport):
    def once(self, node: str, method: str, path: str, **_: Any) -> NoReturn:
        raise unsupported(f"answer {method} {path}")


_STEPS = {
    "POST steps/replay": Steps.replay,
    "POST steps/left-out": Steps.left_out,
    "POST steps/order": Steps.order,
    "POST await": Steps.wait,
}


def _url(job: Record, asked: Json, now: int) -> Json:
    """Nothing serves it, but a backend that hands it out can be tested."""
    path = f"/.quorla/jobs/{job.id}"
    return {"url": f"memory:{path}", "path": path, "expires_ms": now + asked["expires_in_ms"]}


def _input(job: Record) -> Json:
    file = job.request.get("large_input") and {"set": job.request["large_input"]}
    return {"value": job.request.get("stdin"), "file": file, "is_json": bool(job.function)}


def _steps(job: Record) -> Json:
    return {"steps": [_listed(number, slot) for number, slot in enumerate(job.slots)], "next": None}


def _listed(number: int, slot: Slot) -> Json:
    step = slot.job
    named = {"number": number, "name": slot.name, "count": max(slot.count, 0)}
    return {**named, "kind": step.kind, "job": step.view(), "steps": len(step.slots)}


async def _await_on_loop(work: Coroutine[Any, Any, T], thread: WaitingThread | None) -> T:
    future = asyncio.run_coroutine_threadsafe(work, spare_loop())
    try:
        # A function that is `async def` must leave that work to the test.
        if thread and running_loop() is not spare_loop():
            await thread.await_until(future)
        return await asyncio.wrap_future(future)
    finally:
        future.cancel()


def on_loop(work: Coroutine[Any, Any, T], thread: WaitingThread | None = None) -> T:
    """Runs it on the loop that all clusters share, as all calls of a worker do. So tests can be `async def` too."""
    if running_loop() is spare_loop():
        work.close()
        raise RuntimeError("an `async def` function can't use the blocking methods of the cluster that runs it")
    future = asyncio.run_coroutine_threadsafe(work, spare_loop())
    try:
        if thread:
            thread.work_until(future)
        return future.result()
    finally:
        future.cancel()
