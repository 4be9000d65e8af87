/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_value.c: what an UNCHECKED table does with a value that does not fit its column.
 *
 * Comparisons and indexes rely on the stored form of a type. So another spelling of a value is
 * converted, without rounding, and text such as '31.01.2020' or '1,5' is refused: it means a value
 * of the type, but would not compare like one.
 */
#include "sql-lite-frontend/types/stored_value.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/types/typed_value.h"

/* '2024' and '2024-03' sort directly before the times within them. */
static bool is_year_or_month(const struct value *v)
{
    static const char pattern[] = "0000-00";

    if (v->type != VALUE_TEXT || (v->size != strlen("0000") && v->size != strlen(pattern)))
        return false;
    for (uint32_t i = 0; i < v->size; i++)
        if (pattern[i] == '0' ? !ascii_is_digit(v->data[i]) : v->data[i] != '-') return false;
    return true;
}

static bool is_numeric(const struct value *v)
{
    struct value number;

    if (v->type != VALUE_TEXT) return value_is_number(v);
    return sdb__numeral_read(v->data, v->size, &number) == NUMERAL_WHOLE;
}

static bool is_kept_as_given(struct strict type, const struct value *v)
{
    if (strict_is_number(type)) return is_numeric(v);
    if (!strict_is_datetime(type)) return false;
    /* Programs for a series table write times as numbers. */
    return is_year_or_month(v) || (type.type != STRICT_DATE && is_numeric(v));
}

/* The type that holds all of the value: a decimal of any scale, or a date with its time of day. */
static struct strict lossless_type(struct strict type, const struct value *v)
{
    struct datetime t;

    if (type.type == STRICT_DATE && sdb__time_literal_read(v, &t) &&
        (datetime_second_of_day(t) || t.nanos))
        return strict_of(STRICT_TIMESTAMP);
    return strict_of(type.type);
}

sdb_status sdb__unchecked_take(struct strict type, struct arena *arena, struct value *value)
{
    sdb_status status;

    assert(value->type != VALUE_NULL);
    if (type.type == STRICT_JSON || is_kept_as_given(type, value)) return SDB_OK;
    ASIDE(status = sdb__typed_cast(arena, strict_of(STRICT_NONE), lossless_type(type, value),
                                   value));
    if (status != SDB_INVALID) return status;
    /* Beside a UUID, other text is compared as text. */
    return type.type == STRICT_UUID || sdb__value_is_placeholder(value) ? SDB_OK : SDB_END;
}
