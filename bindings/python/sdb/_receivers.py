# SPDX-License-Identifier: Apache-2.0
"""The tasks of an async connection that wait for a message.

Those of one queue wait in line, and a message wakes only the first. One thread watches all queues.
"""

import asyncio
import threading
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from . import _native, _waiting
from ._constants import SQLITE_BUSY
from ._errors import OperationalError
from ._queue import Message

if TYPE_CHECKING:
    from ._worker import Worker


def _wake(future: "asyncio.Future[None]", error: Exception | None) -> None:
    if future.done():
        return
    if error:
        future.set_exception(error)
    else:
        future.set_result(None)


class Receivers:
    """The watcher is open only while a task receives, because it keeps the database in use."""

    def __init__(self) -> None:
        self._count = 0
        self._watcher: _native.Handle | None = None  # set in the thread of the main connection
        self._lines: weakref.WeakValueDictionary[object, asyncio.Lock]
        self._lines = weakref.WeakValueDictionary()
        self._lock = threading.Lock()  # for the next two
        self._first: dict[str, asyncio.Future[None]] = {}
        self._served: _native.Handle | None = None  # the watcher that has a thread

    async def receive(
        self, worker: "Worker", queue: str, seconds: float, take: Callable[[], list[Message]]
    ) -> list[Message]:
        """Call `take` now and whenever a message is ready, until it returns some or time is up."""
        def take_or_watch() -> list[Message]:
            if not (found := take()) and not self._watcher:
                self._watcher, _ = _native.watcher_open(worker.connection)
            return found

        self._count += 1
        try:
            found = await worker.call(take_or_watch)
            return found or await self._wait(worker, queue, seconds, take)
        finally:
            self._count -= 1
            if self._watcher and not self._count:
                worker.call_later(self._close_if_unused)

    def _close_if_unused(self) -> None:
        with self._lock:
            if self._count or not (watcher := self._watcher):
                return
            self._watcher = self._served = None
        watcher.close()

    async def _wait(
        self, worker: "Worker", queue: str, seconds: float, take: Callable[[], list[Message]]
    ) -> list[Message]:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + seconds
        line = self._lines.setdefault((loop, queue), asyncio.Lock())
        with suppress(TimeoutError):
            async with asyncio.timeout_at(deadline) as timeout, line:
                while True:
                    await self._await_message(queue)
                    timeout.reschedule(None)  # it would discard the messages
                    try:
                        if found := await worker.call(take):
                            return found
                    except OperationalError as error:
                        if getattr(error, "sqlite_errorcode", 0) != SQLITE_BUSY:
                            raise
                        await asyncio.sleep(_waiting.SLICE_MS / 1000)
                    timeout.reschedule(deadline)
        return []

    async def _await_message(self, queue: str) -> None:
        future, watcher = asyncio.get_running_loop().create_future(), self._watcher
        assert watcher
        try:
            with self._lock:
                self._first[queue] = future
                _native.queue_watch(watcher, queue, True)
                if not self._served:
                    threading.Thread(None, self._watch, "sdb-wait", [watcher], daemon=True).start()
                    self._served = watcher
            await future
        finally:
            self._first.pop(queue, None)
            _native.queue_watch(watcher, queue, False)

    def _watch(self, watcher: _native.Handle) -> None:
        while True:
            queue, failure = None, None
            try:
                queue = _native.queue_wait(watcher, _waiting.SLICE_MS)
            except Exception as error:
                failure = error
            with self._lock:
                if self._served is not watcher:
                    return
                for name in list(self._first) if failure else [queue] if queue else []:
                    if future := self._first.pop(name, None):
                        with suppress(RuntimeError):  # its loop is closed
                            future.get_loop().call_soon_threadsafe(_wake, future, failure)
                if failure or not (self._first or self._count > 1):
                    self._served = None
                    return
