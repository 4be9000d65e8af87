/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_context.c: the contexts in which commands run off the loop.
 *
 * A context is a struct resp_service with an origin. It has scratch memory, a Lua state and copies
 * of the settings, and belongs to one thread at a time. All writes share one context. The loop uses
 * that one only in their `prepare` and `done`, when the writer is idle.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "services/protocols/resp/resp_rank_cache.h"
#include "services/protocols/resp/resp_tracking.h"

void sdb__resp_init_scratch(struct resp_service *service)
{
    const sdb_allocator *allocator = service->server->allocator;

    service->request.allocator = service->reply.allocator = service->arena.allocator = allocator;
    service->stand_in = (struct resp_connection){.service = service, .in_multi = true};
    service->random = sdb__random_seed();
    service->scans_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    service->next_expiry_ms = UINT64_MAX;
    sdb__resp_index_commands();
}

void sdb__resp_trim_scratch(struct resp_service *service, size_t max_size)
{
    struct buffer *buffers[] = {&service->reply.bytes, &service->key,      &service->value,
                                &service->name,        &service->bound,    &service->messages,
                                &service->split_bound, &service->held_key, &service->touched};

#pragma GCC unroll 9 /* it runs after each request */
    for (size_t i = 0; i < sizeof buffers / sizeof(struct buffer *); i++)
        if (buffers[i]->capacity > max_size)
            sdb__buffer_done(service->server->allocator, buffers[i]);
    if (!max_size || service->request.capacity * sizeof(sdb_slice) > max_size)
        sdb__resp_request_done(&service->request);
    if (max_size) return;
    sdb__buffer_done(service->server->allocator, &service->scan_start);
    sdb__buffer_done(service->server->allocator, &service->changed);
    sdb__buffer_done(service->server->allocator, &service->invalidated);
    sdb__arena_done(&service->arena);
    sdb__rank_cache_free(service);
    sdb__resp_free_scans(service);
    sdb__resp_free_scripts(service);
}

struct resp_service *sdb__resp_new_context(struct resp_service *service)
{
    struct resp_service *context = sdb__mem_alloc(service->server->allocator, sizeof *context);

    if (!context) return NULL;
    *context = (struct resp_service){
        .server = service->server, .origin = service, .keyspace = service->keyspace,
        .max_request = service->max_request, .chunks_strings = service->chunks_strings,
        .script_timeout_ns = service->script_timeout_ns, .script_memory = service->script_memory,
        .dumps_for_valkey = service->dumps_for_valkey,
        .reply = {.max_size = service->reply.max_size}};
    sdb__resp_init_scratch(context);
    return context;
}

void sdb__resp_free_context(struct resp_service *context)
{
    if (!context) return;
    sdb__resp_trim_scratch(context, 0);
    sdb__mem_free(context->server->allocator, context);
}

void sdb__resp_update_context(struct resp_service *context)
{
    const struct resp_service *service = context->origin;
    struct fanout *fanout = service->server->fanout;

    context->stats = sdb__resp_stats(service);
    context->is_fanout_full = fanout && sdb__fanout_admit(fanout, 1) != SDB_OK;
}

struct resp_call sdb__resp_begin_call(struct resp_service *context, sdb_txn *txn)
{
    assert(context->origin);
    context->snapshot_ms = sdb__db_now_ms(context->server->db);
    return (struct resp_call){.service = context, .connection = &context->stand_in,
                              .reply = &context->reply, .txn = txn,
                              .txn_flags = txn ? SDB_TXN_WRITE : SDB_TXN_READ};
}

/* ---- the writer's context ----------------------------------------------------------------- */

void sdb__resp_before_write(struct resp_service *service)
{
    struct resp_service *writer = service->writer;

    sdb__resp_update_context(writer);
    writer->is_full = service->is_full;
    writer->has_trackers = service->tracking != NULL;
    writer->invalidated.size = 0;
    writer->is_invalidated_incomplete = !writer->has_trackers;
    if (service->tracking) sdb__tracking_expect_changes(service);
    writer->is_config_stale |= service->is_config_stale;
    service->is_config_stale = false;
}

/* The upkeep reports a damaged configuration. Writes go on, so that CONFIG SET can repair it. */
sdb_status sdb__resp_begin_write(struct resp_call *call)
{
    struct resp_service *writer = call->service;
    struct resp_config config;
    sdb_status status;

    sdb__resp_truncate_reply(&writer->reply, 0);
    writer->messages.size = writer->touched.size = 0;
    writer->is_touched_incomplete = writer->has_killed_script = false;
    if (!writer->is_config_stale) return SDB_OK;
    status = sdb__resp_read_config(call, &config);
    if (status == SDB_OK) writer->config = config;
    else if (status != SDB_CORRUPT) return status;
    writer->is_config_stale = false;
    return SDB_OK;
}

void sdb__resp_after_write(struct resp_service *service, const struct server_write *write)
{
    struct resp_service *writer = service->writer;
    const sdb_allocator *allocator = service->server->allocator;
    const bool has_changes = writer->changed.size != 0;

    service->script_flushes = writer->script_flushes;
    service->is_config_stale |= writer->has_set_config;
    service->must_remeasure |= writer->must_remeasure ||
                               (has_changes && sdb__buffer_append(allocator, &service->changed,
                                                                  writer->changed.data,
                                                                  writer->changed.size) != SDB_OK);
    if (service->must_remeasure) service->is_full = false;
    if (service->tracking) sdb__tracking_adopt_changes(service, write->own_commit);
    if (writer->may_unblock && service->blocked_count.value)
        sdb__timer_start(service->server->loop, &service->block_timer, 0);
    if (has_changes || writer->has_set_config || service->must_remeasure)
        sdb__resp_schedule_upkeep(service, 0);
    else if (writer->next_expiry_ms != UINT64_MAX)
        sdb__resp_schedule_upkeep(service, writer->next_expiry_ms);
    if (has_changes) sdb__buffer_done(allocator, &writer->changed);
    writer->invalidated.size = 0;
    writer->has_set_config = writer->must_remeasure = writer->may_unblock = false;
    writer->next_expiry_ms = UINT64_MAX;
}
