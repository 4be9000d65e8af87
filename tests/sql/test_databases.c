/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_databases.c: temporary tables, and databases that are attached: whose names mean what, and
 * one transaction over them all.
 */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

enum { ROUNDS = 300 };

/* Databases by the names that ATTACH is told. */
static struct {
    const char *name;
    sdb_db *db;
    unsigned uses;
} handles[] = {{"one", NULL, 0}, {"two", NULL, 0}, {"three", NULL, 0}};

static sdb_sql *sql;
static char nowhere[] = "/there/is/no/such/folder/x";

static sdb_status attach(void *context, const char *path, sdb_db **out)
{
    for (int i = 0; i < 3; i++)
        if (strcmp(handles[i].name, path) == 0) {
            __atomic_add_fetch(&handles[i].uses, 1, __ATOMIC_RELAXED);
            *out = handles[i].db;
            return SDB_OK;
        }
    return sdb_open(context, NULL, out); /* which is no path */
}

static void detach(void *context, sdb_db *db)
{
    (void)context;
    for (int i = 0; i < 3; i++)
        if (handles[i].db == db) __atomic_sub_fetch(&handles[i].uses, 1, __ATOMIC_RELAXED);
}

static sdb_sql *connect(int number)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *made;

    options.attach = attach;
    options.detach = detach;
    options.context = nowhere;
    OK(sdb_sql_open(handles[number].db, &options, &made));
    return made;
}

static void setup(void)
{
    for (int i = 0; i < 3; i++) OK(sdb_open(":memory:", NULL, &handles[i].db));
    sql = connect(0);
}

static void teardown(void)
{
    sdb_sql_close(sql);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(handles[i].uses, 0);
        OK(sdb_close(handles[i].db));
    }
}

START_TEST(temporary_tables_hide_others_and_are_seen_by_nobody_else)
{
    sdb_sql *other = connect(0);

    DO("CREATE TABLE t(a); INSERT INTO t VALUES('lasting')");
    DO("CREATE TEMP TABLE t(b UNIQUE); INSERT INTO t VALUES('mine')");
    GIVES("SELECT b FROM t; SELECT a FROM main.t; SELECT * FROM temp.t", "mine;lasting;mine");
    ck_assert_str_eq(sql_rows(other, "SELECT * FROM t"), "lasting");
    ck_assert_str_eq(sql_rows(other, "SELECT count(*) FROM sqlite_temp_schema"), "0");
    GIVES("SELECT name FROM sqlite_temp_schema", "t;sqlite_autoindex_t_1");
    GIVES("SELECT name FROM sqlite_schema", "t");
    DO("DROP TABLE t");
    GIVES("SELECT * FROM t", "lasting");
    GIVES("CREATE TEMP TABLE main.u(a)",
          "SDB_INVALID: what is temporary is in no database but temp: \"u\"");
    sdb_sql_close(other);
}
END_TEST

START_TEST(views_and_triggers_go_on_with_the_tables_that_they_were_made_for)
{
    DO("CREATE TABLE t(a); CREATE TABLE seen(a); INSERT INTO t VALUES(1)");
    DO("CREATE VIEW v AS SELECT a FROM t");
    DO("CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO seen SELECT count(*) FROM t; END");
    DO("CREATE TEMP TABLE t(a); CREATE TEMP TABLE seen(a)");
    DO("INSERT INTO main.t VALUES(2)");
    GIVES("SELECT * FROM v; SELECT * FROM main.seen; SELECT count(*) FROM seen", "1;2;2;0");
    /* temporary ones may name any table */
    DO("CREATE TEMP TRIGGER q AFTER DELETE ON main.t BEGIN INSERT INTO seen VALUES(old.a); END");
    DO("CREATE TEMP VIEW w AS SELECT a FROM main.t");
    GIVES("DELETE FROM main.t WHERE a = 1; SELECT * FROM seen; SELECT * FROM w", "1;2");
    GIVES("SELECT name FROM sqlite_schema WHERE type = 'trigger'", "r");
    DO("DROP TABLE main.t");
    GIVES("SELECT count(*) FROM sqlite_temp_schema WHERE type = 'trigger'", "0");
}
END_TEST

START_TEST(temporary_tables_come_and_go_all_day)
{
    DO("CREATE TABLE t(a)");
    for (int i = 0; i < 1500; i++) {
        if (i == 700) DO("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END");
        if (i == 1400) DO("DROP TRIGGER r");
        DO("CREATE TEMP TABLE q(a UNIQUE); INSERT INTO q VALUES(1)");
        GIVES("SELECT * FROM q; SELECT count(*) FROM sqlite_temp_schema",
              i >= 700 && i < 1400 ? "1;3" : "1;2");
        DO("DROP TABLE q");
    }
}
END_TEST

START_TEST(what_is_temporary_is_rolled_back_as_the_rest_is)
{
    DO("BEGIN; SAVEPOINT a; SAVEPOINT b; CREATE TEMP TABLE t(a); INSERT INTO t VALUES(1)");
    DO("SAVEPOINT c; INSERT INTO t VALUES(2); ROLLBACK TO c");
    GIVES("SELECT * FROM t", "1");
    GIVES("ROLLBACK TO b; SELECT * FROM t",
          "SDB_INVALID: line 1, column 16: there is no table \"t\"");
    DO("CREATE TEMP TABLE t(a); RELEASE a; COMMIT; BEGIN; INSERT INTO t VALUES(3); ROLLBACK");
    GIVES("SELECT count(*) FROM t; DROP TABLE t; SELECT count(*) FROM sqlite_temp_schema", "0;0");
}
END_TEST

START_TEST(names_find_attached_tables_behind_the_own_ones)
{
    DO("CREATE TABLE t(a); INSERT INTO t VALUES(1); ATTACH 'two' AS x; ATTACH 'three' AS y");
    DO("CREATE TABLE x.t(a); CREATE TABLE x.u(a); CREATE TABLE y.u(a)");
    DO("INSERT INTO x.t VALUES(2); INSERT INTO u VALUES(3); INSERT INTO y.u VALUES(4)");
    GIVES("SELECT * FROM t, u; SELECT * FROM x.t, y.u", "1|3;2|4");
    GIVES("SELECT main.t.a, x.t.a FROM main.t, x.t", "1|2");
    GIVES("SELECT t.a FROM main.t, x.t",
          "SDB_INVALID: line 1, column 8: several tables have a column \"a\"");
    GIVES("PRAGMA database_list; SELECT name FROM pragma_database_list WHERE seq = 3",
          "0|main|;2|x|;3|y|;y");
    GIVES("PRAGMA x.table_info(t); SELECT name FROM pragma_table_info('u', 'y')",
          "0|a||0|NULL|0;a");
    GIVES("PRAGMA x.user_version = 5; PRAGMA x.user_version; PRAGMA user_version", "5;0");
    DO("DETACH x");
    GIVES("SELECT * FROM u; SELECT * FROM x.t",
          "SDB_INVALID: line 1, column 18: there is no table \"x.t\"");
}
END_TEST

START_TEST(definitions_stay_in_their_database)
{
    DO("PRAGMA foreign_keys = ON; ATTACH 'two' AS x; CREATE TABLE p(a PRIMARY KEY)");
    DO("CREATE TABLE x.p(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE)");
    DO("CREATE TABLE x.c(a REFERENCES p ON DELETE CASCADE); CREATE INDEX x.i ON c(a)");
    DO("INSERT INTO x.p(b) VALUES('k'); INSERT INTO x.c VALUES(1); INSERT INTO p VALUES(7)");
    GIVES("INSERT INTO x.c VALUES(7)", "SDB_CONSTRAINT: FOREIGN KEY constraint failed");
    DO("ALTER TABLE x.p RENAME TO q; ALTER TABLE x.q ADD COLUMN n DEFAULT 8");
    DO("ALTER TABLE x.q RENAME COLUMN b TO bb; CREATE VIEW x.v AS SELECT bb, n FROM q");
    GIVES("SELECT * FROM v; SELECT name FROM main.sqlite_schema", "k|8;p;sqlite_autoindex_p_1");
    GIVES("SELECT * FROM x.sqlite_sequence; DELETE FROM q; SELECT count(*) FROM c", "q|1;0");
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql); /* it is all there for whoever opens it */
    sql = connect(1);
    GIVES("SELECT name FROM sqlite_schema WHERE type <> 'index' ORDER BY name",
          "c;q;sqlite_sequence;v");
    DO("DROP TABLE c; DROP TABLE q");
}
END_TEST

START_TEST(what_is_in_use_stays)
{
    sdb_stmt *stmt;

    DO("ATTACH 'two' AS x; CREATE TABLE x.t(a); INSERT INTO t VALUES(1), (2)");
    GIVES("ATTACH 'two' AS y", "SDB_INVALID: two is there already: it is \"x\"");
    GIVES("ATTACH 'three' AS X", "SDB_INVALID: there is already a database called \"X\": choose "
                                 "another name");
    GIVES("DETACH main", "SDB_INVALID: database \"main\" cannot be detached: it belongs to the "
                         "connection");
    GIVES("DETACH 'y' || 1", "SDB_INVALID: there is no database \"y1\" to detach");
    GIVES("ATTACH NULL AS z", "SDB_INVALID: a database has a name, and is somewhere: NULL is "
                              "neither");
    ck_assert_str_eq(strstr(sql_rows(sql, "ATTACH 'four' AS z"), "No such"),
                     "No such file or directory; check the path, and that its folder is there");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    GIVES("DETACH x", "SDB_BUSY: database \"x\" is in use: end what reads it, and the transaction "
                      "that has changed it");
    sdb_stmt_reset(stmt);
    DO("BEGIN; INSERT INTO t VALUES(3)");
    ck_assert_int_eq(strncmp(sql_rows(sql, "DETACH x"), "SDB_BUSY", 8), 0);
    DO("ROLLBACK; BEGIN; DETACH x; COMMIT");
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    for (int i = 0; i < 10; i++) {
        char text[64];

        (void)snprintf(text, sizeof text, "ATTACH ':memory:' AS d%d", i);
        ck_assert_int_eq(strncmp(sql_rows(sql, text), "SDB_INVALID", 11), 0); /* see attach() */
    }
}
END_TEST

/* Adds one to a number in each of two databases, which connections have in turned order. */
static void *add_to_both(void *context)
{
    sdb_sql *own = context;

    for (int i = 0; i < ROUNDS;) {
        sdb_status status;

        OK(sdb_sql_exec(own, "BEGIN; UPDATE a SET n = n + 1; UPDATE b SET n = n + 1", NULL, NULL));
        status = sdb_sql_exec(own, "COMMIT", NULL, NULL);
        ck_assert_msg(status == SDB_OK || status == SDB_CONFLICT, "%s", sdb_errmsg());
        i += status == SDB_OK;
    }
    return NULL;
}

START_TEST(a_transaction_changes_all_databases_or_none)
{
    sdb_sql *other = connect(1);
    pthread_t thread;

    DO("ATTACH 'two' AS x; CREATE TABLE a(n); CREATE TABLE x.b(n)");
    DO("INSERT INTO a VALUES(0); INSERT INTO b VALUES(0)");
    ck_assert_str_eq(sql_rows(other, "ATTACH 'one' AS x; SELECT a.n + b.n FROM a, b"), "0");
    ck_assert_int_eq(pthread_create(&thread, NULL, add_to_both, other), 0);
    (void)add_to_both(sql);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    GIVES("SELECT a.n, b.n FROM a, b", "600|600");
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_conflict_in_one_database_undoes_the_others)
{
    sdb_sql *other = connect(1);

    DO("ATTACH 'two' AS x; CREATE TABLE a(n); CREATE TABLE x.b(n); CREATE TEMP TABLE c(n)");
    DO("INSERT INTO a VALUES(0); INSERT INTO b VALUES(0)");
    for (int i = 0; i < 2; i++) { /* the database in which it is: whichever is committed first */
        const char *theirs = i ? "ATTACH 'one' AS x; UPDATE a SET n = 5" : "UPDATE b SET n = 5";

        DO("BEGIN; UPDATE a SET n = 1; UPDATE b SET n = 1; INSERT INTO c VALUES(1)");
        ck_assert_str_eq(sql_rows(other, theirs), "");
        ck_assert_int_eq(strncmp(sql_rows(sql, "COMMIT"), "SDB_CONFLICT", 12), 0);
        GIVES("SELECT a.n, b.n FROM a, b; SELECT count(*) FROM c", i ? "5|5;0" : "0|5;0");
    }
    sdb_sql_close(other);
}
END_TEST

START_TEST(what_a_serializable_one_has_only_read_in_a_database_counts)
{
    sdb_sql *other = connect(1);

    DO("ATTACH 'two' AS two; CREATE TABLE a(n); CREATE TABLE two.b(n); CREATE TABLE two.c(n)");
    ck_assert_str_eq(sql_rows(other, "ATTACH 'one' AS one; BEGIN ISOLATION LEVEL SERIALIZABLE;"
                                     "INSERT INTO b SELECT count(*) FROM a"), "");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO a SELECT count(*) FROM b");
    ck_assert_str_eq(sql_rows(_i ? other : sql, "COMMIT"), "");
    ck_assert_ptr_nonnull(strstr(sql_rows(_i ? sql : other, "COMMIT"), "SDB_CONFLICT"));
    GIVES("SELECT count(*) FROM (SELECT * FROM a UNION ALL SELECT * FROM b)", "1");
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO a SELECT count(*) FROM b");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO c VALUES(1)"), ""); /* which it has not read */
    DO("COMMIT");
    sdb_sql_close(other);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("databases");
    TCase *tcase = tcase_create("databases");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, temporary_tables_hide_others_and_are_seen_by_nobody_else);
    tcase_add_test(tcase, views_and_triggers_go_on_with_the_tables_that_they_were_made_for);
    tcase_add_test(tcase, temporary_tables_come_and_go_all_day);
    tcase_add_test(tcase, what_is_temporary_is_rolled_back_as_the_rest_is);
    tcase_add_test(tcase, names_find_attached_tables_behind_the_own_ones);
    tcase_add_test(tcase, definitions_stay_in_their_database);
    tcase_add_test(tcase, what_is_in_use_stays);
    tcase_add_test(tcase, a_transaction_changes_all_databases_or_none);
    tcase_add_test(tcase, a_conflict_in_one_database_undoes_the_others);
    tcase_add_loop_test(tcase, what_a_serializable_one_has_only_read_in_a_database_counts, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
