# SPDX-License-Identifier: Apache-2.0
"""Generated lists of SQL to time: each built-in function of SQLite, and each kind of statement."""
import itertools
import sqlite3
from collections.abc import Callable, Iterator

ROWS = 20_000
REPEATS = 2000
# Arguments are columns of the table t. Each function gets the first list that gives it a result.
ARGUMENTS = {
    "json": ["j", "j, '$.b[1]'", "j, '$.c', i", "j, j", "s, i", "s, s"],
    "jsonb": ["b", "b, '$.b[1]'", "b, '$.c', i", "b, b", "s, i", "s, s"],
    "text": ["s", "s, 'e'", "s, 3, 5", "s, 'e', 'x'"],
    "number": ["r", "r, 2", "i, r, s", ""],
    "time": ["d", "d, d", "'%Y-%j %H', d"],
}
FAMILIES = {
    "text": "concat concat_ws glob group_concat hex instr length like lower ltrim max min "
            "octet_length quote replace rtrim soundex string_agg substr substring trim unicode "
            "unistr unistr_quote upper",
    "time": "date datetime julianday strftime time timediff unixepoch",
}
CALLS = {
    "->": "j -> '$.b'", "->>": "j ->> 'a'", "char": "char(65 + i % 26, 97)",
    "format": "format('%d %s %.2f', i, s, r)", "printf": "printf('%05d %-20s %e', i, s, r)",
    "likelihood": "likelihood(i, 0.5)", "ntile": "ntile(4)", "randomblob": "randomblob(16)",
    "substr": "substr(s, 3, 5)", "unhex": "unhex('00ff' || (10 + i % 90))",
    "zeroblob": "zeroblob(i % 50)",
}
# Parameter ?1 is the number of the repetition, and {n} too.
STATEMENTS = [
    "SELECT 1", "VALUES(?1)", "SELECT * FROM t WHERE i = ?1", "SELECT i FROM t WHERE s = ?1",
    "SELECT * FROM t WHERE i IN (?1, ?1 + 5, ?1 + 9)",
    "SELECT * FROM t WHERE i > ?1 ORDER BY i LIMIT 5", "SELECT max(i) FROM t",
    "SELECT count(*) FROM t WHERE i BETWEEN ?1 AND ?1 + 20",
    "SELECT DISTINCT i % 3 FROM t WHERE i BETWEEN ?1 AND ?1 + 20",
    "SELECT i % 3, sum(r) FROM t WHERE i BETWEEN ?1 AND ?1 + 20 GROUP BY 1",
    "SELECT s FROM t WHERE i BETWEEN ?1 AND ?1 + 20 ORDER BY r DESC",
    "SELECT rank() OVER (ORDER BY r) FROM t WHERE i BETWEEN ?1 AND ?1 + 20",
    "SELECT * FROM t AS a LEFT JOIN t AS b ON b.i = a.i + 1 WHERE a.i = ?1",
    "SELECT s FROM t WHERE i = ?1 UNION SELECT s FROM t WHERE i = ?1 + 1",
    "SELECT EXISTS(SELECT 1 FROM t WHERE i = ?1)", "SELECT * FROM v WHERE i = ?1",
    "WITH RECURSIVE n(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM n LIMIT 10) SELECT * FROM n",
    "SELECT value FROM json_each('[1, 2, 3]')", "SELECT * FROM t WHERE i = {n}",
    "SELECT name FROM sqlite_schema WHERE type = 'table' AND name = 't'",
    "INSERT INTO u VALUES(NULL, ?1)", "INSERT INTO u VALUES(NULL, {n})",
    "INSERT INTO u DEFAULT VALUES RETURNING k", "INSERT INTO u SELECT NULL, s FROM t WHERE i = ?1",
    "REPLACE INTO u VALUES(?1 % 100, 1)",
    "INSERT INTO u VALUES(?1 % 100, 1) ON CONFLICT DO UPDATE SET x = x + 1",
    "UPDATE t SET r = r + 1 WHERE i = ?1", "UPDATE t SET s = s || 'x' WHERE i = ?1",
    "UPDATE t SET r = 0 FROM v WHERE v.i = ?1 AND t.i = v.i", "DELETE FROM t WHERE i = ?1",
    "INSERT INTO u VALUES(NULL, 1); DELETE FROM u", "SAVEPOINT a; RELEASE a",
    "SAVEPOINT a; INSERT INTO u VALUES(NULL, 1); ROLLBACK TO a; RELEASE a", "COMMIT; BEGIN",
    "ROLLBACK; BEGIN IMMEDIATE", "CREATE TABLE x(a, b); DROP TABLE x",
    "CREATE TEMP TABLE x(a, b); DROP TABLE x", "CREATE TABLE IF NOT EXISTS u(a)",
    "CREATE INDEX x ON u(x); DROP INDEX x", "CREATE VIEW x AS SELECT 1; DROP VIEW x",
    "CREATE TRIGGER x AFTER INSERT ON u BEGIN SELECT 1;END; DROP TRIGGER x",
    "ALTER TABLE u ADD y; ALTER TABLE u DROP y",
    "ALTER TABLE u RENAME TO x; ALTER TABLE x RENAME TO u", "ANALYZE u", "REINDEX u",
    "COMMIT; ATTACH ':memory:' AS x; DETACH x; BEGIN", "PRAGMA user_version",
    "PRAGMA table_info(t)", "PRAGMA index_list(t)", "PRAGMA foreign_keys",
    "EXPLAIN QUERY PLAN SELECT * FROM t WHERE i = 1",
]


def create(db: sqlite3.Connection) -> None:
    db.executescript(f"""
        CREATE TABLE t(i INTEGER PRIMARY KEY, r REAL, s TEXT, d TEXT, j TEXT, b BLOB);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS})
        INSERT INTO t SELECT i, (i * 7919 % 10007) / 10007.0, 'the text of row ' || i,
            datetime(1700000000 + i * 4001, 'unixepoch'), j, jsonb(j)
        FROM (SELECT i, json_object('a', i, 'b', json_array(1, 2.5, 'x'), 'c', 'text') AS j FROM n);
        CREATE INDEX t_s ON t(s);
        CREATE VIEW v AS SELECT i, s FROM t;
        CREATE TABLE u(k INTEGER PRIMARY KEY, x);""")


def calls(name: str, kind: str) -> Iterator[str]:
    """Possible calls of a function of `PRAGMA function_list`, the most typical first."""
    family = next((key for key, names in FAMILIES.items() if name in names.split()),
                  "jsonb" if name.startswith("jsonb") else
                  "json" if name.startswith("json") else "number")
    if name in CALLS:
        forms = [CALLS[name]]
    else:
        forms = [f"{name}({arguments})"
                 for arguments in itertools.chain(ARGUMENTS[family], ARGUMENTS["number"])]
    if name.endswith(("_set", "_insert", "_replace", "_remove", "_extract")):
        del forms[0]  # without a path, these do nothing
    yield from (f"SELECT count({form}) FROM t" for form in forms if kind == "s")
    yield from (f"SELECT {form} IS NOT NULL FROM t" for form in forms if kind != "s")
    yield from (f"SELECT count(x) FROM (SELECT {form} OVER (ORDER BY i) AS x FROM t)"
                for form in forms if kind == "w")


def list_functions(db: sqlite3.Connection) -> list[str]:
    """A query for each built-in function, except those that describe the library or its state."""
    def has_result(sql: str) -> bool:
        try:
            return bool(db.execute(sql).fetchone()[0])
        except sqlite3.Error:
            return False
    create(db)
    functions = db.execute("SELECT name, min(type) FROM pragma_function_list WHERE builtin AND "
                           "name NOT GLOB 'sqlite_*' GROUP BY name ORDER BY name").fetchall()
    queries = (next(filter(has_result, calls(name, kind)), None) for name, kind in functions)
    return [sql for sql in queries if sql]


def time_function(db: sqlite3.Connection, sql: str, clock: Callable[[], float]) -> float:
    """The least time of 3 runs."""
    def run() -> float:
        start = clock()
        db.execute(sql).fetchall()
        return clock() - start
    return min(run() for _ in range(3))


def time_statement(db: sqlite3.Connection, sql: str, clock: Callable[[], float]) -> float:
    """The time of many repetitions in a transaction that is rolled back."""
    parts = sql.split("; ")
    repeats = REPEATS // 10 if len(parts) > 1 and "SAVEPOINT" not in sql else REPEATS
    runs = [(part.replace("{n}", str(n)), (n,) if "?1" in part else ())
            for n in range(1, repeats + 1) for part in parts]
    db.execute("BEGIN")
    start = clock()
    for text, parameters in runs:
        db.execute(text, parameters).fetchall()
    seconds = clock() - start
    db.execute("ROLLBACK")
    return seconds
