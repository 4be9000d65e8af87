/* SPDX-License-Identifier: Apache-2.0 */
/* test_compressed_values.c: which large values are compressed, and how they are read. */
#include <sdb/load.h>
#include <sdb/share.h>
#include <sdb/txn.h>
#include <stdlib.h>
#include <string.h>

#include "engine/pager/extent_batch.h"
#include "engine/pager/value_codec.h"
#include "index/kv/core/above.h"
#include "tests/index/kv/admin/compressed_fixture.h"

enum { SIZE = 50000 };

START_TEST(values_of_all_sizes_shrink_unless_they_are_random)
{
    options.mmap_bytes = (uint64_t)64 * MIB;
    create_database(_i);
    put_samples();
    expect_samples();
    open_file(KV_PATH);
    ck_assert(has_feature());
    for (unsigned i = 0; i < 24; i++) ck_assert_int_eq(is_compressed(i), i % 3 != RANDOM_VALUE);
    ck_assert_uint_lt(place_bytes(address_of(15)), 65536 / 2);
    expect_samples();
    expect_samples();
}
END_TEST

START_TEST(the_feature_is_stored_only_with_a_compressed_value)
{
    options.txn_memory_bytes = MIB;
    create_database(_i);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < 100; i++) put_value(txn, 3 * i, SIZE); /* these spill */
    OK(sdb_checkpoint(db));
    sdb_txn_abort(txn);
    put_value(NULL, RANDOM_VALUE, SIZE);
    put_value(NULL, TEXT_VALUE, 900);
    OK(sdb_put(NULL, kv_keyspace(db, "plain"), TEXT("a"), make_value(TEXT_VALUE, SIZE)));
    open_file(KV_PATH);
    ck_assert(!has_feature());
    put_value(NULL, TEXT_VALUE, SIZE);
    open_file(KV_PATH);
    ck_assert(has_feature());
}
END_TEST

START_TEST(a_saving_of_less_than_an_eighth_is_not_taken)
{
    enum { PIECES = 20 };
    const size_t size = (size_t)PIECES * VALUE_PIECE;
    uint8_t *value = malloc(size);

    create_database(_i);
    memcpy(value, make_value(RANDOM_VALUE, size).data, size);
    for (unsigned zeroed = 2; zeroed <= 3; zeroed++) {
        memset(value, 0, (size_t)zeroed * VALUE_PIECE);
        OK(sdb_put(NULL, keyspace, key_of(0), (sdb_slice){value, size}));
        ck_assert_int_eq(is_compressed(0), zeroed == 3);
    }
    free(value);
}
END_TEST

static void expect_part(sdb_txn *txn, unsigned number, const uint8_t *whole, size_t whole_size,
                        size_t offset, size_t size)
{
    struct large_value large;
    sdb_slice part;

    MUST(sdb__get_part(txn, keyspace, key_of(number), offset, size, &part, &large));
    if (size > whole_size - offset) size = whole_size - offset;
    ck_assert(large.size == whole_size && part.size == size);
    ck_assert(memcmp(part.data, whole + offset, size) == 0);
}

START_TEST(a_range_reads_only_its_pieces)
{
    const size_t size = 3 * MIB + 5;
    uint64_t state = 1;

    create_database(_i);
    put_value(NULL, MIXED_VALUE, size);
    open_file(KV_PATH);
    ck_assert(is_compressed(MIXED_VALUE));
    const uint8_t *whole = make_value(MIXED_VALUE, size).data;
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t read = kv_stats(db).bytes_read;

    expect_part(txn, MIXED_VALUE, whole, size, (size_t)2 * MIB, 100);
    ck_assert_uint_le(kv_stats(db).bytes_read - read, (uint64_t)3 * VALUE_PIECE);
    read = kv_stats(db).bytes_read;
    expect_part(txn, MIXED_VALUE, whole, size, 2 * MIB + 12288, 4096); /* in the same piece */
    ck_assert_uint_eq(kv_stats(db).bytes_read, read);
    expect_part(txn, MIXED_VALUE, whole, size, size - 3, 100);
    expect_part(txn, MIXED_VALUE, whole, size, VALUE_PIECE - 1, 2);
    expect_part(txn, MIXED_VALUE, whole, size, 20000, size - 40000);
    for (unsigned i = 0; i < 200; i++) {
        state = sdb__digest(&state, sizeof state, 0);
        expect_part(txn, MIXED_VALUE, whole, size, state % size, 1 + (state >> 32) % 70000);
    }
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(a_snapshot_reads_its_version_while_the_file_is_vacuumed)
{
    create_database(_i);
    for (unsigned i = 0; i < 30; i++) put_value(NULL, i, SIZE);
    for (unsigned i = 0; i < 18; i++) OK(sdb_del(NULL, keyspace, key_of(i)));
    open_file(KV_PATH);
    sdb_txn *reader = kv_begin(db, SDB_TXN_READ);
    const uint64_t address = address_of(27);

    for (unsigned i = 18; i < 21; i++) OK(sdb_del(NULL, keyspace, key_of(i)));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert_uint_lt(place_first(address_of(27)), place_first(address));
    ck_assert(is_compressed(27));
    for (unsigned i = 18; i < 30; i++) expect_value(reader, i, SIZE);
    sdb_txn_abort(reader);
    open_file(KV_PATH);
    for (unsigned i = 21; i < 30; i++) expect_value(NULL, i, SIZE);
}
END_TEST

START_TEST(an_append_extends_a_compressed_value)
{
    create_database(_i);
    put_value(NULL, TEXT_VALUE, SIZE);
    sdb_txn *reader = kv_begin(db, SDB_TXN_READ);

    for (size_t size = SIZE; size < SIZE + 3000; size += 1000) {
        const uint8_t *longer = make_value(TEXT_VALUE, size + 1000).data;

        OK(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, key_of(TEXT_VALUE),
                     (sdb_slice){longer + size, 1000}));
        expect_value(NULL, TEXT_VALUE, size + 1000);
    }
    expect_value(reader, TEXT_VALUE, SIZE);
    sdb_txn_abort(reader);
    put_value(NULL, 3, SIZE);
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_MAX, key_of(3), make_value(3, SIZE + 1)));
    open_file(KV_PATH);
    expect_value(NULL, TEXT_VALUE, SIZE + 3000);
    expect_value(NULL, 3, SIZE + 1);
    ck_assert(!is_compressed(TEXT_VALUE) && !is_compressed(3));
}
END_TEST

enum { SPILLS = 1, CREATES = 2, USES_GUEST = 4, WRITERS = 8 };

START_TEST(every_kind_of_transaction_compresses)
{
    const sdb_keyspace_options how = variant_options(WITH_ZSTD);
    const unsigned count = _i & SPILLS ? 100 : 3;
    sdb_db *writer;

    options.txn_memory_bytes = MIB;
    if (_i & USES_GUEST) options.flags = SDB_OPEN_SHARED;
    create_database(0);
    writer = db;
    if (_i & USES_GUEST) OK(sdb_open(in_folder(KV_PATH), &options, &writer));
    sdb_txn *txn = kv_begin(writer, SDB_TXN_WRITE);

    keyspace = kv_keyspace(writer, "k");
    if (_i & CREATES) OK(sdb_txn_keyspace_create(txn, "new", &how, &keyspace));
    for (unsigned i = 0; i < count; i++) put_value(txn, 3 * i, SIZE);
    expect_value(txn, 0, SIZE);
    OK(sdb_txn_commit(txn));
    keyspace = kv_keyspace(writer, _i & CREATES ? "new" : "k");
    txn = kv_begin(writer, SDB_TXN_READ);
    for (unsigned i = 0; i < count; i++) expect_value(txn, 3 * i, SIZE);
    sdb_txn_abort(txn);
    if (writer != db) OK(sdb_close(writer));
    keyspace = kv_keyspace(db, _i & CREATES ? "new" : "k");
    for (unsigned i = 0; i < count; i++) ck_assert(is_compressed(3 * i));
    if (_i == SPILLS) ck_assert_uint_lt(kv_stats(db).file_bytes, (uint64_t)count * SIZE * 2 / 3);
}
END_TEST

START_TEST(a_bulk_load_compresses)
{
    sdb_load *load;

    create_database(WITH_LSM);
    OK(sdb_load_begin(keyspace, &load));
    for (unsigned i = 0; i < 9; i++) OK(sdb_load_put(load, key_of(i), make_value(i, SIZE)));
    OK(sdb_load_commit(load));
    for (unsigned i = 0; i < 9; i++) {
        expect_value(NULL, i, SIZE);
        ck_assert_int_eq(is_compressed(i), i % 3 != RANDOM_VALUE);
    }
}
END_TEST

START_TEST(a_get_without_a_transaction_decompresses)
{
    static uint8_t copy[SIZE];
    size_t size;

    create_database(_i);
    put_value(NULL, TEXT_VALUE, SIZE);
    open_file(KV_PATH);
    OK(sdb_get_copy(keyspace, key_of(TEXT_VALUE), copy, sizeof copy, &size));
    ck_assert(size == SIZE && memcmp(copy, make_value(TEXT_VALUE, SIZE).data, SIZE) == 0);
}
END_TEST

START_TEST(a_get_of_many_keys_decompresses)
{
    const sdb_slice keys[] = {TEXT("00000"), TEXT("00001"), TEXT("00002"), TEXT("00003")};
    enum { KEYS = sizeof keys / sizeof *keys };
    sdb_status statuses[KEYS];
    sdb_slice values[KEYS];

    create_database(_i);
    for (unsigned i = 0; i < KEYS; i++) put_value(NULL, i, SIZE);
    open_file(KV_PATH);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get_many(txn, keyspace, keys, KEYS, values, statuses));
    for (unsigned i = 0; i < KEYS; i++) {
        OK(statuses[i]);
        ck_assert(values[i].size == SIZE);
        ck_assert(memcmp(values[i].data, make_value(i, SIZE).data, SIZE) == 0);
    }
    sdb_txn_abort(txn);
}
END_TEST

/* The encoder keeps 16 MiB of this value's pieces, and compresses the others again. */
START_TEST(a_huge_value_needs_no_second_copy)
{
    const size_t size = (size_t)80 * MIB;
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    struct extent extent;

    options.allocator = &allocator;
    create_database(_i ? WITH_ZSTD | WITH_KEY : 0);
    const sdb_slice value = make_value(TEXT_VALUE, size);
    uint8_t *copy = malloc(size);

    OK(sdb__extent_write_value(db->pager, (struct packing){.algorithm = _i ? PACK_ZSTD : PACK_LZ4},
                               value.data, size, &extent));
    ck_assert_uint_gt(place_bytes(extent.place), (uint64_t)20 * MIB);
    ck_assert_uint_lt(ledger.largest, (size_t)34 * MIB);
    ledger.largest = 0;
    OK(sdb__pager_extent_read(db->pager, &extent, copy));
    ck_assert_uint_le(ledger.largest, (size_t)2 * MIB);
    ck_assert(memcmp(copy, value.data, size) == 0);
    free(copy);
    sdb__pager_extent_discard(db->pager, &extent);
    close_database();
}
END_TEST

START_TEST(a_failed_allocation_loses_nothing)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    const struct packing how = {.algorithm = PACK_LZ4};
    static uint8_t copy[SIZE];
    sdb_status status = SDB_NOMEM;
    struct extent extent;

    options.allocator = &allocator;
    create_database(0);
    const sdb_slice value = make_value(MIXED_VALUE, SIZE);
    const uint64_t used = kv_stats(db).used_bytes;

    for (long left = 0; status == SDB_NOMEM; left++) {
        ck_assert_uint_eq(kv_stats(db).used_bytes, used);
        ledger.left = left;
        status = sdb__extent_write_value(db->pager, how, value.data, SIZE, &extent);
        if (status == SDB_OK) {
            status = sdb__pager_extent_read(db->pager, &extent, copy);
            sdb__pager_extent_discard(db->pager, &extent);
        }
        ledger.left = -1;
    }
    OK(status);
    ck_assert(place_is_packed_extent(extent.place) && memcmp(copy, value.data, SIZE) == 0);
    close_database();
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("compressed_values");
    TCase *cases = tcase_create("compressed_values");

    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, values_of_all_sizes_shrink_unless_they_are_random, 0, VARIANTS);
    tcase_add_loop_test(cases, the_feature_is_stored_only_with_a_compressed_value, 0, WITH_KEY);
    tcase_add_loop_test(cases, a_saving_of_less_than_an_eighth_is_not_taken, 0, 2);
    tcase_add_loop_test(cases, a_range_reads_only_its_pieces, 0, VARIANTS);
    tcase_add_loop_test(cases, a_snapshot_reads_its_version_while_the_file_is_vacuumed, 0,
                        VARIANTS);
    tcase_add_loop_test(cases, an_append_extends_a_compressed_value, 0, VARIANTS);
    tcase_add_loop_test(cases, every_kind_of_transaction_compresses, 0, WRITERS);
    tcase_add_test(cases, a_bulk_load_compresses);
    tcase_add_loop_test(cases, a_get_without_a_transaction_decompresses, 0, WITH_KEY);
    tcase_add_loop_test(cases, a_get_of_many_keys_decompresses, 0, VARIANTS);
    tcase_add_loop_test(cases, a_huge_value_needs_no_second_copy, 0, 2);
    tcase_add_test(cases, a_failed_allocation_loses_nothing);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
