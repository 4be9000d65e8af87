/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_crash.c: the power fails while a column table is loaded, changed, altered and merged.
 *
 * Recovery must yield the state after the last acknowledged commit or the next one, and the
 * script must be able to continue. COLUMN_STEPS sets the number of crash points.
 */
#include "tests/models/column/column_tests.h"
#include "tests/crash/outage.h"

#define LOAD(count) NUMBERS(count) "INSERT INTO t(a, b, c) SELECT i, i / 8.0, 'row ' || i FROM n"

/* The row table counts the commits, in the same transactions. */
static const char *const commits[] = {
    ("CREATE TABLE t(a INT, b REAL, c TEXT) ENGINE = COLUMN; CREATE TABLE done(x);" LOAD(1500)),
    LOAD(300),
    "UPDATE t SET c = upper(c) WHERE a % 7 = 0",
    LOAD(700),
    "ALTER TABLE t ADD d DEFAULT 4; DELETE FROM t WHERE a % 2",
    "UPDATE t SET d = a WHERE a < 5; ALTER TABLE t RENAME b TO e; ALTER TABLE t ADD b",
    (LOAD(600) "; ALTER TABLE t DROP e"),
    ("DELETE FROM t;" LOAD(520)),
    LOAD(1)};

enum { COMMITS = sizeof commits / sizeof *commits, FATES = 3 };

static uint64_t digests[COMMITS + 1];

static bool commit(sdb_sql *own, unsigned number)
{
    return sdb_sql_exec(own, format("BEGIN; %s; INSERT INTO done VALUES (1); COMMIT",
                                    commits[number]), NULL, NULL) == SDB_OK;
}

/* Returns the number of acknowledged commits. Without a crash point, records the digests. */
static unsigned run_until(struct io *disk, const sdb_options *options, uint64_t crash_point)
{
    unsigned done = 0;
    sdb_sql *own = NULL;
    sdb_db *opened = NULL;

    sdb__sim_power_off_at(disk, crash_point);
    if (sdb__db_open(disk, KV_PATH, options, &opened) == SDB_OK)
        (void)!sdb_sql_open(opened, NULL, &own);
    while (own && done < COMMITS && commit(own, done)) {
        if (!crash_point) digests[done + 1] = query_digest(own, "SELECT * FROM t");
        if (done++ % 2) (void)!sdb_column_merge(own, NULL, "t");
    }
    ck_assert_msg(done == COMMITS || sdb__sim_is_off(disk), "%s", sdb_errmsg());
    sdb_sql_close(own);
    (void)!sdb_close(opened);
    return done;
}

static void recover(struct io *disk, const sdb_options *options, unsigned acknowledged)
{
    sdb_db *opened = kv_open(disk, options);
    unsigned done;
    sdb_sql *own;

    OK(sdb_sql_open(opened, NULL, &own));
    done = (unsigned)strtoul(sql_rows(own, "SELECT count(*) FROM done"), NULL, 10); /* or 0 */
    ck_assert(done == acknowledged || done == acknowledged + 1);
    for (unsigned end = done + 1;; done++) {
        expect_rows(own, "PRAGMA integrity_check", "ok");
        ck_assert(!done || query_digest(own, "SELECT * FROM t") == digests[done]);
        if (done == end || done == COMMITS) break;
        ck_assert_msg(commit(own, done), "%s", sdb_errmsg());
    }
    sdb_sql_close(own);
    OK(sdb_close(opened));
    kv_check_file_sound(disk);
}

/* With `_i`, transactions spill. */
START_TEST(committed_rows_survive_a_crash)
{
    uint64_t random = suite_seed("column_crash", 1) + (unsigned)_i, steps;
    const uint64_t points = kv_number("COLUMN_STEPS", suite_counts(20, 60, 100));
    sdb_options options = kv_options(4096);
    struct io *disk = kv_disk(1);

    outage_keep_memory();
    options.checkpoint_bytes = UINT64_C(32) * KIB;
    if (_i) options.txn_memory_bytes = UINT64_C(8) * KIB;
    (void)run_until(disk, &options, 0);
    steps = sdb__sim_steps(disk);
    sdb__io_free(disk);
    for (uint64_t i = 0; i < points; i++) {
        const uint64_t point = 1 + (i * steps + random_below(&random, steps)) / points;
        const unsigned acknowledged = run_until(disk = kv_disk(1), &options, point);

        for (int fate = 0; fate < FATES; fate++) {
            const char *what;
            struct io *after = outage_fate(disk, fate, &random, &what);

            recover(after, &options, acknowledged);
            sdb__io_free(after);
        }
        sdb__io_free(disk);
    }
}
END_TEST

void add_crash_cases(Suite *suite)
{
    tcase_add_loop_test(new_case(suite, "crash"), committed_rows_survive_a_crash, 0, 2);
}
