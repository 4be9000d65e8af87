/* SPDX-License-Identifier: Apache-2.0 */
/* test_erasure_blocks.c: secure delete of the data that remains in allocated blocks. */
#include <stdlib.h>
#include <string.h>

#include "engine/pager/block_copy.h"
#include "engine/pager/bulk.h"
#include "engine/pager/dirty_extents.h"
#include "tests/index/kv/admin/erasure_fixture.h"

enum { ERASE_BUFFER_BYTES = 256 * KIB, LARGE_VALUE_BYTES = 3000 };
static const char new_data[40 * KIB + 1];

/* The next blocks to be allocated are full of marker 1. */
static sdb_db *open_with_freed_markers(bool erases)
{
    static char value[200 * KIB + 1];
    sdb_db *db = open_database(erases);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (size_t at = 0; at + MARKER_SIZE < sizeof value; at += MARKER_SIZE)
        make_marker(1, value + at);
    kv_put_text(keyspace, "key", value);
    kv_put_text(keyspace, "kept", memset(value, '-', sizeof value - 1));
    OK(sdb_checkpoint(db));
    for (unsigned marker = 2; marker < 5; marker++) { /* frees the blocks, but erases nothing */
        put_marker(keyspace, marker);
        OK(sdb__db_checkpoint(db, false));
    }
    return db;
}

/* A compaction or a load writes its pages in this way. In run 0, it precedes the setting. */
START_TEST(an_unfinished_bulk_write_hides_no_deleted_data)
{
    sdb_db *db = open_with_freed_markers(_i);
    struct bulk bulk = {.pager = db->pager};
    struct page page;

    OK(sdb__bulk_page(&bulk, &page));
    memset(page.data, 0, options.page_size);
    OK(sdb__bulk_write(&bulk));
    ck_assert(is_in_files(1));
    if (!_i) {
        OK(sdb__erasure_acquire(db));
        expect_delay(db, "an unfinished write");
        sdb__bulk_done(&bulk);
    }
    expect_erasure(db, 1);
    sdb__bulk_done(&bulk);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_stalled_write_delays_the_erasure)
{
    sdb_db *db = open_with_freed_markers(true);
    struct extent extent;

    OK(sdb__extent_allocate(db->pager, sizeof new_data, 0, &extent));
    expect_delay(db, "an unfinished write");
    OK(sdb__extent_store(db->pager, &extent, new_data));
    expect_erasure(db, 1);
    sdb__pager_extent_discard(db->pager, &extent);
    OK(sdb_close(db));
}
END_TEST

/* A transaction spills in this way. No tree has the extent, so the full pass misses its padding. */
START_TEST(an_extent_from_before_the_setting_delays_the_erasure)
{
    sdb_db *db = open_with_freed_markers(false);
    struct extent extent;

    OK(sdb__pager_extent_write(db->pager, new_data, sizeof new_data, &extent));
    OK(sdb__erasure_acquire(db));
    expect_delay(db, "an unfinished write");
    sdb__pager_extent_discard(db->pager, &extent);
    expect_erasure(db, 1);
    OK(sdb_close(db));
}
END_TEST

static struct {
    struct pager *pager; /* gets a dirty extent just before its free blocks are zeroed */
    struct extent extent;
    unsigned countdown; /* to an allocation that fails */
} intruder;

static void *intrude(void *context, void *memory, size_t size)
{
    (void)context;
    if (size == ERASE_BUFFER_BYTES && intruder.pager && !intruder.extent.place)
        OK(sdb__pager_extent_write_back(intruder.pager, new_data, sizeof new_data,
                                        &intruder.extent));
    if (size) return intruder.countdown && --intruder.countdown == 0 ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

static const sdb_allocator intruding_allocator = {intrude, NULL};

START_TEST(a_merge_beside_the_erasure_hides_no_deleted_data)
{
    options.allocator = &intruding_allocator;
    sdb_db *db = open_with_freed_markers(true);

    intruder.pager = db->pager;
    expect_erasure(db, 1);
    ck_assert_uint_ne(intruder.extent.place, 0);
    sdb__pager_extent_discard(db->pager, &intruder.extent);
    OK(sdb_close(db));
}
END_TEST

/* Returns false if the checkpoint makes fewer allocations. */
static bool erase_with_failed_allocation(unsigned number)
{
    char value[LARGE_VALUE_BYTES];
    sdb_db *db = open_database(true);

    memset(value, '-', sizeof value);
    make_marker(1, value + sizeof value - MARKER_SIZE - 1);
    kv_put_text(kv_keyspace(db, "k"), "key", value);
    OK(sdb_close(db));
    db = open_database(true);
    put_marker(kv_keyspace(db, "k"), 2);
    intruder.countdown = number;
    const sdb_status status = sdb_checkpoint(db);
    const bool has_failed = intruder.countdown == 0;

    intruder.countdown = 0;
    if (status == SDB_OK || sdb_checkpoint(db) == SDB_OK) ck_assert(!is_in_files(1));
    OK(sdb_close(db));
    OK(sdb_close(open_database(false)));
    ck_assert(!is_in_files(1));
    return has_failed;
}

START_TEST(blocks_that_leak_for_lack_of_memory_are_reported)
{
    unsigned number = 1;

    options.allocator = &intruding_allocator;
    while (erase_with_failed_allocation(number)) number++;
    ck_assert_uint_gt(number, 1);
}
END_TEST

/* ---- the padding of a live value, during a full pass -------------------------------------- */

enum { IDS_MAX = 100 };
static sdb_db *interrupted; /* NULL once that has happened */
static sdb_txn *reader;

static sdb_db *open_with_stale_padding(const sdb_allocator *allocator)
{
    options.allocator = allocator;
    sdb_db *db = open_with_freed_markers(false);

    OK(sdb_put(NULL, kv_keyspace(db, "last"), TEXT("key"), (sdb_slice){new_data, sizeof new_data}));
    OK(sdb_del(NULL, kv_keyspace(db, "k"), TEXT("kept")));
    OK(sdb__erasure_acquire(db));
    return interrupted = db;
}

/* Moves all extents, as a vacuum does, when the erasure begins to move one. */
static void *move_first(void *context, void *memory, size_t size)
{
    sdb_db *db = interrupted;

    if (db && size == BLOCK_COPY_BYTES) {
        interrupted = NULL;
        for (uint64_t id = 1; id < IDS_MAX; id++) OK(sdb__pager_move_extent(db->pager, id));
    }
    return intrude(context, memory, size);
}

START_TEST(padding_that_a_vacuum_moves_is_erased)
{
    static const sdb_allocator allocator = {move_first, NULL};
    sdb_db *db = open_with_stale_padding(&allocator);

    expect_erasure(db, 1);
    ck_assert_ptr_null(interrupted);
    OK(sdb_close(db));
}
END_TEST

static bool is_locked(pthread_mutex_t *mutex)
{
    if (pthread_mutex_trylock(mutex) != 0) return true;
    (void)pthread_mutex_unlock(mutex);
    return false;
}

/* Turns the value into an old version after the walk of the first keyspace. */
static void *replace_first(void *context, void *memory, size_t size)
{
    sdb_db *db = interrupted;

    if (db && !size && is_locked(&db->merge_lock) && !is_locked(&db->commit_lock)) {
        interrupted = NULL;
        reader = kv_begin(db, SDB_TXN_READ);
        put_marker(kv_keyspace(db, "last"), 5);
    }
    return intrude(context, memory, size);
}

START_TEST(padding_that_a_new_reader_keeps_is_reported)
{
    static const sdb_allocator allocator = {replace_first, NULL};
    sdb_db *db = open_with_stale_padding(&allocator);

    expect_delay(db, "an open transaction");
    sdb_txn_abort(reader);
    expect_erasure(db, 1);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("erasure_blocks");
    TCase *cases = tcase_create("blocks");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_loop_test(cases, an_unfinished_bulk_write_hides_no_deleted_data, 0, 2);
    tcase_add_test(cases, a_stalled_write_delays_the_erasure);
    tcase_add_test(cases, an_extent_from_before_the_setting_delays_the_erasure);
    tcase_add_test(cases, a_merge_beside_the_erasure_hides_no_deleted_data);
    tcase_add_test(cases, blocks_that_leak_for_lack_of_memory_are_reported);
    tcase_add_test(cases, padding_that_a_vacuum_moves_is_erased);
    tcase_add_test(cases, padding_that_a_new_reader_keeps_is_reported);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
