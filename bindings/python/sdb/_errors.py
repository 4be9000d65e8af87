# SPDX-License-Identifier: Apache-2.0
"""The exceptions of DB-API 2.0, and their mapping from result codes."""

from . import _constants as codes


class Warning(Exception):
    """DB-API's base class of warnings."""


class DatabaseWarning(Warning, UserWarning):
    """A statement ran, but perhaps not as meant. It is issued through the `warnings` module."""


class Error(Exception):
    """The base of all errors. Those that the library reports have SQLite's result code."""

    sqlite_errorcode: int
    sqlite_errorname: str


class InterfaceError(Error):
    """The library was called in a way that it does not allow."""


class DatabaseError(Error):
    """The base of errors in the database. By itself: the file is damaged, or access was denied."""


class DataError(DatabaseError):
    """A value is too large, or has no Python equivalent."""


class OperationalError(DatabaseError):
    """A statement is invalid or was interrupted, a lock timed out, or I/O failed."""


class ConflictError(OperationalError):
    """Another transaction committed first. Roll back, and run this one again."""


class IntegrityError(DatabaseError):
    """A constraint or a unique index was violated."""


class InternalError(DatabaseError):
    """The library is in an unexpected state."""


class ProgrammingError(DatabaseError):
    """The API was misused, as with a closed connection or the wrong number of parameters."""


class NotSupportedError(DatabaseError):
    """sdb lacks the requested feature."""


_CLASSES: dict[int, type[Error]] = {
    codes.SQLITE_BUSY_SNAPSHOT: ConflictError,
    codes.SQLITE_CONSTRAINT: IntegrityError,
    codes.SQLITE_MISMATCH: IntegrityError,
    codes.SQLITE_TOOBIG: DataError,
    codes.SQLITE_MISUSE: InterfaceError,
    codes.SQLITE_RANGE: InterfaceError,
    codes.SQLITE_INTERNAL: InternalError,
    codes.SQLITE_NOTFOUND: InternalError,
    codes.SQLITE_AUTH: DatabaseError,
    codes.SQLITE_CORRUPT: DatabaseError,
    codes.SQLITE_NOTADB: DatabaseError,
}


def make_error(code: int, message: bytes) -> Exception:
    primary = code & 0xFF
    text = message.decode(errors="replace")
    if primary == codes.SQLITE_NOMEM:
        return MemoryError(text)
    error = _CLASSES.get(code, _CLASSES.get(primary, OperationalError))(text)
    error.sqlite_errorcode = code
    error.sqlite_errorname = codes._ERROR_NAMES.get(code, "SQLITE_UNKNOWN")
    return error
