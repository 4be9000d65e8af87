# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Lets Alembic alter constraints without its batch mode. Importing this registers it."""

import re
from typing import Any

from alembic.ddl.impl import DefaultImpl
from alembic.ddl.sqlite import SQLiteImpl

# A STRICT table stores the first name of each set in place of the others.
_STRICT_SYNONYMS = (
    {"TEXT", "VARCHAR", "CHAR"}, {"INT", "INTEGER", "BIGINT", "SMALLINT"},
    {"REAL", "FLOAT", "DOUBLE"}, {"TIMESTAMP", "DATETIME"},
)


def _is_strict(table: Any) -> bool:
    keywords = getattr(table, "kwargs", {})  # a column need not belong to a Table
    options = keywords.get("sdb_options") or ""
    return bool(keywords.get("sqlite_strict") or re.search(r"\bSTRICT\b", options, re.I))


class Migrations(SQLiteImpl):
    """Alembic looks this up by the dialect's name, so it must leave other drivers as they are."""

    __dialect__ = "sqlite"

    def _is_sdb(self) -> bool:
        return getattr(self.dialect, "driver", None) == "sdb"  # SQLite's base dialect has none

    def add_constraint(self, const: Any, **keywords: Any) -> None:
        (DefaultImpl if self._is_sdb() else SQLiteImpl).add_constraint(self, const, **keywords)

    def drop_constraint(self, const: Any, **keywords: Any) -> None:
        (DefaultImpl if self._is_sdb() else SQLiteImpl).drop_constraint(self, const, **keywords)

    def compare_type(self, inspector_column: Any, metadata_column: Any) -> bool:
        if self._is_sdb() and _is_strict(metadata_column.table):
            names = {
                re.split(r"\W", column.type.compile(self.dialect))[0].upper()
                for column in (inspector_column, metadata_column)
            }
            if any(names <= synonyms for synonyms in _STRICT_SYNONYMS):
                return False
        return bool(super().compare_type(inspector_column, metadata_column))
