/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_kv_belief.c: what the disk has said is not what it has: a sync that failed, and a page that
 * has rotted under a commit.
 */
#include <stdio.h>
#include <sdb/recover.h>

#include "tests/index/kv/kv_fixture.h"

static struct io *io;
static sdb_db *db;
static sdb_keyspace *keyspace;

static void open_small_on(uint64_t seed)
{
    sdb_options options = kv_options(4096);

    io = kv_disk(seed);
    db = kv_open(io, &options);
    keyspace = kv_keyspace(db, "a");
    kv_put_text(keyspace, "old", "1");
}

/*
 * After a sync that failed the system may take for written what is only in its memory. Whoever
 * opens next sees it there, and must not let go of what the disk still needs.
 */
START_TEST(a_sync_that_failed_is_not_believed_later)
{
    sdb_options options = kv_options(4096);
    unsigned failed = 0;

    for (uint64_t seed = 1; seed <= 80; seed++) {
        struct sim_faults faults = {.sync_error = 65536 / 4}, none = {0};

        open_small_on(seed);
        sdb__sim_set_faults(io, &faults);
        failed += sdb_close(db) != SDB_OK;
        sdb__sim_set_faults(io, &none);
        db = kv_open(io, &options);
        OK(sdb__sim_restart(io, 0)); /* the power fails */
        (void)!sdb_close(db);
        db = kv_open(io, &options);
        kv_expect(kv_keyspace(db, "a"), "old", "1");
        OK(sdb_close(db));
        sdb__io_free(io);
    }
    ck_assert_uint_gt(failed, 10);
}
END_TEST

/* The same without a log: nothing was committed since the database was opened. */
START_TEST(a_vacuum_that_failed_is_not_believed_later)
{
    sdb_options options = kv_options(4096);
    static uint8_t value[50 * KIB];
    unsigned failed = 0;

    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct sim_faults faults = {.sync_error = 65536 / 3}, none = {0};

        open_small_on(seed);
        for (int i = 0; i < 20; i++)
            OK(sdb_put(NULL, keyspace, (sdb_slice){&i, sizeof i},
                       (sdb_slice){value, sizeof value}));
        OK(sdb_checkpoint(db));
        for (int i = 0; i < 20; i += 2) OK(sdb_del(NULL, keyspace, (sdb_slice){&i, sizeof i}));
        OK(sdb_close(db));
        db = kv_open(io, &options);
        sdb__sim_set_faults(io, &faults);
        failed += sdb_vacuum(db, 0, NULL, NULL) != SDB_OK;
        (void)!sdb_close(db);
        sdb__sim_set_faults(io, &none);
        db = kv_open(io, &options);
        OK(sdb_close(db)); /* gives back what is free behind the end */
        OK(sdb__sim_restart(io, UINT64_MAX)); /* in order: all is written but what was given up */
        db = kv_open(io, &options);
        kv_expect(kv_keyspace(db, "a"), "old", "1");
        kv_check_sound(db);
        OK(sdb_close(db));
        sdb__io_free(io);
    }
    ck_assert_uint_gt(failed, 10);
}
END_TEST

/* Flips a bit. False: the file ends before. */
static bool flip_bit(const char *path, long at)
{
    FILE *file = fopen(path, "r+b");
    int byte;

    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fseek(file, at, SEEK_SET), 0);
    byte = fgetc(file);
    (void)fseek(file, at, SEEK_SET);
    if (byte != EOF) (void)fputc(byte ^ 8, file);
    (void)fclose(file);
    return byte != EOF;
}

/* `padding` puts into cached pages come first in the same commit. */
static sdb_status put_padded(int key, int padding)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    sdb_keyspace *cached = kv_keyspace(db, "b");

    for (int i = 0; i < padding; i++)
        MUST(sdb_put(txn, cached, (sdb_slice){&i, sizeof i}, TEXT("")));
    OK(sdb_put(txn, keyspace, (sdb_slice){&key, sizeof key}, TEXT("x")));
    return sdb_txn_commit(txn);
}

static void expect_recovered(const char *path)
{
    sdb_recover_result result = {.size = sizeof result};
    char copy[4096];

    (void)snprintf(copy, sizeof copy, "%s.recovered", path);
    OK(sdb_recover(path, copy, NULL, NULL, NULL, NULL, &result));
    ck_assert(result.repaired == 1 && result.lost == 0 && result.commits >= 3);
}

/* Makes a database of some pages, and puts into it after one of them was damaged. */
static sdb_status put_into_damaged(const char *path, const sdb_options *options, long at,
                                   int padding, bool is_damaged_later)
{
    static const uint8_t value[100];
    sdb_status status;

    OK(sdb_open(path, options, &db));
    keyspace = kv_keyspace(db, "a");
    for (int i = 0; i < 1000; i++)
        OK(sdb_put(NULL, keyspace, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    OK(sdb_close(db));
    if (!flip_bit(path, at)) return SDB_END;
    status = sdb_open(path, options, &db);
    if (status != SDB_OK) return SDB_OK; /* it was the catalog: there is no handle */
    if (is_damaged_later) ck_assert(flip_bit(path, at));
    status = sdb_keyspace_open(db, "b", 0, &keyspace);
    if (status == SDB_OK) status = sdb_put(NULL, keyspace, TEXT("before"), TEXT("1"));
    if (status == SDB_OK) status = sdb_keyspace_open(db, "a", 0, &keyspace);
    for (int i = 0; status == SDB_OK && i < 1000; i += 100)
        status = put_padded(i, padding);
    if (is_damaged_later) {
        OK(status);
        sdb__db_free(db);
        ck_assert(flip_bit(path, at));
        return SDB_CORRUPT;
    }
    (void)!sdb_close(db);
    return status;
}

/* Small and large commits are refused. Only a page damaged after its commit stops the replay. */
START_TEST(a_damaged_page_does_not_lock_the_database)
{
    sdb_options options = kv_options(4096);
    struct kv_folder folder;
    unsigned locked = 0, refused = 0;
    sdb_status status;
    const char *path;

    options.durability = SDB_DURABILITY_NONE; /* the log goes to the file at once */
    kv_folder_make(&folder);
    path = kv_in(&folder, "t.sdb");
    for (long at = 2 * 4096 + 100;
         (status = put_into_damaged(path, &options, at, _i == 1 ? 1100 : 0, _i == 2)) != SDB_END;
         at += 4096) {
        options.flags = SDB_OPEN_NO_THREADS;
        if (status != SDB_OK && sdb_open(path, &options, &db) == SDB_CORRUPT) {
            locked++;
            expect_recovered(path);
            options.flags |= SDB_OPEN_DISCARD_LOG;
            OK(sdb_open(path, &options, &db));
            kv_put_text(kv_keyspace(db, "b"), "new", "1");
            kv_expect(kv_keyspace(db, "b"), "before", "1"); /* of the log as much as can be had */
            options.flags = SDB_OPEN_NO_THREADS;
        }
        refused += status == SDB_CORRUPT;
        if (status != SDB_OK) OK(sdb_close(db));
        kv_folder_remove(&folder);
        kv_folder_make(&folder);
        path = kv_in(&folder, "t.sdb");
    }
    kv_folder_remove(&folder);
    ck_assert(_i == 2 ? locked > 0 : locked == 0 && refused > 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kv_belief");
    TCase *cases = tcase_create("belief");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, a_sync_that_failed_is_not_believed_later);
    tcase_add_test(cases, a_vacuum_that_failed_is_not_believed_later);
    tcase_add_loop_test(cases, a_damaged_page_does_not_lock_the_database, 0, 3);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
