/* SPDX-License-Identifier: Apache-2.0 */
/* group_store_cases.c: orders of requests to a group that a simulation seldom reaches. */
#include "tests/services/cluster/shard/shard_cases.h"
#include "tests/services/cluster/shard/store_fixture.h"

#define FAR_FUTURE_MS (INT64_C(1) << 46)

static struct store_pair pair;

static void set_up(void)
{
    pair.db = NULL;
    SUCCEEDS(store_pair_open(&pair));
}

static void tear_down(void)
{
    store_pair_discard(&pair);
    SUCCEEDS(sdb_close(pair.db));
}

static sdb_status send_op(enum shard_message_type type, uint64_t time, struct shard_op op)
{
    struct text_writer ops = {.allocator = &sdb__mem_default};
    sdb_status status;

    op.keyspace = 1;
    sdb__shard_write_op(&ops, &op);
    status = store_run(&pair.source, (struct shard_message){type, .txn.time = time,
                                                            .groups = TEXT("\0\1"),
                                                            .ops = written_bytes(&ops)});
    writer_done(&ops);
    return status;
}

/* A request of a transaction that increments the key "a". */
static sdb_status send_step(enum shard_message_type type, uint64_t time)
{
    return send_op(type, time, (struct shard_op){SHARD_ADD, .key = TEXT("a"), .number = 1});
}

static void assert_stored(const struct group_store *store, sdb_slice expected)
{
    sdb_slice value = {NULL, 0};

    SUCCEEDS(sdb_get(store->txn, store->rows, TEXT("\0\0\0\1da"), &value));
    ck_assert_int_eq(slice_order(value, expected), 0);
}

static sdb_status copy_page(struct row_key *cursor)
{
    struct shard_message request = {SHARD_EXPORT, .keyspace = 1, .version = 1,
                                    .lower = row_slice(cursor)};

    TRY(store_run(&pair.source, request));
    request.type = SHARD_IMPORT;
    request.ops = pair.source.reply.ops;
    request.upper = pair.source.reply.lower;
    TRY(store_run(&pair.destination, request));
    *cursor = pair.destination.resume;
    return SDB_OK;
}

START_TEST(a_decision_after_a_recovery_fails)
{
    SUCCEEDS(send_step(SHARD_DECIDE, 5));
    SUCCEEDS(send_step(SHARD_RESOLVE, 10));
    ck_assert_uint_eq(pair.source.reply.number, 0);
    ck_assert_int_eq(send_step(SHARD_DECIDE, 10), SDB_BUSY);
    SUCCEEDS(send_step(SHARD_DECIDE, pair.source.reply.txn.time + 1));
    SUCCEEDS(send_step(SHARD_RESOLVE, 5));
    ck_assert_uint_eq(pair.source.reply.number, 1);
    assert_stored(&pair.source, TEXT("2"));
}
END_TEST

START_TEST(a_frozen_shard_waits_for_prepared_transactions_and_keeps_expiries)
{
    struct row_key cursor = {0};
    uint64_t expiry_ms = 0;

    SUCCEEDS(send_op(SHARD_EXECUTE, 0, (struct shard_op){SHARD_PUT, 1, TEXT("a"), TEXT("7"),
                                                         .number = FAR_FUTURE_MS}));
    SUCCEEDS(send_step(SHARD_PREPARE, 1));
    SUCCEEDS(copy_page(&cursor));
    assert_stored(&pair.destination, TEXT("7"));
    ck_assert_int_eq(copy_page(&cursor), SDB_END);
    pair.shard->phase = SHARD_FROZEN;
    ck_assert_int_eq(copy_page(&cursor), SDB_END);
    SUCCEEDS(send_step(SHARD_COMMIT, 1));
    SUCCEEDS(send_step(SHARD_COMMIT, 1));
    ck_assert_int_eq(send_step(SHARD_EXECUTE, 0), SDB_BUSY);
    SUCCEEDS(copy_page(&cursor));
    ck_assert(pair.source.reply.flags & SHARD_FINAL);
    assert_stored(&pair.destination, TEXT("8"));
    SUCCEEDS(sdb_expiry_get(pair.source.txn, pair.destination.rows, TEXT("\0\0\0\1da"),
                            &expiry_ms));
    ck_assert_uint_eq(expiry_ms, FAR_FUTURE_MS);
}
END_TEST

START_TEST(pages_are_imported_only_in_order_and_carry_deletes)
{
    struct row_key cursor = {0}, stale = {0};
    sdb_slice value;

    SUCCEEDS(send_step(SHARD_EXECUTE, 0));
    SUCCEEDS(copy_page(&cursor));
    SUCCEEDS(send_op(SHARD_EXECUTE, 0, (struct shard_op){SHARD_DELETE, .key = TEXT("a")}));
    SUCCEEDS(copy_page(&stale));
    assert_stored(&pair.destination, TEXT("1"));
    ck_assert_int_eq(slice_order(row_slice(&stale), row_slice(&cursor)), 0);
    SUCCEEDS(copy_page(&cursor));
    ck_assert_int_eq(sdb_get(pair.source.txn, pair.destination.rows, TEXT("\0\0\0\1da"), &value),
                     SDB_NOTFOUND);
}
END_TEST

START_TEST(a_scan_needs_the_current_map_and_waits_only_for_older_locks)
{
    struct shard_message scan = {SHARD_SCAN, .keyspace = 1, .number = 10};
    uint64_t first_sequence = UINT64_MAX;

    SUCCEEDS(send_step(SHARD_PREPARE, 1));
    ck_assert_int_eq(sdb__group_store_run(&pair.source, &scan, &first_sequence), SDB_END);
    SUCCEEDS(send_step(SHARD_COMMIT, 1));
    SUCCEEDS(send_step(SHARD_PREPARE, 2));
    SUCCEEDS(sdb__group_store_run(&pair.source, &scan, &first_sequence));
    ck_assert_uint_eq(pair.source.reply.number, 1);
    scan.version++;
    ck_assert_int_eq(store_run(&pair.source, scan), SDB_BUSY);
}
END_TEST

TCase *group_store_cases(void)
{
    TCase *cases = tcase_create("store");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, a_decision_after_a_recovery_fails);
    tcase_add_test(cases, a_frozen_shard_waits_for_prepared_transactions_and_keeps_expiries);
    tcase_add_test(cases, pages_are_imported_only_in_order_and_carry_deletes);
    tcase_add_test(cases, a_scan_needs_the_current_map_and_waits_only_for_older_locks);
    return cases;
}
