/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm_scan.h: trees of an LSM keyspace, gone through together: by readers and by merges.
 */
#ifndef SDB_INDEX_KV_LSM_SCAN_H
#define SDB_INDEX_KV_LSM_SCAN_H

#include "engine/base/losers.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/read/scan.h"

/* One sorted part: the top, a run, or the large values. */
struct lsm_source {
    struct scan scan;          /* of the tree that it is at */
    const struct lsm_run *run; /* NULL: it is one tree */
    size_t table;              /* of the run */
    uint64_t page;             /* what a seek had to read first; PAGE_NONE: nothing */
    bool is_large;
    bool is_without;           /* by its filters it has nothing that is wanted */
    sdb_status status;         /* SDB_OK: it stands at an entry; SDB_END: it has no more */
    uint64_t rank[2];          /* the key's first bytes, as numbers: the nearest has the lowest */
};

/* Zero-initialise; sdb__lsm_sources_done. */
struct lsm_scan {
    struct lsm *lsm;
    struct lsm_view *view; /* pinned; NULL: it rests, or others see to it */
    struct lsm_source *sources; /* newest first */
    struct match *matches;      /* between them; in the same memory */
    size_t count, capacity;
    struct readahead ahead; /* without a pager sources are read one by one */
    int direction;
    unsigned steps;
    uint32_t at;          /* the newest source with the nearest key; LOSERS_NOBODY: none yet */
    uint32_t from;        /* the source that the entry's value is from */
    bool has_prefix;      /* all keys that are wanted have these first bytes in common: */
    uint64_t prefix_hash; /* as filters know them */
};

/* Readies `count` sources, which are then to be given their trees. */
SDB_MUST_USE sdb_status sdb__lsm_sources_make(struct lsm_scan *s, sdb_keyspace *keyspace,
                                              const struct snapshot *snapshot, size_t count);
void sdb__lsm_sources_seek(struct lsm_scan *s, struct bytes key, bool behind);
/* Moves to the next entry or tombstone. */
SDB_MUST_USE sdb_status sdb__lsm_sources_next(struct lsm_scan *s, enum scan_word *out_word);
void sdb__lsm_sources_done(struct lsm_scan *s, const sdb_allocator *allocator);

#endif
