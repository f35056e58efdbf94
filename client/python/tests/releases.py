"""The folders of `tests/released/`, and a machine on which the data of a release is recorded or opened."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster import PATIENCE, tries
from sources import ROOT

RELEASED = ROOT / "tests/released"
STORED = Path(__file__).with_name("stored")
"""The programs that fill a node."""
CONFIG = """
[node]
name = "n1"
data_dir = "{directory}/data"
bind = "{host}:7710"
[http]
bind = "{host}:7711"
[disk]
low_bytes = "1GiB"
critical_bytes = "512MiB"
ballast = "0B"
[resources]
cpu = 2
memory = "4GiB"
slots = 8
run_as_default = ""
"""


@dataclass
class Release:
    """A released version."""

    version: str

    @classmethod
    def all(cls) -> list[Release]:
        """The oldest comes first."""
        versions = [folder.name for folder in RELEASED.iterdir() if folder.is_dir()]
        return [cls(version) for version in sorted(versions, key=lambda name: [*map(int, name.split("."))])]

    @property
    def folder(self) -> Path:
        return RELEASED / self.version

    @property
    def formats_version(self) -> int:
        """The first release has no `formats.json`."""
        file = self.folder / "formats.json"
        return int(json.loads(file.read_text())["version"]) if file.exists() else 1

    @property
    def commit(self) -> str:
        return (self.folder / "commit").read_text().strip()

    def extract(self, directory: Path, *paths: str) -> None:
        """Takes these paths of its sources from git."""
        archive = subprocess.check_output(["git", "archive", self.commit, *paths], cwd=ROOT)
        subprocess.run(["tar", "--extract"], cwd=directory, input=archive, check=True)


class Machine:
    """One node in a directory, and a user. For each effect, programs add a line to the file `$EFFECTS`."""

    def __init__(self, directory: Path, program: Path) -> None:
        self.directory = directory
        self.config = directory / "cluster.toml"
        # As in tests/src/machines.rs: no other process uses this address, so no port is searched for.
        self._host = ".".join(map(str, [127, *(os.getpid() * 4).to_bytes(3, "big")]))
        self.config.write_text(CONFIG.format(directory=directory, host=self._host))
        self._tools = directory / "bin"
        self._tools.mkdir()
        (self._tools / "quorla").symlink_to(program.resolve())
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
        path = os.pathsep.join([str(self._tools), str(Path(sys.executable).parent), os.environ["PATH"]])
        self.environment |= {"PATH": path, "XDG_STATE_HOME": str(directory / "home")}
        self.environment["EFFECTS"] = str(directory / "effects")

    def quorla(self, *arguments: str) -> str:
        """What a command prints."""
        command = [str(self._tools / "quorla"), *arguments]
        return subprocess.check_output(command, env=self.environment, text=True, timeout=2 * PATIENCE).strip()

    def show(self, *arguments: str) -> Any:
        """What a command prints as JSON."""
        return json.loads(self.quorla(*arguments, "-o", "json"))

    def log_in(self, token: str) -> None:
        """For commands, and for the library."""
        self.quorla("login", token, "--address", f"{self._host}:7710")
        own = self.quorla("token", "create", "--role", "admin")
        self.environment |= {"QUORLA_URL": f"http://{self._host}:7711", "QUORLA_TOKEN": own}

    @contextlib.contextmanager
    def node(self, *settings: str, stop: signal.Signals = signal.SIGTERM) -> Iterator[None]:
        """The node serves within `with`, and then gets this signal."""
        command = ["quorla", "node", "start", "--config", str(self.config), *(f"--set={one}" for one in settings)]
        ready = self.directory / "data/ready.toml"
        ready.unlink(missing_ok=True)
        with self.process(command, stop) as node:
            assert any(ready.exists() or node.poll() is not None for _ in tries()), "the node does not serve"
            assert node.poll() is None, "the node has ended"
            yield

    @contextlib.contextmanager
    def process(self, command: list[str], stop: signal.Signals = signal.SIGTERM) -> Iterator[subprocess.Popen[bytes]]:
        """A program runs within `with`, and then gets this signal."""
        with subprocess.Popen(command, env=self.environment, cwd=self.directory) as process:
            try:
                yield process
            finally:
                process.send_signal(stop)

    def set_clock(self, now_ms: int) -> None:
        """The wall clock of all later programs continues from this time. It needs `clock` of scripts/needs.sh."""
        library = self.directory / "clock.so"
        ahead = f"-DAHEAD_S=({now_ms // 1000 - int(time.time())})"
        subprocess.run(["cc", "-shared", "-fPIC", ahead, "-o", library, ROOT / "tests/src/held_clock.c"], check=True)
        self.environment["LD_PRELOAD"] = str(library)
