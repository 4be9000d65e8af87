/* SPDX-License-Identifier: Apache-2.0 */
/* leaked_trees.h: frees dropped trees that cannot be walked because a page is damaged. */
#ifndef SDB_INDEX_KV_CORE_LEAKED_TREES_H
#define SDB_INDEX_KV_CORE_LEAKED_TREES_H

#include "index/kv/core/database.h"

/*
 * If there are leaked trees, makes a checkpoint, reads all of it, and frees them. They stay leaked,
 * without an error, while a live tree is damaged too. Takes checkpoint_lock and commit_lock.
 */
SDB_MUST_USE sdb_status sdb__leaked_reclaim(sdb_db *db);

#endif
