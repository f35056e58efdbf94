"""The backend for Django's tasks. Its settings are global, so the project in django_site/ has its own processes."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from cluster import PATIENCE, Cluster

MANAGE = [sys.executable, str(Path(__file__).parent / "django_site/manage.py")]

WITHOUT_A_CLUSTER = """
import os
from django.db import transaction
from shop import tasks

with transaction.atomic():
    tasks.write.enqueue("lost")
    transaction.set_rollback(True)
with transaction.atomic():
    print(tasks.write.enqueue("kept").id, flush=True)
os._exit(0)
"""

WITH_A_WORKER = """
import os, time
from shop import elsewhere, tasks
from shop.models import Note

def finished(result):
    while not result.is_finished:
        time.sleep(0.05)
        result.refresh()
    return result

kept = finished(tasks.write.get_result(os.environ["KEPT"]))
assert (kept.return_value, kept.attempts) == (1, 1), kept
assert kept.enqueued_at <= kept.started_at <= kept.finished_at
assert finished(tasks.write_async.enqueue("async")).return_value == 2
assert finished(elsewhere.double.enqueue(21)).return_value == 42
assert finished(tasks.report.enqueue(["a", "b"])).return_value == 3
failed = finished(tasks.charge.enqueue("network"))
assert [error.exception_class for error in failed.errors] == [ConnectionError] * 3, failed.errors
assert "in charge" in failed.errors[-1].traceback
assert not Note.objects.filter(text="lost").exists()
"""


def test_the_tests_of_a_project_pass_without_a_cluster() -> None:
    subprocess.run([*MANAGE, "test", "shop"], check=True, timeout=3 * PATIENCE)


def test_a_worker_runs_the_tasks_of_a_process_that_died_while_there_was_no_cluster(tmp_path: Path) -> None:
    database = {"SHOP_DATABASE": str(tmp_path / "shop.db")}
    others = {name: value for name, value in os.environ.items() if not name.startswith("QUORLA_")}
    alone = {**others, **database, "XDG_STATE_HOME": str(tmp_path)}
    subprocess.run([*MANAGE, "migrate", "--run-syncdb", "-v0"], env=alone, check=True, timeout=PATIENCE)
    kept = subprocess.check_output([*MANAGE, "shell", "-v0", "-c", WITHOUT_A_CLUSTER], env=alone, timeout=PATIENCE)
    with Cluster() as cluster:
        environment = {**cluster.environment(), **database, "KEPT": kept.decode().strip()}
        # Like another instance of a service, it can't read the inputs of the jobs that the worker has forwarded.
        token = cluster.quorla("token", "create", "--role", "client").strip()
        web = {**environment, "QUORLA_URL": cluster.url, "QUORLA_TOKEN": token}
        with subprocess.Popen([*MANAGE, "quorla_worker", "--processes", "1"], env=environment) as worker:
            try:
                subprocess.run([*MANAGE, "shell", "-c", WITH_A_WORKER], env=web, check=True, timeout=3 * PATIENCE)
            finally:
                worker.terminate()
        assert worker.returncode == 0
