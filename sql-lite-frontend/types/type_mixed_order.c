/* SPDX-License-Identifier: Apache-2.0 */
/* type_mixed_order.c: see type_mixed_order.h. */
#include "sql-lite-frontend/types/type_mixed_order.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/type_shape.h"
#include "sql-lite-frontend/types/type_text_number.h"

/* ---- values that cannot be converted ------------------------------------------------------ */

static sdb_status refuse_numeral_text(const uint8_t *text, size_t size)
{
    enum { SHOWN_MAX = 40 };
    struct value number;

    if (sdb__numeral_read(text, size, &number) != NUMERAL_WHOLE) return SDB_OK;
    return FAIL(SDB_INVALID, "the quoted number \"%.*s\" in a member of type ANY would be ordered "
                "as text; cast the member, as to DOUBLE, or its list to DOUBLE[]",
                (int)(size < SHOWN_MAX ? size : SHOWN_MAX), (const char *)text);
}

/* The recursion follows the type, and so ends at NESTED_DEPTH_MAX. */
static sdb_status find_quoted_number(struct json value, struct strict type)
{
    struct json_steps steps = {.of = value};
    const struct nested_type *nested;

    if (type.type == STRICT_ANY && *value.from == '"')
        return refuse_numeral_text(value.from + 1, member_size(value) - 2);
    if (!strict_is_nested(type) || (*value.from != '[' && *value.from != '{')) return SDB_OK;
    nested = sdb__nested_type(type);
    for (unsigned i = 0; i < nested->count && sdb__json_next(&steps); i += type.type != STRICT_LIST)
        TRY(find_quoted_number(steps.value, nested->fields[i].type));
    return SDB_OK;
}

/* (value, its type) */
static sdb_status pass_unquoted(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    const struct strict type = strict_from_code(args[1]->i);
    struct json whole;

    (void)call;
    (void)count;
    *out = *args[0];
    if (out->type != VALUE_TEXT) return SDB_OK;
    if (!strict_is_nested(type)) return refuse_numeral_text(out->data, out->size);
    return sdb__json_whole(out->data, out->size, &whole) ? find_quoted_number(whole, type) : SDB_OK;
}

static bool has_any_member(struct strict type)
{
    const struct nested_type *nested = strict_is_nested(type) ? sdb__nested_type(type) : NULL;

    for (unsigned i = 0; nested && i < nested->count; i++)
        if (nested->fields[i].type.type == STRICT_ANY || has_any_member(nested->fields[i].type))
            return true;
    return false;
}

static bool is_mixed(const struct expr *x) { return x->is_mixed_member && has_any_type(x); }

/* `type` is that of *at, or its shape. */
static void guard_ordered_value(struct parse *p, struct expr **at, struct strict type)
{
    static const struct function f = {.name = "ordered_member", 2, 2, PURE, pass_unquoted,
                                      .only_checks = true};

    if (p->status != SDB_OK || (!is_mixed(*at) && !has_any_member(type))) return;
    *at = sdb__expr_internal_call(p, &f, *at, (*at)->strict);
    if (p->status == SDB_OK) sdb__call_append(p, *at, value_int(strict_to_code(type)));
}

void sdb__type_refuse_quoted_numbers(struct parse *p, struct expr **at)
{
    guard_ordered_value(p, at, (*at)->strict);
}

/* ---- conversions -------------------------------------------------------------------------- */

static void read_quoted_number(struct parse *p, struct expr **at)
{
    sdb__operand_convert(p, at, strict_of(STRICT_REAL), OPERAND_ACCEPTED);
}

static void convert_mixed_key(struct parse *p, struct expr **at)
{
    if (is_mixed(*at)) read_quoted_number(p, at);
    else sdb__type_refuse_quoted_numbers(p, at);
}

void sdb__type_mixed_terms(struct parse *p, struct item *terms)
{
    for (struct item *i = terms; i && p->status == SDB_OK; i = i->next)
        convert_mixed_key(p, &i->expr);
}

static bool orders_elements(const struct expr *x)
{
    const struct expr *name = x->list.count > 1 ? x->list.first->next->expr : NULL;

    if (name && sdb__expr_calls(x, " list_aggregate array_aggregate list_aggr array_aggr "))
        return expr_is_text_literal(name) && name->value.size &&
               sdb__words_contain("min max median", (const char *)name->value.data);
    return sdb__expr_calls(x, " list_sort array_sort list_reverse_sort array_reverse_sort list_min "
                              "list_max list_median ");
}

static void convert_ordered_arguments(struct parse *p, struct expr *x)
{
    struct item *first = x->list.first;

    sdb__type_mixed_terms(p, expr_sort_terms(x));
    if (x->window) sdb__type_mixed_terms(p, x->window->order.first);
    if (!first || p->status != SDB_OK) return;
    if (sdb__expr_calls(x, " min max least greatest ")) {
        sdb__type_mixed_terms(p, first);
    } else if (sdb__expr_calls(x, " median percentile percentile_cont percentile_disc quantile "
                                  "quantile_cont quantile_disc ")) {
        convert_mixed_key(p, &first->expr);
    } else if (orders_elements(x)) {
        guard_ordered_value(p, &first->expr, type_or_shape(first->expr->strict));
    } else if (expr_arg_count(x) > 1 &&
               sdb__expr_calls(x, " arg_min arg_max min_by max_by first last ")) {
        convert_mixed_key(p, &first->next->expr);
    }
}

/* In `m IN (7, 'none', '8')`, the text must go on matching once the member is converted. */
static void convert_mixed_list(struct parse *p, struct expr *x)
{
    bool has_number = false, has_text = false;

    for (const struct item *i = x->list.first; i; i = i->next) {
        has_number |= sdb__expr_is_plain_number(i->expr);
        has_text |= certain_type(i->expr) == STRICT_TEXT;
    }
    if (!has_number || !has_text) return;
    for (struct item *i = x->list.first; i && p->status == SDB_OK; i = i->next)
        if (!sdb__expr_is_plain_number(i->expr)) read_quoted_number(p, &i->expr);
    if (p->status == SDB_OK) read_quoted_number(p, &x->left);
}

void sdb__type_mixed_operands(struct parse *p, struct expr *x)
{
    if (!x->is_standard || p->status != SDB_OK) return;
    if (x->kind == EXPR_CALL) {
        convert_ordered_arguments(p, x);
    } else if (x->kind == EXPR_IN) {
        if (x->left && is_mixed(x->left)) convert_mixed_list(p, x);
    } else if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT &&
               ((is_mixed(x->left) && is_mixed(x->right)) ||
                (sdb__comparison_orders(x) && strict_is_nested(x->left->strict)))) {
        convert_mixed_key(p, &x->left);
        convert_mixed_key(p, &x->right);
    }
}
