/* SPDX-License-Identifier: Apache-2.0 */
/* test_events.c: the event store and its projections, through C and SQL on a simulated disk. */
#include <pthread.h>
#include <sdb/projection.h>

#include "tests/index/kv/kv_fixture.h"

#define DEFINITION(options, schema, handlers)                                                      \
    "{" options "\"schema\":\"" schema "\",\"handlers\":{" handlers "}}"
#define INLINE "\"inline\":true,\"stream_prefix\":\"i\","
#define TABLE "CREATE TABLE {t}(n INT CHECK (n >= 0)); CREATE INDEX {by_n} ON {t}(n)"
#define HANDLER(options, body) DEFINITION(options, TABLE, "\"*\":\"" body "\"")
#define COPY(options) HANDLER(options, "INSERT INTO {t} VALUES (new.data)")
#define LOG "SELECT position || stream || version FROM events_log()"
#define TABLE_ROWS "SELECT n FROM t ORDER BY n"
#define ROWS_ARE(query, expected) ck_assert_str_eq(rows(query), expected)
#define EXEC(text) sdb_sql_exec(sql, text, NULL, NULL)

static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_options options;
static struct io *disk;
static sdb_db *db;
static sdb_sql *sql;

static void set_up(void)
{
    ledger.left = -1;
    allocator = kv_ledger_allocator(&ledger);
    options = kv_options(4096);
    options.allocator = &allocator;
    disk = kv_disk(1);
    db = kv_open(disk, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(disk);
    ck_assert_int_eq(ledger.out, 0);
}

static int add_row(void *context, sdb_stmt *row)
{
    const sdb_slice value = sdb_stmt_text(row, 0);
    char *text = context;
    const size_t size = strlen(text);

    (void)snprintf(text + size, KIB - size, "%s%.*s", size ? " " : "", (int)value.size,
                   value.size ? (const char *)value.data : "");
    return 0;
}

static const char *rows(const char *query)
{
    static char text[KIB];

    *text = '\0';
    OK(sdb_sql_exec(sql, query, add_row, text));
    return text;
}

static sdb_status append(sdb_txn *txn, const char *stream, int64_t expected, const char *data)
{
    const sdb_event_data event = {.type = "T", .data = data};

    return sdb_events_append(db, txn, &(sdb_event_batch){stream, expected, &event, 1}, NULL);
}

/* ---- events ------------------------------------------------------------------------------- */

START_TEST(a_deletion_and_its_checks_are_one_transaction)
{
    OK(append(NULL, "a", 0, "1"));
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_events_delete(db, txn, "a", 1, NULL));
    OK(append(NULL, "a", 1, "2"));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_events_snapshot(db, txn, "a", 2, "\"private\""));
    OK(sdb_events_delete(db, NULL, "a", 2, NULL));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
}
END_TEST

START_TEST(refused_or_repeated_append_changes_nothing)
{
    sdb_event_data events[] = {{"T", "1", "{}", "x"}, {"T", "2", NULL, "y"}};
    sdb_event_batch batch = {"a", 0, events, 2};
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_append_result result;

    IS(append(txn, "a", 0, "1"), SDB_READONLY);
    sdb_txn_abort(txn);
    for (int i = 0; i < 2; i++) {
        OK(sdb_events_append(db, NULL, &batch, &result));
        ck_assert(result.version == 2 && result.position == 2 && result.is_duplicate == i);
    }
    txn = kv_begin(db, SDB_TXN_WRITE);
    batch.expected_version = SDB_EVENTS_ANY;
    events[1].data = "3";
    SAYS(sdb_events_append(db, txn, &batch, NULL), SDB_CONSTRAINT, "\"x\" is already used");
    events[0].id = "z";
    SAYS(sdb_events_append(db, txn, &batch, NULL), SDB_CONSTRAINT, "\"y\" is already used");
    SAYS(append(txn, "a", 1, "1"), SDB_CONSTRAINT, "at version 2, not 1");
    SAYS(append(txn, "a", 3, "1"), SDB_CONSTRAINT, "at version 2, not 3");
    SAYS(append(txn, "a\n", 0, "1"), SDB_INVALID, "stream name");
    SAYS(append(txn, "a", 2, "\"\n\""), SDB_INVALID, "JSON");
    OK(sdb_txn_commit(txn));
    SAYS(EXEC("SELECT events_append('a', '$snapshot')"), SDB_INVALID, "$");
    SAYS(EXEC("SELECT events_append(printf('%256s', ''), 'T')"), SDB_INVALID, "255");
    ROWS_ARE(LOG, "1a1 2a2");
    ROWS_ARE("SELECT events_append(printf('%255s', ''), 'T', 1, 0, printf('%255s', ''))", "1");
}
END_TEST

START_TEST(positions_follow_commit_order)
{
    sdb_txn *slow = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    sdb_txn *loser = kv_begin(db, SDB_TXN_WRITE);

    OK(append(slow, "slow", 0, "1"));
    OK(append(loser, "fast", 0, "1"));
    OK(append(NULL, "fast", 0, "1"));
    IS(sdb_txn_commit(loser), SDB_CONFLICT);
    OK(sdb_txn_commit(slow));
    ROWS_ARE(LOG, "1fast1 2slow1");
}
END_TEST

START_TEST(rollbacks_leave_no_gaps)
{
    OK(sdb_projection_define(sql, "p", COPY(INLINE)));
    OK(EXEC("CREATE TABLE u(s); CREATE TRIGGER e AFTER INSERT ON u BEGIN "
            "SELECT events_append(new.s, 'T', 1); END;"
            "BEGIN; INSERT INTO u VALUES ('a'); SAVEPOINT s;"
            "INSERT INTO u VALUES ('b'), ('i'), ('c'); ROLLBACK TO s;"
            "INSERT INTO u VALUES ('c'), ('b'), ('i'), ('a')"));
    ROWS_ARE("SELECT quote(position) FROM events_read('a')", "1 NULL");
    ROWS_ARE("SELECT changes() || last_insert_rowid()", "45");
    IS(EXEC("INSERT INTO u VALUES ('i'), ('')"), SDB_INVALID);
    OK(EXEC("PREPARE TRANSACTION 'x'; COMMIT PREPARED 'x'"));
    ROWS_ARE(LOG, "1a1 2c1 3b1 4i1 5a2");
    ROWS_ARE(TABLE_ROWS, "1");
}
END_TEST

START_TEST(reads_state_as_of_a_version_or_time)
{
    sdb__db_set_clock(db, kv_tell_time);
    for (int version = 1; version <= 40; version++) {
        kv_clock_ms = version == 22 ? 5 : 10 * (uint64_t)version; /* the clock steps back once */
        OK(append(NULL, "a", version - 1, "1"));
        if (version % 2 == 0) OK(sdb_events_snapshot(db, NULL, "a", (uint64_t)version, "0"));
    }
#define READ(json) "SELECT type || version FROM events_read('a', '{" json "}')"
    ROWS_ARE(READ("\"snapshot\":true,\"to\":11"), "$snapshot10 T11");
    ROWS_ARE(READ("\"snapshot\":true,\"after\":6,\"to\":9"), "T7 T8 T9");
    ROWS_ARE(READ("\"snapshot\":true,\"until_ms\":339"), "$snapshot32 T33");
    ROWS_ARE(READ("\"backward\":true,\"after\":19,\"until_ms\":210"), "T22 T21 T20");
    ROWS_ARE(READ("\"until_ms\":9"), "");
    IS(sdb_events_snapshot(db, NULL, "a", 41, "0"), SDB_NOTFOUND);
}
END_TEST

START_TEST(reads_format_1_and_reports_damage)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "sdb/events");
    const sdb_slice key = TEXT("ea\0\0\0\0\0\0\0\0\1");

    OK(sdb_put(NULL, keyspace, TEXT("l\0\0\0\0\0\0\0\0\1"), TEXT("\1\1\7a\0")));
    IS(EXEC(LOG), SDB_CORRUPT);
    OK(sdb_put(NULL, keyspace, key, TEXT("\1\1\7T\0[]\0x\0{}\0")));
    ROWS_ARE("SELECT time_ms || type || data || id || metadata FROM events_log()", "7T[]x{}");
    OK(sdb_put(NULL, keyspace, key, TEXT("\2")));
    SAYS(EXEC(LOG), SDB_INVALID, "format version 2");
}
END_TEST

static int count_in_order(void *count, const sdb_event *event)
{
    ck_assert_uint_eq(event->position, ++*(uint64_t *)count);
    return 0;
}

START_TEST(delivered_events_survive_a_power_failure)
{
    sdb_event_query query = {.size = sizeof query};
    uint64_t count = 0;

    OK(EXEC("PRAGMA synchronous = OFF;"
            "SELECT events_append(value % 7, 'T') FROM generate_series(1, 1100)"));
    IS(sdb_events_subscribe(db, &query, 0, count_in_order, &count), SDB_TIMEOUT);
    ck_assert(count == 1100 && query.after == count);
    sdb_sql_close(sql);
    db = kv_lose_power(disk, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    ROWS_ARE("SELECT sum(version) FROM events_streams()", "1100");
}
END_TEST

/* ---- projections -------------------------------------------------------------------------- */

START_TEST(inline_projection_shares_the_commit)
{
    sdb_txn *early = kv_begin(db, SDB_TXN_WRITE);

    OK(append(early, "i", 0, "9"));
    OK(sdb_projection_define(sql, "p", COPY(INLINE)));
    IS(sdb_txn_commit(early), SDB_CONFLICT);
    SAYS(append(NULL, "i", 0, "1"), SDB_INVALID, "sdb_events_append_sql");
    OK(append(NULL, "other", 0, "8"));
    SAYS(EXEC("SELECT events_append('i', 'T', -1)"), SDB_CONSTRAINT, "projection \"p\"");
    ROWS_ARE("SELECT events_append('i', 'T', value) FROM generate_series(1, 2)", "1 2");
    ROWS_ARE(TABLE_ROWS, "1 2");
    OK(sdb_projection_drop(sql, "p"));
    OK(append(NULL, "i", 2, "1"));
    ROWS_ARE("SELECT name FROM sqlite_schema", "");
}
END_TEST

START_TEST(rebuild_replaces_the_live_tables_when_it_has_caught_up)
{
    OK(EXEC("SELECT projection_define('p', '" COPY("") "'); CREATE VIEW mine AS SELECT * FROM t;"
            "SELECT events_append('a', 'T', 1), events_append('a', 'It''s', 2);"
            "SELECT projections_run()"));
    OK(sdb_projection_define(sql, "p", COPY("")));
    ROWS_ARE("SELECT state || lag FROM projections_list()", "live0");
    IS(sdb_projection_define(sql, "q", COPY("")), SDB_EXISTS);
    OK(sdb_projection_define(sql, "p", DEFINITION("", TABLE,
                             "\"It's\":[\"INSERT INTO {t} -- a comment\", \"VALUES ('{t}');\"],"
                             "\"*\":\"INSERT INTO {t} VALUES (10 * new.data)\"")));
    ROWS_ARE("SELECT state || lag FROM projections_list()", "live0 building2");
    ROWS_ARE(TABLE_ROWS, "1 2");
    OK(EXEC("SELECT projections_run() FROM t"));
    ROWS_ARE("SELECT n FROM mine ORDER BY n", "10 {t}");
    ROWS_ARE("SELECT count(*) FROM sqlite_schema WHERE type = 'table'", "1");
}
END_TEST

static const char *const failing[] = {
    COPY(""),
    HANDLER("", "INSERT INTO {t} VALUES (abs(new.data)); "
                "SELECT RAISE(FAIL, 'no') WHERE new.version = 2"),
    HANDLER("", "INSERT OR ROLLBACK INTO {t} VALUES (new.data)"),
    HANDLER("", "INSERT INTO {t} VALUES (iif(new.version = 2, events_append(1, 1), new.data))"),
    HANDLER("", "INSERT INTO {t} VALUES (iif(new.version = 2, projection_drop('p'), new.data))")};

START_TEST(failing_handler_stops_only_its_projection)
{
    OK(sdb_projection_define(sql, "p", failing[_i]));
    OK(sdb_projection_define(sql, "q", DEFINITION("", "", "\"T\":\"SELECT 1\"")));
    OK(EXEC("SELECT events_append('a', 'T', value) FROM json_each('[1, -2, 3]')"));
    for (int i = 0; i < 2; i++) {
        SAYS(sdb_projections_run(sql), SDB_CONSTRAINT, "T at position 2");
        ROWS_ARE("SELECT name || position FROM projections_list()", "p1 q3");
        OK((i ? sdb_projection_skip : sdb_projection_retry)(sql, "p"));
    }
    OK(sdb_projections_run(sql));
    ROWS_ARE(TABLE_ROWS, "1 3");
}
END_TEST

START_TEST(bad_definition_changes_nothing)
{
#define SCHEMA(text) DEFINITION("", text, "\"T\":\"SELECT 1\"")
    static const char *const cases[][2] = {
        {"{", "JSON"},
        {DEFINITION("", TABLE, ""), "handlers"},
        {SCHEMA("COMMIT"), "plain CREATE TABLE"},
        {SCHEMA("CREATE TABLE {t} AS SELECT 1"), "plain CREATE TABLE"},
        {SCHEMA("CREATE TABLE t(a)"), "write {t}"},
        {SCHEMA("CREATE INDEX {i} ON mine(a)"), "write {mine}"},
        {SCHEMA("CREATE TABLE {t}(a REFERENCES mine)"), "foreign keys"},
        {HANDLER("", "DELETE FROM mine"), "write {mine}"},
        {HANDLER("", "SELECT 1; END; DROP TABLE mine"), "only INSERT"},
        {HANDLER("", "SELECT new.missing"), "no such column"},
        {HANDLER("", "SELECT * FROM read_csv('a.csv')"), "cannot read files"}};

    OK(EXEC("BEGIN; CREATE TABLE mine(a)"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        SAYS(sdb_projection_define(sql, "p", cases[i][0]), SDB_INVALID, cases[i][1]);
    ROWS_ARE("COMMIT; SELECT name FROM sqlite_schema UNION SELECT name FROM projections_list()",
             "mine");
}
END_TEST

static void check_projection_matches_log(void)
{
    OK(sdb_projections_run(sql));
    ROWS_ARE("SELECT (SELECT group_concat(n) FROM (" TABLE_ROWS ")) = (SELECT group_concat(n) FROM "
             "(SELECT data + 0 AS n FROM events_log() WHERE stream GLOB 'i*' ORDER BY n))", "1");
}

START_TEST(projection_is_exact_after_any_allocation_fails)
{
    bool has_failed = true;

    for (long allowed = 0; has_failed; allowed += suite_counts(101, 29, 1)) {
        long before;

        OK(sdb_projection_define(sql, "p", COPY(INLINE)));
        OK(EXEC("SELECT events_append('i', 'T', 1)"));
        before = ledger.asked;
        ledger.once = true;
        ledger.left = allowed;
        (void)!EXEC("SELECT events_append('i', 'T', 2), events_append('a', 'T')");
        (void)!sdb_projection_rebuild(sql, "p");
        (void)!sdb_projections_run(sql);
        has_failed = ledger.asked - before > allowed;
        ledger.left = -1;
        sdb_sql_close(sql);
        (void)!sdb_close(db); /* a failure inside a commit makes the handle unusable */
        db = kv_open(disk, &options);
        OK(sdb_sql_open(db, NULL, &sql));
        check_projection_matches_log();
        tear_down();
        set_up();
    }
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

enum { WRITERS = 3 };

static unsigned appends_per_writer(void)
{
    return suite_counts(30, 100, 2000);
}

static void *write_and_project(void *statement)
{
    sdb_sql *own;

    MUST(sdb_sql_open(db, NULL, &own));
    for (unsigned i = 0; i < appends_per_writer(); i++) {
        MUST(sdb_sql_exec(own, statement, NULL, NULL));
        if (i % 200 == 9) MUST(sdb_projection_rebuild(own, "p"));
        if (i % 10 == 0) MUST(sdb_projections_run(own));
    }
    sdb_sql_close(own);
    return NULL;
}

START_TEST(concurrent_writers_runners_and_a_subscriber_agree)
{
    char statements[WRITERS][64] = {"SELECT events_append('a', 'T')",
                                    "SELECT events_append('i1', 'T', events_head('i1'))",
                                    "SELECT events_append('i2', 'T', events_head('i2'))"};
    sdb_event_query query = {.size = sizeof query};
    pthread_t threads[WRITERS];
    uint64_t count = 0;

    OK(sdb_projection_define(sql, "p", _i ? COPY(INLINE) : COPY("\"stream_prefix\":\"i\",")));
    for (int i = 0; i < WRITERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, write_and_project, statements[i]), 0);
    while (count < (uint64_t)WRITERS * appends_per_writer())
        IS(sdb_events_subscribe(db, &query, 20, count_in_order, &count), SDB_TIMEOUT);
    for (int i = 0; i < WRITERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    check_projection_matches_log();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("events");
    TCase *rules = tcase_create("rules"), *threads = tcase_create("threads");

    tcase_set_timeout(rules, 300);
    tcase_add_checked_fixture(rules, set_up, tear_down);
    tcase_add_test(rules, refused_or_repeated_append_changes_nothing);
    tcase_add_test(rules, a_deletion_and_its_checks_are_one_transaction);
    tcase_add_test(rules, positions_follow_commit_order);
    tcase_add_test(rules, rollbacks_leave_no_gaps);
    tcase_add_test(rules, reads_state_as_of_a_version_or_time);
    tcase_add_test(rules, reads_format_1_and_reports_damage);
    tcase_add_test(rules, delivered_events_survive_a_power_failure);
    tcase_add_test(rules, inline_projection_shares_the_commit);
    tcase_add_test(rules, rebuild_replaces_the_live_tables_when_it_has_caught_up);
    tcase_add_loop_test(rules, failing_handler_stops_only_its_projection, 0,
                        sizeof failing / sizeof *failing);
    tcase_add_test(rules, bad_definition_changes_nothing);
    tcase_add_test(rules, projection_is_exact_after_any_allocation_fails);
    suite_add_tcase(suite, rules);
    tcase_set_timeout(threads, 300);
    tcase_add_checked_fixture(threads, set_up, tear_down);
    tcase_add_loop_test(threads, concurrent_writers_runners_and_a_subscriber_agree, 0, 2);
    suite_add_tcase(suite, threads);
    return suite_run(suite);
}
