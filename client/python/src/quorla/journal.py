"""The text in which the cluster keeps the order of a job's steps (R106). Each word is an entry:

    +STEP       the function has requested the step
    !STEP:MS    the same, this long after the last end that it saw, so for a reason other than an end
    =STEP:JOB   it has seen the end of the step, which this job did
    -STEP:MS    it has stopped waiting for the step, this long after the last end that it saw
    ~STEP.N:MS  a timer of its own has fired: the one of this length, and the Nth that it set after the step's end
    #MARK:COUNT a step with this fingerprint has this count, even if its request has not arrived
    xSTEP       the step has lost a race, and is cancelled
    ^MARK       something has happened that is no step, such as the start of an approved tool or a kept failure
    @JOB        this job has written the following entries; a retry continues the order of its job

Steps and jobs are short digests. Steps that were never open together with another one have no entries.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Callable

from quorla.replay import StepPosition, digest

APPENDED_BYTES_MAX = 60_000
LOSERS_MAX = 32

Post = Callable[[dict[str, Any]], Awaitable[Any]]


def step_key(place: StepPosition) -> str:
    """A step in an entry."""
    return digest(f"{place.count} {place.name}")[:12]


def jobs_key(jobs: list[str]) -> str:
    """A job in an entry, or all jobs of a `map`."""
    return digest(" ".join(jobs))[:4]


@dataclass(eq=False)
class Entry:
    """One word that an earlier attempt has written."""

    kind: str
    step: str
    value: str
    is_own: bool
    """Whether this job has written it, and not one that it retries."""
    is_done: bool = False
    is_passed: bool = False
    """Whether the replay has stopped waiting for it."""
    is_replaced: bool = False
    """Whether its step has a later end or give-up: it ran again, or the program has changed."""
    may_be_void: bool = False
    """Whether it may have followed from such an entry."""

    @property
    def ms(self) -> int:
        """Its time, if it has one."""
        return int(self.value) if self.kind in "!-~" else 0


class Journal:
    """What earlier attempts have written, and what this one adds."""

    def __init__(self, job: str, post: Post) -> None:
        self._post = post
        self._author = jobs_key([job])
        self._is_signed = False
        self._unsent: deque[tuple[str, str | None, str | None]] = deque()
        """Words, each with the job that is cancelled, and the job whose failure is kept, together with it."""
        self._sent = 0
        self._length = 0
        self._chosen = 0
        """The length after the last entry that an effect must not overtake."""
        self.entries: list[Entry] = []
        self.named: set[str] = set()
        self.cancelled: set[str] = set()
        self.marks: set[str] = set()
        self.counts: dict[str, list[int]] = {}
        self.ends: dict[str, Entry] = {}
        self.give_ups: dict[str, Entry] = {}

    def load(self, text: str) -> None:
        """Reads the order so far."""
        self._sent = self._length = len(text)
        for word in text.split():
            step, _, value = word[1:].partition(":")
            entry = Entry(word[0], step, value, self._is_signed)
            if entry.kind == "@":
                self._is_signed = step == self._author
            elif entry.kind == "x":
                self.cancelled.add(step)
            elif entry.kind == "^":
                self.marks.add(step)
            elif entry.kind == "#":
                self.counts.setdefault(step, []).append(int(value))
            elif entry.kind in "+!=-~":
                self.named.add(step)
                self.entries.append(entry)
            if entry.kind in "=-":
                if earlier := self.ends.pop(step, None) or self.give_ups.pop(step, None):
                    earlier.is_done = earlier.is_replaced = True
                (self.ends if entry.kind == "=" else self.give_ups)[step] = entry
        replaced: set[str] = set()
        for entry in self.entries:
            if entry.kind in "=-":
                (replaced.add if entry.is_replaced else replaced.discard)(entry.step)
            entry.may_be_void = bool(replaced)

    def add(self, word: str, *, is_choice: bool = False, loser: str | None = None, kept: str | None = None) -> None:
        """Appends an entry. A choice is committed before the next effect."""
        if not self._is_signed:
            self._is_signed = True
            self.add(f"@{self._author}")
        self._unsent.append((f"{word} ", loser, kept))
        self._length += len(word) + 1
        if is_choice:
            self._chosen = self._length

    def keep(self, failed: str) -> None:
        """R149: notes that the function acts on the failure of this job."""
        if (mark := digest(failed)[:8]) not in self.marks:
            self.marks.add(mark)
            self.add(f"^{mark}", is_choice=True, kept=failed)

    async def commit_only(self, word: str) -> None:
        """Commits a last entry. The function has not acted on those that are unsent, so they are dropped."""
        async with self._lock:
            self._unsent.clear()
            self._length = self._sent
        self.add(word, is_choice=True)
        await self.commit()

    async def commit(self) -> None:
        """Returns when the cluster has all choices so far."""
        chosen = self._chosen
        while self._sent < chosen:
            async with self._lock:
                if self._sent < chosen:
                    await self._send()

    @cached_property
    def _lock(self) -> asyncio.Lock:
        return asyncio.Lock()

    async def _send(self) -> None:
        words: list[str] = []
        losers: list[str] = []
        keep: list[str] = []
        size = 0
        for word, loser, kept in self._unsent:
            if size >= APPENDED_BYTES_MAX or LOSERS_MAX in (len(losers), len(keep)):
                break
            words.append(word)
            losers += [loser] if loser else []
            keep += [kept] if kept else []
            size += len(word)
        body = {"offset": self._sent, "text": "".join(words), "cancel": losers}
        await self._post({**body, "keep": keep} if keep else body)
        self._sent += size
        for _ in words:
            self._unsent.popleft()
