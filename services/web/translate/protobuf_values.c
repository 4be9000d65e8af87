/* SPDX-License-Identifier: Apache-2.0 */
/* protobuf_values.c: single values: wire records, and the text of numbers, times and bytes. */
#include <inttypes.h>
#include <math.h>
#include <time.h>

#include "engine/base/bytes.h"
#include "engine/base/c_locale.h"
#include "engine/text/base64.h"
#include "engine/text/timestamp.h"
#include "engine/value/real_text.h"
#include "services/web/translate/protobuf.h"

#define MIN_TIMESTAMP INT64_C(-62135596800) /* the years 1 to 9999 */
#define MAX_TIMESTAMP INT64_C(253402300799)
#define MAX_DURATION INT64_C(315576000000) /* 10,000 years */
#define DIGITS "0123456789"

enum { BILLION = 1000000000 };

const struct pb_traits *sdb__pb_traits(enum pb_kind kind)
{
    static const struct pb_traits traits[] = {
        [PB_DOUBLE] = {"double", PB_I64, 0, false, false},
        [PB_FLOAT] = {"float", PB_I32, 0, false, false},
        [PB_INT64] = {"int64", PB_VARINT, 64, true, false},
        [PB_UINT64] = {"uint64", PB_VARINT, 64, false, false},
        [PB_INT32] = {"int32", PB_VARINT, 32, true, false},
        [PB_FIXED64] = {"fixed64", PB_I64, 64, false, false},
        [PB_FIXED32] = {"fixed32", PB_I32, 32, false, false},
        [PB_BOOL] = {"bool", PB_VARINT, 0, false, false},
        [PB_STRING] = {"string", PB_LEN, 0, false, false},
        [PB_GROUP] = {"group", PB_LEN, 0, false, false},
        [PB_MESSAGE] = {"message", PB_LEN, 0, false, false},
        [PB_BYTES] = {"bytes", PB_LEN, 0, false, false},
        [PB_UINT32] = {"uint32", PB_VARINT, 32, false, false},
        [PB_ENUM] = {"enum", PB_VARINT, 32, true, false},
        [PB_SFIXED32] = {"sfixed32", PB_I32, 32, true, false},
        [PB_SFIXED64] = {"sfixed64", PB_I64, 64, true, false},
        [PB_SINT32] = {"sint32", PB_VARINT, 32, true, true},
        [PB_SINT64] = {"sint64", PB_VARINT, 64, true, true},
    };

    return &traits[kind];
}

/* The syntax of a JSON number, except that leading zeros are allowed. */
static bool is_decimal(const char *text)
{
    const uint8_t *at = (const uint8_t *)text + (*text == '-');
    const uint8_t *end = at + strlen((const char *)at);
    struct json number;

    while (at[0] == '0' && ascii_is_digit(at[1])) at++;
    return ascii_is_digit(*at) && sdb__json_read(&at, end, &number) && at == end;
}

/* Reads a whole number exactly, also if it is written as 1.5e3. A double would lose digits. */
static bool parse_magnitude(const char *text, uint64_t *out_value)
{
    const char *end = text + strcspn(text, "eE");
    const long long exponent = *end ? strtoll(end + 1, NULL, 10) : 0;
    long long before_point;
    uint64_t value = 0;

    if (exponent < -BILLION || exponent > BILLION) return false;
    before_point = (long long)strspn(text, DIGITS) + exponent;
    while (text < end || (value && before_point > 0)) {
        const int digit = text < end ? *text++ : '0';

        if (digit == '.') continue;
        if (before_point-- <= 0 ? digit != '0'
                                : __builtin_mul_overflow(value, 10, &value) ||
                                      __builtin_add_overflow(value, digit - '0', &value))
            return false;
    }
    *out_value = value;
    return true;
}

static bool parse_real(enum pb_kind kind, const char *text, uint64_t *out_value)
{
    const bool is_word = strcmp(text, "NaN") == 0 || strcmp(text + (*text == '-'), "Infinity") == 0;
    const union { double real; uint64_t bits; } wide = {c_strtod(text, NULL)};
    const union { float real; uint32_t bits; } narrow = {(float)wide.real};

    *out_value = kind == PB_FLOAT ? narrow.bits : wide.bits;
    return is_word ||
           (is_decimal(text) && isfinite(kind == PB_FLOAT ? (double)narrow.real : wide.real));
}

bool sdb__pb_parse_number(enum pb_kind kind, sdb_slice text, uint64_t *out_value)
{
    const struct pb_traits *traits = sdb__pb_traits(kind);
    const char *digits = text.data;
    uint64_t magnitude, max;
    bool is_negative = *digits == '-';

    if (strlen(digits) != text.size) return false;
    if (!traits->bits) return parse_real(kind, digits, out_value);
    if (!is_decimal(digits) || !parse_magnitude(digits + is_negative, &magnitude)) return false;
    is_negative = is_negative && magnitude;
    max = UINT64_MAX >> (64 - traits->bits + traits->is_signed);
    if ((is_negative && !traits->is_signed) || magnitude - is_negative > max) return false;
    if (traits->is_zigzag)
        *out_value = magnitude * 2 - is_negative;
    else
        *out_value = is_negative ? 0 - magnitude : magnitude;
    return true;
}

static void write_real(enum pb_kind kind, uint64_t value, struct text_writer *out)
{
    const union { uint64_t bits; double real; } wide = {value};
    const union { uint32_t bits; float real; } narrow = {(uint32_t)value};
    double real = kind == PB_FLOAT ? (double)narrow.real : wide.real;

    if (!isfinite(real)) {
        write_cstring(out, isnan(real) ? "NaN" : real < 0 ? "-Infinity" : "Infinity");
        return;
    }
    /* A float is written as 0.1, and not with the digits of the nearest double. */
    if (kind == PB_FLOAT) real = sdb__real_of_digits(sdb__real_shortest(real, REAL_FLOAT));
    sdb__write_real(out, real);
}

void sdb__pb_write_number(enum pb_kind kind, uint64_t value, bool is_key, struct text_writer *out)
{
    const struct pb_traits *traits = sdb__pb_traits(kind);
    const char *quote = is_key || traits->bits == 64 ? "\"" : "";

    if (!traits->bits) {
        write_real(kind, value, out);
        return;
    }
    if (traits->bits == 32) value = (uint32_t)value;
    if (traits->is_zigzag) value = value >> 1 ^ (0 - (value & 1));
    write_text(out, quote);
    if (traits->is_signed)
        sdb__write_int(out, traits->bits == 32 ? (int32_t)value : (int64_t)value);
    else
        sdb__write_format(out, "%" PRIu64, value);
    write_text(out, quote);
}

static int32_t parse_nanos(const char **at)
{
    int32_t nanos = 0;

    if (**at != '.' || !ascii_is_digit((*at)[1])) return 0;
    ++*at;
    for (int32_t unit = BILLION / 10; unit && ascii_is_digit(**at); unit /= 10)
        nanos += unit * (*(*at)++ - '0');
    return nanos;
}

/* Protobuf requires RFC 3339: a T, seconds, and Z or an offset with a colon. */
static bool parse_timestamp(const char *text, struct pb_time *time)
{
    const size_t size = strlen(text);
    struct timestamp parsed;

    if (!sdb__timestamp_parse(text, size, TIMESTAMP_EXACT, &parsed)) return false;
    time->seconds = parsed.seconds;
    time->nanos = (int32_t)parsed.nanoseconds;
    return parsed.has_seconds && parsed.has_offset && !strchr(text, ' ') &&
           (text[size - 1] == 'Z' || text[size - 3] == ':');
}

static bool parse_duration(const char *text, struct pb_time *time)
{
    const char *at = text + strspn(text, "-" DIGITS);

    if (!sdb__fields_decode_integer(text, (size_t)(at - text), &time->seconds)) return false;
    time->nanos = parse_nanos(&at) * (*text == '-' ? -1 : 1);
    return strcmp(at, "s") == 0;
}

static bool is_in_range(enum pb_form form, struct pb_time time)
{
    if (time.nanos <= -BILLION || time.nanos >= BILLION) return false;
    if (form == PB_FORM_TIMESTAMP)
        return time.seconds >= MIN_TIMESTAMP && time.seconds <= MAX_TIMESTAMP && time.nanos >= 0;
    return time.seconds >= (time.nanos > 0 ? 0 : -MAX_DURATION) &&
           time.seconds <= (time.nanos < 0 ? 0 : MAX_DURATION);
}

bool sdb__pb_parse_time(enum pb_form form, sdb_slice text, struct pb_time *out_time)
{
    return strlen(text.data) == text.size &&
           (form == PB_FORM_TIMESTAMP ? parse_timestamp : parse_duration)(text.data, out_time) &&
           is_in_range(form, *out_time);
}

bool sdb__pb_write_time(enum pb_form form, struct pb_time time, struct text_writer *out)
{
    const time_t seconds = (time_t)time.seconds;
    struct tm date;
    int digits = 9;

    if (!is_in_range(form, time)) return false;
    if (form == PB_FORM_DURATION)
        sdb__write_format(out, "\"%s%lld", time.seconds < 0 || time.nanos < 0 ? "-" : "",
                          llabs(time.seconds));
    else if (gmtime_r(&seconds, &date))
        sdb__write_format(out, "\"%04d-%02d-%02dT%02d:%02d:%02d", date.tm_year + 1900,
                          date.tm_mon + 1, date.tm_mday, date.tm_hour, date.tm_min, date.tm_sec);
    else
        return false;
    for (; digits && time.nanos % 1000 == 0; digits -= 3) time.nanos /= 1000;
    if (digits) sdb__write_format(out, ".%0*d", digits, abs(time.nanos));
    write_text(out, form == PB_FORM_DURATION ? "s\"" : "Z\"");
    return true;
}

sdb_status sdb__pb_parse_base64(sdb_slice text, struct arena *arena, sdb_slice *out_bytes)
{
    uint8_t *digits = sdb__arena_alloc(arena, text.size + 1);
    size_t count = 0;

    if (!digits) return SDB_NOMEM;
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = ((const uint8_t *)text.data)[i];

        if (c != '\r' && c != '\n') digits[count++] = c;
    }
    if (!sdb__base64_read(digits, count, BASE64_STANDARD | BASE64_URL | BASE64_PADDING, digits,
                          &count))
        return FAIL(SDB_INVALID, "malformed base64");
    *out_bytes = (sdb_slice){digits, count};
    return SDB_OK;
}
