"""Follows a page of the manual as a reader would, in a terminal and with a cluster of its own.

As a program, `guide.py [PAGE...]` writes what the commands print into the pages that differ. CONTRIBUTING.md describes
how a page is written.
"""

from __future__ import annotations

import contextlib
import os
import pty
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import termios
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from unittest import mock

from cluster import PATIENCE, PROGRAM, Cluster, tries
from guide_output import cleaned, fitted
from provider import Provider
from sources import ROOT, TYPESCRIPT

PART = re.compile(
    r"^<!-- (?P<verb>[a-z ]+): (?P<argument>[^\n]*?) -->$"
    r"|^(?P<indent>[ >]*)```(?P<info>[^\n]*)\n(?P<body>.*?)^(?P=indent)```$",
    re.DOTALL | re.MULTILINE,
)
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
RUNS = r"^[ >]*(```console|<!-- run: )"
"""A line that only pages with something to run have."""
SETTINGS = ["resources.slots=8", "resources.cpu=2", "resources.memory=4GiB"]
"""So that the output is the same on every machine."""
HOME = "/tmp/demo"
"""What pages show in place of the temporary directory."""


class PageError(AssertionError):
    """A page can't be followed."""


@dataclass
class Action:
    """One thing that the reader does, or that the runner does unseen."""

    verb: str
    """`show`, `write`, `run` or `wait`."""
    line: int
    argument: str
    """The command, or the name of the file."""
    text: str = ""
    """The output that the page shows, or the content of the file."""
    end: int = 0
    """Where that output ends in the page."""


@dataclass
class Page:
    """What a page asks for."""

    text: str
    actions: list[Action] = field(default_factory=list)
    needs: list[str] = field(default_factory=list)
    cluster: list[str] = field(default_factory=lambda: ["1"])
    """The number of nodes, and their settings."""


def pages() -> list[Path]:
    """The pages that have something to run."""
    found = [ROOT / "README.md", *sorted(ROOT.glob("docs/*/**/*.md"))]
    return [path for path in found if re.search(RUNS, path.read_text(), re.MULTILINE)]


def parse(text: str) -> Page:
    page, is_left_out = Page(text), False
    for part in PART.finditer(text):
        line, verb = text.count("\n", 0, part.start()) + 1, part["verb"]
        if verb in ("run", "wait"):
            page.actions.append(Action(verb, line, part["argument"]))
        elif verb == "needs":
            page.needs += part["argument"].split()
        elif verb == "cluster":
            page.cluster = shlex.split(part["argument"])
        elif verb not in (None, "not run"):
            raise PageError(f"line {line}: `{verb}` is none of cluster, needs, run, wait and not run")
        elif not verb and not is_left_out:
            page.actions += _of_block(part, line)
        is_left_out = verb == "not run"
    return page


def _of_block(block: re.Match[str], line: int) -> list[Action]:
    title, body = re.search(r'title="(.+?)"', block["info"]), block["body"]
    if not title and block["info"] != "console":
        return []
    if block["indent"] or not (title or body.startswith("$ ")):
        raise PageError(f"line {line}: a block that runs is not indented, and a console block begins with `$ `")
    if title:
        return [Action("write", line, title[1], body)]
    return [
        Action("show", line + 1 + body.count("\n", 0, one.start()), one[1], one[2], block.start("body") + one.end())
        for one in COMMAND.finditer(body)
    ]


def run(page: Page, repository: Path = ROOT, libraries: Path = ROOT) -> list[tuple[Action, str]]:
    """Each action with its output. Only exit codes are checked.

    `repository` has the sources that the page belongs to, and `libraries` those of the libraries that it uses.
    """
    with _terminal(page, repository, libraries) as terminal:
        return [(action, _perform(action, terminal)) for action in page.actions]


def follow(page: Page) -> str:
    """Returns the page with today's output, or unchanged if that differs only in ids, times and the like."""
    text, is_current = page.text, True
    for action, output in reversed(run(page)):
        if action.verb == "show":
            fit = fitted(action.text, output)
            is_current &= fit is not None
            if fit is None and action.text:
                print(f"line {action.line}: `{action.argument}` shows\n{action.text}but has printed\n{output}")
            text = text[: action.end - len(action.text)] + (output if fit is None else fit) + text[action.end :]
    return page.text if is_current else text


def _perform(action: Action, terminal: Terminal) -> str:
    command = action.argument
    if action.verb == "write":
        terminal.write(command, action.text)
        return ""
    stated = re.search(r"# exit code (\d+)$", command)
    wanted = int(stated[1]) if stated else 0
    for _ in tries():
        code, output = terminal.run(command)
        if code == wanted:
            return output
        if action.verb != "wait" or code is None:
            break
        time.sleep(0.2)  # Each look starts processes, which take time from the cluster.
    outcome = "has not ended" if code is None else f"has the exit code {code}, not {wanted}"
    raise PageError(f"line {action.line}: `{command}` {outcome}.\n{terminal.report()}")


class Terminal:
    """One shell. Its standard output and error are a terminal, and its commands get no input."""

    def __init__(self, directory: Path, environment: dict[str, str], stand_ins: dict[str, str]) -> None:
        self._log = directory / "background.log"
        self._log.touch()
        self._shown: list[str] = []
        self._stand_ins = {**stand_ins, HOME: str(directory / "home")}
        (directory / "home").mkdir()
        self._screen, device = pty.openpty()
        modes = termios.tcgetattr(device)
        modes[1] &= ~termios.OPOST
        termios.tcsetattr(device, termios.TCSANOW, modes)
        self._shell = subprocess.Popen(
            ["bash"],
            cwd=directory / "home",
            env=environment,
            stdin=subprocess.PIPE,
            stdout=device,
            stderr=device,
            start_new_session=True,
        )
        os.close(device)
        self.run("trap 'trap : TERM; kill 0; wait' EXIT")
        self._shown.clear()

    def run(self, command: str) -> tuple[int | None, str]:
        """The exit code, or `None` if the command hangs or ends the shell; and the output."""
        real = shlex.quote(re.sub(r"&\s*(#.*)?$", f">>{self._log} 2>&1 &", self._real(command)))
        assert self._shell.stdin
        os.write(self._shell.stdin.fileno(), f"eval {real} </dev/null; printf '\\036%s;' $?\n".encode())
        seen = b""
        with contextlib.suppress(OSError):
            while not re.search(rb"\x1e\d+;", seen) and select.select([self._screen], [], [], 2 * PATIENCE)[0]:
                seen += os.read(self._screen, 65536)
        output, _, code = seen.decode(errors="replace").partition("\x1e")
        for shown, real in self._stand_ins.items():
            output = output.replace(real, shown)
        output = re.sub(rf"(?<![\w.-]){re.escape(socket.gethostname())}(?![\w.])", "laptop", output)
        entry = f"$ {command}\n{cleaned(output)}"
        if self._shown[-1:] != [entry]:
            self._shown.append(entry)
        return int(code.partition(";")[0]) if code else None, cleaned(output)

    def write(self, name: str, content: str) -> None:
        """Writes a file in the shell's current directory. One that begins with `#!` is executable."""
        file = Path(f"/proc/{self._shell.pid}/cwd", name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(self._real(content))
        file.chmod(0o755 if content.startswith("#!") else 0o644)

    def report(self) -> str:
        """All commands so far with their output, and what those that end with `&` have printed."""
        return "".join(self._shown) + "In the background:\n" + self._log.read_text(errors="replace")

    def close(self) -> None:
        """Stops the shell, and all that it has started."""
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(self._shell.pid, signal.SIGTERM)
            self._shell.communicate(timeout=PATIENCE)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._shell.pid, signal.SIGKILL)
        os.close(self._screen)

    def _real(self, text: str) -> str:
        for shown, real in self._stand_ins.items():
            text = text.replace(shown, real)
        return text


@contextlib.contextmanager
def _terminal(page: Page, repository: Path, libraries: Path) -> Iterator[Terminal]:
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quorla-guide-")))
        tools = directory / "bin"
        tools.mkdir()
        (tools / "quorla").symlink_to(Path(PROGRAM).resolve())
        if "node" in page.needs:
            _install_typescript(directory, libraries / "client/typescript")
        # Jobs get this path from `quorla dev`.
        path = os.pathsep.join([str(tools), str(Path(sys.executable).parent), os.environ["PATH"]])
        stack.enter_context(mock.patch.dict(os.environ, PATH=path, TZ="UTC", XDG_STATE_HOME=str(directory)))
        environment = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
        provider = stack.enter_context(Provider())
        nodes, *settings = page.cluster
        if nodes != "0":
            cluster = stack.enter_context(Cluster(int(nodes), [*SETTINGS, *settings]))
            environment = {**cluster.environment(), "URL": cluster.url, "TOKEN": cluster.token}
        environment |= {"TERM": "dumb", "NO_COLOR": "1", "LC_ALL": "C.UTF-8", "NO_PROXY": "127.0.0.1,localhost"}
        environment |= {"REPOSITORY": str(repository), "PROVIDER": provider.url, "TMPDIR": str(directory)}
        environment["PYTHONPATH"] = str(libraries / "client/python/src")
        stand_ins = {
            "https://api.openai.com/v1": provider.url,
            "https://api.anthropic.com/v1": provider.url.replace("127.0.0.1", "localhost"),
        }
        yield stack.enter_context(contextlib.closing(Terminal(directory, environment, stand_ins)))


def _install_typescript(directory: Path, package: Path) -> None:
    """Makes the directory a project with the library, and with the packages of its tests."""
    library = directory / "node_modules/quorla"
    flags = ["-p", str(package / "src"), "--noCheck", "--outDir", str(library / "dist")]
    if not (package / "node_modules").exists():
        (package / "node_modules").symlink_to(TYPESCRIPT / "node_modules")
    subprocess.run(["node_modules/.bin/tsc", *flags], cwd=TYPESCRIPT, check=True)
    shutil.copy(package / "package.json", library)
    for installed in (TYPESCRIPT / "node_modules").iterdir():
        library.with_name(installed.name).symlink_to(installed)
    (directory / "package.json").write_text('{"type": "module"}')


def main() -> None:
    failures = []
    for path in [ROOT / name for name in sys.argv[1:]] or pages():
        try:
            page = parse(path.read_text())
            text = follow(page)
        except PageError as error:
            failures.append(f"{path}: {error}")
            continue
        print(f"{path}: {'current' if text == page.text else 'renewed'}", flush=True)
        if text != page.text:
            path.write_text(text)
    sys.exit("\n".join(failures) or 0)


if __name__ == "__main__":
    main()
