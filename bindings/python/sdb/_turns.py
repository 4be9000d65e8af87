# SPDX-License-Identifier: Apache-2.0
"""Which threads may use a connection during a transaction() block.

A block is one turn: it reserves the connection for its thread, and other threads wait. The turn
moves to a thread that does the block's work. That is one which inherits the context of the block's
task, or one that serves the same request as the pool thread that entered the block.
"""

import threading
import weakref
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Any

from ._callers import current_task, current_work, pooled_block

if TYPE_CHECKING:
    from ._connection import Connection


class _Turn:
    def __init__(self, opener: "weakref.ref[Any] | None") -> None:
        self._thread = threading.get_ident()
        self._has_task = current_task() is not None
        self.pooled = None if self._has_task else pooled_block(opener)

    def admits_caller(self, connection: "Connection") -> bool:
        if self._has_task:
            owner = connection._owner
            return threading.get_ident() == self._thread or bool(owner and owner.includes_caller())
        return bool(self.pooled and self.pooled.includes_caller(includes_unknown=False))


class Turns:
    """The open blocks of a connection. Each has one reservation."""

    def __init__(self) -> None:
        self.opener: weakref.ref[Any] | None = None  # the work that opened a shareable connection
        self._has_threads = False
        self._open: list[_Turn] = []

    def allow_threads(self) -> None:
        self._has_threads = True
        self.opener = (work := current_work()) and weakref.ref(work)

    def take(self, connection: "Connection") -> AbstractContextManager[None]:
        return self._take_shared(connection) if self._has_threads else connection._hold()

    @contextmanager
    def _take_shared(self, connection: "Connection") -> Iterator[None]:
        turn = _Turn(self.opener)
        connection._reserve()
        try:
            self._open.append(turn)
            self._count_pooled(connection)
            yield
        finally:
            self._open.remove(turn)
            self._count_pooled(connection)
            connection._unreserve()

    def _count_pooled(self, connection: "Connection") -> None:
        connection._pooled_reservations = len([turn for turn in self._open if turn.pooled])

    def admit_caller(self, connection: "Connection", reservations: int) -> bool:
        """Return whether the caller may take the connection over from the thread that holds it."""
        turns = list(self._open)
        return len(turns) == reservations and all(turn.admits_caller(connection) for turn in turns)
