"""The editor of definitions, in headless Chromium against a real node."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import faults, logged_in_page, watched_page
from cluster import Cluster
from playwright.sync_api import Page, expect

import quorla

pytestmark = pytest.mark.needs("chromium")

RICH = r"""
name = "rich"
on = { hook = "github", secret = "hub", old_secret = "older", paused = "skip" }
params = { region = "eu" }
labels = { team = "data" }
files = "conf=."
notify = "https://example.com/done"
notify_on = ["failure"]

[[steps]]
name = "list"
command = ["sh", "-c", "echo '</textarea><i>'\r\nls \u0007"]
save = ["a,b"]
env = { LINES = "one\ntwo" }
retry = { attempts_max = 3, jitter_percent = 0 }
constraints = ["zone=a"]

[[steps]]
name = "each"
function = "resize@2"
tasks_from = "list"
max_running = 2
cache = "7d"

[[steps]]
name = "sum"
command = ["wc", "-l"]
files_from = ["list"]
stdin = { base64 = "/wA=" }
if = { step = "list", field = "a.0", not_equals = 1.10 }
kill_signal = "int"
"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def page(cluster: Cluster) -> Iterator[Page]:
    with logged_in_page(cluster) as page:
        yield page


def stored(cluster: Cluster, name: str) -> str:
    return json.dumps(quorla.Client(cluster.url, cluster.token).ask("GET", f"/v1/definitions/{name}")["definition"])


def has_text(page: Page, part: str) -> None:
    expect(page.locator("#text")).to_have_value(re.compile(re.escape(part)))


def tab_to(page: Page, selector: str, key: str = "Tab") -> None:
    for _ in range(80):
        if page.evaluate("selector => document.activeElement.matches(selector)", selector):
            return
        page.keyboard.press(key)
    pytest.fail(f"{key} does not reach {selector}")


def type_in(page: Page, selector: str, text: str) -> None:
    tab_to(page, selector)
    page.keyboard.press("Control+a")
    page.keyboard.type(text)


def add_step(page: Page, name: str, script: str) -> None:
    """With the keyboard, after the selected step."""
    tab_to(page, "#add", "Shift+Tab")
    page.keyboard.press("Enter")
    expect(page.locator("#f-name")).to_be_focused()
    page.keyboard.type(name)
    type_in(page, "#f-run", script)
    has_text(page, f'name = "{name}"')


@pytest.mark.slow
def test_a_pipeline_is_built_with_the_keyboard_and_its_failed_step_is_found(page: Page, cluster: Cluster) -> None:
    page.goto(f"{cluster.url}/console/editor")
    type_in(page, "#f-name", "release")
    tab_to(page, "#f-trigger")
    page.keyboard.press("ArrowDown")
    expect(page.locator("#due")).to_be_visible()
    type_in(page, "[id='f-on.schedule']", "30 2 1 1 *")
    expect(page.locator("#due li").first).to_contain_text(re.compile(r"1 Jan \d+, 02:30"))
    page.keyboard.press("Escape")
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.locator("#f-name")).to_have_value("step-1")
    page.keyboard.type("fetch")
    type_in(page, "#f-run", "echo 17 orders")
    add_step(page, "check", "echo yes")
    add_step(page, "load", "echo no room >&2; exit 3")
    tab_to(page, "[id='f-if.step']")
    page.keyboard.press("End")
    expect(page.locator("#f-expected")).to_be_visible()
    type_in(page, "#f-expected", "yes")
    tab_to(page, "#group-input summary")
    page.keyboard.press("Enter")
    tab_to(page, "#f-input_from")
    page.keyboard.press("ArrowDown")
    add_step(page, "report", "echo done")
    add_step(page, "mistake", "false")
    tab_to(page, "[id='f-after.fetch']")
    page.keyboard.press("Space")
    has_text(page, 'after = ["report", "fetch"]')
    for key, steps in [("Escape", 5), ("Delete", 4), ("Control+z", 5), ("Control+Shift+z", 4)]:
        page.keyboard.press(key)
        expect(page.locator("[data-step]")).to_have_count(steps)
    page.keyboard.press("Control+s")
    expect(page.locator("h1")).to_have_text("Create release?")
    expect(page.locator("#changes")).to_contain_text('steps.load.if.equals"yes"')
    tab_to(page, "#apply")
    page.keyboard.press("Enter")

    expect(page.locator(".across .card")).to_have_count(5)
    tab_to(page, "#actions .main")
    page.keyboard.press("Enter")
    expect(page.locator(".across .is-bad")).to_contain_text(re.compile("load.*failed.*if check = yes"))
    expect(page.locator(".across .is-idle")).to_contain_text("report skipped")
    expect(page.get_by_role("region", name="Input of step load")).to_have_text("17 orders")
    tab_to(page, ".across .is-bad")
    page.keyboard.press("Enter")
    expect(page.get_by_role("region", name="Input", exact=True)).to_have_text("17 orders")
    page.goto(f"{cluster.url}/console/definition?name=release")
    expect(page.locator("#grid tr", has_text="load")).to_contain_text(re.compile(r"failed \d"))


def test_an_edit_loses_nothing_and_replaces_no_newer_version(page: Page, cluster: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "rich.toml"
    file.write_text(RICH)
    cluster.quorla("apply", str(file))
    before = stored(cluster, "rich")
    page.goto(f"{cluster.url}/console/editor?name=rich")
    for step in ["each", "sum", "list"]:
        page.locator(f"[data-step={step}]").click()
        expect(page.locator("#f-name")).to_have_value(step)
    assert page.locator("body i").count() == 0
    page.locator("[data-from=sum]").drag_to(page.locator("[data-step=each]"))
    expect(page.locator("#refusal")).to_contain_text("sum waits for each")
    page.locator("[data-from=list]").click()
    expect(page.locator("#f-name")).to_have_value("step-4")
    page.locator("[data-from=step-4]").drag_to(page.locator("[data-step=each]"))
    has_text(page, 'after = ["list", "step-4"]')
    for _ in range(2):
        page.get_by_role("button", name="Undo").click()
    expect(page.locator("[data-step]")).to_have_count(3)
    page.locator("[data-step=list]").click()
    expect(page.locator("#f-name")).to_have_value("list")
    page.locator("#f-name").fill("first")
    page.get_by_role("button", name="Review changes").click()
    expect(page.locator("h1")).to_have_text("Apply version 2 of rich?")

    file.write_text(RICH.replace('"eu"', '"us"'))
    cluster.quorla("apply", str(file), "--if-version", "1")
    theirs = stored(cluster, "rich")
    page.get_by_role("button", name="Apply").click()
    expect(page.locator("h1")).to_have_text("rich was changed meanwhile")
    expect(page.locator("#changes")).to_contain_text('params.region"eu""us"')
    assert stored(cluster, "rich") == theirs
    with pytest.raises(quorla.Refused, match="at version 2, not 1"):
        quorla.Client(cluster.url, cluster.token).apply_definition(json.loads(before), if_version=1)
    page.get_by_role("button", name="Compare my file with version 2").click()
    expect(page.locator("#changes")).to_contain_text('params.region"us""eu"')
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    page.get_by_role("button", name="Apply").click()
    expect(page.locator("#facts")).to_contain_text("Version3")
    assert stored(cluster, "rich") == before.replace('"list"', '"first"')
    download.value.save_as(file)
    assert not json.loads(cluster.quorla("apply", str(file), "-o", "json"))[0]["changed"]


def test_the_editor_works_without_scripts(cluster: Cluster) -> None:
    with watched_page(scripts=False) as page:
        page.goto(f"{cluster.url}/console/editor")
        page.locator("#token").fill(cluster.token)
        page.keyboard.press("Enter")
        page.locator("#f-name").fill("plain")
        page.get_by_role("button", name="Add a step").click()
        page.get_by_label("Script").fill("echo a\necho b")
        page.get_by_role("button", name="Review changes").click()
        page.get_by_role("button", name="Apply").click()
        expect(page.locator("h1")).to_have_text("plain")
    assert json.loads(stored(cluster, "plain"))["steps"][1]["job"]["command"] == ["sh", "-c", "echo a\necho b"]


@pytest.mark.slow
def test_a_pipeline_is_built_with_the_mouse(page: Page, cluster: Cluster) -> None:
    page.goto(f"{cluster.url}/console/editor")
    page.get_by_label("Name", exact=True).fill("clicked")
    for source, new in [("step-1", "step-2"), ("step-1", "step-3"), ("step-2", "step-4"), ("step-4", "step-5")]:
        page.get_by_role("button", name=f"New step after {source}").click()
        expect(page.locator("#f-name")).to_have_value(new)
    page.get_by_role("button", name="Remove").click()
    expect(page.locator("[data-step]")).to_have_count(4)
    page.locator("[data-from=step-3]").drag_to(page.locator("[data-step=step-4]"))
    has_text(page, 'after = ["step-2", "step-3"]')
    cross = page.locator("[aria-label='Disconnect step-2 from step-4']")
    place = cross.evaluate("button => button.getBoundingClientRect().toJSON()")
    page.mouse.move(place["x"] + place["width"] / 2, place["y"] + place["height"] / 2)
    cross.click()
    has_text(page, 'after = ["step-3"]')
    page.locator("[data-step=step-4]").click()
    expect(page.locator("#f-name")).to_have_value("step-4")
    page.get_by_label("Condition on the result of").select_option("step-3")
    page.get_by_label("Test", exact=True).select_option("contains")
    page.get_by_label("Value").fill("hell")
    page.get_by_role("button", name="Review changes").click()
    # The second half of a double click on the button before it.
    page.locator("#apply").dispatch_event("click", {"detail": 2})
    page.get_by_role("button", name="Back to editing").click()
    page.get_by_role("button", name="Review changes").click()
    expect(page.locator("h1")).to_have_text("Create clicked?")
    page.get_by_role("button", name="Apply").click()
    page.get_by_role("button", name="Run now").click()
    expect(page.locator(".across .is-good")).to_have_count(4)
    expect(page.locator(".across .is-good").last).to_contain_text("if step-3 contains hell, after step-3")


@pytest.mark.slow
def test_a_pasted_file_is_checked_converted_and_replaces_no_other_definition(page: Page, cluster: Cluster) -> None:
    cluster.quorla("apply", "-", stdin='name = "taken"\ncommand = ["true"]')
    page.goto(f"{cluster.url}/console/editor")
    pasted = "name: taken\nsteps:\n  - name: a\n    command: [ls]\n    atempts: 2\n"
    page.get_by_label("File", exact=True).fill(pasted)
    expect(page.locator("#status")).to_contain_text("Line 5: steps.a.atempts: unknown key; did you mean")
    page.get_by_role("link", name="Go to the line").click()
    page.keyboard.press("Home")
    for _ in "    a":
        page.keyboard.press("ArrowRight")
    page.keyboard.type("t")
    page.get_by_role("button", name="Convert to TOML").click()
    has_text(page, "attempts = 2")
    page.get_by_role("button", name="Review changes").click()
    expect(page.locator("h1")).to_have_text("taken exists already")
    assert json.loads(stored(cluster, "taken"))["job"]["command"] == ["true"]


@pytest.mark.slow
def test_an_overlay_is_dropped_only_after_a_warning(page: Page, cluster: Cluster, tmp_path: Path) -> None:
    (overlay := tmp_path / "live.toml").write_text('env.DB = "live"')
    (file := tmp_path / "layered.toml").write_text('name = "layered"\ncommand = ["true"]\nenv.DB = "test"')
    cluster.quorla("apply", str(file), "--overlay", str(overlay))
    page.goto(f"{cluster.url}/console/editor?name=layered")
    page.get_by_label("File", exact=True).fill('name = "layered"\ncommand = ["false"]')
    page.get_by_role("button", name="Review changes").click()
    expect(page.locator("#status")).to_contain_text("with the overlay live.toml")
    assert json.loads(stored(cluster, "layered"))["job"]["command"] == ["true"]
    page.get_by_role("button", name="Apply anyway").click()
    expect(page.locator("#facts")).to_contain_text("Version2")
    assert json.loads(stored(cluster, "layered"))["job"]["command"] == ["false"]


@pytest.mark.slow
def test_the_text_can_be_downloaded_when_the_node_or_the_login_is_gone(page: Page, cluster: Cluster) -> None:
    page.goto(f"{cluster.url}/console/editor")
    page.context.set_offline(True)
    page.get_by_label("File", exact=True).fill("# an hour of work")
    expect(page.locator("#status")).to_contain_text("The node does not answer")
    page.context.clear_cookies()
    page.context.set_offline(False)
    expect(page.locator("#status")).to_contain_text("Your login has ended")
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    assert download.value.suggested_filename == "pipeline.toml"
    assert download.value.path().read_text() == "# an hour of work"


@pytest.mark.slow
def test_axe_finds_no_serious_fault(page: Page, cluster: Cluster) -> None:
    client = quorla.Client(cluster.url, cluster.token)
    steps = [{"name": name, "job": quorla.job([name])} for name in ["true", "false", "ls"]]
    client.apply_definition({"name": "seen", "steps": steps})
    page.goto(f"{cluster.url}/console/editor?name=seen&step=false")
    page.get_by_text("Attempts and resources").click()
    page.get_by_label("Timeout of an attempt").fill("soon")
    expect(page.locator("#status")).to_contain_text("steps.false.timeout")
    assert faults(page) == []
    page.get_by_label("Timeout of an attempt").fill("1m")
    page.get_by_role("button", name="Review changes").click()
    expect(page.locator("#apply")).to_be_visible()
    assert faults(page) == []
