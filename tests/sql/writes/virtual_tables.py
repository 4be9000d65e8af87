# SPDX-License-Identifier: Apache-2.0
"""Generates FTS5 tables (f1, f2, ...) and R*Tree tables (b1, b2, ...), and their statements."""

from ddl import Ddl
from vocabulary import WORDS


class VirtualTables:
    def __init__(self, generator: Ddl) -> None:
        self.g = generator

    def create(self, schema: str) -> list[str]:
        """A virtual table, and sometimes triggers that copy the changes of a table into it."""
        g = self.g
        if g.chance(0.5):
            name, table = g.name("b"), g.pick(["rtree", "rtree_i32"]) + "(id, x0, x1, y0, y1, +tag)"
            target, values = "id, x0, x1, y0, y1", "new.rowid, 1, 2, 3, 4"
        else:
            options = [", prefix=2", ", tokenize=porter", ", detail=column", ", columnsize=0", ""]
            name, table = g.name("f"), f"fts5(a, b{g.maybe(0.2, ' UNINDEXED')}{g.pick(options)})"
            target, values = "rowid, a", "new.rowid, 'red ' || quote(new.id)"
        statements = [f"CREATE VIRTUAL TABLE {schema}.{name} USING {table}"]
        sources = [t for t in g.tables(schema) if "WITHOUT" not in g.model.objects()[t].sql]
        if sources and g.chance(0.5):
            source = g.pick(sources)
            statements += [
                f"CREATE TRIGGER {schema}.copy_to_{name} AFTER INSERT ON {source} BEGIN "
                f"INSERT«{g.pick(['', ' OR REPLACE'])}» INTO {name}({target}) VALUES ({values}); "
                "END",
                f"CREATE TRIGGER {schema}.remove_from_{name} AFTER DELETE ON {source} BEGIN "
                f"DELETE FROM {name} WHERE rowid = old.rowid; END"]
        return statements

    def _number(self) -> str:
        return f"‹{self.g.data.randrange(1, 12)}›"

    def _rowid(self) -> str:
        return "‹NULL›" if self.g.data.random() < 0.3 else self._number()

    def _text(self) -> str:
        words = self.g.data.choices(WORDS, k=self.g.data.randrange(5))
        return f"‹'{' '.join(words)}'›" if words else "‹NULL›"

    def _range(self) -> str:
        """The bounds of a box. A few are in the wrong order."""
        low = self.g.data.randrange(20) / 2
        return f"‹{low}›, ‹{low + self.g.data.randrange(-1, 20)}›"

    def _match(self, table: str) -> str:
        form = self.g.pick(["{}", "{}", "{}*", "{} OR {}", "{} NOT {}", "{} {}", "a: {}"])
        return f"{table} MATCH ‹'{form.format(*self.g.data.choices(WORDS, k=2))}'›"

    def statement(self, table: str) -> str:
        g = self.g
        if table[0] == "f":
            columns, search = "rowid, a, b", self._match(table)
            rows = [f"({self._rowid()}, {self._text()}, {self._text()})" for _ in range(2)]
            key, changes = "rowid", [f"a = {self._text()}", "b = a, a = b"]
            other = f"INSERT INTO {table}({table}) VALUES ('%s')" % g.pick(
                ["integrity-check", "optimize", "rebuild"])
        else:
            columns = "id, x0, x1, y0, y1, tag"
            search = f"x0 <= {self._number()} AND y1 > {self._number()}"
            rows = [f"({self._rowid()}, {self._range()}, {self._range()}, {self._text()})"
                    for _ in range(2)]
            key, changes = "id", [f"tag = {self._text()}", "x1 = x1 + 1, y0 = y0 - 1"]
            other = f"UPDATE{g.or_action(0.3)} {table} SET x0 = x0 + 3 WHERE id = {self._number()}"
        one_row = f"{key} = {self._number()}"
        where = g.pick([one_row, search, f"{key} > {self._number()}"])
        insert = (f"INSERT{g.or_action(0.4)} INTO {table}({columns}) VALUES {rows[0]}"
                  + g.maybe(0.3, f", {rows[1]}"))
        return g.pick([insert] * 5 + [
            f"UPDATE {table} SET {g.pick(changes)}« WHERE {where}»",
            f"UPDATE{g.or_action(0.5)} {table} SET {key} = {self._number()} WHERE {one_row}",
            f"DELETE FROM {table}« WHERE {where}»",
            f"SELECT rowid, * FROM {table} WHERE {search}",
            other])
