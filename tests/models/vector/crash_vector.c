/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_vector.c: the power fails while a vector index is built, changed, split and dissolved.
 *
 * The script runs on a simulated disk without threads, so its commits also merge. After a crash the
 * index must match the brute-force model of the last acknowledged commit or of the next one, and
 * the script must be able to continue.
 */
#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/models/vector/vector_fixture.h"

/* Each line is one commit: it writes, or with seed 0 deletes, a range of ids. */
static const struct {
    int first, end;
    uint32_t seed;
    const char *also;
} script[] = {{0, 80, 1, CREATE_INDEX}, {80, 260, 1, ""},          {0, 5, 1000, ""},
              {40, 160, 2000, ""},      {20, 240, 0, ""},          {300, 303, 1, ""},
              {0, 70, 3001, ""},        {0, 9, 0, "REINDEX near"}, {100, 140, 1, ""}};

enum { LINES = sizeof script / sizeof *script, FATES = 3 };

static bool derives_codes;

static uint32_t seed_in_line(unsigned line, int id)
{
    return script[line].seed ? script[line].seed + 2 * (uint32_t)id : 0;
}

static bool run_line(sdb_sql *sql, unsigned line)
{
    const char *also = !line && derives_codes ? CREATE_DERIVED_INDEX : script[line].also;
    char text[150];
    bool ok = sdb_sql_exec(sql, line ? "BEGIN" : "BEGIN;" CREATE_TABLE, NULL, NULL) == SDB_OK;

    for (int id = script[line].first; ok && id < script[line].end; id++)
        ok = model_write(sql, NULL, id, seed_in_line(line, id)) == SDB_OK;
    (void)snprintf(text, sizeof text, "%s; PRAGMA user_version = %u; COMMIT", also, line + 1);
    return ok && sdb_sql_exec(sql, text, NULL, NULL) == SDB_OK;
}

static void verify_after(sdb_sql *sql, unsigned lines)
{
    static struct vector_model model;

    memset(&model, 0, sizeof model);
    for (unsigned line = 0; line < lines; line++)
        for (int id = script[line].first; id < script[line].end; id++)
            model.seeds[id] = seed_in_line(line, id);
    GIVES("PRAGMA integrity_check", "ok");
    if (lines) model_verify(sql, &model, lines);
}

/* Returns the disk after a power failure at `step`, or with 0 after the whole script. */
static struct io *run_script(const sdb_options *options, uint64_t step, unsigned *out_acknowledged)
{
    struct io *io = kv_disk(1);
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;

    *out_acknowledged = 0;
    sdb__sim_power_off_at(io, step);
    if (sdb__db_open(io, KV_PATH, options, &db) == SDB_OK && sdb_sql_open(db, NULL, &sql) == SDB_OK)
        while (*out_acknowledged < LINES && run_line(sql, *out_acknowledged)) ++*out_acknowledged;
    ck_assert_msg(*out_acknowledged == LINES || sdb__sim_is_off(io), "%s", sdb_errmsg());
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return io;
}

static void expect_recovery(const sdb_options *options, struct io *io, unsigned acknowledged)
{
    sdb_db *db = kv_open(io, options);
    sdb_sql *sql;
    unsigned done;

    MUST(sdb_sql_open(db, NULL, &sql));
    done = (unsigned)sql_number(sql, "PRAGMA user_version");
    ck_assert_msg(done == acknowledged || done == acknowledged + 1, "%u commits, %u acknowledged",
                  done, acknowledged);
    verify_after(sql, done);
    if (done < LINES) {
        ck_assert_msg(run_line(sql, done), "%s", sdb_errmsg());
        verify_after(sql, done + 1);
    }
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    kv_check_file_sound(io);
}

/* `_i`: from 1 on, transactions and merges spill; with 2, the codes are derived. */
START_TEST(the_index_matches_the_model_after_a_crash)
{
    uint64_t random = suite_seed("crash_vector", 1) * 2 + (uint64_t)_i, steps, stride;
    sdb_options options = kv_options(4096);
    unsigned acknowledged;
    struct io *io;

    derives_codes = _i == 2;
    options.checkpoint_bytes = UINT64_C(32) * KIB;
    if (_i) options.txn_memory_bytes = UINT64_C(16) * KIB;
    io = run_script(&options, 0, &acknowledged);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    stride = 1 + steps / suite_counts(12, 40, 2000);
    for (uint64_t from = 1; from <= steps; from += stride) {
        io = run_script(&options, from + random_below(&random, stride), &acknowledged);
        for (int fate = 0; fate < FATES; fate++) {
            const char *what;
            struct io *copy = outage_fate(io, fate, &random, &what);

            expect_recovery(&options, copy, acknowledged);
            sdb__io_free(copy);
        }
        sdb__io_free(io);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("crash_vector");
    TCase *cases = tcase_create("power");

    outage_keep_memory();
    tcase_set_timeout(cases, 900);
    tcase_add_loop_test(cases, the_index_matches_the_model_after_a_crash, 0, 3);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
