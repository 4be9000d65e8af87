# SPDX-License-Identifier: Apache-2.0
"""Runs scheduled jobs in background threads, and stops those at an exit or at SIGTERM.

Each thread has two connections of its own: one for the scheduler and SQL jobs, and one for the
program's functions. Threads coordinate through the database, as processes do.
"""

import atexit
import os
import signal
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, Self, TypeAlias

from . import _native, _tasks
from ._archive import flush_archives
from ._connection import Connection
from ._constants import SQLITE_BUSY
from ._errors import Error, OperationalError, ProgrammingError
from ._job_call import Attempt, JobCall as JobCall, Leased, Outcome
from ._values import check_range

if TYPE_CHECKING:
    from logging import Logger

# Runs an async function to its end on the program's event loop (_async_jobs.py).
AwaitCall: TypeAlias = Callable[[Callable[[Any], Any], Leased], Outcome]

_WAIT_MS = 100  # how long an idle thread takes to notice a stop
_IDLE_MS = 2  # a job without a delay is due in the next millisecond
_ERROR_PAUSE = 1.0
_CONCURRENCY_MAX = 64

_running: set["JobRunner"] = set()


def _log() -> "Logger":
    import logging  # it is slow to import

    return logging.getLogger("sdb.jobs")


class _Clone(Connection):
    def __init__(self, original: Connection) -> None:
        self._init_state()
        _native.connection_clone(self, original)
        self.row_factory, self.text_factory = original.row_factory, str
        self.autocommit = True

    def close(self) -> None:
        raise ProgrammingError("this connection belongs to the job runner")


def _describe(error: BaseException) -> str:
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    return text.replace("\0", " ").encode(errors="replace").decode()


class _JobThread:
    def __init__(self, runner: "JobRunner", names: str) -> None:
        # Python would join any thread but a daemon before atexit can stop it.
        self.thread = threading.Thread(target=self._run, name="sdb-jobs", daemon=True)
        self._runner = runner
        with ExitStack() as cleanup:
            self._engine = _Clone(runner._connection)
            cleanup.callback(Connection.close, self._engine)
            self._handle = _native.job_runner_open(self._engine, names)
            self._db = _Clone(runner._connection)
            cleanup.callback(Connection.close, self._db)
            self.close = cleanup.pop_all().close
        self._db.text_factory = runner._connection.text_factory
        self.deadline: float | None = None  # of the function that is running
        self.has_ended = threading.Event()  # an interrupted join() can take a thread for dead

    def _run(self) -> None:
        runner = self._runner
        try:
            while not runner._must_stop() and self._step_or_pause():
                pass
        except BaseException as error:
            runner._failure = error
            if not runner._ends_when_idle:
                _log().exception("a job runner has stopped")
        finally:
            try:
                self.close()
            finally:
                self.has_ended.set()
                runner._forget_if_ended()

    def _step_or_pause(self) -> bool:
        try:
            return self._step()
        except Error as error:
            if self._runner._ends_when_idle:
                raise
            _log().warning("cannot run a job: %s", error)
            self._runner._stopping.wait(_ERROR_PAUSE)
            return True

    def _step(self) -> bool:
        """Return whether to continue."""
        runner = self._runner
        if not _native.job_runner_wait(self._handle,
                                       _IDLE_MS if runner._ends_when_idle else _WAIT_MS):
            return not runner._ends_when_idle
        self._engine._copy_definitions(runner._connection)
        if runner._must_stop() or not (step := _native.job_runner_step(self._handle)):
            return True
        leased, reports, cause = step
        for report in reports:
            _log().warning("%s", report, exc_info=cause)
        if leased:
            self._run_attempt(leased)
        return True

    def _run_attempt(self, leased: Leased) -> None:
        attempt = Attempt(leased)
        self.deadline = attempt.deadline.timestamp()
        try:
            outcome = self._call(self._runner._callbacks[attempt.callback], leased)
            message = "" if outcome is Outcome.SUCCESS else "the event loop has ended"
        except BaseException as error:
            outcome, message = Outcome.FAILURE, _describe(error)
            _log().exception("job %s failed: %s", attempt.name, message)
        try:
            self._record(attempt, outcome, message)
        finally:
            self.deadline = None

    def _call(self, function: Callable[[Any], Any], leased: Leased) -> Outcome:
        if self._runner._await_call and _tasks.is_async(function):
            return self._runner._await_call(function, leased)
        self._db._copy_definitions(self._runner._connection)
        try:
            _tasks.finished(function(JobCall(leased, self._db)))
            if self._db.in_transaction:
                raise ProgrammingError("the job's function has left a transaction open")
        finally:
            self._db._end("ROLLBACK")
        return Outcome.SUCCESS

    def _record(self, attempt: Attempt, outcome: Outcome, message: str) -> None:
        """An outcome that is not recorded counts as a failure, so this outwaits other writers."""
        while True:
            try:
                _native.job_record(self._engine, attempt._lease, outcome, message)
                return
            except OperationalError as error:
                is_busy = getattr(error, "sqlite_errorcode", 0) & 0xFF == SQLITE_BUSY
                if not is_busy or self._runner._blocks_its_stop():
                    raise
                if time.time() >= attempt.deadline.timestamp():
                    raise
                time.sleep(_WAIT_MS / 1000)


class JobRunner:
    """Runs jobs until stop(), the end of its `with` block, or the close of its connection."""

    def __init__(
        self, connection: Connection, callbacks: Mapping[str, Callable[[Any], Any]] | None,
        concurrency: int, *, ends_when_idle: bool = False, await_call: AwaitCall | None = None,
        is_abandoned: Callable[[], bool] = bool,
    ) -> None:
        if not isinstance(callbacks, Mapping | None):
            raise TypeError(f"callbacks must map names to functions, got {callbacks!r}")
        self._callbacks = dict(callbacks or {})
        for name, function in self._callbacks.items():
            if not isinstance(name, str) or "\n" in name or not callable(function):
                raise TypeError("callbacks must map names to functions, got "
                                f"{name!r}: {function!r}")
            if _tasks.is_async(function) and not await_call:
                raise TypeError(f"the callback {name} is async: start the runner on a connection "
                                "of sdb.asyncio")
        if ends_when_idle and connection.in_transaction:
            raise ProgrammingError("cannot wait for jobs within a transaction")
        self._connection = connection
        self._ends_when_idle, self._await_call = ends_when_idle, await_call
        self._is_abandoned = is_abandoned
        self._stopping = threading.Event()
        self._failure: BaseException | None = None
        self._process = os.getpid()
        names = "".join(name + "\n" for name in self._callbacks)
        count = check_range("concurrency", concurrency, 1, _CONCURRENCY_MAX)
        self._threads: list[_JobThread] = []
        with ExitStack() as cleanup:
            for _ in range(count):
                self._threads.append(_JobThread(self, names))
                cleanup.callback(self._threads[-1].close)
            cleanup.pop_all()
        _log()  # its exit handler must run after this one
        atexit.unregister(_stop_all)
        atexit.register(_stop_all)
        _running.add(self)
        connection._job_runners = (*connection._job_runners, self)
        handle_sigterm()
        try:
            for thread in self._threads:
                thread.thread.start()
        except BaseException:
            for thread in self._threads:
                if not thread.thread.ident:
                    thread.close()
            self._threads = [started for started in self._threads if started.thread.ident]
            self.stop()
            raise

    def _request_stop(self) -> None:
        self._stopping.set()

    def _must_stop(self) -> bool:
        return self._stopping.is_set() or self._is_abandoned()

    def _blocks_its_stop(self) -> bool:
        """Return whether the program may be holding the write lock while it waits for jobs."""
        db = self._connection
        return self._stopping.is_set() and db._is_usable and db.in_transaction

    def _forget_if_ended(self) -> None:
        if all(thread.has_ended.is_set() for thread in self._threads):
            _running.discard(self)

    def wait(self) -> None:
        """Return when the runner has stopped. A process that only runs jobs waits here."""
        for thread in self._others():
            while not thread.has_ended.wait(_WAIT_MS / 1000):
                if self._stopping.is_set() and time.time() > (thread.deadline or float("inf")):
                    _log().warning("a job's function is still running after its timeout")
                    break
        failure, self._failure = self._failure, None
        if failure:
            raise failure

    def _others(self) -> list[_JobThread]:
        """A job that stops its own runner cannot wait, and fork() copies no thread."""
        is_job = any(own.thread is threading.current_thread() for own in self._threads)
        return [] if is_job or self._process != os.getpid() else self._threads

    def stop(self) -> None:
        """Start no more jobs, and wait for those that are running, at most for their timeouts."""
        self._request_stop()
        self.wait()
        _running.discard(self)
        connection = self._connection
        connection._job_runners = tuple(r for r in connection._job_runners if r is not self)
        release_sigterm()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()


# ---- the end of the process ----

def _stop_all() -> None:
    runners = list(_running)
    for runner in runners:
        runner._request_stop()
    for runner in runners:
        runner.stop()


def _stop_and_terminate() -> None:
    with ExitStack() as afterwards:
        afterwards.callback(os.kill, os.getpid(), signal.SIGTERM)
        afterwards.callback(flush_archives)
        _stop_all()


def _on_sigterm(number: int, frame: object) -> None:
    """The main thread goes on meanwhile, since a job may need its event loop or its lock."""
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    threading.Thread(target=_stop_and_terminate, name="sdb-jobs-stop", daemon=False).start()


def _replace_sigterm(old: Any, new: Any) -> None:
    if (threading.current_thread() is threading.main_thread()
            and signal.getsignal(signal.SIGTERM) is old):
        signal.signal(signal.SIGTERM, new)


def handle_sigterm() -> None:
    """Delay the default action, unless the program handles the signal."""
    _replace_sigterm(signal.SIG_DFL, _on_sigterm)


def release_sigterm() -> None:
    if not _running:
        _replace_sigterm(_on_sigterm, signal.SIG_DFL)


def _forget_in_child() -> None:
    _running.clear()
    release_sigterm()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_in_child)
