/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_heap.c: a heap for each process, with repeatable addresses.
 *
 * New blocks are filled with junk and freed ones with poison, and a canary follows each block. So
 * the run fails at a double free, an overflow or a write after a free, and a read of memory that
 * is uninitialized or freed gets a value that is unlikely to pass.
 */
#include "tests/engine/sim/kernel/calls.h"

enum { FILL_BYTES = 2048, JUNK = 0xa5, POISON = 0xdd, CANARY_BYTES = 8, SMALL_BYTES = 128 };
enum { LIVE = 0x11fe11fe, FREED = 0x7eed7eed };

static const char canary[CANARY_BYTES] = {'\xc1', '\xc2', '\xc3', '\xc4',
                                          '\xc5', '\xc6', '\xc7', 1};

struct heap_block {
    struct heap_block *next_free;
    size_t size;
    uint32_t state, size_class;
    _Alignas(16) unsigned char data[];
};

void *map_fixed(uintptr_t address, size_t size)
{
    void *const wanted = (void *)address; /* NOLINT(performance-no-int-to-ptr) */

    if (mmap(wanted, size, PROT_READ | PROT_WRITE,
             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, -1, 0) != wanted)
        sim_fail("cannot map %zu bytes at %p: %s", size, wanted, strerror(errno));
    return wanted;
}

void *sim_allocate(size_t size)
{
    static char *next;
    static size_t used;
    char *memory;

    if (!next) next = map_fixed(SHARED_BASE, HEAP_BYTES);
    memory = next + used;
    used += (size + 15) & ~(size_t)15;
    if (used > HEAP_BYTES) sim_fail("the workload has used up the shared memory");
    return memory;
}

void heap_create(struct sim_process *process)
{
    process->heap.next = map_fixed(PROCESS_BASE(process->slot), HEAP_BYTES);
    (void)madvise(process->heap.next, HEAP_BYTES, MADV_HUGEPAGE); /* for fewer page faults */
}

void heap_destroy(struct sim_process *process)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
    (void)munmap((void *)PROCESS_BASE(process->slot), HEAP_BYTES);
}

size_t sim_process_heap_bytes(const struct sim_process *process)
{
    return process->heap.live_bytes;
}

/* Steps of 16 bytes at first, then four classes for each power of two. */
static unsigned class_of(size_t size, size_t *out_capacity)
{
    const unsigned shift = size <= SMALL_BYTES ? 4 : 61 - (unsigned)__builtin_clzl(size - 1);
    const size_t units = ((size - 1) >> shift) + 1;

    *out_capacity = units << shift;
    return (shift - 4) * 4 + (unsigned)units;
}

static size_t filled_bytes(size_t size)
{
    return size < FILL_BYTES ? size : FILL_BYTES;
}

static void check_poison(const struct heap_block *block)
{
    const size_t size = filled_bytes(block->size);

    if (size && (block->data[0] != POISON || memcmp(block->data, block->data + 1, size - 1) != 0))
        sim_fail("a block of %zu bytes was written after it was freed", block->size);
}

void *sys_malloc(size_t size)
{
    struct sim_process *process = current->process;
    struct heap *heap = &process->heap;
    struct heap_block *block;
    size_t capacity;
    unsigned size_class;

    if (size > HEAP_BYTES / 4 || is_fault_due(process->faults.allocation, "failed allocations")) {
        errno = ENOMEM;
        return NULL;
    }
    size_class = class_of(size + CANARY_BYTES, &capacity);
    block = heap->free_lists[size_class];
    if (block) {
        check_poison(block);
        heap->free_lists[size_class] = block->next_free;
    } else {
        block = (struct heap_block *)(void *)heap->next;
        heap->next += sizeof *block + capacity;
        if ((uintptr_t)heap->next > PROCESS_BASE(process->slot) + HEAP_BYTES)
            sim_fail("%s has used up its heap", process->name);
    }
    *block = (struct heap_block){NULL, size, LIVE, size_class};
    memset(block->data, JUNK, filled_bytes(size));
    memcpy(block->data + size, canary, CANARY_BYTES);
    heap->live_bytes += size;
    return block->data;
}

static struct heap_block *live_block(void *memory)
{
    struct heap_block *block = (struct heap_block *)memory - 1;

    if ((uintptr_t)memory - PROCESS_BASE(current->process->slot) >= HEAP_BYTES)
        sim_fail("memory is freed that is not from this process's heap");
    if (block->state == FREED) sim_fail("a block of %zu bytes is freed twice", block->size);
    if (block->state != LIVE) sim_fail("the header of a heap block is damaged");
    if (memcmp(block->data + block->size, canary, CANARY_BYTES) != 0)
        sim_fail("a block of %zu bytes was written past its end", block->size);
    return block;
}

void sys_free(void *memory)
{
    struct heap *heap = &current->process->heap;
    struct heap_block *block;

    if (!memory) return;
    block = live_block(memory);
    memset(block->data, POISON, filled_bytes(block->size));
    block->state = FREED;
    block->next_free = heap->free_lists[block->size_class];
    heap->free_lists[block->size_class] = block;
    heap->live_bytes -= block->size;
}

/* It always moves the block, so that stale pointers show. */
void *sys_realloc(void *memory, size_t size)
{
    const size_t old_size = memory ? live_block(memory)->size : 0;
    void *moved = sys_malloc(size);

    if (!moved || !memory) return moved;
    memcpy(moved, memory, size < old_size ? size : old_size);
    sys_free(memory);
    return moved;
}

void *sys_calloc(size_t count, size_t size)
{
    size_t bytes;
    void *memory = __builtin_mul_overflow(count, size, &bytes) ? NULL : sys_malloc(bytes);

    return memory ? memset(memory, 0, bytes) : NULL;
}

size_t sys_malloc_usable_size(void *memory)
{
    return memory ? live_block(memory)->size : 0;
}

int sys_malloc_trim(size_t padding)
{
    (void)padding;
    return 0;
}

struct mallinfo2 sys_mallinfo2(void)
{
    const size_t bytes = current->process->heap.live_bytes;

    return (struct mallinfo2){.arena = bytes, .uordblks = bytes};
}
