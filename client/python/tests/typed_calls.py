"""What type checkers infer for calls and steps. It never runs: mypy and pyright read it, and both report an `ignore`
that is not needed.
"""
# pyright: reportUnnecessaryTypeIgnoreComment=true
# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

import asyncio
import uuid
from typing import Any, Union

from typing_extensions import assert_type

import quorla

worker = quorla.Worker()


@worker.function(attempts=3, timeout="30s")
async def spell(number: int, job: quorla.AsyncJob) -> str:
    return str(number)


@worker.function
def count(text: str, job: quorla.Job) -> int:
    return len(text)


@worker.task(attempts=3, unique=True)
def charge(user: int, cents: int, *, currency: str = "EUR") -> str:
    return f"{user}: {cents} {currency}"


@worker.task
async def fetch(job: quorla.AsyncJob, page: int) -> int:
    assert_type(await charge.step(job, page, 500), str)
    assert_type(await charge.asubmit(1, 500), quorla.JobId)
    assert_type(await ping(), bool)
    return page


@worker.task(every="5m")
async def ping() -> bool:
    return True


@worker.task
def bill(job: quorla.Job, users: list[int]) -> list[str]:
    assert_type(fetch.step(job, 1), int)
    return charge.map(job, users, users)


@worker.task
def without_hints(user, cents):
    return user + cents


def tasks() -> None:
    assert_type(charge.submit(1, 500, currency="USD"), quorla.JobId)
    assert_type(charge.using(delay="5m").call(1, cents=500), str)
    assert_type(charge(1, 500), str)
    assert_type(fetch.call(1), int)
    assert_type(bill.call([1]), list[str])
    without_hints.submit(1, 500)
    charge.submit(1)  # type: ignore
    charge.submit(1, "500")  # type: ignore
    charge.submit(1, 500, curency="USD")  # type: ignore
    charge.using(attempts="many")  # type: ignore
    fetch.submit("one")  # type: ignore


async def awaited(job: quorla.AsyncJob, client: quorla.AsyncClient) -> None:
    assert_type(await job.call(spell, 1, undo=count, attempts=2), str)
    assert_type(await job.call(count, "a"), int)
    assert_type(await job.call("any", 1), Any)
    assert_type(await job.call(spell, 1, when="end"), None)
    assert_type(await job.map(spell, [1]), list[str])
    assert_type(await job.map(count, ["a"], return_exceptions=True), list[Union[int, quorla.JobNotSucceeded]])
    assert_type(await job.step("id", uuid.uuid4), uuid.UUID)
    assert_type(await job.step("here", spell, 1, job), str)
    assert_type(await asyncio.create_task(job.call(spell, 1)), str)
    assert_type(await asyncio.gather(job.call(spell, 1), job.call(count, "a")), tuple[str, int])
    assert_type(await client.call(spell, 1), str)
    await job.call(spell, "one")  # type: ignore
    await job.map(count, [1])  # type: ignore
    await job.call(spell, 1, attempts="many")  # type: ignore


def blocking(job: quorla.Job, client: quorla.Client) -> None:
    assert_type(job.call(spell, 1), str)
    assert_type(job.call(count, "a"), int)
    assert_type(job.map(spell, [1]), list[str])
    assert_type(job.step("id", uuid.uuid4), uuid.UUID)
    assert_type(client.call(count, "a", timeout=5), int)
    assert_type(client.submit(["true"], memory="1GiB"), quorla.JobId)
    assert_type(next(client.list(state="failed")), quorla.JobSummary)
    job.call(count, 1)  # type: ignore
    client.call(spell, "one")  # type: ignore
    client.info(1)  # type: ignore
