/* SPDX-License-Identifier: Apache-2.0 */
/* test_sorted.c: a large commit is applied in an order of its own, to the same end. */
#include <stdio.h>

#include "index/kv/writeset/placed.h"
#include "tests/index/kv/kv_fixture.h"

/* The bits of a key's number say which of its three operations are puts; the others delete. */
START_TEST(the_last_operation_on_each_key_counts)
{
    static const char *const values[] = {"first", "second", "third"};
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *keyspace = kv_make(db, "k", _i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    sdb_txn *batch = kv_begin(db, SDB_TXN_BATCH);
    char key[16];

    for (int turn = 0; turn < 3; turn++)
        for (int i = 0; i < QUIET_MOST; i++) {
            (void)snprintf(key, sizeof key, "%d", i);
            MUST(i >> turn & 1 ? sdb_put(batch, keyspace, kv_slice(key), kv_slice(values[turn]))
                               : sdb_del(batch, keyspace, kv_slice(key)));
        }
    OK(sdb_txn_commit(batch));
    for (int i = 0; i < QUIET_MOST; i++) {
        (void)snprintf(key, sizeof key, "%d", i);
        kv_expect(keyspace, key, i & 4 ? "third" : NULL);
    }
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

/* Each key comes twice. The second time round the last put is out of order. */
START_TEST(puts_in_order_need_no_list)
{
    enum { PUTS = 16 * QUIET_MOST };
    sdb_options options = kv_options(4096);
    struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    struct io *io = kv_disk(1);
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_db *db;
    char key[16];

    options.allocator = &allocator;
    db = kv_open(io, &options);
    keyspace = kv_keyspace(db, "k");
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (int i = 0; i < PUTS; i++) {
        (void)snprintf(key, sizeof key, "%05d", i / 2);
        MUST(sdb_put(txn, keyspace, kv_slice(key), kv_slice(i % 2 ? "b" : "a")));
    }
    if (_i) OK(sdb_put(txn, keyspace, TEXT("00000"), TEXT("b")));
    ledger.largest = 0;
    OK(sdb_txn_commit(txn));
    ck_assert_int_eq(ledger.largest >= PUTS * sizeof(struct placed), _i);
    for (int i = 0; i < PUTS / 2; i += 7) {
        (void)snprintf(key, sizeof key, "%05d", i);
        kv_expect(keyspace, key, "b");
    }
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

enum { ROWS_MAX = 4 * QUIET_MOST, VALUE_MAX = 90 };

static const char *sized_value(int row, int round, char value[VALUE_MAX + 1])
{
    (void)snprintf(value, VALUE_MAX + 1, "%0*d", VALUE_MAX - (row + round) % 3, row + round);
    return value;
}

/* Writes to both keyspaces in turn. `allocations` of the commit succeed, and the next one fails. */
static void put_in_turns(sdb_db *db, sdb_keyspace *const keyspaces[2], int rows, int round,
                         struct kv_ledger *ledger, long allocations)
{
    char key[16], value[VALUE_MAX + 1];
    sdb_status status;

    do {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        for (int i = 0; i < 2 * rows; i++) {
            (void)snprintf(key, sizeof key, "%05d", i / 2);
            MUST(sdb_put(txn, keyspaces[i % 2], kv_slice(key),
                         kv_slice(sized_value(i, round, value))));
        }
        ledger->once = true;
        ledger->left = allocations;
        status = sdb_txn_commit(txn);
        ledger->left = allocations = -1;
    } while (status == SDB_NOMEM);
    OK(status);
    for (int i = 0; i < 2 * rows; i++) {
        (void)snprintf(key, sizeof key, "%05d", i / 2);
        kv_expect(keyspaces[i % 2], key, sized_value(i, round, value));
    }
}

/* Each round resizes the values in full leaves, and appends more than before. */
START_TEST(keyspaces_written_in_turns_get_all_their_values)
{
    enum { ROUNDS = 4 };
    sdb_options options = kv_options(4096);
    struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    struct io *io = kv_disk(1);
    sdb_keyspace *keyspaces[2];
    sdb_db *db;

    options.allocator = &allocator;
    db = kv_open(io, &options);
    keyspaces[0] = kv_keyspace(db, "a");
    keyspaces[1] = kv_keyspace(db, "b");
    for (int round = 0; round < ROUNDS; round++)
        put_in_turns(db, keyspaces, ROWS_MAX / ROUNDS * (round + 1), round, &ledger,
                     round == 1 || round == 2 ? round - 1 : -1);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

START_TEST(a_keyspace_that_was_dropped_meanwhile_takes_nothing)
{
    const sdb_options options = kv_options(4096);
    struct io *io = kv_disk(1);
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, _i ? SDB_TXN_BATCH : SDB_TXN_WRITE);

    for (int i = 0; i <= QUIET_MOST; i++) MUST(sdb_put(txn, keyspace, TEXT("key"), TEXT("a")));
    OK(sdb_keyspace_drop(keyspace));
    SAYS(sdb_txn_commit(txn), _i ? SDB_BUSY : SDB_CONFLICT, "dropped");
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sorted");
    TCase *cases = tcase_create("sorted");

    tcase_add_loop_test(cases, the_last_operation_on_each_key_counts, 0, 2);
    tcase_add_loop_test(cases, puts_in_order_need_no_list, 0, 2);
    tcase_add_test(cases, keyspaces_written_in_turns_get_all_their_values);
    tcase_add_loop_test(cases, a_keyspace_that_was_dropped_meanwhile_takes_nothing, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
