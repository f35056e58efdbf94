"""A list of allowed hosts under the packaged unit, with the limits of cgroup v2."""

import jobs
from machine import Machine

ALLOWED = "127.0.0.2:8000"
PRIVATE = "127.0.0.3:8000"
UNLISTED = "127.0.0.4:8000"
LIMITS = "--memory-limit 128MiB --process-limit 1"
"""The sandbox's own processes and threads don't count."""


def test_a_limited_sandbox_reaches_only_its_hosts_and_its_steps(machine: Machine) -> None:
    machine.create_node("[Service]\nEnvironment=QUORLA__PROXY__ALLOWED_RANGES=127.0.0.2")
    jobs.require_limits(machine)
    machine.write("/srv/test/site/index.html", "hello")
    machine.run("systemd-run --unit test-site python3 -m http.server --directory /srv/test/site 8000")
    machine.until(f"curl --silent --fail {ALLOWED}")
    network = f"--network {ALLOWED},{PRIVATE}"
    for tunnel in ["", "--proxytunnel"]:
        assert machine.run(f"quorla job run {network} {LIMITS} -- curl --silent {tunnel} {ALLOWED}") == "hello"
    assert machine.run(f"quorla job run {network} -- quorla step fetch -- curl --silent {ALLOWED}") == "hello"
    assert machine.attempt(f"quorla job run {network} -- curl --noproxy '*' {ALLOWED}").returncode == 7

    (attempt,) = jobs.ended(machine, f"{network} -- curl {PRIVATE} {UNLISTED}")["attempts"]
    assert [refused["reason"] for refused in attempt["network"]["refused"]] == ["private_address", "not_listed"]
    machine.run("systemctl stop test-site")
