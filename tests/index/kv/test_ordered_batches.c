/* SPDX-License-Identifier: Apache-2.0 */
/* test_ordered_batches.c: batches of ascending keys, which are loaded a leaf at a time. */
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEY_MAX = 1024, VALUE_MAX = 2048, DIGITS = 8 };

/* A key is `prefix` equal bytes, a number, and up to `tail` more bytes. */
static const struct shape {
    uint32_t page_size;
    unsigned count, prefix, tail, value_max;
} shapes[] = {{4096, 30000, 0, 0, 0},    {4096, 10000, 8, 0, 200},   {4096, 10000, 240, 8, 10},
              {4096, 3000, 200, 48, 760}, {4096, 3000, 0, 252, 1100}, {65536, 30000, 2, 2, 8},
              {65536, 3000, 900, 100, 2000}};

static sdb_slice key_of(const struct shape *shape, unsigned n, char key[KEY_MAX])
{
    memset(key, 'k', KEY_MAX);
    (void)snprintf(key + shape->prefix, DIGITS + 1, "%08u", n * 7);
    return (sdb_slice){key, shape->prefix + DIGITS + n * 31 % (shape->tail + 1)};
}

static size_t value_size(const struct shape *shape, unsigned n)
{
    return n * 2654435761u % (shape->value_max + 1);
}

static void put(sdb_txn *txn, sdb_keyspace *keyspace, const struct shape *shape, unsigned n,
                uint64_t seed)
{
    char key[KEY_MAX];
    uint8_t value[VALUE_MAX];

    kv_fill(value, value_size(shape, n), seed);
    MUST(sdb_put(txn, keyspace, key_of(shape, n, key), (sdb_slice){value, value_size(shape, n)}));
}

/* Some keys are put twice in a row. Returns the number of pages. */
static uint64_t load_and_check(const struct shape *shape, unsigned batch_max)
{
    sdb_options options = kv_options(shape->page_size);
    uint64_t state = suite_seed("ordered_batches", 1), pages;
    struct io *disk = kv_disk(1);
    sdb_keyspace *keyspace;
    sdb_db *db;

    options.durability = SDB_DURABILITY_NONE;
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "a");
    for (unsigned n = 0; n < shape->count;) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
        const uint64_t end = n + 1 + random_next(&state) % batch_max;

        for (; n < end && n < shape->count; n++) {
            if (n % 1777 == 0) put(txn, keyspace, shape, n, n + 1);
            put(txn, keyspace, shape, n, n);
        }
        MUST(sdb_txn_commit(txn));
    }
    for (unsigned n = 0; n < shape->count; n++) {
        char key[KEY_MAX];
        uint8_t value[VALUE_MAX];
        size_t size;

        MUST(sdb_get_copy(keyspace, key_of(shape, n, key), value, sizeof value, &size));
        if (size != value_size(shape, n) || !kv_is_filled(value, size, n))
            ck_abort_msg("key %u is wrong", n);
    }
    kv_check_sound(db);
    pages = kv_stats(db).pages;
    OK(sdb_close(db));
    sdb__io_free(disk);
    return pages;
}

START_TEST(batches_fill_leaves_as_well_as_single_puts)
{
    const uint64_t single = load_and_check(&shapes[_i], 1);

    ck_assert_uint_le(load_and_check(&shapes[_i], 200), single + single / 50 + 1);
    ck_assert_uint_le(load_and_check(&shapes[_i], 3000), single + single / 50 + 1);
}
END_TEST

START_TEST(batch_is_refused_if_a_keyspace_was_dropped)
{
    const sdb_options options = kv_options(4096);
    struct io *disk = kv_disk(1);
    sdb_db *db = kv_open(disk, &options);
    sdb_keyspace *kept = kv_keyspace(db, "kept"), *dropped = kv_keyspace(db, "dropped");
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    for (unsigned n = 0; n < 100; n++) put(txn, n == 70 || _i ? dropped : kept, shapes, n, n);
    OK(sdb_keyspace_drop(dropped));
    IS(sdb_txn_commit(txn), SDB_BUSY);
    kv_expect(kept, "00000000", NULL);
    OK(sdb_close(db));
    sdb__io_free(disk);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ordered_batches");
    TCase *cases = tcase_create("batches");

    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, batches_fill_leaves_as_well_as_single_puts, 0,
                        sizeof shapes / sizeof *shapes);
    tcase_add_loop_test(cases, batch_is_refused_if_a_keyspace_was_dropped, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
