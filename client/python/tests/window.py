"""A real terminal for tests: a tmux server of its own, with one shell."""

from __future__ import annotations

import shlex
import subprocess
import tempfile
from collections.abc import Callable

from cluster import PATIENCE, PROGRAM, tries

PROMPT = "local>"


class Window:
    """A shell in a tmux window."""

    def __init__(self, environment: dict[str, str], columns: int = 90, rows: int = 20, program: str = PROGRAM) -> None:
        self._program = program
        # pytest's worker processes have these two, and programs would prefer them to the window's size.
        others = {name: value for name, value in environment.items() if name not in ("COLUMNS", "LINES")}
        self._environment = {**others, "LC_ALL": "C.UTF-8"}
        self._size = ["-x", str(columns), "-y", str(rows)]

    def __enter__(self) -> Window:
        self._directory = tempfile.TemporaryDirectory(prefix="quorla-tmux-")
        self.tmux("-f", "/dev/null", "new-session", "-d", *self._size, "env", f"PS1={PROMPT} ", "sh")
        self.shows(PROMPT)
        return self

    def __exit__(self, *_: object) -> None:
        self.tmux("kill-server")
        self._directory.cleanup()

    def tmux(self, *arguments: str) -> str:
        command = ["tmux", "-S", f"{self._directory.name}/socket", *arguments]
        return subprocess.check_output(command, env=self._environment, timeout=PATIENCE).decode()

    def keys(self, *keys: str) -> None:
        """Each is a text, or tmux's name of a key."""
        self.tmux("send-keys", *keys)

    def enter(self, line: str) -> None:
        self.keys("-l", line)
        self.keys("Enter")

    def quorla(self, *arguments: str) -> None:
        """Runs a command in an empty window, and prints its exit code afterwards."""
        self.enter(f"printf '\\033c'; {shlex.join([self._program, *arguments])}; echo exit code $?")

    def detach(self) -> None:
        self.keys("C-]")
        self.shows("exit code 0")

    def resize(self, columns: int, rows: int) -> None:
        self.tmux("resize-window", "-x", str(columns), "-y", str(rows))

    def text(self, *flags: str) -> str:
        return self.tmux("capture-pane", "-p", *flags)

    def look(self) -> str:
        """The text with its colours, the cursor, and the input modes."""
        state = "#{cursor_x} #{cursor_y} #{cursor_flag} #{keypad_cursor_flag} #{keypad_flag} #{mouse_any_flag}"
        return self.text("-e") + self.tmux("display-message", "-p", state)

    def shows(self, text: str) -> None:
        self.until(lambda: text in self.text(), f"shows {text!r}")

    def until(self, holds: Callable[[], object], claim: str) -> None:
        assert any(holds() for _ in tries()), f"the window never {claim}:\n{self.look()}"
