/* SPDX-License-Identifier: Apache-2.0 */
/* heap_local.h: local variables that are too large for the stack of a host's thread. */
#ifndef SDB_ENGINE_BASE_HEAP_LOCAL_H
#define SDB_ENGINE_BASE_HEAP_LOCAL_H

#include "engine/base/mem.h"

struct heap_local {
    const sdb_allocator *allocator;
    void *memory;
};

static inline void *heap_local_alloc(const sdb_allocator *allocator, size_t size)
{
    return size ? sdb__mem_alloc(allocator, size) : NULL;
}

static inline void heap_local_free(const struct heap_local *local)
{
    if (local->memory) sdb__mem_free(local->allocator, local->memory);
}

/*
 * Declares `name`, a pointer to `count` uninitialized objects that are freed when its block ends,
 * but not by longjmp. It is NULL if memory is short, or if `count` is 0.
 */
#define HEAP_LOCAL(type, name, count, allocator)                                                   \
    __attribute__((cleanup(heap_local_free))) const struct heap_local name##_owner = {             \
        (allocator), heap_local_alloc((allocator), (count) * sizeof(type))};                      \
    __typeof__(type) *const name = (__typeof__(type) *)name##_owner.memory

#endif
