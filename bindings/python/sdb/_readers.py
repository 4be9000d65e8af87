# SPDX-License-Identifier: Apache-2.0
"""The extra connections on which an async connection reads."""

import threading

from . import _native
from ._connection import Connection
from ._errors import make_error

NEEDS_MAIN = 1 | 100 << 8  # BRIDGE_NEEDS_MAIN
_OPEN_MAX = 128  # each cursor keeps one; further reads use the main connection


class _Reader(Connection):
    def __init__(self, main: Connection) -> None:
        self._init_state()
        self._autocommit = True
        self.lock = threading.Lock()  # held during a call, since tasks can share a cursor
        _native.reader_open(self, main)


class Lease:
    """The exclusive use of a reader, until the call or iterator that holds this object drops it."""

    __slots__ = "connection", "_idle"

    def __init__(self, connection: _Reader, idle: list[_Reader]) -> None:
        self.connection = connection
        self._idle = idle

    def __del__(self) -> None:
        self._idle.append(self.connection)


class Readers:
    """Opens readers on demand. Any thread may call it."""

    def __init__(self, main: Connection) -> None:
        self._main = main
        self.text_factory = main.text_factory  # as of its last call: a running one may replace it
        self._open: set[_Reader] = set()
        self._idle: list[_Reader] = []

    def lease(self) -> Lease:
        """Return a reader, or raise NEEDS_MAIN."""
        while True:
            try:
                reader = self._idle.pop()
            except IndexError:
                if len(self._open) >= _OPEN_MAX:
                    raise make_error(NEEDS_MAIN, b"all readers are in use") from None
                reader = _Reader(self._main)
                self._open.add(reader)
            if reader not in self._open:
                continue
            lease = Lease(reader, self._idle)
            if _native.reader_follow(reader, self._main):
                return lease
            self._close(reader)

    def interrupt(self) -> None:
        for reader in list(self._open):
            if reader.lock.locked() and reader._is_usable:
                reader.interrupt()

    def close(self) -> None:
        for reader in list(self._open):
            self._close(reader)

    def _close(self, reader: _Reader) -> None:
        self._open.discard(reader)
        with reader.lock:
            reader.close()
