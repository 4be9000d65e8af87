/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_view.h: the list of segments that a transaction sees, with its tombstones applied.
 *
 * Segments are ordered by rank. A new segment's rank is its id, and a merged segment takes the
 * rank of its first input. A tombstone is a rowid; it deletes the document with that rowid in the
 * nearest earlier segment that has one.
 *
 * Ids are drawn at the flush, not at the commit, so a segment can appear in the middle of the
 * list. The order is still right for each rowid: two transactions that write it conflict, so the
 * second one takes its snapshot, and draws its id, after the first has committed.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_VIEW_H
#define SDB_INDEX_INVERTED_STORE_INV_VIEW_H

#include "index/inverted/store/inv_stored.h"
#include "index/model/model.h"

/* Shared between views, and copied before it is changed. */
struct inv_bitmap {
    _Atomic size_t refs;
    uint64_t words[];
};

struct inv_member {
    struct inv_stored *stored;
    struct inv_bitmap *deleted; /* may be NULL */
    uint32_t deleted_count;
};

/* Immutable and reference-counted. */
struct inv_view {
    _Atomic size_t refs;
    const sdb_allocator *allocator;
    uint64_t doc_count;      /* live documents */
    unsigned column_count;   /* 0 if there is no segment */
    uint64_t *column_tokens; /* of live documents */
    size_t count;
    struct inv_member members[];
};

/* Sizes that only tests change, so that little data reaches every code path. */
struct inv_tuning {
    size_t buffer_bytes; /* a writer flushes at this much memory */
    size_t inline_bytes; /* a larger segment is stored in chunks */
    size_t chunk_bytes;
    size_t step_bytes; /* input of one merge step */
};

struct inv_merge;

/* The model state of an index. */
struct inv_shared {
    /* Under the model's lock: the view of the newest snapshot, and that of some older one. */
    struct inv_view *views[2];
    uint64_t newest_snapshot;
    struct inv_reader *pinning; /* under the lock: open readers whose pinned_rank is not 0 */
    struct inv_tuning tuning; /* all zero for the defaults; set before the index is used */
    _Atomic uint64_t seed;    /* of the hash tables of writers; 0 before the first */
    _Atomic uint64_t purge_rank; /* steps apply all tombstones of segments up to this rank */
    struct inv_merge *merges; /* plans of unfinished merges; used only by maintenance steps */
};

/* Validates `index` and returns its model (inv_maintain.c). */
SDB_MUST_USE sdb_status sdb__inv_model_open(const struct inv_index *index,
                                            struct model **out_model);
struct inv_tuning sdb__inv_tuning(const struct model *model);

/* Returns the transaction's view, reusing cached data. `index` is compared with it unless NULL. */
SDB_MUST_USE sdb_status sdb__inv_view_open(struct model *model, sdb_txn *txn,
                                           const struct inv_index *index,
                                           struct inv_view **out_view);
/* The same without the cache. */
SDB_MUST_USE sdb_status sdb__inv_view_load(struct model *model, sdb_txn *txn,
                                           const struct inv_index *index,
                                           struct inv_view **out_view);
/* Replaces *view by one that has `added`, unless NULL, in place of `count` members from `first`. */
SDB_MUST_USE sdb_status sdb__inv_view_splice(struct inv_view **view, sdb_txn *txn, size_t first,
                                             size_t count, struct inv_stored *added);
/* Accepts NULL. */
void sdb__inv_view_release(struct inv_view *view);
/* Empties the cache. */
void sdb__inv_view_forget(struct model *model);

/* Finds the last of members[0, count) that has the rowid, deleted or not; else SDB_NOTFOUND. */
SDB_MUST_USE sdb_status sdb__inv_members_find(const struct inv_member *members, size_t count,
                                              sdb_txn *txn, int64_t rowid, size_t *out_member,
                                              uint32_t *out_ordinal);

static inline bool inv_member_is_deleted(const struct inv_member *member, uint32_t ordinal)
{
    return member->deleted && (member->deleted->words[ordinal / 64] >> (ordinal % 64) & 1);
}

/* Opens a reader that takes its own reference to a view (inv_reader.c). */
SDB_MUST_USE sdb_status sdb__inv_reader_from_view(struct model *model, struct inv_view *view,
                                                  sdb_txn *txn, const struct inv_index *index,
                                                  struct inv_reader **out_reader);
/* The highest rank of a segment whose chunks an open reader of the transaction needs, or 0. */
uint64_t sdb__inv_pinned_rank(struct model *model, const sdb_txn *txn);

/* Calls `visit` for each key with a prefix, untracked. If it returns SDB_END the scan succeeds. */
SDB_MUST_USE sdb_status sdb__inv_each_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice prefix,
                                          sdb_status (*visit)(void *context, sdb_slice key),
                                          void *context);

#endif
