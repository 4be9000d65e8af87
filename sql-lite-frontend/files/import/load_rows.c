/* SPDX-License-Identifier: Apache-2.0 */
/*
 * load_rows.c: feeds a reader's rows to one INSERT ... SELECT, or to one for each batch.
 *
 * The rows are a table function that is registered for the length of that statement, so defaults,
 * constraints, indexes and triggers all apply, without the cost of a statement per row. Column and
 * series tables get typed vectors instead, which the parsing thread has prepared.
 */
#include <stdio.h>

#include "sql-lite-frontend/dml/bulk_insert.h"
#include "sql-lite-frontend/files/import/table_load.h"

#define SOURCE_NAME "rows of the imported file"

struct row_source {
    struct method method; /* first, so that an instance finds the rest */
    struct row_source *self;
    struct table_load *load;
    struct file_cursor cursor;
    const struct run *run;
    uint64_t rows;        /* given to the current statement */
    bool has_ended;
    int64_t first_change; /* run->changes before the last batch */
    unsigned batch_rows;
    uint64_t failed_line; /* the position of the row that INSERT refused; 0: unknown */
};

static struct row_source *source_of(const struct instance *instance)
{
    return ((const struct row_source *)instance->method)->self;
}

static sdb_status open_source(struct instance *instance, bool is_new)
{
    struct sql_text text = {.allocator = instance->allocator};
    sdb_status status;
    char name[32];

    (void)is_new;
    for (unsigned i = 0; i < source_of(instance)->load->count; i++) {
        (void)snprintf(name, sizeof name, "%sc%u", i ? ", " : "CREATE TABLE x(", i);
        sdb__text_add(&text, name);
    }
    sdb__text_add_bytes(&text, ")", sizeof ")");
    status = text.status;
    if (status == SDB_OK) status = sdb__method_declare(instance, (const char *)text.buffer.data);
    sdb__buffer_done(instance->allocator, &text.buffer);
    return status;
}

static void close_source(struct instance *instance)
{
    (void)instance;
}

static sdb_status start(struct instance *instance, const struct method_scan *scan, void **cursor)
{
    struct row_source *source = source_of(instance);

    if (source->run) return FAIL(SDB_INVALID, "the imported rows can be read only once");
    source->run = scan->run;
    *cursor = source;
    return SDB_OK;
}

static sdb_status next(void *cursor, struct method_batch *batch)
{
    struct row_source *source = cursor;
    const uint64_t limit = source->load->options.batch_rows;
    sdb_status status;

    source->batch_rows = 0;
    if (limit && source->rows == limit) return SDB_END;
    if (limit && limit - source->rows < batch->want) batch->want = (unsigned)(limit - source->rows);
    status = sdb__file_cursor_next(&source->cursor, batch);
    source->first_change = source->run->changes;
    source->batch_rows = status == SDB_OK ? batch->count : 0;
    source->rows += source->batch_rows;
    source->has_ended = status != SDB_OK;
    /* INSERT must not take a malformed row for a constraint that OR IGNORE covers. */
    return status == SDB_CONSTRAINT ? SDB_INVALID : status;
}

/* If the statement stops within a batch, the rows inserted so far show which one was refused. */
static void close_cursor(void *cursor)
{
    struct row_source *source = cursor;
    const int64_t inserted = source->run->changes - source->first_change;
    const bool is_in_step = (uint64_t)source->first_change + source->batch_rows == source->rows;

    if (is_in_step && inserted >= 0 && inserted < source->batch_rows)
        source->failed_line =
            source->cursor.batch->lines[source->cursor.at - source->batch_rows + inserted];
}

static bool loads_embedding(const struct table_load *load, unsigned column)
{
    const char *name = load->names[column];
    const struct target_column *target = sdb__target_find(load->target, name, strlen(name));

    return target && target->is_embedding;
}

/* Embeddings are read as text, since their forms can be mixed. This decodes the blobs. */
static void add_source_rows(const struct table_load *load, struct sql_text *text)
{
    bool has_embedding = false;
    char cell[120];

    for (unsigned i = 0; i < load->count; i++) has_embedding |= loads_embedding(load, i);
    for (unsigned i = 0; has_embedding && i < load->count; i++) {
        if (loads_embedding(load, i))
            (void)snprintf(cell, sizeof cell, "coalesce(CASE substr(c%u, 1, 2) WHEN '\\x' THEN "
                           "unhex(substr(c%u, 3)) END, c%u)", i, i, i);
        else (void)snprintf(cell, sizeof cell, "c%u", i);
        sdb__text_add(text, i ? ", " : "(SELECT ");
        sdb__text_add(text, cell);
    }
    sdb__text_add(text, has_embedding ? " FROM \"" SOURCE_NAME "\"())" : "\"" SOURCE_NAME "\"()");
}

static sdb_status insert_batch(struct row_source *source)
{
    struct table_load *load = source->load;
    struct sql_text text = sdb__load_insert_text(load);

    source->run = NULL;
    source->rows = 0;
    add_source_rows(load, &text);
    TRY(sdb__load_run(load, &text));
    load->rows_read += source->rows;
    load->rows_inserted += (uint64_t)sdb_sql_changes(load->sql);
    if (!source->run) return FAIL(SDB_DENIED, "the authorizer has ignored the INSERT");
    if (source->has_ended) return SDB_OK;
    return sdb_sql_exec(load->sql, "RELEASE " LOAD_SAVEPOINT "; SAVEPOINT " LOAD_SAVEPOINT, NULL,
                        NULL);
}

static sdb_status insert_rows(struct table_load *load)
{
    struct row_source source = {
        .method = {.name = SOURCE_NAME, .is_eponymous_only = true, .open = open_source,
                   .close = close_source, .plan = sdb__file_rows_plan, .start = start, .next = next,
                   .close_cursor = close_cursor},
        .self = &source, .load = load, .cursor.width = load->count};
    sdb_status status;

    TRY(sdb__method_register(load->sql, &source.method, NULL));
    status = sdb__read_ahead_open(load->reader, NULL, false, &source.cursor.ahead);
    while (status == SDB_OK && !source.has_ended) status = insert_batch(&source);
    sdb__read_ahead_close(source.cursor.ahead);
    sdb__method_unregister(load->sql, SOURCE_NAME);
    if (status != SDB_CONSTRAINT) return status;
    if (!source.failed_line) return sdb__status_add(status, "%s", load->options.name);
    return sdb__status_add(status, "%s: line %llu",
                           sdb__reader_name_at(load->reader, source.failed_line),
                           (unsigned long long)position_line(source.failed_line));
}

static sdb_status next_vectors(void *ahead, const struct vector **out_columns, unsigned *out_count)
{
    const struct row_batch *batch = NULL;
    const sdb_status status = sdb__read_ahead_next(ahead, &batch);

    if (status != SDB_OK) return status == SDB_CONSTRAINT ? SDB_INVALID : status;
    *out_columns = batch->vectors;
    *out_count = batch->count;
    return SDB_OK;
}

static sdb_status insert_vectors(struct table_load *load)
{
    struct bulk_insert insert = {.table = load->table, .columns = load->names,
                                 .column_count = load->count, .next = next_vectors};
    struct read_ahead *ahead = NULL;
    sdb_status status;

    TRY(sdb__read_ahead_open(load->reader, NULL, true, &ahead));
    insert.context = ahead;
    status = sdb__bulk_insert(load->sql, &insert, &load->rows_inserted);
    load->rows_read = load->rows_inserted;
    sdb__read_ahead_close(ahead);
    return status;
}

sdb_status sdb__load_rows(struct table_load *load)
{
    load->rows_read = load->rows_inserted = 0;
    return load->uses_vectors ? insert_vectors(load) : insert_rows(load);
}
