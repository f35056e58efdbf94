"""Graphs, the grid of runs, filters, and changing many jobs, in headless Chromium against a real node."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from browser import faults, logged_in_page
from cluster import PATIENCE, Cluster
from playwright.sync_api import Page, expect

import quorla

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium")]

LIVE = """
name = "live"
steps = [
  { name = "first", command = ["true"] },
  { name = "ask", command = ["quorla", "ask", "Go on?", "--answer", "yes", "--answer", "no"] },
  { name = "parts", command = ["sh", "-c", "test {} = 1 || exec sleep infinity"], tasks = "1-2", after = ["first"] },
  { name = "last", command = ["true"], after = ["ask"], if = { step = "ask", equals = "yes" } },
]
"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def page(cluster: Cluster) -> Iterator[Page]:
    with logged_in_page(cluster) as page:
        yield page


def test_a_run_is_followed_on_its_graph_and_in_the_grid(page: Page, cluster: Cluster) -> None:
    cluster.quorla("apply", "-", stdin=LIVE)
    page.goto(f"{cluster.url}/console/definition?name=live")
    expect(page.locator(".across .arrow")).to_have_count(4)
    expect(page.locator(".across .conditional")).to_have_count(1)
    page.get_by_role("button", name="Run now").click()
    cards = page.locator(".across .card")
    states = ["By hand", "first succeeded", "ask needs an answer", "parts 1 of 2 tasks", "last not started"]
    expect(cards).to_contain_text(states)
    # The run keeps the graph of its own version.
    cluster.quorla("apply", "-", stdin=LIVE.replace('"last"', '"renamed"'))
    page.get_by_role("button", name="no", exact=True).click()
    expect(cards.last).to_contain_text("last skipped")
    client = quorla.Client(cluster.url, cluster.token)
    run = page.url.split("id=")[1]
    client.cancel(run)
    expect(cards.nth(3)).to_contain_text("parts cancelled")
    client.wait(run, PATIENCE)
    retry = client.retry(run)

    page.goto(f"{cluster.url}/console/definition?name=live")
    rows = page.locator("#grid tbody tr")
    expect(rows.locator("th")).to_have_text(["Whole run", "first", "ask", "parts", "renamed", "last"])
    expect(rows.nth(1).locator("td")).to_have_text(["succeeded kept", re.compile(r"succeeded [\d.]+ m?s")])
    expect(rows.nth(3).locator("td")).to_contain_text(["running", "cancelled"])
    client.cancel(retry)
    client.wait(retry, PATIENCE)


def test_jobs_are_filtered_and_only_the_shown_ones_are_changed(page: Page, cluster: Cluster) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    calls = client.submit_many([quorla.call("absent", n, labels={"odd": str(n % 2)}) for n in range(120)])
    other = client.submit(quorla.call("other", 1, labels={"odd": "1"}))
    parent = client.submit(["quorla", "step", "inner", "--queue", "nested", "--", "true"], queue="nested", name="outer")
    client.wait(parent, PATIENCE)
    page.goto(f"{cluster.url}/console/jobs?queue=nested")
    expect(page.locator("tbody tr")).to_have_count(1)
    page.get_by_label("Show steps").check()
    page.get_by_role("button", name="Filter").click()
    expect(page.locator("tbody tr")).to_have_count(2)
    assert [job["id"] for job in client.list(queue="nested", without_steps=True)] == [str(parent)]

    page.get_by_role("link", name="Clear").click()
    page.get_by_label("Function", exact=True).fill("absent")
    page.get_by_label("Label", exact=True).fill("odd=1")
    page.get_by_label("Submitted").select_option("1h")
    page.get_by_role("button", name="Filter").click()
    expect(page).to_have_url(re.compile("function=absent"))
    page.get_by_label("Select all that match").check()
    page.get_by_role("button", name="Cancel…").click()
    expect(page.locator("h1")).to_have_text("Cancel 60 jobs?")
    later = client.submit(quorla.call("absent", 1, labels={"odd": "1"}))
    page.get_by_role("button", name="Cancel 60 jobs").click()
    expect(page.locator("h1")).to_have_text("Cancelled 60 jobs")
    assert {job["id"] for job in client.list(state="cancelled", function="absent")} == {
        str(call) for call in calls[1::2]
    }
    assert client.info(later)["state"] == client.info(other)["state"] == "queued"

    page.get_by_role("link", name="Back to the list").click()
    page.get_by_label("Select this page").check()
    page.get_by_role("button", name="Retry…").click()
    expect(page.locator("main")).to_contain_text("it has not ended")
    page.get_by_role("button", name="Retry 49 jobs").click()
    expect(page.locator("h1")).to_have_text("Retried 49 jobs")
    page.reload()
    assert len(list(client.list(function="absent"))) == 121 + 49


def test_axe_finds_no_serious_fault(page: Page, cluster: Cluster) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    steps = [{"name": name, "job": quorla.job([name])} for name in ["true", "false", "ls"]]
    client.apply_definition({"name": "seen", "steps": steps})
    run = client.start_run("seen")
    client.wait(run, PATIENCE)
    for path in [f"job?id={run}", "definition?name=seen", "jobs?find=seen&steps=1", "bulk?verb=retry&all=1&find=seen"]:
        page.goto(f"{cluster.url}/console/{path}")
        assert faults(page) == [], path
