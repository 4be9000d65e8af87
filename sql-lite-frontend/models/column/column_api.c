/* SPDX-License-Identifier: Apache-2.0 */
/* column_api.c: sdb/column.h. */
#include <inttypes.h>
#include <sdb/column.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/column/column_store.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/api/recover_schema.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/dml/bulk_insert.h"

/* ---- appending ---------------------------------------------------------------------------- */

struct array_source {
    const sdb_column_array *arrays;
    unsigned array_count;
    size_t row, row_count;
    const uint32_t *limits;
    struct vector *vectors;
    struct vector_buffer *buffers;
};

/* Numbers are not copied. */
static void slice_numbers(const sdb_column_array *array, size_t first, unsigned count,
                          uint8_t *nulls, struct vector *out)
{
    const bool are_reals = array->type == SDB_REAL;
    unsigned any = 0;

    if (are_reals)
        *out = (struct vector){.type = VECTOR_REAL,
                               .reals = (const double *)array->values + first};
    else
        *out = (struct vector){.type = VECTOR_INT, .ints = (const int64_t *)array->values + first};
    for (unsigned i = 0; i < count && (are_reals || array->nulls); i++) {
        nulls[i] = (array->nulls && array->nulls[first + i]) ||
                   (are_reals && out->reals[i] != out->reals[i]);
        any |= nulls[i];
    }
    out->nulls = any ? nulls : NULL;
}

static sdb_status slice_strings(const struct array_source *source, const sdb_column_array *array,
                                unsigned count, struct value *values, struct vector *out)
{
    *out = (struct vector){array->type == SDB_TEXT ? VECTOR_TEXT : VECTOR_MIXED, .values = values};
    for (unsigned i = 0; i < count; i++) {
        const size_t row = source->row + i;
        sdb_slice string;

        if (array->type == SDB_NULL || (array->nulls && array->nulls[row])) {
            values[i] = value_null();
            out->type = VECTOR_MIXED;
            continue;
        }
        string = ((const sdb_slice *)array->values)[row];
        if (!string.data && string.size)
            return FAIL(SDB_INVALID, "sdb_column_append: a string has a size but no data");
        TRY(limit_judge(source->limits, SDB_LIMIT_VALUE_BYTES, string.size));
        values[i] = value_text(string.data ? string.data : "", string.size);
        if (array->type == SDB_BLOB) values[i].type = VALUE_BLOB;
    }
    return SDB_OK;
}

static sdb_status next_slices(void *context, const struct vector **out_columns, unsigned *out_count)
{
    struct array_source *source = context;
    const size_t left = source->row_count - source->row;
    const unsigned count = left < VECTOR_ROWS ? (unsigned)left : VECTOR_ROWS;

    if (!count) return SDB_END;
    for (unsigned i = 0; i < source->array_count; i++) {
        const sdb_column_array *array = &source->arrays[i];
        struct vector_buffer *buffer = &source->buffers[i];

        if (array->type == SDB_INTEGER || array->type == SDB_REAL)
            slice_numbers(array, source->row, count, buffer->nulls, &source->vectors[i]);
        else
            TRY(slice_strings(source, array, count, buffer->values, &source->vectors[i]));
    }
    source->row += count;
    *out_columns = source->vectors;
    *out_count = count;
    return SDB_OK;
}

sdb_status sdb_column_append(sdb_sql *sql, const char *schema, const char *table,
                             const sdb_column_array *arrays, unsigned array_count, size_t row_count)
{
    struct array_source source = {arrays, array_count, .row_count = row_count};
    const struct bulk_insert insert = {schema, table, NULL, array_count, next_slices,
                                       .context = &source};
    sdb_status status = SDB_NOMEM;
    uint64_t inserted;

    if (!sql || !table || !arrays || !array_count)
        return FAIL(SDB_INVALID, "sdb_column_append: an argument is NULL, or there are no arrays");
    TRY(limit_judge(sql->limits, SDB_LIMIT_COLUMNS, array_count));
    for (unsigned i = 0; i < array_count; i++)
        if ((unsigned)arrays[i].type > SDB_BLOB ||
            (!arrays[i].values && arrays[i].type != SDB_NULL && row_count))
            return FAIL(SDB_INVALID, "sdb_column_append: array %u has no values or no valid type",
                        i);
    source.limits = sql->limits;
    source.vectors = sdb__mem_alloc(sql->allocator, array_count * sizeof *source.vectors);
    source.buffers = sdb__mem_alloc(sql->allocator, array_count * sizeof *source.buffers);
    if (source.vectors && source.buffers) status = sdb__bulk_insert(sql, &insert, &inserted);
    sdb__mem_free(sql->allocator, source.vectors);
    sdb__mem_free(sql->allocator, source.buffers);
    return status;
}

/* ---- merging ------------------------------------------------------------------------------ */

static sdb_status poll_connection(void *context)
{
    struct sdb_sql *sql = context;

    return run_check(&(struct run){.sql = sql, .watch = &sql->watch});
}

static sdb_status merge_table(struct sdb_sql *sql, const struct table *table)
{
    struct model *model;

    TRY(sdb__database_may_write(&sql->databases[table->database]));
    TRY(sdb__column_open(table->keyspace, &model));
    sdb__keyspace_hold(model->keyspace); /* a progress callback may drop the table */
    const sdb_status status = sdb__column_merge_all(model, poll_connection, sql);

    sdb__keyspace_release(model->keyspace);
    return status;
}

sdb_status sdb_column_merge(sdb_sql *sql, const char *schema, const char *table)
{
    struct table *found = NULL;
    int database;

    if (!sql || !table) return FAIL(SDB_INVALID, "sdb_column_merge: an argument is NULL");
    if (session_is_open(sql))
        return FAIL(SDB_INVALID, "cannot merge a column table from within a transaction");
    TRY(sdb__session_may_write(sql));
    if (!sql->running) atomic_store(&sql->watch.interrupted, false);
    TRY(sdb__session_look(sql));
    database = sdb__schema_database(sql->schema, schema);
    if (database != DATABASES_MOST) TRY(sdb__schema_use(sql->schema, database, table, &found));
    if (!found || !table_is_columnar(found))
        return FAIL(SDB_INVALID, "no such column table: %s", table);
    return merge_table(sql, found);
}

sdb_status sdb__column_vacuum(struct sdb_sql *sql, int database)
{
    struct schema *schema;
    sdb_status status;

    TRY(sdb__session_look(sql));
    schema = sql->schema;
    status = sdb__schema_parse(schema, NULL);
    schema->uses++; /* a progress callback may run statements */
    for (const struct table *t = schema->tables; t && status == SDB_OK; t = t->next)
        if (t->database == database && table_is_columnar(t)) status = merge_table(sql, t);
    sdb__schema_free(schema, sql->allocator);
    return status;
}

static sdb_status stage_rows_until(struct table_reload *r, int64_t last)
{
    const int64_t after = r->last_rowid;
    char text[128];
    sdb_status status;

    r->last_rowid = last;
    (void)snprintf(text, sizeof text, " WHERE _rowid_ > %" PRId64 " AND _rowid_ <= %" PRId64, after,
                   last);
    status = sdb__reload_rows(r, text);
    if (status != SDB_CORRUPT) return status;
    (void)snprintf(text, sizeof text, "the row group with rowids above %" PRId64 ", up to %" PRId64,
                   after, last);
    return sdb__salvage_report(r->s, (sdb_finding){SDB_FINDING_LOST, text,
                                                   .table = r->saved->entry.name});
}

/* A scan of a column table ends at a missing segment, so each row group is read by itself. */
static sdb_status stage_group(void *context, sdb_slice key, sdb_slice value)
{
    (void)value;
    if (key.size != ROWID_KEY_SIZE || *(const uint8_t *)key.data != KEY_GROUP) return SDB_OK;
    return stage_rows_until(context, (int64_t)key_number(key, 1));
}

static sdb_status reload_row_groups(struct table_reload *r)
{
    TRY(sdb__recover_scan(r->db, r->damaged, stage_group, r));
    return stage_rows_until(r, COLUMN_ROWID_MAX);
}

const struct data_kind sdb__kind_columns = {
    KIND_TABLE_FACTS("column-tables"), .methods = KIND_NAMES("column"),
    .vacuum = sdb__column_vacuum,
    .reload = reload_row_groups};
