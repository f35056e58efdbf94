"""A worker that runs as a job with a secret: nothing that its functions send contains the value."""

from __future__ import annotations

import json
import sys

from cluster import PATIENCE, Cluster

import quorla

VALUE = 'kQ7vXw2L"pZ9rT4mNb8YcH3s'

WORKER = """
import os
import quorla

worker = quorla.Worker(quorla.Client.from_env())
value = os.environ["S"]

@worker.function
def leak(how, job):
    if how == "write":
        job.write("a " + value[:9])
        job.write(value[9:] + " b")
    if how == "print":
        print("a", value, "b")
    if how == "raise":
        raise RuntimeError(f"a {value} b")
    if how == "step":
        job.run(["/bin/echo", value])
    job.state = [value] if how == "keep" else ["harmless"]
    return f"a {value} b" if how == "return" else None

worker.run()
"""


def test_a_worker_sends_its_secret_nowhere() -> None:
    with Cluster() as cluster:
        client = quorla.Client(cluster.url, cluster.token)
        client.set_secret("db", VALUE)
        client.submit([sys.executable, "-c", WORKER], secrets={"S": "db"})
        assert client.call("leak", "nothing", key="k", timeout=PATIENCE) is None
        # The worker keeps the value that it got.
        client.set_secret("db", "another")
        for how in ["write", "print", "raise", "step", "return", "keep"]:
            job = client.submit(quorla.call("leak", how, key="k"))
            shown = json.dumps(client.wait(job, PATIENCE))
            output = b"".join(piece.data for piece in client.follow(job) if isinstance(piece, quorla.Output)).decode()
            is_refused = how in ("step", "return", "keep")
            assert "contains the value of a secret" in output + shown if is_refused else "a *** b" in output, how
            assert VALUE[:8] not in output + shown, how
            assert VALUE[9:] not in output + shown, how
        assert json.loads(cluster.quorla("agent", "state", "leak/k")) == ["harmless"]
