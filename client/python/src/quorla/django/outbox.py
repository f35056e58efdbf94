"""The outbox in a database of Django."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from django.apps import apps
from django.db import connections
from django.db.models import F

from quorla.outbox import TABLE, Changes, Row

_INSERT = f"INSERT INTO {TABLE} ({', '.join(Row._fields)}) VALUES ({', '.join(['%s'] * len(Row._fields))})"


class Rows:
    """It uses the connection of the calling thread, and so its transaction."""

    def __init__(self, database: str) -> None:
        self.database = database

    @property
    def all(self) -> Any:
        """A query set. Tasks are declared while the models still load, so the model is looked up here."""
        return apps.get_model("quorla", "OutboxRow").objects.using(self.database)

    def add(self, row: Row) -> None:
        """Plain SQL takes a third of the time of `save`, and sends no signal to the application."""
        with connections[self.database].cursor() as cursor:
            cursor.execute(_INSERT, tuple(row))

    def find(self, row_id: str) -> Row | None:
        """The row, if it is still there."""
        return next(iter(self.read(self.all.filter(id=row_id))), None)

    def read(self, query: Any) -> list[Row]:
        """The rows of a query set."""
        return [Row(*columns) for columns in query.values_list(*Row._fields)]

    def due(self, now_ms: int, rows_max: int) -> list[str]:
        due = self.all.filter(due_ms__lte=now_ms).order_by("due_ms", "created_us")
        return list(due.values_list("id", flat=True)[:rows_max])

    def claim(self, ids: Sequence[str], claim: str, now_ms: int, until_ms: int) -> list[Row]:
        self.all.filter(id__in=ids, due_ms__lte=now_ms).update(claim=claim, due_ms=until_ms, sends=F("sends") + 1)
        return self.read(self.all.filter(id__in=ids, claim=claim))

    def update(self, ids: Sequence[str], claim: str, changes: Changes) -> None:
        self.all.filter(id__in=ids, claim=claim).update(**changes)

    def delete(self, ids: Sequence[str]) -> None:
        with connections[self.database].cursor() as cursor:
            cursor.execute(f"DELETE FROM {TABLE} WHERE id IN ({', '.join(['%s'] * len(ids))})", ids)

    def close(self) -> None:
        connections[self.database].close()
