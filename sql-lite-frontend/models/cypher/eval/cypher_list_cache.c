/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_list_cache.c: keeps what rows compute from one large list, so that each row costs O(1).
 *
 * A list is recognized by its stamp. IN builds a hash set on the third search of a list, and
 * grouping uses a SHA-1 of the list's key. The most recent CY_LIST_CACHE lists are remembered.
 */
#include <assert.h>
#include <stdlib.h>

#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"

enum { SEARCHES_BEFORE_SET = 3 };

static void forget_occurrences(struct cy_context *context, struct cy_list_entry *entry)
{
    sdb__mem_free(context->run->allocator, entry->occurrences);
    context->run->memory -= entry->occurrence_bytes;
    entry->occurrences = NULL;
    entry->occurrence_bytes = entry->slice_searches = 0;
}

static void forget_list(struct cy_context *context, struct cy_list_entry *entry)
{
    forget_occurrences(context, entry);
    if (entry->has_set) sdb__keyset_done(&entry->set, context->run);
    *entry = (struct cy_list_entry){0};
}

void sdb__cy_list_cache_done(struct cy_context *context)
{
    for (unsigned i = 0; i < CY_LIST_CACHE; i++)
        if (context->lists[i].stamp) forget_list(context, &context->lists[i]);
}

/* Replaces the entry that was used least recently. */
static struct cy_list_entry *entry_of(struct cy_context *context, uint64_t stamp)
{
    struct cy_list_entry *entry = context->lists;

    assert(stamp);
    for (unsigned i = 0; i < CY_LIST_CACHE && entry->stamp != stamp; i++)
        if (context->lists[i].stamp == stamp || context->lists[i].last_use < entry->last_use)
            entry = &context->lists[i];
    if (entry->stamp != stamp) forget_list(context, entry);
    entry->stamp = stamp;
    entry->last_use = ++context->list_uses;
    return entry;
}

static sdb_status scratch_key(struct cy_context *context, const struct value *v)
{
    context->scratch.size = 0;
    return sdb__cy_key(context->run->allocator, &context->scratch, v);
}

/* An item that does not equal itself is or contains null or NaN, and stays out of the set. */
static sdb_status add_to_set(struct cy_context *context, struct cy_list_entry *entry,
                             const struct value *item)
{
    const struct buffer *key = &context->scratch;
    size_t number;
    bool is_new;

    if (sdb__cy_equal(item, item) != 1) {
        entry->has_null |= cy_is_null(item);
        entry->has_nested_unknown |= item->type == VALUE_BLOB;
        return SDB_OK;
    }
    TRY(scratch_key(context, item));
    return sdb__keyset_add(&entry->set, context->run, key->data, key->size, &number, &is_new);
}

static sdb_status build_set(struct cy_context *context, struct cy_list_entry *entry,
                            const struct value *list)
{
    sdb__keyset_init(&entry->set, context->run);
    entry->has_set = true;
    for (size_t i = 0; i < cy_count(list); i++) {
        const struct value item = cy_item(list, i);

        TRY(cy_tick(context));
        TRY(add_to_set(context, entry, &item));
    }
    return SDB_OK;
}

/* Drops a set that has failed. A scan gives the same answers without memory. */
static sdb_status check_set(struct cy_context *context, struct cy_list_entry *entry,
                            sdb_status status)
{
    if (status != SDB_OK) sdb__keyset_done(&entry->set, context->run);
    entry->has_set = status == SDB_OK;
    return status == SDB_LIMIT ? SDB_OK : status;
}

sdb_status sdb__cy_list_grew(struct cy_context *context, uint64_t old_stamp,
                             const struct value *list, const struct value *item)
{
    for (unsigned i = 0; old_stamp && i < CY_LIST_CACHE; i++) {
        struct cy_list_entry *entry = &context->lists[i];

        if (entry->stamp != old_stamp) continue;
        assert(cy_stamp(list));
        entry->stamp = cy_stamp(list);
        entry->has_digest = false;
        forget_occurrences(context, entry);
        if (entry->has_set) TRY(check_set(context, entry, add_to_set(context, entry, item)));
    }
    return SDB_OK;
}

static bool has_many_items(const struct value *v)
{
    return cy_stamp(v) && cy_count(v) >= CY_LARGE_COUNT;
}

sdb_status sdb__cy_search_cached(struct cy_context *context, const struct value *item,
                                 const struct value *list, int *out_truth)
{
    struct cy_list_entry *entry;

    *out_truth = CY_UNKNOWN;
    if (!has_many_items(list)) return SDB_END;
    if (cy_is_null(item)) return SDB_OK;
    entry = entry_of(context, cy_stamp(list));
    if (++entry->searches == SEARCHES_BEFORE_SET)
        TRY(check_set(context, entry, build_set(context, entry, list)));
    if (!entry->has_set || sdb__cy_equal(item, item) != 1) return SDB_END;
    TRY(scratch_key(context, item));
    if (sdb__keyset_find(&entry->set, context->scratch.data, context->scratch.size) != SIZE_MAX)
        *out_truth = 1;
    else if (entry->has_nested_unknown && item->type == VALUE_BLOB)
        return SDB_END;
    else if (!entry->has_null)
        *out_truth = 0;
    return SDB_OK;
}

/* The items of the set come first, then null, then all others. */
static sdb_status number_of_item(struct cy_context *context, const struct cy_list_entry *entry,
                                 const struct value *item, size_t *out)
{
    *out = entry->set.count;
    if (cy_is_null(item)) return SDB_OK;
    TRY(scratch_key(context, item));
    *out = sdb__keyset_find(&entry->set, context->scratch.data, context->scratch.size);
    if (*out == SIZE_MAX) *out = entry->set.count + 1;
    return SDB_OK;
}

static int compare_occurrences(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

/* Builds none if memory is short. */
static sdb_status build_occurrences(struct cy_context *context, struct cy_list_entry *entry,
                                    const struct value *list)
{
    struct run *run = context->run;
    const size_t size = cy_count(list) * sizeof *entry->occurrences;

    assert(entry->has_set && !entry->occurrences);
    if (run->memory + size > run->memory_most / 8 * 7) return SDB_OK;
    TRY(sdb__run_hold(run, &entry->occurrence_bytes, size));
    entry->occurrences = sdb__mem_alloc(run->allocator, size);
    if (!entry->occurrences) return SDB_NOMEM;
    for (size_t i = 0; i < cy_count(list); i++) {
        const struct value item = cy_item(list, i);
        size_t number;

        TRY(cy_tick(context));
        TRY(number_of_item(context, entry, &item, &number));
        entry->occurrences[i] = (uint64_t)number << 32 | i;
    }
    qsort(entry->occurrences, cy_count(list), sizeof *entry->occurrences, compare_occurrences);
    return SDB_OK;
}

/* `bounds` has the start and the end of a range of occurrences. */
static int compare_with_range(const void *bounds, const void *occurrence)
{
    const uint64_t *range = bounds, at = *(const uint64_t *)occurrence;

    return (range[0] > at) - (range[1] <= at);
}

static bool occurs_in_slice(const struct cy_list_entry *entry, uint64_t number,
                            const struct cy_slice *slice)
{
    const uint64_t range[] = {number << 32 | slice->start, number << 32 | slice->end};

    return bsearch(range, entry->occurrences, cy_count(&slice->list), sizeof *range,
                   compare_with_range) != NULL;
}

sdb_status sdb__cy_search_slice(struct cy_context *context, const struct value *item,
                                const struct cy_slice *slice, int *out_truth)
{
    const size_t count = slice->end - slice->start;
    struct cy_list_entry *entry;
    size_t number;

    if (count < CY_LARGE_COUNT) return SDB_END;
    TRY(sdb__cy_search_cached(context, item, &slice->list, out_truth));
    if (!*out_truth || count == cy_count(&slice->list) || cy_is_null(item)) return SDB_OK;
    entry = entry_of(context, cy_stamp(&slice->list));
    if (++entry->slice_searches == SEARCHES_BEFORE_SET)
        TRY(build_occurrences(context, entry, &slice->list));
    if (!entry->occurrences) return SDB_END;
    TRY(number_of_item(context, entry, item, &number));
    *out_truth = number < entry->set.count && occurs_in_slice(entry, number, slice);
    if (*out_truth) return SDB_OK;
    if (occurs_in_slice(entry, entry->set.count, slice)) *out_truth = CY_UNKNOWN;
    return entry->has_nested_unknown && item->type == VALUE_BLOB ? SDB_END : SDB_OK;
}

/* The key of a list, map or path begins with 0, as no other does. */
static sdb_status add_group_key(struct cy_context *context, const struct value *v)
{
    const sdb_allocator *allocator = context->run->allocator;
    struct buffer *key = &context->scratch;
    const size_t start = key->size;
    struct cy_list_entry *entry;

    if (!cy_is(v, T_CONTAINER)) return sdb__cy_key(allocator, key, v);
    TRY(sdb__buffer_append(allocator, key, (const uint8_t[]){0, v->subtype}, 2));
    if (!has_many_items(v)) {
        TRY(sdb__buffer_append(allocator, key, &(uint8_t){(uint8_t)(cy_count(v) + 1)}, 1));
        for (size_t i = 0; i < cy_count(v); i++) {
            const struct value item = cy_item(v, i);

            TRY(add_group_key(context, &item));
        }
        return SDB_OK;
    }
    entry = entry_of(context, cy_stamp(v));
    if (!entry->has_digest) { /* its first byte stays 0, in place of the count */
        TRY(sdb__cy_key(allocator, key, v));
        sdb__sha1(key->data + start, key->size - start, "", 0, entry->digest + 1);
        entry->has_digest = true;
        key->size = start + 2;
    }
    return sdb__buffer_append(allocator, key, entry->digest, sizeof entry->digest);
}

/* Unlike a stamp, this is the same for all equivalent values. */
static bool contains_many_items(const struct value *v)
{
    if (has_many_items(v)) return true;
    for (size_t i = 0; cy_is(v, T_CONTAINER) && v->spare > 1 && i < cy_count(v); i++) {
        const struct value item = cy_item(v, i);

        if (contains_many_items(&item)) return true;
    }
    return false;
}

sdb_status sdb__cy_group_key(struct cy_context *context, const struct value *v)
{
    context->scratch.size = 0;
    return contains_many_items(v) ? add_group_key(context, v) : scratch_key(context, v);
}
