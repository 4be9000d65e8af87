/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_dead_entries.c: the cost of a read does not grow with the deletions and versions before it.
 *
 * Cost is the number of dead entries and versions that cursors visit. Every case does ITEMS
 * operations, so a walk over all earlier ones would average ITEMS / 2 steps.
 */
#include <pthread.h>
#include <string.h>

#include "index/kv/core/above.h"
#include "index/kv/read/read.h"
#include "index/kv/txn/txn.h"
#include "tests/index/kv/kv_fixture.h"

enum { ITEMS = 2000, STEPS_PER_READ = 200, NONE = -1 };
/* Bits of a loop test's index. */
enum { BACKWARD = 1, IS_LSM = 2, SPILLS = 4 };

static struct io *io;
static sdb_db *db;
static sdb_keyspace *keyspace;
static unsigned variant;
static _Atomic uint64_t steps, reads;

static void open_database(int index)
{
    sdb_options options = kv_options(4096);

    variant = (unsigned)index;
    options.cache_bytes = (uint64_t)8 * MIB;
    if (variant & SPILLS) options.txn_memory_bytes = (uint64_t)64 * KIB;
    io = kv_disk(1);
    db = kv_open(io, &options);
    keyspace = kv_make(db, "queue", variant & IS_LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    steps = reads = 0;
}

static void close_database(void)
{
    ck_assert_uint_le(steps, reads * STEPS_PER_READ);
    OK(sdb_close(db));
    sdb__io_free(io);
}

/* Items are in ascending key order, or in descending order for BACKWARD. */
static sdb_slice key_of(int item, uint32_t *room)
{
    *room = htobe32(variant & BACKWARD ? ~(uint32_t)item : (uint32_t)item);
    return (sdb_slice){room, sizeof *room};
}

static void put_item(sdb_txn *txn, int item, int value)
{
    uint32_t key;

    MUST(sdb_put(txn, keyspace, key_of(item, &key), (sdb_slice){&value, sizeof value}));
}

static void delete_item(sdb_txn *txn, int item)
{
    uint32_t key;

    MUST(sdb_del(txn, keyspace, key_of(item, &key)));
}

static void put_items(sdb_txn *txn, int count)
{
    sdb_txn *batch = txn ? txn : kv_begin(db, SDB_TXN_BATCH);

    for (int i = 0; i < count; i++) put_item(batch, i, i);
    if (!txn) OK(sdb_txn_commit(batch));
}

/* The value of the first or last item in a range, or NONE. */
static int read_end(sdb_txn *txn, const sdb_range *range, bool last)
{
    bool backward = last != (variant & BACKWARD);
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status;
    int item = NONE;

    MUST(sdb_cursor_open(txn, keyspace, range, &cursor));
    status = (backward ? sdb_cursor_last : sdb_cursor_first)(cursor, &key, &value);
    if (status == SDB_OK) memcpy(&item, value.data, sizeof item);
    if (status != SDB_END) MUST(status);
    steps += sdb__cursor_steps(cursor);
    reads++;
    sdb_cursor_close(cursor);
    return item;
}

static int first_item(sdb_txn *txn)
{
    return read_end(txn, NULL, false);
}

static int last_item(sdb_txn *txn)
{
    return read_end(txn, NULL, true);
}

/* ---- one transaction ---------------------------------------------------------------------- */

START_TEST(transaction_drains_a_queue_with_rollbacks)
{
    sdb_txn *txn;
    uint64_t savepoint;

    open_database(_i);
    put_items(NULL, ITEMS);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (int i = 0; i < ITEMS; i++) {
        MUST(sdb_savepoint_set(txn, &savepoint));
        delete_item(txn, i);
        ck_assert_int_eq(first_item(txn), i + 1 < ITEMS ? i + 1 : NONE);
        MUST(sdb_savepoint_rollback(txn, savepoint));
        ck_assert_int_eq(first_item(txn), i);
        delete_item(txn, i);
        sdb__savepoint_release(txn, savepoint);
    }
    OK(sdb_txn_commit(txn));
    ck_assert_int_eq(kv_stats(db).spilled_bytes > 0, (variant & SPILLS) != 0);
}
END_TEST

/* The pattern of a keep-the-last-N trigger, and of an index on a counter. */
START_TEST(transaction_deletes_its_own_puts)
{
    sdb_txn *txn;

    open_database(_i);
    txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    put_items(txn, 10);
    for (int i = 0; i < ITEMS; i++) {
        put_item(txn, i + 10, i + 10);
        ck_assert_int_eq(first_item(txn), i);
        delete_item(txn, i);
    }
    OK(sdb_txn_commit(txn));
}
END_TEST

START_TEST(transaction_drains_a_queue_by_ranges)
{
    sdb_txn *txn;
    uint32_t key;

    open_database(_i);
    put_items(NULL, ITEMS);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (int i = 0; i < ITEMS; i++) {
        ck_assert_int_eq(first_item(txn), i);
        MUST(sdb_del_range(txn, keyspace, &(sdb_range){.prefix = key_of(i, &key)}));
    }
    OK(sdb_txn_commit(txn));
}
END_TEST

START_TEST(cursor_stops_at_its_bound)
{
    sdb_txn *txn;
    uint32_t key;

    open_database(_i);
    put_items(NULL, ITEMS);
    for (int committed = 0; committed < 2; committed++) {
        txn = kv_begin(db, SDB_TXN_WRITE);
        for (int i = 0; i < ITEMS && !committed; i++) delete_item(txn, i);
        steps = reads = 0;
        ck_assert_int_eq(read_end(txn, &(sdb_range){.prefix = key_of(5, &key)}, false), NONE);
        ck_assert_uint_le(steps, STEPS_PER_READ);
        OK(sdb_txn_commit(txn));
    }
}
END_TEST

/* Most of the transaction's puts are counted in batches, without a step of the cursor each. */
START_TEST(own_puts_are_counted_in_batches)
{
    unsigned count = 0, moves = 0;
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_txn *txn;

    open_database(0);
    put_items(NULL, 2 * ITEMS);
    txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    for (int i = ITEMS; i < 3 * ITEMS; i++) put_item(txn, i, i);
    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (; sdb_cursor_next(cursor, &key, NULL) == SDB_OK; moves++)
        count += 1 + sdb__cursor_skip(cursor, ITEMS, &key);
    sdb_cursor_close(cursor);
    ck_assert_uint_eq(count, (uint64_t)3 * ITEMS);
    ck_assert_uint_le(moves, ITEMS / 20);
    delete_item(NULL, ITEMS / 2);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
}
END_TEST

/* ---- many transactions -------------------------------------------------------------------- */

static void replace_first_item(int first, int added)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    ck_assert_int_eq(first_item(txn), first);
    delete_item(txn, first);
    put_item(txn, added, added);
    MUST(sdb_txn_commit(txn));
}

START_TEST(queue_runs_alone)
{
    open_database(_i);
    put_items(NULL, ITEMS / 2);
    OK(sdb_compact(keyspace, 0, NULL, NULL));
    for (int i = 0; i < ITEMS; i++) replace_first_item(i, i + ITEMS / 2);
}
END_TEST

START_TEST(queue_runs_beside_a_reader)
{
    sdb_txn *reader;

    open_database(_i);
    put_items(NULL, 10);
    reader = kv_begin(db, SDB_TXN_READ);
    for (int i = 0; i < ITEMS; i++) {
        replace_first_item(i, i + 10);
        if (i == 20) OK(sdb_compact(keyspace, 0, NULL, NULL));
        ck_assert_int_eq(first_item(reader), 0);
        ck_assert_int_eq(last_item(reader), 9);
    }
    sdb_txn_abort(reader);
}
END_TEST

START_TEST(seek_copies_few_of_the_deleted_versions)
{
    sdb_txn *reader;
    uint32_t key;

    open_database(_i);
    put_items(NULL, ITEMS);
    reader = kv_begin(db, SDB_TXN_READ);
    OK(sdb_del_range(NULL, keyspace, NULL));
    for (int i = 0; i < ITEMS; i++)
        ck_assert_int_eq(read_end(reader, &(sdb_range){.prefix = key_of(i, &key)}, false), i);
    sdb_txn_abort(reader);
}
END_TEST

START_TEST(hot_row_keeps_few_versions)
{
    sdb_txn *old, *recent;

    open_database(_i);
    put_item(NULL, 0, 0);
    old = kv_begin(db, SDB_TXN_WRITE);
    for (int i = 0; i < ITEMS; i++) {
        recent = kv_begin(db, SDB_TXN_READ);
        put_item(NULL, 0, i + 1);
        ck_assert_int_eq(first_item(old), 0);
        ck_assert_int_eq(first_item(recent), i);
        sdb_txn_abort(recent);
        ck_assert_uint_le(kv_stats(db).version_entries, 10);
    }
    put_item(old, 0, 0);
    IS(sdb_txn_commit(old), SDB_CONFLICT);
}
END_TEST

/* By itself it never spills. Each spill here is under a savepoint, as in a SQL statement. */
START_TEST(hot_row_is_spilled_once_for_each_run)
{
    const int updates = 10 * ITEMS;
    uint64_t savepoint;
    sdb_txn *txn;

    open_database(SPILLS);
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (int i = 0; i < updates; i++) {
        MUST(sdb_savepoint_set(txn, &savepoint));
        put_item(txn, 0, i);
        if (i == updates / 2) ck_assert_uint_eq(kv_stats(db).spilled_bytes, 0);
        if (i >= updates / 2 && i % ITEMS == 0) OK(sdb__writes_spill(&txn->writes));
        sdb__savepoint_release(txn, savepoint);
    }
    ck_assert_int_eq(first_item(txn), updates - 1);
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    ck_assert_uint_lt(kv_stats(db).spilled_bytes, (uint64_t)updates);
    OK(sdb_txn_commit(txn));
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

enum { TOKENS = 3, SLOTS = 200, THREADS = 3 };

/* Moves the first token to a free slot, usually into a gap. Every snapshot has all tokens. */
static sdb_status move_token(sdb_txn *txn, void *context)
{
    unsigned *slot = context;
    sdb_slice value;
    uint64_t count;
    uint32_t key;

    MUST(sdb_count(txn, keyspace, NULL, &count));
    if (count != TOKENS) ck_abort_msg("a snapshot has %d tokens", (int)count);
    delete_item(txn, first_item(txn));
    do {
        *slot = (*slot + 67) % SLOTS;
    } while (sdb_get(txn, keyspace, key_of((int)*slot, &key), &value) == SDB_OK);
    put_item(txn, (int)*slot, (int)*slot);
    return SDB_OK;
}

static void *move_tokens(void *context)
{
    for (unsigned i = suite_counts(200, 1000, 30000); i > 0; i--)
        MUST(sdb_txn_run(db, SDB_TXN_WRITE, move_token, context, 60000));
    return NULL;
}

START_TEST(concurrent_puts_into_gaps_are_seen)
{
    pthread_t threads[THREADS];
    unsigned slots[THREADS];

    open_database(IS_LSM);
    put_items(NULL, TOKENS);
    for (unsigned i = 0; i < THREADS; i++) {
        slots[i] = 50 * i;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, move_tokens, &slots[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    steps = 0; /* it depends on the schedule */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("dead_entries");
    TCase *cases = tcase_create("steps");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, NULL, close_database);
    tcase_add_test(cases, concurrent_puts_into_gaps_are_seen);
    if (!suite_is_quick_tsan()) {
        tcase_add_loop_test(cases, transaction_drains_a_queue_with_rollbacks, 0, 2 * SPILLS);
        tcase_add_loop_test(cases, transaction_deletes_its_own_puts, 0, 2 * SPILLS);
        tcase_add_loop_test(cases, transaction_drains_a_queue_by_ranges, 0, 2 * IS_LSM);
        tcase_add_loop_test(cases, cursor_stops_at_its_bound, 0, 2 * IS_LSM);
        tcase_add_test(cases, own_puts_are_counted_in_batches);
        tcase_add_loop_test(cases, queue_runs_alone, 0, 2 * IS_LSM);
        tcase_add_loop_test(cases, queue_runs_beside_a_reader, 0, 2 * IS_LSM);
        tcase_add_loop_test(cases, seek_copies_few_of_the_deleted_versions, 0, 2 * IS_LSM);
        tcase_add_loop_test(cases, hot_row_keeps_few_versions, 0, 2 * IS_LSM);
        tcase_add_test(cases, hot_row_is_spilled_once_for_each_run);
    }
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
