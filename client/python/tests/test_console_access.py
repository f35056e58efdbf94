"""Who may see and do what in the console: every page and every form, with every role."""

from __future__ import annotations

import json
import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import urllib3
from cluster import PATIENCE, PROGRAM, Cluster
from visitor import Visitor, words
from working import working

import quorla

SOURCES = Path(__file__).parents[3] / "frontends" / "console" / "src"
ALL = "admin operator client worker viewer"
CHANGERS = "admin operator client worker"
AGENT = {"queue": "default", "function": "f", "key": "k"}

PAGES = {
    "/": ALL,
    "/console/jobs": ALL,
    "/console/search?text=false": ALL,
    "/console/job?id={job}": ALL,
    "/console/output.txt?id={job}": ALL,
    "/console/stuck?like={job}": ALL,
    "/console/questions": ALL,
    "/console/functions": ALL,
    "/console/function?name=described": ALL,
    "/console/agents": ALL,
    "/console/agent?queue=default&function=f&key=k": ALL,
    "/console/queues": ALL,
    "/console/queue?name=default": ALL,
    "/console/definitions": ALL,
    "/console/definition?name=d": ALL,
    "/console/definition.toml?name=d": ALL,
    "/console/editor?name=d": ALL,
    "/console/bulk?verb=retry&all=1": ALL,
    "/console/services": ALL,
    "/console/service?name=s": ALL,
    "/console/models": ALL,
    "/console/costs": ALL,
    "/console/files": ALL,
    "/console/set?set=named": ALL,
    "/console/download?set={set}&path=a": ALL,
    "/console/download.tar?set={set}": ALL,
    "/console/download.input?job={job}": "admin",
    "/console/download.result?job={done}": ALL,
    "/console/download.state?queue=default&function=keep&key=s": ALL,
    "/console/nodes": ALL,
    "/console/teams": ALL,
    "/console/account": ALL,
    "/console/confirm?action=cancel&job={job}": ALL,
    "/console/changes?from=1": ALL,
    "/console/others": ALL,
    "/console/trial?id={job}": ALL,
    "/console/screen?job={job}&viewer={job}&attempt=0&version=0": ALL,
    "/console/audit": "admin operator viewer",
}
FILES = ["style.css", "live.js", "editor.js", "terminal.js"]
OPEN = {f"/console/{path}" for path in ["login", "oidc", "oidc/callback", *FILES]}
POSTED = {"/console/do", "/console/logout", "/console/keys", "/console/oidc/start", "/console/oidc/finish"}

FORMS = {
    **{action: ({"job": "{job}"}, CHANGERS) for action in ["retry", "cancel", "pause_job", "resume_job", "answer"]},
    **{action: ({"queue": "q"}, CHANGERS) for action in ["pause_queue", "resume_queue", "limit_queue"]},
    **{action: ({"definition": "d"}, CHANGERS) for action in ["run", "pause_definition", "resume_definition"]},
    **{action: ({"service": "s"}, CHANGERS) for action in ["scale_service", "restart_service", "roll_back_service"]},
    "move_jobs": ({"service": "s", "version": "1"}, CHANGERS),
    "retry_step": ({"job": "{job}", "step": "a"}, CHANGERS),
    "dismiss": ({"job": "{job}"}, CHANGERS),
    **{action: ({**AGENT, "version": "1"}, CHANGERS) for action in ["reset", "roll_back"]},
    **{action: ({"node": "n1"}, "admin operator") for action in ["drain", "undrain"]},
}


class Site:
    """A cluster with one of everything, and a visitor for each role."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.client = quorla.Client(cluster.url, cluster.token)
        self.job = str(self.client.submit(["false"]))
        self.client.wait(self.job, PATIENCE)
        self.done = cluster.quorla("job", "submit", "--", "echo").strip()
        self.client.wait(self.done, PATIENCE)
        self.client.submit(quorla.call("f", 1, key="k"))
        worker = quorla.Worker(self.client)

        @worker.function
        def keep(_: None, job: quorla.Job) -> None:
            job.state["kept"] = True

        with working(worker, self.client):
            self.client.call(keep, None, key="s", timeout=PATIENCE)
        self.client.ask("POST", "/v1/functions", {"functions": [{"name": "described"}]})
        headers = {"authorization": f"Bearer {cluster.token}"}
        stored = urllib3.request("POST", f"{cluster.url}/v1/files?file=a&name=named", body=b"a", headers=headers)
        self.set = stored.json()["digest"]
        self.client.apply_definition({"name": "d", "job": quorla.job(["true"])})
        self.client.apply_definition({"name": "s", "job": quorla.job(["true"]), "instances": {"min": 0, "max": 0}})
        self.visitors = {role: Visitor(cluster.url, self.token(role)) for role in ALL.split()}
        self.visitors["joining node"] = Visitor(cluster.url)
        self.visitors["joining node"].cookies["quorla"] = cluster.quorla("cluster", "join-token").strip()
        self.visitors["stranger"] = Visitor(cluster.url)

    def token(self, role: str, *more: str) -> str:
        return self.cluster.quorla("token", "create", "--role", role, *more).strip()


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    with Cluster(settings=["resources.gpu=2"]) as cluster:
        yield Site(cluster)


def is_let_in(status: int, location: str) -> bool:
    return status != 403 and not location.startswith("/console/login")


def test_the_tables_have_every_page_and_every_form() -> None:
    paths = {path for file in SOURCES.rglob("*.rs") for path in re.findall(r'"(/console/[a-z./]+)"', file.read_text())}
    assert paths - OPEN - POSTED == {page.split("?")[0] for page in PAGES} - {"/"}
    actions = (SOURCES / "action.rs").read_text().split("enum Action {")[1].split("\n}")[0]
    assert {name.lower() for name in re.findall(r"(\w+) \{", actions)} == {name.replace("_", "") for name in FORMS}


@pytest.mark.parametrize(("page", "roles"), PAGES.items())
def test_a_page_is_shown_to_its_roles_only(site: Site, page: str, roles: str) -> None:
    address = page.format(job=site.job, done=site.done, set=site.set)
    answers = {role: visitor.get(address) for role, visitor in site.visitors.items()}
    assert [role for role, answer in answers.items() if answer.status < 300] == roles.split()
    for answer in answers.values():
        assert answer.status < 300 or not is_let_in(answer.status, answer.headers.get("location", ""))
        assert answer.headers["content-security-policy"].startswith("default-src 'none'")
    assert b'action="/console/do' not in answers["viewer"].data, "a viewer gets no buttons"


def test_the_page_of_nodes_shows_their_gpus(site: Site) -> None:
    page = site.visitors["viewer"].text("/console/nodes")
    assert "GPUs in use" in page and "0 of 2" in page


def test_the_page_of_a_queue_sets_limits_for_each_customer_and_resets_its_breaker(site: Site) -> None:
    admin = site.visitors["admin"]
    client = quorla.Client(site.cluster.url, site.cluster.token)
    client.share_queue("shops", "shop")
    form = {"csrf": admin.csrf(), "queue": "shops"}
    admin.post("/console/do", {**form, "action": "limit_queue", "running_each": "3", "breaker": "1/1h"})
    client.wait(client.submit(["false"], queue="shops"))
    page = "/console/queue?name=shops"
    assert "Running for each shop" in admin.text(page)
    assert re.search("tripped after 1 failure.*Running for each value3Breaker1/1h", site.visitors["viewer"].text(page))
    admin.post("/console/do", {**form, "action": "resume_queue"})
    assert "tripped" not in admin.text(page)


def test_the_next_run_of_a_schedule_is_shown_with_its_zone() -> None:
    on = {"schedule": {"times": {"cron": "30 2 * * *"}, "timezone": "Asia/Tokyo"}}
    with Cluster() as cluster:
        quorla.Client(cluster.url, cluster.token).apply_definition({"name": "d", "on": on, "job": quorla.job(["true"])})
        shown = Visitor(cluster.url, cluster.token).text("/console/definition?name=d")
    assert "30 2 * * * in Asia/Tokyo" in shown
    assert re.search(r"next run is at [^.]*17:30 UTC", shown)


def test_only_the_submitter_and_administrators_type_in_a_session(site: Site) -> None:
    def refusals(token: str, visitors: dict[str, Visitor]) -> list[str]:
        job = str(quorla.Client(site.cluster.url, token).submit(quorla.job(["cat"], tty={})))
        form = {"job": job, "viewer": job, "attempt": "1", "offset": "0", "columns": "80", "rows": "24"}
        assert visitors["admin"].post("/console/keys", form).status == 403, "without the CSRF field"
        answers = {role: it.post("/console/keys", {**form, "csrf": it.csrf()}).json() for role, it in visitors.items()}
        site.client.cancel(job)
        return [role for role, answer in answers.items() if answer.get("error", {}).get("code") == "denied"]

    visitors = {role: site.visitors[role] for role in ALL.split()}
    visitors["ann"] = Visitor(site.cluster.url, site.token("client", "--person", "ann"))
    visitors["limited ann"] = Visitor(site.cluster.url, site.token("client", "--person", "ann", "--queue", "q"))
    refused = refusals(site.token("client", "--person", "ann"), visitors)
    assert refused == ["operator", "client", "worker", "viewer", "limited ann"]


@pytest.mark.parametrize("action", FORMS)
def test_a_form_is_accepted_from_its_roles_only(site: Site, action: str) -> None:
    fields, roles = FORMS[action]
    form = {"action": action, "answer": "yes", **{name: value.format(job=site.job) for name, value in fields.items()}}
    answers = {role: it.post("/console/do", {**form, "csrf": it.csrf()}) for role, it in site.visitors.items()}
    let_in = [role for role, answer in answers.items() if is_let_in(answer.status, answer.headers.get("location", ""))]
    assert let_in == roles.split()
    assert "can't be read" not in words(answers["admin"])


def test_the_editor_and_bulk_forms_are_accepted_from_their_roles_only(site: Site) -> None:
    review = {"op": '"review"', "text": 'name = "new"\ncommand = ["true"]'}
    for path, form in [("/console/editor", review), ("/console/bulk", {"verb": "cancel"})]:
        answers = {role: it.post(path, {**form, "csrf": it.csrf()}) for role, it in site.visitors.items()}
        assert [role for role, answer in answers.items() if answer.status == 200] == CHANGERS.split()
        assert site.visitors["admin"].post(path, form).status == 403, "without the CSRF field"


def test_a_refusal_that_leaves_the_form_unread_says_that_the_connection_ends(site: Site) -> None:
    admin, form = site.visitors["admin"], {"action": "pause_queue", "queue": "forged"}
    assert admin.post("/console/do", form, site="cross-site").headers["connection"] == "close"
    assert "connection" not in admin.post("/console/do", form).headers


def test_a_form_from_another_site_or_login_changes_nothing(site: Site) -> None:
    admin, form = site.visitors["admin"], {"action": "pause_queue", "queue": "forged"}
    assert admin.post("/console/do", form).status == 403
    assert admin.post("/console/do", {**form, "csrf": site.visitors["client"].csrf()}).status == 403
    assert admin.post("/console/do", {**form, "csrf": admin.csrf()}, site="same-site").status == 403
    assert Visitor(admin.url).post("/console/login", {"token": site.cluster.token}, site="cross-site").status == 403
    assert site.client.queue("forged")["paused"] is None


def test_a_form_that_is_sent_twice_takes_effect_once(site: Site) -> None:
    admin = site.visitors["admin"]
    form = {"action": "run", "definition": "d", "csrf": admin.csrf(), "once": "double-click"}
    [run] = {admin.post("/console/do", form).headers["location"] for _ in range(2)}
    assert run.startswith("/console/job?id=")


def test_a_login_is_hidden_from_scripts_and_the_api_and_ends_with_its_token(site: Site) -> None:
    visitor = Visitor(site.cluster.url)
    assert "not a token" in words(visitor.post("/console/login", {"token": "hunter2"}))
    token = site.token("viewer", "--name", "leaving")
    assert (
        "; HttpOnly; SameSite=Lax" in visitor.post("/console/login", {"token": f" {token}\r\n"}).headers["set-cookie"]
    )
    assert "Logged in as leaving" in visitor.text("/console/account")
    assert visitor.get("/v1/jobs").status == 401
    site.cluster.quorla("token", "revoke", "leaving")
    assert visitor.get("/").headers["location"] == "/console/login"


@pytest.mark.slow
def test_ten_thousand_jobs_are_paged_and_are_one_row_of_what_is_stuck(site: Site) -> None:
    viewer = site.visitors["viewer"]
    site.cluster.quorla("queue", "pause", "many", "--reason", "the database is down")
    for _ in range(10):
        site.client.submit_many([quorla.job(["true"], queue="many")] * 1000)
    first = viewer.get("/")
    assert len(first.data + viewer.get("/console/style.css").data + viewer.get("/console/live.js").data) < 100 << 10
    groups = json.loads(site.cluster.quorla("job", "list", "--stuck", "-o", "json"))["groups"]
    assert [(group["reason"], group["jobs"]) for group in groups] == [("no_worker", 1), ("queue_is_paused", 10_000)]
    assert "10,001 jobs are stuck" in words(first)
    assert "No worker offers the function f" in words(first)
    seen: list[str] = []
    pages = ["/console/jobs?queue=many"]
    while pages:
        page = viewer.get(pages.pop().replace("&amp;", "&")).data.decode()
        seen += re.findall(r'<tr id="([^"]+)"', page)
        pages = re.findall(r'rel="next" href="([^"]+)"', page)
    assert len(seen) == len(set(seen)) == 10_000


def test_quorla_console_lets_in_only_its_link(site: Site) -> None:
    command = [PROGRAM, "console"]
    with subprocess.Popen(command, env=site.cluster.environment(), stdout=subprocess.PIPE, text=True) as console:
        try:
            assert console.stdout
            url, secret = console.stdout.readline().strip().split("/console/login#token=")
            assert Visitor(url, site.cluster.token).get("/").status == 303
            visitor = Visitor(url, secret)
            assert "false failed" in visitor.text(f"/console/job?id={site.job}")
            visitor.post("/console/do", {"action": "pause_queue", "queue": "forwarded", "csrf": visitor.csrf()})
            assert site.client.queue("forwarded")["paused"]
            cookies = dict(visitor.cookies)
            visitor.post("/console/logout", {"csrf": visitor.csrf()})
            visitor.cookies = cookies
            assert visitor.get("/").status == 303, "a logout ends its session"
        finally:
            console.send_signal(signal.SIGINT)
    assert console.returncode == 0


def test_paused_jobs_and_tasks_that_fit_nowhere_are_stuck_and_those_that_wait_for_a_limit_are_not() -> None:
    with Cluster() as cluster:
        client = quorla.Client(cluster.url, cluster.token)
        cluster.quorla("queue", "set", "one", "--running", "1")
        *_, paused = client.submit_many([quorla.job(["sleep", "600"], queue="one")] * 3)
        cluster.quorla("job", "pause", str(paused), "--reason", "later")
        cluster.quorla("array", "submit", "--tasks", "1-7", "--constraint", "gpu=big", "--", "true")
        groups = client.ask("GET", "/v1/stuck")["groups"]
        assert [(group["reason"], group["jobs"]) for group in groups] == [("job_is_paused", 1), ("no_node", 7)]
        assert groups[0]["why"].endswith("paused it: later")
        assert "n1: needs gpu=big" in groups[1]["why"]
        cluster.quorla("node", "label", "n1", "gpu=big")
        cluster.quorla("job", "resume", str(paused))
        assert client.ask("GET", "/v1/stuck")["groups"] == []
