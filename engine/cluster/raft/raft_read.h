/* SPDX-License-Identifier: Apache-2.0 */
/* raft_read.h: lets the host of a Raft core use a read as a check of the quorum. */
#ifndef SDB_ENGINE_CLUSTER_RAFT_RAFT_READ_H
#define SDB_ENGINE_CLUSTER_RAFT_RAFT_READ_H

#include <sdb/raft.h>

/* The last ticket of sdb_raft_read that a quorum has confirmed. Its index may not be applied. */
uint64_t sdb__raft_confirmed_ticket(const sdb_raft *raft);

#endif
