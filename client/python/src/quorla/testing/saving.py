"""Collects the paths that a command saves, as a node does: a link leads to what it led to, or is named."""

from __future__ import annotations

import os
import shutil
from collections.abc import Sequence
from pathlib import Path

_SYSTEM = ("/bin", "/dev/null", "/dev/stderr", "/dev/stdout", "/etc", "/lib", "/lib64", "/nix", "/sbin", "/usr")
"""A link to one of these, or to a file below it, leads to nothing that a job has made."""


class Saving:
    """Copies the named paths of `directory` into `stage`."""

    def __init__(self, directory: Path, named: Sequence[str], stage: Path) -> None:
        self._root = Path(os.path.realpath(directory))
        self._named = sorted(self._root / path for path in named)
        self._stage = stage
        self._copies: dict[Path, Path] = {}
        self._left_out: list[str] = []
        self._dangling: list[str] = []
        self._missing: list[str] = []
        self._lost: list[str] = []
        added: list[Path] = []
        for path in self._named:
            if not self._can_save(Path(os.path.realpath(path))):
                self._missing.append(self._shown(path))
            elif not any(map(path.is_relative_to, added)):
                added.append(path)
                self._staged(path).parent.mkdir(parents=True, exist_ok=True)
                self._add(path, Path(os.path.realpath(path.parent), path.name))
        self.is_empty = not added

    def fault(self) -> str:
        """Why the saved files lack content, if they do."""
        if self._missing:
            return f"there is no {self._missing[0]!r} to save"
        return f"these must be readable copies, or be removed: {', '.join(sorted(self._lost))}" if self._lost else ""

    def warnings(self) -> list[str]:
        """What the user should know about the saved files."""
        told = {"not saved": self._left_out, "saved, but links to something that does not exist": self._dangling}
        return [f"{what}: {', '.join(sorted(paths))}" for what, paths in told.items() if paths]

    def _add(self, at: Path, real: Path) -> None:
        if real.is_symlink():
            self._add_link(at, real)
        elif at not in self._named and not os.access(real, os.R_OK | (os.X_OK if real.is_dir() else 0)):
            self._lost.append(f"{self._shown(at)} (the job's user can't read it)")
        elif real.is_dir():
            self._staged(at).mkdir(exist_ok=True)
            for child in sorted(real.iterdir()):
                self._add(at / child.name, child)
        elif real.is_file():
            shutil.copy(real, self._staged(at))
        else:
            self._left_out.append(f"{self._shown(at)} (no file, directory or link)")

    def _add_link(self, at: Path, real: Path) -> None:
        target, end = os.readlink(real), Path(os.path.realpath(real))
        written = Path(os.path.normpath(real.parent / target))
        is_plain = at == real and not os.path.isabs(target)
        if is_plain and written == end and end.is_relative_to(self._root) and not os.path.lexists(end):
            self._dangling.append(self._shown(at))
            self._staged(at).symlink_to(target)
        elif not self._can_save(end):
            is_of_system = any(place.is_relative_to(system) for place in (written, end) for system in _SYSTEM)
            is_interpreter = real.parent.name == "bin" and (real.parent.parent / "pyvenv.cfg").exists()
            is_harmless = end.is_relative_to(self._root) or is_of_system or is_interpreter
            (self._left_out if is_harmless else self._lost).append(f"{self._shown(at)} (a link to {target})")
        elif self._is_saved(end) or end == self._root or (at == real and at.is_relative_to(end)):
            stays = is_plain and (written == end or self._is_saved(written))
            self._staged(at).symlink_to(target if stays else os.path.relpath(end, at.parent))
        elif copied := next(filter(end.is_relative_to, self._copies), None):
            self._staged(at).symlink_to(os.path.relpath(self._copies[copied] / end.relative_to(copied), at.parent))
        else:
            if end.is_dir():
                self._copies[end] = at
            self._add(at, end)

    def _can_save(self, real: Path) -> bool:
        return real.is_relative_to(self._root) and (real.is_dir() or real.is_file())

    def _is_saved(self, path: Path) -> bool:
        return any(map(path.is_relative_to, self._named))

    def _staged(self, path: Path) -> Path:
        return self._stage / path.relative_to(self._root)

    def _shown(self, path: Path) -> str:
        return str(path.relative_to(self._root))
