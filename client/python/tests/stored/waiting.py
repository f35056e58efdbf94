"""A worker whose functions wait across an upgrade: one in the middle of a race, and an agent for an approval."""

import os
from typing import Any

from pydantic_ai import Agent

import quorla
from quorla.frameworks.pydantic_ai import durable

worker = quorla.Worker(quorla.Client.from_env())
agent = Agent("openai:smart")


def effect(name: str) -> None:
    with open(os.environ["EFFECTS"], "a") as effects:
        print(name, file=effects)


@worker.function
async def quote(price: int, job: quorla.AsyncJob) -> int:
    effect("quote")
    return price


@worker.function
async def checkout(order: str, job: quorla.AsyncJob) -> Any:
    async def pay() -> Any:
        await job.step("charge", effect, "charge")
        return await job.receive("paid", key=order)

    decided = await job.race(job.sleep("300d"), job.call(quote, 40))
    async with job.timeout("300d"):
        undecided = await job.race(job.receive("cancelled", key=order), pay())
    await job.step("ship", effect, "ship")
    return [decided, undecided]


@agent.tool_plain
def find_order(number: int) -> str:
    effect("find")
    return "shipped"


@agent.tool_plain(requires_approval=True)
def send_mail(to: str, text: str) -> str:
    effect("mail")
    return "sent"


@worker.function
async def support(text: str, job: quorla.AsyncJob) -> str:
    return (await agent.run(text, capabilities=[durable(job)])).output


worker.run()
