"""The manual says what the program does: its guides are followed, and its generated pages are current."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import guide
import pytest
import reference
from guide_output import fitted
from needs import require
from sources import ROOT

WAITING_JOB = """
```sh title="ask.sh"
#!/bin/sh
quorla ask Deploy?
```
```console
$ quorla job submit --files ask.sh -- ./ask.sh
...
```
<!-- wait: quorla job list | grep -q moved -->
```console
$ quorla job list
ID NAME STATE QUEUE PRI NODE TRIES EXIT AGE RUN
2sw9f7xk ask-sh waiting default 50 n1 1 - 2.0s 232ms
quorla: steps are not shown; add --steps
$ quorla job list --steps
...
... Deploy waiting ...
...
$ quorla job list | cut -f 3,8
STATE EXIT
queued -
queued moved
$ quorla job info last
...
queue default
files ...
submitted ...
...
attempt 1 stopped on n1 to wait for its steps, took 232ms
...
```
"""


@pytest.mark.parametrize("path", guide.pages(), ids=lambda path: str(path.relative_to(ROOT)))
def test_a_page_shows_what_its_commands_print(path: Path) -> None:
    page = guide.parse(path.read_text())
    for need in page.needs:
        require(need)
    assert guide.follow(page) == page.text, f"`make guides PAGES={path.relative_to(ROOT)}` renews it"


@pytest.mark.parametrize("name", reference.PAGES)
def test_a_generated_page_is_current(name: str) -> None:
    if name == "typescript.md":
        require("node")
    page = reference.generated(name)
    assert page == (reference.FOLDER / name).read_text(), "`make reference` renews it"
    if name in ("definition-keys.md", "errors.md", "metrics.md"):
        assert not [line for line in page.splitlines() if line.endswith("|  |")], "these lack their meaning"


@pytest.mark.needs("history")
def test_hints_lead_to_pages_that_exist() -> None:
    search = ["git", "grep", "-ohE", r"docs/[A-Za-z_/-]+\.md(#[a-z-]+)?", "--", ":!*.md", ":!*tests/*"]
    named = subprocess.check_output(search, cwd=ROOT, text=True).split()
    for hint in set(named):
        page, _, anchor = hint.partition("#")
        headings = re.findall(r"^#+ (.*)", (ROOT / page).read_text().lower(), re.MULTILINE)
        assert not anchor or anchor in [re.sub(r"[^\w-]", "", one.replace(" ", "-")) for one in headings], hint


def test_a_terminal_shows_that_a_job_waits_and_a_pipe_has_the_words_of_the_api() -> None:
    assert guide.follow(guide.parse(WAITING_JOB)) == WAITING_JOB


@pytest.mark.parametrize(
    ("shown", "printed", "is_same"),
    [
        ("9drb4d2s  on n1, took 22ms\n", "fapfg80q on n3, took 1.5s\n", True),
        ("2027-01-05 08:18:49+00:00 127.0.0.1:7711\n", "2028-11-30 23:00:01+00:00 127.0.0.1:40123\n", True),
        ("a\n...\nd ... f\n", "a\nb\nc\nd e f\n", True),
        ("a\n...\n", "a\n", True),
        ("succeeded\n", "failed\n", False),
        ("2 of 3\n", "1 of 3\n", False),
        ("took 22ms\n", "took -\n", False),
        ("a\n", "a\nb\n", False),
        ("a\n...\nb\n", "b\na\n", False),
    ],
)
def test_only_what_varies_may_differ(shown: str, printed: str, is_same: bool) -> None:
    assert (fitted(shown, printed) is not None) == is_same


def test_wrong_output_is_renewed_and_elisions_stay() -> None:
    page = "<!-- cluster: 0 -->\n```console\n$ seq 3\n1\n...\n$ echo new\n{}\n```\n"
    assert guide.follow(guide.parse(page.format("old"))) == page.format("new")


@pytest.mark.parametrize(
    "text",
    ["```console\n$ false\n```", "```console\n$ true # exit code 3\n```", "<!-- run: exit -->", "<!-- rnu: a -->"],
)
def test_a_page_that_fails_is_not_renewed(text: str) -> None:
    with pytest.raises(guide.PageError):
        guide.follow(guide.parse(f"<!-- cluster: 0 -->\n{text}\n"))
