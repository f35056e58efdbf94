"""Runs this program again: in a child process, or in place of this one.

It never forks. A fork would share the connections of the program, lose its threads, and break CUDA.
"""

from __future__ import annotations

import atexit
import os
import socket
import subprocess
import sys
import threading
import traceback
from collections.abc import Iterable
from contextlib import suppress
from typing import NoReturn

SOCKET_VARIABLE = "QUORLA_SUPERVISOR_SOCKET"
CHILDREN_VARIABLE = "QUORLA_EARLIER_CHILDREN"
CLEAN_UP_WITHIN = 5.0
"""Seconds for the handlers of `atexit`, which may need a lock that a hung call holds."""


def _inherited_socket() -> list[socket.socket]:
    # Other programs can inherit the variable too, but not the socket.
    descriptor, _, inode = os.environ.pop(SOCKET_VARIABLE, "").partition(":")
    with suppress(OSError, ValueError):
        if os.fstat(int(descriptor)).st_ino == int(inode):
            os.set_inheritable(int(descriptor), False)
            return [socket.socket(fileno=int(descriptor))]
    return []


def _working_directory() -> str:
    try:
        return os.getcwd()
    except OSError:
        return "/"


# These are noted at the import, because the program may change them before it runs its worker.
_sockets = _inherited_socket()
_children = [int(pid) for pid in os.environ.pop(CHILDREN_VARIABLE, "").split()]
_environment = dict(os.environ)
_directory = _working_directory()
_process = os.getpid()


def is_main() -> bool:
    """Whether this is the main thread of a program, and not a part of a shell, a test or another program's pool."""
    multiprocessing = sys.modules.get("multiprocessing")
    return (
        os.name == "posix"
        and threading.current_thread() is threading.main_thread()
        and os.getpid() == _process
        and not (multiprocessing and multiprocessing.parent_process())
        and not hasattr(sys, "ps1")  # An interactive shell sets it.
        and not {"pytest", "unittest"} & _packages_in_stack()
    )


def can_start_again() -> bool:
    """Whether the command of this program is known, and runs a file."""
    return (
        not getattr(sys, "frozen", False)
        and bool(_arguments())
        and bool(sys.argv and os.path.isfile(os.path.join(_directory, sys.argv[0])))
    )


def has_other_threads() -> bool:
    """Whether the program has other work that its end would wait for."""
    return any(not thread.daemon for thread in threading.enumerate() if thread is not threading.current_thread())


def is_child() -> bool:
    """Whether a supervisor has started this process, and its worker does not run yet."""
    return bool(_sockets)


def take_socket() -> socket.socket | None:
    """The connection to the supervisor that has started this process. Only the first caller gets it."""
    return _sockets.pop() if _sockets else None


def take_children() -> list[int]:
    """The child processes from before a `restart`. Only the first caller gets them."""
    taken, _children[:] = list(_children), []
    return taken


def start_child() -> tuple[subprocess.Popen[bytes], socket.socket]:
    """A new process of this program, and the connection to it."""
    ours, theirs = socket.socketpair()
    with theirs:
        descriptor = theirs.fileno()
        environment = {**_environment, SOCKET_VARIABLE: f"{descriptor}:{os.fstat(descriptor).st_ino}"}
        try:
            return subprocess.Popen(_command(), cwd=_directory, env=environment, pass_fds=[descriptor]), ours
        except OSError:
            ours.close()
            raise


def restart(children: Iterable[int]) -> NoReturn:
    """Ends all threads, and begins again with the same process id, so that whatever has started it sees no end."""
    _clean_up()
    os.chdir(_directory)
    os.execve(sys.executable, _command(), {**_environment, CHILDREN_VARIABLE: " ".join(map(str, children))})


def end_now(code: int = 0) -> NoReturn:
    """Ends this process, without waiting for its threads."""
    _clean_up()
    os._exit(code)


def _command() -> list[str]:
    return [sys.executable, *_arguments()]


def _arguments() -> list[str]:
    """Those that the interpreter was started with, including its flags. Empty if they are unknown."""
    if hasattr(sys, "orig_argv"):
        return sys.orig_argv[1:]
    # Python 3.9 has the same list only in its C API.
    with suppress(ImportError, AttributeError):
        import ctypes  # noqa: PLC0415 - some builds have none

        count, words = ctypes.c_int(), ctypes.POINTER(ctypes.c_wchar_p)()
        ctypes.pythonapi.Py_GetArgcArgv(ctypes.byref(count), ctypes.byref(words))
        return words[1 : count.value]
    return []


def _packages_in_stack() -> set[str]:
    frames = traceback.walk_stack(sys._getframe())
    return {str(frame.f_globals.get("__name__")).partition(".")[0].lstrip("_") for frame, _ in frames}


def _clean_up() -> None:
    def run() -> None:
        atexit._run_exitfuncs()
        for stream in (sys.stdout, sys.stderr):
            with suppress(AttributeError, OSError, ValueError):
                stream.flush()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(CLEAN_UP_WITHIN)
