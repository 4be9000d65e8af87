/* SPDX-License-Identifier: Apache-2.0 */
/* recursion.c */
#include "sql-lite-frontend/ops/recursion.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"

/* ---- rows that were given ----------------------------------------------------------------- */

void sdb__given_init(struct given *g, struct run *run, unsigned width)
{
    *g = (struct given){.filed.width = width};
    sdb__rowset_init(&g->first, run, width);
    sdb__rowset_init(&g->last, run, width);
}

static sdb_status file_last(struct given *g, struct run *run)
{
    TRY(sdb__tiers_begin(&g->filed, run, g->last.count));
    for (size_t i = 0; i < g->last.count; i++) {
        uint64_t key = htobe64(g->count - g->last.count + i);

        TRY(sdb__tiers_add(&g->filed, run, (sdb_slice){&key, sizeof key}, g->last.rows[i]));
    }
    sdb__rowset_done(&g->last, run);
    return sdb__tiers_end(&g->filed);
}

sdb_status sdb__given_add(struct given *g, struct run *run, const struct value *row)
{
    struct rowset *to = given_room(g, run);

    if (!to && run_is_short(run, g->last.counted)) TRY(file_last(g, run));
    TRY(sdb__rowset_copy(to ? to : &g->last, run, row));
    g->count++;
    return SDB_OK;
}

sdb_status sdb__given_get(struct given *g, size_t number, const struct value **out_row)
{
    const size_t before = g->count - g->last.count;
    uint64_t key = htobe64(number);
    sdb_status status;

    assert(number < g->count);
    if (number < g->first.count || number >= before) {
        *out_row = number < before ? g->first.rows[number] : g->last.rows[number - before];
        return SDB_OK;
    }
    status = sdb__tiers_find(&g->filed, (sdb_slice){&key, sizeof key}, out_row);
    assert(status != SDB_END);
    return status;
}

sdb_status sdb__given_forget(struct given *g, struct run *run, size_t kept)
{
    struct given old = *g;
    const struct value *row;
    sdb_status status = SDB_OK;

    if (old.count - kept >= old.first.count) sdb__rowset_done(&old.first, run); /* room for them */
    sdb__given_init(g, run, old.first.width);
    for (size_t i = old.count - kept; i < old.count && status == SDB_OK; i++) {
        status = sdb__given_get(&old, i, &row);
        if (status == SDB_OK) status = sdb__given_add(g, run, row);
    }
    sdb__given_done(&old, run);
    return status;
}

void sdb__given_done(struct given *g, struct run *run)
{
    sdb__rowset_done(&g->first, run);
    sdb__tiers_done(&g->filed, run);
    sdb__rowset_done(&g->last, run);
    g->count = 0;
}

/* ---- keys that were seen ------------------------------------------------------------------ */

static sdb_status file_keys(struct seen *s, struct run *run)
{
    uint8_t room[8];

    TRY(sdb__tiers_begin(&s->filed, run, s->keys.count));
    for (size_t i = 0; i < s->keys.count; i++)
        TRY(sdb__tiers_add(&s->filed, run, sdb__keyset_key(&s->keys, i, room), NULL));
    sdb__keyset_done(&s->keys, run);
    return sdb__tiers_end(&s->filed);
}

sdb_status sdb__seen_add(struct seen *s, struct run *run, sdb_slice key, bool *out_new)
{
    const struct value *row;
    size_t number;

    if (run_is_short(run, s->keys.counted)) TRY(file_keys(s, run));
    if (s->filed.count && sdb__keyset_find(&s->keys, key.data, key.size) == SIZE_MAX) {
        sdb_status status = sdb__tiers_find(&s->filed, key, &row);

        *out_new = false;
        if (status != SDB_END) return status;
    }
    return sdb__keyset_add(&s->keys, run, key.data, key.size, &number, out_new);
}

void sdb__seen_done(struct seen *s, struct run *run)
{
    sdb__keyset_done(&s->keys, run);
    sdb__tiers_done(&s->filed, run);
}

/* ---- rows that wait ----------------------------------------------------------------------- */

void sdb__waiting_init(struct waiting *w, struct run *run, unsigned width,
                       const struct order *orders, unsigned count)
{
    w->filed = (struct tiers){.width = width, .is_queue = true};
    sdb__sort_init(&w->heap, run, orders, count);
    sdb__rowset_init(&w->rows, run, width);
}

/* Leaves the memory empty, also of rows that were taken out. */
static sdb_status file_heap(struct waiting *w, struct run *run)
{
    const size_t count = w->heap.count;

    if (count) TRY(sdb__tiers_begin(&w->filed, run, count));
    sdb__sort_all(&w->heap); /* equal ones go as they came */
    for (size_t i = 0; i < count; i++) {
        const struct sort_key *key = &w->heap.keys[i];

        TRY(sdb__tiers_add(&w->filed, run, (sdb_slice){key->data, key->size},
                           w->rows.rows[key->row]));
    }
    sdb__sort_done(&w->heap, run);
    sdb__rowset_done(&w->rows, run);
    return count ? sdb__tiers_end(&w->filed) : SDB_OK;
}

sdb_status sdb__waiting_add(struct waiting *w, struct run *run, const struct binding *bindings,
                            unsigned row)
{
    if (run_is_short(run, w->rows.counted + w->heap.counted)) TRY(file_heap(w, run));
    TRY(sdb__rowset_add(&w->rows, run, bindings, row));
    TRY(sdb__sort_make(&w->heap, run, bindings, row));
    return sdb__sort_push(&w->heap, run, (uint32_t)w->rows.count - 1);
}

sdb_status sdb__waiting_give(struct waiting *w, struct run *run, struct given *to)
{
    struct tier *first = w->filed.count ? sdb__tiers_first(&w->filed) : NULL;
    const struct sort_key *own = w->heap.count ? w->heap.keys : NULL;

    if (first &&
        (!own || compare_bytes(first->key.data, first->key.size, own->data, own->size) <= 0)) {
        TRY(sdb__given_add(to, run, first->row)); /* of equal ones it is the older (I1) */
        return sdb__tiers_pop(&w->filed, first);
    }
    return own ? sdb__given_add(to, run, w->rows.rows[sdb__sort_pop(&w->heap)]) : SDB_END;
}

void sdb__waiting_done(struct waiting *w, struct run *run)
{
    sdb__sort_done(&w->heap, run);
    sdb__rowset_done(&w->rows, run);
    sdb__tiers_done(&w->filed, run);
}
