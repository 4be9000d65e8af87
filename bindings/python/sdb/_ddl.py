# SPDX-License-Identifier: Apache-2.0
"""Finds the clauses of the CREATE statements in sqlite_schema, which no PRAGMA reports."""

import re
from collections.abc import Iterable, Iterator, Mapping

_TOKEN = re.compile(
    r"""(?P<comment>--[^\n]*|/\*.*?(?:\*/|\Z))
      | (?:'[^']*'?)+ | (?:"[^"]*"?)+ | (?:`[^`]*`?)+ | \[[^]]*]? | [\w$\x80-\U0010ffff]+ | \S""",
    re.DOTALL | re.VERBOSE,
)
_CALL = re.compile(r"\s*\(")


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def _outer_tokens(sql: str) -> Iterator[re.Match[str]]:
    """Yield the tokens outside parentheses, and the outermost parentheses themselves."""
    depth = 0
    for token in _TOKEN.finditer(sql):
        depth -= token[0] == ")"
        if depth == 0 and not token["comment"]:
            yield token
        depth += token[0] == "("


def tokens(sql: str) -> Iterator[str]:
    """Yield the tokens of any statement, with identifiers unquoted."""
    for token in _TOKEN.finditer(sql):
        text, quote = token[0], token[0][0]
        yield text[1:-1].replace(2 * quote, quote) if quote in '"`[' else text


def split(sql: str) -> tuple[str, str, str]:
    """Return the text before the first list in parentheses, that list, and the text after it."""
    start = 0
    for token in _outer_tokens(sql):
        if token[0] == "(":
            start = token.start()
        elif token[0] == ")":
            return sql[:start], sql[start : token.end()], sql[token.end() :]
    return sql, "", ""


def method(sql: str) -> str | None:
    """Return the name after USING, in lowercase: an index's method, or a virtual table's module."""
    words = [token[0].lower() for token in _outer_tokens(split(sql)[0])]
    return words[-1].strip("\"'`[]") if words[-2:-1] == ["using"] else None


def is_other_model(sql: str) -> bool:
    """Return whether a table is a collection or a graph, which an ORM should leave alone."""
    return sql.startswith("CREATE VIRTUAL TABLE") and method(sql) in ("collection", "graph")


def index_parameters(sql: str) -> str | None:
    """Return the text within the parentheses of an index's WITH clause."""
    keyword, parameters, _ = split(split(sql)[2])
    is_with = [token[0].upper() for token in _outer_tokens(keyword)] == ["WITH"]
    return parameters[1:-1] if is_with else None


def index_condition(sql: str) -> str | None:
    """Return the text after the WHERE of a partial index."""
    tail = split(sql)[2]
    where = next((token for token in _outer_tokens(tail) if token[0].upper() == "WHERE"), None)
    return tail[where.end() :].strip() if where else None


def without_comments(sql: str) -> str:
    return _TOKEN.sub(lambda token: " " if token["comment"] else token[0], sql)


def split_list(sql: str) -> list[str]:
    """Return the items between the commas that are outside parentheses, without comments."""
    sql = without_comments(sql)
    commas = [token.start() for token in _outer_tokens(sql) if token[0] == ","]
    items = (sql[start + 1 : end] for start, end in zip([-1, *commas], [*commas, len(sql)]))
    return [item.strip() for item in items if item.strip()]


def table_options(sql: str) -> list[str]:
    """Return the options that follow a table's columns, without comments."""
    return split_list(split(sql)[2])


def _column_tokens(sql: str, columns: Iterable[str]) -> Iterator[tuple[re.Match[str], str]]:
    """Yield each token of an expression that names one of the columns, with that column."""
    by_name = {column.lower(): column for column in columns}
    for token, text in zip(_TOKEN.finditer(sql), tokens(sql)):
        if text.lower() in by_name and not _CALL.match(sql, token.end()):
            yield token, by_name[text.lower()]


def columns_in(sql: str, columns: Iterable[str]) -> list[str]:
    """Return the columns that a list of expressions uses, in the order of their first use."""
    return list(dict.fromkeys(column for _, column in _column_tokens(sql, columns)))


def rename_columns(sql: str, names: Mapping[str, str]) -> str:
    """Return a list of expressions with the new names of columns."""
    for token, column in reversed(list(_column_tokens(sql, names))):
        sql = sql[: token.start()] + quote(names[column]) + sql[token.end() :]
    return sql
