# SPDX-License-Identifier: Apache-2.0
"""The asyncio tasks that share an implicit transaction.

As in sqlite3, any task may write in it and end it. A task is told at its own commit() or
rollback() if another one has meanwhile done the opposite to its writes.
"""

import weakref
from contextvars import ContextVar
from typing import Any, NamedTuple

from ._errors import ProgrammingError
from ._tasks import current_task

_ADVICE = "use sdb.asyncio, or a connection for each task"


class _Write(NamedTuple):
    """A task's first write in a transaction. Tasks and threads that it then starts inherit it."""

    task: weakref.ref[Any]
    writers: weakref.ref[weakref.WeakSet[Any]]  # of that transaction; dead after its end


_writes: ContextVar[tuple[_Write, ...]] = ContextVar("sdb_writes", default=())


class Writers:
    """The tasks that have written in the open transaction, and those that have yet to be told."""

    def __init__(self) -> None:
        self._latest: weakref.ref[Any] | None = None  # the task that last called add_caller()
        self._tasks: weakref.WeakSet[Any] = weakref.WeakSet()
        self._rolled_back: weakref.WeakSet[Any] = weakref.WeakSet()
        self._committed: weakref.WeakSet[Any] = weakref.WeakSet()

    def has_just_added(self, task: Any) -> bool:
        return self._latest is not None and self._latest() is task

    def add_caller(self) -> None:
        task = current_task()
        self._latest = weakref.ref(task)
        if task not in self._tasks:
            self._tasks.add(task)
            kept = (write for write in _writes.get() if write.writers() is not None)
            _writes.set((*kept, _Write(self._latest, weakref.ref(self._tasks))))

    def record_end(self, has_committed: bool) -> None:
        """The caller also acts for a writer that has started it since, as with wait_for."""
        own = {write.task() for write in _writes.get() if write.writers() is self._tasks}
        others = (task for task in self._tasks if task not in own)
        if not has_committed and (own or current_task()):
            self._rolled_back.update(others)
        elif own:  # a task without writes of its own means to commit theirs
            self._committed.update(others)
        self._tasks = weakref.WeakSet()
        self._latest = None
        if not has_committed:
            self.forget_rollbacks()

    def check_not_rolled_back(self) -> None:
        if _take_caller(self._rolled_back):
            raise ProgrammingError("cannot commit: another asyncio task has rolled back earlier "
                                   f"writes of this task on their shared connection; {_ADVICE}")

    def check_not_committed(self) -> None:
        if _take_caller(self._committed):
            raise ProgrammingError("the rollback is incomplete: another asyncio task has committed "
                                   f"earlier writes of this task together with its own; {_ADVICE}")

    def forget_commits(self) -> None:
        _take_caller(self._committed)

    def forget_rollbacks(self) -> None:
        _take_caller(self._rolled_back)


def _calling_task() -> Any:
    """A thread of asyncio.to_thread acts for its task."""
    writes = _writes.get()
    return current_task() or (writes[-1].task() if writes else None)


def _take_caller(tasks: weakref.WeakSet[Any]) -> bool:
    if not tasks or (task := _calling_task()) not in tasks:
        return False
    tasks.remove(task)
    return True
