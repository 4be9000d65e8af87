# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""The dialect for SQLAlchemy 1.4 and 2: create_engine("sdb:///app.sdb")."""

import importlib
import re
import sys
from collections.abc import Callable
from decimal import Decimal
from types import ModuleType
from typing import Any

from sqlalchemy import Index, Table, engine, pool, types
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.sqlite.base import DATETIME, TIME, SQLiteDDLCompiler
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite

import sdb

from . import _ddl, _restored_indexes, _sqlalchemy_vectors, _values, _vector_columns
from ._search_index import Definition
from ._sqlalchemy_search import FullTextIndex, VectorIndex, index_arguments, match, rank
from ._sqlalchemy_vectors import BIT, HALFVEC, INT8VEC, VECTOR, RawVector

Vector = VECTOR  # pgvector has both names

__all__ = [
    "BIT", "HALFVEC", "INT8VEC", "INTERVAL", "TIMESTAMPTZ", "UUID", "VECTOR", "Dialect",
    "FullTextIndex", "Nested", "RawVector", "Vector", "VectorIndex", "match", "rank",
]

_SQLITE_TYPES = SQLiteDialect_pysqlite.colspecs
_HAS_SQLITE_STRICT = "strict" in dict(SQLiteDialect_pysqlite.construct_arguments)[Table]
_HAS_MATERIALIZED_VIEWS = hasattr(engine.Inspector, "get_materialized_view_names")  # since 2.0
_NESTED_TYPE = re.compile(r"STRUCT\s*\(.*|.*\]", re.DOTALL)


class _Numeric(types.Numeric):
    """Keeps all digits of a STRICT table's DECIMAL, which arrives as text."""

    def bind_processor(self, dialect: Any) -> None:
        return None

    def result_processor(self, dialect: Any, coltype: Any) -> Callable[[Any], Any]:
        scale = self._effective_decimal_return_scale

        def convert(value: Any) -> Any:
            if value is None or not self.asdecimal:
                return float(value) if isinstance(value, str) else value
            return Decimal(value if isinstance(value, str) else f"{Decimal(value):.{scale}f}")

        return convert


def _pad_fraction(text: str) -> str:
    """A typed column drops trailing zeros, and SQLAlchemy 1.4 reads ".5" as 5 microseconds."""
    seconds, _, fraction = text.partition(".")
    return f"{seconds}.{fraction:0<6.6}" if fraction.isdigit() else text


class _TypedTime(types.TypeEngine):
    """Binds the text that SQLite's dialect writes for a date or a time, with its SQL type."""

    sql_type: str

    def bind_processor(self, dialect: Any) -> Any:
        write = super().bind_processor(dialect)
        if not write or self._storage_format != type(self)._storage_format:
            return write  # the driver adapts the value, or SQL may be unable to read the format
        kind = self.sql_type
        return lambda value: None if value is None else _values.TypedText.of(kind, write(value))

    def result_processor(self, dialect: Any, coltype: Any) -> Any:
        read = super().result_processor(dialect, coltype)
        if not read or self._storage_format != type(self)._storage_format:
            return read
        return lambda value: read(_pad_fraction(value) if isinstance(value, str) else value)


class _Date(_TypedTime, _SQLITE_TYPES[types.Date]):  # type: ignore[misc,valid-type]
    sql_type = "DATE"


class _DateTime(_TypedTime, _SQLITE_TYPES[types.DateTime]):  # type: ignore[misc,valid-type]
    sql_type = "TIMESTAMP"


class _Timestamp(_TypedTime, _SQLITE_TYPES[types.TIMESTAMP]):  # type: ignore[misc,valid-type]
    sql_type = "TIMESTAMP"


class _Time(_TypedTime, _SQLITE_TYPES[types.Time]):  # type: ignore[misc,valid-type]
    sql_type = "TIME"


class _NativeType(types.UserDefinedType):
    """A type of STRICT and TYPED tables that SQLite lacks. The driver binds its values itself."""

    def get_col_spec(self, **_: Any) -> str:
        return type(self).__name__

    def result_processor(self, dialect: Any, coltype: Any) -> Callable[[Any], Any]:
        kind = self.get_col_spec()
        # A plain table can also have numbers in such a column.
        return lambda value: (
            _values.parse(None, kind, value) if isinstance(value, (str, bytes)) else value
        )


class INTERVAL(_NativeType):
    """A timedelta, or an sdb.Interval if it has months."""

    cache_ok = True


class TIMESTAMPTZ(_NativeType):
    """A datetime, which is returned in UTC."""

    cache_ok = True


class UUID(_NativeType):
    """A uuid.UUID."""

    cache_ok = True


class Nested(types.UserDefinedType):
    """A list or a struct of the standard dialect. `spec` is its type as DESCRIBE prints it."""

    cache_ok = True
    hashable = False

    def __init__(self, spec: str) -> None:
        self.spec = spec

    def get_col_spec(self, **_: Any) -> str:
        return self.spec

    def result_processor(self, dialect: Any, coltype: Any) -> Callable[[Any], Any]:
        read = _values._nested_parser(self.spec)
        return lambda value: read(value) if isinstance(value, str) else value


class _DialectName:
    """Alembic reads the name to choose its implementation, so ours is registered then.

    Importing Alembic unconditionally would slow down every other program.
    """

    def __get__(self, dialect: object, kind: object = None) -> str:
        if "sdb._alembic" not in sys.modules and "alembic" in sys.modules:
            importlib.import_module("sdb._alembic")
        return "sqlite"


class _DDLCompiler(SQLiteDDLCompiler):
    def post_create_table(self, table: Any) -> str:
        standard: str = super().post_create_table(table)
        own = table.dialect_options["sdb"]["options"]
        return f"{standard}{',' if standard else ''} {own}" if own else standard

    def visit_primary_key_constraint(self, constraint: Any, **keywords: Any) -> str | None:
        # The key of a time series is its tags and its time, and cannot be declared.
        table = constraint.table
        options = table.dialect_options["sdb"]["options"] or ""
        if re.search(r"\bENGINE\s*=\s*SERIES\b", options, re.I):
            key = [c for c in table.columns if isinstance(c.type, (types.String, types.DateTime))]
            if set(key) == set(constraint.columns):
                return None
        clause: str = super().visit_primary_key_constraint(constraint, **keywords)
        return clause

    def visit_create_index(self, create: Any, *arguments: Any, **keywords: Any) -> str:
        head, keys, tail = _ddl.split(super().visit_create_index(create, *arguments, **keywords))
        options = create.element.dialect_options["sdb"]
        if options["using"]:
            head += f"USING {self.preparer.quote(options['using'])} "
        if options["keys"]:
            keys = f"({options['keys']})"
        if options["with"]:
            keys += f" WITH ({options['with']})"
        return head + keys + tail


class Dialect(SQLiteDialect_pysqlite):
    """SQLite's dialect on sdb. It keeps the name "sqlite", by which Alembic and others know it."""

    name = _DialectName()
    driver = "sdb"
    supports_statement_cache = True
    colspecs = {
        **_SQLITE_TYPES, types.Numeric: _Numeric, types.Float: types.Float, types.Date: _Date,
        types.DateTime: _DateTime, types.TIMESTAMP: _Timestamp, types.Time: _Time,
        DATETIME: DATETIME, TIME: TIME,  # an application may have overridden their methods
    }
    ischema_names = {
        **SQLiteDialect_pysqlite.ischema_names, "INTERVAL": INTERVAL, "UUID": UUID,
        "TIMESTAMPTZ": TIMESTAMPTZ, "TIMESTAMP WITH TIME ZONE": TIMESTAMPTZ, "BYTEA": types.BLOB,
        "SERIAL": types.INTEGER, "BIGSERIAL": types.INTEGER, "SMALLSERIAL": types.INTEGER,
    }
    ddl_compiler = _DDLCompiler
    # The arguments that begin with sdb_. Those with sqlite_ stay with SQLite's dialect.
    construct_arguments = [
        (Table, {"options": None}), (Index, {"using": None, "keys": None, "with": None}),
    ]

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return sdb

    dbapi = import_dbapi  # its name in 1.4

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        # 1.4 would close the database, and so drop its cache, after every use.
        return pool.QueuePool if cls._is_url_file_db(url) else super().get_pool_class(url)

    def create_connect_args(self, url: Any) -> tuple[list[str], dict[str, Any]]:
        names = ("backend", "compatibility", "dialect")  # connect() refuses the removed option
        own = {name: url.query[name] for name in names if name in url.query}
        arguments, options = super().create_connect_args(url.difference_update_query(own))
        options.update(own)
        options.setdefault("check_same_thread", not self._is_url_file_db(url))
        return arguments, {**options, "native_types": False}  # SQLAlchemy's types parse text

    @classmethod
    def get_async_dialect_cls(cls, url: Any) -> Any:
        return importlib.import_module("sdb._sqlalchemy_async").AsyncDialect

    def initialize(self, connection: Any) -> None:
        super().initialize(connection)
        self.div_is_floordiv = connection.exec_driver_sql("PRAGMA dialect").scalar() == "sqlite"

    def do_begin(self, connection: Any) -> None:
        connection._set_managed(True)

    def do_commit(self, connection: Any) -> None:
        super().do_commit(connection)
        connection._set_managed(False)

    def do_rollback(self, connection: Any) -> None:
        super().do_rollback(connection)
        connection._set_managed(False)

    def do_execute(self, cursor: Any, statement: str, parameters: Any, context: Any = None) -> None:
        if _restored_indexes.MAY_CONFLICT.match(statement):
            with _restored_indexes.making_way(cursor, statement):
                cursor.execute(statement, parameters)
        else:
            cursor.execute(statement, parameters)

    def do_execute_no_params(self, cursor: Any, statement: str, context: Any = None) -> None:
        self.do_execute(cursor, statement, (), context)

    def do_savepoint(self, connection: Any, name: str) -> None:
        # Without an outer transaction, releasing the savepoint would commit.
        driver = connection.connection
        if not driver.in_transaction and driver.isolation_level is not None:
            driver.execute("BEGIN")
        super().do_savepoint(connection, name)

    # ---- reflection ----
    # Alembic's batch mode rebuilds a table from its reflection, and loses whatever that omits.

    def _definitions(
        self, connection: Any, schema: str | None, condition: str, *parameters: str
    ) -> dict[str, str]:
        """Return the SQL of the matching objects by name. A temporary one hides its namesake."""
        catalogs = ["sqlite_master", "sqlite_temp_master"]
        if schema:
            catalogs = [f"{self.identifier_preparer.quote_identifier(schema)}.sqlite_master"]
        return {
            name: sql
            for catalog in catalogs
            for name, sql in connection.exec_driver_sql(
                f"SELECT name, sql FROM {catalog} WHERE sql IS NOT NULL AND {condition}", parameters
            )
        }

    def get_table_names(self, connection: Any, schema: str | None = None, **kw: Any) -> list[str]:
        """Omit collections and graphs, which a migration would drop as unknown tables."""
        names: list[str] = super().get_table_names(connection, schema=schema, **kw)
        if kw.get("sqlite_include_internal"):
            return names
        virtual = self._definitions(connection, schema, "sql LIKE 'CREATE VIRTUAL TABLE%'")
        return [name for name in names if not _ddl.is_other_model(virtual.get(name, ""))]

    def get_materialized_view_names(
        self, connection: Any, schema: str | None = None, **kw: Any
    ) -> list[str]:
        return sorted(self._definitions(connection, schema, "sql LIKE 'CREATE MATERIALIZED VIEW%'"))

    def get_view_names(self, connection: Any, schema: str | None = None, **kw: Any) -> list[str]:
        names: list[str] = super().get_view_names(connection, schema=schema, **kw)
        if not _HAS_MATERIALIZED_VIEWS:
            return names
        return sorted({*names} - {*self.get_materialized_view_names(connection, schema)})

    def _resolve_type_affinity(self, declared: str) -> Any:
        vector = _vector_columns.parse_type(declared)
        if _NESTED_TYPE.fullmatch(declared) or (vector and vector.is_number_in_plain_table):
            return types.NullType()  # get_columns() asks for the exact type
        if vector:
            return _sqlalchemy_vectors.reflect(vector)
        return super()._resolve_type_affinity(declared)

    def _numbers_or_vectors(
        self, connection: Any, table_name: str, schema: str | None
    ) -> dict[str, Any]:
        """Return the types of columns such as BIT(8), which are vectors only in a strict table."""
        found = {}
        for row in self._get_table_pragma(connection, "table_xinfo", table_name, schema):
            vector = _vector_columns.parse_type(row[2])
            if vector and vector.is_number_in_plain_table:
                listed = self._get_table_pragma(connection, "table_list", table_name, schema)
                is_strict = listed and listed[0][5]
                found[row[1]] = (_sqlalchemy_vectors.reflect(vector) if is_strict
                                 else super()._resolve_type_affinity(row[2].upper()))
        return found

    def get_columns(
        self, connection: Any, table_name: str, schema: str | None = None, **kw: Any
    ) -> list[dict[str, Any]]:
        """Add the types that SQLite's PRAGMA lacks: lists, structs and a view's expressions."""
        columns = [dict(c) for c in super().get_columns(connection, table_name, schema, **kw)]
        untyped = {c["name"]: c for c in columns if isinstance(c["type"], types.NullType)}
        if untyped:
            for name, kind in self._numbers_or_vectors(connection, table_name, schema).items():
                if name in untyped:
                    untyped.pop(name)["type"] = kind
        if not untyped or not self._definitions(
            connection, schema, "name = ? COLLATE NOCASE AND (sql LIKE 'CREATE MATERIALIZED VIEW%' "
            "OR sql LIKE 'CREATE % /* sdb:standard */%')", table_name,
        ):
            return columns
        quote = self.identifier_preparer.quote_identifier
        table = ".".join(quote(part) for part in (schema, table_name) if part)
        for name, spec, *_ in connection.exec_driver_sql(f"DESCRIBE {table}"):
            if name in untyped and spec:
                if _NESTED_TYPE.fullmatch(spec):
                    untyped[name]["type"] = Nested(spec)
                elif vector := _vector_columns.parse_type(spec):
                    untyped[name]["type"] = _sqlalchemy_vectors.reflect(vector)
                elif spec.partition("(")[0] in self.ischema_names:
                    untyped[name]["type"] = self._resolve_type_affinity(spec)
        return columns

    def _get_table_sql(self, *arguments: Any, **keywords: Any) -> str | None:
        # SQLite's dialect fails on table options that it does not know.
        sql: str | None = super()._get_table_sql(*arguments, **keywords)
        return "".join(_ddl.split(sql)[:2]) if sql and sql.startswith("CREATE TABLE") else sql

    def get_table_options(
        self, connection: Any, table_name: str, schema: str | None = None, **kw: Any
    ) -> dict[str, Any]:
        sql = super()._get_table_sql(connection, table_name, schema=schema, **kw) or ""
        options: dict[str, Any] = {}
        own = []
        for option in _ddl.table_options(sql) if sql.startswith("CREATE TABLE") else []:
            if option.upper().split() == ["WITHOUT", "ROWID"]:
                options["sqlite_with_rowid"] = False
            elif option.upper() == "STRICT" and _HAS_SQLITE_STRICT:
                options["sqlite_strict"] = True
            else:
                own.append(option)
        return {**options, "sdb_options": ", ".join(own)} if own else options

    def get_search_indexes(
        self, connection: Any, table_name: str, schema: str | None = None
    ) -> dict[str, Definition]:
        """Return the definitions of a table's indexes that have a method, by name."""
        stored = self._definitions(
            connection, schema, "type = 'index' AND tbl_name = ? COLLATE NOCASE", table_name
        )
        return {name: parsed for name, sql in stored.items() if (parsed := Definition.parse(sql))}

    def _get_table_pragma(
        self, connection: Any, pragma: str, name: str, schema: str | None = None
    ) -> Any:
        rows = super()._get_table_pragma(connection, pragma, name, schema=schema)
        if pragma != "index_list":
            return rows
        # get_indexes() adds these. SQLite's dialect would warn of their expressions.
        own = self.get_search_indexes(connection, name, schema)
        return [row for row in rows if row[1] not in own]

    def get_indexes(
        self, connection: Any, table_name: str, schema: str | None = None, **kw: Any
    ) -> list[dict[str, Any]]:
        indexes = list(super().get_indexes(connection, table_name, schema=schema, **kw))
        for name, definition in self.get_search_indexes(connection, table_name, schema).items():
            rows = self._get_table_pragma(connection, "table_xinfo", table_name, schema)
            columns, options = index_arguments(definition, [row[1] for row in rows])
            indexes.append(
                {"name": name, "column_names": columns, "unique": 0, "dialect_options": options})
        return sorted(indexes, key=lambda index: str(index["name"]))


# An installed wheel also declares these as entry points.
registry.register("sdb", __name__, "Dialect")
registry.register("sdb.asyncio", "sdb._sqlalchemy_async", "AsyncDialect")
registry.register("sqlite.sdb", __name__, "Dialect")
