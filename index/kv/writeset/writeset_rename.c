/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_rename.c: see writeset_rename.h.
 *
 * An id never grows, so operations in memory are rewritten within their chunks. A spill's last run
 * is written again, but its large values stay where they are.
 */
#include "index/kv/writeset/writeset_rename.h"

#include <assert.h>
#include <string.h>

#include "engine/base/status.h"

struct renaming {
    struct write_set *to;
    keyspace_rename_fn fn;
    void *context;
    struct spill_writer writer;
    struct buffer block, op;
};

/* Finds the new id of an operation, and counts it. SDB_END: it is left out. */
static sdb_status rename_op(const struct renaming *r, const struct kv_op *op, uint32_t *out_id)
{
    struct write_set *to = r->to;

    *out_id = op->keyspace;
    TRY(r->fn(r->context, op->code, out_id));
    assert(*out_id <= op->keyspace);
    to->count++;
    to->merges += op->code == OP_MERGE;
    to->range_ops += op->code == OP_DELRANGE;
    if (op->code == OP_DELRANGE) to->range_keyspaces |= keyspace_bit(*out_id);
    to->id_ones |= *out_id;
    to->id_zeros |= ~*out_id;
    return SDB_OK;
}

/* Writes an operation with another id at `to`, which may overlap it. Returns its size. */
static size_t put_renamed(uint8_t *to, const struct spill_entry *entry, uint32_t id)
{
    const struct bytes key = entry->op.key;
    const size_t body = (size_t)(entry->at + entry->size - key.data);
    const size_t head = sdb__op_head(to, *entry->at, id, key.size, body - key.size);

    assert(head + body <= entry->size);
    if (to + head != key.data) memmove(to + head, key.data, body);
    return head + body;
}

/* ---- in memory ------------------------------------------------------------------------------ */

static sdb_status rename_chunk(const struct renaming *r, struct write_chunk *chunk)
{
    const uint8_t *end = chunk->data + chunk->used;

    chunk->used = 0;
    for (struct spill_entry entry = {.at = chunk->data}; entry.at < end; entry.at += entry.size) {
        uint32_t id = 0;

        entry.size = sdb__op_read(entry.at, end, &entry.op);
        assert(entry.size);
        const sdb_status status = entry.op.superseded ? SDB_END : rename_op(r, &entry.op, &id);

        if (status == SDB_END) continue;
        TRY(status);
        chunk->used += put_renamed(chunk->data + chunk->used, &entry, id);
    }
    r->to->bytes += chunk->used;
    return SDB_OK;
}

static sdb_status rename_chunks(const struct renaming *r, struct write_set *from)
{
    struct write_set *to = r->to;

    for (struct write_chunk *chunk = from->first; chunk; chunk = chunk->next)
        TRY(rename_chunk(r, chunk));
    to->large = from->large < to->count ? from->large : to->count;
    to->first = from->first;
    to->last = from->last;
    to->chunks = from->chunks;
    to->chunk_bytes = from->chunk_bytes;
    from->first = from->last = NULL;
    from->chunks = from->chunk_bytes = 0;
    return SDB_OK;
}

/* ---- spilled -------------------------------------------------------------------------------- */

static sdb_status rename_block(struct renaming *r, size_t block)
{
    TRY(sdb__spill_read_stored(r->writer.s, block, &r->block));
    const uint8_t *end = r->block.data + r->block.size;

    for (struct spill_entry entry = {.at = r->block.data}; entry.at < end; entry.at += entry.size) {
        struct spill_entry renamed = {0};
        uint32_t id;

        entry.size = sdb__op_read(entry.at, end, &entry.op);
        assert(entry.size);
        const sdb_status status = rename_op(r, &entry.op, &id);

        if (status == SDB_END) continue;
        TRY(status);
        TRY(sdb__buffer_reserve(r->to->allocator, &r->op, entry.size));
        renamed.at = r->op.data;
        renamed.size = put_renamed(r->op.data, &entry, id);
        (void)sdb__op_read(renamed.at, renamed.at + renamed.size, &renamed.op);
        TRY(sdb__spill_write(&r->writer, &renamed));
    }
    return SDB_OK;
}

static sdb_status rename_spill(struct renaming *r, struct write_set *from)
{
    struct spill *s = from->spill;
    struct spill_run run;
    sdb_status status = SDB_OK;

    assert(s->last && s->run_count == 1);
    TRY(sdb__spill_run_new(s, &run));
    r->writer = (struct spill_writer){.s = s, .run = &run, .bare = true};
    for (size_t i = 0; i < s->runs->count && status == SDB_OK; i++) status = rename_block(r, i);
    status = sdb__spill_write_end(&r->writer, status);
    r->writer.run = NULL;
    sdb__buffer_done(s->allocator, &r->block);
    sdb__buffer_done(s->allocator, &r->op);
    sdb__spill_run_done(s, status == SDB_OK ? s->runs : &run);
    TRY(status);
    s->runs[0] = run;
    r->to->spill = s;
    r->to->spilled = r->to->count;
    r->to->bytes = r->writer.bytes;
    r->to->large = r->writer.large;
    from->spill = NULL;
    return SDB_OK;
}

sdb_status sdb__writes_rename(struct write_set *from, struct write_set *to, keyspace_rename_fn fn,
                              void *context)
{
    struct renaming r = {.to = to, .fn = fn, .context = context};

    assert(!from->lent && !to->indexed && !to->first && !to->count);
    return from->spill ? rename_spill(&r, from) : rename_chunks(&r, from);
}
