# SPDX-License-Identifier: Apache-2.0
"""Programs for the drop-in library, in the form that the driver of tests/sql/writes reads.

After each step, the driver prints the error code, changes(), last_insert_rowid() and every row.
"""
from collections.abc import Iterator

from recording import Script
from sql_tables import named

SCHEMA = ["CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b UNIQUE)",
          "INSERT INTO t VALUES (1, 30, 'x'), (2, 20, 'y'), (3, 10, 'z')", "CREATE TABLE log(v)"]
AUDIT = "CREATE TRIGGER audit AFTER {} ON t BEGIN INSERT INTO log VALUES ({}.id); END"

PROGRAMS = named(f"""
order/running-total: UPDATE t SET a = a + coalesce((SELECT a FROM t e WHERE e.id = t.id - 1), 1)
order/uncorrelated: UPDATE t SET a = a + (SELECT max(a) FROM t)
order/update-by-index: {AUDIT.format("UPDATE", "new")} ; UPDATE t SET b = b || b WHERE a > 5
order/delete-by-index: {AUDIT.format("DELETE", "old")} ; DELETE FROM t WHERE a > 5
order/returning: DELETE FROM t WHERE a > 5 RETURNING id
order/shift-key: UPDATE t SET a = a + 10 WHERE a > 5
order/two-keys: INSERT INTO t VALUES (4, 30, 'y')
order/upsert: INSERT INTO t VALUES (4, 30, 'y') ON CONFLICT DO UPDATE SET a = 0
order/update-from: UPDATE t SET a = o.a + 1 FROM t AS o WHERE o.id = t.id + 1
order/rowid-in-insert: INSERT INTO log SELECT last_insert_rowid() FROM t
order/temporary-triggers: CREATE TEMP TABLE u(a) ;
    CREATE TRIGGER one AFTER INSERT ON u BEGIN INSERT INTO log VALUES (1); END ;
    CREATE TRIGGER two AFTER INSERT ON u BEGIN INSERT INTO log VALUES (2); END ;
    INSERT INTO u VALUES (0)
order/deferred: PRAGMA defer_foreign_keys = ON ; SELECT count(*) FROM t ; PRAGMA defer_foreign_keys
trigger/two: {AUDIT.format("INSERT", "new")} ;
    CREATE TRIGGER other AFTER INSERT ON t BEGIN INSERT INTO log VALUES ('other'); END ;
    INSERT INTO t(a) VALUES (1), (2)
trigger/replace: {AUDIT.format("DELETE", "old")} ; REPLACE INTO t VALUES (4, 30, 'y')
trigger/itself: CREATE TRIGGER touch AFTER UPDATE ON t
    BEGIN UPDATE t SET b = b || '+' WHERE id = new.id; END ; UPDATE t SET a = 1 WHERE id = 1
trigger/later-row: CREATE TRIGGER next AFTER UPDATE OF a ON t
    BEGIN UPDATE t SET b = b || '+' WHERE id = new.id + 1; END ; UPDATE t SET a = a + 1
trigger/ignore: CREATE TRIGGER keep BEFORE DELETE ON t WHEN old.id = 2
    BEGIN SELECT RAISE(IGNORE); END ; DELETE FROM t
trigger/fail: CREATE TRIGGER stop BEFORE UPDATE ON t WHEN old.id = 2
    BEGIN SELECT RAISE(FAIL, 'no'); END ; UPDATE t SET b = b || b
trigger/view: CREATE VIEW v AS SELECT a FROM t ;
    CREATE TRIGGER add_row INSTEAD OF INSERT ON v BEGIN INSERT INTO t(a) VALUES (new.a); END ;
    INSERT INTO v VALUES (1), (2)
trigger/counters: CREATE TRIGGER count AFTER INSERT ON t BEGIN INSERT INTO log VALUES (0), (0);
    INSERT INTO log VALUES (changes() || ' ' || last_insert_rowid()); END ;
    INSERT INTO t(a) VALUES (1)
counter/ignored: INSERT OR IGNORE INTO t(a) VALUES (1), (10)
counter/upsert: INSERT INTO t(a) VALUES (10) ON CONFLICT (a) DO UPDATE SET b = 'new'
counter/failed: INSERT INTO t(a) VALUES (1), (10)
counter/partly: INSERT OR FAIL INTO t(a) VALUES (1), (10)
counter/rolled-back: BEGIN ; INSERT INTO t(a) VALUES (1) ; ROLLBACK ; INSERT INTO t(a) VALUES (2)
counter/delete-all: DELETE FROM t ; SELECT changes(), total_changes()
counter/without-rowid: CREATE TABLE u(k PRIMARY KEY) WITHOUT ROWID ; INSERT INTO u VALUES (9)
counter/autoincrement: CREATE TABLE u(id INTEGER PRIMARY KEY AUTOINCREMENT) ;
    INSERT INTO u VALUES (9) ; DELETE FROM u ; INSERT INTO u VALUES (NULL)
counter/cascade: PRAGMA foreign_keys = ON ; CREATE TABLE u(p REFERENCES t ON DELETE CASCADE) ;
    INSERT INTO u VALUES (1), (1), (2) ; DELETE FROM t WHERE id = 1
error/primary-key: INSERT INTO t(id) VALUES (1)
error/mismatch: INSERT INTO t(id) VALUES ('x')
error/not-null: CREATE TABLE u(a NOT NULL) ; INSERT INTO u VALUES (NULL)
error/check: CREATE TABLE u(a CHECK (a > 0)) ; INSERT INTO u VALUES (0)
error/strict: CREATE TABLE u(a INTEGER) STRICT ; INSERT INTO u VALUES ('x')
error/foreign-key: PRAGMA foreign_keys = ON ; CREATE TABLE u(p REFERENCES t) ;
    INSERT INTO u VALUES (9)
error/deferred: PRAGMA foreign_keys = ON ;
    CREATE TABLE u(p REFERENCES t DEFERRABLE INITIALLY DEFERRED) ; BEGIN ;
    INSERT INTO u VALUES (9) ; COMMIT ; DELETE FROM u ; COMMIT
error/rollback: BEGIN ; DELETE FROM t WHERE id = 1 ; INSERT OR ROLLBACK INTO t(a) VALUES (10)
error/syntax: SELEC 1 ; SELECT * FROM absent ; SELECT absent() ; COMMIT
error/overflow: SELECT abs(-9223372036854775807 - 1) ; SELECT json('x') ; SELECT zeroblob(1e10)
error/busy: BEGIN IMMEDIATE ; .switch ; DELETE FROM t ; SELECT count(*) FROM t
error/snapshot: BEGIN ; SELECT count(*) FROM t ; .switch ; DELETE FROM t WHERE id = 1 ; .switch ;
    DELETE FROM t WHERE id = 2
hooks: .hooks ; INSERT INTO t(a) VALUES (1) ; BEGIN ; UPDATE t SET b = 0 WHERE id = 1 ; ROLLBACK ;
    .veto ; DELETE FROM t WHERE id = 1
session: .record main ; UPDATE t SET b = 0 WHERE id = 1 ; DELETE FROM t WHERE id = 2 ;
    .changeset undo
blob: INSERT INTO log VALUES (zeroblob(40000)) ;
    .blob open:main:log:v:1 write:16000:900 read:15990:20 read:39999:2 close ; .reopen
bound: INSERT INTO log VALUES (?), (?), (?), (?), (?)\ti9007199254740993\tr0.1\tt1.10\tb00ff\tn ;
    SELECT v || '', v + 0, v = '1.10' FROM log
reals: SELECT 0.1 + 0.2 || '', 1e100 || '', quote(1.0 / 3), json_array(1.0 / 3), round(2.675, 2)
""")


def scripts() -> Iterator[Script]:
    script = Script("program")
    for name, text in PROGRAMS.items():
        script.add(name, [*SCHEMA, *text.split(" ; ")])
    yield script
