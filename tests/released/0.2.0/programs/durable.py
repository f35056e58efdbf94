"""Runs the Python programs in `guides/`, and uses what else this release added to the package."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import quorla

HERE = Path(__file__).parent
OWN = f"program-{os.getpid()}"
client = quorla.Client.from_env()


def printed(job):
    pieces = client.follow(job, stream="stdout")
    return b"".join(piece.data for piece in pieces if isinstance(piece, quorla.Output)).decode()


def durable_function():
    job = client.submit(quorla.call("release", "goal"))
    subprocess.run(["quorla", "job", "answer", job, "yes"], check=True)
    ended = client.wait(job, 50)
    assert (ended["state"], ended["steps"]) == ("succeeded", 7), ended
    assert printed(next(client.list(name="deploy.sh"))["id"]) == "deployed c2\n"


def conversation():
    for message, expected in [("1", "shipped, after 3 messages"), ("2", "shipped, after 7 messages")]:
        said = subprocess.check_output([sys.executable, HERE / "guides/talk.py", OWN, message, "Where is it?"], text=True)
        assert said == expected, said


# The workers are jobs, and connect with the token of their job: the empty state directory has no profile.
with tempfile.TemporaryDirectory() as state:
    path = os.pathsep.join([str(HERE / "stand_ins"), os.environ["PYTHONPATH"]])
    options = {"working_directory": str(HERE / "guides"), "env": {"PYTHONPATH": path, "XDG_STATE_HOME": state}}
    workers = [client.submit([sys.executable, "-B", name], **options) for name in ("helpers.py", "release.py", "chat.py")]
    try:
        durable_function()
        conversation()
    finally:
        for worker in workers:
            client.cancel(worker)
        for worker in workers:
            client.wait(worker, 50)

first, second = client.submit_graph([quorla.job(["true"], name="a"), quorla.job(["true"], after=[{"name": "a"}])])
assert client.wait(second, 50)["started_ms"] >= client.info(first)["ended_ms"]

assert client.set_secret(OWN, "not-a-real-password") == 1
assert OWN in [secret["name"] for secret in client.secrets()]
job = {"command": ["sh", "-c", "cat; echo ' '${#DB}"], "secrets": {"DB": OWN}}
client.apply_definition({"name": OWN, "on": {"event": OWN}, "job": job})
assert OWN in [definition["name"] for definition in client.definitions()]
assert printed(client.start_run(OWN, 7)) == "7 19\n"
assert len(client.publish(OWN, 8)["runs"]) == 1
assert [row["action"] for row in client.audit(target=OWN)] == ["definition.apply", "secret.set"]
assert client.queue(OWN)["name"] == OWN
