# SPDX-License-Identifier: Apache-2.0
"""A session of SQLAlchemy on a connection whose transaction something else controls."""

from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from sqlalchemy import create_engine, event, pool

from ._async_objects import is_query
from ._connection import Connection
from .sqlalchemy import Dialect

_SAVEPOINT = "sdb_session"
_lent: ContextVar["_Borrowed"] = ContextVar("sdb_lent")


class _Borrowed:
    """A DB-API connection whose transactions are savepoints. Outside another, those commit."""

    isolation_level = None  # so that the dialect executes no BEGIN

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._has_begun = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._connection, name)

    def _set_managed(self, is_managed: bool) -> None:
        """The dialect calls this with True to begin. Outside a transaction, a query begins none."""
        if is_managed and self._connection.in_transaction:
            self.begin()

    def begin(self) -> None:
        if not self._has_begun:
            self._connection.execute(f"SAVEPOINT {_SAVEPOINT}")
            self._has_begun = True

    def commit(self) -> None:
        if self._has_begun:
            self._connection.execute(f"RELEASE {_SAVEPOINT}")
            self._has_begun = False

    def rollback(self) -> None:
        # An error, or closing the connection, may have rolled back already.
        if self._has_begun and self._connection._is_usable and self._connection.in_transaction:
            self._connection.execute(f"ROLLBACK TO {_SAVEPOINT}")
            self.commit()
        self._has_begun = False

    def close(self) -> None:
        """Leave the connection to its owner."""


def _begin_before_write(bind: Any, cursor: object, sql: str, *details: object) -> None:
    if not is_query(sql):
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
