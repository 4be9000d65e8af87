/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_list_cache.c: keeps what rows compute from one large list, so that each row costs O(1).
 *
 * A list is recognized by its stamp. IN builds a hash set on the third search of a list, and
 * grouping uses a SHA-1 of the list's key. The most recent CY_LIST_CACHE lists are remembered.
 */
#include <assert.h>

#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"

enum { SEARCHES_BEFORE_SET = 3 };

static void forget_list(struct cy_context *context, struct cy_list_entry *entry)
{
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
