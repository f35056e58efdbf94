"""Keeps a number of child processes of this program running, each of them a whole worker with its own registration.

Calls never pass through here. The two sides of a child's socket send lines of JSON:

- The child says `started`; `retires` when it takes no more calls; `stops` after `worker.stop()`; and `fails`.
- The supervisor says `retire`: finish the calls, however long they take. SIGTERM is the order to stop. If the socket
  closes without `retire`, the supervisor was killed, and the child ends at once.
"""

from __future__ import annotations

import json
import logging
import os
import selectors
import signal
import socket
import subprocess
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Callable

from quorla import program
from quorla.errors import Refused
from quorla.post import pauses

LOOK_PAUSE = 0.1
STEADY = 10.0
"""Seconds after which the death of a process is no longer one of a series."""
PROCESSES_FACTOR_MAX = 5
"""With those that finish their last calls, there are at most this many times the wanted processes."""
LAST_GRACE = 15.0
"""Seconds beyond the drain time after which a process that was told to stop is killed."""

log = logging.getLogger("quorla")


@dataclass(eq=False)
class _Child:
    process: subprocess.Popen[bytes]
    connection: socket.socket
    since: float = field(default_factory=time.monotonic)
    unread: bytes = b""
    retires: bool = False


class Supervisor:
    """The child processes of a worker. `stop_worker` is called when one of them asks for that."""

    def __init__(self, wanted: int, drain: float, stop_worker: Callable[[], None]) -> None:
        self.wanted = wanted
        self.failure: Exception | None = None
        """Why it has given up."""
        self.has_started_one = False
        """Whether a child has got as far as to run its worker."""
        self._drain = drain
        self._stop_worker = stop_worker
        self._children: list[_Child] = []
        self._earlier = program.take_children()
        self._selector = selectors.PollSelector()
        self._pauses = pauses()
        self._start_at = 0.0
        self._is_stopped = False
        self._is_handed_over = False
        self._kill_at: float | None = None

    def run(self) -> None:
        """Returns when it was stopped or has failed, and all of its processes have ended."""
        while not self._is_handed_over:
            self._reap()
            if self._is_stopped:
                self._end_all()
            elif not self.failure:
                self._start_missing()
            if (self._is_stopped or self.failure) and not (self._children or self._earlier):
                return
            for key, _ in self._selector.select(LOOK_PAUSE):
                self._read(key.data)

    def stop(self) -> None:
        """Any thread or signal handler may call it."""
        self._is_stopped = True

    def hand_over(self, runner: threading.Thread) -> list[int]:
        """Ends `run`, and lets the children finish their calls without it. Returns their ids."""
        self._is_handed_over = True
        runner.join()
        if not self.has_started_one:
            # It could take a port that this process needs after its restart.
            for child in self._children:
                child.process.terminate()
        self._retire_all()
        return self._pids()

    def _start_missing(self) -> None:
        while (
            sum(not child.retires for child in self._children) < self.wanted
            and len(self._children) < self.wanted * PROCESSES_FACTOR_MAX
            and time.monotonic() >= self._start_at
        ):
            try:
                child = _Child(*program.start_child())
            except OSError as error:
                log.warning("start a process of the worker: %s", error)
                self._start_at = time.monotonic() + next(self._pauses)
                return
            child.connection.setblocking(False)
            self._children.append(child)
            self._selector.register(child.connection, selectors.EVENT_READ, child)

    def _reap(self) -> None:
        self._earlier = [pid for pid in self._earlier if _is_running(pid)]
        for child in [child for child in self._children if child.process.poll() is not None]:
            self._read(child)
            self._children.remove(child)
            with suppress(KeyError):
                self._selector.unregister(child.connection)
            child.connection.close()
            if not (child.retires or self._is_stopped or self.failure):
                self._note_death(child)

    def _note_death(self, child: _Child) -> None:
        code = child.process.returncode
        how = f"with exit code {code}" if code >= 0 else f"by signal {-code}"
        if not self.has_started_one:
            self._fail(RuntimeError(f"start a process of the worker: it ended {how} before it could register"))
            return
        log.warning("process %d of the worker has ended %s, and is replaced", child.process.pid, how)
        if time.monotonic() - child.since >= STEADY:
            self._pauses = pauses()
        self._start_at = time.monotonic() + next(self._pauses)

    def _read(self, child: _Child) -> None:
        try:
            data = child.connection.recv(65536)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if not data:
            with suppress(KeyError):
                self._selector.unregister(child.connection)
        *lines, child.unread = (child.unread + data).split(b"\n")
        for said in map(json.loads, lines):
            self.has_started_one |= "started" in said
            child.retires |= "retires" in said
            if "stops" in said:
                self._stop_worker()
            if "fails" in said:
                self._fail(_error(said["fails"]))

    def _fail(self, failure: Exception) -> None:
        self.failure = self.failure or failure
        self._retire_all()

    def _retire_all(self) -> None:
        for child in self._children:
            _send(child.connection, {"retire": True})

    def _end_all(self) -> None:
        if self._kill_at is None:
            self._kill_at = time.monotonic() + self._drain + LAST_GRACE
            self._signal_all(signal.SIGTERM)
        elif time.monotonic() >= self._kill_at:
            self._signal_all(signal.SIGKILL)

    def _signal_all(self, number: int) -> None:
        # None of them has been reaped, so no other process can have its id.
        for pid in self._pids():
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def _pids(self) -> list[int]:
        return [*self._earlier, *(child.process.pid for child in self._children)]


class SupervisorLink:
    """The side of a child. `retire` is called in another thread."""

    def __init__(self, connection: socket.socket, retire: Callable[[], None]) -> None:
        self._connection = connection
        threading.Thread(target=self._listen, args=[retire], name="quorla supervisor", daemon=True).start()

    def say(self, word: str) -> None:
        """Sends `started`, `retires` or `stops`."""
        _send(self._connection, {word: True})

    def fail(self, error: Refused) -> None:
        """Ends the whole worker with this error. The cluster would refuse another process too."""
        told = {"message": error.args[0], "code": error.code, "hint": error.hint, "problem": error.problem}
        _send(self._connection, {"fails": told})

    def _listen(self, retire: Callable[[], None]) -> None:
        try:
            is_told = bool(self._connection.recv(1))
        except OSError:
            is_told = False
        if not is_told:
            os._exit(1)
        retire()


def _send(connection: socket.socket, said: dict[str, Any]) -> None:
    with suppress(OSError):  # The other side has ended.
        connection.sendall(json.dumps(said).encode() + b"\n")


def _error(told: dict[str, Any]) -> Refused:
    return Refused(told["message"], code=told["code"], hint=told["hint"], problem=told["problem"])


def _is_running(child: int) -> bool:
    try:
        return os.waitpid(child, os.WNOHANG) == (0, 0)
    except ChildProcessError:
        return False
