/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backend_pool.c: keeps the back ends of a pool in step with its definition and the catalog.
 *
 * A change builds the new list beside the old one, and then swaps them. A back end that is in both
 * keeps its connections, counters and health. One that leaves is freed after its last request.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/web/balancer/balancer_parts.h"

/* The next list of back ends. */
struct member_list {
    struct backend_pool *pool;
    struct backend_specs specs;
    struct backend **backends; /* a new one has no serial yet */
    sdb_ring *ring;
};

sdb_status sdb__backend_specs_add(const sdb_allocator *allocator, struct backend_specs *list,
                                  const struct backend_spec *spec)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].authority, spec->authority) == 0) return SDB_OK;
    TRY(sdb__mem_reserve(allocator, &list->items, &list->capacity, list->count + 1, sizeof *spec));
    list->items[list->count++] = *spec;
    return SDB_OK;
}

static bool is_same_backend(const struct backend *backend, const struct backend_spec *spec)
{
    return backend->spec.port == spec->port && backend->spec.is_tls == spec->is_tls &&
           strcmp(backend->spec.host, spec->host) == 0;
}

static struct backend *find_or_allocate(struct backend_pool *pool, const struct backend_spec *spec)
{
    struct backend *backend;

    for (size_t i = 0; i < pool->count; i++)
        if (is_same_backend(pool->backends[i], spec)) return pool->backends[i];
    for (struct list_link *at = pool->removed.next; at != &pool->removed; at = at->next) {
        backend = CONTAINER_OF(at, struct backend, removed_link);
        if (is_same_backend(backend, spec)) return backend;
    }
    backend = sdb__mem_zalloc(pool_allocator(pool), 1, sizeof *backend);
    if (!backend) return NULL;
    backend->pool = pool;
    link_init(&backend->removed_link);
    link_init(&backend->idle);
    (void)snprintf(backend->sticky_value, sizeof backend->sticky_value, "%016" PRIx64,
                   sdb__digest(spec->authority, strlen(spec->authority), 0));
    return backend;
}

static sdb_status prepare_members(struct member_list *list, const struct pool_spec *spec,
                                  const struct backend_specs *discovered)
{
    struct backend_pool *pool = list->pool;
    const sdb_allocator *allocator = pool_allocator(pool);
    struct backend_specs *specs = &list->specs;
    sdb_ring_node nodes[POOL_MAX_BACKENDS];

    for (size_t i = 0; i < spec->backend_count; i++)
        TRY(sdb__backend_specs_add(allocator, specs, &spec->backends[i]));
    for (size_t i = 0; spec->service && i < discovered->count; i++)
        if (specs->count < POOL_MAX_BACKENDS)
            TRY(sdb__backend_specs_add(allocator, specs, &discovered->items[i]));
    if (!specs->count) return SDB_OK;
    list->backends = sdb__mem_zalloc(allocator, specs->count, sizeof(struct backend *));
    if (!list->backends) return SDB_NOMEM;
    for (size_t i = 0; i < specs->count; i++) {
        list->backends[i] = find_or_allocate(pool, &specs->items[i]);
        if (!list->backends[i]) return SDB_NOMEM;
        if (specs->items[i].is_tls)
            TRY(sdb__outbound_tls(pool->balancer->checker.outbound, &list->backends[i]->tls));
        nodes[i] = (sdb_ring_node){specs->items[i].authority, specs->items[i].weight};
    }
    if (spec->algorithm != PICK_IP_HASH && spec->algorithm != PICK_CONSISTENT_HASH) return SDB_OK;
    return sdb_ring_new(allocator, SDB_RING_RENDEZVOUS, nodes, specs->count, &list->ring);
}

static void install_members(const struct member_list *list)
{
    struct backend_pool *pool = list->pool;

    for (size_t i = 0; i < pool->count; i++) pool->backends[i]->is_listed = false;
    for (size_t i = 0; i < list->specs.count; i++) {
        struct backend *backend = list->backends[i];

        if (!backend->serial) backend->serial = ++pool->balancer->last_serial;
        backend->spec = list->specs.items[i];
        backend->is_listed = true;
        backend->credit = 0;
        link_remove(&backend->removed_link);
    }
    for (size_t i = 0; i < pool->count; i++) {
        struct backend *backend = pool->backends[i];

        if (backend->is_listed) continue;
        sdb__backend_stop(backend);
        if (backend->active)
            link_append(&pool->removed, &backend->removed_link);
        else
            sdb__mem_free(pool_allocator(pool), backend);
    }
    sdb__mem_free(pool_allocator(pool), pool->backends);
    sdb_ring_free(pool->ring);
    pool->backends = list->backends;
    pool->count = list->specs.count;
    pool->ring = list->ring;
    sdb__backend_wake_waiters(pool);
}

static sdb_status replace_members(struct backend_pool *pool, const struct pool_spec *spec,
                                  const struct backend_specs *discovered)
{
    struct member_list list = {.pool = pool};
    const sdb_status status = prepare_members(&list, spec, discovered);

    if (status == SDB_OK) {
        install_members(&list);
    } else if (list.backends) {
        for (size_t i = 0; i < list.specs.count && list.backends[i]; i++)
            if (!list.backends[i]->serial) sdb__mem_free(pool_allocator(pool), list.backends[i]);
        sdb__mem_free(pool_allocator(pool), list.backends);
    }
    sdb__mem_free(pool_allocator(pool), list.specs.items);
    return status;
}

static void start_members(struct backend_pool *pool)
{
    for (size_t i = 0; i < pool->count; i++) {
        struct backend *backend = pool->backends[i];
        char quoted[AUTHORITY_SIZE + 2];
        const int size = snprintf(quoted, sizeof quoted, "\"%s\"", backend->spec.authority);

        backend->is_draining =
            backend->spec.is_draining ||
            (pool->draining.size &&
             memmem(pool->draining.data, pool->draining.size, quoted, (size_t)size));
        if (backend->is_draining) sdb__upstream_close_idle(backend);
        sdb__backend_start(backend);
    }
}

sdb_status sdb__backend_pool_discover(struct backend_pool *pool, struct backend_specs *found)
{
    const struct backend_specs earlier = pool->discovered;

    TRY(replace_members(pool, &pool->spec, found));
    pool->discovered = *found;
    *found = earlier;
    start_members(pool);
    return SDB_OK;
}

/* ---- definitions -------------------------------------------------------------------------- */

static sdb_status new_breaker(const struct pool_spec *spec, sdb_breaker **out_breaker)
{
    sdb_breaker_options options = SDB_BREAKER_OPTIONS_INIT;

    *out_breaker = NULL;
    if (!spec->breaker.probes) return SDB_OK;
    options.failed_percent = (unsigned)spec->breaker.failure_percent;
    options.least_calls = (unsigned)spec->breaker.min_calls;
    options.open_ns = spec->breaker.open_ms * NET_MS;
    options.probes = (unsigned)spec->breaker.probes;
    return sdb_breaker_new(spec->arena.allocator, &options, out_breaker);
}

/* The instances that were discovered so far stay, until those of the new definition are read. */
static sdb_status replace_spec(struct backend_pool *pool, sdb_slice json)
{
    sdb_breaker *breaker = NULL;
    struct pool_spec spec;
    sdb_status status = sdb__balancer_parse_pool(pool_allocator(pool), json, &spec);

    if (status == SDB_OK) status = new_breaker(&spec, &breaker);
    if (status == SDB_OK) status = replace_members(pool, &spec, &pool->discovered);
    if (status != SDB_OK) {
        sdb_breaker_free(breaker);
        sdb__arena_done(&spec.arena);
        return status;
    }
    if (!pool->is_private && !sdb__backend_pool_is_defined(pool)) pool->references++;
    for (size_t i = 0; i < pool->count; i++) sdb__backend_stop_check(pool->backends[i]);
    sdb_breaker_free(pool->breaker);
    sdb__arena_done(&pool->spec.arena);
    pool->breaker = breaker;
    pool->spec = spec;
    pool->version++;
    pool->catalog_index = 0;
    if (spec.service) sdb__refresher_run(&pool->balancer->catalog, NULL);
    else pool->discovered.count = 0;
    return SDB_OK;
}

sdb_status sdb__backend_pool_define(struct backend_pool *pool, sdb_slice json, sdb_slice draining)
{
    const sdb_slice old = pool->spec.json;

    if (pool->balancer->is_stopped) return FAIL(SDB_BUSY, "the server is shutting down");
    TRY(sdb__buffer_reserve(pool_allocator(pool), &pool->draining, draining.size));
    if (!old.size || old.size != json.size || memcmp(old.data, json.data, json.size) != 0)
        TRY(replace_spec(pool, json));
    if (draining.size) memcpy(pool->draining.data, draining.data, draining.size);
    pool->draining.size = draining.size;
    start_members(pool);
    return SDB_OK;
}

static void clear_definition(struct backend_pool *pool)
{
    install_members(&(struct member_list){.pool = pool});
    sdb_breaker_free(pool->breaker);
    pool->breaker = NULL;
    pool->version++;
    sdb__mem_free(pool_allocator(pool), pool->discovered.items);
    pool->discovered = (struct backend_specs){0};
    sdb__buffer_done(pool_allocator(pool), &pool->draining);
    sdb__arena_done(&pool->spec.arena);
    /* The timeouts stay, for the requests that are still running. */
    pool->spec = (struct pool_spec){.timeout_ms = pool->spec.timeout_ms,
                                    .tunnel_timeout_ms = pool->spec.tunnel_timeout_ms};
}

void sdb__backend_pool_undefine(struct backend_pool *pool)
{
    if (!sdb__backend_pool_is_defined(pool)) return;
    clear_definition(pool);
    if (!pool->is_private) sdb__backend_pool_release(pool);
}

sdb_status sdb__balancer_check_pool(const struct balancer *balancer, sdb_slice json)
{
    struct pool_spec spec;
    sdb_status status = sdb__balancer_parse_pool(balancer->server->allocator, json, &spec);

    for (size_t i = 0; status == SDB_OK && i < spec.backend_count; i++)
        status = sdb__outbound_precheck(balancer->checker.outbound, spec.backends[i].host,
                                        spec.backends[i].port);
    sdb__arena_done(&spec.arena);
    return status;
}

/* ---- references --------------------------------------------------------------------------- */

static struct backend_pool *new_pool(struct balancer *balancer, const char *name)
{
    struct backend_pool *pool = sdb__mem_zalloc(balancer->server->allocator, 1, sizeof *pool);

    if (!pool) return NULL;
    pool->balancer = balancer;
    pool->references = 1;
    (void)snprintf(pool->name, sizeof pool->name, "%s", name);
    link_init(&pool->removed);
    link_init(&pool->waiters);
    link_append(&balancer->pools, &pool->link);
    return pool;
}

struct backend_pool *sdb__backend_pool_find(const struct balancer *balancer, const char *name)
{
    for (struct list_link *at = balancer->pools.next; at != &balancer->pools; at = at->next) {
        struct backend_pool *pool = CONTAINER_OF(at, struct backend_pool, link);

        if (!pool->is_private && strcmp(pool->name, name) == 0) return pool;
    }
    return NULL;
}

sdb_status sdb__balancer_pool(struct balancer *balancer, const char *name,
                              struct backend_pool **out_pool)
{
    *out_pool = sdb__backend_pool_find(balancer, name);
    if (*out_pool)
        sdb__backend_pool_retain(*out_pool);
    else
        *out_pool = new_pool(balancer, name);
    return *out_pool ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__balancer_private_pool(struct balancer *balancer, const char *label, sdb_slice json,
                                      struct backend_pool **out_pool)
{
    struct backend_pool *pool = new_pool(balancer, label);
    sdb_status status;

    if (!pool) return SDB_NOMEM;
    pool->is_private = true;
    status = sdb__backend_pool_define(pool, json, (sdb_slice){NULL, 0});
    if (status == SDB_OK)
        *out_pool = pool;
    else
        sdb__backend_pool_release(pool);
    return status;
}

void sdb__backend_pool_retain(struct backend_pool *pool)
{
    pool->references++;
}

void sdb__backend_pool_release(struct backend_pool *pool)
{
    if (!pool || --pool->references) return;
    clear_definition(pool);
    link_remove(&pool->link);
    sdb__mem_free(pool_allocator(pool), pool);
}

bool sdb__backend_pool_is_defined(const struct backend_pool *pool)
{
    return pool->spec.json.size != 0;
}

const char *sdb__backend_pool_name(const struct backend_pool *pool)
{
    return pool->name;
}
