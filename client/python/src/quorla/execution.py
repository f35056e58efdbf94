"""One call of a function, from its input to its end. It knows nothing of workers and leases."""

from __future__ import annotations

import asyncio
import inspect
import logging
import threading
from functools import partial
from typing import Any

from quorla import carried, failures, values
from quorla.async_job import AsyncJob
from quorla.calls import GIVEN_UP
from quorla.context import Say
from quorla.errors import Failure, NotNow, OutcomeUnknown, QuorlaError, Waits
from quorla.files import File, large
from quorla.functions import Job
from quorla.link import Link
from quorla.middleware import Around
from quorla.offer import Offer
from quorla.payload import to_bytes
from quorla.printed import Printed
from quorla.steps import START, last_place
from quorla.threads import run_function
from quorla.timers import own_timers
from quorla.waiting import WaitsInTask
from quorla.writes import Send, Writes

End = dict[str, Any]
"""What is reported of a call, without its job and fence."""

log = logging.getLogger("quorla")


class Execution:
    """One call of a function. It needs a running event loop."""

    def __init__(self, offer: Offer, call: dict[str, Any], link: Link, tell: Say, send: Send | None) -> None:
        self._offer = offer
        self._call = call
        self._link = link
        self._writes = Writes(call, send)
        # The job must not refer back to this object: cycles cost a worker time.
        said: dict[str, Any] = {}
        self.said = said
        """The fields that its end has, whatever the outcome: the last progress."""

        def say(report: dict[str, Any]) -> None:
            said["progress"] = report["progress"]
            tell(report)

        self._job = AsyncJob(call, say, link, self._writes) if offer.is_async else Job(call, say, link, self._writes)
        self._waiting = self._job._runner.waiting
        self._job._runner.replay.code = offer.code
        self._has_returned = False
        self.is_stopped = False
        """Whether the function was asked to stop before it had returned."""
        self.printed = Printed()

    async def run(self) -> End:
        """Runs the function in this task. Always returns an end, whatever the function does."""
        try:
            end = await self._run()
        except Failure as failure:
            end = failures.failed(failure)
        except Waits:
            end = {"outcome": GIVEN_UP}
        except Exception as error:
            # A transfer has failed. If the cluster is out of reach, the function is not to blame.
            passes = isinstance(error, (NotNow, OutcomeUnknown)) or (
                isinstance(error, QuorlaError) and error.is_logged_out
            )
            log.warning("job %s: its input, steps or result could not be transferred: %s", self._job.id, error)
            end = {"outcome": GIVEN_UP} if passes else failures.failed(error)
        if end["outcome"] != GIVEN_UP and not self.is_stopped:
            await self._job._runner.report_end(has_failed="failed" in end["outcome"])
        await self._writes.close()
        return end

    def stop(self) -> None:
        """Asks the function to end."""
        if self._has_returned or self._waiting.has_left:
            if not self._has_returned:
                self._job.cancelled.set()
            return
        self.is_stopped = True
        self._job._runner.order.is_stopped = True
        self._job.cancelled.set()
        if self._waiting.asking:
            # The stop order can overtake the reply which says that the job waits.
            self._waiting.leave()
        elif self._waiting.main:
            self._waiting.main.cancel()

    async def _run(self) -> End:
        call, job = self._call, self._job
        if job.is_trial and not self._offer.trials:
            raise Failure(f"{self._offer.name} does not allow trials in this worker", retry=False)
        carried.current.set(job.context)
        own_timers.set(None)
        if call.get("large_input"):
            given = await self._link.offload(large.read_input, self._link.store, call["large_input"])
        else:
            given = to_bytes(call["input"])
        if self._offer.input_type is File:
            given = await self._link.offload(large.only_file, self._link.store, given)
        if call.get("has_steps"):
            await job._runner.fetch()
        load = partial(values.loads, hint=self._offer.input_type, name="input", store=job._store)
        try:
            # A job that was submitted without an input has the input `null`.
            value = job._runner.defaults.read(values.plain_done(given) or b"null", load, is_input=True)
        except (ValueError, RecursionError) as unread:
            raise failures.unfit("read the input", unread) from None
        if self.is_stopped:
            raise Waits
        running = self._in_task(value) if self._offer.is_async else run_function(self._in_thread, value)
        result, error = await running
        own_timers.set(None)
        self._has_returned = True
        job._runner.close()
        await job._runner.finished()
        if self._waiting.has_left or (self.is_stopped and isinstance(error, asyncio.CancelledError)):
            raise Waits
        if job._next_input and not isinstance(error, Exception):
            await job._runner.stop_receiving()
            return await self._done(job._next_input[0], continues=True)
        if error is None:
            return await self._done(result, continues=False)
        if not isinstance(error, Failure):
            trace = type(error), error, failures.own_trace(error)
            log.warning("job %s: the function %s failed", job.id, self._offer.name, exc_info=trace)
        return failures.failed(error, self._offer.retry_on)

    async def _in_task(self, value: Any) -> tuple[Any, BaseException | None]:
        self._waiting.main = asyncio.current_task()
        self._waiting.signal = WaitsInTask
        last_place.set(START)
        order = self._job._runner.order
        order.begin(is_on=self._job._runner.has_order)
        try:
            with self.printed, Around(self._offer.middleware, value, self._job):
                result = await self._offer.function(value, self._job)
                await self._job._runner.check_end()
            return result, None
        except GeneratorExit:
            raise
        except BaseException as error:
            return None, error

    def _in_thread(self, value: Any) -> tuple[Any, BaseException | None]:
        assert isinstance(self._job, Job)
        self._job._thread = threading.current_thread()
        try:
            with self.printed, Around(self._offer.middleware, value, self._job):
                return self._offer.function(value, self._job), None
        except BaseException as error:
            return None, error

    async def _done(self, result: Any, *, continues: bool) -> End:
        memory, what = self._job._memory, "state"
        total_max, result_max = large.value_limits(self._call)
        if inspect.iscoroutine(result):
            result.close()
            raise failures.unfit("write the result", "it is a coroutine; await it, in a function that is `async def`")
        try:
            memory.close()
            state_bytes = len(memory.left.encode()) if memory.left else 0
            if state_bytes > total_max:
                raise ValueError(f"it is {state_bytes} bytes, and at most {total_max} are kept")
            what = "next input" if continues else "result"
            written = values.dumps(result, self._offer.input_type if continues else self._offer.result_type, what)
            saved = None
            bytes_max = min(large.RESULT_BYTES_MAX, total_max - state_bytes)
            if continues and len(written.encode()) > bytes_max:
                beside = f" beside a state of {state_bytes}" if state_bytes else ""
                raise ValueError(f"it is {len(written.encode())} bytes, and at most {bytes_max} are kept{beside}")
            room = total_max if continues else min(result_max, total_max - state_bytes)
            if large.result_needs_store(written, room, state_bytes):
                store = self._link.store
                written, saved = await self._link.offload(large.store_result, store, written, room, state_bytes)
        except (TypeError, ValueError, RecursionError) as error:
            raise failures.unfit(f"write the {what}", error) from None
        more = {"state": memory.left, "saved": saved, "continues": continues}
        return {"outcome": {"done": written}, **{name: value for name, value in more.items() if value}}
