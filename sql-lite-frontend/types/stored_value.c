/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_value.c: see stored_value.h.
 *
 * Comparisons and indexes rely on the stored form of a type. So POLICY_KEEP converts another
 * spelling of a value, without rounding, and refuses text such as '31.01.2020' or '1,5': it means a
 * value of the type, but would not compare like one.
 */
#include "sql-lite-frontend/types/stored_value.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/types/typed_value.h"

#define UNIX_SECONDS_MAX INT64_C(253402300799) /* the end of the year 9999 */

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
    return strict_is_datetime(type) && is_year_or_month(v);
}

/* Programs for older series tables write Unix times, whose digits would not sort among times. */
static sdb_status take_unix_time(struct strict type, struct arena *arena, struct value *v)
{
    const double seconds = sdb__value_double(v), whole = floor(seconds);
    struct datetime t;

    if (fabs(seconds) > (double)UNIX_SECONDS_MAX) return SDB_END;
    t = (struct datetime){(int64_t)whole, (int32_t)fmin(round((seconds - whole) * 1e6), 999999)};
    t.nanos *= 1000;
    if (!datetime_in_range(t)) return SDB_END;
    return sdb__datetime_to_value(arena, (enum strict_type)type.type, t, v);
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

static sdb_status keep_value(struct strict type, struct arena *arena, struct value *value)
{
    sdb_status status = sdb__strict_take(type, arena, value);

    if (status != SDB_END) return status;
    if (type.type == STRICT_JSON || is_kept_as_given(type, value)) return SDB_OK;
    if (strict_is_datetime(type) && type.type != STRICT_DATE && is_numeric(value) &&
        !sdb__value_is_placeholder(value))
        return take_unix_time(type, arena, value);
    ASIDE(status = sdb__typed_cast(arena, strict_of(STRICT_NONE), lossless_type(type, value),
                                   value));
    if (status != SDB_INVALID) return status;
    /* Beside a UUID, other text is compared as text. */
    return type.type == STRICT_UUID || sdb__value_is_placeholder(value) ? SDB_OK : SDB_END;
}

static sdb_status round_value(const struct column *column, struct arena *arena, struct value *value)
{
    const struct strict type = column->strict;
    const struct integer_range *range = column->range;
    /* Only a cast validates JSON, and drops the trailing zeros of a fraction. */
    const bool needs_cast = type.type == STRICT_JSON || type.type == STRICT_TIMESTAMP;
    sdb_status status = needs_cast ? SDB_END : sdb__strict_take(type, arena, value);

    if (status == SDB_END && value->type != VALUE_BLOB)
        ASIDE(status = sdb__typed_cast(arena, strict_of(STRICT_NONE), type, value));
    if (status == SDB_OK && range && value->type == VALUE_INT &&
        (value->i < range->min || value->i > range->max))
        return SDB_END;
    return status == SDB_INVALID ? SDB_END : status;
}

static sdb_status check_geometry(const struct column *column, struct arena *arena,
                                 struct value *value)
{
    struct value *blob = column->strict.type == STRICT_BLOB ? value : NULL;

    EACH_FEATURE(feature)
        if ((*feature)->check_geometry)
            return (*feature)->check_geometry(column->type, *value, arena, blob);
    return FAIL(SDB_INVALID, "cannot check a geometry%s", sdb__feature_hint("st_point"));
}

static APART sdb_status apply_policy(const struct column *column, struct arena *arena,
                                     struct value *value)
{
    struct embedding vector;
    sdb_status status;

    /* These three leave a message for sdb__column_refuse(). */
    if (strict_is_nested(column->strict))
        status = sdb__typed_cast(arena, strict_of(STRICT_NONE), column->strict, value);
    else if (column->is_spatial)
        status = check_geometry(column, arena, value);
    else if (column_is_vector(column, &vector))
        status = sdb__embedding_cast(&vector, arena, value);
    else if (column->policy == POLICY_REFUSE)
        return sdb__strict_take(column->strict, arena, value);
    else if (column->policy == POLICY_ROUND)
        return round_value(column, arena, value);
    else
        return keep_value(column->strict, arena, value);
    return status == SDB_INVALID ? SDB_END : status;
}

/*
 * A real becomes its shortest decimal. Where that has too many places and the column does not
 * round, the digits after the 15th count as the error of a computation, as in 0.1 + 0.2.
 */
static APART sdb_status real_to_decimal(const struct column *column, struct arena *arena,
                                        struct value *value)
{
    if (column->policy != POLICY_ROUND && column->strict.precision && isfinite(value->r) &&
        -sdb__real_shortest(value->r, REAL_DOUBLE).power > column->strict.places)
        value->r = sdb__real_of_digits(sdb__real_rounded(value->r, DBL_DIG));
    return sdb__real_to_shortest(arena, value);
}

sdb_status sdb__column_convert_typed(const struct column *column, struct arena *arena,
                                     struct value *value)
{
    static const uint8_t storage_classes[] = {
        [STRICT_INT] = VALUE_INT, [STRICT_INTEGER] = VALUE_INT, [STRICT_REAL] = VALUE_REAL,
        [STRICT_TEXT] = VALUE_TEXT};
    const unsigned type = column->strict.type;

    if (value->type == VALUE_TEXT && strict_is_undecided_decimal(column->strict)) return SDB_OK;
    if (value->type == VALUE_REAL && type == STRICT_DECIMAL)
        TRY(real_to_decimal(column, arena, value));
    TRY(sdb__value_apply(arena, (enum affinity)column->affinity, value));
    /* The policy does not matter for a value that SQLite's own types hold as it is. */
    if (value->type == VALUE_NULL ||
        (type <= STRICT_TEXT && value->type == storage_classes[type] && !column->range))
        return SDB_OK;
    return apply_policy(column, arena, value);
}

sdb_status sdb__column_refuse(const struct table *table, const struct column *column,
                              const struct value *value)
{
    enum { SHOWN_BYTES = 40 };
    static const char *const names[] = {"NULL", "INTEGER", "REAL", "TEXT", "BLOB"};
    char type[SHOWN_BYTES];

    (void)snprintf(type, sizeof type, "%s", column->type);
    for (char *at = type; *at; at++) *at = (char)ascii_to_upper(*at);
    if (strict_is_nested(column->strict) || column->is_spatial ||
        column_is_vector(column, &(struct embedding){0}))
        return sdb__status_add(SDB_CONSTRAINT, "%s column %s.%s", type, table->name, column->name);
    if (value->type == VALUE_INT && column->range)
        return FAIL(SDB_CONSTRAINT, "%lld is out of range for %s column %s.%s",
                    (long long)value->i, type, table->name, column->name);
    if (value->type == VALUE_TEXT &&
        (column->affinity == AFFINITY_TEXT || column->policy == POLICY_ROUND))
        return FAIL(SDB_CONSTRAINT, "cannot store '%.*s' in %s column %s.%s",
                    (int)(value->size < SHOWN_BYTES ? value->size : SHOWN_BYTES),
                    (const char *)value->data, type, table->name, column->name);
    return FAIL(SDB_CONSTRAINT, "cannot store %s value in %s column %s.%s", names[value->type],
                type, table->name, column->name);
}
