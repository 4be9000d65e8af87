# SPDX-License-Identifier: Apache-2.0
import asyncio
import datetime
import signal
import subprocess
import sys
import textwrap
import threading
import time
from unittest import mock

import sdb
import sdb.asyncio
from support import ENDLESS, DatabaseTest

HOUR = 3600
WORKER = """
    import sdb, sys, time
    def add(job):
        with job.transaction() as db:
            db.execute("INSERT INTO log VALUES (?)", [job.name])
            print("working", flush=True)
            time.sleep(job.json())
    db = sdb.connect("test.sdb", timeout=60)
    db.execute("PRAGMA synchronous = OFF")
    runner = db.jobs.start({"add": add}, concurrency=2)
"""


def until(condition):
    deadline = time.monotonic() + 100
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


class JobTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.execute("CREATE TABLE log(value)")
        self.jobs = self.db.jobs

    def logged(self):
        return [value for value, in self.db.execute("SELECT value FROM log ORDER BY value")]

    def outcomes(self, name="j"):
        return [attempt.outcome for attempt in self.jobs.history(name)]


class SchedulingTest(JobTest):
    def test_job_is_part_of_the_transaction(self):
        for block in self.db.transaction(), self.db:
            with self.assertRaises(KeyError), block:
                self.jobs.schedule("j", sql="SELECT 1")
                self.assertEqual(self.jobs.get("j").state, "scheduled")
                raise KeyError
            self.assertEqual(self.jobs.list(), [])

    def test_controls(self):
        at = datetime.datetime(2100, 1, 2, tzinfo=datetime.UTC)
        self.assertEqual(self.jobs.schedule("j", callback="f", at=at, payload={"a": 1}), at)
        self.jobs.pause("j")
        self.assertEqual(self.jobs.list()[0][:5], ("j", "paused", "callback", "f", '{"a": 1}'))
        self.jobs.resume("j")
        self.assertEqual(self.jobs.get("j").next_run, at)
        self.jobs.run_now("j")
        seen = []
        self.jobs.work({"f": lambda job: seen.append((job.name, job.json(), job.attempt))})
        self.assertEqual((seen, self.outcomes()), ([("j", {"a": 1}, 1)], ["succeeded"]))
        self.assertEqual([self.jobs.delete("j"), self.jobs.delete("j")], [True, False])
        self.assertIsNone(self.jobs.get("j"))

    def test_program_may_use_the_name_for_its_own_attribute(self):
        class Subclass(sdb.asyncio.Connection):
            pass

        queue = self.db.jobs = self.db.queue("jobs")
        self.assertIs(self.db.jobs, queue)
        other = Subclass(None, self.db)
        other.jobs = queue
        self.assertIs(other.jobs, queue)

    def test_bad_input(self):
        for error, options in [
            (TypeError, {}), (TypeError, {"sql": "SELECT 1", "queue": "q"}),
            (TypeError, {"callback": print}), (TypeError, {"callback": "f", "every": "1s"}),
            (ValueError, {"callback": "f", "at": datetime.datetime(2100, 1, 1)}),
            (ValueError, {"callback": "f", "delay": -1}), (sdb.Error, {"sql": "SELEC"}),
            (sdb.Error, {"callback": "f", "cron": "x"}), (sdb.Error, {"queue": "missing"}),
        ]:
            self.assertRaises(error, self.jobs.schedule, "j", **options)
        for error, callbacks in [(TypeError, [print]), (TypeError, {"f": 1}),
                                 (TypeError, {"f": asyncio.sleep}), (sdb.Error, {"a b": print}),
                                 (sdb.Error, {"sdb.task": print})]:
            self.assertRaises(error, self.jobs.start, callbacks)
        self.assertRaises(ValueError, self.jobs.start, concurrency=0)
        with sdb.connect(f"file:{self.path}?mode=ro", uri=True) as reader:
            self.assertRaisesRegex(sdb.Error, "read-only", reader.jobs.start)
        reader.close()


class RunningTest(JobTest):
    def test_sql_has_the_settings_and_functions_of_the_program(self):
        self.db.executescript("""
            CREATE TABLE parent(id INTEGER PRIMARY KEY); INSERT INTO parent VALUES (1);
            CREATE TABLE child(id REFERENCES parent ON DELETE CASCADE);
            INSERT INTO child VALUES (1); PRAGMA foreign_keys = ON""")
        with self.jobs.start():
            self.db.create_function("twice", 1, lambda n: 2 * n)
            self.db.create_collation("same", lambda a, b: 0)
            self.jobs.schedule("j", payload=21, sql="""DELETE FROM parent;
                INSERT INTO log SELECT twice(0 + :payload) WHERE 'a' = 'b' COLLATE same""")
            until(self.outcomes)
        self.assertEqual((self.logged(), self.value("SELECT count(*) FROM child")), ([42], 0))

    def test_runner_without_the_function_leaves_the_job(self):
        self.db.create_function("one", 0, lambda: 1)
        self.jobs.schedule("j", sql="INSERT INTO log VALUES (one())", max_attempts=1)
        with self.assertLogs("sdb.jobs") as logs:
            self.connect().jobs.work()
        self.assertRegex(logs.output[0], "waiting for another runner: .*no such function: one")
        self.jobs.work()
        self.assertEqual((self.logged(), self.outcomes()), ([1], ["succeeded"]))

    def test_failed_sql_changes_nothing_and_leaves_the_runner_usable(self):
        self.db.create_function("bad", 0, lambda: 1 / 0)
        self.db.executescript("""PRAGMA foreign_keys = ON; CREATE TABLE p(id PRIMARY KEY);
            CREATE TABLE c(id REFERENCES p DEFERRABLE INITIALLY DEFERRED)""")
        failing = ["COMMIT", "PRAGMA foreign_keys = 0", "ATTACH 'x' AS x", "COPY log TO 'x.csv'",
                   "CREATE TEMP TABLE t(a)", "SELECT bad()", "INSERT INTO c VALUES (1)",
                   "INSERT OR ROLLBACK INTO p VALUES (1), (1)", ENDLESS + "SELECT count(*) FROM n"]
        for i, sql in enumerate(failing):
            self.jobs.schedule(f"j{i}", sql="INSERT INTO log VALUES (0); " + sql, max_attempts=1,
                               timeout=0.05 if ENDLESS in sql else 60)
        self.jobs.schedule("k", sql="INSERT INTO log VALUES (1)")
        with self.assertLogs("sdb.jobs") as logs:
            self.jobs.work()
        self.assertEqual([job.state for job in self.jobs.list()],
                         ["failed"] * len(failing) + ["succeeded"])
        self.assertEqual(self.logged(), [1])
        self.assertIn("ZeroDivisionError", "".join(logs.output))

    def test_jobs_wait_for_the_holder_of_the_write_lock(self):
        self.db.execute("INSERT INTO log VALUES (0)")
        self.db.commit()
        self.db.queue("q")
        for i in range(20):
            self.jobs.schedule(f"s{i}", sql="UPDATE log SET value = value + 1")
            self.jobs.schedule(f"q{i}", queue="q")
        count = 0
        with self.jobs.start(concurrency=2):
            while any(job.state != "succeeded" for job in self.jobs.list()):
                with self.db.transaction(immediate=True):
                    value = self.value("SELECT value FROM log")
                    self.db.queue("q").send("")
                    time.sleep(0.001)
                    self.db.execute("UPDATE log SET value = ?", [value + 1])
                count += 1
                time.sleep(0.002)
        self.assertEqual((self.logged(), self.db.queue("q").stats().ready),
                         ([count + 20], count + 20))

    def test_failed_function_is_rolled_back_and_retried(self):
        def run(job):
            keys.add(job.key)
            with job.transaction() as db:
                db.execute("INSERT INTO log VALUES (?)", [job.attempt])
                if job.attempt == 1:
                    raise ValueError("first\0 \udc80")

        keys = set()
        self.jobs.schedule("j", callback="f", retry=0.001)
        with self.assertLogs("sdb.jobs"), self.jobs.start({"f": run}):
            until(lambda: self.jobs.get("j").successes)
        self.assertEqual((self.logged(), len(keys)), ([2], 1))
        self.assertEqual(self.jobs.history("j")[1].message, "ValueError: first  ?")

    def test_attempt_that_is_over_cannot_commit(self):
        def run(job):
            self.jobs.schedule("j", callback="f", delay=HOUR)
            with job.transaction() as db:
                db.execute("INSERT INTO log VALUES (1)")

        self.jobs.schedule("j", callback="f")
        with self.assertLogs("sdb.jobs") as logs:
            self.jobs.work({"f": run})
        self.assertIn("is over", logs.output[0])
        self.assertEqual((self.logged(), self.outcomes()), ([], []))

    def test_misused_connection_fails_only_that_job(self):
        callbacks = {"a": lambda job: job.db.execute("BEGIN IMMEDIATE"),
                     "b": lambda job: job.complete(), "c": lambda job: asyncio.sleep(0),
                     "d": lambda job: job.db.close(),
                     "e": lambda job: job.db.execute("INSERT INTO log VALUES ('a' LIKE 'A')")}
        self.db.execute("PRAGMA case_sensitive_like = ON")
        for name in callbacks:
            self.jobs.schedule(name, callback=name, max_attempts=1)
        with self.assertLogs("sdb.jobs"):
            self.jobs.work(callbacks)
        self.assertEqual([job.state for job in self.jobs.list()],
                         ["failed"] * 4 + ["succeeded"])
        self.assertEqual(self.logged(), [0])

    def test_databases_in_memory_and_with_a_key(self):
        for db in sdb.connect(":memory:"), sdb.connect(self.path + "2", key=bytes(32)):
            db.jobs.schedule("j", sql="CREATE TABLE t AS SELECT 1")
            with db.jobs.start():
                until(lambda db=db: db.jobs.get("j").successes)
            self.assertEqual(db.execute("SELECT * FROM t").fetchall(), [(1,)])
            db.close()


class StoppingTest(JobTest):
    def worker(self, ending):
        process = subprocess.Popen([sys.executable, "-B", "-c", textwrap.dedent(WORKER) + ending],
                                   cwd=self.folder, text=True, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def test_close_waits_for_the_function(self):
        def run(job):
            started.set()
            time.sleep(0.05)
            job.db.execute("INSERT INTO log VALUES (1)")

        started, db = threading.Event(), self.connect()
        db.jobs.schedule("j", callback="f")
        db.jobs.start({"f": run})
        started.wait()
        db.execute("INSERT INTO log VALUES (0)")
        db.close()
        self.assertEqual(self.outcomes(), ["succeeded"])
        self.assertEqual(self.logged(), [1])

    def test_thread_that_cannot_start_leaves_no_runner(self):
        with mock.patch("threading.Thread.start", side_effect=RuntimeError):
            self.assertRaises(RuntimeError, self.jobs.start, concurrency=2)
        self.assertIs(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)
        self.db.close()

    def test_failed_start_closes_its_connections(self):
        engines, open_runner = [], sdb._native.job_runner_open

        def open_two(engine, names):
            engines.append(engine)
            if len(engines) > 2:
                raise MemoryError
            return open_runner(engine, names)

        with mock.patch("sdb._native.job_runner_open", open_two):
            self.assertRaises(MemoryError, self.jobs.start, concurrency=3)
        for engine in engines:
            self.assertRaisesRegex(sdb.ProgrammingError, "closed", engine.execute, "SELECT 1")

    def test_end_of_the_process_waits_for_the_function(self):
        for name, ending, number, status in [
            ("exit", "sys.stdin.read()", None, 0),
            ("term", "runner.wait()", signal.SIGTERM, -signal.SIGTERM),
            ("int", "runner.wait()", signal.SIGINT, -signal.SIGINT),
        ]:
            self.jobs.schedule(name, callback="add", payload=0.1, delay=HOUR)
            process = self.worker("import signal\n"
                                  "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
                                  "db.jobs.run_now(%r)\n%s" % (name, ending))
            process.stdout.readline()
            if number:
                process.send_signal(number)
            process.stdin.close()
            self.assertEqual((process.wait(), self.outcomes(name)), (status, ["succeeded"]))
            self.assertIn(name, self.logged())

    def test_each_job_commits_once_in_processes_that_are_killed(self):
        names = sorted(f"j{i}" for i in range(40))
        with self.db.transaction():
            for i, name in enumerate(names):
                action = {"callback": "add"} if i % 2 else {"sql": "INSERT INTO log VALUES (:job)"}
                self.jobs.schedule(name, payload=0.005, timeout=0.5, retry=0.001, max_retry=0.001,
                                   max_attempts=1000, **action)
        for process in [self.worker("runner.wait()") for _ in range(3)][:2]:
            self.jobs.schedule("bait", callback="add", every=0.01, payload=0.005)
            process.stdout.readline()
            process.kill()
        until(lambda: all(self.jobs.get(name).successes for name in names))
        self.assertEqual([name for name in self.logged() if name != "bait"], names)


class AsyncTest(JobTest):
    def run_with(self, main):
        async def run():
            async with sdb.asyncio.connect(self.path, timeout=60) as db:
                await main(db)

        asyncio.run(run())

    def test_functions_of_both_kinds_run_beside_the_loop(self):
        async def main(db):
            async def on_loop(job):
                async with job.transaction() as inner:
                    await inner.execute("INSERT INTO log VALUES ('async')")
                has_run.set()

            def in_thread(job):
                has_run.wait()
                with job.transaction() as inner:
                    inner.execute("INSERT INTO log VALUES ('sync')")
                loop.call_soon_threadsafe(done.set)

            has_run, done, loop = threading.Event(), asyncio.Event(), asyncio.get_running_loop()
            async with db.jobs.start({"a": in_thread, "b": on_loop}, concurrency=2):
                async with db.transaction():
                    await db.jobs.schedule("a", callback="a")
                    await db.jobs.schedule("b", callback="b")
                await done.wait()
            self.assertEqual([job.state for job in await db.jobs.list()], ["succeeded"] * 2)

        self.run_with(main)
        self.assertEqual(self.logged(), ["async", "sync"])

    def test_close_waits_for_the_function(self):
        async def main(db):
            async def run(job):
                started.set()
                await asyncio.sleep(0.05)
                await db.execute("INSERT INTO log VALUES (1)")

            started = asyncio.Event()
            async with db.transaction():
                await db.jobs.schedule("j", callback="f")
                await db.jobs.start({"f": run})
            await started.wait()

        self.run_with(main)
        self.assertEqual((self.logged(), self.outcomes()), ([1], ["succeeded"]))

    def test_cancelled_child_task_fails_the_attempt(self):
        async def run(job):
            child = asyncio.create_task(asyncio.sleep(HOUR))
            child.cancel()
            await child

        self.jobs.schedule("j", callback="f", max_attempts=2, retry=HOUR, max_retry=HOUR)
        with self.assertLogs("sdb.jobs") as logs:
            self.run_with(lambda db: db.jobs.work({"f": run}))
        self.assertIn("was cancelled", logs.output[0])
        self.assertEqual(self.outcomes(), ["failed"])

    def test_timeout_cancels_the_function(self):
        async def run(job):
            await asyncio.sleep(HOUR)

        self.jobs.schedule("j", callback="f", timeout=0.02, max_attempts=1)
        with self.assertLogs("sdb.jobs") as logs:
            self.run_with(lambda db: db.jobs.work({"f": run}))
        self.assertIn("exceeded its timeout", logs.output[0])
        self.assertEqual(self.outcomes(), ["failed"])

    def test_end_of_the_loop_does_not_use_up_the_last_attempt(self):
        self.jobs.schedule("j", callback="f", max_attempts=2, retry=0.001)
        with self.assertLogs("sdb.jobs"):
            with self.jobs.start({"f": lambda job: (self.jobs.pause("j"), 1 / 0)}):
                until(self.outcomes)
        self.jobs.resume("j")
        self.python("""
            import asyncio, sdb.asyncio
            async def main():
                async def run(job):
                    async with job.transaction() as db:
                        await db.execute("INSERT INTO log VALUES (1)")
                        started.set()
                        await asyncio.sleep(3600)
                started, db = asyncio.Event(), await sdb.asyncio.connect("test.sdb")
                await db.jobs.start({"f": run})
                await started.wait()
            asyncio.run(main())""")
        self.assertEqual((self.logged(), self.jobs.get("j").state), ([], "retrying"))
