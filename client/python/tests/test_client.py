"""The client against a node that answers as each test says."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import traceback
from pathlib import Path
from typing import Any

import pytest
from node import Answer, Asked, Node, problem

import quorla

TOKEN = "quorla-token_x"
ENDED = {"id": "j", "state": "succeeded", "result": '{"width":32}', "reason": None}


def printed(error: BaseException) -> str:
    """What Python prints where nothing catches it."""
    return "".join(traceback.format_exception(type(error), error, error.__traceback__))


def event(last: str, told: object, kind: str = "message") -> str:
    return f"id: {last}\nevent: {kind}\ndata: {json.dumps(told)}\n\n"


def record(sequence: int, text: object) -> str:
    said = {"attempt": 1, "fence": 7, "sequence": sequence, "at_ms": 5, "stream": "stdout", "bytes": text}
    return event(f"1.{sequence}", {"record": said})


def stream(*told: str, breaks_off: bool = False) -> Answer:
    return Answer("retry: 1000\n\n: still here\n\n" + "".join(told), kind="text/event-stream", breaks_off=breaks_off)


def test_a_submit_whose_answer_is_lost_is_repeated_with_its_key_at_another_node() -> None:
    with Node(lambda _: None) as silent, Node(lambda _: Answer({"job_id": "j", "existing": True}, 200)) as node:
        job = quorla.Client([silent.url, node.url], TOKEN).submit(["true"], queue="q", stdin=b"\xff")
    assert job == "j"
    assert not job.existing, "its own earlier copy is no other job"
    lost, done = silent.asked[0], node.asked[0]
    assert done.headers["authorization"] == f"Bearer {TOKEN}"
    assert done.headers["idempotency-key"] == lost.headers["idempotency-key"]
    assert done.json == {"command": ["true"], "queue": "q", "stdin": {"base64": "/w=="}}


def test_the_environment_leads_to_a_cluster_and_else_quorla_dev_while_it_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    profiles = tmp_path / "quorla" / "profiles"
    profiles.mkdir(parents=True)
    (profiles / "dev.token").write_text(TOKEN)

    def found(pid: int, **environment: str) -> list[str]:
        (profiles / "dev.toml").write_text(f'addresses = ["h:1"]\nhttp = "http://a,http://b"\npid = {pid}\n')
        for name in ("QUORLA_URL", "QUORLA_TOKEN", "QUORLA_CA_CERT"):
            monkeypatch.delenv(name, raising=False)
        for name, value in {"XDG_STATE_HOME": str(tmp_path), **environment}.items():
            monkeypatch.setenv(name, value)
        return quorla.Client.from_env().transport.nodes

    assert found(os.getpid()) == ["http://a", "http://b"]
    assert found(os.getpid(), QUORLA_URL="http://c", QUORLA_TOKEN=TOKEN) == ["http://c"]
    gone = 2**22 + 1  # Linux gives no process a higher number than 2**22.
    for pid, environment in ((gone, {}), (os.getpid(), {"QUORLA_URL": "http://c"})):
        with pytest.raises(quorla.Refused, match="QUORLA_TOKEN"):
            found(pid, **environment)


def test_a_node_that_is_down_is_left_for_the_next() -> None:
    with Node(lambda _: None) as gone:
        pass
    with Node(lambda _: Answer(ENDED)) as node:
        client = quorla.Client([gone.url, node.url], TOKEN)
        assert [client.info("a/1")["id"], client.wait("j")["state"]] == ["j", "succeeded"]
    assert node.asked[0].path == "/v1/jobs/a%2F1"


def test_an_error_says_what_the_cluster_said() -> None:
    told = problem(404, "not_found", hint="Look at the list.")
    with Node(lambda _: told) as node, pytest.raises(quorla.Refused) as refused:
        quorla.Client(node.url, TOKEN).cancel("j", "a slip")
    assert (refused.value.code, refused.value.hint) == ("not_found", "Look at the list.")
    assert str(refused.value) == "it is not_found (not_found). Look at the list."
    assert node.asked[0].json == {"reason": "a slip"}
    busy = problem(429, "overloaded", retry_after_ms=60_000)
    with Node(lambda _: busy) as node, pytest.raises(quorla.NotNow) as not_now:
        quorla.Client(node.url, TOKEN).submit(["true"])
    assert not_now.value.retry_after == 60


def test_a_call_gives_the_result_of_the_function() -> None:
    def answer(asked: Asked) -> Answer:
        return Answer({"job_id": "j", "existing": False} if asked.method == "POST" else ENDED)

    with Node(answer) as node:
        assert quorla.Client(node.url, TOKEN).call("resize", {"width": 64}, priority=70) == {"width": 32}
    job = node.asked[0].json
    assert (job["function"], job["stdin"], job["priority"]) == ({"name": "resize", "version": None}, '{"width":64}', 70)


@pytest.mark.parametrize(
    ("options", "first", "requests"),
    [
        ({}, ENDED, 1),
        ({}, {**ENDED, "state": "running"}, 2),
        ({}, {"job_id": "j", "existing": False}, 2),
        ({"idempotency_key": "k"}, {"job_id": "j", "existing": True}, 2),
    ],
)
def test_a_short_async_call_needs_one_request(options: Any, first: Any, requests: int) -> None:
    with Node(lambda asked: Answer(first if asked.method == "POST" else ENDED)) as node:
        assert asyncio.run(quorla.AsyncClient(node.url, TOKEN).call("resize", **options)) == {"width": 32}
    assert (len(node.asked), "wait_ms" in node.asked[0].path) == (requests, not options)


def test_whoever_calls_what_no_worker_offers_is_told_so(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("quorla.async_client.WORDLESS_MAX", 0.0)
    why = "no worker offers the function resize"

    def answer(asked: Asked) -> Answer:
        if asked.method == "POST":
            return Answer({"job_id": "j", "existing": False})
        return Answer({**ENDED, "state": next(states), "reason": why})

    with Node(answer) as node:
        states = iter(["queued", "queued", "succeeded"])
        assert quorla.Client(node.url, TOKEN).call("resize") == {"width": 32}
        assert caplog.messages == [f"job j waits: {why}"], "once"
        states = iter(["queued", "backing_off"])
        with pytest.raises(quorla.WaitTimedOut, match=f"it waits: {why}"):
            quorla.Client(node.url, TOKEN).call("resize", timeout=0)
        with pytest.raises(quorla.WaitTimedOut, match="within 0 s \\("):
            quorla.Client(node.url, TOKEN).wait("j", timeout=0)


def test_a_call_that_lost_its_node_or_its_last_worker_says_so_again(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("quorla.async_client.WORDLESS_MAX", 0.0)
    reasons = ["n1 is gone", "its worker is gone"]
    states = iter([("running", None), ("running", reasons[0]), ("queued", reasons[1]), ("succeeded", None)])

    def answer(asked: Asked) -> Answer:
        if asked.method == "POST":
            return Answer({"job_id": "j", "existing": False})
        state, reason = next(states)
        return Answer({**ENDED, "state": state, "reason": reason})

    with Node(answer) as node:
        quorla.Client(node.url, TOKEN).call("resize")
    assert caplog.messages == [f"job j waits: {reason}" for reason in reasons]


@pytest.mark.parametrize("existing", [False, True])
def test_a_call_whose_caller_presses_ctrl_c_is_cancelled_unless_it_was_there_before(existing: bool) -> None:
    def answer(asked: Asked) -> Answer:
        if asked.path.endswith("/cancel"):
            return Answer({"state": "cancelled"})
        if "/wait" in asked.path:
            signal.raise_signal(signal.SIGINT)
        return Answer({"job_id": "j", "existing": existing})

    with Node(answer) as node, pytest.raises(KeyboardInterrupt):
        quorla.Client(node.url, TOKEN).call("resize", idempotency_key="k")
    assert [asked.path for asked in node.asked[2:]] == ([] if existing else ["/v1/jobs/j", "/v1/jobs/j/cancel"])


def test_a_token_is_taken_as_files_hold_it_and_never_shown() -> None:
    with Node(lambda _: Answer(ENDED)) as node:
        for saved in (f"{TOKEN}\n", f"\ufeff{TOKEN}\r\n", f" {TOKEN}"):
            quorla.Client(node.url, saved).info("j")
    assert {asked.headers["authorization"] for asked in node.asked} == {f"Bearer {TOKEN}"}
    for damaged in (f"{TOKEN}\nsecret", f"{TOKEN}\u2028", ""):
        with pytest.raises(quorla.Refused) as refused:
            quorla.Client("http://127.0.0.1:1", damaged)
        assert TOKEN not in printed(refused.value)


def test_a_refusal_prints_one_traceback_whatever_caused_it() -> None:
    with Node(lambda _: None) as gone:
        pass
    with pytest.raises(quorla.NotNow) as not_now:
        quorla.Client(gone.url, TOKEN, patience=0).info("j")
    assert printed(not_now.value).count("Traceback") == 1


def test_a_call_without_a_result_raises_why() -> None:
    failed = {**ENDED, "state": "failed", "reason": "no such image", "result": None}
    told = [Answer({"job_id": "j", "existing": False}), Answer(failed)]
    with Node(lambda _: told.pop(0)) as node, pytest.raises(quorla.JobNotSucceeded, match="no such") as raised:
        quorla.Client(node.url, TOKEN).call("resize")
    assert raised.value.code == "failed"


def test_output_that_breaks_off_goes_on_where_it_was() -> None:
    rest = [
        stream(record(1, "a"), record(2, {"base64": "/w=="}), "id: 1.3\ndata: {", breaks_off=True),
        stream(event("1.8", {"gap": {"attempt": 1, "from": 3, "until": 9, "reason": "expired"}}), record(9, "b")),
        stream(event("2.0", {"attempt_ended": {"attempt": 1}}), event("2.0", ENDED, "ended")),
    ]
    with Node(lambda _: rest.pop(0)) as node:
        pieces = list(quorla.Client(node.url, TOKEN).follow("0123456789abcdef-0123456789"))
    said = [piece.data if isinstance(piece, quorla.Output) else piece.reason for piece in pieces]
    assert said == [b"a", b"\xff", "expired", b"b"]
    assert [asked.headers.get("last-event-id") for asked in node.asked] == [None, "1.2", "1.9"]


def test_events_begin_with_what_happens_after_the_first_answer() -> None:
    told = [
        Answer({"events": [], "next": 40}),
        problem(503, "shutting_down"),
        stream(event("40", {"sequence": 40}, "job_submitted"), breaks_off=True),
        stream(event("41", {"sequence": 41}, "job_ended")),
    ]
    with Node(lambda _: told.pop(0)) as node:
        events = quorla.Client(node.url, TOKEN).events()
        assert [next(events)["sequence"], next(events)["sequence"]] == [40, 41]
    assert [asked.path for asked in node.asked[1:]] == ["/v1/events?from=40"] * 3
    assert node.asked[3].headers["last-event-id"] == "40"


def test_each_of_many_jobs_has_its_own_outcome_and_only_what_may_be_is_repeated() -> None:
    def lines(*told: object) -> Answer:
        return Answer("".join(json.dumps(one) + "\n" for one in told), kind="application/x-ndjson")

    refused, busy = problem(400, "invalid_request").body, problem(429, "overloaded", retry_after_ms=1).body
    rest = [lines({"job_id": "a", "existing": False}, busy, refused), lines({"job_id": "b", "existing": True})]
    with Node(lambda _: rest.pop(0)) as node:
        outcomes = quorla.Client(node.url, TOKEN).submit_many([["a"], quorla.job(["b"], name="n"), quorla.call("c")])
    assert outcomes[:2] == ["a", "b"]
    assert isinstance(outcomes[1], quorla.JobId)
    assert not outcomes[1].existing, "its key was drawn for it"
    assert isinstance(outcomes[2], quorla.Refused)
    first, again = ([json.loads(line) for line in asked.body.splitlines()] for asked in node.asked)
    assert again == [first[1]]
    assert len({job["idempotency_key"] for job in first}) == 3


def test_a_list_is_read_page_by_page() -> None:
    rest = [Answer({"jobs": [{"id": "a"}], "next": "x y"}), Answer({"jobs": [{"id": "b"}], "next": None})]
    with Node(lambda _: rest.pop(0)) as node:
        jobs = quorla.Client(node.url, TOKEN).list(state="failed", labels={"team": "a b"})
        assert [job["id"] for job in jobs] == ["a", "b"]
    assert node.asked[1].path == "/v1/jobs?state=failed&label=team%3Da+b&cursor=x+y"


def test_a_call_that_was_accepted_is_never_said_to_be_undone() -> None:
    def answer(asked: Asked) -> Answer | None:
        return Answer({"job_id": "j", "existing": False}, 201) if asked.method == "POST" else None

    with Node(answer) as node, pytest.raises(quorla.OutcomeUnknown, match="job j was accepted") as raised:
        quorla.Client(node.url, TOKEN, patience=0).call("send_mail", "hello")
    assert raised.value.job_id == "j"


def test_what_can_not_work_is_refused_at_once() -> None:
    with pytest.raises(quorla.Refused, match="there is no file nowhere"):
        quorla.Client("https://127.0.0.1:1", TOKEN, "nowhere.pem")
    refused = quorla.Refused("no", code="denied")
    with pytest.raises(TypeError, match="expected the id or the name of a job, not Refused"):
        quorla.Client("http://127.0.0.1:1", TOKEN).wait(refused)  # type: ignore[arg-type]


def test_no_job_overtakes_one_with_its_key_that_has_to_be_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quorla.batch.JOBS_MAX", 1)
    told = [problem(429, "overloaded").body, {"job_id": "c", "existing": False}]
    with Node(lambda _: Answer(told.pop(0))) as node:
        outcomes = quorla.Client(node.url, TOKEN, patience=0).submit_many(quorla.call("f", key=key) for key in "aab")
    assert [type(outcome) for outcome in outcomes] == [quorla.NotNow, quorla.NotNow, quorla.JobId]
    assert [asked.json["key"] for asked in node.asked] == ["a", "b"]
