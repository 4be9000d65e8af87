# SPDX-License-Identifier: Apache-2.0
"""A transaction for each request of FastAPI, which commits before the reply.

    app.add_middleware(sdb.fastapi.Transactions, database="shop.sdb")

    @app.post("/orders")
    def order(item: str, db: sdb.Connection = Depends(sdb.fastapi.connection)):
        db.execute("INSERT INTO orders(item) VALUES (?)", [item])
        db.queue("mail").send(item)

The dependency begins the transaction. The middleware ends it, because only a middleware sees the
status of a reply before the client does. Both use plain ASGI, and import nothing of FastAPI.

Each request has a connection, and a thread that opens it, begins and commits. Requests wait for the
write lock on the event loop. So none of this takes a thread of FastAPI's pool, which the holder of
the lock needs for its endpoint.
"""

import asyncio
import logging
import os
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, MutableMapping
from contextlib import AsyncExitStack, ExitStack, contextmanager
from contextvars import ContextVar
from typing import Any, TypeAlias

import sdb
import sdb.asyncio

from . import _tasks
from ._archive import flush_archives
from ._connection import Path
from ._gate import Gate
from ._values import check_range
from ._worker import Worker

__all__ = ["Transactions", "async_connection", "connection", "session", "without_lock"]

_Message: TypeAlias = MutableMapping[str, Any]
_Receive: TypeAlias = Callable[[], Awaitable[_Message]]
_Send: TypeAlias = Callable[[_Message], Awaitable[None]]
_App: TypeAlias = Callable[[_Message, _Receive, _Send], Awaitable[None]]

_SAFE_METHODS = {"GET", "HEAD", "OPTIONS"}
_BUSY_BODY = b'{"detail":"The database is busy."}'

_request: ContextVar["_Request"] = ContextVar("sdb_request")


def _is_busy(error: BaseException) -> bool:
    return (isinstance(error, sdb.ConflictError)
            or getattr(error, "sqlite_errorcode", 0) & 0xFF == sdb.SQLITE_BUSY)


async def _close(worker: Worker) -> None:
    try:
        await worker.close()
    except BaseException:
        worker.terminate()  # a cancellation may have withdrawn the call
        raise


@contextmanager
def _extra_pool_thread() -> Iterator[None]:
    """Background tasks that wait for the write lock must not take the last thread of its holder."""
    if not (to_thread := sys.modules.get("anyio.to_thread")):
        yield
        return
    limiter = to_thread.current_default_thread_limiter()
    limiter.total_tokens += 1
    try:
        yield
    finally:
        limiter.total_tokens = max(limiter.total_tokens - 1, 1)


class _AsyncConnection(sdb.asyncio.Connection):
    __slots__ = ()

    @property
    def in_transaction(self) -> bool:
        return bool(self._target.in_transaction)


class _Request:
    """One attempt at a request. It opens nothing until a dependency asks for the connection."""

    def __init__(self, middleware: "Transactions", locks: bool) -> None:
        self.locks = locks
        self.has_failed = self.has_replied = False
        self.end_error: Exception | None = None
        self.worker: Worker | None = None
        self._session: Any = None
        self.resources = AsyncExitStack()
        self._middleware = middleware
        self._write_turn = ExitStack()
        self._block: Any = None  # the context manager of the transaction

    async def begin(self) -> Worker:
        if self.worker:
            return self.worker
        writers, connections = self._middleware._gates()
        async with AsyncExitStack() as resources:
            resources.enter_context(self._write_turn)
            if self.locks:
                await writers.enter()
                self._write_turn.callback(writers.leave)
            await connections.enter()
            connections.note_progress()
            resources.callback(connections.leave)
            worker = await self._middleware._open()
            resources.push_async_callback(_close, worker)  # which rolls back
            # Unlike transaction(), this reserves the connection for no thread.
            self._block = contextmanager(worker.connection._run_block)(not self.locks, self.locks)
            await worker.call(self._block.__enter__)
            if self.locks:
                writers.note_progress()
            self.worker = worker
            self.resources.push_async_exit(resources.pop_all())
        return worker

    async def session(self) -> Any:
        if not (sessions := self._middleware._sessions):
            raise sdb.ProgrammingError("this dependency needs the middleware's option `sessions`")
        worker = await self.begin()
        if not self._session:
            self._session, close = await worker.call(sessions.open, worker.connection)
            self.resources.push_async_callback(lambda: worker.call(close))
        return self._session

    def _end(self, db: sdb.Connection, commits: bool) -> None:
        if self._session and commits:
            self._session.commit()  # which flushes it
        elif self._session:
            self._session.rollback()
        if not commits:
            self._block.__exit__(InterruptedError, None, None)
            return
        with db._hold():  # which raises if an error has ended the transaction
            if db._blocks > 1:
                raise sdb.ProgrammingError("cannot commit the request: a transaction() block is "
                                           "still open at its reply")
            self._block.__exit__(None, None, None)

    async def reply(self, status: int) -> None:
        """End the transaction. Afterwards, each call on the connection commits by itself."""
        if worker := self.worker:
            commits = status < 400 and not self.has_failed
            try:
                await worker.call(self._end, worker.connection, commits)
            except Exception as error:
                self.end_error = error
                raise
            self._write_turn.close()
            self.resources.enter_context(_extra_pool_thread())
        self.has_replied = True


class _Body:
    """Lets a second attempt read the body of a request again, if that was empty."""

    def __init__(self, receive: _Receive) -> None:
        self._receive = receive
        self._has_ended = self._repeats_end = False
        self.is_empty = True

    def rewind(self) -> None:
        self._repeats_end = self._has_ended

    async def receive(self) -> _Message:
        if self._repeats_end:
            self._repeats_end = False
            return {"type": "http.request", "body": b"", "more_body": False}
        message = await self._receive()
        if message["type"] == "http.request":
            self.is_empty &= not message.get("body")
            self._has_ended = not message.get("more_body")
        return message


class Transactions:
    """The ASGI middleware that commits before a reply below 400, and otherwise rolls back.

    `setup` is called with each new connection before its transaction, as for PRAGMA foreign_keys.
    `sessions` is a sessionmaker or Session class of SQLAlchemy, for the dependency session().
    Up to `connections` requests have one at a time. A request gets status 503 if one other request
    or writer keeps it waiting for `timeout` seconds. The other options are those of sdb.connect().
    """

    def __init__(
        self, app: _App, database: Path, *, timeout: float = 5.0, connections: int = 100,
        setup: Callable[[sdb.Connection], object] | None = None,
        sessions: Callable[..., Any] | None = None, **options: Any,
    ) -> None:
        for name in options.keys() & {"autocommit", "check_same_thread", "isolation_level"}:
            raise TypeError(f"sdb.fastapi.Transactions has no option {name}")
        if os.fsdecode(database) in ("", ":memory:"):
            raise ValueError("each request has its own connection, so the database must be a file")
        self._app = app
        self._database = database
        self._timeout = timeout
        self._connections_max = check_range("connections", connections, 1)
        self._setup = setup and _tasks.refusing_async(setup)
        self._options = options
        self._sessions = None
        if sessions:
            from ._sqlalchemy_session import Sessions

            self._sessions = Sessions(sessions)
            options["native_types"] = False  # SQLAlchemy's types parse text
        self._loops: dict[asyncio.AbstractEventLoop, tuple[Gate, Gate]] = {}
        self._keeper: Worker | None = None  # keeps the file and its cache open between requests
        self._has_keeper = False

    def _gates(self) -> tuple[Gate, Gate]:
        """Return those of the write lock and of connections. A test client uses many loops."""
        loop = asyncio.get_running_loop()
        if not (gates := self._loops.get(loop)):
            self._loops = {old: kept for old, kept in self._loops.items() if not old.is_closed()}
            gates = self._loops[loop] = (
                Gate(1, self._timeout, "database is locked: another request has the write lock"),
                Gate(self._connections_max, self._timeout,
                     f"all {self._connections_max} connections for requests are in use"))
        return gates

    def _connect(self) -> sdb.Connection:
        db = sdb.connect(self._database, self._timeout, autocommit=True, check_same_thread=False,
                         **self._options)
        try:
            if self._setup:
                self._setup(db)
        except BaseException:
            db.close()
            raise
        return db

    async def _new_worker(self) -> Worker:
        worker = Worker(self._timeout, is_shared=False)
        await worker.open(self._connect)
        return worker

    async def _open(self) -> Worker:
        if not self._has_keeper:
            self._has_keeper = True
            try:
                self._keeper = await self._new_worker()
            except BaseException:
                self._has_keeper = False
                raise
        return await self._new_worker()

    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        async def close_and_send(message: _Message) -> None:
            if message["type"].startswith("lifespan.shutdown"):
                if keeper := self._keeper:
                    self._keeper, self._has_keeper = None, False
                    await _close(keeper)
                await asyncio.to_thread(flush_archives)  # uvicorn then raises its signal again
            await send(message)

        if scope["type"] == "http":
            await self._serve(scope, receive, send)
        else:
            await self._app(scope, receive, close_and_send if scope["type"] == "lifespan" else send)

    async def _serve(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        is_safe, body, original = scope["method"] in _SAFE_METHODS, _Body(receive), dict(scope)
        error = await self._attempt(scope, body.receive, send, locks=not is_safe)
        if isinstance(error, sdb.ConflictError) and is_safe and body.is_empty:
            body.rewind()
            error = await self._attempt(original, body.receive, send, locks=True)
        if error:
            logging.getLogger("sdb").warning("a request gets status 503: %s", error)
            await send({"type": "http.response.start", "status": 503, "headers": [
                (b"content-type", b"application/json"), (b"retry-after", b"1"),
                (b"content-length", b"%d" % len(_BUSY_BODY))]})
            await send({"type": "http.response.body", "body": _BUSY_BODY})

    async def _attempt(
        self, scope: _Message, receive: _Receive, send: _Send, locks: bool
    ) -> Exception | None:
        """Return the conflict or timeout that has prevented a reply, or raise any other error."""
        async def end_and_send(message: _Message) -> None:
            if request.end_error:
                raise request.end_error
            if message["type"] == "http.response.start":
                await request.reply(message["status"])
            await send(message)

        request = _Request(self, locks)
        token = _request.set(request)
        try:
            async with request.resources:
                await self._app(scope, receive, end_and_send)
            if request.end_error:
                raise request.end_error
        except Exception as raised:
            error = request.end_error or raised  # the framework may have wrapped it
            if request.has_replied or not _is_busy(error):
                raise error
            return error
        finally:
            _request.reset(token)
        return None


def _current_request() -> _Request:
    request = _request.get(None)
    if not request or request.has_replied:
        raise sdb.ProgrammingError(
            "this dependency needs an HTTP request and "
            "app.add_middleware(sdb.fastapi.Transactions, database=...)")
    return request


@contextmanager
def _noting_failure(request: _Request) -> Iterator[None]:
    """An exception rolls back even if its handler replies with a status below 400."""
    try:
        yield
    except BaseException:
        request.has_failed = True
        raise


async def connection() -> AsyncIterator[sdb.Connection]:
    """The dependency for a `def` endpoint: the request's connection, in its transaction."""
    request = _current_request()
    worker = await request.begin()
    with _noting_failure(request):
        yield worker.connection


async def async_connection() -> AsyncIterator[sdb.asyncio.Connection]:
    """The dependency for an `async def` endpoint. It shares the transaction of connection()."""
    request = _current_request()
    worker = await request.begin()
    with _noting_failure(request):
        yield _AsyncConnection(worker, worker.connection)


async def session() -> AsyncIterator[Any]:
    """The dependency for a Session of SQLAlchemy. It shares the transaction of connection()."""
    request = _current_request()
    opened = await request.session()
    with _noting_failure(request):
        yield opened


async def without_lock() -> None:
    """List it in the `dependencies` of a POST route that only reads, such as a search."""
    request = _current_request()
    if request.worker and request.locks:
        raise sdb.ProgrammingError("without_lock must precede the dependencies that use sdb")
    request.locks = False
