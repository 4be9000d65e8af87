/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_lsm_prefix.c: cursors over keys with a common beginning pass over trees without such keys,
 * and miss none.
 */
#include <stdio.h>
#include <string.h>

#include "tests/index/kv/lsm/lsm_fixture.h"
#include "tests/lib/suite.h"

enum { SENSORS = 40, READINGS = 60, ROUNDS = 6, PREFIX = 4 };

static sdb_slice key_of(unsigned sensor, unsigned reading, char room[16])
{
    return (sdb_slice){room, (size_t)snprintf(room, 16, "s%03u%04u", sensor, reading)};
}

/* Each round has the readings of some sensors, of which only the even numbers exist. */
static void make(unsigned filter_prefix)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    char room[16];

    io = kv_disk(1);
    options = kv_options(4096);
    options.lsm_memory_bytes = 16 * KIB;
    db = kv_open(io, &options);
    how.engine = SDB_ENGINE_LSM_TIERED;
    how.filter_prefix = filter_prefix;
    OK(sdb_keyspace_make(db, "space", &how, &space));
    for (unsigned round = 0; round < ROUNDS; round++)
        for (unsigned sensor = round; sensor < SENSORS; sensor += ROUNDS)
            for (unsigned n = 0; n < READINGS; n++)
                MUST(sdb_put(NULL, space, key_of(2 * sensor, n, room),
                             TEXT("twenty-one degrees")));
    OK(sdb_compact(space, SDB_COMPACT_DUE, NULL, NULL));
    lsm_reopen();
}

/* How many entries there are with a sensor's prefix; forwards and backwards. */
static unsigned walk(unsigned sensor, bool backwards)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_cursor *cursor;
    sdb_range range = {0};
    sdb_slice key;
    unsigned count = 0;
    char room[16];

    (void)snprintf(room, sizeof room, "s%03u", sensor);
    range.prefix = kv_slice(room);
    OK(sdb_cursor_open(txn, space, &range, &cursor));
    while ((backwards ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, NULL) == SDB_OK) {
        ck_assert_mem_eq(key.data, room, PREFIX);
        count++;
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return count;
}

/* Pages that are read to find out that there are no odd sensors; then the others are counted. */
static uint64_t pages_used(void)
{
    sdb_stats before = {.size = sizeof before}, after = {.size = sizeof after};

    OK(sdb_stat(db, &before));
    for (unsigned n = 0; n < SENSORS; n++) ck_assert_uint_eq(walk(2 * n + 1, n % 2), 0);
    OK(sdb_stat(db, &after));
    for (unsigned n = 0; n < SENSORS; n++) ck_assert_uint_eq(walk(2 * n, n % 2), READINGS);
    return after.page_misses - before.page_misses;
}

START_TEST(trees_without_such_keys_are_passed_over)
{
    uint64_t plain, filtered;

    options.cache_bytes = MIB;
    make(0);
    plain = pages_used();
    lsm_end();
    make(PREFIX);
    filtered = pages_used();
    ck_assert_uint_lt(filtered * 2, plain);
    lsm_end();
}
END_TEST

START_TEST(ranges_without_a_common_beginning_are_whole)
{
    const sdb_slice lower = {"s010", 4}, upper = {"s0120003", 8};
    sdb_range range = {.lower = &lower, .upper = &upper};
    uint64_t count;
    sdb_txn *txn;

    make(PREFIX);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_count(txn, space, &range, &count));
    ck_assert_uint_eq(count, READINGS + 3);
    range = (sdb_range){.prefix = {"s0", 2}};
    OK(sdb_count(txn, space, &range, &count));
    ck_assert_uint_eq(count, SENSORS * READINGS);
    sdb_txn_abort(txn);
    lsm_end();
}
END_TEST

START_TEST(what_makes_no_sense_is_refused)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *other;

    lsm_begin(SDB_ENGINE_LSM);
    how.filter_prefix = 3;
    SAYS(sdb_keyspace_make(db, "other", &how, &other), SDB_INVALID, "a B+tree has no filters");
    how.engine = SDB_ENGINE_LSM;
    how.filter_prefix = 256;
    SAYS(sdb_keyspace_make(db, "other", &how, &other), SDB_INVALID, "at most 255");
    lsm_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_prefix");
    TCase *cases = tcase_create("prefix");

    tcase_set_timeout(cases, 30);
    tcase_add_test(cases, trees_without_such_keys_are_passed_over);
    tcase_add_test(cases, ranges_without_a_common_beginning_are_whole);
    tcase_add_test(cases, what_makes_no_sense_is_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
