# SPDX-License-Identifier: Apache-2.0
"""Programs written for release 0.3.0: what works by default, and what needs the option."""

import array
import asyncio
import importlib
import pickle
import unittest
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import partial
from uuid import UUID

import sdb
import sdb.asyncio
from support import DatabaseTest, needs


class TableTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        super().setUp()
        self.db.execute("CREATE TABLE t(n)")

    def take_stored(self):
        with self.connect() as db:
            return sorted(n for n, in db.execute("DELETE FROM t RETURNING n").fetchall())

    async def insert(self, db, *numbers):
        for n in numbers:
            db.execute("INSERT INTO t VALUES (?)", [n])
            await asyncio.sleep(0)


class ImplicitTransactionTest(TableTest):
    async def test_one_task_commits_for_the_others(self):
        async def flush(db):
            for _ in range(4):
                await asyncio.sleep(0)
                db.execute("SELECT count(*) FROM t").fetchone()
                db.commit()

        async def collect(db):
            await self.insert(db, 1, 2)
            db.keyspace("k").update(a="")
            await asyncio.sleep(0)
            db.rollback()

        for db in self.db, self.connect(autocommit=False):
            await asyncio.gather(collect(db), self.insert(db, 3, 4), flush(db))
            self.assertEqual(self.take_stored(), [1, 2, 3, 4])

    def test_tasks_share_the_transaction_of_a_block_around_their_loop(self):
        async def main():
            await asyncio.gather(self.insert(self.db, 1, 2), self.insert(self.db, 3))

        with self.db:
            asyncio.run(main())
        self.assertEqual(self.take_stored(), [1, 2, 3])

    async def test_writes_of_a_cancelled_task_can_be_committed(self):
        task = asyncio.create_task(self.insert(self.db, 1, 2))
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        self.db.commit()
        self.assertEqual(self.take_stored(), [1])

    async def test_child_can_commit_in_with_db(self):
        async def flush():
            self.db.commit()

        with self.assertRaises(KeyError), self.db:
            await self.insert(self.db, 1)
            await asyncio.create_task(flush())
            await self.insert(self.db, 2)
            raise KeyError
        self.assertEqual(self.take_stored(), [1])

    async def test_commit_reports_writes_that_another_task_rolled_back(self):
        def violate(db):
            self.assertRaises(sdb.IntegrityError, db.execute,
                              "INSERT OR ROLLBACK INTO t(rowid) VALUES (9), (9)")

        async def fail(db, roll_back):
            await self.insert(db, 1)
            roll_back(db)

        async def succeed(db, commit):
            await self.insert(db, 2, 3)
            self.assertRaisesRegex(sdb.ProgrammingError, "has rolled back", commit, db)
            db.rollback()
            await self.insert(db, 4)
            db.commit()

        for db in self.db, self.connect(autocommit=False), self.connect(compatibility="0.3"):
            for roll_back in sdb.Connection.rollback, lambda db: db.execute("ROLLBACK"), violate:
                for commit in sdb.Connection.commit, lambda db: db.execute("COMMIT"):
                    await asyncio.gather(fail(db, roll_back), succeed(db, commit))
                    self.assertEqual(self.take_stored(), [4])

    async def test_tasks_that_one_writer_started_are_told_apart(self):
        async def fail():
            await self.insert(self.db, 2)
            self.db.rollback()

        async def succeed():
            await self.insert(self.db, 3)
            self.assertRaisesRegex(sdb.ProgrammingError, "has rolled back", self.db.commit)

        await self.insert(self.db, 1)
        await asyncio.gather(fail(), succeed())
        self.assertEqual(self.take_stored(), [])

    async def test_task_from_an_earlier_transaction_does_not_act_for_its_parent(self):
        async def fail(has_written):
            await has_written.wait()
            db.rollback()

        db = self.connect(check_same_thread=False)
        for in_thread in False, True:
            await self.insert(db, 1)
            db.commit()
            child = asyncio.create_task(fail(has_written := asyncio.Event()))
            await self.insert(db, 2)
            has_written.set()
            await child
            with self.assertRaisesRegex(sdb.ProgrammingError, "has rolled back"):
                await asyncio.to_thread(db.commit) if in_thread else db.commit()
            self.assertEqual(self.take_stored(), [1])

    async def test_rollback_reports_writes_that_another_writer_committed(self):
        async def succeed():
            await self.insert(self.db, 1)
            self.db.commit()

        async def fail():
            await self.insert(self.db, 2, 3)
            self.assertRaisesRegex(sdb.ProgrammingError, "incomplete", self.db.rollback)
            self.db.rollback()

        await asyncio.gather(succeed(), fail())
        self.assertEqual(self.take_stored(), [1, 2])

    async def test_child_ends_the_transaction_for_its_writer(self):
        async def end(n, method):
            await self.insert(self.db, n)
            method()

        await self.insert(self.db, 1)
        await asyncio.create_task(end(2, self.db.commit))
        self.db.rollback()
        await self.insert(self.db, 3)
        await asyncio.create_task(end(4, self.db.rollback))
        self.db.commit()
        self.assertEqual(self.take_stored(), [1, 2])

    @needs("pandas", "pyarrow")
    def test_mixed_column_still_raises_the_exception_of_pyarrow(self):
        import pandas
        import pyarrow

        frame = pandas.DataFrame({"n": [1, "a"]})
        for kind in pyarrow.ArrowInvalid, sdb.DataError:
            with self.assertRaisesRegex(kind, "one type") as caught:
                self.db.insert_arrow("t", frame)
            self.assertIsInstance(pickle.loads(pickle.dumps(caught.exception)), kind)


class OptionTest(TableTest):
    def connect(self, **options):
        return super().connect(**{"compatibility": "0.3", **options})

    async def test_option_reaches_sql(self):
        for given, reported in (None, "0.4"), ("0.4", "0.4"), ("0.3", "0.3"):
            db = self.connect(compatibility=given)
            self.assertEqual(db.execute("PRAGMA compatibility").fetchone(), (reported,))
        for wrong in "0.2", 0.3, "0.3'; --":
            self.assertRaisesRegex(ValueError, "'0.3' or '0.4'", self.connect, compatibility=wrong)
        async with sdb.asyncio.connect(self.path + "2", compatibility="0.3", key=bytes(32)) as db:
            cursor = await db.execute("SELECT ? / 2", [Decimal(7)])
            self.assertEqual(await cursor.fetchone(), (3,))

    def test_parameters_have_no_types(self):
        long = "0." + "3" * 1001
        for value, plain in (
            (True, 1), (date(2024, 1, 31), "2024-01-31"), (timedelta(1), "1 days 00:00:00"),
            (datetime(2024, 1, 31, 8), "2024-01-31 08:00:00"), (Decimal("1.25"), 1.25),
            (Decimal(long), long), (UUID(int=1), str(UUID(int=1))),
        ):
            row = self.db.execute("SELECT ?1, ?1 || ''", [value]).fetchone()
            self.assertEqual(repr(row), repr((plain, str(plain))))

    def test_int8_is_bytes_and_other_floats_keep_their_size(self):
        floats = array.array("f", [3, 4])
        for vector in floats, array.array("b", floats.tobytes()), array.array("d", [3, 4]):
            self.assertEqual(self.value("SELECT l2_distance(?, '[0,0]')", vector), 5)

    def test_other_models_commit_singly_in_with_db(self):
        other = self.connect(timeout=0)
        with self.assertRaises(KeyError), self.db:
            self.db.queue("jobs").send("a")
            self.db.execute("SELECT queue_send('jobs', 'b')").fetchall()
            with self.db.transaction():
                self.db.queue("jobs").send("c")
            self.assertEqual(len(other.queue("jobs").receive()), 1)
            self.db.execute("INSERT INTO t VALUES (1)")
            self.db.queue("jobs").send("undone")
            raise KeyError
        self.assertEqual((other.queue("jobs").stats().ready, self.take_stored()), (2, []))

    async def test_tasks_share_explicit_transactions(self):
        async def begin():
            self.db.execute("BEGIN")
            await self.insert(self.db, 1, 2)
            raise KeyError

        await asyncio.gather(begin(), self.insert(self.db, 3), return_exceptions=True)
        self.db.commit()
        with self.assertRaises(KeyError), self.db.transaction():
            child = asyncio.create_task(self.insert(self.db, 4))
            raise KeyError
        await child
        self.db.commit()
        self.assertEqual(self.take_stored(), [1, 2, 3, 4])

    async def test_only_a_child_can_nest_a_block(self):
        async def nest(n):
            with self.db.transaction():
                self.db.execute("INSERT INTO t VALUES (?)", [n])

        async def owner():
            with self.db.transaction():
                await asyncio.create_task(nest(1))

        async def stranger():
            self.assertEqual(self.value("SELECT 1"), 1)
            with self.assertRaisesRegex(sdb.ProgrammingError, "another asyncio task"):
                await nest(2)

        await asyncio.gather(owner(), stranger())
        self.assertEqual(self.take_stored(), [1])

    async def test_function_of_a_transaction_may_return_an_awaitable(self):
        def work(db):
            db.execute("INSERT INTO t VALUES (1)")
            return asyncio.sleep(0, "later")

        self.assertEqual(await self.db.run_transaction(work), "later")
        self.assertEqual(await self.db.transaction()(work)(self.db), "later")
        await self.db.run_transaction(partial(self.put_later, "a"))
        await self.db.transaction()(self.put_later)("b", self.db)
        self.assertEqual(self.take_stored(), [1, 1])
        self.assertEqual(list(self.connect().keyspace("k")), [b"a", b"b"])

    async def put_later(self, key, db):
        self.assertFalse(db.in_transaction)
        db.keyspace("k").put(key, "")

    @needs("pyarrow")
    def test_drained_reader_inserts_nothing(self):
        import pyarrow

        reader = pyarrow.table({"n": [1]}).to_reader()
        self.assertEqual([self.db.insert_arrow("t", reader) for _ in range(2)], [1, 0])

    @needs("sqlalchemy")
    def test_sqlalchemy_url(self):
        import sqlalchemy as sa

        importlib.import_module("sdb.sqlalchemy")  # without an installed entry point
        engine = sa.create_engine(f"sdb:///{self.path}?compatibility=0.3&timeout=60")
        self.addCleanup(engine.dispose)
        with self.assertRaises(KeyError), engine.begin() as connection:
            day = sa.literal(date(2024, 1, 31))
            self.assertEqual(connection.scalar(sa.select(day.op("+", return_type=sa.Integer)(
                sa.literal_column("1")))), 2025)
            connection.connection.queue("mail").send("kept")
            raise KeyError
        self.assertEqual(self.db.queue("mail").stats().ready, 1)

    @needs("django")
    def test_django_options(self):
        self.assertEqual(self.python("""
            from django.conf import settings
            from django.db import connection
            settings.configure(DATABASES={"default": {
                "ENGINE": "sdb.django", "NAME": "site.sdb", "OPTIONS": {"compatibility": "0.3"}}})
            import django
            django.setup()
            print(*connection.cursor().execute("PRAGMA compatibility").fetchone())"""), "0.3\n")
