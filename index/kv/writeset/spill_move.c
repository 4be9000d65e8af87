/* SPDX-License-Identifier: Apache-2.0 */
/* spill_move.c: see spill_move.h. */
#include "index/kv/writeset/spill_move.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/writeset/spill_values.h"

struct extent_copy {
    struct extent *original, copy;
};

struct spill_move {
    struct spill *s;
    struct pager *to;
    struct extent_copy *copies;
    size_t count, capacity;
    struct buffer bytes;
};

static sdb_status copy_spilled_extent(struct spill_move *m, struct extent *extent)
{
    const sdb_allocator *allocator = m->s->allocator;
    const size_t size = (size_t)extent->size;

    TRY(sdb__mem_reserve(allocator, &m->copies, &m->capacity, m->count + 1, sizeof *m->copies));
    TRY(sdb__buffer_reserve(allocator, &m->bytes, size));
    TRY(sdb__spill_read_extent(m->s->pager, extent, m->bytes.data));
    TRY(sdb__pager_extent_write(m->to, m->bytes.data, size, &m->copies[m->count].copy));
    m->copies[m->count++].original = extent;
    return SDB_OK;
}

static sdb_status copy_spilled_run(struct spill_move *m, struct spill_run *run)
{
    for (size_t i = 0; i < run->count; i++) {
        if (run->blocks[i].extent.place) TRY(copy_spilled_extent(m, &run->blocks[i].extent));
        if (run->blocks[i].more.place) TRY(copy_spilled_extent(m, &run->blocks[i].more));
    }
    return SDB_OK;
}

sdb_status sdb__spill_move(struct spill *s, struct spill_run *unfinished, struct pager *to)
{
    struct spill_move m = {.s = s, .to = to};
    sdb_status status = copy_spilled_run(&m, unfinished);

    for (size_t i = 0; i < s->run_count && status == SDB_OK; i++) {
        assert(&s->runs[i] != unfinished);
        status = copy_spilled_run(&m, &s->runs[i]);
    }
    for (size_t i = 0; i < s->value_count && status == SDB_OK; i++)
        if (s->values[i].extent.place) status = copy_spilled_extent(&m, &s->values[i].extent);
    for (const struct extent_copy *c = m.copies; m.count && c < m.copies + m.count; c++) {
        if (status == SDB_OK) {
            sdb__pager_extent_discard(s->pager, c->original);
            *c->original = c->copy;
        } else {
            sdb__pager_extent_discard(to, &c->copy);
        }
    }
    if (status == SDB_OK) s->pager = to;
    sdb__mem_free(s->allocator, m.copies);
    sdb__buffer_done(s->allocator, &m.bytes);
    return status;
}

sdb_status sdb__spill_replace_last(struct spill *s, size_t block, struct bytes bytes)
{
    struct extent *old = &s->runs[0].blocks[block].extent, fresh;

    if (s->runs[0].blocks[block].has_references) {
        TRY(sdb__spill_read_stored(s, block, &s->stored));
        sdb__spill_update_block(s, &s->stored, bytes);
        bytes = (struct bytes){s->stored.data, s->stored.size};
    }
    assert(s->last && bytes.size == old->size);
    TRY(sdb__pager_extent_write(s->pager, bytes.data, bytes.size, &fresh));
    sdb__pager_extent_discard(s->pager, old);
    *old = fresh;
    return SDB_OK;
}
