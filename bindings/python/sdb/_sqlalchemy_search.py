# SPDX-License-Identifier: Apache-2.0
# mypy: allow-subclassing-any, allow-untyped-decorators
"""Search indexes and full-text queries for SQLAlchemy. sdb.sqlalchemy exports them."""

import re
from collections.abc import Iterable, Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql import expression

from . import _search_index
from ._search_index import Definition
from ._text_query import check_mode, text_query


def _method(name: str, **options: Any) -> dict[str, str]:
    parameters = _search_index.parameters(options)
    return {"sdb_using": name, **({"sdb_with": parameters} if parameters else {})}


class VectorIndex(sa.Index):
    """An index for nearest-neighbor queries on a column or an expression."""

    def __init__(
        self, name: str | None, key: Any, *, metric: str | None = None,
        effort: float | None = None, codes: str | None = None, dimensions: int | None = None,
        **keywords: Any,
    ) -> None:
        method = _method("vector", metric=metric, effort=effort, codes=codes, dimensions=dimensions)
        super().__init__(name, key, **method, **keywords)


class FullTextIndex(sa.Index):
    """An index for match() and rank() on one or more columns."""

    def __init__(
        self, name: str | None, *columns: Any, tokenize: str | None = None,
        ranking: str | None = None, weights: Sequence[float] | None = None, **keywords: Any,
    ) -> None:
        method = _method("fulltext", tokenize=tokenize, ranking=ranking, weights=weights)
        super().__init__(name, *columns, **method, **keywords)


def index_option(index: Any, name: str) -> Any:
    return index.dialect_options["sdb"][name]


def index_name(index: Any, dialect: Any) -> str:
    """Return the name in the database, which a naming convention may give."""
    return str(dialect.identifier_preparer.format_constraint(index, _alembic_quote=False))


def escape_colons(sql: str) -> str:
    """Return SQL in which text() finds no parameter."""
    return re.sub(r"(?<![:\w\\]):(?=\w)", r"\\:", sql)


def index_arguments(
    definition: Definition, columns: Iterable[str]
) -> tuple[list[str], dict[str, Any]]:
    """Return the columns and the keywords of an Index on a table that has these columns.

    An expression is given as sdb_keys, because neither reflection in 1.4 nor Alembic's batch mode
    can carry one as a key.
    """
    keywords: dict[str, Any] = {"sdb_using": definition.method}
    if definition.has_expression:
        keywords["sdb_keys"] = definition.keys
    if definition.parameters:
        keywords["sdb_with"] = definition.parameters
    if definition.where:
        keywords["sqlite_where"] = sa.text(escape_colons(definition.where))
    return definition.key_columns(columns), keywords


class _IndexColumn(expression.FunctionElement):
    """The hidden column that has the name of a full-text index.

    Its arguments are a real column of the table, which follows the ORM's aliases, and that name.
    """

    name = "fulltext_index"
    inherit_cache = True


@compiles(_IndexColumn)
def _compile_index_column(element: Any, compiler: Any, **keywords: Any) -> str:
    anchor, name = element.clauses
    qualifier = compiler.process(anchor).removesuffix(compiler.process(anchor, include_table=False))
    return str(qualifier + compiler.process(name))


class _Query(sa.types.TypeDecorator):
    impl = sa.String
    cache_ok = True

    def __init__(self, mode: str, prefix: bool) -> None:
        super().__init__()
        self.mode = mode
        self.prefix = prefix

    def process_bind_param(self, value: Any, dialect: Any) -> str:
        return text_query(value, self.mode, self.prefix)


def _find_index(source: Any, name: str | None) -> tuple[Any, str]:
    """Return the hidden column of a full-text index, and the function that ranks by it."""
    columns = list(sa.inspect(source).selectable.columns)
    # With joined inheritance, the columns come from several tables.
    by_base = {base: column for column in columns for base in column.base_columns}
    tables = list(dict.fromkeys(base.table for base in by_base if isinstance(base, sa.Column)))
    if not tables:
        raise TypeError(f"a full-text search needs a Table or a mapped class, got {source!r}")
    dialect = sa.engine.default.DefaultDialect()
    declared = {index_name(index, dialect): index for table in tables for index in table.indexes
                if (index_option(index, "using") or "").lower() == "fulltext"}
    name = _search_index.choose_fulltext(tables[-1].name, list(declared), name)
    table, options = tables[-1], {}
    if name in declared:
        table = declared[name].table
        options = _search_index.parse_options(index_option(declared[name], "with"))
    anchor = next(column for base, column in by_base.items() if base.table is table)
    function = "tfidf" if options.get("ranking") == "tfidf" else "bm25"
    return _IndexColumn(anchor, sa.column(name)), function


def match(
    source: Any, text: Any, *, mode: str = "all", prefix: bool = False, index: str | None = None
) -> Any:
    """Return the condition that a row has the words of `text`, which is a str or a bindparam().

    `source` is a mapped class, a Table, an alias of either, or one indexed column.
    """
    check_mode(mode, prefix)
    if not isinstance(text, (str, expression.BindParameter)):
        raise TypeError(f"the text of a search must be a str, got {type(text).__name__}")
    if isinstance(source, sa.sql.ColumnElement) or hasattr(source, "property"):
        if index is not None:
            raise ValueError("a search in one column cannot name an index")
    else:
        source = _find_index(source, index)[0]
    return source.bool_op("MATCH")(sa.type_coerce(text, _Query(mode, prefix)))


def rank(source: Any, *, weights: Sequence[float] = (), index: str | None = None) -> Any:
    """Return the score that the query's match() gives a row of `source`. Smaller is better."""
    column, function = _find_index(source, index)
    return getattr(sa.func, function)(column, *map(float, weights), type_=sa.Float())
