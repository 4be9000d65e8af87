/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lsm.c: keyspaces as log-structured merge trees: what merges may not change, and what they
 * must. (prop_kv compares all answers with a model; crash_explorer cuts the power.)
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "index/kv/lsm/lsm_build.h"
#include "tests/index/kv/lsm/lsm_fixture.h"

enum { KEYS = 3000, MANY = 30000, LARGE = 5000 };

/* Keys in no order, so that each merge meets all of them; every 50th is long. */
static sdb_slice key_of(unsigned n, char room[700])
{
    size_t size = 0;

    if (n % 50 == 7) {
        memset(room, 'k', 600);
        size = 600;
    }
    size += (size_t)snprintf(room + size, 32, "%05u", n * 7919 % 100003);
    return (sdb_slice){room, size};
}

static void put(unsigned n, unsigned generation)
{
    char room[700], value[32];
    int size = snprintf(value, sizeof value, "%u of %u", n, generation);

    MUST(sdb_put(NULL, space, key_of(n, room), (sdb_slice){value, (size_t)size}));
}

static void put_all(unsigned generation)
{
    for (unsigned n = 0; n < KEYS; n++) put(n, generation);
}

static void del_each(unsigned step)
{
    char room[700];

    for (unsigned n = 0; n < KEYS; n += step) MUST(sdb_del(NULL, space, key_of(n, room)));
}

static bool is_of(sdb_slice value, unsigned generation)
{
    char wanted[32];
    size_t size = (size_t)snprintf(wanted, sizeof wanted, " of %u", generation);

    return value.size > size &&
           memcmp((const char *)value.data + value.size - size, wanted, size) == 0;
}

/* All keys, but each `gone`th (0: none), have the value of a generation; by get and in order. */
static void expect(sdb_txn *txn, unsigned generation, unsigned gone)
{
    char room[700], wanted[32];
    sdb_slice value, key;
    sdb_cursor *cursor;
    uint64_t forward = 0, backward = 0, there = 0;

    for (unsigned n = 0; n < KEYS; n++) {
        bool is_gone_ = gone && n % gone == 0;
        sdb_status status = sdb_get(txn, space, key_of(n, room), &value);

        (void)snprintf(wanted, sizeof wanted, "%u of %u", n, generation);
        ck_assert_msg(status == (is_gone_ ? SDB_NOTFOUND : SDB_OK), "key %u: %s", n,
                      sdb_status_name(status));
        if (!is_gone_) ck_assert(kv_is(value, wanted));
        there += !is_gone_;
    }
    OK(sdb_cursor_open(txn, space, NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) forward += is_of(value, generation);
    while (sdb_cursor_prev(cursor, &key, &value) == SDB_OK) backward += is_of(value, generation);
    sdb_cursor_close(cursor);
    ck_assert_uint_eq(forward, there);
    ck_assert_uint_eq(backward, there);
}

static void expect_now(unsigned generation, unsigned gone)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    expect(txn, generation, gone);
    sdb_txn_abort(txn);
}

static sdb_level level_of(unsigned level)
{
    sdb_level l = {.size = sizeof l};

    IS(sdb_keyspace_level(space, level, &l), SDB_OK);
    return l;
}

/* The number of levels; *out_entries: in all that are merged. */
static unsigned levels(uint64_t *out_entries)
{
    sdb_level l = {.size = sizeof l};
    unsigned count = 0;

    *out_entries = 0;
    for (; sdb_keyspace_level(space, count, &l) == SDB_OK; count++) *out_entries += l.entries;
    return count;
}

/* ---- what stays --------------------------------------------------------------------------- */

static const sdb_engine engines[] = {SDB_ENGINE_LSM, SDB_ENGINE_LSM_LEVELED,
                                     SDB_ENGINE_LSM_TIERED};

START_TEST(an_old_snapshot_sees_what_merges_have_dropped)
{
    sdb_txn *first, *second;

    lsm_begin(engines[_i]);
    put_all(1);
    first = kv_begin(db, SDB_TXN_READ);
    put_all(2);
    second = kv_begin(db, SDB_TXN_READ);
    del_each(3);
    OK(sdb_compact(space, 0, NULL, NULL));
    expect(first, 1, 0);
    expect(second, 2, 0);
    expect_now(2, 3);
    sdb_txn_abort(first);
    put_all(3);
    expect(second, 2, 0);
    sdb_txn_abort(second);
    OK(sdb_compact(space, 0, NULL, NULL));
    expect_now(3, 0);
    lsm_end();
}
END_TEST

START_TEST(a_deleted_key_stays_deleted_while_older_runs_have_it)
{
    lsm_begin(engines[_i]);
    put_all(1);
    OK(sdb_compact(space, 0, NULL, NULL));
    del_each(2);
    for (unsigned n = 1; n < KEYS; n += 2) put(n, 1); /* has what was deleted merged */
    expect_now(1, 2);
    lsm_reopen();
    expect_now(1, 2);
    lsm_end();
}
END_TEST

START_TEST(memory_and_power_that_fail_lose_nothing)
{
    lsm_begin(engines[_i]);
    put_all(1);
    del_each(5);
    OK(sdb_sync(db));
    lsm_lose_power();
    expect_now(1, 5);
    lsm_end();
}
END_TEST

START_TEST(keys_that_do_not_ascend_become_no_table)
{
    const struct bytes a = {(const uint8_t *)"a", 1}, b = {(const uint8_t *)"b", 1};
    struct lsm_build build;

    lsm_begin(SDB_ENGINE_LSM);
    sdb__lsm_build_begin(&build, space, FILTER_BITS_LEAST);
    OK(sdb__lsm_build_add(&build, b, NODE_INLINE, a));
    SAYS(sdb__lsm_build_add(&build, a, NODE_INLINE, a), SDB_CORRUPT, "out of order");
    SAYS(sdb__lsm_build_add(&build, b, NODE_INLINE, a), SDB_CORRUPT, "out of order");
    sdb__lsm_build_done(&build);
    lsm_end();
}
END_TEST

/* ---- what goes ---------------------------------------------------------------------------- */

START_TEST(compacting_leaves_one_run_with_each_key_once)
{
    uint64_t entries;
    sdb_stats before = {.size = sizeof before}, after = {.size = sizeof after};

    lsm_begin(engines[_i]);
    put_all(1);
    put_all(2);
    del_each(4);
    OK(sdb_compact(space, 0, NULL, NULL));
    ck_assert_uint_ge(levels(&entries), 2);
    ck_assert_uint_eq(entries, KEYS - KEYS / 4);
    ck_assert_uint_eq(level_of(0).bytes, 0);
    ck_assert_uint_eq(level_of(0).runs, 1);
    expect_now(2, 4);
    OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &before));
    OK(sdb_compact(space, 0, NULL, NULL)); /* there is nothing to do */
    OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &after));
    ck_assert_uint_eq(after.pages, before.pages);
    OK(sdb_del_range(NULL, space, &(sdb_range){0}));
    OK(sdb_compact(space, 0, NULL, NULL));
    for (int i = 0; i < 2; i++) OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &after));
    ck_assert_uint_lt(after.pages, 8);
    lsm_end();
}
END_TEST

START_TEST(runs_that_are_sought_often_become_one)
{
    uint64_t entries;
    sdb_txn *txn;

    lsm_begin(SDB_ENGINE_LSM_TIERED);
    for (unsigned generation = 1; generation <= 3; generation++) put_all(generation);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    (void)levels(&entries);
    ck_assert_uint_gt(entries, KEYS);
    txn = kv_begin(db, SDB_TXN_READ);
    for (unsigned n = 0; n < 1000; n++) {
        sdb_slice key, value;
        sdb_cursor *cursor;
        char room[700];

        OK(sdb_cursor_open(txn, space, NULL, &cursor));
        OK(sdb_cursor_seek(cursor, key_of(n, room), &key, &value));
        ck_assert(is_of(value, 3));
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    (void)levels(&entries);
    ck_assert_uint_le(entries, KEYS);
    expect_now(3, 0);
    lsm_end();
}
END_TEST

START_TEST(strategies_keep_their_shapes)
{
    unsigned most = 0, count;
    uint64_t entries;

    lsm_begin(engines[_i]);
    for (unsigned generation = 1; generation <= 6; generation++) put_all(generation);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    count = levels(&entries);
    ck_assert_uint_ge(count, 2);
    for (unsigned i = 1; i < count; i++) {
        unsigned runs = (unsigned)level_of(i).runs;

        if (runs > most) most = runs;
        if (engines[_i] != SDB_ENGINE_LSM_TIERED && i + 1 == count) ck_assert_uint_eq(runs, 1);
    }
    if (engines[_i] == SDB_ENGINE_LSM_LEVELED) ck_assert_uint_le(most, 1);
    if (engines[_i] == SDB_ENGINE_LSM_TIERED) ck_assert_uint_gt(most, 1);
    expect_now(6, 0);
    lsm_end();
}
END_TEST

/* Newer runs of which a deleted range has left nothing but tables without keys. */
START_TEST(runs_that_are_empty_take_nothing_with_them)
{
    static const char value[100];
    const sdb_slice lower = {"zz", 2}, upper = {"zzz", 3};
    const sdb_range range = {.lower = &lower, .upper = &upper};
    char key[16];

    lsm_begin(engines[_i]);
    put_all(1);
    OK(sdb_compact(space, 0, NULL, NULL));
    for (unsigned n = 0; n < 1000; n++) {
        (void)snprintf(key, sizeof key, "zz%05u", n);
        MUST(sdb_put(NULL, space, kv_slice(key), (sdb_slice){value, sizeof value}));
    }
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    OK(sdb_del_range(NULL, space, &range));
    OK(sdb_compact(space, 0, NULL, NULL));
    expect_now(1, 0);
    lsm_end();
}
END_TEST

static sdb_engine engine_now(void)
{
    sdb_keyspace_stats stats = {.size = sizeof stats};

    OK(sdb_keyspace_stat(space, &stats));
    return stats.engine;
}

START_TEST(a_keyspace_merges_in_another_way_from_now_on)
{
    unsigned count;
    uint64_t entries;

    lsm_begin(SDB_ENGINE_LSM_TIERED);
    for (unsigned generation = 1; generation <= 6; generation++) put_all(generation);
    OK(sdb_keyspace_set_engine(space, SDB_ENGINE_LSM_LEVELED));
    OK(sdb_sync(db));
    lsm_lose_power(); /* the log has it */
    ck_assert_int_eq(engine_now(), SDB_ENGINE_LSM_LEVELED);
    lsm_reopen(); /* and the catalog */
    ck_assert_int_eq(engine_now(), SDB_ENGINE_LSM_LEVELED);
    put_all(7);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    count = levels(&entries);
    for (unsigned i = 1; i < count; i++) ck_assert_uint_le(level_of(i).runs, 1);
    expect_now(7, 0);
    SAYS(sdb_keyspace_set_engine(space, SDB_ENGINE_BTREE), SDB_INVALID, "is an LSM tree");
    SAYS(sdb_keyspace_set_engine(space, (sdb_engine)9), SDB_INVALID, "unknown engine 9");
    IS(sdb_keyspace_set_engine(NULL, SDB_ENGINE_LSM), SDB_INVALID);
    lsm_end();
}
END_TEST

/* ---- what a read looks into --------------------------------------------------------------- */

struct steps {
    unsigned count, filtered, in_vain;
    sdb_step last;
};

static void note_step(void *context, const sdb_step *step)
{
    struct steps *steps = context;

    steps->count++;
    steps->filtered += step->answer == SDB_ANSWER_FILTERED;
    steps->in_vain += step->answer == SDB_ANSWER_NOTHING;
    steps->last = *step;
}

static struct steps explain(sdb_slice key)
{
    struct steps steps = {0};

    OK(sdb_explain(space, key, note_step, &steps));
    return steps;
}

START_TEST(a_read_is_explained_up_to_the_part_that_answers)
{
    static char large[LARGE];
    char room[700];
    struct steps steps;

    lsm_begin(SDB_ENGINE_LSM);
    put_all(1);
    OK(sdb_compact(space, 0, NULL, NULL));
    steps = explain(key_of(1, room));
    ck_assert_uint_eq(steps.count, 2);
    ck_assert_int_eq(steps.last.answer, SDB_ANSWER_VALUE);
    ck_assert_int_eq(strncmp(steps.last.part, "run ", 4), 0);
    ck_assert_uint_gt(steps.last.bytes, KEYS * 10);
    steps = explain(TEXT("00000 is not there"));
    ck_assert_uint_eq(steps.filtered, 1);
    put(1, 2);
    steps = explain(key_of(1, room));
    ck_assert_uint_eq(steps.count, 1);
    ck_assert_str_eq(steps.last.part, "gathered");
    OK(sdb_del(NULL, space, key_of(1, room)));
    ck_assert_int_eq(explain(key_of(1, room)).last.answer, SDB_ANSWER_DELETED);
    OK(sdb_put(NULL, space, key_of(1, room), (sdb_slice){large, sizeof large}));
    steps = explain(key_of(1, room));
    ck_assert_str_eq(steps.last.part, "large values");
    ck_assert_int_eq(steps.last.answer, SDB_ANSWER_VALUE);
    IS(sdb_explain(space, TEXT("x"), NULL, NULL), SDB_INVALID);
    lsm_end();
}
END_TEST

START_TEST(merges_keep_to_their_rate)
{
    static char value[300];
    char room[700];
    uint64_t begun;

    lsm_begin(SDB_ENGINE_LSM);
    OK(sdb_close(db));
    options.merge_rate = 4 * MIB;
    options.lsm_memory_bytes = 4 * MIB;
    db = kv_open(io, &options);
    space = kv_keyspace(db, "space");
    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(NULL, space, key_of(n, room), (sdb_slice){value, sizeof value}));
    begun = sdb_clock_ns();
    OK(sdb_compact(space, 0, NULL, NULL));
    ck_assert_uint_gt(sdb_clock_ns() - begun, 120 * SDB_MS_NS); /* for 900 KB */
    lsm_end();
}
END_TEST

START_TEST(expired_values_go_with_a_merge)
{
    char room[700];
    uint64_t entries;

    lsm_begin(SDB_ENGINE_LSM);
    put_all(1);
    for (unsigned n = 0; n < KEYS; n += 3) /* long ago */
        OK(sdb_put_expiring(NULL, space, key_of(n, room), TEXT("x"), 1000));
    expect_now(1, 3);
    OK(sdb_compact(space, 0, NULL, NULL));
    (void)levels(&entries);
    ck_assert_uint_eq(entries, KEYS - KEYS / 3);
    expect_now(1, 3);
    lsm_end();
}
END_TEST

START_TEST(large_values_are_not_merged)
{
    static char large[LARGE];
    sdb_keyspace_stats stats = {.size = sizeof stats};
    char room[700];
    sdb_slice value;
    sdb_txn *txn;

    lsm_begin(SDB_ENGINE_LSM);
    put_all(1);
    memset(large, 'l', sizeof large);
    for (unsigned n = 0; n < KEYS; n += 10)
        OK(sdb_put(NULL, space, key_of(n, room), (sdb_slice){large, sizeof large}));
    txn = kv_begin(db, SDB_TXN_READ);
    for (unsigned n = 0; n < KEYS; n += 20) put(n, 1); /* small again */
    OK(sdb_compact(space, 0, NULL, NULL));
    OK(sdb_keyspace_stat(space, &stats));
    ck_assert_uint_lt(stats.merged_bytes, (uint64_t)KEYS / 10 * LARGE);
    for (unsigned n = 0; n < KEYS; n += 10) {
        OK(sdb_get(txn, space, key_of(n, room), &value));
        ck_assert_uint_eq(value.size, LARGE);
    }
    sdb_txn_abort(txn);
    for (unsigned n = 10; n < KEYS; n += 20) put(n, 1);
    expect_now(1, 0);
    lsm_reopen();
    expect_now(1, 0);
    lsm_end();
}
END_TEST

/* ---- while a merge is on its way ---------------------------------------------------------- */

static void *delete_all(void *unused)
{
    (void)unused;
    MUST(sdb_del_range(NULL, space, &(sdb_range){0}));
    return NULL;
}

/* Deletes everything as soon as a table is made. */
static int delete_meanwhile(void *context, uint64_t done, uint64_t total)
{
    bool *deleted = context;
    pthread_t thread;

    ck_assert_uint_le(done, total);
    if (*deleted) return 0;
    *deleted = true;
    ck_assert_int_eq(pthread_create(&thread, NULL, delete_all, NULL), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    return 0;
}

START_TEST(a_range_deleted_during_a_merge_does_not_come_back)
{
    bool deleted = false;
    uint64_t count;
    sdb_txn *txn;

    lsm_begin(engines[_i]);
    put_all(1);
    OK(sdb_compact(space, 0, delete_meanwhile, &deleted));
    ck_assert(deleted);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txn, space, NULL, &count));
    ck_assert_uint_eq(count, 0);
    sdb_txn_abort(txn);
    put_all(2);
    expect_now(2, 0);
    lsm_end();
}
END_TEST

/* Has enough after 1, 2, 4, 8… tables. */
static int refuse(void *context, uint64_t done, uint64_t total)
{
    unsigned *calls = context;

    (void)done;
    (void)total;
    return ++*calls, (*calls & (*calls - 1)) == 0;
}

START_TEST(a_cancelled_merge_changes_no_answer)
{
    unsigned slices = 0, calls = 0;

    lsm_begin(engines[_i]);
    put_all(1);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    put_all(2);
    while (sdb_compact(space, 0, refuse, &calls) != SDB_OK) { /* each goes on where one ended */
        ck_assert_uint_lt(++slices, 100);
        expect_now(2, 0);
        if (slices % 2) continue;
        db = kv_reopen(io, &options, db);
        space = kv_keyspace(db, "space");
    }
    ck_assert_uint_gt(slices, 0);
    expect_now(2, 0);
    lsm_end();
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

static _Atomic bool over;

/* A transaction sees all keys of one generation, whatever merges do. */
static void *read_generations(void *unused)
{
    char room[700];

    (void)unused;
    while (!atomic_load(&over)) {
        sdb_txn *txn;
        sdb_slice first, value;

        MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
        MUST(sdb_get(txn, space, key_of(0, room), &first));
        for (unsigned n = 1; n < 200; n += 13) {
            uint64_t generation = *(const uint64_t *)first.data;

            MUST(sdb_get(txn, space, key_of(n, room), &value));
            if (*(const uint64_t *)value.data != generation)
                ck_abort_msg("key %u is of another commit than the first", n);
            first = value;
        }
        sdb_txn_abort(txn);
    }
    return NULL;
}

START_TEST(readers_writers_and_merges_go_together)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    uint64_t rounds = kv_number("LSM_ROUNDS", suite_counts(40, 400, 400));
    sdb_keyspace_stats stats = {.size = sizeof stats};
    struct kv_folder folder;
    pthread_t readers[2];

    kv_folder_make(&folder);
    options = (sdb_options)SDB_OPTIONS_INIT;
    options.lsm_memory_bytes = 64 * KIB;
    options.durability = SDB_DURABILITY_NONE;
    options.checkpoint_bytes = MIB;
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    how.engine = engines[_i];
    OK(sdb_keyspace_make(db, "space", &how, &space));
    atomic_store(&over, false);
    for (uint64_t generation = 1; generation <= rounds; generation++) {
        char room[700];
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
        for (unsigned n = 0; n < 200; n++)
            MUST(sdb_put(txn, space, key_of(n, room), (sdb_slice){&generation, 8}));
        MUST(sdb_txn_commit(txn));
        for (unsigned i = 0; generation == 1 && i < 2; i++)
            ck_assert_int_eq(pthread_create(&readers[i], NULL, read_generations, NULL), 0);
    }
    atomic_store(&over, true);
    for (unsigned i = 0; i < 2; i++) ck_assert_int_eq(pthread_join(readers[i], NULL), 0);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    OK(sdb_keyspace_stat(space, &stats));
    ck_assert_uint_gt(stats.merges, 0);
    OK(sdb_close(db));
    OK(sdb_check_file(kv_in(&folder, "t.sdb"), NULL, NULL, NULL, NULL, NULL));
    kv_folder_remove(&folder);
}
END_TEST

/* Progress is told on the thread that asked. */
static int note_thread(void *context, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    if (!pthread_equal(*(const pthread_t *)context, pthread_self())) abort();
    return 0;
}

START_TEST(threads_merge_parts_side_by_side)
{
    pthread_t self = pthread_self();
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    static const char value[100];
    sdb_stats stats = {.size = sizeof stats};
    struct kv_folder folder;
    char room[700];
    uint64_t count;
    sdb_txn *txn;

    kv_folder_make(&folder);
    options = (sdb_options)SDB_OPTIONS_INIT;
    options.lsm_memory_bytes = 64 * KIB;
    options.durability = SDB_DURABILITY_NONE;
    options.merge_threads = 4;
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    how.engine = SDB_ENGINE_LSM;
    OK(sdb_keyspace_make(db, "space", &how, &space));
    for (unsigned n = 0; n < 2 * MANY; n++)
        MUST(sdb_put(NULL, space, key_of(n % MANY, room), (sdb_slice){value, n / MANY + 99}));
    OK(sdb_compact(space, 0, note_thread, &self));
    OK(sdb_stat(db, &stats));
    ck_assert_uint_ge(stats.merge_helpers, 1);
    ck_assert_uint_gt(stats.merge_parts, 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txn, space, NULL, &count));
    ck_assert_uint_eq(count, MANY);
    for (unsigned n = 0; n < MANY; n++) {
        sdb_slice found;

        MUST(sdb_get(txn, space, key_of(n, room), &found));
        if (found.size != 100) ck_abort_msg("key %u has an older value", n);
    }
    sdb_txn_abort(txn);
    OK(sdb_close(db));
    OK(sdb_check_file(kv_in(&folder, "t.sdb"), NULL, NULL, NULL, NULL, NULL));
    kv_folder_remove(&folder);
}
END_TEST

/* ---- arguments ---------------------------------------------------------------------------- */

START_TEST(a_btree_has_no_levels_and_nothing_to_merge)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_level level = {.size = sizeof level};
    sdb_keyspace *other;

    lsm_begin(SDB_ENGINE_BTREE);
    IS(sdb_keyspace_level(space, 0, &level), SDB_END);
    OK(sdb_compact(space, 0, NULL, NULL));
    how.engine = (sdb_engine)9;
    SAYS(sdb_keyspace_make(db, "other", &how, &other), SDB_INVALID, "unknown engine 9");
    IS(sdb_compact(NULL, 0, NULL, NULL), SDB_INVALID);
    IS(sdb_keyspace_level(space, 0, NULL), SDB_INVALID);
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm");
    TCase *stays = tcase_create("stays"), *goes = tcase_create("goes");
    TCase *meanwhile = tcase_create("meanwhile");
    const int all = sizeof engines / sizeof *engines;

    tcase_set_timeout(stays, 60);
    tcase_set_timeout(goes, 60);
    tcase_set_timeout(meanwhile, 60);
    tcase_add_loop_test(stays, an_old_snapshot_sees_what_merges_have_dropped, 0, all);
    tcase_add_loop_test(stays, memory_and_power_that_fail_lose_nothing, 0, all);
    tcase_add_loop_test(stays, a_deleted_key_stays_deleted_while_older_runs_have_it, 0, all);
    tcase_add_test(stays, keys_that_do_not_ascend_become_no_table);
    tcase_add_loop_test(goes, compacting_leaves_one_run_with_each_key_once, 0, all);
    tcase_add_loop_test(goes, runs_that_are_empty_take_nothing_with_them, 0, all);
    tcase_add_test(goes, runs_that_are_sought_often_become_one);
    tcase_add_loop_test(goes, strategies_keep_their_shapes, 0, all);
    tcase_add_test(goes, a_keyspace_merges_in_another_way_from_now_on);
    tcase_add_test(goes, a_read_is_explained_up_to_the_part_that_answers);
    tcase_add_test(goes, merges_keep_to_their_rate);
    tcase_add_test(goes, expired_values_go_with_a_merge);
    tcase_add_test(goes, large_values_are_not_merged);
    tcase_add_test(goes, a_btree_has_no_levels_and_nothing_to_merge);
    tcase_add_loop_test(meanwhile, readers_writers_and_merges_go_together, 0, all);
    tcase_add_test(meanwhile, threads_merge_parts_side_by_side);
    if (!suite_is_quick_tsan()) { /* these have one thread */
        tcase_add_loop_test(meanwhile, a_range_deleted_during_a_merge_does_not_come_back, 0, all);
        tcase_add_loop_test(meanwhile, a_cancelled_merge_changes_no_answer, 0, all);
        suite_add_tcase(suite, stays);
        suite_add_tcase(suite, goes);
    }
    suite_add_tcase(suite, meanwhile);
    return kv_main(suite);
}
