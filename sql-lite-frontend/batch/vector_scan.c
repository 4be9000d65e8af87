/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_scan.c: the first stage of a pipeline, which reads a relation and filters it.
 *
 * Each worker counts what every filter costs and how many rows it rejects, and keeps the filters
 * sorted by cost per rejected row. A filter that may fail stays last, in the written order, because
 * an earlier conjunct may be its guard. A key filter that rejects few rows is switched off until
 * the next morsel.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"

enum { REORDER_BATCHES = 8, KEY_FILTER_TRIAL_ROWS = 2 * VECTOR_ROWS };

/* ---- inputs ------------------------------------------------------------------------------- */

static sdb_status compute_args(struct execution *e, const struct relation *r,
                               struct vector_request *request)
{
    struct value *args = execution_alloc(e, r->arg_count, sizeof *args);

    if (!args) return SDB_NOMEM;
    for (unsigned i = 0; i < r->arg_count; i++) {
        const struct value *value;

        TRY(sdb__code_value(r->args[i], &e->query->op->eval, &value));
        args[i] = *value;
        TRY(sdb__value_keep(&e->arena, &args[i]));
    }
    request->args = args;
    request->arg_count = r->arg_count;
    return SDB_OK;
}

/* A subquery that takes join filters is opened only when it is read. */
static sdb_status open_subquery(struct execution *e, struct input *input)
{
    const struct relation *r = input->relation;
    struct vector_stream stream = sdb__stream_of_rows(r->rows);

    if (!r->child) TRY(sdb__open_stream(r->rows, &stream));
    input->source = stream.source;
    input->scan = stream.scan;
    input->info = stream.info;
    if (!stream.is_sized) {
        input->unsized_rows = stream.info.rows + 1;
        input->info.rows = 0;
    }
    sdb__vector_count_memory(e);
    return SDB_OK;
}

sdb_status sdb__vector_open_input(struct execution *e, unsigned relation)
{
    struct relation *r = &e->query->relations[relation];
    struct input *input = &e->inputs[relation];
    struct table *table = r->source->table;
    void *scan = NULL;

    *input = (struct input){.relation = r, .source = r->vectors, .estimate = -1};
    if (!r->vectors) return open_subquery(e, input);
    input->request = (struct vector_request){.run = e->run, .table = table,
                                             .txn = table_txn(e->run, table), .needed = r->needed,
                                             .needs_rowids = r->needs_rowids};
    TRY(compute_args(e, r, &input->request));
    TRY(sdb__vector_list_hints(e, relation, &input->request));
    if (table->spec) {
        TRY(sdb__instance_get(e->run->sql, &r->ref, false, &input->opened));
        input->request.instance = &input->opened->instance;
        input->request.txn = instance_txn(input->request.instance, e->run);
        TRY(sdb__instance_begin_read(input->opened, input->request.txn));
    }
    TRY(r->vectors->open(&input->request, &scan, &input->info));
    input->scan = scan;
    r->line->measures.opened++;
    return SDB_OK;
}

void sdb__vector_close_input(struct execution *e, unsigned relation)
{
    struct input *input = &e->inputs[relation];

    if (input->scan && input->relation->vectors) input->source->close(input->scan);
    else if (input->scan && sdb__op_has_vectors(input->relation->rows))
        op_close(input->relation->rows);
    if (input->opened) sdb__instance_put(input->opened);
    input->scan = NULL;
    input->opened = NULL;
}

/* ---- a worker's scan ---------------------------------------------------------------------- */

static struct input *input_of(const struct worker *w)
{
    return &w->execution->inputs[w->pipeline->relation];
}

static sdb_status list_filters(struct worker *w, const struct input *input)
{
    const struct typed_query *q = w->execution->query;
    size_t count = q->condition_count;

    for (const struct key_filter *f = input->key_filters; f; f = f->next) count++;
    w->filters = execution_alloc(w->execution, count, sizeof *w->filters);
    if (!w->filters) return SDB_NOMEM;
    for (int may_fail = 0; may_fail < 2; may_fail++) {
        for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
            if (c->local == (int)w->pipeline->relation && c->node->may_fail == may_fail)
                w->filters[w->filter_count++].node = c->node;
        for (const struct key_filter *f = input->key_filters; f && !may_fail; f = f->next)
            w->filters[w->filter_count++] = (struct scan_filter){.node = f->key.node, .key = f};
    }
    return SDB_OK;
}

sdb_status sdb__vector_begin_scan(struct worker *w)
{
    const struct input *input = input_of(w);
    const unsigned relation = w->pipeline->relation;
    sdb_txn *txn = input->request.txn;
    void *reader = NULL;

    memset(w->scanned.rows, 0, sizeof w->scanned.rows);
    w->filter_count = 0;
    w->scanned_rows = w->passed_rows = 0;
    if (w->pipeline->spilled) return sdb__spilled_begin_scan(w);
    if (input->is_loaded) {
        w->scanned.rows[relation] = execution_alloc(w->execution, VECTOR_ROWS, sizeof(uint32_t));
        return w->scanned.rows[relation] ? SDB_OK : SDB_NOMEM;
    }
    TRY(list_filters(w, input));
    for (unsigned i = 0; w->twin && i < DATABASES_MOST; i++)
        if (w->execution->run->txns[i] == input->request.txn) txn = w->twin->run.txns[i];
    TRY(input->source->open_reader(input->scan, txn, &reader));
    w->reader = reader;
    return SDB_OK;
}

void sdb__vector_end_scan(struct worker *w)
{
    if (w->reader) input_of(w)->source->close_reader(w->reader);
    w->reader = NULL;
    if (w->spilled) sdb__spilled_end_scan(w);
}

/* A row operator runs outside the pool's limit, and may have changed what is left for it. */
static sdb_status after_source(struct worker *w, const struct input *input, sdb_status status)
{
    if (input->source == &sdb__row_source) sdb__vector_count_memory(w->execution);
    return status;
}

sdb_status sdb__vector_seek(struct worker *w, uint64_t morsel)
{
    const struct input *input = input_of(w);

    w->morsel = morsel;
    w->table_row = morsel * TABLE_MORSEL_ROWS;
    if (w->spilled) return sdb__spilled_seek(w);
    if (input->is_loaded) return SDB_OK;
    if (!sdb__vector_morsel_may_match(w->execution, w->pipeline->relation, morsel)) return SDB_END;
    for (struct scan_filter *f = w->filters; f < w->filters + w->filter_count; f++)
        if (f->is_off) *f = (struct scan_filter){.node = f->node, .key = f->key};
    return after_source(w, input, input->source->seek(w->reader, morsel));
}

static sdb_status next_of_table(struct worker *w, const struct vector_table *table)
{
    const uint64_t morsel_end = (w->morsel + 1) * TABLE_MORSEL_ROWS;
    const uint64_t end = morsel_end < table->rows ? morsel_end : table->rows;
    uint32_t *rows = w->scanned.rows[w->pipeline->relation];
    const uint32_t first = (uint32_t)w->table_row;
    unsigned count = VECTOR_ROWS;

    if (w->table_row >= end) return SDB_END;
    if (end - first < count) count = (unsigned)(end - first);
    for (unsigned i = 0; i < VECTOR_ROWS; i++) rows[i] = first + i;
    w->table_row += count;
    w->scanned.selection = (struct selection){sdb__vector_all, count};
    return SDB_OK;
}

/* ---- filters ------------------------------------------------------------------------------ */

sdb_status sdb__vector_narrow(struct worker *w, const struct node *node)
{
    struct selection s = w->batch->selection;

    sdb__arena_reset(&w->eval.texts);
    TRY(sdb__vector_filter_early(w, node, &s, batch_room(w->batch)));
    w->batch->selection = s;
    return SDB_OK;
}

static sdb_status narrow_by_keys(struct worker *w, const struct key_filter *filter)
{
    uint16_t *room = batch_room(w->batch);

    TRY(sdb__vector_batch_keys(w, &filter->key, 1));
    w->work += (uint64_t)w->keys.selection.count * (filter->index->words ? 2 : 6);
    w->batch->selection = (struct selection){
        room, sdb__join_index_find(filter->index, w->keys.keys, w->keys.selection, room, NULL)};
    return SDB_OK;
}

static double cost_per_rejection(const struct scan_filter *f)
{
    return (double)f->work / ((double)(f->tried - f->passed) + 0.5);
}

static void reorder_filters(struct worker *w)
{
    for (unsigned i = 0; i < w->filter_count && !w->filters[i].node->may_fail; i++) {
        struct scan_filter f = w->filters[i];
        unsigned at = i;

        if (f.key && f.tried >= KEY_FILTER_TRIAL_ROWS && f.passed > f.tried / 8 * 7)
            f.is_off = true;
        for (; at && cost_per_rejection(&f) < cost_per_rejection(&w->filters[at - 1]); at--)
            w->filters[at] = w->filters[at - 1];
        w->filters[at] = f;
    }
}

static sdb_status apply_filters(struct worker *w)
{
    const struct selection *s = &w->scanned.selection;

    w->scanned_rows += s->count;
    if (w->batch_number % REORDER_BATCHES == 0 || w->scanned_rows <= 2 * (uint64_t)VECTOR_ROWS)
        reorder_filters(w);
    for (struct scan_filter *f = w->filters; f < w->filters + w->filter_count && s->count; f++) {
        const uint64_t work = w->work;

        if (f->is_off) continue;
        f->tried += s->count;
        TRY(f->key ? narrow_by_keys(w, f->key) : sdb__vector_narrow(w, f->node));
        f->passed += s->count;
        f->work += w->work - work;
    }
    w->passed_rows += s->count;
    return SDB_OK;
}

sdb_status sdb__vector_scan_next(struct worker *w)
{
    const struct input *input = input_of(w);

    TRY(sdb__vector_check(w));
    w->batch = &w->scanned;
    w->batch_number++;
    if (w->spilled) return sdb__spilled_next(w);
    if (input->is_loaded) return next_of_table(w, &input->table);
    TRY(after_source(w, input, input->source->next(w->reader, &w->scanned.selection)));
    return apply_filters(w);
}
