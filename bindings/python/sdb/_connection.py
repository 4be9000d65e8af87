# SPDX-License-Identifier: Apache-2.0
"""Connections, and the transactions that all models share."""

import os
import re
import time
import weakref
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Literal, TypeAlias, TypeVar, overload

from . import _cypher, _ddl, _errors, _frame_names, _frames, _native, _provisional, _removed
from . import _exit, _services, _storage, _tasks
from ._blob import Blob
from ._assignable import Assignable
from ._bucket import Bucket
from ._changes import ChangeStream
from ._collection import Collection
from ._cypher import CypherResult
from ._definitions import Defining
from ._job_table import Jobs
from ._keyspace import Keyspace
from ._queue import Queue
from ._retries import Retries
from ._snapshot import BackupResult, Snapshot, SnapshotInfo
from ._tasks import Block, synchronous
from ._topic import Topic
from ._turns import Turns
from ._values import Duration, check_range, key_text, milliseconds, setting_ms
from ._writers import Writers

LEGACY_TRANSACTION_CONTROL = -1

T = TypeVar("T")
C = TypeVar("C", bound="Connection")
Path: TypeAlias = str | bytes | os.PathLike[str] | os.PathLike[bytes]


def block_savepoint(depth: int) -> str:
    return f"sdb_block_{depth}"


class Connection(Defining):
    """A connection to a database, from connect()."""

    Warning = _errors.Warning
    Error = _errors.Error
    InterfaceError = _errors.InterfaceError
    DatabaseError = _errors.DatabaseError
    DataError = _errors.DataError
    OperationalError = _errors.OperationalError
    IntegrityError = _errors.IntegrityError
    InternalError = _errors.InternalError
    ProgrammingError = _errors.ProgrammingError
    NotSupportedError = _errors.NotSupportedError

    _isolation_level: str | None = ""
    _autocommit: int = LEGACY_TRANSACTION_CONTROL
    _is_managed = False
    _job_runners: tuple[Any, ...] = ()
    _share = _provisional.before_write
    _provisional: _tasks.Scope | None = None
    _writers: Writers | None = None  # until a task writes

    def __init__(
        self, database: Path, timeout: float = 5.0, detect_types: int = 0,
        isolation_level: str | None = "", check_same_thread: bool = True, factory: object = None,
        cached_statements: int = 128, uri: bool = False, *,
        autocommit: int = LEGACY_TRANSACTION_CONTROL, native_types: bool = True,
        file_access: bool | None = None, key: str | bytes | None = None,
        dialect: str | None = None, backend: str = "auto", no_log: bool = False, mmap_size: int = 0,
        compatibility: object = None,
    ) -> None:
        _removed.check("compatibility", compatibility)
        if not isinstance(mmap_size, int) or not 0 <= mmap_size < 2**63:
            raise ValueError(f"mmap_size must be an integer from 0 to 2**63 - 1, got {mmap_size!r}")
        if backend not in ("auto", "io_uring", "posix"):
            raise ValueError(f"backend must be 'auto', 'io_uring' or 'posix', got {backend!r}")
        if dialect not in (None, "sqlite", "standard"):
            raise ValueError(f"dialect must be 'sqlite' or 'standard', got {dialect!r}")
        self._init_state()
        if not check_same_thread:
            self._turns.allow_threads()
        timeout_ms = int(min(max(timeout, 0) * 1000, 2**31 - 1))
        if _exit.is_worker():
            _native.expect_abrupt_exit()
        self._open(
            os.fsencode(database), uri, timeout_ms, check_same_thread, cached_statements,
            detect_types, native_types, -1 if file_access is None else bool(file_access), backend,
            no_log,
        )
        self.row_factory = None
        self.text_factory = str
        try:
            if key is not None:
                self._unlock(key)
            if mmap_size:
                _services.read(self, f"PRAGMA mmap_size = {mmap_size:d}")
            if dialect is not None and self.dialect != dialect:  # setting it is a write
                _services.read(self, f"PRAGMA dialect = {dialect}")
        except BaseException:
            Connection.close(self)
            raise
        self.isolation_level = isolation_level
        self.autocommit = autocommit

    def _init_state(self) -> None:
        self._scopes: list[_tasks.Scope] = []
        self._turns = Turns()
        self._block_ids: dict[int, object] = {}  # by depth, of the latest block
        self._rolled_back: weakref.WeakSet[_tasks.Membership] = weakref.WeakSet()
        self._variable_frames: dict[str, weakref.ref[_native.Cursor]] = {}

    def _unlock(self, key: str | bytes) -> None:
        super().execute("PRAGMA key = '" + key_text(key).replace("'", "''") + "'").close()
        super().execute("SELECT 1").close()  # this reports a wrong key

    @property
    def dialect(self) -> str:
        """The SQL dialect that is stored in the file: "sqlite" or "standard"."""
        name: bytes = _services.read(self, "PRAGMA dialect")[0][0]
        return name.decode()

    # ---- the transactions of DB-API ----

    @property
    def isolation_level(self) -> str | None:
        """The kind of BEGIN that precedes an INSERT, UPDATE or DELETE; None for no BEGIN."""
        return self._isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        if level is None:
            Connection.commit(self)
        elif not isinstance(level, str):
            raise TypeError("isolation_level must be str or None")
        elif not re.fullmatch("|DEFERRED|IMMEDIATE|EXCLUSIVE", level, re.I | re.A):
            raise ValueError(
                "isolation_level string must be '', 'DEFERRED', 'IMMEDIATE', or 'EXCLUSIVE'"
            )
        self._isolation_level = level and str.upper(level)
        self._update_begin()

    @property
    def autocommit(self) -> int:
        """True, False, or LEGACY_TRANSACTION_CONTROL to follow isolation_level."""
        return self._autocommit

    @autocommit.setter
    def autocommit(self, mode: int) -> None:
        self._check_no_block()
        if mode is True:
            self._end("COMMIT")
        elif mode is not False and mode != LEGACY_TRANSACTION_CONTROL:
            raise ValueError("autocommit must be True, False, or sdb.LEGACY_TRANSACTION_CONTROL")
        self._autocommit = mode
        self._update_begin()
        self._keep_transaction_open()

    def _update_begin(self) -> None:
        if self._autocommit is False:
            self._begin = "BEGIN"
        elif self._autocommit is True or self._isolation_level is None:
            self._begin = None
        else:
            self._begin = f"BEGIN {self._isolation_level}"

    def _keep_transaction_open(self) -> None:
        if not self.in_transaction and self._autocommit is False:
            super().execute("BEGIN")
            self._disown()

    def _check_no_block(self) -> None:
        if self._blocks:
            raise self.ProgrammingError(
                "cannot commit or roll back within transaction(): leave the block, or raise"
            )

    def _finish(self, sql: str, needs_control: bool = True) -> None:
        self._reserve()  # without the overhead of _hold()
        try:
            self._check_no_block()
            if needs_control:
                self._check_control()
            if self._autocommit is not True:
                self._end_shared(sql)
            self._keep_transaction_open()
        finally:
            self._unreserve()

    def _end_shared(self, sql: str) -> None:
        """End a transaction in which several tasks may have written."""
        self._share(True)
        if self._writers and sql == "COMMIT":
            self._check_commit()
        elif self._writers:
            self._writers.forget_rollbacks()
        self._end(sql)

    def _check_commit(self) -> None:
        assert self._writers
        self._writers.check_not_rolled_back()
        self._writers.forget_commits()

    def _record_end(self, has_committed: bool) -> None:
        assert self._writers
        self._writers.record_end(has_committed)

    def _before_script(self) -> None:
        if self._autocommit == LEGACY_TRANSACTION_CONTROL and not self._blocks:
            self._end_shared("COMMIT")

    def commit(self) -> None:
        """Commit the open transaction, if there is one."""
        self._finish("COMMIT", needs_control=False)

    def rollback(self) -> None:
        """Roll back the open transaction, if there is one."""
        owner = self._owner
        if owner and owner.has_failed() and not self._blocks:
            self._end("ROLLBACK")
        self._finish("ROLLBACK")
        # A pool lends a managed connection to unrelated transactions. A scope is still open.
        if (owner and owner is not self._owner and not self._is_managed
                and all(scope.owner is not owner for scope in self._scopes) and owner.leave()):
            self._refuse_tasks_of(owner)
        if self._writers and not self._is_managed:
            self._writers.check_not_committed()

    def __enter__(self: C) -> C:
        self._keep_transaction_open()
        if self._writers:
            self._writers.forget_commits()  # they precede the block
        scope = _tasks.Scope(self._turns.opener)
        if scope.owner and not self._owner:
            self._disown()
        self._scopes.append(scope)
        self._joins_models = True
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: Any) -> None:
        scope = next((s for s in self._scopes[::-1] if s.is_in_calling_generator()
                      or s.covers_caller()), None)
        if scope:
            self._scopes.remove(scope)
        elif self._scopes:  # a generator can leave its block in another task or thread
            scope = self._scopes.pop()
            if self._owner and scope.owner and self._owner.task is scope.owner.task:
                self._disown()
        self._set_managed(self._is_managed)
        if self._provisional:
            with _provisional.exiting(self, scope):
                self._end_block(scope, has_failed=kind is not None)
        else:
            self._end_block(scope, has_failed=kind is not None)
        if kind and scope and scope.was_committed_early:
            _provisional.warn_of_early_commit(details[0] if details else None)

    def _end_block(self, scope: _tasks.Scope | None, has_failed: bool) -> None:
        try:
            if not has_failed:
                self._finish("COMMIT")
        except self.Error:
            has_failed = True
            raise
        finally:
            if has_failed:
                Connection.rollback(self)
                if self._begin and scope and scope.owner and scope.owner.leave():
                    self._refuse_tasks_of(scope.owner)

    def _scope(self) -> _tasks.Scope | None:
        """Return the caller's innermost `with db:`."""
        return next((scope for scope in self._scopes[::-1] if scope.covers_caller()), None)

    def _commit_scope(self) -> _tasks.Scope | None:
        """If `with db:` alone controls the caller's transaction, commit, and return the scope."""
        if self._blocks or self._is_managed or not self._holds_implicit_lock():
            return None
        if self.in_transaction and self._txn_serial >= self._join_until:
            return None  # as in sqlite3, only the end of the block may commit its DML
        self._finish("COMMIT")
        return self._scope()

    def _set_managed(self, is_managed: bool) -> None:
        """Record whether a framework will call commit() or rollback(), as `with db:` does."""
        self._is_managed = is_managed
        self._joins_models = is_managed or bool(self._scopes)

    def _is_joining(self) -> bool:
        """Return whether the caller's writes to all models belong in the implicit transaction."""
        if not self._joins_models or self._begin is None:
            return False
        return self._is_managed or self._scope() is not None

    def _join(self) -> None:
        """Before a write to another model, begin the transaction that an INSERT would."""
        self._share(False)
        if self._is_joining() and not self.in_transaction:
            _native.Connection.execute(self, "BEGIN IMMEDIATE")
            self._join_until = self._txn_serial + 1
            if (scope := self._scope()) and scope.is_provisional() and not self._is_managed:
                _provisional.begin(self, scope)
                self._owner = None  # BEGIN has given it to the caller's task
            elif scope and not (scope.owner and self._owner):
                self._owner = scope.owner  # the caller is a task of its thread, or the reverse

    def _claim(self, is_explicit_begin: bool) -> None:
        """Give a transaction without an owner to the caller's block, or let tasks share it."""
        task = _tasks.current_task()
        if not task and not self._has_task_writers:
            self._owner = None
            return
        if not (is_explicit_begin or (self._writers and self._writers.has_just_added(task))):
            self._note_writer()
        if task and (is_explicit_begin
                     or (self._scopes and (scope := self._scope()) and scope.is_callers_task())):
            self._owner = _tasks.Owner(task)

    def _note_writer(self) -> None:
        if self.in_transaction and not self._owner and _tasks.current_task():
            self._writers = self._writers or Writers()
            self._writers.add_caller()
            self._has_task_writers = True

    def _admit(self) -> None:
        """Refuse a call that must not use the connection now. See check_task in py_guard.c."""
        self._has_refused_tasks = False  # first, because another thread may be setting it
        if self._rolled_back:
            self._has_refused_tasks = True
            _tasks.refuse_members(self._rolled_back)
        if self._owner and not self._owner.admit():
            self._disown()

    def _refuse_tasks_of(self, owner: _tasks.Owner) -> None:
        """Keep the tasks that a rolled-back transaction started from committing the rest of it."""
        self._rolled_back.add(owner.membership)
        owner.mark_leftovers()
        self._has_refused_tasks = True

    def _disown(self) -> None:
        del self._owner  # unlike None, this lets the next task that writes claim the transaction

    def _check_control(self) -> None:
        if self._owner and not self._is_managed:
            self._owner.check_control()

    # ---- transaction blocks ----

    def transaction(self: C, *, serializable: bool = False, immediate: bool = False) -> Block[C]:
        """Run a `with` block as one transaction over all models. An exception rolls it back.

        Blocks of different connections run concurrently. If two write the same row or key, the
        later to commit raises ConflictError. With `serializable`, so does one whose reads have
        changed. With `immediate`, the block takes the write lock first, and others wait.
        A nested block is a savepoint.
        """
        return Block(lambda: self._transaction(serializable, immediate))

    @contextmanager
    def _transaction(self: C, serializable: bool, immediate: bool) -> Iterator[C]:
        with self._turns.take(self):
            self._check_control()
            self._join()
            # Within `with db:`, an open transaction has the write lock, so any option holds.
            is_nested = self.in_transaction and (self._blocks or not self._holds_implicit_lock())
            if is_nested and not self._blocks and self._autocommit is not False:
                raise self.ProgrammingError(
                    "a transaction is already open: call commit() or rollback() first"
                )
            if is_nested and (serializable or immediate):
                raise self.ProgrammingError("a nested transaction cannot have options")
            self._note_writer()
            yield from self._run_block(serializable, immediate)

    def _holds_implicit_lock(self) -> bool:
        return self._autocommit is not False and self._is_joining()

    @contextmanager
    def _consistent(self) -> Iterator[object]:
        """Make several reads see one state."""
        with self._hold():
            yield from self._run_block(serializable=False, immediate=False)

    @contextmanager
    def _atomic(self) -> Iterator[object]:
        """Make several calls atomic, within any open transaction or else under the write lock."""
        with self._hold():
            self._join()
            self._note_writer()
            yield from self._run_block(serializable=False, immediate=True)

    @contextmanager
    def _hold(self) -> Iterator[None]:
        """Keep other threads that share the connection out of this thread's block."""
        self._reserve()
        try:
            yield
        finally:
            self._unreserve()

    def _run_block(self: C, serializable: bool, immediate: bool) -> Iterator[C]:
        depth, outer, owner = self._blocks, self._owner, None
        savepoint = block_savepoint(depth) if depth or self.in_transaction else None
        if savepoint:
            _native.Connection.execute(self, f"SAVEPOINT {savepoint}")
        try:
            if not savepoint and immediate:
                _native.Connection.execute(self, "BEGIN IMMEDIATE")
            elif not savepoint:
                self._begin_concurrent(bool(serializable))
            self._blocks, self._block_ids[depth + 1] = depth + 1, object()
            if task := _tasks.current_task():
                owner = self._owner = _tasks.Owner(task, outer)
            try:
                yield self
            finally:
                self._adopt()
                if owner and not owner.includes_caller():
                    self._disown()  # a generator can leave its block in another task
            _native.Connection.execute(self, f"RELEASE {savepoint}" if savepoint else "COMMIT")
        except BaseException:
            if self._is_usable:
                self._end(f"ROLLBACK TO {savepoint}" if savepoint else "ROLLBACK")
                if savepoint:
                    self._end(f"RELEASE {savepoint}")
            if owner:
                self._disown()
                if owner.leave():
                    self._refuse_tasks_of(owner)
            raise
        finally:
            self._blocks = depth
            scope = self._scope() if owner else None
            if self._is_usable and not depth and not self.in_transaction:
                self._disown()
            elif owner and (outer or (scope and not scope.owner)):
                self._owner = outer
            elif owner and not (scope and scope.is_callers_task()):
                self._disown()  # tasks share the implicit transaction again

    def run_transaction(
        self: C, function: Callable[[C], T], *, serializable: bool = False,
        timeout: Duration | None = None,
    ) -> T:
        """Call function(connection) in a transaction, and return its result.

        After a conflict it is called again, for up to `timeout` seconds; by default for 10 seconds
        and at least 5 attempts. A transaction that keeps losing gets priority over other writers,
        and from the fourth attempt on it also takes the write lock.
        """
        checked = _tasks.refusing_async(function)
        with self._hold():
            self._join()
            retries = Retries(0 if self.in_transaction else timeout)  # a savepoint cannot retry
            while True:
                block = self.transaction(serializable=serializable, immediate=retries.locks)
                try:
                    with retries.attempt(block, self._request_priority):
                        return checked(self)
                except _errors.ConflictError as conflict:
                    time.sleep(retries.pause_after(conflict))

    # ---- the other models ----

    @overload
    def keyspace(
        self, name: str, *, text: Literal[False] = ..., ttl: Duration | None = ...,
        create: bool = ..., engine: str | None = ..., compression: str | None = ...,
        level: int | None = ..., filter_prefix: int | None = ...,
    ) -> Keyspace[bytes]: ...

    @overload
    def keyspace(
        self, name: str, *, text: Literal[True], ttl: Duration | None = ..., create: bool = ...,
        engine: str | None = ..., compression: str | None = ...,
        level: int | None = ..., filter_prefix: int | None = ...,
    ) -> Keyspace[str]: ...

    def keyspace(
        self, name: str, *, text: bool = False, ttl: Duration | None = None, create: bool = True,
        engine: str | None = None, compression: str | None = None,
        level: int | None = None, filter_prefix: int | None = None,
    ) -> Keyspace[Any]:
        """Open or create a keyspace. With `text`, it returns str instead of bytes.

        `ttl` is stored as the lifetime of values written from now on; 0 means forever.
        A rollback undoes neither that nor the creation.

        `engine` is "btree", "lsm", "lsm-leveled" or "lsm-tiered". `compression` is "none", "lz4"
        or "zstd", which has a `level`. An existing keyspace must have the options that are given.
        """
        if self._is_dropping(name) and not (create and self._commit_scope()):
            raise self.OperationalError(
                f"keyspace {name} has been dropped: commit before creating it again"
            )
        _storage.require(self, name, create, engine, compression, level, filter_prefix)
        keyspace: Keyspace[Any] = Keyspace(self, name, create, text)
        if ttl is not None:
            keyspace._set_default_ttl(milliseconds(ttl))
        return keyspace

    def keyspace_names(self) -> list[str]:
        """Return the names of the keyspaces, without those that sdb uses itself."""
        return [name for name in _native.keyspace_names(self)[0] if not self._is_dropping(name)]

    def _is_dropping(self, name: str) -> bool:
        """Return whether the open transaction has dropped a keyspace."""
        return (self._txn_serial < self._drops_until and name in _native.keyspace_names(self)[0]
                and Keyspace(self, name, False, False)._is_dropped())

    def create_snapshot(self, name: str) -> None:
        """Keep the committed state of the database in its file, under a name."""
        _native.named_snapshot_set(self, name, True)

    def drop_snapshot(self, name: str) -> None:
        """Delete a named snapshot, which must not be open."""
        _native.named_snapshot_set(self, name, False)

    def snapshot(self, name: str) -> Snapshot:
        """Open a named snapshot for reading."""
        return Snapshot(self, name)

    def snapshots(self) -> list[SnapshotInfo]:
        """Describe the named snapshots."""
        found: list[SnapshotInfo] = []
        while fields := _native.named_snapshot_next(self, found[-1].name if found else None):
            found.append(SnapshotInfo(*fields))
        return found

    def changes(
        self, keyspace: str | None = None, *, position: int = 0, wait: Duration | None = None,
        keep_bytes: int = 64 << 20,
    ) -> ChangeStream:
        """Iterate over the commits to one keyspace or all, from now or from an earlier `position`.

        Iteration stops after `wait` seconds without a commit, and can then be continued. The stream
        keeps up to `keep_bytes` of unread log, and raises OperationalError if it loses its place.
        """
        return ChangeStream(self, keyspace, position, wait, keep_bytes)

    def collection(self, name: str) -> Collection:
        """Return a collection of documents, which need not exist yet."""
        return Collection(self, name)

    def list_collection_names(self) -> list[str]:
        """Return the names of the collections."""
        tables = _services.read(
            self, "SELECT name, sql FROM main.sqlite_schema "
            "WHERE sql LIKE 'CREATE VIRTUAL TABLE%' ORDER BY name"
        )
        return [name.decode() for name, sql in tables
                if _ddl.method(sql.decode(errors="replace")) == "collection"]

    def cypher(
        self, query: str, parameters: Mapping[str, Any] | None = None, *, graph: str | None = None
    ) -> CypherResult:
        """Run a Cypher statement, and return its rows as dicts. `parameters` binds $name."""
        return _cypher.run(self, query, parameters, graph)

    def queue(
        self, name: str, *, max_attempts: int | None = None, visibility: Duration | None = None,
        retry: Duration | None = None, max_retry: Duration | None = None,
        ttl: Duration | None = None, dedupe: Duration | None = None,
    ) -> Queue:
        """Open or create a queue. Giving any option resets the others to their defaults."""
        attempts = 0 if max_attempts is None else check_range("max_attempts", max_attempts, 1)
        options = attempts, *map(setting_ms, (visibility, retry, max_retry, ttl, dedupe))
        _native.queue_create(self, name, *([options] if any(options) else []))
        return Queue(self, name)

    def topic(
        self, name: str, *, partitions: int | None = None, max_message_bytes: int | None = None,
        retention: Duration | None = None, retention_messages: int | None = None,
        retention_bytes: int | None = None, compact_after: Duration | None = None,
        tombstone: Duration | None = None,
    ) -> Topic:
        """Open or create a topic. Giving any option resets the others to their defaults."""
        return Topic(
            self, name, partitions=partitions, max_message_bytes=max_message_bytes,
            retention_ms=setting_ms(retention) or None, retention_messages=retention_messages,
            retention_bytes=retention_bytes, compact_after_ms=setting_ms(compact_after) or None,
            tombstone_ms=setting_ms(tombstone) or None,
        )

    def bucket(
        self, name: str, *, versioning: bool | None = None, storage: str | None = None
    ) -> Bucket:
        """Open or create a bucket of objects, and change the settings that are given."""
        return Bucket(self, name, versioning=versioning, storage=storage)

    @Assignable
    def jobs(self) -> Jobs:
        """The database's scheduled jobs."""
        return Jobs(self)

    def close(self) -> None:
        """Close the connection, after its job runners have stopped."""
        if self._job_runners and self._is_usable:
            self._end("ROLLBACK")  # a job may be waiting for the write lock
        for runner in self._job_runners:
            runner.stop()
        super().close()

    # ---- data frames ----

    def register(self, name: str, data: Any) -> None:
        """Let this connection query a DataFrame or an Arrow table in place, as the table `name`."""
        _frame_names.register(self, name, data)

    def unregister(self, name: str) -> None:
        """Remove a name of register(), and release its data."""
        _frame_names.unregister(self, name)

    def sql(self, query: str, parameters: Any = (), /) -> _native.Cursor:
        """Like execute(), but an unknown table can be a data frame in a variable of the caller."""
        return _frame_names.execute(self, query, parameters, _frame_names.caller_variables())

    def insert_arrow(
        self, table: str, data: Any, *, create: bool = True, columnar: bool = False
    ) -> int:
        """Insert a pandas or Polars DataFrame or any Arrow stream, and return the number of rows.

        Columns are matched by name. A missing table is created as a standard or STRICT table, and
        as a column table with `columnar`. Outside a transaction, the call commits.
        """
        with _frames.reading(data) as stream:
            return _native.arrow_insert(self, table, stream, create, columnar)

    # ---- the rest of sqlite3's interface ----

    def set_authorizer(self, authorizer_callback: Callable[..., int] | None) -> None:
        """Have callback(action, what, detail, database, trigger) allow or deny each SQL access."""
        _native.set_authorizer(self, synchronous(authorizer_callback))

    def set_progress_handler(self, progress_handler: Callable[[], Any] | None, n: int) -> None:
        """Call a function about every `n` rows. A true result interrupts the statement."""
        _native.set_progress_handler(self, synchronous(progress_handler), n)

    def set_trace_callback(self, trace_callback: Callable[[str], object] | None) -> None:
        """Call a function with the text of each SQL statement that starts."""
        _native.set_trace_callback(self, synchronous(trace_callback))

    def getlimit(self, category: int, /) -> int:
        """Return the value of an SQLITE_LIMIT_*."""
        return self.setlimit(category, -1)

    def blobopen(
        self, table: str, column: str, row: int, /, *, readonly: bool = False, name: str = "main"
    ) -> Blob:
        """Open the value in the row with this rowid as a file."""
        return Blob(_native.blob_open(self, name, table, column, row, not readonly))

    def backup(
        self, target: "Connection", *, pages: int = -1,
        progress: Callable[[int, int, int], object] | None = None, name: str = "main",
        sleep: float = 0.25,
    ) -> None:
        """Replace the database of `target` with a copy of this one."""
        if progress is not None and not callable(progress):
            raise TypeError("progress argument must be a callable")
        _native.backup(self, target, name, synchronous(progress), pages or -1, milliseconds(sleep))

    def backup_incremental(
        self, path: Path, *, progress: Callable[[int, int], object] | None = None
    ) -> BackupResult:
        """Create a backup file of the committed data, or copy only the changes into an earlier one.

        progress(done, total) counts the bytes to copy. If it raises, an earlier backup is kept.
        """
        if progress is not None and not callable(progress):
            raise TypeError("progress argument must be a callable")
        counts = _native.backup_incremental(self, os.fsencode(path), synchronous(progress))
        return BackupResult(*counts)

    def serialize(self, *, name: str = "main") -> bytes:
        """Return the database as the bytes of an sdb file."""
        return _native.serialize(self, name)

    def deserialize(self, data: bytes, /, *, name: str = "main") -> None:
        """Switch to a temporary database with the content of an sdb or SQLite file."""
        _native.deserialize(self, name, data)

    def iterdump(self) -> Iterator[str]:
        """Iterate over statements that recreate the database, as the shell's .dump prints them."""
        from ._program import dump  # its imports are slow, and rarely needed

        return dump(self)
