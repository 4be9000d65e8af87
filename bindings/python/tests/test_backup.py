# SPDX-License-Identifier: Apache-2.0
"""Incremental backups, and the log archive."""

import asyncio
import contextlib
import pathlib
import shutil
import subprocess
import warnings

import sdb
import sdb.asyncio
from sdb._program import PROGRAM
from support import DatabaseTest

FILL = "CREATE TABLE t AS SELECT randomblob(1000) AS b FROM generate_series(1, 2000)"


class LogArchiveTest(DatabaseTest):
    def command(self, *arguments):
        subprocess.run([PROGRAM, *arguments], cwd=self.folder, check=True, capture_output=True)

    def test_writer_uses_the_remembered_archive_and_a_copy_is_refused(self):
        folder = pathlib.Path(self.folder)
        self.command("a.sdb", "--archive", "logs", "CREATE TABLE t(a)")
        self.command("backup", "a.sdb", "base.sdb")
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            with contextlib.closing(sdb.connect(folder / "a.sdb")) as db:
                db.executescript("INSERT INTO t VALUES (7)")
        self.command("restore", "base.sdb", "restored.sdb", "--archive", "logs")
        shutil.move(folder / "restored.sdb", folder / "moved.sdb")
        with contextlib.closing(sdb.connect(folder / "moved.sdb")) as db:
            with self.assertRaisesRegex(sdb.OperationalError, "not be archived.*is a copy"):
                db.execute("DELETE FROM t")
                db.commit()
            db.rollback()
            self.assertEqual(db.execute("SELECT a FROM t").fetchall(), [(7,)])


class IncrementalBackupTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.execute(FILL)
        self.copy = pathlib.Path(self.folder, "copy.sdb")

    def rows_in_copy(self, **options):
        uri = f"file:{self.copy}?mode=ro"
        with contextlib.closing(sdb.connect(uri, uri=True, **options)) as db:
            return db.execute("SELECT count(*) FROM t").fetchone()[0]

    def test_update_copies_only_committed_changes(self):
        reports = []
        first = self.db.backup_incremental(self.copy, progress=lambda *r: reports.append(r))
        self.assertGreater(first.copied_bytes, 2_000_000)
        self.assertTrue(reports and all(done <= total for done, total in reports))
        self.db.executescript("INSERT INTO t VALUES (1)")
        self.db.execute("INSERT INTO t VALUES (2)")
        second = self.db.backup_incremental(str(self.copy))
        self.assertGreater(second.commit, first.commit)
        self.assertLess(second.copied_bytes * 4, second.reused_bytes)
        self.assertEqual((self.rows_in_copy(), self.db.in_transaction), (2001, True))

    def test_exception_in_progress_keeps_the_earlier_backup(self):
        self.db.backup_incremental(self.copy)
        self.db.executescript("INSERT INTO t SELECT randomblob(1000) FROM t")
        with self.assertRaises(ZeroDivisionError):
            self.db.backup_incremental(self.copy, progress=lambda *_: 1 / 0)
        with self.assertRaisesRegex(sdb.ProgrammingError, "connection"):
            self.db.backup_incremental(self.copy, progress=lambda *_: self.db.close())
        self.assertEqual(self.rows_in_copy(), 2000)

    def test_other_files_and_bad_arguments_are_refused(self):
        with contextlib.closing(sdb.connect(self.copy)) as other:
            other.execute("CREATE TABLE t(b)")
        self.assertRaisesRegex(sdb.Error, "backup", self.db.backup_incremental, self.copy)
        self.assertEqual(self.rows_in_copy(), 0)
        self.assertRaisesRegex(sdb.Error, "its own", self.db.backup_incremental, self.path)
        self.assertRaises(ValueError, self.db.backup_incremental, "a\0b")
        self.assertRaises(TypeError, self.db.backup_incremental, self.copy, progress=1)

    def test_asyncio_with_a_key(self):
        async def main():
            async with sdb.asyncio.connect(self.path + "2", key=bytes(32)) as db:
                await db.execute(FILL)
                await db.backup_incremental(self.copy)
                await db.execute("INSERT INTO t VALUES (1)")
                return await db.backup_incremental(self.copy)

        self.assertGreater(asyncio.run(main()).reused_bytes, 1_000_000)
        self.assertEqual(self.rows_in_copy(key=bytes(32)), 2001)
        self.assertRaises(sdb.DatabaseError, self.rows_in_copy)
