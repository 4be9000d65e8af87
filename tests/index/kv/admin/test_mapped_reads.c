/* SPDX-License-Identifier: Apache-2.0 */
/* test_mapped_reads.c: reads through a mapping of the file, beside everything that changes it. */
#include <fcntl.h>
#include <sdb/snapshot.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/io/file_view.h"
#include "engine/pager/mapped_read.h"
#include "engine/pager/pager_erase.h"
#include "engine/pager/pool.h"
#include "engine/platform/os.h"
#include "index/btree/btree_inner.h"
#include "index/kv/core/sharing.h"
#include "index/kv/extras/clean_copy.h"
#include "tests/index/kv/admin/erasure_fixture.h"

enum { SMALL = 300, LARGE = 9000, KEY_SIZE = 8, KEYS = 400, MANY_KEYS = 12000, STRIDE = 2503 };

static sdb_db *db;
static sdb_keyspace *keyspace;

static sdb_slice key_of(unsigned number)
{
    static char key[KEY_SIZE + 4];

    (void)snprintf(key, sizeof key, "%08u", number);
    return kv_slice(key);
}

static void put_value(sdb_txn *txn, unsigned number, size_t size, unsigned round)
{
    static uint8_t value[LARGE];

    kv_fill(value, size, (uint64_t)round * MANY_KEYS + number);
    MUST(sdb_put(txn, keyspace, key_of(number), (sdb_slice){value, size}));
}

static bool is_value(sdb_slice value, unsigned number, size_t size, unsigned round)
{
    return value.size == size &&
           kv_is_filled(value.data, size, (uint64_t)round * MANY_KEYS + number);
}

static void empty_cache(void)
{
    (void)pthread_mutex_lock(&db->pager->pool_lock);
    sdb__pool_vacate_locked(db->pager, 0);
    (void)pthread_mutex_unlock(&db->pager->pool_lock);
}

/* Leaves the keys in the file, and nothing in the cache. */
static void store_values(size_t size, unsigned round)
{
    for (unsigned i = 0; i < KEYS; i++) put_value(NULL, i, size, round);
    OK(sdb_checkpoint(db));
    empty_cache();
}

static void expect_get(unsigned number, size_t size, unsigned round)
{
    static uint8_t value[LARGE];
    size_t found;

    MUST(sdb_get_copy(keyspace, key_of(number), value, sizeof value, &found));
    if (!is_value((sdb_slice){value, found}, number, size, round))
        ck_abort_msg("key %u has a wrong value", number);
}

static sdb_cursor *open_cursor(sdb_txn *txn)
{
    sdb_cursor *cursor;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    return cursor;
}

/* Steps over the keys from `first` on, and closes the cursor. */
static void expect_rest(sdb_cursor *cursor, unsigned first, size_t size, unsigned round)
{
    sdb_slice key, value;

    for (unsigned i = first; i < KEYS; i++) {
        MUST(sdb_cursor_next(cursor, &key, &value));
        if (!kv_is(key, key_of(i).data) || !is_value(value, i, size, round))
            ck_abort_msg("the cursor is wrong at key %u", i);
    }
    IS(sdb_cursor_next(cursor, &key, &value), SDB_END);
    sdb_cursor_close(cursor);
}

static void expect_values(size_t size, unsigned round)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    expect_rest(open_cursor(txn), 0, size, round);
    sdb_txn_abort(txn);
    for (unsigned i = 0; i < KEYS; i++) expect_get(i, size, round);
}

static void reopen(unsigned flags)
{
    OK(sdb_close(db));
    options.flags = flags;
    db = open_database(false);
    keyspace = kv_keyspace(db, "k");
}

static void setup(void)
{
    make_folder();
    options.mmap_bytes = UINT64_MAX;
    db = open_database(false);
    keyspace = kv_keyspace(db, "k");
}

static void teardown(void)
{
    OK(sdb_close(db));
    remove_folder();
}

static size_t size_of_case(int number)
{
    return number % 2 ? LARGE : SMALL;
}

START_TEST(stored_data_is_read_without_the_cache)
{
    const size_t size = size_of_case(_i);

    if (_i >= 2) keyspace = kv_make(db, "lsm", SDB_ENGINE_LSM);
    store_values(size, 0);
    OK(sdb_compact(keyspace, 0, NULL, NULL));
    OK(sdb_checkpoint(db));
    empty_cache();
    const sdb_stats before = kv_stats(db);

    expect_values(size, 0);
    ck_assert_uint_lt(kv_stats(db).bytes_read - before.bytes_read, KEYS * size / 3);
    ck_assert_uint_gt(kv_stats(db).mapped_bytes, KEYS * size);
}
END_TEST

START_TEST(nothing_is_mapped_beyond_the_limit)
{
    static const uint64_t limits[] = {0, 1, 1000001};

    store_values(LARGE, 0);
    options.mmap_bytes = limits[_i];
    reopen(SDB_OPEN_NO_THREADS);
    expect_values(LARGE, 0);
    ck_assert_uint_eq(kv_stats(db).mapped_bytes, _i == 2 ? limits[_i] : 0);
    ck_assert_uint_gt(kv_stats(db).bytes_read, (uint64_t)KEYS * LARGE - limits[_i]);
}
END_TEST

START_TEST(compressed_pages_use_the_cache)
{
    sdb_keyspace_options settings = SDB_KEYSPACE_OPTIONS_INIT;

    settings.compression = SDB_COMPRESSION_LZ4;
    OK(sdb_keyspace_make(db, "lz4", &settings, &keyspace));
    store_values(SMALL, 0);
    ck_assert_uint_gt(kv_stats(db).compressed_pages, 0);
    expect_values(SMALL, 0);
}
END_TEST

static void flip_byte_of_value(unsigned number, size_t size)
{
    static uint8_t file[8 * MIB], value[LARGE];
    const int fd = open(kv_in(&folder, KV_PATH), O_RDWR | O_CLOEXEC);
    const ssize_t file_size = pread(fd, file, sizeof file, 0);

    kv_fill(value, size, number);
    uint8_t *found = memmem(file, (size_t)file_size, value, size);

    ck_assert(found);
    for (; found; found = memmem(found, (size_t)(file + file_size - found), value, size)) {
        found[size / 2] ^= 1;
        ck_assert_int_eq(pwrite(fd, found, size, found - file), (ssize_t)size);
    }
    (void)close(fd);
}

START_TEST(damage_is_reported_at_every_read)
{
    const size_t size = size_of_case(_i);
    sdb_slice key, value;

    store_values(size, 0);
    flip_byte_of_value(201, size);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor = open_cursor(txn);

    for (int i = 0; i < 2; i++) {
        SAYS(sdb_get(txn, keyspace, key_of(201), &value), SDB_CORRUPT, "checksum");
        SAYS(sdb_cursor_seek(cursor, key_of(201), &key, &value), SDB_CORRUPT, "checksum");
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    expect_get(0, size, 0);
}
END_TEST

/* Stands for a disk that returns other bytes when the kernel reads an evicted page again. */
static void damage_verified_value(size_t size)
{
    store_values(size, 0);
    if (keyspace->lsm) OK(sdb_compact(keyspace, 0, NULL, NULL));
    OK(sdb_checkpoint(db));
    empty_cache();
    expect_get(201, size, 0);
    flip_byte_of_value(201, size);
}

START_TEST(later_damage_fails_a_write_before_it_is_logged)
{
    damage_verified_value(SMALL);
    IS(sdb_put(NULL, keyspace, key_of(201), TEXT("new")), SDB_CORRUPT);
    put_value(NULL, 0, SMALL, 1);
}
END_TEST

START_TEST(later_damage_does_not_reach_a_copy)
{
    damage_verified_value(size_of_case(_i));
    IS(sdb__clean_copy_to_file(db, kv_in(&folder, "copy"), &(struct clean_copy_options){0}),
       SDB_CORRUPT);
}
END_TEST

START_TEST(later_damage_does_not_pass_a_compaction)
{
    keyspace = kv_make(db, "lsm", SDB_ENGINE_LSM);
    damage_verified_value(SMALL);
    for (unsigned i = 0; i < KEYS; i += 2) put_value(NULL, i, SMALL, 1);
    IS(sdb_compact(keyspace, 0, NULL, NULL), SDB_CORRUPT);
}
END_TEST

START_TEST(readers_see_what_was_written_since)
{
    const size_t size = size_of_case(_i);

    for (unsigned round = 0; round < 6; round += 2) {
        store_values(size, round);
        expect_values(size, round);
        for (unsigned i = 0; i < KEYS; i++) put_value(NULL, i, size, round + 1);
        expect_values(size, round + 1);
    }
    kv_check_sound(db);
}
END_TEST

/* A reader looks in the cache first, so a writer can load and change the page between its looks. */
START_TEST(a_cached_page_is_not_read_through_the_mapping)
{
    const sdb_slice key = key_of(0);
    struct optimistic seen;

    store_values(SMALL, 0);
    ck_assert(sdb__btree_see_leaf(&keyspace->tree, (struct bytes){key.data, key.size}, false, NULL,
                                  &seen));
    const uint64_t id = seen.id;

    ck_assert(mapped_look_verified(db->pager, id, &seen));
    OK(sdb__optimistic_fetch(db->pager, id));
    ck_assert(!mapped_look_verified(db->pager, id, &seen));
}
END_TEST

START_TEST(readers_see_buffered_changes)
{
    static unsigned rounds[MANY_KEYS];
    uint64_t random = 1;

    for (unsigned i = 0; i < MANY_KEYS; i++) put_value(NULL, i * STRIDE % MANY_KEYS, SMALL, 0);
    for (unsigned i = 0; i < 3000; i++) {
        const unsigned number = (unsigned)(random_next(&random) % MANY_KEYS);

        expect_get(number, SMALL, rounds[number]);
        put_value(NULL, number, SMALL, ++rounds[number]);
        expect_get(number, SMALL, rounds[number]);
    }
    ck_assert_uint_gt(db->pager->changes.used_cells, 0);
    ck_assert_uint_gt(kv_stats(db).mapped_bytes, 0);
}
END_TEST

/* The value is at the end of the file, behind free space that the vacuum moves it into. */
START_TEST(a_borrowed_value_outlasts_its_blocks)
{
    const size_t size = size_of_case(_i);
    sdb_slice key, value;

    store_values(size, 0);
    store_values(size, 1);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor = open_cursor(txn);

    OK(sdb_cursor_seek(cursor, key_of(KEYS - 20), &key, &value));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    for (unsigned round = 2; round < 5; round++) store_values(size, round);
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert(is_value(value, KEYS - 20, size, 1));
    expect_values(size, 4);
    expect_rest(cursor, KEYS - 19, size, 1);
    sdb_txn_abort(txn);
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert(!sdb__pager_has_pinned_blocks(db->pager));
    ck_assert_uint_lt(kv_stats(db).file_bytes, KEYS * size * 3 / 2);
    expect_values(size, 4);
}
END_TEST

START_TEST(a_cursor_keeps_its_snapshot_when_ids_are_reused)
{
    sdb_slice key, value;

    store_values(LARGE, 0);
    expect_values(LARGE, 0);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor = open_cursor(txn);

    OK(sdb_cursor_first(cursor, &key, &value));
    store_values(LARGE, 1);
    expect_values(LARGE, 1);
    expect_rest(cursor, 1, LARGE, 0);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(an_id_that_was_reused_is_not_mapped)
{
    static uint8_t bytes[LARGE];
    struct extent first, second;
    uint64_t id, reused;

    OK(sdb__pager_extent_write(db->pager, bytes, LARGE, &first));
    OK(sdb__pager_extent_adopt(db->pager, &first, &id));
    OK(sdb__pager_extent_detach(db->pager, id, LARGE, &first));
    bytes[0] = 1;
    OK(sdb__pager_extent_write(db->pager, bytes, LARGE, &second));
    OK(sdb__pager_extent_adopt(db->pager, &second, &reused));
    ck_assert_uint_eq(reused, id);
    ck_assert(!sdb__mapped_load_extent(db->pager, id, &first));
    struct mapped_slot *pin = sdb__mapped_load_extent(db->pager, id, &second);

    ck_assert(pin && mapped_data(db->pager, pin)[0] == 1);
    ck_assert(!mapped_pin_extent(db->pager, id, LARGE + 1));
    mapped_unpin(&pin);
    OK(sdb__pager_extent_detach(db->pager, id, LARGE, &second));
    sdb__pager_extent_release(db->pager, &first);
    sdb__pager_extent_release(db->pager, &second);
}
END_TEST

START_TEST(an_outdated_address_stays_readable)
{
    const sdb_slice key = key_of(KEYS - 1);
    struct optimistic seen;

    store_values(SMALL, 0);
    ck_assert(sdb__btree_see_leaf(&keyspace->tree, (struct bytes){key.data, key.size}, false, NULL,
                                  &seen));
    const volatile uint8_t *page = seen.data;
    const uint64_t offset = (uint64_t)(seen.data - file_view_start(&db->pager->view));

    OK(sdb_del_range(NULL, keyspace, NULL));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    ck_assert_uint_lt(kv_stats(db).file_bytes, offset);
    ck_assert_int_eq(page[2] + page[APRON_AFTER] + page[-APRON_BEFORE], 0);
    ck_assert(!sdb__optimistic_holds(db->pager, &seen));
}
END_TEST

START_TEST(a_file_outgrows_its_first_mapping)
{
    enum { HUGE = 40 * MIB };
    uint8_t *huge = calloc(1, HUGE);
    sdb_slice value, last;

    store_values(LARGE, 0);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get(txn, keyspace, key_of(7), &value));
    for (unsigned i = 0; i < 2; i++)
        OK(sdb_put(NULL, keyspace, key_of(KEYS + i), (sdb_slice){huge, HUGE}));
    sdb_txn *later = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get(later, keyspace, key_of(KEYS + 1), &last));
    ck_assert_uint_eq(db->pager->view.region_count, 2);
    ck_assert(last.size == HUGE && memcmp(last.data, huge, HUGE) == 0);
    ck_assert(is_value(value, 7, LARGE, 0));
    sdb_txn_abort(later);
    sdb_txn_abort(txn);
    expect_get(8, LARGE, 0);
    free(huge);
}
END_TEST

/* The cursor begins after the deletion, so only its pin keeps the leaf's unused bytes. */
START_TEST(an_erasure_reports_a_pinned_leaf)
{
    char marker[MARKER_SIZE + 1];
    sdb_slice key, value;

    store_values(SMALL, 0);
    make_marker(1, marker);
    kv_put_text(keyspace, "99999999", marker);
    OK(sdb_del(NULL, keyspace, TEXT("99999999")));
    OK(sdb_checkpoint(db));
    empty_cache();
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor = open_cursor(txn);

    OK(sdb_cursor_last(cursor, &key, &value));
    OK(sdb__erasure_acquire(db));
    expect_delay(db, "an open transaction");
    ck_assert(is_value(value, KEYS - 1, SMALL, 0));
    sdb_cursor_close(cursor);
    expect_erasure(db, 1);
    sdb_txn_abort(txn);
    sdb__erasure_release(db);
}
END_TEST

/* Through a second handle, replaces all values several times and shortens the file. */
static void rewrite_as_new_owner(void)
{
    sdb_db *const first = db;
    sdb_keyspace *const first_keyspace = keyspace;

    options.flags = SDB_OPEN_SHARED;
    db = open_database(false);
    keyspace = kv_keyspace(db, "k");
    for (unsigned round = 1; round < 4; round++) store_values(LARGE, round);
    OK(sdb_del_range(NULL, keyspace, NULL));
    OK(sdb_vacuum(db, 0, NULL, NULL));
    OK(sdb_close(db));
    db = first;
    keyspace = first_keyspace;
}

START_TEST(another_owner_leaves_a_borrowed_value_alone)
{
    static const unsigned roles[] = {SDB_OPEN_READONLY, SDB_OPEN_LAZY, 0};
    sdb_slice value;

    store_values(LARGE, 0);
    reopen(SDB_OPEN_SHARED | roles[_i]);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get(txn, keyspace, key_of(KEYS - 1), &value));
    ck_assert_uint_gt(db->pager->view.bytes, 0);
    if (!roles[_i]) IS(sdb__db_kill(db, SDB_IO), SDB_IO);
    rewrite_as_new_owner();
    ck_assert(is_value(value, KEYS - 1, LARGE, 0));
    sdb_txn_abort(txn);
    if (!roles[_i]) {
        IS(sdb_close(db), SDB_IO);
        db = NULL;
    }
}
END_TEST

START_TEST(a_read_without_a_transaction_keeps_the_hold)
{
    store_values(SMALL, 0);
    reopen(SDB_OPEN_SHARED | SDB_OPEN_READONLY);
    const bool is_counted = db_begin_read(db);

    options.flags = SDB_OPEN_SHARED;
    sdb_db *owner = open_database(false);

    expect_get(0, SMALL, 0);
    kv_put_text(kv_keyspace(owner, "k"), "a", "1");
    OK(sdb_checkpoint(owner));
    ck_assert(db->guest && sdb__pager_has_old_readers(owner->pager));
    if (is_counted) sdb__share_end_read(db);
    expect_get(0, SMALL, 0);
    kv_put_text(kv_keyspace(owner, "k"), "a", "2");
    OK(sdb_checkpoint(owner));
    ck_assert(!sdb__pager_has_old_readers(owner->pager));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(a_forked_child_does_not_keep_the_file_locked)
{
    int pipe_ends[2];
    char byte;

    store_values(SMALL, 0);
    expect_values(SMALL, 0);
    ck_assert_int_eq(pipe(pipe_ends), 0);
    const pid_t child = fork();

    if (child == 0) _exit(close(pipe_ends[1]) || read(pipe_ends[0], &byte, 1));
    reopen(SDB_OPEN_NO_THREADS);
    (void)close(pipe_ends[1]);
    (void)close(pipe_ends[0]);
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
}
END_TEST

START_TEST(a_named_snapshot_maps_nothing)
{
    sdb_db *snapshot;

    store_values(LARGE, 1);
    OK(sdb_snapshot_make(db, "s"));
    OK(sdb_snapshot_open(db, "s", &snapshot));
    OK(sdb__mmap_request(snapshot, 0, UINT32_MAX));
    ck_assert_uint_eq(pager_mmap_limit(snapshot->pager), 0);
    ck_assert_uint_eq(sdb__mmap_granted(snapshot, UINT32_MAX), 0);
    ck_assert_uint_eq(sdb__mmap_granted(db, UINT32_MAX), UINT64_MAX);
    OK(sdb_close(snapshot));
}
END_TEST

static bool can_map(void)
{
    const char *temporary = getenv("TMPDIR");
    const int fd = open(temporary ? temporary : "/tmp", O_RDONLY | O_CLOEXEC);
    const bool is_local = sdb__os_is_local_file(fd);

    (void)close(fd);
    return OS_IS_LINUX_PLATFORM && is_local;
}

int main(void)
{
    Suite *suite = suite_create("mapped_reads");
    TCase *cases = tcase_create("mapped_reads");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, compressed_pages_use_the_cache);
    tcase_add_loop_test(cases, damage_is_reported_at_every_read, 0, 2);
    tcase_add_loop_test(cases, readers_see_what_was_written_since, 0, 2);
    tcase_add_loop_test(cases, a_borrowed_value_outlasts_its_blocks, 0, 2);
    tcase_add_test(cases, a_cursor_keeps_its_snapshot_when_ids_are_reused);
    if (OPTIMISTIC && can_map()) {
        tcase_add_loop_test(cases, stored_data_is_read_without_the_cache, 0, 4);
        tcase_add_loop_test(cases, nothing_is_mapped_beyond_the_limit, 0, 3);
        tcase_add_test(cases, later_damage_fails_a_write_before_it_is_logged);
        tcase_add_loop_test(cases, later_damage_does_not_reach_a_copy, 0, 2);
        tcase_add_test(cases, later_damage_does_not_pass_a_compaction);
        tcase_add_test(cases, a_cached_page_is_not_read_through_the_mapping);
        tcase_add_test(cases, readers_see_buffered_changes);
        tcase_add_test(cases, an_id_that_was_reused_is_not_mapped);
        tcase_add_test(cases, an_outdated_address_stays_readable);
        tcase_add_test(cases, a_file_outgrows_its_first_mapping);
        tcase_add_test(cases, an_erasure_reports_a_pinned_leaf);
        tcase_add_loop_test(cases, another_owner_leaves_a_borrowed_value_alone, 0, 3);
        tcase_add_test(cases, a_read_without_a_transaction_keeps_the_hold);
        tcase_add_test(cases, a_named_snapshot_maps_nothing);
        tcase_add_test(cases, a_forked_child_does_not_keep_the_file_locked);
    }
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
