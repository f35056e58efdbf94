"""A worker against a node that gives it the orders of each test."""

from __future__ import annotations

import queue
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from node import Answer, Asked, Node, problem

import quorla
from quorla.signals import signals_to

TOKEN = "quorla-token_x"
PATIENCE = 20
"""Seconds; only a worker that hangs takes as long."""


def page(*orders: dict[str, Any], closing: bool = False) -> dict[str, Any]:
    return {"orders": orders, "next": len(orders), "lease_ms": 60_000, "closing": closing}


def run(fence: int, function: str, value: str = "") -> dict[str, Any]:
    call = {"job": f"job-{fence}", "fence": fence, "attempt": 1, "function": function, "input": value}
    return {"run": {**call, "deadline_ms": None, "array_index": None}}


class Host:
    """A node's side of a worker."""

    def __init__(self) -> None:
        self.pages: queue.Queue[Any] = queue.Queue()
        """None stands for a node that knows the worker no more."""
        self.openings: queue.Queue[dict[str, Any]] = queue.Queue()
        self.ends: queue.Queue[dict[str, Any]] = queue.Queue()
        self.progress: queue.Queue[dict[str, Any]] = queue.Queue()
        self.keeps: queue.Queue[tuple[str, list[int]]] = queue.Queue()
        """Of which worker, and what."""
        self.output: dict[int, str] = {}
        """What calls printed whose ends are still to come."""

    def answer(self, asked: Asked) -> Answer:
        if asked.method == "DELETE":
            self.pages.put(None)
            return Answer(status=204)
        if asked.path == "/v1/workers":
            self.openings.put(asked.json)
            return Answer(page(), 201)
        if asked.path.endswith("/work"):
            told = self.pages.get()
            return problem(410, "worker_is_gone") if told is None else Answer(told)
        for said in asked.json.get("output", []):
            self.output[said["fence"]] = said["text"]
        for end in asked.json.get("ends", []):
            self.ends.put({**end, "printed": self.output.pop(end["fence"], None)})
        for progress in asked.json.get("progress", []):
            self.progress.put(progress)
        if "keeps" in asked.json:
            self.keeps.put((asked.path.split("/")[3], asked.json["keeps"]))
        return Answer(status=204)

    def outcomes(self, count: int) -> dict[int, Any]:
        """What came of so many calls, by their fences."""
        ends = [self.ends.get(timeout=PATIENCE) for _ in range(count)]
        return {end["fence"]: end["outcome"] for end in ends}


@contextmanager
def working(worker: quorla.Worker) -> Iterator[None]:
    running = threading.Thread(target=worker.run)
    running.start()
    try:
        yield
    finally:
        worker.stop()
        running.join(PATIENCE)
        assert not running.is_alive()


def test_whatever_happens_in_a_function_there_is_an_outcome() -> None:
    host = Host()
    with Node(host.answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN), name="w", labels={"gpu": "a100"})

        @worker.function("double", version="2")
        def double(value: Any, job: quorla.Job) -> Any:
            if value == "small":
                raise quorla.Failure("it is too small", code=3)
            return {"twice": value * 2, "by": job.id}

        host.pages.put(page(run(1, "double", '"ä"'), run(2, "double", '"small"'), run(3, "double", "{")))
        host.pages.put(page(run(4, "double", "{}"), run(5, "double", '"' + "x" * 40_000 + '"')))
        with working(worker):
            outcomes = host.outcomes(5)
    assert outcomes[1] == {"done": '{"twice":"ää","by":"job-1"}'}
    assert outcomes[2] == {"failed": {"code": 3, "message": "it is too small"}}
    failed = {fence: outcomes[fence]["failed"] for fence in (3, 4, 5)}
    assert [failed[fence]["code"] for fence in (3, 4, 5)] == [65, 1, 65]
    assert failed[4]["message"].startswith("TypeError: ")
    opening = node.asked[0].json
    assert (opening["name"], opening["slots"], opening["labels"]) == ("w", 4, {"gpu": "a100"})
    assert opening["functions"] == [{"name": "double", "version": "2"}]


def test_what_each_call_prints_is_told_before_its_end() -> None:
    host, both = Host(), threading.Barrier(2)
    with Node(host.answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))

        @worker.function("say")
        def say(word: Any, _job: quorla.Job) -> None:
            if word is None:
                return
            for _ in range(100):
                both.wait(PATIENCE)
                print(word, end=" ")
            raise ValueError("no more")

        host.pages.put(page(run(1, "say", '"one"'), run(2, "say", '"two"'), run(3, "say")))
        with working(worker):
            ends = {end["fence"]: end for end in (host.ends.get(timeout=PATIENCE) for _ in range(3))}
    assert [ends[fence]["printed"] for fence in (1, 2, 3)] == ["one " * 100, "two " * 100, None]
    assert not any(asked.path.endswith("/output") and not asked.json["output"] for asked in node.asked)


@pytest.mark.parametrize("refusal", [problem(404, "not_found"), None])
def test_ends_do_not_wait_for_a_node_that_takes_no_printed_text(
    refusal: Answer | None, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("DEBUG", "quorla")
    host = Host()

    def answer(asked: Asked) -> Answer | None:
        return refusal if asked.path.endswith("/output") else host.answer(asked)

    with Node(answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))
        worker.function("say")(lambda word, _job: print(word))
        with working(worker):
            for fence in (1, 2):
                host.pages.put(page(run(fence, "say", '"hi"')))
                assert host.outcomes(1) == {fence: {"done": "null"}}
    assert [asked.path.endswith("/output") for asked in node.asked].count(True) == 1
    assert ["what functions print" in message for message in caplog.messages].count(True) == 1


def test_a_call_tells_how_far_it_is_and_hears_that_it_is_to_stop() -> None:
    host = Host()
    with Node(host.answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))

        @worker.function("scan")
        def scan(_value: Any, job: quorla.Job) -> str:
            job.progress(0.29, "a third")
            return "stopped" if job.cancelled.wait(PATIENCE) else "not told"

        host.pages.put(page(run(7, "scan")))
        with working(worker):
            assert host.progress.get(timeout=PATIENCE)["progress"] == {"permille": 290, "message": "a third"}
            host.pages.put(page({"stop": {"fence": 7, "grace_ms": 10}}))
            end = host.ends.get(timeout=PATIENCE)
            assert (end["outcome"], end["progress"]["message"]) == ({"done": '"stopped"'}, "a third")


def test_a_worker_that_is_not_known_any_more_opens_elsewhere_and_its_results_count(
    caplog: pytest.LogCaptureFixture,
) -> None:
    host, goes_on = Host(), threading.Event()
    with Node(host.answer) as one, Node(host.answer) as other:
        worker = quorla.Worker(quorla.Client([one.url, other.url], TOKEN), name="w")

        @worker.function("wait")
        def wait(_value: Any, _job: quorla.Job) -> bool:
            return goes_on.wait(PATIENCE)

        for told in (page(run(1, "wait")), None, page(run(2, "wait"))):
            host.pages.put(told)
        with working(worker):
            first, second = (host.openings.get(timeout=PATIENCE) for _ in range(2))
            assert host.keeps.get(timeout=PATIENCE) == (first["worker"], [1]), "whatever else it was given can go on"
            goes_on.set()
            assert host.outcomes(2) == {1: {"done": "true"}, 2: {"done": "true"}}
    opened = [[asked.json for asked in node.asked if asked.path == "/v1/workers"] for node in (one, other)]
    assert opened in ([[first], [second]], [[second], [first]])
    assert first["worker"] != second["worker"]
    assert (first["name"], second["name"]) == ("w", f"w.{second['worker'][:4]}"), "its former self may have the name"
    left, entered = (one, other) if opened[0] == [first] else (other, one)
    lost = f"the worker w has lost {left.url}, and reconnects: it is worker_is_gone"
    assert caplog.messages == [lost, f"the worker w is open at {entered.url}"], "who hears of the loss hears of its end"


def test_what_a_lost_answer_said_is_asked_for_at_once() -> None:
    host, asked_again = Host(), threading.Event()
    waits: list[int] = []

    def answer(asked: Asked) -> Answer | None:
        if asked.path.endswith("/work"):
            waits.append(asked.json["timeout_ms"])
            if len(waits) == 1:
                return None
            asked_again.set()
        return host.answer(asked)

    with Node(answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))
        worker.function("wait")(lambda _value, _job: None)
        with working(worker):
            assert asked_again.wait(PATIENCE)
    assert waits[:2] == [10_000, 0]


def test_a_worker_that_stops_lets_its_calls_end_and_reports_them() -> None:
    host, begun, goes_on = Host(), threading.Event(), threading.Event()
    with Node(host.answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))

        @worker.function("wait")
        def wait(_value: Any, job: quorla.Job) -> bool:
            begun.set()
            return goes_on.wait(PATIENCE) and not job.cancelled.is_set()

        host.pages.put(page(run(1, "wait")))
        with working(worker):
            assert begun.wait(PATIENCE)
            worker.stop()
            goes_on.set()
    assert host.ends.get_nowait()["outcome"] == {"done": "true"}
    assert any(asked.method == "DELETE" for asked in node.asked)


def test_a_function_is_offered_under_its_own_name_or_another() -> None:
    host = Host()
    with Node(host.answer) as node:
        worker = quorla.Worker(quorla.Client(node.url, TOKEN))

        @worker.function
        def double(value: Any, _job: quorla.Job) -> Any:
            return value * 2

        @worker.function()
        def half(value: Any, _job: quorla.Job) -> Any:
            return value // 2

        worker.function("negated", "2")(lambda value, _job: -value)
        with pytest.raises(ValueError, match="no name of its own"):
            worker.function(lambda value, _job: value)
        host.pages.put(page(run(1, "double", "2"), run(2, "half", "2"), run(3, "negated", "2")))
        with working(worker):
            assert host.outcomes(3) == {1: {"done": "4"}, 2: {"done": "1"}, 3: {"done": "-2"}}
    assert node.asked[0].json["functions"][2] == {"name": "negated", "version": "2"}


def test_whether_a_call_is_cancelled_can_be_asked_and_waited_for() -> None:
    job = quorla.Job(run(1, "f")["run"], lambda _: None)
    assert not job.cancelled
    assert not job.cancelled.wait(0)
    job.cancelled.set()
    assert job.cancelled
    assert job.cancelled.wait(0)


def test_a_worker_that_may_not_work_says_why() -> None:
    denied = problem(403, "denied")
    with Node(lambda _: denied) as node, pytest.raises(quorla.Refused, match="denied"):
        quorla.Worker(quorla.Client(node.url, TOKEN)).run()


def test_a_worker_whose_terminal_closes_ends_in_order_unless_its_program_says_otherwise() -> None:
    stopped = threading.Event()
    assert signal.getsignal(signal.SIGHUP) == signal.SIG_DFL
    with signals_to(stopped.set):
        assert signal.getsignal(signal.SIGHUP) != signal.SIG_DFL
        signal.raise_signal(signal.SIGHUP)
        assert stopped.wait(PATIENCE)
    assert signal.getsignal(signal.SIGHUP) == signal.SIG_DFL
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    try:
        with signals_to(stopped.set):
            assert signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    finally:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)


def test_a_function_that_no_call_can_reach_is_refused_when_it_is_offered() -> None:
    worker = quorla.Worker(quorla.Client("http://127.0.0.1:1", TOKEN))

    async def pieces(_value: Any, _job: quorla.AsyncJob) -> Any:
        yield

    functions: list[tuple[Any, str]] = [(pieces, "generator"), (lambda _value: None, "two arguments")]
    for function, why in functions:
        with pytest.raises(TypeError, match=why):
            worker.function("f")(function)
    worker.function("any")(lambda *_: None)
