# SPDX-License-Identifier: Apache-2.0
"""Keeps a search index that an ORM's rebuild has restored from failing a later migration.

The ORM by itself would have lost that index, so a later migration may create it again, or drop its
column. That can happen in another process, so a comment in its stored definition marks the index.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import _ddl
from ._ddl import quote
from ._search_index import Definition, warn_of_drop

MARK = "/* restored after a rebuild */"
MAY_CONFLICT = re.compile(r"(?:\s|--[^\n]*|/\*.*?\*/)*+(?:CREATE\s+INDEX|ALTER\s+TABLE)\b",
                          re.DOTALL | re.IGNORECASE)


def restored(cursor: Any, schema: str | None, table: str) -> dict[str, Definition]:
    """Return the marked indexes of a table by name."""
    cursor.execute(f"SELECT name, tbl_name, sql FROM {quote(schema or 'main')}.sqlite_master "
                   "WHERE type = 'index' AND sql IS NOT NULL")
    return {name: definition for name, owner, sql in cursor.fetchall()
            if owner.lower() == table.lower() and MARK in sql
            and (definition := Definition.parse(sql))}


def _skip(words: list[str], *keywords: str) -> bool:
    """Remove the keywords from the start of `words`, and return whether they were there."""
    if found := tuple(word.upper() for word in words[: len(keywords)]) == keywords:
        del words[: len(keywords)]
    return found


@contextmanager
def making_way(cursor: Any, sql: str) -> Iterator[None]:
    """Drop the restored indexes that a statement conflicts with. They stay if the block fails."""
    words = list(_ddl.tokens(_ddl.without_comments(_ddl.split(sql)[0])))
    creates, words = words[0].upper() == "CREATE", words[2:]
    _skip(words, "IF", "NOT", "EXISTS")
    schema, column, dropped = "main", None, {}
    if words[1:2] == ["."]:
        schema, _, *words = words
    target, *words = words or [""]
    if creates and _skip(words, "ON") and words:
        dropped = {name: index for name, index in restored(cursor, schema, words[0]).items()
                   if name.lower() == target.lower()}
    elif (_skip(words, "DROP", "COLUMN") or _skip(words, "DROP")) and words:
        column = words[0]
        dropped = {name: index for name, index in restored(cursor, schema, target).items()
                   if index.uses([column])}
    if not dropped:
        yield
        return
    cursor.execute("SAVEPOINT sdb_restored_index")
    try:
        for name in dropped:
            cursor.execute(f"DROP INDEX {quote(schema)}.{quote(name)}")
        yield
        if column:
            for name, index in dropped.items():
                warn_of_drop(name, target, index, column)
    except BaseException:
        cursor.execute("ROLLBACK TO sdb_restored_index")
        raise
    finally:
        cursor.execute("RELEASE sdb_restored_index")
