/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_assembly.h: builds the files on which a new cluster is founded.
 *
 * The databases are created in the folder FILE-restoring. They get their names FILE and FILE-shards
 * only when all are complete and checked.
 */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_ASSEMBLY_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_ASSEMBLY_H

#include <sdb/cluster_admin.h>

#include "services/cluster/shard/group_files.h"
#include "services/cluster/shard/shard_catalog.h"

enum { ASSEMBLY_SCRATCH = SDB_SHARD_MAX_GROUPS + 1, ASSEMBLY_MAX_PATH = 3800 };

struct assembly {
    const char *path;
    sdb_cluster_options options; /* for its keys and progress; set it after sdb__assembly_begin */
    struct io *io;
    bool has_folder;
    char folder[ASSEMBLY_MAX_PATH + 16];
    sdb_db *dbs[ASSEMBLY_SCRATCH + 1]; /* by group; the main database is 0 */
};

/* Fails with SDB_EXISTS if the name is in use. sdb__assembly_done follows in any case. */
sdb_status sdb__assembly_begin(struct assembly *assembly, const char *path);
const char *sdb__assembly_path(const struct assembly *assembly, uint32_t group,
                               char out_path[NODE_PATH_MAX]);
/* Opens or creates dbs[group], unless it is open. */
sdb_status sdb__assembly_open(struct assembly *assembly, uint32_t group);
/* The catalog of the main database, which is empty if there is none. The caller frees it. */
sdb_status sdb__assembly_catalog(struct assembly *assembly, struct shard_catalog **out_catalog);
/* Closes, checks and names the databases, which must not be replicated. Each group needs one. */
sdb_status sdb__assembly_finish(struct assembly *assembly, const struct shard_catalog *catalog);
/* Deletes what is left. */
void sdb__assembly_done(struct assembly *assembly);

/*
 * Copies the part of the options that the caller knows, and zeroes the rest. `given` may be NULL.
 */
sdb_status sdb__cluster_options_copy(const sdb_cluster_options *given,
                                     sdb_cluster_options *out_options);

#endif
