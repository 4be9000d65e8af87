/* SPDX-License-Identifier: Apache-2.0 */
/* raft_core.h: the state of a Raft member, and the functions that its source files share. */
#ifndef SDB_ENGINE_CLUSTER_RAFT_CORE_H
#define SDB_ENGINE_CLUSTER_RAFT_CORE_H

#include <inttypes.h>
#include <sdb/raft.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "engine/cluster/raft/raft_config.h"
#include "engine/cluster/raft/raft_fetch.h"

/* Terms and indexes stay below this, so that arithmetic on them cannot wrap. */
#define RAFT_MAX_NUMBER (UINT64_C(1) << 62)
#define RAFT_NEVER UINT64_MAX

enum {
    RAFT_ENTRY_OVERHEAD = 48, /* added to the size of an entry in every byte limit */
    RAFT_READ_QUEUE = 8,      /* confirmed batches of reads that wait for the state machine */
    RAFT_FOR_TRANSFER = 1,    /* `context` of a VOTE: the leader asked for this election */
    RAFT_COMMIT_ONLY = 1      /* `context` of an APPEND: success needs no reply */
};

/* The data of a cached entry. */
struct raft_payload {
    struct raft_payload *next; /* once retired */
    uint8_t data[];
};

/* Entries from `first` up to the next run have this term. */
struct raft_term_run {
    uint64_t first, term;
};

struct raft_pending_config {
    uint64_t index;
    sdb_raft_config config;
};

/* A write that the host has started. Truncation lowers `last_index` to what is still in the log. */
struct raft_write {
    uint64_t last_index, snapshot_index, term;
};

/*
 * applied <= applying <= commit <= last, and durable <= writing <= last. While a snapshot is being
 * installed, applied < compacted.
 */
struct raft_log {
    uint64_t compacted, last;
    uint64_t writing, durable;          /* given to the host to store; reported as stored */
    uint64_t commit, applying, applied; /* `applying`: given to the host to apply */

    struct raft_term_run *runs; /* cover `compacted` to `last` */
    size_t run_count, run_capacity;
    sdb_raft_entry *cache; /* cache[cache_head] to cache[cache_end - 1] are the last entries */
    size_t cache_head, cache_end, cache_capacity, cached_bytes;
    struct raft_pending_config *configs; /* the CONFIG entries after `applied` */
    size_t config_count, config_capacity;
    struct raft_write *writes; /* not yet durable, oldest first */
    size_t write_count, write_capacity;
};

struct raft_inflight {
    uint64_t last_index;
    size_t bytes;
};

/* What a candidate or leader knows of a member, itself included. */
struct raft_peer {
    enum raft_vote vote;
    sdb_raft_flow flow;
    uint64_t match, next;
    uint64_t sent_commit; /* the highest commit index that it will learn if nothing is lost */
    uint64_t heard_ms;
    bool paused;    /* no append until its next reply */
    bool active;    /* it has replied since the last quorum check */
    bool probe_due; /* its next heartbeat reply is to check for lost appends */
    struct raft_inflight *inflight;
    size_t inflight_count, inflight_capacity, inflight_bytes;
    uint64_t read_round; /* the last one that it has acknowledged */
    /* The context of its READ that waits for the next round, and of the one in the open round. */
    uint64_t read_waiting, read_in_round;
};

struct raft_reads {
    /* Tickets: ready <= confirmed <= requested <= issued. */
    uint64_t ready, confirmed, requested, issued;
    uint64_t nonce;    /* added to tickets in messages */
    uint64_t retry_ms; /* when a follower repeats its request */
    struct {
        uint64_t ticket, index;
    } queue[RAFT_READ_QUEUE];
    size_t queue_count;
    uint64_t round, round_index; /* of a leader */
    bool round_open;
};

/* The memory behind one output. */
struct raft_batch {
    sdb_raft_message *messages;
    size_t message_count, message_capacity;
    struct arena arena;
    struct raft_payload *retired; /* freed with the batch, when no output can refer to them */
};

/* A reply that may be sent once a write is durable. */
struct raft_held {
    uint64_t write_id;
    sdb_raft_message message;
};

/* Protocol variants that conformance traces and the simulator select. All false in production. */
struct raft_variant {
    bool no_pre_vote, no_check_quorum;
    bool unbatched;     /* send an append for each proposal and each advance of the commit index */
    bool apply_early;   /* return committed entries before they are durable here */
    bool no_handover;   /* a leader never names a successor by itself */
    bool never_resigns; /* a removed leader keeps replicating */
};

struct sdb_raft {
    sdb_raft_options options; /* with defaults filled in; the stored state is not kept current */
    sdb_allocator allocator;
    struct raft_variant variant;
    raft_fetch_fn *fetch; /* or NULL */
    uint64_t id, now_ms, random;

    sdb_raft_role role;
    uint64_t term, vote, leader;
    struct raft_log log;
    sdb_raft_config config;
    struct raft_peer peers[SDB_RAFT_MAX_MEMBERS]; /* in the order of config.members */
    struct raft_reads reads;

    uint64_t election_start_ms, election_timeout_ms; /* a leader's: for the quorum check */
    uint64_t early_ms, early_until_ms; /* after losing the leader: the next try, and the last */
    uint64_t takeover_until_ms;        /* a TIMEOUT_NOW is pending until then */
    uint64_t passive_until_ms;         /* it has resigned, and starts no election by itself */

    uint64_t heartbeat_due_ms, term_start, transfer_to, transfer_until_ms;
    uint64_t commit_at_check; /* the commit index at the previous quorum check */
    size_t pending_bytes, applying_bytes;

    uint64_t write_id, durable_write_id, durable_term;
    uint64_t written_term, written_vote;
    bool snapshot_unwritten; /* `config` and log.compacted describe it */
    struct raft_held *held;
    size_t held_count, held_capacity;
    struct raft_batch next, returned;
    struct {
        sdb_raft_role role;
        uint64_t term, leader, read_ticket;
    } reported;
    sdb_status deferred_error;
    char deferred_message[256];

    sdb_raft_entry *decoded_entries;
    size_t decoded_capacity;
    sdb_raft_snapshot decoded_snapshot;
};

/* A run of entries, in the memory of the next output. */
struct raft_slice {
    const sdb_raft_entry *entries;
    size_t count, bytes;
};

static inline uint64_t raft_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t raft_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline size_t raft_entry_cost(const sdb_raft_entry *entry)
{
    return entry->data.size + RAFT_ENTRY_OVERHEAD;
}

static inline void raft_set_time(sdb_raft *raft, uint64_t now_ms)
{
    raft->now_ms = raft_max(raft->now_ms, now_ms);
}

static inline uint64_t raft_random_below(sdb_raft *raft, uint64_t limit)
{
    raft->random = sdb__digest(&raft->random, sizeof raft->random, raft->options.seed);
    return raft->random % limit;
}

/* NULL if `id` is not a member. */
static inline struct raft_peer *raft_peer(sdb_raft *raft, uint64_t id)
{
    size_t at = sdb__raft_config_find(&raft->config, id);

    return at < raft->config.count ? &raft->peers[at] : NULL;
}

static inline uint64_t raft_peer_id(const sdb_raft *raft, const struct raft_peer *peer)
{
    return raft->config.members[peer - raft->peers].id;
}

static inline bool raft_is_voter(const sdb_raft *raft, uint64_t id)
{
    return sdb_raft_config_roles(&raft->config, id) & RAFT_VOTING;
}

/* raft.c */

/* Replaces the configuration. Members that stay keep their progress. */
void sdb__raft_set_config(sdb_raft *raft, const sdb_raft_config *config);

/* raft_entries.c */

sdb_status sdb__raft_entries_load(sdb_raft *raft);
void sdb__raft_entries_done(sdb_raft *raft);
/* Copies an entry to the log at its index, which is after the commit index; drops what follows. */
sdb_status sdb__raft_entries_put(sdb_raft *raft, const sdb_raft_entry *entry);
/* Empties the log, which then begins after a snapshot. */
void sdb__raft_entries_reset(sdb_raft *raft, uint64_t index, uint64_t term);
/* At most `max_count` entries from `first` on. None if first > last, or while it is fetched. */
sdb_status sdb__raft_entries_slice(sdb_raft *raft, uint64_t consumer, uint64_t first, uint64_t last,
                                   size_t max_bytes, size_t max_count, struct raft_slice *out);
void sdb__raft_entries_evict(sdb_raft *raft);
bool sdb__raft_entries_match(const sdb_raft *raft, uint64_t index, uint64_t term);
/* The highest index up to `index` whose term is at most `term`, or is compacted. */
uint64_t sdb__raft_entries_last_with_term(const sdb_raft *raft, uint64_t index, uint64_t term);

/* raft_election.c */

void sdb__raft_become_follower(sdb_raft *raft, uint64_t term, uint64_t leader);
/* A message of the current term's leader has arrived. */
void sdb__raft_follow(sdb_raft *raft, uint64_t leader);
void sdb__raft_forget_leader(sdb_raft *raft);
bool sdb__raft_leader_is_recent(const sdb_raft *raft);
void sdb__raft_on_vote(sdb_raft *raft, const sdb_raft_message *message);
void sdb__raft_on_vote_reply(sdb_raft *raft, const sdb_raft_message *message);
void sdb__raft_reject_vote(sdb_raft *raft, const sdb_raft_message *request);
void sdb__raft_learn_commit(sdb_raft *raft, const sdb_raft_message *message);
void sdb__raft_count_votes(sdb_raft *raft);
uint64_t sdb__raft_election_deadline(const sdb_raft *raft);
void sdb__raft_election_timer(sdb_raft *raft);

/* raft_leader.c */

/* Appends the NOOP and starts replication. After a failure nothing has changed. */
sdb_status sdb__raft_become_leader(sdb_raft *raft);
sdb_status sdb__raft_propose_entry(sdb_raft *raft, sdb_raft_entry_type type, sdb_slice data,
                                   uint64_t *out_index);
sdb_status sdb__raft_propose_config(sdb_raft *raft, const sdb_raft_config *config,
                                    sdb_slice context, uint64_t *out_index);
void sdb__raft_leader_config_changed(sdb_raft *raft);
void sdb__raft_auto_leave(sdb_raft *raft);
void sdb__raft_offer_leadership(sdb_raft *raft, const struct raft_peer *peer);
uint64_t sdb__raft_leader_deadline(const sdb_raft *raft);
void sdb__raft_leader_timers(sdb_raft *raft);

/* raft_replicate.c */

/* The log has grown or the commit index has advanced. */
void sdb__raft_broadcast(sdb_raft *raft);
/* Sends each follower what flow control allows. */
void sdb__raft_flush(sdb_raft *raft);
void sdb__raft_send_heartbeat(sdb_raft *raft, struct raft_peer *peer);
/* Commits what a quorum has stored, and returns whether the commit index advanced. */
bool sdb__raft_advance_commit(sdb_raft *raft);
void sdb__raft_stop_pipelining(struct raft_peer *peer);
bool sdb__raft_window_is_full(const sdb_raft *raft, const struct raft_peer *peer);
sdb_status sdb__raft_on_append_reply(sdb_raft *raft, struct raft_peer *peer,
                                     const sdb_raft_message *message);
sdb_status sdb__raft_on_heartbeat_reply(sdb_raft *raft, struct raft_peer *peer,
                                        const sdb_raft_message *message);

/* raft_follower.c */

/* APPEND, HEARTBEAT, SNAPSHOT, TIMEOUT_NOW or READ_REPLY in the current term. */
sdb_status sdb__raft_on_leader_message(sdb_raft *raft, const sdb_raft_message *message);

/* raft_read.c */

/* The leader has changed: reads that are not confirmed start again. */
void sdb__raft_reads_restart(sdb_raft *raft);
void sdb__raft_on_read_reply(sdb_raft *raft, const sdb_raft_message *message);
void sdb__raft_reads_run(sdb_raft *raft);
uint64_t sdb__raft_reads_deadline(const sdb_raft *raft);

/* raft_output.c */

/* For a failure that the protocol recovers from by itself. The next poll returns it. */
void sdb__raft_defer_error(sdb_raft *raft, sdb_status status);
/* These set `from`, and `term` if it is 0. Without memory the message is lost: returns false. */
bool sdb__raft_send(sdb_raft *raft, sdb_raft_message message);
/* Sends once the current term, vote and log are durable. */
void sdb__raft_send_when_durable(sdb_raft *raft, sdb_raft_message message);
/* The second half of a poll: hands over messages, the write and committed entries. */
sdb_status sdb__raft_collect(sdb_raft *raft, sdb_raft_output *out);
void sdb__raft_batch_reset(sdb_raft *raft, struct raft_batch *batch);

/* raft_codec.c */

/* Checks what can be checked without the state of the receiver. Errors: SDB_INVALID. */
sdb_status sdb__raft_check_message(const sdb_raft_message *message);

#endif
