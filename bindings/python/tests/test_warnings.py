# SPDX-License-Identifier: Apache-2.0
"""Warnings of statements reach the `warnings` module, at the caller's line."""

import asyncio
import contextlib
import datetime
import importlib
import pathlib
import sys
import warnings
from decimal import Decimal

import sdb
import sdb.asyncio
from support import DatabaseTest, needs

OLD_DUMP = """PRAGMA loading_dump = ON; BEGIN;
    CREATE TABLE old(id SERIAL); INSERT INTO old VALUES (NULL); COMMIT"""
WITH_SHORT_ROW = "a,z\n1,1\n2,2\n3,3\n4,4\n5\n"


class WarningTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.file = pathlib.Path(self.folder, "a.csv")
        self.file.write_text(WITH_SHORT_ROW)
        self.source = f"read_csv('{self.file}', pad_rows = true)"
        self.query = f"SELECT a FROM {self.source}"

    @contextlib.contextmanager
    def warns(self, *parts):
        """Expect exactly these warnings, from the first line of the block."""
        line = sys._getframe(2).f_lineno + 1
        with warnings.catch_warnings(record=True) as seen:
            warnings.simplefilter("ignore")
            warnings.simplefilter("always", sdb.DatabaseWarning)
            yield
        self.assertEqual([(w.filename, w.lineno) for w in seen], [(__file__, line)] * len(parts))
        for warning, part in zip(seen, parts):
            self.assertIn(part, str(warning.message))

    def test_each_run_warns_of_the_current_file(self):
        for _ in range(3):
            with self.warns("short row"):
                self.assertEqual(len(self.db.execute(self.query).fetchall()), 5)
        self.file.write_text("a\n1\n")
        with self.warns():
            self.assertEqual(self.db.execute(self.query).fetchall(), [(1,)])

    def test_exception_of_a_dump_warns(self):
        script = """PRAGMA loading_dump = ON; BEGIN;
            CREATE TABLE t(at TIMESTAMP PRIMARY KEY) STRICT;
            INSERT INTO t VALUES ('2024-01-01 10:00:00');
            INSERT INTO t VALUES ('2024-01-01 10:00:00.000'); COMMIT"""
        with self.warns("two rows are equal", "short row"):
            self.db.executescript(f"{script}; {self.query}")

    def test_a_pattern_finds_new_files(self):
        self.file.write_text("a\n1\n")
        query = f"SELECT count(*) FROM read_csv('{self.folder}/*.csv', pad_rows = true)"
        self.assertEqual(self.value(query), 1)
        self.file.with_name("b.csv").write_text(WITH_SHORT_ROW)
        with self.warns("short row"):
            self.assertEqual(self.db.execute(query).fetchone(), (6,))

    def test_each_way_to_run_a_statement_warns_once(self):
        with self.warns("SERIAL", "short row"):
            self.db.executescript(f"{OLD_DUMP}; {self.query}; {self.query}")
        self.db.execute("CREATE TABLE t(id, a, b)")
        with self.warns("short row"):
            self.db.executemany(f"INSERT INTO t SELECT ?, a, 0 FROM {self.source}", [[1], [2]])
        self.file.write_text("a,b,c\n1,2\n")
        with self.warns("short row"):
            self.db.execute(f"COPY t FROM '{self.file}' (HEADER, PAD_ROWS)")

    def test_a_filter_raises_after_the_statement_has_run(self):
        self.db.execute("CREATE TABLE t(a)")
        with warnings.catch_warnings(action="error"):
            cursor = self.db.cursor()
            with self.assertRaises(sdb.Warning):
                cursor.execute(self.query)
            self.assertEqual(cursor.fetchall(), [])
            with self.assertRaises(sdb.DatabaseWarning), self.db:
                self.db.execute(f"INSERT INTO t {self.query}")
            self.assertEqual(self.value("SELECT count(*) FROM t"), 0)
            with self.assertRaisesRegex(UserWarning, "SERIAL") as caught:
                self.db.executescript(f"{OLD_DUMP}; INSERT INTO t {self.query}")
            self.assertIn("short row", caught.exception.__notes__[0])
            self.assertEqual(self.value("SELECT count(*) FROM t"), 5)

    def test_an_error_stays_the_error(self):
        query = f"SELECT b FROM {self.source}"
        with self.warns("short row"), self.assertRaises(sdb.OperationalError):
            self.db.execute(query)
        with warnings.catch_warnings(action="error"):
            with self.assertRaisesRegex(sdb.OperationalError, "no such column") as caught:
                self.db.execute(query)
        self.assertIn("short row", caught.exception.__notes__[0])

    def test_asyncio_warns_at_the_await(self):
        async def main():
            async with sdb.asyncio.connect(self.path) as db:
                with self.warns("short row"):
                    await db.execute(self.query)
                with warnings.catch_warnings(action="error"):
                    with self.assertRaises(sdb.DatabaseWarning):
                        await db.execute(self.query)
                    await db.execute("SELECT 1")

        asyncio.run(main())

    @needs("pyarrow", "pandas")
    def test_frames_warn_once(self):
        import pandas

        with self.warns("short row"):
            self.db.execute(self.query).df()
        with self.warns("short row"):
            self.db.execute(self.query + " WHERE 0").to_arrow()
        with self.warns("short row"):
            pandas.read_sql(self.query, self.db)

    @needs("pyarrow")
    def test_a_declared_type_rounds_a_frame_as_it_does_an_insert(self):
        import pyarrow

        noon = datetime.datetime(2024, 1, 31, 12)
        self.db.execute("PRAGMA dialect = standard")
        self.db.execute("CREATE TABLE t(n INTEGER, d DECIMAL(4, 1), day DATE, l INTEGER[])")
        exact = {"n": [2.0, None], "d": [Decimal("1.50"), None],
                 "day": [noon.replace(hour=0), None], "l": [[1], None]}
        with self.warns():
            self.db.insert_arrow("t", pyarrow.table(exact))
        for name, value in {"n": 1.5, "d": Decimal("1.25"), "day": noon, "l": [1.5]}.items():
            with self.warns():
                self.db.insert_arrow("t", pyarrow.table({name: [value, value]}))
        last = "SELECT max(n), min(d)::TEXT, max(day)::TEXT, max(l)::TEXT FROM t WHERE rowid > 2"
        self.assertEqual(self.db.execute(last).fetchone(), (2, "1.3", "2024-01-31", "[2]"))

    @needs("pyarrow")
    def test_a_table_from_a_frame_does_not_round_later_ones(self):
        import pyarrow

        self.db.execute("PRAGMA dialect = standard")
        first = pyarrow.table({"n": [1], "d": [Decimal("1.5")], "e": [None]})
        self.db.insert_arrow("t", first)
        self.db.insert_arrow("t", pyarrow.table({"n": [2.0], "e": [10115]}))
        for name, value in {"n": 1.5, "d": Decimal("1.25")}.items():
            with self.assertRaises(sdb.IntegrityError):
                self.db.insert_arrow("t", pyarrow.table({name: [value]}))
        self.assertEqual(self.db.execute("SELECT e FROM t WHERE e = ?", ["10115"]).fetchall(),
                         [(10115,)])
        self.db.execute("INSERT INTO t(n) VALUES (1.5)")

    @needs("sqlalchemy")
    def test_sqlalchemy_warns_at_the_call(self):
        import sqlalchemy
        importlib.import_module("sdb.sqlalchemy")  # without an installed entry point

        engine = sqlalchemy.create_engine(f"sdb:///{self.path}")
        self.addCleanup(engine.dispose)
        with engine.connect() as connection:
            with self.warns("short row"):
                connection.execute(sqlalchemy.text(self.query))
            with warnings.catch_warnings(action="error"), self.assertRaises(sdb.DatabaseWarning):
                connection.execute(sqlalchemy.text(self.query))

    @needs("sqlalchemy", "greenlet")
    def test_async_sqlalchemy_warns_at_the_await(self):
        import sqlalchemy.ext.asyncio
        importlib.import_module("sdb.sqlalchemy")  # without an installed entry point

        async def main():
            engine = sqlalchemy.ext.asyncio.create_async_engine(f"sdb+asyncio:///{self.path}")
            async with engine.connect() as connection:
                with self.warns("short row"):
                    await connection.execute(sqlalchemy.text(self.query))
            await engine.dispose()

        asyncio.run(main())

    @needs("django")
    def test_django_warns_at_the_call(self):
        self.assertEqual(self.python("""
            import warnings, django.conf, django.db
            django.conf.settings.configure(
                DATABASES={"default": {"ENGINE": "sdb.django", "NAME": "test.sdb"}})
            django.setup()
            with warnings.catch_warnings(record=True) as seen:
                django.db.connection.cursor().execute("FROM read_csv('a.csv', pad_rows = 1)")
            print([(w.category.__name__, w.filename, w.lineno) for w in seen])
            """), "[('DatabaseWarning', '<string>', 7)]\n")
