"""What the command line tells people on a terminal, and that pipes get the plain text."""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster import PATIENCE, PROGRAM, Cluster, tries


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as cluster:
        yield cluster


def printed(cluster: Cluster, *arguments: str, on_terminal: bool = True) -> str:
    """Both streams of a command, which may fail. Its output must fit the buffer of a terminal."""
    reader, writer = os.openpty() if on_terminal else os.pipe()
    env = {**cluster.environment(), "NO_COLOR": "1"}
    command = [PROGRAM, *arguments]
    subprocess.run(
        command, env=env, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer, check=False, timeout=PATIENCE
    )
    os.close(writer)
    text = b""
    # A closed terminal ends with an error.
    with open(reader, "rb", buffering=0) as stream, contextlib.suppress(OSError):
        while part := stream.read(4096):
            text += part
    return text.decode().replace("\r\n", "\n")


@pytest.mark.parametrize("script", ["printf tea", "printf tea >&2", "echo tea"])
def test_a_cached_run_says_so_in_a_line_of_its_own(cluster: Cluster, script: str) -> None:
    run = ["job", "run", "--cache", "1h", "--", "sh", "-c", script]
    assert "cached" not in printed(cluster, *run)
    assert "tea\nquorla: not run again: this is the cached result of job " in printed(cluster, *run)
    assert printed(cluster, *run, on_terminal=False).endswith("tea\n" if script == "echo tea" else "tea")


def test_models_have_no_next_run(cluster: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "models.toml"
    file.write_text(f'name = "models"\n[[models.small]]\nurl = "{cluster.url}/unused"\nmodel = "small"')
    assert printed(cluster, "apply", str(file)).splitlines()[1].split() == ["models", "1", "created", "none"]
    assert "requests to models" in printed(cluster, "definition", "list")
    for command in ["apply", str(file)], ["definition", "list"]:
        assert "\tnever: it has models" in cluster.quorla(*command)


def test_the_audit_shows_days(cluster: Cluster) -> None:
    cluster.quorla("token", "create", "--role", "viewer", "--name", "wall", "--expires", "90d")
    assert "role viewer; valid for 90d\n" in printed(cluster, "audit", "list", "--target", "wall")
    assert "valid for 7776000000 ms" in cluster.quorla("audit", "list", "--target", "wall")


def test_a_service_without_instances_waits_for_none(cluster: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "idle.toml"
    file.write_text('name = "idle"\ncommand = ["sleep", "600"]\ninstances = 0')
    assert "idle: version 1: no instance is wanted now" in printed(cluster, "apply", str(file), "--wait")


def test_a_step_in_the_workspace_of_its_job_is_told_so(cluster: Cluster) -> None:
    step = ["quorla", "step", "inner", "--workspace", "desk", "--", "true"]
    assert "uses the workspace desk itself" in printed(cluster, "job", "run", "--workspace", "desk", "--", *step)


def test_a_refused_spend_gets_no_advice_on_tokens(cluster: Cluster) -> None:
    assert "Spend less" in printed(cluster, "job", "run", "--budget", "0.1", "--", "quorla", "spend", "0.25")


def test_printing_a_screen_does_not_count_as_attached(cluster: Cluster) -> None:
    cluster.quorla("job", "submit", "--tty", "--name", "shell", "--", "sh", "-c", "echo tea; sleep 600")
    assert any("tea" in printed(cluster, "job", "attach", "shell") for _ in tries())
    assert '"viewers": []' in cluster.quorla("session", "list", "-o", "json")
    cluster.quorla("job", "cancel", "shell")
