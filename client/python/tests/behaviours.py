"""The functions that test_behaviour.py runs."""

from __future__ import annotations

import asyncio
import datetime
import sys
import uuid
from dataclasses import dataclass
from typing import Any

import pydantic

import quorla
from quorla import AsyncJob, File, Files, Job, JobNotSucceeded

worker = quorla.Worker(slots=16)
effects: list[Any] = []
"""What has really run."""


@dataclass
class Ticket:
    reference: uuid.UUID
    day: datetime.date


class Review(pydantic.BaseModel):
    source: File
    lines: int


@worker.function
async def note(word: str, job: AsyncJob) -> str:
    """Fails as often as the word has exclamation marks."""
    effects.append(word)
    if effects.count(word) <= word.count("!"):
        raise quorla.Failure(word, code=42, details={"word": word}, type="Declined", retry=word != "final!")
    return word.upper()


@worker.function
async def take_back(done: quorla.Done[str, str], job: AsyncJob) -> None:
    effects.append((done.input, done.result))


@worker.function
async def ticket(day: datetime.date, job: AsyncJob) -> Ticket:
    reference = await job.step("reference", uuid.uuid4)
    effects.append(reference)
    await job.sleep("1ms")
    return Ticket(reference, day)


@worker.function(backoff="1ms")
def script(calls: list[dict[str, Any]], job: Job) -> list[Any]:
    """Each item has the arguments of a `job.call`, by default of `note`; or those of a `job.ask` or `job.run`."""
    return [
        job.ask(**one)
        if "question" in one
        else job.run(**one)
        if "command" in one
        else job.call(**{"function": note, **one})
        for one in calls
    ]


@worker.function(attempts=2, backoff="1ms")
async def fallback(_: None, job: AsyncJob) -> str:
    try:
        model = await job.call(note, "first!", name="first")
    except JobNotSucceeded:
        model = await job.call(note, "second", name="second")
    await job.call(note, model.strip("!"), name="use", undo=take_back)
    return await job.call(note, "last!", name="last")


@worker.function(attempts=2, backoff="1ms")
async def unchecked(_: None, job: AsyncJob) -> None:
    """Like an agent, it chooses its next step by what a command has printed."""
    tests = await job.run(["sh", "-c", "echo $$; exit 1"], check=False)
    await job.call(note, "refund", name=f"refund {tests.strip()}")
    await job.call(note, "once!")


@worker.function(attempts=2, backoff="1ms")
async def insisting(_: None, job: AsyncJob) -> None:
    tests = await job.run(["sh", "-c", "echo $$; exit 1"], check=False)
    effects.append(tests.strip())
    raise quorla.Failure("the tests have failed")


@worker.function(attempts=3, backoff="1ms")
async def wandering(_: None, job: AsyncJob) -> None:
    """Each attempt has another step, like an agent with the time in its prompt."""
    await job.step(f"ask {job.attempt}", effects.append, "ask")
    if len(effects) < 9:
        raise quorla.Failure("no answer")


@worker.function(attempts=2, backoff="1ms")
async def careless(_: None, job: AsyncJob) -> None:
    await job.call(note, str(uuid.uuid4()))
    await job.call(note, "once!", name="again")


@worker.function(attempts=2, backoff="1ms")
async def local_failure(_: None, job: AsyncJob) -> int:
    def work() -> int:
        effects.append("work")
        return 1 // (effects.count("work") - 1)

    await job.step("first", effects.append, "first")
    return await job.step("work", work)


@worker.function
async def together(words: list[str], job: AsyncJob) -> list[Any]:
    async def chain(word: str) -> str:
        twice: str = await job.step("twice", lambda text: text * 2, await job.call(note, word))
        return twice

    mapped = await job.map(note, ["good", "bad!"], return_exceptions=True)
    codes = [one.failure.code if isinstance(one, JobNotSucceeded) else one for one in mapped]
    return [*codes, *await asyncio.gather(*map(chain, words))]


@worker.function
async def forget(done: quorla.Done[int, dict[int, uuid.UUID]], job: AsyncJob) -> None:
    effects.append(done)


@worker.function
async def exits_in_task(_: None, job: AsyncJob) -> None:
    async def tool() -> None:
        sys.exit(2)

    await job.step("draw", lambda number: {number: uuid.UUID(int=number)}, 7, undo=forget)
    await asyncio.gather(tool())


@worker.function
async def in_background(_: None, job: AsyncJob) -> None:
    async def nap() -> None:
        await job.call(double, "z", delay="50ms")

    async def naps() -> list[Any]:
        return list(await asyncio.gather(nap(), return_exceptions=True))

    async def note_naps() -> None:
        effects.extend(await asyncio.gather(naps(), return_exceptions=True))

    await asyncio.wait([asyncio.create_task(note_naps())])


@worker.function
async def hang(_: None, job: AsyncJob) -> None:
    await asyncio.Event().wait()


@worker.function
def remember(word: str, job: Job) -> Any:
    job.state.setdefault("words", []).append(word)
    if word == "ask":
        job.ask("Go on?")
    job.call(note, word)
    return job.state["words"]


@worker.function
async def count_down(left: int, job: AsyncJob) -> str:
    await job.call(note, str(left))
    return job.continue_as(left - 1) if left else "zero"


@worker.function
async def tell(depth: int, job: AsyncJob) -> None:
    await job.write(f"<{depth}")
    if depth:
        await job.call(tell, depth - 1, echo=True)
    await job.step("nothing", int)
    await job.write(">")


@worker.function
async def double(text: str, job: AsyncJob) -> str:
    return text * 2


@worker.function
async def grow(characters: int, job: AsyncJob) -> str:
    job.state["text"] = job.state.get("text", "") + await job.step("more", lambda: "x" * characters)
    await job.sleep("1ms")
    return str(job.state["text"])


@worker.function
async def large_steps(project: Files, job: AsyncJob) -> list[Any]:
    def write() -> str:
        effects.append("text")
        return "x" * 1_100_000

    printed = [await job.run(["sh", "-c", f"seq 30000; exit {code}"], check=False) for code in (0, 1)]
    text = await job.step("text", write)
    file = await job.step("file", job.put_file, "kept", "content")
    await job.sleep("1ms")
    await job.call(review_file, project / "c.py")
    return [*(len(one.split()) for one in printed), len(text), await file.text()]


@worker.function
async def double_all(texts: list[str], job: AsyncJob) -> list[str]:
    return await job.map(double, texts)


@worker.function(cache="7d")
async def review_file(source: File, job: AsyncJob) -> Review:
    effects.append(source.path)
    return Review(source=source, lines=len((await source.text()).splitlines()))


@worker.function
async def review(project: Files, job: AsyncJob) -> Files:
    check = ["sh", "-c", "mkdir out; cat a.py > out/log; echo checked; exit 3"]
    tests = await job.run(check, files=project, save="out", check=False)
    reviews = await job.map(review_file, await project.glob("**/*.py"))
    lines = [f"{one.source.name} {one.lines} {len(await one.source.read())}" for one in reviews]
    return await job.put_files({"report": f"{tests}{tests.exit_code} {lines}", "log": tests.files / "out/log"})


@worker.function
def save_links(_: None, job: Job) -> dict[str, str]:
    links = "mkdir out run; echo 9 > run/e9; ln -s run/e9 best; ln -s ../run out/run; ln -s /usr out/far; mkfifo out/p"
    return {file.path: file.text() for file in job.run(["sh", "-ec", links], save=["best", "out"]).files.glob()}


@worker.function
def save_model(_: None, job: Job) -> None:
    job.run(["sh", "-ec", "mkdir out; ln -s /var/cache/model out/model"], save="out")


@worker.function
def given_paths(_: Any, job: Job) -> str:
    return " ".join(file.path for file in job.files().glob("data/*"))


@worker.function
def gather_files(given: Any, job: Job) -> Any:
    texts = {file.path: file.text() for file in job.files().glob()}
    return {**texts, "copy": job.put_file("copy", given["file"].read())}


@worker.function(backoff="1ms")
def buy(amounts: list[str], job: Job) -> list[str]:
    """Spends the first amount in a local step, and lets a step spend the others. Returns those that were refused."""

    def pay() -> list[str]:
        try:
            job.spend(amounts[0], "shop")
        except quorla.BudgetExceeded:
            return amounts[:1]
        return []

    return job.step("pay", pay) + (job.call("buy", amounts[1:]) if amounts[1:] else [])
