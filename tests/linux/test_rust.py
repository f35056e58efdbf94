"""The Rust tests of limits and sandboxes. Without the source tree, a test that would be left out fails."""

import pytest
from machine import Machine

# The tests need the glibc of the machine that has compiled them, which may be newer than that of Debian 12.
pytestmark = [pytest.mark.rust, pytest.mark.debian(13)]

# Their nodes share a cgroup with the test, and only the root cgroup can have both processes and limited children.
IN_THE_ROOT_CGROUP = """
echo +cpu +memory +pids > /sys/fs/cgroup/cgroup.subtree_control
echo $$ > /sys/fs/cgroup/cgroup.procs
export QUORLA_TESTS_PROGRAM=/usr/bin/quorla
"""

# The path is that of the machine that has compiled the tests. Below /tmp it would be in memory here.
DIRECTORY_ON_DISK = """
path=$(cat /srv/share/CARGO_TARGET_TMPDIR)
mkdir -p "$path" /var/tmp/cargo
mountpoint --quiet "$path" || mount --bind /var/tmp/cargo "$path"
"""


@pytest.mark.parametrize(
    ("crate", "prefix"),
    [
        ("processes", "process::groups::"),
        ("processes", "process::limits::"),
        ("processes", "process::reserve::"),
        ("processes", "process::users::"),
        ("tests", "cluster::limits::"),
        ("tests", "cluster::sandboxes::"),
    ],
)
def test_rust_tests_pass(machine: Machine, crate: str, prefix: str) -> None:
    names = machine.run(f"/srv/share/{crate} --list --format terse {prefix}").replace(": test", "").split()
    assert names
    machine.run(DIRECTORY_ON_DISK)
    runs = {name: machine.attempt(f"{IN_THE_ROOT_CGROUP}/srv/share/{crate} --exact {name}") for name in names}
    assert [name for name, run in runs.items() if run.returncode != 0] == []


def test_the_benchmark_of_sandboxes_measures_a_list_of_hosts_and_the_proxy(machine: Machine) -> None:
    """The machine may be emulated, so its figures are only printed."""
    bench = "/srv/share/quorla-bench sandbox --program /usr/bin/quorla --nodes 1 --rounds 10 --download 32 -o json"
    figures = machine.attempt(f"systemd-run --quiet --pipe --property Delegate=yes {bench}").stdout
    assert "hosts_added_ms" in figures and "download_tunnel_ratio" in figures
