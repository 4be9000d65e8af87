/* SPDX-License-Identifier: Apache-2.0 */
/* test_server.c: durability, shutdown, lack of memory and settings; and the other files' cases. */
#include <unistd.h>

#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "services/core/settings.h"
#include "tests/services/server/server_fixture.h"

/* ---- durability --------------------------------------------------------------------------- */

static struct io *disk;

static sdb_options disk_options(void)
{
    sdb_options options = kv_options(4096);

    options.durability = SDB_DURABILITY_NONE; /* as in sdb serve */
    return options;
}

static void start_on_disk(const char *settings)
{
    const sdb_options options = disk_options();

    disk = kv_disk(1);
    server_start(kv_open(disk, &options), settings);
}

/* The number of entries, in all keyspaces, that would survive a power failure now. */
static uint64_t count_entries(bool after_power_failure)
{
    const sdb_options options = disk_options();
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    struct io *copy = NULL;
    sdb_db *db = served.db;
    uint64_t total = 0, count = 0;
    sdb_txn *txn;

    if (after_power_failure) {
        OK(sdb__sim_clone(disk, 0, &copy));
        db = kv_open(copy, &options);
    }
    txn = kv_begin(db, SDB_TXN_READ);
    for (; sdb_keyspace_next(db, name, name) == SDB_OK; total += count)
        OK(sdb_count(txn, kv_keyspace(db, name), NULL, &count));
    sdb_txn_abort(txn);
    if (copy) {
        OK(sdb_close(db));
        sdb__io_free(copy);
    }
    return total;
}

START_TEST(every_kind_of_write_is_on_disk_before_its_reply)
{
    static const char *const writes[][2] = {
        {"PUT /v1/kv/a/1", "in a new keyspace"},
        {"PUT /v1/kv/a/2", "on the loop"},
        {"DELETE /v1/kv/a/1", ""},
        {"POST /v1/sql", "{\"sql\":\"CREATE TABLE t(a)\"}"},
        {"POST /v1/sql", "{\"sql\":\"INSERT INTO t VALUES (1)\"}"},
        {"POST /v1/sql", "{\"batch\":[\"INSERT INTO t VALUES (2)\",\"SELECT 1\"]}"},
        {"POST /v1/sql", "{\"sql\":\"PRAGMA user_version = 3\"}"},
        {"POST /v1/cypher", "{\"query\":\"CREATE (:P)\"}"},
        {"POST /v1/sql", "{\"sql\":\"SELECT * FROM cypher('CREATE (:P)')\"}"},
        {"POST /v1/docs/d", "{}"},
        {"POST /v1/series", "cpu v=1"},
        {"POST /v1/tokens", "{\"name\":\"n\",\"role\":\"read\"}"}};
    uint64_t before;

    start_on_disk("");
    before = count_entries(false);
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        const struct reply reply = client_call(ADMIN, writes[i][0], writes[i][1]);
        const uint64_t surviving = count_entries(true);

        ck_assert_msg(reply.status / 100 == 2, "%s: %s", writes[i][1], reply.body);
        ck_assert_msg(surviving != before && surviving == count_entries(false), "%s %s is lost",
                      writes[i][0], writes[i][1]);
        before = surviving;
    }
    server_finish();
    sdb__io_free(disk);
}
END_TEST

START_TEST(the_log_has_the_engines_work)
{
    start_on_disk("log.level = debug");
    kv_put_text(kv_make(served.db, "a b", SDB_ENGINE_LSM), "k", "value");
    OK(sdb_compact(kv_keyspace(served.db, "a b"), 0, NULL, NULL));
    OK(sdb_checkpoint(served.db));
    (void)sdb__background_result(served.db, SDB_BACKGROUND_EXPIRY, FAIL(SDB_FULL, "no room"));
    WAIT_UNTIL(strstr(server_log(), "level=error message=\"background error\" job=expiry fatal=no "
                                    "error=\"no room\""));
    ck_assert_ptr_nonnull(strstr(server_log(), "message=checkpoint duration_ms="));
    ck_assert_ptr_nonnull(strstr(server_log(), " keyspace=\"a b\""));
    server_finish();
    sdb__io_free(disk);
}
END_TEST

START_TEST(concurrent_writes_share_a_sync)
{
    enum { CLIENTS = 20 };
    int clients[CLIENTS];

    start_on_disk("");
    kv_put_text(kv_keyspace(served.db, "a"), "b", "");
    /* A round is repeated until two requests have arrived within one sync. */
    do {
        for (int i = 0; i < CLIENTS; i++)
            clients[i] = client_send(WRITER, "PUT /v1/kv/a/b", "", TEXT("x"));
        for (int i = 0; i < CLIENTS; i++) EXPECT(client_receive(clients[i]), 204, "");
    } while (server_metric("sdb_group_commit_syncs_total") ==
             server_metric("sdb_group_commit_waits_total"));
    ck_assert_int_lt(server_metric("sdb_group_commit_syncs_total"),
                     server_metric("sdb_group_commit_waits_total"));
    server_finish();
    sdb__io_free(disk);
}
END_TEST

static struct reply call_with_key(const char *token, const char *route, const char *body)
{
    return client_receive(
        client_send(token, route, "Idempotency-Key: k\r\n", (sdb_slice){body, strlen(body)}));
}

START_TEST(an_idempotency_key_returns_the_first_reply)
{
    static const char insert[] = "{\"sql\":\"INSERT INTO t VALUES (NULL) RETURNING id\"}";
    enum { CLIENTS = 8 };
    int clients[CLIENTS];
    char rows[sizeof "[[1]]"] = "[[";

    server_start(NULL, "");
    EXPECT(call_with_key(WRITER, "POST /v1/sql", insert), 400, "no such table");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(id INTEGER PRIMARY KEY)"), 200, "");
    for (int i = 0; i < CLIENTS; i++)
        clients[i] = client_send(WRITER, "POST /v1/sql", "Idempotency-Key: k\r\n", TEXT(insert));
    /* Concurrent attempts draw different rowids, and any of them may be the one that commits. */
    for (int i = 0; i < CLIENTS; i++) {
        const struct reply reply = client_receive(clients[i]);

        EXPECT(reply, 200, rows);
        (void)snprintf(rows, sizeof rows, "[[%c]]", reply.body[strcspn(reply.body, "12345678")]);
    }
    EXPECT(client_sql(READER, "SELECT id FROM t"), 200, rows);
    ck_assert_ptr_nonnull(strstr(call_with_key(WRITER, "POST /v1/sql", insert).head, "Replayed"));
    EXPECT(client_sql(READER, "SELECT count(*) FROM t"), 200, "[[1]]");
    EXPECT(call_with_key(WRITER, "PUT /v1/kv/a/b", "x"), 422, "different request");
    EXPECT(client_receive(client_send(WRITER, "PUT /v1/kv/a/b", "Idempotency-Key:\r\n", TEXT(""))),
           400, "1 to 255");

    /* Another token has keys of its own, and no secret is stored. */
    for (int i = 0; i < 2; i++)
        EXPECT(call_with_key(ADMIN, "POST /v1/tokens", "{\"name\":\"n\",\"role\":\"read\"}"), 201,
               i ? "\"token\":null" : "\"token\":\"sdb_");
    server_finish();
}
END_TEST

START_TEST(everysec_replies_first_and_syncs_later)
{
    start_on_disk("durability = everysec");
    EXPECT(client_call(WRITER, "PUT /v1/kv/a/b", "x"), 204, "");
    ck_assert_int_eq(server_metric("sdb_group_commit_waits_total"), 0);
    while (count_entries(true) != count_entries(false)) (void)usleep(50000);
    server_finish();
    sdb__io_free(disk);
}
END_TEST

START_TEST(a_failed_sync_is_never_acknowledged)
{
    start_on_disk("");
    EXPECT(client_call(WRITER, "PUT /v1/kv/a/b", "x"), 204, "");
    sdb__sim_set_faults(disk, &(struct sim_faults){.sync_error = 1000000});
    EXPECT(client_call(WRITER, "PUT /v1/kv/a/b", "y"), 500, "\"code\":\"io\"");
    EXPECT(client_call("", "GET /health", ""), 503, "not usable");
    EXPECT(client_call("", "GET /ready", ""), 503, "broken");
    EXPECT(client_call(ADMIN, "GET /v1/kv/a/b", ""), 503, "cannot check the token");
    IS(server_stop(), SDB_IO);
    ck_assert_ptr_nonnull(strstr(server_log(), "cannot sync the database"));
    (void)sdb_close(served.db);
    sdb__io_free(disk);
}
END_TEST

/* ---- shutdown ----------------------------------------------------------------------------- */

START_TEST(shutdown_lets_a_running_write_finish)
{
    int idle, running;

    server_start(NULL, "shutdown_timeout = 1h");
    idle = client_connect();
    running = client_send_sql(WRITER, "CREATE TABLE t AS SELECT hold() AS a; SELECT a FROM t");
    WAIT_UNTIL(served.holding);
    sdb_server_stop(served.server);
    ck_assert_int_eq(client_receive(idle).status, 0);
    served.released = true;
    EXPECT(client_receive(running), 200, "[[1]]");
    server_finish();
}
END_TEST

START_TEST(shutdown_cancels_what_outlasts_its_timeout)
{
    int clients[4];

    server_start(NULL, "shutdown_timeout = 10ms\nworkers = 1");
    clients[0] = client_send_sql(READER, ENDLESS_ROWS "SELECT zeroblob(30000) FROM n");
    WAIT_UNTIL(server_metric("sdb_http_streams"));
    clients[1] = client_send_sql(WRITER,
                                 "CREATE TABLE t AS " ENDLESS_ROWS "SELECT max(tick()) FROM n");
    WAIT_UNTIL(served.ticks);
    clients[2] = client_send_sql(WRITER, "CREATE TABLE queued(a)");
    clients[3] = client_send(WRITER, "PUT /v1/kv/a/b", "Content-Length: 2\r\n", TEXT("x"));
    WAIT_UNTIL(server_metric("sdb_http_active_requests") == 5);
    server_finish();
    (void)close(clients[0]);
    for (int i = 1; i < 4; i++) ck_assert_int_eq(client_receive(clients[i]).status, 0);
}
END_TEST

/* ---- memory ------------------------------------------------------------------------------- */

START_TEST(lack_of_memory_is_an_ordinary_error)
{
    static const char *const calls[][2] = {
        {"POST /v1/sql", "{\"batch\":[{\"sql\":\"SELECT :a\",\"params\":{\"a\":\"whole\"}}]}"},
        {"GET /v1/kv/a?prefix=k", ""},
        {"POST /v1/sql", "{\"sql\":\"SELECT zeroblob(200000) UNION ALL SELECT 'whole'\"}"}};
    static struct kv_ledger ledger = {.left = -1, .once = true};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_status status = SDB_NOMEM;
    sdb_db *db = NULL;

    served.allocator = &allocator;
    OK(sdb_open(":memory:", NULL, &db));
    for (long allowed = 0; status != SDB_OK; allowed++) {
        ledger.left = allowed;
        status = server_open(db, "auth = off");
        if (status == SDB_OK) sdb_server_close(served.server);
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%s", sdb_errmsg());
        ck_assert_int_eq(ledger.out, 0);
    }
    ledger.left = -1;
    kv_put_text(kv_keyspace(db, "a"), "k", "whole");
    server_start(db, "");
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        for (long allowed = 0; allowed < 25; allowed++) {
            struct reply reply;

            ledger.left = allowed;
            reply = client_call(READER, calls[i][0], calls[i][1]);
            ck_assert_msg(reply.status == 0 || reply.status == 200 || reply.status >= 500, "%s",
                          reply.body);
        }
        ledger.left = -1;
        EXPECT(client_call(READER, calls[i][0], calls[i][1]), 200, "whole");
    }
    server_finish();
    served.allocator = NULL;
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

/* ---- settings ----------------------------------------------------------------------------- */

START_TEST(the_config_file_names_the_line_of_a_mistake)
{
    static const char *const mistakes[][2] = {
        {"\r\n\r\nlisen = x", "line 3: unknown setting 'lisen'"},
        {"[log]\nlevel = loud", "line 2: log.level must be one of error|warn|info|debug"},
        {"auth", "expected NAME = VALUE"},
        {"auth = of", "must be on or off"},
        {"query_timeout = 30", "a duration such as"},
        {"max_body = 99999999999999999999999G", "must be between 1 and 1073741824 bytes"},
        {"listen =\xc2\xa0localhost:1", "no-break space"},
        {"workers = -1", "a whole number"},
        {"token_file = \"a", "no closing quote"}};
    sdb_server_config *config = NULL;
    sdb_db *db = NULL;

    OK(sdb_server_config_new(&config));
    for (size_t i = 0; i < sizeof mistakes / sizeof *mistakes; i++)
        SAYS(sdb__config_parse(config, mistakes[i][0], strlen(mistakes[i][0])), SDB_INVALID,
             mistakes[i][1]);
    SAYS(sdb__config_parse(config, "a\0u\0", 4), SDB_INVALID, "UTF-16");
    sdb_server_config_free(config);
    OK(sdb_open(":memory:", NULL, &db));
    SAYS(server_open(db, "allowed_hosts = db.example:7070"), SDB_INVALID, "without ports");
    SAYS(server_open(db, "allowed_origins = https://a.example/"), SDB_INVALID, "without paths");
    SAYS(server_open(db, "allowed_origins = *"), SDB_INVALID, "wildcards");
    OK(server_open(db, "\xef\xbb\xbf# comment\r\nauth=No\rtoken_file = \"a # b\" # c\n"
                       "max_body = 2 mib\n[ log ]\n\tformat = JSON"));
    ck_assert_str_eq(sdb__setting_text(served.server, "token_file"), "a # b");
    ck_assert_uint_eq(sdb__setting_number(served.server, "max_body"), 2 << 20);
    ck_assert_ptr_nonnull(strstr(server_log(),
                                 "Z\",\"level\":\"info\",\"message\":\"listening\","));
    sdb_server_close(served.server);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("server");
    TCase *tcase = tcase_create("core");

    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, every_kind_of_write_is_on_disk_before_its_reply);
    tcase_add_test(tcase, the_log_has_the_engines_work);
    tcase_add_test(tcase, concurrent_writes_share_a_sync);
    tcase_add_test(tcase, an_idempotency_key_returns_the_first_reply);
    tcase_add_test(tcase, everysec_replies_first_and_syncs_later);
    tcase_add_test(tcase, a_failed_sync_is_never_acknowledged);
    tcase_add_test(tcase, shutdown_lets_a_running_write_finish);
    tcase_add_test(tcase, shutdown_cancels_what_outlasts_its_timeout);
    tcase_add_test(tcase, lack_of_memory_is_an_ordinary_error);
    tcase_add_test(tcase, the_config_file_names_the_line_of_a_mistake);
    suite_add_tcase(suite, tcase);
    add_eviction_tests(suite);
    add_query_tests(suite);
    add_route_tests(suite);
    add_safety_tests(suite);
    add_wait_tests(suite);
    add_flush_tests(suite);
    add_logging_tests(suite);
    add_long_write_tests(suite);
    add_expiry_tests(suite);
    return suite_run(suite);
}
