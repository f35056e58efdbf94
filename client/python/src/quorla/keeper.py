"""A helper process that renews a worker's leases while a function holds the interpreter lock, or blocks the event loop.

The worker writes a line to it several times a second. When the lines stop, it renews the leases, and notes the answers
in a file that the worker reads when it runs again. It ends with the worker's process, even if forked children keep its
input open. It does nothing for a worker that a signal has stopped.

It also does what the worker can't do for itself. It kills a blocked worker whose call has outlived its grace period, if
the worker allows that. And it reports hung calls once their process is gone, so that no next attempt runs beside them.

This file is also the program of that process, so it imports only from the standard library.
"""

from __future__ import annotations

import json
import math
import os
import select
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import suppress
from http.client import HTTPException
from typing import IO, Any

PAUSE = 0.75
"""Seconds of silence before each renewal."""
RENEW_WITHIN = 2.0
BLOCKED_MAX = 3600.0
"""Seconds after which a blocked worker counts as hung, so that its calls run elsewhere."""
BLOCKED_MIN = 2.0
"""Seconds of silence after which it looks for orders to stop a call."""
OTHERS_WAIT = 30.0
"""Seconds for a blocked worker with a hung call to run again, if it has other calls too."""
END_WITHIN = 15.0
"""Seconds for a worker to end after it has left its hung calls here."""
NOTES_BYTES = 4096
"""The start of the shared file has the leases. The calls that run follow them."""
CALLS_BYTES_MAX = 64 * 1024

Leases = dict[str, tuple[float, float]]
"""For each worker id: when its lease was requested, and for how many seconds it was granted."""
Call = dict[str, Any]
"""Its `worker`, `job` and `fence`, the time when it is `overdue`, and optionally what it has `printed`."""


class Keeper:
    """The worker's side. Raises OSError if the process can't start."""

    def __init__(
        self, headers: dict[str, str], ca_cert: str | None, clock: int | None, grace: float, *, kills: bool
    ) -> None:
        if os.name != "posix" or getattr(sys, "frozen", False) or not os.path.isfile(__file__):
            raise OSError("it needs Unix, and a Python that can run the files of this package")
        self._notes = _nameless_file()
        command = [sys.executable, "-I", "-S", __file__, str(os.getpid())]
        # In its own session, it does not get the signals that ask the worker to finish its calls.
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=self._notes, start_new_session=True)
        assert self._process.stdin
        self._input = self._process.stdin
        self.pid = self._process.pid
        # The token must not be in the arguments, which every user can read.
        self._send({"headers": headers, "ca_cert": ca_cert, "clock": clock, "grace": grace, "kills": kills})
        os.set_blocking(self._input.fileno(), False)

    def beat(self, nodes: dict[str, str]) -> None:
        """Says that the worker runs, and at which node each of its ids is registered."""
        self._send({"nodes": nodes})

    def leases(self) -> Leases:
        """The last renewals."""
        try:
            return dict(json.loads(os.pread(self._notes.fileno(), NOTES_BYTES, 0) or b"{}"))
        except ValueError:
            return {}

    def note(self, calls: list[Call]) -> None:
        """Says which calls run, before they can block. Unlike a line, that does not wake the process."""
        os.pwrite(self._notes.fileno(), json.dumps(calls).encode() + b"\n", NOTES_BYTES)

    def leave(self, calls: list[Call], nodes: dict[str, str]) -> None:
        """In place of `close`: it gives these calls up when this process has ended or restarted."""
        os.set_blocking(self._input.fileno(), True)
        with suppress(BrokenPipeError):
            self._input.write(json.dumps({"left": calls, "nodes": nodes}).encode() + b"\n")
            self._input.flush()

    def close(self) -> None:
        """Ends the process."""
        self._process.kill()
        self._process.wait()
        self._input.close()
        self._notes.close()

    def _send(self, told: dict[str, Any]) -> None:
        with suppress(BlockingIOError, BrokenPipeError):
            os.write(self._input.fileno(), json.dumps(told).encode() + b"\n")


def _nameless_file() -> IO[bytes]:
    # A container may have no directory to write to.
    return open(os.memfd_create("quorla-leases"), "rb") if hasattr(os, "memfd_create") else tempfile.TemporaryFile()


def is_hung(overdue: list[float], blocked_since: float, now: float) -> bool:
    """Whether a blocked worker is to be killed. For each of its calls, `overdue` has the end of the grace period."""
    return bool(overdue) and now >= min(max(overdue), max(min(overdue), blocked_since) + OTHERS_WAIT)


class _Helper:
    """The process's side."""

    def __init__(self, parent: int) -> None:
        self._parent = parent
        self._told: dict[str, Any] = {"nodes": {}}
        self._leases: Leases = {}
        self._overdue: dict[int, float] = {}
        """By fence, for the orders to stop that the blocked worker has not read."""

    def run(self) -> None:
        rest, heard = b"", time.monotonic()
        while True:
            is_told = select.select([0], [], [], PAUSE)[0]
            data = os.read(0, 65536) if is_told else b""
            *lines, rest = (rest + data).split(b"\n")
            for line in lines:
                self._told.update(json.loads(line))
            if data:
                heard = time.monotonic()
                self._overdue.clear()
            elif is_told or os.getppid() != self._parent:
                self._give_up(self._told.get("left", []))
                return
            elif "left" in self._told and time.monotonic() - heard > END_WITHIN:
                return  # A forked child keeps the input open. The lease then ends these calls.
            elif time.monotonic() - heard < BLOCKED_MAX and not _is_stopped(self._parent):
                self._renew()
                self._kill_if_hung(time.monotonic() - heard)

    def _renew(self) -> None:
        self._leases = {worker: lease for worker, lease in self._leases.items() if worker in self._told["nodes"]}
        for worker in self._told["nodes"]:
            asked = self._now()
            if "lease_ms" in (answer := self._ask("POST", worker, "/renew")):
                self._leases[worker] = asked, answer["lease_ms"] / 1000
                os.pwrite(1, json.dumps(self._leases).encode().ljust(NOTES_BYTES), 0)

    def _kill_if_hung(self, blocked_for: float) -> None:
        if not self._told.get("kills") or "left" in self._told or blocked_for < BLOCKED_MIN:
            return
        for worker in self._told["nodes"]:
            # This acknowledges nothing, so the worker still gets all orders if it runs again.
            for order in self._ask("POST", worker, "/work", {"after": 0, "timeout_ms": 0}).get("orders", ()):
                if stop := order.get("stop"):
                    self._overdue.setdefault(
                        stop["fence"], self._now() + (stop["grace_ms"] / 1000 or self._told["grace"])
                    )
        try:
            calls = json.loads(os.pread(1, CALLS_BYTES_MAX, NOTES_BYTES).partition(b"\n")[0])
        except ValueError:
            return
        overdue = [min(call["overdue"], self._overdue.get(call["fence"], math.inf)) for call in calls]
        is_awake = select.select([0], [], [], 0)[0] or os.getppid() != self._parent
        if is_awake or not is_hung(overdue, self._now() - blocked_for, self._now()):
            return
        jobs = ", ".join(call["job"] for call in calls)
        with suppress(OSError):
            print(f"process {self._parent} of the worker is blocked, and is killed with: {jobs}", file=sys.stderr)
        os.kill(self._parent, signal.SIGKILL)
        self._told["left"] = calls

    def _give_up(self, calls: list[Call]) -> None:
        for worker in {call["worker"] for call in calls} & self._told["nodes"].keys():
            own = [call for call in calls if call["worker"] == worker]
            if self._told["kills"]:
                # It may not have left, and would get the next attempts. The answer comes only after its calls' ends.
                self._ask("DELETE", worker, "", within=PAUSE)
            for call in own:
                named = {"job": call["job"], "fence": call["fence"]}
                if call.get("printed"):
                    self._ask("POST", worker, "/output", {"output": [{**named, **call["printed"]}]})
                self._ask("POST", worker, "/reports", {"ends": [{**named, "outcome": "given_up"}]})

    def _now(self) -> float:
        return time.monotonic() if self._told["clock"] is None else time.clock_gettime(self._told["clock"])

    def _ask(self, method: str, worker: str, what: str, body: object = None, within: float = RENEW_WITHIN) -> Any:
        """One try. The answer is empty if it has failed."""
        url = f"{self._told['nodes'][worker]}/v1/workers/{worker}{what}"
        headers = {**self._told["headers"], "content-type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        # Like the worker, it uses no proxy and follows no redirect.
        opener = urllib.request.OpenerDirector()
        opener.add_handler(urllib.request.HTTPHandler())
        with suppress(OSError, HTTPException, ValueError):
            if url.startswith("https:"):
                context = ssl.create_default_context(cafile=self._told["ca_cert"])
                opener.add_handler(urllib.request.HTTPSHandler(context=context))
            request = urllib.request.Request(url if "://" in url else f"http://{url}", data, headers, method=method)
            with opener.open(request, timeout=within) as answer:
                return json.load(answer)
        return {}


def _is_stopped(process: int) -> bool:
    try:
        with open(f"/proc/{process}/stat", "rb") as status:
            return status.read().rpartition(b") ")[2][:1] in (b"T", b"t")
    except OSError:
        return False


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    _Helper(int(sys.argv[1])).run()
