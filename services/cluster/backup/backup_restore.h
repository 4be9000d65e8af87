/* SPDX-License-Identifier: Apache-2.0 */
/* backup_restore.h: turns a full backup, and the increments after it, into a cluster's files. */
#ifndef SDB_SERVICES_CLUSTER_BACKUP_BACKUP_RESTORE_H
#define SDB_SERVICES_CLUSTER_BACKUP_BACKUP_RESTORE_H

#include "services/cluster/backup/backup_assembly.h"
#include "services/cluster/backup/backup_format.h"

struct restoration {
    struct assembly files;
    uint64_t until_ms;     /* commits after this time are left out */
    bool has_backup;       /* the first stream is complete */
    struct backup_cut cut; /* what the streams so far have reached */

    sdb_keyspace *pieces; /* private from here on */
    struct {
        sdb_replication *replication;
        uint64_t copied_bytes;
        bool is_complete; /* it has reached `until_ms` */
    } groups[SDB_SHARD_MAX_GROUPS + 1];
};

/* `until_ms` is UINT64_MAX for no limit. Free *out_restoration, which is set unless it is NULL. */
sdb_status sdb__restoration_new(const char *path, uint64_t until_ms,
                                struct restoration **out_restoration);
/*
 * The `visit` of a backup_reader whose context is the restoration. Fails with SDB_CONFLICT for an
 * increment that does not continue the cut.
 */
sdb_status sdb__restoration_visit(void *restoration, const struct backup_reader *reader,
                                  const struct backup_record *record);
/* After the last complete stream: creates the files. */
sdb_status sdb__restoration_finish(struct restoration *restoration, sdb_cluster_result *out_result);
void sdb__restoration_free(struct restoration *restoration); /* NULL is allowed */

#endif
