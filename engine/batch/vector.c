/* SPDX-License-Identifier: Apache-2.0 */
/* vector.c: conversions between typed vectors and tagged values. */
#include "engine/batch/vector.h"

#include <stdatomic.h>

#include "engine/base/status.h"
#include "engine/text/calendar.h"

#define ROWS_4(n) (n), (n) + 1, (n) + 2, (n) + 3
#define ROWS_16(n) ROWS_4(n), ROWS_4((n) + 4), ROWS_4((n) + 8), ROWS_4((n) + 12)
#define ROWS_64(n) ROWS_16(n), ROWS_16((n) + 16), ROWS_16((n) + 32), ROWS_16((n) + 48)
#define ROWS_256(n) ROWS_64(n), ROWS_64((n) + 64), ROWS_64((n) + 128), ROWS_64((n) + 192)

const uint16_t sdb__vector_all[VECTOR_ROWS] = {ROWS_256(0), ROWS_256(256), ROWS_256(512),
                                               ROWS_256(768)};

uint64_t sdb__vector_dictionary_id(void)
{
    static _Atomic uint64_t last;

    return atomic_fetch_add_explicit(&last, 1, memory_order_relaxed) + 1;
}

bool sdb__vector_date_parse(const uint8_t *text, size_t size, int64_t *out_days)
{
    unsigned date[3];

    if (size != VECTOR_DATE_SIZE || !calendar_read_date(text, date)) return false;
    *out_days = days_of(date[0], date[1], date[2]);
    return true;
}

static void put_two_digits(uint8_t *to, unsigned n)
{
    to[0] = (uint8_t)('0' + n / 10);
    to[1] = (uint8_t)('0' + n % 10);
}

void sdb__vector_date_format(int64_t days, uint8_t to[VECTOR_DATE_SIZE])
{
    const int64_t clamped = days < VECTOR_DATE_MIN   ? VECTOR_DATE_MIN
                            : days > VECTOR_DATE_MAX ? VECTOR_DATE_MAX
                                                     : days;
    const struct calendar_date date = calendar_date_of(clamped);

    put_two_digits(to, (unsigned)date.year / 100);
    put_two_digits(to + 2, (unsigned)date.year % 100);
    put_two_digits(to + 5, (unsigned)date.month);
    put_two_digits(to + 8, (unsigned)date.day);
    to[4] = to[7] = '-';
}

static inline struct value value_at(const struct vector *v, unsigned row, uint8_t *text)
{
    if (v->type == VECTOR_MIXED) return v->values[row];
    if (v->nulls && v->nulls[row]) return value_null();
    switch (v->type) {
    case VECTOR_INT: return value_int(v->ints[row]);
    case VECTOR_REAL: return value_real(v->reals[row]);
    case VECTOR_NUMERIC:
        return (v->is_int ? v->is_int[row] != 0 : vector_is_whole(v->reals[row]))
                   ? value_int((int64_t)v->reals[row])
                   : value_real(v->reals[row]);
    case VECTOR_DATE:
    case VECTOR_TIMESTAMP:
    case VECTOR_INTERVAL:
    case VECTOR_DECIMAL:
        return value_text(text, sdb__vector_format(v->type, v->scale, v->ints[row], text));
    case VECTOR_DICTIONARY: return v->dictionary->entries[v->codes[row]];
    default: return v->values[row];
    }
}

struct value sdb__vector_get(const struct vector *v, unsigned row, uint8_t text[VECTOR_TEXT_MAX])
{
    return value_at(v, row, text);
}

sdb_status sdb__vector_to_values(const struct vector *v, struct selection s, struct arena *texts,
                                 struct value *out)
{
    const size_t size_max = v->type == VECTOR_DATE ? VECTOR_DATE_SIZE : VECTOR_TEXT_MAX;
    uint8_t unused[VECTOR_TEXT_MAX], *text;

    if (v->type == VECTOR_INT && !v->nulls) {
        for (unsigned i = 0; i < s.count; i++) out[i] = value_int(v->ints[s.rows[i]]);
        return SDB_OK;
    }
    if (!vector_is_coded_text(v) || !s.count) {
        for (unsigned i = 0; i < s.count; i++) out[i] = value_at(v, s.rows[i], unused);
        return SDB_OK;
    }
    text = sdb__arena_alloc(texts, (s.count - 1) * size_max + VECTOR_TEXT_MAX);
    if (!text) return FAIL(SDB_NOMEM, "out of memory");
    for (unsigned i = 0; i < s.count; i++) {
        out[i] = value_at(v, s.rows[i], text);
        text += out[i].size;
    }
    return SDB_OK;
}

static enum vector_type narrowest_type(const struct value *values, struct selection s,
                                       bool *out_has_nulls)
{
    const uint64_t limit = (uint64_t)VECTOR_EXACT_LIMIT;
    unsigned types = 0;
    bool is_exact = true;

    for (unsigned i = 0; i < s.count; i++) {
        const struct value *v = &values[s.rows[i]];

        /* Only tagged values have room for a subtype. */
        types |= 1u << (v->subtype && v->type != VALUE_TEXT ? VALUE_BLOB : v->type);
        is_exact &= v->type != VALUE_INT || (uint64_t)v->i + limit - 1 < 2 * limit - 1;
    }
    *out_has_nulls = types & 1u << VALUE_NULL;
    switch (types & ~(1u << VALUE_NULL)) {
    case 0:
    case 1u << VALUE_INT: return VECTOR_INT;
    case 1u << VALUE_REAL: return VECTOR_REAL;
    case 1u << VALUE_INT | 1u << VALUE_REAL: return is_exact ? VECTOR_NUMERIC : VECTOR_MIXED;
    case 1u << VALUE_TEXT: return VECTOR_TEXT;
    default: return VECTOR_MIXED;
    }
}

void sdb__vector_from_values(const struct value *values, struct selection s,
                             struct vector_buffer *buffer, struct vector *out)
{
    bool has_nulls;
    const enum vector_type type = narrowest_type(values, s, &has_nulls);

    *out = (struct vector){.type = (uint8_t)type, .values = values};
    if (type == VECTOR_MIXED) return;
    if (has_nulls) {
        for (unsigned i = 0; i < s.count; i++)
            buffer->nulls[s.rows[i]] = values[s.rows[i]].type == VALUE_NULL;
        out->nulls = buffer->nulls;
    }
    if (type == VECTOR_TEXT) return;
    /* In place, slot i overwrites part of value i / 2, which has been read by then. */
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        struct value v;

        memcpy(&v, &values[row], sizeof v);
        buffer->is_int[row] = v.type == VALUE_INT;
        if (v.type == VALUE_NULL) v.i = 0;
        if (type == VECTOR_NUMERIC && v.type == VALUE_INT) v.r = (double)v.i;
        memcpy(&buffer->ints[row], &v.i, sizeof v.i);
    }
    out->ints = buffer->ints;
    if (type == VECTOR_NUMERIC) out->is_int = buffer->is_int;
}
