/* SPDX-License-Identifier: Apache-2.0 */
/*
 * core_sim.h: the simulator of Raft cores.
 *
 * One heap of events drives up to 7 nodes. Each has a core, a journal on the simulated disk, and a
 * small state machine with a table that detects retries. core_sim.c has the events, faults and
 * clients; core_host.c is the host of one core; core_journal.c is its storage.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SIM_CORE_SIM_H
#define SDB_TESTS_SERVICES_CLUSTER_SIM_CORE_SIM_H

#include "engine/io/simulated.h"
#include "tests/engine/raft/memory_log.h"
#include "tests/services/cluster/sim/sim_run.h"

enum { CORE_HEARTBEAT_MS = 10, CORE_ELECTION_MS = 50 };

struct core_data {
    uint32_t values[SIM_KEYS];
    uint32_t last_sequence[SIM_CLIENTS], last_result[SIM_CLIENTS];
};

struct core_state {
    sdb_raft_snapshot at;
    struct core_data data;
};

struct core_journal {
    struct io *disk;
    struct io_queue *queue;
    struct io_file *file;
    uint64_t size;
    struct buffer waiting, syncing; /* records not yet written; written and not yet durable */
    uint64_t waiting_id, syncing_id;

    /* What the durable records amount to. */
    sdb_raft_hard_state hard_state;
    struct memory_log log;
    struct core_state checkpoint;
};

struct core_node {
    struct core_sim *sim;
    size_t number;
    uint64_t id, incarnation;
    sdb_raft *raft; /* NULL while the node is down */
    struct core_journal journal;
    struct core_state state, received;
    uint64_t apply_to, checked_commit;
    uint64_t probe_ticket, probe_index; /* a read that must see this index; ticket 0: none */
    bool is_applying;
    uint64_t timer_ms, paused_until_ms;
    uint64_t clock_offset_ms, clock_percent;
};

enum core_event_kind {
    /* These are dropped if the node has restarted since. */
    CORE_TIMER,
    CORE_SYNCED,
    CORE_APPLY,
    CORE_SNAPSHOT_DELIVERED,
    CORE_SNAPSHOT_LOST,
    /* These reach any incarnation. */
    CORE_MESSAGE,
    CORE_SNAPSHOT, /* a core_state, then the message */
    CORE_PEER_DOWN,
    /* These do not wait for a paused node. */
    CORE_KILL,
    CORE_RESTART,
    CORE_CLIENT,
    CORE_FAULT
};

struct core_event {
    uint64_t time_ms, order;
    enum core_event_kind kind;
    size_t node;
    uint64_t incarnation, number;
    uint8_t *bytes; /* owned */
    size_t size;
};

/* Drawn for each seed, so that some runs have much of one fault and none of another. */
struct core_plan {
    unsigned drop_percent, duplicate_percent, late_percent;
    unsigned kill_voter_percent, isolate_leader_percent;
    unsigned host_error_permille; /* failed allocations and reads of the log */
    uint64_t max_delay_ms, max_sync_ms, max_apply_ms, fault_gap_ms, checkpoint_gap, think_ms;
    uint32_t fault_kinds; /* a bit for each */
    bool stores_commit, no_pre_vote, unbatched;
    sdb_raft_options limits;
};

struct core_sim {
    struct sim_run *run;
    struct core_plan plan;
    bool is_chaos;
    struct core_node nodes[SIM_MAX_NODES];
    size_t node_count;
    bool cut[SIM_MAX_NODES][SIM_MAX_NODES];
    struct core_event *heap;
    size_t heap_count, heap_capacity;
    uint64_t order;
    struct {
        struct core_node *node; /* where its request waits, or NULL */
        uint64_t ticket, attempt;
    } waits[SIM_CLIENTS];
};

/* Runs one seed. The verdict is in run->failure. */
void core_sim_run(struct sim_run *run, uint64_t seed);

/* core_sim.c */

/* `event.node` is set from `node`, as is the incarnation. */
void core_schedule(struct core_node *node, uint64_t delay_ms, struct core_event event);
struct core_node *core_find(struct core_sim *sim, uint64_t id);
void core_transmit(struct core_node *from, const sdb_raft_message *message,
                   const struct core_state *snapshot);
void core_answer(struct core_sim *sim, size_t client, uint32_t result);

/* core_host.c */

uint64_t core_clock(const struct core_node *node);
void core_start(struct core_node *node);
void core_stop(struct core_node *node);
void core_handle(struct core_node *node, const struct core_event *event);
/* Checks the invariants, and does what the core asks for. */
void core_poll(struct core_node *node);

/* core_journal.c */

void core_journal_create(struct core_node *node, const struct core_state *initial);
void core_journal_recover(struct core_node *node);
/* Closes the file. With `power_fails`, any part of what was not synced is lost. */
void core_journal_crash(struct core_node *node, bool power_fails);
void core_journal_destroy(struct core_node *node);
/* These queue records, and start a sync if none is running. */
void core_journal_write(struct core_node *node, const sdb_raft_output *output);
void core_journal_checkpoint(struct core_node *node, uint64_t compact_to);
/* Ends the running sync, and returns the last write that is now durable. */
uint64_t core_journal_synced(struct core_node *node);

#endif
