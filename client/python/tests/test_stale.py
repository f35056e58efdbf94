"""What keeps results from being stale: the hash of a project's code (R160), and the times of files (R161)."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

import quorla
from quorla.files import times
from quorla.testing import Cluster

MAIN = """
import os, sys
sys.path.append(os.path.abspath("../shared"))
import helper, made, neighbour, quorla
from quorla.offer import offer_of

@quorla.Worker().function
def answer(value, job):
    return helper.ANSWER

if len(sys.argv) > 1:
    os.utime("helper.py", (0, __import__("time").time()))
print(offer_of(answer).description()["source"])
"""
PROJECT = {
    "app/main.py": MAIN,
    "app/pyproject.toml": "",
    "app/.gitignore": "*.log\nmade.py\n",
    "app/helper.py": "ANSWER = 1\n",
    "app/made.py": "",
    "app/later/lazy.py": "",
    "app/prompt.txt": "",
    "shared/neighbour.py": "",
}


def source(place: Path, changes: dict[str, str], *arguments: str) -> str:
    for path, content in {**PROJECT, **changes}.items():
        (place / path).parent.mkdir(parents=True, exist_ok=True)
        (place / path).write_text(content)
    command = [sys.executable, "main.py", *arguments]
    return subprocess.run(command, cwd=place / "app", check=True, capture_output=True, text=True).stdout.strip()


def test_the_hash_of_a_function_covers_its_project_wherever_that_is(tmp_path: Path) -> None:
    first = source(tmp_path / "first", {})
    assert first != "None"
    assert source(tmp_path / "copy", {"app/run.log": "x", "app/.cache/a": "x", "app/env/pyvenv.cfg": ""}) == first
    for number, path in enumerate(["app/later/lazy.py", "app/prompt.txt", "app/made.py", "shared/neighbour.py"]):
        assert source(tmp_path / str(number), {path: "# changed"}) not in (first, "None"), path
    assert source(tmp_path / "edited", {}, "after its import") == "None"


def test_times_travel_beside_a_set_and_into_sets_that_are_made_of_it(tmp_path: Path) -> None:
    client = Cluster().client
    for name, time_us in [("a", 300), ("b", 299)]:
        (tmp_path / name).write_text(name)
        os.utime(tmp_path / name, ns=(0, 1000 * time_us))
    first = client.put_files(tmp_path)
    store = first._cluster()
    assert store.raw("GET", f"/v1/files/{first.digest}/times") == bytes([0xD8, 0x04, 1])
    (tmp_path / "b").touch()
    assert client.put_files(tmp_path) == first
    now_us = (tmp_path / "b").stat().st_mtime_ns // 1000
    joined = client.put_files({"in": first, "made": "just now"})
    assert times.read(store, joined.digest) == {b"in/a": 300, b"in/b": now_us, b"made": now_us + 1}


def test_in_memory_code_on_a_node_is_not_cached_either() -> None:
    cluster = Cluster()
    with pytest.raises(quorla.Refused, match="can't notice changes"):
        cluster.client.submit(["./s.sh"], working_directory="/srv", cache="1h")
