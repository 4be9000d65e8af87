/* SPDX-License-Identifier: Apache-2.0 */
/* typed_value.c: reads and writes typed values, and casts between them. */
#include "sql-lite-frontend/types/typed_value.h"

#include <math.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/text/json.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/types/decimal_math.h"
#include "sql-lite-frontend/types/nested_value.h"

enum { CAST_SHOWN_MAX = 60 };

sdb_status sdb__fail_conversion(const struct value *v, struct strict to)
{
    char buffer[STRICT_NAME_MAX], number[NUMERAL_MOST];
    const char *name = sdb__strict_name(to, buffer);
    uint32_t size = v->size < CAST_SHOWN_MAX ? v->size : CAST_SHOWN_MAX;

    if (v->type == VALUE_INT)
        return FAIL(SDB_INVALID, "cannot convert %lld to %s", (long long)v->i, name);
    if (v->type == VALUE_REAL)
        return FAIL(SDB_INVALID, "cannot convert %.*s to %s", (int)sdb__numeral_write(number, v->r),
                    number, name);
    if (v->type != VALUE_TEXT) return FAIL(SDB_INVALID, "cannot convert a BLOB to %s", name);
    while (size && size < v->size && (v->data[size] & 0xc0) == 0x80) size--;
    return FAIL(SDB_INVALID, "cannot convert '%.*s' to %s", (int)size,
                size ? (const char *)v->data : "", name);
}

static struct value without_outer_space(struct value v)
{
    if (v.type != VALUE_TEXT) return v;
    for (; v.size && ascii_is_space(*v.data); v.size--) v.data++;
    while (v.size && ascii_is_space(v.data[v.size - 1])) v.size--;
    return v;
}

static sdb_status copy_as_text(struct arena *arena, const char *text, size_t size,
                               struct value *out)
{
    const char *copy = sdb__string_keep(arena, text, size);

    if (!copy) return SDB_NOMEM;
    *out = value_text(copy, size);
    return SDB_OK;
}

/* ---- contents ----------------------------------------------------------------------------- */

sdb_status sdb__datetime_from_value(const struct value *v, struct datetime *out)
{
    if (sdb__time_literal_read(v, out)) return SDB_OK;
    return sdb__fail_conversion(v, strict_of(STRICT_TIMESTAMP));
}

sdb_status sdb__time_from_value(const struct value *v, struct datetime *out)
{
    if (v->type == VALUE_TEXT && sdb__time_of_day_parse(v->data, v->size, out)) return SDB_OK;
    if (!sdb__time_literal_read(v, out)) return sdb__fail_conversion(v, strict_of(STRICT_TIME));
    out->seconds = datetime_second_of_day(*out);
    return SDB_OK;
}

sdb_status sdb__datetime_to_value(struct arena *arena, enum strict_type type, struct datetime t,
                                  struct value *out)
{
    if (type == STRICT_TIME) t.seconds = datetime_second_of_day(t);
    if (!datetime_in_range(t))
        return FAIL(SDB_INVALID, "date out of range; the year must be between 0 and 9999");
    return sdb__strict_write_time(arena, type, t, out);
}

sdb_status sdb__interval_from_value(const struct value *v, struct interval *out)
{
    *out = (struct interval){0};
    if (v->type == VALUE_TEXT && sdb__interval_parse(v->data, v->size, out)) return SDB_OK;
    return sdb__fail_conversion(v, strict_of(STRICT_INTERVAL));
}

sdb_status sdb__interval_to_value(struct arena *arena, struct interval span, struct value *out)
{
    char text[INTERVAL_TEXT_MAX];

    return copy_as_text(arena, text, sdb__interval_write(span, text), out);
}

sdb_status sdb__decimal_from_value(struct arena *arena, const struct value *v, struct decimal *out)
{
    struct value text = without_outer_space(*v);

    TRY(sdb__real_to_shortest(arena, &text));
    if (text.type == VALUE_INT) TRY(sdb__value_to_text(arena, v, &text));
    if (sdb__decimal_read(text.data, text.type == VALUE_TEXT ? text.size : 0, out)) return SDB_OK;
    return sdb__fail_conversion(v, strict_of(STRICT_DECIMAL));
}

sdb_status sdb__decimal_to_value(struct arena *arena, const struct decimal *d, struct value *out)
{
    char text[DECIMAL_TEXT];

    return copy_as_text(arena, text, sdb__decimal_write(d, text), out);
}

bool sdb__value_is_placeholder(const struct value *v)
{
    static const char *const words[] = {"now", "today", "tomorrow", "yesterday", "epoch",
                                        "infinity", "-infinity"};

    if (v->type != VALUE_TEXT) return false;
    for (uint32_t i = 0; i < v->size; i++)
        if (ascii_is_digit(v->data[i]) && v->data[i] != '0') return false;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (v->size == strlen(words[i]) &&
            ascii_ncasecmp((const char *)v->data, words[i], v->size) == 0)
            return false;
    return true;
}

/* ---- casts: each returns SDB_END for a value that does not convert ------------------------ */

static sdb_status cast_to_decimal(struct arena *arena, struct strict to, struct value *v)
{
    char text[DECIMAL_TEXT];
    struct value given = *v;
    struct decimal d;

    if (v->type == VALUE_REAL && to.precision)
        given = value_text(text, (size_t)c_snprintf(text, sizeof text, "%.0fe-%d",
                                                    round(v->r * pow(10, to.places)), to.places));
    else if (v->type == VALUE_INT)
        TRY(sdb__value_to_text(arena, v, &given));
    TRY(sdb__real_to_shortest(arena, &given));
    if (given.type != VALUE_TEXT || !sdb__decimal_read(given.data, given.size, &d)) return SDB_END;
    if (to.precision &&
        (!sdb__decimal_rescale(&d, to.places, DECIMAL_HALF_UP) || d.count > to.precision))
        return SDB_END;
    return sdb__decimal_to_value(arena, &d, v);
}

static sdb_status cast_to_number(struct value *v)
{
    const struct value given = *v;

    if (given.type != VALUE_TEXT) return value_is_number(v) ? SDB_OK : SDB_END;
    return sdb__numeral_read(given.data, given.size, v) == NUMERAL_WHOLE ? SDB_OK : SDB_END;
}

static sdb_status cast_to_integer(struct arena *arena, struct value *v)
{
    if (v->type == VALUE_REAL && v->r >= -0x1p63 && v->r < 0x1p63)
        *v = value_int((int64_t)rint(v->r));
    if (v->type == VALUE_TEXT) TRY(cast_to_decimal(arena, strict_decimal(19, 0), v));
    TRY(cast_to_number(v));
    return v->type == VALUE_INT ? SDB_OK : SDB_END;
}

static sdb_status cast_to_boolean(struct strict from, struct value *v)
{
    static const char *const words[] = {"false", "true", "f", "t", "0", "1", "no", "yes", "n", "y"};

    if (value_is_number(v) || from.type == STRICT_DECIMAL) {
        *v = value_int(sdb__value_truth(v));
        return SDB_OK;
    }
    for (unsigned i = 0; v->type == VALUE_TEXT && i < sizeof words / sizeof *words; i++)
        if (v->size == strlen(words[i]) &&
            ascii_ncasecmp((const char *)v->data, words[i], v->size) == 0) {
            *v = value_int(i % 2);
            return SDB_OK;
        }
    return SDB_END;
}

static sdb_status cast_to_text(struct arena *arena, struct strict from, struct value *v)
{
    struct datetime t;

    if (from.type == STRICT_BOOLEAN && v->type == VALUE_INT)
        *v = v->i ? value_text("true", 4) : value_text("false", 5);
    if (from.type == STRICT_TIMESTAMP && sdb__time_literal_read(v, &t))
        return sdb__datetime_to_value(arena, STRICT_TIMESTAMP, t, v);
    v->subtype = 0;
    return sdb__value_cast(arena, AFFINITY_TEXT, v);
}

static sdb_status cast_to_json(struct arena *arena, struct strict from, struct value *v)
{
    struct json document;

    TRY(cast_to_text(arena, from, v));
    if (!v->size || !sdb__json_whole(v->data, v->size, &document)) return SDB_END;
    v->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

/* Accepts braces, and hyphens in any place. */
static sdb_status cast_to_uuid(struct arena *arena, struct value *v)
{
    const uint32_t braces =
        v->type == VALUE_TEXT && v->size > 2 && v->data[0] == '{' && v->data[v->size - 1] == '}';
    uint8_t bytes[16] = {0};
    struct value id = v->type == VALUE_TEXT ? value_blob(bytes, sizeof bytes) : *v;
    size_t digits = 0;

    for (uint32_t i = braces; v->type == VALUE_TEXT && i < v->size - braces; i++) {
        if (v->data[i] == '-') continue;
        if (digits == 2 * sizeof bytes || !ascii_is_xdigit(v->data[i])) return SDB_END;
        bytes[digits / 2] = (uint8_t)(16 * bytes[digits / 2] + ascii_hex_value(v->data[i]));
        digits++;
    }
    if (v->type == VALUE_TEXT && digits < 2 * sizeof bytes) return SDB_END;
    TRY(sdb__strict_take(strict_of(STRICT_UUID), arena, &id));
    *v = id;
    return SDB_OK;
}

static sdb_status cast_by_target(struct arena *arena, struct strict from, struct strict to,
                                 struct value *v)
{
    struct datetime t;

    if (to.type == STRICT_TEXT) return cast_to_text(arena, from, v);
    if (to.type == STRICT_JSON) return cast_to_json(arena, from, v);
    if (to.type == STRICT_BLOB) return sdb__value_cast(arena, AFFINITY_BLOB, v);
    *v = without_outer_space(*v);
    if (from.type == STRICT_JSON && v->type == VALUE_TEXT && v->size > 1 && *v->data == '"')
        *v = value_text(v->data + 1, v->size - 2);
    switch (to.type) {
    case STRICT_INT:
    case STRICT_INTEGER: return cast_to_integer(arena, v);
    case STRICT_REAL: TRY(cast_to_number(v)); return sdb__value_cast(arena, AFFINITY_REAL, v);
    case STRICT_BOOLEAN: return cast_to_boolean(from, v);
    case STRICT_DECIMAL: return cast_to_decimal(arena, to, v);
    case STRICT_UUID: return cast_to_uuid(arena, v);
    case STRICT_INTERVAL: return sdb__strict_take(to, arena, v);
    default:
        if (!sdb__time_literal_read(v, &t)) return sdb__strict_take(to, arena, v);
        return sdb__datetime_to_value(arena, (enum strict_type)to.type, t, v);
    }
}

bool sdb__typed_can_cast(struct strict from, struct strict to)
{
    if (from.type == to.type || to.type == STRICT_TEXT || to.type == STRICT_BLOB ||
        strict_is_dynamic(to) || from.flags & TYPE_UNCERTAIN)
        return true;
    if (strict_is_number(from)) return strict_is_number(to) || to.type == STRICT_JSON;
    if (strict_is_datetime(from))
        return strict_is_datetime(to) || (to.type == STRICT_TIME && from.type != STRICT_DATE);
    return !strict_is_own(from) || from.type == STRICT_JSON;
}

sdb_status sdb__typed_cast(struct arena *arena, struct strict from, struct strict to,
                           struct value *v)
{
    struct value result = *v;
    sdb_status status;

    if (v->type == VALUE_NULL || strict_is_dynamic(to)) return SDB_OK;
    if (strict_is_nested(from) || strict_is_nested(to))
        return sdb__nested_cast(arena, from, to, false, v);
    status = sdb__typed_can_cast(from, to) ? cast_by_target(arena, from, to, &result) : SDB_END;
    if (status == SDB_OK) *v = result;
    return status == SDB_END ? sdb__fail_conversion(v, to) : status;
}
