# SPDX-License-Identifier: Apache-2.0
"""Programs written for release 0.4.0: what works by default, and what needs the option."""

import asyncio
import unittest
import warnings
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import sdb
import sdb.asyncio
from support import DatabaseTest


class Release04Test(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    def test_bound_values_keep_their_digits_and_zone(self):
        at = datetime(2024, 1, 31, 23, 30, tzinfo=timezone(timedelta(hours=2)))
        db = self.connect(dialect="standard")
        db.execute("CREATE TABLE t(price DECIMAL(8, 2), at TEXT)")
        db.execute("INSERT INTO t VALUES (coalesce(?, 0), ?)", ["9.99", at])
        self.assertEqual(db.execute("SELECT * FROM t").fetchall(),
                         [(Decimal("9.99"), "2024-01-31 23:30:00+02:00")])

    def test_option_does_not_hide_an_error_of_the_file(self):
        db = self.connect(key="secret")
        db.execute("CREATE TABLE t(a)")
        db.close()
        with self.assertRaisesRegex(sdb.DatabaseError, "encrypted"):
            self.connect(compatibility="0.3")

    def test_option_does_not_depend_on_the_tables_of_the_file(self):
        self.connect().execute("CREATE TABLE pragma_legacy_behaviors(x)")
        db = self.connect(compatibility="0.3")
        self.assertEqual(db.execute("SELECT ? / 2", [Decimal(7)]).fetchall(), [(3,)])

    def test_option_reaches_the_shared_handle(self):
        def count_streamed(db):
            keys = db.keyspace("k")
            stream = db.changes("k", wait=0)
            db.execute("PRAGMA synchronous = FULL")
            db.execute("BEGIN")
            for _ in range(20000):
                keys["key"] = "a value long enough to cause a compaction of the writes"
            db.commit()
            return sum(len(commit.changes) for commit in stream)

        self.assertEqual(count_streamed(self.db), 1)
        self.assertEqual(count_streamed(self.connect(compatibility="0.4.0")), 20000)
        self.assertEqual(count_streamed(self.db), 20000)
        self.assertEqual(self.value("PRAGMA compatibility"), "0.4")

    def test_option_reports_a_dropped_keyspace_as_no_conflict(self):
        def error_of_commit(db, drop):
            self.db.execute("CREATE TABLE IF NOT EXISTS t(a)")
            keys = db.keyspace("k")
            db.commit()
            with self.assertRaises(sdb.OperationalError) as caught, db.transaction():
                keys["key"] = ""
                db.execute("INSERT INTO t VALUES (1)")
                drop()
            return type(caught.exception)

        def drop_keyspace():
            self.db.keyspace("k").drop()

        self.assertIs(error_of_commit(self.connect(), drop_keyspace), sdb.ConflictError)
        db = self.connect(compatibility="0.4.0")
        self.assertIs(error_of_commit(db, drop_keyspace), sdb.OperationalError)
        self.assertEqual(self.value("SELECT count(*) FROM t"), 0)
        self.assertIs(error_of_commit(db, lambda: self.db.execute("DROP TABLE t")),
                      sdb.ConflictError)

    def test_option_gives_no_warnings(self):
        query = "CREATE TABLE IF NOT EXISTS t(id SERIAL)"
        for compatibility, count in ("0.4.0", 0), ("0.4", 1):
            with warnings.catch_warnings(record=True) as seen:
                warnings.simplefilter("always")
                db = sdb.connect(":memory:", compatibility=compatibility)
                db.execute(query)
                db.close()
            self.assertEqual(len(seen), count)

    async def test_option_gives_an_implicit_transaction_to_its_task(self):
        db = self.connect(compatibility="task_transactions")
        db.execute("CREATE TABLE t(n)")
        started = asyncio.Event()

        async def other():
            await started.wait()
            self.assertRaises(sdb.ProgrammingError, db.execute, "INSERT INTO t VALUES (2)")

        task = asyncio.create_task(other())
        db.execute("INSERT INTO t VALUES (1)")
        started.set()
        await task
        db.commit()
        self.assertEqual(db.execute("SELECT n FROM t").fetchall(), [(1,)])

    async def test_option_keeps_a_read_behind_a_blocked_write(self):
        self.db.execute("CREATE TABLE t(n)")
        for compatibility, count in (None, 0), ("0.4.0", 2):
            async with sdb.asyncio.connect(self.path, 60, compatibility=compatibility) as db:
                async def read():
                    return await (await db.execute("SELECT count(*) FROM t")).fetchone()

                self.db.execute("BEGIN IMMEDIATE")
                write = asyncio.ensure_future(db.execute("INSERT INTO t VALUES (1)"))
                await asyncio.sleep(0.05)
                reading = asyncio.create_task(read())
                await asyncio.wait([reading], timeout=0.2 if compatibility else 60)
                self.db.commit()
                await write
                self.assertEqual(await reading, (count,))
