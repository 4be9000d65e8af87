/* SPDX-License-Identifier: Apache-2.0 */
/* test_guest_streams.c: change streams and named snapshots in a guest, while owners come and go. */
#include <sdb/snapshot.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/erasure.h"
#include "tests/index/kv/kv_fixture.h"

static struct kv_folder folder;

static void setup(void)
{
    kv_folder_make(&folder);
}

static void teardown(void)
{
    ck_assert_int_ne(access(kv_in(&folder, "a-changes"), F_OK), 0);
    kv_folder_remove(&folder);
}

static sdb_db *open_shared(unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.flags = SDB_OPEN_SHARED | flags;
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(kv_in(&folder, "a"), &options, &db));
    return db;
}

static size_t size_of(uint64_t n)
{
    return n % 100 == 50 ? 3 * MIB / 2 : n * 7919 % 20000;
}

static void put_numbers(sdb_db *db, uint64_t *next, uint64_t count)
{
    static uint8_t value[2 * MIB];

    for (; count--; ++*next) {
        kv_fill(value, size_of(*next), *next);
        MUST(sdb_put(NULL, kv_keyspace(db, "k"), (sdb_slice){next, sizeof *next},
                     (sdb_slice){value, size_of(*next)}));
    }
    MUST(sdb_sync(db));
}

static void expect_numbers(sdb_changes *changes, uint64_t *next, uint64_t end)
{
    while (*next < end) {
        sdb_committed commit;

        MUST(sdb_changes_next(changes, 0, &commit));
        if (!commit.count || commit.changes->kind == SDB_CHANGE_KEYSPACE_MAKE) continue;
        ck_assert_uint_eq(commit.count, 1);
        ck_assert_str_eq(commit.changes->keyspace_name, "k");
        ck_assert_mem_eq(commit.changes->key.data, next, sizeof *next);
        ck_assert(kv_is_filled(commit.changes->value.data, size_of(*next), *next));
        ++*next;
    }
}

START_TEST(a_stream_gets_each_commit_once_across_owners)
{
    uint64_t random = suite_seed("test_guest_streams", 4), written = 0, seen = 0;
    sdb_db *owner = open_shared(0), *guest = open_shared(0);
    sdb_changes *changes;
    sdb_committed commit;

    OK(sdb_changes_open(guest, 0, UINT64_MAX, &changes));
    for (unsigned n = 0; n < suite_count(24, 400); n++) {
        put_numbers(n % 5 == 4 ? guest : owner, &written, random_below(&random, 20));
        if (!random_below(&random, 3)) OK(sdb_checkpoint(owner));
        if (!random_below(&random, 3)) {
            OK(sdb_close(owner));
            owner = open_shared(0);
        }
        expect_numbers(changes, &seen, seen + random_below(&random, written - seen + 1));
    }
    OK(sdb_close(owner));
    put_numbers(guest, &written, 3);
    expect_numbers(changes, &seen, written);
    IS(sdb_changes_next(changes, 2, &commit), SDB_TIMEOUT);
    sdb_changes_close(changes);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(a_stream_outlasts_a_killed_owner)
{
    uint64_t written = 0, seen = 0;
    sdb_changes *changes;
    int pair[2], status;
    char byte = 0;
    sdb_db *db;
    pid_t child;

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    child = fork();
    (void)close(pair[!child]);
    if (child == 0) {
        db = open_shared(0);
        if (write(pair[0], &byte, 1) == 1 && read(pair[0], &byte, 1) == 1)
            put_numbers(db, &written, 40);
        (void)raise(SIGKILL);
    }
    ck_assert_int_eq(read(pair[1], &byte, 1), 1);
    db = open_shared(0);
    OK(sdb_changes_open(db, 0, MIB, &changes));
    ck_assert_int_eq(write(pair[1], &byte, 1), 1);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    expect_numbers(changes, &seen, 40);
    sdb_changes_close(changes);
    OK(sdb_close(db));
    (void)close(pair[1]);
}
END_TEST

START_TEST(a_stream_that_falls_too_far_behind_is_told)
{
    sdb_db *owner = open_shared(0), *guest = open_shared(0);
    sdb_changes *changes;
    sdb_committed commit;
    uint64_t written = 0;
    sdb_status status;

    OK(sdb_changes_open(guest, 0, KIB, &changes));
    put_numbers(owner, &written, 60);
    OK(sdb_close(owner));
    while ((status = sdb_changes_next(changes, 0, &commit)) == SDB_OK) continue;
    SAYS(status, SDB_NOTFOUND, "has been removed");
    sdb_changes_close(changes);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(a_stream_whose_first_commit_was_erased_is_told_by_the_next_owner)
{
    sdb_db *owner = open_shared(0), *guest = open_shared(0);
    sdb_changes *changes;
    sdb_committed commit;
    uint64_t written = 0;

    OK(sdb__erasure_acquire(owner));
    put_numbers(owner, &written, 1);
    OK(sdb_changes_open(guest, 0, KIB, &changes));
    put_numbers(owner, &written, 12);
    OK(sdb_del_range(NULL, kv_keyspace(owner, "k"), NULL));
    OK(sdb_checkpoint(owner));
    OK(sdb_close(owner));
    for (unsigned i = 0; i < 2; i++)
        SAYS(sdb_changes_next(changes, 0, &commit), SDB_NOTFOUND, "has been removed");
    sdb_changes_close(changes);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(a_named_snapshot_stays_open_across_owners)
{
    sdb_db *owner = open_shared(0), *guest = open_shared(_i ? SDB_OPEN_READONLY : 0), *past;
    uint64_t written = 0;

    put_numbers(owner, &written, 30);
    kv_put_text(kv_keyspace(owner, "k"), "key", "then");
    OK(sdb_snapshot_make(owner, "s"));
    IS(sdb_snapshot_open(guest, "other", &past), SDB_NOTFOUND);
    OK(sdb_snapshot_open(guest, "s", &past));
    for (unsigned i = 0; i < 2; i++) {
        OK(sdb_del_range(NULL, kv_keyspace(owner, "k"), NULL));
        OK(sdb_vacuum(owner, 0, NULL, NULL));
        SAYS(sdb_snapshot_drop(owner, "s"), SDB_BUSY, "is open");
        OK(sdb_close(owner));
        owner = open_shared(0);
    }
    kv_expect(kv_keyspace(past, "k"), "key", "then");
    IS(sdb_close(guest), SDB_BUSY);
    OK(sdb_close(past));
    OK(sdb_snapshot_drop(owner, "s"));
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("guest_streams");
    TCase *tcase = tcase_create("guest");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_stream_gets_each_commit_once_across_owners);
    tcase_add_test(tcase, a_stream_outlasts_a_killed_owner);
    tcase_add_test(tcase, a_stream_that_falls_too_far_behind_is_told);
    tcase_add_test(tcase, a_stream_whose_first_commit_was_erased_is_told_by_the_next_owner);
    tcase_add_loop_test(tcase, a_named_snapshot_stays_open_across_owners, 0, 2);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
