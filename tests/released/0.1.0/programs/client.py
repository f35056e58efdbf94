"""A program as it can be written for this release of the Python package: jobs, events, a worker and its calls."""

import threading

import quorla

# QUORLA_URL and QUORLA_TOKEN lead to the cluster.
client = quorla.Client.from_env()

job = client.submit(["sh", "-c", "cat; echo no >&2; exit 3"], stdin="hi\n", labels={"of": "program"}, priority=70)
said = {piece.stream: piece.data for piece in client.follow(job) if isinstance(piece, quorla.Output)}
assert said == {"stdout": b"hi\n", "stderr": b"no\n"}, said
ended = client.wait(job, timeout=60)
assert (ended["state"], ended["attempts"][0]["exit_code"], ended["priority"]) == ("failed", 3, 70), ended
assert client.info(job)["id"] == job
assert job in [row["id"] for row in client.list(labels={"of": "program"})]
assert client.wait(client.retry(job), 60)["retry_of"] == job

for event in client.events(0):
    if event["job"] == job and event["kind"] == "job_ended":
        break

first, second = client.submit_many([["true"], quorla.job(["true"], idempotency_key="once", queue="q")])
assert isinstance(first, quorla.JobId) and client.submit(["true"], idempotency_key="once", queue="q") == second

try:
    client.cancel(job, "too late")
except quorla.Refused as refused:
    assert refused.code == "job_has_ended" and refused.hint and refused.retry_after is None, refused
else:
    raise AssertionError("a job that has ended is not cancelled")

lasting = client.submit(["sleep", "60"])
try:
    client.wait(lasting, timeout=0.1)
except quorla.WaitTimedOut:
    client.cancel(lasting)

worker = quorla.Worker(client, slots=2, name="program", labels={"gpu": "none"})


@worker.function("halve", version="2")
def halve(value, job):
    job.progress(0.5, "half of it")
    if value % 2:
        raise quorla.Failure(f"{value} is odd", code=3)
    assert job.attempt == 1 and job.fence and not job.cancelled.is_set()
    return value // 2


working = threading.Thread(target=worker.run, args=(0.0,))
working.start()
try:
    assert client.call("halve", 8, version="2", timeout=60) == 4
    assert client.wait(client.submit(quorla.call("halve", 6)), 60)["result"] == "3"
    client.call("halve", 7, timeout=60)
except quorla.JobNotSucceeded as error:
    assert error.code == "failed" and error.job["reason"] and "7 is odd" in str(error), error
else:
    raise AssertionError("the call fails")
finally:
    worker.stop()
    working.join()
