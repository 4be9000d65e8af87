# SPDX-License-Identifier: Apache-2.0
"""sdb for asyncio. Tasks can share a connection, and a transaction belongs to its task.

    async with sdb.asyncio.connect("app.sdb") as db:
        mail = await db.queue("mail")
        async with db.transaction():
            await db.execute("INSERT INTO orders(item) VALUES (?)", ["tea"])
            await mail.send("a new order")
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import AbstractContextManager, asynccontextmanager
from typing import Any, TypeVar

import sdb

from . import _frame_names, _removed, _tasks
from ._assignable import Assignable
from ._async_archive import Archive, list_archive, open_archive, restore_archive
from ._async_jobs import JobCall, JobRunner, Jobs
from ._async_objects import Call, Cursor, Proxy, Queue, is_query
from ._connection import Path
from ._jobs import Job
from ._retries import Retries
from ._values import Duration, check_range
from ._worker import Worker

__all__ = ["Connection", "Cursor", "JobCall", "JobRunner", "Jobs", "Queue", "connect"]
__all__ += ["Archive", "list_archive", "open_archive", "restore_archive"]

T = TypeVar("T")


class Connection(Proxy):
    """A connection from connect(). It has the methods of sdb.Connection as coroutines.

    Outside transaction(), each call commits. Leaving `async with` closes the connection.
    """

    __slots__ = ("_job_runners",)

    def __init__(self, worker: Worker, target: sdb.Connection) -> None:
        super().__init__(worker, target)
        self._job_runners: set[JobRunner] = set()

    @Assignable
    def jobs(self) -> Jobs:
        """The database's scheduled jobs."""
        return Jobs(self)

    @property
    def in_transaction(self) -> bool:
        """Whether the calling task is inside transaction()."""
        return self._worker.in_block()

    @property
    def row_factory(self) -> Any:
        """The row_factory of new cursors."""
        return self._target.row_factory

    @row_factory.setter
    def row_factory(self, factory: Any) -> None:
        self._target.row_factory = factory

    def _cursor(self, create: Callable[[sdb.Connection], Any], is_read: bool) -> Call[Cursor]:
        def start(job: Job) -> Cursor:
            return Cursor(self._worker, create(job.connection), job.lease)

        async def run() -> Cursor:
            return await self._run(start, is_read)

        return Call(run())

    def cursor(self, factory: Callable[[sdb.Connection], Any] | None = None) -> Call[Cursor]:
        """Return a new cursor."""
        return self._cursor(lambda db: db.cursor(factory) if factory else db.cursor(), not factory)

    def execute(self, sql: str, parameters: Any = (), /) -> Call[Cursor]:
        """Run one statement. Cancelling the task interrupts it."""
        return self._cursor(lambda db: db.execute(sql, parameters), is_query(sql))

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Call[Cursor]:
        """Run a statement for each set of parameters, atomically."""
        def run(db: sdb.Connection) -> sdb.Cursor:
            with db._atomic():
                return db.executemany(sql, rows)

        return self._cursor(run, False)

    def sql(self, query: str, parameters: Any = (), /) -> Call[Cursor]:
        """Run a statement in which the caller's data frames are tables."""
        variables = _frame_names.caller_variables()
        return self._cursor(
            lambda db: (_frame_names.execute(db, query, parameters, variables)
                        if db is self._target else db.execute(query, parameters)), is_query(query))

    @asynccontextmanager
    async def transaction(
        self, *, serializable: bool = False, immediate: bool = False
    ) -> AsyncIterator["Connection"]:
        """Run an `async with` block as one transaction, as sdb.Connection.transaction() does.

        Tasks that the block starts are inside it until it ends. Other tasks can read the latest
        commit meanwhile, and their writes wait.
        """
        manager = self._target.transaction(serializable=serializable, immediate=immediate)
        async with self._worker.block(manager):
            yield self

    def outside_transaction(self) -> AbstractContextManager[None]:
        """Keep the tasks that a `with` block starts out of the caller's transaction."""
        return self._worker.outside()

    async def run_transaction(
        self, function: Callable[["Connection"], Awaitable[T]], *, serializable: bool = False,
        timeout: Duration | None = None,
    ) -> T:
        """Await function(connection) in a transaction, and again after a conflict."""
        retries = Retries(0 if self._worker.is_nesting() else timeout)
        while True:
            block = self._target.transaction(serializable=serializable, immediate=retries.locks)
            attempt = retries.attempt(block, self._target._request_priority)
            try:
                async with self._worker.block(attempt):
                    return await function(self)
            except sdb.ConflictError as conflict:
                await asyncio.sleep(retries.pause_after(conflict))

    async def run_sync(self, function: Callable[[sdb.Connection], T]) -> T:
        """Call a function with the synchronous connection, in that connection's thread."""
        return await self._worker.call(_tasks.refusing_async(function), self._target)

    async def rollback(self) -> None:
        """Refuse to roll back, because calls outside transaction() have already committed."""
        raise sdb.ProgrammingError(
            "cannot roll back: raise an exception within `async with db.transaction()` instead"
        )

    async def interrupt(self) -> None:
        """Make the running statements of all tasks raise OperationalError."""
        self._worker.interrupt()

    async def close(self) -> None:
        """Close the connection, after its jobs, and the calls and transactions ahead in line."""
        for runner in list(self._job_runners):
            await runner.stop()
        await self._worker.close()


async def _open(
    database: Path, timeout: float, readers: int, options: dict[str, Any]
) -> Connection:
    worker = Worker(timeout, is_shared=True, readers=readers)
    await worker.open(
        lambda: sdb.connect(database, timeout, autocommit=True, check_same_thread=False, **options)
    )
    return Connection(worker, worker.connection)


def connect(
    database: Path, timeout: float = 5.0, *, readers: int = 8, **options: Any
) -> Call[Connection]:
    """Open a database. Await the result, or use it in `async with`.

    Up to `readers` reads run beside other calls. A read sees the latest commit, and does not wait
    for another task's transaction. With 0 readers, all calls run strictly in order.
    The other options are those of sdb.connect(), without the ones for transactions and threads.
    """
    for name in options.keys() & {"autocommit", "check_same_thread", "isolation_level"}:
        raise TypeError(f"sdb.asyncio.connect() has no option {name}")
    readers = check_range("readers", readers, 0, 64)
    _removed.check("snapshot_reads", options.pop("snapshot_reads", True))
    return Call(_open(database, timeout, readers, options))
