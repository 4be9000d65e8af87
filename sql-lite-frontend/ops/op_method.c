/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_method.c: the operator that reads a virtual table, or a row table through an index method.
 *
 * The method writes its columns straight into the batch. For an index, the operator then fetches
 * the table's own columns by rowid.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/op_method.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"

struct method_op {
    struct op op;
    const char *name; /* as the statement calls the table */
    struct method_plan plan;
    struct code **filters;
    unsigned filter_count;
    struct value **columns;      /* by the method's column numbers */
    struct value *rowid_column;  /* NULL: it is not needed */
    /* The stored columns that are fetched for an index, in ascending order. */
    uint16_t *stored;
    struct value **stored_columns, **stored_at, *missing;
    unsigned stored_count;
    struct op *successor;     /* see op_method.h; may be NULL */
    uint64_t max_rejected;
    /* One run. */
    struct opened *opened;
    void *cursor;
    struct method_scan scan;
    struct eval operands;
    struct value *operand_values;
    struct rowset *lists; /* by term */
    uint64_t returned;
    uint64_t rejected;
    struct buffer passed; /* the rowids returned before the switch; sorted after it */
    bool is_over, has_switched;
    int64_t rowids[ROWS];
};

static void method_close(struct op *op)
{
    struct method_op *m = (struct method_op *)op;
    struct opened *opened = m->opened;
    void *cursor = m->cursor;

    m->is_over = true;
    sdb__buffer_done(op->eval.run->allocator, &m->passed);
    if (!opened) return;
    m->opened = NULL;
    m->cursor = NULL;
    if (cursor) opened->instance.method->close_cursor(cursor);
    for (unsigned t = 0; t < m->plan.path.term_count; t++)
        if (m->plan.lists[t]) sdb__rowset_done(&m->lists[t], op->eval.run);
    sdb__arena_done(&m->operands.texts);
    m->operands.texts = (struct arena){.allocator = op->eval.run->allocator};
    sdb__instance_put(opened);
}

/* Reads the values of an IN that the method takes as a whole. */
static sdb_status read_list(struct op *values, struct rowset *list)
{
    struct run *run = values->eval.run;
    sdb_status status;

    sdb__rowset_done(list, run);
    TRY(op_open(values));
    while ((status = op_drain(values)) == SDB_OK)
        for (unsigned row = 0; row < values->count; row++)
            TRY(sdb__rowset_add(list, run, values->bindings, row));
    return status == SDB_END ? SDB_OK : status;
}

/* The values are copied, because a parameter may be bound again while the scan runs. */
static sdb_status compute_operands(struct method_op *m)
{
    const struct method_path *path = &m->plan.path;
    unsigned at = 0;

    sdb__arena_reset(&m->operands.texts);
    for (unsigned t = 0; t < path->term_count + path->sorted; t++) {
        struct method_term *term = &path->terms[t];

        if (term->wants_list) {
            TRY(read_list(m->plan.lists[t], &m->lists[t]));
            term->list = &m->lists[t];
            continue;
        }
        for (unsigned k = 0; (term->used || t >= path->term_count) && k < term->arg_count; k++) {
            struct value *own = &m->operand_values[at];
            const struct value *value;

            TRY(sdb__code_value(m->plan.operands[at], &m->operands, &value));
            *own = *value;
            TRY(sdb__value_keep(&m->operands.texts, own));
            if (m->plan.affinities[at] != AFFINITY_NONE)
                TRY(sdb__value_apply(&m->operands.texts, (enum affinity)m->plan.affinities[at],
                                     own));
            term->args[k] = own;
            if (!k)
                term->parameter = own->type == value->type &&
                                  run_is_parameter(m->op.eval.run, value) ? value : NULL;
            at++;
        }
    }
    return SDB_OK;
}

static sdb_status method_open(struct op *op)
{
    struct method_op *m = (struct method_op *)op;
    struct run *run = op->eval.run;
    struct instance *instance;

    m->is_over = true;
    m->has_switched = false;
    m->returned = m->rejected = m->passed.size = 0;
    if (!m->opened) TRY(sdb__instance_get(run->sql, &m->plan.ref, false, &m->opened));
    instance = &m->opened->instance;
    TRY(compute_operands(m));
    m->scan = (struct method_scan){.run = run, .txn = instance_txn(instance, run),
                                   .path = &m->plan.path, .needed = m->plan.path.needed,
                                   .limit = m->filter_count ? 0 : op->most,
                                   .expected = op->most ? op->most : m->plan.expected};
    if (m->plan.page_rows) {
        const struct value *limit;

        TRY(sdb__code_value(m->plan.page_rows, &m->operands, &limit));
        if (sdb__value_integer(limit) > 0) m->scan.expected = (uint64_t)sdb__value_integer(limit);
    }
    TRY(sdb__instance_begin_read(m->opened, m->scan.txn));
    TRY(instance->method->start(instance, &m->scan, &m->cursor));
    m->is_over = false;
    return SDB_OK;
}

/* SDB_NOTFOUND: the row is gone. */
static sdb_status fetch_row(struct method_op *m, unsigned row)
{
    const struct table *table = m->plan.ref.table;
    const struct record_columns columns = {m->stored, m->stored_count, m->missing, m->stored_at};
    uint8_t key[ROW_NUMBER_SIZE];
    struct chunked_row stored = {.txn = m->scan.txn, .table = table, .key = {key, sizeof key}};
    sdb_slice record;

    put_row_number(key, m->rowids[row]);
    TRY(sdb_get(m->scan.txn, table->keyspace, (sdb_slice){key, sizeof key}, &record));
    for (unsigned i = 0; i < m->stored_count; i++) m->stored_at[i] = &m->stored_columns[i][row];
    if (sdb__record_get(record.data, record.size, m->stored, m->stored_count, m->missing,
                        m->stored_at))
        for (unsigned i = 0; i < m->stored_count; i++)
            TRY(sdb__value_keep(&m->op.eval.texts, m->stored_at[i]));
    else
        TRY(sdb__row_load(&stored, record, &columns, &m->op.eval.texts));
    return SDB_OK;
}

/* Lists in `rows` those that exist. The transaction may have deleted some since the scan began. */
static sdb_status fetch_rows(struct method_op *m, uint16_t *rows, unsigned *count)
{
    unsigned found = 0;

    for (unsigned row = 0; row < *count; row++) {
        const sdb_status status = fetch_row(m, row);

        if (status == SDB_OK) rows[found++] = (uint16_t)row;
        if (status == SDB_OK || (status == SDB_NOTFOUND && m->opened->instance.txn)) continue;
        if (status != SDB_NOTFOUND) return status;
        return FAIL(SDB_CORRUPT, "index %s lists row %lld, which %s does not have; drop the index "
                    "and create it again", m->opened->instance.name, (long long)m->rowids[row],
                    m->plan.ref.table->name);
    }
    *count = found;
    return SDB_OK;
}

static int compare_rowids(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

static sdb_status next_of_successor(struct method_op *m, struct method_batch *batch)
{
    const struct binding *column = m->successor->bindings;
    const size_t passed = m->passed.size / sizeof(int64_t);

    if (!m->has_switched) {
        if (passed) qsort(m->passed.data, passed, sizeof(int64_t), compare_rowids);
        m->has_switched = true;
        TRY(op_open(m->successor));
    }
    while (!batch->count) {
        TRY(op_next(m->successor, batch->want));
        for (unsigned row = 0; row < m->successor->count; row++) {
            const int64_t rowid = column->values[row & column->mask].i;

            if (!passed || !bsearch(&rowid, m->passed.data, passed, sizeof rowid, compare_rowids))
                batch->rowids[batch->count++] = rowid;
        }
    }
    return SDB_OK;
}

static sdb_status next_candidates(struct method_op *m, struct method_batch *batch)
{
    if (m->successor && m->rejected >= m->max_rejected) return next_of_successor(m, batch);
    if (m->successor && m->max_rejected - m->rejected < batch->want)
        batch->want = (unsigned)(m->max_rejected - m->rejected);
    return m->opened->instance.method->next(m->cursor, batch);
}

/* Notes which of the batch's candidates have passed the filters. */
static sdb_status note_passed(struct method_op *m, const uint16_t *rows, unsigned count)
{
    m->rejected += m->op.count - count;
    for (unsigned i = 0; i < count; i++)
        TRY(sdb__buffer_append(m->op.eval.run->allocator, &m->passed, &m->rowids[rows[i]],
                               sizeof(int64_t)));
    return SDB_OK;
}

static sdb_status read_batch(struct method_op *m, unsigned want)
{
    struct op *op = &m->op;
    struct method_batch batch = {.want = want, .rowids = m->rowids, .columns = m->columns,
                                 .needs_rowids = m->rowid_column || m->stored_count,
                                 .texts = &op->eval.texts};
    uint16_t rows[ROWS];
    sdb_status status;

    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    status = next_candidates(m, &batch);
    m->is_over = status != SDB_OK || !batch.count;
    if (m->is_over) return status < SDB_OK ? status : SDB_END;
    op->count = batch.count;
    op->eval.run->rows_tried += batch.count;
    for (unsigned row = 0; m->rowid_column && row < batch.count; row++)
        m->rowid_column[row] = value_int(m->rowids[row]);
    memcpy(rows, sdb__all_rows, batch.count * sizeof *rows);
    if (m->stored_count) TRY(fetch_rows(m, rows, &batch.count));
    if (m->plan.threshold && batch.count) {
        const uint16_t *last = &rows[batch.count - 1];

        TRY(code_run(m->plan.threshold, &op->eval, last, 1));
        m->is_over = sdb__value_truth(code_at(m->plan.threshold, *last)) == 0;
    }
    TRY(codes_filter(m->filters, m->filter_count, &op->eval, rows, &batch.count));
    if (m->successor && !m->has_switched) TRY(note_passed(m, rows, batch.count));
    sdb__op_pack(op, rows, batch.count);
    m->returned += op->count;
    return SDB_OK;
}

static sdb_status method_next(struct op *op, unsigned want)
{
    struct method_op *m = (struct method_op *)op;

    if (m->scan.limit > m->returned && m->scan.limit - m->returned < want)
        want = (unsigned)(m->scan.limit - m->returned);
    while (!m->is_over) {
        TRY(read_batch(m, want));
        if (op->count) return SDB_OK;
        want = want < ROWS / 4 ? want * 4 : ROWS;
        TRY(run_check(op->eval.run));
    }
    op->count = 0;
    return SDB_END;
}

static void method_describe(const struct op *op, struct sql_text *to)
{
    const struct method_op *m = (const struct method_op *)op;
    const struct index *index = m->plan.ref.index;
    const char *description = m->plan.path.description;

    sdb__text_add(to, index ? "SEARCH " : "SCAN ");
    sdb__text_add(to, m->name);
    sdb__text_add(to, index ? " USING " : " VIRTUAL TABLE");
    for (const char *at = index ? index->spec->name : ""; *at; at++)
        sdb__text_add_bytes(to, &(char){(char)ascii_to_upper(*at)}, 1);
    sdb__text_add(to, " INDEX");
    if (index) {
        sdb__text_add(to, " ");
        sdb__text_add(to, index->name);
    }
    if (!description || !*description) return;
    sdb__text_add(to, index ? " (" : " ");
    sdb__text_add(to, description);
    if (index) sdb__text_add(to, ")");
}

/* Decides who fills each column of the batch. Columns of other indexes stay NULL. */
static void place_columns(struct method_op *m, const struct source *source)
{
    const struct table *table = source->table;
    const struct index *index = m->plan.ref.index;

    for (unsigned i = 0; i < m->op.width; i++) {
        struct binding *b = &m->op.bindings[i];
        const int number = sdb__method_column_number(source, index, (unsigned)b->column);

        if (number == ROWID) {
            m->rowid_column = b->values;
        } else if (index && b->column < (int)table->column_count) {
            m->stored[m->stored_count] = (uint16_t)b->column;
            m->stored_columns[m->stored_count++] = b->values;
        } else if (number >= 0) {
            m->columns[number] = b->values;
        }
    }
    for (unsigned i = 0; i < table->column_count; i++) m->missing[i] = table->columns[i].missing;
}

struct op *sdb__op_method(struct planner *planner, const struct source *source,
                          const struct method_plan *plan, struct code **filters, unsigned count)
{
    static const struct op_kind kind = {.name = "method scan", method_open, method_next,
                                        method_close, method_describe};
    const unsigned terms = plan->path.term_count + plan->path.order_count;
    const unsigned width = source->binding_count;
    struct method_op *m = sdb__op_new(planner, &kind, sizeof *m, 0, false);
    struct method_term *own_terms = sdb__plan_alloc(planner, terms + 1, sizeof *own_terms);

    if (!m || !own_terms) return NULL;
    m->name = source->alias ? source->alias : source->table->name;
    m->plan = *plan;
    m->plan.path.terms = memcpy(own_terms, plan->path.terms, terms * sizeof *own_terms);
    m->plan.path.orders = own_terms + plan->path.term_count;
    m->filters = filters;
    m->filter_count = count;
    m->op.bindings = source->bindings;
    m->op.width = width;
    m->operands = m->op.eval;
    m->operand_values = sdb__plan_alloc(planner, terms * METHOD_TERM_ARGS_MAX + 1,
                                        sizeof(struct value));
    m->columns = sdb__plan_alloc(planner, plan->column_count + 1, sizeof(struct value *));
    m->stored = sdb__plan_alloc(planner, width + 1, sizeof *m->stored);
    m->stored_columns = sdb__plan_alloc(planner, width + 1, sizeof(struct value *));
    m->stored_at = sdb__plan_alloc(planner, width + 1, sizeof(struct value *));
    m->missing = sdb__plan_alloc(planner, source->table->column_count, sizeof *m->missing);
    m->lists = sdb__plan_alloc(planner, plan->path.term_count + 1, sizeof *m->lists);
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned t = 0; t < plan->path.term_count; t++)
        if (plan->lists[t]) sdb__rowset_init(&m->lists[t], planner->run, 1);
    place_columns(m, source);
    return &m->op;
}

void sdb__method_continue_with(struct op *scan, struct op *rowids, uint64_t max_rejected)
{
    struct method_op *m = (struct method_op *)scan;

    assert(scan->kind->open == method_open && m->plan.ref.index);
    m->successor = rowids;
    m->max_rejected = max_rejected;
}
