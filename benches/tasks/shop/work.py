"""What the tasks of both systems do."""

import os
import time

COMPUTE_SECONDS = 0.03


def compute(path: str) -> None:
    until = time.thread_time() + COMPUTE_SECONDS
    while time.thread_time() < until:
        sum(range(1000))
    tick(path)


def tick(path: str) -> None:
    """The size of this file counts the tasks that have run, in the same way for both systems."""
    file = os.open(path, os.O_WRONLY | os.O_APPEND)
    os.write(file, b".")
    os.close(file)
