# SPDX-License-Identifier: Apache-2.0
"""Rewrites a program so that a trigger does the deletions of its last UPDATE's REPLACE.

SQLite mishandles a REPLACE whose deletion changes the table again, but handles the same deletion
in a BEFORE UPDATE trigger. The trigger repeats the update in a copy of the table that has no
foreign keys and no triggers, and deletes the rows that the copy loses.
"""

import re

from difference import Difference

_REFERENCE = re.compile(
    r"(, FOREIGN KEY \([^)]*\))? REFERENCES \S+?\([^)]*\)"
    r"( ON (DELETE|UPDATE) (SET \w+|NO ACTION|\w+))*( DEFERRABLE INITIALLY DEFERRED)?")


def _texts(d: Difference, query: str) -> list[str]:
    return [line[2:-1] for line in d.ask_before(query)]


def _key(d: Difference, table: str, definition: str) -> list[str]:
    if "WITHOUT ROWID" not in definition:
        return ["rowid"]
    return _texts(d, f"SELECT name FROM pragma_table_info('{table}') WHERE pk")


def _identity(key: list[str], row: str = "") -> str:
    return " || ',' || ".join(f"quote({row}{name})" for name in key)


def _recreate_triggers(d: Difference, schema: str, table: str, key: list[str]) -> list[str]:
    """The newest trigger fires first, so these then fire before the added one. As in a REPLACE,
    DELETE triggers fire for a replaced row only if triggers are recursive."""
    is_recursive = d.ask_before("PRAGMA recursive_triggers") == [" 1"]
    is_not_replaced = f"{_identity(key, 'old.')} NOT IN (SELECT identity FROM replaced_{table})"
    steps = []
    for home in dict.fromkeys([schema, "temp"]):
        for sql in _texts(d, f"SELECT sql FROM {home}.sqlite_master WHERE type = 'trigger' "
                             f"AND tbl_name = '{table}' ORDER BY rowid"):
            if " DELETE ON " in sql and not is_recursive:
                sql = re.sub(r"(?: WHEN (.*?))? BEGIN ",
                             lambda m: f" WHEN {is_not_replaced} AND ({m[1] or 1}) BEGIN ",
                             sql, count=1)
            steps += [f"DROP TRIGGER {home}.{sql.split()[2]}",
                      sql.replace("TRIGGER ", f"TRIGGER {home}.", 1)]
    return steps


def _setup(d: Difference, schema: str, table: str) -> list[str]:
    definition, *indexes = _texts(
        d, f"SELECT sql FROM {schema}.sqlite_master WHERE tbl_name = '{table}' "
           "AND (type = 'table' OR sql LIKE 'CREATE UNIQUE%') ORDER BY type DESC")
    key, copy, replaced = _key(d, table, definition), f"replacing_{table}", f"replaced_{table}"
    columns = _texts(d, f"SELECT name FROM pragma_table_info('{table}')")
    names = ", ".join(["rowid"] * (key == ["rowid"]) + columns)
    row, old = _identity(key), _identity(key, "old.")
    body = _REFERENCE.sub("", definition.split("(", 1)[1]).replace(" AUTOINCREMENT", "")
    return [
        f"CREATE TABLE {schema}.{copy}({body}",
        *(f"CREATE UNIQUE INDEX {schema}.{copy}_{number} ON {copy}({sql.split('(', 1)[1]}"
          for number, sql in enumerate(indexes)),
        f"CREATE TABLE {schema}.{replaced}(identity)",
        f"CREATE TRIGGER {schema}.replace_in_{table} BEFORE UPDATE ON {table} BEGIN "
        f"DELETE FROM {copy}; INSERT INTO {copy}({names}) SELECT {names} FROM {table}; "
        f"UPDATE {copy} SET {', '.join(f'{c} = new.{c}' for c in columns)} WHERE {row} = {old}; "
        f"INSERT INTO {replaced} SELECT {row} FROM {table} WHERE {row} <> {old} AND {row} NOT IN "
        f"(SELECT {row} FROM {copy} WHERE {row} <> {_identity(key, 'new.')}); "
        f"DELETE FROM {table} WHERE {row} IN (SELECT identity FROM {replaced}); "
        f"DELETE FROM {replaced}; DELETE FROM {copy}; END",
        *_recreate_triggers(d, schema, table, key)]


def with_explicit_replace(d: Difference, tables: set[str]) -> list[str]:
    """Each table is named with its schema. The added tables are empty after the last step."""
    return d.with_setup(*(step for name in sorted(tables) for step in _setup(d, *name.split("."))))
