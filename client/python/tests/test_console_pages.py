"""The console applies what was reviewed, says only what is so, and cuts nothing without a way on."""

from __future__ import annotations

import html
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster import PATIENCE, PROGRAM, Cluster, tries
from visitor import Visitor, words
from working import working

import quorla

SITE = """name = "site"
command = ["sleep", "600"]
instances = 0
files = "site=set:pages"
"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def visitor(cluster: Cluster) -> Visitor:
    return Visitor(cluster.url, cluster.token)


def link(page: str, label: str) -> str:
    [address] = re.findall(f'href="([^"]+)">{label}<', page)
    return html.unescape(address)


class Editor:
    """Sends the editor's form as a browser without scripts does."""

    def __init__(self, visitor: Visitor, name: str) -> None:
        self.visitor = visitor
        self.page = visitor.get(f"/console/editor?name={name}").data.decode()
        self.text = html.unescape(re.findall(r'<textarea id="text"[^>]*>\n(.*?)</textarea>', self.page, re.DOTALL)[0])

    def press(self, op: str) -> str:
        """The words of the next page; none if the definition was applied."""
        fields = re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', self.page)
        form = {name: html.unescape(value) for name, value in fields}
        answer = self.visitor.post("/console/editor", {**form, "text": self.text, "op": json.dumps(op)})
        assert answer.status in (200, 303), words(answer)
        self.page = answer.data.decode()
        return words(answer)


def pinned(cluster: Cluster, text: str) -> str:
    """The content that the current version of a definition has for its one name."""
    definition = json.loads(cluster.quorla("definition", "info", text.split('"')[1], "-o", "json"))["definition"]
    applied = quorla.Client(cluster.url, cluster.token).apply_definition(definition, dry_run=True)
    [pin] = json.loads(json.dumps(applied))["previous_pins"]
    return str(pin["digest"])


def test_the_editor_applies_only_the_content_that_was_reviewed(
    cluster: Cluster, visitor: Visitor, tmp_path: Path
) -> None:
    def put(content: str) -> str:
        (tmp_path / "index.html").write_text(content)
        cluster.quorla("file", "put", str(tmp_path), "--name", "pages")
        return str(re.findall("[0-9a-f]{64}", cluster.quorla("file", "info", "pages", "-o", "json"))[0])

    first = put("one")
    cluster.quorla("apply", "-", stdin=SITE)
    second = put("two")
    assert f'content of pages = "{first}" -> "{second}"' in cluster.quorla("apply", "-", "--dry-run", stdin=SITE)

    editor = Editor(visitor, "site")
    editor.text += 'memory = "64MiB"\n'
    review = editor.press("review")
    assert "1 change" in review and "leaves out the newest content of pages" in review
    assert (editor.press("apply"), pinned(cluster, SITE)) == ("", first)

    editor = Editor(visitor, "site")
    assert "content of pages" in editor.press("take_newest").partition("1 change")[2]
    put("three")
    assert (editor.press("apply"), pinned(cluster, SITE)) == ("", second)

    editor = Editor(visitor, "site")
    editor.text = editor.text.replace("pages", "absent")
    assert "The file set absent does not exist" in editor.press("review")


def test_a_question_is_whole_on_the_page_of_its_agent_and_a_second_answer_hears_of_the_first(
    cluster: Cluster, visitor: Visitor
) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    worker = quorla.Worker(client)
    question = "Refund this order? " * 30 + "It is 9,000 euros."

    @worker.function
    def chat(number: int, job: quorla.Job) -> str:
        return job.ask(question, answers=["yes", "no"]) if number == 0 else f"reply {number}."

    path = "/console/agent?queue=default&function=chat&key=ann"
    with working(worker, client):
        calls = client.submit_many([quorla.call(chat, number, key="ann") for number in range(55, -1, -1)])
        asking = str(calls[-1])
        assert any(question in visitor.text(path) for _ in tries())
        client.answer(asking, "yes")
        client.wait(asking, PATIENCE)
    [asked] = [job["id"] for job in client.list() if job.get("step_of") == asking]
    with pytest.raises(quorla.Refused, match='answered already with "yes"') as refused:
        client.answer(asked, "no")
    assert "retry" not in str(refused.value)

    replies: list[str] = []
    while True:
        page = visitor.get(path).data.decode()
        replies += re.findall(r"reply (\d+)\.", page)
        if "Earlier calls" not in page:
            break
        path = link(page, "Earlier calls")
    assert sorted(map(int, replies)) == list(range(1, 56))
    assert "Queue" in visitor.text("/console/agents").partition("Changed")[0].partition("Key")[2]
    assert visitor.get("/console/").headers["location"] == "/"


def test_costs_have_every_value_and_the_budgets_of_all_teams(cluster: Cluster, visitor: Visitor) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    worker = quorla.Worker(client)

    @worker.function
    def pay(amount: int, job: quorla.Job) -> None:
        job.spend(amount, on="search")

    with working(worker, client):
        for job in client.submit_many([quorla.call(pay, n, labels={"customer": f"c{n:02}"}) for n in range(1, 53)]):
            client.wait(str(job), PATIENCE)
    first = visitor.get("/console/costs?label=customer").data.decode()
    assert ">c01<" not in first and ">c01<" in visitor.get(link(first, "Next rows")).data.decode()
    found = visitor.get("/console/costs?label=customer&find=C02").data.decode()
    assert re.findall(r">(c\d\d)<", found) == ["c02"]

    cluster.quorla("team", "create", "shop")
    cluster.quorla("budget", "set", "--team", "shop", "5/day")
    cluster.quorla("budget", "set", "--label", "customer=c52", "1/month")
    page = visitor.text("/console/costs")
    assert "team shop" in page and "refuses a request that may cost more than 5.00" in page
    assert "spent: it refuses requests" in page


def test_a_rollback_gives_its_reason_and_a_retry_its_version(cluster: Cluster, visitor: Visitor) -> None:
    service = 'name = "web"\ncommand = ["sleep", "600"]\ninstances = 1\n'
    cluster.quorla("apply", "-", "--wait", stdin=service + 'update.watch = "0s"')
    broken = service + 'health = { command = ["false"] }\nupdate = { watch = "0s", deadline = "1s" }'
    command = [PROGRAM, "apply", "-", "--wait"]
    subprocess.run(command, env=cluster.environment(), input=broken.encode(), timeout=PATIENCE, check=False)
    pages = (visitor.text("/console/service?name=web") for _ in tries())
    page = next(page for page in pages if "The update before it failed: no further instance became ready" in page)
    assert "web/1: its version was rolled back" in page and "needs it no more" not in page

    client = quorla.Client(cluster.url, cluster.token)
    client.apply_definition({"name": "report", "job": quorla.job(["false"])})
    run = client.start_run("report")
    client.wait(run, PATIENCE)
    client.apply_definition({"name": "report", "job": quorla.job(["true"])})
    assert "A retry runs version 1 again, not the current version 2" in visitor.text(f"/console/job?id={run}")
