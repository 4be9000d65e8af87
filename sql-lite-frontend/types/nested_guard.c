/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_guard.c: protects values from a list or struct type that was inferred from earlier data.
 *
 * A user who declares INTEGER[] asks for rounding. One whose first file had only integers does not.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/types/type_nested.h"

static bool is_fractional_member(struct json member)
{
    struct value number;

    return sdb__numeral_read(member.from, member_size(member), &number) == NUMERAL_WHOLE &&
           number.type == VALUE_REAL && number.r > -0x1p53 && number.r < 0x1p53 &&
           number.r != (double)(int64_t)number.r;
}

static sdb_status refuse_loss(struct json part, const char *verb, struct strict type)
{
    enum { SHOWN_BYTES = 100 };
    const size_t size = member_size(part);

    return FAIL(SDB_CONSTRAINT, "the inferred type %.200s would %s %.*s; change the column's type "
                "with ALTER TABLE, for example to JSON", sdb__strict_base_name(type), verb,
                (int)(size < SHOWN_BYTES ? size : SHOWN_BYTES), (const char *)part.from);
}

/* The type bounds the depth. The cast reports a value of another kind. */
sdb_status sdb__nested_check_loss(struct arena *arena, struct json value, struct strict type)
{
    const struct nested_type *nested = strict_is_nested(type) ? sdb__nested_type(type) : NULL;
    struct json_steps steps = {.of = value};

    if (!nested)
        return strict_is_integer(type) && is_fractional_member(value)
                   ? refuse_loss(value, "round", type) : SDB_OK;
    if (*value.from != (type.type == STRICT_LIST ? '[' : '{')) return SDB_OK;
    for (unsigned i = 0; sdb__json_next(&steps); i++) {
        unsigned at = type.type == STRICT_LIST ? 0 : i;
        const char *expected = at < nested->count ? nested->fields[at].name : "";

        if (member_is_null(steps.value)) continue;
        if (type.type == STRICT_STRUCT && !sdb__json_is_key(steps.key, "", 0) &&
            !sdb__json_is_key(steps.key, expected, strlen(expected))) {
            char *name = sdb__arena_alloc(arena, member_size(steps.key));

            if (!name) return SDB_NOMEM;
            name[sdb__json_unescape(steps.key, (uint8_t *)name)] = '\0';
            at = sdb__nested_field_find(nested->fields, nested->count, name);
        }
        if (at >= nested->count) return refuse_loss(steps.key, "drop the field", type);
        TRY(sdb__nested_check_loss(arena, steps.value, nested->fields[at].type));
    }
    return SDB_OK;
}

/* (value, the column's type) */
static sdb_status guard_nested(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    struct json whole;

    (void)count;
    *out = *args[0];
    if (out->type != VALUE_TEXT || !out->size || !sdb__json_whole(out->data, out->size, &whole))
        return SDB_OK;
    return sdb__nested_check_loss(call->arena, whole, strict_from_code(args[1]->i));
}

void sdb__nested_guard(struct parse *p, struct expr **at, struct strict type)
{
    static const struct function f = {.name = "guard_nested", 2, 2, PURE, guard_nested};
    const struct strict from = (*at)->strict;
    struct expr *call;

    assert(strict_is_nested(type));
    if (p->status != SDB_OK || expr_is_null_literal(*at) ||
        strict_to_code(from) == strict_to_code(type))
        return;
    call = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_ANY));
    sdb__call_append(p, call, value_int(strict_to_code(type)));
    if (strict_is_nested(type_or_shape(from))) sdb__expr_set_type(p, call, from);
    if (p->status == SDB_OK) *at = call;
}
