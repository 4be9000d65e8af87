/* SPDX-License-Identifier: Apache-2.0 */
/* test_step_down.c: an owner whose handle dies leaves the file to the other handles. */
#include <pthread.h>
#include <sdb/replication.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/io/backend.h"
#include "index/kv/share/file_locks.h"
#include "tests/safety/failure_states.h"

static sdb_db *create(void)
{
    sdb_db *db;

    disk_is_full = false;
    SYSTEM_OK(mkdir("disk", 0777));
    db = state_open(0);
    safety_put(db, "a", "1");
    return db;
}

static void fail_a_sync(sdb_db *db)
{
    syncs_to_fail = 1;
    IS(sdb_put(NULL, kv_keyspace(db, "k"), TEXT("b"), TEXT("2")), SDB_IO);
}

START_TEST(resigned_lease_is_revoked_when_its_last_section_ends)
{
    struct lease_state state = {.gate = UINT64_C(7) << LEASE_TAG_SHIFT};
    struct write_lease lease = {.state = &state, .tag = 7};

    sdb__write_lease_pin(&lease);
    ck_assert(!sdb__write_lease_revoke(&state));
    ck_assert(sdb__write_lease_enter(&lease));
    sdb__write_lease_resign(&lease);
    ck_assert(lease_is_revoked(&lease) && !sdb__write_lease_enter(&lease));
    ck_assert(state.gate != 0 && !sdb__write_lease_revoke(&state));
    sdb__write_lease_unpin(&lease);
    sdb__write_lease_pin(&lease);
    sdb__write_lease_leave(&lease);
    ck_assert_uint_eq(state.gate, 0);
}
END_TEST

START_TEST(dead_owner_gives_up_its_blocks_when_its_last_write_ends)
{
    sdb_db *owner = create();
    const struct lease_state *state = owner->io->lease.state;
    struct io_op write = {.file = owner->file, .kind = IO_WRITE, .offset = MIB, .size = KIB};

    ck_assert(sdb__write_lease_admits(&write) && sdb__write_lease_admits(&write));
    fail_a_sync(owner);
    ck_assert_uint_ge(state->limit, MIB + KIB);
    sdb__write_lease_end_op(&write);
    ck_assert_uint_eq(state->limit, 0);
    IS(sdb_close(owner), SDB_IO);
}
END_TEST

/* As if one thread had failed after another one had found the handle alive. */
START_TEST(deferred_recovery_is_not_stored_after_a_resignation)
{
    struct stat before, after;
    sdb_db *owner = create();

    safety_crash(owner);
    disk_is_full = true;
    owner = state_open(0);
    ck_assert(db_is_deferred(owner));
    disk_is_full = false;
    SYSTEM_OK(stat(STATE_PATH, &before));
    sdb__write_lease_resign(&owner->io->lease);
    IS(sdb__recover_store(owner), SDB_IO);
    SYSTEM_OK(stat(STATE_PATH, &after));
    ck_assert_int_eq(after.st_size, before.st_size);
    OK(sdb_close(owner));
    safety_expect(STATE_PATH, "a", "1");
}
END_TEST

/* The hold is that of a backup in another process, which reads the file's last checkpoint. */
START_TEST(hold_that_begins_during_a_deferred_recovery_is_respected)
{
    enum { SUPERBLOCKS = SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE };
    static uint8_t before[MIB], after[MIB];
    sdb_db *owner = create();
    struct stat about;

    OK(sdb_checkpoint(owner));
    safety_put(owner, "a", "2");
    safety_crash(owner);
    disk_is_full = true;
    owner = state_open(0);
    ck_assert(db_is_deferred(owner));
    disk_is_full = false;
    const int fd = open(STATE_PATH, O_RDONLY | O_CLOEXEC);

    SYSTEM_OK(fstat(fd, &about));
    const size_t size = (size_t)about.st_size - SUPERBLOCKS;

    ck_assert(size <= MIB && sdb__hold_widen(fd, (uint64_t)about.st_size));
    OK(sdb__recover_store(owner));
    ck_assert_int_eq(pread(fd, before, size, SUPERBLOCKS), (ssize_t)size);
    safety_put(owner, "a", "3");
    OK(sdb_checkpoint(owner));
    ck_assert_int_eq(pread(fd, after, size, SUPERBLOCKS), (ssize_t)size);
    ck_assert(memcmp(before, after, size) == 0);
    OK(sdb_close(owner));
    SYSTEM_OK(close(fd));
}
END_TEST

START_TEST(dead_owner_refuses_calls_and_names_the_failure)
{
    sdb_db *owner = create();
    sdb_keyspace *lsm = kv_make(owner, "lsm", SDB_ENGINE_LSM);
    sdb_txn *txn = kv_begin(owner, SDB_TXN_WRITE);
    sdb_load *load;

    OK(sdb_put(txn, lsm, TEXT("c"), TEXT("3")));
    fail_a_sync(owner);
    SAYS(sdb_txn_commit(txn), SDB_IO, "Input/output error");
    SAYS(sdb_load_begin(lsm, &load), SDB_IO, "Input/output error");
    SAYS(sdb_checkpoint(owner), SDB_IO, "Input/output error");
    IS(sdb_close(owner), SDB_IO);
    safety_expect(STATE_PATH, "a", "1");
}
END_TEST

START_TEST(guest_that_has_taken_over_outlives_a_failure_of_its_engine)
{
    sdb_db *owner = create(), *guest = state_open(0);

    OK(sdb_close(owner));
    for (unsigned i = 0; i < 3; i++) {
        safety_put(guest, "a", "2");
        fail_a_sync(guest);
        kv_expect(kv_keyspace(guest, "k"), "a", "2");
    }
    OK(sdb_close(guest));
}
END_TEST

START_TEST(open_bulk_load_does_not_delay_the_next_owner)
{
    sdb_db *owner = create(), *guest = state_open(0);
    sdb_load *load;

    OK(sdb_load_begin(kv_make(owner, "lsm", SDB_ENGINE_LSM), &load));
    OK(sdb_load_put(load, TEXT("c"), TEXT("3")));
    fail_a_sync(owner);
    safety_put(guest, "a", "2");
    IS(sdb_load_commit(load), SDB_IO);
    kv_expect(kv_keyspace(guest, "lsm"), "c", NULL);
    IS(sdb_close(owner), SDB_IO);
    OK(sdb_close(guest));
    safety_expect(STATE_PATH, "a", "2");
}
END_TEST

START_TEST(only_a_handle_with_an_archive_follows_an_owner_with_one)
{
    const sdb_options plain = state_options(0);
    sdb_options archiving = plain;
    sdb_db *owner, *next, *reader;

    OK(sdb_close(create()));
    archiving.archive_folder = "archive";
    OK(sdb_open(STATE_PATH, &archiving, &owner));
    safety_put(owner, "a", "2");
    fail_a_sync(owner);
    SAYS(sdb_open(STATE_PATH, &plain, &next), SDB_IO, "must still be archived");
    reader = state_open(SDB_OPEN_READONLY);
    kv_expect(kv_keyspace(reader, "k"), "a", "2");
    OK(sdb_close(reader));
    OK(sdb_open(STATE_PATH, &archiving, &next));
    reader = state_open(0);
    safety_put(reader, "a", "3");
    OK(sdb_close(reader));
    OK(sdb_close(next));
    IS(sdb_close(owner), SDB_IO);
}
END_TEST

/* That is also the state of an owner that has opened the file on a full disk. */
START_TEST(newcomer_passes_a_failed_owner_without_its_shared_memory_file)
{
    sdb_db *owner = create(), *reader, *next, *third;

    SYSTEM_OK(unlink(STATE_PATH "-sdbshm"));
    fail_a_sync(owner);
    reader = state_open(SDB_OPEN_READONLY);
    kv_expect(kv_keyspace(reader, "k"), "a", "1");
    next = state_open(0);
    safety_put(next, "a", "2");
    kv_expect(kv_keyspace(reader, "k"), "a", "2");
    OK(sdb_close(reader));
    third = state_open(0);
    kv_expect(kv_keyspace(third, "k"), "a", "2");
    OK(sdb_close(third));
    OK(sdb_close(next));
    IS(sdb_close(owner), SDB_IO);
}
END_TEST

START_TEST(owner_with_a_role_in_replication_steps_down)
{
    sdb_db *owner = create(), *reader = state_open(SDB_OPEN_READONLY), *next;
    const sdb_replication_options options = {.size = sizeof options};
    sdb_replication *replication;

    OK(sdb_replication_open(owner, &options, &replication));
    syncs_to_fail = 1;
    IS(sdb_checkpoint(owner), SDB_IO);
    kv_expect(kv_keyspace(reader, "k"), "a", "1");
    next = state_open(0);
    kv_expect(kv_keyspace(next, "k"), "a", "1");
    OK(sdb_close(next));
    OK(sdb_close(reader));
    sdb_replication_close(replication);
    IS(sdb_close(owner), SDB_IO);
}
END_TEST

/* The commit is logged, but changes more pages than the cache holds, and none can be written. */
START_TEST(full_disk_inside_a_large_commit_locks_nobody_out)
{
    enum { KEYS = 40000, STEP = 10 };
    static const uint8_t value[200];
    sdb_db *owner = create(), *guest = state_open(0);
    sdb_keyspace *keyspace = kv_keyspace(guest, "large");
    sdb_txn *txn = kv_begin(guest, SDB_TXN_BATCH);
    uint64_t count;
    uint8_t key[4];

    for (uint32_t i = 0; i < KEYS; i++)
        MUST(sdb_put(txn, keyspace, state_key(i, key), (sdb_slice){value, sizeof value}));
    OK(sdb_txn_commit(txn));
    OK(sdb_checkpoint(owner));
    txn = kv_begin(guest, SDB_TXN_BATCH);
    for (uint32_t i = 0; i < KEYS; i += STEP) MUST(sdb_del(txn, keyspace, state_key(i, key)));
    disk_is_full = true;
    SAYS(sdb_txn_commit(txn), SDB_IO, "may or may not have been made");
    txn = kv_begin(guest, SDB_TXN_READ);
    OK(sdb_count(txn, keyspace, NULL, &count));
    ck_assert_uint_eq(count, KEYS - KEYS / STEP);
    sdb_txn_abort(txn);
    IS(sdb_put(NULL, keyspace, TEXT("a"), TEXT("1")), SDB_FULL);
    disk_is_full = false;
    safety_put(guest, "a", "2");
    OK(sdb_close(guest));
    IS(sdb_close(owner), SDB_FULL);
    safety_expect(STATE_PATH, "a", "2");
}
END_TEST

struct adder {
    pthread_t thread;
    sdb_keyspace *keyspace;
    int64_t acknowledged, in_doubt;
};

static void *add(void *context)
{
    struct adder *adder = context;
    const int64_t one = 1;

    for (unsigned i = 1; i <= 200; i++) {
        sdb_status status;

        if (i % 40 == 0) syncs_to_fail = 1;
        status = sdb_merge(NULL, adder->keyspace, SDB_MERGE_ADD, TEXT("sum"),
                           (sdb_slice){&one, sizeof one});
        adder->acknowledged += status == SDB_OK;
        adder->in_doubt += status == SDB_IO;
    }
    return NULL;
}

START_TEST(no_commit_is_lost_or_repeated_while_syncs_fail)
{
    enum { GUESTS = 2, ADDERS = 4 };
    sdb_db *owner = create(), *guests[GUESTS];
    struct adder adders[ADDERS] = {0};
    int64_t acknowledged = 0, in_doubt = 0, sum;
    size_t size;

    for (unsigned i = 0; i < GUESTS; i++) guests[i] = state_open(0);
    for (unsigned i = 0; i < ADDERS; i++) adders[i].keyspace = kv_keyspace(guests[i % GUESTS], "k");
    for (unsigned i = 0; i < ADDERS; i++)
        SYSTEM_OK(pthread_create(&adders[i].thread, NULL, add, &adders[i]));
    for (unsigned i = 0; i < ADDERS; i++) {
        SYSTEM_OK(pthread_join(adders[i].thread, NULL));
        acknowledged += adders[i].acknowledged;
        in_doubt += adders[i].in_doubt;
    }
    syncs_to_fail = 0;
    OK(sdb_get_copy(adders[0].keyspace, TEXT("sum"), &sum, sizeof sum, &size));
    ck_assert_int_gt(acknowledged, 600);
    ck_assert_int_ge(sum, acknowledged);
    ck_assert_int_le(sum, acknowledged + in_doubt);
    for (unsigned i = 0; i < GUESTS; i++) OK(sdb_close(guests[i]));
    IS(sdb_close(owner), SDB_IO);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stepping down");
    TCase *tests = safety_case(suite);

    tcase_add_test(tests, resigned_lease_is_revoked_when_its_last_section_ends);
    tcase_add_test(tests, dead_owner_gives_up_its_blocks_when_its_last_write_ends);
    tcase_add_test(tests, deferred_recovery_is_not_stored_after_a_resignation);
    tcase_add_test(tests, hold_that_begins_during_a_deferred_recovery_is_respected);
    tcase_add_test(tests, dead_owner_refuses_calls_and_names_the_failure);
    tcase_add_test(tests, guest_that_has_taken_over_outlives_a_failure_of_its_engine);
    tcase_add_test(tests, open_bulk_load_does_not_delay_the_next_owner);
    tcase_add_test(tests, only_a_handle_with_an_archive_follows_an_owner_with_one);
    tcase_add_test(tests, newcomer_passes_a_failed_owner_without_its_shared_memory_file);
    tcase_add_test(tests, owner_with_a_role_in_replication_steps_down);
    tcase_add_test(tests, full_disk_inside_a_large_commit_locks_nobody_out);
    tcase_add_test(tests, no_commit_is_lost_or_repeated_while_syncs_fail);
    return kv_main(suite);
}
