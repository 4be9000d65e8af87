/* SPDX-License-Identifier: Apache-2.0 */
/*
 * readset.h: what a serializable transaction has read: disjoint ranges of keys, each of one
 * keyspace.
 *
 * A commit of such a transaction is refused if anything in these ranges was changed by a commit
 * that its snapshot does not see. A key that was looked for is a range with room for nothing else;
 * a cursor adds what lies between two of its positions, whether it found something there or not.
 *
 * Adding never fails: what does not fit into `limit` bytes, or into memory, makes the ranges wider,
 * and in the end one that holds everything. Wider means that a commit may be refused needlessly,
 * never that one is let through.
 *
 * A transaction that is not serializable remembers which keys it has read (seen_keys.h), because a
 * merge conflicts only on those. Its commit first reduces them to `read_merges`.
 *
 * A set that defers appends ranges to a list, and sorts them only when the list is full. Most
 * transactions commit without being validated, and so never pay for the order.
 *
 * One thread at a time.
 */
#ifndef SDB_INDEX_KV_READSET_H
#define SDB_INDEX_KV_READSET_H

#include "engine/base/mem.h"
#include "engine/base/skiplist.h"
#include "engine/platform/tunable.h"
#include "index/btree/node.h"

#define READS_BYTES_MOST TUNABLE("read_set_bytes", 1 << 20, 4096)

struct read_range;
struct seen_keys;

struct read_set {
    const sdb_allocator *allocator;
    bool active;     /* ranges are remembered */
    bool sees;       /* keys are remembered in `seen` */
    bool everything; /* all there is counts as read */
    bool defers;     /* new ranges go to `recent` */
    size_t limit;    /* bytes; READS_BYTES_MOST */
    size_t bytes;    /* of all ranges */
    struct skiplist ranges; /* by their lower ends; group: keyspace */
    struct read_range *last; /* the one that grew last */
    struct buffer room;
    struct buffer recent; /* unsorted, perhaps overlapping; at most half of `limit` */
    size_t recent_last;   /* the offset of its last range */
    struct read_set *guards; /* ranges that are validated at any isolation level; may be NULL */
    struct seen_keys *seen;    /* may be NULL */
    struct buffer read_merges; /* sorted hashes of the keys that were both read and merged into */
};

/* From `lower` on: up to and without `upper`, or with it, or (upper not looked at) to the end. */
enum read_end { READ_WITHOUT, READ_WITH, READ_TO_END };

void sdb__reads_init(struct read_set *r, const sdb_allocator *allocator);
/* Forgets everything, and remembers ranges from now on (`active`), or keys (`sees`), or nothing. */
void sdb__reads_reset(struct read_set *r, bool active, bool sees);
void sdb__reads_done(struct read_set *r);

void sdb__reads_add(struct read_set *r, uint32_t keyspace, struct bytes lower, enum read_end end,
                    struct bytes upper);
/* True if a range of the set has a key of this one, which is not empty. */
bool sdb__reads_overlap(const struct read_set *r, uint32_t keyspace, struct bytes lower,
                        enum read_end end, struct bytes upper);
/* Sorts the deferred ranges, after which sdb__reads_overlap takes logarithmic time. */
void sdb__reads_sort(struct read_set *r);
/* Remembers that a key was seen. */
void sdb__reads_see(struct read_set *r, uint32_t keyspace, struct bytes key);
/* The same for the committed keys that a cursor came to in `steps` steps (negative: backwards). */
void sdb__reads_see_steps(struct read_set *r, uint32_t keyspace, struct bytes from,
                          struct bytes to, int steps);
/* For the key of a merge, after sdb__merge_find_reads. False: the key was not seen. */
bool sdb__reads_may_have_seen(const struct read_set *r, uint32_t keyspace, struct bytes key);

static inline void reads_add_key(struct read_set *r, uint32_t keyspace, struct bytes key)
{
    if (r->active) sdb__reads_add(r, keyspace, key, READ_WITH, key);
    if (r->sees) sdb__reads_see(r, keyspace, key);
}

/*
 * The ranges, in order unless the set defers: the one behind `after`, or the first (NULL).
 * NULL: there is none. The view is borrowed until the set changes.
 */
struct read_view {
    uint32_t keyspace;
    bool has_upper;
    struct bytes lower, upper;
};
const struct read_range *sdb__reads_next(const struct read_set *r, const struct read_range *after,
                                         struct read_view *out_view);

#endif
