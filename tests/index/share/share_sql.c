/* SPDX-License-Identifier: Apache-2.0 */
/* share_sql.c: SQL and the data models, used through several handles in turn. */
#include "engine/base/clock.h"
#include "index/model/model.h"
#include "tests/index/share/share_fixture.h"

enum { HANDLES = 3 };

static sdb_db *dbs[HANDLES];
static sdb_sql *sqls[HANDLES];

static void open_handle(unsigned i)
{
    dbs[i] = share_open(0);
    sqls[i] = share_connect(dbs[i]);
}

static void close_handle(unsigned i)
{
    sdb_sql_close(sqls[i]);
    OK(sdb_close(dbs[i]));
}

static void open_all(void)
{
    for (unsigned i = 0; i < HANDLES; i++) open_handle(i);
}

static void close_all(void)
{
    for (unsigned i = HANDLES; i-- > 0;) close_handle(i);
}

START_TEST(schema_changes_and_data_version_are_seen)
{
    int64_t version;

    open_all();
    share_run(sqls[1], "CREATE TABLE t(a); INSERT INTO t VALUES (1)");
    for (unsigned i = 0; i < 2; i++) {
        version = share_number(sqls[i], "PRAGMA data_version");
        share_run(sqls[i], "UPDATE t SET a = a");
        ck_assert_int_eq(share_number(sqls[i], "PRAGMA data_version"), version);
        share_run(sqls[2], "UPDATE t SET a = a + 1");
        ck_assert_int_ne(share_number(sqls[i], "PRAGMA data_version"), version);
    }
    share_run(sqls[1], "BEGIN; INSERT INTO t VALUES (4)");
    share_run(sqls[2], "CREATE UNIQUE INDEX i ON t(a)");
    IS(sdb_sql_exec(sqls[1], "COMMIT", NULL, NULL), SDB_CONFLICT); /* its row has no entry */
    share_run(sqls[0], "DROP TABLE t; CREATE TABLE t(b DEFAULT 7)");
    share_run(sqls[1], "BEGIN; INSERT INTO t DEFAULT VALUES");
    share_run(sqls[2], "INSERT INTO t DEFAULT VALUES"); /* takes another rowid */
    share_run(sqls[1], "COMMIT; VACUUM");
    ck_assert_int_eq(share_number(sqls[2], "SELECT sum(b) FROM t"), 14);
    /* The owner's first connection must not take a table that is being created for an orphan. */
    share_run(sqls[1], "BEGIN; CREATE TABLE fresh AS SELECT 5 AS a");
    sdb_sql_close(sqls[0]);
    sqls[0] = share_connect(dbs[0]);
    share_run(sqls[1], "COMMIT");
    ck_assert_int_eq(share_number(sqls[0], "SELECT a FROM fresh"), 5);
    close_all();
}
END_TEST

START_TEST(guest_spills_sorts_and_scans_in_parallel)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *sql;

    open_all();
    options.memory_bytes = 256 * (uint64_t)KIB;
    options.morsel_rows = 500;
    OK(sdb_sql_open(dbs[1], &options, &sql));
    share_run(sql, "CREATE TABLE t AS SELECT value AS a, printf('%0200d', value * 7919 % 4001) "
                   "AS b FROM generate_series(1, 4000)");
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM (SELECT b FROM t GROUP BY b)"), 4000);
    ck_assert_uint_gt(dbs[1]->spilled_bytes, 0);
    ck_assert_int_eq(share_number(sql, "SELECT sum(a) FROM t WHERE b LIKE '0%'"), 4000 * 4001 / 2);
    sdb_sql_close(sql);
    close_all();
}
END_TEST

/* Each handle is the owner of one file and a guest of the other. */
START_TEST(attached_databases_commit_together_or_not_at_all)
{
    char attach[400];

    open_all();
    (void)snprintf(attach, sizeof attach, "ATTACH '%s/b.sdb' AS b", share_folder.path);
    for (unsigned i = HANDLES; i-- > 0;) share_run(sqls[i], attach);
    share_run(sqls[1], "CREATE TABLE t AS SELECT 0 AS n; CREATE TABLE b.u AS SELECT 0 AS n");
    for (unsigned i = 0; i < 2 * HANDLES; i++) {
        sdb_sql *sql = sqls[i / 2];

        share_run(sql, "BEGIN; UPDATE t SET n = n + 100; UPDATE u SET n = n + 100");
        share_run(sqls[(i / 2 + 1) % HANDLES], i % 2 ? "UPDATE t SET n = n" : "UPDATE u SET n = n");
        IS(sdb_sql_exec(sql, "COMMIT", NULL, NULL), SDB_CONFLICT);
        share_run(sql, "BEGIN; UPDATE t SET n = n + 1; UPDATE u SET n = n + 1; COMMIT");
    }
    ck_assert_int_eq(share_number(sqls[1], "SELECT t.n + u.n FROM t, u"), 4L * HANDLES);
    for (unsigned i = 0; i < HANDLES; i++) share_run(sqls[i], "DETACH b");
    close_all();
}
END_TEST

/* `insert` adds a row for each value of s, and `sum` adds those values up again. */
static const struct {
    const char *create, *insert, *sum, *maintain;
} models[] = {
    {"CREATE VIRTUAL TABLE m USING fts5(body)",
     "INSERT INTO m(rowid, body) SELECT value, 'word w' || value FROM s",
     "SELECT sum(rowid) FROM m WHERE m MATCH 'word'", "INSERT INTO m(m) VALUES ('optimize')"},
    {"CREATE VIRTUAL TABLE m USING rtree(id, x0, x1)",
     "INSERT INTO m SELECT value, value, value FROM s", "SELECT sum(id) FROM m WHERE x0 > 0",
     "REINDEX"},
    {"CREATE TABLE m(a INTEGER) ENGINE = COLUMN", "INSERT INTO m SELECT value FROM s",
     "SELECT sum(a) FROM m", "VACUUM"},
    {"CREATE TABLE m(time TIMESTAMP, tag TEXT, a INTEGER) ENGINE = SERIES",
     "INSERT INTO m SELECT datetime(value, 'unixepoch'), 't' || (value % 7), value FROM s",
     "SELECT sum(a) FROM m", "VACUUM"},
    {"CREATE VIRTUAL TABLE m USING graph",
     "INSERT INTO m(kind, labels, properties) SELECT 'node', json_array('L' || (value / 50)), "
     "json_object('p' || (value / 50), value) FROM s",
     "SELECT sum(properties ->> ('p' || substr(labels ->> 0, 2))) FROM m", "VACUUM"},
};

static void insert_values(sdb_sql *sql, int model, int64_t first, int64_t last)
{
    char text[400];

    (void)snprintf(text, sizeof text, "WITH s AS (SELECT value FROM generate_series(%ld, %ld)) %s",
                   (long)first, (long)last, models[model].insert);
    share_run(sql, text);
}

/* Ids, rowids and names must be unique across handles, and across changes of the owner. */
START_TEST(models_take_writes_from_all_handles)
{
    uint64_t random = suite_seed("models_take_writes_from_all_handles", 1 + (uint64_t)_i);
    int64_t last = 0;

    open_all();
    share_run(sqls[1], models[_i].create);
    for (unsigned n = 0; n < suite_counts(12, 24, 100); n++) {
        const unsigned i = (unsigned)random_below(&random, HANDLES), other = (i + 1) % HANDLES;
        const int64_t count = 1 + (int64_t)random_below(&random, n % 6 ? 60 : 1500);

        share_run(sqls[other], "BEGIN");
        insert_values(sqls[other], _i, 5000000 + 100 * n, 5000000 + 100 * n + 3);
        insert_values(sqls[i], _i, last + 1, last + count);
        last += count;
        share_run(sqls[other], "ROLLBACK");
        if (n % 5 == 4) share_run(sqls[other], models[_i].maintain);
        if (n % 4 == 1) {
            close_handle(n / 4 % HANDLES);
            if (n % 8 == 1) (void)share_number(sqls[(n / 4 + 1) % HANDLES], "SELECT 1");
            open_handle(n / 4 % HANDLES);
        }
        ck_assert_int_eq(share_number(sqls[other], models[_i].sum), last * (last + 1) / 2);
    }
    ck_assert_int_eq(share_number(sqls[1], "SELECT integrity_check = 'ok' FROM "
                                           "pragma_integrity_check"), 1);
    close_all();
}
END_TEST

START_TEST(handles_do_not_give_one_number_to_two_graph_names)
{
    open_all();
    share_run(sqls[0], "CREATE VIRTUAL TABLE m USING graph");
    share_run(sqls[1], "BEGIN; INSERT INTO m(kind, labels) VALUES ('node', '[\"A\"]')");
    share_run(sqls[2], "INSERT INTO m(kind, labels) VALUES ('node', '[\"B\"]')");
    share_run(sqls[1], "COMMIT");
    ck_assert_int_eq(share_number(sqls[0], "SELECT count(DISTINCT labels) FROM m"), 2);
    close_all();
}
END_TEST

/* A merge in another handle must not create a row group across the rowids of an open load. */
START_TEST(column_load_is_fenced_from_merges)
{
    open_all();
    share_run(sqls[0], models[2].create);
    insert_values(sqls[2], 2, 1, 10);
    share_run(sqls[1], "BEGIN");
    insert_values(sqls[1], 2, 11, 5000);
    for (int64_t last = 5000; last < 7000; last += 200)
        insert_values(sqls[2], 2, last + 1, last + 200);
    share_run(sqls[1], "COMMIT");
    ck_assert_int_eq(share_number(sqls[0], models[2].sum), 7000 * 7001 / 2);
    ck_assert_int_eq(share_number(sqls[0], "SELECT integrity_check = 'ok' FROM "
                                           "pragma_integrity_check"), 1);
    close_all();
}
END_TEST

static sdb_keyspace *rival; /* whose step runs in the middle of the next one */
static unsigned steps_run;

static sdb_status step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    sdb_keyspace *other = rival;
    const uint8_t key = (uint8_t)steps_run++;

    rival = NULL;
    *out_backlog = MODEL_IDLE;
    if (other) OK(sdb__model_maintain(other, 1));
    return sdb_put(txn, model->keyspace, (sdb_slice){&key, 1}, TEXT(""));
}

START_TEST(step_of_a_guest_is_repeated_if_another_came_between)
{
    static const struct model_type type = {.name = "test", .step = step};
    struct model *model;

    open_all();
    for (unsigned i = 0; i < HANDLES; i++)
        OK(sdb__model_open(kv_keyspace(dbs[i], "m"), &type, &model));
    for (unsigned i = 0; i < 2; i++) {
        steps_run = 0;
        rival = kv_keyspace(dbs[i], "m");
        OK(sdb__model_maintain(model->keyspace, 1));
        ck_assert_uint_eq(steps_run, 3);
    }
    close_all();
}
END_TEST

START_TEST(guest_creates_one_table_many_times_in_a_transaction)
{
    open_all();
    share_run(sqls[1], "BEGIN");
    for (unsigned i = 0; i < 6; i++) share_run(sqls[1], "CREATE TABLE t(a); DROP TABLE t");
    share_run(sqls[1], "CREATE TABLE t AS SELECT 7 AS a; COMMIT");
    ck_assert_int_eq(share_number(sqls[0], "SELECT a FROM t"), 7);
    close_all();
}
END_TEST

START_TEST(guest_reads_parts_of_large_rows)
{
    enum { ROW_BYTES = 1000000 };
    sdb_stats before = {.size = sizeof before}, after = before;

    open_all();
    share_run(sqls[0], "PRAGMA inline_values = 1; CREATE TABLE v(data BLOB, n); INSERT INTO v "
              "VALUES (zeroblob(1000000), 1), (zeroblob(9000), 2), (x'00', 3)");
    close_all();
    open_all();
    OK(sdb_stat(dbs[0], &before));
    ck_assert_int_eq(share_number(sqls[1], "SELECT sum(n * length(data)) FROM v"), 1018003);
    ck_assert_int_eq(share_number(sqls[1], "SELECT count(*) FROM v"), 3);
    ck_assert_int_eq(share_number(sqls[1], "SELECT sum((SELECT n FROM v WHERE rowid = value)) "
                                           "FROM generate_series(1, 4)"), 6);
    OK(sdb_stat(dbs[0], &after));
    ck_assert_uint_lt(after.bytes_read - before.bytes_read, ROW_BYTES / 2);
    close_all();
}
END_TEST

TCase *share_sql_case(void)
{
    TCase *tcase = share_case("sql");

    tcase_add_test(tcase, schema_changes_and_data_version_are_seen);
    tcase_add_test(tcase, guest_creates_one_table_many_times_in_a_transaction);
    tcase_add_test(tcase, guest_reads_parts_of_large_rows);
    tcase_add_test(tcase, guest_spills_sorts_and_scans_in_parallel);
    tcase_add_test(tcase, attached_databases_commit_together_or_not_at_all);
    tcase_add_loop_test(tcase, models_take_writes_from_all_handles, 0,
                        sizeof models / sizeof *models);
    tcase_add_test(tcase, handles_do_not_give_one_number_to_two_graph_names);
    tcase_add_test(tcase, column_load_is_fenced_from_merges);
    tcase_add_test(tcase, step_of_a_guest_is_repeated_if_another_came_between);
    return tcase;
}
