"""The steps of one attempt: each runs once, however often the function begins again.

All of this runs on the worker's event loop, also for plain functions. `Job` and `AsyncJob` both use it.
"""

from __future__ import annotations

import asyncio
import logging
import os
from collections.abc import Awaitable, Coroutine, Sequence
from contextlib import nullcontext, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from functools import cached_property, partial
from secrets import token_hex
from typing import Any, Callable, TypeVar

from quorla import failures, results
from quorla.alarms import Alarms
from quorla.async_client import WAIT_MAX, AsyncClient
from quorla.backstop import Backstop
from quorla.closures import Closures
from quorla.defaults import Defaults
from quorla.errors import BudgetExceeded, Failure, JobNotSucceeded, QuorlaError, Refused, Waits
from quorla.execs import AsyncExec, ExecOptions, ExecOutput
from quorla.files import large
from quorla.job_link import JobLink
from quorla.journal import Journal, step_key
from quorla.link import Link
from quorla.order import Finish, Order, races
from quorla.payload import to_bytes, to_json
from quorla.receivers import Receivers
from quorla.replay import STOP, Replay, StepPosition
from quorla.retries import is_last_attempt
from quorla.step import Step
from quorla.tasks import path_of
from quorla.threads import resolve, spawn
from quorla.timers import is_library
from quorla.transport import ANSWER_WITHIN
from quorla.types import JobView, StepRun
from quorla.values import InvalidValue
from quorla.views import ENDED, Attempt, Gap, Output
from quorla.waiting import AWAITED_MAX, Waiting
from quorla.writes import Writes

T = TypeVar("T")

STEP_WAIT_MS_MAX = 10_000
"""Milliseconds that one request waits for the end of a step."""
NEW_STEPS_MAX = 64
"""Requests for new steps that a `map` or a wide `gather` has in flight. Thousands would delay the worker's lease."""
ECHO_WITHIN = 5.0
"""Seconds to wait for the output of an ended step to be copied."""
UNDO_GRACE = 60.0
"""Seconds for which a `job.step` with an undo may go on after its function has ended."""
DOUBT_PAUSE = 0.02
DOUBTS_MAX = 100
"""Pauses in which a late task can claim its record, before the step of another task counts as a change of it."""

START = StepPosition("", "", None, count=0)
last_place: ContextVar[StepPosition] = ContextVar("last_place", default=START)
"""The step that this task has requested last."""

log = logging.getLogger("quorla")


@dataclass
class EndedStep:
    """A step that has ended."""

    output: bytes
    job: JobView | None = None
    """None if it has succeeded, and its output says everything."""
    is_cut: bool = False
    id: str = ""
    """The id of its job."""
    is_as_sent: bool = False
    """Whether the cluster has accepted the result of a local step unchanged. `output` does not repeat it."""

    @property
    def error(self) -> JobNotSucceeded | None:
        """Why it has no result."""
        return JobNotSucceeded(self.job) if self.job and self.job["state"] != "succeeded" else None

    def whole(self, *, masked: bool = False) -> bytes:
        """All of its output; with `masked`, also if masking has changed it. Raises JobNotSucceeded."""
        if error := self.error:
            raise error
        if not masked:
            results.check_unmasked(self.job)
        if self.job and self.is_cut:
            message = f"read the output of step {self.job['name']}: it is too long, and only its end was kept"
            raise Refused(message, code="limit_exceeded", hint="Let the step write a file, and keep it with save=.")
        return self.output


class Runner:
    """Runs the steps of one attempt."""

    def __init__(self, call: dict[str, Any], link: Link | None, writes: Writes) -> None:
        self._call = call
        self._writes = writes
        self.waiting = Waiting(self._suspend, self._watch)
        # The parts of a runner don't refer back to it after `close`. Cycles would cost a worker a sixth of its time.
        self._job_link = JobLink(call, link, self.waiting)
        self.replay = Replay()
        self.first_job: str = call["job"]
        """The job that has begun these steps: this one, or the first one that it retries."""
        self._closures = Closures()
        self.defaults = Defaults(self._job_link.post, call.get("exported_steps", ()))
        self._unnumbered: list[StepPosition] = []
        self._numbering: asyncio.Task[None] | None = None
        self._uncounted: list[asyncio.Future[None]] = []
        self._keyed: asyncio.Lock | None = None
        self._finishing: set[asyncio.Task[Any]] = set()
        self._withdrawals: list[asyncio.Task[None]] = []
        """They cancel the waits for events that the function has given up."""
        # The worker may be a job itself: then commands run where it does.
        self._inherits = os.environ.get("QUORLA_JOB_ID")
        self.order = Order(Journal(call["job"], partial(self._job_link.post, "steps/order")), self.waiting)
        self._receivers = Receivers(call["job"], self.waiting)
        self.backstop = Backstop(self._job_link.post, self.replay, self.order, self.waiting)
        self._alarms = Alarms(self._job_link.post, self.replay, self.order)
        self.has_order = True
        """False if the job's steps were recorded without their order. It then replays without one."""
        self.awaited = set(call.get("awaited", ()))
        """Steps that the job has waited for. Until one of them returns, the function repeats what it did before."""

    @property
    def link(self) -> Link:
        """The link to the cluster."""
        return self._job_link.link

    @cached_property
    def _turns(self) -> asyncio.Semaphore:
        return asyncio.Semaphore(NEW_STEPS_MAX)

    async def fetch(self) -> None:
        """Fetches the recorded steps, before the function begins."""
        records, first = [], 0
        while first is not None:
            page = await self._post("steps/replay", {"from": first})
            if first == 0:
                self.has_order = page.get("order") is not None
                self.first_job = page.get("first_job") or self.first_job
                self.order.journal.load(page.get("order") or "")
                self.replay.planned = self.order.journal.counts
            records += page["steps"]
            first = page["next"]
        generated, journal = self.defaults.load(records), self.order.journal
        self.replay.load([record for record in records if record["number"] not in generated])
        self.backstop.losers = journal.cancelled | journal.give_ups.keys()
        if self.replay.alarms:
            self.order.overdue = self._alarms.overdue

    def close(self) -> None:
        """The function has ended."""
        self.waiting.close()
        self.order.timers.close()
        self.order.overdue = None

    async def report_end(self, *, has_failed: bool) -> None:
        """Warns of recorded steps that the function has not requested, after it has ended."""
        if has_failed:
            with suppress(QuorlaError, Waits):
                await self._alarms.forget()
        if not (self.backstop.unused() or self.backstop.has_reported):
            return
        job, unused = self._call["job"], {"fence": self._call["fence"], "unused": self.backstop.unused()}
        try:
            names = (await self.link.ask("POST", f"{self._job_link.path}/steps/left-out", to_json(unused)))["left_out"]
        except QuorlaError as error:
            log.debug("job %s: its unused steps were not reported: %s", job, error)
            return
        if names:
            log.warning("job %s has left out steps that an earlier attempt requested: %s", job, ", ".join(names))

    def number(self, step: Step, *, is_in_other_thread: bool = False) -> None:
        """Gives a step its count. An `async def` function does this when it makes the call, before any `await`."""
        waiting, place = self.waiting, step.place
        waiting.check()
        waiting.activity += 1
        if waiting.main:
            step.owner = asyncio.current_task()
            place.before = last_place.get()
            last_place.set(place)
            waiting.watch(step.owner)
        in_order = step.owner is waiting.main and not is_in_other_thread
        self.backstop.has_threads |= is_in_other_thread
        if not (in_order or self.replay.is_old):
            place.task = path_of(step.owner)
            place.closure = self._closures.mark(step) if step.work else ""
        if not self.replay.number(place, in_order=in_order):
            self._unnumbered.append(place)
            self._numbering = self._numbering or spawn(self._number_rest())

    async def wait_for(self, steps: Sequence[Step], finish: Finish) -> list[EndedStep]:
        """The function waits for these steps. `finish` brings them to their ends."""
        with self.waiting, self.backstop.resting():
            for step in steps:
                await self._numbered(step)
            ends = await self.order.wait(steps, finish)
            for step, ended in zip(steps, ends):
                self.note_end(step, ended)
            self._receivers.ends += 1
            if self.awaited and any(ended.id in self.awaited for ended in ends):
                self.awaited.clear()
            return ends

    def note_end(self, step: Step, ended: EndedStep) -> None:
        """The function gets this end."""
        if ended.job and ended.job["state"] != "succeeded" and step.is_effect and not step.is_background:
            self.backstop.saw_failure(step, ended.id)

    async def admit(self, step: Step) -> None:
        """Returns when a request to a model may be sent."""
        await self._numbered(step)
        await self.waiting.decided()
        await self._clear(step)

    async def check_end(self) -> None:
        """The function has returned. Its result is an effect too."""
        if self.order.missed():
            with self.waiting, self.backstop.resting():
                await self.backstop.check_branch()

    async def sleep(self, step: Step) -> None:
        """R155: does not repeat a sleep whose time new code has changed, if the job has gone on after it."""
        may_race = races.get() or self.waiting.main not in (None, asyncio.current_task())
        if may_race or not step.place.is_over:
            (await self.finish(step)).whole()

    async def finish(self, step: Step, echo: bool = False) -> EndedStep:
        """Requests a step, and waits for its end."""

        async def finish() -> list[EndedStep]:
            ended = await self._finish(step, echo)
            if step.wait and step.wait.event and step.wait.key not in self.order.journal.ends:
                await self._receivers.look(step, self._look_for_event)
            return [ended]

        if step.awaits_event:
            self._receivers.add(step)
        try:
            (ended,) = await self.wait_for([step], finish)
        except asyncio.CancelledError:
            if step.awaits_event and not (self.waiting.is_ending or self.order.is_stopped):
                self._withdrawals.append(spawn(self._withdraw(step)))
            raise
        finally:
            if step.awaits_event and not self.waiting.is_ending:
                self._receivers.remove(step)
        return ended

    async def finish_all(self, steps: Sequence[Step]) -> list[EndedStep]:
        """Requests all steps before it waits for any."""
        return await self.wait_for(steps, lambda: self._finish_all(steps))

    async def cancel(self, losers: Sequence[Step]) -> None:
        """Cancels the steps that have lost a race, and commits that together with its outcome."""
        with self.waiting, self.order.paused():
            await self.waiting.decided()
            await self._cancel(losers)

    async def stop_receiving(self) -> None:
        """R102: before the job continues as a new one, gives back the events that its function has not seen."""
        await asyncio.gather(*self._withdrawals)
        if unseen := self._receivers.steps():
            await self._cancel(unseen)

    async def _withdraw(self, step: Step) -> None:
        """R102: a `receive` that was given up in any way, such as by `asyncio.wait_for`, must not use up an event."""
        is_library.set(True)
        # If the attempt is over, the next one gives the step up again.
        with suppress(QuorlaError, Waits, asyncio.CancelledError):
            await self._cancel([step])

    async def _cancel(self, losers: Sequence[Step]) -> None:
        journal = self.order.journal
        for step in losers:
            key = step_key(step.place)
            if key in journal.cancelled or "when" in step.terms or step.is_model:
                continue
            if step.is_sent and not step.job:
                # The first request could still arrive after the cancel.
                with suppress(Refused):
                    await (self._request(step, 0) if "job" in step.terms else self._ask_local(step, {}))
            if job := step.job or (step.place.record or {}).get("job"):
                journal.cancelled.add(key)
                journal.add(f"x{key}", is_choice=True, loser=job)
        await journal.commit()

    async def find_local(self, step: Step) -> EndedStep | None:
        """How a step in this process has ended before. None: it must run."""
        ended = await self._recorded(step)
        # R62: the request announces a step with an undo, so that a person hears of it if this process dies.
        must_ask = "undo" in step.terms or self.link.asks_before_local_steps or self._call.get("is_trial")
        if not ended and (step.place.record or must_ask):
            run = (await self._settle_local(step, {}))["run"]
            ended = await self._ended(run) if run else None
        if not ended:
            self.awaited.clear()
            self.order.runs_now(step.wait)
        return ended

    async def record_local(self, step: Step, end: dict[str, Any]) -> EndedStep:
        """Records the end of a local step, and returns the end that the cluster has accepted."""
        return await self._accepted(step, end, await self._with_sets(end))

    async def run_with_undo(self, step: Step, work: Callable[[], Awaitable[dict[str, Any]]]) -> EndedStep:
        """R62: runs and records a local step with an undo. Once it is announced, that goes on even if this task is
        cancelled, or its effect would count as unknown.
        """

        async def run(*, is_announced: bool) -> tuple[dict[str, Any], dict[str, Any], Any] | None:
            if not (is_announced or (await self._ask_local(step, {}))["must_run"]):
                return None
            self.awaited.clear()
            self.order.runs_now(step.wait)
            end = await work()
            sent = await self._with_sets(end)
            return end, sent, await self._ask_local(step, sent)

        ran = None
        if not step.place.record:
            await self._recorded(step)
            step.is_sent = True
            ran = await self._let_finish(run(is_announced=False))
        while not ran:
            if ended := await self.find_local(step):
                return ended
            ran = await self._let_finish(run(is_announced=True))
        return await self._accepted(step, *ran)

    def _let_finish(self, work: Coroutine[Any, Any, T]) -> Awaitable[T]:
        def finished(task: asyncio.Task[T]) -> None:
            self._finishing.discard(task)
            self.waiting.__exit__()

        self.waiting.open += 1
        task = spawn(work)
        self._finishing.add(task)
        task.add_done_callback(finished)
        return asyncio.shield(task)

    async def finished(self) -> None:
        """Waits for the local steps with an undo, after the function has ended."""
        if self._finishing:
            for task in (await asyncio.wait(self._finishing, timeout=UNDO_GRACE))[1]:
                task.cancel()

    async def spend(self, expense: dict[str, Any]) -> None:
        """Records an expense. Raises BudgetExceeded, or `Waits` if the job waits for a budget."""
        body = to_json({**expense, "fence": self._call["fence"]})
        # What is paid already is also recorded while the function is being ended.
        with nullcontext() if expense["paid"] else self.waiting:
            if not expense["paid"]:
                await self.backstop.act()
            try:
                path = f"{self._job_link.path}/spend"
                told = await self._job_link.ask("POST", path, body, ANSWER_WITHIN, token_hex(16))
            except QuorlaError as error:
                if error.problem.get("code") != "budget_exceeded":
                    raise
                message, code = error.problem.get("detail", error.args[0]), "budget_exceeded"
                raise BudgetExceeded(message, code=code, hint=error.hint, retry_after=error.retry_after) from None
        if told["waits"]:
            self.waiting.leave()
            raise self.waiting.signal

    def check_may_act(self, what: str) -> None:
        """R236: raises in a run of a trial."""
        if self._call.get("is_trial"):
            raise Failure(f"a run of a trial can't {what}", retry=False)

    async def is_last_attempt(self) -> bool:
        """Asks the cluster, unless the call says it, as in a cluster in memory."""
        if "is_last_attempt" in self._call:
            return bool(self._call["is_last_attempt"])
        return is_last_attempt(await spawn(self._job_link.ask("GET", self._job_link.path, None, ANSWER_WITHIN)))

    async def start(self, step: Step) -> str:
        """Requests a step, and returns its job without waiting for its end."""
        step.is_background = True
        return (await self.finish(step)).id

    async def exec(self, job: str, command: Sequence[str], stdin: str | bytes, options: ExecOptions) -> ExecOutput:
        """Runs a command inside a step. The function keeps its slot meanwhile."""
        self.check_may_act("run a command inside a step")
        with self.waiting:
            await self.backstop.act()
            return await (await AsyncExec.open(self.link, job, command, **options)).collect(stdin)

    async def printed(self, job: JobView) -> tuple[bytes, bool]:
        """The standard output of a command's last attempt, and whether some of it is no longer kept."""
        parts, is_cut = [], False
        async for piece in AsyncClient.over(self.link).follow(job["id"], stream="stdout"):
            if piece.attempt == job["attempts_total"]:
                is_cut |= isinstance(piece, Gap)
                parts += [piece.data] if isinstance(piece, Output) else []
        return b"".join(parts), is_cut

    async def _finish(self, step: Step, echo: bool) -> EndedStep:
        echoes = echo and not self.awaited and "when" not in step.terms
        ended = await self._recorded(step)
        if ended:
            if echoes and step.place.record:
                await asyncio.wait([self._echo(step.place.record["job"])], timeout=ECHO_WITHIN)
            return ended
        if step.has_key and self.waiting.main not in (None, asyncio.current_task()):
            # Requests in flight have no order, but calls with a key must keep theirs.
            self._keyed = self._keyed or asyncio.Lock()
            async with self._keyed:
                await self._request(step, 0)
        elif self.waiting.open > NEW_STEPS_MAX:
            async with self._turns:
                await self._request(step, 0)
        echoing = None
        if echo and "when" not in step.terms:
            first = await self._request(step, 0)
            while _is_stop(first):
                await self.waiting.park([first["job"]["id"]], step.owner)
                first = await self._request(step, 0)
            echoing = None if self.awaited else self._echo(first["job"]["id"])
        while (run := await self._request(step, 0 if step.is_background else STEP_WAIT_MS_MAX))["must_wait"]:
            await self.waiting.park([run["job"]["id"]], step.owner, step.is_deadline)
        if echoing:
            await asyncio.wait([echoing], timeout=ECHO_WITHIN)
        return await self._ended(run)

    async def _finish_all(self, steps: Sequence[Step]) -> list[EndedStep]:
        ends = {at: ended for at, step in enumerate(steps) if (ended := await self._recorded(step))}
        left = [at for at in range(len(steps)) if at not in ends]
        runs: dict[int, StepRun] = {}

        async def look(some: list[int]) -> None:
            runs.update(zip(some, await asyncio.gather(*(self._request(steps[at], 0) for at in some))))

        width = 1 if steps and steps[0].has_key else NEW_STEPS_MAX
        for first in range(0, len(left), width):
            await look(left[first : first + width])
        for index, at in enumerate(left):
            if index and index % NEW_STEPS_MAX == 0:
                # Most of these have ended meanwhile, and need not be asked for one by one.
                await look([one for one in left[index : index + NEW_STEPS_MAX] if runs[one]["must_wait"]])
            while runs[at]["must_wait"]:
                runs[at] = await self._request(steps[at], STEP_WAIT_MS_MAX)
                if runs[at]["must_wait"]:
                    unfinished = [run["job"]["id"] for run in runs.values() if run["must_wait"]]
                    await self.waiting.park(unfinished, steps[at].owner)
            ends[at] = await self._ended(runs.pop(at))
        return [ends[at] for at in range(len(steps))]

    async def _with_sets(self, end: dict[str, Any]) -> dict[str, Any]:
        """Uploads a large result, and names the file sets that the cluster must keep with it."""
        written = end["outcome"].get("done", "")
        room, _ = large.value_limits(self._call)
        if not large.result_needs_store(written, room):
            return end
        try:
            written, saved = await self.link.offload(large.store_result, self.link.store, written, room)
        except InvalidValue as error:
            return {"wall_ms": end["wall_ms"], **failures.failed(failures.unfit("write the result", error))}
        return {**end, "outcome": {"done": written}, "saved": saved}

    async def _accepted(self, step: Step, end: dict[str, Any], sent: dict[str, Any], told: Any = None) -> EndedStep:
        """`sent` is the end with a file set in place of a large result."""
        told = await self._settle_local(step, sent, told)
        if told["run"]:
            return await self._ended(told["run"])
        if "done" in end["outcome"]:
            return EndedStep(b"", id=told["step"], is_as_sent=True)
        # Use the cluster's record, so that this attempt and later ones get the same failure.
        job = await self._job_link.ask("GET", f"/v1/jobs/{told['step']}", None, ANSWER_WITHIN)
        return EndedStep(b"", job, id=told["step"])

    async def _settle_local(self, step: Step, end: dict[str, Any], told: Any = None) -> Any:
        """Asks until no other job must end first. `told` is the answer, if it has asked once already."""
        told = told or await self._ask_local(step, end)
        while told["run"] and told["run"]["must_wait"]:
            self.order.runs_now(step.wait)
            await self.waiting.park([told["run"]["job"]["id"]], step.owner)
            told = await self._ask_local(step, end)
        return told

    async def _ask_local(self, step: Step, end: dict[str, Any]) -> Any:
        body = {**await self._body(step), **end}
        if self.waiting.open > NEW_STEPS_MAX:
            async with self._turns:
                told = await self._post("steps/local", body)
        else:
            told = await self._post("steps/local", body)
        if not (end or told["run"]):
            self.check_may_act(f"run the step {step.place.name}")
        if not (told["run"] and _is_stop(told["run"])):
            step.job = told["step"] or step.job
        return told

    async def _number_rest(self) -> None:
        await self.waiting.quiet()
        for _ in range(DOUBTS_MAX):
            # Tasks whose steps are recorded continue first, so that a new step does not take one of their records.
            late = set(map(path_of, self.backstop.busy())) - {""}
            self._unnumbered = [place for place in self._unnumbered if not self.replay.number_by_request(place, late)]
            self._wake_numbered()
            await self.waiting.quiet()
            has_late = bool(late or self.backstop.busy()) or self.backstop.has_threads
            if not any(self.replay.is_doubtful(place, has_late=has_late) for place in self._unnumbered):
                break
            await asyncio.sleep(DOUBT_PAUSE)
        self.replay.number_loosely(self._unnumbered)
        self._unnumbered = []
        self._numbering = None
        self._wake_numbered()

    def _wake_numbered(self) -> None:
        while self._uncounted:
            resolve(self._uncounted.pop(0), None)

    async def _numbered(self, step: Step) -> None:
        while step.place.count < 0:
            self._uncounted.append(asyncio.get_running_loop().create_future())
            with self.order.numbering():
                await self._uncounted[-1]

    async def _recorded(self, step: Step) -> EndedStep | None:
        await self._numbered(step)
        if self.waiting.asking:
            await self.waiting.decided()
        record = None if step.has_files else self.replay.result(step.place)
        await self.defaults.settle(step, is_sent=record is None)
        if record is None:
            await self._clear(step)
            return None
        _note_event(step, record.get("received"))
        await self._pass(record["job"])
        return EndedStep(to_bytes(record["output"] or ""), record["failed"], id=record["job"])

    async def _clear(self, step: Step) -> None:
        if self.replay.has_lost_record(step.place):
            raise self._closures.mixed_up(step)
        if step.is_effect:
            await self.backstop.clear(step)
            if step.is_model and not step.place.record:
                self.awaited.clear()

    async def _look_for_event(self, step: Step) -> None:
        if step.place.record or step.is_sent or not any(self.replay.effects()):
            await self.order.journal.commit()
            await self._request(step, 0)

    async def _pass(self, step: str) -> None:
        if step in self.awaited:
            # Other tasks first repeat what they did before the wait.
            await self.waiting.quiet()
            if not self.order.is_on:
                self.awaited.clear()

    async def _body(self, step: Step) -> dict[str, Any]:
        if not step.is_attached:
            for part in step.terms.keys() & {"job", "undo"}:
                step.terms[part] = await results.attached(self.link, step.terms[part])
            step.is_attached = True
        body = {**step.terms, "count": step.place.count, "fingerprint": self.replay.fingerprint(step.place)}
        if self._inherits:
            body["inherits"] = self._inherits
        if step.keeps_failure and self.replay.is_old:
            body["keeps_failure"] = True
        return body

    async def _request(self, step: Step, timeout_ms: int) -> StepRun:
        # Other ends wait behind an expected one, so it must soon be known if the step runs again.
        wait_ms = 0 if step.wait and step.wait.is_expected else timeout_ms
        body = {**await self._body(step), "timeout_ms": wait_ms}
        step.is_sent = True
        run: StepRun = await self._post("steps", body, wait_ms / 1000 + ANSWER_WITHIN)
        if not _is_stop(run):
            step.job = run["job"]["id"]
            question: Any = run["job"].get("question") or {}
            _note_event(step, question.get("received"))
            # R63: an earlier step in its place is stopped first.
            if step.is_background and run["job"]["state"] != "stopping":
                run["must_wait"] = False
        if run.get("replayed") is False:
            self.awaited.clear()
        if run["must_wait"] or run.get("replayed") is False:
            self.order.runs_now(step.wait)
        return await self._request(step, timeout_ms) if run["must_wait"] and wait_ms < timeout_ms else run

    async def _ended(self, run: StepRun) -> EndedStep:
        job, tail = run["job"], run["output"]
        if self.awaited:
            await self._pass(job["id"])
        results.warn_of_changes(job)
        result = await results.large_result(self.link, job)
        if result or not tail:
            return EndedStep(result or b"", job, id=job["id"])
        if tail["bytes_omitted"] and not job["function"]:
            output, is_cut = await self.printed(job)
            return EndedStep(output, job, is_cut, job["id"])
        return EndedStep(to_bytes(tail["bytes"]), job, bool(tail["bytes_omitted"]), job["id"])

    def _echo(self, step: str) -> asyncio.Task[None]:
        """Copies the output of a step, also after this function has ended to wait for it."""
        return spawn(self._copy(step, self._writes.hold()))

    async def _copy(self, step: str, begun: int) -> None:
        try:
            async for piece in AsyncClient.over(self.link).follow(step, stream="stdout", result=False):
                if isinstance(piece, Attempt):
                    self._writes.restart(begun)
                elif isinstance(piece, Output):
                    self._writes.write(piece.data)
                    await self._writes
        except QuorlaError as error:
            log.warning("job %s: the output of its step %s is cut: %s", self._call["job"], step, error)
        finally:
            self._writes.release()

    async def _suspend(self, steps: list[str], any_of: bool) -> bool:
        await self._writes.announced()
        if self.order.is_on and not self._call.get("is_export"):
            alarms = await self._alarms.set(self.waiting.parked_tasks)
            if alarms is None:
                return False
            if alarms:
                steps, any_of = [*alarms, *(steps if any_of else steps[-1:])][:AWAITED_MAX], True
        return bool((await self._post("await", {"steps": steps, "any": any_of}))["waits"])

    async def _watch(self, step: str) -> None:
        path = f"/v1/jobs/{step}/wait?timeout_ms={int(WAIT_MAX * 1000)}"
        while (await self.link.ask("GET", path, within=WAIT_MAX + ANSWER_WITHIN))["state"] not in ENDED:
            await asyncio.sleep(0)

    async def _post(self, what: str, body: dict[str, Any], within: float = ANSWER_WITHIN) -> Any:
        return await self._job_link.post(what, body, within)


def _is_stop(run: StepRun) -> bool:
    """R147: whether the cluster has answered with a question to a person, and not with the step."""
    return run["must_wait"] and run["job"]["name"].startswith(STOP)


def _note_event(step: Step, received: dict[str, int] | None) -> None:
    if received and step.wait:
        step.wait.event = received["at_ms"], received["number"]
