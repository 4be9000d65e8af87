# SPDX-License-Identifier: Apache-2.0
"""Data frames as tables, and results in batches."""

from datetime import date

import sdb
from support import ENDLESS, DatabaseTest, needs
from test_frames import COLUMNS


class FrameTableTest(DatabaseTest):
    def numbers(self, count):
        return self.db.execute("SELECT value AS n FROM generate_series(1, ?)", [count])

    def test_queries_agree_with_a_stored_table(self):
        query = """SELECT value AS n, nullif(value % 7, 0) AS g, 's' || (value % 5) AS s,
                   DATE '2026-01-01' + value % 9 AS day FROM generate_series(1, 70000)"""
        self.db.register("frame", self.db.execute(query))
        self.db.insert_arrow("stored", self.db.execute(query), columnar=True)
        for sql in ("SELECT g, s, sum(n), max(day) FROM {0} GROUP BY g, s ORDER BY g, s",
                    "SELECT rowid, * FROM {0} WHERE n % 9999 = 0 ORDER BY n",
                    "SELECT count(*) FROM {0} a JOIN {0} b ON a.n = b.g",
                    "SELECT (SELECT s FROM {0} WHERE n > value) FROM generate_series(1, 3)"):
            self.assertEqual(self.db.execute(sql.format("frame")).fetchall(),
                             self.db.execute(sql.format("stored")).fetchall())
        self.assertEqual(self.value("SELECT day + 1 FROM frame"), date(2026, 1, 3))

    def test_a_frame_has_the_types_that_its_metadata_names(self):
        self.db.executescript("""CREATE TABLE places(g geography, d DECIMAL) STRICT;
            INSERT INTO places VALUES ('POINT(2 48)', 9.5), ('POINT(2 49)', 10)""")
        self.db.register("frame", self.db.execute("SELECT * FROM places"))
        self.assertEqual(self.value("SELECT round(ST_Distance(g, 'POINT(2 47)') / 1000) "
                                    "FROM frame ORDER BY d LIMIT 1"), 111)

    def test_names(self):
        self.db.execute("CREATE TABLE t(n)")
        for name in "T", "read_parquet":
            with self.assertRaisesRegex(sdb.OperationalError, "has that name"):
                self.db.register(name, self.numbers(1))
        self.db.register('a"b', self.numbers(0))
        self.assertEqual(self.value('SELECT count(*) FROM "a""b"'), 0)
        self.assertRaises(sdb.OperationalError, self.db.execute, 'DELETE FROM "a""b"')
        self.db.unregister('a"b')
        self.assertRaisesRegex(sdb.OperationalError, "no such table", self.value, 'FROM "a""b"')
        self.assertRaisesRegex(sdb.OperationalError, "no such", self.db.unregister, "t")

    def test_replacement_never_mixes_two_frames(self):
        self.db.register("f", self.numbers(9000))
        once, twice = map(self.db.execute, ["FROM f", "SELECT * FROM f UNION ALL SELECT * FROM f"])
        self.db.register("f", self.db.execute("SELECT 'new' AS n"))
        self.assertEqual((len(once.fetchall()), self.value("FROM f")), (9000, "new"))
        self.assertRaisesRegex(sdb.OperationalError, "replaced", twice.fetchall)

    def test_variables(self):
        for count in 2, 3:
            a, b = self.numbers(count), self.numbers(5)
            rows = self.db.sql("SELECT count(*) * ? FROM a, b", [10])
            self.assertEqual(rows.fetchall(), [(50 * count,)], (a, b))
        a = self.numbers(9000)
        rows = self.db.sql("SELECT * FROM a UNION ALL SELECT * FROM a")
        self.assertRaisesRegex(sdb.OperationalError, "no such table", self.db.execute, "FROM a")
        self.assertEqual(len(rows.fetchall()), 18000)
        self.assertRaisesRegex(sdb.OperationalError, "no such table", self.db.sql, "FROM count")
        self.assertRaisesRegex(sdb.OperationalError, "no such table", self.db.execute, "FROM rows")

    def test_unrelated_query_leaves_a_variable_readable(self) -> None:
        f = self.numbers(9000)
        rows = self.db.sql("SELECT * FROM f UNION ALL SELECT * FROM f")
        self.db.sql("SELECT 'f' FROM (SELECT 1)")
        self.assertEqual(len(rows.fetchall()), 18000)
        f = self.db.execute("SELECT 7 AS other")
        self.assertEqual(self.db.sql('SELECT other FROM "f"').fetchall(), [(7,)], f)
        self.db.sql("CREATE VIEW v AS SELECT * FROM f")
        f = self.numbers(1)
        with self.assertRaisesRegex(sdb.OperationalError, "TEMP"):
            self.db.sql("FROM v")

    @needs("pandas", "polars", "pyarrow")
    def test_unreadable_frames_get_advice(self) -> None:
        import pandas
        import polars

        frame = self.numbers(2).to_arrow().to_reader()
        self.assertEqual(self.db.sql("SELECT count(*) FROM frame").fetchall(), [(2,)])
        for frame, error, advice in (
            (frame, sdb.ProgrammingError, "already been read"),
            (self.numbers(2).to_arrow_reader(), sdb.OperationalError, "use to_arrow"),
            (polars.LazyFrame({"x": [1]}), TypeError, "collect"),
            (pandas.DataFrame({"x": [1, "a"]}), sdb.DataError, "column x.*astype"),
        ):
            with self.assertRaisesRegex(error, advice):
                self.db.sql("FROM frame")
        with self.assertRaisesRegex(sdb.OperationalError, "use to_arrow"):
            self.db.insert_arrow("t", self.numbers(2).to_arrow_reader())

    def test_unread_stream_leaves_its_rows(self):
        rows = self.numbers(9)
        rows.__arrow_c_stream__()
        self.assertEqual(self.db.insert_arrow("t", rows), 9)

    def test_batches_are_computed_on_demand(self):
        batches = self.db.execute(ENDLESS + "SELECT i FROM n").batches(100)
        for _, batch in zip(range(3), batches):
            self.db.insert_arrow("t", batch)
        self.assertEqual(self.value("SELECT sum(i) FROM t"), sum(range(301)))
        self.assertRaisesRegex(sdb.ProgrammingError, "already", self.db.insert_arrow, "t", batch)
        self.assertEqual(list(self.numbers(0).batches()), [])
        self.assertRaises(ValueError, self.numbers(1).batches, 0)
        self.db.close()
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", next, batches)

    def test_batches_do_not_guess_a_type(self):
        self.db.executescript("CREATE TABLE t(late); INSERT INTO t VALUES (NULL), (1)")
        with self.assertRaisesRegex(sdb.OperationalError, "late.*CAST"):
            list(self.db.execute("FROM t").batches(1))
        typed = self.db.execute("SELECT CAST(late AS INT) FROM t")
        self.assertEqual(len(list(typed.batches(1))), 2)

    def test_small_results_take_little_memory(self):
        grown = self.python("""
            import mmap, sdb
            def size():
                with open("/proc/self/statm") as file:
                    return int(file.read().split()[1]) * mmap.PAGESIZE
            db = sdb.connect(":memory:")
            before, sql = size(), "SELECT 1.5" + ", 1.5" * 99
            kept = [db.execute(sql).__arrow_c_stream__() for _ in range(10)]
            print(size() - before)""")
        self.assertLess(int(grown), 50 << 20)

    @needs("pandas", "polars", "pyarrow")
    def test_each_library(self):
        import pandas
        import polars
        import pyarrow

        table = pyarrow.table(COLUMNS)
        frames = table, polars.DataFrame(table), table.to_pandas(types_mapper=pandas.ArrowDtype)
        for frame in frames:
            self.assertEqual(self.db.sql("FROM frame").fetchall(), list(zip(*COLUMNS.values())))
            self.assertEqual(self.db.sql("FROM frame").to_arrow_reader(1).read_all(), table)
            self.assertEqual(self.db.sql("FROM frame").pl().to_dict(as_series=False), COLUMNS)
            self.assertEqual(self.db.sql("FROM frame").df().shape, frame.shape)
        self.assertEqual(self.db.sql("FROM frame LIMIT 0").to_arrow_reader().read_all(), table[:0])
        self.assertEqual([list(b.df().n) for b in self.numbers(3).batches(2)], [[1, 2], [3]])

    @needs("pandas", "pyarrow")
    def test_numbers_are_read_in_place(self):
        import numpy
        import pandas

        values = numpy.zeros(9)
        self.db.register("f", pandas.DataFrame({"x": values}, copy=False))
        values[3] = 7
        self.assertEqual(self.value("SELECT sum(x) FROM f"), 7)
