"""What the client returns besides JSON: ids and output. The JSON types are in `quorla.types`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Union

ENDED = frozenset({"succeeded", "failed", "cancelled", "deadline_exceeded"})
"""States of jobs in which nothing can change any more."""


class JobId(str):
    """The id of a job or an array, which is text."""

    existing: bool = False
    """Whether the caller's idempotency key, or `unique`, led to a job that was accepted before."""

    @classmethod
    def of(cls, text: str, *, existing: bool) -> JobId:
        """The id of what was submitted."""
        job = cls(text)
        job.existing = existing
        return job


@dataclass(frozen=True)
class Output:
    """One chunk that an attempt wrote to one stream. It may begin or end within a line or a character."""

    attempt: int
    sequence: int
    stream: str
    """`stdout` or `stderr`."""
    at_ms: int
    data: bytes


@dataclass(frozen=True)
class Gap:
    """Output that is missing."""

    attempt: int
    reason: str


@dataclass(frozen=True)
class Attempt(Gap):
    """The output of a call starts over after a failure: discard what was shown of it. This comes only for functions
    that write while they run.
    """


Followed = Union[Output, Gap]
"""A piece of a job's output."""
