# SPDX-License-Identifier: Apache-2.0
"""Buckets of the object store."""

import builtins
from typing import TYPE_CHECKING, NamedTuple

from ._merge import to_bytes
from ._services import define, options, read, write
from ._values import Bytes, check_range

if TYPE_CHECKING:
    from ._connection import Connection

_PART_BYTES = 16 << 20  # object_get() returns at most 64 MiB


class ObjectInfo(NamedTuple):
    """A version of an object. For a common prefix, all but `key` are None."""

    key: str
    size: int | None
    etag: str | None
    modified_ms: int | None
    content_type: str | None
    tags: str | None
    version: str | None
    is_delete_marker: bool | None


class Bucket:
    """A bucket, from Connection.bucket(). Outside a transaction, each method commits."""

    def __init__(self, connection: "Connection", name: str, **settings: object) -> None:
        self._connection = connection
        self.name = name
        if (any(value is not None for value in settings.values())
                or not read(connection, "SELECT 1 FROM bucket_list() WHERE name = ?", name)):
            define(connection, "SELECT bucket_create(?, ?)", name, options(**settings))

    def __repr__(self) -> str:
        return f"<sdb.Bucket {self.name!r}>"

    def put(
        self, key: str, data: Bytes, *, content_type: str | None = None, tags: str | None = None,
        if_match: str | None = None, if_absent: bool = False,
    ) -> str:
        """Store an object, and return its ETag. A failed condition raises IntegrityError."""
        details = options(content_type=content_type, tags=tags, if_match=if_match,
                          if_absent=if_absent or None)
        etag: bytes = write(self._connection, "SELECT object_put(?, ?, ?, ?)",
                            self.name, key, to_bytes(data), details)[0][0]
        return etag.decode()

    def get(
        self, key: str, *, offset: int = 0, length: int | None = None, version: str | None = None
    ) -> bytes | None:
        """Return an object or a range of it, or None if it does not exist."""
        check_range("offset", offset)
        left = 2**63 if length is None else check_range("length", length)
        parts = []
        with self._connection._consistent():
            while True:
                part = read(self._connection, "SELECT object_get(?, ?, ?, ?, ?)",
                            self.name, key, offset, min(left, _PART_BYTES), version)[0][0]
                if part is None:
                    return None
                parts.append(part)
                offset, left = offset + len(part), left - len(part)
                if len(part) < _PART_BYTES:
                    return b"".join(parts)

    def head(self, key: str) -> ObjectInfo | None:
        """Describe an object, or return None if it does not exist."""
        return next((info for info in self.list(key, limit=1) if info.key == key), None)

    def delete(self, key: str, *, version: str | None = None) -> bool:
        """Delete an object or one version, and return whether anything changed."""
        return bool(write(self._connection, "SELECT object_delete(?, ?, ?)",
                          self.name, key, version)[0][0])

    def list(
        self, prefix: str = "", *, delimiter: str | None = None, versions: bool = False,
        limit: int | None = None,
    ) -> builtins.list[ObjectInfo]:
        """Describe the objects, or all their versions, in the order of their keys."""
        rows = read(
            self._connection,
            'SELECT "key", size, etag, modified_ms, content_type, tags, version, is_delete_marker '
            f"FROM {'object_versions' if versions else 'object_list'}(?, ?, ?) LIMIT ?", self.name,
            prefix, delimiter, 2**63 - 1 if limit is None else check_range("limit", limit),
        )
        return [
            ObjectInfo._make([*(f.decode() if isinstance(f, bytes) else f for f in fields),
                              None if is_marker is None else bool(is_marker)])
            for *fields, is_marker in rows
        ]

    def drop(self) -> None:
        """Delete the bucket, which must be empty."""
        write(self._connection, "SELECT bucket_drop(?)", self.name)
