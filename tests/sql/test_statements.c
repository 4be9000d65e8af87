/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_statements.c: what people rely on in SQL, a claim each. That answers are right in general is
 * what check_slt is for, over two million statements of others.
 */
#include <stdio.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

START_TEST(a_table_keeps_rows_by_their_numbers)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)");
    DO("INSERT INTO t(name) VALUES('one'), ('two'); INSERT INTO t VALUES(7, 'seven')");
    GIVES("SELECT * FROM t", "1|one;2|two;7|seven");
    GIVES("INSERT INTO t(name) VALUES('next') RETURNING id, rowid", "8|8");
    ck_assert_int_eq(sdb_sql_last_rowid(sql), 8);
    DO("DELETE FROM t WHERE id = 8");
    GIVES("INSERT INTO t(name) VALUES('again') RETURNING id", "8");
    GIVES("SELECT name FROM t WHERE id = '7' OR id = 2.0", "two;seven");
}
END_TEST

START_TEST(rules_are_kept)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT NOT NULL UNIQUE, "
       "c INT CHECK(c > 0) DEFAULT 5)");
    DO("INSERT INTO t(b) VALUES('x')");
    GIVES("INSERT INTO t(b) VALUES('x')", "SDB_CONSTRAINT: UNIQUE constraint failed: t.b");
    GIVES("INSERT INTO t(b) VALUES(NULL)", "SDB_CONSTRAINT: NOT NULL constraint failed: t.b");
    GIVES("INSERT INTO t(b, c) VALUES('y', 0)", "SDB_CONSTRAINT: CHECK constraint failed: c > 0");
    GIVES("INSERT INTO t(a, b) VALUES(1, 'z')", "SDB_CONSTRAINT: UNIQUE constraint failed: t.a");
    GIVES("INSERT INTO t(b) VALUES('p'), ('x'), ('q')",
          "SDB_CONSTRAINT: UNIQUE constraint failed: t.b");
    GIVES("SELECT *, changes() FROM t", "1|x|5|0"); /* nor is the first of the three there */
    GIVES("INSERT OR FAIL INTO t(b) VALUES('p'), ('x'), ('q')",
          "SDB_CONSTRAINT: UNIQUE constraint failed: t.b");
    GIVES("SELECT b, changes() FROM t WHERE b <> 'x'; DELETE FROM t WHERE b = 'p'", "p|1");
    DO("INSERT OR IGNORE INTO t(b) VALUES('p'), ('x'), ('q')");
    DO("REPLACE INTO t(a, b, c) VALUES(9, 'x', 1)");
    GIVES("SELECT * FROM t ORDER BY a", "2|p|5;3|q|5;9|x|1");
    GIVES("CREATE TABLE d(a TEXT NOT NULL DEFAULT 7); INSERT OR REPLACE INTO d VALUES(NULL);"
          "SELECT typeof(a) FROM d", "text");
    DO("INSERT INTO t(b, c) VALUES('x', 7) ON CONFLICT(b) DO UPDATE SET c = c + excluded.c");
    GIVES("SELECT c FROM t WHERE b = 'x'", "8");
}
END_TEST

START_TEST(keys_of_several_columns_are_unique_together)
{
    DO("CREATE TABLE t(a, b, c, UNIQUE(a, b)); INSERT INTO t VALUES(1, 1, 0), (1, 2, 0), (2, 1, "
       "0)");
    GIVES("INSERT INTO t VALUES(1, 2, 5)", "SDB_CONSTRAINT: UNIQUE constraint failed: t.a, t.b");
    DO("INSERT INTO t VALUES(1, NULL, 0), (1, NULL, 0)"); /* nothing equals nothing */
    DO("CREATE TABLE w(a, b, c, PRIMARY KEY(b, a)) WITHOUT ROWID; INSERT INTO w VALUES(1, 2, 3), "
       "(2, 1, 4)");
    GIVES("INSERT INTO w VALUES(1, 2, 5)", "SDB_CONSTRAINT: UNIQUE constraint failed: w.b, w.a");
    GIVES("UPDATE w SET a = a + 1 RETURNING a, b", "3|1;2|2");
}
END_TEST

START_TEST(an_index_changes_no_answer)
{
    static const char *const questions[] = {
        "SELECT b FROM t WHERE a = 5 ORDER BY b", "SELECT b FROM t WHERE a > 7 ORDER BY b",
        "SELECT count(*) FROM t WHERE a <= 3", "SELECT b FROM t WHERE a IS NULL ORDER BY b",
        "SELECT count(*) FROM t WHERE a = '5'", "SELECT count(*) FROM t WHERE a BETWEEN 2 AND 4.5",
        "SELECT count(*) FROM t x JOIN t y ON x.a = y.a", "SELECT count(*) FROM t WHERE a < 'x'",
        "SELECT b FROM t WHERE a = 5 AND c > 3 ORDER BY b",
    };
    char before[9][2000];

    DO("CREATE TABLE t(a, b, c INT)");
    DO("WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 200)"
       "INSERT INTO t SELECT CASE i % 13 WHEN 12 THEN NULL WHEN 11 THEN 'x' ELSE i % 13 / 1.0 END,"
       "i, i % 7 FROM n");
    for (size_t i = 0; i < 9; i++)
        (void)snprintf(before[i], sizeof before[i], "%s", sql_rows(sql, questions[i]));
    DO("CREATE INDEX one ON t(a DESC, c)");
    for (size_t i = 0; i < 9; i++) GIVES(questions[i], before[i]);
    DO("DROP INDEX one; CREATE INDEX two ON t(a, c DESC)");
    for (size_t i = 0; i < 9; i++) GIVES(questions[i], before[i]);
    GIVES("CREATE UNIQUE INDEX three ON t(c)", "SDB_CONSTRAINT: UNIQUE constraint failed: t.c");
    GIVES("SELECT count(*) FROM sqlite_schema WHERE name = 'three'", "0");
}
END_TEST

START_TEST(queries_within_queries_see_the_row_outside)
{
    DO("CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 10), (2, 20), (2, 25), (3, NULL)");
    GIVES("SELECT DISTINCT a, (SELECT max(b) FROM t u WHERE u.a = t.a) FROM t", "1|10;2|25;3|NULL");
    GIVES("SELECT a FROM t WHERE EXISTS (SELECT 1 FROM t u WHERE u.a = t.a AND u.b > t.b)", "2");
    GIVES("SELECT a FROM t WHERE b IN (SELECT b FROM t)", "1;2;2");
    GIVES("SELECT a FROM t WHERE b NOT IN (SELECT b FROM t WHERE b > 10)", "1");
    GIVES("SELECT a FROM t WHERE b NOT IN (SELECT b FROM t WHERE a > 2)", ""); /* who knows? */
    GIVES("SELECT (SELECT (SELECT t.a + u.a)) FROM t, (SELECT 1 AS a) u WHERE t.b = 10", "2");
}
END_TEST

START_TEST(joins_keep_what_has_no_partner_if_asked)
{
    DO("CREATE TABLE l(a, b); CREATE TABLE r(a, c)");
    DO("INSERT INTO l VALUES(1, 'x'), (2, 'y'), (NULL, 'z'); INSERT INTO r VALUES(2, 'p'), (2, "
       "'q')");
    GIVES("SELECT l.a, b, c FROM l LEFT JOIN r ON l.a = r.a ORDER BY b, c",
          "1|x|NULL;2|y|p;2|y|q;NULL|z|NULL");
    GIVES("SELECT b FROM l LEFT JOIN r USING(a) WHERE c IS NULL", "x;z");
    GIVES("SELECT * FROM l NATURAL JOIN r", "2|y|p;2|y|q");
}
END_TEST

START_TEST(either_side_may_be_kept)
{
    DO("CREATE TABLE a(k, x); CREATE TABLE b(k, y); INSERT INTO a VALUES(1, 'a1'), (2, 'a2'), "
       "(3, 'a3'); INSERT INTO b VALUES(2, 'b2'), (3, 'b3'), (4, 'b4'), (3, 'b33')");
    GIVES("SELECT * FROM a RIGHT JOIN b USING(k)", "2|a2|b2;3|a3|b3;3|a3|b33;4|NULL|b4");
    GIVES("SELECT k, x, y FROM a FULL JOIN b USING(k) WHERE x IS NULL OR y IS NULL",
          "1|a1|NULL;4|NULL|b4");
    GIVES("SELECT a.k, y FROM a FULL JOIN b ON a.k = b.k AND y = 'b2' LEFT JOIN a c ON c.k = b.k "
          "WHERE c.k = 3", "NULL|b3;NULL|b33"); /* ON says what goes together, not what is kept */
    GIVES("SELECT count(*) FROM a WHERE 1 < (SELECT count(*) FROM (SELECT 5 k) v FULL JOIN b "
          "ON b.k = a.k)", "3"); /* joined anew for each row outside */
}
END_TEST

START_TEST(groups_come_in_the_order_of_their_keys)
{
    DO("CREATE TABLE t(a, b); INSERT INTO t VALUES('b', 3), ('a', 1), ('b', 9), ('a', 2), (NULL, "
       "7)");
    GIVES("SELECT a, count(*), sum(b), avg(b), group_concat(b) FROM t GROUP BY a",
          "NULL|1|7|7.0|7;a|2|3|1.5|1,2;b|2|12|6.0|3,9");
    GIVES("SELECT a FROM t GROUP BY a HAVING count(*) > 1 ORDER BY sum(b) DESC", "b;a");
    GIVES("SELECT a, max(b) FROM t", "b|9"); /* a is of the row that has the highest */
    GIVES("SELECT count(*), sum(b), max(b) FROM t WHERE b > 100", "0|NULL|NULL");
}
END_TEST

START_TEST(mistakes_are_told_with_their_place)
{
    GIVES("SELECT 1 +", "SDB_INVALID: line 1, column 11: incomplete input");
    GIVES("SELECT a\nFROM nowhere", "SDB_INVALID: line 2, column 6: no such table: nowhere");
    GIVES("SELECT nope()", "SDB_INVALID: line 1, column 8: no such function: nope");
    GIVES("SELECT 'open", "SDB_INVALID: line 1, column 8: unrecognized token: \"'open\"");
    ck_assert_uint_eq(sdb_sql_wrong_at(sql), 7);
    ck_assert(sdb_sql_is_whole("SELECT ';' /* ; */;", 19));
    ck_assert(!sdb_sql_is_whole("SELECT ';'", 10));
    ck_assert(!sdb_sql_is_whole("CREATE TRIGGER t INSERT ON u BEGIN SELECT 1;", 44));
}
END_TEST

START_TEST(a_prepared_statement_follows_the_schema)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t WHERE a >= :least", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_uint_eq(sdb_stmt_param(stmt, ":least"), 1);
    OK(sdb_stmt_bind_int(stmt, 1, 0));
    IS(sdb_stmt_bind_int(stmt, 2, 0), SDB_INVALID);
    OK(sdb_stmt_step(stmt));
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 1);
    IS(sdb_stmt_bind_int(stmt, 1, 5), SDB_INVALID); /* it is running */
    IS(sdb_stmt_step(stmt), SDB_END);
    DO("DROP TABLE t; CREATE TABLE t(x, a, y); INSERT INTO t VALUES('p', 3, 'q')");
    OK(sdb_stmt_step(stmt));
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 3);
    ck_assert(kv_is(sdb_stmt_text(stmt, 2), "q"));
    sdb_stmt_reset(stmt);
    DO("DROP TABLE t");
    for (int i = 0; i < 2; i++) SAYS(sdb_stmt_step(stmt), SDB_INVALID, "no such table");
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(7)");
    OK(sdb_stmt_step(stmt));
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(triggers_do_their_part_with_the_statement)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE TABLE log(what)");
    DO("CREATE TRIGGER i AFTER INSERT ON t WHEN new.b > 1 BEGIN INSERT INTO log VALUES(new.a); "
       "END");
    DO("CREATE TRIGGER d BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, 'stays') WHERE old.b = 3; "
       "END");
    DO("INSERT INTO t(b) VALUES(1), (2), (3)");
    GIVES("SELECT what FROM log", "2;3");
    GIVES("DELETE FROM t", "SDB_CONSTRAINT: stays");
    GIVES("SELECT count(*) FROM t", "3");
    DO("DELETE FROM t WHERE b < 3");
    ck_assert_int_eq(sdb_sql_changes(sql), 2);
}
END_TEST

START_TEST(explaining_does_nothing_else)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b, c); CREATE INDEX i ON t(b, c); "
       "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
       "INSERT INTO t SELECT i, i, i FROM n");
    GIVES("EXPLAIN QUERY PLAN SELECT * FROM t AS x, t WHERE x.b = 5 AND x.c > 7 AND t.a = x.c "
          "ORDER BY x.c + 1",
          "1|0|0|SEARCH x USING INDEX i (b=? AND c>?);"
          "2|0|0|SEARCH t USING INTEGER PRIMARY KEY (rowid=?);3|0|0|SORT FOR ORDER BY");
    GIVES("EXPLAIN DELETE FROM t", "1|0|0|SCAN t");
    DO("EXPLAIN DROP TABLE t");
    GIVES("SELECT count(*) FROM t", "1000");
}
END_TEST

START_TEST(one_recursion_leaves_alone_what_is_kept_of_another)
{
    DO("CREATE TABLE two(a); INSERT INTO two VALUES (1), (2)");
    GIVES("WITH w(a) AS (SELECT 1 UNION ALL SELECT a + 1 FROM w WHERE a < 1), "
          "v(b) AS (SELECT 1 UNION ALL SELECT b + 1 FROM v WHERE b < 2) "
          "SELECT two.a, w.a, (SELECT count(*) FROM v WHERE b = w.a) FROM two "
          "FULL JOIN w USING (a)", "1|1|1;2|NULL|0");
    GIVES("WITH w(a) AS (SELECT 5 UNION ALL SELECT a FROM w WHERE 0), "
          "v(b, n) AS (SELECT '7', 0 UNION ALL SELECT b, n + 1 FROM v WHERE n < 2) "
          "SELECT min(b) FROM w FULL JOIN two ON w.a = two.a JOIN v ON coalesce(n = w.a - 5, 0) "
          "GROUP BY w.a", "7");
}
END_TEST

START_TEST(recursion_goes_as_far_as_it_is_read)
{
    DO("CREATE TABLE f(id INTEGER PRIMARY KEY, up, name); "
       "INSERT INTO f VALUES(0, NULL, '.'), (1, 0, 'usr'), (2, 1, 'lib'), (3, 1, 'bin'), "
       "(4, 0, 'etc')");
    GIVES("WITH p(id, path) AS (SELECT id, name FROM f WHERE up IS NULL UNION ALL "
          "SELECT f.id, path || '/' || name FROM f, p WHERE up = p.id) "
          "SELECT path FROM p ORDER BY 1",
          ".;./etc;./usr;./usr/bin;./usr/lib");
    GIVES("WITH p(id, path, depth) AS (SELECT id, name, 0 FROM f WHERE up IS NULL UNION ALL "
          "SELECT f.id, name, depth + 1 FROM f, p WHERE up = p.id ORDER BY 3 DESC, 2) "
          "SELECT path FROM p", ".;etc;usr;bin;lib");
    GIVES("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3 OFFSET 2) "
          "SELECT * FROM n", "3;4;5");
}
END_TEST

START_TEST(rows_are_compared_as_a_whole)
{
    GIVES("SELECT (1, 2) = (SELECT * FROM nowhere a LEFT JOIN nowhere b)",
          "SDB_INVALID: line 1, column 32: no such table: nowhere");
    DO("CREATE TABLE t(a, b, c); INSERT INTO t VALUES(1, 2, 3), (1, 3, 1)");
    GIVES("SELECT c FROM t WHERE (a, b) > (1, 2)", "1");
    GIVES("SELECT c FROM t WHERE (a, b) = (SELECT 1, max(b) FROM t)", "1");
    GIVES("SELECT (SELECT 1, 2) < (SELECT 1, 3)", "1");
    DO("UPDATE t SET (b, c) = (SELECT a, 9) WHERE c = 1");
    GIVES("SELECT * FROM t ORDER BY c", "1|2|3;1|1|9");
    GIVES("UPDATE t SET (a, b, c) = (SELECT 1, 2)",
          "SDB_INVALID: line 1, column 26: sub-select returns 2 columns - expected 3");
}
END_TEST

/* The rows come in the worst order: each is before all that there were. Ties stay as they came. */
START_TEST(the_first_of_many_are_those_of_all)
{
    char wanted[9000], text[120];

    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b); WITH n(i) AS (VALUES(1) UNION ALL "
       "SELECT i + 1 FROM n WHERE i < 20000) INSERT INTO t SELECT i, (20000 - i) / 3 FROM n");
    for (unsigned most = 1; most < 1000; most = most * 3 + 1) {
        size_t size = 0;

        for (unsigned i = 2; i < most + 2; i++)
            size += (size_t)snprintf(wanted + size, sizeof wanted - size, ";%u",
                                     19998 - i / 3 * 3 + i % 3);
        (void)snprintf(text, sizeof text, "SELECT a FROM t ORDER BY b LIMIT %u OFFSET 2", most);
        GIVES(text, wanted + 1);
    }
}
END_TEST

START_TEST(more_than_its_memory_is_an_error)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;

    sdb_sql_close(sql);
    options.memory_bytes = 100000;
    OK(sdb_sql_open(db, &options, &sql));
    ck_assert(strstr(sql_rows(sql, "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL "
                                   "SELECT i + 1 FROM n) SELECT group_concat(i) FROM n"),
                     "SDB_LIMIT: the statement needs more"));
    GIVES("SELECT 1", "1");
}
END_TEST

START_TEST(more_than_its_time_is_an_error)
{
    sdb_sql_options how = SDB_SQL_OPTIONS_INIT;

    DO("CREATE TABLE t(a); WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n)"
       "INSERT INTO t SELECT i FROM n LIMIT 999");
    sdb_sql_close(sql);
    how.time_ms = 20;
    OK(sdb_sql_open(db, &how, &sql));
    GIVES("SELECT count(*) FROM t a, t b, t c, t d",
          "SDB_TIMEOUT: interrupted; the statement exceeded its time limit");
    GIVES("SELECT count(*) FROM t", "999");
}
END_TEST

START_TEST(indexes_of_expressions_find_what_they_say)
{
    static const char *const questions[] = {
        "SELECT id FROM t WHERE lower(a) = 'n7' ORDER BY id",
        "SELECT count(*) FROM t WHERE lower(a) > 'n5' AND lower(a) < 'n7'",
        "SELECT id FROM t WHERE d ->> 'k' = 3 ORDER BY id", "SELECT id FROM t WHERE b + 1 = 12",
        "SELECT count(*) FROM t x JOIN t y ON x.b + 1 = y.b + 1 WHERE x.id < 9",
        "SELECT id FROM t WHERE CAST(b AS TEXT) = 12",
    };
    char before[6][2000];

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, d)");
    DO("INSERT INTO t SELECT value, iif(value % 9, 'N' || value % 10, NULL), value, "
       "json_object('k', value % 7) FROM generate_series(1, 300)");
    for (size_t i = 0; i < 6; i++)
        (void)snprintf(before[i], sizeof before[i], "%s", sql_rows(sql, questions[i]));
    DO("CREATE INDEX l ON t(lower(a), id); CREATE INDEX j ON t(d ->> 'k');"
       "CREATE INDEX c ON t(CAST(b AS TEXT));"
       "CREATE UNIQUE INDEX p ON t((b + 1) DESC)");
    for (size_t i = 0; i < 6; i++) GIVES(questions[i], before[i]);
    GIVES("EXPLAIN SELECT * FROM t WHERE b + 1 = 3",
          "1|0|0|SEARCH t USING INDEX p (<expr>=?)");
    DO("UPDATE t SET a = 'n7' WHERE id = 3; DELETE FROM t WHERE id = 7");
    GIVES("SELECT min(id) FROM t WHERE lower(a) = 'n7'", "3");
    GIVES("INSERT INTO t(b) VALUES(300)", "SDB_CONSTRAINT: UNIQUE constraint failed: index 'p'");
    GIVES("PRAGMA integrity_check", "ok");
    DO("INSERT INTO t(id, a) VALUES(999, 'new') ON CONFLICT((b + 1)) DO NOTHING;"
       "INSERT INTO t(b) VALUES(300) ON CONFLICT((b + 1)) DO UPDATE SET a = 'found'");
    GIVES("SELECT a FROM t WHERE b = 300", "found");
    GIVES("CREATE INDEX r ON t(f)",
          "SDB_INVALID: line 1, column 21: no such column: f");
    GIVES("CREATE INDEX r ON t(random())",
          "SDB_INVALID: non-deterministic functions prohibited in index expressions; index \"r\" "
          "calls one");
    GIVES("CREATE INDEX r ON t(datetime('now', a))",
          "SDB_INVALID: non-deterministic use of datetime() in an index; index \"r\" must not "
          "depend on the current time");
    GIVES("ALTER TABLE t DROP COLUMN d",
          "SDB_INVALID: index \"j\" uses the name \"d\"; drop it first and recreate it afterwards");
}
END_TEST

#define PLAN(query, wanted) GIVES("EXPLAIN " query, "1|0|0|" wanted)

START_TEST(partial_indexes_serve_queries_that_say_what_they_do)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, done);"
       "INSERT INTO t SELECT value, value % 50, iif(value % 3, value, NULL), value % 20 > 0 "
       "FROM generate_series(1, 2000); CREATE INDEX open ON t(a) WHERE done = 0;"
       "CREATE INDEX known ON t(b) WHERE b IS NOT NULL;"
       "CREATE UNIQUE INDEX two ON t(a, b) WHERE done = 0 AND b > 5");
    PLAN("SELECT * FROM t WHERE a = 20 AND done = 0", "SEARCH t USING INDEX open (a=?)");
    PLAN("SELECT * FROM t WHERE done = 0", "SCAN t USING INDEX open");
    PLAN("SELECT * FROM t WHERE b = 7", "SEARCH t USING INDEX known (b=?)");
    PLAN("SELECT * FROM t WHERE b > 7 AND b < 9", "SEARCH t USING INDEX known (b>? AND b<?)");
    PLAN("SELECT * FROM t WHERE a = 20 AND b > 5 AND done = 0 AND b = a",
         "SEARCH t USING INDEX two (a=? AND b>?)");
    PLAN("SELECT * FROM t WHERE a = 20", "SCAN t");
    PLAN("SELECT * FROM t WHERE a = 20 AND done = 1", "SCAN t");
    PLAN("SELECT * FROM t WHERE a = 20 AND (done = 0 OR id * 2 = 2)", "SCAN t");
    PLAN("SELECT * FROM t WHERE b IS 7", "SCAN t");
    GIVES("SELECT count(*), sum(id) FROM t WHERE done = 0; SELECT count(*), sum(id) FROM t WHERE "
          "done = 0 AND a = 40; SELECT id FROM t WHERE b = 7; SELECT count(*) FROM t WHERE b > 7",
          "100|101000;20|19800;7;1329");
    GIVES("SELECT count(*), count(y.id) FROM t x LEFT JOIN t y ON y.a = x.id AND y.done = 0",
          "2076|80");
    DO("UPDATE t SET done = 1 WHERE done = 0 AND a = 40");
    GIVES("SELECT count(*) FROM t WHERE done = 0; PRAGMA integrity_check", "80;ok");
}
END_TEST

START_TEST(a_join_within_an_expression_may_hash_what_the_row_outside_says)
{
    DO("CREATE TABLE s(id INTEGER PRIMARY KEY, v); INSERT INTO s VALUES(1, 10), (2, 20), (3, 30);"
       "CREATE TABLE big(k); INSERT INTO big SELECT value % 2 + 1 FROM generate_series(1, 9)");
    GIVES("SELECT z.id, (SELECT count(*) FROM big b JOIN s ON s.id = b.k + z.id) FROM s z",
          "1|9;2|4;3|0");
    GIVES("SELECT z.id FROM s z WHERE EXISTS(SELECT 1 FROM big b, s WHERE s.v = 10 * (b.k + z.id))",
          "1;2");
    GIVES("DROP TABLE IF EXISTS nowhere.t; SELECT sqlite_version() >= '3.40'", "1");
}
END_TEST

START_TEST(a_view_is_changed_by_what_its_triggers_do)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a); CREATE TABLE log(what);"
       "CREATE VIEW v AS SELECT id, a || '!' AS loud FROM t;"
       "INSERT INTO t VALUES(1, 'x'), (2, 'y')");
    GIVES("INSERT INTO v VALUES(3, 'z!')",
          "SDB_INVALID: line 1, column 13: cannot modify v because it is a view");
    DO("CREATE TRIGGER i INSTEAD OF INSERT ON v BEGIN INSERT INTO t VALUES(new.id, "
       "rtrim(new.loud, '!')); END;"
       "CREATE TRIGGER u INSTEAD OF UPDATE ON v BEGIN UPDATE t SET a = new.loud WHERE id = old.id; "
       "INSERT INTO log VALUES(old.loud || ' ' || new.loud); END;"
       "CREATE TRIGGER d INSTEAD OF DELETE ON v WHEN old.id > 1 BEGIN DELETE FROM t "
       "WHERE id = old.id; END");
    DO("INSERT INTO v(loud, id) SELECT 'n' || value || '!!', value FROM generate_series(3, 4)");
    GIVES("UPDATE v SET loud = upper(loud) WHERE id < 3 RETURNING id, loud", "1|X!;2|Y!");
    DO("DELETE FROM v WHERE id IN (1, 2)");
    GIVES("SELECT * FROM v", "1|X!!;3|n3!;4|n4!");
    GIVES("SELECT * FROM log; SELECT changes()", "x! X!;y! Y!;0");
    GIVES("CREATE TRIGGER x BEFORE INSERT ON v BEGIN SELECT 1; END",
          "SDB_INVALID: cannot create BEFORE trigger on view: v");
    DO("DROP VIEW v; DROP TABLE t");
    GIVES("SELECT name FROM sqlite_schema", "log");
}
END_TEST

START_TEST(a_strict_table_has_types_that_mean_something)
{
    DO("CREATE TABLE t(id UUID PRIMARY KEY DEFAULT (uuid()), done BOOLEAN, day DATE, at TIMESTAMP)"
       " STRICT");
    DO("INSERT INTO t VALUES('0189AB00-ffff-7ABC-8def-001122334455', TRUE, '2024-02-29', "
       "'2026-12-23T07:30'), (x'000102030405060708090a0b0c0d0e0f', '0', NULL, "
       "'2026-12-23 07:30:59.125')");
    GIVES("SELECT * FROM t ORDER BY id DESC", "0189ab00-ffff-7abc-8def-001122334455|1|2024-02-29|"
          "2026-12-23 07:30:00;00010203-0405-0607-0809-0a0b0c0d0e0f|0|NULL|"
          "2026-12-23 07:30:59.125");
    GIVES("SELECT count(*) FROM t WHERE id = '0189ab00-ffff-7abc-8def-001122334455' AND done AND "
          "at > '2026-12-23 07:29' AND date(day, '+1 day') = '2024-03-01'", "1");
    DO("CREATE TABLE made(id UUID DEFAULT (uuid7()), a INT) STRICT;"
       "INSERT INTO made(a) SELECT value FROM generate_series(1, 300)");
    GIVES("SELECT count(DISTINCT id), min(length(id)), sum(a = place) FROM "
          "(SELECT id, a, row_number() OVER (ORDER BY id) AS place FROM made)", "300|36|300");
    GIVES("SELECT uuid() <> uuid(), substr(uuid(), 15, 1)", "1|4");
    for (int i = 0; i < 12; i++) {
        static const char *const wrong[] = {
            "done) VALUES(2", "done) VALUES('x'", "day) VALUES('2023-02-29'",
            "day) VALUES('2023-1-1'",
            "day) VALUES(5", "at) VALUES('2023-01-01Z'", "at) VALUES('2023-01-01 24:00'",
            "at) VALUES('2023-01-01 20:00:0'", "at) VALUES('2023-01-01 20:00:00.'",
            "id) VALUES('0189ab00ffff-7abc-8def-0011223344556'", "id) VALUES(x'01'",
            "at) VALUES('2023-01-01 20:00:00+2'"};
        char text[200];

        (void)snprintf(text, sizeof text, "INSERT INTO t(%s)", wrong[i]);
        ck_assert_msg(strstr(sql_rows(sql, text), "SDB_CONSTRAINT: cannot store"), "%s", text);
    }
}
END_TEST

START_TEST(decimals_are_exact_and_ordered_as_numbers)
{
    DO("CREATE TABLE t(price DECIMAL(10, 2) UNIQUE, any DECIMAL) STRICT;"
       "INSERT INTO t VALUES(10, '1e3'), ('9.5', '.05'), (-3, 1), (NULL, NULL), ('100.0', 0.1)");
    GIVES("SELECT price, any FROM t ORDER BY price",
          "NULL|NULL;-3.00|1;9.50|0.05;10.00|1000;100.00|0.1");
    GIVES("SELECT price FROM t WHERE price > 9.5 ORDER BY price DESC", "100.00;10.00");
    GIVES("SELECT count(*), max(price) FROM t WHERE price = 10 OR any + 0 < 1", "3|100.00");
    GIVES("SELECT decimal_sum(any), decimal_mul(max(any), '0.10'), decimal_cmp('1.50', 1.5) FROM t",
          "1001.15|100.00|0");
    GIVES("INSERT INTO t(price) VALUES('10.0')",
          "SDB_CONSTRAINT: UNIQUE constraint failed: t.price");
    GIVES("INSERT INTO t(price) VALUES(1.005)",
          "SDB_CONSTRAINT: cannot store '1.005' in DECIMAL(10, 2) column t.price");
    GIVES("INSERT INTO t(price) VALUES(123456789)",
          "SDB_CONSTRAINT: cannot store '123456789' in DECIMAL(10, 2) column t.price");
    GIVES("SELECT '10' > '9', '10' > '9' COLLATE decimal", "0|1");
}
END_TEST

START_TEST(a_strict_table_keeps_any_value_as_it_is)
{
    DO("CREATE TABLE t(a ANY, b INT) STRICT;"
       "INSERT INTO t VALUES('0012', 1), (1.0, 2), (x'00', 3)");
    GIVES("SELECT typeof(a), a FROM t WHERE b < 3", "text|0012;real|1.0");
    GIVES("INSERT INTO t VALUES(1, 'x')",
          "SDB_CONSTRAINT: cannot store TEXT value in INT column t.b");
}
END_TEST

START_TEST(a_statement_says_what_it_was_given)
{
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a VARCHAR(20), b)");
    OK(sdb_stmt_prepare(sql, "SELECT a, b, a || 'x' /* ? */ FROM t WHERE a = ?3 OR b IN (?, :id, "
                        "'?', @id, :id); SELECT 2", SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_uint_eq(sdb_stmt_params(stmt), 6);
    ck_assert_uint_eq(sdb_stmt_param(stmt, ":id"), 5);
    ck_assert_str_eq(sdb_stmt_param_name(stmt, 6), "@id");
    ck_assert_ptr_null(sdb_stmt_param_name(stmt, 4));
    ck_assert_str_eq(sdb_stmt_declared(stmt, 0), "VARCHAR(20)");
    ck_assert_ptr_null(sdb_stmt_declared(stmt, 2));
    OK(sdb_stmt_bind_text(stmt, 3, "it's", 4));
    OK(sdb_stmt_bind_blob(stmt, 4, "\x01\xff", 2));
    OK(sdb_stmt_bind_real(stmt, 5, 0.5));
    ck_assert_str_eq(sdb_stmt_show(stmt).data,
                     "SELECT a, b, a || 'x' /* ? */ FROM t WHERE a = 'it''s' OR b IN (X'01FF', "
                     "0.5, '?', NULL, 0.5);");
    sdb_stmt_free(stmt);
}
END_TEST

/* Many rows refer to few: what was found for one is given for the next ones, too. */
START_TEST(joins_by_keys_that_repeat_see_each_row_as_it_is)
{
    DO("CREATE TABLE kind(id INTEGER PRIMARY KEY, n, name UNIQUE)");
    DO("INSERT INTO kind SELECT value, 1, 'k' || value FROM generate_series(1, 40000)");
    DO("CREATE TABLE item(id INTEGER PRIMARY KEY, kind, name)");
    DO("INSERT INTO item SELECT value, value % 5, 'k' || (value % 5) "
       "FROM generate_series(0, 4999)");
    GIVES("EXPLAIN QUERY PLAN SELECT k.n FROM item i JOIN kind k ON k.id = i.kind",
          "1|0|0|SCAN i;2|0|0|SEARCH k USING INTEGER PRIMARY KEY (rowid=?)");
    GIVES("SELECT count(*), sum(n), max(k.name) FROM item i JOIN kind k ON k.id = i.kind",
          "4000|4000|k4");
    GIVES("SELECT count(*), sum(k.id) FROM item i JOIN kind k ON k.name = i.name", "4000|10000");
    GIVES("SELECT count(*), sum(k.id), count(k.name) FROM item i LEFT JOIN kind k ON k.id = i.kind "
          "AND k.id > 1", "5000|9000|3000");
    GIVES("SELECT i.id, k.name FROM item i LEFT JOIN kind k ON k.id = i.kind ORDER BY i.id "
          "LIMIT 3 OFFSET 4994", "4994|k4;4995|NULL;4996|k1");
    /* what changes between two firings of one statement is seen by the second */
    DO("CREATE TABLE fire(a); CREATE TABLE log(sum)");
    DO("CREATE TRIGGER r AFTER INSERT ON fire BEGIN"
       "  INSERT INTO log SELECT sum(n) FROM item i JOIN kind k ON k.id = i.kind;"
       "  UPDATE kind SET n = n + 1;"
       "END");
    GIVES("INSERT INTO fire VALUES(1), (2), (3); SELECT * FROM log", "4000;8000;12000");
}
END_TEST

/* ROLLUP gives what several GROUP BYs would. */
START_TEST(groups_are_rolled_up)
{
    DO("CREATE TABLE sale(region, kind COLLATE NOCASE, n INT); INSERT INTO sale VALUES"
       "('n', 'a', 1), ('n', 'b', 2), ('s', 'A', 4), ('s', NULL, 8), ('n', 'A', 16)");
    GIVES("SELECT region, kind, sum(n), count(kind), GROUPING(region), GROUPING(kind) FROM sale "
          "GROUP BY ROLLUP(region, kind)",
          "NULL|NULL|31|4|1|1;n|NULL|19|3|0|1;n|a|17|2|0|0;n|b|2|1|0|0;s|NULL|8|0|0|0;"
          "s|NULL|12|1|0|1;s|A|4|1|0|0");
    GIVES("SELECT region || '!', sum(n) FROM sale GROUP BY kind IS NULL, ROLLUP(region || '!') "
          "HAVING GROUPING(region || '!') OR sum(n) < 10 ORDER BY 2, 1",
          "s!|4;NULL|8;s!|8;NULL|23");
    GIVES("SELECT region, (SELECT max(n) FROM sale i WHERE i.region = o.region), "
          "rank() OVER (ORDER BY sum(n)) FROM sale o GROUP BY ROLLUP(1) ORDER BY 3",
          "s|8|1;n|16|2;NULL|NULL|3");
    GIVES("SELECT GROUPING(region) FROM sale GROUP BY region", "0;0");
    GIVES("SELECT GROUPING(n), GROUPING(region) + 1 FROM sale GROUP BY ROLLUP(region)",
          "SDB_INVALID: line 1, column 8: an argument of GROUPING must be a GROUP BY term");
    GIVES("SELECT count(*) FROM (SELECT region, kind, n FROM sale GROUP BY ROLLUP(1, 2, 3) EXCEPT "
          "SELECT region, kind, n FROM sale)", "6");
    GIVES("SELECT region, kind, n, count(*), sum(n), group_concat(n ORDER BY n), GROUPING(kind) "
          "FROM sale WHERE n > 99 GROUP BY ROLLUP(region, kind)", "NULL|NULL|NULL|0|NULL|NULL|1");
    GIVES("SELECT region FROM sale WHERE n > 99 GROUP BY kind, ROLLUP(region)", "");
    GIVES("SELECT (SELECT count(*) FROM (SELECT 1 FROM sale WHERE n > o.n GROUP BY ROLLUP(region)))"
          " FROM sale o", "3;3;3;2;1");
}
END_TEST

/* What stands in WITH may need the row around the query that it belongs to. */
START_TEST(names_of_with_see_the_rows_around)
{
    DO("CREATE TABLE part(id INTEGER PRIMARY KEY, up, name); INSERT INTO part VALUES"
       "(1, NULL, 'a'), (2, 1, 'b'), (3, 2, 'c'), (4, 1, 'd'); CREATE TABLE log(n)");
    GIVES("SELECT name, (WITH RECURSIVE above(id, path) AS (SELECT part.up, part.name UNION ALL "
          "SELECT p.up, p.name || '/' || path FROM above JOIN part p USING (id)) "
          "SELECT max(path) FROM above WHERE id IS NULL) FROM part", "a|a;b|a/b;c|a/b/c;d|a/d");
    /* read twice, and within another query: it is made anew for each row outside */
    GIVES("SELECT id, (WITH w AS (SELECT id + part.id AS x FROM part i WHERE id < 3) SELECT "
          "sum(v.x * w.x) || ':' || (SELECT count(*) FROM w) FROM w JOIN w v ON v.x > w.x) "
          "FROM part", "1|6:2;2|12:2;3|20:2;4|30:2");
    GIVES("SELECT p.id, o.id FROM part p, part o WHERE (WITH w AS (SELECT p.id AS x) "
          "SELECT max(w.x) FROM w, w v) = o.up", "1|2;1|4;2|3");
    /* of two values, each is a query of its own */
    GIVES("SELECT id FROM part WHERE (id + 3, id + 0) = (WITH w AS (SELECT part.id AS x, "
          "count(*) AS n FROM part) SELECT w.n, v.x FROM w, w v) OR (id, up) = (WITH w AS (SELECT "
          "count(*) AS n FROM part) SELECT n, 1 FROM w)", "1;4");
    GIVES("SELECT up, (WITH w AS (SELECT part.up AS x) SELECT count(x) FROM w) FROM part "
          "GROUP BY up", "NULL|0;1|1;2|1");
    DO("CREATE TRIGGER added AFTER INSERT ON part BEGIN INSERT INTO log SELECT * FROM (WITH "
       "RECURSIVE r(n) AS (SELECT NEW.id UNION ALL SELECT n + 1 FROM r WHERE n < NEW.id + 2) "
       "SELECT n FROM r); END; INSERT INTO part(id) VALUES(10), (20)");
    GIVES("SELECT group_concat(n) FROM log", "10,11,12,20,21,22");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("statements");
    TCase *cases = tcase_create("statements");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, a_table_keeps_rows_by_their_numbers);
    tcase_add_test(cases, rules_are_kept);
    tcase_add_test(cases, keys_of_several_columns_are_unique_together);
    tcase_add_test(cases, an_index_changes_no_answer);
    tcase_add_test(cases, queries_within_queries_see_the_row_outside);
    tcase_add_test(cases, joins_keep_what_has_no_partner_if_asked);
    tcase_add_test(cases, either_side_may_be_kept);
    tcase_add_test(cases, groups_come_in_the_order_of_their_keys);
    tcase_add_test(cases, mistakes_are_told_with_their_place);
    tcase_add_test(cases, a_prepared_statement_follows_the_schema);
    tcase_add_test(cases, triggers_do_their_part_with_the_statement);
    tcase_add_test(cases, explaining_does_nothing_else);
    tcase_add_test(cases, one_recursion_leaves_alone_what_is_kept_of_another);
    tcase_add_test(cases, recursion_goes_as_far_as_it_is_read);
    tcase_add_test(cases, rows_are_compared_as_a_whole);
    tcase_add_test(cases, the_first_of_many_are_those_of_all);
    tcase_add_test(cases, more_than_its_memory_is_an_error);
    tcase_add_test(cases, more_than_its_time_is_an_error);
    tcase_add_test(cases, indexes_of_expressions_find_what_they_say);
    tcase_add_test(cases, partial_indexes_serve_queries_that_say_what_they_do);
    tcase_add_test(cases, a_join_within_an_expression_may_hash_what_the_row_outside_says);
    tcase_add_test(cases, a_view_is_changed_by_what_its_triggers_do);
    tcase_add_test(cases, a_strict_table_has_types_that_mean_something);
    tcase_add_test(cases, decimals_are_exact_and_ordered_as_numbers);
    tcase_add_test(cases, a_strict_table_keeps_any_value_as_it_is);
    tcase_add_test(cases, a_statement_says_what_it_was_given);
    tcase_add_test(cases, groups_are_rolled_up);
    tcase_add_test(cases, names_of_with_see_the_rows_around);
    tcase_add_test(cases, joins_by_keys_that_repeat_see_each_row_as_it_is);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
