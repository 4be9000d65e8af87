/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lsm_waste.c: what nobody sees any more goes from an LSM keyspace without anything being put:
 * deleted keys, and values that have expired, with a clock that is told to move; and the tops of
 * dropped keyspaces.
 */
#include <stdatomic.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "index/kv/lsm/lsm.h"
#include "tests/index/kv/lsm/lsm_fixture.h"
#include "tests/lib/suite.h"

enum { KEYS = 4000, START = 1000000, LATER = 2000000 };

static void begin(sdb_engine engine)
{
    lsm_begin(engine);
    atomic_store(&kv_clock_ms, START);
    sdb__db_set_clock(db, kv_tell_time);
}

static sdb_slice key_of(unsigned n, char room[16])
{
    return (sdb_slice){room, (size_t)snprintf(room, 16, "%08u", n)};
}

/* What all merged parts have, seen or not. */
static uint64_t entries(void)
{
    sdb_level level = {.size = sizeof level};
    uint64_t count = 0;

    for (unsigned i = 1; sdb_keyspace_level(space, i, &level) == SDB_OK; i++)
        count += level.entries;
    return count;
}

static uint64_t visible(sdb_txn *txn)
{
    uint64_t count;

    OK(sdb_count(txn, space, NULL, &count));
    return count;
}

static uint64_t visible_now(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count = visible(txn);

    sdb_txn_abort(txn);
    return count;
}

static const sdb_engine engines[] = {SDB_ENGINE_LSM, SDB_ENGINE_LSM_LEVELED,
                                     SDB_ENGINE_LSM_TIERED};

START_TEST(deleted_keys_go_though_nothing_is_put)
{
    static const char value[200];
    char room[16];

    begin(engines[_i]);
    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(NULL, space, key_of(n, room), (sdb_slice){value, sizeof value}));
    OK(sdb_compact(space, 0, NULL, NULL));
    for (unsigned n = 0; n < KEYS; n++)
        if (n % 10) MUST(sdb_del(NULL, space, key_of(n, room)));
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    ck_assert_uint_lt(entries(), KEYS / 2);
    ck_assert_uint_eq(visible_now(), KEYS / 10);
    lsm_end();
}
END_TEST

/* Of what the runs in front of the oldest have, how much older ones have, too; in hundredths. */
static uint64_t again(void)
{
    const struct lsm_view *view = space->lsm->newest;
    uint64_t bytes = 0, twice = 0;

    ck_assert_uint_gt(view->count, 1);
    for (size_t i = 0; i + 1 < view->count; i++) {
        bytes += view->runs[i].bytes;
        twice += view->runs[i].again;
    }
    return twice * 100 / bytes;
}

/* Puts keys that are apart by `step`; so many are not merged with all others. */
static void put_some(unsigned first, unsigned step)
{
    static const char value[200];
    char room[16];

    for (unsigned n = first; n < KEYS; n += step)
        MUST(sdb_put(NULL, space, key_of(n, room), (sdb_slice){value, sizeof value}));
}

START_TEST(it_is_known_how_much_is_there_twice)
{
    begin(engines[_i]);
    put_some(0, 2);
    OK(sdb_compact(space, 0, NULL, NULL));
    put_some(1, 20);
    ck_assert_uint_lt(again(), 20);
    lsm_reopen();
    ck_assert_uint_lt(again(), 20);
    OK(sdb_compact(space, 0, NULL, NULL));
    put_some(0, 20);
    ck_assert_uint_gt(again(), 95);
    lsm_end();
}
END_TEST

/* Merging new keys helps readers alone: so it is done while nothing is put. */
START_TEST(new_keys_are_merged_when_nothing_is_put)
{
    sdb_keyspace_stats stats = {.size = sizeof stats};

    begin(SDB_ENGINE_LSM);
    for (unsigned i = 0; i < 30; i++) put_some(i * 7 % 30, 30);
    OK(sdb_keyspace_stat(space, &stats));
    ck_assert_uint_lt(stats.merged_bytes, stats.put_bytes * 25 / 10);
    ck_assert_uint_gt(space->lsm->newest->count, 3);
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    ck_assert_uint_le(space->lsm->newest->count, 2);
    lsm_end();
}
END_TEST

/* Its top is full when it is dropped; a log that has both is replayed, and gives it no part. */
START_TEST(a_dropped_keyspace_is_not_frozen)
{
    static const char value[200];
    sdb_txn *txn;
    char room[16];

    begin(engines[_i]);
    OK(sdb_checkpoint(db));
    txn = kv_begin(db, SDB_TXN_BATCH);
    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(txn, space, key_of(n, room), (sdb_slice){value, sizeof value}));
    OK(sdb_txn_commit(txn));
    OK(sdb_keyspace_drop(space));
    SAYS(sdb_compact(space, 0, NULL, NULL), SDB_NOTFOUND, "has been dropped");
    OK(sdb_sync(db));
    db = kv_lose_power(io, &options, db);
    kv_check_sound(db);
    space = kv_keyspace(db, "other");
    lsm_end();
}
END_TEST

/* The first half, in the order of keys, expires at LATER; of the others every tenth does. */
static void put_expiring(void)
{
    char room[16];

    for (unsigned n = 0; n < KEYS; n++) {
        bool expires = n < KEYS / 2 || n % 10 == 0;

        MUST(sdb_put_expiring(NULL, space, key_of(n, room), TEXT("something short"),
                              expires ? LATER : 0));
    }
    OK(sdb_compact(space, 0, NULL, NULL));
}

START_TEST(parts_of_which_half_has_expired_are_written_anew)
{
    begin(engines[_i]);
    put_expiring();
    atomic_store(&kv_clock_ms, LATER - 1);
    OK(sdb_expire(db, 0, NULL));
    ck_assert_uint_eq(entries(), KEYS);
    atomic_store(&kv_clock_ms, LATER);
    ck_assert_uint_eq(visible_now(), KEYS * 45 / 100);
    ck_assert_uint_eq(entries(), KEYS);
    OK(sdb_expire(db, 0, NULL));
    ck_assert_uint_lt(entries(), KEYS * 60 / 100); /* other parts are left alone */
    ck_assert_uint_gt(entries(), KEYS * 45 / 100);
    ck_assert_uint_eq(visible_now(), KEYS * 45 / 100);
    lsm_end();
}
END_TEST

START_TEST(a_transaction_keeps_what_it_sees_from_expiring)
{
    sdb_txn *txn;

    begin(SDB_ENGINE_LSM);
    put_expiring();
    txn = kv_begin(db, SDB_TXN_READ);
    atomic_store(&kv_clock_ms, LATER);
    OK(sdb_expire(db, 0, NULL));
    ck_assert_uint_eq(visible(txn), KEYS);
    ck_assert_uint_eq(entries(), KEYS);
    sdb_txn_abort(txn);
    OK(sdb_expire(db, 0, NULL));
    ck_assert_uint_lt(entries(), KEYS * 60 / 100);
    lsm_end();
}
END_TEST

START_TEST(what_has_expired_while_the_file_was_closed_goes)
{
    begin(SDB_ENGINE_LSM);
    put_expiring();
    lsm_reopen();
    atomic_store(&kv_clock_ms, LATER);
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_expire(db, 0, NULL));
    ck_assert_uint_lt(entries(), KEYS * 60 / 100);
    ck_assert_uint_eq(visible_now(), KEYS * 45 / 100);
    lsm_end();
}
END_TEST

/* As a program has it: with threads, nothing called, the system's clock. */
START_TEST(the_background_sees_to_it)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    struct kv_folder folder;
    char room[16];

    kv_folder_make(&folder);
    options = (sdb_options)SDB_OPTIONS_INIT;
    options.lsm_memory_bytes = 64 * KIB;
    options.durability = SDB_DURABILITY_NONE;
    how.engine = SDB_ENGINE_LSM;
    how.ttl_ms = 500;
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    OK(sdb_keyspace_make(db, "space", &how, &space));
    for (unsigned n = 0; n < KEYS; n++)
        MUST(sdb_put(NULL, space, key_of(n, room), TEXT("something short")));
    OK(sdb_compact(space, 0, NULL, NULL));
    OK(sdb_close(db));
    OK(sdb_open(kv_in(&folder, "t.sdb"), &options, &db));
    space = kv_keyspace(db, "space");
    for (unsigned i = 0; i < 300 && entries(); i++) sdb__clock_sleep_ns(UINT64_C(100000000));
    ck_assert_uint_eq(entries(), 0);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

/* Whoever recovers with less memory finds tops full that were not. */
START_TEST(a_dropped_keyspace_is_not_frozen_by_recovery)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    static const char value[1000];
    sdb_keyspace *other;

    io = kv_disk(1);
    options = kv_options(4096);
    options.lsm_memory_bytes = MIB;
    options.cache_bytes = 8 * MIB;
    db = kv_open(io, &options);
    how.engine = SDB_ENGINE_LSM;
    OK(sdb_keyspace_make(db, "other", &how, &other));
    OK(sdb_keyspace_make(db, "space", &how, &space));
    for (unsigned i = 0; i < 500; i++) {
        MUST(sdb_put(NULL, other, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
        MUST(sdb_put(NULL, space, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    }
    OK(sdb_checkpoint(db));
    OK(sdb_keyspace_drop(other));
    if (_i) OK(sdb_keyspace_make(db, "other", &how, &other));
    kv_put_text(space, "one", "more");
    options.lsm_memory_bytes = 64 * KIB;
    lsm_lose_power();
    kv_expect(space, "one", "more");
    lsm_reopen();
    kv_expect(space, "one", "more");
    lsm_end();
}
END_TEST

/* The newer runs are on their way to become one when nothing is put any more. */
START_TEST(what_all_runs_are_merged_into_is_written_once)
{
    const struct lsm_view *view;
    struct lsm *lsm;
    uint64_t before;

    begin(SDB_ENGINE_LSM);
    for (unsigned i = 0; i < 8; i++) put_some(i * 7 % 20, 20);
    lsm = space->lsm;
    view = lsm->newest;
    lsm->groups[lsm->group_count++] =
        (struct lsm_group){view->runs[0].number, view->runs[view->count - 2].number};
    before = lsm->merged_bytes;
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    ck_assert_uint_lt(lsm->merged_bytes - before, lsm->put_bytes * 11 / 10);
    ck_assert_uint_eq(lsm->newest->count, 1); /* with what was put last */
    ck_assert_uint_eq(visible_now(), KEYS / 20 * 8);
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_waste");
    TCase *cases = tcase_create("waste");
    const int all = sizeof engines / sizeof *engines;

    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_dropped_keyspace_is_not_frozen, 0, all);
    tcase_add_loop_test(cases, deleted_keys_go_though_nothing_is_put, 0, all);
    tcase_add_loop_test(cases, parts_of_which_half_has_expired_are_written_anew, 0, all);
    tcase_add_loop_test(cases, it_is_known_how_much_is_there_twice, 0, all);
    tcase_add_test(cases, new_keys_are_merged_when_nothing_is_put);
    tcase_add_test(cases, a_transaction_keeps_what_it_sees_from_expiring);
    tcase_add_loop_test(cases, a_dropped_keyspace_is_not_frozen_by_recovery, 0, 2);
    tcase_add_test(cases, what_has_expired_while_the_file_was_closed_goes);
    tcase_add_test(cases, the_background_sees_to_it);
    tcase_add_test(cases, what_all_runs_are_merged_into_is_written_once);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
