/* SPDX-License-Identifier: Apache-2.0 */
/* sortkeys.c */
#include "sql-lite-frontend/exec/sortkeys.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/heap.h"
#include "engine/base/status.h"

void sdb__sort_init(struct sort_keys *s, struct run *run, const struct order *orders,
                    unsigned count)
{
    *s = (struct sort_keys){.orders = orders, .order_count = count,
                            .texts = {.allocator = run->allocator}};
}

void sdb__sort_done(struct sort_keys *s, struct run *run)
{
    sdb__arena_done(&s->texts);
    sdb__mem_free(run->allocator, s->keys);
    sdb__buffer_done(run->allocator, &s->made);
    run->memory -= s->counted;
    sdb__sort_init(s, run, s->orders, s->order_count);
}

static sdb_status append_terms(struct sort_keys *s, struct run *run, const struct binding *bindings,
                               unsigned row, unsigned terms)
{
    const sdb_allocator *a = run->allocator;

    for (unsigned i = 0; i < terms; i++) {
        const struct order *o = &s->orders[i];
        const struct binding *b = &bindings[o->column];
        const struct value *v = &b->values[row & b->mask];
        bool last = o->nulls_last || (o->descending && !o->nulls_first);
        uint8_t group = v->type == VALUE_NULL ? 2 * last : 1;
        size_t from;

        TRY(sdb__buffer_append(a, &s->made, &group, 1));
        from = s->made.size;
        TRY(collate_key(run, &s->made, v, o->collation));
        if (o->descending) sdb__ordered_turn(&s->made, from);
    }
    return SDB_OK;
}

sdb_status sdb__sort_make(struct sort_keys *s, struct run *run, const struct binding *bindings,
                          unsigned row)
{
    return sdb__sort_make_first(s, run, bindings, row, s->order_count);
}

sdb_status sdb__sort_make_first(struct sort_keys *s, struct run *run,
                                const struct binding *bindings, unsigned row, unsigned terms)
{
    s->made.size = 0;
    return append_terms(s, run, bindings, row, terms);
}

sdb_status sdb__sort_append(struct sort_keys *s, struct run *run, const struct binding *bindings,
                            unsigned row)
{
    return append_terms(s, run, bindings, row, s->order_count);
}

sdb_status sdb__sort_add(struct sort_keys *s, struct run *run, uint32_t number)
{
    uint8_t *data = sdb__arena_alloc(&s->texts, s->made.size + 1);

    if (!data) return SDB_NOMEM;
    TRY(sdb__mem_reserve(run->allocator, &s->keys, &s->capacity, s->count + 1, sizeof *s->keys));
    s->keys[s->count++] = (struct sort_key){memcpy(data, s->made.data, s->made.size),
                                            (uint32_t)s->made.size, number};
    return sdb__run_hold(run, &s->counted, s->texts.used_bytes + s->capacity * sizeof *s->keys);
}

/* ---- order -------------------------------------------------------------------------------- */

static int compare_keys(const void *a, const void *b)
{
    const struct sort_key *x = a, *y = b;
    int order = compare_bytes(x->data, x->size, y->data, y->size);

    return order ? order : (x->row > y->row) - (x->row < y->row);
}

void sdb__sort_all(struct sort_keys *s)
{
    if (s->count) qsort(s->keys, s->count, sizeof *s->keys, compare_keys);
}

sdb_status sdb__sort_spill(struct sort_keys *s, struct run *run, struct rowset *rows,
                           struct spool *to)
{
    to->sorts = true;
    sdb__sort_all(s); /* rows that are equal go in the order in which they came */
    for (size_t i = 0; i < s->count; i++)
        TRY(sdb__spool_add_values(to, run, (sdb_slice){s->keys[i].data, s->keys[i].size},
                                  rows->rows[s->keys[i].row], rows->width));
    sdb__rowset_done(rows, run);
    sdb__sort_done(s, run);
    return SDB_OK;
}

static inline const struct sort_key *key_at(const struct sort_keys *s, size_t place)
{
    return place == HEAP_HELD ? &s->held : &s->keys[place];
}

static inline bool is_before(const void *context, size_t a, size_t b)
{
    const struct sort_keys *s = context;

    return compare_keys(key_at(s, a), key_at(s, b)) < 0;
}

static inline void move_key(void *context, size_t to, size_t from)
{
    struct sort_keys *s = context;

    s->keys[to] = s->keys[from];
}

/* Puts what is held where it belongs; `at` is free. */
static void settle(struct sort_keys *s, size_t count, size_t at)
{
    static const struct heap_rules rules = {is_before, move_key};

    s->keys[heap_settle(&rules, s, count, at)] = s->held;
}

sdb_status sdb__sort_push(struct sort_keys *s, struct run *run, uint32_t number)
{
    TRY(sdb__sort_add(s, run, number));
    s->held = s->keys[s->count - 1];
    settle(s, s->count, s->count - 1);
    return SDB_OK;
}

uint32_t sdb__sort_pop(struct sort_keys *s)
{
    uint32_t row = s->keys[0].row;

    s->held = s->keys[--s->count];
    if (s->count) settle(s, s->count, 0);
    return row;
}
