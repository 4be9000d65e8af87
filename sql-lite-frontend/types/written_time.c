/* SPDX-License-Identifier: Apache-2.0 */
/* written_time.c: see written_time.h. */
#include "sql-lite-frontend/types/written_time.h"

#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

static bool has_no_zone(struct strict type)
{
    return type.type == STRICT_DATE || type.type == STRICT_TIMESTAMP || type.type == STRICT_TIME;
}

bool sdb__written_time_is_stored(const struct column *column, bool is_series)
{
    return column->policy == POLICY_ROUND && has_no_zone(column->strict) &&
           !(column->strict.type == STRICT_TIMESTAMP && is_series);
}

#define MIDNIGHT "2000-01-01 00:00:00" /* an offset is valid if it can follow this */

/* Cuts the offset from a time of day without a date, such as '23:30:00-05'. */
static void cut_offset_of_clock(struct value *v)
{
    enum { MIDNIGHT_SIZE = sizeof MIDNIGHT - 1, OFFSET_SIZE_MAX = 16 };
    char text[MIDNIGHT_SIZE + OFFSET_SIZE_MAX] = MIDNIGHT;
    struct datetime time;
    size_t size = 0;

    if (v->type != VALUE_TEXT) return;
    while (size < v->size && v->data[size] && strchr("0123456789:.", v->data[size])) size++;
    if (size == v->size || v->size - size > OFFSET_SIZE_MAX ||
        !sdb__time_of_day_parse(v->data, size, &time))
        return;
    memcpy(text + MIDNIGHT_SIZE, v->data + size, v->size - size);
    const struct value instant = value_text(text, MIDNIGHT_SIZE + v->size - size);

    if (sdb__time_literal_read(&instant, &time)) *v = value_text(v->data, size);
}

sdb_status sdb__written_time_value(struct arena *arena, struct strict to, struct value *v)
{
    struct datetime written;

    if (!has_no_zone(to)) return SDB_OK;
    if (sdb__time_literal_has_offset(v, &written))
        return sdb__datetime_to_value(arena, STRICT_TIMESTAMP, written, v);
    cut_offset_of_clock(v);
    return SDB_OK;
}

static sdb_status remove_offset(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return sdb__written_time_value(call->arena, strict_of(STRICT_TIMESTAMP), out);
}

void sdb__written_time_cast(struct parse *p, struct expr **at, struct strict to)
{
    static const struct function f = {.name = "without_offset", 1, 1, PURE, remove_offset};
    const struct strict from = sdb__expr_type(*at);
    const bool may_be_text = strict_is_dynamic(from) || from.type == STRICT_TEXT ||
                             from.flags & TYPE_UNCERTAIN;

    /* A parameter that is bound as a TIMESTAMPTZ is an instant, whatever its text. */
    if (!has_no_zone(to) || !may_be_text || sdb__param_bound_type(p, *at)) return;
    if ((*at)->kind == EXPR_VALUE) {
        *at = sdb__expr_clone(p, *at);
        if (p->status == SDB_OK) p->status = sdb__written_time_value(p->arena, to, &(*at)->value);
    } else {
        *at = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
    }
}

void sdb__written_time_literals(struct parse *p, struct expr **const *slots, size_t count)
{
    struct strict type = {0};
    struct datetime t;

    for (size_t i = 0; i < count; i++) {
        const struct strict other = (*slots[i])->strict;

        /* The times of a series are instants. */
        if (other.type == STRICT_TIMESTAMPTZ || other.flags & TIME_OF_SERIES) return;
        if (has_no_zone(other) && type.type != STRICT_TIMESTAMP) type = strict_of(other.type);
    }
    for (size_t i = 0; i < count && type.type && p->status == SDB_OK; i++) {
        if (!expr_is_text_literal(*slots[i])) continue;
        if (type.type != STRICT_TIME && !sdb__time_literal_read(&(*slots[i])->value, &t)) continue;
        sdb__written_time_cast(p, slots[i], type);
        if (type.type == STRICT_DATE) sdb__expr_coerce(p, slots[i], type);
    }
}
