"""The agents of docs/reference/frameworks.md, run as they stand."""

from __future__ import annotations

import asyncio
import os
import re
import signal
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from agent_site import DIRECT, calls, names, site
from cluster import PATIENCE
from sources import ROOT

PAGE = (ROOT / "docs/reference/frameworks.md").read_text()
BLOCKS: list[str] = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
FRAMEWORKS = ["openai_agents", "pydantic_ai", "langgraph"]
PATHS = {"openai_agents": "/v1/responses", "pydantic_ai": "/v1/responses", "langgraph": "/v1/chat/completions"}
REPLIES = [
    calls(("find_order", {"number": 7}), ("find_order", {"number": 8})),
    calls(("send_mail", {"to": "ann", "text": "Both have shipped."})),
    calls(("find_order", {"number": 9})),
    "All three have shipped.",
]
DYING = """
import os
# The first workers are children, so that the framework is imported only once.
for last_line in ["mailing ann", "looking for order 9", None]:
    if not last_line or not (child := os.fork()):
        break
    assert os.waitpid(child, 0)[1] == 9

def print(line):
    os.write(1, f"{line}\\n".encode())
    if line == last_line:
        os.kill(os.getpid(), 9)
"""


def program(framework: str, between: str = "") -> str:
    at = 2 * FRAMEWORKS.index(framework)
    return BLOCKS[at] + between + BLOCKS[at + 1]


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_the_agent_runs_as_before_with_only_a_base_url(framework: str, monkeypatch: pytest.MonkeyPatch) -> None:
    site().script(*REPLIES)
    monkeypatch.setenv("OPENAI_BASE_URL", site().cluster.client.openai["base_url"])
    monkeypatch.setenv("OPENAI_API_KEY", site().cluster.client.openai["api_key"])
    names: dict[str, Any] = {"__name__": __name__, "input": lambda _: "yes"}
    exec(program(framework), names)
    assert asyncio.run(names["before"]("Where are my orders?")) == REPLIES[-1]
    assert (len(site().provider.requests), site().paths()) == (4, {PATHS[framework]})


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_the_agent_can_be_tested_in_memory(framework: str, capsys: pytest.CaptureFixture[str]) -> None:
    exec(program(framework) + BLOCKS[-1], {"__name__": __name__})
    assert capsys.readouterr().out == "mailing ann\n"


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_a_killed_worker_repeats_only_the_tool_that_it_was_in_unless_that_was_approved(
    framework: str, tmp_path: Path
) -> None:
    dying = f"import quorla.frameworks.{framework}{DYING}"
    (file := tmp_path / "support.py").write_text(f"import gc; gc.disable()\n{program(framework, dying)}worker.run()")
    cluster = site().cluster
    site().script(*REPLIES)
    command = [sys.executable, str(file)]
    with subprocess.Popen(command, env=cluster.env, stdout=subprocess.PIPE, text=True, start_new_session=True) as both:
        try:
            run = cluster.start("support", "Where are my orders?", attempts=3)
            site().answer(run, "yes")
            run.question("Has send_mail done its work?").answer("done")
            assert run.result == REPLIES[-1]
        finally:
            os.killpg(both.pid, signal.SIGTERM)
        tools = Counter(both.communicate(timeout=PATIENCE)[0].splitlines())
    print(f"{framework}: {len(site().provider.requests)} requests paid at {site().paths()}, tools run: {dict(tools)}")
    assert tools == {"looking for order 7": 1, "looking for order 8": 1, "mailing ann": 1, "looking for order 9": 2}
    assert (len(site().provider.requests), site().paths(), DIRECT.requests) == (4, {PATHS[framework]}, [])
    mail = ["Run send_mail?", "tool/send_mail", "Has send_mail done its work?"]
    assert names(run) == [*["tool/find_order"] * 2, *mail, "tool/find_order"]
    assert "A person has confirmed" in site().told()
