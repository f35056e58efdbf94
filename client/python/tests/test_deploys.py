"""Jobs that wait while their code changes: types with new or generated defaults, and versions of a function."""

import asyncio
import dataclasses
import datetime
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Callable, Optional

import pydantic
import pytest
from cluster import Cluster
from working import answer, eventually, steps, working

import quorla
from quorla import testing

ORDER = {"amount": 40, "items": [{"name": "tea"}]}
Fields = dict[str, tuple[Any, Any]]
"""The type of each field, and its default or the factory of that."""
Kind = Callable[[str, Fields], Any]


def model(name: str, fields: Fields) -> Any:
    described: Any = {
        key: (hint, pydantic.Field(default_factory=default) if callable(default) else default)
        for key, (hint, default) in fields.items()
    }
    return pydantic.create_model(name, **described)


def dataclass(name: str, fields: Fields) -> Any:
    def field(default: Any) -> Any:
        return dataclasses.field(default_factory=default) if callable(default) else dataclasses.field(default=default)

    return dataclasses.make_dataclass(name, [(key, hint, field(default)) for key, (hint, default) in fields.items()])


def order_type(kind: Kind, of_item: Optional[Fields] = None, **more: tuple[Any, Any]) -> Any:
    item = kind("Item", {"name": (str, ""), **(of_item or {})})
    return kind("Order", {"amount": (int, 0), "items": (list[item], list), **more})  # type: ignore[valid-type]


def gained(kind: Kind) -> Any:
    more = {"note": (str, "none"), "tags": (list[str], list), "trace": (uuid.UUID, uuid.uuid4)}
    return order_type(kind, {"gift": (bool, False)}, **more)


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as started:
        yield started


@pytest.fixture
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


def shop(client: Optional[quorla.Client], hint: Any, charged: list[Any], **change: Any) -> quorla.Worker:
    """Charges an order in several kinds of steps, asks, and returns the order."""
    worker = quorla.Worker(client)

    @worker.function
    async def order(value: hint, job: quorla.AsyncJob) -> Any:
        for name, changed in change.items():
            setattr(value, name, changed)
        await asyncio.gather(job.call("charge", value), job.step("note", lambda *_: 1, [value], "x"))
        await job.ask("Ship?", value)
        return value

    worker.function("charge")(lambda value, _: charged.append(value))
    return worker


def across(client: quorla.Client, before: quorla.Worker, later: quorla.Worker, value: Any = ORDER) -> Any:
    """Starts a job with one worker, answers its question, and lets the other worker end it."""
    with working(before, client):
        job = client.submit(quorla.call("order", value))
        eventually(lambda: "Ship" in dict(steps(client, job)) and client.info(job)["phase"] == "waiting")
    with working(later, client):
        answer(client, job, "Ship")
        return client.result(job)


@pytest.mark.parametrize("kind", [model, dataclass])
def test_a_type_that_gains_fields_with_defaults_leaves_recorded_steps_as_they_are(
    client: quorla.Client, kind: Kind
) -> None:
    charged: list[Any] = []
    result = across(client, shop(client, order_type(kind), charged), shop(client, gained(kind), charged))
    assert (charged, result["note"]) == ([ORDER], "none")


@pytest.mark.parametrize("kind", [model, dataclass])
@pytest.mark.parametrize("change", [{"amount": 41}, {"note": "other"}, {"tags": ["new"]}], ids=str)
def test_a_changed_value_still_differs(client: quorla.Client, kind: Kind, change: dict[str, Any]) -> None:
    with working(shop(client, order_type(kind), []), client):
        job = client.submit(quorla.call("order", ORDER))
        eventually(lambda: "Ship" in dict(steps(client, job)) and client.info(job)["phase"] == "waiting")
    with working(shop(client, gained(kind), [], **change), client):
        answer(client, job, "Ship")
        eventually(lambda: f".{next(iter(change))} was" in str(client.questions(job)))
        client.cancel(job)


def test_a_retry_with_a_type_that_has_gained_fields_repeats_no_step(client: quorla.Client) -> None:
    charged: list[Any] = []
    with working(shop(client, order_type(model), charged), client):
        job = client.submit(quorla.call("order", ORDER))
        eventually(lambda: "Ship" in dict(steps(client, job)))
        client.cancel(job)
        client.wait(job)
    with working(shop(client, gained(model), charged), client):
        retry = client.retry(job)
        eventually(lambda: dict(steps(client, retry)).get("Ship") != "cancelled")
        answer(client, retry, "Ship")
        assert (client.result(retry)["note"], charged) == ("none", [ORDER])


@pytest.mark.parametrize("kind", [model, dataclass])
def test_all_steps_and_attempts_see_the_same_generated_default(client: quorla.Client, kind: Kind) -> None:
    now = (datetime.datetime, lambda: datetime.datetime.now(datetime.timezone.utc))
    hint = order_type(kind, {"id": (uuid.UUID, uuid.uuid4)}, at=now)
    charged: list[Any] = []
    assert [across(client, shop(client, hint, charged), shop(client, hint, charged))] == charged

    in_memory = testing.Cluster(shop(None, hint, charged))
    in_memory.answer("Ship?", "yes")
    run = in_memory.run("order", ORDER)
    assert (run.result, len(run.steps)) == (charged[1], 3)
    assert charged[0]["items"] != charged[1]["items"]


def test_an_export_is_replayed_with_its_generated_defaults_and_with_new_ones(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    ids: Any = {"id": (uuid.UUID, uuid.uuid4)}
    with working(shop(client, order_type(model, **ids), []), client):
        job = client.submit(quorla.call("order", ORDER))
        eventually(lambda: "Ship" in dict(steps(client, job)))
        (tmp_path / "order.json").write_text(cluster.quorla("job", "export", job))
        client.cancel(job)
        client.wait(job)
    later = order_type(model, **ids, note=(str, "none"), trace=(uuid.UUID, uuid.uuid4))
    assert len(testing.Cluster(shop(None, later, [])).replay(tmp_path / "order.json").steps) == 3
    with pytest.raises(AssertionError, match="first differs"):
        testing.Cluster(shop(None, later, [], amount=41)).replay(tmp_path / "order.json")


class Charge(pydantic.BaseModel):
    amount: int
    id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)


class Account(Charge):
    secret: pydantic.SecretStr = pydantic.Field(default_factory=lambda: pydantic.SecretStr("kept"))


def cashier(client: Optional[quorla.Client], seen: list[str]) -> quorla.Worker:
    worker = quorla.Worker(client)

    @worker.function
    async def order(given: Account, job: quorla.AsyncJob) -> list[str]:
        made = Charge(amount=1)
        await asyncio.gather(job.call(charge, made), job.call(charge, made, name="again"))
        await job.call(charge, {"amount": 2})  # type: ignore[arg-type]
        await job.ask("Ship?")
        await job.call(charge, made)
        return [str(made.id), given.secret.get_secret_value()]

    @worker.function
    async def charge(value: Charge, _job: quorla.AsyncJob) -> None:
        seen.append(str(value.id))

    return worker


def test_a_model_that_the_function_makes_gets_its_recorded_defaults_back(client: quorla.Client) -> None:
    real: list[str] = []
    faked: list[str] = []
    in_memory = testing.Cluster(cashier(None, faked))
    in_memory.answer("Ship?", "yes")
    for seen, (made, secret) in [
        (real, across(client, cashier(client, real), cashier(client, real), {"amount": 0})),
        (faked, in_memory.run("order", {"amount": 0}).result),
    ]:
        assert ([one == made for one in seen], secret) == ([True, True, False, True], "kept")


def test_only_the_worker_of_an_attempt_gets_the_inputs_of_its_steps(cluster: Cluster, client: quorla.Client) -> None:
    other = quorla.Client(cluster.url, cluster.quorla("token", "create", "--role", "worker").strip())
    worker = quorla.Worker(client)

    @worker.function
    def inputs(_: None, job: quorla.Job) -> Any:
        job.step("note", str, "private")
        asked = ("POST", f"/v1/jobs/{job.id}/steps/replay", {"fence": job.fence, "with_inputs": True})
        with pytest.raises(quorla.Refused, match="only the worker"):
            other.ask(*asked)
        return [step["input"] for step in client.ask(*asked)["steps"]]

    with working(worker, client):
        assert client.call("inputs") == ['"private"']


def with_versions(client: Optional[quorla.Client], *versions: Optional[str]) -> quorla.Worker:
    worker = quorla.Worker(client)
    worker.function("ready")(lambda *_: None)
    for version in versions:

        def order(asks: bool, job: quorla.Job, own: Optional[str] = version) -> Any:
            if not asks:
                return own
            job.ask("Ship?")
            return [own, job.call("order", False), job.call("order", False, version="1")]

        worker.function("order", version)(order)
    return worker


@pytest.mark.parametrize("first", [None, "1"])
def test_a_job_continues_on_the_version_of_its_function_that_it_began_with(
    client: quorla.Client, first: Optional[str]
) -> None:
    later = with_versions(client, None, "1", "2")
    assert across(client, with_versions(client, first), later, True) == [first, "2", "1"]


def test_a_cluster_in_memory_has_all_versions_and_each_is_offered_once() -> None:
    in_memory = testing.Cluster(with_versions(None, None, "1", "2"))
    in_memory.answer("Ship?", "yes")
    assert in_memory.client.call("order", True, version="1") == ["1", "2", "1"]
    with pytest.raises(ValueError, match="offered twice"):
        with_versions(None, "1", "2", "1")
