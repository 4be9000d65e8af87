/* SPDX-License-Identifier: Apache-2.0 */
/* node_request_cases.c: the table of idempotency keys. */
#include "services/cluster/node/requests.h"
#include "tests/services/cluster/node/node_cases.h"

struct keyed_request {
    struct outcome outcome;
    struct host *host;
    const char *key;
    unsigned result;
    bool is_replayed;
};

static sdb_status run_keyed_request(void *context, sdb_txn *txn)
{
    struct keyed_request *call = context;
    struct request_table *table = sdb__node_requests(call->host->node);
    sdb_slice found;

    call->is_replayed = sdb__request_load(table, txn, kv_slice(call->key), 1, &found) == SDB_OK;
    if (!call->is_replayed)
        return sdb__request_record(table, txn, kv_slice(call->key), 1,
                                   (sdb_slice){&call->result, sizeof call->result},
                                   sdb__loop_unix_ns(call->host->loop) / NET_MS);
    memcpy(&call->result, found.data, sizeof call->result);
    return SDB_OK;
}

/* Commits `result` under the key, unless it is there. Returns the first result in any case. */
static unsigned request(struct host *host, const char *key, unsigned result)
{
    struct keyed_request call = {.host = host, .key = key, .result = result};

    sdb__node_commit(host->node, run_keyed_request, outcome_begin(&call.outcome));
    const sdb_status status = outcome_await(&call.outcome);

    IS(status, call.is_replayed ? SDB_END : SDB_OK);
    return call.result;
}

START_TEST(a_retry_gets_the_first_result_from_a_member_that_came_by_snapshot)
{
    struct outcome transfer;

    cluster_form(1);
    ck_assert_uint_eq(request(&hosts[0], "order-1", 5), 5);
    ck_assert_uint_eq(request(&hosts[0], "order-1", 6), 5);
    host_join(&hosts[1], &hosts[0]);
    RUN_UNTIL(cluster_voters(&hosts[1]) == 2);
    sdb__node_transfer(hosts[0].node, 0, outcome_begin(&transfer));
    OK(outcome_await(&transfer));
    ck_assert_ptr_eq(cluster_leader(), &hosts[1]);
    ck_assert_uint_eq(request(&hosts[1], "order-1", 7), 5);
    ck_assert_uint_eq(request(&hosts[1], "order-2", 8), 8);
}
END_TEST

static sdb_status record(struct request_table *table, sdb_txn *txn, unsigned key, uint64_t unix_ms)
{
    return sdb__request_record(table, txn, (sdb_slice){&key, sizeof key}, 1, TEXT("r"), unix_ms);
}

static sdb_status find(struct request_table *table, unsigned key, uint64_t fingerprint)
{
    sdb_txn *txn = kv_begin(table->db, SDB_TXN_WRITE);
    sdb_slice result;
    const sdb_status status =
        sdb__request_load(table, txn, (sdb_slice){&key, sizeof key}, fingerprint, &result);

    sdb_txn_abort(txn);
    return status;
}

static uint64_t record_many(struct request_table *table, unsigned from, unsigned to, uint64_t step)
{
    sdb_txn *txn = kv_begin(table->db, SDB_TXN_WRITE);
    uint64_t rows = 0;

    for (unsigned key = from; key < to; key++) MUST(record(table, txn, key, key * step));
    OK(sdb_count(txn, kv_keyspace(table->db, "sdb/requests"), NULL, &rows));
    OK(sdb_txn_commit(txn));
    return rows / 2;
}

START_TEST(the_table_is_bounded_and_keeps_the_newest)
{
    struct request_table table = {.max_rows = 20};

    host_open_database(&hosts[0]);
    table.db = hosts[0].db;
    OK(sdb__request_table_create(&table));
    ck_assert_uint_lt(record_many(&table, 0, 1000, 1), 200);
    for (unsigned key = 980; key < 1000; key++) OK(find(&table, key, 1));
    IS(find(&table, 0, 1), SDB_NOTFOUND);
    table.max_rows = 200; /* at one request a day, age is the limit */
    (void)record_many(&table, 1000, 2000, UINT64_C(86400000));
    IS(find(&table, 999, 1), SDB_NOTFOUND);
}
END_TEST

START_TEST(misuse_of_a_key_is_refused)
{
    static const char large[REQUEST_RESULT_MAX + 1];
    struct request_table table = {0};
    sdb_txn *first, *second;

    host_open_database(&hosts[0]);
    table.db = hosts[0].db;
    OK(sdb__request_table_create(&table));
    first = kv_begin(table.db, SDB_TXN_WRITE);
    second = kv_begin(table.db, SDB_TXN_WRITE);
    SAYS(sdb__request_record(&table, first, TEXT(""), 1, TEXT(""), 0), SDB_LIMIT, "1 to 512");
    SAYS(sdb__request_record(&table, first, TEXT("k"), 1, (sdb_slice){large, sizeof large}, 0),
         SDB_LIMIT, "1048576");
    OK(record(&table, first, 1, 10));
    OK(record(&table, second, 1, 11));
    OK(sdb_txn_commit(first));
    IS(sdb_txn_commit(second), SDB_CONFLICT);
    SAYS(find(&table, 1, 2), SDB_CONSTRAINT, "different request");
}
END_TEST

void add_request_cases(TCase *cases)
{
    tcase_add_test(cases, a_retry_gets_the_first_result_from_a_member_that_came_by_snapshot);
    tcase_add_test(cases, the_table_is_bounded_and_keeps_the_newest);
    tcase_add_test(cases, misuse_of_a_key_is_refused);
}
