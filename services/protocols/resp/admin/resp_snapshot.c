/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_snapshot.c: immutable copies of the subscriptions, for PUBLISH and PUBSUB on workers.
 *
 * A script can use the result of PUBLISH, so the loop cannot fill it in afterwards. Workers share
 * one snapshot until a subscription changes. The loop only copies names and counts; a worker that
 * looks up a channel builds its own hash table.
 */
#include "services/protocols/resp/resp_snapshot.h"

#include <assert.h>

struct resp_snapshot {
    size_t references; /* changed only on the loop */
    struct arena arena;
    struct topic *channels, *patterns;
};

static bool copy_topics(struct arena *arena, const struct topics *topics, struct topic **link)
{
    for (const struct topic *topic = topics->first; topic; topic = topic->next) {
        struct topic *copy = sdb__arena_alloc(arena, sizeof *copy + topic->name.size);

        if (!copy) return false;
        *copy = (struct topic){.name = {copy + 1, topic->name.size}, .count = topic->count};
        memcpy(copy + 1, topic->name.data, topic->name.size);
        *link = copy;
        link = &copy->next;
    }
    return true;
}

static bool create_snapshot(struct resp_service *service)
{
    const sdb_allocator *allocator = service->server->allocator;
    struct resp_snapshot *snapshot = sdb__mem_alloc(allocator, sizeof *snapshot);

    if (!snapshot) return false;
    *snapshot = (struct resp_snapshot){.references = 1, .arena = {.allocator = allocator}};
    service->snapshot = snapshot;
    if (copy_topics(&snapshot->arena, &service->channels, &snapshot->channels) &&
        copy_topics(&snapshot->arena, &service->patterns, &snapshot->patterns))
        return true;
    sdb__resp_drop_snapshot(service);
    return false;
}

sdb_status sdb__resp_take_snapshot(struct resp_service *detached)
{
    struct resp_service *origin = detached->origin;

    assert(origin);
    sdb__resp_drop_snapshot(detached);
    if (!origin->snapshot && !create_snapshot(origin))
        return FAIL(SDB_NOMEM, "out of memory for a copy of the subscriptions");
    detached->snapshot = origin->snapshot;
    detached->snapshot->references++;
    return SDB_OK;
}

void sdb__resp_drop_snapshot(struct resp_service *service)
{
    struct resp_snapshot *snapshot = service->snapshot;

    if (!snapshot) return;
    assert(snapshot->references);
    sdb_table_free(service->snapshot_index);
    service->snapshot_index = NULL;
    service->snapshot = NULL;
    if (--snapshot->references) return;
    sdb__arena_done(&snapshot->arena);
    sdb__mem_free(service->server->allocator, snapshot);
}

const struct topic *sdb__resp_first_channel(const struct resp_service *service)
{
    assert(!service->origin || service->snapshot);
    return service->origin ? service->snapshot->channels : service->channels.first;
}

const struct topic *sdb__resp_first_pattern(const struct resp_service *service)
{
    assert(!service->origin || service->snapshot);
    return service->origin ? service->snapshot->patterns : service->patterns.first;
}

static sdb_status index_channels(struct resp_service *detached)
{
    sdb_table *index;

    assert(detached->snapshot);
    TRY(sdb_table_new(detached->server->allocator, &index));
    for (struct topic *topic = detached->snapshot->channels; topic; topic = topic->next) {
        if (sdb_table_put(index, topic->name, topic, NULL) == SDB_OK) continue;
        sdb_table_free(index);
        return FAIL(SDB_NOMEM, "out of memory for an index of the channels");
    }
    detached->snapshot_index = index;
    return SDB_OK;
}

sdb_status sdb__resp_count_subscribers(struct resp_service *service, sdb_slice channel,
                                       size_t *out_count)
{
    const struct topic *topic;

    if (service->origin && !service->snapshot_index) TRY(index_channels(service));
    topic = service->origin ? sdb_table_get(service->snapshot_index, channel)
                            : sdb__topics_find(&service->channels, channel);
    *out_count = topic ? topic->count : 0;
    return SDB_OK;
}
