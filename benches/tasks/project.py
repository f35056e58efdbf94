"""Starts a cluster, PostgreSQL and the processes of a Django project, on loopback."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "workflows"), str(HERE.parents[1] / "client/python/src")]

from systems import Site, _free_ports, _stop  # noqa: E402

import quorla  # noqa: E402

MANAGE = [sys.executable, str(HERE / "manage.py")]
WEB = [sys.executable, "-m", "shop.web"]


class Project(Site):
    """Its processes end with it."""

    def cluster(self, program: str, nodes: int) -> quorla.Client:
        """Programs find the cluster by its URLs, so that they can change to another node."""
        self.env["XDG_CONFIG_HOME"] = str(self.directory / "config")
        self.dev = self._start([program, "dev", "--nodes", str(nodes), "--data-dir", str(self.directory / "data")])
        self._wait((self.directory / "state/quorla/profiles/dev.token").stat)
        self.until(lambda: len(self.nodes()) == nodes, "the nodes start")
        token = subprocess.check_output([program, "token", "create", "--role", "admin"], env=self.env, text=True)
        self.env |= {"QUORLA_URL": ",".join(self.nodes()), "QUORLA_TOKEN": token.strip()}
        return quorla.Client(list(self.nodes()), token)

    def nodes(self) -> dict[str, int]:
        """The newest process of each node, by its URL."""
        log = (self.directory / "log").read_text(errors="replace")
        return {url: int(pid) for pid, url in re.findall(r"process (\d+)(?: again)?, quic \S+ (http\S+)", log)}

    def database(self) -> str:
        """Starts PostgreSQL, migrates it, and returns its address."""
        port = self.env["SHOP_POSTGRES_PORT"] = str(self.postgres())
        self.env["PYTHONPATH"] += os.pathsep + str(HERE)
        self.env["DJANGO_SETTINGS_MODULE"] = "shop.settings"
        subprocess.run([*MANAGE, "migrate", "-v0"], env=self.env, check=True)
        return f"postgresql://bench@127.0.0.1:{port}/postgres"

    def valkey(self) -> None:
        (port,) = _free_ports(1)
        self.env["SHOP_VALKEY_URL"] = f"redis://127.0.0.1:{port}"
        self._start(["valkey-server", "--bind", "127.0.0.1", "--port", str(port), "--dir", str(self.directory)])

    def run(self, command: list[str], directory: Path = HERE) -> subprocess.Popen[bytes]:
        """A process that may end or be killed. It leads a group, with its children."""
        with (self.directory / "log").open("ab") as log:
            process = subprocess.Popen(
                command, env=self.env, cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0
            )
        self._stack.callback(self.stop, process)
        return process

    def stop(self, process: subprocess.Popen[bytes]) -> None:
        _stop(process, signal.SIGTERM)

    def until(self, holds: Callable[[], object], what: str, seconds: float = 300) -> None:
        deadline = time.monotonic() + seconds
        while not holds():
            self.check()
            if time.monotonic() > deadline:
                raise self.failure(f"wait until {what}: not within {seconds:.0f} s")
            time.sleep(0.02)


@contextmanager
def project() -> Iterator[Project]:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="quorla-tasks-") as directory, ExitStack() as stack:
        site = Project(Path(directory), stack)
        # Processes start often, and must not compile their sources each time.
        del site.env["PYTHONDONTWRITEBYTECODE"]
        site.env.setdefault("PYTHONPYCACHEPREFIX", f"{directory}/bytecode")
        yield site
