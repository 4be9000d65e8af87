/* SPDX-License-Identifier: Apache-2.0 */
/* server_queries.c: /v1/sql and /v1/cypher, and the client of sdb/client.h. */
#include <inttypes.h>
#include <math.h>
#include <netinet/in.h>
#include <sdb/client.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/text/text_writer.h"
#include "tests/services/server/server_fixture.h"

#define SQL(token, json) client_call(token, "POST /v1/sql", json)
#define CYPHER(token, json) client_call(token, "POST /v1/cypher", json)

START_TEST(values_keep_their_type_and_precision)
{
    server_start(NULL, "");
    EXPECT(SQL(READER, "{\"sql\":\"SELECT ? AS a, ?, ?, ?, ?, ?, ?, ?\",\"params\":["
                       "9223372036854775807,-9223372036854775808,0.1,2.0,\"\\u00e9\\u0000\\n\","
                       "null,true,{\"base64\":\"AP8=\"}]}"),
           200, "\"rows\":[[9223372036854775807,-9223372036854775808,0.1,2.0,"
                "\"\xc3\xa9\\u0000\\n\",null,1,{\"base64\":\"AP8=\"}]]}");
    EXPECT(client_sql(READER, "SELECT CAST(x'ff' AS TEXT), 1e999, x'', ''"), 200,
           "[[{\"text_base64\":\"/w==\"},9e999,{\"base64\":\"\"},\"\"]]");
    EXPECT(SQL(READER, "{\"sql\":\"SELECT :a, @a + $b, ?\",\"tag_integers\":true,\"params\":"
                       "{\"a\":{\"integer\":\"9007199254740992\"},\"$b\":-1,\"4\":4}}"),
           200, "[[{\"integer\":\"9007199254740992\"},9007199254740991,4]]");
    EXPECT(client_sql(READER, "SELECT 1 AS a WHERE 0"), 200, "{\"columns\":[\"a\"],\"rows\":[]}");
    EXPECT(client_sql(READER, " -- nothing\n;"), 200, "{\"columns\":[],\"rows\":[]}");
    server_finish();
}
END_TEST

START_TEST(malformed_requests_name_the_mistake)
{
    static const char *const cases[][2] = {
        {"SELECT 1", "malformed JSON at byte 0"},
        {"", "\\\"sql\\\" is required"},
        {"[]", "expected a JSON object"},
        {"{\"sql\":\"SELECT 1\"} x", "malformed JSON at byte 19"},
        {"{\"sql\":\"SELECT '\xff'\"}", "not UTF-8"},
        {"{\"sql\":1}", "expected a string"},
        {"{\"sql\":\"SELECT 1\",\"sql\":\"SELECT 2\"}", "twice"},
        {"{\"sql\":\"SELECT 1\",\"parms\":[]}", "unknown member \\\"parms\\\""},
        {"{\"sql\":\"SELECT 1\\u0000; DROP TABLE t\"}", "NUL"},
        {"{\"sql\":\"SELECT ?\"}", "takes 1 parameter, and \\\"params\\\" has 0"},
        {"{\"sql\":\"SELECT ?\",\"params\":[1,2]}", "has 2"},
        {"{\"sql\":\"SELECT ?\",\"params\":{}}", "no value for ?1"},
        {"{\"sql\":\"SELECT :a\",\"params\":{\"b\":1}}", "no value for :a"},
        {"{\"sql\":\"SELECT ?; SELECT ?\",\"params\":[1]}", "needs a single statement"},
        {"{\"sql\":\"SELECT ?\",\"params\":[9223372036854775808]}", "not a 64-bit integer"},
        {"{\"sql\":\"SELECT ?\",\"params\":[[1]]}", "no arrays or objects"},
        {"{\"sql\":\"SELECT ?\",\"params\":[{\"base64\":\"A=A=\"}]}", "malformed base64"},
        {"{\"sql\":\"SELECT ?\",\"params\":[\"\\ud800\"]}", "surrogate"},
        {"{\"sql\":\"SELECT 1\",\"batch\":[]}", "replaces"},
        {"{\"sql\":\"SELECT 1\",\"timeout_ms\":0}", "timeout_ms"},
        {"{\"batch\":[\"SELECT 1\",\"SELECT nope\"]}", "\"offset\":7,\"statement\":1}"},
    };

    server_start(NULL, "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        EXPECT(SQL(ADMIN, cases[i][0]), 400, cases[i][1]);
    server_finish();
}
END_TEST

START_TEST(a_request_is_one_transaction)
{
    server_start(NULL, "max_result = 2K");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(a UNIQUE); INSERT INTO t VALUES (1), (2)"), 200,
           "\"changes\":2,\"last_insert_rowid\":2}");
    EXPECT(SQL(WRITER, "{\"batch\":[{\"sql\":\"INSERT INTO t VALUES (?) RETURNING a\","
                       "\"params\":[3]},\"SELECT count(*) AS n FROM t\"]}"),
           200, "{\"results\":[{\"columns\":[\"a\"],\"rows\":[[3]],\"changes\":1,"
                "\"last_insert_rowid\":3},{\"columns\":[\"n\"],\"rows\":[[3]]}]}");
    EXPECT(SQL(WRITER, "{\"batch\":[\"DELETE FROM t WHERE a = 1\",\"INSERT INTO t VALUES (2)\"]}"),
           409, "\"code\":\"constraint\",\"statement\":1}");
    EXPECT(client_sql(WRITER, "DELETE FROM t; SELECT nope"), 400, "nope");
    EXPECT(client_sql(WRITER, "INSERT OR FAIL INTO t VALUES (4), (1)"), 409, "UNIQUE");
    EXPECT(client_sql(WRITER, "INSERT INTO t VALUES (4); INSERT OR ROLLBACK INTO t VALUES (1)"),
           409, "UNIQUE");
    EXPECT(client_sql(WRITER, "DELETE FROM t RETURNING zeroblob(1000)"), 413, "max_result");
    EXPECT(client_sql(WRITER, "DELETE FROM t; COMMIT; SELECT nope"), 403, "one transaction");
    EXPECT(client_sql(WRITER, "SAVEPOINT s; DELETE FROM t; RELEASE s; SELECT nope"), 400, "nope");
    EXPECT(client_sql(READER, "SELECT a FROM t"), 200, "[[1],[2],[3]]");
    server_finish();
}
END_TEST

START_TEST(requests_share_no_state)
{
    server_start(NULL, "workers = 1");
    EXPECT(client_sql(WRITER, "CREATE TABLE p(id INTEGER PRIMARY KEY); "
                              "CREATE TABLE c(p REFERENCES p); INSERT INTO p VALUES (7); "
                              "SELECT last_insert_rowid(), changes(), total_changes()"),
           200, "[[7,1,1]]");
    EXPECT(client_sql(WRITER, "SELECT last_insert_rowid(), changes(), total_changes()"), 200,
           "[[0,0,0]]");
    EXPECT(SQL(WRITER, "{\"sql\":\"INSERT INTO c VALUES (1)\",\"foreign_keys\":true}"), 409,
           "FOREIGN KEY");
    EXPECT(client_sql(WRITER, "INSERT INTO c VALUES (1)"), 200, "\"changes\":1");
    EXPECT(client_sql(ADMIN, "CREATE TEMP TABLE t(a)"), 403, "temporary");
    EXPECT(client_sql(ADMIN, "CREATE TABLE temp.t(a)"), 403, "temporary");
    EXPECT(client_sql(ADMIN, "PRAGMA case_sensitive_like = ON"), 403, "share connections");
    EXPECT(client_sql(ADMIN, "PRAGMA foreign_keys = ON"), 403, "foreign_keys");
    EXPECT(client_sql(WRITER, "PRAGMA loading_dump = ON; CREATE TABLE d(v VECTOR(2))"), 200, "");
    EXPECT(client_sql(WRITER, "PRAGMA loading_dump = ON; CREATE TABLE e(v VECTOR(2)); "
                              "INSERT INTO e VALUES ('x')"), 409, "a vector must be");
    EXPECT(client_sql(WRITER, "CREATE TABLE g(x, y AS (round(x)) UNIQUE ON CONFLICT REPLACE); "
                              "INSERT INTO g VALUES (2); INSERT INTO g VALUES (2.25)"),
           409, "would drop a row");
    EXPECT(client_sql(WRITER, "PRAGMA legacy_behaviors"), 200, "");
    EXPECT(client_sql(ADMIN, "BEGIN"), 403, "one transaction");
    EXPECT(client_sql(WRITER, "SAVEPOINT s"), 200, "");
    EXPECT(client_sql(WRITER, "RELEASE s"), 400, "no such savepoint");
    server_finish();
}
END_TEST

START_TEST(a_write_conflict_is_retried)
{
    int slow;

    server_start(NULL, "");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(n); INSERT INTO t VALUES (0)"), 200, "");
    slow = client_send_sql(WRITER, "UPDATE t SET n = n + hold() RETURNING n");
    WAIT_UNTIL(served.holding);
    EXPECT(client_sql(WRITER, "UPDATE t SET n = n + 10"), 200, "\"changes\":1");
    served.released = true;
    EXPECT(client_receive(slow), 200, "{\"columns\":[\"n\"],\"rows\":[[11]],\"changes\":1");
    ck_assert_int_eq(server_metric("sdb_request_retries_total"), 1);
    server_finish();
}
END_TEST

/* Returns once an endless query has stopped producing rows, because its client does not read. */
static void wait_for_stall(long streams)
{
    int ticks;

    WAIT_UNTIL(server_metric("sdb_http_streams") == streams);
    do {
        ticks = served.ticks;
    } while (server_metric("sdb_jobs") || ticks != served.ticks);
}

START_TEST(a_slow_reader_holds_no_worker_and_little_memory)
{
    static const char endless[] = ENDLESS_ROWS "SELECT tick(), zeroblob(30000) FROM n";
    int stalled;

    server_start(NULL, "workers = 1\nmax_streams = 1");
    stalled = client_send_sql(READER, endless);
    wait_for_stall(1);
    ck_assert_int_lt(served.ticks, 2000); /* 80 MB; the kernel's buffers take most of it */
    EXPECT(client_sql(READER, "SELECT 1"), 200, "[[1]]");
    EXPECT(client_sql(READER, endless), 503, "max_streams");
    (void)close(stalled);
    WAIT_UNTIL(server_metric("sdb_http_streams") == 0);
    ck_assert_int_eq(server_metric("sdb_requests_cancelled_total"), 1);
    server_finish();
}
END_TEST

START_TEST(an_error_in_mid_stream_ends_the_object)
{
    static const char failing[] =
        "SELECT zeroblob(999), iif(value < 1000, 0, abs(-9223372036854775807 - sign(value))) "
        "FROM generate_series(1, 1000)";
    const sdb_client_statement statement = {failing, NULL};
    const sdb_client_query query = {.size = sizeof query, .statements = &statement, .count = 1};
    const sdb_client_options options = {.size = sizeof options, .token = READER};
    sdb_client *client = NULL;
    sdb_status status;
    int rows = 0;

    server_start(NULL, "");
    EXPECT(client_sql(READER, failing), 200,
           ",0]],\"error\":\"integer overflow\",\"code\":\"limit\"}");
    OK(sdb_client_open(served.url, &options, &client));
    OK(sdb_client_send(client, &query));
    OK(sdb_client_next_result(client));
    while ((status = sdb_client_next_row(client)) == SDB_OK) rows++;
    SAYS(status, SDB_LIMIT, "integer overflow");
    ck_assert_int_gt(rows, 500);
    sdb_client_close(client);
    server_finish();
}
END_TEST

START_TEST(a_deadline_or_a_disconnect_ends_a_query)
{
    const struct linger reset = {1, 0};
    int fd;

    server_start(NULL, "");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(a)"), 200, "");
    EXPECT(SQL(WRITER, "{\"timeout_ms\":20,\"batch\":[\"INSERT INTO t VALUES (1)\","
                       "\"" ENDLESS_ROWS "SELECT max(i) FROM n\"]}"),
           504, "time limit of 20 ms");
    fd = client_send_sql(WRITER, "INSERT INTO t VALUES (tick()); " ENDLESS_ROWS
                                 "SELECT max(i) FROM n");
    WAIT_UNTIL(served.ticks);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    (void)close(fd);
    WAIT_UNTIL(server_metric("sdb_requests_cancelled_total") == 2);
    fd = client_send_sql(READER, "SELECT count(*) FROM t");
    (void)shutdown(fd, SHUT_WR); /* as netcat does */
    EXPECT(client_receive(fd), 200, "[[0]]");
    server_finish();
}
END_TEST

START_TEST(cypher_takes_and_returns_json)
{
    server_start(NULL, "");
    EXPECT(CYPHER(WRITER, "{\"query\":\"UNWIND $names AS n CREATE (:P {name: n})\","
                          "\"params\":{\"names\":[\"a\",\"b\"]}}"),
           200, "\"nodes_created\":2");
    EXPECT(CYPHER(READER, "{\"query\":\"MATCH (p:P) WITH p ORDER BY p.name RETURN "
                          "collect(p.name) AS names, true AS t, {x: 1.5} AS m\"}"),
           200, "{\"columns\":[\"names\",\"t\",\"m\"],"
                "\"rows\":[[[\"a\",\"b\"],true,{\"x\":1.5}]]}");
    EXPECT(CYPHER(WRITER, "{\"batch\":[\"CREATE (:P)\",\"RETURN x\"]}"), 400, "\"statement\":1");
    /* A SELECT that writes is found out, and still commits as a whole or not at all. */
    EXPECT(client_sql(WRITER, "SELECT abs(-9223372036854775807 - sign(changes)) "
                              "FROM cypher('CREATE (:P)')"), 400, "overflow");
    EXPECT(client_sql(WRITER, "SELECT * FROM cypher('CREATE (:P)')"), 200, "");
    EXPECT(CYPHER(READER, "{\"query\":\"MATCH (p:P) RETURN count(*)\"}"), 200, "[[3]]");
    EXPECT(CYPHER(WRITER, "{\"query\":\"CREATE (:P)\",\"graph\":\"other\"}"), 200, "");
    EXPECT(CYPHER(READER, "{\"query\":\"MATCH (p) RETURN count(*)\",\"graph\":\"other\"}"), 200,
           "[[1]]");
    server_finish();
}
END_TEST

/* Random bits go to the server as an integer, a real and a blob, and must come back unchanged. */
START_TEST(the_client_round_trips_random_values)
{
    const sdb_client_options options = {.size = sizeof options, .token = READER};
    uint64_t random = suite_seed("the_client_round_trips_random_values", 37);
    sdb_client *client = NULL;

    server_start(NULL, "");
    OK(sdb_client_open(served.url, &options, &client));
    for (unsigned round = 0; round < suite_count(60, 3000); round++) {
        static uint8_t bytes[70000];
        const size_t size = random_below(&random, round % 20 ? 9 : sizeof bytes);
        const int64_t integer = (int64_t)random_next(&random);
        struct text_writer params = {.allocator = &sdb__mem_default};
        sdb_client_statement statements[2] = {{"SELECT ?1, ?2, ?3, CAST(?3 AS TEXT)", NULL}};
        const sdb_client_query query = {sizeof query, statements, 1 + round % 2, 0, NULL, 0};
        double real;

        memcpy(&real, &integer, sizeof real);
        if (isnan(real)) continue;
        kv_fill(bytes, size, round);
        sdb__write_format(&params, "[%" PRId64 ",%.17e,{\"base64\":", integer, real);
        sdb__write_base64(&params, bytes, size);
        sdb__write_bytes(&params, "}]", 3);
        statements[0].params = (const char *)params.buffer.data;
        statements[1] = statements[0];
        OK(sdb_client_send(client, &query));
        for (size_t i = 0; i < query.count; i++) {
            OK(sdb_client_next_result(client));
            OK(sdb_client_next_row(client));
            ck_assert(sdb_client_column(client, 0).integer == integer);
            ck_assert(sdb_client_column(client, 1).real == real);
            for (unsigned column = 2; column < 4; column++) {
                const sdb_client_value value = sdb_client_column(client, column);

                ck_assert_int_eq(value.type, column == 2 ? SDB_BLOB : SDB_TEXT);
                ck_assert(value.bytes.size == size && memcmp(value.bytes.data, bytes, size) == 0);
            }
        }
        IS(sdb_client_next_result(client), SDB_END);
        writer_done(&params);
    }
    ck_assert_int_eq(server_metric("sdb_http_connections_total"), 2); /* the client's, and this */
    SAYS(sdb_client_call(client, "PUT", "/v1/kv/a/b", TEXT("c"), NULL), SDB_DENIED, "write role");
    SAYS(sdb_client_call(client, "GET", "/v1/kv/a/b", TEXT(""), NULL), SDB_NOTFOUND, "keyspace");
    sdb_client_close(client);
    server_finish();
}
END_TEST

static void read_request_head(int fd)
{
    char last[4] = "";

    while (memcmp(last, "\r\n\r\n", sizeof last) != 0) {
        memmove(last, last + 1, sizeof last - 1);
        if (read(fd, &last[sizeof last - 1], 1) != 1) ck_abort_msg("the request is incomplete");
    }
}

/* Answers one request, loses the connection after the second, and refuses the third. */
static void *serve_three_requests(void *listener)
{
    int fd = accept(*(int *)listener, NULL, NULL);

    read_request_head(fd);
    ck_assert_int_gt(dprintf(fd, "HTTP/1.1 204 No Content\r\n\r\n"), 0);
    read_request_head(fd);
    (void)close(fd);
    fd = accept(*(int *)listener, NULL, NULL);
    read_request_head(fd);
    ck_assert_int_gt(dprintf(fd, "HTTP/1.1 503 Busy\r\nContent-Length: 16\r\n\r\n"
                                 "{\"error\":\"busy\"}"), 0);
    (void)close(fd);
    return NULL;
}

START_TEST(the_refused_retry_of_a_write_has_an_unknown_outcome)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t size = sizeof address;
    const sdb_slice empty = {"", 0};
    sdb_client *client;
    pthread_t thread;
    char url[40];

    ck_assert(bind(listener, (struct sockaddr *)&address, size) == 0 && listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    ck_assert_int_eq(pthread_create(&thread, NULL, serve_three_requests, &listener), 0);
    (void)snprintf(url, sizeof url, "http://127.0.0.1:%d", ntohs(address.sin_port));
    OK(sdb_client_open(url, NULL, &client));
    OK(sdb_client_call(client, "GET", "/", empty, NULL));
    IS(sdb_client_call(client, _i ? "PUT" : "GET", "/", empty, NULL), _i ? SDB_IO : SDB_BUSY);
    sdb_client_close(client);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    (void)close(listener);
}
END_TEST

START_TEST(each_form_of_reply_has_its_own_warnings)
{
    server_start(NULL, "");
    EXPECT(client_sql(READER, "SELECT warn(1), warn(2), warn(1)"), 200,
           "]],\"warnings\":[\"\\\"1\\\"\",\"\\\"2\\\"\"]}");
    EXPECT(client_sql(READER, "SELECT 1"), 200, "[[1]]}");
    EXPECT(client_sql(WRITER, "CREATE TABLE t AS SELECT warn(7); SELECT 2"), 200,
           "\"last_insert_rowid\":0,\"warnings\":[\"\\\"7");
    EXPECT(SQL(READER, "{\"batch\":[\"SELECT warn(3) AS a\",\"SELECT 4 AS b\"]}"), 200,
           "\"warnings\":[\"\\\"3\\\"\"]},{\"columns\":[\"b\"],\"rows\":[[4]]}]}");
    EXPECT(client_sql(READER, "SELECT warn(5); SELECT nope"), 400, "\"warnings\":[\"\\\"5");
    EXPECT(client_sql(READER, "SELECT warn(value), hex(zeroblob(500)) "
                              "FROM generate_series(1, 400)"),
           200, "100\\\"\",\"further warnings are not shown\"]}");
    EXPECT(client_sql(READER, "SELECT warn(6), hex(zeroblob(500)), abs(iif(value < 3000, 0, "
                              "-9223372036854775808)) FROM generate_series(1, 3000)"),
           200, "\"code\":\"limit\",\"warnings\":[\"\\\"6\\\"\"]}");
    EXPECT(client_call(WRITER, "POST /v1/series", "cpu usage=1 1700000000"), 400, "early 1970");
    EXPECT(client_call(WRITER, "POST /api/v2/write", "cpu usage=1 1700000000"), 204, "");
    EXPECT(client_call(WRITER, "POST /v1/docs/c/indexes", "{\"t\":\"text\"}"), 204, "");
    EXPECT(client_call(WRITER, "POST /v1/docs/c", "{\"t\":\"tea\",\"language\":\"dutch\"}"), 400,
           "asks for dutch");
    ck_assert_ptr_null(strstr(server_log(), "a statement has a warning"));
    /* The protocol of libSQL has no place for them. */
    EXPECT(client_call(READER, "POST /v2/pipeline",
                       "{\"requests\":[{\"type\":\"execute\",\"stmt\":{\"sql\":"
                       "\"SELECT warn(7)\"}},{\"type\":\"close\"}]}"),
           200, "\"type\":\"ok\"");
    WAIT_UNTIL(strstr(server_log(), "a statement has a warning"));
    server_finish();
}
END_TEST

void add_query_tests(Suite *suite)
{
    TCase *tcase = tcase_create("queries");

    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, values_keep_their_type_and_precision);
    tcase_add_test(tcase, malformed_requests_name_the_mistake);
    tcase_add_test(tcase, a_request_is_one_transaction);
    tcase_add_test(tcase, requests_share_no_state);
    tcase_add_test(tcase, a_write_conflict_is_retried);
    tcase_add_test(tcase, a_slow_reader_holds_no_worker_and_little_memory);
    tcase_add_test(tcase, an_error_in_mid_stream_ends_the_object);
    tcase_add_test(tcase, each_form_of_reply_has_its_own_warnings);
    tcase_add_test(tcase, a_deadline_or_a_disconnect_ends_a_query);
    tcase_add_test(tcase, cypher_takes_and_returns_json);
    tcase_add_test(tcase, the_client_round_trips_random_values);
    tcase_add_loop_test(tcase, the_refused_retry_of_a_write_has_an_unknown_outcome, 0, 2);
    suite_add_tcase(suite, tcase);
}
