/* SPDX-License-Identifier: Apache-2.0 */
/* test_full_disk.c: recovery in memory and a write-through log, on the simulated disk. */
#include <string.h>

#include <sdb/snapshot.h>

#include "engine/io/block_store.h"
#include "tests/index/kv/kv_fixture.h"
#include "wal/wal_internal.h"

enum { ROWS = 400, SMALL = 700, LARGE = 70000 };

static uint8_t buffer[LARGE];

static sdb_slice row_value(unsigned row)
{
    size_t size = row % 20 == 0 ? LARGE : SMALL;

    kv_fill(buffer, size, row);
    return (sdb_slice){buffer, size};
}

static sdb_status put_row(sdb_db *db, unsigned row)
{
    return sdb_put(NULL, kv_keyspace(db, row % 3 ? "tree" : "lsm"), (sdb_slice){&row, sizeof row},
                   row_value(row));
}

static bool has_row(sdb_db *db, unsigned row)
{
    static uint8_t found[LARGE];
    sdb_slice wanted = row_value(row);
    size_t size;
    sdb_status status = sdb_get_copy(kv_keyspace(db, row % 3 ? "tree" : "lsm"),
                                     (sdb_slice){&row, sizeof row}, found, sizeof found, &size);

    if (status == SDB_NOTFOUND) return false;
    MUST(status);
    ck_assert(size == wanted.size && memcmp(found, wanted.data, size) == 0);
    return true;
}

static void expect_rows(sdb_db *db)
{
    for (unsigned row = 0; row < ROWS; row++) ck_assert_msg(has_row(db, row), "row %u", row);
}

static sdb_db *create(struct io *io, const sdb_options *options)
{
    sdb_db *db = kv_open(io, options);

    (void)kv_keyspace(db, "tree");
    (void)kv_make(db, "lsm", SDB_ENGINE_LSM);
    return db;
}

/* A quarter of the rows is in a checkpoint. The others are only in the log and exceed the cache. */
static struct io *crashed_on_a_full_disk(const sdb_options *options)
{
    struct io *io = kv_disk(1);
    sdb_db *db = create(io, options);

    for (unsigned row = 0; row < ROWS; row++) {
        MUST(put_row(db, row));
        if (row == ROWS / 4) OK(sdb_snapshot_make(db, "early"));
    }
    sdb__db_free(db);
    OK(sdb__sim_restart(io, 0));
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = 1});
    return io;
}

static void make_room(struct io *io)
{
    sdb__sim_set_faults(io, &(struct sim_faults){0});
}

START_TEST(full_database_is_read_and_checked_and_written_once_there_is_room)
{
    sdb_options options = kv_options(4096);
    struct io *io = crashed_on_a_full_disk(&options);
    sdb_db *db = kv_open(io, &options), *view;

    ck_assert(db_is_deferred(db) && !sdb_is_readonly(db));
    expect_rows(db);
    kv_check_sound(db);
    OK(sdb_snapshot_open(db, "early", &view));
    ck_assert(has_row(view, 1) && !has_row(view, ROWS - 1));
    OK(sdb_close(view));
    IS(put_row(db, ROWS), SDB_FULL);
    IS(sdb_checkpoint(db), SDB_FULL);
    IS(sdb_snapshot_make(db, "late"), SDB_FULL);
    IS(sdb_keyspace_drop(kv_keyspace(db, "tree")), SDB_FULL);
    IS(sdb_vacuum(db, 0, NULL, NULL), SDB_FULL);
    db = kv_reopen(io, &options, db);
    make_room(io);
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    ck_assert(db_is_deferred(db));
    OK(put_row(db, ROWS));
    expect_rows(db);
    db = kv_lose_power(io, &options, db);
    expect_rows(db);
    ck_assert(has_row(db, ROWS));
    kv_check_sound(db);
    OK(sdb_close(db));
    OK(sdb__db_open(io, "copy.sdb", &options, &db));
    expect_rows(db);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* 0: a writable handle on a full disk; 1: a read-only handle. */
START_TEST(sync_covers_commits_that_were_recovered_in_memory)
{
    struct io *io = kv_disk(1);
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.durability = SDB_DURABILITY_NONE;
    db = create(io, &options);
    for (unsigned row = 0; row < ROWS; row++) MUST(put_row(db, row));
    sdb__db_free(db);
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = 1});
    options.flags = _i ? SDB_OPEN_READONLY : 0;
    db = kv_open(io, &options);
    expect_rows(db);
    OK(sdb_sync(db));
    sdb__db_free(db);
    OK(sdb__sim_restart(io, 0));
    make_room(io);
    db = kv_open(io, &options);
    expect_rows(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* The disk's seed decides whether the failed sync leaves the commit in the cache. */
START_TEST(sync_covers_a_recovered_commit_whose_own_sync_failed)
{
    const sdb_options options = SDB_OPTIONS_INIT;
    unsigned recovered = 0;

    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct io *io = kv_disk(seed);
        sdb_db *db = create(io, &options);
        bool was_read;

        MUST(put_row(db, 1));
        sdb__sim_set_faults(io, &(struct sim_faults){.sync_error = 65536});
        IS(put_row(db, 2), SDB_IO);
        sdb__db_free(db);
        sdb__sim_set_faults(io, &(struct sim_faults){.capacity = 1});
        db = kv_open(io, &options);
        ck_assert(db_is_deferred(db));
        was_read = has_row(db, 2);
        recovered += was_read;
        OK(sdb_sync(db));
        sdb__db_free(db);
        OK(sdb__sim_restart(io, 0));
        make_room(io);
        db = kv_open(io, &options);
        ck_assert(has_row(db, 1) && has_row(db, 2) == was_read);
        OK(sdb_close(db));
        sdb__io_free(io);
    }
    ck_assert_uint_gt(recovered, 0);
}
END_TEST

START_TEST(power_may_fail_while_a_deferred_recovery_is_stored)
{
    sdb_options options = kv_options(4096);
    struct io *crashed = crashed_on_a_full_disk(&options);
    uint64_t steps = UINT64_MAX, stride;

    /* The first round counts the steps. Then come the last 16 of them, and a sample of the rest. */
    for (uint64_t left = 0; left < steps; left += stride) {
        struct io *io;
        uint64_t before;
        sdb_db *db;

        OK(sdb__sim_clone(crashed, 0, &io));
        db = kv_open(io, &options);
        make_room(io);
        before = sdb__sim_steps(io);
        if (left) sdb__sim_power_off_at(io, before + steps - left);
        (void)!sdb__recover_store(db);
        if (!left) steps = sdb__sim_steps(io) - before;
        sdb__db_free(db);
        OK(sdb__sim_restart(io, left));
        db = kv_open(io, &options);
        expect_rows(db);
        kv_check_sound(db);
        OK(sdb_close(db));
        sdb__io_free(io);
        stride = left < 16 ? 1 : steps / 4;
    }
    sdb__io_free(crashed);
}
END_TEST

/* On a copy-on-write file system any write can fail, also within a commit of many records. */
START_TEST(write_through_log_refuses_a_commit_and_carries_on)
{
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(2);
    sdb_db *db;
    bool stored[ROWS];
    unsigned refused = 0;

    options.log_compression = _i ? SDB_COMPRESSION_LZ4 : SDB_COMPRESSION_NONE;
    db = create(io, &options);
    atomic_load(&db->wal)->writes_through = true;
    for (unsigned row = 0; row < ROWS; row++) {
        sdb_status status;

        sdb__sim_set_faults(io, &(struct sim_faults){.fail_full_at = row % 7});
        status = put_row(db, row);
        ck_assert_msg(status == SDB_OK || status == SDB_FULL, "%s", sdb_errmsg());
        stored[row] = status == SDB_OK;
        refused += !stored[row];
        ck_assert(sdb__wal_group_check_locked(atomic_load(&db->wal)));
    }
    make_room(io);
    ck_assert_uint_ge(refused, ROWS / 7);
    for (unsigned row = 0; row < ROWS; row++) ck_assert(has_row(db, row) == stored[row]);
    db = kv_lose_power(io, &options, db);
    for (unsigned row = 0; row < ROWS; row++) ck_assert(has_row(db, row) == stored[row]);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(checkpoint_survives_a_full_disk_at_every_write)
{
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(3);
    sdb_db *db = create(io, &options);
    sdb_status status = SDB_FULL;

    OK(put_row(db, 1));
    for (uint64_t write = 1; status == SDB_FULL; write++) {
        sdb__sim_set_faults(io, &(struct sim_faults){.fail_full_at = write});
        status = sdb_checkpoint(db);
    }
    OK(status);
    make_room(io);
    OK(put_row(db, 2));
    db = kv_lose_power(io, &options, db);
    ck_assert(has_row(db, 1) && has_row(db, 2));
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

enum { KEYS = 30000 };

static sdb_status put_key(sdb_txn *txn, sdb_keyspace *keyspace, unsigned number)
{
    kv_fill(buffer, 200, number);
    return sdb_put(txn, keyspace, (sdb_slice){&number, sizeof number}, (sdb_slice){buffer, 200});
}

static void put_keys(sdb_keyspace *keyspace)
{
    for (unsigned first = 0; first < KEYS; first += 500) {
        sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_BATCH);

        for (unsigned i = first; i < first + 500; i++) MUST(put_key(txn, keyspace, i));
        OK(sdb_txn_commit(txn));
    }
}

static void expect_keys(sdb_keyspace *keyspace)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_READ);
    sdb_slice value;
    uint64_t count;

    OK(sdb_count(txn, keyspace, NULL, &count));
    ck_assert_uint_eq(count, KEYS);
    for (unsigned i = 0; i < KEYS; i += 211) {
        MUST(sdb_get(txn, keyspace, (sdb_slice){&i, sizeof i}, &value));
        ck_assert(value.size == 200 && kv_is_filled(value.data, value.size, i));
    }
    sdb_txn_abort(txn);
}

START_TEST(reads_go_on_when_dirty_pages_fill_the_cache)
{
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_status status = SDB_OK;
    sdb_keyspace *tree;
    sdb_db *db;

    options.cache_policy = (sdb_cache_policy)_i;
    db = create(io, &options);
    tree = kv_keyspace(db, "tree");
    put_keys(tree);
    OK(sdb_checkpoint(db));
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = 1});
    for (unsigned i = 0; i < KEYS && status == SDB_OK; i++)
        status = put_key(NULL, tree, i * 7919 % KEYS);
    IS(status, SDB_FULL);
    expect_keys(tree);
    sdb__pager_lend(db->pager, MIB / 2); /* as a sort does */
    expect_keys(tree);
    sdb__pager_unlend(db->pager, MIB / 2);
    make_room(io);
    OK(put_key(NULL, tree, 0));
    expect_keys(tree);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* The log changes over 1,500 blocks, and each block in memory is one allocation. */
START_TEST(replay_without_writing_keeps_few_blocks_in_memory)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    struct io *io;
    sdb_db *db;
    long before;

    OK(sdb__io_new_memory(&allocator, &io));
    options.cache_bytes = UINT64_C(64) * MIB;
    db = create(io, &options);
    put_keys(kv_keyspace(db, "tree"));
    sdb__db_free(db);
    before = ledger.out;
    options.cache_bytes = MIB;
    options.flags |= SDB_OPEN_READONLY;
    db = kv_open(io, &options);
    ck_assert_int_lt(ledger.out - before, 2L * STORE_MEMORY_BLOCKS);
    expect_keys(kv_keyspace(db, "tree"));
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* The temporary file takes only a part of the blocks, as on a full disk. */
START_TEST(blocks_stay_in_memory_when_the_temporary_file_cannot_grow)
{
    enum { IN_FILE = 10, BLOCKS = STORE_MEMORY_BLOCKS + 2 * IN_FILE };
    struct block_store store;

    sdb__block_store_init(&store, &sdb__mem_default);
    store.slot_limit = IN_FILE;
    for (uint64_t seed = 0; seed < UINT64_C(2) * BLOCKS; seed++) {
        kv_fill(buffer, STORE_BLOCK, seed);
        ck_assert_int_eq(sdb__block_store_put(&store, seed % BLOCKS * 3 * STORE_BLOCK, buffer), 0);
    }
    ck_assert_uint_eq(store.memory.present, BLOCKS - IN_FILE);
    for (uint64_t i = 0; i < BLOCKS; i++) {
        ck_assert(!sdb__block_store_has(&store, (3 * i + 1) * STORE_BLOCK));
        ck_assert_int_eq(sdb__block_store_get(&store, 3 * i * STORE_BLOCK, buffer), 0);
        ck_assert(kv_is_filled(buffer, STORE_BLOCK, BLOCKS + i));
    }
    sdb__block_store_done(&store);
}
END_TEST

/* Large values, or small rows in random order, with and without background threads. */
START_TEST(the_log_leaves_the_disk_to_the_data)
{
    enum { DISK = 16 * MIB, ROWS_IN_COMMIT = 200 };
    const size_t size = _i & 1 ? LARGE : 100;
    sdb_options options = SDB_OPTIONS_INIT;
    struct io *io = kv_disk(1);
    sdb_stats stats = {.size = sizeof stats};
    sdb_status status = SDB_OK;
    uint64_t rows = 0;
    sdb_keyspace *tree;
    sdb_db *db;

    options.flags = _i & 2 ? SDB_OPEN_NO_THREADS : 0;
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = DISK});
    db = kv_open(io, &options);
    tree = kv_keyspace(db, "tree");
    kv_fill(buffer, size, 0);
    while (status == SDB_OK) {
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
        for (unsigned i = 0; i < (_i & 1 ? 1 : ROWS_IN_COMMIT); i++) {
            const uint64_t key = ++rows * UINT64_C(0x9e3779b97f4a7c15);

            MUST(sdb_put(txn, tree, (sdb_slice){&key, sizeof key}, (sdb_slice){buffer, size}));
        }
        status = sdb_txn_commit(txn);
    }
    ck_assert_int_eq(status, SDB_FULL);
    OK(sdb_stat(db, &stats));
    printf("%zu-byte values: %llu bytes of them, in %llu of pages and extents\n", size,
           (unsigned long long)rows * size, (unsigned long long)stats.used_bytes);
    (void)fflush(stdout);
    ck_assert_uint_ge(stats.used_bytes, (uint64_t)DISK / 4 * 3);
    make_room(io);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("full disk");
    TCase *tests = tcase_create("simulated");

    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, full_database_is_read_and_checked_and_written_once_there_is_room);
    tcase_add_loop_test(tests, sync_covers_commits_that_were_recovered_in_memory, 0, 2);
    tcase_add_test(tests, sync_covers_a_recovered_commit_whose_own_sync_failed);
    tcase_add_test(tests, power_may_fail_while_a_deferred_recovery_is_stored);
    tcase_add_loop_test(tests, write_through_log_refuses_a_commit_and_carries_on, 0, 2);
    tcase_add_loop_test(tests, the_log_leaves_the_disk_to_the_data, 0, 4);
    tcase_add_test(tests, checkpoint_survives_a_full_disk_at_every_write);
    tcase_add_loop_test(tests, reads_go_on_when_dirty_pages_fill_the_cache, SDB_CACHE_S3FIFO,
                        SDB_CACHE_TINYLFU + 1);
    tcase_add_test(tests, replay_without_writing_keeps_few_blocks_in_memory);
    tcase_add_test(tests, blocks_stay_in_memory_when_the_temporary_file_cannot_grow);
    suite_add_tcase(suite, tests);
    return kv_main(suite);
}
