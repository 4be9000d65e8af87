# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-decorators
"""Search indexes in Alembic, which by itself compares only an index's name and columns."""

import logging
from contextlib import closing
from typing import Any

import sqlalchemy as sa
from alembic.autogenerate import comparators
from alembic.operations import ops
from alembic.util import CommandError

from ._restored_indexes import MARK, restored
from ._search_index import Definition, warn_of_drop
from ._sqlalchemy_search import (
    FullTextIndex, VectorIndex, index_arguments, index_name, index_option,
)

_log = logging.getLogger("alembic.autogenerate.compare")


def is_sdb(dialect: Any) -> bool:
    return getattr(dialect, "driver", None) == "sdb"  # SQLite's base dialect has none


def _definition(index: Any, dialect: Any) -> Definition | None:
    if not index_option(index, "using"):
        return None
    return Definition.parse(str(sa.schema.CreateIndex(index).compile(dialect=dialect)))


def _detached(name: str, definition: Definition, table: Any) -> Any:
    """Return an Index on a copy of the table, because the program's own must not gain one."""
    names = [column.name for column in table.columns]
    columns, keywords = index_arguments(definition, names)
    index = sa.Index(sa.schema.conv(name), *columns, **keywords)
    sa.Table(table.name, sa.MetaData(), *map(sa.Column, names), index, schema=table.schema)
    return index


def _describes(declared: Any, reflected: Any, dialect: Any) -> bool:
    """Return whether the model's index stands for the database's index of the same name.

    A plain Index without sdb_with leaves the method and the options to the migrations.
    """
    stored, wanted = (_definition(index, dialect) for index in (reflected, declared))
    if isinstance(declared, (FullTextIndex, VectorIndex)) or index_option(declared, "with"):
        return bool(stored and wanted and wanted.creates(stored))
    if stored and stored.has_expression and not all(
        isinstance(key, sa.Column) for key in declared.expressions
    ):
        return True
    mine, its = ([column.name for column in index.columns] for index in (declared, reflected))
    return mine == its and bool(declared.unique) == bool(reflected.unique)


def exclude_from_comparison(connection: Any, reflected: set[Any], declared: set[Any]) -> None:
    """Remove the indexes that _compare() handles from those that Alembic compares."""
    dialect = connection.dialect
    names = {index_name(index, dialect) for index in declared if index_option(index, "using")}
    for table in {index.table for index in reflected}:
        names.update(dialect.get_search_indexes(connection, table.name, table.schema))
    for indexes in reflected, declared:
        for index in [index for index in indexes if index_name(index, dialect) in names]:
            indexes.remove(index)


@comparators.dispatch_for("table")
def _compare(
    context: Any, changes: Any, schema: str | None, table: str, reflected: Any, declared: Any
) -> None:
    dialect = context.dialect
    if not is_sdb(dialect):
        return
    old, new = ({index_name(index, dialect): index for index in getattr(side, "indexes", ())}
                for side in (reflected, declared))
    if reflected is not None:  # Alembic 1.8 adds a copy of each index without its options
        found = dialect.get_search_indexes(context.connection, table, schema)
        old.update({name: _detached(name, found[name], reflected) for name in found})
    parents = {"table_name": table, "schema_name": schema}
    old = {name: old[name] for name in old if context.run_name_filters(name, "index", parents)}
    for name in sorted({*old, *new}):
        before, after = old.get(name), new.get(name)
        stored, wanted = (index and _definition(index, dialect) for index in (before, after))
        if not (stored or wanted) or (before and after and _describes(after, before, dialect)):
            continue
        if stored and stored.has_expression and not after and declared is not None:
            continue  # Alembic leaves indexes on expressions alone, so models omit them
        if not context.run_object_filters(
            after or before, name, "index", after is None, after and before
        ):
            continue
        if before:
            level = logging.INFO if wanted or not stored else logging.WARNING
            _log.log(level, "Detected removed index %r on %r %s", name, table, stored or "")
            changes.ops.append(ops.DropIndexOp.from_index(before))
        if after:
            _log.info("Detected added index %r on %r %s", name, table, wanted or "")
            index = _detached(name, wanted, declared) if wanted else after
            changes.ops.append(ops.CreateIndexOp.from_index(index))


def keep_in_batch(connection: Any, batch: Any, table: Any) -> None:
    """Make a rebuild restore each search index that it does not drop by name.

    `table` is reflected, or is the migration's `copy_from`, which may lack indexes and columns.
    """
    dialect = connection.dialect
    stored = dialect.get_search_indexes(connection, table.name, table.schema)
    if not stored:
        return
    known = {index.name for index in table.indexes}
    kept = {column.name: batch.columns[column.name].name
            for column in table.columns if column.name in batch.columns}
    renamed = {old: new for old, new in kept.items() if old != new}
    removed = [column["name"] for column in sa.inspect(connection).get_columns(
        table.name, table.schema) if column["name"].lower() not in map(str.lower, kept)]
    for name, definition in stored.items():
        if name in batch.new_indexes or (name in known and name not in batch.indexes):
            continue
        given = batch.indexes.pop(name, None)
        definition = given and _definition(given, dialect) or definition
        if not (lost := definition.uses(removed)):
            index = batch.indexes[name] = _detached(name, definition, table)
            definition = definition.with_renamed(renamed)
            index.dialect_kwargs.update(index_arguments(definition, ())[1])
            with closing(connection.connection.cursor()) as cursor:
                was_restored = name in restored(cursor, table.schema, table.name)
            if was_restored or not given or definition.has_expression:  # Alembic would lose it
                index.dialect_kwargs["sdb_keys"] = f"{MARK} {definition.keys}"
        elif given and not definition.has_expression:
            raise CommandError(f"the index {name} uses the column {lost[0]}; drop the index first")
        else:  # existing migrations do this, and must still run
            warn_of_drop(name, table.name, definition, lost[0])
