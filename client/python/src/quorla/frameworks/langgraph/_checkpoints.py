"""Shows an attempt only the checkpoints that its job has started from, and those that it has saved itself.

The latest checkpoint of a thread may be of an earlier attempt, which got further. So a step chooses the first one.
"""

from __future__ import annotations

import copy
import itertools
from collections.abc import AsyncIterator, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakKeyDictionary

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import BaseCheckpointSaver, CheckpointTuple

from quorla.errors import Failure
from quorla.frameworks._run import Run


@dataclass
class _Thread:
    start: str | None = None
    """The last checkpoint from before this attempt has used the thread."""
    latest: str | None = None
    saved: set[str] = field(default_factory=set)
    is_used: bool = False
    """Whether this attempt has run or changed it."""

    def shows(self, checkpoint: str) -> bool:
        # Ids rise with time.
        return checkpoint in self.saved or checkpoint <= (self.start or "")


_threads: WeakKeyDictionary[object, dict[tuple[Any, ...], _Thread]] = WeakKeyDictionary()
"""By job, and then by checkpointer, thread and namespace."""


def view(run: Run, saver: BaseCheckpointSaver[Any], *, starts: bool) -> BaseCheckpointSaver[Any]:
    """A copy of the checkpointer. `starts`: it is for a run of the graph, and not for `get_state` and the like."""
    original: BaseCheckpointSaver[Any] = vars(saver).get("_quorla_original", saver)
    own, methods = copy.copy(original), _View(run, original, starts)
    vars(own).update(
        {name: getattr(methods, name) for name in ("get_tuple", "aget_tuple", "list", "alist", "put", "aput")}
    )
    vars(own)["_quorla_original"] = original
    return own


class _View:
    def __init__(self, run: Run, saver: BaseCheckpointSaver[Any], starts: bool) -> None:
        self._run = run
        self._saver = saver
        self._starts = starts
        self._step = "checkpoint" if starts else "state"

    def get_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        latest = self._saver.get_tuple(config)
        if not (key := _key(config)):
            return latest
        thread = self._thread(key)
        if self._starts or not thread.is_used:
            self._choose(thread, self._run.step(self._step, lambda: _id(latest), key))
        chosen = thread.latest
        return _checked(chosen, (self._saver.get_tuple(_at(config, chosen)) or latest) if chosen else None)

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        async def choose() -> str | None:
            return _id(latest)

        latest = await self._saver.aget_tuple(config)
        if not (key := _key(config)):
            return latest
        thread = self._thread(key)
        if self._starts or not thread.is_used:
            self._choose(thread, await self._run.async_step(self._step, choose, key))
        chosen = thread.latest
        return _checked(chosen, (await self._saver.aget_tuple(_at(config, chosen)) or latest) if chosen else None)

    def list(self, config: Any, *, limit: int | None = None, **more: Any) -> Iterator[CheckpointTuple]:
        if self._starts or not (key := config and _key(config)):
            return self._saver.list(config, limit=limit, **more)
        self.get_tuple(config)
        return _shown(self._thread(key), self._saver.list(config, **more), limit)

    async def alist(self, config: Any, *, limit: int | None = None, **more: Any) -> AsyncIterator[CheckpointTuple]:
        if self._starts or not (key := config and _key(config)):
            async for found in self._saver.alist(config, limit=limit, **more):
                yield found
            return
        await self.aget_tuple(config)
        for found in _shown(self._thread(key), [one async for one in self._saver.alist(config, **more)], limit):
            yield found

    def put(self, *arguments: Any, **keywords: Any) -> RunnableConfig:
        return self._note(self._saver.put(*arguments, **keywords))

    async def aput(self, *arguments: Any, **keywords: Any) -> RunnableConfig:
        return self._note(await self._saver.aput(*arguments, **keywords))

    def _thread(self, key: Iterable[str]) -> _Thread:
        return _threads.setdefault(self._run.job, {}).setdefault((id(self._saver), *key), _Thread())

    def _choose(self, thread: _Thread, checkpoint: str | None) -> None:
        thread.start = thread.start if thread.is_used else checkpoint
        thread.latest = checkpoint
        thread.is_used |= self._starts

    def _note(self, saved: RunnableConfig) -> RunnableConfig:
        given = saved["configurable"]
        if key := _key({"configurable": {**given, "checkpoint_id": None}}):
            thread = self._thread(key)
            thread.latest = given["checkpoint_id"]
            thread.saved.add(given["checkpoint_id"])
            thread.is_used = True
        return saved


def _shown(thread: _Thread, found: Iterable[CheckpointTuple], limit: int | None) -> Iterator[CheckpointTuple]:
    return itertools.islice((one for one in found if thread.shows(one.checkpoint["id"])), limit)


def _key(config: RunnableConfig) -> list[str] | None:
    """None if the checkpoint is named, or belongs to one task, which is new in each attempt."""
    given = config["configurable"]
    namespace = given.get("checkpoint_ns", "")
    return None if given.get("checkpoint_id") or ":" in namespace else [str(given["thread_id"]), namespace]


def _id(found: CheckpointTuple | None) -> str | None:
    return found.checkpoint["id"] if found else None


def _at(config: RunnableConfig, checkpoint: str) -> RunnableConfig:
    return {**config, "configurable": {"checkpoint_ns": "", **config["configurable"], "checkpoint_id": checkpoint}}


def _checked(chosen: str | None, found: CheckpointTuple | None) -> CheckpointTuple | None:
    if chosen and not found:
        cure = "Use a checkpointer that all workers share, and the same thread_id in each attempt."
        raise Failure(f"the checkpoint {chosen}, from which this job has started, is gone. {cure}")
    return found
