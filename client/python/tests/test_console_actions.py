"""A form of the console applies to what its page has shown, once. Over plain HTTP, against one real node."""

from __future__ import annotations

import html
import json
import re
import subprocess
from collections.abc import Iterator
from urllib.parse import urlencode

import pytest
import urllib3
from cluster import PATIENCE, Cluster
from visitor import Visitor, words
from working import eventually, working

import quorla

CHANGED = "This has changed since you saw it"


class Form:
    """The form of a page that has a button with this label."""

    def __init__(self, visitor: Visitor, path: str, label: str) -> None:
        page = visitor.get(path).data.decode()
        forms = re.findall(r"<form.*?</form>", page, re.DOTALL)
        [self.html] = [form for form in forms if f">{label}</button>" in form]
        self.visitor = visitor
        self.address = html.unescape(re.findall(r' action="([^"]+)"', self.html)[0])
        fields = re.findall(r'<input[^>]* name="([^"]+)" value="([^"]*)"', self.html)
        self.fields = {name: html.unescape(value) for name, value in fields}

    def send(self, **typed: str) -> urllib3.BaseHTTPResponse:
        return self.visitor.post(self.address, {**self.fields, **typed})

    def leads_to(self) -> str:
        """The address of the page that asks for confirmation."""
        return f"{self.address.split('?')[0]}?{urlencode(self.fields)}"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


@pytest.fixture(scope="module")
def tess(cluster: Cluster) -> Visitor:
    return Visitor(cluster.url, cluster.quorla("token", "create", "--role", "admin", "--name", "tess").strip())


def test_an_agent_goes_back_version_by_version_and_is_reset_once(
    cluster: Cluster, client: quorla.Client, tess: Visitor
) -> None:
    worker = quorla.Worker(client)

    @worker.function
    def chat(said: str, job: quorla.Job) -> None:
        job.state["said"] = said

    with working(worker, client):
        for said in ["one", "two", "bad"]:
            client.call(chat, said, key="ann", timeout=PATIENCE)
        client.call(chat, "built", key="ann", queue="builds", timeout=PATIENCE)
    page = "/console/agent?queue=default&function=chat&key=ann"
    stale = Form(tess, page, "Roll back to version 2")
    Form(tess, page, "Roll back to version 2").send()
    shown = tess.text(page)
    assert "You rolled chat ann back to version 2." in shown and "tess rolled the state back to version 2 at" in shown
    assert "You rolled" not in tess.text(page)
    assert re.search(f"{CHANGED}.*tess rolled the state back to version 2", words(stale.send()))
    Form(tess, page, "Roll back to version 1").send()
    assert client.agent_state("chat/ann", queue="default") == {"said": "one"}

    limited = cluster.quorla("token", "create", "--queue", "builds").strip()
    assert quorla.Client(cluster.url, limited).agent_state("chat/ann") == {"said": "built"}
    assert quorla.Client(cluster.url, limited).agent_state("chat/ann", queue="default") == {"said": "one"}
    assert Form(Visitor(cluster.url, limited), page, "Restore version 3").send().status == 403

    question = Form(tess, page, "Reset").leads_to()
    first, second = (Form(tess, question, "Reset it") for _ in range(2))
    assert [first.send().status, first.send().status, second.send().status] == [303, 303, 409]
    assert "tess reset the state" in tess.text(question)
    with pytest.raises(subprocess.CalledProcessError):
        cluster.quorla("agent", "reset", "chat/ann", "--queue", "default", "--if-version", "5")
    assert len(client.agent("chat/ann", queue="default")["versions"]) == 6


def test_work_is_retried_once(client: quorla.Client, tess: Visitor) -> None:
    job = client.submit(["false"], queue="retried")
    client.wait(job, PATIENCE)
    page, everything = f"/console/job?id={job}", "/console/bulk?verb=retry&all=1&queue=retried"
    stale = Form(tess, page, "Retry")
    for _ in range(2):
        assert "Retried 1 job" in words(Form(tess, everything, "Retry 1 job").send())
        eventually(lambda: all(one["state"] == "failed" for one in client.list(queue="retried")))
    assert re.search(f"{CHANGED}.*It was retried", words(stale.send()))
    assert "It was retried as a new job" in tess.text(page)
    assert len(list(client.list(queue="retried"))) == 3


def test_a_form_of_a_queue_undoes_no_newer_change_and_keeps_what_was_typed(
    cluster: Cluster, client: quorla.Client, tess: Visitor
) -> None:
    page = "/console/queue?name=limited"
    cluster.quorla("queue", "pause", "limited")
    limits, resume = Form(tess, page, "Save limits"), Form(tess, page, "Resume limited")
    refused = limits.send(rate="fast", running="7")
    assert (refused.status, b'value="fast"' in refused.data, b'value="7"' in refused.data) == (400, True, True)
    cluster.quorla("queue", "set", "limited", "--breaker", "5/30s")
    assert re.search(f"{CHANGED}.*breaker 5/30s.*dev-client changed that", words(limits.send(running="7")))
    Form(tess, page, "Save limits").send(running="7")
    assert client.queue("limited")["limits"]["running_max"] == 7 and client.queue("limited")["limits"]["breaker"]

    cluster.quorla("queue", "resume", "limited")
    cluster.quorla("queue", "pause", "limited", "--reason", "a new outage")
    assert re.search(f"{CHANGED}.*a new outage", words(resume.send()))
    assert client.queue("limited")["paused"]


def test_a_service_is_stopped_only_after_a_question_and_rolled_back_once(client: quorla.Client, tess: Visitor) -> None:
    def deploy(word: str) -> None:
        job = quorla.job(["sh", "-c", f"exec sleep infinity # {word}"])
        client.apply_definition(
            {"name": "web", "job": job, "instances": {"min": 1, "max": 1}, "update": {"watch_ms": 0}}
        )
        settle()

    def settle() -> None:
        eventually(lambda: client.ask("GET", "/v1/services/web")["summary"]["update"]["state"] == "succeeded")

    deploy("good")
    deploy("broken")
    page = "/console/service?name=web"
    question = Form(tess, page, "Roll back").leads_to()
    assert "Version 2 is replaced with version 1" in tess.text(question)
    first, second = (Form(tess, question, "Roll it back") for _ in range(2))
    assert first.send().status == 303
    assert re.search(f"{CHANGED}.*tess rolled it back to version 1", words(second.send()))
    settle()
    assert b">Roll back<" not in tess.get(page).data

    assert Form(tess, page, "Scale").send(instances="auto").status == 303
    assert "Stop web?" in words(Form(tess, page, "Scale").send(instances="0"))
    assert client.ask("GET", "/v1/services/web")["summary"]["wanted"] == 1
    Form(tess, page, "Scale").send(instances="0", stops="yes")
    assert client.ask("GET", "/v1/services/web")["summary"]["wanted"] == 0


def test_a_run_gets_its_parameters_and_a_step_that_never_restarts_is_asked_about(
    cluster: Cluster, client: quorla.Client, tess: Visitor
) -> None:
    steps = 'steps = [{ name = "two", command = ["false"], restart = "never" }]'
    cluster.quorla("apply", "-", stdin=f'name = "pay"\nparams = {{ region = "eu", size = "s" }}\n{steps}')
    question = Form(tess, "/console/definition?name=pay", "Run now…").leads_to()
    page = Form(tess, question, "Run now").send(**{"param.region": "us"}).headers["location"]
    run = client.wait(page.split("=")[1], PATIENCE)
    assert run["origin"] and run["origin"]["params"] == {"region": "us", "size": "s"}
    retry = Form(tess, page, "Retry from two")
    assert "Run the step two again?" in words(retry.send())
    assert retry.send(action="retry_step", step="two").status == 303


def test_a_row_of_stuck_jobs_leads_to_these_jobs_only(cluster: Cluster, client: quorla.Client, tess: Visitor) -> None:
    stuck = {str(client.submit(quorla.call("absent", number, queue="mixed"))) for number in range(2)}
    cluster.quorla("job", "submit", "--queue", "mixed", "--delay", "1h", "--", "true")
    eventually(lambda: b"/console/stuck?like=" in tess.get("/").data)
    like = re.findall(r'/console/stuck\?like=([^"]+)', tess.get("/").data.decode())[0]
    assert "2 stuck jobs" in tess.text(f"/console/stuck?like={like}")
    Form(tess, f"/console/bulk?verb=cancel&like={like}", "Cancel 2 jobs").send()
    assert {job["id"] for job in client.list(queue="mixed", state="cancelled")} == stuck


def test_failed_undos_are_listed_and_can_be_dismissed(cluster: Cluster, client: quorla.Client, tess: Visitor) -> None:
    for _ in range(2):
        client.wait(
            client.submit(["sh", "-c", "quorla step book --undo false -- true; exit 1"], queue="undone"), PATIENCE
        )
    groups = json.loads(cluster.quorla("job", "list", "--stuck", "-o", "json"))["groups"]
    [like] = [group["job"] for group in groups if group["reason"] == "undo_failed"]
    assert "2 failed undos" in tess.text(f"/console/stuck?like={like}")
    assert tess.post("/console/do", {"action": "dismiss", "job": like, "csrf": tess.csrf()}).status == 303
    eventually(lambda: b">Dismiss<" in tess.get("/").data)


def test_the_team_is_in_every_address_and_in_no_cookie(cluster: Cluster, tess: Visitor) -> None:
    cluster.quorla("team", "create", "red")
    red = quorla.Client(cluster.url, cluster.token, team="red")
    job = red.submit(["true"], queue="shared")
    assert tess.get(f"/console/job?id={job}").headers["location"] == f"/console/job?id={job}&team=red"
    assert "All teams" in tess.text("/console/queue?name=shared")
    page = "/console/queue?name=shared&team=red"
    addresses = re.findall(r' (?:href|action)="(/[^"]*)"', tess.get(page).data.decode().split("<body>")[1])
    assert addresses and [address for address in addresses if "team=red" not in address] == []
    assert Form(tess, page, "Pause shared").send().headers["location"] == page
    assert red.queue("shared")["paused"]
    other = Visitor(cluster.url, cluster.quorla("token", "create", "--team", "default").strip())
    assert other.get(page).status == 404


def test_a_logout_ends_its_session_and_no_other(cluster: Cluster) -> None:
    leaving, staying = (Visitor(cluster.url, cluster.token) for _ in range(2))
    cookies = dict(leaving.cookies)
    assert cluster.token not in cookies["quorla"]
    leaving.post("/console/logout", {"csrf": leaving.csrf()})
    leaving.cookies = cookies
    assert leaving.get("/").headers["location"] == "/console/login"
    assert "Logged in as" in staying.text("/console/account")
