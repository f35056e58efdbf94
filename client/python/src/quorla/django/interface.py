"""Django's interface for tasks: `django.tasks`, or before Django 6 its backport `django_tasks`."""

from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from typing import Any

PACKAGE = "django.tasks" if find_spec("django.tasks") else "django_tasks"

try:
    _package: Any = import_module(PACKAGE)
except ModuleNotFoundError as error:
    if error.name != PACKAGE:
        raise
    raise ImportError("quorla.django needs Django 6, or Django 5.2 with the package django-tasks") from None

base: Any = import_module(f"{PACKAGE}.base")
signals: Any = import_module(f"{PACKAGE}.signals")
exceptions: Any = import_module(f"{PACKAGE}.exceptions")

task_backends: Any = _package.task_backends
BaseTaskBackend: Any = import_module(f"{PACKAGE}.backends.base").BaseTaskBackend
Status: Any = base.TaskResultStatus
InvalidTask: Any = getattr(exceptions, "InvalidTask", None) or exceptions.InvalidTaskError
normalize_json: Any = base.normalize_json
