/* SPDX-License-Identifier: Apache-2.0 */
/* vector_aggregate.c: passes the batches of a query's main pipeline to a grouper. */
#include "sql-lite-frontend/batch/execution.h"

/* A worker's room for the FILTER clauses. */
struct worker_groups {
    int64_t zeros[VECTOR_ROWS];
    uint16_t rows[VECTOR_ROWS];
    uint8_t nulls[][VECTOR_ROWS]; /* by column */
};

/* The column of a FILTER is NULL where its condition is not true. */
static sdb_status compute_filter(struct worker *w, unsigned column, struct vector *out)
{
    const struct aggregation *a = w->execution->query->aggregation;
    struct selection s = w->batch->selection;
    uint8_t *nulls;

    if (!w->groups)
        w->groups = sdb__mem_zalloc(w->arena.allocator, 1, sizeof *w->groups +
                                    a->plan.channels->width * sizeof *w->groups->nulls);
    if (!w->groups) return SDB_NOMEM;
    TRY(sdb__vector_filter(w, a->values[column], true, &s, w->groups->rows));
    nulls = memset(w->groups->nulls[column], 1, VECTOR_ROWS);
    for (unsigned i = 0; i < s.count; i++) nulls[s.rows[i]] = 0;
    *out = (struct vector){.type = VECTOR_INT, .ints = w->groups->zeros, .nulls = nulls};
    return SDB_OK;
}

static sdb_status compute_column(const void *worker, unsigned column, struct vector *out)
{
    struct worker *w = (struct worker *)worker;
    const struct aggregation *a = w->execution->query->aggregation;

    if (a->is_filter[column]) return compute_filter(w, column, out);
    return sdb__vector_eval(w, a->values[column], w->batch->selection, out);
}

static sdb_status add_batch(struct worker *w)
{
    const struct execution *e = w->execution;

    return sdb__grouper_add(e->grouper, &(struct group_batch){
                                            .seat = (unsigned)(w->builder - e->builders),
                                            .morsel = w->morsel, .selection = w->batch->selection,
                                            .read = compute_column, .context = w});
}

sdb_status sdb__vector_aggregate(struct execution *e, struct vector_stream *out)
{
    sdb__vector_count_memory(e);
    TRY(sdb__grouper_new(e->run, &e->query->aggregation->plan, &e->grouper));
    /* The relations are loaded, and the grouper has the rest of the budget. */
    e->is_streaming = true;
    e->main.sink = add_batch;
    TRY(sdb__vector_run(&e->main));
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < e->query->from.count; i++) sdb__vector_close_input(e, i);
    return sdb__grouper_finish(e->grouper, out);
}
