"""`job cancel` and `job retry` with the filters of `job list`."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from cluster import PATIENCE, PROGRAM, Cluster, tries

import quorla


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with Cluster() as started:
        yield started


@pytest.fixture(scope="module")
def client(cluster: Cluster) -> quorla.Client:
    return quorla.Client(cluster.url, cluster.token)


def fails(cluster: Cluster, *arguments: str, token: str | None = None) -> str:
    environment = {**cluster.environment(), **({"QUORLA_TOKEN": token} if token else {})}
    run = subprocess.run([PROGRAM, *arguments], env=environment, capture_output=True, text=True, check=False)
    assert run.returncode != 0, run.stdout
    return run.stderr


def test_only_the_jobs_that_match_are_cancelled_across_pages(cluster: Cluster, client: quorla.Client) -> None:
    client.pause_queue("held")
    jobs = [client.submit(["true"], queue="held", labels={"customer": "ab"[number % 2]}) for number in range(14)]
    array = client.submit_array(["true"], range(3), queue="held", labels={"customer": "a"})
    planned = cluster.quorla("job", "cancel", "--label", "customer=a", "--dry-run", "-o", "id").split()
    assert sorted(planned) == sorted([*jobs[::2], array])
    done = client.cancel_matching(labels={"customer": "a"}, reason="left", limit=3)
    assert ([job["job_id"] for job in done["jobs"]], done["refused"]) == (planned, [])
    assert [client.info(job)["state"] for job in jobs] == ["cancelled", "queued"] * 7
    assert sum("left" in row["detail"] for row in client.audit(action="job.cancel")) == 8
    assert cluster.quorla("job", "cancel", *jobs[1::2], "-o", "id").split() == jobs[1::2]


def test_a_filter_that_names_nothing_or_cannot_apply_is_refused(cluster: Cluster, client: quorla.Client) -> None:
    assert "every job" in fails(cluster, "job", "cancel", "--name", "")
    assert "can't be cancelled" in fails(cluster, "job", "cancel", "--state", "failed")
    assert "can't be retried" in fails(cluster, "job", "retry", "--state", "running")
    assert "cannot be used with" in fails(cluster, "job", "cancel", "last", "--queue", "held")
    with pytest.raises(quorla.Refused, match="no filter"):
        client.cancel_matching()
    assert "name is empty" in fails(cluster, "job", "cancel", "--queue", "held", "--name", "")


def test_each_failed_job_is_retried_once_although_its_retry_fails_at_once(
    cluster: Cluster, client: quorla.Client
) -> None:
    jobs = [client.submit(["false"], queue="flaky") for _ in range(7)]
    client.wait(client.submit(["true"], queue="flaky"), PATIENCE)
    by_hand = client.retry(client.wait(jobs[0], PATIENCE)["id"])
    for job in [*jobs, by_hand]:
        client.wait(job, PATIENCE)
    done = client.retry_matching(queue="flaky", limit=1)["jobs"]
    assert sorted(job["job_id"] for job in done) == sorted([*jobs[1:], by_hand])
    retries = [client.wait(job["retried_by"] or "", PATIENCE)["id"] for job in done]
    again = json.loads(cluster.quorla("job", "retry", "--queue", "flaky", "-o", "json"))
    assert sorted(job["retry_of"] for job in again) == sorted(retries)


def test_clean_up_steps_outlast_a_cancel_by_filter_even_if_it_is_repeated(
    cluster: Cluster, client: quorla.Client
) -> None:
    steps = [
        {"name": "work", "job": {"command": ["sleep", "600"], "queue": "tidy"}},
        {"name": "tidy", "job": {"command": ["sleep", "600"], "queue": "tidy"}, "when": "end"},
    ]
    client.apply_definition({"name": "tidy", "job": {"command": [], "queue": "tidy"}, "steps": steps})
    run = client.start_run("tidy")

    def running() -> list[str]:
        return [job["name"] for job in client.list(queue="tidy", state="running") if job["step_of"]]

    assert any(running() == ["tidy/work"] for _ in tries())
    assert [job["job_id"] for job in client.cancel_matching(queue="tidy")["jobs"]] == [run]
    assert any(running() == ["tidy/tidy"] for _ in tries())
    assert client.cancel_matching(queue="tidy")["jobs"] == []
    client.cancel(run)
    assert client.wait(run, PATIENCE)["state"] == "cancelled"


def test_the_limits_of_a_token_and_its_team_hold_for_each_job(cluster: Cluster, client: quorla.Client) -> None:
    cluster.quorla("team", "create", "red")
    red = quorla.Client(cluster.url, cluster.token, team="red")
    late: dict[str, Any] = {"labels": {"kind": "late"}, "delay": "1h"}
    own, other = (client.submit(["true"], queue=queue, **late) for queue in ("own", "other"))
    foreign = red.submit(["true"], queue="own", **late)
    limited = cluster.quorla("token", "create", "--queue", "own").strip()
    for flags in (["--dry-run"], []):
        said = fails(cluster, "job", "cancel", "--label", "kind=late", *flags, token=limited)
        assert "1 of 2 failed" in said and other in said, said
    assert [client.info(job)["state"] for job in (own, other, foreign)] == ["cancelled", "delayed", "delayed"]
    assert len(client.cancel_matching(labels={"kind": "late"})["jobs"]) == 2
