"""Generates pages of docs/reference/ from the program and its sources. As a program, it writes them."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Callable

import reference_libraries
import sources
from cluster import PROGRAM
from sources import ROOT

FOLDER = ROOT / "docs/reference"
TABLES_OF_DEFINITIONS = ["on", "steps", "instances", "health", "update", "route", "route.access"]
NAMES_IN_JSON = [
    *("hook_options", "items", "running_max", "every_node", "keep_until_done", "provider", "body_bytes_max"),
    *("requests_max", "resources", "limits", "retry", "timeouts"),
]
"""Files can have these fields of the API too, but have their own keys for them."""
KEYS_IN_FILES = {"`retry`": "`attempts`", "_ms`": "`"}
DETAILS = {
    "if": "[Steps](definition-files.md#steps) has its keys.",
    "max": "Without it, a larger `min` is also the maximum. `queue`, `cpu` and `requests` need it.",
    "access": "Or [a table](#routeaccess) that names an identity provider.",
    "price": "[Define models](models.md#define-models) has its keys.",
    "backoff": "`backoff` is the first delay, and `backoff_max` the longest.",
}
"""What the schema does not say about a key."""
NO_KEYS_OF_JOBS = ["job", "name", "after", "idempotency_key", "not_before_ms", "traceparent", "context", "tty"]
"""The schema has these fields of a job, but definitions refuse them or give them another meaning."""
UNITS = {
    "BYTES": [(2**50, "PiB"), (2**40, "TiB"), (2**30, "GiB"), (2**20, "MiB"), (2**10, "KiB"), (1, "bytes")],
    "MS": [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"), (1, "ms")],
}


def commands() -> str:
    intro = "# Commands\n\nThe help of each command, as `--help` prints it.\n"
    return intro + "".join(_help([]))


def _help(words: list[str]) -> Iterator[str]:
    text = _quorla(*words, "--help")
    if words:
        text = re.sub(r"^Global options.*\n(.+\n)*\n?|^ +-[hV], --(help|version) .*\n", "", text, flags=re.MULTILINE)
        text = re.sub(r"^Options:\n(\n|\Z)", "", text, flags=re.MULTILINE)
    about, _, rest = text.partition("\n\nUsage:")
    heading = "#" * max(2, len(words) + 1)
    yield f"\n{heading} {' '.join(['quorla', *words])}\n\n{_prose(about)}.\n\n```text\nUsage:{rest.rstrip()}\n```\n"
    listed = re.search(r"^Commands:\n((.+\n)*)", text, re.MULTILINE)
    for name in re.findall(r"^  (\S+)", listed[1] if listed else "", re.MULTILINE):
        if name != "help":
            yield from _help([*words, name])


def configuration() -> str:
    parts = re.split(r"^\[(\w+)\]\n", (ROOT / "cluster.toml").read_text(), flags=re.MULTILINE)
    intro = re.sub(r"^# ?", "", parts[0], flags=re.MULTILINE).split("\n\n")[1]
    page = "# Configuration\n\nThe keys of a node's `cluster.toml`. A value is the key's default, unless it is an "
    page += "example or the text names another default.\n[The sample file](../../cluster.toml) has the same keys.\n"
    page += f"\n{_prose(intro)}\n"
    for section, body in zip(parts[1::2], parts[2::2]):
        about, _, keys = body.strip().rpartition("\n\n")
        groups = re.findall(r"((?:#(?! \w+ = ).*\n)*)((?:(?:# )?\w+ = .*\n)+)", f"{keys}\n")
        rows = [(_lines(settings), _prose(_uncommented(comment))) for comment, settings in groups]
        page += f"\n## {section}\n" + (f"\n{_prose(_uncommented(about))}\n" if about else "")
        page += _table(["key", "meaning"], rows)
    return page


def _uncommented(text: str) -> str:
    return re.sub(r"^# ?", "", text, flags=re.MULTILINE)


def _lines(settings: str) -> str:
    lines = settings.splitlines()
    return "<br>".join(f"`{line[2:]}`" if line.startswith("#") else f"`{line}` (example)" for line in lines)


def definition_keys() -> str:
    schema = json.loads(_quorla("definition", "schema"))
    top, only_with_models = schema["properties"], ["models", *schema["dependencies"]]
    of_provider = _inner_keys(schema, "models")
    of_file = {key: top[key] for key in top if key not in only_with_models}
    of_job = {key: value for key, value in schema["definitions"].items() if key not in NO_KEYS_OF_JOBS}
    of_models = {key: top[key] for key in only_with_models if key not in of_provider}
    shared = ", ".join(f"`{key}`" for key in sorted(of_provider) if key in top and key != "secret")

    def tables(*paths: str) -> str:
        return "".join(f"\n### `{path}`\n{_keys(_inner_keys(schema, path))}" for path in paths)

    return (
        "# Definition keys\n\nThe keys of the files that `quorla apply` reads. `quorla definition schema` prints the "
        "same for editors.\nThe [keys of a job](#keys-of-a-job) can be at the top of a file, and in each step.\n"
        "[Definition files](definition-files.md) has examples, and the other names of keys in the JSON of the API.\n"
        f"\n## The top of a file\n{_keys(of_file)}{tables(*TABLES_OF_DEFINITIONS)}"
        f"\n## Keys of a job\n{_keys(of_job)}"
        "\n## The file of models\n\nThe definition `models` has none of the keys above but `name`. Each name in its "
        f"table `models` has a list of providers.\nThese keys of a provider can also be at the top, as defaults: "
        f"{shared}.\n{_keys(of_models)}{tables('models', 'models.breaker')}"
    )


def _inner_keys(table: dict[str, Any], path: str) -> dict[str, Any]:
    for key in path.split("."):
        table = next(form for form in _forms(table["properties"][key]) if "properties" in form)
    return dict(table["properties"])


def _keys(schemas: dict[str, Any]) -> str:
    """Leaves out names of the API's JSON, such as `watch_ms` beside `watch`. Keys with one text share a row."""
    keys = {key: value for key, value in schemas.items() if "$ref" not in value and key not in NAMES_IN_JSON}
    rows: dict[str, list[str]] = {}
    for key in sorted(keys):
        if key == (short := re.sub("_(ms|bytes)$", "", key)) or short not in keys:
            rows.setdefault(_meaning(keys[key]), []).append(key)
    cells = [("`, `".join(names), f"{text} {DETAILS.get(names[0], '')}".strip()) for text, names in rows.items()]
    return _table(["key", "meaning"], [(f"`{names}`", text) for names, text in cells])


def _forms(schema: Any) -> Iterator[dict[str, Any]]:
    """A schema, its alternatives, and those of its items."""
    if isinstance(schema, dict):
        yield schema
        for inner in [*schema.get("anyOf", []), *schema.get("oneOf", []), schema.get("items")]:
            yield from _forms(inner)
        yield from _forms(schema.get("additionalProperties"))


def _meaning(schema: dict[str, Any]) -> str:
    text = schema.get("description", "")
    # The descriptions are those of JSON, which has no units.
    if '"30s"' in text:
        text = re.sub(r"(?<=Default: )\d+,[\d,]+", lambda ms: _amount(int(ms[0].replace(",", "")), "MS", ""), text)
        text = text.replace("For how many milliseconds", "How long").replace("this many milliseconds", "this time")
        text = text.replace("Milliseconds", "The time")
    text = text.replace("Thousandths of a CPU, 10", "CPUs, 0.01").replace("Thousandths of a CPU", "CPUs")
    for field, key in KEYS_IN_FILES.items():
        text = text.replace(field, key)
    named = [one for form in _forms(schema) for one in form.get("enum", [form.get("const")]) if isinstance(one, str)]
    words = ", ".join(f"`{name}`" for name in dict.fromkeys(named))
    return _prose(f"{text} Named values: {words}." if words else text)


def errors() -> str:
    """Most codes are only strings in the sources. Their meaning is written in the page, and stays."""
    page = FOLDER / "errors.md"
    meanings = dict(re.findall(r"^\| `(\w+)` \| (.*) \|$", page.read_text() if page.exists() else "", re.MULTILINE))
    for text in sources.texts("**/*.rs"):
        for enum in re.findall(r"^pub enum (?:Error|Problem)Code \{.*?^\}", text, re.DOTALL | re.MULTILINE):
            for comment, variant in re.findall(r"((?: */// .*\n)+) *(\w+),", enum):
                meanings[re.findall(rf'Self::{variant} => "(\w+)"', text)[0]] = _documented(comment)
    codes = [(f"`{code}`", meanings.get(code, "")) for code in sorted(sources.error_codes())]
    exits = re.findall(r"((?: */// .*\n)+).*: Self = Self\((\d+)\);", (ROOT / "cli/src/exit.rs").read_text())
    return (
        "# Exit codes and error codes\n\n## Exit codes\n\n`job run`, `call` and `step` exit with the job's own "
        "exit code, or with 128+n if the signal n has ended it.\n"
        + _table(["code", "meaning"], [(code, _documented(comment)) for comment, code in exits])
        + "\n## Error codes\n\nEach error has a code that never changes. The command line prints it as `code:`, "
        "and the libraries and HTTP have it in the field `code`.\n" + _table(["code", "meaning"], codes)
    )


def metrics() -> str:
    rows = []
    for text in sources.metric_files():
        constants = dict(re.findall(r'const (\w+): [&\w]+ = "?([^";]+)"?;', text))
        for name in re.findall(r'(?:=|name:) "(quorla_\w+)"', text):
            known_as = next((key for key, value in constants.items() if value == name), f'"{name}"')
            kind = "histogram" if f"histogram!({known_as}" in text else "gauge"
            meaning = re.sub(r"\\\s+", "", _help_of_metric(known_as, text)).format_map(constants)
            rows.append((f"`{name}`", "counter" if name.endswith("_total") else kind, _prose(meaning)))
    intro = (
        "# Metrics\n\nEach node serves these at `/metrics`, in the format of Prometheus. A metric of a feature can be "
    )
    return intro + "missing until that is used.\n" + _table(["metric", "type", "meaning"], sorted(set(rows)))


def _help_of_metric(constant: str, text: str) -> str:
    rendered = re.search(rf"# HELP \{{{constant}\}} (.*?)\\n", text, re.DOTALL)
    given = re.search(rf'(\w*!?)[({{]\s*(?:name: )?{constant},\s*(?:[\w:]*Unit::\w+,\s*|help: )?"([^"]* [^"]*)"', text)
    if rendered or not given:
        return rendered[1] if rendered else ""
    # Series that a file renders itself share the beginning of their help.
    shared = re.search(r"# HELP \{name\} (.*?)\{help\}", text)
    return (shared[1] if shared and not given[1].endswith("!") else "") + given[2]


def bounds() -> str:
    page = "# Bounds\n\nA request that exceeds a bound is refused with an error that names it. The [configuration]"
    page += "(configuration.md) has the limits that you can set.\n"
    constant = re.compile(r"((?:/// .*\n)+)pub const (\w+): (\w+) = (.*);")
    terms: dict[str, str] = {}
    for crate, first in [("api", "Requests, jobs and definitions"), ("ledger", "The ledger")]:
        text = re.sub(r"api::|Millis(?=\()|\.0\b| as \w+(?=;)", "", (ROOT / crate / "src/limits.rs").read_text())
        own = {name: term for _, name, _, term in constant.findall(text) if term != name}
        terms |= own
        parts = re.split(r"^// (?:The bounds of |The limits of |Limits of )?([^,.]*).*\n", text, flags=re.MULTILINE)
        for heading, part in zip([first, *parts[1::2]], parts[::2]):
            rows = [
                (_documented(comment), _amount(_evaluated(name, terms), name, kind), f"`{name}`")
                for comment, name, kind, _ in constant.findall(part)
                if name in own and re.search("_(MAX|MIN|KEPT|DEFAULT|WINDOW)", name)
            ]
            page += f"\n## {heading[0].upper()}{heading[1:]}\n{_table(['what', 'bound', 'name'], rows)}" if rows else ""
    return page


def _evaluated(name: str, terms: dict[str, str]) -> int:
    term = re.sub(r"[A-Z][A-Z_]+", lambda inner: str(_evaluated(inner[0], terms)), terms[name])
    return int(eval(term.replace("/", "//")))


def _amount(value: int, name: str, kind: str) -> str:
    words = ["MS"] if kind == "Millis" else name.split("_")
    units = next((UNITS[word] for word in words if word in UNITS), [(1, "")])
    size, unit = next((size, unit) for size, unit in units if value % size == 0)
    return f"{value // size:,} {unit}".strip()


def _quorla(*arguments: str) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
    return subprocess.check_output([PROGRAM, *arguments], env={**environment, "COLUMNS": "100"}, text=True)


def _documented(comment: str) -> str:
    """A comment in Rust, without its references to the sources."""
    return _prose(re.sub(r"/// | \(([RI]\d+(, )?)+\)", "", re.sub(r"\[(`.*?`)\]", r"\1", comment)))


def _prose(text: str) -> str:
    """Plain text as one line of Markdown. The pages that it names become links."""
    parts = " ".join(text.split()).split("`")
    for index in range(0, len(parts), 2):
        escaped = re.sub(r"[*<\[]", lambda found: "&lt;" if found[0] == "<" else f"\\{found[0]}", parts[index])
        parts[index] = re.sub(r"docs/(\S+\.md)(#[\w-]+)?", _link, escaped)
    return "`".join(parts)


def _link(path: re.Match[str]) -> str:
    title = re.findall(r"^# (.*)", (ROOT / "docs" / path[1]).read_text(), re.MULTILINE)[0]
    return f"[{title}](../{path[1]}{path[2] or ''})"


def _table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n" for row in [header, *rows]]
    return "".join(["\n", lines[0], "|---" * len(header) + "|\n", *lines[1:]])


PAGES: dict[str, Callable[[], str]] = {
    "commands.md": commands,
    "configuration.md": configuration,
    "definition-keys.md": definition_keys,
    "errors.md": errors,
    "metrics.md": metrics,
    "bounds.md": bounds,
    "python.md": reference_libraries.python,
    "typescript.md": reference_libraries.typescript,
}


def generated(name: str) -> str:
    return f"<!-- `make reference` writes this page. -->\n\n{PAGES[name]()}"


if __name__ == "__main__":
    for page_name in PAGES:
        (FOLDER / page_name).write_text(generated(page_name))
