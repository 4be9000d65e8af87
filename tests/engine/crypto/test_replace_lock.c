/* SPDX-License-Identifier: Apache-2.0 */
/* test_replace_lock.c: a file is replaced only while no handle has it open. */
#include <pthread.h>
#include <sdb/encryption.h>
#include <sdb/replace.h>
#include <sdb/share.h>
#include <unistd.h>

#include "index/kv/db/remove_unused.h"
#include "tests/index/kv/kv_fixture.h"

enum holder { OWNER, ORPHANED_GUEST, ORPHANED_READER, READER, DEPOSED_OWNER, UNSHARED, HOLDERS };

static struct kv_folder folder;
static char path[512];
static sdb_encryption_key *key;

static sdb_db *open_file(const char *name, unsigned flags)
{
    const sdb_options options = {.size = sizeof options, .flags = flags,
                                 .durability = SDB_DURABILITY_NONE};
    sdb_db *db;

    OK(sdb_open(name, &options, &db));
    return db;
}

static void create_file(const char *name, const char *value)
{
    sdb_db *db = open_file(name, 0);

    kv_put_text(kv_keyspace(db, "k"), "key", value);
    OK(sdb_close(db));
}

static void set_up(void)
{
    static const char text[] =
        "x'000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f'";

    kv_folder_make(&folder);
    (void)snprintf(path, sizeof path, "%s", kv_in(&folder, "a.sdb"));
    OK(sdb_encryption_key_from_text(text, sizeof text - 1, &key));
}

static void tear_down(void)
{
    sdb_encryption_key_free(key);
    kv_folder_remove(&folder);
}

static sdb_db *open_holder(enum holder holder)
{
    sdb_db *first, *second;

    if (holder == UNSHARED) return open_file(path, 0);
    first = open_file(path, SDB_OPEN_SHARED | (holder == READER ? SDB_OPEN_READONLY : 0));
    if (holder == OWNER || holder == READER) return first;
    second = open_file(path, SDB_OPEN_SHARED | (holder == ORPHANED_READER ? SDB_OPEN_READONLY : 0) |
                                 (holder == DEPOSED_OWNER ? SDB_OPEN_BECOME_OWNER : 0));
    OK(sdb_close(holder == DEPOSED_OWNER ? second : first));
    return holder == DEPOSED_OWNER ? first : second;
}

START_TEST(every_kind_of_handle_prevents_a_replacement)
{
    sdb_replace_lock *lock;
    sdb_db *db;

    create_file(path, "old");
    db = open_holder((enum holder)_i);
    SAYS(sdb_rekey(path, NULL, key, 0, NULL, NULL), SDB_BUSY, "is open in");
    IS(sdb_replace_lock_take(path, &lock), SDB_BUSY);
    kv_expect(kv_keyspace(db, "k"), "key", "old");
    if (!sdb_is_readonly(db)) kv_put_text(kv_keyspace(db, "k"), "key", "new");
    OK(sdb_close(db));
    OK(sdb_rekey(path, NULL, key, 0, NULL, NULL));
    ck_assert(sdb_file_is_encrypted(path));
}
END_TEST

START_TEST(an_unused_file_is_not_removed_under_a_guest)
{
    sdb_db *db = open_holder(ORPHANED_GUEST);

    IS(sdb__db_remove_unused(NULL, path, NULL), SDB_BUSY);
    OK(sdb_close(db));
    OK(sdb__db_remove_unused(NULL, path, NULL));
    ck_assert_int_ne(access(path, F_OK), 0);
}
END_TEST

START_TEST(a_used_file_is_not_taken_for_a_new_one)
{
    create_file(path, "old");
    IS(sdb_rekey(path, NULL, key, SDB_REKEY_IF_UNUSED, NULL, NULL), SDB_EXISTS);
    ck_assert(!sdb_file_is_encrypted(path));
}
END_TEST

START_TEST(a_missing_file_needs_no_lock)
{
    sdb_replace_lock *lock;

    OK(sdb_replace_lock_take(path, &lock));
    ck_assert_ptr_null(lock);
    IS(sdb_replace_lock_take(NULL, &lock), SDB_INVALID);
}
END_TEST

static unsigned count_descriptors(const char *name)
{
    unsigned count = 0;

    for (int fd = 0; fd < 256; fd++) {
        char link[32], target[sizeof path] = "";

        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        count += readlink(link, target, sizeof target - 1) > 0 && strcmp(target, name) == 0;
    }
    return count;
}

static void *open_shared(void *name)
{
    return open_file(name, SDB_OPEN_SHARED);
}

START_TEST(an_open_that_has_waited_gets_the_new_file)
{
    sdb_replace_lock *lock;
    pthread_t thread;
    sdb_db *unshared;
    void *db;

    create_file(path, "old");
    create_file(kv_in(&folder, "b.sdb"), "new");
    OK(sdb_replace_lock_take(path, &lock));
    ck_assert_int_eq(pthread_create(&thread, NULL, open_shared, path), 0);
    while (count_descriptors(path) < 2) (void)usleep(1000);
    IS(sdb_open(path, NULL, &unshared), SDB_BUSY);
    ck_assert_int_eq(rename(kv_in(&folder, "b.sdb"), path), 0);
    sdb_replace_lock_free(lock);
    ck_assert_int_eq(pthread_join(thread, &db), 0);
    kv_expect(kv_keyspace(db, "k"), "key", "new");
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replace_lock");
    TCase *cases = tcase_create("replace");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, every_kind_of_handle_prevents_a_replacement, 0, HOLDERS);
    tcase_add_test(cases, an_unused_file_is_not_removed_under_a_guest);
    tcase_add_test(cases, a_used_file_is_not_taken_for_a_new_one);
    tcase_add_test(cases, a_missing_file_needs_no_lock);
    tcase_add_test(cases, an_open_that_has_waited_gets_the_new_file);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
