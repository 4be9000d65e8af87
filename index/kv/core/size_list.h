/* SPDX-License-Identifier: Apache-2.0 */
/* size_list.h: the sizes that connections have requested, as a multiset. The caller locks it. */
#ifndef SDB_INDEX_KV_CORE_SIZE_LIST_H
#define SDB_INDEX_KV_CORE_SIZE_LIST_H

#include <assert.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"

struct size_list {
    uint64_t *items;
    size_t count, capacity;
};

/* It cannot fail right after a removal. */
static inline sdb_status size_list_add(struct size_list *list, const sdb_allocator *allocator,
                                       uint64_t bytes)
{
    TRY(sdb__mem_reserve(allocator, &list->items, &list->capacity, list->count + 1,
                         sizeof *list->items));
    list->items[list->count++] = bytes;
    return SDB_OK;
}

static inline void size_list_remove(struct size_list *list, uint64_t bytes)
{
    size_t at = 0;

    while (at < list->count && list->items[at] != bytes) at++;
    assert(at < list->count);
    list->items[at] = list->items[--list->count];
}

/* 0 for an empty list. */
static inline uint64_t size_list_largest(const struct size_list *list)
{
    uint64_t largest = 0;

    for (size_t i = 0; i < list->count; i++)
        if (list->items[i] > largest) largest = list->items[i];
    return largest;
}

#endif
