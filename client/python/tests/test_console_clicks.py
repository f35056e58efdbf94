"""Double clicks, two tabs, Back and a logout, in headless Chromium against real nodes."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from browser import logged_in_page
from cluster import PATIENCE, Cluster
from playwright.sync_api import Page, expect
from visitor import Visitor
from working import eventually, working

import quorla

pytestmark = [pytest.mark.needs("chromium"), pytest.mark.slow]

STOP_CLOCK = """const sheet = new CSSStyleSheet();
sheet.replaceSync(`button {
  animation-play-state: paused !important;
  animation-delay: -${sessionStorage.gap}ms !important;
}`);
document.adoptedStyleSheets = [sheet];"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster(nodes=3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


@pytest.fixture
def page(cluster: Cluster) -> Iterator[Page]:
    with logged_in_page(cluster) as page:
        yield page


def test_a_double_click_answers_one_question(page: Page, cluster: Cluster, client: quorla.Client) -> None:
    for number in range(7):
        client.submit(["quorla", "ask", f"Refund {number}?", "--answer", "yes", "--answer", "no"])
    page.goto(f"{cluster.url}/console/questions")
    expect(page.locator("h1")).to_have_text("7 open questions")
    # A busy machine can't keep a gap. So each new page stops its own clock, at the time when the second click comes.
    page.add_init_script(STOP_CLOCK)
    for gap_ms, left in [(200, 6), (320, 5), (450, 4)]:
        page.evaluate("gap => { sessionStorage.gap = gap }", gap_ms)
        yes = page.get_by_role("button", name="yes").first
        with page.expect_navigation():
            yes.click()
        box = yes.bounding_box()
        assert box
        page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        page.evaluate("document.adoptedStyleSheets = []")
        expect(page.locator("#done")).to_contain_text("You answered “yes” to: Refund")
        expect(page.locator("h1")).to_have_text(f"{left} open questions")
    page.reload()
    expect(page.locator("h1")).to_have_text("4 open questions")


def test_back_and_a_second_tab_change_nothing(page: Page, cluster: Cluster, client: quorla.Client) -> None:
    worker = quorla.Worker(client)

    @worker.function
    def chat(said: str, job: quorla.Job) -> None:
        job.state["said"] = said

    with working(worker, client):
        client.call(chat, "hello", key="ann", timeout=PATIENCE)
    cluster.quorla("team", "create", "red")
    other = quorla.Client(cluster.url, cluster.token, team="red").submit(quorla.call("chat", "red", key="ann"))
    page.goto(f"{cluster.url}/console/agent?queue=default&function=chat&key=ann")
    with page.expect_popup() as opened:
        page.evaluate("address => void open(address)", f"/console/job?id={other}")
    expect(opened.value.locator("#team")).to_have_text("Team red")
    opened.value.close()
    page.reload()
    expect(page.locator("#state")).to_contain_text("hello")

    page.get_by_role("button", name="Reset").click()
    page.get_by_role("button", name="Reset it").click()
    expect(page.locator("#done")).to_have_text("You reset chat ann.")
    page.go_back()
    expect(page.locator("main")).to_contain_text("dev reset the state")
    expect(page.get_by_role("button", name="Reset it")).to_have_count(0)
    assert len(client.agent("chat/ann")["versions"]) == 2


def test_limits_that_are_being_typed_keep_the_version_that_was_shown(page: Page, cluster: Cluster) -> None:
    page.goto(f"{cluster.url}/console/queue?name=typed")
    page.get_by_label("Run at most").fill("3")
    cluster.quorla("queue", "set", "typed", "--breaker", "5/30s")
    cluster.quorla("queue", "pause", "typed")
    expect(page.locator("h1")).to_have_text("Queue typed is paused")
    page.get_by_role("button", name="Save limits").click()
    expect(page.locator("main")).to_contain_text("Now they are: breaker 5/30s")


def test_a_session_works_at_every_node_until_its_logout(cluster: Cluster) -> None:
    first, *others = (Visitor(url) for url in cluster.nodes())
    first.post("/console/login", {"token": cluster.token})
    for other in others:
        other.cookies = dict(first.cookies)
        assert "Logged in as" in other.text("/console/account")
    others[0].post("/console/logout", {"csrf": others[0].csrf()})
    eventually(lambda: first.get("/").status == others[1].get("/").status == 303)
