# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any
"""The dialect for SQLAlchemy 1.4 and 2: create_engine("sdb:///app.sdb")."""

from collections.abc import Callable
from decimal import Decimal
from types import ModuleType
from typing import Any

from sqlalchemy import pool, types
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite

import sdb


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


class Dialect(SQLiteDialect_pysqlite):
    """SQLite's dialect on sdb. It keeps the name "sqlite", by which Alembic and others know it."""

    driver = "sdb"
    supports_statement_cache = True
    colspecs = {
        **SQLiteDialect_pysqlite.colspecs, types.Numeric: _Numeric, types.Float: types.Float
    }

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return sdb

    dbapi = import_dbapi  # its name in 1.4

    @classmethod
    def get_pool_class(cls, url: Any) -> Any:
        # 1.4 would close the database, and so drop its cache, after every use.
        return pool.QueuePool if cls._is_url_file_db(url) else super().get_pool_class(url)

    def create_connect_args(self, url: Any) -> tuple[list[str], dict[str, Any]]:
        arguments, options = super().create_connect_args(url)
        options.setdefault("check_same_thread", not self._is_url_file_db(url))
        return arguments, {**options, "native_types": False}  # SQLAlchemy's types parse text

    def do_savepoint(self, connection: Any, name: str) -> None:
        # Without an outer transaction, releasing the savepoint would commit.
        driver = connection.connection
        if not driver.in_transaction and driver.isolation_level is not None:
            driver.execute("BEGIN")
        super().do_savepoint(connection, name)


# An installed wheel also declares these as entry points.
registry.register("sdb", __name__, "Dialect")
registry.register("sqlite.sdb", __name__, "Dialect")
