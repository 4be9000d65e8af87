# SPDX-License-Identifier: Apache-2.0
"""sdb, an embedded database with SQL, keyspaces, documents, graphs and queues in one file.

    db = sdb.connect("app.sdb")
    with db.transaction():
        db.execute("INSERT INTO orders(item) VALUES (?)", ["tea"])
        db.queue("mail").send("a new order")

The SQL interface is that of the sqlite3 module. See Connection for the rest.
"""

from . import _exit, _native
from ._archive import (
    Archive as Archive,
    ArchiveGeneration as ArchiveGeneration,
    ArchiveStatus as ArchiveStatus,
    RestoreResult as RestoreResult,
    S3Options as S3Options,
    forget_archive as forget_archive,
    list_archive as list_archive,
    open_archive as open_archive,
    restore_archive as restore_archive,
)
from ._blob import Blob as Blob
from ._bucket import Bucket as Bucket, ObjectInfo as ObjectInfo
from ._changes import Change as Change, ChangeStream as ChangeStream, Commit as Commit
from ._collection import (
    ASCENDING as ASCENDING,
    DESCENDING as DESCENDING,
    Collection as Collection,
    DocumentCursor as DocumentCursor,
    ReturnDocument as ReturnDocument,
)
from ._connect import connect as connect
from ._connection import (
    LEGACY_TRANSACTION_CONTROL as LEGACY_TRANSACTION_CONTROL,
    Connection as Connection,
)
from ._constants import *
from ._cypher import CypherResult as CypherResult
from ._dbapi import *
from ._errors import (
    ConflictError as ConflictError,
    DatabaseError as DatabaseError,
    DatabaseWarning as DatabaseWarning,
    DataError as DataError,
    Error as Error,
    IntegrityError as IntegrityError,
    InterfaceError as InterfaceError,
    InternalError as InternalError,
    NotSupportedError as NotSupportedError,
    OperationalError as OperationalError,
    ProgrammingError as ProgrammingError,
    Warning as Warning,
)
from ._extended_json import ObjectId as ObjectId
from ._frames import Batch as Batch
from ._job_call import JobCall as JobCall
from ._job_runner import JobRunner as JobRunner
from ._job_table import JobAttempt as JobAttempt, JobInfo as JobInfo, Jobs as Jobs
from ._key_cursor import KeyCursor as KeyCursor
from ._keyspace import Keyspace as Keyspace
from ._native import (
    Cursor as Cursor,
    Row as Row,
    enable_callback_tracebacks as enable_callback_tracebacks,
)
from ._queue import Message as Message, Queue as Queue, QueueStats as QueueStats
from ._snapshot import BackupResult as BackupResult
from ._snapshot import Snapshot as Snapshot, SnapshotInfo as SnapshotInfo
from ._storage import KeyspaceStats as KeyspaceStats
from ._topic import Record as Record, Topic as Topic
from ._tuple import (
    Descending as Descending,
    decode_tuple as decode_tuple,
    encode_tuple as encode_tuple,
)
from ._values import (
    PARSE_COLNAMES as PARSE_COLNAMES,
    PARSE_DECLTYPES as PARSE_DECLTYPES,
    PARSE_SQLTYPES as PARSE_SQLTYPES,
    Interval as Interval,
    PrepareProtocol as PrepareProtocol,
    adapt as adapt,
    adapters as adapters,
    converters as converters,
)
from ._vector import vector as vector

__version__ = _native.version
_exit.install()

# Tracebacks and pickles use the public names.
for _value in list(globals().values()):
    if isinstance(_value, type) and _value.__module__.startswith("sdb._"):
        _value.__module__ = "sdb"
