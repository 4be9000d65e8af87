/* SPDX-License-Identifier: Apache-2.0 */
/* test_taken_messages.c: a query returns each message that it takes from a topic or a queue. */
#include <sdb/arrow.h>

#include "tests/sql/sql_fixture.h"

static struct io *disk;
static sdb_db *db;
static sdb_sql *sql;

/* Each has the messages a to e, in a column named v. */
static const char *const sources[] = {
    "(SELECT value AS v FROM topic_consume('t', 'g'))",
    "(SELECT body AS v FROM queue_receive('once', 9))",
    "(SELECT body AS v FROM queue_receive('leased', 9))"};
enum { SOURCES = sizeof sources / sizeof *sources };

static void set_up(void)
{
    const sdb_options options = kv_options(4096);

    disk = kv_disk(1);
    db = kv_open(disk, &options);
    kv_clock_ms = 100;
    sdb__db_set_clock(db, kv_tell_time);
    MUST(sdb_sql_open(db, NULL, &sql));
    MUST(sdb_sql_exec(sql,
                      "SELECT topic_create('t'), queue_create('once', '{\"at_most_once\": true}'),"
                      "queue_create('leased', '{\"max_attempts\": 1}');"
                      "SELECT topic_publish('t', char(value)), queue_send('once', char(value)),"
                      "queue_send('leased', char(value)) FROM generate_series(97, 101);"
                      "CREATE TABLE log(v UNIQUE)", NULL, NULL));
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    MUST(sdb_close(db));
    sdb__io_free(disk);
}

/* Replaces the @ of a statement by a source. The result lasts until the next call. */
static const char *with_source(const char *pattern, int source)
{
    static char text[400];
    const char *at = strchr(pattern, '@');

    (void)snprintf(text, sizeof text, "%.*s%s%s", (int)(at - pattern), pattern, sources[source],
                   at + 1);
    return text;
}

#define REST_IS(wanted) GIVES(with_source("SELECT v FROM @", _i), wanted)

START_TEST(a_query_that_could_drop_rows_is_refused)
{
    static const char *const cases[][2] = {
        {"SELECT v FROM @ LIMIT 1", "LIMIT"},
        {"SELECT v FROM @ LIMIT -1 OFFSET 1", "OFFSET"},
        {"SELECT v FROM @ UNION ALL SELECT 1 LIMIT 1", "LIMIT"},
        {"INSERT INTO log SELECT v FROM @ LIMIT 1", "LIMIT"},
        {"CREATE TABLE c AS SELECT v FROM @ LIMIT 1", "LIMIT"},
        {"WITH m AS MATERIALIZED (SELECT v FROM @) SELECT v FROM m LIMIT 1", "LIMIT"},
        {"SELECT v FROM @ WHERE v = 'a'", "WHERE"},
        {"SELECT v, count(*) FROM @ GROUP BY v HAVING v = 'a'", "HAVING"},
        {"SELECT v FROM @ QUALIFY row_number() OVER () = 1", "filter"},
        {"SELECT DISTINCT ON (length(v)) v FROM @", "filter"},
        {"SELECT DISTINCT length(v) FROM @", "duplicates"},
        {"SELECT v FROM @ GROUP BY length(v)", "duplicates"},
        {"SELECT v FROM @ WHERE false", "WHERE"},
        {"SELECT v, count(*) FROM @", "neither grouped"},
        {"SELECT upper(v), max(v) FROM @ GROUP BY length(v)", "neither grouped"},
        {"SELECT (SELECT v), count(*) FROM @", "neither grouped"},
        {"SELECT v, topic_publish('t', 'seen') FROM @", "beside a call that writes"},
        {"SELECT v FROM (SELECT v, queue_send('once', 1) FROM @)", "beside a call that writes"},
        {"SELECT v FROM @ EXCEPT SELECT 'a'", "EXCEPT"},
        {"SELECT 'a' INTERSECT SELECT v FROM @ UNION ALL SELECT 1", "INTERSECT"},
        {"SELECT * FROM @ JOIN log USING (v)", "LEFT JOIN"},
        {"SELECT * FROM @ CROSS JOIN log", "LEFT JOIN"},
        {"SELECT * FROM log LEFT JOIN @ USING (v)", "LEFT JOIN"},
        {"SELECT * FROM @ AS m SEMI JOIN log ON log.v = m.v", "could drop"},
        {"SELECT * FROM (SELECT 'a' AS w) SEMI JOIN @ ON v = w", "could drop"},
        {"SELECT * FROM (SELECT 'a' AS w) ASOF JOIN @ ON w >= v", "could drop"},
        {"/* sdb:standard */ SELECT unnest(list_value()) FROM @", "could drop"},
        {"COPY (SELECT v FROM @) TO 'unwritten.csv'", "COPY would lose"},
        {"SELECT (SELECT v FROM @)", "subquery"},
        {"SELECT EXISTS (SELECT v FROM @)", "subquery"},
        {"DELETE FROM log WHERE v IN (SELECT v FROM @)", "subquery"},
        {"UPDATE log SET v = m.v FROM @ AS m", "UPDATE"},
        {"MERGE INTO log USING @ AS m ON log.v = m.v WHEN MATCHED THEN DELETE", "MERGE"},
        {"EXPLAIN ANALYZE SELECT v FROM @", "EXPLAIN ANALYZE"},
        {("CREATE TRIGGER g AFTER INSERT ON log BEGIN SELECT v FROM @ LIMIT 1; END;"
          "INSERT INTO log VALUES (1)"), "LIMIT"},
        {("DROP TRIGGER g; CREATE TRIGGER g AFTER INSERT ON log BEGIN SELECT v FROM @; END;"
          "INSERT INTO log VALUES (1)"), "a SELECT in a trigger"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        BALKS(with_source(cases[i][0], _i), cases[i][1]);
    BALKS("SELECT body, queue_ack('leased', receipt) FROM queue_receive('leased', 9)", "for each");
    REST_IS("a;b;c;d;e");
}
END_TEST

START_TEST(a_query_that_keeps_every_row_runs)
{
    static const char *const cases[][2] = {
        {"SELECT m.v FROM @ AS m LEFT JOIN log USING (v) ORDER BY 1 DESC", "e;d;c;b;a"},
        {"SELECT count(*), max(v) FROM @ GROUP BY length(v)", "5|e"},
        {"SELECT length(v) + 1 AS n, count(*) FROM @ GROUP BY n", "2|5"},
        {"SELECT v, count(*) FROM @ GROUP BY 1", "a|1;b|1;c|1;d|1;e|1"},
        {("INSERT INTO log SELECT v FROM @ WHERE true ON CONFLICT DO UPDATE SET v = 0;"
          "SELECT count(*) FROM log"), "5"},
        {("CREATE TRIGGER g AFTER INSERT ON log BEGIN SELECT count(*) FROM @; END;"
          "INSERT INTO log VALUES (1)"), ""},
        {("CREATE TRIGGER g AFTER INSERT ON log BEGIN SELECT topic_create(v) FROM @; END;"
          "INSERT INTO log VALUES (1); SELECT count(*) FROM topic_partitions()"), "6"},
        {"SELECT 1 UNION SELECT 1 UNION ALL SELECT v FROM @", "1;a;b;c;d;e"},
        {"INSERT INTO log SELECT v FROM @; SELECT count(*) FROM log", "5"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        DO("BEGIN");
        GIVES(with_source(cases[i][0], _i), cases[i][1]);
        REST_IS("");
        DO("ROLLBACK");
    }
    GIVES("SELECT value FROM (SELECT 't' AS name), topic_consume(name, 'h', 2)", "a;b");
}
END_TEST

START_TEST(a_statement_that_fails_takes_nothing)
{
    DO("INSERT INTO log VALUES ('c')");
    for (int is_open = 0; is_open < 2; is_open++) {
        BALKS(with_source("INSERT OR FAIL INTO log SELECT v FROM @", _i), "UNIQUE");
        BALKS(with_source("SELECT json(iif(v = 'd', v, 1)) FROM @", _i), "JSON");
        DO(is_open ? "COMMIT" : "BEGIN");
    }
    GIVES("SELECT v FROM log", "c");
    REST_IS("a;b;c;d;e");
}
END_TEST

START_TEST(a_call_that_could_drop_rows_is_refused)
{
    static const char *const queries[] = {"SELECT v FROM @", "SELECT max(v) FROM @",
                                          "SELECT v, count(*) FROM @ GROUP BY v",
                                          "SELECT v FROM @ UNION ALL SELECT count(*)"};
    struct ArrowArrayStream stream;
    sdb_stmt *stmt;

    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        ck_assert_int_eq(sdb_sql_exec(sql, with_source(queries[i], _i), NULL, NULL), SDB_INVALID);
        ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "without a callback could drop the messages"));
    }
    MUST(sdb_stmt_prepare(sql, with_source(queries[0], _i), SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert_int_eq(sdb_stmt_arrow(stmt, 0, &stream), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "could drop the messages"));
    sdb_stmt_free(stmt);
    MUST(sdb_sql_exec(sql, with_source("EXPLAIN QUERY PLAN SELECT v FROM @", _i), NULL, NULL));
    DO("BEGIN");
    REST_IS("a;b;c;d;e");
    DO("ROLLBACK");
    MUST(sdb_sql_exec(sql, with_source("SELECT count(*) AS skipped FROM @", _i), NULL, NULL));
    REST_IS("");
}
END_TEST

static int abort_at(void *letter, sdb_stmt *stmt)
{
    return *(const char *)sdb_stmt_text(stmt, 0).data == *(const char *)letter;
}

START_TEST(the_row_at_which_a_callback_aborts_goes_back)
{
    char letters[] = "be";

    for (char *letter = letters; *letter; letter++)
        ck_assert_int_eq(sdb_sql_exec(sql, with_source("SELECT v FROM @", _i), abort_at, letter),
                         SDB_CANCELLED);
    REST_IS("e");
}
END_TEST

/* Steps to the row with this value, and reads it. */
static sdb_stmt *read_until(const char *text, char last)
{
    sdb_stmt *stmt;

    MUST(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    do MUST(sdb_stmt_step(stmt));
    while (*(const char *)sdb_stmt_text(stmt, 0).data != last);
    return stmt;
}

START_TEST(unread_messages_go_back)
{
    sdb_stmt *stmt = read_until(with_source("SELECT v FROM @", _i), 'a');

    sdb_stmt_reset(stmt);
    MUST(sdb_stmt_step(stmt));
    ck_assert_mem_eq(sdb_stmt_text(stmt, 0).data, "b", 1);
    MUST(sdb_stmt_step(stmt)); /* a cursor that looks ahead has not returned this row */
    sdb_stmt_free(stmt);
    sdb_stmt_free(read_until(with_source("SELECT v FROM @ ORDER BY v DESC", _i), 'e'));
    sdb_stmt_free(read_until(with_source("SELECT v FROM @", _i), 'c'));
    sdb_stmt_free(read_until(with_source("SELECT v FROM @ ORDER BY v DESC", _i), 'd'));
    REST_IS("");
}
END_TEST

START_TEST(messages_that_the_statement_has_passed_on_stay_taken)
{
    GIVES("SELECT topic_create('out')", "1");
    sdb_stmt_free(read_until(with_source("SELECT v, topic_publish('out', v) FROM @", _i), 'a'));
    REST_IS("");
    GIVES("SELECT count(*) FROM topic_read('out')", "5");
}
END_TEST

START_TEST(a_give_back_follows_the_transaction_of_its_take)
{
    static const struct {
        const char *before, *between, *after, *rest;
    } cases[] = {{"BEGIN", "", "", "b;c;d;e"},
                 {"BEGIN", "", "COMMIT", "b;c;d;e"},
                 {"BEGIN", "", "ROLLBACK", "a;b;c;d;e"},
                 {"BEGIN", "COMMIT", "", "b;c;d;e"},
                 {"BEGIN", "ROLLBACK", "", "a;b;c;d;e"},
                 {"", "BEGIN", "ROLLBACK", "b;c;d;e"},
                 {"BEGIN", "SAVEPOINT s", "ROLLBACK TO s; COMMIT", "b;c;d;e"},
                 {"BEGIN; SAVEPOINT s", "ROLLBACK TO s", "COMMIT", "a;b;c;d;e"},
                 {"BEGIN; SAVEPOINT s", "RELEASE s; SAVEPOINT t", "ROLLBACK TO t; COMMIT",
                  "b;c;d;e"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sdb_stmt *stmt;

        DO(cases[i].before);
        stmt = read_until(with_source("SELECT v FROM @", _i), 'a');
        DO(cases[i].between);
        sdb_stmt_free(stmt);
        DO(cases[i].after);
        REST_IS(cases[i].rest);
        tear_down();
        set_up();
    }
}
END_TEST

START_TEST(a_group_goes_back_in_each_partition_unless_it_was_moved)
{
    static const char consume[] = "SELECT value FROM topic_consume('two', 'g', 3)";
    sdb_stmt *stmt;

    GIVES("SELECT topic_create('two', '{\"partitions\": 2}');"
          "SELECT topic_publish('two', char(97 + value), NULL, json_object('partition', value / 2))"
          " FROM generate_series(0, 3)", "1;0;1;0;1");
    stmt = read_until(consume, 'a');
    GIVES(consume, "d");
    sdb_stmt_free(stmt);
    stmt = read_until(consume, 'b');
    GIVES("SELECT topic_seek('two', 'g', '{\"end\": true}')", "1");
    sdb_stmt_free(stmt);
    GIVES(consume, "");
}
END_TEST

START_TEST(a_consumer_writes_for_each_row_beside_a_producer)
{
    sdb_sql *producer;
    sdb_stmt *stmt;
    sdb_status status;

    MUST(sdb_sql_open(db, NULL, &producer));
    MUST(sdb_stmt_prepare(sql, with_source("SELECT v FROM @", _i), SDB_SQL_WHOLE, &stmt, NULL));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
        MUST(sdb_sql_exec(producer, "SELECT topic_publish('t', 'z'), queue_send('once', 'z'), "
                          "queue_send('leased', 'z')", NULL, NULL));
        DO("INSERT INTO log VALUES (NULL)");
    }
    ck_assert_int_eq(status, SDB_END);
    sdb_stmt_free(stmt);
    sdb_sql_close(producer);
    GIVES("SELECT count(*) FROM log", "5");
    REST_IS("z;z;z;z;z");
}
END_TEST

#define TAKE(limit) "SELECT value FROM topic_consume('t', 'g', " #limit ")"

START_TEST(a_give_back_leaves_later_commits_alone)
{
    sdb_stmt *stmt = read_until(TAKE(3), 'a');

    GIVES(TAKE(1), "d");
    sdb_stmt_free(stmt);
    if (_i == 0) {
        GIVES(TAKE(9), "b;c;e");
    } else if (_i == 1) {
        GIVES("SELECT value FROM topic_poll('t', 'g')", "b;c");
        BALKS("SELECT topic_commit('t', 'g', 0, 1, 4)", "already committed offset 3");
        BALKS("SELECT topic_commit('t', 'g', 0, 4)", "must commit offset 1");
        GIVES("SELECT topic_commit('t', 'g', 0, 1); SELECT topic_commit('t', 'g', 0, 2)", "1;1");
        BALKS("SELECT topic_commit('t', 'g', 0, 3)", "already committed offset 3");
        GIVES(TAKE(9), "e");
    } else if (_i == 2) {
        GIVES("SELECT topic_seek('t', 'g', '{\"offset\": 2}');" TAKE(9), "1;c;d;e");
    } else {
        GIVES("SELECT topic_create('t', '{\"retention_messages\": 3}');"
              "SELECT topic_publish('t', 'f')", "1;5");
        GIVES("SELECT value FROM topic_poll('t', 'g'); SELECT topic_commit('t', 'g', 0, 4, 5)",
              "e;f;1");
    }
    GIVES(TAKE(9), "");
}
END_TEST

START_TEST(a_program_gives_back_single_messages)
{
    GIVES(TAKE(4) "; SELECT topic_give_back('t', 'g', 0, 1)", "a;b;c;d;1");
    GIVES("SELECT topic_give_back('t', 'g', 0, 1), topic_give_back('t', 'g', 0, 4)", "1|1");
    BALKS("SELECT topic_give_back('t', 'g', 0, 5)", "has not been published");
    BALKS("SELECT topic_give_back('t', 'g', NULL, 1)", "must not be NULL");
    GIVES(TAKE(9), "b;e");
    GIVES("SELECT topic_seek('t', 'g', '{\"end\": true}'); SELECT topic_give_back('t', 'g', 0, 1);"
          TAKE(9), "1;0");
    GIVES("INSERT INTO log SELECT receipt FROM queue_receive('leased');"
          "SELECT queue_give_back('leased', v) FROM log;"
          "SELECT body, attempts FROM queue_receive('leased')", "1;a|1");
    BALKS("SELECT queue_give_back('leased', v) FROM log", "stale receipt");
}
END_TEST

START_TEST(overlapping_queries_return_each_message_once)
{
    enum { MESSAGES = 300, QUERIES = 5 };
    sdb_stmt *queries[QUERIES];
    bool is_returned[MESSAGES] = {false};
    uint32_t random = (uint32_t)_i;

    GIVES("SELECT count(topic_publish('t', 1)) FROM generate_series(6, 300)", "295");
    for (int i = 0; i < QUERIES; i++)
        MUST(sdb_stmt_prepare(sql, "SELECT \"offset\" FROM topic_consume('t', 'g', 7)",
                              SDB_SQL_WHOLE, &queries[i], NULL));
    for (int count = 0, steps = 0; count < MESSAGES; steps++) {
        random = random * 1664525 + 1013904223;
        sdb_stmt *query = queries[(random >> 8) % QUERIES];

        ck_assert_int_lt(steps, 20L * MESSAGES);
        if (random >> 30 == 0) {
            sdb_stmt_reset(query);
        } else if (sdb_stmt_step(query) == SDB_OK) {
            ck_assert(!is_returned[sdb_stmt_int(query, 0)]);
            is_returned[sdb_stmt_int(query, 0)] = true;
            count++;
        }
    }
    for (int i = 0; i < QUERIES; i++) sdb_stmt_free(queries[i]);
    GIVES(TAKE(9), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("taken messages");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_loop_test(cases, a_query_that_could_drop_rows_is_refused, 0, SOURCES);
    tcase_add_loop_test(cases, a_query_that_keeps_every_row_runs, 0, SOURCES);
    tcase_add_loop_test(cases, a_statement_that_fails_takes_nothing, 0, SOURCES);
    tcase_add_loop_test(cases, a_call_that_could_drop_rows_is_refused, 0, SOURCES);
    tcase_add_loop_test(cases, the_row_at_which_a_callback_aborts_goes_back, 0, SOURCES);
    tcase_add_test(cases, a_program_gives_back_single_messages);
    tcase_add_loop_test(cases, unread_messages_go_back, 0, SOURCES);
    tcase_add_loop_test(cases, messages_that_the_statement_has_passed_on_stay_taken, 0, SOURCES);
    tcase_add_loop_test(cases, a_give_back_follows_the_transaction_of_its_take, 0, SOURCES);
    tcase_add_test(cases, a_group_goes_back_in_each_partition_unless_it_was_moved);
    tcase_add_loop_test(cases, a_consumer_writes_for_each_row_beside_a_producer, 0, SOURCES);
    tcase_add_loop_test(cases, a_give_back_leaves_later_commits_alone, 0, 4);
    tcase_add_loop_test(cases, overlapping_queries_return_each_message_once, 0, 4);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
