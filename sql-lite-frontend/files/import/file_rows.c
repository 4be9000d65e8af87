/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_rows.c: read_csv(), read_json(), read_geojson() and read_xlsx().
 *
 * Preparing a statement reads the whole file to infer its types, because a row that was returned
 * cannot be taken back when a later one widens its column. The instance keeps that reader, without
 * its buffers, and each scan reads the file again through a clone.
 */
#include "sql-lite-frontend/files/import/file_rows.h"

#include <sdb/encryption.h>

#include "engine/formats/tabular/file_list.h"
#include "engine/formats/tabular/memory_copy.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/exec/spill_policy.h"
#include "sql-lite-frontend/files/import/file_source.h"
#include "sql-lite-frontend/files/import/file_stamp.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "sql-lite-frontend/plan/cost.h"

/* The callback of sdb_import_on_notice. */
struct notice_listener {
    void (*notice)(void *context, sdb_import_notice kind, const char *text);
    void *context;
};

struct file_scan {
    const struct file_table *table;
    struct file_cursor cursor;
    struct file_watch watch;
    const sdb_allocator *allocator;
    sdb_reader *reader;
};

/* ---- shared with sdb_import_table --------------------------------------------------------- */

sdb_status sdb__file_cursor_next(struct file_cursor *cursor, struct method_batch *out)
{
    const struct row_batch *batch;

    if (!cursor->batch || cursor->at == cursor->batch->count) {
        cursor->batch = NULL;
        cursor->at = 0;
        TRY(sdb__read_ahead_next(cursor->ahead, &batch));
        cursor->batch = batch;
    }
    batch = cursor->batch;
    out->count = batch->count - cursor->at < out->want ? batch->count - cursor->at : out->want;
    for (unsigned i = 0; i < cursor->width; i++)
        if (out->columns[i])
            memcpy(out->columns[i], batch->values + (size_t)i * batch->capacity + cursor->at,
                   out->count * sizeof *batch->values);
    memcpy(out->rowids, batch->lines + cursor->at, out->count * sizeof *out->rowids);
    cursor->at += out->count;
    return SDB_OK;
}

sdb_status sdb__file_rows_plan(struct instance *instance, struct method_path *path)
{
    (void)instance;
    path->verdict = PATH_FOUND;
    path->rows = path->table_rows;
    path->cost = FILE_OPEN_COST + FILE_ROW_COST * path->rows;
    return SDB_OK;
}

/* ---- opening ------------------------------------------------------------------------------ */

static void forget_listener(void *listener)
{
    (void)listener;
}

static const struct method_state_type listener_type = {.size = sizeof(struct notice_listener),
                                                       .done = forget_listener};

static void notify_connection(void *sql, sdb_import_notice kind, const char *text)
{
    const struct notice_listener *listener = sdb__method_state(sql, &listener_type);

    if (listener && listener->notice)
        listener->notice(listener->context, kind, text);
    else if (kind == SDB_NOTICE_WARNING)
        sdb_sql_warn(sql, text);
}

static void forward_notice(void *context, sdb_import_notice kind, const char *text)
{
    const struct file_table *table = context;

    notify_connection(table->instance->sql, kind, text);
}

static int check_preparation(void *context, uint64_t done, uint64_t total)
{
    struct file_table *table = context;

    (void)done;
    (void)total;
    table->stop = run_check(&table->preparation);
    return table->stop != SDB_OK;
}

bool sdb__file_is_for_encrypted(const sdb_sql *sql)
{
    return sdb_is_encrypted(sql->databases[DATABASE_MAIN].db) || sdb__spill_would_expose(sql);
}

static sdb_status take_options(struct file_table *table, sdb_import_options *options)
{
    const struct instance *instance = table->instance;
    const uint32_t value_max = instance->sql->limits[SDB_LIMIT_VALUE_BYTES];
    const char *name, *value;

    *options = (sdb_import_options){.size = sizeof *options,
                                    .flags = SDB_IMPORT_SQL_MESSAGES | SDB_IMPORT_TIME_TYPES,
                                    .allocator = instance->allocator, .context = table,
                                    .notice = forward_notice, .progress = check_preparation};
    if (sdb__file_is_for_encrypted(instance->sql)) options->temp_folder = MEMORY_COPY_FOLDER;
    if (strncmp(instance->method->name, "read_json", strlen("read_json")) == 0)
        options->format = SDB_IMPORT_JSON;
    if (strcmp(instance->method->name, "read_geojson") == 0) options->format = SDB_IMPORT_GEOJSON;
    for (unsigned i = 0; sdb__file_option(instance, i, &name, &value); i++)
        TRY(sdb_import_set(options, name, value));
    if (!options->max_row_bytes) options->max_row_bytes = SDB_IMPORT_ROW_BYTES_DEFAULT;
    if (value_max && options->max_row_bytes > value_max) options->max_row_bytes = value_max;
    return SDB_OK;
}

static sdb_status find_nested_types(struct file_table *table)
{
    const sdb_reader *reader = table->reader;

    table->arena.allocator = table->instance->allocator;
    table->nested =
        sdb__arena_alloc(&table->arena, (reader->shown_count + 1) * sizeof *table->nested);
    if (!table->nested) return SDB_NOMEM;
    for (unsigned i = 0; i < reader->shown_count; i++) {
        const struct reader_column *column = &reader->columns[reader->shown[i]];

        table->nested[i] = strict_of(STRICT_NONE);
        if (column->nested_type && column->format.type == SDB_READER_JSON)
            TRY(sdb__nested_type_parse(&table->arena, column->nested_type, &table->nested[i]));
        if (table->nested[i].type && column->is_varied)
            table->nested[i] = json_with_shape(table->nested[i]);
    }
    return SDB_OK;
}

static void add_declared_type(struct sql_text *text, const struct file_table *table,
                              unsigned number)
{
    const struct reader_column *column = &table->reader->columns[table->reader->shown[number]];

    sdb__note_write(text, table->nested[number]);
    if (table->nested[number].type)
        sdb__text_add(text, sdb__strict_base_name(table->nested[number]));
    else if (column->format.is_empty && reader_options(table->reader)->flags & SDB_IMPORT_NESTED)
        sdb__text_add(text, UNDECIDED_NOTE " ANY");
    else
        sdb__text_add(text, reader_column_type_name(column));
}

static sdb_status declare(const struct file_table *table)
{
    struct instance *instance = table->instance;
    const sdb_reader *reader = table->reader;
    const unsigned count = sdb_reader_columns(reader);
    const uint32_t limit = instance->sql->limits[SDB_LIMIT_COLUMNS];
    struct sql_text text = {.allocator = instance->allocator};
    sdb_status status;

    if (!count)
        return IMPORT_FAIL(reader_options(reader), SDB_INVALID, "the file is empty, so it has no "
                           "columns");
    if (count > limit)
        return IMPORT_FAIL(reader_options(reader), SDB_LIMIT, "too many columns: %u; the limit is "
                           "%u", count, (unsigned)limit);
    for (unsigned i = 0; i < count; i++) {
        sdb__text_add(&text, i ? ", " : "CREATE TABLE x(");
        sdb__text_name(&text, sdb_reader_name(reader, i));
        sdb__text_add(&text, " ");
        add_declared_type(&text, table, i);
        if (reader->files && sdb__file_list_is_padded(reader->files, sdb_reader_name(reader, i)))
            sdb__text_add(&text, " COLLATE DECIMAL");
    }
    sdb__text_add_bytes(&text, ") STRICT", sizeof ") STRICT");
    status = text.status;
    if (status == SDB_OK) status = sdb__file_declare(instance, (const char *)text.buffer.data);
    sdb__buffer_done(instance->allocator, &text.buffer);
    return status;
}

static void close_table(struct instance *instance)
{
    struct file_table *table = instance->self;

    sdb_reader_close(table->reader);
    sdb__arena_done(&table->arena);
    sdb__mem_free(instance->allocator, table);
}

static sdb_status infer_types(struct file_table *table)
{
    enum { MORSEL_ROW_BYTES = 256 }; /* a chunk has 1 MiB by default */
    const sdb_sql *sql = table->instance->sql;
    const uint64_t rows = sql->options.morsel_rows;
    const uint64_t chunk_bytes = (rows < UINT32_MAX ? rows : UINT32_MAX) * MORSEL_ROW_BYTES;
    sdb_workers *workers = NULL;
    sdb_status status = SDB_END;

    if (sdb__chunks_are_possible(table->reader, chunk_bytes))
        status = session_scanners(sql, &workers);
    return status < SDB_OK ? status : sdb__chunks_infer(table->reader, chunk_bytes, workers);
}

static sdb_status infer(struct file_table *table, const char *path)
{
    sdb_import_options options;
    sdb_status status;

    sdb__file_begin_preparation(table->instance->sql, &table->preparation);
    TRY(take_options(table, &options));
    TRY(sdb__file_stamp_plan(table->instance->sql, path));
    status = sdb__reader_begin(path, &options, (struct target){0}, &table->reader);
    if (status == SDB_OK && table->reader->phase != PHASE_TEXT) status = infer_types(table);
    TRY(status == SDB_CANCELLED && table->stop == SDB_TIMEOUT ? run_check(&table->preparation)
                                                              : status);
    sdb__reader_park(table->reader);
    TRY(find_nested_types(table));
    return declare(table);
}

sdb_status sdb__file_rows_open(struct instance *instance, bool is_new)
{
    struct file_table *table;
    const char *path;
    sdb_status status;

    (void)is_new;
    TRY(sdb__file_path(instance, &path));
    table = sdb__mem_zalloc(instance->allocator, 1, sizeof *table);
    if (!table) return SDB_NOMEM;
    table->instance = instance;
    instance->self = table;
    status = infer(table, path);
    if (status != SDB_OK) close_table(instance);
    return status;
}

static uint64_t estimate(struct instance *instance)
{
    return ((const struct file_table *)instance->self)->reader->total_rows;
}

/* ---- scans -------------------------------------------------------------------------------- */

int sdb__file_watch_poll(void *watch, uint64_t done, uint64_t total)
{
    struct file_watch *w = watch;

    (void)done;
    (void)total;
    w->stop = run_check(w->run);
    return w->stop != SDB_OK;
}

sdb_status sdb__file_watch_status(struct file_watch *watch, sdb_status status)
{
    if (status == SDB_CANCELLED && watch->stop == SDB_TIMEOUT) return run_check(watch->run);
    if (status != SDB_INVALID && status != SDB_CONSTRAINT) return status;
    watch->has_failed = true;
    return SDB_INVALID;
}

void sdb__file_watch_done(struct file_watch *watch)
{
    /* a new plan will fit a changed file */
    if (watch->has_failed) session_expire_plans(watch->run->sql);
    watch->has_failed = false;
}

sdb_status sdb__file_nest(const struct file_table *table, unsigned column, struct arena *arena,
                          struct value *v)
{
    const sdb_status status =
        sdb__nested_cast(arena, strict_of(STRICT_JSON), table->nested[column], false, v);

    return status == SDB_INVALID ? sdb__status_add(status, "%s", table->instance->args[0]) : status;
}

static void end_scan(struct file_scan *scan)
{
    sdb__read_ahead_close(scan->cursor.ahead);
    sdb_reader_close(scan->reader);
    scan->cursor = (struct file_cursor){0};
    scan->reader = NULL;
    sdb__file_watch_done(&scan->watch);
}

static sdb_status start(struct instance *instance, const struct method_scan *request, void **cursor)
{
    const struct file_table *table = instance->self;
    struct file_scan *scan = *cursor;

    if (!scan) scan = *cursor = sdb__mem_zalloc(instance->allocator, 1, sizeof *scan);
    if (!scan) return SDB_NOMEM;
    end_scan(scan);
    *scan = (struct file_scan){table, .watch.run = request->run, .allocator = instance->allocator,
                               .cursor.width = instance->column_count};
    TRY(sdb__file_watch_status(&scan->watch, sdb__reader_clone(table->reader, sdb__file_watch_poll,
                                                               &scan->watch, &scan->reader)));
    return sdb__read_ahead_open(scan->reader, request->needed, false, &scan->cursor.ahead);
}

static sdb_status next(void *cursor, struct method_batch *batch)
{
    struct file_scan *scan = cursor;
    sdb_status status = sdb__file_cursor_next(&scan->cursor, batch);

    for (unsigned i = 0; status == SDB_OK && i < scan->cursor.width; i++) {
        if (!batch->columns[i] || !strict_is_nested(scan->table->nested[i])) continue;
        for (unsigned row = 0; status == SDB_OK && row < batch->count; row++)
            status = sdb__file_nest(scan->table, i, batch->texts, &batch->columns[i][row]);
    }
    return sdb__file_watch_status(&scan->watch, status);
}

static void close_cursor(void *cursor)
{
    struct file_scan *scan = cursor;

    end_scan(scan);
    sdb__mem_free(scan->allocator, scan);
}

#define FILE_METHOD(function)                                                                      \
    {.name = (function), .is_eponymous_only = true, .open = sdb__file_rows_open,                   \
     .close = close_table, .estimate = estimate, .plan = sdb__file_rows_plan, .start = start,      \
     .next = next, .close_cursor = close_cursor, .resolve_call = sdb__file_resolve,                \
     .vectors = &sdb__file_vectors}

const struct method sdb__method_read_csv = FILE_METHOD("read_csv");
const struct method sdb__method_read_csv_auto = FILE_METHOD("read_csv_auto");
const struct method sdb__method_read_json_auto = FILE_METHOD("read_json_auto");
const struct method sdb__method_read_json = FILE_METHOD("read_json");
const struct method sdb__method_read_geojson = FILE_METHOD("read_geojson");
const struct method sdb__method_read_xlsx = FILE_METHOD("read_xlsx");

/* ---- notices ------------------------------------------------------------------------------ */

static int poll_connection(void *sql, uint64_t done, uint64_t total)
{
    (void)done, (void)total;
    return atomic_load(&((sdb_sql *)sql)->watch.interrupted);
}

void sdb__file_route_notices(sdb_sql *sql, sdb_import_options *options)
{
    options->notice = notify_connection;
    options->progress = poll_connection;
    options->context = sql;
}

sdb_status sdb_import_on_notice(sdb_sql *sql,
                                void (*notice)(void *context, sdb_import_notice kind,
                                               const char *text),
                                void *context)
{
    struct notice_listener *listener = sdb__method_state(sql, &listener_type);

    if (!listener) listener = sdb__method_state_add(sql, &listener_type);
    if (!listener) return SDB_NOMEM;
    *listener = (struct notice_listener){notice, context};
    return SDB_OK;
}
