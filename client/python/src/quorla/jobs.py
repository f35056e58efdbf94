"""What a job is asked to be. Every option has a default in the cluster."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from quorla.payload import to_json, to_payload
from quorla.types import Options

if TYPE_CHECKING:
    from typing_extensions import Unpack

__all__ = ["RESULT_BYTES_MAX", "Options", "call", "in_graph", "job", "request"]

RESULT_BYTES_MAX = 64 * 1024
"""Bytes of what a function gives, and of the message of one that fails."""


def job(command: Sequence[str], **options: Unpack[Options]) -> dict[str, Any]:
    """A job that runs a program: `job(["sha256sum", "/etc/hostname"], queue="hashes")`."""
    if isinstance(command, str):
        raise TypeError("a command is a list of words: ['sh', '-c', '...'] runs a line of shell")
    return {"command": list(command), **_written(options)}


def call(function: str, value: Any = None, *, version: str | None = None, **options: Unpack[Options]) -> dict[str, Any]:
    """A job that calls a function of a worker with this value, which must have a form in JSON."""
    if "stdin" in options:
        raise TypeError("the standard input of a call is its value")
    called = {"name": function, "version": version}
    written = {"output_tail_bytes": RESULT_BYTES_MAX, **_written(options)}
    return {"function": called, "stdin": to_json(value), **written}


def request(asked: Sequence[str] | dict[str, Any], **options: Unpack[Options]) -> dict[str, Any]:
    """The job of a command, or one that was made before."""
    return {**asked, **_written(options)} if isinstance(asked, dict) else job(asked, **options)


def in_graph(asked: dict[str, Any]) -> dict[str, Any]:
    """A job of a graph, where the names in its `after` are sent separately from the ids."""
    after = asked.get("after", [])
    if not all(isinstance(other, dict) for other in after):
        raise TypeError("after is a list of dictionaries: [{'name': 'build'}, {'job': job_id, 'when': 'end'}]")
    by_id = [other for other in after if "name" not in other]
    return {"job": {**asked, "after": by_id}, "after": [other for other in after if "name" in other]}


def _written(options: Options) -> dict[str, Any]:
    written: dict[str, Any] = dict(options)
    if "stdin" in written:
        written["stdin"] = to_payload(written["stdin"])
    return written
