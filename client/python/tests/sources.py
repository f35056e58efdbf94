"""Names that the Rust sources declare. A running program shows some of them only when something fails."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[3]
"""The root of the sources."""
TYPESCRIPT = ROOT / "client/typescript"


def texts(pattern: str) -> Iterator[str]:
    """The matching files of all packages, without their tests."""
    for manifest in (*ROOT.glob("*/Cargo.toml"), *ROOT.glob("*/*/Cargo.toml")):
        for file in manifest.parent.glob(f"src/{pattern}"):
            yield file.read_text().partition("\n#[cfg(test)]\nmod tests")[0]


def metric_files() -> list[str]:
    """The files that declare metrics."""
    return [text for pattern in ("metrics.rs", "metrics/*.rs") for text in texts(pattern)]


def error_codes() -> set[str]:
    """The codes of all errors: in the functions that name them, and where errors are made."""
    found: set[str] = set()
    for text in texts("**/*.rs"):
        named = re.findall(r"fn code\(&?self\) -> &'static str \{\n.*?\n    \}", text, re.DOTALL)
        named += re.findall(r"^fn files_code\(.*?^\}", text, re.DOTALL | re.MULTILINE)
        named += re.findall(r"^impl (?:Error|Problem)Code \{.*?^\}", text, re.DOTALL | re.MULTILINE)
        found.update(code for one in named for code in re.findall(r'"([a-z_]+)"', one))
        found.update(re.findall(r'(?:Fault|Problem)::new\(\s*[^,]+,\s*"([a-z_]+)"', text))
        found.update(re.findall(r'\(\s*(?:[45]\d\d|Exit::\w+|"code".to_owned\(\)),\s*"([a-z_]+)"', text))
    return found
