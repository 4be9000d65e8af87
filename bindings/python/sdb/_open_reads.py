# SPDX-License-Identifier: Apache-2.0
"""Tracks the unfinished iterators that the writes of an async connection may rest on.

The main connection does not see an iterator that is open on a reader, or that has read ahead to
its end. So each call takes the mark of the oldest one to it (read_mark.h).

Tasks pass cursors and rows to each other, so a *family* shares one set of iterators. It consists
of a task that has made a call, and of all that descend from it afterwards. The requests of an ASGI
server do not descend from the task that has opened the connection, so each is a family.
"""

from contextvars import ContextVar
from typing import Protocol
from weakref import WeakSet

ReadMark = tuple[int, int]  # the count of commits, and the number of the last one


class Read(Protocol):
    @property
    def _worker(self) -> object: ...

    def _open_mark(self) -> ReadMark | None:
        """Return its mark while it is unfinished."""


_family: ContextVar[WeakSet[Read] | None] = ContextVar("sdb_open_reads", default=None)


def of_caller() -> WeakSet[Read]:
    """Return the iterators that have returned an item to the family, which this may begin."""
    reads = _family.get()
    if reads is None:
        reads = WeakSet[Read]()
        _family.set(reads)
    return reads


def oldest_mark(worker: object) -> ReadMark | None:
    reads = of_caller()
    if not reads:
        return None
    marks = []
    for read in list(reads):
        if not (mark := read._open_mark()):
            reads.discard(read)
        elif read._worker is worker:
            marks.append(mark)
    return min(marks, key=lambda mark: mark[1]) if marks else None
