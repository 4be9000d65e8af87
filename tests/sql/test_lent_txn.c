/* SPDX-License-Identifier: Apache-2.0 */
/* test_lent_txn.c: the calls of sdb/kv.h that end or roll back the transaction of sdb_sql_txn. */
#include <sdb/hook.h>
#include <sdb/prepared.h>
#include <sdb/replication.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

/* Text and series tables buffer their rows, and the temporary table is in another database. */
#define WRITE(n)                                                                                   \
    "INSERT INTO parent VALUES (" #n "); INSERT INTO words VALUES ('w" #n "');"                    \
    "INSERT INTO series VALUES ('2024-01-0" #n "', " #n "); INSERT INTO scratch VALUES (" #n ")"
#define READ                                                                                       \
    "SELECT (SELECT group_concat(id) FROM parent), (SELECT count(*) FROM words('w*')),"            \
    "(SELECT sum(n) FROM series), (SELECT group_concat(n) FROM scratch)"

static struct io *io;
static sdb_db *db;
static sdb_sql *sql;
static int commits, rollbacks;
static bool vetoes;

static int on_commit(void *context)
{
    (void)context;
    commits++;
    return vetoes;
}

static void on_rollback(void *context)
{
    (void)context;
    rollbacks++;
}

static void setup(void)
{
    const sdb_options options = kv_options(4096);

    io = kv_disk(1);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("PRAGMA foreign_keys = ON; CREATE TABLE parent(id INTEGER PRIMARY KEY);"
       "CREATE TABLE child(id REFERENCES parent DEFERRABLE INITIALLY DEFERRED);"
       "CREATE VIRTUAL TABLE words USING fts5(word); CREATE TEMP TABLE scratch(n);"
       "CREATE TABLE series(time TIMESTAMP, n INTEGER) ENGINE = SERIES");
    sdb_sql_on_commit(sql, on_commit, NULL);
    sdb_sql_on_rollback(sql, on_rollback, NULL);
    commits = rollbacks = 0;
    vetoes = false;
}

static void teardown(void)
{
    ck_assert_ptr_null(sdb_sql_txn(sql));
    GIVES("PRAGMA integrity_check; PRAGMA foreign_key_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static void fail_outcome(void *context, sdb_status status)
{
    (void)context;
    ck_abort_msg("an unreplicated commit called back with %s", sdb_status_name(status));
}

START_TEST(commit_stores_buffered_rows_and_other_databases)
{
    DO("BEGIN;" WRITE(1));
    OK(_i ? sdb_txn_commit_async(sdb_sql_txn(sql), fail_outcome, NULL)
          : sdb_txn_commit(sdb_sql_txn(sql)));
    ck_assert(commits == 1 && rollbacks == 0);
    BALKS("ROLLBACK", "no transaction is active");
    GIVES(READ, "1|1|1|1");
}
END_TEST

START_TEST(commit_checks_deferred_keys_and_asks_the_hook)
{
    DO("BEGIN; INSERT INTO child VALUES (9);" WRITE(1));
    SAYS(sdb_txn_commit(sdb_sql_txn(sql)), SDB_CONSTRAINT, "FOREIGN KEY");
    DO("SAVEPOINT outer_one;" WRITE(2));
    vetoes = true;
    SAYS(sdb_txn_commit(sdb_sql_txn(sql)), SDB_CONSTRAINT, "commit hook");
    ck_assert_int_eq(rollbacks, 2);
    GIVES(READ, "NULL|0|NULL|NULL");
}
END_TEST

START_TEST(abort_rolls_the_connection_back)
{
    sdb_stmt *open;

    DO("BEGIN; CREATE TABLE gone(a);" WRITE(1) ";" WRITE(2));
    OK(sdb_stmt_prepare(sql, "SELECT id FROM parent", SDB_SQL_WHOLE, &open, NULL));
    OK(sdb_stmt_step(open));
    sdb_txn_abort(sdb_sql_txn(sql));
    OK(sdb_stmt_step(open));
    IS(sdb_stmt_step(open), SDB_END);
    sdb_stmt_free(open);
    ck_assert_int_eq(rollbacks, 1);
    BALKS("SELECT * FROM gone", "no such table");
    GIVES(WRITE(3) ";" READ, "3|1|3|3");
}
END_TEST

START_TEST(prepare_stores_buffered_rows_and_checks_deferred_keys)
{
    DO("BEGIN; INSERT INTO child VALUES (9)");
    SAYS(sdb_txn_prepare(sdb_sql_txn(sql), "orphan"), SDB_CONSTRAINT, "FOREIGN KEY");
    DO("BEGIN; INSERT INTO words VALUES ('w')");
    OK(sdb_txn_prepare(sdb_sql_txn(sql), "it's"));
    GIVES(READ, "NULL|0|NULL|NULL");
    OK(sdb_prepared_commit(db, "it's"));
    GIVES(READ, "NULL|1|NULL|NULL");
}
END_TEST

START_TEST(savepoints_cover_buffers_and_definitions)
{
    uint64_t first, second;
    sdb_txn *txn;

    DO("BEGIN;" WRITE(1));
    txn = sdb_sql_txn(sql);
    OK(sdb_savepoint_set(txn, &first));
    DO(WRITE(2) "; CREATE TABLE gone(a); SAVEPOINT named; INSERT INTO child VALUES (9)");
    OK(sdb_savepoint_set(txn, &second));
    DO(WRITE(3));
    OK(sdb_savepoint_rollback(txn, second));
    GIVES(READ, "1,2|2|3|1,2");
    for (int again = 0; again < 2; again++) {
        DO(WRITE(4));
        OK(sdb_savepoint_rollback(txn, first));
    }
    IS(sdb_savepoint_rollback(txn, second), SDB_NOTFOUND);
    BALKS("ROLLBACK TO named", "no such savepoint");
    BALKS("SELECT * FROM gone", "no such table");
    GIVES("COMMIT;" READ, "1|1|1|1");
}
END_TEST

static uint64_t outer_savepoint;

static void try_at_each_row(void *aborts, sdb_action action, const char *database,
                            const char *table, int64_t row)
{
    sdb_txn *txn = sdb_sql_txn(sql);
    uint64_t own;

    (void)action, (void)database, (void)table, (void)row;
    SAYS(sdb_txn_commit(txn), SDB_INVALID, "is running");
    SAYS(sdb_txn_prepare(txn, "id"), SDB_INVALID, "is running");
    OK(sdb_savepoint_set(txn, &own));
    OK(sdb_savepoint_rollback(txn, own));
    if (outer_savepoint) IS(sdb_savepoint_rollback(txn, outer_savepoint), SDB_INVALID);
    if (aborts) sdb_txn_abort(txn);
}

START_TEST(a_running_statement_keeps_its_transaction)
{
    outer_savepoint = 0;
    sdb_sql_on_row(sql, try_at_each_row, NULL);
    DO("INSERT INTO parent VALUES (1); BEGIN");
    OK(sdb_savepoint_set(sdb_sql_txn(sql), &outer_savepoint));
    DO("INSERT INTO parent VALUES (2); COMMIT");
    outer_savepoint = 0;
    sdb_sql_on_row(sql, try_at_each_row, &outer_savepoint);
    BALKS("INSERT INTO parent VALUES (3)", "sdb_txn_abort");
    DO("BEGIN; INSERT INTO parent VALUES (4)");
    BALKS("COMMIT", "sdb_txn_abort");
    GIVES("SELECT id FROM parent", "1;2");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lent_txn");
    TCase *cases = tcase_create("lent_txn");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, commit_stores_buffered_rows_and_other_databases, 0, 2);
    tcase_add_test(cases, commit_checks_deferred_keys_and_asks_the_hook);
    tcase_add_test(cases, abort_rolls_the_connection_back);
    tcase_add_test(cases, prepare_stores_buffered_rows_and_checks_deferred_keys);
    tcase_add_test(cases, savepoints_cover_buffers_and_definitions);
    tcase_add_test(cases, a_running_statement_keeps_its_transaction);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
