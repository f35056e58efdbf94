"""The console with several gateways, named images, HTTPS, an identity provider, and in Firefox."""

from __future__ import annotations

import hashlib
import io
import json
import os
import platform
import re
import signal
import sys
import tarfile
from pathlib import Path

import pytest
import urllib3
from balancer import balancer, free_url, write_certificates
from browser import logged_in_page, sign_in, watched_page
from cluster import PATIENCE, Cluster, tries
from firefox import firefox
from needs import leave_out
from playwright.sync_api import expect
from test_console_oidc_provider import INSTALLED, console
from test_console_pages import pinned
from test_gateway import certify
from visitor import Visitor

import quorla

pytestmark = pytest.mark.slow

ASK = ["quorla", "ask", "Go on?", "--answer", "yes", "--answer", "no"]
SERVER = f'exec "{sys.executable}" -m http.server --bind 127.0.0.1 $PORT'
WEB = f"""name = "web"
command = {json.dumps(["sh", "-c", SERVER])}
instances = 1
update.watch = "0s"
route = {{ path = "/", access = "public" }}
"""


def test_the_page_of_a_service_names_the_gateway_whose_counts_are_lost() -> None:
    with Cluster(3) as cluster:
        cluster.quorla("apply", "-", "--wait", stdin=WEB)
        visitor = Visitor(cluster.url, cluster.token)

        def await_page(pattern: str) -> str:
            page = ""
            for _ in tries():
                if re.search(pattern, page := visitor.text("/console/service?name=web")):
                    return page
            raise AssertionError(page)

        await_page("Gateway of n1.*Gateway of n2.*Gateway of n3")
        for gateway in json.loads(cluster.quorla("service", "info", "web", "-o", "json"))["gateways"]:
            statuses = (urllib3.request("GET", gateway["url"], retries=False, timeout=PATIENCE).status for _ in tries())
            assert 200 in statuses
        assert "not counted" not in await_page(r"Requests\d+ requests in the last hour")

        os.kill(list(cluster.nodes().values())[2], signal.SIGKILL)
        await_page("At least .* in the last hour.*Requests to n3 are not counted, because it does not answer")
        for _ in tries():
            cluster.restart_ended_nodes()
            if "Requests to n3 before its start at" in (page := visitor.text("/console/service?name=web")):
                break
        assert "Requests to n3 before its start at" in page and "At least" in page


def archive(files: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    return out.getvalue()


def import_image(cluster: Cluster, path: Path, content: str) -> None:
    """Stores an image with one file as `tool:1`, from an archive as `docker save` writes it."""
    layer = archive({"version": content.encode()})
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    architecture = "arm64" if platform.machine() == "aarch64" else "amd64"
    config = json.dumps({"architecture": architecture, "os": "linux", "config": {}, "rootfs": rootfs}).encode()
    name = f"{hashlib.sha256(config).hexdigest()}.json"
    manifest = json.dumps([{"Config": name, "RepoTags": ["tool:1"], "Layers": ["layer.tar"]}]).encode()
    path.write_bytes(archive({"manifest.json": manifest, name: config, "layer.tar": layer}))
    cluster.quorla("image", "import", str(path), "--name", "tool:1")


@pytest.mark.needs("chromium")
def test_an_edit_takes_the_new_content_of_an_image_only_on_request(tmp_path: Path) -> None:
    text = 'name = "build"\ncommand = ["make"]\nimage = "tool:1"\n'
    with Cluster() as cluster, logged_in_page(cluster) as page:
        import_image(cluster, tmp_path / "image.tar", "one")
        cluster.quorla("apply", "-", stdin=text)
        first = pinned(cluster, text)
        import_image(cluster, tmp_path / "image.tar", "two")
        for version, takes_newest in [(2, False), (3, True)]:
            page.goto(f"{cluster.url}/console/editor?name=build")
            page.locator("#text").fill(f"{text}attempts = {version}\n")
            page.get_by_role("button", name="Review changes").click()
            expect(page.locator("#outdated")).to_contain_text("tool:1")
            if takes_newest:
                page.get_by_role("button", name="Review with the newest content").click()
            expect(page.locator("#changes-heading")).to_have_text("2 changes" if takes_newest else "1 change")
            page.get_by_role("button", name="Apply").click()
            expect(page.locator("#facts")).to_contain_text(f"Version{version}")
            assert (pinned(cluster, text) != first) == takes_newest


@pytest.mark.needs("chromium")
def test_over_https_a_page_is_live_and_its_cookie_is_secure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    certify(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "cert.pem"))
    settings = [f"http.cert={tmp_path}/cert.pem", f"http.key={tmp_path}/key.pem"]
    with Cluster(settings=settings) as cluster, logged_in_page(cluster) as page:
        assert page.url.startswith("https://")
        logins = [cookie for cookie in page.context.cookies() if cookie["httpOnly"]]
        assert logins and all(cookie["secure"] and cookie["name"].startswith("__Host-") for cookie in logins)
        job = cluster.quorla("job", "submit", "-o", "id", "--", *ASK).strip()
        page.get_by_role("button", name="yes", exact=True).click()
        cluster.quorla("job", "wait", job)


@pytest.mark.needs("chromium", "nginx")
def test_a_person_logs_in_through_a_provider_and_a_balancer_and_answers_by_name(tmp_path: Path) -> None:
    if not INSTALLED:
        leave_out("node", "oidc-provider is not installed: make test-python installs it with npm")
    url = free_url()
    write_certificates(tmp_path)
    with (
        console(tmp_path, "defaults", url=url, nodes=3) as cluster,
        balancer(tmp_path, url, list(cluster.nodes())),
        watched_page() as page,
    ):
        client = quorla.Client(cluster.url, cluster.token)
        job = client.submit(ASK)
        sign_in(page, f"{url}/console/oidc?back=/console/questions", "ann")
        page.click("text=Continue")
        page.get_by_role("button", name="yes", exact=True).click()
        client.wait(job, PATIENCE)
        assert "ann@example.com" in cluster.quorla("audit", "list").partition("answer")[0].splitlines()[-1]
        page.goto(f"{url}/console/account")
        page.get_by_role("button", name="Log out").click()
        expect(page.locator("#login")).to_be_attached()


@pytest.mark.needs("firefox")
def test_in_firefox_pages_are_live_and_the_editor_applies(tmp_path: Path) -> None:
    name = "convert-the-images-of-customers-to-small-ones-1"
    with Cluster() as cluster, firefox(tmp_path) as browser:
        browser.open(cluster.link)
        browser.expect("h1", "Nothing is stuck")
        client = quorla.Client(cluster.url, cluster.token)
        job = client.submit(ASK)
        browser.expect("legend", "Go on?")
        for _ in tries():
            if browser.evaluate("document.querySelector('button[value=yes]') !== null"):
                browser.click("button[value=yes]")
            if client.info(job)["state"] == "succeeded":
                break
        assert client.info(job)["state"] == "succeeded"

        client.apply_definition({"name": "images", "steps": [{"name": name, "job": quorla.job(["true"])}]})
        browser.open(f"{cluster.url}/console/editor?name=images")
        browser.expect("h1", "Edit images")
        browser.click("#add")
        browser.expect("#text", "step-2")
        browser.click("#review")
        browser.expect("h1", "Apply version 2 of images?")
        browser.click("#apply")
        browser.expect("#facts", "Version2")
        titles = "[...document.querySelectorAll('.across .card > b')]"
        assert browser.evaluate(f"{titles}.filter((title) => title.scrollWidth <= title.clientWidth).length") == 3
