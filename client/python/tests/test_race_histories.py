"""Generated programs, run without interruption, and begun again at every request, in memory and on a real node.

Their effects must be those of one run. Only a program that reads the time may stop, before any effect differs.
With QUORLA_TESTS_LONG, there are more programs, from a random seed. QUORLA_TESTS_SEED chooses the first.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import random
import re
import secrets
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from typing import Any

import openai
import pytest
from cluster import PROGRAM
from provider import Provider

import quorla
from quorla.job_link import JobLink
from quorla.models import TURN
from quorla.testing import Cluster, DevCluster, Run
from quorla.testing.routes import MemoryLink
from quorla.testing.run import AnyCluster

LONG = bool(os.environ.get("QUORLA_TESTS_LONG"))
PROGRAMS = {"memory": 500, "real": 125} if LONG else {"memory": 12, "real": 2}
LOSSES_MAX = {"memory": 60, "real": 60 if LONG else 4}
"""For one program. A real node pauses for a second after each lost attempt."""
SEED = int(os.environ.get("QUORLA_TESTS_SEED", random.randrange(2**32) if LONG else 0))
ORDERED = ("sequence", "gather", "gather", "nested")
RACES = (*ORDERED, "wait", "wait_on", "as_completed", "wait_for", "wait_until", "race", "race", "timeout")
MODELS = ("model", "stream", "turn", "model_in_step")
STEADY = ("call", "local", "closure", "declined", "sleep", "event", "event_in_step", "receive", *MODELS)
CHANGING = (*STEADY, "time_in_input", "time_in_name", "time_in_prompt", "time_in_event")
FAMILIES = ((RACES, STEADY), (ORDERED, STEADY), (RACES, STEADY), (ORDERED, CHANGING))

Program = dict[str, Any]

worker = quorla.Worker(slots=64)
http = openai.DefaultAsyncHttpxClient(headers={"connection": "close"})
effects_by_run: dict[str, list[str]] = defaultdict(list)
"""A loser of a race can have its effect after the next run has begun."""
calls = Counter[tuple[str, str]]()
draws = itertools.count()


def generate(draw: random.Random, name: str, depth: int, kinds: tuple[tuple[str, ...], ...]) -> Program:
    kind = draw.choice(kinds[0] if depth else kinds[1])
    count = 1 if kind in ("wait_for", "wait_until", "timeout", "nested") else draw.randint(2, 3)
    parts = [generate(draw, f"{name}.{at}", draw.randrange(depth), kinds) for at in range(count if depth else 0)]
    return {"kind": kind, "name": name, "ms": draw.randrange(12), "parts": parts, "acts": draw.randrange(3)}


def is_first(what: str, job: quorla.AsyncJob) -> bool:
    calls[job.context["key"], what] += 1
    return calls[job.context["key"], what] == 1


@worker.function
async def work(leaf: Program, job: quorla.AsyncJob) -> str:
    await asyncio.sleep(leaf["ms"] / 1000)
    if leaf["kind"] == "declined" and is_first(leaf["name"], job):
        raise quorla.Failure("declined")
    return "charged"


@worker.function
async def act(effect: str, job: quorla.AsyncJob) -> None:
    effects_by_run[job.context["key"]].append(effect)


async def ask_model(kind: str, job: quorla.AsyncJob) -> object:
    """All prompts are equal, and all answers differ."""
    headers = {TURN: ""} if kind == "turn" else {}
    chat = openai.AsyncOpenAI(**job.openai, http_client=http, default_headers=headers).chat.completions
    rules = f"It is {time.time()}" if kind in ("turn", "time_in_prompt") else "Be brief"
    messages: Any = [{"role": "system", "content": rules}, {"role": "user", "content": "Draw"}]
    if kind != "stream":
        return (await chat.create(model="dice", messages=messages)).choices[0].message.content
    stream = await chat.create(model="dice", messages=messages, stream=True)
    return "".join([chunk.choices[0].delta.content or "" async for chunk in stream])


async def publish(value: object, job: quorla.AsyncJob) -> str:
    return f"#e{(await job.publish('told', value, key=job.context['key']))['number']}"


async def leaf(program: Program, job: quorla.AsyncJob) -> object:
    """What has a # is new in each run, and belongs to this leaf alone."""
    kind, name, seconds = program["kind"], program["name"], program["ms"] / 1000

    async def closure() -> object:
        await asyncio.sleep(random.random() / 100)
        return await job.step("draw", lambda: f"{name} #d{next(draws)}")

    async def call() -> object:
        (result,) = await asyncio.gather(job.call(work, program), return_exceptions=True)
        return result if isinstance(result, str) else "declined"

    kinds: dict[str, Any] = {
        "call": call,
        "declined": call,
        "local": lambda: job.step(name, asyncio.sleep, seconds),
        "closure": closure,
        "sleep": lambda: job.sleep(seconds),
        "event": lambda: publish(None, job),
        "event_in_step": lambda: job.step(name, publish, None, job),
        "receive": lambda: job.receive("given", key=f"{job.context['key']} {name}"),
        "model_in_step": lambda: job.step(name, ask_model, kind, job),
        "time_in_input": lambda: job.call(act, f"{name}={time.time()}", name=name),
        "time_in_name": lambda: job.call(act, f"{name}={time.time()}", name=f"{name} {time.time()}"),
        "time_in_event": lambda: publish(time.time(), job),
    }
    return await (kinds[kind]() if kind in kinds else ask_model(kind, job))


async def outcome(program: Program, job: quorla.AsyncJob, trace: list[str]) -> object:  # noqa: PLR0911
    kind, seconds = program["kind"], program["ms"] / 1000
    tasks = [] if kind in ("sequence", "race", "timeout", "nested") else program["parts"]
    tasks = [asyncio.ensure_future(run(part, job, trace)) for part in tasks]
    try:
        if kind == "sequence":
            return [await run(part, job, trace) for part in program["parts"]]
        if kind == "nested":
            return await job.call(nested, program["parts"][0])
        if kind == "gather":
            return await asyncio.gather(*tasks)
        if kind == "as_completed":
            return [await one for one in asyncio.as_completed(tasks)]
        if kind == "race":
            return await job.race(*(run(part, job, trace) for part in program["parts"]))
        if kind == "wait_for":
            return await asyncio.wait_for(tasks[0], seconds + 0.001)
        if kind == "timeout":
            async with job.timeout(seconds):
                return await run(program["parts"][0], job, trace)
        timeout = seconds + 0.001 if kind == "wait_until" else None
        done, _ = await asyncio.wait(tasks, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        if kind != "wait":
            # Nothing is requested until the losers have ended too.
            await asyncio.gather(*tasks)
        return [task in done for task in tasks]
    except (TimeoutError, asyncio.TimeoutError):
        return "late"
    finally:
        for task in tasks:
            task.cancel()


async def run(program: Program, job: quorla.AsyncJob, trace: list[str]) -> str:
    name: str = program["name"]
    if not program["parts"]:
        return f"<{name} {await leaf(program, job)}>"
    effect = f"{name}={await outcome(program, job, trace)}"
    # A local step that is lost before its record runs again, and then with the answer to a new prompt.
    if program["acts"] == 0 and all(part["kind"] != "time_in_prompt" for part in program["parts"]):
        await job.step(f"act {name}", effects_by_run[job.context["key"]].append, effect)
    else:
        # With a name of its own, a second branch would not even be a changed step.
        await job.call(act, effect, name=f"act {name} {hash(effect)}")
    trace.append(effect)
    return name


@worker.function
async def nested(program: Program, job: quorla.AsyncJob) -> str:
    return await run(
        {"kind": "sequence", "name": f"{program['name']}n", "ms": 0, "parts": [program], "acts": 1}, job, []
    )


@worker.function(attempts=2, backoff="1ms")
async def main(program: Program, job: quorla.AsyncJob) -> list[str]:
    trace: list[str] = []
    # With a timer, the function stays beside its steps as in a real cluster. Otherwise it begins again after each.
    beat = asyncio.get_running_loop().call_later(1e9, int) if program["stays"] else None
    await run(program, job, trace)
    if beat:
        beat.cancel()
    if program["then"] != "ends" and is_first("end", job):
        raise quorla.Failure("again", retry=program["then"] == "fails")
    await job.sleep("1ms")
    return trace


def interrupt(patch: pytest.MonkeyPatch, draw: random.Random, share: float, losses_max: int) -> Counter[object]:
    """Loses the attempt before this share of its requests reach the node, and again before their answers return."""
    post, stops = JobLink.post, Counter[object]()

    async def interrupting(link: JobLink, what: str, body: dict[str, Any], *rest: Any) -> Any:
        if what in ("steps/replay", "steps/left-out", "await"):
            return await post(link, what, body, *rest)
        point = (link.path, what, body.get("count"), body.get("name") or body.get("job", {}).get("name"))
        point += ("outcome" in body, body.get("offset"))  # type: ignore[assignment]
        await asyncio.sleep(draw.randrange(3) / 1000)
        is_lost = stops[point] < 2 and draw.random() < share and sum(stops.values()) < losses_max
        link._waiting.check()
        answer = None if is_lost and not stops[point] else await post(link, what, body, *rest)
        if is_lost and not link._waiting.is_ending:
            stops[point] += 1
            if isinstance(link.link, MemoryLink):
                link.link._node.jobs[link._call["job"]].awaits_budget = True
            link._waiting.leave()
        await asyncio.sleep(draw.randrange(3) / 1000)
        link._waiting.check()
        return answer

    patch.setattr(JobLink, "post", interrupting)
    return stops


def leaves(program: Program) -> list[Program]:
    return [one for part in program["parts"] for one in leaves(part)] or [program]


def ended(cluster: AnyCluster, run: Run) -> bool:
    """False if it has stopped."""
    cluster._until(lambda: run.state in ("succeeded", "failed") or run.stop, run._why)
    return not run.stop


def effects_of(cluster: AnyCluster, program: Program, *, may_stop: bool) -> set[str] | None:
    """Checks one run. Returns its effects without what is new in each run, or None if it has stopped."""
    key, kinds = secrets.token_hex(4), Counter(one["kind"] for one in leaves(program))
    for name in (one["name"] for one in leaves(program) if one["kind"] == "receive"):
        cluster.publish("given", name, key=f"{key} {name}")
    run = cluster.start(main, program, context={"key": key})
    if ended(cluster, run) and program["then"] == "is retried":
        run = run.retry()
    has_ended, effects = ended(cluster, run), list(effects_by_run[key])
    if not has_ended:
        assert may_stop, run.stop
        run.cancel()
    else:
        assert set(run.result) <= set(effects)
    assert set(Counter(effect.partition("=")[0] for effect in set(effects)).values()) <= {1}, effects
    owners = defaultdict(set)
    for name, seen in re.findall(r"<(\S+) ([^>]*#\w+)>", " ".join(effects)):
        owners[seen.rpartition("#")[2]].add(name)
        assert seen.partition("#")[0] in ("", f"{name} "), effects
    assert all(len(names) == 1 for names in owners.values()), effects
    told = [name for name, _ in cluster.events] if isinstance(cluster, Cluster) else None
    published = told.count("told") if told is not None else len(list(cluster.client.kept_events("told", key=key)))
    assert may_stop or published <= kinds["event"] + kinds["event_in_step"]
    return {re.sub(r"#\w+", "#", effect) for effect in effects} if has_ended else None


@pytest.fixture(params=["memory", "real"])
def clusters(request: pytest.FixtureRequest, tmp_path: Any) -> Iterator[tuple[str, Any]]:
    """The kind of cluster, and what gives the cluster for a run."""

    def throw(_: object) -> str:
        time.sleep(random.random() / 100)
        return f"#m{next(draws)}"

    def in_memory() -> Cluster:
        cluster = Cluster(worker)
        cluster.model("dice", throw)
        return cluster

    if request.param == "memory":
        yield "memory", in_memory
        return
    with Provider() as provider, DevCluster(program=PROGRAM, timeout="15m") as real, real.serve(worker):
        provider.script("dice", throw)
        (tmp_path / "models.toml").write_text(f'name = "models"\n{provider.table("dice")}')
        real.quorla("apply", tmp_path / "models.toml", "--wait")
        yield "real", lambda: real


def check(cluster: Callable[[], AnyCluster], seed: int, losses_max: int) -> int:
    """Runs the program of this seed, and returns how often it was interrupted."""
    print("QUORLA_TESTS_SEED", seed)
    draw, kinds = random.Random(seed), FAMILIES[seed % len(FAMILIES)]
    program = generate(draw, "p", 3, kinds)
    program.update(stays=draw.random() < 0.7, then=draw.choice(["ends", "fails", "is retried"]))
    may_stop = any(one["kind"] not in STEADY for one in leaves(program))
    with pytest.MonkeyPatch.context() as patch:
        if may_stop:
            for name, short in {"steps.DOUBTS_MAX": 5, "order.PATIENCE": 0.1, "backstop.PATIENCE": 0.1}.items():
                patch.setattr(f"quorla.{name}", short)
        is_open = may_stop or kinds[0] is RACES
        whole = None if is_open else effects_of(cluster(), {**program, "then": "ends"}, may_stop=False)
        stops = interrupt(patch, draw, draw.choice([0.1, 0.3, 1]), losses_max)
        interrupted = effects_of(cluster(), program, may_stop=may_stop)
    assert whole in (None, interrupted)
    return sum(stops.values())


def test_a_replay_sees_what_the_first_run_saw(clusters: tuple[str, Any]) -> None:
    kind, cluster = clusters
    assert sum(check(cluster, seed, LOSSES_MAX[kind]) for seed in range(SEED, SEED + PROGRAMS[kind]))


def test_a_race_of_timers_between_steps_keeps_its_winner() -> None:
    timers = quorla.Worker()

    @timers.function(attempts=2)
    async def race(_: None, job: quorla.AsyncJob) -> None:
        seconds = (0.001, 0.02) if job.attempt == 1 else (0.02, 0.001)
        racers = [asyncio.create_task(asyncio.sleep(one, name)) for one, name in zip(seconds, "ab")]
        await job.step(await next(asyncio.as_completed(racers)), int)
        if job.attempt == 1:
            raise quorla.Failure("again")

    run = (cluster := Cluster(timers)).start(race)
    assert ended(cluster, run)
    assert (run.state, len(run.steps)) == ("succeeded", 1)
