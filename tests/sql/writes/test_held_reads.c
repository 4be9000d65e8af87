/* SPDX-License-Identifier: Apache-2.0 */
/* test_held_reads.c: writes of a connection that has an unfinished statement or blob handle. */
#include <pthread.h>
#include <sdb/blob.h>
#include <sdb/locking.h>

#include "tests/sql/sql_memory.h"

#define STALE "while a statement or blob handle of this one was unfinished"
#define OWN_WRITE "UPDATE stock SET n = n + 1 WHERE id = 1"
#define FIRST_COUNT "SELECT n FROM stock WHERE id = 1"

static sdb_sql *other;
static sdb_stmt *query;

static void setup(void)
{
    open_memory();
    OK(sdb_sql_open(db, NULL, &other));
    DO("CREATE TABLE stock(id INTEGER PRIMARY KEY, n, note);"
       "INSERT INTO stock VALUES (1, 0, 'a'), (2, 0, 'b'), (3, 0, 'c')");
    query = NULL;
}

static void teardown(void)
{
    sdb_stmt_free(query);
    sdb_sql_close(other);
    close_memory();
}

static void start_query(const char *text)
{
    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &query, NULL));
    OK(sdb_stmt_step(query));
}

static void let_other_write(void)
{
    OK(sdb_sql_exec(other, "UPDATE stock SET n = n + 10 WHERE id = 1", NULL, NULL));
}

static const char *const queries[] = {
    "SELECT n FROM stock", FIRST_COUNT, "SELECT sum(n) FROM stock", "PRAGMA user_version",
    "UPDATE stock SET note = 'd' RETURNING n", "DELETE FROM stock WHERE id = 3 RETURNING n",
    "INSERT INTO stock SELECT id + 3, n, note FROM stock RETURNING n",
    "INSERT INTO stock(id) VALUES (2) ON CONFLICT DO UPDATE SET note = 'd' RETURNING n"};

START_TEST(a_write_fails_until_the_stale_statement_has_ended)
{
    start_query(queries[_i]);
    let_other_write();
    SAYS(sdb_sql_exec(sql, OWN_WRITE, NULL, NULL), SDB_CONFLICT, STALE);
    BALKS("CREATE TABLE t(a)", STALE);
    GIVES(FIRST_COUNT, "10");
    sdb_stmt_reset(query);
    GIVES(OWN_WRITE ";" FIRST_COUNT, "11");
}
END_TEST

START_TEST(a_write_that_reads_no_table_is_no_reader)
{
    static const char *const writes[] = {
        "INSERT INTO stock(n) VALUES (1), (2) RETURNING id",
        "INSERT INTO stock(n) VALUES (1) ON CONFLICT DO NOTHING RETURNING id",
        "SELECT queue_send('q', 'x')"};

    GIVES("SELECT queue_create('q'); CREATE TABLE audit(id);"
          "CREATE TRIGGER g AFTER INSERT ON stock BEGIN INSERT INTO audit VALUES (new.id); END",
          "1");
    start_query(writes[_i]);
    let_other_write();
    GIVES(OWN_WRITE ";" FIRST_COUNT, "11");
}
END_TEST

START_TEST(a_transaction_keeps_the_read_that_preceded_it)
{
    start_query(FIRST_COUNT);
    let_other_write();
    DO(_i ? "SAVEPOINT s" : "BEGIN");
    sdb_stmt_reset(query);
    DO(OWN_WRITE);
    SAYS(sdb_sql_exec(sql, "COMMIT", NULL, NULL), SDB_CONFLICT, STALE);
    GIVES("BEGIN;" OWN_WRITE "; COMMIT;" FIRST_COUNT, "11");
}
END_TEST

START_TEST(a_statement_is_a_reader_after_its_transaction)
{
    DO("BEGIN");
    start_query("SELECT n FROM stock");
    DO(_i ? OWN_WRITE "; COMMIT" : "ROLLBACK");
    DO(OWN_WRITE);
    let_other_write();
    BALKS(OWN_WRITE, STALE);
}
END_TEST

START_TEST(a_loop_writes_while_no_other_connection_does)
{
    let_other_write();
    start_query("SELECT id FROM stock");
    do {
        DO(OWN_WRITE "; BEGIN;" OWN_WRITE "; COMMIT; CREATE TABLE t(a); DROP TABLE t");
        DO("BEGIN;" OWN_WRITE "; PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'");
        ck_assert_str_eq(sql_rows(other, "BEGIN;" OWN_WRITE "; ROLLBACK; SELECT 1 FROM stock"),
                         "1;1;1");
    } while (sdb_stmt_step(query) == SDB_OK);
    GIVES(FIRST_COUNT, "19");
}
END_TEST

START_TEST(only_a_database_that_was_read_becomes_stale)
{
    DO("ATTACH ':memory:' AS aux; CREATE TABLE aux.t(a); INSERT INTO t VALUES (1);"
       "CREATE TEMP TABLE scratch(a)");
    start_query("SELECT a FROM t");
    let_other_write();
    GIVES(OWN_WRITE ";" FIRST_COUNT, "11");
    let_other_write();
    BALKS(OWN_WRITE, STALE);
    DO("INSERT INTO t VALUES (2); INSERT INTO scratch VALUES (1)");
}
END_TEST

START_TEST(a_virtual_table_that_is_called_counts_as_read)
{
    DO("CREATE VIRTUAL TABLE notes USING fts5(note); INSERT INTO notes SELECT note FROM stock");
    start_query("SELECT rowid FROM notes('a OR b')");
    let_other_write();
    BALKS(OWN_WRITE, STALE);
}
END_TEST

START_TEST(an_open_blob_handle_is_a_reader)
{
    sdb_blob *blob;

    OK(sdb_blob_open(sql, NULL, "stock", "note", 2, _i ? SDB_BLOB_WRITE : SDB_BLOB_READ, &blob));
    DO(OWN_WRITE);
    let_other_write();
    BALKS(OWN_WRITE, STALE);
    OK(sdb_blob_close(blob));
    GIVES(OWN_WRITE ";" FIRST_COUNT, "12");
}
END_TEST

START_TEST(a_blob_handle_stores_nothing_beside_a_stale_statement)
{
    sdb_blob *blob;

    start_query("SELECT note FROM stock");
    let_other_write();
    OK(sdb_blob_open(sql, NULL, "stock", "note", 1, SDB_BLOB_WRITE, &blob));
    OK(sdb_blob_write(blob, 0, "z", 1));
    SAYS(sdb_blob_close(blob), SDB_CONFLICT, STALE);
    GIVES("SELECT note FROM stock WHERE id = 1", "a");
}
END_TEST

START_TEST(a_connection_with_locks_is_refused_before_it_writes)
{
    sdb_sql_use_locks(sql);
    start_query(FIRST_COUNT);
    OK(sdb_sql_begin_write(sql, db));
    if (_i) DO("BEGIN");
    let_other_write();
    SAYS(sdb_sql_begin_write(sql, db), SDB_CONFLICT, STALE);
}
END_TEST

enum { THREADS = 4, INCREMENTS = 200 };

/* Writes back what an unfinished query has returned, plus 1. Returns NULL if nothing failed. */
static void *increment(void *connection)
{
    sdb_stmt *read = NULL, *write = NULL;
    sdb_status status = sdb_stmt_prepare(connection, FIRST_COUNT, SDB_SQL_WHOLE, &read, NULL);

    if (status == SDB_OK)
        status = sdb_stmt_prepare(connection, "UPDATE stock SET n = ? WHERE id = 1", SDB_SQL_WHOLE,
                                  &write, NULL);
    for (int done = 0; status >= SDB_OK && done < INCREMENTS;) {
        status = sdb_stmt_step(read);
        if (status == SDB_OK) status = sdb_stmt_bind_int(write, 1, sdb_stmt_int(read, 0) + 1);
        if (status == SDB_OK) status = sdb_stmt_step(write);
        done += status == SDB_END;
        if (status == SDB_CONFLICT) status = SDB_OK;
        sdb_stmt_reset(read);
    }
    sdb_stmt_free(read);
    sdb_stmt_free(write);
    return status == SDB_END ? NULL : connection;
}

START_TEST(threads_lose_no_increment)
{
    sdb_sql *connections[THREADS];
    pthread_t threads[THREADS];
    void *failure;

    for (int i = 0; i < THREADS; i++) {
        OK(sdb_sql_open(db, NULL, &connections[i]));
        ck_assert_int_eq(pthread_create(&threads[i], NULL, increment, connections[i]), 0);
    }
    for (int i = 0; i < THREADS; i++) {
        ck_assert_int_eq(pthread_join(threads[i], &failure), 0);
        ck_assert_ptr_null(failure);
        sdb_sql_close(connections[i]);
    }
    GIVES(FIRST_COUNT, "800");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("held_reads");
    TCase *cases = tcase_create("held_reads");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_write_fails_until_the_stale_statement_has_ended, 0,
                        sizeof queries / sizeof *queries);
    tcase_add_loop_test(cases, a_write_that_reads_no_table_is_no_reader, 0, 3);
    tcase_add_loop_test(cases, a_transaction_keeps_the_read_that_preceded_it, 0, 2);
    tcase_add_loop_test(cases, a_statement_is_a_reader_after_its_transaction, 0, 2);
    tcase_add_test(cases, a_loop_writes_while_no_other_connection_does);
    tcase_add_test(cases, only_a_database_that_was_read_becomes_stale);
    tcase_add_test(cases, a_virtual_table_that_is_called_counts_as_read);
    tcase_add_loop_test(cases, an_open_blob_handle_is_a_reader, 0, 2);
    tcase_add_test(cases, a_blob_handle_stores_nothing_beside_a_stale_statement);
    tcase_add_loop_test(cases, a_connection_with_locks_is_refused_before_it_writes, 0, 2);
    tcase_add_test(cases, threads_lose_no_increment);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
