# SPDX-License-Identifier: Apache-2.0
"""Writes, reads and compares the definitions of search indexes, for the ORMs' migrations.

A search index is one with a method: CREATE INDEX ... USING vector, fulltext, spatial and so on.
"""

import warnings
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from . import _ddl

_DEFAULTS = {"metric": "l2", "effort": 1.0, "ranking": "bm25"}


def parameters(options: Mapping[str, Any]) -> str | None:
    """Return the text within the parentheses of a WITH clause. Options of None are left out."""

    def literal(value: Any) -> str:
        if isinstance(value, (list, tuple)):
            value = ", ".join(map(str, value))
        if isinstance(value, str):
            return "'" + value.replace("'", "''") + "'"
        return str(value) if isinstance(value, int) else repr(float(value))

    given = [f"{name} = {literal(value)}" for name, value in options.items() if value is not None]
    return ", ".join(given) or None


def _number_or_text(text: str) -> float | str:
    try:
        return float(text)
    except ValueError:
        return text


def parse_options(text: str | None) -> dict[str, Any]:
    """The reverse of parameters(), with one spelling for each value."""
    options: dict[str, Any] = {}
    for option in _ddl.split_list(text or ""):
        name, *rest = _ddl.tokens(option)
        name, value = name.lower(), "".join(rest[1:])
        if value.startswith("'"):
            value = value[1:-1].replace("''", "'")
        if name == "weights":
            options[name] = [_number_or_text(weight) for weight in value.split(",")]
        else:
            options[name] = value if name == "tokenize" else _number_or_text(value.lower())
    return options


def _canonical(sql: str | None) -> list[str]:
    return [token if token[:1] == "'" else token.lower() for token in _ddl.tokens(sql or "")]


class Definition(NamedTuple):
    """The clauses of CREATE INDEX that follow the table's name, as SQL text without comments."""

    method: str
    keys: str
    parameters: str | None
    where: str | None

    @classmethod
    def parse(cls, sql: str) -> "Definition | None":
        """Return None for an ordinary index."""
        sql = _ddl.without_comments(sql)
        if not (method := _ddl.method(sql)):
            return None
        keys = _ddl.split(sql)[1][1:-1].strip()
        return cls(method, keys, _ddl.index_parameters(sql), _ddl.index_condition(sql))

    def __str__(self) -> str:
        return (f"USING {self.method}({self.keys})"
                + (f" WITH ({self.parameters})" if self.parameters else "")
                + (f" WHERE {self.where}" if self.where else ""))

    @property
    def has_expression(self) -> bool:
        return any(len(list(_ddl.tokens(key))) > 1 for key in _ddl.split_list(self.keys))

    def key_columns(self, columns: Iterable[str]) -> list[str]:
        """Return those of a table's columns that the keys use, in the order of the keys."""
        return _ddl.columns_in(self.keys, columns)

    def uses(self, columns: Sequence[str]) -> list[str]:
        return _ddl.columns_in(f"{self.keys}, {self.where or ''}", columns)

    def with_renamed(self, columns: Mapping[str, str]) -> "Definition":
        return self._replace(keys=_ddl.rename_columns(self.keys, columns),
                             where=self.where and _ddl.rename_columns(self.where, columns))

    def creates(self, stored: "Definition") -> bool:
        """Return whether this declaration gives the stored index."""
        mine, its = ({**_DEFAULTS, **parse_options(d.parameters)} for d in (self, stored))
        # The database adds the default tokenizer to the definition. Early releases had another.
        if "tokenize" in its:
            mine.setdefault("tokenize", "unspaced")
        return (self.method == stored.method and mine == its
                and _canonical(self.keys) == _canonical(stored.keys)
                and _canonical(self.where) == _canonical(stored.where))


def warn_of_drop(name: str, table: str, definition: Definition, column: str) -> None:
    warnings.warn(f"the table {table} loses the column {column}, and with it the "
                  f"index {name} {definition}", RuntimeWarning, stacklevel=2)


def choose_fulltext(table: str, declared: Sequence[str], name: str | None) -> str:
    """Return the name by which MATCH and the ranking functions find a table's full-text index."""
    if name is None and len(declared) > 1:
        raise ValueError(f"{table} has several full-text indexes, so pass one of these as "
                         f"`index`: {', '.join(sorted(declared))}")
    return name or (declared[0] if declared else table)
