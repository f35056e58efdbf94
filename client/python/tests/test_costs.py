"""Costs and budgets (R90) with real nodes, against the books of a provider."""

from __future__ import annotations

import csv
import io
import json
import os
import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Any

import openai
import pytest
import urllib3
from cluster import PATIENCE, PROGRAM, Cluster, fetch, tries
from provider import Provider, Reply
from visitor import Visitor

import quorla
from quorla.testing import DevCluster

PRICE = "price = { input = 0, output = 100000 }"
"""A word of an answer costs 0.1."""
TEN_WORDS = "word " * 10
ASKED: Any = {"model": "smart", "messages": [{"role": "user", "content": "hello"}], "max_tokens": 20}

worker = quorla.Worker(slots=1)


@worker.function
def chat(turns: int, job: quorla.Job) -> int:
    llm = openai.OpenAI(**job.openai)
    for turn in range(turns):
        llm.chat.completions.create(**ASKED, seed=turn)
    return turns


@pytest.fixture(autouse=True)
def within_one_month() -> None:
    """Waits for the next month if the budgets of this one would end during the test."""
    month_at_end = (datetime.now(timezone.utc) + timedelta(seconds=3 * PATIENCE)).month
    while datetime.now(timezone.utc).month != month_at_end:
        time.sleep(1)


@pytest.fixture(scope="module")
def provider() -> Iterator[Provider]:
    with Provider() as provider:
        provider.script("smart", TEN_WORDS)
        yield provider


@pytest.fixture(scope="module")
def cluster(provider: Provider, tmp_path_factory: pytest.TempPathFactory) -> Iterator[DevCluster]:
    with DevCluster(program=PROGRAM) as cluster, cluster.serve(worker):
        cluster.quorla("apply", models(provider, tmp_path_factory.mktemp("models")), "--wait")
        yield cluster


def models(provider: Provider, directory: Path) -> str:
    file = directory / "models.toml"
    file.write_text('name = "models"\n' + provider.table("smart", more=PRICE))
    return str(file)


def shown(cluster: Cluster | DevCluster, *arguments: str) -> Any:
    return json.loads(cluster.quorla(*arguments, "-o", "json"))


def billed(provider: Provider) -> Decimal:
    return Decimal(sum(request.output_tokens for request in provider.requests)) / 10


@pytest.mark.slow
def test_200_requests_stay_within_a_budget_for_50_over_two_killed_leaders(tmp_path: Path) -> None:
    """An answer costs 1, and its worst case 2. Each leader dies while the provider holds answers back."""
    with Provider() as provider, Cluster(5) as cluster, ThreadPoolExecutor(200) as pool:
        cluster.quorla("apply", models(provider, tmp_path), "--wait")
        cluster.quorla("budget", "set", "--label", "customer=acme", "50/month")
        nodes, http = cluster.nodes(), urllib3.PoolManager(maxsize=200)
        headers = {"authorization": f"Bearer {cluster.token}", "quorla-labels": "customer=acme"}

        def leader() -> str:
            for _ in tries():
                listed = json.loads(fetch(f"{next(iter(nodes))}/v1/nodes", cluster.token))
                for url in (f"http://{node['http_address']}" for node in listed if node["role"] == "leader"):
                    if url in nodes:
                        return url
            raise AssertionError("no leader was elected")

        def ask(url: str) -> int:
            """Goes on to a living node until the request is answered or refused by the budget."""
            for _ in tries():
                try:
                    answer = http.request("POST", f"{url}/v1/chat/completions", json=ASKED, headers=headers)
                except urllib3.exceptions.HTTPError:
                    url = list(nodes)[-1]
                    continue
                if answer.status == 200 or answer.json()["error"]["code"] == "budget_exceeded":
                    return answer.status
            raise AssertionError(f"the last answer was {answer.data!r}")

        gates = [threading.Event(), threading.Event()]
        provider.script("smart", Reply(TEN_WORDS, gate=gates[0]))
        # The refunds of these make room while the second leader is in office.
        follower = next(url for url in nodes if url != leader())
        answers = [pool.submit(ask, follower) for _ in range(10)]
        provider.await_requests("smart", 10)
        answers += [pool.submit(ask, url) for url in list(nodes) * 38]
        for gate, after, served in [(gates[0], gates[1], 25), (gates[1], None, 26)]:
            provider.await_requests("smart", served)
            os.kill(nodes.pop(leader()), signal.SIGKILL)
            provider.script("smart", Reply(TEN_WORDS, gate=after))
            gate.set()

        statuses = Counter(answer.result() for answer in answers)
        [row] = shown(cluster, "cost", "--by", "label:customer")["rows"]
        recorded, estimated = Decimal(row["cost"]["amount"]), Decimal(row["cost"]["estimated"])
        print(f"answers: {dict(statuses)}, billed: {billed(provider)}, recorded: {recorded}, estimated: {estimated}")
        assert statuses[200] + statuses[429] == 200
        assert recorded - estimated <= billed(provider) <= recorded <= 50
        assert recorded >= statuses[200] >= 10
        assert billed(provider) > 25, "refunds have made room for further requests"


def test_a_function_waits_for_its_budget_without_a_slot_and_pays_nothing_twice(
    cluster: DevCluster, provider: Provider
) -> None:
    client, before = cluster.client, billed(provider)
    client.set_budget("3/month:wait", label="customer=patient")
    run = cluster.start(chat, 3, labels={"customer": "patient"})
    assert any([one["waiting"] for one in client.budgets()] == [1] for _ in tries())
    assert "the budget of 3/month for label customer=patient has 1.00 left" in cluster.quorla("job", "explain", run.id)
    assert cluster.run(chat, 1).result == 1, "the worker has only one slot"
    assert "customer=patient" in Visitor(cluster.url, cluster.token).text("/console/costs")
    assert "quorla_budget_jobs_waiting" in fetch(f"{cluster.url}/metrics", cluster.token)

    cluster.quorla("budget", "set", "--label", "customer=patient", "4/month:wait")
    assert (run.result, run.cost, billed(provider) - before) == (3, Decimal(3), Decimal(4))
    job: Any = client.info(run.id)
    assert sum(Decimal(attempt["cost"]["amount"]) for attempt in job["attempts"] if attempt["cost"]) == 3
    assert "3.00, 3 requests, 3 tokens in, 30 out" in cluster.quorla("job", "info", run.id)
    client.remove_budget(label="customer=patient")


def test_a_function_fails_at_its_own_budget_and_a_missing_usage_stays_as_an_estimate(
    cluster: DevCluster, provider: Provider
) -> None:
    provider.script("smart", Reply(TEN_WORDS, usage=False), TEN_WORDS)
    run = cluster.run(chat, 3, budget=4)
    job: Any = cluster.client.info(run.id)
    assert (job["state"], job["cost"]["amount"], job["cost"]["estimated"]) == ("failed", "3", "2")
    assert f"the budget of 4 for job {run.id} has 1.00 left" in cluster.quorla("job", "explain", run.id)


def test_scripts_spend_and_the_report_is_safe_for_a_spreadsheet(cluster: DevCluster, tmp_path: Path) -> None:
    reader = tmp_path / "warn.toml"
    reader.write_text('name = "warn"\non = { event = "quorla.budget.warning" }\ncommand = ["cat"]')
    cluster.quorla("apply", reader)
    cluster.quorla("budget", "set", "--queue", "shop", "1/month")
    script = '"$0" spend 0.3 --on "=1+1,x"'
    with pytest.raises(subprocess.CalledProcessError, match="status 10"):
        cluster.quorla(
            "array", "submit", "--wait", "--tasks=0-3", "-q", "shop", "--", "sh", "-c", script, cluster.program
        )
    array = next(cluster.client.list(queue="shop"))["id"]
    assert shown(cluster, "job", "info", array)["cost"]["amount"] == "0.9"
    assert [Decimal(one["spent"]) for one in shown(cluster, "budget", "list", "--queue", "shop")] == [Decimal("0.9")]

    rows = csv.DictReader(io.StringIO(cluster.quorla("cost", "--by", "model", "--since", "month", "-o", "csv")))
    assert {"'=1+1,x": "0.90"}.items() <= {row["MODEL"]: row["COST"] for row in rows}.items()
    for by in ["team", "token", "queue", "model", "key", "job", "name", "label:customer"]:
        report = cluster.client.costs(by, top=1, daily=True)
        assert sum(Decimal(row["cost"]["amount"]) for row in report["rows"]) == Decimal(report["total"]["amount"]), by

    [warning] = next(filter(None, (list(cluster.client.list(name="warn")) for _ in tries())))
    event = json.loads(b"".join(getattr(piece, "data", b"") for piece in cluster.client.follow(warning["id"])))
    assert event == {"scope": {"queue": "shop"}, "budget": "1/month", "spent": "0.9"}
