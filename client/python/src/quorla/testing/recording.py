"""Replays what `quorla job export` has written: programs run, and their other steps end as they did then."""

from __future__ import annotations

import json
import math
import os
import threading
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Callable

from quorla.errors import Refused
from quorla.journal import step_key
from quorla.payload import to_bytes
from quorla.replay import StepPosition
from quorla.testing.models import ModelError
from quorla.testing.record import CLEAN_UP, Json, Record, is_internal, label
from quorla.values.unset import all_unmarked
from quorla.views import ENDED

if TYPE_CHECKING:
    from quorla.testing.node import Node

FORMAT = 1
MODEL_FUNCTION = "quorla:model"
SHOWN_CHARS = 80
RAN_TO_ITS_END = ("succeeded", "failed")
NEVER_ENDS: Json = {"state": "queued"}
_MISSING = object()


class Differs(AssertionError):
    """Today's code does not do what the exported job did."""

    def __init__(self, where: tuple[str, ...], how: str) -> None:
        super().__init__(f"the replay first differs at {' > '.join(where)}: {how}")
        self.where = where
        """The names of the job, and of the steps down to the one that differs."""


class Replay:
    """One replay. It stops at the first difference."""

    def __init__(self, node: Node, export: str | os.PathLike[str], *, nested: bool) -> None:
        try:
            document = json.loads(Path(export).read_bytes())
        except ValueError as error:
            raise ValueError(f"{export} is not the output of `quorla job export`: {error}") from None
        if not isinstance(document, dict) or "quorla_export" not in document:
            raise ValueError(f"{export} is not the output of `quorla job export`")
        if document["quorla_export"] != FORMAT:
            raise ValueError(f"{export} has the format {document['quorla_export']}; install a newer library")
        recorded = document["job"]
        if recorded["function"] not in node.attempts.offers:
            what = f"the function {recorded['function']}, which no worker of this Cluster offers"
            raise ValueError(f"{export} can't be replayed: it ran {what if recorded['function'] else 'a command'}")
        self.node = node
        self.nested = nested
        self.difference: Differs | None = None
        self.is_over = False
        self.top = Recording(self, recorded, (recorded["name"],), runs=True)
        self._pending: list[Record] = []

    async def run(self) -> Record:
        """Returns the job when it has ended."""
        recorded = self.top.recorded
        request = {"function": {"name": recorded["function"]}, "name": recorded["name"], "stdin": recorded["input"]}
        job = self.node.draft({**request, "key": recorded["key"]})
        self.node.accept(self.top.attach(job))
        while not job.has_ended:
            await self.node.settle(lambda: self.is_over)
            if not job.has_ended and (self.is_over or not (self.top.fire_timer() or self._end_next_step())):
                self.top.check_unused()
                self.is_over = True
                # The steps of a job that took too long were cleaned up like those of a failed one.
                outcome = recorded["state"] if recorded["state"] == "deadline_exceeded" else "cancelled"
                self.node.call_off(job, outcome, "the export ends here")
                await self.node.settle()
        return job

    def differs(self, where: tuple[str, ...], how: str) -> None:
        """Notes a difference. Any thread may call it."""
        if not self.is_over:
            self.difference = Differs(where, how)
            self.is_over = True

    def hold(self, step: Record) -> None:
        """Keeps a step until its turn has come."""
        self._pending.append(step)

    def _end_next_step(self) -> bool:
        """Ends one step at a time, in the recorded order, so that races have the same winners."""
        self._pending = [step for step in self._pending if not step.outcome]
        due = [(step.recording.ended_ms(), at) for at, step in enumerate(self._pending) if step.recording]
        ended_ms, at = min(due, default=(math.inf, 0))
        if ended_ms < math.inf and (recording := self._pending[at].recording):
            recording.end(self._pending[at])
        return ended_ms < math.inf


class Recording:
    """What is recorded of one job or step."""

    def __init__(self, replay: Replay, recorded: Json, where: tuple[str, ...], *, runs: bool) -> None:
        self.recorded = recorded
        self.runs = runs
        """Whether today's code runs for it."""
        self._replay = replay
        self._where = where
        steps = recorded.get("steps", ()) if runs else ()
        self._unused = [step for step in steps if step["kind"] != "undo" and not is_internal(step["name"])]
        self._order: deque[str] = deque(recorded.get("order", "").split() if runs else ())
        self._job: Record | None = None
        self._below: list[Recording] = []
        self._lock = threading.Lock()

    def attach(self, job: Record) -> Record:
        """Makes a job follow this recording, and nothing else."""
        job.recording = self
        self._job = job
        for name in ("cache_ms", "debounce_ms", "not_before_ms", "retry", "budget"):
            job.request.pop(name, None)
        if self.runs and job.key:
            state = to_bytes(self.recorded.get("state_before") or "{}").decode()
            self._replay.node.states[job.function, job.request["key"]] = state
        return job

    def step(self, new: Record, name: str, count: int) -> Recording:
        """Finds the record of a new step. Raises `Refused` if the replay ends here."""
        if self._was_given_up(name, count):
            self._below.append(Recording(self._replay, NEVER_ENDS, self._where, runs=False))
            self._below[-1].attach(new)
            return self._below[-1]
        with self._lock:
            named = [step for step in self._unused if step["name"] == name and step["function"] != MODEL_FUNCTION]
            # Tasks may reach their steps in another order than they did then.
            named.sort(key=lambda step: step["count"] != count)
            found = next((step for step in named if not _difference(step, new)), None)
            where = (*self._where, label(name, count))
            if found is None and named:
                self._replay.differs(where, _difference(named[0], new) or "")
            elif found is None:
                self._is_new(where, "the export has no such step")
            if found is None or self._replay.is_over:
                self._replay.node.changed()
                raise Refused(f"run the step {name}: the replay has ended", code="step_differs")
            self._unused.remove(found)
        is_program = found["steps"] and found["state"] in RAN_TO_ITS_END and new.kind == "job"
        runs = bool(self._replay.nested and is_program and new.function in self._replay.node.attempts.offers)
        self._below.append(Recording(self._replay, found, where, runs=runs))
        self._below[-1].attach(new)
        if new.kind not in CLEAN_UP and not runs:
            self._replay.hold(new)
        return self._below[-1]

    def has(self, name: str) -> bool:
        """Whether the export has a step with this name."""
        return any(step["name"] == name for step in self.recorded.get("steps", ()))

    def undo(self, undo: Record) -> None:
        """An undo is not compared, and nothing runs for it."""
        Recording(self._replay, {}, self._where, runs=False).attach(undo)

    def model(self, body: Json, identity: Callable[[Json], Json]) -> Json:
        """The recorded answer to a request to a model. `identity` gives what is compared. Raises `ModelError`."""
        body = identity(body)
        with self._lock:
            asked = [step for step in self.recorded["steps"] if step["function"] == MODEL_FUNCTION]
            unused = [step for step in asked if step in self._unused and _has_response(step)]
            same = (step for step in unused if identity(_value(step["input"])) == body)
            # The prompt of a private or very large request is not recorded.
            unknown = (step for step in unused if "not_recorded" in _value(step["input"]))
            found = next(same, None) or next(unknown, None)
            number = asked.index(found or unused[0]) if unused else len(asked)
            where = (*self._where, f"request {number + 1} to a model")
            if found:
                self._unused.remove(found)
            elif unused:
                was = identity(_value(unused[0]["input"]))
                self._replay.differs(where, _first_difference("request", was, body) or "")
            else:
                self._is_new(where, "the export has no such request")
        if found and found["failure"]:
            told = _value(found["failure"]["details"])
            error = ModelError(told["status"], told["error"].get("message", ""), told["error"].get("code"))
            error._is_in_stream = told.get("is_in_stream", False)
            raise error
        answer: Json = _value(found["result"]) if found else {}
        if "not_recorded" in answer:
            self._replay.differs(where, "its answer was not recorded, because the models were private")
        if self._replay.is_over:
            raise ModelError(409, "the replay has ended", "step_differs")
        return answer

    def fire_timer(self) -> bool:
        """Lets a function that waits begin again with a timer of its own, if that has fired before its steps ended."""
        if any(below.fire_timer() for below in self._below):
            return True
        job = self._job
        if not (self._order and job and job.awaited and not job.outcome):
            return False
        steps = {_key(slot.name, slot.count): slot.job for slot in job.slots if slot.count >= 0}
        missing = {_key(step["name"], step["count"]) for owner, step in self._required() if owner is self}
        while self._order:
            word = self._order[0]
            key = word[1:].partition(":")[0]
            if (word[0] in "+!" and key in missing) or (word[0] == "=" and key in steps and not steps[key].outcome):
                break
            if self._order.popleft()[0] == "~":
                job.order += "".join(f"+{key} " for key, step in steps.items() if not (step.outcome or step.is_held))
                job.order += f"{word} "
                job.awaited = []
                return True
        return False

    def ended_ms(self) -> float:
        """When it ended. Never, if that was only because the whole job was stopped."""
        top = self._replay.top
        is_last = self.recorded["state"] == "cancelled" and top.is_cut_short and not any(top._required())
        return math.inf if is_last or self.recorded["state"] not in ENDED else float(self.recorded["ended_ms"])

    def report(self) -> Json:
        """Its end, as a worker would report it."""
        recorded = self.recorded
        saved = {"files": recorded["saved_files"]} if recorded.get("saved_files") else None
        if failure := recorded["failure"]:
            return {"outcome": {"failed": failure}, "failure": failure, "saved": saved}
        return {"outcome": {"done": recorded["result"] or ""}, "saved": saved}

    def end(self, job: Record) -> None:
        """Ends a job as it has ended then."""
        node = self._replay.node
        job.fence = job.fence or int(not job.question)
        if job.kind in CLEAN_UP:
            node.conclude(job, {"outcome": {"done": ""}})
            return
        if not job.function:
            job.writes = {job.fence: bytearray(to_bytes(self.recorded["result"] or ""))}
        if self.recorded["state"] in RAN_TO_ITS_END:
            node.conclude(job, self.report())
        else:
            node.call_off(job, self.recorded["state"], self.recorded["failure"]["message"])

    def check_end(self, job: Record) -> None:
        """Compares the end of a program with the recorded one."""
        if not self.runs or job.outcome not in RAN_TO_ITS_END:
            return
        recorded, failure = self.recorded, job.end.get("failure") if job.outcome == "failed" else None
        was, now = _ending(recorded["state"], recorded["failure"]), _ending(job.outcome, failure)
        is_alike = was[0] == now[0] or (self.is_cut_short and not any(self._required()))
        if failure and not is_alike:
            self._replay.differs(self._where, f"it {was[1]}, and now {now[1]}")
        self.check_unused()
        if not is_alike:
            self._replay.differs(self._where, f"it {was[1]}, and now {now[1]}")
        elif job.outcome == recorded["state"] == "succeeded" and (how := _other_result(recorded, job.end)):
            self._replay.differs(self._where, how)

    def check_unused(self) -> None:
        """Notes the first recorded step that was not requested."""
        for owner, step in self._required():
            name = "a request to a model" if step["function"] == MODEL_FUNCTION else label(step["name"], step["count"])
            self._replay.differs((*owner._where, name), "the job requested it, and now does not")

    @property
    def is_cut_short(self) -> bool:
        """Whether the job was stopped, or had not ended when it was exported."""
        return self.recorded["state"] not in RAN_TO_ITS_END

    def _was_given_up(self, name: str, count: int) -> bool:
        """Whether a step has lost a race before the cluster heard of it."""
        is_lost = f" -{_key(name, count)}" in self.recorded.get("order", "")
        return is_lost and not any((step["name"], step["count"]) == (name, count) for step in self.recorded["steps"])

    def _required(self) -> Iterator[tuple[Recording, Json]]:
        for below in self._below:
            yield from below._required()
        for step in self._unused:
            if not step.get("left_out") and (step["function"] != MODEL_FUNCTION or _has_response(step)):
                yield self, step

    def _is_new(self, where: tuple[str, ...], how: str) -> None:
        missing = next((step for owner, step in self._required() if owner is self), None)
        if missing:
            self._replay.differs(where, f"{how}; its next one is {label(missing['name'], missing['count'])}")
        elif not self.is_cut_short:
            self._replay.differs(where, how)
        self._replay.is_over = True


def _key(name: str, count: int) -> str:
    return step_key(StepPosition(name, "", None, count))


def _has_response(request: Json) -> bool:
    return bool(request["state"] == "succeeded" or (request["failure"] or {}).get("type") == "ModelError")


def _value(payload: Any) -> Any:
    return all_unmarked(json.loads(to_bytes(payload or "null")))


def _ending(state: str, failure: Json | None) -> tuple[object, str]:
    """What is compared of an end, and its words. Messages often have paths and ids."""
    if state == "failed" and failure:
        return (failure["type"], failure["code"]), f"failed with {failure['type']}: {failure['message']}"
    return state, state if state == "succeeded" else f"was {state}"


def _other_result(recorded: Json, end: Json) -> str | None:
    if bool(recorded.get("continues")) != bool(end.get("continues")):
        return (
            "it went on as a new job, and now does not" if recorded.get("continues") else "now it goes on as a new job"
        )
    if recorded.get("continues"):
        return None
    if large := (end.get("saved") or {}).get("large_result"):
        return None if large == recorded.get("large_result") else "its result, which is large, is another one now"
    return _first_difference("result", _value(recorded["result"]), _value(end["outcome"]["done"]))


def _difference(recorded: Json, new: Record) -> str | None:
    """How a request differs from the recorded step."""
    has_values = new.function or new.kind == "local"
    parts = [
        ("kind", recorded["kind"], new.kind),
        ("function", recorded["function"], new.function),
        ("key", recorded["key"], new.request.get("key")),
    ]
    if not has_values and new.request["command"]:
        parts.append(("command", recorded["command"], new.request["command"]))
    how = next(filter(None, (_first_difference(*part) for part in parts)), None)
    if how or new.request.get("large_input") or recorded.get("large_input"):
        is_same = new.request.get("large_input") == recorded.get("large_input")
        return how or (None if is_same else "its input, which is large, is another one now")
    if has_values:
        return _first_difference("input", _value(recorded["input"]), _value(new.request.get("stdin")))
    was, now = (given.decode(errors="backslashreplace") for given in (to_bytes(recorded["input"]), new.stdin))
    return _first_difference("input", was, now)


def _first_difference(path: str, was: Any, now: Any) -> str | None:
    inner: Iterator[str | None]
    if isinstance(was, dict) and isinstance(now, dict):
        names = {**was, **now}
        inner = (_first_difference(f"{path}.{it}", was.get(it, _MISSING), now.get(it, _MISSING)) for it in names)
    elif isinstance(was, list) and isinstance(now, list):
        pairs = zip([*was, _MISSING], [*now, _MISSING])
        inner = (_first_difference(f"{path}[{at}]", *pair) for at, pair in enumerate(pairs))
    elif was == now and isinstance(was, bool) == isinstance(now, bool):
        return None
    else:
        both = ["missing" if it is _MISSING else json.dumps(it, ensure_ascii=False) for it in (was, now)]
        alike = next((at for at, (one, other) in enumerate(zip(*both)) if one != other), min(map(len, both)))
        start = max(alike - SHOWN_CHARS // 2, 0)
        before, after = (("..." if start else "") + text[start : start + SHOWN_CHARS] for text in both)
        return f"{path} was {before}, and is now {after}"
    return next(filter(None, inner), None)
