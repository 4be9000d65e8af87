# SPDX-License-Identifier: Apache-2.0
"""Checks that an expression means the same with a bound value, and in a definition (README.md)."""
import argparse
import collections
import itertools
import os
import random
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing

from connection import Connection

Value = int | float | str | None
Rows = list[list[Value]]
# The rows, or None after an error; and its message.
Answer = tuple[Rows | None, str]

UUID = "0a1b2c3d-0000-4000-8000-00000000000f"
# The name of a column, its type, and its values in the two rows that are not NULL.
COLUMNS = (
    ("i", "INTEGER", "5", "0"), ("r", "REAL", "5.4", "0.0"), ("s", "TEXT", "'05'", "'5'"),
    ("w", "TEXT", "'abc'", "'2024-01-02'"), ("b", "BOOLEAN", "true", "false"),
    ("n", "DECIMAL(8, 2)", "5.40", "0"), ("d", "DATE", "'2024-01-02'", "'2023-12-31'"),
    ("at", "TIMESTAMP", "'2024-01-02 03:04:05'", "'2024-01-02 00:00:00'"),
    ("z", "TIMESTAMPTZ", "'2024-01-02 01:04:05+00'", "'2024-01-02 00:00:00+00'"),
    ("tm", "TIME", "'03:04:05'", "'00:00:00'"), ("v", "INTERVAL", "'1 day'", "'02:00:00'"),
    ("u", "UUID", f"'{UUID}'", "NULL"), ("j", "JSON", "'5'", "'true'"))
VALUES: tuple[Value, ...] = (
    None, 0, 1, 5, 2024, 1704164645000, 5.4, 0.5, "", "5", "05", "5.4", "9.995", "abc", "f", "no",
    "true", "2024-01-02", "2024/1/2", "2024-01", "31.01.2024", "2024-01-02 03:04:05",
    "2024-01-02T03:04:05+02:00", "03:04:05", "1 day", UUID.upper())
# $ is a column, and # a value or another column.
EXPRESSIONS = (
    "$ = #", "# = $", "$ <> #", "$ < #", "$ IS #", "$ IS NOT #", "$ IN (#)", "$ NOT IN (#, #)",
    "# IN ($, $)", "$ BETWEEN # AND #", "# BETWEEN $ AND $", "($, 1) = (#, 1)",
    "CASE $ WHEN # THEN 1 ELSE 0 END", "CASE # WHEN $ THEN 1 ELSE 0 END",
    "CASE WHEN id = 1 THEN $ ELSE # END", "coalesce($, #)", "coalesce(#, $)", "ifnull($, #)",
    "iif(id = 1, #, $)", "nullif($, #)", "nullif(#, $)", "greatest($, #)", "least(#, $)",
    "$ + #", "$ - #", "# - $", "$ * #", "$ / #", "$ || #", "concat($, #)", "substr($, #)",
    "round($, #)", "$ - $ > #", "coalesce($, #) = $")
QUERIES = (
    "SELECT $ FROM t UNION ALL SELECT #", "SELECT # UNION SELECT $ FROM t",
    "SELECT $ FROM t EXCEPT SELECT #", "SELECT id FROM t WHERE $ IN (SELECT #)",
    "SELECT id FROM t WHERE # IN (SELECT $ FROM t)",
    "VALUES ((SELECT $ FROM t WHERE id = 1)), (#)", "SELECT lag($, 1, #) OVER (ORDER BY id) FROM t")
DEFINITIONS = ("view", "trigger", "generated", "check", "index")


def literal(value: Value) -> str:
    return "NULL" if value is None else repr(value)


class Checker:
    def __init__(self, db: Connection, dialect: str) -> None:
        self.db, self.dialect = db, dialect
        db.set(dialect=dialect)
        db.execute(self.table("t", ""))
        rows = [", ".join(column[place] for column in COLUMNS) for place in (2, 3)]
        db.execute(f"INSERT INTO t VALUES (1, {rows[0]}), (2, {rows[1]})")
        db.execute("INSERT INTO t(id) VALUES (3)")

    def table(self, name: str, more: str) -> str:
        columns = ", ".join(f"{column[0]} {column[1]}" for column in COLUMNS)
        options = " TYPED" if self.dialect == "sqlite" else ""
        return f"CREATE TABLE {name}(id INTEGER PRIMARY KEY, {columns}{more}){options}"

    def answer(self, *statements: str, values: tuple[Value, ...] = ()) -> Answer:
        """The last statement has the parameters and the rows. Changes are rolled back."""
        self.db.execute("BEGIN")
        for sql in statements:
            got = self.db.attempt(sql, values if sql is statements[-1] else ())
            if got.status != "SDB_OK":
                break
        if self.db.in_transaction:
            self.db.execute("ROLLBACK")
        return (sorted(got.rows, key=repr) if got.status == "SDB_OK" else None), got.message

    def bound(self, query: str, value: Value) -> tuple[Answer, Answer]:
        got = self.answer(query.replace("#", "?1"), values=(value,))
        want = self.answer(query.replace("#", literal(value)))
        if got[0] != want[0] and isinstance(value, float):  # 5.4e0 is its literal too
            want = self.answer(query.replace("#", f"{value}e0"))
        return got, want

    def defined(self, x: str, place: str) -> tuple[Answer, Answer]:
        names = ", ".join(column[0] for column in COLUMNS)
        fill = f"INSERT INTO o(id, {names}) SELECT * FROM t"
        text = f"CAST(({x}) AS TEXT)"
        if place in ("check", "index"):
            want = self.answer(f"SELECT {text} FROM t")
            if want[0] is not None:
                return self.constrained(text, place, fill), want
            rule = f"{text} IS NOT 'never'"
            steps = ([self.table("o", f", CHECK ({rule})")] if place == "check" else
                     [self.table("o", ""), f"CREATE INDEX partial ON o(id) WHERE {rule}"])
            return self.answer(*steps, fill), want
        steps = {
            "view": [f"CREATE VIEW o AS SELECT {text} AS g FROM t"],
            "trigger": ["CREATE TABLE o(g TEXT)", "CREATE TABLE fired(x INTEGER)",
                        "CREATE TRIGGER copies AFTER INSERT ON fired BEGIN "
                        f"INSERT INTO o SELECT {text} FROM t; END", "INSERT INTO fired VALUES (1)"],
            "generated": [self.table("o", f", g TEXT AS ({text})"), fill]}[place]
        return self.answer(*steps, "SELECT g FROM o"), self.answer(f"SELECT {text} FROM t")

    def constrained(self, text: str, place: str, fill: str) -> Answer:
        """Stores each row's result beside it, under a rule that holds only if the two agree."""
        if place == "check":
            steps = [self.table("o", f", g TEXT, CHECK (g IS {text})")]
        else:
            steps = [self.table("o", ", g TEXT"),
                     f"CREATE UNIQUE INDEX differs ON o(id * 0) WHERE g IS NOT {text} OR id = 0",
                     "INSERT INTO o(id) VALUES (0)"]
        fill = fill.replace(") SELECT *", f", g) SELECT *, {text}")
        return self.answer(*steps, fill, "SELECT g FROM o WHERE id > 0")


def cases() -> Iterator[tuple[str, str, Value]]:
    """Yields the place, the expression or query, and the value to bind."""
    names = [column[0] for column in COLUMNS]
    queries = [f"SELECT id, {x} FROM t" for x in EXPRESSIONS] + list(QUERIES)
    for query, name, value in itertools.product(queries, names, VALUES):
        yield "bound", query.replace("$", name), value
    others = names + [literal(value) for value in VALUES]
    for place, x, name, other in itertools.product(DEFINITIONS, EXPRESSIONS, names, others):
        yield place, x.replace("$", name).replace("#", other), None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=".", type=os.path.abspath, help="the build directory")
    parser.add_argument("--seed", type=int, default=1, help="chooses the cases")
    parser.add_argument("--cases", type=int, default=2000, help="for each dialect")
    parser.add_argument("--places", nargs="+", default=("bound", *DEFINITIONS),
                        help="where the value or the expression stands")
    options = parser.parse_args()
    driver = os.path.join(options.build, "tests/sql/answers/answers_driver")
    every = [case for case in cases() if case[0] in options.places]
    dice, counts = random.Random(options.seed), collections.Counter[str]()
    for dialect in ("sqlite", "standard"):
        with tempfile.TemporaryDirectory() as folder, \
                closing(Connection(driver, folder, dialect, 64)) as db:
            checker = Checker(db, dialect)
            for place, sql, value in dice.sample(every, min(options.cases, len(every))):
                got, want = (checker.bound(sql, value) if place == "bound"
                             else checker.defined(sql, place))
                verdict = "wrong" if got[0] != want[0] else "same" if want[0] else "both fail"
                counts[verdict] += 1
                if verdict == "wrong":
                    print(f"wrong: {dialect}, {place}: {sql}\t{value!r}\t"
                          f"got {got[1] or got[0]}\twant {want[1] or want[0]}")
    print(", ".join(f"{count} {word}" for word, count in counts.most_common()))
    sys.exit(counts["wrong"] > 0 or not counts["same"])


if __name__ == "__main__":
    main()
