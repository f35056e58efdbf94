"""Headless Firefox, driven with WebDriver BiDi. Playwright can only drive a build of its own."""

from __future__ import annotations

import itertools
import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from cluster import PATIENCE, tries
from websockets.sync.client import ClientConnection, connect

SETTINGS = 'user_pref("network.dns.disabled", true);\n'
"""Without names, it reaches none of its own services."""


class Firefox:
    """One tab. It collects the errors of scripts."""

    def __init__(self, socket: ClientConnection) -> None:
        self.problems: list[str] = []
        self._socket = socket
        self._ids = itertools.count()
        self._ask("session.new", capabilities={})
        self._ask("session.subscribe", events=["log.entryAdded"])
        self._tab = self._ask("browsingContext.create", type="tab")["context"]
        self._ask("browsingContext.setViewport", context=self._tab, viewport={"width": 1400, "height": 1000})

    def open(self, url: str) -> None:
        self._ask("browsingContext.navigate", context=self._tab, url=url, wait="none")

    def evaluate(self, script: str) -> Any:
        """None if the script fails, as it does while a page loads."""
        reply = self._send("script.evaluate", expression=script, target={"context": self._tab}, awaitPromise=False)
        return reply.get("result", {}).get("result", {}).get("value")

    def expect(self, selector: str, text: str) -> None:
        found = f"document.querySelector({json.dumps(selector)})"
        script = f"document.readyState === 'complete' ? ({found}.value || {found}.textContent) : ''"
        assert any(text in (self.evaluate(script) or "") for _ in tries()), self.evaluate("document.body.innerText")

    def click(self, selector: str) -> None:
        box = f"document.querySelector({json.dumps(selector)}).getBoundingClientRect()"
        x, y = (int(self.evaluate(f"({box}.{a} + {box}.{b}) / 2")) for a, b in [("left", "right"), ("top", "bottom")])
        presses = [{"type": kind, "button": 0} for kind in ("pointerDown", "pointerUp")]
        mouse = {"type": "pointer", "id": "mouse", "actions": [{"type": "pointerMove", "x": x, "y": y}, *presses]}
        self._ask("input.performActions", context=self._tab, actions=[mouse])

    def _ask(self, method: str, **params: Any) -> Any:
        reply = self._send(method, **params)
        assert reply["type"] == "success", reply
        return reply["result"]

    def _send(self, method: str, **params: Any) -> Any:
        number = next(self._ids)
        self._socket.send(json.dumps({"id": number, "method": method, "params": params}))
        while (message := json.loads(self._socket.recv(PATIENCE))).get("id") != number:
            if message.get("params", {}).get("level") == "error":
                self.problems.append(message["params"]["text"])
        return message


@contextmanager
def firefox(profile: Path) -> Iterator[Firefox]:
    """Fails the test if a script fails."""
    (profile / "user.js").write_text(SETTINGS)
    command = ["firefox-esr", "--headless", "--no-remote", "--profile", str(profile), "--remote-debugging-port", "0"]
    log = profile / "log"
    with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
        try:
            assert any("ws://" in log.read_text() for _ in tries()), log.read_text()
            url = next(word for word in log.read_text().split() if word.startswith("ws://"))
            with connect(f"{url}/session", proxy=None, open_timeout=PATIENCE, ping_interval=None) as socket:
                browser = Firefox(socket)
                yield browser
        finally:
            process.terminate()
    assert not browser.problems
