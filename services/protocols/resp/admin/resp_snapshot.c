/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_snapshot.c: copy-on-write snapshots of the subscriptions, for blocks and scripts.
 *
 * A snapshot stands for the loop's own tables until the loop is about to change them. Only then
 * does it get a copy of the names and counts, so a short block almost never causes one.
 */
#include "services/protocols/resp/resp_snapshot.h"

#include <assert.h>

/* Under topics_lock. */
struct resp_snapshot {
    size_t references; /* of contexts */
    sdb_status status; /* of copying */
    struct arena arena;
    struct topics channels, patterns;
};

static struct resp_service *owner_of_subscriptions(struct resp_service *service)
{
    return service->origin ? service->origin : service;
}

static sdb_status copy_topics(struct arena *arena, const struct topics *from, struct topics *to)
{
    struct topic **link = &to->first;

    TRY(sdb_table_new(arena->allocator, &to->by_name));
    for (const struct topic *topic = from->first; topic; topic = topic->next) {
        struct topic *copy = sdb__arena_alloc(arena, sizeof *copy + topic->name.size);

        if (!copy) return SDB_NOMEM;
        *copy = (struct topic){.name = {copy + 1, topic->name.size}, .count = topic->count};
        memcpy(copy + 1, topic->name.data, topic->name.size);
        TRY(sdb_table_put(to->by_name, copy->name, copy, NULL));
        *link = copy;
        link = &copy->next;
    }
    to->count = from->count;
    return SDB_OK;
}

void sdb__resp_change_subscriptions(struct resp_service *service)
{
    struct resp_snapshot *snapshot;

    assert(!service->origin);
    pthread_mutex_lock(&service->topics_lock);
    snapshot = service->snapshot;
    if (!snapshot) return;
    service->snapshot = NULL;
    snapshot->status = copy_topics(&snapshot->arena, &service->channels, &snapshot->channels);
    if (snapshot->status == SDB_OK)
        snapshot->status = copy_topics(&snapshot->arena, &service->patterns, &snapshot->patterns);
}

static void take_snapshot(struct resp_service *context)
{
    struct resp_service *owner = context->origin;
    const sdb_allocator *allocator = owner->server->allocator;

    if (!owner->snapshot) owner->snapshot = sdb__mem_zalloc(allocator, 1, sizeof *owner->snapshot);
    if (!owner->snapshot) return;
    context->snapshot = owner->snapshot;
    context->snapshot->arena.allocator = allocator;
    context->snapshot->references++;
}

sdb_status sdb__resp_read_subscriptions(struct resp_service *service,
                                        struct resp_subscriptions *out_subscriptions)
{
    struct resp_service *owner = owner_of_subscriptions(service);
    const struct resp_snapshot *snapshot;

    pthread_mutex_lock(&owner->topics_lock);
    *out_subscriptions = (struct resp_subscriptions){&owner->channels, &owner->patterns};
    if (service == owner) return SDB_OK;
    if (!service->snapshot) take_snapshot(service);
    snapshot = service->snapshot;
    if (!snapshot || snapshot->status != SDB_OK) {
        pthread_mutex_unlock(&owner->topics_lock);
        return FAIL(SDB_NOMEM, "out of memory for a copy of the subscriptions");
    }
    if (snapshot != owner->snapshot)
        *out_subscriptions = (struct resp_subscriptions){&snapshot->channels, &snapshot->patterns};
    return SDB_OK;
}

void sdb__resp_unlock_subscriptions(struct resp_service *service)
{
    pthread_mutex_unlock(&owner_of_subscriptions(service)->topics_lock);
}

void sdb__resp_drop_snapshot(struct resp_service *context)
{
    struct resp_service *owner = context->origin;
    struct resp_snapshot *snapshot = context->snapshot;
    bool is_last;

    if (!snapshot) return;
    context->snapshot = NULL;
    pthread_mutex_lock(&owner->topics_lock);
    assert(snapshot->references);
    is_last = --snapshot->references == 0;
    if (is_last && owner->snapshot == snapshot) owner->snapshot = NULL;
    pthread_mutex_unlock(&owner->topics_lock);
    if (!is_last) return;
    sdb_table_free(snapshot->channels.by_name);
    sdb_table_free(snapshot->patterns.by_name);
    sdb__arena_done(&snapshot->arena);
    sdb__mem_free(owner->server->allocator, snapshot);
}
