"""The part of a client that sums up costs and manages budgets. Only administrators can change a budget."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from datetime import date
from typing import TYPE_CHECKING, Any, TypedDict
from urllib.parse import urlencode

from quorla.amounts import Amount, to_budget
from quorla.teams import Teams
from quorla.types import BudgetView, CostReport

if TYPE_CHECKING:
    from typing_extensions import Unpack


class BudgetScope(TypedDict, total=False):
    """Whose budget it is: one of these, or with none of them, the whole team's."""

    label: str
    """Such as "customer=acme". "customer=*" stands for each customer, separately."""
    queue: str
    token: str
    """The name of a token, or its person."""
    job: str
    """The id of a job, array or run."""


class Costs(Teams):
    """The methods of a client for costs and budgets. Amounts in its results are exact strings, such as "0.0042": read
    them with `Decimal`.
    """

    async def costs(
        self,
        by: str = "model",
        *,
        since: str | date = "30d",
        until: str | date | None = None,
        daily: bool = False,
        top: int | None = None,
    ) -> CostReport:
        """Sums up costs by "team", "token", "queue", "model", "key", "job", "name" or "label:NAME". `since` is a date,
        a duration, "today" or "month"; days are in UTC. With `top`, only this many values get rows of their own.
        """
        query = {"by": by, "since": _day(since), "until": until and _day(until), "daily": daily and "true", "top": top}
        given = {name: value for name, value in query.items() if value is not None and value is not False}
        report: CostReport = await self.ask("GET", f"/v1/costs?{urlencode(given)}")
        return report

    async def budgets(self, *, label: str | None = None) -> AsyncGenerator[BudgetView, None]:
        """The budgets of the team, with what is spent of them. With a label such as "customer=acme", only those that
        limit this value.
        """
        only = "" if label is None else "&" + urlencode({"label": label})
        first = 0
        while first is not None:
            page = await self.ask("GET", f"/v1/budgets?from={first}{only}")
            for one in page["budgets"]:
                yield one
            first = page["next"]

    async def set_budget(
        self, budget: Amount, *, idempotency_key: str | None = None, **scope: Unpack[BudgetScope]
    ) -> list[BudgetView]:
        """Sets a budget such as "5/day" or "100/month:wait". Returns all budgets of its scope."""
        body = {"scope": _scope(scope), "budget": to_budget(budget)}
        return list((await self.ask("POST", "/v1/budgets", body, key=idempotency_key))["budgets"])

    async def remove_budget(
        self, period: str | None = None, *, idempotency_key: str | None = None, **scope: Unpack[BudgetScope]
    ) -> None:
        """Removes the budget of a scope with this period, "day" or "month", or all of its budgets."""
        await self.ask("POST", "/v1/budgets/remove", {"scope": _scope(scope), "period": period}, key=idempotency_key)


def _day(day: str | date) -> str:
    return day if isinstance(day, str) else day.strftime("%Y-%m-%d")


def _scope(scope: BudgetScope) -> Any:
    if len(scope) > 1 or scope.keys() - BudgetScope.__annotations__.keys():
        raise TypeError(f"a budget is for one of {', '.join(BudgetScope.__annotations__)}, not for {', '.join(scope)}")
    if "label" not in scope:
        return dict(scope) or "team"
    name, equals, value = scope["label"].partition("=")
    if not equals:
        raise ValueError(f'{scope["label"]!r} is no label with a value: write "customer=acme"')
    return {"label": {"name": name, "value": value}}
