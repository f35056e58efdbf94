"""The command line and the library skip what git ignores, and never misread an ignore file silently."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import ignored
import pytest
from cluster import PROGRAM

import quorla
from quorla.testing import DevCluster

pytestmark = pytest.mark.needs("git")


@pytest.fixture(scope="module")
def cluster() -> Iterator[DevCluster]:
    with DevCluster(program=PROGRAM) as real:
        yield real


@pytest.fixture(scope="module")
def cases(tmp_path_factory: pytest.TempPathFactory) -> list[ignored.Case]:
    return ignored.cases(tmp_path_factory.mktemp("ignored"))


def faults(case: ignored.Case, files: quorla.Files | None, said: str) -> list[str]:
    sent = {file.path for file in files.glob() if not file.path.endswith("ignore")} if files is not None else None
    if sent is not None and case.sent is not None and sent != set(case.sent):
        return [f"{case.directory} differs in {sorted(sent ^ set(case.sent))[:10]}"]
    is_right = (sent is None) == (case.sent is None) and case.said in said
    return [] if is_right else [f"{case.directory} should say {case.said!r}, but says {said!r}"]


def test_the_command_line_sends_what_it_should(cluster: DevCluster, cases: list[ignored.Case]) -> None:
    found = []
    for case in cases:
        command = [cluster.program, "file", "put", case.directory, "-o", "id"]
        ran = subprocess.run(command, env=cluster.env, capture_output=True, text=True, check=False)
        found += faults(case, cluster.get_files(ran.stdout.strip()) if ran.returncode == 0 else None, ran.stderr)
    assert not found, "\n".join(found)


def test_the_library_sends_what_it_should(
    cluster: DevCluster, cases: list[ignored.Case], caplog: pytest.LogCaptureFixture
) -> None:
    found = []
    for case in cases:
        caplog.clear()
        try:
            found += faults(case, cluster.put_files(case.directory), caplog.text)
        except quorla.Refused as refused:
            found += faults(case, None, str(refused))
    assert not found, "\n".join(found)


def test_the_global_rules_of_git_apply_without_a_setting_or_a_repository(cluster: DevCluster, tmp_path: Path) -> None:
    ignored.write(tmp_path, {".config/git/ignore": b"*.key", "app/a.key": b"", "app/run": b""})
    environment = {**cluster.env, "XDG_CONFIG_HOME": str(tmp_path / ".config"), "GIT_CONFIG_GLOBAL": os.devnull}
    command = [cluster.program, "file", "put", str(tmp_path / "app"), "-o", "id"]
    ran = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    with mock.patch.dict(os.environ, environment):
        files = cluster.put_files(tmp_path / "app")
    assert [file.path for file in files.glob()] == ["run"]
    assert ran.stdout.strip() == files.digest and "a.key (git's global rules)" in ran.stderr
