/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bulk_insert.c: one INSERT statement whose rows come from typed vectors (bulk_insert.h).
 *
 * An ordinary INSERT of one row of NULLs is prepared, for its transaction handling, authorization
 * and plan. When it runs, change.c calls back here for the real rows.
 *
 * A batch goes to a table engine whole if its vectors need no row-by-row work. Any other batch,
 * including one that breaks a constraint, is inserted row by row.
 */
#include "sql-lite-frontend/dml/bulk_insert.h"

#include <math.h>

#include "engine/base/status.h"
#include "engine/batch/vector_table.h"
#include "sql-lite-frontend/batch/vector_plan.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/stored_value.h"

struct bulk_run {
    const struct bulk_insert *insert;
    sdb_stmt *stmt;
    unsigned tries;
    struct arena arrays, texts;
    struct binding *bindings; /* by target: the batch as tagged values */
    struct vector *vectors;   /* by column of the table */
};

/* ---- whole vectors ------------------------------------------------------------------------ */

static bool can_append(const struct changer *c)
{
    const struct writer *w = c->writer;
    const struct table *table = w->table;
    unsigned named = 0;

    if (!table_has_engine(table) || !sdb__engine_find(table->spec->name)->append || c->triggers ||
        table->checks || w->references || w->generated_count || w->eval.run->sql->hooks.row ||
        w->eval.run->sql->hooks.before_row || w->eval.run->quota || w->type_checks ||
        c->target_count != table->column_count)
        return false;
    for (int column = 0; column < (int)table->column_count; column++) {
        unsigned i = 0;

        while (i < c->target_count && c->targets[i] != column) i++;
        named += i < c->target_count;
    }
    return named == table->column_count;
}

static bool has_negative_zero(const struct vector *v, unsigned count)
{
    bool found = false;

    for (unsigned i = 0; i < count; i++)
        found |= !(v->nulls && v->nulls[i]) && v->reals[i] == 0 && signbit(v->reals[i]);
    return found;
}

/* A whole number from 2^53 on is a real in the vector, and may become an integer in the column. */
static bool has_huge_number(const struct vector *v, unsigned count)
{
    bool found = false;

    for (unsigned i = 0; i < count; i++)
        found |= !(v->nulls && v->nulls[i]) && fabs(v->reals[i]) >= VECTOR_EXACT_LIMIT;
    return found;
}

static bool is_in_range(const struct vector *v, unsigned count, const struct integer_range *range)
{
    bool is_outside = false;

    for (unsigned i = 0; range && i < count; i++)
        is_outside |= !(v->nulls && v->nulls[i]) &&
                      (v->ints[i] < range->min || v->ints[i] > range->max);
    return !is_outside;
}

/* Whether the values of a vector are already as the column stores them. */
static bool conforms(const struct vector *v, unsigned count, const struct column *column)
{
    const enum strict_type strict =
        column->strict.type == STRICT_JSON && column->policy != POLICY_ROUND ? STRICT_TEXT
                                                                             : column->strict.type;

    if ((v->nulls && column->not_null) || column->is_spatial) return false;
    switch (v->type) {
    case VECTOR_INT:
        return column->affinity != AFFINITY_TEXT && column->affinity != AFFINITY_REAL &&
               (strict <= STRICT_INTEGER || strict == STRICT_ANY) &&
               is_in_range(v, count, column->range);
    case VECTOR_REAL: return column->affinity == AFFINITY_REAL && !has_negative_zero(v, count);
    case VECTOR_NUMERIC:
        return column->affinity == AFFINITY_NUMERIC && !strict && !v->is_int &&
               !has_huge_number(v, count);
    case VECTOR_DATE: return !strict || strict == STRICT_TEXT || strict == STRICT_DATE;
    case VECTOR_TIMESTAMP:
        return !strict || strict == STRICT_TEXT ||
               (strict == STRICT_TIMESTAMP && v->scale < TIMESTAMP_ZONED) ||
               (strict == STRICT_TIMESTAMPTZ && v->scale == TIMESTAMP_ZONED);
    case VECTOR_TEXT:
        return strict ? strict == STRICT_TEXT : column->affinity <= AFFINITY_TEXT;
    default: return false;
    }
}

/*
 * Applies a numeric affinity to the commonest text in a file: an unsigned integer, a decimal of up
 * to 15 digits, or a date. False: it is something else.
 */
static bool apply_to_plain_text(struct value *v, bool wants_real)
{
    int64_t digits = 0, scale = 0;

    if (v->type != VALUE_TEXT || v->size - 1 >= 15) return false;
    for (const uint8_t *at = v->data; at < v->data + v->size; at++) {
        const unsigned digit = *at - (unsigned)'0';

        if (digit <= 9) {
            digits = digits * 10 + digit;
            scale *= 10;
        } else if (*at == '.' && !scale && at > v->data) {
            scale = 1;
        } else {
            return *at == '-' && at > v->data; /* it stays text */
        }
    }
    *v = value_real(scale ? (double)digits / (double)scale : (double)digits);
    if (!wants_real && vector_is_whole(v->r)) *v = value_int((int64_t)v->r);
    return true;
}

/* Converts a vector as INSERT would, into `values`. SDB_END: a value breaks a constraint. */
static sdb_status convert(struct bulk_run *bulk, const struct column *column, unsigned count,
                          struct value *values, struct vector *v)
{
    TRY(sdb__vector_to_values(v, (struct selection){sdb__vector_all, count}, &bulk->texts, values));
    for (unsigned i = 0; i < count; i++) {
        const bool is_applied = column->affinity >= AFFINITY_NUMERIC &&
                                apply_to_plain_text(&values[i], column->affinity == AFFINITY_REAL);

        if (!is_applied || column->strict.type)
            TRY(column_convert(column, &bulk->texts, &values[i]));
        if (column->not_null && values[i].type == VALUE_NULL) return SDB_END;
    }
    *v = (struct vector){.type = VECTOR_MIXED, .values = values};
    return SDB_OK;
}

/* SDB_END: the batch has to be inserted row by row. */
static sdb_status append_batch(struct bulk_run *bulk, const struct changer *c,
                               const struct vector *columns, unsigned count)
{
    struct writer *w = c->writer;
    struct run *run = w->eval.run;
    struct opened *o;
    sdb_status status;

    for (unsigned i = 0; i < c->target_count; i++) {
        const struct column *column = &w->table->columns[c->targets[i]];
        struct vector *v = &bulk->vectors[c->targets[i]];

        *v = columns[i];
        if (!conforms(v, count, column))
            TRY(convert(bulk, column, count, bulk->bindings[i].values, v));
    }
    TRY(sdb__instance_get(run->sql, w->method_refs, false, &o));
    status = sdb__instance_begin_write(o, writer_txn(w));
    if (status == SDB_OK)
        status = o->instance.method->append(&o->instance, bulk->vectors, count, &run->last_rowid);
    sdb__instance_put(o);
    if (status == SDB_OK) run->changes += count;
    return status;
}

/* ---- the statement ------------------------------------------------------------------------ */

static sdb_status insert_batch(struct bulk_run *bulk, struct changer *c,
                               const struct vector *columns, unsigned count)
{
    for (unsigned i = 0; i < c->target_count; i++)
        TRY(sdb__vector_to_values(&columns[i], (struct selection){sdb__vector_all, count},
                                  &bulk->texts, bulk->bindings[i].values));
    for (unsigned row = 0; row < count; row++) TRY(sdb__change_insert(c, bulk->bindings, row));
    return SDB_OK;
}

static sdb_status allocate_batch(struct bulk_run *bulk, unsigned width)
{
    bulk->bindings = sdb__arena_alloc(&bulk->arrays, width * sizeof *bulk->bindings);
    bulk->vectors = sdb__arena_alloc(&bulk->arrays, width * sizeof *bulk->vectors);
    if (!bulk->bindings || !bulk->vectors) return SDB_NOMEM;
    for (unsigned i = 0; i < width; i++) {
        struct value *values = sdb__arena_alloc(&bulk->arrays, VECTOR_ROWS * sizeof *values);

        if (!values) return SDB_NOMEM;
        bulk->bindings[i] = (struct binding){.values = values, .mask = UINT32_MAX};
    }
    return SDB_OK;
}

bool sdb__bulk_is_for(const struct bulk_run *bulk, const struct changer *changer)
{
    return bulk->stmt->changer == changer;
}

unsigned sdb__bulk_engine_mode(const struct sdb_sql *sql)
{
    return sql->bulk ? sql->bulk->insert->engine_mode : 0;
}

sdb_status sdb__bulk_run(struct bulk_run *bulk, struct changer *changer)
{
    const struct bulk_insert *insert = bulk->insert;
    const bool appends = can_append(changer);
    const struct vector *columns;
    sdb_status status;
    unsigned count;

    /* SDB_CONFLICT would have the statement tried yet again. */
    if (insert->rewind) insert->rewind(insert->context);
    else if (bulk->tries++) return SDB_BUSY;
    TRY(allocate_batch(bulk, insert->column_count));
    while ((status = insert->next(insert->context, &columns, &count)) == SDB_OK) {
        TRY(run_check(changer->writer->eval.run));
        sdb__arena_reset(&bulk->texts);
        status = appends ? append_batch(bulk, changer, columns, count) : SDB_END;
        TRY(status == SDB_END ? insert_batch(bulk, changer, columns, count) : status);
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status append_selected(struct bulk_run *bulk, struct changer *c)
{
    const unsigned width = c->target_count;
    struct vector_buffer *buffers = sdb__arena_alloc(&bulk->arrays, width * sizeof *buffers);
    struct vector *dense = sdb__arena_alloc(&bulk->arrays, width * sizeof *dense);
    const struct vector *columns;
    uint32_t rows[VECTOR_ROWS];
    struct selection s;
    sdb_status status;

    if (!buffers || !dense) return SDB_NOMEM;
    TRY(allocate_batch(bulk, width));
    while ((status = sdb__op_next_vectors(c->rows, &columns, &s)) == SDB_OK) {
        TRY(run_check(c->writer->eval.run));
        sdb__arena_reset(&bulk->texts);
        for (unsigned i = 0; i < s.count; i++) rows[i] = s.rows[i];
        for (unsigned i = 0; i < width; i++)
            sdb__vector_gather(&columns[i], rows, (struct selection){sdb__vector_all, s.count},
                               &buffers[i], &dense[i]);
        status = append_batch(bulk, c, dense, s.count);
        TRY(status == SDB_END ? insert_batch(bulk, c, dense, s.count) : status);
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__bulk_drain(struct changer *changer)
{
    const sdb_allocator *a = changer->writer->eval.run->allocator;
    struct bulk_run bulk;
    sdb_status status;

    if (!sdb__op_gives_vectors(changer->rows) || changer->is_view || changer->returning ||
        changer->upsert_count || changer->writer->conflict != CONFLICT_DEFAULT ||
        !can_append(changer))
        return SDB_NOTFOUND;
    bulk = (struct bulk_run){.arrays.allocator = a, .texts.allocator = a};
    status = append_selected(&bulk, changer);
    sdb__arena_done(&bulk.arrays);
    sdb__arena_done(&bulk.texts);
    return status;
}

static sdb_status prepare_insert(sdb_sql *sql, const struct bulk_insert *insert, sdb_stmt **out)
{
    struct sql_text t = {.allocator = sql->allocator};
    sdb_status status;

    sdb__text_add(&t, "INSERT INTO ");
    if (insert->schema)
        sdb__text_place(&t, insert->schema, insert->table);
    else
        sdb__text_name(&t, insert->table);
    for (unsigned i = 0; insert->columns && i < insert->column_count; i++) {
        sdb__text_add(&t, i ? ", " : "(");
        sdb__text_name(&t, insert->columns[i]);
    }
    sdb__text_add(&t, insert->columns ? ") VALUES (" : " VALUES (");
    for (unsigned i = 0; i < insert->column_count; i++) sdb__text_add(&t, i ? ", NULL" : "NULL");
    sdb__text_add(&t, ")");
    status = t.status != SDB_OK ? t.status
                                : sdb__session_calls.prepare(sql, (const char *)t.buffer.data,
                                                             t.buffer.size, out, NULL);
    sdb__buffer_done(sql->allocator, &t.buffer);
    return status;
}

sdb_status sdb__bulk_insert(sdb_sql *sql, const struct bulk_insert *insert, uint64_t *out_rows)
{
    struct bulk_run bulk = {.insert = insert, .arrays.allocator = sql->allocator,
                            .texts.allocator = sql->allocator};
    struct bulk_run *outer = sql->bulk;
    sdb_status status;

    TRY(prepare_insert(sql, insert, &bulk.stmt));
    sql->bulk = &bulk;
    status = nested_next(bulk.stmt);
    sql->bulk = outer;
    *out_rows = (uint64_t)sql->changes;
    nested_free(bulk.stmt);
    sdb__arena_done(&bulk.arrays);
    sdb__arena_done(&bulk.texts);
    if (bulk.tries > 1)
        return FAIL(SDB_CONFLICT, "another transaction changed %s meanwhile; insert the rows again",
                    insert->table);
    return status < SDB_OK ? status : SDB_OK;
}
