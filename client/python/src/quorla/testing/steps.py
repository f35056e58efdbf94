"""The requests about steps, by the rules of the ledger (R33, R36, R61 to R64, R147 to R149).

An attempt is told to wait for every step that had not ended when it began. So a function begins again after each.
"""

from __future__ import annotations

from quorla.errors import Refused
from quorla.publishing import PUBLISH
from quorla.replay import MODEL, STOP
from quorla.step import question_name
from quorla.testing import events, repeats, requests, stops
from quorla.testing.node import Node
from quorla.testing.record import CLEAN_UP, Json, Record, Slot, invalid, is_internal, label

STEPS_MAX = 10_000
STEP_DEPTH_MAX = 16
SHOWN_CHARS = 80


class Steps:
    """One request of a running attempt."""

    def __init__(self, node: Node, job: Record, asked: Json) -> None:
        # R62: a step with an undo that has run in the function's process is recorded even while that is being stopped.
        has_effect = "outcome" in asked and asked.get("undo")
        if asked["fence"] != job.fence or (job.outcome and not has_effect) or not job.stop:
            raise Refused("request a step: the attempt is over", code="attempt_is_over")
        self._node = node
        self._job = job
        self._asked = asked

    def run(self) -> Json:
        """Finds or starts a call, command or question."""
        new = self._node.draft(self._asked["job"], self._job, self._asked.get("when") or "job")
        new.question = self._asked.get("question")
        former = self._former(new)
        if former and (standing := self._standing(former, new)):
            self._node.look_for_event(standing)
            return self._told(standing, replayed=True)
        if self._job.recording:
            self._job.recording.step(new, _name(new), self._asked["count"])
        self._node.look_for_event(self._accept(new, former))
        return self._told(new, replayed=False)

    async def local(self) -> Json:
        """Finds or records a step of the function's own process."""
        new = self._node.draft({"name": self._asked["name"], "stdin": self._asked["input"]}, self._job, "local")
        former = self._former(new)
        is_repeated = former is not None and former.fence != self._job.fence
        step = former and self._standing(former, new)
        if step and not step.is_announced:
            return {"step": step.id, "must_run": False, "run": self._told(step, replayed=True)}
        # An export of 0.4 has no steps for its events.
        is_unknown = self._job.recording and new.name.startswith(PUBLISH) and not self._job.recording.has(new.name)
        if self._job.recording and not is_internal(new.name) and not is_unknown:
            self._job.recording.step(new, new.name, self._asked["count"])
            return {"step": new.id, "must_run": False, "run": self._told(self._accept(new, former), replayed=False)}
        end = self._asked if "outcome" in self._asked else await self._node.attempts.local_fake(new)
        if end is None and not self._asked.get("undo"):
            return {"step": None, "must_run": True, "run": None}
        if step and former:
            step.repeats_unknown |= is_repeated
            former.failed_attempts = self._job.failed_attempts
        step = step or self._accept(new, former)
        step.is_held = end is None
        if end is None:
            return {"step": step.id, "must_run": True, "run": None}
        self._node.conclude(step, end)
        is_late = self._job.outcome is not None
        return {"step": step.id, "must_run": False, "run": None if is_late else self._told(step, replayed=False)}

    def wait(self) -> Json:
        """Lets the job wait, even if the steps have ended."""
        self._job.awaited = [self._node.jobs[step] for step in self._asked["steps"]]
        self._job.awaits_any = self._asked.get("any", False)
        return {"waits": True}

    def replay(self) -> Json:
        """All recorded steps."""
        steps = []
        for number, slot in enumerate(self._job.slots):
            step, output = slot.job, slot.job.output()
            is_whole = output and not output["bytes_omitted"] and not step.end.get("saved")
            is_settled = is_whole and not slot.may_differ and step.kind not in CLEAN_UP and not slot.undo
            if slot.count >= 0 and not slot.name.startswith(STOP):
                named = {"number": number, "name": slot.name, "count": slot.count, "job": step.id}
                marks = {"requested": slot.fingerprint, "fingerprint": slot.fingerprint if is_settled else None}
                if self._asked.get("with_inputs"):
                    marks["input"] = step.request.get("stdin")
                end = {"output": output and output["bytes"], "failed": None, "ended_ms": step.end_number}
                steps.append({**named, **marks, **end, "is_void": slot.runs_afresh, "received": step.event_time})
        for asked in self._job.requests:
            named = {"number": asked.number, "name": MODEL, "count": asked.count, "job": asked.id}
            failed = {"failure": {"type": "ModelError"}} if isinstance(asked.outcome, Exception) else None
            steps.append({**named, "requested": asked.fingerprint, "failed": failed, "ended_ms": asked.end_number})
        first_job = self._job.first_job or self._job.id
        return {"steps": steps, "next": None, "order": self._job.order, "first_job": first_job}

    def order(self) -> Json:
        """Appends to the order of the steps, and cancels the losers of races."""
        self._job.order += self._asked["text"][len(self._job.order) - self._asked["offset"] :]
        for step in (self._node.jobs[step] for step in self._asked["cancel"]):
            step.is_unwanted = True
            if not (step.outcome or step.is_announced):
                self._node.stop_step(step, "it has lost a race, or the timeout around it is over")
            events.give_back(step)
        for slot in self._job.slots:
            slot.is_kept |= slot.job.id in self._asked.get("keep", ())
        for asked in self._job.requests:
            asked.is_kept |= asked.id in self._asked.get("keep", ())
        return {"recorded": True}

    def left_out(self) -> Json:
        """The recorded steps that the attempt has not requested."""
        if effect := self._asked.get("before"):
            passed = [] if self._job.recording else stops.passed_over(self._job, set(self._asked["unused"]), effect)
            if not passed:
                return {"stop": None}
            text, answers = stops.text_of_passing(passed, effect), [stops.CONTINUE, stops.CHECK_AGAIN]
            return {"stop": self._stop(stops.passing_of(passed[0]), text, answers).id}
        unused = (self._job.slots[number] for number in self._asked["unused"] if number < STEPS_MAX)
        names = [slot.name for slot in unused if slot.fence != self._job.fence and slot.job.kind not in CLEAN_UP]
        self._job.links["left_out_steps"] = names
        # R43: the new steps of a program that skips recorded ones are no progress.
        missed = set(self._asked["unused"])
        slots = [(number, slot) for number, slot in enumerate(self._job.slots) if slot.job.kind not in CLEAN_UP]
        slots = [(number, slot) for number, slot in slots if not slot.name.startswith(STOP)]
        is_left_out = [number in missed and slot.fence != self._job.fence for number, slot in slots]
        if is_left_out != sorted(is_left_out):
            self._job.failures = self._job.failed_attempts
        return {"left_out": names}

    def _told(self, step: Record, *, replayed: bool) -> Json:
        is_seen = step.is_held or (step.ended_fence is not None and step.ended_fence < self._job.fence)
        is_other_stop = step.name.startswith(STOP) and step.name != self._asked.get("job", {}).get("name")
        must_wait = is_other_stop or not is_seen
        return {"job": step.view(), "output": step.output(), "must_wait": must_wait, "replayed": replayed}

    def _stop(self, name: str, text: str, answers: list[str]) -> Record:
        """The question to a person. After an answer that has decided nothing, it is a new one."""
        job, last = self._job, stops.last_stop(self._job, name)
        if last and (not last.job.outcome or stops.answer_to(last) not in (None, stops.CHECK_AGAIN)):
            return last.job
        stop = self._node.draft({"command": [text], "name": name}, job)
        stop.question = {"answers": answers, "answered_by": [], "otherwise": None}
        count = last.count + 1 if last else 0
        job.slots.append(Slot(self._node.accept(stop), name, count, {}, None, job.fence, job.failed_attempts))
        return stop

    def _former(self, new: Record) -> Slot | None:
        name, count = _name(new), self._asked["count"]
        return next((slot for slot in self._job.slots if slot.count == count and slot.name == name), None)

    def _standing(self, slot: Slot, new: Record) -> Record | None:
        """The job that is the answer, or that must end first. None if the step runs again."""
        step, undo, identity = slot.job, slot.undo, requests.identity(new)
        if undo and not undo.is_held and not undo.has_ended:
            return undo
        if slot.runs_afresh:
            return None
        has_input = identity["input"] == slot.identity["input"]
        if not self._is_due_again(slot):
            answer = stops.answer_to(stops.last_stop(self._job, stops.change_of(slot)))
            if identity == slot.identity or answer == stops.USE_RECORDED:
                return self._confirm(slot)
            if slot.fence == self._job.fence or self._job.recording:
                hint = "An attempt has requested one step in two ways."
                raise Refused(_difference(slot, identity), code="step_differs", hint=hint)
            slot.is_replaced = answer == stops.CONTINUE
            if not (slot.is_replaced or self._may_differ(slot, new, has_input=has_input)):
                text = f"The step {label(slot.name, slot.count)} differs from the recorded one: "
                answers = [stops.CONTINUE, stops.USE_RECORDED, stops.CHECK_AGAIN]
                return self._stop(stops.change_of(slot), text + _difference(slot, identity), answers)
            if not (step.has_ended or step.is_held):
                if not (step.has_used_its_only_run or step.outcome):
                    self._node.stop_step(step, "its job has requested it with another input", is_replaced=True)
                return step
        return self._undo_first(slot, has_input=has_input)

    def _undo_first(self, slot: Slot, *, has_input: bool) -> Record | None:
        """The undo that must end before a step is replaced."""
        effect = slot.job.effect
        if slot.undo and slot.undo.is_held and (effect == "taken" or (effect and not has_input)):
            self._node.release(slot.undo)
            return slot.undo
        return None

    def _may_differ(self, slot: Slot, new: Record, *, has_input: bool) -> bool:
        """R147: a step that has not started needs no stop, and one with `restart = never` has a question of its own."""
        step = slot.job
        is_retry = step.parent is not self._job and (step.key == new.key or not has_input)
        asks_itself = new.kind == "job" and not new.question and not slot.has_held_undo and step.must_not_run_twice
        has_run = step.fence or step.outcome not in (None, "cancelled")
        is_open = (slot.may_differ or step.is_announced) and (is_retry or step.key == new.key)
        return is_open and (asks_itself or not has_run)

    def _confirm(self, slot: Slot) -> Record:
        slot.fence = self._job.fence
        slot.may_differ = slot.is_reopened = False
        if self._asked.get("undo") and not slot.has_held_undo:
            self._arm(slot, self._node.draft(self._asked["undo"], self._job, "undo"), slot.undo)
        return slot.job

    def _is_due_again(self, slot: Slot) -> bool:
        """Whether it has failed or cleaned up, and its requester has failed since."""
        step = slot.job
        is_released = slot.fence < self._job.reruns_before
        is_kept = (slot.is_kept and step.has_failed and not is_released) or stops.has_later_try(self._job, slot)
        has_failed = not (step.has_succeeded or step.has_used_its_only_run or is_kept)
        is_earlier = step.parent is not self._job or slot.failed_attempts != self._job.failed_attempts
        return is_earlier and step.has_ended and (has_failed or step.kind in CLEAN_UP)

    def _accept(self, new: Record, former: Slot | None) -> Record:
        undo = self._node.draft(self._asked["undo"], self._job, "undo") if self._asked.get("undo") else None
        self._check(new, undo)
        if former is None:
            self._job.failures = 0
            if self._job.earlier:
                repeats.recall_earlier_runs(new, _name(new), self._asked["count"], self._job.earlier)
        elif former.job.is_held:
            # A clean-up step for something else stays, but no request finds it.
            former.count = -1
            former = None
        else:
            self._continue(new, former)
        if former:
            events.give_back(former.job)
        if new.kind in CLEAN_UP:
            new.earlier = None
        slot = self._place(new, self._asked["count"], former.job if former else None)
        slot.order_length = former.order_length if former and not former.is_void else len(self._job.order)
        if former and new.kind not in CLEAN_UP:
            # R149: what the program did after the last failure is still recorded, so the next one is kept too.
            slot.is_kept = former.is_kept and not former.is_void
            is_afresh = former.runs_afresh or former.job.has_succeeded
            new.reopens_from = self._job.slots.index(slot) + 1 if is_afresh else former.job.steps_at_failure
        earlier = former.undo if former else None
        if earlier and earlier.is_held:
            self._node.call_off(earlier, "cancelled", "its step runs again")
        if undo:
            self._arm(slot, undo, earlier)
        return new

    def _continue(self, new: Record, former: Slot) -> None:
        """Lets a step take over from the job that it replaces, unless that one's work is void."""
        job = former.job
        is_changed_in_retry = job.parent is not self._job and job.kind not in CLEAN_UP
        goes_on = not job.has_succeeded if self._is_due_again(former) else is_changed_in_retry
        is_afresh = former.runs_afresh or former.is_replaced or not goes_on
        repeats.recall(new, former, is_afresh=is_afresh)
        new.repeats_unknown = former.has_held_undo and job.effect == "unknown"
        if not is_afresh:
            new.take_over(job)
            new.reruns_before = self._job.reruns_before
            new.steps_at_failure = None if job.has_succeeded else job.steps_at_failure

    def _arm(self, slot: Slot, undo: Record, replaced: Record | None) -> None:
        undo.undoes = slot.job
        if self._job.recording:
            self._job.recording.undo(undo)
        slot.undo = self._place(undo, -1, replaced).job

    def _place(self, new: Record, count: int, replaced: Record | None) -> Slot:
        job, fingerprint = self._job, self._asked.get("fingerprint")
        slot = Slot(new, _name(new), count, requests.identity(new), fingerprint, job.fence, job.failed_attempts)
        new.is_held = new.kind in CLEAN_UP
        self._node.accept(new)
        if replaced:
            job.slots[[one.job for one in job.slots].index(replaced)] = slot
        else:
            job.slots.append(slot)
        return slot

    def _check(self, new: Record, undo: Record | None) -> None:
        above = [self._job]
        while parent := above[-1].parent:
            above.append(parent)
        if self._job.request.get("restart") == "never":
            raise invalid("jobs with `restart: never` can't request steps")
        if len(self._job.slots) >= STEPS_MAX:
            raise Refused(f"a job can have at most {STEPS_MAX} steps", code="limit_exceeded")
        if len(above) > STEP_DEPTH_MAX:
            raise Refused(f"steps can be nested at most {STEP_DEPTH_MAX} levels deep", code="limit_exceeded")
        if new.key and any(job.key == new.key for job in above):
            raise invalid(f"a job that waits for the step {new.name} has the same key")
        if new.awaited_event:
            events.check(new.awaited_event)
        if undo and new.kind in CLEAN_UP:
            raise invalid("a step with `when` can't have an undo")
        if undo and undo.function and new.request.get("large_input"):
            raise invalid(f"the input of {new.name} is too large to be passed to an undo")
        if (
            new.question
            and new.question["answers"]
            and new.question["otherwise"] not in [None, *new.question["answers"]]
        ):
            raise invalid(f"`otherwise` of {new.name!r} is not one of its answers")


def _name(step: Record) -> str:
    return question_name(step.name) if step.question else step.name


def _difference(slot: Slot, identity: Json) -> str:
    part = next(part for part in identity if identity[part] != slot.identity[part])
    both = [str(slot.identity[part]), str(identity[part])]
    alike = next((at for at, (one, other) in enumerate(zip(*both)) if one != other), min(map(len, both)))
    start = max(alike - SHOWN_CHARS // 2, 0)
    before, now = (text[start : start + SHOWN_CHARS] for text in both)
    return f"the {part} was {before}, and is now {now}"
