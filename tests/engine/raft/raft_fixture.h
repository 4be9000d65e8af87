/* SPDX-License-Identifier: Apache-2.0 */
/* raft_fixture.h: a group of Raft cores on a network without delay. Ids are 1 to GROUP_MAX. */
#ifndef SDB_TESTS_ENGINE_RAFT_RAFT_FIXTURE_H
#define SDB_TESTS_ENGINE_RAFT_RAFT_FIXTURE_H

#include "tests/engine/raft/memory_log.h"

enum { GROUP_MAX = 5, HEARTBEAT_MS = 100, ELECTION_MS = 1000 };

struct group_node {
    sdb_raft *raft;
    struct memory_log log;
    bool is_cut;       /* its messages are lost, in both directions */
    bool disk_is_slow; /* its writes are not reported as durable */
    uint64_t write_id, read_ticket;
    unsigned writes, sent[SDB_RAFT_READ_REPLY + 1];
};

struct group {
    struct group_node nodes[GROUP_MAX + 1];
    uint64_t now_ms;
};

sdb_raft_options group_options(uint64_t id, const sdb_raft_config *config, struct memory_log *log);
/* Starts all nodes, of which the first `voters` are members. `limits` may be NULL. */
void group_start(struct group *group, size_t voters, const sdb_raft_options *limits);
/* The same, and elects node 1. */
void group_open(struct group *group, size_t voters, const sdb_raft_options *limits);
void group_close(struct group *group);
/* Handles one output of a node. Returns false if it had none. */
bool group_poll(struct group *group, uint64_t id);
/* Runs until no node has work, without advancing the clock. */
void group_settle(struct group *group);
void group_run(struct group *group, uint64_t duration_ms);
void group_clear_counts(struct group *group);
sdb_raft_info group_info(const struct group *group, uint64_t id);
/* The leader among the nodes that are not cut off, or 0. */
uint64_t group_leader(const struct group *group);

#endif
