"""Reads the type hints of functions and classes."""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
import types
import typing
import weakref
from typing import Any, Callable, NamedTuple, TypeVar

if sys.version_info >= (3, 14):
    import annotationlib


class Hints(NamedTuple):
    """The hints of a function's first parameter and of its result. `Any` stands for a missing one."""

    input: Any
    result: Any


_KNOWN: weakref.WeakKeyDictionary[Any, Hints] = weakref.WeakKeyDictionary()


def hints_of(function: Callable[..., Any]) -> Hints:
    """TypeError if a hint uses a name that does not exist at run time. Other parameters are not looked at."""
    with contextlib.suppress(KeyError, TypeError):
        return _KNOWN[function]
    try:
        first = next(iter(signature_of(function).parameters.values())).annotation
    except (ValueError, StopIteration):
        first = Any
    hints = Hints(_resolve(first, _source(function)), result_hint(function))
    with contextlib.suppress(TypeError):
        _KNOWN[function] = hints
    return hints


def result_hint(function: Callable[..., Any]) -> Any:
    """The hint of the result alone."""
    source = _source(function)
    if sys.version_info >= (3, 14):
        hints = annotationlib.get_annotations(source, format=annotationlib.Format.FORWARDREF)
    else:
        hints = getattr(source, "__annotations__", {})
    return _resolve(hints.get("return", Any), source)


def parameter_hint(function: Callable[..., Any], parameter: inspect.Parameter) -> Any:
    """The hint of one of its parameters."""
    return _resolve(parameter.annotation, _source(function))


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """As `inspect.signature`, also if a hint uses a name that is defined later, or only for type checkers."""
    if sys.version_info >= (3, 14):
        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function)


def field_hints(kind: type, arguments: tuple[Any, ...]) -> dict[str, Any]:
    """The hints of the fields of a class, with the arguments of a generic class filled in."""
    try:
        hints = typing.get_type_hints(kind, include_extras=True)
    except NameError:
        # A class inside of a function can't be found by its own name.
        try:
            hints = typing.get_type_hints(kind, localns={kind.__name__: kind}, include_extras=True)
        except NameError as error:
            raise _unknown(kind, error) from None
    filled = dict(zip(getattr(kind, "__parameters__", ()), arguments))
    hints = {name: substitute(hint, filled) for name, hint in hints.items()}
    # Before Python 3.10, a class without hints shows those of its base.
    own = kind.__annotations__ if sys.version_info >= (3, 10) else vars(kind).get("__annotations__", {})
    for base in vars(kind).get("__orig_bases__", kind.__bases__):
        origin = typing.get_origin(base) or base
        if isinstance(origin, type) and hasattr(origin, "__orig_bases__"):
            inherited = field_hints(origin, typing.get_args(substitute(base, filled)))
            hints.update({name: hint for name, hint in inherited.items() if name not in own})
    return hints


def substitute(hint: Any, filled: dict[Any, Any]) -> Any:
    """Replaces type variables."""
    if isinstance(hint, TypeVar):
        return filled.get(hint, hint)
    variables = getattr(hint, "__parameters__", ()) if filled and typing.get_origin(hint) else ()
    return hint[tuple(filled.get(variable, variable) for variable in variables)] if variables else hint


def _source(function: Any) -> Any:
    """The function whose source has the hints."""
    while isinstance(function, functools.partial):
        function = function.func
    if hasattr(function, "__wrapped__"):
        return _source(inspect.unwrap(function))
    return function if inspect.isroutine(function) else type(function).__call__


def _resolve(hint: Any, source: Any) -> Any:
    if hint is Any or hint is inspect.Parameter.empty:
        return Any
    nearby = {variable.__name__: variable for variable in getattr(source, "__type_params__", ())}
    for index, cell in enumerate(getattr(source, "__closure__", None) or ()):
        with contextlib.suppress(ValueError):
            nearby[source.__code__.co_freevars[index]] = cell.cell_contents
    holder = types.SimpleNamespace(__annotations__={"hint": hint})
    try:
        return typing.get_type_hints(holder, getattr(source, "__globals__", {}), nearby, include_extras=True)["hint"]
    except (NameError, AttributeError, SyntaxError) as error:
        raise _unknown(source, error) from None


def _unknown(owner: Any, error: Exception) -> TypeError:
    cure = "Define or import it at the top level of the module, and not only under TYPE_CHECKING."
    return TypeError(f"read the type hints of {owner.__qualname__}: {error}. {cure}")
