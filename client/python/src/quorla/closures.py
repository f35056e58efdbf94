"""Tells the steps of parallel tasks and threads apart by the values that their code has captured.

In `job.step("price", lambda: price(item))`, the request is the same for all items. The digest of `item` is only a hint:
it is not compared like an argument, because a closure may also have values that change in each attempt.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from contextlib import suppress
from functools import partial

from quorla import values
from quorla.errors import Failure
from quorla.replay import digest
from quorla.step import Step

DEPTH_MAX = 2
"""Of functions that a function has captured."""


class Closures:
    """Those of one attempt."""

    def __init__(self) -> None:
        self._opaque: dict[tuple[str, str], tuple[object, list[object]]] = {}
        """By request and digest: the first thread, with the values that have no JSON."""

    def mark(self, step: Step) -> str:
        """Empty if the code has captured nothing. Raises if a replay could not tell two threads apart."""
        texts, opaque = [], []
        for value in _captured(step.work, DEPTH_MAX):
            try:
                texts.append(values.describe(value))
            except Exception:
                opaque.append(value)
        mark = digest(" ".join(texts)) if texts else ""
        if step.thread and opaque and not inspect.ismethod(step.work):
            thread, first = self._opaque.setdefault((step.call, mark), (step.thread, opaque))
            if thread is not step.thread and list(map(id, first)) != list(map(id, opaque)):
                raise self.mixed_up(step)
        return mark

    def mixed_up(self, step: Step) -> Failure:
        """The error for steps that could get each other's results."""
        cure = "Put what differs into the prompt." if step.is_model else "Pass what differs: job.step(name, work, id)."
        return Failure(f"a replay can't tell the parallel steps {step.place.name} apart. {cure}", retry=False)


def _captured(work: object, depth: int) -> Iterator[object]:
    found: list[object] = []
    if isinstance(work, partial):
        found = [work.func, *work.args, *work.keywords.values()]
    elif inspect.ismethod(work):
        found = [work.__self__]
    elif inspect.isfunction(work):
        found = [*(work.__defaults__ or ()), *(work.__kwdefaults__ or {}).values()]
        for cell in work.__closure__ or ():
            with suppress(ValueError):  # The variable has no value yet.
                found.append(cell.cell_contents)
    for value in found:
        if not (inspect.isroutine(value) or isinstance(value, partial)):
            yield value
        elif depth:
            yield from _captured(value, depth - 1)
