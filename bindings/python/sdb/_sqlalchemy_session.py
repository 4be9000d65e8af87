# SPDX-License-Identifier: Apache-2.0
"""A session of SQLAlchemy on a connection whose transaction something else controls."""

from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from sqlalchemy import create_engine, pool

from ._async_objects import is_query
from ._connection import Connection, block_savepoint
from ._errors import ProgrammingError
from ._native import Cursor
from .sqlalchemy import Dialect

_SAVEPOINT = "sdb_session"
# The objects that these return write through the connection itself, so using one begins.
_MODELS = {"blobopen", "bucket", "collection", "cypher", "insert_arrow", "jobs", "keyspace",
           "queue", "topic"}
_lent: ContextVar["_Borrowed"] = ContextVar("sdb_lent")


class _Cursor(Cursor):
    """Calls `begin` before each statement, except for a query that only reads."""

    begin: Callable[[], None]

    def _writes(self, query: str) -> bool:
        """executemany() prepares the statement, and refuses a read-only one. No rows, no run."""
        try:
            super().executemany(query, ())
        except ProgrammingError:
            return False  # if it has another cause, execute() raises it again
        return True

    def execute(self, sql: str, parameters: Any = (), /) -> "_Cursor":
        if not is_query(sql) or self._writes(sql):
            self.begin()
        return super().execute(sql, parameters)

    def executemany(self, sql: str, rows: Any, /) -> "_Cursor":
        self.begin()
        return super().executemany(sql, rows)


class _Borrowed:
    """A DB-API connection whose transactions are savepoints. Outside another, those commit."""

    isolation_level = None  # so that the dialect executes no BEGIN

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._depth: int | None = None  # how many blocks were open at the savepoint
        self._block: object = None  # the innermost of them

    def __getattr__(self, name: str) -> Any:
        if name in _MODELS:
            self.begin()
        return getattr(self._connection, name)

    def cursor(self) -> Cursor:
        cursor = self._connection.cursor(_Cursor)
        cursor.begin = self.begin
        return cursor

    def execute(self, sql: str, parameters: Any = (), /) -> Cursor:
        return self.cursor().execute(sql, parameters)

    def executemany(self, sql: str, rows: Any, /) -> Cursor:
        return self.cursor().executemany(sql, rows)

    def _set_managed(self, is_managed: bool) -> None:
        """The dialect calls this to begin. That is left to the first write."""

    def _later_blocks(self) -> range | None:
        """Return the depths of the blocks inside the savepoint, or None if there is no savepoint.

        It ends with the block that contains it. An error or close() may also have rolled back.
        """
        db, depth = self._connection, self._depth
        if (depth is None or not db._is_usable or not db.in_transaction or db._blocks < depth
                or db._block_ids.get(depth) is not self._block):
            return None
        return range(depth, db._blocks)

    def begin(self) -> None:
        if self._later_blocks() is None:
            db = self._connection
            db.execute(f"SAVEPOINT {_SAVEPOINT}")
            self._depth, self._block = db._blocks, db._block_ids.get(db._blocks)

    def commit(self) -> None:
        # A later block needs its own savepoint, so this one then stays until an outer block ends.
        if self._depth == 0 or self._later_blocks() == range(0):
            self._connection.execute(f"RELEASE {_SAVEPOINT}")
        self._depth = None

    def rollback(self) -> None:
        if (blocks := self._later_blocks()) is not None:
            self._connection.execute(f"ROLLBACK TO {_SAVEPOINT}")
            self._connection.execute(f"RELEASE {_SAVEPOINT}")
            for depth in blocks:
                self._connection.execute(f"SAVEPOINT {block_savepoint(depth)}")
        self._depth = None

    def close(self) -> None:
        """Leave the connection to its owner."""


class Sessions:
    """Creates the sessions of one database. They share an engine, and so its compiled SQL."""

    def __init__(self, factory: Callable[..., Any]) -> None:
        self._factory = factory
        self._engine = create_engine(
            f"{Dialect.driver}://", creator=lambda: _lent.get(), poolclass=pool.NullPool)

    def open(self, connection: Connection) -> tuple[Any, Callable[[], None]]:
        """Return a session, and the function that closes it."""
        def close() -> None:
            with bind:
                session.close()

        token = _lent.set(borrowed := _Borrowed(connection))
        try:
            bind = self._engine.connect()
            borrowed.commit()  # what a "connect" listener has run is not the session's write
        finally:
            _lent.reset(token)
        session = self._factory(bind=bind)
        return session, close
