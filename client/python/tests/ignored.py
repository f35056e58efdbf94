"""Directories with ignore files, and what an upload of each must send. The tests of all clients use them.

As a program, it fills the directory that it is given, and prints the cases as JSON.
"""

from __future__ import annotations

import json
import os
import random
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

SEEDS = 2000 if os.environ.get("QUORLA_TESTS_LONG") else 100
DIRECTORIES = ["a", "b", "c1"]
NAMES = ["ab", "a.c", "x.csv", "7", "é", "a b", "a ", "#a", "!a", "[a", "{a,b}", "A", "-", "]", "a\\", "a\t", "(a|b)"]
WILD = [
    "*",
    "*",
    "**",
    "**",
    "***",
    "?",
    "??",
    "a*",
    "*.c",
    "**b",
    "*.{csv,c}",
    "\\#a",
    "\\!a",
    "a\\ ",
    "a\\\\",
    "\\[a",
]
BRACKETS = [
    "[ab]",
    "[!a]",
    "[^a-z]",
    "[a-c]*",
    "[]-]",
    "[!]]",
    "[z-a]",
    "[\\]7]",
    "a[!x]b",
    "a[/.]?",
    "[é]?",
    "[5-9-A]",
]
CLASSES = ["[[:digit:]]", "c[[:alnum:]]", "[![:lower:]]", "[[:punct:][:upper:]]*", "a[[:space:]]", "[[:no:]]", "[[:]a"]


class Case(NamedTuple):
    """`sent` are the files without the ignore files; `said` is in the warning, or in the refusal if `sent` is None."""

    directory: str
    sent: list[str] | None
    said: str = ""


def write(root: Path, files: dict[str, bytes]) -> None:
    for path, content in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(content)


def git(directory: Path, *arguments: str, stdin: bytes = b"") -> bytes:
    """Without the settings of the user, and of a repository that the tests run in."""
    environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments]
    ran = subprocess.run(command, cwd=directory, env=environment, input=stdin, capture_output=True, check=False)
    assert ran.returncode == 0 or (ran.returncode == 1 and arguments[0] == "check-ignore"), ran.stderr
    return ran.stdout


def kept_by_git(repository: Path, paths: list[str]) -> list[str]:
    asked = "".join(f"{path}\0" for path in paths).encode()
    ignored = set(git(repository, "check-ignore", "--no-index", "--stdin", "-z", stdin=asked).decode().split("\0"))
    return [path for path in paths if path not in ignored]


def rules(draw: random.Random, count: int) -> bytes:
    lines = []
    for _ in range(count):
        above = draw.choices([*DIRECTORIES, "*", "**"], k=draw.choice([0, 0, 0, 1, 2]))
        pattern = "/".join([*above, draw.choice(draw.choice([DIRECTORIES, NAMES, WILD, BRACKETS, CLASSES]))])
        end = draw.choice(["\n", "\n", "\n", "\n", "\r\n", "/\n", "  \n", "\t\n"])
        lines.append(draw.choice(["", "", "", "!", "/", "!/"]) + pattern + end)
    return "".join(lines).encode()


def fill(directory: Path, draw: random.Random) -> list[str]:
    files = sorted({"/".join([*draw.choices(DIRECTORIES, k=index % 3), draw.choice(NAMES)]) for index in range(24)})
    write(directory, {**dict.fromkeys(files, b""), ".gitignore": rules(draw, 4), "a/.gitignore": rules(draw, 2)})
    return files


def generated(root: Path) -> Case:
    """A repository with a directory for each seed. Some of these are repositories too, of each kind."""
    top = root / "generated"
    write(top, {".gitignore": b"a.c\n"})
    git(top, "init")
    write(top, {".git/info/exclude": b"x.csv\n!a.c\n"})
    sent, of_top = [], []
    for seed in range(SEEDS):
        draw, here = random.Random(seed), top / f"seed-{seed}"
        if seed % 10 == 0:
            git(top, "init", str(here))
            write(here, {".git/info/exclude": rules(draw, 3)})
        elif seed % 10 == 1:
            git(top, "init", f"--separate-git-dir={top}/.git/module-{seed}", str(here))
            (here / ".git").write_text(f"gitdir: ../.git/module-{seed}\n")
            write(top, {f".git/module-{seed}/info/exclude": rules(draw, 3)})
        elif seed % 10 == 2:
            git(top / f"seed-{seed - 2}", "commit", "--allow-empty", "--message=first")
            git(top / f"seed-{seed - 2}", "worktree", "add", "--detach", str(here))
        files = fill(here, draw)
        if seed % 10 < 3:
            sent += [f"{here.name}/{path}" for path in kept_by_git(here, files)]
        else:
            of_top += [f"{here.name}/{path}" for path in files]
    return Case(str(top), sorted(sent + kept_by_git(top, of_top)))


def saved(root: Path) -> list[Case]:
    """The same two rules as editors save them, and as people type them."""
    text, skips, sends = "*.pem\ndata/\n", ["run"], ["data/x", "key.pem", "run"]
    own: list[tuple[bytes, list[str] | None, str]] = [
        *((f"\ufeff{text}".encode(encoding), skips, "") for encoding in ("utf-8", "utf-16-le", "utf-16-be")),
        *((text.replace("\n", end).encode(), skips, "") for end in ("\r\n", "\r", "\t\n", " \n  ", "\xa0\n\ufeff")),
        (b"# caf\xe9\n*.{pem,key}\n./data/\x1a", skips, ""),
        (b"*.pem\ndata/\ncaf\xe9\n", None, "line 3: it is not UTF-8"),
        (text.encode("utf-16-le"), None, "line 1: it has a zero byte"),
        (text.encode("utf-32"), None, "zero byte"),
        (b"data/\n" + "*.pem\r\n".encode("utf-16-le"), None, "line 2: it has a zero byte"),
        (b"data\\x", None, "write / between directories"),
        (b"*.pem  # keys", None, "a line of its own"),
        (b"../data", None, "no part . or .."),
        (b"{data/,{*.key,*.p[,{e]m}}", skips, ""),
        (b"{data/x,run}\n{!,#,}\n[\n[]", ["key.pem"], ""),
        (b"*\n!{run,data/}\n!x", ["data/x", "run"], ""),
        (b"*.{pem", None, "a { has no }"),
        (b"*.pem}", None, "a } has no {"),
        (b"{a,b}" * 10, None, "too many choices"),
        (b"[!z-a]", None, "a range runs backwards"),
        (b"[[:no:]]", None, "an unknown [:class:]"),
        (b"data\\", None, "it ends with a \\"),
    ]
    of_git = [
        (text.encode("utf-16"), sends, "zero byte"),
        (text.replace("\n", "\r").encode(), sends, "carriage return"),
        (b"data/\n*.pem\t", ["key.pem", "run"], "line 2 of"),
        (b"./data/", sends, "no part . or .."),
        (b"*.[pem", sends, "a [ has no ]"),
        (b"*.[[:alpha:]em", sends, "a [ has no ]"),
        (b"run\r\r\n*.pem\0x", ["data/x", "run"], "zero byte"),
        (b"\xef\xbb\xbf*.pem\r\ncaf\xe9\r\nIcon\r\r\ndata\r", skips, ""),
    ]
    cases = []
    for name, table in ((".quorlaignore", own), (".gitignore", of_git)):
        for number, (content, sent, said) in enumerate(table):
            directory = root / f"{name[1:]}-{number}"
            write(directory, {**dict.fromkeys(sends, b""), name: content})
            cases.append(Case(str(directory), sent, said))
    return cases


def inside(root: Path) -> Case:
    """A subdirectory of a repository, with a `.git` that is none."""
    write(root / "outer", {"app/key.pem": b"", "app/run": b"", "app/old/key.pem": b"", "app/old/.git": b"gitdir: gone"})
    git(root / "outer", "init")
    write(root / "outer", {".git/info/exclude": b"*.pem"})
    return Case(str(root / "outer/app"), ["run"])


def kept_again(root: Path) -> Case:
    """Directories that one file skips and another one keeps. The other lines of the first file still apply inside."""
    files = dict.fromkeys(["dist/app", "dist/key.pem", "web/dist/deep/app", "web/dist/deep/key.pem"], b"")
    ignores = {".gitignore": b"*.pem\ndist/", ".quorlaignore": b"!/dist", "web/.gitignore": b"!dist"}
    write(root / "kept", files | ignores)
    return Case(str(root / "kept"), ["dist/app", "web/dist/deep/app"])


def credentials(root: Path) -> list[Case]:
    """Each path of the command line's list, and what only looks like one. A directory that the user names is sent."""
    source = Path(__file__).parents[3] / "formats/file-sets/src/credentials.rs"
    known = re.findall(r'^    "(.+)",$', source.read_text(), re.MULTILINE)
    private = [f"{path}/id_ed25519" if path == ".ssh" else path for path in known]
    sent = {
        ".aws/config": b"",
        "credentials": b"",
        "my.netrc": b"",
        "named/.netrc": b"",
        "web/.npmrc": b"save-exact=true\n//registry.example.com/:_authToken=${NPM_TOKEN}\n_password=\n",
    }
    write(root / "home", dict.fromkeys([*private, "deep/.netrc"], b"") | sent | {".quorlaignore": b"!/named/.netrc"})
    write(root / "home", {".npmrc": b"save-exact=true\r\n//registry.example.com/:_authToken = npm_1\r\n"})
    write(root / "few", {".netrc": b"", "run": b""})
    return [
        Case(str(root / "home"), sorted(sent)),
        Case(str(root / "home/.ssh"), ["id_ed25519"]),
        Case(str(root / "home/.kube"), ["config"]),
        Case(str(root / "few"), ["run"], ".netrc"),
    ]


def global_rules(root: Path) -> list[Case]:
    """They have the last word in each repository, and their paths begin at its top."""
    top = root / "global"
    files = ["a.key", "kept.key", "notes", "app/b.key", "app/notes", "out/c.key", "inner/d.key", "inner/notes"]
    write(top, dict.fromkeys(files, b"") | {".gitignore": b"!kept.key"})
    write(root, {"rules": b"*.key\n/notes\nout/\n"})
    for repository in (top, top / "inner"):
        git(repository, "init")
    git(top, "config", "core.excludesFile", str(root / "rules"))
    return [
        Case(str(top), ["app/notes", "kept.key"]),
        Case(str(top / "app"), ["notes"], "b.key"),
        Case(str(top / "out"), ["c.key"]),
    ]


def cases(root: Path) -> list[Case]:
    return [generated(root), inside(root), kept_again(root), *saved(root), *credentials(root), *global_rules(root)]


if __name__ == "__main__":
    print(json.dumps([case._asdict() for case in cases(Path(sys.argv[1]))]))
