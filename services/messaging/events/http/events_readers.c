/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_readers.c: reads, long polls and server-sent events.
 *
 * All three repeat one cycle: read a page on a worker, wait until it is durable, send it, and wait
 * for more. A reader keeps only its position in between, so catching up and following are the same,
 * and a slow client holds no transaction and at most one page.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/leadership.h"
#include "services/messaging/events/http/events_service.h"

#define EVENT_STREAM "text/event-stream"

enum { MAX_WAIT_MS = 300000, HEARTBEAT_MS = 15000, HEARTBEAT_RETRY_MS = 50, MAX_SKIPPED = 100000 };
enum { STALE_HEARTBEAT_MS = 1000 };

struct http_reader {
    struct list_link link; /* in service->waiting; otherwise a page or a check is in progress */
    struct list_link member; /* in service->timed, if it has a timer */
    struct http_reader *next_checked;
    struct api_request *request;
    struct events_service *service;
    struct job job;
    struct net_timer timer; /* the end of a long poll, or the next heartbeat */
    bool is_sse, has_begun, is_blocked, must_end, is_revoked;
    bool wants_notices, is_stale; /* the second: as the client was last told */

    /* The worker and the check use these. */
    sdb_event_query query;
    char type[SDB_EVENTS_NAME_MAX + 1];
    uint64_t limit, count, head, log_head;
    uint64_t skipped, next; /* events that the page has passed over, and where it has ended */
    bool has_more;
    struct text_writer out;
    sdb_status status;
    char message[512];
};

/* In valid JSON, a line break can only be white space. */
static void write_json_member(struct text_writer *out, const char *name, const char *json)
{
    write_text(out, name);
    while (*json) {
        const size_t size = strcspn(json, "\r\n");

        sdb__write_bytes(out, json, size);
        json += size + (json[size] != '\0');
    }
}

void sdb__events_write_json(struct text_writer *out, const sdb_event *event)
{
    sdb__write_format(out, "{\"position\":%" PRIu64 ",\"stream\":", event->position);
    write_cstring(out, event->stream);
    sdb__write_format(out, ",\"version\":%" PRIu64 ",\"type\":", event->version);
    write_cstring(out, event->type);
    write_json_member(out, ",\"data\":", event->data);
    if (event->metadata) write_json_member(out, ",\"metadata\":", event->metadata);
    if (event->id) {
        write_text(out, ",\"id\":");
        write_cstring(out, event->id);
    }
    sdb__write_format(out, ",\"time_ms\":%" PRIu64 "}", event->time_ms);
}

/* ---- on a worker -------------------------------------------------------------------------- */

static void add_event(struct http_reader *reader, const sdb_event *event, uint64_t number)
{
    struct text_writer *out = &reader->out;

    if (reader->is_sse) sdb__write_format(out, "id: %" PRIu64 "\ndata: ", number);
    else write_text(out, reader->count ? ",\n" : "\n");
    sdb__events_write_json(out, event);
    if (reader->is_sse) write_text(out, "\n\n");
    reader->count++;
}

/*
 * A read by type ends its page after MAX_SKIPPED events. Other clients continue after the last
 * event that they got, so their pages do not end among tombstones.
 */
static sdb_status add_events(struct http_reader *reader, const struct event_store *store)
{
    struct event_reader events;
    sdb_status status;
    sdb_event event;

    TRY(sdb__events_reader_init(&events, store, &reader->query));
    while ((status = sdb__events_reader_next(&events, &event)) == SDB_OK) {
        const uint64_t number = reader->query.stream ? event.version : event.position;
        const bool is_selected = event_is_selected(&event, reader->query.type);

        reader->has_more = is_selected ? reader->count == reader->limit ||
                                             reader->out.buffer.size >= API_JOB_PART_BYTES
                                       : reader->query.type && ++reader->skipped > MAX_SKIPPED;
        if (reader->has_more) break;
        if (is_selected) add_event(reader, &event, number);
        reader->query.after = number;
        reader->next = number - events.is_backward;
    }
    sdb__arena_done(&events.arena);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status write_page(struct event_store *store, void *context)
{
    struct http_reader *reader = context;

    reader->count = reader->skipped = 0;
    reader->has_more = false;
    reader->out.buffer.size = 0;
    if (!reader->is_sse) write_text(&reader->out, "{\"events\":[");
    TRY(add_events(reader, store));
    TRY(sdb__events_head(store, reader->query.stream, &reader->head));
    TRY(sdb__events_head(store, NULL, &reader->log_head));
    if (!reader->is_sse)
        sdb__write_format(&reader->out, "%s],\"head\":%" PRIu64 ",\"more\":%s",
                          reader->count ? "\n" : "", reader->head,
                          reader->has_more ? "true" : "false");
    if (!reader->is_sse && reader->query.type)
        sdb__write_format(&reader->out, ",\"next\":%" PRIu64, reader->next);
    if (!reader->is_sse) write_text(&reader->out, "}");
    return reader->out.failed ? FAIL(SDB_NOMEM, "out of memory") : SDB_OK;
}

static void read_page(void *context)
{
    struct http_reader *reader = context;

    reader->status = sdb__events_reading(reader->service->server->db, NULL, write_page, reader);
    if (reader->status != SDB_OK)
        (void)snprintf(reader->message, sizeof reader->message, "%s", sdb_errmsg());
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void finish(struct http_reader *reader, sdb_status status)
{
    struct api_request *request = reader->request;
    const sdb_server *server = request->server;

    if (reader->is_revoked) status = FAIL(SDB_DENIED, "the token was revoked");
    link_remove(&reader->link);
    link_remove(&reader->member);
    sdb__timer_stop(server->loop, &reader->timer);
    metric_add(&reader->service->readers, -1);
    request->revoked = NULL;
    if (!reader->has_begun) sdb__api_mark_stale(request);
    if (reader->has_begun && status == SDB_OK && !reader->is_blocked) sdb__http_end(request->http);
    else if (reader->has_begun) sdb__http_abort(request->http);
    else if (status == SDB_OK) sdb__api_reply(request, 200, &reader->out);
    else sdb__api_fail(request, status);
    writer_done(&reader->out);
    sdb__mem_free(server->allocator, reader);
}

static void end_soon(struct http_reader *reader)
{
    reader->must_end = true;
    if (!link_is_alone(&reader->link)) finish(reader, SDB_OK);
}

static void read_next_page(struct http_reader *reader)
{
    link_remove(&reader->link);
    sdb__job_continue(reader->service->server, &reader->job);
}

static void send_events(struct http_reader *reader)
{
    struct http_request *http = reader->request->http;

    if (!reader->has_begun) sdb__http_begin(http, 200, EVENT_STREAM, HTTP_UNKNOWN_LENGTH);
    reader->has_begun = true;
    reader->query.flags = 0; /* only the first page may start at a snapshot */
    if (reader->count)
        reader->is_blocked =
            !sdb__http_write(http, reader->out.buffer.data, reader->out.buffer.size);
    writer_done(&reader->out);
}

static void after_sync(void *context, sdb_status status)
{
    struct http_reader *reader = context;
    struct events_service *service = reader->service;

    if (status == SDB_OK && reader->is_sse && !reader->is_revoked) send_events(reader);
    if (status != SDB_OK || reader->must_end || !service->poller.is_enabled ||
        (reader->count && !reader->is_sse) || sdb__http_has_hung_up(reader->request->http)) {
        finish(reader, status);
    } else if (reader->has_more && !reader->is_blocked) {
        read_next_page(reader);
    } else {
        link_append(&service->waiting, &reader->link);
        if (reader->log_head < service->seen_head) sdb__events_look_soon(service); /* it is late */
        else sdb__events_watch_log(service);
    }
}

/* A power failure must not take back a position that a client has seen. */
static void after_page(void *context)
{
    struct http_reader *reader = context;
    struct api_request *request = reader->request;

    if (reader->status != SDB_OK) {
        finish(reader, FAIL(reader->status, "%s", reader->message));
    } else if ((reader->count || reader->skipped) && request->server->syncs_commits) {
        request->wait = (struct durable_wait){.done = after_sync, .context = reader};
        sdb__durable_wait(request->server, &request->wait);
    } else {
        after_sync(reader, SDB_OK);
    }
}

/* A client that has not asked for notices may take any data for an event, so it gets comments. */
static void send_heartbeat(struct http_reader *reader)
{
    const char *reason = sdb__server_staleness(reader->service->server);
    char text[96];

    if (reader->wants_notices && reason && !reader->is_stale)
        (void)snprintf(text, sizeof text, "event: stale\ndata: {\"reason\":\"%s\"}\n\n", reason);
    else if (reader->wants_notices && !reason && reader->is_stale)
        (void)snprintf(text, sizeof text, "event: current\ndata: {}\n\n");
    else if (reason)
        (void)snprintf(text, sizeof text, ": stale %s\n\n", reason);
    else
        (void)snprintf(text, sizeof text, reader->is_stale ? ": current\n\n" : ":\n\n");
    reader->is_stale = reason != NULL;
    reader->is_blocked = !sdb__http_write(reader->request->http, text, strlen(text));
}

static void on_timer(void *context)
{
    struct http_reader *reader = context;
    const bool is_waiting = !link_is_alone(&reader->link);

    if (!reader->is_sse) {
        end_soon(reader);
        return;
    }
    if (is_waiting && !reader->is_blocked) send_heartbeat(reader);
    sdb__timer_start(reader->service->server->loop, &reader->timer,
                     (!is_waiting        ? HEARTBEAT_RETRY_MS
                      : reader->is_stale ? STALE_HEARTBEAT_MS
                                         : HEARTBEAT_MS) * NET_MS);
}

static void on_http_event(struct http_request *http, enum http_event event)
{
    struct http_reader *reader = ((struct api_request *)http->user)->user;

    if (event != HTTP_WRITABLE) {
        end_soon(reader);
    } else if (reader->is_blocked) {
        reader->is_blocked = false;
        read_next_page(reader);
    }
}

static void on_revoked(struct api_request *request)
{
    struct http_reader *reader = request->user;

    reader->is_revoked = true;
    end_soon(reader);
}

static sdb_status parse_request(struct http_reader *reader, uint64_t *out_wait_ms)
{
    const struct api_request *request = reader->request;
    const char *last_id = http_request_header(request->http, "last-event-id");
    sdb_event_query *query = &reader->query;
    bool is_backward = false, from_snapshot = false;
    sdb_status status;
    int64_t after;
    size_t size;

    TRY(sdb__api_query_number(request, "after", 0, INT64_MAX, &query->after));
    TRY(sdb__api_query_number(request, "to", 1, INT64_MAX, &query->to));
    TRY(sdb__api_query_number(request, "until_ms", 1, INT64_MAX, &query->until_ms));
    TRY(sdb__api_query_number(request, "limit", 1, EVENTS_MAX_PAGE, &reader->limit));
    TRY(sdb__api_query_number(request, "wait_ms", 0, MAX_WAIT_MS, out_wait_ms));
    TRY(sdb__api_query_flag(request, "backward", &is_backward));
    TRY(sdb__api_query_flag(request, "snapshot", &from_snapshot));
    TRY(sdb__api_query_flag(request, "notices", &reader->wants_notices));
    status = sdb__url_query_get(request->http->query, "type", reader->type, sizeof reader->type,
                                &size);
    if (status != SDB_NOTFOUND)
        query->type = status == SDB_OK && size == strlen(reader->type) ? reader->type : "";
    reader->next = is_backward ? 0 : query->after;
    query->flags = (is_backward ? SDB_EVENTS_BACKWARD : 0U) |
                   (from_snapshot ? SDB_EVENTS_FROM_SNAPSHOT : 0U);
    if (reader->is_sse) *out_wait_ms = HEARTBEAT_MS;
    if (*out_wait_ms && (query->to || query->until_ms || is_backward))
        return FAIL(SDB_INVALID, "a subscription cannot have to, until_ms or backward");
    if (!reader->is_sse || !last_id) return SDB_OK;
    if (!sdb__fields_decode_integer(last_id, strlen(last_id), &after) || after < 0)
        return FAIL(SDB_INVALID, "Last-Event-ID must be a whole number");
    query->after = (uint64_t)after;
    return SDB_OK;
}

void sdb__events_handle_read(struct api_request *request)
{
    sdb_server *server = request->server;
    struct http_reader *reader = sdb__mem_alloc(server->allocator, sizeof *reader);
    const bool is_sse =
        sdb__http_has_token(http_request_header(request->http, "accept"), EVENT_STREAM);
    uint64_t wait_ms = 0;
    sdb_status status;

    if (!reader) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *reader = (struct http_reader){
        .request = request, .service = request->state, .is_sse = is_sse,
        .job = {.run = read_page, .done = after_page, .context = reader},
        .timer = {.run = on_timer, .context = reader},
        .query = {sizeof reader->query, .stream = events_captured_name(request)},
        .limit = is_sse ? EVENTS_MAX_PAGE : EVENTS_DEFAULT_PAGE,
        .out.allocator = server->allocator};
    link_init(&reader->link);
    link_init(&reader->member);
    metric_add(&reader->service->readers, 1);
    status = parse_request(reader, &wait_ms);
    if (status == SDB_OK) status = sdb__job_submit(server, &reader->job);
    if (status != SDB_OK) {
        finish(reader, status);
        return;
    }
    reader->must_end = !wait_ms || request->http->is_head;
    if (is_sse && sdb__server_staleness(server)) wait_ms = HEARTBEAT_RETRY_MS;
    if (wait_ms) {
        link_append(&reader->service->timed, &reader->member);
        sdb__timer_start(server->loop, &reader->timer, wait_ms * NET_MS);
    }
    request->user = reader;
    request->revoked = on_revoked;
    sdb__http_watch(request->http, on_http_event);
}

struct http_reader *sdb__events_take_readers(struct events_service *service)
{
    struct http_reader *first = NULL;

    for (struct list_link *link = service->waiting.previous, *previous; link != &service->waiting;
         link = previous) {
        struct http_reader *reader = CONTAINER_OF(link, struct http_reader, link);

        previous = link->previous;
        if (reader->is_blocked) continue;
        link_remove(link);
        reader->next_checked = first;
        first = reader;
    }
    return first;
}

sdb_status sdb__events_check_readers(struct http_reader *first, const struct event_store *store)
{
    for (struct http_reader *reader = first; reader; reader = reader->next_checked) {
        TRY(sdb__events_head(store, reader->query.stream, &reader->head));
        reader->has_more = reader->head > reader->query.after;
    }
    return SDB_OK;
}

void sdb__events_resume_readers(struct http_reader *first)
{
    for (struct http_reader *reader = first, *next; reader; reader = next) {
        next = reader->next_checked;
        if (reader->must_end || !reader->service->poller.is_enabled) finish(reader, SDB_OK);
        else if (reader->has_more) read_next_page(reader);
        else link_append(&reader->service->waiting, &reader->link);
    }
}

void sdb__events_report_staleness(void *state)
{
    struct events_service *service = state;

    for (struct list_link *link = service->timed.next; link != &service->timed; link = link->next)
        sdb__timer_start(service->server->loop,
                         &CONTAINER_OF(link, struct http_reader, member)->timer, 0);
}

void sdb__events_end_readers(struct events_service *service)
{
    for (struct list_link *link; (link = link_pop(&service->waiting)) != NULL;)
        finish(CONTAINER_OF(link, struct http_reader, link), SDB_OK);
}
