/* SPDX-License-Identifier: Apache-2.0 */
/* replica_follow.h: the state of an sdb_replica, shared by its thread and its public functions. */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_FOLLOW_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_FOLLOW_H

#include <pthread.h>
#include <sdb/client.h>
#include <stdatomic.h>

#include "services/replication/replica/replica_store.h"
#include "services/replication/replica/replica_wire.h"

enum { REPLICA_ERROR_BYTES = 512 };

/* A call of sdb_replica_promote, which the thread carries out. */
struct promote_request {
    unsigned flags;
    bool is_done;
    sdb_status status;
    char error[REPLICA_ERROR_BYTES];
};

struct sdb_replica {
    sdb_db *db;
    sdb_replication *replication;
    sdb_replica_options options; /* its strings are in `strings` */
    struct arena strings;
    const char *url;
    pthread_t thread;
    _Atomic bool is_closing;
    _Atomic bool is_wanted; /* a caller waits, so the thread must not wait for commits */

    /* The thread's own. */
    sdb_client *client;
    uint64_t deadline_ns; /* of the running request */
    bool is_idle_request; /* which may be given up at any time */
    bool may_replace, is_synced, has_saved_copy;
    bool has_checked_version; /* of the primary, since `client` was created */
    bool is_primary_too_old;  /* as of the last check */
    uint64_t part;         /* see struct pull */
    uint64_t primary_term; /* the highest that it has seen */
    uint64_t goal_sequence, goal_ns; /* the primary had this commit at that time */
    struct promotion promotion;

    pthread_mutex_t lock;
    pthread_cond_t changed;
    sdb_replica_status status; /* without the figures that depend on the time */
    sdb_status failure;        /* that status.error describes */
    uint64_t primary_sequence;
    uint64_t contact_ns; /* of the last reply */
    uint64_t fresh_ns;   /* it has all commits from before this time */
    struct promote_request *promote;
};

/* Creates the client, unless there is one. It resolves the host's name. */
sdb_status sdb__replica_connect(sdb_replica *replica);
/* The body of the thread. */
void *sdb__replica_run(void *replica);

#endif
