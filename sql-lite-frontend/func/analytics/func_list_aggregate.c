/* SPDX-License-Identifier: Apache-2.0 */
/* func_list_aggregate.c: runs a built-in aggregate over the elements of a list. */
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/parse/extended.h"

/* STRICT_NONE stands for the type of the elements. */
static const struct list_aggregate {
    const char *name;
    uint8_t takes, returns;
} list_aggregates[] = {
    {"decimal_sum", STRICT_NONE, STRICT_DECIMAL}, /* first: sum() of decimals selects it */
    {"sum", STRICT_NONE, STRICT_NONE},            {"count", STRICT_NONE, STRICT_INTEGER},
    {"min", STRICT_NONE, STRICT_NONE},            {"max", STRICT_NONE, STRICT_NONE},
    {"first", STRICT_NONE, STRICT_NONE},          {"last", STRICT_NONE, STRICT_NONE},
    {"any_value", STRICT_NONE, STRICT_NONE},      {"avg", STRICT_REAL, STRICT_REAL},
    {"median", STRICT_REAL, STRICT_REAL},         {"group_concat", STRICT_TEXT, STRICT_TEXT},
    {"stddev_pop", STRICT_REAL, STRICT_REAL},     {"stddev_samp", STRICT_REAL, STRICT_REAL},
    {"var_pop", STRICT_REAL, STRICT_REAL},        {"var_samp", STRICT_REAL, STRICT_REAL},
    {"bool_and", STRICT_BOOLEAN, STRICT_BOOLEAN}, {"bool_or", STRICT_BOOLEAN, STRICT_BOOLEAN},
    {"bit_and", STRICT_NONE, STRICT_INTEGER},     {"bit_or", STRICT_NONE, STRICT_INTEGER},
    {"bit_xor", STRICT_NONE, STRICT_INTEGER},     {"mode", STRICT_NONE, STRICT_NONE}};

enum { LIST_AGGREGATES = sizeof list_aggregates / sizeof *list_aggregates };

/* `separator` may be NULL. */
static sdb_status aggregate_members(const struct call *call, const struct value *list,
                                    struct strict type, const struct value *separator,
                                    struct value *out)
{
    struct json_steps steps;
    struct value element;
    const struct value *const args[] = {&element, separator};
    void *state;

    assert(call->function && call->function->step && !call->function->drop);
    TRY(sdb__state_array(call, 1, call->function->state, &state));
    TRY(sdb__nested_open(list, &steps));
    while (sdb__json_next(&steps)) {
        TRY(sdb__member_read(call->arena, steps.value, type, &element));
        TRY(call->function->step(call, state, args, separator ? 2 : 1));
    }
    return call->function->finish(call, state, out);
}

/* (list, the type of its elements, the position in list_aggregates [, a separator]) */
static sdb_status f_list_aggregate(SCALAR_PARAMS)
{
    const struct strict type = strict_from_code(args[1]->i);
    bool exists;
    const struct call inner = {
        call->run, call->arena, (uint8_t)sdb__strict_collation(type),
        sdb__function_find(NULL, list_aggregates[args[2]->i].name, count - 2, &exists)};

    if (args_have_null(args, count)) return SDB_OK;
    return aggregate_members(&inner, args[0], type, count > 3 ? args[3] : NULL, out);
}

static sdb_status f_array_to_string(SCALAR_PARAMS)
{
    TRY(f_list_aggregate(call, args, count, out));
    if (!args_have_null(args, count) && args[0]->size == strlen("[]")) *out = value_text("", 0);
    return SDB_OK;
}

static void bind_aggregate_named(struct parse *p, struct expr *call, const char *name,
                                 struct expr *separator)
{
    struct expr *list = call->list.first->expr;
    struct strict type = sdb__expr_require_list(p, &list, call->name);
    const bool is_sum = sdb__name_compare(name, "sum") == 0;
    const struct list_aggregate *a = list_aggregates, *end = a + LIST_AGGREGATES;

    if (sdb__name_compare(name, "string_agg") == 0) name = "group_concat";
    while (a < end && sdb__name_compare(a->name, name) != 0) a++;
    if (a == end || (separator && a->takes != STRICT_TEXT)) {
        sdb__parse_fail(p, SDB_INVALID, call->at, "%s() does not support this call of %.50s(); "
                        "use a subquery over unnest()", call->name, name);
        return;
    }
    if ((is_sum || a->takes == STRICT_REAL) && !strict_is_number(type) && !strict_is_dynamic(type))
        sdb__parse_fail(p, SDB_INVALID, call->at, "%s() expects a list of numbers", call->name);
    if (a->takes) type = strict_of(a->takes);
    sdb__nested_coerce(p, &list, sdb__list_type_of(p, type), false);
    call->strict = a->returns ? strict_of(a->returns) : type;
    if (is_sum && type.type == STRICT_BOOLEAN) call->strict = strict_of(STRICT_INTEGER);
    if (is_sum && type.type == STRICT_DECIMAL) {
        call->strict = sdb__decimal_type_union(type, type, STRICT_PRECISION_PORTABLE);
        a = list_aggregates;
    }
    call->list = items_of_one(p, list);
    sdb__call_append(p, call, value_int(strict_to_code(type)));
    sdb__call_append(p, call, value_int(a - list_aggregates));
    if (separator && p->status == SDB_OK) call->list = items_with(p, call->list, separator);
}

static void bind_list_aggregate(struct parse *p, struct expr *call)
{
    const struct item *name = call->list.first->next;

    if (expr_is_text_literal(name->expr))
        bind_aggregate_named(p, call, (const char *)name->expr->value.data,
                             name->next ? name->next->expr : NULL);
    else
        sdb__parse_fail(p, SDB_INVALID, call->at, "%s() needs a literal name", call->name);
}

static void bind_by_suffix(struct parse *p, struct expr *call)
{
    bind_aggregate_named(p, call, call->function->name + strlen("list_"), NULL);
}

static void bind_to_string(struct parse *p, struct expr *call)
{
    bind_aggregate_named(p, call, "string_agg", call->list.last->expr);
}

#define OF_LIST(word) NESTED_SCALAR("list_" word, 1, 1, f_list_aggregate, bind_by_suffix)

const struct function sdb__functions_list_aggregate[] = {
    LIST_AND_ARRAY("aggregate", 2, 3, f_list_aggregate, bind_list_aggregate),
    LIST_AND_ARRAY("aggr", 2, 3, f_list_aggregate, bind_list_aggregate),
    NESTED_SCALAR("array_to_string", 2, 2, f_array_to_string, bind_to_string),
    OF_LIST("any_value"),  OF_LIST("avg"),         OF_LIST("bool_and"),   OF_LIST("bool_or"),
    OF_LIST("count"),      OF_LIST("first"),       OF_LIST("last"),       OF_LIST("max"),
    OF_LIST("median"),     OF_LIST("min"),         OF_LIST("mode"),       OF_LIST("stddev_pop"),
    OF_LIST("string_agg"), OF_LIST("stddev_samp"), OF_LIST("sum"),        OF_LIST("var_pop"),
    OF_LIST("var_samp"),   OF_LIST("bit_and"),     OF_LIST("bit_or"),     OF_LIST("bit_xor"),
    {.name = NULL},
};
