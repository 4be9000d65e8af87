/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_aggregate.c: passes the batches of a query's main pipeline to a grouper.
 *
 * With grouping sets, a batch is passed once for each set, with NULL for the keys that it lacks.
 * Its expressions are computed only once.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"

/* A worker's room for the FILTER clauses. */
struct worker_groups {
    uint16_t rows[VECTOR_ROWS];
    int64_t truths[][VECTOR_ROWS]; /* by column */
};

static sdb_status compute_filter(struct worker *w, unsigned column, struct vector *out)
{
    const struct aggregation *a = w->execution->query->aggregation;
    struct selection s = w->batch->selection;
    int64_t *truths;

    if (!w->groups)
        w->groups = sdb__mem_alloc(w->arena.allocator, sizeof *w->groups +
                                   a->plan.channels->width * sizeof *w->groups->truths);
    if (!w->groups) return SDB_NOMEM;
    TRY(sdb__vector_filter(w, a->values[column], true, &s, w->groups->rows));
    truths = memset(w->groups->truths[column], 0, sizeof *w->groups->truths);
    for (unsigned i = 0; i < s.count; i++) truths[s.rows[i]] = 1;
    *out = (struct vector){.type = VECTOR_INT, .ints = truths};
    return SDB_OK;
}

static sdb_status compute_column(const void *worker, unsigned column, struct vector *out)
{
    struct worker *w = (struct worker *)worker;
    const struct aggregation *a = w->execution->query->aggregation;

    if (a->is_filter[column]) return compute_filter(w, column, out);
    return sdb__vector_eval(w, a->values[column], w->batch->selection, out);
}

/* A worker's room for grouping sets. */
struct worker_sets {
    struct worker *worker;
    unsigned set;
    int64_t numbers[VECTOR_ROWS];
    uint8_t all_nulls[VECTOR_ROWS];
    struct set_column {
        bool is_computed;
        struct vector vector;
    } columns[];
};

static sdb_status need_sets(struct worker *w)
{
    const unsigned width = w->execution->query->aggregation->plan.channels->width;

    if (w->sets) return SDB_OK;
    w->sets = sdb__mem_zalloc(w->arena.allocator, 1,
                              sizeof *w->sets + width * sizeof *w->sets->columns);
    if (!w->sets) return SDB_NOMEM;
    w->sets->worker = w;
    memset(w->sets->all_nulls, 1, VECTOR_ROWS);
    return SDB_OK;
}

static sdb_status compute_set_column(const void *context, unsigned column, struct vector *out)
{
    struct worker_sets *sets = (struct worker_sets *)context;
    const struct aggregation *a = sets->worker->execution->query->aggregation;
    const unsigned terms = a->plan.layout.key_count - 1;
    const bool is_null = column < terms && !a->plan.sets[(size_t)sets->set * terms + column];
    struct set_column *own = &sets->columns[column];

    if (column != terms && !is_null && !own->is_computed) {
        TRY(compute_column(sets->worker, column, &own->vector));
        own->is_computed = true;
    }
    /* A key that keeps its form from set to set lets the grouper keep its blocks and caches. */
    *out = own->is_computed && (!is_null || own->vector.type != VECTOR_MIXED)
               ? own->vector : (struct vector){.type = VECTOR_INT, .ints = sets->numbers};
    if (is_null) out->nulls = sets->all_nulls;
    return SDB_OK;
}

static sdb_status add_set(struct worker *w, unsigned set, struct group_batch batch)
{
    w->sets->set = set;
    for (unsigned i = 0; i < selection_end(batch.selection); i++) w->sets->numbers[i] = set;
    batch.seat = (unsigned)(w->builder - w->execution->builders);
    batch.read = compute_set_column;
    batch.context = w->sets;
    return sdb__grouper_add(w->execution->grouper, &batch);
}

static sdb_status add_to_sets(struct worker *w)
{
    const struct aggregation *a = w->execution->query->aggregation;

    TRY(need_sets(w));
    for (unsigned i = 0; i < a->plan.channels->width; i++) w->sets->columns[i].is_computed = false;
    for (unsigned set = 0; set < a->plan.set_count; set++) {
        TRY(sdb__vector_check(w));
        TRY(add_set(w, set,
                    (struct group_batch){.morsel = w->morsel, .selection = w->batch->selection}));
    }
    return SDB_OK;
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
    e->main.sink = e->query->aggregation->plan.set_count ? add_to_sets : add_batch;
    TRY(sdb__vector_run(&e->main));
    sdb__vector_end_spills(e);
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < e->query->from.count; i++) sdb__vector_close_input(e, i);
    return sdb__grouper_finish(e->grouper, out);
}
