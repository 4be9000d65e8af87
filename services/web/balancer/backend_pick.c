/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backend_pick.c: the balancing algorithms and sticky cookies.
 *
 * A pick lists the candidates, in time linear in the size of the pool, and then chooses among them.
 * Ejected back ends are candidates only if there is no other, since trying one is better than
 * refusing the request.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/web/balancer/balancer_parts.h"

enum { MAX_HASH_RANKS = 16 };

struct candidates {
    struct backend_pool *pool;
    size_t count;
    struct backend *at[POOL_MAX_BACKENDS];
};

/* ---- keys and cookies --------------------------------------------------------------------- */

static sdb_slice find_cookie(const struct http_request *request, const char *name)
{
    const size_t name_size = strlen(name);

    for (size_t i = 0; i < request->header_count; i++) {
        if (strcmp(request->headers[i].name, "cookie") != 0) continue;
        for (const char *at = request->headers[i].value; *at; at += strspn(at, "; \t")) {
            const size_t size = strcspn(at, ";");

            if (size > name_size && at[name_size] == '=' && memcmp(at, name, name_size) == 0)
                return (sdb_slice){at + name_size + 1, size - name_size - 1};
            at += size;
        }
    }
    return (sdb_slice){"", 0};
}

static bool is_named_by(const struct backend *backend, sdb_slice cookie)
{
    return cookie.size == STICKY_VALUE_SIZE &&
           memcmp(cookie.data, backend->sticky_value, STICKY_VALUE_SIZE) == 0;
}

void sdb__backend_set_cookie(const struct backend *backend, struct http_request *request)
{
    const char *name = backend->pool->spec.sticky_cookie;
    char value[COOKIE_NAME_MAX + STICKY_VALUE_SIZE + 64];

    if (!name || is_named_by(backend, find_cookie(request, name))) return;
    (void)snprintf(value, sizeof value, "%s=%s; Path=/; HttpOnly; SameSite=Lax%s", name,
                   backend->sticky_value, request->is_tls ? "; Secure" : "");
    (void)sdb__http_add_header(request, "set-cookie", value);
}

static sdb_slice request_key(const struct pool_spec *spec, const struct http_request *request)
{
    struct url_parameter parameter;
    const char *text;

    switch (spec->hash_source) {
    case HASH_PATH: return (sdb_slice){request->path, request->path_size};
    case HASH_COOKIE: return find_cookie(request, spec->hash_name);
    case HASH_HEADER:
        text = http_request_header(request, spec->hash_name);
        if (text) return (sdb_slice){text, strlen(text)};
        break;
    case HASH_QUERY:
        for (text = request->query; sdb__url_query_next(&text, &parameter);)
            if (parameter.name_size == strlen(spec->hash_name) &&
                memcmp(parameter.name, spec->hash_name, parameter.name_size) == 0)
                return (sdb_slice){parameter.value, parameter.value_size};
    }
    return (sdb_slice){"", 0};
}

/* ---- algorithms; each has at least two candidates ----------------------------------------- */

/* Smooth weighted round robin: weights of 2 and 1 give a b a, not a a b. */
static struct backend *pick_weighted(const struct candidates *candidates)
{
    struct backend *best = candidates->at[0];
    int64_t total = 0;

    for (size_t i = 0; i < candidates->count; i++) {
        struct backend *backend = candidates->at[i];

        backend->credit += backend->spec.weight;
        total += backend->spec.weight;
        if (backend->credit > best->credit) best = backend;
    }
    best->credit -= total;
    return best;
}

static bool has_less_load(const struct backend *a, const struct backend *b)
{
    return a->active * b->spec.weight < b->active * a->spec.weight;
}

static struct backend *pick_least_connections(struct candidates *candidates)
{
    size_t tied = 1;

    for (size_t i = 1; i < candidates->count; i++) {
        if (has_less_load(candidates->at[0], candidates->at[i])) continue;
        if (has_less_load(candidates->at[i], candidates->at[0])) tied = 0;
        candidates->at[tied++] = candidates->at[i];
    }
    candidates->count = tied;
    return pick_weighted(candidates);
}

static struct backend *pick_two_choices(const struct candidates *candidates)
{
    uint64_t *random = &candidates->pool->balancer->random;
    const size_t count = candidates->count, first = random_below(random, count);
    struct backend *a = candidates->at[first];
    struct backend *b = candidates->at[(first + 1 + random_below(random, count - 1)) % count];

    return has_less_load(b, a) ? b : a;
}

static struct backend *pick_random(const struct candidates *candidates)
{
    uint64_t total = candidates->at[0]->spec.weight, point;
    size_t i = 0;

    for (size_t k = 1; k < candidates->count; k++) total += candidates->at[k]->spec.weight;
    point = random_below(&candidates->pool->balancer->random, total);
    while (i + 1 < candidates->count && point >= candidates->at[i]->spec.weight)
        point -= candidates->at[i++]->spec.weight;
    return candidates->at[i];
}

/* The ring also has the unavailable back ends, so only their keys move. */
static struct backend *pick_by_hash(const struct candidates *candidates, sdb_slice key)
{
    const struct backend_pool *pool = candidates->pool;
    size_t order[MAX_HASH_RANKS];
    const size_t ranks = sdb_ring_order(
        pool->ring, key, order, min_size(pool->count - candidates->count + 1, MAX_HASH_RANKS));

    for (size_t rank = 0; rank < ranks; rank++)
        for (size_t i = 0; i < candidates->count; i++)
            if (candidates->at[i] == pool->backends[order[rank]]) return candidates->at[i];
    return candidates->at[sdb_ring_jump(sdb__digest(key.data, key.size, 0),
                                        (uint32_t)candidates->count)];
}

static struct backend *apply_algorithm(struct candidates *candidates,
                                       const struct net_address *peer,
                                       const struct http_request *request)
{
    struct backend_pool *pool = candidates->pool;
    sdb_slice key = {"", 0};

    switch (pool->spec.algorithm) {
    case PICK_WEIGHTED: return pick_weighted(candidates);
    case PICK_ROUND_ROBIN: return candidates->at[pool->cursor++ % candidates->count];
    case PICK_LEAST_CONNECTIONS: return pick_least_connections(candidates);
    case PICK_TWO_CHOICES: return pick_two_choices(candidates);
    case PICK_RANDOM: return pick_random(candidates);
    case PICK_CONSISTENT_HASH:
        if (request) key = request_key(&pool->spec, request);
        break;
    case PICK_IP_HASH: break;
    }
    if (!peer && request) peer = &request->peer;
    if (!key.size && peer) key = (sdb_slice){peer->ip, sizeof peer->ip};
    return key.size ? pick_by_hash(candidates, key) : pick_weighted(candidates);
}

/* ---- picks -------------------------------------------------------------------------------- */

static bool is_available(const struct backend *backend, const struct backend_pick *pick)
{
    const uint64_t max_active = backend->pool->spec.max_active;

    for (unsigned i = 0; pick && i < pick->attempts; i++)
        if (pick->tried[i] == backend->serial) return false;
    return backend->is_resolved && !backend->is_down &&
           (!max_active || backend->active < max_active);
}

/* With a NULL pick, back ends that were tried are candidates too. */
static struct backend *choose(struct backend_pool *pool, const struct net_address *peer,
                              const struct http_request *request, const struct backend_pick *pick)
{
    struct candidates candidates;
    sdb_slice cookie = {"", 0};

    candidates.pool = pool;
    candidates.count = 0;
    if (request && pool->spec.sticky_cookie)
        cookie = find_cookie(request, pool->spec.sticky_cookie);
    for (int takes_ejected = 0; takes_ejected <= 1 && !candidates.count; takes_ejected++) {
        for (size_t i = 0; i < pool->count; i++) {
            struct backend *backend = pool->backends[i];

            if (!is_available(backend, pick) || (!takes_ejected && backend_is_ejected(backend)))
                continue;
            if (is_named_by(backend, cookie)) return backend;
            if (!backend->is_draining || MUTANT(balancer_picks_draining_backend))
                candidates.at[candidates.count++] = backend;
        }
    }
    if (candidates.count < 2) return candidates.count ? candidates.at[0] : NULL;
    return apply_algorithm(&candidates, peer, request);
}

static void begin_attempt(struct backend_pick *pick, struct backend *backend)
{
    pick->backend = backend;
    pick->tried[pick->attempts++] = backend->serial;
    pick->first_address = backend->current_address;
    pick->failed_addresses = 0;
    backend->active++;
    backend->requests++;
    sdb__backend_pool_retain(backend->pool);
}

static void end_attempt(struct backend *backend)
{
    struct backend_pool *pool = backend->pool;

    if (!--backend->active && backend_is_removed(backend)) {
        link_remove(&backend->removed_link);
        sdb__mem_free(pool_allocator(pool), backend);
    }
    sdb__backend_pool_release(pool);
}

sdb_status sdb__backend_pick(struct backend_pool *pool, const struct net_address *peer,
                             const struct http_request *request, struct backend_pick *pick)
{
    struct backend *backend =
        pick->attempts <= POOL_MAX_RETRIES ? choose(pool, peer, request, pick) : NULL;

    if (!sdb__backend_pool_is_defined(pool))
        return FAIL(SDB_BUSY, "the pool %s is not defined", pool->name);
    if (!backend) return FAIL(SDB_BUSY, "no back end is available");
    if (pool->breaker) {
        pick->ticket = sdb_breaker_enter(pool->breaker, sdb__loop_now_ns(pool_loop(pool)), NULL);
        if (!pick->ticket) return FAIL(SDB_BUSY, "the circuit breaker is open");
    }
    begin_attempt(pick, backend);
    return SDB_OK;
}

bool sdb__backend_pick_again(struct backend_pick *pick, const struct net_address *peer,
                             const struct http_request *request, bool may_repeat)
{
    struct backend *failed = pick->backend, *next;

    if (pick->attempts > POOL_MAX_RETRIES) return false;
    next = choose(failed->pool, peer, request, pick);
    if (!next && may_repeat) next = choose(failed->pool, peer, request, NULL);
    if (!next) return false;
    failed->pool->balancer->retries++;
    begin_attempt(pick, next);
    sdb__backend_observe(failed, BACKEND_FAILED);
    end_attempt(failed);
    return true;
}

/* An abandoned call is not judged. If it was a probe, the breaker admits more after open_ms. */
void sdb__backend_report(struct backend_pick *pick, enum backend_outcome outcome)
{
    const struct backend_pool *pool = pick->backend->pool;

    sdb__backend_observe(pick->backend, outcome);
    if (pick->ticket && pool->breaker && outcome != BACKEND_ABANDONED)
        sdb_breaker_leave(pool->breaker, pick->ticket, sdb__loop_now_ns(pool_loop(pool)), 0,
                          outcome != BACKEND_SUCCEEDED);
    pick->ticket = 0;
}

void sdb__backend_release(struct backend_pick *pick, enum backend_outcome outcome)
{
    if (!pick->backend) return;
    sdb__backend_report(pick, outcome);
    end_attempt(pick->backend);
    pick->backend = NULL;
}

struct net_connect_options sdb__backend_connect_options(const struct backend *backend)
{
    return (struct net_connect_options){
        .address = *backend_address(backend),
        .timeout_ns = backend->pool->spec.connect_timeout_ms * NET_MS,
        .tls = backend->tls, .server_name = backend->spec.host};
}

const char *sdb__backend_authority(const struct backend *backend)
{
    return backend->spec.authority;
}
