/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_text_sql.c: the power fails while SQL writes to full-text tables and indexes.
 *
 * Transaction n makes the same changes to a table with a fulltext index, to an fts5 table, and by
 * triggers to an external-content table. After recovery the database must hold the last confirmed
 * transaction or the one in progress, and every index must find what a LIKE finds in the table.
 */
#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/sql/sql_fixture.h"

enum { TRANSACTIONS = 30, FATES = 3 };

static const char schema[] =
    "BEGIN; CREATE TABLE done(n); INSERT INTO done VALUES(0); CREATE TABLE doc(body); "
    "CREATE INDEX words ON doc USING fulltext(body); CREATE VIRTUAL TABLE own USING fts5(body); "
    "CREATE VIRTUAL TABLE ext USING fts5(body, content = doc); "
    "CREATE TRIGGER ai AFTER INSERT ON doc BEGIN "
    "INSERT INTO ext(rowid, body) VALUES(new.rowid, new.body); END; "
    "CREATE TRIGGER ad AFTER DELETE ON doc BEGIN "
    "INSERT INTO ext(ext, rowid, body) VALUES('delete', old.rowid, old.body); END; COMMIT";

static bool run_transaction(sdb_sql *sql, int n)
{
    char text[1000];

    if (n == 1) return sdb_sql_exec(sql, schema, NULL, NULL) == SDB_OK;
    (void)snprintf(text, sizeof text,
                   "BEGIN; UPDATE done SET n = %d; "
                   "INSERT INTO doc(rowid, body) SELECT n * 10 + column1, "
                   "printf('all n%%d k%%d end', n, (n + column1) %% 3) "
                   "FROM done, (VALUES(0), (1), (2), (3), (4)); "
                   "INSERT INTO own(rowid, body) SELECT rowid, body FROM doc WHERE rowid >= %d; "
                   "DELETE FROM doc WHERE doc MATCH 'n%d k1'; "
                   "DELETE FROM own WHERE own MATCH 'n%d k1'; %s; COMMIT",
                   n, n * 10, n / 2, n / 2,
                   n % 13 == 0   ? "INSERT INTO ext(ext) VALUES('rebuild')"
                   : n % 17 == 0 ? "INSERT INTO own(own) VALUES('optimize')" : "");
    return sdb_sql_exec(sql, text, NULL, NULL) == SDB_OK;
}

/* Runs until the power fails at `step` (0: never). Returns the last confirmed transaction. */
static int run_workload(struct io *io, const sdb_options *options, uint64_t step)
{
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;
    int confirmed = 0;

    sdb__sim_power_off_at(io, step);
    if (sdb__db_open(io, KV_PATH, options, &db) == SDB_OK && sdb_sql_open(db, NULL, &sql) == SDB_OK)
        while (confirmed < TRANSACTIONS && run_transaction(sql, confirmed + 1)) confirmed++;
    ck_assert_msg(confirmed == TRANSACTIONS || sdb__sim_is_off(io), "%s", sdb_errmsg());
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return confirmed;
}

static void expect_agreement(sdb_sql *sql)
{
    GIVES("PRAGMA integrity_check; INSERT INTO ext(ext, rank) VALUES('integrity-check', 1)", "ok");
    GIVES("SELECT count(DISTINCT ifnull(list, '')) FROM ("
          "SELECT group_concat(rowid) AS list FROM doc WHERE body LIKE '% k1 %' UNION ALL "
          "SELECT group_concat(rowid) FROM doc WHERE doc MATCH 'k1' UNION ALL "
          "SELECT group_concat(rowid) FROM own('k1') UNION ALL "
          "SELECT group_concat(rowid) FROM ext('k1'))", "1");
}

static void expect_recovery(struct io *io, const sdb_options *options, int confirmed)
{
    sdb_db *db = kv_open(io, options);
    sdb_sql *sql;
    int found = 0;

    OK(sdb_sql_open(db, NULL, &sql));
    if (strcmp(sql_rows(sql, "SELECT count(*) FROM sqlite_schema"), "0") != 0) {
        found = (int)strtol(sql_rows(sql, "SELECT max(n, 1) FROM done"), NULL, 10);
        expect_agreement(sql);
    }
    ck_assert_msg(found == confirmed || found == confirmed + 1, "%d after %d", found, confirmed);
    ck_assert_msg(run_transaction(sql, found + 1), "%s", sdb_errmsg());
    expect_agreement(sql);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

START_TEST(table_and_indexes_agree_after_a_crash)
{
    uint64_t random = suite_seed("crash_text_sql", 1), steps, stride;
    const uint64_t seed = random;
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(seed);

    options.checkpoint_bytes = (uint64_t)32 * KIB;
    ck_assert_int_eq(run_workload(io, &options, 0), TRANSACTIONS);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    stride = 1 + steps / suite_counts(30, 100, 1000);
    for (uint64_t from = 1; from <= steps; from += stride) {
        int confirmed;

        io = kv_disk(seed);
        confirmed = run_workload(io, &options, from + random_below(&random, stride));
        for (int fate = 0; fate < FATES; fate++) {
            const char *what;
            struct io *copy = outage_fate(io, fate, &random, &what);

            expect_recovery(copy, &options, confirmed);
            sdb__io_free(copy);
        }
        sdb__io_free(io);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_text_sql");
    TCase *cases = tcase_create("power");

    outage_keep_memory();
    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, table_and_indexes_agree_after_a_crash);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
