# SPDX-License-Identifier: Apache-2.0
"""Topics: partitioned message logs with consumer groups."""

import json
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from ._merge import to_bytes
from ._services import define, options, read, write
from ._values import Bytes, check_range

if TYPE_CHECKING:
    from ._connection import Connection

_RECORDS = 'SELECT "partition", "offset", time_ms, "key", "value", headers FROM '


class Record(NamedTuple):
    """A message of a topic. One with a key and no value is a tombstone."""

    partition: int
    offset: int
    time_ms: int
    key: bytes | None
    value: bytes | None
    headers: dict[str, str]


class Partition(NamedTuple):
    partition: int
    first_offset: int
    next_offset: int
    messages: int
    size: int


class GroupOffset(NamedTuple):
    group: str
    partition: int
    offset: int
    lag: int
    member: str | None


def _records(rows: list[Any]) -> list[Record]:
    return [Record._make((*fields, json.loads(headers or "{}"))) for *fields, headers in rows]


class Topic:
    """A topic, from Connection.topic(). Outside a transaction, each method commits."""

    def __init__(self, connection: "Connection", name: str, **settings: int | None) -> None:
        self._connection = connection
        self.name = name
        if any(value is not None for value in settings.values()):
            define(connection, "SELECT topic_create(?, ?)", name, options(**settings))
        elif not self.partitions():
            define(connection, "SELECT topic_create(?)", name)

    def __repr__(self) -> str:
        return f"<sdb.Topic {self.name!r}>"

    def publish(
        self, value: Bytes | None, *, key: Bytes | None = None,
        headers: Mapping[str, str] | None = None, partition: int | None = None,
        producer: str | None = None, sequence: int | None = None,
    ) -> int | None:
        """Append a message. Return its offset, or None if the producer has sent it before."""
        details = options(headers=dict(headers) if headers else None, partition=partition,
                          producer=producer, sequence=sequence)
        data = (None if part is None else to_bytes(part) for part in (value, key))
        offset: int | None = write(
            self._connection, "SELECT topic_publish(?, ?, ?, ?)", self.name, *data, details
        )[0][0]
        return offset

    def read(self, partition: int = 0, offset: int = 0, *, limit: int = 100) -> list[Record]:
        """Return the messages of a partition from an offset on."""
        return _records(read(self._connection, _RECORDS + "topic_read(?, ?, ?) LIMIT ?",
                             self.name, partition, offset, check_range("limit", limit)))

    def poll(self, group: str, *, limit: int = 100, member: str | None = None) -> list[Record]:
        """Return the group's next messages. They come again until they are committed."""
        return _records(write(self._connection, _RECORDS + "topic_poll(?, ?, ?, ?)",
                              self.name, group, check_range("limit", limit, 1), member))

    def consume(self, group: str, *, limit: int = 100, member: str | None = None) -> list[Record]:
        """Return the group's next messages, and commit them."""
        return _records(write(self._connection, _RECORDS + "topic_consume(?, ?, ?, ?)",
                              self.name, group, check_range("limit", limit, 1), member))

    def _give_back(self, group: str, records: list[Record]) -> None:
        """Return consumed messages that never reached the caller to their group."""
        with self._connection._atomic():
            for record in records:
                write(self._connection, "SELECT topic_give_back(?, ?, ?, ?)",
                      self.name, group, record.partition, record.offset)

    def commit(self, group: str, records: Iterable[Record]) -> None:
        """Move a group past messages from poll(), in their order. Each must be the group's next."""
        with self._connection._atomic():
            for record in records:
                write(self._connection, "SELECT topic_commit(?, ?, ?, ?)",
                      self.name, group, record.partition, record.offset)

    def seek(
        self, group: str, *, offset: int | None = None, time_ms: int | None = None,
        end: bool = False, partition: int | None = None,
    ) -> None:
        """Move a group to an offset, a Unix time or the end, in one partition or all."""
        target = options(offset=offset, time_ms=time_ms, end=end or None, partition=partition)
        write(self._connection, "SELECT topic_seek(?, ?, ?)", self.name, group, target)

    def partitions(self) -> list[Partition]:
        """Describe each partition."""
        return list(map(Partition._make, read(
            self._connection, 'SELECT "partition", first_offset, next_offset, messages, bytes '
            "FROM topic_partitions() WHERE topic = ?", self.name,
        )))

    def groups(self) -> list[GroupOffset]:
        """Return the position of each group in each partition."""
        rows = read(self._connection, 'SELECT name, "partition", "offset", "lag", member '
                    "FROM topic_groups(?)", self.name)
        return [GroupOffset(name.decode(), partition, offset, lag, member and member.decode())
                for name, partition, offset, lag, member in rows]

    def drop_group(self, group: str) -> None:
        """Delete a group and its offsets."""
        write(self._connection, "SELECT topic_drop_group(?, ?)", self.name, group)

    def drop(self) -> None:
        """Delete the topic with its messages and groups."""
        write(self._connection, "SELECT topic_drop(?)", self.name)
