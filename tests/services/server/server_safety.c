/* SPDX-License-Identifier: Apache-2.0 */
/* server_safety.c: the rules under "Security" in docs/server/server.md. */
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "services/core/secret_file.h"
#include "services/core/server_parts.h"
#include "services/core/token_store.h"
#include "tests/services/server/server_fixture.h"

/* Writes "METHOD path", with x for each capture. */
static void fill_route(const struct route *route, char target[200])
{
    size_t size = (size_t)snprintf(target, 200, "%s ", route->method);

    for (const char *at = route->path; *at; at++) {
        target[size++] = (char)(*at == '{' ? 'x' : *at);
        if (*at == '{') at = strchr(at, '}');
    }
    target[size] = '\0';
}

START_TEST(every_route_refuses_missing_forged_and_weak_tokens)
{
    const struct router *router;
    char forged[SDB_TOKEN_TEXT], target[200];
    uint64_t commits;

    server_start(NULL, "");
    router = &served.server->parts->router;
    commits = kv_stats(served.db).commits;
    memcpy(forged, ADMIN, sizeof forged);
    forged[SDB_TOKEN_TEXT - 2] = forged[SDB_TOKEN_TEXT - 2] == '0' ? '1' : '0';
    ck_assert_uint_gt(router->count, 20);
    for (size_t i = 0; i < router->count; i++) {
        const struct route *route = router->entries[i].route;
        const bool is_get = strcmp(route->method, "GET") == 0;

        fill_route(route, target);
        if (!is_get && strncmp(route->path, "/hooks/", 7) == 0) { /* these take a signature */
            EXPECT(client_call("", target, ""), 403, "not valid");
            continue;
        }
        if (route->flags & ROUTE_PEER) { /* no client can reach it */
            EXPECT(client_call("", target, ""), 404, "no such route");
            EXPECT(client_call(ADMIN, target, ""), 404, "no such route");
            continue;
        }
        if (route->flags & ROUTE_PUBLIC) {
            ck_assert_msg(is_get && strncmp(route->path, "/v1/", 4) != 0, "%s is public", target);
            continue;
        }
        EXPECT(client_call("", target, ""), 401, "needs a token");
        EXPECT(client_call(forged, target, ""), 401, "not valid");
        for (int role = SDB_ROLE_READ; role < (int)route->role; role++)
            EXPECT(client_call(served.tokens[role], target, ""), 403, sdb_role_name(route->role));
        if (!is_get && strcmp(route->method, "POST") != 0)
            ck_assert_msg(route->role >= SDB_ROLE_WRITE, "%s needs no write role", target);
    }
    EXPECT(client_call("", "HEAD /v1/kv/a/b", ""), 401, "");
    EXPECT(client_call("sdb_", "GET /v1/whoami", ""), 401, "not valid");
    /* The refusal does not wait for a body. */
    EXPECT(client_receive(client_send("", "PUT /v1/kv/a/b", "Content-Length: 9999999\r\n",
                                      TEXT(""))), 401, "");
    ck_assert_uint_eq(kv_stats(served.db).commits, commits);
    server_finish();
}
END_TEST

START_TEST(a_read_token_cannot_write)
{
    static const char *const statements[] = {
        "INSERT INTO t VALUES (1)", "UPDATE t SET a = 2", "DELETE FROM t",
        "REPLACE INTO t VALUES (1)",
        "WITH x AS (SELECT 1) INSERT INTO t SELECT * FROM x", "SELECT 1; DELETE FROM t",
        "EXPLAIN ANALYZE DELETE FROM t", "INSERT INTO v VALUES (1)", "CREATE TABLE u(a)",
        "CREATE TABLE u AS SELECT 1", "CREATE VIRTUAL TABLE u USING fts5(a)", "DROP TABLE t",
        "CREATE INDEX i ON t(a)", "ALTER TABLE t ADD b", "CREATE VIEW w AS SELECT 1", "ANALYZE",
        "REINDEX", "VACUUM", "INSERT INTO f(f) VALUES ('optimize')", "DELETE FROM docs",
        "PRAGMA user_version = 5", "PRAGMA main.application_id(5)", "PRAGMA user_version = -5",
        "PRAGMA query_only = OFF", "PRAGMA writable_schema = ON", "PRAGMA wal_checkpoint",
        "PRAGMA optimize", "SELECT series_compact()", "SELECT * FROM cypher('CREATE (:P)')",
        "SELECT * FROM cypher('CREATE (:P)', NULL, 'other')",
        "SELECT 1; SELECT * FROM cypher('MATCH (p) DELETE p')"};
    static const char *const queries[] = {
        "CREATE (:P)", "MERGE (:Q)", "MATCH (p) SET p.a = 1", "MATCH (p) DETACH DELETE p",
        "PROFILE CREATE (:P)", "CREATE INDEX FOR (p:P) ON (p.a)", "RETURN 1; CREATE (:P)"};
    char body[200];
    uint64_t commits;

    server_start(NULL, "workers = 1");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(a); INSERT INTO t VALUES (1); CREATE VIEW v AS "
                              "SELECT a FROM t; CREATE TRIGGER g INSTEAD OF INSERT ON v BEGIN "
                              "DELETE FROM t; END; CREATE VIRTUAL TABLE f USING fts5(a); "
                              "SELECT * FROM cypher('CREATE (:P)')"), 200, "");
    EXPECT(client_call(WRITER, "POST /v1/docs/docs", "{}"), 200, "");
    EXPECT(client_call(WRITER, "POST /v1/series", "cpu v=1"), 200, "");
    EXPECT(client_sql(WRITER, "SELECT series_compact()"), 200, "");
    commits = kv_stats(served.db).commits;
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        const struct reply reply = client_sql(READER, statements[i]);

        ck_assert_msg(reply.status == 403, "%s: %s", statements[i], reply.body);
    }
    for (size_t i = 0; i < 2 * (sizeof queries / sizeof *queries); i++) {
        (void)snprintf(body, sizeof body, "{\"query\":\"%s\",\"graph\":\"%s\"}", queries[i / 2],
                       i % 2 && i / 2 < 2 ? "other" : "graph");
        EXPECT(client_call(READER, "POST /v1/cypher", body), 403, "read role");
    }
    ck_assert_int_ge(client_call(READER, "POST /v1/docs/docs/aggregate",
                                 "{\"pipeline\":[{\"$out\":\"copy\"}]}").status, 400);
    EXPECT(client_call(READER, "POST /v1/docs/new/find", ""), 404, "no such collection");
    EXPECT(client_call(READER, "GET /v1/kv/new/key", ""), 404, "no such keyspace");
    ck_assert_uint_eq(kv_stats(served.db).commits, commits);
    EXPECT(client_sql(READER, "SELECT name FROM pragma_table_info('t')"), 200, "[[\"a\"]]");
    EXPECT(client_sql(WRITER, "PRAGMA user_version = 5; PRAGMA user_version"), 200, "[[5]]");
    EXPECT(client_sql(WRITER, "VACUUM"), 403, "admin role");
    EXPECT(client_sql(ADMIN, "VACUUM"), 200, "");
    server_finish();
}
END_TEST

START_TEST(sql_cannot_touch_files)
{
    static const char *const forms[][2] = {
        {"ATTACH '", "' AS other"},           {"ATTACH '' || '", "' AS other"},
        {"VACUUM INTO '", ".copy'"},          {"SELECT * FROM '", "'"},
        {"SELECT * FROM read_csv('", "')"},   {"SELECT * FROM read_json('", "')"},
        {"SELECT * FROM read_parquet('", "')"}, {"SELECT * FROM csv('", "')"},
        {"SELECT readfile('", "')"},          {"SELECT writefile('", ".copy', 'x')"},
        {"SELECT load_extension('", "')"},
        {"CREATE TABLE t AS SELECT * FROM read_csv('", "')"},
        {"CREATE VIEW v AS SELECT * FROM read_csv('", "'); SELECT * FROM v"},
        {"CREATE VIRTUAL TABLE t USING read_csv('", "'); SELECT * FROM t"},
        {"CREATE VIRTUAL TABLE t USING read_parquet('", "'); SELECT * FROM t"},
        {"CREATE VIRTUAL TABLE t USING csv(filename='", "'); SELECT * FROM t"},
        {"SELECT * FROM cypher('LOAD CSV FROM \"file://", "\" AS row RETURN row')"}};
    struct kv_folder folder;
    char sql[600];
    FILE *file;

    kv_folder_make(&folder);
    file = fopen(kv_in(&folder, "a.csv"), "w");
    ck_assert(file && fputs("name\nhidden-value\n", file) >= 0 && fclose(file) == 0);
    server_start(NULL, "");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        struct reply reply;

        (void)snprintf(sql, sizeof sql, "%s%s%s", forms[i][0], kv_in(&folder, "a.csv"),
                       forms[i][1]);
        reply = client_sql(ADMIN, sql);
        ck_assert_msg((reply.status == 400 || reply.status == 403) &&
                          !strstr(reply.body, "hidden-"),
                      "%s: %s", sql, reply.body);
    }
    ck_assert_int_ne(access(kv_in(&folder, "a.csv.copy"), F_OK), 0);
    server_finish();
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(the_token_store_and_tables_are_not_plain_keys)
{
    char target[100];

    server_start(NULL, "");
    EXPECT(client_sql(ADMIN, "CREATE TABLE t(a)"), 200, "");
    EXPECT(client_call(ADMIN, "PUT /v1/kv/sdb/tokens", "a keyspace called sdb"), 204, "");
    (void)snprintf(target, sizeof target, "GET /v1/kv/sdb%%2Ftokens/%.16s", ADMIN + TOKEN_ID_AT);
    EXPECT(client_call(ADMIN, target, ""), 403, "reserved");
    EXPECT(client_call(ADMIN, "GET /v1/kv/%73db%2ftokens", ""), 403, "reserved");
    EXPECT(client_call(ADMIN, "PUT /v1/kv/sdb%2Fnew/k", "v"), 403, "reserved");
    EXPECT(client_call(ADMIN, "DELETE /v1/kv/sql%2Fschema/k", ""), 403, "reserved");
    EXPECT(client_call(ADMIN, "GET /v1/kv/sdb%00%2Ftokens", ""), 400, "NUL");
    EXPECT(client_call(ADMIN, "GET /v1/kv", ""), 200, "{\"keyspaces\":[\"sdb\"]}");
    EXPECT(client_sql(ADMIN, "SELECT * FROM \"sdb/tokens\""), 400, "no such table");
    EXPECT(client_sql(ADMIN, "CREATE TABLE \"../sdb/tokens\"(a); SELECT * FROM \"../sdb/tokens\""),
           200, "\"rows\":[]");
    EXPECT(client_sql(ADMIN, "PRAGMA writable_schema = ON"), 403, "PRAGMA");
    EXPECT(client_sql(ADMIN, "SELECT group_concat(name) FROM sqlite_schema"), 200,
           "[[\"t,../sdb/tokens\"]]");
    server_finish();
}
END_TEST

static bool file_contains(const char *path, const char *text)
{
    static char bytes[1 << 20];
    FILE *file = fopen(path, "rb");
    size_t size;

    ck_assert_ptr_nonnull(file);
    size = fread(bytes, 1, sizeof bytes, file);
    ck_assert(size < sizeof bytes && fclose(file) == 0);
    return memmem(bytes, size, text, strlen(text)) != NULL;
}

START_TEST(tokens_are_stored_hashed_and_never_logged)
{
    struct kv_folder folder;
    char created[SDB_TOKEN_TEXT], target[200];
    struct reply reply;
    sdb_db *db = NULL;

    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, "t.sdb"), NULL, &db));
    server_start(db, "[log]\nlevel = debug\nrequests = on");
    reply = client_call(ADMIN, "POST /v1/tokens", "{\"name\":\"visible name\",\"role\":\"read\"}");
    EXPECT(reply, 201, "{\"token\":\"sdb_");
    (void)snprintf(created, sizeof created, "%s", strstr(reply.body, "sdb_"));
    EXPECT(client_call(created, "GET /v1/whoami", ""), 200, "\"role\":\"read\"");
    reply = client_call(ADMIN, "GET /v1/tokens", "");
    EXPECT(reply, 200, "\"name\":\"visible name\",\"role\":\"read\"");
    ck_assert_ptr_null(strstr(reply.body, created + TOKEN_SECRET_AT));
    (void)snprintf(target, sizeof target, "DELETE /v1/tokens/%s", created);
    EXPECT(client_call(ADMIN, target, ""), 404, "no token has this id");
    (void)snprintf(target, sizeof target, "GET /v1/kv?token=%s", created);
    EXPECT(client_call("", target, ""), 401, "");
    server_finish();
    ck_assert_ptr_nonnull(strstr(server_log(), "path=/v1/tokens/sdb_"));
    ck_assert_ptr_null(strstr(server_log(), created + TOKEN_SECRET_AT));
    ck_assert_ptr_null(strstr(server_log(), ADMIN + TOKEN_SECRET_AT));
    ck_assert(file_contains(kv_in(&folder, "t.sdb"), "visible name"));
    ck_assert(!file_contains(kv_in(&folder, "t.sdb"), created + TOKEN_SECRET_AT));
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(revoking_a_token_ends_its_requests)
{
    char target[100], token[SDB_TOKEN_TEXT];
    int query, upload;

    server_start(NULL, "workers = 1\nmax_queue = 0");
    query = client_send_sql(WRITER, ENDLESS_ROWS "SELECT max(tick()) FROM n");
    upload = client_send(WRITER, "PUT /v1/kv/a/b", "Content-Length: 2\r\n", TEXT("x"));
    WAIT_UNTIL(served.ticks && server_metric("sdb_http_active_requests") == 3);
    EXPECT(client_sql(ADMIN, "SELECT 1"), 503, "max_queue");
    (void)snprintf(target, sizeof target, "DELETE /v1/tokens/%.16s", WRITER + TOKEN_ID_AT);
    EXPECT(client_call(ADMIN, target, ""), 204, "");
    EXPECT(client_receive(query), 403, "revoked");
    ck_assert_int_eq(send(upload, "y", 1, MSG_NOSIGNAL), 1);
    EXPECT(client_receive(upload), 401, "revoked");
    EXPECT(client_call(WRITER, "GET /v1/whoami", ""), 401, "not valid");
    EXPECT(client_call(ADMIN, target, ""), 404, "");
    /* The program that embeds the server may also create and revoke tokens. */
    OK(sdb_token_create(served.db, "brief", SDB_ROLE_READ, 1, token));
    WAIT_UNTIL(client_call(token, "GET /v1/whoami", "").status == 401);
    EXPECT(client_call(READER, "GET /v1/whoami", ""), 200, "");
    (void)snprintf(token, SDB_TOKEN_ID_TEXT, "%s", READER + TOKEN_ID_AT);
    OK(sdb_token_revoke(served.db, token));
    EXPECT(client_call(READER, "GET /v1/whoami", ""), 401, "not valid");
    server_finish();
}
END_TEST

static struct reply put_with(const char *headers)
{
    return client_receive(client_send("", "PUT /v1/kv/a/b", headers, TEXT("x")));
}

START_TEST(a_foreign_web_page_cannot_drive_the_server)
{
    static const char *const refused[] = {
        "Host: rebound.example:7070\r\n", "Host: localhost.example\r\n",
        "Host: 127.0.0.1.example\r\n", "Host: x.db.example\r\n",
        "Host: rebound.example\r\nOrigin: http://rebound.example\r\n",
        "Host: localhost:1\r\nOrigin: http://other.example\r\n",
        "Host: localhost:1\r\nOrigin: http://localhost:2\r\n",
        "Host: localhost\r\nOrigin: null\r\n",
        "Host: localhost\r\nOrigin: https://app.example.other.example\r\n", "Origin: http://\r\n"};
    static const char *const accepted[] = {
        "Host: LOCALHOST:7070\r\n", "Host: [::1]:7070\r\n", "Host: db.example\r\n",
        "Host: 127.0.0.1:1\r\nOrigin: http://127.0.0.1:1\r\n"};
    static const char allowed[] = "Host: localhost\r\nOrigin: https://app.example\r\n";
    struct reply reply;

    server_start(NULL, "auth = off\nallowed_hosts = db.example\n"
                       "allowed_origins = http://[::1]:3000, http://a:1, https://app.example");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        EXPECT(put_with(refused[i]), 403, "allowed_");
    EXPECT(client_call("", "GET /v1/kv/a/b", ""), 404, "");
    for (size_t i = 0; i < sizeof accepted / sizeof *accepted; i++) {
        reply = put_with(accepted[i]);
        EXPECT(reply, 204, "");
        ck_assert_ptr_null(strstr(reply.head, "Access-Control"));
    }
    ck_assert_ptr_nonnull(strstr(put_with(allowed).head, "Allow-Origin: https://app.example\r\n"));
    reply = client_receive(client_send("", "OPTIONS /v1/kv/a/b", allowed, TEXT("")));
    ck_assert_ptr_nonnull(strstr(reply.head, "Allow-Methods: GET, HEAD, PUT, DELETE\r\n"));
    server_finish();
}
END_TEST

START_TEST(authentication_is_off_on_loopback_only)
{
    sdb_server_config *config = NULL;
    const char *value = NULL;
    sdb_db *db = NULL;

    OK(sdb_server_config_new(&config));
    ck_assert_str_eq(sdb_server_config_at(config, 0, &value, NULL), "listen");
    ck_assert_str_eq(value, "127.0.0.1:7070");
    sdb_server_config_free(config);
    OK(sdb_open(":memory:", NULL, &db));
    /* If this check broke, the key without a certificate would still prevent any listening. */
    SAYS(server_open(db, "auth = off\nlisten = 0.0.0.0:0\ntls.key = k"), SDB_INVALID, "loopback");
    SAYS(server_open(db, "auth = off\nlisten = [::]:0\ntls.key = k"), SDB_INVALID, "loopback");
    SAYS(server_open(db, ""), SDB_INVALID, "token_file");
    OK(sdb_close(db));
}
END_TEST

START_TEST(the_first_token_goes_to_a_private_file)
{
    struct kv_folder folder;
    struct stat facts;
    char setting[400];
    sdb_db *db = NULL;

    (void)umask(0);
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, "t.sdb"), NULL, &db));
    (void)snprintf(setting, sizeof setting, "token_file = %s", kv_in(&folder, "t.sdb"));
    SAYS(server_open(db, setting), SDB_INVALID, "is not a token file");
    ck_assert_int_eq(symlink("elsewhere", kv_in(&folder, "t.sdb.token")), 0);
    SAYS(server_open(db, ""), SDB_INVALID, "is not a token file");
    ck_assert_int_eq(unlink(kv_in(&folder, "t.sdb.token")), 0);
    OK(server_open(db, ""));
    ck_assert_int_eq(stat(sdb_server_token_file(served.server), &facts), 0);
    ck_assert_int_eq(facts.st_mode & 0777, 0600);
    sdb_server_close(served.server);
    OK(server_open(db, ""));
    ck_assert_ptr_null(sdb_server_token_file(served.server));
    sdb_server_close(served.server);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

START_TEST(creating_a_secret_keeps_an_existing_one)
{
    char secret[SECRET_FILE_MAX];
    struct kv_folder folder;
    struct stat facts;
    size_t size = 0;

    server_start(NULL, "");
    kv_folder_make(&folder);
    OK(sdb__secret_file_create(kv_in(&folder, "key"), "the first secret"));
    ck_assert_int_eq(sdb__secret_file_create(kv_in(&folder, "key"), "another"), SDB_EXISTS);
    OK(sdb__secret_file_read(served.server, kv_in(&folder, "key"), "key", secret, &size));
    ck_assert_uint_eq(size, 16);
    ck_assert_mem_eq(secret, "the first secret", 16);
    ck_assert_int_eq(stat(kv_in(&folder, "key"), &facts), 0);
    ck_assert_uint_eq(facts.st_nlink, 1);
    kv_folder_remove(&folder);
    server_finish();
}
END_TEST

START_TEST(text_from_clients_stays_text)
{
    struct reply reply;

    server_start(NULL, "log.requests = on");
    EXPECT(client_call(WRITER, "PUT /v1/kv/a/b.html", "<script>alert(1)</script>"), 204, "");
    reply = client_call(READER, "GET /v1/kv/a/b.html", "");
    ck_assert_ptr_nonnull(strstr(reply.head, "Content-Type: application/octet-stream\r\n"));
    ck_assert_ptr_nonnull(strstr(reply.head, "X-Content-Type-Options: nosniff\r\n"));
    EXPECT(client_call(READER, "GET /v1/kv/%22%5C", ""), 404, "keyspace: \\\"\\\\\"");
    EXPECT(client_call(WRITER, "POST /v1/docs/x%22;DROP%20TABLE%20t;--", "{\"_id\":1}"), 200, "");
    EXPECT(client_sql(READER, "SELECT name FROM sqlite_schema"), 200, "\"x\\\";DROP TABLE t;--\"");
    EXPECT(client_call(ADMIN, "POST /v1/tokens",
                       "{\"name\":\"a\\nlevel=error\",\"role\":\"read\"}"),
           400, "control characters");
    SERVER_LOG(served.server, LEVEL_INFO, "test", LOG_TEXT("value", "a\nb=\"\033[2J\xc2\x9b\xff"));
    ck_assert_ptr_nonnull(strstr(server_log(), " value=\"a\\nb=\\\"\\u001b[2J?\\ufffd\"\n"));
    server_finish();
}
END_TEST

START_TEST(limits_are_refused_by_name)
{
    static const char big[2000] = "";
    struct reply reply;

    server_start(NULL, "max_body = 1K\nmax_result = 1K\nmax_request_rate = 5\nsql.memory = 1M");
    EXPECT(client_receive(client_send(WRITER, "PUT /v1/kv/a/b", "", (sdb_slice){big, sizeof big})),
           413, "1024");
    EXPECT(client_sql(WRITER, "SELECT zeroblob(2000)"), 413, "max_result");
    EXPECT(client_sql(WRITER, "SELECT length(randomblob(2000000))"), 400, "limit");
    WAIT_UNTIL((reply = client_call(READER, "GET /v1/whoami", "")).status != 200);
    EXPECT(reply, 429, "max_request_rate");
    ck_assert_ptr_nonnull(strstr(reply.head, "Retry-After: 1\r\n"));
    EXPECT(client_call(ADMIN, "GET /v1/whoami", ""), 200, "");
    while (!strstr(server_log(), "dropped_lines=")) sdb__log(served.server, LEVEL_WARN, "x", NULL);
    server_finish();
    server_start(NULL, "idle_timeout = 1ms");
    ck_assert_int_eq(client_receive(client_connect()).status, 0);
    server_finish();
}
END_TEST

static struct reply cancel_first_statement(const char *token)
{
    const char *id = strstr(client_call(ADMIN, "GET /v1/statements", "").body, "\"id\":");
    char target[100];

    ck_assert_ptr_nonnull(id);
    (void)snprintf(target, sizeof target, "POST /v1/statements/%lld/cancel",
                   strtoll(id + strlen("\"id\":"), NULL, 10));
    return client_call(token, target, "");
}

START_TEST(only_its_token_and_admins_see_and_cancel_a_statement)
{
    int query;

    server_start(NULL, "workers = 1");
    query = client_send_sql(WRITER, "CREATE TABLE t(a);" ENDLESS_ROWS "SELECT max(tick()) FROM n");
    WAIT_UNTIL(served.ticks);
    EXPECT(client_call(READER, "GET /v1/statements", ""), 200, "[]");
    EXPECT(client_call(WRITER, "GET /v1/statements", ""), 200, "max(tick())");
    EXPECT(client_call("", "GET /ready", ""), 200, "true");
    EXPECT(cancel_first_statement(READER), 404, "not running");
    EXPECT(cancel_first_statement(WRITER), 204, "");
    EXPECT(client_receive(query), 400, "cancelled on request");
    EXPECT(client_sql(READER, "SELECT * FROM t"), 400, "no such table");
    /* A client that reads nothing cannot keep its statement alive. */
    query = client_send_sql(READER, ENDLESS_ROWS "SELECT zeroblob(100000) FROM n");
    WAIT_UNTIL(strstr(client_call(ADMIN, "GET /v1/statements", "").body, "sending"));
    EXPECT(cancel_first_statement(ADMIN), 204, "");
    WAIT_UNTIL(strstr(client_call(ADMIN, "GET /v1/statements", "").body, "[]"));
    (void)close(query);
    server_finish();
}
END_TEST

START_TEST(slow_queries_get_threads_of_their_own_up_to_a_limit)
{
    enum { SLOW = 16 };
    int queries[SLOW + 1];

    server_start(NULL, _i ? "workers = 2\nmax_workers = 17\nmax_queue = 0" : "");
    for (int i = 0; i < SLOW; i++) queries[i] = client_send_sql(READER, "SELECT hold()");
    WAIT_UNTIL(served.holding == SLOW);
    EXPECT(client_sql(WRITER, "CREATE TABLE t(a); SELECT 42"), 200, "[42]");
    queries[SLOW] = client_send_sql(READER, "SELECT hold()");
    WAIT_UNTIL(served.holding == SLOW + 1);
    EXPECT(client_sql(READER, "SELECT 1"), _i ? 503 : 200, "");
    served.released = true;
    OK(sdb_server_reload(served.server, NULL));
    for (int i = 0; i <= SLOW; i++) EXPECT(client_receive(queries[i]), 200, "");
    if (_i) WAIT_UNTIL(server_metric("sdb_workers") == 2);
    EXPECT(client_sql(READER, "SELECT 1"), 200, "");
    server_finish();
}
END_TEST

static atomic_int allocations_until_failure;

static void *resize_or_fail_once(void *context, void *memory, size_t size)
{
    if (size && allocations_until_failure-- == 1) return NULL;
    return sdb__mem_default.resize(context, memory, size);
}

/* No replica confirms the puts, so each is committed with an unknown outcome. */
START_TEST(a_committed_write_never_gets_a_503_for_lack_of_memory)
{
    static const sdb_allocator failing = {resize_or_fail_once, NULL};
    bool has_lost_a_reply = false;

    served.allocator = &failing;
    server_start(NULL, "replication.mode = sync\nreplication.timeout = 1ms");
    sdb_keyspace *keyspace = kv_keyspace(served.db, "a");

    /* Other threads allocate too, so one pass over the allocations may miss that of the reply. */
    for (int n = 1, left = 0, put = 0; left <= 0 || !has_lost_a_reply; n++, put++) {
        char target[40], value[8];
        size_t size;

        ck_assert_msg(put < 2000, "no reply was lost");
        if (left > 0) n = 1;
        (void)snprintf(target, sizeof target, "PUT /v1/kv/a/%04d", put);
        allocations_until_failure = n;
        const struct reply reply = client_call(WRITER, target, "v");
        const sdb_slice key = {target + strlen(target) - 4, 4};

        left = atomic_exchange(&allocations_until_failure, 0);
        if (reply.status == 503)
            IS(sdb_get_copy(keyspace, key, value, sizeof value, &size), SDB_NOTFOUND);
        if (reply.status != 504 || !strstr(reply.body, "out of memory")) continue;
        EXPECT(reply, 504, "\"outcome\":\"unknown\"");
        has_lost_a_reply = true;
    }
    for (int n = 1, left = 0; left <= 0; n++) { /* a request without a route has changed nothing */
        allocations_until_failure = n;
        ck_assert_int_ne(client_call(WRITER, "PUT /v1/no-such-route", "v").status, 504);
        left = atomic_exchange(&allocations_until_failure, 0);
    }
    server_finish();
    served.allocator = NULL;
}
END_TEST

void add_safety_tests(Suite *suite)
{
    TCase *tcase = tcase_create("safety");

    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, every_route_refuses_missing_forged_and_weak_tokens);
    tcase_add_test(tcase, a_read_token_cannot_write);
    tcase_add_test(tcase, sql_cannot_touch_files);
    tcase_add_test(tcase, the_token_store_and_tables_are_not_plain_keys);
    tcase_add_test(tcase, tokens_are_stored_hashed_and_never_logged);
    tcase_add_test(tcase, revoking_a_token_ends_its_requests);
    tcase_add_test(tcase, a_foreign_web_page_cannot_drive_the_server);
    tcase_add_test(tcase, authentication_is_off_on_loopback_only);
    tcase_add_test(tcase, the_first_token_goes_to_a_private_file);
    tcase_add_test(tcase, creating_a_secret_keeps_an_existing_one);
    tcase_add_test(tcase, text_from_clients_stays_text);
    tcase_add_test(tcase, limits_are_refused_by_name);
    tcase_add_test(tcase, a_committed_write_never_gets_a_503_for_lack_of_memory);
    tcase_add_test(tcase, only_its_token_and_admins_see_and_cancel_a_statement);
    tcase_add_loop_test(tcase, slow_queries_get_threads_of_their_own_up_to_a_limit, 0, 2);
    suite_add_tcase(suite, tcase);
}
