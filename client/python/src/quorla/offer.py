"""A function that a worker offers, with what its name, hints, docstring and source say about it."""

from __future__ import annotations

import hashlib
import inspect
import logging
from collections.abc import Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, is_dataclass
from functools import cached_property
from typing import Any, Callable, TypeVar, Union

from quorla import values
from quorla.middleware import Middleware
from quorla.payload import cut, to_json
from quorla.project import project_hash
from quorla.replay import CODE_CHARS, digest
from quorla.retries import RetryOn

DESCRIPTION_BYTES_MAX = 4096
SCHEMA_BYTES_MAX = 32 * 1024

V = TypeVar("V")
R = TypeVar("R")
Later = Coroutine[Any, Any, R]
"""Gives an R when it is awaited."""
Plain = Callable[[V, Any], R]
"""A plain function from V to R."""
Async = Callable[[V, Any], Coroutine[Any, Any, R]]
"""An `async def` function from V to R."""
Called = Union[str, Callable[..., Any]]
"""A function or a task of a worker, or its name."""

_MARK = "__quorla_offer__"
_unmarked: list[Offer] = []
"""Offers of functions that can't have attributes, such as bound methods."""

log = logging.getLogger("quorla")


@dataclass
class Offer:
    """A function with its name, types, description and defaults."""

    function: Callable[[Any, Any], Any]
    name: str
    version: str | None
    typed: bool | None
    about: str | None
    defaults: dict[str, Any]
    retry_on: RetryOn = field(default_factory=RetryOn)
    middleware: Sequence[Middleware] = ()
    """That of its worker, which may still add to it."""
    schedule: dict[str, Any] | None = None
    trials: bool = False

    def __post_init__(self) -> None:
        function = self.function
        _check_callable(self.name, function)
        self.is_async = inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)
        self.is_typed = self.is_async if self.typed is None else self.typed
        try:
            mark(function, self)
        except (AttributeError, TypeError, ValueError):
            _unmarked.append(self)

    @property
    def declared(self) -> Callable[..., Any]:
        """The function that has its docstring and source."""
        return self.function

    # Hints are read at their first use, because they may name classes that are defined further down.
    @cached_property
    def input_type(self) -> Any:
        """The type that its input is converted to."""
        return values.hints_of(self.function).input if self.is_typed else Any

    @cached_property
    def result_type(self) -> Any:
        """The type of its result."""
        return values.hints_of(self.function).result if self.is_typed else Any

    @cached_property
    def code(self) -> str:
        """R148: changes with the code of its project. Other code may add steps to a job that has begun."""
        project = None
        with suppress(OSError, TypeError):
            project = self.version and project_hash(inspect.getfile(inspect.unwrap(self.declared)))
        return digest(f"{self.version} {project} {self._source()}")[:CODE_CHARS]

    def description(self) -> dict[str, Any]:
        """What the cluster keeps about it."""
        self._warn_of_ignored_hint()
        if self.schedule:
            try:
                values.decode(None, self.input_type, "input")
            except values.InvalidValue as error:
                raise TypeError(f"{self.name} has a schedule, which calls it with None: {error}") from None
        about = self.about or (inspect.getdoc(self.declared) if inspect.isroutine(self.declared) else None)
        try:
            schemas = {"input_schema": values.schema(self.input_type)}
            schemas["result_schema"] = values.schema(self.result_type)
        except TypeError as error:
            raise TypeError(f"offer the function {self.name}: {error}") from None
        for name, schema in schemas.items():
            if len(to_json(schema).encode()) > SCHEMA_BYTES_MAX:
                log.warning("the %s of %s is left out: it has more than %d bytes", name, self.name, SCHEMA_BYTES_MAX)
                schemas[name] = None
        return {
            "name": self.name,
            "version": self.version,
            "description": cut(about, DESCRIPTION_BYTES_MAX, " [cut]") if about else None,
            "source": self._source(),
            "defaults": self.defaults,
            **schemas,
            **({"trials": True} if self.trials else {}),
        }

    def _warn_of_ignored_hint(self) -> None:
        if self.is_typed or self.typed is not None:
            return
        # A hint that is not used may be invalid.
        with suppress(Exception):
            hint = values.hints_of(self.function).input
            if is_dataclass(hint) or hasattr(hint, "model_validate"):
                log.warning("%s gets a dict, not the class in its hint: offer it with typed=True", self.name)

    def _source(self) -> str | None:
        """R160: cached results of a function without a version become invalid when any code of its project changes."""
        with suppress(OSError, TypeError, SyntaxError):
            own = inspect.getsource(self.declared)
            if not self.version and (project := project_hash(inspect.getfile(inspect.unwrap(self.declared)))):
                return hashlib.sha256(f"{project} {own}".encode()).hexdigest()
        return None


def mark(function: object, offer: Offer) -> None:
    """Lets `offer_of` find the offer."""
    setattr(function, _MARK, offer)


def add_offer(offers: dict[str, Offer], offer: Offer) -> None:
    """Adds the newest version of a function under its name. Earlier ones move to `name@version`."""
    if earlier := offers.pop(offer.name, None):
        offers[f"{earlier.name}@{earlier.version or ''}"] = earlier
    offers.pop(f"{offer.name}@{offer.version or ''}", None)
    offers[offer.name] = offer


def find_offer(offers: Mapping[str, Offer], name: str, version: str | None) -> Offer | None:
    """This version of a function, or else the newest one."""
    return offers.get(f"{name}@{version or ''}") or offers.get(name)


def offer_called(offers: Mapping[str, Offer], function: Mapping[str, Any] | None) -> Offer | None:
    """The offer that a new job gets. Without a version, that is the newest one."""
    name, version = (function or {}).get("name", ""), (function or {}).get("version")
    return find_offer(offers, name, version) if version else offers.get(name)


def offer_of(function: Callable[..., Any]) -> Offer:
    """The offer of a function that was given to `worker.function`."""
    offer: Offer | None = getattr(function, _MARK, None)
    offer = offer or next((one for one in reversed(_unmarked) if one.function == function), None)
    if offer is None:
        name = getattr(function, "__name__", repr(function))
        raise TypeError(f"{name} is no function of a worker: add @worker.function to it, or run it here with job.step")
    return offer


def result_type(function: Called) -> Any:
    """The type that callers get. A name says nothing about it."""
    return Any if isinstance(function, str) else offer_of(function).result_type


def _check_callable(name: str, function: Callable[..., Any]) -> None:
    """Raises TypeError if a worker could not call the function, before any job is given to it."""
    if inspect.isasyncgenfunction(function):
        raise TypeError(f"{name} is a generator: stream its output with job.write, and return a result")
    try:
        signature = values.signature_of(function)
    except ValueError:
        return  # Some builtins have none.
    try:
        signature.bind(None, None)
    except TypeError:
        raise TypeError(f"{name}{signature} must take two arguments: the value and the job") from None
