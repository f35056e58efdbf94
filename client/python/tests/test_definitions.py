"""Graphs, definitions and events against a real node."""

from __future__ import annotations

import sys
from collections.abc import Iterator

import pytest
from cluster import PATIENCE, Cluster

import quorla

WORKER = """
import quorla

worker = quorla.Worker(quorla.Client.from_env())

@worker.function
def relay(value, job):
    job.publish("news", value)
    job.publish("news", value)
    assert job.attempt > 1

worker.run()
"""


@pytest.fixture(scope="module")
def client() -> Iterator[quorla.Client]:
    with Cluster() as cluster:
        yield quorla.Client(cluster.url, cluster.token)


def printed(client: quorla.Client, job: str) -> bytes:
    return b"".join(piece.data for piece in client.follow(job) if isinstance(piece, quorla.Output))


def test_jobs_of_a_graph_wait_by_name_and_by_id(client: quorla.Client) -> None:
    failed = client.submit(["false"])
    graph = [
        quorla.job(["false"], name="build"),
        quorla.job(["true"], after=[{"name": "build"}]),
        quorla.job(["true"], after=[{"name": "build", "when": "failure"}]),
        quorla.job(["true"], after=[{"name": "build", "when": "end"}, {"job": failed}]),
    ]
    ids = client.submit_graph(graph, idempotency_key="graph")
    assert [client.wait(job, PATIENCE)["state"] for job in ids] == ["failed", "cancelled", "succeeded", "cancelled"]
    assert client.submit_graph(graph, idempotency_key="graph") == ids
    with pytest.raises(quorla.Refused, match="build"):
        client.submit_graph(graph[1:])


def test_a_definition_is_applied_started_and_retried_from_a_step(client: quorla.Client) -> None:
    definition = {"name": "pipe", "steps": [{"name": name, "job": quorla.job(["cat"])} for name in ["one", "two"]]}
    changed = [client.apply_definition(definition, dry_run=dry_run)["changed"] for dry_run in [True, False, False]]
    assert changed == [True, True, False]
    assert "pipe" in [one["name"] for one in client.definitions()]
    run = client.start_run("pipe", {"day": 1}, idempotency_key="run")
    assert (run.existing, client.start_run("pipe", {"day": 1}, idempotency_key="run").existing) == (False, True)
    client.wait(run, PATIENCE)
    with pytest.raises(quorla.Refused, match="the step one has run with the old input"):
        client.retry(run, from_step="two", value=0)
    steps = client.wait(client.retry(run, from_step="one", value=0), PATIENCE)["run_steps"]
    assert [printed(client, step["job"]["id"]) for step in steps if step["job"]] == [b"0", b"0"]


def test_the_input_of_an_event_is_always_json(client: quorla.Client) -> None:
    assert client.publish("orders")["runs"] == []
    client.apply_definition({"name": "invoice", "on": {"event": "orders"}, "job": quorla.job(["cat"])})
    runs = [run["job_id"] for value in [[7], None] for run in client.publish("orders", value)["runs"]]
    assert [printed(client, run) for run in runs] == [b"[7]", b"null"]


def test_a_function_publishes_once_over_its_attempts_and_does_not_start_itself(client: quorla.Client) -> None:
    readers = {"relay": quorla.call("relay", retry={"attempts_max": 2}), "archive": quorla.job(["cat"])}
    for name, job in readers.items():
        client.apply_definition({"name": name, "on": {"event": "news"}, "job": job})
    worker = client.submit([sys.executable, "-c", WORKER])
    ended = client.wait(client.start_run("relay", 7), PATIENCE)
    client.cancel(worker)
    assert (ended["state"], ended["attempts_total"]) == ("succeeded", 2)
    assert [len(client.ask("GET", f"/v1/definitions/{name}/history")["runs"]) for name in readers] == [1, 2]
