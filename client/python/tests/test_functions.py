"""Functions and their steps, in workers of this process against a real node."""

from __future__ import annotations

import asyncio
import datetime
import gc
import json
import sys
import threading
import uuid
import weakref
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from cluster import PATIENCE, Cluster
from working import answer, eventually, output, steps, working

import quorla
from quorla import AsyncJob, Client, Job, Worker
from quorla.link import Link
from quorla.offer import offer_of
from quorla.post import describe

Log = pytest.LogCaptureFixture


@pytest.fixture(scope="module")
def client() -> Iterator[Client]:
    with Cluster() as cluster:
        yield Client(cluster.url, cluster.token)


@pytest.fixture
def worker(client: Client) -> Worker:
    made = Worker(client, slots=16, name=uuid.uuid4().hex)
    made.function(double)
    return made


async def double(number: int, job: AsyncJob) -> int:
    if number < 0:
        try:
            raise KeyError("sign")
        except KeyError as error:
            raise quorla.Failure("negative", code=42, details={"number": number}, retry=False) from error
    return number * 2


def failure_of(client: Client, function: Any, value: Any = None, **options: Any) -> quorla.JobNotSucceeded:
    with pytest.raises(quorla.JobNotSucceeded) as raised:
        client.call(function, value, timeout=PATIENCE, **options)
    return raised.value


def test_a_key_of_the_state_that_is_no_text_fails_the_call(client: Client, worker: Worker) -> None:
    @worker.function
    def count(is_deep: bool, job: Job) -> None:
        counts = job.state.setdefault("all", [{}])[0] if is_deep else job.state
        counts[17] = counts.get(17, 0) + 1

    with working(worker, client):
        for is_deep, path in ((False, "job.state"), (True, "job.state['all'][0]")):
            error = failure_of(client, count, is_deep, key="k", attempts=3)
            assert f"the key 17 of {path} is not text" in error.failure.message
            assert error.job["attempts_total"] == 1


def test_what_is_written_after_a_map_that_had_to_wait_is_shown(client: Client) -> None:
    worker = Worker(client, slots=1)
    worker.function(double)

    @worker.function
    def total(numbers: list[int], job: Job) -> None:
        job.write("before ")
        job.write(f"after {job.map(double, numbers)}")

    with working(worker, client):
        job = client.submit(quorla.call(total, [1, 2]))
        assert output(client, job) == "before after [2, 4]"
        assert client.info(job)["attempts_total"] > 1


def test_a_wait_is_no_result_of_gather_and_clean_up_steps_outlast_it(client: Client, worker: Worker) -> None:
    seen: list[Any] = []

    @worker.function
    async def tidy(what: Any, job: AsyncJob) -> None:
        seen.append(what)

    @worker.function
    async def gathers(_: None, job: AsyncJob) -> None:
        async def inner() -> None:
            seen.append(await asyncio.gather(job.ask("b"), return_exceptions=True))

        await job.call(tidy, "end", when="end")
        await job.call(double, 2, undo=tidy)
        try:
            seen.append(await asyncio.gather(job.ask("a"), inner(), return_exceptions=True))
        finally:
            seen.append(f"finally {job.waits}")

    @worker.function
    def catches(_: None, job: Job) -> str:
        try:
            return job.ask("c")
        except quorla.Waits:
            return "this does not count"

    with working(worker, client):
        job = client.submit(quorla.call(gathers))
        eventually(lambda: client.info(job)["phase"] == "waiting" and "b" in dict(steps(client, job)))
        client.cancel(job)
        assert client.wait(job, PATIENCE)["state"] == "cancelled"
        assert seen == ["finally True", {"input": 2, "result": 4}, "end"]
        job = client.submit(quorla.call(catches))
        answer(client, job, "c")
        assert client.result(job, timeout=PATIENCE) == "yes"


def test_tasks_find_their_own_steps_in_whatever_order_they_come(client: Client, worker: Worker) -> None:
    drawn: dict[str, set[uuid.UUID]] = {"a": set(), "bb": set()}

    @worker.function
    async def branches(_: None, job: AsyncJob) -> list[int]:
        async def branch(name: str) -> int:
            await job.ask(f"{name}?")
            drawn[name].add(await job.step("id", uuid.uuid4))
            doubled = await job.call(double, len(name))
            job.write(f"{name} ")
            await job.ask(f"{name} again")
            return doubled

        return list(await asyncio.gather(branch("a"), branch("bb")))

    with working(worker, client):
        job = client.submit(quorla.call(branches))
        for question in ("bb", "bb again", "a", "a again"):
            answer(client, job, question)
        assert client.result(job, timeout=PATIENCE) == [2, 4]
    assert [len(drawn["a"]), len(drawn["bb"]), len(drawn["a"] | drawn["bb"])] == [1, 1, 2]
    assert (len(steps(client, job)), output(client, job)) == (8, "bb a ")


def test_a_step_that_must_wait_does_not_interrupt_work_in_the_process(client: Client, worker: Worker) -> None:
    @worker.function
    async def both(_: None, job: AsyncJob) -> int:
        ended = asyncio.Event()

        async def delayed() -> None:
            await job.call(double, 1, delay="600ms")
            ended.set()

        await asyncio.gather(job.step("wait", ended.wait), delayed())
        return job.attempt

    with working(worker, client):
        assert client.call(both, timeout=PATIENCE) == 1


def test_a_failure_keeps_its_shape_through_many_levels_and_task_groups(client: Client, worker: Worker) -> None:
    @worker.function
    async def nest(depth: int, job: AsyncJob) -> None:
        step = job.call("nest", depth - 1) if depth else job.call(double, -1)
        if sys.version_info < (3, 11):
            await step
        else:
            async with asyncio.TaskGroup() as group:
                group.create_task(step)

    @worker.function
    def each(_: None, job: Job) -> list[Any]:
        ends = job.map(double, [1, -1], return_exceptions=True)
        with pytest.raises(quorla.JobNotSucceeded) as raised:
            job.step("parse", int, "x")
        return [end if isinstance(end, int) else end.failure.type for end in [*ends, raised.value]]

    with working(worker, client):
        error = failure_of(client, nest, 7, attempts=3)
        assert client.call(each, timeout=PATIENCE) == [2, "Failure", "ValueError"]
    failure = error.failure
    assert (failure.message, failure.code, failure.details) == ("negative", 42, {"number": -1})
    assert (failure.cause, failure.retry) == (("KeyError", "'sign'"), False)
    assert client.info(failure.job or "")["name"] == "double"


def test_cancelling_the_caller_cancels_the_job_and_its_task(client: Client, worker: Worker) -> None:
    begun: list[str] = []
    cancelled = threading.Event()

    @worker.function
    async def hang(_: None, job: AsyncJob) -> None:
        begun.append(job.id)
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            cancelled.set()
            raise

    async def call() -> None:
        async with quorla.AsyncClient.over(quorla.link.LoopLink(client.transport)) as caller:
            calling = asyncio.create_task(caller.call(hang))
            await asyncio.to_thread(eventually, lambda: begun)
            calling.cancel()
            assert (await caller.wait(begun[0], PATIENCE))["state"] == "cancelled"

    with working(worker, client):
        asyncio.run(call())
        assert cancelled.is_set()
        assert failure_of(client, hang, attempt_timeout="100ms").job["attempts"][-1]["outcome"] == "timed_out"


def test_recorded_steps_need_no_requests_and_those_left_out_are_named(
    client: Client, worker: Worker, caplog: Log, monkeypatch: pytest.MonkeyPatch
) -> None:
    paths: list[str] = []
    once = Link.once

    def noted(link: Link, node: str, method: str, path: str, *more: Any, **named: Any) -> Any:
        paths.append(path)
        return once(link, node, method, path, *more, **named)

    @worker.function(attempts=2, backoff="1h")
    async def twice(_: None, job: AsyncJob) -> int:
        is_first = not failed
        paths.clear()
        numbers = await job.map(double, range(5)) + [await job.step("size", abs, -number) for number in range(5)]
        if is_first:
            await job.call(double, 9, name="pay")
            failed.append(True)
            raise quorla.Failure("again", retry_after=0)
        return sum(numbers)

    failed: list[bool] = []
    monkeypatch.setattr(Link, "once", noted)
    with working(worker, client):
        assert client.call(twice, timeout=PATIENCE) == 30
    assert [path.partition("/steps")[2] for path in paths if "/steps" in path] == ["/left-out"]
    assert "has left out steps that an earlier attempt requested: pay" in caplog.text
    assert client.info("twice")["left_out_steps"] == ["pay"]


def test_steps_that_come_in_another_order_of_keys_differ(client: Client, worker: Worker) -> None:
    people = ["ann", "bob"]

    @worker.function
    async def charge_all(_: None, job: AsyncJob) -> None:
        for who in people:
            await job.call(double, 1, key=who)
        people.reverse()
        raise quorla.Failure("again", retry_after=0)

    with working(worker, client):
        job = client.submit(quorla.call(charge_all, attempts=2))
        eventually(lambda: "has stopped for a person" in (client.info(job)["reason"] or ""))
        client.cancel(job)


def test_threads_find_their_steps_in_any_order(client: Client, worker: Worker) -> None:
    orders, runs = [[1, 2], [3, 2, 1]], []

    def note(number: int) -> int:
        runs.append(number)
        return number

    @worker.function(attempts=2)
    def threaded(_: None, job: Job) -> list[int]:
        with ThreadPoolExecutor(3) as pool:
            # In the second attempt, the new step comes first, while the recorded ones are still to be claimed.
            if job.attempt > 1:
                return list(pool.map(lambda number: job.call(double, job.step("note", note, number)), orders[1]))
            for number in orders[0]:
                pool.submit(lambda one: job.call(double, job.step("note", note, one)), number).result()
        raise quorla.Failure("again", retry_after=0)

    with working(worker, client):
        assert client.call(threaded, timeout=PATIENCE) == [6, 4, 2]
    assert runs == [1, 2, 3]


@pytest.mark.slow
def test_calls_with_one_key_keep_their_order(client: Client, worker: Worker) -> None:
    seen: list[int] = []

    @worker.function
    async def note(number: int, job: AsyncJob) -> None:
        seen.append(number)

    @worker.function
    async def notes(_: None, job: AsyncJob) -> None:
        await job.map(note, range(600, 610), key="k")
        await asyncio.gather(*(job.call(note, number, key="k") for number in range(610, 620)))

    with working(worker, client):
        for job in client.submit_many(quorla.call(note, number, key="k") for number in range(600))[99::100]:
            client.wait(str(job), PATIENCE)
        client.call(notes, timeout=PATIENCE)
    assert seen == list(range(620))


def test_descriptions_and_defaults_reach_the_cluster(client: Client, worker: Worker) -> None:
    runs: list[datetime.date] = []

    @worker.function(typed=True, queue="days", attempts=3, cache="1h")
    def next_day(day: datetime.date, job: Job) -> datetime.date:
        """The day after."""
        runs.append(day)
        return day + datetime.timedelta(1)

    for number in range(998):
        worker.function(f"f{number}")(lambda value, _job: value)
    day = datetime.date(2027, 2, 28)
    with working(worker, client):
        assert client.call(next_day, day) == datetime.date(2027, 3, 1)
        assert (client.call("next_day", day), len(runs), client.info("next_day")["queue"]) == ("2027-03-01", 1, "days")
        client.call(next_day, day, queue="default", no_cache=True)
        assert (len(runs), client.info("next_day")["queue"]) == (2, "default")
        burst = [client.submit(quorla.call("f997", wait, key="b", debounce=wait)) for wait in ("1h", "0s")]
        assert [client.wait(job, PATIENCE)["state"] for job in burst] == ["cancelled", "succeeded"]
    shown = json.dumps(client.ask("GET", "/v1/functions/next_day"))
    assert "The day after." in shown
    assert '"format": "date"' in shown
    changed = Worker(client)
    changed.function("next_day", cache="1h")(lambda _day, _job: "other source")
    with working(changed, client):
        assert client.call("next_day", day) == "other source"


def test_a_worker_has_its_own_hash_although_other_code_is_described_as_it_starts(
    client: Client, worker: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    def new(_value: None, _job: Job) -> str:
        return "new"

    other = Worker(client)
    rival = other.function("raced", cache="1h")(new)
    worker.function("raced", cache="1h")(lambda _value, _job: f"old {uuid.uuid4()}")

    async def describe_both(link: Link, node: str, functions: list[dict[str, Any]]) -> None:
        await describe(link, node, functions)
        await describe(link, node, [offer_of(rival).description()])

    with monkeypatch.context() as patched:
        patched.setattr("quorla.session.describe", describe_both)
        with working(worker, client):
            assert client.call("raced") == client.call("raced")
    with working(other, client):
        assert client.call("raced") == "new"


def test_another_schema_under_the_same_version_is_refused(client: Client, worker: Worker) -> None:
    async def of_number(_: int, job: AsyncJob) -> None: ...
    async def of_text(_: str, job: AsyncJob) -> None: ...

    other = Worker(client)
    worker.function("versioned", "1")(of_number)
    other.function("versioned", "1")(of_text)
    with working(worker, client), pytest.raises(quorla.Refused, match="schema_differs"):
        other.run()


def test_a_function_goes_on_as_a_new_job_and_knows_its_run(client: Client, worker: Worker, caplog: Log) -> None:
    @worker.function
    async def grow(number: int, job: AsyncJob) -> int:
        if number < 8:
            job.continue_as(await job.call(double, number))
        return number

    @worker.function
    def nightly(_: None, job: Job) -> list[Any]:
        ran = job.run(["/bin/sh", "-c", "echo no; exit 3"], working_directory="/", check=False)
        return [job.params, job.due and job.due.date(), ran, ran.exit_code]

    client.apply_definition({"name": "night", "params": {"region": "eu"}, "job": quorla.call(nightly, backoff="5s")})
    assert "there is only one attempt" in caplog.text
    with working(worker, client):
        assert client.call(grow, 1, timeout=PATIENCE) == 8
        run = client.start_run("night", params={"region": "us"}, due=datetime.date(2027, 1, 2))
        assert client.result(run, timeout=PATIENCE) == [{"region": "us"}, "2027-01-02", "no\n", 3]


def test_the_worker_of_the_readme_runs_as_shown(client: Client) -> None:
    section = (Path(__file__).parents[1] / "README.md").read_text().split("\n## Functions\n")[1]
    shown: dict[str, Any] = {"__name__": "shown"}
    exec(section.split("```")[1].removeprefix("python"), shown)
    shown["worker"]._client = client
    with working(shown["worker"], client):
        assert client.call("report", ["to be", "or not"], timeout=PATIENCE).startswith("4 words in report ")


def test_an_ended_call_is_freed_without_the_garbage_collector(client: Client, worker: Worker) -> None:
    parts: list[weakref.ref[Any]] = []

    @worker.function
    async def freed(_: None, job: AsyncJob) -> None:
        runner = job._runner
        parts.extend(map(weakref.ref, [job, runner, runner.order, runner.waiting, runner.defaults]))
        await job.step("text", str, 1)

    gc.disable()
    try:
        with working(worker, client):
            client.call(freed, timeout=PATIENCE)
        assert [part() for part in parts] == [None] * 5
    finally:
        gc.enable()
