"""Routes for an application's own users: a real provider, uvicorn, and the gateways of two nodes."""

from __future__ import annotations

import base64
import json
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
import urllib3
from cluster import PATIENCE, PROGRAM, Cluster, tries
from identity import Identity, identity_provider
from visitor import Visitor
from websockets.exceptions import ConnectionClosed, InvalidStatus
from websockets.sync.client import connect
from websockets.typing import Subprotocol

import quorla

UVICORN = f'exec "{sys.executable}" -B -m uvicorn --app-dir "{Path(__file__).parent}" --port $PORT web_app:app'
WEB = f"""name = "web"
command = {json.dumps(["sh", "-c", UVICORN])}
instances = 1
health = {{ path = "/echo", every = "1s", timeout = "30s" }}
"""
SKEW = 60
"""Seconds for which a token is accepted after its expiry."""


class Site:
    """A cluster with the service `web`."""

    def __init__(self, cluster: Cluster, identity: Identity, file: Path) -> None:
        self.cluster, self.identity, self.file = cluster, identity, file
        self.client = quorla.Client(cluster.url, cluster.token)
        self.access = f'access = {{ issuer = "{identity.issuer}", audience = "chat" }}'
        self.gateways: list[str] = []
        self.route(self.access)

    def route(self, keys: str) -> None:
        """Applies a route under a new path, and waits until both gateways have it."""
        self.path = f"/{time.monotonic_ns()}"
        self.file.write_text(f'{WEB}route = {{ path = "{self.path}", strip_path = true, {keys} }}')
        self.cluster.quorla("apply", "--wait", str(self.file))
        for _ in tries():
            self.gateways = [gateway["url"] for gateway in self.client.service("web")["gateways"]]
            # This path is refused before any rate counts it.
            if len(self.gateways) == 2 and all(self.get(None, at, "/%2e%2e%2f").status == 400 for at in (0, 1)):
                return
        pytest.fail("a gateway does not have the route")

    def get(self, token: str | None, at: int = 0, path: str = "/echo", **headers: str) -> urllib3.BaseHTTPResponse:
        headers |= {"authorization": f"Bearer {token}"} if token else {}
        url = f"{self.gateways[at]}{self.path}{path}"
        return urllib3.request("GET", url, headers=headers, retries=False, timeout=PATIENCE)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    settings = ["gateway.trusted_proxies=127.0.0.1"]
    with identity_provider() as identity, Cluster(2, settings) as cluster:
        yield Site(cluster, identity, tmp_path_factory.mktemp("users") / "web.toml")


def head(algorithm: str) -> str:
    return base64.urlsafe_b64encode(json.dumps({"alg": algorithm}).encode()).decode().rstrip("=")


def test_the_service_learns_the_user_and_no_client_can_choose_it(site: Site) -> None:
    token = site.identity.access_token()
    forged = {"quorla-caller": "root", "quorla_caller": "root", "quorla-caller-team": "default"}
    forged["quorla.caller"] = "root"
    for at in (0, 1):
        seen = site.get(token, at, connection="quorla-caller", **forged).json()["headers"]
        about = {name: value for name, value in seen.items() if name.startswith("quorla")}
        assert about == {"quorla-caller": "robot", "quorla-caller-role": "user"}
        assert seen["authorization"] == f"Bearer {token}"
    assert site.get(site.identity.signed("änn\n|1")).json()["headers"]["quorla-caller"] == "%C3%A4nn%0A|1"


def test_only_valid_tokens_of_the_provider_pass(site: Site) -> None:
    signed = site.identity.signed
    _, claims, signature = signed("ann").split(".")
    for token, why in [
        (None, "no token"),
        (site.cluster.token, "no token"),
        ("opaque", "malformed"),
        (f"{head('none')}.{claims}.", "not supported"),
        (f"{head('HS256')}.{claims}.{signature}", "shared secret"),
        (f"{signed('bob').rpartition('.')[0]}.{signature}", "wrong signature"),
        (signed("ann", kid="stranger"), "does not publish"),
        (signed("ann", aud="other"), "another audience"),
        (signed("ann", aud=None), "no claim aud"),
        (signed("ann", aud=None, azp="other"), "another client"),
        (signed("ann", aud="other", azp="chat"), "another audience"),
        (signed("ann", events={"http://schemas.openid.net/event/backchannel-logout": {}}), "logout"),
        (signed("ann", iss="http://localhost"), "another issuer"),
        (signed("ann", exp=int(time.time()) - 2 * SKEW), "has expired"),
        (signed("ann", exp=None), "no claim exp"),
        (signed("ann", nbf=int(time.time()) + 3600), "not valid yet"),
        (signed(None), "claim sub"),
        (signed("ann "), "claim sub"),
    ]:
        refused = site.get(token)
        assert (refused.status, why in refused.json()["detail"]) == (401, True), refused.data
    assert site.get(signed("ann", aud=["other", "chat"])).status == 200
    assert site.get(signed("ann", aud=None, client_id="chat")).status == 200


def test_browsers_send_the_token_without_a_header_and_their_streams_end_with_it(site: Site) -> None:
    token = site.identity.signed("ann")
    assert site.get(None, path=f"/echo?a=1&access_token={token}&b=2").json()["url"].endswith("/echo?a=1&b=2")
    url = f"ws{site.gateways[1][4:]}{site.path}/chat"
    with connect(url, subprotocols=[Subprotocol(token)], proxy=None) as chat:
        chat.send("hi")
        assert (chat.recv(PATIENCE), chat.subprotocol) == ("ann: hi", token)
    for _ in tries():
        brief = site.identity.signed("ann", exp=int(time.time()) - SKEW + 2)
        try:
            with pytest.raises(ConnectionClosed), connect(url, subprotocols=[Subprotocol(brief)], proxy=None) as chat:
                chat.recv(PATIENCE)
            break
        except InvalidStatus:
            continue  # It has expired on its way.
    else:
        pytest.fail("no WebSocket was opened")
    assert any(site.get(brief, 1).status == 401 for _ in tries()), "the cache keeps it"


def test_keys_are_followed_as_they_rotate_and_kept_while_the_provider_is_down(site: Site) -> None:
    identity = site.identity
    old = identity.access_token()
    assert site.get(old).status == 200
    identity.tell(keys=["second", "first"])
    assert [site.get(token).status for token in (identity.access_token(), old)] == [200, 200]
    identity.tell(keys=["third", "second"])
    assert [site.get(token).status for token in (identity.access_token(), old)] == [200, 401]

    fetches = identity.tell()
    with ThreadPoolExecutor(40) as threads:
        assert {answer.status for answer in threads.map(site.get, [old] * 40)} == {401}
    assert identity.tell() - fetches < 20, "requests share a fetch"

    identity.tell(down=True, keys=["fourth", "third"])
    unknown = identity.signed("bob")
    assert (site.get(unknown).status, site.get(unknown).json()["code"]) == (503, "provider_failed")
    assert site.get(identity.signed("bob", kid="third")).status == 200
    identity.tell(down=False)
    assert site.get(unknown).status == 200


def test_only_an_administrator_opens_a_route_to_the_users_of_a_provider(site: Site, tmp_path: Path) -> None:
    environment = {**site.cluster.environment(), "QUORLA_TOKEN": site.cluster.quorla("token", "create").strip()}
    (tmp_path / "other.toml").write_text(site.file.read_text().replace('"chat"', '"other"'))
    for file, is_refused in [(site.file, False), (tmp_path / "other.toml", True)]:
        run = subprocess.run([PROGRAM, "apply", file], env=environment, capture_output=True, text=True, check=False)
        assert (run.returncode != 0, "only an administrator" in run.stderr) == (is_refused, is_refused), run.stderr


def test_each_user_and_each_address_has_a_rate_over_all_gateways(site: Site) -> None:
    site.route(f'{site.access}, rate_each = "3/h", rate = "7/h"')
    for user in ("ann", "bob"):
        answers = [site.get(site.identity.signed(user, jti=str(n)), n % 2) for n in range(6)]
        assert [answer.status for answer in answers] == [200, 200, 200, 429, 429, 429]
        assert "the caller has used up its rate of 3/h" in answers[-1].json()["detail"]
    site.route('access = "public", rate_each = "2/h"')
    for address in ("192.0.2.1", "192.0.2.2"):
        forwarded: dict[str, Any] = {"x-forwarded-for": address}
        assert [site.get(None, n % 2, **forwarded).status for n in range(4)] == [200, 200, 429, 429]


def test_the_log_and_the_console_show_requests_without_tokens(site: Site) -> None:
    site.route(site.access)
    token = site.identity.signed("<i>eve")
    site.get(token, 0, f"/reset/{token}")
    site.get(None, 1, f"/echo?access_token={token}")
    logged = site.client.service_requests("web")
    [instance] = site.client.service("web")["instances"]
    rows = [(it["status"], it["path"], it["caller"], it["instance"]) for it in logged[-2:]]
    paths = [(404, f"{site.path}/reset/[token]…"), (200, f"{site.path}/echo")]
    assert rows == [(*path, "<i>eve", instance["job"]) for path in paths]
    assert logged[-1]["node"] != logged[-2]["node"]
    assert site.client.service_requests("web", errors=True)[-1]["status"] == 404
    printed = site.cluster.quorla("service", "requests", "web")
    assert "<i>eve" in printed and "eyJ" not in printed + json.dumps(logged)

    visitor = Visitor(site.cluster.url, site.cluster.token)
    shown = ["99 % within", "refused (4xx)", "Latest requests", "<i>eve", "Latest output of web/1", "Uvicorn running"]
    pages = (visitor.text("/console/service?name=web") for _ in tries())
    assert any(all(words in page for words in shown) for page in pages)
