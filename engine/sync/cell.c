/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cell.c
 *
 * Idea: a seqlock. A number says how often the value was changed, and is odd while somebody does;
 *   who reads copies, and looks whether the number is still the same.
 * Invariants: I1 words are stored with release after the odd number, and loaded with acquire before
 *   the number is looked at again: so who has one word of a change sees that there was one.
 * Costs: to read, a copy and two loads. Not here: long values; many who write.
 * Source: Boehm, Can seqlocks get along with programming language memory models?, 2012.
 */
#include <sched.h>
#include <stdatomic.h>
#include <string.h>
#include <sdb/lock.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum { WORD = sizeof(uint64_t), LOOKS = 100 };

struct sdb_cell {
    const sdb_allocator *allocator;
    size_t size;
    _Atomic uint64_t changes; /* twice; odd: one is under way */
    _Atomic uint64_t words[];
};

/* Copies between the words of a cell and the bytes of a value. */
static void store(sdb_cell *cell, const void *value)
{
    for (size_t at = 0; at < cell->size; at += WORD) {
        uint64_t word = 0;

        memcpy(&word, (const uint8_t *)value + at, cell->size - at < WORD ? cell->size - at : WORD);
        atomic_store_explicit(&cell->words[at / WORD], word, memory_order_release);
    }
}

static void load(const sdb_cell *cell, void *out_value)
{
    for (size_t at = 0; at < cell->size; at += WORD) {
        uint64_t word = atomic_load_explicit(&cell->words[at / WORD], memory_order_acquire);

        memcpy((uint8_t *)out_value + at, &word, cell->size - at < WORD ? cell->size - at : WORD);
    }
}

sdb_status sdb_cell_new(const sdb_allocator *allocator, const void *value, size_t size,
                        sdb_cell **out_cell)
{
    sdb_cell *cell;

    if (!out_cell) return FAIL(SDB_INVALID, "sdb_cell_new: out_cell is NULL");
    if (!size || size > SDB_CELL_MOST)
        return FAIL(SDB_INVALID, "a cell must have 1 to %d bytes, got %zu", SDB_CELL_MOST, size);
    if (!allocator) allocator = &sdb__mem_default;
    cell = sdb__mem_zalloc(allocator, 1, sizeof *cell + (size + WORD - 1) / WORD * WORD);
    if (!cell) return SDB_NOMEM;
    cell->allocator = allocator;
    cell->size = size;
    if (value) store(cell, value);
    *out_cell = cell;
    return SDB_OK;
}

void sdb_cell_free(sdb_cell *cell)
{
    if (cell) sdb__mem_free(cell->allocator, cell);
}

/* Somebody writes: he is soon done, unless he waits for a processor. */
static void wait_a_little(unsigned *looks)
{
    if (++*looks % LOOKS == 0) (void)sched_yield();
}

void sdb_cell_set(sdb_cell *cell, const void *value)
{
    uint64_t changes = atomic_load_explicit(&cell->changes, memory_order_relaxed);
    unsigned looks = 0;

    while (changes % 2 || !atomic_compare_exchange_weak(&cell->changes, &changes, changes + 1)) {
        wait_a_little(&looks);
        changes = atomic_load_explicit(&cell->changes, memory_order_relaxed);
    }
    store(cell, value);
    atomic_store_explicit(&cell->changes, changes + 2, memory_order_release);
}

void sdb_cell_get(const sdb_cell *cell, void *out_value)
{
    for (unsigned looks = 0;; wait_a_little(&looks)) {
        uint64_t before = atomic_load_explicit(&cell->changes, memory_order_acquire);

        if (before % 2) continue;
        load(cell, out_value);
        if (atomic_load_explicit(&cell->changes, memory_order_relaxed) == before ||
            MUTANT(torn_cell_taken))
            return;
    }
}
