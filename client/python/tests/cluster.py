"""A cluster of real nodes as a context manager: `quorla dev`, with a state directory of its own."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import urllib3

PROGRAM = os.environ.get("QUORLA_TESTS_PROGRAM") or str(Path(__file__).parents[3] / "target/debug/quorla")
"""The program under test, which `make build` builds."""
PATIENCE = 60
"""Seconds; only what hangs takes as long."""
LEASH = "import ctypes, os, sys; ctypes.CDLL(None).prctl(1, 2); os.execv(sys.argv[1], sys.argv[1:])"
"""Runs a program that gets SIGINT when its parent process dies (PR_SET_PDEATHSIG), even by SIGKILL."""


def tries() -> Iterator[None]:
    """Yields at once, and then after each short pause until `PATIENCE` is over."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        yield
        time.sleep(0.05)


def fetch(url: str, token: str) -> str:
    """What a node answers."""
    answer = urllib3.request("GET", url, headers={"authorization": f"Bearer {token}"}, timeout=PATIENCE)
    assert answer.status == 200, f"{url} answered {answer.status}"
    return answer.data.decode()


class Cluster:
    """A running `quorla dev` cluster."""

    url: str
    token: str
    link: str
    """Logs in to the console."""

    def __init__(self, nodes: int = 1, settings: Sequence[str] = ()) -> None:
        self._nodes = nodes
        self._settings = settings

    def __enter__(self) -> Cluster:
        self._directory = tempfile.TemporaryDirectory(prefix="quorla-python-")
        here = Path(self._directory.name)
        # No profile of whoever runs this is looked at, or replaced.
        others = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
        self._environment = {**others, "XDG_STATE_HOME": str(here)}
        command = [
            sys.executable,
            "-c",
            LEASH,
            PROGRAM,
            "dev",
            "--nodes",
            str(self._nodes),
            "--data-dir",
            str(here / "cluster"),
            *(f"--set={setting}" for setting in self._settings),
        ]
        with (here / "log").open("w") as log:
            self._dev = subprocess.Popen(command, env=self._environment, stdout=subprocess.PIPE, stderr=log, text=True)
        try:
            self.url = self._printed(r"Quorla runs at (http\S+)")
            self.link = self._printed(r" +(http\S+/console/login#\S+)")
            self.token = self.quorla("token", "create", "--role", "admin").strip()
            self._await_gossip()
        except BaseException:
            print((here / "log").read_text())
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._dev.send_signal(signal.SIGINT)
        self._dev.communicate(timeout=PATIENCE)
        self._directory.cleanup()

    def quorla(self, *arguments: str, stdin: str = "") -> str:
        """What a command of this cluster prints."""
        run = subprocess.run(
            [PROGRAM, *arguments],
            env=self._environment,
            check=True,
            input=stdin.encode(),
            stdout=subprocess.PIPE,
            timeout=PATIENCE,
        )
        return run.stdout.decode()

    def environment(self) -> dict[str, str]:
        """What a client's program finds the cluster by."""
        return self._environment

    def document(self) -> dict[str, Any]:
        """The OpenAPI document of the HTTP API."""
        document: dict[str, Any] = json.loads(fetch(f"{self.url}/v1/openapi.json", self.token))
        return document

    def nodes(self) -> dict[str, int]:
        """The process id of each node, by its URL."""
        log = (Path(self._directory.name) / "log").read_text()
        return {url: int(pid) for pid, url in re.findall(r"process (\d+), quic \S+ (http\S+)", log)}

    def restart_ended_nodes(self) -> None:
        self._dev.send_signal(signal.SIGUSR1)

    def _await_gossip(self) -> None:
        """For a moment after the start, a node does not know the addresses of the others."""
        listings = (json.loads(fetch(f"{self.url}/v1/nodes", self.token)) for _ in tries())
        assert any(all(node["http_address"] for node in nodes) for nodes in listings), "the nodes did not meet"

    def _printed(self, pattern: str) -> str:
        """Waits for a line of the greeting."""
        assert self._dev.stdout
        for line in self._dev.stdout:
            found = re.match(pattern, line)
            if found:
                return found[1]
        raise AssertionError("the cluster did not start")
