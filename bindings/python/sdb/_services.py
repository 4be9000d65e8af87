# SPDX-License-Identifier: Apache-2.0
"""Runs the package's own SQL, such as the functions of topics and objects."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from . import _native

if TYPE_CHECKING:
    from ._connection import Connection


def read(connection: "Connection", sql: str, *parameters: object) -> list[Any]:
    """Return the rows as tuples, with text as bytes, whatever the connection's factories are."""
    with connection._hold():
        factory, connection.text_factory = connection.text_factory, bytes
        try:
            return _native.Cursor(connection).execute(sql, parameters).fetchall()
        finally:
            connection.text_factory = factory


def define(connection: "Connection", sql: str, *parameters: object) -> None:
    """Create or configure an object. Like CREATE TABLE, this begins no transaction."""
    with without_joining(connection):
        read(connection, sql, *parameters)


def write(connection: "Connection", sql: str, *parameters: object) -> list[Any]:
    """Like read(), for a statement that writes, which joins `with connection:`."""
    with connection._hold():
        connection._join()
        return read(connection, sql, *parameters)


@contextmanager
def without_joining(connection: "Connection") -> Iterator[None]:
    """Let writes commit by themselves within `with connection:`, unless a transaction is open."""
    with connection._hold():
        connection._joins_models = False
        try:
            yield
        finally:
            connection._set_managed(connection._is_managed)


def options(**values: object) -> str:
    """Return a JSON object of the values that are not None."""
    return json.dumps({name: value for name, value in values.items() if value is not None})
