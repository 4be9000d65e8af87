/* SPDX-License-Identifier: Apache-2.0 */
/* raft_fetch.h: lets the host of a Raft core read its log asynchronously. */
#ifndef SDB_ENGINE_CLUSTER_RAFT_RAFT_FETCH_H
#define SDB_ENGINE_CLUSTER_RAFT_RAFT_FETCH_H

#include <sdb/raft.h>

/*
 * Like sdb_raft_read_fn, but it may return SDB_END if the entry is not in memory. The core then
 * goes on with the entries before it, and asks again in each poll. `consumer` is the follower that
 * needs the entry, or this member's id if it is to be applied. The callback may inspect the core.
 */
typedef sdb_status raft_fetch_fn(void *context, uint64_t consumer, uint64_t index,
                                 sdb_raft_entry *out_entry);

/* From now on, `fetch` is called instead of options.read_entry, with the same context. */
void sdb__raft_set_fetch(sdb_raft *raft, raft_fetch_fn *fetch);

/* Returns an entry that the core has in memory, borrowed until the core changes; or NULL. */
const sdb_raft_entry *sdb__raft_cached_entry(const sdb_raft *raft, uint64_t index);

#endif
