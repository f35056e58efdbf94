"""Every command prints its result in every format."""

from __future__ import annotations

import csv
import io
import json
import re
import subprocess
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster import PATIENCE, PROGRAM
from test_pull import BLOBS

import quorla
from quorla.testing import DevCluster

FORMATS = ["table", "json", "jsonl", "yaml", "csv", "id"]

SETUP = """
job run --name done --save out -- sh -c 'echo hello | tee out'
job submit --name waits --queue held --delay 1h -- true
job submit --name screen --tty -- sh -c 'echo up; exec sleep 600'
array submit --name tasks --tasks 0-1 --wait -- true
array submit --name slow --tasks 0-1 --delay 1h -- true
job submit --name asks -- quorla ask open
apply nightly.toml orders.toml models.toml
apply --wait web.toml
job run -- sh -c 'curl --silent --max-time 1 --noproxy 127.0.0.1 $QUORLA_GATEWAY_URL/web/; true'
definition run nightly --wait
call count 1 --key bob
call count 1 --key bob
budget set --queue held 5/day
job run -- quorla spend 0.5 --on search
audit start
"""

COMMANDS = """
agent info count/bob
agent list
agent rollback count/bob 1
agent state count/bob
agent reset count/$($program call count 1 --key ann >&2; echo ann)
apply nightly.toml --dry-run
apply nightly.toml
array status tasks
array submit --tasks 0-1 --dry-run -- true
array submit --tasks 0-1 -- true
array pause slow
array resume slow
array cancel slow --dry-run
array retry $($program array submit --tasks 0-0 --attempts 1 --wait -o id -- false)
audit list
audit start --dry-run
audit verify
backup create $PWD/backups --key backup.key
backup list $PWD/backups
backup verify $PWD/backups --key backup.key
budget list
budget set --queue $form 5/day
budget set --queue $form 50/month
budget remove --queue $form day
call count 1 --key bob
cluster ca
cluster init --config $form.toml
cluster join-token
cluster members
cluster revoke $(printf $form | sha256sum | head -c 64)
cluster rotate-ca --dry-run
cluster status
cluster upgrade check
cluster upgrade finish --dry-run
cluster voters
config validate $form.toml
cost
definition history nightly
definition info nightly
definition list
definition pause nightly
definition resume nightly
definition rollback nightly 1 --dry-run
definition remove nightly --dry-run
definition run nightly
doctor
event publish orders 1
event list
event replay orders --from 1 --to 1 --again
file put $form.toml --name config
file get done --to got-$form
file info
file info config
file list
file list config
file rollback config 1 --dry-run
file url config
file remove config --dry-run
forget --key bob --dry-run
function info count
function list
image import image.tar --name tool:$form
image list
image remove tool:$form
init python project-$form
job answer $($program job submit -- quorla ask sure) yes
job attach screen
job delete done --dry-run
job explain waits
job url waits
job history done
job info done
job input count
job list
job list --questions
job logs done
job logs nightly
job logs web
job pause waits
job resume waits
job cancel waits --dry-run
job result count
job retry done --dry-run
job run -- echo hello
job search hello
job submit --dry-run -- true
job submit -- true
job wait done
model list
node drain n1 --dry-run
node undrain n1
node info n1
node label n1 form=$form
node list
profile list
profile show
queue info held
queue list
queue pause other
queue resume other
queue set other --running 3
schedule backfill nightly --from 2026-01-01 --to 2026-01-02 --dry-run
schedule next nightly
secret set $form --file $form.toml
secret list
secret restrict $form --allow-definition nightly
secret remove $form --dry-run
service info web
service list
service move web all --dry-run
service requests web
service restart web --dry-run
service scale web 2 --dry-run
session list
team create $form
team info $form
team list
team set $form --share 2
team remove $form --dry-run
token create --name $form
token list
token revoke $form
top
version
worker list
"""

IN_JOBS = ["ask sure --within 1ms --otherwise yes", "event receive orders", "step once -- echo hello"]

OTHERS = {
    "print no result": "console, dev, login, mcp, node accept-copy, node start, profile remove, profile use, spend",
    "print a script, a recording or an endless list": "completion, event tail, job export, job replay",
    "print a schema, or what a command prints": "definition schema, job exec",
    "print with the same code as another": "image pull",
    "need several nodes, a stopped one, or a worker that is gone": "backup drill, backup restore, backup take-over, "
    "backup undo-take-over, cluster recover, cluster reset-admin-token, cluster transfer-leader, demo, drill, "
    "function remove, node leave, node remove, node stop",
}

# Nothing listens on the port in these settings.
FILES = {
    "nightly.toml": "name = 'nightly'\non.schedule = '0 3 1 1 *'\nsteps = [{name = 'a', command = ['echo', 'a']}]\n",
    "orders.toml": "name = 'orders'\non.event = 'orders'\ncommand = ['true']\n",
    "web.toml": "name = 'web'\ncommand = ['sh', '-c', 'echo up; exec sleep 600']\ninstances = 1\n",
    "models.toml": "name = 'models'\n[[models.small]]\nurl = 'http://127.0.0.1:1/v1'\nmodel = 'small'\n",
    **{
        f"{form}.toml": f"[node]\nname = 'n1'\ndata_dir = 'HERE/n-{form}/data'\nbind = '127.0.0.1:7710'\n"
        for form in FORMATS
    },
}

worker = quorla.Worker()


@worker.function
def count(more: int, job: quorla.Job) -> int:
    job.state["count"] = job.state.get("count", 0) + more
    return more


class Shell:
    """Runs lines of commands in a directory with the files above."""

    def __init__(self, cluster: DevCluster, directory: Path) -> None:
        self._environment = {**cluster.env, "program": cluster.program}
        self._directory = directory

    def run(self, line: str, form: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["sh", "-c", f"exec $program {line}"],
            env={**self._environment, "form": form},
            cwd=self._directory,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=PATIENCE,
        )


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    here = tmp_path_factory.mktemp("formats")
    for name, text in FILES.items():
        (here / name).write_text(text.replace("HERE", str(here)))
    (here / "backup.key").write_text("ab" * 32)
    (here / "backup.key").chmod(0o600)
    manifest = json.dumps([{"Config": "config", "Layers": ["first", "second"]}]).encode()
    with tarfile.open(here / "image.tar", "w") as archive:
        for name, content in {**BLOBS, "manifest.json": manifest}.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    with DevCluster(program=PROGRAM, settings={"resources.slots": 16}) as cluster, cluster.serve(worker):
        made = Shell(cluster, here)
        for line in SETUP.strip().splitlines():
            ran = made.run(line, "")
            assert ran.returncode == 0, f"{line}: {ran.stderr}"
        yield made


def fault(ran: subprocess.CompletedProcess[str], form: str) -> str | None:
    """Each list has an item, so each format must have some data."""
    if ran.returncode != 0:
        return f"exit code {ran.returncode}: {ran.stderr}"
    if not ran.stdout.strip():
        is_told = ran.stderr if form == "table" else form == "id" and "has no id" in ran.stderr
        return None if is_told else "it prints nothing"
    if form in ("json", "jsonl"):
        try:
            values = [json.loads(text) for text in ([ran.stdout] if form == "json" else ran.stdout.splitlines())]
        except ValueError:
            return f"it is not JSON: {ran.stdout}"
        return "it is empty" if values in ([[]], [{}]) else None
    if form == "csv":
        rows = list(csv.reader(io.StringIO(ran.stdout), strict=True))
        is_table = '"' in ran.stdout and len({len(row) for row in rows}) == 1
        return None if is_table and not ran.stdout.isupper() else f"it is no table with data: {ran.stdout}"
    return f"it is not only ids: {ran.stdout}" if form == "id" and "\t" in ran.stdout else None


@pytest.mark.slow
def test_each_command_prints_each_format(shell: Shell) -> None:
    lines = [f"-o $form {line}" for line in COMMANDS.strip().splitlines()]
    lines += [f"job run -- quorla -o $form {line}" for line in IN_JOBS]
    found = [(line, form, fault(shell.run(line, form), form)) for line in lines for form in FORMATS]
    faults = [f"{line.replace('$form', form)}: {why}" for line, form, why in found if why]
    assert not faults, "\n".join(faults)


def commands(words: list[str]) -> Iterator[str]:
    """The commands that the help lists beneath these words."""
    text = subprocess.check_output([PROGRAM, *words, "--help"], text=True)
    listed = re.findall(r"^  ([a-z][a-z-]*)  ", text, re.MULTILINE) if re.search(r"Usage:.* <COMMAND>", text) else []
    for word in set(listed) - {"help", "quorla"}:
        yield from commands([*words, word])
    if not listed:
        yield " ".join(words)


def test_no_command_is_left_out() -> None:
    tested = [f"{line} " for line in [*COMMANDS.splitlines(), *IN_JOBS]]
    others = tuple(f"{words} " for words in ", ".join(OTHERS.values()).split(", "))
    listed = [f"{command} " for command in commands([])]
    assert len(listed) > 100
    assert not [one for one in listed if not one.startswith(others) and not any(it.startswith(one) for it in tested)]
