/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mem.c
 *
 * Idea: all memory passes through one function pointer, so that a caller can count it, bound it, or
 * make the n-th request fail.
 * Invariants: I1 nothing but this file calls the C library's allocator. I2 a failed call changes
 * nothing.
 * Costs: an arena piece is a pointer increment; a reset keeps one block, so a reused arena is free.
 * Not here: page frames (engine/pager maps them), alignment above 16 bytes.
 */
#include "engine/base/mem.h"
#include "engine/base/arena_cleanup.h"
#include "engine/base/inline.h"
#include "engine/base/memory_limit.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"

#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ARENA_FIRST = 992 }; /* a KiB with its head: malloc has no larger ones at a thread's hand */
enum { ARENA_MOST = 256 * 1024 };
enum { POPULATE_MIN = 256 * 1024 }; /* smaller pieces are often reused, and so have pages */
enum { HUGE_LEAST = 4 * 1024 * 1024 }; /* wherever it lies, a whole huge page is within it */

struct arena_block {
    struct arena_block *next;
    size_t capacity; /* of data */
    size_t used;
    struct arena_cleanup *cleanups; /* added while this block was the head */
    alignas(16) unsigned char data[];
};

/* Huge pages make the first use of new memory several times cheaper, and random reads too. */
static APART void *resize_huge(void *memory, size_t size)
{
    char *result = realloc(memory, size);
    /* All its pages: a mapping that is advised in part is split, and realloc would copy it. */
    const size_t before = (uintptr_t)result % (size_t)sysconf(_SC_PAGESIZE);

    if (result) (void)sdb__os_advise(result - before, before + size, OS_ADVISE_HUGE_PAGES);
    return result;
}

static void *resize_malloc(void *context, void *memory, size_t size)
{
    (void)context;
    if (size == 0) {
        free(memory);
        return NULL;
    }
    if (size >= HUGE_LEAST) return resize_huge(memory, size);
    return memory ? realloc(memory, size) : malloc(size);
}

const sdb_allocator sdb__mem_default = {resize_malloc, NULL};

void *sdb__mem_resize(const sdb_allocator *a, void *memory, size_t size)
{
    void *result = a->resize(a->context, memory, size ? size : 1);

    if (!result) (void)FAIL(SDB_NOMEM, "out of memory: cannot allocate %zu bytes", size);
    return result;
}

void *sdb__mem_alloc(const sdb_allocator *a, size_t size)
{
    return sdb__mem_resize(a, NULL, size);
}

void *sdb__mem_zalloc(const sdb_allocator *a, size_t count, size_t size)
{
    size_t bytes;
    void *memory;

    if (__builtin_mul_overflow(count, size, &bytes)) {
        (void)FAIL(SDB_NOMEM, "allocation size overflows: %zu times %zu bytes", count, size);
        return NULL;
    }
    memory = sdb__mem_alloc(a, bytes);
    if (memory) memset(memory, 0, bytes);
    return memory;
}

void sdb__mem_free(const sdb_allocator *a, void *memory)
{
    if (memory) (void)a->resize(a->context, memory, 0);
}

/* Advises the whole pages within memory of the default allocator. */
static void advise(const sdb_allocator *a, void *memory, size_t size, enum os_advice advice)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), skip = (0 - (uintptr_t)memory) % page;

    if (a->resize == resize_malloc && memory && size >= skip + page)
        (void)sdb__os_advise((char *)memory + skip, (size - skip) / page * page, advice);
}

void sdb__mem_discard(const sdb_allocator *a, void *memory, size_t size)
{
    advise(a, memory, size, OS_ADVISE_DISCARD);
    sdb__mem_free(a, memory);
}

void sdb__mem_populate(const sdb_allocator *a, void *memory, size_t size)
{
    if (size >= POPULATE_MIN) advise(a, memory, size, OS_ADVISE_POPULATE_WRITE);
}

void sdb__mem_trim(const sdb_allocator *a)
{
    if (a->resize == resize_malloc) sdb__os_heap_trim();
}

void sdb__mem_give(void *out, const void *full, size_t size)
{
    size_t known = *(const size_t *)out;

    if (known > size) known = size;
    if (known > sizeof known)
        memcpy((char *)out + sizeof known, (const char *)full + sizeof known, known - sizeof known);
}

char *sdb__mem_strdup(const sdb_allocator *a, const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = sdb__mem_alloc(a, size);

    if (copy) memcpy(copy, text, size);
    return copy;
}

sdb_status sdb__mem_grow(const sdb_allocator *a, void *array_pointer, size_t *capacity,
                         size_t need, size_t size)
{
    size_t grown = *capacity ? *capacity : 16, bytes;
    void *array, *moved;

    while (grown < need) {
        if (__builtin_mul_overflow(grown, 2, &grown))
            return FAIL(SDB_NOMEM, "an array of %zu elements is too large", need);
    }
    if (__builtin_mul_overflow(grown, size, &bytes))
        return FAIL(SDB_NOMEM, "an array of %zu elements is too large", need);
    memcpy(&array, array_pointer, sizeof array);
    moved = sdb__mem_resize(a, array, bytes);
    if (!moved) return SDB_NOMEM;
    memcpy(array_pointer, &moved, sizeof moved);
    *capacity = grown;
    return SDB_OK;
}

void sdb__arena_add_cleanup(struct arena *arena, struct arena_cleanup *cleanup)
{
    cleanup->next = arena->head->cleanups;
    arena->head->cleanups = cleanup;
}

struct arena_cleanup *sdb__arena_find_cleanup(const struct arena *arena,
                                              void (*run)(struct arena_cleanup *self))
{
    for (const struct arena_block *block = arena->head; block; block = block->next)
        for (struct arena_cleanup *c = block->cleanups; c; c = c->next)
            if (c->run == run) return c;
    return NULL;
}

static void run_cleanups(const struct arena *arena)
{
    for (struct arena_block *block = arena->head; block; block = block->next)
        for (; block->cleanups; block->cleanups = block->cleanups->next)
            block->cleanups->run(block->cleanups);
}

static struct arena_block *block_new(struct arena *arena, size_t capacity)
{
    struct arena_block *block = sdb__mem_alloc(arena->allocator, sizeof *block + capacity);

    if (!block) return NULL;
    block->next = NULL;
    block->cleanups = NULL;
    block->capacity = capacity;
    block->used = 0;
    arena->used_bytes += sizeof *block + capacity;
    return block;
}

static APART void *piece_of_new_block(struct arena *arena, size_t need)
{
    struct arena_block *head = arena->head, *block;
    size_t capacity = head ? head->capacity * 2 : ARENA_FIRST;

    if (capacity > ARENA_MOST) capacity = ARENA_MOST;
    if (capacity < need) capacity = need;
    block = block_new(arena, capacity);
    if (!block) return NULL;
    if (need < capacity) sdb__mem_populate(arena->allocator, block->data, capacity);
    block->used = need;
    if (head && need > ARENA_MOST / 2) { /* a large piece must not waste the head's room */
        block->next = head->next;
        head->next = block;
    } else {
        block->next = head;
        arena->head = block;
    }
    return block->data;
}

void *sdb__arena_alloc(struct arena *arena, size_t size)
{
    struct arena_block *head = arena->head;
    size_t need = (size + 7) & ~(size_t)7;

    if (!head || head->capacity - head->used < need) return piece_of_new_block(arena, need);
    head->used += need;
    return head->data + head->used - need;
}

void sdb__arena_empty(struct arena *arena)
{
    struct arena_block *block = arena->head, *kept = NULL, *next;

    if (block && !block->next && !block->cleanups && block->capacity <= ARENA_MOST) {
        block->used = 0; /* as after most rows */
        return;
    }
    run_cleanups(arena);
    for (; block; block = next) {
        next = block->next;
        if (!kept && block->capacity <= ARENA_MOST) {
            kept = block;
            continue;
        }
        arena->used_bytes -= sizeof *block + block->capacity;
        sdb__mem_free(arena->allocator, block);
    }
    if (kept) {
        kept->next = NULL;
        kept->used = 0;
    }
    arena->head = kept;
}

void sdb__arena_done(struct arena *arena)
{
    sdb__arena_reset(arena);
    sdb__mem_free(arena->allocator, arena->head);
    arena->head = NULL;
    arena->used_bytes = 0;
}
