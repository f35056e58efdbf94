"""A new project of Wagtail, with two lines added to its settings, runs its tasks on a cluster."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections import Counter

from project import project

SETTINGS = """
INSTALLED_APPS += ["quorla.django"]
TASKS = {"default": {"BACKEND": "quorla.django.Backend"}}
"""

EDIT = """
from django.core.files.base import ContentFile
from django.db import transaction
from home.models import HomePage
from wagtail.documents.models import Document
from wagtail.models import Page

with transaction.atomic():
    HomePage.objects.get().add_child(instance=Page(title="Rhubarb")).save_revision().publish()
    Document.objects.create(title="Prices", file=ContentFile(b"4", name="prices.txt"))
"""

DELETE = "from wagtail.documents.models import Document; Document.objects.get().delete()"

EFFECTS = """
import json, os
from wagtail.models import Page

found = [page.title for page in Page.objects.search("rhubarb")]
print(json.dumps({"is_indexed": found == ["Rhubarb"], "file_is_deleted": not os.listdir("media/documents")}))
"""


def main() -> None:
    with project() as site:
        client = site.cluster(os.path.abspath(sys.argv[1]), 1)
        directory = site.directory / "cms"

        def manage(*words: str) -> str:
            command = [sys.executable, "manage.py", *words, "-v0"]
            return subprocess.check_output(command, env=site.env, cwd=directory, text=True)

        def wait_for_tasks() -> Counter[str]:
            site.until(lambda: not manage("quorla_outbox"), "the outbox is empty")
            return Counter(f"{job['name']} {client.wait(job['id'], timeout=300)['state']}" for job in client.list())

        subprocess.run([sys.executable, "-m", "wagtail.bin.wagtail", "start", "cms"], cwd=site.directory, check=True)
        with (directory / "cms/settings/base.py").open("a") as settings:
            settings.write(SETTINGS)
        manage("migrate")
        manage("shell", "-c", EDIT)
        before = json.loads(manage("shell", "-c", EFFECTS))
        # SQLite takes one writer at a time.
        site.run([sys.executable, "manage.py", "quorla_worker", "--processes", "1", "--slots", "1"], directory)
        wait_for_tasks()
        manage("shell", "-c", DELETE)
        ends = wait_for_tasks()
        after = json.loads(manage("shell", "-c", EFFECTS))
        print(json.dumps({"without_a_worker": before, "with_a_worker": after, "jobs": ends}))
        if any(before.values()) or not all(after.values()) or not all(end.endswith(" succeeded") for end in ends):
            raise site.failure("the tasks have not run as they should")


main()
