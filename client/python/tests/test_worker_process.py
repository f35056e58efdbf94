"""A worker in a process of its own, which is stopped, blocked, forked and killed."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from cluster import PATIENCE, Cluster
from working import eventually, offered

import quorla
from quorla.worker import _drain

WORKER = [sys.executable, "-B", str(Path(__file__).with_name("offered.py"))]


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as made:
        yield made


@pytest.fixture
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


@contextmanager
def process(cluster: Cluster, **variables: str) -> Iterator[subprocess.Popen[bytes]]:
    environment = {**cluster.environment(), "QUORLA_URL": cluster.url, "QUORLA_TOKEN": cluster.token, **variables}
    with subprocess.Popen(WORKER, env=environment) as worker:
        try:
            yield worker
            worker.terminate()
            worker.wait(PATIENCE)
        finally:
            worker.kill()


def as_job(client: quorla.Client, directory: Path, **options: Any) -> str:
    # It must not find another `quorla dev` of this machine.
    return client.submit(WORKER, env={"XDG_STATE_HOME": str(directory)}, **options)


def begun(client: quorla.Client, function: str, directory: Path) -> str:
    job = client.submit(quorla.call(function, str(directory)))
    eventually((directory / job).exists)
    return job


def test_a_function_that_returns_early_because_its_worker_ends_runs_again(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    with process(cluster, QUORLA_KILL_GRACE_MS="0"):
        job = begun(client, "rows", tmp_path)
    (tmp_path / "go").touch()
    with process(cluster):
        assert client.result(job, timeout=PATIENCE) == 60


def test_a_worker_that_is_a_job_lets_calls_finish_within_its_grace_period(
    client: quorla.Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    worker = as_job(client, tmp_path, kill_grace="5m")
    job = begun(client, "rows", tmp_path)
    client.cancel(worker)
    eventually(lambda: not offered(client))
    (tmp_path / "go").touch()
    assert client.result(job, timeout=PATIENCE) == 60
    assert client.wait(worker, PATIENCE)["attempts"][-1]["exit_code"] == 0
    monkeypatch.setenv("QUORLA_KILL_GRACE_MS", "300000")
    assert [_drain(None), _drain(5), _drain("1h")] == [298, 5, 298]
    assert "raise its --kill-grace" in caplog.text


def test_a_pool_of_processes_can_be_terminated(cluster: Cluster, client: quorla.Client) -> None:
    with process(cluster):
        assert client.call("pooled", timeout=PATIENCE) == "timed out"


def test_a_result_with_a_secret_fails_its_call(
    client: quorla.Client, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    client.set_secret("owner", "acme")
    assert "the secret owner is short" in caplog.text
    worker = as_job(client, tmp_path, secrets={"OWNER": "owner"})
    with pytest.raises(quorla.JobNotSucceeded, match="the result contains the value of a secret"):
        client.call("leaks", key="k", timeout=PATIENCE)
    assert client.call("prints_owner", timeout=PATIENCE) == ["invalid_request", "invalid_request", "***\n"]
    client.remove_secret("owner")
    assert "is still used by" in caplog.text
    client.cancel(worker)
    client.wait(worker, PATIENCE)


def test_work_is_kept_when_the_token_expires(cluster: Cluster, client: quorla.Client, tmp_path: Path) -> None:
    token = cluster.quorla("token", "create", "--role", "worker", "--expires", "8s").strip()
    with process(cluster, QUORLA_TOKEN=token, QUORLA_KILL_GRACE_MS="0") as worker:
        plain, durable = begun(client, "rows", tmp_path), begun(client, "then_step", tmp_path)
        eventually(lambda: not offered(client))
        (tmp_path / "go").touch()
        assert client.result(plain, timeout=PATIENCE) == 60
        assert worker.wait(PATIENCE) == 1
    with process(cluster):
        assert client.result(durable, timeout=PATIENCE) == 60, "a refused step is no failure of the function"


def test_a_call_that_holds_the_interpreter_lock_runs_once_and_the_helper_ends_with_the_worker(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    def is_helper(pid: str) -> bool:
        try:
            return Path(f"/proc/{pid}/cmdline").read_bytes().endswith(b"keeper.py\0%d\0" % worker.pid)
        except OSError:
            return False

    with process(cluster) as worker:
        assert client.call("locks", 13, timeout=PATIENCE) == 1
        (helper,) = filter(is_helper, os.listdir("/proc"))
        try:
            job = begun(client, "forks", tmp_path)
            worker.kill()
            eventually(lambda: not is_helper(helper))
        finally:
            (tmp_path / "go").touch()
    client.cancel(job)
