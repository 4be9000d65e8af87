/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/cluster_admin.h: work on the files of a cluster whose servers are stopped. It is part of
 * libsdb-server. docs/cluster/cluster.md is the manual. Any thread may call these functions.
 */
#ifndef SDB_CLUSTER_ADMIN_H
#define SDB_CLUSTER_ADMIN_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Makes the file of a cluster's member, or of a read replica, an ordinary database. It first
 * applies the commits that only the Raft log FILE-raft has, as after a crash, and then deletes that
 * folder. *out_commits, which may be NULL, is their number. FILE-shards is not changed.
 *
 * SDB_BUSY: a server has the file open. SDB_INVALID: the log belongs to another file.
 */
SDB_API SDB_MUST_USE sdb_status sdb_cluster_detach(sdb_db *db, uint64_t *out_commits);

#ifdef __cplusplus
}
#endif
#endif
