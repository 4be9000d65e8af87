/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_taking.c: rows that a cursor gives many at a time (index/kv/core/above.h): they are those
 * that it would give one by one, and count as read.
 */
#include "tests/index/kv/kv_fixture.h"

#include <endian.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "index/kv/core/above.h"

enum { ROWS = 1000, MOST = 64 };

static sdb_db *db;
static sdb_keyspace *rows;

static sdb_slice key_of(uint64_t row)
{
    static uint8_t room[8];

    put_u64(room, htobe64(row));
    return (sdb_slice){room, sizeof room};
}

static void put(sdb_txn *txn, uint64_t row, const char *value)
{
    OK(sdb_put(txn, rows, key_of(row), kv_slice(value)));
}

/* Every second number is a row's. */
static void setup(void)
{
    sdb_txn *txn;

    OK(sdb_open(":memory:", NULL, &db));
    rows = kv_keyspace(db, "rows");
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (uint64_t row = 0; row < ROWS; row++) put(txn, 2 * row, row % 2 ? "odd" : "even");
    OK(sdb_txn_commit(txn));
}

static void teardown(void)
{
    OK(sdb_close(db));
}

/* Reads all rows before `end`, and returns how many there were and how many were taken. */
static unsigned read_to(sdb_txn *txn, uint64_t end, unsigned most, unsigned *out_taken)
{
    sdb_cursor *cursor;
    sdb_slice key, value, values[MOST];
    uint8_t keys[MOST][8], last[8];
    const sdb_slice upper = {last, sizeof last};
    unsigned count = 0;
    sdb_status status;

    memcpy(last, key_of(end).data, sizeof last);
    OK(sdb_cursor_open(txn, rows, &(sdb_range){.upper = &upper}, &cursor));
    *out_taken = 0;
    while ((status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK) {
        unsigned taken;

        ck_assert_uint_eq(be64toh(get_u64(key.data)), 2 * count++);
        taken = sdb__cursor_take(cursor, values, keys, most);
        *out_taken += taken;
        for (unsigned i = 0; i < taken; i++, count++) {
            ck_assert_uint_eq(be64toh(get_u64(keys[i])), 2 * count);
            ck_assert(kv_is(values[i], count % 2 ? "odd" : "even"));
        }
    }
    ck_assert_int_eq(status, SDB_END);
    sdb_cursor_close(cursor);
    return count;
}

START_TEST(they_are_those_that_come_one_by_one)
{
    static const unsigned flags[] = {SDB_TXN_READ, SDB_TXN_WRITE,
                                     SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE};
    unsigned taken;

    for (unsigned i = 0; i < 3; i++)
        for (unsigned most = 0; most <= MOST; most += 1 + most / 4) {
            sdb_txn *txn = kv_begin(db, flags[i]);

            ck_assert_uint_eq(read_to(txn, 1001, most, &taken), 501);
            ck_assert(most == 0 ? taken == 0 : taken > 200);
            OK(sdb_txn_commit(txn));
        }
}
END_TEST

START_TEST(a_serializable_transaction_has_read_them_and_what_is_between)
{
    for (uint64_t row = 0; row < 1010; row++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
        bool conflicts = row < 1001;
        unsigned taken;

        (void)read_to(txn, 1001, 50, &taken);
        put(txn, 100000, "what was read");
        put(NULL, row, row % 4 ? "odd" : "even");
        IS(sdb_txn_commit(txn), conflicts ? SDB_CONFLICT : SDB_OK);
        if (row % 2) OK(sdb_del(NULL, rows, key_of(row)));
    }
}
END_TEST

/* Merges conflict with what others did to the key if their transaction has read it. */
START_TEST(merges_conflict_with_them)
{
    for (uint64_t row = 0; row < ROWS; row += 10) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
        unsigned taken;

        (void)read_to(txn, 1001, 50, &taken);
        OK(sdb_merge(txn, rows, SDB_MERGE_APPEND, key_of(row), kv_slice("")));
        put(NULL, row, row % 4 ? "odd" : "even");
        IS(sdb_txn_commit(txn), SDB_CONFLICT);
    }
}
END_TEST

/* ---- by their keys ------------------------------------------------------------------------ */

struct getting {
    unsigned count;
    bool meddles; /* another changes the row that comes next, whose leaf has been found */
};

static uint64_t row_at(unsigned i) { return i * 37 % ROWS * 2; }

static sdb_status expect_row(void *context, sdb_slice key, sdb_slice value)
{
    struct getting *g = context;
    uint64_t row = row_at(g->count++);

    ck_assert_uint_eq(be64toh(get_u64(key.data)), row);
    ck_assert(kv_is(value, row % 4 ? "odd" : "even"));
    if (g->meddles) put(NULL, row_at(g->count), "longer than it was, so that leaves are split");
    return SDB_OK;
}

/* How many rows there were before the first that is missing. */
static unsigned get_each(sdb_txn *txn, bool meddles)
{
    static uint8_t keys[ROWS + 1][8];
    struct getting g = {.meddles = meddles};

    for (unsigned i = 0; i <= ROWS; i++) memcpy(keys[i], key_of(i < ROWS ? row_at(i) : 1).data, 8);
    IS(sdb__get_each(txn, rows, keys, ROWS + 1, false, expect_row, &g), SDB_NOTFOUND);
    return g.count;
}

START_TEST(rows_got_together_are_the_snapshots_and_count_as_read)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);

    ck_assert_uint_eq(get_each(txn, _i), ROWS);
    put(txn, 100000, "what was read");
    IS(sdb_txn_commit(txn), _i ? SDB_CONFLICT : SDB_OK);
}
END_TEST

START_TEST(own_changes_count_among_them)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < 3000; i++) put(txn, 100001 + 2 * i, "enough for a large index");
    put(txn, row_at(3), row_at(3) % 4 ? "odd" : "even");
    OK(sdb_del(txn, rows, key_of(row_at(20))));
    ck_assert_uint_eq(get_each(txn, false), 20);
    sdb_txn_abort(txn);
}
END_TEST

static sdb_status expect_own_number(void *count, sdb_slice key, sdb_slice value)
{
    ck_assert(value.size == key.size && memcmp(value.data, key.data, key.size) == 0);
    ++*(unsigned *)count;
    return SDB_OK;
}

/* Over the ends of leaves, and of bytes, and where numbers are left out. */
START_TEST(rows_that_are_neighbours_get_their_own_values)
{
    enum { MANY = 5000, FIRST = 1 << 20 };
    static uint8_t keys[MANY][8];
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    unsigned count = 0, got = 0;

    for (uint64_t row = FIRST; row < FIRST + MANY; row++) {
        if (row % 97 < 3) continue;
        OK(sdb_put(txn, rows, key_of(row), key_of(row)));
        if (row % (uint64_t)_i == 0) memcpy(keys[count++], key_of(row).data, 8);
    }
    OK(sdb_txn_commit(txn));
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb__get_each(txn, rows, keys, count, false, expect_own_number, &got));
    ck_assert_uint_eq(got, count);
    memcpy(keys[0], key_of(FIRST / 97 * 97 + 96).data, 8);
    memcpy(keys[1], key_of(FIRST / 97 * 97 + 97).data, 8);
    IS(sdb__get_each(txn, rows, keys, 2, false, expect_own_number, &got), SDB_NOTFOUND);
    ck_assert_uint_eq(got, count + 1);
    sdb_txn_abort(txn);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("taking");
    TCase *cases = tcase_create("taking");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, they_are_those_that_come_one_by_one);
    tcase_add_test(cases, a_serializable_transaction_has_read_them_and_what_is_between);
    tcase_add_test(cases, merges_conflict_with_them);
    tcase_add_loop_test(cases, rows_got_together_are_the_snapshots_and_count_as_read, 0, 2);
    tcase_add_test(cases, own_changes_count_among_them);
    tcase_add_loop_test(cases, rows_that_are_neighbours_get_their_own_values, 1, 10);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
