# SPDX-License-Identifier: Apache-2.0
"""Cursors that move freely through a keyspace."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, AnyStr, Self

from . import _native
from ._errors import ProgrammingError
from ._merge import to_bytes
from ._values import Bytes

if TYPE_CHECKING:
    from ._keyspace import Keyspace


class KeyCursor(Iterator[tuple[AnyStr, AnyStr]]):
    """A position in a range of keys, from Keyspace.cursor(). Iteration calls next().

    Each move returns the (key, value) that it arrives at, or None beyond either end. The cursor
    reads the open transaction, and must not outlive it. Without one, it reads its own snapshot.
    """

    def __init__(self, keyspace: "Keyspace[Any]", bounds: "_native._Range") -> None:
        self._bounds: _native._Range = bounds
        self._connection = keyspace.connection
        self._snapshot, self._serial = keyspace._open_view()
        self._key: bytes | None = None
        self._ended_backward: bool | None = None  # the direction of a move that found nothing
        self._is_closed = False

    def first(self) -> tuple[AnyStr, AnyStr] | None:
        """Move to the first key."""
        return self._move(None, backward=False)

    def last(self) -> tuple[AnyStr, AnyStr] | None:
        """Move to the last key."""
        return self._move(None, backward=True)

    def seek(self, key: Bytes) -> tuple[AnyStr, AnyStr] | None:
        """Move to the first key that is at least `key`."""
        return self._move(to_bytes(key), backward=False)

    def seek_back(self, key: Bytes) -> tuple[AnyStr, AnyStr] | None:
        """Move to the last key that is at most `key`."""
        return self._move(to_bytes(key) + b"\0", backward=True)

    def next(self) -> tuple[AnyStr, AnyStr] | None:
        """Move to the following key. A new cursor moves to the first."""
        if self._ended_backward is False:
            return None
        return self._move(None if self._key is None else self._key + b"\0", backward=False)

    def prev(self) -> tuple[AnyStr, AnyStr] | None:
        """Move to the preceding key. A new cursor moves to the last."""
        return None if self._ended_backward else self._move(self._key, backward=True)

    def _move(self, bound: bytes | None, backward: bool) -> tuple[AnyStr, AnyStr] | None:
        if self._is_closed:
            raise ProgrammingError("Cannot operate on a closed cursor.")
        if self._serial not in (None, self._connection._txn_serial):
            raise ProgrammingError("the transaction in which this cursor was opened has ended")
        keyspace, prefix, lower, upper = self._bounds
        if bound is not None and backward:
            upper = bound if upper is None else min(upper, bound)
        elif bound is not None:
            lower = max(lower or b"", bound)
        entry, _ = _native.range_read(
            (keyspace, prefix, lower, upper), self._snapshot, backward, True, 1
        )
        self._key = to_bytes(entry[0]) if entry else None
        self._ended_backward = None if entry else backward
        return (entry[0], entry[1]) if entry else None

    def __next__(self) -> tuple[AnyStr, AnyStr]:
        if entry := self.next():
            return entry
        raise StopIteration

    def close(self) -> None:
        """Release the cursor's snapshot."""
        self._is_closed = True
        self._snapshot = self._ended_backward = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
