# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""Django's inspectdb with vector fields. A backend alone can add no import and no argument."""

from collections.abc import Iterator
from typing import Any

from django.core.management.commands import inspectdb
from django.db import connections

from ...._vector_columns import parse_type
from ...base import DatabaseWrapper
from ...fields import BitField, HalfVectorField, Int8VectorField, VectorField

_FIELDS = {field.format: field for field in (BitField, HalfVectorField, Int8VectorField)}


class Command(inspectdb.Command):
    def handle_inspection(self, options: dict[str, Any]) -> Iterator[str]:
        is_sdb = isinstance(connections[options["database"]], DatabaseWrapper)
        for line in super().handle_inspection(options):
            if is_sdb and line == f"from {self.db_module} import models":
                yield "import sdb.django"
            yield line

    def get_field_type(self, connection: Any, table_name: str, row: Any) -> Any:
        vector = parse_type(row.type_code) if isinstance(connection, DatabaseWrapper) else None
        if vector and vector.is_number_in_plain_table:
            strict = "SELECT 1 FROM pragma_table_list(?) WHERE strict"
            vector = vector if connection.sdb.execute(strict, [table_name]).fetchall() else None
        if not vector:
            return super().get_field_type(connection, table_name, row)
        field = _FIELDS.get(vector.format, VectorField)
        size = {field.size_argument: vector.dimensions} if vector.dimensions else {}
        notes = [] if field.format == vector.format else [f"The column is {row.type_code}."]
        return f"sdb.django.{field.__name__}", size, notes
