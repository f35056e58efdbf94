"""A worker: a program that runs functions for a cluster. `async def` functions share one event loop, and plain
functions run in threads, which are reused.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import threading
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, TypeVar, overload

from quorla import options, program, sentry, traces
from quorla.amounts import Duration, Size, to_seconds, to_size
from quorla.arguments import Arguments, TaskOffer
from quorla.async_client import AsyncClient
from quorla.client import Client
from quorla.django.connections import close_old_connections
from quorla.errors import Refused
from quorla.link import LoopLink
from quorla.middleware import M, Middleware, checked
from quorla.offer import Later, Offer, R, add_offer, find_offer
from quorla.printed import capturing
from quorla.retries import RetryOn
from quorla.session import Replacement, Session
from quorla.signals import signals_to
from quorla.supervisor import Supervisor, SupervisorLink
from quorla.task import AsyncTask, Clients, Decorator, P, Task, WithAsyncJob, WithJob
from quorla.threads import run_until, running_loop

if TYPE_CHECKING:
    from typing_extensions import Unpack

DRAIN = 30.0
"""Seconds for which calls may finish when the worker ends, unless it is a job."""
LAST_REPORTS = 2.0
"""Seconds of a job's grace period that are kept for giving up the calls that did not finish."""
TASKS_END_WITHIN = 1.0
HUNG_EXIT_CODE = 75

F = TypeVar("F", bound=Callable[[Any, Any], Any])

log = logging.getLogger("quorla")


class Worker:
    """Runs functions for a cluster: offer them with `@worker.function`, then call `run`. Without a client, `run` finds
    the cluster like `Client.from_env`. At most `slots` calls run at once in each process.

    With `processes`, `run` starts the program that many times, so everything before `run` runs in each process. It
    replaces a process that dies, has a hung call, or whose resident memory exceeds `memory_max`.
    """

    def __init__(
        self,
        client: Client | AsyncClient | None = None,
        slots: int = 4,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        *,
        processes: int | None = None,
        memory_max: Size | None = None,
    ) -> None:
        if processes is not None and processes < 1:
            raise ValueError(f"processes is {processes}, and must be 1 or more")
        self._client = client
        self._clients = Clients(client)
        self._test_clients: tuple[Client, AsyncClient] | None = None
        """Set if it runs for a `DevCluster`."""
        self._processes = processes
        self._memory_max = None if memory_max is None else to_size(memory_max)
        self._opening: dict[str, Any] = {"name": name, "slots": slots, "labels": dict(labels or {})}
        self._is_stopping = False
        self._is_retiring = False
        self._running: tuple[asyncio.AbstractEventLoop, Session] | None = None
        self._supervisor: Supervisor | None = None
        self._supervisor_link: SupervisorLink | None = None
        self._middleware: list[Middleware] = [traces.join_attempt, sentry.report_errors, close_old_connections]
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
        **defaults: Unpack[options.Declared],
    ) -> F: ...
    @overload
    def function(
        self,
        name: str | None = ...,
        version: str | None = ...,
        *,
        typed: bool | None = ...,
        description: str | None = ...,
        **defaults: Unpack[options.Declared],
    ) -> Callable[[F], F]: ...
    def function(
        self,
        name: Any = None,
        version: str | None = None,
        *,
        typed: bool | None = None,
        description: str | None = None,
        **defaults: Unpack[options.Declared],
    ) -> Any:
        """Offers a function under this name, or under its own. It is called with the caller's value and a `Job`, or an
        `AsyncJob` if it is `async def`.

        If it is `typed`, as `async def` functions are by default, its input and result follow its type hints. Otherwise
        they are plain JSON. The description is by default its docstring. The defaults apply to calls from anywhere.

        Of several versions of one name, offer the newest last. New calls that name no version get that one.
        """
        fields = options.defaults(defaults)
        retry_on = RetryOn.of(defaults.get("retry_on", ()))
        schedule = options.schedule(defaults)

        def offer(function: F) -> F:
            named = self._new_name(name, version, function)
            made = Offer(function, named, version, typed, description, fields, retry_on, self._middleware, schedule)
            made.trials = defaults.get("trials", False)
            add_offer(self.offers, made)
            return function

        return offer(name) if callable(name) else offer

    @overload
    def task(self, name: WithAsyncJob[P, R]) -> AsyncTask[P, R]: ...
    @overload
    def task(self, name: WithJob[P, R]) -> Task[P, R]: ...
    @overload
    def task(self, name: Callable[P, Later[R]]) -> AsyncTask[P, R]: ...
    @overload
    def task(self, name: Callable[P, R]) -> Task[P, R]: ...
    @overload
    def task(
        self,
        name: str | None = ...,
        version: str | None = ...,
        *,
        description: str | None = ...,
        **defaults: Unpack[options.Declared],
    ) -> Decorator: ...
    def task(
        self,
        name: Any = None,
        version: str | None = None,
        *,
        description: str | None = None,
        **defaults: Unpack[options.Declared],
    ) -> Any:
        """Like `function`, for a function with any arguments: callers write `charge.submit(1, 500, currency="USD")`.
        Its arguments and result follow its type hints. If its first parameter is `job`, that gets the job.
        """
        fields = options.defaults(defaults)
        retry_on = RetryOn.of(defaults.get("retry_on", ()))
        schedule = options.schedule(defaults)

        def offer(function: Callable[..., Any]) -> Task[..., Any]:
            named = self._new_name(name, version, function)
            arguments = Arguments(function, named)
            if schedule and arguments.required:
                raise TypeError(f"the task {named} has a schedule, so {arguments.required[0]} needs a default")
            handler = arguments.handler()
            made = TaskOffer(handler, named, version, True, description, fields, retry_on, self._middleware, schedule)
            made.arguments = arguments
            made.trials = defaults.get("trials", False)
            add_offer(self.offers, made)
            return (AsyncTask if made.is_async else Task)(made, self._clients)

        return offer(name) if callable(name) else offer

    def _new_name(self, name: object, version: str | None, function: Callable[..., Any]) -> str:
        named = name if name and isinstance(name, str) else str(getattr(function, "__name__", ""))
        if not named or named == "<lambda>":
            raise ValueError('the function has no name of its own: offer it with `worker.function("name")`')
        if (known := find_offer(self.offers, named, version)) and known.version == version:
            raise ValueError(f"the function {named} is offered twice: give each a version of its own")
        return named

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

        Without `processes`, a call that outlives its timeout or cancel ends the program with code 75, once the other
        calls have ended. In a service of Quorla, the program restarts instead, and also above `memory_max`.
        """
        seconds = _drain(drain)
        is_main = program.is_main() and running_loop() is None
        can_restart = is_main and program.can_start_again()
        if can_restart and (connection := program.take_socket()):
            self._run_child(connection, seconds)
        elif can_restart and self._processes:
            self._run_supervisor(self._processes, seconds)
        elif can_restart and os.environ.get("QUORLA_SERVICE") and not program.has_other_threads():
            # A service must survive restarts anyway. Any other program might repeat an effect.
            self._run_first_process(seconds)
        elif is_main:
            self._check_one_process()
            with signals_to(self.stop):
                session = self._run_loop(seconds, Replacement(lambda _has_calls: True, None, is_exit=True))
            if session.is_retired:
                program.end_now(HUNG_EXIT_CODE)
        else:
            self._check_one_process()
            with signals_to(self.stop):
                if running_loop() is None:
                    self._run_loop(seconds, None)
                else:
                    # As in a notebook. A thread can't run two loops.
                    with ThreadPoolExecutor(1) as thread:
                        thread.submit(self._run_loop, seconds, None).result()

    async def serve(self, drain: Duration | None = None) -> None:
        """As `run`, on the running event loop, which functions can then share with the rest of the program. It handles
        no signals: call `stop` to let calls finish, or cancel it to stop them at once.
        """
        self._check_one_process()
        await self._serve(_drain(drain), None)

    def stop(self) -> None:
        """Makes `run` shut down gracefully, with all of its processes. Any thread may call it."""
        if self._supervisor_link:
            self._supervisor_link.say("stops")
        self._stop_here()

    def _stop_here(self) -> None:
        self._is_stopping = True
        if supervisor := self._supervisor:
            supervisor.stop()
        self._tell_session(Session.stop)

    def _retire(self) -> None:
        self._is_retiring = True
        self._tell_session(Session.retire)

    def _tell_session(self, order: Callable[[Session], None]) -> None:
        if running := self._running:
            loop, session = running
            with suppress(RuntimeError):  # It has ended meanwhile.
                loop.call_soon_threadsafe(order, session)

    def _check_one_process(self) -> None:
        if self._processes:
            raise RuntimeError(
                "run the worker: `processes` needs `run` in the main thread of a program that is a file. "
                "In a test, pass the worker to a cluster of quorla.testing."
            )
        if self._memory_max:
            raise RuntimeError("run the worker: `memory_max` needs the option `processes`, such as `processes=1`")

    def _run_supervisor(self, processes: int, drain: float) -> None:
        """Runs the calls only in child processes."""
        supervisor = self._supervisor = Supervisor(processes, drain, self.stop)
        try:
            with signals_to(self.stop):
                if not self._is_stopping:
                    supervisor.run()
        finally:
            self._supervisor = None
            self._is_stopping = False
        if supervisor.failure:
            raise supervisor.failure

    def _run_child(self, connection: socket.socket, drain: float) -> None:
        # Ctrl-C reaches it twice: from the terminal, and from its supervisor.
        with signals_to(self._stop_here, second_ends=False):
            link = self._supervisor_link = SupervisorLink(connection, self._retire)

            def may_retire(_has_calls: bool) -> bool:
                link.say("retires")
                return True

            try:
                session = self._run_loop(drain, Replacement(may_retire, self._memory_max))
            except Refused as error:
                link.fail(error)
                raise SystemExit(1) from None
        if session.has_calls or session.is_retired or self._is_retiring:
            program.end_now()

    def _run_first_process(self, drain: float) -> None:
        """Runs the calls in the process of a service's instance, which restarts when it must be replaced. Until then,
        a child process takes the new calls, if one can start.
        """
        supervisor = self._supervisor = Supervisor(0, drain, self.stop)
        runner = threading.Thread(target=supervisor.run, name="quorla supervisor", daemon=True)
        runner.start()
        is_logged = False

        def may_retire(has_calls: bool) -> bool:
            nonlocal is_logged
            supervisor.wanted = int(has_calls)
            if supervisor.failure and not is_logged:
                is_logged = True
                log.warning("%s; this process takes calls until it is idle, and restarts then", supervisor.failure)
            return not has_calls or supervisor.has_started_one

        try:
            with signals_to(self.stop):
                session = self._run_loop(drain, Replacement(may_retire, self._memory_max))
        except Exception:
            supervisor.stop()
            runner.join()
            raise
        finally:
            self._supervisor = None
        if session.is_retired and not self._is_stopping:
            keeper = [session.left_keeper.pid] if session.left_keeper else []
            program.restart(supervisor.hand_over(runner) + keeper)
        supervisor.stop()
        runner.join()

    async def _serve(self, drain: float, replacement: Replacement | None) -> Session:
        self._clients.of_test = self._test_clients
        link = LoopLink((self._client or Client.from_env()).transport)
        name = self._opening["name"] or socket.gethostname()
        if self._supervisor_link or not self._opening["name"]:
            name = f"{name}-{os.getpid()}"
        if not self.offers:
            log.warning("the worker %s offers no function: nothing will ever call it", name)
        scheduled = [offer.name for key, offer in self.offers.items() if offer.schedule and key == offer.name]
        if scheduled and not os.environ.get("QUORLA_SERVICE"):
            log.warning("the schedules of %s take effect only if this worker runs as a service", ", ".join(scheduled))
        new_session = partial(Session, link, {**self._opening, "name": name}, self.offers, replacement)
        session = new_session()
        if self._supervisor_link:
            self._supervisor_link.say("started")
        self._running = asyncio.get_running_loop(), session
        try:
            while not (self._is_stopping or self._is_retiring):
                with capturing:
                    await session.run(drain)
                if not (replacement and replacement.is_exit and session.is_retired) or session.has_calls:
                    break
                log.warning("the hung calls of the worker %s have returned, so it takes calls again", name)
                session = new_session()
                self._running = asyncio.get_running_loop(), session
        finally:
            self._running = None
            self._is_stopping = False
            await link.close()
        return session

    def _run_loop(self, drain: float, replacement: Replacement | None) -> Session:
        # `asyncio.run` would wait without an end for a function that ignores its cancellation.
        loop = asyncio.new_event_loop()
        try:
            return run_until(loop, loop.create_task(self._serve(drain, replacement)))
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
