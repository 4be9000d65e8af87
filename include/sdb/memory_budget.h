/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/memory_budget.h: one amount of memory for many open databases, such as one for each tenant.
 *
 *     sdb_memory_budget_new(256 << 20, &options.memory_budget);
 *     sdb_open("tenant1.sdb", &options, &first);
 *     sdb_open("tenant2.sdb", &options, &second);
 *
 * Each database starts with the smallest cache. One that misses its cache takes free memory, then
 * that of idle databases, and then that of busy ones until they have equal shares.
 * docs/engine/memory-budget.md says what the budget covers. Any thread may call these functions.
 */
#ifndef SDB_MEMORY_BUDGET_H
#define SDB_MEMORY_BUDGET_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Creates a budget for sdb_options.memory_budget. SDB_INVALID: `bytes` is below 2 MiB.
 *
 * An open database needs about 1 MiB of it, with the default page size, and sdb_open returns
 * SDB_LIMIT if that is not left. :memory: is not counted. These defaults change:
 *
 *     cache_bytes                             the whole budget
 *     version_bytes                           at most 1/4 of it
 *     txn_memory_bytes, checkpoint_bytes      at most 1/16 of it
 *     lsm_memory_bytes                        at most 1/64 of it
 *
 * Each of them is at least 1 MiB. After fork(), the child has an unused budget of the same size.
 */
SDB_API SDB_MUST_USE sdb_status sdb_memory_budget_new(uint64_t bytes,
                                                      sdb_memory_budget **out_budget);

/* Gives up the caller's reference. Databases that are open keep the budget. NULL is allowed. */
SDB_API void sdb_memory_budget_free(sdb_memory_budget *budget);

typedef struct sdb_memory_budget_stats {
    size_t size; /* sizeof(sdb_memory_budget_stats), set by the caller */
    uint64_t limit_bytes;
    uint64_t assigned_bytes; /* to the open databases, which may use less */
    uint64_t least_bytes;    /* the part of that which they cannot give up */
    uint64_t databases;
    uint64_t reclaimed_bytes; /* in all, that one database has taken from another */
} sdb_memory_budget_stats;

/* Fills *out_stats, as far as its `size` reaches. */
SDB_API SDB_MUST_USE sdb_status sdb_memory_budget_stat(sdb_memory_budget *budget,
                                                       sdb_memory_budget_stats *out_stats);

#ifdef __cplusplus
}
#endif
#endif
