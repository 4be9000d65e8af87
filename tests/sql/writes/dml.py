# SPDX-License-Identifier: Apache-2.0
"""Generates values, conditions, and the statements that read and change rows."""

import random
from collections.abc import Callable, Sequence
from typing import TypeVar

from model import Column, Model
from vocabulary import BULK_TYPES, CONDITIONS, CONFLICT_ACTIONS, EXPRESSIONS, LARGE_VALUES, VALUES

T = TypeVar("T")


class Dml:
    """`shape` decides the form of a statement and `data` its values, so that a form can recur.

    With the feature "order-free", no result may depend on the order in which rows are visited,
    unique keys are tried or triggers fire.
    """

    def __init__(self, seed: int, features: set[str]) -> None:
        self.shape = random.Random(2 * seed)
        self.data = random.Random(2 * seed + 1)
        self.features = features
        self.is_order_free = "order-free" in features
        self.model = Model()

    def pick(self, items: Sequence[T]) -> T:
        return self.shape.choice(items)

    def chance(self, probability: float) -> bool:
        return self.shape.random() < probability

    def maybe(self, probability: float, text: str) -> str:
        return f"«{text}»" if self.chance(probability) else ""

    def some(self, items: Sequence[T], most: int) -> list[T]:
        return self.shape.sample(items, min(len(items), self.shape.randint(1, most)))

    def tables(self, schema: str | None = None) -> list[str]:
        return self.model.names("t", schema)

    def value(self, column: Column, table: str | None = None) -> str:
        """A literal. One to be stored in `table` is mostly a key of the parent, if the column has
        one, and may be an expression for a large value."""
        keys = self.model.parent_keys(table, column.name) if table else []
        if keys and self.data.random() < 0.9:
            return f"‹{self.data.choice(keys)}›"
        if (table and "large-values" in self.features and column.kind in LARGE_VALUES
                and self.data.random() < (0.7 if column.kind in BULK_TYPES else 0.2)):
            return self.data.choice(LARGE_VALUES[column.kind])
        is_null = self.data.random() < 0.06
        return "‹NULL›" if is_null else f"‹{self.data.choice(VALUES[column.kind])}›"

    def expression(self, column: Column, prefix: str = "") -> str:
        form = self.pick(EXPRESSIONS[column.kind] + ["coalesce({c}, {v})"])
        return form.format(c=prefix + column.name, v=self.value(column))

    def condition(self, columns: list[Column], prefix: str = "") -> str:
        c, form = self.pick(columns), self.pick(CONDITIONS)
        return form.format(c=prefix + c.name, v=self.value(c), w=self.value(c),
                           e=self.expression(c, prefix) if "{e}" in form else "")

    def by_key(self, table: str) -> str:
        return " AND ".join(f"{c.name} = {self.value(c)}" for c in self.model.key(table))

    def where(self, table: str) -> str:
        columns, form = self.model.columns(table), self.shape.randrange(11)
        if form < 4:
            text = self.by_key(table)
        elif form < 8:
            text = self.condition(columns)
            if form == 7:
                text += f"« {self.pick(['AND', 'OR'])} {self.condition(columns)}»"
        elif form == 8:
            other = self.pick(self.tables())
            text = (f"{self.pick(columns).name} {self.pick(['IN', 'NOT IN'])} "
                    f"(SELECT {self.pick(self.model.columns(other)).name} FROM {other})")
        elif form == 9:
            text = f"{columns[0].name} = (SELECT min({columns[0].name}) FROM {table})"
        else:
            text = "1"
        return f"« WHERE {text}»"

    def returning(self, table: str) -> str:
        if not self.chance(0.2):
            return ""
        columns = self.model.columns(table)
        terms = ["*", columns[0].name, self.expression(self.pick(columns))]
        return f"« RETURNING {self.pick(terms)}»"

    def assignments(self, table: str, columns: list[Column],
                    sources: Callable[[Column], list[str]]) -> str:
        """Sets some of the columns to a value, an expression, or one of their `sources`."""
        columns = [c for c in columns if not c.key_position or self.chance(0.3)] or columns
        terms = []
        for c in self.some(columns, 3):
            own = [self.value(c, table), self.expression(c, table + ".")]
            terms.append(f"{c.name} = {self.pick(own * 2 + sources(c))}")
        return terms[0] + "".join(f"«, {term}»" for term in terms[1:])

    def upsert(self, table: str) -> str:
        primary: list[str | None] = [c.name for c in self.model.key(table) if c.key_position]
        unique = [key for key in self.model.unique_keys(table) if "id" not in key]
        keys = [key for key in [primary, primary, *unique] if key and all(key)]
        targets = [f"({', '.join(map(str, key))})" for key in keys]
        if not self.is_order_free:
            targets.append("")
        if not targets or self.chance(0.33):
            return f" ON CONFLICT {self.pick(targets or [''])} DO NOTHING"
        terms = self.assignments(table, self.model.writable(table),
                                 lambda c: [f"excluded.{c.name}"] * 3)
        condition = self.condition(self.model.columns(table), "excluded.")
        return (f" ON CONFLICT {self.pick(targets)} DO UPDATE SET {terms}"
                + self.maybe(0.25, f" WHERE {condition}"))

    def _source(self, table: str, columns: list[Column]) -> str:
        if self.chance(0.15):
            other = self.pick(self.tables())
            theirs = self.model.columns(other)
            terms = [self.pick([d.name for d in theirs if d.kind == c.kind]
                               + [self.value(c, table)]) for c in columns]
            return (f"SELECT {', '.join(terms)} FROM {other} WHERE {self.condition(theirs)} "
                    f"ORDER BY {', '.join(f'quote({c.name})' for c in theirs)} LIMIT 5")
        if "large" in self.features and self.chance(0.1):
            distinct = {"int": "n", "text": "'k' || n", "uuid": "'u' || n"}
            terms = [distinct[c.kind] if c.kind in distinct and c.name[0] != "r"
                     else self.value(c, table) for c in columns]
            return ("WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 300) "
                    f"SELECT {', '.join(terms)} FROM s WHERE true")
        rows = [f"({', '.join(self.value(c, table) for c in columns)})"
                for _ in range(self.pick([1, 1, 1, 2, 4]))]
        return "VALUES " + rows[0] + "".join(f"«, {row}»" for row in rows[1:])

    def or_action(self, probability: float) -> str:
        return self.maybe(probability, " OR " + self.pick(CONFLICT_ACTIONS))

    def insert(self, table: str) -> str:
        writable = self.model.writable(table)
        columns = [c for c in writable
                   if c.is_required or self.chance(0.5 if c.key_position else 0.8)] or writable
        upsert = f"«{self.upsert(table)}»" if table[0] == "t" and self.chance(0.3) else ""
        return (f"INSERT{self.or_action(0.35)} INTO {table}({', '.join(c.name for c in columns)}) "
                f"{self._source(table, columns)}{upsert}{self.returning(table)}")

    def _order_free_update(self, table: str) -> str:
        """Changes one row, or else columns that are in no unique key."""
        keys = self.model.unique_keys(table)
        unique = {name for key in keys for name in key}
        columns = [c for c in self.model.writable(table)[1:] if c.name not in unique]
        is_indirect = None in unique or self.model.columns(table) != self.model.writable(table)
        where = self.where(table)
        if self.model.key(table)[0].key_position and (not columns or self.chance(0.4)):
            columns, where = self.model.writable(table), " WHERE " + self.by_key(table)
        elif not columns or is_indirect or table[0] != "t":
            return self.select(table)
        terms = self.assignments(table, columns, lambda c: [])
        return f"UPDATE {table} SET {terms}{where}{self.returning(table)}"

    def update(self, table: str) -> str:
        if self.is_order_free:
            return self._order_free_update(table)
        head = f"UPDATE{self.or_action(0.25)} {table}{'¤' * (table[0] == 't')} SET "
        columns, other = self.model.writable(table), self.pick(self.tables())
        mine = self.pick([c for c in columns if c.kind == "int"] or columns)
        theirs = self.pick(self.model.columns(other)).name
        if mine.kind == "int" and table[0] == "t" and self.chance(0.15):
            return (f"{head}{self.assignments(table, columns, lambda c: ['s.n'] * 4)} FROM "
                    f"(SELECT CAST({theirs} AS INT) AS k, count(*) AS n FROM {other} GROUP BY 1) "
                    f"AS s WHERE s.k = {table}.{mine.name}{self.returning(table)}")
        count = f"(SELECT count(*) FROM {other} AS o WHERE o.{theirs} = {table}.{mine.name})"
        terms = self.assignments(table, columns, lambda c: [count] * (c.kind == "int"))
        return head + terms + self.where(table) + self.returning(table)

    def delete(self, table: str) -> str:
        hint = "¤" * (table[0] == "t")
        return f"DELETE FROM {table}{hint}{self.where(table)}{self.returning(table)}"

    def select(self, table: str) -> str:
        return f"SELECT * FROM {table}{self.where(table)}"
