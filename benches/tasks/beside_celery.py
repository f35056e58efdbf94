"""Django's tasks on one node of Quorla, beside Celery with Valkey. Each has one worker program with its defaults, and
one process enqueues. A rate counts from the first enqueue to the end of the last task. The rounds alternate.

Valkey does not sync to disk. Quorla does that twice for each task: in PostgreSQL, and in the cluster.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
import time

from project import MANAGE, WEB, Project, project

WORKERS = {
    "quorla": [*MANAGE, "quorla_worker"],
    "celery": [sys.executable, "-m", "celery", "-A", "shop.with_celery", "worker", "--loglevel", "warning"],
}
WARM_UP_TASKS = 50


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--empty", type=int, default=5000, help="empty tasks in a round")
    parser.add_argument("--compute", type=int, default=400, help="tasks of 30 ms in a round")
    given = parser.parse_args()
    rounds: dict[str, list[dict[str, float]]] = {system: [] for system in WORKERS}
    with project() as site:
        site.valkey()
        site.cluster(os.path.abspath(given.program), 1)
        site.database()
        for _ in range(given.rounds):
            for system, command in WORKERS.items():
                worker = site.run(command)
                measure(site, system, "compute", WARM_UP_TASKS)
                enqueue_ms, empty = measure(site, system, "empty", given.empty)
                _, compute = measure(site, system, "compute", given.compute)
                rounds[system].append({"enqueue_ms": enqueue_ms, "empty_per_s": empty, "compute_per_s": compute})
                site.stop(worker)
    for name in rounds["quorla"][0]:
        medians = {system: statistics.median(one[name] for one in rounds[system]) for system in WORKERS}
        ratios = [ours[name] / theirs[name] for ours, theirs in zip(rounds["quorla"], rounds["celery"], strict=True)]
        row = {**medians, "ratio": statistics.median(ratios), "lowest": min(ratios), "highest": max(ratios)}
        print(json.dumps({"measure": name, **{key: round(value, 3) for key, value in row.items()}}))


def measure(site: Project, system: str, task: str, count: int) -> tuple[float, float]:
    """The median time of an enqueue, and tasks per second."""
    ticks = site.directory / f"ticks-{time.monotonic_ns()}"
    ticks.touch()
    command = [*WEB, "enqueue", system, task, str(count), str(ticks)]
    told = json.loads(subprocess.check_output(command, env=site.env))
    site.until(lambda: ticks.stat().st_size >= count, f"{system} has run {count} tasks")
    return told["enqueue_ms"], count / (ticks.stat().st_mtime - told["began"])


main()
