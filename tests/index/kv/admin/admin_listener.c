/* SPDX-License-Identifier: Apache-2.0 */
/* admin_listener.c: what a listener hears of checkpoints, compactions, stalls and recovery. */
#include <sdb/listener.h>

#include "index/kv/core/background_error.h"
#include "tests/index/kv/admin/admin_fixture.h"

struct heard {
    sdb_activity last[SDB_ACTIVITY_ERROR + 1]; /* its pointers are not valid */
    _Atomic unsigned counts[SDB_ACTIVITY_ERROR + 1];
    char keyspace[SDB_KEYSPACE_NAME_MAX + 1], path[300];
};

static void hear(void *context, const sdb_activity *activity)
{
    struct heard *heard = context;

    heard->last[activity->kind] = *activity;
    (void)snprintf(heard->path, sizeof heard->path, "%s", activity->path);
    if (activity->keyspace)
        (void)snprintf(heard->keyspace, sizeof heard->keyspace, "%s", activity->keyspace);
    heard->counts[activity->kind]++;
}

START_TEST(a_listener_hears_checkpoints_until_it_is_removed)
{
    const sdb_options options = kv_options(4096);
    struct heard heard[SDB_LISTENERS_MAX + 1] = {0};
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *a = kv_keyspace(db, "a");

    for (unsigned i = 0; i < SDB_LISTENERS_MAX; i++) OK(sdb_listener_add(db, hear, &heard[i]));
    IS(sdb_listener_add(db, hear, &heard[0]), SDB_EXISTS);
    IS(sdb_listener_add(db, hear, &heard[SDB_LISTENERS_MAX]), SDB_LIMIT);
    put_numbered(NULL, a, 100, 500);
    OK(sdb_checkpoint(db));
    OK(sdb_checkpoint(db)); /* writes nothing */
    ck_assert_uint_eq(heard[0].counts[SDB_ACTIVITY_CHECKPOINT], 1);
    ck_assert_uint_ge(heard[0].last[SDB_ACTIVITY_CHECKPOINT].bytes, 50000);
    ck_assert_uint_gt(heard[0].last[SDB_ACTIVITY_CHECKPOINT].duration_ns, 0);
    ck_assert_str_eq(heard[0].path, KV_PATH);
    sdb_listener_remove(db, hear, &heard[0]);
    sdb_listener_remove(db, hear, &heard[0]);
    kv_put_text(a, "k", "v");
    OK(sdb_close(db));
    for (unsigned i = 0; i < SDB_LISTENERS_MAX; i++) {
        ck_assert_uint_eq(heard[i].counts[SDB_ACTIVITY_CHECKPOINT], i ? 2 : 1);
        ck_assert_uint_eq(heard[i].counts[SDB_ACTIVITY_RECOVERY], 0);
    }
    sdb__io_free(io);
}
END_TEST

START_TEST(a_listener_hears_compactions_and_their_stalls)
{
    sdb_options options = kv_options(4096);
    struct heard heard = {0};
    struct io *io = kv_disk(1);

    options.flags = 0;
    options.durability = SDB_DURABILITY_NONE;
    options.lsm_memory_bytes = 16384;
    options.merge_rate = MIB;
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *a = kv_make(db, "a", SDB_ENGINE_LSM);

    OK(sdb_listener_add(db, hear, &heard));
    do put_numbered(NULL, a, 200, 500);
    while (!kv_stats(db).merge_waits);
    ck_assert_uint_eq(heard.counts[SDB_ACTIVITY_COMPACTION_STALL], kv_stats(db).merge_waits);
    put_numbered(NULL, a, 200, 500);
    OK(sdb_compact(a, 0, NULL, NULL));
    kv_put_text(a, "000001", "v");
    OK(sdb_compact(a, 0, NULL, NULL));
    OK(sdb_close(db));
    ck_assert_uint_gt(heard.last[SDB_ACTIVITY_COMPACTION_STALL].duration_ns, 0);
    ck_assert_uint_gt(heard.last[SDB_ACTIVITY_FLUSH].bytes, 0);
    ck_assert_uint_gt(heard.last[SDB_ACTIVITY_COMPACTION].bytes, 0);
    ck_assert_str_eq(heard.keyspace, "a");
    sdb__io_free(io);
}
END_TEST

START_TEST(a_listener_hears_a_wait_for_the_log)
{
    sdb_options options = kv_options(4096);
    struct heard heard = {0};
    struct io *io = kv_disk(1);

    options.flags = 0;
    options.log_limit_bytes = MIB;
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *a = kv_keyspace(db, "a");

    OK(sdb_listener_add(db, hear, &heard));
    while (!kv_stats(db).log_waits) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

        put_numbered(txn, a, 2500, 500);
        OK(sdb_txn_commit(txn));
        kv_put_text(a, "k", "v");
    }
    ck_assert_uint_eq(heard.counts[SDB_ACTIVITY_LOG_STALL], kv_stats(db).log_waits);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(a_listener_hears_the_recovery_and_errors)
{
    sdb_options options = kv_options(4096);
    struct heard heard = {0};
    struct io *io = kv_disk(1);

    options.checkpoint_bytes = 65536;
    sdb_db *db = kv_open(io, &options);

    put_numbered(NULL, kv_keyspace(db, "a"), 7, 100);
    db = kv_lose_power(io, &options, db);
    OK(sdb_listener_add(db, hear, &heard));
    ck_assert_uint_eq(heard.counts[SDB_ACTIVITY_RECOVERY], 1);
    ck_assert_uint_eq(heard.last[SDB_ACTIVITY_RECOVERY].commits, 8);
    ck_assert_uint_gt(heard.last[SDB_ACTIVITY_RECOVERY].bytes, 700);
    for (unsigned i = 0; i < 2; i++)
        (void)sdb__background_result(db, SDB_BACKGROUND_EXPIRY, SDB_FULL);
    ck_assert_uint_eq(heard.counts[SDB_ACTIVITY_ERROR], 1);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(a_guest_hears_the_recovery_of_its_takeover)
{
    struct heard heard = {0};
    struct handles h;

    handles_open(&h, AS_GUEST);
    OK(sdb_listener_add(h.db, hear, &heard));
    kv_put_text(kv_keyspace(h.db, "a"), "k", "v");
    (void)sdb__db_kill(h.other, SDB_IO);
    IS(sdb_close(h.other), SDB_IO);
    h.other = NULL;
    kv_put_text(kv_keyspace(h.db, "a"), "k", "w");
    ck_assert_uint_eq(heard.counts[SDB_ACTIVITY_RECOVERY], 1);
    handles_close(&h);
}
END_TEST

void add_listener_cases(TCase *cases)
{
    tcase_add_test(cases, a_listener_hears_checkpoints_until_it_is_removed);
    tcase_add_test(cases, a_listener_hears_compactions_and_their_stalls);
    tcase_add_test(cases, a_listener_hears_a_wait_for_the_log);
    tcase_add_test(cases, a_listener_hears_the_recovery_and_errors);
    tcase_add_test(cases, a_guest_hears_the_recovery_of_its_takeover);
}
