/* SPDX-License-Identifier: Apache-2.0 */
/* spill_rename.c: see spill_rename.h. */
#include "index/kv/writeset/spill_rename.h"

#include <assert.h>

#include "engine/base/status.h"

struct spill_renaming {
    struct spill_writer writer;
    spill_rename_fn fn;
    void *context;
    struct buffer block, op;
};

static sdb_status write_renamed(struct spill_renaming *r, struct spill_entry entry,
                                uint32_t keyspace)
{
    const sdb_allocator *allocator = r->writer.s->allocator;
    const size_t body = (size_t)(entry.at + entry.size - entry.op.key.data);

    if (keyspace == entry.op.keyspace) return sdb__spill_write(&r->writer, &entry);
    TRY(sdb__buffer_reserve(allocator, &r->op, OP_HEAD_MOST + body));
    r->op.size = sdb__op_head(r->op.data, *entry.at, keyspace, entry.op.key.size,
                              body - entry.op.key.size);
    TRY(sdb__buffer_append(allocator, &r->op, entry.op.key.data, body));
    entry.at = r->op.data;
    entry.size = sdb__op_read(r->op.data, r->op.data + r->op.size, &entry.op);
    return sdb__spill_write(&r->writer, &entry);
}

static sdb_status rename_block(struct spill_renaming *r, size_t block)
{
    TRY(sdb__spill_read_stored(r->writer.s, block, &r->block));
    const uint8_t *end = r->block.data + r->block.size;

    for (struct spill_entry entry = {.at = r->block.data}; entry.at < end; entry.at += entry.size) {
        entry.size = sdb__op_read(entry.at, end, &entry.op);
        assert(entry.size);
        uint32_t keyspace = entry.op.keyspace;
        const sdb_status status = r->fn(r->context, entry.op.code, &keyspace);

        if (status == SDB_END) continue;
        TRY(status);
        TRY(write_renamed(r, entry, keyspace));
    }
    return SDB_OK;
}

sdb_status sdb__spill_rename(struct spill *s, spill_rename_fn fn, void *context,
                             struct spill_writer *out_totals)
{
    struct spill_run run;
    struct spill_renaming r = {{.s = s, .run = &run, .bare = true}, .fn = fn, .context = context};
    sdb_status status = SDB_OK;

    assert(s->last && s->run_count == 1);
    TRY(sdb__spill_run_new(s, &run));
    for (size_t i = 0; i < s->runs->count && status == SDB_OK; i++) status = rename_block(&r, i);
    status = sdb__spill_write_end(&r.writer, status);
    sdb__buffer_done(s->allocator, &r.block);
    sdb__buffer_done(s->allocator, &r.op);
    sdb__spill_run_done(s, status == SDB_OK ? s->runs : &run);
    TRY(status);
    s->runs[0] = run;
    *out_totals = r.writer;
    return SDB_OK;
}
