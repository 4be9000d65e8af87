# SPDX-License-Identifier: Apache-2.0
"""A program for each rule of diverging.py. The rule applies at its last step."""

from typing import NamedTuple


class Example(NamedTuple):
    rule: str
    text: str  # the path, then one step on each line; a deeper indent continues a step
    needs_old_sqlite: bool = False

    @property
    def program(self) -> list[str]:
        return [line.strip() for line in self.text.replace("\n" + " " * 12, " ").split("\n")]


EXAMPLES = [
    Example("a false duplicate after REPLACE under foreign keys", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE t1(id TEXT NOT NULL, c2 INT, c4 TEXT UNIQUE, PRIMARY KEY (id, c2))
        CREATE TABLE t2(r1 TEXT, r2 INT, FOREIGN KEY (r1, r2) REFERENCES t1(id, c2))
        INSERT INTO t1 VALUES ('x', 5, NULL), ('', -1, 'x')
        UPDATE OR REPLACE t1 SET c4 = s.n, id = '' FROM (SELECT c2 AS k, count(*) AS n FROM t1
            GROUP BY 1) AS s WHERE s.k = t1.c2"""),
    Example("the write lock after a failed ALTER TABLE", """main.db
        CREATE TABLE t1(id INT PRIMARY KEY, r2 INT, FOREIGN KEY (r2) REFERENCES t1(id))
        INSERT INTO t1 VALUES (1, NULL), (2, 1)
        BEGIN
        ALTER TABLE t1 DROP COLUMN r2
        .switch
        DELETE FROM t1 WHERE id = 2"""),
    Example("a snapshot after a commit without changes", """main.db
        CREATE TABLE t1(id INTEGER PRIMARY KEY)
        INSERT INTO t1 VALUES (1)
        SAVEPOINT a
        INSERT INTO t1 VALUES (2)
        ROLLBACK TO a
        .switch
        BEGIN
        .switch
        COMMIT
        .switch
        INSERT INTO t1 VALUES (3)"""),
    Example("FTS5 after a rollback", """:memory:
        CREATE TABLE t1(id INT PRIMARY KEY, r2 INT, FOREIGN KEY (r2) REFERENCES t1(id))
        CREATE VIRTUAL TABLE f3 USING fts5(a, b)
        INSERT INTO f3 VALUES ('red', 'fox')
        BEGIN
        INSERT INTO f3 VALUES ('blue', 'dog')
        ALTER TABLE t1 DROP COLUMN r2
        SELECT rowid FROM f3 WHERE f3 MATCH 'dog'
        ROLLBACK
        INSERT INTO f3(f3) VALUES ('integrity-check')"""),
    Example("rowids from a changeset", """:memory:
        CREATE TABLE main.t1(id INT NOT NULL PRIMARY KEY, c2 TEXT)
        CREATE TABLE main.t3(id INT PRIMARY KEY) WITHOUT ROWID
        CREATE VIRTUAL TABLE f4 USING fts5(a)
        CREATE TRIGGER copy_to_f4 AFTER INSERT ON t1 BEGIN INSERT INTO f4 VALUES ('red'); END
        .record main
        INSERT INTO t1 VALUES (13, 'a'), (8, 'b')
        INSERT INTO t3 VALUES (5)
        .changeset undo redo"""),
    Example("equal keys in a session", """:memory:
        CREATE TABLE main.t1(id TEXT COLLATE NOCASE NOT NULL PRIMARY KEY, c2 INT) WITHOUT ROWID
        INSERT INTO t1 VALUES ('A', 1), ('b', 2)
        .record main
        INSERT OR REPLACE INTO t1 VALUES ('a', 3), ('c', 4)
        .changeset undo"""),
    Example("order of the tables in a changeset", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE main.t1(id INTEGER PRIMARY KEY)
        CREATE TABLE main.t2(id INTEGER PRIMARY KEY, r3 INT REFERENCES t1(id) ON DELETE CASCADE)
        INSERT INTO t1 VALUES (7)
        .record main
        INSERT INTO t2 VALUES (1, 1)
        INSERT INTO t1 VALUES (1)
        INSERT INTO t2 VALUES (1, 1)
        .changeset undo"""),
    Example("old SQLite: conflict actions of FTS5", """:memory:
        CREATE VIRTUAL TABLE f1 USING fts5(a, b)
        INSERT INTO f1(rowid, a) VALUES (7, 'red')
        INSERT OR IGNORE INTO f1(rowid, a) VALUES (7, 'blue'), (8, 'green')""",
        needs_old_sqlite=True),
    Example("old SQLite: ADD COLUMN in a STRICT table", """:memory:
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 TEXT) STRICT
        INSERT INTO t1 VALUES (1, 'b')
        ALTER TABLE t1 ADD COLUMN c3 INT AS (trim(c2))""", needs_old_sqlite=True),
    Example("foreign keys that hold again", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE t1(id TEXT COLLATE NOCASE PRIMARY KEY, r2 TEXT REFERENCES t1(id))
        INSERT INTO t1 VALUES ('b', NULL), ('A', 'b')
        UPDATE t1 SET r2 = 'a'"""),
    Example("an orphan that SQLite stores", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE t1(id INTEGER PRIMARY KEY, r2 INT REFERENCES t1(id) ON DELETE SET NULL)
        INSERT INTO t1 VALUES (5, NULL)
        INSERT OR REPLACE INTO t1 VALUES (10, 1)"""),
    Example("DROP TABLE whose cascade reaches an R*Tree", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE t1(id INTEGER PRIMARY KEY)
        CREATE TABLE t2(id INTEGER PRIMARY KEY, r3 INT REFERENCES t1(id) ON DELETE CASCADE)
        CREATE VIRTUAL TABLE b4 USING rtree(id, x0, x1)
        CREATE TRIGGER remove AFTER DELETE ON t2 BEGIN DELETE FROM b4 WHERE id = old.id; END
        INSERT INTO t1 VALUES (1)
        INSERT INTO t2 VALUES (1, 1), (2, NULL)
        INSERT INTO b4 VALUES (1, 1, 2), (2, 3, 4)
        DROP TABLE t1"""),
    Example("half a statement that SQLite keeps", """:memory:
        CREATE TABLE t1(id INTEGER PRIMARY KEY AUTOINCREMENT)
        CREATE TABLE t2(c3 INT) STRICT
        INSERT INTO t1 VALUES (1)
        BEGIN
        INSERT INTO t2 VALUES (1), ('a')"""),
    Example("a generated column in a BEFORE UPDATE trigger", """:memory:
        CREATE TABLE log(value)
        CREATE TABLE t1(c2 TEXT, c3 TEXT, g4 TEXT AS (upper(c2)))
        CREATE TRIGGER note BEFORE UPDATE ON t1 BEGIN INSERT INTO log VALUES (new.g4); END
        INSERT INTO t1 VALUES ('a', 'b')
        UPDATE t1 SET c3 = 'c'"""),
    Example("a statement that was prepared under defer_foreign_keys", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE t1(id INTEGER PRIMARY KEY, r2 INT REFERENCES t1(id))
        BEGIN
        INSERT INTO t1 VALUES (1, NULL)
        PRAGMA defer_foreign_keys = ON
        ?INSERT INTO t1 VALUES (‹2›, ‹1›)
        COMMIT
        ?INSERT INTO t1 VALUES (‹3›, ‹9›)"""),
    Example("an unknown column in DO UPDATE", """:memory:
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 INT)
        INSERT INTO t1 VALUES (1, 1)
        INSERT INTO t1(c2) VALUES (2) ON CONFLICT (id) DO UPDATE SET c2 = c3"""),
    Example("a stale copy of the schema", """:memory:
        .read-seldom
        CREATE TABLE main.log(value)
        CREATE TABLE temp.t1(id INT, c2 INT)
        CREATE TRIGGER temp.note BEFORE INSERT ON t1 BEGIN INSERT INTO log VALUES (new.c2); END
        BEGIN
        ALTER TABLE t1 DROP COLUMN c2
        INSERT INTO t1(id) VALUES (1)"""),
    Example("a pinned table", """:memory:
        PRAGMA foreign_keys = ON
        PRAGMA recursive_triggers = ON
        CREATE TABLE log(value)
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 INT UNIQUE, c3 INT)
        CREATE TRIGGER note AFTER DELETE ON t1 BEGIN
            UPDATE t1 SET c3 = old.id WHERE id = 3; INSERT INTO log VALUES (old.id); END
        INSERT INTO t1 VALUES (1, 1, 0), (2, 2, 0), (3, 3, 0)
        UPDATE OR REPLACE t1 SET c2 = 1 WHERE id = 2"""),
    Example("a change by REPLACE's action that SQLite overwrites", """:memory:
        PRAGMA foreign_keys = ON
        CREATE TABLE log(value)
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 UNIQUE, r3 REFERENCES t1(id) ON DELETE SET NULL)
        CREATE TRIGGER deleted AFTER DELETE ON t1 BEGIN INSERT INTO log VALUES (-old.id); END
        CREATE TRIGGER updated BEFORE UPDATE ON t1 BEGIN INSERT INTO log VALUES (new.r3); END
        INSERT INTO t1 VALUES (1, 1, NULL), (2, 2, 1), (3, 3, NULL)
        UPDATE OR REPLACE t1 SET c2 = 1 WHERE id = 2"""),
    Example("`excluded` without its column's affinity", """:memory:
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 NUMERIC)
        INSERT INTO t1 VALUES (1, 1), (2, 2)
        INSERT INTO t1 VALUES (2, '7') ON CONFLICT (id) DO UPDATE SET id = 4
            WHERE excluded.c2 <= 100"""),
    Example("RENAME COLUMN in a temporary table", """:memory:
        CREATE TABLE main.log(value)
        CREATE TABLE temp.t1(id INTEGER, c2 INT)
        CREATE TRIGGER temp.note BEFORE INSERT ON t1 BEGIN INSERT INTO log VALUES (new.c2); END
        INSERT INTO t1 VALUES (1, 2)
        ALTER TABLE t1 RENAME COLUMN c2 TO c3"""),
    Example("an automatic index in a subquery", """:memory:
        CREATE TABLE t1(c2 INT, c3 INT)
        INSERT INTO t1 WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 20)
            SELECT 1, 1 FROM s
        ANALYZE
        UPDATE t1 SET c3 = (SELECT count(*) FROM t1 AS o WHERE o.c2 = t1.c3), c2 = 0"""),
    Example("order of an index scan", """:memory:
        CREATE TABLE t1(id INTEGER PRIMARY KEY, c2 INT, c3 INT, c4 INT UNIQUE)
        CREATE INDEX i5 ON t1(c3, c2)
        INSERT INTO t1(id, c2, c3) VALUES (1, 4, 1), (2, 3, 1), (3, 2, 1), (4, 1, 1)
        ANALYZE
        UPDATE OR IGNORE t1¤ SET c4 = 1 WHERE c3 IN (1, 2, 3)"""),
    Example("order of an index scan without a hint", """:memory:
        CREATE TABLE t1(id INT PRIMARY KEY, c2 INT, c3 INT, c4 INT UNIQUE) WITHOUT ROWID
        CREATE INDEX i5 ON t1(c3)
        CREATE INDEX i6 ON t1(c2)
        INSERT INTO t1 WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 50)
            SELECT n, 50 - n, 1, NULL FROM s
        ANALYZE
        UPDATE OR IGNORE t1 SET c4 = 1 WHERE c3 = 1 AND c2 BETWEEN 1 AND 3"""),
]
