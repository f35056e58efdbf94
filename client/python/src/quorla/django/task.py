"""A task of Django as a call: its function, its input, its options, and how a worker finds it.

The `tasks` modules of installed apps are imported by each worker, so each of their tasks is a function with its own
name. Any other task is a call of one common function, which imports it.
"""

from __future__ import annotations

import dataclasses
import pkgutil
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from importlib import import_module
from types import ModuleType
from typing import Any

from django.apps import apps
from django.utils.module_loading import import_string, module_has_submodule

from quorla import jobs, options
from quorla.django.interface import InvalidTask, base, normalize_json

ANY_TASK = "django.task"
"""The function for tasks that workers don't know by their names."""

_FUNCTION_NAME = re.compile(r"[A-Za-z0-9._-]{1,128}")
_OWN_FIELDS = {field.name for field in dataclasses.fields(base.Task)} | {"declared", "options"}
_USING = ("priority", "queue_name", "run_after")


@dataclasses.dataclass(frozen=True, init=False)
class Task(base.Task):
    """What `@task` returns with this backend. Further arguments of `@task` are those of `worker.function`."""

    declared: Mapping[str, Any] = dataclasses.field(default_factory=dict, compare=False)
    options: Mapping[str, Any] = dataclasses.field(default_factory=dict, compare=False)
    """Those of `using`."""

    def __init__(self, **given: Any) -> None:
        declared = {name: given.pop(name) for name in list(given) if name not in _OWN_FIELDS}
        if "queue" in declared:
            raise TypeError("Django calls the queue of a task queue_name")
        options.defaults(declared)
        options.schedule(declared)
        object.__setattr__(self, "declared", given.pop("declared", declared))
        object.__setattr__(self, "options", given.pop("options", {}))
        base.Task.__init__(self, **given)

    def using(self, *, backend: str | None = None, **given: Any) -> Any:
        """As in Django, and with the options of a call: `charge.using(key="order-7", timeout="1m")`."""
        fields = {name: given.pop(name, None) for name in _USING}
        task = base.Task.using(self, backend=backend, **fields)
        object.__setattr__(task, "options", {**self.options, **given})
        return task

    def step(self, job: Any, /, *args: Any, **kwargs: Any) -> Any:
        """Runs it as a step of this job, once however often the job begins again, and returns its result."""
        return job.call(function_of(self), input_of(self, args, kwargs), **_options(self))

    def map(self, job: Any, /, *iterables: Iterable[Any]) -> Any:
        """Like the built-in `map`, but as steps of this job, which run at the same time."""
        columns = [list(iterable) for iterable in iterables]
        if len({len(column) for column in columns}) != 1:
            raise ValueError(f"map the task {self.name}: it needs one or more iterables, all of the same length")
        return job.map(function_of(self), [input_of(self, row, {}) for row in zip(*columns)], **_options(self))


def request_of(task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    """The job that runs a task."""
    given = _options(task)
    if declared_of(task).get("unique") and not given.keys() & {"debounce", "replace"}:
        # The function's default has no effect until a worker has described it.
        given.setdefault("unique", True)
    value = input_of(task, args, kwargs)
    # These are only for `TaskResult.task`. They would make equal calls differ.
    if not (given.get("unique") or "cache" in given or "cache" in declared_of(task)):
        using = {"priority": task.priority, "queue_name": task.queue_name}
        run_after = {"run_after": task.run_after.isoformat()} if task.run_after else {}
        value = {**(value or {}), "using": {**using, **run_after}}
    return jobs.call(function_of(task), value, **given)


def input_of(task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any] | None:
    """Without arguments it is None, as in a scheduled run."""
    path = task.module_path if function_of(task) == ANY_TASK else None
    parts = {"task": path, "args": normalize_json(args), "kwargs": normalize_json(kwargs)}
    return {name: part for name, part in parts.items() if part} or None


def function_of(task: Any) -> str:
    """The name of the function that runs a task."""
    path: str = task.module_path
    if _FUNCTION_NAME.fullmatch(path) and _is_in_tasks_module(task):
        return path
    if declared_of(task):
        raise InvalidTask(
            f"The task {path} has options of Quorla, so workers must know it: put it into the module `tasks` of an "
            "installed app, and give it a path of at most 128 ASCII characters."
        )
    return ANY_TASK


def declared_of(task: Any) -> Mapping[str, Any]:
    """A task of another backend has none, and can still be sent here with `using`."""
    return getattr(task, "declared", {})


def defaults_of(task: Any) -> dict[str, Any]:
    """The options of its function."""
    return {**declared_of(task), "queue": task.queue_name, "priority": _priority(task.priority)}


def task_at(path: str) -> Any:
    """Imports a task."""
    task = import_string(path)
    if not _is_task(task):
        raise InvalidTask(f"{path} is not a task.")
    return task


def as_enqueued(task: Any, alias: str, value: Mapping[str, Any]) -> Any:
    """The task as it was when it was enqueued with this input."""
    using = {"backend": alias, **value.get("using", {})}
    if "run_after" in using:
        using["run_after"] = datetime.fromisoformat(using["run_after"])
    return task if all(getattr(task, name) == it for name, it in using.items()) else task.using(**using)


def discovered() -> list[Any]:
    """Imports the `tasks` modules of all apps, and returns the tasks that are functions of their own."""
    found = {
        task.module_path: task
        for module in _tasks_modules()
        for name, task in list(vars(module).items())
        if _is_task(task) and task.module_path == f"{module.__name__}.{name}"
    }
    return [task for task in found.values() if function_of(task) != ANY_TASK]


def _tasks_modules() -> Iterator[ModuleType]:
    for app in apps.get_app_configs():
        if module_has_submodule(app.module, "tasks"):
            module = import_module(f"{app.name}.tasks")
            yield module
            for inner in pkgutil.iter_modules(getattr(module, "__path__", ()), f"{module.__name__}."):
                if _is_tasks_module(inner.name):
                    yield import_module(inner.name)


def _is_in_tasks_module(task: Any) -> bool:
    return task.func.__qualname__ == task.func.__name__ and _is_tasks_module(task.func.__module__)


def _is_tasks_module(module: str) -> bool:
    """`APP.tasks`, or a module directly in that package, other than its tests."""
    found = re.fullmatch(r"(.+)\.tasks(\.(?!test|conftest)\w+)?", module)
    return bool(found and apps.is_installed(found[1]))


def _is_task(value: object) -> bool:
    # `isinstance` would evaluate lazy objects. An app may use the backport beside Django 6, with another backend.
    return any(
        kind.__module__ in ("django.tasks.base", "django_tasks.base") and kind.__name__ == "Task"
        for kind in type(value).__mro__
    )


def _options(task: Any) -> dict[str, Any]:
    given = {"queue": task.queue_name, "priority": _priority(task.priority), **getattr(task, "options", {})}
    if function_of(task) == ANY_TASK:
        given["name"] = task.module_path
    if task.run_after:
        given["not_before_ms"] = max(round(task.run_after.timestamp() * 1000), 0)
    return given


def _priority(of_django: int) -> int:
    """From -100..100 to 0..100. It rounds away from the default, so that 1 still comes before 0."""
    half = (abs(int(of_django)) + 1) // 2
    return 50 + (half if of_django > 0 else -half)
