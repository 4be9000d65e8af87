# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""The async driver for SQLAlchemy: create_async_engine("sdb+asyncio:///app.sdb").

SQLAlchemy calls a DB-API from a greenlet. These classes pass each call to the connection's thread.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any

from sqlalchemy import pool, util
from sqlalchemy.dialects.sqlite.base import SQLiteExecutionContext
from sqlalchemy.engine import AdaptedConnection

import sdb

from ._worker import Worker
from .asyncio import Connection
from .sqlalchemy import Dialect

_await = getattr(util, "await_", None) or util.await_only  # its name before 2.1


class _Cursor:
    """Holds all rows, which SQLAlchemy reads outside its greenlet, unless it is `server_side`."""

    arraysize = 1

    def __init__(self, connection: "_Connection", server_side: bool) -> None:
        self._call = connection.call
        self._cursor = sdb.Cursor(connection.worker.connection)
        self._rows: Iterator[Any] = iter(())
        self.server_side = server_side

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cursor, name)

    def execute(self, sql: str, parameters: Any = ()) -> "_Cursor":
        def run() -> Iterator[Any]:
            self._cursor.execute(sql, parameters or ())
            return self._cursor if self.server_side else iter(self._cursor.fetchall())

        self._rows = self._call(run)
        return self

    def executemany(self, sql: str, rows: Any) -> None:
        self._call(self._cursor.executemany, sql, rows)

    def _fetch(self, count: int | None) -> Any:
        rows = islice(self._rows, count)
        return self._call(list, rows) if self.server_side else list(rows)

    def fetchone(self) -> Any:
        return next(iter(self._fetch(1)), None)

    def fetchmany(self, size: int | None = None) -> Any:
        return self._fetch(self.arraysize if size is None else size)

    def fetchall(self) -> Any:
        return self._fetch(None)

    def close(self) -> None:
        self._rows = iter(())
        if self.server_side:
            self._call(self._cursor.close)

    async def _async_soft_close(self) -> None:
        """SQLAlchemy calls this for a buffered result, whose statement has already ended."""


class _Connection(AdaptedConnection):
    def __init__(self, *arguments: Any, **options: Any) -> None:
        self.worker = Worker(options.get("timeout", 5.0), is_shared=False)
        _await(self.worker.open(lambda: sdb.connect(*arguments, **options)))
        self._connection = Connection(self.worker, self.worker.connection)

    def call(self, function: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        return _await(self.worker.call(function, *arguments, **keywords))

    @property
    def in_transaction(self) -> bool:
        return self.worker.connection.in_transaction

    @property
    def isolation_level(self) -> str | None:
        return self.worker.connection.isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        self.call(setattr, self.worker.connection, "isolation_level", level)

    def _set_managed(self, is_managed: bool) -> None:
        self.worker.connection._set_managed(is_managed)

    def cursor(self, server_side: bool = False) -> _Cursor:
        return _Cursor(self, server_side)

    def execute(self, sql: str, parameters: Any = ()) -> _Cursor:
        return self.cursor().execute(sql, parameters)

    def create_function(self, *arguments: Any, **keywords: Any) -> None:
        self.call(self.worker.connection.create_function, *arguments, **keywords)

    def commit(self) -> None:
        self.call(self.worker.connection.commit)

    def rollback(self) -> None:
        self.call(self.worker.connection.rollback)

    def close(self) -> None:
        _await(self.worker.close())


class _ExecutionContext(SQLiteExecutionContext):
    def create_server_side_cursor(self) -> Any:
        return self._dbapi_connection.cursor(server_side=True)


class _MemoryPool(pool.AsyncAdaptedQueuePool):
    """A database in memory has one connection, which tasks must not hold at the same time."""

    def __init__(self, creator: Any, **options: Any) -> None:
        super().__init__(creator, **{**options, "pool_size": 1, "max_overflow": 0})


class AsyncDialect(Dialect):
    """The dialect of sdb.sqlalchemy on connections with a thread each."""

    is_async = True
    has_terminate = True
    supports_statement_cache = True
    supports_server_side_cursors = True
    execution_ctx_cls = _ExecutionContext

    @classmethod
    def import_dbapi(cls) -> Any:  # SQLAlchemy warns unless the class itself has this
        return sdb

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        return pool.AsyncAdaptedQueuePool if cls._is_url_file_db(url) else _MemoryPool

    def connect(self, *arguments: Any, **options: Any) -> _Connection:
        return _Connection(*arguments, **options)

    def get_driver_connection(self, connection: _Connection) -> Connection:
        return connection._connection

    def do_terminate(self, connection: _Connection) -> None:
        connection.worker.terminate()
