/* SPDX-License-Identifier: Apache-2.0 */
/* current_values.c: computes generated columns for a scan (current_values.h). */
#include "sql-lite-frontend/legacy/resolve/current_values.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/legacy/resolve/stale_results.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/rowkey.h"

static struct writer *current_plan(struct planner *planner, const struct source *source)
{
    struct sdb_sql *sql = planner->run->sql;
    const struct database_uses uses = sql->locking.planned;
    struct resolver r = {.p = planner->p, .schema = planner->schema};
    struct source *alone;
    struct table *bare;
    struct select *over;
    struct writer *w;

    if (!source_recomputes(planner, source) || !schema_complete(planner->p, planner->schema))
        return NULL;
    alone = sdb__plan_alloc(planner, 1, sizeof *alone);
    bare = sdb__plan_alloc(planner, 1, sizeof *bare);
    if (!alone || !bare) return NULL;
    *alone = (struct source){.schema = source->table->schema, .name = source->table->name};
    over = sdb__resolve_table(&r, alone, NULL);
    if (r.p->status != SDB_OK) return NULL;
    *bare = *source->table;
    bare->indexes = NULL;
    bare->checks = NULL;
    bare->spec = NULL;
    alone->table = bare;
    w = sdb__writer_new(planner, &r, over, CONFLICT_DEFAULT, NULL);
    sql->locking.planned = uses; /* it does not write */
    return w;
}

static sdb_status read_stored_row(struct writer *w, sdb_slice key, sdb_slice record,
                                  const struct value *missing)
{
    struct chunked_row row = {.txn = writer_txn(w), .table = w->table, .key = key};
    const unsigned count = w->table->column_count;
    uint16_t *wanted = sdb__arena_alloc(&w->eval.texts, count * sizeof *wanted);
    struct value **to =
        (struct value **)sdb__arena_alloc(&w->eval.texts, count * sizeof(struct value *));

    if (!wanted || !to) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        wanted[i] = (uint16_t)i;
        to[i] = &w->row[i];
    }
    return sdb__row_load(&row, record, &(struct record_columns){wanted, count, missing, to},
                         &w->eval.texts);
}

/* A row that an expression now refuses cannot be migrated either, and keeps its values. */
static sdb_status regenerate_row(struct writer *w)
{
    const size_t size = w->table->column_count * sizeof *w->row;
    struct run *run = w->eval.run;
    const int64_t now_ms = run->now_ms;
    sdb_status status;
    bool has_changed;

    memcpy(w->seen, w->row, size);
    status = sdb__writer_regenerate(w, &has_changed);
    run->now_ms = now_ms;
    if (status != SDB_INVALID) return status;
    memcpy(w->row, w->seen, size);
    return SDB_OK;
}

static sdb_status current_of_record(struct writer *w, sdb_slice key, sdb_slice record,
                                    const struct value *missing)
{
    sdb__arena_reset(&w->eval.texts);
    if (!w->table->without_rowid) {
        if (key.size != ROW_NUMBER_SIZE) return sdb__row_fail_corrupt(w->table);
        *w->number_at = value_int(get_row_number(key.data));
    }
    TRY(read_stored_row(w, key, record, missing));
    return regenerate_row(w);
}

static sdb_status current_of_batch(struct writer *w, const struct op *op, unsigned row)
{
    sdb__arena_reset(&w->eval.texts);
    for (const struct binding *b = op->bindings; b < op->bindings + op->width; b++)
        *(b->column < (int)w->table->column_count ? &w->row[b->column] : w->number_at) =
            b->values[row];
    return regenerate_row(w);
}

static sdb_status current_put(const struct writer *w, struct op *op, unsigned row)
{
    for (const struct binding *b = op->bindings; b < op->bindings + op->width; b++) {
        if (b->column >= (int)w->table->column_count || !w->table->columns[b->column].generated)
            continue;
        b->values[row] = w->row[b->column];
        TRY(sdb__value_keep(&op->eval.texts, &b->values[row]));
    }
    return SDB_OK;
}

const struct current_values sdb__current_values = {
    .plan = current_plan,
    .of_record = current_of_record,
    .of_batch = current_of_batch,
    .put = current_put,
    .done = sdb__writer_done,
};
