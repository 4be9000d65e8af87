/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.h: the logs that descend from a backup, as a tree.
 *
 * Each log names the one before it, and a restore starts a branch. A *history* is a path from the
 * backup to a leaf, like a timeline in PostgreSQL. It is named by the id of its last log.
 *
 *     backup ── log 1 ──┬── log 2 ── log 3        history 3, abandoned by a restore into log 2
 *                       └── log 4 ┄┄ log 6        history 6, with a gap: log 5 was not archived
 */
#ifndef SDB_INDEX_KV_RECOVERY_TIMELINE_H
#define SDB_INDEX_KV_RECOVERY_TIMELINE_H

#include "engine/pager/superblock.h"
#include "wal/wal_archive.h"

/* How a log is related to the backup. The worst link on its path counts. */
enum timeline_link {
    TIMELINE_UNRELATED, /* it is older, of another history, or of another database */
    TIMELINE_EXACT,
    TIMELINE_GUESSED, /* it follows a restore by release 0.4.0, which did not record its origin */
    TIMELINE_GAP      /* commits before its first one are missing */
};

struct timeline_log {
    struct wal_archived archived;
    bool is_live; /* it has segments in the folder that a crash left */

    /* Its readable commits after the backup. first_commit is 0 if there are none. */
    uint64_t start_lsn, end_lsn;
    uint64_t first_commit, last_commit;
    uint64_t first_ms, last_ms;
    bool is_damaged;    /* reading it failed at end_lsn */
    bool needs_key;     /* it is encrypted, and there is no cipher; set only for a listing */
    bool is_incomplete; /* it has, or may have, commits after end_lsn */

    enum timeline_link link;
    struct timeline_log *parent; /* NULL for the backup, and if the log before it is missing */
    bool is_restore;             /* it starts a branch */

    /* Set by sdb__timeline_find_copies. */
    struct wal_place original; /* where the backup's database is as of this log */
    bool is_in_original;       /* the file at the original's path has its commits */
    bool is_copy;              /* nothing shows that the backup's database has its commits */
    bool starts_copy;          /* its parent is not of the same copy */

    /* For restore_plan.c and archive_listing.c. */
    uint64_t history; /* the last log of its branch */
    bool is_allowed, is_continued, is_on_path, precedes_backup;
    struct timeline_log *next;
};

struct timeline {
    struct io *io;
    const sdb_allocator *allocator;
    const char *archive_folder, *log_folder; /* resolved; either may be NULL */
    const struct superblock *backup;         /* its lsn is the end of its last commit */
    struct cipher *cipher;
    sdb_progress_fn progress; /* gets bytes of one log */
    void *context;

    /* Set by sdb__timeline_load. logs[0] is the backup, and a log comes after its parent. */
    struct timeline_log *logs;
    struct timeline_log **by_id; /* all but logs[0] */
    size_t count;
    bool has_database;             /* some log has the backup's database id */
    struct timeline_log *live;     /* or NULL */
    struct superblock *original;   /* of the file that was backed up, if it is still there */
    bool is_replaced;              /* `original` is of another database, which has its path now */
    char original_path[ARCHIVE_LINK_PATH_BYTES];
    uint64_t moved_path; /* as in wal_place: its path if it has moved with the archive; or 0 */
};

/*
 * Finds the logs, reads those that may follow the backup, and links them. Damage is recorded, and
 * is no error. Call sdb__timeline_done in any case.
 */
SDB_MUST_USE sdb_status sdb__timeline_load(struct timeline *timeline);
/* The same for a listing: reads every log whole, and links none. */
SDB_MUST_USE sdb_status sdb__timeline_load_unlinked(struct timeline *timeline);
void sdb__timeline_done(struct timeline *timeline);

/* NULL if there is no such log. */
struct timeline_log *sdb__timeline_find(const struct timeline *timeline, uint64_t log_id);

/* The folders of a log, as for sdb__wal_replay_both. Free *out_owned with the allocator. */
SDB_MUST_USE sdb_status sdb__timeline_folders(const struct timeline *timeline,
                                              const struct timeline_log *log,
                                              const char *out_folders[2], char **out_owned);

/* The number of the commit that starts at `lsn` in the log, or 0. */
SDB_MUST_USE sdb_status sdb__timeline_commit_at(const struct timeline *timeline,
                                                const struct timeline_log *log, uint64_t lsn,
                                                uint64_t *out_commit);

struct timeline_commit {
    uint64_t number, time_ms, lsn;
};

/* Calls `fn` for each readable commit of the log, until it fails. */
typedef sdb_status (*timeline_commit_fn)(void *context, const struct timeline_commit *commit);
SDB_MUST_USE sdb_status sdb__timeline_each_commit(const struct timeline *timeline,
                                                  const struct timeline_log *log,
                                                  timeline_commit_fn fn, void *context);

/* timeline_link.c: the last step of sdb__timeline_load. */
SDB_MUST_USE sdb_status sdb__timeline_link(struct timeline *timeline);

/* timeline_copies.c. `own` is a log that the backup's database has written, or NULL. */
void sdb__timeline_find_copies(struct timeline *timeline, const struct timeline_log *own);

static inline uint64_t timeline_id(const struct timeline_log *log)
{
    return log->archived.identity.log_id;
}

bool sdb__timeline_same_database(const struct timeline_log *a, const struct timeline_log *b);

/* The LSN in its parent at which the log continues. */
static inline uint64_t timeline_fork_lsn(const struct timeline_log *log)
{
    return log->start_lsn > log->archived.first_lsn ? log->start_lsn
                                                    : wal_archived_continues_at(&log->archived);
}

/* True if the log was written in another place than `before`, whose file may still exist. */
static inline bool timeline_changes_place(const struct timeline_log *log,
                                          const struct timeline_log *before)
{
    return log->archived.place.path && before->archived.place.path &&
           !wal_same_place(&log->archived.place, &before->archived.place) &&
           log->archived.succession != WAL_SUCCEEDS_WRITER;
}

/* True if the log's writer is running or has crashed, as far as the archive knows. */
static inline bool timeline_is_open(const struct timeline_log *log)
{
    return log->archived.begun_ms && !log->archived.has_ended && !log->is_live;
}

#endif
