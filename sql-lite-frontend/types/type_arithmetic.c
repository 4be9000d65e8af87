/* SPDX-License-Identifier: Apache-2.0 */
/* type_arithmetic.c: the operators on decimals, dates, times and intervals (typing.h). */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/type_param.h"

/* ---- decimals ----------------------------------------------------------------------------- */

struct strict sdb__decimal_type_of(const struct expr *x)
{
    enum { DIGITS_OF_INT32 = 10 };
    const struct strict type = sdb__expr_strong_type(x);

    if (expr_is_null_literal(x) && type.type != STRICT_DECIMAL) return strict_decimal(1, 0);
    if (x->kind == EXPR_VALUE && strict_is_integer(type) && x->value.i >= INT32_MIN &&
        x->value.i <= INT32_MAX)
        return strict_decimal(DIGITS_OF_INT32, 0);
    return sdb__decimal_type_for(type);
}

/* Whether an operand is exact, or is a parameter, which counts as it is printed. */
static bool is_exact_operand(const struct expr *x)
{
    struct strict type;

    if (x->kind == EXPR_PARAM || expr_is_null_literal(x) || expr_is_text_literal(x)) return true;
    type = sdb__expr_strong_type(x);
    return type.type == STRICT_DECIMAL || strict_is_integer(type);
}

static void type_decimal_operator(struct parse *p, struct expr *x)
{
    static const uint8_t ops[] = {[OP_ADD] = TYPED_DECIMAL_ADD, [OP_SUB] = TYPED_DECIMAL_SUB,
                                  [OP_MUL] = TYPED_DECIMAL_MUL, [OP_REM] = TYPED_DECIMAL_REM};
    const struct strict a = sdb__decimal_type_of(x->left), b = sdb__decimal_type_of(x->right);
    const bool is_exact = is_exact_operand(x->left) && is_exact_operand(x->right);
    struct strict type;

    if (x->op == OP_DIV || (!is_exact && x->op != OP_REM)) {
        struct expr **decimal = x->left->strict.type == STRICT_DECIMAL ? &x->left : &x->right;

        *decimal = sdb__expr_plain_cast(p, *decimal, AFFINITY_REAL);
        x->strict = strict_of(STRICT_REAL);
        return;
    }
    type = x->op == OP_MUL
               ? sdb__decimal_result_type(a, b, a.precision + b.precision, a.places + b.places)
               : sdb__decimal_type_union(a, b, x->op != OP_REM);
    type.flags = DECIMAL_COMPUTED;
    *x = *sdb__expr_typed_op(p, (enum typed_op)ops[x->op], type, x->left, x->right, NULL);
}

/* ---- dates, times and intervals ----------------------------------------------------------- */

/* Classes of operands, as sets. An operand of unknown type takes the first rule that fits. */
enum {
    OF_DATE = 1, OF_TIMESTAMP = 2, OF_TIME = 4, OF_INTERVAL = 8, OF_INTEGER = 16, OF_FRACTION = 32,
    OF_DATETIME = OF_DATE | OF_TIMESTAMP, OF_NUMBER = OF_INTEGER | OF_FRACTION,
    OF_TEXT = OF_DATETIME | OF_TIME | OF_INTERVAL
};

static const struct temporal_rule {
    uint8_t op, left, right, typed_op, result;
} temporal_rules[] = {
    {OP_ADD, OF_DATE, OF_INTEGER, TYPED_DATE_ADD, STRICT_DATE},
    {OP_ADD, OF_DATETIME, OF_INTERVAL, TYPED_TIME_ADD, STRICT_TIMESTAMP},
    {OP_ADD, OF_TIME, OF_INTERVAL, TYPED_TIME_ADD, STRICT_TIME},
    {OP_ADD, OF_DATE, OF_TIME, TYPED_TIME_ADD, STRICT_TIMESTAMP},
    {OP_ADD, OF_INTERVAL, OF_INTERVAL, TYPED_INTERVAL_ADD, STRICT_INTERVAL},
    {OP_SUB, OF_DATE, OF_INTEGER, TYPED_DATE_SUB, STRICT_DATE},
    {OP_SUB, OF_DATE, OF_DATE, TYPED_DATE_DIFF, STRICT_INTEGER},
    {OP_SUB, OF_DATETIME, OF_DATETIME, TYPED_TIME_DIFF, STRICT_INTERVAL},
    {OP_SUB, OF_DATETIME, OF_INTERVAL, TYPED_TIME_SUB, STRICT_TIMESTAMP},
    {OP_SUB, OF_TIME, OF_TIME, TYPED_INTERVAL_SUB, STRICT_INTERVAL},
    {OP_SUB, OF_TIME, OF_INTERVAL, TYPED_TIME_SUB, STRICT_TIME},
    {OP_SUB, OF_INTERVAL, OF_INTERVAL, TYPED_INTERVAL_SUB, STRICT_INTERVAL},
    {OP_MUL, OF_INTERVAL, OF_NUMBER, TYPED_INTERVAL_MUL, STRICT_INTERVAL},
    {OP_DIV, OF_INTERVAL, OF_NUMBER, TYPED_INTERVAL_DIV, STRICT_INTERVAL},
};

static struct strict operand_type(const struct expr *x)
{
    return x->strict.hint ? strict_of(x->strict.hint) : sdb__expr_strong_type(x);
}

static unsigned operand_classes(const struct parse *p, const struct expr *x)
{
    const struct strict spelled = strict_of(sdb__param_spelled_type(p, x));

    if (spelled.type == STRICT_TIME) return OF_TIME | OF_INTERVAL;
    if (spelled.type && !strict_is_temporal(spelled)) return OF_NUMBER;
    switch (spelled.type ? spelled.type : operand_type(x).type) {
    case STRICT_NONE:
    case STRICT_ANY: return OF_TEXT | OF_NUMBER;
    case STRICT_TEXT: return OF_TEXT;
    case STRICT_INT:
    case STRICT_INTEGER: return OF_INTEGER;
    case STRICT_REAL:
    case STRICT_DECIMAL: return OF_FRACTION;
    case STRICT_DATE: return OF_DATE;
    case STRICT_TIMESTAMP:
    case STRICT_TIMESTAMPTZ: return OF_TIMESTAMP;
    case STRICT_TIME: return OF_TIME;
    case STRICT_INTERVAL: return OF_INTERVAL;
    default: return 0;
    }
}

static struct expr *apply_temporal_rule(struct parse *p, const struct temporal_rule *rule,
                                        struct expr *left, struct expr *right)
{
    const bool is_shift = rule->typed_op == TYPED_TIME_ADD || rule->typed_op == TYPED_TIME_SUB;
    const bool has_zone = is_shift && operand_type(left).type == STRICT_TIMESTAMPTZ;
    const uint8_t result = has_zone ? (uint8_t)STRICT_TIMESTAMPTZ : rule->result;

    return sdb__expr_typed_op(p, (enum typed_op)rule->typed_op, strict_of(result), left, right,
                              is_shift ? sdb__expr_constant(p, value_int(result)) : NULL);
}

/* Returns NULL if the operator is not defined for its operands. */
static struct expr *temporal_operation(struct parse *p, const struct expr *x)
{
    const unsigned left = operand_classes(p, x->left);
    const unsigned right = x->right ? operand_classes(p, x->right) : 0;

    if (x->op == OP_NEGATE && left == OF_INTERVAL)
        return sdb__expr_typed_op(p, TYPED_INTERVAL_MUL, strict_of(STRICT_INTERVAL), x->left,
                                  sdb__expr_constant(p, value_int(-1)), NULL);
    for (size_t i = 0; x->right && i < sizeof temporal_rules / sizeof *temporal_rules; i++) {
        const struct temporal_rule *rule = &temporal_rules[i];

        if (rule->op != x->op) continue;
        if (rule->left & left && rule->right & right)
            return apply_temporal_rule(p, rule, x->left, x->right);
        if ((x->op == OP_ADD || x->op == OP_MUL) && rule->left & right && rule->right & left)
            return apply_temporal_rule(p, rule, x->right, x->left);
    }
    return NULL;
}

static void refuse_operator(const struct typing *t, struct expr *x)
{
    static const char *const symbols[] = {"+", "-", "*", "/", "%", "&", "|", "<<", ">>", "~"};
    char left[STRICT_NAME_MAX], right[STRICT_NAME_MAX];
    const char *first = sdb__strict_name(operand_type(x->left), left);
    const char *second = x->right ? sdb__strict_name(operand_type(x->right), right) : "";

    sdb__type_refuse(t, x, "operator %s is not defined for %s%s%s; use an INTERVAL, unixepoch() or "
                     "a cast", x->op == OP_NEGATE ? "-" : symbols[x->op - OP_ADD], first,
                     *first && *second ? " and " : "", second);
}

/* ---- all operators ------------------------------------------------------------------------ */

static bool is_not_numeric(const struct expr *x)
{
    return x && (x->strict.hint || strict_is_temporal(x->strict) || x->strict.type == STRICT_UUID);
}

/* A column that is only declared a time may hold numbers, such as Unix times. */
static bool may_hold_numbers(const struct expr *x)
{
    if (!x) return true;
    return is_not_numeric(x) ? x->strict.flags & TIME_UNCHECKED : !expr_is_text_literal(x);
}

void sdb__type_require_number(struct parse *p, struct expr **at)
{
    if (*at && (*at)->strict.flags & TIME_UNCHECKED)
        *at = sdb__expr_typed_op(p, TYPED_REQUIRE_NUMBER, strict_of(STRICT_ANY), *at, NULL, NULL);
}

static void type_temporal_operator(const struct typing *t, struct expr *x)
{
    const struct expr *made = temporal_operation(t->p, x);
    const bool counts_days =
        made && (made->strict.type == STRICT_DATE || made->strict.type == STRICT_INTEGER);

    if (!may_hold_numbers(x->left) || !may_hold_numbers(x->right)) {
        if (made)
            *x = *made;
        else
            refuse_operator(t, x);
    } else if (counts_days) {
        *x = *made;
        if (x->strict.type == STRICT_DATE)
            x->strict = (struct strict){STRICT_ANY, .flags = TIME_UNCHECKED, .hint = STRICT_DATE};
        else
            x->strict.flags = TYPE_UNCERTAIN;
    } else {
        sdb__type_require_number(t->p, &x->left);
        sdb__type_require_number(t->p, &x->right);
    }
}

void sdb__type_arithmetic(const struct typing *t, struct expr *x)
{
    struct parse *p = t->p;
    struct strict type;

    if (x->right) {
        sdb__type_promote(t, x->left, x->right->strict);
        sdb__type_promote(t, x->right, x->left->strict);
    }
    if (p->status != SDB_OK) return;
    type = x->left->strict;
    if (x->op == OP_PLUS) {
        sdb__expr_set_type(p, x, type);
    } else if (is_not_numeric(x->left) || is_not_numeric(x->right)) {
        type_temporal_operator(t, x);
    } else if (x->op == OP_NEGATE && type.type == STRICT_DECIMAL) {
        type.flags = DECIMAL_COMPUTED;
        *x = *sdb__expr_typed_op(p, TYPED_DECIMAL_SUB, type, sdb__expr_constant(p, value_int(0)),
                                 x->left, NULL);
    } else if (x->right && x->op <= OP_REM &&
               (type.type == STRICT_DECIMAL || x->right->strict.type == STRICT_DECIMAL)) {
        type_decimal_operator(p, x);
    }
}
