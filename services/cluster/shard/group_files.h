/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_files.h: the files of the replicas beside a main database. The replica of a group is the
 * folder FILE-shards/CATALOG-GROUP. A marker file lets its deletion resume after a crash.
 */
#ifndef SDB_SERVICES_CLUSTER_SHARD_GROUP_FILES_H
#define SDB_SERVICES_CLUSTER_SHARD_GROUP_FILES_H

#include "services/cluster/node/node_files.h"

#define GROUP_FOLDERS_SUFFIX "-shards"
#define GROUP_DATABASE "/data.sdb"
#define GROUP_DELETION_MARKER ".deleted"

struct group_files {
    sdb_db *main;
    uint64_t catalog_id;
    uint32_t group;
};

/* The replica's folder, followed by `suffix`. */
const char *sdb__group_path(struct group_files files, const char *suffix,
                            char out_path[NODE_PATH_MAX]);
/* Returns SDB_OK or SDB_NOTFOUND for the file at that path. */
sdb_status sdb__group_find_file(struct group_files files, const char *suffix);
/* Creates an empty file at that path, durably. */
sdb_status sdb__group_create_marker(struct group_files files, const char *suffix);
sdb_status sdb__group_create_folder(struct group_files files);
/* Opens or creates the replica's database, with options like those of the main database. */
sdb_status sdb__group_open_database(struct group_files files, uint64_t cache_bytes,
                                    sdb_db **out_db);
/* Opens it if it has the group's rows, and otherwise returns SDB_NOTFOUND. */
sdb_status sdb__group_open_stopped(struct group_files files, sdb_db **out_db,
                                   struct node_extent *out_extent);
sdb_status sdb__group_delete_files(struct group_files files);

#endif
