"""Inputs on their way to the cluster, and results on their way back, for clients and steps alike."""

from __future__ import annotations

import logging
from typing import Any

from quorla.errors import QuorlaError, Refused
from quorla.files import large
from quorla.link import Link
from quorla.types import EventPublished, JobView

log = logging.getLogger("quorla")


async def attached(link: Link, job: dict[str, Any]) -> dict[str, Any]:
    """The job, after its files and a large input were uploaded."""
    if large.needs_store(job):
        job = dict(job)
        await link.offload(large.attach, link.store, job)
    return job


async def large_input(link: Link, written: str) -> str | None:
    """The set with the input of a run, if that is too large for the run's record."""
    return await link.offload(large.store_input, link.store, written) if large.needs_store({"stdin": written}) else None


async def large_result(link: Link, job: JobView) -> bytes | None:
    """The result of a call, if it was too large for the job's record."""
    digest = (job.get("saved") or {}).get("large_result")
    return await link.offload(large.read_result, link.store, digest) if digest else None


def check_unmasked(job: JobView | None) -> None:
    """R166: refuses the output of a step if masking has changed it."""
    if job and "result" in job.get("masked", ()):
        message = f"read the output of step {job['name']}: the value of a secret in it was replaced with ***"
        hint = "To take it like that, pass masked=True. If it is not confidential: quorla secret set NAME --no-mask"
        raise Refused(message, code="invalid_request", hint=hint)


def warn_of_changes(job: JobView) -> None:
    """Logs what the cluster did to the result of an ended job that its caller would not expect."""
    for warning in (job.get("saved") or {}).get("warnings", ()):
        log.warning("%s (job %s): %s", job["name"], job["id"], warning)
    if job.get("not_cached"):
        log.warning("the result of %s (job %s) was not cached: %s", job["name"], job["id"], job["not_cached"])


def check_reached_all(event: str, published: EventPublished) -> None:
    """Raises if a reader of an event did not get it, although it is not paused."""
    missed = [f"{name} (outside of this token's limits)" for name in published.get("left_out", [])]
    missed += [f"{name} (over its owner's quota)" for name in published.get("over_quota", [])]
    if published.get("leaves_steps_out"):
        missed.append("some waiting jobs (outside of this token's limits)")
    if missed:
        message = f"the event {event} was published, but did not reach {', '.join(missed)}"
        hint = "Don't publish it again: its other readers have it. To accept this, pass partial=True."
        raise QuorlaError(message, code="event_missed", hint=hint, problem=dict(published))
