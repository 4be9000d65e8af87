# SPDX-License-Identifier: Apache-2.0
"""The async counterparts of cursors, keyspaces and the other objects of a connection."""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Generator, Iterator, MappingView
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Any, Self, TypeVar

import sdb

from . import _native, _waiting
from ._frames import is_frame
from ._values import Duration
from ._worker import Worker, complete

T = TypeVar("T")

_READ_AHEAD = 256


class Call(Coroutine[Any, Any, T]):
    """A coroutine that `async with` and `async for` also accept in place of its result."""

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._coroutine = coroutine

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

    async def __aiter__(self) -> Any:
        items: Any = await self
        async for item in items:
            yield item


class Proxy:
    """Has the public methods of a synchronous object as coroutines, and reads its attributes."""

    __slots__ = "_worker", "_target"

    def __init__(self, worker: Worker, target: Any) -> None:
        self._worker = worker
        self._target = target

    def __repr__(self) -> str:
        return f"<async {self._target!r}>"

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or name == "connection":
            raise AttributeError(name)
        member = getattr(self._target, name)
        if not callable(getattr(type(self._target), name, None)) or isinstance(member, type):
            return member
        return lambda *arguments, **keywords: Call(self._call(member, *arguments, **keywords))

    async def _call(self, method: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        plain = [value._target if isinstance(value, Proxy) else value for value in arguments]

        def run() -> Any:
            result = method(*plain, **keywords)
            if result is self._target:
                return self
            kind = next((proxy for base, proxy in _PROXIES if isinstance(result, base)), None)
            return kind(self._worker, result) if kind else result

        return await self._worker.call(run)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class Items(Proxy):
    """An iterator. It reads ahead only where no other method depends on its position."""

    __slots__ = "_ahead", "_step", "_is_incomplete"

    def __init__(self, worker: Worker, target: Any) -> None:
        super().__init__(worker, iter(target))
        self._ahead: deque[Any] = deque()
        self._step = 1
        self._is_incomplete = False

    def __aiter__(self) -> Self:
        return self

    def _check_complete(self) -> None:
        if self._is_incomplete:
            raise sdb.ProgrammingError("the result is incomplete, because an earlier call was "
                                       "cancelled or failed: run the query again")

    def _fill(self, count: int | None) -> None:
        self._check_complete()
        try:
            self._ahead.extend(islice(self._target, count))
        except BaseException:
            self._is_incomplete = not isinstance(self._target, sdb.KeyCursor)  # it keeps its place
            raise

    async def __anext__(self) -> Any:
        if not self._ahead:
            await self._worker.call(self._fill, self._step)
        if not self._ahead:
            raise StopAsyncIteration
        item = self._ahead.popleft()
        if not is_frame(item) and not isinstance(self._target, sdb.KeyCursor):
            self._step = min(2 * self._step, _READ_AHEAD)
        return item

    async def to_list(self) -> list[Any]:
        """Return the remaining items."""
        await self._worker.call(self._fill, None)
        items, self._ahead = list(self._ahead), deque()
        return items

    async def close(self) -> None:
        """End the iteration."""
        self._ahead.clear()
        await self._worker.call(self._target.close)


class Cursor(Items):
    """The result of a statement, with the methods of sdb.Cursor as coroutines."""

    __slots__ = ()

    async def _call(self, method: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        executes = method.__name__.startswith("execute")
        if not executes:
            self._check_complete()
        if self._ahead and not executes:
            raise sdb.ProgrammingError(f"{method.__name__}() would miss the rows that `async for` "
                                       "has read ahead: fetch the remaining rows instead")
        self._ahead.clear()
        self._is_incomplete = False
        try:
            return await super()._call(method, *arguments, **keywords)
        except asyncio.CancelledError:
            self._is_incomplete = True
            raise

    async def fetchone(self) -> Any:
        """Return the next row, or None."""
        rows = await self.fetchmany(1)
        return rows[0] if rows else None

    async def fetchmany(self, size: int = 1) -> list[Any]:
        """Return up to `size` rows."""
        if size < 0:
            return await self.to_list()
        if size > len(self._ahead):
            await self._worker.call(self._fill, size - len(self._ahead))
        return [self._ahead.popleft() for _ in range(min(size, len(self._ahead)))]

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
        found = await self._worker.call(queue._receive_now, max, visibility, bool(wait))
        if found or not wait:
            return found
        watcher, _ = await self._worker.call(_native.watcher_open, self._worker.connection)
        with ThreadPoolExecutor(1, "sdb-wait") as thread:
            for timeout_ms in _waiting.slices(wait):
                waiting = thread.submit(_native.queue_wait, watcher, queue.name, timeout_ms)
                if await complete(asyncio.wrap_future(waiting)):
                    if found := await self._worker.call(queue._receive_now, max, visibility, True):
                        break
        return found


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
            lambda records: topic._rewind(group, records),
        )


class ChangeStream(Proxy):
    """A change stream that waits in a thread of its own. A cancellation loses no commit."""

    __slots__ = "_thread", "_commit", "position"

    def __init__(self, worker: Worker, target: sdb.ChangeStream) -> None:
        super().__init__(worker, target)
        self._thread = ThreadPoolExecutor(1, "sdb-wait")
        self._commit: sdb.Commit | None = None
        self.position = target.position

    def __aiter__(self) -> Self:
        return self

    def _read(self, timeout_ms: int) -> None:
        self._commit = self._commit or self._target._read(timeout_ms)

    async def __anext__(self) -> sdb.Commit:
        for timeout_ms in _waiting.slices(self._target._wait):
            await complete(asyncio.wrap_future(self._thread.submit(self._read, timeout_ms)))
            commit, self._commit, self.position = self._commit, None, self._target.position
            if commit:
                return commit
        raise StopAsyncIteration


_PROXIES: list[tuple[Any, type[Proxy]]] = [
    (sdb.Cursor, Cursor), (sdb.Queue, Queue), (sdb.Topic, Topic), (sdb.ChangeStream, ChangeStream),
    ((sdb.Blob, sdb.Bucket, sdb.Collection, sdb.Keyspace, sdb.Snapshot), Proxy),
    ((Iterator, MappingView), Items),
]
