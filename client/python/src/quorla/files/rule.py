"""One line of an ignore file, read as git reads it. Texts have a character for each byte, as git matches bytes.

The package pathspec is not used: it differs from git in brackets, classes and trailing tabs.
"""

from __future__ import annotations

import re
from typing import NamedTuple

CHOICES_MAX = 1000
"""Maximum number of patterns that the braces of one line stand for."""

_CLASSES = {
    "alnum": "09AZaz",
    "alpha": "AZaz",
    "blank": "\t\t  ",
    "cntrl": "\0\x1f\x7f\x7f",
    "digit": "09",
    "graph": "!~",
    "lower": "az",
    "print": " ~",
    "punct": "!/:@[`{~",
    "space": "\t\n\r\r  ",
    "upper": "AZ",
    "xdigit": "09AFaf",
}
"""The first and last character of each range."""

_MISTAKES = {
    r"\x00": "it has a zero byte, as UTF-16 has; save the file as UTF-8",
    r"\r[^\r\]]": "a carriage return alone ends no line",
    r"\t\Z": "it ends with a tab",
    r"(^!?|/)\.\.?(/|\Z)": "paths have no part . or ..; /NAME is NAME in this directory",
    r"\\[A-Za-z0-9]": "write / between directories, not \\",
    r" #": "a comment needs a line of its own; in a name, write \\#",
}
_TOKEN = re.compile(r"\*+|\\?.", re.DOTALL)
_MEMBER = re.compile(r"\[:([^]]*):]|(\\.|[^\\])(?:-(\\.|[^]\\]))?", re.DOTALL)


class Rule(NamedTuple):
    """A line that is no comment."""

    pattern: re.Pattern[str]
    skips: bool
    only_directories: bool
    only_name: bool

    @classmethod
    def parse(cls, line: str) -> Rule:
        """ValueError if it is malformed."""
        line = _without_spaces(line.partition("\0")[0])
        pattern = line.removeprefix("!").removesuffix("/")
        return cls(
            pattern=re.compile(_regex(pattern.removeprefix("/")), re.DOTALL),
            skips=not line.startswith("!"),
            only_directories=line.endswith("/"),
            only_name="/" not in pattern,
        )


def own_lines(line: str) -> list[str]:
    """The lines of git for one of `.quorlaignore`, where `{a,b}` is a choice, and a lone `[` is a character."""
    choices = _choices(_without_spaces(line).removeprefix("!"))
    start = "!" * line.startswith("!") + ("/" if any("/" in choice[:-1] for choice in choices) else "**/")
    return [start + path for choice in choices if (path := choice.removeprefix("/"))]


def mistake(line: str) -> str | None:
    """Why a well-formed line hardly means what its author thinks."""
    return next((why for sign, why in _MISTAKES.items() if re.search(sign, _without_spaces(line))), None)


def _without_spaces(line: str) -> str:
    """Removes the spaces at the end, except one after a backslash."""
    bare = line.rstrip(" ")
    return line[: len(bare) + (len(bare) - len(bare.rstrip("\\"))) % 2]


def _choices(pattern: str) -> list[str]:
    braces: list[tuple[list[str], list[str]]] = []  # The choices before each open `{`, and those inside of it.
    choices, at = [""], 0
    while found := _TOKEN.match(pattern, at):
        token, at = found[0], found.end()
        if token == "{":
            braces.append((choices, []))
            choices = [""]
        elif token == "," and braces:
            braces[-1][1].extend(choices)
            choices = [""]
        elif token == "}":
            if not braces:
                raise ValueError("a } has no {")
            before, inside = braces.pop()
            if len(before) * len(inside + choices) > CHOICES_MAX:
                raise ValueError("its braces have too many choices; write several lines")
            choices = [start + end for start in before for end in inside + choices]
        elif token == "[" and (bracket := _bracket(pattern, at, is_own=True)):
            at = bracket[1]
            choices = [choice + pattern[found.start() : at] for choice in choices]
        else:
            choices = [choice + ("\\[" if token == "[" else token) for choice in choices]
    if braces:
        raise ValueError("a { has no }")
    return choices


def _regex(pattern: str) -> str:
    parts, at = [], 0
    while found := _TOKEN.match(pattern, at):
        token, at = found[0], found.end()
        if token.startswith("**") and f"/{pattern}"[found.start()] == f"{pattern}/"[at] == "/":
            has_slash = pattern.startswith("/", at)
            parts.append("(?:.*/)?" if has_slash else ".*")
            at += has_slash
        elif token == "[" and (bracket := _bracket(pattern, at, is_own=False)):
            choice, at = bracket
            parts.append(choice)
        elif token in ("\\", "["):
            raise ValueError("a [ has no ]" if token == "[" else "it ends with a \\")
        else:
            parts.append({"*": "[^/]*", "?": "[^/]"}.get(token[0]) or re.escape(token[-1]))
    return "".join(parts)


def _bracket(pattern: str, at: int, *, is_own: bool) -> tuple[str, int] | None:
    """Reads what follows a `[`. Returns its expression and its end, or None if it has no `]`."""
    is_negated = pattern.startswith(("!", "^"), at)
    at += is_negated
    ends = ""
    while not (ends and pattern.startswith("]", at)):
        member = _MEMBER.match(pattern, at)
        if not member:
            return None
        name, first, last = member.groups()
        if name is not None and name not in _CLASSES:
            raise ValueError("it names an unknown [:class:]")
        # The first character of a range matches also if the range runs backwards.
        ends += _CLASSES[name] if name else first[-1] * 3 + (last or first)[-1]
        at = member.end()
    ranges = [(ord(ends[index]), ord(ends[index + 1])) for index in range(0, len(ends), 2)]
    if is_own and any(first > last for first, last in ranges):
        raise ValueError("a range runs backwards")
    listed = "".join(f"\\x{first:02x}-\\x{last:02x}" for first, last in ranges if first <= last)
    return f"(?!/)[{'^' * is_negated}{listed}]", at + 1
