/* SPDX-License-Identifier: Apache-2.0 */
/* series_append.c: sdb_series_append(), which feeds the caller's arrays to a bulk INSERT. */
#include "sql-lite-frontend/models/series/series_append.h"

#include <math.h>

#include "engine/base/status.h"
#include "index/series/series_time.h"
#include "sql-lite-frontend/dml/bulk_insert.h"
#include "sql-lite-frontend/schema/connection.h"

/* Small enough for the converted columns to stay in the processor's cache. */
enum { BATCH_ROWS = 256, APPEND_COLUMNS_MAX = 2000 };

struct append {
    struct sdb_sql *sql;
    const sdb_series_column *columns;
    unsigned column_count;
    size_t next, row_count;
    struct vector *vectors;
    struct arena batch;
};

static sdb_status convert_times(struct append *a, const int64_t *times, unsigned count,
                                const uint8_t *nulls, struct value *out)
{
    char *text = sdb__arena_alloc(&a->batch, (size_t)count * TIME_TEXT_MAX);

    if (!text) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++, text += TIME_TEXT_MAX) {
        if (nulls && nulls[i])
            out[i] = value_null();
        else if (i && times[i] == times[i - 1] && out[i - 1].type == VALUE_TEXT)
            out[i] = out[i - 1];
        else if (time_is_valid(times[i]))
            out[i] = value_text(text, sdb__time_format(times[i], text));
        else
            return FAIL(SDB_CONSTRAINT, "the time of row %zu is outside " TIME_RANGE_TEXT,
                        a->next + i);
    }
    return SDB_OK;
}

static sdb_status convert_tags(struct append *a, const sdb_series_column *column, unsigned count,
                               const uint8_t *nulls, struct value *out)
{
    const bool is_shared = column->kind == SDB_SERIES_ONE_TAG;
    const sdb_slice *tags = column->values;

    for (unsigned i = 0; i < count; i++) {
        const sdb_slice tag = nulls && nulls[i] ? (sdb_slice){"", 0}
                                                : tags[is_shared ? 0 : a->next + i];

        if (tag.size && !tag.data)
            return FAIL(SDB_INVALID, "tag %s of row %zu has no data", column->name, a->next + i);
        if (tag.size > a->sql->limits[SDB_LIMIT_VALUE_BYTES])
            return limit_judge(a->sql->limits, SDB_LIMIT_VALUE_BYTES, tag.size);
        out[i] = value_text(tag.size ? tag.data : "", tag.size);
    }
    return SDB_OK;
}

/* A vector's flags are 0 or 1, and it has no NaN. */
static sdb_status convert_nulls(struct append *a, const sdb_series_column *column, unsigned count,
                                const uint8_t **out_nulls)
{
    const double *reals =
        column->kind == SDB_SERIES_REALS ? (const double *)column->values + a->next : NULL;
    bool has_nulls = column->nulls != NULL;
    uint8_t *nulls;

    *out_nulls = NULL;
    for (unsigned i = 0; reals && !column->nulls && i < count; i++)
        has_nulls |= isnan(reals[i]) != 0;
    if (!has_nulls) return SDB_OK;
    *out_nulls = nulls = sdb__arena_alloc(&a->batch, count);
    if (!nulls) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++)
        nulls[i] = (column->nulls && column->nulls[a->next + i]) || (reals && isnan(reals[i]));
    return SDB_OK;
}

static sdb_status convert(struct append *a, const sdb_series_column *column, unsigned count,
                          struct vector *out)
{
    struct value *values;

    *out = (struct vector){.type = VECTOR_TEXT};
    TRY(convert_nulls(a, column, count, &out->nulls));
    if (column->kind == SDB_SERIES_REALS) {
        out->type = VECTOR_REAL;
        out->reals = (const double *)column->values + a->next;
        return SDB_OK;
    }
    if (column->kind == SDB_SERIES_INTEGERS) {
        out->type = VECTOR_INT;
        out->ints = (const int64_t *)column->values + a->next;
        return SDB_OK;
    }
    out->values = values = sdb__arena_alloc(&a->batch, count * sizeof *values);
    if (!values) return SDB_NOMEM;
    return column->kind == SDB_SERIES_TIMES
               ? convert_times(a, (const int64_t *)column->values + a->next, count, out->nulls,
                               values)
               : convert_tags(a, column, count, out->nulls, values);
}

static sdb_status next_batch(void *context, const struct vector **out_columns, unsigned *out_count)
{
    struct append *a = context;
    const size_t left = a->row_count - a->next;

    if (left == 0) return SDB_END;
    *out_count = left < BATCH_ROWS ? (unsigned)left : BATCH_ROWS;
    *out_columns = a->vectors;
    sdb__arena_reset(&a->batch);
    for (unsigned i = 0; i < a->column_count; i++)
        TRY(convert(a, &a->columns[i], *out_count, &a->vectors[i]));
    a->next += *out_count;
    return SDB_OK;
}

static void rewind_batches(void *context) { ((struct append *)context)->next = 0; }

static sdb_status validate(const sdb_series_column *columns, unsigned count, size_t row_count)
{
    if (count == 0 || count > APPEND_COLUMNS_MAX)
        return FAIL(SDB_INVALID, "a batch must have 1 to %d columns", APPEND_COLUMNS_MAX);
    for (unsigned i = 0; i < count; i++)
        if (!columns[i].name || (row_count && !columns[i].values) ||
            columns[i].kind < SDB_SERIES_TIMES || columns[i].kind > SDB_SERIES_INTEGERS)
            return FAIL(SDB_INVALID, "column %u of the batch lacks a name, a kind or values", i);
    return SDB_OK;
}

sdb_status sdb_series_append(sdb_sql *sql, const char *table, const sdb_series_column *columns,
                             unsigned column_count, size_t row_count)
{
    return sdb__series_append(sql, table, columns, column_count, row_count, REPEATS_REFUSED);
}

sdb_status sdb__series_append(sdb_sql *sql, const char *table, const sdb_series_column *columns,
                              unsigned column_count, size_t row_count, enum series_repeats repeats)
{
    struct append a = {sql, columns, column_count, .row_count = row_count};
    struct bulk_insert insert = {.table = table, .column_count = column_count, .next = next_batch,
                                 .rewind = rewind_batches, .context = &a, .engine_mode = repeats};
    sdb_status status = SDB_NOMEM;
    const char **names;
    uint64_t rows;

    if (!sql || !table || !columns)
        return FAIL(SDB_INVALID, "sdb_series_append needs a connection, a table and columns");
    TRY(validate(columns, column_count, row_count));
    a.batch.allocator = sql->allocator;
    a.vectors = sdb__mem_alloc(sql->allocator, column_count * sizeof *a.vectors);
    insert.columns = names = sdb__mem_alloc(sql->allocator, column_count * sizeof *names);
    if (a.vectors && names) {
        for (unsigned i = 0; i < column_count; i++) names[i] = columns[i].name;
        status = sdb__bulk_insert(sql, &insert, &rows);
    }
    sdb__mem_free(sql->allocator, (void *)names);
    sdb__mem_free(sql->allocator, a.vectors);
    sdb__arena_done(&a.batch);
    return status;
}
