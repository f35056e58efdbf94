"""What releases promise: jobs that wait across an upgrade finish, and the last release's manual still works."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import guide
import pytest
from cluster import PROGRAM
from formats import TABLE, Formats
from needs import require
from provider import Provider
from releases import STORED, Machine, Release
from sources import ROOT

LAST = Release.all()[-1]
PAGES = ["docs/tutorial/first-steps.md", "docs/guides/write-a-durable-program.md", "docs/guides/run-a-pipeline.md"]
"""The pages of the last release that `make test` runs. With QUORLA_TESTS_LONG, all of them run."""
BROKEN_ON_PURPOSE: dict[str, str] = {"docs/guides/run-untrusted-code.md": "no longer has the node's network"}
"""Pages of the last release that no longer work, each with the words of CHANGELOG.md that give the upgrade step."""
EFFECTS_OF_STEPS = ["build", "deploy-42-yes", "draft", "publish-yes"]
EFFECTS_OF_RACE_AND_AGENT = ["charge", "find", "mail", "quote", "ship"]


def pages_of_last_release() -> list[str]:
    """Without the history, the tests of the usual pages report that they are left out."""
    search = ["git", "grep", "-lE", guide.RUNS, LAST.commit, "--", "README.md", "docs/*/*.md"]
    if not os.environ.get("QUORLA_TESTS_LONG"):
        return PAGES
    found = subprocess.run(search, cwd=ROOT, capture_output=True, text=True, check=False).stdout
    return [line.partition(":")[2] for line in found.splitlines()] or PAGES


@pytest.fixture(scope="module")
def last_sources(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require("history")
    directory = tmp_path_factory.mktemp("release")
    LAST.extract(directory)
    return directory


def check_page(sources: Path, name: str, libraries: Path) -> None:
    page = guide.parse((sources / name).read_text())
    for need in page.needs:
        require(need)
    guide.run(page, repository=sources, libraries=libraries)


@pytest.mark.parametrize("name", pages_of_last_release())
def test_the_manual_of_the_last_release_works(last_sources: Path, name: str) -> None:
    if name in BROKEN_ON_PURPOSE:
        assert BROKEN_ON_PURPOSE[name] in (ROOT / "CHANGELOG.md").read_text()
    else:
        check_page(last_sources, name, libraries=ROOT)


def test_workers_with_the_libraries_of_the_last_release_keep_working(last_sources: Path) -> None:
    check_page(last_sources, "docs/guides/wait-for-an-event.md", libraries=last_sources)


@pytest.mark.needs("clock")
@pytest.mark.parametrize(
    ("release", "archive"),
    [
        pytest.param(release, archive, id=f"{release.version}/{archive}")
        for release in Release.all()
        for archive in ("killed.tar.gz", "encrypted.tar.gz")
        if release.formats_version >= 2 and (release.folder / archive).exists()
    ],
)
def test_waiting_programs_finish_and_repeat_no_effect(tmp_path: Path, release: Release, archive: str) -> None:
    """`stored/workload.sh` has started them."""
    subprocess.run(
        ["tar", "--extract", "--no-same-owner", "--file", release.folder / archive], cwd=tmp_path, check=True
    )
    machine = Machine(tmp_path, Path(PROGRAM))
    machine.set_clock(json.loads((tmp_path / "shown.json").read_text())["queue list"]["now_ms"] + 60_000)
    settings = [f"encryption.key={key}" for key in tmp_path.glob("key")]
    with machine.node(*settings):
        machine.log_in(machine.quorla("cluster", "reset-admin-token", "--config", str(machine.config)))
        expected = EFFECTS_OF_STEPS
        if release.formats_version >= 4:
            finish_race_and_agent(machine)
            expected = sorted(expected + EFFECTS_OF_RACE_AND_AGENT)
        # After the agent, which holds the key of the chat while it waits.
        finish_steps(machine)
    assert sorted((tmp_path / "effects").read_text().split()) == expected


def finish_steps(machine: Machine) -> None:
    file = machine.directory / "secret"
    file.write_text(machine.environment["EFFECTS"])
    machine.quorla("secret", "set", "effects", "--file", str(file))
    with machine.process([sys.executable, str(STORED / "functions.py")]):
        for job in ("script", "review"):
            machine.quorla("job", "answer", job, "yes")
            machine.quorla("job", "wait", job)
        machine.quorla("call", "chat", '"c"', "--key", "ann")
    assert json.loads(machine.quorla("job", "result", "review")) == [0, 2]
    assert json.loads(machine.quorla("agent", "state", "chat/ann")) == {"seen": ["a", "b", "c"]}


def finish_race_and_agent(machine: Machine) -> None:
    machine.environment["OPENAI_API_KEY"] = "unused"
    with Provider() as provider, machine.process([sys.executable, str(STORED / "waiting.py")]):
        provider.script("gpt-4", "I have told Ann.")
        models = machine.directory / "models.toml"
        models.write_text('name = "models"\n' + provider.table("smart", "gpt-4"))
        machine.quorla("apply", str(models))
        machine.quorla("event", "publish", "paid", "--key", "A-17", "41")
        machine.quorla("job", "answer", "agent", "yes")
        machine.quorla("job", "wait", "race", "agent")
    assert json.loads(machine.quorla("job", "result", "race")) == [[1, 40], [1, 41]]
    assert json.loads(machine.quorla("job", "result", "agent")) == "I have told Ann."
    assert len(provider.requests) == 1, "the earlier answers of the model are replayed"


@pytest.mark.parametrize("release", Release.all()[1:], ids=lambda release: release.version)
def test_a_released_version_of_the_formats_is_frozen(release: Release) -> None:
    released = Formats.read(release.folder / "formats.json")
    changes = list(Formats.of_sources(released.version).changes(released))
    assert not changes, "\n".join([f"release {release.version} has frozen version {released.version}:", *changes])


@pytest.mark.parametrize(
    ("variants", "row", "changed"),
    [
        ("Stop { at: u64 },", "", []),
        ("Stop { at: u64 },\n    Pause,", "", ["api enum Order"]),
        ("Stop { at: u64 },\n    Pause,", '("Order", &[("Pause", 2)])', ["api enum Order"]),
        ("Stop { at: u64 },\n    Pause,", '("Order", &[("Pause", 3)])', []),
        ("Stop { at: u64, by: u8 },", '("Order::Stop", &[("by", 2)])', ["api variant Order::Stop"]),
        ("Stop { at: u64, by: u8 },", '("Order::Stop", &[("by", 3)])', []),
        ("", "", ["api enum Order"]),
    ],
)
def test_only_a_later_version_may_add_members(tmp_path: Path, variants: str, row: str, changed: list[str]) -> None:
    (tmp_path / TABLE).parent.mkdir(parents=True)
    (tmp_path / TABLE).write_text(row)
    (tmp_path / "api/src/order.rs").write_text(f"#[derive(Serialize)]\nenum Order {{\n    Run,\n    {variants}\n}}\n")
    released = Formats(2, {"api enum Order": 2, "api variant Order::Stop": 1})
    changes = Formats.of_sources(2, tmp_path).changes(released)
    assert [" ".join(change.split()[:3]) for change in changes] == changed
