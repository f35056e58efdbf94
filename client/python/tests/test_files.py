"""Uploads and downloads with a real node, and their agreement with the command line."""

from __future__ import annotations

import asyncio
import json
import os
import random
import subprocess
import threading
import tracemalloc
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Callable

import behaviours
import pytest
import urllib3
from cluster import PATIENCE, PROGRAM

import quorla
from quorla.files import AsyncFileMethods, FileMethods, Store
from quorla.files.listing import LINK, Entry, Listing
from quorla.testing import DevCluster

MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster() -> Iterator[DevCluster]:
    with DevCluster(program=PROGRAM) as real, real.serve(behaviours.worker):
        yield real


class Watched(FileMethods):
    """Counts the bytes of pieces, and lets a test act on each answer."""

    def __init__(self, cluster: DevCluster, after: Callable[[str, bytes], bytes | None] = lambda *_: None) -> None:
        self.moved: list[int] = []
        self._transport = cluster.client.transport
        self._after = after

    @property
    def _store(self) -> Store:
        return Store(self._ask)

    def _ask(self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], within: float) -> bytes:
        answer = self._transport.ask(method, path, body=body, headers=headers, within=within).data
        if path.endswith("pieces"):
            self.moved.append(len(answer or body or b""))
        return self._after(path, answer) or answer


def write(root: Path, files: Mapping[str, str | bytes]) -> Path:
    for path, content in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(content.encode() if isinstance(content, str) else content)
    return root


def put(cluster: DevCluster, *arguments: str | Path) -> str:
    """The digest by the command line."""
    return cluster.quorla("file", "put", *arguments, "-o", "id").strip()


def test_a_directory_arrives_as_it_was_and_has_the_digest_of_the_command_line(
    cluster: DevCluster, tmp_path: Path
) -> None:
    names = ["a b", "\u00e9", "e\u0301", "\udcff", "a/b", "a.b", "a-b", "line\nfeed", "run", "%2F+?"]
    sparse = bytes(8 * MIB) + b"x" + bytes(2 * MIB)
    root = write(tmp_path / "in", {**{name: ascii(name) for name in names}, "empty": "", "sparse": sparse})
    (root / "run").chmod(0o700)
    (root / "hollow/inner").mkdir(parents=True)
    (root / "a/link").symlink_to("../run")
    (root / "dangling").symlink_to("nothing")
    files = cluster.put_files(root)
    files.download(tmp_path / "out")
    assert files.digest == put(cluster, root) == put(cluster, tmp_path / "out")
    assert (tmp_path / "out/sparse").stat().st_blocks * 512 < 2 * MIB
    assert (files / "sparse").read() == sparse
    assert [(file.path, file.text()) for file in files.glob("a/*")] == [("a/b", "'a/b'"), ("a/link", "'run'")]
    listed = cluster.client.ask("GET", f"/v1/files/{files.digest}/entries?under=sparse")["entries"][0]
    assert files.glob("sp?rse")[0].to_json()["content"] == listed["content"]
    assert urllib3.request("GET", (files / "%2F+?").url("1m")).data == b"'%2F+?'"
    with pytest.raises(quorla.Refused, match="not UTF-8"):
        files.glob()
    with pytest.raises(quorla.Refused, match="'hollow': the set has no such file"):
        (files / "hollow").read()


def test_private_and_ignored_files_are_skipped_and_named(cluster: DevCluster, tmp_path: Path, caplog: Any) -> None:
    rules = {".gitignore": "\ufeff*.log\r\ndist/\n/app/built", "app/.quorlaignore": "!config\n!.env.example"}
    others = [".git/HEAD", "app/built", "app/a.log", "app/config/.env", "app/.env.example", "dist/b.log"]
    write(tmp_path, {**rules, **dict.fromkeys(others, "")})
    assert [file.path for file in cluster.put_files(tmp_path / "app").glob()] == [".env.example", ".quorlaignore"]
    assert 'skips "a.log", "built" (.gitignore); "config/.env" (by default)' in caplog.text
    for root in (tmp_path, tmp_path / "app", tmp_path / "dist", tmp_path / "app/a.log"):
        assert cluster.put_files(root).digest == put(cluster, root)
    assert cluster.put_files(tmp_path, ignore=False).digest == put(cluster, tmp_path, "--no-ignore")


def test_random_rules_skip_what_the_command_line_skips(cluster: DevCluster, tmp_path: Path) -> None:
    names = ["a", "b", "ab", "a.c", ".env", ".DS_Store", "é", "a b", "#a", "[a"]
    parts = [*names, "*", "*", "**", "**", "?", "??", "a*", "*.c", "a**", "[ab]", "[!a]", "[a-c]b", "{a,b}", "\\#a"]
    for seed in range(60):
        draw = random.Random(seed)
        files = {"/".join(draw.choices(names[:3], k=depth % 3) + draw.choices(names[3:])): "" for depth in range(20)}
        for path in (".gitignore", ".quorlaignore", "a/.gitignore"):
            patterns = ("/".join(draw.choices(parts, k=draw.choice([1, 1, 2, 3]))) for _ in range(3))
            lines = (draw.choice(["", "!", "/", "!/"]) + one + draw.choice(["", "", "/", " "]) for one in patterns)
            files[path] = "\n".join(lines)
        write(tmp_path / f"seed-{seed}", files)
    ours, theirs = cluster.put_files(tmp_path), cluster.get_files(put(cluster, tmp_path))
    assert {file.path for file in ours.glob()} == {file.path for file in theirs.glob()}
    assert ours == theirs


@pytest.mark.parametrize(
    ("make", "why"),
    [
        (lambda path: path.symlink_to(path.parent), "leaves the directory"),
        (lambda path: path.symlink_to("here/.."), "leaves the directory"),
        (lambda path: path.symlink_to("odd"), "loop"),
        (os.mkfifo, "a named pipe"),
        (lambda path: write(path, {".quorlaignore": "[z-a]"}), "runs backwards"),
        (lambda path: write(path, {"a/" * 128 + "b": ""}), "SET_DEPTH_MAX"),
    ],
)
def test_what_the_command_line_refuses_is_refused_by_name(
    cluster: DevCluster, tmp_path: Path, make: Any, why: str
) -> None:
    (tmp_path / "here").symlink_to(".")
    make(tmp_path / "odd")
    with pytest.raises(quorla.Refused, match=f"odd.*{why}"):
        cluster.put_files(tmp_path)
    with pytest.raises(subprocess.CalledProcessError):
        put(cluster, tmp_path)


@pytest.mark.parametrize("paths", [["../a"], ["/a"], [""], ["a\0"], ["a" * 256], ["a", "a/b"], ["a", "./a"]])
def test_invalid_paths_are_refused(cluster: DevCluster, paths: list[str]) -> None:
    with pytest.raises(quorla.Refused, match=r"the path .*invalid_request"):
        cluster.put_files({path: path for path in paths})


def test_only_missing_pieces_move_and_memory_is_bounded(cluster: DevCluster, tmp_path: Path) -> None:
    root = write(tmp_path / "in", {"large": os.urandom(48 * MIB), "small": "1"})
    tracemalloc.start()
    try:
        cluster.put_files(root).download(tmp_path / "out")
        assert tracemalloc.get_traced_memory()[1] < 36 * MIB
    finally:
        tracemalloc.stop()
    watched = Watched(cluster)
    watched.put_files(write(root, {"small": "2"})).download(tmp_path / "out")
    assert (sum(watched.moved) < 4096, (tmp_path / "out/small").read_text()) == (True, "2")
    with (root / "large").open("r+b") as large:
        large.write(b"changed")
    watched.put_files({"moved": watched.put_files(root)})
    assert sum(watched.moved) // MIB == 1


def test_a_cancelled_upload_stops_and_continues_when_it_is_repeated(cluster: DevCluster) -> None:
    content, sending, cancelled = os.urandom(16 * MIB), threading.Event(), threading.Event()

    def hold(path: str, _: bytes) -> None:
        if path.endswith("pieces"):
            sending.set()
            cancelled.wait(PATIENCE)

    watched = Watched(cluster, hold)

    async def cancel() -> None:
        task = asyncio.create_task(AsyncFileMethods.put_file(watched, "a", content))
        await asyncio.to_thread(sending.wait, PATIENCE)
        task.cancel()
        await asyncio.wait([task])
        cancelled.set()

    asyncio.run(cancel())
    assert 0 < sum(watched.moved) // MIB <= 8
    watched.put_file("a", content)
    assert sum(watched.moved) // MIB == 16


def test_pieces_that_the_commit_misses_are_sent_then(cluster: DevCluster) -> None:
    watched = Watched(cluster, lambda path, _: b'{"pieces": []}' if path.endswith("missing") else None)
    assert watched.put_file("a", "as after a change of nodes").text() == "as after a change of nodes"


def test_a_file_that_changes_during_the_upload_is_noticed(cluster: DevCluster, tmp_path: Path) -> None:
    def change(*_: object) -> None:
        write(tmp_path, {"busy": os.urandom(16)})

    change()
    with pytest.raises(quorla.Refused, match=r'busy" changed .*file_changed'):
        Watched(cluster, change).put_files(tmp_path)


def test_a_damaged_download_leaves_the_old_file(cluster: DevCluster, tmp_path: Path) -> None:
    file = Watched(cluster, lambda path, _: b"now" if path.endswith("/pieces") else None).put_file("a", "new")
    with pytest.raises(quorla.NotNow, match="does not match its hash"):
        file.download(write(tmp_path, {"a": "old"}))
    assert [path.read_text() for path in tmp_path.iterdir()] == ["old"]


def test_a_download_stays_in_its_directory(cluster: DevCluster, tmp_path: Path) -> None:
    write(tmp_path, {"other/a": "kept", "out/own": ""})
    (tmp_path / "out/directory").symlink_to("../other")
    (tmp_path / "out/file").symlink_to("../other/a")
    cluster.put_files({"file": "new"}).download(tmp_path / "out")
    with pytest.raises(quorla.Refused, match="links are not followed"):
        cluster.put_files({"directory/a": "new"}).download(tmp_path / "out")
    for entry in (Entry(b"../other/a", b"f"), Entry(b"up", LINK, target=b"..")):
        forged = Listing([entry])
        answer: Any = lambda *_, encoded=forged.encoded: encoded  # noqa: E731
        with pytest.raises(quorla.Refused, match=r"leaves? the directory"):
            quorla.Files(forged.digest, Store(answer)).download(tmp_path / "out")
    assert (tmp_path / "other/a").read_text() == "kept"


def test_the_async_client_sends_files_with_a_job_and_reads_what_it_saved(cluster: DevCluster, tmp_path: Path) -> None:
    async def main() -> None:
        async with quorla.AsyncClient(cluster.url, cluster.token) as client:
            await client.put_files({"b": "2"}, name="settings")
            files = [str(write(tmp_path, {"a": "1"})), {"etc": "settings"}]
            job = await client.submit(["sh", "-c", "cat a etc/b - >c"], files=files, save="c", stdin=b"\xff" * 2 * MIB)
            assert (await client.wait(job))["state"] == "succeeded"
            saved = await client.get_files(f"job:{job}") / "c"
            assert [len(chunk) async for chunk in saved.chunks()] == [MIB, MIB, 2]
            await saved.download(tmp_path / "new/name")
            assert (tmp_path / "new/name").read_bytes()[:3] == (await asyncio.to_thread(saved.read))[:3] == b"12\xff"

    asyncio.run(main())


def test_the_command_line_gives_and_gets_files_and_large_values(cluster: DevCluster, tmp_path: Path) -> None:
    cluster.quorla("call", "review", "--name", "reviewed", "--files", write(tmp_path, {"a.py": "1\n"}))
    assert cluster.quorla("file", "get", "reviewed", "log", "--to", "-") == "1\n"
    assert json.loads(cluster.quorla("call", "review_file", "--files", tmp_path / "a.py"))["lines"] == 1
    assert len(json.loads(cluster.quorla("call", "double", "-", stdin=json.dumps("x" * MIB)))) == 2 * MIB
    assert len(cluster.client.result(cluster.client.start_run("double", "x" * MIB))) == 2 * MIB


@pytest.mark.parametrize("size", [448 * 1024 - 2, 448 * 1024 - 1, MIB - 2, MIB - 1])
def test_values_become_files_exactly_above_their_limits(cluster: DevCluster, size: int) -> None:
    run = cluster.run(behaviours.double, "x" * size)
    view: Any = cluster.client.info(run.id)
    assert len(run.result) == 2 * size
    assert (bool(view["terms"]["large_input"]), bool(view["saved"])) == (size + 2 > MIB, 2 * size + 4 > 896 * 1024)


def test_a_cached_result_becomes_a_file_above_64_kib(cluster: DevCluster) -> None:
    runs = [cluster.run(behaviours.double, "x" * size, cache="1h") for size in (32 * 1024 - 1, 32 * 1024)]
    assert [bool(cluster.client.info(run.id)["saved"]) for run in runs] == [False, True]


TIDY = """name = "tidy"
files = "."
steps = [
  { name = "a", command = ["sh", "-c", "rm data/bad; echo a > data/x"], save = ["data"] },
  { name = "b", command = ["sh", "-c", "echo b > data/x"], save = ["data"], after = [] },
  { name = "c", function = "given_paths", files_from = "a", after = ["a"] },
  { name = "d", function = "given_paths", files_from = ["a", "b"], after = ["a", "b"] },
]
"""


def test_a_function_gets_no_removed_file_and_not_one_of_two_contents(cluster: DevCluster, tmp_path: Path) -> None:
    cluster.quorla("apply", write(tmp_path, {"tidy.toml": TIDY, "data/bad": "1", "data/good": "2"}) / "tidy.toml")
    run = cluster.quorla("definition", "run", "tidy", "-o", "id").strip()
    assert cluster.client.wait(run)["state"] == "failed"
    assert json.loads(cluster.quorla("job", "info", f"{run}/c", "-o", "json"))["result"] == '"data/good data/x"'
    assert 'the steps a and b have saved different files, such as "data/x"' in cluster.quorla("job", "info", f"{run}/d")


def test_the_files_of_an_array_with_failed_tasks_must_be_asked_for(cluster: DevCluster) -> None:
    command = ("sh", "-c", "touch f; test {} = 1")
    array = cluster.quorla("array", "submit", "--tasks", "1-2", "--save", "f", "-o", "id", "--", *command).strip()
    cluster.client.wait(array)
    with pytest.raises(quorla.Refused, match="only 1 of 2 tasks"):
        cluster.client.get_files(f"job:{array}")
    assert [file.path for file in cluster.client.get_files(f"job:{array}", partial=True).glob()] == ["f"]
    for part in ("content", "entries"):
        path, ask = f"/v1/files/job:{array}/{part}", cluster.client.transport.ask
        with pytest.raises(quorla.Refused, match="only 1 of 2 tasks"):
            ask("GET", path, within=PATIENCE)
        ask("GET", f"{path}?partial=true", within=PATIENCE)


def test_names_that_differ_in_case_both_arrive_or_are_refused(cluster: DevCluster, tmp_path: Path) -> None:
    """It sees the refusal if the temporary directory ignores case, as on macOS."""
    files = cluster.put_files({"a/README": "1", "a/readme": "2"})
    (tmp_path / "probe").touch()
    if (tmp_path / "PROBE").exists():
        with pytest.raises(quorla.Refused, match="differ only in case"):
            files.download(tmp_path / "copy")
        assert not os.listdir(tmp_path / "copy")
    else:
        files.download(tmp_path / "copy")
        assert sorted(path.name for path in (tmp_path / "copy").rglob("*")) == ["README", "a", "readme"]


def test_the_command_that_undoes_a_step_has_its_workspace(cluster: DevCluster) -> None:
    worker = quorla.Worker()

    @worker.function
    def edit(_: None, job: quorla.Job) -> None:
        job.run(["touch", "made"], workspace="edited", undo=["mv", "made", "undone"])
        raise quorla.Failure("no")

    with cluster.serve(worker):
        assert cluster.run(edit).state == "failed"
    assert (cluster.client.get_files("edited") / "undone").text() == ""


def test_a_workspace_is_read_and_its_outside_links_need_consent(cluster: DevCluster, tmp_path: Path) -> None:
    script = "echo more >> log; chmod 600 log; touch -d @1000.5 log; ln -sfn /bin/sh shell"
    ended = [cluster.client.wait(cluster.client.submit(["sh", "-ec", script], workspace="w")) for _ in range(2)]
    workspace = ended[1]["workspace"]
    assert workspace and workspace["saved"] and workspace["saved"]["version"] == 2
    files = cluster.client.get_files("w")
    assert (files / "log").text() == "more\nmore\n"
    with pytest.raises(quorla.Refused, match="outside_links=True"):
        files.download(tmp_path)
    files.download(tmp_path, outside_links=True)
    status = (tmp_path / "log").stat()
    assert (status.st_mtime, status.st_mode & 0o777, os.readlink(tmp_path / "shell")) == (1000.5, 0o600, "/bin/sh")
