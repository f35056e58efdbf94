"""The outbox, with SQLAlchemy and SQLite: what becomes of a row after each answer of a cluster."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import sqlalchemy as sql
from cluster import Cluster as RealCluster
from node import Answer, Asked, Node, problem
from sqlalchemy.orm import Session
from working import eventually

import quorla
from quorla import outbox as rules
from quorla.sqlalchemy import Outbox
from quorla.testing import Cluster

ACCEPTED, FOUND, LOST = "accepted", Answer({}), None
MISSING, TOO_OLD = problem(404, "not_found"), problem(400, "submit_is_too_old")
CONFLICT = problem(409, "idempotency_conflict")


class Site:
    """An application with a database."""

    def __init__(self, engine: sql.Engine, client: quorla.Client | None = None) -> None:
        metadata = sql.MetaData()
        self.engine = engine
        self.outbox = Outbox(engine, metadata, client)
        metadata.create_all(engine)

    def submit(self, job: dict[str, Any]) -> str:
        with self.outbox.testing(), self.engine.begin() as connection:
            return self.outbox.submit(connection, job)

    def rows(self) -> list[Any]:
        with self.engine.begin() as connection:
            return list(connection.execute(sql.select(self.outbox.table).order_by("created_us")))

    def change(self, **columns: Any) -> None:
        with self.engine.begin() as connection:
            connection.execute(sql.update(self.outbox.table).values(columns))

    def forward(self) -> None:
        try:
            while self.outbox._forwarder.forward():
                pass
        except quorla.NotNow:
            pass


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[sql.Engine]:
    engine = sql.create_engine(f"sqlite:///{tmp_path}/shop.db", connect_args={"timeout": 60})
    yield engine
    engine.dispose()


@pytest.fixture(autouse=True)
def one_try(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each answer decides at once, and only the test makes a row due again."""
    monkeypatch.setattr(rules, "PATIENCE", 0)
    monkeypatch.setattr(rules, "ANSWER_WITHIN", 60)
    monkeypatch.setattr(rules, "RETRY_AFTER_MS", 3_600_000)


def accepted(asked: Asked) -> Answer:
    return Answer({"job_id": asked.path.partition("?id=")[2], "existing": False}, 201)


@pytest.mark.parametrize(
    ("sends", "answers", "methods", "left"),
    [
        (0, [ACCEPTED], "POST", None),
        (0, [LOST], "POST", ("waiting", 1)),
        (0, [problem(503, "no_quorum")], "POST", ("waiting", 0)),
        (0, [problem(403, "quota_exceeded")], "POST", ("waiting", 0)),
        (0, [problem(401, "unauthorized")], "POST", ("waiting", 0)),
        (0, [problem(400, "request_is_from_the_future")], "POST", ("waiting", 0)),
        (0, [problem(400, "invalid_request")], "POST", ("refused", 0)),
        (0, [Answer({"job_id": "other", "existing": True})], "POST", ("forwarded", 1)),
        (0, [TOO_OLD, ACCEPTED], "POST POST", ("forwarded", 1)),
        (1, [FOUND], "GET", None),
        (1, [LOST], "GET", ("waiting", 1)),
        (1, [MISSING, ACCEPTED], "GET POST", None),
        (1, [MISSING, CONFLICT, FOUND], "GET POST GET", None),
        (1, [MISSING, TOO_OLD, MISSING], "GET POST GET", ("refused", 1)),
    ],
)
def test_a_row_is_deleted_only_when_its_job_exists_and_gets_a_new_id_only_if_it_was_never_sent(
    engine: sql.Engine, sends: int, answers: list[Any], methods: str, left: tuple[str, int] | None
) -> None:
    script = iter(answers)

    def answer(asked: Asked) -> Answer | None:
        said: Answer | None = accepted(asked) if (it := next(script)) == ACCEPTED else it
        return said

    with Node(answer) as node:
        site = Site(engine, quorla.Client(node.url, "token"))
        job = site.submit(quorla.call("charge", 1))
        site.change(sends=sends)
        site.forward()
    assert " ".join(asked.method for asked in node.asked) == methods
    assert not any("idempotency-key" in asked.headers for asked in node.asked)
    assert [job in asked.path for asked in node.asked] == [True] * (len(answers) - 1) + [methods != "POST POST"]
    states = [
        ("forwarded" if row.request is None else "refused" if row.due_ms is None else "waiting", row.sends)
        for row in site.rows()
    ]
    assert states == ([left] if left else [])


def test_a_row_that_waits_holds_up_only_those_with_its_key(engine: sql.Engine) -> None:
    with Node(lambda asked: problem(503, "no_quorum") if asked.json["stdin"] == "1" else accepted(asked)) as node:
        site = Site(engine, quorla.Client(node.url, "token"))
        jobs = [site.submit(quorla.call("charge", number, key=key)) for number, key in enumerate("aaab")]
        site.forward()
    assert [(row.id, row.sends) for row in site.rows()] == [(jobs[1], 0), (jobs[2], 0)]


def test_a_process_whose_claim_was_taken_over_does_not_change_the_row(engine: sql.Engine) -> None:
    def answer(_: Asked) -> Answer:
        site.change(claim="of another process", sends=2)
        return TOO_OLD

    with Node(answer) as node:
        site = Site(engine, quorla.Client(node.url, "token"))
        job = site.submit(quorla.call("charge"))
        site.outbox._forwarder.forward()
    assert [(row.job_id, row.sends) for row in site.rows()] == [(job, 2)]


def test_a_real_cluster_gets_one_job_for_a_commit_and_none_for_a_rollback(
    engine: sql.Engine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rules, "RETRY_AFTER_MS", 50)
    with RealCluster() as cluster, quorla.Client(cluster.url, cluster.token) as client:
        site = Site(engine, client)
        with Session(engine) as session:
            site.outbox.submit(session, quorla.call("charge", "rolled back"))
            session.rollback()
            job = site.outbox.submit(session, quorla.call("charge", "committed"))
            row = session.execute(sql.select(site.outbox.table)).one()._asdict()
            session.commit()
        eventually(lambda: not site.rows())
        # As if its process had died before it could delete the row.
        with engine.begin() as connection:
            connection.execute(sql.insert(site.outbox.table).values({**row, "sends": 1}))
        site.forward()
        eventually(lambda: not site.rows())
        assert [one["id"] for one in client.list()] == [job]
        assert client.input(job) == "committed"


def test_functions_see_the_transaction_of_a_test_in_its_thread(engine: sql.Engine) -> None:
    worker, site, threads = quorla.Worker(), Site(engine), set()

    with site.outbox.testing(), Session(engine) as session:

        @worker.function
        def count(_: None, job: quorla.Job) -> Any:
            threads.add(threading.current_thread())
            return session.scalar(sql.text("select count(*) from orders"))

        @worker.function
        def report(_: None, job: quorla.Job) -> Any:
            return [*job.map(count, [None, None]), cluster.client.call(count)]

        cluster = Cluster(worker, same_thread=True)
        job = site.outbox.submit(session, quorla.call(report))
        session.execute(sql.text("create table orders as select 1"))
        site.outbox.forward(session, cluster.client)
        assert not threads
        assert cluster.client.result(job) == [1, 1, 1]
        assert cluster.run(count).result == asyncio.run(cluster.async_client.call(count)) == 1
    assert threads == {threading.current_thread()}
    assert not site.rows()
