"""`manage.py quorla_worker`: runs the project's tasks, and forwards its outbox."""

from __future__ import annotations

import os
from argparse import ArgumentParser
from typing import Any

from django.core.management.base import CommandError
from django.db import connections

from quorla import program
from quorla.django.management.base import BackendCommand
from quorla.django.running import offer_tasks
from quorla.errors import QuorlaError
from quorla.worker import Worker

PROCESSES_BY_DEFAULT_MAX = 4
"""Each slot can hold a connection, and PostgreSQL allows 100 by default."""


class Command(BackendCommand):
    help = "Runs tasks for a Quorla cluster, until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: ArgumentParser) -> None:
        super().add_arguments(parser)
        cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
        processes = min(cores, PROCESSES_BY_DEFAULT_MAX)
        parser.add_argument("--processes", type=int, default=processes, help="Default: one for each core, up to 4.")
        parser.add_argument("--slots", type=int, default=4, help="Tasks at once in each process. Default: 4.")
        parser.add_argument("--memory-max", help="Replace a process that grows beyond this size, such as 1GiB.")

    def handle(self, *_: Any, **given: Any) -> None:
        backend = self.backend(given["backend"])
        try:
            worker = Worker(
                backend.client, given["slots"], processes=given["processes"], memory_max=given["memory_max"]
            )
        except (QuorlaError, ValueError) as error:
            raise CommandError(error) from None
        offer_tasks(worker, backend)
        connections.close_all()
        if not program.is_child():
            backend.forwarder.start()
        try:
            worker.run()
        except QuorlaError as error:
            raise CommandError(error) from None
