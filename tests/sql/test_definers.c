/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_definers.c: one connection defines something of a table that others write to. No row gets
 * past an index, a trigger or a rule, and none keeps a form that the table no longer has.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

static sdb_sql *other;

static void setup(void)
{
    open_memory();
    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE t(a, b, c); CREATE TABLE u(a); INSERT INTO t VALUES(1, 1, 1);"
       "CREATE TABLE l(a, b) ENGINE = LSM; PRAGMA writable_schema = ON");
}

static void teardown(void)
{
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(other);
    close_memory();
}

#define OTHER(text, wanted) ck_assert_str_eq(sql_rows(other, text), wanted)
#define LOSES(who, text) ck_assert_ptr_nonnull(strstr(sql_rows(who, text), "SDB_CONFLICT"))

/* ---- by turns ----------------------------------------------------------------------------- */

static const struct {
    const char *definition, *change;
} meetings[] = {
    {"CREATE INDEX i ON t(a)", "INSERT INTO t(a) VALUES(2)"},
    {"CREATE UNIQUE INDEX i ON t(a)", "UPDATE t SET a = 2"},
    {"CREATE INDEX i ON t(a)", "DELETE FROM t"},
    {"CREATE INDEX i ON l(a)", "INSERT INTO l(a) VALUES(2)"},
    {"ALTER TABLE t DROP COLUMN b", "INSERT INTO t(a, c) VALUES(2, 3)"},
    {"ALTER TABLE t ADD COLUMN d CHECK (a < 9)", "INSERT INTO t(a) VALUES(2)"},
    {"ALTER TABLE t ADD CHECK (a < 9)", "INSERT INTO t(a) VALUES(2)"},
    {"ALTER TABLE t ALTER a SET NOT NULL", "INSERT INTO t(a) VALUES(2)"},
    {"CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END", "INSERT INTO t(a) VALUES(2)"},
    {"UPDATE sqlite_schema SET sql = 'CREATE TABLE t(a NOT NULL, b, c)' WHERE name = 't'",
     "INSERT INTO t(a) VALUES(2)"}};

START_TEST(a_writer_who_began_before_a_definition_runs_again)
{
    OTHER("BEGIN", "");
    OTHER(meetings[_i].change, "");
    DO(meetings[_i].definition);
    LOSES(other, "COMMIT");
    OTHER(meetings[_i].change, "");
}
END_TEST

START_TEST(a_definition_that_is_open_keeps_writers_out)
{
    DO("BEGIN");
    DO(meetings[_i].definition);
    OTHER("BEGIN", "");
    OTHER(meetings[_i].change, "");
    LOSES(other, "COMMIT");
    OTHER("INSERT INTO u VALUES(1); SELECT count(*) FROM t", "1");
    DO("INSERT INTO t(a) VALUES(3); COMMIT");
    OTHER("INSERT INTO t(a) VALUES(4); SELECT count(*) FROM t", "3");
}
END_TEST

START_TEST(a_definition_of_what_has_changed_since_its_snapshot_runs_again)
{
    DO("BEGIN");
    OTHER(meetings[_i].change, "");
    LOSES(sql, meetings[_i].definition);
    DO("ROLLBACK");
    DO(meetings[_i].definition);
}
END_TEST

START_TEST(others_go_on_where_nothing_has_come_of_it)
{
    DO("CREATE INDEX i ON t(a)");
    OTHER("BEGIN; INSERT INTO t(a) VALUES(2)", "");
    DO("BEGIN; CREATE INDEX j ON t(b); ROLLBACK; CREATE INDEX IF NOT EXISTS i ON t(a);"
       "CREATE INDEX k ON u(a); CREATE TABLE v(a);"
       "CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM u; END");
    OTHER("COMMIT; SELECT count(*) FROM t", "2");
}
END_TEST

START_TEST(a_writer_of_an_index_that_was_dropped_runs_again)
{
    DO("CREATE INDEX i ON t(a)");
    OTHER("BEGIN; INSERT INTO t(a) VALUES(2)", "");
    DO("DROP INDEX i");
    LOSES(other, "INSERT INTO t(a) VALUES(3)");
    LOSES(other, "COMMIT");
}
END_TEST

START_TEST(a_snapshot_has_the_tables_that_were_dropped_behind_it)
{
    sdb_stmt *begin; /* preparing reads the schema: that is to come behind the DROP */

    OK(sdb_stmt_prepare(other, "BEGIN", SDB_SQL_WHOLE, &begin, NULL));
    DO("CREATE TABLE x(a UNIQUE); INSERT INTO x VALUES('old')");
    ck_assert_int_eq(sdb_stmt_step(begin), SDB_END);
    sdb_stmt_free(begin);
    DO("DROP TABLE x");
    if (_i) DO("CREATE TABLE x(a UNIQUE); INSERT INTO x VALUES('new')");
    OTHER("SELECT * FROM x; SELECT a FROM x WHERE a > ''; COMMIT", "old;old");
}
END_TEST

START_TEST(a_table_that_was_made_again_is_not_taken_for_the_one_before)
{
    sdb_keyspace *in_the_way;

    OTHER("CREATE TABLE x(a UNIQUE); SELECT * FROM x", "");
    DO("DROP TABLE x");
    /* as of a definition that is still open: the next index gets a keyspace of another name */
    OK(sdb_keyspace_open(db, "sql/sqlite_autoindex_x_1/5", SDB_KEYSPACE_MUST_MAKE, &in_the_way));
    DO("CREATE TABLE x(a UNIQUE); INSERT INTO x VALUES(7)");
    OTHER("SELECT a FROM x WHERE a = 7", "7");
}
END_TEST

START_TEST(a_query_that_is_half_way_lists_the_columns_that_its_snapshot_has)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(other, "SELECT 0 UNION ALL SELECT count(*) FROM pragma_table_info('t')",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    DO("DROP TABLE t");
    OTHER("SELECT * FROM u", "");
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 3);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_definition_that_was_undone_keeps_nobody_out)
{
    DO("INSERT INTO t(a) VALUES(1); BEGIN; CREATE INDEX k ON u(a)");
    if (_i)
        DO("SAVEPOINT s; DROP TABLE t; CREATE INDEX j ON u(a); ROLLBACK TO s");
    else
        BALKS("CREATE UNIQUE INDEX i ON t(a)", "UNIQUE");
    OTHER("BEGIN; INSERT INTO t(a) VALUES(2); COMMIT", "");
    LOSES(other, "BEGIN; INSERT INTO u VALUES(2); COMMIT");
    LOSES(sql, "CREATE INDEX i ON t(a)");
    DO("COMMIT");
}
END_TEST

START_TEST(a_trigger_that_was_dropped_is_fired_by_no_later_commit)
{
    DO("CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO u VALUES(1); END");
    OTHER("BEGIN; INSERT INTO t(a) VALUES(2)", "");
    DO("DROP TRIGGER g");
    LOSES(other, "COMMIT");
}
END_TEST

/* ---- at once ------------------------------------------------------------------------------ */

enum { WRITERS = 2, ROUNDS = 30 };

static atomic_bool is_over;
static atomic_uint added;

/* Answers its failure, if there is one. */
static void *write_on(void *room)
{
    sdb_status status;
    sdb_sql *own = NULL;

    for (status = sdb_sql_open(db, NULL, &own); status == SDB_OK && !is_over;) {
        status = sdb_sql_exec(own, "INSERT INTO t(a, c) VALUES(random(), 1)", NULL, NULL);
        added += status == SDB_OK;
    }
    (void)snprintf(room, 200, "%s", status == SDB_OK ? "" : sdb_errmsg());
    sdb_sql_close(own);
    return room;
}

START_TEST(definitions_get_through_a_busy_table_and_no_writer_fails)
{
    char said[WRITERS][200], wanted[20];
    pthread_t threads[WRITERS];

    is_over = false;
    added = 0;
    for (int i = 0; i < WRITERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, write_on, said[i]), 0);
    for (int i = 0; i < ROUNDS; i++) {
        DO("CREATE INDEX i ON t(a); ALTER TABLE t DROP COLUMN b");
        GIVES("PRAGMA integrity_check; SELECT count(*) FROM t WHERE c IS NOT 1", "ok;0");
        DO("DROP INDEX i; ALTER TABLE t ADD COLUMN b");
        if (added > 3000) break; /* each round reads them all */
    }
    is_over = true;
    for (int i = 0; i < WRITERS; i++) {
        ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
        ck_assert_str_eq(said[i], "");
    }
    (void)snprintf(wanted, sizeof wanted, "%u", added + 1);
    GIVES("SELECT count(*) FROM t", wanted);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("definers");
    TCase *turns = tcase_create("turns"), *threads = tcase_create("threads");

    tcase_add_checked_fixture(turns, setup, teardown);
    tcase_add_loop_test(turns, a_writer_who_began_before_a_definition_runs_again, 0,
                        COUNT(meetings));
    tcase_add_loop_test(turns, a_definition_that_is_open_keeps_writers_out, 0, COUNT(meetings));
    tcase_add_loop_test(turns, a_definition_of_what_has_changed_since_its_snapshot_runs_again, 0,
                        COUNT(meetings));
    tcase_add_test(turns, others_go_on_where_nothing_has_come_of_it);
    tcase_add_test(turns, a_writer_of_an_index_that_was_dropped_runs_again);
    tcase_add_loop_test(turns, a_snapshot_has_the_tables_that_were_dropped_behind_it, 0, 2);
    tcase_add_test(turns, a_table_that_was_made_again_is_not_taken_for_the_one_before);
    tcase_add_test(turns, a_query_that_is_half_way_lists_the_columns_that_its_snapshot_has);
    tcase_add_loop_test(turns, a_definition_that_was_undone_keeps_nobody_out, 0, 2);
    tcase_add_test(turns, a_trigger_that_was_dropped_is_fired_by_no_later_commit);
    suite_add_tcase(suite, turns);
    tcase_add_checked_fixture(threads, setup, teardown);
    tcase_set_timeout(threads, 120);
    tcase_add_loop_test(threads, definitions_get_through_a_busy_table_and_no_writer_fails, 0, 10);
    suite_add_tcase(suite, threads);
    return suite_run(suite);
}
