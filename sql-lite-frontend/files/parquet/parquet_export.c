/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_export.c: writes each Arrow batch of a statement as a row group (sdb/parquet.h). */
#include "sql-lite-frontend/files/parquet/parquet_export.h"

#include <sdb/id.h>

#include "engine/base/bytes.h"
#include "engine/base/ascii.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_codec.h"
#include "engine/formats/parquet/parquet_writer.h"
#include "engine/text/text_writer.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/files/parquet/arrow_column.h"
#include "sql-lite-frontend/files/parquet/arrow_levels.h"
#include "sql-lite-frontend/files/parquet/geometry_export.h"

enum { GROUP_ROWS_DEFAULT = 122880, GROUP_ROWS_MAX = 1 << 24 };
enum { GROUP_MEMORY = 32 << 20 }; /* of numbers, and as much again of text */
enum { WIDE_SIZE = 16 };         /* bytes of a decimal128 or a UUID */

struct exporter {
    sdb_stmt *stmt;
    struct ArrowArrayStream stream;
    struct parquet_writer writer;
    bool uses_nanos, converts_geometries;
    struct arena arena;
    struct geometry_column *geometries; /* by field */
    struct arena wkb;                   /* the converted values of one of those */
    struct buffer values, wide; /* the raw values of one column, and their bytes if not Arrow's */
    struct buffer fields, levels; /* of struct parquet_field, and struct parquet_level */
};

struct caller_output {
    sdb_parquet_write_fn write;
    void *context;
};

static sdb_status pass_bytes(void *context, const void *data, size_t size)
{
    const struct caller_output *out = context;

    if (out->write(out->context, data, size) == 0) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the Parquet file could not be written");
}

static sdb_status apply_options(struct exporter *e, const sdb_parquet_options *given,
                                uint64_t *out_rows)
{
    static const struct {
        uint8_t codec, level_max;
    } codecs[] = {{PARQUET_ZSTD, 22}, {PARQUET_UNCOMPRESSED, 0}, {PARQUET_SNAPPY, 0},
                  {PARQUET_GZIP, 9},  {PARQUET_LZ4_RAW, 0},      {PARQUET_BROTLI, 11}};
    const uint64_t fitting = GROUP_MEMORY / sizeof(int64_t) / (sdb_stmt_columns(e->stmt) + 1);
    sdb_parquet_options o = {0};

    if (given) memcpy(&o, given, given->size < sizeof o ? given->size : sizeof o);
    if ((unsigned)o.codec > SDB_PARQUET_BROTLI)
        return FAIL(SDB_INVALID, "unknown Parquet codec %d", (int)o.codec);
    if (o.level < 0 || o.level > codecs[o.codec].level_max)
        return FAIL(SDB_INVALID, "the compression level must be between 0 and %d, got %d",
                    codecs[o.codec].level_max, o.level);
    if (o.version > 2)
        return FAIL(SDB_INVALID, "the Parquet version must be 1 or 2, got %u", o.version);
    if (o.row_group_rows > GROUP_ROWS_MAX)
        return FAIL(SDB_INVALID, "a row group can have at most %d rows", GROUP_ROWS_MAX);
    if (o.flags & ~(uint64_t)SDB_PARQUET_GEOMETRY)
        return FAIL(SDB_INVALID, "unknown Parquet flags %#llx", (unsigned long long)o.flags);
    e->converts_geometries = o.flags & SDB_PARQUET_GEOMETRY;
    if (e->converts_geometries && !geometry_codec_find())
        return FAIL(SDB_INVALID, "the option geometry needs a build with the feature geo");
    e->writer.codec = codecs[o.codec].codec;
    e->writer.level = o.level;
    e->writer.is_version_2 = o.version == 2;
    e->uses_nanos = o.nanoseconds != 0;
    *out_rows = o.row_group_rows ? o.row_group_rows : GROUP_ROWS_DEFAULT;
    if (*out_rows > fitting) *out_rows = fitting;
    return sdb__parquet_codec_check(e->writer.codec, true);
}

/* ---- the schema --------------------------------------------------------------------------- */

static struct parquet_type type_of(const struct arrow_column *c, struct strict type)
{
    const uint8_t precision = c->strict.precision, scale = c->strict.places;

    switch (c->format) {
    case 'b': return (struct parquet_type){PHYSICAL_BOOLEAN, KIND_BOOLEAN, 0, 0, 0};
    case 'l': return (struct parquet_type){PHYSICAL_INT64, KIND_INTEGER, 0, 0, 8};
    case 'g': return (struct parquet_type){PHYSICAL_DOUBLE, KIND_REAL, 0, 0, 8};
    case 'f': return (struct parquet_type){PHYSICAL_FLOAT, KIND_REAL, 0, 0, 4};
    case 'D': return (struct parquet_type){PHYSICAL_INT32, KIND_DATE, 0, 0, 4};
    case 't':
        return (struct parquet_type){PHYSICAL_INT64, KIND_TIMESTAMP, 0, c->has_nanos ? 9 : 6, 8};
    case 'T': return (struct parquet_type){PHYSICAL_INT64, KIND_TIME, 0, c->has_nanos ? 9 : 6, 8};
    case 'i': return (struct parquet_type){PHYSICAL_FIXED, KIND_INTERVAL, 0, 0, 12};
    case 'd':
        if (precision <= 9)
            return (struct parquet_type){PHYSICAL_INT32, KIND_DECIMAL, precision, scale, 4};
        if (precision <= 18)
            return (struct parquet_type){PHYSICAL_INT64, KIND_DECIMAL, precision, scale, 8};
        return (struct parquet_type){PHYSICAL_FIXED, KIND_DECIMAL, precision, scale, WIDE_SIZE};
    case 'z': return (struct parquet_type){PHYSICAL_BYTE_ARRAY, KIND_BLOB, 0, 0, 0};
    default:
        if (type.type == STRICT_UUID)
            return (struct parquet_type){PHYSICAL_FIXED, KIND_UUID, 0, 0, WIDE_SIZE};
        if (type.type == STRICT_JSON)
            return (struct parquet_type){PHYSICAL_BYTE_ARRAY, KIND_JSON, 0, 0, 0};
        return (struct parquet_type){PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0, 0, 0};
    }
}

/* Adds a group below *parent, and makes it the parent. */
static sdb_status enter_group(struct exporter *e, struct parquet_parent group,
                              const struct parquet_parent **parent)
{
    struct parquet_parent *kept = sdb__arena_alloc(&e->arena, sizeof *kept);

    if (!kept) return SDB_NOMEM;
    *kept = group;
    kept->parent = *parent;
    kept->first_field = e->writer.field_count;
    *parent = kept;
    return SDB_OK;
}

static void write_hint_key(struct text_writer *out, const char *name,
                           const struct parquet_parent *parent)
{
    const bool is_element = parent && parent->is_repeated;

    if (is_element) parent = parent->parent;
    if (parent) write_hint_key(out, parent->name, parent->parent);
    write_text(out, is_element ? "[]" : parent ? "." : TYPE_HINT_KEY ":");
    sdb__write_terminated(out, name, is_element ? 0 : strlen(name));
}

/* `hint` is NULL, or fits the column. */
static sdb_status describe_leaf(struct exporter *e, const struct arrow_column *c, const char *name,
                                struct parquet_type type, const char *hint,
                                const struct parquet_parent *parent)
{
    struct parquet_field leaf = {name, type, c->strict.type == STRICT_TIMESTAMPTZ,
                                 .parent = parent};
    struct text_writer key = {.arena = &e->arena};

    if (hint) {
        write_hint_key(&key, name, parent);
        if (key.failed) return SDB_NOMEM;
        leaf.hint_key = (const char *)key.buffer.data;
        leaf.type_hint = hint;
    }
    e->writer.field_count++;
    return sdb__buffer_append(e->arena.allocator, &e->fields, &leaf, sizeof leaf);
}

static sdb_status describe_leaves(struct exporter *e, const struct arrow_column *c,
                                  struct strict type, const struct parquet_parent *parent)
{
    static const struct parquet_parent items = {"list", .child_count = 1, .is_repeated = true};
    const char *name = parent && parent->is_repeated ? "element" : c->name;

    if (!c->child_count) {
        const struct parquet_type stored = type_of(c, type);
        const bool has_hint = sdb__type_hint_read(c->type_hint, &stored, &type);

        return describe_leaf(e, c, name, stored, has_hint ? c->type_hint : NULL, parent);
    }
    TRY(enter_group(e, (struct parquet_parent){name, .child_count = c->child_count,
                                               .is_list = c->format == 'L'}, &parent));
    if (c->format == 'L') TRY(enter_group(e, items, &parent));
    if (c->vector_format)
        return describe_leaf(e, c, "element", type_of(c->children, type),
                             *c->type_hint ? c->type_hint : NULL, parent);
    for (unsigned i = 0; i < c->child_count; i++)
        TRY(describe_leaves(e, &c->children[i], sdb__nested_type(type)->fields[i].type, parent));
    return SDB_OK;
}

/* Many readers cannot open a file in which two columns have one name. */
static sdb_status describe_fields(struct exporter *e)
{
    const struct arrow_column *columns = sdb__arrow_columns(&e->stream);
    const unsigned count = sdb_stmt_columns(e->stmt);

    for (unsigned i = 0; i < count; i++) {
        for (unsigned k = 0; k < i; k++)
            if (strcmp(columns[k].name, columns[i].name) == 0)
                return FAIL(SDB_INVALID, "columns %u and %u are both named \"%s\"; rename one with "
                            "AS", k + 1, i + 1, columns[i].name);
        TRY(describe_leaves(e, &columns[i], type_or_shape(e->stmt->columns[i].strict), NULL));
    }
    e->writer.fields = (const void *)e->fields.data;
    return SDB_OK;
}

static sdb_status describe_geometries(struct exporter *e)
{
    const size_t size = e->writer.field_count * sizeof *e->geometries;
    struct parquet_field *fields = (void *)e->fields.data;
    const struct fact *column = e->stmt->columns;

    e->geometries = sdb__arena_alloc(&e->arena, size);
    if (!e->geometries) return SDB_NOMEM;
    memset(e->geometries, 0, size);
    for (unsigned i = 0; i < e->writer.field_count; i++) {
        const struct parquet_parent *top = fields[i].parent;

        while (top && top->parent) top = top->parent;
        if (i && (!top || top->first_field == i)) column++;
        if (e->converts_geometries && !top && fields[i].type.kind == KIND_BLOB &&
            sdb__geometry_is_exported(column))
            sdb__geometry_export_begin(column, &fields[i], &e->geometries[i]);
    }
    return SDB_OK;
}

/* ---- row groups --------------------------------------------------------------------------- */

static struct value string_at(const struct ArrowArray *array, size_t row)
{
    const int32_t *ends = array->buffers[1];

    return value_blob((const char *)array->buffers[2] + ends[row],
                      (size_t)(ends[row + 1] - ends[row]));
}

/* Parquet's interval has unsigned months, days and milliseconds. */
static sdb_status narrow_interval(const struct parquet_field *field, const uint8_t *from,
                                  uint8_t *to)
{
    const uint64_t nanos = get_u64(from + 8);

    if ((get_u32(from) | get_u32(from + 4)) > INT32_MAX || nanos % 1000000 ||
        nanos / 1000000 > UINT32_MAX)
        return FAIL(SDB_INVALID, "column \"%s\" has an interval that Parquet cannot hold: "
                    "negative, finer than 1 ms, or over 1193 hours; CAST it AS TEXT", field->name);
    memcpy(to, from, 8);
    put_u32(to + 8, (uint32_t)(nanos / 1000000));
    return SDB_OK;
}

/* A UUID is text in Arrow, and a wide decimal is little-endian. */
static sdb_status to_wide(const struct parquet_field *field, const struct ArrowArray *array,
                          size_t row, uint8_t *to)
{
    struct value text;
    sdb_id id;

    if (field->type.kind == KIND_DECIMAL) {
        const uint8_t *from = (const uint8_t *)array->buffers[1] + row * WIDE_SIZE;

        for (unsigned i = 0; i < WIDE_SIZE; i++) to[i] = from[WIDE_SIZE - 1 - i];
        return SDB_OK;
    }
    if (field->type.kind == KIND_INTERVAL)
        return narrow_interval(field, (const uint8_t *)array->buffers[1] + row * WIDE_SIZE, to);
    text = string_at(array, row);
    if (sdb_uuid_parse((const char *)text.data, text.size, &id) != SDB_OK)
        return FAIL(SDB_INVALID, "column \"%s\" has a value that is not a UUID; use CAST",
                    field->name);
    memcpy(to, id.bytes, WIDE_SIZE);
    return SDB_OK;
}

static int64_t number_at(const struct parquet_type *type, const void *data, size_t row)
{
    if (type->physical == PHYSICAL_FLOAT) return get_u32((const uint8_t *)data + 4 * row);
    switch (type->kind) {
    case KIND_BOOLEAN: return ((const uint8_t *)data)[row / 8] >> row % 8 & 1;
    case KIND_DATE: return ((const int32_t *)data)[row];
    case KIND_DECIMAL: return ((const int64_t *)data)[2 * row];
    default: return ((const int64_t *)data)[row];
    }
}

/* A DECIMAL may hold text such as n/a or 007. It is then read back as TEXT, which keeps that. */
static void check_decimal_hint(struct parquet_field *field, const struct value *values,
                               size_t count)
{
    char text[DECIMAL_TEXT];
    struct decimal d;

    if (!field->type_hint || strcmp(field->type_hint, "DECIMAL") != 0) return;
    for (const struct value *v = values; v < values + count && field->type_hint; v++)
        if (!sdb__decimal_read(v->data, v->size, &d) || sdb__decimal_write(&d, text) != v->size ||
            memcmp(text, v->data, v->size) != 0)
            field->type_hint = NULL;
}

static sdb_status write_column(struct exporter *e, struct parquet_field *field,
                               const struct arrow_path *path)
{
    const struct ArrowArray *array = path->arrays[path->count - 1];
    const struct parquet_type *type = &field->type;
    const uint8_t *validity = array->buffers[0];
    const size_t rows = (size_t)array->length;
    struct value *values;
    size_t count = 0;

    TRY(sdb__buffer_reserve(e->arena.allocator, &e->values, (rows + 1) * sizeof *values));
    if (type->physical == PHYSICAL_FIXED)
        TRY(sdb__buffer_reserve(e->arena.allocator, &e->wide, rows * WIDE_SIZE));
    values = (void *)e->values.data;
    for (size_t row = 0; row < rows; row++) {
        if (!(validity[row / 8] >> row % 8 & 1)) continue;
        if (type->physical == PHYSICAL_FIXED) {
            TRY(to_wide(field, array, row, e->wide.data + row * WIDE_SIZE));
            values[count++] = value_blob(e->wide.data + row * WIDE_SIZE, type->width);
        } else {
            values[count++] = parquet_is_bytes(type)
                                  ? string_at(array, row)
                                  : value_int(number_at(type, array->buffers[1], row));
        }
    }
    check_decimal_hint(field, values, count);
    sdb__arena_reset(&e->wkb);
    TRY(sdb__geometry_export_add(&e->geometries[e->writer.next_field], field, e->writer.group_count,
                                 &e->wkb, values, count));
    if (!field->parent) return sdb__parquet_writer_add(&e->writer, rows, validity, values, count);
    TRY(sdb__arrow_levels(e->arena.allocator, path, &e->levels));
    return sdb__parquet_writer_add_nested(&e->writer, (size_t)path->arrays[0]->length,
                                          (const void *)e->levels.data,
                                          e->levels.size / sizeof(struct parquet_level), values,
                                          count);
}

/* Writes the leaves below `array`, which is a batch or the end of `path`. */
static sdb_status write_leaves(struct exporter *e, const struct ArrowArray *array,
                               struct arrow_path *path)
{
    struct parquet_field *fields = (void *)e->fields.data;

    assert(array->n_children || path->count);
    if (!array->n_children) return write_column(e, &fields[e->writer.next_field], path);
    for (int64_t i = 0; i < array->n_children; i++) {
        path->arrays[path->count++] = array->children[i];
        TRY(write_leaves(e, array->children[i], path));
        path->count--;
    }
    return SDB_OK;
}

static sdb_status write_footer(struct exporter *e)
{
    struct parquet_field *fields = (void *)e->fields.data;

    for (unsigned i = 0; i < e->writer.field_count; i++)
        TRY(sdb__geometry_export_finish(&e->geometries[i], &fields[i], &e->arena));
    return sdb__parquet_writer_finish(&e->writer);
}

static sdb_status write_file(struct exporter *e)
{
    TRY(describe_fields(e));
    TRY(describe_geometries(e));
    TRY(sdb__parquet_writer_begin(&e->writer));
    for (;;) {
        struct ArrowArray batch;
        sdb_status status;

        TRY(sdb__arrow_next(&e->stream, &batch));
        if (!batch.release) return write_footer(e);
        status = write_leaves(e, &batch, &(struct arrow_path){0});
        batch.release(&batch);
        TRY(status);
    }
}

sdb_status sdb__parquet_export(sdb_stmt *stmt, const sdb_parquet_options *options,
                               sdb_status (*write)(void *context, const void *data, size_t size),
                               void *context, uint64_t *out_rows)
{
    struct exporter e = {.stmt = stmt};
    uint64_t group_rows = 0;
    sdb_status status;

    if (!sdb_stmt_columns(stmt))
        return FAIL(SDB_INVALID, "sdb_parquet_export: the statement has no result columns");
    e.arena.allocator = e.wkb.allocator = stmt->sql->allocator;
    e.writer = (struct parquet_writer){.allocator = e.arena.allocator, .write = write,
                                       .context = context};
    TRY(apply_options(&e, options, &group_rows));
    TRY(sdb__arrow_open(stmt, group_rows, GROUP_MEMORY, e.uses_nanos, &e.stream));
    status = write_file(&e);
    if (status == SDB_OK && out_rows) *out_rows = e.writer.rows;
    e.stream.release(&e.stream);
    sdb__parquet_writer_done(&e.writer);
    sdb__buffer_done(e.arena.allocator, &e.values);
    sdb__buffer_done(e.arena.allocator, &e.wide);
    sdb__buffer_done(e.arena.allocator, &e.fields);
    sdb__buffer_done(e.arena.allocator, &e.levels);
    sdb__arena_done(&e.wkb);
    sdb__arena_done(&e.arena);
    return status;
}

sdb_status sdb_parquet_export(sdb_stmt *stmt, const sdb_parquet_options *options,
                              sdb_parquet_write_fn write, void *context, uint64_t *out_rows)
{
    struct caller_output out = {write, context};

    if (!stmt || !write) return FAIL(SDB_INVALID, "sdb_parquet_export: an argument is NULL");
    return sdb__parquet_export(stmt, options, pass_bytes, &out, out_rows);
}
