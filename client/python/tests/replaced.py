"""A worker whose processes hang, grow and die. Its argument is JSON with the options of `Worker`."""

from __future__ import annotations

import ctypes
import fcntl
import json
import os
import sys
import time
from pathlib import Path

import quorla

worker = quorla.Worker(**json.loads(sys.argv[1]))
LIFE = f"{os.getpid()} {time.time_ns()}"
"""Differs after a restart, unlike the id of the process."""
FOREVER = 600
kept: list[bytes] = []
if Path("only one").exists():
    # As with a port, a second process fails here.
    fcntl.flock(os.open("only one", os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)


@worker.function
def life(_: None, job: quorla.Job) -> str:
    return LIFE


@worker.function
def waits(gate: str | None, job: quorla.Job) -> str:
    Path(job.id).touch()
    while not Path(gate or "go").exists():
        time.sleep(0.02)
    return LIFE


@worker.function
def hangs(how: str, job: quorla.Job) -> str:
    """Only its first attempt hangs. A later one fails if the first one still runs."""
    with Path(f"{job.id}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if not Path(job.id).exists():
            print("about to hang")
            Path(job.id).touch()
            (ctypes.PyDLL(None).sleep if how == "with the lock" else time.sleep)(FOREVER)
    return LIFE


@worker.function
async def blocks(_: None, job: quorla.AsyncJob) -> None:
    Path(job.id).touch()
    time.sleep(FOREVER)


@worker.function
def grows(_: None, job: quorla.Job) -> str:
    kept.append(b"x" * (200 << 20))
    return LIFE


@worker.function
def stops(_: None, job: quorla.Job) -> None:
    worker.stop()


worker.run()
