# SPDX-License-Identifier: Apache-2.0
"""connect(), which passes its options to a Connection or to the caller's factory."""

from collections.abc import Callable
from typing import Any

from ._connection import LEGACY_TRANSACTION_CONTROL, Connection, Path


def connect(
    database: Path, timeout: float = 5.0, detect_types: int = 0, isolation_level: str | None = "",
    check_same_thread: bool = True, factory: Callable[..., Connection] = Connection,
    cached_statements: int = 128, uri: bool = False, *,
    autocommit: int = LEGACY_TRANSACTION_CONTROL, native_types: bool = True,
    file_access: bool | None = None, key: str | bytes | None = None, dialect: str | None = None,
    backend: str = "auto", no_log: bool = False, mmap_size: int = 0, **extra: Any,
) -> Connection:
    """Open or create a database file, or ":memory:". The arguments are those of sqlite3.connect.

    `timeout` is the seconds to wait for another writer. With `native_types`, results of sdb's
    types, such as the DATE columns of a STRICT table, are Python's dates, Decimals and UUIDs.
    Without `file_access`, SQL cannot use COPY, read_csv or the other file functions, and on a
    read-only connection not ATTACH or VACUUM INTO. By default only a writable connection has it.
    `key` is the passphrase or the 32-byte key of an encrypted database, and encrypts a new one.
    `dialect`, "sqlite" or "standard", is stored in the file. By default the file keeps its own.
    `backend="posix"` makes no io_uring system call, for a sandbox that forbids them.
    `no_log` writes no log, for loads and caches: a crash loses the commits since the last
    checkpoint, and no other process can open the file.
    `mmap_size` reads up to so many bytes of the file through a memory mapping.
    """
    for name, value, default in (
        ("timeout", timeout, 5.0),
        ("detect_types", detect_types, 0),
        ("isolation_level", isolation_level, ""),
        ("check_same_thread", check_same_thread, True),
        ("cached_statements", cached_statements, 128),
        ("uri", uri, False),
        ("autocommit", autocommit, LEGACY_TRANSACTION_CONTROL),
        ("native_types", native_types, True),
        ("file_access", file_access, None),
        ("key", key, None),
        ("dialect", dialect, None),
        ("backend", backend, "auto"),
        ("no_log", no_log, False),
        ("mmap_size", mmap_size, 0),
    ):
        if value != default:  # a factory need not accept every option
            extra[name] = value
    return factory(database, **extra)
