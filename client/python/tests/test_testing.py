"""What only `quorla.testing.Cluster` does: its clock, fakes and replays. The rest is in test_behaviour.py."""

from __future__ import annotations

import asyncio
import uuid
from datetime import date, timedelta
from decimal import Decimal
from typing import Any

import behaviours as functions
import pytest
from behaviours import effects, note, script, worker

import quorla
from quorla.testing import Cluster, Exit, Stuck


@pytest.fixture
def cluster() -> Cluster:
    effects.clear()
    return Cluster(worker)


def test_a_function_begins_again_after_each_kind_of_step() -> None:
    own, reached = quorla.Worker(), []

    @own.function
    def flow(_: None, job: quorla.Job) -> Any:
        reached.append(0)
        job.publish("begun", 1)
        steps: Any = [(job.step, "a", int), (job.call, "b"), (job.run, ["c"]), (job.sleep, "30d")]
        for request, *arguments in steps:
            request(*arguments)
            reached[-1] += 1
        return [job.attempt, job.params]

    cluster = Cluster(own, params={"region": "eu"})
    cluster.fake("b")
    cluster.fake("c")
    assert cluster.run(flow).result == [1, {"region": "eu"}]
    assert (reached, cluster.elapsed, cluster.events) == ([0, 0, 1, 2, 3, 4], timedelta(days=30), [("begun", 1)])


def test_time_passes_only_as_far_as_the_test_says(cluster: Cluster) -> None:
    run = cluster.start(note, "a!!", attempts=3, backoff="1h", backoff_max="1d", delay="1d")
    for time, attempts in (("23h", 0), ("1h", 1), ("179m", 2), ("1m", 3)):
        cluster.advance(time)
        assert len(effects) == attempts
    assert run.state == "succeeded"


def test_a_job_that_waits_too_long_cleans_up(cluster: Cluster) -> None:
    run = cluster.run(script, [{"value": "alarm", "when": "failure"}, {"question": "Go?"}], job_timeout="7d")
    assert (run.state, effects, cluster.elapsed) == ("deadline_exceeded", ["alarm"], timedelta(days=7))


def test_a_cached_result_expires(cluster: Cluster) -> None:
    for _ in range(3):
        cluster.run(note, "a", cache="3d")
        cluster.advance("2d")
    assert effects == ["a", "a"]


def test_a_fake_gives_its_outcomes_in_order_and_must_fit_the_hint(cluster: Cluster) -> None:
    async def later(word: str) -> str:
        return word * 2

    fake = cluster.fake(note, quorla.Failure("busy", retry_after="5m"), "first", later)
    assert cluster.run(script, [{"value": word, "attempts": 2} for word in "abc"]).result == ["first", "bb", "cc"]
    assert (fake.calls, effects, cluster.elapsed) == (list("aabc"), [], timedelta(minutes=5))
    cluster.fake(note, 7)
    with pytest.raises(quorla.JobNotSucceeded, match="result: expected a Unicode string, not 7"):
        cluster.client.call(note, "a")


def test_a_faked_local_step_does_not_run(cluster: Cluster) -> None:
    cluster.fake("reference", uuid.UUID(int=7))
    assert cluster.run(functions.ticket, date.min).result.reference == uuid.UUID(int=7)
    cluster.fake("work", TimeoutError, 5)
    assert (cluster.run(functions.local_failure).result, effects[-1]) == (5, "first")


def test_a_faked_command_has_an_exit_code_and_files(cluster: Cluster) -> None:
    fake = cluster.fake("sh", Exit(1, "faked ", {"out/log": "red"}))
    made = cluster.run(functions.review, cluster.put_files({})).result
    assert ([file.text() for file in made.glob()], fake.calls[0][:2]) == (["red", "faked 1 []"], ["sh", "-c"])


def test_prepared_answers_get_the_details_and_must_be_allowed(cluster: Cluster) -> None:
    ask = {"question": "Go?", "details": {"say": "no"}, "answers": ["yes", "no"]}
    cluster.answer("Go?", "yes", lambda details: details["say"], "maybe")
    assert cluster.run(script, [ask, ask]).result == ["yes", "no"]
    with pytest.raises(quorla.Refused, match="'maybe' is not one of"):
        cluster.run(script, [ask])


@pytest.mark.parametrize(
    ("step", "cure"),
    [
        ({"question": "Go?"}, "cluster.answer('Go?', ...)"),
        ({"function": "other"}, "cluster.fake('other', ...)"),
        ({"command": ["./deploy.sh"]}, "cluster.fake('deploy.sh', ...)"),
    ],
)
def test_a_test_that_would_hang_says_what_is_missing(cluster: Cluster, step: Any, cure: str) -> None:
    waits: Any = (cluster.run, cluster.client.call)
    for wait in waits:
        with pytest.raises(Stuck) as raised:
            wait(script, [step])
        assert cure in str(raised.value)


def test_a_command_that_needs_a_sandbox_never_runs_on_this_machine() -> None:
    own = quorla.Worker()

    @own.function
    def check(options: dict[str, Any], job: quorla.Job) -> str:
        return job.run([] if "image" in options else ["true"], **options)

    cluster = Cluster(own, run_commands=True)
    networks = [{"network": network} for network in ("none", [], ["pypi.org"])]
    for options in ({"sandbox": True}, *networks, {"image": "acme/tool:7"}):
        with pytest.raises(Stuck, match="needs a sandbox"):
            cluster.run(check, options)
    cluster.fake("tool:7", "faked")
    assert cluster.run(check, {"image": "acme/tool:7"}).result == "faked"


def test_an_endless_loop_fails_the_test_and_can_be_cancelled(cluster: Cluster) -> None:
    run = cluster.start(functions.count_down, -1)
    with pytest.raises(Stuck, match="endless loop"):
        run.wait()
    run.cancel()
    assert run.state == "cancelled"


def test_it_works_in_an_async_test_and_shows_the_state(cluster: Cluster) -> None:
    async def test() -> None:
        cluster.run(functions.remember, "a", key="ann")

    asyncio.run(test())
    assert cluster.state(functions.remember, "ann") == {"words": ["a"]}


def test_what_it_does_not_simulate_is_refused(cluster: Cluster) -> None:
    with pytest.raises(quorla.Refused, match="DevCluster"):
        cluster.client.start_run("etl")


def test_a_job_waits_for_the_next_day_of_its_budget(cluster: Cluster) -> None:
    run = cluster.start(functions.buy, ["3", "3"], budget="5/day:wait")
    cluster.advance("23h")
    assert run.cost == 3
    cluster.advance("1h")
    assert (run.result, run.cost) == ([], Decimal(6))
