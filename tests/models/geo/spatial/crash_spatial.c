/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_spatial.c: the power fails while spatial indexes are built, changed and maintained.
 *
 * A script runs on a simulated disk without threads, so its commits also merge and fold. After a
 * crash, queries through the indexes must see the state after the last acknowledged line or the
 * next one, the integrity check must pass, and the script must be able to continue.
 * SPATIAL_STEPS sets at how many steps of the disk the power fails, and SEED at which.
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/sql/sql_fixture.h"

#define NUMBERS(count)                                                                             \
    "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < " #count ") "

/* Each line is one commit. The rest of the script is single-row changes. */
static const char *const script[] = {
    ("BEGIN; CREATE TABLE t(id INTEGER PRIMARY KEY, g);"
     "CREATE VIRTUAL TABLE r USING rtree(id, x0, x1, y0, y1, +note);"
     "CREATE INDEX q ON t USING quadtree(g);"
     NUMBERS(400) "INSERT INTO t SELECT i, ST_Point(i * 37 % 101, i * 13 % 89) FROM n;"
     "CREATE INDEX i ON t USING spatial(g); COMMIT"),
    (NUMBERS(500) "INSERT INTO r SELECT i, i % 23, i % 23 + 1, i % 29, i % 29 + 2, i FROM n"),
    "UPDATE t SET g = iif(id % 50, ST_Point(id % 7, id % 83), NULL) WHERE id % 2 = 0",
    "UPDATE r SET x1 = x1 + 5 WHERE y0 < 20",
    "BEGIN; DELETE FROM r WHERE x0 > 4; DELETE FROM t WHERE id > 150; COMMIT",
    "REINDEX i"};

enum { FIXED_LINES = sizeof script / sizeof *script, LINES = FIXED_LINES + 20, FATES = 3 };

struct crash_run {
    sdb_options options;
    uint64_t step;
    const char *what;
    uint64_t states[LINES + 1]; /* [n]: after n lines */
    unsigned acknowledged;      /* lines */
};

#define EXPECT(r, claim)                                                                           \
    ck_assert_msg(claim, "step %llu, after line %u, %s: not %s (%s)",                              \
                  (unsigned long long)(r)->step, (r)->acknowledged, (r)->what, #claim, sdb_errmsg())

static bool run_line(sdb_sql *sql, unsigned line)
{
    char text[200];

    (void)snprintf(text, sizeof text, "BEGIN; INSERT INTO r VALUES (NULL, 0, %u, 0, 1, NULL);"
                   "UPDATE t SET g = ST_Point(%u, 1) WHERE id = %u; COMMIT", line, line, line % 5);
    return sdb_sql_exec(sql, line < FIXED_LINES ? script[line] : text, NULL, NULL) == SDB_OK;
}

static uint64_t checked_state(const struct crash_run *r, sdb_sql *sql)
{
    const char *rows;

    EXPECT(r, !strcmp(sql_rows(sql, "PRAGMA integrity_check"), "ok"));
    if (!strcmp(sql_rows(sql, "SELECT count(*) FROM sqlite_schema"), "0")) return 0;
    rows = sql_rows(sql, "SELECT count(*), total(id * x1), total(note) FROM r WHERE x0 < 99;"
                         "SELECT total(id * ST_X(g)) FROM t INDEXED BY i "
                         "WHERE ST_DWithin(g, 'POINT(0 0)', 99);"
                         "SELECT total(id * ST_Y(g)) FROM t INDEXED BY q "
                         "WHERE ST_DWithin(g, 'POINT(0 0)', 99)");
    EXPECT(r, !strstr(rows, "SDB_"));
    return sdb__digest(rows, strlen(rows), 0);
}

/* Returns the disk after a power failure at r->step. With step 0, it records the states. */
static struct io *run_script(struct crash_run *r)
{
    struct io *io = kv_disk(1);
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;

    r->acknowledged = 0;
    r->what = "before the crash";
    sdb__sim_power_off_at(io, r->step);
    if (sdb__db_open(io, KV_PATH, &r->options, &db) == SDB_OK &&
        sdb_sql_open(db, NULL, &sql) == SDB_OK) {
        while (r->acknowledged < LINES && run_line(sql, r->acknowledged)) {
            r->acknowledged++;
            if (!r->step) r->states[r->acknowledged] = checked_state(r, sql);
        }
    }
    EXPECT(r, r->acknowledged == LINES || sdb__sim_is_off(io));
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return io;
}

static void expect_recovery(const struct crash_run *r, struct io *io)
{
    unsigned done = r->acknowledged;
    uint64_t state;
    sdb_sql *sql;
    sdb_db *db;

    EXPECT(r, sdb__db_open(io, KV_PATH, &r->options, &db) == SDB_OK);
    EXPECT(r, sdb_sql_open(db, NULL, &sql) == SDB_OK);
    state = checked_state(r, sql);
    if (state != r->states[done]) done++;
    EXPECT(r, done <= LINES && state == r->states[done]);
    if (done < LINES) {
        EXPECT(r, run_line(sql, done));
        EXPECT(r, checked_state(r, sql) == r->states[done + 1]);
    }
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    kv_check_file_sound(io);
}

/* With `_i`, transactions spill. */
START_TEST(indexes_match_their_tables_after_a_crash)
{
    uint64_t random = suite_seed("crash_spatial", 1) * 2 + (uint64_t)_i, steps, stride;
    struct crash_run r = {.options = kv_options(4096)};
    struct io *io;

    r.options.checkpoint_bytes = UINT64_C(64) * KIB;
    if (_i) r.options.txn_memory_bytes = UINT64_C(16) * KIB;
    io = run_script(&r);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    stride = 1 + steps / kv_number("SPATIAL_STEPS", suite_counts(24, 80, 2000));
    for (uint64_t from = 1; from <= steps; from += stride) {
        r.step = from + random_below(&random, stride);
        io = run_script(&r);
        for (int fate = 0; fate < FATES; fate++) {
            struct io *copy = outage_fate(io, fate, &random, &r.what);

            expect_recovery(&r, copy);
            sdb__io_free(copy);
        }
        sdb__io_free(io);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_spatial");
    TCase *cases = tcase_create("power");

    outage_keep_memory();
    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, indexes_match_their_tables_after_a_crash, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
