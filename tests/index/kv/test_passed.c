/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_passed.c: a large transaction does not index what it writes into keyspaces that it never
 * reads, and sees all of it if it does after all. Indexed or not, what it replaces is dropped.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/txn.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 600, MARKS_MOST = 4 };
enum { READ, UNREAD, KEYSPACES };

/* The value of each key, as a number; 0: it has none. */
struct model {
    unsigned values[KEYSPACES][KEYS];
};

static struct kv_ledger ledger;
static sdb_allocator allocator;
static struct io *io;
static sdb_db *db;
static sdb_keyspace *keyspaces[KEYSPACES];
static struct model model;
static unsigned last_value;

static void open_with(uint64_t txn_memory_bytes)
{
    sdb_options options = kv_options(4096);

    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    options.txn_memory_bytes = txn_memory_bytes;
    io = kv_disk(1);
    db = kv_open(io, &options);
    keyspaces[READ] = kv_keyspace(db, "read");
    keyspaces[UNREAD] = kv_keyspace(db, "unread");
    model = (struct model){0};
}

static sdb_slice key_of(unsigned number, char room[16])
{
    (void)snprintf(room, 16, "%04u", number);
    return kv_slice(room);
}

static void put(sdb_txn *txn, int keyspace, unsigned number)
{
    unsigned *value = &model.values[keyspace][number];
    char room[16];

    *value = ++last_value;
    MUST(sdb_put(txn, keyspaces[keyspace], key_of(number, room),
                 (sdb_slice){value, sizeof *value}));
}

/* As the entry of an index goes: without a look whether it is there. */
static void del(sdb_txn *txn, int keyspace, unsigned number)
{
    char room[16];

    model.values[keyspace][number] = 0;
    MUST(sdb__del_known(txn, keyspaces[keyspace], key_of(number, room)));
}

static void expect(sdb_txn *txn, int keyspace, unsigned number)
{
    unsigned value = 0;
    char room[16];
    sdb_slice got;
    sdb_status status = sdb_get(txn, keyspaces[keyspace], key_of(number, room), &got);

    if (status != SDB_NOTFOUND) MUST(status);
    if (status == SDB_OK) memcpy(&value, got.data, sizeof value);
    if (value != model.values[keyspace][number])
        ck_abort_msg("key %u of keyspace %d has %u, not %u", number, keyspace, value,
                     model.values[keyspace][number]);
}

static void expect_count(sdb_txn *txn, int keyspace)
{
    unsigned count = 0, wanted = 0;
    sdb_slice key, value;
    sdb_cursor *cursor;

    OK(sdb_cursor_open(txn, keyspaces[keyspace], NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) count++;
    sdb_cursor_close(cursor);
    for (unsigned i = 0; i < KEYS; i++) wanted += model.values[keyspace][i] != 0;
    ck_assert_uint_eq(count, wanted);
}

static void commit_and_close(sdb_txn *txn)
{
    OK(sdb_txn_commit(txn));
    txn = kv_begin(db, SDB_TXN_READ);
    for (unsigned i = 0; i < KEYSPACES * KEYS; i++) expect(txn, (int)(i / KEYS), i % KEYS);
    sdb_txn_abort(txn);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

/* Writes each key of both keyspaces, and reads that of one. */
static void go_round(sdb_txn *txn)
{
    for (unsigned i = 0; i < KEYS; i++) {
        put(txn, UNREAD, i);
        put(txn, READ, i);
        expect(txn, READ, i);
    }
}

START_TEST(what_is_never_read_is_not_indexed)
{
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    go_round(txn);
    ck_assert_uint_eq(txn->writes.index.count, KEYS + PASSED_FROM / 2 - 1);
    expect(txn, UNREAD, KEYS - 1);
    ck_assert_uint_eq(txn->writes.index.count, 2 * KEYS);
    go_round(txn);
    ck_assert_uint_eq(txn->writes.passed_count, 0); /* once is enough */
    commit_and_close(txn);
}
END_TEST

START_TEST(reads_above_all_writes_build_no_index)
{
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (unsigned i = 0; i < KEYS; i++) {
        expect(txn, READ, i);
        put(txn, READ, i);
    }
    ck_assert_uint_eq(txn->writes.index.count, 0);
    expect(txn, READ, KEYS - 1);
    expect_count(txn, READ);
    commit_and_close(txn);
}
END_TEST

/* Moves a cursor on READ to the first key from `number` on, and returns the number after it. */
static unsigned expect_next(sdb_cursor *cursor, unsigned number)
{
    sdb_slice key, value;

    while (!model.values[READ][number]) number++;
    MUST(sdb_cursor_next(cursor, &key, &value));
    if (memcmp(value.data, &model.values[READ][number], sizeof(unsigned)) != 0)
        ck_abort_msg("the cursor did not return key %u", number);
    return number + 1;
}

/* Writes just ahead of an open cursor, so that reads fall on both sides of the bound. */
START_TEST(reads_near_the_bound_see_own_writes)
{
    enum { AHEAD = 4 };
    const bool spills = _i & 1, deletes_ranges = _i & 2;
    uint64_t mark, state = suite_seed("write_bound", 1);
    struct model saved;
    sdb_cursor *cursor;
    sdb_txn *txn;

    open_with(0);
    for (unsigned i = 0; i < KEYS; i++) put(NULL, READ, i);
    txn = kv_begin(db, SDB_TXN_WRITE);
    saved = model;
    OK(sdb_savepoint_set(txn, &mark));
    OK(sdb_cursor_open(txn, keyspaces[READ], NULL, &cursor));
    for (unsigned at = 0; at + AHEAD < KEYS; at = expect_next(cursor, at)) {
        const unsigned what = (unsigned)(random_next(&state) % 16);
        const unsigned number = at + (unsigned)(random_next(&state) % AHEAD);
        char room[16];

        if (what < 4) {
            put(txn, READ, number);
        } else if (what < 8) {
            del(txn, READ, number);
        } else if (what == 8) {
            saved = model;
            MUST(sdb_savepoint_set(txn, &mark));
        } else if (what == 9) {
            MUST(sdb_savepoint_rollback(txn, mark));
            model = saved;
        } else if (what == 10 && spills && txn->writes.count > txn->writes.spilled) {
            MUST(sdb__writes_spill(&txn->writes));
        } else if (what == 11 && deletes_ranges) {
            MUST(sdb_del_range(txn, keyspaces[READ], &(sdb_range){.prefix = key_of(number, room)}));
            model.values[READ][number] = 0;
        }
        expect(txn, READ, at + (unsigned)(random_next(&state) % AHEAD));
    }
    sdb_cursor_close(cursor);
    commit_and_close(txn);
}
END_TEST

/* Keys of 0 to 20 bytes that differ late, or only in trailing zeros. */
START_TEST(bounds_exclude_only_larger_keys)
{
    uint64_t state = 1;
    unsigned excluded = 0;

    for (unsigned round = 0; round < 20000; round++) {
        struct write_bounds bounds = {0};
        uint8_t data[3][20] = {{0}};
        struct bytes keys[3];

        for (unsigned i = 0; i < 3; i++) {
            data[i][random_next(&state) % 20] = 0xff;
            keys[i] = (struct bytes){data[i], random_next(&state) % 21};
        }
        write_bounds_add(&bounds, 1, keys[0]);
        write_bounds_add(&bounds, 1 + BOUND_GROUPS, keys[1]);
        if (!write_bounds_exclude(&bounds, 1, keys[2])) continue;
        excluded++;
        ck_assert(compare_keys(keys[2], keys[0]) > 0 && compare_keys(keys[2], keys[1]) > 0);
    }
    ck_assert_uint_gt(excluded, 1000);
}
END_TEST

/* Reads the other keyspace in one of the ways that there are. */
static void ask(sdb_txn *txn, unsigned way, unsigned number)
{
    if (way == 0) {
        expect(txn, UNREAD, number);
    } else if (way == 1) {
        expect_count(txn, UNREAD);
    } else {
        OK(sdb_del_range(txn, keyspaces[UNREAD], NULL));
        memset(model.values[UNREAD], 0, sizeof model.values[UNREAD]);
    }
}

/* Every other one has so little memory that it is spilled meanwhile. */
START_TEST(whoever_asks_late_sees_all_between_savepoints)
{
    static struct model saved[MARKS_MOST];
    uint64_t marks[MARKS_MOST], state = (uint64_t)_i + 1;
    unsigned mark_count = 0, asks_from = 5000 + 200 * (unsigned)_i;
    bool has_passed = false;
    sdb_txn *txn;

    open_with(_i % 2 ? 512 * KIB : 0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    go_round(txn);
    for (unsigned step = 0; step < 12000; step++) {
        unsigned what = (unsigned)(random_next(&state) % 1000);
        unsigned number = (unsigned)(random_next(&state) % KEYS);

        if (what < 500) {
            put(txn, what % 2, number);
        } else if (what < 700) {
            del(txn, what % 2, number);
        } else if (what < 990) {
            expect(txn, READ, number);
        } else if (what < 995 && mark_count < MARKS_MOST) {
            saved[mark_count] = model;
            OK(sdb_savepoint_set(txn, &marks[mark_count++]));
        } else if (what < 997 && mark_count) {
            mark_count = 1 + number % mark_count;
            OK(sdb_savepoint_rollback(txn, marks[mark_count - 1]));
            model = saved[mark_count - 1];
        } else if (what < 998 && mark_count) {
            sdb__savepoint_release(txn, marks[--mark_count]);
        } else if (step >= asks_from) {
            ask(txn, (unsigned)_i % 3, number);
        }
        has_passed = has_passed || txn->writes.passed_count;
    }
    ck_assert(has_passed);
    commit_and_close(txn);
}
END_TEST

/* What the second round replaced counts again, however far the new index had come. */
START_TEST(an_index_that_finds_no_memory_can_be_rolled_back)
{
    sdb_status status = SDB_NOMEM;
    struct model saved;
    sdb_slice value;
    uint64_t mark;
    long left;

    for (left = 0; status == SDB_NOMEM; left++) {
        sdb_txn *txn;

        open_with(0);
        txn = kv_begin(db, SDB_TXN_WRITE);
        go_round(txn);
        saved = model;
        OK(sdb_savepoint_set(txn, &mark));
        go_round(txn);
        ledger.left = left;
        status = sdb_get(txn, keyspaces[UNREAD], TEXT("0000"), &value);
        ledger.left = -1;
        OK(sdb_savepoint_rollback(txn, mark));
        model = saved;
        commit_and_close(txn);
    }
    OK(status);
    ck_assert_int_gt(left, 2);
}
END_TEST

/* ---- replaced operations ------------------------------------------------------------------ */

enum { PUT_BYTES = 4 + 4 + sizeof(unsigned) }; /* head, key, value */

static void commit_and_expect_logged(sdb_txn *txn, unsigned puts)
{
    const uint64_t before = kv_stats(db).log_body_bytes;

    OK(sdb_txn_commit(txn));
    ck_assert_uint_eq(kv_stats(db).log_body_bytes - before, BODY_HEAD + puts * PUT_BYTES);
    commit_and_close(kv_begin(db, SDB_TXN_WRITE));
}

/* With or without reads, a savepoint around all, and one for each statement. */
START_TEST(rewritten_keys_take_bounded_memory)
{
    const bool reads = _i & 1, has_outer = _i & 2, has_inner = _i & 4;
    const unsigned puts = 20 * KEYS;
    uint64_t outer, inner;
    sdb_txn *txn;

    open_with(256 * KIB);
    txn = kv_begin(db, SDB_TXN_WRITE);
    if (has_outer) OK(sdb_savepoint_set(txn, &outer));
    for (unsigned i = 0; i < puts; i++) {
        if (has_inner) MUST(sdb_savepoint_set(txn, &inner));
        if (reads) expect(txn, READ, i * 7 % KEYS);
        put(txn, READ, i * 7 % KEYS);
        if (has_inner) sdb__savepoint_release(txn, inner);
    }
    ck_assert_uint_eq(kv_stats(db).spilled_bytes, 0);
    ck_assert_uint_lt(txn->writes.count, 5 * KEYS);
    ck_assert_uint_eq(sdb__txn_written_bytes(txn), puts * PUT_BYTES);
    commit_and_expect_logged(txn, KEYS);
}
END_TEST

/* A small set is indexed for that, and a large one sorted. */
START_TEST(a_key_that_is_never_read_is_logged_once)
{
    const unsigned count = _i ? KEYS : KEYS / 3;
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (unsigned i = 0; i < KEYSPACES * count; i++) put(txn, (int)(i % 2), i / 2);
    put(txn, UNREAD, 1);
    put(txn, UNREAD, 1);
    commit_and_expect_logged(txn, KEYSPACES * count);
}
END_TEST

START_TEST(a_batch_logs_all_its_changes)
{
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_BATCH);
    for (unsigned i = 0; i < KEYS; i++) put(txn, READ, 1);
    commit_and_expect_logged(txn, KEYS);
}
END_TEST

static void rewrite(sdb_txn *txn, unsigned keys, unsigned rounds)
{
    for (unsigned i = 0; i < keys * rounds; i++) put(txn, READ, i % keys);
}

START_TEST(compaction_keeps_what_savepoints_need_even_without_memory)
{
    enum { FEW = 20 };
    static struct model saved[2];
    sdb_status status = SDB_NOMEM;
    uint64_t marks[2];
    long left;

    for (left = 0; status == SDB_NOMEM; left++) {
        sdb_txn *txn;

        open_with(0);
        txn = kv_begin(db, SDB_TXN_WRITE);
        for (unsigned i = 0; i < 2; i++) {
            rewrite(txn, FEW, 4);
            saved[i] = model;
            OK(sdb_savepoint_set(txn, &marks[i]));
        }
        rewrite(txn, FEW, 4);
        OK(sdb_del_range(txn, keyspaces[READ], &(sdb_range){.prefix = TEXT("0003")}));
        model.values[READ][3] = 0;
        ledger.left = left;
        status = sdb__writes_compact(&txn->writes);
        ledger.left = -1;
        ck_assert_uint_eq(txn->writes.count, status == SDB_OK ? 3 * FEW : 12 * FEW + 1);
        for (unsigned i = 2; i--;) {
            for (unsigned k = 0; k < FEW; k++) expect(txn, READ, k);
            OK(sdb_savepoint_rollback(txn, marks[i]));
            model = saved[i];
            ck_assert_uint_eq(sdb__txn_written_bytes(txn), (i + 1) * 4 * FEW * PUT_BYTES);
        }
        commit_and_expect_logged(txn, FEW);
    }
    OK(status);
    ck_assert_int_gt(left, 3);
}
END_TEST

START_TEST(a_put_does_not_reuse_an_entry_that_was_rolled_back)
{
    uint64_t mark;
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_savepoint_set(txn, &mark));
    put(txn, READ, 1);
    expect(txn, READ, 1);
    OK(sdb_savepoint_rollback(txn, mark));
    put(txn, READ, 1);
    expect(txn, READ, 1);
    commit_and_expect_logged(txn, 1);
}
END_TEST

/* The slices that a put is given may be the transaction's own, also in memory. */
START_TEST(borrowed_slices_can_be_put_while_the_set_is_compacted)
{
    static uint8_t large[50000];
    sdb_slice key = TEXT("k"), value = {large, sizeof large};
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_txn *txn;

    OK(sdb_open(":memory:", NULL, &db));
    keyspace = kv_keyspace(db, "a");
    txn = kv_begin(db, SDB_TXN_WRITE);
    kv_fill(large, sizeof large, 1);
    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (unsigned i = 0; i < 100; i++) {
        MUST(sdb_put(txn, keyspace, key, value));
        MUST(_i ? sdb_cursor_first(cursor, &key, &value) : sdb_get(txn, keyspace, key, &value));
    }
    ck_assert_uint_lt(txn->writes.count, 30);
    ck_assert(value.size == sizeof large && memcmp(value.data, large, sizeof large) == 0);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    OK(sdb_close(db));
}
END_TEST

START_TEST(merged_runs_keep_a_key_once_for_each_savepoint)
{
    struct model saved = {0};
    uint64_t mark = 0;
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (unsigned run = 0; run < SPILL_FAN; run++) {
        if (run == 5) {
            saved = model;
            OK(sdb_savepoint_set(txn, &mark));
        }
        rewrite(txn, 10, 2);
        OK(sdb__writes_spill(&txn->writes));
    }
    ck_assert_uint_eq(txn->writes.spill->run_count, 1);
    ck_assert_uint_eq(txn->writes.spill->runs[0].op_count, 2 * 10);
    OK(sdb_savepoint_rollback(txn, mark));
    model = saved;
    commit_and_expect_logged(txn, 10);
}
END_TEST

/* Looks for each new key before it puts it. Returns the bytes that were read for each. */
static uint64_t bytes_read_per_key(unsigned count, bool seeks)
{
    uint64_t state = 1, reads;
    sdb_cursor *cursor;
    sdb_slice found;
    sdb_txn *txn;

    open_with(64 * KIB);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_cursor_open(txn, keyspaces[READ], NULL, &cursor));
    reads = kv_stats(db).bytes_read;
    for (unsigned i = 0; i < count; i++) {
        const uint64_t number = random_next(&state);
        const sdb_slice key = {&number, sizeof number};
        static const uint8_t value[200];

        ck_assert(seeks ? sdb_cursor_seek(cursor, key, &found, NULL) >= SDB_OK
                        : sdb_get(txn, keyspaces[READ], key, &found) == SDB_NOTFOUND);
        MUST(sdb_put(txn, keyspaces[READ], key, (sdb_slice){value, sizeof value}));
    }
    reads = kv_stats(db).bytes_read - reads;
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 100 * count);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    commit_and_close(kv_begin(db, SDB_TXN_WRITE));
    return reads / count;
}

/* There are over 20 spills. A get asks their filters, and a seek reads a block of each run. */
START_TEST(lookups_after_a_spill_read_few_blocks)
{
    ck_assert_uint_lt(bytes_read_per_key(4000, _i), _i ? 3 * SPILL_FRESH : SPILL_FRESH / 4);
}
END_TEST

START_TEST(the_last_key_is_found_without_the_runs)
{
    uint64_t read_bytes;
    sdb_cursor *cursor;
    sdb_slice key;
    char room[16];
    sdb_txn *txn;

    open_with(0);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (unsigned i = 0; i < 10; i += 2) put(txn, READ, i);
    OK(sdb__writes_spill(&txn->writes));
    read_bytes = kv_stats(db).bytes_read;
    put(txn, READ, _i ? 7 : 9);
    OK(sdb_cursor_open(txn, keyspaces[READ], NULL, &cursor));
    OK(sdb_cursor_last(cursor, &key, NULL));
    ck_assert(kv_is(key, key_of(_i ? 8 : 9, room).data));
    ck_assert_int_eq(kv_stats(db).bytes_read > read_bytes, _i);
    OK(sdb_cursor_prev(cursor, &key, NULL));
    ck_assert(kv_is(key, key_of(_i ? 7 : 8, room).data));
    sdb_cursor_close(cursor);
    commit_and_close(txn);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("passed");
    TCase *cases = tcase_create("passed"), *bound = tcase_create("bound");
    TCase *replaced = tcase_create("replaced");

    tcase_add_test(cases, what_is_never_read_is_not_indexed);
    tcase_add_test(cases, reads_above_all_writes_build_no_index);
    tcase_add_test(cases, bounds_exclude_only_larger_keys);
    tcase_add_loop_test(cases, whoever_asks_late_sees_all_between_savepoints, 0, 24);
    tcase_add_test(cases, an_index_that_finds_no_memory_can_be_rolled_back);
    suite_add_tcase(suite, cases);
    tcase_add_loop_test(bound, reads_near_the_bound_see_own_writes, 0, 4);
    suite_add_tcase(suite, bound);
    tcase_add_loop_test(replaced, rewritten_keys_take_bounded_memory, 0, 8);
    tcase_add_loop_test(replaced, a_key_that_is_never_read_is_logged_once, 0, 2);
    tcase_add_test(replaced, a_batch_logs_all_its_changes);
    tcase_add_test(replaced, compaction_keeps_what_savepoints_need_even_without_memory);
    tcase_add_test(replaced, a_put_does_not_reuse_an_entry_that_was_rolled_back);
    tcase_add_loop_test(replaced, borrowed_slices_can_be_put_while_the_set_is_compacted, 0, 2);
    tcase_add_test(replaced, merged_runs_keep_a_key_once_for_each_savepoint);
    tcase_add_loop_test(replaced, lookups_after_a_spill_read_few_blocks, 0, 2);
    tcase_add_loop_test(replaced, the_last_key_is_found_without_the_runs, 0, 2);
    suite_add_tcase(suite, replaced);
    return kv_main(suite);
}
