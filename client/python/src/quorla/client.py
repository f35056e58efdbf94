"""The blocking client. Its methods are those of `AsyncClient`, run over a link that blocks, without an event loop."""

from __future__ import annotations

import functools
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Callable, overload

from quorla import jobs
from quorla.async_client import AsyncClient, CallerOptions, Items
from quorla.connected import Connected
from quorla.execs import Exec, ExecOptions
from quorla.files import FileMethods, Store
from quorla.link import Link, finish
from quorla.offer import Async, Called, Later, Plain, R, V

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec, Self, Unpack

    P = ParamSpec("P")


class _Blocking(AsyncClient):
    """The files in its results have blocking methods."""

    @property
    def _store(self) -> Store:
        return self.link.store


def _blocking(method: Callable[Concatenate[AsyncClient, P], Later[R]]) -> Callable[Concatenate[Client, P], R]:
    @functools.wraps(method)
    def run(self: Client, /, *arguments: P.args, **named: P.kwargs) -> R:
        return finish(method(_Blocking.over(self.link), *arguments, **named))

    return run


def _iterating(
    method: Callable[Concatenate[AsyncClient, P], Items[R]],
) -> Callable[Concatenate[Client, P], Iterator[R]]:
    @functools.wraps(method)
    def run(self: Client, /, *arguments: P.args, **named: P.kwargs) -> Iterator[R]:
        items = method(_Blocking.over(self.link), *arguments, **named)
        try:
            while True:
                yield finish(items.__anext__())
        except StopAsyncIteration:
            return
        finally:
            finish(items.aclose())

    return run


class Client(Connected, FileMethods):
    """A client of one cluster: `Client(url, token)`, or `Client.from_env()`. Safe to share between threads."""

    _kind = Link

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @overload
    def call(self, function: Async[V, R], value: V = ..., **options: Unpack[CallerOptions]) -> R: ...
    @overload
    def call(self, function: Plain[V, R], value: V = ..., **options: Unpack[CallerOptions]) -> R: ...
    @overload
    def call(self, function: str, value: Any = ..., **options: Unpack[CallerOptions]) -> Any: ...
    def call(
        self, function: Called, value: Any = None, *, version: str | None = None, **options: Unpack[jobs.Options]
    ) -> Any:
        """Calls a function of a worker with this value, and returns its result. Raises JobNotSucceeded if there is
        none. While no worker takes the call, it waits, and logs the reason to the logger `quorla`. Ctrl-C cancels it,
        unless it is unique.

        As in `quorla call`, `timeout` is how long the caller waits: it then raises WaitTimedOut, and the job continues.
        `attempt_timeout` and `job_timeout` limit the job.
        """
        return finish(_Blocking.over(self.link).call(function, value, version=version, **options))

    def open_exec(self, job: str, command: Sequence[str], **options: Unpack[ExecOptions]) -> Exec:
        """As `exec`, for input and output as they come."""
        return Exec(finish(_Blocking.over(self.link).open_exec(job, command, **options)))

    ask = _blocking(AsyncClient.ask)
    submit = _blocking(AsyncClient.submit)
    submit_many = _blocking(AsyncClient.submit_many)
    submit_graph = _blocking(AsyncClient.submit_graph)
    result = _blocking(AsyncClient.result)
    wait = _blocking(AsyncClient.wait)
    info = _blocking(AsyncClient.info)
    input = _blocking(AsyncClient.input)
    cancel = _blocking(AsyncClient.cancel)
    retry = _blocking(AsyncClient.retry)
    cancel_matching = _blocking(AsyncClient.cancel_matching)
    retry_matching = _blocking(AsyncClient.retry_matching)
    queue = _blocking(AsyncClient.queue)
    share_queue = _blocking(AsyncClient.share_queue)
    retain_queue = _blocking(AsyncClient.retain_queue)
    archive_status = _blocking(AsyncClient.archive_status)
    apply_definition = _blocking(AsyncClient.apply_definition)
    start_run = _blocking(AsyncClient.start_run)
    publish = _blocking(AsyncClient.publish)
    service = _blocking(AsyncClient.service)
    endpoints = _blocking(AsyncClient.endpoints)
    service_requests = _blocking(AsyncClient.service_requests)
    scale_service = _blocking(AsyncClient.scale_service)
    restart_service = _blocking(AsyncClient.restart_service)
    move_jobs = _blocking(AsyncClient.move_jobs)
    models = _blocking(AsyncClient.models)
    secrets = _blocking(AsyncClient.secrets)
    set_secret = _blocking(AsyncClient.set_secret)
    restrict_secret = _blocking(AsyncClient.restrict_secret)
    remove_secret = _blocking(AsyncClient.remove_secret)
    teams = _blocking(AsyncClient.teams)
    team = _blocking(AsyncClient.team)
    create_team = _blocking(AsyncClient.create_team)
    set_team = _blocking(AsyncClient.set_team)
    remove_team = _blocking(AsyncClient.remove_team)
    costs = _blocking(AsyncClient.costs)
    set_budget = _blocking(AsyncClient.set_budget)
    remove_budget = _blocking(AsyncClient.remove_budget)
    submit_array = _blocking(AsyncClient.submit_array)
    array = _blocking(AsyncClient.array)
    questions = _blocking(AsyncClient.questions)
    answer = _blocking(AsyncClient.answer)
    job_url = _blocking(AsyncClient.job_url)
    exec = _blocking(AsyncClient.exec)
    explain = _blocking(AsyncClient.explain)
    history = _blocking(AsyncClient.history)
    pause = _blocking(AsyncClient.pause)
    resume = _blocking(AsyncClient.resume)
    stuck = _blocking(AsyncClient.stuck)
    replay_events = _blocking(AsyncClient.replay_events)
    definition = _blocking(AsyncClient.definition)
    definition_history = _blocking(AsyncClient.definition_history)
    due_times = _blocking(AsyncClient.due_times)
    pause_definition = _blocking(AsyncClient.pause_definition)
    resume_definition = _blocking(AsyncClient.resume_definition)
    roll_back_definition = _blocking(AsyncClient.roll_back_definition)
    remove_definition = _blocking(AsyncClient.remove_definition)
    pause_queue = _blocking(AsyncClient.pause_queue)
    resume_queue = _blocking(AsyncClient.resume_queue)
    limit_queue = _blocking(AsyncClient.limit_queue)
    agent = _blocking(AsyncClient.agent)
    agent_state = _blocking(AsyncClient.agent_state)
    reset_agent = _blocking(AsyncClient.reset_agent)
    roll_back_agent = _blocking(AsyncClient.roll_back_agent)
    function = _blocking(AsyncClient.function)
    remove_function = _blocking(AsyncClient.remove_function)
    workers = _blocking(AsyncClient.workers)
    sessions = _blocking(AsyncClient.sessions)
    status = _blocking(AsyncClient.status)
    nodes = _blocking(AsyncClient.nodes)
    node = _blocking(AsyncClient.node)
    drain_node = _blocking(AsyncClient.drain_node)
    undrain_node = _blocking(AsyncClient.undrain_node)
    delete = _blocking(AsyncClient.delete)
    delete_matching = _blocking(AsyncClient.delete_matching)
    forget = _blocking(AsyncClient.forget)
    erasure = _blocking(AsyncClient.erasure)
    erasures = _blocking(AsyncClient.erasures)
    close = _blocking(AsyncClient.close)
    list = _iterating(AsyncClient.list)
    search = _iterating(AsyncClient.search)
    search_pages = _iterating(AsyncClient.search_pages)
    follow = _iterating(AsyncClient.follow)
    events = _iterating(AsyncClient.events)
    definitions = _iterating(AsyncClient.definitions)
    services = _iterating(AsyncClient.services)
    budgets = _iterating(AsyncClient.budgets)
    audit = _iterating(AsyncClient.audit)
    steps = _iterating(AsyncClient.steps)
    kept_events = _iterating(AsyncClient.kept_events)
    queues = _iterating(AsyncClient.queues)
    agents = _iterating(AsyncClient.agents)
    functions = _iterating(AsyncClient.functions)

    @property
    def _store(self) -> Store:
        return self.link.store
