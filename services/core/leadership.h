/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leadership.h: what a service needs to work the same alone, in a cluster and on a read replica.
 *
 * A server that runs alone is its own leader, and its read barrier completes at once. The router
 * applies this header to HTTP routes (see the flags in api.h), so most handlers never call it.
 *
 * Three rules hold for every service:
 *   - The loop never commits, which includes creating a keyspace. It uses write_batch.h or a job.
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
 * quorum, or the lease on its files, it fails with SDB_BUSY in bounded time. A read replica does
 * not wait, so its reads may be stale.
 */
void sdb__read_barrier(sdb_server *server, struct durable_wait *wait);
/* False if a barrier would do nothing, so that the caller may skip it. */
bool sdb__server_needs_barrier(const sdb_server *server);
/* Fails, without waiting, if another machine may have taken the files over (engine/io/io.h). */
sdb_status sdb__server_check_current(const sdb_server *server);

/* True on a member of a cluster that has no data yet, and so cannot serve even a stale read. */
bool sdb__server_is_joining(const sdb_server *server);
/* False if even a stale read needs a barrier: the server is joining, or has lost its lease. */
bool sdb__server_allows_stale_reads(const sdb_server *server);

/*
 * NULL, unless this server has not been able to follow its cluster, primary or archive for some
 * seconds, so that a client which waits for changes may miss them. The reason is one of
 * readiness.h, or STALE_DISCONNECTED. A change from NULL is passed to service.stale.
 */
const char *sdb__server_staleness(const sdb_server *server);

#define STALE_DISCONNECTED "disconnected"
enum { STALE_REPLICA_MS = 5000 }; /* the lag at which a replica is stale */

/* Any thread. Fails with SDB_READONLY and a message that says why this server does not write. */
sdb_status sdb__server_refuse_write(const sdb_server *server);

/* A position that includes every commit of the local database. */
uint64_t sdb__server_position(const sdb_server *server);
/* Counts the copies beyond the first that are known to have a position on disk. */
size_t sdb__server_count_copies(const sdb_server *server, uint64_t position);

/* A request to a ROUTE_PEER route of the leader. The caller owns the memory until `done`. */
struct leader_call {
    const char *path;
    sdb_slice body;
    /*
     * SDB_OK: `reply` is the body of a 200, valid during the call. SDB_READONLY: this server has
     * become the leader, and the call was not made. See also sdb__outcome_is_unknown.
     */
    void (*done)(void *context, sdb_status status, sdb_slice reply);
    /* Optional, and asked before each attempt. True ends the call with SDB_CANCELLED. */
    bool (*is_abandoned)(void *context);
    void *context;
    uint64_t deadline_ns; /* for finding a leader; 0 at first, and kept when the call is repeated */
};

/* Whether writes that reach a follower are passed on to the leader, as they are in a cluster. */
bool sdb__server_forwards(const sdb_server *server);
/* Only if the server forwards. After SDB_OK, `done` is called once, in a later task. */
sdb_status sdb__leader_call(sdb_server *server, struct leader_call *call);

/* ---- for the service that replicates the database ----------------------------------------- */

/* Every function may be NULL. Only `acknowledge` may call `done` before it returns. */
struct replicator {
    /* See sdb__read_barrier. */
    void (*barrier)(void *context, struct durable_wait *wait);
    /* A commit returns when a quorum has it on disk, so the server syncs nothing itself. */
    bool has_quorum_commits;
    /* With local commits: runs after their sync, and may delay the reply until replicas have it. */
    void (*acknowledge)(void *context, struct durable_wait *wait);
    /*
     * Takes a request that needs the leader while this server is not it, and finishes the request
     * or returns it with sdb__api_dispatch. If it is NULL, the request is refused with `refusal`.
     */
    void (*forward)(void *context, struct api_request *request);
    /* See sdb__leader_call. It needs `forward`. */
    sdb_status (*call)(void *context, struct leader_call *call);
    /* Any thread. Tells a client why this server does not write, and where to go. Borrowed. */
    const char *(*refusal)(void *context);
    /* With local commits: see sdb__server_position and sdb__server_count_copies. */
    uint64_t (*position)(void *context);
    size_t (*count_copies)(void *context, uint64_t position);
    /* See sdb__server_staleness. It is called a few times a second. */
    const char *(*staleness)(void *context);
};

/*
 * Called once, from `start`, by a service that precedes those that write in the service list. One
 * without quorum commits may be set later, when a lone server gets its first replica.
 */
void sdb__server_set_replicator(sdb_server *server, const struct replicator *replicator,
                                void *context);
bool sdb__server_has_replicator(const sdb_server *server);
/* A server is the leader until this says otherwise. A change is passed to service.leadership. */
void sdb__server_set_leader(sdb_server *server, bool is_leader);

/* The Host header of a forwarded request whose sender answers pings (http_presence.h). */
#define FORWARDED_HOST "leader-with-pings"

/* Serves the HTTP requests that an authenticated peer forwards on this stream. */
void sdb__server_adopt_forwarded(sdb_server *server, struct net_stream *stream);
/* How often this server pings the senders of unanswered requests; 0 if it does not. */
uint64_t sdb__server_ping_interval_ns(const sdb_server *server);
/* In a cluster: the silence after which either end gives up on a stream with a request. */
uint64_t sdb__server_max_silence_ns(const sdb_server *server);

#endif
