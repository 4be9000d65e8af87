/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_union_all.c: the rows of one side, and then those of the other.
 *
 * Read as rows, it opens the second side when the first has ended. Read as a stream, it has the
 * morsels of both.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/ops/vector_operators.h"

/* All sides are open at once, each with a reader for every thread. */
enum { UNION_SIDES_MAX = 32 };

struct union_op {
    struct op op;
    struct op *sides[2];
    unsigned side_count; /* with those of the UNION ALLs on its left */
    unsigned side;       /* whose rows are being read */
    struct vector_stream streams[2];
};

struct union_reader {
    const struct union_op *op;
    void *readers[2];
    unsigned side;
};

static void union_close_reader(void *reader)
{
    struct union_reader *r = reader;

    for (unsigned i = 0; i < 2; i++)
        if (r->readers[i]) r->op->streams[i].source->close_reader(r->readers[i]);
    sdb__mem_free(r->op->op.eval.run->allocator, r);
}

static sdb_status union_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct union_op *u = scan;
    struct union_reader *r = sdb__mem_zalloc(u->op.eval.run->allocator, 1, sizeof *r);
    sdb_status status = SDB_OK;

    if (!r) return SDB_NOMEM;
    r->op = u;
    for (unsigned i = 0; i < 2 && status == SDB_OK; i++)
        status = u->streams[i].source->open_reader(u->streams[i].scan, txn, &r->readers[i]);
    if (status == SDB_OK)
        *out_reader = r;
    else
        union_close_reader(r);
    return status;
}

static sdb_status union_seek(void *reader, uint64_t morsel)
{
    struct union_reader *r = reader;
    const uint64_t left_count = r->op->streams[0].info.morsel_count;

    r->side = morsel >= left_count;
    return r->op->streams[r->side].source->seek(r->readers[r->side], morsel - r->side * left_count);
}

static sdb_status union_next(void *reader, struct selection *out)
{
    const struct union_reader *r = reader;

    return r->op->streams[r->side].source->next(r->readers[r->side], out);
}

static sdb_status union_read(void *reader, int column, struct selection s,
                             struct vector_buffer *buffer, struct vector *out)
{
    const struct union_reader *r = reader;

    return r->op->streams[r->side].source->read(r->readers[r->side], column, s, buffer, out);
}

static bool union_bounds(void *scan, uint64_t morsel, int column, struct vector_bounds *out)
{
    const struct vector_stream *s = ((const struct union_op *)scan)->streams;

    if (morsel >= s->info.morsel_count) morsel -= s++->info.morsel_count;
    return s->source->bounds && s->source->bounds(s->scan, morsel, column, out);
}

static void union_close(struct op *op)
{
    struct union_op *u = (struct union_op *)op;

    for (unsigned i = 0; i < 2; i++) {
        if (u->streams[i].source) close_stream(u->sides[i]);
        u->streams[i].source = NULL;
    }
}

static sdb_status union_open_stream(struct op *op, struct vector_stream *out)
{
    static const struct vector_source source = {
        .bounds = union_bounds, .open_reader = union_open_reader,
        .close_reader = union_close_reader, .seek = union_seek, .next = union_next,
        .read = union_read};
    struct union_op *u = (struct union_op *)op;
    const struct vector_stream *s = u->streams;

    union_close(op);
    for (unsigned i = 0; i < 2; i++)
        TRY(sdb__stream_op_end(op, sdb__open_stream(u->sides[i], &u->streams[i])));
    *out = (struct vector_stream){
        .source = &source, .scan = u,
        .info = {s[0].info.morsel_count + s[1].info.morsel_count, s[0].info.rows + s[1].info.rows,
                 s[0].info.is_parallel && s[1].info.is_parallel},
        .is_sized = s[0].is_sized && s[1].is_sized};
    return SDB_OK;
}

static sdb_status union_open(struct op *op)
{
    struct union_op *u = (struct union_op *)op;

    u->side = 0;
    return op_open(u->sides[0]);
}

static sdb_status union_next_rows(struct op *op, unsigned want)
{
    struct union_op *u = (struct union_op *)op;
    sdb_status status = op_next(u->sides[u->side], want);

    if (status == SDB_END && !u->side) {
        u->side = 1;
        TRY(op_open(u->sides[1]));
        status = op_next(u->sides[1], want);
    }
    if (status == SDB_OK) sdb__op_copy(op, u->sides[u->side]);
    return status;
}

static const struct op_kind union_of_rows = {.name = "union all", union_open, union_next_rows,
                                             sdb__op_nothing};
static const struct op_kind union_of_vectors = {.name = "union all", union_open, union_next_rows,
                                                union_close, .open_stream = union_open_stream};

struct op *const *sdb__union_all_sides(const struct op *op)
{
    return op->kind == &union_of_vectors ? ((const struct union_op *)op)->sides : NULL;
}

struct op *sdb__op_union_all(struct planner *planner, struct op *left, struct op *right)
{
    struct union_op *u =
        left && right ? sdb__op_new(planner, &union_of_rows, sizeof *u, left->width, true) : NULL;

    if (!u) return NULL;
    sdb__op_name(&u->op, left);
    u->op.rows = left->rows + right->rows;
    u->sides[0] = left;
    u->sides[1] = right;
    u->side_count = 1 + (sdb__union_all_sides(left) ? ((struct union_op *)left)->side_count : 1);
    if ((sdb__op_has_vectors(left) || sdb__op_has_vectors(right)) &&
        u->side_count <= UNION_SIDES_MAX)
        u->op.kind = &union_of_vectors;
    return &u->op;
}
