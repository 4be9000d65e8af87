/* SPDX-License-Identifier: Apache-2.0 */
/* compressed_fixture.c: see compressed_fixture.h. */
#include <sdb/encryption.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "index/kv/read/read.h"
#include "tests/index/kv/admin/compressed_fixture.h"

struct kv_folder folder;
sdb_options options;
sdb_db *db;
sdb_keyspace *keyspace;

static sdb_encryption_key *key;
static uint8_t *value_bytes;

static const size_t sample_sizes[] = {1500, 4096, 16383, 16384, 16385, 65536, 100000, 2 * MIB + 1};
enum { SAMPLES = 3 * sizeof sample_sizes / sizeof *sample_sizes };

void make_folder(void)
{
    kv_folder_make(&folder);
    options = kv_options(4096);
}

void close_database(void)
{
    if (!db) return;
    kv_check_sound(db);
    OK(sdb_close(db));
    db = NULL;
}

void remove_folder(void)
{
    close_database();
    kv_folder_remove(&folder);
    sdb_encryption_key_free(key);
    free(value_bytes);
    key = NULL;
    value_bytes = NULL;
}

const char *in_folder(const char *name)
{
    return kv_in(&folder, name);
}

sdb_keyspace_options variant_options(int variant)
{
    return (sdb_keyspace_options){
        .size = sizeof(sdb_keyspace_options),
        .compression = variant & WITH_ZSTD ? SDB_COMPRESSION_ZSTD : SDB_COMPRESSION_LZ4,
        .engine = variant & WITH_LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE};
}

void create_database(int variant)
{
    static const uint8_t key_bytes[SDB_RAW_KEY_BYTES] = {1};
    const sdb_keyspace_options how = variant_options(variant);

    if (variant & WITH_KEY) OK(sdb_encryption_key_from_bytes(key_bytes, sizeof key_bytes, &key));
    options.encryption_key = key;
    OK(sdb_open(in_folder(KV_PATH), &options, &db));
    OK(sdb_keyspace_make(db, "k", &how, &keyspace));
}

void open_file(const char *name)
{
    close_database();
    OK(sdb_open(in_folder(name), &options, &db));
    OK(sdb_keyspace_open(db, "k", SDB_KEYSPACE_MUST_EXIST, &keyspace));
}

/* Text has words of 8 random bytes, each repeated 3 times. A longer value extends a shorter one. */
sdb_slice make_value(unsigned number, size_t size)
{
    uint64_t state = number + 1;

    free(value_bytes);
    value_bytes = malloc(size + sizeof state);
    ck_assert_ptr_nonnull(value_bytes);
    for (size_t at = 0; at < size; at += sizeof state) {
        const bool is_random = number % 3 == RANDOM_VALUE ||
                               (number % 3 == MIXED_VALUE && at / 40000 % 2 == 1);

        if (is_random || at % 32 == 0) state = sdb__digest(&state, sizeof state, 0);
        memcpy(value_bytes + at, &state, sizeof state);
    }
    return (sdb_slice){value_bytes, size};
}

sdb_slice key_of(unsigned number)
{
    static char text[16];

    (void)snprintf(text, sizeof text, "%05u", number);
    return kv_slice(text);
}

void put_value(sdb_txn *txn, unsigned number, size_t size)
{
    MUST(sdb_put(txn, keyspace, key_of(number), make_value(number, size)));
}

void expect_value(sdb_txn *txn, unsigned number, size_t size)
{
    sdb_txn *reader = txn ? txn : kv_begin(db, SDB_TXN_READ);
    sdb_slice found;

    MUST(sdb_get(reader, keyspace, key_of(number), &found));
    ck_assert_msg(found.size == size && !memcmp(found.data, make_value(number, size).data, size),
                  "value %u of %zu bytes differs", number, size);
    if (!txn) sdb_txn_abort(reader);
}

void put_samples(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < SAMPLES; i++) put_value(txn, i, sample_sizes[i / 3]);
    OK(sdb_txn_commit(txn));
}

void expect_samples(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice found_key, found;
    sdb_cursor *cursor;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (unsigned i = 0; i < SAMPLES; i++) {
        const size_t size = sample_sizes[i / 3];

        OK(sdb_cursor_next(cursor, &found_key, &found));
        ck_assert(found.size == size && !memcmp(found.data, make_value(i, size).data, size));
        expect_value(txn, i, size);
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

uint64_t address_of(unsigned number)
{
    struct stored_value stored;
    struct extent extent;

    OK(sdb__read_unless_large(keyspace, bytes_of(key_of(number)), 0, NULL, &stored));
    OK(sdb__pager_extent_find(db->pager, stored.extent_id, stored.size, &extent));
    return extent.place;
}

bool is_compressed(unsigned number)
{
    return place_is_packed_extent(address_of(number));
}

bool has_feature(void)
{
    return sdb__pager_superblock(db->pager)->features & FEATURE_COMPRESSED_VALUES;
}
