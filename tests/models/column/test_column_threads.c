/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_column_threads.c: threads load and update one column table while it is merged and read.
 *
 * Each transaction keeps the sum of a column at 0, and each thread changes only its own rows. No
 * commit may conflict, and every snapshot must show that sum.
 */
#include <pthread.h>
#include <sdb/column.h>

#include "tests/index/kv/kv_fixture.h"

enum { WRITERS = 3 };

static sdb_db *db;

static int64_t query_int(sdb_sql *sql, const char *text)
{
    sdb_stmt *stmt;
    int64_t value;

    MUST(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    MUST(sdb_stmt_step(stmt));
    value = sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return value;
}

struct writer_thread {
    pthread_t thread;
    int number;
    int64_t rows;
};

static void *write_rows(void *context)
{
    struct writer_thread *writer = context;
    char text[400];
    sdb_sql *sql;

    MUST(sdb_sql_open(db, NULL, &sql));
    for (unsigned round = 0; round < suite_counts(20, 60, 150); round++) {
        const int half = round % 3 ? 20 : 700;

        (void)snprintf(text, sizeof text, "BEGIN; WITH RECURSIVE n(i) AS (VALUES (-%d) UNION ALL "
                       "SELECT i + 1 FROM n WHERE i < %d) INSERT INTO t SELECT %d, i FROM n;"
                       "UPDATE t SET v = -v WHERE owner = %d AND abs(v) < 20; COMMIT",
                       half, half, writer->number, writer->number);
        MUST(sdb_sql_exec(sql, text, NULL, NULL));
        writer->rows += 2 * half + 1;
        if (round % 5 == 4) MUST(sdb_column_merge(sql, NULL, "t"));
        if (query_int(sql, "SELECT sum(v) FROM t")) ck_abort_msg("a snapshot is inconsistent");
    }
    sdb_sql_close(sql);
    return NULL;
}

START_TEST(concurrent_writers_and_merges_lose_nothing)
{
    struct writer_thread writers[WRITERS];
    sdb_options options = kv_options(4096);
    struct io *disk = kv_disk(1);
    int64_t rows = 0;
    sdb_sql *sql;

    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    db = kv_open(disk, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_exec(sql, "CREATE TABLE t(owner INT, v INT) ENGINE = COLUMN", NULL, NULL));
    for (int i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer_thread){.number = i};
        ck_assert_int_eq(pthread_create(&writers[i].thread, NULL, write_rows, &writers[i]), 0);
    }
    for (int i = 0; i < WRITERS; i++) {
        ck_assert_int_eq(pthread_join(writers[i].thread, NULL), 0);
        rows += writers[i].rows;
    }
    ck_assert_int_eq(query_int(sql, "SELECT count(DISTINCT rowid) FROM t"), rows);
    ck_assert_int_eq(query_int(sql, "SELECT quick_check = 'ok' FROM pragma_quick_check"), 1);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(disk);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("column_threads");
    TCase *cases = tcase_create("threads");

    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, concurrent_writers_and_merges_lose_nothing);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
