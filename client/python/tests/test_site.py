"""The manual as a web site: built by `make site`, served below a path, and used in headless Chromium."""

from __future__ import annotations

import os
import re
import subprocess
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from browser import watched_page
from playwright.sync_api import Page, expect
from sources import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "node")]

BUILT = ROOT / "target/site/html"
GUIDE = "docs/guides/update-a-service/"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of the site. It has a path, as on GitHub Pages."""
    served = tmp_path_factory.mktemp("site")
    (served / "quorla").symlink_to(BUILT)
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=served)) as server:
        url = f"http://127.0.0.1:{server.server_port}/quorla"
        subprocess.run([ROOT / "scripts/site/build.sh"], env={**os.environ, "SITE_URL": url}, check=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"{url}/"
        server.shutdown()


@pytest.fixture
def page(site: str) -> Iterator[Page]:
    """Fails the test if the site asks another host for anything, or for a file that it lacks."""
    wrong: list[str] = []
    with watched_page() as page:
        page.route(lambda url: not url.startswith(site), lambda route: route.abort())
        page.on("request", lambda asked: None if asked.url.startswith(site) else wrong.append(asked.url))
        page.on("response", lambda response: wrong.append(response.url) if response.status == 404 else None)
        yield page
    assert not wrong


@pytest.mark.parametrize("name", ["llms.txt", "llms-full.txt"])
def test_links_for_models_lead_to_pages(site: str, name: str) -> None:
    linked = {BUILT / path for path in re.findall(rf"{re.escape(site)}([^\s>)#]*)", (BUILT / name).read_text())}
    assert BUILT / GUIDE / "index.md" in linked
    assert [path for path in linked if not (path.is_file() or (path / "index.html").is_file())] == []


def test_the_copy_button_takes_only_the_commands(site: str, page: Page) -> None:
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto(site + GUIDE)
    page.locator(".highlight", has_text="$ quorla apply web.toml --wait").first.get_by_role("button").click()
    copied = page.evaluate("navigator.clipboard.readText()")
    assert re.split(r"\n+", copied) == ["quorla apply web.toml --wait", "quorla service list"]


@pytest.mark.parametrize(
    ("words", "first"),
    [
        ("backup", "docs/guides/back-up-and-restore/"),
        ("sandbox", "docs/guides/run-untrusted-code/"),
        ("retention.hot", "docs/reference/configuration/"),
    ],
)
def test_search_prefers_guides_and_finds_keys(site: str, page: Page, words: str, first: str) -> None:
    page.goto(site)
    page.locator(".md-search__button").click()
    page.get_by_role("combobox").fill(words)
    expect(page.locator('a[href*="?h="]').first).to_have_attribute("href", re.compile(f"^{re.escape(site + first)}"))


def test_diagrams_are_drawn(site: str, page: Page) -> None:
    for source in sorted(ROOT.glob("docs/concepts/*.md")):
        page.goto(f"{site}docs/concepts/{source.stem}/")
        # The theme replaces the text of a diagram only if Mermaid could draw it.
        expect(page.locator("div.mermaid")).to_have_count(source.read_text().count("```mermaid"))


def test_pages_fit_a_phone_and_follow_its_dark_mode(site: str, page: Page) -> None:
    page.set_viewport_size({"width": 390, "height": 800})
    page.emulate_media(color_scheme="dark")
    for path in ["", GUIDE, "docs/reference/configuration/"]:
        page.goto(site + path)
        expect(page.locator("body")).to_have_attribute("data-md-color-scheme", "slate")
        assert page.evaluate("document.documentElement.scrollWidth") <= 390, path
