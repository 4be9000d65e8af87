# SPDX-License-Identifier: Apache-2.0
"""habits_shadow.py: SQLite's shell dumps virtual tables through their shadow tables."""
import importlib.util
import os
import random
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import unittest

SYSTEM = {**os.environ, "LD_LIBRARY_PATH": os.environ["SYSTEM_LIBRARY_PATH"]}
HAS_SHELL = shutil.which("sqlite3") and not subprocess.run(["sqlite3", "--version"],
                                                           capture_output=True).returncode


def run(command, script, env=None):
    return subprocess.run(command, input=script, env=env, encoding="utf-8", check=True,
                          stdout=subprocess.PIPE).stdout


def documents():
    rng = random.Random(1)
    words = ["".join(rng.choices("abcя日", k=rng.randint(1, 7))) for _ in range(900)]
    yield -2**63, "ab " * 9000, "a" * 5000
    yield 2**63 - 1, None, "ab"
    for i in range(-300, 300):
        yield i << 50, " ".join(rng.choices(words, k=3)), "ab " + rng.choice(words)


class Shadows(unittest.TestCase):
    def create(self, module):
        self.path = os.path.join(tempfile.mkdtemp(dir="."), "a.db")
        db = sqlite3.connect(self.path)
        self.addCleanup(db.close)
        db.execute(f"CREATE VIRTUAL TABLE f USING {module}")
        return db

    def dump(self):
        if not HAS_SHELL:
            self.skipTest("there is no sqlite3 that runs on this library")
        return run(["sqlite3", self.path], ".dump")

    def test_sqlite_verifies_and_searches_the_dumped_index(self):
        query = "".join(f"SELECT rowid FROM f('{text}') ORDER BY rowid {order};"
                        for text in ["ab", "я*", "ab AND c日*"] for order in ["ASC", "DESC"])
        for options in ["prefix='2 1'", "detail=col, prefix=1", "detail=none", "content=''"]:
            with self.create(f"fts5(a, b, {options})") as db:
                db.executemany("INSERT INTO f(rowid, a, b) VALUES(?, ?, ?)", documents())
            db.close()
            copy = ["sqlite3", self.path + ".sqlite"]
            run(copy, self.dump(), SYSTEM)
            run(copy, "INSERT INTO f(f) VALUES('integrity-check')", SYSTEM)
            self.assertEqual(run(copy, query, SYSTEM), run(["sqlite3", self.path], query), options)

    def test_sdb_loads_the_dump(self):
        for module in ["fts4", "fts5"]:
            self.create(f"{module}(a)").executescript("INSERT INTO f(rowid, a) VALUES(7, 'x y')")
            script = self.dump() + "SELECT rowid, a FROM f WHERE f MATCH 'y';"
            self.assertEqual(run([os.environ["SDB"], ":memory:"], script), "7|x y\n")

    def test_dump_fails_where_it_would_lose_rows(self):
        for module in ["rtree(id, low, high)", "fts4(a, content='')"]:
            self.create(module)
            self.assertRegex(self.dump(), r"(?s)copy with \.backup.*ROLLBACK; -- due to errors")

    @unittest.skipUnless(importlib.util.find_spec("apsw"), "APSW is not installed")
    def test_apsw_dump_is_complete_or_fails(self):
        db = self.create("fts5(a)")
        db.executescript("INSERT INTO f(rowid, a) VALUES(7, 'x y')")
        dump = [sys.executable, "-m", "apsw", self.path, ".dump"]
        script = run(dump, "") + "SELECT rowid, a FROM f('y');"
        self.assertEqual(run([os.environ["SDB"], ":memory:"], script), "7|x y\n")
        db.execute("CREATE VIRTUAL TABLE r USING rtree(id, low, high)")
        self.assertRaises(subprocess.CalledProcessError, run, dump, "")

    def test_a_transaction_finds_their_definitions_by_name(self):
        db = self.create("fts5(a)")
        db.execute("BEGIN IMMEDIATE")
        for columns, condition, count in [
                ("name,sql", "tbl_name LIKE ?1", 6), ("SQL, name", "1 AND name like ?1", 6),
                ("m.sql", "'f_data' = m.name AND ?1 NOT NULL", 1), ("name", "name LIKE ?1", 1),
                ("sql", "name NOT LIKE 'x' || ?1", 1), ("sql", "type LIKE ?1", 1)]:
            rows = db.execute(f"SELECT {columns} FROM sqlite_master m WHERE {condition}", ["%"])
            self.assertEqual(len(rows.fetchall()), count, condition)

    def test_other_copies_do_not_see_them(self):
        db = self.create("fts5(a)")
        names = "SELECT count(*) FROM sqlite_schema"
        self.assertEqual(db.execute(names).fetchone(), (1,))
        self.assertEqual([c[1] for c in db.execute("PRAGMA table_info(f_docsize)")], ["id", "sz"])
        self.assertEqual(db.execute("SELECT block FROM f_data WHERE id > 1").fetchall(),
                         [(bytes(7),)])
        db.executescript("BEGIN; PRAGMA writable_schema=ON")
        self.assertEqual(db.execute(names).fetchone(), (6,))
        copy = self.create("fts5(b)")
        db.backup(copy)
        self.assertEqual(copy.execute(names).fetchone(), (1,))


unittest.main()
