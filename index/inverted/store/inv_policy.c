/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_policy.c: choosing the segments to merge.
 *
 * Only adjacent segments can be merged. The list is cut into tiers from its old end: a tier
 * reaches to the last segment that has at least a quarter of the largest remaining size. A tier
 * is merged when it has TIER_WIDTH segments. This is the idea of Lucene's LogMergePolicy.
 *
 * Tombstones are in later segments than their documents. So a whole end of the list is merged when
 * a third of its documents are deleted.
 */
#include "index/inverted/store/inv_merge.h"

enum {
    TIER_WIDTH = 8,
    TIER_RATIO = 4,
    TINY_BYTES = 1024, /* smaller segments count as this size */
    INPUTS_MAX = 32,
    DELETED_RATIO = 3,
    DELETED_MIN = 32,
    OVERDUE_SEGMENTS = 48
};

static uint64_t size_of(const struct inv_view *view, size_t i)
{
    const uint64_t bytes = view->members[i].stored->bytes;

    return bytes > TINY_BYTES ? bytes : TINY_BYTES;
}

/* Replaces `best` if members[first, end) are cheaper to merge. */
static void consider(const struct inv_view *view, size_t first, size_t end, struct inv_span *best)
{
    struct inv_span span = {first, end - first, 0};
    uint64_t docs = 0;

    for (size_t i = first; i < end; i++) {
        span.bytes += view->members[i].stored->bytes;
        docs += view->members[i].stored->doc_count;
    }
    if (docs <= INV_DOCS_MAX && (best->count == 0 || span.bytes < best->bytes)) *best = span;
}

static size_t tier_end(const struct inv_view *view, size_t first, size_t end)
{
    uint64_t largest = 0;

    for (size_t i = first; i < end; i++)
        if (size_of(view, i) > largest) largest = size_of(view, i);
    while (size_of(view, end - 1) < largest / TIER_RATIO) end--;
    return end;
}

static void consider_deleted(const struct inv_view *view, size_t first, struct inv_span *best)
{
    uint64_t docs = 0, deleted = 0;
    size_t start = view->count;

    for (size_t i = view->count; i-- > first && view->count - i <= INPUTS_MAX;) {
        docs += view->members[i].stored->doc_count;
        deleted += view->members[i].deleted_count;
        if (view->members[i].deleted_count && deleted >= DELETED_MIN &&
            deleted * DELETED_RATIO > docs)
            start = i;
    }
    if (start < view->count) consider(view, start, view->count, best);
}

struct inv_span sdb__inv_policy_choose(const struct inv_view *view, size_t first, size_t end)
{
    struct inv_span best = {0};

    if (end == view->count) consider_deleted(view, first, &best);
    while (end - first >= TIER_WIDTH) {
        const size_t next = tier_end(view, first, end);

        if (next - first >= TIER_WIDTH)
            consider(view, first, next - first < INPUTS_MAX ? next : first + INPUTS_MAX, &best);
        first = next;
    }
    return best;
}

struct inv_span sdb__inv_policy_purge(const struct inv_view *view, uint64_t rank)
{
    struct inv_span span = {0};
    size_t first = 0, end = view->count;

    while (end > 0 && (view->members[end - 1].stored->rank > rank ||
                       !view->members[end - 1].stored->tombstone_count))
        end--;
    while (first < end && !view->members[first].deleted_count) first++;
    if (end - first >= 2)
        consider(view, end - first < INPUTS_MAX ? first : end - INPUTS_MAX, end, &span);
    return span;
}

enum model_backlog sdb__inv_policy_backlog(const struct inv_view *view)
{
    return view->count > OVERDUE_SEGMENTS ? MODEL_OVERDUE : MODEL_DUE;
}
