/* SPDX-License-Identifier: Apache-2.0 */
/* test_access.c: what a connection asks before it does something (sdb/access.h). */
#include <stdio.h>
#include <string.h>
#include <sdb/access.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static char seen[4096];      /* what was asked: "20 t.a main" */
static sdb_action special;   /* this one, about this, has another answer */
static const char *about;    /* NULL: whatever it is about */
static sdb_verdict verdict;

static sdb_verdict note(void *context, const sdb_access *a)
{
    size_t used = strlen(seen);

    ck_assert_ptr_eq(context, &special);
    (void)snprintf(seen + used, sizeof seen - used, "%s%d %s%s%s %s%s%s", used ? ";" : "",
                   (int)a->action, a->what ? a->what : "-", a->detail ? "." : "",
                   a->detail ? a->detail : "", a->database ? a->database : "-",
                   a->within ? " in " : "", a->within ? a->within : "");
    if (a->action != special) return SDB_ALLOW;
    return !about || strcmp(about, a->detail ? a->detail : a->what) == 0 ? verdict : SDB_ALLOW;
}

/* From now on `action` on something has that answer, and all else is allowed. */
static void answer(sdb_action action, const char *what, sdb_verdict how)
{
    special = action;
    about = what;
    verdict = how;
    sdb_sql_on_access(sql, note, &special);
}

static const char *asked(const char *text)
{
    answer((sdb_action)0, NULL, SDB_ALLOW);
    seen[0] = '\0';
    OK(sdb_sql_exec(sql, text, NULL, NULL));
    return seen;
}

#define ASKS(text, wanted) ck_assert_str_eq(asked(text), wanted)

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b, c CHECK(abs(c) < 100)); "
       "CREATE TABLE log(x); CREATE VIEW v AS SELECT b FROM t; CREATE INDEX i ON t(b); "
       "CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO log VALUES(old.b); END; "
       "INSERT INTO t VALUES(1, 10, 11), (2, 20, 21)");
}

START_TEST(each_thing_that_is_read_is_asked_for_once)
{
    ASKS("SELECT a, a + b FROM t ORDER BY b", "21 - -;20 t.a main;20 t.b main");
    ASKS("SELECT count(*) FROM t", "21 - -;31 -.count -;20 t. main");
    ASKS("SELECT rowid FROM log WHERE x IN (SELECT c FROM t)",
         "21 - -;20 log.ROWID main;20 log.x main;21 - -;20 t.c main");
    ASKS("SELECT * FROM v", "21 - -;21 - - in v;20 t.b main in v;20 v.b main");
    ASKS("SELECT name FROM sqlite_schema", "21 - -;20 sqlite_master.name main");
    ASKS("SELECT name FROM pragma_table_info('t')",
         "21 - -;19 table_info -;20 pragma_table_info.name main");
    ASKS("WITH r(n) AS (SELECT 1 UNION SELECT n + 1 FROM r WHERE n < 3) SELECT n FROM r",
         "21 - -;21 - -;33 - -");
}
END_TEST

START_TEST(what_is_done_is_asked_for_by_the_statement_and_by_its_triggers)
{
    ASKS("INSERT INTO t(b, c) VALUES(5, 6)", "18 t main"); /* not for the CHECK */
    ASKS("UPDATE t SET b = 1, c = a WHERE a = 1", "23 t.b main;23 t.c main;20 t.a main");
    ASKS("INSERT INTO t VALUES(1, 2, 3) ON CONFLICT(a) DO UPDATE SET c = 5",
         "23 t.c main;18 t main;20 t.a main");
    ASKS("DELETE FROM t WHERE a = 2", "9 t main;20 t.a main;18 log main in g;20 t.b main in g");
    ASKS("BEGIN; SAVEPOINT s; ROLLBACK TO s; RELEASE s; COMMIT; PRAGMA user_version = 7",
         "22 BEGIN -;32 BEGIN.s -;32 ROLLBACK.s -;32 RELEASE.s -;22 COMMIT -;"
         "19 user_version.7 -");
    ASKS("ATTACH ':memory:' AS x; DETACH x; VACUUM",
         "24 :memory: -;25 x -;19 vacuum -");
}
END_TEST

START_TEST(definitions_are_asked_for)
{
    ASKS("CREATE TABLE n(a); CREATE INDEX k ON n(a); CREATE VIEW w AS SELECT a FROM n; "
         "CREATE TRIGGER h AFTER INSERT ON n BEGIN SELECT 1; END",
         "2 n main;1 k.n main;8 w main;7 h.n main");
    ASKS("ALTER TABLE n RENAME COLUMN a TO b; ALTER TABLE n ADD c", "26 main.n -;26 main.n -");
    ASKS("DROP TRIGGER h; DROP INDEX k; DROP VIEW w; DROP TABLE n",
         "16 h.n main;10 k.n main;17 w main;11 n main");
    DO("CREATE TEMP TABLE first(a)"); /* makes their database, and plans anew */
    ASKS("CREATE TEMP TABLE n(a); CREATE INDEX k ON n(a); DROP TABLE n",
         "4 n temp;3 k.n temp;13 n temp");
}
END_TEST

START_TEST(what_is_denied_does_not_happen)
{
    answer(SDB_READ, "b", SDB_DENY);
    GIVES("SELECT a FROM t", "1;2");
    GIVES("SELECT a FROM t WHERE b = 10",
          "SDB_DENIED: line 1, column 23: access to t.b is prohibited");
    GIVES("SELECT * FROM v", "SDB_DENIED: view \"v\": line 1, column 25: access to t.b is "
          "prohibited");
    ck_assert_int_eq(sdb_sql_exec(sql, "CREATE TABLE copy AS SELECT * FROM t", NULL, NULL),
                     SDB_DENIED);
    ck_assert_int_eq(sdb_sql_exec(sql, "UPDATE t SET c = b", NULL, NULL), SDB_DENIED);
    ck_assert_int_eq(sdb_sql_exec(sql, "DELETE FROM t", NULL, NULL), SDB_DENIED); /* by g */
    answer(SDB_CALL, "abs", (sdb_verdict)77);
    GIVES("SELECT abs(a) FROM t",
          "SDB_DENIED: line 1, column 8: not authorized to use function: abs");
    sdb_sql_on_access(sql, NULL, NULL);
    GIVES("SELECT count(*), sum(c) FROM t; SELECT name FROM sqlite_schema WHERE name = 'copy'",
          "2|32");
}
END_TEST

START_TEST(what_is_ignored_is_nothing)
{
    answer(SDB_READ, "b", SDB_IGNORE);
    GIVES("SELECT *, b IS NULL FROM t ORDER BY a LIMIT 1", "1|NULL|11|1");
    DO("CREATE TABLE copy AS SELECT b FROM t LIMIT 1");
    answer(SDB_UPDATE, "b", SDB_IGNORE);
    DO("UPDATE t SET b = 0, c = 0 WHERE a = 1; UPDATE t SET b = 0");
    answer(SDB_INSERT, NULL, SDB_IGNORE);
    DO("INSERT INTO t VALUES(7, 7, 7); DELETE FROM t WHERE a = 2"); /* g notes nothing */
    answer(SDB_TRANSACTION, NULL, SDB_IGNORE);
    DO("BEGIN; BEGIN");
    answer(SDB_ATTACH, NULL, SDB_IGNORE);
    DO("ATTACH 'nowhere/at/all' AS x");
    sdb_sql_on_access(sql, NULL, NULL);
    GIVES("SELECT * FROM t; SELECT * FROM copy; SELECT count(*) FROM log", "1|10|0;NULL;0");
}
END_TEST

START_TEST(statements_that_were_prepared_before_ask_too)
{
    sdb_stmt *insert, *begin;

    OK(sdb_stmt_prepare(sql, "INSERT INTO log VALUES(1)", SDB_SQL_WHOLE, &insert, NULL));
    OK(sdb_stmt_prepare(sql, "BEGIN", SDB_SQL_WHOLE, &begin, NULL));
    answer(SDB_INSERT, NULL, SDB_DENY);
    ck_assert_int_eq(sdb_stmt_step(insert), SDB_DENIED);
    answer(SDB_INSERT, NULL, SDB_IGNORE);
    ck_assert_int_eq(sdb_stmt_step(insert), SDB_END);
    answer(SDB_TRANSACTION, NULL, SDB_DENY);
    ck_assert_int_eq(sdb_stmt_step(begin), SDB_DENIED);
    sdb_sql_on_access(sql, NULL, NULL);
    ck_assert_int_eq(sdb_stmt_step(insert), SDB_END);
    sdb_stmt_free(insert);
    sdb_stmt_free(begin);
    GIVES("SELECT count(*) FROM log", "1");
}
END_TEST

START_TEST(what_tables_do_by_themselves_is_not_asked_for)
{
    DO("PRAGMA foreign_keys = ON; PRAGMA count_changes = ON; CREATE TABLE p(i INTEGER PRIMARY "
       "KEY); CREATE TABLE c(i REFERENCES p ON DELETE CASCADE)");
    GIVES("INSERT INTO p VALUES(1); INSERT INTO c VALUES(1), (1)", "1;2");
    ASKS("DELETE FROM p", "9 p main");
    GIVES("SELECT count(*) FROM c", "0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("access");
    TCase *cases = tcase_create("access");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, each_thing_that_is_read_is_asked_for_once);
    tcase_add_test(cases, what_is_done_is_asked_for_by_the_statement_and_by_its_triggers);
    tcase_add_test(cases, definitions_are_asked_for);
    tcase_add_test(cases, what_is_denied_does_not_happen);
    tcase_add_test(cases, what_is_ignored_is_nothing);
    tcase_add_test(cases, statements_that_were_prepared_before_ask_too);
    tcase_add_test(cases, what_tables_do_by_themselves_is_not_asked_for);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
