# SPDX-License-Identifier: Apache-2.0
"""The implicit transaction, which the asyncio tasks of a connection share."""

import asyncio
import unittest

import sdb
from support import DatabaseTest


class ImplicitTransactionTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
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

        for db in self.db, self.connect(autocommit=False):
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
