/* SPDX-License-Identifier: Apache-2.0 */
/* real_digits.c: see real_digits.h. */
#include "sql-lite-frontend/resolve/real_digits.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/types/typed_expr.h"
#include "sql-lite-frontend/types/typing.h"

enum { ROUND_TRIP_DIGITS = 17, REAL_TEXT_MAX = 48 };

/* At 17 digits SQLite prefers a shorter form that reads back as the same number, as in 49.47. */
static int digits_for(double r, int digits)
{
    char text[REAL_TEXT_MAX];

    if (digits != ROUND_TRIP_DIGITS || (fabs(r) >= 1e14 && fabs(r) < 1e17)) return digits;
    (void)c_snprintf(text, sizeof text, "%.14g", r);
    return isnormal(r) && c_strtod(text, NULL) == r ? 14 : digits;
}

sdb_status sdb__real_to_text(struct arena *arena, int digits, struct value *value)
{
    char *text;
    size_t size, mantissa;

    assert(digits >= REAL_DIGITS_MIN && digits <= REAL_DIGITS_MAX);
    if (value->type != VALUE_REAL) return SDB_OK;
    if (isinf(value->r) || value->r == 0) return sdb__value_to_text(arena, value, value);
    text = sdb__arena_alloc(arena, REAL_TEXT_MAX);
    if (!text) return SDB_NOMEM;
    size = (size_t)c_snprintf(text, REAL_TEXT_MAX, "%.*g", digits_for(value->r, digits), value->r);
    mantissa = strcspn(text, ".e");
    if (text[mantissa] != '.') {
        memmove(text + mantissa + 2, text + mantissa, size - mantissa);
        text[mantissa] = '.';
        text[mantissa + 1] = '0';
        size += 2;
    }
    *value = value_text(text, size);
    return SDB_OK;
}

static sdb_status call_real_text(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    const bool is_json = count > 2;

    *out = *args[0];
    if (out->type != VALUE_REAL || (is_json && isinf(out->r))) return SDB_OK;
    TRY(sdb__real_to_text(call->arena, (int)args[1]->i, out));
    if (is_json) out->subtype = SUBTYPE_JSON;
    return SDB_OK;
}

/* (value, digits). With a third argument, the text is a number of JSON. */
const struct function sdb__function_real_text = {
    .name = " real text ", .least = 2, .most = 3, .purity = PURE, .scalar = call_real_text};

static bool may_be_real(const struct expr *x)
{
    const enum strict_type type = (enum strict_type)x->strict.type;

    if (x->kind == EXPR_VALUE) return x->value.type == VALUE_REAL;
    return x->function != &sdb__function_real_text && sdb__expr_affinity(x) != AFFINITY_TEXT &&
           (type == STRICT_NONE || type == STRICT_REAL || type == STRICT_ANY);
}

static void convert_to(struct resolver *r, struct expr **operand, bool is_json)
{
    struct expr call = {.kind = EXPR_CALL, .name = sdb__function_real_text.name,
                        .function = &sdb__function_real_text, .at = (*operand)->at};
    const struct expr digits = {.kind = EXPR_VALUE, .at = call.at,
                                .value = value_int(r->schema->sql->pragmas.real_digits)};

    if (!may_be_real(*operand)) return;
    call.list = sdb__parse_add(r->p, call.list, *operand, (struct token){0});
    for (int i = 0; i < 1 + is_json; i++)
        call.list =
            sdb__parse_add(r->p, call.list, sdb__expr_clone(r->p, &digits), (struct token){0});
    *operand = sdb__expr_clone(r->p, &call);
}

static void convert_operand(struct resolver *r, struct expr **operand)
{
    convert_to(r, operand, false);
}

/* A comparison applies TEXT affinity to an operand that has none. */
static void convert_compared(struct resolver *r, const struct expr *other, struct expr **operand)
{
    if (sdb__expr_affinity(other) == AFFINITY_TEXT && sdb__expr_affinity(*operand) == AFFINITY_NONE)
        convert_operand(r, operand);
}

/* JSON is data, so it never loses digits to the setting. DISTINCT must compare numbers. */
static void convert_json_values(struct resolver *r, const struct expr *call)
{
    const bool has_labels = call->function->has_labels;
    bool is_label = has_labels;

    if (r->schema->sql->pragmas.real_digits <= REAL_DIGITS_DEFAULT || call->distinct) return;
    for (struct item *i = call->list.first; i; i = i->next, is_label = has_labels && !is_label)
        if (!is_label) convert_to(r, &i->expr, true);
}

void sdb__resolve_real_digits(struct resolver *r, struct expr *x)
{
    if (r->is_definition || r->is_materialized || r->p->status != SDB_OK) return;
    if (x->kind == EXPR_CAST && (x->affinity == AFFINITY_TEXT || x->affinity == AFFINITY_BLOB) &&
        x->op == OP_NONE) {
        convert_operand(r, &x->left);
    } else if (x->kind == EXPR_BINARY && x->op == OP_CONCAT) {
        convert_operand(r, &x->left);
        convert_operand(r, &x->right);
    } else if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        convert_compared(r, x->left, &x->right);
        convert_compared(r, x->right, &x->left);
    } else if (x->kind == EXPR_IN) {
        for (struct item *i = x->list.first; i; i = i->next) convert_compared(r, x->left, &i->expr);
    } else if (x->kind == EXPR_CALL && x->function && !x->function->is_user_defined) {
        const unsigned texts = x->function->text_args;
        struct item *argument = x->list.first;

        for (unsigned n = 0; n < expr_arg_count(x) && (n < texts || texts == TEXT_ARGS_ALL);
             n++, argument = argument->next)
            convert_operand(r, &argument->expr);
        if (sdb__expr_builds_json(x)) convert_json_values(r, x);
    }
}
