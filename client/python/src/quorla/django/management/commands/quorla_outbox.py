"""`manage.py quorla_outbox`: shows the tasks that the cluster has not accepted, and settles refused ones."""

from __future__ import annotations

import json
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import CommandError

from quorla.django.management.base import BackendCommand


class Command(BackendCommand):
    help = "Lists the tasks that wait in the outbox. Fails if the cluster has refused some."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        one = parser.add_mutually_exclusive_group()
        one.add_argument("--retry", nargs="+", metavar="ID", help="Send these refused tasks again.")
        one.add_argument("--remove", nargs="+", metavar="ID", help="Delete these refused tasks.")

    def handle(self, *_: Any, **given: Any) -> None:
        rows = self.backend(given["backend"]).rows
        refused = rows.all.filter(due_ms=None)
        if ids := given["retry"] or given["remove"]:
            chosen = refused.filter(id__in=ids)
            if unknown := set(ids) - set(chosen.values_list("id", flat=True)):
                raise CommandError(f"there is no refused task {min(unknown)}")
            if given["retry"]:
                # Without earlier sends, a row that is too old gets a new id, and so runs.
                chosen.update(due_ms=0, sends=0, error=None)
            else:
                chosen.delete()
            return
        for row in rows.read(rows.all.exclude(request=None).order_by("created_us")):
            job = json.loads(row.request or "")
            state = "refused" if row.due_ms is None else "waiting"
            self.stdout.write("\t".join([row.id, job.get("name") or job["function"]["name"], state, row.error or ""]))
        if count := refused.count():
            raise CommandError(f"the cluster has refused {count} of them; use --retry or --remove")
