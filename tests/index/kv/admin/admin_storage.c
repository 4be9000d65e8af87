/* SPDX-License-Identifier: Apache-2.0 */
/* admin_storage.c: what appends and incremental backups write, and that it is enough. */
#include <sdb/backup.h>
#include <sdb/encryption.h>
#include <stdlib.h>

#include "engine/pager/pager_erase.h"
#include "engine/pager/pool.h"
#include "tests/index/kv/admin/admin_fixture.h"

enum { OPERAND = 200, LIST_BYTES = 300 * OPERAND };

static void append_part(sdb_keyspace *keyspace, char key, size_t from, size_t to, size_t step)
{
    uint8_t list[LIST_BYTES];

    kv_fill(list, sizeof list, (uint8_t)key);
    for (size_t at = from; at < to; at += step)
        MUST(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, (sdb_slice){&key, 1},
                       (sdb_slice){list + at, step}));
}

static void expect_list(sdb_txn *txn, sdb_keyspace *keyspace, char key, size_t size)
{
    uint8_t list[LIST_BYTES];
    sdb_slice value;

    kv_fill(list, sizeof list, (uint8_t)key);
    OK(sdb_get(txn, keyspace, (sdb_slice){&key, 1}, &value));
    ck_assert(value.size == size && memcmp(value.data, list, size) == 0);
}

START_TEST(appends_write_the_value_only_at_a_checkpoint)
{
    struct handles h;

    handles_open(&h, _i);
    sdb_keyspace *a = kv_make(h.db, "a", _i % 3 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    const uint64_t before = kv_stats(h.db).bytes_written;

    append_part(a, 'k', 0, LIST_BYTES, OPERAND);
    OK(sdb_checkpoint(h.db));
    ck_assert_uint_lt(kv_stats(h.db).bytes_written - before, (uint64_t)2 * MIB); /* of 9 MB */
    sdb_txn *txn = kv_begin(h.other, SDB_TXN_READ);

    expect_list(txn, kv_keyspace(h.other, "a"), 'k', LIST_BYTES);
    sdb_txn_abort(txn);
    handles_close(&h);
}
END_TEST

START_TEST(appends_survive_eviction_vacuum_and_power_loss)
{
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    const size_t step = LIST_BYTES / 6;

    for (size_t size = 0; size < LIST_BYTES; size += step) {
        sdb_keyspace *a = kv_keyspace(db, "a");
        sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

        for (const char *key = "abcde"; *key; key++) {
            append_part(a, *key, size, size + step, step / 2);
            if (size) expect_list(txn, a, *key, size);
        }
        sdb_txn_abort(txn);
        ck_assert_uint_le(db->pager->dirty_extents.bytes, options.cache_bytes / 8);
        if (size / step % 3 == 1) OK(sdb_vacuum(db, 0, NULL, NULL));
        if (size / step % 2 == 0 || _i) db = kv_lose_power(io, &options, db);
    }
    sdb_txn *last = kv_begin(db, SDB_TXN_READ);

    for (const char *key = "abcde"; *key; key++)
        expect_list(last, kv_keyspace(db, "a"), *key, LIST_BYTES);
    sdb_txn_abort(last);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

enum { LONG_LIST = 2 * MIB, EVENT = 72, EVENTS = 100 };

/* A database whose cache is smaller than its list. A copy of the list needs an allocation. */
struct long_list {
    struct kv_ledger ledger;
    sdb_allocator allocator;
    sdb_options options;
    struct io *io;
    sdb_db *db;
    sdb_keyspace *keyspace;
    uint8_t *bytes;
    size_t size;
};

static void long_list_append(struct long_list *l, sdb_txn *txn, unsigned count)
{
    for (; count; count--, l->size += EVENT)
        MUST(sdb_merge(txn, l->keyspace, SDB_MERGE_APPEND, TEXT("k"),
                       (sdb_slice){l->bytes + l->size, EVENT}));
}

static void long_list_expect(const struct long_list *l, sdb_txn *txn, size_t size)
{
    sdb_slice value;

    OK(sdb_get(txn, l->keyspace, TEXT("k"), &value));
    ck_assert(value.size == size && memcmp(value.data, l->bytes, size) == 0);
    sdb_txn_abort(txn);
}

static void long_list_open(struct long_list *l, bool is_lsm, const sdb_encryption_key *key)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;

    *l = (struct long_list){.options = kv_options(4096), .io = kv_disk(1), .size = LONG_LIST,
                            .bytes = malloc((size_t)2 * LONG_LIST)};
    l->allocator = kv_ledger_allocator(&l->ledger);
    l->options.allocator = &l->allocator;
    l->options.encryption_key = key;
    l->options.txn_memory_bytes = (uint64_t)32 * KIB;
    l->db = kv_open(l->io, &l->options);
    how.engine = is_lsm ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
    how.compression = SDB_COMPRESSION_LZ4;
    OK(sdb_keyspace_make(l->db, "a", &how, &l->keyspace));
    kv_fill(l->bytes, (size_t)2 * LONG_LIST, 2);
    OK(sdb_put(NULL, l->keyspace, TEXT("k"), (sdb_slice){l->bytes, l->size}));
    long_list_append(l, NULL, 1);
}

static void long_list_close(struct long_list *l)
{
    long_list_expect(l, kv_begin(l->db, SDB_TXN_READ), l->size);
    kv_check_sound(l->db);
    OK(sdb_close(l->db));
    ck_assert_int_eq(l->ledger.out, 0);
    sdb__io_free(l->io);
    free(l->bytes);
}

START_TEST(an_append_neither_reads_nor_copies_its_list)
{
    static const uint8_t secret[SDB_RAW_KEY_BYTES] = {1};
    sdb_encryption_key *key = NULL;
    struct long_list l;

    if (_i & ENCRYPTED) OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &key));
    long_list_open(&l, _i % 2, key);
    for (unsigned round = 0; round < 2; round++) {
        OK(sdb_checkpoint(l.db));
        const sdb_stats before = kv_stats(l.db);

        l.ledger.largest = 0;
        long_list_append(&l, NULL, EVENTS / 2);
        const size_t old_size = l.size;
        sdb_txn *old = kv_begin(l.db, SDB_TXN_READ), *txn = kv_begin(l.db, SDB_TXN_WRITE);

        long_list_append(&l, txn, round ? 6 * EVENTS : EVENTS); /* the second one spills */
        OK(sdb_txn_commit(txn));
        long_list_append(&l, NULL, EVENTS / 2);
        ck_assert_uint_lt(l.ledger.largest, LONG_LIST / 2);
        ck_assert_uint_lt(kv_stats(l.db).bytes_read - before.bytes_read, LONG_LIST / 4);
        OK(sdb_checkpoint(l.db)); /* it writes the list, but not the snapshot's version */
        ck_assert_uint_lt(kv_stats(l.db).bytes_written - before.bytes_written,
                          (uint64_t)2 * LONG_LIST);
        long_list_expect(&l, old, old_size);
    }
    long_list_append(&l, NULL, EVENTS);
    const uint64_t read_before = kv_stats(l.db).bytes_read; /* the disk counts across handles */

    l.db = kv_lose_power(l.io, &l.options, l.db);
    l.keyspace = kv_keyspace(l.db, "a");
    ck_assert_uint_eq(kv_stats(l.db).recovered_commits, EVENTS);
    ck_assert_uint_lt(kv_stats(l.db).bytes_read - read_before, (uint64_t)3 * LONG_LIST);
    long_list_close(&l);
    sdb_encryption_key_free(key);
}
END_TEST

START_TEST(secure_delete_overwrites_the_blocks_of_an_unwritten_version)
{
    struct long_list l;

    long_list_open(&l, false, NULL);
    sdb__pager_set_erasing(l.db->pager, true);
    const uint64_t before = kv_stats(l.db).bytes_written;
    sdb_txn *old = kv_begin(l.db, SDB_TXN_READ);

    long_list_append(&l, NULL, 1);
    OK(sdb_checkpoint(l.db));
    ck_assert_uint_gt(kv_stats(l.db).bytes_written - before, (uint64_t)2 * LONG_LIST);
    long_list_expect(&l, old, l.size - EVENT);
    long_list_close(&l);
}
END_TEST

START_TEST(a_failed_append_leaves_its_list_as_it_was)
{
    sdb_status status = SDB_NOMEM;
    struct long_list l;
    sdb_txn *txn;

    long_list_open(&l, false, NULL);
    txn = kv_begin(l.db, SDB_TXN_WRITE);
    OK(sdb_merge(txn, l.keyspace, SDB_MERGE_APPEND, TEXT("k"), TEXT("lost")));
    OK(sdb_merge(txn, l.keyspace, SDB_MERGE_UNION, TEXT("k"), TEXT("")));
    SAYS(sdb_txn_commit(txn), SDB_INVALID, "not a set");
    l.ledger.once = true;
    for (long left = 0; status != SDB_OK; left++) {
        l.ledger.left = left;
        status = sdb_merge(NULL, l.keyspace, SDB_MERGE_APPEND, TEXT("k"),
                           (sdb_slice){l.bytes + l.size, KIB});
        l.ledger.left = -1;
        if (status != SDB_OK) IS(status, SDB_NOMEM);
    }
    l.size += KIB;
    txn = kv_begin(l.db, SDB_TXN_WRITE);
    long_list_append(&l, txn, 2);
    OK(sdb_merge(txn, l.keyspace, SDB_MERGE_MAX, TEXT("k"), TEXT("")));
    long_list_append(&l, txn, 2);
    OK(sdb_txn_commit(txn));
    long_list_close(&l);
}
END_TEST

START_TEST(merges_into_large_values_bring_a_checkpoint_forward)
{
    enum { SIZE = 256 * KIB, MERGES = 80 };
    static const uint8_t value[SIZE] = {1};
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);

    options.checkpoint_bytes = (uint64_t)512 * KIB; /* as much as 16 of these merges */
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *a = kv_keyspace(db, "a");

    OK(sdb_put(NULL, a, TEXT("k"), (sdb_slice){value, SIZE}));
    OK(sdb_checkpoint(db));
    const uint64_t before = kv_stats(db).checkpoints;

    for (unsigned i = 0; i < MERGES; i++)
        MUST(sdb_merge(NULL, a, _i ? SDB_MERGE_APPEND : SDB_MERGE_MAX, TEXT("k"), TEXT("\0")));
    ck_assert_uint_eq(kv_stats(db).checkpoints - before, _i ? 0 : MERGES / 17);
    db = kv_lose_power(io, &options, db);
    ck_assert_uint_eq(kv_stats(db).recovered_commits, _i ? MERGES : MERGES % 17);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

static sdb_backup_result back_up(sdb_db *db, const char *path)
{
    sdb_backup_result result = {.size = sizeof result};

    OK(sdb_backup_incremental(db, path, NULL, NULL, &result));
    return result;
}

static int cancel(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    return done == total;
}

START_TEST(a_backup_copies_only_what_has_changed)
{
    struct handles h;
    char path[300];
    sdb_db *copy;

    handles_open(&h, _i);
    (void)snprintf(path, sizeof path, "%s", kv_in(&h.folder, "backup"));
    put_numbered(NULL, kv_keyspace(h.db, "large"), 30, 20000);
    put_numbered(NULL, kv_make(h.db, "small", SDB_ENGINE_LSM), 300, 1000);
    OK(sdb_snapshot_make(h.db, "named"));
    const uint64_t all_bytes = back_up(h.db, path).copied_bytes;

    ck_assert_uint_eq(back_up(h.other, path).reused_bytes, all_bytes);
    put_numbered(NULL, kv_keyspace(h.other, "later"), 2, 9000);
    IS(sdb_backup_incremental(h.db, path, cancel, NULL, NULL), SDB_CANCELLED);
    const sdb_backup_result result = back_up(h.db, path);

    ck_assert(result.copied_bytes > 18000 && result.copied_bytes < all_bytes / 10);
    ck_assert_uint_eq(result.commit, kv_stats(h.db).commit_sequence);
    OK(sdb_restore(path, kv_in(&h.folder, "restored"),
                   &(sdb_restore_options){.size = sizeof(sdb_restore_options),
                                          .encryption_key = h.key}, NULL));
    OK(sdb_open(path, &h.options, &copy));
    expect_numbered(copy, "large", 30, 20000);
    expect_numbered(copy, "small", 300, 1000);
    expect_numbered(copy, "later", 2, 9000);
    kv_put_text(kv_keyspace(copy, "later"), "only", "here");
    OK(sdb_close(copy));
    SAYS(sdb_backup_incremental(h.db, path, NULL, NULL, NULL), SDB_INVALID, "changed");
    SAYS(sdb_backup_incremental(h.db, kv_in(&h.folder, "restored"), NULL, NULL, NULL), SDB_INVALID,
         "not a backup, or has been changed");
    SAYS(sdb_backup_incremental(h.db, sdb_path(h.db), NULL, NULL, NULL), SDB_INVALID, "its own");
    handles_close(&h);
}
END_TEST

START_TEST(an_interrupted_update_leaves_the_old_backup_or_the_new_one)
{
    const sdb_options options = kv_options(4096);
    sdb_status status = SDB_IO;

    for (uint64_t step = 1; status != SDB_OK; step++) {
        struct io *io = kv_disk(step);
        sdb_db *db = kv_open(io, &options);

        put_numbered(NULL, kv_keyspace(db, "a"), 4, 3000);
        OK(sdb_backup(db, "backup", NULL, NULL));
        put_numbered(NULL, kv_keyspace(db, "a"), 4, 2500);
        const uint64_t old_commit = back_up(db, "backup").commit;

        put_numbered(NULL, kv_keyspace(db, "a"), 4, 2000);
        OK(sdb_checkpoint(db));
        sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
        status = sdb_backup_incremental(db, "backup", NULL, NULL, NULL);
        (void)sdb_close(db);
        OK(sdb__sim_restart(io, step));
        OK(sdb__db_open(io, "backup", &options, &db));
        const bool is_old = status != SDB_OK && kv_stats(db).commit_sequence == old_commit;

        expect_numbered(db, "a", 4, is_old ? 2500 : 2000);
        kv_check_sound(db);
        OK(sdb_close(db));
        sdb__io_free(io);
    }
}
END_TEST

START_TEST(an_update_refuses_damage_and_a_backup_that_is_open_or_newer)
{
    sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options), *old;
    sdb_keyspace *a = kv_keyspace(db, "a");

    (void)back_up(db, "old");
    kv_put_text(a, "k", "v");
    (void)back_up(db, "new");
    options.flags |= SDB_OPEN_READONLY;
    OK(sdb__db_open(io, "old", &options, &old));
    IS(sdb_backup_incremental(db, "old", NULL, NULL, NULL), SDB_BUSY);
    SAYS(sdb_backup_incremental(old, "new", NULL, NULL, NULL), SDB_INVALID, "lacks");
    OK(sdb_close(old));
    OK(sdb__sim_flip(io, KV_PATH, place_offset(sdb__pool_entry(db->pager, a->tree.root).place), 0));
    IS(sdb_backup_incremental(db, "old", NULL, NULL, NULL), SDB_CORRUPT);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

void add_storage_cases(TCase *cases)
{
    tcase_add_loop_test(cases, appends_write_the_value_only_at_a_checkpoint, 0, MODES);
    tcase_add_loop_test(cases, appends_survive_eviction_vacuum_and_power_loss, 0, 2);
    tcase_add_loop_test(cases, an_append_neither_reads_nor_copies_its_list, 0, MODES);
    tcase_add_test(cases, secure_delete_overwrites_the_blocks_of_an_unwritten_version);
    tcase_add_test(cases, a_failed_append_leaves_its_list_as_it_was);
    tcase_add_loop_test(cases, merges_into_large_values_bring_a_checkpoint_forward, 0, 2);
    tcase_add_loop_test(cases, a_backup_copies_only_what_has_changed, 0, MODES);
    tcase_add_test(cases, an_interrupted_update_leaves_the_old_backup_or_the_new_one);
    tcase_add_test(cases, an_update_refuses_damage_and_a_backup_that_is_open_or_newer);
}
