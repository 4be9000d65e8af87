/* SPDX-License-Identifier: Apache-2.0 */
/* finder.c */
#include "sql-lite-frontend/exec/finder.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/batch/vector_keys.h"

enum { SLOTS_LEAST = 64 };

void sdb__finder_init(struct finder *f, struct run *run, const struct hashing *by)
{
    *f = (struct finder){.by = by};
    sdb__keyset_init(&f->keys, run);
}

void sdb__finder_done(struct finder *f, struct run *run)
{
    const sdb_allocator *a = run->allocator;
    const struct hashing *by = f->by;

    sdb__keyset_done(&f->keys, run);
    sdb__mem_free(a, f->numbers);
    sdb__mem_free(a, f->ends);
    sdb__mem_free(a, f->next);
    sdb__buffer_done(a, &f->key);
    run->memory -= f->counted;
    sdb__finder_init(f, run, by);
}

sdb_status sdb__finder_key(struct finder *f, struct eval *e, struct code **codes, unsigned row,
                           bool *out_whole)
{
    f->key.size = 0;
    *out_whole = true;
    for (unsigned i = 0; i < f->by->count && *out_whole; i++) {
        struct value v = *code_at(codes[i], row);

        *out_whole = v.type != VALUE_NULL || f->by->matches_null[i];
        TRY(convert_for_comparison(&e->texts, f->by->affinities[i], &v));
        TRY(collate_key(e->run, &f->key, &v, f->by->collations[i]));
    }
    return SDB_OK;
}

/* ---- numbers ------------------------------------------------------------------------------ */

/* Is it a whole number, however it is written? (I1) */
static bool is_whole_number(const struct value *v, int64_t *out)
{
    if (v->type == VALUE_INT) {
        *out = v->i;
        return true;
    }
    if (v->type != VALUE_REAL || v->r < -0x1p63 || v->r >= 0x1p63) return false;
    *out = (int64_t)v->r;
    return (double)*out == v->r && !MUTANT(reals_join_no_integers);
}

/* Where a number's search begins: neighbours are spread, and so are multiples of anything. */
static size_t slot_of(const struct finder *f, int64_t number)
{
    uint64_t x = (uint64_t)number * UINT64_C(0x9e3779b97f4a7c15);

    return (x ^ x >> 32) & (f->slots - 1);
}

/* The number's place, or the free one where it would be. There are some. */
static struct number_rows *place_of(const struct finder *f, int64_t number)
{
    size_t slot = slot_of(f, number);

    while (f->numbers[slot].first && f->numbers[slot].number != number)
        slot = (slot + 1) & (f->slots - 1);
    return &f->numbers[slot];
}

static sdb_status hold(struct finder *f, struct run *run)
{
    return sdb__run_hold(run, &f->counted, f->slots * sizeof *f->numbers +
                                               f->next_capacity * sizeof *f->next +
                                               f->end_capacity * sizeof *f->ends);
}

static sdb_status grow(struct finder *f, struct run *run, size_t slots)
{
    struct finder larger = {.slots = slots};

    larger.numbers = sdb__mem_zalloc(run->allocator, larger.slots, sizeof *larger.numbers);
    if (!larger.numbers) return SDB_NOMEM;
    for (size_t i = 0; i < f->slots; i++)
        if (f->numbers[i].first) *place_of(&larger, f->numbers[i].number) = f->numbers[i];
    sdb__mem_free(run->allocator, f->numbers);
    f->numbers = larger.numbers;
    f->slots = larger.slots;
    return hold(f, run);
}

static sdb_status add_number(struct finder *f, struct run *run, int64_t number, uint32_t row)
{
    struct number_rows *place;

    if (2 * (f->used + 1) > f->slots) TRY(grow(f, run, f->slots ? 2 * f->slots : SLOTS_LEAST));
    place = place_of(f, number);
    if (place->first) {
        f->next[place->last - 1] = row;
    } else {
        *place = (struct number_rows){number, row + 1, 0};
        f->used++;
    }
    place->last = row + 1;
    return SDB_OK;
}

/* ---- all keys ----------------------------------------------------------------------------- */

/* Enters a row under f->key. */
static sdb_status add_bytes(struct finder *f, struct run *run, uint32_t row)
{
    size_t number;
    bool is_new;

    TRY(sdb__keyset_add(&f->keys, run, f->key.data, f->key.size, &number, &is_new));
    TRY(sdb__mem_reserve(run->allocator, &f->ends, &f->end_capacity, 2 * number + 2,
                         sizeof *f->ends));
    if (is_new)
        f->ends[2 * number] = row;
    else
        f->next[f->ends[2 * number + 1]] = row;
    f->ends[2 * number + 1] = row;
    return SDB_OK;
}

/* The only part of a row's key, if that is a whole number. */
static sdb_status take_number(const struct finder *f, struct eval *e, const struct code *code,
                              unsigned row, bool *out_is, int64_t *out)
{
    enum affinity affinity = (enum affinity)f->by->affinities[0];
    struct value v = *code_at(code, row);

    if (v.type != VALUE_INT || affinity == AFFINITY_TEXT)
        TRY(convert_for_comparison(&e->texts, (uint8_t)affinity, &v));
    *out_is = is_whole_number(&v, out);
    return SDB_OK;
}

sdb_status sdb__finder_add(struct finder *f, struct eval *e, unsigned row, uint32_t number)
{
    struct run *run = e->run;
    size_t capacity = f->next_capacity;
    int64_t key;
    bool is = false;

    TRY(sdb__mem_reserve(run->allocator, &f->next, &f->next_capacity, number + (size_t)1,
                         sizeof *f->next));
    if (f->next_capacity != capacity) TRY(hold(f, run));
    f->next[number] = NO_ROW;
    if (f->by->count == 1) TRY(take_number(f, e, f->by->keys[0], row, &is, &key));
    if (is) return add_number(f, run, key, number);
    TRY(sdb__finder_key(f, e, f->by->keys, row, &is));
    return is ? add_bytes(f, run, number) : SDB_OK;
}

sdb_status sdb__finder_expect(struct finder *f, struct run *run, double rows)
{
    size_t slots = SLOTS_LEAST, most = run->memory_most / (64 * sizeof *f->numbers);

    if (f->slots || f->by->count != 1) return SDB_OK;
    while ((double)slots < 2 * rows && slots < most) slots *= 2;
    return grow(f, run, slots);
}

void sdb__finder_look(const struct finder *f, struct code **codes, unsigned count)
{
    const struct code *code = codes[0];

    if (!f->slots || f->by->count != 1 || !code->mask) return;
    for (unsigned row = 0; row < count; row++)
        if (code->out[row].type == VALUE_INT)
            __builtin_prefetch(&f->numbers[slot_of(f, code->out[row].i)]);
}

static sdb_status find(struct finder *f, struct eval *e, struct code **probes, unsigned row,
                       uint32_t *out_first)
{
    int64_t key;
    size_t number;
    bool is = false;

    *out_first = NO_ROW;
    if (f->by->count == 1) TRY(take_number(f, e, probes[0], row, &is, &key));
    if (is) {
        if (f->slots) *out_first = place_of(f, key)->first - 1; /* NO_ROW, if there is none */
        return SDB_OK;
    }
    if (!f->keys.count) return SDB_OK;
    TRY(sdb__finder_key(f, e, probes, row, &is));
    number = is ? sdb__keyset_find(&f->keys, f->key.data, f->key.size) : SIZE_MAX;
    if (number != SIZE_MAX) *out_first = f->ends[2 * number];
    return SDB_OK;
}

sdb_status sdb__finder_find(struct finder *f, struct eval *e, struct code **probes, unsigned count,
                            uint32_t *first)
{
    sdb__finder_look(f, probes, count);
    for (unsigned row = 0; row < count; row++) TRY(find(f, e, probes, row, &first[row]));
    return SDB_OK;
}
