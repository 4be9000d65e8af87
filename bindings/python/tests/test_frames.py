# SPDX-License-Identifier: Apache-2.0
import warnings
from datetime import date, datetime
from decimal import Decimal

import sdb
from support import IS_FULL, DatabaseTest, needs

COLUMNS = {
    "n": [2**63 - 1, None], "x": [0.1, None], "s": ["é", None], "b": [b"\xff", None],
    "flag": [True, None], "day": [date(2026, 1, 2), None], "price": [Decimal("19.99"), None],
    "at": [datetime(2026, 1, 2, 3, 4, 5, 6), None],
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

    @needs("pandas", "pyarrow")
    def test_pandas(self):
        import pandas

        frame = pandas.DataFrame({**COLUMNS, "n": pandas.array(COLUMNS["n"], "Int64")})
        large = frame.iloc[[0, 1] * (50_000 if IS_FULL else 5)]
        pandas.testing.assert_frame_equal(self.stored(large).to_pandas(),
                                          large.reset_index(drop=True))
        self.assertIn("key", self.stored(frame.rename_axis("key")).to_pandas())

    @needs("pandas", "pyarrow")
    def test_pandas_through_dbapi(self):
        import pandas

        frame = pandas.DataFrame({"n": [1, 2], "s": ["a", "b"]})
        with warnings.catch_warnings(action="ignore", category=UserWarning):
            frame.to_sql("t", self.db, index=False)
            pandas.testing.assert_frame_equal(pandas.read_sql("SELECT * FROM t", self.db), frame)
        self.assertEqual(self.value("SELECT s FROM t WHERE n = ?", frame.n.max()), "b")
        self.assertIsNone(self.value("SELECT ?", pandas.NaT))
