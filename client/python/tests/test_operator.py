"""What the command line tells an operator who takes access away, checks keys, or restores a backup."""

from __future__ import annotations

import json
import os
import pty
import re
import subprocess
from pathlib import Path

import pytest
from cluster import PATIENCE, PROGRAM, Cluster, tries

import quorla


def run(cluster: Cluster, line: str, *more: str | Path, token: str = "") -> subprocess.CompletedProcess[str]:
    environment = cluster.environment() | ({"QUORLA_TOKEN": token} if token else {})
    command = [PROGRAM, *line.split(), *map(str, more)]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False, timeout=PATIENCE)


def test_replace_copies_the_settings_and_fails_if_it_replaces_nothing() -> None:
    def settings(name: str) -> list[object]:
        tokens = json.loads(run(cluster, "token list --team pay -o json").stdout)
        (token,) = [token for token in tokens if token["name"] == name]
        days = round((token["until_ms"] - token["since_ms"]) / 86_400_000)
        return [token["role"], token["person"], token["limits"]["queues"], token["limits"]["live_jobs_max"], days]

    with Cluster() as cluster:
        cluster.quorla("team", "create", "pay")
        old = run(cluster, "token create --team pay --name lead --person ann --role viewer --expires 9d").stdout.strip()
        missed = run(cluster, "token create --name lead --replace")
        assert (missed.returncode, missed.stdout) == (3, "") and "add --team pay" in missed.stderr
        assert run(cluster, "token create --team pay --name new --replace").returncode == 3
        run(cluster, "token create --team pay --name lead --replace").check_returncode()
        assert run(cluster, "job list", token=old).returncode == 4
        assert settings("lead") == ["viewer", "ann", [], None, 9]

        run(cluster, "token create --team pay --name ci --queue a --live-jobs-max 5").check_returncode()
        run(cluster, "token create --team pay --name ci --replace --queue b --expires 2d").check_returncode()
        assert settings("ci") == ["client", None, ["b"], 5, 2]


def test_a_revocation_names_the_tokens_that_stay_valid() -> None:
    with Cluster() as cluster:
        carl = run(cluster, "token create --name desk --person carl --role admin").stdout.strip()
        cluster.quorla("token", "create", "--name", "laptop", "--person", "carl")
        run(cluster, "token create --name spare --person pat", token=carl).check_returncode()
        assert "that carl holds or has created stay valid: laptop, spare\n" in run(cluster, "token revoke desk").stderr
        assert "warning" not in run(cluster, "token revoke spare").stderr


def test_a_change_names_its_cluster_if_another_could_have_been_meant() -> None:
    with Cluster() as cluster:
        assert "this went to" not in run(cluster, "queue pause a").stderr
        run(cluster, f"login {cluster.token} --profile other").check_returncode()
        said = run(cluster, "queue pause b").stderr
        assert "quorla: this went to the cluster " in said and said.endswith("(profile dev)\n")
        for line in ["queue list", "queue pause c --profile other"]:
            assert "this went to" not in run(cluster, line).stderr


def test_a_list_on_a_terminal_says_that_it_leaves_out_other_teams() -> None:
    screen, device = pty.openpty()
    with Cluster() as cluster, os.fdopen(screen, "rb"), os.fdopen(device, "wb") as terminal:

        def said(line: str) -> bytes:
            command = [PROGRAM, *line.split()]
            environment = cluster.environment()
            return subprocess.run(command, env=environment, stdout=terminal, stderr=subprocess.PIPE, check=True).stderr

        assert b"--team" not in said("definition list")
        cluster.quorla("team", "create", "pay")
        for noun in ("definition", "secret", "service"):
            assert b"add --team" in said(f"{noun} list")
            assert b"add --team" not in said(f"{noun} list --team pay")


def key_file(path: Path, mode: int) -> Path:
    path.write_text("5a" * 32)
    path.chmod(mode)
    return path


def configuration(directory: Path, more: str = "") -> Path:
    """Of a node that never starts."""
    node = (
        f'[node]\nname = "n9"\ndata_dir = "{directory}/n9/data"\nbind = "127.0.0.1:0"\n[http]\nbind = "127.0.0.1:0"\n'
    )
    (directory / "cluster.toml").write_text(node + more)
    return directory / "cluster.toml"


def test_a_drill_and_a_refused_restore_name_the_wrapping_key(tmp_path: Path) -> None:
    target, wrong = tmp_path / "backups", key_file(tmp_path / "wrong.key", 0o600)
    with Cluster() as cluster:
        cluster.quorla("backup", "create", str(target))
        [needed] = re.findall(r"wrapping-\w+\.key", run(cluster, "backup drill", target).stderr)
        refused = run(cluster, "backup restore", target, "--config", configuration(tmp_path), "--wrapping-key", wrong)
        assert refused.returncode == 1 and f"it needs the wrapping key {needed}" in refused.stderr


def test_validate_and_doctor_read_the_key_files(tmp_path: Path) -> None:
    config = configuration(tmp_path, f'[backup]\nkey = "{tmp_path}/a.key"\n[encryption]\nkey = "{tmp_path}/b.key"\n')
    for mode, faults in [(0o644, 2), (0o600, 0)]:
        for name in ("a.key", "b.key"):
            key_file(tmp_path / name, mode)
        validate = [PROGRAM, "config", "validate", str(config)]
        assert subprocess.run(validate, capture_output=True, check=True).stderr.count(b"chmod 600") == faults
        doctor = [PROGRAM, "doctor", "--offline", "--config", str(config)]
        assert subprocess.run(doctor, capture_output=True, check=False).stdout.count(b"key file\tPROBLEM") == faults


def test_an_item_never_becomes_code_in_the_script_of_an_array(tmp_path: Path) -> None:
    (tmp_path / "items").write_text("plain\n$(echo code)\n")
    with Cluster() as cluster:
        refused = run(cluster, "array submit --from-file", tmp_path / "items", "--", "sh", "-c", "echo {}")
        assert refused.returncode == 2 and "item 2 has a space" in refused.stderr and '"$1"' in refused.stderr
        with quorla.Client(cluster.url, cluster.token) as client, pytest.raises(quorla.Refused, match="item 2 has a"):
            client.submit_array(["sh", "-c", "echo {}"], ["plain", "two words"])


def test_a_revocation_stops_the_work_of_a_token_until_it_is_transferred(tmp_path: Path) -> None:
    with Cluster() as cluster:
        cluster.quorla("token", "create", "--name", "ops")
        old = run(cluster, "token create --name carl").stdout.strip()
        (tmp_path / "key").write_text("open-sesame")
        cluster.quorla("secret", "set", "key", "--file", str(tmp_path / "key"))
        (tmp_path / "yearly.toml").write_text('name = "yearly"\ncommand = ["true"]\non = { every = "300d" }\n')
        run(cluster, f"apply {tmp_path}/yearly.toml", token=old).check_returncode()
        script = f"cd {tmp_path}; echo $QUORLA_JOB_TOKEN > new; mv new token; exec sleep 600"
        run(cluster, "job submit --name held -- sh -c", script, token=old).check_returncode()
        assert any((tmp_path / "token").exists() for _ in tries())
        of_job = (tmp_path / "token").read_text().strip()
        run(cluster, "queue pause later").check_returncode()
        run(cluster, "job submit --name late --queue later --secret KEY=key -- true", token=old).check_returncode()

        # The work stays with the token that is replaced, and is found by its name.
        run(cluster, "token create --name carl --replace").check_returncode()
        work = json.loads(run(cluster, "token revoke carl --dry-run -o json").stdout)
        assert (work["jobs"]["count"], work["triggers"]["names"]) == (2, ["yearly"])
        assert run(cluster, "job submit -- true", token=of_job).returncode == 0

        assert "definitions of carl will be paused: yearly" in run(cluster, "token revoke carl --yes").stderr
        assert "this job is revoked" in run(cluster, "job submit -- true", token=of_job).stderr
        assert "its token carl is revoked" in run(cluster, "definition info yearly -o json").stdout
        run(cluster, "queue resume later").check_returncode()
        assert run(cluster, "job wait late").returncode != 0
        assert "gets no secrets" in run(cluster, "job info late -o json").stdout

        run(cluster, "token revoke carl --transfer-to ops").check_returncode()
        assert run(cluster, "job submit -- true", token=of_job).returncode == 0
        assert "revoked" not in run(cluster, "definition info yearly -o json").stdout
        assert "(held)" in run(cluster, "token revoke ops --dry-run").stderr
