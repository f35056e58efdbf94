"""`quorla apply --watch` with the project of `quorla init`, as a developer uses it."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from cluster import PATIENCE, PROGRAM, tries

from quorla.testing import DevCluster

WAITING = "waiting for changes"


@pytest.mark.slow
def test_each_change_is_deployed_and_no_mistake_ends_the_watch(tmp_path: Path) -> None:
    project = tmp_path / "shop"
    worker, service, overlay, log = (project / name for name in ["worker.py", "service.toml", "dev/1.toml", "log"])
    seen = 0

    def printed(end: str = WAITING) -> str:
        """The new output, once it contains this text."""
        nonlocal seen
        assert any(end in log.read_text()[seen:] for _ in tries()), log.read_text()
        text = log.read_text()[seen:]
        seen += text.index(end) + len(end)
        return text

    def edit(path: Path, old: str, new: str) -> None:
        """Replaces the file, as editors do."""
        temporary = path.with_name(f"{path.name}~")
        temporary.write_text(path.read_text().replace(old, new))
        temporary.replace(path)

    with DevCluster(program=PROGRAM) as cluster:
        cluster.quorla("init", "python", project)
        overlay.parent.mkdir()
        command = json.dumps([sys.executable, "-u", "worker.py"])
        overlay.write_text(f'command = {command}\nupdate.watch = "1h"\nbackoff = "10ms"')
        words = [PROGRAM, "apply", ".", "--overlay", "dev", "--watch"]
        # The log is among the files that are sent.
        with (
            log.open("w") as out,
            subprocess.Popen(words, cwd=project, env=cluster.env, stdout=out, stderr=out) as run,
        ):
            try:
                assert "done after" in printed()

                edit(worker, "costs {total}", "is charged {total}")
                assert "worker.py has changed" in printed()
                assert cluster.client.call("order", ["tea"]).endswith("is charged 4")

                edit(worker, "PRICES = ", "raise ValueError('no prices')\nPRICES = ")
                assert "ValueError: no prices" in printed()
                assert cluster.client.call("order", ["tea"]).endswith("is charged 4")

                edit(service, "instances =", "instanses =")
                assert "did you mean `instances`?" in printed()
                edit(worker, "raise ValueError('no prices')", "print('open again')")
                edit(service, "instanses =", "instances =")
                assert "done after" in printed()
                assert any("shop/2 | open again" in log.read_text() for _ in tries())

                for ignored in [".worker.py.swp", ".venv/lib"]:
                    (project / ignored).parent.mkdir(exist_ok=True)
                    (project / ignored).write_text("")
                edit(overlay, "backoff =", "instances = 1\nbackoff =")
                assert "done after" in printed()
                assert cluster.client.service("shop")["summary"]["wanted"] == 1
                assert log.read_text().count("has changed") == 5
            finally:
                run.send_signal(signal.SIGINT)
            assert run.wait(PATIENCE) == 0


def test_a_login_with_the_name_dev_keeps_the_canary(tmp_path: Path) -> None:
    service, log = tmp_path / "service.toml", tmp_path / "state" / "log"
    service.write_text('name = "web"\ncommand = ["sleep", "600"]\ninstances = 1\nupdate.watch = "1h"')
    with DevCluster(program=PROGRAM) as cluster:
        env = {**cluster.env, "XDG_STATE_HOME": str(log.parent)}
        subprocess.run([PROGRAM, "--profile", "dev", "login", cluster.token], env=env, check=True, timeout=PATIENCE)
        words = [PROGRAM, "apply", str(service), "--watch"]
        with log.open("w") as out, subprocess.Popen(words, env=env, stdout=out, stderr=out) as run:
            try:
                assert any("created" in log.read_text() for _ in tries()), log.read_text()
            finally:
                run.send_signal(signal.SIGINT)
        assert "to the profile dev; Ctrl-C" in log.read_text()
        assert "unchanged" in cluster.quorla("apply", service, "--dry-run")

        refused = subprocess.run([PROGRAM, "dev"], env=env, capture_output=True, check=False, timeout=PATIENCE)
        assert b"would replace your login" in refused.stderr
