# SPDX-License-Identifier: Apache-2.0
"""The async counterparts of cursors, keyspaces and the other objects of a connection."""

import asyncio
import re
from collections import deque
from collections.abc import AsyncIterator, Callable, Coroutine, Generator, Iterator, MappingView
from concurrent.futures import ThreadPoolExecutor
from functools import lru_cache, partial
from itertools import islice
from typing import Any, Self, TypeVar

import sdb

from . import _native, _open_reads, _waiting
from ._collection import DocumentCursor
from ._frames import is_frame
from ._jobs import Job
from ._open_reads import ReadMark
from ._readers import NEEDS_MAIN, Lease
from ._values import Duration, milliseconds
from ._worker import Worker

T = TypeVar("T")

_READ_AHEAD = 256
_QUERY = re.compile(r"(?:[\s(]++|--[^\n]*+|/\*.*?\*/)*+(?:select|with|values|from)\b", re.I | re.S)
# The methods that are tried on a reader first. If one has to write, the reader refuses it.
_READS: dict[type, set[str]] = {
    sdb.Connection: {"backup_incremental", "bucket", "collection", "cypher", "keyspace",
                     "keyspace_names", "list_collection_names", "queue", "snapshots", "topic"},
    sdb.Keyspace: {"count", "cursor", "get", "get_counter", "get_many", "get_set", "items", "keys",
                   "range", "stats", "ttl", "values"},
    sdb.Collection: {"aggregate", "count_documents", "distinct", "estimated_document_count", "find",
                     "find_one", "index_information", "list_indexes"},
    sdb.Bucket: {"get", "head", "list"},
    sdb.Queue: {"peek", "stats"},
    sdb.Topic: {"groups", "partitions", "read"},
}


def is_query(sql: object) -> bool:
    return isinstance(sql, str) and _QUERY.match(sql) is not None


def _is_custom(row_factory: object) -> bool:
    return row_factory is not None and row_factory is not sdb.Row


def _rebind(target: Any, connection: sdb.Connection) -> Any:
    """Return an object of _READS for the main connection, or for one of its readers."""
    if isinstance(target, sdb.Connection):
        return connection
    field = "connection" if "connection" in vars(target) else "_connection"
    if getattr(target, field) is connection:
        return target
    copy = (_native.keyspace_copy(target, connection) if type(target) is sdb.Keyspace
            else object.__new__(type(target)))
    vars(copy).update(vars(target), **{field: connection})
    return copy


def _repeatable(value: Any) -> Any:
    return list(value) if hasattr(value, "__next__") else value


class Call(Coroutine[Any, Any, T]):
    """A coroutine that `async with` and `async for` also accept in place of its result."""

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._coroutine = coroutine
        _open_reads.of_caller()  # before wait_for() or gather() runs it in a new task

    def __await__(self) -> Generator[Any, None, T]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *exception: Any) -> Any:
        return self._coroutine.throw(*exception)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> T:
        result = await self
        self._result: Any = result
        return result

    async def __aexit__(self, *exception: object) -> None:
        await self._result.close()

    def __aiter__(self) -> AsyncIterator[Any]:
        return _ResultIterator(self)


class _ResultIterator:
    """Unlike an async generator, it drops the result as soon as a loop is left."""

    def __init__(self, call: Call[Any]) -> None:
        self._call = call
        self._items: AsyncIterator[Any] | None = None

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Any:
        if self._items is None:
            self._items = aiter(await self._call)
        return await anext(self._items)

    async def aclose(self) -> None:
        self._items = None


class Proxy:
    """Has the public methods of a synchronous object as coroutines, and reads its attributes."""

    __slots__ = "_worker", "_target", "_lease"

    def __init__(self, worker: Worker, target: Any, lease: Lease | None = None) -> None:
        self._worker = worker
        self._target = target
        self._lease = lease  # of the reader that an iterator is open on

    def __repr__(self) -> str:
        return f"<async {self._target!r}>"

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or name == "connection":
            raise AttributeError(name)
        member = getattr(self._target, name)
        if not callable(getattr(type(self._target), name, None)) or isinstance(member, type):
            return member
        return lambda *arguments, **keywords: Call(self._call(name, *arguments, **keywords))

    async def _call(self, name: str, /, *arguments: Any, **keywords: Any) -> Any:
        plain = [value._target if isinstance(value, Proxy) else value for value in arguments]
        is_read = name in _READS.get(type(self._target), ())
        if is_read:  # the call may be made twice
            plain = [_repeatable(value) for value in plain]
            keywords = {key: _repeatable(value) for key, value in keywords.items()}

        def run(job: Job) -> Any:
            target = _rebind(self._target, job.connection) if is_read else self._target
            result = getattr(target, name)(*plain, **keywords)
            return self if result is target else self._wrap(result, job)

        return await self._run(run, is_read)

    def _run(self, function: Callable[[Job], T], is_read: bool) -> Coroutine[Any, Any, T]:
        return self._worker.run(self._worker.job(function, is_read))

    def _wrap(self, result: Any, job: Job) -> Any:
        kind = _proxy_class(result.__class__)
        if not kind:
            return result
        if type(result) in _READS:
            return kind(self._worker, _rebind(result, self._worker.connection))
        return kind(self._worker, result, job.lease)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class Items(Proxy):
    """An iterator. It reads ahead only where no other method depends on its position."""

    __slots__ = (
        "_ahead", "_step", "_is_incomplete", "_starting", "_pending", "_mark", "_has_ended",
        "__weakref__",
    )

    def __init__(self, worker: Worker, target: Any, lease: Lease | None = None) -> None:
        super().__init__(worker, iter(target), lease)
        self._ahead: deque[Any] = deque()
        self._step = 1
        self._starting: asyncio.Event | None = None  # while a call may change its connection
        self._pending = 0  # its other calls that are queued or running
        self._is_incomplete = False
        self._mark: ReadMark | None = None
        self._has_ended = False
        if isinstance(target, (sdb.Cursor, sdb.KeyCursor)):  # the others begin at their first item
            self._take_mark()

    def __aiter__(self) -> Self:
        return self

    def _take_mark(self) -> None:
        """Call it in a job, before the target can have read ahead to its end."""
        connection = self._lease.connection if self._lease else self._worker.connection
        self._mark = _native.read_mark(connection)

    def _open_mark(self) -> ReadMark | None:
        has_failed = self._is_incomplete and not self._ahead
        return None if self._has_ended or has_failed else self._mark

    def _note_read(self) -> None:
        """The program is about to get an item."""
        if self._open_mark():
            _open_reads.of_caller().add(self)

    def _note_end(self) -> None:
        if not isinstance(self._target, sdb.KeyCursor):  # which can move back into its range
            self._has_ended = True

    async def _call(self, name: str, /, *arguments: Any, **keywords: Any) -> Any:
        result = await super()._call(name, *arguments, **keywords)
        if isinstance(self._target, sdb.KeyCursor):
            self._note_read()
        return result

    async def _start(self, function: Callable[[Job], T], is_read: bool) -> T:
        """Run a query on whichever connection suits it. The iterator's later calls wait."""
        while self._starting:
            await self._starting.wait()
        started = self._starting = asyncio.Event()
        try:
            return await super()._run(function, is_read)
        finally:
            self._starting = None
            started.set()

    async def _run(self, function: Callable[[Job], T], is_read: bool = True) -> T:
        """Continue on the connection that the iterator is open on."""
        while self._starting:
            await self._starting.wait()
        job = self._worker.job(function, True)
        job.is_bound, job.lease = True, self._lease
        self._pending += 1
        try:
            result: T = await self._worker.run(job)
        finally:
            self._pending -= 1
        return result

    async def _fetch(self, count: int | None) -> None:
        await self._run(lambda job: self._fill(count))

    def _check_complete(self) -> None:
        if self._is_incomplete:
            raise sdb.ProgrammingError("the result is incomplete, because an earlier call was "
                                       "cancelled or failed: run the query again")

    def _fill(self, count: int | None) -> None:
        self._check_complete()
        try:
            if getattr(self._target, "_takes_messages", False):  # a failure gives all rows back
                self._ahead.extend(self._target.fetchmany(-1 if count is None else count))
            else:
                self._ahead.extend(islice(self._target, count))
        except BaseException:
            self._is_incomplete = not isinstance(self._target, sdb.KeyCursor)  # it keeps its place
            raise
        if self._ahead and not self._mark and not isinstance(self._target, sdb.Cursor):
            self._take_mark()

    async def __anext__(self) -> Any:
        if not self._ahead:
            takes_messages = getattr(self._target, "_takes_messages", False)
            await self._fetch(1 if takes_messages else self._step)
        if not self._ahead:
            self._note_end()
            raise StopAsyncIteration
        item = self._ahead.popleft()
        self._note_read()
        if not is_frame(item) and not isinstance(self._target, sdb.KeyCursor):
            self._step = min(2 * self._step, _READ_AHEAD)
        return item

    async def to_list(self) -> list[Any]:
        """Return the remaining items."""
        await self._fetch(None)
        items, self._ahead = list(self._ahead), deque()
        self._note_end()
        self._note_read()
        return items

    async def close(self) -> None:
        """End the iteration."""
        self._ahead.clear()
        self._has_ended = True
        await Proxy._call(self, "close")


class Documents(Items):
    """The result of find(), whose query starts at the first fetch."""

    __slots__ = ()

    async def _run(self, function: Callable[[Job], T], is_read: bool = True) -> T:
        def start(job: Job) -> T:
            self._target.collection = _rebind(self._target.collection, job.connection)
            self._target._results, self._lease, self._is_incomplete = None, job.lease, False
            return function(job)

        while self._starting:
            await self._starting.wait()
        if self._target._results is not None or self._is_incomplete:
            return await super()._run(function)
        self._lease = None
        return await self._start(start, True)


class Cursor(Items):
    """The result of a statement, with the methods of sdb.Cursor as coroutines."""

    __slots__ = ()

    def _open_mark(self) -> ReadMark | None:
        has_rows = self._ahead or not (self._target._is_exhausted or self._target._is_closed)
        return self._mark if has_rows else None

    async def _call(self, name: str, /, *arguments: Any, **keywords: Any) -> Any:
        def execute(job: Job) -> Any:
            self._move(job)
            result = getattr(self._target, name)(*arguments, **keywords)
            self._take_mark()
            return self if result is self._target else result

        executes = name.startswith("execute")
        if not executes:
            self._check_complete()
        if self._ahead and not executes:
            raise sdb.ProgrammingError(f"{name}() would miss the rows that `async for` has read "
                                       "ahead: fetch the remaining rows instead")
        self._ahead.clear()
        self._is_incomplete = False
        try:
            if not executes:
                return await super()._call(name, *arguments, **keywords)
            is_read = (name == "execute" and type(self._target) is sdb.Cursor
                       and any(map(is_query, arguments[:1])))
            self._mark = None  # the new statement ends the old one
            _open_reads.of_caller().discard(self)
            return await self._start(execute, is_read)
        except asyncio.CancelledError:
            self._is_incomplete = True
            raise

    def _move(self, job: Job) -> None:
        """Give a new statement a cursor of the connection that runs it."""
        if self._target.connection is not job.connection and not self._target._is_closed:
            cursor = sdb.Cursor(job.connection)
            cursor.row_factory = self._target.row_factory
            self._target, self._lease = cursor, job.lease

    async def _fetch(self, count: int | None) -> None:
        if self._target._is_exhausted and not self._starting:
            self._check_complete()
        elif not self._take_last_row(count):
            try:
                await self._run(lambda job: self._fill(count))
            except sdb.OperationalError as error:
                if (getattr(error, "sqlite_errorcode", 0) != NEEDS_MAIN
                        or not _is_custom(self._target.row_factory)):
                    raise
                raise sdb.ProgrammingError(
                    "a row factory's cursor.connection is a reader, which cannot write or use "
                    "temporary tables or registered functions: run the query in "
                    "`async with db.transaction()`") from error

    def _take_last_row(self, count: int | None) -> bool:
        """Fetch a point lookup's row, which execute() has computed, without a thread switch."""
        lease = self._lease
        if not lease or self._starting or self._pending or not lease.connection.lock.acquire(False):
            return False
        try:
            if self._worker.connection.text_factory is not str or not self._target._has_last_row:
                return False
            self._fill(count)
            return True
        finally:
            lease.connection.lock.release()

    async def close(self) -> None:
        """End the statement, and close the cursor."""
        if self._target._is_exhausted and not self._starting:
            self._ahead.clear()
            self._target._is_closed = True
        else:
            await super().close()

    async def fetchone(self) -> Any:
        """Return the next row, or None."""
        if not self._ahead:
            await self._fetch(1)
        row = self._ahead.popleft() if self._ahead else None
        self._note_read()
        return row

    async def fetchmany(self, size: int = 1) -> list[Any]:
        """Return up to `size` rows."""
        if size < 0:
            return await self.to_list()
        if size > len(self._ahead):
            await self._fetch(size - len(self._ahead))
        rows = [self._ahead.popleft() for _ in range(min(size, len(self._ahead)))]
        self._note_read()
        return rows

    async def fetchall(self) -> list[Any]:
        """Return the remaining rows."""
        return await self.to_list()


class Queue(Proxy):
    """A queue whose receive() waits without keeping other tasks from the connection."""

    __slots__ = ()

    async def receive(
        self, max: int = 1, *, visibility: Duration | None = None, wait: Duration = 0
    ) -> list[sdb.Message]:
        """Lease up to `max` messages. If none is ready, wait up to `wait` seconds for one."""
        queue: sdb.Queue = self._target
        worker, take = self._worker, partial(queue._receive_now, max, visibility, bool(wait))
        if not wait:
            return await worker.call(take)
        return await worker.receivers.receive(worker, queue.name, milliseconds(wait) / 1000, take)


class Topic(Proxy):
    """A topic whose consume() loses no message when it is cancelled."""

    __slots__ = ()

    async def consume(
        self, group: str, *, limit: int = 100, member: str | None = None
    ) -> list[sdb.Record]:
        """Return the group's next messages, and commit them."""
        topic: sdb.Topic = self._target
        return await self._worker.call_or_undo(
            lambda: topic.consume(group, limit=limit, member=member),
            lambda records: topic._give_back(group, records),
        )


class ChangeStream(Proxy):
    """A change stream that waits in a thread of its own. A cancellation loses no commit."""

    __slots__ = "_thread", "_commit", "position"

    def __init__(self, worker: Worker, target: sdb.ChangeStream, lease: Lease | None) -> None:
        super().__init__(worker, target, lease)
        self._thread = ThreadPoolExecutor(1, "sdb-wait")
        self._commit: sdb.Commit | None = None
        self.position = target.position

    def __aiter__(self) -> Self:
        return self

    def _read(self, timeout_ms: int) -> None:
        self._commit = self._commit or self._target._read(timeout_ms)

    async def __anext__(self) -> sdb.Commit:
        for timeout_ms in _waiting.slices(self._target._wait):
            await asyncio.wrap_future(self._thread.submit(self._read, timeout_ms))
            commit, self._commit, self.position = self._commit, None, self._target.position
            if commit:
                return commit
        raise StopAsyncIteration


_PROXIES: list[tuple[Any, type[Proxy]]] = [
    (sdb.Cursor, Cursor), (sdb.Queue, Queue), (sdb.Topic, Topic), (sdb.ChangeStream, ChangeStream),
    ((sdb.Blob, sdb.Bucket, sdb.Collection, sdb.Keyspace, sdb.Snapshot), Proxy),
    (DocumentCursor, Documents), ((Iterator, MappingView), Items),
]


@lru_cache(256)
def _proxy_class(kind: type) -> type[Proxy] | None:
    return next((proxy for base, proxy in _PROXIES if issubclass(kind, base)), None)
