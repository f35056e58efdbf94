"""Sessions, with real programs in a real terminal."""

from __future__ import annotations

import json
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cluster import PATIENCE, PROGRAM, Cluster
from needs import require
from window import Window

import quorla

pytestmark = pytest.mark.needs("tmux")

SHELL = ["env", "PS1=remote$ ", "bash", "--norc"]
TEXT = "".join(f"line {number}: 日本語 café e\u0301 end\n" for number in range(1, 100))
HTOPRC = (
    "hide_userland_threads=1\n"
    "fields=0 48 1\ncolumn_meters_0=Hostname\ncolumn_meter_modes_0=2\ncolumn_meters_1=Blank\ncolumn_meter_modes_1=2\n"
)
"""Shows nothing that changes by itself."""

Use = tuple[list[str], str, list[str], str]
"""A command, a text of its first screen, keys, and a text that it shows after them."""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(3) as cluster:
        yield cluster


@pytest.fixture
def window(cluster: Cluster) -> Iterator[Window]:
    with Window(cluster.environment()) as window:
        yield window


def start(window: Window, name: str, *flags: str) -> None:
    window.quorla("job", "run", "--tty", "--name", name, *flags, "--", *SHELL)
    window.shows("remote$")


def shown(cluster: Cluster, *arguments: str) -> Any:
    return json.loads(cluster.quorla(*arguments, "-o", "json"))


def listed(cluster: Cluster, name: str) -> Any:
    return next(session for session in shown(cluster, "session", "list") if session["name"] == name)


def kill(cluster: Cluster, node: str) -> None:
    address = shown(cluster, "node", "info", node)["node"]["http_address"]
    os.kill(cluster.nodes()[f"http://{address}"], signal.SIGKILL)


@pytest.mark.parametrize(
    "use",
    [
        (
            ["vim", "-u", "NONE", "-N", "-i", "NONE", "-n", "+set ruler", "file"],
            "1,1",
            ["5G", "A界x", "Escape", "7G", "$"],
            "7,3",
        ),
        (["less", "-N", "file"], "line 1:", ["/line 40", "Enter"], "line 58"),
        (["env", "HTOPRC=htoprc", "htop", "--pid", "1"], "F10", ["/", "x"], "Search:"),
        ([sys.executable, "-q"], ">>>", ["print('語' * 3)", "Enter", "1 + 2"], ">>> 1 + 2"),
    ],
    ids=["vim", "less", "htop", "python"],
)
def test_a_program_looks_the_same_after_attaching(cluster: Cluster, tmp_path: Path, use: Use) -> None:
    command, first, keys, then = use
    (tmp_path / "file").write_text(TEXT)
    (tmp_path / "htoprc").write_text(HTOPRC)
    with Window(cluster.environment()) as window, Window(cluster.environment()) as direct:
        window.quorla("job", "run", "--tty", "-C", str(tmp_path), "--", *command)
        direct.enter(f"printf '\\033c'; cd {tmp_path}; TERM=xterm-256color HOME=. exec {shlex.join(command)}")
        for terminal in window, direct:
            terminal.shows(first)
            terminal.keys(*keys)
            terminal.shows(then)
        window.until(lambda: window.text() == direct.text(), f"shows what the program shows alone:\n{direct.text()}")
        before = window.look()
        window.detach()
        window.quorla("job", "attach", "last")
        window.until(lambda: window.look() == before, f"looks as before:\n{before}")

        window.detach()
        for terminal in window, direct:
            terminal.resize(100, 25)
        window.quorla("job", "attach", "last")
        window.until(lambda: window.text() == direct.text(), f"follows the new size:\n{direct.text()}")
    cluster.quorla("job", "cancel", "last")


def test_tmux_runs_in_a_session_of_a_user_without_a_login_shell(window: Window) -> None:
    start(window, "panes", *(["--run-as", "nobody"] if os.geteuid() == 0 else []))
    window.enter("LANG=C tmux -S socket new-session ';' split-window -h ';' send-keys 'echo $((6 * 7))!' Enter")
    window.shows("│42!")
    require("root")  # Otherwise the session ran as the user of the test.


def test_a_shell_has_job_control_its_size_history_and_exit_code(window: Window) -> None:
    start(window, "shell")
    window.enter("seq 300; stty size; sleep 999")
    window.shows("20 90")
    assert "\n".join(map(str, range(1, 301))) in window.text("-S", "-")
    window.keys("C-c")
    window.resize(70, 15)
    window.enter('until [ "$(stty size)" = "15 70" ]; do sleep .1; done; echo $((6 * 7)) resized')
    window.shows("42 resized")
    window.enter("exit 7")
    window.shows("exit code 7")


def test_the_end_of_a_session_ends_all_its_process_groups(cluster: Cluster, window: Window, tmp_path: Path) -> None:
    start(window, "groups")
    window.enter(f"nohup sleep 999 >/dev/null 2>&1 & echo $! > {tmp_path}/pid; echo $((6 * 7))")
    window.shows("42")
    cluster.quorla("job", "cancel", "groups")
    window.shows("exit code 130")
    assert not Path("/proc", (tmp_path / "pid").read_text().strip()).exists()


def test_a_job_may_not_type_in_the_session_of_its_submitter(window: Window) -> None:
    start(window, "outer")
    window.enter("quorla job attach $(quorla job submit --tty -- cat)")
    window.shows("you may not type")


def test_a_short_program_leaves_its_screen(window: Window) -> None:
    window.quorla("job", "run", "--tty", "--", "sh", "-c", "echo on $(tty)")
    window.shows("exit code 0")
    assert "on /dev/pts/" in window.text()


def test_several_watch_and_one_types(cluster: Cluster, window: Window) -> None:
    def person(name: str, role: str) -> Window:
        environment = {**cluster.environment(), "XDG_STATE_HOME": f"{cluster.environment()['XDG_STATE_HOME']}/{name}"}
        token = cluster.quorla("token", "create", "--role", role, "--person", name).strip()
        subprocess.run([PROGRAM, "login", token], env=environment, check=True, timeout=PATIENCE)
        return Window(environment, 100, 25)

    with person("ann", "client") as ann, person("bob", "client") as bob, person("eve", "viewer") as eve:
        start(ann, "shared")
        for other in bob, eve:
            other.quorla("job", "attach", "shared")
            other.shows("you may not type")
            other.enter("echo intruder")
        window.quorla("job", "attach", "shared")
        window.shows("ann has the keyboard")
        ann.enter("echo $((6 * 7))")
        for viewer in ann, bob, eve:
            viewer.shows("42")
        terminal = listed(cluster, "shared")["terminal"]
        assert (terminal["typist"], len(terminal["viewers"]), terminal["size"]["columns"]) == ("ann", 4, 100)

        window.detach()
        window.quorla("job", "attach", "shared", "--take")
        ann.shows("has the keyboard")
        window.enter("stty size")
        ann.shows("20 90")
        assert "intruder" not in cluster.quorla("job", "attach", "shared")
        cluster.quorla("job", "cancel", "shared")
        bob.shows("cancelled")


def test_only_a_recorded_session_reaches_the_disk(cluster: Cluster, window: Window) -> None:
    def is_on_disk(text: str) -> bool:
        found = subprocess.run(["grep", "-rqsF", text, cluster.environment()["XDG_STATE_HOME"]], check=False)
        return found.returncode == 0

    for name, flags in [("private", []), ("public", ["--record"])]:
        start(window, name, *flags)
        window.enter(f"echo {name}-$((6 * 7)); exit")
        window.shows("exit code 0")
        assert is_on_disk(f"{name}-42") == bool(flags)
    assert not is_on_disk("private-$((")
    header, *events = map(json.loads, cluster.quorla("job", "replay", "public").splitlines())
    assert header == {"version": 2, "width": 90, "height": 20}
    assert "public-42" in "".join(text for _, code, text in events if code == "o")
    window.quorla("job", "replay", "private")
    window.shows("it was not recorded")
    window.quorla("job", "replay", "public", "--speed", "10")
    window.until(lambda: "public-42" in window.text() and "exit code 0" in window.text(), "plays the recording")


def test_an_assistant_reads_the_screen(cluster: Cluster, window: Window) -> None:
    start(window, "read")
    meta = {"io.modelcontextprotocol/protocolVersion": "2026-07-28", "io.modelcontextprotocol/clientCapabilities": {}}
    call = {
        "jsonrpc": "2.0",
        "id": 1,
        "method": "tools/call",
        "params": {"name": "output", "arguments": {"job": "read"}, "_meta": meta},
    }
    said = subprocess.check_output(
        [PROGRAM, "mcp"], input=json.dumps(call) + "\n", env=cluster.environment(), text=True, timeout=PATIENCE
    )
    assert '{"screen":"remote$"}' in json.loads(said)["result"]["content"][0]["text"]


def test_an_idle_session_ends(window: Window) -> None:
    start(window, "idle", "--idle-timeout", "2s")
    window.shows("exit code 124")
    assert "idle timeout" in window.text("-J")


def test_a_session_outlives_the_leader_that_it_was_opened_through() -> None:
    with Cluster(3, ["lease.ttl=30s"]) as cluster, Window(cluster.environment()) as window:
        leader = shown(cluster, "cluster", "status")["leader"]
        cluster.quorla("node", "drain", leader)
        start(window, "dev")
        window.enter("kept=41")
        window.shows("kept=41")
        kill(cluster, leader)
        window.enter("kept=$((kept + 1)); echo it is $kept")
        window.shows("it is 42")
        window.detach()
        window.quorla("job", "attach", "dev")
        window.shows("it is 42")
        assert shown(cluster, "job", "info", "dev")["attempts_total"] == 1


@pytest.mark.slow
def test_viewers_are_told_of_a_lost_node_and_only_a_resume_command_runs_elsewhere() -> None:
    with Cluster(3) as cluster, Window(cluster.environment()) as plain, Window(cluster.environment()) as resuming:
        cluster.quorla("node", "drain", "n1")
        cluster.quorla("node", "drain", "n2")
        start(plain, "plain")
        start(resuming, "resuming", "--resume", "echo back on $QUORLA_NODE; exec cat")
        cluster.quorla("node", "undrain", "n2")
        kill(cluster, "n3")
        resuming.shows("quorla: n3")
        resuming.shows("back on n2")
        resuming.enter("typed again")
        resuming.until(lambda: resuming.text().count("typed again") == 2, "takes keys again")
        plain.shows("exit code 125")
        assert "no `resume` command" in plain.text("-J")


def test_a_command_in_a_running_job_gets_the_terminal(cluster: Cluster, window: Window) -> None:
    job = cluster.quorla("job", "submit", "-o", "id", "--", "sleep", "1000").strip()
    window.quorla("job", "exec", job, "--", *SHELL)
    window.shows("remote$")
    window.resize(70, 15)
    window.enter(r"printf '\e]2;title\a'; seq 300; until stty size | grep '15 70'; do :; done; sleep 1000")
    window.shows("\n15 70")
    window.keys("C-c")
    window.enter("exit 6")
    window.shows("exit code 6")
    assert "\n1\n2\n" in window.text("-S", "-"), "the scrollback has all lines"
    assert window.tmux("display-message", "-p", "#{pane_title}").strip() != "title"
    cluster.quorla("job", "cancel", job)


def test_not_even_its_submitter_types_where_a_secret_is_for_others(cluster: Cluster, window: Window) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    client.set_secret("typed", "a-long-value")
    start(window, "secret", "--secret", "S=typed")
    client.restrict_secret("typed", {"definitions": [], "tokens": ["ann"]})
    window.keys("x")
    window.shows("you may not type")
    cluster.quorla("job", "cancel", "secret")
