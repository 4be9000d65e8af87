/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_tracking.c: invalidation messages for client-side caches.
 *
 * A key is registered before it is read. Changes are taken from the database's change stream, so
 * those of other nodes and interfaces count too. A key that expires also gets a timer. A message
 * waits while its connection waits for a reply, which may be older than the change.
 */
#include "services/protocols/resp/resp_tracking.h"

#include <assert.h>

#include "index/kv/core/database.h"
#include "services/protocols/resp/admin/resp_feed.h"
#include "services/protocols/resp/resp_store.h"

enum { TRACKED_KEYS_MAX = 1000000, PREFIXES_MAX = 64, NOTED_BYTES_MAX = 1024 * 1024 };
enum { REPORTED_COMMITS = 4096 };
enum { OPT_IN = 1 << 0, OPT_OUT = 1 << 1, BROADCAST = 1 << 2, NO_LOOP = 1 << 3 };

#define UNTRACKABLE UINT64_MAX /* as the expiry of a new key */

struct resp_tracking {
    struct resp_service *service;
    struct list_link trackers, expiries;
    struct topics keys; /* named by a keyspace, a NUL and a key */
    struct buffer name;
    struct resp_feed *feed;
    uint64_t reported[REPORTED_COMMITS]; /* commits that the feed need not report, by remainder */
    uint64_t fed_commit;                 /* the last one that it has reported */
};

struct resp_tracker {
    struct list_link link;
    struct resp_connection *connection;
    struct subscriber keys;
    unsigned options;
    bool is_exception; /* CLIENT CACHING applies to this command */
    uint64_t redirect_id;
    struct buffer prefixes, pending; /* lists of texts */
    struct buffer new_keys;          /* each an expiry as a u64, a keyspace and a key */
};

/* A subscriber without a context. */
struct expiry_watch {
    struct subscriber subscriber;
    struct list_link link;
    struct resp_tracking *tracking;
    struct net_timer timer;
    uint64_t expiry_ms;
};

/* ---- sending ------------------------------------------------------------------------------ */

/* Returns the first of the tracker's prefixes that the key has, or NULL. */
static const void *find_prefix(const struct resp_tracker *tracker, sdb_slice key)
{
    for (size_t at = 0; key.data && at < tracker->prefixes.size;) {
        const sdb_slice prefix = resp_next_text(&tracker->prefixes, &at);

        if (prefix.size <= key.size && resp_is_same(prefix, (sdb_slice){key.data, prefix.size}))
            return prefix.data;
    }
    return NULL;
}

/* One message takes a run of pending keys that are equal, or have the same BCAST prefix. */
static void encode_invalidation(struct resp_reply *reply, const struct resp_tracker *tracker,
                                size_t *at)
{
    sdb_slice key = resp_next_text(&tracker->pending, at);
    const void *prefix = find_prefix(tracker, key);
    size_t start, count = 1;

    (void)sdb__reply_begin(reply, RESP_PUSH, reply->is_resp3 ? 2 : 3);
    if (!reply->is_resp3) (void)sdb__reply_text(reply, "message");
    (void)sdb__reply_text(reply, reply->is_resp3 ? "invalidate" : "__redis__:invalidate");
    start = reply->bytes.size;
    (void)(key.data ? sdb__reply_bulk(reply, key) : sdb__reply_null(reply));
    for (size_t end = *at; end < tracker->pending.size; *at = end) {
        const sdb_slice next = resp_next_text(&tracker->pending, &end);

        if (!next.data == !key.data && resp_is_same(next, key)) continue;
        if (!prefix || find_prefix(tracker, next) != prefix) break;
        key = next;
        count++;
        (void)sdb__reply_bulk(reply, key);
    }
    if (key.data) (void)sdb__reply_end(reply, RESP_ARRAY, count, start);
}

/* Returns NULL if the connection that receives the messages has gone. */
static struct resp_connection *find_receiver(const struct resp_tracker *tracker)
{
    struct resp_connection *c = tracker->connection;

    if (!tracker->redirect_id) return c;
    c = sdb__resp_find_connection(c->service, tracker->redirect_id);
    return c && !c->is_quitting ? c : NULL;
}

/* A client that would miss a message is disconnected, so that it drops its cache. */
void sdb__tracking_flush(struct resp_connection *connection)
{
    const struct resp_service *service = connection->service;
    struct resp_reply reply = {service->server->allocator, .max_size = SIZE_MAX};
    struct resp_tracker *tracker = connection->tracker;
    struct resp_connection *target;

    if (!tracker || !tracker->pending.size || connection->in_multi || connection->write ||
        connection->read ||
        (connection->is_waiting && !connection->blocked && !connection->copies.timer.active))
        return;
    target = find_receiver(tracker);
    reply.is_resp3 = (target ? target : connection)->is_resp3;
    if (!target && reply.is_resp3) {
        target = connection;
        (void)sdb__reply_begin(&reply, RESP_PUSH, 2);
        (void)sdb__reply_text(&reply, "tracking-redir-broken");
        (void)sdb__reply_integer(&reply, (int64_t)tracker->redirect_id);
    } else if (target && (reply.is_resp3 || resp_subscription_count(target))) {
        for (size_t at = 0; at < tracker->pending.size;) encode_invalidation(&reply, tracker, &at);
    }
    if (reply.status != SDB_OK ||
        (reply.bytes.size && sdb__stream_queued(target->stream) > service->max_backlog))
        sdb__stream_abort(target->stream);
    else if (reply.bytes.size)
        sdb__stream_write(target->stream, reply.bytes.data, reply.bytes.size);
    sdb__buffer_done(reply.allocator, &reply.bytes);
    sdb__buffer_done(reply.allocator, &tracker->pending);
}

/* A key without data stands for all keys. */
static void queue_invalidation(struct resp_tracker *tracker, sdb_slice key)
{
    const struct resp_service *service = tracker->connection->service;

    if (tracker->pending.size > service->max_backlog ||
        !resp_append_text(service->server->allocator, &tracker->pending, key))
        sdb__stream_abort(tracker->connection->stream);
}

static void free_expiry_watch(struct expiry_watch *watch)
{
    struct resp_tracking *tracking = watch->tracking;

    sdb__topics_unsubscribe_all(&tracking->keys, &watch->subscriber);
    sdb__timer_stop(tracking->service->server->loop, &watch->timer);
    link_remove(&watch->link);
    sdb__mem_free(tracking->keys.allocator, watch);
}

static sdb_slice key_of_topic(const struct topic *topic)
{
    const size_t skipped = strlen(topic->name.data) + 1;

    return (sdb_slice){(const char *)topic->name.data + skipped, topic->name.size - skipped};
}

static bool ignores_author(const struct resp_tracker *tracker, uint64_t author_id)
{
    return tracker->options & NO_LOOP && tracker->connection->id == author_id;
}

/* Frees the topic, unless a NOLOOP author keeps it, which may have read the key in its write. */
static void invalidate_topic(struct resp_tracking *tracking, struct topic *topic,
                             uint64_t author_id)
{
    for (struct subscription *s = topic->first, *next; s; s = next) {
        struct subscriber *subscriber = s->subscriber;
        struct resp_tracker *tracker = subscriber->context;

        next = s->next_in_topic;
        if (!tracker) {
            free_expiry_watch(CONTAINER_OF(subscriber, struct expiry_watch, subscriber));
            continue;
        }
        if (ignores_author(tracker, author_id)) continue;
        queue_invalidation(tracker, key_of_topic(topic));
        sdb__topics_unsubscribe(&tracking->keys, s);
    }
}

static bool name_topic(struct resp_tracking *tracking, const char *space, sdb_slice key,
                       sdb_slice *out_name)
{
    const sdb_allocator *allocator = tracking->keys.allocator;

    tracking->name.size = 0;
    if (sdb__buffer_append(allocator, &tracking->name, space, strlen(space) + 1) != SDB_OK ||
        sdb__buffer_append(allocator, &tracking->name, key.data, key.size) != SDB_OK)
        return false;
    *out_name = (sdb_slice){tracking->name.data, tracking->name.size};
    return true;
}

static void invalidate_all(struct resp_tracking *tracking)
{
    for (struct list_link *at = tracking->trackers.next; at != &tracking->trackers; at = at->next) {
        struct resp_tracker *tracker = CONTAINER_OF(at, struct resp_tracker, link);

        sdb__topics_unsubscribe_all(&tracking->keys, &tracker->keys);
        queue_invalidation(tracker, (sdb_slice){NULL, 0});
    }
}

static bool wants_broadcast(const struct resp_tracker *tracker, const char *space, sdb_slice key)
{
    const struct resp_connection *c = tracker->connection;

    return find_prefix(tracker, key) && (sdb__resp_database_number(c->service, space) >= 0 ||
                                         (c->space && strcmp(c->space, space) == 0));
}

/* The caller then flushes the trackers. */
static void report_key(struct resp_tracking *tracking, const char *space, sdb_slice key,
                       uint64_t author_id, bool broadcasts)
{
    struct topic *topic;
    sdb_slice name;

    if (!key.data || !name_topic(tracking, space, key, &name)) {
        invalidate_all(tracking);
        return;
    }
    for (struct list_link *at = tracking->trackers.next; at != &tracking->trackers; at = at->next) {
        struct resp_tracker *tracker = CONTAINER_OF(at, struct resp_tracker, link);

        if (broadcasts && wants_broadcast(tracker, space, key) &&
            !ignores_author(tracker, author_id))
            queue_invalidation(tracker, key);
    }
    topic = sdb__topics_find(&tracking->keys, name);
    if (topic) invalidate_topic(tracking, topic, author_id);
}

static void flush_trackers(void *context)
{
    struct resp_tracking *tracking = context;

    for (struct list_link *at = tracking->trackers.next; at != &tracking->trackers; at = at->next)
        sdb__tracking_flush(CONTAINER_OF(at, struct resp_tracker, link)->connection);
}

/* ---- reads -------------------------------------------------------------------------------- */

static void on_key_expired(void *context)
{
    struct expiry_watch *watch = context;
    const struct topic *topic = watch->subscriber.first->topic;
    struct resp_tracking *tracking = watch->tracking;
    sdb_server *server = tracking->service->server;
    const uint64_t remaining_ms = sdb__expiry_remaining_ms(&server->db->expiry, watch->expiry_ms);

    if (remaining_ms) { /* the client could read the key again, and cache it */
        sdb__timer_start(server->loop, &watch->timer, (remaining_ms + 1) * NET_MS);
        return;
    }
    report_key(tracking, topic->name.data, key_of_topic(topic), 0, true);
    flush_trackers(tracking);
}

static bool has_earlier_timer(const struct topic *topic, uint64_t expiry_ms)
{
    for (struct subscription *s = topic ? topic->first : NULL; s; s = s->next_in_topic)
        if (!s->subscriber->context &&
            CONTAINER_OF(s->subscriber, struct expiry_watch, subscriber)->expiry_ms <= expiry_ms)
            return true;
    return false;
}

static sdb_status watch_expiry(struct resp_tracking *tracking, const char *space, sdb_slice key,
                               uint64_t expiry_ms)
{
    sdb_server *server = tracking->service->server;
    const uint64_t delay_ms = sdb__expiry_remaining_ms(&server->db->expiry, expiry_ms);
    struct expiry_watch *watch;
    sdb_status status;
    sdb_slice name;

    if (!expiry_ms || delay_ms > UINT64_C(1) << 40) return SDB_OK;
    if (!name_topic(tracking, space, key, &name)) return SDB_NOMEM;
    if (has_earlier_timer(sdb__topics_find(&tracking->keys, name), expiry_ms)) return SDB_OK;
    watch = sdb__mem_alloc(tracking->keys.allocator, sizeof *watch);
    if (!watch) return SDB_NOMEM;
    *watch = (struct expiry_watch){.tracking = tracking, .expiry_ms = expiry_ms,
                                   .timer = {.run = on_key_expired, .context = watch}};
    link_append(&tracking->expiries, &watch->link);
    status = sdb__topics_subscribe(&tracking->keys, name, &watch->subscriber);
    if (status != SDB_OK) free_expiry_watch(watch);
    else sdb__timer_start(server->loop, &watch->timer, (delay_ms + 1) * NET_MS);
    return status;
}

bool sdb__tracking_has_new_keys(const struct resp_connection *connection)
{
    return connection->tracker && connection->tracker->new_keys.size;
}

struct buffer sdb__tracking_take_new_keys(struct resp_connection *connection)
{
    const struct buffer keys = connection->tracker->new_keys;

    if (!keys.size) return (struct buffer){0};
    connection->tracker->new_keys = (struct buffer){0};
    return keys;
}

void sdb__tracking_look_up(struct resp_call *call, const struct buffer *keys)
{
    for (size_t at = 0; at < keys->size;) {
        uint8_t *result = keys->data + at;
        struct resp_entry entry;
        uint64_t expiry_ms = 0;
        const char *space;

        at += sizeof expiry_ms;
        space = resp_next_text(keys, &at).data;
        assert(space);
        if (strcmp(space, call->space) != 0) sdb__resp_use_space(call, space);
        if (sdb__resp_find(call, resp_next_text(keys, &at), &entry) != SDB_OK ||
            entry.type == RESP_STREAM ||
            (entry.type != RESP_NONE && sdb__resp_get_expiry(call, &entry, &expiry_ms) != SDB_OK))
            expiry_ms = UNTRACKABLE;
        else expiry_ms = resp_earlier_expiry(expiry_ms, entry.first_field_ms);
        put_u64(result, expiry_ms);
    }
}

void sdb__tracking_watch_expiries(struct resp_connection *connection, struct buffer *keys)
{
    for (size_t at = 0; connection->tracker && at < keys->size;) {
        const uint64_t expiry_ms = get_u64(keys->data + at);
        const char *space;
        sdb_slice key;

        at += sizeof expiry_ms;
        space = resp_next_text(keys, &at).data;
        assert(space);
        key = resp_next_text(keys, &at);
        if (expiry_ms == UNTRACKABLE ||
            watch_expiry(connection->service->tracking, space, key, expiry_ms) != SDB_OK)
            queue_invalidation(connection->tracker, key);
    }
    sdb__buffer_done(connection->service->server->allocator, keys);
}

static bool add_new_key(struct resp_call *call, sdb_slice key)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    struct buffer *keys = &call->connection->tracker->new_keys;
    const uint64_t unknown = UNTRACKABLE;
    const size_t size = keys->size;

    if (size < NOTED_BYTES_MAX &&
        sdb__buffer_append(allocator, keys, &unknown, sizeof unknown) == SDB_OK &&
        resp_append_key(allocator, keys, call->space, key))
        return true;
    keys->size = size;
    return false;
}

static bool caches_reply(const struct resp_tracker *tracker)
{
    return !(tracker->options & (OPT_IN | OPT_OUT)) ||
           tracker->is_exception == !!(tracker->options & OPT_IN);
}

void sdb__tracking_note_long_read(struct resp_call *call)
{
    struct resp_tracker *tracker = call->connection->tracker;

    if (caches_reply(tracker)) queue_invalidation(tracker, (sdb_slice){NULL, 0});
}

/* What cannot be tracked, such as a stream, is invalidated right after its reply. */
void sdb__tracking_note_read(struct resp_call *call, sdb_slice key)
{
    struct resp_tracking *tracking = call->service->tracking;
    struct resp_tracker *tracker = call->connection->tracker;
    sdb_status status = SDB_OK;
    sdb_slice name = RESP_EMPTY;

    if (!caches_reply(tracker)) return;
    if (tracker->options & BROADCAST && !wants_broadcast(tracker, call->space, key)) return;
    if (tracking->keys.count >= TRACKED_KEYS_MAX)
        invalidate_topic(tracking, tracking->keys.first, 0);
    if (resp_is_stream_command(call->command) || !name_topic(tracking, call->space, key, &name) ||
        !add_new_key(call, key))
        status = SDB_END;
    if (status == SDB_OK && !(tracker->options & BROADCAST))
        status = sdb__topics_subscribe(&tracking->keys, name, &tracker->keys);
    if (status != SDB_OK) queue_invalidation(tracker, key);
}

void sdb__tracking_note_command(struct resp_call *call)
{
    if (!call->connection->in_multi && strcmp(call->command->name, "multi") != 0 &&
        strcmp(call->command->name, "client|trackinginfo") != 0)
        call->connection->tracker->is_exception = false;
}

/* ---- changes ------------------------------------------------------------------------------ */

static bool keeps_own_key(struct resp_tracker *tracker, const char *space, sdb_slice key)
{
    struct resp_tracking *tracking = tracker->connection->service->tracking;
    sdb_slice name;

    return tracker->options & NO_LOOP &&
           (!name_topic(tracking, space, key, &name) ||
            sdb__topics_subscription(&tracking->keys, name, &tracker->keys));
}

/* With BCAST or NOLOOP, a key is cached without a read, so a new expiry gets its timer here. */
static void watch_new_expiry(struct resp_tracking *tracking, struct resp_change change)
{
    for (struct list_link *at = tracking->trackers.next; at != &tracking->trackers; at = at->next) {
        struct resp_tracker *tracker = CONTAINER_OF(at, struct resp_tracker, link);

        if ((wants_broadcast(tracker, change.space, change.key) ||
             keeps_own_key(tracker, change.space, change.key)) &&
            (tracking->keys.count >= TRACKED_KEYS_MAX ||
             watch_expiry(tracking, change.space, change.key, change.expiry_ms) != SDB_OK))
            queue_invalidation(tracker, change.key);
    }
}

static void report_change(void *context, struct resp_change change)
{
    struct resp_tracking *tracking = context;

    tracking->fed_commit = change.commit;
    if (change.commit && tracking->reported[change.commit % REPORTED_COMMITS] == change.commit)
        return;
    report_key(tracking, change.space, change.key, 0, true);
    if (change.expiry_ms) watch_new_expiry(tracking, change);
}

void sdb__tracking_note_change(struct resp_call *call, sdb_slice key, uint64_t expiry_ms)
{
    struct resp_service *writer = call->service;
    const struct resp_change change = {0, expiry_ms, writer->sender ? writer->sender->id : 0,
                                       call->space, key};

    if (writer->invalidated.size >= NOTED_BYTES_MAX ||
        !resp_append_change(writer->server->allocator, &writer->invalidated, change))
        writer->is_invalidated_incomplete = true;
}

void sdb__tracking_expect_changes(struct resp_service *service)
{
    sdb__resp_feed_delay(service->tracking->feed, true);
}

/* Unless the notes cover a whole commit, the feed reports its keys too, and serves BCAST. */
void sdb__tracking_adopt_changes(struct resp_service *service, uint64_t commit)
{
    const struct buffer *noted = &service->writer->invalidated;
    struct resp_tracking *tracking = service->tracking;
    const bool is_whole =
        commit > tracking->fed_commit && !service->writer->is_invalidated_incomplete;

    if (is_whole) tracking->reported[commit % REPORTED_COMMITS] = commit;
    for (size_t at = 0; at < noted->size;) {
        const struct resp_change change = resp_next_change(noted, &at);

        assert(change.space);
        if (change.expiry_ms) watch_new_expiry(tracking, change);
        else if (is_whole || change.key.data)
            report_key(tracking, change.space, change.key, change.author_id, is_whole);
    }
    if (noted->size) flush_trackers(tracking);
    sdb__resp_feed_delay(tracking->feed, false);
    sdb__resp_feed_poll(tracking->feed);
}

/* ---- commands ----------------------------------------------------------------------------- */

static void stop_tracking_if_unused(struct resp_service *service)
{
    struct resp_tracking *tracking = service->tracking;

    if (!tracking || tracking->trackers.next != &tracking->trackers) return;
    for (struct list_link *at = tracking->expiries.next, *next; at != &tracking->expiries;
         at = next) {
        next = at->next;
        free_expiry_watch(CONTAINER_OF(at, struct expiry_watch, link));
    }
    sdb__resp_feed_close(tracking->feed);
    sdb__topics_done(&tracking->keys);
    sdb__buffer_done(service->server->allocator, &tracking->name);
    sdb__mem_free(service->server->allocator, tracking);
    service->tracking = NULL;
}

void sdb__tracking_end(struct resp_connection *connection)
{
    const sdb_allocator *allocator = connection->service->server->allocator;
    struct resp_tracker *tracker = connection->tracker;

    if (tracker) {
        sdb__topics_unsubscribe_all(&connection->service->tracking->keys, &tracker->keys);
        link_remove(&tracker->link);
        sdb__buffer_done(allocator, &tracker->prefixes);
        sdb__buffer_done(allocator, &tracker->pending);
        sdb__buffer_done(allocator, &tracker->new_keys);
        sdb__mem_free(allocator, tracker);
    }
    connection->tracker = NULL;
    stop_tracking_if_unused(connection->service);
}

/* Answers a CLIENT TRACKING ON that has waited for the change stream. */
static void confirm_tracking(struct resp_connection *c, const char *error)
{
    struct resp_reply *reply = &c->service->reply;

    if (error) sdb__tracking_end(c);
    sdb__resp_truncate_reply(reply, 0);
    (void)(error ? sdb__reply_error(reply, "ERR %s", error) : sdb__reply_simple(reply, "OK"));
    sdb__resp_send_reply(c, reply);
    sdb__resp_wake(c);
}

/* After a failure, the caller ends the connection's tracking. */
static sdb_status start_tracker(struct resp_connection *c)
{
    static const struct resp_feed_handler handler = {report_change, flush_trackers,
                                                     confirm_tracking};
    struct resp_service *service = c->service;
    const sdb_allocator *allocator = service->server->allocator;
    struct resp_tracking *tracking = service->tracking;

    if (!tracking) {
        tracking = service->tracking = sdb__mem_zalloc(allocator, 1, sizeof *tracking);
        if (!tracking) return FAIL(SDB_NOMEM, "out of memory for tracking");
        tracking->service = service;
        link_init(&tracking->trackers);
        link_init(&tracking->expiries);
        TRY(sdb__topics_init(&tracking->keys, allocator));
        tracking->feed = sdb__resp_feed_open(service->server, &handler, tracking);
        if (!tracking->feed) return FAIL(SDB_NOMEM, "out of memory for tracking");
    }
    c->tracker = sdb__mem_alloc(allocator, sizeof *c->tracker);
    if (!c->tracker) return FAIL(SDB_NOMEM, "out of memory for tracking");
    *c->tracker = (struct resp_tracker){.connection = c, .keys = {.context = c->tracker}};
    link_append(&tracking->trackers, &c->tracker->link);
    return SDB_OK;
}

static sdb_status read_tracking_options(struct resp_call *call, struct resp_tracker *wanted)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    const struct resp_connection *target;
    size_t prefixes = 0;
    int64_t id;

    for (size_t i = 3; i < call->count; i++) {
        if (resp_arg_is(call, i, "optin")) wanted->options |= OPT_IN;
        else if (resp_arg_is(call, i, "optout")) wanted->options |= OPT_OUT;
        else if (resp_arg_is(call, i, "bcast")) wanted->options |= BROADCAST;
        else if (resp_arg_is(call, i, "noloop")) wanted->options |= NO_LOOP;
        else if (i + 1 < call->count && resp_arg_is(call, i, "redirect")) {
            TRY(sdb__resp_integer_arg(call, ++i, &id));
            wanted->redirect_id = (uint64_t)id;
            target = sdb__resp_find_connection(call->service, wanted->redirect_id);
            if (!target || !resp_may_manage(call->connection, target))
                return REFUSE(call, "ERR The client ID you want redirect to does not exist");
        } else if (i + 1 == call->count || !resp_arg_is(call, i, "prefix")) {
            return REFUSE(call, RESP_SYNTAX_ERROR);
        } else if (++prefixes > PREFIXES_MAX || call->args[++i].size > RESP_NAME_MAX) {
            return REFUSE(call, "ERR a client can track %d prefixes of %d bytes", PREFIXES_MAX,
                          RESP_NAME_MAX);
        } else if (!resp_append_text(allocator, &wanted->prefixes, call->args[i])) {
            return FAIL(SDB_NOMEM, "out of memory for tracking");
        }
    }
    if (prefixes && !(wanted->options & BROADCAST))
        return REFUSE(call, "ERR PREFIX option requires BCAST mode to be enabled");
    if (__builtin_popcount(wanted->options & (OPT_IN | OPT_OUT | BROADCAST)) > 1)
        return REFUSE(call, "ERR OPTIN, OPTOUT and BCAST are not compatible with each other");
    if (wanted->options & BROADCAST && call->connection->credential.is_scoped)
        return REFUSE(call, "NOPERM a scoped token cannot use BCAST");
    if (wanted->options & BROADCAST && !prefixes &&
        !resp_append_text(allocator, &wanted->prefixes, RESP_EMPTY))
        return FAIL(SDB_NOMEM, "out of memory for tracking");
    return SDB_OK;
}

/* A repeated command adds its prefixes. */
static sdb_status enable_tracking(struct resp_call *call, const struct resp_tracker *wanted)
{
    struct resp_connection *c = call->connection;
    const bool is_new = !c->tracker;
    const unsigned switched = is_new ? 0 : c->tracker->options ^ wanted->options;
    sdb_status status = SDB_OK;

    if (switched & BROADCAST || (switched & OPT_IN && switched & OPT_OUT))
        return REFUSE(call, "ERR You can't switch the mode before disabling tracking for this "
                            "client, and then re-enabling it with a different mode.");
    if (c->tracker && c->tracker->prefixes.size > (size_t)PREFIXES_MAX * RESP_NAME_MAX)
        return REFUSE(call, "ERR this client tracks too many prefixes");
    if (is_new) status = start_tracker(c);
    if (status == SDB_OK &&
        sdb__buffer_append(call->service->server->allocator, &c->tracker->prefixes,
                           wanted->prefixes.data, wanted->prefixes.size) != SDB_OK)
        status = FAIL(SDB_NOMEM, "out of memory for tracking");
    if (status == SDB_OK && is_new) status = sdb__resp_feed_await(c->service->tracking->feed, c);
    if (status != SDB_OK) {
        if (is_new) sdb__tracking_end(c);
        return status;
    }
    c->tracker->options = wanted->options;
    c->tracker->redirect_id = wanted->redirect_id;
    return SDB_OK;
}

static sdb_status client_tracking(struct resp_call *call)
{
    struct resp_tracker wanted = {0};
    sdb_status status = read_tracking_options(call, &wanted);

    if (status == SDB_OK && resp_arg_is(call, 2, "off")) sdb__tracking_end(call->connection);
    else if (status == SDB_OK)
        status = resp_arg_is(call, 2, "on") ? enable_tracking(call, &wanted)
                                            : REFUSE(call, RESP_SYNTAX_ERROR);
    sdb__buffer_done(call->service->server->allocator, &wanted.prefixes);
    if (status != SDB_OK || call->connection->is_waiting) return status;
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status client_caching(struct resp_call *call)
{
    struct resp_tracker *tracker = call->connection->tracker;
    const unsigned mode = resp_arg_is(call, 2, "yes") ? OPT_IN : OPT_OUT;

    if (mode == OPT_OUT && !resp_arg_is(call, 2, "no")) return REFUSE(call, RESP_SYNTAX_ERROR);
    if (!tracker || !(tracker->options & mode))
        return REFUSE(call,
                      "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode.",
                      mode == OPT_IN ? "YES" : "NO", mode == OPT_IN ? "OPTIN" : "OPTOUT");
    tracker->is_exception = true;
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_client_getredir(struct resp_call *call)
{
    const struct resp_tracker *tracker = call->connection->tracker;

    return sdb__reply_integer(call->reply, tracker ? (int64_t)tracker->redirect_id : -1);
}

static sdb_status reply_tracking_flags(struct resp_reply *reply, const struct resp_tracker *tracker)
{
    const char *caching = tracker->options & OPT_IN ? "caching-yes" : "caching-no";
    const char *const flags[] = {
        tracker->connection ? "on" : "off",
        tracker->options & BROADCAST ? "bcast" : NULL,
        tracker->options & OPT_IN ? "optin" : NULL,
        tracker->options & OPT_OUT ? "optout" : NULL,
        tracker->is_exception ? caching : NULL,
        tracker->options & NO_LOOP ? "noloop" : NULL,
        tracker->connection && !find_receiver(tracker) ? "broken_redirect" : NULL};
    const size_t start = reply->bytes.size;
    size_t count = 0;

    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (flags[i]) TRY(sdb__reply_text(reply, flags[i]));
        count += flags[i] != NULL;
    }
    return sdb__reply_end(reply, RESP_SET, count, start);
}

static sdb_status run_client_trackinginfo(struct resp_call *call)
{
    const struct resp_tracker off = {0}, *tracker = call->connection->tracker;
    size_t start, count = 0;

    TRY(sdb__reply_begin(call->reply, RESP_MAP, 3));
    TRY(sdb__reply_text(call->reply, "flags"));
    TRY(reply_tracking_flags(call->reply, tracker ? tracker : &off));
    TRY(sdb__reply_text(call->reply, "redirect"));
    TRY(run_client_getredir(call));
    TRY(sdb__reply_text(call->reply, "prefixes"));
    start = call->reply->bytes.size;
    for (size_t at = 0; tracker && at < tracker->prefixes.size; count++)
        TRY(sdb__reply_bulk(call->reply, resp_next_text(&tracker->prefixes, &at)));
    return sdb__reply_end(call->reply, RESP_ARRAY, count, start);
}

RESP_COMMAND(client_caching)
RESP_COMMAND(client_tracking)

const struct resp_command sdb__resp_tracking_commands[] = {
    {"client|caching", run_client_caching, 3, RESP_SESSION, 0, 0, 0, 0},
    {"client|getredir", run_client_getredir, 2, RESP_SESSION, 0, 0, 0, 0},
    {"client|tracking", run_client_tracking, -3, RESP_SESSION, 0, 0, 0, 0},
    {"client|trackinginfo", run_client_trackinginfo, 2, RESP_SESSION, 0, 0, 0, 0},
    {0}};
