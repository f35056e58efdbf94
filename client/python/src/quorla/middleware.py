"""Code that runs around each call of a worker, or each submit of a client.

A middleware is a generator that yields once, so one form serves plain and `async def` functions alike.
"""

from __future__ import annotations

import inspect
from collections.abc import Generator, Iterable
from typing import Any, Callable, TypeVar

Middleware = Callable[..., Any]
M = TypeVar("M", bound=Middleware)


def checked(middleware: M, *parameters: str) -> M:
    """Raises TypeError unless it is a generator function that can be called with these arguments."""
    form = f"a middleware is a plain function of ({', '.join(parameters)}) that yields once"
    if not inspect.isgeneratorfunction(middleware):
        raise TypeError(form)
    try:
        inspect.signature(middleware).bind(*parameters)
    except TypeError:
        raise TypeError(form) from None
    return middleware


class Around:
    """Runs each middleware up to its `yield` before the block, and the rest of it afterwards, the first one outermost.
    An error of the block is raised at each `yield`. A middleware can replace that error, but not hide it.

    `contextmanager` would do the latter, and it writes to the error, which may be a frozen dataclass.
    """

    def __init__(self, middleware: Iterable[Middleware], *arguments: Any) -> None:
        self._generators: list[Generator[object, None, object]] = [one(*arguments) for one in middleware]

    def __enter__(self) -> None:
        for count, generator in enumerate(self._generators):
            try:
                if next(generator, self) is self:
                    raise RuntimeError(f"the middleware {_name(generator)} has returned without a yield")
            except BaseException as error:
                del self._generators[count:]
                self.__exit__(None, error, None)
                raise

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        last = error
        while self._generators:
            last = _finish(self._generators.pop(), last)
        if last is not None and last is not error:
            raise last


def _finish(generator: Generator[object, None, object], error: BaseException | None) -> BaseException | None:
    """The error that stands after this middleware."""
    trace = None if error is None else error.__traceback__
    try:
        next(generator) if error is None else generator.throw(error)
    except StopIteration:
        return error
    except BaseException as raised:
        # Python wraps a StopIteration that leaves a generator.
        return error if isinstance(error, StopIteration) and raised.__cause__ is error else raised
    finally:
        if error is not None:
            error.with_traceback(trace)  # Without the frames of the middleware.
    return RuntimeError(f"the middleware {_name(generator)} yields more than once")


def _name(generator: object) -> str:
    return str(getattr(generator, "__name__", generator))
