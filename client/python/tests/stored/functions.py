"""The worker of `workload.sh`. With the argument `late`, it has one more function."""

import os
import sys
from typing import Any

import quorla

worker = quorla.Worker(quorla.Client.from_env(), slots=4)


@worker.function("double")
def double(number: int, job: Any) -> int:
    return number * 2


@worker.function("halve", version="2")
def halve(number: int, job: Any) -> int:
    return number // 2


@worker.function("fail")
def fail(number: int, job: Any) -> None:
    raise quorla.Failure("no", code=7)


@worker.function("crash")
def crash(number: int, job: Any) -> None:
    os._exit(1)


@worker.function("chat")
def chat(word: str, job: Any) -> None:
    job.state = {"seen": [*(job.state or {}).get("seen", []), word]}


@worker.function("effect")
def effect(name: str, job: Any) -> None:
    with open(os.environ["EFFECTS"], "a") as effects:
        print(name, file=effects)


@worker.function("review")
def review(count: int, job: Any) -> Any:
    job.call("effect", "draft")
    doubled = job.map("double", list(range(count)))
    answer = job.ask("Publish?")
    job.call("effect", f"publish-{answer}")
    return doubled


@worker.function("poll")
def poll(left: int, job: Any) -> Any:
    return job.continue_as(left - 1) if left else job.step("look", lambda: 7)


@worker.function("undo")
def undo(done: Any, job: Any) -> None:
    pass


@worker.function("trip")
def trip(number: int, job: Any) -> None:
    job.step("reference", lambda: "A1", undo="undo")
    job.call("double", number, undo="undo")
    job.call("fail", number)


if "late" in sys.argv:

    @worker.function("late", attempts=3, timeout="30s")
    def late(number: int, job: Any) -> None:
        pass


worker.run()
