/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_merge.h: one merge of an LSM keyspace's runs, from choosing what it takes to putting the
 * result in their place.
 *
 * Neighbouring runs are merged into the oldest of them, a *slice* of the keys at a time: there what
 * they have between two keys is replaced by new tables, and the others lose it. So a merge of any
 * size goes in steps of a few hundred milliseconds, each of which stays whatever comes afterwards,
 * and takes little more space than they have.
 *
 *             begin        end
 *     newer   ·····|········|···          newer                 |···
 *     newer   ··|·······|·······    →     newer                 |···
 *     oldest  ·····|···|····|···          oldest   ·····[··|···]|···
 *
 * A slice is gone through in parts, side by side, if there are processors for it (merge_threads).
 *
 * A merge of the oldest run alone writes those of its tables anew of which half has expired.
 *
 * Where a table is cut by `end`, what is left of it is *clipped*: it begins at `end`, though its
 * tree has what was before.
 */
#ifndef SDB_INDEX_KV_LSM_MERGE_H
#define SDB_INDEX_KV_LSM_MERGE_H

#include "index/kv/lsm/lsm_build.h"
#include "index/kv/lsm/lsm_scan.h"
#include "index/kv/core/range.h"

/* A range that was deleted during a merge. */
struct merge_cut {
    struct merge_cut *next;
    struct buffer lower, upper;
    bool has_upper;
};

/* Keys [begin, end) of a slice, which one thread merges while others merge theirs. */
struct lsm_part {
    struct lsm_scan scan; /* of the runs; once it is done, each stands behind it */
    struct lsm_build build;
    struct bytes begin, end;
    bool has_end;
    uint64_t entries, asked, again; /* some have been looked for in older runs, and found there */
};

struct lsm_merge {
    struct lsm *lsm;
    struct lsm_view *view; /* pinned: the runs that are merged are of it */
    size_t first, count;   /* of them; one that is not fresh: what has expired goes */
    bool is_fresh;         /* they are, and are merged whole */
    bool is_erasing;       /* of one run: the tables for which lsm_has_traces holds go instead */
    uint32_t erase_below;
    size_t kept;           /* tables of the oldest that come before the slice */
    struct snapshot all;   /* what the scan reads by */
    struct lsm_part parts[LSM_PARTS_MOST];
    size_t part_count;
    struct lsm_table **tables; /* the new ones of all parts, in order */
    size_t table_count, table_capacity;
    _Atomic uint64_t built;    /* bytes that are in new tables */
    struct merge_cut *cuts;
    _Atomic bool is_void;  /* a deleted range could not be noted */
    _Atomic bool stopped;  /* a part has failed: the others have no reason to go on */
};

/* May a table of the oldest run have keys that do not count, or a filter that knows them? */
static inline bool lsm_has_traces(const struct lsm_table *table, uint32_t erase_below)
{
    return table->is_clipped || table->deleted || table->number < erase_below;
}

/*
 * Merges a slice of what is chosen (lsm, view, first, count, is_fresh), and lets go of the view. If
 * the newer runs have nothing left they go. Under merge_lock.
 */
SDB_MUST_USE sdb_status sdb__lsm_merge(struct lsm_merge *m);

/* ---- lsm_common.c ---- */
/* Begins another common filter, if the merge makes one worth it. Under merge_lock. */
void sdb__lsm_common_begin(struct lsm_merge *m);

/* Puts the new tables in the place of what they were made of. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_install(struct lsm_merge *m);
/* A table is a cut-off tree from now on. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_retire_table(sdb_db *db, const struct lsm_table *table);

/* Cuts out of the new tables what was deleted meanwhile. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_catch_up(struct lsm_merge *m);
void sdb__lsm_cuts_done(struct lsm_merge *m);

#endif
