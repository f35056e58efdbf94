"""A function of a worker while it runs: what it is told, what it may say, and what it came to."""

from __future__ import annotations

import hashlib
import inspect
import json
import logging
import threading
import traceback
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Callable

from quorla.calls import GIVEN_UP, Outcome
from quorla.errors import Refused
from quorla.jobs import RESULT_BYTES_MAX
from quorla.memory import Memory
from quorla.payload import to_bytes, to_json
from quorla.printed import Printed
from quorla.steps import Steps, Waits
from quorla.writes import Writes

if TYPE_CHECKING:
    from quorla.client import Client
    from quorla.types import EventPublished

REASON_BYTES_MAX = 256
FAILED = 1
"""The code of a failure that has no other."""
UNFIT = 65
"""The code where input or result do not fit: another attempt would come to the same."""

log = logging.getLogger("quorla")


class Failure(Exception):
    """Raised by a function that fails. Whether another attempt follows is the job's retry policy's to say."""

    def __init__(self, message: str, *, code: int = FAILED) -> None:
        super().__init__(message)
        self.code = min(max(code, 1), 255)
        """1 to 255: what `retryable_exit_codes` look at, as at the exit code of a program."""


class Cancelled(threading.Event):
    """An event that is true once it is set, so that `if job.cancelled:` says what it reads like."""

    def __bool__(self) -> bool:
        return self.is_set()


class Job(Steps):
    """What a function is told of the job that calls it, and what that job can do in steps."""

    def __init__(
        self,
        call: dict[str, Any],
        say: Callable[[dict[str, Any]], None],
        client: Client | None = None,
        writes: Writes | None = None,
    ) -> None:
        super().__init__(client, writes or Writes(call, lambda written: False), call.get("awaited", []))
        self.id: str = call["job"]
        self.fence: int = call["fence"]
        """Higher than that of any attempt before. Give it to what the function changes, and refuse lower ones there."""
        self.attempt: int = call["attempt"]
        """1 for the job's first attempt."""
        self.array_index: int | None = call.get("array_index")
        """The index of a task of an array."""
        self.deadline_ms: int | None = call.get("deadline_ms")
        """When its time is up, in milliseconds since 1970."""
        self._memory = Memory(call.get("key"), call.get("state"))
        self.cancelled = Cancelled()
        """True once the function should return: the job was cancelled or took too long, the worker ends, or the cluster
        has been out of reach for so long that the job will run elsewhere. Nothing ends a thread by force.
        `job.cancelled.wait(seconds)` sleeps until then.
        """
        self._say = say

    @property
    def key(self) -> str | None:
        """The key of the call. Calls of a queue with the same key run one at a time, in their order."""
        return self._memory.key

    @property
    def state(self) -> Any:
        """What the function remembers for this key: JSON, at first an empty dictionary. Change it in place, or set
        another one. It is kept if the call succeeds. Together with the result it may have 64 KiB.
        """
        return self._memory.read()

    @state.setter
    def state(self, state: Any) -> None:
        self._memory.write(state)

    def close_state(self) -> None:
        """The function has succeeded. Raises TypeError or ValueError if JSON can't express its state."""
        self._memory.close()

    def left(self) -> str | None:
        """The state as JSON, if the function has changed it and succeeded."""
        return self._memory.left

    def publish(self, event: str, value: Any = None) -> EventPublished:
        """Publishes an event with this value. It does not start the definition that created this job. If the function
        begins again and repeats the event with the same value, that has no effect, as long as idempotency keys are
        remembered.
        """
        if self._client is None:
            raise Refused("publish an event: this job was made without a client", code="invalid_request")
        digest = hashlib.sha256(to_json([event, value]).encode()).hexdigest()
        key = f"{self.id}-{digest}-{self._next(digest)}"
        return self._client.publish(event, value, from_job=self.id, idempotency_key=key)

    def progress(self, share: float | str | None = None, message: str = "") -> None:
        """Tells the share that is done, from 0 to 1, and a word for people; either may be alone. The last word of each
        second is sent.
        """
        if isinstance(share, str):
            message = share
            share = None
        permille = None if share is None else round(min(max(share, 0.0), 1.0) * 1000)
        progress = {"permille": permille, "message": cut(message, REASON_BYTES_MAX)}
        self._say({"job": self.id, "fence": self.fence, "progress": progress})


Function = Callable[[Any, Job], Any]


def check_callable(name: str, function: Function) -> None:
    """Raises TypeError if a worker could not call the function, before any job is given to it."""
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{name} is async, and a worker calls plain functions: use asyncio.run in one")
    try:
        signature = inspect.signature(function)
    except ValueError:
        return  # Some builtins have none.
    try:
        signature.bind(None, None)
    except TypeError:
        raise TypeError(f"{name}{signature} must take two arguments: the value and the job") from None


def outcome_of(functions: Mapping[str, Function], call: dict[str, Any], job: Job, printed: Printed) -> Outcome:
    """Runs the function that is called; whatever happens in there, there is an outcome."""
    try:
        value = _read(call["input"])
        with printed:
            result = functions[call["function"]](value, job)
        return {"done": _written(result, job)}
    except Failure as failure:
        return _failed(failure.code, str(failure))
    except Waits:
        return GIVEN_UP
    except BaseException as error:
        # From the function on: what called it here is no news to whoever wrote it.
        trace = error.__traceback__ and error.__traceback__.tb_next
        log.warning("job %s: the function %s failed", job.id, call["function"], exc_info=(type(error), error, trace))
        told = "".join(traceback.format_exception(type(error), error, trace))
        return _failed(FAILED, f"{type(error).__name__}: {error}\n{told}")


def cut(text: str, bytes_max: int) -> str:
    """As much of a text as fits into so many bytes."""
    return text.encode(errors="replace")[:bytes_max].decode(errors="ignore")


def _read(payload: Any) -> Any:
    try:
        # A job that was submitted without an input has none to read.
        return json.loads(to_bytes(payload) or b"null")
    except ValueError as error:
        raise Failure(f"read the input: {error}", code=UNFIT) from error


def _written(result: Any, job: Job) -> str:
    what = "result"
    try:
        written = to_json(result)
        what = "state"
        job.close_state()
        state = job.left() or ""
    except (TypeError, ValueError) as error:
        raise Failure(f"write the {what}: {error}", code=UNFIT) from error
    size, state_size = len(written.encode()), len(state.encode())
    if size + state_size > RESULT_BYTES_MAX:
        sizes = f"it is {size} bytes" + (f" and the state {state_size}" if state_size else "")
        raise Failure(f"write the result: {sizes}, and at most {RESULT_BYTES_MAX} are kept", code=UNFIT)
    return written


def _failed(code: int, message: str) -> Outcome:
    return {"failed": {"code": code, "message": cut(message, RESULT_BYTES_MAX)}}
