/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_field.c: the format strings and layouts of the Arrow C data interface. */
#include "sql-lite-frontend/files/parquet/arrow_field.h"

#include <stdalign.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/files/parquet/type_hint.h"
#include "sql-lite-frontend/types/typed_value.h"

enum { VIEW_SIZE = 16, VIEW_INLINE_MAX = 12, DECIMAL_SIZE_MAX = 32, DAY_MILLIS = 86400000 };

/* ---- schemas ------------------------------------------------------------------------------ */

/* A format that ends with a colon is followed by parameters. */
static const struct format {
    const char *text;
    uint8_t layout, size, physical, kind, scale;
} formats[] = {
    {"n", LAYOUT_NULL, 0, PHYSICAL_INT64, KIND_TEXT, 0},
    {"b", LAYOUT_BITS, 0, PHYSICAL_BOOLEAN, KIND_BOOLEAN, 0},
    {"c", LAYOUT_SIGNED, 1, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"s", LAYOUT_SIGNED, 2, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"i", LAYOUT_SIGNED, 4, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"l", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"C", LAYOUT_UNSIGNED, 1, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"S", LAYOUT_UNSIGNED, 2, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"I", LAYOUT_UNSIGNED, 4, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"L", LAYOUT_UNSIGNED, 8, PHYSICAL_INT64, KIND_UINT64, 0},
    {"e", LAYOUT_FIXED, 2, PHYSICAL_FIXED, KIND_REAL, 0},
    {"f", LAYOUT_SIGNED, 4, PHYSICAL_FLOAT, KIND_REAL, 0},
    {"g", LAYOUT_SIGNED, 8, PHYSICAL_DOUBLE, KIND_REAL, 0},
    {"z", LAYOUT_STRING, 4, PHYSICAL_BYTE_ARRAY, KIND_BLOB, 0},
    {"Z", LAYOUT_STRING, 8, PHYSICAL_BYTE_ARRAY, KIND_BLOB, 0},
    {"u", LAYOUT_STRING, 4, PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0},
    {"U", LAYOUT_STRING, 8, PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0},
    {"vz", LAYOUT_VIEW, VIEW_SIZE, PHYSICAL_BYTE_ARRAY, KIND_BLOB, 0},
    {"vu", LAYOUT_VIEW, VIEW_SIZE, PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0},
    {"w:", LAYOUT_FIXED, 0, PHYSICAL_FIXED, KIND_BLOB, 0},
    {"d:", LAYOUT_DECIMAL, 0, PHYSICAL_FIXED, KIND_DECIMAL, 0},
    {"tdD", LAYOUT_SIGNED, 4, PHYSICAL_INT32, KIND_DATE, 0},
    {"tdm", LAYOUT_SIGNED, 8, PHYSICAL_INT32, KIND_DATE, 0},
    {"tts", LAYOUT_SIGNED, 4, PHYSICAL_INT64, KIND_TIME, 0},
    {"ttm", LAYOUT_SIGNED, 4, PHYSICAL_INT64, KIND_TIME, 3},
    {"ttu", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIME, 6},
    {"ttn", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIME, 9},
    {"tss:", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIMESTAMP, 0},
    {"tsm:", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIMESTAMP, 3},
    {"tsu:", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIMESTAMP, 6},
    {"tsn:", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_TIMESTAMP, 9},
    {"tDs", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_INTEGER, 0},
    {"tDm", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_INTEGER, 3},
    {"tDu", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_INTEGER, 6},
    {"tDn", LAYOUT_SIGNED, 8, PHYSICAL_INT64, KIND_INTEGER, 9},
    {"tin", LAYOUT_FIXED, 16, PHYSICAL_FIXED, KIND_INTERVAL, 9},
    {"+l", LAYOUT_LIST, 4, 0, 0, 0},
    {"+L", LAYOUT_LIST, 8, 0, 0, 0},
    {"+w:", LAYOUT_FIXED_LIST, 0, 0, 0, 0},
    {"+m", LAYOUT_MAP, 4, 0, 0, 0},
    {"+s", LAYOUT_STRUCT, 0, 0, 0, 0},
    {NULL, 0, 0, 0, 0, 0}};

/* Reads up to three numbers that commas separate. Returns their count, or 0 if it is malformed. */
static unsigned read_parameters(const char *at, uint32_t out[3])
{
    for (unsigned count = 0; count < 3 && ascii_is_digit(*at); at++) {
        for (out[count] = 0; ascii_is_digit(*at) && out[count] < INT32_MAX / 10; at++)
            out[count] = 10 * out[count] + (uint32_t)(*at - '0');
        count++;
        if (*at != ',') return *at ? 0 : count;
    }
    return 0;
}

static bool parse_format(const char *text, struct arrow_field *out)
{
    const size_t size = strcspn(text, ":") + (strchr(text, ':') != NULL);
    const struct format *f = formats;
    uint32_t numbers[3] = {0, 0, 128};
    unsigned count;

    while (f->text && (strlen(f->text) != size || memcmp(f->text, text, size) != 0)) f++;
    if (!f->text) return false;
    out->layout = f->layout;
    out->size = f->size;
    out->type = (struct parquet_type){f->physical, f->kind, 0, f->scale, 0};
    out->is_duration = strncmp(text, "tD", 2) == 0;
    if (f->kind == KIND_TIMESTAMP && text[size]) out->type.kind = KIND_INSTANT;
    if (f->size || text[size - 1] != ':') return true;
    count = read_parameters(text + size, numbers);
    out->size = f->layout == LAYOUT_DECIMAL ? numbers[2] / 8 : numbers[0];
    if (f->layout != LAYOUT_DECIMAL) return count == 1;
    out->type.precision = (uint8_t)numbers[0];
    out->type.scale = (uint8_t)numbers[1];
    return count >= 2 && numbers[0] && numbers[0] <= PARQUET_PRECISION_MAX &&
           numbers[1] <= numbers[0] && out->size && out->size <= DECIMAL_SIZE_MAX;
}

static bool has_valid_children(const struct arrow_field *field, const struct ArrowSchema *schema)
{
    if (schema->dictionary && field->type.kind != KIND_INTEGER && field->type.kind != KIND_UINT64)
        return false;
    if (field->layout != LAYOUT_STRUCT) return schema->n_children == (field->layout >= LAYOUT_LIST);
    return schema->n_children >= 0 && schema->n_children <= UINT16_MAX;
}

sdb_status sdb__arrow_field_parse(struct arena *arena, const struct ArrowSchema *schema,
                                  unsigned depth, struct arrow_field *out)
{
    *out = (struct arrow_field){.name = schema->name ? schema->name : ""};
    if (depth > ARROW_DEPTH_MAX)
        return FAIL(SDB_LIMIT, "an Arrow type is nested more than %d levels deep", ARROW_DEPTH_MAX);
    if (!schema->format || !parse_format(schema->format, out) || !has_valid_children(out, schema))
        return FAIL(SDB_INVALID, "column \"%.60s\": the Arrow type \"%.20s\" is not supported",
                    out->name, schema->format ? schema->format : "");
    out->child_count = (unsigned)schema->n_children;
    out->children = sdb__arena_alloc(arena, (out->child_count + 1) * sizeof *out->children);
    if (!out->children) return SDB_NOMEM;
    for (unsigned i = 0; i < out->child_count; i++)
        TRY(sdb__arrow_field_parse(arena, schema->children[i], depth + 1, &out->children[i]));
    if (out->layout == LAYOUT_MAP && out->children->child_count != 2)
        return FAIL(SDB_INVALID, "column \"%.60s\": a map must have keys and values", out->name);
    if (!schema->dictionary) return SDB_OK;
    out->dictionary = out->children;
    return sdb__arrow_field_parse(arena, schema->dictionary, depth + 1, out->dictionary);
}

/* Reads a count or a size of the metadata. A negative one is taken as 0. */
static size_t take_metadata_size(const char **at)
{
    int32_t size;

    memcpy(&size, *at, sizeof size);
    *at += sizeof size;
    return size < 0 ? 0 : (size_t)size;
}

sdb_status sdb__arrow_field_read_hints(struct arena *arena, const struct ArrowSchema *schema,
                                       struct arrow_field *field)
{
    const char *at = schema->metadata;
    struct embedding vector;

    for (size_t left = at ? take_metadata_size(&at) : 0; left; left--) {
        size_t size = take_metadata_size(&at);
        const bool is_hint = size == strlen(TYPE_HINT_KEY) && memcmp(at, TYPE_HINT_KEY, size) == 0;

        at += size;
        size = take_metadata_size(&at);
        if (is_hint && size < TYPE_HINT_SIZE) {
            field->type_hint = sdb__string_keep(arena, at, size);
            if (!field->type_hint) return SDB_NOMEM;
        }
        at += size;
    }
    if ((field->layout == LAYOUT_LIST || field->layout == LAYOUT_FIXED_LIST) &&
        sdb__type_hint_read_vector(field->type_hint, sdb__arrow_field_type(field->children),
                                   &vector))
        field->vector_format = (uint8_t)vector.format;
    for (unsigned i = 0; i < field->child_count; i++)
        TRY(sdb__arrow_field_read_hints(arena, schema->children[i], &field->children[i]));
    return SDB_OK;
}

void sdb__arrow_field_use_intervals(struct arrow_field *field)
{
    if (field->dictionary)
        sdb__arrow_field_use_intervals(field->dictionary);
    else if (field->is_duration)
        field->type.kind = KIND_INTERVAL;
    for (unsigned i = 0; i < field->child_count; i++)
        sdb__arrow_field_use_intervals(&field->children[i]);
}

const struct parquet_type *sdb__arrow_field_type(const struct arrow_field *field)
{
    while (field->dictionary) field = field->dictionary;
    return field->layout < LAYOUT_LIST ? &field->type : NULL;
}

/* ---- arrays ------------------------------------------------------------------------------- */

static sdb_status expect(bool is_valid)
{
    return is_valid ? SDB_OK : FAIL(SDB_INVALID, "the Arrow array does not match its schema");
}

sdb_status sdb__arrow_field_check(const struct arrow_field *field, const struct ArrowArray *array,
                                  int64_t length)
{
    static const uint8_t buffer_counts[] = {0, 2, 2, 2, 2, 2, 3, 3, 2, 1, 2, 1}; /* by layout */
    const int64_t buffers = buffer_counts[field->layout];
    int64_t end = 0;

    TRY(expect(array && array->length >= length && array->offset >= 0 &&
               !__builtin_add_overflow(array->offset, array->length, &end) &&
               array->n_buffers >= buffers && array->n_children == field->child_count));
    TRY(expect(buffers < 2 || !array->length || array->buffers[1]));
    for (unsigned i = 0; i < field->child_count; i++)
        TRY(sdb__arrow_field_check(&field->children[i], array->children[i],
                                   field->layout == LAYOUT_STRUCT ? end : 0));
    return field->dictionary ? sdb__arrow_field_check(field->dictionary, array->dictionary, 0)
                             : SDB_OK;
}

/* One row of an array. `index` includes the array's offset. */
struct arrow_cell {
    const struct arrow_field *field;
    const struct ArrowArray *array;
    int64_t index;
};

static struct arrow_cell child_cell(struct arrow_cell c, unsigned child, int64_t row)
{
    const struct ArrowArray *array = c.array->children[child];

    return (struct arrow_cell){&c.field->children[child], array, array->offset + row};
}

static bool bit_at(const void *bits, int64_t i)
{
    return ((const uint8_t *)bits)[i / 8] >> i % 8 & 1;
}

static bool is_null(struct arrow_cell c)
{
    return c.field->layout == LAYOUT_NULL ||
           (c.array->null_count && c.array->buffers[0] && !bit_at(c.array->buffers[0], c.index));
}

static const uint8_t *slot_of(struct arrow_cell c)
{
    return (const uint8_t *)c.array->buffers[1] + c.index * c.field->size;
}

static int64_t integer_of(struct arrow_cell c)
{
    const bool is_signed = c.field->layout != LAYOUT_UNSIGNED;
    const uint8_t *at = slot_of(c);

    switch (c.field->size) {
    case 1: return is_signed && *at >= 128 ? *at - 256 : *at;
    case 2: return is_signed ? (int16_t)get_u16(at) : get_u16(at);
    case 4: return is_signed ? (int32_t)get_u32(at) : (int64_t)get_u32(at);
    default: return (int64_t)get_u64(at);
    }
}

/* Follows dictionaries to the cell that has the value. */
static sdb_status resolve(struct arrow_cell *c)
{
    while (c->field->dictionary && !is_null(*c)) {
        const struct ArrowArray *values = c->array->dictionary;
        const int64_t code = integer_of(*c);

        TRY(expect(code >= 0 && code < values->length));
        *c = (struct arrow_cell){c->field->dictionary, values, values->offset + code};
    }
    return SDB_OK;
}

static sdb_status range_of(struct arrow_cell c, int64_t *out_from, int64_t *out_to)
{
    const bool is_fixed = c.field->layout == LAYOUT_FIXED_LIST;

    *out_from = is_fixed ? c.index * c.field->size : integer_of(c);
    c.index++;
    *out_to = is_fixed ? c.index * c.field->size : integer_of(c);
    return expect(*out_from >= 0 && *out_from <= *out_to &&
                  (c.field->layout == LAYOUT_STRING ? *out_to - *out_from <= INT32_MAX
                                                    : *out_to <= c.array->children[0]->length));
}

/* A long view is a size, a prefix, the number of a buffer and an offset in it. */
static sdb_status read_view(struct arrow_cell c, struct value *out)
{
    const uint8_t *view = slot_of(c);
    const uint32_t size = get_u32(view), buffer = get_u32(view + 8);

    *out = value_blob(view + 4, size);
    if (size <= VIEW_INLINE_MAX) return SDB_OK;
    TRY(expect(buffer < c.array->n_buffers - 3));
    out->data = (const uint8_t *)c.array->buffers[2 + buffer] + get_u32(view + 12);
    return SDB_OK;
}

/* The raw value (parquet_convert.h) of a cell that is neither NULL nor nested. */
static sdb_status read_raw(struct arrow_cell c, uint8_t scratch[DECIMAL_SIZE_MAX],
                           struct value *out)
{
    const uint32_t size = c.field->size;
    int64_t from, to;

    switch (c.field->layout) {
    case LAYOUT_BITS: *out = value_int(bit_at(c.array->buffers[1], c.index)); break;
    case LAYOUT_FIXED: *out = value_blob(slot_of(c), size); break;
    case LAYOUT_VIEW: return read_view(c, out);
    case LAYOUT_STRING:
        TRY(range_of(c, &from, &to));
        *out = from < to
                   ? value_blob((const uint8_t *)c.array->buffers[2] + from, (size_t)(to - from))
                   : value_blob("", 0);
        break;
    case LAYOUT_DECIMAL:
        for (uint32_t i = 0; i < size; i++) scratch[i] = slot_of(c)[size - 1 - i];
        *out = value_blob(scratch, size);
        break;
    default:
        *out = value_int(integer_of(c));
        if (c.field->type.kind == KIND_DATE && size == 8)
            out->i = out->i / DAY_MILLIS - (out->i % DAY_MILLIS < 0);
    }
    return SDB_OK;
}

/* The text of a duration, or of months, days and nanoseconds, in a cell that is not NULL. */
static sdb_status read_interval(struct arrow_cell c, struct arena *texts, struct value *out)
{
    const uint8_t *slot = slot_of(c);
    int64_t ticks = (int64_t)get_u64(c.field->is_duration ? slot : slot + 8), per_second = 1;
    struct interval span = {0};

    for (unsigned i = 0; i < c.field->type.scale; i++) per_second *= 10;
    if (c.field->is_duration) {
        const int64_t days = ticks / per_second / DATETIME_DAY_S;

        if (days < INT32_MIN || days > INT32_MAX)
            return FAIL(SDB_INVALID, "a duration is too long for an INTERVAL");
        span.days = (int32_t)days;
        ticks %= per_second * DATETIME_DAY_S;
    } else {
        span = (struct interval){(int32_t)get_u32(slot), (int32_t)get_u32(slot + 4), 0};
    }
    if (per_second > 1000000 && ticks % 1000)
        return FAIL(SDB_INVALID, "an INTERVAL cannot hold nanoseconds; round to microseconds");
    span.micros = per_second > 1000000 ? ticks / 1000 : ticks * (1000000 / per_second);
    return sdb__interval_to_value(texts, span, out);
}

/* ---- nested values ------------------------------------------------------------------------ */

static sdb_status add_json(struct json_writer *w, struct arrow_cell c);

static sdb_status add_entry(struct json_writer *w, struct arrow_cell entry)
{
    const size_t start = w->out.buffer.size;

    TRY(add_json(w, child_cell(entry, 0, entry.index)));
    TRY(sdb__parquet_json_make_key(w, start));
    TRY(json_add_char(w, ':'));
    return add_json(w, child_cell(entry, 1, entry.index));
}

static sdb_status add_container(struct json_writer *w, struct arrow_cell c)
{
    const enum arrow_layout layout = c.field->layout;
    int64_t from = 0, to = c.field->child_count;

    if (layout != LAYOUT_STRUCT) TRY(range_of(c, &from, &to));
    TRY(json_add_char(w, layout >= LAYOUT_MAP ? '{' : '['));
    for (int64_t i = from; i < to; i++) {
        const struct arrow_cell item = layout == LAYOUT_STRUCT ? child_cell(c, (unsigned)i, c.index)
                                                         : child_cell(c, 0, i);

        if (i > from) TRY(json_add_char(w, ','));
        if (layout == LAYOUT_STRUCT) {
            TRY(sdb__parquet_json_string(w, item.field->name, strlen(item.field->name)));
            TRY(json_add_char(w, ':'));
        }
        TRY(layout == LAYOUT_MAP ? add_entry(w, item) : add_json(w, item));
    }
    return json_add_char(w, layout >= LAYOUT_MAP ? '}' : ']');
}

static sdb_status add_json(struct json_writer *w, struct arrow_cell c)
{
    uint8_t scratch[DECIMAL_SIZE_MAX];
    struct value raw;

    TRY(resolve(&c));
    if (is_null(c)) return sdb__parquet_json_add(w, "null", 4);
    if (c.field->layout >= LAYOUT_LIST) return add_container(w, c);
    if (c.field->type.kind == KIND_INTERVAL) {
        sdb__arena_reset(&w->scratch);
        TRY(read_interval(c, &w->scratch, &raw));
        return sdb__parquet_json_string(w, raw.data, raw.size);
    }
    TRY(read_raw(c, scratch, &raw));
    return sdb__parquet_json_value(w, &c.field->type, raw);
}

/* ---- vectors ------------------------------------------------------------------------------ */

static sdb_status read_value(struct arrow_reading *reading, struct arrow_cell c, struct value *out)
{
    uint8_t scratch[DECIMAL_SIZE_MAX];

    TRY(resolve(&c));
    *out = value_null();
    if (is_null(c)) return SDB_OK;
    if (c.field->type.kind == KIND_INTERVAL) return read_interval(c, &reading->texts, out);
    if (c.field->layout < LAYOUT_LIST) {
        TRY(read_raw(c, scratch, out));
        return sdb__parquet_convert(&c.field->type, &reading->texts, out);
    }
    writer_reset(&reading->json.out);
    TRY(add_container(&reading->json, c));
    *out = value_text(reading->json.out.buffer.data, reading->json.out.buffer.size);
    if (!c.field->vector_format) return sdb__value_keep(&reading->texts, out);
    return sdb__embedding_cast(&(struct embedding){.format = c.field->vector_format},
                               &reading->texts, out);
}

/* Integers, doubles and dates need no tagged values, and those of 64 bits are not even copied. */
static bool read_numbers(struct arrow_cell c, unsigned count, struct vector_buffer *buffer,
                         struct vector *out)
{
    const struct parquet_type *type = &c.field->type;
    const bool is_real = type->physical == PHYSICAL_DOUBLE, is_date = type->kind == KIND_DATE;
    bool has_nulls = false, is_outside = false;

    if (c.field->dictionary || (type->kind != KIND_INTEGER && !is_real && !is_date) ||
        (is_date && c.field->size == 8))
        return false;
    *out = (struct vector){.type = is_real ? VECTOR_REAL : is_date ? VECTOR_DATE : VECTOR_INT,
                           .ints = buffer->ints};
    if (c.field->size == 8 && (uintptr_t)slot_of(c) % alignof(int64_t) == 0)
        out->ints = (const void *)slot_of(c);
    else
        for (unsigned i = 0; i < count; i++)
            buffer->ints[i] = integer_of((struct arrow_cell){c.field, c.array, c.index + i});
    for (unsigned i = 0; (c.array->null_count || is_real || is_date) && i < count; i++, c.index++) {
        buffer->nulls[i] = is_null(c) || (is_real && out->reals[i] != out->reals[i]);
        has_nulls |= buffer->nulls[i];
        is_outside |= is_date && (out->ints[i] < VECTOR_DATE_MIN || out->ints[i] > VECTOR_DATE_MAX);
    }
    if (has_nulls) out->nulls = buffer->nulls;
    return !is_outside;
}

sdb_status sdb__arrow_field_read(struct arrow_reading *reading, const struct arrow_field *field,
                                 const struct ArrowArray *array, int64_t first, unsigned count,
                                 struct vector_buffer *buffer, struct vector *out)
{
    struct arrow_cell c = {field, array, array->offset + first};

    if (read_numbers(c, count, buffer, out)) return SDB_OK;
    for (unsigned i = 0; i < count; i++, c.index++) TRY(read_value(reading, c, &buffer->values[i]));
    for (unsigned i = 0; i < count && field->nested.type; i++)
        TRY(sdb__typed_cast(&reading->texts, field->nested, field->nested, &buffer->values[i]));
    sdb__vector_from_values(buffer->values, (struct selection){sdb__vector_all, count}, buffer,
                            out);
    return SDB_OK;
}
