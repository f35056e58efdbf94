"""Limits, sandboxes and the protection of the node, under the packaged unit."""

import re
from collections.abc import Iterator

import jobs
import pytest
from machine import Machine

BUSYBOX_IMAGE = """
cd "$(mktemp -d)"
mkdir -p root/bin
cp /bin/busybox root/bin/
for name in sh cat; do ln -s busybox root/bin/$name; done
tar -cf layer.tar -C root .
digest=$(sha256sum layer.tar | cut -d' ' -f1)
echo '{"architecture": "amd64", "os": "linux", "rootfs": {"type": "layers", "diff_ids": ["sha256:'$digest'"]}}' > c.json
echo '[{"Config": "c.json", "RepoTags": ["busybox:latest"], "Layers": ["layer.tar"]}]' > manifest.json
tar -c manifest.json c.json layer.tar | quorla image import -
"""


def test_limits_are_enforced(node: Machine) -> None:
    jobs.check_limits(node)


def test_reload_works_while_a_job_runs(node: Machine) -> None:
    process = node.unit("MainPID")
    job = jobs.running(node, "-- sleep 3600")
    node.run("systemctl reload quorla")
    assert node.json(f"job info {job}")["state"] == "running"
    assert node.unit("MainPID") == process
    node.run(f"quorla job cancel {job}")


def test_a_killed_node_leaves_no_process_and_returns_with_limits(node: Machine) -> None:
    jobs.require_limits(node)
    process = node.unit("MainPID")
    job = jobs.running(node, "--memory-limit 64MiB --restart never -- sleep 3601")
    node.run(f"kill -KILL {process}")
    node.until(f"[ $(systemctl show --value -p MainPID quorla) != {process} ] && systemctl is-active quorla")
    node.run(f"quorla job cancel {job}; ! pgrep --full '^sleep 3601'")
    node.run("quorla job run --memory-limit 64MiB -- true")


def test_the_kernel_would_kill_jobs_before_the_node(node: Machine) -> None:
    assert int(node.run(f"cat /proc/{node.unit('MainPID')}/oom_score_adj")) < 0
    for flags in ["", "--sandbox"]:
        assert int(node.run(f"quorla job run {flags} -- cat /proc/self/oom_score_adj")) >= 0


def test_java_in_a_sandbox_sizes_its_heap_for_its_limit(node: Machine) -> None:
    jobs.require_limits(node)
    flags = node.run("quorla job run --memory-limit 512MiB --sandbox -- java -XX:+PrintFlagsFinal -version")
    (heap,) = re.findall(r" MaxHeapSize += (\d+)", flags)
    assert int(heap) < 512 << 20


def test_java_without_limits_sizes_itself_for_those_of_the_unit(machine: Machine) -> None:
    machine.create_node("[Service]\nMemoryMax=1G\nCPUQuota=150%")
    for flags in ["", "--sandbox"]:
        settings = machine.run(f"quorla job run {flags} -- java -XX:+PrintFlagsFinal -version")
        (heap,) = re.findall(r" MaxHeapSize += (\d+)", settings)
        assert int(heap) <= 256 << 20
    machine.run(BUSYBOX_IMAGE)
    assert machine.run("quorla job run --image busybox -- cat /sys/fs/cgroup/cpu.max") == "150000 100000"


def test_sandboxes_and_images_see_their_cgroup_and_cannot_change_it(node: Machine) -> None:
    jobs.require_limits(node)
    node.run(BUSYBOX_IMAGE)
    script = "cat /sys/fs/cgroup/memory.max; echo max > /sys/fs/cgroup/memory.max"
    for flags in ["--sandbox", "--image busybox"]:
        ran = node.attempt(f"quorla job run --memory-limit 64MiB {flags} -- sh -c '{script}'")
        assert ran.stdout.strip() == str(64 << 20)
        assert "Read-only file system" in ran.stderr


@pytest.mark.parametrize("flags", ["", "--seccomp", "--image busybox"])
def test_a_command_joins_the_cgroup_of_its_job_and_ends_with_it(node: Machine, flags: str) -> None:
    jobs.require_limits(node)
    node.run(BUSYBOX_IMAGE)
    job = jobs.running(node, f"--memory-limit 64MiB {flags} -- sh -c 'while :; do :; done'")
    script = 'read line < /proc/self/cgroup; cat "/sys/fs/cgroup${line#0::}/memory.max"'
    assert node.run(f"quorla job exec {job} -- sh -c '{script}'") == str(64 << 20)
    greedy = "a=a; while :; do a=$a$a; done"
    assert node.attempt(f"quorla job exec {job} -- sh -c '{greedy}'").returncode == 137
    node.attempt(f"quorla job wait {job}")
    assert jobs.outcomes(node.json(f"job info {job}")) == ["oom"]


def test_a_filtered_sandbox_has_default_limits_and_runs_java(node: Machine) -> None:
    jobs.require_limits(node)
    read = "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/pids.max"
    memory, processes = map(int, node.run(f"quorla job run --seccomp -- {read}").split())
    assert (memory <= 3 << 29, processes) == (True, 4096 + 3), "at most half of the machine's 3 GiB"
    assert node.run(f"quorla job run --seccomp --memory-limit 2GiB -- {read}").split()[0] == str(2 << 30)
    flags = node.run("quorla job run --seccomp -- java -XX:+PrintFlagsFinal -version")
    (heap,) = re.findall(r" MaxHeapSize += (\d+)", flags)
    assert int(heap) < memory
    assert jobs.outcomes(jobs.beside_a_neighbour(node, f"--seccomp -- {jobs.GREEDY}")) == ["oom"]


def test_a_greedy_job_fails_alone(node: Machine) -> None:
    assert jobs.outcomes(jobs.beside_a_neighbour(node, f"-- {jobs.GREEDY}")) == ["oom"]


def test_a_fork_bomb_fails_alone(node: Machine) -> None:
    bomb = "bash -c 'f() { f | f & }; f 2> /dev/null; read -t 600 <> <(:)'"
    job = jobs.beside_a_neighbour(node, f"--attempt-timeout 45s --kill-signal kill -- {bomb}")
    assert job["state"] in ["failed", "deadline_exceeded"]
    assert job["attempts_total"] == 1
    node.run("quorla job run -- true")


def test_a_greedy_job_fails_alone_in_a_unit_with_little_memory(machine: Machine) -> None:
    machine.create_node("[Service]\nMemoryMax=1G")
    assert jobs.outcomes(jobs.beside_a_neighbour(machine, f"-- {jobs.GREEDY}")) == ["oom"]


@pytest.fixture
def with_cgroup_v1(machine: Machine) -> Iterator[Machine]:
    machine.run("sync")
    machine.vm("cut")
    machine.vm("boot", "systemd.unified_cgroup_hierarchy=0")
    yield machine
    machine.vm("cut")
    machine.vm("boot")


@pytest.mark.debian(12)
def test_a_greedy_job_fails_alone_with_cgroup_v1(with_cgroup_v1: Machine) -> None:
    with_cgroup_v1.create_node()
    jobs.require_limits(with_cgroup_v1, version=1)
    assert jobs.outcomes(jobs.beside_a_neighbour(with_cgroup_v1, f"-- {jobs.GREEDY}")) == ["oom"]
    pipeline = "--memory-limit 32MiB -- sh -c 'tail /dev/zero | wc -l'"
    assert jobs.outcomes(jobs.ended(with_cgroup_v1, pipeline)) == ["oom"]
