/* SPDX-License-Identifier: Apache-2.0 */
/* test_topic.c: topics through the C API and SQL, on a simulated disk and a stopped clock. */
#include <pthread.h>
#include <sdb/sql.h>

#include "engine/base/clock.h"
#include "services/messaging/topic/store/topic_store.h"
#include "tests/index/kv/kv_fixture.h"

#define CREATE(...) \
    sdb_topic_create(db, NULL, "t", &(sdb_topic_options){sizeof(sdb_topic_options), __VA_ARGS__})
#define NOTE(...) (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), __VA_ARGS__)

static struct io *disk;
static sdb_options options;
static sdb_db *db;
static char seen[4096];

static void set_up(void)
{
    disk = kv_disk(1);
    options = kv_options(4096);
    db = kv_open(disk, &options);
    kv_clock_ms = 100;
    sdb__db_set_clock(db, kv_tell_time);
}

static void tear_down(void)
{
    OK(sdb_close(db));
    sdb__io_free(disk);
}

static sdb_status publish(sdb_txn *txn, const sdb_topic_producer *producer, const char *key,
                          const char *value)
{
    sdb_topic_message message = {.key = kv_slice(key)};

    if (value) message.value = kv_slice(value);
    return sdb_topic_publish(db, txn, "t", producer, &message, 1);
}

static sdb_status note_message(void *context, const sdb_topic_message *message)
{
    (void)context;
    NOTE("%d:%.*s ", (int)message->offset, (int)message->value.size,
         message->value.data ? (const char *)message->value.data : "");
    return SDB_OK;
}

static const char *read_from(uint64_t offset)
{
    *seen = '\0';
    MUST(sdb_topic_read(db, NULL, "t", 0, offset, note_message, NULL));
    return seen;
}

static const char *poll_as(const char *member, uint64_t limit)
{
    const sdb_topic_consumer consumer = {sizeof consumer, "t", "g", member, 1000, .limit = limit};

    *seen = '\0';
    OK(sdb_topic_poll(db, NULL, &consumer, note_message, NULL));
    return seen;
}

static sdb_status note_owner(void *context, const sdb_topic_partition *partition)
{
    (void)context;
    NOTE("%s", partition->member ? partition->member : "-");
    return SDB_OK;
}

static const char *owners_after_poll(const char *member)
{
    (void)poll_as(member, 0);
    *seen = '\0';
    OK(sdb_topic_partitions(db, NULL, "t", "g", note_owner, NULL));
    return seen;
}

static uint64_t stored_keys(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count;

    OK(sdb_count(txn, kv_keyspace(db, TOPIC_KEYSPACE), NULL, &count));
    sdb_txn_abort(txn);
    return count;
}

START_TEST(offsets_follow_commit_order_without_gaps)
{
    sdb_txn *late;

    OK(CREATE(.partitions = 1));
    late = kv_begin(db, SDB_TXN_WRITE);
    OK(publish(late, NULL, "", "late"));
    OK(publish(NULL, NULL, "", "a"));
    IS(sdb_txn_commit(late), SDB_CONFLICT);
    OK(publish(NULL, NULL, "", "b"));
    ck_assert_str_eq(poll_as("m", 0), "0:a 1:b ");
    late = kv_begin(db, SDB_TXN_WRITE);
    OK(publish(late, NULL, "", "late"));
    OK(sdb_topic_drop(db, NULL, "t"));
    IS(sdb_txn_commit(late), SDB_CONFLICT);
    ck_assert_uint_eq(stored_keys(), 1);
}
END_TEST

START_TEST(repeated_batch_is_published_once_across_a_power_failure)
{
    sdb__db_set_clock(db, NULL);
    OK(CREATE(.partitions = 1));
    OK(publish(NULL, &(sdb_topic_producer){"p", 5}, "", "a"));
    OK(publish(NULL, &(sdb_topic_producer){"p", 6}, "", "b"));
    db = kv_lose_power(disk, &options, db);
    IS(publish(NULL, &(sdb_topic_producer){"p", 5}, "", "a"), SDB_EXISTS);
    IS(publish(NULL, &(sdb_topic_producer){"p", 6}, "", "b"), SDB_EXISTS);
    SAYS(publish(NULL, &(sdb_topic_producer){"p", 6}, "", "x"), SDB_CONSTRAINT, "other messages");
    SAYS(publish(NULL, &(sdb_topic_producer){"p", 8}, "", "x"), SDB_CONSTRAINT, "is 7, got 8");
    SAYS(publish(NULL, &(sdb_topic_producer){"p", 4}, "", "x"), SDB_CONSTRAINT, "is 7, got 4");
    ck_assert_str_eq(read_from(0), "0:a 1:b ");
}
END_TEST

START_TEST(bad_batch_changes_nothing)
{
    sdb_topic_message batch[] = {{.value = TEXT("ok")}, {.value = TEXT("more than ten bytes")}};
    const sdb_topic_producer producer = {"p", 1};
    sdb_txn *txn;

    SAYS(publish(NULL, NULL, "", "a"), SDB_NOTFOUND, "no such topic: t");
    SAYS(sdb_topic_create(db, NULL, "a/b", NULL), SDB_INVALID, "topic name");
    SAYS(CREATE(.partitions = 257), SDB_INVALID, "at most 256");
    OK(CREATE(.max_message_bytes = 10));
    SAYS(CREATE(.partitions = 2), SDB_CONSTRAINT, "cannot change");
    txn = kv_begin(db, SDB_TXN_WRITE);
    SAYS(sdb_topic_publish(db, txn, "t", &producer, batch, 2), SDB_LIMIT, "max_message_bytes");
    batch[1] = (sdb_topic_message){.value = TEXT("x"), .has_partition = 1, .partition = 999};
    SAYS(sdb_topic_publish(db, txn, "t", &producer, batch, 2), SDB_INVALID, "got 999");
    OK(publish(txn, &producer, "", "a"));
    OK(sdb_txn_commit(txn));
    ck_assert_str_eq(read_from(0), "0:a ");
}
END_TEST

START_TEST(partitions_move_only_when_released_or_expired)
{
    OK(CREATE(.partitions = 5));
    ck_assert_str_eq(owners_after_poll("a"), "aaaaa");
    OK(publish(NULL, NULL, "", "x"));
    ck_assert_str_eq(poll_as("b", 0), "");
    ck_assert_str_eq(owners_after_poll("b"), "aaaaa");
    ck_assert_str_eq(owners_after_poll("a"), "aaa--");
    ck_assert_str_eq(owners_after_poll("b"), "aaabb");
    kv_clock_ms += 1000;
    ck_assert_str_eq(owners_after_poll("c"), "aaabb");
    ck_assert_str_eq(owners_after_poll("b"), "aaabb");
    kv_clock_ms += 250;
    ck_assert_str_eq(owners_after_poll("c"), "cc-bb");
    OK(sdb_topic_leave(db, NULL, "t", "g", "b"));
    ck_assert_str_eq(owners_after_poll("c"), "ccccc");
    ck_assert_str_eq(poll_as("c", 0), "0:x ");
}
END_TEST

START_TEST(commit_must_start_at_the_next_message)
{
    OK(CREATE(.retention_messages = 4));
    for (int i = 0; i < 4; i++) OK(publish(NULL, NULL, "", "v"));
    ck_assert_str_eq(poll_as("a", 2), "0:v 1:v ");
    OK(publish(NULL, NULL, "", "v")); /* removes a message that is being processed */
    OK(sdb_topic_commit(db, NULL, "t", "g", 0, 0, 1));
    SAYS(sdb_topic_commit(db, NULL, "t", "g", 0, 1, 3), SDB_CONSTRAINT, "already committed");
    SAYS(sdb_topic_commit(db, NULL, "t", "g", 0, 3, 3), SDB_CONSTRAINT, "must commit offset 2");
    IS(sdb_topic_commit(db, NULL, "t", "g", 0, 2, 5), SDB_INVALID);
    ck_assert_str_eq(poll_as("a", 2), "2:v 3:v ");
    OK(sdb_topic_seek(db, NULL, "t", "g", 0, 0));
    ck_assert_str_eq(poll_as("a", 2), "1:v 2:v ");
    OK(sdb_topic_seek(db, NULL, "t", "g", 0, UINT64_MAX));
    OK(publish(NULL, NULL, "", "new"));
    ck_assert_str_eq(poll_as("a", 2), "5:new ");
    OK(sdb_topic_drop_group(db, NULL, "t", "g"));
    ck_assert_str_eq(poll_as("a", 1), "2:v ");
}
END_TEST

START_TEST(a_dropped_group_keeps_no_offset)
{
    OK(CREATE(.partitions = 2));
    OK(sdb_topic_seek(db, NULL, "t", "g", 0, 0));
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_topic_seek(db, txn, "t", "g", 1, 0));
    OK(sdb_topic_drop_group(db, NULL, "t", "g"));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
}
END_TEST

START_TEST(retention_finishes_in_several_steps)
{
    static sdb_topic_message batch[5000];

    OK(CREATE(.retention_ms = 50));
    for (size_t i = 0; i < 5000; i++) batch[i].value = TEXT("v");
    OK(sdb_topic_publish(db, NULL, "t", NULL, batch, 5000));
    kv_clock_ms += 49;
    OK(sdb_topic_publish(db, NULL, "t", NULL, batch, 3));
    ck_assert_uint_gt(stored_keys(), 5003);
    kv_clock_ms += 1;
    OK(sdb_topic_maintain(db));
    ck_assert_str_eq(read_from(0), "5000:v 5001:v 5002:v ");
    OK(CREATE(.retention_bytes = 16));
    OK(sdb_topic_maintain(db));
    ck_assert_str_eq(read_from(0), "5001:v 5002:v ");
}
END_TEST

/* Message i has the time 100 + i. */
START_TEST(compaction_and_time_lookup_match_a_model)
{
    enum { COUNT = 400, COMPACT = 10, TOMBSTONE = 30, RETAIN = 200 };
    uint64_t random = suite_seed("compaction", 1), offset;
    char keys[COUNT][2] = {""}, wanted[sizeof seen];
    bool is_tombstone[COUNT];

    OK(CREATE(.retention_ms = RETAIN, .compact_after_ms = COMPACT, .tombstone_ms = TOMBSTONE));
    for (int now = 0; now < COUNT; now++, kv_clock_ms++) {
        const int from = (int)random_below(&random, (uint64_t)now + 2);

        keys[now][0] = (char)random_below(&random, 60);
        is_tombstone[now] = keys[now][0] && !random_below(&random, 4);
        MUST(publish(NULL, NULL, keys[now], is_tombstone[now] ? NULL : "v"));
        *seen = '\0';
        for (int i = from; i <= now; i++) {
            bool is_kept = now - i < (is_tombstone[i] ? TOMBSTONE : RETAIN);

            for (int j = i + 1; *keys[i] && j <= now - COMPACT; j++)
                is_kept &= *keys[j] != *keys[i];
            if (is_kept) NOTE("%d:%s ", i, is_tombstone[i] ? "" : "v");
        }
        memcpy(wanted, seen, sizeof seen);
        MUST(sdb_topic_offset_at(db, NULL, "t", 0, 100 + (uint64_t)from, &offset));
        ck_assert_str_eq(read_from(offset), wanted);
    }
    kv_clock_ms += RETAIN;
    OK(sdb_topic_maintain(db));
    ck_assert_uint_eq(stored_keys(), 4); /* no entry of the key index is left */
}
END_TEST

START_TEST(records_are_stored_in_format_1)
{
    const sdb_slice records[][2] = {
        {TEXT("n\0t"), TEXT("\1\1\100\0\0\0\0\7\0\0")},
        {TEXT("t\1gg"), TEXT("\1\306\12\1m\1")},
        {TEXT("t\1h\0"), TEXT("\0\1\1\16\0\0\144\0\0\0")},
        {TEXT("t\1o\0g"), TEXT("\1")},
        {TEXT("t\1z\0\0\0\0\0\0\0\0\0"), TEXT("\144\0\3key\1k\5value\1v")}};
    const sdb_topic_consumer consumer = {sizeof consumer, "t", .group = "g"};

    OK(CREATE(.max_message_bytes = 64, .tombstone_ms = 7));
    OK(publish(NULL, NULL, "k", "v"));
    (void)poll_as("m", 1);
    OK(sdb_topic_commit(db, NULL, "t", "g", 0, 0, 0));
    for (size_t i = 0; i < sizeof records / sizeof *records; i++) {
        sdb_keyspace *keyspace = kv_keyspace(db, TOPIC_KEYSPACE);
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
        sdb_slice value;

        OK(sdb_get(txn, keyspace, records[i][0], &value));
        ck_assert_uint_eq(value.size, records[i][1].size);
        ck_assert_mem_eq(value.data, records[i][1].data, value.size);
        OK(sdb_topic_seek(db, txn, "t", "g", 0, 0));
        OK(sdb_put(txn, keyspace, records[i][0], (sdb_slice){records[i][1].data, value.size - 1}));
        IS(sdb_topic_poll(db, txn, &consumer, note_message, NULL), SDB_CORRUPT);
        sdb_txn_abort(txn);
    }
}
END_TEST

static int note_row(void *context, sdb_stmt *stmt)
{
    const sdb_slice text = sdb_stmt_text(stmt, 0);

    (void)context;
    NOTE("%.*s ", (int)text.size, text.data ? (const char *)text.data : "");
    return 0;
}

static void expect_rows(sdb_sql *sql, const char *text, const char *wanted)
{
    *seen = '\0';
    OK(sdb_sql_exec(sql, text, note_row, NULL));
    ck_assert_str_eq(seen, wanted);
}

START_TEST(sql_publishes_and_consumes_with_its_rows)
{
    static const char consume[] = "INSERT INTO b SELECT value FROM topic_consume('t', 'g', 2)";
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    expect_rows(sql, "BEGIN; CREATE TABLE a(x); SELECT topic_create('t'); CREATE TABLE b(x UNIQUE);"
                "CREATE TRIGGER p AFTER INSERT ON a BEGIN SELECT topic_publish('t', new.x); END;"
                "COMMIT; BEGIN; INSERT INTO a VALUES ('lost'); ROLLBACK;"
                "INSERT INTO a VALUES ('p'), ('q'), ('r'), ('p');"
                "SELECT offset || value FROM topic_read('t')", "1 0p 1q 2r 3p ");
    expect_rows(sql, consume, "");
    IS(sdb_sql_exec(sql, consume, NULL, NULL), SDB_CONSTRAINT);
    expect_rows(sql, "SELECT x FROM b; SELECT name || lag FROM topic_groups('t')", "p q g2 ");
    expect_rows(sql, "SELECT topic_commit('t', 'g', partition, offset) || value "
                "FROM topic_poll('t', 'g')", "1r 1p ");
    for (int i = 0; i < 9; i++)
        OK(sdb_sql_exec(sql, "SELECT topic_publish('t', value) FROM topic_read('t')", NULL, NULL));
    expect_rows(sql, "SELECT topic_publish('t', NULL, 'k', '{\"headers\":{\"a\":\"\\n\",\"\":1}}');"
                "SELECT key || typeof(value) || headers FROM topic_read('t', 0, 2048);"
                "SELECT topic || messages FROM topic_partitions()",
                "2048 knull{\"a\":\"\\n\",\"\":\"1\"} t2049 ");
    sdb_sql_close(sql);
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

static sdb_status forward_message(void *txn, const sdb_topic_message *message)
{
    sdb_topic_message copy = *message;

    return sdb_topic_publish(db, txn, "out", NULL, &copy, 1);
}

static sdb_status forward_batch(sdb_txn *txn, void *context)
{
    const sdb_topic_consumer consumer = {sizeof consumer, "t", "g", .limit = 3, .auto_commit = 1};

    (void)context;
    return sdb_topic_poll(db, txn, &consumer, forward_message, txn);
}

static void *publish_and_forward(void *key)
{
    for (uint64_t i = 0; i < suite_count(100, 5000); i++) {
        sdb_topic_message message = {kv_slice(key), .value = {&i, sizeof i}};

        MUST(sdb_topic_publish(db, NULL, "t", NULL, &message, 1));
        MUST(sdb_txn_run(db, SDB_TXN_WRITE, forward_batch, NULL, 200000));
    }
    return NULL;
}

static sdb_status check_order(void *context, const sdb_topic_message *message)
{
    uint64_t *next = (uint64_t *)context + (*(const char *)message->key.data - '0');

    ck_assert_mem_eq(message->value.data, next, sizeof *next);
    ++*next;
    return SDB_OK;
}

START_TEST(competing_consumers_forward_each_message_once_in_key_order)
{
    char keys[3][2] = {"0", "1", "2"};
    uint64_t counts[3] = {0};
    pthread_t threads[3];

    OK(sdb_close(db));
    OK(sdb_open(":memory:", NULL, &db));
    OK(CREATE(.partitions = 2));
    OK(sdb_topic_create(db, NULL, "out", NULL));
    for (int i = 0; i < 3; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, publish_and_forward, keys[i]), 0);
    for (int i = 0; i < 3; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    OK(sdb_topic_read(db, NULL, "out", 0, 0, check_order, counts));
    for (int i = 0; i < 3; i++) ck_assert_uint_eq(counts[i], suite_count(100, 5000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("topic");
    TCase *rules = tcase_create("rules");

    tcase_set_timeout(rules, 300);
    tcase_add_checked_fixture(rules, set_up, tear_down);
    tcase_add_test(rules, offsets_follow_commit_order_without_gaps);
    tcase_add_test(rules, repeated_batch_is_published_once_across_a_power_failure);
    tcase_add_test(rules, bad_batch_changes_nothing);
    tcase_add_test(rules, partitions_move_only_when_released_or_expired);
    tcase_add_test(rules, commit_must_start_at_the_next_message);
    tcase_add_test(rules, a_dropped_group_keeps_no_offset);
    tcase_add_test(rules, retention_finishes_in_several_steps);
    tcase_add_test(rules, compaction_and_time_lookup_match_a_model);
    tcase_add_test(rules, records_are_stored_in_format_1);
    tcase_add_test(rules, sql_publishes_and_consumes_with_its_rows);
    tcase_add_test(rules, competing_consumers_forward_each_message_once_in_key_order);
    suite_add_tcase(suite, rules);
    return suite_run(suite);
}
