/* SPDX-License-Identifier: Apache-2.0 */
/* nested_expr.c: finds the types of members, and builds the calls that convert them. */
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/schema/member_merge.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/type_shape.h"
#include "sql-lite-frontend/types/type_text_number.h"

bool sdb__expr_is_predicate(const struct expr *x)
{
    return x->kind == EXPR_IN || x->kind == EXPR_EXISTS || x->kind == EXPR_ANY ||
           (x->op >= OP_AND && x->op <= OP_IS_NOT) ||
           (x->op >= OP_IS_NULL && x->op <= OP_IS_FALSE) ||
           x->function == &sdb__function_exact_like ||
           sdb__expr_calls(x, " like ilike glob regexp json_valid ");
}

struct strict sdb__member_type_of(const struct expr *x)
{
    const struct strict type = sdb__expr_type(x);

    if (expr_is_null_literal(x) && !type.type) return strict_of(STRICT_NONE);
    if (x->kind == EXPR_VALUE ? x->name && x->value.type == VALUE_INT : sdb__expr_is_predicate(x))
        return strict_of(STRICT_BOOLEAN);
    if (!type.type) return strict_of(type.hint ? type.hint : STRICT_ANY);
    return strict_from_code(type.type == STRICT_INT ? STRICT_INTEGER : strict_to_code(type));
}

struct strict sdb__list_type_of(struct parse *p, struct strict element)
{
    struct strict list = {0};

    if (p->status == SDB_OK) p->status = list_type_make(p->arena, element, &list);
    return list;
}

static struct strict nested_type_union(struct parse *p, struct strict first, struct strict second,
                                       uint32_t at)
{
    const struct nested_type *a = sdb__nested_type(first), *b = sdb__nested_type(second);
    struct nested_field *fields = sdb__parse_array(p, a->count + b->count, sizeof *fields);
    const bool by_name = *a->fields->name && *b->fields->name;
    struct strict both = {0};
    unsigned count = a->count;

    if (!by_name && a->count != b->count)
        sdb__parse_fail(p, SDB_INVALID, at, "cannot combine %s with %s", a->name, b->name);
    if (!fields || p->status != SDB_OK) return both;
    memcpy(fields, a->fields, count * sizeof *fields);
    for (unsigned i = 0; i < b->count; i++) {
        const unsigned k = by_name ? sdb__nested_field_find(fields, count, b->fields[i].name) : i;

        if (k == count || !*fields[k].name) fields[k].name = b->fields[i].name;
        fields[k].type = sdb__member_type_union(p, fields[k].type, b->fields[i].type, at);
        fields[k].range = NULL;
        count += k == count;
    }
    if (p->status == SDB_OK)
        p->status = sdb__nested_type_make(p->arena, first.type, fields, count, &both);
    return both;
}

struct strict sdb__member_type_union(struct parse *p, struct strict a, struct strict b, uint32_t at)
{
    char a_name[STRICT_NAME_MAX], b_name[STRICT_NAME_MAX];
    struct strict both;

    if (!a.type || !b.type || strict_to_code(a) == strict_to_code(b)) return a.type ? a : b;
    if (a.type == STRICT_ANY || b.type == STRICT_ANY) {
        both = a.type == STRICT_ANY ? b : a;
        if (strict_is_nested(both)) return both;
        return strict_of(both.type < STRICT_BLOB ? STRICT_ANY : both.type);
    }
    if (strict_is_nested(a) && a.type == b.type) return nested_type_union(p, a, b, at);
    if (sdb__type_common(a, b, &both)) return both;
    sdb__parse_fail(p, SDB_INVALID, at, "cannot combine %s with %s; cast one of them",
                    sdb__strict_name(a, a_name), sdb__strict_name(b, b_name));
    return strict_of(STRICT_NONE);
}

/* Whether parameters put numbers beside text that is no number, as [?, ?] may. */
static bool binds_mixed_members(struct parse *p, struct strict known, struct expr **const *slots,
                                size_t count)
{
    const unsigned numbers = 1U << STRICT_INTEGER | 1U << STRICT_REAL, text = 1U << STRICT_TEXT;
    unsigned seen = 1U << known.type;
    bool has_param = false;

    for (size_t i = 0; i < count; i++) has_param |= (*slots[i])->kind == EXPR_PARAM;
    for (size_t i = 0; i < count && has_param; i++)
        if (!spells_number(p, *slots[i])) seen |= 1U << sdb__member_type_of(*slots[i]).type;
    return seen & numbers && seen & text && !(seen & ~(numbers | text | 1U << STRICT_NONE));
}

struct strict sdb__member_type_common(struct parse *p, struct strict known,
                                      struct expr **const *slots, size_t count)
{
    bool has_string = false;

    if (binds_mixed_members(p, known, slots, count)) return strict_of(STRICT_ANY);
    for (size_t i = 0; i < count && p->status == SDB_OK; i++) {
        struct expr *x = *slots[i];

        sdb__type_promote(&(struct typing){p, .origin = TYPING_STATEMENT}, x, known);
        if (sdb__expr_spelled_type(p, x))
            has_string = true;
        else
            known = sdb__member_type_union(p, known, sdb__member_type_of(x), x->at);
    }
    for (size_t i = 0; i < count && known.type == STRICT_INTEGER; i++)
        if (spells_fraction(p, *slots[i])) known = strict_of(STRICT_DECIMAL);
    return !known.type && has_string ? strict_of(STRICT_TEXT) : known;
}

/* ---- conversions -------------------------------------------------------------------------- */

void sdb__call_append(struct parse *p, struct expr *call, struct value v)
{
    struct expr *constant = sdb__expr_constant(p, v);

    if (p->status == SDB_OK) call->list = items_with(p, call->list, constant);
}

/* (value, source type, target type, whether it is TRY_CAST) */
static sdb_status run_nested_cast(const struct call *call, const struct value *const *args,
                                  unsigned count, struct value *out)
{
    const struct strict from = strict_from_code(args[1]->i), to = strict_from_code(args[2]->i);
    sdb_status status;

    (void)count;
    *out = *args[0];
    if (!args[3]->i) return sdb__nested_cast(call->arena, from, to, false, out);
    ASIDE(status = sdb__nested_cast(call->arena, from, to, true, out));
    if (status != SDB_INVALID) return status;
    *out = value_null();
    return SDB_OK;
}

void sdb__nested_coerce(struct parse *p, struct expr **at, struct strict to, bool is_try)
{
    static const struct function f = {.name = "nested_cast", 4, 4, PURE, run_nested_cast};
    char from_name[STRICT_NAME_MAX], to_name[STRICT_NAME_MAX];
    struct strict from;
    struct expr *cast;

    if (to.type == STRICT_LIST) sdb__type_vector_as_list(p, at, NULL);
    if (p->status != SDB_OK) return;
    from = sdb__expr_type(*at);
    if (strict_has_shape(to)) to = strict_of(STRICT_JSON);
    if ((strict_is_nested(from) ? from.nested : 0) == to.nested) return;
    if (strict_is_nested(from) && from.flags & NESTED_OF_JSON && to.type == STRICT_TEXT) {
        sdb__nested_coerce(p, at, strict_of(STRICT_JSON), false);
        sdb__expr_coerce(p, at, to);
        return;
    }
    if (!is_try && !sdb__nested_can_cast(from, to))
        sdb__parse_fail(p, SDB_INVALID, (*at)->at, "cannot cast %s to %s",
                        sdb__strict_name(from, from_name), sdb__strict_name(to, to_name));
    cast = sdb__expr_internal_call(p, &f, *at, to);
    sdb__call_append(p, cast, value_int(strict_to_code(from)));
    sdb__call_append(p, cast, value_int(strict_to_code(to)));
    sdb__call_append(p, cast, value_int(is_try));
    sdb__expr_set_type(p, cast, to);
    if (p->status == SDB_OK) *at = cast;
}

void sdb__nested_assign(struct parse *p, struct expr **at, struct strict column)
{
    const struct strict from = (*at)->strict;

    if (from.flags & NESTED_OF_JSON && sdb__fields_differ(from, column))
        sdb__nested_coerce(p, at, strict_of(STRICT_JSON), false);
    sdb__nested_coerce(p, at, column, false);
}

bool sdb__expr_may_be_list(const struct expr *x)
{
    const struct strict type = sdb__member_type_of(x);

    return type.type == STRICT_LIST || type.type == STRICT_JSON || strict_is_dynamic(type) ||
           (x->kind == EXPR_PARAM && type.type == STRICT_TEXT);
}

struct strict sdb__expr_require_list(struct parse *p, struct expr **at, const char *function)
{
    struct strict type = {0}, element;
    char name[STRICT_NAME_MAX];

    if (p->status == SDB_OK) sdb__shape_cast(p, at, false);
    if (p->status == SDB_OK) type = sdb__member_type_of(*at);
    element = strict_of(type.type ? STRICT_ANY : STRICT_NONE);
    if (type.type == STRICT_LIST) return list_element_type(type);
    if (p->status == SDB_OK && !sdb__expr_may_be_list(*at)) {
        sdb__parse_fail(p, SDB_INVALID, (*at)->at, "%s() expects a list, got %s", function,
                        sdb__strict_name(type, name));
        if ((*at)->is_standard) sdb__type_defer_error(p, *at); /* as in unnest(? || ?) */
    }
    sdb__nested_coerce(p, at, sdb__list_type_of(p, element), false);
    return element;
}

/* (value, its type) */
static sdb_status run_to_member(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    struct text_writer w = nested_writer(call->arena, call->run->limits[SDB_LIMIT_VALUE_BYTES]);
    const sdb_status status =
        sdb__member_write(&w, call->arena, strict_from_code(args[1]->i), *args[0]);

    (void)count;
    return sdb__nested_finish(&w, status, call->arena, out);
}

void sdb__expr_to_member(struct parse *p, struct expr **at, struct strict type)
{
    static const struct function f = {.name = "to_member", 2, 2, PURE, run_to_member};
    struct expr *call;

    if (p->status != SDB_OK) return;
    if (strict_to_code(sdb__member_type_of(*at)) != strict_to_code(type))
        sdb__expr_coerce(p, at, type);
    call = sdb__expr_internal_call(p, &f, *at, strict_of(STRICT_TEXT));
    sdb__call_append(p, call, value_int(strict_to_code(type)));
    if (p->status == SDB_OK) *at = call;
}

/* (member, its type) */
static sdb_status run_from_member(const struct call *call, const struct value *const *args,
                                  unsigned count, struct value *out)
{
    (void)count;
    *out = value_null();
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    return sdb__member_read(call->arena, member_of_text(args[0]), strict_from_code(args[1]->i),
                            out);
}

void sdb__expr_from_member(struct parse *p, struct expr *x, struct strict type)
{
    static const struct function f = {.name = "from_member", 2, 2, PURE, run_from_member};
    struct expr *call;

    if (!type.type) type.type = STRICT_ANY;
    x->strict = strict_of(STRICT_TEXT);
    call = sdb__expr_internal_call(p, &f, sdb__expr_clone(p, x), type);
    sdb__call_append(p, call, value_int(strict_to_code(type)));
    if (type.type < STRICT_BLOB) call = sdb__expr_plain_cast(p, call, sdb__strict_affinity(type));
    sdb__expr_set_type(p, call, type);
    call->is_mixed_member = type.type == STRICT_ANY;
    if (p->status == SDB_OK) *x = *call;
}
