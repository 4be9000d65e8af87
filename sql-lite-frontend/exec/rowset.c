/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rowset.c: rows that operators keep in memory (op.h).
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/exec/spill_policy.h"

sdb_status sdb__run_hold(struct run *run, uint64_t *counted, uint64_t bytes)
{
    run->memory = run->memory - *counted + bytes;
    *counted = bytes;
    return run->memory <= run->memory_most ? SDB_OK : sdb__run_fail_memory(run);
}

sdb_status sdb__run_fail_memory(const struct run *run)
{
    return FAIL(SDB_LIMIT, "the statement needs more than %llu bytes of memory; sort, group or "
                "join fewer rows, or raise memory_bytes (PRAGMA soft_heap_limit)%s",
                (unsigned long long)run->memory_most, spill_refusal_note(run->sql));
}

void sdb__rowset_init(struct rowset *set, struct run *run, unsigned width)
{
    *set = (struct rowset){.arena = {.allocator = run->allocator}, .width = width};
}

/* Adds values that lie in the arena, with what they point to. */
static sdb_status keep(struct rowset *set, struct run *run, struct value *values)
{
    TRY(sdb__mem_reserve(run->allocator, &set->rows, &set->capacity, set->count + 1,
                         sizeof *set->rows));
    for (unsigned i = 0; i < set->width; i++)
        if (value_is_bytes(&values[i])) TRY(sdb__value_keep(&set->arena, &values[i]));
    set->rows[set->count++] = values;
    return sdb__run_hold(run, &set->counted,
                         set->arena.used_bytes + set->capacity * sizeof *set->rows);
}

sdb_status sdb__rowset_add(struct rowset *set, struct run *run, const struct binding *bindings,
                           unsigned row)
{
    struct value *values = sdb__arena_alloc(&set->arena, set->width * sizeof *values + 8);

    if (!values) return SDB_NOMEM;
    for (unsigned i = 0; i < set->width; i++)
        values[i] = bindings[i].values[row & bindings[i].mask];
    return keep(set, run, values);
}

sdb_status sdb__rowset_copy(struct rowset *set, struct run *run, const struct value *row)
{
    struct value *values = sdb__arena_alloc(&set->arena, set->width * sizeof *values + 8);

    if (!values) return SDB_NOMEM;
    return keep(set, run, memcpy(values, row, set->width * sizeof *values));
}

void sdb__rowset_done(struct rowset *set, struct run *run)
{
    if (!set->arena.head && !set->rows) return; /* it has had no row */
    sdb__arena_done(&set->arena);
    sdb__mem_free(run->allocator, set->rows);
    run->memory -= set->counted;
    *set = (struct rowset){.arena = {.allocator = run->allocator}, .width = set->width};
}

sdb_status sdb__row_key(struct buffer *key, const struct op *from, unsigned width,
                        const uint8_t *collations, unsigned row)
{
    key->size = 0;
    for (unsigned i = 0; i < width; i++) {
        const struct binding *b = &from->bindings[i];

        TRY(collate_key(from->eval.run, key, &b->values[row & b->mask], collations[i]));
    }
    return SDB_OK;
}
