"""The life of jobs in memory: attempts, retries, timeouts, keys, the cache and clean-up.

Everything here runs on one event loop. The clock jumps to the next timer when no attempt runs.
"""

from __future__ import annotations

import asyncio
import functools
import json
import time
from collections.abc import Iterator
from typing import Callable

from quorla.errors import Refused
from quorla.offer import offer_called
from quorla.options import BACKOFF_MS, BACKOFF_MS_MAX
from quorla.payload import to_bytes, to_json, to_payload
from quorla.testing import requests
from quorla.testing.attempts import Attempts
from quorla.testing.events import KeptEvents
from quorla.testing.record import CLEAN_UP, CODES, CONSENT, Json, Record, invalid, is_internal
from quorla.testing.run import CONTINUATIONS_MAX
from quorla.testing.stops import kept_failures
from quorla.testing.thread import WaitingThread
from quorla.threads import function_executor, resolve, spawn

RUNNING_MAX = 64
"""Attempts at a time. Each plain function needs a thread."""
UNDO_GRACE_MS = 60_000
"""How long a running step with an undo may go on when its job no longer needs it."""
FAILED_UNDOS_NAMED_MAX = 8


class Node:
    """The node of the cluster in memory."""

    def __init__(self, attempts: Attempts, thread: WaitingThread | None = None) -> None:
        self.attempts = attempts
        self.thread = thread
        """Set if plain functions run in the thread that waits for the cluster."""
        self.now = 0
        self.fence = 0
        self.jobs: dict[str, Record] = {}
        self.states: dict[tuple[str | None, str | None], str] = {}
        """By function and key."""
        self._events = KeptEvents()
        self._live: dict[Record, None] = {}
        self._running = 0
        self._continuations = 0
        """Since the clock has last moved."""
        self._cached: dict[str | None, tuple[Record, int]] = {}
        self._waiters: list[asyncio.Future[None]] = []
        self._is_due = False
        self._error: Exception | None = None

    @property
    def ends(self) -> int:
        """How many jobs have ended. It stands for the time of an end, because many share one on the clock."""
        return len(self.jobs) - len(self._live)

    def draft(self, request: Json, parent: Record | None = None, kind: str = "job") -> Record:
        """A job that is not accepted yet."""
        offer = offer_called(self.attempts.offers, request.get("function"))
        return Record(requests.completed(request, offer.defaults if offer else {}, parent), self.now, parent, kind)

    def submit(self, job: Record) -> Json:
        """Accepts a job, unless it is unique, and an equal one waits or runs (R172)."""
        key = requests.unique_key(job)
        holders = (it for it in self._live if it.unique_key == key and (not it.outcome or it.end.get("continues")))
        holder = next(holders, None) if key else None
        return {"job_id": (holder or self.accept(job)).id, "existing": holder is not None}

    def accept(self, job: Record, *, is_repeat: bool = False) -> Record:
        """Accepts a job. A retry and a continuation are repeats, and replace no job."""
        request = job.request
        job.unique_key = job.unique_key or requests.unique_key(job)
        requests.note_step_inputs(job)
        if not job.recording:
            request["files"] = [self.attempts.sets.pinned(layer) for layer in request.get("files", ())]
        delay = max(round((request.pop("not_before_ms", None) or 0) / 1000 - time.time()) * 1000, 0)
        job.not_before = self.now + max(delay, request.get("debounce_ms") or 0)
        is_debounced = request.get("debounce_ms") is not None or bool(request.get("replace"))
        job.is_debounced = is_debounced and not is_repeat and job.kind not in CLEAN_UP
        for other in requests.replaced_by(job, self._live, self.now):
            other.links["replaced_by"] = job.id
            self.call_off(other, "cancelled", "a later job with its key has replaced it")
        job.cache_key = requests.cache_key(job) if request.get("cache_ms") else None
        self.jobs[job.id] = job
        self._live[job] = None
        self.changed()
        return job

    def call_off(self, job: Record, outcome: str, reason: str) -> None:
        """Ends a job without success. The second time, its clean-up steps are stopped too."""
        job.stops += 1
        job.is_held = False
        if not job.outcome:
            job.outcome = outcome
            job.reason = reason
            job.is_interrupted |= bool(job.stop or job.awaited)
            if job.stop:
                job.stop()
        self.changed()

    def stop_step(self, step: Record, reason: str, *, is_replaced: bool = False) -> None:
        """Stops a step that its job no longer needs. R62: if it has an undo, it may finish its attempt."""
        slots = step.parent.slots if step.parent else []
        if not (step.stop and any(slot.job is step and slot.has_held_undo for slot in slots)):
            self.call_off(step, "cancelled", reason)
        elif step.finishes_by is None:
            step.finishes_by = self.now + UNDO_GRACE_MS
            step.is_unwanted = not is_replaced
            self.changed()

    def conclude(self, job: Record, end: Json) -> None:
        """Ends a job with the report of an attempt."""
        failed = end["outcome"].get("failed")
        job.end = end
        job.outcome = "failed" if failed else "succeeded"
        job.reason = failed and failed["message"].partition("\n")[0]
        self.changed()

    def publish(self, topic: Json, value: str) -> Json:
        """Publishes an event."""
        self.changed()
        return self._events.publish(topic, value, self.now, self._live, self.ends)

    def look_for_event(self, step: Record) -> None:
        """Ends a step that waits for an event, if one has come."""
        if (value := self._events.take(step, self.now)) is not None:
            self.answer(step, value)

    def question_of(self, job: Record, answer: str) -> Record:
        """The only open question that the answer to this job can be for."""
        while successor := job.links.get("continued_as"):
            job = self.jobs[successor]
        if job.outcome:
            raise Refused(f"answer {job.name!r}: it has ended", code="job_has_ended")
        sleeps = [step for step in job.live_steps() if step.is_sleep and answer == "now" and not is_internal(step.name)]
        found = sleeps or [step for step in job.live_steps() if step.is_asked]
        if len(found) != 1:
            why = f"asks {len(found)} questions" if found else "is not waiting for an answer"
            raise invalid(f"answer {job.name!r}: the job {why}")
        return found[0]

    def waits_for_outside(self) -> bool:
        """Whether an answer or an event would let a job go on."""
        return any(job.is_asked or job.awaited_event for job in self._live)

    def answer(self, job: Record, answer: str) -> None:
        """Answers a question."""
        if job.awaits_consent and not job.outcome:
            if answer not in CONSENT:
                raise invalid(f"answer {job.name!r}: {answer!r} is not one of {list(CONSENT)}")
            job.awaits_consent = False
            if answer == "done":
                self.conclude(job, job.earlier_end or {"outcome": {"done": ""}})
            self.changed()
            return
        if not job.question or job.outcome:
            raise invalid(f"answer {job.name!r}: it is no open question")
        if job.question["answers"] and answer not in job.question["answers"]:
            raise invalid(f"answer {job.name!r}: {answer!r} is not one of {job.question['answers']}")
        self.conclude(job, {"outcome": {"done": answer}})

    def release(self, job: Record) -> None:
        """Lets a clean-up step start. An undo gets the result of its step."""
        job.is_held = False
        job.since = self.now
        step = job.undoes
        if step:
            output = step.output(step.late_end)
            if output is None:
                self.call_off(job, "failed", "its step was interrupted, so it is unknown whether that has taken effect")
            elif output["bytes_omitted"] or ((step.late_end or step.end).get("saved") or {}).get("large_result"):
                self.call_off(job, "failed", "the result of its step is too large for an undo")
            result = output["bytes"] if output and not job.outcome else None
            if job.function:
                parts = {"input": step.stdin, "result": to_bytes(result or "")}
                is_json = step.function or step.kind == "local"
                done = {
                    name: json.loads(part or "null") if is_json else to_payload(part) for name, part in parts.items()
                }
                job.request["stdin"] = to_json({**done, "result": None} if result is None else done)
            else:
                job.request["stdin"] = result or ""
        self.changed()

    def changed(self) -> None:
        """Schedules a pass over all jobs, once for all changes in this turn of the loop."""
        if not self._is_due:
            self._is_due = True
            asyncio.get_running_loop().call_soon(self._review)

    async def next_change(self, seconds: float | None = None) -> bool:
        """False if the time was over first."""
        self._waiters.append(asyncio.get_running_loop().create_future())
        return bool((await asyncio.wait(self._waiters[-1:], timeout=seconds))[0])

    async def settle(self, enough: Callable[[], bool] = bool) -> None:
        """Returns when no attempt runs. A timer fires meanwhile only if its time really passes."""
        self.changed()
        while (self._is_due or self._running) and not (self._error or enough()):
            due = None if self._is_due else self._next_timer()
            if not await self.next_change(due and (due - self.now) / 1000) and due:
                self._move(due)
        if error := self._error:
            self._error = None
            raise error

    def jump(self, until: int | None = None) -> bool:
        """Moves the clock to the next timer, but not past `until`. False if it stays."""
        due = min((at for at in (self._next_timer(), until) if at is not None), default=self.now)
        moves = due > self.now
        self._move(due)
        return moves

    def _move(self, to: int) -> None:
        if to > self.now:
            self.now = to
            self._continuations = 0
            self.changed()

    def _next_timer(self) -> int | None:
        return min((at for job in self._live for at, _ in self._timers(job) if at > self.now), default=None)

    def _timers(self, job: Record) -> Iterator[tuple[int, str]]:
        if job.outcome or job.is_held or job.recording:
            return
        if job.finishes_by is not None:
            yield job.finishes_by, "grace"
        yield job.not_before, "delay"
        spans = [("job", job.since, job.setting("timeouts", "job_ms"))]
        if job.question:
            spans.append(("question", job.since, job.question.get("within_ms")))
        elif job.stop and not job.is_timed_out:
            spans.append(("attempt", job.started, job.setting("timeouts", "attempt_ms")))
        elif not job.fence:
            spans.append(("queue", max(job.since, job.not_before), job.setting("timeouts", "queue_ms")))
        yield from ((since + span, what) for what, since, span in spans if span is not None)

    def _review(self) -> None:
        self._is_due = False
        taken: set[object] = set()
        try:
            for job in [job for job in self._live if not job.is_held]:
                self.look_for_event(job)
                self._fire_timers(job)
                turns = {job.key, job.cache_key} - {None}
                if job.outcome and not job.stop:
                    self._close(job)
                elif not job.stop:
                    job.reason = (
                        "an earlier job has its key, or is equal"
                        if turns & taken
                        else self._hold(job) or self._begin(job)
                    )
                taken |= turns
        except Exception as error:
            # For example, the test has given an answer that is not allowed. Raise it in the test, not in the event
            # loop.
            self._error = error
        while self._waiters:
            resolve(self._waiters.pop(), None)

    def _fire_timers(self, job: Record) -> None:
        what = next((what for at, what in self._timers(job) if at <= self.now and what != "delay"), None)
        if what == "attempt" and job.stop:
            job.is_timed_out = job.is_interrupted = True
            job.stop()
        elif what == "grace":
            self.call_off(job, "cancelled", "its job no longer needs it")
        elif what == "question" and job.question and job.question.get("otherwise") is not None:
            self.answer(job, job.question["otherwise"])
        elif what:
            self.call_off(job, "deadline_exceeded", f"its {what} timeout is over")

    def _hold(self, job: Record) -> str | None:
        """Why a job gets no attempt, whatever it is."""
        if job.recording and not job.recording.runs:
            if job.kind in CLEAN_UP:
                job.recording.end(job)
            return "it ends as in the export"
        if job.finishes_by is not None and not (job.awaited and all(step.outcome for step in job.awaited)):
            self.call_off(job, "cancelled", "its job no longer needs it")
            return job.reason
        if job.awaits_consent:
            if (answer := self.attempts.answer_to(job)) is not None:
                self.answer(job, answer)
            return f"it would repeat a step with `restart: never`: cluster.answer({job.name!r}, 'done' or 'not-done')"
        return None

    def _begin(self, job: Record) -> str | None:
        """Starts an attempt, or says why none can start."""
        if job.question:
            return self._ask(job)
        if job.awaited and not (any if job.awaits_any else all)(step.has_ended for step in job.awaited):
            return "it waits for steps"
        if job.not_before > self.now or self._running >= RUNNING_MAX or self._continuations > CONTINUATIONS_MAX:
            return "it waits for its turn"
        first, at = self._cached.get(job.cache_key, (None, 0))
        is_fresh = first and self.now - at < min(first.request["cache_ms"], job.request["cache_ms"])
        if first and is_fresh and not (job.fence or job.request.get("no_cache")):
            job.links["cached_from"] = first.id
            job.writes = first.writes
            self.conclude(job, first.end)
        elif why := self.attempts.why_not(job):
            return why
        else:
            self._start(job)
        return None

    def _ask(self, question: Record) -> str | None:
        """Gives a question the answer that the test has prepared, or says what it waits for."""
        if topic := question.awaited_event:
            return f"it waits for an event: cluster.publish({topic['name']!r}, ..., key={topic['key']!r})"
        if (answer := self.attempts.answer_to(question)) is None:
            return f"it needs an answer: cluster.answer({question.name!r}, ...)"
        self.answer(question, answer)
        return None

    def _start(self, job: Record) -> None:
        self.fence = job.fence = self.fence + 1
        job.started = self.now
        job.is_timed_out = False
        job.is_interrupted &= not job.slots
        job.late_end = None
        job.awaits_budget = False
        if not job.awaited:
            job.writes = {}
        attempt = self.attempts.of(job, self.states.get((job.function, job.request.get("key"))))
        job.awaited = []
        job.stop = attempt.stop
        self._running += 1
        function_executor.set(self.thread)
        spawn(attempt.run()).add_done_callback(functools.partial(self._attempt_ended, job))

    def _attempt_ended(self, job: Record, attempt: asyncio.Task[Json]) -> None:
        job.stop = None
        self._running -= 1
        self.changed()
        try:
            end: Json = {"outcome": "given_up"} if attempt.cancelled() else attempt.result()
        except Exception as error:
            end = {"outcome": "given_up"}
            self._error = error
            self.call_off(job, "failed", str(error))
        if (job.outcome or job.is_timed_out) and job.function and "done" in end["outcome"]:
            job.late_end = end
        if job.outcome or job.awaited or job.awaits_budget:
            return
        if job.is_timed_out:
            if not self._retries(job, CODES["deadline_exceeded"], {}):
                self.call_off(job, "deadline_exceeded", "its attempt timeout is over")
        elif end["outcome"] == "given_up":
            self.call_off(job, "failed", "it has raised Waits, but waits for no step")
        elif "failed" in end["outcome"]:
            if not self._retries(job, end["outcome"]["failed"]["code"], end["failure"]):
                self.conclude(job, end)
        elif end.get("continues") and job.parent:
            self.call_off(job, "failed", "a step can't go on as a new job")
        else:
            if "state" in end:
                self.states[job.function, job.request.get("key")] = end["state"]
            self.conclude(job, end)

    def _retries(self, job: Record, code: int, failure: Json) -> bool:
        job.failures += 1
        job.failed_attempts += 1
        job.failed_reasons.append(f"{failure['type']}: {failure['message']}" if failure else "it has timed out")
        backoff = job.setting("retry", "backoff", {})
        doubled = backoff.get("exponential", {"base_ms": BACKOFF_MS, "delay_ms_max": BACKOFF_MS_MAX})
        delay = min(doubled["base_ms"] << (job.failures - 1), doubled["delay_ms_max"])
        asked = failure.get("retry_after_ms")
        job.not_before = self.now + (backoff.get("fixed", {}).get("delay_ms", delay) if asked is None else asked)
        is_retryable = code in (job.setting("retry", "retryable_exit_codes") or [code]) and failure.get("retry", True)
        return is_retryable and not job.has_used_its_only_run and job.failures < job.setting("retry", "attempts_max", 1)

    def _close(self, job: Record) -> None:
        """R61: stops the other steps, then runs the clean-up steps one at a time, the last one first."""
        live = [slot.job for slot in job.slots if not slot.job.has_ended]
        for step in live:
            if job.stops > 1 >= step.stops:
                self.call_off(step, "cancelled", "the job that requested it was cancelled a second time")
            elif step.is_announced:
                step.is_interrupted = True
                self.call_off(step, "cancelled", "the process of its job has ended before it")
            elif step.kind not in CLEAN_UP and not step.outcome:
                self.stop_step(step, "the job that requested it has ended")
        if not live:
            self._end(job)
        elif all(step.is_held for step in live):
            step = live[-1]
            is_undone = step.undoes and _needs_undo(step.undoes, job)
            has_failed = job.outcome in ("failed", "deadline_exceeded")
            if step.kind == "end" or (step.kind == "failure" and has_failed) or is_undone:
                self.release(step)
            else:
                self.call_off(step, "cancelled", "it was skipped")

    def _end(self, job: Record) -> None:
        job.ended_fence = self.fence
        job.end_number = self.ends
        del self._live[job]
        self.changed()
        _note_undo(job)
        if job.recording:
            job.recording.check_end(job)
            return
        if not job.has_succeeded:
            if job.parent and job.steps_at_failure is None:
                job.steps_at_failure = len(job.parent.slots)
            job.links["kept_failures"] = kept_failures(job)
            return
        if job.parent and job.reopens_from is not None:
            # R63: these steps may have been a fallback.
            for slot in job.parent.slots[job.reopens_from :]:
                slot.may_differ = slot.is_reopened = True
        if job.end.get("continues"):
            self._continuations += 1
            request = {**job.request, "stdin": job.end["outcome"]["done"], "large_input": None}
            successor = Record(request, self.now, budgeted=job.budgeted, received=job.received)
            successor.unique_key = job.unique_key
            job.links["continued_as"] = self.accept(successor, is_repeat=True).id
        elif job.cache_key and job.fence and "not_cached" not in job.links:
            self._cached[job.cache_key] = (job, self.now)


def _needs_undo(step: Record, job: Record) -> bool:
    """R62: whether this end of its job calls for the undo of a step."""
    if step.is_undone or not step.has_succeeded:
        return step.effect is not None and not step.is_undone
    return job.outcome != "succeeded" or (step.is_unwanted and step.parent is job)


def _note_undo(job: Record) -> None:
    """Notes the end of an undo, and passes those that have failed on to the job above."""
    failed = list(job.failed_undos)
    if job.undoes and job.has_succeeded:
        job.undoes.is_undone = True
    elif step := job.failed_to_undo:
        unknown = f"the step {step.name} was interrupted and not undone: it is unknown whether it has taken effect"
        failed.append((job.id, unknown if step.effect == "unknown" else f"the undo of the step {step.name} failed"))
    if job.parent:
        job.parent.failed_undos = [*job.parent.failed_undos, *failed][:FAILED_UNDOS_NAMED_MAX]
