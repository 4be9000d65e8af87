/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_run.h: what the two simulators share: the seed and event hash of a run, the invariants that
 * span nodes, the history of the clients, and the shapes of partitions.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SIM_SIM_RUN_H
#define SDB_TESTS_SERVICES_CLUSTER_SIM_SIM_RUN_H

#include <inttypes.h>
#include <sdb/raft.h>

#include "engine/base/mem.h"
#include "tests/histories/wgl.h"

enum { SIM_MAX_NODES = 7, SIM_KEYS = 3, SIM_CLIENTS = 4 };

/* What runs have exercised. A test requires each counter to be above 0. */
#define SIM_COUNTERS(X)                                                                            \
    X(events) X(leaders) X(commits) X(writes) X(reads) X(retries) X(kills) X(pauses) X(partitions) \
    X(snapshots) X(changes) X(transfers) X(overwrites)

struct sim_counters {
#define SIM_FIELD(name) uint64_t name;
    SIM_COUNTERS(SIM_FIELD)
#undef SIM_FIELD
};

/* A growing array of numbers, in which 0 means unknown. */
struct sim_table {
    uint64_t *values;
    size_t capacity;
};

/* SIM_NEXT_TOKEN increments its key and returns the result, like a source of fencing tokens. */
enum sim_verb { SIM_READ, SIM_WRITE, SIM_CAS, SIM_NEXT_TOKEN };

struct sim_request {
    uint32_t client, sequence; /* the idempotency key */
    uint32_t verb, key, a, b;  /* WRITE stores a; CAS replaces a with b */
};

struct sim_client {
    struct sim_request request;
    bool is_busy;
    size_t operation; /* its position in the history of the key */
    uint32_t last_seen[SIM_KEYS], token_at_call;
    unsigned reads_done, writes_done;
};

struct sim_run {
    uint64_t seed, random, hash, now_ms;
    bool is_traced;
    char failure[512]; /* the first violation, or "" */
    struct sim_counters counters;

    struct sim_table leader_of_term, committed_term, committed_data, state_at;
    struct sim_table vote_of[SIM_MAX_NODES];
    struct sim_table versions; /* every entry ever stored, chained by index */
    struct sim_table first_version;
    size_t version_count;
    uint64_t committed, last_term;

    struct sim_client clients[SIM_CLIENTS];
    struct {
        struct wgl_op *operations;
        size_t count, capacity;
    } history[SIM_KEYS];
    uint64_t history_clock;
    uint32_t last_token;
};

void sim_begin(struct sim_run *run, uint64_t seed);
/* Judges the history, and frees the run's memory. `failure`, `hash` and `counters` remain. */
void sim_end(struct sim_run *run);

uint64_t sim_below(struct sim_run *run, uint64_t limit);
uint64_t sim_between(struct sim_run *run, uint64_t low, uint64_t high);
uint64_t sim_one_of(struct sim_run *run, uint64_t a, uint64_t b, uint64_t c);
bool sim_chance(struct sim_run *run, unsigned percent);
/* For sdb__sim_restart: half of the power failures lose all that was not synced. */
uint64_t sim_crash_seed(struct sim_run *run);
void sim_mix(struct sim_run *run, const void *data, size_t size);
void sim_fail(struct sim_run *run, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints a line if the environment has SIM_TRACE. */
void sim_trace(const struct sim_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Fails the run unless `status` is SDB_OK, which it returns as true. */
bool sim_ok(struct sim_run *run, sdb_status status, const char *what);

static inline bool sim_is_sound(const struct sim_run *run)
{
    return !run->failure[0];
}

/* Chooses a symmetric, one-way or bridge partition around `victim`. cut[a][b]: a cannot reach b. */
void sim_partition(struct sim_run *run, size_t count, size_t victim,
                   bool cut[SIM_MAX_NODES][SIM_MAX_NODES]);

/* Whether the members in `set`, a bit for each position, hold a majority of each half. */
bool sim_is_quorum(const sdb_raft_config *config, uint64_t set);
uint64_t sim_config_digest(const sdb_raft_config *config);

/* Invariants. `node` is a position, from 0. */

/* One leader for each term, and it has every entry that was committed in an earlier term. */
void sim_check_leader(struct sim_run *run, size_t node, const sdb_raft *raft,
                      const sdb_raft_info *info);
/* One vote for each node and term. */
void sim_check_vote(struct sim_run *run, size_t node, uint64_t term, uint64_t candidate);
/* Log matching: entries with equal index and term have equal data and equal predecessors. */
void sim_check_stored(struct sim_run *run, size_t node, const sdb_raft_entry *entry,
                      uint64_t previous_term);
/* A committed entry never changes. `data` is NULL if only the term is known. */
void sim_check_committed(struct sim_run *run, size_t node, uint64_t index, uint64_t term,
                         const sdb_slice *data);
/* The same for the entries that a core has committed since *checked, which it advances. */
void sim_check_commit_index(struct sim_run *run, size_t node, const sdb_raft *raft,
                            const sdb_raft_info *info, uint64_t *checked);
/* Equal state at equal index. */
void sim_check_state(struct sim_run *run, size_t node, uint64_t index, uint64_t digest);

/* Clients */

/* Chooses the client's next request and records its call. An unfinished read is given up. */
void sim_client_call(struct sim_run *run, struct sim_client *client);
/* Records the result: the value that was read, or that the key had before the write. */
void sim_client_return(struct sim_run *run, struct sim_client *client, uint32_t result);
/* The value of the request's key afterwards. */
uint32_t sim_request_effect(const struct sim_request *request, uint32_t value);
/* Whether every client has completed a read and a write since the counts were last cleared. */
bool sim_clients_progressed(const struct sim_run *run);
void sim_clients_clear_progress(struct sim_run *run);

#endif
