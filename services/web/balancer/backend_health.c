/* SPDX-License-Identifier: Apache-2.0 */
/* backend_health.c: whether a back end is usable: its address, and active and passive checks. */
#include <stdio.h>

#include "services/web/balancer/balancer_parts.h"
#include "services/core/log.h"

#define RESOLVE_INTERVAL_NS (30 * NET_SECOND)
#define RESOLVE_RETRY_NS (5 * NET_SECOND)

static void log_backend(const struct backend *backend, enum log_level level, const char *message,
                        const char *reason)
{
    SERVER_LOG(backend->pool->balancer->server, level, message,
               LOG_TEXT("pool", backend->pool->name), LOG_TEXT("backend", backend->spec.authority),
               LOG_TEXT(reason ? "reason" : NULL, reason));
}

/* ---- addresses ---------------------------------------------------------------------------- */

bool sdb__backend_wait(struct backend_pool *pool, struct pool_waiter *waiter)
{
    bool waits = pool->spec.service && !pool->catalog_index && !pool->balancer->has_catalog_failed;

    for (size_t i = 0; i < pool->count && !waits; i++) {
        const struct backend *backend = pool->backends[i];

        waits = backend->lookup && !backend->is_resolved && !*backend->reason;
    }
    if (waits) link_append(&pool->waiters, &waiter->link);
    return waits;
}

void sdb__backend_cancel_wait(struct backend_pool *pool, struct pool_waiter *waiter)
{
    link_remove(&waiter->link);
    sdb__loop_undefer(pool_loop(pool), &waiter->task);
}

void sdb__backend_wake_waiters(struct backend_pool *pool)
{
    for (struct list_link *link; (link = link_pop(&pool->waiters)) != NULL;)
        sdb__loop_defer(pool_loop(pool), &CONTAINER_OF(link, struct pool_waiter, link)->task);
}

static void end_lookup(struct backend *backend)
{
    backend->lookup = NULL;
    sdb__backend_wake_waiters(backend->pool);
}

bool sdb__backend_next_address(struct backend_pick *pick, const char *reason)
{
    struct backend *backend = pick->backend;

    if (backend->pool->balancer->is_stopped || ++pick->failed_addresses >= backend->addresses.count)
        return false;
    backend->current_address =
        (pick->first_address + pick->failed_addresses) % backend->addresses.count;
    log_backend(backend, LEVEL_INFO, "trying another address of a back end", reason);
    return true;
}

/* An address that has replaced the first one stays in use while the host has it. */
static void set_addresses(struct backend *backend, const struct outbound_addresses *addresses)
{
    size_t kept = 0;

    for (size_t i = 0; backend->current_address && i < addresses->count; i++)
        if (sdb__address_same_host(&addresses->at[i], backend_address(backend))) kept = i;
    backend->addresses = *addresses;
    backend->current_address = kept;
}

/* While the name server does not answer, the last addresses stay in use. */
static void on_resolved(void *context, sdb_status status,
                        const struct outbound_addresses *addresses)
{
    struct backend *backend = context;

    if (status == SDB_OK) {
        set_addresses(backend, addresses);
        backend->is_resolved = true;
    } else if (status == SDB_DENIED || !backend->is_resolved) {
        if (backend->is_resolved || !*backend->reason)
            log_backend(backend, LEVEL_WARN, "a back end has no usable address", sdb_errmsg());
        (void)snprintf(backend->reason, sizeof backend->reason, "%s", sdb_errmsg());
        backend->is_resolved = false;
    }
    end_lookup(backend);
    sdb__timer_start(pool_loop(backend->pool), &backend->resolve_timer,
                     status == SDB_OK ? RESOLVE_INTERVAL_NS : RESOLVE_RETRY_NS);
}

static void resolve(void *context)
{
    struct backend *backend = context;
    struct outbound *outbound = backend->pool->balancer->checker.outbound;
    const struct backend_spec *spec = &backend->spec;
    struct outbound_addresses fixed;
    sdb_status status = sdb__outbound_fixed_addresses(outbound, spec->host, spec->port, &fixed);

    if (status == SDB_OK && !fixed.count)
        status = sdb__outbound_resolve(outbound, spec->host, spec->port, on_resolved, backend,
                                       &backend->lookup);
    if (status != SDB_OK || fixed.count) on_resolved(backend, status, &fixed);
}

/* ---- active checks ------------------------------------------------------------------------ */

/* A new back end counts as up, so that a change causes no outage. Its first probe decides alone. */
static void on_probe(void *context, bool has_passed, const char *reason)
{
    struct backend *backend = context;
    const struct check_spec *spec = &backend->pool->spec.health;
    const unsigned needed = !backend->was_probed ? 1
                            : has_passed         ? spec->successes
                                                 : spec->failures;

    backend->was_probed = true;
    if (!has_passed) (void)snprintf(backend->reason, sizeof backend->reason, "%s", reason);
    backend->probe_streak = has_passed == backend->is_down ? backend->probe_streak + 1 : 0;
    if (backend->probe_streak < needed) return;
    backend->probe_streak = 0;
    backend->is_down = !has_passed;
    if (has_passed) {
        backend->failure_streak = backend->ejected_until_ns = 0;
        log_backend(backend, LEVEL_INFO, "a back end is up", NULL);
    } else {
        sdb__upstream_close_idle(backend);
        log_backend(backend, LEVEL_WARN, "a back end is down", reason);
    }
}

static void start_check(struct backend *backend)
{
    struct check_spec spec = backend->pool->spec.health;
    const char *scheme = backend->spec.is_tls ? "https://" : "http://";
    char target[sizeof "https://" + AUTHORITY_SIZE + HEALTH_PATH_MAX];

    (void)snprintf(target, sizeof target, "%s%s%s", spec.type == CHECK_HTTP ? scheme : "",
                   backend->spec.authority, spec.target);
    spec.target = target;
    if (sdb__health_check_new(&backend->pool->balancer->checker, &spec, 0, on_probe, backend,
                              &backend->check) != SDB_OK)
        log_backend(backend, LEVEL_ERROR, "cannot start a health check", "out of memory");
}

void sdb__backend_start(struct backend *backend)
{
    if (!backend->lookup && !backend->resolve_timer.active) {
        backend->resolve_timer = (struct net_timer){.run = resolve, .context = backend};
        resolve(backend);
    }
    if (!backend->check && backend->pool->spec.health.type != CHECK_NONE) start_check(backend);
    if (!backend->check) backend->is_down = backend->was_probed = false;
}

void sdb__backend_stop_check(struct backend *backend)
{
    sdb__health_check_free(backend->check);
    backend->check = NULL;
}

void sdb__backend_stop(struct backend *backend)
{
    if (backend->lookup) sdb__outbound_cancel(backend->lookup);
    end_lookup(backend);
    sdb__timer_stop(pool_loop(backend->pool), &backend->resolve_timer);
    sdb__backend_stop_check(backend);
    sdb__upstream_close_idle(backend);
}

/* ---- passive checks ----------------------------------------------------------------------- */

/* The streak outlasts an ejection, so one more failure afterwards ejects the back end again. */
void sdb__backend_observe(struct backend *backend, enum backend_outcome outcome)
{
    const struct backend_pool *pool = backend->pool;

    if (outcome == BACKEND_SUCCEEDED) backend->failure_streak = backend->ejected_until_ns = 0;
    if (outcome != BACKEND_FAILED) return;
    backend->failures++;
    if (!pool->spec.passive_failures || ++backend->failure_streak < pool->spec.passive_failures ||
        backend_is_ejected(backend))
        return;
    backend->ejected_until_ns = sdb__loop_now_ns(pool_loop(pool)) + pool->spec.eject_ms * NET_MS;
    pool->balancer->ejections++;
    log_backend(backend, LEVEL_WARN, "ejected a back end after consecutive failures", NULL);
}
