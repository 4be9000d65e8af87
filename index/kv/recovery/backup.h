/* SPDX-License-Identifier: Apache-2.0 */
/* backup.h: what the kinds of backup share, and a backup under another key. */
#ifndef SDB_INDEX_KV_RECOVERY_BACKUP_H
#define SDB_INDEX_KV_RECOVERY_BACKUP_H

#include <sdb/db.h>
#include <stdbool.h>

#include "engine/pager/superblock.h"

/* A pinned checkpoint, and where its backup goes. */
struct backup_source {
    sdb_db *db; /* reads the file; for a guest, this is not the program's handle */
    struct superblock superblock;
    struct io *io;    /* of the backup */
    const char *path; /* of the backup, resolved */
};

struct backup_job {
    sdb_status (*copy)(const struct backup_job *job, const struct backup_source *source);
    const char *path;
    sdb_progress_fn progress;
    void *context; /* for `progress` */
    void *state;   /* for `copy` */
    /*
     * The job reads a snapshot of its own, so no checkpoint is made or pinned. It returns SDB_END
     * if it finds that its source has become a guest.
     */
    bool only_reads;
    struct io *io; /* of the backup; NULL: the one that `path` needs */
};

/* Makes a checkpoint and runs the job on it, with any kind of handle. */
SDB_MUST_USE sdb_status sdb__backup_run(sdb_db *db, const struct backup_job *job);

/* Like sdb__backup, but the copy is encrypted as a new file with `key` is, or plain if NULL. */
SDB_MUST_USE sdb_status sdb__backup_with_key(sdb_db *db, const char *path, bool fresh,
                                             const sdb_encryption_key *key,
                                             sdb_progress_fn progress, void *context);

#endif
