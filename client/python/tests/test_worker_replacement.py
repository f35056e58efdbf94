"""The processes of a worker: several of them, and new ones in place of those that hang, grow or die."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import threading
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from cluster import PATIENCE, Cluster
from working import eventually

import quorla
from quorla import program
from quorla.keeper import OTHERS_WAIT, is_hung

COMMAND = [sys.executable, "-B", str(Path(__file__).with_name("replaced.py"))]


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    """One for each test: a killed worker stays registered until its lease ends."""
    with Cluster() as made:
        yield made


@pytest.fixture
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


@contextmanager
def started(
    cluster: Cluster, directory: Path, token: str = "", *, is_service: bool = False, **options: Any
) -> Iterator[subprocess.Popen[str]]:
    environment = {**cluster.environment(), "QUORLA_URL": cluster.url, "QUORLA_TOKEN": token or cluster.token}
    if is_service:
        environment["QUORLA_SERVICE"] = "shop"
    command = [*COMMAND, json.dumps(options)]
    with subprocess.Popen(command, env=environment, cwd=directory, stderr=subprocess.PIPE, text=True) as worker:
        try:
            yield worker
        finally:
            (directory / "go").touch()
            worker.kill()


def ended(worker: subprocess.Popen[str], code: int = 0) -> str:
    """Its messages. They end only when all of its processes have ended."""
    _, messages = worker.communicate(timeout=PATIENCE)
    assert worker.returncode == code, messages
    return messages


def logged(worker: subprocess.Popen[str], words: str) -> str:
    """Waits for its next message with these words."""
    assert worker.stderr
    limit = threading.Timer(PATIENCE, worker.kill)
    limit.start()
    try:
        return next(line for line in worker.stderr if words in line)
    finally:
        limit.cancel()


def begun(client: quorla.Client, directory: Path, function: str, value: Any = None, **options: Any) -> str:
    job = client.submit(quorla.call(function, value, kill_grace=0.1, **options))
    eventually((directory / job).exists)
    return job


def open_pids(client: quorla.Client) -> set[int]:
    workers = [worker for worker in client.ask("GET", "/v1/workers") if not worker["closing"]]
    return {int(worker["name"].rpartition("-")[2].partition(".")[0]) for worker in workers}


@pytest.mark.parametrize("processes", [None, 1])
def test_a_hung_call_ends_with_its_process_after_the_other_calls(
    cluster: Cluster, client: quorla.Client, tmp_path: Path, processes: int | None
) -> None:
    with started(cluster, tmp_path, is_service=processes is None, processes=processes) as worker:
        first = client.call("life", timeout=PATIENCE)
        assert (int(first.split()[0]) == worker.pid) == (processes is None)
        other = begun(client, tmp_path, "waits")
        hung = begun(client, tmp_path, "hangs", "in a thread", timeout="2s", attempts=2, backoff=0.001)
        eventually(lambda: open_pids(client) - {int(first.split()[0])})
        assert client.call("life", timeout=PATIENCE) != first
        assert [attempt["outcome"] for attempt in client.info(hung)["attempts"]] == ["stopping"]
        (tmp_path / "go").touch()
        assert client.result(other, timeout=PATIENCE) == first
        assert client.result(hung, timeout=PATIENCE) != first
        assert client.info(hung)["attempts"][0]["outcome"] == "timed_out"
        assert any(b"about to hang" in one.data for one in client.follow(hung) if isinstance(one, quorla.Output))
        if processes is None:
            eventually(lambda: open_pids(client) == {worker.pid})
        worker.terminate()
        assert f"job {hung}: its function still runs after its grace period" in ended(worker)


def test_a_service_takes_calls_if_no_second_process_can_start(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    (tmp_path / "only one").touch()
    with started(cluster, tmp_path, is_service=True) as worker:
        other = begun(client, tmp_path, "waits")
        hung = begun(client, tmp_path, "hangs", "in a thread")
        client.cancel(hung)
        assert "it ended with exit code 1" in logged(worker, "takes calls until it is idle")
        first = client.call("life", timeout=PATIENCE)
        (tmp_path / "go").touch()
        assert client.result(other, timeout=PATIENCE) == first
        assert client.wait(hung, PATIENCE)["state"] == "cancelled"
        assert client.call("life", timeout=PATIENCE) != first
        worker.terminate()
        ended(worker)


def test_by_default_a_hung_call_ends_the_program_after_the_other_calls(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    with started(cluster, tmp_path) as worker:
        other = begun(client, tmp_path, "waits")
        hung = begun(client, tmp_path, "hangs", "in a thread")
        client.cancel(hung)
        assert "this program ends after its other calls" in logged(worker, "still runs after its grace period")
        eventually(lambda: not open_pids(client))
        assert client.info(hung)["state"] == "stopping"
        (tmp_path / "go").touch()
        ended(worker, 75)
        assert client.info(other)["state"] == "succeeded"
        assert client.wait(hung, PATIENCE)["state"] == "cancelled"


def test_a_program_continues_if_its_hung_call_returns_first(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    with started(cluster, tmp_path) as worker:
        other = begun(client, tmp_path, "waits")
        slow = begun(client, tmp_path, "waits", "late")
        client.cancel(slow)
        eventually(lambda: not open_pids(client))
        (tmp_path / "late").touch()
        assert client.wait(slow, PATIENCE)["state"] == "cancelled"
        (tmp_path / "go").touch()
        assert client.call("life", timeout=PATIENCE) == client.result(other, timeout=PATIENCE)
        client.cancel(begun(client, tmp_path, "blocks"))
        assert "is blocked, and is killed" in ended(worker, -signal.SIGKILL)


@pytest.mark.parametrize(("function", "value"), [("hangs", "with the lock"), ("blocks", None)])
def test_a_blocked_process_is_killed_after_a_cancel(
    cluster: Cluster, client: quorla.Client, tmp_path: Path, function: str, value: Any
) -> None:
    with started(cluster, tmp_path, processes=1) as worker:
        job = begun(client, tmp_path, function, value)
        client.cancel(job)
        assert client.wait(job, PATIENCE)["state"] == "cancelled"
        assert client.call("life", timeout=PATIENCE)
        worker.terminate()
        assert f"is blocked, and is killed with: {job}" in ended(worker)


def test_the_other_calls_of_a_blocked_process_delay_its_end() -> None:
    never = float("inf")
    assert not is_hung([], 0, 1000)
    assert not is_hung([never], 0, 1000)
    assert [is_hung([5, 7], 0, now) for now in (6, 7)] == [False, True]
    assert [is_hung([5, never], 0, OTHERS_WAIT + now) for now in (4, 5)] == [False, True]
    assert [is_hung([5, never], 100, OTHERS_WAIT + now) for now in (99, 100)] == [False, True]


def test_processes_share_the_calls_and_are_replaced(cluster: Cluster, client: quorla.Client, tmp_path: Path) -> None:
    with started(cluster, tmp_path, processes=2, slots=1, name="w", memory_max="150MiB") as worker:
        both = [begun(client, tmp_path, "waits") for _ in range(2)]
        (tmp_path / "go").touch()
        first = {int(client.result(job, timeout=PATIENCE).split()[0]) for job in both}
        assert len(first - {worker.pid}) == 2
        large = int(client.call("grows", timeout=PATIENCE).split()[0])
        eventually(lambda: len(open_pids(client) - {large}) == 2 and not Path(f"/proc/{large}").exists())
        (killed,) = first - {large}
        os.kill(killed, signal.SIGKILL)
        eventually(lambda: len(open_pids(client) - first) == 2)
        worker.kill()
        assert f"process {killed} of the worker has ended by signal 9" in ended(worker, -signal.SIGKILL)


def test_all_processes_finish_their_calls_when_the_worker_stops(
    cluster: Cluster, client: quorla.Client, tmp_path: Path
) -> None:
    with started(cluster, tmp_path, processes=2, slots=1) as worker:
        job = begun(client, tmp_path, "waits")
        client.call("stops", timeout=PATIENCE)
        eventually(lambda: not open_pids(client))
        (tmp_path / "go").touch()
        ended(worker)
        assert client.info(job)["state"] == "succeeded"


def test_a_worker_whose_processes_are_refused_raises_that(cluster: Cluster, tmp_path: Path) -> None:
    token = cluster.quorla("token", "create", "--role", "viewer").strip()
    with started(cluster, tmp_path, token, processes=2) as worker:
        assert ended(worker, 1).count("quorla.errors.Refused") == 1


def test_options_that_would_have_no_effect_are_refused() -> None:
    assert not program.is_main()
    with pytest.raises(RuntimeError, match="`processes` needs `run` in the main thread"):
        quorla.Worker(processes=2).run()
    with pytest.raises(RuntimeError, match="`memory_max` needs the option `processes`"):
        quorla.Worker(memory_max="1GiB").run()


RESTARTS = """
import os, sys
vars(sys).pop("orig_argv", None)  # As on Python 3.9.
print(sys.flags.optimize, sys.warnoptions, sys.argv)
sys.argv[1:] = ["changed"]
from quorla import program
if not os.path.exists("again"):
    os.mkdir("again")
    program.restart([])
"""


def test_a_program_restarts_with_the_command_that_started_it(tmp_path: Path) -> None:
    with zipfile.ZipFile(tmp_path / "app.pyz", "w") as archive:
        archive.writestr("__main__.py", RESTARTS)
    command = [sys.executable, "-B", "-O", "-W", "once", "app.pyz", "two words"]
    printed = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=PATIENCE)
    assert printed.splitlines() == ["1 ['once'] ['app.pyz', 'two words']"] * 2
