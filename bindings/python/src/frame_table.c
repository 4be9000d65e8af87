/* SPDX-License-Identifier: Apache-2.0 */
/*
 * frame_table.c: an access method that scans Arrow batches in place.
 *
 * Each frame is an eponymous method of its own. Typed pipelines read its morsels in parallel, and
 * other statements read the same vectors through a cursor. A frame does not change once it is
 * registered, and a scan calls no Python code.
 */
#include "bindings/python/src/frame_table.h"

#include <assert.h>

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/batch/vector_source.h"
#include "sql-lite-frontend/files/parquet/file_nested_type.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/sql_text.h"

enum { FRAME_MORSEL_ROWS = 64 * VECTOR_ROWS };

struct frame_morsel {
    size_t batch;
    int64_t first, end; /* rows of the batch */
    int64_t base;       /* rows in the earlier batches */
};

struct data_frame {
    struct method method; /* first, so that an instance finds the rest */
    struct arena arena;
    struct ArrowSchema schema;
    struct arrow_field root;
    const char *declaration;
    struct ArrowArray *batches;
    struct frame_morsel *morsels;
    size_t batch_count, batch_capacity, morsel_count, morsel_capacity;
    int64_t rows;
    /* Values of the connection's `settings`, which each statement records when it is planned. */
    unsigned added_at, hidden_at; /* the second is 0 while the frame is visible */
};

struct frame_reader {
    const struct data_frame *frame;
    struct parquet_env env;
    struct arrow_reading reading;
    struct frame_morsel left; /* of the morsel, from the current vector on */
    unsigned count;           /* rows in the current vector */
    /* For a cursor. */
    size_t next_morsel;
    struct vector_buffer buffer;
};

static const struct data_frame *frame_of(const struct instance *instance)
{
    return (const struct data_frame *)instance->method;
}

/* A statement finds its tables by name as each scan starts, perhaps after it has returned rows. */
static sdb_status check_visible(const struct instance *instance)
{
    const struct data_frame *frame = frame_of(instance);

    for (const sdb_stmt *stmt = instance->sql->stmts; stmt; stmt = stmt->next) {
        if (!stmt->steps) continue;
        if (frame->hidden_at && stmt->settings >= frame->hidden_at)
            return FAIL(SDB_INVALID, "no such table: %s", instance->name);
        if (stmt->settings < frame->added_at)
            return FAIL(SDB_INVALID, "the data frame %s was replaced while a query was reading it",
                        instance->name);
    }
    return SDB_OK;
}

/* ---- typed vectors ------------------------------------------------------------------------- */

static sdb_status open_scan(const struct vector_request *request, void **out_scan,
                            struct vector_scan_info *out_info)
{
    const struct data_frame *frame = frame_of(request->instance);

    TRY(check_visible(request->instance));
    *out_scan = request->instance;
    *out_info = (struct vector_scan_info){frame->morsel_count, (uint64_t)frame->rows, true};
    return SDB_OK;
}

static void close_scan(void *scan)
{
    (void)scan;
}

static sdb_status open_reader(void *scan, sdb_txn *txn, void **out_reader)
{
    const struct instance *instance = scan;
    struct frame_reader *r = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *r);

    (void)txn;
    if (!r) return SDB_NOMEM;
    r->frame = frame_of(instance);
    sdb__parquet_env_init(&r->env, instance->allocator, instance->sql->options.memory_bytes);
    r->env.value_max = instance->sql->limits[SDB_LIMIT_VALUE_BYTES];
    json_writer_init(&r->reading.json, &r->env);
    r->reading.texts.allocator = &r->env.allocator;
    *out_reader = r;
    return SDB_OK;
}

static void close_reader(void *reader)
{
    struct frame_reader *r = reader;

    writer_done(&r->reading.json.out);
    sdb__arena_done(&r->reading.json.scratch);
    sdb__arena_done(&r->reading.texts);
    sdb__mem_free(&sdb__mem_default, r);
}

static sdb_status seek_morsel(void *reader, uint64_t morsel)
{
    struct frame_reader *r = reader;

    assert(morsel < r->frame->morsel_count);
    r->left = r->frame->morsels[morsel];
    r->count = 0;
    return SDB_OK;
}

static sdb_status advance(struct frame_reader *r, unsigned max, struct selection *out)
{
    r->left.first += r->count;
    r->count = r->left.end - r->left.first < max ? (unsigned)(r->left.end - r->left.first) : max;
    sdb__arena_reset(&r->reading.texts);
    *out = (struct selection){sdb__vector_all, r->count};
    return r->count ? SDB_OK : SDB_END;
}

static sdb_status next_vector(void *reader, struct selection *out)
{
    return advance(reader, VECTOR_ROWS, out);
}

static void number_rows(const struct frame_reader *r, int64_t *rowids)
{
    for (unsigned i = 0; i < r->count; i++) rowids[i] = r->left.base + r->left.first + i + 1;
}

static sdb_status read_column(void *reader, int column, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    struct frame_reader *r = reader;
    const struct ArrowArray *batch = &r->frame->batches[r->left.batch];
    const struct arrow_field *field;
    sdb_status status;

    (void)s;
    if (column == ROWID) {
        number_rows(r, buffer->ints);
        *out = (struct vector){.type = VECTOR_INT, .ints = buffer->ints};
        return SDB_OK;
    }
    field = &r->frame->root.children[column];
    status = sdb__arrow_field_read(&r->reading, field, batch->children[column],
                                   batch->offset + r->left.first, r->count, buffer, out);
    if (status == SDB_OK) return status;
    status = sdb__parquet_env_explain(&r->env, status);
    return sdb__status_add(status, "column \"%.60s\"", field->name);
}

static const struct vector_source frame_vectors = {
    .open = open_scan, .close = close_scan, .open_reader = open_reader,
    .close_reader = close_reader, .seek = seek_morsel, .next = next_vector, .read = read_column};

/* ---- the table and its cursor -------------------------------------------------------------- */

static sdb_status open_table(struct instance *instance, bool is_new)
{
    (void)is_new;
    instance->is_direct_only = true;
    return sdb__method_declare(instance, frame_of(instance)->declaration);
}

static void close_table(struct instance *instance)
{
    (void)instance;
}

static uint64_t estimate_rows(struct instance *instance)
{
    return (uint64_t)frame_of(instance)->rows;
}

static sdb_status plan_scan(struct instance *instance, struct method_path *path)
{
    path->verdict = PATH_FOUND;
    path->rows = path->cost = (double)estimate_rows(instance) + 1;
    return SDB_OK;
}

static sdb_status start_cursor(struct instance *instance, const struct method_scan *scan,
                               void **cursor)
{
    struct frame_reader *r;

    if (!*cursor) {
        TRY(check_visible(instance));
        TRY(open_reader(instance, scan->txn, cursor));
    }
    r = *cursor;
    r->left = (struct frame_morsel){0};
    r->next_morsel = r->count = 0;
    return SDB_OK;
}

static sdb_status next_rows(void *cursor, struct method_batch *batch)
{
    struct frame_reader *r = cursor;
    struct selection rows;
    struct vector vector;

    assert(batch->want <= VECTOR_ROWS);
    while (advance(r, batch->want, &rows) == SDB_END) {
        if (r->next_morsel == r->frame->morsel_count) return SDB_END;
        TRY(seek_morsel(r, r->next_morsel++));
    }
    for (unsigned i = 0; i < r->frame->root.child_count; i++) {
        if (!batch->columns[i]) continue;
        TRY(read_column(r, (int)i, rows, &r->buffer, &vector));
        TRY(sdb__vector_to_values(&vector, rows, batch->texts, batch->columns[i]));
    }
    if (batch->needs_rowids) number_rows(r, batch->rowids);
    batch->count = rows.count;
    return SDB_OK;
}

/* ---- registration -------------------------------------------------------------------------- */

static void release_frame(const struct method *method)
{
    struct data_frame *frame = (struct data_frame *)method;

    for (size_t i = 0; i < frame->batch_count; i++) frame->batches[i].release(&frame->batches[i]);
    if (frame->schema.release) frame->schema.release(&frame->schema);
    sdb__mem_free(&sdb__mem_default, frame->batches);
    sdb__mem_free(&sdb__mem_default, frame->morsels);
    sdb__arena_done(&frame->arena);
    sdb__mem_free(&sdb__mem_default, frame);
}

static sdb_status fail_stream(struct ArrowArrayStream *stream)
{
    const char *message = stream->get_last_error(stream);

    return FAIL(SDB_INVALID, "the Arrow stream failed: %s", message ? message : "no message");
}

static sdb_status read_schema(struct data_frame *frame, struct ArrowArrayStream *stream,
                              bool has_nested_types)
{
    struct sql_text text = {.allocator = &sdb__mem_default};
    struct ArrowSchema schema = {0};

    if (stream->get_schema(stream, &schema)) return fail_stream(stream);
    frame->schema = schema;
    TRY(sdb__arrow_field_parse(&frame->arena, &frame->schema, 0, &frame->root));
    TRY(sdb__arrow_field_read_hints(&frame->arena, &frame->schema, &frame->root));
    sdb__arrow_field_use_intervals(&frame->root);
    if (frame->root.layout != LAYOUT_STRUCT || !frame->root.child_count)
        return FAIL(SDB_INVALID, "a data frame must be a table with at least one column");
    for (unsigned i = 0; i < frame->root.child_count; i++) {
        struct arrow_field *field = &frame->root.children[i];

        sdb__text_add(&text, i ? ", " : "CREATE TABLE x(");
        sdb__arrow_declare(&text, &frame->arena, field, "ANY",
                           has_nested_types ? &field->nested : NULL);
    }
    sdb__text_add(&text, ") STRICT");
    return sdb__text_keep(&text, &frame->arena, &frame->declaration);
}

/* SDB_END after the last batch. */
static sdb_status add_batch(struct data_frame *frame, struct ArrowArrayStream *stream)
{
    struct ArrowArray batch = {0};

    TRY(sdb__mem_reserve(&sdb__mem_default, (void *)&frame->batches, &frame->batch_capacity,
                         frame->batch_count + 1, sizeof batch));
    if (stream->get_next(stream, &batch)) return fail_stream(stream);
    if (!batch.release) return SDB_END;
    frame->batches[frame->batch_count++] = batch;
    TRY(sdb__arrow_field_check(&frame->root, &batch, 0));
    if (batch.null_count > 0) return FAIL(SDB_INVALID, "an Arrow batch has rows that are null");
    for (int64_t first = 0; first < batch.length; first += FRAME_MORSEL_ROWS) {
        const int64_t end = first + FRAME_MORSEL_ROWS;

        TRY(sdb__mem_reserve(&sdb__mem_default, (void *)&frame->morsels, &frame->morsel_capacity,
                             frame->morsel_count + 1, sizeof *frame->morsels));
        frame->morsels[frame->morsel_count++] = (struct frame_morsel){
            frame->batch_count - 1, first, end < batch.length ? end : batch.length, frame->rows};
    }
    frame->rows += batch.length;
    return SDB_OK;
}

sdb_status frame_table_register(sdb_sql *sql, const char *name, struct ArrowArrayStream *stream)
{
    const struct method *old = sdb__method_find(sql, name, false);
    struct data_frame *frame;
    sdb_status status;

    if (old && old->vectors != &frame_vectors)
        return FAIL(SDB_INVALID, "cannot register %s: a table function or module has that name",
                    name);
    frame = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *frame);
    if (!frame) return SDB_NOMEM;
    frame->arena.allocator = &sdb__mem_default;
    frame->method = (struct method){
        .name = sdb__string_keep(&frame->arena, name, strlen(name)), .is_eponymous = true,
        .is_eponymous_only = true, .vectors = &frame_vectors, .open = open_table,
        .close = close_table, .estimate = estimate_rows, .plan = plan_scan, .start = start_cursor,
        .next = next_rows, .close_cursor = close_reader};
    status = frame->method.name ? read_schema(frame, stream, sql->is_standard) : SDB_NOMEM;
    while (status == SDB_OK) status = add_batch(frame, stream);
    if (status != SDB_END) {
        release_frame(&frame->method);
        return status;
    }
    TRY(sdb__method_register(sql, &frame->method, release_frame));
    frame->added_at = sql->settings;
    return SDB_OK;
}

sdb_status frame_table_hide(sdb_sql *sql, const char *name)
{
    const struct method *method = sdb__method_find(sql, name, false);

    if (!method || method->vectors != &frame_vectors)
        return FAIL(SDB_INVALID, "no such data frame: %s", name);
    session_expire_plans(sql);
    ((struct data_frame *)method)->hidden_at = sql->settings;
    return SDB_OK;
}

sdb_status frame_table_unregister(sdb_sql *sql, const char *name)
{
    TRY(frame_table_hide(sql, name));
    sdb__method_unregister(sql, name);
    return SDB_OK;
}
