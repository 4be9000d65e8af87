/* SPDX-License-Identifier: Apache-2.0 */
/* vector_text.c: the text of times and decimals that vectors hold as integers. */
#include "engine/batch/vector.h"

#include "engine/batch/vector_keys.h"
#include "engine/text/datetime.h"

enum { SECONDS_SIZE = 19, MICRO_DIGITS = 6, ZONE_SIZE = 3 };

const int64_t sdb__powers_of_ten[VECTOR_SCALE_MAX + 1] = {
    1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000, 10000000000,
    100000000000, 1000000000000, 10000000000000, 100000000000000, 1000000000000000,
    10000000000000000, 100000000000000000, 1000000000000000000};

/* ---- writing ------------------------------------------------------------------------------ */

static inline void write_pair(uint8_t *to, unsigned n)
{
    to[0] = (uint8_t)('0' + n / 10);
    to[1] = (uint8_t)('0' + n % 10);
}

static size_t write_fraction(unsigned micros, unsigned style, uint8_t *to)
{
    unsigned digits = style;

    if (style == TIMESTAMP_GROUPED) digits = !micros ? 0 : micros % 1000 ? MICRO_DIGITS : 3;
    if (style == TIMESTAMP_TRIMMED && micros) digits = MICRO_DIGITS;
    if (!digits) return 0;
    to[0] = '.';
    write_pair(to + 1, micros / 10000);
    write_pair(to + 3, micros / 100 % 100);
    write_pair(to + 5, micros % 100);
    while (style == TIMESTAMP_TRIMMED && to[digits] == '0') digits--;
    return digits + 1;
}

static size_t write_timestamp(int64_t micros, unsigned form, uint8_t *to)
{
    const int64_t clamped = micros < VECTOR_TIMESTAMP_MIN   ? VECTOR_TIMESTAMP_MIN
                            : micros > VECTOR_TIMESTAMP_MAX ? VECTOR_TIMESTAMP_MAX
                                                            : micros;
    const uint64_t shifted = (uint64_t)(clamped - VECTOR_TIMESTAMP_MIN), all = shifted / 1000000;
    const unsigned seconds = (unsigned)(all % 86400);
    size_t size = SECONDS_SIZE;

    sdb__vector_date_format((int64_t)(all / 86400) + VECTOR_DATE_MIN, to);
    to[10] = ' ';
    to[13] = to[16] = ':';
    write_pair(to + 11, seconds / 3600);
    write_pair(to + 14, seconds / 60 % 60);
    write_pair(to + 17, seconds % 60);
    size += write_fraction((unsigned)(shifted % 1000000), form % TIMESTAMP_ZONED, to + size);
    if (form < TIMESTAMP_ZONED) return size;
    to[size] = '+';
    write_pair(to + size + 1, 0);
    return size + ZONE_SIZE;
}

static size_t write_decimal(int64_t n, unsigned scale, uint8_t *to)
{
    uint64_t rest = n < 0 ? -(uint64_t)n : (uint64_t)n;
    unsigned digits = scale + 1;
    size_t size;

    while (digits <= VECTOR_SCALE_MAX && rest >= (uint64_t)sdb__powers_of_ten[digits]) digits++;
    size = (size_t)(n < 0) + digits + (scale != 0);
    *to = '-';
    to += size;
    for (unsigned i = 0; i < digits; i++, rest /= 10) {
        if (i == scale && scale) *--to = '.';
        *--to = (uint8_t)('0' + rest % 10);
    }
    return size;
}

static size_t write_interval(int64_t micros, uint8_t *to)
{
    const int64_t clamped = micros < -VECTOR_INTERVAL_MAX  ? -VECTOR_INTERVAL_MAX
                            : micros > VECTOR_INTERVAL_MAX ? VECTOR_INTERVAL_MAX
                                                           : micros;
    char text[INTERVAL_TEXT_MAX];
    const size_t size = sdb__interval_write(
        (struct interval){0, (int32_t)(clamped / VECTOR_DAY_MICROS), clamped % VECTOR_DAY_MICROS},
        text);

    assert(size <= VECTOR_TEXT_MAX);
    memcpy(to, text, size);
    return size;
}

size_t sdb__vector_format(enum vector_type type, unsigned scale, int64_t n,
                          uint8_t to[VECTOR_TEXT_MAX])
{
    if (type == VECTOR_TIMESTAMP) return write_timestamp(n, scale, to);
    if (type == VECTOR_INTERVAL) return write_interval(n, to);
    if (type == VECTOR_DECIMAL) return write_decimal(n, scale, to);
    assert(type == VECTOR_DATE);
    sdb__vector_date_format(n, to);
    return VECTOR_DATE_SIZE;
}

/* ---- reading ------------------------------------------------------------------------------ */

/* Reads what follows the seconds, and returns the styles that write it. */
static uint32_t read_fraction(const uint8_t *text, size_t size, int64_t *out_micros)
{
    uint32_t styles;
    int64_t micros = 0;

    *out_micros = 0;
    if (!size) return 1u << TIMESTAMP_TRIMMED | 1u << TIMESTAMP_GROUPED;
    if (size < 2 || size > MICRO_DIGITS + 1 || *text != '.') return 0;
    for (size_t i = 1; i < size; i++) {
        if (text[i] < '0' || text[i] > '9') return 0;
        micros = micros * 10 + (text[i] - '0');
    }
    *out_micros = micros * sdb__powers_of_ten[MICRO_DIGITS + 1 - size];
    styles = 1u << (size - 1);
    if (text[size - 1] != '0') styles |= 1u << TIMESTAMP_TRIMMED;
    if (size % 3 == 1 && micros % 1000) styles |= 1u << TIMESTAMP_GROUPED;
    return styles;
}

static uint32_t read_timestamp(const uint8_t *text, size_t size, int64_t *out)
{
    static const uint8_t limits[3] = {24, 60, 60};
    int64_t seconds, micros;
    uint32_t styles;
    bool is_zoned;

    if (size < SECONDS_SIZE || size >= VECTOR_TEXT_MAX || text[16] != ':') return 0;
    if (!sdb__vector_date_parse(text, VECTOR_DATE_SIZE, &seconds)) return 0;
    for (size_t i = 0; i < 3; i++) {
        const uint8_t *field = text + VECTOR_DATE_SIZE + 3 * i;
        const unsigned tens = field[1] - (unsigned)'0', ones = field[2] - (unsigned)'0';

        if (field[0] != (i ? ':' : ' ') || tens > 9 || ones > 9 || tens * 10 + ones >= limits[i])
            return 0;
        seconds = seconds * limits[i] + (int64_t)tens * 10 + ones;
    }
    is_zoned = size >= SECONDS_SIZE + ZONE_SIZE && !memcmp(text + size - ZONE_SIZE, "+00", 3);
    styles = read_fraction(text + SECONDS_SIZE, size - SECONDS_SIZE - (is_zoned ? ZONE_SIZE : 0),
                           &micros);
    *out = seconds * 1000000 + micros;
    return is_zoned ? styles << TIMESTAMP_ZONED : styles;
}

static uint32_t read_decimal(const uint8_t *text, size_t size, int64_t *out)
{
    const size_t first = size && *text == '-';
    size_t point = 0, scale;
    uint64_t n = 0;

    if (size == first || size - first > VECTOR_SCALE_MAX + 2) return 0;
    for (size_t i = first; i < size; i++) {
        const unsigned digit = text[i] - (unsigned)'0';

        if (digit <= 9 && n <= INT64_MAX / 10)
            n = n * 10 + digit;
        else if (text[i] == '.' && !point && i > first && i + 1 < size)
            point = i;
        else
            return 0;
    }
    scale = point ? size - point - 1 : 0;
    if (text[first] == '0' && (point ? point : size) > first + 1) return 0; /* a leading zero */
    if (n > (uint64_t)INT64_MAX + first || (first && !n)) return 0;
    *out = first ? -(int64_t)(n - 1) - 1 : (int64_t)n;
    return 1u << scale;
}

static bool read_interval(const uint8_t *text, size_t size, int64_t *out)
{
    enum { DAYS_MAX = VECTOR_DATE_MAX - VECTOR_DATE_MIN };
    uint8_t written[VECTOR_TEXT_MAX];
    struct interval span;

    if (!size || size > VECTOR_TEXT_MAX || !sdb__interval_parse(text, size, &span) ||
        span.days < -DAYS_MAX || span.days > DAYS_MAX || span.micros / VECTOR_DAY_MICROS)
        return false;
    *out = span.days * VECTOR_DAY_MICROS + span.micros;
    return write_interval(*out, written) == size && memcmp(written, text, size) == 0;
}

uint32_t sdb__vector_forms(enum vector_type type, const uint8_t *text, size_t size, int64_t *out)
{
    if (type == VECTOR_TIMESTAMP) return read_timestamp(text, size, out);
    if (type == VECTOR_INTERVAL) return read_interval(text, size, out);
    if (type == VECTOR_DECIMAL) return read_decimal(text, size, out);
    assert(type == VECTOR_DATE);
    return sdb__vector_date_parse(text, size, out);
}

bool sdb__vector_parse(enum vector_type type, unsigned scale, const uint8_t *text, size_t size,
                       int64_t *out)
{
    return sdb__vector_forms(type, text, size, out) >> scale & 1;
}

bool sdb__vector_pack(const struct vector *v, struct selection s, enum vector_type type,
                      struct vector_buffer *buffer, struct vector *out)
{
    int64_t ints[VECTOR_ROWS];
    uint8_t nulls[VECTOR_ROWS], has_nulls = 0;
    uint32_t forms = UINT32_MAX;

    if (!vector_is_tagged(v)) return false;
    for (unsigned i = 0; i < s.count && forms; i++) {
        const struct value *value = vector_tagged_at(v, s.rows[i]);

        ints[i] = 0;
        has_nulls |= nulls[i] = value->type == VALUE_NULL;
        if (value->type == VALUE_TEXT)
            forms &= sdb__vector_forms(type, value->data, value->size, &ints[i]);
        else if (!nulls[i])
            return false;
    }
    if (!forms) return false;
    for (unsigned i = 0; i < s.count; i++) {
        buffer->ints[s.rows[i]] = ints[i];
        buffer->nulls[s.rows[i]] = nulls[i];
    }
    *out = (struct vector){.type = (uint8_t)type, .scale = (uint8_t)__builtin_ctz(forms),
                           .ints = buffer->ints, .nulls = has_nulls ? buffer->nulls : NULL};
    return true;
}
