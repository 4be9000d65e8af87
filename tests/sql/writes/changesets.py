# SPDX-License-Identifier: Apache-2.0
"""Examines the changesets of a `.changeset` step, and has SQLite apply those of sdb."""

import collections
import io
import re
from collections.abc import Iterator
from dataclasses import replace

from difference import Difference
from drivers import VALUE, parse
from stored_data import Data, read_data

# The first byte of a table's header, of a change and of a value, in SQLite's changeset format.
_CHANGESET_TABLE, _PATCHSET_TABLE = b"T", b"P"
_DELETE, _UPDATE = b"\x09", b"\x17"
_NUMBERS, _STRINGS = (b"\x01", b"\x02"), (b"\x03", b"\x04")


def _read_varint(stream: io.BytesIO) -> int:
    number = 0
    while (byte := stream.read(1)[0]) > 127:
        number = number << 7 | byte & 127
    return number << 7 | byte


def _skip_values(stream: io.BytesIO, count: int) -> None:
    for _ in range(count):
        kind = stream.read(1)
        stream.read(_read_varint(stream) if kind in _STRINGS else 8 if kind in _NUMBERS else 0)


def _with_deletes_first(changeset: bytes) -> bytes:
    """Moves the deletions of each table before its other changes."""
    stream, table, key, is_patchset = io.BytesIO(changeset), 0, b"", False
    parts: list[tuple[int, int, bytes]] = []  # the table, the rank within it, and the encoding
    while kind := stream.read(1):
        start = stream.tell() - 1
        if kind in (_CHANGESET_TABLE, _PATCHSET_TABLE):
            table, rank, is_patchset = table + 1, 0, kind == _PATCHSET_TABLE
            key = stream.read(_read_varint(stream))  # a byte for each column, 0 outside the key
            stream.seek(changeset.index(0, stream.tell()) + 1)  # past the name
        else:
            rank = 1 if kind == _DELETE else 2
            stream.read(1)  # whether the change is indirect
            if is_patchset:
                _skip_values(stream, len(key) - (key.count(0) if kind == _DELETE else 0))
            else:
                _skip_values(stream, len(key) * (2 if kind == _UPDATE else 1))
        parts.append((table, rank, changeset[start:stream.tell()]))
    return b"".join(part[2] for part in sorted(parts, key=lambda part: part[:2]))


def _without_new_rowids(d: Difference, rows: list[str]) -> list[str]:
    """Removes the rowid of each row whose columns are those of an INSERT in sdb's changesets."""
    inserted = {f"main.{table}{values}" for table, values in re.findall(
        r"^\w+ INSERT (\w+) \w+ new:(.*)", "\n".join(d.sdb["changeset"]), re.MULTILINE)}
    return sorted(bare if (bare := re.sub(r"^(\S+) -?\d+", r"\1", row)) in inserted else row
                  for row in rows)


def applied_by_sqlite(d: Difference) -> Iterator[Data]:
    """SQLite's data if it applies the changesets that sdb has recorded, in place of its own.

    The order in which changes are retried is undefined, so inserted rows may have other rowids.
    Only sdb retries the INSERT of 'A' after the DELETE of 'a', so SQLite also gets those in order.
    """
    exported = parse(d.sdb_driver.run(d.program[:-1] + [".changeset export"])[-1])["result"]
    count = len(d.statement.split()) - 1  # 1 for undo, and 2 with redo
    changesets = [bytes.fromhex(line) for line in exported[:count]]
    held = read_data(d.sdb_driver, d.program).rows
    for given in (changesets, [_with_deletes_first(changeset) for changeset in changesets]):
        apply = " ".join([".apply", *(changeset.hex() for changeset in given)])
        data = read_data(d.sqlite_driver, d.program[:-1] + [".changeset", apply])
        if _without_new_rowids(d, data.rows) == _without_new_rowids(d, held):
            yield replace(data, rows=held)


def _session_start(steps: list[str]) -> int:
    """The position of the step that started the session of the connection that is current."""
    starts: dict[int, int] = {}
    connection = 0
    for at, step in enumerate(steps):
        if step == ".switch":
            connection = 1 - connection
        elif step.startswith(".record"):
            starts.setdefault(connection, at)
        elif step.startswith((".changeset", ".reopen")):
            starts.pop(connection, None)
    return starts[connection]


def _key(d: Difference, table: str, values: str) -> tuple[str, ...]:
    size = 1 + d.has(rf"CREATE TABLE main\.{table}\(.*PRIMARY KEY \(id,")
    return tuple(VALUE.findall(values)[:size])


def _normalized(table: str, key: tuple[str, ...]) -> str:
    """The same text for keys that can compare equal."""
    return re.sub(r" +(?=')|(?<=\d)r\b", "", ",".join([table, *key]).lower())


def _respelled_keys(d: Difference) -> set[str]:
    """The primary keys that the last session saw in two forms that compare equal."""
    steps = d.program[:-1]
    start = _session_start(steps)
    steps[start:] = [".hooks" if step == ".record main" else step for step in steps[start:]]
    calls = b"\n".join(d.sqlite_driver.run(steps)[start:]).decode()
    forms = collections.defaultdict(set)
    for table, rows in re.findall(r"preupdate \w+ main\.(\w+) depth \d+(.*)", calls):
        for row in re.split(r" (?:old|new) -?\d+:", rows)[1:]:
            key = _key(d, table, row)
            forms[_normalized(table, key)].add(key)
    return {key for key, seen in forms.items() if len(seen) > 1}


def differ_only_in_equal_keys(d: Difference) -> bool:
    """Whether the changesets differ, and only in keys that the session saw in two forms."""
    wanted, got = (collections.Counter(seen.get("changeset", [])) for seen in (d.sqlite, d.sdb))
    changes = [re.match(r"\w+ \w+ (\w+) \w+ (?:old|new):(.*)", line)
               for line in (wanted - got) + (got - wanted)]
    if not changes or not all(changes):  # a status is not a change
        return False
    return {_normalized(c[1], _key(d, c[1], c[2])) for c in changes if c} <= _respelled_keys(d)
