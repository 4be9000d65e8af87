/* SPDX-License-Identifier: Apache-2.0 */
/* balancer_parts.h: what the files of the load balancer share. */
#ifndef SDB_SERVICES_WEB_BALANCER_BALANCER_PARTS_H
#define SDB_SERVICES_WEB_BALANCER_BALANCER_PARTS_H

#include <sdb/guard.h>
#include <sdb/ring.h>

#include "engine/net/net_backend.h"
#include "services/web/balancer/balancer_spec.h"
#include "services/core/api.h"
#include "services/cluster/discovery/health_check.h"

#define BALANCER_KEYSPACE "sdb/balancer"
#define KIND_POOL "pool"
#define KIND_LISTENER "listener"
#define KIND_DRAINING "draining" /* a JSON array of the authorities that drain in a pool */
#define DEFAULT_NAME "default"   /* of the pool and the listener of the setting balancer.proxy */

enum { STICKY_VALUE_SIZE = 16, REASON_SIZE = 200 };

struct balancer {
    sdb_server *server;
    struct health_checker checker;
    struct net_tls *own_tls, *tls; /* for listeners; `tls` may be the server's, or NULL */
    struct text_writer default_pool, default_listener; /* JSON; constant after the start */
    pool_delete_check *delete_check;                   /* optional; constant after the start */
    struct stored_watch watch;
    struct refresher catalog;
    struct catalog_query *queries; /* of its running poll */
    bool lacks_queries, has_catalog_failed;
    struct list_link pools, frontends;
    uint64_t generation; /* counts loads; a definition with an older one was deleted */
    uint64_t random;
    uint32_t last_serial;
    bool is_stopped;
    size_t tunnels;
    uint64_t requests, retries, errors, connects, ejections;
};

struct backend_specs {
    struct backend_spec *items;
    size_t count, capacity;
};

struct backend_pool {
    struct list_link link;
    struct balancer *balancer;
    size_t references; /* the definition of a named pool holds one */
    char name[STORED_NAME_MAX + 1];
    bool is_private;
    uint64_t generation;
    uint64_t version;       /* counts its definitions */
    uint64_t catalog_index; /* of `discovered`; 0 until the definition's service has been read */
    struct backend_specs discovered;
    struct pool_spec spec; /* its `json` is empty while the pool is not defined */
    struct buffer draining;
    struct backend **backends;
    size_t count, cursor;
    struct list_link removed; /* back ends that have left the pool but are still in use */
    struct list_link waiters;
    sdb_ring *ring;
    sdb_breaker *breaker;
};

struct backend {
    struct list_link removed_link;
    struct backend_pool *pool;
    uint32_t serial;
    bool is_resolved, is_down, is_draining, is_listed;
    int64_t credit; /* of smooth weighted round robin */
    uint64_t active, requests, failures;
    uint64_t failure_streak, ejected_until_ns;
    struct list_link idle; /* connections, the most recently used last */
    size_t idle_count;

    struct outbound_addresses addresses;
    size_t current_address; /* the position of the one that new connections use */
    struct net_tls *tls;
    struct outbound_lookup *lookup;
    struct net_timer resolve_timer;
    struct health_check *check;
    unsigned probe_streak; /* results in a row that contradict is_down */
    bool was_probed;
    char reason[REASON_SIZE]; /* why it is down or not resolved */
    char sticky_value[STICKY_VALUE_SIZE + 1];
    struct backend_spec spec;
};

static inline struct net_loop *pool_loop(const struct backend_pool *pool)
{
    return pool->balancer->server->loop;
}

static inline const sdb_allocator *pool_allocator(const struct backend_pool *pool)
{
    return pool->balancer->server->allocator;
}

static inline const struct net_address *backend_address(const struct backend *backend)
{
    return &backend->addresses.at[backend->current_address];
}

static inline bool backend_is_removed(const struct backend *backend)
{
    return !link_is_alone(&backend->removed_link);
}

static inline bool backend_is_ejected(const struct backend *backend)
{
    return backend->ejected_until_ns &&
           backend->ejected_until_ns > sdb__loop_now_ns(pool_loop(backend->pool));
}

/* ---- backend_pool.c ----------------------------------------------------------------------- */

/* Returns a named pool without taking a reference, or NULL. */
struct backend_pool *sdb__backend_pool_find(const struct balancer *balancer, const char *name);
/* After a failure the pool keeps its earlier definition. */
sdb_status sdb__backend_pool_define(struct backend_pool *pool, sdb_slice json, sdb_slice draining);
/* Removes the back ends, and may free a named pool. */
void sdb__backend_pool_undefine(struct backend_pool *pool);
/* Replaces the back ends from service discovery. After SDB_OK, `found` has the earlier ones. */
sdb_status sdb__backend_pool_discover(struct backend_pool *pool, struct backend_specs *found);
/* Any thread. Appends a back end, unless the list has its authority. */
sdb_status sdb__backend_specs_add(const sdb_allocator *allocator, struct backend_specs *list,
                                  const struct backend_spec *spec);

/* ---- pool_discovery.c --------------------------------------------------------------------- */

/* Of balancer->catalog. Its context is the balancer. */
extern const struct refresher_type sdb__catalog_refresher;

/* ---- backend_health.c --------------------------------------------------------------------- */

/* Starts to resolve and to probe a back end of the pool, unless that is running. */
void sdb__backend_start(struct backend *backend);
void sdb__backend_stop_check(struct backend *backend);
/* Ends lookups, probes and idle connections. */
void sdb__backend_stop(struct backend *backend);
void sdb__backend_wake_waiters(struct backend_pool *pool);
/* The passive health check. */
void sdb__backend_observe(struct backend *backend, enum backend_outcome outcome);

/* ---- backend_pick.c ----------------------------------------------------------------------- */

/*
 * Counts a failure and moves to another back end, within the same call of the breaker. If all were
 * tried, `may_repeat` allows one of them. Returns false, and changes nothing, if there is none.
 */
bool sdb__backend_pick_again(struct backend_pick *pick, const struct net_address *peer,
                             const struct http_request *request, bool may_repeat);
/* Counts the outcome now, for a back end that stays in use. */
void sdb__backend_report(struct backend_pick *pick, enum backend_outcome outcome);
/* Adds the pool's sticky cookie to the reply, unless the client has it. */
void sdb__backend_set_cookie(const struct backend *backend, struct http_request *request);

/* ---- upstream.c: HTTP connections to back ends -------------------------------------------- */

struct upstream {
    struct list_link link;
    struct backend *backend;
    struct net_stream *stream;
    struct net_deadline deadline;
    bool is_reused; /* and therefore connected */
    void (*timed_out)(void *context);
    void *context;
};

/* Takes an idle connection if `may_reuse`, or starts to connect. */
sdb_status sdb__upstream_take(struct backend *backend, bool may_reuse,
                              const struct net_stream_handler *handler,
                              void (*timed_out)(void *context), void *context,
                              struct upstream **out_upstream);
/* Each of these three ends the caller's use, and no callback follows. */
void sdb__upstream_finish(struct upstream *upstream, bool is_reusable);
void sdb__upstream_abort(struct upstream *upstream);
struct net_stream *sdb__upstream_detach(struct upstream *upstream);
void sdb__upstream_close_idle(struct backend *backend);

/* ---- tunnel.c. Both take over their streams, and abort them on failure. ------------------- */

void sdb__tunnel_connect(struct backend_pool *pool, struct net_stream *client);
/* Also takes over the pick, whose outcome was reported. `client` may be NULL. */
void sdb__tunnel_join(struct backend_pick *pick, struct net_stream *client,
                      struct net_stream *upstream);

/* ---- frontend.c: the balancer's listeners ------------------------------------------------- */

struct frontend {
    struct list_link link;
    struct balancer *balancer;
    char name[STORED_NAME_MAX + 1];
    uint64_t generation;
    struct frontend_spec spec;
    struct backend_pool *pool;
    struct http_server *http;
    struct net_listener *tcp;
    struct net_address bound;
    struct net_timer retry;
    bool is_retired;         /* it only finishes its requests */
    char error[REASON_SIZE]; /* why it is not listening, or "" */
};

/* Any thread. Fails with SDB_INVALID if the server's settings do not allow the listener. */
sdb_status sdb__frontend_check(const struct balancer *balancer, const struct frontend_spec *spec);
struct frontend *sdb__frontend_find(const struct balancer *balancer, const char *name);
/* A failure to listen is kept in `error`, and retried every second. */
sdb_status sdb__frontend_define(struct balancer *balancer, const char *name, sdb_slice json);
/* Stops listening, and frees the listener after its last request. */
void sdb__frontend_retire(struct frontend *frontend);
void sdb__frontend_free(struct frontend *frontend);

/* ---- balancer_status.c and balancer_routes.c ---------------------------------------------- */

void sdb__frontend_write(const struct frontend *frontend, struct text_writer *out);
void sdb__balancer_write(const struct balancer *balancer, struct text_writer *out);
void sdb__balancer_write_metrics(void *state, struct text_writer *out);

extern const struct route sdb__balancer_routes[];

#endif
