/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seen_keys.c: the keys that a transaction has read, as hashes and ranges.
 *
 * A *walk* is the range that a cursor is still extending. Keyspaces share WALKS of them, so that
 * the cursors of a join do not interrupt each other. A step that does not continue the walk ends
 * it, which adds it to `ranges`, or to the hashes if it had only one step.
 *
 * Invariants: I1 a key that was added is in `hashes`, `filter`, `ranges` or a walk. I2 `hashes` is
 *   empty if there is a filter.
 * Costs: a hash and 8 bytes for a point read; a comparison and a copy of the key for a step.
 */
#include "index/kv/writeset/seen_keys.h"

#include <assert.h>
#include <stdlib.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/writeset/readset.h"
#include "index/lsm/node_filter.h"

enum { WALKS = 8, KEPT_BYTES = 64 * 1024 };
enum { FILTER_BYTES = 16 * 1024 * 1024, RANGES_BYTES = 16 * 1024 * 1024 };

struct walk {
    uint32_t keyspace;
    bool is_backward, is_one_step;
    struct buffer from, to;
};

struct seen_keys {
    const sdb_allocator *allocator;
    struct buffer hashes;
    struct live_filter *filter; /* or NULL */
    struct read_set ranges;
    size_t sorted_size;         /* of `hashes`, when it was last sorted */
    unsigned open_walks;        /* a bit for each */
    struct walk walks[WALKS];
};

static struct bytes bytes_in(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t x = get_u64(a), y = get_u64(b);

    return (x > y) - (x < y);
}

void sdb__seen_hashes_sort(struct buffer *hashes)
{
    if (hashes->size)
        qsort(hashes->data, hashes->size / sizeof(uint64_t), sizeof(uint64_t), compare_hashes);
}

bool sdb__seen_hashes_have(const struct buffer *hashes, uint64_t hash)
{
    return hashes->size &&
           bsearch(&hash, hashes->data, hashes->size / sizeof hash, sizeof hash, compare_hashes);
}

struct seen_keys *sdb__seen_keys_new(const sdb_allocator *allocator)
{
    struct seen_keys *seen = sdb__mem_zalloc(allocator, 1, sizeof *seen);

    if (!seen) return NULL;
    seen->allocator = allocator;
    sdb__reads_init(&seen->ranges, allocator);
    seen->ranges.active = seen->ranges.defers = true;
    seen->ranges.limit = RANGES_BYTES;
    return seen;
}

void sdb__seen_keys_clear(struct seen_keys *seen)
{
    const struct read_set *ranges = &seen->ranges;

    if (seen->hashes.capacity > KEPT_BYTES) sdb__buffer_done(seen->allocator, &seen->hashes);
    if (seen->filter) sdb__mem_free(seen->allocator, seen->filter);
    if (ranges->bytes || ranges->recent.size || ranges->everything)
        sdb__reads_reset(&seen->ranges, true, false);
    seen->filter = NULL;
    seen->hashes.size = seen->sorted_size = 0;
    seen->open_walks = 0;
}

void sdb__seen_keys_free(struct seen_keys *seen)
{
    for (size_t i = 0; i < WALKS; i++) {
        sdb__buffer_done(seen->allocator, &seen->walks[i].from);
        sdb__buffer_done(seen->allocator, &seen->walks[i].to);
    }
    sdb__reads_done(&seen->ranges);
    sdb__buffer_done(seen->allocator, &seen->hashes);
    sdb__mem_free(seen->allocator, seen->filter);
    sdb__mem_free(seen->allocator, seen);
}

static sdb_status replace_hashes_by_filter(struct seen_keys *seen)
{
    assert(!seen->filter);
    seen->filter = sdb__live_new(seen->allocator, FILTER_BYTES);
    if (!seen->filter) return SDB_NOMEM;
    for (size_t at = 0; at < seen->hashes.size; at += sizeof(uint64_t))
        if (!MUTANT(early_reads_not_in_filter))
            sdb__live_add(seen->filter, get_u64(seen->hashes.data + at));
    sdb__buffer_done(seen->allocator, &seen->hashes);
    return SDB_OK;
}

sdb_status sdb__seen_keys_add(struct seen_keys *seen, uint32_t keyspace, struct bytes key)
{
    const uint64_t hash = seen_hash(keyspace, key);

    if (seen->hashes.size == SEEN_HASHES_MAX * sizeof hash) TRY(replace_hashes_by_filter(seen));
    if (!seen->filter)
        return sdb__buffer_append(seen->allocator, &seen->hashes, &hash, sizeof hash);
    sdb__live_add(seen->filter, hash);
    return SDB_OK;
}

static sdb_status end_walk(struct seen_keys *seen, unsigned index)
{
    const struct walk *walk = &seen->walks[index];
    const struct bytes from = bytes_in(&walk->from), to = bytes_in(&walk->to);

    if (!(seen->open_walks & 1u << index)) return SDB_OK;
    seen->open_walks &= ~(1u << index);
    if (walk->is_one_step) return sdb__seen_keys_add(seen, walk->keyspace, to);
    if (!MUTANT(scanned_keys_not_seen))
        sdb__reads_add(&seen->ranges, walk->keyspace, walk->is_backward ? to : from, READ_WITH,
                       walk->is_backward ? from : to);
    return SDB_OK;
}

sdb_status sdb__seen_keys_add_steps(struct seen_keys *seen, uint32_t keyspace, struct bytes from,
                                    struct bytes to, int steps)
{
    const unsigned index = keyspace % WALKS;
    struct walk *walk = &seen->walks[index];

    assert(steps != 0);
    if ((seen->open_walks & 1u << index) && walk->keyspace == keyspace &&
        walk->is_backward == (steps < 0) && compare_keys(bytes_in(&walk->to), from) == 0) {
        walk->is_one_step = false;
    } else {
        TRY(end_walk(seen, index));
        walk->from.size = 0;
        TRY(sdb__buffer_append(seen->allocator, &walk->from, from.data, from.size));
        walk->keyspace = keyspace;
        walk->is_backward = steps < 0;
        walk->is_one_step = abs(steps) == 1;
        seen->open_walks |= 1u << index;
    }
    walk->to.size = 0;
    return sdb__buffer_append(seen->allocator, &walk->to, to.data, to.size);
}

sdb_status sdb__seen_keys_find(struct seen_keys *seen, uint32_t keyspace, struct bytes key,
                               enum seen_answer *out_answer)
{
    const uint64_t hash = seen_hash(keyspace, key);

    for (unsigned i = 0; seen->open_walks; i++) TRY(end_walk(seen, i));
    if (seen->sorted_size != seen->hashes.size) sdb__seen_hashes_sort(&seen->hashes);
    seen->sorted_size = seen->hashes.size;
    sdb__reads_sort(&seen->ranges);
    if (seen->filter ? sdb__live_ask(seen->filter, hash)
                     : sdb__seen_hashes_have(&seen->hashes, hash))
        *out_answer = SEEN_YES;
    else if (sdb__reads_overlap(&seen->ranges, keyspace, key, READ_WITH, key))
        *out_answer = SEEN_IF_PRESENT;
    else
        *out_answer = SEEN_NO;
    return SDB_OK;
}
