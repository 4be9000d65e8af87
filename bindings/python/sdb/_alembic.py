# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Teaches Alembic sdb's ALTER TABLE, types and search indexes. Importing this registers it."""

import re
from typing import Any

from alembic.ddl.impl import DefaultImpl
from alembic.ddl.sqlite import SQLiteImpl
from sqlalchemy import Column
from sqlalchemy.dialects.sqlite.base import SQLiteDialect
from sqlalchemy.sql.expression import TextClause

from . import _alembic_indexes, _vector_columns
from ._sqlalchemy_search import escape_colons
from ._sqlalchemy_vectors import RawVector, VectorType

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
        return _alembic_indexes.is_sdb(self.dialect)

    def _vector_shape(self, kind: Any) -> tuple[str, int | None] | None:
        """Return the format and the dimensions of a vector type, which has several names."""
        if not self._is_sdb() or kind._isnull:
            return None
        parsed = _vector_columns.parse_type(kind.compile(self.dialect))
        return (parsed.format, parsed.dimensions) if parsed else None

    def _affinity(self, vector: VectorType) -> Any:
        """Return the type that SQLite's dialect reflects for a vector column."""
        name = vector.spec if isinstance(vector, RawVector) else type(vector).__name__
        return SQLiteDialect._resolve_type_affinity(self.dialect, name.partition("(")[0])

    def add_constraint(self, const: Any, **keywords: Any) -> None:
        (DefaultImpl if self._is_sdb() else SQLiteImpl).add_constraint(self, const, **keywords)

    def drop_constraint(self, const: Any, **keywords: Any) -> None:
        (DefaultImpl if self._is_sdb() else SQLiteImpl).drop_constraint(self, const, **keywords)

    def compare_type(self, inspector_column: Any, metadata_column: Any) -> bool:
        stored, wanted = inspector_column.type, metadata_column.type
        if self._is_sdb() and isinstance(stored, VectorType):
            if self._vector_shape(stored) == self._vector_shape(wanted):
                return False
            if isinstance(wanted._unwrapped_dialect_impl(self.dialect), VectorType):
                return True
            # A model may map the column with any other type that SQLite's dialect accepts for it.
            inspector_column = Column(inspector_column.name, self._affinity(stored))
            if inspector_column.type._isnull:
                return False
        if self._is_sdb() and _is_strict(metadata_column.table):
            names = {
                re.split(r"\W", column.type.compile(self.dialect))[0].upper()
                for column in (inspector_column, metadata_column)
            }
            if any(names <= synonyms for synonyms in _STRICT_SYNONYMS):
                return False
        return bool(super().compare_type(inspector_column, metadata_column))

    def render_type(self, kind: Any, context: Any) -> Any:
        if not type(kind).__module__.startswith("sdb."):
            return super().render_type(kind, context)
        context.imports.add("import sdb.sqlalchemy")
        return f"sdb.sqlalchemy.{kind!r}"

    def render_ddl_sql_expr(self, expression: Any, **keywords: Any) -> str:
        sql: str = super().render_ddl_sql_expr(expression, **keywords)
        # The migration passes the condition of a partial index to text() again.
        is_text = isinstance(expression, TextClause) and not any(keywords.values())
        return escape_colons(sql) if self._is_sdb() and is_text else sql

    def correct_for_autogen_constraints(
        self, old_uniques: Any, old_indexes: Any, new_uniques: Any, new_indexes: Any
    ) -> None:
        if self._is_sdb():
            _alembic_indexes.exclude_from_comparison(self.connection, old_indexes, new_indexes)
        super().correct_for_autogen_constraints(old_uniques, old_indexes, new_uniques, new_indexes)

    def prep_table_for_batch(self, batch: Any, table: Any) -> None:
        if self._is_sdb() and not self.as_sql:
            _alembic_indexes.keep_in_batch(self.connection, batch, table)
        super().prep_table_for_batch(batch, table)

    def cast_for_batch_migrate(self, column: Any, transfer: Any, new_type: Any) -> None:
        if not self._vector_shape(new_type):  # a vector column checks its values, without CAST
            super().cast_for_batch_migrate(column, transfer, new_type)
