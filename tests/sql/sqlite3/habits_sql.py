# SPDX-License-Identifier: Apache-2.0
"""habits_sql.py: the authorizer and declared types. SQLite 3.40 passes these tests too."""
import ctypes
import sqlite3
import unittest

SCHEMA = """PRAGMA foreign_keys = ON;
CREATE TABLE t(id integer PRIMARY KEY, a text, d date); CREATE INDEX i ON t(a);
CREATE TABLE child(k UNIQUE REFERENCES t ON DELETE CASCADE);
CREATE TABLE grandchild(k REFERENCES child(k) ON DELETE SET NULL);
CREATE VIEW v AS SELECT a FROM t UNION SELECT d FROM t;
CREATE VIRTUAL TABLE r USING rtree(id, x, y);
INSERT INTO t VALUES(1, 'x', NULL); INSERT INTO child VALUES(1)"""


def connect(verdict, action, *names):
    question = (getattr(sqlite3, "SQLITE_" + action), *names)
    db = sqlite3.connect(":memory:", isolation_level=None)
    db.executescript(SCHEMA)
    db.set_authorizer(lambda *asked: verdict if asked[:len(question)] == question else 0)
    return db


class EmptyStatements(unittest.TestCase):
    def test_are_skipped_before_a_statement(self):
        db = sqlite3.connect(":memory:", isolation_level=None)
        db.execute("; /* a */ ; begin")
        self.assertTrue(db.in_transaction)
        self.assertEqual(db.execute(";;SELECT 1").fetchall(), [(1,)])
        self.assertEqual(db.execute("; ; -- nothing").fetchall(), [])
        db.execute(";commit")
        self.assertFalse(db.in_transaction)


class Authorizer(unittest.TestCase):
    def test_deny_fails_the_statement(self):
        for statement, *question in [
                ("UPDATE T SET A = 1", "UPDATE", "t", "a"), ("DELETE FROM T", "DELETE", "t"),
                ("UPDATE child SET oid = 2", "UPDATE", "child", "ROWID"),
                ("SELECT A FROM V", "READ", "v", "a"), ("VALUES(1)", "SELECT"),
                ("DROP TABLE T", "DROP_TABLE", "t"), ("DROP TABLE t", "DELETE", "t"),
                ("DROP INDEX I", "DROP_INDEX", "i", "t"),
                ("DROP VIEW v", "DELETE", "sqlite_master"),
                ("CREATE TEMP TABLE n(a)", "INSERT", "sqlite_temp_master"),
                ("CREATE VIRTUAL TABLE n USING rtree(a, b, c)", "CREATE_VTABLE", "n", "rtree"),
                ("DROP TABLE r", "DROP_VTABLE", "r", "rtree"),
                ("ALTER TABLE T ADD e", "ALTER_TABLE", "main", "t"),
                ("DELETE FROM t", "DELETE", "child"), ("DELETE FROM t", "UPDATE", "grandchild"),
                ("REINDEX", "REINDEX", "i"), ("ANALYZE", "ANALYZE", "t"),
                ("ANALYZE i", "ANALYZE", "t"),
                ("SELECT * FROM pragma_table_info('t')", "PRAGMA", "table_info", "t")]:
            with self.subTest(statement):
                with self.assertRaises(sqlite3.Error) as caught:
                    connect(sqlite3.SQLITE_DENY, *question).execute(statement)
                self.assertEqual(caught.exception.sqlite_errorname, "SQLITE_AUTH")

    def test_ignore_leaves_the_action_out(self):
        for script, rows, *question in [
                ("SELECT count(*) FROM t", [], "SELECT"),
                ("SELECT 1 UNION SELECT 2", [], "SELECT"),
                ("INSERT INTO t(a) SELECT 1 RETURNING a", [], "SELECT"),
                ("WITH n(i) AS (SELECT 1 UNION SELECT 2 FROM n) SELECT * FROM n", [], "RECURSIVE"),
                ("SELECT count(*) FROM pragma_table_info('t')", [(0,)], "PRAGMA"),
                ("SELECT a, name FROM t LEFT JOIN pragma_table_info('t')", [("x", None)], "PRAGMA"),
                ("UPDATE t SET a = 1; SELECT a, changes() FROM t", [("x", 1)], "UPDATE"),
                ("DELETE FROM t; SELECT * FROM t", [], "DELETE"),
                ("DROP TABLE t; SELECT a FROM t", [("x",)], "DELETE", "t"),
                ("ANALYZE; SELECT tbl FROM sqlite_stat1 WHERE tbl NOT LIKE 'r%'", [("child",)],
                 "ANALYZE", "t")]:
            with self.subTest(script):
                db = connect(sqlite3.SQLITE_IGNORE, *question)
                self.assertEqual([db.execute(s).fetchall() for s in script.split(";")][-1], rows)

    def test_another_answer_is_a_malfunction(self):
        self.assertRaisesRegex(sqlite3.OperationalError, "^authorizer malfunction$",
                               connect(7, "SELECT").execute, "SELECT 1")


class DeclaredTypes(unittest.TestCase):
    def test_rowid_has_the_name_of_its_column(self):
        db = connect(sqlite3.SQLITE_OK, "SELECT")
        for query, names in [
                ("SELECT t._rowid_, t.oid AS rowid, child.oid FROM t, child", "id rowid rowid"),
                ("SELECT rowid FROM t UNION SELECT 5 ORDER BY rowid", "id"),
                ("SELECT * FROM (SELECT rowid FROM t) WHERE rowid = 1", "rowid")]:
            self.assertEqual([c[0] for c in db.execute(query).description], names.split())

    def test_result_columns(self):
        api, db, stmt = ctypes.CDLL("libsqlite3.so.0"), ctypes.c_void_p(), ctypes.c_void_p()
        api.sqlite3_column_decltype.restype = ctypes.c_char_p
        api.sqlite3_open(b":memory:", ctypes.byref(db))
        api.sqlite3_exec(db, SCHEMA.encode(), None, None, None)
        for query, types in [
                (b"SELECT *, +a FROM t", [b"INTEGER", b"TEXT", b"date", None]),
                (b"SELECT (SELECT d FROM t), (SELECT 1)", [b"date", None]),
                (b"SELECT a FROM t UNION SELECT d FROM t", [b"TEXT"]),
                (b"SELECT * FROM v", [b"date"]),
                (b"WITH w AS (SELECT a FROM t UNION SELECT 1) SELECT * FROM w", [None]),
                (b"SELECT name, rootpage FROM sqlite_master", [b"TEXT", b"INT"])]:
            self.assertEqual(api.sqlite3_prepare_v2(db, query, -1, ctypes.byref(stmt), None), 0)
            self.assertEqual([api.sqlite3_column_decltype(stmt, i) for i in range(len(types))],
                             types, query)
            api.sqlite3_finalize(stmt)
        api.sqlite3_close(db)


unittest.main()
