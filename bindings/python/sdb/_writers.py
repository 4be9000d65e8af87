# SPDX-License-Identifier: Apache-2.0
"""The asyncio tasks that share an implicit transaction.

As in sqlite3, any task may write in it and end it. A task is told at its own commit() or
rollback() if another one has meanwhile done the opposite to its writes.
"""

import weakref
from contextvars import ContextVar
from typing import Any

from ._errors import ProgrammingError
from ._tasks import current_task

_ADVICE = "use sdb.asyncio, or a connection for each task"
_last_writer: ContextVar[weakref.ref[Any] | None] = ContextVar("sdb_last_writer", default=None)


class Writers:
    """The tasks that have written in the open transaction, and those that have yet to be told."""

    def __init__(self) -> None:
        self._latest: weakref.ref[Any] | None = None  # the task that last called add_caller()
        self._tasks: weakref.WeakSet[Any] = weakref.WeakSet()
        self._rolled_back: weakref.WeakSet[Any] = weakref.WeakSet()
        self._committed: weakref.WeakSet[Any] = weakref.WeakSet()

    def has_just_added(self, task: Any) -> bool:
        return self._latest is not None and self._latest() is task

    def _caller(self) -> Any:
        """A task or thread that a writer starts, as with wait_for, acts for that writer."""
        reference = _last_writer.get()
        inherited = reference() if reference else None
        return inherited if inherited in self._tasks else current_task()

    def add_caller(self) -> None:
        self._latest = weakref.ref(current_task())
        if (task := self._caller()) and task not in self._tasks:
            self._tasks.add(task)
            _last_writer.set(weakref.ref(task))

    def record_end(self, has_committed: bool) -> None:
        caller = self._caller()
        others = (task for task in self._tasks if task is not caller)
        if caller and not has_committed:
            self._rolled_back.update(others)
        elif caller in self._tasks:  # a task without writes of its own means to commit theirs
            self._committed.update(others)
        self._tasks.clear()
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


def _take_caller(tasks: weakref.WeakSet[Any]) -> bool:
    if not tasks or (task := current_task()) not in tasks:
        return False
    tasks.remove(task)
    return True
