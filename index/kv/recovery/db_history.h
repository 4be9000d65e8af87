/* SPDX-License-Identifier: Apache-2.0 */
/* db_history.h: points in the history of a database, and the new history after a restore. */
#ifndef SDB_INDEX_KV_RECOVERY_DB_HISTORY_H
#define SDB_INDEX_KV_RECOVERY_DB_HISTORY_H

#include <sdb/changes.h>
#include <stdbool.h>

/* A new history skips at least this many LSNs. */
#define HISTORY_SKIP_MIN_BYTES (UINT64_C(1) << 34)

/* The state after a commit. */
struct history_point {
    uint64_t lsn;                /* of the next commit, in this file */
    bool is_replicated;
    uint64_t sequence, checksum; /* if it is replicated: the same on every member */
};

struct history {
    uint64_t restored_ms; /* 0 if it was never restored; if pending, the time of the open */
    uint64_t first_lsn;   /* of the log that is still there; it may be inside a commit */
    struct history_point end;
};

/* Also works in a process that does not own the file. */
SDB_MUST_USE sdb_status sdb__history_read(sdb_db *db, struct history *out_history);

/* Like sdb_changes_open, but an LSN of 0 is the start of the first log. */
SDB_MUST_USE sdb_status sdb__changes_open_at(sdb_db *db, uint64_t lsn, uint64_t keep_bytes,
                                             sdb_changes **out_changes);
/* A stream from the end of the log that never delays an erasure, and loses its position instead. */
SDB_MUST_USE sdb_status sdb__changes_open_yielding(sdb_db *db, uint64_t keep_bytes,
                                                   sdb_changes **out_changes);
/* The point of sdb_changes_position. A stream opened before the log's end has only its LSN. */
struct history_point sdb__changes_point(const sdb_changes *changes);

/*
 * Durably moves the database's LSN past those of the history that a restore has undone, and records
 * the time. The handle must not have created a log yet. If other threads use it, the caller holds
 * checkpoint_lock and commit_lock.
 */
SDB_MUST_USE sdb_status sdb__history_begin(sdb_db *db);

/* The same for a file that is not open. `key` may be NULL. */
SDB_MUST_USE sdb_status sdb__history_begin_file(const char *path, const sdb_encryption_key *key);

/* The last commit in the checkpoint of a local file, and when that was written. Needs no key. */
SDB_MUST_USE sdb_status sdb__history_of_file(const char *path, uint64_t *out_commit,
                                             uint64_t *out_written_ms);

/*
 * The last step of a writable open. A pending history stays pending, and nothing is written, unless
 * the handle has a log shipper, which needs the final LSN.
 */
SDB_MUST_USE sdb_status sdb__history_open(sdb_db *db);

/* Makes a new history pending, during an open that loses commits. The next checkpoint stores it. */
void sdb__history_end(sdb_db *db);
/* The same before a dump is loaded, if this handle owns the database and it has had no commit. */
void sdb__history_end_if_unused(sdb_db *db);

#endif
