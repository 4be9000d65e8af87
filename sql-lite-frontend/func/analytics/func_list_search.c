/* SPDX-License-Identifier: Apache-2.0 */
/* func_list_search.c: list functions that compare elements. None costs more than a sort. */
#include <stdlib.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/parse/nested_syntax.h"

static sdb_status f_list_position(SCALAR_PARAMS)
{
    struct json_steps steps;

    TRY(sdb__nested_open(args[0], &steps));
    for (int64_t position = 1; out->type == VALUE_NULL && sdb__json_next(&steps); position++)
        if (member_compare(steps.value, member_of_text(args[1])) == 0) *out = value_int(position);
    return SDB_OK;
}

static sdb_status f_list_contains(SCALAR_PARAMS)
{
    if (args[0]->type == VALUE_NULL || member_is_null(member_of_text(args[1]))) return SDB_OK;
    TRY(f_list_position(call, args, count, out));
    *out = value_int(out->type != VALUE_NULL);
    return SDB_OK;
}

static bool order_satisfies(int order, int64_t op)
{
    if (order == 0) return op == OP_EQ || op == OP_LE || op == OP_GE;
    return op == OP_NE || (order < 0 ? op == OP_LT || op == OP_LE : op == OP_GT || op == OP_GE);
}

/* x op ANY(list): (x, list, enum expr_op, whether it is ALL) */
static sdb_status f_quantified(SCALAR_PARAMS)
{
    const struct json x = member_of_text(args[0]);
    const bool is_all = sdb__value_truth(args[3]) > 0;
    struct json_steps steps;

    TRY(sdb__nested_open(args[1], &steps));
    for (*out = value_int(is_all); sdb__json_next(&steps);) {
        if (member_is_null(x) || member_is_null(steps.value)) {
            *out = value_null();
        } else if (order_satisfies(member_compare(x, steps.value), args[2]->i) != is_all) {
            *out = value_int(!is_all);
            break;
        }
    }
    return SDB_OK;
}

/* ---- affinity and collation --------------------------------------------------------------- */

/* Applies an affinity to a member, and replaces text by its key in the collation of the call. */
static sdb_status convert_to_key(const struct call *call, enum affinity affinity,
                                 struct json *member)
{
    const bool is_text = *member->from == '"';
    struct text_writer w = nested_writer(call->arena, NESTED_BYTES_MAX);
    struct strict type = strict_of(STRICT_ANY);
    struct buffer key = {0};
    sdb_status status = SDB_OK;
    struct value v;

    if (is_text ? affinity < AFFINITY_NUMERIC && call->collation == ORDERED_BYTES
                : affinity != AFFINITY_TEXT)
        return SDB_OK;
    TRY(sdb__member_read(call->arena, *member, type, &v));
    TRY(sdb__value_apply(call->arena, affinity, &v));
    if (v.type == VALUE_TEXT && call->collation != ORDERED_BYTES) {
        status = collate_key(call->run, &key, &v, call->collation);
        v = value_blob(key.data, key.size);
        type = strict_of(STRICT_BLOB);
    }
    if (status == SDB_OK) status = sdb__member_write(&w, call->arena, type, v);
    sdb__buffer_done(call->run->allocator, &key);
    TRY(sdb__nested_finish(&w, status, call->arena, &v));
    *member = member_of_text(&v);
    return SDB_OK;
}

/* (member, enum affinity) */
static sdb_status f_member_key(SCALAR_PARAMS)
{
    struct json member = member_of_text(args[0]);

    TRY(convert_to_key(call, (enum affinity)args[1]->i, &member));
    *out = member_text(member);
    return SDB_OK;
}

/* (list, enum affinity) */
static sdb_status f_list_keys(SCALAR_PARAMS)
{
    struct members list;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__members_read(call, args[0], &list));
    for (size_t i = 0; i < list.count; i++)
        TRY(convert_to_key(call, (enum affinity)args[1]->i, &list.items[i]));
    return sdb__members_to_list(call, list, out);
}

static const struct function member_key = {.name = "member_key", 2, 2, PURE, f_member_key};
static const struct function list_keys = {.name = "list_keys", 2, 2, PURE, f_list_keys};

static void wrap_in_keys(struct parse *p, const struct function *f, struct item *arg,
                         enum affinity affinity, enum ordered_text collation)
{
    const struct strict type = sdb__expr_type(arg->expr);
    const struct expr collated = {.kind = EXPR_COLLATE, .collation = (uint8_t)collation,
                                  .was_column = true, .strict = type, .left = arg->expr,
                                  .at = arg->expr->at};
    struct expr *call = sdb__expr_internal_call(p, f, sdb__expr_clone(p, &collated), type);

    sdb__call_append(p, call, value_int(affinity));
    if (p->status == SDB_OK) arg->expr = call;
}

static struct expr *without_keys(struct expr *x)
{
    if (x->kind != EXPR_CALL || (x->function != &member_key && x->function != &list_keys)) return x;
    x = x->list.first->expr;
    return x->kind == EXPR_COLLATE ? x->left : x; /* a grouping may have made it a column */
}

/* Makes two bound arguments compare as in x IN (…). Elements with a type need no affinity. */
static void compare_as_keys(struct parse *p, struct item *member, struct item *list,
                            enum affinity affinity, enum ordered_text collation)
{
    unsigned type;

    if (p->status != SDB_OK) return;
    type = list_element_type(sdb__expr_type(list->expr)).type;
    if (type != STRICT_ANY && type != STRICT_TEXT) return;
    if (type == STRICT_TEXT) affinity = AFFINITY_NONE;
    if (affinity > AFFINITY_NUMERIC) affinity = AFFINITY_NUMERIC;
    if (affinity <= AFFINITY_BLOB && collation == ORDERED_BYTES) return;
    wrap_in_keys(p, &member_key, member, affinity, collation);
    wrap_in_keys(p, &list_keys, list, affinity, collation);
}

static void bind_quantified(struct parse *p, struct expr *call)
{
    struct item *x = call->list.first;
    const enum affinity affinity = sdb__expr_affinity(x->expr);
    const enum ordered_text collation = sdb__compare_collation(x->expr, x->expr);

    sdb__list_bind(p, call, "b:eLi");
    compare_as_keys(p, x, x->next, affinity, collation);
}

/* As in DuckDB, it ignores collations. */
static void bind_contains(struct parse *p, struct expr *call)
{
    struct item *list = call->list.first;
    const enum affinity affinity = sdb__expr_affinity(list->next->expr);

    sdb__list_bind(p, call, "b:Le");
    if (call->name == sdb__in_parameter)
        compare_as_keys(p, list->next, list, affinity, ORDERED_BYTES);
}

/* ---- sorted lists ---------------------------------------------------------------------------- */

/* The blob has a u32 offset for each member and for their end, and then the sorted members. */
static sdb_status f_sorted_list(SCALAR_PARAMS)
{
    struct members list;
    uint8_t *blob;
    size_t at;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__members_read(call, args[0], &list));
    sdb__members_sort(list);
    at = (list.count + 1) * sizeof(uint32_t);
    if (at + args[0]->size > UINT32_MAX) return FAIL(SDB_LIMIT, "the list is too long to search");
    blob = sdb__arena_alloc(call->arena, at + args[0]->size);
    if (!blob) return SDB_NOMEM;
    put_u32(blob, (uint32_t)at);
    for (size_t i = 0; i < list.count; i++) {
        memcpy(blob + at, list.items[i].from, member_size(list.items[i]));
        at += member_size(list.items[i]);
        put_u32(blob + (i + 1) * sizeof(uint32_t), (uint32_t)at);
    }
    *out = value_blob(blob, at);
    return SDB_OK;
}

const struct function sdb__function_sorted_list = {.name = "sorted_list", 1, 1, PURE,
                                                   f_sorted_list};

static size_t sorted_length(const struct value *sorted)
{
    assert(sorted->type == VALUE_NULL || sorted->type == VALUE_BLOB);
    return sorted->type == VALUE_NULL ? 0 : get_u32(sorted->data) / sizeof(uint32_t) - 1;
}

static struct json sorted_member(const struct value *sorted, size_t i)
{
    const uint8_t *offset = sorted->data + i * sizeof(uint32_t);

    return (struct json){sorted->data + get_u32(offset),
                         sorted->data + get_u32(offset + sizeof(uint32_t))};
}

static sdb_status f_sorted_contains(SCALAR_PARAMS)
{
    const struct json x = member_of_text(args[1]);

    if (args[0]->type == VALUE_NULL || member_is_null(x)) return SDB_OK;
    *out = value_int(0);
    for (size_t low = 0, high = sorted_length(args[0]); low < high && !out->i;) {
        const size_t middle = low + (high - low) / 2;
        const int order = member_compare(sorted_member(args[0], middle), x);

        if (order < 0) low = middle + 1;
        if (order > 0) high = middle;
        out->i = order == 0;
    }
    return SDB_OK;
}

static sdb_status f_sorted_any(SCALAR_PARAMS)
{
    const size_t length = sorted_length(args[0]);

    if (!length) {
        *out = value_int(0);
        return SDB_OK;
    }
    TRY(f_sorted_contains(call, args, count, out));
    if (out->type == VALUE_INT && !out->i && member_is_null(sorted_member(args[0], length - 1)))
        *out = value_null();
    return SDB_OK;
}

static sdb_status f_sorted_none(SCALAR_PARAMS)
{
    TRY(f_sorted_any(call, args, count, out));
    if (out->type == VALUE_INT) out->i = !out->i;
    return SDB_OK;
}

const struct function *sdb__sorted_list_search(const struct expr *x, struct list_membership *out)
{
    static const struct function contains = {.name = "sorted_contains", 2, 2, PURE,
                                             f_sorted_contains};
    static const struct function any = {.name = "sorted_any", 2, 2, PURE, f_sorted_any};
    static const struct function none = {.name = "sorted_none", 2, 2, PURE, f_sorted_none};
    const struct item *first = x->kind == EXPR_CALL && x->function ? x->list.first : NULL;
    const struct function *search = NULL;

    if (first && x->function->scalar == f_list_contains) {
        *out = (struct list_membership){.list = first->expr, .member = first->next->expr};
        search = &contains;
    } else if (first && x->function->scalar == f_quantified) {
        const bool is_all = x->list.last->expr->value.i != 0;

        if (first->next->next->expr->value.i != (is_all ? OP_NE : OP_EQ)) return NULL;
        *out = (struct list_membership){.member = first->expr, .list = first->next->expr};
        search = is_all ? &none : &any;
    }
    if (!search || without_keys(out->member)->kind != EXPR_CALL ||
        sdb__expr_type(out->list).type != STRICT_LIST)
        return NULL;
    out->operand = without_keys(out->member)->list.first->expr;
    return search;
}

bool sdb__call_is_membership(const struct expr *x, struct list_membership *out)
{
    const struct function *search = sdb__sorted_list_search(x, out);

    if (!search || search->scalar == f_sorted_none) return false;
    out->list = without_keys(out->list); /* an index applies its own affinity and collation */
    return true;
}

/* ---- sets --------------------------------------------------------------------------------- */

/* The first occurrence of each element but NULL, sorted. */
static sdb_status read_member_set(const struct call *call, const struct value *v,
                                  struct members *out)
{
    size_t count = 0;

    TRY(sdb__members_read(call, v, out));
    sdb__members_sort(*out);
    for (size_t i = 0; i < out->count && !member_is_null(out->items[i]); i++)
        if (!count || member_compare(out->items[count - 1], out->items[i]) != 0)
            out->items[count++] = out->items[i];
    out->count = count;
    return SDB_OK;
}

/* The members are those of args[0]. *out_is_all: none of args[1] is missing. */
static sdb_status intersect_members(const struct call *call, const struct value *const *args,
                                    struct members *out, bool *out_is_all)
{
    struct members other;
    size_t count = 0;

    TRY(read_member_set(call, args[0], out));
    TRY(read_member_set(call, args[1], &other));
    for (size_t i = 0, k = 0; i < out->count && k < other.count;) {
        const int order = member_compare(out->items[i], other.items[k]);

        if (order == 0) out->items[count++] = out->items[i];
        i += order <= 0;
        k += order >= 0;
    }
    out->count = count;
    *out_is_all = count == other.count;
    return SDB_OK;
}

static int compare_member_places(const void *first, const void *second)
{
    const struct json *a = first, *b = second;

    return (a->from > b->from) - (a->from < b->from);
}

/* list_distinct() of one list, and list_intersect() of two. */
static sdb_status f_list_common(SCALAR_PARAMS)
{
    struct members set;
    bool is_all;

    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(count == 1 ? read_member_set(call, args[0], &set)
                   : intersect_members(call, args, &set, &is_all));
    qsort(set.items, set.count, sizeof *set.items, compare_member_places);
    return sdb__members_to_list(call, set, out);
}

static sdb_status f_list_unique(SCALAR_PARAMS)
{
    struct members set;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(read_member_set(call, args[0], &set));
    *out = value_int((int64_t)set.count);
    return SDB_OK;
}

static sdb_status list_overlaps(SCALAR_PARAMS, bool needs_all)
{
    struct members set;
    bool is_all;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(intersect_members(call, args, &set, &is_all));
    *out = value_int(needs_all ? is_all : set.count > 0);
    return SDB_OK;
}

static sdb_status f_has_any(SCALAR_PARAMS) { return list_overlaps(call, args, count, out, false); }
static sdb_status f_has_all(SCALAR_PARAMS) { return list_overlaps(call, args, count, out, true); }

/* ---- sorting ------------------------------------------------------------------------------ */

static bool text_is_option(struct value v, const char *option)
{
    return v.size == strlen(option) && ascii_ncasecmp((const char *)v.data, option, v.size) == 0;
}

static sdb_status read_sort_option(const struct call *call, const struct value *v, const char *off,
                                   const char *on, bool *out)
{
    struct value text;

    TRY(sdb__args_texts(call, &v, 1, &text));
    *out = text_is_option(text, on);
    if (*out || text_is_option(text, off)) return SDB_OK;
    return FAIL_CALL(call, "expected '%s' or '%s', got '%.*s'", off, on, TEXT_SHOWN(text));
}

static sdb_status f_list_sort(SCALAR_PARAMS)
{
    bool descends = false, has_nulls_first = false;
    struct grown sorted = {0};
    struct members list;
    size_t values;

    if (args_have_null(args, count)) return SDB_OK;
    if (count > 1) TRY(read_sort_option(call, args[1], "ASC", "DESC", &descends));
    if (count > 2)
        TRY(read_sort_option(call, args[2], "NULLS LAST", "NULLS FIRST", &has_nulls_first));
    TRY(sdb__members_read(call, args[0], &list));
    sdb__members_sort(list);
    for (values = list.count; values && member_is_null(list.items[values - 1]);) values--;
    for (size_t i = 0; i < list.count; i++) {
        const size_t k = has_nulls_first ? (i + values) % list.count : i;

        TRY(sdb__list_add(call, &sorted, list.items[descends && k < values ? values - 1 - k : k]));
    }
    return sdb__list_end(call, &sorted, out);
}

static sdb_status f_list_reverse_sort(SCALAR_PARAMS)
{
    const struct value order = value_text("DESC", 4);
    const struct value *const all[] = {args[0], &order, args[count - 1]};

    return f_list_sort(call, all, count > 1 ? 3 : 2, out);
}

LIST_BINDER(bind_position, "i:Le")
LIST_BINDER(bind_set, "L:L")
LIST_BINDER(bind_unique, "i:L")
LIST_BINDER(bind_overlap, "b:L")
LIST_BINDER(bind_sort, "L:Lt")

const struct function sdb__function_quantified =
    NESTED_SCALAR("any or all", 4, 4, f_quantified, bind_quantified);

const struct function sdb__functions_list_search[] = {
    LIST_AND_ARRAY("position", 2, 2, f_list_position, bind_position),
    LIST_AND_ARRAY("indexof", 2, 2, f_list_position, bind_position),
    LIST_AND_ARRAY("contains", 2, 2, f_list_contains, bind_contains),
    LIST_AND_ARRAY("has", 2, 2, f_list_contains, bind_contains),
    LIST_AND_ARRAY("distinct", 1, 1, f_list_common, bind_set),
    LIST_AND_ARRAY("intersect", 2, 2, f_list_common, bind_set),
    LIST_AND_ARRAY("unique", 1, 1, f_list_unique, bind_unique),
    LIST_AND_ARRAY("has_any", 2, 2, f_has_any, bind_overlap),
    LIST_AND_ARRAY("has_all", 2, 2, f_has_all, bind_overlap),
    LIST_AND_ARRAY("sort", 1, 3, f_list_sort, bind_sort),
    LIST_AND_ARRAY("reverse_sort", 1, 2, f_list_reverse_sort, bind_sort),
    {.name = NULL},
};
