/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_multi.c: MULTI, EXEC and WATCH.
 *
 * A MULTI block is kept as the bytes of its requests, and EXEC runs them in one transaction.
 *
 * WATCH holds no snapshot open. The writer marks the watchers of the keys that a Redis write has
 * changed, before it runs the next write. Changes from other interfaces or nodes, and expiry, are
 * found by EXEC: it compares each key with a digest taken by WATCH, in a serializable transaction.
 * Such a change is missed only if it restored the same value.
 */
#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_field_expiry.h"
#include "services/protocols/resp/resp_read.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_tracking.h"

/* In connection->watches: digest u64, keyspace size u8, key size u32, the keyspace, the key. */
enum { WATCH_HEAD = 13 };

static uint64_t key_id(const struct resp_call *call, sdb_slice key)
{
    return sdb__digest(key.data, key.size, sdb__digest(call->space, strlen(call->space), 0));
}

void sdb__resp_touch(struct resp_call *call, sdb_slice key)
{
    struct resp_service *service = call->service;
    uint64_t id;

    if (!service->origin) return; /* an import has no clients */
    if (service->config.max_bytes) sdb__eviction_note_change(call, key);
    if (service->has_trackers) sdb__tracking_note_change(call, key.size ? key : RESP_EMPTY, 0);
    id = key_id(call, key);
    if (sdb__buffer_append(service->server->allocator, &service->touched, &id, sizeof id) != SDB_OK)
        service->is_touched_incomplete = true;
}

/* It takes the lock for each key, so that a large write does not hold up the loop. */
sdb_status sdb__resp_fail_watchers(const struct resp_service *writer,
                                   const struct resp_connection *own)
{
    struct resp_service *service = writer->origin;
    bool has_watchers = true;

    if (writer->is_touched_incomplete)
        return FAIL(SDB_NOMEM, "out of memory for the list of changed keys");
    for (size_t at = 0; at < writer->touched.size && has_watchers; at += sizeof(uint64_t)) {
        const sdb_slice id = {writer->touched.data + at, sizeof(uint64_t)};
        const struct topic *topic;

        pthread_mutex_lock(&service->watched_lock);
        has_watchers = service->watched.count != 0;
        topic = has_watchers ? sdb__topics_find(&service->watched, id) : NULL;
        for (struct subscription *s = topic ? topic->first : NULL; s; s = s->next_in_topic) {
            struct resp_connection *c = s->subscriber->context;

            if (c != own) c->watch_failed = true;
        }
        pthread_mutex_unlock(&service->watched_lock);
    }
    return SDB_OK;
}

static sdb_status state_digest(struct resp_call *call, sdb_slice key, uint64_t *out_digest)
{
    struct resp_entry entry;
    uint64_t expiry_ms, count;
    uint8_t parts[5 * 8];

    TRY(sdb__resp_lookup(call, key, &entry));
    TRY(sdb__field_count_live(call, &entry, &count));
    put_u64(parts, entry.type);
    put_u64(parts + 8, sdb__digest(entry.value.data, entry.value.size, 0));
    put_u64(parts + 16, resp_is_plain_string(&entry) ? 0 : count);
    put_u64(parts + 24, entry.changes + (entry.id << 32));
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    put_u64(parts + 32, expiry_ms);
    *out_digest = sdb__digest(parts, sizeof parts, 0);
    return SDB_OK;
}

static void unwatch(struct resp_connection *c)
{
    if (c->watched.count) {
        pthread_mutex_lock(&c->service->watched_lock);
        sdb__topics_unsubscribe_all(&c->service->watched, &c->watched);
        pthread_mutex_unlock(&c->service->watched_lock);
    }
    sdb__buffer_done(c->service->server->allocator, &c->watches);
    c->watch_failed = false;
}

void sdb__resp_discard(struct resp_connection *connection)
{
    unwatch(connection);
    sdb__buffer_done(connection->service->server->allocator, &connection->queued);
    connection->queued_count = 0;
    connection->in_multi = connection->multi_failed = false;
}

/* Its digest is 0 until a reader has computed it. */
static void append_watch(struct buffer *watches, const char *space, sdb_slice key)
{
    const size_t space_size = strlen(space);
    uint8_t *to = watches->data + watches->size;

    assert(to && watches->size + WATCH_HEAD + space_size + key.size <= watches->capacity);
    put_u64(to, 0);
    to[8] = (uint8_t)space_size;
    put_u32(to + 9, (uint32_t)key.size);
    memcpy(mempcpy(to + WATCH_HEAD, space, space_size), key.data, key.size);
    watches->size += WATCH_HEAD + space_size + key.size;
}

static sdb_status add_watch(struct resp_call *call, sdb_slice key)
{
    struct resp_connection *c = call->connection;
    struct resp_service *service = call->service;
    size_t space_size = strlen(call->space);
    size_t size = c->watches.size + WATCH_HEAD + space_size + key.size;
    uint64_t id = key_id(call, key);
    sdb_slice name = {&id, sizeof id};
    sdb_status status;

    if (sdb__topics_subscription(&service->watched, name, &c->watched)) return SDB_OK;
    if (c->watched.count == RESP_SUBSCRIPTIONS_MAX || size > service->max_request)
        return FAIL(SDB_LIMIT, "a connection can watch %d keys, of resp.max_request bytes in all",
                    RESP_SUBSCRIPTIONS_MAX);
    if (sdb__buffer_reserve(service->server->allocator, &c->watches, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a watched key");
    pthread_mutex_lock(&service->watched_lock);
    status = sdb__topics_subscribe(&service->watched, name, &c->watched);
    pthread_mutex_unlock(&service->watched_lock);
    if (status == SDB_OK) append_watch(&c->watches, call->space, key);
    return status;
}

/* The keys of one WATCH are all in the selected keyspace. */
static sdb_status compute_digests(struct resp_read *read, struct resp_call *call)
{
    for (size_t at = 0; at < read->watches.size;) {
        uint8_t *watch = read->watches.data + at;
        const sdb_slice key = {watch + WATCH_HEAD + watch[8], get_u32(watch + 9)};
        uint64_t digest = 0;

        TRY(state_digest(call, key, &digest));
        put_u64(watch, digest);
        at += WATCH_HEAD + (size_t)watch[8] + key.size;
    }
    return sdb__reply_simple(call->reply, "OK");
}

static void store_digests(struct resp_read *read, sdb_status status)
{
    struct resp_connection *c = read->connection;
    const size_t size = read->watches.size;

    if (status != SDB_OK) c->watch_failed = true;
    else if (c->watches.size) /* a connection that is closing has none */
        memcpy(c->watches.data + c->watches.size - size, read->watches.data, size);
    sdb__resp_finish_read(read, status);
}

static sdb_status start_watching(struct resp_call *call)
{
    static const struct resp_read_steps steps = {compute_digests, store_digests};
    struct resp_connection *c = call->connection;
    const size_t start = c->watches.size;

    for (size_t i = 1; i < call->count; i++) TRY(add_watch(call, call->args[i]));
    if (c->watches.size == start) return sdb__reply_simple(call->reply, "OK");
    return sdb__resp_start_read(c, &steps, RESP_EMPTY,
                                (sdb_slice){c->watches.data + start, c->watches.size - start});
}

static sdb_status run_watch(struct resp_call *call)
{
    sdb_status status;

    if (call->connection->in_multi)
        return sdb__reply_error(call->reply, "ERR WATCH inside MULTI is not allowed");
    status = start_watching(call);
    /* A key that could not be watched must not let EXEC succeed. */
    if (status != SDB_OK) call->connection->watch_failed = true;
    return status;
}

static sdb_status run_unwatch(struct resp_call *call)
{
    /* A queued UNWATCH does nothing, since EXEC has checked the keys by then. */
    if (!call->connection->in_multi) unwatch(call->connection);
    return sdb__reply_simple(call->reply, "OK");
}

sdb_status sdb__resp_check_watches(struct resp_call *call, sdb_slice watches)
{
    char selected[RESP_SPACE_NAME_MAX + 1], space[RESP_SPACE_NAME_MAX + 1];
    sdb_status status = SDB_OK;

    if (!watches.size) return SDB_OK;
    memcpy(selected, call->space, sizeof selected);
    for (size_t at = 0; at < watches.size && status == SDB_OK;) {
        const uint8_t *watch = (const uint8_t *)watches.data + at;
        const size_t left = watches.size - at;
        uint64_t digest = 0;

        if (left < WATCH_HEAD || (uint64_t)watch[8] + get_u32(watch + 9) > left - WATCH_HEAD ||
            !sdb__resp_is_space_name((sdb_slice){watch + WATCH_HEAD, watch[8]}))
            return FAIL(SDB_INVALID, "the list of watched keys is malformed");
        memcpy(space, watch + WATCH_HEAD, watch[8]);
        space[watch[8]] = '\0';
        sdb__resp_use_space(call, space);
        TRY(state_digest(call, (sdb_slice){watch + WATCH_HEAD + watch[8], get_u32(watch + 9)},
                         &digest));
        at += WATCH_HEAD + (size_t)watch[8] + get_u32(watch + 9);
        if (digest != get_u64(watch) && !MUTANT(resp_watch_ignores_other_writers)) status = SDB_END;
    }
    sdb__resp_use_space(call, selected);
    call->has_selected = false;
    return status;
}

static sdb_status run_read_block(struct resp_read *read, struct resp_call *call)
{
    return sdb__resp_run_block(call, resp_bytes_of(&read->watches), resp_bytes_of(&read->commands));
}

/* The reader compares only values, so it misses a watched key that was changed and restored. */
static void after_read_block(struct resp_read *read, sdb_status status)
{
    struct resp_service *context = read->context;

    if (read->connection->watch_failed) {
        context->messages.size = 0;
        read->selection.has_selected = false;
        sdb__resp_truncate_reply(&context->reply, 0);
        (void)sdb__reply_null_array(&context->reply);
    }
    sdb__resp_discard(read->connection);
    sdb__resp_finish_read(read, status);
}

/* A block that has to wait is discarded when it has been answered. */
static sdb_status run_exec(struct resp_call *call)
{
    static const struct resp_read_steps steps = {run_read_block, after_read_block};
    struct resp_connection *c = call->connection;
    sdb_status status;

    if (!c->in_multi) return sdb__reply_error(call->reply, "ERR EXEC without MULTI");
    if (c->multi_failed)
        status = sdb__reply_error(call->reply,
                                  "EXECABORT Transaction discarded because of previous errors.");
    else if (c->watch_failed) status = sdb__reply_null_array(call->reply);
    else if (c->queued_writes) status = sdb__resp_start_write(c, resp_bytes_of(&c->queued), true);
    else
        status = sdb__resp_start_read(c, &steps, resp_bytes_of(&c->queued),
                                      resp_bytes_of(&c->watches));
    if (!c->is_waiting) sdb__resp_discard(c);
    return status;
}

sdb_status sdb__resp_queue(struct resp_call *call, const uint8_t *request, size_t size)
{
    struct resp_connection *c = call->connection;
    size_t max_size = call->service->max_request;
    sdb_status status = SDB_OK;

    if (c->queued.size + size > max_size)
        status = FAIL(SDB_LIMIT, "MULTI block is larger than resp.max_request (%zu bytes)",
                      max_size);
    else if (sdb__buffer_append(call->service->server->allocator, &c->queued, request, size))
        status = FAIL(SDB_NOMEM, "out of memory for a MULTI block");
    if (status != SDB_OK) {
        c->multi_failed = true;
        return status;
    }
    c->queued_count++;
    if (call->command->flags & (RESP_WRITE | RESP_SCRIPT)) c->queued_writes = true;
    return sdb__reply_simple(call->reply, "QUEUED");
}

static sdb_status run_multi(struct resp_call *call)
{
    if (call->connection->in_multi)
        return sdb__reply_error(call->reply, "ERR MULTI calls can not be nested");
    call->connection->in_multi = true;
    call->connection->queued_writes = false;
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_discard(struct resp_call *call)
{
    if (!call->connection->in_multi)
        return sdb__reply_error(call->reply, "ERR DISCARD without MULTI");
    sdb__resp_discard(call->connection);
    return sdb__reply_simple(call->reply, "OK");
}

const struct resp_command sdb__resp_multi_commands[] = {
    {"discard", run_discard, 1, RESP_SESSION | RESP_IMMEDIATE, 0, 0, 0, 0},
    {"exec", run_exec, 1, RESP_SESSION | RESP_IMMEDIATE | RESP_MAY_READ, 0, 0, 0, 0},
    {"multi", run_multi, 1, RESP_SESSION | RESP_IMMEDIATE, 0, 0, 0, 0},
    {"unwatch", run_unwatch, 1, RESP_NO_SCRIPT, 0, 0, 0, 0},
    {"watch", run_watch, -2, RESP_SESSION | RESP_IMMEDIATE | RESP_MAY_READ, 1, -1, 1, 0},
    {0}};
