/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_scratch.c: the memory in which commands work.
 *
 * A command on a worker gets a service of its own, with this memory, the settings and statistics.
 */
#include "engine/base/clock.h"
#include "services/protocols/resp/resp_rank_cache.h"
#include "services/protocols/resp/resp_snapshot.h"

void sdb__resp_init_scratch(struct resp_service *service)
{
    const sdb_allocator *allocator = service->server->allocator;

    service->request.allocator = service->reply.allocator = service->arena.allocator = allocator;
    service->stand_in = (struct resp_connection){.service = service, .in_multi = true};
    service->random = sdb__random_seed();
    service->scans_lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    service->next_expiry_ms = UINT64_MAX;
    if (service->origin)
        memcpy(service->commands, service->origin->commands, sizeof service->commands);
    else sdb__resp_index_commands(service);
}

void sdb__resp_trim_scratch(struct resp_service *service, size_t max_size)
{
    struct buffer *buffers[] = {&service->reply.bytes, &service->key,   &service->value,
                                &service->name,        &service->bound, &service->messages,
                                &service->split_bound, &service->held_key};

#pragma GCC unroll 8 /* it runs after each request */
    for (size_t i = 0; i < sizeof buffers / sizeof(struct buffer *); i++)
        if (buffers[i]->capacity > max_size)
            sdb__buffer_done(service->server->allocator, buffers[i]);
    if (!max_size || service->request.capacity * sizeof(sdb_slice) > max_size)
        sdb__resp_request_done(&service->request);
    service->work = 0;
    if (max_size) return;
    sdb__buffer_done(service->server->allocator, &service->scan_start);
    sdb__buffer_done(service->server->allocator, &service->changed);
    sdb__buffer_done(service->server->allocator, &service->touched);
    sdb__buffer_done(service->server->allocator, &service->invalidated);
    sdb__resp_drop_snapshot(service);
    sdb__arena_done(&service->arena);
    sdb__rank_cache_free(service);
    sdb__resp_free_scans(service);
    sdb__resp_free_scripts(service);
}

struct resp_service *sdb__resp_detach(struct resp_service *service)
{
    struct resp_service *copy = sdb__mem_alloc(service->server->allocator, sizeof *copy);

    if (!copy) return NULL;
    *copy = (struct resp_service){
        .server = service->server, .origin = service, .keyspace = service->keyspace,
        .max_request = service->max_request, .chunks_strings = service->chunks_strings,
        .script_timeout_ns = service->script_timeout_ns, .script_memory = service->script_memory,
        .config = service->config, .is_full = service->is_full,
        .is_config_unread = service->is_config_unread, .stats = sdb__resp_stats(service),
        .reply = {.max_size = service->reply.max_size}};
    sdb__resp_init_scratch(copy);
    return copy;
}

void sdb__resp_rejoin(struct resp_service *detached)
{
    struct resp_service *service = detached ? detached->origin : NULL;
    const sdb_allocator *allocator = service ? service->server->allocator : NULL;

    if (!service) return;
    service->may_unblock |= detached->may_unblock;
    service->is_config_stale |= detached->is_config_stale;
    service->must_remeasure |=
        detached->must_remeasure ||
        sdb__buffer_append(allocator, &service->changed, detached->changed.data,
                           detached->changed.size) != SDB_OK;
    resp_expect_expiry(service, detached->next_expiry_ms);
    sdb__resp_trim_scratch(detached, 0);
    sdb__mem_free(allocator, detached->stand_in.space);
    sdb__mem_free(allocator, detached);
}
