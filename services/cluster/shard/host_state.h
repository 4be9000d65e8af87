/* SPDX-License-Identifier: Apache-2.0 */
/* host_state.h: the state of a shard host and its replicas, and what their files share. */
#ifndef SDB_SERVICES_CLUSTER_SHARD_HOST_STATE_H
#define SDB_SERVICES_CLUSTER_SHARD_HOST_STATE_H

#include <inttypes.h>
#include <stdatomic.h>

#include "engine/base/status.h"
#include "index/kv/core/expiry_clock.h"
#include "services/cluster/node/node_worker.h"
#include "services/cluster/shard/group_files.h"
#include "services/cluster/shard/group_store.h"
#include "services/cluster/shard/shard_host.h"

enum { CALL_BUCKETS = 256 };

/* The batch in flight. The group's apply worker owns it until `wait` is done. */
struct group_batch {
    struct node_wait wait;
    struct shard_catalog *catalog;    /* a share of the host's; NULL while there is no batch */
    struct list_link pending, members; /* requests that it may still run; those that it has run */
    uint64_t now_ns, clock_ms, term, cluster_id, applied_index; /* as of its start */
    bool is_settled;
    bool has_waiters, is_full;
    uint64_t inherited_term, inherited_sequence; /* kept for the next batch */
    struct deadline_range deadlines;             /* that it has stored */
};

/* What the leader reads in each tick. The read worker owns it while `job` is active. */
struct group_survey {
    struct node_job job;
    uint64_t term;
    bool sweeps;
    struct group_state_row state;
    struct text_writer unfinished; /* the ids and groups of the transactions to recover */
};

/* This node's member of one group. */
struct group_replica {
    struct shard_host *host;
    uint32_t group;
    sdb_db *db;
    struct raft_node *node;
    bool is_stopped;  /* the file worker opens its node, or is to close it */
    bool is_closed;   /* its node has stopped entirely, and can be freed */
    bool is_obsolete; /* its files are to be deleted */

    struct list_link queue;            /* requests that are not in the batch */
    size_t queued_count, queued_bytes; /* including the batch */
    bool has_work, has_waiters;
    bool is_in_doubt; /* a commit has timed out, and may still be pending */
    struct net_task batch_task;
    struct group_batch batch;
    struct expiry_hold hold; /* at the oldest arrival of a request that may renew a key */

    struct group_survey survey;
    struct node_wait change_wait; /* a removal or a transfer */
    bool is_changing, has_handed_over;
    uint64_t sweep_ns, swept_sequence, collected_epoch;
    uint64_t yield_ns; /* the earliest time at which it hands over again because it is cut off */
};

/* What a host knows of a group, with or without a replica. */
struct group_slot {
    struct group_replica *replica;
    uint64_t open_ns; /* no attempt to open one before this time */
    bool has_no_files;
    uint64_t leader; /* the node that last answered as its leader, or 0 */

    /* For the controller: the last SHARD_STATUS, which holds for one epoch. */
    bool is_polled, is_settled;
    uint64_t polled_epoch, raft_id;
};

enum move_step { MOVE_ASK_CURSOR, MOVE_COPY, MOVE_ASK_OWNER, MOVE_CLEAN_OTHER, MOVE_CLEAN_OWNER };

struct shard_controller {
    bool is_calling;
    struct node_wait commit;
    struct shard_catalog *edited; /* NULL unless the main node is committing it, and owns it */
    uint64_t edited_epoch;        /* the one that it replaces */
    struct adoption *adoption; /* from its start until its catalog has been committed, or NULL */
    uint32_t keyspace, shard; /* the ids of the shard that it works on, or last worked on */
    bool has_failed;          /* another shard gets the next turn */
    uint64_t move, epoch;     /* of the last request */
    enum move_step step;
    struct row_key cursor, next_cursor; /* during a clean, the second is the owner's position */
    unsigned page_flags, log_pages;
    uint64_t warn_ns; /* no warning before this time */
};

/* What another node has last said of its links. */
struct link_report {
    uint64_t node, received_ns;
    size_t count;
    uint64_t heard[NODE_MAX_MEMBERS];
    uint64_t relay, relayed_ns; /* of its last request that did not come directly */
};

struct shard_links {
    struct link_report reports[NODE_MAX_MEMBERS];
    uint64_t suitable_ns; /* when no other node was last better placed to lead the main group */
    uint64_t majority_ns; /* when it last had links to a majority of the voters */
    uint64_t padded_ns;
    bool sends_reports, is_handing_over;
    struct node_wait handover;
};

/* Opens, closes or deletes the files of one group at a time. */
struct file_work {
    struct node_job job;
    struct group_files files;
    sdb_db *db; /* to be closed, or that was opened */
    bool may_create, must_delete;
    struct raft_node *node;        /* to be freed before `db` is closed */
    struct group_replica *replica; /* whose node is opened with `options`, or closed */
    struct node_options options;
    struct net_address seeds[NODE_MAX_SEEDS];
};

/* Passes catalogs from the threads that load them to the loop. */
struct catalog_loader {
    pthread_mutex_t lock; /* held during a load, and never by the loop */
    uint64_t epoch;       /* of the last catalog that was loaded */
    _Atomic(struct shard_catalog *) loaded; /* that the loop has not taken yet, or NULL */
    _Atomic sdb_status status;              /* of the last load */
    struct node_job retry;
};

struct shard_host {
    struct shard_host_options options;
    const struct node_options *main; /* of the main node */
    const sdb_allocator *allocator;
    struct net_loop *loop;
    uint64_t id;
    bool is_stopped, is_draining;
    void (*drained)(void *context);
    struct net_timer tick;
    size_t tick_count;

    struct shard_catalog *catalog;
    struct catalog_loader loader;
    struct node_wait barrier;
    bool is_catching_up;
    bool is_current; /* the catalog is at least as new as at any time before the start */

    struct list_link calls[CALL_BUCKETS];
    size_t call_count, recovery_count;
    uint64_t last_call, last_txn_time;
    uint64_t clock_ms; /* no earlier than any commit that this node has heard of */
    struct node_worker read_worker, file_worker;
    struct file_work file_work;
    struct shard_stats stats;
    struct shard_controller controller;
    struct shard_links links;
    struct group_slot slots[SDB_SHARD_MAX_GROUPS + 1];
};

static inline uint64_t host_now_ns(const struct shard_host *host)
{
    return sdb__loop_now_ns(host->loop);
}

static inline uint64_t host_election_ns(const struct shard_host *host)
{
    return host->main->election_timeout_ms * NET_MS;
}

static inline uint64_t host_deadline_ns(const struct shard_host *host)
{
    return host_now_ns(host) + host->main->request_timeout_ms * NET_MS;
}

static inline struct group_files host_files(const struct shard_host *host, uint32_t group)
{
    return (struct group_files){host->main->db, host->catalog->id, group};
}

/* The running replica of a group, or NULL. */
static inline struct group_replica *host_replica(const struct shard_host *host, uint32_t group)
{
    struct group_replica *replica = host->slots[group].replica;

    return replica && !replica->is_stopped ? replica : NULL;
}

/* False for what is left of a founding that the catalog has not recorded, and never will. */
static inline bool replica_is_recognized(const struct group_replica *replica)
{
    const struct shard_group *group = &replica->host->catalog->groups[replica->group];

    return group->raft_id ? sdb__node_status(replica->node)->cluster_id == group->raft_id
                          : group->nodes[0] == replica->host->id;
}

/* shard_host.c */
/* Makes the main database current soon, because another node has a later catalog. */
void sdb__shard_catch_up(struct shard_host *host);
/* Starts the workers' threads, which a cluster without shards lacks. Fails with SDB_NOMEM. */
sdb_status sdb__shard_start_threads(struct shard_host *host);
/* Moves the hybrid clock to the wall clock, or to a later `time_ms`, and returns it. */
uint64_t sdb__shard_advance_clock(struct shard_host *host, uint64_t time_ms);
/* Logs sdb_errmsg() after `what`. */
void sdb__shard_warn(struct shard_host *host, uint32_t group, const char *what);

/* shard_calls.c */
void sdb__shard_calls_open(struct shard_host *host);
void sdb__shard_calls_stop(struct shard_host *host);
/* Takes a request or a reply that has been decoded from `bytes`. */
void sdb__shard_deliver(struct shard_host *host, const struct peer_node *from,
                        const struct shard_message *message, sdb_slice bytes);
/* The connection has failed that carries calls to this node, or with `is_relay`, through it. */
void sdb__shard_calls_lost(struct shard_host *host, uint64_t node, bool is_relay,
                           enum peer_loss loss, const char *reason);
/* Calls `done` after a pause that grows with the time since `since_ns`. Fails like a call. */
sdb_status sdb__shard_back_off(struct shard_host *host, uint64_t since_ns, shard_reply_fn *done,
                               void *context);
/* Encodes the reply to a call, with this node's epoch. */
void sdb__shard_write_reply(struct shard_host *host, uint64_t call, struct shard_message reply,
                            struct text_writer *out);
void sdb__shard_send_reply(struct shard_host *host, const struct peer_node *to, sdb_slice reply);
/* Replies with a status and sdb_errmsg(), and names the leader if it is known. */
void sdb__shard_refuse(struct shard_host *host, const struct peer_node *to,
                       const struct shard_message *request, sdb_status status);

/* shard_relay.c */
void sdb__shard_relay_open(struct shard_host *host);
void sdb__shard_relay_tick(struct shard_host *host);
/* Whether the direct link to this node is known not to work, or not for large packets. */
bool sdb__shard_lacks_link(struct shard_host *host, uint64_t node);
/* These return the node through which to reach `node`, or 0 to send directly. */
uint64_t sdb__shard_find_relay(struct shard_host *host, uint64_t node);
uint64_t sdb__shard_find_reply_relay(struct shard_host *host, uint64_t node);
/* Fails like sdb__peer_send. */
sdb_status sdb__shard_relay(struct shard_host *host, uint64_t relay, uint64_t to, sdb_slice bytes);

/* group_network.c */
void sdb__group_channels_open(struct shard_host *host);
void sdb__group_channels_close(struct shard_host *host);
/* node_options.send. */
sdb_status sdb__group_send(void *replica, enum peer_channel channel, const struct peer_node *to,
                           const struct peer_part parts[2]);

/* group_replica.c */
/* Opens, stops or deletes the group's replica as the catalog says. */
void sdb__group_supervise(struct shard_host *host, uint32_t number);
/* It does not wait. The supervisor, or else sdb__node_stop, finishes the stop. */
void sdb__group_replica_stop(struct group_replica *replica);
void sdb__group_replica_free(struct group_replica *replica);

/* host_catalog.c */
/* Takes over a committed catalog, and makes it host->catalog unless that is as new. */
void sdb__shard_take_catalog(struct shard_host *host, struct shard_catalog *catalog);
/* Updates host->catalog. Fails if the applied one cannot be read, or the host has stopped. */
sdb_status sdb__shard_check_catalog(struct shard_host *host);
/* Repeats a load that has failed. */
void sdb__shard_retry_catalog(struct shard_host *host);

/* group_batch.c */
void sdb__group_batch_init(struct group_replica *replica);
/* Queues a request that has been decoded from `bytes`. After a failure, the caller replies. */
sdb_status sdb__group_submit(struct group_replica *replica, const struct peer_node *from,
                             const struct shard_message *message, sdb_slice bytes);
/* Runs the queue at the end of this turn or of the current batch; a follower refuses it. */
void sdb__group_wake(struct group_replica *replica);
sdb_status sdb__group_rows(const struct group_replica *replica, sdb_keyspace **out_rows);

/* group_export.c: answers SHARD_COPY or SHARD_LOG. The reply borrows from `ops` or sdb_errmsg(). */
struct shard_message sdb__group_export(struct raft_node *node, const struct shard_message *request,
                                       struct text_writer *ops);

/* group_leader.c */
/* The node of the leader that this replica knows, or 0. */
uint64_t sdb__group_leader_node(const struct group_replica *replica);
bool sdb__group_is_settled(const struct group_replica *replica);
void sdb__group_leader_tick(struct group_replica *replica);

/* shard_commit.c */

/* How one attempt of a transaction gets its operations, and reports back. */
struct commit_client {
    sdb_slice (*ops_of)(void *context, uint32_t group);
    shard_reply_fn *replied; /* for each SHARD_PREPARE and SHARD_DECIDE */
    void (*ended)(void *context); /* it has committed, unless one of the replies was a failure */
    void *context;
    uint64_t deadline_ns;
    bool is_ordered; /* prepare one group at a time, and wait for locks */
};

/* Starts a two-phase commit of at least 2 groups. After SDB_OK, `ended` follows. */
sdb_status sdb__shard_commit_start(struct shard_host *host, sdb_slice groups,
                                   const struct commit_client *client);
/* Tries once to finish a transaction whose coordinator may have failed. */
void sdb__shard_commit_recover(void *host, struct txn_id id, sdb_slice groups);

/* shard_adopt.c */
/*
 * Bootstraps this node's replicas again on the file worker. Returns NULL until that is done, and
 * then the successor of the inherited catalog, borrowed. A failure goes to options.failed.
 */
struct shard_catalog *sdb__shard_adopt(struct shard_host *host);
/* Frees the adoption, unless it is running. */
void sdb__shard_adoption_free(struct shard_host *host);

/* shard_controller.c */
void sdb__shard_controller_tick(struct shard_host *host);

#endif
