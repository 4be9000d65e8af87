/* SPDX-License-Identifier: Apache-2.0 */
/* test_full_disk.c: recovery in memory and a write-through log, on the simulated disk. */
#include <string.h>

#include <sdb/snapshot.h>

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

int main(void)
{
    Suite *suite = suite_create("full disk");
    TCase *tests = tcase_create("simulated");

    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, full_database_is_read_and_checked_and_written_once_there_is_room);
    tcase_add_test(tests, power_may_fail_while_a_deferred_recovery_is_stored);
    tcase_add_loop_test(tests, write_through_log_refuses_a_commit_and_carries_on, 0, 2);
    tcase_add_test(tests, checkpoint_survives_a_full_disk_at_every_write);
    suite_add_tcase(suite, tests);
    return kv_main(suite);
}
