/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_changes.c: a statement that has already run notices each change of its connection.
 * Every test runs with and without an open transaction.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/sql/sqlite3/shim_fixture.h"

static sqlite3 *db, *other;
static sqlite3_stmt *lookup, *update;
static char folder[32], path[64];
static int calls;

static int run(sqlite3_stmt *stmt)
{
    int code;

    OK(sqlite3_bind_int(stmt, 1, 1));
    code = sqlite3_step(stmt);
    (void)sqlite3_reset(stmt);
    return code;
}

static int value_of_row(void)
{
    int value;

    OK(sqlite3_bind_int(lookup, 1, 1));
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_ROW);
    value = sqlite3_column_int(lookup, 0);
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_DONE);
    OK(sqlite3_reset(lookup));
    return value;
}

/* Leaves both statements with recorded checks, and the row with the value 3. */
static void warm_up(int is_in_transaction)
{
    if (is_in_transaction) RUN(db, "BEGIN");
    for (int i = 1; i <= 3; i++) {
        ck_assert_int_eq(run(update), SQLITE_DONE);
        ck_assert_int_eq(value_of_row(), i);
    }
}

static void setup(void)
{
    calls = 0;
    (void)snprintf(folder, sizeof folder, "/tmp/sdb-changes.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/changes.db", folder);
    OK(sqlite3_open(path, &db));
    RUN(db, "CREATE TABLE log(a);"
            "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); INSERT INTO t VALUES (1, 0, 'abc')");
    OK(sqlite3_open(path, &other));
    lookup = prepare(db, "SELECT abs(a), b FROM t WHERE id = ?");
    update = prepare(db, "UPDATE t SET a = a + 1 WHERE id = ?");
}

static void teardown(void)
{
    OK(sqlite3_finalize(lookup));
    OK(sqlite3_finalize(update));
    OK(sqlite3_close(db));
    OK(sqlite3_close(other));
    ck_assert_int_eq(unlink(path), 0);
    (void)rmdir(folder);
}

START_TEST(a_new_trigger_fires_and_a_dropped_one_does_not)
{
    warm_up(_i);
    RUN(db, "CREATE TRIGGER x AFTER UPDATE ON t BEGIN INSERT INTO log VALUES (new.a); END");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    RUN(db, "DROP TRIGGER x");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    RETURNS(db, "SELECT sum(a) FROM log", "4");
}
END_TEST

START_TEST(a_rollback_to_a_savepoint_restores_the_schema)
{
    warm_up(_i);
    RUN(db, "SAVEPOINT s; CREATE TRIGGER x AFTER UPDATE ON t BEGIN SELECT raise(ABORT, 'no'); END");
    ck_assert_int_eq(run(update), SQLITE_CONSTRAINT);
    RUN(db, "ROLLBACK TO s");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    RUN(db, "RELEASE s");
    ck_assert_int_eq(value_of_row(), 4);
}
END_TEST

START_TEST(the_index_of_another_connection_is_maintained)
{
    warm_up(_i);
    if (_i) RUN(db, "COMMIT");
    RUN(other, "CREATE INDEX by_a ON t(a)");
    if (_i) RUN(db, "BEGIN");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    RETURNS(db, "SELECT id FROM t INDEXED BY by_a WHERE a = 4", "1");
}
END_TEST

START_TEST(a_temporary_table_hides_the_main_one)
{
    warm_up(_i);
    RUN(db, "CREATE TEMP TABLE t(id INTEGER PRIMARY KEY, a CHECK (a < 52), b);"
            "INSERT INTO t VALUES (1, 50, '')");
    if (!_i) RUN(other, "BEGIN IMMEDIATE"); /* it needs no lock of the main database any more */
    ck_assert_int_eq(run(update), SQLITE_DONE);
    ck_assert_int_eq(run(update), SQLITE_CONSTRAINT);
    ck_assert_int_eq(value_of_row(), 51);
    RUN(db, "DROP TABLE t");
    ck_assert_int_eq(value_of_row(), 3);
}
END_TEST

START_TEST(query_only_refuses_the_next_write)
{
    warm_up(_i);
    RUN(db, "PRAGMA query_only = ON");
    ck_assert_int_eq(run(update), SQLITE_READONLY);
    RUN(db, "PRAGMA query_only = OFF");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    ck_assert_int_eq(value_of_row(), 4);
}
END_TEST

static void return_seven(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    (void)values;
    sqlite3_result_int(context, 7);
}

START_TEST(a_new_function_replaces_the_builtin_one)
{
    warm_up(_i);
    OK(sqlite3_create_function(db, "abs", 1, SQLITE_UTF8, NULL, return_seven, NULL, NULL));
    ck_assert_int_eq(value_of_row(), 7);
}
END_TEST

static int count_trace(unsigned event, void *context, void *a, void *b)
{
    (void)event;
    (void)context;
    (void)a;
    (void)b;
    calls++;
    return 0;
}

static int cancel(void *context)
{
    (void)context;
    return 1;
}

static int deny(void *context, int action, const char *a, const char *b, const char *c,
                const char *d)
{
    (void)context;
    (void)action;
    (void)a;
    (void)b;
    (void)c;
    (void)d;
    return 1;
}

static int count_commit(void *context, sqlite3 *connection, const char *schema, int pages)
{
    (void)context;
    (void)connection;
    (void)schema;
    (void)pages;
    calls++;
    return SQLITE_OK;
}

START_TEST(callbacks_see_the_next_execution)
{
    warm_up(_i);
    OK(sqlite3_trace_v2(db, SQLITE_TRACE_STMT, count_trace, NULL));
    ck_assert_int_eq(value_of_row(), 3);
    OK(sqlite3_trace_v2(db, 0, NULL, NULL));
    ck_assert_int_eq(value_of_row(), 3);
    ck_assert_int_eq(calls, 1);
    sqlite3_progress_handler(db, 1, cancel, NULL);
    ck_assert_int_eq(run(lookup), SQLITE_INTERRUPT);
    sqlite3_progress_handler(db, 0, NULL, NULL);
    ck_assert_int_eq(value_of_row(), 3);
    OK(sqlite3_set_authorizer(db, deny, NULL));
    ck_assert_int_eq(run(lookup), SQLITE_AUTH);
    OK(sqlite3_set_authorizer(db, NULL, NULL));
    ck_assert_int_eq(run(update), SQLITE_DONE);
    (void)sqlite3_wal_hook(db, count_commit, NULL);
    ck_assert_int_eq(run(update), SQLITE_DONE);
    if (_i) RUN(db, "COMMIT");
    ck_assert_int_eq(calls, 2);
}
END_TEST

START_TEST(the_write_lock_follows_the_transaction)
{
    warm_up(_i);
    if (_i) RUN(db, "COMMIT");
    RUN(other, "BEGIN IMMEDIATE");
    ck_assert_int_eq(run(update), SQLITE_BUSY);
    RUN(other, "ROLLBACK");
    RUN(db, "BEGIN");
    ck_assert_int_eq(value_of_row(), 3);
    RUN(other, "UPDATE t SET a = 20");
    ck_assert_int_eq(value_of_row(), 3);
    RUN(db, "COMMIT");
    ck_assert_int_eq(run(update), SQLITE_DONE);
    RUN(other, "UPDATE t SET a = a * 2");
    ck_assert_int_eq(value_of_row(), 42);
}
END_TEST

START_TEST(a_lookup_sees_what_an_open_blob_has_written)
{
    sqlite3_blob *blob;

    warm_up(_i);
    OK(sqlite3_blob_open(db, "main", "t", "b", 1, 1, &blob));
    OK(sqlite3_blob_write(blob, "X", 1, 1));
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(lookup, 1), "aXc");
    OK(sqlite3_reset(lookup));
    OK(sqlite3_blob_close(blob));
}
END_TEST

START_TEST(a_key_of_another_type_finds_the_row)
{
    warm_up(_i);
    OK(sqlite3_bind_text(lookup, 1, "1", -1, SQLITE_STATIC));
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_ROW);
    OK(sqlite3_reset(lookup));
    OK(sqlite3_bind_double(lookup, 1, 1.5));
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_DONE);
    OK(sqlite3_bind_null(lookup, 1));
    ck_assert_int_eq(sqlite3_step(lookup), SQLITE_DONE);
    ck_assert_int_eq(value_of_row(), 3);
}
END_TEST

START_TEST(a_cached_commit_is_authorized_again)
{
    for (int i = 0; i < 4; i++) {
        RUN(db, "BEGIN IMMEDIATE");
        RUN(db, "COMMIT");
    }
    RUN(db, "BEGIN IMMEDIATE");
    OK(sqlite3_set_authorizer(db, deny, NULL));
    ck_assert_int_eq(sqlite3_exec(db, "COMMIT", NULL, NULL, NULL), SQLITE_AUTH);
    ck_assert(!sqlite3_get_autocommit(db));
}
END_TEST

/* The denied statement loses its plan, and with it the steps that the last check found. */
START_TEST(a_statement_is_checked_again_after_its_plan_changes)
{
    sqlite3_stmt *pragma = prepare(db, "PRAGMA application_id = 5");

    OK(sqlite3_set_authorizer(db, deny, NULL));
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(sqlite3_step(pragma), SQLITE_AUTH);
        (void)sqlite3_reset(pragma);
    }
    OK(sqlite3_set_authorizer(db, NULL, NULL));
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(sqlite3_step(pragma), SQLITE_DONE);
        OK(sqlite3_reset(pragma));
    }
    OK(sqlite3_finalize(pragma));
    RETURNS(db, "PRAGMA application_id", "5");
}
END_TEST

static void attach_aux(void)
{
    char text[160];

    (void)snprintf(text, sizeof text, "ATTACH '%s/aux.db' AS aux", folder);
    RUN(db, text);
    RUN(db, "CREATE TABLE aux.u(a, b)");
}

static void remove_aux(void)
{
    char aux[64];

    (void)snprintf(aux, sizeof aux, "%s/aux.db", folder);
    ck_assert_int_eq(unlink(aux), 0);
}

START_TEST(a_stale_change_of_a_detached_table_fails)
{
    attach_aux();
    sqlite3_stmt *stmt = prepare(db, "UPDATE aux.u SET a = 1 WHERE b = ?");

    RUN(db, "CREATE TEMP TABLE z(a); DETACH aux");
    ck_assert_int_eq(run(stmt), SQLITE_ERROR);
    (void)sqlite3_finalize(stmt);
    remove_aux();
}
END_TEST

START_TEST(a_table_that_is_hidden_no_longer_is_locked)
{
    char text[160];

    attach_aux();
    sqlite3_stmt *stmt = prepare(db, "INSERT INTO u VALUES (?, 2)");

    RUN(db, "BEGIN; INSERT INTO log VALUES (1);"
            "SAVEPOINT s; CREATE TEMP TABLE u(a, b); ROLLBACK TO s");
    ck_assert_int_eq(run(stmt), SQLITE_DONE);
    (void)snprintf(text, sizeof text, "ATTACH '%s/aux.db' AS aux", folder);
    RUN(other, text);
    ck_assert_int_eq(sqlite3_exec(other, "INSERT INTO u VALUES (3, 4)", NULL, NULL, NULL),
                     SQLITE_BUSY);
    OK(sqlite3_finalize(stmt));
    RUN(db, "COMMIT; DETACH aux");
    RUN(other, "DETACH aux");
    remove_aux();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_new_trigger_fires_and_a_dropped_one_does_not,
                                  a_rollback_to_a_savepoint_restores_the_schema,
                                  the_index_of_another_connection_is_maintained,
                                  a_temporary_table_hides_the_main_one,
                                  query_only_refuses_the_next_write,
                                  a_new_function_replaces_the_builtin_one,
                                  callbacks_see_the_next_execution,
                                  the_write_lock_follows_the_transaction,
                                  a_lookup_sees_what_an_open_blob_has_written,
                                  a_key_of_another_type_finds_the_row};
    Suite *suite = suite_create("sqlite3_changes");
    TCase *cases = tcase_create("sqlite3_changes");

    tcase_add_checked_fixture(cases, setup, teardown);
    for (size_t i = 0; i < sizeof tests / sizeof(const TTest *); i++)
        tcase_add_loop_test(cases, tests[i], 0, 2);
    tcase_add_test(cases, a_stale_change_of_a_detached_table_fails);
    tcase_add_test(cases, a_table_that_is_hidden_no_longer_is_locked);
    tcase_add_test(cases, a_cached_commit_is_authorized_again);
    tcase_add_test(cases, a_statement_is_checked_again_after_its_plan_changes);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
