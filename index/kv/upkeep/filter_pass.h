/* SPDX-License-Identifier: Apache-2.0 */
/* filter_pass.h: one pass of a compaction filter, as a series of batches. One thread at a time. */
#ifndef SDB_INDEX_KV_UPKEEP_FILTER_PASS_H
#define SDB_INDEX_KV_UPKEEP_FILTER_PASS_H

#include <sdb/compaction_filter.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "engine/base/mem.h"

/* What all passes of a filter share. */
struct filter_task {
    sdb_keyspace *keyspace;
    sdb_compaction_filter_fn fn;
    void *context;
    uint64_t bytes_per_second; /* 0: no limit */
    _Atomic bool must_stop;    /* a running batch then ends with SDB_CANCELLED */
};

/* All zero at its start, except for `range`. */
struct filter_pass {
    const sdb_range *range; /* borrowed; NULL: the whole keyspace */
    struct buffer next_key; /* smaller keys are done */
    struct buffer last_key; /* the greatest one when the pass began */
    bool has_begun, has_ended;
    unsigned entry_limit;   /* of the next batch; 0: the maximum */
    unsigned lost_attempts; /* of batches that had only the entry at next_key */
    uint64_t done_bytes;    /* of the entries before next_key */
};

/* SDB_OK if the keyspace exists and may have a filter. */
SDB_MUST_USE sdb_status sdb__filter_check_keyspace(const sdb_keyspace *keyspace);

/*
 * Filters and commits the next batch. *out_counts is what it adds to the statistics, also after an
 * error. A conflict is no error: the pass then stays where it was, as it does after one.
 * SDB_NOTFOUND: the keyspace has been dropped.
 */
SDB_MUST_USE sdb_status sdb__filter_pass_step(const struct filter_task *task,
                                              struct filter_pass *pass,
                                              sdb_compaction_filter_stats *out_counts);

/* Frees its memory, and puts it back to its start. */
void sdb__filter_pass_reset(struct filter_pass *pass, const sdb_allocator *allocator);

#endif
