/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_vector.c: the operator that runs a typed query, and the one that switches to its standby plan.
 *
 * Everything whose memory grows with the data happens in `open`: loading relations, and grouping.
 * A query that exceeds the budget has therefore returned no row, and the standby plan can start
 * from the beginning. The same goes for an error in an expression, because typed pipelines may
 * compute one for rows that the row executor would have skipped.
 */
#include "sql-lite-frontend/batch/execution.h"

/* What a pipeline may allocate beyond the budget once it is too late for the standby plan. */
enum { STREAMING_SLACK_BYTES = 32 << 20 };

struct vector_op {
    struct op op;
    struct typed_query *query;
    struct execution *execution; /* NULL: it is closed, or has returned all rows */
    /* With aggregation. */
    struct group_record **groups;
    size_t group_count, group_at;
    /* Without. */
    uint64_t next_morsel;
    bool is_in_morsel;
    struct selection pending; /* rows of the worker's vectors that have not been returned */
};

static void vector_close(struct op *op)
{
    struct vector_op *v = (struct vector_op *)op;
    struct execution *e = v->execution;
    struct op *line;

    if (!e) return;
    v->execution = NULL;
    line = v->query->relations[e->main.relation].line;
    if (e->worker_count && e->workers[0]->reader) {
        if (line) line->measures.rows += e->workers[0]->passed_rows;
        sdb__vector_end_scan(e->workers[0]);
    }
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < v->query->from.count; i++) sdb__vector_close_input(e, i);
    e->run->memory -= e->counted;
    sdb__memory_pool_done(&e->pool);
    sdb__mem_free(e->run->allocator, e);
}

/* Ends a run after its last row or a failure, and says whether the standby plan should try. */
static sdb_status end_run(struct vector_op *v, sdb_status status)
{
    const struct run *run = v->op.eval.run;

    if (status == SDB_NOMEM && v->execution->pool.was_exceeded)
        status = FAIL(SDB_LIMIT, "the statement needs more than %llu bytes of memory; raise "
                      "memory_bytes (PRAGMA soft_heap_limit)",
                      (unsigned long long)run->memory_most);
    v->query->may_retry = v->query->may_retry && (status == SDB_LIMIT || status == SDB_INVALID);
    vector_close(&v->op);
    return status;
}

/* ---- groups ------------------------------------------------------------------------------- */

/* Fills the batch with the keys, the aggregates and the bare columns of some groups. */
static sdb_status put_groups(struct op *op, const struct aggregation *a,
                             struct group_record *const *groups, unsigned count)
{
    const unsigned keys = a->layout.key_count;

    for (unsigned i = 0; i < a->layout.value_count; i++) {
        struct value *values = op->bindings[i < keys ? i : i + a->result_count].values;

        for (unsigned row = 0; row < count; row++) values[row] = groups[row]->values[i];
    }
    for (unsigned i = 0; i < a->result_count; i++)
        for (unsigned row = 0; row < count; row++)
            TRY(sdb__accumulator_result(&a->results[i], group_state(&a->layout, groups[row]),
                                        &op->bindings[keys + i].values[row]));
    op->count = count;
    return SDB_OK;
}

static unsigned batch_size(size_t left) { return left < ROWS ? (unsigned)left : ROWS; }

/* HAVING comes before the sort, which then has fewer groups. */
static sdb_status apply_having(struct vector_op *v, const struct aggregation *a)
{
    size_t kept = 0;

    for (size_t at = 0; at < v->group_count; at += ROWS) {
        unsigned count = batch_size(v->group_count - at);
        uint16_t rows[ROWS];
        sdb_status status;

        TRY(run_check(v->op.eval.run));
        TRY(put_groups(&v->op, a, v->groups + at, count));
        memcpy(rows, sdb__all_rows, sizeof rows);
        sdb__arena_reset(&v->op.eval.texts);
        status = sdb__code_filter(a->having, &v->op.eval, rows, &count);
        if (status != SDB_OK) return sdb__vector_nested_failure(v->execution, status);
        for (unsigned i = 0; i < count; i++) v->groups[kept++] = v->groups[at + rows[i]];
    }
    v->group_count = kept;
    return SDB_OK;
}

static sdb_status make_groups(struct vector_op *v)
{
    const struct aggregation *a = v->query->aggregation;
    struct execution *e = v->execution;

    TRY(sdb__vector_aggregate(e, &v->groups, &v->group_count));
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < v->query->from.count; i++) sdb__vector_close_input(e, i);
    sdb__vector_count_memory(e);
    if (a->having) TRY(apply_having(v, a));
    return sdb__groups_sort(&a->layout, &e->pool.allocator, v->groups, v->group_count);
}

static sdb_status next_groups(struct vector_op *v)
{
    const unsigned count = batch_size(v->group_count - v->group_at);

    if (!count) return SDB_END;
    v->group_at += count;
    return put_groups(&v->op, v->query->aggregation, v->groups + v->group_at - count, count);
}

/* ---- rows --------------------------------------------------------------------------------- */

static sdb_status next_vectors(struct vector_op *v)
{
    struct execution *e = v->execution;
    struct worker *w = e->workers[0];
    sdb_status status = v->is_in_morsel ? sdb__vector_next(w) : SDB_END;

    while (status == SDB_END && v->next_morsel < e->main.morsel_count) {
        status = sdb__vector_seek(w, v->next_morsel++);
        if (status == SDB_OK) status = sdb__vector_next(w);
    }
    TRY(status);
    v->is_in_morsel = true;
    v->pending = w->batch->selection;
    for (unsigned i = 0; i < v->op.width; i++)
        TRY(sdb__vector_eval(w, v->query->outputs[i], v->pending, &w->vectors[i]));
    return SDB_OK;
}

static sdb_status next_rows(struct vector_op *v, unsigned want)
{
    struct op *op = &v->op;
    struct selection part;

    if (!v->pending.count) TRY(next_vectors(v));
    part = (struct selection){v->pending.rows, v->pending.count < want ? v->pending.count : want};
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < op->width; i++)
        TRY(sdb__vector_to_values(&v->execution->workers[0]->vectors[i], part, &op->eval.texts,
                                  op->bindings[i].values));
    op->count = part.count;
    v->pending = (struct selection){part.rows + part.count, v->pending.count - part.count};
    return SDB_OK;
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status begin_run(struct vector_op *v, struct execution *e)
{
    sdb__vector_count_memory(e);
    sdb__arena_reset(&v->op.eval.texts);
    TRY(sdb__vector_bind_constants(e));
    sdb__vector_count_memory(e);
    TRY(sdb__vector_first_worker(e));
    for (unsigned i = 0; i < v->query->from.count; i++) TRY(sdb__vector_open_input(e, i));
    TRY(sdb__vector_prepare_joins(e));
    TRY(v->query->aggregation ? make_groups(v)
                              : sdb__vector_begin_pipeline(e->workers[0], &e->main));
    sdb__vector_end_workers(e);
    sdb__vector_count_memory(e);
    e->pool.max_bytes = e->run->memory_most + STREAMING_SLACK_BYTES;
    if (e->pool.max_bytes < STREAMING_SLACK_BYTES) e->pool.max_bytes = UINT64_MAX;
    return SDB_OK;
}

static sdb_status vector_open(struct op *op)
{
    struct vector_op *v = (struct vector_op *)op;
    struct run *run = op->eval.run;
    struct execution *e;
    sdb_status status;

    vector_close(op);
    v->query->may_retry = false;
    e = sdb__mem_zalloc(run->allocator, 1, sizeof *e);
    if (!e) return SDB_NOMEM;
    *v = (struct vector_op){.op = *op, .query = v->query, .execution = e};
    v->query->may_retry = true;
    e->query = v->query;
    e->run = run;
    e->may_stop_early = op->most || v->query->core->limit;
    sdb__memory_pool_init(&e->pool, run->allocator, 0);
    e->arena.allocator = &e->pool.allocator;
    status = begin_run(v, e);
    return status == SDB_OK ? SDB_OK : end_run(v, status);
}

static sdb_status vector_next(struct op *op, unsigned want)
{
    struct vector_op *v = (struct vector_op *)op;
    sdb_status status;

    op->count = 0;
    if (!v->execution) return SDB_END;
    status = v->query->aggregation ? next_groups(v) : next_rows(v, want);
    return status == SDB_OK ? SDB_OK : end_run(v, status);
}

static void vector_describe(const struct op *op, struct sql_text *to)
{
    const struct typed_query *q = ((const struct vector_op *)op)->query;

    if (q->from.count > 1) sdb__text_add(to, "VECTOR HASH JOIN");
    if (!q->aggregation) return;
    sdb__text_add(to, q->from.count > 1 ? ", " : "VECTOR ");
    sdb__text_add(to, q->aggregation->layout.key_count ? "HASH FOR GROUP BY" : "AGGREGATE");
}

static const struct op_kind vector_kind = {.name = "vector", vector_open, vector_next, vector_close,
                                           vector_describe};

struct op *sdb__op_vector(struct typed_query *query)
{
    struct vector_op *v = sdb__op_new(query->planner, &vector_kind, sizeof *v, 0, false);

    if (!v) return NULL;
    v->query = query;
    return &v->op;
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

/* ---- the standby plan --------------------------------------------------------------------- */

static const char standby_title[] = "RETRY WITH ROW OPERATORS";

struct group *sdb__vector_begin_standby(struct planner *planner)
{
    struct group *group = sdb__group_begin(planner, "", "");

    if (group) group->text = standby_title;
    return group;
}

bool sdb__vector_is_standby(const struct group *group)
{
    while (group && group->text != standby_title) group = group->within;
    return group != NULL;
}

struct retry_op {
    struct op op;
    struct typed_query *query;
    struct op *typed, *standby, *current;
    bool has_returned;
    /* If every result is a column of the typed operator: which one, and room for its vector. */
    unsigned *columns;
    struct vector *vectors;
};

static sdb_status retry(struct retry_op *r, sdb_status status)
{
    const struct vector_op *v = (const struct vector_op *)r->query->op;

    /* If the typed query is still running, the failure is that of an operator above it. */
    if (status >= SDB_OK || r->current != r->typed || r->has_returned || v->execution ||
        !r->query->may_retry)
        return status;
    r->current = r->standby;
    r->standby->most = r->op.most;
    return op_open(r->standby);
}

static sdb_status retry_open(struct op *op)
{
    struct retry_op *r = (struct retry_op *)op;

    r->current = r->typed;
    r->has_returned = r->query->may_retry = false;
    r->typed->most = op->most;
    return retry(r, op_open(r->typed));
}

static sdb_status retry_next(struct op *op, unsigned want)
{
    struct retry_op *r = (struct retry_op *)op;
    sdb_status status = op_next(r->current, want);

    if (status < SDB_OK) {
        TRY(retry(r, status));
        status = op_next(r->current, want);
    }
    TRY(status);
    r->has_returned = true;
    sdb__op_copy(op, r->current);
    return SDB_OK;
}

static const struct op_kind retry_kind = {.name = "vector retry", retry_open, retry_next,
                                          sdb__op_nothing};

static void find_plain_columns(struct retry_op *r)
{
    const struct typed_query *q = r->query;
    const struct select *core = q->core;
    unsigned *columns;

    if (q->has_row_filter || core->aggregates || core->group.count || core->distinct ||
        core->order.count)
        return;
    columns = sdb__plan_alloc(q->planner, r->op.width, sizeof *columns);
    r->vectors = sdb__plan_alloc(q->planner, r->op.width, sizeof *r->vectors);
    for (unsigned i = 0; columns && i < r->op.width; i++) {
        while (columns[i] < q->op->width &&
               q->op->bindings[columns[i]].values != r->typed->bindings[i].values)
            columns[i]++;
        if (columns[i] == q->op->width) return;
    }
    r->columns = columns;
}

struct op *sdb__vector_finish(struct typed_query *query, struct op *typed, struct op *standby)
{
    struct retry_op *r;

    if (!typed || !standby || !sdb__vector_plan_storage(query)) return NULL;
    r = sdb__op_new(query->planner, &retry_kind, sizeof *r, typed->width, true);
    if (!r) return NULL;
    r->query = query;
    r->typed = typed;
    r->standby = standby;
    r->op.rows = standby->rows;
    find_plain_columns(r);
    return query->planner->p->status == SDB_OK ? &r->op : NULL;
}

sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                struct selection *out)
{
    struct retry_op *r = op->kind == &retry_kind ? (struct retry_op *)op : NULL;
    struct vector_op *v;
    sdb_status status;

    if (!r || !r->columns || r->current != r->typed || !r->has_returned) return SDB_NOTFOUND;
    v = (struct vector_op *)r->query->op;
    if (!v->execution) return SDB_END;
    status = v->pending.count ? SDB_OK : next_vectors(v);
    if (status != SDB_OK) return end_run(v, status);
    for (unsigned i = 0; i < op->width; i++)
        r->vectors[i] = v->execution->workers[0]->vectors[r->columns[i]];
    *out_columns = r->vectors;
    *out = v->pending;
    v->pending.count = 0;
    return SDB_OK;
}
