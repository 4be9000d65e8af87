# SPDX-License-Identifier: Apache-2.0
"""The thread that runs the calls of an async connection, and the tasks' turns on it."""

import asyncio
import contextvars
import threading
from collections.abc import AsyncIterator, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, asynccontextmanager
from typing import Any, TypeVar

from ._connection import Connection
from ._constants import SQLITE_BUSY
from ._errors import ProgrammingError, make_error
from ._tasks import Owner, current_task
from ._warnings import from_thread

T = TypeVar("T")


async def complete(future: "asyncio.Future[T]", on_cancel: Callable[[], None] = lambda: None) -> T:
    """Await work of another thread. A cancellation is raised only after that work has ended."""
    cancellation = None
    while not future.done():
        try:
            await asyncio.wait([future])
        except asyncio.CancelledError as error:
            cancellation = error
            on_cancel()
    if cancellation:
        future.exception()  # marks it as retrieved
        raise cancellation
    return future.result()


class Worker:
    """Runs calls in their order. While a task has a transaction open, other tasks wait."""

    connection: Connection

    def __init__(self, timeout: float, is_shared: bool) -> None:
        self._executor = ThreadPoolExecutor(1, "sdb")
        self._timeout = timeout
        self._is_shared = is_shared  # otherwise a pool lends it to one task, as in DB-API
        self._turn = asyncio.Lock()
        self._owner: Owner | None = None  # of the transaction that holds the turn
        self._innermost: Owner | None = None  # of its innermost block
        self._running: object = None
        self._running_lock = threading.Lock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self.is_closed = False

    async def open(self, connect: Callable[[], Connection]) -> None:
        try:
            with from_thread():
                self.connection = await complete(self._submit(connect))
        except BaseException:
            self._executor.shutdown(wait=False)
            raise

    def terminate(self) -> None:
        """Close the connection after its pending calls, without waiting for that."""
        if not self.is_closed:
            self.is_closed = True
            self._executor.submit(self.connection.close)
            self._executor.shutdown(wait=False)

    async def close(self) -> None:
        if not self.in_block():
            await self._take_turn()
            self._turn.release()
        if not self.is_closed:
            closing = self._submit(self.connection.close)
            self.terminate()
            await complete(closing)

    def _submit(self, function: Callable[[], T]) -> "asyncio.Future[T]":
        context = contextvars.copy_context()

        def run() -> T:
            try:
                return context.run(function)
            except StopIteration as error:  # which a future cannot hold
                raise RuntimeError("the function raised StopIteration") from error

        if self.is_closed:
            raise ProgrammingError("Cannot operate on a closed database.")
        return asyncio.wrap_future(self._executor.submit(run))

    def in_block(self) -> bool:
        """Return whether the calling task is inside the open transaction block."""
        return self._owner is not None and self._owner.includes_caller()

    async def _take_turn(self) -> None:
        """Wait in line, unless one transaction keeps the turn for the whole timeout."""
        loop = asyncio.get_running_loop()
        if loop is not self._loop:
            if self._is_shared and self._loop and (self._loop.is_running() or self._owner):
                raise ProgrammingError("this connection is in use by another event loop")
            self._loop, self._turn = loop, asyncio.Lock()
        while True:
            owner = self._owner
            try:
                async with asyncio.timeout(self._timeout if owner else max(self._timeout, 1)):
                    await self._turn.acquire()
                return
            except TimeoutError:
                if owner and owner is self._owner:
                    raise make_error(SQLITE_BUSY, b"database is locked: another task has a "
                                     b"transaction open on this connection") from None

    async def call(self, function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> T:
        """Run a function in the caller's transaction, or else between those of other tasks."""
        is_inside = self.in_block()
        cancelled = threading.Event()

        def run() -> T:
            try:
                self._set_running(cancelled)
                if cancelled.is_set():
                    raise InterruptedError
                return function(*arguments, **keywords)
            finally:
                self._set_running(None)
                if self._is_shared and not is_inside:
                    self._refuse_open_transaction()

        def cancel() -> None:
            with self._running_lock:
                cancelled.set()
                if self._running is cancelled:
                    self.connection._set_cancelled(True)

        if await self._enter():
            self._turn.release()  # the thread keeps the order from here on
        with from_thread():
            return await complete(self._submit(run), cancel)

    async def call_or_undo(self, function: Callable[[], T], undo: Callable[[T], None]) -> T:
        """Run a function to its end. If a cancellation discards its result, pass that to `undo`."""
        has_turn = await self._enter()
        try:
            running = self._submit(function)
            return await complete(running)
        except asyncio.CancelledError:
            if not running.exception() and (result := running.result()):
                await complete(self._submit(lambda: undo(result)))
            raise
        finally:
            if has_turn:
                self._turn.release()

    async def _enter(self) -> bool:
        """Take the turn and return True, unless the caller is inside the open transaction."""
        if not self.in_block():
            await self._take_turn()
            return True
        if self._innermost and not self._innermost.includes_caller():
            raise ProgrammingError("another task has a nested block open in this transaction")
        return False

    def _set_running(self, call: object) -> None:
        with self._running_lock:
            self._running = call
            self.connection._set_cancelled(False)

    def _refuse_open_transaction(self) -> None:
        if self.connection._is_usable and self.connection.in_transaction:
            self.connection._end("ROLLBACK")
            raise ProgrammingError("other tasks would share the transaction that this call left "
                                   "open, so it was rolled back: use `async with db.transaction()`")

    @asynccontextmanager
    async def block(self, manager: AbstractContextManager[object]) -> AsyncIterator[None]:
        """Keep the turn while the thread is within a synchronous transaction block."""
        if self._owner and self.in_block():
            self._owner.check_control()
        else:
            await self._take_turn()
        owner = Owner(current_task())
        outer, self._innermost = self._innermost, owner
        self._owner = self._owner or self._innermost
        entering, failure = None, None
        try:
            entering = self._submit(manager.__enter__)
            await complete(entering)
            yield
        except BaseException as error:
            failure = error
            raise
        finally:
            self._innermost = outer
            if not outer:
                self._owner = None
                self._turn.release()  # no other task runs before the end is submitted
            if entering and entering.done() and not entering.exception():
                left = owner if owner.leave() else None
                await complete(self._submit(lambda: self._exit(manager, left, failure is None)))

    def _exit(
        self, manager: AbstractContextManager[object], owner: Owner | None, commits: bool
    ) -> None:
        is_committed = False
        try:
            manager.__exit__(None if commits else InterruptedError, None, None)
            is_committed = commits
        finally:
            if owner and not is_committed:
                self.connection._refuse_tasks_of(owner)
