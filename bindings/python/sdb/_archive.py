# SPDX-License-Identifier: Apache-2.0
"""Continuous archiving to a folder or to S3, and restores. docs/archive.md is the manual."""

import atexit
import dataclasses
import os
import sys
import threading
import warnings
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import NamedTuple, Self

from . import _exit, _native
from ._connection import Path
from ._errors import Error, NotSupportedError, ProgrammingError
from ._values import Duration, check_range, key_text, milliseconds, setting_ms

_EPOCH = datetime.fromtimestamp(0, UTC)
_MILLISECOND = timedelta(milliseconds=1)
_TIMEOUT_MAX_MS = 2**31 - 1


@dataclasses.dataclass(frozen=True, kw_only=True)
class S3Options:
    """How to reach a store. What is None comes from the AWS_* variables and files."""

    endpoint: str | None = dataclasses.field(default=None, repr=False)
    region: str | None = None
    access_key_id: str | None = dataclasses.field(default=None, repr=False)
    secret_access_key: str | None = dataclasses.field(default=None, repr=False)
    session_token: str | None = dataclasses.field(default=None, repr=False)
    profile: str | None = None
    ca_bundle: str | None = None


class ArchiveStatus(NamedTuple):
    """The state of an archive. A standby has the figures of the process that is the writer."""

    role: str  # "writer", "standby" or "fenced"
    error: str | None  # why archiving is failing now
    has_gap: bool  # the writer found commits that were made without the archive
    commit: int  # the last one that is archived
    commit_time: datetime | None
    lag: float  # at least the age of the oldest commit that waits, in seconds
    backlog_bytes: int
    checkpoint_commit: int
    checkpoint_time: datetime | None
    error_count: int


class RestoreResult(NamedTuple):
    """`ends_early`: the archive ends before the target time, or `partial` has left commits out."""

    commit: int
    time: datetime
    ends_early: bool


class ArchiveGeneration(NamedTuple):
    """The commits that can be restored from one checkpoint."""

    first_commit: int
    first_time: datetime
    last_commit: int
    last_time: datetime
    missing_objects: int
    starts_history: bool


def _time(ms: int) -> datetime:
    return _EPOCH + ms * _MILLISECOND


def _url(location: Path) -> bytes:
    if not hasattr(_native, "archive_open"):
        raise NotSupportedError("this package was built without the feature 'archive'")
    name = os.fsencode(location)
    if not name:
        raise ValueError("the archive's location is empty")
    return name.rstrip(b"/") if b"://" in name else b"file://" + os.path.abspath(name)


def _s3_fields(s3: S3Options | None) -> tuple[str | None, ...]:
    if not isinstance(s3, S3Options | None):
        raise TypeError(f"s3 must be an sdb.S3Options, got a {type(s3).__name__}")
    return dataclasses.astuple(s3 or S3Options())


def timeout_ms(timeout: Duration) -> int:
    return min(milliseconds(timeout), _TIMEOUT_MAX_MS)


class Archive:
    """The archive of a database, from open_archive(). Any thread may use it."""

    def __init__(self, hold: object, close_timeout: Duration) -> None:
        self._hold: object = hold
        self._close_timeout = close_timeout
        self._pid = os.getpid()
        self._closing = threading.RLock()
        _open_archives.add(self)

    def _held(self) -> object:
        hold = self._hold
        if hold is None:
            raise ProgrammingError("the archive is closed")
        if self._pid != os.getpid():
            raise ProgrammingError("an archive that was opened before fork() cannot be used in "
                                   "the child process: open it again")
        return hold

    def flush(self, timeout: Duration = 10.0) -> None:
        """Wait until all commits so far, of all processes, can be restored from the archive."""
        _native.archive_flush(self._held(), timeout_ms(timeout))

    def checkpoint(self) -> None:
        """Archive a copy of the database now, and delete what has expired. Only the writer can."""
        _native.archive_checkpoint(self._held())

    def status(self) -> ArchiveStatus:
        """Return the state of the archive, without waiting."""
        (role, error, has_gap, commit, commit_ms, lag_ms, backlog, checkpoint, checkpoint_ms,
         errors) = _native.archive_status(self._held())
        return ArchiveStatus(
            role, error.decode(errors="replace") or None, bool(has_gap), commit,
            _time(commit_ms) if commit_ms else None, lag_ms / 1000, backlog, checkpoint,
            _time(checkpoint_ms) if checkpoint_ms else None, errors)

    def close(self) -> None:
        """Flush, and close even if that fails. Archiving ends with the last connection."""
        if self._pid != os.getpid():
            self._hold = None
            _open_archives.discard(self)
            return
        with self._closing:
            hold, self._hold = self._hold, None
            try:
                if hold is not None:
                    _native.archive_flush(hold, timeout_ms(self._close_timeout))
            finally:
                del hold  # a traceback would keep the file open
                _open_archives.discard(self)

    def _flush_unless_closed(self) -> None:
        """Also waits for a close() in another thread."""
        if self._pid == os.getpid():
            with self._closing:
                if self._hold is not None:
                    self.flush(self._close_timeout)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


# Archiving does not depend on the program keeping a reference.
_open_archives: set[Archive] = set()


def _end_all(end: Callable[[Archive], None]) -> None:
    for archive in list(_open_archives):
        try:
            end(archive)
        except Error as error:
            print(f"sdb: the last commits are not archived: {error}", file=sys.stderr, flush=True)


def flush_archives() -> None:
    """For an end by a signal, which skips atexit. They stay open, as other threads still run."""
    _end_all(Archive._flush_unless_closed)


atexit.register(_end_all, Archive.close)


def open_archive(
    database: Path, location: Path, *, key: str | bytes | None = None,
    s3: S3Options | None = None, replace: bool = False, interval: Duration | None = None,
    checkpoint_interval: Duration | None = None, retention: Duration | None = None,
    backlog_bytes: int | None = None, close_timeout: Duration = 10.0,
) -> Archive:
    """Archive every commit to a database file in a folder, or at "s3://BUCKET/PREFIX".

    Call it once in each process, before connect(). One process ships the commits of all, and
    another takes over when it ends. `key` is that of connect().
    `replace` continues the archive with this file, although it is not the archive's newest state.
    `interval` is the time between uploads, and `checkpoint_interval` between whole copies.
    Every moment of the last `retention` stays restorable.
    Commits fail while more than `backlog_bytes` of log cannot be uploaded.
    """
    url = _url(location)
    archive = Archive(_native.archive_open(
        os.fsencode(database), url, _s3_fields(s3), "" if key is None else key_text(key), replace,
        min(setting_ms(interval), _TIMEOUT_MAX_MS), max(timeout_ms(close_timeout), 1),
        setting_ms(checkpoint_interval), setting_ms(retention),
        0 if backlog_bytes is None else check_range("backlog_bytes", backlog_bytes, 1),
    ), close_timeout)
    if _exit.is_worker():
        from multiprocessing.util import Finalize
        Finalize(None, flush_archives, exitpriority=0)
    status = archive.status()
    try:
        if status.has_gap and status.role == "writer":
            warnings.warn(f"{os.fsdecode(database)} was changed without its archive, which now has "
                          "those changes, but cannot restore a moment among them", RuntimeWarning,
                          stacklevel=2)
    except RuntimeWarning:
        archive.close()
        raise
    return archive


def restore_archive(
    location: Path, database: Path, *, until: datetime | int | None = None,
    key: str | bytes | None = None, s3: S3Options | None = None, partial: bool = False,
    progress: Callable[[int, int], object] | None = None,
) -> RestoreResult:
    """Create the file `database` from an archive, which may be in use.

    `until` is the last commit's number, or a time with a time zone. The default is the newest.
    `partial` stops before missing commits, instead of failing.
    `progress` gets the work done and the total of each phase. If it raises, no file is created.
    """
    until_commit = until_ms = 0
    if isinstance(until, datetime):
        if until.utcoffset() is None or until < _EPOCH + _MILLISECOND:
            raise ValueError(f"until must have a time zone and be after 1970, got {until}")
        until_ms = (until - _EPOCH) // _MILLISECOND
    elif until is not None:
        until_commit = check_range("until", until, 1)
    url = _url(location)
    commit, ms, ends_early = _native.archive_restore(
        url, os.fsencode(database), _s3_fields(s3), "" if key is None else key_text(key),
        until_commit, until_ms, partial, progress)
    return RestoreResult(commit, _time(ms), bool(ends_early))


def forget_archive(database: Path, *, key: str | bytes | None = None) -> None:
    """Let a closed database file take commits without the archive that it remembers.

    A copy of an archived database needs this before its first write. The archive is not changed.
    """
    _native.archive_forget(os.fsencode(database), "" if key is None else key_text(key))


def list_archive(location: Path, *, s3: S3Options | None = None) -> list[ArchiveGeneration]:
    """Return the commits and times that an archive can restore, oldest first."""
    url = _url(location)
    return [
        ArchiveGeneration(first, _time(first_ms), last, _time(last_ms), missing, bool(starts))
        for first, first_ms, last, last_ms, missing, starts
        in _native.archive_list(url, _s3_fields(s3))
    ]
