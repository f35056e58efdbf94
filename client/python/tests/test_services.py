"""Services from Python, and a Python worker as a service."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from cluster import PROGRAM, Cluster
from working import answer, eventually

import quorla
from quorla.testing import DevCluster


def test_the_start_script_of_init_runs_the_command_that_it_is_given(tmp_path: Path) -> None:
    subprocess.run([PROGRAM, "init", "python", tmp_path], check=True)
    (tmp_path / "uv").symlink_to("/bin/true")  # The real one needs PyPI.
    env = {"PATH": f"{tmp_path}:{os.defpath}", "HOME": str(tmp_path)}
    assert subprocess.check_output(["sh", "start.sh", "printf", "%s", "a b"], cwd=tmp_path, env=env) == b"a b"


def test_init_django_defines_the_worker_the_web_server_and_the_migration_of_a_project(tmp_path: Path) -> None:
    init = [str(PROGRAM), "init", "django", str(tmp_path)]
    assert "has no manage.py" in subprocess.run(init, capture_output=True, text=True, check=False).stderr
    assert not list(tmp_path.iterdir())
    subprocess.run([sys.executable, "-m", "django", "startproject", "my_shop", tmp_path], check=True)
    (tmp_path / "db.sqlite3").write_text("private")
    said = subprocess.run(init, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout
    assert "quorla definition run my_shop-migrate" in said
    assert "my_shop.wsgi" in (tmp_path / "web.toml").read_text()
    with DevCluster(program=PROGRAM) as cluster:
        cluster.quorla("apply", *(tmp_path / f"{name}.toml" for name in ["service", "web", "migrate"]), "--dry-run")
        sent = cluster.quorla("file", "put", tmp_path, "--dry-run")
        assert "manage.py" in sent and "db.sqlite3" not in sent


def test_the_project_of_init_runs_as_a_service_and_a_call_that_has_begun_keeps_its_code(tmp_path: Path) -> None:
    with DevCluster(program=PROGRAM) as cluster:
        client = cluster.client
        cluster.quorla("init", "python", tmp_path / "shop")
        service = tmp_path / "shop" / "service.toml"
        text = service.read_text().replace('["sh", "start.sh"]', json.dumps([sys.executable, "worker.py"]))
        library = json.dumps(str(Path(quorla.__file__).parents[1]))
        text += 'update = { watch = "0s" }\n'
        service.write_text(f"{text}env = {{ PYTHONPATH = {library} }}\n")
        cluster.quorla("apply", service, "--wait")
        assert client.scale_service("shop", 1)["service"]["wanted"] == 1
        begun = cluster.start("order", ["teapot"])
        question = begun.question()

        worker = service.with_name("worker.py")
        worker.write_text(worker.read_text().replace("costs", "is charged"))
        cluster.quorla("apply", service, "--wait")
        assert client.call("order", ["tea"]).endswith("is charged 4")
        question.answer("yes")
        assert begun.wait().result.endswith("costs 120")

        update = client.restart_service("shop")["update"]
        assert update and client.wait(update)["state"] == "succeeded"
        assert [(one["name"], one["version"]) for one in client.services()] == [("shop", 2)]
        assert client.service("shop")["why"] == "1 instance: set with `quorla service scale`"
        assert [endpoint["version"] for endpoint in client.endpoints("shop")] == [2]


SHOP = """
import logging, quorla
logging.basicConfig(level=logging.INFO)
worker = quorla.Worker()

@worker.function(restart="never")
def charge(amount, job):
    with open({charges!r}, "a") as charges:
        print(amount, file=charges)

@worker.function
def order(key, job):
    job.receive("paid", key=key, within="3d")
    job.call("charge", {amount})
    job.ask("Ship?")
    if key == "loops":
        job.continue_as("next")
    logging.info("shipped by {word}")
    return "{word}"

worker.run()
"""


class Shop:
    """A service whose orders wait for a payment, are charged, and then wait for a person."""

    def __init__(self, cluster: Cluster, directory: Path) -> None:
        self.cluster = cluster
        self.client = quorla.Client(list(cluster.nodes()), cluster.token)
        self.charges = directory / "charges"
        self._file = directory / "shop.toml"

    def apply(self, word: str, amount: int, flag: str = "--wait", keep: str = "until-done") -> str:
        program = SHOP.format(charges=str(self.charges), amount=amount, word=word)
        self._file.write_text(
            f'name = "shop"\ninstances = 1\ncommand = {json.dumps([sys.executable, "-c", program])}\n'
            f"env = {{ PYTHONPATH = {json.dumps(str(Path(quorla.__file__).parents[1]))} }}\n"
            f'health = {{ worker = true }}\nupdate = {{ watch = "0s", keep = "{keep}" }}\n'
        )
        return self.cluster.quorla("apply", str(self._file), *flag.split())

    def order(self, key: str) -> str:
        job = self.client.submit(quorla.call("order", key))
        self._until_it_waits(job, steps=1)
        return job

    def pay(self, job: str, key: str) -> None:
        self.cluster.quorla("event", "publish", "paid", "--key", key, "{}")
        self._until_it_waits(job, steps=3)

    def _until_it_waits(self, job: str, steps: int) -> None:
        eventually(lambda: (view := self.client.info(job))["steps"] == steps and view["phase"] == "waiting")

    def versions(self) -> list[Any]:
        return [(one["version"], one["jobs"], one["instances"]) for one in self.client.service("shop")["versions"]]


@pytest.mark.slow
def test_orders_wait_across_deploys_and_a_killed_leader_are_charged_once_and_need_no_old_instance(
    tmp_path: Path,
) -> None:
    with Cluster(3, ["lease.ttl=4s"]) as cluster:
        shop = Shop(cluster, tmp_path)
        client = shop.client
        shop.apply("first", 40)
        stays, loops = shop.order("stays"), shop.order("loops")
        shop.pay(loops, "loops")
        shop.apply("buggy", 41)
        moves = shop.order("moves")
        shop.pay(moves, "moves")
        assert "version 2 has 1 job, kept until done\n  version 1 has 2 jobs," in shop.apply("fixed", 41, "--dry-run")
        [timed] = json.loads(shop.apply("fixed", 41, "--dry-run -o json", keep="1h"))
        assert timed["warnings"][0].startswith("3 waiting jobs may outlast `keep` (1h)")
        shop.apply("fixed", 41)
        assert "1 job to version 3" in cluster.quorla("service", "move", "shop", "2")
        eventually(lambda: (1, 2, 0) in shop.versions())
        shop.pay(stays, "stays")
        # This code would charge another amount than the waiting orders have recorded.
        shop.apply("last", 42)
        eventually(lambda: shop.versions() == [(3, 1, 0), (1, 2, 0)])
        assert cluster.quorla("service", "info", "shop").split()[-6:] == ["1", "2", "0", "0", "until", "done"]

        name = client.ask("GET", "/v1/cluster")["leader"]
        leader = next(node for node in client.ask("GET", "/v1/nodes") if node["name"] == name)
        os.kill(cluster.nodes()[f"http://{leader['http_address']}"], signal.SIGKILL)
        client.publish("paid", key="next")
        for job in (stays, loops, moves):
            answer(client, job, "Ship")
        assert [client.result(stays), client.result(moves)] == ["first", "fixed"]
        assert "shipped by first" in repr(list(client.follow(stays)))
        successor = client.wait(loops)["continued_as"]
        assert successor
        answer(client, successor, "Ship")
        assert client.result(successor) == "last"
        assert shop.charges.read_text().split() == ["40", "41", "40", "42"]
        eventually(lambda: shop.versions() == [] and len(client.service("shop")["instances"]) == 1)


def test_a_moved_job_stops_at_a_changed_step(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    with Cluster() as cluster:
        shop = Shop(cluster, tmp_path)
        shop.apply("first", 40)
        job = shop.order("ann")
        shop.pay(job, "ann")
        shop.apply("fixed", 41)
        for flags in (["--dry-run"], []):
            cluster.quorla("service", "move", "shop", "all", *flags)
            assert "the job stops and asks a person" in capfd.readouterr().err
        answer(shop.client, job, "Ship")
        eventually(lambda: "The step charge differs" in str(shop.client.info(job)["reason"]))
        cluster.quorla("job", "answer", job, "use-recorded")
        assert (shop.client.result(job), shop.charges.read_text().split()) == ("fixed", ["40"])
