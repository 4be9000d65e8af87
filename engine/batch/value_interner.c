/* SPDX-License-Identifier: Apache-2.0 */
/* value_interner.c: a hash table with linear probing, at most half full. */
#include "engine/batch/value_interner.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { INTERNER_CAPACITY_MIN = 64 };

static bool is_same_value(const struct value *a, const struct value *b)
{
    if (a->type != b->type || a->subtype != b->subtype || a->spare != b->spare) return false;
    if (!value_is_bytes(a)) return a->i == b->i;
    return a->size == b->size && compare_bytes(a->data, a->size, b->data, b->size) == 0;
}

static uint32_t *find_slot(const struct value_interner *interner, const struct value *v)
{
    const uint32_t mask = 2 * interner->capacity - 1;
    const uint64_t hash = !value_is_bytes(v) ? sdb__digest(&v->i, sizeof v->i, 0)
                          : v->size          ? sdb__digest(v->data, v->size, 0)
                                             : 0;
    uint32_t at = (uint32_t)hash & mask;

    while (interner->slots[at] && !is_same_value(&interner->entries[interner->slots[at] - 1], v))
        at = (at + 1) & mask;
    return &interner->slots[at];
}

static sdb_status grow_interner(struct value_interner *interner)
{
    const sdb_allocator *a = interner->texts.allocator;
    const uint32_t capacity = interner->capacity ? 2 * interner->capacity : INTERNER_CAPACITY_MIN;
    struct value *entries = sdb__mem_resize(a, interner->entries, capacity * sizeof *entries);
    uint32_t *slots = entries ? sdb__mem_zalloc(a, capacity, 2 * sizeof *slots) : NULL;

    assert(capacity <= UINT32_MAX / 2);
    if (entries) interner->entries = entries;
    if (!slots) return SDB_NOMEM;
    sdb__mem_free(a, interner->slots);
    interner->slots = slots;
    interner->capacity = capacity;
    for (uint32_t i = 0; i < interner->count; i++) *find_slot(interner, &entries[i]) = i + 1;
    return SDB_OK;
}

sdb_status sdb__value_intern(struct value_interner *interner, const struct value *v,
                             uint32_t *out_number)
{
    uint32_t *slot;

    if (interner->count == interner->capacity) TRY(grow_interner(interner));
    slot = find_slot(interner, v);
    if (!*slot) {
        struct value *entry = &interner->entries[interner->count];

        *entry = *v;
        if (value_is_bytes(v) && !v->size) entry->data = (const uint8_t *)"";
        TRY(sdb__value_keep(&interner->texts, entry));
        *slot = ++interner->count;
    }
    *out_number = *slot - 1;
    return SDB_OK;
}

void sdb__value_interner_clear(struct value_interner *interner)
{
    if (interner->count) memset(interner->slots, 0, 2 * sizeof(uint32_t) * interner->capacity);
    interner->count = 0;
    sdb__arena_reset(&interner->texts);
}
