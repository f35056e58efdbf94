"""The arguments of a task as the input of a call: an object with their names, or `null` if there are none.

Names keep the input the same however the caller writes them, which `unique`, the cache and steps depend on. Defaults
are not sent, so a task can get a further parameter while its calls wait.
"""

from __future__ import annotations

import inspect
from functools import cached_property, partial
from inspect import Parameter
from typing import Any, Callable, Optional, TypedDict

from quorla import failures, values
from quorla.context import Steps
from quorla.offer import Offer
from quorla.values.hints import parameter_hint, result_hint

JOB = "job"
_MANY = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


class Arguments:
    """The parameters of a task. Hints are read at their first use, because they may name classes further down."""

    def __init__(self, function: Callable[..., Any], name: str) -> None:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"{name} is a generator: stream its output with job.write, and return a result")
        self.function = function
        self._name = name
        whole = values.signature_of(function)
        parameters = list(whole.parameters.values())
        if any(map(self._is_job, parameters[1:])):
            raise TypeError(f"the task {name} gets its job only as the first parameter: def {name}(job, ...)")
        self.takes_job = any(map(self._is_job, parameters[:1]))
        self._signature = whole.replace(parameters=parameters[self.takes_job :])
        self._parameters = self._signature.parameters
        self.required = [
            name for name, one in self._parameters.items() if one.default is one.empty and one.kind not in _MANY
        ]

    @cached_property
    def input_type(self) -> Any:
        """The type of the input."""
        hints = {name: self._hint(one) for name, one in self._parameters.items()}
        declare: Any = TypedDict
        required: Any = declare("Required", {name: hints.pop(name) for name in self.required})
        optional: Any = declare("Optional", hints, total=False)

        class Input(required, optional):  # type: ignore[misc]
            pass

        Input.__name__ = self._name
        return Input if self.required else Optional[Input]

    def input(self, arguments: tuple[Any, ...], named: dict[str, Any]) -> dict[str, Any] | None:
        """Raises TypeError if the function does not take these arguments."""
        try:
            return dict(self._signature.bind(*arguments, **named).arguments) or None
        except TypeError as error:
            raise TypeError(f"call the task {self._name}: {error}") from None

    def handler(self) -> Callable[[Any, Any], Any]:
        """The function in the form that a worker calls."""

        async def awaited(value: Any, job: Steps) -> Any:
            return await self._apply(value, job)

        return awaited if inspect.iscoroutinefunction(self.function) else partial(self._apply)

    def _apply(self, value: dict[str, Any] | None, job: Steps) -> Any:
        if unknown := (value or {}).keys() - self._parameters.keys():
            raise failures.unfit("read the input", f"the task {self._name} has no parameter {min(unknown)}")
        bound = self._signature.bind_partial()
        bound.arguments.update(value or {})
        bound.apply_defaults()
        return self.function(*[job][: self.takes_job], *bound.args, **bound.kwargs)

    def _hint(self, parameter: Parameter) -> Any:
        hint = parameter_hint(self.function, parameter)
        if parameter.kind is Parameter.VAR_POSITIONAL:
            return tuple[hint, ...]  # type: ignore[valid-type]
        return dict[str, hint] if parameter.kind is Parameter.VAR_KEYWORD else hint  # type: ignore[valid-type]

    def _is_job(self, parameter: Parameter) -> bool:
        """As for type checkers, a `job` with the hint of another type is an argument like any other."""
        if parameter.name != JOB:
            return False
        try:
            hint = parameter_hint(self.function, parameter)
        except TypeError:
            # It is imported only for type checkers, or defined further down.
            written = getattr(parameter.annotation, "__forward_arg__", parameter.annotation)
            return str(written).rpartition(".")[2] in ("Job", "AsyncJob")
        return hint is Any or (isinstance(hint, type) and Steps in hint.__mro__)


class TaskOffer(Offer):
    """The offer of a task. Its types, description and source are those of the function behind the handler."""

    arguments: Arguments

    @property
    def declared(self) -> Callable[..., Any]:
        return self.arguments.function

    @cached_property
    def input_type(self) -> Any:
        return self.arguments.input_type

    @cached_property
    def result_type(self) -> Any:
        return result_hint(self.declared)
