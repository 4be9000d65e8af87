/* SPDX-License-Identifier: Apache-2.0 */
/* written_time.c: see written_time.h. */
#include "sql-lite-frontend/types/written_time.h"

#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/typed_value.h"

static bool has_no_zone(struct strict type)
{
    return type.type == STRICT_DATE || type.type == STRICT_TIMESTAMP || type.type == STRICT_TIME;
}

sdb_status sdb__written_time_value(struct arena *arena, struct strict to, struct value *v)
{
    struct datetime written;

    if (!has_no_zone(to) || !sdb__time_literal_has_offset(v, &written)) return SDB_OK;
    return sdb__datetime_to_value(arena, STRICT_TIMESTAMP, written, v);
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
        if (!expr_is_text_literal(*slots[i]) || !sdb__time_literal_read(&(*slots[i])->value, &t))
            continue;
        sdb__written_time_cast(p, slots[i], type);
        if (type.type == STRICT_DATE) sdb__expr_coerce(p, slots[i], type);
    }
}
