"""Which failures of a function are retried, and whether the job has attempts left."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Union

from quorla.errors import JobNotSucceeded
from quorla.types import JobView

TEMPORARY = 75
"""The code of an attempt that has raised a class of `retry_on`. The cluster knows only codes."""

CodeOrClass = Union[int, type[Exception]]


@dataclass(frozen=True)
class RetryOn:
    """The option `retry_on` of a function."""

    classes: tuple[type[Exception], ...] = ()
    codes: tuple[int, ...] = ()
    """What the cluster is told."""

    @classmethod
    def of(cls, given: CodeOrClass | Sequence[CodeOrClass]) -> RetryOn:
        """Raises TypeError for anything but codes and classes of exceptions."""
        listed: list[Any] = [given] if isinstance(given, (int, type)) else list(given)
        classes = [one for one in listed if isinstance(one, type) and issubclass(one, Exception)]
        codes = [one for one in listed if isinstance(one, int)]
        if len(classes) + len(codes) < len(listed):
            raise TypeError(f"the option retry_on takes codes and classes of exceptions, not {given!r}")
        return cls(tuple(classes), tuple(dict.fromkeys([*codes, TEMPORARY] if classes else codes)))

    def code_of(self, error: BaseException, code: int) -> int:
        """The code of an attempt that has raised this error, whose own code is given."""
        return TEMPORARY if code not in self.codes and self._has(error) else code

    def _has(self, error: BaseException) -> bool:
        if isinstance(error, self.classes):
            return True
        # Of the error of a step, only the name of its class is recorded.
        return isinstance(error, JobNotSucceeded) and error.failure.type in _names(self.classes)


def is_last_attempt(job: JobView) -> bool:
    """Whether the job has no attempt left if the one that runs fails."""
    terms = job.get("terms")
    assert terms, "a job that runs has its terms"
    failures = sum(attempt["outcome"] in ("failed", "timed_out") for attempt in job["attempts"])
    if not job.get("steps"):
        # Only the last attempts are listed. Earlier ones of a job with steps have probably ended to wait.
        failures += job["attempts_total"] - len(job["attempts"])
    return terms.get("restart") != "always" and failures + 1 >= terms["retry"].get("attempts_max", 1)


def _names(classes: Sequence[type]) -> Iterator[str]:
    for one in classes:
        yield from (one.__name__, getattr(one, "type", ""))
        yield from _names(one.__subclasses__())
