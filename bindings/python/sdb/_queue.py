# SPDX-License-Identifier: Apache-2.0
"""Durable work queues."""

import enum
import time
from contextlib import nullcontext
from typing import TYPE_CHECKING, NamedTuple

from . import _native, _waiting
from ._errors import ProgrammingError
from ._services import without_joining
from ._values import Bytes, Duration, check_range, milliseconds, setting_ms

if TYPE_CHECKING:
    from ._connection import Connection

_BACKOFF = 2**64 - 1


class _Change(enum.IntEnum):
    ACK, NACK, REJECT, EXTEND, REDRIVE, PURGE, DROP = range(7)


class Message(NamedTuple):
    """A message. `error` is that of its last failed attempt, and `receipt` names this delivery."""

    id: int
    body: bytes
    state: str
    priority: int
    attempts: int
    error: str
    receipt: str


class QueueStats(NamedTuple):
    """The number of messages in each state. Counts above 10,000 may be estimates."""

    ready: int
    delayed: int
    leased: int
    dead: int
    is_estimate: bool


class Queue:
    """A work queue, from Connection.queue(). Outside a transaction, each method commits.

    ack(), nack(), reject() and extend() take a Message or its receipt. They raise OperationalError
    if the message was already settled, has expired or was delivered again.
    """

    def __init__(self, connection: "Connection", name: str) -> None:
        self._connection = connection
        self.name = name

    def __repr__(self) -> str:
        return f"<sdb.Queue {self.name!r}>"

    def send(
        self, body: Bytes, *, priority: int = 0, delay: Duration = 0, ttl: Duration | None = None,
        dedupe_key: str | None = None,
    ) -> int:
        """Add a message and return its id. A repeated dedupe_key only returns the earlier id."""
        return _native.queue_send(
            self._connection, self.name, body, check_range("priority", priority, 0, 9),
            milliseconds(delay), setting_ms(ttl), dedupe_key,
        )

    def receive(
        self, max: int = 1, *, visibility: Duration | None = None, wait: Duration = 0
    ) -> list[Message]:
        """Lease up to `max` messages. If none is ready, wait up to `wait` seconds for one.

        Within `with db:`, a call with `wait` commits the block's work so far, and its own lease.
        It raises instead if that work includes an INSERT, UPDATE or DELETE outside transaction().
        """
        found = self._receive_now(max, visibility, bool(wait))
        if found or not wait:
            return found
        watcher, _ = _native.watcher_open(self._connection)
        for timeout_ms in _waiting.slices(wait):
            _native.queue_watch(watcher, self.name, True)
            if not _native.queue_wait(watcher, timeout_ms):
                continue
            if self._connection.in_transaction:  # another thread's, which must not get the lease
                time.sleep(timeout_ms / 1000)
                continue
            with self._connection._hold():
                if not self._connection.in_transaction:
                    found = self._receive_now(max, visibility, True)
            if found:
                break
        return found

    def _receive_now(self, max: int, visibility: Duration | None, waits: bool) -> list[Message]:
        connection = self._connection
        limits = check_range("max", max, 1), setting_ms(visibility)
        with connection._hold():
            if scope := connection._commit_scope() if waits else None:
                scope.has_waited = True
            was_open = connection.in_transaction
            found = []
            if not (waits and was_open) or connection._is_managed:
                with without_joining(connection) if scope else nullcontext():
                    found = _native.queue_receive(connection, self.name, *limits)
            if waits and was_open and not found:
                raise ProgrammingError(
                    "cannot wait within a transaction, which sees no new messages"
                )
            if not was_open and not found:
                connection._end("COMMIT")  # that of `with db:` would keep senders out
        return [Message(*fields) for fields in found]

    def ack(self, message: Message | str) -> None:
        """Delete a message that has been processed."""
        self._settle(_Change.ACK, message)

    def nack(
        self, message: Message | str, *, delay: Duration | None = None, error: str | None = None
    ) -> None:
        """Report a failed attempt. The message returns after `delay`, or the queue's backoff."""
        delay_ms = _BACKOFF if delay is None else milliseconds(delay)
        self._settle(_Change.NACK, message, delay_ms, error)

    def reject(self, message: Message | str, *, error: str | None = None) -> None:
        """Make a message a dead letter."""
        self._settle(_Change.REJECT, message, 0, error)

    def extend(self, message: Message | str, *, visibility: Duration | None = None) -> None:
        """Make the lease end `visibility` seconds from now."""
        self._settle(_Change.EXTEND, message, setting_ms(visibility))

    def _settle(
        self, change: _Change, message: Message | str, ms: int = 0, error: str | None = None
    ) -> None:
        receipt = message.receipt if isinstance(message, Message) else message
        scope = self._connection._scope()
        with without_joining(self._connection) if scope and scope.has_waited else nullcontext():
            _native.queue_change(self._connection, self.name, change, ms, receipt, error)

    def peek(self, max: int = 10, *, after: int = 0, dead: bool = False) -> list[Message]:
        """Return messages, or only dead letters, with ids above `after`, without leasing them."""
        found = _native.queue_peek(
            self._connection, self.name, check_range("max", max, 1), check_range("after", after),
            dead,
        )
        return [Message(*fields) for fields in found]

    def redrive(self, max: int = 1000) -> int:
        """Make the oldest dead letters ready again, and return how many."""
        count = check_range("max", max, 1)
        return _native.queue_change(self._connection, self.name, _Change.REDRIVE, count)

    def stats(self) -> QueueStats:
        """Count the messages in each state."""
        return QueueStats(*_native.queue_stats(self._connection, self.name))

    def purge(self, *, dead: bool = False) -> None:
        """Delete all messages, or only the dead letters."""
        _native.queue_change(self._connection, self.name, _Change.PURGE, bool(dead))

    def drop(self) -> None:
        """Delete the queue and its messages."""
        _native.queue_change(self._connection, self.name, _Change.DROP, 0)
