"""Compares an attempt with the steps that earlier ones have recorded, by the rules of the ledger (R147 to R149)."""

from __future__ import annotations

from collections.abc import Collection

from quorla.replay import STOP
from quorla.testing.record import CLEAN_UP, Json, Record, Slot, label

CONTINUE, USE_RECORDED, CHECK_AGAIN = "continue", "use-recorded", "check-again"
NAMED_MAX = 3


def change_of(slot: Slot) -> str:
    """The name of the stop for a request that differs from this step."""
    return f"{STOP}changed step {slot.job.id[-10:]}"


def passing_of(slot: Slot) -> str:
    """The name of the stop for a program that has passed over this step."""
    return f"{STOP}passed over step {slot.job.id[-10:]}"


def last_stop(job: Record, name: str) -> Slot | None:
    """The last question with this name."""
    return next((slot for slot in reversed(job.slots) if slot.name == name), None)


def answer_to(stop: Slot | None) -> str | None:
    """What a person has decided."""
    return str(stop.job.end["outcome"]["done"]) if stop and stop.job.outcome == "succeeded" else None


def passed_over(job: Record, unused: Collection[int], effect: Json) -> list[Slot]:
    """R148: the recorded effects that the running attempt has left out, unless a person has accepted that."""
    slots, code = job.slots, _code(effect["fingerprint"])
    left_out = {number for number, slot in enumerate(slots) if number in unused and slot.fence != job.fence}
    reruns = [slot.job.reopens_from for slot in slots if not slot.job.has_ended]
    open_from = min((number for number in reruns if number is not None), default=len(slots))
    answers = {asked.position for asked in job.requests if asked.number in unused} if effect["asks_model"] else set()
    passed, follows_unused_answer = [], False
    for number, slot in enumerate(slots[:open_from]):
        follows_unused_answer |= number in answers
        if not _counts_as_done(slot):
            continue
        follows_unused_answer &= number in left_out
        # Other code may add a step before this one. It has skipped this one if it has reached a later one.
        reached = (one for at, one in enumerate(slots) if at > number and at not in left_out and _is_requested(one))
        own = _code(slot.fingerprint)
        if number in left_out and (
            own == code or follows_unused_answer or any(_code(one.fingerprint) == own for one in reached)
        ):
            passed.append(slot)
    while passed and (stop := last_stop(job, passing_of(passed[0]))) and answer_to(stop) == CONTINUE:
        passed = [slot for slot in passed[1:] if slots.index(slot) > slots.index(stop)]
    return passed


def text_of_passing(passed: list[Slot], effect: Json) -> str:
    """The question about these steps."""
    what = "ask a model anew" if effect["asks_model"] else f"start the step {effect['name']}"
    names = ", ".join(label(slot.name, slot.count) for slot in passed[:NAMED_MAX])
    more = ", and more" if len(passed) > NAMED_MAX else ""
    return f"The program is about to {what}, but has passed over recorded steps: {names}{more}"


def has_later_try(job: Record, slot: Slot) -> bool:
    """R149: whether the program has tried the failed call again, and that try has not failed."""
    since = slot.job.steps_at_failure
    later = job.slots[since:] if slot.job.has_failed and since is not None else []
    same = (one for one in later if one.name == slot.name and one.count > slot.count)
    return any(one.identity == slot.identity and not (one.job.has_failed or one.runs_afresh) for one in same)


def kept_failures(job: Record) -> list[str]:
    """R149: the failed steps that the program has acted on, also inside steps that would run again."""
    kept = []
    for slot in job.slots:
        if slot.job.has_failed and not slot.runs_afresh and not has_later_try(job, slot):
            name = label(slot.name, slot.count)
            kept += [name] if slot.is_kept else [f"{name} > {inner}" for inner in kept_failures(slot.job)]
    return kept


def has_acted(slot: Slot) -> bool:
    """Whether it is an effect that still counts. A step that has failed has had none, except through its own steps."""
    is_effect = _is_requested(slot) and not slot.job.is_sleep
    return is_effect and (not slot.job.has_failed or bool(slot.job.slots)) and not slot.runs_afresh


def _counts_as_done(slot: Slot) -> bool:
    return has_acted(slot) and not (slot.job.outcome == "cancelled" or slot.job.is_unwanted or slot.is_reopened)


def _is_requested(slot: Slot) -> bool:
    return slot.job.kind not in CLEAN_UP and not slot.name.startswith(STOP)


def _code(fingerprint: str | None) -> str:
    return (fingerprint or "").partition("@")[2]
