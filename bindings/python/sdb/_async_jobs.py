# SPDX-License-Identifier: Apache-2.0
"""Scheduled jobs for sdb.asyncio. A runner's threads pass async functions to the event loop."""

import asyncio
import contextvars
import threading
import time
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import Future, wait
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any, TypeAlias

from . import _job_runner, _job_table
from ._async_objects import Call, Proxy
from ._errors import ProgrammingError
from ._job_call import Attempt, Leased, Outcome

if TYPE_CHECKING:
    from .asyncio import Connection

Callbacks: TypeAlias = Mapping[str, Callable[[Any], object]] | None

_POLL_SECONDS = 0.1


class JobCall(Attempt):
    """The argument of an async job function. `db` is the connection that started the runner."""

    def __init__(self, leased: Leased, db: "Connection") -> None:
        super().__init__(leased)
        self.db = db

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator["Connection"]:
        """Commit a block's writes with the job's success, so that they happen exactly once."""
        async with self.db.transaction(immediate=True):
            await self.complete()
            yield self.db

    async def complete(self, db: "Connection | None" = None) -> None:
        """Record the success in the task's transaction on a connection to the job's database."""
        await (db or self.db).run_sync(self._complete)


_current_runner: contextvars.ContextVar["_LoopCalls | None"]
_current_runner = contextvars.ContextVar("sdb_job_runner", default=None)


class _LoopCalls:
    """Runs the async functions of one runner as tasks, outside any transaction."""

    def __init__(self, db: "Connection") -> None:
        self._db = db
        self._loop = asyncio.get_running_loop()
        self._tasks: set[asyncio.Task[None]] = set()
        with db.outside_transaction():
            self._context = contextvars.copy_context()
        self._context.run(_current_runner.set, self)

    def is_abandoned(self) -> bool:
        is_exiting = not threading.main_thread().is_alive()
        return self._loop.is_closed() or (is_exiting and not self._loop.is_running())

    def call(self, function: Callable[[JobCall], Any], leased: Leased) -> Outcome:
        """From a runner's thread. It raises what the function raises."""
        result: Future[Outcome] = Future()
        try:
            self._loop.call_soon_threadsafe(self._start, function, leased, result)
        except RuntimeError:  # the loop is closed
            return Outcome.NOT_STARTED
        while not wait([result], _POLL_SECONDS).done:
            if self.is_abandoned() and not result.done():
                return Outcome.NOT_STARTED if result.cancel() else Outcome.INTERRUPTED
        return result.result()

    def _start(
        self, function: Callable[[JobCall], Any], leased: Leased, result: Future[Outcome]
    ) -> None:
        def end(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if task.cancelled():
                result.set_result(Outcome.INTERRUPTED)
            elif error := task.exception():
                result.set_exception(error)
            else:
                result.set_result(Outcome.SUCCESS)

        if result.set_running_or_notify_cancel():
            task = self._loop.create_task(self._run(function, JobCall(leased, self._db)),
                                          context=self._context.copy())
            self._tasks.add(task)
            task.add_done_callback(end)

    async def _run(self, function: Callable[[JobCall], Any], job: JobCall) -> None:
        try:
            async with asyncio.timeout(job.deadline.timestamp() - time.time()) as timeout:
                await function(job)
        except TimeoutError as error:
            if not timeout.expired():
                raise
            raise TimeoutError("the job exceeded its timeout") from error
        except asyncio.CancelledError as error:
            if (task := asyncio.current_task()) and task.cancelling():
                raise
            raise RuntimeError("the job has awaited something that was cancelled") from error


async def _in_thread(function: Callable[[], None]) -> None:
    """The loop's executor could be full of calls that wait for a job."""
    def run() -> None:
        try:
            result.set_result(function())
        except BaseException as error:
            result.set_exception(error)

    result: Future[None] = Future()
    result.set_running_or_notify_cancel()
    threading.Thread(target=run, name="sdb-jobs-wait", daemon=True).start()
    await asyncio.wrap_future(result)


class JobRunner:
    """Runs jobs until stop(), the end of its `async with` block, or the close of its connection."""

    def __init__(self, db: "Connection", runner: _job_runner.JobRunner, calls: _LoopCalls) -> None:
        self._db, self._runner, self._calls = db, runner, calls

    async def wait(self) -> None:
        """Return when the runner has stopped. A process that only runs jobs waits here."""
        await _in_thread(self._runner.wait)

    async def stop(self) -> None:
        """Start no more jobs, and wait for those that are running, at most for their timeouts."""
        if self._db.in_transaction:
            raise ProgrammingError("cannot wait for jobs within a transaction")
        self._runner._request_stop()
        if _current_runner.get() is self._calls:
            return  # a job that stops its own runner cannot wait
        await _in_thread(self._runner.stop)
        self._db._job_runners.discard(self)
        _job_runner.release_sigterm()

    close = stop

    async def __aenter__(self) -> "JobRunner":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.stop()


class Jobs(Proxy):
    """The database's jobs, from Connection.jobs. It has the methods of sdb.Jobs as coroutines."""

    __slots__ = ("_db",)

    def __init__(self, db: "Connection") -> None:
        super().__init__(db._worker, _job_table.Jobs(db._target))
        self._db = db

    async def _start(
        self, callbacks: Callbacks, concurrency: int, ends_when_idle: bool
    ) -> JobRunner:
        calls = _LoopCalls(self._db)
        started: _job_runner.JobRunner = await self._worker.call_or_undo(
            lambda: _job_runner.JobRunner(
                self._db._target, callbacks, concurrency, ends_when_idle=ends_when_idle,
                await_call=calls.call, is_abandoned=calls.is_abandoned),
            _job_runner.JobRunner._request_stop)
        runner = JobRunner(self._db, started, calls)
        self._db._job_runners.add(runner)
        _job_runner.handle_sigterm()
        return runner

    def start(self, callbacks: Callbacks = None, *, concurrency: int = 1) -> Call[JobRunner]:
        """Run SQL jobs, queue jobs and those of `callbacks`. Await it, or use it in `async with`.

        An async function runs on this event loop, and any other in a thread of the runner.
        """
        return Call(self._start(callbacks, concurrency, False))

    async def work(self, callbacks: Callbacks = None) -> None:
        """Run such jobs until none is due."""
        async with await self._start(callbacks, 1, True) as runner:
            await runner.wait()
