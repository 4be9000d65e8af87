/* SPDX-License-Identifier: Apache-2.0 */
/* test_damaged_writes.c: a large commit that needs a damaged page is refused, and not logged. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/safety/safety_fixture.h"

enum { KEYS = 30000, STRIDE = 7919 };

static const char marker[] = "the value on the damaged page";

static sdb_db *open_small(size_t txn_memory_bytes)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db = NULL;

    options.cache_bytes = MIB;
    options.txn_memory_bytes = txn_memory_bytes;
    options.flags = SDB_OPEN_NO_THREADS;
    OK(sdb_open("a.sdb", &options, &db));
    return db;
}

/* The keys come in scattered order, and their pages exceed the cache. */
static sdb_txn *put_scattered(sdb_keyspace *keyspace, char letter)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_BATCH);
    char key[16], value[100];

    memset(value, letter, sizeof value);
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "%06u", i * STRIDE % KEYS);
        MUST(sdb_put(txn, keyspace, kv_slice(key), (sdb_slice){value, sizeof value}));
    }
    return txn;
}

static void damage_marker(void)
{
    enum { FILE_MAX = 32 * MIB };
    FILE *file = fopen("a.sdb", "r+b");
    char *data = malloc(FILE_MAX), *at;
    size_t size;

    ck_assert(file && data);
    size = fread(data, 1, FILE_MAX, file);
    at = memmem(data, size, marker, strlen(marker));
    ck_assert_ptr_nonnull(at);
    SYSTEM_OK(fseek(file, at - data, SEEK_SET));
    ck_assert_int_eq(fputc('T', file), 'T');
    SYSTEM_OK(fclose(file));
    free(data);
}

START_TEST(last_put_of_a_large_commit_meets_a_damaged_page)
{
    const size_t txn_memory_bytes = _i ? MIB : (size_t)64 * MIB; /* it spills, or does not */
    sdb_db *db = open_small(txn_memory_bytes);
    sdb_stats before;
    sdb_txn *txn;
    sdb_slice value;

    OK(sdb_txn_commit(put_scattered(kv_keyspace(db, "good"), 'a')));
    kv_put_text(kv_keyspace(db, "spoilt"), "key", marker);
    OK(sdb_close(db));
    damage_marker();
    db = open_small(txn_memory_bytes);
    txn = put_scattered(kv_keyspace(db, "good"), 'b');
    OK(sdb_put(txn, kv_keyspace(db, "spoilt"), TEXT("other"), TEXT("x")));
    before = kv_stats(db);
    IS(sdb_txn_commit(txn), SDB_CORRUPT);
    ck_assert_uint_lt(kv_stats(db).page_misses - before.page_misses, KEYS / 10);
    safety_put(db, "after", "1");
    safety_crash(db);
    db = open_small(txn_memory_bytes);
    kv_expect(kv_keyspace(db, "k"), "after", "1");
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_get(txn, kv_keyspace(db, "good"), TEXT("000000"), &value));
    ck_assert_int_eq(*(const char *)value.data, 'a');
    sdb_txn_abort(txn);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("damaged writes");

    tcase_add_loop_test(safety_case(suite), last_put_of_a_large_commit_meets_a_damaged_page, 0, 2);
    return kv_main(suite);
}
