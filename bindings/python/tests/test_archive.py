# SPDX-License-Identifier: Apache-2.0
"""open_archive() and restore_archive(), on folders and on a mock of S3."""

import asyncio
import contextlib
import datetime
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

import sdb
import sdb.asyncio
from support import IS_FULL, in_threads

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "tests/engine/s3"))
import mock_s3  # noqa: E402

PATIENCE = 60
# For each line of input, it commits a row, and prints it when it is archived.
WORKER = """
import sys, sdb
key = sys.argv[1] or None
archive = sdb.open_archive("app.sdb", "backups/app", key=key)
db = sdb.connect("app.sdb", autocommit=True, timeout=60, key=key)
db.execute("CREATE TABLE IF NOT EXISTS t(n PRIMARY KEY)")
print(archive.status().role, flush=True)
for line in sys.stdin:
    db.run_transaction(lambda db: db.execute("INSERT OR IGNORE INTO t VALUES (?)", [int(line)]))
    archive.flush(60)
    print(archive.status().role, flush=True)
"""


class ArchiveCase(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.copies = 0

    def open(self, location="backups/app", **options):
        return self.enterContext(sdb.open_archive("app.sdb", location, **options))

    def insert(self, *numbers, **options):
        with contextlib.closing(sdb.connect("app.sdb", PATIENCE, autocommit=True, **options)) as db:
            db.execute("CREATE TABLE IF NOT EXISTS t(n PRIMARY KEY)")
            for n in numbers:
                db.execute("INSERT INTO t VALUES (?)", [n])

    def rows(self, path, key=None):
        with contextlib.closing(sdb.connect(f"file:{path}?mode=ro", uri=True, key=key)) as db:
            return [n for n, in db.execute("SELECT n FROM t ORDER BY n")]

    def restored(self, location="backups/app", **options):
        self.copies += 1
        self.result = sdb.restore_archive(location, f"copy{self.copies}.sdb", **options)
        return self.rows(f"copy{self.copies}.sdb", options.get("key"))

    def wait_for(self, condition):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.01)


class FolderTest(ArchiveCase):
    def test_restores_the_newest_commit_a_commit_and_a_time(self):
        archive = self.open()
        self.insert(1)
        archive.flush()
        first = archive.status()
        self.assertEqual((first.role, first.error, first.backlog_bytes), ("writer", None, 0))
        time.sleep(0.005)
        in_threads(4, lambda i: self.insert(2 + i))
        archive.flush()
        self.assertEqual(self.restored(), [1, 2, 3, 4, 5])
        self.assertEqual(self.restored(until=first.commit), [1])
        self.assertEqual(self.restored(until=first.commit_time), [1])
        self.assertEqual(self.result, (first.commit, first.commit_time, False))
        self.restored(until=first.commit_time + datetime.timedelta(days=1))
        self.assertTrue(self.result.ends_early)
        archive.checkpoint()
        generations = sdb.list_archive("backups/app")
        self.assertEqual([g.last_commit for g in generations], [first.commit + 4] * 2)
        subprocess.run([sys.executable, "-B", "-m", "sdb", "restore",
                        "file://" + os.path.abspath("backups/app"), "command.sdb"],
                       check=True, capture_output=True)
        self.assertEqual(self.rows("command.sdb"), [1, 2, 3, 4, 5])

    def test_connection_that_was_open_first_is_archived(self):
        with contextlib.closing(sdb.connect("app.sdb", autocommit=True)) as db:
            self.insert(1)
            with sdb.open_archive("app.sdb", "backups/app"):
                db.execute("INSERT INTO t VALUES (2)")
            self.assertEqual(self.restored(), [1, 2])
            db.execute("INSERT INTO t VALUES (3)")
        self.assertEqual(self.restored(), [1, 2, 3])

    def test_commits_without_the_archive_are_refused_until_it_is_forgotten(self):
        with sdb.open_archive("app.sdb", "backups/app"):
            self.insert(1)
        with self.assertRaisesRegex(sdb.OperationalError, "archived.*no process has that archive"):
            self.insert(2)
        sdb.forget_archive("app.sdb")
        self.insert(2)
        with self.assertWarnsRegex(RuntimeWarning, "changed without its archive"):
            archive = self.open()
        self.assertTrue(archive.status().has_gap)
        self.assertEqual(self.restored(), [1, 2])

    def test_restored_file_continues_the_archive(self):
        with sdb.open_archive("app.sdb", "backups/app") as archive:
            self.insert(1)
            archive.flush()
            commit = archive.status().commit
            self.insert(2)
        os.remove("app.sdb")
        with self.assertRaisesRegex(sdb.OperationalError, "already holds a database"):
            self.open()
        sdb.restore_archive("backups/app", "app.sdb")
        with sdb.open_archive("app.sdb", "backups/app"):
            self.insert(3)
        self.assertEqual(self.restored(), [1, 2, 3])
        os.remove("app.sdb")
        sdb.restore_archive("backups/app", "app.sdb", until=commit)
        with self.assertRaisesRegex(sdb.OperationalError, "replace"):
            self.open()
        with sdb.open_archive("app.sdb", "backups/app", replace=True):
            self.insert(4)
        self.assertEqual(self.restored(), [1, 4])

    def test_encrypted_database_has_an_encrypted_archive(self):
        key = bytes(range(32))
        archive = self.open(key=key)
        self.insert("plain text marker", key=key)
        archive.flush()
        archive.checkpoint()
        for file in pathlib.Path("backups").rglob("*"):
            self.assertFalse(file.is_file() and b"text marker" in file.read_bytes(), file)
        self.assertEqual(self.restored(key=key), ["plain text marker"])
        for wrong in None, bytes(32):
            self.assertRaises(sdb.DatabaseError, self.restored, key=wrong)
            self.assertRaises(sdb.DatabaseError, self.open, key=wrong)

    def test_rekey_names_the_command_for_an_archived_database(self) -> None:
        key = bytes(range(32))
        self.open(key=key).close()
        with contextlib.closing(sdb.connect("app.sdb", key=key)) as db:
            self.assertRaisesRegex(sdb.Error, "--data-key", db.execute, "PRAGMA rekey = 'new'")

    @unittest.skipIf(sys.platform == "win32", "needs file modes")
    def test_restored_file_is_as_private_as_the_database(self) -> None:
        self.insert(1)
        pathlib.Path("app.sdb").chmod(0o600)
        archive = self.open()
        archive.flush()
        archive.checkpoint()
        self.assertEqual(self.restored(), [1])
        self.assertEqual(pathlib.Path("copy1.sdb").stat().st_mode & 0o777, 0o600)

    def test_outage_is_shown_and_made_up_for(self):
        archive = self.open(interval=0.01, close_timeout=0.05)
        os.rename("backups", "away")
        self.insert(1)
        self.wait_for(lambda: archive.status().error)
        with self.assertRaisesRegex(sdb.OperationalError, r"timed out.*backups[/\\]app"):
            archive.flush(0.01)
        self.assertRaisesRegex(sdb.OperationalError, r"backups[/\\]app", archive.close)
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", archive.status)
        os.rename("away", "backups")
        self.assertFalse(self.open().status().has_gap)
        self.assertEqual(self.restored(), [1])

    def test_other_folder_at_the_path_is_an_outage(self):
        archive = self.open(interval=0.01)
        sdb.open_archive("other.sdb", "other").close()
        os.mkdir("empty")
        for n, stand_in in enumerate(["empty", "other"]):
            archive.flush()
            contents = set(pathlib.Path(stand_in).rglob("*"))
            os.rename("backups/app", f"away{n}")
            os.rename(stand_in, "backups/app")
            self.insert(n)
            self.wait_for(lambda: "not mounted" in (archive.status().error or ""))
            self.assertRaisesRegex(sdb.OperationalError, "not mounted", archive.flush, 0.01)
            os.rename("backups/app", stand_in)
            self.assertEqual(set(pathlib.Path(stand_in).rglob("*")), contents)
            shutil.copytree(f"away{n}", "back")  # with other inode numbers
            os.rename("back", "backups/app")
            archive.flush(PATIENCE)
            self.assertEqual(self.restored(), list(range(n + 1)))

    def test_older_copy_of_the_folder_is_an_outage_until_the_next_open(self):
        archive = self.open(interval=0.01, close_timeout=0.05)
        shutil.copytree("backups", "older")
        self.insert(1)
        archive.flush()
        os.rename("backups", "lost")
        os.rename("older", "backups")
        self.assertRaisesRegex(sdb.OperationalError, "older copy", archive.checkpoint)
        self.insert(2)
        self.wait_for(lambda: archive.status().error)
        self.assertRaisesRegex(sdb.OperationalError, "older copy", archive.close)
        with sdb.open_archive("app.sdb", "backups/app", replace=True):
            self.insert(3)
        self.assertEqual(self.restored(), [1, 2, 3])

    def test_commit_is_restored_from_the_newest_history_that_has_it(self):
        with sdb.open_archive("app.sdb", "backups/app") as archive:
            self.insert()
            archive.flush()
            start = archive.status().commit
            self.insert(1, 2, 3)
        for numbers in (11, 12), (21,):
            os.remove("app.sdb")
            sdb.restore_archive("backups/app", "app.sdb", until=start)
            self.assertRaisesRegex(sdb.OperationalError, "the option 'replace'", self.open)
            with sdb.open_archive("app.sdb", "backups/app", replace=True):
                self.insert(*numbers)
        self.assertEqual([self.restored(until=start + n) for n in range(4)],
                         [[], [21], [11, 12], [1, 2, 3]])
        with self.assertRaisesRegex(sdb.OperationalError, "does not have commit"):
            self.restored(until=start + 4)

    def test_bad_input_is_refused(self):
        self.open()
        self.insert(1)
        restore = sdb.restore_archive
        for error, text, call in (
            (sdb.OperationalError, "this process archives", lambda: self.open("elsewhere")),
            (sdb.OperationalError, "local file", lambda: sdb.open_archive(":memory:", "x")),
            (sdb.OperationalError, "s3://BUCKET", lambda: sdb.open_archive("b", "ftp://x")),
            (ValueError, "empty", lambda: self.open("")),
            (TypeError, "S3Options", lambda: self.open(s3={})),
            (sdb.OperationalError, "exists", lambda: restore("backups/app", "app.sdb")),
            (sdb.OperationalError, "nowhere", lambda: restore("nowhere", "b")),
            (sdb.OperationalError, "commit 99", lambda: restore("backups/app", "b", until=99)),
            (ValueError, "time zone", lambda: self.restored(until=datetime.datetime.now())),
            (ZeroDivisionError, "", lambda: restore("backups/app", "b", progress=lambda *_: 1 / 0)),
        ):
            with self.subTest(text), self.assertRaisesRegex(error, text):
                call()
        self.assertFalse({"b", "nowhere", "elsewhere"} & set(os.listdir()))


class WorkersTest(ArchiveCase):
    def start(self, key):
        worker = subprocess.Popen([sys.executable, "-B", "-c", WORKER, key or ""], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1)
        self.enterContext(worker)
        self.addCleanup(worker.kill)
        return worker

    def roles(self, workers):
        roles = [worker.stdout.readline().strip() for worker in workers]
        self.assertLessEqual(set(roles), {"writer", "standby"})
        return roles

    def test_workers_take_over_from_a_killed_writer(self):
        for key in None, f"x'{'5a' * 32}'":
            with self.subTest(key=key):
                self.setUp()
                self.run_workers(key)

    def run_workers(self, key):
        workers = [self.start(key) for _ in range(3)]
        self.assertEqual(self.roles(workers).count("writer"), 1)
        plain = self.enterContext(contextlib.closing(
            sdb.connect("app.sdb", PATIENCE, autocommit=True, key=key)))
        numbers = iter(range(10**6))
        for _ in range(30 if IS_FULL else 2):
            for worker in workers:
                print(next(numbers), file=worker.stdin)
            roles = self.roles(workers)
            writer = workers.pop(roles.index("writer"))
            for worker in workers:
                print(next(numbers), file=worker.stdin)
            time.sleep(random.random() / 50)
            writer.kill()
            writer.wait()
            plain.execute("INSERT INTO t VALUES (?)", [next(numbers)])
            self.roles(workers)
            workers.append(self.start(key))
            self.roles(workers[-1:])
        plain.close()
        for worker in workers:
            worker.stdin.close()
        self.assertEqual([worker.wait() for worker in workers], [0, 0, 0])
        self.assertEqual(self.restored(key=key), list(range(next(numbers))))
        self.assertEqual(len(sdb.list_archive("backups/app")), 1, "there was a gap")

    def test_other_location_than_the_writers_is_refused(self):
        self.roles([self.start(None)])
        with self.assertRaisesRegex(sdb.OperationalError, "another process archives"):
            self.open("elsewhere")
        self.assertEqual(self.open().status().role, "standby")

    def test_forked_child_opens_the_archive_again(self):
        subprocess.run([sys.executable, "-B", "-W", "ignore::DeprecationWarning", "-c", """if True:
            import os, sys, sdb
            inherited = sdb.open_archive("app.sdb", "backups/app")
            if os.fork():
                sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))
            try:
                inherited.flush()
            except sdb.ProgrammingError:
                assert sdb.open_archive("app.sdb", "backups/app").status().role == "standby"
                sdb.connect("app.sdb", autocommit=True).execute("CREATE TABLE t AS SELECT 7 AS n")
            """], check=True, timeout=PATIENCE)
        self.assertEqual(self.restored(), [7])


class SignalTest(ArchiveCase):
    def terminated(self, program):
        """The interval is so long that only a flush ships a commit."""
        self.setUp()
        self.insert()
        ended = subprocess.run([sys.executable, "-B", "-c", f"""if True:
            import asyncio, os, signal, time, sdb, sdb.fastapi
            archive = sdb.open_archive("app.sdb", "backups/app", interval=3600, close_timeout=2)
            db = sdb.connect("app.sdb", autocommit=True)
            db.execute("INSERT INTO t VALUES (1)")
            def work(job):
                os.kill(os.getpid(), signal.SIGTERM)
                while signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL:
                    time.sleep(0.01)
                with job.transaction() as own:
                    own.execute("INSERT INTO t VALUES (2)")
            db.jobs.schedule("work", callback="work")
            {program}
            """], timeout=PATIENCE, capture_output=True, text=True)
        self.assertEqual(ended.returncode, -signal.SIGTERM, ended.stderr)
        return ended.stderr

    def test_job_runner_flushes_after_its_jobs(self):
        for then in "", "archive.close()":
            self.assertEqual(self.terminated("db.jobs.start({'work': work}).wait();" + then), "")
            self.assertEqual(self.restored(), [1, 2])

    def test_outage_does_not_keep_the_process(self):
        self.assertIn("not archived", self.terminated(
            "os.rename('backups', 'away'); db.jobs.start({'work': work}).wait()"))

    def test_middleware_flushes_before_the_server_raises_its_signal(self):
        self.terminated("""
            async def app(scope, receive, send):
                await send({"type": "lifespan.shutdown.complete"})
            async def send(message):
                signal.raise_signal(signal.SIGTERM)
            asyncio.run(sdb.fastapi.Transactions(app, "app.sdb")({"type": "lifespan"}, None, send))
            """)
        self.assertEqual(self.restored(), [1])


class S3Test(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.store = mock_s3.Store()
        self.addCleanup(self.store.server_close)
        self.addCleanup(self.store.shutdown)
        self.enterContext(mock.patch.dict(os.environ, mock_s3.environment(self.store.url), True))
        self.s3 = sdb.S3Options(endpoint=self.store.url, access_key_id="other-id",
                                secret_access_key="the-secret", session_token="the-token")

    def test_archive_and_restore(self):
        with sdb.open_archive("app.sdb", "s3://bucket/app/", s3=self.s3):
            self.insert(1, 2)
        self.assertIn("other-id", self.store.log[0][3]["authorization"])
        self.assertEqual(self.restored("s3://bucket/app"), [1, 2])

    def test_errors_have_no_credentials(self):
        echo = mock_s3.error(403, "AccessDenied", "the-secret and the-token are wrong")
        self.store.faults += [lambda _: echo] * 10
        with_password = sdb.S3Options(endpoint=self.store.url.replace("//", "//id:the-secret@"))
        for location, s3 in (("s3://bucket/app", self.s3), ("s3://bucket/app", with_password),
                             ("s3://id:the-secret@bucket/app", None)):
            with self.assertRaises(sdb.OperationalError) as raised:
                self.open(location, s3=s3)
            self.assertNotRegex(f"{raised.exception} {s3}", "the-secret|the-token")


class AsyncTest(ArchiveCase, unittest.IsolatedAsyncioTestCase):
    async def test_requests_wait_for_their_commits(self):
        async def request(n):
            await db.execute("INSERT INTO t VALUES (?)", [n])
            await archive.flush(PATIENCE)

        async with sdb.asyncio.open_archive("app.sdb", "backups/app", interval=3600) as archive:
            async with sdb.asyncio.connect("app.sdb", PATIENCE) as db:
                await db.execute("CREATE TABLE t(n)")
                await asyncio.gather(*map(request, range(50)))
                result = await sdb.asyncio.restore_archive("backups/app", "copy.sdb")
            self.assertEqual(result.commit, archive.status().commit)
            await archive.checkpoint()
        self.assertEqual(self.rows("copy.sdb"), list(range(50)))
        self.assertEqual(len(await sdb.asyncio.list_archive("backups/app")), 2)

    async def test_loop_runs_during_a_flush(self):
        async with sdb.asyncio.open_archive("app.sdb", "backups/app", interval=0.01) as archive:
            os.rename("backups", "away")
            self.insert(1)
            patient = asyncio.create_task(archive.flush(PATIENCE))
            while not archive.status().error:
                await asyncio.sleep(0.01)
            with self.assertRaisesRegex(sdb.OperationalError, r"timed out.*backups[/\\]app"):
                await archive.flush(0.01)
            self.assertFalse(patient.done())
            os.rename("away", "backups")
            await patient
            self.assertEqual(self.restored(), [1])
