# SPDX-License-Identifier: Apache-2.0
"""The model: a SQLite database that runs a program while it is generated.

The generator asks it for names and keys, so that most statements refer to things that exist. Its
answers are never compared.
"""

import sqlite3
from typing import Any, NamedTuple

import template
from vocabulary import KIND_OF_TYPE

INSTRUCTIONS_MAX = 20_000_000  # for one statement; recursive triggers can take exponential time


class Column(NamedTuple):
    name: str
    kind: str
    key_position: int = 0  # 0 outside the primary key
    is_generated: bool = False
    is_required: bool = False


class SchemaObject(NamedTuple):
    schema: str
    type: str
    sql: str


class Model:
    """It has one connection, so it only approximates a program with two."""

    def __init__(self) -> None:
        self._db = sqlite3.connect(":memory:", isolation_level=None, cached_statements=0)
        self._db.set_progress_handler(lambda: 1, INSTRUCTIONS_MAX)
        self._answers: dict[str, list[Any]] = {}
        self._columns: dict[str, list[Column]] = {}
        self._objects: dict[str, SchemaObject] | None = None

    def close(self) -> None:
        self._db.close()

    @property
    def in_transaction(self) -> bool:
        return self._db.in_transaction

    def run(self, step: str) -> bool:
        """Runs a step. Many are meant to fail. Returns False if it was interrupted for taking too
        long, which rolls the transaction back."""
        was_in_transaction, has_ended = self.in_transaction, True
        for sql in self._statements_of(step):
            try:
                self._db.execute(sql).fetchall()
            except sqlite3.Error as error:
                has_ended = str(error) != "interrupted"
        if not template.is_data_statement(step) or was_in_transaction != self.in_transaction:
            self._answers, self._columns, self._objects = {}, {}, None
        return has_ended

    def _statements_of(self, step: str) -> list[str]:
        if step.startswith(".attach"):
            return ["ATTACH ':memory:' AS aux"]
        if step == ".reopen":
            temporary = [(o.type, name) for name, o in self.objects().items() if o.schema == "temp"]
            return ["ROLLBACK"] + [f"DROP {kind} temp.{name}" for kind, name in temporary]
        return [] if step.startswith(".") else [template.plain(step)]

    def query(self, sql: str) -> list[Any]:
        """Returns no rows if the query fails, as on a view that a migration has broken."""
        try:
            return self._db.execute(sql).fetchall()
        except sqlite3.Error:
            return []

    def ask(self, sql: str) -> list[Any]:
        """Runs a query whose answer depends only on the schema."""
        if sql not in self._answers:
            self._answers[sql] = self.query(sql)
        return self._answers[sql]

    def objects(self) -> dict[str, SchemaObject]:
        if self._objects is None:
            self._objects = {
                name: SchemaObject(schema, kind, sql)
                for schema in ("main", "temp", "aux")
                for name, kind, sql in self.query(
                    f"SELECT name, type, sql FROM {schema}.sqlite_master ORDER BY 1"
                )
            }
        return self._objects

    def names(self, prefix: str, schema: str | None = None) -> list[str]:
        """Lists the objects that are named by one of these letters and a number."""
        return [
            name
            for name, found in self.objects().items()
            if name[0] in prefix and name[1:].isdigit() and schema in (None, found.schema)
        ]

    def schema_of(self, name: str) -> str:
        return self.objects()[name].schema

    def columns(self, table: str) -> list[Column]:
        if table not in self._columns:
            self._columns[table] = [
                Column(name, KIND_OF_TYPE.get(declared.upper(), "any"), key, hidden != 0,
                       required and default is None)
                for _, name, declared, required, default, key, hidden in self.query(
                    f"PRAGMA table_xinfo({table})"
                )
            ]
        return self._columns[table]

    def writable(self, table: str) -> list[Column]:
        return [c for c in self.columns(table) if not c.is_generated]

    def key(self, table: str) -> list[Column]:
        """Returns the primary key in its order, or else the first column."""
        key = [c for c in self.columns(table) if c.key_position]
        return sorted(key, key=lambda c: c.key_position) or self.columns(table)[:1]

    def unique_keys(self, table: str) -> list[list[str | None]]:
        """Lists the columns of each unique index. An expression is None."""
        return [
            [row[2] for row in self.ask(f"PRAGMA index_info({index[1]})")]
            for index in self.ask(f"PRAGMA index_list({table})")
            if index[2]
        ]

    def parent_keys(self, table: str, column: str) -> list[str]:
        """Returns literals for some keys of the table that the column refers to, if any."""
        for row in self.ask(f"PRAGMA foreign_key_list({table})"):
            if row[3] == column:
                keys = self.query(f"SELECT quote({row[4]}) FROM {row[2]} LIMIT 30")
                return sorted(key for key, in keys)
        return []
