/* SPDX-License-Identifier: Apache-2.0 */
/* keyset.c */
#include "sql-lite-frontend/exec/keyset.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"

enum { HEAD = 8, SLOTS_LEAST = 64 };

void sdb__keyset_init(struct keyset *set, struct run *run)
{
    *set = (struct keyset){.arena = {.allocator = run->allocator}};
}

static uint64_t head_of(const void *data, size_t size)
{
    uint64_t head = 0;

    if (size) memcpy(&head, data, size < HEAD ? size : HEAD);
    return head;
}

static uint64_t word_of(const void *data, size_t size)
{
    return size <= HEAD ? head_of(data, size) : sdb__digest(data, size, 0);
}

/* Where a key's search begins. Keys may differ in the word's highest bytes alone. */
static uint64_t place_of(uint64_t word, size_t size)
{
    uint64_t place = ((word ^ word >> 32) + size) * UINT64_C(0x9e3779b97f4a7c15);

    return place ^ place >> 32;
}

/* The slot that has a key, or the free one where it would be. */
static struct key_slot *slot_of(const struct keyset *set, uint64_t word, const void *data,
                                size_t size)
{
    for (uint64_t place = place_of(word, size);; place++) {
        struct key_slot *slot = &set->slots[place & (set->slot_count - 1)];

        if (!slot->number) return slot;
        if (slot->word == word && slot->size == size &&
            (size <= HEAD || memcmp(set->keys[slot->number - 1].data, data, size) == 0))
            return slot;
    }
}

size_t sdb__keyset_find(const struct keyset *set, const void *data, size_t size)
{
    const struct key_slot *slot;

    if (!set->slot_count) return SIZE_MAX;
    slot = slot_of(set, word_of(data, size), data, size);
    return slot->number ? slot->number - 1 : SIZE_MAX;
}

static struct key_slot *free_slot(const struct keyset *set, const struct key_slot *of)
{
    uint64_t place = place_of(of->word, of->size);

    while (set->slots[place & (set->slot_count - 1)].number) place++;
    return &set->slots[place & (set->slot_count - 1)];
}

static sdb_status grow(struct keyset *set, struct run *run)
{
    struct keyset larger = {.slot_count = set->slot_count ? 2 * set->slot_count : SLOTS_LEAST};

    larger.slots = sdb__mem_zalloc(run->allocator, larger.slot_count, sizeof *larger.slots);
    if (!larger.slots) return SDB_NOMEM;
    for (size_t i = 0; i < set->slot_count; i++)
        if (set->slots[i].number) *free_slot(&larger, &set->slots[i]) = set->slots[i];
    sdb__mem_free(run->allocator, set->slots);
    set->slots = larger.slots;
    set->slot_count = larger.slot_count;
    return SDB_OK;
}

sdb_status sdb__keyset_add(struct keyset *set, struct run *run, const void *data, size_t size,
                           size_t *out_number, bool *out_new)
{
    uint64_t word = word_of(data, size);
    struct key_slot *slot;
    uint8_t *copy = NULL;

    if (4 * (set->count + 1) > 3 * set->slot_count) TRY(grow(set, run));
    slot = slot_of(set, word, data, size);
    *out_new = !slot->number;
    *out_number = *out_new ? set->count : slot->number - 1;
    if (!*out_new) return SDB_OK;
    if (set->count >= UINT32_MAX - 1) return FAIL(SDB_LIMIT, "a hash table exceeds the limit of 4 "
                                                  "billion keys");
    TRY(sdb__mem_reserve(run->allocator, &set->keys, &set->capacity, set->count + 1,
                         sizeof *set->keys));
    if (size > HEAD) {
        copy = sdb__arena_alloc(&set->arena, size);
        if (!copy) return SDB_NOMEM;
        memcpy(copy, data, size);
    }
    set->keys[set->count++] = (struct key){be64toh(head_of(data, size)), copy, (uint32_t)size};
    *slot = (struct key_slot){word, (uint32_t)set->count, (uint32_t)size};
    return sdb__run_hold(run, &set->counted,
                         set->arena.used_bytes + set->capacity * sizeof *set->keys +
                             set->slot_count * sizeof *set->slots);
}

sdb_slice sdb__keyset_key(const struct keyset *set, size_t number, uint8_t room[HEAD])
{
    const struct key *key = &set->keys[number];
    uint64_t head = htobe64(key->head);

    if (key->data) return (sdb_slice){key->data, key->size};
    memcpy(room, &head, sizeof head);
    return (sdb_slice){room, key->size};
}

void sdb__keyset_done(struct keyset *set, struct run *run)
{
    if (!set->arena.allocator) return;
    sdb__arena_done(&set->arena);
    sdb__mem_free(run->allocator, set->keys);
    sdb__mem_free(run->allocator, set->slots);
    run->memory -= set->counted;
    sdb__keyset_init(set, run);
}

static int compare_keys(const struct key *x, const struct key *y)
{
    if (x->head != y->head) return x->head < y->head ? -1 : 1;
    if (!x->data || !y->data) return (x->size > y->size) - (x->size < y->size);
    return compare_bytes(x->data, x->size, y->data, y->size);
}

static int compare_numbers(const void *a, const void *b, void *context)
{
    const struct keyset *set = context;

    return compare_keys(&set->keys[*(const uint32_t *)a], &set->keys[*(const uint32_t *)b]);
}

sdb_status sdb__keyset_order(const struct keyset *set, const sdb_allocator *allocator,
                             uint32_t **out)
{
    uint32_t *order = sdb__mem_alloc(allocator, (set->count + 1) * sizeof *order);
    bool sorted = true; /* as they came */

    if (!order) return SDB_NOMEM;
    for (size_t i = 0; i < set->count; i++) {
        order[i] = (uint32_t)i;
        sorted = sorted && (!i || compare_keys(&set->keys[i - 1], &set->keys[i]) < 0);
    }
    if (!sorted) qsort_r(order, set->count, sizeof *order, compare_numbers, (void *)set);
    *out = order;
    return SDB_OK;
}
