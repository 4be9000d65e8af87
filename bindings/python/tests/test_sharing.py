# SPDX-License-Identifier: Apache-2.0
"""Synchronous connections among tasks and threads, `with db:`, and the end of a program."""

import asyncio
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from unittest import mock

import sdb
from support import ENDLESS, DatabaseTest

WRITES = {
    "put": lambda db: db.keyspace("k").put("a", ""),
    "update": lambda db: db.keyspace("k").update(b=""),
    "merge": lambda db: db.keyspace("k").merge("c", 1, "add"),
    "document": lambda db: db.collection("c").insert_one({}),
    "documents": lambda db: db.collection("c").insert_many([{}]),
    "node": lambda db: db.cypher("CREATE ()"),
    "send": lambda db: db.queue("q").send(""),
    "receive": lambda db: db.queue("q").receive(),
    "function": lambda db: db.execute("SELECT queue_send('q', '')").fetchall(),
    "block": lambda db: db.transaction()(WRITES["send"])(db),
    "retried block": lambda db: db.run_transaction(WRITES["send"], serializable=True),
    "publish": lambda db: db.topic("log").publish(""),
    "consume": lambda db: db.topic("log").consume("g"),
    "object": lambda db: db.bucket("files").put("a", ""),
    "arrow": lambda db: db.insert_arrow("t", db.execute("SELECT 1 AS n")),
}


def contents(db):
    return (dict(db.keyspace("k")), db.collection("c").count_documents({}),
            db.cypher("MATCH (n) RETURN n"), db.queue("q").stats(), db.topic("log").read(),
            db.topic("log").groups(), db.bucket("files").list(), list(db.execute("FROM t")))


@contextmanager
def by_hand(db):
    db.execute("BEGIN")
    try:
        yield
    except KeyError:
        db.rollback()
        raise
    db.commit()


class SharingTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.execute("CREATE TABLE t(n INTEGER)")

    def test_every_model_joins_with_db(self):
        other = self.connect()
        for name, write in WRITES.items():
            with self.subTest(name):
                before = contents(other)
                with self.assertRaises(KeyError), self.db:
                    write(self.db)
                    raise KeyError
                self.assertEqual(contents(other), before)
                with self.db:
                    write(self.db)
                self.assertNotEqual(contents(other), before)
        self.db.queue("q").send("")
        self.assertFalse(self.db.in_transaction)

    def test_with_db_allows_definitions_waits_and_blocks(self):
        with self.db:
            self.db.keyspace("old", ttl=1).drop()
            self.db.topic("log"), self.db.bucket("files")
            self.assertFalse(self.db.in_transaction)
            jobs = self.db.queue("jobs")
            self.assertEqual((jobs.receive(wait=0.01), self.db.in_transaction), ([], False))
            jobs.send("a")
            with self.db.transaction(immediate=True):
                jobs.send("b")
            self.assertEqual(len(jobs.receive(2, wait=1)), 2)
            with self.db.transaction():
                self.assertRaisesRegex(sdb.ProgrammingError, "cannot wait", jobs.receive, wait=1)

    def test_another_task_is_refused(self):
        async def owner(db, block):
            with self.assertRaises(KeyError), block(db):
                db.execute("INSERT INTO t VALUES (1)")
                await asyncio.sleep(0)
                raise KeyError

        async def other(db, block):
            for use in db.commit, db.rollback, lambda: db.run_transaction(id), lambda: contents(db):
                self.assertRaisesRegex(sdb.ProgrammingError, "another asyncio task", use)
            await asyncio.sleep(0)
            with block(db):
                db.execute("INSERT INTO t VALUES (10)")
            db.commit()

        async def main(*case):
            await asyncio.gather(owner(*case), other(*case))

        for db in self.db, self.connect(autocommit=False):
            for block in sdb.Connection.transaction, lambda db: db:
                asyncio.run(main(db, block))
        for db in self.db, self.connect(isolation_level=None):
            asyncio.run(main(db, by_hand))
        self.assertEqual(self.value("SELECT sum(n) FROM t"), 60)

    def test_child_task_joins_but_cannot_nest(self):
        async def child():
            self.db.execute("INSERT INTO t VALUES (1)")
            self.assertRaisesRegex(sdb.ProgrammingError, "only the", self.db.run_transaction, id)

        async def main():
            with self.db.transaction():
                await asyncio.gather(child(), child())

        asyncio.run(main())
        self.assertEqual(self.value("SELECT count(*) FROM t"), 2)

    def test_async_functions_are_refused(self):
        async def work(*arguments):
            pass

        for use in (self.db.run_transaction, self.db.transaction(), self.db.set_trace_callback,
                    lambda f: self.db.create_function("f", 0, f),
                    lambda f: self.db.run_transaction(lambda db: f(WRITES["arrow"](db)))):
            self.assertRaisesRegex(TypeError, "synchronous", use, work)
        decorated = self.db.transaction()(lambda: self.db.in_transaction)
        self.assertEqual((decorated(), decorated()), (True, True))
        self.assertEqual(self.value("SELECT count(*) FROM t"), 0)

    def test_waiting_receive_leaves_the_connection_free(self):
        jobs, waiting = self.db.queue("jobs"), threading.Event()

        def one_long_slice(wait):
            waiting.set()
            yield 60_000

        with ThreadPoolExecutor(1) as pool:
            with mock.patch("sdb._waiting.slices", one_long_slice):
                found = pool.submit(jobs.receive, wait=60)
                waiting.wait()
                self.assertEqual(self.value("SELECT count(*) FROM generate_series(1, 9999)"), 9999)
                self.connect().queue("jobs").send("a")
                self.assertEqual([message.body for message in found.result()], [b"a"])
            found = pool.submit(jobs.receive, wait=60)
            self.db.close()
            self.assertRaisesRegex(sdb.ProgrammingError, "closed", found.result)

    def test_exit_closes_the_file_whatever_daemon_threads_do(self):
        self.db.close()
        output = self.python(f"""
            import atexit, threading, time
            atexit.register(lambda: print(*db.execute("SELECT count(*) FROM t").fetchone()))
            import sdb
            db = sdb.connect("test.sdb")
            db.create_function("f", 0, lambda: 1)
            db.executescript("INSERT INTO t VALUES (f())")
            ready = threading.Barrier(6)
            def repeat(work):
                own = sdb.connect("test.sdb", timeout=60)
                ready.wait()
                while True:
                    work(own)
            for work in (lambda db: db.run_transaction(lambda db: time.sleep(99)),
                         lambda db: db.keyspace("k").put("a", ""),
                         lambda db: db.queue("q").receive(wait=99),
                         lambda db: list(db.changes("other")),
                         lambda db: db.execute({ENDLESS!r} + "SELECT count(*) FROM n")):
                threading.Thread(target=repeat, args=[work], daemon=True).start()
            ready.wait()
            time.sleep(0.1)""")
        self.assertEqual((output, os.listdir(self.folder)), ("1\n", ["test.sdb"]))

    def test_finalizers_at_exit_can_still_write(self):
        self.python("""
            import sdb
            class Buffer:
                db = sdb.connect("test.sdb")
                def __del__(self):
                    self.db.execute("INSERT INTO t VALUES (7)")
                    self.db.commit()
            buffer = Buffer()""")
        self.assertEqual(self.value("SELECT sum(n) FROM t"), 7)
