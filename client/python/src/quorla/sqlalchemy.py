"""The transactional outbox for SQLAlchemy 2: a job is submitted exactly if its transaction commits."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import sqlalchemy as sql
from sqlalchemy.orm import Session, scoped_session

from quorla import carried, jobs
from quorla.client import Client
from quorla.connected import Connected
from quorla.middleware import Around
from quorla.outbox import TABLE, Changes, Forwarder, Row, new_row

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = ["Outbox"]


class Outbox:
    """Adds the table `quorla_outbox` to `metadata`, and forwards its rows through `engine`. Without a client, the first
    row finds the cluster like `Client.from_env`.
    """

    def __init__(self, engine: sql.Engine, metadata: sql.MetaData, client: Connected | None = None) -> None:
        self.table = _table(metadata)
        """Its rows with an `error` and without `due_ms` were refused."""
        self._client = client
        self._forwarder = Forwarder(_Rows(self.table, engine), lambda: client or Client.from_env())
        self._is_manual = False

    def submit(
        self,
        transaction: Session | scoped_session[Any] | sql.Connection,
        job: Sequence[str] | dict[str, Any],
        **options: Unpack[jobs.Options],
    ) -> str:
        """Writes the job in this transaction, and returns its id. It does not contact the cluster. With asyncio:
        `await session.run_sync(outbox.submit, job)`.
        """
        one = [copy.deepcopy(carried.with_current_context(jobs.request(job, **options)))]
        with Around(self._client.transport.middleware if self._client else (), one):
            row = new_row(*one)
            transaction.execute(sql.insert(self.table).values(row._asdict()))
        if not self._is_manual:
            target = transaction() if isinstance(transaction, scoped_session) else transaction
            # A connection has no event after its commit. The thread then finds the row at its next look.
            name = "after_commit" if isinstance(target, Session) else "commit"
            if not sql.event.contains(target, name, self._committed):
                sql.event.listen(target, name, self._committed)
        return row.id

    def start(self) -> None:
        """Forwards in a thread from now on, also the rows of processes that have died. Call it in each worker."""
        self._forwarder.start()

    @contextmanager
    def testing(self) -> Iterator[None]:
        """Within `with`, rows stay in the table until the test calls `forward`."""
        before, self._is_manual = self._is_manual, True
        try:
            yield
        finally:
            self._is_manual = before

    def forward(self, transaction: Session | sql.Connection, client: Connected) -> None:
        """For tests: submits the jobs that this transaction sees, also if it has not committed."""
        forwarder = Forwarder(_Rows(self.table, transaction), lambda: client)
        while forwarder.forward():
            pass

    def _committed(self, _transaction: object) -> None:
        if not self._is_manual:
            self._forwarder.wake()


class _Rows:
    def __init__(self, table: sql.Table, bind: sql.Engine | Session | sql.Connection) -> None:
        self._table = table
        self._bind = bind

    def due(self, now_ms: int, rows_max: int) -> list[str]:
        row = self._table.c
        query = sql.select(row.id).where(row.due_ms <= now_ms).order_by(row.due_ms, row.created_us).limit(rows_max)
        with self._transaction() as transaction:
            return list(transaction.scalars(query))

    def claim(self, ids: Sequence[str], claim: str, now_ms: int, until_ms: int) -> list[Row]:
        row = self._table.c
        still_due = sql.update(self._table).where(row.id.in_(ids), row.due_ms <= now_ms)
        with self._transaction() as transaction:
            transaction.execute(still_due.values(claim=claim, due_ms=until_ms, sends=row.sends + 1))
            claimed = transaction.execute(sql.select(self._table).where(row.id.in_(ids), row.claim == claim))
            return [Row(*columns) for columns in claimed]

    def update(self, ids: Sequence[str], claim: str, changes: Changes) -> None:
        row = self._table.c
        with self._transaction() as transaction:
            transaction.execute(sql.update(self._table).where(row.id.in_(ids), row.claim == claim).values(changes))

    def delete(self, ids: Sequence[str]) -> None:
        with self._transaction() as transaction:
            transaction.execute(sql.delete(self._table).where(self._table.c.id.in_(ids)))

    def close(self) -> None:
        pass  # Each transaction returns its connection to the pool.

    @contextmanager
    def _transaction(self) -> Iterator[Any]:
        if isinstance(self._bind, sql.Engine):
            with self._bind.begin() as connection:
                yield connection
        else:
            yield self._bind


def _table(metadata: sql.MetaData) -> sql.Table:
    """The columns of `Row`, in its order."""
    # MySQL cuts a TEXT at 64 KiB, and chooses a larger type for a given length.
    long_text = sql.Text().with_variant(sql.Text(2**32 - 1), "mysql", "mariadb")
    return sql.Table(
        TABLE,
        metadata,
        sql.Column("id", sql.String(32), primary_key=True),
        sql.Column("job_id", sql.String(32), nullable=False),
        sql.Column("request", long_text),
        sql.Column("traceparent", sql.String(64)),
        sql.Column("created_us", sql.BigInteger, nullable=False),
        sql.Column("due_ms", sql.BigInteger, index=True),
        sql.Column("claim", sql.String(32)),
        sql.Column("sends", sql.Integer, nullable=False),
        sql.Column("error", sql.Text),
    )
