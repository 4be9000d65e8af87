# SPDX-License-Identifier: Apache-2.0
import os
import pickle
import sqlite3
from contextlib import closing
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import uuid4

import sdb
from support import DatabaseTest


class Sum:
    total = 0

    def step(self, value):
        self.total += value

    def inverse(self, value):
        self.total -= value

    def value(self):
        return self.total

    finalize = value


STATEMENTS = [
    ("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, day DATE, flag BOOLEAN)", ()),
    *(("INSERT INTO t(v) VALUES (?)", [v]) for v in (-2**63, 1.5, "é\0x", "", b"", b"\xff", None)),
    ("/* first */ insert into t VALUES (:a, :a, :b, 1); -- last", {"a": 20, "b": "2026-01-02"}),
    ("INSERT INTO t(v) VALUES (?)", [2**63]),
    ("INSERT INTO t(v) VALUES (?)", [object()]),
    ("INSERT INTO t(v) VALUES (?)", [1, 2]),
    ("INSERT INTO t(v) VALUES (?)", [1.5]),
    ("SELECT :missing", {}),
    ("SELECT * FROM t", ()),
    ("ALTER TABLE t ADD COLUMN extra", ()),
    ("SELECT * FROM t", ()),
    ("SELECT 1 = 1, true, id > 1, EXISTS (SELECT 1), date(day), CAST(id AS DECIMAL) FROM t", ()),
    ("SELECT CURRENT_DATE IS NULL, json('[1]'), 1.50, 1.5 * 2", ()),
    ("UPDATE t SET extra = 1 WHERE id < 3 RETURNING id", ()),
    ("SELECT twice(v), total_of(id) OVER (ORDER BY id ROWS 1 PRECEDING) FROM t WHERE id > 1 "
     "AND v NOT NULL", ()),
    ("SELECT twice(NULL)", ()),
    ("SELECT sum_of(id) FROM t GROUP BY id % 2 ORDER BY 1", ()),
    ("SELECT id FROM t ORDER BY CAST(id AS TEXT) COLLATE backwards", ()),
    ("SELECT CAST(x'ff' AS TEXT)", ()),
    ("SELECT 1; SELECT 2", ()),
    ("SELECT * FROM missing", ()),
    ("ROLLBACK", ()),
    ("SELECT * FROM t", ()),
]


def observe(module):
    with closing(module.connect(":memory:")) as db:
        db.create_function("twice", 1, lambda value: value * 2)
        db.create_aggregate("sum_of", 1, Sum)
        db.create_window_function("total_of", 1, Sum)
        db.create_collation("backwards", lambda a, b: (a < b) - (a > b))
        for sql, parameters in STATEMENTS:
            try:
                c = db.execute(sql, parameters)
                yield repr(c.fetchall()), c.description, c.rowcount, c.lastrowid, db.in_transaction
            except Exception as error:
                yield type(error).__name__, getattr(error, "sqlite_errorname", None)


class InterfaceTest(DatabaseTest):
    def test_statements_behave_as_in_sqlite3(self):
        for sql, ours, theirs in zip(STATEMENTS, observe(sdb), observe(sqlite3), strict=True):
            with self.subTest(sql):
                self.assertEqual(ours, theirs)

    def test_current_time_stays_text(self):
        row = self.db.execute("SELECT CURRENT_DATE, CURRENT_TIME, CURRENT_TIMESTAMP").fetchone()
        self.assertEqual(set(map(type, row)), {str})

    def test_empty_statement(self):
        self.assertEqual(self.db.execute("-- nothing").fetchall(), [])

    def test_rows_by_name(self):
        self.db.row_factory = sdb.Row
        row = self.db.execute("SELECT 1 AS a, 'x' AS b").fetchone()
        self.assertEqual((row["A"], row[-1], row[:1], dict(row)), (1, "x", (1,), dict(a=1, b="x")))
        self.assertRaises(IndexError, lambda: row["c"])

    def test_cursors_survive_eviction_from_the_cache(self):
        db = self.connect(cached_statements=1)
        cursors = [db.execute(f"VALUES ({i // 2}), (9), (9)") for i in range(6)]
        self.assertEqual([c.fetchmany(2) for c in cursors], [[(i // 2,), (9,)] for i in range(6)])

    def test_script_with_semicolons_inside_statements(self):
        self.db.executescript("""
            CREATE TABLE t(v); ; CREATE TABLE log(v) -- ;
            ; CREATE TRIGGER g AFTER INSERT ON t BEGIN
                INSERT INTO log VALUES ('a;'); INSERT INTO log VALUES (new.v); END;
            INSERT INTO t /* ; */ VALUES (';b')""")
        self.assertEqual(self.value("SELECT group_concat(v) FROM log"), "a;,;b")

    def test_callbacks(self):
        seen = []
        self.db.set_trace_callback(seen.append)
        self.value("SELECT ?", 5)
        self.assertEqual(seen, ["SELECT 5"])
        self.db.set_progress_handler(lambda: True, 1)
        self.assertRaisesRegex(sdb.OperationalError, "interrupted", self.value, "SELECT 1")
        self.db.set_authorizer(lambda *access: sdb.SQLITE_DENY)
        self.assertRaisesRegex(sdb.DatabaseError, "not authorized", self.value, "SELECT 2")

    def test_errors_keep_their_cause_and_can_be_pickled(self):
        self.db.create_function("fail", 0, lambda: 1 / 0)
        with self.assertRaises(sdb.OperationalError) as caught:
            self.value("SELECT fail()")
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)
        self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).sqlite_errorcode, 1)

    def test_blob(self):
        self.db.executescript("CREATE TABLE t(v); INSERT INTO t VALUES (zeroblob(6))")
        with self.db.blobopen("t", "v", 1) as blob:
            blob.write(b"abc")
            blob[5:2:-2] = b"XY"
            self.assertEqual((blob.read(), blob[0], blob[::-2]), (b"Y\0X", 97, b"XYb"))
            self.assertRaises(ValueError, blob.write, b"!")
        self.assertEqual(self.value("SELECT v FROM t"), b"abcY\0X")

    def test_every_copy_holds_every_model(self):
        self.db.executescript("CREATE TABLE t(v); INSERT INTO t VALUES ('a;\r\nb')")
        self.db.keyspace("k")["a"] = "b"
        self.db.collection("c").insert_one({"_id": 1})
        self.db.queue("q").send("m")
        copies = [sdb.connect(":memory:") for _ in range(3)]
        self.db.backup(copies[0])
        copies[1].deserialize(self.db.serialize())
        with self.assertWarnsRegex(UserWarning, "only sdb loads"):
            copies[2].executescript("\n".join(self.db.iterdump()))
        for copy in copies:
            self.assertEqual(copy.execute("SELECT v FROM t").fetchall(), [("a;\r\nb",)])
            self.assertEqual(copy.keyspace("k"), {b"a": b"b"})
            self.assertEqual(copy.collection("c").find_one(), {"_id": 1})
            self.assertEqual(copy.queue("q").stats().ready, 1)

    def test_dump_refuses_text_that_is_not_utf8(self):
        self.db.execute("CREATE TABLE t AS SELECT CAST(x'ff' AS TEXT)")
        with self.assertRaisesRegex(sdb.OperationalError, "not UTF-8"):
            list(self.db.iterdump())

    def test_encrypted_database_needs_its_key_and_is_not_dumped(self):
        path = os.path.join(self.folder, "encrypted.sdb")
        with closing(sdb.connect(path, key="it's a passphrase")) as db:
            db.execute("CREATE TABLE t(v)")
            db.execute("INSERT INTO t VALUES ('a secret marker')")
            self.assertNotIn(b"a secret marker", db.serialize())
            self.assertRaisesRegex(sdb.OperationalError, "plain text", list, db.iterdump())
            db.commit()
        self.assertRaisesRegex(sdb.DatabaseError, "wrong", sdb.connect, path, key=bytes(32))
        with closing(sdb.connect(path, key="it's a passphrase")) as db:
            self.assertEqual(db.execute("SELECT v FROM t").fetchall(), [("a secret marker",)])
            with closing(sdb.connect(":memory:")) as plain:
                self.assertRaisesRegex(sdb.OperationalError, "plain text", db.backup, plain)
                db.execute("CREATE TEMP TABLE copied AS SELECT * FROM t")
                with self.assertRaisesRegex(sdb.OperationalError, "plain text"):
                    db.backup(plain, name="temp")

    def test_sqlite_file_is_readable_and_never_overwritten(self):
        path = os.path.join(self.folder, "old.db")
        with closing(sqlite3.connect(path)) as old:
            old.execute("CREATE TABLE t AS SELECT 7")
        self.assertRaisesRegex(sdb.OperationalError, "sdb convert", sdb.connect, path)
        with closing(sdb.connect(f"file:{path}?mode=ro", uri=True)) as db:
            self.assertEqual(db.execute("SELECT * FROM t").fetchall(), [(7,)])


class TypeTest(DatabaseTest):
    VALUES = {
        "BOOLEAN": [True, False],
        "DATE": [date.min, date.max],
        "TIME": [time(), time(23, 59, 59, 1)],
        "TIMESTAMP": [datetime.min, datetime.max],
        "TIMESTAMPTZ": [datetime(2026, 1, 1, 0, 30, tzinfo=timezone(timedelta(hours=2)))],
        "INTERVAL": [timedelta(), timedelta(-3, 5, 7), timedelta(microseconds=-1), timedelta(400),
                     sdb.Interval(-14, timedelta(1, 1))],
        "DECIMAL(40, 10)": [Decimal("19.99"), Decimal("-1E-10"), Decimal("1E+25"), Decimal(7),
                            Decimal("99999.9999999999"), Decimal("123456789012345000000")],
        "UUID": [uuid4()],
    }

    def check_round_trips(self, db, suffix):
        for number, (kind, values) in enumerate(self.VALUES.items()):
            db.execute(f"CREATE TABLE t{number}(v {kind}) {suffix}")
            db.executemany(f"INSERT INTO t{number} VALUES (?)", [[v] for v in [*values, None]])
            for value in *values, None:
                with self.subTest(value):
                    rows = db.execute(f"SELECT v FROM t{number} WHERE v IS ?", [value])
                    self.assertEqual([(v, type(v)) for v, in rows], [(value, type(value))])

    def test_strict_tables_return_python_types(self):
        self.check_round_trips(self.db, "STRICT")

    def test_plain_tables_return_them_on_request(self):
        self.check_round_trips(self.connect(detect_types=sdb.PARSE_SQLTYPES), "")

    def test_decimals_are_exact_and_compare_as_numbers(self):
        long = Decimal("12345678901234567890.0123456789")
        self.assertEqual(self.value("SELECT ?::DECIMAL(30, 10)", long), long)
        self.assertEqual(self.value("SELECT 0.2::DECIMAL(2, 1) + ?", Decimal(".1")), Decimal(".3"))
        self.assertEqual(self.value("SELECT 10 * 2 > ?", Decimal("9.99")), 1)
        for bad in "NaN", "1E+999999999":
            self.assertRaises(sdb.DataError, self.value, "SELECT ?", Decimal(bad))

    def test_expressions_have_types(self):
        self.assertEqual(self.value("SELECT '2026-01-01'::TIMESTAMPTZ").tzinfo, UTC)
        self.assertRaises(sdb.DataError, self.value, "SELECT DATE '0000-01-01'")
        raw = self.connect(native_types=False).execute("SELECT DATE '0000-01-01'")
        self.assertEqual(raw.fetchone(), ("0000-01-01",))

    def test_column_table_without_strict_returns_what_it_stores(self):
        self.db.execute("CREATE TABLE t(day DATE, n DECIMAL(5, 2)) ENGINE = COLUMN")
        self.db.execute("INSERT INTO t VALUES ('soon', 1.5)")
        self.assertEqual(repr(self.db.execute("SELECT * FROM t").fetchone()), "('soon', 1.5)")

    def test_sql_reads_and_writes_files_unless_that_is_off(self):
        path = os.path.join(self.folder, "rows.csv")
        self.db.execute(f"COPY (SELECT 7 AS n UNION ALL SELECT 8) TO '{path}'")
        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.db.execute(f"COPY t FROM '{path}'")
        self.assertEqual(self.value(f"SELECT sum(n) FROM t JOIN '{path}' USING (n)"), 15)
        closed = self.connect(file_access=False)
        for sql in f"SELECT * FROM read_csv('{path}')", f"COPY t TO '{path}'":
            self.assertRaisesRegex(sdb.DatabaseError, "disabled", closed.execute, sql)

    def test_a_read_only_connection_reaches_files_only_if_allowed(self):
        rows, copy = os.path.join(self.folder, "rows.csv"), os.path.join(self.folder, "copy.sdb")
        self.db.execute(f"COPY (SELECT 7 AS n) TO '{rows}'")
        statements = [f"SELECT * FROM read_csv('{rows}')", f"SELECT * FROM '{rows}'",
                      f"COPY (SELECT 8 AS n) TO '{rows}'", f"VACUUM INTO '{copy}'",
                      f"ATTACH '{copy}' AS copy"]
        uri = f"file:{self.path}?mode=ro"
        with closing(sdb.connect(uri, uri=True)) as reader:
            for sql in statements:
                self.assertRaisesRegex(sdb.DatabaseError, "file_access=True", reader.execute, sql)
        self.assertEqual((self.value(statements[0]), os.path.exists(copy)), (7, False))
        self.db.execute("PRAGMA query_only = ON")
        for sql in statements[:3]:
            self.assertRaisesRegex(sdb.DatabaseError, "query_only", self.db.execute, sql)
        with closing(sdb.connect(uri, uri=True, file_access=True)) as reader:
            for sql in statements:
                reader.execute(sql).fetchall()
            reader.execute("PRAGMA query_only = ON")
            self.assertEqual(reader.execute(statements[0]).fetchall(), [(8,)])

    def test_adapters_and_converters(self):
        sdb.register_adapter(complex, str)
        sdb.register_converter("complex", lambda text: complex(text.decode()))
        db = self.connect(detect_types=sdb.PARSE_COLNAMES)
        cursor = db.execute('SELECT ? AS "z [complex]"', [1j])
        self.assertEqual((cursor.description[0][0], cursor.fetchone()), ("z", (1j,)))
