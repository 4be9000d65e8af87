# SPDX-License-Identifier: Apache-2.0
"""What failed tasks, other threads and worker loops leave in a synchronous connection."""

import asyncio
import contextlib
import contextvars
import unittest
from typing import Any

import sdb
from support import DatabaseTest, in_threads


class TaskTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        super().setUp()
        self.space = self.db.keyspace("k", text=True)

    def stored(self) -> list[str]:
        return list(self.connect().keyspace("k", text=True))

    async def put(self, key: str) -> None:
        self.space[key] = ""

    async def test_children_of_a_rolled_back_block_are_refused(self) -> None:
        db: Any = self.db
        plain = contextlib.nullcontext()
        for outer, inner in (plain, db), (plain, db.transaction()), (db, db.transaction()):
            with outer:
                with self.assertRaises(KeyError), inner:
                    child = asyncio.create_task(self.put("late"))
                    raise KeyError
                with self.assertRaisesRegex(sdb.ProgrammingError, "rolled back"):
                    await child
                await asyncio.create_task(self.put("new"))
        with db.transaction():
            child = asyncio.create_task(self.put("outlives"))
        await child
        self.assertEqual(self.stored(), ["new", "outlives"])

    async def test_later_task_with_the_context_of_a_rolled_back_block_is_free(self) -> None:
        for block in self.db, self.db.transaction():
            with self.assertRaises(KeyError), block:
                await self.put("undone")
                context = contextvars.copy_context()
                raise KeyError
            await context.run(asyncio.create_task, self.put("later"))
        self.assertEqual(self.stored(), ["later"])

    async def test_savepoint_refuses_earlier_children(self) -> None:
        with self.db.transaction():
            child = asyncio.create_task(self.put("a"))
            with self.assertRaisesRegex(sdb.ProgrammingError, "nested"), self.db.transaction():
                await child
            await asyncio.gather(self.put("b"), self.put("c"))
        self.assertEqual(self.stored(), ["b", "c"])

    async def test_transaction_of_a_failed_task_is_never_committed(self) -> None:
        async def fail(error: type[BaseException]) -> None:
            self.db.execute("BEGIN")
            await self.put("half")
            raise error

        for error in KeyError, asyncio.CancelledError:
            await asyncio.wait([asyncio.create_task(fail(error))])
            self.assertRaisesRegex(sdb.ProgrammingError, "call rollback", self.db.commit)
            with self.assertRaisesRegex(sdb.ProgrammingError, "call rollback"), self.db:
                await self.put("refused")
            with self.db:
                await self.put("whole")
        self.assertEqual(self.stored(), ["whole"])

    async def test_thread_acts_for_its_task(self) -> None:
        async def outsider() -> None:
            await begun.wait()
            await asyncio.to_thread(self.space.put, "theirs", "")

        begun = asyncio.Event()
        task = asyncio.create_task(outsider())
        with self.assertRaisesRegex(sdb.ProgrammingError, "another asyncio task"), self.db:
            await asyncio.to_thread(self.space.put, "ours", "")
            begun.set()
            await task
        self.assertEqual(self.stored(), [])

    def test_another_thread_does_not_begin_the_transaction(self) -> None:
        with self.assertRaises(KeyError), self.db:
            in_threads(1, lambda _: self.space.put("theirs", ""))
            raise KeyError
        self.assertEqual(self.stored(), ["theirs"])

    def test_tasks_share_a_with_block_around_their_loop(self) -> None:
        async def work(key: str) -> None:
            self.db.run_transaction(lambda db: self.space.put(key, ""))
            await asyncio.sleep(0)

        async def main() -> None:
            await asyncio.gather(work("a"), work("b"))

        with self.db:
            asyncio.run(main())
        self.assertEqual(self.stored(), ["a", "b"])

    def test_worker_loop_keeps_its_acks(self) -> None:
        with self.assertRaises(KeyError), self.db:
            jobs = self.db.queue("jobs")
            jobs.send("a")
            jobs.send("b")
            while found := jobs.receive(wait=0.01):
                self.space[found[0].body] = ""
                jobs.ack(found[0])
            self.connect(timeout=0).queue("jobs").send("c")
            jobs.ack(jobs.receive(wait=60)[0])
            self.space["undone"] = ""
            jobs.send("undone")
            raise KeyError
        self.assertEqual((jobs.peek(), self.stored()), ([], ["a", "b"]))

    def test_waiting_receive_does_not_commit_sql(self) -> None:
        self.db.execute("CREATE TABLE debit(x)")
        jobs = self.db.queue("jobs")
        for bodies in [], ["first"]:
            with self.assertRaisesRegex(sdb.ProgrammingError, "cannot wait"), self.db:
                for body in bodies:
                    jobs.send(body)
                self.db.execute("INSERT INTO debit VALUES (1)")
                jobs.receive(wait=0.01)
        self.assertEqual((jobs.peek(), self.db.execute("FROM debit").fetchall()), ([], []))

    def test_drop_is_part_of_the_transaction(self) -> None:
        space = self.space
        space["a"] = ""
        with self.assertRaises(KeyError), self.db:
            space["b"] = ""
            space.drop()
            self.assertEqual(self.db.keyspace_names(), [])
            for use in lambda: space.put("c", ""), lambda: space.get("a"), lambda: list(space):
                self.assertRaisesRegex(sdb.OperationalError, "dropped", use)
            raise KeyError
        self.assertEqual(self.stored(), ["a"])
        with self.db:
            space["b"] = ""
            space.drop()
            self.db.keyspace("k")["new"] = ""
        self.assertEqual(self.stored(), ["new"])
        with self.db:
            self.db.keyspace("k")["b"] = ""
            self.db.keyspace("brief")["a"] = ""
            self.db.keyspace("brief").drop()
            self.db.keyspace("k").drop()
        self.assertEqual(self.db.keyspace_names(), [])
