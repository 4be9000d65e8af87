# SPDX-License-Identifier: Apache-2.0
"""A write fails if it may rest on the rows of an unfinished cursor that others have outdated."""

import asyncio
import contextvars
import subprocess
import sys
import unittest
from collections.abc import Callable, Iterable
from typing import Any

import sdb
import sdb.asyncio
from support import DatabaseTest

SCAN = "SELECT id, n FROM stock"
WRITE_BACK = "UPDATE stock SET n = ? WHERE id = ?"
RESTOCK = "UPDATE stock SET n = n + 10 WHERE id = 1"
OTHER_PROCESS = """import sys, sdb
db = sdb.connect(sys.argv[1], autocommit=True)
for line in sys.stdin:
    db.execute(line).fetchall()
    print(flush=True)
"""


class StockTest(DatabaseTest):
    def setUp(self) -> None:
        super().setUp()
        self.db.executescript("CREATE TABLE stock(id INTEGER PRIMARY KEY, n, note);"
                              "INSERT INTO stock VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c')")

    def counts(self) -> list[int]:
        return [n for _, n in self.db.execute(SCAN)]

    def stale(self) -> "unittest.case._AssertRaisesContext[sdb.ConflictError]":
        return self.assertRaisesRegex(sdb.ConflictError, "was unfinished; finish or close")


class Cursors(StockTest):
    def test_a_write_fails_in_every_transaction_mode(self) -> None:
        other = self.connect(autocommit=True)
        for options in {}, {"autocommit": True}, {"isolation_level": "IMMEDIATE"}:
            db = self.connect(**options)
            rows = db.execute(SCAN)
            key, n = next(rows)
            other.execute(RESTOCK)
            with self.stale():
                db.execute(WRITE_BACK, (n + 1, key))
            rows.close()
            db.rollback()
            db.execute("UPDATE stock SET n = n + 1 WHERE id = 1")
            db.commit()
        self.assertEqual(self.counts(), [33, 0, 0])

    def test_a_blob_counts_as_unfinished(self) -> None:
        with self.db.blobopen("stock", "note", 1, readonly=True):
            self.connect(autocommit=True).execute(RESTOCK)
            with self.stale():
                self.db.execute(WRITE_BACK, (1, 1))

    def test_a_backup_does_not_wait_for_a_stale_cursor_of_its_target(self) -> None:
        source, rows = sdb.connect(":memory:"), self.db.execute(SCAN)
        self.addCleanup(source.close)
        self.connect(autocommit=True).execute(RESTOCK)
        with self.assertRaisesRegex(sdb.OperationalError, "destination database is in use"):
            source.backup(self.db)
        rows.close()
        self.assertEqual(self.counts(), [10, 0, 0])

    def start_other_process(self) -> "subprocess.Popen[str]":
        return self.enterContext(subprocess.Popen(
            [sys.executable, "-c", OTHER_PROCESS, self.path], text=True, bufsize=1,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def run_in(self, process: "subprocess.Popen[str]", sql: str) -> None:
        assert process.stdin and process.stdout
        print(sql, file=process.stdin)
        self.assertEqual(process.stdout.readline(), "\n")

    def test_another_process_outdates_a_cursor_whichever_owns_the_file(self) -> None:
        for is_owner in True, False:
            self.db.close()
            other = self.start_other_process()
            if not is_owner:
                self.run_in(other, "UPDATE stock SET note = 'd'")
            self.db = self.connect(autocommit=True)
            rows = self.db.execute(SCAN)
            self.db.execute(WRITE_BACK, (5, 2))
            self.run_in(other, RESTOCK)
            with self.stale():
                self.db.execute(WRITE_BACK, (1, 1))
            rows.close()
            other.communicate()
        self.assertEqual(self.counts(), [20, 5, 0])

    def test_a_loop_goes_on_when_an_idle_owner_exits(self) -> None:
        self.db.close()
        owner = self.start_other_process()
        self.run_in(owner, RESTOCK)
        self.db = self.connect(autocommit=True)
        for key, n in self.db.execute(SCAN):
            self.db.execute(WRITE_BACK, (n + 1, key))
            if key == 1:
                owner.communicate()
        self.assertEqual(self.counts(), [11, 1, 1])


class Iterators(StockTest):
    def check_loop(self, read: Callable[[], Iterable[Any]], write: Callable[[], object]) -> None:
        """Each step of a loop over three items can write, unless another connection commits."""
        other, steps = self.connect(autocommit=True), 0
        for _ in read():
            write()
            self.db.commit()
        for _ in read():
            if not steps:
                other.execute(RESTOCK)
            steps += 1
            with self.stale():
                write()
            self.db.rollback()
        self.assertEqual(steps, 3)
        for _ in read():
            break
        other.execute(RESTOCK)
        write()
        self.db.commit()

    def test_documents_count_until_the_loop_ends(self) -> None:
        parts = self.db.collection("parts")
        parts.insert_many([{"_id": i, "n": 0} for i in range(3)])
        self.db.commit()
        for read in parts.find, lambda: parts.aggregate([{"$sort": {"n": 1}}]):
            self.check_loop(read, lambda: parts.update_one({"_id": 2}, {"$inc": {"n": 1}}))
        self.assertEqual(parts.find_one(2), {"_id": 2, "n": 8})

    def test_keyspace_iterators_and_cursors_count(self) -> None:
        keys = self.db.keyspace("keys")
        keys.update(a="0", b="0", c="0")
        self.db.commit()
        for read in keys.items, keys.keys, keys.values, keys.range, keys.cursor:
            self.check_loop(read, lambda: keys.update(c=keys["c"] + b"1"))
            self.check_loop(read, lambda: keys.__setitem__("b", "1"))
        self.assertEqual(keys["c"], b"0" + b"1" * 20)

    def test_the_last_batch_of_a_frame_counts(self) -> None:
        for _ in self.db.execute(SCAN).batches(8):
            self.connect(autocommit=True).execute(RESTOCK)
            with self.stale():
                self.db.execute(WRITE_BACK, (1, 1))
            self.db.rollback()
        self.db.execute(WRITE_BACK, (1, 2))
        self.assertEqual(self.counts(), [10, 1, 0])


class AsyncCursors(StockTest, unittest.IsolatedAsyncioTestCase):
    async def test_a_cursor_applies_beyond_the_task_that_has_read_it(self) -> None:
        async with sdb.asyncio.connect(self.path) as db:
            rows = await asyncio.wait_for(db.execute(SCAN), 60)
            (key, n), = await asyncio.gather(rows.fetchone())
            self.connect(autocommit=True).execute(RESTOCK)
            with self.stale():
                await db.execute(WRITE_BACK, (n + 1, key))
            with self.stale():
                await asyncio.create_task(db.execute(WRITE_BACK, (n + 1, key)))
            with self.stale():
                async with db.transaction():
                    await db.execute(WRITE_BACK, (n + 1, key))
            await rows.close()
            await db.execute(WRITE_BACK, (7, 2))
        self.assertEqual(self.counts(), [10, 7, 0])

    async def test_a_cursor_applies_to_a_task_that_began_before_it(self) -> None:
        async def consume() -> None:
            key, n = await handed.get()
            await db.execute(WRITE_BACK, (n + 1, key))

        handed: asyncio.Queue[Any] = asyncio.Queue()
        async with sdb.asyncio.connect(self.path) as db:
            consumer = asyncio.create_task(consume())
            rows = await db.execute(SCAN)
            row = await rows.fetchone()
            self.connect(autocommit=True).execute(RESTOCK)
            handed.put_nowait(row)
            with self.stale():
                await consumer
        self.assertEqual(self.counts(), [10, 0, 0])

    async def test_the_requests_of_a_server_do_not_affect_each_other(self) -> None:
        def request(handler: Any) -> "asyncio.Task[None]":
            return asyncio.create_task(handler, context=contextvars.Context())

        async def report() -> None:
            rows = await asyncio.wait_for(db.execute(SCAN), 60)
            key, n = await asyncio.wait_for(rows.fetchone(), 60)
            self.connect(autocommit=True).execute(RESTOCK)
            await request(visit())
            with self.stale():
                await db.execute(WRITE_BACK, (n + 1, key))

        async def visit() -> None:
            await db.execute(WRITE_BACK, (1, 3))

        async with sdb.asyncio.connect(self.path) as db:
            await request(report())
        self.assertEqual(self.counts(), [10, 0, 1])

    async def test_a_query_that_is_fetched_at_once_refuses_no_write(self) -> None:
        async with sdb.asyncio.connect(self.path) as db:
            rows = await db.execute(SCAN)
            self.connect(autocommit=True).execute(RESTOCK)
            await db.execute(WRITE_BACK, (7, 2))
            self.assertEqual(len(await rows.fetchall()), 3)
            await db.execute(WRITE_BACK, (8, 3))
        self.assertEqual(self.counts(), [10, 7, 8])

    async def test_rows_that_were_read_ahead_count(self) -> None:
        self.db.executescript("INSERT INTO stock VALUES (4, 0, 'd'), (5, 0, 'e')")
        for readers in 8, 0:
            async with sdb.asyncio.connect(self.path, readers=readers) as db:
                async for key, n in db.execute(SCAN):
                    if key == 4:
                        self.connect(autocommit=True).execute(RESTOCK)
                        with self.stale():
                            await db.execute(WRITE_BACK, (n + 1, key))
        self.assertEqual(self.counts(), [20, 0, 0, 0, 0])

    async def test_documents_and_keys_count_until_the_loop_ends(self) -> None:
        self.db.collection("parts").insert_many([{"_id": i} for i in range(4)])
        self.db.keyspace("keys").update(a="0", b="0", c="0", d="0")
        self.db.commit()
        other, increment = self.connect(autocommit=True), "UPDATE stock SET n = n + 1 WHERE id = 2"
        for readers in 8, 0:
            async with sdb.asyncio.connect(self.path, readers=readers) as db:
                parts, keys = await db.collection("parts"), await db.keyspace("keys")
                for read in (parts.find, lambda parts=parts: parts.aggregate([]), keys.items,
                             keys.cursor, lambda db=db: db.execute(SCAN)):
                    async for _ in read():
                        await db.execute(increment)
                        break
                    other.execute(RESTOCK)
                    await db.execute(increment)
                for read in parts.find, lambda parts=parts: parts.aggregate([]), keys.items:
                    items = await read()
                    async for _ in items:
                        other.execute(RESTOCK)
                        with self.stale():
                            await keys.put("a", "1")
                    await db.execute(increment)
                async with keys.cursor() as cursor:
                    await cursor.last()
                    other.execute(RESTOCK)
                    with self.stale():
                        await db.execute(increment)
                await db.execute(increment)
        self.assertEqual(self.counts(), [360, 28, 0])

    async def test_a_loop_writes_while_no_other_connection_does(self) -> None:
        for readers in 8, 0:
            async with sdb.asyncio.connect(self.path, readers=readers) as db:
                await db.execute(RESTOCK)
                self.connect(autocommit=True).execute(RESTOCK)
                async for key, n in db.execute(SCAN):
                    await db.execute(WRITE_BACK, (n + 1, key))
        self.assertEqual(self.counts(), [42, 2, 2])
