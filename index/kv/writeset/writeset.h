/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset.h: what a transaction wants changed: operations in order, and an index of the newest one
 * for each key.
 *
 * A batch has no index: it never reads. Others have none before they are asked something: many only
 * write, and an index costs as much as all else that is done with an operation. One thread at a
 * time.
 *
 * What has grown beyond a limit goes to the database file (spill.h), and the chunks and the index
 * begin anew: what they have is newer than all that was spilled.
 *
 * A range that is deleted takes the entries in it out of the index, and is remembered: a key is
 * deleted if a range covers it and the index has no entry, for entries are newer than all ranges.
 *
 * A merge does not replace what is there: the operations of a key that count are its newest one
 * and, below each merge, the one before it.
 *
 * Any addition may move the operations in memory: a set that is indexed drops the replaced ones as
 * it grows (writeset_compact.c), and before it is committed (writeset_settle.c). A large one also
 * drops the keys that it has created and deleted (forgetting.h).
 */
#ifndef SDB_INDEX_KV_WRITESET_H
#define SDB_INDEX_KV_WRITESET_H

#include <assert.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "index/kv/writeset/forgetting.h"
#include "index/kv/writeset/gaps.h"
#include "index/kv/writeset/ops.h"
#include "index/kv/writeset/spill.h"
#include "index/kv/writeset/write_bounds.h"
#include "index/kv/writeset/writeindex.h"

/* Operations lie whole in chunks. */
struct write_chunk {
    struct write_chunk *next;
    size_t used, capacity;
    uint8_t data[];
};

/* Memory for a first chunk that is the caller's. */
struct write_room {
    _Alignas(struct write_chunk) uint8_t bytes[1024];
};

struct write_undo {
    struct write_entry *entry;
    struct write_link before; /* what the entry led to; `at` NULL: there was no entry */
    bool removed;    /* a range took the entry out of the index */
};

/* A deleted range; its bounds are borrowed from operations. */
struct write_range {
    uint32_t keyspace;
    struct bytes lower, upper;
    bool has_upper;
};

struct write_mark {
    uint64_t serial;
    struct write_chunk *chunk;
    uint64_t seq; /* not 0: what it stands behind was spilled, up to before this number */
    size_t used, undo_count, count;
    uint64_t bytes, dropped_bytes;
    size_t large, range_ops, merges;
    uint32_t features;
};

/* An index of fewer operations stays in the processor's caches: it takes all of them. */
enum { PASSED_FROM = 1024 };

struct write_set {
    const sdb_allocator *allocator;
    bool indexed;
    bool merge_subsumes; /* the merge being added replaces one that is the last on its key */
    bool has_replaced;   /* some operation in memory may be superseded */
    bool may_not_rise;   /* false: each operation is a put above all before it in its keyspace */
    bool has_missed;     /* the last sdb__writes_find has not found the key with `missed_hash` */
    bool deletes_rows;   /* see sdb__txn_note_row_deletion */
    uint32_t missed_hash;
    struct write_chunk *first, *last;
    size_t count;   /* operations */
    size_t chunks;
    bool lent;      /* the first one is not ours */
    uint64_t bytes; /* of all operations */
    size_t large;   /* operations whose values are too long for a leaf, at most */
    size_t range_ops; /* operations that delete a range */
    uint64_t range_keyspaces; /* keyspace_bit of all, also spilled and rolled back */
    size_t merges;  /* operations that merge */
    uint32_t id_ones, id_zeros; /* bits set, and clear, in some keyspace id; also if rolled back */
    struct write_ranges *ranges; /* the union of those, if indexed; may be NULL */
    struct write_index index;
    size_t late_count;        /* operations that are not in the index yet, the newest; */
    uint64_t late_keyspaces;  /* bit keyspace % 64: some of them may be on it */
    struct write_chunk *late; /* the first of them, if there are any */
    size_t late_at;
    uint64_t asked_keyspaces;  /* bits likewise: the set was asked for keys of it */
    uint64_t passed_keyspaces; /* operations on it before the late ones are not in the index */
    size_t passed_count;       /* how many those are, at most */
    uint64_t unordered_bytes;  /* about: of the late and passed ones that may repeat a key */
    struct write_entry *found; /* by the last sdb__writes_find; may be NULL or removed */
    struct arena nodes;
    struct write_undo *undo; /* only kept while there is a savepoint */
    size_t undo_count, undo_capacity;
    struct write_mark *marks;
    size_t mark_count, mark_capacity;
    size_t marks_known; /* the index has all that came before these: they know where to undo to */
    uint64_t serial;
    uint32_t features; /* that the file needs before these writes commit (core/txn_features.h) */
    uint64_t epoch;    /* changes with the operations and with the memory that holds them */
    struct gaps *gaps; /* ranges that the transaction sees empty; cursors add them */
    uint64_t compacted_memory; /* sdb__writes_memory after the last sdb__writes_compact */
    uint64_t dropped_bytes;    /* of operations that it has dropped; not in `bytes` */
    struct placed *sorted;     /* as of sdb__writes_sort, if settling has left such a list */
    size_t sorted_count;
    size_t undone_count; /* of the deletions in memory, at most so many are of created keys */
    struct forgetting forgetting;
    /* spilling */
    struct pager *pager; /* NULL: all stays in memory */
    _Atomic uint64_t *spilled_bytes; /* the database's counter */
    uint64_t limit_bytes;
    size_t chunk_bytes;  /* capacity of all chunks */
    size_t spilled;      /* operations, of `count`; range_ops and ranges are only what is not */
    struct spill *spill; /* NULL: nothing was */
    struct write_bounds bounds; /* only if indexed */
};

/* True if all operations are certainly on one keyspace, whose id is then `id_ones`. */
static inline bool writes_have_one_keyspace(const struct write_set *w)
{
    return w->id_ones == ~w->id_zeros;
}

void sdb__writes_init(struct write_set *w, const sdb_allocator *allocator, bool indexed);
/* Gives an empty set that is not indexed memory to begin with: borrowed until sdb__writes_done. */
void sdb__writes_lend(struct write_set *w, struct write_room *room);
/*
 * From now on what takes more than `limit_bytes` of memory is spilled to the pager's file, and
 * added to a counter.
 */
void sdb__writes_may_spill(struct write_set *w, struct pager *pager, uint64_t limit_bytes,
                           _Atomic uint64_t *spilled_bytes);
/* Forgets everything, keeps a little memory for the next use. */
void sdb__writes_reset(struct write_set *w);
void sdb__writes_done(struct write_set *w);

/*
 * Adds an operation. `is_large`: its value will need an extent. A failure (SDB_NOMEM; of spilling,
 * SDB_FULL and others) has added nothing.
 */
SDB_MUST_USE sdb_status sdb__writes_add(struct write_set *w, enum op_code code, uint32_t keyspace,
                                        struct bytes key, struct bytes value, bool is_large);
/* The same for an operation with a time (ops.h; 0: it has none). */
SDB_MUST_USE sdb_status sdb__writes_add_timed(struct write_set *w, const struct kv_op *op,
                                              bool is_large);
/* Adds the deletion of all keys >= lower and < *upper (NULL: to the end). */
SDB_MUST_USE sdb_status sdb__writes_add_range(struct write_set *w, uint32_t keyspace,
                                              struct bytes lower, const struct bytes *upper);
/*
 * Has the index know all operations on a keyspace: to be called before the set is asked for keys of
 * it, but for a seek. SDB_NOMEM: it lacks some still.
 */
SDB_MUST_USE sdb_status sdb__writes_ready(struct write_set *w, uint32_t keyspace);
/* The same for all keyspaces. */
SDB_MUST_USE sdb_status sdb__writes_index_all(struct write_set *w);
/* True if no operation can affect this key or a larger one. Needs no sdb__writes_ready. */
bool sdb__writes_end_before(struct write_set *w, uint32_t keyspace, struct bytes key);
/*
 * Whether a deleted range covers a key, and which; it may be a union of several. Keys in it
 * that the set has operations on since are not deleted. covering: of what is in memory.
 */
bool sdb__writes_covers(const struct write_set *w, uint32_t keyspace, struct bytes key,
                        struct write_range *out_range);
const struct write_range *sdb__writes_covering(const struct write_set *w, uint32_t keyspace,
                                               struct bytes key);
/*
 * The newest operation on a key; one that a deleted range covers is as if deleted by itself.
 * SDB_END: none (or not indexed). What operations these and the following calls give is borrowed
 * until the next of them.
 */
SDB_MUST_USE sdb_status sdb__writes_find(struct write_set *w, uint32_t keyspace,
                                         struct bytes key, struct kv_op *out_op);
/*
 * What counts of a key and is in memory, newest first; NULL: nothing (a deleted range does not come
 * into it).
 */
const struct write_link *sdb__writes_chain(const struct write_set *w, uint32_t keyspace,
                                           struct bytes key);
/* The operation at a link's place. */
struct kv_op sdb__writes_op(const uint8_t *at);

/*
 * The entry that a cursor meets next. Finding it again is not necessary until the cursor passes it
 * or the set changes. Zero-initialize, and free `copy`.
 */
struct write_lookahead {
    uint64_t epoch; /* of the set, when it was found */
    bool is_set, has_entry;
    struct bytes key;
    const struct skip_node *node; /* NULL if the set has spilled */
    struct buffer copy;           /* of the key, if the set has spilled */
};

static inline bool lookahead_is_valid(const struct write_lookahead *next, const struct write_set *w)
{
    return next->is_set && next->epoch == w->epoch;
}
/*
 * Finds the first entry with a key >= *key (`behind`: > *key), or backward the last one < *key
 * (NULL: of all). If there is one, *out_op is its operation. The key must not lie in `next`.
 */
SDB_MUST_USE sdb_status sdb__lookahead_seek(struct write_lookahead *next, struct write_set *w,
                                            uint32_t keyspace, const struct bytes *key, bool behind,
                                            bool backward, struct kv_op *out_op);
/* The operation of a valid lookahead that has an entry. */
SDB_MUST_USE sdb_status sdb__lookahead_op(const struct write_lookahead *next,
                                          struct write_set *w, uint32_t keyspace,
                                          struct kv_op *out_op);
/* Moves past the entry if that needs no search; otherwise the lookahead becomes invalid. */
static inline void lookahead_pass(struct write_lookahead *next, bool backward)
{
    const struct skip_node *node = next->node;

    next->is_set = node && !backward;
    if (!next->is_set) return;
    next->node = skip_next(node);
    next->has_entry = next->node && next->node->group == node->group;
    if (next->has_entry) next->key = (struct bytes){next->node->key, next->node->key_size};
}

/* May operations on a keyspace be missing in the index? */
static inline bool writes_are_late(const struct write_set *w, uint32_t keyspace)
{
    return ((w->late_count ? w->late_keyspaces : 0) | w->passed_keyspaces) & keyspace_bit(keyspace);
}
/* False when there are none of a keyspace. */
static inline bool writes_may_have(const struct write_set *w, uint32_t keyspace)
{
    return (w->spill && spill_may_have(w->spill, keyspace)) ||
           write_index_may_have(&w->index, keyspace);
}
/* False when it has deleted no range of a keyspace. */
static inline bool writes_may_cover(const struct write_set *w, uint32_t keyspace)
{
    return w->range_keyspaces & keyspace_bit(keyspace);
}
/* False when the transaction reads a keyspace as it was committed. */
static inline bool writes_may_change(const struct write_set *w, uint32_t keyspace)
{
    return writes_may_have(w, keyspace) || writes_may_cover(w, keyspace);
}

/* ---- writeset_savepoint.c ----------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__writes_mark(struct write_set *w, uint64_t *out_serial);
/* Forgets a mark, and those behind it: what came since stays. */
void sdb__writes_unmark(struct write_set *w, uint64_t serial);
SDB_MUST_USE sdb_status sdb__writes_rollback(struct write_set *w, uint64_t serial);

/* ---- writeset_ranges.c -------------------------------------------------------------------- */

/* Allocates what the next sdb__write_ranges_add needs. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__write_ranges_reserve(struct write_set *w);
/* Adds the range of an OP_DELRANGE that lies in the set's chunks. */
void sdb__write_ranges_add(struct write_set *w, const struct kv_op *op);
/* Takes back the last range that was added. */
void sdb__write_ranges_undo(struct write_set *w);

/* ---- writeset_compact.c ------------------------------------------------------------------- */

/* The superseded operations that a rollback to a savepoint would bring back. */
struct revived_ops {
    uint8_t **ops;
    size_t count, capacity;
};

/*
 * Clears their OP_SUPERSEDED, so that the operations which still have it can be dropped. The index
 * must not be used until sdb__writes_revive_done, which is needed after a failure too. If the
 * chunks have been freed since, set `count` to 0 first.
 */
SDB_MUST_USE sdb_status sdb__writes_revive(struct write_set *w, struct revived_ops *out_revived);
void sdb__writes_revive_done(const struct write_set *w, struct revived_ops *revived);
/* Whether an indexed set that takes `memory` bytes has grown enough to be compacted again. */
bool sdb__writes_compaction_is_due(const struct write_set *w, uint64_t memory);
/*
 * Drops the operations that neither count nor may be brought back, if that halves the set.
 * SDB_NOMEM: it has dropped none.
 */
SDB_MUST_USE sdb_status sdb__writes_compact(struct write_set *w);

/* ---- writeset_forget.c -------------------------------------------------------------------- */

/* The deletions of keys that the set has created, and of which no savepoint needs an operation. */
struct undone_keys {
    struct placed *deletions;
    size_t count;
    uint64_t bytes;
};

/*
 * Lists them, while operations are revived. sdb__writes_undone_done is needed after a failure too.
 * If the chunks have been freed since, set `count` to 0 first.
 */
SDB_MUST_USE sdb_status sdb__writes_list_undone(struct write_set *w,
                                                const struct revived_ops *revived,
                                                struct undone_keys *out_undone);
/* Marks those that may be forgotten as superseded, until sdb__writes_undone_done. */
void sdb__writes_forget(struct write_set *w, struct undone_keys *undone);
void sdb__writes_undone_done(const struct write_set *w, struct undone_keys *undone);

/* ---- writeset_settle.c -------------------------------------------------------------------- */

/*
 * Makes a set ready to be committed. An indexed or spilled set drops what was replaced, and
 * `count`, `bytes`, `large`, `merges` and `range_ops` describe what is left. If a part was
 * spilled, all of it is, in the form of the log and in the order of its keys. Nothing may be added
 * or asked any more. On failure it can only be reset.
 */
SDB_MUST_USE sdb_status sdb__writes_settle(struct write_set *w);
/* Whether the operations in memory are puts whose keys rise, as those of new rows do. */
enum write_order { WRITES_UNORDERED, WRITES_RISING, WRITES_RISING_WITH_REPEATS };
enum write_order sdb__writes_order(const struct write_set *w);
/*
 * Lists the operations in memory that are on a key and not superseded, in the order of their keys.
 * The caller frees the list. NULL: there is no memory, or the set has an operation that is neither
 * on a key nor on a range.
 */
struct placed *sdb__writes_sort(const struct write_set *w, size_t *out_count);

/* ---- writeset_spill.c --------------------------------------------------------------------- */

/* Bytes of memory that the set takes, and would take while it is spilled. */
uint64_t sdb__writes_memory(const struct write_set *w);
/* Spills all that is in memory. On failure it is still there, or in one run more than need be. */
SDB_MUST_USE sdb_status sdb__writes_spill(struct write_set *w);
/* Empties chunks and index. */
void sdb__writes_empty(struct write_set *w);
/* sdb__writes_settle for a set that has spilled. */
SDB_MUST_USE sdb_status sdb__writes_settle_spilled(struct write_set *w);

/* The operations of a settled set, piece by piece, as the log has them. Zero-initialise, set w. */
struct write_walk {
    const struct write_set *w;
    const struct write_chunk *chunk; /* that was given last */
    size_t block;                    /* that will be given next */
    struct buffer bytes;
    bool omits_values; /* the bytes of values that no leaf could hold may be undefined */
};
/* The next piece; never empty; borrowed until the next call. SDB_END: that was all. */
SDB_MUST_USE sdb_status sdb__writes_next(struct write_walk *walk, uint8_t **out_ops,
                                         size_t *out_size);
void sdb__writes_walk_done(struct write_walk *walk);

#endif
