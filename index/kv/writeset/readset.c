/* SPDX-License-Identifier: Apache-2.0 */
/*
 * readset.c
 *
 * Idea: ranges that overlap or touch are one. So a cursor that walks on only moves the end of the
 * range that it made, and reading the same again adds nothing.
 *
 *     get d, then a cursor over b … c       [b, c\0)  [d, d\0)
 *     one step more, to d                   [b, d\0)
 *
 * What passes the limit is thinned out: each second range is joined with the one before it, with
 * all that lies between them.
 * Invariants: I1 ranges do not overlap or touch, and none is empty. I2 a key that was added is in a
 *   range until reset, or `everything` is set. I3 bytes <= limit when a call returns.
 * Costs: a search in a skip list and a copy of the key a read; nothing but the copy for a cursor
 *   that goes forward.
 * Source: read sets as predicates, and their widening, after Neumann
 *   et al., SIGMOD 2015, §2.3, whose predicates are those of queries; these are the keys that were
 *   really passed.
 * Not here: asking what was changed in them (versions.c, commit.c).
 */
#include "index/kv/writeset/readset.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "index/kv/writeset/seen_keys.h"

/* Behind its skip node, whose key is the lower end. */
struct read_range {
    struct skip_node *node;
    struct buffer lower, upper;
    bool has_upper; /* false: to the end of the keyspace */
};

/* A range of the unsorted list. Its ends follow it, and then padding. The upper one is excluded. */
struct recent_range {
    uint32_t keyspace, lower_size, upper_size, has_upper;
};

enum { RECENT_KEPT_BYTES = 64 * 1024, RANGE_BYTES = 160 /* of a sorted range, roughly */ };
/* Replaces the default limit if one range for each keyspace exceeds it, as in a wide import. */
#define MANY_KEYSPACES_BYTES (8 * READS_BYTES_MOST)

static struct read_range *range_of(struct skip_node *node)
{
    return (struct read_range *)(void *)((char *)node + skip_node_size(node->levels));
}

static struct bytes view(const struct buffer *buffer)
{
    return (struct bytes){buffer->data, buffer->size};
}

/* What a range costs. */
static size_t cost(const struct read_range *range)
{
    return skip_node_size(range->node->levels) + sizeof *range + range->lower.capacity +
           range->upper.capacity;
}

static void range_free(struct read_set *r, struct read_range *range)
{
    sdb__buffer_done(r->allocator, &range->lower);
    sdb__buffer_done(r->allocator, &range->upper);
    sdb__mem_free(r->allocator, range->node);
}

static struct read_range *first_range(const struct read_set *r)
{
    struct skip_node *node = skip_first(&r->ranges);

    return node ? range_of(node) : NULL;
}

/* The next range of the same keyspace. */
static struct read_range *neighbour(const struct read_range *range)
{
    struct skip_node *next = skip_next(range->node);

    return next && next->group == range->node->group ? range_of(next) : NULL;
}

static void forget(struct read_set *r)
{
    struct skip_node *node = skip_first(&r->ranges);
    uint64_t random = r->ranges.random;

    while (node) {
        struct skip_node *next = skip_next(node);

        range_free(r, range_of(node));
        node = next;
    }
    r->ranges = (struct skiplist){.random = random};
    r->last = NULL;
    r->bytes = r->recent.size = 0;
}

void sdb__reads_init(struct read_set *r, const sdb_allocator *allocator)
{
    *r = (struct read_set){.allocator = allocator, .limit = READS_BYTES_MOST};
    r->ranges.random = (uint64_t)(uintptr_t)r;
}

static void free_guards(struct read_set *r)
{
    if (!r->guards) return;
    forget(r->guards);
    sdb__buffer_done(r->allocator, &r->guards->room);
    sdb__mem_free(r->allocator, r->guards);
    r->guards = NULL;
}

void sdb__reads_reset(struct read_set *r, bool active, bool sees)
{
    free_guards(r);
    forget(r);
    if (r->recent.capacity > RECENT_KEPT_BYTES) sdb__buffer_done(r->allocator, &r->recent);
    if (r->seen) sdb__seen_keys_clear(r->seen);
    if (r->read_merges.data) sdb__buffer_done(r->allocator, &r->read_merges);
    if (r->limit == MANY_KEYSPACES_BYTES) r->limit = READS_BYTES_MOST;
    r->everything = false;
    r->active = active;
    r->sees = sees;
}

void sdb__reads_done(struct read_set *r)
{
    free_guards(r);
    forget(r);
    sdb__buffer_done(r->allocator, &r->room);
    sdb__buffer_done(r->allocator, &r->recent);
    sdb__buffer_done(r->allocator, &r->read_merges);
    if (r->seen) sdb__seen_keys_free(r->seen);
    r->seen = NULL;
}

/* When nothing else is left. */
static void take_everything(struct read_set *r)
{
    forget(r);
    r->everything = true;
}

static void remove_range(struct read_set *r, struct read_range *range)
{
    sdb__skip_remove(&r->ranges, range->node);
    r->bytes -= cost(range);
    if (r->last == range) r->last = NULL;
    range_free(r, range);
}

/* Lets a range reach as far as another, whose end it may take away. */
static void take_end(struct read_range *range, struct read_range *from)
{
    struct buffer upper = range->upper;

    if (!range->has_upper) return;
    if (from->has_upper && compare_keys(view(&from->upper), view(&upper)) <= 0) return;
    range->upper = from->upper;
    range->has_upper = from->has_upper;
    from->upper = upper;
}

/* Swallows the ranges behind this one that it overlaps or touches. */
static void swallow(struct read_set *r, struct read_range *range)
{
    struct read_range *next;

    while ((next = neighbour(range)) != NULL &&
           (!range->has_upper || compare_keys(view(&next->lower), view(&range->upper)) <= 0)) {
        take_end(range, next); /* the costs of both together stay the same */
        remove_range(r, next);
    }
}

/* Joins each second range with the one before it. False: there was nothing to join. */
static bool thin_out(struct read_set *r)
{
    bool joined = false;

    for (struct read_range *range = first_range(r); range;) {
        struct read_range *next = neighbour(range);
        struct skip_node *after;

        if (next) {
            take_end(range, next);
            remove_range(r, next);
            joined = true;
        }
        after = skip_next(range->node);
        range = after ? range_of(after) : NULL;
    }
    return joined;
}

static struct read_range *make_range(struct read_set *r, uint32_t keyspace)
{
    unsigned height = sdb__skip_height(&r->ranges);
    struct skip_node *node = sdb__mem_zalloc(r->allocator, 1,
                                             skip_node_size(height) + sizeof(struct read_range));
    struct read_range *range;

    if (!node) return NULL;
    node->levels = height;
    sdb__skip_name(node, keyspace, NULL, 0);
    range = range_of(node);
    range->node = node;
    range->has_upper = true; /* and it is the empty string: before all keys */
    return range;
}

static bool set_lower(struct read_set *r, struct read_range *range, struct bytes lower)
{
    range->lower.size = 0;
    if (sdb__buffer_append(r->allocator, &range->lower, lower.data, lower.size) != SDB_OK)
        return false;
    sdb__skip_name(range->node, range->node->group, range->lower.data, range->lower.size);
    return true;
}

static bool reaches(const struct read_range *range, struct bytes key)
{
    return !range->has_upper || compare_keys(key, view(&range->upper)) <= 0;
}

/*
 * The range that `lower` lies in, or at the end of which it lies; or NULL, and *out_next is the one
 * behind it, of whatever keyspace.
 */
static struct read_range *find(const struct read_set *r, uint32_t keyspace, struct bytes lower,
                               struct read_range **out_next)
{
    struct skip_node *node, *next;
    struct read_range *range = r->last;

    if (range && range->node->group == keyspace && compare_keys(view(&range->lower), lower) <= 0 &&
        reaches(range, lower))
        return range;
    node = sdb__skip_seek_before(&r->ranges, keyspace, lower.data, lower.size);
    next = node ? skip_next(node) : skip_first(&r->ranges);
    *out_next = next ? range_of(next) : NULL;
    if (next && next->group == keyspace && compare_keys(view(&range_of(next)->lower), lower) == 0)
        return *out_next;
    return node && node->group == keyspace && reaches(range_of(node), lower) ? range_of(node)
                                                                             : NULL;
}

/* A range from `lower` on, before `next`, with no end of its own yet; NULL: no memory. */
static struct read_range *begin(struct read_set *r, uint32_t keyspace, struct bytes lower,
                                bool has_upper, struct read_range *next)
{
    struct read_range *range;

    if (next && next->node->group == keyspace &&
        (!has_upper || compare_keys(view(&next->lower), view(&r->room)) <= 0)) {
        size_t before = cost(next);

        if (!set_lower(r, next, lower)) return NULL; /* it grows downwards */
        r->bytes += cost(next) - before;
        return next;
    }
    range = make_range(r, keyspace);
    if (!range) return NULL;
    if (!set_lower(r, range, lower)) {
        range_free(r, range);
        return NULL;
    }
    (void)sdb__skip_insert(&r->ranges, range->node);
    r->bytes += cost(range);
    return range;
}

/* Lets a range end at the room's key (`has_upper`), or nowhere. */
static void extend(struct read_set *r, struct read_range *range, bool has_upper)
{
    size_t before = cost(range);

    if (!range->has_upper) return;
    if (!has_upper) {
        range->has_upper = false;
    } else if (compare_keys(view(&r->room), view(&range->upper)) > 0) {
        struct buffer upper = range->upper;

        range->upper = r->room;
        r->room = upper;
        r->bytes += cost(range) - before;
    }
}

static void add_sorted(struct read_set *r, uint32_t keyspace, struct bytes lower, enum read_end end,
                       struct bytes upper)
{
    struct read_range *range, *next = NULL;

    r->room.size = 0;
    if (end != READ_TO_END) {
        if (sdb__buffer_append(r->allocator, &r->room, upper.data, upper.size) != SDB_OK ||
            (end == READ_WITH && /* nothing lies between a key and this */
             sdb__buffer_append(r->allocator, &r->room, "", 1) != SDB_OK)) {
            take_everything(r);
            return;
        }
    }
    range = find(r, keyspace, lower, &next);
    if (!range) range = begin(r, keyspace, lower, end != READ_TO_END, next);
    if (!range) {
        take_everything(r);
        return;
    }
    extend(r, range, end != READ_TO_END);
    r->last = range;
    swallow(r, range);
    while (r->bytes > r->limit) {
        if (thin_out(r)) continue;
        if (r->limit != READS_BYTES_MOST) {
            take_everything(r);
            return;
        }
        r->limit = MANY_KEYSPACES_BYTES;
    }
}

/* ---- the unsorted list -------------------------------------------------------------------- */

static struct read_view view_recent(const void *at)
{
    const struct recent_range *range = at;
    const uint8_t *ends = (const uint8_t *)(range + 1);

    return (struct read_view){range->keyspace, range->has_upper, {ends, range->lower_size},
                              {ends + range->lower_size, range->upper_size}};
}

static size_t recent_size(const void *at)
{
    const struct recent_range *range = at;

    return (sizeof *range + range->lower_size + range->upper_size + 7) & ~(size_t)7;
}

static int compare_recent(const void *a, const void *b)
{
    const struct read_view x = view_recent(*(void *const *)a), y = view_recent(*(void *const *)b);

    if (x.keyspace != y.keyspace) return x.keyspace < y.keyspace ? -1 : 1;
    return compare_keys(x.lower, y.lower);
}

static bool view_reaches(const struct read_view *v, struct bytes key)
{
    return !v->has_upper || compare_keys(key, v->upper) <= 0;
}

/* Joins sorted ranges from *at on, across fewer than `gaps` gaps, and moves *at past them. */
static struct read_view join_recent(const void *const *sorted, size_t count, size_t gaps,
                                    size_t *at)
{
    struct read_view v = view_recent(sorted[*at]);

    while (++*at < count) {
        const struct read_view next = view_recent(sorted[*at]);

        if (next.keyspace != v.keyspace || (!view_reaches(&v, next.lower) && !--gaps)) break;
        if (!view_reaches(&v, next.upper)) v.upper = next.upper;
        v.has_upper = v.has_upper && (next.has_upper || MUTANT(joined_reads_lose_open_end));
    }
    return v;
}

/* Ranges are joined until they take a quarter of the limit, which is cheaper than thinning out. */
static void add_all(struct read_set *r, const void *const *sorted, size_t count)
{
    size_t disjoint = 0;

    for (size_t at = 0; at < count; disjoint++) (void)join_recent(sorted, count, 1, &at);
    for (size_t at = 0; at < count && !r->everything;) {
        const struct read_view v =
            join_recent(sorted, count, 1 + disjoint * RANGE_BYTES * 4 / r->limit, &at);

        add_sorted(r, v.keyspace, v.lower, v.has_upper ? READ_WITHOUT : READ_TO_END, v.upper);
    }
}

static void sort_group(const void **ranges, size_t count)
{
    size_t in_order = 1;

    while (in_order < count && compare_recent(&ranges[in_order - 1], &ranges[in_order]) <= 0)
        in_order++;
    if (in_order < count) qsort(ranges, count, sizeof *ranges, compare_recent);
}

/* Groups by keyspace first: reads that alternate between keyspaces are often in order in each. */
static void sort_recent(struct read_set *r)
{
    enum { GROUPS = 16 };
    size_t next[GROUPS + 1] = {0};
    const size_t size = r->recent.size;
    const void **sorted = sdb__mem_alloc(r->allocator, size / sizeof(struct recent_range) * 8);
    size_t count = 0;

    if (!sorted) {
        take_everything(r);
        return;
    }
    for (size_t at = 0; at < size; at += recent_size(r->recent.data + at))
        next[view_recent(r->recent.data + at).keyspace % GROUPS + 1]++;
    for (size_t i = 1; i < GROUPS; i++) next[i] += next[i - 1];
    for (size_t at = 0; at < size; at += recent_size(r->recent.data + at))
        sorted[next[view_recent(r->recent.data + at).keyspace % GROUPS]++] = r->recent.data + at;
    for (size_t i = 0; i < GROUPS; count = next[i++]) sort_group(sorted + count, next[i] - count);
    add_all(r, sorted, count);
    r->recent.size = 0;
    sdb__mem_free(r->allocator, sorted);
}

/* A range that begins in the last one, as a cursor's next step does, only moves its end. */
static void add_recent(struct read_set *r, uint32_t keyspace, struct bytes lower, enum read_end end,
                       struct bytes upper)
{
    struct recent_range *range;
    bool is_new = true;
    uint8_t *to;

    if (end == READ_TO_END) upper.size = 0;
    if (sdb__buffer_reserve(r->allocator, &r->recent,
                            r->recent.size + sizeof *range + lower.size + upper.size + 8)) {
        take_everything(r);
        return;
    }
    if (r->recent.size) {
        const struct read_view last = view_recent(r->recent.data + r->recent_last);

        is_new = last.keyspace != keyspace || !view_reaches(&last, lower) ||
                 compare_keys(lower, last.lower) < 0;
        if (!is_new &&
            (!last.has_upper || (end != READ_TO_END && compare_keys(upper, last.upper) < 0)))
            return;
    }
    if (is_new) r->recent_last = r->recent.size;
    range = (struct recent_range *)(void *)(r->recent.data + r->recent_last);
    to = (uint8_t *)(range + 1);
    if (is_new) *range = (struct recent_range){keyspace, (uint32_t)lower.size, 0, 0};
    if (is_new && lower.size) memcpy(to, lower.data, lower.size);
    to += range->lower_size;
    if (upper.size) memcpy(to, upper.data, upper.size);
    to[upper.size] = 0;
    range->upper_size = (uint32_t)upper.size + (end == READ_WITH);
    range->has_upper = end != READ_TO_END;
    r->recent.size = r->recent_last + recent_size(range);
    if (r->recent.size > r->limit / 2) sort_recent(r);
}

void sdb__reads_add(struct read_set *r, uint32_t keyspace, struct bytes lower, enum read_end end,
                    struct bytes upper)
{
    if (!r->active || r->everything) return;
    if (end != READ_TO_END) {
        const int order = compare_keys(lower, upper);

        if (order > 0 || (order == 0 && end == READ_WITHOUT)) return; /* it holds no key */
    }
    (r->defers ? add_recent : add_sorted)(r, keyspace, lower, end, upper);
}

void sdb__reads_sort(struct read_set *r)
{
    if (r->recent.size) sort_recent(r);
}

static bool has_seen_set(struct read_set *r)
{
    if (!r->seen) r->seen = sdb__seen_keys_new(r->allocator);
    return r->seen != NULL;
}

void sdb__reads_see(struct read_set *r, uint32_t keyspace, struct bytes key)
{
    if (r->everything) return;
    r->everything = !has_seen_set(r) || sdb__seen_keys_add(r->seen, keyspace, key) != SDB_OK;
}

void sdb__reads_see_steps(struct read_set *r, uint32_t keyspace, struct bytes from,
                          struct bytes to, int steps)
{
    if (r->everything) return;
    r->everything =
        !has_seen_set(r) || sdb__seen_keys_add_steps(r->seen, keyspace, from, to, steps) != SDB_OK;
}

bool sdb__reads_may_have_seen(const struct read_set *r, uint32_t keyspace, struct bytes key)
{
    return r->everything || sdb__seen_hashes_have(&r->read_merges, seen_hash(keyspace, key));
}

const struct read_range *sdb__reads_next(const struct read_set *r, const struct read_range *after,
                                         struct read_view *out_view)
{
    size_t at = (uintptr_t)after - (uintptr_t)r->recent.data;
    const struct read_range *range = NULL;

    if (after && at < r->recent.size) {
        at += recent_size(after);
    } else {
        struct skip_node *node = after ? skip_next(after->node) : skip_first(&r->ranges);

        range = node ? range_of(node) : NULL;
        at = 0;
    }
    if (!range && at == r->recent.size) return NULL;
    if (!range) {
        *out_view = view_recent(r->recent.data + at);
        return (const void *)(r->recent.data + at);
    }
    *out_view = (struct read_view){range->node->group, range->has_upper, view(&range->lower),
                                   view(&range->upper)};
    return range;
}

bool sdb__reads_overlap(const struct read_set *r, uint32_t keyspace, struct bytes lower,
                        enum read_end end, struct bytes upper)
{
    struct skip_node *node = sdb__skip_seek_before(&r->ranges, keyspace, lower.data, lower.size);
    const struct read_range *before = node && node->group == keyspace ? range_of(node) : NULL;

    if (r->everything ||
        (before && (!before->has_upper || compare_keys(lower, view(&before->upper)) < 0)))
        return true;
    for (size_t at = 0; at < r->recent.size; at += recent_size(r->recent.data + at)) {
        const struct read_view v = view_recent(r->recent.data + at);

        if (v.keyspace == keyspace && (!v.has_upper || compare_keys(lower, v.upper) < 0) &&
            (end == READ_TO_END || compare_keys(v.lower, upper) < (end == READ_WITH ? 1 : 0)))
            return true;
    }
    node = node ? skip_next(node) : skip_first(&r->ranges);
    return node && node->group == keyspace &&
           (end == READ_TO_END ||
            compare_keys(view(&range_of(node)->lower), upper) < (end == READ_WITH ? 1 : 0));
}
