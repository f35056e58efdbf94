"""A real cluster for tests: `quorla dev`, with its own directory and profile."""

from __future__ import annotations

import contextlib
import copy
import os
import re
import secrets
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from quorla.amounts import Duration, to_seconds
from quorla.async_client import AsyncClient
from quorla.client import Client
from quorla.offer import add_offer
from quorla.testing.run import AnyCluster, Stuck
from quorla.worker import Worker

POLL = 0.02
STOP_WITHIN = 30.0

_LEASH = """
import signal, subprocess, sys, threading, os
dev = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL)
threading.Thread(target=lambda: (os.read(0, 1), dev.send_signal(signal.SIGTERM)), daemon=True).start()
sys.exit(dev.wait())
"""
"""Stops the cluster when its standard input ends, and so also if the tests are killed."""


class DevCluster(AnyCluster):
    """Runs within `with`. `settings` are keys of the nodes' configuration. Each wait fails after `timeout`.

    The program is `program`, or else QUORLA_PROGRAM, or else the `quorla` beside this Python or on the PATH.
    """

    url: str
    token: str
    env: dict[str, str]
    """The environment with which `quorla` commands and other programs find this cluster."""

    def __init__(
        self,
        *,
        nodes: int = 1,
        settings: Mapping[str, object] | None = None,
        program: str | os.PathLike[str] | None = None,
        timeout: Duration = "60s",
    ) -> None:
        named = os.fspath(program or os.environ.get("QUORLA_PROGRAM") or "quorla")
        found = shutil.which(named, path=sysconfig.get_path("scripts")) or shutil.which(named)
        if found is None:
            raise FileNotFoundError(f"there is no program {named}: install it, or set QUORLA_PROGRAM to its path")
        self.program = os.path.abspath(found)
        written = {key: str(it).lower() if isinstance(it, bool) else it for key, it in (settings or {}).items()}
        self._flags = [f"--nodes={nodes}", *(f"--set={key}={value}" for key, value in written.items())]
        self._timeout = to_seconds(timeout)
        self._offers = {}
        self._errors: list[Exception] = []

    def __enter__(self) -> DevCluster:
        with contextlib.ExitStack() as stack:
            here = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorla-")))
            others = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
            self.env = {**others, "XDG_STATE_HOME": str(here), "XDG_CONFIG_HOME": str(here / "config")}
            self._log = here / "log"
            self._dev = subprocess.Popen(
                [sys.executable, "-Ic", _LEASH, self.program, "dev", *self._flags],
                env=self.env,
                stdin=subprocess.PIPE,
                stdout=stack.enter_context(self._log.open("w")),
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
            stack.callback(self._stop)
            self._until(self._urls, lambda: f" quorla dev has not started:\n{self._log.read_text()}")
            self.url = self._urls()[0]
            self.token = self.quorla("token", "create", "--role", "admin").strip()
            self.client = stack.enter_context(Client(self.url, self.token))
            self.async_client = AsyncClient(self.url, self.token)
            stack.callback(self.async_client.transport.close)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def quorla(self, *arguments: str | os.PathLike[str], stdin: str = "") -> str:
        """Runs a command of the command line, and returns its output. Raises `CalledProcessError`."""
        command = [self.program, *arguments]
        return subprocess.check_output(command, env=self.env, input=stdin.encode(), timeout=self._timeout).decode()

    @contextlib.contextmanager
    def serve(self, worker: Worker) -> Iterator[DevCluster]:
        """Runs a worker in a thread within `with`: for this cluster, whichever client it was given."""
        served, name = copy.copy(worker), f"test-{secrets.token_hex(4)}"
        served._client = Client(self.url, self.token)
        served._test_clients = self.client, self.async_client
        served._processes = served._memory_max = None
        served._opening = {**worker._opening, "name": name}
        for offer in worker.offers.values():
            add_offer(self._offers, offer)

        def work() -> None:
            try:
                served.run(drain=0)
            except Exception as error:
                self._errors.append(error)

        thread = threading.Thread(target=work, name=name, daemon=True)
        thread.start()
        try:
            # Calls get the defaults of a function only after its worker has described it.
            self._until(lambda: name in str(self.client.ask("GET", "/v1/workers")), lambda: " no worker has registered")
            yield self
        finally:
            served.stop()
            thread.join(STOP_WITHIN)

    def _urls(self) -> list[str]:
        return re.findall(r"Quorla runs at (http\S+)\s", self._log.read_text())

    def _stop(self) -> None:
        try:
            self._dev.communicate(b"\n", STOP_WITHIN)
        except subprocess.TimeoutExpired:
            os.killpg(self._dev.pid, signal.SIGKILL)
            self._dev.wait()

    def _settle(self) -> None:
        pass

    def _until(self, holds: Callable[[], object], why_not: Callable[[], str]) -> None:
        deadline = time.monotonic() + self._timeout
        while not holds():
            if self._errors:
                raise self._errors.pop()
            if self._dev.poll() is not None:
                raise Stuck(f"quorla dev has ended:\n{self._log.read_text()}")
            if time.monotonic() > deadline:
                raise Stuck(f"after {self._timeout:g} s, the test still waits:{why_not()}")
            time.sleep(POLL)
