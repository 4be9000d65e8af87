/* SPDX-License-Identifier: Apache-2.0 */
/* test_message_queue.c: work queues through C and SQL, with a clock that the tests move. */
#include <sdb/message_queue.h>
#include <sdb/sql.h>

#include "index/kv/core/above.h"
#include "services/messaging/queue/store/outbox.h"
#include "tests/index/kv/kv_fixture.h"

#define CREATE(...)                                                                                \
    OK(sdb_mq_create(db, NULL, "q", &(sdb_mq_options){sizeof(sdb_mq_options), __VA_ARGS__}))
#define SEND(txn, body, ...)                                                                       \
    sdb_mq_send(db, txn, "q", kv_slice(body),                                                      \
                &(sdb_mq_send_options){sizeof(sdb_mq_send_options), __VA_ARGS__}, &id)
#define SEND_PLAIN(txn, body) SEND(txn, body, .priority = 0)
#define RECEIVES(max, bodies) ck_assert_str_eq(receive(NULL, max), bodies)
#define ROWS_ARE(text, wanted) ck_assert_str_eq(query(text), wanted)
#define COUNTS_ARE(wanted) ROWS_ARE("SELECT ready, delayed, leased, dead FROM queue_list()", wanted)
#define SQL_FAILS(text, status, words) SAYS(sdb_sql_exec(sql, text, NULL, NULL), status, words)

static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_options options;
static struct io *disk;
static sdb_db *db;
static sdb_sql *sql;
static uint64_t id;
static char receipt[SDB_MQ_RECEIPT_SIZE], output[512];

static void use_database(sdb_db *opened)
{
    db = opened;
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void set_up(void)
{
    kv_clock_ms = UINT64_C(1) << 42; /* ahead of the real clock, which recovery uses */
    ledger = (struct kv_ledger){.left = -1};
    allocator = kv_ledger_allocator(&ledger);
    options = kv_options(4096);
    options.allocator = &allocator;
    disk = kv_disk(1);
    use_database(kv_open(disk, &options));
    CREATE(.visibility_ms = 100, .max_attempts = 3, .retry_ms = 10);
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(ledger.out, 0);
    sdb__io_free(disk);
}

static void append(sdb_slice text)
{
    const size_t size = strlen(output);

    (void)snprintf(output + size, sizeof output - size, "%s%.*s", size ? " " : "", (int)text.size,
                   text.size ? (const char *)text.data : "");
}

static int append_row(void *context, sdb_stmt *row)
{
    (void)context;
    for (unsigned i = 0; i < sdb_stmt_columns(row); i++) append(sdb_stmt_text(row, i));
    return 0;
}

static const char *query(const char *text)
{
    *output = '\0';
    OK(sdb_sql_exec(sql, text, append_row, NULL));
    return output;
}

/* Returns the bodies, and keeps the last receipt. */
static const char *receive(sdb_txn *txn, size_t max)
{
    const sdb_mq_message *message;
    sdb_mq_batch *batch;

    *output = '\0';
    OK(sdb_mq_receive(db, txn, "q", max, 0, &batch));
    for (size_t i = 0; (message = sdb_mq_batch_at(batch, i)) != NULL; i++) {
        append(message->body);
        memcpy(receipt, message->receipt, sizeof receipt);
    }
    sdb_mq_batch_free(batch);
    return output;
}

START_TEST(delivers_by_priority_then_in_order)
{
    OK(SEND_PLAIN(NULL, "a"));
    OK(SEND(NULL, "late", .priority = 9, .delay_ms = 50));
    kv_clock_ms -= 10;
    OK(SEND_PLAIN(NULL, "b"));
    OK(SEND(NULL, "high", .priority = 5));
    COUNTS_ARE("3 1 0 0");
    RECEIVES(9, "high a b");
    kv_clock_ms += 59;
    IS(sdb_mq_wait(db, "q", 1), SDB_TIMEOUT);
    kv_clock_ms++;
    COUNTS_ARE("1 0 3 0");
    RECEIVES(9, "late");
}
END_TEST

START_TEST(only_the_latest_receipt_settles_and_only_once)
{
    sdb_txn *slow;

    OK(SEND_PLAIN(NULL, "a"));
    RECEIVES(1, "a");
    OK(sdb_mq_extend(db, NULL, "q", receipt, 500));
    kv_clock_ms += 499;
    RECEIVES(1, "");
    slow = kv_begin(db, SDB_TXN_WRITE);
    kv_clock_ms++;
    OK(sdb_mq_ack(db, slow, "q", "1-1")); /* too late to keep the lease */
    RECEIVES(1, "a");
    IS(sdb_txn_commit(slow), SDB_CONFLICT);
    SAYS(sdb_mq_ack(db, NULL, "q", "1-1"), SDB_NOTFOUND, "stale");
    kv_clock_ms += 1000;
    OK(sdb_mq_ack(db, NULL, "q", receipt));
    IS(sdb_mq_ack(db, NULL, "q", receipt), SDB_NOTFOUND);
    COUNTS_ARE("0 0 0 0");
}
END_TEST

START_TEST(poison_message_backs_off_and_is_set_aside)
{
    OK(SEND_PLAIN(NULL, "poison"));
    for (unsigned delay = 10; delay <= 20; delay *= 2) {
        RECEIVES(1, "poison");
        OK(sdb_mq_nack(db, NULL, "q", receipt, SDB_MQ_BACKOFF, "bad"));
        kv_clock_ms += delay - 1;
        RECEIVES(1, "");
        kv_clock_ms++;
    }
    RECEIVES(1, "poison");
    OK(SEND_PLAIN(NULL, "good"));
    kv_clock_ms += 100;
    RECEIVES(1, "good");
    ROWS_ARE("SELECT attempts, error FROM queue_messages('q', 'dead')", "3 the lease expired");
    IS(sdb_mq_redrive(db, NULL, "q", id, 0, NULL), SDB_NOTFOUND);
    ROWS_ARE("SELECT queue_redrive('q')", "1");
    ROWS_ARE("SELECT attempts, receipt FROM queue_receive('q')", "1 1-4");
    OK(sdb_mq_reject(db, NULL, "q", "1-4", NULL));
    COUNTS_ARE("0 0 1 1");
    OK(sdb_mq_purge(db, NULL, "q", SDB_MQ_DEAD_ONLY));
    COUNTS_ARE("0 0 1 0");
}
END_TEST

START_TEST(ttl_spares_leases_and_dead_letters)
{
    CREATE(.ttl_ms = 10);
    OK(SEND_PLAIN(NULL, "leased"));
    OK(SEND_PLAIN(NULL, "expires"));
    OK(SEND(NULL, "delayed", .delay_ms = 5));
    RECEIVES(1, "leased");
    kv_clock_ms += 10;
    OK(sdb_mq_reject(db, NULL, "q", receipt, NULL));
    RECEIVES(9, "delayed");
    kv_clock_ms += 30000;
    ROWS_ARE("SELECT body FROM queue_messages('q')", "leased");
    COUNTS_ARE("0 0 0 1");
}
END_TEST

START_TEST(dedupe_keys_and_ids_outlive_messages_and_power_failures)
{
    sdb_txn *rival;

    CREATE(.at_most_once = 1, .dedupe_ms = 50);
    rival = kv_begin(db, SDB_TXN_WRITE);
    OK(SEND(NULL, "a", .dedupe_key = "k"));
    OK(SEND(rival, "a", .dedupe_key = "k"));
    IS(sdb_txn_commit(rival), SDB_CONFLICT);
    RECEIVES(9, "a");
    ck_assert_str_eq(receipt, "");
    sdb_sql_close(sql);
    use_database(kv_lose_power(disk, &options, db));
    IS(SEND(NULL, "a", .dedupe_key = "k"), SDB_EXISTS);
    ck_assert_uint_eq(id, 1);
    COUNTS_ARE("0 0 0 0");
    kv_clock_ms += 50;
    OK(SEND(NULL, "a", .dedupe_key = "k"));
    ck_assert_uint_gt(id, 1);
}
END_TEST

START_TEST(producers_conflict_only_with_a_drop)
{
    sdb_txn *txns[3];

    OK(SEND_PLAIN(NULL, "a"));
    for (int i = 0; i < 3; i++) txns[i] = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    ck_assert_str_eq(receive(txns[0], 9), "a");
    for (int i = 0; i < 3; i++) OK(SEND_PLAIN(txns[i], "b"));
    CREATE(.visibility_ms = 100, .max_attempts = 3, .retry_ms = 10);
    for (int i = 3; i--;) OK(sdb_txn_commit(txns[i]));
    query("BEGIN; SELECT queue_send('q', 'prepared'); PREPARE TRANSACTION 'p'");
    OK(SEND_PLAIN(NULL, "c"));
    RECEIVES(9, "b b b c");
    query("COMMIT PREPARED 'p'");
    RECEIVES(9, "prepared");
    txns[0] = kv_begin(db, SDB_TXN_WRITE);
    OK(SEND_PLAIN(txns[0], "orphan"));
    OK(sdb_mq_drop(db, NULL, "q"));
    IS(sdb_txn_commit(txns[0]), SDB_CONFLICT);
    COUNTS_ARE("");
}
END_TEST

START_TEST(bad_input_changes_nothing)
{
    SQL_FAILS("SELECT queue_send('q', zeroblob(1048577))", SDB_LIMIT, "at most 1048576 bytes");
    SQL_FAILS("SELECT queue_send('q', nullif(value, 300)) FROM generate_series(1, 300)",
              SDB_INVALID, "not be NULL");
    SQL_FAILS("SELECT queue_send('q', 1, '{\"dely_ms\": 1}')", SDB_INVALID, "dely_ms");
    SQL_FAILS("SELECT queue_send('typo', 1)", SDB_INVALID, "no queue \"typo\"");
    SQL_FAILS("SELECT queue_send('sdb.jobs', 1)", SDB_INVALID, "reserved");
    SQL_FAILS("SELECT queue_create('a b')", SDB_INVALID, "queue name");
    SQL_FAILS("SELECT queue_create('p', '{\"push_authorization\": \"a\\nB: c\"}')", SDB_INVALID,
              "printable");
    SQL_FAILS("SELECT queue_ack('q', '1')", SDB_INVALID, "malformed receipt");
    SQL_FAILS("SELECT queue_redrive('q', NULL)", SDB_INVALID, "NULL");
    SQL_FAILS("SELECT count(*) FROM queue_receive('q', 1001)", SDB_INVALID, "1 to 1000");
    SAYS(SEND(NULL, "a", .priority = 10), SDB_INVALID, "priority");
    SAYS(SEND(NULL, "a", .delay_ms = UINT64_MAX), SDB_INVALID, "delay_ms");
    COUNTS_ARE("0 0 0 0");
    query("SELECT queue_send('q', zeroblob(1048576)) FROM generate_series(1, 5)");
    ROWS_ARE("SELECT count(*), typeof(body) FROM queue_receive('q', 9) GROUP BY 2", "4 blob");
}
END_TEST

START_TEST(select_that_writes_is_a_write_statement)
{
    query("CREATE TABLE t(a); CREATE VIEW v AS SELECT queue_send('q', 1);"
          "CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT queue_send('q', new.a); END;"
          "BEGIN; INSERT INTO t VALUES ('a'), ('b'); SAVEPOINT s; SELECT queue_send('q', 'no');"
          "ROLLBACK TO s; EXPLAIN QUERY PLAN SELECT queue_send('q', 'no')");
    SQL_FAILS("SELECT queue_send('q', 'no'), queue_ack('q', '9-9')", SDB_CONSTRAINT, "stale");
    ROWS_ARE("COMMIT; SELECT changes()", "2");
    SQL_FAILS("SELECT * FROM v", SDB_INVALID, "a view");
    SQL_FAILS("PRAGMA query_only = 1; SELECT count(*) FROM queue_receive('q')", SDB_READONLY,
              "readonly");
    query("PRAGMA query_only = 0; EXPLAIN ANALYZE SELECT queue_send('q', 'c');"
          "SELECT queue_send('q', 'd') AS id ORDER BY id;"
          "WITH s(id) AS (SELECT queue_send('q', 'e')) SELECT id, id FROM s WHERE id > 0");
    ROWS_ARE("SELECT body FROM queue_receive('q') LEFT JOIN t", "a a");
    ROWS_ARE("CREATE TABLE acked(body); INSERT INTO acked SELECT iif(queue_ack('q', receipt), "
             "body, '') FROM queue_receive('q', 9) RETURNING body", "b c d e");
    query("SELECT queue_purge('q'); SELECT queue_send('q', 1) FROM generate_series(1, 300);"
          "SELECT queue_send('q', body) FROM queue_messages('q')");
    COUNTS_ARE("600 0 0 0");
}
END_TEST

START_TEST(query_sends_only_for_its_result_rows)
{
    query("CREATE TABLE t AS SELECT value AS a FROM generate_series(1, 500)");
    SQL_FAILS("SELECT queue_send('q', a) FROM t LIMIT 2", SDB_INVALID, "LIMIT in a subquery");
    SQL_FAILS("SELECT queue_send('q', 1) AS id WHERE id", SDB_INVALID, "repeat its write");
    query("SELECT queue_send('q', a) FROM (SELECT a FROM t LIMIT 2);"
          "SELECT queue_send('q', a) FROM (SELECT a FROM t ORDER BY -a LIMIT 1 OFFSET 1);"
          "SELECT queue_send('q', a) AS id FROM t WHERE a = 7 ORDER BY id;"
          "SELECT CASE WHEN a = 8 THEN queue_send('q', a) END FROM t;"
          "SELECT count(queue_send('q', a)) FROM t WHERE a = 9;"
          "SELECT queue_send('q', a) FROM t GROUP BY a HAVING sum(a) = 10");
    RECEIVES(99, "1 2 499 7 8 9 10");
}
END_TEST

START_TEST(clients_cannot_read_or_take_outbox_messages)
{
    OK(sdb__outbox_send(db, NULL, "sdb.mail", TEXT("secret"), NULL, &id));
    ROWS_ARE("SELECT id, length(body) FROM queue_messages('sdb.mail')", "1 0");
    SQL_FAILS("SELECT count(*) FROM queue_receive('sdb.mail')", SDB_INVALID, "reserved");
    SQL_FAILS("SELECT queue_purge('sdb.mail')", SDB_INVALID, "reserved");
    SQL_FAILS("SELECT queue_delete('sdb.mail', 1)", SDB_INVALID, "only dead letters");
    ROWS_ARE("SELECT name, ready FROM queue_list()", "q 0 sdb.mail 1");
}
END_TEST

START_TEST(missing_table_is_not_taken_for_a_function)
{
    SQL_FAILS("SELECT * FROM events_log", SDB_INVALID, "no such table: events_log");
    query("CREATE TABLE queue_list AS SELECT 'own' AS name");
    ROWS_ARE("SELECT a.name, b.name FROM queue_list a, queue_list() b", "own q");
}
END_TEST

START_TEST(stored_format_is_stable)
{
    static const char wanted[] = "\1\1\2\0\0\0\5\14\0hi";
    const sdb_slice key = TEXT("q\0m\0\0\0\0\0\0\0\1");
    sdb_keyspace *keyspace = kv_keyspace(db, MQ_KEYSPACE);
    size_t size;

    kv_clock_ms = 5;
    OK(SEND(NULL, "hi", .priority = 2, .delay_ms = 7));
    OK(sdb_get_copy(keyspace, key, output, sizeof output, &size));
    ck_assert(size == sizeof wanted - 1 && !memcmp(output, wanted, size));
    OK(sdb_get_copy(keyspace, TEXT("q\0i\26\0\0\0\0\0\0\0\14\0\0\0\0\0\0\0\1"), output, 1, &size));
    OK(sdb_put(NULL, keyspace, key, TEXT("\2\1\2\0\0\0\5\14\0hi")));
    SQL_FAILS("SELECT * FROM queue_messages('q')", SDB_INVALID, "needs a newer sdb");
}
END_TEST

START_TEST(failed_allocation_changes_nothing)
{
    sdb_status status = SDB_NOMEM;

    for (long allowed = 0; status == SDB_NOMEM; allowed++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
        sdb_mq_batch *batch = NULL;
        sdb_status sent;

        ledger.once = true;
        ledger.left = allowed;
        sent = SEND_PLAIN(txn, "a");
        status = sent == SDB_OK ? sdb_mq_receive(db, txn, "q", 1, 0, &batch) : sent;
        ledger.left = -1;
        sdb_mq_batch_free(batch);
        ck_assert_str_eq(receive(txn, 1), sent == SDB_OK && status != SDB_OK ? "a" : "");
        sdb_txn_abort(txn);
    }
    OK(status);
}
END_TEST

enum { WORKERS = 3, EACH = 100 };

static void *work(void *context)
{
    atomic_int *seen = context;

    for (unsigned done = 0; done < EACH;) {
        const sdb_mq_message *message;
        sdb_mq_batch *batch;

        MUST(sdb_mq_wait(db, "q", UINT64_MAX));
        MUST(sdb_mq_receive(db, NULL, "q", 1, 0, &batch));
        message = sdb_mq_batch_at(batch, 0);
        if (message) {
            MUST(sdb_mq_ack(db, NULL, "q", message->receipt));
            seen[message->id - 1]++;
            done++;
        }
        sdb_mq_batch_free(batch);
    }
    return NULL;
}

START_TEST(threads_receive_each_message_once)
{
    atomic_int seen[WORKERS * EACH] = {0};
    pthread_t threads[WORKERS];

    for (int i = 0; i < WORKERS; i++) ck_assert(!pthread_create(&threads[i], NULL, work, seen));
    for (int i = 0; i < WORKERS * EACH; i++) MUST(SEND_PLAIN(NULL, "a"));
    for (int i = 0; i < WORKERS; i++) pthread_join(threads[i], NULL);
    for (int i = 0; i < WORKERS * EACH; i++) ck_assert_int_eq(seen[i], 1);
}
END_TEST

static uint64_t pages_for_a_receive(void)
{
    const uint64_t before = sdb__db_pages(db);

    RECEIVES(1, "a");
    return sdb__db_pages(db) - before;
}

START_TEST(receive_does_not_scan_delayed_or_leased_messages)
{
    uint64_t few;

    query("SELECT queue_send('q', 'a') FROM generate_series(1, 1000)");
    few = pages_for_a_receive();
    query("SELECT queue_send('q', 'a', json_object('delay_ms', value % 2)) "
          "FROM generate_series(1, 22000); SELECT count(*) FROM queue_receive('q', 1000)");
    ck_assert_uint_le(pages_for_a_receive(), 3 * few);
    ROWS_ARE("SELECT is_estimate, leased, delayed BETWEEN 10000 AND 14000 FROM queue_list()",
             "1 1002 1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("message_queue");
    TCase *cases = tcase_create("queues");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, threads_receive_each_message_once);
    if (!suite_is_quick_tsan()) {
        tcase_add_test(cases, delivers_by_priority_then_in_order);
        tcase_add_test(cases, only_the_latest_receipt_settles_and_only_once);
        tcase_add_test(cases, poison_message_backs_off_and_is_set_aside);
        tcase_add_test(cases, ttl_spares_leases_and_dead_letters);
        tcase_add_test(cases, dedupe_keys_and_ids_outlive_messages_and_power_failures);
        tcase_add_test(cases, producers_conflict_only_with_a_drop);
        tcase_add_test(cases, bad_input_changes_nothing);
        tcase_add_test(cases, select_that_writes_is_a_write_statement);
        tcase_add_test(cases, query_sends_only_for_its_result_rows);
        tcase_add_test(cases, clients_cannot_read_or_take_outbox_messages);
        tcase_add_test(cases, missing_table_is_not_taken_for_a_function);
    tcase_add_test(cases, stored_format_is_stable);
        tcase_add_test(cases, failed_allocation_changes_nothing);
        tcase_add_test(cases, receive_does_not_scan_delayed_or_leased_messages);
    }
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
