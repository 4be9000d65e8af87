/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_multi.c: MULTI, EXEC and WATCH.
 *
 * A MULTI block is kept as the bytes of its requests, and EXEC runs them in one transaction.
 *
 * WATCH holds no snapshot open. A Redis write to a watched key marks its watchers directly. Changes
 * from other interfaces or nodes, and expiry, are found by EXEC: it compares each key with a digest
 * taken by WATCH, in a serializable transaction. Such a change is missed only if it restored the
 * same value.
 */
#include <assert.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "services/core/loop_reads.h"
#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_slow_read.h"
#include "services/protocols/resp/resp_store.h"
#include "services/protocols/resp/resp_tracking.h"

/* In connection->watches: digest u64, keyspace size u8, key size u32, the keyspace, the key. */
enum { WATCH_HEAD = 13 };
enum { WATCH_FILTER_SLOTS = 32768 };

static uint64_t key_id(const struct resp_call *call, sdb_slice key)
{
    return sdb__digest(key.data, key.size, sdb__digest(call->space, strlen(call->space), 0));
}

static void fail_watchers_of(const struct resp_service *service, sdb_slice id, bool is_certain)
{
    const struct topic *watchers = sdb__topics_find(&service->watched, id);

    for (struct subscription *s = watchers ? watchers->first : NULL; s; s = s->next_in_topic) {
        struct resp_connection *c = s->subscriber->context;

        if (is_certain) c->watch_failed = true;
        else c->watch_in_doubt = true;
    }
}

void sdb__resp_touch(struct resp_call *call, sdb_slice key)
{
    struct resp_service *service = call->service;
    uint64_t id;

    if (service->config.max_bytes) sdb__eviction_note_change(call, key);
    if (service->tracking || service->origin) sdb__tracking_note_change(call, key);
    if (!service->watched.count && !service->origin) return;
    id = key_id(call, key);
    if (!service->origin && !sdb__topics_find(&service->watched, (sdb_slice){&id, sizeof id}))
        return;
    if ((service->origin || service->defers_watchers) &&
        sdb__buffer_append(service->server->allocator, &service->touched, &id, sizeof id) == SDB_OK)
        return;
    if (service->origin) service->is_touched_incomplete = true;
    else fail_watchers_of(service, (sdb_slice){&id, sizeof id}, true);
}

void sdb__resp_fail_watchers(const struct resp_service *service)
{
    for (size_t at = 0; at < service->touched.size; at += sizeof(uint64_t))
        fail_watchers_of(service, (sdb_slice){service->touched.data + at, sizeof(uint64_t)}, true);
}

void sdb__resp_settle_watchers(struct resp_service *service, bool may_have_committed)
{
    if (!service->committing) return;
    service->committing = NULL;
    for (struct resp_connection *c = service->connections; c; c = c->next) {
        if (c->watch_in_doubt && may_have_committed) c->watch_failed = true;
        c->watch_in_doubt = false;
    }
}

/* Unless very many keys are watched, a filter spares most changes their hash lookup. */
sdb_status sdb__resp_doubt_watchers(const struct resp_service *detached)
{
    const struct buffer *ids = &detached->touched;
    const struct topics *watched = &detached->origin->watched;
    const bool is_filtered = watched->count < WATCH_FILTER_SLOTS;
    bool filter[WATCH_FILTER_SLOTS] = {false};

    assert(ids->size % sizeof(uint64_t) == 0);
    if (!watched->count) return SDB_OK;
    if (detached->is_touched_incomplete)
        return FAIL(SDB_NOMEM, "out of memory for the list of changed keys");
    for (const struct topic *topic = watched->first; is_filtered && topic; topic = topic->next)
        filter[get_u64(topic->name.data) % WATCH_FILTER_SLOTS] = true;
    for (size_t at = 0; at < ids->size; at += sizeof(uint64_t))
        if (!is_filtered || filter[get_u64(ids->data + at) % WATCH_FILTER_SLOTS])
            fail_watchers_of(detached->origin, (sdb_slice){ids->data + at, sizeof(uint64_t)},
                             false);
    assert(!detached->origin->committing);
    detached->origin->committing = detached;
    return SDB_OK;
}

static sdb_status state_digest(struct resp_call *call, sdb_slice key, uint64_t *out_digest)
{
    struct resp_entry entry;
    uint64_t expiry_ms;
    uint8_t parts[5 * 8];

    TRY(sdb__resp_lookup(call, key, &entry));
    put_u64(parts, entry.type);
    put_u64(parts + 8, sdb__digest(entry.value.data, entry.value.size, 0));
    put_u64(parts + 16, resp_is_plain_string(&entry) ? 0 : entry.count);
    put_u64(parts + 24, entry.changes + (entry.id << 32));
    TRY(sdb__resp_get_expiry(call, &entry, &expiry_ms));
    put_u64(parts + 32, expiry_ms);
    *out_digest = sdb__digest(parts, sizeof parts, 0);
    return SDB_OK;
}

static void unwatch(struct resp_connection *c)
{
    sdb__topics_unsubscribe_all(&c->service->watched, &c->watched);
    sdb__buffer_done(c->service->server->allocator, &c->watches);
    c->watch_failed = c->watch_in_doubt = false;
}

void sdb__resp_discard(struct resp_connection *connection)
{
    unwatch(connection);
    sdb__buffer_done(connection->service->server->allocator, &connection->queued);
    connection->queued_count = 0;
    connection->in_multi = connection->multi_failed = connection->queued_pubsub = false;
}

static void append_watch(struct buffer *watches, const char *space, sdb_slice key, uint64_t digest)
{
    const size_t space_size = strlen(space);
    uint8_t *to = watches->data + watches->size;

    assert(to && watches->size + WATCH_HEAD + space_size + key.size <= watches->capacity);
    put_u64(to, digest);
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
    uint64_t id = key_id(call, key), digest;
    sdb_slice name = {&id, sizeof id};

    if (sdb__topics_subscription(&service->watched, name, &c->watched)) return SDB_OK;
    if (c->watched.count == RESP_SUBSCRIPTIONS_MAX || size > service->max_request)
        return FAIL(SDB_LIMIT, "a connection can watch %d keys, of resp.max_request bytes in all",
                    RESP_SUBSCRIPTIONS_MAX);
    TRY(state_digest(call, key, &digest));
    if (sdb__buffer_reserve(service->server->allocator, &c->watches, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a watched key");
    TRY(sdb__topics_subscribe(&service->watched, name, &c->watched));
    append_watch(&c->watches, call->space, key, digest);
    return SDB_OK;
}

/* For the keys from args[first] on. */
static void offer_watch_dry_run(const struct resp_call *call, size_t first)
{
    const sdb_allocator *allocator = call->service->server->allocator;
    struct buffer watches = {0};

    for (size_t i = first; i < call->count && i < first + RESP_SUBSCRIPTIONS_MAX; i++) {
        const size_t size = watches.size + WATCH_HEAD + strlen(call->space) + call->args[i].size;

        if (sdb__buffer_reserve(allocator, &watches, size) != SDB_OK) break;
        append_watch(&watches, call->space, call->args[i], 0);
    }
    sdb__resp_offer_dry_run(call->connection, (sdb_slice){watches.data, watches.size},
                            (sdb_slice){NULL, 0});
    sdb__buffer_done(allocator, &watches);
}

static sdb_status add_watches(struct resp_call *call)
{
    for (size_t i = 1; i < call->count; i++) {
        const sdb_status status = add_watch(call, call->args[i]);

        if (status != SDB_OK && sdb__dry_run_is_due()) offer_watch_dry_run(call, i);
        TRY(status);
    }
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_watch(struct resp_call *call)
{
    sdb_status status;

    if (call->connection->in_multi)
        return sdb__reply_error(call->reply, "ERR WATCH inside MULTI is not allowed");
    status = sdb__resp_read(call, add_watches);
    /* A key that could not be watched must not let EXEC succeed. */
    if (status != SDB_OK && !sdb__reads_are_void()) call->connection->watch_failed = true;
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
        if (digest != get_u64(watch) && !sdb__in_dry_run() &&
            !MUTANT(resp_watch_ignores_other_writers))
            status = SDB_END;
    }
    sdb__resp_use_space(call, selected);
    call->has_selected = false;
    return status;
}

/* A block that has to wait is discarded when it has been answered. */
static sdb_status run_exec(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    sdb_status status;

    if (!c->in_multi) return sdb__reply_error(call->reply, "ERR EXEC without MULTI");
    if (c->multi_failed)
        status = sdb__reply_error(call->reply,
                                  "EXECABORT Transaction discarded because of previous errors.");
    else if (c->watch_failed) status = sdb__reply_null_array(call->reply);
    else if (c->queued_writes)
        status = sdb__resp_start_write(c, (sdb_slice){c->queued.data, c->queued.size}, true);
    else status = sdb__resp_read_block_or_postpone(call);
    if (!c->is_waiting && !sdb__reads_are_void()) sdb__resp_discard(c);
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
    if (call->command->flags & RESP_USES_PUBSUB) c->queued_pubsub = true;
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
