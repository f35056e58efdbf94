"""Retries of jobs, and the consent that a step with `restart = never` needs before it is repeated (R63)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from quorla.errors import Refused
from quorla.payload import to_json
from quorla.testing.record import EarlierSteps, Json, Record, Slot, invalid, label
from quorla.testing.stops import has_acted

if TYPE_CHECKING:
    from quorla.testing.node import Node


def retry(node: Node, job: Record, asked: Json | None) -> Json:
    """Runs an ended job again, as a new one that takes over its steps."""
    asked = asked or {}
    if not job.has_ended:
        raise Refused(f"retry the job {job.name}: it has not ended", code="job_has_not_ended")
    if job.kind == "local" or job.question:
        raise invalid(f"retry the job {job.name}: it is a question, or ran in the process of its job; retry that job")
    if job.reason == "it was skipped" and not job.failed_to_undo and not asked.get("ignore_after"):
        raise invalid(
            f"retry the job {job.name}: it cleans up after a failure or undoes a step, and was skipped because there "
            "was no need; to run it anyway, add --ignore-after"
        )
    if asked.get("latest"):
        raise invalid(f"retry the job {job.name}: only a whole run of a definition has a latest version")
    _check_undo(job)
    if earlier := job.links.get("retried_by"):
        raise invalid(f"retry the job {job.name}: it was retried already, as {earlier}")
    new = Record(dict(job.request), node.now, earlier=job.steps_left_behind(), undoes=job.failed_to_undo)
    if asked.get("input") is not None:
        new.request.update(stdin=to_json(asked["input"]) if job.function else asked["input"], large_input=None)
    slots = [] if job.parent else job.slots
    first = len(slots) if asked.get("from") is None else _number_of(slots, asked["from"])
    if not job.parent:
        _check_take_over(node, job, slots[:first] if new.stdin != job.stdin else [])
        new.take_over(job)
        new.earlier = job.earlier
    if first < len(slots):
        new.order = new.order if slots[first].is_void else new.order[: slots[first].order_length]
        new.requests[:] = [request for request in new.requests if request.position <= first]
    for slot in slots[first:]:
        slot.is_void = True
    if new.undoes:
        new.undoes.last_undo = new
    # R152
    new.budgeted = job.budgeted
    new.request.update({"budget": asked["budget"]} if asked.get("budget") else {})
    new.reruns_before = node.fence + 1 if asked.get("rerun_failures") else 0
    new.links["retry_of"] = job.id
    accepted = node.accept(new, is_repeat=True)
    # R224
    if not job.has_succeeded:
        job.links["retried_by"] = accepted.id
    return {"job_id": accepted.id, "existing": False}


def _check_take_over(node: Node, job: Record, kept: list[Slot]) -> None:
    """`kept` are the steps that a retry with another input keeps. R152: one job never has effects of two inputs."""
    if any(other.slots is job.slots and not other.has_ended for other in node.jobs.values()):
        raise invalid(f"retry the job {job.name}: another retry of it has not ended")
    if any(slot.job.last_undo and not slot.job.last_undo.has_ended for slot in job.slots):
        raise invalid(f"retry the job {job.name}: the retry of one of its undos has not ended")
    if slot := next(filter(has_acted, kept), None):
        step = label(slot.name, slot.count)
        raise invalid(
            f"retry the job {job.name}: the step {step} has run with the old input, and the retry would keep that; "
            f"run it again with --from '{step}', or submit a new job"
        )


def _check_undo(job: Record) -> None:
    """R153: an undo takes effect once."""
    step, latest = job.undoes, job.undoes and job.undoes.last_undo
    if step and step.is_undone:
        raise invalid(f"retry the job {job.name}: its step is undone already, and an undo takes effect only once")
    if latest and latest is not job:
        raise invalid(f"retry the job {job.name}: this undo was retried as job {latest.id}; retry that one")
    if step and not job.failed_to_undo:
        raise invalid(f"retry the job {job.name}: this undo has nothing to undo")


def recall(new: Record, former: Slot | None, *, is_afresh: bool) -> None:
    """Tells a new step of the job that it repeats."""
    if former is None:
        return
    job = former.job
    new.earlier = job.steps_left_behind() if is_afresh else job.earlier
    if job.must_not_run_twice and new.kind == "job" and not new.question:
        new.needs_consent = new.awaits_consent = True
        result = job.end if job.has_succeeded else job.earlier_end
        new.earlier_end = None if former.is_undone or bool(job.function) != bool(new.function) else result


def recall_earlier_runs(new: Record, name: str, count: int, earlier: EarlierSteps) -> None:
    """The same for a step that is new in the list of a program that has run before."""
    recall(new, next((it for it in earlier.slots if (it.name, it.count) == (name, count)), None), is_afresh=True)
    if not earlier.is_complete:
        new.earlier = EarlierSteps(new.earlier.slots if new.earlier else [], is_complete=False)
        if new.request.get("restart") == "never" and new.kind == "job":
            new.needs_consent = new.awaits_consent = True


def _number_of(slots: list[Slot], text: str) -> int:
    found = [(len(slot.name), number) for number, slot in enumerate(slots) if _is_named(slot, text)]
    if found:
        return max(found)[1]
    names = ", ".join(label(slot.name, slot.count) for slot in slots if slot.count >= 0)
    if not names:
        raise invalid("retry a job: the job has no steps")
    raise Refused(
        f"retry a job: the job has not requested a step {text!r}", code="not_found", hint=f"Its steps are {names}."
    )


def _is_named(slot: Slot, text: str) -> bool:
    named = re.fullmatch(rf"{re.escape(slot.name)}\?*(?: #?(\d+))?", text)
    return named is not None and slot.count >= 0 and int(named[1] or 1) == slot.count + 1
