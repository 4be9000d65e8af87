/* SPDX-License-Identifier: Apache-2.0 */
/* func_list.c: functions that build lists. */
#include "sql-lite-frontend/func/analytics/list_members.h"

static sdb_status add_all_members(const struct call *call, struct grown *list, struct value from)
{
    struct json_steps steps;

    TRY(sdb__nested_open(&from, &steps));
    while (sdb__json_next(&steps)) TRY(sdb__list_add(call, list, steps.value));
    return SDB_OK;
}

static sdb_status f_list_value(SCALAR_PARAMS)
{
    struct grown list = {0};

    for (unsigned i = 0; i < count; i++) TRY(sdb__list_add(call, &list, member_of_text(args[i])));
    return sdb__list_end(call, &list, out);
}

static sdb_status f_list_concat(SCALAR_PARAMS)
{
    struct grown list = {0};

    for (unsigned i = 0; i < count; i++) TRY(add_all_members(call, &list, *args[i]));
    return sdb__list_end(call, &list, out);
}

static sdb_status f_list_concat_operator(SCALAR_PARAMS)
{
    return args_have_null(args, count) ? SDB_OK : f_list_concat(call, args, count, out);
}

static sdb_status f_list_append(SCALAR_PARAMS)
{
    struct grown list = {0};

    TRY(add_all_members(call, &list, *args[0]));
    TRY(sdb__list_add(call, &list, member_of_text(args[1])));
    return sdb__list_end(call, &list, out);
}

static sdb_status f_list_prepend(SCALAR_PARAMS)
{
    struct grown list = {0};

    TRY(sdb__list_add(call, &list, member_of_text(args[0])));
    TRY(add_all_members(call, &list, *args[1]));
    return sdb__list_end(call, &list, out);
}

static sdb_status f_list_reverse(SCALAR_PARAMS)
{
    struct grown list = {0};
    struct members from;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__members_read(call, args[0], &from));
    while (from.count) TRY(sdb__list_add(call, &list, from.items[--from.count]));
    return sdb__list_end(call, &list, out);
}

static sdb_status f_flatten(SCALAR_PARAMS)
{
    struct grown list = {0};
    struct json_steps steps;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__nested_open(args[0], &steps));
    while (sdb__json_next(&steps))
        if (!member_is_null(steps.value))
            TRY(add_all_members(call, &list, member_text(steps.value)));
    return sdb__list_end(call, &list, out);
}

static void bind_flatten(struct parse *p, struct expr *call)
{
    const struct strict inner = sdb__expr_require_list(p, &call->list.first->expr, call->name);

    call->strict = inner.type ? inner : sdb__list_type_of(p, inner);
    if (call->strict.type != STRICT_LIST)
        sdb__parse_fail(p, SDB_INVALID, call->at, "flatten() expects a list of lists");
}

/* Refuses at once a list that no other function could read. */
static sdb_status check_list_length(const struct call *call, uint64_t length)
{
    if (length <= call->run->memory_most / sizeof(struct json)) return SDB_OK;
    return FAIL(SDB_LIMIT, "%s() has too many values for the statement's memory",
                call->function->name);
}

static sdb_status f_list_resize(SCALAR_PARAMS)
{
    const struct json filler = count > 2 ? member_of_text(args[2]) : null_member();
    struct grown list = {0};
    struct members from;
    int64_t length = 0;

    if (args[0]->type == VALUE_NULL) return SDB_OK;
    if (args[1]->type != VALUE_NULL) TRY(sdb__arg_integer(call, args[1], &length));
    if (length < 0) return FAIL_CALL(call, "%s", "the length must not be negative");
    TRY(check_list_length(call, (uint64_t)length));
    TRY(sdb__members_read(call, args[0], &from));
    for (size_t i = 0; i < (size_t)length; i++)
        TRY(sdb__list_add(call, &list, i < from.count ? from.items[i] : filler));
    return sdb__list_end(call, &list, out);
}

static sdb_status integer_list(SCALAR_PARAMS, bool includes_stop)
{
    int64_t next = 0, stop, step = 1;
    struct grown list = {0};
    uint64_t span, stride;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_integer(call, args[count > 1], &stop));
    if (count > 1) TRY(sdb__arg_integer(call, args[0], &next));
    if (count > 2) TRY(sdb__arg_integer(call, args[2], &step));
    if (!step || (step > 0 ? next > stop : next < stop)) return sdb__list_end(call, &list, out);
    span = step > 0 ? (uint64_t)stop - (uint64_t)next : (uint64_t)next - (uint64_t)stop;
    stride = step > 0 ? (uint64_t)step : 0 - (uint64_t)step;
    TRY(check_list_length(call, span / stride));
    for (uint64_t left = span / stride + (includes_stop || span % stride); left;) {
        TRY(sdb__list_add_integer(call, &list, next));
        if (--left) next += step;
    }
    return sdb__list_end(call, &list, out);
}

static sdb_status f_range(SCALAR_PARAMS) { return integer_list(call, args, count, out, false); }
static sdb_status f_series(SCALAR_PARAMS) { return integer_list(call, args, count, out, true); }

/* The end of the part that starts at `at`. An empty separator splits into characters. */
static size_t split_part_end(struct value text, size_t at, struct value separator)
{
    const uint8_t *found;

    if (separator.type == VALUE_NULL || at == text.size) return text.size;
    if (!separator.size) return text_next_char(text, at);
    found = memmem(text.data + at, text.size - at, separator.data, separator.size);
    return found ? (size_t)(found - text.data) : text.size;
}

static sdb_status f_string_split(SCALAR_PARAMS)
{
    struct value texts[2] = {value_null(), value_null()};
    struct grown list = {0};

    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__args_texts(call, args, args[1]->type == VALUE_NULL ? 1 : 2, texts));
    for (size_t at = 0, end;; at = end + texts[1].size) {
        end = split_part_end(texts[0], at, texts[1]);
        TRY(sdb__grown_add(call, &list, list.size ? "," : "[", 1));
        TRY(sdb__json_string(call, &list, texts[0].data + at, end - at));
        if (end == texts[0].size) return sdb__list_end(call, &list, out);
    }
}

static sdb_status step_list(STEP_PARAMS)
{
    return sdb__list_add(call, state, member_of_text(args[0]));
}

/* It copies, because a window adds further rows. */
static sdb_status finish_list(FINISH_PARAMS)
{
    const struct grown *list = state;
    uint8_t *text;

    *out = value_null();
    if (!list->size) return SDB_OK;
    text = (uint8_t *)sdb__string_keep(call->arena, list->data, list->size);
    if (!text) return SDB_NOMEM;
    text[list->size] = ']';
    *out = value_text(text, list->size + 1);
    return SDB_OK;
}

/* Bare NULLs are not lists, so they alone give NULL. */
static void bind_concat(struct parse *p, struct expr *call)
{
    const struct item *arg = call->list.first;

    assert(arg);
    while (arg && expr_is_null_literal(arg->expr)) arg = arg->next;
    if (arg) sdb__list_bind(p, call, "L:L");
    else *call = *call->list.first->expr;
}

LIST_BINDER(bind_elements, "L:e")
LIST_BINDER(bind_lists, "L:L")
LIST_BINDER(bind_append, "L:Le")
LIST_BINDER(bind_prepend, "L:eL")
LIST_BINDER(bind_resize, "L:Lie")
LIST_BINDER(bind_range, "I:i")
LIST_BINDER(bind_split, "T:t")

#define LIST_AGGREGATE(word)                                                                       \
    {PURE_AGGREGATE(word, 1, step_list, finish_list, struct grown, STRICT_NONE),                   \
     .bind = bind_elements}

const struct function sdb__functions_list[] = {
    LIST_AGGREGATE("list"),
    LIST_AGGREGATE("array_agg"),
    NESTED_SCALAR("list_value", 0, ARGS_MOST, f_list_value, bind_elements),
    NESTED_SCALAR("list_pack", 0, ARGS_MOST, f_list_value, bind_elements),
    LIST_AND_ARRAY("concat", 1, ARGS_MOST, f_list_concat, bind_concat),
    LIST_AND_ARRAY("cat", 1, ARGS_MOST, f_list_concat, bind_concat),
    NESTED_SCALAR("||", 2, 2, f_list_concat_operator, bind_lists),
    LIST_AND_ARRAY("append", 2, 2, f_list_append, bind_append),
    LIST_AND_ARRAY("prepend", 2, 2, f_list_prepend, bind_prepend),
    LIST_AND_ARRAY("reverse", 1, 1, f_list_reverse, bind_lists),
    LIST_AND_ARRAY("resize", 2, 3, f_list_resize, bind_resize),
    NESTED_SCALAR("flatten", 1, 1, f_flatten, bind_flatten),
    NESTED_SCALAR("range", 1, 3, f_range, bind_range),
    NESTED_SCALAR("generate_series", 1, 3, f_series, bind_range),
    NESTED_SCALAR("split", 2, 2, f_string_split, bind_split),
    NESTED_SCALAR("str_split", 2, 2, f_string_split, bind_split),
    NESTED_SCALAR("string_split", 2, 2, f_string_split, bind_split),
    NESTED_SCALAR("string_to_array", 2, 2, f_string_split, bind_split),
    {.name = NULL},
};
