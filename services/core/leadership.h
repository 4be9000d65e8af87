/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leadership.h: what a service needs to work the same alone, in a cluster and on a read replica.
 *
 * A server that runs alone is its own leader, and its read barrier completes at once. The router
 * applies this header to HTTP routes (see the flags in api.h), so most handlers never call it.
 *
 * Three rules hold for every service:
 *   - The loop thread never makes a blocking commit, which includes creating a keyspace. It uses
 *     write_batch.h. Workers may block.
 *   - `start` does not write, because there may be no leader yet.
 *   - Background work that writes runs only between the two calls of service.leadership.
 */
#ifndef SDB_SERVICES_CORE_LEADERSHIP_H
#define SDB_SERVICES_CORE_LEADERSHIP_H

#include "services/core/durable.h"

struct api_request; /* api.h */

/*
 * True if this server accepts commits and has applied all commits of earlier leaders. It may have
 * been deposed without knowing it; its commits and barriers then fail. Any thread may call it.
 */
bool sdb__server_is_leader(const sdb_server *server);

/*
 * Calls `done`, never before this function returns, when the local database has every commit that
 * was acknowledged anywhere before the call. A read that starts then is linearizable. Without a
 * quorum it fails in bounded time. A read replica does not wait: its reads may be stale.
 */
void sdb__read_barrier(sdb_server *server, struct durable_wait *wait);
/* False if a barrier would do nothing, so that the caller may skip it. */
bool sdb__server_needs_barrier(const sdb_server *server);

/* ---- for the service that replicates the database ----------------------------------------- */

/* Every function may be NULL. None calls `done` before it returns. */
struct replicator {
    /* See sdb__read_barrier. */
    void (*barrier)(void *context, struct durable_wait *wait);
    /*
     * Commits without blocking, and ends the transaction. After SDB_OK, `done` reports the outcome;
     * after an error nothing was committed and there is no callback. If this is set, the replicator
     * makes all commits durable, and the server syncs nothing. If it is NULL, commits are local.
     */
    sdb_status (*commit)(void *context, sdb_txn *txn, struct durable_wait *wait);
    /* With local commits: runs after their sync, and may delay the reply until replicas have it. */
    void (*acknowledge)(void *context, struct durable_wait *wait);
    /*
     * Takes a request that needs the leader while this server is not it, and finishes the request
     * or returns it with sdb__api_dispatch. If it is NULL, the request is refused with `refusal`.
     */
    void (*forward)(void *context, struct api_request *request);
    /* Tells a client why this server does not write, and where to go. Static or borrowed. */
    const char *(*refusal)(void *context);
};

/* Called once, from `start`, by a service that precedes those that write in the service list. */
void sdb__server_set_replicator(sdb_server *server, const struct replicator *replicator,
                                void *context);
/* A server is the leader until this says otherwise. A change is passed to service.leadership. */
void sdb__server_set_leader(sdb_server *server, bool is_leader);

#endif
