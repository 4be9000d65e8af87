# SPDX-License-Identifier: Apache-2.0
"""A call of an async connection, and the way back from its thread to the event loop."""

import asyncio
import contextlib
import contextvars
import os
import weakref
from collections import deque
from collections.abc import Callable
from typing import Any

from . import _warnings
from ._connection import Connection
from ._open_reads import ReadMark
from ._readers import Lease
from ._scopes import Place, Scope


class Job:
    """Its function receives the job, for `connection` and `lease`."""

    __slots__ = (
        "function", "place", "is_read", "lease", "is_bound", "opens", "closes", "is_last",
        "must_run", "context", "warnings", "result", "error", "outbox", "future", "connection",
        "line", "number", "queued_at", "is_cancelled", "is_running", "is_delayed", "waits_for_lock",
        "is_done", "read_mark",
    )
    future: asyncio.Future[None]
    connection: Connection
    line: "deque[Job] | None"  # where it waits
    number: int
    queued_at: float

    def __init__(
        self, function: Callable[["Job"], Any], place: Place | None = None, is_read: bool = False
    ) -> None:
        self.function = function
        self.place = place
        self.is_read = is_read  # it may be one: a reader refuses it otherwise
        self.lease: Lease | None = None
        self.is_bound = False  # to its lease, or without one to the main connection
        self.read_mark: ReadMark | None = None  # of its caller's oldest unfinished iterator
        self.opens: Scope | None = None
        self.closes: Scope | None = None
        self.is_last = False  # it closes the connection, after the reads before it
        self.must_run = False  # even if it is cancelled
        self.context = contextvars.copy_context()
        self.warnings = _warnings.defer(self.context)
        self.result: Any = None
        self.error: BaseException | None = None
        self.outbox: Outbox | None = None  # unless a task awaits it
        self.is_cancelled = self.is_running = self.is_delayed = self.waits_for_lock = False
        self.is_done = False


class Outbox:
    """The ended jobs of an event loop. Unlike call_soon_threadsafe, it wakes that once for many."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._jobs: deque[Job] = deque()
        self._is_signalled = False
        self._loop = loop if os.name == "nt" else None  # there no loop can watch a pipe
        if self._loop:
            return
        self._reading_end, self._writing_end = ends = os.pipe()
        for end in ends:
            weakref.finalize(self, os.close, end).atexit = False
        contextvars.Context().run(loop.add_reader, self._reading_end, self._wake_tasks)

    def put(self, job: Job) -> None:
        self._jobs.append(job)
        if self._is_signalled:
            return
        self._is_signalled = True
        if self._loop:
            with contextlib.suppress(RuntimeError):  # the loop has closed
                self._loop.call_soon_threadsafe(self._wake_tasks, context=contextvars.Context())
        else:
            os.write(self._writing_end, b"\0")

    def _wake_tasks(self) -> None:
        if not self._loop:
            os.read(self._reading_end, 256)
        self._is_signalled = False
        for _ in range(len(self._jobs)):
            job = self._jobs.popleft()
            job.is_done = True
            if not job.future.done():
                job.future.set_result(None)


_outboxes: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, weakref.ref[Outbox]]
_outboxes = weakref.WeakKeyDictionary()


def outbox_of(loop: asyncio.AbstractEventLoop) -> Outbox:
    """The loop keeps its outbox until it closes."""
    known = _outboxes.get(loop)
    outbox = (known() if known else None) or Outbox(loop)
    _outboxes[loop] = weakref.ref(outbox)
    return outbox
