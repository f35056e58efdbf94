"""The reference of the two libraries: the declarations of what they export, with their documentation."""

from __future__ import annotations

import ast
import importlib
import inspect
import re
import subprocess
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from sources import TYPESCRIPT

PYTHON_OPTIONS = {
    "quorla.options": ["Options", "Declared"],
    "quorla.step": ["CallOptions"],
    "quorla.execs": ["ExecOptions"],
    "quorla.teams": ["TeamOptions"],
}
"""The types that list the keyword arguments of methods."""
TYPESCRIPT_MODULES = {
    "quorla": ["index", "browser"],
    "quorla/testing": ["testing"],
    "quorla/ai": ["ai"],
    "quorla/chat": ["chat"],
}


def python() -> str:
    page = (
        "# Python library\n\n[Its README](../../client/python/README.md) is the introduction. `Client` has the methods "
    )
    page += "of `AsyncClient`, and blocks in them.\n"
    for name in ["quorla", "quorla.testing"]:
        module = importlib.import_module(name)
        page += f"\n## {name}\n" + "".join(_exported(one, getattr(module, one)) for one in sorted(module.__all__))
    page += "\n## Keyword arguments\n"
    for name, types in PYTHON_OPTIONS.items():
        page += "".join(_exported(one, getattr(importlib.import_module(name), one)) for one in types)
    return page


def _exported(name: str, value: Any) -> str:
    if inspect.isfunction(value):
        return f"\n### {name}\n{_function(_parsed(value), [])}"
    if not inspect.isclass(value) or not _is_ours(value):
        return ""
    members: dict[str, str] = {}
    for one in _classes(value):
        for member, text in _members(_parsed(one)):
            members.setdefault(member, text)
    about = next(filter(None, (ast.get_docstring(_parsed(one)) for one in _classes(value))), "")
    fields = "".join(text for text in members.values() if text.startswith("- "))
    methods = "".join(f"\n#### {name}.{key}\n{text}" for key, text in sorted(members.items()) if text[0] == "\n")
    return f"\n### {name}\n" + "".join(f"\n{part.strip()}\n" for part in [about, fields] if part) + methods


def _is_ours(value: Any) -> bool:
    return getattr(value, "__module__", "").startswith("quorla")


def _classes(value: Any) -> Iterator[Any]:
    """A class and its bases. Only the source has those of a `TypedDict`."""
    yield value
    for base in _parsed(value).bases:
        found = eval(ast.unparse(base).partition("[")[0], vars(inspect.getmodule(value)))
        if _is_ours(found):
            yield from _classes(found)


def _parsed(value: Any) -> Any:
    module = inspect.getmodule(value)
    assert module
    return next(one for one in ast.parse(inspect.getsource(module)).body if getattr(one, "name", "") == value.__name__)


def _members(declared: ast.ClassDef) -> Iterator[tuple[str, str]]:
    for one, following in zip(declared.body, [*declared.body[1:], None]):
        if isinstance(one, (ast.FunctionDef, ast.AsyncFunctionDef)):
            decorators = [ast.unparse(decorator) for decorator in one.decorator_list]
            if "overload" not in decorators and (one.name == "__init__" or not one.name.startswith("_")):
                yield one.name.replace("__init__", "\\_\\_init\\_\\_"), _function(one, decorators)
        elif isinstance(one, ast.AnnAssign) and not ast.unparse(one.target).startswith("_"):
            about = getattr(following.value, "value", "") if isinstance(following, ast.Expr) else ""
            field = ast.unparse(one.target)
            yield field, f"- `{field}: {ast.unparse(one.annotation)}` {' '.join(about.split())}".rstrip() + "\n"


def _function(declared: ast.FunctionDef | ast.AsyncFunctionDef, decorators: list[str]) -> str:
    keyword = "async def" if isinstance(declared, ast.AsyncFunctionDef) else "def"
    result = f" -> {ast.unparse(declared.returns)}" if declared.returns else ""
    line = f"{keyword} {declared.name}({ast.unparse(declared.args)}){result}"
    marks = [f"@{one}" for one in decorators if one in ("property", "classmethod", "staticmethod")]
    signature = "\n".join([*marks, *textwrap.wrap(line, 100, subsequent_indent="    ", break_on_hyphens=False)])
    about = ast.get_docstring(declared)
    return f"\n```python\n{signature}\n```\n" + (f"\n{about}\n" if about else "")


def typescript() -> str:
    page = "# TypeScript library\n\n[Its README](../../client/typescript/README.md) is the introduction. "
    page += "The types in `api` are those of the HTTP API's JSON.\n"
    with tempfile.TemporaryDirectory() as directory:
        flags = ["-p", "src", "--noCheck", "--emitDeclarationOnly", "--outDir", directory]
        subprocess.run(["node_modules/.bin/tsc", *flags], cwd=TYPESCRIPT, check=True)
        for module, files in TYPESCRIPT_MODULES.items():
            exports = {name: text for file in files for name, text in _exports(Path(directory, f"{file}.d.ts"))}
            page += f"\n## {module}\n"
            page += "".join(f"\n### {name}\n\n```ts\n{text}```\n" for name, text in sorted(exports.items()))
    return page


def _exports(file: Path) -> Iterator[tuple[str, str]]:
    text = file.read_text()
    names = re.findall(r"^export declare \w+ (\w+)", text, re.MULTILINE)
    for listed in re.findall(r"^export (?:type )?\{(.*?)\}", text, re.MULTILINE):
        names += re.findall(r"(\w+)\s*(?:,|$)", listed)
    return ((name, _declaration(file, name)) for name in names)


def _declaration(file: Path, name: str) -> str:
    """As the compiler has written it. The members of base classes follow those of a class."""
    text = file.read_text()
    comment = r"(?:^/\*\*(?:(?!\*/).)*\*/\n)?"
    keywords = "(?:export )?(?:declare )?(?:class|interface|type|function|const)"
    pattern = rf"{comment}^{keywords} {name}\b[^\n]*\n(?:[ }}\]][^\n]*\n)*"
    own = "".join(re.findall(pattern, text, re.DOTALL | re.MULTILINE))
    if not own:
        (source,) = re.findall(rf'^(?:import|export) .*\b{name}\b.* from "(.*)\.js";', text, re.MULTILINE)[:1]
        return _declaration(file.parent / f"{source}.d.ts", name)
    hidden = r"(^    /\*\*(?:(?!\*/).)*\*/\n)?^    (#private|private |protected )[^\n]*\n(    [ }][^\n]*\n)*"
    own = re.sub(
        hidden, "", re.sub(r"^(export )?(declare )?", "", own, flags=re.MULTILINE), flags=re.DOTALL | re.MULTILINE
    )
    base = re.search(r"^class .*( extends (?!\w*Error)(\w+)) \{$", own, re.MULTILINE)
    if not base or re.search(rf"^export declare class {base[2]}\b", text, re.MULTILINE):
        return own
    inherited = _declaration(file, base[2]).partition("class ")[2].partition("\n")[2]
    return own.replace(base[1], "").removesuffix("}\n") + re.sub(r"    constructor.*\n", "", inherited)
