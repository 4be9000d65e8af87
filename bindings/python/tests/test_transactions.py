# SPDX-License-Identifier: Apache-2.0
import threading
from contextlib import closing

import sdb
from sdb._retries import Retries
from support import ENDLESS, IS_FULL, DatabaseTest, in_threads

WRITES = (
    lambda db: db.execute("INSERT INTO t(n) VALUES (1)"),
    lambda db: db.keyspace("k").put(str(len(db.keyspace("k"))), ""),
    lambda db: db.collection("c").insert_one({}),
    lambda db: db.cypher("CREATE ()"),
    lambda db: db.queue("q").send(""),
)


def write_all(db):
    for write in WRITES:
        write(db)


def sizes(db):
    return {
        db.execute("SELECT count(*) FROM t").fetchone()[0], len(db.keyspace("k")),
        db.collection("c").count_documents({}), len(db.cypher("MATCH (n) RETURN n")),
        db.queue("q").stats().ready,
    }


class TransactionTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, n)")
        self.other = self.connect(timeout=0)

    def test_all_models_commit_and_roll_back_together(self):
        for committed in range(2):  # the first round also creates them
            with self.assertRaises(KeyError), self.db.transaction():
                write_all(self.db)
                raise KeyError
            self.assertEqual(sizes(self.db), {committed})
            with self.db.transaction():
                write_all(self.db)
                with self.assertRaises(KeyError), self.db.transaction():
                    write_all(self.db)
                    raise KeyError
                self.assertEqual(sizes(self.other), {committed})
            self.assertEqual(sizes(self.other), {committed + 1})

    def test_models_join_implicit_transactions(self):
        for db in self.db, self.connect(autocommit=False):
            write_all(db)
            db.rollback()
            self.assertEqual(sizes(self.other), {0})

    def test_read_only_connection_writes_nothing(self):
        self.db.run_transaction(write_all)
        reader = sdb.connect(f"file:{self.path}?mode=ro", uri=True, autocommit=True)
        self.addCleanup(reader.close)
        for write in *WRITES, lambda db: db.keyspace("new"), lambda db: db.keyspace("k").drop():
            self.assertRaisesRegex(sdb.OperationalError, "readonly", write, reader)
        self.assertEqual(sizes(reader), {1})

    def test_writers_overlap(self):
        barrier = threading.Barrier(4, timeout=60)

        def write(number):
            with self.connect(timeout=0).transaction() as db:
                db.execute("INSERT INTO t(n) VALUES (?)", [number])
                barrier.wait()

        in_threads(4, write)
        self.assertEqual(self.value("SELECT count(DISTINCT n) FROM t"), 4)

    def test_conflicts(self):
        ours, theirs = self.db.keyspace("k"), self.other.keyspace("k")
        with self.assertRaises(sdb.ConflictError), self.db.transaction():
            ours["a"], theirs["a"] = "ours", "theirs"
        with self.assertRaises(sdb.ConflictError), self.db.transaction(serializable=True):
            ours["b"] = ours["a"]
            theirs["a"] = "again"
        self.assertEqual((ours, self.db.in_transaction), ({b"a": b"again"}, False))

    def test_retry_takes_the_lock_in_the_end(self):
        attempts = []

        def contested(db):
            db.keyspace("k")["a"] = "ours"
            attempts.append(None)
            try:
                self.other.keyspace("k")["a"] = "theirs"
            except sdb.OperationalError as error:
                return str(error)

        self.assertEqual(self.db.run_transaction(contested, timeout=60), "database is locked")
        self.assertEqual(len(attempts), 4)
        self.assertRaises(sdb.ConflictError, self.db.run_transaction, contested, timeout=0)

    def test_other_threads_wait_for_a_retry_with_priority(self):
        def write():
            with closing(sdb.connect(self.path, timeout=0)) as db, db.transaction():
                db.execute("UPDATE t SET n = n || ' theirs'")

        self.db.executescript("INSERT INTO t VALUES (1, '')")
        retries, thread = Retries(None), threading.Thread(target=write)
        retries._begun -= 3600
        retries.pause_after(sdb.ConflictError())
        with retries.attempt(self.db.transaction(), self.db._request_priority):
            thread.start()
            thread.join(0.05)
            self.db.execute("UPDATE t SET n = 'ours'")
        thread.join()
        self.assertEqual(self.db.execute("SELECT n FROM t").fetchall(), [("ours theirs",)])

    def test_block_cannot_fail_the_holder_of_the_write_lock(self):
        self.db.execute("INSERT INTO t VALUES (1, 'holder')")
        with self.assertRaisesRegex(sdb.OperationalError, "locked"), self.other.transaction():
            self.other.execute("INSERT INTO t VALUES (1, 'block')")
        self.db.commit()
        self.assertEqual(self.other.execute("SELECT n FROM t").fetchall(), [("holder",)])

    def test_no_update_is_lost_among_threads_and_processes(self):
        rounds = 2000 if IS_FULL else 100
        self.db.executescript("INSERT INTO t VALUES (1, 0)")
        program = f"""if True:
            import sdb
            db = sdb.connect({self.path!r}, timeout=60)
            db.execute("PRAGMA synchronous = OFF")
            for _ in range({rounds}):
                db.run_transaction(lambda db: db.execute("UPDATE t SET n = n + 1"), timeout=60)
                db.keyspace("k")["hot"] = ""
                with db:
                    db.execute("UPDATE t SET n = n + 1")
                    db.keyspace("k")["hot"] = ""
            db.close()"""
        in_threads(5, lambda i: self.python(program) if i < 2 else exec(program, {}))
        self.assertEqual(self.value("SELECT n FROM t"), 10 * rounds)

    def test_threads_take_turns_on_one_connection(self):
        space = self.db.keyspace("k")

        def add(_):
            for _ in range(100):
                with self.db.transaction():
                    space["n"] = str(int(space.get("n", 0)) + 1)
                self.db.commit()

        in_threads(4, add)
        self.assertEqual(space["n"], b"400")
        with self.other.transaction(), self.assertRaisesRegex(sdb.OperationalError, "thread"):
            in_threads(1, lambda _: self.other.execute("SELECT 1"))

    def test_block_is_never_half_committed(self):
        with self.assertRaisesRegex(sdb.OperationalError, "ended"), self.db.transaction():
            self.db.executescript("INSERT INTO t VALUES (1, 1)")
            self.assertRaises(sdb.ProgrammingError, self.db.commit)
            with self.assertRaises(sdb.IntegrityError):
                self.db.execute("INSERT OR ROLLBACK INTO t VALUES (1, 1)")
            for write in WRITES:
                self.assertRaisesRegex(sdb.OperationalError, "ended", write, self.db)
        self.assertEqual(sizes(self.db), {0})

    def test_block_refuses_uncommitted_work(self):
        self.db.execute("INSERT INTO t VALUES (1, 1)")
        self.assertRaises(sdb.ProgrammingError, self.db.run_transaction, write_all)
        self.assertEqual(self.value("SELECT count(*) FROM t"), 1)

    def test_ctrl_c_interrupts_and_the_gil_is_released(self):
        output = self.python(f"""
            import itertools, os, signal, threading, sdb
            signal.signal(signal.SIGINT, signal.default_int_handler)
            db, endless = sdb.connect(":memory:"), {ENDLESS!r}
            db.execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
            db.create_function("same", 1, lambda value: value)
            queue = db.queue("q")
            for work in (
                lambda: db.execute(endless + "SELECT count(*) FROM n"),
                lambda: db.execute(endless + "SELECT count(same(i)) FROM n"),
                lambda: db.execute(endless + "SELECT i FROM n WHERE i < 500").fetchall(),
                lambda: db.execute(endless + "SELECT i FROM n WHERE i < 500").__arrow_c_stream__(),
                lambda: db.executemany("DELETE FROM t WHERE id = ?", itertools.repeat([1])),
                lambda: db.cypher("UNWIND range(1, 99999) AS a UNWIND range(1, 99999) AS b "
                                  "RETURN sum(a + b)"),
                lambda: queue.receive(wait=1000),
            ):
                try:
                    threading.Timer(0.02, os.kill, [os.getpid(), signal.SIGINT]).start()
                    work()
                except KeyboardInterrupt:
                    db.rollback()
                    print(*db.execute("SELECT 1").fetchone(), end="")""")
        self.assertEqual(output, "1" * 7)

    def test_interrupt_from_another_thread(self):
        self.db.set_progress_handler(lambda: in_threads(1, lambda _: self.db.interrupt())[0], 9999)
        with self.assertRaisesRegex(sdb.OperationalError, "interrupted"):
            self.value(ENDLESS + "SELECT count(*) FROM n")


class CommitTest(DatabaseTest):
    def test_stream_gets_the_last_of_the_writes_that_replace_each_other(self) -> None:
        keys = self.db.keyspace("k")
        stream = self.db.changes("k", wait=0)
        self.db.execute("PRAGMA synchronous = FULL")
        self.db.execute("BEGIN")
        for _ in range(20000):
            keys["key"] = "a value long enough to cause a compaction of the writes"
        self.db.commit()
        self.assertEqual(sum(len(commit.changes) for commit in stream), 1)

    def test_commit_to_a_dropped_keyspace_or_table_is_a_conflict(self) -> None:
        self.db.execute("CREATE TABLE t(a)")
        db = self.connect()
        for drop in lambda: self.db.keyspace("k").drop(), lambda: self.db.execute("DROP TABLE t"):
            keys = db.keyspace("k")
            with self.assertRaises(sdb.ConflictError), db.transaction():
                keys["key"] = ""
                db.execute("INSERT INTO t VALUES (1)")
                drop()
