/* SPDX-License-Identifier: Apache-2.0 */
/* test_replay_race.c: a log whose end changes during its replay never yields half a commit. */
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tests/index/kv/admin/erasure_fixture.h"

enum { ENTRIES = 2000 };

static char *last_value; /* in the mapped log */
static unsigned allocations_left;

static void map_last_value(const char *marker)
{
    glob_t segments;

    ck_assert_int_eq(glob(kv_in(&folder, KV_PATH "-wal/*"), 0, NULL, &segments), 0);
    for (size_t i = 0; i < segments.gl_pathc && !last_value; i++) {
        const int file = open(segments.gl_pathv[i], O_RDWR);
        const size_t size = (size_t)lseek(file, 0, SEEK_END);
        void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);

        if (bytes != MAP_FAILED) last_value = memmem(bytes, size, marker, MARKER_SIZE);
        ck_assert_int_eq(close(file), 0);
    }
    globfree(&segments);
    ck_assert_ptr_nonnull(last_value);
}

/* Leaves a database whose log ends with one commit of several parts. */
static void crash_after_large_commit(void)
{
    sdb_db *db = open_database(false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    char value[32 * MARKER_SIZE + 1], key[16];
    struct kv_folder crashed;

    for (unsigned i = 0; i < ENTRIES; i++) {
        for (unsigned at = 0; at < 32; at++)
            make_marker(32 * i + at, value + (size_t)at * MARKER_SIZE);
        (void)snprintf(key, sizeof key, "%06u", i);
        MUST(sdb_put(txn, keyspace, kv_slice(key), kv_slice(value)));
    }
    OK(sdb_txn_commit(txn));
    kv_folder_make(&crashed);
    copy_folder(&folder, &crashed);
    OK(sdb_close(db));
    remove_folder();
    folder = crashed;
    map_last_value(value);
}

static void *tear_log_at_allocation(void *context, void *memory, size_t size)
{
    (void)context;
    if (allocations_left && --allocations_left == 0) *last_value ^= 1;
    if (size) return realloc(memory, size);
    free(memory);
    return NULL;
}

START_TEST(a_commit_that_is_torn_between_its_two_reads_is_refused)
{
    const sdb_allocator allocator = {tear_log_at_allocation, NULL};
    unsigned refusals = 0;

    options.cache_bytes = UINT64_C(64) * MIB; /* so that no checkpoint follows the commit */
    crash_after_large_commit();
    options.cache_bytes = MIB; /* which makes the parts small */
    options.allocator = &allocator;
    options.flags |= SDB_OPEN_READONLY;
    for (unsigned moment = 1; !allocations_left; moment++) {
        uint64_t count;
        sdb_db *db;

        allocations_left = moment;
        if (sdb_open(kv_in(&folder, KV_PATH), &options, &db) != SDB_OK) {
            refusals += strstr(sdb_errmsg(), "changed while it was read") != NULL;
        } else {
            sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

            OK(sdb_count(txn, kv_keyspace(db, "k"), NULL, &count));
            ck_assert_msg(count == 0 || count == ENTRIES, "%u entries", (unsigned)count);
            sdb_txn_abort(txn);
            OK(sdb_close(db));
        }
        if (!allocations_left) *last_value ^= 1;
    }
    ck_assert_uint_gt(refusals, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replay race");
    TCase *cases = tcase_create("replay race");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_test(cases, a_commit_that_is_torn_between_its_two_reads_is_refused);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
