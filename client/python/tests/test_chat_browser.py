"""The project of `quorla init chat` in Chromium, with the stock `useChat`. client/typescript/tests/chat.test.ts has the
claims that need no browser.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import threading
from pathlib import Path

import pytest
from browser import watched_page
from cluster import PROGRAM, Cluster
from playwright.sync_api import expect
from provider import Provider, Reply
from sources import TYPESCRIPT

import quorla

SCRIPT = "<script>document.documentElement.id = 'ran'</script>"


def build(project: Path) -> None:
    """The nodes would download its packages. So it is compiled here with those of the tests, and runs in this place."""
    subprocess.run([PROGRAM, "init", "chat", project], check=True)
    (packages := project / "node_modules").mkdir()
    for package in (TYPESCRIPT / "node_modules").iterdir():
        (packages / package.name).symlink_to(package)
    (packages / "quorla").symlink_to("../vendor/quorla")
    agent = project / "src/agent.ts"
    agent.write_text(agent.read_text().replace("</svg>", f"{SCRIPT}</svg>"))
    for flags in [["-p", "vendor/quorla/src", "--noCheck"], []]:
        subprocess.run([packages / ".bin/tsc", *flags], cwd=project, check=True)
    for name, module in [("service.toml", "dist/main.js"), ("page.toml", "dist/web.js")]:
        text = (project / name).read_text().replace('files = "."', f'working_directory = "{project}"')
        command = f"command = {json.dumps([shutil.which('node'), module])}"
        (project / name).write_text(re.sub(r"^command = .*", command, text, flags=re.MULTILINE))


@pytest.mark.needs("node", "chromium")
@pytest.mark.slow
def test_a_turn_with_an_approval_and_a_chart_survives_a_reload_and_a_killed_node(tmp_path: Path) -> None:
    project = tmp_path / "support"
    build(project)
    goes_on, never = threading.Event(), threading.Event()
    with Provider() as provider, Cluster(nodes=3) as cluster, watched_page() as page:
        provider.script(
            "smart",
            Reply("I will refund it.", [("refund", {"order": 7})], gate=goes_on, words=2),
            Reply(tools=[("chart", {"percentages": [20, 80]})]),
            Reply("This text breaks off", gate=never, words=2),
            "All is done.",
        )
        (project / "models.toml").write_text('name = "models"\n' + provider.table("smart"))
        cluster.quorla("apply", *(str(project / f"{name}.toml") for name in ["models", "service", "page"]), "--wait")
        client = quorla.Client(list(cluster.nodes()), cluster.token)
        service = client.service("support")
        assert client.service("support-page")["instances"]
        busy = {instance["node"] for instance in service["instances"]}
        url = next(gateway["url"] for gateway in service["gateways"] if gateway["node"] not in busy)
        token = cluster.quorla("token", "create", "--name", "ann").strip()
        page.add_init_script(f"try {{ sessionStorage.token = '{token}' }} catch {{}}")
        page.goto(url)
        shown = page.locator("article p")

        page.get_by_label("Message").fill("Refund order 7.")
        page.keyboard.press("Enter")
        expect(shown).to_have_text(["Refund order 7.", "I will"])
        page.reload()
        expect(shown).to_have_text(["Refund order 7.", "I will"])
        goes_on.set()
        expect(page.get_by_role("button", name="Approve")).to_be_visible()
        page.reload()
        page.get_by_role("button", name="Approve").click()
        tools = ['refund {"order":7}: output-available', 'chart {"percentages":[20,80]}: output-available']
        before = ["Refund order 7.", "I will refund it.", *tools]
        expect(shown).to_have_text([*before, "This text"])

        [turn] = client.list(function="chat")
        node = next(worker["node"] for worker in client.workers() if worker["name"] == turn["node"])
        address = next(one["http_address"] for one in client.nodes() if one["name"] == node)
        os.kill(next(pid for url, pid in cluster.nodes().items() if url.endswith(str(address))), signal.SIGKILL)
        expect(shown).to_have_text([*before, "All is done."])
        never.set()
        page.reload()
        expect(shown).to_have_text([*before, "All is done."])
        expect(page.get_by_role("img", name="chart.svg")).to_have_js_property("naturalWidth", 300)
        assert len(provider.requests) == 4
        assert [step["name"] for step in client.steps(turn["id"])].count("tool/refund/call_0") == 1

        page.get_by_role("img").click()
        expect(page.locator("svg rect")).to_have_count(2)
        expect(page.locator("svg script")).to_be_attached()
        expect(page.locator("#ran")).to_have_count(0)
