/* SPDX-License-Identifier: Apache-2.0 */
/* func_list_access.c: subscripts, slices and fields. Positions count from 1, or back from -1. */
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/types/type_param.h"

/* Makes each character a member. */
static sdb_status read_characters(const struct call *call, const struct value *v,
                                  struct members *out)
{
    struct value text;
    void *items;

    TRY(sdb__args_texts(call, &v, 1, &text));
    TRY(sdb__state_array(call, (size_t)text.size + 1, sizeof *out->items, &items));
    *out = (struct members){items, 0};
    for (size_t at = 0, end; at < text.size; at = end) {
        end = text_next_char(text, at);
        out->items[out->count++] = (struct json){text.data + at, text.data + end};
    }
    return SDB_OK;
}

/* The members between two positions, inclusive. */
static sdb_status narrow_members(const struct call *call, const struct value *first,
                                 const struct value *last, struct members *list)
{
    const int64_t length = (int64_t)list->count;
    int64_t from, to;

    TRY(sdb__arg_integer(call, first, &from));
    TRY(sdb__arg_integer(call, last, &to));
    if (from < 0) from += length + 1;
    if (to < 0) to += length + 1;
    if (from < 1) from = 1;
    if (to > length) to = length;
    list->count = from > to ? 0 : (size_t)(to - from + 1);
    if (list->count) list->items += from - 1;
    return SDB_OK;
}

static sdb_status f_member_at(SCALAR_PARAMS)
{
    struct json member = {NULL, NULL};
    int64_t position, length;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_integer(call, args[1], &position));
    TRY(sdb__nested_count(args[0], position, &length, &member));
    if (position < 0) TRY(sdb__nested_count(args[0], position + length + 1, &length, &member));
    if (member.from) *out = member_text(member);
    return SDB_OK;
}

static sdb_status f_text_slice(SCALAR_PARAMS)
{
    struct members text;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(read_characters(call, args[0], &text));
    TRY(narrow_members(call, args[1], args[count - 1], &text));
    *out = text.count ? member_text((struct json){text.items->from, text.items[text.count - 1].to})
                      : value_text("", 0);
    return SDB_OK;
}

static sdb_status f_list_slice(SCALAR_PARAMS)
{
    struct grown slice = {0};
    struct members list;
    int64_t step = 1;
    uint64_t stride;

    if (args_have_null(args, count)) return SDB_OK;
    if (count > 3) TRY(sdb__arg_integer(call, args[3], &step));
    if (!step) return FAIL_CALL(call, "%s", "the step must not be 0");
    stride = step > 0 ? (uint64_t)step : 0 - (uint64_t)step;
    TRY(sdb__members_read(call, args[0], &list));
    TRY(narrow_members(call, args[step > 0 ? 1 : 2], args[step > 0 ? 2 : 1], &list));
    for (uint64_t i = 0; i < list.count; i += stride)
        TRY(sdb__list_add(call, &slice, list.items[step > 0 ? i : list.count - 1 - i]));
    return sdb__list_end(call, &slice, out);
}

static bool bind_text_slice(struct parse *p, struct expr *call)
{
    static const struct function f = {.name = "text_slice", 2, 3, PURE, f_text_slice};
    const struct strict type = sdb__expr_type(call->list.first->expr);

    if (type.type == STRICT_JSON) /* DuckDB counts its elements from 0 */
        sdb__parse_fail(p, SDB_INVALID, call->at, "JSON has no subscripts; use ->, or cast it");
    if (type.type != STRICT_TEXT || call->list.count > 3) return false;
    if (call->list.first->expr->kind == EXPR_PARAM &&
        sdb__expr_spelled_type(p, call->list.first->expr) == STRICT_LIST)
        return false;
    call->function = &f;
    sdb__list_bind(p, call, "t:ti");
    return true;
}

static void bind_slice(struct parse *p, struct expr *call)
{
    if (!bind_text_slice(p, call)) sdb__list_bind(p, call, "L:Li");
}

static void bind_field(struct parse *p, struct expr *call)
{
    const struct strict from = call->list.first->expr->strict;
    const struct expr *key = call->list.last->expr;
    const struct nested_type *type;
    int64_t position = 0;

    if (from.type != STRICT_STRUCT) {
        sdb__parse_fail(p, SDB_INVALID, call->at, "only a struct has fields");
        return;
    }
    type = sdb__nested_type(from);
    if (expr_is_text_literal(key) && key->value.size)
        position = sdb__nested_field_find(type->fields, type->count,
                                          (const char *)key->value.data) + 1;
    else if (key->kind == EXPR_VALUE && key->value.type == VALUE_INT)
        position = key->value.i;
    if (position >= 1 && position <= type->count) {
        call->list.last->expr = sdb__expr_constant(p, value_int(position));
        sdb__expr_from_member(p, call, type->fields[position - 1].type);
    } else if (expr_is_text_literal(key)) {
        sdb__parse_fail(p, SDB_INVALID, call->at, "no such field: %.*s; the type is %s",
                        TEXT_SHOWN(key->value), type->name);
    } else {
        sdb__parse_fail(p, SDB_INVALID, call->at, "a field needs a literal name, or a position "
                        "from 1 to %u", type->count);
    }
}

static void bind_subscript(struct parse *p, struct expr *call)
{
    if (call->list.first->expr->strict.type == STRICT_STRUCT)
        bind_field(p, call);
    else if (!bind_text_slice(p, call))
        sdb__list_bind(p, call, "e:Li");
}

static sdb_status f_list_length(SCALAR_PARAMS)
{
    struct json none;
    int64_t length;

    if (args_have_null(args, count)) return SDB_OK;
    if (count > 1 && sdb__value_integer(args[1]) != 1)
        return FAIL_CALL(call, "%s", "the dimension must be 1");
    TRY(sdb__nested_count(args[0], 0, &length, &none));
    *out = value_int(length);
    return SDB_OK;
}

/* list_select() takes positions, and list_where() a mask. */
static sdb_status f_list_pick(SCALAR_PARAMS)
{
    struct members list, selectors;
    struct grown picked = {0};

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__members_read(call, args[0], &list));
    TRY(sdb__members_read(call, args[1], &selectors));
    for (size_t i = 0; i < selectors.count; i++) {
        const struct value selector = member_text(selectors.items[i]);
        const size_t at = *selector.data == 't' ? i : (size_t)sdb__value_integer(&selector) - 1;

        if (member_is_null(selectors.items[i]))
            return FAIL_CALL(call, "%s", "the second list must not contain NULL");
        if (*selector.data != 'f')
            TRY(sdb__list_add(call, &picked, at < list.count ? list.items[at] : null_member()));
    }
    return sdb__list_end(call, &picked, out);
}

LIST_BINDER(bind_length, "i:Li")
LIST_BINDER(bind_positions, "L:LI")
LIST_BINDER(bind_mask, "L:LB")

const struct function sdb__functions_list_access[] = {
    LIST_AND_ARRAY("extract", 2, 2, f_member_at, bind_subscript),
    NESTED_SCALAR("list_element", 2, 2, f_member_at, bind_subscript),
    NESTED_SCALAR("struct_extract", 2, 2, f_member_at, bind_field),
    LIST_AND_ARRAY("slice", 3, 4, f_list_slice, bind_slice),
    NESTED_SCALAR("array_length", 1, 2, f_list_length, bind_length),
    LIST_AND_ARRAY("select", 2, 2, f_list_pick, bind_positions),
    LIST_AND_ARRAY("where", 2, 2, f_list_pick, bind_mask),
    {.name = NULL},
};
