/* SPDX-License-Identifier: Apache-2.0 */
/* test_bookkeeping.c: concurrent writers share AUTOINCREMENT counters and a graph's names. */
#include <sdb/function.h>
#include <sdb/locking.h>
#include <sdb/replication.h>
#include <stdarg.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { HANDLES = 2, WRITERS = 4, TABLES = 6 };

static struct kv_folder folder;
static sdb_db *dbs[HANDLES];
static sdb_sql *sqls[WRITERS];

static void setup(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SHARED;
    options.durability = SDB_DURABILITY_NONE;
    options.txn_memory_bytes = (uint64_t)64 * KIB;
    kv_folder_make(&folder);
    for (unsigned i = 0; i < HANDLES; i++) OK(sdb_open(kv_in(&folder, "a"), &options, &dbs[i]));
    for (unsigned i = 0; i < WRITERS; i++) OK(sdb_sql_open(dbs[i % HANDLES], NULL, &sqls[i]));
}

static void teardown(void)
{
    for (unsigned i = 0; i < WRITERS; i++) sdb_sql_close(sqls[i]);
    for (unsigned i = HANDLES; i-- > 0;) OK(sdb_close(dbs[i]));
    kv_folder_remove(&folder);
}

/* Runs statements, and returns the first value of the last row. */
__attribute__((format(printf, 2, 3))) static int64_t run(sdb_sql *sql, const char *format, ...)
{
    int64_t result = 0;
    char text[400];
    va_list list;
    size_t used;

    va_start(list, format);
    (void)vsnprintf(text, sizeof text, format, list);
    va_end(list);
    for (const char *at = text; *at; at += used) {
        sdb_status status;
        sdb_stmt *stmt;

        MUST(sdb_stmt_prepare(sql, at, SDB_SQL_WHOLE, &stmt, &used));
        while ((status = sdb_stmt_step(stmt)) == SDB_OK) result = sdb_stmt_int(stmt, 0);
        if (status != SDB_END) ck_abort_msg("%s: %s", at, sdb_errmsg());
        sdb_stmt_free(stmt);
    }
    return result;
}

static void create_tables(sdb_sql *sql)
{
    for (unsigned t = 0; t < TABLES; t++)
        run(sql, "CREATE TABLE t%u(id INTEGER PRIMARY KEY AUTOINCREMENT, a)", t);
}

static int64_t counter_of(sdb_sql *sql, unsigned table)
{
    return run(sql, "SELECT sum(seq) FROM sqlite_sequence WHERE name = 't%u'", table);
}

/* No row is ever deleted, so in every snapshot a counter must equal the highest rowid. */
START_TEST(random_writers_all_commit)
{
    uint64_t random = suite_seed("test_bookkeeping", 4);

    create_tables(sqls[0]);
    run(sqls[0], "CREATE VIRTUAL TABLE g USING graph");
    for (unsigned n = 0; n < suite_counts(150, 300, 3000); n++) {
        const unsigned t = (unsigned)random_below(&random, TABLES);
        const unsigned name = (unsigned)random_below(&random, 1 + n / 2);
        sdb_sql *sql = sqls[random_below(&random, WRITERS)];

        if (!sdb_sql_txn(sql)) run(sql, "BEGIN; SAVEPOINT s");
        run(sql, "INSERT INTO t%u(a) SELECT 1 FROM generate_series(1, %u)", t, n % 70 ? 2 : 2000);
        run(sql, "INSERT INTO g(kind, labels, properties) VALUES ('node', '[\"L%u\"]', "
                 "'{\"n\": %u}')", name, name);
        switch (random_below(&random, 8)) {
        case 0: run(sql, "ROLLBACK"); break;
        case 1: run(sql, "SAVEPOINT s"); break;
        case 2: run(sql, "ROLLBACK TO s"); break;
        case 3:
        case 4: run(sql, "COMMIT"); break;
        default: break;
        }
        ck_assert_int_eq(counter_of(sql, t), run(sql, "SELECT max(id) FROM t%u", t));
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        if (sdb_sql_txn(sqls[i])) run(sqls[i], "COMMIT");
        ck_assert(run(sqls[i], "SELECT min(labels ->> 0 IS 'L' || (properties ->> 'n')) FROM g"));
    }
    ck_assert(run(sqls[0], "SELECT integrity_check = 'ok' FROM pragma_integrity_check"));
}
END_TEST

/* _i: which commits first; whether the write sets spill; and whether the owner is a primary. */
START_TEST(a_table_gets_one_row_from_both_kinds_of_writer)
{
    const sdb_replication_options options = {.size = sizeof options, .is_primary = 1};
    const int rows = _i / 2 % 2 ? 3000 : 2;
    sdb_replication *replication;

    if (_i / 4) OK(sdb_replication_open(dbs[0], &options, &replication));
    create_tables(sqls[0]);
    sdb_sql_use_locks(sqls[0]);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 2; i++)
            run(sqls[i], "BEGIN; INSERT INTO t%u(a) VALUES (1); INSERT INTO t0(a) VALUES (1);"
                         "INSERT INTO t0(a) SELECT 1 FROM generate_series(2, %d)", 1 + i, rows);
        run(sqls[_i % 2], "COMMIT");
        run(sqls[1 - _i % 2], "COMMIT");
        ck_assert_int_eq(counter_of(sqls[0], 0), (int64_t)2 * rows * (round + 1));
        ck_assert_int_eq(run(sqls[0], "SELECT count(*) FROM sqlite_sequence"), 3);
    }
}
END_TEST

/* _i: whether the second writer edits the table too, so that its row cannot be redirected. */
START_TEST(row_that_was_put_is_not_doubled)
{
    create_tables(sqls[0]);
    sdb_sql_use_locks(sqls[0]);
    run(sqls[1], "BEGIN; INSERT INTO t0(a) VALUES (1)");
    if (_i) run(sqls[1], "INSERT INTO sqlite_sequence(rowid, name, seq) VALUES (9, 't1', 5)");
    run(sqls[0], "INSERT INTO t0 VALUES (7, 1)");
    IS(sdb_sql_exec(sqls[1], "COMMIT", NULL, NULL), _i ? SDB_CONFLICT : SDB_OK);
    ck_assert_int_eq(counter_of(sqls[0], 0), 7);
}
END_TEST

static sdb_status insert_elsewhere(sdb_call *call)
{
    (void)call;
    run(sqls[1], "INSERT OR IGNORE INTO t0 VALUES (7, 1)");
    return SDB_OK;
}

/* The other connection commits during an autocommit statement, which is then repeated. */
START_TEST(put_of_a_new_row_meets_a_row_in_the_slot)
{
    const sdb_function function = {.size = sizeof function, .name = "elsewhere",
                                   .each = insert_elsewhere};

    create_tables(sqls[0]);
    sdb_sql_use_locks(sqls[0]);
    OK(sdb_sql_define(sqls[0], &function));
    run(sqls[0], "INSERT INTO t0 VALUES (1, elsewhere())");
    ck_assert_int_eq(run(sqls[1], "SELECT count(*) FROM t0"), 2);
    ck_assert_int_eq(counter_of(sqls[1], 0), 7);
}
END_TEST

/* _i: which of the two uses the write lock, if any; and whether the table has a row already. */
START_TEST(prepared_insert_lets_other_rows_in)
{
    create_tables(sqls[0]);
    if (_i % 3 < 2) sdb_sql_use_locks(sqls[_i % 3]);
    if (_i / 3) run(sqls[0], "INSERT INTO t0(a) VALUES (1)");
    run(sqls[0], "BEGIN; INSERT INTO t0(a) VALUES (1); PREPARE TRANSACTION 'first'");
    run(sqls[1], "BEGIN; INSERT INTO t0(a) VALUES (1); PREPARE TRANSACTION 'second'");
    run(sqls[1], "INSERT INTO t1(a) VALUES (1); INSERT INTO t0(a) VALUES (1)");
    if (_i / 3)
        SAYS(sdb_sql_exec(sqls[2], "BEGIN; DELETE FROM sqlite_sequence; COMMIT", NULL, NULL),
             SDB_CONFLICT, "prepared");
    run(sqls[0], "COMMIT PREPARED 'second'; COMMIT PREPARED 'first'");
    ck_assert_int_eq(run(sqls[1], "SELECT count(*) FROM t0"), 3 + _i / 3);
    ck_assert_int_eq(counter_of(sqls[1], 0), 3 + _i / 3);
    ck_assert_int_eq(counter_of(sqls[1], 1), 1);
}
END_TEST

START_TEST(prepared_edit_of_a_counter_keeps_inserts_out)
{
    create_tables(sqls[0]);
    run(sqls[0], "INSERT INTO t0(a) VALUES (1); BEGIN; UPDATE sqlite_sequence SET seq = 50;"
                 "PREPARE TRANSACTION 'p'");
    SAYS(sdb_sql_exec(sqls[1], "BEGIN; INSERT INTO t0 VALUES (99, 1); COMMIT", NULL, NULL),
         SDB_CONFLICT, "prepared");
}
END_TEST

static void add_label(sdb_sql *sql, unsigned name)
{
    run(sql, "BEGIN; INSERT INTO g(kind, labels, properties) VALUES ('node', '[\"L%u\"]', "
             "'{\"n\": %u}')", name, name);
}

/* _i: the database is a primary; or it is not shared, and the first writer is prepared. */
START_TEST(new_labels_do_not_conflict)
{
    const sdb_replication_options options = {.size = sizeof options, .is_primary = 1};
    sdb_replication *replication;
    sdb_sql *two[2];
    sdb_db *db;

    OK(sdb_open(kv_in(&folder, "b"), NULL, &db));
    if (!_i) OK(sdb_replication_open(db, &options, &replication));
    for (unsigned i = 0; i < 2; i++) OK(sdb_sql_open(db, NULL, &two[i]));
    run(two[0], "CREATE VIRTUAL TABLE g USING graph");
    add_label(two[0], 0);
    if (_i) run(two[0], "PREPARE TRANSACTION 'p'");
    add_label(two[1], 1);
    run(two[1], "COMMIT");
    run(two[0], _i ? "COMMIT PREPARED 'p'" : "COMMIT");
    ck_assert_int_eq(run(two[1], "SELECT sum(labels ->> 0 IS 'L' || (properties ->> 'n')) FROM g"),
                     2);
    for (unsigned i = 0; i < 2; i++) sdb_sql_close(two[i]);
    OK(sdb_close(db));
}
END_TEST

START_TEST(edits_of_the_counters_are_respected)
{
    create_tables(sqls[0]);
    run(sqls[0], "INSERT INTO sqlite_sequence VALUES ('t0', '5'); INSERT INTO t0(a) VALUES (1)");
    ck_assert_int_eq(run(sqls[1], "BEGIN; INSERT INTO t0(a) VALUES (1) RETURNING id"), 7);
    run(sqls[0], "UPDATE sqlite_sequence SET seq = 1000");
    ck_assert_int_eq(run(sqls[1], "COMMIT; BEGIN; INSERT INTO t0(a) VALUES (1) RETURNING id"),
                     1001);
    run(sqls[0], _i ? "DELETE FROM sqlite_sequence" : "UPDATE sqlite_sequence SET name = 't1'");
    SAYS(sdb_sql_exec(sqls[1], "COMMIT", NULL, NULL), SDB_CONFLICT, "sqlite_sequence");
}
END_TEST

START_TEST(recovery_repeats_the_merges)
{
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_sql *two[2];

    for (unsigned i = 0; i < 2; i++) OK(sdb_sql_open(db, NULL, &two[i]));
    create_tables(two[0]);
    for (unsigned i = 0; i < 2; i++) run(two[i], "BEGIN; INSERT INTO t0(a) VALUES (1), (2)");
    for (unsigned i = 2; i-- > 0;) {
        run(two[i], "COMMIT; DELETE FROM t0");
        sdb_sql_close(two[i]);
    }
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &two[0]));
    ck_assert_int_eq(run(two[0], "INSERT INTO t0(a) VALUES (1) RETURNING id"), 5);
    sdb_sql_close(two[0]);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bookkeeping");
    TCase *tcase = tcase_create("writers");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, random_writers_all_commit);
    tcase_add_loop_test(tcase, a_table_gets_one_row_from_both_kinds_of_writer, 0, 8);
    tcase_add_loop_test(tcase, row_that_was_put_is_not_doubled, 0, 2);
    tcase_add_loop_test(tcase, prepared_insert_lets_other_rows_in, 0, 6);
    tcase_add_test(tcase, prepared_edit_of_a_counter_keeps_inserts_out);
    tcase_add_test(tcase, put_of_a_new_row_meets_a_row_in_the_slot);
    tcase_add_loop_test(tcase, new_labels_do_not_conflict, 0, 2);
    tcase_add_loop_test(tcase, edits_of_the_counters_are_respected, 0, 2);
    tcase_add_test(tcase, recovery_repeats_the_merges);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
