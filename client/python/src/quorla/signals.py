"""The signals that shut a worker down gracefully. Forked children get the program's earlier handlers back."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Callable

_before: dict[signal.Signals, Any] = {}
"""The handlers that a worker has replaced."""
_forking = threading.local()


@contextmanager
def signals_to(stop: Callable[[], None], *, second_ends: bool = True) -> Iterator[None]:
    """Only the main thread can set signal handlers. If the program ignores SIGHUP, as under `nohup`, or handles it
    itself, that stays so. With `second_ends`, a second signal goes to the earlier handlers.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    numbers = [signal.SIGTERM, signal.SIGINT]
    hangup = getattr(signal, "SIGHUP", None)  # Windows has none.
    if hangup and signal.getsignal(hangup) == signal.SIG_DFL:
        numbers.append(hangup)

    def asked(_number: int, _frame: Any) -> None:
        if second_ends:
            _restore()
        stop()

    for number in numbers:
        _before[number] = signal.signal(number, asked)
    try:
        yield
    finally:
        _restore()


def _restore() -> None:
    while _before:
        number, handler = _before.popitem()
        signal.signal(number, signal.SIG_DFL if handler is None else handler)


def _block() -> None:
    """A signal for the child must wait until it has its handlers, or it is lost."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, list(_before))


def _unblock() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _in_child() -> None:
    _restore()
    _unblock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_in_child)
