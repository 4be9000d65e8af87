/* SPDX-License-Identifier: Apache-2.0 */
/*
 * disk_room.h: admission control for disk space, so that a full database can always delete.
 *
 * Pages are never overwritten, so the space of deleted data is free only after a checkpoint, which
 * first needs new space for every dirty page. A change that is accepted without that space cannot
 * be undone, and would fail every later checkpoint and recovery.
 *
 * Invariant: after each change, the disk has room for the next checkpoint, for two log segments,
 * and for the reserve that the change's level must leave. Each level leaves more than the one
 * before, so what frees space can go on when what takes space has been refused. New copies of
 * existing pages may borrow from the reserve, since their checkpoint frees the old ones.
 *
 * A measurement grants a *credit* of half the space that is not needed. A change subtracts a cheap
 * upper bound of its cost, and only an exhausted credit causes a system call. The disk is *short*
 * while less than twice the whole reserve is free. There is no credit then, and each checkpoint
 * returns the file's free blocks to the file system, where the log can use them too.
 *
 * The last phase of a two-phase commit cannot be refused. So each measurement also leaves the room
 * that has been *promised* to the prepared transactions (prepared_room.h).
 *
 * Blocks that no checkpoint names, such as those of a spill, need no claim: they are free again
 * after a failure or a crash. The implementation is upkeep/disk_room.c.
 */
#ifndef SDB_INDEX_KV_CORE_DISK_ROOM_H
#define SDB_INDEX_KV_CORE_DISK_ROOM_H

#include "index/kv/core/database.h"

enum room_level {
    ROOM_DROP,    /* drops or empties keyspaces; leaves room for one more checkpoint */
    ROOM_REWRITE, /* compaction, vacuum and erasure, which give back what they take */
    ROOM_DELETE,  /* deletes much more than it puts; also leaves room for a compaction */
    ROOM_MIXED,   /* deletes some keys, or marks rows as deleted */
    ROOM_ADD
};

struct room_claim {
    enum room_level level;
    uint64_t log_bytes, page_bytes; /* upper bounds of what is not on the disk yet */
    uint64_t replaced_bytes;        /* of page_bytes: the checkpoint frees as much again */
    uint64_t spill_bytes;           /* in the file, and free for pages once they are applied */
    const struct write_set *writes; /* of the commit, or NULL */
    bool counts_promised;           /* the cheap bound for prepared transactions will not do */
    /* Results of a measurement. */
    uint64_t owed_bytes; /* without the reserve */
    uint64_t needed_bytes, free_bytes;
    bool uses_reserve; /* it would not have fitted at ROOM_ADD */
};

/* a - b, or 0 if b is larger. */
static inline uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Subtracts from the credit, if that suffices. Under commit_lock. */
static inline bool disk_room_spend(sdb_db *db, uint64_t bytes)
{
    const uint64_t credit = atomic_load_explicit(&db->room.credit, memory_order_relaxed);

    if (credit <= bytes) return false;
    atomic_store_explicit(&db->room.credit, credit - bytes, memory_order_relaxed);
    return true;
}

static inline bool disk_is_short(const sdb_db *db)
{
    return atomic_load_explicit(&db->room.is_short, memory_order_relaxed);
}

/* What a level leaves free beside the page map and room to compact. All sizes are in bytes. */
uint64_t sdb__disk_room_reserve(uint64_t page, uint64_t content, enum room_level level);
/* Measures the disk, renews the credit, and returns whether the claim fits. Under commit_lock. */
bool sdb__disk_room_measure(sdb_db *db, struct room_claim *claim);
/* Returns SDB_FULL, with the message for a claim that has not fitted. */
SDB_MUST_USE sdb_status sdb__disk_room_refuse(sdb_db *db, const struct room_claim *claim);

/* The callers of the following hold neither checkpoint_lock nor commit_lock. */

/*
 * Frees what can be freed, so that the claim may be measured again. `attempt` counts from 0, and
 * a later one refuses the claim.
 */
SDB_MUST_USE sdb_status sdb__disk_room_recover(sdb_db *db, const struct room_claim *claim,
                                               unsigned attempt);
/* Claims room for work that is not a commit. With 0 bytes, it judges what has just been written. */
SDB_MUST_USE sdb_status sdb__disk_room_require(sdb_db *db, enum room_level level,
                                               uint64_t page_bytes);
/*
 * Checks that the last phases of a commit over several databases fit together, where those share a
 * disk. It cannot count a database that another process owns.
 */
SDB_MUST_USE sdb_status sdb__disk_room_require_together(sdb_db *const *dbs, unsigned count);
/* While the disk is short, makes the checkpoint that frees deleted or replaced pages. */
void sdb__disk_room_reclaim(sdb_db *db);

/* ---- in the course of a checkpoint, under checkpoint_lock ---- */

/* What a file beside the database may take. That is half of the space beyond the reserve. */
uint64_t sdb__disk_room_spare(sdb_db *db);
/* After SDB_FULL: gives up the reserve file and the gaps. Returns true if that has freed space. */
bool sdb__disk_room_release(sdb_db *db);
void sdb__disk_room_after_checkpoint(sdb_db *db, sdb_status status, bool is_last);

/* Frees the blocks that were written after the last checkpoint, if the replay may need them. */
void sdb__disk_room_before_replay(sdb_db *db);

#endif
