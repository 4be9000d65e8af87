/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_series.c: power failures, and concurrent writers, while series are written and compacted.
 *
 * Duplicates are summed, so a change that compaction loses or applies twice shows in the totals.
 * SERIES_STEPS sets at how many steps of the disk the power fails.
 */
#include <pthread.h>
#include <sdb/series.h>

#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/sql/sql_fixture.h"

#define SCHEMA                                                                                     \
    "BEGIN; CREATE TABLE t(time TIMESTAMP, host TEXT, v REAL) ENGINE = SERIES(duplicates = sum, "  \
    "partition = '1h'); CREATE VIRTUAL TABLE r USING series_rollup(t, '10m'); COMMIT"

enum { COMMITS = 16, STATE_SIZE = 200 };

/* Each is one commit, which a compaction may follow. */
static bool run_commit(sdb_sql *sql, unsigned number)
{
    char text[400];

    if (number % 5 == 4)
        (void)snprintf(text, sizeof text, "DELETE FROM t WHERE unixepoch(time) %% %u = 0", number);
    else
        (void)snprintf(text, sizeof text,
                       "INSERT INTO t SELECT datetime(%u + key * 7, 'unixepoch'), key %% 3, "
                       "key / 4.0 FROM json_each('[' || replace(hex(zeroblob(%u)), '00', '0,') || "
                       "'0]')",
                       number % 6 * 1001, number % 2 ? 600 : 5);
    return sdb_sql_exec(sql, number ? text : SCHEMA, NULL, NULL) == SDB_OK;
}

static void read_state(sdb_sql *sql, char state[STATE_SIZE])
{
    ck_assert_str_eq(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    (void)snprintf(state, STATE_SIZE, "%s",
                   sql_rows(sql, "SELECT count(*), sum(v * unixepoch(time)) FROM t;"
                                 "SELECT count(*), sum(v_sum), sum(v_last) FROM r"));
}

/* Returns how many commits succeeded. If `states` is given, it gets the state after each. */
static unsigned write_until_failure(struct io *io, const sdb_options *options,
                                    char (*states)[STATE_SIZE])
{
    unsigned done = 0;
    sdb_sql *sql;
    sdb_db *db;

    if (sdb__db_open(io, KV_PATH, options, &db) != SDB_OK) return 0;
    MUST(sdb_sql_open(db, NULL, &sql));
    if (states) read_state(sql, states[0]);
    while (done < COMMITS && run_commit(sql, done)) {
        if (++done % 3 == 0) (void)!sdb_series_compact(sql, NULL, NULL);
        if (states) read_state(sql, states[done]);
    }
    ck_assert(done == COMMITS || sdb__sim_is_off(io));
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return done;
}

static void recover(struct io *io, const sdb_options *options, char (*states)[STATE_SIZE],
                    unsigned done)
{
    sdb_db *db = kv_open(io, options);
    char state[STATE_SIZE];
    sdb_sql *sql;

    MUST(sdb_sql_open(db, NULL, &sql));
    read_state(sql, state);
    if (done < COMMITS && strcmp(state, states[done]) != 0) done++; /* it was not acknowledged */
    ck_assert_str_eq(state, states[done]);
    if (done < COMMITS) ck_assert(run_commit(sql, done++));
    ck_assert_str_eq(sql_rows(sql, "SELECT series_compact()"), "NULL");
    read_state(sql, state);
    ck_assert_str_eq(state, states[done]);
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    kv_check_file_sound(io);
}

START_TEST(acknowledged_rows_and_their_rollups_survive)
{
    uint64_t random = suite_seed("crash_series", 1), steps;
    const uint64_t cuts = kv_number("SERIES_STEPS", suite_counts(20, 60, 300));
    static char states[COMMITS + 1][STATE_SIZE];
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);

    options.checkpoint_bytes = UINT64_C(64) * KIB;
    ck_assert_uint_eq(write_until_failure(io, &options, states), COMMITS);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    for (uint64_t cut = 0; cut < cuts; cut++) {
        const char *what;
        struct io *copy;
        unsigned done;

        io = kv_disk(1);
        sdb__sim_power_off_at(io, 1 + (cut * steps + random_below(&random, steps)) / cuts);
        done = write_until_failure(io, &options, NULL);
        copy = outage_fate(io, (int)(cut % 3), &random, &what);
        recover(copy, &options, states, done);
        sdb__io_free(copy);
        sdb__io_free(io);
    }
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

enum { WRITERS = 3, BATCH = 50 };

static unsigned batch_count(void) { return suite_counts(100, 200, 5000); }

/* All writers add 1 to the same rows, and check that they see whole batches. */
static void *append_batches(void *db)
{
    const sdb_slice host = TEXT("a");
    int64_t times[BATCH];
    double values[BATCH];
    const sdb_series_column columns[] = {{"time", SDB_SERIES_TIMES, times, NULL},
                                         {"host", SDB_SERIES_ONE_TAG, &host, NULL},
                                         {"v", SDB_SERIES_REALS, values, NULL}};
    sdb_stmt *total;
    sdb_sql *sql;

    MUST(sdb_sql_open(db, NULL, &sql));
    MUST(sdb_stmt_prepare(sql, "SELECT sum(v) FROM t", SDB_SQL_WHOLE, &total, NULL));
    for (int64_t batch = 0; batch < batch_count(); batch++) {
        for (int i = 0; i < BATCH; i++) {
            times[i] = (batch * BATCH + i) * 1000000000;
            values[i] = 1;
        }
        MUST(sdb_series_append(sql, "t", columns, 3, BATCH));
        if (batch % 16) continue;
        MUST(sdb_stmt_step(total));
        if (sdb_stmt_int(total, 0) % BATCH || sdb_stmt_int(total, 0) <= batch * BATCH) abort();
        sdb_stmt_reset(total);
    }
    sdb_stmt_free(total);
    sdb_sql_close(sql);
    return NULL;
}

START_TEST(appends_never_conflict_with_each_other_or_with_compaction)
{
    sdb_options options = SDB_OPTIONS_INIT;
    pthread_t threads[WRITERS];
    struct kv_folder folder;
    char wanted[64];
    sdb_sql *sql;
    sdb_db *db;

    kv_folder_make(&folder);
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    MUST(sdb_sql_open(db, NULL, &sql));
    DO(SCHEMA);
    for (int i = 0; i < WRITERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, append_batches, db), 0);
    for (int i = 0; i < WRITERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    (void)snprintf(wanted, sizeof wanted, "%u|%d.0|%d.0;ok", batch_count() * BATCH, WRITERS,
                   WRITERS);
    GIVES("SELECT count(*), min(v), max(v) FROM t; PRAGMA integrity_check", wanted);
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_series");
    TCase *cases = tcase_create("series");

    outage_keep_memory();
    tcase_set_timeout(cases, 600);
    if (!suite_is_quick_tsan()) tcase_add_test(cases, acknowledged_rows_and_their_rollups_survive);
    tcase_add_test(cases, appends_never_conflict_with_each_other_or_with_compaction);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
