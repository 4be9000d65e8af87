/* SPDX-License-Identifier: Apache-2.0 */
/* test_disk_room.c: a database that has filled its own disk can be freed from inside. */
#include <string.h>

#include <sdb/prepared.h>
#include <sdb/snapshot.h>

#include "engine/base/bloom.h"
#include "engine/base/bytes.h"
#include "tests/index/kv/kv_fixture.h"

enum { VALUE = 300, LARGE_VALUE = 20000 };
enum restart { STAY_OPEN, CLOSE, KILL, LOSE_POWER, RESTARTS };
enum remedy { SMALL_DELETES, SCATTERED_DELETES, DELETE_ALL, DROP_ALL, DROP_INDEX, REMEDIES };

/* Rows [first, end) in key order, and an index in which their entries are scattered. */
struct table {
    struct io *io;
    sdb_options options;
    sdb_db *db;
    sdb_engine engine;
    uint64_t capacity, first, end;
    size_t value_size;
    bool has_index;
};

static void create_keyspaces(struct table *t)
{
    (void)kv_make(t->db, "rows", (int)t->engine);
    (void)kv_make(t->db, "index", (int)t->engine);
    t->has_index = true;
    t->first = t->end;
}

static struct table create_table(sdb_engine engine, struct sim_faults disk, sdb_options options)
{
    struct table t = {kv_disk(1), options, .engine = engine, .capacity = disk.capacity,
                      .value_size = VALUE};

    sdb__sim_set_faults(t.io, &disk);
    t.db = kv_open(t.io, &t.options);
    create_keyspaces(&t);
    return t;
}

static void free_table(struct table *t)
{
    kv_check_sound(t->db);
    OK(sdb_close(t->db));
    sdb__io_free(t->io);
}

static sdb_status change_row(const struct table *t, sdb_txn *txn, uint64_t row, bool inserts)
{
    static uint8_t value[LARGE_VALUE];
    const uint64_t id = htobe64(row), token[] = {bloom_mix(row), bloom_mix(~row), row};
    const sdb_slice key = {&id, sizeof id}, entry = {token, sizeof token};
    sdb_keyspace *rows, *index;

    MUST(sdb_keyspace_open(t->db, "rows", 0, &rows));
    if (inserts) kv_fill(value, t->value_size, row);
    const sdb_status status =
        inserts ? sdb_put(txn, rows, key, (sdb_slice){value, t->value_size})
                : sdb_del(txn, rows, key);

    if (status != SDB_OK || !t->has_index) return status;
    MUST(sdb_keyspace_open(t->db, "index", 0, &index));
    return inserts ? sdb_put(txn, index, entry, key) : sdb_del(txn, index, entry);
}

static sdb_status change_rows(const struct table *t, uint64_t from, uint64_t count, uint64_t step,
                              bool inserts)
{
    sdb_txn *txn;

    MUST(sdb_txn_begin(t->db, SDB_TXN_WRITE, &txn));
    for (uint64_t i = 0; i < count; i++) MUST(change_row(t, txn, from + i * step, inserts));
    return sdb_txn_commit(txn);
}

static sdb_status insert(struct table *t, uint64_t count)
{
    const sdb_status status = change_rows(t, t->end, count, 1, true);

    if (status == SDB_OK) t->end += count;
    return status;
}

static void fill(struct table *t)
{
    for (uint64_t count = 64; count; count /= 8) {
        sdb_status status;

        do status = insert(t, count);
        while (status == SDB_OK);
        SAYS(status, SDB_FULL, "No space left");
    }
}

static void expect_count(const struct table *t, uint64_t rows)
{
    sdb_txn *txn = kv_begin(t->db, SDB_TXN_READ);
    uint64_t count;

    for (unsigned i = 0; i < 1U + t->has_index; i++) {
        OK(sdb_count(txn, kv_keyspace(t->db, i ? "index" : "rows"), NULL, &count));
        ck_assert_uint_eq(count, rows);
    }
    sdb_txn_abort(txn);
}

static void restart(struct table *t, enum restart how)
{
    if (how == CLOSE) t->db = kv_reopen(t->io, &t->options, t->db);
    if (how == LOSE_POWER) t->db = kv_lose_power(t->io, &t->options, t->db);
    if (how == KILL) {
        sdb__db_free(t->db);
        t->db = kv_open(t->io, &t->options);
    }
    ck_assert(!db_is_deferred(t->db));
}

static void delete_oldest(struct table *t, uint64_t count, uint64_t batch)
{
    for (const uint64_t end = t->first + count; t->first + batch <= end; t->first += batch)
        MUST(change_rows(t, t->first, batch, 1, false));
}

static void delete_all(struct table *t)
{
    sdb_txn *txn = kv_begin(t->db, SDB_TXN_WRITE);

    OK(sdb_del_range(txn, kv_keyspace(t->db, "rows"), NULL));
    OK(sdb_del_range(txn, kv_keyspace(t->db, "index"), NULL));
    OK(sdb_txn_commit(txn));
    t->first = t->end;
}

/* Returns how many rows it has removed without advancing t->first. */
static uint64_t apply_remedy(struct table *t, enum remedy remedy)
{
    enum { BATCH = 5, STEP = 3 };
    uint64_t removed = 0;

    if (remedy == SMALL_DELETES) delete_oldest(t, t->end / 4, BATCH);
    if (remedy == DELETE_ALL) delete_all(t);
    if (remedy == DROP_ALL || remedy == DROP_INDEX) {
        OK(sdb_keyspace_drop(kv_keyspace(t->db, "index")));
        t->has_index = false;
    }
    if (remedy == DROP_ALL) {
        OK(sdb_keyspace_drop(kv_keyspace(t->db, "rows")));
        create_keyspaces(t);
    }
    if (remedy == SCATTERED_DELETES) { /* no leaf becomes empty */
        for (; (removed + BATCH) * STEP < t->end; removed += BATCH)
            MUST(change_rows(t, removed * STEP, BATCH, STEP, false));
        OK(sdb_vacuum(t->db, 0, NULL, NULL));
    }
    return removed;
}

/* The disk's size, the cache, the threads and the support for holes vary too. */
START_TEST(full_database_is_freed_from_inside)
{
    const unsigned number = (unsigned)_i, choice = (unsigned)bloom_mix(number + 1);
    const enum restart how = (enum restart)(number / 2 % RESTARTS);
    const enum remedy remedy = (enum remedy)(number / 2 / RESTARTS);
    sdb_options options = kv_options(choice & 1 ? 4096 : 8192);

    if (choice & 2) options.flags = 0;
    if (choice & 4) options.cache_bytes = UINT64_C(64) * MIB;
    struct table t = create_table(
        number % 2 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE,
        (struct sim_faults){.capacity = 3 * MIB + (choice >> 8) % (4 * MIB),
                            .has_no_holes = (choice & 24) == 0}, options);

    fill(&t);
    const uint64_t rows = t.end;

    ck_assert_uint_gt(rows * VALUE, t.capacity / 8);
    restart(&t, how);
    expect_count(&t, rows);
    const uint64_t removed = apply_remedy(&t, remedy);

    restart(&t, how);
    while (t.end < rows + rows / 32) MUST(insert(&t, 4));
    expect_count(&t, t.end - t.first - removed);
    free_table(&t);
}
END_TEST

/* A tiny cache leaves blocks in the file that the last checkpoint does not name. */
START_TEST(recovery_has_room_after_any_commit)
{
    sdb_options options = kv_options(4096);

    if (_i & 2) options.cache_bytes = UINT64_C(64) * MIB;
    struct table t = create_table(_i & 1 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(6) * MIB}, options);

    for (unsigned round = 0; round < 2; round++) {
        while (insert(&t, 200) == SDB_OK) {
            struct table crashed = t;

            OK(sdb__sim_clone(t.io, UINT64_MAX, &crashed.io));
            crashed.db = kv_open(crashed.io, &options);
            ck_assert(!db_is_deferred(crashed.db));
            delete_all(&crashed);
            OK(sdb_close(crashed.db));
            sdb__io_free(crashed.io);
        }
        delete_oldest(&t, t.end / 2, 10);
    }
    free_table(&t);
}
END_TEST

/* The log stays tiny, so only the dirty pages can cause a checkpoint in time. */
START_TEST(small_commits_to_many_pages_can_be_stored)
{
    sdb_options options = kv_options(8192);

    options.cache_bytes = UINT64_C(64) * MIB;
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(12) * MIB}, options);

    fill(&t);
    OK(sdb_keyspace_drop(kv_keyspace(t.db, "index")));
    t.has_index = false;
    t.value_size = 0;
    for (uint64_t row = 0; row < t.end; row += 30) MUST(change_rows(&t, row, 1, 1, true));
    restart(&t, KILL);
    expect_count(&t, t.end);
    free_table(&t);
}
END_TEST

START_TEST(largest_commit_that_fits_survives_a_crash)
{
    sdb_options options = kv_options(4096);
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(16) * MIB}, options);

    t.value_size = LARGE_VALUE;
    fill(&t);
    delete_oldest(&t, t.end / 2, 1);
    OK(sdb_vacuum(t.db, SDB_VACUUM_HOLES, NULL, NULL));
    for (uint64_t count = 200; insert(&t, count) != SDB_OK;) ck_assert_uint_gt(count -= 10, 0);
    restart(&t, KILL);
    expect_count(&t, t.end - t.first);
    free_table(&t);
}
END_TEST

START_TEST(deletion_that_cannot_be_stored_is_refused_whole)
{
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(8) * MIB},
                                  kv_options(4096));

    fill(&t);
    SAYS(change_rows(&t, 0, t.end / 4, 4, false), SDB_FULL, "delete in smaller batches");
    expect_count(&t, t.end);
    delete_oldest(&t, t.end / 4, 20);
    OK(insert(&t, 100));
    free_table(&t);
}
END_TEST

/* Each row is replaced by a larger one, so each commit deletes something. */
START_TEST(growing_updates_leave_room_for_deletions)
{
    struct table t = create_table(_i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(5) * MIB},
                                  kv_options(4096));
    sdb_status status = SDB_OK;

    fill(&t);
    t.value_size = LARGE_VALUE;
    while (status == SDB_OK) {
        sdb_txn *txn = kv_begin(t.db, SDB_TXN_WRITE);

        OK(change_row(&t, txn, t.first, false));
        OK(change_row(&t, txn, t.end, true));
        status = sdb_txn_commit(txn);
        t.first += status == SDB_OK;
        t.end += status == SDB_OK;
    }
    IS(status, SDB_FULL);
    delete_oldest(&t, t.end / 2, 5);
    OK(insert(&t, 1));
    free_table(&t);
}
END_TEST

/* Deleting then frees nothing, and takes space. */
START_TEST(snapshot_that_holds_the_disk_can_be_dropped)
{
    struct table t = create_table(_i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(6) * MIB},
                                  kv_options(4096));
    uint64_t row = 0;

    fill(&t);
    OK(sdb_snapshot_make(t.db, "all"));
    for (sdb_status status = SDB_OK; status == SDB_OK && row < t.end; row += 3)
        status = change_rows(&t, row, 1, 1, false);
    delete_all(&t);
    restart(&t, KILL);
    OK(sdb_snapshot_drop(t.db, "all"));
    OK(insert(&t, 1000));
    free_table(&t);
}
END_TEST

START_TEST(handle_without_a_log_is_freed_too)
{
    sdb_options options = kv_options(4096);

    options.flags |= SDB_OPEN_NO_LOG;
    options.durability = SDB_DURABILITY_NONE;
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(5) * MIB}, options);

    fill(&t);
    OK(sdb_sync(t.db));
    t.options = kv_options(4096);
    restart(&t, CLOSE);
    delete_oldest(&t, t.end / 4, 5);
    OK(insert(&t, 100));
    free_table(&t);
}
END_TEST

/* The others add to the same index, and so spread its entries over more pages. */
START_TEST(prepared_transaction_is_finished_on_a_full_disk)
{
    enum { ROWS = 600 };
    const enum restart how = (enum restart)(_i % RESTARTS);
    const bool commits = _i / RESTARTS != 2;
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(12) * MIB},
                                  kv_options(4096));
    sdb_txn *txn = kv_begin(t.db, SDB_TXN_WRITE);

    if (_i / RESTARTS == 1) t.value_size = 3000;
    for (; t.end < ROWS; t.end++) OK(change_row(&t, txn, t.end, true));
    OK(sdb_txn_prepare(txn, "p"));
    t.value_size = VALUE;
    restart(&t, how);
    fill(&t);
    ck_assert_uint_gt(t.end * VALUE, t.capacity / 8);
    restart(&t, how);
    OK(commits ? sdb_prepared_commit(t.db, "p") : sdb_prepared_abort(t.db, "p"));
    restart(&t, how);
    expect_count(&t, commits ? t.end : t.end - ROWS);
    delete_all(&t);
    OK(insert(&t, 100));
    free_table(&t);
}
END_TEST

static sdb_status put_rows(struct table *t, uint64_t count)
{
    t->has_index = false;
    return change_rows(t, 0, count, 1, true);
}

/* The log and the new leaves each take about the size of the data. */
START_TEST(ascending_rows_may_take_a_third_of_the_disk)
{
    struct table t = create_table(_i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(20) * MIB},
                                  kv_options(8192));
    uint64_t count = t.capacity / 2 / (VALUE + 8);

    while (put_rows(&t, count) != SDB_OK) ck_assert_uint_gt(count -= 1000, 0);
    ck_assert_uint_gt(count * (VALUE + 8), t.capacity / 3);
    restart(&t, KILL);
    expect_count(&t, count);
    delete_all(&t);
    free_table(&t);
}
END_TEST

/* Recovery would leave the leaves partly empty, if the log had the keys in this order. */
START_TEST(scattered_keys_of_a_new_index_fill_their_leaves)
{
    enum { KEY = 120 };
    sdb_options options = kv_options(8192);

    options.cache_bytes = UINT64_C(64) * MIB;
    options.txn_memory_bytes = _i ? UINT64_C(2) * MIB : options.cache_bytes; /* 1: it spills */
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(12) * MIB}, options);
    const uint64_t count = t.capacity / 3 / KEY;
    sdb_keyspace *rows = kv_keyspace(t.db, "rows");
    sdb_txn *txn = kv_begin(t.db, SDB_TXN_WRITE);

    for (uint64_t i = 0; i < count; i++) {
        const uint64_t key[KEY / sizeof(uint64_t)] = {bloom_mix(i), i};

        MUST(sdb_put(txn, rows, (sdb_slice){key, KEY}, kv_slice("")));
    }
    OK(sdb_txn_commit(txn));
    restart(&t, KILL);
    t.has_index = false;
    expect_count(&t, count);
    free_table(&t);
}
END_TEST

START_TEST(rows_are_replaced_unless_their_growth_does_not_fit)
{
    struct table t = create_table(SDB_ENGINE_BTREE,
                                  (struct sim_faults){.capacity = UINT64_C(20) * MIB},
                                  kv_options(8192));
    const uint64_t count = t.capacity / 4 / VALUE;

    OK(put_rows(&t, count));
    restart(&t, CLOSE); /* removes the large segment of the log */
    t.value_size = VALUE + 20; /* each leaf would split */
    IS(put_rows(&t, count), SDB_FULL);
    t.value_size = VALUE;
    OK(put_rows(&t, count));
    restart(&t, KILL);
    expect_count(&t, count);
    free_table(&t);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("disk room");
    TCase *tests = tcase_create("simulated");

    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, full_database_is_freed_from_inside, 0, 2 * RESTARTS * REMEDIES);
    tcase_add_loop_test(tests, recovery_has_room_after_any_commit, 0, 4);
    tcase_add_test(tests, small_commits_to_many_pages_can_be_stored);
    tcase_add_test(tests, largest_commit_that_fits_survives_a_crash);
    tcase_add_test(tests, deletion_that_cannot_be_stored_is_refused_whole);
    tcase_add_loop_test(tests, growing_updates_leave_room_for_deletions, 0, 2);
    tcase_add_loop_test(tests, snapshot_that_holds_the_disk_can_be_dropped, 0, 2);
    tcase_add_test(tests, handle_without_a_log_is_freed_too);
    tcase_add_loop_test(tests, prepared_transaction_is_finished_on_a_full_disk, 0, 3 * RESTARTS);
    tcase_add_loop_test(tests, ascending_rows_may_take_a_third_of_the_disk, 0, 2);
    tcase_add_test(tests, rows_are_replaced_unless_their_growth_does_not_fit);
    tcase_add_loop_test(tests, scattered_keys_of_a_new_index_fill_their_leaves, 0, 2);
    suite_add_tcase(suite, tests);
    return kv_main(suite);
}
