/* SPDX-License-Identifier: Apache-2.0 */
/*
 * client_transport.c: the requests of sdb/client.h.
 *
 * The client turns its own event loop only while it needs more of the reply, so a slow reader
 * applies back-pressure through the socket.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/client/client_state.h"

#define POLL_NS (100 * NET_MS)

enum { MAX_UNCONSUMED_BYTES = 1 << 30, MAX_ERROR_BYTES = 64 * 1024 };

/* ---- opening ------------------------------------------------------------------------------ */

static sdb_status set_token(sdb_client *client, const char *token)
{
    const size_t size = sizeof "Bearer " + strlen(token);

    for (const char *at = token; *at; at++)
        if (!ascii_is_print(*at) || *at == ' ')
            return FAIL(SDB_INVALID, "the token has spaces, control characters or non-ASCII bytes");
    client->authorization = sdb__mem_alloc(&sdb__mem_default, size);
    if (!client->authorization) return SDB_NOMEM;
    (void)snprintf(client->authorization, size, "Bearer %s", token);
    return SDB_OK;
}

static sdb_status set_up(sdb_client *client, const char *text)
{
    const sdb_client_options *options = &client->options;
    const struct net_tls_options tls = {options->certificate_file, options->key_file,
                                        options->ca_file};
    struct http_client_options http = {.url = text, .max_connections = 2};
    struct url url;

    TRY(sdb__url_parse(text, &url));
    if (url.is_websocket || url.target_size > 1 || (url.target_size && *url.target != '/'))
        return FAIL(SDB_INVALID, "the URL must be http://HOST:PORT or https://HOST:PORT");
    if (options->token && *options->token) TRY(set_token(client, options->token));
    if (url.is_secure) TRY(sdb__tls_new_client(NULL, &tls, &client->tls));
    http.tls = client->tls;
    TRY(sdb__loop_new(NULL, NET_BACKEND_EPOLL, &client->loop));
    return sdb__http_client_new(client->loop, &http, &client->http);
}

sdb_status sdb_client_open(const char *url, const sdb_client_options *options,
                           sdb_client **out_client)
{
    sdb_client *client;
    sdb_status status;

    if (!url || !out_client) return FAIL(SDB_INVALID, "sdb_client_open: an argument is NULL");
    if (options && options->size < sizeof options->size)
        return FAIL(SDB_INVALID, "sdb_client_open: the size of the options is not set");
    client = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *client);
    if (!client) return SDB_NOMEM;
    if (options)
        memcpy(&client->options, options,
               options->size < sizeof *options ? options->size : sizeof *options);
    client->input.allocator = &sdb__mem_default;
    client->result_arena.allocator = client->row_arena.allocator = &sdb__mem_default;
    status = set_up(client, url);
    if (status == SDB_OK)
        *out_client = client;
    else
        sdb_client_close(client);
    return status;
}

void sdb_client_close(sdb_client *client)
{
    if (!client) return;
    sdb__status_aside_begin();
    sdb__http_client_free(client->http);
    sdb__loop_free(client->loop);
    sdb__tls_free(client->tls);
    writer_done(&client->input);
    sdb__arena_done(&client->result_arena);
    sdb__arena_done(&client->row_arena);
    sdb__mem_free(&sdb__mem_default, client->authorization);
    sdb__mem_free(&sdb__mem_default, client->fence);
    sdb__mem_free(&sdb__mem_default, client);
    sdb__status_aside_end();
}

sdb_status sdb_client_set_fence(sdb_client *client, const char *fence, int is_external)
{
    char *copy;

    if (!client) return FAIL(SDB_INVALID, "sdb_client_set_fence: client is NULL");
    copy = fence ? sdb__mem_strdup(&sdb__mem_default, fence) : NULL;
    if (fence && !copy) return SDB_NOMEM;
    sdb__mem_free(&sdb__mem_default, client->fence);
    client->fence = copy;
    client->is_external_fence = is_external != 0;
    return SDB_OK;
}

/* ---- receiving ---------------------------------------------------------------------------- */

static void on_response(void *context, const struct http_response *response)
{
    sdb_client *client = context;

    client->http_status = response->status;
    client->is_repeated = response->is_repeated;
    client->reply_bytes =
        response->content_length == HTTP_UNKNOWN_LENGTH ? 0 : response->content_length;
}

static void on_body(void *context, const uint8_t *data, size_t size)
{
    sdb__write_bytes(&((sdb_client *)context)->input, data, size);
}

static void on_done(void *context, sdb_status status)
{
    sdb_client *client = context;

    client->call = NULL;
    client->call_status = status;
    (void)snprintf(client->call_error, sizeof client->call_error, "%s", sdb_errmsg());
}

void sdb__client_abandon(sdb_client *client)
{
    client->state = RESULTS_ENDED;
    client->has_row = false;
    if (!client->call) return;
    sdb__http_call_cancel(client->call);
    client->call = NULL;
    /* The server must notice. One turn flushes the stream, and the next one closes its socket. */
    for (int turn = 0; turn < 2; turn++) ASIDE(sdb__loop_turn(client->loop, 0));
}

/* Runs one turn of a call. Returns SDB_END if the call has completed. */
static sdb_status advance(sdb_client *client)
{
    const sdb_client_options *options = &client->options;

    if (client->input.failed) return SDB_NOMEM;
    if (!client->call)
        return client->call_status == SDB_OK ? SDB_END
                                             : FAIL(client->call_status, "%s", client->call_error);
    if (options->is_cancelled && options->is_cancelled(options->context))
        return FAIL(SDB_CANCELLED, "interrupted");
    if (client->input.buffer.size > MAX_UNCONSUMED_BYTES)
        return FAIL(SDB_LIMIT, "a row or reply from the server is larger than 1 GiB");
    return sdb__loop_turn(client->loop, POLL_NS);
}

sdb_status sdb__client_fill(sdb_client *client, size_t size)
{
    struct buffer *input = &client->input.buffer;

    if (input->size - client->consumed >= size) return SDB_OK;
    if (client->consumed) {
        input->size -= client->consumed;
        memmove(input->data, input->data + client->consumed, input->size);
        client->consumed = 0;
    }
    while (input->size < size) TRY(advance(client));
    return client->input.failed ? SDB_NOMEM : SDB_OK;
}

/* ---- errors ------------------------------------------------------------------------------- */

static sdb_status status_named(const char *code)
{
#define STATUS_ENTRY(name, value, meaning) SDB_##name,
    static const sdb_status statuses[] = {SDB_STATUS_LIST(STATUS_ENTRY)};
#undef STATUS_ENTRY

    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++)
        if (statuses[i] != SDB_OK && statuses[i] != SDB_END &&
            ascii_casecmp(sdb_status_name(statuses[i]) + strlen("SDB_"), code) == 0)
            return statuses[i];
    return SDB_PEER;
}

sdb_status sdb__client_fail_as_server(sdb_client *client, struct json error, struct json code)
{
    sdb_slice message = {"the server reported an error", 0}, name = {"", 0};

    ASIDE(sdb__fields_decode_string(error, &client->row_arena, &message));
    if (code.from) ASIDE(sdb__fields_decode_string(code, &client->row_arena, &name));
    if (!code.from) name.data = client->http_status == 413 ? "limit"
                                : client->http_status == 503 ? "busy" : "";
    return FAIL(status_named(name.data), "%s", (const char *)message.data);
}

static void read_position(struct json number, size_t *out_position)
{
    int64_t value;

    if (sdb__fields_decode_integer(number.from, json_size(number), &value) && value >= 0)
        *out_position = (size_t)value;
}

static sdb_status fail_with_reply(sdb_client *client)
{
    struct json_steps member = {0};
    struct json error = {NULL, NULL}, code = {NULL, NULL};
    const bool is_object =
        sdb__client_fill(client, MAX_ERROR_BYTES) == SDB_END &&
        sdb__json_whole(client->input.buffer.data, client->input.buffer.size, &member.of) &&
        *member.of.from == '{';

    while (is_object && sdb__json_next(&member)) {
        if (sdb__json_is_key(member.key, "error", 5)) error = member.value;
        if (sdb__json_is_key(member.key, "code", 4)) code = member.value;
        if (sdb__json_is_key(member.key, "offset", 6))
            read_position(member.value, &client->error_offset);
        if (sdb__json_is_key(member.key, "statement", 9) ||
            sdb__json_is_key(member.key, "operation", 9))
            read_position(member.value, &client->error_statement);
    }
    if (error.from) return sdb__client_fail_as_server(client, error, code);
    return FAIL(SDB_PEER, "the server answered %d %s", client->http_status,
                sdb__http_reason(client->http_status));
}

void sdb_client_error_position(const sdb_client *client, size_t *out_statement, size_t *out_offset)
{
    *out_statement = client->error_statement;
    *out_offset = client->error_offset;
}

/* ---- requests ----------------------------------------------------------------------------- */

/* The refusal of a retry says nothing about the first request, whose reply was lost. */
static sdb_status fail_request(sdb_client *client, const char *method)
{
    const sdb_status status = fail_with_reply(client);
    char refusal[400];

    if (!client->is_repeated || strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0 ||
        MUTANT(client_trusts_refused_retry))
        return status;
    (void)snprintf(refusal, sizeof refusal, "%s", sdb_errmsg());
    return FAIL(SDB_IO, "the outcome is unknown: the connection was lost after the request had "
                        "been sent, and a retry was refused: %s", refusal);
}

static sdb_status start_call(sdb_client *client, const struct http_call_options *options)
{
    static const struct http_call_handler handler = {
        .response = on_response, .body = on_body, .done = on_done};

    /* Notices a kept connection that the server has closed; a POST on it would not be retried. */
    TRY(sdb__loop_turn(client->loop, 0));
    TRY(sdb__http_call_start(client->http, options, &handler, client, &client->call));
    while (!client->http_status) TRY(advance(client));
    return client->http_status / 100 == 2 ? SDB_OK : fail_request(client, options->method);
}

sdb_status sdb__client_start(sdb_client *client, const char *method, const char *target,
                             sdb_slice body)
{
    struct http_header headers[] = {
        {"Authorization", client->authorization},
        {client->is_external_fence ? "Sdb-External-Fence" : "Sdb-Fence", client->fence},
        {"Idempotency-Key", client->idempotency_key}};
    struct http_call_options options = {.method = method,
                                        .target = target,
                                        .headers = headers,
                                        .body = body.data,
                                        .body_size = body.size,
                                        .timeout_ns = NET_FOREVER};
    sdb_status status;

    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
        if (headers[i].value) headers[options.header_count++] = headers[i];
    sdb__client_abandon(client);
    sdb__arena_reset(&client->row_arena);
    client->http_status = 0;
    client->input.buffer.size = client->consumed = 0;
    client->input.failed = false;
    client->error_statement = client->error_offset = SDB_SQL_WHOLE;
    status = start_call(client, &options);
    if (status != SDB_OK) sdb__client_abandon(client);
    return status;
}

sdb_status sdb_client_call(sdb_client *client, const char *method, const char *target,
                           sdb_slice body, sdb_slice *out_reply)
{
    sdb_status status;

    if (!client || !method || !target)
        return FAIL(SDB_INVALID, "sdb_client_call: an argument is NULL");
    TRY(sdb__client_start(client, method, target, body));
    status = sdb__client_fill(client, SIZE_MAX);
    sdb__client_abandon(client);
    if (status != SDB_END) return status;
    sdb__write_bytes(&client->input, "", 1);
    if (client->input.failed) return SDB_NOMEM;
    if (out_reply)
        *out_reply = (sdb_slice){client->input.buffer.data, client->input.buffer.size - 1};
    return SDB_OK;
}

sdb_status sdb_client_download(sdb_client *client, const char *target,
                               sdb_status (*write)(void *context, sdb_slice piece, uint64_t total),
                               void *context)
{
    sdb_status status;

    if (!client || !target || !write)
        return FAIL(SDB_INVALID, "sdb_client_download: an argument is NULL");
    status = sdb__client_start(client, "GET", target, (sdb_slice){NULL, 0});
    while (status == SDB_OK) {
        struct buffer *input = &client->input.buffer;

        status = sdb__client_fill(client, 1);
        if (status == SDB_END) return SDB_OK;
        if (status == SDB_OK)
            status = write(context, (sdb_slice){input->data, input->size}, client->reply_bytes);
        input->size = 0;
    }
    sdb__client_abandon(client);
    return status;
}
