"""Records a release in `tests/released/`: `record.py VERSION PROGRAM [PART...]`, which `make stored` runs.

The parts are `sources`, `killed` and `encrypted`. `tests/cluster/stored.rs` records the node that was stopped in order.
"""

from __future__ import annotations

import json
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from formats import Formats
from provider import Provider, Reply
from releases import STORED, Machine, Release
from sources import ROOT

COMMANDS = [
    ["queue list"],
    ["secret list", "definition list", "definition history nightly", "agent info chat/ann", "agent state chat/ann"],
    ["budget list", "cost --by label:customer", "team info blue", "file info project", "definition history web"],
    ["queue info sync", "event list"],
]
"""What shows the data besides the jobs, for each version of the formats."""
SHORT_LEASES = ["lease.ttl=5s", "lease.skew=500ms"]
"""The workload waits for workers that have crashed."""


def record_sources(release: Release) -> None:
    """The formats, the golden bytes and the sample configuration of the release's commit."""
    with tempfile.TemporaryDirectory() as name:
        sources = Path(name)
        release.extract(sources)
        Formats.of_sources(root=sources).write(release.folder / "formats.json")
        for crate in ("client", "ledger"):
            golden = sources / crate / "tests" / crate / "golden"
            shutil.copytree(golden, release.folder / "golden" / crate, ignore=shutil.ignore_patterns("*.rs"))
        # Keys that are commented out in the sample show their default.
        sample = re.sub(r"^# ([a-z_]+ = .*)", r"\1", (sources / "cluster.toml").read_text(), flags=re.MULTILINE)
    # An identity provider is refused unless it gives some role.
    sample = sample.replace("admins = []", 'admins = ["quorla-admins"]')
    (release.folder / "config").mkdir()
    (release.folder / "config/usual.toml").write_text(re.sub(r"^#.*\n", "", sample, flags=re.MULTILINE).lstrip())


def record_killed(release: Release, program: Path, is_encrypted: bool) -> None:
    """A node that is killed after the workload. Of a plain one, `reopened` is what the release itself makes of it."""
    with tempfile.TemporaryDirectory(prefix="quorla-") as name:
        here = Path(name)
        machine = Machine(here, program)
        kept = here / "kept"
        kept.mkdir()
        key = kept / "key"
        if is_encrypted:
            key.write_text("a" * 64 + "\n")
            key.chmod(0o600)
        settings = [f"encryption.key={key}"] if is_encrypted else []
        shown = fill(machine, release, settings, "erasure" if is_encrypted else "large_result")
        lines = ",\n".join(f"{json.dumps(command)}: {json.dumps(value)}" for command, value in shown.items())
        (kept / "shown.json").write_text(f"{{\n{lines}\n}}\n")
        (here / "effects").touch()
        subprocess.run(["cp", "--archive", "data", "keys", "peers.toml", "effects", kept], cwd=here, check=True)
        with machine.node(*settings):
            machine.show("queue", "list")
            if is_encrypted:
                machine.quorla("backup", "create", str(kept / "backup"), "--key", str(key))
        if not is_encrypted:
            (here / "data").rename(kept / "reopened")
        archive = release.folder / ("encrypted.tar.gz" if is_encrypted else "killed.tar.gz")
        names = sorted(path.name for path in kept.iterdir())
        subprocess.run(["tar", "--create", "--gzip", "--file", archive, *names], cwd=kept, check=True)


def fill(machine: Machine, release: Release, settings: list[str], extra: str) -> dict[str, Any]:
    """Runs the workload with the release's own library. Returns what commands have shown just before the kill."""
    work = machine.directory / "workload"
    work.mkdir()
    release.extract(work, "client/python/src")

    def workload(*parts: str) -> None:
        own = {"PYTHONPATH": str(work / "client/python/src"), "PROVIDER": provider.url}
        subprocess.run([STORED / "workload.sh", *parts], cwd=work, env=machine.environment | own, check=True)

    admin = machine.quorla("cluster", "init", "--config", str(machine.config))
    with Provider() as provider:
        mail = Reply(tools=[("send_mail", {"to": "ann", "text": "Order 7 has shipped."})])
        provider.script("gpt-4", "Hello.", "Hello.", Reply(tools=[("find_order", {"number": 7})]), mail)
        with machine.node(*settings, "retention.jobs=100", stop=signal.SIGKILL):
            machine.log_in(admin)
            workload("expiry", extra)
        with machine.node(*settings, *SHORT_LEASES, stop=signal.SIGKILL):
            workload(*(f"version_{number}" for number in range(1, release.formats_version + 1)))
            return show(machine, release)


def show(machine: Machine, release: Release) -> dict[str, Any]:
    """Commands, each with what it prints."""
    commands = [command for of_version in COMMANDS[: release.formats_version] for command in of_version]
    jobs = machine.show("job", "list", "--limit", "1000")["jobs"]
    commands += [f"job info {job['id']}" for job in jobs if job["name"] != "filler"]
    return {command: machine.show(*command.split()) for command in commands}


def main(version: str, program: str, *parts: str) -> None:
    release = Release(version)
    if not release.folder.joinpath("commit").exists():
        release.folder.mkdir(exist_ok=True)
        (release.folder / "commit").write_bytes(subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT))
    for part in parts or ("sources", "killed", "encrypted"):
        if part == "sources":
            record_sources(release)
        else:
            record_killed(release, Path(program), is_encrypted={"killed": False, "encrypted": True}[part])


if __name__ == "__main__":
    main(*sys.argv[1:])
