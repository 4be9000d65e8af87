/* SPDX-License-Identifier: Apache-2.0 */
/* server_fixture.c: see server_fixture.h. */
#include "tests/services/server/server_fixture.h"

#include <arpa/inet.h>
#include <sdb/function.h>
#include <sdb/hook.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/text/text_writer.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

struct test_server served;

static bool is_running;
static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER;
static struct text_writer log_text = {.allocator = &sdb__mem_default};
static _Thread_local struct text_writer received = {.allocator = &sdb__mem_default};

void fixture_pause(void)
{
    sdb__clock_sleep_ns(500000);
}

/* ---- the server --------------------------------------------------------------------------- */

static void collect_log(void *context, const char *line)
{
    (void)context;
    served.is_log_stalled = served.stalls_log;
    WAIT_UNTIL(!served.stalls_log);
    (void)pthread_mutex_lock(&log_lock);
    sdb__write_format(&log_text, "%s\n", line);
    (void)pthread_mutex_unlock(&log_lock);
}

const char *server_log_received(void)
{
    static struct text_writer copy = {.allocator = &sdb__mem_default};

    copy.buffer.size = 0;
    (void)pthread_mutex_lock(&log_lock);
    sdb__write_bytes(&copy, log_text.buffer.data, log_text.buffer.size);
    (void)pthread_mutex_unlock(&log_lock);
    sdb__write_bytes(&copy, "", 1);
    return (const char *)copy.buffer.data;
}

const char *server_log(void)
{
    if (is_running) sdb__logger_flush(served.server);
    return server_log_received();
}

static sdb_status hold(sdb_call *call)
{
    served.holding++;
    WAIT_UNTIL(served.released);
    sdb_give_int(call, 1);
    return SDB_OK;
}

static sdb_status tick(sdb_call *call)
{
    sdb_give_int(call, ++served.ticks);
    return SDB_OK;
}

static sdb_status warn(sdb_call *call)
{
    char message[32];

    (void)snprintf(message, sizeof message, "\"%lld\"", (long long)sdb_arg_int(call, 0));
    sdb_sql_warn(sdb_call_context(call), message);
    return SDB_OK;
}

static sdb_status define_functions(void *context, sdb_sql *sql)
{
    const sdb_function functions[] = {
        {.size = sizeof *functions, .name = "hold", .each = hold},
        {.size = sizeof *functions, .name = "tick", .each = tick},
        {.size = sizeof *functions, .name = "warn", .args = 1, .each = warn, .context = sql}};
    sdb_status status = SDB_OK;

    (void)context;
    for (size_t i = 0; status == SDB_OK && i < sizeof functions / sizeof *functions; i++)
        status = sdb_sql_define(sql, &functions[i]);
    return status;
}

sdb_status server_open(sdb_db *db, const char *settings)
{
    sdb_server_options options = {.size = sizeof options, .log = collect_log,
                                  .prepare_sql = define_functions, .allocator = served.allocator};
    sdb_server_config *config = NULL;
    sdb_status status;

    served.db = db;
    served.holding = served.ticks = 0;
    served.released = false;
    log_text.buffer.size = 0;
    OK(sdb_server_config_new(&config));
    OK(sdb_server_config_set(config, "listen", "127.0.0.1:0"));
    if (!strstr(settings, "cluster")) OK(sdb_server_config_set(config, "io_threads", "2"));
    OK(sdb__config_parse(config, settings, strlen(settings)));
    options.config = config;
    status = sdb_server_open(db, &options, &served.server);
    sdb_server_config_free(config);
    return status;
}

static void *run_server(void *context)
{
    served.run_status = sdb_server_run(served.server);
    return context;
}

void server_start(sdb_db *db, const char *settings)
{
    const char *address;

    if (!db) OK(sdb_open(":memory:", NULL, &db));
    for (unsigned role = SDB_ROLE_READ; role <= SDB_ROLE_ADMIN; role++)
        OK(sdb_token_create(db, sdb_role_name(role), role, 0, served.tokens[role]));
    OK(server_open(db, settings));
    address = sdb_server_address(served.server, "http");
    served.port = (uint16_t)strtoul(strrchr(address, ':') + 1, NULL, 10);
    (void)snprintf(served.url, sizeof served.url, "http://%s", address);
    ck_assert_int_eq(pthread_create(&served.thread, NULL, run_server, NULL), 0);
    is_running = true;
}

sdb_status server_stop(void)
{
    is_running = false;
    sdb_server_stop(served.server);
    ck_assert_int_eq(pthread_join(served.thread, NULL), 0);
    sdb_server_close(served.server);
    return served.run_status;
}

void server_finish(void)
{
    OK(server_stop());
    OK(sdb_close(served.db)); /* which fails if a transaction was left open */
}

/* ---- the client --------------------------------------------------------------------------- */

int client_connect_to(uint16_t port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

int client_connect(void)
{
    return client_connect_to(served.port);
}

int client_send(const char *token, const char *method_and_target, const char *headers,
                sdb_slice body)
{
    struct text_writer request = {.allocator = &sdb__mem_default};
    const int fd = client_connect();

    sdb__write_format(&request, "%s HTTP/1.0\r\n%s", method_and_target, headers);
    if (!strstr(headers, "Content-Length"))
        sdb__write_format(&request, "Content-Length: %zu\r\n", body.size);
    if (*token) sdb__write_format(&request, "Authorization: Bearer %s\r\n", token);
    write_text(&request, "\r\n");
    sdb__write_bytes(&request, body.data, body.size);
    (void)send(fd, request.buffer.data, request.buffer.size, MSG_NOSIGNAL); /* it may be refused */
    writer_done(&request);
    return fd;
}

struct reply client_receive(int fd)
{
    char piece[65536], *text, *body;
    ssize_t got;

    received.buffer.size = 0;
    while ((got = recv(fd, piece, sizeof piece, 0)) > 0)
        sdb__write_bytes(&received, piece, (size_t)got);
    (void)close(fd);
    sdb__write_bytes(&received, "", 1);
    text = (char *)received.buffer.data;
    body = strstr(text, "\r\n\r\n");
    if (!body) return (struct reply){0, "", "", 0};
    body[2] = '\0';
    body += 4;
    return (struct reply){(int)strtol(text + strlen("HTTP/1.1 "), NULL, 10), text, body,
                          received.buffer.size - 1 - (size_t)(body - text)};
}

struct reply client_call(const char *token, const char *method_and_target, const char *body)
{
    return client_receive(client_send(token, method_and_target, "", kv_slice(body)));
}

int client_send_sql(const char *token, const char *sql)
{
    return client_send(token, "POST /v1/sql", "Content-Type: application/sql\r\n", kv_slice(sql));
}

struct reply client_sql(const char *token, const char *sql)
{
    return client_receive(client_send_sql(token, sql));
}

long server_metric(const char *name)
{
    const struct reply reply = client_call(ADMIN, "GET /metrics", "");
    char pattern[100];
    const char *line;

    (void)snprintf(pattern, sizeof pattern, "\n%s ", name);
    line = strstr(reply.body, pattern);
    ck_assert_msg(line, "no metric %s in %s", name, reply.body);
    return strtol(line + strlen(pattern), NULL, 10);
}

void expect_reply_at(struct reply reply, int status, const char *part, int line)
{
    char *flat = calloc(1, reply.body_size + 1);
    size_t size = 0;

    ck_assert_ptr_nonnull(flat);
    for (size_t i = 0; i < reply.body_size; i++)
        if (reply.body[i] != '\n') flat[size++] = reply.body[i];
    ck_assert_msg(reply.status == status && strstr(flat, part), "line %d: wanted %d %s, got %d %s",
                  line, status, part, reply.status, flat + (size > 600 ? size - 600 : 0));
    free(flat);
}
