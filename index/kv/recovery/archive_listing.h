/* SPDX-License-Identifier: Apache-2.0 */
/* archive_listing.h: the histories and commits of an archive folder, without a backup. */
#ifndef SDB_INDEX_KV_RECOVERY_ARCHIVE_LISTING_H
#define SDB_INDEX_KV_RECOVERY_ARCHIVE_LISTING_H

#include "index/kv/recovery/timeline.h"

enum branch_state {
    BRANCH_COMPLETE,
    BRANCH_OPEN, /* its writer is running or has crashed */
    BRANCH_DAMAGED,
    BRANCH_ENCRYPTED /* its commits cannot be read without its database and key */
};

/* The part of a history that one file wrote without a restore or a gap. */
struct archive_branch {
    uint64_t history; /* its last log, which sdb_restore_options.history takes */
    uint64_t parent;  /* the history that it leaves or continues; 0: none in the archive */
    uint8_t database_id[16];
    uint64_t first_commit, last_commit; /* 0 if none can be read */
    uint64_t first_ms, last_ms;
    enum branch_state state;
    struct wal_writer writer; /* of its last log */
};

struct archive_listing {
    const char *folder;
    /* A database or a backup, or NULL. Only its logs are listed, and they are read with `key`. */
    const char *database;
    const sdb_encryption_key *key;
    /* Set one of the two. Any status but SDB_OK ends the listing with that status. */
    sdb_status (*branch)(void *context, const struct archive_branch *branch);
    sdb_status (*commit)(void *context, uint64_t history, const struct timeline_commit *commit);
    sdb_progress_fn progress; /* not NULL */
    void *context;
};

/*
 * Reads the whole archive. SDB_NOTFOUND if the folder is missing, or has no log to list.
 * SDB_CORRUPT, after the listing, if a branch is damaged.
 */
SDB_MUST_USE sdb_status sdb__archive_folder_list(const struct archive_listing *listing);

#endif
