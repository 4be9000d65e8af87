# SPDX-License-Identifier: Apache-2.0
"""Tells which unfinished queries on readers a task's writes may rest on.

The main connection of an async connection does not see the cursors of its readers. So the context
carries them, also into the tasks that it starts, and each call takes the mark of the oldest one
to the main connection (read_mark.h). The writes of other tasks are not affected.
"""

import weakref
from contextvars import ContextVar
from typing import Protocol

ReadMark = tuple[int, int]


class Query(Protocol):
    @property
    def _worker(self) -> object: ...

    def _open_mark(self) -> ReadMark | None:
        """Return its mark while it has rows left."""


_queries: ContextVar[tuple["weakref.ref[Query]", ...]] = ContextVar("sdb_queries", default=())


def remember(query: Query) -> None:
    """Note a query that the calling task has just begun."""
    if query._open_mark():
        older = (ref for ref in _queries.get()
                 if (other := ref()) and other is not query and other._open_mark())
        _queries.set((*older, weakref.ref(query)))


def oldest_mark(worker: object) -> ReadMark | None:
    for ref in _queries.get():
        query = ref()
        if query and query._worker is worker and (mark := query._open_mark()):
            return mark
    return None
