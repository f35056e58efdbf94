"""Runs one attempt: a function with the same code as in a worker, a command, or the fake of either."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from quorla import failures, values
from quorla.execution import Execution
from quorla.files import Store, large
from quorla.files.upload import Draft
from quorla.jobs import RESULT_BYTES_MAX
from quorla.link import Link
from quorla.offer import Offer, offer_called
from quorla.payload import to_bytes, to_payload
from quorla.replay import CODE_CHARS
from quorla.testing.fakes import Exit, Fake
from quorla.testing.record import CODES, Json, Record
from quorla.testing.requests import is_sandboxed
from quorla.testing.saving import Saving
from quorla.testing.sets import Sets
from quorla.threads import in_thread

SIGNALLED = 128
VALUE_BYTES_MAX = 1 << 20
"""What a cluster takes of a result and a state together."""


class Attempts:
    """The functions and fakes of a test."""

    link: Link

    def __init__(self, offers: dict[str, Offer], params: dict[str, str], *, runs_commands: bool) -> None:
        self.offers = offers
        self.fakes: dict[str | None, Fake] = {}
        self.answers: dict[str, Fake] = {}
        self.sets = Sets()
        self._params = params
        self._runs_commands = runs_commands

    def why_not(self, job: Record) -> str | None:
        """Why a job can't run."""
        if self._fake(job):
            return None
        cure = f"cluster.fake({job.function or job.name!r}, ...)"
        if is_sandboxed(job.request) or job.request.get("workspace"):
            need = "sandbox" if is_sandboxed(job.request) else "workspace"
            return f"it needs a {need}, which a cluster in memory can't make: use {cure}"
        if job.request.get("openai") or job.request.get("anthropic"):
            return f"it is a command that asks models, which only functions can in memory: use {cure}"
        if not job.function:
            return None if self._runs_commands else f"it is a command: use {cure}, or Cluster(run_commands=True)"
        offer = offer_called(self.offers, job.request["function"])
        if offer and job.request["function"].get("version") in (None, offer.version):
            return None
        return f"no worker offers this {'version' if offer else 'function'}: pass one to Cluster, or use {cure}"

    def of(self, job: Record, state: str | None) -> Execution | Command:
        """The next attempt of a job that can run."""
        written = job.writes[job.fence] = bytearray()
        if not job.function:
            return Command(job, self.link.store, self._fake(job))

        async def send(write: Json) -> bool:
            if write["restarts"]:
                written.clear()
            written.extend(to_bytes(write["bytes"]))
            return True

        def say(report: Json) -> None:
            job.progress = report["progress"]

        params = job.recording.recorded.get("params", {}) if job.recording else self._params
        # The result of a recording is compared in the form in which it was recorded.
        was_large = job.recording and job.recording.recorded.get("large_result")
        result_max = 0 if was_large else RESULT_BYTES_MAX if job.request.get("cache_ms") else VALUE_BYTES_MAX
        call = {
            "job": job.id,
            "fence": job.fence,
            "attempt": job.failed_attempts + 1,
            "is_last_attempt": job.failures + 1 >= job.setting("retry", "attempts_max", 1),
            "function": job.function,
            "input": job.request.get("stdin", ""),
            "state": state,
            "awaited": [step.id for step in job.awaited],
            "has_steps": bool(job.slots or job.order or job.requests),
            "is_export": bool(job.recording),
            "exported_steps": job.recording.recorded["steps"] if job.recording else (),
            "value_limits": {"total_bytes_max": VALUE_BYTES_MAX, "result_bytes_max": result_max},
            "origin": None if job.parent else {"params": params},
            **{name: job.request.get(name) for name in ("key", "files", "large_input", "context")},
        }
        return Execution(self._offer(job.request["function"], self._fake(job)), call, self.link, say, send)

    async def local_fake(self, step: Record) -> Json | None:
        """The end of a `job.step`, if the test has faked it."""
        fake = self._fake(step)
        if fake is None:
            return None
        try:
            return {"outcome": {"done": values.record(await fake.awaited(values.loads(step.stdin)), fake.plain)}}
        except Exception as error:
            return failures.failed(error)

    def answer_to(self, question: Record) -> str | None:
        """The answer that the test has prepared."""
        fake = self.answers.get(question.name)
        if fake is None:
            return None
        details = question.request.get("stdin")
        with contextlib.suppress(ValueError):
            details = details and json.loads(details)
        answer = fake.plain(details)
        if not isinstance(answer, str):
            raise TypeError(f"the answer to {question.name!r} must be text, not {answer!r}")
        return answer

    def _fake(self, job: Record) -> Fake | None:
        return None if job.recording else self.fakes.get(job.name) or self.fakes.get(job.function)

    def _offer(self, function: Json, fake: Fake | None) -> Offer:
        name, real = function["name"], offer_called(self.offers, function)
        if fake is None:
            assert real, "only a job that can run gets an attempt"
            return real

        async def awaited(value: Any, _job: object) -> Any:
            return await fake.awaited(value)

        offer = Offer(awaited if fake.is_async else lambda value, _: fake.plain(value), name, None, False, None, {})
        offer.code = "0" * CODE_CHARS
        if real:
            offer.input_type = real.input_type
            offer.result_type = real.result_type
            offer.retry_on = real.retry_on
        return offer


class Command:
    """A command. Without a fake, it runs on this machine, in a temporary directory with its files."""

    def __init__(self, job: Record, store: Store, fake: Fake | None) -> None:
        self._job = job
        self._store = store
        self._fake = fake
        self._process: subprocess.Popen[bytes] | None = None
        self._is_stopped = False

    async def run(self) -> Json:
        """Its end, as a worker would report it."""
        if self._fake is None:
            return await in_thread(self._run_here)
        ended = await self._fake.awaited(self._job.request["command"])
        if not isinstance(ended, (Exit, str, bytes, type(None))):
            raise TypeError(f"the fake of the command {self._job.name} must give text or an Exit, not {ended!r}")
        return self._end(ended if isinstance(ended, Exit) else Exit(output=ended or ""))

    def stop(self) -> None:
        """Kills its processes."""
        self._is_stopped = True
        if self._process and self._process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)

    def _run_here(self) -> Json:
        request = self._job.request
        digest = request.get("large_input")
        with tempfile.TemporaryDirectory(prefix="quorla-") as fresh:
            directory = Path(request.get("working_directory") or fresh)
            large.given_files(self._store, request["files"]).download(fresh)
            try:
                self._process = subprocess.Popen(
                    request["command"],
                    cwd=directory,
                    env={**os.environ, **request.get("env", {})},
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    start_new_session=True,
                )
            except OSError as error:
                return self._end(Exit(CODES["failed"]), f"it could not be started: {error}")
            if self._is_stopped:
                self.stop()
            output, _ = self._process.communicate(large.read_input(self._store, digest) if digest else self._job.stdin)
            code = self._process.returncode
            with tempfile.TemporaryDirectory(prefix="quorla-") as stage:
                saving = Saving(directory, request.get("save", ()), Path(stage))
                saved = {} if saving.is_empty else {".": Path(stage)}
                why = saving.fault() if code == 0 else ""
                code = CODES["failed"] if why else code if code >= 0 else SIGNALLED - code
                return self._end(Exit(code, output, saved), why, saving.warnings())

    def _end(self, ended: Exit, why: str = "", warnings: Sequence[str] = ()) -> Json:
        output = to_payload(ended.output)
        self._job.writes[self._job.fence] += to_bytes(output)
        draft = Draft(self._store, ignore=False).add_source(ended.files)
        saved = {"files": draft.upload().digest, "warnings": list(warnings)} if ended.files else None
        if ended.code == 0:
            return {"outcome": {"done": output}, "saved": saved}
        failure = {"type": "failed", "code": ended.code, "message": why or f"exit code {ended.code}"}
        return {"outcome": {"failed": failure}, "failure": failure, "saved": saved}
