/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_host.h: one node's part in sharding. It runs the replicas that the catalog places on this
 * node, routes requests to any group, and on the main group's leader carries out moves.
 *
 * It needs a loop, a transport and the main group's node, but no server, so the simulator runs it
 * too. Everything is for the loop's thread. A callback never runs inside the requesting call.
 */
#ifndef SDB_SERVICES_CLUSTER_SHARD_SHARD_HOST_H
#define SDB_SERVICES_CLUSTER_SHARD_SHARD_HOST_H

#include "services/cluster/shard/shard_catalog.h"

struct shard_host;
struct shard_scan;

struct shard_host_options {
    struct raft_node *main_node; /* replicas use its options, such as its timers */
    struct peer_transport *transport;
    uint64_t cache_bytes; /* of each replica */
    /* It may be called on a worker. */
    void (*log)(void *context, enum node_log_level level, uint32_t group, const char *message);
    /* A running replica has failed, as after a failed sync. The process should exit. */
    void (*failed)(void *context, sdb_status status, const char *message);
    void *context;
};

/* Counters since the start, except for the first three. */
struct shard_stats {
    uint64_t replicas, leaders, stalled_replicas;
    uint64_t single_commits, cross_commits, retries, recoveries, moves, moved_rows, moved_bytes;
};

/* Reads the catalog. Call it before the loop runs the main node. Fails with SDB_NOMEM. */
sdb_status sdb__shard_host_open(const struct shard_host_options *options,
                                struct shard_host **out_host);
/* Hands over the groups that this node leads, and then calls `done`. */
void sdb__shard_host_drain(struct shard_host *host, void (*done)(void *context));
/* Before sdb__node_stop of the main node. Requests in progress fail inside this call. */
void sdb__shard_host_stop(struct shard_host *host);
/* After sdb__node_stop of the main node and sdb__loop_free. Both accept NULL. */
void sdb__shard_host_free(struct shard_host *host);

/*
 * This node's latest catalog; after a read barrier, it is as current as the main database. Do not
 * change it. It is valid until the next call in this header.
 */
struct shard_catalog *sdb__shard_host_catalog(struct shard_host *host);
/* Not on the loop. Lets that function return a catalog that has just been committed. */
void sdb__shard_host_reload(void *host);
struct shard_stats sdb__shard_host_stats(const struct shard_host *host);
/* Whether this node is taking over the groups of a backup or of a lost cluster. */
bool sdb__shard_host_is_adopting(const struct shard_host *host);
/* Whether the links that carry its calls have reached no majority for longer than a call waits. */
bool sdb__shard_host_is_cut_off(const struct shard_host *host);

/* ---- Calls to the leader of one group ---- */

typedef void shard_reply_fn(void *context, const struct shard_message *reply);

/*
 * Sends a copy of the request, and looks for the leader until the deadline. After SDB_OK, `done`
 * is called once. The reply has the request's group and type, and its `node` is the leader.
 * SDB_IN_DOUBT in a reply means that the request may have run; after any other failure it has not,
 * unless it is of a type that may be repeated. Fails with SDB_BUSY, SDB_CANCELLED or SDB_NOMEM.
 */
sdb_status sdb__shard_call(struct shard_host *host, struct shard_message request,
                           uint64_t deadline_ns, shard_reply_fn *done, void *context);

/* ---- Transactions ---- */

/*
 * SDB_OK: `results` has one item for each operation, valid during the call. SDB_CONSTRAINT: the
 * condition of operation `failed` is false. SDB_EXISTS, SDB_DENIED: the receipt exists, with the
 * same or another fingerprint. Only after SDB_IN_DOUBT may a failed transaction have committed.
 */
typedef void shard_txn_fn(void *context, sdb_status status, const struct shard_op *results,
                          size_t failed);

/*
 * Runs a copy of the operations atomically and in order. Transactions are strictly serializable. A
 * SHARD_PUT_RECEIPT may only be the first operation. After SDB_OK, `done` is called once.
 */
sdb_status sdb__shard_transact(struct shard_host *host, const struct shard_op *ops, size_t count,
                               shard_txn_fn *done, void *context);

/* ---- Scans ---- */

struct shard_scan_options {
    uint32_t keyspace;
    sdb_slice lower, upper; /* copied; an empty `upper` means no bound */
    unsigned flags;         /* SHARD_REVERSE, SHARD_KEYS_ONLY; or SHARD_COUNT_ONLY */
    uint64_t limit;         /* at least 1; a count ignores it */
    /*
     * Gets `count` entries, perhaps 0, as encoded operations in key order; for a count, only their
     * number. The status is SDB_OK, SDB_END with the last page, or an error.
     */
    void (*page)(void *context, sdb_status status, sdb_slice entries, uint64_t count);
    void *context;
};

sdb_status sdb__shard_scan_new(struct shard_host *host, const struct shard_scan_options *options,
                               struct shard_scan **out_scan);
/* After SDB_OK, `page` is called once. Until then the scan may not be used or freed. */
sdb_status sdb__shard_scan_next(struct shard_scan *scan);
void sdb__shard_scan_free(struct shard_scan *scan); /* NULL is allowed */

#endif
