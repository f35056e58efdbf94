"""How a client finds its cluster."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from quorla import dev
from quorla.errors import Refused
from quorla.link import Link
from quorla.middleware import M, checked
from quorla.transport import Transport

if TYPE_CHECKING:
    from typing_extensions import Self


class Connected:
    """A client of one cluster.

    `url` is the HTTP address of a node or a load balancer, or several; if one does not answer, the next is tried.
    `ca_cert` is the file of the CA that signed their certificates, unless that is a public CA. While no node handles a
    request, it is retried for `patience` seconds, and still takes effect only once.

    The client acts in the team of its token. A token that sees all teams can choose one with `team`.
    """

    _kind: type[Link]

    def __init__(
        self,
        url: str | Sequence[str],
        token: str,
        ca_cert: str | None = None,
        *,
        patience: float = 30.0,
        team: str | None = None,
    ) -> None:
        self.transport = Transport([url] if isinstance(url, str) else url, token, ca_cert, patience, team)
        self.link = self._kind(self.transport)

    @property
    def openai(self) -> dict[str, Any]:
        """Lets OpenAI's client use the cluster's models with this token: `openai.OpenAI(**client.openai)`."""
        return self.link.openai("/v1")

    @property
    def anthropic(self) -> dict[str, Any]:
        """The same for Anthropic's client: `anthropic.Anthropic(**client.anthropic)`."""
        return self.link.openai("")

    def middleware(self, middleware: M) -> M:
        """Adds code that runs around each request that submits jobs. It takes the list of these jobs, as JSON that it
        may change in place, and yields once: there they are submitted. The first one is the outermost.
        """
        self.transport.middleware.append(checked(middleware, "jobs"))
        return middleware

    @classmethod
    def over(cls, link: Link) -> Self:
        """A client that uses this link."""
        client = cls.__new__(cls)
        client.link = link
        client.transport = link.transport
        return client

    @classmethod
    def from_env(cls, *, team: str | None = None) -> Self:
        """Creates a client from QUORLA_URL (comma-separated), QUORLA_TOKEN and QUORLA_CA_CERT. If the first two are not
        set, it uses the login that QUORLA_PROFILE names, a `quorla dev` that runs on this machine, or the cluster that
        runs this program. Without `team`, QUORLA_TEAM gives the team.
        """
        url, token = os.environ.get("QUORLA_URL"), os.environ.get("QUORLA_TOKEN")
        profile, ca_cert = os.environ.get("QUORLA_PROFILE"), None
        # Only a login that is named: a script must not reach production because `quorla dev` is not running.
        if profile and not (url or token or os.environ.get("QUORLA_JOB_TOKEN") or dev.is_named_by(profile)):
            url, token, ca_cert = dev.login(profile)
        if not url and not token:
            # An instance of a service is ready only if its worker has the instance's own token.
            found = None if "QUORLA_SERVICE" in os.environ else dev.find()
            url, token = found or (os.environ.get("QUORLA_JOB_URL"), os.environ.get("QUORLA_JOB_TOKEN"))
        if not url or not token:
            missing = " and ".join(name for name, value in (("QUORLA_URL", url), ("QUORLA_TOKEN", token)) if not value)
            hint = (
                "`quorla node info NODE` shows the URL, `quorla token create` creates a token. Or start `quorla dev`. "
                "To use a login, set QUORLA_PROFILE."
            )
            raise Refused(f"find a cluster: {missing} not set", code="no_profile", hint=hint)
        urls = [one.strip() for one in url.split(",")]
        team = os.environ.get("QUORLA_TEAM") or None if team is None else team
        return cls(urls, token, os.environ.get("QUORLA_CA_CERT") or ca_cert, team=team)
