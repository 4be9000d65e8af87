/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.h: makes a database a member of a Raft group.
 *
 *     sdb__node_open(&options, &node);      reads PATH-raft, or gives the member a new id
 *     sdb__peer_open(loop, ..., &peers);    with the ids of sdb__node_status
 *     sdb__node_start(node, peers, ...);    bootstraps, joins or resumes
 *     sdb__node_stop(node);  sdb__peer_close(peers);  sdb__loop_free(loop);  sdb__node_free(node);
 *
 * From sdb__node_open on, every commit of the database goes through the group. On the leader it is
 * visible and returns once a quorum has it on disk. On any other member it fails with SDB_READONLY.
 *
 * A write ends within about `request_timeout_ms`. SDB_IN_DOUBT means that its outcome is unknown:
 * it may still commit. After every other failure it is not committed and never will be;
 * sdb/replication.h lists them. requests.h makes a retry safe.
 *
 * Functions and callbacks are for the loop's thread, unless they say otherwise. Callbacks never run
 * inside the call that asked for them. A blocking commit (sdb_txn_commit, creating a keyspace)
 * needs the loop to turn, so on the loop's thread it fails with SDB_INVALID: use sdb__node_commit.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_H

#include <sdb/kv.h>
#include <sdb/raft.h>

#include "engine/base/list.h"
#include "services/cluster/peer/peer.h"

enum {
    NODE_MAX_MEMBERS = 32,       /* voters and learners */
    NODE_MAX_SEEDS = 8,          /* addresses to join through */
    NODE_CLIENT_ADDRESS_MAX = 256, /* with its NUL */
    NODE_ERROR_MAX = 384,
    NODE_MAX_PROBLEM = 15,
    NODE_MAX_TXN_BYTES = 1024 * 1024 * 1024 /* of one transaction's log record */
};

/* A format for a member's id and the address at which it runs. */
#define NODE_COPY_MESSAGE                                                                          \
    "member %016" PRIx64 " is running at %s, so these files are a copy. To add a node from a "     \
    "copy, delete its -raft folder and start it with --join"

struct raft_node;
struct request_table; /* requests.h */

enum node_log_level { NODE_LOG_ERROR, NODE_LOG_WARN, NODE_LOG_INFO };

/* Zero in a field means its default. Pointers are borrowed until sdb__node_free. */
struct node_options {
    sdb_db *db;
    struct net_loop *loop;
    const sdb_allocator *allocator;
    uint32_t group; /* in every message; messages of other groups are dropped */

    /*
     * How a database that is not yet a member becomes one. A member ignores these fields, so it
     * restarts with or without them.
     *
     * `bootstrap` creates a cluster of one, which keeps the database's data. `join` lists the peer
     * addresses of some members. The node is added as a learner, receives a snapshot, and becomes a
     * voter when it has caught up, unless `is_learner` is set. Its database must be empty, or a
     * copy of the same cluster's.
     */
    bool bootstrap;
    const struct net_address *join;
    size_t join_count;
    bool is_learner;
    /*
     * Recovery from the permanent loss of a majority: this member becomes the only one of a cluster
     * with a new id, and commits every entry in its log. The other members are refused from then
     * on. Writes that this member had not received are lost.
     */
    bool force_new_cluster;

    uint32_t heartbeat_ms;        /* default 100 */
    uint32_t election_timeout_ms; /* default 1000; at least 4 heartbeats */
    uint32_t request_timeout_ms;  /* of writes, reads and changes; default 5 election timeouts */
    uint32_t join_timeout_ms;     /* until a member accepts the join; default 60000 */
    uint64_t retained_log_bytes;  /* kept for members that lag; default 64 MiB */
    uint32_t segment_bytes;       /* of the log; default 16 MiB, or a quarter of the above */
    uint32_t chunk_bytes;         /* of snapshots and large transactions; default 1 MiB */
    uint64_t max_pending_bytes;   /* proposed but not applied, before SDB_BUSY; default 256 MiB */

    /*
     * For the simulator: the node starts no thread, and its disk work runs in timers of the loop.
     * Each piece takes a random time of up to `disk_delay_ns`.
     */
    bool has_no_threads;
    uint64_t disk_delay_ns;

    /*
     * For a further group on a transport that has another member's id. The node then opens no
     * channel and has no keepalive thread. It sends through this function, and receives through
     * sdb__node_deliver. The second part may be empty.
     */
    sdb_status (*send)(void *context, enum peer_channel channel, const struct peer_node *to,
                       const struct peer_part parts[2]);
    /* With `send`, optional: the database whose members limit this group's formats too. */
    sdb_db *main_db;

    /* Optional: the state, role, leader, `is_writable` or the members have changed. */
    void (*changed)(void *context);
    /* Optional: a line for the operator. */
    void (*log)(void *context, enum node_log_level level, const char *message);
    /* Optional: a batch of the log has been written and synced. */
    void (*synced)(void *context, uint64_t duration_ns);
    /* Optional, for checking invariants: the entry is committed, and is about to be applied. */
    void (*committed)(void *context, uint64_t index, uint64_t term, sdb_slice data);
    /* Optional: a code up to NODE_MAX_PROBLEM for the other members, or 0 if all is well. */
    unsigned (*problem)(void *context);
    void *context;
};

/* Whether the database has been opened as a member before. Any thread. */
bool sdb__node_exists(sdb_db *db);

/*
 * Any thread, on which it may call `log`. No transaction may be open. Fails with SDB_INVALID if
 * the options do not fit the database, as when it is no member and neither bootstraps nor joins,
 * or was removed; or with SDB_CORRUPT, SDB_IO, SDB_FULL or SDB_NOMEM.
 */
sdb_status sdb__node_open(const struct node_options *options, struct raft_node **out_node);

/*
 * Opens the JOIN, RAFT, RAFT_LOG, SNAPSHOT and KEEPALIVE channels. The transport's advertised
 * address and `client_address`, which is copied and opaque, are replicated if they have changed.
 */
sdb_status sdb__node_start(struct raft_node *node, struct peer_transport *transport,
                           const char *client_address);

/*
 * Closes the channels, stops the threads, and fails all waits and blocked commits; their callbacks
 * run inside this call. Commits fail from then on. Call it before the transport is closed.
 */
void sdb__node_stop(struct raft_node *node);
/* Any thread, after sdb__node_stop, once the loop has turned again or is freed. NULL is allowed. */
void sdb__node_free(struct raft_node *node);

/* Says whether the calling thread turns the loop. Pass false before another one takes it over. */
void sdb__node_set_loop_thread(struct raft_node *node, bool is_loop);

/* For a node with options.send */

/*
 * These stop it without blocking the loop. The first ends its part in the group, and accepts NULL.
 * The second, on any thread, waits for its workers and the disk. sdb__node_stop then only calls
 * back the commits that were pending.
 */
void sdb__node_begin_stop(struct raft_node *node);
void sdb__node_close(struct raft_node *node);

/* `is_join`: it was sent on PEER_CHANNEL_JOIN. `to` is the id that it was sent to, or 0. */
void sdb__node_deliver(struct raft_node *node, bool is_join, const struct peer_node *from,
                       uint64_t to, sdb_slice message);
/* A connection that carries its Raft messages to this address has failed. */
void sdb__node_report_loss(struct raft_node *node, const struct net_address *address,
                           enum peer_loss loss);
/* Replaces options.join with 1 to NODE_MAX_SEEDS addresses. With 0 it does nothing. */
void sdb__node_set_seeds(struct raft_node *node, const struct net_address *seeds, size_t count);

/* Status */

enum node_state {
    NODE_JOINING, /* it does not have the cluster's data yet */
    NODE_RUNNING,
    NODE_REMOVED, /* this and the following states are final; `error` describes them */
    NODE_FAILED,  /* a refused join, a failed sync, a full disk, a commit that cannot be applied */
    NODE_STOPPED
};

enum node_role { NODE_FOLLOWER, NODE_CANDIDATE, NODE_LEADER, NODE_LEARNER };

/* Why a running member is not known to be current. It has lasted for `request_timeout_ms`. */
enum node_fault {
    NODE_HEALTHY,
    NODE_NO_QUORUM,     /* no leader has reported that it hears this member */
    NODE_CANNOT_COMMIT, /* there is a leader, but its entries do not reach a majority */
    NODE_LAGGING        /* committed entries are not applied here */
};

/* A sentence for the operator. */
const char *sdb__node_fault_text(enum node_fault fault);

struct node_member {
    struct peer_node peer;
    char client_address[NODE_CLIENT_ADDRESS_MAX];
    bool is_voter;
    bool is_too_old; /* it runs a release that this node refuses */
    bool is_permanent_learner;
    /* The last level that it and its replicas have confirmed (index/kv/core/format_level.h). */
    unsigned format_level;
    unsigned problem;    /* another member's last options.problem; 0 if that is stale */
    uint64_t problem_ns; /* when it was heard */
    /* The rest is as the leader sees it. Other members receive it with the leader's heartbeats. */
    uint64_t match_index;  /* the last entry that it has on disk */
    uint64_t lag;          /* committed entries that it lacks */
    uint64_t silence_ms;   /* since its last message; UINT64_MAX if there was none */
    bool is_reachable;     /* heard from within an election timeout */
    bool is_receiving_snapshot;
};

struct node_status {
    enum node_state state;
    enum node_role role;
    uint64_t id;
    uint64_t cluster_id;        /* 0 until the join is accepted */
    struct net_address address; /* the last known peer address of this member; port 0: none */
    uint64_t leader;            /* 0 if none is known */
    bool is_writable; /* it leads, has applied all earlier terms, and is not handing over */
    uint64_t term, first_index, last_index, commit_index, applied_index, log_bytes;
    enum node_fault fault; /* as of the last heartbeat interval */
    bool has_resigned;     /* lately, because it could not commit */
    uint64_t report_age_ms; /* of the members' progress; 0 on the leader, UINT64_MAX without any */
    /* Counters since sdb__node_open. */
    uint64_t commit_stalls; /* times that it has stepped down because it could not commit */
    uint64_t leader_changes, proposals, log_syncs, read_rounds, snapshots_sent, snapshots_received;
    sdb_status failure; /* SDB_OK while it is joining or running */
    char error[NODE_ERROR_MAX];
};

/* It is cheap, and valid until the loop's next callback. It also works before the start. */
const struct node_status *sdb__node_status(struct raft_node *node);
/* Returns the members in the order in which they joined, borrowed like the status. */
const struct node_member *sdb__node_members(struct raft_node *node, size_t *out_count);
/* The member with this id, or NULL. Only the fields up to `is_permanent_learner` are current. */
const struct node_member *sdb__node_member(struct raft_node *node, uint64_t id);
/* The member with this peer address, or NULL. */
const struct peer_node *sdb__node_member_at(const struct raft_node *node,
                                            const struct net_address *address);
/* The options, with their defaults filled in. */
const struct node_options *sdb__node_options(const struct raft_node *node);
/* "follower", "candidate", "leader" or "learner". */
const char *sdb__node_role_name(enum node_role role);

/*
 * True while a large commit or a snapshot is being applied. A call into the database may then block
 * for long.
 */
bool sdb__node_is_applying_large(const struct raft_node *node);

/*
 * Has the apply worker call `applied` after it has applied entries or installed a snapshot, and
 * before a read barrier passes them. It may read the database. Set it before that worker has a job.
 */
void sdb__node_observe_applies(struct raft_node *node, void (*applied)(void *context),
                               void *context);
/* The table for idempotent retries. Any thread. */
struct request_table *sdb__node_requests(struct raft_node *node);

/* For the simulator: the protocol core, and a durable entry, borrowed until the next call. */
sdb_raft *sdb__node_raft(struct raft_node *node);
sdb_status sdb__node_read_entry(struct raft_node *node, uint64_t index, sdb_raft_entry *out_entry);

enum { NODE_FINAL_REFUSALS = 3 }; /* connections that a seed must refuse before that is believed */

/* Operations that wait */

/* The caller owns the memory, sets the first two fields, and keeps it until `done` is called. */
struct node_wait {
    /* Called exactly once, in bounded time. After a failure, sdb_errmsg() has the reason. */
    void (*done)(void *context, sdb_status status);
    void *context;
    struct list_link link; /* private from here on */
    uint64_t deadline_ns, index, id;
    unsigned kind;
    sdb_status status;
    char *error;
    struct raft_node *node;
    union {
        sdb_status (*run)(void *context, sdb_txn *txn);
        sdb_status (*may_remove)(void *context);
    };
};

/*
 * Calls `run` with wait->context and a write transaction on the apply worker, and commits that. It
 * must add no commit hook. `done` gets the outcome, a failure of `run`, or SDB_END if nothing was
 * changed. `run` is not called if the worker is late, or the leader has changed since this call.
 */
void sdb__node_commit(struct raft_node *node, sdb_status (*run)(void *context, sdb_txn *txn),
                      struct node_wait *wait);

/*
 * A linearizable read barrier, on any member. After SDB_OK the database holds every write that was
 * acknowledged before this call. All barriers that gather during one round of messages share the
 * next one. It waits through an election, and fails with SDB_TIMEOUT if there is no quorum.
 */
void sdb__node_read_barrier(struct raft_node *node, struct node_wait *wait);
/*
 * The same, except that a leader does not wait for a running apply, unless that has already taken
 * longer than a barrier may. It is for readiness checks, and does not make a read linearizable.
 */
void sdb__node_check_quorum(struct raft_node *node, struct node_wait *wait);

/*
 * Removes a member, which may be the leader itself. Only for the leader; others fail with
 * SDB_READONLY. Fails with SDB_NOTFOUND, with SDB_INVALID for the last voter or if the remaining
 * voters that are reachable would be no quorum, or with SDB_IN_DOUBT or SDB_TIMEOUT.
 */
void sdb__node_remove_member(struct raft_node *node, uint64_t id, struct node_wait *wait);
/*
 * The same, unless `may_remove` fails. It is called with wait->context after all earlier changes of
 * the membership have ended, and just before this one is proposed.
 */
void sdb__node_remove_member_if(struct raft_node *node, uint64_t id,
                                sdb_status (*may_remove)(void *context), struct node_wait *wait);

/*
 * Hands the leadership to a voter, or with id 0 to the most current one, and waits until it leads.
 * Only for the leader; others fail with SDB_READONLY. Fails with SDB_NOTFOUND, SDB_INVALID (a
 * learner, or no other reachable voter) or SDB_TIMEOUT. Call it with id 0 before a graceful
 * shutdown, and ignore its result.
 */
void sdb__node_transfer(struct raft_node *node, uint64_t id, struct node_wait *wait);

#endif
