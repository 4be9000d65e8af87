# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any, allow-untyped-decorators
"""Django's SQLite backend on sdb. It keeps the vendor "sqlite", so that the ORM writes that SQL."""

import os
from collections.abc import Iterable, Mapping
from contextlib import closing
from datetime import date
from decimal import Decimal
from itertools import chain
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.db import NotSupportedError
from django.db.backends.sqlite3 import (
    _functions, base, client, creation, features, introspection,
)
from django.utils.asyncio import async_unsafe

import sdb

from .._ddl import is_other_model
from .._program import PROGRAM
from .._restored_indexes import MAY_CONFLICT, making_way
from .schema import DatabaseSchemaEditor

for _type in "BOOL", "DATE", "TIME", "DATETIME", "TIMESTAMP":
    sdb.register_converter(_type, base.Database.converters[_type])


def _adapt(value: Any) -> Any:
    """Django expects these as plain text. A registered adapter would affect all connections."""
    return str(value) if isinstance(value, (Decimal, date)) else value


def _adapt_all(parameters: Any) -> Any:
    if isinstance(parameters, Mapping):
        return {name: _adapt(value) for name, value in parameters.items()}
    return list(map(_adapt, parameters))


class Cursor(sdb.Cursor):
    """Takes Django's placeholders, %s and %(name)s."""

    def _translate(self, sql: str, parameters: Any) -> Any:
        names = list(parameters) if isinstance(parameters, Mapping) else None
        return base.SQLiteCursorWrapper.convert_query(self, sql, param_names=names)

    def execute(self, sql: str, parameters: Any = None, /) -> Any:
        if not MAY_CONFLICT.match(sql):
            return self._execute_translated(sql, parameters)
        with making_way(self, sql):
            return self._execute_translated(sql, parameters)

    def _execute_translated(self, sql: str, parameters: Any) -> Any:
        if parameters is None:
            return super().execute(sql)
        return super().execute(self._translate(sql, parameters), _adapt_all(parameters))

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Any:
        adapted = map(_adapt_all, rows)
        if (first := next(adapted, None)) is None:
            return self
        return super().executemany(self._translate(sql, first), chain([first], adapted))


class DatabaseClient(client.DatabaseClient):
    executable_name = PROGRAM


class DatabaseFeatures(features.DatabaseFeatures):
    """Django derives these from the version of the system's SQLite."""

    can_alter_table_drop_column = True
    can_return_columns_from_insert = True
    supports_aggregate_order_by_clause = True


class DatabaseIntrospection(introspection.DatabaseIntrospection):
    def get_table_list(self, cursor: Any) -> list[Any]:
        """Omit collections and graphs."""
        cursor.execute("SELECT name, sql FROM sqlite_master WHERE sql IS NOT NULL")
        hidden = {name for name, sql in cursor.fetchall() if is_other_model(sql)}
        return [table for table in super().get_table_list(cursor) if table.name not in hidden]


class DatabaseCreation(creation.DatabaseCreation):
    """Gives each process of a parallel test run a copy of the test database's file."""

    def get_test_db_clone_settings(self, suffix: object) -> Any:
        if self.connection.is_in_memory_db():
            raise NotSupportedError("parallel tests on sdb need a file: set NAME in the "
                                    "database's TEST settings")
        return super().get_test_db_clone_settings(suffix)

    def _connect(self, path: str) -> sdb.Connection:
        return sdb.connect(**self.connection.get_connection_params() | {"database": path})

    def _clone_test_db(self, suffix: object, verbosity: int, keepdb: bool = False) -> None:
        path = self.get_test_db_clone_settings(suffix)["NAME"]
        if not (keepdb and os.path.exists(path)):
            self.connection.ensure_connection()
            with closing(self._connect(path)) as copy:
                self.connection.connection.backup(copy)

    def _destroy_test_db(self, name: str, verbosity: int) -> None:
        if name and not self.is_in_memory_db(name):  # a worker exits without removing its log
            self._connect(name).close()
        super()._destroy_test_db(name, verbosity)

    def setup_worker_connection(self, worker: int) -> None:
        self.connection.settings_dict.update(self.get_test_db_clone_settings(worker))
        self.connection.close()


class DatabaseWrapper(base.DatabaseWrapper):
    display_name = "sdb"
    Database = sdb
    client_class = DatabaseClient
    creation_class = DatabaseCreation
    features_class = DatabaseFeatures
    introspection_class = DatabaseIntrospection
    SchemaEditorClass = DatabaseSchemaEditor

    @async_unsafe
    def get_new_connection(self, options: dict[str, Any]) -> Any:
        if options.get("dialect") not in (None, "sqlite"):
            raise ImproperlyConfigured("Django writes SQL for the dialect sqlite only")
        options = {"native_types": False, **options}
        connection = sdb.connect(**options)
        if connection.dialect != "sqlite":
            connection.close()
            raise ImproperlyConfigured("Django writes SQL for the dialect sqlite only, and "
                                       f"{options['database']} has another")
        _functions.register(connection)
        connection._set_managed(True)
        for command in "PRAGMA foreign_keys = ON", *getattr(self, "init_commands", ()):
            connection.execute(command)
        return connection

    def create_cursor(self, name: str | None = None) -> Any:
        return self.connection.cursor(Cursor)

    @property
    def sdb(self) -> Any:
        """The sdb.Connection. Its other models join Django's transaction."""
        self.ensure_connection()
        return self.connection
