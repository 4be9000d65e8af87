/* SPDX-License-Identifier: Apache-2.0 */
/* embedding.c: reads, checks, converts and prints vectors. */
#include "engine/text/embedding.h"

#include <float.h>
#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/text/text_writer.h"
#include "engine/value/real_text.h"

enum { FLOAT8_PARAMETER_BYTES = 8 };

/* ---- names -------------------------------------------------------------------------------- */

struct format_name {
    const char *name;
    enum embedding_format format;
};

/* The first name of a format is the one that messages use. */
static const struct format_name format_names[] = {
    {"float32", EMBEDDING_FLOAT32}, {"float64", EMBEDDING_FLOAT64},
    {"float16", EMBEDDING_FLOAT16}, {"bfloat16", EMBEDDING_BFLOAT16},
    {"float8", EMBEDDING_FLOAT8},   {"int8", EMBEDDING_INT8},
    {"bit", EMBEDDING_BIT},         {NULL, EMBEDDING_FLOAT32}};

static const struct format_name column_type_names[] = {
    {"vector", EMBEDDING_FLOAT32},    {"halfvec", EMBEDDING_FLOAT16},
    {"int8vec", EMBEDDING_INT8},      {"bit", EMBEDDING_BIT},
    {"f32_blob", EMBEDDING_FLOAT32},  {"float32", EMBEDDING_FLOAT32},
    {"f64_blob", EMBEDDING_FLOAT64},  {"float64", EMBEDDING_FLOAT64},
    {"f16_blob", EMBEDDING_FLOAT16},  {"float16", EMBEDDING_FLOAT16},
    {"fb16_blob", EMBEDDING_BFLOAT16}, {"floatb16", EMBEDDING_BFLOAT16},
    {"f8_blob", EMBEDDING_FLOAT8},    {"float8", EMBEDDING_FLOAT8},
    {"f1bit_blob", EMBEDDING_BIT},    {"float1bit", EMBEDDING_BIT},
    {NULL, EMBEDDING_FLOAT32}};

static bool find_format_in(const struct format_name *list, const char *name, size_t size,
                           enum embedding_format *out)
{
    for (; list->name; list++) {
        if (!size || ascii_to_lower(*list->name) != ascii_to_lower(*name)) continue;
        if (strlen(list->name) != size || ascii_ncasecmp(list->name, name, size) != 0) continue;
        *out = list->format;
        return true;
    }
    return false;
}

bool sdb__embedding_find_format(const char *name, size_t size, enum embedding_format *out)
{
    return find_format_in(format_names, name, size, out);
}

const char *sdb__embedding_format_name(enum embedding_format format)
{
    const struct format_name *entry = format_names;

    while (entry->name && entry->format != format) entry++;
    assert(entry->name);
    return entry->name;
}

static const char *after_type_blanks(const char *at)
{
    while (ascii_is_space(*at)) at++;
    return at;
}

/* Parses the type that a text begins with. Returns the rest of the text, or NULL. */
static const char *parse_vector_type(const char *name, struct embedding *out_type)
{
    const size_t size = strcspn(name, " \t\r\n(");
    const char *at = after_type_blanks(name + size);
    struct embedding type = {0};

    if (*at != '(' || !find_format_in(column_type_names, name, size, &type.format)) return NULL;
    for (at = after_type_blanks(at + 1); ascii_is_digit(*at); at++) {
        type.dimensions = 10 * type.dimensions + (uint32_t)(*at - '0');
        if (type.dimensions > EMBEDDING_DIMENSIONS_MAX) return NULL;
    }
    at = after_type_blanks(at);
    if (!type.dimensions || *at != ')') return NULL;
    *out_type = type;
    return at + 1;
}

bool sdb__embedding_find_type(const char *name, struct embedding *out_type)
{
    struct embedding type;
    const char *rest = parse_vector_type(name, &type);

    if (!rest || *after_type_blanks(rest)) return false;
    *out_type = type;
    return true;
}

static bool is_also_number_type(const char *name, const struct embedding *type)
{
    enum { BIT_FIELD_MAX = 64 };

    return ascii_ncasecmp(name, "float8", strlen("float8")) == 0 ||
           (ascii_ncasecmp(name, "bit", strlen("bit")) == 0 && type->dimensions <= BIT_FIELD_MAX);
}

bool sdb__embedding_find_checked_type(const char *name, struct embedding *out_type)
{
    return strchr(name, '(') && sdb__embedding_find_type(name, out_type) &&
           !is_also_number_type(name, out_type);
}

bool sdb__embedding_mentions_checked_type(const char *text)
{
    for (const char *open = strchr(text, '('); open; open = strchr(open + 1, '(')) {
        const char *name = open;
        struct embedding type;

        if (!ascii_is_digit(*after_type_blanks(open + 1))) continue;
        while (name > text && ascii_is_space(name[-1])) name--;
        while (name > text && (ascii_is_alnum(name[-1]) || name[-1] == '_')) name--;
        if (parse_vector_type(name, &type) && !is_also_number_type(name, &type)) return true;
    }
    return false;
}

/* ---- elements ----------------------------------------------------------------------------- */

static float float_of_bits(uint32_t bits)
{
    float number;

    memcpy(&number, &bits, sizeof number);
    return number;
}

static uint32_t bits_of_float(float number)
{
    uint32_t bits;

    memcpy(&bits, &number, sizeof bits);
    return bits;
}

static float float_of_half(uint16_t half)
{
    const uint32_t magnitude = half & 0x7fffu, sign = (uint32_t)(half & 0x8000u) << 16;

    if (magnitude >= 0x7c00) return float_of_bits(sign | 0x7f800000u | magnitude << 13);
    if (magnitude >= 0x400) return float_of_bits(sign | ((magnitude << 13) + (112u << 23)));
    return float_of_bits(sign | bits_of_float((float)magnitude * 0x1p-24f));
}

/* Rounds to the nearest, and a tie to the even one. The magnitude must be below 65520. */
static uint16_t half_of_float(float number)
{
    const uint32_t sign = bits_of_float(number) >> 16 & 0x8000u;
    const uint32_t magnitude = bits_of_float(fabsf(number));

    if (fabsf(number) < 0x1p-14f)
        return (uint16_t)(sign | (uint32_t)rintf(fabsf(number) * 0x1p24f));
    return (uint16_t)(sign | (magnitude - (112u << 23) + 0xfff + (magnitude >> 13 & 1)) >> 13);
}

static size_t round_up_to_four(size_t size) { return (size + 3) & ~(size_t)3; }

double sdb__embedding_at(const struct embedding *vector, uint32_t index)
{
    const uint8_t *data = vector->data, *parameters;
    const size_t i = index;
    uint64_t bits;
    double number;

    assert(index < vector->dimensions);
    switch (vector->format) {
    case EMBEDDING_FLOAT32: return (double)float_of_bits(get_u32(data + 4 * i));
    case EMBEDDING_FLOAT16: return (double)float_of_half(get_u16(data + 2 * i));
    case EMBEDDING_BFLOAT16: return (double)float_of_bits((uint32_t)get_u16(data + 2 * i) << 16);
    case EMBEDDING_INT8: return (int8_t)data[i];
    case EMBEDDING_BIT: return data[i / 8] >> i % 8 & 1 ? 1 : -1;
    case EMBEDDING_FLOAT8:
        parameters = data + round_up_to_four(vector->dimensions);
        return (double)float_of_bits(get_u32(parameters)) * data[i] +
               (double)float_of_bits(get_u32(parameters + 4));
    default:
        bits = get_u64(data + 8 * i);
        memcpy(&number, &bits, sizeof number);
        return number;
    }
}

static float narrowed(double number)
{
    return fabs(number) > (double)FLT_MAX ? INFINITY : (float)number;
}

void sdb__embedding_floats(const struct embedding *vector, uint32_t first, uint32_t count,
                           float *out)
{
    assert(first + count <= vector->dimensions);
    if (vector->format == EMBEDDING_FLOAT32 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__) {
        memcpy(out, vector->data + sizeof *out * first, sizeof *out * count);
        return;
    }
    for (uint32_t i = 0; i < count; i++) out[i] = narrowed(sdb__embedding_at(vector, first + i));
}

static sdb_status refuse_element(uint32_t index, double number, const char *reason)
{
    char text[NUMERAL_MOST];

    if (!isfinite(number))
        return FAIL(SDB_INVALID, "vector element %u is %s; elements must be finite", index + 1,
                    isnan(number) ? "NaN" : "infinite");
    return FAIL(SDB_INVALID, "vector element %u (%.*s) %s", index + 1,
                (int)sdb__numeral_write(text, number), text, reason);
}

static sdb_status check_element(uint32_t index, double number)
{
    if (fabs(number) <= (double)FLT_MAX || MUTANT(vector_keeps_nan)) return SDB_OK;
    return refuse_element(index, number, "is out of range for float32");
}

/* A fast path: adding 1 to an exponent of all ones carries into the sign. */
static bool are_finite_floats(const uint8_t *data, size_t count)
{
    uint64_t carries = 0;

    for (size_t i = 0; i + 2 <= count; i += 2)
        carries |= (get_u64(data + 4 * i) & UINT64_C(0x7f8000007f800000)) +
                   UINT64_C(0x0080000000800000);
    carries |= (get_u32(data + 4 * (count - 1)) & 0x7f800000u) + 0x00800000u;
    return !(carries & UINT64_C(0x8000000080000000));
}

static bool are_finite_halves(const uint8_t *data, size_t count)
{
    unsigned carries = 0;

    for (size_t i = 0; i < count; i++) carries |= (data[2 * i + 1] & 0x7cu) + 4;
    return !(carries & 0x80);
}

sdb_status sdb__embedding_check(const struct embedding *vector)
{
    if (vector->format == EMBEDDING_INT8 || vector->format == EMBEDDING_BIT ||
        (vector->format == EMBEDDING_FLOAT32 &&
         are_finite_floats(vector->data, vector->dimensions)) ||
        (vector->format == EMBEDDING_FLOAT16 &&
         are_finite_halves(vector->data, vector->dimensions)))
        return SDB_OK;
    for (uint32_t i = 0; i < vector->dimensions; i++)
        TRY(check_element(i, sdb__embedding_at(vector, i)));
    return SDB_OK;
}

sdb_status sdb__embedding_check_size(const struct embedding *vector, uint32_t dimensions)
{
    const bool may_be_doubles =
        vector->format == EMBEDDING_FLOAT32 && vector->dimensions == 2 * dimensions;

    if (vector->dimensions == dimensions) return SDB_OK;
    return FAIL(SDB_INVALID, "expected a vector of %u dimensions, got %u%s", dimensions,
                vector->dimensions, may_be_doubles ? " (a plain blob holds 32-bit floats)" : "");
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status check_count(uint64_t count)
{
    if (count >= 1 && count <= EMBEDDING_DIMENSIONS_MAX) return SDB_OK;
    return FAIL(SDB_INVALID, "a vector must have 1 to %d dimensions, got %llu",
                EMBEDDING_DIMENSIONS_MAX, (unsigned long long)count);
}

static size_t element_bits(enum embedding_format format)
{
    switch (format) {
    case EMBEDDING_FLOAT32: return 32;
    case EMBEDDING_FLOAT64: return 64;
    case EMBEDDING_FLOAT16:
    case EMBEDDING_BFLOAT16: return 16;
    case EMBEDDING_BIT: return 1;
    default: return 8;
    }
}

sdb_status sdb__embedding_read_raw(sdb_slice bytes, enum embedding_format format,
                                   struct embedding *out)
{
    const uint64_t bits = (uint64_t)bytes.size * 8;

    if (format == EMBEDDING_FLOAT8)
        return FAIL(SDB_INVALID, "float8 elements cannot be read without their scale");
    if (bits % element_bits(format))
        return FAIL(SDB_INVALID, "a blob of %zu bytes is not a vector of %s elements", bytes.size,
                    sdb__embedding_format_name(format));
    TRY(check_count(bits / element_bits(format)));
    *out = (struct embedding){bytes.data, (uint32_t)(bits / element_bits(format)), format};
    return SDB_OK;
}

static size_t embedding_blob_size(enum embedding_format format, size_t count)
{
    switch (format) {
    case EMBEDDING_FLOAT32: return 4 * count;
    case EMBEDDING_BIT: return ((count + 7) / 8 | 1) + 2;
    case EMBEDDING_INT8: return (count | 1) + 2;
    case EMBEDDING_FLOAT8: return round_up_to_four(count) + FLOAT8_PARAMETER_BYTES + 3;
    default: return count * element_bits(format) / 8 + 1;
    }
}

/*
 * Formats with small elements are padded. The byte before the format says by how many elements the
 * vector is shorter than this.
 */
static int64_t padded_count(enum embedding_format format, size_t blob_size)
{
    const int64_t size = (int64_t)blob_size - 1;

    if (format == EMBEDDING_BIT) return 8 * size;
    return format == EMBEDDING_INT8 ? size : size - 2 - FLOAT8_PARAMETER_BYTES;
}

/* Reads the header of a JSONB element. Returns the end of its payload, or NULL if there is none. */
static const uint8_t *take_jsonb_header(const uint8_t **at, const uint8_t *end)
{
    enum { INLINE_SIZES = 12 };
    uint64_t size = *(*at)++ >> 4;

    if (size >= INLINE_SIZES) {
        int width = 1 << (size - INLINE_SIZES);

        if (end - *at < width) return NULL;
        for (size = 0; width; width--) size = size << 8 | *(*at)++;
    }
    return size && size <= (uint64_t)(end - *at) ? *at + size : NULL;
}

/* Checks every byte, so that floats are unlikely to match. A single float could, and is skipped. */
static bool is_jsonb_of_numbers(const uint8_t *at, size_t size)
{
    enum { KIND_MASK = 15, FIRST_NUMBER_KIND = 3, LAST_NUMBER_KIND = 6, ARRAY_KIND = 11 };

    if (size <= sizeof(float) || (*at & KIND_MASK) != ARRAY_KIND) return false;
    const uint8_t *const end = at + size;

    if (take_jsonb_header(&at, end) != end) return false;
    while (at < end) {
        const int kind = *at & KIND_MASK;
        const uint8_t *const next = take_jsonb_header(&at, end);

        if (!next || kind < FIRST_NUMBER_KIND || kind > LAST_NUMBER_KIND) return false;
        for (; at < next; at++)
            if (!*at || !strchr("0123456789+-.eE", *at)) return false;
    }
    return true;
}

static sdb_status read_embedding_blob(const uint8_t *data, size_t size, struct embedding *out)
{
    const unsigned tag = size % 2 ? data[size - 1] : EMBEDDING_FLOAT32;
    const enum embedding_format format = (enum embedding_format)tag;
    int64_t count;

    if (is_jsonb_of_numbers(data, size))
        return FAIL(SDB_INVALID, "a JSONB array is not a vector; convert it with json()");
    if ((tag < EMBEDDING_FLOAT32 || tag > EMBEDDING_BFLOAT16) && tag != EMBEDDING_INT8)
        return FAIL(SDB_INVALID, "a blob of %zu bytes is not a vector: it is no array of 32-bit "
                    "floats, and its last byte names no other format", size);
    if (element_bits(format) > 8)
        return sdb__embedding_read_raw((sdb_slice){data, size - size % 2}, format, out);
    count = size < 3 ? 0 : padded_count(format, size) - data[size - 2];
    if (count < 1 || embedding_blob_size(format, (size_t)count) != size)
        return FAIL(SDB_INVALID, "a blob of %zu bytes is not a vector of %s elements", size,
                    sdb__embedding_format_name(format));
    TRY(check_count((uint64_t)count));
    *out = (struct embedding){data, (uint32_t)count, format};
    return SDB_OK;
}

static sdb_status parse_element(const uint8_t *at, size_t size, uint32_t index, double *out)
{
    struct value number;

    if (sdb__numeral_read(at, size, &number) == NUMERAL_WHOLE) {
        *out = sdb__value_double(&number);
        return SDB_OK;
    }
    while (size && ascii_is_space(*at)) at++, size--;
    return FAIL(SDB_INVALID, "vector element %u is not a finite number: \"%.*s\"", index + 1,
                (int)(size < 20 ? size : 20), (const char *)at);
}

static sdb_status parse_bit_string(const uint8_t *text, size_t size, struct arena *arena,
                                   double **out, uint32_t *out_count)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] != '0' && text[i] != '1')
            return FAIL(SDB_INVALID, "a vector must be a JSON array of numbers, such as "
                                     "'[1, 2.5]', a string of bits, or a blob");
    TRY(check_count(size));
    *out = sdb__arena_alloc(arena, size * sizeof **out);
    if (!*out) return SDB_NOMEM;
    for (size_t i = 0; i < size; i++) (*out)[i] = text[i] == '1' ? 1 : -1;
    *out_count = (uint32_t)size;
    return SDB_OK;
}

/* `format` 0 is float32 for an array, and bit for a string of bits. */
static sdb_status parse_embedding(const struct value *text, enum embedding_format format,
                                  struct arena *arena, struct value *out)
{
    const uint8_t *at = text->data, *end = text->size ? at + text->size : at;
    double *numbers = NULL;
    uint32_t count = 1;

    while (at < end && ascii_is_space(*at)) at++;
    while (at < end && ascii_is_space(end[-1])) end--;
    if (end - at < 2 || *at != '[' || end[-1] != ']') {
        TRY(parse_bit_string(at, (size_t)(end - at), arena, &numbers, &count));
        if (format && format != EMBEDDING_BIT)
            return FAIL(SDB_INVALID, "a vector of %s elements must be a JSON array or a blob",
                        sdb__embedding_format_name(format));
        return sdb__embedding_write_numbers(numbers, count, EMBEDDING_BIT, arena, out);
    }
    for (at++, end--; at < end && ascii_is_space(*at);) at++;
    for (const uint8_t *c = at; c < end; c++) count += *c == ',';
    TRY(check_count(at == end ? 0 : count));
    numbers = sdb__arena_alloc(arena, count * sizeof *numbers);
    if (!numbers) return SDB_NOMEM;
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *comma = i + 1 < count ? memchr(at, ',', (size_t)(end - at)) : end;

        TRY(parse_element(at, (size_t)(comma - at), i, &numbers[i]));
        at = comma + 1;
    }
    return sdb__embedding_write_numbers(numbers, count, format ? format : EMBEDDING_FLOAT32, arena,
                                        out);
}

sdb_status sdb__embedding_read(const struct value *value, struct arena *arena,
                               struct embedding *out)
{
    struct value blob = *value;

    if (!value_is_bytes(value))
        return FAIL(SDB_INVALID, "a vector must be a blob or JSON text, got %s",
                    value->type == VALUE_NULL ? "NULL" : "a number");
    if (value->type == VALUE_TEXT) TRY(parse_embedding(value, 0, arena, &blob));
    return read_embedding_blob(blob.data, blob.size, out);
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status put_element(uint8_t *data, uint32_t index, enum embedding_format format,
                              double number)
{
    const size_t i = index;
    uint64_t wide;
    uint32_t bits;

    switch (format) {
    case EMBEDDING_FLOAT32: put_u32(data + 4 * i, bits_of_float((float)number)); break;
    case EMBEDDING_FLOAT16:
        if (fabsf((float)number) >= 65520)
            return refuse_element(index, number, "is out of range for float16");
        put_u16(data + 2 * i, half_of_float((float)number));
        break;
    case EMBEDDING_BFLOAT16: /* truncated, as in libSQL */
        bits = bits_of_float((float)number);
        put_u16(data + 2 * i, (uint16_t)(bits >> 16));
        break;
    case EMBEDDING_INT8:
        if (number < INT8_MIN || number > INT8_MAX || number != floor(number))
            return refuse_element(index, number, "is not an integer between -128 and 127");
        data[i] = (uint8_t)(int8_t)number;
        break;
    case EMBEDDING_BIT:
        if (number != 0 && fabs(number) != 1)
            return refuse_element(index, number, "is not a bit; see binary_quantize()");
        data[i / 8] |= (uint8_t)((number > 0) << i % 8);
        break;
    default: memcpy(&wide, &number, sizeof wide); put_u64(data + 8 * i, wide);
    }
    return SDB_OK;
}

static void put_float8_elements(uint8_t *data, const double *numbers, uint32_t count)
{
    double min = numbers[0], max = numbers[0];
    float scale;

    for (uint32_t i = 1; i < count; i++) {
        min = fmin(min, numbers[i]);
        max = fmax(max, numbers[i]);
    }
    scale = (float)((max - min) / UINT8_MAX);
    for (uint32_t i = 0; i < count && scale > 0; i++)
        data[i] = (uint8_t)fmin((numbers[i] - min) / (double)scale + 0.5, UINT8_MAX);
    put_u32(data + round_up_to_four(count), bits_of_float(scale));
    put_u32(data + round_up_to_four(count) + 4, bits_of_float((float)min));
}

/* A zeroed blob with its trailer, or NULL. */
static uint8_t *new_embedding_blob(enum embedding_format format, uint32_t count,
                                   struct arena *arena, struct value *out)
{
    const size_t size = embedding_blob_size(format, count);
    uint8_t *data = sdb__arena_alloc(arena, size);

    if (!data) return NULL;
    memset(data, 0, size);
    if (format != EMBEDDING_FLOAT32) data[size - 1] = (uint8_t)format;
    if (element_bits(format) <= 8) data[size - 2] = (uint8_t)(padded_count(format, size) - count);
    *out = value_blob(data, size);
    return data;
}

sdb_status sdb__embedding_tag(const struct embedding *vector, struct arena *arena,
                              struct value *out)
{
    uint8_t *data = new_embedding_blob(vector->format, vector->dimensions, arena, out);

    assert(vector->format != EMBEDDING_BIT && vector->format != EMBEDDING_FLOAT8);
    if (!data) return SDB_NOMEM;
    memcpy(data, vector->data, (size_t)vector->dimensions * element_bits(vector->format) / 8);
    return SDB_OK;
}

sdb_status sdb__embedding_write_numbers(const double *numbers, uint32_t count,
                                        enum embedding_format format, struct arena *arena,
                                        struct value *out)
{
    struct value blob;
    uint8_t *data;

    TRY(check_count(count));
    data = new_embedding_blob(format, count, arena, &blob);
    if (!data) return SDB_NOMEM;
    for (uint32_t i = 0; i < count; i++) {
        TRY(check_element(i, numbers[i]));
        if (format != EMBEDDING_FLOAT8) TRY(put_element(data, i, format, numbers[i]));
    }
    if (format == EMBEDDING_FLOAT8) {
        put_float8_elements(data, numbers, count);
        TRY(sdb__embedding_check(&(struct embedding){data, count, format}));
    }
    *out = blob;
    return SDB_OK;
}

sdb_status sdb__embedding_write(const struct embedding *vector, enum embedding_format format,
                                struct arena *arena, struct value *out)
{
    double *numbers = sdb__arena_alloc(arena, vector->dimensions * sizeof *numbers);

    if (!numbers) return SDB_NOMEM;
    for (uint32_t i = 0; i < vector->dimensions; i++) numbers[i] = sdb__embedding_at(vector, i);
    return sdb__embedding_write_numbers(numbers, vector->dimensions, format, arena, out);
}

sdb_status sdb__embedding_cast(const struct embedding *type, struct arena *arena,
                               struct value *value)
{
    struct value blob = *value;
    struct embedding vector = {0};

    if (value->type == VALUE_NULL) return SDB_OK;
    if (value->type == VALUE_TEXT) TRY(parse_embedding(value, type->format, arena, &blob));
    TRY(sdb__embedding_read(&blob, arena, &vector));
    if (type->dimensions) TRY(sdb__embedding_check_size(&vector, type->dimensions));
    if (vector.format != type->format)
        return sdb__embedding_write(&vector, type->format, arena, value);
    TRY(sdb__embedding_check(&vector));
    *value = value_blob(blob.data, embedding_blob_size(vector.format, vector.dimensions));
    return SDB_OK;
}

static void print_element(struct text_writer *to, double number, bool is_double)
{
    const struct real_notation notation = {-4, is_double ? 14 : 5, .keeps_whole_part = true};
    const enum real_form form = is_double ? REAL_DOUBLE : REAL_FLOAT;
    char text[REAL_TEXT_MAX];

    if (isfinite(number))
        (void)sdb__real_write(text, sdb__real_shortest(number, form), notation);
    else
        (void)sdb__real_write_standard(text, number);
    write_text(to, text);
}

sdb_status sdb__embedding_to_json(const struct embedding *vector, struct arena *arena,
                                  struct value *out)
{
    struct text_writer to = {.arena = arena};

    TRY(sdb__embedding_check(vector));
    for (uint32_t i = 0; i < vector->dimensions; i++) {
        write_text(&to, i ? "," : "[");
        print_element(&to, sdb__embedding_at(vector, i), vector->format == EMBEDDING_FLOAT64);
    }
    write_text(&to, "]");
    if (to.failed) return SDB_NOMEM;
    *out = value_text(to.buffer.data, to.buffer.size);
    return SDB_OK;
}

sdb_status sdb__embedding_column_json(const char *declared, sdb_slice blob, struct arena *arena,
                                      struct value *out)
{
    const struct value value = value_blob(blob.data, blob.size);
    struct embedding type, vector = {0};

    if (!declared || !sdb__embedding_find_type(declared, &type))
        return FAIL(SDB_INVALID, "the column does not have a vector type");
    TRY(sdb__embedding_read(&value, arena, &vector));
    TRY(sdb__embedding_check_size(&vector, type.dimensions));
    TRY(sdb__embedding_check(&vector));
    return sdb__embedding_to_json(&vector, arena, out);
}
