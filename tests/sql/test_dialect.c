/* SPDX-License-Identifier: Apache-2.0 */
/* test_dialect.c: corners of SQLite's dialect; what is expected is what SQLite 3.40 gives. */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

#define FAILS(statement) ck_assert_int_lt(sdb_sql_exec(sql, statement, NULL, NULL), SDB_OK)

START_TEST(x_is_true_asks_whether_it_is)
{
    DO("CREATE TABLE t(a, true2); INSERT INTO t VALUES(2, 1), (0, 1), (NULL, 1), "
       "('0.5x', 1)");
    GIVES("SELECT a IS TRUE, a IS NOT TRUE, a IS FALSE, a IS NOT FALSE FROM t",
          "1|0|0|1;0|1|1|0;0|1|0|1;1|0|0|1");
    GIVES("SELECT 2 IS TRUE COLLATE NOCASE, 2 IN (2 IS TRUE), 2 = TRUE",
          "1|0|0");
}
END_TEST

START_TEST(an_aggregate_is_of_the_rows_its_arguments_are_of)
{
    DO("CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 10), (2, 20), (3, 60); CREATE "
       "TABLE u(x); INSERT INTO u VALUES(7), (8)");
    GIVES("SELECT (SELECT max(a)) FROM t",
          "3");
    GIVES("SELECT (SELECT sum(x) + max(b) FROM u) FROM t",
          "75");
    GIVES("SELECT a % 2, (SELECT count(*) FROM u WHERE x > sum(t.b)) FROM t GROUP BY 1",
          "0|0;1|0");
    GIVES("SELECT a FROM t ORDER BY +1 DESC, 1.5",
          "3;2;1");
    FAILS("SELECT a FROM t ORDER BY count(*)"); /* misuse of aggregate: count() */
}
END_TEST

START_TEST(columns_beside_min_and_max_are_of_their_row)
{
    DO("CREATE TABLE t(g, a, b); INSERT INTO t VALUES(1, 5, 'x'), (1, 9, 'y'), (1, 2, "
       "'z'), (2, NULL, 'n'), (2, 3, 'm')");
    GIVES("SELECT g, max(a), b FROM t GROUP BY g",
          "1|9|y;2|3|m");
    GIVES("SELECT g, min(a), max(a), b FROM t GROUP BY g",
          "1|2|9|y;2|3|3|m");
    GIVES("SELECT g, max(a), min(a), b FROM t GROUP BY g",
          "1|9|2|z;2|3|3|m");
}
END_TEST

START_TEST(a_collation_that_is_written_counts_for_what_is_made_of_it)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES('b'), ('C'), ('a')");
    GIVES("SELECT 'abc' = 'AB' || ('C' COLLATE NOCASE), 'abc' = upper('abc' COLLATE "
          "NOCASE), 'abc' = upper('abc')",
          "1|1|0");
    GIVES("SELECT max(a COLLATE NOCASE) || '' FROM t GROUP BY a ORDER BY max(a COLLATE "
          "NOCASE) || ''",
          "a;b;C");
}
END_TEST

START_TEST(rows_of_values_are_compared_wherever_they_stand)
{
    DO("CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 2), (3, NULL)");
    GIVES("SELECT (3, 4) IN (SELECT * FROM t), (4, 4) IN (SELECT * FROM t), (NULL, 2) IN "
          "(SELECT * FROM t), (NULL, 7) NOT IN (SELECT * FROM t)",
          "NULL|0|NULL|NULL");
    GIVES("SELECT CASE (a, b) WHEN (1, 2) THEN 'one' ELSE 'other' END FROM t",
          "one;other");
    GIVES("SELECT (SELECT * FROM t LIMIT 1) = (SELECT 1, 2), (SELECT 1, 2) IN (SELECT a, "
          "b FROM t)",
          "1|1");
    GIVES("UPDATE t SET (b) = 5 WHERE a = 3; SELECT * FROM t",
          "1|2;3|5");
}
END_TEST

START_TEST(new_rows_are_seen_in_all_that_a_trigger_does)
{
    DO("CREATE TABLE b(id INTEGER PRIMARY KEY, n); CREATE TABLE t(k, d); INSERT INTO b "
       "VALUES(1, 100), (2, 200); CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO "
       "b VALUES(new.k, new.d) ON CONFLICT(id) DO UPDATE SET n = n + new.d WHERE new.d "
       "> 0; INSERT INTO b(n) SELECT (WITH c(x) AS (SELECT new.k) SELECT x FROM c) + "
       "(SELECT n FROM b ORDER BY id LIMIT 1 OFFSET new.k - 1); END");
    GIVES("INSERT INTO t VALUES(1, 50), (2, -5); SELECT * FROM b",
          "1|150;2|200;3|151;4|202");
}
END_TEST

START_TEST(a_partial_index_names_its_table_whatever_that_is_called)
{
    DO("CREATE TABLE t(a, b); CREATE INDEX i ON t(a) WHERE t.b > 0; INSERT INTO t "
       "VALUES(1, 1), (2, 0)");
    GIVES("UPDATE t AS x SET a = x.a + 10, b = 1 - b; DELETE FROM t AS y WHERE y.a = 11; "
          "SELECT * FROM t; PRAGMA integrity_check",
          "12|1;ok");
    GIVES("SELECT (1, 2) IN ((1, 2), (3, 4)), (1, NULL) IN ((1, 2)), (5, 5) IN ((1, 2))",
          "1|NULL|0");
}
END_TEST

START_TEST(a_compound_is_ordered_by_what_its_first_select_calls_so)
{
    DO("CREATE TABLE t(a, b); CREATE TABLE u(b, a); INSERT INTO t VALUES(1, 9), (2, "
       "8); INSERT INTO u VALUES(3, 1)");
    GIVES("SELECT a, b FROM t UNION ALL SELECT b, a FROM u ORDER BY t.b",
          "3|1;2|8;1|9");
    GIVES("SELECT a, b FROM t UNION ALL SELECT b, a FROM u ORDER BY a DESC",
          "3|1;2|8;1|9");
}
END_TEST

START_TEST(of_a_join_in_parentheses_each_table_has_its_columns)
{
    DO("CREATE TABLE t(a, b); CREATE TABLE u(a, c); INSERT INTO t VALUES(1, 2), (3, "
       "4); INSERT INTO u VALUES(1, 5)");
    GIVES("SELECT u.*, t.a, * FROM (t LEFT JOIN u USING(a)) JOIN (SELECT 7 AS z)",
          "1|5|1|1|2|5|7;NULL|NULL|3|3|4|NULL|7");
    GIVES("UPDATE t SET b = y FROM u RIGHT JOIN (SELECT 3 AS x, 'new' AS y) ON u.a = x "
          "WHERE t.a = x; SELECT * FROM t",
          "1|2;3|new");
}
END_TEST

START_TEST(columns_may_be_computed_of_others)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, c TEXT AS (b * 2) UNIQUE, b INT "
       "GENERATED ALWAYS AS (a + 1) STORED, d DEFAULT word, CHECK(b < 90))");
    GIVES("INSERT INTO t VALUES(1, 'x'); INSERT INTO t(a) VALUES(5); UPDATE t SET a = 7 "
          "WHERE c = '12'; SELECT *, typeof(c) FROM t",
          "1|4|2|x|text;7|16|8|word|text");
    GIVES("SELECT name, hidden FROM pragma_table_xinfo('t'); SELECT count(*) FROM "
          "pragma_table_info('t')",
          "a|0;c|2;b|3;d|0;2");
    FAILS("INSERT INTO t(a, b) VALUES(2, 2)"); /* cannot INSERT into generated column "b" */
    FAILS("UPDATE t SET c = 2"); /* cannot UPDATE generated column "c" */
    FAILS("INSERT INTO t(a) VALUES(89)"); /* CHECK constraint failed: b < 90 */
    FAILS("CREATE TABLE x(a AS (b), b AS (a), c)"); /* None */
    FAILS("CREATE TABLE x(a AS (1))"); /* table x already exists */
    FAILS("CREATE TABLE x(c, a AS (nothing))"); /* table x already exists */
    FAILS("ALTER TABLE t ADD u AS (a) UNIQUE"); /* Cannot add a UNIQUE column */
    GIVES("ALTER TABLE t ADD e AS (a || d); SELECT e FROM t WHERE a = 7; PRAGMA "
          "integrity_check",
          "7word;ok");
}
END_TEST

START_TEST(unique_keys_are_tried_as_on_conflict_names_them)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE, c UNIQUE); INSERT INTO t "
       "VALUES(1, 1, 1), (2, 2, 2)");
    GIVES("INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(b) DO UPDATE SET c = 'b' ON "
          "CONFLICT(a) DO UPDATE SET c = 'a'; SELECT * FROM t",
          "1|1|1;2|2|b");
    GIVES("INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(a) DO UPDATE SET c = 'aa' ON "
          "CONFLICT DO NOTHING; SELECT * FROM t",
          "1|1|aa;2|2|b");
    GIVES("CREATE TABLE r(a PRIMARY KEY ON CONFLICT REPLACE, b UNIQUE ON CONFLICT "
          "IGNORE); INSERT INTO r VALUES(1, 1), (2, 2); INSERT INTO r VALUES(1, 2); "
          "SELECT * FROM r",
          "1|1;2|2");
}
END_TEST

START_TEST(what_was_removed_stays_removed_though_others_are_ignored)
{
    DO("CREATE TABLE t(a UNIQUE ON CONFLICT REPLACE, b UNIQUE ON CONFLICT IGNORE); "
       "INSERT INTO t VALUES(1, 1), (2, 2), (3, 3), (4, 4); UPDATE t SET a = CASE a "
       "WHEN 1 THEN 4 ELSE a END, b = CASE b WHEN 2 THEN 3 ELSE b END");
    GIVES("SELECT * FROM t; PRAGMA integrity_check",
          "4|1;2|2;3|3;ok");
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(a, b UNIQUE); CREATE TABLE c(d "
       "REFERENCES p(b) ON DELETE CASCADE); CREATE TRIGGER g AFTER DELETE ON c BEGIN "
       "INSERT INTO p VALUES(4, 1); END; INSERT INTO p VALUES(1, 1); INSERT INTO c "
       "VALUES(1)");
    FAILS("REPLACE INTO p VALUES(3, 1)"); /* UNIQUE constraint failed: p.b */
    GIVES("SELECT * FROM p; PRAGMA integrity_check",
          "1|1;ok");
}
END_TEST

START_TEST(triggers_may_fire_themselves)
{
    DO("CREATE TABLE t(a); CREATE TRIGGER g AFTER INSERT ON t WHEN new.a < 5 BEGIN "
       "INSERT INTO t VALUES(new.a + 1); END; INSERT INTO t VALUES(1)");
    GIVES("SELECT group_concat(a) FROM t; DELETE FROM t; PRAGMA recursive_triggers = ON; "
          "INSERT INTO t VALUES(1); SELECT group_concat(a) FROM t; PRAGMA "
          "recursive_triggers",
          "1,2;1,2,3,4,5;1");
    GIVES("CREATE TABLE k(u UNIQUE, v); CREATE TABLE log(x); CREATE TRIGGER h AFTER "
          "DELETE ON k BEGIN INSERT INTO log VALUES(old.v); END; INSERT INTO k VALUES(1, "
          "'old'); REPLACE INTO k VALUES(1, 'new'); SELECT * FROM log",
          "old");
    DO("CREATE TABLE n(u UNIQUE, v); CREATE TRIGGER i AFTER DELETE ON n BEGIN INSERT "
       "INTO n VALUES(1, 'back'); END; INSERT INTO n VALUES(1, 'old')");
    FAILS("REPLACE INTO n VALUES(1, 'new')"); /* UNIQUE constraint failed: n.u */
    GIVES("SELECT * FROM n; PRAGMA integrity_check",
          "1|old;ok");
}
END_TEST

START_TEST(a_table_made_by_a_select_has_its_names_whatever_is_in_them)
{
    DO("CREATE TABLE \"t\"\"1\" AS SELECT 1 AS \"a\"\"b\", 2 AS \"c,d\", 'x' AS \"a\"\"b\"");
    GIVES("SELECT \"a\"\"b\", \"c,d\", \"a\"\"b:1\" FROM \"t\"\"1\"",
          "1|2|x");
}
END_TEST

static sdb_engine engine_of(const char *name)
{
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    OK(sdb_keyspace_stat(keyspace, &stats));
    return stats.engine;
}

START_TEST(a_table_and_its_indexes_may_have_another_engine)
{
    DO("CREATE TABLE t(a TEXT PRIMARY KEY, b INT) STRICT, ENGINE = lsm_tiered; "
       "CREATE INDEX i ON t(b); CREATE TABLE u(a)");
    DO("INSERT INTO t VALUES('x', 1), ('y', 2); DELETE FROM t WHERE b = 1");
    DO("ALTER TABLE t ADD c INT");
    FAILS("ALTER TABLE t ADD d"); /* missing datatype for t.d */
    GIVES("SELECT a FROM t WHERE b > 0", "y");
    ck_assert_int_eq(engine_of("sql/t/1"), SDB_ENGINE_LSM_TIERED);
    ck_assert_int_eq(engine_of("sql/sqlite_autoindex_t_1/2"), SDB_ENGINE_LSM_TIERED);
    ck_assert_int_eq(engine_of("sql/i/3"), SDB_ENGINE_LSM_TIERED);
    ck_assert_int_eq(engine_of("sql/u/4"), SDB_ENGINE_BTREE);
    FAILS("CREATE TABLE v(a) ENGINE = heap");
}
END_TEST

START_TEST(changes_are_those_of_the_last_statement_that_ended)
{
    DO("CREATE TABLE t(a); CREATE TABLE log(n); INSERT INTO t VALUES(1), (2), (3)");
    GIVES("CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(changes()); "
          "UPDATE t SET a = a; INSERT INTO log VALUES(changes()); END; INSERT INTO t "
          "VALUES(4); SELECT changes(); SELECT * FROM log",
          "1;3;4");
}
END_TEST

START_TEST(on_conflict_is_for_a_key_that_is_there)
{
    DO("CREATE TABLE t(a, b, c UNIQUE); CREATE UNIQUE INDEX i ON t(a) WHERE b = 1; "
       "INSERT INTO t VALUES(1, 1, 1)");
    FAILS("INSERT INTO t VALUES(1, 1, 2) ON CONFLICT(b) DO NOTHING");
    FAILS("INSERT INTO t VALUES(1, 1, 2) ON CONFLICT(a) DO NOTHING"); /* i has not all rows */
    FAILS("INSERT INTO t VALUES(1, 1, 2) ON CONFLICT(a) WHERE b = 2 DO NOTHING");
    GIVES("INSERT INTO t VALUES(1, 1, 2) ON CONFLICT(a) WHERE b = 1 DO UPDATE SET c = 7; "
          "INSERT INTO t VALUES(2, 2, 7) ON CONFLICT(c) WHERE a > 5 DO UPDATE SET b = 8; "
          "INSERT INTO t(rowid, a) VALUES(1, 3) ON CONFLICT(rowid) DO UPDATE SET a = 9; "
          "SELECT * FROM t", "9|8|7");
}
END_TEST

START_TEST(names_are_looked_up_though_nothing_is_done_with_them)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1), (1), (2)");
    FAILS("SELECT EXISTS(SELECT 1 FROM t ORDER BY nobody)");
    GIVES("SELECT EXISTS(SELECT DISTINCT a FROM t ORDER BY a LIMIT 1 OFFSET 2)", "1");
    FAILS("WITH x AS (SELECT 1), X AS (SELECT 2) SELECT 1"); /* duplicate WITH table name */
    FAILS("SELECT * FROM t, t WHERE a"); /* ambiguous column name: a */
    FAILS("SELECT RAISE(ABORT, 'no')"); /* only within a trigger-program */
    GIVES("WITH t(x) AS (SELECT 5) UPDATE t SET a = 7 WHERE a = 2; SELECT * FROM t", "1;1;7");
}
END_TEST

START_TEST(numbers_of_autoincrement_are_not_used_twice)
{
    DO("CREATE TABLE t(i INTEGER PRIMARY KEY AUTOINCREMENT, a); INSERT INTO t(a) VALUES(1), (2); "
       "DELETE FROM t; INSERT INTO t(a) VALUES(3); INSERT INTO t VALUES(9, 4)");
    GIVES("SELECT i FROM t; SELECT * FROM sqlite_sequence", "3;9;t|9");
    GIVES("UPDATE sqlite_sequence SET seq = 20; INSERT INTO t(a) VALUES(5); SELECT max(i) FROM t",
          "21");
    DO("INSERT INTO t VALUES(9223372036854775807, 6)");
    FAILS("INSERT INTO t(a) VALUES(7)"); /* database or disk is full */
}
END_TEST

START_TEST(rows_that_go_with_others_are_counted_in_all)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(i INTEGER PRIMARY KEY); "
       "CREATE TABLE c(i REFERENCES p ON DELETE CASCADE); INSERT INTO p VALUES(1); "
       "INSERT INTO c VALUES(1), (1)");
    GIVES("DELETE FROM p; SELECT changes(), total_changes()", "1|6");
}
END_TEST

START_TEST(each_select_of_a_compound_compares_as_its_columns_do)
{
    DO("CREATE TABLE t(i INTEGER PRIMARY KEY, a TEXT COLLATE NOCASE, b TEXT);"
       "INSERT INTO t VALUES(1, 'a', 'a'), (2, 'A', 'A'), (3, 'b', 'B')");
    GIVES("SELECT a FROM t WHERE i = 3 UNION ALL SELECT DISTINCT b FROM t", "b;a;A;B");
    GIVES("SELECT b FROM t WHERE i = 3 UNION ALL SELECT DISTINCT a FROM t", "B;a;b");
    GIVES("SELECT count(*) FROM (SELECT 'B' UNION SELECT a FROM t)", "2");
    GIVES("SELECT upper(b) FROM t EXCEPT SELECT a FROM t", "");
    GIVES("SELECT count(*) FROM (SELECT i FROM t UNION SELECT a FROM t)", "5");
    GIVES("SELECT count(*) FROM (SELECT b FROM t UNION SELECT a FROM t)", "4");
}
END_TEST

START_TEST(of_equal_values_max_gives_the_first_and_min_the_last)
{
    GIVES("SELECT min(1.0, 1), min(1, 1.0), max(1.0, 1), max(1, 1.0)", "1|1.0|1.0|1");
}
END_TEST

START_TEST(merged_columns_are_found_whatever_indexes_there_are)
{
    DO("CREATE TABLE e(i INTEGER PRIMARY KEY, a, b); INSERT INTO e VALUES(1, 2, 3);"
       "CREATE INDEX e1 ON e(b) WHERE a IS NOT NULL; CREATE INDEX e2 ON e(abs(a))");
    GIVES("SELECT e.i, a FROM e JOIN e AS f USING(a)", "1|2");
    DO("CREATE TABLE p(x INTEGER PRIMARY KEY, b TEXT); INSERT INTO p VALUES(1, '1.0');"
       "CREATE TABLE q(y INTEGER PRIMARY KEY, b INT); INSERT INTO q VALUES(1, 1)");
    GIVES("SELECT b FROM p RIGHT JOIN q USING(b); SELECT b FROM p FULL JOIN q USING(b)", "1;1.0");
    GIVES("SELECT x, y FROM e JOIN p ON b = '1.0' JOIN q USING(b)",
          "SDB_INVALID: line 1, column 30: ambiguous column name: b");
    GIVES("SELECT x, y FROM (SELECT 1) JOIN p ON b = '1.0' JOIN q USING(b)", "1|1");
    GIVES("SELECT sum(i) OVER (ORDER BY (SELECT c FROM (SELECT 1 AS c))) FROM e", "1");
}
END_TEST

START_TEST(returning_knows_the_table_by_its_own_name)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    GIVES("UPDATE t AS x SET a = x.a + 1 RETURNING t.a", "2");
    FAILS("UPDATE t AS x SET a = 5 RETURNING x.a");
    GIVES("DELETE FROM t AS x WHERE x.a = 2 RETURNING t.a", "2");
}
END_TEST

START_TEST(names_are_found_where_sqlite_finds_them)
{
    DO("CREATE TABLE p(id, filter, indexed); CREATE TABLE q(id, with); INSERT INTO p VALUES (2,"
       " 3, 0), (1, 4, 0); INSERT INTO q VALUES (2, 5)");
    GIVES("SELECT p.* FROM p NOT INDEXED, q WHERE NOT indexed ORDER BY id", "1|4|0;2|3|0");
    GIVES("SELECT id * filter x FROM p GROUP BY id HAVING sum(x) > 4", "6");
    GIVES("SELECT p.id + 1 k FROM p JOIN q ON q.id = k", "2");
    GIVES("SELECT id x FROM p UNION SELECT 0 ORDER BY id", "0;1;2");
    GIVES("WITH c AS (SELECT 1 n) SELECT id FROM p LIMIT (SELECT n FROM c)", "2");
    GIVES("SELECT \"id:1\" FROM (SELECT p.id, q.id FROM p, q) WHERE id = 1", "2");
    GIVES("SELECT id, q.id FROM (q FULL JOIN p USING (id)) ORDER BY 1", "1|NULL;2|2");
    GIVES("SELECT name FROM sqlite_schema ORDER BY rowid DESC LIMIT 1", "q");
    BALKS("SELECT 1 FROM p LEFT JOIN q ON q.id = z.id, p z",
          "ON clause references tables to its right");
    GIVES("SELECT 'a' IN (SELECT 'A' COLLATE NOCASE), '[1,2]' ->> '[1]', date('2020-12-31 "
          "23:59:59.999999')", "1|2|2020-12-31");
    GIVES("SELECT json_patch(json_object(k, 1), json_object(k, NULL)) FROM (SELECT char(10) || "
          "hex(zeroblob(200)) k)", "{}");
}
END_TEST

START_TEST(a_change_is_of_the_rows_that_it_names)
{
    DO("CREATE TABLE p(id INTEGER PRIMARY KEY DEFAULT 0, a); INSERT INTO p(a) VALUES (1), (2)");
    GIVES("UPDATE p SET a = 0 ORDER BY a DESC LIMIT 1; SELECT * FROM p", "1|1;2|0");
    BALKS("UPDATE p SET a = max(a)", "misuse of aggregate");
    GIVES("UPDATE p SET a = d FROM (SELECT 7 id) JOIN (SELECT 7 id, 9 d) USING (id) RETURNING a",
          "9;9");
    GIVES("CREATE TEMP TABLE p AS SELECT * FROM p; SELECT count(*) FROM temp.p", "2");
    GIVES("CREATE TABLE g(a NOT NULL DEFAULT 5, b AS (a * 2), c CHECK (b < 20)); REPLACE INTO "
          "g(a) VALUES (NULL) RETURNING b", "10");
    BALKS("UPDATE g SET a = 10", "CHECK");
    DO("CREATE TABLE c(a CHECK (a > last_insert_rowid()), b); INSERT INTO c(rowid, a) VALUES "
       "(9, 5); UPDATE c SET b = 1");
    BALKS("UPDATE c SET a = 5", "CHECK");
    DO("CREATE TABLE j(d); CREATE INDEX ja ON j(d ->> 'a') WHERE json_valid(d); INSERT INTO j "
       "VALUES ('x'), ('{}'); DELETE FROM j WHERE rowid");
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("PRAGMA user_version = '5'; PRAGMA query_only = '1'; PRAGMA user_version", "5");
    BALKS("PRAGMA user_version = 6", "PRAGMA query_only = OFF");
}
END_TEST

START_TEST(an_upsert_finds_its_index_and_removes_no_row)
{
    DO("CREATE TABLE p(a, b, d); CREATE UNIQUE INDEX pa ON p(a) WHERE d; CREATE UNIQUE INDEX pb"
       " ON p(b) WHERE d; INSERT INTO p VALUES (1, 1, 1), (2, 2, 1)");
    DO("INSERT INTO p VALUES (3, 1, 1) ON CONFLICT (b) WHERE d DO NOTHING");
    BALKS("REPLACE INTO p VALUES (1, 3, 1) ON CONFLICT (a) WHERE d DO UPDATE SET b = 2", "UNIQUE");
}
END_TEST

/* The rows of a statement that has `part` so often, each with its number, where it has a %s. */
static const char *rows_with_many(const char *statement, const char *part, unsigned count)
{
    char text[300], *made;
    const char *rows;

    (void)snprintf(text, sizeof text, "SELECT printf('%s', list, list) FROM (SELECT group_concat("
                   "printf('%s', value)) list FROM generate_series(1, %u))",
                   statement, part, count);
    made = strdup(sql_rows(sql, text));
    rows = sql_rows(sql, made);
    free(made);
    return rows;
}

START_TEST(lists_may_be_long)
{
    ck_assert_str_eq(rows_with_many("SELECT (%s) IN (SELECT %s)", "%d", 200), "1");
    ck_assert_str_eq(rows_with_many("SELECT (1500, 0) IN (%s)", "(%d,0)", 1500), "1");
    ck_assert_str_eq(rows_with_many("SELECT max(%s)", "%d", 127), "127");
    ck_assert_str_eq(rows_with_many("CREATE TABLE w(k UNIQUE, %s)", "c%d", 80), "");
    ck_assert_str_eq(rows_with_many("INSERT INTO w(k) VALUES (1), (1) ON CONFLICT DO UPDATE SET %s",
                                    "c%d = 7", 80), "");
    GIVES("SELECT c1, c80 FROM w", "7|7");
    ck_assert_str_eq(rows_with_many("INSERT INTO w(c2) VALUES %s", "((SELECT count() FROM w))",
                                    200), "");
    GIVES("SELECT count(*) FROM w WHERE c2 = 1", "200");
}
END_TEST

START_TEST(a_setting_is_the_number_that_was_judged)
{
    GIVES("PRAGMA user_version = '1e3'; PRAGMA user_version", "1000");
    GIVES("PRAGMA user_version = '50000000000e-9'; PRAGMA user_version", "50");
}
END_TEST

START_TEST(a_select_behind_in_may_have_more_parentheses)
{
    GIVES("SELECT 2 IN ((VALUES (1), (2))), 5 NOT IN (((SELECT 1 WHERE 0)))", "1|1");
    GIVES("SELECT 2 IN ((VALUES (1), (2)), 3), (1, 2) IN ((VALUES (0, 0), (1, 2)))", "0|1");
}
END_TEST

START_TEST(rows_that_an_upsert_updates_are_not_told_as_inserted)
{
    DO("CREATE TABLE u(a UNIQUE, b); PRAGMA count_changes = ON");
    GIVES("INSERT INTO u(a) VALUES (1), (1), (2) ON CONFLICT DO UPDATE SET b = 1; SELECT changes()",
          "2;3");
}
END_TEST

START_TEST(odd_names_mean_what_they_do_in_sqlite)
{
    DO("CREATE TABLE \"\"(\"\" UNIQUE, b); INSERT INTO \"\" VALUES (1, 2); ANALYZE");
    GIVES("SELECT \"\".\"\", rowid FROM \"\"; PRAGMA integrity_check", "1|1;ok");
    GIVES("ALTER TABLE \"\" RENAME TO n; SELECT n.b FROM n JOIN n USING (b)", "2");
    BALKS("SELECT n.b FROM n JOIN n", "ambiguous column name: n.b");
}
END_TEST

START_TEST(what_cannot_decide_an_order_is_not_run)
{
    DO("CREATE TABLE seat(no INTEGER PRIMARY KEY, who); INSERT INTO seat(who) VALUES ('{'), ('[')");
    GIVES("SELECT no FROM seat ORDER BY length(who), no DESC, json(who)", "2;1");
    GIVES("SELECT count(*) FROM seat ORDER BY json(who), who IN seat", "2");
    DO("SELECT 7 WHERE 0 ORDER BY count(*)");
    GIVES("SELECT b.no FROM seat a, seat b ORDER BY a.no, b.no DESC", "2;1;2;1");
    BALKS("SELECT no FROM seat ORDER BY no, nobody", "no such column: nobody");
}
END_TEST

START_TEST(names_reach_as_far_as_in_sqlite)
{
    DO("CREATE TABLE seat(no, who COLLATE NOCASE); INSERT INTO seat VALUES (1, 'ann')");
    GIVES("SELECT (SELECT 1 GROUP BY no) FROM seat", "1");
    GIVES("SELECT (SELECT no AS n GROUP BY n HAVING no) FROM seat", "1");
    DO("CREATE TRIGGER sat AFTER UPDATE ON seat BEGIN SELECT 1 GROUP BY new.no; END");
    DO("UPDATE seat SET no = 2; ATTACH ':memory:' AS hall");
    BALKS("CREATE VIEW hall.seats AS SELECT * FROM main.seat",
          "cannot reference objects in database main");
    DO("CREATE TEMP VIEW seats AS SELECT * FROM main.seat; CREATE VIEW own AS SELECT 1 IN main.n");
    GIVES("SELECT left('ab', 1)", "a");
    GIVES("SELECT (SELECT no, who FROM seat) = (2, 'ANN'), (SELECT who FROM seat) = 'ANN'", "0|0");
    GIVES("SELECT (SELECT no, who FROM seat) BETWEEN (2, 'ANN') AND (2, 'ANN')", "1");
}
END_TEST

START_TEST(a_table_with_computed_columns_is_copied_whole)
{
    DO("CREATE TABLE box(area AS (side * side), side); INSERT INTO box VALUES (3)");
    DO("CREATE TABLE cube(area AS (6 * side * side), side); CREATE TABLE turned(a, b AS (a))");
    GIVES("INSERT INTO cube SELECT * FROM box; SELECT * FROM cube", "54|3");
    BALKS("INSERT INTO turned SELECT * FROM box", "has 1 columns but 2 values were supplied");
}
END_TEST

START_TEST(returning_sees_the_table_as_each_row_leaves_it)
{
    DO("CREATE TABLE purse(coin)");
    GIVES("INSERT INTO purse VALUES (5), (7), (9) RETURNING (SELECT sum(coin) FROM purse)",
          "5;12;21");
    GIVES("UPDATE purse SET coin = -coin RETURNING 7 IN (SELECT coin FROM purse)", "1;0;0");
    GIVES("DELETE FROM purse RETURNING EXISTS (SELECT 1 FROM purse)", "1;1;0");
    DO("INSERT INTO purse VALUES (total_changes())");
    GIVES("UPDATE purse SET coin = coin RETURNING total_changes() - coin", "1");
}
END_TEST

START_TEST(a_default_is_looked_at_only_where_it_is_needed)
{
    DO("CREATE TABLE tag(k, word NOT NULL DEFAULT (elsewhere()), r REAL DEFAULT -0.0)");
    DO("INSERT INTO tag(k, word) VALUES (1, 'a'); UPDATE tag SET k = 2");
    GIVES("SELECT atan2(r, -1) > 0 FROM tag; DELETE FROM tag", "1");
    BALKS("INSERT INTO tag(k) VALUES (1)", "no such function: elsewhere");
    BALKS("CREATE TABLE sums(k, n DEFAULT (k + 1))", "default value of column [n] is not constant");
    BALKS("ALTER TABLE tag ADD n DEFAULT (k)", "default value of column [n] is not constant");
    DO("CREATE TABLE fine(a DEFAULT word, b DEFAULT (true), c DEFAULT (NOT false))");
}
END_TEST

START_TEST(a_setting_is_a_table_too)
{
    for (int i = 0; i < 4; i++) { /* also once its plan is kept */
        DO(i % 2 ? "PRAGMA user_version = 8; PRAGMA cache_spill = ON"
                 : "PRAGMA user_version = 3; PRAGMA cache_spill = OFF");
        GIVES("SELECT * FROM pragma_user_version, pragma_cache_spill()", i % 2 ? "8|1" : "3|0");
    }
    GIVES("SELECT e.rowid, encoding, page_size FROM pragma_encoding e, pragma_page_size",
          "1|UTF-8|8192");
    BALKS("SELECT * FROM pragma_user_version(4)",
          "wrong number of arguments to function pragma_user_version()");
    BALKS("SELECT setting(4, 0)", "must be TEXT");
}
END_TEST

START_TEST(an_order_of_one_row_chooses_its_bare_columns)
{
    GIVES("SELECT value, count(*) FROM json_each('[2,3,1]') ORDER BY max(value)", "3|3");
}
END_TEST

START_TEST(returning_does_not_change_what_is_stored)
{
    DO("CREATE TABLE score(n UNIQUE); INSERT INTO score VALUES (1), (2), (3)");
    GIVES("INSERT INTO score VALUES (1), (2) ON CONFLICT DO UPDATE SET n = n + (SELECT max(n) "
          "FROM score) RETURNING n, (SELECT sum(n) FROM score)", "4|9;5|12");
}
END_TEST

START_TEST(queries_in_an_upsert_and_in_returning_see_the_row)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES(1, 100);"
       "CREATE TABLE u(x, y); INSERT INTO u VALUES(1, 10), (1, 20), (2, 30)");
    GIVES("INSERT INTO t VALUES(1, 2000) ON CONFLICT DO UPDATE SET a = "
          "(SELECT sum(y) + excluded.a + t.a FROM u GROUP BY x) RETURNING a", "2130");
    GIVES("INSERT INTO t VALUES(1, 5) ON CONFLICT DO UPDATE SET a = "
          "(SELECT count(*) + excluded.id + t.id FROM u) RETURNING a", "5");
    GIVES("UPDATE t SET a = 7 RETURNING (WITH w AS NOT MATERIALIZED (SELECT * FROM u) "
          "SELECT sum(p.y * q.x) + a FROM w p, w q WHERE p.x < q.x)", "67");
}
END_TEST

START_TEST(a_name_that_reads_groups_may_be_planned_twice)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES(1, 1), (2, 1);"
       "CREATE TABLE u(x); INSERT INTO u VALUES(1), (1), (2)");
    GIVES("SELECT id FROM t WHERE (id, a) = (SELECT (WITH w AS (SELECT x k) "
          "SELECT max(p.k) FROM w p, w), x FROM u GROUP BY x)", "1");
    GIVES("SELECT id FROM t WHERE (id, a) = (SELECT (WITH w(k) AS (SELECT x UNION SELECT k + 1 "
          "FROM w WHERE k < 2) SELECT max(k) FROM w), x FROM u GROUP BY x)", "2");
}
END_TEST

START_TEST(a_column_keeps_its_name_under_collate)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES('x');"
       "CREATE VIEW v AS SELECT t.a COLLATE NOCASE FROM t;"
       "CREATE TABLE c AS SELECT a COLLATE NOCASE FROM t");
    GIVES("SELECT a FROM (SELECT a COLLATE NOCASE FROM t) WHERE a = 'X'", "x");
    GIVES("SELECT a FROM v WHERE a = 'X'; SELECT a FROM c", "x;x");
    GIVES("SELECT name FROM pragma_table_info('v')", "a");
}
END_TEST

START_TEST(a_function_may_be_the_side_that_a_join_keeps)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1), (3)");
    GIVES("SELECT a, value FROM t FULL JOIN json_each('[1, 7]') ON value = a ORDER BY 1, 2",
          "NULL|7;1|1;3|NULL");
    GIVES("SELECT (SELECT count(*) FROM t RIGHT JOIN generate_series(1, o.a) ON value = t.a) "
          "FROM t o", "1;3");
    BALKS("SELECT * FROM t RIGHT JOIN generate_series(1, a)", "right side of a RIGHT or FULL JOIN");
}
END_TEST

START_TEST(what_would_not_do_what_it_says_is_refused)
{
    DO("CREATE TABLE t(a); CREATE INDEX i ON t(a); CREATE VIEW v AS SELECT a FROM t;"
       "CREATE TRIGGER g INSTEAD OF INSERT ON v BEGIN INSERT INTO t VALUES(new.a); END;"
       "CREATE INDEX IF NOT EXISTS i ON t(a); CREATE TABLE IF NOT EXISTS v(a)");
    BALKS("CREATE UNIQUE INDEX IF NOT EXISTS t ON t(a)", "already a table");
    BALKS("CREATE TABLE IF NOT EXISTS i(a)", "already an index");
    BALKS("CREATE TABLE n(a, b AS (a + random()))", "non-deterministic functions prohibited");
    BALKS("ALTER TABLE t ADD COLUMN b AS (random())", "non-deterministic functions prohibited");
    BALKS("INSERT INTO v VALUES(1) ON CONFLICT DO NOTHING", "cannot UPSERT a view");
    BALKS("WITH r(n) AS (SELECT 1 UNION ALL SELECT max(n) + 1 FROM r WHERE n < 3) "
          "SELECT * FROM r LIMIT 9", "recursive aggregate queries not supported");
}
END_TEST

START_TEST(a_new_row_is_numbered_behind_a_negative_one)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY);"
       "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT)");
    GIVES("INSERT INTO t VALUES(-5), (NULL) RETURNING id", "-5;-4");
    GIVES("INSERT INTO t VALUES(NULL) RETURNING id", "-3");
    GIVES("INSERT INTO a VALUES(-5), (NULL) RETURNING id", "-5;1");
}
END_TEST

START_TEST(a_name_may_have_a_dollar)
{
    DO("CREATE TABLE v$t(a$b$); INSERT INTO v$t VALUES(1)");
    GIVES("SELECT v$t.a$b$, $a::b(c), :x$y FROM v$t", "1|NULL|NULL");
    BALKS("SELECT $a(b c)", "SDB_INVALID");
}
END_TEST

START_TEST(a_byte_order_mark_is_a_blank)
{
    GIVES("\xef\xbb\xbfSELECT 1; \xef\xbb\xbf", "1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("dialect");
    TCase *cases = tcase_create("dialect");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, x_is_true_asks_whether_it_is);
    tcase_add_test(cases, an_aggregate_is_of_the_rows_its_arguments_are_of);
    tcase_add_test(cases, columns_beside_min_and_max_are_of_their_row);
    tcase_add_test(cases, a_collation_that_is_written_counts_for_what_is_made_of_it);
    tcase_add_test(cases, rows_of_values_are_compared_wherever_they_stand);
    tcase_add_test(cases, new_rows_are_seen_in_all_that_a_trigger_does);
    tcase_add_test(cases, a_partial_index_names_its_table_whatever_that_is_called);
    tcase_add_test(cases, a_compound_is_ordered_by_what_its_first_select_calls_so);
    tcase_add_test(cases, of_a_join_in_parentheses_each_table_has_its_columns);
    tcase_add_test(cases, columns_may_be_computed_of_others);
    tcase_add_test(cases, unique_keys_are_tried_as_on_conflict_names_them);
    tcase_add_test(cases, what_was_removed_stays_removed_though_others_are_ignored);
    tcase_add_test(cases, triggers_may_fire_themselves);
    tcase_add_test(cases, a_table_made_by_a_select_has_its_names_whatever_is_in_them);
    tcase_add_test(cases, a_table_and_its_indexes_may_have_another_engine);
    tcase_add_test(cases, changes_are_those_of_the_last_statement_that_ended);
    tcase_add_test(cases, on_conflict_is_for_a_key_that_is_there);
    tcase_add_test(cases, names_are_looked_up_though_nothing_is_done_with_them);
    tcase_add_test(cases, numbers_of_autoincrement_are_not_used_twice);
    tcase_add_test(cases, rows_that_go_with_others_are_counted_in_all);
    tcase_add_test(cases, each_select_of_a_compound_compares_as_its_columns_do);
    tcase_add_test(cases, of_equal_values_max_gives_the_first_and_min_the_last);
    tcase_add_test(cases, merged_columns_are_found_whatever_indexes_there_are);
    tcase_add_test(cases, returning_knows_the_table_by_its_own_name);
    tcase_add_test(cases, names_are_found_where_sqlite_finds_them);
    tcase_add_test(cases, a_change_is_of_the_rows_that_it_names);
    tcase_add_test(cases, an_upsert_finds_its_index_and_removes_no_row);
    tcase_add_test(cases, lists_may_be_long);
    tcase_add_test(cases, a_setting_is_the_number_that_was_judged);
    tcase_add_test(cases, a_select_behind_in_may_have_more_parentheses);
    tcase_add_test(cases, rows_that_an_upsert_updates_are_not_told_as_inserted);
    tcase_add_test(cases, odd_names_mean_what_they_do_in_sqlite);
    tcase_add_test(cases, what_cannot_decide_an_order_is_not_run);
    tcase_add_test(cases, names_reach_as_far_as_in_sqlite);
    tcase_add_test(cases, a_table_with_computed_columns_is_copied_whole);
    tcase_add_test(cases, returning_sees_the_table_as_each_row_leaves_it);
    tcase_add_test(cases, a_default_is_looked_at_only_where_it_is_needed);
    tcase_add_test(cases, a_setting_is_a_table_too);
    tcase_add_test(cases, an_order_of_one_row_chooses_its_bare_columns);
    tcase_add_test(cases, returning_does_not_change_what_is_stored);
    tcase_add_test(cases, queries_in_an_upsert_and_in_returning_see_the_row);
    tcase_add_test(cases, a_name_that_reads_groups_may_be_planned_twice);
    tcase_add_test(cases, a_column_keeps_its_name_under_collate);
    tcase_add_test(cases, a_function_may_be_the_side_that_a_join_keeps);
    tcase_add_test(cases, what_would_not_do_what_it_says_is_refused);
    tcase_add_test(cases, a_new_row_is_numbered_behind_a_negative_one);
    tcase_add_test(cases, a_name_may_have_a_dollar);
    tcase_add_test(cases, a_byte_order_mark_is_a_blank);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
