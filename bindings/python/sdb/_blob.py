# SPDX-License-Identifier: Apache-2.0
"""Incremental access to one value of a table."""

import operator
import os
from typing import Any

from . import _native
from ._errors import ProgrammingError


class Blob:
    """A file-like view of a BLOB, from Connection.blobopen(). Its length is fixed."""

    __iter__ = None

    def __init__(self, handle: _native.Handle) -> None:
        self._open_handle: _native.Handle | None = handle
        self._position = 0

    @property
    def _handle(self) -> _native.Handle:
        if self._open_handle is None:
            raise ProgrammingError("Cannot operate on a closed blob.")
        return self._open_handle

    def close(self) -> None:
        """Store what was written, and close the blob."""
        handle, self._open_handle = self._open_handle, None
        if handle is not None:
            _native.blob_close(handle)

    def read(self, length: int = -1, /) -> bytes:
        """Read up to `length` bytes, or else to the end."""
        left = len(self) - self._position
        data = _native.blob_read(
            self._handle, self._position, left if length < 0 else min(length, left)
        )
        self._position += len(data)
        return data

    def write(self, data: bytes | bytearray | memoryview, /) -> None:
        """Overwrite the bytes at the current position."""
        content = memoryview(data).tobytes()
        if len(content) > len(self) - self._position:
            raise ValueError("data longer than blob length")
        _native.blob_write(self._handle, self._position, content)
        self._position += len(content)

    def seek(self, offset: int, origin: int = os.SEEK_SET, /) -> None:
        """Set the position, as for a file."""
        bases = {os.SEEK_SET: 0, os.SEEK_CUR: self._position, os.SEEK_END: len(self)}
        if origin not in bases:
            raise ValueError("'origin' should be os.SEEK_SET, os.SEEK_CUR, or os.SEEK_END")
        position = bases[origin] + operator.index(offset)
        if not 0 <= position <= len(self):
            raise ValueError("offset out of blob range")
        self._position = position

    def tell(self) -> int:
        """Return the current position."""
        return min(self._position, len(self))

    def __len__(self) -> int:
        return _native.blob_size(self._handle)

    def __enter__(self) -> "Blob":
        self.tell()  # raises if it is closed
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _read_span(self, indices: range) -> tuple[int, bytes]:
        first, last = sorted((indices[0], indices[-1]))
        return first, _native.blob_read(self._handle, first, last - first + 1)

    def __getitem__(self, key: int | slice) -> Any:
        indices = range(len(self))[key]
        if isinstance(indices, int):
            return _native.blob_read(self._handle, indices, 1)[0]
        return self._read_span(indices)[1][:: indices.step] if indices else b""

    def __setitem__(self, key: int | slice, value: Any) -> None:
        indices = range(len(self))[key]
        if isinstance(indices, int):
            _native.blob_write(self._handle, indices, bytes([value]))
            return
        content = memoryview(value).tobytes()
        if len(content) != len(indices):
            raise IndexError("Blob slice assignment is wrong size")
        if indices:
            first, old = self._read_span(indices)
            span = bytearray(old)
            span[:: indices.step] = content
            _native.blob_write(self._handle, first, bytes(span))
