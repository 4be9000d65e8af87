/* SPDX-License-Identifier: Apache-2.0 */
/* test_clean_copy.c: what sdb_backup_clean keeps of a key-value store, and what it leaves out. */
#include <sdb/backup.h>
#include <sdb/encryption.h>
#include <sdb/kinds.h>
#include <sdb/prepared.h>
#include <sdb/share.h>
#include <sdb/snapshot.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/pager/superblock.h"
#include "index/kv/core/cache_size.h"
#include "index/kv/core/sharing.h"
#include "index/kv/extras/clean_copy.h"
#include "tests/index/kv/admin/erasure_fixture.h"

static struct kv_folder target;
static char target_path[512];

static void make_folders(void)
{
    make_folder();
    kv_folder_make(&target);
    (void)snprintf(target_path, sizeof target_path, "%s", kv_in(&target, KV_PATH));
}

static void remove_folders(void)
{
    remove_folder();
    kv_folder_remove(&target);
}

static sdb_db *open_clean_copy(sdb_db *db)
{
    const uint64_t written = kv_stats(db).bytes_written;
    sdb_options plain = options;
    sdb_db *copy;

    OK(sdb_backup_clean(db, target_path, NULL, NULL));
    ck_assert_uint_eq(kv_stats(db).bytes_written, written);
    read_folder(&target);
    plain.archive_folder = NULL;
    OK(sdb_open(target_path, &plain, &copy));
    kv_check_sound(copy);
    return copy;
}

static uint64_t expiry_of(sdb_keyspace *keyspace, const char *key)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_READ);
    uint64_t expiry;

    OK(sdb_expiry_get(txn, keyspace, kv_slice(key), &expiry));
    sdb_txn_abort(txn);
    return expiry;
}

START_TEST(settings_expiries_and_prepared_transactions_are_kept)
{
    const sdb_keyspace_options wanted = {.size = sizeof wanted, .compression = SDB_COMPRESSION_LZ4,
                                         .ttl_ms = 3600000, .engine = (sdb_engine)_i,
                                         .filter_prefix = 0};
    sdb_keyspace_options got = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_db *db = open_database(false);
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_make(db, "k", &wanted, &keyspace));
    kv_put_text(keyspace, "expires", "later");
    OK(sdb_put_expiring(NULL, keyspace, TEXT("stays"), TEXT("always"), 0));
    OK(sdb_put_expiring(NULL, keyspace, TEXT("expired"), TEXT("swordfish"), 2));
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_put(txn, keyspace, TEXT("prepared"), TEXT("yes")));
    OK(sdb_txn_prepare(txn, "p"));
    sdb_db *copy = open_clean_copy(db);
    sdb_keyspace *copied = kv_keyspace(copy, "k");

    ck_assert(!folder_has("ordfish", 7));
    OK(sdb_keyspace_settings(copied, &got));
    ck_assert(got.compression == wanted.compression && got.ttl_ms == wanted.ttl_ms &&
              got.engine == wanted.engine);
    ck_assert_uint_eq(expiry_of(copied, "expires"), expiry_of(keyspace, "expires"));
    ck_assert_uint_eq(expiry_of(copied, "stays"), 0);
    OK(sdb_prepared_commit(copy, "p"));
    kv_expect(copied, "prepared", "yes");
    OK(sdb_close(copy));
    OK(sdb_close(db));
}
END_TEST

enum source { OF_OWNER, OF_GUEST, OF_LAZY_READER, OF_SNAPSHOT, OF_ENCRYPTED, SOURCES };

START_TEST(every_kind_of_handle_is_only_read)
{
    static const uint8_t bytes[SDB_RAW_KEY_BYTES] = {1};
    sdb_encryption_key *key = NULL;

    if (_i == OF_ENCRYPTED) OK(sdb_encryption_key_from_bytes(bytes, sizeof bytes, &key));
    options.encryption_key = key;
    options.flags = SDB_OPEN_SHARED;
    sdb_db *owner = open_database(false), *source = owner;

    put_marker(kv_keyspace(owner, "k"), 1);
    OK(sdb_checkpoint(owner));
    kv_put_text(kv_keyspace(owner, "k"), "key", "new");
    if (_i == OF_GUEST) source = open_database(false);
    if (_i == OF_SNAPSHOT) {
        OK(sdb_snapshot_make(owner, "s"));
        kv_put_text(kv_keyspace(owner, "k"), "key", "later");
        OK(sdb_snapshot_open(owner, "s", &source));
    }
    if (_i == OF_LAZY_READER) {
        OK(sdb_close(owner));
        options.flags |= SDB_OPEN_LAZY;
        owner = source = open_database(false);
    }
    sdb_db *copy = open_clean_copy(source);

    ck_assert(!folder_has_marker(1) && folder_has("new", 3) == !key);
    ck_assert(_i != OF_LAZY_READER || sdb__share_is_lazy_reader(source));
    kv_expect(kv_keyspace(copy, "k"), "key", "new");
    OK(sdb_close(copy));
    if (source != owner) OK(sdb_close(source));
    OK(sdb_close(owner));
    sdb_encryption_key_free(key);
}
END_TEST

START_TEST(the_copy_can_be_rolled_forward)
{
    char archive[512];

    (void)snprintf(archive, sizeof archive, "%s", kv_in(&folder, "archive"));
    options.archive_folder = archive;
    const sdb_restore_options how = {.size = sizeof how, .archive_folder = archive};
    sdb_db *db = open_database(false);

    kv_put_text(kv_keyspace(db, "dropped"), "key", "gone");
    OK(sdb_keyspace_drop(kv_keyspace(db, "dropped")));
    kv_put_text(kv_keyspace(db, "k"), "early", "1");
    OK(sdb_close(open_clean_copy(db)));
    kv_put_text(kv_keyspace(db, "k"), "late", "2");
    kv_put_text(kv_keyspace(db, "new"), "late", "3");
    OK(sdb_close(db));
    OK(sdb_restore(target_path, kv_in(&target, "restored"), &how, NULL));
    OK(sdb_open(kv_in(&target, "restored"), NULL, &db));
    kv_expect(kv_keyspace(db, "k"), "early", "1");
    kv_expect(kv_keyspace(db, "k"), "late", "2");
    kv_expect(kv_keyspace(db, "new"), "late", "3");
    OK(sdb_close(db));
}
END_TEST

static void put_documents(sdb_keyspace *keyspace, unsigned marker)
{
    sdb_txn *txn = kv_begin(keyspace->db, SDB_TXN_WRITE);
    char key[16], value[1000] = "";

    for (unsigned i = 0; i < 400; i++) {
        for (unsigned at = 0; at + MARKER_SIZE < sizeof value; at += MARKER_SIZE)
            make_marker(at == 16 * MARKER_SIZE ? marker : marker * 1000 + at, value + at);
        (void)snprintf(key, sizeof key, "%06u", i);
        MUST(sdb_put(txn, keyspace, kv_slice(key), (sdb_slice){value, sizeof value}));
    }
    OK(sdb_txn_commit(txn));
}

START_TEST(a_dictionary_is_trained_on_what_is_left)
{
    const sdb_keyspace_options zstd = {.size = sizeof zstd, .compression = SDB_COMPRESSION_ZSTD};
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_db *db = open_database(false);
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_make(db, "k", &zstd, &keyspace));
    put_documents(keyspace, 1);
    OK(sdb_keyspace_train(keyspace, 4096, 0, NULL, NULL, NULL));
    put_documents(keyspace, 2);
    OK(sdb_backup(db, kv_in(&target, "pages"), NULL, NULL));
    read_folder(&target);
    ck_assert(folder_has_marker(1) && unlink(kv_in(&target, "pages")) == 0);
    sdb_db *copy = open_clean_copy(db);

    ck_assert(!folder_has_marker(1));
    OK(sdb_keyspace_stat(kv_keyspace(copy, "k"), &stats));
    ck_assert_uint_eq(stats.dictionaries, 1);
    OK(sdb_close(copy));
    OK(sdb_close(db));
}
END_TEST

enum { ENTRIES = 8000 };
enum filling {
    BY_PAGES, OF_LSM, WITH_EXPIRY, LSM_EXPIRY, WITH_STALE_KEYS, WHILE_WRITTEN, FILLINGS
};

static sdb_slice numbered_key(unsigned i, char key[static 64])
{
    char marker[MARKER_SIZE + 1];

    make_marker(i / 100 % 2, marker);
    return (sdb_slice){key, (size_t)snprintf(key, 64, "%03u%s%03u", i / 100, marker, i % 100)};
}

static sdb_keyspace *put_numbered(sdb_db *db, enum filling filling)
{
    const sdb_keyspace_options settings = {
        .size = sizeof settings, .engine = filling == OF_LSM || filling == LSM_EXPIRY,
        .ttl_ms = filling == WITH_EXPIRY || filling == LSM_EXPIRY ? 3600000 : 0};
    static const char value[9000];
    sdb_keyspace *keyspace;
    char key[64];

    OK(sdb_keyspace_make(db, "k", &settings, &keyspace));
    for (unsigned i = 0; i < ENTRIES; i++)
        MUST(sdb_put(NULL, keyspace, numbered_key(i, key),
                     (sdb_slice){value, i % 500 ? 400 : sizeof value}));
    for (unsigned i = 0; filling == WITH_STALE_KEYS && i < ENTRIES; i++)
        if (i / 100 % 2) MUST(sdb_del(NULL, keyspace, numbered_key(i, key)));
    return keyspace;
}

static int delete_last_key(void *keyspace, uint64_t done, uint64_t total)
{
    char key[64];

    (void)total;
    return done && sdb_del(NULL, keyspace, numbered_key(ENTRIES - 1, key)) < SDB_OK;
}

START_TEST(the_snapshot_is_copied_past_the_cache)
{
    uint64_t count;

    options.cache_bytes = UINT64_C(64) * MIB;
    sdb_db *db = open_database(false), *copy;

    (void)put_numbered(db, (enum filling)_i);
    OK(sdb_close(db));
    db = open_database(false);
    OK(sdb_backup_clean(db, target_path, _i == WHILE_WRITTEN ? delete_last_key : NULL,
                        kv_keyspace(db, "k")));
    ck_assert_uint_lt(kv_stats(db).cache_bytes, MIB);
    read_folder(&target);
    ck_assert(folder_has_marker(1) == (_i != WITH_STALE_KEYS));
    OK(sdb_open(target_path, &options, &copy));
    kv_check_sound(copy);
    sdb_txn *txn = kv_begin(copy, SDB_TXN_READ);

    OK(sdb_count(txn, kv_keyspace(copy, "k"), NULL, &count));
    ck_assert_uint_eq(count, _i == WITH_STALE_KEYS ? ENTRIES / 2 : ENTRIES);
    sdb_txn_abort(txn);
    for (unsigned i = 0; i < ENTRIES; i += 50) {
        char key[64];

        (void)numbered_key(i, key);
        if (_i == WITH_EXPIRY || _i == LSM_EXPIRY)
            ck_assert_uint_eq(expiry_of(kv_keyspace(copy, "k"), key),
                              expiry_of(kv_keyspace(db, "k"), key));
    }
    OK(sdb_close(copy));
    OK(sdb_close(db));
}
END_TEST

static int cancel_after(void *calls_left, uint64_t done, uint64_t total)
{
    ck_assert_uint_le(done, total);
    return (*(unsigned *)calls_left)-- == 0;
}

START_TEST(a_failure_leaves_no_file_and_replaces_none)
{
    sdb_db *db = open_database(false);
    sdb_status status = SDB_CANCELLED;

    put_documents(kv_keyspace(db, "k"), 1);
    for (unsigned calls = 0; status == SDB_CANCELLED; calls++) {
        ck_assert_int_ne(access(target_path, F_OK), 0);
        status = sdb_backup_clean(db, target_path, cancel_after, &(unsigned){calls});
    }
    OK(status);
    IS(sdb_backup_clean(db, target_path, NULL, NULL), SDB_EXISTS);
    ck_assert_int_eq(access(target_path, F_OK), 0);
    OK(sdb_close(db));
}
END_TEST

struct bad_sector {
    struct io *io;
    uint64_t offset;
    bool drops;
};

/* Leaves the copy with a tree to free and space to give back, on a disk with a bad sector. */
static sdb_status purge_on_bad_disk(void *context, struct unlogged_copy *copy)
{
    const struct bad_sector *bad = context;
    sdb_keyspace *keyspace = kv_keyspace(copy->to, "a");

    if (!bad->drops) OK(sdb_del_range(NULL, keyspace, NULL));
    OK(sdb_checkpoint(copy->to));
    sdb__cache_release(copy->to);
    sdb__sim_set_faults(bad->io, &(struct sim_faults){.unreadable = bad->offset});
    return bad->drops ? sdb_keyspace_drop(keyspace) : SDB_OK;
}

START_TEST(an_unreadable_copy_is_an_io_error_and_no_damage)
{
    struct bad_sector bad = {.io = kv_disk(1), .drops = _i};
    const struct clean_copy_options how = {.purge = purge_on_bad_disk, .purge_context = &bad};
    const sdb_options small = kv_options(4096);
    sdb_db *db = kv_open(bad.io, &small);
    unsigned failures = 0;
    char path[32];

    put_documents(kv_keyspace(db, "a"), 1);
    put_documents(kv_keyspace(db, "b"), 2);
    for (bad.offset = 8 * KIB + 100; bad.offset < MIB; bad.offset += (uint64_t)28 * KIB) {
        (void)snprintf(path, sizeof path, "/copy%u", (unsigned)bad.offset);
        const sdb_status status = sdb__clean_copy_to_file(db, path, &how);

        if (status != SDB_OK) IS(status, SDB_IO);
        failures += status != SDB_OK;
        sdb__sim_set_faults(bad.io, &(struct sim_faults){0});
    }
    ck_assert_uint_gt(failures, 0);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(bad.io);
}
END_TEST

/* A crash during the copy leaves no superblock, so nothing has to be synced before its end. */
static int expect_no_superblock(void *calls, uint64_t done, uint64_t total)
{
    FILE *file = fopen(target_path, "rb");

    (void)done;
    (void)total;
    ck_assert_ptr_nonnull(file);
    for (int i = 0, byte; i < 2 * SUPERBLOCK_SIZE && (byte = fgetc(file)) != EOF; i++)
        ck_assert_int_eq(byte, 0);
    ck_assert_int_eq(fclose(file), 0);
    ++*(unsigned *)calls;
    return 0;
}

START_TEST(a_copy_is_no_database_before_it_is_complete)
{
    sdb_db *db = open_database(false), *copy;
    unsigned calls = 0;

    put_documents(kv_keyspace(db, "k"), 1);
    OK(sdb_backup_clean(db, target_path, expect_no_superblock, &calls));
    ck_assert_uint_ge(calls, 2);
    OK(sdb_open(target_path, &options, &copy));
    kv_check_sound(copy);
    OK(sdb_close(copy));
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("clean copy");
    TCase *cases = tcase_create("clean copy");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, make_folders, remove_folders);
    tcase_add_loop_test(cases, settings_expiries_and_prepared_transactions_are_kept, 0, 2);
    tcase_add_loop_test(cases, every_kind_of_handle_is_only_read, 0, SOURCES);
    tcase_add_test(cases, the_copy_can_be_rolled_forward);
    tcase_add_test(cases, a_dictionary_is_trained_on_what_is_left);
    tcase_add_loop_test(cases, the_snapshot_is_copied_past_the_cache, 0, FILLINGS);
    tcase_add_test(cases, a_failure_leaves_no_file_and_replaces_none);
    tcase_add_loop_test(cases, an_unreadable_copy_is_an_io_error_and_no_damage, 0, 2);
    tcase_add_test(cases, a_copy_is_no_database_before_it_is_complete);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
