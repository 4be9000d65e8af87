/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_state.h: the state of a node, and the functions that its files share.
 *
 * Everything belongs to the loop's thread, except for `shared`, which has a lock, and for the
 * fields that a job is said to own while it is active.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_STATE_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_STATE_H

#include <inttypes.h>
#include <sdb/replication.h>

#include "index/kv/core/format_level.h"
#include "services/cluster/node/node_codec.h"
#include "services/cluster/node/node_export.h"
#include "services/cluster/node/node_keepalive.h"
#include "services/cluster/node/node_spool.h"
#include "services/cluster/node/node_worker.h"
#include "services/cluster/node/raft_log.h"
#include "services/cluster/node/requests.h"

#define NODE_ID "%016" PRIx64

/* Work that no client is waiting for is put off this long, so that it joins later work. */
#define NODE_LAZY_NS (2 * NET_MS)

enum { NODE_MAX_CHUNK_BYTES = 2 * 1024 * 1024 };
/* A larger commit is sent in pieces, or else waits in the spool. */
enum { NODE_CHUNKS_IN_MEMORY = 8 };

/* A step of work for the log or for the database. Its data follows it in a buffer, unaligned. */
struct node_item {
    uint64_t index, term;
    uint32_t size;
    uint32_t kind; /* an sdb_raft_entry_type, or one of the following */
};
enum { ITEM_VOTE = 16 /* `index` is the vote */, ITEM_RESET /* data: metadata */, ITEM_COMPACT };

/* Items, and what is true once they are on disk. */
struct write_batch {
    struct buffer items;
    uint64_t write_id, commit;
};

struct node_storage {
    struct raft_log *log; /* NULL until a join is accepted */
    pthread_mutex_t read_lock; /* the workers hold it to use the reader's side of the log */
    struct node_job job;  /* owns `writing`, and the writer's side of the log */
    struct write_batch gathering, writing;
    uint64_t started_ns;      /* of the job */
    uint64_t stored_commit;   /* the commit index on disk */
    uint64_t required_commit; /* the last committed CONFIG entry, which waits for stored_commit */
    struct node_job sync_job; /* owns `sync_result` */
    sdb_position sync_result;
    uint64_t synced_index; /* the database is durable up to here */
};

/* Consecutive entries that were read from the log for one consumer. */
struct log_window {
    struct raft_node *node;
    uint64_t consumer; /* 0: unused */
    uint64_t used_ns;
    uint64_t core_term;  /* when the job was submitted */
    struct node_job job; /* owns the next three fields */
    uint64_t first, first_term;
    struct buffer items;
    size_t offset;      /* of the item that was returned last */
    sdb_status failure; /* of reading `first` */
    char error[NODE_ERROR_MAX];
};

/* For this member, for the others, and for backups. */
enum { NODE_MAX_WINDOWS = 1 + NODE_MAX_MEMBERS + NODE_MAX_READERS };

struct node_apply {
    struct node_job job; /* owns the next five fields */
    struct buffer applying;
    size_t offset;      /* of its first item that is not applied */
    uint64_t lead_term; /* to lead in after these items, or 0 to follow */
    uint64_t role_term; /* what the database was told last */
    uint64_t position;  /* the index that the database has stored */
    uint64_t started_ns; /* when `applying` was filled */
    struct buffer gathering;
    uint64_t applying_index, gathered_index; /* the last entry that each buffer has had */
    uint64_t leading_term;  /* role_term, as of the last job */
    uint64_t stored_index;  /* position, as of the last job */
    uint64_t partial_bytes; /* of the entries after it */
    uint64_t join_index;    /* the last entry that commits a transaction in pieces */
    uint64_t gathered_ns;   /* when the first item of `gathering` arrived */
    uint64_t grace_until_ns; /* reads that a large apply has delayed may still wait until then */
    uint64_t retry_ns;      /* not 0: an apply was refused, and is repeated at this time */
    void (*observer)(void *context); /* of sdb__node_observe_applies, or NULL */
    void *observer_context;
};

/* How much longer than usual the members and the reads wait during a large apply. */
#define MAX_LARGE_APPLY_NS (60 * NET_SECOND)

/* An entry that waits for the core to accept it. */
struct proposal {
    struct proposal *next;
    size_t size;
    bool is_spooled; /* its bytes are at `offset` in the spool, and not in `data` */
    uint64_t offset;
    uint8_t data[];
};

/* Reads the first proposal from the spool, and releases those before it. */
struct spool_reader {
    const struct proposal *proposal; /* that `bytes` is for, or NULL */
    size_t unreleased;               /* pieces for the next job to release */
    struct node_job job;             /* owns the next fields */
    size_t releases;
    uint64_t offset;
    struct buffer bytes;
};

/* What committing threads and the apply worker hand to the loop. */
struct node_shared {
    pthread_mutex_t lock;
    uint64_t accepted_term; /* commits of another term are refused */
    struct proposal *first, *last;
    _Atomic size_t bytes;
    struct node_spool spool;
    struct list_link commits; /* waits whose transaction the apply worker has yet to run */
    struct list_link outcomes; /* waits that have their status */
};

/* A snapshot on its way to one member. */
struct snapshot_sender {
    struct raft_node *node;
    uint64_t to;         /* 0: unused */
    bool uses_copy;      /* otherwise it waits for one */
    uint64_t sent_ns, heard_ns, advanced_ns;
    uint64_t progress_ns; /* of the last reply that asked for a later chunk, or was busy */
    struct node_job job; /* reads and owns the next fields */
    uint64_t offset;
    struct buffer chunk;
};

/* The copy of the database that the senders share. */
struct snapshot_source {
    struct node_job job; /* replaces and owns the next three fields */
    bool creates;        /* otherwise it only deletes */
    sdb_transfer *transfer;
    sdb_transfer_info info;
    bool is_stale;
    sdb_raft_snapshot description; /* the copy may be newer, but not older */
    struct member_table table;
    uint64_t used_ns, retry_ns;
    struct snapshot_sender senders[NODE_MAX_MEMBERS];
};

struct snapshot_receiver {
    struct node_job job; /* opens, writes or installs, and owns the fields up to `is_forced` */
    bool has_installed; /* since the node was opened */
    sdb_transfer *transfer;
    uint64_t id, bytes, offset;
    struct buffer chunk;
    uint64_t index; /* of the description */
    bool is_forced; /* the position of the database means nothing to this cluster */
    struct peer_node from;
    struct buffer message;     /* the core's, which it gets after the install */
    struct member_table table; /* of the offer */
    struct member_table stepped_table; /* of the last snapshot that the core was given */
};

/* A backup that reads from this member. */
struct export_reader {
    struct raft_node *node;
    uint64_t id; /* 0: unused */
    uint64_t used_ns, held_index;
    struct node_job job; /* replaces and owns the next three fields */
    bool creates;        /* otherwise it only deletes */
    sdb_transfer *transfer;
    sdb_transfer_info info;
    struct node_job read_job; /* reads and owns the next two fields; never active with `job` */
    uint64_t chunk_offset;
    struct buffer chunk;
    sdb_status failure; /* of the last job */
    char error[NODE_ERROR_MAX];
};

struct node_join {
    struct net_address seeds[NODE_MAX_SEEDS];
    size_t seed_count, next_seed;
    uint64_t label; /* the cluster of the database, or 0 */
    uint64_t deadline_ns, announce_ns;
    bool is_redirected; /* since the last tick */
    unsigned refusals;  /* in a row */
    struct node_job job; /* creates the log after an acceptance, from the next two fields */
    uint64_t cluster_id;
    struct member_table table;
    char problem[NODE_ERROR_MAX - 64];
};

/* What this node knows of the format level of another one. Times are 0 for never. */
struct member_level {
    uint64_t id;    /* 0: unused */
    unsigned level; /* the lowest of the member and its replicas */
    char replica[LEVELS_NAME_MAX + 1]; /* that has this level, or "" */
    bool is_first_hand;                /* it was heard from the member since this node started */
    bool is_too_old;                   /* it has stated too low a level, or keeps stating none */
    unsigned unstated_periods;         /* election timeouts with messages, since its statement */
    uint64_t period_ms;                /* when the last of them began */
};

enum { NODE_MAX_LEVELS = NODE_MAX_MEMBERS + 1 }; /* with a node that asks to join */

struct node_levels {
    struct member_level records[NODE_MAX_LEVELS];
    struct peer_node joiner; /* that this leader is adding; id 0: none */
    unsigned stated_level;   /* the last one that this member has sent to all */
    unsigned stated_problem; /* the same */
    uint64_t stated_ms, started_ms, retry_ms;
    bool has_resumed, is_unsaved;
    struct node_job job; /* stores and owns the next two fields */
    size_t size;
    uint8_t bytes[LEVELS_MAX_BYTES + sizeof(uint64_t)];
};

/* A reading of the leader's expiry clock, which is valid once the index is applied. */
struct leader_time {
    uint64_t index, time_ms;
    uint64_t ticket; /* of the last read that has asked for it */
};

/* A report is a progress message of a leader that hears this member, or a leader's own tick. */
struct node_health {
    uint64_t reported_ns, ticked_ns;
    uint64_t committing_ns; /* when a leader was last known to have committed in its term */
    bool has_target, is_lagging;
    uint64_t target, target_ns; /* a reported commit index that is still to be applied */
    /* On the leader: the state at the last tick, and for how long it has not changed. */
    uint64_t term, commit, catch_up;
    uint64_t stalled_ms; /* entries wait, and none was committed */
    uint64_t idle_ms;    /* and no voter came closer to storing them */
    uint64_t wary_until_ns; /* it has resigned lately, and reports the next stall at once */
};

struct raft_node {
    struct node_options options; /* with defaults */
    const sdb_allocator *allocator;
    struct net_loop *loop;
    struct peer_transport *transport; /* NULL before the start and after the channels are closed */
    sdb_replication *replication;
    sdb_raft *raft; /* NULL until a join is accepted */
    struct request_table requests;
    struct node_status status;
    bool is_halted; /* a final state was reached, and the workers take no more jobs */
    bool is_closed; /* the workers are gone, and so is the replication */
    bool is_rolled_back; /* its log lacks entries that it has acknowledged */

    struct member_record self;  /* with the addresses of this run */
    struct member_table table;  /* as of the applied index */
    struct node_member members[NODE_MAX_MEMBERS]; /* the same, with the latest peer addresses */
    struct peer_node strangers[4]; /* senders that this member has not yet seen join */
    size_t next_stranger;
    struct {
        uint64_t id, first_ns, last_ns;
    } wanderer; /* the member whose messages have last come from changing addresses */
    uint64_t reported_commit, reported_ns; /* of the last progress message; the time may be 0 */
    uint64_t aged_ns;                      /* the members' silences are as of this time */
    uint64_t elected_ns;                   /* when the current leader became known */
    uint64_t promotion_index;              /* a learner that has this entry has caught up */
    struct node_levels levels;
    struct node_health health;
    bool has_changed;
    uint64_t warned_ns;

    struct net_task step_task, wake_task;
    struct net_timer core_timer, tick_timer, notice_timer;
    sdb_raft_message notices[NODE_MAX_MEMBERS]; /* commit indexes that wait for an append */
    size_t notice_count;
    struct buffer header, encoded; /* of the message being sent */
    struct member_table decoded_table;
    struct list_link reads, quorum_checks, changes; /* waits, oldest first */
    uint64_t read_ticket;
    struct leader_time oldest_time, newest_time; /* not adopted yet, unless the first is 0 */

    struct node_worker log_worker, apply_worker, copy_worker;
    struct node_job commit_job;
    struct node_worker read_worker; /* its thread starts when it is first needed */
    struct node_worker close_worker; /* closes a node that has failed or was removed */
    struct node_job close_job;
    struct log_window windows[NODE_MAX_WINDOWS];
    struct spool_reader spool_reader;
    struct node_keepalive *keepalive; /* NULL without threads, and until a join is accepted */
    struct node_storage storage;
    struct node_apply apply;
    struct node_shared shared;
    struct snapshot_source source;
    struct snapshot_receiver receiver;
    struct export_reader readers[NODE_MAX_READERS];
    struct node_join join;
    char folder[]; /* of the log */
};

static inline uint64_t node_now_ns(const struct raft_node *node)
{
    return sdb__loop_now_ns(node->loop);
}

/* Never 0, which the core uses for "never". */
static inline uint64_t node_now_ms(const struct raft_node *node)
{
    return node_now_ns(node) / NET_MS + 1;
}

static inline uint64_t node_election_ns(const struct raft_node *node)
{
    return node->options.election_timeout_ms * NET_MS;
}

static inline bool node_is_live(const struct raft_node *node)
{
    return node->status.state <= NODE_RUNNING;
}

static inline bool node_lists(const struct raft_node *node, uint64_t id)
{
    return sdb__member_table_find(&node->table, id) < node->table.count;
}

static inline sdb_raft_info node_core(const struct raft_node *node)
{
    sdb_raft_info info = {.size = sizeof info};

    if (node->raft) sdb_raft_get_info(node->raft, &info);
    return info;
}

/* Polls the core at the end of this turn. Call it after anything that may have changed the core. */
static inline void node_schedule(struct raft_node *node)
{
    sdb__loop_defer(node->loop, &node->step_task);
}

/* Reads the item at *offset, and moves past it and its data. */
static inline sdb_slice node_item_next(const struct buffer *items, size_t *offset,
                                       struct node_item *out_item)
{
    const uint8_t *start = items->data + *offset;

    memcpy(out_item, start, sizeof *out_item);
    *offset += sizeof *out_item + out_item->size;
    return (sdb_slice){start + sizeof *out_item, out_item->size};
}

/* node_open.c */
/* Starts to create the log of a member whose join was accepted, and then its core. */
void sdb__node_create_joined(struct raft_node *node, uint64_t cluster_id,
                             const struct member_table *table);
/* Creates the log if there is none. Otherwise it compacts or resets it. */
sdb_status sdb__node_store_base(struct raft_node *node, sdb_position position,
                                const struct node_metadata *metadata, bool keeps_entries);

/* node_stop.c */
/* Ends all waits, and without options.send starts to close the node. The state is already final. */
void sdb__node_halt(struct raft_node *node);

/* node_step.c */
void sdb__node_step_init(struct raft_node *node);
/* Runs a step at this time at the latest. */
void sdb__node_wake_at(struct raft_node *node, uint64_t deadline_ns);
void sdb__node_open_channels(struct raft_node *node);
void sdb__node_close_channels(struct raft_node *node);
/* Enters a final state with sdb_errmsg() as its reason. The node halts at the end of the turn. */
void sdb__node_end(struct raft_node *node, enum node_state state, sdb_status status);
void sdb__node_log(struct raft_node *node, enum node_log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Logs sdb_errmsg() after `what`, at most once a second. */
void sdb__node_warn(struct raft_node *node, const char *what);
/* Sets the group and picks the channel. Callers ignore a failure, as they would a lost message. */
bool sdb__node_send(struct raft_node *node, const struct peer_node *to,
                    struct node_message message);
/* Encodes a message of the core. The result is valid until the next call; without memory, empty. */
sdb_slice sdb__node_encode_raft(struct raft_node *node, const sdb_raft_message *message);

/* node_storage.c */
void sdb__node_storage_init(struct raft_node *node);
sdb_status sdb__node_item_add(struct raft_node *node, struct buffer *items, struct node_item item,
                              const void *data);
/* Empties a buffer, and frees it if it is large. */
void sdb__node_items_clear(struct raft_node *node, struct buffer *items);
/* Queues the write of an output. */
sdb_status sdb__node_storage_add(struct raft_node *node, const sdb_raft_output *output);
/* Starts the next write or compaction, if the worker is free. */
void sdb__node_storage_run(struct raft_node *node);
/* The membership as of `index`, which is in the log. It reads the disk, as the log's writer. */
sdb_status sdb__node_metadata_at(struct raft_node *node, uint64_t index, struct node_metadata *out);

/* node_fetch.c */
/* Submits a job to the read worker. Fails with SDB_NOMEM if its thread cannot start. */
sdb_status sdb__node_submit_read(struct raft_node *node, struct node_job *job);
/* The raft_fetch_fn of a node. After SDB_END, a step is scheduled when the entry has been read. */
sdb_status sdb__node_fetch_entry(void *context, uint64_t consumer, uint64_t index,
                                 sdb_raft_entry *out_entry);
/* Frees the windows that are idle. */
void sdb__node_fetch_tick(struct raft_node *node);

/* node_unspool.c */
/* The bytes of the first proposal, which is spooled; or NULL until they have been read. */
const void *sdb__node_unspool(struct raft_node *node, const struct proposal *first);
/* The first proposal, which is spooled, is no longer needed. */
void sdb__node_unspool_pop(struct raft_node *node);
/* Starts to release the pieces that are no longer needed, unless a job is active. */
void sdb__node_unspool_run(struct raft_node *node);
/* Releases all of them, after the read worker has stopped. */
void sdb__node_unspool_done(struct raft_node *node);

/* node_apply.c */
void sdb__node_apply_init(struct raft_node *node);
/* The `replicate` callback of sdb/replication.h. */
sdb_status sdb__node_replicate(void *context, uint64_t term, sdb_slice entry);
/* Passes waiting entries to the core, or drops them, and decides whether more are accepted. */
void sdb__node_propose(struct raft_node *node);
void sdb__node_drop_proposals(struct raft_node *node);
sdb_status sdb__node_apply_add(struct raft_node *node, const sdb_raft_output *output);
void sdb__node_apply_run(struct raft_node *node);

/* node_members.c */
/* Makes a table the current one, unless it is older. */
void sdb__node_set_table(struct raft_node *node, const struct member_table *table);
/* Notes where a sender is. */
void sdb__node_learn_route(struct raft_node *node, const struct peer_node *from);
const struct peer_node *sdb__node_find_peer(struct raft_node *node, uint64_t id);
/* On the leader: whether a member has replied within an election timeout. */
bool sdb__node_is_reachable(const struct raft_node *node, uint64_t id);
/* Whether this member leads, and may propose a change now. */
bool sdb__node_may_change(const struct raft_node *node);
/* Proposes to add or update a member with `roles`, or with roles 0 to remove it. */
sdb_status sdb__node_change(struct raft_node *node, const struct member_record *record,
                            unsigned roles, uint64_t *out_index);
/* Fails with SDB_INVALID if the group could not continue without the member. */
sdb_status sdb__node_check_removal(const struct raft_node *node, uint64_t id);
/*
 * Of the other reachable voters, preferably those without a problem, the one with the longest log.
 * Fails with SDB_INVALID.
 */
sdb_status sdb__node_choose_successor(const struct raft_node *node, uint64_t *out_id);
void sdb__node_members_tick(struct raft_node *node);
void sdb__node_on_progress(struct raft_node *node, const struct node_message *message);

/* node_health.c */
/* The leader has a quorum, hears this member, and has committed up to this index. */
void sdb__node_health_note_report(struct raft_node *node, uint64_t commit);
/* A follower's loop is busy, or a long message is on its way to it. */
void sdb__node_health_note_busy(struct raft_node *node, uint64_t id);
/* Sets status.fault. A leader may step down or begin to hand over. */
void sdb__node_health_tick(struct raft_node *node);

/* node_features.c */
/* States this member's level, and stores those of the others. */
void sdb__node_features_tick(struct raft_node *node, bool is_leader);
/* Gives the database the lowest level of the current members. */
void sdb__node_levels_apply(struct raft_node *node);
/* Writes a level list (node_codec.h) of the current members. */
sdb_slice sdb__node_levels_encode(struct raft_node *node, const char *replica,
                                  uint8_t room[LEVELS_MAX_BYTES]);
/* Whether a node that asks to join is below FORMAT_LEVEL_OLDEST. If so, it logs a warning. */
bool sdb__node_refuses_joiner(struct raft_node *node, const struct peer_node *joiner,
                              uint64_t level);
/* On the leader, before it adds a node. False if its level is below the one in use. */
bool sdb__node_admits_level(struct raft_node *node, const struct peer_node *joiner, unsigned level);
/* For each message that arrives. Asks a sender that states no level, and in the end refuses it. */
void sdb__node_expect_level(struct raft_node *node, const struct peer_node *from,
                            enum node_message_type type);
/* Whether a message of this type may be sent to that member, or taken from it. */
bool sdb__node_may_exchange(struct raft_node *node, uint64_t id, enum node_message_type type);
void sdb__node_on_features(struct raft_node *node, const struct peer_node *from,
                           const struct node_message *message);

/* node_levels_file.c */
/* For a member that is opened again, before it has a table. */
void sdb__node_levels_load(struct raft_node *node);
/* Starts to store the levels if they have changed. */
void sdb__node_levels_save(struct raft_node *node);

/* node_join.c */
void sdb__node_join_tick(struct raft_node *node);
void sdb__node_on_join(struct raft_node *node, const struct peer_node *from,
                       const struct node_message *message);
void sdb__node_on_join_reply(struct raft_node *node, const struct node_message *message);
void sdb__node_on_join_lost(struct raft_node *node, enum peer_loss loss, const char *reason);
void sdb__node_on_announce(struct raft_node *node, const struct peer_node *from,
                           const struct node_message *message);
/* A message has come from another address than the sender's last one. */
void sdb__node_note_move(struct raft_node *node, const struct peer_node *from);
void sdb__node_on_duplicate(struct raft_node *node, const struct node_message *message);
void sdb__node_accept_join(struct raft_node *node, const struct peer_node *to);
/* Tells a node that it is not in the current table, if this member can vouch for that. */
void sdb__node_send_not_member(struct raft_node *node, const struct peer_node *to);
void sdb__node_on_not_member(struct raft_node *node, const struct node_message *message);
sdb_status sdb__node_removed_error(const struct raft_node *node);

/* node_expiry.c */
/* On the leader, before it sends a read reply; and on a follower that has accepted one. */
void sdb__node_expiry_stamp(const struct raft_node *node, sdb_raft_message *reply);
void sdb__node_expiry_hear(struct raft_node *node, const sdb_raft_message *reply);
/* Adopts the leader's time if its index has been applied. Call it before reads are passed. */
void sdb__node_expiry_run(struct raft_node *node, bool has_new_role);

/* node_waits.c */
/* How much longer than its timeout a read may wait, during and just after a large apply. */
uint64_t sdb__node_read_grace_ns(const struct raft_node *node);
/* The ticket of the oldest read that still waits, or UINT64_MAX. */
uint64_t sdb__node_first_read_ticket(const struct raft_node *node);
/* Any thread. Gives a wait its status and sdb_errmsg(); sdb__node_waits_run calls it back. */
void sdb__node_finish_wait(struct raft_node *node, struct node_wait *wait, sdb_status status);
/* Advances removals and transfers. */
void sdb__node_changes_run(struct raft_node *node);
/* Whether this leader is about to leave, and takes no more writes. */
bool sdb__node_is_handing_over(const struct raft_node *node);
/* Calls back the waits that have ended. */
void sdb__node_waits_run(struct raft_node *node);
/* Ends the waits whose time is up, or all of them if the node has halted. */
void sdb__node_waits_expire(struct raft_node *node);
/* Fails the commits that the apply worker has not reached in time, or all after a halt. */
void sdb__node_commits_expire(struct raft_node *node, uint64_t grace_ns);

/* node_export.c */
/* The index up to which backups allow the log to be compacted. */
uint64_t sdb__node_export_limit(const struct raft_node *node);
void sdb__node_export_tick(struct raft_node *node);

/* node_snapshot_send.c and node_snapshot_receive.c */
void sdb__node_source_init(struct raft_node *node);
void sdb__node_source_request(struct raft_node *node, uint64_t to);
void sdb__node_source_tick(struct raft_node *node);
/* A number that changes as long as the snapshot for this member is created, sent or installed. */
uint64_t sdb__node_source_progress(struct raft_node *node, uint64_t to);
/* The index up to which transfers allow the log to be compacted. */
uint64_t sdb__node_source_limit(const struct raft_node *node);
void sdb__node_on_snapshot_reply(struct raft_node *node, const struct peer_node *from,
                                 const struct node_message *message);
void sdb__node_on_snapshot_offer(struct raft_node *node, const struct peer_node *from,
                                 const struct node_message *message);
void sdb__node_on_snapshot_chunk(struct raft_node *node, const struct node_message *message);
bool sdb__node_is_installing(const struct raft_node *node);

#endif
