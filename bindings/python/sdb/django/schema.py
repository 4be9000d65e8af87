# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Django rebuilds a table for most changes, and by itself restores only the declared indexes."""

from typing import Any

from django.db.backends.sqlite3 import schema
from django.db.backends.utils import strip_quotes

from .._ddl import quote
from .._restored_indexes import MARK
from .._search_index import Definition, warn_of_drop
from .indexes import CREATE_INDEX, SearchIndex


class DatabaseSchemaEditor(schema.DatabaseSchemaEditor):
    def execute(self, sql: Any, params: Any = ()) -> None:
        # A rebuild passes (), with which a % in an option or a condition would be a placeholder.
        super().execute(sql, None if getattr(sql, "template", None) == CREATE_INDEX else params)

    def _rows(self, sql: str, table: str) -> list[Any]:
        with self.connection.cursor() as cursor:
            return list(cursor.execute(sql, [table]).fetchall())

    def _remake_table(
        self, model: Any, create_field: Any = None, delete_field: Any = None,
        alter_fields: Any = None,
    ) -> None:
        table = strip_quotes(model._meta.db_table)
        declared = {index.name: index for index in model._meta.indexes}
        stored = self._rows("SELECT name, sql FROM sqlite_master WHERE type = 'index' "
                            "AND sql IS NOT NULL AND tbl_name = %s COLLATE NOCASE", table)
        renamed = {old.column: new.column for old, new in alter_fields or ()
                   if old.column != new.column}
        kept = {field.column.lower() for field in model._meta.local_concrete_fields
                if field is not delete_field} | {column.lower() for column in renamed}
        removed = [name for name, in self._rows("SELECT name FROM pragma_table_xinfo(%s)", table)
                   if name.lower() not in kept]
        restored = {}
        for name, sql in stored:
            definition = Definition.parse(sql)
            if not definition:
                continue
            if lost := definition.uses(removed):
                warn_of_drop(name, table, definition, lost[0])
            elif not isinstance(declared.get(name), SearchIndex):
                restored[name] = definition.with_renamed(renamed)

        super()._remake_table(model, create_field, delete_field, alter_fields)

        for name, definition in restored.items():
            quoted = quote(name)
            if name in declared:  # as an ordinary index, which stands for this one in the state
                self.execute(f"DROP INDEX {quoted}", None)
            marked = definition._replace(keys=f"{MARK} {definition.keys}")
            self.execute(f"CREATE INDEX {quoted} ON {self.quote_name(table)} {marked}", None)
