/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shared_log.h: the log of a shared database, as the change streams of all processes need it.
 *
 * A stream publishes the LSNs that it keeps as a range lock, and a guest's stream reads the segment
 * files itself. Each owner has a log of its own, which continues the LSNs of the last one. When a
 * log ends, the segments that streams keep are *retained* in the folder NAME-changes.
 *
 * The first log of a new history starts after skipped LSNs (db_history.c). A stream that is still
 * before them keeps that log as if they had not been skipped.
 */
#ifndef SDB_INDEX_KV_RECOVERY_SHARED_LOG_H
#define SDB_INDEX_KV_RECOVERY_SHARED_LOG_H

#include "index/kv/core/database.h"
#include "index/kv/core/range_lock.h"
#include "wal/wal_stream.h"

/* A firm stream delays an erasure. A yielding one keeps no log while an erasure is pending. */
enum stream_kind { STREAM_FIRM, STREAM_YIELDING };

/* Where the range locks of a kind begin. */
static inline int64_t stream_lock_base(enum stream_kind kind)
{
    return kind == STREAM_FIRM ? STREAM_BYTES : YIELDING_STREAM_BYTES;
}

/* A yielding stream gives way to an erasure, and to a lack of disk space. */
static inline bool stream_keeps_log(const sdb_db *db, enum stream_kind kind)
{
    enum { SHORT_BUDGET = 4 << 20 };
    const uint64_t budget = db->log_budget;
    const bool is_short = budget && budget < SHORT_BUDGET && budget < db->options.log_limit_bytes;

    return kind == STREAM_FIRM || db->guest || !(db->erasure.is_on || is_short);
}

/* Lowers `lsn` to what the streams of any process keep. */
uint64_t sdb__streams_oldest(sdb_db *db, uint64_t lsn);
/*
 * Retains segments of a log that has ended at db->lsn and is about to be removed. If that fails,
 * the streams get SDB_NOTFOUND.
 */
void sdb__streams_retain(sdb_db *db, const char *folder, uint64_t log_id); /* folder NULL: any */
/* Whether any process has a change stream on this very file. */
bool sdb__streams_exist(sdb_db *db);
/* Removes the retained segments that no stream keeps. */
void sdb__streams_tidy(sdb_db *db);
/* Opens the segment that has `lsn`: one of log `log_id`, or a retained one. SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__streams_locate(sdb_db *db, uint64_t log_id, uint64_t lsn,
                                            struct wal_located *out);
/*
 * If log `log_id` or a retained one follows *lsn after skipped LSNs, and still has its first
 * segment, moves *lsn to its start. Otherwise *lsn stays.
 */
SDB_MUST_USE sdb_status sdb__streams_skip(sdb_db *db, uint64_t log_id, uint64_t *lsn);

#endif
