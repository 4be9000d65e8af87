/* SPDX-License-Identifier: Apache-2.0 */
/* test_forgotten_rows.c: created and deleted rows leave nothing behind. */
#include "index/kv/core/txn_state.h"
#include "tests/sql/sql_fixture.h"

enum { ROWS = 40000, OPS_MAX = 16000 };

static struct io *io;
static sdb_db *db;
static sdb_sql *sql, *other;

static void setup(void)
{
    const sdb_options options = kv_options(4096);

    io = kv_disk(1);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_open(db, NULL, &other));
}

static void teardown(void)
{
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    sdb_sql_close(other);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static const char *const schemas[] = {
    "CREATE TABLE t(id INTEGER PRIMARY KEY, k UNIQUE, v)",
    "CREATE TABLE t(id INTEGER PRIMARY KEY, k UNIQUE, v); CREATE INDEX by_v ON t(v)",
    "CREATE TABLE t(id INTEGER PRIMARY KEY, k UNIQUE, v UNIQUE)",
    "CREATE TABLE t(id PRIMARY KEY, k UNIQUE, v) WITHOUT ROWID; CREATE INDEX by_v ON t(v)"};

enum { SCHEMAS = sizeof schemas / sizeof *schemas };

static void replace_rows(void)
{
    DO("REPLACE INTO t SELECT value, value % 10, value FROM generate_series(1, 40000)");
}

static sdb_stmt *prepare(const char *text)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, text, strlen(text), &stmt, NULL));
    return stmt;
}

static void run_with(sdb_stmt *stmt, int64_t number)
{
    MUST(sdb_stmt_bind_int(stmt, 1, number));
    if (sdb_stmt_step(stmt) != SDB_END) ck_abort_msg("%s", sdb_errmsg());
    sdb_stmt_reset(stmt);
}

static void insert_and_delete_rows(void)
{
    sdb_stmt *insert = prepare("INSERT INTO t VALUES (?1, ?1, ?1)");
    sdb_stmt *delete = prepare("DELETE FROM t WHERE id = ?1 - 10");

    for (int64_t i = 1; i <= ROWS; i++) {
        run_with(insert, i);
        run_with(delete, i);
    }
    sdb_stmt_free(insert);
    sdb_stmt_free(delete);
}

/* In one statement or many, with or without a savepoint. */
START_TEST(the_write_set_follows_the_rows_that_are_left)
{
    DO(schemas[_i / 4]);
    DO(_i & 1 ? "BEGIN; SAVEPOINT s" : "BEGIN");
    (_i & 2 ? replace_rows : insert_and_delete_rows)();
    ck_assert_uint_lt(sdb_sql_txn(sql)->writes.count, OPS_MAX);
    GIVES("COMMIT; SELECT count(*), min(id), max(v) FROM t", "10|39991|40000");
}
END_TEST

/* Each REPLACE takes a new rowid. The statement is its own transaction. */
START_TEST(a_statement_logs_only_the_rows_that_are_left)
{
    DO("CREATE TABLE t(k TEXT PRIMARY KEY, v)");
    const uint64_t before = kv_stats(db).log_body_bytes;

    DO("REPLACE INTO t SELECT 'k' || (value % 100), value FROM generate_series(1, 200000)");
    GIVES("SELECT count(*), max(v) FROM t", "100|200000");
    ck_assert_uint_lt(kv_stats(db).log_body_bytes - before, 200000); /* under a byte each */
    ck_assert_uint_eq(kv_stats(db).spilled_bytes, 0);
}
END_TEST

START_TEST(a_savepoint_keeps_the_rows_that_it_needs)
{
    DO(schemas[_i]);
    DO("INSERT INTO t VALUES (-1, 1, -1); BEGIN; INSERT INTO t VALUES (-2, 2, -2); SAVEPOINT s");
    replace_rows();
    GIVES("ROLLBACK TO s; COMMIT; SELECT * FROM t ORDER BY k", "-1|1|-1;-2|2|-2");
}
END_TEST

START_TEST(a_row_of_another_transaction_keeps_its_index_entries)
{
    DO(schemas[_i]);
    DO("BEGIN");
    replace_rows();
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES (20000, 'other', 20000)"), "");
    GIVES("COMMIT; SELECT id, k FROM t WHERE v = 20000", "20000|other");
}
END_TEST

START_TEST(a_row_that_is_left_still_conflicts)
{
    DO(schemas[_i]);
    DO("BEGIN");
    replace_rows();
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES (20000, 3, 20000)"), "");
    BALKS("COMMIT", "SDB_CONFLICT");
}
END_TEST

/* What a text index has stored for the deleted row must not meet another row with that id. */
START_TEST(a_transaction_that_writes_a_model_still_conflicts)
{
    DO(schemas[0]);
    DO("CREATE VIRTUAL TABLE f USING fts5(v, content = t, content_rowid = id)");
    DO("BEGIN; INSERT INTO f(rowid, v) VALUES (20000, 20000)");
    DO("INSERT INTO f(f, rowid, v) VALUES ('delete', 20000, 20000)");
    replace_rows();
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES (20000, 'other', 20000)"), "");
    BALKS("COMMIT", "SDB_CONFLICT");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("forgotten_rows");
    TCase *cases = tcase_create("rows");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, the_write_set_follows_the_rows_that_are_left, 0, 4 * SCHEMAS);
    tcase_add_test(cases, a_statement_logs_only_the_rows_that_are_left);
    tcase_add_loop_test(cases, a_savepoint_keeps_the_rows_that_it_needs, 0, SCHEMAS);
    tcase_add_loop_test(cases, a_row_of_another_transaction_keeps_its_index_entries, 0, SCHEMAS);
    tcase_add_loop_test(cases, a_row_that_is_left_still_conflicts, 0, SCHEMAS);
    tcase_add_test(cases, a_transaction_that_writes_a_model_still_conflicts);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
