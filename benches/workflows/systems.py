"""Starts each system on loopback, in a directory of its own, with the settings that it has by default."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
START_WITHIN = 60.0
STOP_WITHIN = 15.0
LOG_LINES_SHOWN = 20


class Site:
    """The directory and the processes of one system. Each start method returns the command of the callers."""

    def __init__(self, directory: Path, stack: ExitStack, language: str = "python") -> None:
        self._script = _script if language == "python" else _typescript
        self.directory, self._stack = directory, stack
        self._processes: list[subprocess.Popen[bytes]] = []
        own = {name: value for name, value in os.environ.items() if not name.startswith(("QUORLA", "RESTATE", "DBOS"))}
        self.env = {**own, "XDG_STATE_HOME": str(directory / "state"), "PYTHONDONTWRITEBYTECODE": "1"}
        self.env["PYTHONPATH"] = str(HERE.parents[1] / "client/python/src")

    def quorla(self, program: str, nodes: int, function: str) -> list[str]:
        self.env["XDG_CONFIG_HOME"] = str(self.directory / "config")
        self._start([program, "dev", "--nodes", str(nodes), "--data-dir", str(self.directory / "data")])
        self._wait(lambda: (self.directory / "state/quorla/profiles/dev.token").stat())
        self._start(self._script("with_quorla.py", "worker"))
        return self._script("with_quorla.py", function)

    def restate(self, program: str) -> list[str]:
        node, ingress, admin, worker = _free_ports(4)
        self.env |= {
            "RESTATE_BASE_DIR": str(self.directory / "data"),
            "RESTATE_DISABLE_TELEMETRY": "true",
            "RESTATE_LOG_FILTER": "warn",
            "RESTATE_LOGGING": "WARN",
            "RESTATE_LISTEN_MODE": "tcp",
            "RESTATE_ADVERTISED_HOST": "127.0.0.1",
            "RESTATE_BIND_IP": "127.0.0.1",
            "RESTATE_BIND_PORT": str(node),
            "RESTATE_INGRESS__BIND_ADDRESS": f"127.0.0.1:{ingress}",
            "RESTATE_ADMIN__BIND_ADDRESS": f"127.0.0.1:{admin}",
        }
        self._start([program])
        self._start(self._script("with_restate.py", "worker", str(worker)))
        self._wait(lambda: _post(f"http://127.0.0.1:{admin}/deployments", {"uri": f"http://127.0.0.1:{worker}"}))
        self._wait(lambda: _post(f"http://127.0.0.1:{ingress}/Bench/flow", 0))
        return self._script("with_restate.py", f"http://127.0.0.1:{ingress}")

    def dbos(self) -> list[str]:
        return _script("with_dbos.py", f"postgresql://bench@127.0.0.1:{self.postgres()}/bench")

    def postgres(self) -> int:
        """Starts PostgreSQL with the user `bench`, and returns its port."""
        programs, data, (port,) = postgres_programs(), self.directory / "postgres", _free_ports(1)
        # PostgreSQL refuses to run as root.
        user = "nobody" if os.geteuid() == 0 else None
        data.mkdir(mode=0o700)
        if user:
            self.directory.chmod(0o711)
            shutil.chown(data, user)
        create = [str(programs / "initdb"), "--username=bench", "--auth=trust", "--no-sync", "-E", "UTF8", str(data)]
        subprocess.run(create, check=True, user=user, cwd="/", stdout=subprocess.DEVNULL)
        address = ["-h", "127.0.0.1", "-p", str(port)]
        self._start([str(programs / "postgres"), "-D", str(data), *address, "-k", ""], user, signal.SIGINT)
        self._wait(lambda: subprocess.run([str(programs / "pg_isready"), "-q", "-U", "bench", *address], check=True))
        return port

    def results(self, callers: list[str], seconds: float) -> list[dict[str, Any]]:
        """Runs the callers, which need about so long, and returns their lines of JSON."""
        try:
            printed = subprocess.check_output(callers, env=self.env, timeout=START_WITHIN + seconds)
        except subprocess.SubprocessError as error:
            raise self.failure(f"the callers have failed: {error}") from None
        self.check()
        return [json.loads(line) for line in printed.splitlines()]

    def failure(self, why: str) -> SystemExit:
        """An error with the end of what the servers and the worker have printed."""
        lines = (self.directory / "log").read_text(errors="replace").splitlines()
        return SystemExit("\n".join([*lines[-LOG_LINES_SHOWN:], why]))

    def check(self) -> None:
        """Fails if a server or the worker has ended."""
        for process in self._processes:
            if process.poll() is not None:
                raise self.failure(f"{process.args!r} has ended with {process.returncode}")

    def _start(self, command: list[str], user: str | None = None, stop: int = signal.SIGTERM) -> subprocess.Popen[bytes]:
        with (self.directory / "log").open("ab") as log:
            process = subprocess.Popen(
                command, env=self.env, cwd="/", user=user, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        self._processes.append(process)
        self._stack.callback(_stop, process, stop)
        return process

    def _wait(self, ready: Callable[[], object]) -> None:
        until = time.monotonic() + START_WITHIN
        while True:
            self.check()
            try:
                ready()
                return
            except (OSError, subprocess.CalledProcessError) as error:
                if time.monotonic() > until:
                    raise self.failure(f"not ready after {START_WITHIN:.0f} s: {error}") from None
            time.sleep(0.2)


def postgres_programs() -> Path:
    """The directory of PostgreSQL's server. Debian does not put it on the PATH."""
    found = [*sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb")), *filter(None, [shutil.which("initdb")])]
    if not found:
        raise SystemExit("this needs PostgreSQL: install Debian's postgresql, or put its programs on the PATH")
    return Path(found[-1]).resolve().parent


def _script(name: str, *arguments: str) -> list[str]:
    return [sys.executable, str(HERE / name), *arguments]


def _typescript(name: str, *arguments: str) -> list[str]:
    """The counterpart of a script in Python."""
    return ["node", str((HERE / "typescript" / name).with_suffix(".mjs")), *arguments]


def _free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def _post(url: str, value: object) -> None:
    request = urllib.request.Request(url, json.dumps(value).encode(), {"content-type": "application/json"})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).close()


def _stop(process: subprocess.Popen[bytes], number: int) -> None:
    process.send_signal(number)
    try:
        process.wait(STOP_WITHIN)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
