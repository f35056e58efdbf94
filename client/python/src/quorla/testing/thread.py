"""Runs plain functions in the thread that waits for the cluster, so that they see the transaction of the test."""

from __future__ import annotations

import asyncio
import threading
from collections import deque
from concurrent import futures
from concurrent.futures import Executor, Future
from functools import partial
from typing import Any, Callable


class WaitingThread(Executor):
    """An executor without a thread. Its work runs, one piece at a time, while a thread waits in one of its methods."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._work: deque[tuple[Callable[[], Any], Future[Any]]] = deque()
        self._arrived: Future[None] = Future()

    def submit(self, work: Callable[..., Any], /, *arguments: Any, **named: Any) -> Future[Any]:
        """Adds work, from any thread."""
        ended: Future[Any] = Future()
        with self._lock:
            self._work.append((partial(work, *arguments, **named), ended))
            arrived, self._arrived = self._arrived, Future()
        arrived.set_result(None)
        return ended

    def work_until(self, awaited: Future[Any]) -> None:
        """Returns when that is done."""
        while not awaited.done():
            if arrived := self._work_once():
                futures.wait([awaited, arrived], return_when=futures.FIRST_COMPLETED)

    async def await_until(self, awaited: Future[Any]) -> None:
        """The same for a test that is `async def`. Its loop is blocked while a function runs."""
        while not awaited.done():
            if arrived := self._work_once():
                await asyncio.wait([_doorbell(awaited), _doorbell(arrived)], return_when=asyncio.FIRST_COMPLETED)

    def _work_once(self) -> Future[None] | None:
        """If there is no work, returns a future for the next."""
        with self._lock:
            if not self._work:
                return self._arrived
            work, ended = self._work.popleft()
        if ended.set_running_or_notify_cancel():
            try:
                ended.set_result(work())
            except BaseException as error:
                ended.set_exception(error)
        return None


def _doorbell(future: Future[Any]) -> asyncio.Future[None]:
    """Unlike `wrap_future` alone, it neither takes the error of the future nor cancels it."""
    rung: Future[None] = Future()
    rung.set_running_or_notify_cancel()
    future.add_done_callback(lambda _: rung.set_result(None))
    return asyncio.wrap_future(rung)
