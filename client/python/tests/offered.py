"""A worker for tests that need it in a process of its own. Its functions signal with files in a directory."""

from __future__ import annotations

import ctypes
import multiprocessing
import os
import time
from pathlib import Path

import quorla

worker = quorla.Worker()


def begin_and_wait(directory: str, job: quorla.Job) -> bool:
    """False if the call is asked to stop before the test lets it go on."""
    Path(directory, job.id).touch()
    while not Path(directory, "go").exists():
        if job.cancelled.wait(0.02):
            return False
    return True


@worker.function
def rows(directory: str, job: quorla.Job) -> int:
    return 60 if begin_and_wait(directory, job) else 12


@worker.function
def then_step(directory: str, job: quorla.Job) -> int:
    begin_and_wait(directory, job)
    return job.call(rows, directory)


@worker.function
def pooled(_: None, job: quorla.Job) -> str:
    with multiprocessing.get_context("fork").Pool(2) as pool:
        try:
            pool.apply_async(time.sleep, [90]).get(0.2)
        except multiprocessing.TimeoutError:
            return "timed out"
    return "slept"


@worker.function
def locks(seconds: int, job: quorla.Job) -> int:
    ctypes.PyDLL(None).sleep(seconds)
    return job.attempt


@worker.function
def forks(directory: str, job: quorla.Job) -> None:
    if os.fork() == 0:
        begin_and_wait(directory, job)
        os._exit(0)
    job.cancelled.wait()


@worker.function
def leaks(_: None, job: quorla.Job) -> str:
    job.state["image"] = f"registry/{os.environ['OWNER']}/app"
    return str(job.state["image"])


@worker.function
def prints_owner(_: None, job: quorla.Job) -> list[str]:
    """A step prints a secret. That is refused after a success and after a failure, unless it is asked for."""
    seen = []
    for code in (0, 1):
        try:
            seen.append(str(job.run(["sh", "-c", f"printenv OWNER; exit {code}"], check=False)))
        except quorla.Refused as refused:
            seen.append(refused.code)
    return [*seen, job.run(["printenv", "OWNER"], masked=True)]


if __name__ == "__main__":
    worker.run()
