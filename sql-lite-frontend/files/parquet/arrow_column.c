/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_column.c: SQL values and typed vectors in Arrow's layout. */
#include "sql-lite-frontend/files/parquet/arrow_column.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/typed_value.h"

__extension__ typedef __int128 int128;

static const sdb_allocator *const memory = &sdb__mem_default;

void sdb__arrow_column_clear(struct arrow_column *c)
{
    struct arrow_column kept = {.format = c->format, .strict = c->strict, .name = c->name,
                                .is_declared = c->is_declared, .has_nanos = c->has_nanos,
                                .is_duration = c->is_duration, .expected = c->expected,
                                .children = c->children, .child_count = c->child_count};

    sdb__mem_free(memory, c->there);
    sdb__mem_free(memory, c->numbers);
    sdb__mem_free(memory, c->ends);
    sdb__mem_free(memory, c->bytes);
    if (c->texts.allocator) sdb__arena_done(&c->texts);
    for (unsigned i = 0; i < c->child_count; i++) sdb__arrow_column_clear(&c->children[i]);
    kept.has_documents = c->has_documents;
    kept.vector_format = c->vector_format;
    memcpy(kept.type_hint, c->type_hint, sizeof kept.type_hint);
    *c = kept;
}

static bool has_bytes(const struct arrow_column *c) { return c->format == 'u' || c->format == 'z'; }

struct buffer_sizes {
    size_t validity, numbers, ends;
};

/* A column whose type is still unknown gets the buffers of both layouts. */
static struct buffer_sizes buffer_sizes_for(const struct arrow_column *c, uint64_t rows)
{
    const bool may_have_bytes = !c->format || has_bytes(c) || c->format == 'L';
    const size_t width = c->format == 'd' || c->format == 'i' ? sizeof(int128)
                         : c->format == 'f'                   ? sizeof(float) : sizeof(int64_t);

    return (struct buffer_sizes){rows / 8 + 1, (has_bytes(c) ? 1 : rows + 1) * width,
                                 (may_have_bytes ? rows + 2 : 1) * sizeof *c->ends};
}

sdb_status sdb__arrow_column_begin(struct arrow_column *c, uint64_t rows)
{
    const struct buffer_sizes sizes = buffer_sizes_for(c, rows);

    c->there = sdb__mem_zalloc(memory, sizes.validity, 1);
    c->numbers = sdb__mem_zalloc(memory, sizes.numbers, 1);
    c->ends = sdb__mem_zalloc(memory, sizes.ends, 1);
    c->texts.allocator = memory;
    c->room = rows;
    if (!c->there || !c->numbers || !c->ends) return SDB_NOMEM;
    for (unsigned i = 0; i < c->child_count; i++) TRY(sdb__arrow_column_begin(&c->children[i], 1));
    return sdb__mem_reserve(memory, (void *)&c->bytes, &c->capacity, 64, 1);
}

/* Frees `old`, also after a failure. The new bytes are zero. */
static void *enlarge_buffer(void *old, size_t used, size_t size)
{
    void *larger = sdb__mem_zalloc(memory, size, 1);

    assert(used <= size);
    if (larger) memcpy(larger, old, used);
    sdb__mem_free(memory, old);
    return larger;
}

sdb_status sdb__arrow_column_grow(struct arrow_column *c, uint64_t rows, uint64_t capacity)
{
    const struct buffer_sizes used = buffer_sizes_for(c, rows);
    const struct buffer_sizes sizes = buffer_sizes_for(c, capacity);

    c->there = enlarge_buffer(c->there, used.validity, sizes.validity);
    c->numbers = enlarge_buffer(c->numbers, used.numbers, sizes.numbers);
    c->ends = enlarge_buffer(c->ends, used.ends, sizes.ends);
    c->room = capacity;
    return c->there && c->numbers && c->ends ? SDB_OK : SDB_NOMEM;
}

bool sdb__arrow_column_is_inferred(const struct arrow_column *c)
{
    for (unsigned i = 0; i < c->child_count; i++)
        if (sdb__arrow_column_is_inferred(&c->children[i])) return true;
    if (c->format == 't' || c->format == 'T') return !c->has_nanos;
    return !c->format || (c->format == 'l' && !c->is_declared) || c->is_duration;
}

static sdb_status fail_inexact(const struct arrow_column *c)
{
    return FAIL(SDB_INVALID,
                "column \"%s\" has a value that its Arrow type cannot represent; use CAST",
                c->name);
}

/* ---- numbers and text --------------------------------------------------------------------- */

static bool fits_int64(double real)
{
    return real >= -0x1p63 && real < 0x1p63 && (double)(int64_t)real == real;
}

static bool fits_float64(int64_t integer)
{
    return fits_int64((double)integer) && (int64_t)(double)integer == integer;
}

static sdb_status put_as_real(struct arrow_column *c, uint64_t row, int64_t integer)
{
    const double real = (double)integer;

    if (!fits_float64(integer)) return fail_inexact(c);
    memcpy(&c->numbers[row], &real, sizeof real);
    return SDB_OK;
}

static sdb_status widen_to_reals(struct arrow_column *c, uint64_t rows)
{
    for (uint64_t i = 0; i < rows; i++) TRY(put_as_real(c, i, c->numbers[i]));
    c->format = 'g';
    return SDB_OK;
}

sdb_status sdb__arrow_column_settle(struct arrow_column *c, uint64_t rows)
{
    for (unsigned i = 0; i < c->child_count; i++)
        TRY(sdb__arrow_column_settle(&c->children[i], c->children[i].length));
    if (!c->format) c->format = c->expected;
    if (!c->format) c->format = 'u';
    if (c->format != 'l' || c->expected != 'g') return SDB_OK;
    for (uint64_t i = 0; i < rows; i++)
        if (!fits_float64(c->numbers[i])) return SDB_OK;
    return widen_to_reals(c, rows);
}

static sdb_status number_to_text(struct arrow_column *c, struct value *v)
{
    const struct value number = *v;

    sdb__arena_reset(&c->texts);
    return sdb__value_to_text(&c->texts, &number, v);
}

static sdb_status add_bytes(struct arrow_column *c, struct value v, uint64_t row)
{
    if (value_is_number(&v)) TRY(number_to_text(c, &v));
    if (c->format == 'u' && !sdb__parquet_is_utf8(v.data, v.size))
        return FAIL(SDB_INVALID, "column \"%s\" has text that is not valid UTF-8; CAST it AS BLOB",
                    c->name);
    if (v.size > INT32_MAX - c->size)
        return FAIL(SDB_LIMIT,
                    "column \"%s\" has a value larger than 1 GiB, the limit for Arrow export",
                    c->name);
    TRY(sdb__mem_reserve(memory, (void *)&c->bytes, &c->capacity, c->size + v.size, 1));
    if (v.size) memcpy(c->bytes + c->size, v.data, v.size);
    c->size += v.size;
    c->ends[row + 1] = (int32_t)c->size;
    return SDB_OK;
}

/* ---- the types of STRICT tables ----------------------------------------------------------- */

static sdb_status put_timestamp(struct arrow_column *c, const struct value *v, uint64_t row,
                                bool is_settled)
{
    struct datetime t;
    int128 nanos;

    TRY(c->format == 'T' ? sdb__time_from_value(v, &t) : sdb__datetime_from_value(v, &t));
    if (!c->has_nanos && t.nanos % 1000 == 0) {
        c->numbers[row] = datetime_micros(t);
        return SDB_OK;
    }
    if (!c->has_nanos && is_settled)
        return FAIL(SDB_INVALID, "column \"%s\" has a value that needs nanoseconds, but its first "
                    "rows chose microseconds; use a larger batch, CAST it AS TEXT, or export "
                    "Parquet with --nanoseconds", c->name);
    for (uint64_t i = 0; !c->has_nanos && i < row; i++)
        if (__builtin_mul_overflow(c->numbers[i], 1000, &c->numbers[i])) return fail_inexact(c);
    c->has_nanos = true;
    nanos = (int128)t.seconds * 1000000000 + t.nanos;
    c->numbers[row] = (int64_t)nanos;
    return c->numbers[row] == nanos ? SDB_OK : fail_inexact(c);
}

/* Arrow's layout is months, days and nanoseconds. */
static sdb_status put_month_day_nano(struct arrow_column *c, const struct value *v, uint64_t row)
{
    struct interval span;

    TRY(sdb__interval_from_value(v, &span));
    memcpy(&c->numbers[2 * row], (int32_t[]){span.months, span.days}, sizeof *c->numbers);
    return __builtin_mul_overflow(span.micros, 1000, &c->numbers[2 * row + 1]) ? fail_inexact(c)
                                                                               : SDB_OK;
}

static struct interval interval_at(const struct arrow_column *c, uint64_t row)
{
    int32_t counts[2];

    memcpy(counts, &c->numbers[2 * row], sizeof counts);
    return (struct interval){counts[0], counts[1], c->numbers[2 * row + 1] / 1000};
}

sdb_status sdb__arrow_column_to_durations(struct arrow_column *c, uint64_t rows, bool is_settled)
{
    assert(c->format == 'i' && c->is_duration);
    for (uint64_t i = 0; !is_settled && c->is_duration && i < rows; i++)
        c->is_duration = !interval_at(c, i).months;
    for (uint64_t i = 0; c->is_duration && i < rows; i++) {
        const struct interval span = interval_at(c, i);
        const int128 micros = (int128)span.days * DATETIME_DAY_US + span.micros;

        c->numbers[i] = (int64_t)micros;
        if (span.months || c->numbers[i] != micros) return fail_inexact(c);
    }
    return SDB_OK;
}

/* False: the text is not in the form that the type stores, with exactly its digits and places. */
static bool put_decimal(struct arrow_column *c, const struct value *v, uint64_t row)
{
    const unsigned places = c->strict.places;
    const uint32_t first = v->size && v->data[0] == '-';
    const uint32_t point = places ? v->size - places - 1 : v->size;
    unsigned digits = 0;
    int128 n = 0;

    if (point > v->size || point <= first || (places && v->data[point] != '.')) return false;
    for (uint32_t i = first; i < v->size; i++) {
        if (i == point) continue;
        digits += n || v->data[i] != '0';
        if (!ascii_is_digit(v->data[i]) || digits > c->strict.precision) return false;
        n = 10 * n + (v->data[i] - '0');
    }
    if (first) n = -n;
    memcpy(&c->numbers[2 * row], &n, sizeof n);
    return true;
}

/* A compound query, or a damaged file, may have values of other types in such a column. */
static sdb_status add_strict(struct arrow_column *c, struct value v, uint64_t row, bool is_settled)
{
    sdb_status status;

    if (c->format == 'd' && v.type == VALUE_TEXT && put_decimal(c, &v, row)) return SDB_OK;
    if (c->format != 'b' && value_is_number(&v))
        TRY(number_to_text(c, &v));
    else
        sdb__arena_reset(&c->texts);
    status = sdb__strict_take(c->strict, &c->texts, &v);
    TRY(status == SDB_END ? fail_inexact(c) : status);
    if (c->format == 'i') return put_month_day_nano(c, &v, row);
    if (c->format == 't' || c->format == 'T') return put_timestamp(c, &v, row, is_settled);
    if (c->format == 'd') return put_decimal(c, &v, row) ? SDB_OK : fail_inexact(c);
    if (c->format == 'b')
        ((uint8_t *)c->numbers)[row / 8] |= (uint8_t)(v.i << row % 8);
    else
        ((int32_t *)c->numbers)[row] = sdb__strict_days(v.data);
    return SDB_OK;
}

/* ---- lists and structs -------------------------------------------------------------------- */

static sdb_status add_to_child(struct arrow_column *c, unsigned number, struct json member,
                               bool is_settled)
{
    struct arrow_column *child = &c->children[number];
    struct value v;

    if (child->length == INT32_MAX)
        return FAIL(SDB_LIMIT, "column \"%s\" has 2^31 elements in one Arrow batch", c->name);
    if (child->length == child->room)
        TRY(sdb__arrow_column_grow(child, child->length, 2 * child->length));
    sdb__arena_reset(&c->texts);
    TRY(sdb__member_read(&c->texts, member, sdb__nested_type(c->strict)->fields[number].type, &v));
    return sdb__arrow_column_add(child, v, child->length++, is_settled);
}

/* The fields of a NULL struct are NULL, and a NULL list has no elements. */
static sdb_status add_nested(struct arrow_column *c, struct value v, uint64_t row, bool is_settled)
{
    struct json_steps steps;
    bool has_more = true;

    TRY(sdb__nested_open(&v, &steps));
    if (v.type == VALUE_NULL) {
        c->nulls++;
    } else {
        c->there[row / 8] |= (uint8_t)(1u << row % 8);
        c->size += v.size; /* which limits the batch */
    }
    if (c->format == 'L') {
        while (sdb__json_next(&steps)) TRY(add_to_child(c, 0, steps.value, is_settled));
        c->ends[row + 1] = (int32_t)c->children->length;
        return SDB_OK;
    }
    for (unsigned i = 0; i < c->child_count; i++) {
        has_more = has_more && sdb__json_next(&steps);
        TRY(add_to_child(c, i, has_more ? steps.value : null_member(), is_settled));
    }
    return SDB_OK;
}

static sdb_status add_shaped_document(struct arrow_column *c, struct value v, uint64_t row,
                                      bool is_settled)
{
    struct arena arena = {.allocator = memory};
    sdb_status status = SDB_OK;
    struct json whole;

    if (v.type == VALUE_TEXT && v.size && sdb__json_whole(v.data, v.size, &whole))
        status = sdb__nested_check_loss(&arena, whole, c->strict);
    if (status == SDB_OK)
        status = sdb__nested_cast(&arena, strict_of(STRICT_JSON), c->strict, false, &v);
    if (status == SDB_INVALID || status == SDB_CONSTRAINT)
        status = sdb__status_add(SDB_INVALID, "column \"%s\" needs a cast to JSON", c->name);
    if (status == SDB_OK) status = add_nested(c, v, row, is_settled);
    sdb__arena_done(&arena);
    return status;
}

/* ---- vectors ------------------------------------------------------------------------------ */

static void set_bits(uint8_t *bits, uint64_t from, uint64_t to)
{
    for (; from < to && from % 8; from++) bits[from / 8] |= (uint8_t)(1u << from % 8);
    for (; from < to && to % 8; to--) bits[(to - 1) / 8] |= (uint8_t)(1u << (to - 1) % 8);
    memset(bits + from / 8, 0xff, (to - from) / 8);
}

static sdb_status add_elements(struct arrow_column *c, const struct embedding *vector)
{
    struct arrow_column *child = c->children;
    const uint64_t first = child->length, end = first + vector->dimensions;

    assert(c->child_count == 1 && (child->format == 'f' || child->format == 'g'));
    if (end > INT32_MAX)
        return FAIL(SDB_LIMIT, "column \"%s\" has 2^31 elements in one Arrow batch", c->name);
    if (end > child->room) TRY(sdb__arrow_column_grow(child, first, 2 * end));
    if (child->format == 'f' && vector->format != EMBEDDING_FLOAT64) {
        sdb__embedding_floats(vector, 0, vector->dimensions, (float *)child->numbers + first);
    } else {
        for (uint32_t i = 0; i < vector->dimensions; i++) {
            const double number = sdb__embedding_at(vector, i);

            if (child->format == 'g') ((double *)child->numbers)[first + i] = number;
            else if ((float)number == number) ((float *)child->numbers)[first + i] = (float)number;
            else return FAIL(SDB_INVALID, "it has 64-bit elements; use vector64() or vector32()");
        }
    }
    set_bits(child->there, first, end);
    child->length = end;
    c->size += vector->dimensions * sizeof(double); /* which limits the batch */
    return SDB_OK;
}

static sdb_status add_embedding(struct arrow_column *c, struct value v, uint64_t row)
{
    struct embedding vector;
    sdb_status status = SDB_OK;

    if (v.type == VALUE_NULL) {
        c->nulls++;
    } else {
        /* A plain table keeps a vector as it was given, and the hint would return a blob. */
        if (v.type == VALUE_TEXT) *c->type_hint = '\0';
        sdb__arena_reset(&c->texts);
        status = sdb__vector_column_read(c->vector_format, v, &c->texts, &vector);
        if (status == SDB_OK) status = sdb__embedding_check(&vector);
        if (status == SDB_OK) status = add_elements(c, &vector);
        c->there[row / 8] |= (uint8_t)(1u << row % 8);
    }
    c->ends[row + 1] = (int32_t)c->children->length;
    if (status != SDB_INVALID) return status;
    return sdb__status_add(status, "a value of column \"%s\" is no list of floats", c->name);
}

/* ---- adding rows -------------------------------------------------------------------------- */

sdb_status sdb__arrow_column_add(struct arrow_column *c, struct value v, uint64_t row,
                                 bool is_settled)
{
    static const char formats[] = {[VALUE_INT] = 'l', [VALUE_REAL] = 'g', [VALUE_TEXT] = 'u',
                                   [VALUE_BLOB] = 'z'};

    if (c->has_documents) return add_shaped_document(c, v, row, is_settled);
    if (c->vector_format) return add_embedding(c, v, row);
    if (c->child_count) return add_nested(c, v, row, is_settled);
    if (v.type == VALUE_NULL) {
        if (has_bytes(c)) c->ends[row + 1] = (int32_t)c->size;
        c->nulls++;
        return SDB_OK;
    }
    if (c->format == 'g' && c->strict.type) v = value_real(sdb__value_double(&v));
    if (!c->format) c->format = formats[v.type];
    if (c->format == 'l' && v.type == VALUE_REAL && !is_settled && !c->is_declared)
        TRY(widen_to_reals(c, row));
    if (c->format == 'l' && v.type == VALUE_REAL && fits_int64(v.r)) v = value_int((int64_t)v.r);
    if ((c->format == 'l' && v.type != VALUE_INT) || (c->format == 'g' && !value_is_number(&v)) ||
        (c->format == 'u' && v.type == VALUE_BLOB))
        return FAIL(SDB_INVALID, "column \"%s\" has values of several types, but an Arrow column "
                    "has one; use CAST", c->name);
    c->there[row / 8] |= (uint8_t)(1u << row % 8);
    if (c->strict.type && c->format != 'g') return add_strict(c, v, row, is_settled);
    if (has_bytes(c)) return add_bytes(c, v, row);
    if (c->format == 'g' && v.type == VALUE_INT) return put_as_real(c, row, v.i);
    c->numbers[row] = v.i; /* or the bits of a real */
    return SDB_OK;
}

/* The vector's slots have the layout of the column, except that Arrow's dates have 32 bits. */
static void copy_numbers(struct arrow_column *c, const struct vector *v, struct selection s,
                         uint64_t row)
{
    const bool is_date = c->format == 'D';
    int32_t *days = (int32_t *)c->numbers + row;

    if (is_date)
        for (unsigned i = 0; i < s.count; i++) days[i] = (int32_t)v->ints[s.rows[i]];
    else if (selection_is_dense(s))
        memcpy(c->numbers + row, v->ints, s.count * sizeof *v->ints);
    else
        for (unsigned i = 0; i < s.count; i++)
            memcpy(&c->numbers[row + i], &v->ints[s.rows[i]], sizeof *v->ints);
    set_bits(c->there, row, row + s.count);
    for (unsigned i = 0; v->nulls && i < s.count; i++) {
        if (!v->nulls[s.rows[i]]) continue;
        c->there[(row + i) / 8] ^= (uint8_t)(1u << (row + i) % 8);
        c->nulls++;
        if (is_date)
            days[i] = 0;
        else
            c->numbers[row + i] = 0;
    }
}

sdb_status sdb__arrow_column_add_vector(struct arrow_column *c, const struct vector *v,
                                        struct selection s, uint64_t row, bool is_settled)
{
    uint8_t date[VECTOR_TEXT_MAX];

    if ((c->format == 'l' && v->type == VECTOR_INT) ||
        (c->format == 'D' && v->type == VECTOR_DATE) ||
        (c->format == 'g' && (v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC))) {
        copy_numbers(c, v, s, row);
        return SDB_OK;
    }
    for (unsigned i = 0; i < s.count; i++)
        TRY(sdb__arrow_column_add(c, sdb__vector_get(v, s.rows[i], date), row + i, is_settled));
    return SDB_OK;
}
