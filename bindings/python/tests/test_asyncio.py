# SPDX-License-Identifier: Apache-2.0
import asyncio
import contextlib
import random
import threading
import time
import unittest
from unittest import mock

import sdb.asyncio
from support import ENDLESS, DatabaseTest


class AsyncTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.aio = await self.enterAsyncContext(sdb.asyncio.connect(self.path, timeout=60))
        await self.aio.executescript("PRAGMA synchronous = OFF; CREATE TABLE t(n INTEGER)")
        self.jobs = await self.aio.queue("jobs")

    def stored(self):
        return [n for n, in self.db.execute("SELECT n FROM t ORDER BY n")]

    def insert(self, n):
        return self.aio.execute("INSERT INTO t VALUES (?)", [n])

    async def test_transaction_belongs_to_its_task(self):
        async def request(n):
            if n % 3 == 0:
                return await self.insert(n)
            with contextlib.suppress(KeyError):
                async with self.aio.transaction():
                    await self.insert(n)
                    await self.jobs.send("")
                    if n % 3 == 1:
                        raise KeyError

        await asyncio.gather(*map(request, range(30)))
        self.assertEqual(self.stored(), [n for n in range(30) if n % 3 != 1])
        self.assertEqual((await self.jobs.stats()).ready, 10)

    async def test_children_and_savepoints(self):
        async with self.aio.transaction():
            await asyncio.gather(self.insert(1), self.insert(2))
            separate = asyncio.create_task(self.aio.run_transaction(lambda db: self.insert(3)))
            earlier = asyncio.create_task(self.insert(4))
            with self.assertRaises(KeyError):
                async with self.aio.transaction():
                    await self.insert(5)
                    self.assertFalse(earlier.done())
                    raise KeyError
            await earlier
            self.assertEqual(self.stored(), [])
        await separate
        self.assertEqual(self.stored(), [1, 2, 3, 4])

    async def test_children_of_a_rolled_back_block_cannot_commit_its_rest(self) -> None:
        async def through_grandchild():
            await ended.wait()
            await asyncio.create_task(self.insert(2))

        for outer in contextlib.nullcontext(), self.aio.transaction():
            async with outer:
                ended = asyncio.Event()
                with self.assertRaises(KeyError):
                    async with self.aio.transaction():
                        await self.insert(1)
                        children = map(asyncio.create_task, [self.insert(2), through_grandchild()])
                        children = list(children)
                        raise KeyError
                ended.set()
                for child in children:
                    with self.assertRaisesRegex(sdb.ProgrammingError, "rolled back"):
                        await child
                await asyncio.create_task(self.insert(3))
        self.assertEqual(self.stored(), [3, 3])

    async def test_cancelled_consume_loses_nothing(self) -> None:
        log = await self.aio.topic("log", partitions=2)
        for n in range(4):
            await log.publish("", partition=n % 2)
        for group, member in ("g", None), ("h", "ann"):
            task = asyncio.create_task(log.consume(group, member=member))
            await asyncio.sleep(0)
            while sum(at.offset for at in self.db.topic("log").groups() if at.group == group) < 4:
                time.sleep(0.001)  # the loop must not deliver the result
            task.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await task
            self.assertEqual(len(await log.consume(group, member=member)), 4)

    async def test_cancelled_consume_leaves_later_commits_alone(self) -> None:
        log, other = await self.aio.topic("log"), self.db.topic("log")
        for letter in "abcd":
            await log.publish(letter)
        task = asyncio.create_task(log.consume("g", limit=2))
        await asyncio.sleep(0)
        while not any(at.offset for at in other.groups()):
            time.sleep(0.001)  # the loop must not deliver the result
        with self.db.transaction():
            self.assertEqual([record.value for record in other.consume("g", limit=1)], [b"c"])
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        self.assertEqual([record.value for record in await log.consume("g")], [b"a", b"b", b"d"])

    async def test_failed_fetch_gives_its_messages_back(self) -> None:
        log = await self.aio.topic("log")
        for value in b"a", b"\xff":
            await log.publish(value)
        rows = await self.aio.execute("SELECT CAST(value AS TEXT) FROM topic_consume('log', 'g')")
        with self.assertRaisesRegex(sdb.Error, "UTF-8"):
            await rows.fetchall()
        self.assertEqual([record.value for record in await log.consume("g")], [b"a", b"\xff"])

    async def test_unread_messages_stay_in_their_topic(self) -> None:
        consume = "SELECT value FROM topic_consume('log', 'g')"
        log = await self.aio.topic("log")
        for letter in "abcde":
            await log.publish(letter)
        self.db.execute(consume)
        self.assertEqual(self.db.execute(consume).fetchone(), ("a",))
        rows = await self.aio.execute(consume)
        async for row in rows:
            if row == ("c",):
                break
        await rows.close()
        self.assertEqual(self.db.execute(consume).fetchall(), [("d",), ("e",)])

    async def test_cancelled_fetch_gives_no_partial_result(self) -> None:
        running = threading.Event()
        await self.aio.create_function("mark", 1, lambda i: i > 9 and running.set())
        rows = await self.aio.execute(ENDLESS + "SELECT mark(i) FROM n")
        task = asyncio.create_task(rows.fetchall())
        await asyncio.to_thread(running.wait)
        task.cancel()
        await asyncio.wait([task])
        for fetch in rows.fetchall, rows.batches:
            with self.assertRaisesRegex(sdb.ProgrammingError, "incomplete"):
                await fetch()
        await rows.execute("SELECT 1")
        self.assertEqual(await rows.fetchall(), [(1,)])

    async def test_cancellation_at_any_point_is_atomic(self):
        async def request(n):
            async with self.aio.transaction():
                await self.insert(n)
                await self.jobs.send(str(n))
            confirmed.add(n)

        confirmed, generator = set(), random.Random(1)
        for task in [asyncio.create_task(request(n)) for n in range(100)]:
            for _ in range(generator.randrange(3)):
                await asyncio.sleep(generator.choice([0, 0.001]))
                task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
        self.assertEqual(sorted(int(m.body) for m in await self.jobs.peek(100)), self.stored())
        self.assertTrue(confirmed and confirmed <= set(self.stored()))

    async def test_cancellation_interrupts_only_its_own_query(self):
        running = threading.Event()
        await self.aio.create_function("mark", 0, running.set)
        rows = await self.aio.execute("SELECT value FROM generate_series(1, 5000)")
        task = asyncio.create_task(self.aio.execute(ENDLESS + "SELECT count(mark()) FROM n"))
        await asyncio.to_thread(running.wait)
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        async for value, in rows:
            if value == 10:
                break
        self.assertEqual((await rows.fetchone(), len(await rows.fetchall())), ((11,), 4989))

    async def test_open_cursor_does_not_affect_other_tasks(self):
        added = await self.aio.execute(
            "INSERT INTO t SELECT value FROM generate_series(1, 999) RETURNING n")
        self.assertEqual(len(self.stored()), 999)
        rows = await self.aio.execute("SELECT n FROM t")
        self.db.executescript("INSERT INTO t VALUES (0)")
        with self.assertRaises(KeyError):
            async with self.aio.transaction():
                self.assertEqual((await self.aio.execute("DELETE FROM t")).rowcount, 1000)
                raise KeyError
        self.assertEqual(await rows.fetchall(), await added.fetchall())

    async def create_notes(self):
        await self.aio.executescript("""
            CREATE TABLE note(id INTEGER PRIMARY KEY, title TEXT UNIQUE);
            INSERT INTO note VALUES (1, 'a'), (2, 'b'), (3, CAST(x'ff' AS TEXT))""")
        return lambda n: self.aio.execute("SELECT title FROM note WHERE id = ?", [n])

    async def test_only_a_point_lookup_is_fetched_without_a_thread(self):
        await self.create_notes()
        scheduler = self.aio._worker._scheduler
        for rest, jobs in (
            ("WHERE id = 1", 0), ("WHERE title = 'b' LIMIT 1", 0), ("WHERE id IN (1, 2)", 1),
            ("WHERE id + 0 = 1", 1), (", generate_series(1, 2) WHERE id = 1", 1),
            ("WHERE id = 1 UNION ALL SELECT id FROM note WHERE id = 2", 1),
        ):
            sql = "SELECT id FROM note " + rest
            cursor = await self.aio.execute(sql)
            with mock.patch.object(scheduler, "submit", wraps=scheduler.submit) as submit:
                self.assertEqual(await cursor.fetchall(), self.db.execute(sql).fetchall())
                self.assertIsNone(await cursor.fetchone())
            self.assertEqual(submit.call_count, jobs, sql)

    async def test_point_lookup_keeps_its_row_and_errors_until_the_fetch(self):
        find = await self.create_notes()
        first, exported, closed, invalid, late = [await find(n) for n in (1, 1, 1, 3, 1)]
        await self.aio.execute("DELETE FROM note")
        self.assertEqual(await first.fetchmany(2), [("a",)])
        batches, row = await asyncio.gather(exported.batches(), exported.fetchone())
        self.assertEqual(([len(batch) async for batch in batches], row), ([1], None))
        with self.assertRaisesRegex(sdb.ProgrammingError, "closed"):
            await asyncio.gather(closed.close(), closed.fetchone())
        with self.assertRaisesRegex(sdb.OperationalError, "UTF-8"):
            await invalid.fetchone()
        await self.aio.close()
        with self.assertRaisesRegex(sdb.ProgrammingError, "closed"):
            await late.fetchone()

    async def test_factories_of_a_point_lookup_stay_off_the_event_loop(self):
        def thread_name(*arguments):
            return threading.current_thread().name

        find = await self.create_notes()
        self.aio.row_factory = thread_name
        self.assertEqual(await (await find(1)).fetchone(), "sdb")
        self.aio.row_factory = sdb.Row
        self.assertEqual((await (await find(1)).fetchone())["title"], "a")
        await self.aio.run_sync(lambda db: setattr(db, "text_factory", thread_name))
        self.assertEqual((await (await find(1)).fetchone())["title"], "sdb")

    async def test_conflict_is_retried(self):
        space, attempts = await self.aio.keyspace("k"), []

        async def contested(db):
            await space.put("a", "ours")
            if not attempts:
                self.db.keyspace("k")["a"] = "theirs"
            attempts.append(None)

        await self.aio.run_transaction(contested, timeout=60)
        self.assertEqual((len(attempts), await space.get("a")), (2, b"ours"))

    async def test_waits_leave_the_connection_free(self):
        space = await self.aio.keyspace("k")
        async with self.aio.changes("k") as stream:
            waits = asyncio.gather(self.jobs.receive(wait=60), anext(stream))
            await self.aio.execute("PRAGMA synchronous = FULL")
            await space.put("a", "1")
            await self.jobs.send("job")
            messages, commit = await waits
        self.assertEqual((messages[0].body, commit.changes[0].key), (b"job", b"a"))

    async def test_other_models(self):
        space, books = await self.aio.keyspace("k", text=True), await self.aio.collection("books")
        await space.update(a="1", b="2")
        self.assertEqual([pair async for pair in space.range("b")], [("b", "2")])
        self.assertEqual([key async for key in space.keys()], ["a", "b"])
        async with space.cursor() as cursor:
            self.assertEqual(await cursor.last(), ("b", "2"))
        await books.insert_one({"_id": 1})
        self.assertEqual([book async for book in books.find()], [{"_id": 1}])
        rows = await self.aio.execute("SELECT * FROM generate_series(1, 5)")
        self.assertEqual([len(batch) async for batch in rows.batches(2)], [2, 2, 1])
        frame = self.db.execute("SELECT 7")
        self.assertEqual([row async for row in self.aio.sql("FROM frame")], [(7,)], frame)

    async def test_refusals(self):
        with self.assertRaisesRegex(sdb.ProgrammingError, "rolled back"):
            await self.aio.executescript("BEGIN; INSERT INTO t VALUES (1)")
        with self.assertRaisesRegex(sdb.ProgrammingError, "another event loop"):
            await asyncio.to_thread(asyncio.run, self.insert(1))
        with self.assertRaisesRegex(TypeError, "synchronous"):
            await self.aio.run_sync(asyncio.sleep)
        async with sdb.asyncio.connect(self.path, timeout=0) as db:
            outsider = asyncio.create_task(db.execute("INSERT INTO t VALUES (1)"))
            with self.assertRaisesRegex(sdb.OperationalError, "another task"):
                async with db.transaction():
                    await outsider
        with self.assertRaisesRegex(sdb.ProgrammingError, "closed"):
            await db.execute("SELECT 1")
        self.assertEqual(self.stored(), [])
