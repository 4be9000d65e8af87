/* SPDX-License-Identifier: Apache-2.0 */
/* tiers.c */
#include "sql-lite-frontend/exec/tiers.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"

enum { TIERS_RATIO = 4 };

static sdb_status advance(struct tier *tier)
{
    return sdb__spool_next(&tier->spool, &tier->key, &tier->row);
}

static void drop(struct tiers *t, struct tier *tier)
{
    sdb__spool_done(&tier->spool);
    t->count--;
    memmove(tier, tier + 1, (size_t)(t->list + t->count - tier) * sizeof *tier);
}

sdb_status sdb__tiers_add(struct tiers *t, struct run *run, sdb_slice key, const struct value *row)
{
    struct spool *to = &t->list[t->count - 1].spool;
    const struct value whole = value_blob(key.data, key.size);

    if (key.size < SDB_KEY_MAX) return sdb__spool_add_values(to, run, key, row, t->width);
    if (!t->width) return sdb__spool_add_values(to, run, key, &whole, 1); /* I2 */
    return FAIL(SDB_LIMIT, "a recursive query cannot spill rows with sort keys of 64 KiB or more; "
                "raise memory_bytes");
}

/* Adds what a tier has left to the last one. */
static sdb_status take_over(struct tiers *t, struct run *run, struct tier *from)
{
    sdb_status status = SDB_OK;

    if (!t->is_queue) {
        TRY(sdb__spool_seek(&from->spool, NULL));
        status = advance(from);
    }
    for (; status == SDB_OK; status = advance(from)) {
        sdb_slice key = from->key;

        if (key.size == SDB_KEY_MAX) key = (sdb_slice){from->row->data, from->row->size}; /* I2 */
        TRY(run_check(run));
        TRY(sdb__tiers_add(t, run, key, from->row));
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__tiers_begin(struct tiers *t, struct run *run, uint64_t count)
{
    size_t from = t->count;

    while (from && t->list[from - 1].count <= TIERS_RATIO * count) count += t->list[--from].count;
    TRY(sdb__mem_reserve(run->allocator, &t->list, &t->capacity, t->count + 1, sizeof *t->list));
    t->list[t->count++] = (struct tier){.count = count};
    while (from < t->count - 1) {
        TRY(take_over(t, run, &t->list[from]));
        drop(t, &t->list[from]);
    }
    return SDB_OK;
}

sdb_status sdb__tiers_end(struct tiers *t)
{
    struct tier *last = &t->list[t->count - 1];

    return t->is_queue ? advance(last) : sdb__spool_open(&last->spool);
}

sdb_status sdb__tiers_find(struct tiers *t, sdb_slice key, const struct value **out_row)
{
    sdb_status status = SDB_END;
    sdb_slice found;

    for (size_t i = t->count; i-- && status == SDB_END;) {
        TRY(sdb__spool_seek(&t->list[i].spool, &key));
        status = sdb__spool_next(&t->list[i].spool, &found, out_row);
    }
    return status;
}

struct tier *sdb__tiers_first(const struct tiers *t)
{
    struct tier *first = NULL;

    for (size_t i = 0; i < t->count; i++) {
        struct tier *tier = &t->list[i];

        if (!first ||
            compare_bytes(tier->key.data, tier->key.size, first->key.data, first->key.size) < 0)
            first = tier;
    }
    return first;
}

sdb_status sdb__tiers_pop(struct tiers *t, struct tier *first)
{
    sdb_status status = advance(first);

    if (status != SDB_END) return status;
    drop(t, first);
    return SDB_OK;
}

void sdb__tiers_done(struct tiers *t, struct run *run)
{
    if (!t->list) return;
    for (size_t i = 0; i < t->count; i++) sdb__spool_done(&t->list[i].spool);
    sdb__mem_free(run->allocator, t->list);
    *t = (struct tiers){.width = t->width, .is_queue = t->is_queue};
}
