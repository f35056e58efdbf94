"""The console in headless Chromium, against real nodes."""

from __future__ import annotations

import json
import os
import re
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlencode

import pytest
from browser import log_in, watched_page
from cluster import PATIENCE, Cluster
from playwright.sync_api import Page, expect

import quorla

pytestmark = pytest.mark.needs("chromium")

EVIL = "<script>alert(1)</script><i x=\"'>\u202eabc\u200f"

WORKER = """
import quorla

worker = quorla.Worker(quorla.Client.from_env())

@worker.function
def echo(value, job):
    job.state = value
    return value

worker.run()
"""


@pytest.fixture
def page() -> Iterator[Page]:
    with watched_page() as page:
        yield page


def test_a_failed_pipeline_is_found_read_and_retried(page: Page, tmp_path: Path) -> None:
    with Cluster() as cluster:
        client = log_in(page, cluster)
        transform = f"echo reading part {{}}; [ {{}} != 13 -o -e {tmp_path}/fixed ] || ! echo 'bad price' >&2"
        steps = [
            {"name": "transform", "job": quorla.job(["sh", "-c", transform]), "tasks": {"first": 0, "last": 19}},
            {"name": "report", "job": quorla.job(["quorla", "ask", "Send it?", "--answer", "yes", "--answer", "no"])},
        ]
        client.apply_definition({"name": "nightly", "steps": steps})
        client.start_run("nightly")
        expect(page.locator("h1")).to_have_text("1 job is stuck")
        expect(page.locator("main")).to_contain_text("Its step transform failed")
        page.get_by_role("link", name="nightly").click()
        expect(page.locator("#why")).to_contain_text(re.compile("task 13 of transform failed.*“bad price”"))
        page.locator("#steps").get_by_role("link", name="task 13").click()
        expect(page.locator("h1")).to_contain_text("Task 13")
        expect(page.locator("pre")).to_contain_text("reading part 13")
        expect(page.locator("pre .failed")).to_have_text("bad price")

        (tmp_path / "fixed").touch()
        page.get_by_role("link", name="Quorla").click()
        page.get_by_role("button", name="Retry from transform").click()
        page.get_by_role("button", name="yes").click()
        expect(page.locator("h1")).to_contain_text("nightly succeeded")
        assert client.wait("nightly/report", PATIENCE)["state"] == "succeeded"
        expect(page.locator("footer")).to_contain_text("in Europe/Berlin")
        page.get_by_role("link", name="Quorla").click()
        expect(page.locator("#hour")).to_contain_text(re.compile(r"\d+ jobs succeeded, \d failed"))


def test_a_queue_is_paused_with_the_keyboard_and_typing_survives_updates(page: Page) -> None:
    with Cluster() as cluster:
        client = log_in(page, cluster)
        page.goto(f"{cluster.url}/console/queue?name=reports")
        page.get_by_label("Why it is paused").focus()
        page.keyboard.type("the database ")
        client.submit(["sleep", "600"], queue="reports")
        expect(page.locator(".lead")).to_contain_text("1 running job")
        page.keyboard.type("is down\n")
        expect(page.locator("h1")).to_have_text("Queue reports is paused")
        job = client.submit(["true"], queue="reports")
        page.get_by_role("link", name="Quorla").click()
        expect(page.locator("main")).to_contain_text("dev paused the queue: “the database is down”")
        page.get_by_role("button", name="Resume reports").click()
        assert client.wait(job, PATIENCE)["state"] == "succeeded"


@pytest.mark.slow
def test_output_stays_whole_when_the_node_dies_and_pages_need_no_leader(page: Page, tmp_path: Path) -> None:
    with Cluster(nodes=3) as cluster:
        client = log_in(page, cluster)
        cluster.quorla("node", "drain", "n1")
        script = f"for i in 1 2 3; do until [ -e {tmp_path}/$i ]; do sleep 0.05; done; seq ${{i}}00 ${{i}}99; done"
        job = client.submit(["sh", "-c", script])
        page.goto(f"{cluster.url}/console/job?id={job}")

        def let_print(part: int) -> None:
            (tmp_path / str(part)).touch()
            expect(page.locator("pre")).to_have_text(" ".join(map(str, range(100, 100 * part + 100))))

        let_print(1)
        let_print(2)
        nodes = cluster.nodes()
        os.kill(nodes.pop(cluster.url), signal.SIGKILL)
        expect(page.get_by_role("status")).to_contain_text("Not live since")
        page.locator("#lost").get_by_role("link", name="n2").click()
        expect(page.get_by_role("status")).to_have_text("Live from node n2")
        let_print(3)
        expect(page.locator("h1")).to_contain_text("succeeded")

        [third] = [pid for url, pid in nodes.items() if not page.url.startswith(url + "/")]
        os.kill(third, signal.SIGKILL)
        expect(page.locator("#no-leader")).to_be_visible()
        for name in ["Jobs", "Agents", "Queues", "Definitions", "Models", "Nodes"]:
            with page.expect_navigation() as navigation:
                page.get_by_role("navigation").get_by_role("link", name=name).click()
            assert navigation.value.status == 200, name
        expect(page.locator("h1")).to_have_text("1 of 3 nodes is up")


@pytest.mark.slow
def test_text_from_users_is_text_on_every_page(page: Page) -> None:
    with Cluster() as cluster:
        client = log_in(page, cluster)
        client.submit([sys.executable, "-c", WORKER])
        call = client.submit(quorla.call("echo", EVIL, key=EVIL))
        script = 'head -c 10000000 /dev/zero | tr "\\0" a; echo "$0" >&2; exit 1'
        loud = quorla.job(["sh", "-c", script, EVIL], labels={"l": EVIL})
        client.apply_definition({"name": "loud", "job": loud})
        run = client.start_run("loud")
        asking = client.submit(["quorla", "ask", EVIL, "--answer", EVIL], name="asking")
        cluster.quorla("queue", "pause", "held", "--reason", EVIL)
        client.submit(["true"], queue="held")
        with pytest.raises(quorla.Refused, match="not allowed"):
            client.submit(["true"], name=EVIL)
        for job in [call, run]:
            client.wait(job, PATIENCE)
        expect(page.locator("legend")).to_have_text(EVIL)
        in_json = json.dumps(EVIL, ensure_ascii=False)
        pages = {
            "/": EVIL,
            "/console/jobs?steps=1": "script",
            f"/console/jobs?{urlencode({'find': EVIL})}": EVIL,
            f"/console/search?{urlencode({'text': EVIL[:20]})}": "<script>alert(1)</script>",
            f"/console/job?id={run}": EVIL,
            f"/console/job?id={call}": in_json,
            f"/console/job?id={asking}": EVIL,
            f"/console/confirm?action=cancel&job={asking}": "Cancel asking?",
            "/console/questions": EVIL,
            "/console/agents": EVIL,
            f"/console/agent?{urlencode({'queue': 'default', 'function': 'echo', 'key': EVIL})}": in_json,
            "/console/queues": EVIL,
            "/console/queue?name=held": EVIL,
            "/console/definition?name=loud": "<script>alert(1)</script>",
            f"/console/definition?{urlencode({'name': EVIL})}": "",
            "/console/bulk?verb=retry&all=1": "Retry 1 job?",
            "/console/audit": EVIL,
        }
        for width in [1400, 390]:
            page.set_viewport_size({"width": width, "height": 800})
            for path, text in pages.items():
                answer = page.goto(cluster.url + path)
                assert answer
                assert len(answer.body()) < 100 << 10, path
                expect(page.locator("body")).to_contain_text(text)
                assert page.locator("body script, body i").count() == 0, path
                assert page.evaluate("document.documentElement.scrollWidth") <= width, path
        whole = page.request.get(f"{cluster.url}/console/output.txt?id={run}")
        assert whole.headers["content-type"].startswith("text/plain")
        assert len(whole.body()) == 10_000_001 + len(EVIL.encode())


@pytest.mark.slow
def test_a_session_is_watched_and_typed_in(page: Page) -> None:
    with Cluster() as cluster:
        client = log_in(page, cluster)
        job = client.submit(quorla.job(["env", "PS1=remote$ ", "bash", "--norc"], tty={}))
        page.goto(f"{cluster.url}/console/job?id={job}")
        expect(page.locator("#lines")).to_contain_text("remote$")
        page.get_by_role("button", name="Take the keyboard").click()
        expect(page.locator("#typist")).to_contain_text("You are typing")
        page.keyboard.type("seq 99; printf '\\033[31m<i>%s界\\033[m\\n' $((6 * 7)); stty size; sleep 999x")
        page.keyboard.press("Backspace")
        page.keyboard.press("Enter")
        expect(page.locator("#lines span", has_text="<i>42")).to_have_css("color", "rgb(205, 49, 49)")
        expect(page.locator("#lines")).to_contain_text(re.compile(r"界30 \d+"))
        expect(page.locator("#history")).to_contain_text("123456789101112")
        page.keyboard.press("Control+c")
        expect(page.locator("#lines")).to_contain_text("^Cremote$")
        page.keyboard.type("exit 0\n")
        expect(page.locator("h1")).to_contain_text("succeeded")
        expect(page.locator("#typist")).to_have_text("The session has ended.")
        expect(page.locator("#lines")).to_contain_text("<i>42")
