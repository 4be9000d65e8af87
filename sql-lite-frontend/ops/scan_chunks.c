/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan_chunks.c: loads the chunked values (schema/chunks.h) of a scan's batch, as late as possible.
 *
 * A batch is first decoded with references. The values that a filter reads are loaded before the
 * filters run, and the others only for the rows that pass. A value of which the statement needs
 * only the type or size (row_outline.h, dml/old_values.c) becomes a stand-in, and so does one
 * whose guard is not true (value_guards.h). No reference is left when the scan returns the batch,
 * so the connection may then change or delete its rows.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/scan.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/schema/chunks.h"

static bool is_sized(const struct scan_op *s, unsigned wanted)
{
    return (s->sized & outline_bit(s->wanted[wanted])) != 0;
}

static bool needs_chunks(const struct scan_op *s, unsigned wanted, const struct value *reference)
{
    const int column = s->wanted[wanted];

    if (is_sized(s, wanted)) return reference->type == VALUE_TEXT;
    return !s->facts[column].is_unread && !(outline_bit(column) & ~s->valued);
}

sdb_status sdb__scan_take_references(struct scan_op *s, sdb_slice key, sdb_slice record)
{
    const struct record_columns columns = {s->wanted, s->wanted_count, s->missing, s->at};
    struct arena *texts = &s->op.eval.texts;
    struct value kept = value_blob(key.data, key.size);

    if (!sdb__record_get_stored(record, &columns)) return sdb__row_fail_corrupt(s->table);
    if (!s->chunked_keys) {
        s->chunked_keys = sdb__arena_alloc(texts, ROWS * sizeof *s->chunked_keys);
        if (!s->chunked_keys) return SDB_NOMEM;
    }
    TRY(sdb__value_keep(texts, &kept));
    s->chunked_keys[s->op.count] = (sdb_slice){kept.data, kept.size};
    for (unsigned i = 0; i < s->wanted_count; i++)
        if (value_is_reference(s->at[i]) && needs_chunks(s, i, s->at[i]))
            s->copied += s->at[i]->size;
    return SDB_OK;
}

sdb_status sdb__scan_encode_sizes(struct scan_op *s)
{
    for (unsigned i = 0; i < s->wanted_count; i++) {
        struct value *values = s->op.bindings[s->places[i]].values;
        uint32_t *sizes;

        if (!is_sized(s, i)) continue;
        sizes = sdb__arena_alloc(&s->op.eval.texts, s->op.count * sizeof *sizes);
        if (!sizes) return SDB_NOMEM;
        for (unsigned row = 0; row < s->op.count; row++) {
            if (values[row].type != VALUE_BLOB) continue;
            sizes[row] = values[row].size;
            values[row] = value_blob(&sizes[row], sizeof *sizes);
        }
    }
    return SDB_OK;
}

static bool code_reads_values(const struct code *code, const struct value *values)
{
    for (const struct cell *cell = code->queries ? sdb__subquery_cells(code)->first : NULL; cell;
         cell = cell->next)
        if (cell->from->values == values) return true;
    for (unsigned i = 0; i < code->arg_count; i++)
        if (code_reads_values(code->args[i], values)) return true;
    return code->out == values;
}

/* Whether a column of the batch need not be loaded before the filters have run. */
static bool can_wait(const struct scan_op *s, unsigned place)
{
    for (unsigned i = 0; i < s->sieve_count; i++)
        if (s->sieves[i].column == place) return false;
    for (unsigned i = 0; i < s->filter_count; i++)
        if (code_reads_values(s->filters[i], s->op.bindings[place].values)) return false;
    return s->filter_count || s->sieve_count || s->is_skipping;
}

static sdb_status load_value(struct scan_op *s, unsigned row, struct value *v)
{
    struct chunked_row stored = {table_txn(s->op.eval.run, s->table), s->table,
                                 s->chunked_keys[row], s->chunks, NULL};
    const sdb_status status = sdb__chunks_load(&stored, &s->op.eval.texts, v);

    s->chunks = stored.chunks;
    return status;
}

void sdb__scan_plan_guards(struct planner *planner, struct scan_op *s,
                           const struct value_guard *guards)
{
    const struct scope scope = {s->op.bindings, s->op.width, NULL};

    s->guards = sdb__plan_alloc(planner, s->wanted_count, sizeof(struct code *));
    for (; s->guards && guards; guards = guards->next)
        for (unsigned i = 0; i < s->wanted_count; i++)
            if (s->wanted[i] == guards->column &&
                sdb__compile(planner, guards->condition, &scope, &s->guards[i]) != SDB_OK)
                return;
}

/* Whether a column's guard would read another value of the row that has not been loaded. */
static bool guard_lacks_value(const struct scan_op *s, unsigned wanted, unsigned row)
{
    for (unsigned i = 0; i < s->wanted_count; i++) {
        const struct value *values = s->op.bindings[s->places[i]].values;

        if (i != wanted && value_is_reference(&values[row]) &&
            code_reads_values(s->guards[wanted], values))
            return true;
    }
    return false;
}

/* If a guard fails, the values stay, and the query raises the error if it reaches that row. */
static void apply_guard(struct scan_op *s, unsigned wanted)
{
    struct value *values = s->op.bindings[s->places[wanted]].values, references[ROWS];
    uint16_t rows[ROWS], needed[ROWS];
    unsigned count = 0, needed_count;
    sdb_status status;

    for (unsigned row = 0; row < s->op.count; row++) {
        if (!value_is_reference(&values[row]) || guard_lacks_value(s, wanted, row)) continue;
        references[row] = values[row];
        values[row] = chunk_stand_in(&values[row]);
        rows[count] = needed[count] = (uint16_t)row;
        count++;
    }
    needed_count = count;
    ASIDE(status = codes_filter(&s->guards[wanted], 1, &s->op.eval, needed, &needed_count));
    if (status == SDB_OK) count = needed_count;
    for (const uint16_t *row = status == SDB_OK ? needed : rows; count; count--, row++)
        values[*row] = references[*row];
}

sdb_status sdb__scan_load_for_filters(struct scan_op *s)
{
    for (unsigned i = 0; s->guards && i < s->wanted_count; i++)
        if (s->guards[i]) apply_guard(s, i);
    for (unsigned i = 0; i < s->wanted_count; i++) {
        struct value *values = s->op.bindings[s->places[i]].values;
        const bool waits = can_wait(s, s->places[i]);

        for (unsigned row = 0; row < s->op.count; row++) {
            if (!value_is_reference(&values[row])) continue;
            if (!needs_chunks(s, i, &values[row])) values[row] = chunk_stand_in(&values[row]);
            else if (!waits) TRY(load_value(s, row, &values[row]));
        }
    }
    return SDB_OK;
}

/*
 * A function in a filter may have written the row, so its reference is read again. As in SQLite,
 * a column that is read after the row was deleted is NULL.
 */
static sdb_status load_after_filters(struct scan_op *s, unsigned wanted, unsigned row,
                                     struct value *v)
{
    const struct record_columns column = {&s->wanted[wanted], 1, s->missing, &v};
    sdb_slice record;
    const sdb_status status = sdb_get(table_txn(s->op.eval.run, s->table), s->table->keyspace,
                                      s->chunked_keys[row], &record);

    *v = value_null();
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (!sdb__record_get_stored(record, &column)) return sdb__row_fail_corrupt(s->table);
    return value_is_reference(v) ? load_value(s, row, v) : sdb__value_keep(&s->op.eval.texts, v);
}

sdb_status sdb__scan_load_passed(struct scan_op *s, const uint16_t *rows, unsigned count)
{
    for (unsigned i = 0; i < s->wanted_count; i++) {
        struct value *values = s->op.bindings[s->places[i]].values;

        for (unsigned k = 0; k < count; k++)
            if (value_is_reference(&values[rows[k]]))
                TRY(load_after_filters(s, i, rows[k], &values[rows[k]]));
    }
    return SDB_OK;
}
