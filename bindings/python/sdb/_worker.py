# SPDX-License-Identifier: Apache-2.0
"""The event loop's side of an async connection: awaiting calls, cancellation and transactions."""

import asyncio
import os
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, nullcontext
from typing import Any, TypeVar

from . import _open_reads, _warnings
from ._callers import acts_for
from ._connection import Connection
from ._errors import OperationalError, ProgrammingError
from ._jobs import Job, Outbox, outbox_of
from ._receivers import Receivers
from ._scheduler import Scheduler
from ._scopes import (
    Place, Scope, mark_leftovers, move_caller, place_of_caller, separate_requests, within,
)

T = TypeVar("T")

_CHECK_INTERVAL_MIN = 0.01  # seconds between checks for calls that have waited too long
_ABANDONED = ("a generator was closed within transaction(). That rolls back its writes, and also "
              "those that its caller made while it was suspended")


def _close_or_stay_open(job: Job) -> None:
    try:
        job.connection.close()
    except (OperationalError, MemoryError):  # commits without a log could not be saved
        job.is_last = False
        raise


def _anyio_shield() -> AbstractContextManager[object]:
    """AnyIO cancels a task again in every turn of the loop, unless one of its scopes shields it."""
    anyio = sys.modules.get("anyio")
    shield: AbstractContextManager[object]
    shield = anyio.CancelScope(shield=True) if anyio else nullcontext()
    return shield


class Worker:
    """Passes calls to the threads of a scheduler."""

    connection: Connection
    _outbox: Outbox

    def __init__(self, timeout: float, is_shared: bool, readers: int = 0) -> None:
        self._scheduler = Scheduler(readers, is_shared)
        self._root = self._scheduler.root
        self._timeout = timeout
        self._is_shared = is_shared  # otherwise a pool lends it to one task, as in DB-API
        self._loop: asyncio.AbstractEventLoop | None = None
        self._process = os.getpid()
        self.receivers = Receivers()

    async def open(self, connect: Callable[[], Connection]) -> None:
        try:
            await self.call(connect)
        except BaseException:
            self.terminate()
            raise
        self.connection = self._scheduler.main

    def _closing(self, function: Callable[[Job], None]) -> Job:
        job = self.job(function)
        job.is_last = True
        return job

    def terminate(self) -> None:
        """Close the connection after its pending calls, without waiting for that."""
        if self._process == os.getpid():
            self._scheduler.submit(self._closing(lambda job: job.connection.close()))

    async def close(self) -> None:
        if self._process != os.getpid():
            return
        try:
            await self.run(self._closing(_close_or_stay_open))
        except ProgrammingError:
            if not self._scheduler.is_closed:
                raise

    def interrupt(self) -> None:
        self.connection.interrupt()
        if self._scheduler.readers:
            self._scheduler.readers.interrupt()

    # ---- calls ----

    def job(self, function: Callable[[Job], Any], is_read: bool = False) -> Job:
        return Job(function, place_of_caller(self._root), is_read)

    def _change_loop(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._process != os.getpid():
            raise ProgrammingError("a connection opened before fork() cannot be used in the child "
                                   "process: open a new one")
        if self._is_shared and self._loop and (self._loop.is_running()
                                               or self._scheduler.holder is not self._root):
            raise ProgrammingError("this connection is in use by another event loop")
        self._loop, self._outbox = loop, outbox_of(loop)

    async def run(self, job: Job) -> Any:
        """Return the job's result. A job that has started is interrupted before a cancellation."""
        loop = asyncio.get_running_loop()
        if loop is not self._loop:
            self._change_loop(loop)
        job.outbox, job.future = self._outbox, loop.create_future()
        job.read_mark = _open_reads.oldest_mark(self)
        self._scheduler.submit(job)
        error: BaseException | None = None
        while not job.is_done:
            try:
                if error:
                    with _anyio_shield():
                        await job.future
                else:
                    await job.future
            except asyncio.CancelledError as cancellation:
                if not self._scheduler.cancel(job):
                    raise
                error, job.future = cancellation, loop.create_future()
        error, job.error = error or job.error, None
        try:
            if job.warnings:
                _warnings.report(job.warnings, error)
            if error:
                raise error
        finally:
            error = None  # its traceback refers to this frame
        return job.result

    async def call(self, function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> T:
        """Run a function in the thread of the main connection, in the caller's transaction."""
        result: T = await self.run(self.job(lambda job: function(*arguments, **keywords)))
        return result

    def call_later(self, function: Callable[[], None], place: Place | None = None) -> None:
        """Queue a function that no task awaits. The loop's exception handler gets its error."""
        def run(job: Job) -> None:
            try:
                function()
            except Exception as error:
                loop.call_soon_threadsafe(loop.call_exception_handler, {
                    "message": "sdb could not clean up after a task", "exception": error})

        assert self._loop
        job, loop = Job(run, place), self._loop
        job.must_run = True
        self._scheduler.submit(job)

    async def call_or_undo(self, function: Callable[[], T], undo: Callable[[T], None]) -> T:
        """Like call(). If a cancellation discards the result, pass that to `undo`."""
        doing = self.job(lambda job: function())
        try:
            result: T = await self.run(doing)
        except asyncio.CancelledError:
            if doing.result:
                self.call_later(lambda: undo(doing.result), doing.place)
            raise
        return result

    # ---- transactions ----

    def _open_place(self) -> Place | None:
        place = place_of_caller(self._root)
        return place if place and place.open_scope() is not self._root else None

    def in_block(self) -> bool:
        """Return whether the calling task is inside an open transaction block."""
        return self._open_place() is not None

    def is_nesting(self) -> bool:
        """Return whether a new block would be a savepoint. That of a child task is separate."""
        place = self._open_place()
        task = place.open_scope().task if place else None
        return task is not None and (acts_for(asyncio.current_task(), task) or task.done())

    @contextmanager
    def outside(self) -> Iterator[None]:
        place = place_of_caller(self._root)
        move_caller(self._root, None)
        try:
            yield
        finally:
            move_caller(self._root, place)

    @asynccontextmanager
    async def block(self, manager: AbstractContextManager[object]) -> AsyncIterator[None]:
        """Hold the main connection while its thread is within a synchronous transaction block."""
        def roll_back_if_failed(task: "asyncio.Task[Any]") -> None:
            if task.cancelled() or task.exception():  # and a generator is still in the block
                self._scheduler.submit(self._ending(scope, manager, commits=False))

        task = asyncio.current_task()
        assert task
        scope, outer = Scope(task), self._open_place() if self.is_nesting() else None
        beginning = Job(lambda job: manager.__enter__(), outer)
        beginning.opens, commits = scope, False
        separate_requests(task.get_loop())
        task.add_done_callback(roll_back_if_failed)
        try:
            await self.run(beginning)
            self._limit_waits(scope, self._timeout)
            with within(self._root, scope, outer):
                yield
            commits = True
        except GeneratorExit:
            if scope.has_written and not scope.has_ended:
                task.get_loop().call_exception_handler({"message": _ABANDONED})
            raise
        finally:
            task.remove_done_callback(roll_back_if_failed)
            if commits or (scope.parent and not scope.has_ended):
                await self._end(scope, manager, commits)

    def _ending(self, scope: Scope, manager: AbstractContextManager[object], commits: bool) -> Job:
        def end(job: Job) -> None:
            if commits and scope.has_ended:
                raise ProgrammingError("the transaction was rolled back when its task failed")
            if commits and not job.is_cancelled:
                manager.__exit__(None, None, None)
                scope.has_committed = True
            elif not scope.has_ended:
                manager.__exit__(InterruptedError, None, None)

        if not commits:
            mark_leftovers(self._root, scope)
        ending = Job(end, Place(scope, None))
        ending.closes, ending.must_run = scope, True
        return ending

    async def _end(
        self, scope: Scope, manager: AbstractContextManager[object], commits: bool
    ) -> None:
        try:
            await self.run(self._ending(scope, manager, commits))
        finally:
            if commits and not scope.has_committed:
                mark_leftovers(self._root, scope)
            if scope.timer and scope.has_ended:
                scope.timer.cancel()
            scope.task = None

    def _limit_waits(self, scope: Scope, seconds: float | None) -> None:
        if seconds is not None:
            scope.timer = asyncio.get_running_loop().call_later(
                max(seconds, _CHECK_INTERVAL_MIN),
                lambda: self._limit_waits(scope, self._scheduler.expire(scope, self._timeout)))
