# SPDX-License-Identifier: Apache-2.0
"""Scheduled jobs: defining, listing and controlling them. _job_runner.py runs them."""

import builtins
import json
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _services
from ._errors import OperationalError
from ._values import Duration, milliseconds

if TYPE_CHECKING:
    from ._connection import Connection
    from ._job_runner import JobCall, JobRunner

_INFO = ("SELECT name, state, kind, target, payload, next_ms, last_ms, successes, failures, error "
         "FROM job_list")


class JobInfo(NamedTuple):
    """A job. `target` is its SQL, callback or queue, and `error` is that of its last attempt."""

    name: str
    state: str
    kind: str
    target: str
    payload: str
    next_run: datetime | None
    last_run: datetime | None
    successes: int
    failures: int
    error: str


class JobAttempt(NamedTuple):
    """An entry of a job's history."""

    scheduled: datetime
    started: datetime
    ended: datetime
    attempt: int
    outcome: str
    message: str


def time_of(unix_ms: int) -> datetime:
    return datetime.fromtimestamp(unix_ms / 1000, UTC)


def _text(value: bytes | None) -> str:
    return value.decode(errors="replace") if value else ""


def _duration(name: str, value: Duration | None) -> str | None:
    try:
        return None if value is None else f"{milliseconds(value)}ms"
    except TypeError:
        raise TypeError(f"{name} must be seconds or a timedelta, got {value!r}") from None


def _time(name: str, value: datetime | None) -> int | None:
    if value is None:
        return None
    if not isinstance(value, datetime):
        raise TypeError(f"{name} must be a datetime, got {value!r}")
    if value.utcoffset() is None:
        raise ValueError(f"{name} must have a time zone, such as datetime.UTC")
    return round(value.timestamp() * 1000)


def _info(row: Any) -> JobInfo:
    name, state, kind, target, payload = map(_text, row[:5])
    next_run, last_run = (time_of(ms) if ms else None for ms in row[5:7])
    return JobInfo(name, state, kind, target, payload, next_run, last_run, row[7], row[8],
                   _text(row[9]))


class Jobs:
    """The database's jobs, from Connection.jobs. Outside a transaction, each method commits."""

    def __init__(self, connection: "Connection") -> None:
        self._connection = connection

    def schedule(
        self, name: str, *, sql: str | None = None, callback: str | None = None,
        queue: str | None = None, payload: object = None, delay: Duration | None = None,
        at: datetime | None = None, every: Duration | None = None, cron: str | None = None,
        time_zone: str | None = None, until: datetime | None = None,
        timeout: Duration | None = None, max_attempts: int | None = None,
        retry: Duration | None = None, max_retry: Duration | None = None,
        misfire: str | None = None, grace: Duration | None = None,
        retention: Duration | None = None,
    ) -> datetime | None:
        """Create or replace a job, and return the time of its next run, if it has one.

        Give one of `sql`, `callback` and `queue`. Without a schedule, the job is due now.
        A payload other than a string is stored as JSON.
        """
        if [sql, callback, queue].count(None) != 2:
            raise TypeError("a job needs exactly one of sql, callback and queue")
        if not isinstance(callback, str | None):
            raise TypeError(f"callback must be a name that start() is given, got {callback!r}")
        if all(value is None for value in (delay, at, every, cron)):
            delay = 0
        if not isinstance(payload, str | None):
            payload = json.dumps(payload, allow_nan=False)
        durations = {"every": every, "timeout": timeout, "retry": retry, "max_retry": max_retry,
                     "grace": grace, "retention": retention}
        definition = _services.options(
            sql=sql, callback=callback, queue=queue, payload=payload, at=_time("at", at),
            cron=cron, time_zone=time_zone, until=_time("until", until), misfire=misfire,
            max_attempts=max_attempts, **{"in": _duration("delay", delay)},
            **{key: _duration(key, value) for key, value in durations.items()},
        )
        next_ms = self._change("job_schedule(?, ?)", name, definition)
        return time_of(next_ms) if next_ms else None

    def _change(self, call: str, *arguments: str) -> Any:
        return _services.write(self._connection, f"SELECT {call}", *arguments)[0][0]

    def delete(self, name: str) -> bool:
        """Delete a job and its history, and return whether it existed."""
        return bool(self._change("job_delete(?)", name))

    def pause(self, name: str) -> None:
        """Start no attempt until resume() or run_now()."""
        self._change("job_pause(?)", name)

    def resume(self, name: str) -> None:
        """End a pause. A recurring job continues with its first occurrence in the future."""
        self._change("job_resume(?)", name)

    def run_now(self, name: str) -> None:
        """Make a waiting retry or one-off job due. Any other job gets one extra occurrence."""
        self._change("job_run_now(?)", name)

    def get(self, name: str) -> JobInfo | None:
        """Describe a job, or return None."""
        try:
            return _info(_services.read(self._connection, _INFO + "(?)", name)[0])
        except OperationalError as error:
            if not str(error).startswith("no such job"):
                raise
        return None

    def list(self) -> builtins.list[JobInfo]:
        """Describe all jobs, in the order of their names."""
        return [_info(row) for row in _services.read(self._connection, _INFO + "()")]

    def history(self, name: str) -> builtins.list[JobAttempt]:
        """Return the last 100 attempts of a job, newest first."""
        rows = _services.read(
            self._connection, "SELECT scheduled_ms, started_ms, ended_ms, attempt, outcome, "
            "message FROM job_history(?)", name)
        return [JobAttempt(time_of(row[0]), time_of(row[1]), time_of(row[2]), row[3],
                           _text(row[4]), _text(row[5])) for row in rows]

    def start(
        self, callbacks: "Mapping[str, Callable[[JobCall], object]] | None" = None, *,
        concurrency: int = 1,
    ) -> "JobRunner":
        """Run SQL jobs, queue jobs and those of `callbacks` in background threads."""
        from ._job_runner import JobRunner  # it imports Connection

        return JobRunner(self._connection, callbacks, concurrency)

    def work(self, callbacks: "Mapping[str, Callable[[JobCall], object]] | None" = None) -> None:
        """Run such jobs until none is due."""
        from ._job_runner import JobRunner

        with JobRunner(self._connection, callbacks, 1, ends_when_idle=True) as runner:
            runner.wait()
