/* SPDX-License-Identifier: Apache-2.0 */
/* test_large_values.c: the cache of values that lie outside their page, and their space. */
#include <sdb/txn.h>
#include <stdio.h>

#include "tests/index/kv/kv_fixture.h"

enum { SIZE = 20000 };

static struct io *disk;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *keyspace;
static void (*before_large_allocation)(void); /* is called once */

static void *resize(void *context, void *memory, size_t size)
{
    void (*const hook)(void) = size >= SIZE ? before_large_allocation : NULL;

    if (hook) {
        before_large_allocation = NULL;
        hook();
    }
    return sdb__mem_default.resize(context, memory, size);
}

static void setup(void)
{
    static const sdb_allocator allocator = {resize, NULL};

    disk = kv_disk(1);
    options = kv_options(4096);
    options.allocator = &allocator;
    options.txn_memory_bytes = MIB;
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "k");
}

static void teardown(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(disk);
}

static sdb_slice key_of(unsigned number)
{
    static char key[16];

    (void)snprintf(key, sizeof key, "%05u", number);
    return kv_slice(key);
}

/* Commits values `from` to `to`, each filled from its number plus `seed`. */
static void put_values(unsigned from, unsigned to, unsigned seed)
{
    static uint8_t value[SIZE];
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = from; i <= to; i++) {
        kv_fill(value, SIZE, i + seed);
        MUST(sdb_put(txn, keyspace, key_of(i), (sdb_slice){value, SIZE}));
    }
    OK(sdb_txn_commit(txn));
}

static void expect_filled(sdb_slice value, unsigned seed)
{
    ck_assert_uint_eq(value.size, SIZE);
    ck_assert(kv_is_filled(value.data, SIZE, seed));
}

/* Returns where the value was, in a transaction that has ended. */
static uintptr_t expect_value(unsigned number, unsigned seed)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice value;

    OK(sdb_get(txn, keyspace, key_of(number), &value));
    expect_filled(value, number + seed);
    sdb_txn_abort(txn);
    return (uintptr_t)value.data;
}

static uint64_t bytes_read_for(unsigned number)
{
    const uint64_t before = kv_stats(db).bytes_read;

    (void)expect_value(number, 0);
    return kv_stats(db).bytes_read - before;
}

START_TEST(a_value_is_cached_at_its_second_read)
{
    put_values(1, 10, 0);
    const uint64_t cached = kv_stats(db).cache_bytes;

    for (unsigned i = 1; i <= 10; i++) ck_assert_uint_ge(bytes_read_for(i), SIZE);
    ck_assert_uint_eq(kv_stats(db).cache_bytes, cached);
    for (unsigned i = 1; i <= 10; i++) ck_assert_uint_ge(bytes_read_for(i), SIZE);
    for (unsigned i = 1; i <= 10; i++) ck_assert_uint_eq(bytes_read_for(i), 0);
}
END_TEST

START_TEST(second_reads_let_a_few_first_ones_be_cached)
{
    unsigned cached = 0;

    put_values(0, 10, 0);
    (void)expect_value(0, 0);
    (void)expect_value(0, 0);
    for (unsigned i = 1; i <= 10; i++) (void)expect_value(i, 0);
    for (unsigned i = 1; i <= 10; i++) cached += bytes_read_for(i) == 0;
    ck_assert_uint_eq(cached, 4);
}
END_TEST

START_TEST(scans_that_exceed_the_cache_evict_nothing)
{
    put_values(0, 200, 0);
    (void)expect_value(0, 0);
    (void)expect_value(0, 0);
    for (unsigned i = 0; i < 600; i++) (void)expect_value(1 + i % 200, 0);
    ck_assert_uint_eq(bytes_read_for(0), 0);
}
END_TEST

START_TEST(readers_share_one_copy)
{
    sdb_txn *txn;
    sdb_cursor *cursor;
    sdb_slice key, value;

    put_values(1, 1, 0);
    (void)expect_value(1, 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    OK(sdb_cursor_next(cursor, &key, &value));
    ck_assert(expect_value(1, 0) == (uintptr_t)value.data);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(a_replaced_value_leaves_the_cache)
{
    for (unsigned seed = 0; seed < 4; seed++) {
        put_values(1, 2, seed);
        for (unsigned i = 0; i < 4; i++) (void)expect_value(1 + i % 2, seed);
    }
}
END_TEST

START_TEST(a_borrowed_value_outlasts_replacement_and_eviction)
{
    sdb_slice value;
    sdb_txn *txn;

    put_values(1, 200, 0);
    (void)expect_value(1, 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_get(txn, keyspace, key_of(1), &value));
    put_values(1, 200, 7);
    for (unsigned i = 1; i <= 200; i++) {
        const sdb_stats stats = kv_stats(db);

        ck_assert_uint_le(stats.cache_bytes + stats.cache_other_bytes, options.cache_bytes);
        (void)expect_value(i, 7);
        (void)expect_value(i, 7);
    }
    expect_filled(value, 1);
    OK(sdb_get(txn, keyspace, key_of(200), &value));
    expect_filled(value, 200);
    sdb_txn_abort(txn);
}
END_TEST

static void replace_first(void)
{
    put_values(1, 1, 1);
    put_values(1, 1, 2);
}

START_TEST(a_value_replaced_while_it_is_read_is_not_cached)
{
    put_values(1, 2, 0);
    OK(sdb_checkpoint(db)); /* so that its space is not reused, and the read succeeds */
    (void)expect_value(2, 0);
    (void)expect_value(2, 0); /* lets the next value be cached at its first read */
    before_large_allocation = replace_first;
    (void)expect_value(1, 0);
    ck_assert(!before_large_allocation);
    (void)expect_value(1, 2);
}
END_TEST

START_TEST(a_cursor_keeps_its_snapshot_when_ids_are_reused)
{
    sdb_txn *txn;
    sdb_cursor *cursor;
    sdb_slice key, value;

    put_values(1, 8, 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (unsigned i = 1; i <= 8; i++) {
        OK(sdb_cursor_next(cursor, &key, &value));
        expect_filled(value, i);
        put_values(1, 8, i);
        for (unsigned k = 0; k < 16; k++) (void)expect_value(1 + k % 8, i);
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(closing_gives_back_the_space_of_spills)
{
    sdb_stats stats;

    put_values(1, 500, 0);
    stats = kv_stats(db);
    ck_assert_uint_gt(stats.spilled_bytes, 400 * (uint64_t)SIZE);
    db = kv_reopen(disk, &options, db);
    keyspace = kv_keyspace(db, "k");
    stats = kv_stats(db);
    ck_assert_uint_lt(stats.file_bytes, stats.used_bytes + stats.used_bytes / 16);
    for (unsigned i = 1; i <= 500; i++) (void)expect_value(i, 0);
}
END_TEST

/* With _i, the transaction also creates the keyspace, whose id the commit then has to replace. */
START_TEST(spilled_values_are_written_once_beside_the_log)
{
    static uint8_t value[SIZE];
    const uint64_t size = 500 * (uint64_t)SIZE;
    const sdb_stats before = kv_stats(db);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    if (_i) OK(sdb_txn_keyspace_create(txn, "new", NULL, &keyspace));
    for (unsigned i = 0; i < 500; i++) {
        kv_fill(value, SIZE, i * 7 % 500);
        MUST(sdb_put(txn, keyspace, key_of(i * 7 % 500), (sdb_slice){value, SIZE}));
    }
    OK(sdb_txn_commit(txn));
    const sdb_stats after = kv_stats(db);

    ck_assert_uint_lt(after.spilled_bytes, size + size / 16);
    ck_assert_uint_lt(after.file_bytes, size + size / 8);
    ck_assert_uint_lt(after.bytes_read - before.bytes_read, size + size / 8);
    ck_assert_uint_lt(after.bytes_written - before.bytes_written, 2 * size + size / 4);
    db = kv_lose_power(disk, &options, db);
    keyspace = kv_keyspace(db, _i ? "new" : "k");
    for (unsigned i = 0; i < 500; i++) (void)expect_value(i, 0);
}
END_TEST

START_TEST(spilled_values_that_do_not_count_are_freed)
{
    static uint8_t value[SIZE];
    const uint64_t used = kv_stats(db).used_bytes;
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint64_t savepoint = 0;
    sdb_slice found;

    for (unsigned i = 0; i < 2000; i++) {
        if (i == 1500) OK(sdb_savepoint_set(txn, &savepoint));
        kv_fill(value, SIZE, i);
        MUST(sdb_put(txn, keyspace, key_of(i % 100), (sdb_slice){value, SIZE}));
    }
    OK(sdb_savepoint_rollback(txn, savepoint));
    for (unsigned i = 0; i < 100; i++) {
        MUST(sdb_get(txn, keyspace, key_of(i), &found));
        expect_filled(found, 1400 + i);
    }
    if (_i) OK(sdb_txn_commit(txn));
    else sdb_txn_abort(txn);
    ck_assert_uint_le(kv_stats(db).used_bytes, used + (_i ? 105 * (uint64_t)SIZE : 0));
    for (unsigned i = 0; _i && i < 100; i++) (void)expect_value(i, 1400);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large_values");
    TCase *cases = tcase_create("large_values");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, a_value_is_cached_at_its_second_read);
    tcase_add_test(cases, second_reads_let_a_few_first_ones_be_cached);
    tcase_add_test(cases, scans_that_exceed_the_cache_evict_nothing);
    tcase_add_test(cases, readers_share_one_copy);
    tcase_add_test(cases, a_replaced_value_leaves_the_cache);
    tcase_add_test(cases, a_borrowed_value_outlasts_replacement_and_eviction);
    tcase_add_test(cases, a_value_replaced_while_it_is_read_is_not_cached);
    tcase_add_test(cases, a_cursor_keeps_its_snapshot_when_ids_are_reused);
    tcase_add_test(cases, closing_gives_back_the_space_of_spills);
    tcase_add_loop_test(cases, spilled_values_are_written_once_beside_the_log, 0, 2);
    tcase_add_loop_test(cases, spilled_values_that_do_not_count_are_freed, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
