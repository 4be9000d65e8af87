/* SPDX-License-Identifier: Apache-2.0 */
/* event_read.c: reads streams and the global log, once or as a subscription. */
#include <stdio.h>

#include "services/messaging/events/store/event_store.h"
#include "index/kv/core/above.h"
#include "index/model/commit_signal.h"

enum { SUBSCRIPTION_PAGE = 1024 }; /* events for each read transaction */

sdb_status sdb__events_head(const struct event_store *store, const char *stream,
                            uint64_t *out_head)
{
    return sdb__events_last(store, stream ? EVENTS_BY_STREAM : EVENTS_BY_POSITION,
                            stream ? stream : "", INT64_MAX, out_head);
}

sdb_status sdb__events_is_live(const struct event_store *store, const char *stream,
                               uint64_t version, bool *out_is_live)
{
    struct event_record record;
    struct event_key key;

    TRY(sdb__events_get_existing(store, sdb__events_key(&key, EVENTS_BY_STREAM, stream, version),
                                 NULL, &record));
    *out_is_live = strcmp(record.texts[0], EVENT_TOMBSTONE) != 0;
    return SDB_OK;
}

/* ---- the reader --------------------------------------------------------------------------- */

static sdb_status get_existing(struct event_reader *reader, enum event_table table,
                               const char *name, uint64_t number, struct event_record *out_record)
{
    struct event_key key;

    return sdb__events_get_existing(&reader->store, sdb__events_key(&key, table, name, number),
                                    &reader->arena, out_record);
}

static sdb_status get_event(struct event_reader *reader, uint64_t number, sdb_event *out_event)
{
    const char *stream = reader->stream;
    struct event_record record;

    sdb__arena_reset(&reader->arena);
    if (!stream) {
        TRY(get_existing(reader, EVENTS_BY_POSITION, "", number, &record));
        stream = record.texts[0];
        number = record.numbers[0];
    }
    TRY(get_existing(reader, EVENTS_BY_STREAM, stream, number, &record));
    *out_event = (sdb_event){.position = record.numbers[0] < EVENT_PENDING ? record.numbers[0] : 0,
                             .version = number, .time_ms = record.numbers[1], .stream = stream,
                             .type = record.texts[0], .data = record.texts[1],
                             .id = *record.texts[2] ? record.texts[2] : NULL,
                             .metadata = *record.texts[3] ? record.texts[3] : NULL};
    return SDB_OK;
}

/* A binary search, because times never decrease. */
static sdb_status end_at_time(struct event_reader *reader, uint64_t until_ms)
{
    for (uint64_t low = reader->after; low < reader->last;) {
        const uint64_t middle = reader->last - (reader->last - low) / 2;
        sdb_event event;

        TRY(get_event(reader, middle, &event));
        if (event.time_ms <= until_ms) low = middle;
        else reader->last = middle - 1;
    }
    return SDB_OK;
}

static sdb_status check_query(const sdb_event_query *query)
{
    if (query->type) TRY(sdb__events_check_name("an event type", query->type));
    if (query->type && query->flags == SDB_EVENTS_FROM_SNAPSHOT)
        return FAIL(SDB_INVALID, "a read by type cannot start at a snapshot");
    if (query->flags > SDB_EVENTS_FROM_SNAPSHOT ||
        (query->flags == SDB_EVENTS_FROM_SNAPSHOT && !query->stream))
        return FAIL(SDB_INVALID, "only a forward read of one stream can start at a snapshot");
    return query->stream ? sdb__events_check_name("a stream name", query->stream) : SDB_OK;
}

/* As in other public structs, `size` tells which fields the caller has. */
static sdb_status copy_query(const sdb_event_query *query, sdb_event_query *out)
{
    *out = (sdb_event_query){0};
    if (!query || query->size < offsetof(sdb_event_query, type))
        return FAIL(SDB_INVALID, "the query is NULL, or its size is not set");
    memcpy(out, query, query->size < sizeof *out ? offsetof(sdb_event_query, type) : sizeof *out);
    return check_query(out);
}

sdb_status sdb__events_reader_init(struct event_reader *reader, const struct event_store *store,
                                   const sdb_event_query *query)
{
    sdb_status status;
    uint64_t snapshot = 0;

    TRY(check_query(query));
    *reader = (struct event_reader){*store, query->stream, query->after,
                                    .is_backward = query->flags == SDB_EVENTS_BACKWARD,
                                    .arena.allocator = store->allocator};
    TRY(sdb__events_head(store, query->stream, &reader->last));
    if (query->to && query->to < reader->last) reader->last = query->to;
    status = query->until_ms ? end_at_time(reader, query->until_ms) : SDB_OK;
    if (status == SDB_OK && query->flags == SDB_EVENTS_FROM_SNAPSHOT)
        status = sdb__events_last(store, EVENTS_SNAPSHOTS, query->stream, reader->last, &snapshot);
    reader->is_at_snapshot = snapshot > reader->after;
    if (reader->is_at_snapshot) reader->after = snapshot - 1;
    if (status != SDB_OK) sdb__arena_done(&reader->arena);
    return status;
}

sdb_status sdb__events_reader_next(struct event_reader *reader, sdb_event *out_event)
{
    struct event_record snapshot;

    if (reader->after >= reader->last) return SDB_END;
    TRY(get_event(reader, reader->is_backward ? reader->last-- : ++reader->after, out_event));
    if (!reader->is_at_snapshot) return SDB_OK;
    reader->is_at_snapshot = false;
    if (!event_is_selected(out_event, NULL)) return SDB_OK; /* stored during the deletion */
    TRY(get_existing(reader, EVENTS_SNAPSHOTS, reader->stream, reader->after, &snapshot));
    out_event->type = SDB_EVENTS_SNAPSHOT_TYPE;
    out_event->data = snapshot.texts[0];
    out_event->metadata = out_event->id = NULL;
    return SDB_OK;
}

/* ---- the public functions ----------------------------------------------------------------- */

struct read_call {
    sdb_event_query query; /* `after` advances */
    sdb_event_fn fn;
    void *context;
    bool is_stopped;
};

static sdb_status read_events(struct event_store *store, void *context)
{
    struct read_call *call = context;
    struct event_reader reader;
    sdb_status status = SDB_OK;
    sdb_event event;

    if (!call->fn) return FAIL(SDB_INVALID, "the callback is NULL");
    TRY(sdb__events_reader_init(&reader, store, &call->query));
    while (!call->is_stopped && (status = sdb__events_reader_next(&reader, &event)) == SDB_OK) {
        if (event_is_selected(&event, call->query.type))
            call->is_stopped = call->fn(call->context, &event) != 0;
        call->query.after = reader.after;
    }
    sdb__arena_done(&reader.arena);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_events_read(sdb_db *db, sdb_txn *txn, const sdb_event_query *query, sdb_event_fn fn,
                           void *context)
{
    struct read_call call = {.fn = fn, .context = context};

    TRY(copy_query(query, &call.query));
    return sdb__events_reading(db, txn, read_events, &call);
}

static sdb_status read_head(struct event_store *store, void *context)
{
    sdb_event_query *query = context;

    return sdb__events_head(store, query->stream, &query->to);
}

sdb_status sdb_events_head(sdb_db *db, sdb_txn *txn, const char *stream, uint64_t *out_head)
{
    sdb_event_query query = {sizeof query, .stream = stream};

    if (!out_head) return FAIL(SDB_INVALID, "out_head is NULL");
    TRY(check_query(&query));
    TRY(sdb__events_reading(db, txn, read_head, &query));
    *out_head = query.to;
    return SDB_OK;
}

static sdb_status read_streams(struct event_store *store, void *context)
{
    struct read_call *call = context;
    char name[SDB_EVENTS_NAME_MAX + 1];
    sdb_status status;

    (void)snprintf(name, sizeof name, "%s", call->query.stream ? call->query.stream : "");
    while ((status = sdb__events_next_name(store, EVENTS_BY_STREAM, name)) == SDB_OK) {
        struct read_call last = *call;

        last.query.stream = name;
        TRY(read_head(store, &last.query));
        last.query.after = last.query.to - 1;
        TRY(read_events(store, &last));
        if (last.is_stopped) break;
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_events_streams(sdb_db *db, sdb_txn *txn, const char *after, sdb_event_fn fn,
                              void *context)
{
    struct read_call call = {{sizeof call.query, .stream = after}, fn, context, false};

    return sdb__events_reading(db, txn, read_streams, &call);
}

struct subscription {
    sdb_db *db;
    const sdb_event_query *query;
    uint64_t head;
};

static sdb_status check_for_events(void *context, uint64_t *pause_ms)
{
    struct subscription *subscription = context;
    sdb_db *db = subscription->db;

    (void)pause_ms;
    TRY(sdb_events_head(db, NULL, subscription->query->stream, &subscription->head));
    if (subscription->head <= subscription->query->after) return SDB_END;
    /* A power failure must not take back a position that a subscriber has stored elsewhere. */
    return sdb_sync(db);
}

sdb_status sdb_events_subscribe(sdb_db *db, sdb_event_query *query, unsigned idle_ms,
                                sdb_event_fn fn, void *context)
{
    struct subscription subscription = {db, query, 0};
    struct read_call call = {.fn = fn, .context = context};

    TRY(copy_query(query, &call.query));
    if (query->to || query->until_ms || query->flags)
        return FAIL(SDB_INVALID, "a subscription reads forward, without an end or a snapshot");
    for (;;) {
        sdb_status status;

        if (subscription.head <= query->after)
            TRY(sdb__signal_wait(db, EVENTS_KEYSPACE, idle_ms, check_for_events, &subscription));
        call.query.to = query->after + SUBSCRIPTION_PAGE;
        if (call.query.to > subscription.head) call.query.to = subscription.head;
        status = sdb__events_reading(db, NULL, read_events, &call);
        query->after = call.query.after;
        if (status != SDB_OK || call.is_stopped) return status;
    }
}
