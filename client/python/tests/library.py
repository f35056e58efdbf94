"""Writes a program that uses everything public in the Rust library `quorla-client`. Later versions must compile it.

The public items are read from the sources, as rustfmt formats them. Types may get new fields and variants, except types
that programs must fill in completely.
"""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

HEAD = """\
//! Uses every public item of `quorla-client` once. Written by `make surface`; do not edit.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{error, fmt, hash, str};

use bincode::config::Config;
use bincode::error::{DecodeError, EncodeError};
use bytes::{Bytes, BytesMut};
use futures::Stream;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
"""
TRAITS = {
    "Debug": "fmt::Debug",
    "Deserialize": "DeserializeOwned",
    "Error": "error::Error",
    "Hash": "hash::Hash",
    "thiserror::Error": "error::Error",
}
"""Traits whose derives have other names."""


def program(root: Path) -> str:
    """The program for the library in these sources."""
    library = Library(root)
    parts = [*library.uses(), *library.loose(), *library.implementations()]
    for name in library.types():
        parts += [*library.item(name), *library.traits(name), *library.methods(name)]
    unformatted = HEAD + "\n".join(parts)
    rustfmt = ["rustfmt", "--edition", "2024", "--config-path", str(root)]
    return subprocess.run(rustfmt, input=unformatted, text=True, stdout=subprocess.PIPE, check=True).stdout


@dataclass
class Function:
    """One function as it is declared; `{` and what follows is not part of it."""

    qualifiers: str
    name: str
    generics: str
    arguments: list[str]
    rest: str

    def used(self, path: str, owner: str = "", generics: str = "") -> str:
        """A function with the same signature that calls this one."""
        kinds = []
        for argument in self.arguments:
            receiver = re.fullmatch(r"(&(?:mut )?)?(?:mut )?self", argument)
            kinds.append((receiver[1] or "") + owner if receiver else argument.partition(": ")[2])
        taken = ", ".join(f"a{at}: {kind}" for at, kind in enumerate(kinds))
        given = ", ".join(f"a{at}" for at in range(len(kinds)))
        declared = f"<{', '.join(part[1:-1] for part in (generics, self.generics) if part)}>".replace("<>", "")
        awaited = ".await" if "async" in self.qualifiers else ""
        name = "call_" + snake(path).replace("::", "_")
        code = f"{self.qualifiers}fn {name}{declared}({taken}){self.rest} {{ {path}({given}){awaited} }}"
        return re.sub(r"\bSelf\b", owner, code)


def functions(text: str, indent: str = "") -> Iterator[Function]:
    """The public functions at one depth of a file."""
    for found in re.finditer(rf"^{indent}pub ((?:const |async )*)fn (\w+)", text, re.MULTILINE):
        declared = " ".join(re.split(r"\s\{\}?\n", text[found.end() :], maxsplit=1)[0].split())
        generics = balanced(declared, "<", ">") if declared.startswith("<") else ""
        arguments = balanced(declared[len(generics) :], "(", ")")
        rest = declared[len(generics) + len(arguments) :]
        yield Function(found[1], found[2], generics, split(arguments[1:-1]), rest)


def balanced(text: str, left: str, right: str) -> str:
    """The beginning of a text up to the bracket that closes its first one."""
    depth = 0
    for at, letter in enumerate(text.replace("->", "--")):
        depth += (letter == left) - (letter == right)
        if depth == 0:
            return text[: at + 1]
    raise ValueError(f"{text!r} has no end")


def split(text: str) -> list[str]:
    """The parts of a list that no bracket encloses."""
    parts, depth = [""], 0
    for letter in text.replace("->", "\0"):
        depth += (letter in "<([{") - (letter in ">)]}")
        if letter == "," and depth == 0:
            parts.append("")
        else:
            parts[-1] += letter
    return [part.strip().replace("\0", "->") for part in parts if part.strip()]


def snake(name: str) -> str:
    """The name of a type as that of a function."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


def source(file: Path) -> str:
    """A file without its comments, its tests, and the items that the documentation hides."""
    text = re.sub(r"(?:^| +)//.*", "", file.read_text(), flags=re.MULTILINE)
    text = text.partition("\n#[cfg(test)]\nmod tests")[0]
    text = re.sub(r"#\[doc\(hidden\)\]\s+((?:#\[.*\s+)*)pub ", r"\1pub(crate) ", text)
    # Private aliases and constants are replaced with what they stand for.
    for name, value in re.findall(r"^(?:type|const) (\w+)(?:: usize)? = (.*);", text, re.MULTILINE):
        text = re.sub(rf"\b{name}\b", value, text)
    return text


def exports(root: Path, file: Path) -> dict[str, Path]:
    """The public items of a module and of its public modules: each path, and the file that declares the item."""
    text = source(file)
    folder = file.parent if file.stem == "lib" else file.with_suffix("")
    kinds = "struct|enum|trait|type|(?:const |async )*fn|const"
    found = dict.fromkeys(re.findall(rf"^pub (?:{kinds}) (\w+)", text, re.MULTILINE), file)
    for module, names in re.findall(r"^pub use (\w+)::\{?(.*?)\}?;", text, re.MULTILINE | re.DOTALL):
        inner = exports(root, root / "api/src/lib.rs" if module == "quorla_api" else folder / f"{module}.rs")
        found |= inner if names == "*" else {name: inner[name] for name in split(names)}
    for module in re.findall(r"^pub mod (\w+);", text, re.MULTILINE):
        found |= {f"{module}::{path}": home for path, home in exports(root, folder / f"{module}.rs").items()}
    return found


@dataclass
class Item:
    """One type as it is declared."""

    kind: str
    generics: str
    derives: list[str]
    body: str


class Library:
    """The sources of `quorla-client`, and of `quorla-api`, whose items it offers too."""

    def __init__(self, root: Path) -> None:
        self._exports = dict(sorted(exports(root, root / "client/src/lib.rs").items()))
        files = sorted(file for crate in ("api", "client") for file in (root / crate / "src").rglob("*.rs"))
        self._texts = {file: source(file) for file in files if file.stem != "tests"}
        self._all = "\n".join(self._texts.values())
        self._homes: dict[str, Path] = {}
        """The file of each struct and enum."""
        for path, home in self._exports.items():
            name = path.rpartition("::")[2]
            if re.search(rf"^pub (struct|enum) {name}\b", self._texts[home], re.MULTILINE):
                assert self._homes.setdefault(name, home) == home, f"two public types are called {name}"

        # What programs make, because a function takes it. Views, rows and records come from the cluster.
        taken = " ".join(kind for name in self.types() for one in self._functions(name) for kind in one.arguments)
        self._taken = re.sub(r"\w+(View|Row|Record)\b", "", taken)

    def types(self) -> list[str]:
        """The names of all public structs and enums."""
        return sorted(self._homes)

    def uses(self) -> Iterator[str]:
        """Each item by all its paths. Functions and constants of modules are used by their paths."""
        seen = set()
        for path in self._exports:
            module, _, name = path.rpartition("::")
            if module and module not in seen:
                yield f"use quorla_client::{module};"
            is_type = name[0].isupper() and not name.isupper()
            is_new = name not in seen and (is_type or not module)
            yield f"use quorla_client::{path}{'' if is_new else ' as _'};"
            seen |= {module, name} if is_new else {module}

    def loose(self) -> Iterator[str]:
        """Constants and functions that belong to no type."""
        for path, home in self._exports.items():
            name, text = path.rpartition("::")[2], self._texts[home]
            for kind, value in re.findall(rf"^pub const {name}: (.*?) =\s(.*)", text, re.MULTILINE):
                yield f"const _: {kind} = {path};"
                # What was within a bound stays so.
                bound = {"MAX": ">=", "MIN": "<="}.get(name.rpartition("_")[2])
                if bound and re.fullmatch(r"[\d_ <*]+;", value):
                    yield f"const _: () = assert!({path} {bound} {value[:-1]});"
            yield from (one.used(path) for one in functions(text) if one.name == name)

    def implementations(self) -> Iterator[str]:
        """Each trait, implemented with the members that it has now. They forward to a copy of the trait."""
        for path, home in self._exports.items():
            name = path.rpartition("::")[2]
            found = re.search(rf"^pub trait {name}\b(.*?)\{{(.*?)^\}}", self._texts[home], re.MULTILINE | re.DOTALL)
            if not found:
                continue
            members = [f"type {kind} = T::{kind};" for kind in re.findall(r"^    type (\w+)", found[2], re.MULTILINE)]
            for declared, function, arguments in re.findall(r"^    (fn (\w+)\((.*?)\).*);", found[2], re.MULTILINE):
                given = [one.partition(":")[0].replace("self", "self.0") for one in split(arguments)]
                members.append(f"{declared} {{ T::{function}({', '.join(given)}) }}")
            yield f"trait Own{name}{found[1]}{{{found[2]}}} struct With{name}<T>(T);"
            yield f"impl<T: Own{name}> {name} for With{name}<T> {{ {' '.join(members)} }}"

    def item(self, name: str) -> Iterator[str]:
        """The fields or the variants of a type."""
        declared = self._declared(name)
        generics, body = declared.generics, declared.body
        if declared.kind == "struct":
            fields = re.findall(r"^    pub (\w+): (.*),$", body, re.MULTILINE)
            if fields:
                read = " ".join(f"let _: &{kind} = &it.{field};" for field, kind in fields)
                yield f"fn read_{snake(name)}{generics}(it: &{name}{generics}) {{ {read} }}"
            is_open = len(fields) == len(re.findall(r"^    (?:pub )?(\w+): ", body, re.MULTILINE)) > 0
            if is_open and re.search(rf"\b{name}\b", self._taken):
                yield self._filled(name, fields)
            return
        variants = re.findall(r"^    ([A-Z]\w*)(?:(\(.*\))| \{([^}]*)\})?,$", body, re.MULTILINE)
        arms = " ".join(
            arm(f"{name}::{variant}", split(values[1:-1]), split(fields)) for variant, values, fields in variants
        )
        yield f"fn read_{snake(name)}{generics}(it: &{name}{generics}) {{ match it {{ {arms} _ => {{}} }} }}"

    def traits(self, name: str) -> Iterator[str]:
        """What a type can do by the traits that it has."""
        declared = self._declared(name)
        derived = [TRAITS.get(one, one) for one in declared.derives]
        by_hand = re.findall(rf"^impl (?!Drop)([\w:]+(?:<[^\n{{]*>)?) for {name} \{{", self._all, re.MULTILINE)
        from_others = [f"From<{one}>" for one in re.findall(r"#\[from\] (\w+)", declared.body)]
        traits = " + ".join([*derived, *by_hand, *from_others]).replace("FromStr", "str::FromStr")
        traits = traits.replace("&", "&'static ")
        if traits and not declared.generics:
            yield f"fn use_{snake(name)}() where {name}: {traits} {{}}"

    def methods(self, name: str) -> Iterator[str]:
        """The functions and constants of a type."""
        for generics, arguments, body in self._blocks(name):
            for constant, kind in re.findall(r"^    pub const (\w+): (.*?) =", body, re.MULTILINE):
                yield f"const _: {kind.replace('Self', name)} = {name}::{constant};"
            for one in functions(body, "    "):
                yield one.used(f"{name}::{one.name}", name + arguments, generics)

    def _declared(self, name: str) -> Item:
        text = self._texts[self._homes[name]]
        found = re.search(rf"^pub (struct|enum) {name}\b(<.*?>)?.*", text, re.MULTILINE)
        assert found, f"{name} is declared nowhere"
        attributes = text[: found.start()].rpartition("\n\n")[2]
        body = text[found.end() :].partition("\n}")[0] if found[0].endswith("{") else ""
        derives = [one for listed in re.findall(r"#\[derive\((.*)\)\]", attributes) for one in split(listed)]
        return Item(found[1], found[2] or "", derives, body)

    def _blocks(self, name: str) -> list[tuple[str, str, str]]:
        """The `impl` blocks of a type: generics, their arguments, and what is inside."""
        block = rf"^impl(<[^\n{{]*>)? {name}(<[^\n{{]*>)? \{{\n(.*?)^\}}"
        return re.findall(block, self._all, re.MULTILINE | re.DOTALL)

    def _functions(self, name: str) -> list[Function]:
        return [one for *_, body in self._blocks(name) for one in functions(body, "    ")]

    def _filled(self, name: str, fields: list[tuple[str, str]]) -> str:
        """A function that makes such a value. Where a program can have one first, there may be more fields."""
        has_default = "Default" in self._declared(name).derives or f"impl Default for {name} " in self._all
        begun = [one for one in self._functions(name) if "self" not in " ".join(one.arguments) and "Self" in one.rest]
        is_whole = not has_default and not begun
        taken = ", ".join(f"{field}: {kind}" for field, kind in ([] if is_whole else [("it", name)]) + fields)
        given = ", ".join([field for field, _ in fields] + ([] if is_whole else ["..it"]))
        return f"fn make_{snake(name)}({taken}) -> {name} {{ {name} {{ {given} }} }}"


def arm(variant: str, values: list[str], fields: list[str]) -> str:
    """The arm of a match that reads one variant: its values, or its fields by name."""
    parts = [re.sub(r"^#\[[^]]*\]\s+", "", part) for part in values or fields]
    named = (
        [part.partition(": ")[::2] for part in parts] if fields else [(f"a{at}", part) for at, part in enumerate(parts)]
    )
    names = ", ".join(name for name, _ in named)
    pattern = f"({names})" if values else f" {{ {names}, .. }}" if fields else ""
    return f"{variant}{pattern} => {{ {' '.join(f'let _: &{kind} = {name};' for name, kind in named)} }}"
