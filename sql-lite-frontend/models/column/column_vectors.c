/* SPDX-License-Identifier: Apache-2.0 */
/* column_vectors.c: column tables as a source of typed pipelines. A morsel is a row group. */
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/batch/vector_source.h"

struct vector_scan {
    struct column_view view;
    const sdb_allocator *allocator;
    const bool *needed;
};

static void close_scan(void *context)
{
    struct vector_scan *scan = context;

    sdb__column_view_close(&scan->view);
    sdb__mem_free(scan->allocator, scan);
}

static sdb_status open_scan(const struct vector_request *request, void **out_scan,
                            struct vector_scan_info *out_info)
{
    const struct instance *instance = request->instance;
    struct vector_scan *scan = sdb__mem_zalloc(instance->allocator, 1, sizeof *scan);
    sdb_status status;

    if (!scan) return SDB_NOMEM;
    scan->allocator = instance->allocator;
    scan->needed = request->needed;
    status = sdb__column_instance_view(instance, request->txn, 1, INT64_MAX, &scan->view);
    if (status == SDB_OK) status = sdb__column_view_widen(&scan->view, request->txn);
    if (status != SDB_OK) {
        close_scan(scan);
        return status;
    }
    *out_info = (struct vector_scan_info){scan->view.group_count + 1, scan->view.rows, true};
    *out_scan = scan;
    return SDB_OK;
}

static bool get_bounds(void *context, uint64_t morsel, int column, struct vector_bounds *out)
{
    const struct column_view *view = &((const struct vector_scan *)context)->view;

    if (morsel == view->group_count && !view->has_tail) {
        *out = (struct vector_bounds){0};
        return true;
    }
    if (morsel == view->group_count || view->groups[morsel].has_unknown_deltas) return false;
    *out = view->groups[morsel].segments[column].bounds;
    return true;
}

static sdb_status open_reader(void *context, sdb_txn *txn, void **out_reader)
{
    const struct vector_scan *scan = context;
    struct column_reader *reader;
    const sdb_status status = sdb__column_reader_open(&scan->view, txn, scan->needed, &reader);

    if (status == SDB_OK) *out_reader = reader;
    return status;
}

static void close_reader(void *reader) { sdb__column_reader_close(reader); }

static sdb_status seek_morsel(void *reader, uint64_t morsel)
{
    return sdb__column_reader_seek(reader, (size_t)morsel, false);
}

static sdb_status next_batch(void *reader, struct selection *out)
{
    return sdb__column_reader_next(reader, out);
}

static sdb_status read_column(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    return sdb__column_reader_read(reader, column, s, buffer, out);
}

const struct vector_source sdb__column_vectors = {
    .open = open_scan,
    .close = close_scan,
    .bounds = get_bounds,
    .open_reader = open_reader,
    .close_reader = close_reader,
    .seek = seek_morsel,
    .next = next_batch,
    .read = read_column,
};
