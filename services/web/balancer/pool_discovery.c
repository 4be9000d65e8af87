/* SPDX-License-Identifier: Apache-2.0 */
/* pool_discovery.c: polls service discovery for the instances of the pools that name a service. */
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/web/balancer/balancer_parts.h"

#define CATALOG_POLL_NS (100 * NET_MS)

/* What a reader needs of one pool, and what it finds. */
struct catalog_query {
    struct catalog_query *next;
    const sdb_allocator *allocator;
    struct backend_pool *pool; /* a reference, which only the loop uses */
    uint64_t version;          /* of the pool */
    uint64_t index;            /* the pool's at first, and then that of `found` */
    struct backend_specs found;
    size_t room, skipped;
    struct catalog_filter filter;
    char strings[]; /* of the filter */
};

static struct catalog_query *new_catalog_query(struct backend_pool *pool)
{
    const struct pool_spec *spec = &pool->spec;
    const size_t service_size = strlen(spec->service) + 1;
    const size_t tag_size = spec->tag ? strlen(spec->tag) + 1 : 0;
    struct catalog_query *query =
        sdb__mem_alloc(pool_allocator(pool), sizeof *query + service_size + tag_size);

    if (!query) return NULL;
    *query = (struct catalog_query){.allocator = pool_allocator(pool), .pool = pool,
                                    .version = pool->version, .index = pool->catalog_index,
                                    .room = POOL_MAX_BACKENDS - spec->backend_count};
    query->filter.service = memcpy(query->strings, spec->service, service_size);
    if (spec->tag) query->filter.tag = memcpy(query->strings + service_size, spec->tag, tag_size);
    sdb__backend_pool_retain(pool);
    return query;
}

static void prepare_queries(void *context)
{
    struct balancer *balancer = context;

    balancer->lacks_queries = false;
    for (struct list_link *at = balancer->pools.next; at != &balancer->pools; at = at->next) {
        struct backend_pool *pool = CONTAINER_OF(at, struct backend_pool, link);
        struct catalog_query *query = pool->spec.service ? new_catalog_query(pool) : NULL;

        if (pool->spec.service && !query) balancer->lacks_queries = true;
        if (!query) continue;
        query->next = balancer->queries;
        balancer->queries = query;
    }
}

static sdb_status add_instance(void *context, const char *id,
                               const struct catalog_instance *instance)
{
    struct catalog_query *query = context;
    struct backend_spec spec;
    char text[AUTHORITY_SIZE];

    (void)id;
    (void)snprintf(text, sizeof text, strchr(instance->address, ':') ? "[%s]:%u" : "%s:%u",
                   instance->address, instance->port);
    if (query->found.count == query->room || sdb__balancer_parse_backend(text, &spec) != SDB_OK) {
        query->skipped++;
        return SDB_OK;
    }
    spec.weight = instance->weight ? instance->weight : 1;
    spec.is_draining = !instance->weight;
    return sdb__backend_specs_add(query->allocator, &query->found, &spec);
}

static sdb_status run_catalog_query(const struct catalog *catalog, struct catalog_query *query)
{
    struct catalog_service service;

    TRY(sdb__catalog_service(catalog, query->filter.service, &service));
    if (service.index == query->index) return SDB_OK;
    query->index = service.index;
    return sdb__catalog_scan_instances(catalog, &query->filter, add_instance, query);
}

static sdb_status read_catalog(void *context)
{
    const struct balancer *balancer = context;
    struct catalog catalog;
    sdb_status status;

    if (balancer->lacks_queries) return FAIL(SDB_NOMEM, "out of memory");
    if (!balancer->queries) return SDB_END;
    status = sdb__catalog_open(balancer->server->db, &catalog);
    for (struct catalog_query *each = balancer->queries; each && !status; each = each->next)
        status = run_catalog_query(&catalog, each);
    sdb__catalog_close(&catalog);
    return status;
}

/* A pool that was defined again meanwhile has asked for another poll. */
static sdb_status apply_catalog_query(struct catalog_query *query)
{
    struct backend_pool *pool = query->pool;

    if (query->version != pool->version || query->index == pool->catalog_index) return SDB_OK;
    if (query->skipped)
        SERVER_LOG(pool->balancer->server, LEVEL_WARN, "skipped instances without a usable "
                   "address, or over the limit of a pool", LOG_TEXT("pool", pool->name),
                   LOG_NUMBER("skipped", query->skipped), LOG_NUMBER("limit", POOL_MAX_BACKENDS));
    TRY(sdb__backend_pool_discover(pool, &query->found));
    pool->catalog_index = query->index;
    return SDB_OK;
}

static uint64_t apply_catalog(void *context, sdb_status status)
{
    struct balancer *balancer = context;

    for (struct catalog_query *query; (query = balancer->queries) != NULL;) {
        balancer->queries = query->next;
        if (status == SDB_OK) status = apply_catalog_query(query);
        sdb__backend_pool_release(query->pool);
        sdb__mem_free(query->allocator, query->found.items);
        sdb__mem_free(query->allocator, query);
    }
    balancer->has_catalog_failed = status != SDB_OK && status != SDB_END;
    if (status == SDB_OK) return CATALOG_POLL_NS;
    if (status == SDB_END || status == SDB_CANCELLED) return NET_FOREVER;
    SERVER_LOG(balancer->server, LEVEL_ERROR, "cannot read back ends from service discovery",
               LOG_TEXT("error", sdb_errmsg()));
    for (struct list_link *at = balancer->pools.next; at != &balancer->pools; at = at->next)
        sdb__backend_wake_waiters(CONTAINER_OF(at, struct backend_pool, link));
    return NET_SECOND;
}

const struct refresher_type sdb__catalog_refresher = {prepare_queries, read_catalog, apply_catalog};
