/* SPDX-License-Identifier: Apache-2.0 */
/* unshared.h: a look inside a handle, apart from the workload, whose names clash with its. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_UNSHARED_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_UNSHARED_H

#include <sdb/txn.h>
#include <stdbool.h>

/* True if a handle wanted to share its file, and could not. */
bool has_opened_unshared(const sdb_db *db);
/* Whether it was opened as a lazy reader, and has not been promoted. */
bool is_lazy_reader(const sdb_db *db);
/* Begins a transaction as SQL does, so that a lazy handle is promoted at the first change. */
sdb_status begin_lazily(sdb_db *db, unsigned flags, sdb_txn **out_txn);
/* sdb_txn_commit, whose pipeline calls `under_lock` while it has the commit lock. */
sdb_status commit_with_callback(sdb_txn *txn, sdb_status (*under_lock)(void *), void *context);

#endif
