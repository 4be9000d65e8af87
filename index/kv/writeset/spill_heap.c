/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_heap.c
 *
 * Idea: a heap of runs, the one with the least operation on top.
 * Invariants: I1 operations come in the order of keyspace, key, sequence number. I2 one that is too
 *   large to wait in memory is read again when its turn has come.
 * Costs: one block of each run in memory. Not here: which operations count.
 */
#include "engine/base/heap.h"
#include "engine/base/status.h"
#include "index/kv/writeset/spill.h"

static bool is_before(const void *context, size_t a, size_t b)
{
    const struct spill_heap *h = context;
    const struct spill_entry *x = a == HEAP_HELD ? &h->moving.entry : &h->sources[a].entry;
    const struct spill_entry *y = b == HEAP_HELD ? &h->moving.entry : &h->sources[b].entry;
    int order = compare_place(x->op.keyspace, x->op.key, y->op.keyspace, y->op.key);

    return order ? order < 0 : x->seq < y->seq;
}

static void move_source(void *context, size_t to, size_t from)
{
    struct spill_heap *h = context;

    h->sources[to] = h->sources[from];
}

/* Puts the source at a place of the heap where it belongs. */
static void settle(struct spill_heap *h, size_t at)
{
    static const struct heap_rules rules = {is_before, move_source};

    h->moving = h->sources[at];
    h->sources[heap_settle(&rules, h, h->count, at)] = h->moving;
}

/* The operation at a source's place, or only its key. */
static sdb_status look(struct spill_heap *h, struct spill_source *source)
{
    const sdb_allocator *a = h->s->allocator;
    struct spill_entry *entry = &source->entry;

    TRY(sdb__spill_at(h->s, source->run, &source->place, entry));
    if (entry->size <= SPILL_LAST) return SDB_OK;
    source->key.size = 0;
    TRY(sdb__buffer_append(a, &source->key, entry->op.key.data, entry->op.key.size));
    entry->op.key = (struct bytes){source->key.data, source->key.size};
    entry->op.value = (struct bytes){NULL, 0};
    entry->at = NULL;
    sdb__spill_rest(h->s, source->run);
    return SDB_OK;
}

sdb_status sdb__spill_heap_open(struct spill_heap *h, struct spill *s, struct spill_run *runs,
                                size_t count)
{
    *h = (struct spill_heap){.s = s};
    h->sources = sdb__mem_alloc(s->allocator, (count ? count : 1) * sizeof *h->sources);
    if (!h->sources) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) {
        struct spill_source *source = &h->sources[h->count];
        sdb_status status;

        *source = (struct spill_source){.run = &runs[i]};
        status = look(h, source);
        if (status == SDB_END) continue;
        h->count++; /* also if it failed: its key is to be freed */
        TRY(status);
        settle(h, h->count - 1);
    }
    return SDB_OK;
}

sdb_status sdb__spill_heap_read(struct spill_heap *h, const struct spill_entry **out_entry)
{
    struct spill_source *top = &h->sources[0];

    if (!top->entry.at) TRY(sdb__spill_at(h->s, top->run, &top->place, &top->entry));
    *out_entry = &top->entry;
    return SDB_OK;
}

sdb_status sdb__spill_heap_next(struct spill_heap *h)
{
    struct spill_source *top = &h->sources[0];
    sdb_status status;

    sdb__spill_rest(h->s, top->run);
    top->place.op++;
    status = look(h, top);
    if (status == SDB_END) {
        sdb__buffer_done(h->s->allocator, &top->key);
        h->sources[0] = h->sources[--h->count];
    } else {
        TRY(status);
    }
    if (h->count) settle(h, 0);
    return SDB_OK;
}

void sdb__spill_heap_done(struct spill_heap *h)
{
    if (!h->s) return;
    while (h->sources && h->count) sdb__buffer_done(h->s->allocator, &h->sources[--h->count].key);
    sdb__mem_free(h->s->allocator, h->sources);
    *h = (struct spill_heap){0};
}
