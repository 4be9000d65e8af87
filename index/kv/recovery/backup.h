/* SPDX-License-Identifier: Apache-2.0 */
/* backup.h: what the kinds of backup share, and a backup under another key. */
#ifndef SDB_INDEX_KV_RECOVERY_BACKUP_H
#define SDB_INDEX_KV_RECOVERY_BACKUP_H

#include <sdb/db.h>
#include <stdbool.h>

#include "engine/pager/superblock.h"

/* Ends the refusal of a backup that belongs to no known database. */
#define BACKUP_MERGED_HINT                                                                         \
    "; a copy from VACUUM INTO, sqlite3_serialize or backup --clean is a new database if "         \
    "deleted rows or old names had to be removed from it"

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
};

/* Sets all but the superblock, for a backup of `db` at `path`. The second call frees that. */
SDB_MUST_USE sdb_status sdb__backup_target_open(sdb_db *db, const char *path,
                                                struct backup_source *out);
void sdb__backup_target_close(struct backup_source *source);

/*
 * Calls `read` with a handle that has a guest's file and log open for reading. It asks the owner
 * for no checkpoint, unless the owner keeps making its own (share/guest_admin.c).
 */
SDB_MUST_USE sdb_status sdb__guest_read_file(sdb_db *db, sdb_status (*read)(void *, sdb_db *),
                                             void *context);

/* Makes a checkpoint and runs the job on it, with any kind of handle. */
SDB_MUST_USE sdb_status sdb__backup_run(sdb_db *db, const struct backup_job *job);

/* Like sdb__backup, but the copy is encrypted as a new file with `key` is, or plain if NULL. */
SDB_MUST_USE sdb_status sdb__backup_with_key(sdb_db *db, const char *path, bool fresh,
                                             const sdb_encryption_key *key,
                                             sdb_progress_fn progress, void *context);

#endif
