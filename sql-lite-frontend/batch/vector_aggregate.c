/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_aggregate.c: passes the batches of a query's main pipeline to a grouper.
 *
 * With grouping sets, a batch is passed once for each set that the grouper does not derive, with
 * NULL for the keys that it lacks. Its expressions are computed only once.
 *
 * Keys that are columns of one loaded relation depend only on its row number. The grouper's cache
 * uses that in their place, if it has fewer values than their combinations.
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

/* NULL: the key is no plain column. */
static const struct slot *key_slot(const struct aggregation *a, unsigned key)
{
    return a->values[key] && a->values[key]->kind == NODE_COLUMN ? a->values[key]->slot : NULL;
}

static void choose_surrogates(struct execution *e)
{
    const struct aggregation *a = e->query->aggregation;

    for (unsigned i = 0; !e->main.spilled && i < e->main.step_count; i++) {
        const unsigned relation = e->main.steps[i].relation;
        struct input *input = &e->inputs[relation];
        const uint32_t rows = input->table.rows + 1; /* with the NULL row of a left join */
        double combinations = 1;

        assert(input->is_loaded);
        for (unsigned k = 0; k < a->plan.layout.key_count; k++) {
            const struct slot *slot = key_slot(a, k);

            if (slot && slot->relation == relation)
                combinations *= fmax(input->table.columns[slot->stored].dictionary.count, 1);
        }
        if (combinations > rows)
            input->row_codes = (struct vector_dictionary){NULL, rows, sdb__vector_dictionary_id()};
    }
}

static sdb_status set_surrogates(struct worker *w)
{
    const struct aggregation *a = w->execution->query->aggregation;
    const unsigned count = a->plan.layout.key_count;

    for (unsigned k = 0; k < count; k++) {
        const struct slot *slot = key_slot(a, k);
        const struct input *input = slot ? &w->execution->inputs[slot->relation] : NULL;

        if (!input || !input->row_codes.id) continue;
        if (!w->surrogates)
            w->surrogates = sdb__mem_zalloc(w->arena.allocator, count, sizeof *w->surrogates);
        if (!w->surrogates) return SDB_NOMEM;
        w->surrogates[k] = (struct vector){.type = VECTOR_DICTIONARY,
                                           .codes = w->batch->rows[slot->relation],
                                           .dictionary = &input->row_codes};
    }
    return SDB_OK;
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
    batch.surrogates = w->surrogates;
    batch.read = compute_set_column;
    batch.context = w->sets;
    return sdb__grouper_add(w->execution->grouper, &batch);
}

static uint64_t selected_text_bytes(const struct vector *v, struct selection s)
{
    uint64_t bytes = 0;

    if (vector_has_words(v)) return 0;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (v->type != VECTOR_MIXED && v->nulls && v->nulls[row]) continue;
        const struct value *cell =
            v->type == VECTOR_DICTIONARY ? &v->dictionary->entries[v->codes[row]] : &v->values[row];

        if (value_is_bytes(cell)) bytes += cell->size;
    }
    return bytes;
}

/* Computes the keys and bare columns, and sums the sizes of their texts and blobs. */
static sdb_status compute_group_values(struct worker *w, uint64_t *out_bytes)
{
    const struct group_layout *layout = &w->execution->query->aggregation->plan.layout;

    *out_bytes = 0;
    for (unsigned k = 0; k < layout->value_count; k++) {
        struct set_column *own = &w->sets->columns[k];

        if (k == layout->key_count - 1) continue; /* the number of the set */
        TRY(compute_column(w, k, &own->vector));
        own->is_computed = true;
        *out_bytes += selected_text_bytes(&own->vector, w->batch->selection);
    }
    return SDB_OK;
}

static sdb_status add_to_sets(struct worker *w)
{
    const struct aggregation *a = w->execution->query->aggregation;
    const struct group_batch batch = {.seat = (unsigned)(w->builder - w->execution->builders),
                                      .morsel = w->morsel, .selection = w->batch->selection};
    uint64_t bytes;
    bool derives;

    TRY(need_sets(w));
    TRY(set_surrogates(w));
    for (unsigned i = 0; i < a->plan.channels->width; i++) w->sets->columns[i].is_computed = false;
    TRY(compute_group_values(w, &bytes));
    TRY(sdb__grouper_begin_sets(w->execution->grouper, batch.seat, bytes, &derives));
    for (unsigned set = 0; set < a->plan.set_count; set++) {
        TRY(sdb__vector_check(w));
        if (!derives || a->plan.set_parents[set] == set) TRY(add_set(w, set, batch));
    }
    return SDB_OK;
}

static sdb_status add_batch(struct worker *w)
{
    const struct execution *e = w->execution;

    TRY(set_surrogates(w));
    return sdb__grouper_add(e->grouper, &(struct group_batch){
                                            .seat = (unsigned)(w->builder - e->builders),
                                            .morsel = w->morsel, .selection = w->batch->selection,
                                            .read = compute_column, .context = w,
                                            .surrogates = w->surrogates});
}

sdb_status sdb__vector_aggregate(struct execution *e, struct vector_stream *out)
{
    sdb__vector_count_memory(e);
    TRY(sdb__grouper_new(e->run, &e->query->aggregation->plan, run_memory_left(e->run),
                         &e->grouper));
    /* The relations are loaded, and the grouper has the rest of the budget. */
    e->is_streaming = true;
    e->main.sink = e->query->aggregation->plan.set_count ? add_to_sets : add_batch;
    choose_surrogates(e);
    TRY(sdb__vector_run(&e->main));
    sdb__vector_end_spills(e);
    sdb__vector_end_workers(e);
    for (unsigned i = 0; i < e->query->relation_count; i++) sdb__vector_close_input(e, i);
    return sdb__grouper_finish(e->grouper, out);
}
