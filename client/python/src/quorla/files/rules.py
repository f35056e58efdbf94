"""What an upload skips. `.quorlaignore` decides first, then `.git`, `.env*`, credentials, and what git ignores.

A line that can't do what it seems to is refused in `.quorlaignore`, and has a warning in git's files.
"""

from __future__ import annotations

import codecs
import logging
import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from quorla.files.listing import invalid, shown
from quorla.files.rule import Rule, mistake, own_lines
from quorla.text import decode

RULES_BYTES_MAX = 1 << 20
GITIGNORE, EXCLUDE, QUORLAIGNORE = ".gitignore", ".git/info/exclude", ".quorlaignore"
GLOBAL = "git's global rules"
CREDENTIALS = (
    ".aws/credentials",
    ".aws/sso/cache",
    ".azure/msal_token_cache.json",
    ".cache/huggingface/token",
    ".cargo/credentials",
    ".cargo/credentials.toml",
    ".claude/.credentials.json",
    ".codex/auth.json",
    ".config/containers/auth.json",
    ".config/gcloud/application_default_credentials.json",
    ".config/gcloud/credentials.db",
    ".config/gh/hosts.yml",
    ".config/git/credentials",
    ".config/rclone/rclone.conf",
    ".docker/config.json",
    ".gem/credentials",
    ".git-credentials",
    ".gnupg",
    ".kube/config",
    ".my.cnf",
    ".netrc",
    ".pgpass",
    ".pypirc",
    ".ssh",
    ".terraform.d/credentials.tfrc.json",
    ".vault-token",
)
"""The files and directories in which tools keep credentials, as seen from `HOME`."""

_CREDENTIAL_ENDS = tuple(os.fsencode(os.path.normpath(f"/{path}")) for path in CREDENTIALS)
_NPM_LOGIN = re.compile(rb"(?m)^[^=\n]*(_auth|_authToken|_password)[ \t]*=(?!.*\$\{).*\S")
_UNSEEN = re.compile(r"[\s\x1a\u200b-\u200d\u2060\ufeff]*")


class _RuleFile(NamedTuple):
    name: str
    directory: bytes
    rules: list[Rule]

    def verdict(self, path: bytes, is_directory: bool) -> bool | None:
        """Whether it skips a path; None if none of its rules fits it."""
        relative = path[len(self.directory) :].decode("latin-1").replace(os.sep, "/").lstrip("/")
        name = relative.rpartition("/")[2]
        for rule in reversed(self.rules):
            applies = is_directory or not rule.only_directories
            if applies and rule.pattern.fullmatch(name if rule.only_name else relative):
                return rule.skips
        return None


class Rules(NamedTuple):
    """The rules of a directory and of those above it, the deepest first. Paths are absolute, and have no links."""

    root: bytes
    of_user: tuple[_RuleFile, ...]
    of_git: tuple[_RuleFile, ...]
    own: tuple[_RuleFile, ...] = ()

    @classmethod
    def above(cls, root: bytes) -> Rules:
        """Git's global rules, and those of the directories above `root` if it is inside of a git repository."""
        chain = [root, *map(os.fsencode, Path(os.fsdecode(root)).parents)]
        top = next((index for index, path in enumerate(chain) if os.path.lexists(os.path.join(path, b".git"))), 0)
        path = _global_rules(chain[top])
        of_user = _read(chain[top], GLOBAL, path) if os.path.isfile(path) else ()
        rules = cls(root, of_user, of_git=of_user)
        for index in range(top, 0, -1):
            rules = rules.enter(chain[index])
            # A user who names a directory that git ignores, such as `dist`, wants all of it.
            if rules._git_skips(chain[index - 1], True):
                rules = rules._replace(of_git=())
        return rules

    def enter(self, directory: bytes) -> Rules:
        """These rules, and those of a directory. Git's rules begin again at another repository."""
        above = self.of_git
        if git := _repository(directory):
            of_user = tuple(file._replace(directory=directory) for file in self.of_user)
            above = _read(directory, EXCLUDE, os.path.join(git, b"info/exclude")) + of_user
        own, of_git = (_read(directory, it, os.path.join(directory, it.encode())) for it in (QUORLAIGNORE, GITIGNORE))
        return self._replace(own=own + self.own, of_git=of_git + above)

    def skips(self, path: bytes, is_directory: bool) -> str | None:
        """Why a path is skipped, if it is."""
        for file in self.own:
            if (verdict := file.verdict(path, is_directory)) is not None:
                return QUORLAIGNORE if verdict else None
        name = os.path.basename(path)
        if name in (b".git", b".DS_Store") or name.startswith(b".env"):
            return "by default"
        # Only the part below the root counts, so a user who names `.aws` gets its files.
        is_known = path.endswith(_CREDENTIAL_ENDS, len(self.root.rstrip(b"/")))
        if is_known or (name == b".npmrc" and _has_npm_login(path)):
            return "credentials"
        return self._git_skips(path, is_directory)

    def _git_skips(self, path: bytes, is_directory: bool) -> str | None:
        for file in self.of_git:
            if (verdict := file.verdict(path, is_directory)) is not None:
                return file.name if verdict else None
        return None


def _has_npm_login(path: bytes) -> bool:
    """Many projects have an `.npmrc` with only settings, or with `${NPM_TOKEN}`."""
    return os.path.isfile(path) and os.access(path, os.R_OK) and _NPM_LOGIN.search(_bytes_of(path)) is not None


def _global_rules(directory: bytes) -> bytes:
    """The file with the user's global rules. Git itself is asked, because its configuration has several files."""
    with suppress(OSError, subprocess.CalledProcessError):
        command = ["git", "config", "--path", "core.excludesFile"]
        answer = subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, capture_output=True, check=True)
        return os.path.join(directory, answer.stdout.rstrip())
    config = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    return os.fsencode(os.path.join(config, "git/ignore"))


def _repository(directory: bytes) -> bytes | None:
    """Where git keeps `info/` for the repository that begins here. In a submodule, `.git` is a file that says where."""

    def named_in(file: bytes, label: bytes) -> bytes | None:
        text = _bytes_of(file) if os.path.isfile(file) and os.access(file, os.R_OK) else b""
        if not text or not text.startswith(label):
            return None
        return os.path.join(os.path.dirname(file), text[len(label) :].rstrip())

    git = os.path.join(directory, b".git")
    git = named_in(git, b"gitdir: ") or git
    if not os.path.exists(os.path.join(git, b"HEAD")):
        return None
    return named_in(os.path.join(git, b"commondir"), b"") or git


def _read(directory: bytes, name: str, path: bytes) -> tuple[_RuleFile, ...]:
    if not os.path.exists(path) or (name != QUORLAIGNORE and os.path.isdir(path)):
        return ()
    try:
        if not os.path.isfile(path) or os.path.getsize(path) > RULES_BYTES_MAX:
            raise ValueError(f"it is not a file of at most {RULES_BYTES_MAX} bytes")
        saved = _bytes_of(path)
        return (_RuleFile(name, directory, _own_rules(saved) if name == QUORLAIGNORE else _git_rules(path, saved)),)
    except (OSError, ValueError) as error:
        raise invalid(f"could not use the rules in {shown(path)}: {error}") from None


def _bytes_of(path: bytes) -> bytes:
    with open(path, "rb") as file:
        return file.read(RULES_BYTES_MAX)


def _git_rules(path: bytes, saved: bytes) -> list[Rule]:
    """Git matches bytes, and knows only the byte-order mark of UTF-8."""
    rules, mistakes = [], []
    for number, written in enumerate(saved.removeprefix(codecs.BOM_UTF8).decode("latin-1").split("\n"), 1):
        line = written.removesuffix("\r")
        if line and not line.startswith("#"):
            why = mistake(line)
            try:
                rules.append(Rule.parse(line))
            except ValueError as error:
                why = why or str(error)
            if why:
                mistakes.append(f"line {number} of {shown(path)} may not skip what it should, also in git: {why}")
    if mistakes:
        logging.getLogger("quorla").warning("%s", mistakes[0])
    return rules


def _own_rules(saved: bytes) -> list[Rule]:
    """Reads a `.quorlaignore` as editors save it, and as people type it."""
    rules: list[Rule] = []
    for number, written in enumerate(re.split("\r\n?|\n", decode(saved, "replace")), 1):
        start, end = _unseen(written), len(written) - _unseen(written[::-1])
        line = written[start:end]
        if not line or (line.startswith("#") and "\0" not in line):
            continue
        # A space counts if it follows a backslash.
        line = re.sub(r"^(!?)\./", r"\1/", line) + " " * written.startswith(" ", end)
        try:
            if why := "it is not UTF-8; save the file as UTF-8" if "\ufffd" in line else mistake(line):
                raise ValueError(why)
            rules += map(Rule.parse, own_lines(line.encode().decode("latin-1")))
        except ValueError as error:
            raise ValueError(f"line {number}: {error}") from None
    return rules


def _unseen(text: str) -> int:
    """How many characters at its start show nothing."""
    return len(_UNSEEN.findall(text)[0])
