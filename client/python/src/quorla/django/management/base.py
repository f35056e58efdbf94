"""What the commands have in common."""

from __future__ import annotations

from argparse import ArgumentParser

from django.core.management.base import BaseCommand, CommandError

from quorla.django.backend import Backend
from quorla.django.interface import task_backends


class BackendCommand(BaseCommand):
    """A command for one of the backends in TASKS."""

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="Its name in TASKS. Default: default.")

    def backend(self, alias: str) -> Backend:
        """Fails if it is another kind of backend."""
        backend = task_backends[alias] if alias in task_backends.settings else None
        if not isinstance(backend, Backend):
            raise CommandError(f'set TASKS = {{"{alias}": {{"BACKEND": "quorla.django.Backend"}}}} in the settings')
        return backend
