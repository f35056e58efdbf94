"""Plays a cloud on this machine: runs a node for each file in a directory, and shuts it down when the file is removed.

    QUORLA_JOIN=TOKEN python3 cloud.py DIRECTORY

It runs outside of the cluster, because the processes that a job starts end with the job.
"""

import os
import signal
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

# Real machines take longer to start than the cluster takes to ask again. So do these.
BOOT_SECONDS = 3
LOOK_SECONDS = 0.2


def machine(wanted: Path, ending: threading.Event) -> None:
    """The life of one machine."""
    print(f"creating {wanted.name}", flush=True)
    if ending.wait(BOOT_SECONDS):
        return
    with tempfile.TemporaryDirectory() as disk:
        variables = {
            "QUORLA__NODE__NAME": wanted.name,
            "QUORLA__NODE__DATA_DIR": f"{disk}/data",
            # A machine of its own would need none of the following.
            "QUORLA__NODE__BIND": "127.0.0.1:0",
            "QUORLA__HTTP__BIND": "127.0.0.1:0",
            "QUORLA__RESOURCES__RUN_AS_DEFAULT": "",  # Jobs run as you, as in `quorla dev`.
            "QUORLA__RESOURCES__SLOTS": "2",
            "QUORLA__RESOURCES__CPU": "1",
            "QUORLA__RESOURCES__MEMORY": "1GiB",
            "QUORLA__DISK__LOW_BYTES": "1GiB",
            "QUORLA__DISK__CRITICAL_BYTES": "512MiB",
            "QUORLA__DISK__BALLAST": "0B",
        }
        with subprocess.Popen(["quorla", "node", "start"], env=os.environ | variables) as node:
            while wanted.exists() and node.poll() is None and not ending.wait(LOOK_SECONDS):
                pass
            node.terminate()
    wanted.unlink(missing_ok=True)
    print(f"terminated {wanted.name}", flush=True)


def main(directory: Path) -> None:
    ending = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: ending.set())
    seen: set[Path] = set()
    while not ending.wait(LOOK_SECONDS):
        for wanted in set(directory.iterdir()) - seen:
            seen.add(wanted)
            threading.Thread(target=machine, args=(wanted, ending)).start()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
