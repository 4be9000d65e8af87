# SPDX-License-Identifier: Apache-2.0
"""Generates the program of a seed: tables, files and views, then queries and writes."""

import re
from functools import partial

import sources
import statements
import template
from expressions import Scope
from groupings import grouped_query
from vocabulary import ASSIGNABLE, KINDS, Dice

STEPS = 150
# How sdb holds the table t, which is always an ordinary table in DuckDB.
SOURCES = ("row", "column", "indexed", "parquet", "clustered", "csv", "row", "column", "lsm",
           "jsonl", "import csv", "import jsonl", "import parquet")
_DUCKDB_CSV = """ (HEADER, AUTO_DETECT false, QUOTE '"', ESCAPE '"')"""
_TABLE_OPTIONS = {"column": " ENGINE = COLUMN", "clustered": " WITHOUT ROWID",
                  "lsm": " ENGINE = LSM"}


class Program:
    def __init__(self, seed: int) -> None:
        self.dice = dice = Dice(seed)
        self.source = SOURCES[seed % len(SOURCES)]
        self.format = self.source.split()[-1]
        self.kinds = dice.sample(sources.INFERRED.get(self.format, list(KINDS)), 7)
        self.is_writable = self.source not in ("parquet", "csv", "jsonl")
        self.is_column_table = (self.source == "column"
                                or "import" in self.source and dice.chance(0.4))
        self.has_key = self.source in ("indexed", "clustered", "lsm")
        self.in_transaction = False
        self.views: list[str] = []
        self.next_id = 1
        self.steps: list[str] = []

    def scope(self, binds: bool = True, subqueries: bool = True) -> Scope:
        share = self.dice.pick((0.0, 0.5, 1.0)) if binds else 0.0
        scope = Scope(self.dice, {kind: [kind] for kind in self.kinds}, share, "t" * subqueries)
        scope.has_json_lists = self.source == "jsonl"
        return scope

    def fill(self, scope: Scope, rule: str) -> str:
        if "@" in rule:
            kind = self.dice.pick(self.kinds[:3])
            rule = rule.replace("@", f"{kind} {{=|=|=|<|>=}} o_{kind}")
        return scope.expand(rule.replace(" $", " t"), self.dice.pick((0, 1, 1, 2, 2, 3)))

    def new_ids(self, count: int) -> range:
        self.next_id += count
        return range(self.next_id - count, self.next_id)

    def assigned(self, scope: Scope, kind: str, depth: int) -> str:
        roll = self.dice.fraction()
        if roll < 0.2:
            return scope.value(kind, as_text=True)
        if roll < 0.35 and kind in ASSIGNABLE:
            return scope.expression(self.dice.pick(ASSIGNABLE[kind].split()), depth)
        return "⟦¦0e0 + ⟧" * (kind == "r") + scope.expression(kind, depth)  # stores no -0.0

    def rows(self, kinds: list[str], ids: range) -> str:
        scope = Scope(self.dice, {}, self.dice.pick((0.0, 1.0)))
        rows = [", ".join([str(row_id), *("NULL" if self.dice.chance(0.1) else
                                          f"«{kind}:{scope.value(kind)}»" for kind in kinds)])
                for row_id in ids]
        return f"({rows[0]})" + "".join(f"«?:, ({row})»" for row in rows[1:])

    def create_filled(self, name: str, key: str, prefix: str, kinds: list[str], ids: range,
                      options: str) -> None:
        columns = "".join(f", {prefix}{kind} {KINDS[kind].declared}" for kind in kinds)
        self.steps.append(f"CREATE TABLE {name}({prefix}id BIGINT{key}{columns})⟦{options}¦⟧")
        self.steps.append(f"INSERT INTO {name} VALUES {self.rows(kinds, ids)}")

    def create_from_file(self) -> None:
        path, ids = f"t.{self.format}", self.new_ids(10)
        if self.format == "parquet":
            self.create_filled("base", "", "", self.kinds, ids, "")
            self.steps.append(f"⟦COPY base TO '{path}'¦⟧")
            theirs = "CREATE TABLE t AS FROM base"
        else:
            self.steps.append(sources.file_step(self.dice, path, self.kinds, ids))
            columns = "* REPLACE (n::BIGINT AS n)" if self.format == "jsonl" else "*"  # not HUGEINT
            theirs = f"CREATE TABLE t AS SELECT {columns} FROM '{path}'"
        if not self.is_writable:
            ours = f"CREATE TEMP VIEW t AS FROM '{path}'"
        elif self.is_column_table or self.dice.chance(0.6):
            ours = f".import {path} t{' column' * self.is_column_table}"
        else:
            ours = f"CREATE TABLE t AS FROM '{path}'"
        self.steps.append(f"⟦{ours}¦{theirs}⟧")

    def create_tables(self) -> None:
        if self.format in ("parquet", "csv", "jsonl"):
            self.create_from_file()
        else:
            self.create_filled("t", " PRIMARY KEY" * self.has_key, "", self.kinds, self.new_ids(10),
                               _TABLE_OPTIONS.get(self.source, ""))
        self.create_filled("other", "", "o_", self.kinds[:3], range(1, 5),
                           _TABLE_OPTIONS["column"] * self.is_column_table)
        if self.has_key:
            self.steps += [f"⟦CREATE INDEX ON t({kind})¦⟧" for kind in self.kinds]
        self.merge_columns(0.8)
        self.steps.append("SELECT * FROM t")

    def merge_columns(self, probability: float) -> None:
        """A column table holds a few new rows in row form, until VACUUM encodes them."""
        if self.is_column_table and not self.in_transaction and self.dice.chance(probability):
            self.steps.append("⟦VACUUM¦⟧")

    def create_view(self) -> None:
        name, dice = f"v{len(self.views)}", self.dice
        stays_current = self.is_writable and not self.is_column_table and dice.chance(0.8)
        groups = statements.CURRENT_VIEWS + statements.OTHER_VIEWS * (not stays_current)
        query = self.fill(self.scope(binds=False, subqueries=False), dice.pick(dice.pick(groups)))
        if stays_current:
            head, read = f"MATERIALIZED VIEW {name}", ""
        elif self.is_writable and dice.chance(0.7):
            head = f"MATERIALIZED VIEW {name} REFRESH ON DEMAND"
            read = f"⟦REFRESH MATERIALIZED VIEW {name}¦⟧"
        else:
            head, read = f"TEMP VIEW {name}", ""
        self.steps.append(f"CREATE ⟦{head}¦VIEW {name}⟧ AS {query}")
        self.views.append(read)
        self.read_view(len(self.views) - 1)

    def read_view(self, number: int) -> None:
        if self.views[number]:
            self.steps.append(self.views[number])
        self.steps.append(f"SELECT * FROM v{number}")

    def copy_to_new_table(self) -> None:
        """Stores values through a definition: a query, a generated column, CHECK or ALTER TABLE."""
        dice, name = self.dice, f"copy{len(self.steps)}"
        kinds, roll = dice.sample(self.kinds, 3), dice.fraction()
        stored = Scope(dice, {kind: [kind] for kind in kinds}, lambdas=False)
        columns = "".join(f", {kind} {KINDS[kind].declared}" for kind in kinds)
        fill = f"INSERT INTO {name}(id, {', '.join(kinds)}) SELECT id, {', '.join(kinds)} FROM t"
        kind = dice.pick(kinds)
        declared = KINDS[kind].declared
        if roll < 0.25:
            query = self.fill(self.scope(), "SELECT id, {A} AS v, {B} AS w FROM $")
            self.steps.append(f"CREATE TABLE {name} AS {query}")
        elif roll < 0.5:
            generated = f"v {declared} AS ({self.assigned(stored, kind, 2)})"
            self.steps += [f"CREATE TABLE {name}(id BIGINT{columns}, {generated})", fill]
        elif roll < 0.7:
            check = f"CHECK ({stored.expression('b', 2)})"
            self.steps += [f"CREATE TABLE {name}(id BIGINT{columns}, {check})",
                           *(f"{fill} WHERE id = {row_id}" for row_id in (1, 2, 4))]
        else:
            wider = KINDS[dice.pick([to for to, origins in ASSIGNABLE.items()
                                     if kind in origins.split()] or [kind])].declared
            default = f"‹TEXT={dice.pick(KINDS[kind].values)}›"
            self.steps += [f"CREATE TABLE {name}(id BIGINT{columns})", fill, dice.pick((
                f"ALTER TABLE {name} ALTER COLUMN {kind} TYPE {wider}",
                f"ALTER TABLE {name} ADD COLUMN v {declared} DEFAULT {default}"))]
        self.steps.append(f"SELECT * FROM {name}")

    def query(self) -> None:
        dice = self.dice
        rules = statements.JOINS if dice.chance(0.05) else dice.pick(statements.QUERIES)
        step = self.fill(self.scope(), dice.pick(rules))
        self.steps.append(step)
        if "‹?" in step and dice.chance(0.1):
            self.steps.append(template.VALUE.sub(self.other_parameter, step))

    def other_parameter(self, match: "re.Match[str]") -> str:
        """Returns another value of the same kind, for a statement that is prepared already."""
        for kind in KINDS.values():
            if match[1] and match[3] in kind.values and match[2] == kind.bound != "TEXT":
                return f"‹?{match[2]}={self.dice.pick(kind.values)}›"
        return match[0]

    def insert(self) -> str:
        dice, kinds = self.dice, self.dice.sample(self.kinds, 2 + self.dice.below(5))
        head, scope = f"INSERT INTO t(id, {', '.join(kinds)})", self.scope(subqueries=False)
        if dice.chance(0.3):
            values = ", ".join(self.assigned(scope, kind, 1) for kind in kinds)
            return (f"{head} SELECT {self.new_ids(1)[0]}, {values} FROM t"
                    f" WHERE id = {1 + dice.below(self.next_id)}")
        scope.columns = {}
        if dice.chance(0.15) and not self.in_transaction:
            return (f"INSERT INTO t(id, {kinds[0]})"
                    f" VALUES ({self.new_ids(1)[0]}, {scope.value('s')})")  # which may not convert
        values = ", ".join(self.assigned(scope, kind, 1) for kind in kinds)
        if not self.has_key or dice.chance(0.5):
            return f"{head} VALUES ({self.new_ids(1)[0]}, {values})"
        action = dice.pick(("NOTHING", f"UPDATE SET {kinds[0]} = excluded.{kinds[0]}"))
        return (f"{head} VALUES ({1 + dice.below(self.next_id - 1)}, {values})"
                + f" ON CONFLICT (id) DO {action}" * (self.in_transaction or dice.chance(0.8)))

    def append_file(self) -> str:
        extension = self.dice.pick(("csv", "jsonl"))
        path = f"more{len(self.steps)}.{extension}"
        kinds = [kind for kind in self.kinds if kind != "x"]
        self.steps.append(sources.file_step(self.dice, path, kinds, self.new_ids(3)))
        copy = f"COPY t(id, {', '.join(kinds)}) FROM '{path}'"
        theirs = copy + _DUCKDB_CSV * (extension == "csv")
        return f"⟦{self.dice.pick((copy, f'.import {path} t'))}¦{theirs}⟧"

    def change(self) -> str:
        dice, scope, roll = self.dice, self.scope(subqueries=False), self.dice.fraction()
        where = self.fill(scope, "{b}")
        if roll < 0.4:
            return self.insert()
        if roll < 0.42:
            return self.append_file()
        if roll < 0.55:
            return f"DELETE FROM t WHERE {where} AND id % 3 = {dice.below(3)}"
        first, second = (f"{kind} = {self.assigned(scope, kind, 2)}"
                         for kind in dice.sample(self.kinds, 2))
        if roll < 0.62:
            return (f"MERGE INTO t USING other ON id = o_id + {dice.below(8)}"
                    f" WHEN MATCHED AND {where} THEN UPDATE SET {first}"
                    "«?: WHEN MATCHED AND o_id = 1 THEN DELETE»")
        returning = f"«?: RETURNING id, {dice.pick(self.kinds)}»" * dice.chance(0.2)
        return f"UPDATE t SET {first}«?:, {second}» WHERE {where}{returning}"

    def write(self) -> None:
        self.steps.append(self.change())
        self.merge_columns(0.2)
        self.steps.append("SELECT * FROM t")
        if self.views:
            self.read_view(self.dice.below(len(self.views)))

    def transaction(self) -> None:
        self.steps.append("BEGIN")
        self.in_transaction = True
        self.write()
        self.write()
        self.in_transaction = False
        self.steps += [self.dice.pick(("COMMIT", "ROLLBACK")), "SELECT * FROM t"]

    def generate(self) -> list[str]:
        self.create_tables()
        while len(self.steps) < STEPS:
            roll = self.dice.fraction()
            if roll < 0.05 and len(self.views) < 4:
                self.create_view()
            elif roll < 0.07:
                self.copy_to_new_table()
            elif roll < 0.14:
                self.steps.append(grouped_query(self.dice, partial(self.fill, self.scope())))
            elif roll > 0.99 and self.is_writable:
                self.transaction()
            elif roll > 0.8 and self.is_writable:
                self.write()
            else:
                self.query()
        return self.steps
