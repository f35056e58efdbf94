"""The worker of drills in Python: each call of its function adds a line to a file, as the one in Rust does."""

import os
import sys
import threading

from quorla import Client, Worker

name, path = sys.argv[1:]
record = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
worker = Worker(Client.from_env(), slots=8, name=name)


@worker.function("mark")
def mark(value, job):
    os.write(record, f"{job.id} {job.fence} {name}\n".encode())
    job.cancelled.wait(value["lasts_ms"] / 1000)


def die_with_parent():
    """The drill holds the other end of standard input."""
    sys.stdin.read()
    os._exit(1)


threading.Thread(target=die_with_parent, daemon=True).start()
worker.run()
