"""The part of a client that is not about jobs: any route, services, secrets and the audit log."""

from __future__ import annotations

import logging
from collections.abc import AsyncGenerator, Mapping
from secrets import token_hex
from typing import Any
from urllib.parse import quote, urlencode

from quorla import values
from quorla.connected import Connected
from quorla.payload import to_json
from quorla.transport import ANSWER_WITHIN
from quorla.types import (
    AuditRow,
    InstanceAddress,
    LoggedRequest,
    ModelView,
    SecretUsers,
    SecretView,
    ServiceChanged,
    ServiceSummary,
    ServiceView,
)

SHORT_SECRET_CHARS = 8

log = logging.getLogger("quorla")


def path_of(noun: str, name: str, verb: str = "", **query: object) -> str:
    """The path of a thing with a name or an id, or of an operation on it."""
    if not isinstance(name, str) or name in ("", ".", ".."):
        raise TypeError(f"expected a name or an id, not {name!r}")
    return with_query(f"/v1/{noun}/{quote(name, safe='')}/{verb}".rstrip("/"), query)


def with_query(path: str, query: Mapping[str, object]) -> str:
    """Adds the values that are not None."""
    given = {name: to_json(it) if isinstance(it, bool) else it for name, it in query.items() if it is not None}
    return f"{path}?{urlencode(given)}" if given else path


def filter_query(labels: Mapping[str, str] | None, filters: Mapping[str, object]) -> list[tuple[str, object]]:
    """The parameters that choose jobs."""
    given = [(name, to_json(value) if isinstance(value, bool) else value) for name, value in filters.items()]
    return [*given, *(("label", f"{name}={value}") for name, value in (labels or {}).items())]


class Administration(Connected):
    """The methods of a client for any route, services, secrets and the audit log."""

    async def ask(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        key: str | None = None,
        within: float = ANSWER_WITHIN,
        patience: float | None = None,
    ) -> Any:
        """Sends a request to any route; a node describes them at `/docs`. A request that changes something has an
        idempotency key, so it takes effect once. It is repeated for `patience` seconds, by default those of the client.
        """
        key = None if method == "GET" else key or token_hex(16)
        written = None if body is None else values.dumps(body)
        return await self.link.ask(method, path, written, key=key, within=within, patience=patience)

    async def _pages(
        self, path: str, field: str, cursor: str, query: Mapping[str, object] | None = None
    ) -> AsyncGenerator[Any, None]:
        """The items in `field` of all pages. The parameter `cursor` gets the `next` of each."""
        asked = dict(query or {})
        while True:
            page = await self.ask("GET", with_query(path, asked))
            for one in page[field]:
                yield one
            if page["next"] is None:
                return
            asked[cursor] = page["next"]

    async def models(self) -> list[ModelView]:
        """The language models that this client may use, with the health of their providers."""
        return list((await self.ask("GET", "/v1/providers"))["models"])

    async def services(self) -> AsyncGenerator[ServiceSummary, None]:
        """All services by name. `apply_definition` creates and updates them."""
        async for one in self._pages("/v1/services", "services", "after"):
            yield one

    async def service(self, name: str) -> ServiceView:
        """A service with its instances, its update, and why it has that many instances."""
        service: ServiceView = await self.ask("GET", f"/v1/services/{quote(name, safe='')}")
        return service

    async def endpoints(self, name: str) -> list[InstanceAddress]:
        """Where the ready instances of a service listen."""
        return list((await self.ask("GET", f"/v1/services/{quote(name, safe='')}/endpoints"))["endpoints"])

    async def service_requests(self, name: str, *, errors: bool = False) -> list[LoggedRequest]:
        """The latest requests to a service, the oldest first. With `errors`, only those with a status from 400 on."""
        path = path_of("services", name, "requests") + ("?errors=true" if errors else "")
        return list((await self.ask("GET", path))["requests"])

    async def scale_service(
        self, name: str, instances: int | None, *, idempotency_key: str | None = None
    ) -> ServiceChanged:
        """Sets the number of instances. With `None`, the definition decides again."""
        path = f"/v1/services/{quote(name, safe='')}/scale"
        changed: ServiceChanged = await self.ask("POST", path, {"instances": instances}, key=idempotency_key)
        return changed

    async def restart_service(self, name: str, *, idempotency_key: str | None = None) -> ServiceChanged:
        """Replaces all instances with new ones of the same version. `update` in the result is the job to wait for."""
        path = f"/v1/services/{quote(name, safe='')}/restart"
        changed: ServiceChanged = await self.ask("POST", path, key=idempotency_key)
        return changed

    async def move_jobs(self, name: str, version: int | None, *, idempotency_key: str | None = None) -> ServiceChanged:
        """Moves the jobs that have begun on this old version of a service to the newest one. `None` means all."""
        path = f"/v1/services/{quote(name, safe='')}/move"
        changed: ServiceChanged = await self.ask("POST", path, {"version": version}, key=idempotency_key)
        return changed

    async def secrets(self) -> list[SecretView]:
        """All secrets by name, without their values."""
        return list((await self.ask("GET", "/v1/secrets"))["secrets"])

    async def set_secret(
        self,
        name: str,
        value: str,
        *,
        no_mask: bool = False,
        allow: SecretUsers | None = None,
        idempotency_key: str | None = None,
    ) -> int:
        """Creates a secret or replaces its value, and returns its version. Only for administrators. A job gets the
        value with the option `secrets={"VARIABLE": name}`. Without `no_mask`, its output shows *** instead.
        `allow` replaces its users, as `restrict_secret` does; without it, they stay.
        """
        secret = {
            "value": value,
            **({"no_mask": True} if no_mask else {}),
            **({} if allow is None else {"allow": allow}),
        }
        changed = await self.ask("POST", f"/v1/secrets/{quote(name, safe='')}", secret, key=idempotency_key)
        if not no_mask and len(value.strip()) < SHORT_SECRET_CHARS:
            log.warning("the secret %s is short, so masking may change other text; no_mask=True prevents that", name)
        return int(changed["version"])

    async def restrict_secret(
        self, name: str, allow: SecretUsers | None = None, *, idempotency_key: str | None = None
    ) -> None:
        """Names who may use a secret, as in `{"definitions": ["nightly"], "tokens": ["ci"]}`. Without any, all who may
        submit jobs. Only for administrators.
        """
        await self.ask("POST", f"/v1/secrets/{quote(name, safe='')}/restrict", allow or {}, key=idempotency_key)

    async def remove_secret(self, name: str, *, idempotency_key: str | None = None) -> None:
        """Removes a secret. Jobs that name it can no longer start. Only for administrators."""
        removed = await self.ask("DELETE", f"/v1/secrets/{quote(name, safe='')}", key=idempotency_key)
        if removed and removed.get("used_by"):
            log.warning("the secret %s was removed, but is still used by: %s", name, ", ".join(removed["used_by"]))

    async def audit(
        self, *, by: str | None = None, action: str | None = None, target: str | None = None
    ) -> AsyncGenerator[AuditRow, None]:
        """The rows of the audit log, the newest first. `by` is a name or a fingerprint; `action` and `target` select
        the rows that begin with them. Only for administrators, operators and viewers.
        """
        async for one in self._pages("/v1/audit", "rows", "from", {"by": by, "action": action, "target": target}):
            yield one
