# SPDX-License-Identifier: Apache-2.0
"""Decides when each call of an async connection starts, and in which thread.

Calls start in their order, one at a time: reads on readers, and all others on the main connection.
A call stops holding up the line when it reports a delay: a read that has its snapshot and much work
left, or a call on the main connection that waits for a lock. An open transaction holds up the
calls of other tasks, except for reads.

The thread that ends a call starts the next one, so a busy event loop does not slow the line.
"""

import bisect
import threading
import time
import weakref
from collections import deque
from collections.abc import Callable
from functools import partial
from queue import SimpleQueue
from typing import Any

from . import _native
from ._connection import Connection
from ._constants import SQLITE_BUSY
from ._errors import ProgrammingError, make_error
from ._jobs import Job
from ._readers import NEEDS_MAIN, Readers
from ._scopes import Scope

Inbox = SimpleQueue[tuple[Callable[..., None], Job] | None]


def _serve(inbox: Inbox) -> None:
    while work := inbox.get():
        work[0](work[1], inbox)
        del work  # an idle thread must not keep the connection alive


def _stop_threads(inboxes: list[Inbox]) -> None:
    for inbox in inboxes:
        inbox.put(None)


def _insert(line: deque[Job], job: Job) -> None:
    job.line = line
    if line and line[-1].number > job.number:
        bisect.insort(line, job, key=lambda other: other.number)
    else:
        line.append(job)


class Scheduler:
    """One lock protects the lines, the scopes and the state of all jobs."""

    def __init__(self, reads_max: int, is_shared: bool) -> None:
        self.root = self.holder = Scope()  # the holder is the innermost open scope
        self.main: Any = None  # until the first job has opened it
        self.readers: Readers | None = None
        self.is_closed = False
        self._is_shared = is_shared
        self._reads_max = reads_max
        self._lock = threading.Lock()
        self._count = 0
        self._reads: deque[Job] = deque()
        self._fetches: deque[Job] = deque()  # of open iterators, which have their snapshots
        self._reading: set[Job] = set()
        self._leading: Job | None = None  # the running read that holds up the line
        self._on_main: Job | None = None
        self._inboxes: list[Inbox] = []
        self._idle: list[Inbox] = []
        self._stop_threads = weakref.finalize(self, _stop_threads, self._inboxes)
        self._stop_threads.atexit = False
        self._main_inbox = self._start_thread()

    def _start_thread(self) -> Inbox:
        inbox: Inbox = SimpleQueue()
        threading.Thread(target=_serve, args=[inbox], name="sdb", daemon=True).start()
        self._inboxes.append(inbox)
        return inbox

    # ---- for the event loop ----

    def submit(self, job: Job) -> None:
        with self._lock:
            self._enqueue(job)
            self._advance()

    def cancel(self, job: Job) -> bool:
        """Return whether the job has started, so that the caller has to wait for its end."""
        with self._lock:
            job.is_cancelled = True
            if job.is_running:
                job.connection._set_cancelled(True)
            if job.line is None:
                return self.main is not None  # opening cannot be interrupted
            if not job.must_run:
                job.line.remove(job)
                self._advance()
            return False

    def expire(self, scope: Scope, timeout: float) -> float | None:
        """Fail the calls that a scope has kept waiting. Return the time until the next check."""
        with self._lock:
            if scope.has_ended or not scope.parent:
                return None
            if self._on_main and self._on_main.closes is scope:
                return None  # a commit's wait for a lock has its own timeout
            waiting = [job for job in scope.parent.line if not job.must_run]
            for job in sorted(waiting, key=lambda job: job.queued_at):
                if (remaining := job.queued_at + timeout - time.monotonic()) > 0:
                    return remaining
                assert job.line
                job.line.remove(job)
                self._fail(job, make_error(SQLITE_BUSY, b"database is locked: another task has a "
                                           b"transaction open on this connection"))
            return timeout

    # ---- under the lock ----

    def _fail(self, job: Job, error: BaseException) -> None:
        job.line, job.error = None, error
        if job.outbox:
            job.outbox.put(job)

    def _enqueue(self, job: Job) -> None:
        scope = job.place.open_scope() if job.place else self.root
        self._count = job.number = self._count + 1
        if self.is_closed:
            self._fail(job, ProgrammingError("Cannot operate on a closed database."))
        elif job.lease:
            job.line = self._fetches
            job.line.append(job)
        elif job.is_read and not job.is_bound and self.readers and scope is self.root:
            job.line = self._reads
            job.line.append(job)
        else:
            self._enqueue_on_main(job, scope)

    def _enqueue_on_main(self, job: Job, scope: Scope) -> None:
        is_harmless = job.opens or job.must_run or job.is_last or job.is_bound
        if job.place and job.place.is_refused() and not is_harmless:
            self._fail(job, ProgrammingError(
                "this task was started in a transaction that has been rolled back: write in a "
                "transaction of its own, or within outside_transaction()"))
            return
        job.queued_at = time.monotonic()
        _insert(scope.line, job)

    def _advance(self) -> None:
        line, running = self.holder.line, self._on_main
        if line and not running and not self._follows_reads(line[0]):
            job = self._on_main = line.popleft()
            job.line = None
            self.holder.has_written |= not job.is_read
            if job.opens:
                job.opens.parent, self.holder = self.holder, job.opens
            self._main_inbox.put((self._run_on_main, job))
        if self._leading:
            return
        reads, fetches = self._reads, self._fetches
        if (reads and len(self._reading) < self._reads_max
                and not (fetches and fetches[0].number < reads[0].number)
                and not self._follows_writes(reads[0])):
            self._start_read(reads.popleft())
        elif fetches:
            self._start_read(fetches.popleft())

    def _follows_writes(self, read: Job) -> bool:
        """Return whether a read has to wait for an earlier write."""
        running, line = self._on_main, self.root.line
        if self.holder is not self.root or (running and running.waits_for_lock):
            return False
        if running and not running.is_delayed and running.number < read.number:
            return True
        return bool(line) and line[0].number < read.number

    def _follows_reads(self, job: Job) -> bool:
        """Return whether a call for the main connection has to wait for an earlier read."""
        if self.holder is not self.root:
            return False
        if job.is_last and (self._reading or self._fetches):
            return True
        if self._leading and self._leading.number < job.number:
            return True
        return bool(self._reads) and self._reads[0].number < job.number

    def _start_read(self, job: Job) -> None:
        try:
            inbox = self._idle.pop() if self._idle else self._start_thread()
        except RuntimeError as error:
            self._fail(job, error)
            self._advance()
            return
        job.line, self._leading = None, job
        self._reading.add(job)
        inbox.put((self._run_read, job))

    def _requeue(self, line: deque[Job]) -> None:
        while line:
            self._enqueue(line.popleft())

    def _end_scope(self) -> None:
        scope = self.holder
        assert scope.parent
        scope.has_ended, self.holder = True, scope.parent
        self._requeue(scope.line)

    # ---- in the threads ----

    def _note_delay(self, job: Job, waits_for_lock: int) -> None:
        with self._lock:
            job.is_delayed, job.waits_for_lock = True, bool(waits_for_lock)
            if self._leading is job:
                self._leading = None
            self._advance()

    def _run(self, job: Job, connection: Connection) -> None:
        job.connection, job.is_running = connection, True  # before is_cancelled is read
        connection._watch_delays(partial(self._note_delay, job), job.is_read)
        try:
            if job.is_cancelled and not (job.must_run or job.is_last):
                raise InterruptedError
            job.result = job.context.run(job.function, job)
        except StopIteration as error:  # which a coroutine cannot raise
            raise RuntimeError("the function raised StopIteration") from error
        finally:
            connection._watch_delays(None, False)
            with self._lock:
                job.is_running = False
                connection._set_cancelled(False)

    def _run_with_mark(self, job: Job, main: Connection) -> None:
        if not job.read_mark:
            return self._run(job, main)
        _native.set_read_mark(main, *job.read_mark)
        try:
            return self._run(job, main)
        finally:
            _native.set_read_mark(main)

    def _run_read(self, job: Job, inbox: Inbox) -> None:
        assert self.readers
        needs_main = False
        try:
            job.lease = job.lease or self.readers.lease()
            with job.lease.connection.lock:
                job.lease.connection.text_factory = self.readers.text_factory
                self._run(job, job.lease.connection)
        except BaseException as error:
            job.error = error
            needs_main = not job.is_bound and getattr(error, "sqlite_errorcode", 0) == NEEDS_MAIN
        job.lease = None
        with self._lock:
            self._reading.remove(job)
            self._idle.append(inbox)
            if self._leading is job:
                self._leading = None
            if needs_main := needs_main and not (job.is_cancelled or self.is_closed):
                job.error, job.is_delayed, job.waits_for_lock = None, False, False
                job.warnings.clear()
                self._enqueue_on_main(job, self.root)
            self._advance()
        if job.outbox and not needs_main:
            job.outbox.put(job)

    def _run_on_main(self, job: Job, inbox: Inbox) -> None:
        try:
            try:
                if self.main is None:
                    self._open(job)
                else:
                    self._run_with_mark(job, self.main)
            finally:
                self._after_call()
        except BaseException as error:
            job.error = error
        with self._lock:
            self._on_main = None
            if job.is_last or self.main is None:
                self._shut_down()
            elif job.closes is self.holder or (job.opens and job.error):
                self._end_scope()
            self._advance()
        if job.outbox:
            job.outbox.put(job)

    def _open(self, job: Job) -> None:
        self.main = job.context.run(job.function, job)
        if not self._reads_max or type(self.main) is not Connection:  # a subclass may change calls
            return
        self.readers = Readers(self.main)

    def _after_call(self) -> None:
        if self.main is None or not self._is_shared:
            return
        if not self.main._is_usable:
            if self.readers:
                self.readers.close()
            return
        is_left_open = self.holder is self.root and self.main.in_transaction
        if is_left_open:
            self.main._end("ROLLBACK")
        _native.publish_settings(self.main)
        if self.readers:
            self.readers.text_factory = self.main.text_factory
        if is_left_open:
            raise ProgrammingError("other tasks would share the transaction that this call left "
                                   "open, so it was rolled back: use `async with db.transaction()`")

    def _shut_down(self) -> None:
        self.is_closed = True
        while self.holder is not self.root:
            self._end_scope()
        self._requeue(self.root.line)
        self._requeue(self._reads)
        self._requeue(self._fetches)
        self._stop_threads()
