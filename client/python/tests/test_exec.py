"""Commands inside running jobs, and real programs behind the filter of a sandbox."""

from __future__ import annotations

import asyncio
import errno
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster import PROGRAM, tries
from needs import require

import quorla
from quorla.testing import DevCluster

BYTES = bytes(range(256)) * 2_000
CALLS = r"""
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#define SHOW(name, call) printf("%s %d\n", name, (call) < 0 ? errno : 0)
void *nothing(void *it) { return it; }
int main(void) {
    pthread_t thread;
    SHOW("thread", -pthread_create(&thread, 0, nothing, 0));
    SHOW("tcp", socket(AF_INET, SOCK_STREAM, 0));
    SHOW("family", socket(AF_MAX + 1, SOCK_STREAM, 0));
    SHOW("clone3", syscall(SYS_clone3, 0, 0));
    SHOW("unshare", syscall(SYS_unshare, 0));
    SHOW("keyctl", syscall(SYS_keyctl, -1));
    SHOW("mbind", syscall(SYS_mbind, 0, 0, 0, 0, 0, 0));
    SHOW("io_uring", syscall(SYS_io_uring_setup, 0, 0));
}
"""

worker = quorla.Worker()


@worker.function()
def counts(_: None, job: quorla.Job) -> list[str]:
    box = job.start(["sleep", "1000"])
    once = job.step("add", lambda: job.exec(box, ["sh", "-c", "echo step >> log; cat log"]).stdout)
    job.exec(box, ["sh", "-c", "cat >> log"], stdin="plain\n")
    job.ask("Go on?")
    return [once, job.exec(box, ["cat", "log"]).stdout, box]


@worker.function()
async def in_sandbox(_: None, job: quorla.AsyncJob) -> list[str]:
    box = await job.start(["sleep", "1000"], network="none", seccomp=True)
    await job.exec(box, ["sh", "-c", "echo kept > /tmp/note"])
    return [ran.stdout for ran in await asyncio.gather(job.exec(box, ["cat", "/tmp/note"]), job.exec(box, ["pwd"]))]


@pytest.fixture(scope="module")
def cluster() -> Iterator[DevCluster]:
    with DevCluster(program=PROGRAM) as started, started.serve(worker):
        yield started


@pytest.fixture
def job(cluster: DevCluster) -> Iterator[str]:
    job = cluster.client.submit(["sleep", "1000"])
    yield job
    cluster.client.cancel(job)


def test_a_command_gets_its_input_and_returns_its_output_and_end(cluster: DevCluster, job: str) -> None:
    client = cluster.client
    ran = client.exec(job, ["sh", "-c", "cat; echo $A é >&2; exit 3"], stdin=BYTES, env={"A": "a"})
    assert (ran.stdout_bytes == BYTES, ran.stderr, ran.exit_code, ran.reason) == (True, "a é\n", 3, None)
    assert client.exec(job, ["sleep", "1000"], timeout=0.05).exit_code == 124
    assert client.exec(job, ["sh", "-c", "stty size; cat"], tty=(100, 30)).stdout == "30 100\r\n"
    with pytest.raises(quorla.Refused, match="printed more than"):
        client.exec(job, ["yes", "y" * 1000])
    with pytest.raises(quorla.Refused, match="workdir"):
        client.exec(job, ["ls"], workdir="/")  # type: ignore[call-arg]
    shell = client.open_exec(job, ["sh"])
    shell.write("echo one\n")
    assert shell.read().stdout == "one\n"
    assert shell.collect("echo two").stdout == "two\n"


def test_one_task_writes_while_another_reads_and_a_cancel_stops_the_command(cluster: DevCluster, job: str) -> None:
    async def use() -> None:
        client = quorla.AsyncClient(cluster.url, cluster.token)
        cat = await client.open_exec(job, ["cat"])
        writing, pieces = asyncio.ensure_future(cat.write(BYTES, end=True)), [await cat.read()]
        while pieces[-1].exit_code is None:
            pieces.append(await cat.read())
        await writing
        assert b"".join(piece.stdout_bytes for piece in pieces) == BYTES
        polite = await client.open_exec(job, ["sh", "-c", "trap 'touch stopped' TERM; echo up; sleep 1000"])
        await polite.read()
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(polite.collect(), 0.05)
        await client.close()

    asyncio.run(use())
    assert any(cluster.client.exec(job, ["test", "-e", "stopped"]).exit_code == 0 for _ in tries())


def test_a_function_that_begins_again_finds_its_step_and_repeats_unrecorded_commands(cluster: DevCluster) -> None:
    client = cluster.client
    call = client.submit(quorla.call(counts))
    assert any(client.info(call).get("phase") == "waiting" for _ in tries())
    client.answer(call, "yes")
    once, log, box = client.result(call)
    assert (once, log) == ("step\n", "step\nplain\nplain\n")
    assert client.info(box)["state"] == "cancelled"


@pytest.mark.needs("sandbox")
def test_a_function_keeps_one_sandbox(cluster: DevCluster) -> None:
    assert cluster.client.call(in_sandbox) == ["kept\n", "/work\n"]


@pytest.mark.needs("sandbox")
def test_a_sandboxed_job_enters_its_own_steps_and_no_others(cluster: DevCluster, job: str) -> None:
    require("curl")
    script = f"""
        post() {{ curl -s -H "authorization: Bearer $QUORLA_JOB_TOKEN" --json "$2" "$QUORLA_JOB_URL/v1/jobs/$1"; }}
        step='{{"fence": '$QUORLA_FENCE', "timeout_ms": 0, "job": {{"command": ["sleep", "1000"]}}}}'
        step=$(post $QUORLA_JOB_ID/steps "$step" | cut -d'"' -f6)
        for job in $step $QUORLA_JOB_ID {job}; do quorla job exec $job -- true; echo $?; done
    """
    assert cluster.quorla("job", "run", "--sandbox", "--", "sh", "-c", script).split() == ["0", "125", "125"]


@pytest.mark.needs("sandbox")
def test_the_filter_refuses_what_container_engines_do_and_programs_work(cluster: DevCluster, tmp_path: Path) -> None:
    (tmp_path / "calls.c").write_text(CALLS)
    client = cluster.client
    filtered, plain = (
        client.submit(["sleep", "1000"], sandbox=True, seccomp=on, files=tmp_path) for on in (True, False)
    )
    seen = []
    for job in (filtered, plain):
        ran = client.exec(job, ["sh", "-c", "cc -pthread calls.c && ./a.out"])
        assert ran.exit_code == 0, ran.stderr
        seen.append({name: int(code) for name, code in map(str.split, ran.stdout.splitlines())})
    refused = dict.fromkeys(["family", "unshare", "keyctl", "mbind", "io_uring"], errno.EPERM)
    assert seen[0] == {"thread": 0, "tcp": 0, "clone3": errno.ENOSYS, **refused}
    assert (seen[1]["family"], seen[1]["unshare"]) == (errno.EAFNOSUPPORT, 0)
    programs = {
        "git": "git init -q . && git add . && git -c user.name=a -c user.email=b commit -qm 42 && git log --format=%s",
        "python3": "python3 -c 'import multiprocessing as m; print(*m.Pool(2).map(abs, [-42]))'",
        "node": """node -e 'fs.promises.stat(".").then(() => child_process.execSync("echo 42", {stdio: "inherit"}))'""",
    }
    # A sandbox has only the programs in /usr. tests/linux runs Java too.
    there = [name for name in programs if client.exec(plain, ["sh", "-c", f"command -v {name}"]).exit_code == 0]
    printed = {name: client.exec(filtered, ["sh", "-c", programs[name]]) for name in there}
    assert there and all(ran.stdout == "42\n" for ran in printed.values()), printed
    assert json.loads(cluster.quorla("job", "info", filtered, "-o", "json"))["terms"]["seccomp"] is True
    for job in (filtered, plain):
        client.cancel(job)
