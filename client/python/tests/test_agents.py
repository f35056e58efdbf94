"""The agents of examples/, deployed with `quorla apply` as they stand, against a provider with scripted answers.

With QUORLA_TESTS_LONG, uv installs their packages, as for a user. Otherwise they use the packages of the tests.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import urllib3
from cluster import PATIENCE, PROGRAM
from identity import identity_provider, log_in
from needs import leave_out, require
from playwright.sync_api import Page, expect, sync_playwright
from provider import Provider, Reply

from quorla.testing import DevCluster

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
LONG = bool(os.environ.get("QUORLA_TESTS_LONG"))
CHROMIUM = shutil.which("chromium")


TEST = "import unittest, add\nclass Test(unittest.TestCase):\n    def test(self): self.assertEqual(add.add(1, 2), 3)\n"


@pytest.fixture(scope="module")
def provider() -> Iterator[Provider]:
    with Provider() as serving:
        yield serving


@pytest.fixture(scope="module")
def cluster(provider: Provider, tmp_path_factory: pytest.TempPathFactory) -> Iterator[DevCluster]:
    """Jobs of `quorla dev` look in an active virtual environment first, so one with our `uv` hides any other."""
    if sys.version_info < (3, 11):
        leave_out("python", "the agents need Python 3.11")
    here = tmp_path_factory.mktemp("agents")
    (here / "bin").mkdir()
    (here / "pyvenv.cfg").touch()
    uv = f'SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt exec {Path(sys.executable).with_name("uv")} "$@"'
    (here / "bin/uv").write_text("#!/bin/sh\n" + (uv if LONG else f'exec {sys.executable} "$2"'))
    (here / "bin/uv").chmod(0o755)
    (here / "models.toml").write_text('name = "models"\n' + provider.table("smart"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(here / "bin"), prepend=os.pathsep)
        with DevCluster(program=PROGRAM, settings={"resources.slots": 32}, timeout="5m") as real:
            real.quorla("apply", here / "models.toml")
            yield real


def deploy(cluster: DevCluster, *agents: str) -> str:
    """Returns the URL of the gateway, if it is open."""
    cluster.quorla("apply", *(ROOT / "examples/agents" / agent for agent in agents), "--wait")
    service = json.loads(cluster.quorla("service", "info", agents[0], "-o", "json"))
    return "".join(gateway["url"] for gateway in service["gateways"])


def post(url: str, token: str, body: str) -> urllib3.BaseHTTPResponse:
    return urllib3.request("POST", url, body=body, headers={"authorization": f"Bearer {token}"}, timeout=PATIENCE)


def last_prompt(provider: Provider) -> Any:
    return provider.requests[-1].body["messages"]


def test_a_readme_is_written_from_the_scan(cluster: DevCluster, provider: Provider) -> None:
    deploy(cluster, "scanner", "documentation")
    project = cluster.put_files(
        {
            "app.py": "print(1)\n",
            "requirements.txt": "Flask>=3  # web\r\n-r more.txt\r\nrequests\r\n".encode("utf-16"),
            "web/package.json": '\ufeff{"dependencies": {"react": "19"}}',
            "web/node_modules/react/index.js": "ignored",
            "tool/go.mod": "module a\nrequire (\n\tb.org/c v1.2.0\n\tb.org/d v1.0.0 // indirect\n)\n",
            "Cargo.toml": "[broken",
        }
    )
    scan = cluster.client.call("scan", project)
    assert (scan["files"], scan["languages"], scan["frameworks"]) == (5, {"Python": 9}, ["Flask", "React"])
    assert sorted(scan["dependencies"].values()) == [["b.org/c"], ["flask", "requests"], ["react"]]
    assert list(scan["unreadable"]) == ["Cargo.toml"]
    provider.script("smart", "# Shop")
    job = cluster.start("document", project).wait()
    assert cluster.quorla("file", "get", job.id, "README.md", "--to", "-") == "# Shop"
    assert json.loads(last_prompt(provider)[1]["content"])["scan"] == scan


def test_the_scanner_finds_patterns_through_the_gateway(cluster: DevCluster) -> None:
    url = deploy(cluster, "scanner") + "/v1/scanner/scan"
    files = {
        "app.py": '@app.get("/orders")\ndef orders():\n    return run("SELECT id FROM orders")  # TODO\n',
        "web/main.ts": "// FIXME\n" * 25,
        "notes.txt": "TODO",
        "bundle.js": "// TODO\n" * 200_000,
    }
    scan = post(url, cluster.token, json.dumps({"files": files})).json()
    unfinished = {"lines": 26, "places": ["app.py:3", *(f"web/main.ts:{line}" for line in range(1, 20))]}
    route, query = ({"lines": 1, "places": [place]} for place in ["app.py:1", "app.py:3"])
    assert scan["patterns"] == {"HTTP route": route, "SQL query": query, "unfinished work": unfinished}
    assert list(scan["unreadable"]) == ["bundle.js"]
    assert post(url, cluster.token, json.dumps({"files": cluster.put_files(files).digest})).json() == scan
    for wrong in ["", "[]", '{"files": {"a": 1}}', '{"files": {"../a": ""}}', '{"files": "unknown"}']:
        assert post(url, cluster.token, wrong).status == 400, wrong
    assert post(url, "wrong", "{}").status == 401


@pytest.mark.needs("sandbox")
def test_the_findings_of_real_linters_are_explained(cluster: DevCluster, provider: Provider) -> None:
    deploy(cluster, "analyzer")
    provider.script("smart", "Remove the import.")
    files = {"a b/c.py": "import os\n", "run.sh": "#!/bin/sh\nrm $1\n", "z.py": "eval(input())  # noqa: S307\n"}
    analysis = cluster.client.call("analyze", cluster.put_files({**files, "ruff.toml": 'exclude = ["z.py"]'}))
    has_shellcheck = Path("/usr/bin/shellcheck").exists()
    found = [(finding["path"], finding["rule"]) for finding in analysis["findings"]]
    assert found == [("z.py", "S307"), ("a b/c.py", "F401"), *[("run.sh", "SC2086")] * has_shellcheck]
    assert (analysis["explanation"], analysis["skipped"]) == (
        "Remove the import.",
        ["shellcheck"] * (not has_shellcheck),
    )
    assert "a b/c.py:1: F401" in last_prompt(provider)[1]["content"]


@pytest.mark.needs("sandbox")
def test_the_coder_repairs_what_its_tests_find(cluster: DevCluster, provider: Provider) -> None:
    gateway = deploy(cluster, "coder")
    changes = [{"files": [{"path": "add.py", "text": f"def add(a, b): return a {sign} b\n"}]} for sign in "-+"]
    answers = [{"steps": ["write add"]}, *changes, {"accepted": True, "feedback": "fine"}]
    provider.script("smart", *map(json.dumps, answers))
    before = len(provider.requests)
    run = cluster.start("code", {"goal": "Add numbers.", "files": {"test_add.py": TEST}})
    run.answer("yes")
    assert run.wait().state == "succeeded"
    assert "a + b" in cluster.quorla("file", "get", run.id, "add.py", "--to", "-")
    assert len(provider.requests) - before == len(answers)
    assert "-1 != 3" in provider.requests[-2].body["messages"][1]["content"]

    provider.script("smart", *map(json.dumps, answers[:2]))
    task = json.dumps({"goal": "Add numbers.", "files": {"test_add.py": TEST}})
    assert post(f"{gateway}/v1/runs/plan", cluster.token, task).json() == answers[0]
    assert post(f"{gateway}/v1/runs/implement", cluster.token, task).json() == answers[1]
    assert "No module named 'add'" in post(f"{gateway}/v1/runs/critic", cluster.token, task).json()["feedback"]
    assert post(f"{gateway}/v1/runs/plan", cluster.token, "{}").status == 400
    assert post(f"{gateway}/v1/runs/plan", "wrong", task).status == 401


def test_a_service_is_deployed_only_after_approval(cluster: DevCluster) -> None:
    deploy(cluster, "deployment")
    service = (
        'name = "shop"\ncommand = ["sleep", "600"]\ninstances = 1\nhealth = { command = ["true"], every = "100ms" }'
    )
    project = cluster.put_files({"service.toml": service})
    refused = cluster.start("deploy", project)
    refused.answer("no")
    assert refused.wait().state == "failed"
    assert "shop" not in cluster.quorla("service", "list")
    approved = cluster.start("deploy", project)
    approved.answer("yes")
    assert '"name": "shop"' in json.dumps(approved.result)
    assert cluster.quorla("job", "list", "--name", "shop/1", "--state", "running", "-o", "id")


def test_each_user_logs_in_and_has_a_conversation_that_a_reload_resumes_and_a_message_interrupts(
    cluster: DevCluster, provider: Provider, tmp_path: Path
) -> None:
    require("chromium")
    expect.set_options(timeout=PATIENCE * 1000)
    with identity_provider() as identity, sync_playwright() as playwright:
        chat = shutil.copytree(ROOT / "examples/agents/chat", tmp_path / "chat")
        for file in [chat / "chat.toml", chat / "page/index.html"]:
            text = file.read_text().replace("https://id.example.com", identity.issuer)
            file.write_text(text.replace("../../..", str(ROOT)))
        cluster.quorla("apply", chat, "--wait")
        url = cluster.client.service("chat")["gateways"][0]["url"] + "/chat"
        identity.tell(page=url)
        flags = ["--disable-background-networking", "--disable-component-update", "--disable-quic"]
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=flags)
        ann, bob = (log_in(browser, url, account) for account in ["ann", "bob"])

        def say(page: Page, text: str, *replies: Reply | str) -> None:
            provider.script("smart", *replies)
            page.get_by_label("Message").fill(text)
            page.keyboard.press("Enter")

        answers, goes_on, never = ann.locator(".assistant"), threading.Event(), threading.Event()
        tools = Reply(tools=[("remember", {"fact": "likes tea"}), ("now", {})])
        say(ann, "I like tea.", tools, Reply("Noted, Ann ☕ <b>", gate=goes_on, words=2))
        expect(answers).to_have_text(["Noted, Ann"])
        ann.reload()
        expect(answers).to_have_text(["Noted, Ann"])
        goes_on.set()
        expect(answers).to_have_text(["Noted, Ann ☕ <b>"])
        assert [turn["role"] for turn in last_prompt(provider)] == ["system", "user", "assistant", "tool", "tool"]

        say(ann, "Tell a story.", Reply("Once upon a time", gate=never, words=2))
        expect(answers.nth(1)).to_have_text("Once upon")
        say(bob, "What does Ann like?", "No idea.")
        expect(bob.locator("main p")).to_have_text(["What does Ann like?", "No idea."])
        assert "tea" not in json.dumps(last_prompt(provider))
        expect(answers.nth(1)).to_have_text("Once upon")

        say(ann, "What do I like?", "Tea.")
        expect(answers).to_have_text(["Noted, Ann ☕ <b>", "Once upon [cancelled]", "Tea."])
        never.set()
    system, *turns = last_prompt(provider)
    assert "likes tea" in system["content"]
    assert [turn["content"] for turn in turns] == ["I like tea.", "Noted, Ann ☕ <b>", "What do I like?"]
    assert post(url.replace("/chat", "/v1/ai/chat"), cluster.token, "Hi").status == 401
    assert [one["caller"] for one in cluster.client.service_requests("chat")] == ["ann", "ann", "bob", "ann", None]


def import_python(cluster: DevCluster, here: Path) -> None:
    """Makes the image `python:3.12`. Its `python3` only exits with 5, as unittest does if there are no tests."""
    script = """
        mkdir -p root/usr/bin; printf '#!/bin/sh\nexit 5\n' >root/usr/bin/python3; chmod +x root/usr/bin/python3
        for file in /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*'); do cp --parents -L $file root; done
        umoci init --layout oci; umoci new --image oci:1; umoci insert --rootless --image oci:1 root /
    """
    subprocess.run(["sh", "-ec", script], cwd=here, check=True)
    cluster.quorla("image", "import", here / "oci", "--name", "python:3.12")


@pytest.mark.needs("sandbox", "images")
def test_the_reviewer_pays_once_for_each_file(cluster: DevCluster, provider: Provider, tmp_path: Path) -> None:
    import_python(cluster, tmp_path)
    reviewer = shutil.copytree(ROOT / "examples/review", tmp_path / "review")
    shutil.copytree(ROOT / "client/python", reviewer / "library", ignore=shutil.ignore_patterns("tests"))
    cluster.quorla("apply", reviewer / "reviewer.toml", "--wait")
    provider.script("smart", lambda body: json.dumps({"findings": [f"look at {body['messages'][0]['content']}"]}))
    before = len(provider.requests)
    (project := tmp_path / "project").mkdir()
    (project / "a.py").write_text("one")
    for text in ["two", "three"]:
        (project / "b.py").write_text(text)
        cluster.quorla("call", "review", "--files", project, "--label", "customer=acme")
        report = cluster.quorla("file", "get", "last", "report.md", "--to", "-")
        assert report == f"tests: exit code 5\nlook at one\nlook at {text}"
    assert len(provider.requests) - before == 3
    assert "acme" in cluster.quorla("cost", "--by", "label:customer", "--since", "30d")
