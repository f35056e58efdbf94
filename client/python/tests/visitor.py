"""A visitor of the console without a browser: keeps cookies, and follows no redirect by itself."""

from __future__ import annotations

import html
import re
from urllib.parse import urlencode

import urllib3
from cluster import PATIENCE


class Visitor:
    """An HTTP client with one visitor's cookies."""

    def __init__(self, url: str, token: str | None = None) -> None:
        self.url = url
        self.cookies: dict[str, str] = {}
        if token:
            self.post("/console/login", {"token": token})

    def get(self, path: str) -> urllib3.BaseHTTPResponse:
        return self._send("GET", path, None, {})

    def post(self, path: str, form: dict[str, str], site: str = "same-origin") -> urllib3.BaseHTTPResponse:
        headers = {"sec-fetch-site": site, "content-type": "application/x-www-form-urlencoded"}
        return self._send("POST", path, urlencode(form), headers)

    def text(self, path: str) -> str:
        """The words of a page."""
        answer = self.get(path)
        assert answer.status == 200, f"{path}: {words(answer)}"
        return words(answer)

    def csrf(self) -> str:
        found = re.search(r'name="csrf" value="([^"]+)"', self.get("/console/account").data.decode())
        return found[1] if found else ""

    def _send(self, method: str, path: str, body: str | None, headers: dict[str, str]) -> urllib3.BaseHTTPResponse:
        headers["cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        answer = urllib3.request(
            method, self.url + path, body=body, headers=headers, redirect=False, retries=False, timeout=PATIENCE
        )
        for line in answer.headers.getlist("set-cookie"):
            name, value = line.split(";")[0].split("=", 1)
            self.cookies[name] = value
        return answer


def words(answer: urllib3.BaseHTTPResponse) -> str:
    return html.unescape(re.sub(r"<[^>]*>", "", answer.data.decode()))
