"""What a project's own tests can do, and through that, what the backend does."""

import json
import logging
from datetime import timedelta
from io import StringIO

from asgiref.sync import sync_to_async
from django.core.management import CommandError, call_command
from django.db import transaction
from django.test import TestCase, TransactionTestCase, override_settings
from django.utils import timezone

from quorla import Refused, Worker
from quorla.django.backend import jobs_of_tests
from quorla.django.interface import InvalidTask, exceptions, signals, task_backends
from quorla.django.models import OutboxRow
from quorla.django.running import offer_tasks
from quorla.django.testing import Cluster, run_tasks
from quorla.testing import Stuck
from shop import elsewhere, tasks
from shop.models import Note

logging.disable(logging.ERROR)


def texts():
    return list(Note.objects.order_by("id").values_list("text", flat=True))


def finished(result):
    run_tasks()
    result.refresh()
    return result


class Tasks(TestCase):
    def test_a_task_sees_the_transaction_of_the_test(self):
        Note.objects.create(text="test")
        result = tasks.write.enqueue("task", times=2)
        waiting = tasks.write.get_result(result.id)
        assert (waiting.status, waiting.args, waiting.kwargs, waiting.attempts) == ("READY", ["task"], {"times": 2}, 0)
        assert (finished(result).status, result.return_value, result.attempts) == ("SUCCESSFUL", 3, 1)
        assert result.enqueued_at and result.started_at <= result.finished_at
        assert tasks.write.get_result(result.id).kwargs == {"times": 2}
        assert not OutboxRow.objects.exists()

    async def test_an_async_task_sees_it_too(self):
        await Note.objects.acreate(text="test")
        result = await tasks.write_async.aenqueue("task")
        await sync_to_async(run_tasks)()
        await result.arefresh()
        assert result.return_value == 2

    def test_a_rollback_takes_the_task_with_it(self):
        with transaction.atomic():
            lost = tasks.write.enqueue("lost")
            transaction.set_rollback(True)
        tasks.write.enqueue("kept")
        run_tasks()
        assert texts() == ["kept"]
        for unknown in (lost.id, "last", 7):
            self.assertRaises(exceptions.TaskResultDoesNotExist, tasks.write.get_result, unknown)

    def test_errors_have_their_class_and_only_some_are_retried(self):
        card, network = tasks.charge.enqueue("card"), tasks.charge.enqueue("network")
        assert [error.exception_class for error in finished(card).errors] == [tasks.Declined]
        assert "in charge\n" in card.errors[0].traceback
        assert [error.exception_class for error in finished(network).errors] == [ConnectionError] * 3
        assert (card.status, network.attempts, len(texts())) == ("FAILED", 3, 4)
        assert finished(tasks.not_json.enqueue()).status == "FAILED"

    def test_signals_tell_of_each_attempt_and_of_one_end(self):
        heard = []

        def hear(signal, task_result, **_):
            heard.append((signal, task_result.task.name, task_result.status))

        enqueued, started, ended = signals.task_enqueued, signals.task_started, signals.task_finished
        for signal in (enqueued, started, ended):
            signal.connect(hear)
            self.addCleanup(signal.disconnect, hear)
        result = finished(tasks.second_try.enqueue())
        assert (result.return_value, result.errors[0].exception_class) == (result.id, ValueError)
        states = [(enqueued, "READY"), (started, "RUNNING"), (started, "RUNNING"), (ended, "SUCCESSFUL")]
        assert [(signal, status) for signal, _, status in heard] == states
        finished(tasks.report.enqueue(["a"]))
        assert [signal for signal, name, _ in heard if name == "report"] == [enqueued, started, ended]
        finished(tasks.charge.enqueue("network"))
        assert [status for signal, name, status in heard if (signal, name) == (ended, "charge")] == ["FAILED"]

    def test_priority_queue_and_delay_reach_the_job(self):
        later = timezone.now() + timedelta(hours=2)
        task = tasks.write.using(priority=-1, queue_name="mail", run_after=later, key="a")
        result = task.enqueue("later")
        job = json.loads(OutboxRow.objects.get().request)
        assert (job["priority"], job["queue"], job["key"]) == (49, "mail", "a")
        cluster = Cluster()
        cluster.advance("1h")
        assert texts() == []
        cluster.advance("61m")
        assert texts() == ["later"]
        assert tasks.write.get_result(result.id).task == task
        self.assertRaises(InvalidTask, tasks.write.using, run_after=later + timedelta(days=400))

    def test_a_task_that_takes_job_is_durable(self):
        assert finished(tasks.report.enqueue(["a", "b"])).return_value == 3
        assert sorted(texts()) == ["a", "b", "total"]
        result, cluster = tasks.approve.enqueue("!"), Cluster()
        self.assertRaisesRegex(Stuck, "needs an answer", cluster.run_tasks)
        assert tasks.approve.get_result(result.id).status == "RUNNING"
        cluster.answer("Write?", "ok")
        cluster.run_tasks()
        assert texts()[-1] == "ok!"

    def test_an_argument_may_still_be_called_job(self):
        assert finished(tasks.process.enqueue(7)).return_value == 7

    def test_tasks_enqueue_tasks_and_can_be_faked(self):
        tasks.enqueue_further.enqueue(2)
        tasks.charge.enqueue("card")
        cluster = Cluster()
        charge = cluster.fake(tasks.charge)
        cluster.run_tasks()
        assert (texts(), charge.calls[0]["args"]) == (["2", "1", "0"], ["card"])

    def test_a_task_outside_of_the_tasks_modules_runs_too(self):
        result = finished(elsewhere.double.enqueue(21))
        assert (result.return_value, elsewhere.double.get_result(result.id).task) == (42, elsewhere.double)
        self.assertRaisesRegex(InvalidTask, "module `tasks`", tasks.task(attempts=2), elsewhere.double.func)

    def test_a_unique_task_runs_once_and_both_callers_get_its_result(self):
        first, second = tasks.tidy.enqueue(), tasks.tidy.using(priority=5).enqueue()
        assert finished(first).status == finished(second).status == "SUCCESSFUL"
        assert texts() == ["tidy"]
        offer = offer_tasks(Worker(), task_backends["default"]).offers["shop.tasks.tidy"]
        assert offer.schedule == {"times": {"cron": "0 3 * * *"}}

    def test_arguments_that_a_token_may_not_read_are_not_shown_as_empty(self):
        result = finished(tasks.write.enqueue("private"))

        def deny(_job):
            raise Refused("read a job's input", code="denied")

        jobs_of_tests[result.id].input = deny
        seen = tasks.write.get_result(result.id)
        assert seen.return_value == 1 and "private" not in repr(seen)
        self.assertRaisesRegex(Refused, "--inputs", lambda: seen.args)

    def test_a_refused_row_stays_visible_and_blocks_no_other(self):
        refused = tasks.write.using(atempts=3).enqueue("refused")
        tasks.write.enqueue("accepted")
        assert (finished(refused).status, texts()) == ("FAILED", ["accepted"])
        assert "atempts" in refused.errors[0].traceback
        listed = StringIO()
        self.assertRaisesRegex(CommandError, "refused 1", call_command, "quorla_outbox", stdout=listed)
        assert listed.getvalue().startswith(f"{refused.id}\tshop.tasks.write\trefused\t")
        call_command("quorla_outbox", "--retry", refused.id)
        assert tasks.write.get_result(refused.id).status == "READY"
        run_tasks()
        call_command("quorla_outbox", "--remove", refused.id)
        assert not OutboxRow.objects.exists()

    def test_the_settings_and_the_migration_are_checked(self):
        call_command("makemigrations", "quorla", check=True, dry_run=True, verbosity=0)
        with override_settings(TASKS={"default": {"BACKEND": "quorla.django.Backend", "OPTIONS": {"DB": "a"}}}):
            assert [error.id for error in task_backends["default"].check()] == ["quorla.E002"]


class Commits(TransactionTestCase):
    def test_a_test_that_commits_reaches_no_cluster(self):
        tasks.write.enqueue("task")
        assert task_backends["default"].forwarder._thread is None
        run_tasks()
        assert texts() == ["task"]
