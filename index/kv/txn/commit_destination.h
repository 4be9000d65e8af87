/* SPDX-License-Identifier: Apache-2.0 */
/* commit_destination.h: whether a commit still goes where the next open will look for it. */
#ifndef SDB_INDEX_KV_TXN_COMMIT_DESTINATION_H
#define SDB_INDEX_KV_TXN_COMMIT_DESTINATION_H

#include "index/kv/txn/commit.h"

/* Fails if another program has overwritten or truncated the file. */
SDB_MUST_USE sdb_status sdb__commit_check_contents(sdb_db *db);
/*
 * A later open of the path would not find a commit in a file or a log that has been overwritten,
 * replaced or deleted. Commits in quick succession share one check, and so need no system call.
 */
SDB_MUST_USE sdb_status sdb__commit_check_destination(sdb_db *db, bool is_full);

#endif
