"""`quorla job trial` on an agent that refunds, with a second model that decides otherwise for some orders."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import openai
import pytest
from cluster import PROGRAM
from provider import Provider, Reply
from visitor import Visitor
from working import eventually

import quorla
from quorla.execution import Execution
from quorla.testing import Cluster, DevCluster

ORDERS = 200 if os.environ.get("QUORLA_TESTS_LONG") else 4
PATIENCE = 1200
SIDES = ["before", "after"]

worker = quorla.Worker(slots=8)
effects: list[tuple[str, int]] = []


def use(tool: str, order: int) -> str:
    effects.append((tool, order))
    return f"{tool} {order}: done"


@worker.function(trials=True)
async def support(order: int, job: quorla.AsyncJob) -> str:
    llm = openai.AsyncOpenAI(**job.openai)
    messages: Any = [{"role": "user", "content": str(order)}]
    while True:
        said: Any = (await llm.chat.completions.create(model="smart", messages=messages)).choices[0].message
        if not said.tool_calls:
            await job.publish("answered", order)
            return str(said.content)
        call = said.tool_calls[0]
        tool, given = call.function.name, json.loads(call.function.arguments)["order"]
        try:
            result = await job.step(f"tool/{tool}/{call.id}", lambda order, tool=tool: use(tool, order), given)
        except quorla.JobNotSucceeded as error:
            result = str(error)
        messages += [said.to_dict(), {"role": "tool", "tool_call_id": call.id, "content": result}]


@worker.function(trials=True)
def count(_: None, job: quorla.Job) -> list[Any]:
    job.state["calls"] = job.state.get("calls", 0) + 1
    return [job.state["calls"], job.ask("Go on?"), job.call(ship, 7, undo=ship)]


@worker.function
def ship(order: Any, _job: quorla.Job) -> str:
    return use("ship", order)


@worker.function
def judge(pair: Any, _job: quorla.Job) -> bool:
    """Accepts a run unless it makes a refund that was not made before."""
    before, after = ({"name": "tool/refund", "input": pair["input"]} in pair[side]["calls"] for side in SIDES)
    return before or not after


def model(refunds: Any, prefix: str) -> Any:
    """Looks an order up, refunds it if `refunds` says so, and answers with the result of its last tool."""

    def answer(body: Any) -> Reply:
        order, turn = int(body["messages"][0]["content"]), len(body["messages"]) // 2
        tools = ["find", "refund"] if refunds(order) else ["find"]
        if turn < len(tools):
            return Reply(tools=[(tools[turn], {"order": order})], call_id=f"{prefix}_{turn}_{{}}")
        return Reply(body["messages"][-1]["content"])

    return answer


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DevCluster]:
    with Provider() as provider, DevCluster(program=PROGRAM) as cluster, cluster.serve(worker):
        file = tmp_path_factory.mktemp("models") / "models.toml"
        cheap = provider.table("cheap", more="price = { input = 3, output = 6 }")
        file.write_text('name = "models"\n' + provider.table("smart") + cheap)
        cluster.quorla("apply", file, "--wait")
        provider.script("smart", model(lambda order: order % 4 in (0, 1), "smart"))
        provider.script("cheap", model(lambda order: order % 4 in (0, 2), "cheap"))
        yield cluster


def trial(cluster: DevCluster, *words: str) -> tuple[int, Any, str]:
    """The exit code, the report, and what the command has said."""
    command = [cluster.program, "job", "trial", *words, "-o", "json"]
    ran = subprocess.run(command, env=cluster.env, capture_output=True, text=True, timeout=PATIENCE, check=False)
    return ran.returncode, json.loads(ran.stdout or "null"), ran.stderr


def test_a_trial_finds_exactly_the_runs_that_differ_and_refunds_nothing(cluster: DevCluster) -> None:
    client = cluster.client
    calls = [quorla.call("support", order, labels={"customer": f"c{order}"}) for order in range(ORDERS)]
    orders = {str(client.submit(call)): order for order, call in enumerate(calls)}
    assert {client.wait(job, PATIENCE)["state"] for job in orders} == {"succeeded"}
    made, events = list(effects), cluster.quorla("event", "list", "-o", "json")
    assert sum(tool == "refund" for tool, _ in made) == ORDERS // 2

    chosen = ["--function", "support", "--since", "1d", "--limit", "200", "--model", "smart=cheap"]
    code, report, said = trial(cluster, *chosen, "--budget", "5", "--score", "judge")
    assert code == 10, said
    expected = [
        ("same", None, 1000),
        ("other_calls", "call 2, tool/refund, is left out", 1000),
        ("other_calls", "call 2, tool/refund, is new", 0),
        ("same", None, 1000),
    ]
    pairs = {orders[pair["job"]]: pair for pair in report["pairs"]}
    found = {order: (pair["outcome"], pair["detail"], pair["score_permille"]) for order, pair in pairs.items()}
    assert found == {order: expected[order % 4] for order in range(ORDERS)}
    assert (effects, cluster.quorla("event", "list", "-o", "json")) == (made, events)
    assert Decimal(pairs[0]["before"]["cost"]) == 10 * Decimal(pairs[0]["after"]["cost"]) > 0
    ended: Any = client.info(pairs[2]["run"])
    assert (ended["state"], ended["labels"]) == ("cancelled", {})

    address = f"/console/trial?id={ended['step_of']}&pair={pairs[2]['job']}"
    page = Visitor(cluster.url, cluster.token).get(address).data.decode()
    assert all(text in page for text in ["Before", "After", "not recorded", "find 2: done", "arguments of call 2"])
    token = cluster.quorla("token", "create", "--role", "client").strip()
    page = Visitor(cluster.url, token).get(address).data.decode()
    assert "not recorded" in page and "arguments of call" not in page

    code, report, said = trial(cluster, "--function", "support", "--limit", "1", "--budget", "0.000001")
    assert (code, [pair["outcome"] for pair in report["pairs"]]) == (1, ["unfinished"]), said
    assert report["pairs"][0]["job"] in orders, "the runs of trials are not tried"

    client.forget(label="customer=c2")
    eventually(lambda: trial(cluster, "--report", ended["step_of"])[0] == 3)


def test_a_run_gets_its_state_answers_and_calls_and_changes_none(cluster: DevCluster) -> None:
    for answer in ["yes", "no"]:
        run = cluster.start(count, key="ann")
        run.question().answer(answer)
        assert run.result[1] == answer
    made = list(effects)
    code, report, said = trial(cluster, "--function", "count")
    assert (code, [pair["outcome"] for pair in report["pairs"]]) == (0, ["same", "same"]), said
    assert effects == made
    run = cluster.start(count, key="ann")
    run.question().answer("yes")
    assert run.result[0] == 3

    for words, why in [
        (["--function", "ship"], "does not allow trials"),
        (["--function", "count", "--model", "smrt=cheap"], 'no model "smrt"'),
        (["--function", "count", "--score", "jugde"], 'no function "jugde"'),
    ]:
        code, _, said = trial(cluster, *words)
        assert code == 2 and why in said, said


@pytest.mark.parametrize("how", ["step", "undo", "publish", "undeclared"])
def test_the_library_runs_nothing_even_if_a_cluster_lets_it(how: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """The cluster in memory knows no trials, and says that each new step must run."""
    own, ran, begin = quorla.Worker(), [], Execution.__init__

    def in_trial(execution: Execution, offer: Any, call: dict[str, Any], *more: Any, **named: Any) -> None:
        begin(execution, offer, {**call, "is_trial": True}, *more, **named)

    @own.function(trials=how != "undeclared")
    async def act(_: None, job: quorla.AsyncJob) -> None:
        if how == "publish":
            await job.publish("paid")
        elif how != "undeclared":
            await job.step("pay", lambda: ran.append(how), undo=["true"] if how == "undo" else None)
        ran.append("end")

    monkeypatch.setattr(Execution, "__init__", in_trial)
    failure = Cluster(own).run(act).failure
    assert failure and "trial" in failure.message and not ran
