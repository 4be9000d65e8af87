# SPDX-License-Identifier: Apache-2.0
"""Lists and structs as parameters, as results, and through Arrow and Parquet."""

import importlib.util
import os
import unittest
from datetime import date
from decimal import Decimal

import sdb
from support import DatabaseTest

ROWS = [
    ([[2**62, None], [], None], {"a b": [date(2024, 2, 29)], "d": Decimal("1.50"), "z": b"\0\\x"}),
    ([], {"a b": None, "d": None, "z": None}),
    (None, None),
]


class NestedTest(DatabaseTest):
    def setUp(self) -> None:
        super().setUp()
        self.db.execute("PRAGMA dialect = standard")
        self.db.execute('CREATE TABLE t(l INT[][], s STRUCT("a b" DATE[], d DECIMAL(5,2), z BLOB))')
        self.db.executemany("INSERT INTO t VALUES (?, ?)", ROWS)

    def test_values_keep_their_types(self) -> None:
        self.assertEqual(self.db.execute("FROM t").fetchall(), ROWS)
        for value in [1, None], [0.1, float("inf")], ['"é'], [True], [[date(2024, 1, 1)]], []:
            self.assertEqual(repr(self.value("SELECT ?", value)), repr(value))
        self.assertEqual(self.value("SELECT row(1, 'x')"), (1, "x"))
        self.assertEqual(self.value("SELECT sum(x) FROM unnest(?) u(x)", (1, 2)), 3)
        self.assertEqual(self.value("SELECT count(*) FROM t WHERE s = ?", ROWS[0][1]), 1)

    def test_a_list_of_dicts_is_a_list(self) -> None:
        for value in [{"a": 1}], [{"a": b"x"}], [{"a": 1, 'b"': [date(2024, 1, 1)]}]:
            self.assertEqual(self.value("SELECT len(?)", value), 1)
            self.assertEqual(self.value("SELECT unnest(?)", value), value[0])
            rows = self.db.execute("SELECT unnest(?, recursive := true)", [value]).fetchall()
            self.assertEqual(rows, [tuple(value[0].values())])
        self.assertEqual(self.value("SELECT len(?)", [{"a": 1}, "x", None]), 3)
        self.assertEqual(self.value("SELECT ?::JSON::TEXT", [{"a": 1}, "x"]), '[{"a":1},"x"]')
        cast = self.value("SELECT ?::STRUCT(a INT)[]", [{"a": 1}, {}])
        self.assertEqual(cast, [{"a": 1}, {"a": None}])

    @unittest.skipUnless(importlib.util.find_spec("pyarrow"), "needs pyarrow")
    def test_parquet_members_that_would_change_are_refused(self) -> None:
        arrow = importlib.import_module("pyarrow")
        kind = arrow.struct({"m": arrow.map_(arrow.string(), arrow.int8())})
        table = arrow.table({"n": [[float("nan")]], "s": arrow.array([{"m": [("k", 1)]}], kind)})
        path = os.path.join(self.folder, "t.parquet")
        importlib.import_module("pyarrow.parquet").write_table(table, path)
        self.db.commit()
        db = self.connect(file_access=True)
        self.assertRaisesRegex(sdb.Error, "cannot hold NaN", db.execute, f"SELECT n FROM '{path}'")
        self.assertRaisesRegex(sdb.Error, "holds a map", db.execute, f"SELECT s FROM '{path}'")
        rows = db.execute(f"FROM read_parquet('{path}', nested=false)").fetchall()
        self.assertEqual(rows, [("[null]", '{"m":{"k":1}}')])

    def test_a_script_does_not_end_within_a_list(self) -> None:
        self.db.executescript("CREATE TABLE u AS SELECT ['a];'] AS l;")
        self.assertEqual(self.value("FROM u"), ["a];"])

    def test_documents_with_varied_fields_are_dicts(self) -> None:
        path = os.path.join(self.folder, "varied.jsonl")
        with open(path, "w", encoding="utf-8") as file:
            file.write('{"o": {"a b": "2024-02-29", "r": 1, "j": [1]}}\n'
                       '{"o": {"r": 0.5, "j": {"k": 1.10}}}\n')
        self.db.commit()
        db = self.connect(file_access=True)
        db.execute(f"CREATE TABLE u AS FROM '{path}'")
        db.execute("UPDATE u SET o = json_set(o, '$.new', json('[{}]')) WHERE o.r < 1")
        self.assertEqual(repr(db.execute("FROM u").fetchall()), repr([
            ({"a b": date(2024, 2, 29), "r": 1.0, "j": "[1]"},),
            ({"a b": None, "r": 0.5, "j": '{"k":1.10}', "new": [{}]},)]))

    def test_word_in_an_undecided_decimal_is_text(self) -> None:
        self.db.execute("CREATE TABLE u(v /* sdb:undecided */ DECIMAL)")
        self.db.executemany("INSERT INTO u VALUES (?)", [("9.50",), ("n/a",)])
        self.assertEqual(repr(self.db.execute("FROM u").fetchall()),
                         repr([(Decimal("9.50"),), ("n/a",)]))
        for word, count in ("n/a", 1), ("9.5", 1), ("none", 0):
            self.assertEqual(self.value("SELECT count(*) FROM u WHERE v = ?", word), count)

    def test_bad_parameters_are_refused(self) -> None:
        cycle: list[object] = []
        cycle.append(cycle)
        self.assertRaises(sdb.DataError, self.value, "SELECT ?", cycle)
        self.assertRaises(sdb.ProgrammingError, self.value, "SELECT ?", {1: 2})
        self.assertRaises(sdb.ProgrammingError, self.value, "/* sdb:sqlite */ SELECT ?", [1])

    @unittest.skipUnless(importlib.util.find_spec("pyarrow"), "needs pyarrow")
    def test_arrow_and_parquet_have_nested_columns(self) -> None:
        table = importlib.import_module("pyarrow").table(self.db.execute("FROM t"))
        table.validate(full=True)
        self.assertEqual([tuple(row.values()) for row in table.to_pylist()], ROWS)
        self.db.register("frame", table)
        self.assertEqual(self.db.execute("FROM frame").fetchall(), ROWS)
        self.db.commit()
        path = os.path.join(self.folder, "t.parquet")
        self.connect(file_access=True).execute(f"COPY t TO '{path}'")
        written = importlib.import_module("pyarrow.parquet").read_table(path)
        self.assertEqual(written.to_pylist(), table.to_pylist())
