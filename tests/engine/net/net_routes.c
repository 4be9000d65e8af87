/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/engine/net/net_routes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/net/url.h"

struct job {
    struct routes *routes;
    struct http_request *request;
    struct websocket *ws;
    struct net_timer timer;
    uint64_t at, size;
};

static struct job *new_job(struct routes *routes, struct http_request *request)
{
    struct job *job = calloc(1, sizeof *job);

    if (!job) abort();
    job->routes = routes;
    job->request = request;
    request->user = job;
    return job;
}

static void echo_body(struct http_request *request, sdb_status status)
{
    if (status == SDB_OK)
        sdb__http_reply(request, 200, NULL, request->body, request->body_size);
    else
        sdb__http_abort(request);
}

static void relay_piece(struct http_request *request, const uint8_t *data, size_t size)
{
    if (!request->user) sdb__http_begin(request, 200, NULL, request->content_length);
    request->user = request; /* marks the reply as started */
    if (!sdb__http_write(request, data, size)) sdb__http_pause_body(request, true);
}

static void relay_event(struct http_request *request, enum http_event event)
{
    if (event == HTTP_WRITABLE) sdb__http_pause_body(request, false);
}

static void relay_done(struct http_request *request, sdb_status status)
{
    if (status == SDB_OK && request->user)
        sdb__http_end(request);
    else
        echo_body(request, status);
}

static void stream_event(struct http_request *request, enum http_event event)
{
    struct job *job = request->user;
    uint8_t piece[5000];

    if (event == HTTP_HANGUP) return;
    while (job->at < job->size && !request->is_head && !sdb__http_is_closed(request)) {
        size_t size = 0;

        while (size < sizeof piece && job->at < job->size)
            piece[size++] = routes_pattern(job->at++);
        job->routes->streamed += size;
        if (!sdb__http_write(request, piece, size) && !sdb__http_is_closed(request)) return;
    }
    free(job);
    sdb__http_end(request);
}

static void reply_later(void *context)
{
    struct job *job = context;

    sdb__timer_stop(sdb__http_loop(job->request), &job->timer);
    sdb__http_reply(job->request, 200, NULL, "later", 5);
    free(job);
}

static void later_event(struct http_request *request, enum http_event event)
{
    if (event == HTTP_CLOSED) reply_later(request->user);
}

static void echo_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    (void)sdb__ws_send(((struct job *)context)->ws, type, data, size);
}

static void socket_closed(void *context, int code, const char *reason)
{
    struct job *job = context;

    (void)reason;
    if (job->at < ROUTES_MAX_SOCKETS) job->routes->sockets[job->at] = NULL;
    job->routes->closed++;
    job->routes->close_code = code;
    free(job);
}

static void open_socket(struct routes *routes, struct http_request *request)
{
    static const struct ws_handler handler = {.message = echo_message, .closed = socket_closed};
    struct job *job = new_job(routes, request);

    if (sdb__ws_accept(request, &routes->ws_options, &handler, job, &job->ws) != SDB_OK) {
        free(job);
        return;
    }
    job->at = routes->opened++;
    if (job->at < ROUTES_MAX_SOCKETS) routes->sockets[job->at] = job->ws;
}

static void describe(struct http_request *request)
{
    const char *const parts[] = {request->method, request->host, request->path, request->query};
    char text[256];
    size_t size = 0;

    for (size_t i = 0; i < 4; i++) {
        size_t part_size = strnlen(parts[i], 60);

        if (i) text[size++] = ' ';
        memcpy(text + size, parts[i], part_size);
        size += part_size;
    }
    sdb__http_reply(request, 200, "text/plain", text, size);
}

static void add_header(struct http_request *request)
{
    size_t size = strnlen(request->query, 100);
    char value[101];

    if (sdb__url_decode(request->query, size, true, value, &size) == SDB_OK)
        (void)sdb__http_add_header(request, "X-Value", value);
    sdb__http_reply(request, 204, NULL, NULL, 0);
}

void routes_handle(void *context, struct http_request *request)
{
    struct routes *routes = context;
    const char *path = request->path;

    routes->requests++;
    if (strcmp(path, "/echo") == 0) {
        sdb__http_read_body(request, ROUTES_MAX_BODY, echo_body);
    } else if (strcmp(path, "/relay") == 0) {
        sdb__http_watch(request, relay_event);
        sdb__http_stream_body(request, UINT64_MAX, relay_piece, relay_done);
    } else if (strcmp(path, "/stream") == 0) {
        new_job(routes, request)->size = strtoull(request->query, NULL, 10);
        sdb__http_watch(request, stream_event);
        sdb__http_begin(request, 200, NULL, HTTP_UNKNOWN_LENGTH);
        stream_event(request, HTTP_WRITABLE);
    } else if (strcmp(path, "/later") == 0) {
        struct job *job = new_job(routes, request);

        job->timer = (struct net_timer){.run = reply_later, .context = job};
        sdb__timer_start(sdb__http_loop(request), &job->timer, 10 * NET_MS);
        sdb__http_watch(request, later_event);
    } else if (strcmp(path, "/hold") == 0 && !routes->held) {
        routes->held = request;
    } else if (strcmp(path, "/header") == 0) {
        add_header(request);
    } else if (strcmp(path, "/ws") == 0) {
        open_socket(routes, request);
    } else {
        describe(request);
    }
}
