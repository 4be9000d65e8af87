/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_vector_cte.c: a materialized CTE whose SELECT produces vectors.
 *
 * The first use in a run of the statement reads all its batches, on several threads, and keeps each
 * as a block (vector_block.h). Blocks beyond a quarter of the remaining memory go to the database
 * file. Each use is a stream over the blocks, in their original order.
 */
#include <stdlib.h>

#include "engine/batch/vector_block.h"
#include "index/kv/extras/spill_file.h"
#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/schema/connection.h"

enum { BLOCKS_PER_MORSEL = 16, CTE_SLACK_BYTES = 32 << 20 };

struct cte_block {
    struct cte_block *next;
    uint64_t morsel, number; /* its place in the input */
    uint64_t id;             /* in the file */
    struct vector *vectors;  /* NULL: it is in the file */
    unsigned count;
};

struct cte_seat {
    struct arena arena;
    struct buffer bytes;
    struct vector *vectors;
    struct cte_block *blocks;
    uint64_t block_count;
};

/* Owns the blocks. It is an operator only so that it is closed with the plan. */
struct vector_cte {
    struct op op;
    struct op *select;
    unsigned ordered_uses; /* whose readers depend on the order of the rows */
    bool is_loaded;
    uint64_t run_number; /* for which it was loaded */
    struct memory_pool pool;
    uint64_t counted, seat_bytes;
    struct spill_file *file; /* NULL: it cannot spill */
    struct cte_seat *seats;
    unsigned seat_count;
    struct cte_block **blocks;
    size_t block_count;
    uint64_t rows;
};

struct cte_use {
    struct stream_op base;
    struct vector_cte *cte;
    bool ignores_order;
};

/* ---- loading ------------------------------------------------------------------------------ */

static void cte_close(struct op *op)
{
    struct vector_cte *cte = (struct vector_cte *)op;

    if (!cte->is_loaded) return;
    sdb__spill_file_free(cte->file);
    sdb__memory_pool_done(&cte->pool);
    op->eval.run->memory -= cte->counted;
    *cte = (struct vector_cte){.op = *op, .select = cte->select, .ordered_uses = cte->ordered_uses};
}

static sdb_status begin_cte_seats(void *context, unsigned count)
{
    struct vector_cte *cte = context;
    const sdb_allocator *a = &cte->pool.allocator;

    cte->seats = sdb__mem_zalloc(a, count, sizeof *cte->seats);
    cte->seat_bytes /= count;
    for (; cte->seats && cte->seat_count < count; cte->seat_count++) {
        struct cte_seat *seat = &cte->seats[cte->seat_count];

        seat->arena.allocator = a;
        seat->vectors = sdb__mem_zalloc(a, cte->select->width, sizeof *seat->vectors);
        if (!seat->vectors) return SDB_NOMEM;
    }
    return cte->seats ? SDB_OK : SDB_NOMEM;
}

static sdb_status keep_cte_batch(void *context, struct stream_batch *batch)
{
    struct vector_cte *cte = context;
    struct cte_seat *seat = &cte->seats[batch->seat];
    struct cte_block *block = sdb__arena_alloc(&seat->arena, sizeof *block);
    const unsigned width = cte->select->width;
    struct buffer *bytes = &seat->bytes;
    uint8_t *copy;

    if (!block) return SDB_NOMEM;
    *block = (struct cte_block){seat->blocks, batch->morsel, seat->block_count++,
                                .count = batch->selection.count};
    seat->blocks = block;
    for (unsigned i = 0; i < width; i++) TRY(stream_read(batch, i, &seat->vectors[i]));
    bytes->size = 0;
    TRY(sdb__vector_block_write(seat->arena.allocator, bytes, seat->vectors, width,
                                batch->selection));
    if (cte->file && seat->arena.used_bytes + bytes->size > cte->seat_bytes)
        return sdb__spill_file_write(cte->file, bytes->data, bytes->size, &block->id);
    copy = sdb__arena_alloc(&seat->arena, bytes->size);
    block->vectors = sdb__arena_alloc(&seat->arena, width * sizeof *block->vectors);
    if (!copy || !block->vectors) return SDB_NOMEM;
    (void)sdb__vector_block_read(memcpy(copy, bytes->data, bytes->size), width, block->vectors,
                                 &block->count);
    return SDB_OK;
}

static int compare_cte_blocks(const void *a, const void *b)
{
    const struct cte_block *x = *(struct cte_block *const *)a, *y = *(struct cte_block *const *)b;

    if (x->morsel != y->morsel) return x->morsel < y->morsel ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

static sdb_status list_cte_blocks(struct vector_cte *cte)
{
    size_t count = 1;

    for (unsigned i = 0; i < cte->seat_count; i++) count += cte->seats[i].block_count;
    cte->blocks = (struct cte_block **)sdb__mem_alloc(&cte->pool.allocator,
                                                      count * sizeof(struct cte_block *));
    if (!cte->blocks) return SDB_NOMEM;
    for (struct cte_seat *seat = cte->seats; seat < cte->seats + cte->seat_count; seat++) {
        sdb__buffer_done(&cte->pool.allocator, &seat->bytes);
        for (struct cte_block *block = seat->blocks; block; block = block->next) {
            cte->blocks[cte->block_count++] = block;
            cte->rows += block->count;
        }
    }
    qsort((void *)cte->blocks, cte->block_count, sizeof(struct cte_block *), compare_cte_blocks);
    return SDB_OK;
}

static sdb_status read_cte(struct vector_cte *cte, const struct vector_stream *input)
{
    struct run *run = cte->op.eval.run;
    const uint64_t left = run->memory < run->memory_most ? run->memory_most - run->memory : 0;
    const struct stream_sink sink = {cte, cte->select->width, keep_cte_batch, begin_cte_seats, NULL,
                                     NULL};

    cte_close(&cte->op);
    cte->is_loaded = true;
    cte->run_number = run->runs;
    cte->seat_bytes = left / 4;
    sdb__memory_pool_init(&cte->pool, run->allocator, left);
    if (sdb__run_has_file(run)) {
        if (left < UINT64_MAX - CTE_SLACK_BYTES) cte->pool.max_bytes += CTE_SLACK_BYTES;
        TRY(sdb__spill_file_new(run->sql->databases[DATABASE_MAIN].db, run->sql->options.file_bytes,
                                &cte->file));
    }
    TRY(sdb__stream_drain(run, input, &sink));
    return list_cte_blocks(cte);
}

static sdb_status load_cte(struct vector_cte *cte)
{
    struct run *run = cte->op.eval.run;
    struct vector_stream input;
    sdb_status status;

    cte_close(&cte->op);
    if (!cte->ordered_uses) sdb__vector_ignore_order(cte->select);
    TRY(sdb__open_stream(cte->select, &input));
    status = read_cte(cte, &input);
    op_close(cte->select);
    cte->counted = cte->pool.used_bytes;
    run->memory += cte->counted;
    if (status == SDB_NOMEM) status = sdb__vector_memory_failure(run, &cte->pool);
    if (status != SDB_OK) cte_close(&cte->op);
    return status;
}

/* ---- a use -------------------------------------------------------------------------------- */

struct cte_reader {
    const struct vector_cte *cte;
    size_t next, end; /* blocks of the morsel */
    struct buffer bytes;
    const struct vector *current;
    struct vector vectors[];
};

static sdb_status cte_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct vector_cte *cte = scan;
    const size_t size = sizeof(struct cte_reader) + cte->select->width * sizeof(struct vector);
    struct cte_reader *reader = sdb__mem_zalloc(cte->op.eval.run->allocator, 1, size);

    (void)txn;
    if (!reader) return SDB_NOMEM;
    reader->cte = cte;
    *out_reader = reader;
    return SDB_OK;
}

static void cte_close_reader(void *reader)
{
    struct cte_reader *r = reader;
    const sdb_allocator *a = r->cte->op.eval.run->allocator;

    sdb__buffer_done(a, &r->bytes);
    sdb__mem_free(a, r);
}

static sdb_status cte_seek(void *reader, uint64_t morsel)
{
    struct cte_reader *r = reader;

    r->next = (size_t)morsel * BLOCKS_PER_MORSEL;
    r->end = r->next + BLOCKS_PER_MORSEL;
    if (r->end > r->cte->block_count) r->end = r->cte->block_count;
    return SDB_OK;
}

static sdb_status cte_next(void *reader, struct selection *out)
{
    struct cte_reader *r = reader;
    const struct vector_cte *cte = r->cte;
    const struct cte_block *block;

    if (r->next >= r->end) return SDB_END;
    block = cte->blocks[r->next++];
    *out = (struct selection){sdb__vector_all, block->count};
    r->current = block->vectors ? block->vectors : r->vectors;
    if (block->vectors) return SDB_OK;
    TRY(sdb__spill_file_read(cte->file, block->id, cte->op.eval.run->allocator, &r->bytes));
    (void)sdb__vector_block_read(r->bytes.data, cte->select->width, r->vectors, &out->count);
    return SDB_OK;
}

static sdb_status cte_read(void *reader, int column, struct selection s,
                           struct vector_buffer *buffer, struct vector *out)
{
    *out = ((const struct cte_reader *)reader)->current[column];
    if (out->type == VECTOR_MIXED) sdb__vector_from_values(out->values, s, buffer, out);
    return SDB_OK;
}

static sdb_status cte_use_open(struct op *op)
{
    static const struct vector_source source = {
        .open_reader = cte_open_reader, .close_reader = cte_close_reader,
        .seek = cte_seek,               .next = cte_next,                 .read = cte_read};
    struct cte_use *use = (struct cte_use *)op;
    struct vector_cte *cte = use->cte;

    sdb__stream_op_close(op);
    if (!cte->is_loaded || cte->run_number != op->eval.run->runs)
        TRY(sdb__stream_op_end(op, load_cte(cte)));
    use->base.stream = (struct vector_stream){
        &source, cte,
        {(cte->block_count + BLOCKS_PER_MORSEL - 1) / BLOCKS_PER_MORSEL, cte->rows, true}, true};
    return SDB_OK;
}

void sdb__vector_cte_ignore_order(struct op *op)
{
    struct cte_use *use = (struct cte_use *)op;

    if (op->kind->open != cte_use_open || use->ignores_order) return;
    assert(use->cte->ordered_uses);
    use->ignores_order = true;
    use->cte->ordered_uses--;
}

struct op *sdb__op_vector_cte(struct planner *planner, struct op *select, struct vector_cte **cte)
{
    static const struct op_kind owner = {.name = "vector CTE rows", .close = cte_close};
    static const struct op_kind kind = {.name = "vector CTE", cte_use_open, sdb__stream_next_rows,
                                        sdb__stream_op_close};
    struct cte_use *use;

    if (!*cte) *cte = sdb__op_new(planner, &owner, sizeof **cte, 0, false);
    use = *cte ? sdb__op_new(planner, &kind, sizeof *use, select->width, true) : NULL;
    if (!use) return NULL;
    (*cte)->select = select;
    (*cte)->ordered_uses++;
    use->cte = *cte;
    return &use->base.op;
}
