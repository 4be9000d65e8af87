/* SPDX-License-Identifier: Apache-2.0 */
/* memory_log.h: a Raft log in memory, for the hosts that tests use. It aborts without memory. */
#ifndef SDB_TESTS_ENGINE_RAFT_MEMORY_LOG_H
#define SDB_TESTS_ENGINE_RAFT_MEMORY_LOG_H

#include <sdb/raft.h>

/* Zero-initialize. */
struct memory_log {
    uint64_t compacted_index, compacted_term;
    sdb_raft_entry *entries;
    size_t count, capacity;
    uint64_t reads; /* calls of memory_log_read */
};

uint64_t memory_log_last(const struct memory_log *log);
/* NULL if the log does not have it. */
const sdb_raft_entry *memory_log_at(const struct memory_log *log, uint64_t index);
/* Copies the entry, and drops those from its index on. */
void memory_log_put(struct memory_log *log, const sdb_raft_entry *entry);
/* Stores the snapshot position and the entries of an output. */
void memory_log_store(struct memory_log *log, const sdb_raft_output *output);
void memory_log_reset(struct memory_log *log, uint64_t index, uint64_t term);
void memory_log_compact(struct memory_log *log, uint64_t index);
void memory_log_done(struct memory_log *log);
/* An sdb_raft_read_fn whose context is the log. */
sdb_status memory_log_read(void *context, uint64_t index, sdb_raft_entry *out_entry);
/* Sets the callback and the log's bounds. */
void memory_log_describe(struct memory_log *log, sdb_raft_options *options);

#endif
