"""The way from a laptop to staging and production, with the seconds of each step. `make prove-laptop` runs this.

    laptop.py REMOTE [python] [typescript]

The laptop has only REMOTE, the command line without the server, and a browser. Each cluster has three nodes behind
nginx, and its own `oidc-provider`. The nodes begin with empty caches, and install from PyPI and npm.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from urllib.parse import urlsplit

import firewall
from balancer import balancer, free_url, write_certificates
from browser import sign_in, watched_page
from cluster import PATIENCE, Cluster, tries
from test_console_oidc_provider import console
from visitor import Visitor
from window import Window

SOURCES = {"python": "worker.py", "typescript": "src/worker.ts"}
OVERLAYS = {"staging": 'update.watch = "0s"\n', "production": "instances = 3\n"}
CHANGES = 5


def report(seconds: float, what: str) -> None:
    print(f"{seconds:6.1f} s  {what}", flush=True)


@contextmanager
def timed(what: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    report(time.monotonic() - began, what)


class Laptop:
    """A directory with a project, and the variables with which the program finds its profiles."""

    def __init__(self, program: str, directory: Path, environment: dict[str, str]) -> None:
        self.program, self.directory, self.environment = program, directory, environment
        directory.mkdir(exist_ok=True)

    def quorla(self, *arguments: str) -> str:
        command = [self.program, *arguments]
        run = subprocess.run(
            command, env=self.environment, cwd=self.directory, capture_output=True, text=True, check=False, timeout=600
        )
        assert run.returncode == 0, run.stderr
        return run.stdout

    def log_in(self, profile: str, url: str) -> None:
        command = [self.program, "login", url, "--profile", profile]
        with (
            watched_page() as page,
            timed(f"log in to {profile}, in a browser"),
            subprocess.Popen(
                command, env=self.environment, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True
            ) as login,
        ):
            try:
                assert login.stderr
                sign_in(page, next(line.strip() for line in login.stderr if line.startswith("http")), "ann")
                page.click("text=Continue")
                assert login.wait(PATIENCE) == 0, login.stderr.read()
            finally:
                login.kill()

    def price_of_tea(self, profile: str) -> int:
        return int(self.quorla("call", "order", '["tea"]', "--profile", profile).strip('"\n').split()[-1])

    def deploy(self, profile: str, *flags: str) -> int:
        """Returns the number of instances."""
        with timed(f"deploy to {profile}, and call the function"):
            self.quorla("apply", "service.toml", "--wait", "--profile", profile, *flags)
            assert self.price_of_tea(profile) == 4
        shown = json.loads(self.quorla("service", "info", self.directory.name, "-o", "json", "--profile", profile))
        return int(shown["summary"]["wanted"])

    def change_under_watch(self, source: Path, profile: str, *flags: str) -> None:
        """The time runs from saving the file until the update has ended, and a call has returned the new price."""
        original = source.read_text()
        log = self.directory.with_suffix(".log")
        command = [self.program, "apply", "service.toml", "--watch", "--profile", profile, *flags]

        def await_updates(count: int) -> None:
            assert any(log.read_text().count("done after") == count for _ in tries()), log.read_text()

        times = []
        with (
            log.open("w") as out,
            subprocess.Popen(command, env=self.environment, cwd=self.directory, stdout=out, stderr=out) as watch,
        ):
            try:
                await_updates(1)
                for change in range(1, CHANGES + 1):
                    began = time.monotonic()
                    source.write_text(original.replace(": 4,", f": {4 + change},"))
                    await_updates(1 + change)
                    assert self.price_of_tea(profile) == 4 + change
                    times.append(time.monotonic() - began)
            finally:
                watch.send_signal(signal.SIGINT)
        source.write_text(original)
        report(median(times), f"a change under --watch on {profile} ({min(times):.1f} to {max(times):.1f} s)")

    def attach(self, profile: str) -> None:
        with Window({**self.environment, "QUORLA_PROFILE": profile}, program=self.program) as window:
            with timed(f"start a session on {profile}"):
                window.quorla("job", "run", "--tty", "--name", "work", "--", "env", "PS1=remote$ ", "bash", "--norc")
                window.shows("remote$")
                window.enter("kept=$((6 * 7)); echo set $kept")
                window.shows("set 42")
            window.detach()
            with timed("attach to it, and run a command"):
                window.quorla("job", "attach", "work")
                window.until(lambda: "set 42" in window.text() and "exit code" not in window.text(), "was attached")
                window.enter("echo still $kept")
                window.shows("still 42")


def work_on_dev(program: str, directory: Path, language: str) -> None:
    print(f"{language}, on quorla dev:")
    with Cluster() as cluster:
        laptop = Laptop(program, directory / f"dev-{language}", cluster.environment())
        laptop.quorla("init", language)
        laptop.deploy("dev")
        laptop.change_under_watch(laptop.directory / SOURCES[language], "dev")


def work_on_both(laptop: Laptop, language: str) -> None:
    print(f"{language}, through nginx:")
    with timed("init"):
        laptop.quorla("init", language)
    for profile, keys in OVERLAYS.items():
        (laptop.directory / f"{profile}.toml").write_text(keys)
    assert laptop.deploy("staging", "--overlay", "staging.toml") == 2
    assert laptop.deploy("production", "--overlay", "production.toml") == 3
    laptop.change_under_watch(laptop.directory / SOURCES[language], "staging", "--overlay", "staging.toml")
    assert laptop.price_of_tea("production") == 4
    for profile in OVERLAYS:
        laptop.quorla("definition", "remove", laptop.directory.name, "--profile", profile)


def start_site(stack: ExitStack, directory: Path, url: str) -> Cluster:
    cluster = stack.enter_context(console(directory, "defaults", url=url, nodes=3))
    stack.enter_context(balancer(directory, url, list(cluster.nodes())))
    return cluster


def public_ports(cluster: Cluster, url: str) -> list[int]:
    """Those of the balancer and the provider."""
    provider = Visitor(cluster.url).get("/console/oidc").headers["location"]
    return [urlsplit(address).port or 0 for address in (url, provider)]


def check_no_udp(laptop: Laptop, token: str) -> None:
    assert firewall.dropped_packets() == 0, "the program has tried UDP"
    direct = {**laptop.environment, "QUORLA_ADDR": "127.0.0.1:7700", "QUORLA_TOKEN": token}
    subprocess.run([laptop.program, "job", "list", "--timeout", "1s"], env=direct, capture_output=True, check=False)
    assert firewall.dropped_packets() > 0, "the firewall does not count"
    print("The program has sent no UDP packet. Given a node's address instead of a URL, its packets were dropped.")


def main(program: str, *languages: str) -> None:
    if os.geteuid() != 0 or not shutil.which("nft"):
        sys.exit("this needs root, and nftables: apt-get install nftables")
    assert "not included" in subprocess.check_output([program, "version"], text=True), f"{program} has the server"
    # The nodes find uv here, and `quorla dev` passes that on to jobs.
    os.environ["PATH"] += f":{Path(sys.executable).parent}"
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for language in languages or SOURCES:
            work_on_dev(program, directory, language)
        write_certificates(directory)
        urls = {profile: free_url() for profile in OVERLAYS}
        clusters = {url: start_site(stack, directory, url) for url in urls.values()}
        firewall.enter([port for url, cluster in clusters.items() for port in public_ports(cluster, url)])
        environment = {
            "PATH": os.environ["PATH"],
            "XDG_STATE_HOME": str(directory / "state"),
            "QUORLA_CA_CERT": str(directory / "ca.crt"),
        }
        print("From here on, the laptop reaches only nginx and the providers:")
        laptop = Laptop(program, directory, environment)
        for profile, url in urls.items():
            laptop.log_in(profile, url)
        laptop.attach("staging")
        for language in languages or SOURCES:
            work_on_both(Laptop(program, directory / language, environment), language)
        check_no_udp(laptop, clusters[urls["staging"]].token)


if __name__ == "__main__":
    main(*sys.argv[1:])
