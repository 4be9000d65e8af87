/* SPDX-License-Identifier: Apache-2.0 */
/* test_lsm_backlog.c: an LSM keyspace stays bounded when writers are faster than compaction. */
#include "tests/index/kv/lsm/lsm_fixture.h"

#include <sched.h>

#include "engine/base/clock.h"
#include "index/kv/lsm/lsm.h"

enum { KEYS = 20000, VALUE_BYTES = 100 };

static const uint64_t data_bytes = (uint64_t)KEYS * (VALUE_BYTES + 8);

/* Overwrites `count` scattered keys in one commit. */
static void overwrite(sdb_keyspace *keyspace, uint64_t *next, unsigned count)
{
    static const char value[VALUE_BYTES];
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < count && status == SDB_OK; i++) {
        const uint64_t key = (*next)++ % KEYS * UINT64_C(0x9e3779b97f4a7c15);

        status = sdb_put(txn, keyspace, (sdb_slice){&key, 8}, (sdb_slice){value, sizeof value});
    }
    OK(status);
    OK(sdb_txn_commit(txn));
}

static uint64_t bytes_of_runs(struct lsm *lsm)
{
    struct lsm_view *view = sdb__lsm_enter(lsm, NULL);
    const uint64_t bytes = view->bytes;

    sdb__lsm_leave(lsm, view);
    return bytes;
}

/* The same, but the commit does no compaction. */
static void overfill(sdb_keyspace *keyspace, uint64_t *next, unsigned count)
{
    const uint64_t memory_bytes = db->options.lsm_memory_bytes;

    db->options.lsm_memory_bytes = UINT32_MAX;
    overwrite(keyspace, next, count);
    db->options.lsm_memory_bytes = memory_bytes;
}

/* The writer refills the memtable as soon as it has been flushed. */
START_TEST(flushes_do_not_outrun_compaction)
{
    uint64_t next = 0;

    lsm_begin(SDB_ENGINE_LSM);
    while (next < UINT64_C(10) * KEYS) {
        overfill(space, &next, 2000);
        while (sdb__lsm_is_full(space->lsm) || space->lsm->newest->runs[0].level == 0)
            OK(sdb__lsm_merge_due(space->lsm));
        ck_assert_uint_le(bytes_of_runs(space->lsm), 3 * data_bytes);
    }
    lsm_end();
}
END_TEST

static bool was_flushed_meanwhile;

static int note_flush(void *other, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    was_flushed_meanwhile |= !sdb__lsm_is_full(other);
    return 0;
}

START_TEST(a_full_memtable_interrupts_the_compaction_of_another_keyspace)
{
    sdb_keyspace *other;
    uint64_t next = 0;

    lsm_begin(SDB_ENGINE_LSM);
    other = kv_make(db, "other", SDB_ENGINE_LSM);
    overwrite(space, &next, KEYS);
    overfill(space, &next, KEYS);
    overfill(other, &next, 1000);
    space->lsm->watch = &(struct lsm_watch){.fn = note_flush, .context = other->lsm};
    OK(sdb__lsm_work(db));
    space->lsm->watch = NULL;
    ck_assert(was_flushed_meanwhile);
    ck_assert_uint_eq(space->lsm->newest->count, 1);
    lsm_end();
}
END_TEST

START_TEST(a_compaction_that_frees_most_space_asks_for_a_checkpoint)
{
    sdb_stats before = {.size = sizeof before}, after = before;
    uint64_t next = 0;

    lsm_begin(SDB_ENGINE_LSM);
    for (int i = 0; i < 4; i++) {
        overfill(space, &next, KEYS);
        OK(sdb__lsm_freeze(space->lsm, db->last_commit, NULL));
        OK(sdb__lsm_merge_due(space->lsm));
        space->lsm->owed_bytes = 0;
    }
    OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &before));
    db->has_workers = true; /* but no thread may start, so the checkpoint is made at once */
    db->checkpointer.started = true;
    db->checkpointer.retry_ns = UINT64_MAX;
    OK(sdb__lsm_work(db));
    db->has_workers = db->checkpointer.started = false;
    OK(sdb_stat(db, &after));
    ck_assert_uint_lt(after.used_bytes, before.used_bytes / 2);
    lsm_end();
}
END_TEST

static int note_space(void *peak, uint64_t done, uint64_t total)
{
    const uint64_t used = kv_stats(db).used_bytes;

    (void)done;
    (void)total;
    if (used > *(uint64_t *)peak) *(uint64_t *)peak = used;
    return 0;
}

/* Every key is stored twice, and the database has background threads. */
static void begin_with_duplicates(void)
{
    uint64_t next = 0;

    lsm_begin(SDB_ENGINE_LSM);
    space->lsm->strategy = LSM_TIERED; /* until it is reopened */
    for (unsigned i = 0; i < 2; i++) overwrite(space, &next, KEYS);
    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    options.checkpoint_bytes = MIB;
    lsm_reopen();
}

START_TEST(a_compaction_beside_a_backup_makes_no_checkpoints)
{
    struct superblock pinned;
    uint64_t before;

    begin_with_duplicates();
    sdb__pager_pin(db->pager, &pinned);
    before = kv_stats(db).checkpoints;
    OK(sdb_compact(space, 0, NULL, NULL));
    ck_assert_uint_le(kv_stats(db).checkpoints - before, 2); /* not one for each slice */
    sdb__pager_unpin(db->pager);
    lsm_end();
}
END_TEST

START_TEST(a_full_compaction_frees_its_input_as_it_goes)
{
    uint64_t before, peak = 0;

    begin_with_duplicates();
    before = kv_stats(db).used_bytes;
    OK(sdb_compact(space, 0, note_space, &peak));
    ck_assert_uint_gt(peak, 0);
    ck_assert_uint_lt(peak, before + before / 4); /* the whole output is half of `before` */
    lsm_end();
}
END_TEST

/* Only the test's timeout ends the wait if no holes are made. */
START_TEST(an_idle_database_releases_its_free_space)
{
    static const char large[MIB];
    sdb_keyspace *other;
    uint64_t next = 0;

    lsm_begin(SDB_ENGINE_LSM);
    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    lsm_reopen();
    other = kv_make(db, "other", SDB_ENGINE_BTREE);
    for (char key = 0; key < 8; key++)
        OK(sdb_put(NULL, other, (sdb_slice){&key, 1}, (sdb_slice){large, sizeof large}));
    OK(sdb_checkpoint(db));
    for (char key = 0; key < 7; key++) OK(sdb_del(NULL, other, (sdb_slice){&key, 1}));
    overwrite(space, &next, 1000);
    while (kv_stats(db).hole_bytes < UINT64_C(4) * MIB) sdb__clock_sleep_ns(10 * SDB_MS_NS);
    kv_check_sound(db);
    lsm_end();
}
END_TEST

static uint64_t waited_ns(sdb_keyspace *const keyspaces[2])
{
    return atomic_load(&keyspaces[0]->lsm->held_up_ns) +
           atomic_load(&keyspaces[1]->lsm->held_up_ns);
}

/*
 * A commit waits for a second at most, and other processes may leave compaction too little of that
 * second. So a wait that reached the limit is continued here. Shorter waits are not extended, so
 * the test still fails if commits do not wait.
 */
static void overwrite_without_wait_limit(sdb_keyspace *const keyspaces[2], unsigned which,
                                         uint64_t *next)
{
    const uint64_t before = waited_ns(keyspaces);

    overwrite(keyspaces[which], next, 1000);
    if (waited_ns(keyspaces) - before < 1000 * SDB_MS_NS) return;
    while (sdb__lsm_is_full(keyspaces[0]->lsm) || sdb__lsm_is_full(keyspaces[1]->lsm))
        sdb__clock_sleep_ns(SDB_MS_NS);
}

/* The compaction thread has a low priority, and so gets time only while the writer waits. */
START_TEST(writers_wait_for_compaction_on_one_processor)
{
    cpu_set_t all, one;
    sdb_keyspace *keyspaces[2];
    uint64_t next[2] = {0};

    ck_assert_int_eq(sched_getaffinity(0, sizeof all, &all), 0);
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    ck_assert_int_eq(sched_setaffinity(0, sizeof one, &one), 0);
    lsm_begin(SDB_ENGINE_LSM);
    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    options.lsm_memory_bytes = UINT64_C(128) * KIB;
    options.durability = SDB_DURABILITY_NONE;
    lsm_reopen();
    keyspaces[0] = space;
    keyspaces[1] = kv_make(db, "other", SDB_ENGINE_LSM);
    for (unsigned i = 0; i < 300; i++) {
        struct lsm *lsm = keyspaces[i % 2]->lsm;

        overwrite_without_wait_limit(keyspaces, i % 2, &next[i % 2]);
        ck_assert_uint_le(bytes_of_runs(lsm) + atomic_load(&lsm->top_bytes), 5 * data_bytes);
    }
    lsm_end();
    ck_assert_int_eq(sched_setaffinity(0, sizeof all, &all), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_backlog");
    TCase *cases = tcase_create("backlog");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, flushes_do_not_outrun_compaction);
    tcase_add_test(cases, a_full_memtable_interrupts_the_compaction_of_another_keyspace);
    tcase_add_test(cases, a_compaction_that_frees_most_space_asks_for_a_checkpoint);
    tcase_add_test(cases, a_compaction_beside_a_backup_makes_no_checkpoints);
    tcase_add_test(cases, a_full_compaction_frees_its_input_as_it_goes);
    tcase_add_test(cases, an_idle_database_releases_its_free_space);
    tcase_add_test(cases, writers_wait_for_compaction_on_one_processor);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
