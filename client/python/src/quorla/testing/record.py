"""A job of the cluster in memory, and what the API shows of it."""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Callable

from quorla.defaults import STEP_NAME
from quorla.errors import Refused
from quorla.jobs import RESULT_BYTES_MAX
from quorla.payload import to_bytes, to_payload

if TYPE_CHECKING:
    from quorla.testing.recording import Recording

Json = dict[str, Any]

CLEAN_UP = ("end", "failure", "undo")
CONSENT = ("done", "not-done")
CODES = {"deadline_exceeded": 124, "failed": 125, "cancelled": 130}
"""The codes of failures that have no exit code."""


@dataclass(eq=False)
class Slot:
    """A step in the list of its job. If the step runs again, it gets a new slot in the same place."""

    job: Record
    name: str
    count: int
    identity: Json
    fingerprint: str | None
    fence: int
    """The last attempt that has requested it."""
    failed_attempts: int
    """The failed attempts of its requester at the first request."""
    undo: Record | None = None
    may_differ: bool = False
    order_length: int = 0
    """That of its job's order when it was first requested."""
    is_void: bool = False
    """Whether a retry from a step repeats it."""
    is_reopened: bool = False
    """Whether it has followed a step that has since run again with success."""
    is_kept: bool = False
    """Whether the program has acted on its failure (R149)."""
    is_replaced: bool = False
    """Whether a person has accepted a change of it."""

    @property
    def runs_afresh(self) -> bool:
        """Whether it counts as not having happened."""
        return self.is_void or self.is_undone

    @property
    def is_undone(self) -> bool:
        """Whether its undo, or a retry of that, has succeeded."""
        return self.job.is_undone

    @property
    def has_held_undo(self) -> bool:
        """Whether it has an undo that can still run."""
        return self.undo is not None and self.undo.is_held


@dataclass(eq=False)
class ModelRequest:
    """A request of a job to a model. It is a step, but tests see it among the calls of their model."""

    identity: str
    count: int
    fingerprint: str | None
    number: int
    position: int
    """How many other steps its job had before it."""
    attempt: tuple[str, int]
    """The job that has made it, with its failed attempts: after a further one, an error is not replayed."""
    fence: int
    """The last attempt that has made it."""
    body: str
    id: str = field(default_factory=lambda: secrets.token_hex(13))
    outcome: Json | Exception | None = None
    ended: threading.Event = field(default_factory=threading.Event)
    end_number: int | None = None
    is_kept: bool = False


@dataclass
class EarlierSteps:
    """The steps of the last run of a program that starts from nothing. If there were others, any step may have run."""

    slots: list[Slot]
    is_complete: bool


@dataclass(eq=False)
class Record:
    """Times are milliseconds on the cluster's clock."""

    request: Json
    since: int
    parent: Record | None = None
    kind: str = "job"
    question: Json | None = None
    id: str = field(default_factory=lambda: f"{secrets.token_hex(8)}-{secrets.token_hex(5)}")
    slots: list[Slot] = field(default_factory=list)
    requests: list[ModelRequest] = field(default_factory=list)
    first_job: str | None = None
    """The job that has begun its steps, if that is another one."""
    reruns_before: int = 0
    """Kept failures run again, unless an attempt with this fence or a later one has requested them."""
    reopens_from: int | None = None
    """If it repeats a step: the number of the first step that may have depended on that."""
    order: str = ""
    """The order in which its program has seen its steps end (R106)."""
    end_number: int | None = None
    """How many jobs had ended before it. Many end at the same time on the cluster's clock."""
    undoes: Record | None = None
    is_held: bool = False
    """Whether it is a clean-up step that waits for the end of its job."""
    not_before: int = 0
    is_debounced: bool = False
    """Whether it replaces earlier jobs, and later ones replace it until it starts."""
    cache_key: str | None = None
    unique_key: str | None = None
    progress: Json | None = None

    fence: int = 0
    started: int = 0
    stop: Callable[[], None] | None = None
    """Set while an attempt runs."""
    is_timed_out: bool = False
    awaited: list[Record] = field(default_factory=list)
    awaits_any: bool = False
    failures: int = 0
    """Failed attempts since its last new step (R43)."""
    failed_attempts: int = 0
    failed_reasons: list[str] = field(default_factory=list)
    """One for each of them."""
    awaits_budget: bool = False
    """Whether its attempt is being ended to wait for a budget."""
    expenses: list[Json] = field(default_factory=list)
    """Its own and those of its steps."""
    budgeted: dict[int, Decimal] = field(default_factory=dict)
    """What its budget has counted, by the end of the period."""
    writes: dict[int, bytearray] = field(default_factory=dict)
    """Its output, by the fences of its attempts."""

    outcome: str | None = None
    """The state in which it ends, after its steps have ended."""
    stops: int = 0
    ended_fence: int | None = None
    """Set when it has ended. Only later attempts of its requester see that, so they all begin again."""
    reason: str | None = None
    end: Json = field(default_factory=dict)
    """What its last attempt has reported."""
    steps_at_failure: int | None = None
    """How many steps its requester had when this step, or the one that it repeats, failed."""
    received: set[int] = field(default_factory=set)
    """The numbers of the events that its steps have got. Its continuation has the same set."""
    event_number: int | None = None
    """The event that this step has got."""
    event_time: Json | None = None
    links: Json = field(default_factory=dict)
    """Further fields of its view."""

    finishes_by: int | None = None
    """Set if it is a step with an undo that may finish its attempt, and is then cancelled."""
    is_unwanted: bool = False
    """Whether it is undone however its job ends."""
    is_interrupted: bool = False
    repeats_unknown: bool = False
    late_end: Json | None = None
    """The result of a function that has returned after it was stopped."""
    is_undone: bool = False
    last_undo: Record | None = None
    """The latest retry of its undo (R153)."""
    failed_undos: list[tuple[str, str]] = field(default_factory=list)
    """Its own and those of its steps: their ids, and what a person must know."""
    needs_consent: bool = False
    awaits_consent: bool = False
    earlier_end: Json | None = None
    """The result that it has if a person says that its work is done."""
    earlier: EarlierSteps | None = None
    recording: Recording | None = None
    """Set in a replay."""

    @property
    def function(self) -> str | None:
        """The function that it calls."""
        return self.request["function"]["name"] if self.request.get("function") else None

    @property
    def name(self) -> str:
        """Its own name, or that of its function, question or program."""
        if name := self.request.get("name") or self.function:
            return str(name)
        first: str = (self.request["command"] or [self.request["image"].partition("@")[0]])[0]
        return first if self.question else first.rpartition("/")[2]

    @property
    def key(self) -> tuple[str, str] | None:
        """Its queue and key, if it has a key. A workspace is one key in all queues."""
        if self.request.get("workspace"):
            return ("", self.request["workspace"])
        return (self.request.get("queue", "default"), self.request["key"]) if self.request.get("key") else None

    @property
    def stdin(self) -> bytes:
        """Its input, unless that is large."""
        return to_bytes(self.request.get("stdin") or "")

    @property
    def has_ended(self) -> bool:
        """Whether nothing can change any more."""
        return self.ended_fence is not None

    @property
    def has_succeeded(self) -> bool:
        """Whether it has ended, and with success."""
        return self.has_ended and self.outcome == "succeeded"

    @property
    def has_failed(self) -> bool:
        """Whether it has ended without success. A clean-up step has no result that a program could act on."""
        return self.has_ended and self.outcome != "succeeded" and self.kind not in CLEAN_UP

    @property
    def is_announced(self) -> bool:
        """R62: whether it is a local step with an undo whose code has begun, and whose end was not reported."""
        return self.is_held and self.kind == "local"

    @property
    def has_used_its_only_run(self) -> bool:
        """Whether it has started with `restart = never`."""
        return self.request.get("restart") == "never" and self.fence > 0

    @property
    def must_not_run_twice(self) -> bool:
        """Whether a person must agree before it is repeated. A step that has asked stands for the one before it."""
        return (self.has_used_its_only_run or (self.needs_consent and not self.fence)) and self.kind not in CLEAN_UP

    @property
    def effect(self) -> str | None:
        """R62: `taken` if it has delivered its result, even too late, and `unknown` if it was interrupted."""
        if self.has_succeeded or self.late_end:
            return "taken"
        return "unknown" if self.is_interrupted or self.repeats_unknown else None

    @property
    def failed_to_undo(self) -> Record | None:
        """The step whose effect is still there, if this is its undo."""
        return None if self.has_succeeded or (self.parent and self.outcome == "cancelled") else self.undoes

    @property
    def is_asked(self) -> bool:
        """Whether it is an open question, and neither a sleep nor a wait for an event."""
        asks = self.awaits_consent or (self.question and not self.is_sleep and not self.awaited_event)
        return bool(asks and not self.outcome)

    @property
    def is_sleep(self) -> bool:
        """Whether it only waits for a time."""
        return bool(self.question and self.question.get("answers") == ["now"])

    @property
    def awaited_event(self) -> Json | None:
        """The name and the key, if it is a step that an event ends."""
        return self.question.get("event") if self.question else None

    def live_steps(self) -> Iterator[Record]:
        """This job, and all below it that have no outcome."""
        yield self
        for slot in self.slots:
            if not slot.job.outcome:
                yield from slot.job.live_steps()

    def take_over(self, former: Record) -> None:
        """Continues the steps of a job that it repeats."""
        self.slots, self.order, self.received = former.slots, former.order, former.received
        self.requests, self.first_job = former.requests, former.first_job or former.id
        for slot in self.slots:
            slot.may_differ = True

    def steps_left_behind(self) -> EarlierSteps | None:
        """What a job that repeats this one from nothing must know."""
        return EarlierSteps(self.slots, is_complete=self.earlier is None) if self.slots else self.earlier

    def setting(self, group: str, name: str, default: Any = None) -> Any:
        """A field of `retry` or `timeouts`."""
        return (self.request.get(group) or {}).get(name, default)

    def output(self, end: Json | None = None) -> Json | None:
        """What the program that has requested it gets, or would get for that end."""
        if not (end or self.has_succeeded):
            return None
        whole = to_bytes((end or self.end)["outcome"]["done"])
        is_whole = self.function or self.kind == "local"
        omitted = 0 if is_whole else max(len(whole) - self.request.get("output_tail_bytes", RESULT_BYTES_MAX), 0)
        return {"bytes": to_payload(whole[omitted:]), "bytes_omitted": omitted}

    def view(self) -> Json:
        """The fields of a `JobView` that have a meaning without nodes."""
        done = self.end["outcome"]["done"] if self.has_succeeded else None
        answered = {"answer": done, "details": self.request.get("stdin"), "received": self.event_time}
        failure = None
        if self.has_ended and self.outcome in CODES:
            failure = self.end.get("failure") if self.outcome == "failed" else None
            failure = failure or {"type": self.outcome, "message": self.reason, "code": CODES[self.outcome]}
            named = (
                f"; {words}, see job {undo}" for undo, words in self.failed_undos if undo not in failure["message"]
            )
            failure = {**failure, "message": failure["message"] + "".join(named)}
        return {
            "id": self.id,
            "name": self.name,
            "command": self.request.get("command", []),
            "function": self.request.get("function"),
            "queue": self.request.get("queue", "default"),
            "labels": self.request["labels"],
            "state": self.outcome if self.has_ended else "running" if self.stop else "queued",
            "phase": "asked" if self.is_asked else None,
            "progress": self.progress,
            "terms": {"unique": bool(self.unique_key), "context": self.request.get("context", {})},
            "steps": len(self.slots),
            "reason": self.reason,
            "attempts_total": int(self.fence > 0),
            "attempts": [],
            "tasks": None,
            "result": done if self.function or self.kind == "local" else None,
            "question": self.question and {**self.question, **answered},
            "saved": self.end.get("saved"),
            "failure": failure,
            "cost": self._cost() if self.expenses else None,
            **self.links,
        }

    def _cost(self) -> Json:
        amount = sum((Decimal(expense["amount"]) for expense in self.expenses), Decimal(0))
        tokens = {name: sum(expense[name] for expense in self.expenses) for name in ("input_tokens", "output_tokens")}
        counts = {"requests": len(self.expenses), "estimated_requests": 0}
        return {"amount": format(amount.normalize(), "f"), "estimated": "0", **tokens, **counts}


def label(name: str, count: int) -> str:
    """As `quorla job info` shows a step."""
    return f"{name} {count + 1}" if count else name


def is_internal(name: str) -> bool:
    """Whether the library has made a step for itself."""
    return name == STEP_NAME or name.startswith("quorla ")


def invalid(message: str) -> Refused:
    """The refusal of a request that a node would refuse too."""
    return Refused(message, code="invalid_request")


def unsupported(what: str) -> Refused:
    """The refusal of a request that only a real cluster can answer."""
    return Refused(f"quorla.testing.Cluster can't {what}", code="unsupported", hint="Use quorla.testing.DevCluster.")
