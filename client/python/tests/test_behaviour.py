"""Each test runs against `quorla.testing.Cluster` and against a real cluster, so that the two can't drift apart."""

from __future__ import annotations

import datetime
import uuid
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import behaviours as functions
import pytest
from behaviours import effects, note, script, worker
from cluster import PROGRAM

import quorla
from quorla.testing import Cluster, DevCluster, Run
from quorla.testing.run import AnyCluster

CLEANING = [
    {"value": "tidy", "name": "tidy", "when": "end"},
    {"value": "book", "name": "book", "undo": "take_back"},
    {"value": "alarm", "name": "alarm", "when": "failure"},
]


@pytest.fixture(scope="module", params=["memory", "real"])
def cluster(request: pytest.FixtureRequest) -> Iterator[AnyCluster]:
    if request.param == "memory":
        yield Cluster(worker, run_commands=True)
        return
    with DevCluster(program=PROGRAM) as real, real.serve(worker):
        yield real


@pytest.fixture(autouse=True)
def no_effects_yet() -> None:
    effects.clear()


def names(run: Run) -> list[str]:
    return [step.name for step in run.steps]


def failure(run: Run) -> quorla.Failure:
    assert run.failure, run
    return run.failure


def test_values_have_their_types_also_in_a_replay(cluster: AnyCluster) -> None:
    run = cluster.run(functions.ticket, datetime.date(2027, 3, 1))
    assert run.result == functions.Ticket(effects[0], datetime.date(2027, 3, 1))
    assert set(effects) == {run.steps[0].result}
    assert names(run) == ["reference", "sleep"]


def test_a_bad_input_names_its_path_and_is_not_retried(cluster: AnyCluster) -> None:
    failed = failure(cluster.run("together", ["a", 7], attempts=3, backoff="1h"))
    assert "input[1]: expected a Unicode string, not 7" in failed.message
    assert not failed.retry


@pytest.mark.parametrize(
    ("word", "options", "state", "runs"),
    [
        ("a!!", {}, "succeeded", 3),
        ("a!!!", {}, "failed", 3),
        ("final!", {}, "failed", 1),
        ("a!", {"retry_on": 42}, "succeeded", 2),
        ("a!", {"retry_on": 7}, "failed", 1),
    ],
)
def test_attempts_follow_the_policy(cluster: AnyCluster, word: str, options: Any, state: str, runs: int) -> None:
    assert (cluster.run(note, word, attempts=3, backoff="1ms", **options).state, len(effects)) == (state, runs)


def test_a_failure_keeps_its_shape_through_steps(cluster: AnyCluster) -> None:
    run = cluster.run(script, [{"function": "script", "value": [{"value": "pay!"}]}], labels={"team": "a"})
    failed, innermost = failure(run), run.steps[0].steps[0]
    assert (failed.type, failed.message, failed.code, failed.details) == ("Declined", "pay!", 42, {"word": "pay!"})
    assert failed.job == innermost.id
    assert cluster.client.info(innermost.id)["labels"] == {"team": "a"}


def test_another_attempt_repeats_only_failed_steps_and_progress_renews_the_attempts(cluster: AnyCluster) -> None:
    inner = {"function": "script", "value": [{"value": "b"}, {"value": "c!"}]}
    assert cluster.run(script, [{"value": "a"}, inner, {"value": "d!"}], attempts=2).result == ["A", ["B", "C!"], "D!"]
    assert effects == ["a", "b", "c!", "c!", "d!", "d!"]


def test_a_step_that_must_not_run_twice_stays_failed(cluster: AnyCluster) -> None:
    assert cluster.run(script, [{"value": "pay!", "restart": "never"}], attempts=3).state == "failed"
    assert effects == ["pay!"]


def test_a_failed_local_step_runs_again_in_the_next_attempt(cluster: AnyCluster) -> None:
    assert cluster.run(functions.local_failure).result == 1
    assert effects == ["first", "work", "work"]


def test_an_option_of_the_call_wins_over_the_default(cluster: AnyCluster) -> None:
    assert failure(cluster.run(functions.local_failure, attempts=1)).type == "ZeroDivisionError"


def test_a_failure_that_has_led_to_a_fallback_is_kept(cluster: AnyCluster) -> None:
    run = cluster.run(functions.fallback)
    assert (run.result, effects) == ("LAST!", ["first!", "second", "SECOND", "last!", "last!"])
    assert not cluster.client.info(run.id).get("left_out_steps")


def test_a_step_with_another_input_stops_its_job(cluster: AnyCluster) -> None:
    run = cluster.start(functions.careless)
    assert "The step note differs from the recorded one" in run.question().name
    assert effects[0] in run.question().name
    run.answer("use-recorded")
    assert (run.wait().state, effects[1:]) == ("succeeded", ["once!", "once!"])


@pytest.mark.parametrize(
    ("last", "state", "clean_up"),
    [
        ({"value": "pay"}, "succeeded", ["tidy"]),
        ({"value": "pay!", "undo": "take_back"}, "failed", ["alarm", "take_back", "tidy"]),
        ({"value": "late!", "when": "end"}, "succeeded", ["tidy"]),
    ],
)
def test_clean_up_runs_last_and_backwards(cluster: AnyCluster, last: Any, state: str, clean_up: list[str]) -> None:
    run = cluster.run(script, [*CLEANING, last])
    assert (run.state, names(run)) == (state, ["book", "note", *clean_up])
    assert effects[2:] == [("book", "BOOK") if name == "take_back" else name for name in clean_up]


def test_a_cancel_stops_steps_and_undoes_but_is_no_failure(cluster: AnyCluster) -> None:
    run = cluster.start(script, [*CLEANING, {"question": "Pay, or not?"}])
    question = run.question("Pay, or not?")
    run.cancel()
    assert (run.wait().state, question.state, failure(run).code) == ("cancelled", "cancelled", 130)
    assert names(run) == ["book", "Pay, or not?", "take_back", "tidy"]


def test_a_second_cancel_stops_the_clean_up(cluster: AnyCluster) -> None:
    slow = {"function": "script", "value": [{"question": "Tidy?"}], "when": "end"}
    run = cluster.start(script, [*CLEANING, slow, {"question": "Pay?"}])
    for question in ("Pay?", "Tidy?"):
        run.question(question)
        run.cancel()
    assert (run.wait().state, effects) == ("cancelled", ["book"])


def test_a_question_ends_with_an_allowed_answer_or_with_its_time(cluster: AnyCluster) -> None:
    timed = {"question": "Soon?", "within": "1ms"}
    run = cluster.start(script, [{"question": "Go?", "answers": ["yes"]}, {**timed, "otherwise": "no"}, timed])
    with pytest.raises(quorla.Refused, match="invalid_request"):
        run.answer("maybe")
    run.answer("yes")
    assert [step.result for step in run.wait().steps[:2]] == ["yes", "no"]
    assert (run.state, failure(run).type) == ("failed", "deadline_exceeded")


@pytest.mark.parametrize(("function", "bound"), [("hang", "timeout"), ("hang", "job_timeout"), ("x", "queue_timeout")])
def test_a_timeout_ends_a_job(cluster: AnyCluster, function: str, bound: str) -> None:
    options: Any = {bound: "50ms"}
    run = cluster.run(function, **options)
    assert (run.state, failure(run).code) == ("deadline_exceeded", 124)


def test_steps_at_the_same_time_run_once_and_get_their_own_results(cluster: AnyCluster) -> None:
    assert cluster.run(functions.together, ["a", "b", "c"]).result == ["GOOD", 42, "AA", "BB", "CC"]
    assert sorted(effects) == ["a", "b", "bad!", "c", "good"]


def test_a_map_of_more_steps_than_requests_in_flight_keeps_its_order(
    cluster: AnyCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("quorla.steps.NEW_STEPS_MAX", 2)
    assert cluster.run(functions.double_all, list("abcde")).result == ["aa", "bb", "cc", "dd", "ee"]


def test_an_exit_in_a_task_fails_only_its_call_and_an_undo_gets_a_local_result(cluster: AnyCluster) -> None:
    assert failure(cluster.run(functions.exits_in_task)).type == "SystemExit"
    assert effects == [quorla.Done(7, {7: uuid.UUID(int=7)})]


def test_a_wait_is_no_result_of_gather_in_a_task_without_steps(cluster: AnyCluster) -> None:
    assert (cluster.run(functions.in_background).state, effects) == ("succeeded", [[None]])


def test_calls_with_a_key_take_turns_and_only_successes_change_its_state(cluster: AnyCluster) -> None:
    first, _, last = (cluster.start(functions.remember, word, key="ann") for word in ("ask", "lost!", "last"))
    assert cluster.run(functions.remember, "own", key="bob").result == ["own"]
    first.answer("yes")
    assert last.result == ["ask", "last"]


def test_debounce_runs_the_last_call(cluster: AnyCluster) -> None:
    first = cluster.start(note, "first", key="doc", debounce="1h")
    cluster.run(note, "last", key="doc", debounce="1ms")
    assert (first.state, effects) == ("cancelled", ["last"])


def test_replace_interrupts_the_call_that_holds_the_key_and_spares_other_queued_calls(cluster: AnyCluster) -> None:
    cluster.run(functions.remember, "first", key="cy")
    asking = cluster.start(functions.remember, "ask", key="cy")
    queued = cluster.start(functions.remember, "later", key="cy")
    last = cluster.run(functions.remember, "last", key="cy", replace=True)
    assert (asking.state, queued.state, last.result) == ("cancelled", "succeeded", ["first", "later", "last"])


def test_a_function_goes_on_as_a_new_job(cluster: AnyCluster) -> None:
    run = cluster.run(functions.count_down, 2)
    assert (run.result, names(run), effects) == ("zero", ["note"], ["2", "1", "0"])


@pytest.mark.parametrize(
    ("step", "options"),
    [
        ({"value": "a"}, {"restart": "never"}),
        ({"value": "a", "key": "same"}, {"key": "same"}),
        ({"value": "a", "when": "end", "undo": "take_back"}, {}),
        ({"value": "a", "atempts": 2}, {}),
        ({"value": "a", "attempts": 0}, {}),
        ({"value": "a", "attempts": 2, "restart": "never"}, {}),
        ({"value": "a", "name": "why?"}, {}),
        ({"value": "a", "debounce": "1s"}, {}),
        ({"value": "a", "replace": True}, {}),
        ({"value": "a", "cache": "1h", "key": "k"}, {}),
        ({"value": "a", "save": "out"}, {}),
        ({"value": "a", "files": "unknown"}, {}),
        ({"question": "Go?", "answers": ["yes"], "within": 1, "otherwise": "no"}, {}),
    ],
)
def test_an_invalid_step_is_refused(cluster: AnyCluster, step: Any, options: Any) -> None:
    assert (failure(cluster.run(script, [step], **options)).type, effects) == ("Refused", [])


def test_output_is_written_once(cluster: AnyCluster) -> None:
    assert cluster.run(functions.tell, 2).output == "<2<1<0>>>"


def test_the_client_calls_and_an_idempotency_key_counts_once(cluster: AnyCluster) -> None:
    assert [cluster.client.call(note, "a", idempotency_key="once") for _ in range(2)] == ["A", "A"]
    assert effects == ["a"]


def test_a_command_gets_its_input_and_fails_with_its_exit_code(cluster: AnyCluster) -> None:
    first = {
        "command": ["/bin/sh", "-c", 'cat; echo "$A"'],
        "stdin": "in ",
        "env": {"A": "b"},
        "working_directory": "/",
    }
    run = cluster.run(script, [first, {**first, "command": ["/bin/sh", "-c", "exit 7"]}])
    assert (names(run), run.steps[0].result, failure(run).code) == (["sh", "sh"], "in b\n", 7)


def test_large_inputs_and_results_pass_through_steps(cluster: AnyCluster) -> None:
    text = "é" * 600_000
    is_equal = cluster.run(script, [{"function": "double", "value": text}]).result == [text * 2]
    assert is_equal


def test_a_state_grows_to_one_mebibyte_beside_any_result(cluster: AnyCluster) -> None:
    full = (1 << 20) - len('{"text":""}')
    sizes = [len(cluster.run(functions.grow, more, key="a").result) for more in (300_000, full - 300_000)]
    assert sizes == [300_000, full]
    assert "it is 1048577 bytes, and at most 1048576 are kept" in str(failure(cluster.run(functions.grow, 1, key="a")))
    assert len(cluster.run(functions.grow, 0, key="a").result) == full


def test_steps_keep_long_output_and_files_and_a_file_counts_by_its_content(cluster: AnyCluster) -> None:
    for other in "12":
        project = cluster.put_files({"c.py": "same", "other": other})
        assert cluster.run(functions.large_steps, project).result == [30000, 30000, 1_100_000, "content"]
    assert effects == ["text", "c.py", "text"]


def test_files_pass_through_functions_and_commands_and_an_unchanged_one_is_cached(cluster: AnyCluster) -> None:
    project = {"a.py": "1\n", "lib/b.py": "1\n2\n", "README": ""}
    made = cluster.run(functions.review, cluster.put_files(project)).result
    texts = {file.path: file.text() for file in made.glob()}
    assert texts == {"log": "1\n", "report": "checked\n3 ['a.py 1 2', 'b.py 2 4']"}
    assert cluster.run(functions.review, cluster.put_files({**project, "a.py": "2\n"})).result != made
    assert sorted(effects) == ["a.py", "a.py", "lib/b.py"]


def test_a_plain_function_reads_its_files_and_the_last_set_counts(cluster: AnyCluster) -> None:
    file = cluster.put_file("deep/a", "new")
    sets = [cluster.put_files({"a/b": "old", "c": "old", "d": "kept"}), file, {"c": file}]
    result = cluster.run(functions.gather_files, {"file": file}, files=sets).result
    assert (result.pop("copy").text(), result) == ("new", {"a": "new", "c/a": "new", "d": "kept"})


def test_a_result_is_not_cached_if_a_step_reads_a_named_set_or_a_state(cluster: AnyCluster) -> None:
    fixed = cluster.put_files({"level": "info"}, name="settings")
    steps = [{"files": "settings"}, {"key": "ann"}, {"files": "set:" + fixed.digest}]
    for value, step in zip("abc", steps):
        for _ in range(2):
            assert cluster.run(script, [{"value": value, **step}], cache="1h").result == [value.upper()]
    assert effects == ["a", "a", "b", "b", "c"]
    cluster.remove_files_name("settings")


def test_a_name_has_versions(cluster: AnyCluster) -> None:
    first, second, _ = (cluster.put_files({"level": level}, name="config") for level in ("info", "debug", "debug"))
    assert (cluster.get_files("config"), cluster.get_files("config@1")) == (second, first)
    assert cluster.roll_back_files("config")[:2] == (3, first)
    assert [version.files for version in cluster.files_versions("config")] == [first, second, first]
    assert cluster.files_names() == {"config": first}
    cluster.remove_files_name("config")
    with pytest.raises(quorla.Refused, match="not_found"):
        cluster.get_files("config")


def test_costs_are_summed_up_the_steps_and_the_budget_of_a_job_covers_them(cluster: AnyCluster) -> None:
    run = cluster.run(functions.buy, ["0.1", "0.2", "0.8", "0.7"], budget=1)
    assert (run.result, run.cost, run.steps[1].cost) == (["0.8"], Decimal(1), Decimal("0.9"))


def test_a_save_keeps_the_content_of_links_and_names_what_it_leaves_out(cluster: AnyCluster, caplog: Any) -> None:
    assert cluster.run(functions.save_links, None).result == {"best": "9\n", "out/run/e9": "9\n"}
    assert "not saved: out/far (a link to /usr" in caplog.text
    assert "out/p (" in caplog.text
    with pytest.raises(quorla.JobNotSucceeded, match="out/model"):
        _ = cluster.run(functions.save_model, None).result


def test_an_unchecked_failure_is_the_result_in_later_attempts_too(cluster: AnyCluster) -> None:
    assert cluster.run(functions.unchecked).state == "succeeded"
    assert effects == ["refund", "once!", "once!"]


def test_an_unchecked_failure_runs_again_if_no_step_has_followed_it(cluster: AnyCluster) -> None:
    assert cluster.run(functions.insisting).state == "failed"
    assert len(set(effects)) == 2


def test_a_function_that_skips_recorded_steps_stops_before_its_next_one(cluster: AnyCluster) -> None:
    run = cluster.start(functions.wandering)
    assert ("has passed over recorded steps: ask " in run.question().name, effects) == (True, ["ask"])
    run.cancel()
