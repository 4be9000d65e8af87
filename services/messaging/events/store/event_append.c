/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_append.c: appends events, assigns their positions, and stores snapshots.
 *
 * No counter is stored. An appender writes the keys after the last version and the last position,
 * so two that choose the same number have a write conflict. Position N + 1 is chosen only after N
 * has committed, which keeps the log in commit order and free of gaps.
 *
 * A long transaction would always lose that race, because its snapshot has an old last position.
 * Its events therefore stay pending, and a commit hook numbers them from a fresh snapshot.
 */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "services/messaging/events/store/event_store.h"
#include "index/kv/core/database.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/core/txn_hook.h"
#include "index/model/model.h"

/* ---- positions ---------------------------------------------------------------------------- */

struct log_tail {
    uint64_t position, time_ms;
};

struct pending_event {
    const char *stream;
    uint64_t version;
};

/* An entry stays after a savepoint rollback. It counts only while its record points back to it. */
struct pending_events {
    struct txn_hook hook;
    struct event_store store;
    struct pending_event *events;
    size_t count, capacity;
    struct arena names;
};

static const char pending_owner;

/* Raises `tail` to the last event that the transaction sees. */
static sdb_status raise_tail(const struct event_store *store, struct log_tail *tail)
{
    const unsigned tracking = sdb__model_untracked_begin(store->txn);
    struct event_record entry = {0};
    struct event_key key;
    uint64_t last = 0;
    sdb_status status = sdb__events_head(store, NULL, &last);

    if (status == SDB_OK && last > tail->position) {
        tail->position = last;
        status = sdb__events_get(store, sdb__events_key(&key, EVENTS_BY_POSITION, "", last), NULL,
                                 &entry);
    }
    if (entry.numbers[1] > tail->time_ms) tail->time_ms = entry.numbers[1];
    sdb__model_untracked_end(store->txn, tracking);
    return status;
}

static sdb_slice key_of(struct event_key *key, struct pending_event event)
{
    return sdb__events_key(key, EVENTS_BY_STREAM, event.stream, event.version);
}

static sdb_status put_sequenced(const struct event_store *store, struct pending_event event,
                                struct event_record *record, struct log_tail *tail)
{
    const struct event_record entry = {{event.version, tail->time_ms}, {event.stream}};
    struct event_key key;

    record->numbers[0] = ++tail->position;
    record->numbers[1] = tail->time_ms;
    TRY(sdb__events_put(store, key_of(&key, event), record));
    return sdb__events_put(store, sdb__events_key(&key, EVENTS_BY_POSITION, "", tail->position),
                           &entry);
}

/* An event that was rolled back gets a position that matches no entry. */
static sdb_status get_pending(const struct pending_events *pending, size_t index,
                              struct event_record *out_record)
{
    struct event_key key;
    const sdb_status status =
        sdb__events_get(&pending->store, key_of(&key, pending->events[index]), NULL, out_record);

    if (status != SDB_NOTFOUND) return status;
    out_record->numbers[0] = UINT64_MAX;
    return SDB_OK;
}

static sdb_status sequence_pending(const struct pending_events *pending, struct log_tail *tail)
{
    struct event_record record;
    size_t index = pending->count;

    for (; index; index--) { /* if an event has a position, so have all before it */
        TRY(get_pending(pending, index - 1, &record));
        if (record.numbers[0] < EVENT_PENDING) break;
    }
    for (; index < pending->count; index++) {
        TRY(get_pending(pending, index, &record));
        if (record.numbers[0] == EVENT_PENDING + index)
            TRY(put_sequenced(&pending->store, pending->events[index], &record, tail));
    }
    return SDB_OK;
}

static sdb_status raise_to_newest(struct event_store *store, void *tail)
{
    return MUTANT(events_sequence_from_snapshot) ? SDB_OK : raise_tail(store, tail);
}

static sdb_status on_transaction_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct pending_events *pending = (struct pending_events *)hook;

    if (event == TXN_BEFORE_COMMIT) {
        struct log_tail tail = {0, sdb__db_now_ms(pending->store.db)};

        TRY(raise_tail(&pending->store, &tail));
        TRY(sdb__events_reading(pending->store.db, NULL, raise_to_newest, &tail));
        return sequence_pending(pending, &tail);
    }
    if (event == TXN_COMMITTED || event == TXN_ABORTED) {
        sdb__arena_done(&pending->names);
        sdb__mem_free(pending->store.allocator, pending->events);
        sdb__mem_free(pending->store.allocator, pending);
    }
    return SDB_OK;
}

static struct pending_events *find_pending(const struct event_store *store)
{
    return (struct pending_events *)sdb__txn_hook_find(store->txn, &pending_owner);
}

static sdb_status put_pending(const struct event_store *store, struct pending_event event,
                              struct event_record *record)
{
    struct pending_events *pending = find_pending(store);
    const size_t size = strlen(event.stream) + 1;
    struct event_key key;
    char *name;

    if (!pending) {
        pending = sdb__mem_alloc(store->allocator, sizeof *pending);
        if (!pending) return SDB_NOMEM;
        *pending = (struct pending_events){{&pending_owner, .notify = on_transaction_event},
                                           *store,
                                           .names.allocator = store->allocator};
        sdb__txn_hook_add(store->txn, &pending->hook);
    }
    TRY(sdb__mem_reserve(store->allocator, &pending->events, &pending->capacity, pending->count + 1,
                         sizeof event));
    name = sdb__arena_alloc(&pending->names, size);
    if (!name) return SDB_NOMEM;
    event.stream = memcpy(name, event.stream, size);
    record->numbers[0] = EVENT_PENDING + pending->count;
    pending->events[pending->count++] = event;
    return sdb__events_put(store, key_of(&key, event), record);
}

/* ---- event ids ---------------------------------------------------------------------------- */

static sdb_slice id_key(struct event_key *key, const char *stream, const char *id)
{
    const size_t start = sdb__events_key(key, EVENTS_BY_ID, stream, 0).size - sizeof(uint64_t);
    const sdb_slice bytes = {id, strlen(id)};

    memcpy(key->bytes + start, bytes.data, bytes.size);
    return (sdb_slice){key->bytes, start + bytes.size};
}

static sdb_status fail_reused_id(const char *id)
{
    return FAIL(SDB_CONSTRAINT, "the event id \"%s\" is already used in this stream, by a "
                "different event or batch", id);
}

static struct event_record record_of(const sdb_event_data *event, uint64_t time_ms)
{
    return (struct event_record){{0, time_ms},
                                 {event->type, event->data ? event->data : "null",
                                  event->id ? event->id : "", event->metadata}};
}

/* Metadata is not compared: a retry often has another trace id. SDB_NOTFOUND: the batch is new. */
static sdb_status find_duplicate(const struct event_store *store, const sdb_event_batch *batch,
                                 sdb_append_result *out_result)
{
    const char *id = batch->events[0].id;
    struct pending_event event = {batch->stream, 0};
    struct event_record stored;
    struct event_key key;

    if (!id) return SDB_NOTFOUND;
    TRY(sdb__events_get(store, id_key(&key, batch->stream, id), NULL, &stored));
    event.version = stored.numbers[0];
    for (size_t i = 0; i < batch->count; i++, event.version++) {
        const struct event_record given = record_of(&batch->events[i], 0);
        const sdb_status status = sdb__events_get(store, key_of(&key, event), NULL, &stored);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? fail_reused_id(id) : status;
        for (size_t text = 0; text < 3; text++)
            if (strcmp(given.texts[text], stored.texts[text]) != 0) return fail_reused_id(id);
    }
    *out_result = (sdb_append_result){
        event.version - 1, stored.numbers[0] < EVENT_PENDING ? stored.numbers[0] : 0, true};
    return SDB_OK;
}

static sdb_status put_id(const struct event_store *store, struct pending_event event,
                         const char *id)
{
    struct event_record record = {.numbers = {event.version}};
    struct event_key room;
    const sdb_slice key = id_key(&room, event.stream, id);
    const sdb_status status = sdb__events_get(store, key, NULL, &record);

    if (status == SDB_NOTFOUND) return sdb__events_put(store, key, &record);
    return status == SDB_OK ? fail_reused_id(id) : status;
}

/* ---- appending ---------------------------------------------------------------------------- */

sdb_status sdb__events_check_batch(const sdb_event_batch *batch)
{
    if (!batch || !batch->events || !batch->count)
        return FAIL(SDB_INVALID, "an append needs at least one event");
    if (batch->count > SDB_EVENTS_BATCH_MAX)
        return FAIL(SDB_LIMIT, "an append may have at most %d events", SDB_EVENTS_BATCH_MAX);
    if (batch->expected_version < SDB_EVENTS_ANY)
        return FAIL(SDB_INVALID, "the expected version must not be negative");
    TRY(sdb__events_check_name("a stream name", batch->stream));
    for (const sdb_event_data *event = batch->events; event < batch->events + batch->count;
         event++) {
        TRY(sdb__events_check_name("an event type", event->type));
        if (*event->type == '$') return FAIL(SDB_INVALID, "an event type must not start with $");
        if (event->id) TRY(sdb__events_check_name("an event id", event->id));
        if (event->data) TRY(sdb__events_check_json("event data", event->data));
        if (event->metadata) TRY(sdb__events_check_json("event metadata", event->metadata));
    }
    return SDB_OK;
}

sdb_status sdb__events_append(const struct event_store *store, const sdb_event_batch *batch,
                              enum event_sequencing sequencing, sdb_append_result *out_result)
{
    const sdb_status status = find_duplicate(store, batch, out_result);
    const struct pending_events *pending = find_pending(store);
    struct log_tail tail = {0, sdb__db_now_ms(store->db)};
    struct pending_event event = {batch->stream, 0};

    if (status != SDB_NOTFOUND) return status;
    TRY(sdb__events_head(store, batch->stream, &event.version));
    if (batch->expected_version >= 0 && (uint64_t)batch->expected_version != event.version)
        return FAIL(SDB_CONSTRAINT, "wrong expected version: stream \"%s\" is at version %" PRIu64
                    ", not %" PRId64, batch->stream, event.version, batch->expected_version);
    if (sequencing == EVENTS_SEQUENCE_NOW) {
        TRY(raise_tail(store, &tail));
        if (pending) TRY(sequence_pending(pending, &tail));
    }
    for (size_t i = 0; i < batch->count; i++) {
        struct event_record record = record_of(&batch->events[i], tail.time_ms);

        event.version++;
        if (batch->events[i].id) TRY(put_id(store, event, batch->events[i].id));
        TRY(sequencing == EVENTS_SEQUENCE_NOW ? put_sequenced(store, event, &record, &tail)
                                              : put_pending(store, event, &record));
    }
    *out_result = (sdb_append_result){event.version, tail.position, false};
    return SDB_OK;
}

sdb_status sdb__events_has_inline(const struct event_store *store, const char *stream,
                                  bool *out_has_inline)
{
    struct event_key room;
    const sdb_slice key = sdb__events_key(&room, EVENTS_INLINE_PREFIXES, "", 0);
    struct event_record record = {.texts = {""}};
    const sdb_status status = sdb__events_get(store, key, NULL, &record);

    *out_has_inline = false;
    if (status != SDB_NOTFOUND) TRY(status);
    for (const char *at = record.texts[0], *end; (end = strchr(at, '\n')) != NULL; at = end + 1)
        *out_has_inline |= strncmp(stream, at, (size_t)(end - at)) == 0;
    if (!(store->txn->flags & SDB_TXN_WRITE) || MUTANT(events_miss_new_inline_projection))
        return SDB_OK;
    return sdb__model_guard(store->txn, store->keyspace, key, key);
}

struct append_call {
    const sdb_event_batch *batch;
    enum event_sequencing sequencing;
    sdb_append_result result;
};

static sdb_status append_without_sql(struct event_store *store, void *context)
{
    struct append_call *call = context;
    bool has_inline;

    TRY(sdb__events_has_inline(store, call->batch->stream, &has_inline));
    if (has_inline)
        return FAIL(SDB_INVALID, "stream \"%s\" has an inline projection; append with "
                    "sdb_events_append_sql", call->batch->stream);
    return sdb__events_append(store, call->batch, call->sequencing, &call->result);
}

sdb_status sdb_events_append(sdb_db *db, sdb_txn *txn, const sdb_event_batch *batch,
                             sdb_append_result *out_result)
{
    struct append_call call = {batch, txn ? EVENTS_SEQUENCE_AT_COMMIT : EVENTS_SEQUENCE_NOW, {0}};

    TRY(sdb__events_check_batch(batch));
    TRY(sdb__events_writing(db, txn, append_without_sql, &call));
    /* The first append is visible, but its thread may still be waiting for the sync. */
    if (call.result.is_duplicate) TRY(sdb_sync(db));
    if (out_result) *out_result = call.result;
    return SDB_OK;
}

/* ---- snapshots ---------------------------------------------------------------------------- */

static sdb_status put_snapshot(struct event_store *store, void *context)
{
    const sdb_event *snapshot = context;
    const char *stream = snapshot->stream;
    struct event_key key;
    uint64_t version = 0;
    bool is_live;

    TRY(sdb__events_head(store, stream, &version));
    if (!snapshot->version || snapshot->version > version)
        return FAIL(SDB_NOTFOUND, "stream \"%s\" has no version %" PRIu64 "; it is at version %"
                    PRIu64, stream, snapshot->version, version);
    TRY(sdb__events_is_live(store, stream, snapshot->version, &is_live));
    if (!is_live) return FAIL(SDB_NOTFOUND, "that version of stream \"%s\" was deleted", stream);
    const sdb_slice event = sdb__events_key(&key, EVENTS_BY_STREAM, stream, snapshot->version);

    /* Otherwise a concurrent deletion would leave the stream's state in the file. */
    TRY(sdb__model_guard(store->txn, store->keyspace, event, event));
    TRY(sdb__events_put(store, sdb__events_key(&key, EVENTS_SNAPSHOTS, stream, snapshot->version),
                        &(struct event_record){.texts = {snapshot->data}}));
    for (unsigned kept = 0;; kept++, version--) {
        TRY(sdb__events_last(store, EVENTS_SNAPSHOTS, stream, version, &version));
        if (!version) return SDB_OK;
        if (kept >= SDB_EVENTS_SNAPSHOTS_KEPT)
            TRY(sdb_del(store->txn, store->keyspace,
                        sdb__events_key(&key, EVENTS_SNAPSHOTS, stream, version)));
    }
}

sdb_status sdb_events_snapshot(sdb_db *db, sdb_txn *txn, const char *stream, uint64_t version,
                               const char *state)
{
    sdb_event snapshot = {.stream = stream, .version = version, .data = state};

    TRY(sdb__events_check_name("a stream name", stream));
    TRY(sdb__events_check_json("a snapshot", state));
    return sdb__events_writing(db, txn, put_snapshot, &snapshot);
}
