/* SPDX-License-Identifier: Apache-2.0 */
/*
 * balancer.h: the load balancer's service, and its pools of back ends.
 *
 * Pools are defined under /v1/balancer/pools. A pool keeps its identity when its definition
 * changes, so a holder never has to look it up again. Functions are for the loop's thread, unless
 * they say otherwise.
 */
#ifndef SDB_SERVICES_WEB_BALANCER_BALANCER_H
#define SDB_SERVICES_WEB_BALANCER_BALANCER_H

#include "engine/base/list.h"
#include "engine/net/http.h"
#include "services/core/service.h"

extern const struct service sdb__service_balancer;

struct balancer;
struct backend;
struct backend_pool;
struct refresher;

/* For services that come later in the service list, from their `start` to their `free`. */
struct balancer *sdb__balancer_of(const sdb_server *server);
/* For a refresher of definitions that use pools: it then applies none ahead of their pools. */
void sdb__balancer_add_dependent(struct balancer *balancer, struct refresher *refresher);

/* Lets the clients of a new listener use HTTP/2, unless the setting balancer.http2 is off. */
void sdb__balancer_offer_http2(const struct balancer *balancer, struct http_server *listener);

/* Runs on a worker, in the transaction that deletes a pool. A failure refuses the deletion. */
typedef sdb_status pool_delete_check(sdb_db *db, sdb_txn *txn, const char *pool);
/* For the `start` of the one other service whose stored definitions name pools. */
void sdb__balancer_set_delete_check(struct balancer *balancer, pool_delete_check *check);

/* Returns a reference to a pool. While it is not defined, it has no back ends. SDB_NOMEM. */
sdb_status sdb__balancer_pool(struct balancer *balancer, const char *name,
                              struct backend_pool **out_pool);
/*
 * Creates a pool that is not stored and cannot be found by name, from a definition in the JSON of
 * PUT /v1/balancer/pools/{name}. `label` names it in logs. Fails with SDB_INVALID.
 */
sdb_status sdb__balancer_private_pool(struct balancer *balancer, const char *label, sdb_slice json,
                                      struct backend_pool **out_pool);
/* Any thread. Checks a definition: SDB_INVALID, or SDB_DENIED because of outbound.allow. */
sdb_status sdb__balancer_check_pool(const struct balancer *balancer, sdb_slice json);

void sdb__backend_pool_retain(struct backend_pool *pool);
/* Accepts NULL. It may be called as late as service.free. */
void sdb__backend_pool_release(struct backend_pool *pool);
bool sdb__backend_pool_is_defined(const struct backend_pool *pool);
const char *sdb__backend_pool_name(const struct backend_pool *pool);
/* Writes the JSON of GET /v1/balancer/pools/{name}. */
void sdb__backend_pool_write(const struct backend_pool *pool, struct text_writer *out);

/* ---- for protocols that make their own connections; HTTP/1.1 uses proxy.h ----------------- */

enum { POOL_MAX_RETRIES = 8 };

/* The choice of a back end for one request or connection, over all its attempts. Zero it first. */
struct backend_pick {
    struct backend *backend; /* NULL between attempts */
    unsigned attempts;       /* so far */
    unsigned ticket;         /* private from here on */
    uint32_t tried[POOL_MAX_RETRIES + 1];
    size_t first_address, failed_addresses; /* of the current attempt */
};

enum backend_outcome {
    BACKEND_SUCCEEDED,
    BACKEND_FAILED,   /* counts for the passive health check and the breaker */
    BACKEND_ERRORED,  /* an error of the application, which counts only for the breaker */
    BACKEND_ABANDONED /* counts for nothing, as when the client left first */
};

/*
 * Picks an available back end that `pick` has not tried. `peer` and `request` are for hashing and
 * sticky cookies, and may be NULL. Fails with SDB_BUSY if there is none, or the breaker is open.
 * The back end and its pool stay valid until sdb__backend_release.
 */
sdb_status sdb__backend_pick(struct backend_pool *pool, const struct net_address *peer,
                             const struct http_request *request, struct backend_pick *pick);
/*
 * After a failure to connect: moves the back end to its next address, within the same attempt.
 * Returns false if the attempt has tried them all, or the server is stopping.
 */
bool sdb__backend_next_address(struct backend_pick *pick, const char *reason);
/* Ends an attempt. It does nothing if none is running. */
void sdb__backend_release(struct backend_pick *pick, enum backend_outcome outcome);

/* Waits for the first lookup of a host name or a service. The task is deferred when one ends. */
struct pool_waiter {
    struct list_link link;
    struct net_task task;
};

/* Returns false if there is no lookup to wait for. */
bool sdb__backend_wait(struct backend_pool *pool, struct pool_waiter *waiter);
void sdb__backend_cancel_wait(struct backend_pool *pool, struct pool_waiter *waiter);

/* The resolved and allowed address, the pool's connect timeout, and TLS for an https back end. */
struct net_connect_options sdb__backend_connect_options(const struct backend *backend);
/* HOST:PORT, as it was configured. */
const char *sdb__backend_authority(const struct backend *backend);

#endif
