"""Nodes that are not root's service: those of a service account, and those that people start in their logins."""

import jobs
import manual
import pytest
from machine import CONFIG, Machine

KEY = "/var/lib/quorla/keys/node.key"
IN_BACKGROUND = "setsid --fork {} < /dev/null > /srv/test/log 2>&1"


@pytest.mark.parametrize("user_of_jobs", ["nobody", "quorla"])
def test_a_service_account_runs_the_node_as_the_manual_says(machine: Machine, user_of_jobs: str) -> None:
    add_user, capable, plain, sandbox_all = manual.blocks("reference/operations.md", "Run a node without root")
    machine.run(f"""id quorla || {add_user}; printf '[log]\\nfile = "/var/log/quorla/node.log"\\n' >> {CONFIG}""")
    machine.create_node(capable if user_of_jobs == "nobody" else plain)
    assert machine.run(f"ps -o user= -p {machine.unit('MainPID')}") == "quorla"
    assert machine.run("quorla job run -- id -un") == user_of_jobs
    assert machine.run("quorla job run -- grep CapPrm /proc/self/status").split()[1] == 16 * "0"
    assert int(machine.run("quorla job run -- cat /proc/self/oom_score_adj")) >= 0
    jobs.check_limits(machine)
    if user_of_jobs == "quorla":
        machine.run(sandbox_all)
    assert machine.run("quorla job run --sandbox --memory-limit 64MiB -- echo hi") == "hi"
    assert machine.attempt(f"quorla job run -- cat {KEY}").returncode == 1
    machine.run("systemctl reload quorla")


def start_dev(machine: Machine, flags: str, user: str) -> None:
    machine.run(IN_BACKGROUND.format(f"quorla dev {flags}"), user)
    machine.until("grep 'Ctrl-C stops it' /srv/test/log")


def test_dev_of_an_ordinary_user_has_sandboxes_and_limits(machine: Machine) -> None:
    start_dev(machine, "", "ann")
    assert machine.run("quorla job run --sandbox -- echo hi", "ann") == "hi"
    jobs.check_limits(machine, "ann")
    machine.run("pkill --signal TERM --full '^quorla dev'", "ann")
    machine.until("! pgrep --exact quorla")


def test_a_greedy_job_fails_alone_in_dev_of_an_ordinary_user(machine: Machine) -> None:
    start_dev(machine, "", "ann")
    jobs.require_limits(machine, "ann")
    assert jobs.outcomes(jobs.ended(machine, f"-- {jobs.GREEDY}", "ann")) == ["oom"]
    machine.run("quorla job run -- true", "ann")


def test_a_node_without_the_unit_has_the_driver_make_its_device_files(machine: Machine) -> None:
    machine.write("/usr/local/bin/nvidia-smi", "#!/bin/sh\nmknod -m 666 /dev/nvidia0 c 1 3")
    try:
        machine.run("chmod +x /usr/local/bin/nvidia-smi")
        start_dev(machine, "", "root")
        assert machine.json("node list")[0]["counted_resources"] == {"gpu": 1}
        jobs.require_limits(machine)
    finally:
        machine.run("rm -f /usr/local/bin/nvidia-smi /dev/nvidia0")


def test_dev_of_root_runs_jobs_as_nobody(machine: Machine) -> None:
    start_dev(machine, "--data-dir /srv/test/dev --set resources.run_as_default=nobody", "root")
    script = 'id -un; cat "$PWD/hostname"'
    assert machine.run(f"quorla job run --files /etc/hostname -- sh -c '{script}'").split() == ["nobody", "box"]
    assert "Permission denied" in machine.attempt("quorla job run -- cat /srv/test/dev/n1/keys/node.key").stderr


def test_a_node_that_root_starts_by_hand_keeps_jobs_and_teams_apart(machine: Machine) -> None:
    token = machine.run(f"quorla cluster init -o id --config {CONFIG}")
    machine.run(IN_BACKGROUND.format(f"quorla node start --config {CONFIG}"))
    machine.until(f"quorla login {token}")
    assert machine.run("quorla job run -- id -un") == "nobody"
    assert machine.attempt(f"quorla job run -- cat {KEY}").returncode == 1

    jobs.running(machine, "-- sh -c 'touch /tmp/left /dev/shm/left; exec sleep 987'")
    machine.until("pgrep --full --exact 'sleep 987'")
    process = machine.run("pgrep --full --exact 'sleep 987'")
    directory = machine.run(f"readlink /proc/{process}/cwd")
    for command in [f"cat /proc/{process}/environ", f"ls {directory}", "cat /tmp/left", "cat /dev/shm/left"]:
        assert machine.attempt(f"quorla job run -- {command}").returncode in (1, 2), command

    server = 'name = "web"\ncommand = ["sh", "-c", "exec python3 -m http.server $PORT"]\ninstances = 1'
    machine.write("/srv/test/web.toml", server)
    machine.run("quorla team create red; quorla team create blue; quorla apply --team red /srv/test/web.toml")
    machine.until("pgrep --full '^python3 -m http.server'")
    port = machine.run("pgrep --list-full --full '^python3 -m http.server'").split()[-1]
    connect = f"bash -c ': <> /dev/tcp/127.0.0.1/{port}'"
    machine.until(f"quorla job run --team red -- {connect}")
    assert "Connection refused" in machine.attempt(f"quorla job run --team blue -- {connect}").stderr


def test_a_node_leaves_a_cgroup_with_other_processes_unchanged(machine: Machine) -> None:
    token = machine.run(f"quorla cluster init -o id --config {CONFIG}")
    # A scope with a shell in it, like that of a login; the tests' own login would stay damaged after a failure.
    shell = f"sh -c 'quorla node start --config {CONFIG}; true'"
    machine.run(IN_BACKGROUND.format(f"systemd-run --scope --unit test-login -p CPUWeight=100 {shell}"))
    machine.until(f"quorla login {token}")
    machine.run("quorla job run -- true")
    assert "has other processes" in machine.attempt(f"quorla doctor --config {CONFIG}").stdout
    files = "cgroup.type cgroup.subtree_control"
    assert machine.run(f"cd /sys/fs/cgroup/system.slice/test-login.scope; cat {files}; find * -type d") == "domain"
