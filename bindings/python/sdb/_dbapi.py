# SPDX-License-Identifier: Apache-2.0
"""The module-level names of DB-API 2.0 and of sqlite3."""

import datetime
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from . import _native, _values

__all__ = [
    "BINARY", "DATETIME", "NUMBER", "ROWID", "STRING", "Binary", "Date", "DateFromTicks", "Time",
    "TimeFromTicks", "Timestamp", "TimestampFromTicks", "apilevel", "complete_statement",
    "paramstyle", "register_adapter", "register_converter", "sqlite_version",
    "sqlite_version_info", "threadsafety", "version", "version_info",
]

T = TypeVar("T")

apilevel = "2.0"
paramstyle = "qmark"
threadsafety = 3
sqlite_version = _native.sqlite_version
sqlite_version_info = tuple(map(int, sqlite_version.split(".")))
version = "2.6.0"  # of sqlite3's interface, which some programs test
version_info = (2, 6, 0)

Binary = memoryview
Date = datetime.date
Time = datetime.time
Timestamp = datetime.datetime
STRING, BINARY, NUMBER, DATETIME, ROWID = str, bytes, float, Timestamp, int

Sequence.register(_native.Row)


def DateFromTicks(ticks: float) -> Date:
    """Return the local date of a Unix time."""
    return Date.fromtimestamp(ticks)


def TimeFromTicks(ticks: float) -> Time:
    """Return the local time of day of a Unix time."""
    return TimestampFromTicks(ticks).time()


def TimestampFromTicks(ticks: float) -> Timestamp:
    """Return the local date and time of a Unix time, in whole seconds."""
    return Timestamp.fromtimestamp(ticks // 1)


def complete_statement(statement: str) -> bool:
    """Return whether the text ends with the semicolon of a statement."""
    return _native.is_complete(statement)


def register_adapter(kind: type[T], adapter: Callable[[T], Any], /) -> None:
    """Convert parameters of exactly this type with `adapter`, on all connections."""
    if kind in (int, float, str, bytes, bool, type(None)):
        _native.adapt_base_types()
    _values.adapters[kind, _values.PrepareProtocol] = adapter


def register_converter(name: str, converter: Callable[[bytes], Any], /) -> None:
    """Convert columns of this type with `converter`, on connections that set detect_types."""
    _values.converters[name.upper()] = converter
