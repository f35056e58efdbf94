"""A worker: a program that runs functions for a cluster. `async def` functions share one event loop, and plain
functions run in threads, which are reused.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Callable, TypeVar, overload

from quorla import options, sentry, traces
from quorla.amounts import Duration, to_seconds
from quorla.async_client import AsyncClient
from quorla.client import Client
from quorla.link import LoopLink
from quorla.middleware import M, Middleware, checked
from quorla.offer import Offer, add_offer, find_offer
from quorla.printed import capturing
from quorla.retries import RetryOn
from quorla.session import Session
from quorla.signals import signals_to
from quorla.threads import run_until, running_loop

if TYPE_CHECKING:
    from typing_extensions import Unpack

DRAIN = 30.0
"""Seconds for which calls may finish when the worker ends, unless it is a job."""
LAST_REPORTS = 2.0
"""Seconds of a job's grace period that are kept for giving up the calls that did not finish."""
TASKS_END_WITHIN = 1.0

F = TypeVar("F", bound=Callable[[Any, Any], Any])

log = logging.getLogger("quorla")


class Worker:
    """Runs functions for a cluster: offer them with `@worker.function`, then call `run`. Without a client, `run` finds
    the cluster like `Client.from_env`. At most `slots` calls run at once.
    """

    def __init__(
        self,
        client: Client | AsyncClient | None = None,
        slots: int = 4,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
    ) -> None:
        self._client = client
        self._opening: dict[str, Any] = {"name": name, "slots": slots, "labels": dict(labels or {})}
        self._is_stopping = False
        self._stop: Callable[[], object] | None = None
        self._middleware: list[Middleware] = [traces.join_attempt, sentry.report_errors]
        self.offers: dict[str, Offer] = {}
        """Its functions, by name. Of several versions, all but the last are under `name@version`."""

    @overload
    def function(
        self,
        name: F,
        version: str | None = ...,
        *,
        typed: bool | None = ...,
        description: str | None = ...,
        **defaults: Unpack[options.Defaults],
    ) -> F: ...
    @overload
    def function(
        self,
        name: str | None = ...,
        version: str | None = ...,
        *,
        typed: bool | None = ...,
        description: str | None = ...,
        **defaults: Unpack[options.Defaults],
    ) -> Callable[[F], F]: ...
    def function(
        self,
        name: Any = None,
        version: str | None = None,
        *,
        typed: bool | None = None,
        description: str | None = None,
        **defaults: Unpack[options.Defaults],
    ) -> Any:
        """Offers a function under this name, or under its own. It is called with the caller's value and a `Job`, or an
        `AsyncJob` if it is `async def`.

        If it is `typed`, as `async def` functions are by default, its input and result follow its type hints. Otherwise
        they are plain JSON. The description is by default its docstring. The defaults apply to calls from anywhere.

        Of several versions of one name, offer the newest last. New calls that name no version get that one.
        """
        fields = options.defaults(defaults)
        retry_on = RetryOn.of(defaults.get("retry_on", ()))

        def offer(function: F) -> F:
            named = name if name and isinstance(name, str) else getattr(function, "__name__", "")
            if not named or named == "<lambda>":
                raise ValueError('the function has no name of its own: offer it with `worker.function("name")`')
            if (known := find_offer(self.offers, named, version)) and known.version == version:
                raise ValueError(f"the function {named} is offered twice: give each a version of its own")
            add_offer(
                self.offers, Offer(function, named, version, typed, description, fields, retry_on, self._middleware)
            )
            return function

        return offer(name) if callable(name) else offer

    def middleware(self, middleware: M) -> M:
        """Adds code that runs around each attempt of each function, in its thread or task. It takes the value and the
        job, and yields once: there the function runs, and its error is raised. The first one is the outermost.
        """
        self._middleware.append(checked(middleware, "value", "job"))
        return middleware

    def run(self, drain: Duration | None = None) -> None:
        """Works until SIGTERM, SIGINT, the end of its terminal or `stop`. Calls then have the time `drain` to finish:
        by default 30 seconds, or the `kill_grace` of the job that runs this program. After that they are asked to stop,
        and run again elsewhere. A second signal ends the program at once. Raises the error if the cluster refuses the
        worker.
        """
        with signals_to(self.stop):
            if running_loop() is None:
                self._run_loop(drain)
            else:
                # As in a notebook. A thread can't run two loops.
                with ThreadPoolExecutor(1) as thread:
                    thread.submit(self._run_loop, drain).result()

    async def serve(self, drain: Duration | None = None) -> None:
        """As `run`, on the running event loop, which functions can then share with the rest of the program. It handles
        no signals: call `stop` to let calls finish, or cancel it to stop them at once.
        """
        link = LoopLink((self._client or Client.from_env()).transport)
        name = self._opening["name"] or f"{socket.gethostname()}-{os.getpid()}"
        if not self.offers:
            log.warning("the worker %s offers no function: nothing will ever call it", name)
        session = Session(link, {**self._opening, "name": name}, self.offers)
        loop = asyncio.get_running_loop()
        self._stop = lambda: loop.call_soon_threadsafe(session.stop)
        try:
            if not self._is_stopping:
                with capturing:
                    await session.run(_drain(drain))
        finally:
            self._stop = None
            self._is_stopping = False
            await link.close()

    def stop(self) -> None:
        """Makes `run` shut down gracefully. Any thread may call it."""
        self._is_stopping = True
        if stop := self._stop:
            with suppress(RuntimeError):  # It has ended meanwhile.
                stop()

    def _run_loop(self, drain: Duration | None) -> None:
        # `asyncio.run` would wait without an end for a function that ignores its cancellation.
        loop = asyncio.new_event_loop()
        try:
            run_until(loop, loop.create_task(self.serve(drain)))
        finally:
            tasks = {task for task in asyncio.all_tasks(loop) if task.cancel()}
            if tasks:
                loop.run_until_complete(asyncio.wait(tasks, timeout=TASKS_END_WITHIN))
            loop.run_until_complete(
                asyncio.wait([loop.create_task(loop.shutdown_asyncgens())], timeout=TASKS_END_WITHIN)
            )
            loop.close()


def _drain(asked: Duration | None) -> float:
    grace_ms = os.environ.get("QUORLA_KILL_GRACE_MS", "")
    if not grace_ms.isdecimal():
        return DRAIN if asked is None else to_seconds(asked)
    grace = int(grace_ms) / 1000
    most = max(grace - LAST_REPORTS, grace / 2)
    if asked is None:
        return most
    if to_seconds(asked) > grace:
        log.warning(
            "drain is %s, but this job is killed %g s after it is told to stop: raise its --kill-grace", asked, grace
        )
    return min(to_seconds(asked), most)
