/* SPDX-License-Identifier: Apache-2.0 */
/* test_erasure.c: secure delete in the key-value store, judged by the bytes of its files. */
#include <sdb/encryption.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/io/backend.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/sharing.h"
#include "tests/index/kv/admin/erasure_fixture.h"

/* ---- random trees ------------------------------------------------------------------------- */

enum { GROUPS = 48, FAMILY = 6, KEY_BYTES_MAX = 1024, VALUE_BYTES_MAX = 3000 };

/*
 * The keys of a group are the marker of its family, padding, its own marker and a number. Both
 * markers thus end up in separators, in the prefixes of nodes, and with long padding in layers.
 */
struct group {
    unsigned marker, count; /* marker 0: it has none yet */
    size_t padding, value_size;
};

struct forest {
    uint64_t random;
    sdb_keyspace *keyspace;
    struct group groups[GROUPS];
    unsigned last_marker;
};

static sdb_slice group_key(const struct forest *f, unsigned g, unsigned i, char *room)
{
    const struct group *group = &f->groups[g];
    char *own = room + MARKER_SIZE + group->padding;

    make_marker(1000000 + g / FAMILY, room);
    memset(room + MARKER_SIZE, '-', group->padding);
    make_marker(group->marker, own);
    put_u32((uint8_t *)own + MARKER_SIZE, htobe32(i));
    return (sdb_slice){room, (size_t)(own - room) + MARKER_SIZE + 4};
}

static void fill_group(struct forest *f, sdb_txn *txn, unsigned g)
{
    static const size_t paddings[] = {0, 0, 100, 218, 230, 250, 700};
    static const size_t value_sizes[] = {0, 16, 16, 200, VALUE_BYTES_MAX};
    struct group *group = &f->groups[g];
    char key[KEY_BYTES_MAX], value[VALUE_BYTES_MAX] = {0};

    *group = (struct group){++f->last_marker, 0, paddings[random_next(&f->random) % 7],
                            value_sizes[random_next(&f->random) % 5]};
    group->count = 1 + (unsigned)(random_next(&f->random) % (group->value_size > 200 ? 8 : 900));
    make_marker(group->marker, value);
    for (unsigned i = 0; i < group->count; i++)
        MUST(sdb_put(txn, f->keyspace, group_key(f, g, i, key),
                     (sdb_slice){value, group->value_size}));
}

static void delete_group(struct forest *f, sdb_txn *txn, unsigned g)
{
    const uint64_t how = random_next(&f->random) % 3;
    struct group *group = &f->groups[g];
    char key[KEY_BYTES_MAX];

    if (how == 0) {
        const sdb_slice prefix = {key, group_key(f, g, 0, key).size - 4};

        MUST(sdb_del_range(txn, f->keyspace, &(sdb_range){.prefix = prefix}));
    }
    for (unsigned i = 0; how > 0 && i < group->count; i++)
        MUST(sdb_del(txn, f->keyspace, group_key(f, g, how == 1 ? i : group->count - 1 - i, key)));
    group->count = 0;
}

static void change_groups(struct forest *f, sdb_db *db)
{
    for (unsigned g = 0; g < GROUPS; g++) {
        if (random_next(&f->random) % 2) continue;
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        (f->groups[g].count ? delete_group : fill_group)(f, txn, g);
        MUST(sdb_txn_commit(txn));
    }
}

static void expect_groups(const struct forest *f, sdb_db *db)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t expected = 0, count = 0;
    char key[KEY_BYTES_MAX];
    sdb_cursor *cursor;
    sdb_slice value;

    for (unsigned g = 0; g < GROUPS; g++)
        for (unsigned i = 0; i < f->groups[g].count; i++, expected++) {
            MUST(sdb_get(txn, f->keyspace, group_key(f, g, i, key), &value));
            ck_assert_uint_eq(value.size, f->groups[g].value_size);
        }
    OK(sdb_cursor_open(txn, f->keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &value, NULL) == SDB_OK) count++;
    ck_assert_uint_eq(count, expected);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static unsigned count_deleted_markers(const struct forest *f)
{
    unsigned found = 0;

    read_folder(&folder);
    for (unsigned marker = 1; marker <= f->last_marker; marker++) {
        bool is_live = false;

        for (unsigned g = 0; g < GROUPS; g++)
            is_live |= f->groups[g].marker == marker && f->groups[g].count;
        found += !is_live && folder_has_marker(marker);
    }
    return found;
}

/* The first rounds run with the setting off, so that the first erasure is a full pass. */
START_TEST(deleted_keys_leave_no_trace_in_random_trees)
{
    struct forest f = {.random = suite_seed("erasure", 1) * 64 + (unsigned)_i};
    sdb_db *db = open_database(false);

    f.keyspace = kv_make(db, "k", _i % 2 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    for (unsigned round = 0; round < 3; round++) change_groups(&f, db);
    OK(sdb_checkpoint(db));
    ck_assert_uint_gt(count_deleted_markers(&f), 0);
    OK(sdb__erasure_acquire(db));
    for (unsigned round = 0; round < suite_count(3, 12); round++) {
        change_groups(&f, db);
        OK(sdb_checkpoint(db));
        ck_assert_uint_eq(count_deleted_markers(&f), 0);
        kv_check_sound(db);
        expect_groups(&f, db);
    }
    OK(sdb_close(db));
}
END_TEST

/* ---- readers, crashes and other handles --------------------------------------------------- */

START_TEST(a_transaction_keeps_what_it_reads)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    char value[VALUE_BYTES_MAX];
    sdb_txn *txn;

    memset(value, '-', sizeof value);
    make_marker(1, value + sizeof value - MARKER_SIZE - 1);
    kv_put_text(keyspace, "key", value);
    txn = kv_begin(db, SDB_TXN_READ);
    put_marker(keyspace, 2);
    expect_delay(db, "an open transaction");
    kv_expect_in(txn, keyspace, "key", value);
    sdb_txn_abort(txn);
    expect_erasure(db, 1);
    OK(sdb_close(db));
}
END_TEST

static struct {
    sdb_db *db;
    sdb_txn *reader;
    const void *notes; /* which an erasure frees before it waits for older readers */
} relay;

/* A newer reader replaces the old one, and the old values of both are spilled together. */
static void *relay_readers(void *context, void *memory, size_t size)
{
    (void)context;
    if (size) return realloc(memory, size);
    if (memory && memory == relay.notes) {
        sdb_txn *old = relay.reader;

        relay.notes = NULL;
        relay.reader = kv_begin(relay.db, SDB_TXN_READ);
        put_marker(kv_keyspace(relay.db, "k"), 2);
        (void)pthread_mutex_lock(&relay.db->commit_lock);
        OK(sdb__versions_spill(relay.db));
        (void)pthread_mutex_unlock(&relay.db->commit_lock);
        sdb_txn_abort(old);
    }
    free(memory);
    return NULL;
}

START_TEST(a_deleted_value_that_is_spilled_with_newer_ones_is_reported)
{
    static const sdb_allocator allocator = {relay_readers, NULL};

    options.allocator = &allocator;
    relay.db = open_database(true);
    put_marker(kv_keyspace(relay.db, "k"), 1);
    relay.reader = kv_begin(relay.db, SDB_TXN_READ);
    OK(sdb_del(NULL, kv_keyspace(relay.db, "k"), TEXT("key")));
    relay.notes = relay.db->erasure.notes.data;
    expect_delay(relay.db, "an open transaction");
    ck_assert_ptr_null(relay.notes);
    sdb_txn_abort(relay.reader);
    expect_erasure(relay.db, 1);
    OK(sdb_close(relay.db));
}
END_TEST

START_TEST(a_named_snapshot_keeps_its_data_across_opens)
{
    sdb_db *db = open_database(true);

    put_marker(kv_keyspace(db, "k"), 1);
    OK(sdb_snapshot_make(db, "s"));
    put_marker(kv_keyspace(db, "k"), 2);
    expect_delay(db, "a named snapshot");
    OK(sdb_close(db));
    db = open_database(false);
    OK(sdb_checkpoint(db));
    kv_check_sound(db);
    OK(sdb_snapshot_drop(db, "s"));
    OK(sdb_close(db));
    ck_assert(!is_in_files(1));
}
END_TEST

START_TEST(a_change_stream_keeps_what_it_has_not_read)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_changes *keeping, *lagging;
    sdb_committed commit;

    OK(sdb_changes_open(db, 0, MIB, &keeping));
    OK(sdb_changes_open(db, 0, 0, &lagging));
    put_marker(keyspace, 1);
    put_marker(keyspace, 2);
    expect_delay(db, "a change stream");
    OK(sdb_changes_next(keeping, 0, &commit));
    sdb_changes_close(keeping);
    expect_erasure(db, 1);
    SAYS(sdb_changes_next(lagging, 0, &commit), SDB_NOTFOUND, "has been removed");
    sdb_changes_close(lagging);
    OK(sdb_close(db));
}
END_TEST

START_TEST(recycled_segments_are_erased)
{
    char value[1000];

    options.log_limit_bytes = UINT64_C(4) * MIB;
    sdb_db *db = open_database(_i);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    memset(value, '-', sizeof value);
    make_marker(1, value + sizeof value - MARKER_SIZE - 1);
    for (unsigned i = 0; i < 9000; i++) kv_put_text(keyspace, "key", value);
    put_marker(keyspace, 2);
    OK(sdb_checkpoint(db));
    ck_assert(is_in_files(1) == !_i);
    OK(sdb_close(db));
}
END_TEST

/* One operation of a checkpoint fails, each in turn. */
START_TEST(a_segment_whose_removal_failed_is_removed_later)
{
    static const char first_segment[] = KV_PATH "-wal/0000000000000001.log";
    static const uint8_t value[1000];
    const sdb_options simulated = kv_options(4096);
    unsigned left_behind = 0;

    for (uint64_t step = 1; step <= 12; step++) {
        struct io *io = kv_disk(1);
        sdb_db *db = kv_open(io, &simulated);
        sdb_keyspace *keyspace = kv_keyspace(db, "k");
        struct io_file *file = NULL;

        for (unsigned i = 0; i < 400; i++)
            MUST(sdb_put(NULL, keyspace, TEXT("key"), (sdb_slice){value, sizeof value}));
        sdb__sim_set_faults(io, &(struct sim_faults){.fail_at = step});
        const bool has_failed = sdb_checkpoint(db) != SDB_OK;

        sdb__sim_set_faults(io, &(struct sim_faults){0});
        left_behind += has_failed && strstr(sdb_errmsg(), first_segment) != NULL;
        if (sdb_put(NULL, keyspace, TEXT("key"), TEXT("v")) == SDB_OK) {
            OK(sdb_checkpoint(db));
            IS(sdb__io_open(io, first_segment, 0, &file), SDB_NOTFOUND);
        }
        (void)sdb_close(db);
        sdb__io_free(io);
    }
    ck_assert_uint_gt(left_behind, 0);
}
END_TEST

/* In runs 2 and 3, a concurrent commit stops the checkpoint from writing the second superblock. */
START_TEST(either_superblock_opens_the_erased_file)
{
    static const char zeros[SUPERBLOCK_SIZE];
    sdb_db *db = open_database(true), *copy;
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    struct kv_folder crashed;
    FILE *file;

    kv_put_text(keyspace, "key", "old");
    OK(sdb_checkpoint(db));
    kv_put_text(keyspace, "key", "new");
    if (_i / 2) db->last_user_commit++; /* as if one came after the cut */
    OK(sdb_checkpoint(db));
    kv_folder_make(&crashed);
    copy_folder(&folder, &crashed);
    file = fopen(kv_in(&crashed, KV_PATH), "r+b");
    ck_assert(file && fseek(file, (long)(_i % 2) * SUPERBLOCK_SIZE, SEEK_SET) == 0);
    ck_assert(fwrite(zeros, sizeof zeros, 1, file) == 1 && fclose(file) == 0);
    OK(sdb_open(kv_in(&crashed, KV_PATH), &options, &copy));
    kv_expect(kv_keyspace(copy, "k"), "key", "new");
    OK(sdb_close(copy));
    kv_folder_remove(&crashed);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_guest_has_every_owner_erase)
{
    options.flags = SDB_OPEN_SHARED;
    sdb_db *owner = open_database(false), *other = open_database(false);
    sdb_db *guest = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k");
    sdb_txn *txn;

    put_marker(keyspace, 1);
    txn = kv_begin(other, SDB_TXN_READ);
    put_marker(keyspace, 2);
    expect_delay(guest, "an open transaction"); /* the value is in an undo file */
    sdb_txn_abort(txn);
    while (sdb__share_has_snapshot_before(owner, sdb__snapshot_visible(owner)) ||
           sdb__snapshot_oldest(owner) < sdb__snapshot_visible(owner))
        sdb__clock_sleep_ns(SDB_MS_NS); /* the guest does not wait for the owner to end it */
    expect_erasure(guest, 1);
    put_marker(keyspace, 3);
    expect_erasure(owner, 2);
    OK(sdb_close(owner));
    put_marker(kv_keyspace(other, "other"), 5); /* it takes over */
    put_marker(keyspace, 4);
    expect_erasure(other, 3);
    OK(sdb_del(NULL, keyspace, TEXT("key")));
    OK(sdb_close(guest));
    ck_assert(!is_in_files(4));
    OK(sdb_close(other));
}
END_TEST

START_TEST(a_deletion_may_outlive_the_handle_of_its_keyspace)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace;

    OK(sdb__keyspace_open_held(db, "sql/t", 0, &keyspace));
    put_marker(keyspace, 1);
    OK(sdb_checkpoint(db));
    OK(sdb_del(NULL, keyspace, (sdb_slice){"key", 3}));
    OK(sdb_keyspace_drop(keyspace));
    sdb__keyspace_release(keyspace);
    OK(sdb__keyspaces_tidy(db));
    sdb__keyspaces_retire(db, true);
    ck_assert_uint_eq(db->keyspace_count + db->retired.handle_count, 0);
    OK(sdb_checkpoint(db));
    ck_assert(!is_in_files(1));
    OK(sdb_close(db));
}
END_TEST

static sdb_db *failing_db;

/* A checkpoint asks for the file's size after it has released its lock. */
static sdb_status fail_handle_at_size(struct io_file *file, uint64_t *out_bytes)
{
    if (pthread_mutex_trylock(&failing_db->checkpoint_lock) == 0) {
        IS(sdb__db_kill(failing_db, SDB_IO), SDB_IO);
        (void)pthread_mutex_unlock(&failing_db->checkpoint_lock);
    }
    return sdb__posix_size(file, out_bytes);
}

START_TEST(a_handle_that_fails_after_the_checkpoint_erases_nothing)
{
    sdb_db *db = failing_db = open_database(true);
    const struct io_backend *original = db->io->backend;
    struct io_backend backend = *original;

    put_marker(kv_keyspace(db, "k"), 1);
    OK(sdb_checkpoint(db));
    const uint64_t syncs = db->io->counters[COUNT_SYNCS];

    backend.size = fail_handle_at_size;
    db->io->backend = &backend;
    IS(sdb_checkpoint(db), SDB_IO);
    db->io->backend = original;
    ck_assert_uint_eq(db->io->counters[COUNT_SYNCS], syncs);
    IS(sdb_close(db), SDB_IO);
}
END_TEST

START_TEST(the_work_ends_after_the_last_user)
{
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    put_marker(keyspace, 1);
    put_marker(keyspace, 2);
    sdb__erasure_release(db);
    expect_erasure(db, 1);
    put_marker(keyspace, 3);
    put_marker(keyspace, 4);
    OK(sdb_checkpoint(db));
    ck_assert(!sdb__erasure_is_on(db));
    ck_assert(is_in_files(3));
    OK(sdb_close(db));
}
END_TEST

START_TEST(an_erased_file_needs_no_second_full_pass)
{
    sdb_db *db = open_database(true);

    put_marker(kv_keyspace(db, "k"), 1);
    OK(sdb_close(db));
    db = open_database(true);
    ck_assert(!db->erasure.needs_full_pass);
    OK(sdb_close(db));
    db = open_database(false);
    ck_assert(!sdb__erasure_is_on(db));
    put_marker(kv_keyspace(db, "k"), 2);
    OK(sdb_close(db));
    db = open_database(true);
    ck_assert(db->erasure.needs_full_pass);
    expect_erasure(db, 1);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_full_pass_keeps_encrypted_large_values)
{
    static const uint8_t bytes[SDB_RAW_KEY_BYTES] = {1};
    char value[VALUE_BYTES_MAX] = {0};
    sdb_encryption_key *key;

    OK(sdb_encryption_key_from_bytes(bytes, sizeof bytes, &key));
    options.encryption_key = key;
    sdb_db *db = open_database(false);

    memset(value, '-', sizeof value - 1);
    kv_put_text(kv_keyspace(db, "k"), "key", value);
    OK(sdb__erasure_acquire(db));
    OK(sdb_close(db));
    db = open_database(false);
    kv_expect(kv_keyspace(db, "k"), "key", value);
    OK(sdb_close(db));
    sdb_encryption_key_free(key);
}
END_TEST

START_TEST(what_keeps_deleted_data_is_refused)
{
    sdb_keyspace_options zstd = {.size = sizeof zstd, .compression = SDB_COMPRESSION_ZSTD};
    sdb_db *db = open_database(true);
    sdb_keyspace *keyspace;

    OK(sdb_keyspace_make(db, "k", &zstd, &keyspace));
    SAYS(sdb_keyspace_train(keyspace, 0, 0, NULL, NULL, NULL), SDB_INVALID, "secure_delete is on");
    OK(sdb_close(db));
    options.archive_folder = kv_in(&folder, "archive");
    db = open_database(false);
    SAYS(sdb__erasure_acquire(db), SDB_INVALID, "archives its log");
    ck_assert(!sdb__erasure_is_on(db));
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_guest_commits_nothing_that_a_new_owner_cannot_erase)
{
    options.flags = SDB_OPEN_SHARED;
    sdb_db *first = open_database(false), *guest = open_database(true);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k");

    put_marker(keyspace, 1);
    OK(sdb_close(first));
    options.archive_folder = kv_in(&folder, "archive");
    sdb_db *archiver = open_database(false);

    expect_delay(guest, "an archive");
    SAYS(sdb_del(NULL, keyspace, TEXT("key")), SDB_INVALID, "archives its log");
    sdb__erasure_release(guest);
    put_marker(keyspace, 2);
    OK(sdb_close(guest));
    OK(sdb_close(archiver));
}
END_TEST

/* Runs in a child. It deletes marker 1 after round 0, and then waits to be killed. */
static void own_file(int round, int ready, int go)
{
    sdb_db *db = open_database(round < 3);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    char byte = 0;

    put_marker(keyspace, 1);
    OK(sdb_checkpoint(db));
    ck_assert(write(ready, &byte, 1) == 1 && read(go, &byte, 1) == 1);
    if (round == 3) (void)open_database(true);
    if (round > 0) OK(sdb_del(NULL, keyspace, TEXT("key")));
    ck_assert(write(ready, &byte, 1) == 1);
    for (;;) (void)pause();
}

/*
 * Round 0: the guest deletes. 1: the owner does. 2: the guest does not have the setting either.
 * 3: it has joined before anyone had it, and so erases when it closes.
 */
START_TEST(an_idle_guest_completes_the_erasure_of_a_killed_owner)
{
    int ready[2], go[2], status;
    char byte;

    options.flags = SDB_OPEN_SHARED | SDB_OPEN_NO_THREADS; /* so that the owner cannot erase */
    ck_assert(pipe(ready) == 0 && pipe(go) == 0);
    const pid_t owner = fork();

    if (owner == 0) own_file(_i, ready[1], go[0]);
    ck_assert(close(ready[1]) == 0 && read(ready[0], &byte, 1) == 1);
    options.flags = SDB_OPEN_SHARED;
    sdb_db *guest = open_database(_i < 2);

    if (_i == 0) OK(sdb_del(NULL, kv_keyspace(guest, "k"), TEXT("key")));
    ck_assert(write(go[1], &byte, 1) == 1 && read(ready[0], &byte, 1) == 1);
    ck_assert(kill(owner, SIGKILL) == 0 && waitpid(owner, &status, 0) == owner);
    while (_i < 3 && is_in_files(1)) sdb__clock_sleep_ns(100 * SDB_MS_NS);
    if (_i < 3) kv_check_sound(guest);
    OK(sdb_close(guest));
    ck_assert(!is_in_files(1));
    ck_assert(close(ready[0]) == 0 && close(go[0]) == 0 && close(go[1]) == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("erasure");
    TCase *cases = tcase_create("erasure");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_loop_test(cases, deleted_keys_leave_no_trace_in_random_trees, 0,
                        (int)suite_count(2, 32));
    tcase_add_test(cases, a_transaction_keeps_what_it_reads);
    tcase_add_test(cases, a_deleted_value_that_is_spilled_with_newer_ones_is_reported);
    tcase_add_test(cases, a_named_snapshot_keeps_its_data_across_opens);
    tcase_add_test(cases, a_change_stream_keeps_what_it_has_not_read);
    tcase_add_test(cases, a_segment_whose_removal_failed_is_removed_later);
    tcase_add_loop_test(cases, recycled_segments_are_erased, 0, 2);
    tcase_add_loop_test(cases, either_superblock_opens_the_erased_file, 0, 4);
    tcase_add_test(cases, a_guest_has_every_owner_erase);
    tcase_add_test(cases, a_deletion_may_outlive_the_handle_of_its_keyspace);
    tcase_add_test(cases, a_handle_that_fails_after_the_checkpoint_erases_nothing);
    tcase_add_test(cases, the_work_ends_after_the_last_user);
    tcase_add_test(cases, an_erased_file_needs_no_second_full_pass);
    tcase_add_test(cases, a_full_pass_keeps_encrypted_large_values);
    tcase_add_test(cases, what_keeps_deleted_data_is_refused);
    tcase_add_test(cases, a_guest_commits_nothing_that_a_new_owner_cannot_erase);
    suite_add_tcase(suite, cases);
    cases = tcase_create("killed_owner");
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_loop_test(cases, an_idle_guest_completes_the_erasure_of_a_killed_owner, 0, 4);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
