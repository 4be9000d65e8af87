# SPDX-License-Identifier: Apache-2.0
"""habits_files.py: files that programs delete, leave behind, ship or exchange."""
import os
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

FILL = "CREATE TABLE t(a); INSERT INTO t VALUES(1);"
CHILD = """import os, sqlite3, sys
c = sqlite3.connect(sys.argv[1], isolation_level=None)
c.create_collation("back", lambda a, b: (a.lower() < b.lower()) - (a.lower() > b.lower()))
for line in sys.stdin:
    c.executescript(line)
    print(flush=True)
os._exit(0)"""


class Child:
    """Another process, which ends without closing its connection."""

    def __init__(self, script, name="a.db", **env):
        self.process = subprocess.Popen([sys.executable, "-c", CHILD, name], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env={**os.environ, **env})
        self.run(script)

    def run(self, script):
        print(script, file=self.process.stdin, flush=True)
        assert self.process.stdout.readline() == "\n"

    def crash(self):
        self.process.communicate()


def write_with_sqlite(script, name="a.db"):
    Child(script, name, LD_LIBRARY_PATH=os.environ["SYSTEM_LIBRARY_PATH"]).crash()
    return Path(name).read_bytes()


def unlink(*suffixes):
    for suffix in suffixes:
        Path("a.db" + suffix).unlink(missing_ok=True)


def column(db, query="SELECT a FROM t"):
    return [row[0] for row in db.execute(query)]


class InFolder(unittest.TestCase):
    def setUp(self):
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(tempfile.mkdtemp(dir="."))

    def connect(self, name="a.db"):
        db = sqlite3.connect(name, isolation_level=None, uri=True, timeout=0)
        self.addCleanup(db.close)
        return db


class Migrations(InFolder):
    def test_a_transaction_that_has_read_only_the_schema_can_be_stale(self):
        first, second = self.connect(), self.connect()
        first.executescript("PRAGMA journal_mode = WAL; CREATE TABLE t(n); INSERT INTO t VALUES(1)")
        for query in ("PRAGMA user_version", "PRAGMA application_id", "PRAGMA table_info(t)",
                      "SELECT * FROM pragma_user_version", "SELECT * FROM pragma_table_info('t')",
                      "SELECT count(*) FROM sqlite_master", "SELECT * FROM t LIMIT 0"):
            with self.subTest(query):
                first.rollback()
                first.execute("BEGIN")
                first.execute(query).fetchall()
                second.execute("UPDATE t SET n = n + 1")
                with self.assertRaisesRegex(sqlite3.OperationalError, "locked"):
                    first.execute("UPDATE t SET n = n * 2")


class Sidecars(InFolder):
    def test_reset_after_a_crash_starts_afresh(self):
        Child(FILL).crash()
        unlink("", "-wal", "-shm")
        db = self.connect()
        db.executescript(FILL)
        db.close()
        self.assertEqual(os.listdir(), ["a.db"])

    def test_deleting_only_sidecars_loses_nothing(self):
        Child(FILL).crash()
        unlink("-wal", "-shm")
        self.assertEqual(column(self.connect()), [1])

    def test_sqlites_leftovers_are_ignored(self):
        write_with_sqlite("PRAGMA journal_mode=WAL;" + FILL)
        unlink("")
        Child(FILL).crash()
        subprocess.run([os.environ["SDB"], "a.db", "INSERT INTO t VALUES(2)"], check=True)
        self.assertEqual(column(self.connect()), [1, 2])

    def test_native_tools_keep_clear_of_a_programs_names(self):
        Child(FILL).crash()
        subprocess.run([os.environ["SDB"], "a.db", "INSERT INTO t VALUES(2)"], check=True)
        with subprocess.Popen([os.environ["SDB"], "a.db"], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as shell:
            print("INSERT INTO t VALUES(3); SELECT 1;", file=shell.stdin, flush=True)
            self.assertEqual(shell.stdout.readline(), "1\n")
            unlink("-wal", "-shm")
            shell.kill()
        self.assertEqual(column(self.connect()), [1, 2, 3])

    def test_log_of_an_earlier_release_is_recovered(self):
        Child(FILL).crash()
        os.rename("a.db-sdblog", "a.db-wal")
        self.assertEqual(column(self.connect()), [1])

    def test_missing_log_is_named_as_it_was(self):
        Child(FILL).crash()
        shutil.rmtree("a.db-sdblog")
        for command in (["a.db", "SELECT * FROM t"], ["check", "a.db"]):
            done = subprocess.run([os.environ["SDB"], *command], capture_output=True, text=True)
            self.assertIn("a.db-sdblog is missing", done.stdout + done.stderr)

    def test_stale_log_is_not_applied_to_a_restored_copy(self):
        child = Child(FILL + "PRAGMA wal_checkpoint(TRUNCATE)")
        shutil.copy("a.db", "copy")
        child.run("INSERT INTO t VALUES(2)")
        child.crash()
        unlink("", "-wal", "-shm")
        os.rename("copy", "a.db")
        self.assertEqual(column(self.connect()), [1])

    def test_reset_while_another_process_has_the_old_file(self):
        old = Child(FILL)
        unlink("", "-wal", "-shm")
        Child(FILL + "INSERT INTO t VALUES(2)").crash()
        old.crash()
        self.assertEqual(column(self.connect()), [1, 2])

    def test_restore_finds_the_log_by_its_usual_name(self):
        sdb = os.environ["SDB"]
        subprocess.run([sdb, "a.db", FILL], check=True)
        shutil.copy("a.db", "backup")
        Child("INSERT INTO t VALUES(2)").crash()
        subprocess.run([sdb, "restore", "backup", "b.db", "--log", "a.db-wal"], check=True)
        self.assertEqual(column(self.connect("b.db")), [1, 2])


class ReadOnly(InFolder):
    def check_temporary_tables(self):
        db = self.connect("file:a.db?mode=ro")
        db.executescript("""CREATE TEMP VIEW v AS SELECT a + 1 AS a FROM t;
            BEGIN; CREATE TEMP TABLE r AS SELECT * FROM v; CREATE INDEX i ON r(a);
            INSERT INTO r VALUES(3); COMMIT;
            CREATE TEMP TRIGGER g AFTER DELETE ON r BEGIN DELETE FROM t; END""")
        for change in ("DELETE FROM t", "DELETE FROM r", "DROP TABLE t", "CREATE TABLE u(a)",
                       "PRAGMA user_version=1", "VACUUM", "ANALYZE", "ALTER TABLE t ADD b"):
            self.assertRaisesRegex(sqlite3.Error, "readonly database", db.execute, change)
        self.assertEqual(column(db, "SELECT a FROM t UNION SELECT a FROM r"), [1, 2, 3])

    def test_temporary_tables_beside_a_writer(self):
        self.connect().executescript(FILL + "BEGIN IMMEDIATE")
        self.check_temporary_tables()

    def test_sqlite_file_is_read_and_not_changed(self):
        before = write_with_sqlite(FILL)
        self.check_temporary_tables()
        self.assertEqual((os.listdir(), Path("a.db").read_bytes()), (["a.db"], before))


class LargeRows(InFolder):
    def test_second_process_does_not_read_whole_blobs(self):
        first = Child("CREATE TABLE t(a, b); INSERT INTO t VALUES('x', zeroblob(3000000))")
        self.addCleanup(first.crash)
        db = self.connect()
        counters = [Path(f"/proc/{pid}/io") for pid in (first.process.pid, "self")]
        if not counters[0].exists():
            self.skipTest("the kernel does not count reads")
        before = sum(int(path.read_text().split()[1]) for path in counters)
        self.assertEqual(db.execute("SELECT a, length(b) FROM t").fetchall(), [("x", 3000000)])
        with db.blobopen("t", "b", 1, readonly=True) as blob:
            self.assertEqual(blob[-3:], bytes(3))
        self.assertLess(sum(int(path.read_text().split()[1]) for path in counters) - before, 500000)


@mock.patch.dict(os.environ, SDB_SQLITE_CONVERT="1")
class Conversion(InFolder):
    def assert_refused(self, call, argument):
        self.assertRaisesRegex(sqlite3.Error, "must be in SQLite's format", call, argument)

    def test_geopackage_is_only_read(self):
        for name, mark in ("a.GPKG", ""), ("b.db", "PRAGMA application_id=1196444487"):
            before = write_with_sqlite(FILL + mark, name)
            db = self.connect(name)
            self.assertEqual(column(db), [1])
            self.assert_refused(db.execute, "DELETE FROM t")
            self.assertEqual(Path(name).read_bytes(), before)

    def test_geopackage_is_created_only_on_request(self):
        memory = self.connect(":memory:")
        memory.executescript(FILL + "PRAGMA application_id=0x47504b47")
        self.assert_refused(memory.execute, "VACUUM INTO 'a.gpkg'")
        self.assert_refused(self.connect, "a.mbtiles")
        self.assertEqual(os.listdir(), [])
        self.assert_refused(self.connect().execute, "PRAGMA main.application_id(0x47504b47)")
        self.assert_refused(memory.backup, self.connect("b.db"))
        os.environ["SDB_SQLITE_CONVERT"] = "all"
        memory.backup(self.connect("a.gpkg"))

    def test_keys_with_the_programs_collation(self):
        write_with_sqlite("CREATE TABLE t(a PRIMARY KEY COLLATE back) WITHOUT ROWID;"
                          "INSERT INTO t VALUES('b'), ('C'), ('a'), (1);"
                          "CREATE TABLE u(a UNIQUE COLLATE back); CREATE INDEX i ON u(a DESC);"
                          "INSERT INTO u SELECT * FROM t")
        for name in "file:a.db?mode=ro", "a.db":
            db = self.connect(name)
            self.assertEqual(column(db), [1, "C", "b", "a"])
            db.create_collation("back",
                                lambda a, b: (a.lower() < b.lower()) - (a.lower() > b.lower()))
            for table in "tu":
                self.assertEqual(column(db, f"SELECT a FROM {table} WHERE a = 'B'"), ["b"])
        for table in "tu":
            self.assertRaises(sqlite3.IntegrityError, db.execute,
                              f"INSERT INTO {table} VALUES('c')")
        copy = self.connect("b.db")
        db.backup(copy)
        self.assertEqual(column(copy), [1, "C", "b", "a"])
        self.assertEqual(column(db, "PRAGMA integrity_check"), ["ok"])


def sdb(*args):
    return subprocess.run([os.environ["SDB"], *args], check=False, capture_output=True, text=True)


def restore(*args):
    return sdb("restore", *args).stderr


class OtherReaders(InFolder):
    def test_serialize_in_a_transaction_omits_nothing(self):
        sdb("kv", "put", "a.db", "space", "key", "value").check_returncode()
        db = self.connect()
        db.executescript("BEGIN;" + FILL)
        Path("b.db").write_bytes(db.serialize())
        self.assertEqual(sdb("kv", "get", "b.db", "space", "key").stdout.strip(), "value")
        db.execute("COMMIT")
        db.executescript("CREATE TABLE u(a); BEGIN; INSERT INTO u VALUES(2);"
                         "PREPARE TRANSACTION 'p'; BEGIN; SELECT * FROM t")
        Path("c.db").write_bytes(db.serialize())
        self.assertEqual(sdb("c.db", "SELECT id FROM sdb_prepared_transactions").stdout, "p\n")
        db.execute("INSERT INTO t VALUES(3)")
        self.assertRaises(sqlite3.OperationalError, db.serialize)
        db.execute("COMMIT")
        self.assertTrue(db.serialize())

    def test_restore_sees_numbered_logs(self):
        Child(FILL + "VACUUM INTO 'b.db'; INSERT INTO t VALUES(2)").crash()
        os.rename("a.db-sdblog", "a.db-sdblog4")
        self.assertIn("a.db is not a backup", restore("a.db", "c.db"))
        unlink("")
        self.assertIn("a.db-sdblog4 already exists", restore("b.db", "a.db"))
        self.assertIn("a.db-sdblog4 already exists", restore("b.db", "a.db", "--log", "a.db-wal"))
        self.assertEqual(restore("b.db", "c.db", "--log", "a.db-wal"), "")
        self.assertEqual(column(self.connect("c.db")), [1, 2])
        shutil.copytree("a.db-sdblog4", "a.db-sdblog2")
        self.assertIn("name the one to use", restore("b.db", "d.db", "--log", "a.db-wal"))
        self.assertEqual(restore("b.db", "a.db", "--force"), "")
        self.assertEqual(list(Path().glob("a.db-sdblog*")), [])

    def test_restore_sees_the_log(self):
        Child(FILL + "VACUUM INTO 'b.db'; INSERT INTO t VALUES(2)").crash()
        self.assertIn("a.db is not a backup", restore("a.db", "c.db"))
        unlink("")
        self.assertIn("a.db-sdblog already exists", restore("b.db", "a.db"))
        self.assertIn("a.db-sdblog", restore("b.db", "a.db", "--log", "a.db-wal"))
        self.assertEqual(restore("b.db", "a.db", "--force"), "")
        self.assertFalse(Path("a.db-sdblog").exists())

    def test_an_fts4_table_sets_feature_bit_11(self):
        for script, is_set in [
                ("CREATE VIRTUAL TABLE f USING fts5(a)", False),
                ("CREATE VIRTUAL TABLE f USING fts4(a)", True)]:
            unlink("")
            db = self.connect()
            db.executescript(script)
            db.close()
            features = int.from_bytes(Path("a.db").read_bytes()[12:16], "little")
            self.assertEqual(bool(features >> 11 & 1), is_set, script)


unittest.main()
