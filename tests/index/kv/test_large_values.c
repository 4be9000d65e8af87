/* SPDX-License-Identifier: Apache-2.0 */
/* test_large_values.c: the cache of values that lie outside their page, and their space. */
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

START_TEST(readers_share_one_copy)
{
    sdb_txn *txn;
    sdb_cursor *cursor;
    sdb_slice key, value;

    put_values(1, 1, 0);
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
        (void)expect_value(1, seed);
        (void)expect_value(2, seed);
    }
}
END_TEST

START_TEST(a_borrowed_value_outlasts_replacement_and_eviction)
{
    sdb_slice value;
    sdb_txn *txn;

    put_values(1, 200, 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_get(txn, keyspace, key_of(1), &value));
    put_values(1, 200, 7);
    for (unsigned i = 1; i <= 200; i++) {
        const sdb_stats stats = kv_stats(db);

        ck_assert_uint_le(stats.cache_bytes + stats.cache_other_bytes, options.cache_bytes);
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
    put_values(1, 1, 0);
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
        for (unsigned k = 1; k <= 8; k++) (void)expect_value(k, i);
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

int main(void)
{
    Suite *suite = suite_create("large_values");
    TCase *cases = tcase_create("large_values");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, readers_share_one_copy);
    tcase_add_test(cases, a_replaced_value_leaves_the_cache);
    tcase_add_test(cases, a_borrowed_value_outlasts_replacement_and_eviction);
    tcase_add_test(cases, a_value_replaced_while_it_is_read_is_not_cached);
    tcase_add_test(cases, a_cursor_keeps_its_snapshot_when_ids_are_reused);
    tcase_add_test(cases, closing_gives_back_the_space_of_spills);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
