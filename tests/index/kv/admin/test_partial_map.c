/* SPDX-License-Identifier: Apache-2.0 */
/* test_partial_map.c: a reader loads only the chunks of the page map that it uses. */
#include <fcntl.h>
#include <sdb/share.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "index/kv/core/takeover.h"
#include "tests/index/kv/kv_fixture.h"

enum { PAGE = 4096, SIZE = 1500, COUNT = 10000 }; /* each value is an extent: 40 chunks */

static const unsigned reader_flags[] = {SDB_OPEN_READONLY, SDB_OPEN_SHARED | SDB_OPEN_LAZY};
static struct kv_folder folder;
static sdb_stats whole_stats;
static uint64_t middle_chunk_offset;

static sdb_slice key_of(unsigned number)
{
    static char key[16];

    (void)snprintf(key, sizeof key, "%05u", number);
    return kv_slice(key);
}

static sdb_db *open_with(unsigned flags)
{
    sdb_options options = kv_options(PAGE);
    sdb_db *db;

    options.flags = flags;
    OK(sdb_open(kv_in(&folder, "db"), &options, &db));
    return db;
}

static sdb_status put_values(sdb_db *db, unsigned from, unsigned to)
{
    uint8_t value[SIZE];
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    for (unsigned i = from; i < to; i++) {
        kv_fill(value, SIZE, i);
        MUST(sdb_put(txn, kv_keyspace(db, "k"), key_of(i), (sdb_slice){value, SIZE}));
    }
    return sdb_txn_commit(txn);
}

static sdb_status read_value(sdb_keyspace *keyspace, unsigned number)
{
    uint8_t value[SIZE];
    size_t size;

    TRY(sdb_get_copy(keyspace, key_of(number), value, SIZE, &size));
    if (size != SIZE || !kv_is_filled(value, SIZE, number)) ck_abort_msg("value %u", number);
    return SDB_OK;
}

static void setup(void)
{
    sdb_db *db;

    kv_folder_make(&folder);
    db = open_with(0);
    OK(put_values(db, 0, COUNT));
    OK(sdb_close(db));
    db = open_with(0);
    whole_stats = kv_stats(db);
    middle_chunk_offset = place_offset(db->pager->map.chunks[20].stored.place);
    OK(sdb_close(db));
}

static void teardown(void)
{
    kv_folder_remove(&folder);
}

START_TEST(a_lookup_reads_few_chunks)
{
    sdb_db *db = open_with(reader_flags[_i]);
    struct io_stats io;

    OK(read_value(kv_keyspace(db, "k"), COUNT / 2));
    sdb__io_stats(db->io, &io);
    ck_assert_uint_lt(io.read_bytes, (kv_encryption_key() ? 24 : 12) * (uint64_t)PAGE);
    OK(sdb_close(db));
}
END_TEST

START_TEST(statistics_are_those_of_the_whole_map)
{
    sdb_db *db = open_with(reader_flags[_i]);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (unsigned i = 0; i < COUNT; i += 7) MUST(read_value(keyspace, i));
    const sdb_stats stats = kv_stats(db);

    ck_assert_uint_eq(stats.pages, whole_stats.pages);
    ck_assert_uint_eq(stats.extents, whole_stats.extents);
    ck_assert_uint_eq(stats.used_bytes, whole_stats.used_bytes);
    for (unsigned i = 0; i < COUNT; i += 5) MUST(read_value(keyspace, i));
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_lazy_reader_that_writes_overwrites_nothing)
{
    sdb_db *db = open_with(SDB_OPEN_SHARED | SDB_OPEN_LAZY);

    OK(read_value(kv_keyspace(db, "k"), 0));
    OK(put_values(db, COUNT - 100, COUNT + 1000));
    ck_assert(!sdb_share_is_guest(db));
    OK(sdb_close(db));
    db = open_with(0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (unsigned i = 0; i < COUNT + 1000; i++) MUST(read_value(keyspace, i));
    kv_check_sound(db);
    OK(sdb_close(db));
}
END_TEST

/* The transaction begins on the reader's pager, which another owner then keeps from writing. */
START_TEST(a_lazy_reader_that_becomes_a_guest_can_spill)
{
    sdb_options options = kv_options(PAGE);
    uint8_t value[SIZE];
    sdb_txn *txn;
    sdb_db *db;

    options.flags = SDB_OPEN_SHARED | SDB_OPEN_LAZY;
    options.txn_memory_bytes = (uint64_t)256 * 1024;
    OK(sdb_open(kv_in(&folder, "db"), &options, &db));
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    OK(sdb__txn_begin_lazily(db, SDB_TXN_WRITE, &txn));
    sdb_db *owner = open_with(SDB_OPEN_SHARED);

    for (unsigned i = COUNT; i < COUNT + 1000; i++) {
        kv_fill(value, SIZE, i);
        MUST(sdb_put(txn, keyspace, key_of(i), (sdb_slice){value, SIZE}));
    }
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    ck_assert(sdb_share_is_guest(db));
    OK(put_values(db, COUNT, COUNT + 1000));
    OK(sdb_close(db));
    keyspace = kv_keyspace(owner, "k");
    for (unsigned i = 0; i < COUNT + 1000; i++) MUST(read_value(keyspace, i));
    kv_check_sound(owner);
    OK(sdb_close(owner));
}
END_TEST

static void damage_middle_chunk(void)
{
    const int fd = open(kv_in(&folder, "db"), O_WRONLY);

    ck_assert_int_eq(pwrite(fd, "damaged!", 8, (off_t)middle_chunk_offset + 100), 8);
    ck_assert_int_eq(close(fd), 0);
}

START_TEST(a_damaged_chunk_fails_what_needs_it)
{
    sdb_stats stats = {.size = sizeof stats};
    unsigned failures = 0;

    damage_middle_chunk();
    sdb_db *db = open_with(reader_flags[_i]);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (unsigned i = 0; i < COUNT; i += 10) {
        if (read_value(keyspace, i) == SDB_OK) continue;
        SAYS(read_value(keyspace, i), SDB_CORRUPT, "page map: chunk 20");
        failures++;
    }
    ck_assert(failures > 0 && failures < COUNT / 100);
    SAYS(sdb_stat(db, &stats), SDB_CORRUPT, "page map: chunk 20");
    OK(read_value(keyspace, 0));
    if (_i) SAYS(put_values(db, 0, 1), SDB_CORRUPT, "page map: chunk 20");
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("partial_map");
    TCase *cases = tcase_create("partial_map");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_lookup_reads_few_chunks, 0, 2);
    tcase_add_loop_test(cases, statistics_are_those_of_the_whole_map, 0, 2);
    tcase_add_test(cases, a_lazy_reader_that_writes_overwrites_nothing);
    tcase_add_test(cases, a_lazy_reader_that_becomes_a_guest_can_spill);
    tcase_add_loop_test(cases, a_damaged_chunk_fails_what_needs_it, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
