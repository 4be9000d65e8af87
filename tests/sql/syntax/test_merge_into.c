/* SPDX-License-Identifier: Apache-2.0 */
/* test_merge_into.c: MERGE, DELETE … USING, TRUNCATE, and DEFAULT as a value. */
#include <sdb/access.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static const char *const targets[] = {
    "CREATE TABLE t(k INTEGER PRIMARY KEY, v INTEGER DEFAULT 7)",
    "CREATE TABLE t(k INTEGER PRIMARY KEY, v INTEGER DEFAULT 7) WITHOUT ROWID",
    "CREATE TABLE t(k INTEGER, v INTEGER DEFAULT 7) ENGINE = COLUMN"};
enum { TARGET_COUNT = sizeof targets / sizeof *targets };

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE s(k, v); INSERT INTO s VALUES (1, 1), (2, NULL), (4, 4), (5, NULL)");
}

static void create_target(int kind)
{
    DO(targets[kind]);
    DO("INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)");
}

START_TEST(the_first_clause_that_fits_applies)
{
    create_target(_i);
    GIVES("MERGE INTO t x USING s ON x.k = s.k "
          "WHEN MATCHED AND s.v IS NULL THEN DELETE "
          "WHEN MATCHED THEN UPDATE SET v = x.v + s.v + (SELECT sum(v) FROM t) "
          "WHEN NOT MATCHED AND v IS NULL THEN INSERT VALUES (k, DEFAULT) "
          "WHEN NOT MATCHED BY TARGET THEN INSERT (v, k) VALUES ((SELECT count(*) FROM t), k) "
          "WHEN NOT MATCHED BY SOURCE THEN UPDATE SET v = -v; SELECT changes()", "5");
    GIVES("SELECT * FROM t ORDER BY k; PRAGMA integrity_check", "1|71;3|-30;4|3;5|7;ok");
    GIVES("MERGE INTO t USING (s a JOIN s b ON a.k = b.k) ON t.k = a.k WHEN NOT MATCHED BY SOURCE "
          "THEN DELETE RETURNING k; MERGE INTO t USING s ON t.k = s.rowid "
          "WHEN NOT MATCHED BY SOURCE THEN DELETE RETURNING k", "3;5");
}
END_TEST

START_TEST(a_row_is_changed_once)
{
    create_target(_i);
    DO("INSERT INTO s VALUES (1, 2)");
    BALKS("MERGE INTO t USING s ON t.k = s.k WHEN MATCHED AND s.v = 1 THEN DELETE "
          "WHEN MATCHED THEN UPDATE SET v = 0", "change a row of t twice");
    GIVES("WITH w AS (SELECT * FROM s WHERE v) MERGE INTO t USING w ON t.k = w.k WHEN MATCHED "
          "AND w.v = 1 THEN DO NOTHING WHEN MATCHED THEN UPDATE SET v = w.v RETURNING *", "1|2");
    GIVES("DELETE FROM t x USING s WHERE x.k = s.k; SELECT changes(); SELECT k FROM t", "2;3");
    GIVES("DELETE FROM t USING (SELECT 1 WHERE 0); SELECT count(*) FROM t", "1");
    GIVES("TRUNCATE TABLE t; TRUNCATE s; SELECT count(*) FROM (SELECT k FROM t UNION ALL "
          "SELECT k FROM s)", "0");
}
END_TEST

START_TEST(actions_fire_triggers_and_keep_constraints)
{
    create_target(0);
    DO("PRAGMA foreign_keys = ON; CREATE TABLE child(k REFERENCES t ON DELETE CASCADE);"
       "INSERT INTO child VALUES (2); CREATE UNIQUE INDEX one_v ON t(v); CREATE TABLE log(x);"
       "CREATE TRIGGER a AFTER INSERT ON t BEGIN MERGE INTO log USING (SELECT new.k AS n) ON x = n "
       "WHEN NOT MATCHED THEN INSERT VALUES (n + new.v); END");
    BALKS("MERGE INTO t USING s ON t.k = s.k WHEN MATCHED THEN DELETE "
          "WHEN NOT MATCHED THEN INSERT VALUES (k, 30)", "UNIQUE constraint failed");
    GIVES("SELECT count(*) FROM t; SELECT count(*) FROM child", "3;1");
    DO("MERGE INTO t USING (VALUES (9, 20), (2, 0)) s(k, v) ON t.k = s.k "
       "WHEN NOT MATCHED THEN INSERT VALUES (k, v) WHEN MATCHED THEN DELETE");
    GIVES("SELECT k FROM t ORDER BY 1; SELECT count(*) FROM child; SELECT x FROM log",
          "1;3;9;0;29");
    DO("ALTER TABLE log RENAME x TO y; INSERT INTO t VALUES (11, 1)");
    GIVES("SELECT y FROM log", "29;12");
}
END_TEST

static sdb_verdict deny_deletes(void *context, const sdb_access *access)
{
    (void)context;
    return access->action == SDB_DELETE ? SDB_DENY : SDB_ALLOW;
}

START_TEST(misuse_is_refused)
{
    create_target(0);
    BALKS("MERGE INTO t USING s ON 1 WHEN MATCHED THEN INSERT DEFAULT VALUES", "takes INSERT");
    BALKS("MERGE INTO t USING s ON 1 WHEN MATCHED THEN DO NOTHING", "needs a clause");
    BALKS("MERGE INTO t USING s ON 1 WHEN NOT MATCHED THEN INSERT VALUES (t.k, 1)", "no such col");
    BALKS("MERGE INTO t USING s ON 1 WHEN NOT MATCHED THEN INSERT VALUES (1)", "1 values");
    BALKS("MERGE INTO t USING s ON 1 WHEN MATCHED THEN UPDATE SET v = sum(s.v)", "misuse");
    DO("CREATE VIEW w AS SELECT * FROM t;"
       "CREATE TRIGGER d INSTEAD OF DELETE ON w BEGIN SELECT 1; END");
    BALKS("MERGE INTO w USING s ON 1 WHEN MATCHED THEN DELETE", "cannot change a view");
    sdb_sql_on_access(sql, deny_deletes, NULL);
    BALKS("MERGE INTO t USING s ON t.k = s.k WHEN MATCHED THEN DELETE", "not authorized");
    BALKS("TRUNCATE t", "not authorized");
}
END_TEST

START_TEST(default_is_a_value)
{
    DO("CREATE TABLE t(k INTEGER PRIMARY KEY, a DEFAULT (1 + 1), b DEFAULT word, c)");
    GIVES("INSERT INTO t VALUES (DEFAULT, DEFAULT, 5, DEFAULT), (7, 0, DEFAULT, 1) RETURNING *",
          "1|2|5|NULL;7|0|word|1");
    GIVES("INSERT INTO t(b, k) VALUES (DEFAULT, 7) ON CONFLICT DO UPDATE SET a = DEFAULT, "
          "c = excluded.b RETURNING a, c", "2|word");
    GIVES("UPDATE t SET b = DEFAULT, c = DEFAULT WHERE k = 1 RETURNING b, c", "word|NULL");
    BALKS("VALUES (DEFAULT)", "only in the VALUES of an INSERT");
    BALKS("INSERT INTO t(a) SELECT 1 UNION VALUES (DEFAULT)", "only in the VALUES of an INSERT");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("merge");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_loop_test(cases, the_first_clause_that_fits_applies, 0, TARGET_COUNT);
    tcase_add_loop_test(cases, a_row_is_changed_once, 0, TARGET_COUNT);
    tcase_add_test(cases, actions_fire_triggers_and_keep_constraints);
    tcase_add_test(cases, misuse_is_refused);
    tcase_add_test(cases, default_is_a_value);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
