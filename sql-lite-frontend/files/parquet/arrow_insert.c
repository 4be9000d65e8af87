/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_insert.c: feeds an Arrow stream to a bulk insert (sdb/arrow.h). */
#include <float.h>

#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/dml/bulk_insert.h"
#include "sql-lite-frontend/files/parquet/file_nested_type.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/member_merge.h"
#include "sql-lite-frontend/schema/strict.h"

#define SAVEPOINT_NAME "sdb_arrow_insert"

enum { CREATE_FLAGS = SDB_ARROW_CREATE | SDB_ARROW_CREATE_COLUMN };

struct feeder {
    sdb_sql *sql;
    const char *table;
    struct strict *types; /* by field; STRICT_NONE if SQL has none for it */
    struct ArrowArrayStream *stream;
    struct ArrowSchema schema;
    struct ArrowArray batch;
    int64_t row; /* the next one in the batch */
    struct arrow_field root;
    struct parquet_env env;
    struct arena arena;
    struct arrow_reading reading;
    struct vector_buffer *buffers;
    struct vector *vectors;
};

static sdb_status check_stream(struct ArrowArrayStream *stream, int error)
{
    const char *message = error && stream->get_last_error ? stream->get_last_error(stream) : NULL;

    if (!error) return SDB_OK;
    return FAIL(SDB_IO, "the Arrow stream failed: %s", message ? message : strerror(error));
}

static sdb_status next_batch(struct feeder *f)
{
    struct ArrowArray batch = {0};

    if (f->batch.release) f->batch.release(&f->batch);
    f->batch = batch;
    f->row = 0;
    TRY(check_stream(f->stream, f->stream->get_next(f->stream, &batch)));
    if (!batch.release) return SDB_END;
    f->batch = batch;
    TRY(sdb__arrow_field_check(&f->root, &f->batch, 0));
    return batch.null_count > 0 ? FAIL(SDB_INVALID, "an Arrow batch has rows that are null")
                                : SDB_OK;
}

/* As text in a column without a type, decimals would not compare as numbers. */
static sdb_status decimals_to_reals(struct feeder *f, unsigned field, struct selection rows)
{
    struct value *values = sdb__arena_alloc(&f->reading.texts, rows.count * sizeof *values);

    if (!values) return SDB_NOMEM;
    TRY(sdb__vector_to_values(&f->vectors[field], rows, &f->reading.texts, values));
    for (struct value *v = values; v < values + rows.count; v++) {
        uint32_t size = v->type == VALUE_TEXT ? v->size : 0;

        if (!size) continue;
        while (size > DBL_DIG && v->data[size - 1] == '0') size--;
        if (size > DBL_DIG + 1)
            return FAIL(SDB_CONSTRAINT, "cannot store a decimal of over 15 digits as a number in a "
                        "column without a type; make the column DECIMAL with ALTER TABLE");
        *v = sdb__value_number(v);
    }
    f->vectors[field] = (struct vector){.type = VECTOR_MIXED, .values = values};
    return SDB_OK;
}

/* Sets *out if a STRICT column would refuse a value. A list or struct is judged by its type. */
static sdb_status find_rounded_value(struct feeder *f, unsigned field, const struct column *target,
                                     struct selection rows, bool *out)
{
    struct arena *arena = &f->reading.texts;
    struct value *values;
    sdb_status status = SDB_OK;

    *out = strict_is_nested(target->strict);
    if (*out) return SDB_OK;
    values = sdb__arena_alloc(arena, rows.count * sizeof *values);
    if (!values) return SDB_NOMEM;
    TRY(sdb__vector_to_values(&f->vectors[field], rows, arena, values));
    for (struct value *v = values; status == SDB_OK && v < values + rows.count; v++) {
        if (v->type == VALUE_NULL) continue;
        TRY(sdb__value_apply(arena, (enum affinity)target->affinity, v));
        status = sdb__strict_take(target->strict, arena, v);
    }
    *out = status == SDB_END;
    return *out ? SDB_OK : status;
}

/*
 * The type of a column may have come from an earlier stream, with only NULLs or fewer digits. Only
 * a type that the user has declared rounds, as it does for INSERT.
 */
static sdb_status fit_to_column(struct feeder *f, unsigned field, unsigned count)
{
    const struct selection rows = {sdb__vector_all, count};
    const struct parquet_type *flat = sdb__arrow_field_type(&f->root.children[field]);
    const struct column *target;
    struct table *table = NULL;
    bool is_rounded = false;
    int column;

    TRY(sdb__schema_use(f->sql->schema, DATABASE_ANY, f->table, &table));
    column = table && table->columns ? sdb__table_column(table, f->root.children[field].name) : -1;
    if (column < 0) return SDB_OK;
    target = &table->columns[column];
    if (flat && flat->kind == KIND_DECIMAL && target->strict.type == STRICT_ANY)
        return decimals_to_reals(f, field, rows);
    if (target->policy == POLICY_ROUND && strstr(table->text, INFERRED_TYPES_COMMENT) &&
        sdb__type_may_round(f->types[field], target->strict))
        TRY(find_rounded_value(f, field, target, rows, &is_rounded));
    if (!is_rounded) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "cannot store a value without rounding it to %s, the type of the "
                "first data; widen the column with ALTER TABLE, or round the values", target->type);
}

static sdb_status next_vectors(void *context, const struct vector **out_columns,
                               unsigned *out_count)
{
    struct feeder *f = context;

    while (f->row == f->batch.length) TRY(next_batch(f));
    *out_count = f->batch.length - f->row < VECTOR_ROWS ? (unsigned)(f->batch.length - f->row)
                                                        : VECTOR_ROWS;
    *out_columns = f->vectors;
    sdb__arena_reset(&f->reading.texts);
    for (unsigned i = 0; i < f->root.child_count; i++) {
        const struct arrow_field *field = &f->root.children[i];
        sdb_status status = sdb__arrow_field_read(&f->reading, field, f->batch.children[i],
                                                  f->batch.offset + f->row, *out_count,
                                                  &f->buffers[i], &f->vectors[i]);

        if (status == SDB_OK) status = fit_to_column(f, i, *out_count);
        if (status == SDB_OK) continue;
        status = sdb__parquet_env_explain(&f->env, status);
        return sdb__status_add(status, "column \"%.60s\"", field->name);
    }
    f->row += *out_count;
    return SDB_OK;
}

static sdb_status create_table(sdb_sql *sql, struct feeder *f, const char *table, unsigned flags)
{
    struct sql_text text = {.allocator = sql->allocator};
    const bool is_standard = sql->is_standard;
    const char *statement;

    sdb__text_add(&text, is_standard ? DIALECT_STANDARD " " : DIALECT_SQLITE " ");
    sdb__text_add(&text, "CREATE TABLE IF NOT EXISTS ");
    sdb__text_name(&text, table);
    for (unsigned i = 0; i < f->root.child_count; i++) {
        sdb__text_add(&text, i ? ", " : is_standard ? "(" INFERRED_TYPES_COMMENT " " : "(");
        sdb__arrow_declare(&text, &f->arena, &f->root.children[i], UNDECIDED_NOTE " ANY",
                           is_standard ? &(struct strict){0} : NULL);
    }
    sdb__text_add(&text, is_standard ? ")" : ") STRICT");
    if (flags & SDB_ARROW_CREATE_COLUMN)
        sdb__text_add(&text, is_standard ? " ENGINE = COLUMN" : ", ENGINE = COLUMN");
    TRY(sdb__text_keep(&text, &f->arena, &statement));
    return sdb_sql_exec_sqlite(sql, statement, NULL, NULL);
}

static sdb_status create_and_insert(sdb_sql *sql, const struct bulk_insert *insert, unsigned flags,
                                    uint64_t *out_rows)
{
    const char *undo =
        sdb_sql_txn(sql) ? "ROLLBACK TO " SAVEPOINT_NAME "; RELEASE " SAVEPOINT_NAME : "ROLLBACK";
    sdb_status status;

    TRY(sdb_sql_exec(sql, "SAVEPOINT " SAVEPOINT_NAME, NULL, NULL));
    status = create_table(sql, insert->context, insert->table, flags);
    if (status == SDB_OK) status = sdb__bulk_insert(sql, insert, out_rows);
    if (status == SDB_OK) status = sdb_sql_exec(sql, "RELEASE " SAVEPOINT_NAME, NULL, NULL);
    if (status != SDB_OK && sdb_sql_txn(sql)) ASIDE(sdb_sql_exec(sql, undo, NULL, NULL));
    return status;
}

static sdb_status insert_stream(sdb_sql *sql, struct feeder *f, const char *table, unsigned flags,
                                uint64_t *out_rows)
{
    struct bulk_insert insert = {.table = table, .next = next_vectors, .context = f};
    struct ArrowSchema schema = {0};
    const char **names;
    unsigned count;

    TRY(check_stream(f->stream, f->stream->get_schema(f->stream, &schema)));
    f->schema = schema;
    TRY(sdb__arrow_field_parse(&f->arena, &f->schema, 0, &f->root));
    TRY(sdb__arrow_field_read_hints(&f->arena, &f->schema, &f->root));
    if (flags & SDB_ARROW_DURATIONS_AS_INTERVALS) sdb__arrow_field_use_intervals(&f->root);
    count = f->root.child_count;
    if (f->root.layout != LAYOUT_STRUCT || !count)
        return FAIL(SDB_INVALID, "an Arrow stream must have struct arrays with at least one field");
    TRY(limit_judge(sql->limits, SDB_LIMIT_COLUMNS, count));
    names = sdb__arena_alloc(&f->arena, count * sizeof *names);
    f->buffers = sdb__arena_alloc(&f->arena, count * sizeof *f->buffers);
    f->vectors = sdb__arena_alloc(&f->arena, count * sizeof *f->vectors);
    f->types = sdb__arena_alloc(&f->arena, count * sizeof *f->types);
    if (!names || !f->buffers || !f->vectors || !f->types) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        sdb_status status;

        names[i] = f->root.children[i].name;
        /* A type that exceeds the limits of SQL can still be stored as JSON text. */
        ASIDE(status = sdb__arrow_sql_type(&f->arena, &f->root.children[i], &f->types[i]));
        if (status == SDB_NOMEM) return status;
        if (status != SDB_OK) f->types[i] = strict_of(STRICT_NONE);
    }
    insert.columns = names;
    insert.column_count = count;
    return flags & CREATE_FLAGS ? create_and_insert(sql, &insert, flags, out_rows)
                                : sdb__bulk_insert(sql, &insert, out_rows);
}

sdb_status sdb_arrow_insert(sdb_sql *sql, const char *table, struct ArrowArrayStream *stream,
                            unsigned flags, uint64_t *out_rows)
{
    struct feeder f = {sql, table, .stream = stream};
    uint64_t rows = 0;
    sdb_status status;

    if (!sql || !table || !stream || !stream->release)
        return FAIL(SDB_INVALID,
                    "sdb_arrow_insert: an argument is NULL, or the stream is released");
    if (flags & ~(unsigned)(CREATE_FLAGS | SDB_ARROW_DURATIONS_AS_INTERVALS))
        return FAIL(SDB_INVALID, "sdb_arrow_insert: unknown flags %#x", flags);
    sdb__parquet_env_init(&f.env, sql->allocator, sql->options.memory_bytes);
    f.env.value_max = sql->limits[SDB_LIMIT_VALUE_BYTES];
    f.arena.allocator = sql->allocator;
    json_writer_init(&f.reading.json, &f.env);
    f.reading.texts.allocator = &f.env.allocator;
    status = insert_stream(sql, &f, table, flags, &rows);
    if (status == SDB_OK && out_rows) *out_rows = rows;
    if (f.batch.release) f.batch.release(&f.batch);
    if (f.schema.release) f.schema.release(&f.schema);
    writer_done(&f.reading.json.out);
    sdb__arena_done(&f.reading.json.scratch);
    sdb__arena_done(&f.reading.texts);
    sdb__arena_done(&f.arena);
    return status;
}
