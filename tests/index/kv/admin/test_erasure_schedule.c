/* SPDX-License-Identifier: Apache-2.0 */
/* test_erasure_schedule.c: when erasures run without being asked for, and what one costs. */
#include <sdb/snapshot.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/platform/os.h"
#include "tests/index/kv/admin/erasure_fixture.h"
#include "wal/wal.h"

enum { POLLS_MAX = 6000 };

static void let_time_pass(sdb_db *db)
{
    db->erasure.schedule.duration_ns = 0;
    db->erasure.schedule.ended_ns -= 60 * SDB_SECOND_NS;
}

/* A slow machine must not reach the interval by itself. The rest is bounded in the same way. */
static void stop_time(sdb_db *db)
{
    db->erasure.schedule.duration_ns = 0;
    db->erasure.schedule.ended_ns = sdb__clock_now_ns();
}

START_TEST(without_threads_the_next_transaction_erases)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    put_marker(keyspace, 1);
    stop_time(db);
    put_marker(keyspace, 2);
    ck_assert(is_in_files(1));
    let_time_pass(db);
    if (_i) OK(sdb_txn_commit(kv_begin(db, SDB_TXN_READ)));
    else put_marker(kv_keyspace(db, "k"), 2);
    ck_assert(!is_in_files(1) && !db->erasure.schedule.has_work);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_thread_erases_in_an_idle_program)
{
    options.flags = 0;
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    put_marker(keyspace, 1);
    OK(sdb_checkpoint(db));
    let_time_pass(db);
    put_marker(keyspace, 2);
    for (unsigned polls = 0; is_in_files(1); polls++) {
        ck_assert_msg(polls < POLLS_MAX, "no thread has erased the value");
        sdb__clock_sleep_ns(10 * SDB_MS_NS);
    }
    OK(sdb_close(db));
}
END_TEST

START_TEST(much_log_erases_before_the_interval_ends)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    static uint8_t value[MIB];
    unsigned written = 0;

    put_marker(keyspace, 1);
    kv_fill(value, sizeof value, 1);
    do {
        stop_time(db);
        OK(sdb_put(NULL, keyspace, TEXT("key"), (sdb_slice){value, sizeof value}));
        ck_assert_uint_le(++written, 64);
    } while (db->erasure.schedule.has_work);
    ck_assert(!is_in_files(1));
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_delayed_erasure_is_tried_again)
{
    sdb_db *db = open_database(true);
    sdb_txn *reader = NULL;

    put_marker(kv_keyspace(db, "k"), 1);
    if (_i) OK(sdb_snapshot_make(db, "s"));
    else reader = kv_begin(db, SDB_TXN_READ);
    put_marker(kv_keyspace(db, "k"), 2);
    SAYS(sdb_checkpoint(db), SDB_BUSY, _i ? "a named snapshot" : "an open transaction");
    ck_assert(_i ? is_in_files(1) : db->erasure.schedule.has_work);
    if (_i) OK(sdb_snapshot_drop(db, "s"));
    sdb_txn_abort(reader);
    let_time_pass(db);
    OK(sdb_txn_commit(kv_begin(db, SDB_TXN_READ)));
    ck_assert(!is_in_files(1) && !db->erasure.schedule.has_work);
    OK(sdb_close(db));
}
END_TEST

START_TEST(with_the_setting_off_nothing_is_scheduled)
{
    options.flags = 0;
    sdb_db *db = open_database(false);

    put_marker(kv_keyspace(db, "k"), 1);
    put_marker(kv_keyspace(db, "k"), 2);
    ck_assert(!db->erasure.schedule.has_work && !db->erasure.schedule.worker.running);
    OK(sdb_close(db));
}
END_TEST

/* ---- costs -------------------------------------------------------------------------------- */

enum { ROW_BYTES = 400, ROWS_PER_COMMIT = 500 };

static sdb_slice row_key(unsigned row, char room[16])
{
    return (sdb_slice){room, (size_t)snprintf(room, 16, "%09u", row)};
}

/* Each row is stored in both keyspaces, so dropping one leaves free space all over the file. */
static void create_erased_file(unsigned rows, int engine)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *kept = kv_make(db, "k", engine), *dropped = kv_keyspace(db, "dropped");
    uint8_t value[ROW_BYTES];
    char key[16];

    for (unsigned row = 0; row < rows;) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        for (unsigned i = 0; i < ROWS_PER_COMMIT; i++, row++) {
            kv_fill(value, sizeof value, row);
            if (row == rows / 2) make_marker(1, (char *)value);
            MUST(sdb_put(txn, kept, row_key(row, key), (sdb_slice){value, sizeof value}));
            kv_fill(value, sizeof value, row);
            MUST(sdb_put(txn, dropped, row_key(row, key), (sdb_slice){value, sizeof value}));
        }
        MUST(sdb_txn_commit(txn));
    }
    OK(sdb_keyspace_drop(dropped));
    if (engine != SDB_ENGINE_BTREE) OK(sdb_compact(kept, 0, NULL, NULL));
    OK(sdb_close(db));
}

/* Where space cannot be preallocated, a new segment of the log is filled with zeros. */
static uint64_t bytes_of_zeroed_segment(void)
{
    FILE *file = tmpfile();

    ck_assert_ptr_nonnull(file);
    const bool can_allocate = sdb__os_allocate(fileno(file), 0, KIB, false) == 0;

    ck_assert_int_eq(fclose(file), 0);
    return can_allocate ? 0 : WAL_SEGMENT_LEAST;
}

START_TEST(the_first_erasure_after_an_open_costs_what_was_deleted)
{
    const unsigned rows = (unsigned)suite_count(20000, 400000);
    struct io_stats before, after;
    char key[16];

    create_erased_file(rows, _i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    ck_assert(is_in_files(1));
    sdb_db *db = open_database(true);
    const sdb_stats stats = kv_stats(db);

    sdb__io_stats(db->io, &before);
    OK(sdb_del(NULL, kv_keyspace(db, "k"), row_key(rows / 2, key)));
    expect_erasure(db, 1);
    sdb__io_stats(db->io, &after);
    const uint64_t read = after.read_bytes - before.read_bytes;
    const uint64_t written = kv_stats(db).bytes_written - stats.bytes_written;

    printf("# %s: %u KiB read and %u KiB written in a file of %u KiB with %u KiB in use\n",
           _i ? "LSM" : "B+tree", (unsigned)(read / KIB), (unsigned)(written / KIB),
           (unsigned)(stats.file_bytes / KIB), (unsigned)(stats.used_bytes / KIB));
    ck_assert_uint_lt(read, _i ? stats.used_bytes / 2 : UINT64_C(128) * KIB);
    ck_assert_uint_lt(written, _i ? stats.used_bytes / 2
                                  : UINT64_C(128) * KIB + bytes_of_zeroed_segment());
    OK(sdb_close(db));
}
END_TEST

/* Two deletions that are far apart must not rewrite the tables between them either. */
START_TEST(an_lsm_erasure_rewrites_only_the_tables_with_deletions)
{
    enum { ROWS = 8000 };
    const uint64_t table_bytes = options.lsm_memory_bytes / 4;
    char key[16];

    create_erased_file(ROWS, SDB_ENGINE_LSM);
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_keyspace_stats before = {.size = sizeof before}, after = before;

    OK(sdb_keyspace_stat(keyspace, &before));
    OK(sdb_del(NULL, keyspace, row_key(ROWS / 2, key)));
    OK(sdb_del(NULL, keyspace, row_key(ROWS / 2 + 800, key)));
    expect_erasure(db, 1);
    OK(sdb_keyspace_stat(keyspace, &after));
    ck_assert_uint_gt(after.merged_bytes, before.merged_bytes);
    ck_assert_uint_lt(after.merged_bytes - before.merged_bytes, 3 * table_bytes);
    kv_check_sound(db);
    OK(sdb_close(db));
}
END_TEST

/* No commit clears the superblock's flag here, so the spill must not use the erased blocks. */
START_TEST(a_spill_without_a_commit_is_erased_by_a_later_writer)
{
    char key[16], value[ROW_BYTES];

    create_erased_file(4000, SDB_ENGINE_BTREE);
    options.txn_memory_bytes = MIB / 4;
    sdb_db *db = open_database(false);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    kv_fill((uint8_t *)value, sizeof value, 1);
    make_marker(2, value);
    for (unsigned row = 0; row < 3000; row++)
        MUST(sdb_put(txn, kv_keyspace(db, "k"), row_key(row, key), (sdb_slice){value, ROW_BYTES}));
    ck_assert(is_in_files(2));
    sdb_txn_abort(txn);
    sdb__db_free(db); /* as in a crash */
    db = open_database(true);
    put_marker(kv_keyspace(db, "k"), 3);
    expect_erasure(db, 2);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("erasure schedule");
    TCase *cases = tcase_create("erasure schedule");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_loop_test(cases, without_threads_the_next_transaction_erases, 0, 2);
    tcase_add_test(cases, a_thread_erases_in_an_idle_program);
    if (suite_runs_large_cases()) tcase_add_test(cases, much_log_erases_before_the_interval_ends);
    tcase_add_loop_test(cases, a_delayed_erasure_is_tried_again, 0, 2);
    tcase_add_test(cases, with_the_setting_off_nothing_is_scheduled);
    tcase_add_loop_test(cases, the_first_erasure_after_an_open_costs_what_was_deleted, 0, 2);
    tcase_add_test(cases, an_lsm_erasure_rewrites_only_the_tables_with_deletions);
    tcase_add_test(cases, a_spill_without_a_commit_is_erased_by_a_later_writer);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
