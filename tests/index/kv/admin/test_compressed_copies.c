/* SPDX-License-Identifier: Apache-2.0 */
/* test_compressed_copies.c: compressed values in backups, replays, damaged files and erasures. */
#include <sdb/backup.h>
#include <sdb/encryption.h>
#include <sdb/recover.h>
#include <sdb/snapshot.h>
#include <stdio.h>
#include <string.h>

#include "engine/pager/value_codec.h"
#include "index/kv/core/above.h"
#include "tests/index/kv/admin/byte_search.h"
#include "tests/index/kv/admin/compressed_fixture.h"

enum { SIZE = 50000 };
enum copy_kind { BY_BACKUP, BY_INCREMENT, BY_CLEAN_COPY, BY_RECOVERY, BY_SNAPSHOT, COPY_KINDS };

static sdb_recover_result recover_to(const char *name)
{
    sdb_recover_result result = {.size = sizeof result};

    OK(sdb_recover(in_folder(KV_PATH), in_folder(name), &options, NULL, NULL, NULL, &result));
    return result;
}

/* Puts the samples, copies the database, and opens the copy in its place. */
static void copy_samples(enum copy_kind kind)
{
    sdb_db *snapshot;

    if (kind == BY_INCREMENT) OK(sdb_backup(db, in_folder("copy"), NULL, NULL));
    put_samples();
    open_file(KV_PATH);
    if (kind == BY_BACKUP) OK(sdb_backup(db, in_folder("copy"), NULL, NULL));
    if (kind == BY_INCREMENT) OK(sdb_backup_incremental(db, in_folder("copy"), NULL, NULL, NULL));
    if (kind == BY_CLEAN_COPY) OK(sdb_backup_clean(db, in_folder("copy"), NULL, NULL));
    if (kind == BY_SNAPSHOT) {
        OK(sdb_snapshot_make(db, "s"));
        OK(sdb_del_range(NULL, keyspace, NULL));
        OK(sdb_vacuum(db, 0, NULL, NULL));
        OK(sdb_snapshot_open(db, "s", &snapshot));
        OK(sdb_backup(snapshot, in_folder("copy"), NULL, NULL));
        OK(sdb_close(snapshot));
    }
    close_database();
    if (kind == BY_RECOVERY) ck_assert_uint_eq(recover_to("copy").lost, 0);
    open_file("copy");
    expect_samples();
}

START_TEST(a_copy_keeps_values_compressed)
{
    create_database(_i % VARIANTS);
    copy_samples((enum copy_kind)(_i / VARIANTS));
    ck_assert(has_feature() && is_compressed(15) && is_compressed(23));
}
END_TEST

START_TEST(changes_of_the_key_do_not_enlarge_values)
{
    static const uint8_t bytes[SDB_RAW_KEY_BYTES] = {2};
    sdb_encryption_key *key;

    OK(sdb_encryption_key_from_bytes(bytes, sizeof bytes, &key));
    create_database(WITH_ZSTD);
    put_samples();
    const uint64_t blocks = place_blocks(address_of(23));

    OK(sdb_backup_with_key(db, in_folder("copy"), key, NULL, NULL));
    options.encryption_key = key;
    open_file("copy");
    expect_samples();
    close_database();
    OK(sdb_rekey(in_folder("copy"), &options, NULL, 0, NULL, NULL));
    options.encryption_key = NULL;
    open_file("copy");
    expect_samples();
    ck_assert_uint_eq(place_blocks(address_of(23)), blocks);
    sdb_encryption_key_free(key);
}
END_TEST

START_TEST(a_replay_compresses_values)
{
    struct kv_folder original = folder;

    create_database(0);
    if (_i) put_value(NULL, 300, SIZE);
    OK(sdb_checkpoint(db));
    put_value(NULL, TEXT_VALUE, SIZE);
    OK(sdb_sync(db));
    kv_folder_make(&folder);
    copy_folder(&original, &folder);
    open_file(KV_PATH);
    kv_folder_remove(&original);
    ck_assert_uint_gt(kv_stats(db).recovered_commits, 0);
    expect_value(NULL, TEXT_VALUE, SIZE);
    open_file(KV_PATH);
    ck_assert(has_feature() && is_compressed(TEXT_VALUE));
}
END_TEST

/* Exchanges bytes with the closed file. */
static void swap_with_file(uint64_t offset, uint8_t *bytes, size_t size)
{
    FILE *file = fopen(in_folder(KV_PATH), "r+b");
    uint8_t old[SPACE_BLOCK];

    ck_assert(file && size <= sizeof old);
    ck_assert(!fseek(file, (long)offset, SEEK_SET) && fread(old, 1, size, file) == size);
    ck_assert(!fseek(file, (long)offset, SEEK_SET) && fwrite(bytes, 1, size, file) == size);
    ck_assert(!fclose(file));
    memcpy(bytes, old, size);
}

START_TEST(damage_is_reported_and_costs_one_value)
{
    /* the table, the first algorithm, the first literal, and a piece that is stored as it is */
    static const uint64_t offsets[] = {0, 4, 28, 32, 35, 30000};
    sdb_check_result check = {.size = sizeof check};
    uint8_t garbage[3] = {0xa5, 0x5a, 0x33};
    sdb_slice value;

    create_database(_i % 2 ? WITH_KEY : 0);
    for (unsigned i = 0; i < 6; i++) put_value(NULL, i, 100000);
    const uint64_t address = address_of(MIXED_VALUE);

    close_database();
    swap_with_file(place_offset(address) + offsets[_i / 2], garbage, sizeof garbage);
    open_file(KV_PATH);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    SAYS(sdb_get(txn, keyspace, key_of(MIXED_VALUE), &value), SDB_CORRUPT, "a large value");
    sdb_txn_abort(txn);
    IS(sdb_backup(db, in_folder("backup"), NULL, NULL), SDB_CORRUPT);
    IS(sdb_check(db, NULL, NULL, NULL, &check), SDB_CORRUPT);
    ck_assert_uint_eq(check.problems, 1);
    OK(sdb_close(db));
    db = NULL;
    ck_assert_uint_eq(recover_to("copy").lost, 1);
    open_file("copy");
    for (unsigned i = 0; i < 6; i++)
        if (i != MIXED_VALUE) expect_value(NULL, i, 100000);
}
END_TEST

START_TEST(a_damaged_range_is_reported)
{
    uint8_t algorithm = 77;
    struct large_value large;
    sdb_slice part;

    create_database(0);
    put_value(NULL, TEXT_VALUE, SIZE);
    const uint64_t address = address_of(TEXT_VALUE);

    close_database();
    swap_with_file(place_offset(address) + value_table_bytes(SIZE), &algorithm, 1);
    open_file(KV_PATH);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    SAYS(sdb__get_part(txn, keyspace, key_of(TEXT_VALUE), 10, 10, &part, &large), SDB_CORRUPT,
         "a large value");
    OK(sdb__get_part(txn, keyspace, key_of(TEXT_VALUE), VALUE_PIECE, 10, &part, &large));
    sdb_txn_abort(txn);
    OK(sdb_del(NULL, keyspace, key_of(TEXT_VALUE)));
}
END_TEST

/* The values are larger than the file. */
START_TEST(recovery_finds_values_whose_addresses_are_lost)
{
    uint8_t entry[MAP_ENTRY_SIZE] = {0}, sector[SPACE_BLOCK] = {0};

    create_database(WITH_ZSTD);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < 70; i++) put_value(txn, 3 * i, 20000);
    OK(sdb_txn_commit(txn));
    open_file(KV_PATH);
    const uint64_t directory = place_offset(sdb__pager_superblock(db->pager)->directory_place);

    close_database();
    swap_with_file(directory, entry, sizeof entry);
    const uint64_t chunk = place_offset(get_u64(entry));

    swap_with_file(directory, entry, sizeof entry);
    swap_with_file(chunk + SPACE_BLOCK, sector, sizeof sector);
    ck_assert(place_is_packed_extent(get_u64(sector)));
    ck_assert_uint_eq(recover_to("copy").lost, 0);
    open_file("copy");
    for (unsigned i = 0; i < 70; i++) expect_value(NULL, 3 * i, 20000);
}
END_TEST

START_TEST(secure_delete_erases_a_compressed_value)
{
    static uint8_t value[SIZE];
    char marker[MARKER_SIZE + 1];

    create_database(_i ? WITH_LSM : 0);
    OK(sdb__erasure_acquire(db));
    make_marker(1, marker);
    memcpy(value + SIZE - MARKER_SIZE, marker, MARKER_SIZE);
    OK(sdb_put(NULL, keyspace, key_of(1), (sdb_slice){value, SIZE}));
    put_value(NULL, TEXT_VALUE, SIZE + 1);
    OK(sdb_checkpoint(db));
    read_folder(&folder);
    ck_assert(is_compressed(1) && folder_has_marker(1));
    OK(sdb_del(NULL, keyspace, key_of(1)));
    OK(sdb_checkpoint(db));
    read_folder(&folder);
    ck_assert(!folder_has_marker(1));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    expect_value(NULL, TEXT_VALUE, SIZE + 1);
}
END_TEST

/* An erasure skips compressed values, so nothing older may remain in their last block. */
START_TEST(zeros_follow_a_compressed_value)
{
    uint8_t block[SPACE_BLOCK] = {0};
    static const uint8_t zeros[SIZE], padding[SPACE_BLOCK / 2];

    create_database(WITH_ZSTD);
    OK(sdb_put(NULL, keyspace, key_of(0), (sdb_slice){zeros, SIZE}));
    const uint64_t address = address_of(0);

    close_database();
    ck_assert_uint_eq(place_blocks(address), 1);
    swap_with_file(place_offset(address), block, sizeof block);
    ck_assert(memcmp(block + sizeof padding, padding, sizeof padding) == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("compressed_copies");
    TCase *cases = tcase_create("compressed_copies");

    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_copy_keeps_values_compressed, 0, COPY_KINDS * VARIANTS);
    tcase_add_test(cases, changes_of_the_key_do_not_enlarge_values);
    tcase_add_loop_test(cases, a_replay_compresses_values, 0, 2);
    tcase_add_loop_test(cases, damage_is_reported_and_costs_one_value, 0, 12);
    tcase_add_test(cases, a_damaged_range_is_reported);
    tcase_add_test(cases, recovery_finds_values_whose_addresses_are_lost);
    tcase_add_loop_test(cases, secure_delete_erases_a_compressed_value, 0, 2);
    tcase_add_test(cases, zeros_follow_a_compressed_value);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
