# SPDX-License-Identifier: Apache-2.0
"""A write fails if it may rest on the rows of an unfinished cursor that others have outdated."""

import asyncio
import subprocess
import sys
import unittest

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


class AsyncCursors(StockTest, unittest.IsolatedAsyncioTestCase):
    async def test_only_the_task_with_the_cursor_is_refused(self) -> None:
        async def write_later() -> None:
            await is_outdated.wait()
            await db.execute("UPDATE stock SET n = n + 1 WHERE id = 3")

        is_outdated = asyncio.Event()
        async with sdb.asyncio.connect(self.path) as db:
            bystander = asyncio.create_task(write_later())
            rows = await db.execute(SCAN)
            key, n = await rows.fetchone()
            self.connect(autocommit=True).execute(RESTOCK)
            is_outdated.set()
            await bystander
            with self.stale():
                await db.execute(WRITE_BACK, (n + 1, key))
            with self.stale():
                async with db.transaction():
                    await db.execute(WRITE_BACK, (n + 1, key))
            await rows.close()
            await db.execute(WRITE_BACK, (7, 2))
        self.assertEqual(self.counts(), [10, 7, 1])

    async def test_a_loop_writes_while_no_other_connection_does(self) -> None:
        for readers in 8, 0:
            async with sdb.asyncio.connect(self.path, readers=readers) as db:
                await db.execute(RESTOCK)
                self.connect(autocommit=True).execute(RESTOCK)
                async for key, n in db.execute(SCAN):
                    await db.execute(WRITE_BACK, (n + 1, key))
        self.assertEqual(self.counts(), [42, 2, 2])
