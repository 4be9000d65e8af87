# SPDX-License-Identifier: Apache-2.0
"""Keyspaces as ordered mappings."""

import sys
import time
from collections.abc import ItemsView, Iterable, Iterator, KeysView, MutableMapping, ValuesView
from typing import TYPE_CHECKING, Any, AnyStr

from . import _merge, _native, _storage
from ._errors import ProgrammingError
from ._key_cursor import KeyCursor
from ._merge import to_bytes
from ._values import Bytes, Duration, check_range, expiry_after

if TYPE_CHECKING:
    from ._connection import Connection

_FIRST_BATCH = 16
_MAX_BATCH = 1024
_MISSING = object()


class Keyspace(_native.Keyspace, MutableMapping[Any, AnyStr]):
    """A persistent mapping in the order of its keys' bytes, from Connection.keyspace().

    Keys and values are bytes, or str for their UTF-8. Outside a transaction, each method commits.
    """

    def __init__(
        self, connection: "Connection", name: str, create: bool, text: bool,
        snapshot: _native.Handle | None = None,
    ) -> None:
        super().__init__(connection, name, create, text, *([snapshot] if snapshot else []))
        self._is_text = text
        self._is_in_snapshot = snapshot is not None
        self.connection = connection
        self.name = name

    if TYPE_CHECKING:

        def __getitem__(self, key: Bytes) -> AnyStr: ...
        def __setitem__(self, key: Bytes, value: Bytes) -> None: ...
        def __delitem__(self, key: Bytes) -> None: ...

    def __repr__(self) -> str:
        return f"<sdb.Keyspace {self.name!r}>"

    def __contains__(self, key: Any) -> bool:
        return self._expiry(key) is not None

    def __len__(self) -> int:
        return self.count()

    def __bool__(self) -> bool:
        return bool(list(self._scan(self._bounds(), limit=1)))

    def __iter__(self) -> Iterator[AnyStr]:
        return self._scan(self._bounds())

    def __reversed__(self) -> Iterator[AnyStr]:
        return self._scan(self._bounds(), reverse=True)

    def keys(self) -> KeysView[AnyStr]:
        """Return a view of the keys."""
        return _Keys(self)

    def items(self) -> ItemsView[AnyStr, AnyStr]:
        """Return a view of the (key, value) pairs."""
        return _Items(self)

    def values(self) -> ValuesView[AnyStr]:
        """Return a view of the values, in key order."""
        return _Values(self)

    def range(
        self, start: Bytes | None = None, stop: Bytes | None = None, *, prefix: Bytes = b"",
        reverse: bool = False, limit: int | None = None,
    ) -> Iterator[tuple[AnyStr, AnyStr]]:
        """Iterate over the pairs with start <= key < stop whose key begins with `prefix`.

        The iterator reads the open transaction, and must not outlive it. Without a transaction,
        it reads a snapshot of its own.
        """
        limit = sys.maxsize if limit is None else check_range("limit", limit)
        return self._scan(self._bounds(start, stop, prefix), reverse, limit, with_values=True)

    def cursor(
        self, start: Bytes | None = None, stop: Bytes | None = None, *, prefix: Bytes = b""
    ) -> KeyCursor[AnyStr]:
        """Return a cursor that can seek within a range, and move in both directions."""
        return KeyCursor(self, self._bounds(start, stop, prefix))

    def get_many(self, keys: Iterable[Bytes], default: Any = None) -> list[Any]:
        """Return the value of each key or `default`, all from one snapshot."""
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys must be a collection of keys, not one string")
        (found, _), flags = self._get_many(tuple(map(to_bytes, keys)))
        values = map(bytes.decode, found) if self._is_text else iter(found)
        return [next(values) if is_found else default for is_found in flags]

    def merge(self, key: Bytes, operand: Any, operator: str) -> None:
        """Combine an operand with a value at commit, so that concurrent merges do not conflict.

        "add" takes an int, "union" a collection of strings, and "append", "max" and "min" a string.
        """
        encoded = _merge.encode_operand(operator, operand)
        self._merge(_merge.OPERATORS[operator], key, encoded)

    def get_counter(self, key: Bytes) -> int:
        """Return the sum of a key's "add" merges, or 0 if it does not exist."""
        (found, _), _ = self._get_many((to_bytes(key),))
        return _merge.decode_counter(found[0]) if found else 0

    def get_set(self, key: Bytes) -> set[Any]:
        """Return the members of a key's "union" merges, or none if it does not exist."""
        (found, _), _ = self._get_many((to_bytes(key),))
        members = _merge.decode_set(found[0]) if found else []
        return set(map(bytes.decode, members) if self._is_text else members)

    def stats(self) -> _storage.KeyspaceStats:
        """Describe how the keyspace is stored."""
        return _storage.stats(self)

    def compact(self) -> None:
        """Merge an LSM keyspace into one sorted run, under the write lock."""
        _native.keyspace_compact(self)

    def count(
        self, start: Bytes | None = None, stop: Bytes | None = None, *, prefix: Bytes = b""
    ) -> int:
        """Count the keys of a range, which takes time in proportion to their number."""
        return _native.range_count(self._bounds(start, stop, prefix))

    def delete_range(
        self, start: Bytes | None = None, stop: Bytes | None = None, *, prefix: Bytes = b""
    ) -> None:
        """Delete the keys of a range."""
        _native.range_delete(self._bounds(start, stop, prefix))

    def clear(self) -> None:
        """Delete all keys."""
        self.delete_range()

    def update(self, other: Any = (), /, **entries: Any) -> None:
        """Store several entries atomically."""
        with self.connection._atomic():
            super().update(other, **entries)

    def pop(self, key: Bytes, default: Any = _MISSING) -> Any:
        """Delete a key and return its value, atomically."""
        with self.connection._atomic():
            return super().pop(key) if default is _MISSING else super().pop(key, default)

    def popitem(self) -> tuple[Any, Any]:
        """Delete and return the first pair, atomically."""
        with self.connection._atomic():
            return super().popitem()

    def setdefault(self, key: Bytes, default: Any = None) -> Any:
        """Store `default` unless the key exists, and return the key's value, atomically."""
        with self.connection._atomic():
            super().setdefault(key, default)
            return self[key]

    def ttl(self, key: Bytes) -> float | None:
        """Return the seconds until a key expires, or None for never. Raises KeyError."""
        expiry = self._expiry(key)
        if expiry is None:
            raise KeyError(key)
        return max(0.0, expiry / 1000 - time.time()) if expiry else None

    def expire(self, key: Bytes, ttl: Duration | None) -> bool:
        """Make a key expire after `ttl` seconds, or never. Return whether it exists."""
        return self._set_expiry(key, 0 if ttl is None else expiry_after(ttl))

    def _bounds(
        self, start: Bytes | None = None, stop: Bytes | None = None, prefix: Bytes = b""
    ) -> "_native._Range":
        lower = None if start is None else to_bytes(start)
        upper = None if stop is None else to_bytes(stop)
        return self, to_bytes(prefix), lower, upper

    def _scan(
        self, bounds: "_native._Range", reverse: bool = False, limit: int = sys.maxsize,
        with_values: bool = False,
    ) -> Iterator[Any]:
        snapshot, serial = self._open_view()
        entries = _read_range(bounds, snapshot, reverse, limit, with_values)
        return entries if serial is None else _within(self.connection, serial, entries)

    def _open_view(self) -> tuple[_native.Handle | None, int | None]:
        """Return a new snapshot, or the serial of the open transaction, if reading needs either."""
        if self._is_in_snapshot:
            return None, None
        snapshot = _native.snapshot_open(self.connection)
        return snapshot, None if snapshot else self.connection._txn_serial


def _read_range(
    bounds: "_native._Range", snapshot: _native.Handle | None, reverse: bool, limit: int,
    with_values: bool,
) -> Iterator[Any]:
    keyspace, prefix, lower, upper = bounds
    width = 2 if with_values else 1
    size = _FIRST_BATCH
    while limit:
        batch, has_more = _native.range_read(
            (keyspace, prefix, lower, upper), snapshot, reverse, with_values, min(size, limit)
        )
        yield from zip(batch[::2], batch[1::2]) if with_values else batch
        if not has_more:
            return
        last = to_bytes(batch[-width])
        lower, upper = (lower, last) if reverse else (last + b"\0", upper)
        limit -= len(batch) // width
        size = min(4 * size, _MAX_BATCH)


def _within(connection: "Connection", serial: int, entries: Iterator[Any]) -> Iterator[Any]:
    while connection._txn_serial == serial:
        entry = next(entries, None)
        if entry is None:
            return
        yield entry
    raise ProgrammingError("the transaction in which this iteration began has ended")


class _Keys(KeysView[Any]):
    _mapping: Keyspace[Any]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._mapping)


class _Items(ItemsView[Any, Any]):
    _mapping: Keyspace[Any]

    def __iter__(self) -> Iterator[tuple[Any, Any]]:
        return self._mapping.range()


class _Values(ValuesView[Any]):
    _mapping: Keyspace[Any]

    def __iter__(self) -> Iterator[Any]:
        return (value for _, value in self._mapping.range())
