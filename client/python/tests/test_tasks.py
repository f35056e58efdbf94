"""Tasks: functions with any arguments."""

from __future__ import annotations

import asyncio
import datetime
import json
from decimal import Decimal
from typing import Any

import pytest

import quorla
from quorla.testing import Cluster

worker = quorla.Worker()
DAY = datetime.date(2030, 1, 31)


@worker.task(attempts=2)
def charge(user: int, amount: Decimal, *, currency: str = "EUR") -> tuple[int, Decimal, str]:
    """Takes money."""
    return user, amount * 2, currency


@worker.task
def every_kind(first: int, /, self: int = 2, third: int = 3, *days: datetime.date, **named: Decimal) -> str:
    return repr((first, self, third, days, named))


@worker.task
def nothing(limit: int = 7) -> int:
    return limit


@worker.task
def bill(job: quorla.Job, users: list[int]) -> list[Decimal]:
    first = charge.step(job, 0, Decimal(5))
    return [amount for _, amount, _ in [first, *charge.map(job, users, map(Decimal, users))]]


@worker.task
async def relay(job: quorla.AsyncJob, limit: int) -> int:
    return await nothing.step(job, limit)


@worker.task
def hire(job: str) -> str:
    return job


def test_arguments_and_results_keep_their_types() -> None:
    cluster = Cluster(worker)
    job = charge.submit(1, Decimal("2.50"), currency="USD")
    assert cluster.client.result(job, of=charge) == (1, Decimal(5), "USD")
    assert charge.call(1, Decimal(1)) == charge(1, Decimal(1)) == (1, Decimal(2), "EUR")
    assert every_kind.call(1, third=4) == every_kind(1, third=4)
    assert every_kind.call(1, 5, 6, DAY, tip=Decimal(1)) == every_kind(1, 5, 6, DAY, tip=Decimal(1))
    assert hire.call("cook") == "cook"
    assert asyncio.run(relay.acall(3)) == 3
    assert cluster.client.result(asyncio.run(nothing.asubmit())) == 7


def test_the_input_has_the_names_of_the_arguments() -> None:
    request = charge.request(1, Decimal(5))
    assert request == charge.request(amount=Decimal(5), user=1)
    assert json.loads(request["stdin"]) == {"user": 1, "amount": "5"}
    assert nothing.request()["stdin"] == "null"
    described = worker.offers["charge"].description()
    assert described["description"] == "Takes money."
    assert described["input_schema"]["required"] == ["user", "amount"]
    assert described["source"] != worker.offers["nothing"].description()["source"]


def test_a_task_with_a_job_has_steps() -> None:
    cluster = Cluster(worker)
    assert bill.call([1, 2]) == [10, 2, 4]
    fake = cluster.fake(charge, (0, Decimal(9), "EUR"))
    assert bill.call([1]) == [9, 9]
    assert fake.calls == [{"user": 0, "amount": 5}, {"user": 1, "amount": 1}]
    with pytest.raises(TypeError, match="needs a job"):
        bill([1])


def test_options_apply_to_one_use() -> None:
    client = Cluster(worker).client
    assert client.info(nothing.using(queue="slow").using(priority=1).submit())["queue"] == "slow"
    assert client.info(nothing.submit())["queue"] == "default"


def test_wrong_arguments_are_refused() -> None:
    cluster = Cluster(worker)
    unchecked: Any = charge
    with pytest.raises(TypeError, match=r"call the task charge: missing .* 'amount'"):
        unchecked.submit(1)
    with pytest.raises(quorla.InvalidValue, match=r"input\.user: expected"):
        unchecked.submit("one", Decimal(1))
    failure = cluster.run("charge", {"user": 1, "amount": "1", "curency": "USD"}).failure
    assert failure and "has no parameter curency" in str(failure) and failure.code == 65
    with pytest.raises(TypeError, match="only as the first parameter"):
        quorla.Worker().task("late")(lambda order, job: None)


def test_a_schedule_needs_a_function_without_arguments() -> None:
    own = quorla.Worker()
    with pytest.raises(TypeError, match="so day needs a default"):
        own.task("report", every="5m")(lambda day: None)
    with pytest.raises(TypeError, match="needs either"):
        own.task(timezone="Europe/Berlin")

    @own.function(schedule="0 3 * * *")
    async def tidy(days: int, job: quorla.AsyncJob) -> None:
        pass

    with pytest.raises(TypeError, match="tidy has a schedule, which calls it with None"):
        Cluster(own)
