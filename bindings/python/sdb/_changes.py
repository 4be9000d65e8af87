# SPDX-License-Identifier: Apache-2.0
"""The stream of committed changes to keyspaces."""

from collections.abc import Iterator
from typing import NamedTuple, Self

from . import _native, _waiting
from ._merge import OPERATORS
from ._values import Duration, check_range, milliseconds

# By sdb_change_kind.
_KINDS = {
    1: "put", 2: "delete", 3: "create", 4: "drop", 5: "merge", 6: "load", 8: "delete_range",
    17: "ttl",
}
_OPERATOR_NAMES = {number: name for name, number in OPERATORS.items()}


class Change(NamedTuple):
    """One operation. `time_ms` is the expiry of a put, or the lifetime that a "ttl" sets."""

    kind: str
    keyspace: str
    key: bytes
    value: bytes
    time_ms: int
    operator: str | None = None


class Commit(NamedTuple):
    """A commit, or a part of a large one. A stream that is opened at `position` continues here."""

    number: int
    time_ms: int
    position: int
    is_last: bool
    changes: list[Change]


def _change(number: int, keyspace: str, key: bytes, value: bytes, time_ms: int) -> Change:
    kind = _KINDS.get(number, str(number))
    if kind != "merge":
        return Change(kind, keyspace, key, value, time_ms)
    operator = _OPERATOR_NAMES.get(value[0], str(value[0]))
    return Change(kind, keyspace, key, value[1:], time_ms, operator)


class ChangeStream(Iterator[Commit]):
    """Durable commits in their order, from Connection.changes(). Any one thread may read it."""

    def __init__(
        self, connection: _native.Connection, keyspace: str | None, position: int,
        wait: Duration | None, keep_bytes: int,
    ) -> None:
        self._keyspace = keyspace
        self._wait = None if wait is None else milliseconds(wait) / 1000
        self._is_within_commit = False
        self._handle, self.position = _native.watcher_open(
            connection, check_range("position", position, 0, 2**64 - 1),
            check_range("keep_bytes", keep_bytes),
        )

    def _read(self, timeout_ms: int) -> Commit | None:
        while part := _native.changes_next(self._handle, timeout_ms):
            number, time_ms, self.position, is_last, fields = part
            changes = [_change(*change) for change in fields if self._keyspace in (None, change[1])]
            if changes or (is_last and self._is_within_commit):
                self._is_within_commit = not is_last
                return Commit(number, time_ms, self.position, is_last, changes)
            timeout_ms = 0
        return None

    def __next__(self) -> Commit:
        for timeout_ms in _waiting.slices(self._wait):
            if commit := self._read(timeout_ms):
                return commit
        raise StopIteration

    def close(self) -> None:
        """End the stream, and release the log that it keeps."""
        self._handle.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
