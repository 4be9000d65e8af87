# SPDX-License-Identifier: Apache-2.0
"""Which threads may use a connection during a transaction() block.

A block is one turn: it reserves the connection for its thread, and other threads wait. The turn
moves to a thread that does the block's work. That is one which inherits the context of the block's
task, or any thread while a generator that a thread pool has advanced is suspended in the block.
"""

import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING

from ._callers import is_calling, is_suspended, pooled_generator
from ._tasks import current_task

if TYPE_CHECKING:
    from ._connection import Connection


class _Turn:
    def __init__(self) -> None:
        self.thread = threading.get_ident()
        self.has_task = current_task() is not None
        self.generator = None if self.has_task else pooled_generator()


class Turns:
    """The open blocks of a connection. Each has one reservation."""

    def __init__(self) -> None:
        self.has_threads = False  # whether threads may share the connection
        self._open: list[_Turn] = []
        self._entering: dict[int, _Turn] = {}  # by thread, until it has its reservation

    def take(self, connection: "Connection") -> AbstractContextManager[None]:
        return self._take_shared(connection) if self.has_threads else connection._hold()

    @contextmanager
    def _take_shared(self, connection: "Connection") -> Iterator[None]:
        turn = _Turn()
        self._entering[turn.thread] = turn
        try:
            connection._reserve()
        finally:
            self._entering.pop(turn.thread, None)
        try:
            self._open.append(turn)
            yield
        finally:
            self._open.remove(turn)
            connection._unreserve()

    def admit_caller(self, connection: "Connection", reservations: int) -> bool:
        """Return whether the caller may take the connection over from the thread that holds it."""
        turns = list(self._open)
        return len(turns) == reservations and all(self._admits(turn, connection) for turn in turns)

    def _admits(self, turn: _Turn, connection: "Connection") -> bool:
        thread = threading.get_ident()
        if turn.has_task:
            owner = connection._owner
            return thread == turn.thread or bool(owner and owner.includes_caller())
        if not turn.generator:
            return False
        if is_calling(turn.generator):
            return True
        # Another generator's block may be that of another request, which must not be a savepoint.
        entering = self._entering.get(thread)
        return is_suspended(turn.generator) and not (entering and entering.generator)
