# SPDX-License-Identifier: Apache-2.0
"""Blocks whose work is done by other threads and tasks, as in the dependencies of a framework."""

import asyncio
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from unittest import mock

import sdb
import sdb.asyncio
from sdb._scheduler import Scheduler
from support import DatabaseTest, in_threads, needs
from test_sharing import WRITES, contents

BLOCKS = {"with db": lambda db: db, "transaction": sdb.Connection.transaction}


@contextmanager
def dependency(db, block):
    with block(db):
        yield db


class PoolTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.pools = [self.enterContext(ThreadPoolExecutor(1)) for _ in range(3)]

    def call(self, thread, function, *arguments):
        return self.pools[thread].submit(function, *arguments).result()

    def test_every_model_joins_from_any_thread(self):
        other = self.connect()
        for kind, block in BLOCKS.items():
            self.db.keyspace("k").clear()
            for name, write in WRITES.items():
                if kind == "transaction" and name == "retried block":
                    continue  # a savepoint has no options
                for error in KeyError, None:
                    with self.subTest(kind=kind, name=name, error=error):
                        before, manager = contents(other), dependency(self.db, block)
                        self.call(1, write, self.call(0, manager.__enter__))
                        self.assertEqual(contents(other), before)
                        self.call(2, manager.__exit__, error, None, None)
                        self.assertEqual(contents(other) == before, bool(error))
        self.call(1, WRITES["send"], self.db)
        self.assertFalse(self.db.in_transaction)

    def test_job_is_scheduled_only_if_the_block_commits(self):
        for kind, block in BLOCKS.items():
            for error in KeyError, None:
                name = kind[0] + ("-undone" if error else "-kept")
                manager = dependency(self.db, block)
                self.call(0, manager.__enter__)
                self.call(1, lambda: self.db.jobs.schedule(name, sql="SELECT 1"))
                self.call(2, manager.__exit__, error, None, None)
        self.assertCountEqual([job.name for job in self.db.jobs.list()],
                              ["w-kept", "t-kept"])

    def test_task_joins_the_block_of_a_pool_thread(self):
        async def endpoint():
            jobs.send("a")
            self.db.execute("INSERT INTO t VALUES (1)")
            with self.db.transaction():
                jobs.send("b")

        jobs = self.db.queue("jobs")
        for block in BLOCKS.values():
            for error in KeyError, None:
                manager = dependency(self.db, block)
                self.call(0, manager.__enter__)
                asyncio.run(endpoint())
                self.call(1, manager.__exit__, error, None, None)
        self.assertEqual((jobs.stats().ready, self.value("SELECT count(*) FROM t")), (4, 2))

    def test_generator_keeps_its_block_in_each_thread_that_resumes_it(self):
        def stream(block):
            with block(self.db):
                yield
                yield jobs.send("a")
                raise KeyError

        jobs = self.db.queue("jobs")
        for block in BLOCKS.values():
            steps = stream(block)
            self.call(0, next, steps), self.call(1, next, steps)
            self.assertRaises(KeyError, self.call, 2, next, steps)
        self.assertEqual(jobs.peek(), [])

    def test_block_that_a_thread_has_not_left_stays_its_own(self):
        def by_with(block, work):
            with dependency(db, block):
                work()

        def by_hand(block, work):
            manager = dependency(db, block)
            manager.__enter__()
            work()
            manager.__exit__(None, None, None)

        def before_the_yield(block, work):
            with block(db):
                work()
            yield

        def send():
            in_threads(1, lambda _: jobs.send(""))
            self.assertFalse(db.in_transaction)

        db = self.connect(timeout=0)
        jobs = db.queue("jobs")
        for block, work in (
            (BLOCKS["with db"], send),
            (BLOCKS["transaction"], lambda: self.assertRaisesRegex(sdb.Error, "locked", send)),
        ):
            self.call(0, by_with, block, work)
            self.call(0, by_hand, block, work)
            self.call(0, next, before_the_yield(block, work))
        self.assertEqual(jobs.stats().ready, 3)

    def test_nested_block_is_one_turn(self):
        def endpoint():
            with db.transaction():
                self.assertRaisesRegex(sdb.Error, "locked", self.call, 2, db.execute, "SELECT 1")

        db = self.connect(timeout=0)
        manager = dependency(db, BLOCKS["transaction"])
        self.call(0, manager.__enter__)
        self.call(1, endpoint)
        self.call(2, manager.__exit__, None, None, None)

    def test_block_of_another_request_is_no_savepoint(self):
        db = self.connect(timeout=0)
        first, second = (dependency(db, BLOCKS["transaction"]) for _ in range(2))
        self.call(0, first.__enter__)
        self.assertRaisesRegex(sdb.Error, "locked", self.call, 1, second.__enter__)
        self.call(1, first.__exit__, None, None, None)
        self.assertFalse(db.in_transaction)

    def test_threads_take_turns_within_a_block(self):
        def add(_):
            for _ in range(20):
                with self.db.transaction():
                    space["n"] = str(int(space.get("n", 0)) + 1)

        space, manager = self.db.keyspace("k"), dependency(self.db, BLOCKS["transaction"])
        self.call(0, manager.__enter__)
        in_threads(4, add)
        self.call(0, manager.__exit__, None, None, None)
        self.assertEqual(space["n"], b"80")


class TaskTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    async def test_thread_of_a_task_joins_its_transaction_block(self):
        db = self.connect(timeout=0)
        jobs = db.queue("jobs")
        with self.assertRaises(KeyError), db.transaction():
            await asyncio.to_thread(jobs.send, "a")
            self.assertEqual(len(jobs.peek()), 1)
            self.assertRaisesRegex(sdb.Error, "locked", in_threads, 1, lambda _: jobs.send("b"))
            raise KeyError
        self.assertEqual(jobs.peek(), [])

    async def test_wait_for_stays_in_a_synchronous_block(self):
        async def helper(inner):
            with inner:
                jobs.send("a")

        jobs = self.db.queue("jobs")
        for block in BLOCKS.values():
            for inner in nullcontext(), self.db.transaction():
                with self.assertRaises(KeyError), block(self.db):
                    await asyncio.wait_for(helper(inner), 60)
                    self.assertEqual(len(jobs.peek()), 1)
                    raise KeyError
        self.assertEqual(jobs.peek(), [])

    async def test_block_within_wait_for_is_a_savepoint(self):
        async def helper(body, stalls=False):
            async with db.transaction():
                await jobs.send(body)
                if stalls:
                    await asyncio.Event().wait()

        async with sdb.asyncio.connect(self.path, 1) as db:
            jobs = await db.queue("jobs")
            async with db.transaction():
                await asyncio.wait_for(asyncio.wait_for(helper("kept"), 60), 60)
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(helper("timed out", stalls=True), 0.02)
                await jobs.send("after")
            with self.assertRaises(KeyError):
                async with db.transaction():
                    await asyncio.wait_for(helper("undone"), 60)
                    raise KeyError
            self.assertEqual([m.body for m in await jobs.peek()], [b"kept", b"after"])

    @needs("anyio")
    async def test_anyio_cancels_a_running_call_once(self):
        import anyio

        def work(_):
            loop.call_soon_threadsafe(scope.cancel)
            loop.call_soon_threadsafe(loop.call_later, 0.05, may_end.set)
            may_end.wait()

        loop, may_end = asyncio.get_running_loop(), threading.Event()
        async with sdb.asyncio.connect(self.path) as db:
            with mock.patch.object(Scheduler, "cancel", autospec=True,
                                   side_effect=Scheduler.cancel) as cancel:
                with anyio.CancelScope() as scope:
                    await db.run_sync(work)
                    self.fail("the cancellation was lost")
        self.assertEqual((cancel.call_count, may_end.is_set()), (1, True))
