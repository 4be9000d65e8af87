/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_repeats.c: finds and merges repeated field names.
 *
 * Repeats are rare, so a first pass looks for them without allocating. Only a value that has one,
 * or a very wide object, is copied with a hash table per object.
 */
#include "index/document/value/doc_repeats.h"

#include <sdb/table.h>

#include "engine/base/status.h"

enum { BUCKETS = 128, FIELDS_MAX = UINT8_MAX };

static unsigned bucket_of(sdb_slice name)
{
    const uint8_t *bytes = name.data;
    const size_t last = name.size - 1;

    if (!name.size) return 0;
    return (unsigned)(last + bytes[last] + (size_t)10 * bytes[last - (last > 0)] +
                      (size_t)37 * bytes[0]) % BUCKETS;
}

/*
 * Looks at one object's own names. Sets *out_nests if a field is an array or object. It is not
 * inlined, to keep its 4 KB off the stack of the recursion.
 */
__attribute__((noinline)) static bool names_may_repeat(doc_ref object, bool *out_nests)
{
    uint8_t heads[BUCKETS] = {0}, next[FIELDS_MAX + 1], count = 0; /* fields count from 1 */
    sdb_slice names[FIELDS_MAX + 1];

    for (struct doc_iter it = doc_iterate(object); doc_next(&it);) {
        uint8_t *head = &heads[bucket_of(it.name)];

        if (count == FIELDS_MAX) return true;
        for (uint8_t i = *head; i; i = next[i])
            if (slice_equals(names[i], it.name)) return true;
        names[++count] = it.name;
        next[count] = *head;
        *head = count;
        *out_nests |= doc_is_container(it.value);
    }
    return false;
}

static bool may_repeat(doc_ref value)
{
    bool nests = doc_is_array(value);

    if (!nests && names_may_repeat(value, &nests)) return true;
    for (struct doc_iter it = doc_iterate(value); nests && doc_next(&it);)
        if (doc_is_container(it.value) && may_repeat(it.value)) return true;
    return false;
}

/* Adds to `names` each name that an object repeats, at any level. */
static sdb_status list_repeats(const sdb_allocator *allocator, doc_ref container, sdb_table *names)
{
    sdb_table *seen = NULL;
    sdb_status status = doc_is_object(container) ? sdb_table_new(allocator, &seen) : SDB_OK;

    for (struct doc_iter it = doc_iterate(container); status == SDB_OK && doc_next(&it);) {
        if (seen)
            status = sdb_table_put(sdb_table_get(seen, it.name) ? names : seen, it.name,
                                   (void *)it.value, NULL);
        if (status == SDB_OK && doc_is_container(it.value))
            status = list_repeats(allocator, it.value, names);
    }
    sdb_table_free(seen);
    return status;
}

/* The names in `keep_first`, which may be NULL, keep their first value. */
static sdb_status add_merged(struct doc_builder *b, doc_ref container, const sdb_table *keep_first,
                             bool *out_merged)
{
    const bool is_object = doc_is_object(container);
    const size_t start = sdb__doc_open(b, is_object ? TAG_OBJECT : TAG_ARRAY);
    sdb_table *last = NULL; /* the last value of each name that is not yet added */
    sdb_status status = is_object ? sdb_table_new(b->arena->allocator, &last) : SDB_OK;
    struct doc_iter it = doc_iterate(container);

    while (is_object && status == SDB_OK && doc_next(&it))
        status = sdb_table_put(last, it.name, (void *)it.value, NULL);
    for (it = doc_iterate(container); status == SDB_OK && doc_next(&it);) {
        doc_ref value = is_object ? sdb_table_del(last, it.name) : it.value;

        *out_merged |= !value;
        if (!value) continue;
        if (is_object && keep_first && sdb_table_get(keep_first, it.name)) value = it.value;
        if (is_object) sdb__doc_add_name(b, it.name);
        if (doc_is_container(value)) status = add_merged(b, value, keep_first, out_merged);
        else sdb__doc_add(b, value);
    }
    sdb_table_free(last);
    sdb__doc_close(b, start);
    return status;
}

static sdb_status merge(struct arena *arena, const sdb_table *keep_first, doc_ref *value)
{
    struct doc_builder b = {.arena = arena};
    bool is_merged = false;

    TRY(add_merged(&b, *value, keep_first, &is_merged));
    return is_merged ? sdb__doc_finish(&b, value) : b.status;
}

sdb_status sdb__doc_merge_repeats(struct arena *arena, doc_ref *value)
{
    return may_repeat(*value) ? merge(arena, NULL, value) : SDB_OK;
}

sdb_status sdb__doc_merge_stored_repeats(struct arena *arena, doc_ref stored, doc_ref *value)
{
    sdb_table *names;
    sdb_status status;

    if (!doc_is_object(*value) || !may_repeat(*value)) return SDB_OK;
    TRY(sdb_table_new(arena->allocator, &names));
    status = list_repeats(arena->allocator, stored, names);
    if (status == SDB_OK) status = merge(arena, names, value);
    sdb_table_free(names);
    return status;
}
