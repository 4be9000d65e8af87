# SPDX-License-Identifier: Apache-2.0
"""A session of SQLAlchemy on a connection whose transaction something else controls."""

import re
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from sqlalchemy import create_engine, event, pool

from ._async_objects import is_query
from ._connection import Connection, block_savepoint
from .sqlalchemy import Dialect

_SAVEPOINT = "sdb_session"
_WITH_WRITE = re.compile(r"\s*+with\b.*\b(?:into|update|delete)\b", re.I | re.S)
_lent: ContextVar["_Borrowed"] = ContextVar("sdb_lent")


class _Borrowed:
    """A DB-API connection whose transactions are savepoints. Outside another, those commit."""

    isolation_level = None  # so that the dialect executes no BEGIN

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._depth: int | None = None  # how many blocks were open at the savepoint
        self._block: object = None  # the innermost of them

    def __getattr__(self, name: str) -> Any:
        return getattr(self._connection, name)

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


def _begin_before_write(bind: Any, cursor: object, sql: str, *details: object) -> None:
    if not is_query(sql) or _WITH_WRITE.match(sql):
        bind.connection.begin()


class Sessions:
    """Creates the sessions of one database. They share an engine, and so its compiled SQL."""

    def __init__(self, factory: Callable[..., Any]) -> None:
        self._factory = factory
        self._engine = create_engine(
            f"{Dialect.driver}://", creator=lambda: _lent.get(), poolclass=pool.NullPool)
        event.listen(self._engine, "before_cursor_execute", _begin_before_write)

    def open(self, connection: Connection) -> tuple[Any, Callable[[], None]]:
        """Return a session, and the function that closes it."""
        def close() -> None:
            with bind:
                session.close()

        token = _lent.set(_Borrowed(connection))
        try:
            bind = self._engine.connect()
        finally:
            _lent.reset(token)
        session = self._factory(bind=bind)
        return session, close
