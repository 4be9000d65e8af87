# SPDX-License-Identifier: Apache-2.0
import pickle
import warnings
from datetime import date, datetime, timedelta
from decimal import Decimal

import sdb
from support import IS_FULL, DatabaseTest, needs

COLUMNS = {
    "n": [2**63 - 1, None], "x": [0.1, None], "s": ["é", None], "b": [b"\xff", None],
    "flag": [True, None], "day": [date(2026, 1, 2), None], "price": [Decimal("19.99"), None],
    "at": [datetime(2026, 1, 2, 3, 4, 5, 6), None], "span": [timedelta(-2, 3, 4), None],
}


class CapsuleTest(DatabaseTest):
    def test_stream_continues_a_cursor(self):
        cursor = self.db.execute("SELECT value FROM generate_series(1, 70000)")
        cursor.fetchmany(3)
        self.assertEqual(self.db.insert_arrow("t", cursor, columnar=True), 69997)
        self.assertEqual(self.db.insert_arrow("t", cursor), 0)
        cursor.execute("SELECT value FROM t").fetchone()
        self.assertEqual(self.db.insert_arrow("u", cursor), 69996)
        self.assertEqual(self.value("SELECT sum(value) FROM u"), sum(range(5, 70001)))

    def test_statement_runs_once_and_import_joins_the_transaction(self):
        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.db.insert_arrow("t", self.db.execute("INSERT INTO t VALUES (1) RETURNING n"))
        self.assertEqual(self.value("SELECT count(*) FROM t"), 2)
        self.db.rollback()
        self.assertEqual(self.value("SELECT count(*) FROM t"), 0)

    def test_stream_keeps_every_type_in_the_standard_dialect(self):
        self.db.execute("PRAGMA dialect = standard")
        self.db.execute("""CREATE TABLE t(d DECIMAL, w DECIMAL(50, 2), u UUID, j JSON, v VECTOR(2),
                                          l UUID[], s STRUCT(j JSON))""")
        self.db.execute("""INSERT INTO t VALUES (1.5, 2, uuid(), '[1]', '[1, 2]', [uuid()],
                                                 {'j': '"x"'})""")
        self.db.insert_arrow("u", self.db.execute("FROM t"))
        types = "SELECT group_concat(replace(type, ' ', '')) FROM pragma_table_info(?)"
        self.assertEqual(self.value(types, "u"), self.value(types, "t"))
        self.assertEqual(self.value("SELECT count(*) FROM (FROM t INTERSECT FROM u)"), 1)
        self.assertIn("sdb:standard", self.value("SELECT sql FROM sqlite_schema WHERE name = 'u'"))

    @needs("pyarrow")
    def test_vectors_are_lists_of_floats(self):
        import pyarrow

        self.db.execute("CREATE TABLE t(v VECTOR(2), h HALFVEC(2), d F64_BLOB(1)) STRICT")
        self.db.execute("INSERT INTO t VALUES ('[1, 2]', '[0.5, -3]', '[0.1]'), (NULL, NULL, NULL)")
        table = pyarrow.table(self.db.execute("SELECT * FROM t"))
        self.assertEqual(table.to_pydict(), {"v": [[1, 2], None], "h": [[0.5, -3], None],
                                             "d": [[0.1], None]})
        self.assertEqual([str(kind.value_type) for kind in table.schema.types],
                         ["float", "float", "double"])
        self.db.insert_arrow("t", table)
        self.db.insert_arrow("t", table.cast(pyarrow.schema(
            [field.remove_metadata() for field in table.schema])))
        self.assertEqual(self.value("SELECT count(*) FROM t WHERE v NOT NULL GROUP BY v, h, d"), 3)

    @needs("pyarrow")
    def test_column_without_a_type_refuses_long_decimals(self):
        import pyarrow

        self.db.insert_arrow("t", pyarrow.table({"v": [None]}))
        with self.assertRaisesRegex(sdb.Error, "over 15 digits"):
            self.db.insert_arrow("t", pyarrow.table({"v": [Decimal("1234567890.1234567")]}))

    @needs("pyarrow")
    def test_column_of_nones_takes_later_numbers(self):
        import pyarrow

        for values in [None], [9.5], [Decimal("10.50"), Decimal("2.25")]:
            self.db.insert_arrow("t", pyarrow.table({"v": values}))
        self.assertEqual(self.db.execute("SELECT min(v), max(v) FROM t").fetchone(), (2.25, 10.5))

    def test_types_follow_all_rows(self):
        cursor = self.db.execute("""
            SELECT iif(value > 140000, value, NULL) AS late,
                   iif(value > 140000, 0.5, value) AS mixed,
                   iif(value % 70000, NULL, 'x' || value) AS sparse,
                   iif(value > 140000, '2026-01-02 03:04:05.000000006',
                       '2026-01-02')::TIMESTAMP AS at
            FROM generate_series(1, 140001)""")
        self.db.insert_arrow("t", cursor)
        self.assertEqual(
            self.db.execute("SELECT max(late), sum(mixed), group_concat(sparse), max(at)::TEXT "
                            "FROM t").fetchone(),
            (140001, sum(range(140001)) + 0.5, "x70000,x140000", "2026-01-02 03:04:05.000000006"))

    def test_types_do_not_depend_on_rows(self):
        self.db.executescript("""CREATE TABLE sale(day INTEGER, units INTEGER, price REAL);
                                 INSERT INTO sale VALUES (1, 2, 1.5), (2, NULL, NULL)""")
        for day in 1, 2, 3:
            self.db.insert_arrow(f"t{day}", self.db.execute("""
                SELECT sum(units) AS n, coalesce(sum(price), 0) AS total, ? AS since
                FROM sale WHERE day = ? GROUP BY day""", [date(2026, 1, 2), day]))
            types = self.value("SELECT group_concat(type) FROM pragma_table_info(?)", f"t{day}")
            self.assertEqual(types, "INTEGER,REAL,DATE")

    def test_intervals_keep_their_values(self):
        for table, last in ("plain", timedelta(0)), ("calendar", sdb.Interval(14, timedelta(1))):
            spans = [timedelta(-2, 3, 4), None, timedelta(400_000), last]
            cursor = self.db.execute(" UNION ALL ".join(["SELECT ?::INTERVAL AS v"] * 4), spans)
            self.db.insert_arrow(table, cursor)
            self.assertEqual([v for v, in self.db.execute(f"SELECT v FROM {table}")], spans)

    def test_errors(self):
        self.assertRaises(TypeError, self.db.insert_arrow, "t", [1])
        self.assertRaises(sdb.ProgrammingError, self.db.insert_arrow, "t", self.db.cursor())
        with self.assertRaisesRegex(sdb.OperationalError, "no such table"):
            self.db.insert_arrow("t", self.db.execute("SELECT 1"), create=False)
        self.db.executescript("CREATE TABLE t(odd INTEGER); INSERT INTO t VALUES ('x')")
        with self.assertRaisesRegex(sdb.OperationalError, "odd"):
            self.db.execute("SELECT * FROM t").__arrow_c_stream__()


class FrameTest(DatabaseTest):
    def stored(self, data, **options):
        self.db.execute("DROP TABLE IF EXISTS t")
        self.db.insert_arrow("t", data, **options)
        return self.db.execute("SELECT * FROM t")

    @needs("pyarrow")
    def test_arrow(self):
        import pyarrow

        table = pyarrow.table(COLUMNS)
        self.assertEqual(self.stored(table).fetchall(), list(zip(*COLUMNS.values())))
        self.assertEqual(self.stored(table[:0]).to_arrow(), table[:0])
        reader = pyarrow.RecordBatchReader.from_stream(self.stored(table, columnar=True))
        self.db.close()
        self.assertEqual(reader.read_all(), table)

    @needs("pyarrow")
    def test_failing_producer_changes_nothing(self):
        import pyarrow

        def batches():
            yield batch
            self.db.close()

        batch = pyarrow.record_batch({"n": [1]})
        reader = pyarrow.RecordBatchReader.from_batches(batch.schema, batches())
        self.assertRaisesRegex(sdb.OperationalError, "cannot use", self.stored, reader)
        self.assertEqual(self.value("SELECT count(*) FROM sqlite_schema"), 0)

    @needs("polars")
    def test_polars(self):
        import polars

        frame = polars.DataFrame(COLUMNS)
        for data in frame, frame.clear():
            result = self.stored(data).to_polars()
            self.assertEqual((result.schema, result.rows()), (data.schema, data.rows()))
        with self.assertRaisesRegex(sdb.DataError, "months in column wait"):
            self.db.execute("SELECT INTERVAL '1 month' AS wait").to_polars()

    @needs("pandas", "pyarrow")
    def test_pandas(self):
        import pandas

        frame = pandas.DataFrame({**COLUMNS, "n": pandas.array(COLUMNS["n"], "Int64")})
        large = frame.iloc[[0, 1] * (50_000 if IS_FULL else 5)]
        pandas.testing.assert_frame_equal(self.stored(large).to_pandas(),
                                          large.reset_index(drop=True))
        self.assertIn("key", self.stored(frame.rename_axis("key")).to_pandas())

    @needs("pandas", "pyarrow")
    def test_appended_frames_may_have_other_units_and_digits(self):
        import pandas

        for unit, price in ("s", "1.10"), ("ns", "1200.50"):
            span = pandas.to_timedelta(["90s"]).as_unit(unit)
            self.db.insert_arrow("t", pandas.DataFrame({"span": span, "price": [Decimal(price)]}))
        self.assertEqual(self.db.execute("SELECT sum(span), sum(price) FROM t").fetchone(),
                         (timedelta(minutes=3), Decimal("1201.60")))
        with self.assertRaisesRegex(TypeError, "periods in column month"):
            self.stored(pandas.DataFrame({"month": pandas.period_range("2026-01", "2026-02")}))

    @needs("pandas", "pyarrow")
    def test_pandas_through_dbapi(self):
        import pandas

        frame = pandas.DataFrame({"n": [1, 2], "s": ["a", "b"]})
        with warnings.catch_warnings(action="ignore", category=UserWarning):
            frame.to_sql("t", self.db, index=False)
            pandas.testing.assert_frame_equal(pandas.read_sql("SELECT * FROM t", self.db), frame)
        self.assertEqual(self.value("SELECT s FROM t WHERE n = ?", frame.n.max()), "b")
        self.assertIsNone(self.value("SELECT ?", pandas.NaT))
        moment = pandas.Timestamp("2026-01-02 03:00")
        for at in moment, moment.to_datetime64():
            self.assertEqual(self.value("SELECT ? - ?", at, pandas.Timedelta(hours=3)),
                             datetime(2026, 1, 2))

    @needs("pandas", "pyarrow")
    def test_mixed_column_raises_the_exception_of_pyarrow(self):
        import pandas
        import pyarrow

        frame = pandas.DataFrame({"n": [1, "a"]})
        for kind in pyarrow.ArrowInvalid, sdb.DataError:
            with self.assertRaisesRegex(kind, "one type") as caught:
                self.db.insert_arrow("t", frame)
            self.assertIsInstance(pickle.loads(pickle.dumps(caught.exception)), kind)
