/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_convert.c: SQL values for Parquet's logical types.
 *
 * Decimals, dates, timestamps and UUIDs become the text that a STRICT table stores for them.
 */
#include "engine/formats/parquet/parquet_convert.h"

#include <math.h>
#include <sdb/id.h>

#include "engine/base/bytes.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/formats/tabular/text_decoder.h"
#include "engine/text/calendar.h"

enum { TEXT_MAX = 3 * PARQUET_DECIMAL_BYTES_MAX, DAY_SECONDS = 86400, JULIAN_1970 = 2440588 };

static const int64_t powers_of_ten[] = {1,      10,      100,      1000,      10000,
                                        100000, 1000000, 10000000, 100000000, 1000000000};

struct text {
    char bytes[TEXT_MAX];
    size_t size;
};

static void put_string(struct text *t, const char *string)
{
    while (*string) t->bytes[t->size++] = *string++;
}

/* Pads with zeros to `width` digits, which is at most 20. */
static void put_number(struct text *t, uint64_t n, unsigned width)
{
    char digits[20];
    unsigned count = 0;

    for (; n || count < width; n /= 10) digits[count++] = (char)('0' + n % 10);
    while (count) t->bytes[t->size++] = digits[--count];
}

static uint64_t put_sign(struct text *t, int64_t n)
{
    if (n >= 0) return (uint64_t)n;
    put_string(t, "-");
    return 0 - (uint64_t)n;
}

/* ---- decimals ----------------------------------------------------------------------------- */

/* Puts a point before the last `scale` digits, which start at `first`. */
static void insert_point(struct text *t, size_t first, unsigned scale)
{
    const size_t digits = t->size - first, zeros = digits <= scale ? scale + 1 - digits : 0;
    char *point;

    if (!scale) return;
    memmove(t->bytes + first + zeros, t->bytes + first, digits);
    memset(t->bytes + first, '0', zeros);
    t->size += zeros;
    point = t->bytes + t->size++ - scale;
    memmove(point + 1, point, scale);
    *point = '.';
}

static void put_decimal(struct text *t, int64_t unscaled, unsigned scale)
{
    const uint64_t magnitude = put_sign(t, unscaled);
    const size_t first = t->size;

    put_number(t, magnitude, 1);
    insert_point(t, first, scale);
}

/* Converts a big-endian two's complement number to base 10^9, a byte at a time. */
static void put_wide_decimal(struct text *t, const uint8_t *bytes, size_t size, unsigned scale)
{
    const uint8_t sign = bytes[0] & 0x80 ? 0xff : 0;
    uint32_t limbs[PARQUET_DECIMAL_BYTES_MAX / 3] = {0};
    unsigned count = 1;

    for (size_t i = 0; i < size; i++) {
        uint64_t carry = (uint64_t)(bytes[i] ^ sign) + (sign && i == size - 1);

        for (unsigned k = 0; k < count; k++) {
            carry += (uint64_t)limbs[k] << 8;
            limbs[k] = (uint32_t)(carry % 1000000000);
            carry /= 1000000000;
        }
        if (carry) limbs[count++] = (uint32_t)carry;
    }
    if (sign) put_string(t, "-");
    for (unsigned k = count; k--;) put_number(t, limbs[k], k == count - 1 ? 1 : 9);
    insert_point(t, sign != 0, scale);
}

static sdb_status format_decimal(const struct parquet_type *type, const struct value *v,
                                 struct text *t)
{
    const uint8_t *bytes = v->data;
    size_t size = v->size;
    uint64_t bits;

    if (!parquet_is_bytes(type)) {
        put_decimal(t, v->i, type->scale);
        return SDB_OK;
    }
    for (; size > 1 && bytes[0] == (bytes[1] & 0x80 ? 0xff : 0); size--) bytes++;
    if (size > PARQUET_DECIMAL_BYTES_MAX)
        return FAIL(SDB_LIMIT, "a decimal has %zu bytes; the limit is %d", size,
                    PARQUET_DECIMAL_BYTES_MAX);
    if (size > sizeof bits) {
        put_wide_decimal(t, bytes, size, type->scale);
        return SDB_OK;
    }
    bits = size && bytes[0] & 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < size; i++) bits = bits << 8 | bytes[i];
    put_decimal(t, (int64_t)bits, type->scale);
    return SDB_OK;
}

/* ---- dates and times ---------------------------------------------------------------------- */

/* Rounds the quotient down, and leaves the remainder in *n. */
static int64_t divide_down(int64_t *n, int64_t divisor)
{
    const int64_t remainder = *n % divisor, quotient = *n / divisor - (remainder < 0);

    *n = remainder < 0 ? remainder + divisor : remainder;
    return quotient;
}

/* Years outside 0 to 9999 get a sign or more digits, as in ISO 8601. */
static void put_date(struct text *t, int64_t days)
{
    const struct calendar_date date = calendar_date_of(days);

    put_number(t, put_sign(t, date.year), 4);
    put_string(t, "-");
    put_number(t, (uint64_t)date.month, 2);
    put_string(t, "-");
    put_number(t, (uint64_t)date.day, 2);
}

/* `ticks` are units of 10^-scale seconds. Trailing zeros of the fraction are left out. */
static void put_time(struct text *t, uint64_t ticks, unsigned scale)
{
    const uint64_t seconds = ticks / (uint64_t)powers_of_ten[scale];
    const uint64_t fraction = ticks % (uint64_t)powers_of_ten[scale];

    put_number(t, seconds / 3600, 2);
    put_string(t, ":");
    put_number(t, seconds / 60 % 60, 2);
    put_string(t, ":");
    put_number(t, seconds % 60, 2);
    if (!fraction) return;
    put_string(t, ".");
    put_number(t, fraction, scale);
    while (t->bytes[t->size - 1] == '0') t->size--;
}

/* DuckDB and PostgreSQL's exporters store infinity as the largest value of the type. */
static bool put_infinity(struct text *t, int64_t n, int64_t max)
{
    if (n != max && n != -max) return false;
    put_string(t, n < 0 ? "-infinity" : "infinity");
    return true;
}

static void put_timestamp(struct text *t, int64_t ticks, unsigned scale)
{
    put_date(t, divide_down(&ticks, DAY_SECONDS * powers_of_ten[scale]));
    put_string(t, " ");
    put_time(t, (uint64_t)ticks, scale);
}

/*
 * Nanoseconds of the day, then a Julian day. Spark computes both from microseconds with overflow,
 * so a negative day is converted back with the same overflow.
 */
static void put_int96(struct text *t, const uint8_t *bytes)
{
    int64_t nanos = (int64_t)get_u64(bytes);
    const int64_t days = (int64_t)(int32_t)get_u32(bytes + 8) - JULIAN_1970;
    const int64_t day_micros = DAY_SECONDS * powers_of_ten[6];

    if (days < -JULIAN_1970) {
        put_timestamp(
            t, (int64_t)((uint64_t)days * (uint64_t)day_micros + (uint64_t)(nanos / 1000)), 6);
        return;
    }
    put_date(t, days + divide_down(&nanos, day_micros * 1000));
    put_string(t, " ");
    put_time(t, (uint64_t)nanos, 9);
}

/* In PostgreSQL's style: 1 year 2 months 3 days 04:05:06.7 */
static void put_interval(struct text *t, const uint8_t *bytes)
{
    static const char *const units[] = {" year", " month", " day"};
    const uint32_t counts[] = {get_u32(bytes) / 12, get_u32(bytes) % 12, get_u32(bytes + 4)};
    const uint32_t millis = get_u32(bytes + 8);

    for (unsigned i = 0; i < 3; i++) {
        if (!counts[i]) continue;
        put_number(t, counts[i], 1);
        put_string(t, units[i]);
        put_string(t, counts[i] == 1 ? " " : "s ");
    }
    if (millis || !t->size)
        put_time(t, millis, 3);
    else
        t->size--;
}

/* ---- all types ---------------------------------------------------------------------------- */

static double half_to_double(uint16_t bits)
{
    const int exponent = bits >> 10 & 31, fraction = bits & 1023;
    const double magnitude = exponent == 31 ? (fraction ? (double)NAN : HUGE_VAL)
                             : exponent     ? ldexp(fraction + 1024, exponent - 25)
                                            : ldexp(fraction, -24);

    return bits & 0x8000 ? -magnitude : magnitude;
}

static sdb_status convert_real(const struct parquet_type *type, struct value *v)
{
    const int64_t exact = INT64_C(1) << 53;
    struct text t;
    float single;

    if (type->precision && !parquet_is_bytes(type) && type->scale <= 9 && v->i < exact &&
        v->i > -exact) {
        v->r = (double)v->i / (double)powers_of_ten[type->scale];
    } else if (type->precision) {
        t.size = 0;
        TRY(format_decimal(type, v, &t));
        t.bytes[t.size] = '\0';
        v->r = c_strtod(t.bytes, NULL);
    } else if (type->physical == PHYSICAL_FIXED) {
        v->r = half_to_double(get_u16(v->data));
    } else if (type->physical == PHYSICAL_FLOAT) {
        memcpy(&single, &(uint32_t){(uint32_t)v->i}, sizeof single);
        v->r = single;
    }
    *v = value_real(v->r);
    return SDB_OK;
}

static sdb_status format_text(const struct parquet_type *type, const struct value *v,
                              struct text *t)
{
    sdb_id id;

    switch (type->kind) {
    case KIND_DECIMAL: return format_decimal(type, v, t);
    case KIND_UINT64: put_number(t, (uint64_t)v->i, 1); break;
    case KIND_TIME: put_time(t, put_sign(t, v->i), type->scale); break;
    case KIND_INTERVAL: put_interval(t, v->data); break;
    case KIND_DATE:
        if (!put_infinity(t, v->i, INT32_MAX)) put_date(t, v->i);
        break;
    case KIND_INSTANT:
        if (put_infinity(t, v->i, INT64_MAX)) break;
        put_timestamp(t, v->i, type->scale);
        for (const char *zone = "+00"; *zone;) t->bytes[t->size++] = *zone++;
        break;
    case KIND_TIMESTAMP:
        if (type->physical == PHYSICAL_INT96)
            put_int96(t, v->data);
        else if (!put_infinity(t, v->i, INT64_MAX))
            put_timestamp(t, v->i, type->scale);
        break;
    default:
        memcpy(id.bytes, v->data, sizeof id.bytes);
        sdb_uuid_text(&id, t->bytes);
        t->size = SDB_UUID_TEXT - 1;
    }
    return SDB_OK;
}

sdb_status sdb__parquet_convert(const struct parquet_type *type, struct arena *texts,
                                struct value *v)
{
    struct text t;

    switch (type->kind) {
    case KIND_BOOLEAN:
    case KIND_INTEGER: *v = value_int(v->i); return SDB_OK;
    case KIND_UINT32: *v = value_int((uint32_t)v->i); return SDB_OK;
    case KIND_REAL: return convert_real(type, v);
    case KIND_BLOB: *v = value_blob(v->data, v->size); return SDB_OK;
    case KIND_TEXT:
    case KIND_JSON:
        if (!sdb__parquet_is_utf8(v->data, v->size))
            return FAIL(SDB_CORRUPT, "a string is not valid UTF-8");
        *v = value_text(v->data, v->size);
        return SDB_OK;
    default:
        t.size = 0;
        TRY(format_text(type, v, &t));
        *v = value_text(t.bytes, t.size);
        return sdb__value_keep(texts, v);
    }
}

void sdb__parquet_type_name(const struct parquet_type *type, char out[PARQUET_TYPE_NAME_SIZE])
{
    static const char *const names[] = {
        [KIND_BOOLEAN] = "BOOLEAN", [KIND_INTEGER] = "INTEGER", [KIND_UINT32] = "INTEGER",
        [KIND_UINT64] = "DECIMAL(20, 0)", [KIND_REAL] = "REAL", [KIND_DATE] = "DATE",
        [KIND_TIME] = "TIME", [KIND_TIMESTAMP] = "TIMESTAMP", [KIND_INTERVAL] = "INTERVAL",
        [KIND_UUID] = "UUID", [KIND_TEXT] = "TEXT", [KIND_JSON] = "TEXT", [KIND_BLOB] = "BLOB",
        [KIND_INSTANT] = "TIMESTAMPTZ"};

    if (type && type->kind == KIND_DECIMAL)
        (void)snprintf(out, PARQUET_TYPE_NAME_SIZE, "DECIMAL(%u, %u)", type->precision,
                       type->scale);
    else
        (void)snprintf(out, PARQUET_TYPE_NAME_SIZE, "%s", names[type ? type->kind : KIND_JSON]);
}

bool sdb__parquet_is_utf8(const void *data, size_t size)
{
    const uint8_t *text = data;
    const uint64_t high_bits = UINT64_C(0x8080808080808080);
    size_t at = 0;

    while (size - at >= 8 && !(get_u64(text + at) & high_bits)) at += 8;
    if (size >= 8 && size - at < 8 && !(get_u64(text + size - 8) & high_bits)) return true;
    while (at < size) {
        const int length = utf8_sequence(text + at, text + size);

        if (length <= 0) return false;
        at += (size_t)length;
    }
    return true;
}
