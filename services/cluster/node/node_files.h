/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_files.h: the files of a member whose node is not running.
 *
 * A member syncs only its Raft log, so after a crash the database lacks acknowledged writes. Any
 * use of the database without its node must first replay the log. Any thread may call these.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_FILES_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_FILES_H

#include <sdb/replication.h>

#include "engine/io/io.h"

#define NODE_FOLDER_SUFFIX "-raft"

enum { NODE_PATH_MAX = 4200 };

struct node_extent {
    uint64_t cluster_id; /* 0: the database is not a member */
    sdb_position last;   /* of the log, or of the database if that is later */
};

/* Returns SDB_NOTFOUND for a member that has not received its cluster's data. */
sdb_status sdb__node_files_extent(sdb_db *db, struct node_extent *out_extent);
/*
 * Applies to `target`, which is `member` or a backup of it, the entries of the member's log that it
 * lacks, committed or not, and makes it an ordinary database. *out_commits counts the commits.
 */
sdb_status sdb__node_files_replay(sdb_db *member, sdb_db *target, uint64_t *out_commits);
/* The same in place, and deletes the log. After a crash, it can be repeated. */
sdb_status sdb__node_files_detach(sdb_db *db, uint64_t *out_commits);

/* Deletes a folder with up to 3 levels of contents. A missing folder is no failure. */
sdb_status sdb__node_files_remove(struct io *io, const char *folder);

#endif
