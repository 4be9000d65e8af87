/* SPDX-License-Identifier: Apache-2.0 */
/* sdb/backup.h: incremental backup. sdb/db.h has the full backup and the restore. */
#ifndef SDB_BACKUP_H
#define SDB_BACKUP_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_backup_result {
    size_t size;           /* sizeof(sdb_backup_result), set by the caller */
    uint64_t commit;       /* the last commit in the backup */
    uint64_t copied_bytes; /* of pages and large values */
    uint64_t reused_bytes; /* of those that the backup had already */
} sdb_backup_result;

/*
 * Brings the backup at `path` up to date, or creates it, while readers and writers go on. It reads
 * both page maps, and copies only the pages and large values whose checksums differ. The result is
 * an ordinary database file like that of sdb_backup, with the key of `db`, and is synced.
 *
 * After an error or a crash, an existing backup has its old state or the new one. So it grows by up
 * to the size of the changes, and later calls reuse that space. A crash during the first call
 * leaves a file that is no database, and must be removed. What is reused is not read: verify it
 * with sdb_check_file. An encrypted file from sdb_backup is copied in full the first time.
 *
 * Any thread may call it. `progress` (bytes to copy) and `out_result` may be NULL.
 *   SDB_INVALID    `path` is not a backup of this database, has been changed, or is newer than it.
 *   SDB_WRONG_KEY  `path` is not encrypted with the data key of `db`.
 *   SDB_BUSY       `path` is open.
 *   SDB_CORRUPT    Data that must be copied is damaged, or a page map is.
 */
SDB_API SDB_MUST_USE sdb_status sdb_backup_incremental(sdb_db *db, const char *path,
                                                       sdb_progress_fn progress, void *context,
                                                       sdb_backup_result *out_result);

#ifdef __cplusplus
}
#endif
#endif
