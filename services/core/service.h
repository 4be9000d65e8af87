/* SPDX-License-Identifier: Apache-2.0 */
/*
 * service.h: the interface of a service, and the server state that all services share.
 *
 * The event loop runs one callback at a time, on any of its threads. Each function in this folder
 * is for such callbacks, unless it says otherwise. They do not use the database: reads go to the
 * readers (reads.h), writes to the writer (write_batch.h), and long work to the workers (jobs.h).
 */
#ifndef SDB_SERVICES_CORE_SERVICE_H
#define SDB_SERVICES_CORE_SERVICE_H

#include <sdb/server.h>
#include <stdbool.h>

#include "engine/base/mem.h"
#include "engine/net/loop.h"

struct external_data;  /* services/cluster/backup/backup_extension.h */
struct versioned_data; /* the same */
struct isolated_parser; /* parser_process.h */
struct raft_node;      /* services/cluster/node/node.h */
struct fanout;         /* services/cluster/peer/fanout.h */
struct peer_transport; /* services/cluster/peer/peer.h */
struct request_table;  /* services/cluster/node/requests.h */
struct route;          /* api.h */
struct setting;        /* settings.h */
struct sharding_hooks; /* sharded.h */
struct text_writer;    /* text_writer.h */
struct server_parts;   /* private to services/core */

/* Services read these fields and never change them. */
struct sdb_server {
    sdb_db *db;
    struct net_loop *loop;
    const sdb_allocator *allocator;
    struct net_tls *tls;    /* for listeners; NULL without TLS */
    bool requires_auth;     /* if false, every client is an admin */
    bool syncs_commits;     /* a reply to a write must wait for sdb__durable_wait */
    bool is_draining;       /* shutdown has begun */
    size_t max_connections; /* for each listener */
    /* Set in `start` by the service that opens it, and valid until `stop`; NULL when alone. */
    struct peer_transport *peers;
    struct raft_node *node;         /* the same, for the member of a cluster */
    struct fanout *fanout;          /* the same, for publishing to the other nodes */
    struct request_table *requests; /* the stored replies of Idempotency-Key */
    const struct sharding_hooks *sharding; /* NULL outside a cluster */
    struct server_parts *parts;
};

/*
 * A service is a constant of this type, listed in services/server/service_list.c. Every field but
 * `name` may be NULL. The callbacks after `start` are made only if it succeeded.
 */
struct service {
    const char *name;
    const struct setting *settings; /* ends with a NULL name */
    const struct route *routes;     /* ends with a NULL method */
    /* Its routes write only through sdb__api_attempt, which checks the headers of fence.h. */
    bool accepts_fences;
    /* These apply whenever it is built, even if it is not enabled or no server is open. */
    const struct isolated_parser *parser;   /* for sdb-parser to serve */
    const struct external_data *external;   /* for a cluster's backup; at most one service has it */
    const struct versioned_data *versioned; /* the same */

    /* If it returns false, the service is not started and has no routes. */
    bool (*is_enabled)(const sdb_server *server);
    /* Called before the loop runs. After a failure, the service must leave nothing behind. */
    sdb_status (*start)(sdb_server *server, void **out_state);
    /* The last step of sdb_server_open, which fails with it. It may run turns of the loop. */
    sdb_status (*listening)(void *state);
    /* Writes gauges and other computed values, with sdb__metric_write. */
    void (*metrics)(void *state, struct text_writer *out);
    /* The same for values from the database. It runs on a reader, perhaps on several at once. */
    void (*stored_metrics)(void *state, struct text_writer *out);
    /* A token was revoked or has expired: connections that presented it must lose their access. */
    void (*revoked)(void *state, uint64_t token_id);
    /*
     * This server has become the leader, or has ceased to be (leadership.h). The calls alternate,
     * starting with true. A server that runs alone gets that one in the first turn of the loop.
     */
    void (*leadership)(void *state, bool is_leader);
    /* The data has become stale (sdb__server_staleness): clients that wait must be told. */
    void (*stale)(void *state);

    /* Shutdown, step 1: stop listening and close idle connections. See sdb__server_hold. */
    void (*drain)(void *state);
    /*
     * Step 2: abort the remaining connections, stop timers and threads. The callbacks of jobs,
     * durability waits and closed streams still follow. It may be called without `drain`.
     */
    void (*stop)(void *state);
    /* Step 3: the loop and the workers are gone, and no callback is left. */
    void (*free)(void *state);
};

/* The services of this build. Ends with NULL. */
extern const struct service *const sdb__services[];

/* Graceful shutdown waits, up to its timeout, until each hold is released and each job is done. */
void sdb__server_hold(sdb_server *server);
void sdb__server_release(sdb_server *server);
/* Shuts the server down. sdb_server_open or sdb_server_run then fails with this error. */
void sdb__server_fail(sdb_server *server, sdb_status status, const char *message);

/*
 * Parses the address in a setting. Fails with SDB_INVALID if it is malformed, or if it is not a
 * loopback address and authentication is off. Every listener gets its address here.
 */
sdb_status sdb__server_listen_address(sdb_server *server, const char *setting,
                                      struct net_address *out_address);
/* Logs a bound address, and records it for sdb_server_address. `protocol` must be static. */
void sdb__server_listening(sdb_server *server, const char *protocol,
                           const struct net_address *address);
/* The same without the log, for a protocol that has no TLS or tokens. Returns the address. */
const char *sdb__server_record_address(sdb_server *server, const char *protocol,
                                       const struct net_address *address);

/*
 * Any thread. False for the keyspaces that clients may not use as plain keys: "sql/..." holds
 * tables, and "sdb/..." holds the tokens and the private state of services.
 */
bool sdb__keyspace_is_public(const char *name);
/* Any thread. Fails with SDB_INVALID for a sharded keyspace, whose data is not in `server->db`. */
sdb_status sdb__keyspace_check_local(const sdb_server *server, const char *name);

#endif
