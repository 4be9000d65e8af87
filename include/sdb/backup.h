/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/backup.h: backups without deleted data, incremental backup, and the log archive that a file
 * remembers. sdb/db.h has the backup of all pages, and the restore.
 */
#ifndef SDB_BACKUP_H
#define SDB_BACKUP_H

#include <sdb/db.h>
#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Like sdb_backup, but the copy has no data that was deleted or replaced before the call, and no
 * old name: that of a renamed table, or an unused one of a graph. The database's disk may be full.
 * Compression dictionaries are trained again. `progress` gets estimates, and may be NULL.
 *
 * Tables and indexes of the SQL schema that still store deleted rows are merged. If the database
 * has a log archive, that happens in the database, so that the copy can be rolled forward.
 * Otherwise the database is only read, and a copy that had to be merged, or had an old name, is
 * a new database, which sdb_restore and sdb_backup_incremental refuse.
 *   SDB_INVALID The database has a log archive that could not roll the copy forward, because it
 *               keeps an old name, or could not be merged. sdb_errmsg has the cause.
 *   SDB_BUSY    A prepared transaction is in the way.
 *   SDB_EXISTS  There is a file at `path`.
 */
SDB_API SDB_MUST_USE sdb_status sdb_backup_clean(sdb_db *db, const char *path,
                                                 sdb_progress_fn progress, void *context);

/* Returns `size` bytes of memory, which stay the caller's, or NULL. */
typedef void *(*sdb_image_fn)(void *context, uint64_t size);

enum { SDB_BACKUP_READONLY = 1 }; /* never commit to the database, as if it were open read-only */

/*
 * Writes the bytes of such a copy to the memory that `allocate` returns, and uses no disk. It needs
 * as much memory again while it runs. It may still fail after its one call of `allocate`.
 * `flags` is 0 or SDB_BACKUP_READONLY. Where sdb_backup_clean gives SDB_INVALID, this makes a clean
 * copy that is a new database, and returns SDB_END.
 */
SDB_API SDB_MUST_USE sdb_status sdb_backup_to_memory(sdb_db *db, unsigned flags,
                                                     sdb_image_fn allocate, void *context);

/*
 * Opens a private copy of the bytes of a database file, in memory. `options` may be NULL, and must
 * not share or archive it. Changes end with the handle.
 */
SDB_API SDB_MUST_USE sdb_status sdb_open_image(sdb_slice image, const sdb_options *options,
                                               sdb_db **out_db);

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

typedef struct sdb_log_archive_info {
    size_t size;         /* sizeof(sdb_log_archive_info), set by the caller */
    char location[1024]; /* a folder or a URL; empty if the database has no archive */
    char warning[1024];  /* empty, or why commits would not reach that archive, and so fail */
} sdb_log_archive_info;

/*
 * Returns the archive of the handle, or else the one that its file remembers. A writer without
 * sdb_options.archive_folder uses the latter, unless the file is a copy or has been moved, the
 * folder is missing or not writable, or the archive has a URL and no handle ships it. Its commits
 * then fail with SDB_READONLY and the text of `warning`. A read-only handle gets the warning that a
 * writer would if no handle shipped the archive. Any thread may call it.
 */
SDB_API SDB_MUST_USE sdb_status sdb_log_archive_stat(sdb_db *db, sdb_log_archive_info *out_info);

/*
 * Makes the file at `path` forget its archive, which is not changed. `options` may be NULL, and
 * gives the key and the merge operators. SDB_BUSY: the database is open.
 */
SDB_API SDB_MUST_USE sdb_status sdb_log_archive_forget(const char *path,
                                                       const sdb_options *options);

#ifdef __cplusplus
}
#endif
#endif
