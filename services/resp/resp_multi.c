/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_multi.c: MULTI, EXEC and WATCH.
 *
 * A MULTI block is kept as the bytes of its requests, and EXEC runs them in one transaction.
 *
 * WATCH holds no snapshot open. A Redis write to a watched key marks its watchers directly. Changes
 * from other interfaces, and expiry, are found by EXEC: it compares each key with a digest taken by
 * WATCH, in a serializable transaction. Such a change is missed only if it restored the same value.
 */
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "services/resp/resp_store.h"

/* In connection->watches, each is followed by the keyspace name with its NUL, and the key. */
struct watch {
    uint64_t digest;
    size_t space_size, key_size;
};

static uint64_t key_id(const struct resp_call *call, sdb_slice key)
{
    return sdb__digest(key.data, key.size, sdb__digest(call->space, strlen(call->space), 0));
}

void sdb__resp_touch(struct resp_call *call, sdb_slice key)
{
    const struct topic *watchers;
    uint64_t id;

    if (!call->service->watched.count) return;
    id = key_id(call, key);
    watchers = sdb__topics_find(&call->service->watched, (sdb_slice){&id, sizeof id});
    for (struct subscription *s = watchers ? watchers->first : NULL; s; s = s->next_in_topic)
        ((struct resp_connection *)s->subscriber->context)->watch_failed = true;
}

static sdb_status state_digest(struct resp_call *call, sdb_slice key, uint64_t *out_digest)
{
    struct resp_entry entry;
    uint64_t parts[5];

    TRY(sdb__resp_lookup(call, key, &entry));
    parts[0] = entry.type;
    parts[1] = sdb__digest(entry.value.data, entry.value.size, 0);
    parts[2] = entry.fields;
    parts[3] = entry.changes;
    TRY(sdb__resp_get_expiry(call, key, entry.type, &parts[4]));
    *out_digest = sdb__digest(parts, sizeof parts, 0);
    return SDB_OK;
}

static void unwatch(struct resp_connection *c)
{
    sdb__topics_unsubscribe_all(&c->service->watched, &c->watched);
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

static sdb_status add_watch(struct resp_call *call, sdb_slice key)
{
    struct resp_connection *c = call->connection;
    struct resp_service *service = call->service;
    struct watch watch = {0, strlen(call->space) + 1, key.size};
    size_t size = c->watches.size + sizeof watch + watch.space_size + key.size;
    uint64_t id = key_id(call, key);
    sdb_slice name = {&id, sizeof id};
    uint8_t *to;

    if (sdb__topics_subscription(&service->watched, name, &c->watched)) return SDB_OK;
    if (c->watched.count == RESP_SUBSCRIPTIONS_MAX || size > service->max_request)
        return FAIL(SDB_LIMIT, "a connection can watch %d keys, of resp.max_request bytes in all",
                    RESP_SUBSCRIPTIONS_MAX);
    TRY(state_digest(call, key, &watch.digest));
    if (sdb__buffer_reserve(service->server->allocator, &c->watches, size) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a watched key");
    TRY(sdb__topics_subscribe(&service->watched, name, &c->watched));
    to = c->watches.data + c->watches.size;
    memcpy(to, &watch, sizeof watch);
    memcpy(to + sizeof watch, call->space, watch.space_size);
    memcpy(to + sizeof watch + watch.space_size, key.data, key.size);
    c->watches.size = size;
    return SDB_OK;
}

static sdb_status add_watches(struct resp_call *call)
{
    for (size_t i = 1; i < call->count; i++) TRY(add_watch(call, call->args[i]));
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status run_watch(struct resp_call *call)
{
    sdb_status status;

    if (call->connection->in_multi)
        return sdb__reply_error(call->reply, "ERR WATCH inside MULTI is not allowed");
    status = sdb__resp_transact(call, SDB_TXN_READ, add_watches);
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

/* SDB_END: a watched key has changed. */
static sdb_status check_watches(struct resp_call *call)
{
    const struct resp_connection *c = call->connection;
    const struct buffer *watches = &c->watches;

    for (size_t at = 0; at < watches->size;) {
        struct watch watch;
        uint64_t digest;

        memcpy(&watch, watches->data + at, sizeof watch);
        at += sizeof watch;
        sdb__resp_use_space(call, (const char *)watches->data + at);
        at += watch.space_size;
        TRY(state_digest(call, (sdb_slice){watches->data + at, watch.key_size}, &digest));
        at += watch.key_size;
        if (digest != watch.digest && !MUTANT(resp_watch_ignores_other_writers)) return SDB_END;
    }
    sdb__resp_use_space(call, c->space ? c->space : call->service->keyspace);
    return SDB_OK;
}

static sdb_status run_block(struct resp_call *call)
{
    struct resp_service *service = call->service;
    const struct buffer *queued = &call->connection->queued;
    sdb_status status = check_watches(call);

    if (status != SDB_OK) return status == SDB_END ? sdb__reply_null_array(call->reply) : status;
    TRY(sdb__reply_begin(call->reply, RESP_ARRAY, call->connection->queued_count));
    for (size_t at = 0; at < queued->size; at += service->request.size) {
        struct resp_progress progress = {0};

        TRY(sdb__resp_parse(&service->request, &progress, queued->data + at, queued->size - at,
                            service->max_request));
        call->args = service->request.args;
        call->count = service->request.count;
        call->command = sdb__resp_find_command(service, call->args[0]);
        TRY(call->command->run(call));
    }
    return SDB_OK;
}

static sdb_status run_exec(struct resp_call *call)
{
    struct resp_connection *c = call->connection;
    unsigned flags = c->queued_writes ? SDB_TXN_WRITE : SDB_TXN_READ;
    sdb_status status;

    if (!c->in_multi) return sdb__reply_error(call->reply, "ERR EXEC without MULTI");
    if (c->watched.count) flags |= SDB_TXN_SERIALIZABLE;
    if (c->multi_failed)
        status = sdb__reply_error(call->reply,
                                  "EXECABORT Transaction discarded because of previous errors.");
    else if (c->watch_failed) status = sdb__reply_null_array(call->reply);
    else status = sdb__resp_transact(call, flags, run_block);
    sdb__resp_discard(c);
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
    if (call->command->flags & RESP_WRITE) c->queued_writes = true;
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
    {"exec", run_exec, 1, RESP_SESSION | RESP_IMMEDIATE, 0, 0, 0, 0},
    {"multi", run_multi, 1, RESP_SESSION | RESP_IMMEDIATE, 0, 0, 0, 0},
    {"unwatch", run_unwatch, 1, 0, 0, 0, 0, 0},
    {"watch", run_watch, -2, RESP_SESSION | RESP_IMMEDIATE, 1, -1, 1, 0},
    {0}};
