"""Transactions enqueue tasks while web processes, workers and nodes get SIGKILL. Fails unless each commit has exactly
one job, which has succeeded, and no other transaction has any.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import random
import signal
import subprocess
import time
from collections import Counter
from contextlib import suppress
from functools import partial
from typing import Any

import psycopg
from project import MANAGE, WEB, Project, project

TABLES = "CREATE SEQUENCE numbers; CREATE TABLE orders (number int, job text); CREATE TABLE runs (number int, job text)"
WORKER = [*MANAGE, "quorla_worker", "--processes", "1"]
WEB_PROCESSES = 2


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--transactions", type=int, default=10_000)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--kills", type=int, default=24)
    parser.add_argument("--pause", type=float, default=0.02, help="seconds between an enqueue and its commit")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    given = parser.parse_args()
    with project() as site:
        client = site.cluster(os.path.abspath(given.program), given.nodes)
        with psycopg.connect(site.database(), autocommit=True) as database:
            database.execute(TABLES)
            began = time.monotonic()
            kills = load(site, database, given)
            waiting = "SELECT count(*) FROM quorla_outbox WHERE request IS NOT NULL AND due_ms IS NOT NULL"
            site.until(lambda: database.execute(waiting).fetchone() == (0,), "the outbox is empty")
            jobs = [client.wait(job["id"], timeout=300) for job in client.list(function="shop.tasks.ship")]
            counts, faults = verdict(database, client, jobs)
        told = {"seed": given.seed, "transactions": given.transactions, "kills": kills, **counts, **faults}
        print(json.dumps({**told, "seconds": round(time.monotonic() - began)}))
        if any(faults.values()):
            raise site.failure("some transactions don't have exactly their job")


def load(site: Project, database: Any, given: argparse.Namespace) -> Counter[str]:
    """Returns when the web processes have used up all numbers. The last worker still runs."""
    web = [*WEB, "orders", str(given.transactions), str(given.pause)]
    webs, worker = [site.run(web) for _ in range(WEB_PROCESSES)], site.run(WORKER)
    kills: Counter[str] = Counter()
    choices = random.Random(given.seed)

    def has_reached(number: int) -> bool:
        if any(process.poll() for process in [*webs, worker]):
            raise site.failure("a process has failed by itself")
        return bool(database.execute("SELECT last_value >= %s FROM numbers", [number]).fetchone()[0])

    # By the progress, and not by the time, so that a slow machine sees as many kills.
    for turn, victim in zip(range(given.kills), itertools.cycle(["web", "node", "web", "worker"])):
        number = int((turn + choices.uniform(0.5, 1)) * given.transactions / (given.kills + 1))
        site.until(partial(has_reached, number), f"transaction {number} has begun")
        if victim == "node":
            kill_node(site, choices.choice(list(site.nodes().values())))
        elif victim == "worker":
            kill(worker)
            worker = site.run(WORKER)
        else:
            at = choices.randrange(WEB_PROCESSES)
            if not kill(webs[at]):
                continue
            webs[at] = site.run(web)
        kills[victim] += 1
    site.until(lambda: has_reached(0) and all(process.poll() == 0 for process in webs), "all transactions have ended")
    return kills


def kill(process: subprocess.Popen[bytes]) -> bool:
    """False if it had ended."""
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    return process.wait() == -signal.SIGKILL


def kill_node(site: Project, process: int) -> None:
    def runs_again() -> bool:
        time.sleep(0.5)
        site.dev.send_signal(signal.SIGUSR1)
        return process not in site.nodes().values()

    os.kill(process, signal.SIGKILL)
    site.until(runs_again, "the node runs again")


def verdict(database: Any, client: Any, jobs: list[Any]) -> tuple[dict[str, int], dict[str, int]]:
    """What has happened, and what must not have."""
    orders = {number for (number,) in database.execute("SELECT number FROM orders")}
    runs = Counter(number for (number,) in database.execute("SELECT number FROM runs"))
    jobs_of = Counter(client.input(job["id"])["args"][0] for job in jobs)
    (refused,) = database.execute("SELECT count(*) FROM quorla_outbox WHERE due_ms IS NULL").fetchone()
    # As with any call, an attempt whose worker is killed runs again.
    counts = {"commits": len(orders), "jobs": len(jobs), "interrupted_and_run_again": runs.total() - len(runs)}
    return counts, {
        "commits_without_job": len(orders - jobs_of.keys()),
        "commits_with_several_jobs": sum(count > 1 for count in jobs_of.values()),
        "jobs_without_commit": len((jobs_of.keys() | runs.keys()) - orders),
        "commits_that_did_not_run": len(orders - runs.keys()),
        "jobs_not_succeeded": sum(job["state"] != "succeeded" for job in jobs),
        "refused_rows": refused,
    }


main()
