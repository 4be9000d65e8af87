/* SPDX-License-Identifier: Apache-2.0 */
/*
 * live_feeds.c: schedules the change feeds of all clients.
 *
 * A job reads the log for each feed that has no unsent output. It runs again at once while a feed
 * is behind, and otherwise every 10 ms. A slow client therefore holds one read of output, delays no
 * other client, and loses its position only when it is ws.feed_log behind.
 *
 * Checkpoints remove the log that no stream needs. So that a client can reconnect, two anchor
 * streams stay open at earlier positions, and the older is replaced every ws.feed_resume. A
 * replicated database has them even without a feed, because a client may come from another node.
 */
#include <sdb/replication.h>

#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/protocols/live/feed_reader.h"
#include "services/protocols/live/live.h"

#define POLL_NS (10 * NET_MS)

struct feed {
    struct list_link link;
    struct live_client *client; /* NULL once it has left */
    struct arena names;
    struct feed_reader reader;
    size_t sent; /* of reader.out */
    uint64_t reported_ns;
    bool is_reading, reports_position; /* while is_reading, the job owns the reader */
    struct feed *next_in_batch;
    struct job closing;
};

static void schedule(struct live_service *service, uint64_t delay_ns)
{
    struct feeds *feeds = &service->feeds;

    if (!feeds->is_running && !feeds->is_stopped)
        sdb__timer_start(service->server->loop, &feeds->timer, delay_ns);
}

/* Closing a stream may remove segments of the log. */
static void close_feed(void *context)
{
    sdb__feed_reader_done(&((struct feed *)context)->reader);
}

static void free_closed_feed(void *context)
{
    struct feed *feed = context;
    const sdb_allocator *allocator = feed->names.allocator;

    sdb__arena_done(&feed->names);
    sdb__mem_free(allocator, feed);
}

/* Only open streams need a job, so refused requests cannot fill the workers' queue. */
static void free_feed(sdb_server *server, struct feed *feed)
{
    if (!feed->reader.changes) {
        close_feed(feed);
        free_closed_feed(feed);
        return;
    }
    feed->closing = (struct job){.run = close_feed, .done = free_closed_feed, .context = feed};
    sdb__job_continue(server, &feed->closing);
}

void sdb__feed_detach(struct live_client *client)
{
    struct live_service *service = client->service;
    struct feed *feed = client->feed;

    if (!feed) return;
    client->feed = NULL;
    feed->client = NULL;
    link_remove(&feed->link);
    service->feeds.count--;
    if (!feed->is_reading) free_feed(service->server, feed);
    if (service->server->is_draining) sdb__ws_close(client->ws, WS_GOING_AWAY, LIVE_SHUTDOWN);
}

void sdb__feed_flush(struct live_client *client)
{
    struct feed *feed = client->feed;
    struct text_writer *out = feed && !feed->is_reading ? &feed->reader.out : NULL;

    if (!out) return;
    if (out->failed) {
        sdb__live_send(client, out);
        sdb__feed_detach(client);
        return;
    }
    while (feed->sent < out->buffer.size) {
        const char *message = (const char *)out->buffer.data + feed->sent;
        size_t size = strlen(message);

        if (sdb__ws_is_full(client->ws)) return;
        (void)sdb__ws_send(client->ws, WS_TEXT, message, size);
        feed->sent += size + 1;
    }
    feed->sent = 0;
    writer_done(out);
    if (feed->reader.has_failed) sdb__feed_detach(client);
    else if (feed->reader.is_behind) schedule(client->service, 0);
}

static void rotate_anchors(struct live_service *service)
{
    struct feeds *feeds = &service->feeds;
    sdb_status status;

    sdb_changes_close(feeds->anchors[0]);
    feeds->anchors[0] = feeds->anchors[1];
    feeds->anchors[1] = NULL;
    if (!feeds->wants_anchor) return;
    status = sdb_changes_open(service->server->db, 0, feeds->keep_bytes, &feeds->anchors[1]);
    if (status != SDB_OK)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot keep the log for change feeds",
                   LOG_TEXT("error", sdb_errmsg()));
}

static bool shares_positions(const struct live_service *service)
{
    sdb_db *db = service->server->db;

    return service->feeds.max_count && sdb_replication_of(db) &&
           strcmp(sdb_path(db), ":memory:") != 0;
}

/* The marks cover the log that the anchors keep. */
static uint64_t mark_interval_ns(const struct feeds *feeds)
{
    const uint64_t interval_ns = 2 * feeds->resume_ns / FEED_MARKS_MAX;

    return interval_ns > POLL_NS ? interval_ns : POLL_NS;
}

static void add_mark(struct live_service *service)
{
    struct history history;

    if (sdb__history_read(service->server->db, &history) == SDB_OK) /* else seeks start earlier */
        sdb__feed_marks_add(&service->feeds.marks, &history.end);
}

/* Before the first read. A refusal is answered like one of the request itself. */
static bool has_local_keyspaces(const sdb_server *server, struct feed_reader *reader)
{
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < reader->keyspace_count && status == SDB_OK; i++)
        status = sdb__keyspace_check_local(server, reader->keyspaces[i]);
    if (status == SDB_OK) return true;
    write_text(&reader->out, "{\"type\":\"error\",");
    sdb__api_write_error(&reader->out, status, sdb_errmsg());
    if (reader->id) sdb__write_format(&reader->out, ",\"id\":%s", reader->id);
    sdb__write_bytes(&reader->out, "}", sizeof "}");
    reader->has_failed = true;
    return false;
}

static void read_batch(void *context)
{
    struct live_service *service = context;
    struct feeds *feeds = &service->feeds;

    if (feeds->rotates) rotate_anchors(service);
    if (feeds->wants_mark) add_mark(service);
    /* Only durable commits are sent. After a failed sync, each read reports the error. */
    if (feeds->is_last) ASIDE(sdb_sync(service->server->db));
    for (struct feed *feed = feeds->batch; feed; feed = feed->next_in_batch)
        if (feed->reader.changes || has_local_keyspaces(service->server, &feed->reader))
            sdb__feed_read(&feed->reader, feed->reports_position);
}

static void finish_batch(void *context)
{
    struct live_service *service = context;
    struct feeds *feeds = &service->feeds;
    struct feed *next;

    feeds->is_running = false;
    if (feeds->count) schedule(service, POLL_NS);
    else schedule(service, shares_positions(service) ? mark_interval_ns(feeds) : feeds->resume_ns);
    for (struct feed *feed = feeds->batch; feed; feed = next) {
        struct live_client *client = feed->client;

        next = feed->next_in_batch;
        feed->is_reading = false;
        if (!client) {
            free_feed(service->server, feed);
            continue;
        }
        sdb__feed_note_staleness(&feed->reader, feeds->staleness);
        sdb__feed_flush(client);
        if (feeds->is_last && client->feed && !feed->reader.is_behind &&
            !feed->reader.out.buffer.size)
            sdb__feed_detach(client);
    }
    feeds->batch = NULL;
}

static void start_batch(void *context)
{
    struct live_service *service = context;
    struct feeds *feeds = &service->feeds;
    uint64_t now_ns = sdb__loop_now_ns(service->server->loop);

    feeds->is_last = service->server->is_draining;
    feeds->staleness = sdb__server_staleness(service->server);
    feeds->wants_anchor = feeds->count > 0 || shares_positions(service);
    if (!feeds->wants_anchor && !feeds->anchors[0] && !feeds->anchors[1]) {
        schedule(service, feeds->resume_ns); /* replication may start later */
        return;
    }
    feeds->wants_mark = shares_positions(service) && now_ns >= feeds->mark_ns;
    if (feeds->wants_mark) feeds->mark_ns = now_ns + mark_interval_ns(feeds);
    feeds->rotates = now_ns >= feeds->rotation_ns || (feeds->wants_anchor && !feeds->is_anchored);
    if (feeds->rotates) {
        feeds->rotation_ns = now_ns + feeds->resume_ns;
        feeds->is_anchored = feeds->wants_anchor;
    }
    for (struct list_link *link = feeds->all.next; link != &feeds->all; link = link->next) {
        struct feed *feed = CONTAINER_OF(link, struct feed, link);

        if (feed->reader.out.buffer.size) continue;
        feed->is_reading = true;
        feed->reports_position = feeds->is_last || now_ns - feed->reported_ns >= NET_SECOND;
        if (feed->reports_position) feed->reported_ns = now_ns;
        feed->next_in_batch = feeds->batch;
        feeds->batch = feed;
    }
    feeds->is_running = true;
    sdb__job_continue(service->server, &feeds->job);
}

/* Copies the names in a JSON array into the feed. */
static sdb_status read_names(struct feed *feed, const struct json_field *field,
                             const char *out_names[FEED_NAMES_MAX], size_t *out_count)
{
    struct json_steps steps = {.of = field->value};

    *out_count = 0;
    if (!field->value.from) return SDB_OK;
    while (*field->value.from == '[' && sdb__json_next(&steps)) {
        struct json_field item = {field->name, steps.value};

        if (*out_count == FEED_NAMES_MAX || json_size(item.value) > 4096)
            return FAIL(SDB_LIMIT, "\"%s\" can have %d names of up to 4 KiB", field->name,
                        FEED_NAMES_MAX);
        TRY(sdb__field_text(&item, &feed->names, &out_names[(*out_count)++]));
    }
    if (*out_count) return SDB_OK;
    return FAIL(SDB_INVALID, "\"%s\" must be an array of one or more names", field->name);
}

static sdb_status restrict_feed(const struct live_client *client, struct feed_reader *reader)
{
    struct scope_need need = {SCOPE_KEYSPACE, .is_any_prefix = true};

    memcpy(reader->scope.text, client->scope, strlen(client->scope) + 1);
    for (size_t i = 0; i < reader->keyspace_count; i++) {
        need.name = scope_name(reader->keyspaces[i]);
        TRY(sdb__scope_check(&reader->scope, need));
    }
    need.kind = SCOPE_TABLE;
    for (size_t i = 0; i < reader->tables.count; i++) {
        need.name = scope_name(reader->tables.items[i].name);
        TRY(sdb__scope_check(&reader->scope, need));
    }
    return SDB_OK;
}

static sdb_status configure(struct feed *feed, const struct json_field *fields)
{
    struct feed_reader *reader = &feed->reader;
    const char *tables[FEED_NAMES_MAX] = {0};

    TRY(sdb__field_number(&fields[LIVE_FROM], 1, INT64_MAX, &reader->from));
    TRY(sdb__field_json(&fields[LIVE_ID], &feed->names, &reader->id));
    TRY(read_names(feed, &fields[LIVE_KEYSPACES], reader->keyspaces, &reader->keyspace_count));
    TRY(read_names(feed, &fields[LIVE_TABLES], tables, &reader->tables.count));
    for (size_t i = 0; i < reader->tables.count; i++) reader->tables.items[i].name = tables[i];
    TRY(restrict_feed(feed->client, reader));
    for (size_t i = 0; i < reader->keyspace_count; i++)
        if (!sdb__keyspace_is_public(reader->keyspaces[i]))
            return FAIL(SDB_DENIED, "keyspaces named sql/... and sdb/... are private");
    return SDB_OK;
}

/* The reply, "subscribed" or "unsubscribed" with an error, comes from the first read. */
sdb_status sdb__live_subscribe(struct live_request *request)
{
    struct live_client *client = request->client;
    struct live_service *service = client->service;
    const sdb_allocator *allocator = service->server->allocator;
    struct feed *feed;
    sdb_status status;

    if (client->feed) return FAIL(SDB_INVALID, "this connection already has a change feed");
    if (service->feeds.count >= service->feeds.max_count)
        return FAIL(SDB_LIMIT, "there are already %zu change feeds (ws.max_feeds)",
                    service->feeds.count);
    feed = sdb__mem_zalloc(allocator, 1, sizeof *feed);
    if (!feed) return FAIL(SDB_NOMEM, "out of memory for a change feed");
    feed->names.allocator = feed->reader.out.allocator = allocator;
    feed->reader.db = service->server->db;
    feed->reader.marks = &service->feeds.marks;
    feed->reader.keep_bytes = service->feeds.keep_bytes;
    feed->client = client;
    status = configure(feed, request->fields);
    if (status != SDB_OK) {
        free_feed(service->server, feed);
        return status;
    }
    client->feed = feed;
    link_append(&service->feeds.all, &feed->link);
    service->feeds.count++;
    schedule(service, 0);
    return SDB_OK;
}

sdb_status sdb__live_unsubscribe(struct live_request *request)
{
    sdb__feed_detach(request->client);
    write_text(&request->reply, "{\"type\":\"unsubscribed\"");
    return SDB_OK;
}

void sdb__feeds_init(struct live_service *service)
{
    struct feeds *feeds = &service->feeds;

    link_init(&feeds->all);
    feeds->max_count = sdb__setting_number(service->server, "ws.max_feeds");
    feeds->keep_bytes = sdb__setting_number(service->server, "ws.feed_log");
    feeds->resume_ns = sdb__setting_number(service->server, "ws.feed_resume") * NET_MS;
    feeds->job = (struct job){.run = read_batch, .done = finish_batch, .context = service};
    feeds->timer = (struct net_timer){.run = start_batch, .context = service};
    schedule(service, 0);
}

void sdb__feeds_stop(struct live_service *service)
{
    service->feeds.is_stopped = true;
    sdb__timer_stop(service->server->loop, &service->feeds.timer);
}

void sdb__feeds_done(struct live_service *service)
{
    sdb__feeds_stop(service); /* the service may have failed to start */
    sdb_changes_close(service->feeds.anchors[0]);
    sdb_changes_close(service->feeds.anchors[1]);
}
