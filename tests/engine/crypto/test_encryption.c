/* SPDX-License-Identifier: Apache-2.0 */
/* test_encryption.c: keys, nonces, and what an encrypted database stores. */
#include <sdb/snapshot.h>

#include "engine/io/cipher.h"
#include "index/kv/core/above.h"
#include "index/kv/read/read.h"
#include "tests/engine/crypto/encryption_fixture.h"

START_TEST(file_and_log_have_no_plain_text)
{
    const bool is_encrypted = _i != 0;
    sdb_db *db;

    if (!is_encrypted) test_options.encryption_key = NULL;
    if (_i == 2) test_options.log_compression = SDB_COMPRESSION_LZ4;
    test_options.txn_memory_bytes = 4096;
    db = kv_open(disk, &test_options);
    sample_write(db, 1);
    ck_assert_int_eq(sdb_is_encrypted(db), is_encrypted);
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    ck_assert_int_eq(file_has_marker(disk, LOG_PATH), is_encrypted ? 0 : 1);
    db = kv_lose_power(disk, &test_options, db);
    ck_assert_uint_gt(kv_stats(db).compressed_pages, 0);
    OK(sdb_backup(db, "backup.sdb", NULL, NULL));
    OK(sdb_close(db));
    ck_assert_int_eq(file_has_marker(disk, KV_PATH), !is_encrypted);
    OK(sample_read(disk, test_options.encryption_key, 1));
    OK(sdb__io_rename(disk, "backup.sdb", KV_PATH));
    ck_assert_int_eq(file_has_marker(disk, KV_PATH), !is_encrypted);
    OK(sample_read(disk, test_options.encryption_key, 1));
    OK(sample_check(disk, test_options.encryption_key));
}
END_TEST

START_TEST(a_wrong_or_missing_key_changes_nothing)
{
    sdb_db *db = kv_open(disk, &test_options);
    struct image before, after;

    sample_write(db, 1);
    OK(sdb__sim_restart(disk, 0)); /* so that there is a log to lose */
    (void)!sdb_close(db);
    before = image_read(disk, KV_PATH);
    test_options.flags |= SDB_OPEN_DISCARD_LOG;
    test_options.encryption_key = second_key;
    SAYS(sdb__db_open(disk, KV_PATH, &test_options, &db), SDB_WRONG_KEY, "wrong encryption key");
    test_options.encryption_key = NULL;
    SAYS(sdb__db_open(disk, KV_PATH, &test_options, &db), SDB_WRONG_KEY, "no key was given");
    IS(sample_check(disk, NULL), SDB_WRONG_KEY);
    IS(sample_check(disk, second_key), SDB_WRONG_KEY);
    after = image_read(disk, KV_PATH);
    ck_assert(before.size == after.size && memcmp(before.bytes, after.bytes, after.size) == 0);
    OK(sample_check(disk, first_key));
    OK(sample_read(disk, first_key, 1));
    free(before.bytes);
    free(after.bytes);
}
END_TEST

START_TEST(a_plain_file_does_not_pass_for_an_encrypted_one)
{
    test_options.encryption_key = NULL;
    sample_store(1);
    SAYS(sample_read(disk, first_key, 1), SDB_WRONG_KEY, "not encrypted");
    IS(sample_check(disk, first_key), SDB_WRONG_KEY);
}
END_TEST

START_TEST(the_key_may_be_freed_after_opening)
{
    sdb_encryption_key *key;
    sdb_db *db, *view;

    OK(sdb_encryption_key_from_text("pass phrase", 11, &key));
    test_options.encryption_key = key;
    db = kv_open(disk, &test_options);
    OK(sdb_encryption_key_check(db, key));
    sdb_encryption_key_free(key);
    IS(sdb_encryption_key_check(db, first_key), SDB_WRONG_KEY);
    IS(sdb_encryption_key_check(db, NULL), SDB_WRONG_KEY);
    sample_write(db, 1);
    OK(sdb_snapshot_make(db, MARKER));
    kv_put_text(kv_keyspace(db, "plain"), "later", "value");
    OK(sdb_snapshot_open(db, MARKER, &view));
    kv_expect(kv_keyspace(view, "plain"), "later", NULL);
    OK(sdb_close(view));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    kv_check_sound(db);
    OK(sdb_close(db));
    ck_assert(!file_has_marker(disk, KV_PATH));
}
END_TEST

/* Two ciphers on one header are what a crash, a restore or a copy of the file leads to. */
START_TEST(nonces_differ_between_messages_and_between_openings)
{
    enum { COUNT = 8, NONCE_BYTES = 24 };
    const struct cipher_label label = {CIPHER_PAGE, {0}};
    uint8_t messages[COUNT][16 + SEAL_BYTES] = {{0}};
    struct cipher *ciphers[2];

    OK(first_key->open(first_key, NULL, &ciphers[0]));
    OK(first_key->open(first_key, ciphers[0]->header, &ciphers[1]));
    for (unsigned i = 0; i < COUNT; i++) {
        OK(cipher_seal(ciphers[i % 2], &label, messages[i], 16));
        for (unsigned j = 0; j < i; j++) {
            ck_assert(memcmp(messages[i], messages[j], 16) != 0);
            ck_assert(memcmp(messages[i] + 16, messages[j] + 16, NONCE_BYTES) != 0);
        }
    }
    for (unsigned i = 1; i < COUNT; i++) OK(cipher_unseal(ciphers[0], &label, messages[i], 16));
    IS(cipher_unseal(ciphers[0], &(struct cipher_label){CIPHER_PAGE, {1}}, messages[0], 16),
       SDB_CORRUPT);
    ciphers[0]->close(ciphers[0]);
    ciphers[1]->close(ciphers[1]);
}
END_TEST

START_TEST(values_around_the_size_of_a_segment_are_read_whole_and_in_parts)
{
    static const size_t sizes[] = {SEGMENT_DATA_BYTES - 1, SEGMENT_DATA_BYTES,
                                   SEGMENT_DATA_BYTES + 1, SEGMENT_DATA_BYTES + 473,
                                   (size_t)64 * SEGMENT_DATA_BYTES + 1};
    const size_t size = sizes[_i];
    uint8_t *bytes = malloc(size);
    sdb_db *db = kv_open(disk, &test_options);
    struct large_value whole;
    sdb_slice value;
    sdb_txn *txn;

    kv_fill(bytes, size, 3);
    OK(sdb_put(NULL, kv_keyspace(db, "a"), TEXT("k"), (sdb_slice){bytes, size}));
    OK(sdb_backup(db, "backup.sdb", NULL, NULL));
    OK(sdb_close(db));
    OK(sdb__db_open(disk, "backup.sdb", &test_options, &db));
    kv_check_sound(db);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_get(txn, kv_keyspace(db, "a"), TEXT("k"), &value));
    ck_assert(value.size == size && memcmp(value.data, bytes, size) == 0);
    OK(sdb__read_part(txn, kv_keyspace(db, "a"), TEXT("k"), size - 600, 600, &value, &whole));
    ck_assert(value.size == 600 && memcmp(value.data, bytes + size - 600, 600) == 0);
    sdb_txn_abort(txn);
    OK(sdb_close(db));
    free(bytes);
}
END_TEST

/* Small commits of all sizes end their segments with every amount of room. */
START_TEST(a_log_of_many_segments_is_recovered)
{
    static uint8_t value[30000];
    sdb_db *db = kv_open(disk, &test_options);
    sdb_keyspace *keyspace = kv_keyspace(db, "a");
    const uint64_t before = kv_stats(db).commit_sequence;
    uint64_t commits = 0;

    for (; kv_stats(db).log_bytes < 258000 - sizeof value; commits++)
        MUST(sdb_put(NULL, keyspace, TEXT("k"), (sdb_slice){value, sizeof value}));
    OK(sdb_put(NULL, keyspace, TEXT("k"), (sdb_slice){value, (size_t)_i * 8}));
    for (commits++; kv_stats(db).log_bytes < 260000; commits++)
        MUST(sdb_put(NULL, keyspace, TEXT("k"), TEXT("v")));
    db = kv_lose_power(disk, &test_options, db);
    ck_assert_uint_eq(kv_stats(db).commit_sequence, before + commits);
    OK(sdb_close(db));
}
END_TEST

/* The map is copied at the first change after the cut, and older pages are written after that. */
START_TEST(a_checkpoint_has_the_seals_of_its_cut)
{
    sdb_db *db = kv_open(disk, &test_options);
    struct superblock state;
    struct extent extent;
    uint64_t id;

    sample_write(db, 1);
    state = *sdb__pager_superblock(db->pager);
    state.commit = db->last_commit;
    state.log_id = 0;
    sdb__pager_checkpoint_cut(db->pager);
    OK(sdb__pager_extent_write(db->pager, "x", 1, &extent));
    OK(sdb__pager_extent_adopt(db->pager, &extent, &id));
    OK(sdb__pager_checkpoint_write(db->pager));
    OK(sdb__pager_checkpoint_finish(db->pager, &state, true));
    OK(sdb__sim_restart(disk, 0));
    (void)!sdb_close(db);
    OK(sample_read(disk, first_key, 1));
}
END_TEST

/* ---- other handles ---- */

static sdb_status open_shared(const struct kv_folder *folder, const sdb_encryption_key *key,
                              sdb_db **out_db)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SHARED;
    options.encryption_key = key;
    return sdb_open(kv_in(folder, "a.sdb"), &options, out_db);
}

static void sign_wrongly(const struct cipher *cipher, enum cipher_purpose purpose, const void *data,
                         size_t size, uint8_t *out_mac)
{
    (void)cipher, (void)purpose, (void)data, (void)size;
    memset(out_mac, 0, CIPHER_MAC_BYTES);
}

/* A key that claims to open the file, so that the owner is the one who must refuse it. */
static sdb_status open_wrongly(const sdb_encryption_key *key, const uint8_t *header,
                               struct cipher **out_cipher)
{
    (void)key;
    OK(first_key->open(first_key, header, out_cipher));
    (*out_cipher)->sign = sign_wrongly;
    return SDB_OK;
}

START_TEST(a_guest_must_prove_that_it_has_the_key)
{
    struct kv_folder folder;
    sdb_db *owner, *guest;
    sdb_txn *old;

    kv_folder_make(&folder);
    OK(open_shared(&folder, first_key, &owner));
    kv_put_text(kv_keyspace(owner, "a"), "k", MARKER);
    IS(open_shared(&folder, NULL, &guest), SDB_WRONG_KEY);
    IS(open_shared(&folder, second_key, &guest), SDB_WRONG_KEY);
    SAYS(open_shared(&folder, &(sdb_encryption_key){open_wrongly}, &guest), SDB_WRONG_KEY,
         "another encryption key");
    OK(open_shared(&folder, first_key, &guest));
    kv_check_sound(guest);
    old = kv_begin(guest, SDB_TXN_READ);
    kv_expect_in(old, kv_keyspace(guest, "a"), "k", MARKER);
    kv_put_text(kv_keyspace(owner, "a"), "k", "new");
    OK(sdb_close(owner)); /* the old value now comes from the undo file */
    kv_expect_in(old, kv_keyspace(guest, "a"), "k", MARKER);
    sdb_txn_abort(old);
    kv_expect(kv_keyspace(guest, "a"), "k", "new");
    OK(sdb_close(guest));
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(a_guest_with_a_key_refuses_a_plain_owner)
{
    struct kv_folder folder;
    sdb_db *owner, *guest;

    kv_folder_make(&folder);
    OK(open_shared(&folder, NULL, &owner));
    SAYS(open_shared(&folder, first_key, &guest), SDB_WRONG_KEY, "not encrypted");
    OK(sdb_close(owner));
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(messages_of_more_openings_than_there_are_cached_subkeys_decrypt)
{
    enum { OPENINGS = 41 };
    const struct cipher_label label = {CIPHER_PAGE, {0}};
    uint8_t sealed[OPENINGS][1 + SEAL_BYTES], plain;
    struct cipher *reader, *writer;

    OK(first_key->open(first_key, NULL, &reader));
    for (unsigned i = 0; i < OPENINGS; i++) {
        sealed[i][0] = (uint8_t)i;
        OK(reader->key.open(&reader->key, NULL, &writer));
        OK(cipher_seal(writer, &label, sealed[i], 1));
        writer->close(writer);
    }
    for (unsigned round = 0; round < 500; round++) {
        const unsigned i = round * round / 3 % OPENINGS;
        const uint8_t stored = sealed[i][0] ^ (round % 7 == 0);

        ck_assert_int_eq(reader->decrypt(reader, &label, &stored, &plain, 1, sealed[i] + 1),
                         round % 7 ? SDB_OK : SDB_CORRUPT);
        ck_assert_uint_eq(plain, round % 7 ? i : 0);
    }
    reader->close(reader);
}
END_TEST

/* Short ones go from libsodium's GCM to OpenSSL's. */
START_TEST(log_records_of_each_size_are_authenticated)
{
    enum { SIZE_MAX_BYTES = 450, AT_MODE = 23 };
    const struct cipher_label label = {CIPHER_LOG, {1, 2, 3, 4}}, moved = {CIPHER_LOG, {1, 2, 3}};
    uint8_t plain[SIZE_MAX_BYTES], sealed[SIZE_MAX_BYTES + SEAL_BYTES], opened[SIZE_MAX_BYTES];
    struct cipher *cipher;

    OK(first_key->open(first_key, NULL, &cipher));
    for (size_t size = 0; size <= SIZE_MAX_BYTES; size++) {
        const size_t changed[] = {size / 2, size + AT_MODE, size + SEAL_BYTES - 1};

        memset(plain, (int)size, sizeof plain);
        memcpy(sealed, plain, size);
        OK(cipher_seal(cipher, &label, sealed, size));
        IS(cipher->decrypt(cipher, &moved, sealed, opened, size, sealed + size), SDB_CORRUPT);
        for (size_t i = 0; i < sizeof changed / sizeof *changed; i++) {
            sealed[changed[i]] ^= 0x80;
            IS(cipher->decrypt(cipher, &label, sealed, opened, size, sealed + size), SDB_CORRUPT);
            sealed[changed[i]] ^= 0x80;
        }
        OK(cipher_unseal(cipher, &label, sealed, size));
        ck_assert(memcmp(sealed, plain, size) == 0);
    }
    cipher->close(cipher);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("encryption");
    TCase *cases = encryption_case(suite, "storage");

    tcase_add_loop_test(cases, file_and_log_have_no_plain_text, 0, 3);
    tcase_add_test(cases, a_wrong_or_missing_key_changes_nothing);
    tcase_add_test(cases, a_plain_file_does_not_pass_for_an_encrypted_one);
    tcase_add_test(cases, the_key_may_be_freed_after_opening);
    tcase_add_test(cases, nonces_differ_between_messages_and_between_openings);
    tcase_add_loop_test(cases, values_around_the_size_of_a_segment_are_read_whole_and_in_parts, 0,
                        5);
    tcase_add_loop_test(cases, a_log_of_many_segments_is_recovered, 0, 12);
    tcase_add_test(cases, a_checkpoint_has_the_seals_of_its_cut);
    tcase_add_test(cases, messages_of_more_openings_than_there_are_cached_subkeys_decrypt);
    tcase_add_test(cases, log_records_of_each_size_are_authenticated);
    cases = encryption_case(suite, "sharing");
    tcase_add_test(cases, a_guest_must_prove_that_it_has_the_key);
    tcase_add_test(cases, a_guest_with_a_key_refuses_a_plain_owner);
    add_tamper_tests(suite);
    add_rekey_tests(suite);
    return kv_main(suite);
}
