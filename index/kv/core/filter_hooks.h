/* SPDX-License-Identifier: Apache-2.0 */
/*
 * filter_hooks.h: what closing, dropping and fork() need of compaction filters
 * (upkeep/compaction_filter.c). None of these does anything on a handle that never had a filter.
 */
#ifndef SDB_INDEX_KV_CORE_FILTER_HOOKS_H
#define SDB_INDEX_KV_CORE_FILTER_HOOKS_H

#include <sdb/kv.h>
#include <stdbool.h>

/* Waits until the background thread has left the handle, and keeps it away. No lock may be held. */
void sdb__filters_suspend(sdb_db *db);
/* Undoes that, after a close was refused. */
void sdb__filters_resume(sdb_db *db);
/* Refuses a drop by the runner of another filter, which could not wait for this one. */
SDB_MUST_USE sdb_status sdb__filters_check_drop(sdb_keyspace *keyspace);
/* Removes a keyspace's filter. It waits for a running batch, unless a filter is the caller. */
void sdb__filters_remove(sdb_keyspace *keyspace);
/* Whether the background thread has ever been needed. Async-signal-safe. */
bool sdb__filters_have_thread(sdb_db *db);

#endif
