/* SPDX-License-Identifier: Apache-2.0 */
/* raft_resign.h: lets the host of a Raft core depose a leader that it knows to be of no use. */
#ifndef SDB_ENGINE_CLUSTER_RAFT_RAFT_RESIGN_H
#define SDB_ENGINE_CLUSTER_RAFT_RAFT_RESIGN_H

#include <sdb/raft.h>

/*
 * Makes the leader a follower, and asks the most current voter to start an election. Unlike a
 * transfer, it does not wait until that voter has all entries, so the uncommitted ones may be lost.
 * This member then starts no election for 3 election timeouts, because its longer log would win.
 */
void sdb__raft_resign(sdb_raft *raft, uint64_t now_ms);

#endif
