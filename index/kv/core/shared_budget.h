/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shared_budget.h: how a handle takes part in a memory budget (sdb/memory_budget.h).
 *
 * A handle that has a pager of its own is a *member*. Its *share* is the memory of its caches.
 * The functions after sdb__budget_join do nothing to a handle that is no member.
 */
#ifndef SDB_INDEX_KV_CORE_SHARED_BUDGET_H
#define SDB_INDEX_KV_CORE_SHARED_BUDGET_H

#include <sdb/memory_budget.h>

/* Keeps a budget alive until sdb_memory_budget_free. NULL is allowed. */
void sdb__budget_retain(sdb_memory_budget *budget);
uint64_t sdb__budget_bytes(const sdb_memory_budget *budget);
/*
 * The cache size from which to derive a size that cannot follow the share later: 1/16 of the
 * handle's budget, or `usual` if it has none. It may be a guest.
 */
uint64_t sdb__budget_part(const sdb_db *db, uint64_t usual);

/* Makes a handle a member of options.memory_budget, if it has one, before its pager is opened. */
SDB_MUST_USE sdb_status sdb__budget_join(sdb_db *db);
/* At the end of the open. From now on, any thread may evict the member's pages. */
void sdb__budget_ready(sdb_db *db);
/* Ends that, and waits for such a thread. */
void sdb__budget_begin_close(sdb_db *db);
/* Gives the share back. No other thread may use the handle. */
void sdb__budget_leave(sdb_db *db);

/* pager_options.on_pressure of a member. */
void sdb__budget_on_pressure(void *db, uint64_t bytes);
/* UINT64_MAX for a handle that is no member. */
uint64_t sdb__budget_share(const sdb_db *db);
/* Divides the share anew among the member's caches. The caller holds no lock of the pager. */
void sdb__budget_apply(sdb_db *db);

#endif
