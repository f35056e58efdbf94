"""Tasks: functions of a worker with any arguments, and the methods with which their callers start them."""

from __future__ import annotations

import copy
import functools
import sys
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Callable, Generic, Protocol, TypeVar, overload

from quorla import jobs
from quorla.arguments import TaskOffer
from quorla.async_client import AsyncClient
from quorla.async_job import AsyncJob
from quorla.client import Client
from quorla.functions import Job
from quorla.link import Link, LoopLink
from quorla.offer import Later, R, mark
from quorla.step import CallOptions
from quorla.views import JobId

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Self, Unpack
elif sys.version_info >= (3, 10):
    from typing import ParamSpec
else:
    ParamSpec = TypeVar

P = ParamSpec("P")
R_co = TypeVar("R_co", covariant=True)


class Clients:
    """The clients through which the tasks of a worker are submitted. Without one, the first use finds the cluster."""

    def __init__(self, given: Client | AsyncClient | None) -> None:
        self._given = given
        self.of_test: tuple[Client, AsyncClient] | None = None
        """Those of the test's cluster, which take the place of its own."""

    @property
    def pair(self) -> tuple[Client, AsyncClient]:
        """The blocking one, and the one for asyncio."""
        return self.of_test or self._own

    @functools.cached_property
    def _own(self) -> tuple[Client, AsyncClient]:
        given = self._given or Client.from_env()
        if isinstance(given, Client):
            return given, AsyncClient.over(LoopLink(given.transport))
        return Client.over(Link(given.transport)), given


class Task(Generic[P, R]):
    """A function with any arguments, which `worker.task` has offered. Its methods take the same arguments, and use the
    client of its worker. Calling the task itself runs the function here, without a job.
    """

    name: str
    """The name under which the cluster knows it."""

    def __init__(self, offer: TaskOffer, clients: Clients) -> None:
        functools.update_wrapper(self, offer.declared, updated=())
        mark(self, offer)
        self.name = offer.name
        self._offer = offer
        self._clients = clients
        self._options: dict[str, Any] = {}

    def __call__(self, /, *arguments: P.args, **named: P.kwargs) -> R:
        if self._offer.arguments.takes_job:
            raise TypeError(f"the task {self.name} needs a job: use {self.name}.call or {self.name}.submit")
        result: R = self._offer.declared(*arguments, **named)
        return result

    def using(self, **options: Unpack[CallOptions]) -> Self:
        """The same task with these options: `charge.using(delay="5m").submit(1, 500)`."""
        other = copy.copy(self)
        other._options = {**self._options, **options}
        return other

    def request(self, /, *arguments: P.args, **named: P.kwargs) -> dict[str, Any]:
        """The job that `submit` would send, for `submit_many`, `submit_graph` or another client."""
        return jobs.call(self, self._input(arguments, named), **self._options)

    def submit(self, /, *arguments: P.args, **named: P.kwargs) -> JobId:
        """Submits a call, and does not wait for it. `client.result(job, of=task)` does."""
        return self._clients.pair[0].submit(self.request(*arguments, **named))

    async def asubmit(self, /, *arguments: P.args, **named: P.kwargs) -> JobId:
        """`submit` for asyncio."""
        return await self._clients.pair[1].submit(self.request(*arguments, **named))

    def call(self, /, *arguments: P.args, **named: P.kwargs) -> R:
        """Submits a call, and returns its result. See `Client.call`."""
        result: R = self._clients.pair[0].call(self._untyped, self._input(arguments, named), **self._options)
        return result

    async def acall(self, /, *arguments: P.args, **named: P.kwargs) -> R:
        """`call` for asyncio."""
        result: R = await self._clients.pair[1].call(self._untyped, self._input(arguments, named), **self._options)
        return result

    @overload
    def step(self, job: Job, /, *arguments: P.args, **named: P.kwargs) -> R: ...
    @overload
    def step(self, job: AsyncJob, /, *arguments: P.args, **named: P.kwargs) -> Later[R]: ...
    def step(self, job: Any, /, *arguments: Any, **named: Any) -> Any:
        """Calls it as a step of this job, which runs once however often the job begins again. See `Job.call`."""
        return job.call(self, self._input(arguments, named), **self._options)

    @overload
    def map(self, job: Job, /, *iterables: Iterable[Any]) -> list[R]: ...
    @overload
    def map(self, job: AsyncJob, /, *iterables: Iterable[Any]) -> Later[list[R]]: ...
    def map(self, job: Any, /, *iterables: Iterable[Any]) -> Any:
        """Like the built-in `map`, with an iterable for each argument, but as steps of this job. See `Job.map`."""
        columns = [list(iterable) for iterable in iterables]
        if len({len(column) for column in columns}) != 1:
            raise ValueError(f"map the task {self.name}: it needs one or more iterables, all of the same length")
        return job.map(self, [self._input(row, {}) for row in zip(*columns)], **self._options)

    @property
    def _untyped(self) -> Any:
        return self

    def _input(self, arguments: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any] | None:
        return self._offer.arguments.input(arguments, named)


class AsyncTask(Task[P, R]):
    """A task that is `async def`."""

    if TYPE_CHECKING:

        def __call__(self, /, *arguments: P.args, **named: P.kwargs) -> Later[R]: ...  # type: ignore[override]


class WithJob(Protocol[P, R_co]):
    """A plain function whose first parameter is `job`. `Concatenate` would also match any parameter without a hint."""

    def __call__(self, job: Job, *arguments: P.args, **named: P.kwargs) -> R_co: ...


class WithAsyncJob(Protocol[P, R_co]):
    """The same for `async def`."""

    def __call__(self, job: AsyncJob, *arguments: P.args, **named: P.kwargs) -> Later[R_co]: ...


class Decorator(Protocol):
    """What `worker.task(...)` returns."""

    @overload
    def __call__(self, function: WithAsyncJob[P, R], /) -> AsyncTask[P, R]: ...
    @overload
    def __call__(self, function: WithJob[P, R], /) -> Task[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, Later[R]], /) -> AsyncTask[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R]: ...
