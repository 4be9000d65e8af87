/* SPDX-License-Identifier: Apache-2.0 */
/* log_archive.h: the archive of a writer's log, which the file remembers for later writers. */
#ifndef SDB_INDEX_KV_CORE_LOG_ARCHIVE_H
#define SDB_INDEX_KV_CORE_LOG_ARCHIVE_H

#include <sdb/backup.h>

#include "wal/wal.h"
#include "wal/wal_writer.h"

/* Part of the message of a commit that is refused for the sake of the archive. */
#define NOT_ARCHIVED_TEXT "are refused: they would not be archived in"

/*
 * At a writable open, before recovery: uses the remembered archive, unless the caller gave one.
 * SDB_INVALID if the file has one and the handle has no log.
 */
SDB_MUST_USE sdb_status sdb__log_archive_adopt(sdb_db *db);

/*
 * Before a handle's first commit. SDB_READONLY: its commits would not reach the archive that the
 * file remembers, or the file could not remember the handle's.
 */
SDB_MUST_USE sdb_status sdb__log_archive_admit(sdb_db *db);
/* The same from time to time, for an owner whose log a shipper in another handle needs. */
SDB_MUST_USE sdb_status sdb__log_archive_check_shipper(sdb_db *db);
/* Exempts a temporary or unfinished copy from that. Call it before the handle is used. */
void sdb__log_archive_ignore(sdb_db *db);
/* Whether the handle uses the remembered folder, and that is missing or not writable. */
bool sdb__log_archive_is_unavailable(sdb_db *db);

/* Makes the file remember the handle's archive now, and not at its first commit. */
SDB_MUST_USE sdb_status sdb__log_archive_store(sdb_db *db);

/*
 * The two steps around the superblock that announces a new log, under checkpoint_lock and
 * commit_lock. The log is archived later, so their failures are background errors.
 * The second takes the result of the first.
 */
enum wal_succession sdb__log_archive_remember(sdb_db *db);
void sdb__log_archive_begin(sdb_db *db, struct wal *wal, enum wal_succession succession);

/* Has the segments that the next trim archives state their features. Under checkpoint_lock. */
void sdb__log_archive_prepare_trim(sdb_db *db);

/* Archives the rest of a log that has ended, or keeps it for the shipper that the file names. */
SDB_MUST_USE sdb_status sdb__log_archive_end(sdb_db *db, const char *folder, uint64_t log_id,
                                             uint64_t end_lsn);
/* The same for the handle's own log, after its last commit. */
SDB_MUST_USE sdb_status sdb__log_archive_close(sdb_db *db);

/* sdb_log_archive_stat of the handle's own file, whose newest superblock is given. */
struct superblock;
SDB_MUST_USE sdb_status sdb__log_archive_describe(sdb_db *db, const struct superblock *superblock,
                                                  sdb_log_archive_info *out_info);

/*
 * SDB_OK if the database has an archive, even one that commits do not reach now. SDB_END if it has
 * none, or is a copy that only remembers that of its original. The second takes its superblock.
 */
SDB_MUST_USE sdb_status sdb__log_archive_find_own(sdb_db *db);
SDB_MUST_USE sdb_status sdb__log_archive_find_own_in(sdb_db *db,
                                                     const struct superblock *superblock);

/* Durably clears the remembered archive. The handle has no threads, and is closed next. */
SDB_MUST_USE sdb_status sdb__log_archive_clear(sdb_db *db);

#endif
