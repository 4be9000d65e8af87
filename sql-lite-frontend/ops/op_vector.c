/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_vector.c: the operator that runs a typed query, and returns its result as a stream.
 *
 * Everything whose memory grows with the data happens in `open`: loading relations, and grouping.
 * Without aggregation, the main pipeline runs as the stream is read: each reader is a worker, and
 * a result column is computed when the reader asks for it.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/ops/vector_operators.h"

struct vector_op {
    struct stream_op base;
    struct typed_query *query;
    struct execution *execution; /* NULL: it is closed */
};

static void vector_close(struct op *op)
{
    struct vector_op *v = (struct vector_op *)op;
    struct execution *e = v->execution;

    sdb__stream_op_close(op);
    if (!e) return;
    assert(!e->reader_count);
    v->execution = NULL;
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < v->query->relation_count; i++) sdb__vector_close_input(e, i);
    sdb__vector_end_spills(e);
    sdb__grouper_free(e->grouper);
    e->run->memory -= e->counted;
    sdb__memory_pool_done(&e->pool);
    sdb__mem_free(e->run->allocator, e);
}

/* ---- the main pipeline as a stream -------------------------------------------------------- */

static sdb_status result_status(struct execution *e, sdb_status status)
{
    return status == SDB_NOMEM ? sdb__vector_memory_failure(e->run, &e->pool) : status;
}

static void result_close_reader(void *reader)
{
    struct worker *w = reader;
    struct execution *e = w->execution;
    struct op *line = e->query->relations[e->main.relation].line;

    if (line) line->measures.rows += w->passed_rows;
    sdb__vector_end_scan(w);
    e->is_shared = false;
    if (--e->reader_count) return;
    sdb__vector_end_workers(e);
    e->worker_count = 1;
}

static sdb_status result_open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    struct execution *e = scan;
    struct worker *w;
    sdb_status status;

    (void)txn;
    if (e->reader_count == e->worker_count) TRY(result_status(e, sdb__vector_add_helper(e)));
    w = e->workers[e->reader_count++];
    e->is_shared = e->reader_count > 1;
    status = result_status(e, sdb__vector_begin_pipeline(w, &e->main));
    if (status == SDB_OK)
        *out_reader = w;
    else
        result_close_reader(w);
    return status;
}

static sdb_status result_seek(void *reader, uint64_t morsel)
{
    struct worker *w = reader;

    return result_status(w->execution, sdb__vector_seek(w, morsel));
}

static sdb_status result_next(void *reader, struct selection *out)
{
    struct worker *w = reader;

    TRY(result_status(w->execution, sdb__vector_next(w)));
    *out = w->batch->selection;
    return SDB_OK;
}

static sdb_status result_read(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    struct worker *w = reader;

    (void)buffer;
    w->batch->selection = s; /* so that the source decodes no other rows */
    return result_status(w->execution,
                         sdb__vector_eval(w, w->execution->query->outputs[column], s, out));
}

static bool result_bounds(void *scan, uint64_t morsel, int column, struct vector_bounds *out)
{
    const struct execution *e = scan;
    const struct input *input = &e->inputs[e->main.relation];
    const struct slot *slot = e->query->outputs[column]->slot;

    return slot && slot->relation == e->main.relation && !input->is_loaded && !e->main.spilled &&
           input->source->bounds &&
           input->source->bounds(input->scan, morsel, slot->source_column, out);
}

static struct vector_stream result_stream(struct execution *e)
{
    static const struct vector_source source = {
        .bounds = result_bounds, .open_reader = result_open_reader,
        .close_reader = result_close_reader, .seek = result_seek, .next = result_next,
        .read = result_read};
    const struct typed_query *q = e->query;
    const struct input *input = &e->inputs[e->main.relation];
    const struct pipeline *p = &e->main;
    const bool keeps_rows = q->relation_count == 1 && !q->condition_count && !p->spilled;

    return (struct vector_stream){
        &source, e, {p->morsel_count, sdb__vector_pipeline_rows(p), sdb__vector_may_share(p)},
        keeps_rows && (input->is_loaded || !input->unsized_rows) &&
            input->source != &sdb__row_source};
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status begin_run(struct vector_op *v, struct execution *e)
{
    sdb__vector_count_memory(e);
    sdb__arena_reset(&v->base.op.eval.texts);
    TRY(sdb__vector_bind_constants(e));
    for (unsigned i = 0; i < v->query->relation_count; i++) TRY(sdb__vector_open_input(e, i));
    sdb__vector_count_memory(e);
    TRY(sdb__vector_first_worker(e));
    TRY(sdb__vector_prepare_joins(e));
    if (v->query->aggregation) TRY(sdb__vector_aggregate(e, &v->base.stream));
    sdb__vector_end_workers(e);
    if (!v->query->aggregation) {
        e->worker_count = 1;
        v->base.stream = result_stream(e);
    }
    e->is_streaming = true;
    sdb__vector_count_memory(e);
    return SDB_OK;
}

static sdb_status vector_open(struct op *op)
{
    struct vector_op *v = (struct vector_op *)op;
    struct run *run = op->eval.run;
    struct execution *e;

    vector_close(op);
    v->execution = e = sdb__mem_zalloc(run->allocator, 1, sizeof *e);
    if (!e) return SDB_NOMEM;
    e->query = v->query;
    e->run = run;
    e->can_spill = sdb__run_has_file(run);
    e->may_stop_early = op->most || v->query->core->limit;
    /* A stage, or the grouping of one relation, loads no table into its pool. */
    e->is_streaming =
        v->query != v->query->root || (v->query->aggregation && v->query->relation_count == 1);
    sdb__memory_pool_init(&e->pool, run->allocator, 0);
    e->arena.allocator = &e->pool.allocator;
    return sdb__stream_op_end(op, result_status(e, begin_run(v, e)));
}

static void vector_describe(const struct op *op, struct sql_text *to)
{
    const struct typed_query *q = ((const struct vector_op *)op)->query;

    if (q->relation_count > 1) sdb__text_add(to, "VECTOR HASH JOIN");
    for (unsigned i = 0; i < q->relation_count; i++)
        if (q->relations[i].asof.expr) sdb__text_add(to, ", ASOF SEARCH");
    if (!q->aggregation) return;
    sdb__text_add(to, q->relation_count > 1 ? ", " : "VECTOR ");
    sdb__text_add(to, q->aggregation->plan.layout.key_count ? "HASH FOR GROUP BY" : "AGGREGATE");
}

static const struct op_kind vector_kind = {.name = "vector", vector_open, sdb__stream_next_rows,
                                           vector_close, vector_describe};

struct op *sdb__op_vector(struct typed_query *query, unsigned relation_count)
{
    struct vector_op *v = sdb__op_new(query->planner, &vector_kind, sizeof *v, 0, false);

    query->relation_count = relation_count;
    if (!v) return NULL;
    v->query = query;
    v->base.root = query->root;
    return &v->base.op;
}

struct typed_query *sdb__vector_query_of(const struct planner *planner, const struct select *select)
{
    for (const struct op *op = planner->ops; op; op = op->made)
        if (op->kind == &vector_kind && ((const struct vector_op *)op)->query->original == select)
            return ((const struct vector_op *)op)->query;
    return NULL;
}

/* ---- EXPLAIN ------------------------------------------------------------------------------ */

struct line_op {
    struct op op;
    const struct relation *relation;
};

static void line_describe(const struct op *op, struct sql_text *to)
{
    static const char *const roles[] = {[ROLE_INNER] = "", [ROLE_LEFT] = " FOR LEFT JOIN",
                                        [ROLE_SEMI] = " FOR SEMI JOIN",
                                        [ROLE_ANTI] = " FOR ANTI JOIN", [ROLE_NOT_IN] = ""};
    const struct relation *r = ((const struct line_op *)op)->relation;

    sdb__text_add(to, "VECTOR SCAN ");
    sdb__text_add(to, r->source->alias ? r->source->alias : r->source->table->name);
    sdb__text_add(to, roles[r->role]);
}

struct op *sdb__op_vector_line(struct planner *planner, const struct relation *relation)
{
    static const struct op_kind kind = {.name = "vector scan", .close = sdb__op_nothing,
                                        .describe = line_describe};
    struct line_op *line = sdb__op_new(planner, &kind, sizeof *line, 0, false);

    if (!line) return NULL;
    line->relation = relation;
    return &line->op;
}
