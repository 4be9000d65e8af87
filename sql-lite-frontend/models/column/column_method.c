/* SPDX-License-Identifier: Apache-2.0 */
/* column_method.c: opens, alters and writes column tables. */
#include "sql-lite-frontend/models/column/column_method.h"

#include "engine/base/ascii.h"
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"

static struct column_instance *self_of(const struct instance *instance) { return instance->self; }

static struct column_writer *writer_of(const struct instance *instance)
{
    return self_of(instance)->writer;
}

static void column_close(struct instance *instance)
{
    sdb__column_writer_free(writer_of(instance));
    sdb__column_view_close(&self_of(instance)->recent);
    sdb__mem_free(instance->allocator, instance->self);
}

/* The declared type says which text is worth storing as integers. */
static uint8_t coded_kind_for(const struct column *column)
{
    const char *declared = column->type ? column->type : "";

    if (column->strict.type == STRICT_DECIMAL) return SEGMENT_DECIMAL;
    return ascii_ncasecmp(declared, "TIMESTAMP", 9) == 0 ||
                   ascii_ncasecmp(declared, "DATETIME", 8) == 0
               ? SEGMENT_MICROS : 0;
}

static sdb_status create_table(const struct instance *instance, struct model *model)
{
    uint8_t *kinds = sdb__mem_alloc(instance->allocator, instance->column_count);
    sdb_status status;

    if (!kinds) return SDB_NOMEM;
    for (unsigned i = 0; i < instance->column_count; i++)
        kinds[i] = coded_kind_for(&instance->definition->columns[i]);
    status = sdb__column_create(model, instance->txn, kinds, instance->column_count);
    sdb__mem_free(instance->allocator, kinds);
    return status;
}

static sdb_status column_open(struct instance *instance, bool is_new)
{
    struct column_instance *self;
    struct model *model;
    sdb_status status;

    if (instance->arg_count) return FAIL(SDB_INVALID, "ENGINE = COLUMN takes no arguments");
    TRY(sdb__column_open(instance->keyspaces[0], &model));
    if (is_new) TRY(create_table(instance, model));
    instance->self = self = sdb__mem_zalloc(instance->allocator, 1, sizeof *self);
    if (!self) return SDB_NOMEM;
    self->model = model;
    status = sdb__column_writer_new(model, instance->column_count, &self->writer);
    if (status != SDB_OK) column_close(instance);
    return status;
}

sdb_status sdb__column_instance_view(const struct instance *instance, sdb_txn *txn, int64_t first,
                                     int64_t last, struct column_view *view)
{
    TRY(sdb__column_view_open(view, self_of(instance)->model, txn, first, last));
    if (view->layout.count == instance->column_count) return SDB_OK;
    return FAIL(SDB_INVALID, "table %s stores %u columns, not %u: it was altered while a query "
                "read it, or it is corrupt", instance->name, view->layout.count,
                instance->column_count);
}

/* ---- single rows -------------------------------------------------------------------------- */

static sdb_status read_row(struct column_reader *reader, unsigned columns, struct arena *arena,
                           struct vector_buffer *buffer, struct value *out_row)
{
    struct selection s = {NULL, 0};
    struct vector vector;

    TRY(sdb__column_reader_seek(reader, 0, false));
    while (!s.count) TRY(sdb__column_reader_next(reader, &s));
    s.count = 1;
    for (unsigned i = 0; i < columns; i++) {
        TRY(sdb__column_reader_read(reader, (int)i, s, buffer, &vector));
        TRY(sdb__vector_to_values(&vector, s, arena, &out_row[i]));
        TRY(sdb__value_keep(arena, &out_row[i]));
    }
    return SDB_OK;
}

static sdb_status column_fetch(struct instance *instance, struct run *run, int64_t rowid,
                               struct arena *arena, struct value *out_row)
{
    sdb_txn *txn = instance_txn(instance, run);
    struct column_reader *reader = NULL;
    HEAP_LOCAL(struct vector_buffer, buffer, 1, run->allocator);
    struct column_view view;
    sdb_status status;

    if (!buffer) return SDB_NOMEM;
    status = sdb__column_instance_view(instance, txn, rowid, rowid, &view);
    if (status == SDB_OK) status = sdb__column_reader_open(&view, txn, NULL, &reader);
    if (status == SDB_OK) status = read_row(reader, view.layout.count, arena, buffer, out_row);
    sdb__column_reader_close(reader);
    sdb__column_view_close(&view);
    return status == SDB_END ? SDB_NOTFOUND : status;
}

static sdb_status column_write(struct instance *instance, struct method_change *change)
{
    if (change->kind != CHANGE_INSERT)
        return sdb__column_replace(writer_of(instance), instance->txn, change->old_rowid.i,
                                   change->values);
    change->rowid = value_int(0);
    return sdb__column_insert(writer_of(instance), instance->txn, change->values, &change->rowid.i);
}

static sdb_status column_append(struct instance *instance, const struct vector *columns,
                                unsigned count, int64_t *out_last_rowid)
{
    return sdb__column_append(writer_of(instance), instance->txn, columns, count, out_last_rowid);
}

/* ---- the whole table ---------------------------------------------------------------------- */

static sdb_status count_rows(const struct column_view *view, struct column_reader *reader,
                             const struct run *run, uint64_t *out_count)
{
    for (size_t morsel = 0; morsel <= view->group_count; morsel++) {
        struct selection s;
        sdb_status status = sdb__column_reader_seek(reader, morsel, false);

        while (status == SDB_OK && (status = sdb__column_reader_next(reader, &s)) == SDB_OK) {
            *out_count += s.count;
            status = run_check(run);
        }
        if (status != SDB_END) return status;
    }
    return SDB_OK;
}

static sdb_status column_truncate(struct instance *instance, struct run *run, uint64_t *out_count)
{
    struct column_reader *reader = NULL;
    struct column_view view;
    sdb_status status = sdb__column_instance_view(instance, instance->txn, 1, INT64_MAX, &view);

    *out_count = 0;
    if (status == SDB_OK) status = sdb__column_reader_open(&view, instance->txn, NULL, &reader);
    if (status == SDB_OK) status = count_rows(&view, reader, run, out_count);
    sdb__column_reader_close(reader);
    sdb__column_view_close(&view);
    return status == SDB_OK ? sdb__column_truncate(self_of(instance)->model, instance->txn)
                            : status;
}

static sdb_status column_add(struct instance *instance, const struct column *column)
{
    return sdb__column_add(self_of(instance)->model, instance->txn, &column->missing,
                           coded_kind_for(column));
}

static sdb_status column_drop(struct instance *instance, unsigned column)
{
    return sdb__column_drop(self_of(instance)->model, instance->txn, column);
}

static sdb_status poll_run(void *run) { return run_check(run); }

static sdb_status column_check(struct instance *instance, struct run *run, struct method_rows *rows)
{
    sdb_txn *txn = instance_txn(instance, run);
    struct column_view view;
    const sdb_status status = sdb__column_instance_view(instance, txn, 1, 0, &view);

    (void)rows;
    sdb__column_view_close(&view);
    return status == SDB_OK ? sdb__column_check(self_of(instance)->model, txn, poll_run, run)
                            : status;
}

/* ---- the write buffer --------------------------------------------------------------------- */

static sdb_status column_flush(struct instance *instance)
{
    return sdb__column_flush(writer_of(instance), instance->txn);
}

static void column_mark(struct instance *instance) { sdb__column_mark(writer_of(instance)); }

static void column_rollback_to_mark(struct instance *instance)
{
    sdb__column_rollback_to_mark(writer_of(instance));
}

static void column_release(struct instance *instance) { sdb__column_release(writer_of(instance)); }

static void column_discard(struct instance *instance) { sdb__column_discard(writer_of(instance)); }

const struct method sdb__column_method = {
    .name = "column",
    .is_engine = true,
    .vectors = &sdb__column_vectors,
    .open = column_open,
    .close = column_close,
    .estimate = sdb__column_estimate,
    .statistics = sdb__column_statistics,
    .plan = sdb__column_plan,
    .start = sdb__column_start,
    .next = sdb__column_next,
    .close_cursor = sdb__column_close_cursor,
    .write = column_write,
    .append = column_append,
    .fetch = column_fetch,
    .truncate = column_truncate,
    .add_column = column_add,
    .drop_column = column_drop,
    .check = column_check,
    .flush = column_flush,
    .mark = column_mark,
    .rollback_to_mark = column_rollback_to_mark,
    .release = column_release,
    .discard = column_discard,
};
