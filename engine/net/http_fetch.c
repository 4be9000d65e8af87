/* SPDX-License-Identifier: Apache-2.0 */
/* http_fetch.c: a blocking HTTP call, made by running the client's loop. */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/http_client.h"

#define DEFAULT_MAX_BODY ((size_t)64 << 20)
#define CANCEL_POLL_NS (100 * NET_MS)

struct fetch {
    struct http_client *client;
    const struct http_fetch_options *options;
    struct http_call *call; /* NULL once it has ended */
    struct http_response response;
    sdb_status status;
    char message[512]; /* kept here, because the rest of the turn may record other errors */
};

static void on_done(void *context, sdb_status status)
{
    struct fetch *fetch = context;

    fetch->call = NULL;
    fetch->status = status;
    if (status != SDB_OK) (void)snprintf(fetch->message, sizeof fetch->message, "%s", sdb_errmsg());
}

static void stop_unless_ok(struct fetch *fetch, sdb_status status)
{
    if (status == SDB_OK || !fetch->call) return;
    sdb__http_call_cancel(fetch->call);
    on_done(fetch, status);
}

static const char *copy_text(struct arena *arena, const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = sdb__arena_alloc(arena, size);

    return copy ? memcpy(copy, text, size) : NULL;
}

static sdb_status copy_response(struct fetch *fetch, const struct http_response *response)
{
    struct arena *arena = &fetch->client->fetched_head;
    struct http_header *headers =
        sdb__arena_alloc(arena, (response->header_count + 1) * sizeof *headers);

    if (!headers) return SDB_NOMEM;
    for (size_t i = 0; i < response->header_count; i++) {
        headers[i].name = copy_text(arena, response->headers[i].name);
        headers[i].value = copy_text(arena, response->headers[i].value);
        if (!headers[i].name || !headers[i].value) return SDB_NOMEM;
    }
    fetch->response = *response;
    fetch->response.headers = headers;
    return SDB_OK;
}

static void on_response(void *context, const struct http_response *response)
{
    stop_unless_ok(context, copy_response(context, response));
}

static sdb_status take_piece(struct fetch *fetch, const uint8_t *data, size_t size)
{
    const struct http_fetch_options *options = fetch->options;
    struct buffer *body = &fetch->client->fetched_body;
    size_t max = options->max_body_bytes ? options->max_body_bytes : DEFAULT_MAX_BODY;

    if (options->body) return options->body(options->context, &fetch->response, data, size);
    if (size > max - body->size)
        return FAIL(SDB_LIMIT, "the response body is too large; the limit is %zu bytes", max);
    return sdb__buffer_append(fetch->client->loop->allocator, body, data, size);
}

static void on_body(void *context, const uint8_t *data, size_t size)
{
    stop_unless_ok(context, take_piece(context, data, size));
}

sdb_status sdb__http_fetch(struct http_client *client, const struct http_fetch_options *options,
                           struct http_response *out_response)
{
    static const struct http_call_handler handler = {
        .response = on_response, .body = on_body, .done = on_done};
    struct fetch fetch = {.client = client, .options = options};
    struct buffer *body = &client->fetched_body;

    if (options->call.stream_body)
        return FAIL(SDB_INVALID, "a blocking HTTP call cannot stream its request body");
    TRY(sdb__http_call_start(client, &options->call, &handler, &fetch, &fetch.call));
    sdb__arena_reset(&client->fetched_head); /* only now: the request may quote the last response */
    sdb__buffer_done(client->loop->allocator, body);
    while (fetch.call) {
        if (options->is_cancelled && options->is_cancelled(options->context))
            stop_unless_ok(&fetch, FAIL(SDB_CANCELLED, "the request was cancelled"));
        /* After a cancellation, this turn closes the connection, so that the server notices. */
        stop_unless_ok(&fetch, sdb__loop_turn(client->loop, fetch.call ? CANCEL_POLL_NS : 0));
    }
    if (fetch.status != SDB_OK) return FAIL(fetch.status, "%s", fetch.message);
    TRY(sdb__buffer_append(client->loop->allocator, body, "", 1));
    fetch.response.body = (const char *)body->data;
    fetch.response.body_size = body->size - 1;
    *out_response = fetch.response;
    return SDB_OK;
}
