"""A hash of all code of the project that a function belongs to, for the keys of cached results (R160)."""

from __future__ import annotations

import functools
import hashlib
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from quorla.errors import Refused
from quorla.files.rules import Rules

ENTRIES_MAX = 10_000
"""Files and directories of a project. A script in a larger directory must not delay the start of its worker."""
BYTES_MAX = 256 << 20
FILE_BYTES_MAX = 4 << 20
"""A larger file is data, and counts by its size."""

_MARKS = ("pyproject.toml", "setup.py", "requirements.txt", ".git")
_INSTALLED = {"site-packages", "dist-packages"}
_IMPORTED_AT = time.time()


def project_hash(file: str) -> str | None:
    """The hash for a function that is defined in this file. None if the code that runs here is not known."""
    try:
        root = _root(Path(file).resolve(strict=True))
        # The files on the disk may no longer be those that were imported.
        modules = _modules_below(root, len(sys.modules))
        if any(_IMPORTED_AT < os.stat(module).st_mtime <= time.time() for module in modules):
            return None
        return _hash(root)
    except (OSError, Refused):
        return None


def _root(file: Path) -> Path:
    """The nearest directory that looks like a project, or else the one from which the file's package is imported."""
    package = file
    while (package.parent / "__init__.py").exists() and package.parent != package:
        package = package.parent
    if _INSTALLED.intersection(file.parts):
        return package
    # A job's directory is its home, and what lies above it belongs to the node.
    home = Path(os.path.expanduser("~")).resolve()
    for directory in file.parents:
        if any((directory / mark).exists() for mark in _MARKS):
            return directory
        if directory == home:
            break
    return package.parent


@functools.cache
def _hash(root: Path) -> str | None:
    """Covers the files that an upload would send, all other imported code that is not installed, and what is."""
    files = {os.fsencode(root)} if root.is_file() else set()
    for count, entry in enumerate(_walk(os.fsencode(root), Rules.above(os.fsencode(root))) if root.is_dir() else ()):
        if count == ENTRIES_MAX:
            return None
        if entry.is_file():
            files.add(entry.path)
    modules = {os.fsencode(module) for module in _own_modules() if os.path.isfile(module)}
    sizes = {path: os.path.getsize(path) for path in files | modules}
    read = {path for path, size in sizes.items() if size <= FILE_BYTES_MAX} | modules
    if sum(sizes[path] for path in read) > BYTES_MAX:
        return None
    prefix = os.fsencode(os.path.join(root, ""))
    parts = [
        # The project is at another path on each node.
        (
            path.removeprefix(prefix) if path.startswith(prefix) else os.path.basename(path),
            size,
            hashlib.sha256(Path(os.fsdecode(path)).read_bytes()).digest() if path in read else b"",
        )
        for path, size in sizes.items()
    ]
    return hashlib.sha256(repr((sorted(parts), _packages())).encode()).hexdigest()


def _walk(directory: bytes, above: Rules) -> Iterator[os.DirEntry[bytes]]:
    rules = above.enter(directory)
    with os.scandir(directory) as found:
        entries = list(found)
    for entry in entries:
        is_directory = entry.is_dir(follow_symlinks=False)
        if rules.skips(entry.path, is_directory) or (is_directory and _is_made_by_tool(entry)):
            continue
        yield entry
        if is_directory:
            yield from _walk(entry.path, rules)


def _is_made_by_tool(directory: os.DirEntry[bytes]) -> bool:
    is_named = directory.name.startswith(b".") or directory.name in (b"__pycache__", b"node_modules")
    return is_named or os.path.exists(os.path.join(directory.path, b"pyvenv.cfg"))


def _own_modules() -> Iterator[str]:
    """The files of the imported modules that belong neither to Python, nor to an installed package."""
    python = os.path.join(os.path.dirname(os.__file__), "")
    for module in list(sys.modules.values()):
        # Some modules import more when they are asked for an attribute.
        is_module = issubclass(type(module), type(sys))  # A library of cffi only claims to be one.
        file = object.__getattribute__(module, "__dict__").get("__file__") if is_module else None
        if isinstance(file, str) and not file.startswith(python) and _INSTALLED.isdisjoint(file.split(os.sep)):
            yield file


@functools.lru_cache(maxsize=8)
def _modules_below(root: Path, _imported: int) -> list[str]:
    """Remembered while the number of imported modules stays, because a worker may have a thousand functions."""
    return [module for module in _own_modules() if Path(module).resolve().is_relative_to(root)]


def _packages() -> list[str]:
    """The names of these directories have the name and version of each installed package."""
    places = [place for place in sys.path if os.path.basename(place) in _INSTALLED and os.path.isdir(place)]
    return sorted(name for place in places for name in os.listdir(place) if name.endswith(".dist-info"))
