"""Finds clusters in the profiles of the command line: `quorla dev`, or one that the user has logged in to."""

from __future__ import annotations

import os
import re
from pathlib import Path

from quorla.errors import Refused
from quorla.text import decode


def find() -> tuple[str, str] | None:
    """The comma-separated addresses of its nodes, and its token. None if it does not run."""
    profile = _path("dev")
    try:
        said = dict(re.findall(r'^(http|pid) = "?([^"\n]+)', profile.read_text(), re.MULTILINE))
        # A profile that has outlived its process is stale.
        os.kill(int(said["pid"]), 0)
        if _is_zombie(int(said["pid"])):
            return None
        return said["http"], profile.with_suffix(".token").read_text().strip()
    except (OSError, KeyError, ValueError):
        return None


def is_named_by(profile: str) -> bool:
    """Whether this name stands for `quorla dev`. A login can have the name `dev` too, but it has no process id."""
    try:
        return profile == "dev" and b"\npid = " in _path(profile).read_bytes()
    except OSError:
        return True


def login(name: str) -> tuple[str, str, str | None]:
    """The URL, the token and the CA's file that `quorla login` has saved in a profile."""
    hint = f"Run `quorla login URL --profile {name}`, or set QUORLA_URL and QUORLA_TOKEN."
    try:
        text = decode(_path(name).read_bytes())
    except (OSError, ValueError) as error:
        raise Refused(f"read the profile {name}: {error}", code="no_profile", hint=hint) from error
    said = {key: value for key, _, value in re.findall(r"""^(\w+) = \[?(["'])(.*?)\2""", text, re.MULTILINE)}
    if "://" not in said.get("addresses", "") or "token" not in said:
        raise Refused(f"find a cluster: the profile {name} has no URL with a token", code="no_profile", hint=hint)
    return said["addresses"], said["token"], said.get("ca")


def _path(name: str) -> Path:
    state = Path(os.environ.get("XDG_STATE_HOME") or "~/.local/state").expanduser()
    return state / "quorla" / "profiles" / f"{name}.toml"


def _is_zombie(pid: int) -> bool:
    """Whether the process has ended, and only waits for its parent. Such a process still accepts signals."""
    try:
        return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][:1] in (b"Z", b"X")
    except OSError:
        return False
