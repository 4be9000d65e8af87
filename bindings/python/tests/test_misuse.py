# SPDX-License-Identifier: Apache-2.0
import asyncio
import contextlib
import gc
import itertools
import os
import random
import subprocess
import sys
import warnings
import weakref
from unittest import mock

import sdb
import sdb.asyncio
from support import IS_FULL, DatabaseTest, has, in_threads, needs

if has("resource"):
    import resource

POOL_LOADER = """
import multiprocessing, sys

def load(path):
    global db
    import sdb
    db = sdb.connect(path, no_log=True)
    db.executescript("CREATE TABLE t(a); INSERT INTO t VALUES (7)")

if __name__ == "__main__":
    with multiprocessing.get_context(sys.argv[1]).Pool(1) as pool:
        pool.apply(load, [sys.argv[2]])
"""


def fill(db):
    db.execute("CREATE TABLE t AS SELECT x'00' AS v FROM generate_series(1, 200)")
    db.keyspace("k").update((str(i), "") for i in range(200))
    db.collection("c").insert_many({} for _ in range(200))
    db.queue("q")


def open_everything(db):
    """Return functions that each use one object of the connection."""
    space = db.keyspace("k")
    iterators = db.execute("SELECT * FROM t"), space.range(), db.collection("c").find()
    for iterator in iterators:
        next(iterator)
    return [
        *(lambda iterator=iterator: list(iterator) for iterator in iterators),
        db.blobopen("t", "v", 1, readonly=True).read, db.queue("q").stats, db.commit,
        lambda: space.get("1"), lambda: space.put("1", ""), lambda: db.cypher("RETURN 1"),
    ]


class MisuseTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        fill(self.db)

    def test_the_backend_option_overrides_the_environment(self) -> None:
        path = self.path + ".other"
        with mock.patch.dict(os.environ, SDB_BACKEND="aio"):
            with self.assertRaisesRegex(sdb.Error, "SDB_BACKEND must be"):
                sdb.connect(path)
            db = sdb.connect(path, backend="posix")
        self.assertEqual(db.execute("SELECT 1").fetchall(), [(1,)])
        db.close()
        with self.assertRaisesRegex(ValueError, "backend must be"):
            sdb.connect(path, backend="aio")

    def test_mmap_size_is_the_pragma(self) -> None:
        path = self.path + ".other"
        mapped, plain = sdb.connect(path, mmap_size=2**40), sdb.connect(path)
        self.assertEqual(plain.execute("PRAGMA mmap_size").fetchall(), [(0,)])
        self.assertEqual(mapped.execute("PRAGMA mmap_size").fetchall(),
                         plain.execute(f"PRAGMA mmap_size = {2**40}").fetchall())
        mapped.close()
        plain.close()
        for size in -1, "1; DROP TABLE t", 2**63:
            with self.assertRaisesRegex(ValueError, "mmap_size must be"):
                sdb.connect(path, mmap_size=size)

    @needs("resource")
    def test_a_close_without_a_log_reports_a_full_disk(self) -> None:
        path = self.path + ".other"
        db = sdb.connect(path, no_log=True)
        db.executescript("CREATE TABLE t(a); "
                         "INSERT INTO t SELECT randomblob(500) FROM generate_series(1, 4000)")
        other = sdb.connect(":memory:", uri=True)
        other.execute("ATTACH ? AS b", (f"file:{path}?sdb_no_log=1",))
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.setrlimit(resource.RLIMIT_FSIZE, (os.path.getsize(path), limits[1]))
        try:
            for fails in db.close, db.close, lambda: other.execute("DETACH b"):
                self.assertRaisesRegex(sdb.OperationalError, "full|large", fails)
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        other.close()
        db.close()
        db = sdb.connect(path)
        self.assertEqual(db.execute("SELECT count(*) FROM t").fetchall(), [(4000,)])
        db.close()

    @needs("resource")
    def test_an_asynchronous_close_can_be_repeated(self) -> None:
        path = self.path + ".other"
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)

        async def load() -> None:
            db = await sdb.asyncio.connect(path, no_log=True)
            await db.execute("CREATE TABLE t AS "
                             "SELECT randomblob(500) FROM generate_series(1, 999)")
            resource.setrlimit(resource.RLIMIT_FSIZE, (os.path.getsize(path), limits[1]))
            try:
                for _ in range(2):
                    with self.assertRaisesRegex(sdb.OperationalError, "full|large"):
                        await db.close()
            finally:
                resource.setrlimit(resource.RLIMIT_FSIZE, limits)
            await db.close()

        asyncio.run(load())
        with contextlib.closing(sdb.connect(path)) as db:
            self.assertEqual(db.execute("SELECT count(*) FROM t").fetchall(), [(999,)])

    @needs("resource")
    def test_a_terminated_pool_worker_without_a_log_keeps_its_commits(self) -> None:
        script = self.path + ".py"
        with open(script, "w") as file:
            file.write(POOL_LOADER)
        for method in "fork", "spawn":
            path = f"{self.path}.{method}"
            subprocess.run([sys.executable, script, method, path], check=True)
            with contextlib.closing(sdb.connect(path)) as db:
                self.assertEqual(db.execute("SELECT a FROM t").fetchall(), [(7,)])

    def test_a_reader_ignores_no_log(self) -> None:
        path = self.path + ".other"
        sdb.connect(path).executescript("CREATE TABLE t(a)").connection.close()
        reader = sdb.connect(f"file:{path}?mode=ro", uri=True, no_log=True)
        writer = sdb.connect(path, autocommit=True)
        writer.execute("INSERT INTO t VALUES (1)")
        self.assertEqual(reader.execute("SELECT a FROM t").fetchall(), [(1,)])
        reader.close()
        writer.close()

    def test_writers_must_agree_on_the_log(self) -> None:
        path = self.path + ".other"
        for key in None, b"k" * 32:
            db = sdb.connect(path, no_log=True, key=key)
            db.executescript("CREATE TABLE t(a); INSERT INTO t VALUES (1)")
            self.assertFalse(os.path.exists(path + "-sdblog"))
            with self.assertRaisesRegex(sdb.OperationalError, "open without a log"):
                sdb.connect(path, key=key)
            db.close()
            db = sdb.connect(path, key=key)
            self.assertEqual(db.execute("SELECT a FROM t").fetchall(), [(1,)])
            db.close()
            os.remove(path)

    def assert_all_refused(self, uses, message):
        for use in uses:
            self.assertRaisesRegex(sdb.ProgrammingError, message, use)

    def test_closed_connection(self):
        uses = open_everything(self.db)
        self.db.close()
        self.assert_all_refused(uses, "closed")
        self.assertEqual(os.listdir(self.folder), ["test.sdb"])

    def test_wrong_thread(self):
        uses = open_everything(self.connect(check_same_thread=True))
        in_threads(1, lambda _: self.assert_all_refused(uses, "thread"))

    def test_fork(self):
        uses = open_everything(self.db)
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            child = os.fork()
        if child == 0:
            try:
                self.assert_all_refused(uses, "fork")
                uses.clear()
                self.db.close()
                gc.collect()
                sdb.connect(self.path).keyspace("k")["child"] = "here"
            finally:
                os._exit(0)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.assertEqual(self.db.keyspace("k")["child"], b"here")
        self.assertEqual([len(use()) for use in uses[:3]], [199] * 3)

    def test_cursors_that_outlive_their_transaction(self):
        for end in self.db.commit, self.db.rollback:
            self.db.execute("BEGIN")
            rows, pairs, documents, *_ = open_everything(self.db)
            end()
            with self.db.transaction():
                self.assertRaisesRegex(sdb.ProgrammingError, "has ended", pairs)
            self.assertEqual((len(rows()), len(documents())), (199, 199))

    def test_garbage_collection_in_any_order_closes_the_file(self):
        self.db.close()
        for seed in range(200 if IS_FULL else 10):
            db = sdb.connect(self.path)
            uses = open_everything(db)
            if seed % 2:
                db.cycle = list(uses)
                db.create_function("cycle", 0, uses[0])
            alive = weakref.ref(db)
            del db
            random.Random(seed).shuffle(uses)
            uses.clear()
            gc.collect()
            self.assertEqual((alive(), os.listdir(self.folder)), (None, ["test.sdb"]))

    def test_replaced_database(self):
        image, space = self.db.serialize(), self.db.keyspace("k")
        pairs = space.range()
        self.assertRaises(sdb.OperationalError, self.db.deserialize, image)
        del pairs
        self.db.deserialize(image)
        self.assertRaisesRegex(sdb.ProgrammingError, "replaced", space.get, "1")

    def test_uninitialized_objects(self):
        connection, cursor, space = (k.__new__(k) for k in (sdb.Connection, sdb.Cursor,
                                                            sdb.Keyspace))
        self.assert_all_refused([connection.cursor, cursor.fetchall, space.count], "")

    def test_unbounded_recursion(self):
        self.db.create_function("again", 0, lambda: self.value("SELECT again()"))
        self.assertRaises(sdb.OperationalError, self.value, "SELECT again()")

    def test_close_while_other_threads_work(self):
        def work(number):
            with self.assertRaisesRegex(sdb.ProgrammingError, "closed"):
                for turn in itertools.count():
                    for use in open_everything(self.db):
                        use()
                    if (number, turn) == (0, 3):
                        self.db.close()

        in_threads(4, work)

    def test_exit_with_everything_open(self):
        self.db.close()
        self.python("""
            import sdb, threading
            db = sdb.connect("test.sdb", check_same_thread=False)
            db.create_function("f", 0, lambda: db and 1)
            open_objects = db.execute("SELECT f() FROM t"), db.keyspace("k").range()
            block = sdb.connect("test.sdb").transaction()
            block.__enter__().execute("DELETE FROM t")
            threading.Thread(target=db.execute, daemon=True,
                             args=["SELECT sum(f()) FROM t, t a, t b, t c, t d"]).start()""")
        self.assertEqual(self.connect().execute("SELECT count(*) FROM t").fetchone(), (200,))


class ReentryTest(DatabaseTest):
    """Every kind of callback tries every disruptive call. Either may fail, but only by raising."""

    ACTIONS = (
        "db.close()", "db.__init__(':memory:')", "cursor.close()", "cursor.fetchall()",
        "cursor.execute('SELECT 1')", "db.rollback()", "db.commit()", "db.execute('DROP TABLE t')",
        "db.execute('ALTER TABLE t ADD w')", "db.execute('DELETE FROM t')", "others.clear()",
        "db.create_function('f', 1, None)", "db.create_collation('c', None)", "db.deserialize(b'')",
        "db.set_authorizer(None)", "db.keyspace('k').update(a='')", "db.execute('VACUUM')",
        "db.collection('d').insert_one({})", "sdb.connect(':memory:').backup(db)",
    )
    CALLERS = (
        "db.create_function('f', 1, act); cursor.execute('SELECT f(v) FROM t')",
        "db.create_function('f', 1, act); cursor.execute('UPDATE t SET v = f(v)')",
        "db.create_aggregate('f', 1, Actor); cursor.execute('SELECT f(v) FROM t GROUP BY v')",
        "db.create_collation('c', act); cursor.execute('SELECT v FROM t ORDER BY v COLLATE c')",
        "db.set_authorizer(act); cursor.execute('SELECT * FROM t')",
        "db.set_progress_handler(act, 1); cursor.execute('SELECT * FROM t')",
        "db.set_trace_callback(act); cursor.execute('SELECT * FROM t')",
        "db.text_factory = act; cursor.execute('SELECT v, v FROM t')",
        "cursor.row_factory = act; cursor.execute('SELECT * FROM t')",
        "cursor.execute('SELECT ?, * FROM t', [Actor()])",
        "cursor.executemany('INSERT INTO t(v) VALUES (?)', ([act()] for _ in 'ab'))",
        "db.backup(sdb.connect(':memory:'), pages=1, progress=act)",
    )

    def run_pair(self, caller, action, begin):
        db, calls = sdb.connect(":memory:", autocommit=not begin), []
        db.execute("CREATE TABLE t AS SELECT 'v' || value AS v FROM generate_series(1, 6)")

        def act(*arguments):
            calls.append(None)
            if len(calls) < 3:
                with contextlib.suppress(sdb.Error):
                    exec(action, names)
            return 0

        actor = type("Actor", (), dict(step=act, finalize=act, __conform__=act))
        names = dict(sdb=sdb, db=db, cursor=db.cursor(), act=act, Actor=actor,
                     others=[db.execute("VALUES (1), (2)")] if "others" in action else [])
        with contextlib.suppress(sdb.Error):
            exec(caller + "; cursor.fetchall()", names)
        self.assertTrue(calls)
        db.close()

    def test_callbacks_cannot_crash(self):
        for case in itertools.product(self.CALLERS, self.ACTIONS, (False, True)):
            with self.subTest(case):
                self.run_pair(*case)
