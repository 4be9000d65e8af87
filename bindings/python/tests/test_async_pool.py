# SPDX-License-Identifier: Apache-2.0
"""One task of sdb.asyncio does not hold up another, and readers change no answer."""

import asyncio
import contextlib
import contextvars
import gc
import itertools
import os
import random
import subprocess
import sys
import threading
import unittest
from unittest import mock

import sdb.asyncio
from support import ENDLESS, IS_FULL, DatabaseTest

HANG_SECONDS = 120  # only ends a test that would never finish
LOCK_HOLDER = """import sys, sdb
db = sdb.connect(sys.argv[1])
db.execute('BEGIN IMMEDIATE')
print(flush=True)
sys.stdin.read()
"""
# For the comparison with a synchronous connection.
STATEMENTS = [
    "INSERT INTO t VALUES ({n})", "DELETE FROM t WHERE n < {n} - 90", "UPDATE t SET n = n + 1",
    "WITH v(x) AS (VALUES ({n})) INSERT INTO t SELECT x FROM v RETURNING n",
    "SELECT count(*), sum(n) FROM t", "/* a */ SELECT n FROM main.t ORDER BY n", "FROM v",
    "SELECT count(*) FROM t, generate_series(1, 3000) WHERE value % 7 = n % 7",
    "SELECT last_insert_rowid(), changes()", "SELECT 'a' LIKE 'A'", "SELECT twice({n}), abs(-1)",
    "PRAGMA case_sensitive_like = {bit}", "CREATE TEMP TABLE t(n)", "DROP TABLE temp.t",
    "CREATE VIEW v AS SELECT max(n) FROM t", "DROP VIEW v", "SELECT queue_send('jobs', 'x') > 0",
    "ATTACH ':memory:' AS other", "CREATE TABLE other.u AS SELECT {n}", "SELECT * FROM u",
]


class PoolTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    def open(self, timeout):
        return sdb.asyncio.connect(self.path, timeout)

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.aio = await self.enterAsyncContext(self.open(HANG_SECONDS))
        await self.aio.executescript("PRAGMA synchronous = OFF; CREATE TABLE t(n INTEGER)")

    def insert(self, n):
        return self.aio.execute("INSERT INTO t VALUES (?)", [n])

    async def rows(self):
        return [n async for n, in self.aio.execute("SELECT n FROM t ORDER BY n")]

    async def start(self, call):
        task = asyncio.create_task(call)
        await asyncio.sleep(0)
        return task

    async def next_turns(self) -> None:
        """Separate the following reads from the writes so far."""
        for _ in range(2):
            await asyncio.sleep(0)

    async def cancel(self, task):
        self.assertTrue(task.cancel())
        await asyncio.wait([task], timeout=HANG_SECONDS / 2)
        self.assertTrue(task.cancelled())

    @contextlib.contextmanager
    def lock_of_another_process(self):
        with subprocess.Popen([sys.executable, "-B", "-c", LOCK_HOLDER, self.path],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            self.assertEqual(holder.stdout.readline(), os.linesep.encode())
            yield

    async def test_wait_for_the_lock_holds_up_no_read_and_can_be_cancelled(self):
        async def in_block():
            async with self.aio.transaction(immediate=True):
                await self.insert(1)

        space, jobs = await self.aio.keyspace("k"), await self.aio.queue("jobs")
        for lock in self.db.transaction(immediate=True), self.lock_of_another_process():
            with lock:
                for write in self.insert(1), space.put("a", ""), jobs.send(""), in_block():
                    waiting, behind = await self.start(write), await self.start(self.insert(2))
                    await self.next_turns()
                    self.assertEqual((await self.rows(), await space.get("a")), ([], None))
                    await asyncio.sleep(0.02)
                    await self.cancel(behind)
                    await self.cancel(waiting)
        await self.insert(3)
        self.assertEqual((await self.rows(), await space.count(), await jobs.peek()), ([3], 0, []))

    async def test_read_made_together_with_a_blocked_write(self) -> None:
        async def in_block(n: int) -> None:
            async with self.aio.transaction(immediate=True):
                await self.insert(n)

        for write, earlier in itertools.product([self.insert, in_block], [[], [0]]):
            await self.aio.execute("DELETE FROM t")
            with self.db.transaction(immediate=True):
                writes = [await self.start(write(n)) for n in earlier]
                await self.next_turns()
                calls = asyncio.gather(write(1), self.rows(), write(2))
                await asyncio.sleep(0)
                next_read = await self.start(self.rows())
                await self.next_turns()
                self.assertEqual(await self.rows(), [])
            await asyncio.gather(*writes)
            self.assertEqual([(await calls)[1], await next_read], [[], []])

    async def test_read_made_together_with_a_blocked_query_that_writes(self) -> None:
        with self.db.transaction(immediate=True):
            write = self.aio.execute("WITH v AS (SELECT 1) INSERT INTO t SELECT * FROM v")
            write, read = map(asyncio.create_task, [write, self.rows()])
            await asyncio.wait([read])
        await write
        self.assertEqual(await read, [])

    async def test_row_factory_uses_its_connection(self) -> None:
        await self.aio.execute("CREATE TEMP TABLE u AS SELECT 5")
        await self.aio.create_function("five", 0, lambda: 5)
        self.aio.row_factory = lambda c, row: sdb.Cursor(c.connection).execute(row[0]).fetchall()
        for sql in "FROM u", "SELECT five()", "INSERT INTO t VALUES (5) RETURNING n":
            for source in self.aio, await self.aio.cursor():
                with self.assertRaisesRegex(sdb.ProgrammingError, "row factory.*transaction"):
                    await (await source.execute("SELECT ?", [sql])).fetchone()
                async with self.aio.transaction():
                    cursor = await source.execute("SELECT ?", [sql])
                    self.assertEqual(await cursor.fetchone(), [(5,)])

    async def test_fetch_uses_the_current_text_factory(self) -> None:
        await self.aio.executescript(
            "CREATE TABLE u(id INTEGER PRIMARY KEY, v); INSERT INTO u VALUES (1, 'a')")
        for sql in "SELECT v FROM u WHERE id = 1", "SELECT v FROM u":
            for factory, value in (bytes, b"a"), (str, "a"):
                cursor = await self.aio.execute(sql)
                await self.aio.run_sync(lambda db: setattr(db, "text_factory", factory))
                self.assertEqual(await cursor.fetchone(), (value,))

    async def test_text_is_decoded_beside_a_blocked_publish(self) -> None:
        topic = await self.aio.topic("news")
        with self.db.transaction(immediate=True):
            publish = await self.start(topic.publish("a"))
            await self.next_turns()
            self.assertEqual(await (await self.aio.execute("SELECT 'a'")).fetchall(), [("a",)])
        await publish

    async def start_blocked_commit(self, sql: str) -> asyncio.Task[None]:
        async def write() -> None:
            async with self.aio.transaction():
                await self.aio.execute(sql)

        task, scheduler = await self.start(write()), self.aio._worker._scheduler
        while not ((job := scheduler._on_main) and job.closes and job.waits_for_lock):
            self.assertFalse(task.done())
            await asyncio.sleep(0.001)
        return task

    async def test_read_behind_a_commit_that_waits_for_the_lock(self) -> None:
        for sql in "INSERT INTO t VALUES (1)", "WITH v AS (SELECT 1) INSERT INTO t SELECT * FROM v":
            for lock in self.db.transaction(immediate=True), self.lock_of_another_process():
                await self.aio.execute("DELETE FROM t")
                with lock:
                    await self.cancel(await self.start_blocked_commit(sql))
                    commit = await self.start_blocked_commit(sql)
                    read = await self.start(self.rows())
                    await asyncio.wait([read])
                await commit
                self.assertEqual(await read, [])
                self.assertEqual(await self.rows(), [1])

    async def test_calls_behind_a_commit_do_not_time_out(self) -> None:
        async with self.open(timeout=0) as self.aio:
            await self.aio.execute(f"PRAGMA busy_timeout = {HANG_SECONDS * 1000}")
            with self.db.transaction(immediate=True):
                commit = await self.start_blocked_commit("INSERT INTO t VALUES (1)")
                calls = [await self.start(call) for call in (self.rows(), self.insert(2))]
                await asyncio.sleep(0.05)
            await asyncio.gather(commit, *calls)
            self.assertEqual(await self.rows(), [1, 2])

    async def test_long_reads_hold_up_nothing(self):
        await self.aio.create_function("same", 1, lambda n: n)
        await self.aio.executemany("INSERT INTO t VALUES (?)", [[1], [2]])
        cursor = await self.aio.execute("SELECT n FROM t")
        reports = [await self.start(self.aio.execute(ENDLESS + "SELECT count(*) FROM n"))]
        await self.insert(3)
        reports.append(await self.start(self.aio.execute(ENDLESS + "SELECT max(same(i)) FROM n")))
        self.assertEqual((await cursor.fetchall(), await self.rows()), ([(1,), (2,)], [1, 2, 3]))
        await self.aio.interrupt()
        for report in reports:
            with self.assertRaisesRegex(sdb.OperationalError, "interrupt"):
                await report

    async def test_read_of_a_row_that_an_open_transaction_has_announced(self):
        async with self.aio.transaction():
            await self.insert(1)
            with self.aio.outside_transaction():
                await self.cancel(await self.start(self.rows()))
                read = await self.start(self.rows())
                later = await self.start(self.insert(3))
            await self.aio.run_transaction(lambda db: self.insert(2))
            await read
        await later
        self.assertEqual(await read, [])

    async def test_read_beside_a_transaction_does_not_time_out(self):
        async with self.open(timeout=0) as self.aio, self.aio.transaction():
            with self.aio.outside_transaction():
                self.assertEqual(await self.rows(), [])

    async def test_reads_among_transactions_see_whole_commits_in_order(self):
        async def call(n, kind):
            if kind == "read":
                return await self.rows()
            with contextlib.suppress(KeyError):
                async with self.aio.transaction():
                    await self.insert(n)
                    await self.insert(n)
                    if kind == "roll back":
                        raise KeyError

        for seed in range(100 if IS_FULL else 5):
            await self.aio.execute("DELETE FROM t")
            kinds = random.Random(seed).choices(["read", "commit", "roll back"], k=40)
            states = [[]]
            for n, rows in enumerate(await asyncio.gather(*map(call, range(40), kinds))):
                if kinds[n] == "commit":
                    states.append(states[-1] + [n, n])
                elif kinds[n] == "read":
                    self.assertIn(rows, states, seed)
            self.assertEqual(await self.rows(), states[-1], seed)

    async def test_calls_made_together_answer_like_one_connection(self):
        def expected(sql):
            try:
                return model.execute(sql).fetchall()
            except sdb.Error as error:
                return str(error)

        async def actual(sql):
            try:
                return await (await db.execute(sql)).fetchall()
            except sdb.Error as error:
                return str(error)

        def prepare(connection):
            connection.execute("CREATE TABLE t(n)")
            connection.queue("jobs")
            connection.create_function("abs" if seed % 3 else "twice", 1, lambda n: 2 * n)

        for seed in range(200 if IS_FULL else 10):
            chance = random.Random(seed)
            script = [sql.format(n=chance.randrange(100), bit=chance.randrange(2))
                      for sql in chance.choices(STATEMENTS, k=80)]
            with contextlib.closing(sdb.connect(":memory:", autocommit=True)) as model:
                async with sdb.asyncio.connect(":memory:", readers=seed % 5) as db:
                    prepare(model)
                    await db.run_sync(prepare)
                    for sql, result in zip(script, await asyncio.gather(*map(actual, script))):
                        self.assertEqual(result, expected(sql), f"seed {seed}: {sql}")

    async def test_readers_follow_the_connection(self):
        await self.insert(1)
        space, image = await self.aio.keyspace("k"), await self.aio.serialize()
        await self.insert(2)
        self.aio.row_factory = sdb.Row
        cursors = [await self.aio.execute("SELECT n FROM t") for _ in range(140)]
        self.assertEqual({(await cursor.fetchall())[1]["n"] for cursor in cursors}, {2})
        cursors.clear()
        await self.aio.deserialize(image)
        self.assertEqual(await self.rows(), [1])
        with self.assertRaisesRegex(sdb.ProgrammingError, "replaced"):
            await space.get("a")
        await self.aio.set_progress_handler(lambda: True, 100)
        with self.assertRaisesRegex(sdb.OperationalError, "interrupt"):
            await self.aio.execute(ENDLESS + "SELECT count(*) FROM n")

    async def test_rekey_after_reads_and_waits_keeps_keyspaces_usable(self):
        async with sdb.asyncio.connect(self.path + "2", key=bytes(32)) as db:
            space, jobs = await db.keyspace("k"), await db.queue("jobs")
            for digit in "12":
                await space.put("a", digit)
                self.assertEqual(await jobs.receive(wait=0.01), [])
                await db.execute(f'''PRAGMA rekey = "x'{digit * 64}'"''')
                self.assertEqual(await space.get("a"), digit.encode())

    async def test_without_readers_a_read_waits_for_the_transaction(self):
        async with sdb.asyncio.connect(self.path, HANG_SECONDS, readers=0) as self.aio:
            _, rows = await asyncio.gather(self.aio.run_transaction(lambda db: self.insert(1)),
                                           self.rows())
        self.assertEqual(rows, [1])

    async def test_ended_transaction_leaves_other_work_free(self):
        async def background():
            await ended.wait()
            self.assertNotIn(0, await self.rows())
            await self.aio.run_transaction(lambda db: self.insert(1))

        async def at_once():
            async with self.aio.transaction():
                await self.insert(2)

        ended = asyncio.Event()
        with self.assertRaises(KeyError):
            async with self.aio.transaction():
                tasks = [await self.start(background()), await self.start(at_once())]
                with self.aio.outside_transaction():
                    tasks.append(await self.start(self.insert(3)))
                await self.insert(0)
                context = contextvars.copy_context()
                raise KeyError
        ended.set()
        await asyncio.gather(*tasks, context.run(asyncio.create_task, self.insert(4)))
        self.assertEqual(await self.rows(), [1, 2, 3, 4])

    async def test_next_request_of_a_transport_stays_out_of_an_open_transaction(self):
        def data_received():
            started.set_result(asyncio.create_task(self.insert(1)))

        loop = asyncio.get_running_loop()
        started = loop.create_future()
        with self.assertRaises(KeyError):
            async with self.aio.transaction():
                loop.call_soon(data_received)
                request = await started
                await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(self.insert(2), loop))
                raise KeyError
        await request
        self.assertEqual(await self.rows(), [1])

    async def test_generator_that_is_left_in_a_block(self):
        async def produce():
            async with self.aio.transaction():
                yield await self.insert(1)

        async def consume():
            await anext(abandoned)
            raise asyncio.CancelledError

        abandoned, closed = produce(), produce()
        await asyncio.wait([asyncio.create_task(consume())])
        await self.insert(2)
        with self.assertRaisesRegex(sdb.ProgrammingError, "rolled back"):
            await anext(abandoned)
        await anext(closed)
        with self.assertLogs("asyncio") as log:
            await closed.aclose()
        self.assertIn("generator was closed", log.output[0])
        self.assertEqual(await self.rows(), [2])

    async def test_iterators_keep_their_order_and_outlast_new_settings(self):
        cursor, space = await self.insert(7), await self.aio.keyspace("k")
        results = await asyncio.gather(cursor.execute("FROM t"), cursor.fetchall(), cursor.close())
        self.assertEqual((results[1], cursor.lastrowid), ([(7,)], 1))
        await space.put("a", "")
        keys = await space.keys()
        await self.aio.set_trace_callback(len)
        self.assertEqual([await k.to_list() for k in (keys, await space.keys())], [[b"a"]] * 2)

    async def test_cancelled_close_can_be_repeated(self):
        await self.cancel(await self.start(self.aio.close()))
        await self.aio.close()
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", lambda: self.aio.total_changes)

    async def test_receiver_outwaits_a_transaction(self):
        async with self.open(timeout=0) as db:
            receiver = await self.start((await db.queue("q")).receive(wait=HANG_SECONDS))
            async with db.transaction():
                self.db.queue("q").send("late")
                await asyncio.sleep(0.1)
            self.assertEqual((await receiver)[0].body, b"late")

    async def test_message_wakes_one_receiver(self):
        queues = [await self.aio.queue(f"q{n}") for n in range(20)]
        tasks = [await self.start(queue.receive(wait=HANG_SECONDS)) for queue in queues * 10]
        await self.insert(1)
        with mock.patch.object(sdb._native, "queue_receive",
                               wraps=sdb._native.queue_receive) as attempts:
            await self.cancel(tasks[0])
            for n in range(1, 6):
                await queues[0].send(str(n))
                self.assertEqual([int(message.body) for message in await tasks[20 * n]], [n])
        self.assertEqual(attempts.call_count, 5)
        self.assertLess(threading.active_count(), 20)
        self.assertEqual(await queues[1].receive(wait=0.01), [])
        waiting = [task for task in tasks if not task.done()]
        await self.aio.close()
        for task in waiting:
            with self.assertRaisesRegex(sdb.ProgrammingError, "closed"):
                await task

    async def test_threads_end_with_a_forgotten_connection(self):
        before = set(threading.enumerate())
        db = await sdb.asyncio.connect(self.path)
        await db.run_transaction(lambda db: db.execute("INSERT INTO t VALUES (1)"))
        await db.execute("SELECT 1")
        threads = set(threading.enumerate()) - before
        self.assertEqual(len(threads), 2)
        del db
        async with asyncio.timeout(HANG_SECONDS):
            while any(thread.is_alive() for thread in threads):
                await asyncio.sleep(0.01)
                gc.collect()

    def test_child_process_is_refused_and_exit_needs_no_close(self):
        self.assertIn("before fork()", self.python("""
            import asyncio, os, warnings, sdb.asyncio
            warnings.simplefilter("ignore", DeprecationWarning)
            db = asyncio.run(sdb.asyncio.connect("forked.sdb"))
            rows = asyncio.run(db.execute("VALUES (1), (2)"))
            if not os.fork():
                try:
                    asyncio.run(db.execute("SELECT 1"))
                except sdb.ProgrammingError as error:
                    print(error, flush=True)
                os._exit(0)
            os.wait()"""))

    async def test_every_model_is_read_beside_a_transaction(self):
        async def write(text):
            await (await db.keyspace("k")).put(text, text)
            await (await db.collection("c")).insert_one({"_id": text})
            await (await db.bucket("box")).put("o", text)
            await (await db.queue("q")).send(text)
            await (await db.topic("l")).publish(text)
            await db.cypher("CREATE (:N {t: $t})", {"t": text})

        db = self.aio
        await write("old")
        await db.executescript("CREATE TEMP TABLE scratch(n); PRAGMA foreign_keys = ON")
        async with db.transaction():
            await write("new")
            await self.insert(1)
            with db.outside_transaction():
                space = await db.keyspace("k")
                self.assertEqual([key async for key in space.keys()], [b"old"])
                self.assertEqual(await space.get_many(iter(["old", "new"])), [b"old", None])
                found = await (await (await db.collection("c")).find()).sort("_id")
                self.assertEqual(await found.to_list(), [{"_id": "old"}])
                self.assertEqual(await (await db.bucket("box")).get("o"), b"old")
                self.assertEqual((await (await db.queue("q")).stats()).ready, 1)
                self.assertEqual(len(await (await db.topic("l")).read()), 1)
                self.assertEqual(await db.cypher("MATCH (n) RETURN n.t AS t"), [{"t": "old"}])
                cursor = await (await db.cursor()).execute("SELECT n FROM t")
                self.assertEqual(await cursor.fetchall(), [])
            self.assertEqual(await (await cursor.execute("SELECT n FROM t")).fetchall(), [(1,)])
            self.assertEqual(await space.get("new"), b"new")

    def test_invalid_options_are_refused(self):
        with self.assertRaisesRegex(TypeError, "readers must be an integer"):
            sdb.asyncio.connect(self.path, readers="2")
