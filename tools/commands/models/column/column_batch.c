/* SPDX-License-Identifier: Apache-2.0 */
/* column_batch.c: rows of text that .import collects for a column table (column_batch.h). */
#include "tools/commands/models/column/column_batch.h"

#include <stdlib.h>
#include <string.h>

enum { BATCH_ROWS = 512, BATCH_BYTES = 256 * 1024 };

struct column_batch {
    sdb_sql *sql;
    const char *schema, *table;
    tool_insert_fn insert_row;
    void *context;
    unsigned columns, rows;
    sdb_column_array *arrays;
    sdb_slice (*texts)[BATCH_ROWS]; /* by column */
    uint8_t (*nulls)[BATCH_ROWS];
    sdb_reader_value *values;       /* of a row that is inserted by itself */
    uint64_t lines[BATCH_ROWS];
    size_t used;
    char bytes[BATCH_BYTES];
};

/* A trigger or an ON CONFLICT clause could fail a statement without undoing it. */
static bool is_plain_column_table(sdb_sql *sql, const char *schema, const char *table)
{
    static const char query[] =
        "SELECT sum(type = 'table' AND NOT is_temp AND sql LIKE '%)%engine%=%column%' AND "
        "sql NOT LIKE '%conflict%') = count(*) FROM (SELECT *, 0 AS is_temp FROM "
        "main.sqlite_schema UNION ALL SELECT *, 1 FROM sqlite_temp_schema) "
        "WHERE tbl_name = ?1 COLLATE NOCASE";
    sdb_stmt *stmt = NULL;
    const bool is_plain = (!schema || strcmp(schema, "main") == 0) &&
                          sdb_stmt_prepare_sqlite(sql, query, SDB_SQL_WHOLE, &stmt,
                                                  NULL) == SDB_OK &&
                          sdb_stmt_bind_text(stmt, 1, table, strlen(table)) == SDB_OK &&
                          sdb_stmt_step(stmt) == SDB_OK && sdb_stmt_int(stmt, 0);

    sdb_stmt_free(stmt);
    return is_plain;
}

static void column_batch_free(void *handle);

static void *column_batch_new(sdb_sql *sql, const char *schema, const char *table,
                              unsigned columns, tool_insert_fn insert_row, void *context)
{
    struct column_batch *batch =
        is_plain_column_table(sql, schema, table) ? calloc(1, sizeof *batch) : NULL;

    if (!batch) return NULL;
    batch->sql = sql;
    batch->schema = schema;
    batch->table = table;
    batch->insert_row = insert_row;
    batch->context = context;
    batch->columns = columns;
    batch->arrays = calloc(columns, sizeof *batch->arrays);
    batch->texts = calloc(columns, sizeof *batch->texts);
    batch->nulls = calloc(columns, sizeof *batch->nulls);
    batch->values = calloc(columns, sizeof *batch->values);
    if (!batch->arrays || !batch->texts || !batch->nulls || !batch->values) {
        column_batch_free(batch);
        return NULL;
    }
    for (unsigned i = 0; i < columns; i++)
        batch->arrays[i] = (sdb_column_array){SDB_TEXT, batch->texts[i], batch->nulls[i]};
    return batch;
}

static void column_batch_free(void *handle)
{
    struct column_batch *batch = handle;

    if (!batch) return;
    free(batch->arrays);
    free(batch->texts);
    free(batch->nulls);
    free(batch->values);
    free(batch);
}

static void insert_each(struct column_batch *batch)
{
    for (unsigned r = 0; r < batch->rows; r++) {
        for (unsigned i = 0; i < batch->columns; i++)
            batch->values[i] = (sdb_reader_value){.type = batch->nulls[i][r] ? SDB_NULL : SDB_TEXT,
                                                  .as.text = batch->texts[i][r].data,
                                                  .size = (uint32_t)batch->texts[i][r].size};
        batch->insert_row(batch->context, &(sdb_reader_row){.values = batch->values,
                                                            .count = batch->columns,
                                                            .line = batch->lines[r]});
    }
}

static void column_batch_flush(void *handle)
{
    struct column_batch *batch = handle;

    if (!batch || !batch->rows) return;
    if (sdb_column_append(batch->sql, batch->schema, batch->table, batch->arrays, batch->columns,
                          batch->rows) != SDB_OK)
        insert_each(batch);
    batch->rows = 0;
    batch->used = 0;
}

static void column_batch_add(void *handle, const sdb_reader_row *row)
{
    struct column_batch *batch = handle;
    size_t size = 0;

    for (unsigned i = 0; i < row->count; i++)
        size += row->values[i].type == SDB_NULL ? 0 : row->values[i].size;
    if (row->count != batch->columns || batch->rows == BATCH_ROWS ||
        size > BATCH_BYTES - batch->used)
        column_batch_flush(batch);
    if (row->count != batch->columns || size > BATCH_BYTES) {
        batch->insert_row(batch->context, row);
        return;
    }
    for (unsigned i = 0; i < row->count; i++) {
        const sdb_reader_value *value = &row->values[i];
        const size_t kept = value->type == SDB_NULL ? 0 : value->size;

        batch->nulls[i][batch->rows] = value->type == SDB_NULL;
        batch->texts[i][batch->rows] = (sdb_slice){batch->bytes + batch->used, kept};
        if (kept) memcpy(batch->bytes + batch->used, value->as.text, kept);
        batch->used += kept;
    }
    batch->lines[batch->rows++] = row->line;
}

const struct tool_batcher column_batcher = {column_batch_new, column_batch_add, column_batch_flush,
                                            column_batch_free};
