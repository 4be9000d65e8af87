/* SPDX-License-Identifier: Apache-2.0 */
/* leaderless.h: the service for leaderless keyspaces. See engine/cluster/quorum/README.md. */
#ifndef SDB_SERVICES_REPLICATION_LEADERLESS_LEADERLESS_H
#define SDB_SERVICES_REPLICATION_LEADERLESS_LEADERLESS_H

#include <sdb/quorum.h>

#include "services/core/api.h"
#include "services/core/settings.h"
#include "services/cluster/peer/peer.h"

extern const struct service sdb__service_leaderless;

/* The rest is private to services/replication/leaderless. */

#define LEADERLESS_STORAGE_PREFIX "sdb/leaderless/"

enum { LEADERLESS_KEYSPACES_MAX = 64, LEADERLESS_NAME_MAX = 64 };

struct leaderless_keyspace {
    struct leaderless *owner;
    const char *name;
    sdb_quorum *quorum;     /* belongs to the thread of leaderless_steps.c */
    sdb_quorum_stats stats; /* after its last step */
    sdb_keyspace *storage;
    struct net_timer timer;
    sdb_conflict_policy policy; /* constant, so workers may read it */
};

struct leaderless {
    sdb_server *server;
    struct arena names;
    const char *member_names[SDB_QUORUM_MEMBERS_MAX];
    struct peer_node members[SDB_QUORUM_MEMBERS_MAX];
    unsigned member_count, self;
    struct leaderless_keyspace keyspaces[LEADERLESS_KEYSPACES_MAX];
    unsigned keyspace_count;
    struct peer_transport *peers; /* NULL once the service has stopped */
    struct net_tls *tls_server, *tls_client;
    struct peer_name hosts[SDB_QUORUM_MEMBERS_MAX];
    struct leaderless_backups *backups;
    struct leaderless_steps *steps;
};

/* leaderless_settings.c */

extern const struct setting sdb__leaderless_settings[];

/* Reads the members, creates the cores, and opens the transport. */
sdb_status sdb__leaderless_configure(struct leaderless *service);
/* Returns NULL if there is no such keyspace. */
struct leaderless_keyspace *sdb__leaderless_find(struct leaderless *service, sdb_slice name);

/* leaderless_steps.c */

/* Runs a tick at once, before the thread has started. */
sdb_status sdb__leaderless_first_step(struct leaderless_keyspace *keyspace);
sdb_status sdb__leaderless_steps_start(struct leaderless *service);
/* Queues an event, whose times it sets, and logs a failure. A request is a struct api_request. */
void sdb__leaderless_step(struct leaderless_keyspace *keyspace, sdb_quorum_event event);
/* Ends the thread. Later events run at once. */
void sdb__leaderless_steps_stop(struct leaderless *service);
void sdb__leaderless_steps_free(struct leaderless *service);

/* leaderless_routes.c */

extern const struct route sdb__leaderless_routes[];

void sdb__leaderless_reply(const sdb_quorum_result *result);
void sdb__leaderless_write_metrics(void *state, struct text_writer *out);

#endif
