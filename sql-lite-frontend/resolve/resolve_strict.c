/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve_strict.c: what the types of STRICT tables (strict.h) mean in expressions (resolve.h).
 *
 * Idea: expressions are rewritten before anything is planned, so that indexes, scans and hashes all
 *   see the same. A constant that is compared with a TIMESTAMP or a UUID becomes what would be
 *   stored of it. sum() of decimals is decimal_sum(). What chooses among values has their type.
 *
 *     at = '2026-01-02T03:04'       at = '2026-01-02 03:04:00'
 *     sum(price * n) > 100          CAST(decimal_sum(decimal_mul(price, n)) AS TEXT) > 100, DECIMAL
 *
 * Invariants: I1 what is a DECIMAL is text with a column's affinity and collation: else it would be
 *   above all numbers. I2 only what was resolved has a type.
 * Not here: definitions of tables and indexes, whose outcomes files have. Arithmetic outside of
 *   sum(): it would hand texts to all who expect numbers.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/time_operand.h"

/* ---- comparisons -------------------------------------------------------------------------- */

/* What is none of the type stays as it is. */
static sdb_status as_stored(uint8_t type, struct arena *arena, struct value *v)
{
    sdb_status status = sdb__strict_take((struct strict){.type = type}, arena, v);

    return status == SDB_END ? SDB_OK : status;
}

static sdb_status f_stored(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out);

static const struct function as_uuid = {.name = "uuid", 1, 1, PURE, f_stored};

static sdb_status f_stored(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    (void)count;
    *out = *args[0];
    return as_stored(STRICT_UUID, call->arena, out);
}

static struct expr *call_of(struct parse *p, const struct function *function, struct expr *first,
                            struct expr *second)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);
    struct items list = sdb__parse_add(p, (struct items){0}, first, (struct token){0});

    if (second) list = sdb__parse_add(p, list, second, (struct token){0});
    *x = (struct expr){.kind = EXPR_CALL, .name = function->name, .function = function,
                       .list = list, .at = first->at};
    return x;
}

/*
 * *at is compared with something of a type. It is replaced, not changed: other comparisons may have
 * it, too. The other types have one way to be written, or an affinity or collation that sees to it.
 */
static void meet(struct parse *p, uint8_t type, struct expr **at)
{
    struct expr *x = *at, *made;

    if (type != STRICT_UUID) return; /* times: time_operand.c */
    if (x->kind == EXPR_PARAM) {
        made = call_of(p, &as_uuid, x, NULL);
        made->strict = type;
    } else if (x->kind == EXPR_VALUE) {
        made = sdb__parse_alloc(p, sizeof *made);
        *made = *x;
        if (p->status == SDB_OK) p->status = as_stored(type, p->arena, &made->value);
    } else {
        return;
    }
    if (p->status == SDB_OK) *at = made;
}

static void meet_list(struct parse *p, struct expr *x)
{
    unsigned column = 0;

    for (struct item *i = x->list.first; i; i = i->next) meet(p, x->left->strict, &i->expr);
    if (!x->select) return;
    if (x->left->kind != EXPR_ROW) meet(p, x->select->columns[0].strict, &x->left);
    if (x->left->kind != EXPR_ROW) return;
    for (struct item *i = x->left->list.first; i && column < x->select->column_count; i = i->next)
        meet(p, x->select->columns[column++].strict, &i->expr);
}

/* ---- decimals ----------------------------------------------------------------------------- */

static const struct function *library(const char *name, unsigned count)
{
    bool exists;

    return sdb__function_find(NULL, name, count, &exists);
}

/* Has it be compared and ordered as a DECIMAL column is (I1). */
static void be_decimal(struct parse *p, struct expr *x)
{
    struct expr *own = sdb__parse_alloc(p, sizeof *own), *text = sdb__parse_alloc(p, sizeof *text);

    if (p->status != SDB_OK) return;
    *own = *x;
    *text = (struct expr){.kind = EXPR_CAST, .affinity = AFFINITY_TEXT, .left = own, .at = x->at};
    *x = (struct expr){.kind = EXPR_COLLATE, .collation = ORDERED_DECIMAL, .was_column = true,
                       .strict = STRICT_DECIMAL, .left = text, .at = x->at};
}

static bool is_arithmetic(const struct expr *x)
{
    return x->op == OP_ADD || x->op == OP_SUB || x->op == OP_MUL || x->op == OP_NEGATE;
}

/* Is it made by + - * of decimals, whole numbers and written ones? *out_any: there is a decimal. */
static bool is_exact(const struct expr *x, bool *out_any)
{
    if (is_arithmetic(x))
        return is_exact(x->left, out_any) && (!x->right || is_exact(x->right, out_any));
    if (x->kind == EXPR_VALUE) return value_is_number(&x->value);
    if (x->strict == STRICT_DECIMAL) return *out_any = true;
    return x->strict == STRICT_INT || x->strict == STRICT_INTEGER || x->strict == STRICT_BOOLEAN;
}

static struct expr *exactly(struct parse *p, struct expr *x)
{
    const char *name = x->op == OP_ADD   ? "decimal_add"
                       : x->op == OP_MUL ? "decimal_mul" : "decimal_sub";
    struct expr *left;

    if (!is_arithmetic(x)) return x;
    if (x->right) return call_of(p, library(name, 2), exactly(p, x->left), exactly(p, x->right));
    left = sdb__parse_alloc(p, sizeof *left);
    *left = (struct expr){.kind = EXPR_VALUE, .value = value_int(0), .at = x->at};
    return call_of(p, library(name, 2), left, exactly(p, x->left));
}

static void sum_exactly(struct parse *p, struct expr *x)
{
    struct expr *made;
    bool any = false;

    if (!is_exact(x->list.first->expr, &any) || !any || x->function != library("sum", 1)) return;
    made = exactly(p, x->list.first->expr);
    if (x->distinct && is_arithmetic(x->list.first->expr)) be_decimal(p, made); /* 1.0 is 1.00 */
    if (p->status != SDB_OK) return;
    x->list.first->expr = made;
    x->function = library("decimal_sum", 1);
    be_decimal(p, x);
}

/* ---- what gives one of its operands ------------------------------------------------------- */

struct outcomes {
    uint8_t type; /* of those so far; STRICT_NONE: they differ */
    bool any, has_decimal, has_blob, has_series_time;
};

static void note(struct outcomes *o, const struct expr *x)
{
    if (!x || (x->kind == EXPR_VALUE && x->value.type == VALUE_NULL)) return;
    if (!o->any) o->type = x->strict;
    o->type = strict_without_flags(o->type ^ x->strict) ? STRICT_NONE : o->type & x->strict;
    o->any = true;
    o->has_series_time = o->has_series_time || x->strict & TIME_OF_SERIES;
    o->has_decimal = o->has_decimal || x->strict == STRICT_DECIMAL;
    o->has_blob = o->has_blob || x->value.type == VALUE_BLOB || x->strict == STRICT_BLOB;
}

/* A number that stands in for a decimal, as in coalesce(sum(price), 0), becomes one. */
static void take_outcomes(struct parse *p, struct expr *x, const struct outcomes *o)
{
    if (o->has_decimal && !o->has_blob)
        be_decimal(p, x);
    else if (!o->has_decimal)
        x->strict = !o->type && o->has_series_time ? TIME_UNCHECKED : o->type;
}

static void resolve_case(struct parse *p, struct expr *x)
{
    struct outcomes o = {0};
    bool is_test = true;

    for (struct item *i = x->list.first; i; i = i->next, is_test = x->op == OP_AND || !is_test)
        if (!is_test)
            note(&o, i->expr);
        else if (x->left)
            meet(p, x->left->strict, &i->expr);
    note(&o, x->right);
    take_outcomes(p, x, &o);
}

static const struct chooser {
    const char *name;
    uint8_t others; /* arguments that it never gives, a bit each */
    bool compares;
} choosers[] = {{"coalesce", 0, false},    {"ifnull", 0, false},     {"iif", 1, false},
                {"min", 0, true},          {"max", 0, true},         {"nullif", 2, true},
                {"lag", 2, false},         {"lead", 2, false},       {"nth_value", 2, false},
                {"first_value", 0, false}, {"last_value", 0, false}, {NULL, 0, false}};

static void resolve_choice(struct parse *p, struct expr *x)
{
    const unsigned count = expr_arg_count(x);
    const struct chooser *c = choosers;
    struct item *i = x->list.first;
    struct outcomes o = {0};

    while (i && !i->expr->strict) i = i->next;
    while (i && c->name && sdb__name_compare(c->name, x->name) != 0) c++;
    if (!i || !c->name || (c->others && count > 3) || x->function != library(c->name, count))
        return;
    i = x->list.first;
    for (unsigned k = 0; k < count; k++, i = i->next)
        if (k > 2 || !(c->others >> k & 1)) note(&o, i->expr);
    if (c->compares && count > 1 && o.has_decimal && !o.has_blob)
        for (i = x->list.first; i; i = i->next)
            if (i->expr->strict != STRICT_DECIMAL) be_decimal(p, i->expr);
    take_outcomes(p, x, &o);
}

void sdb__resolve_strict(struct resolver *r, struct expr *x)
{
    sdb__time_resolve(r->p, x);
    switch (x->kind) {
    case EXPR_BINARY:
        if (x->op < OP_EQ || x->op > OP_IS_NOT) return;
        meet(r->p, x->left->strict, &x->right);
        meet(r->p, x->right->strict, &x->left);
        return;
    case EXPR_IN: meet_list(r->p, x); return;
    case EXPR_CASE: resolve_case(r->p, x); return;
    case EXPR_COLLATE: /* of a decimal: it is to be compared otherwise */
        if (x->left->strict != STRICT_DECIMAL) x->strict = x->left->strict;
        return;
    case EXPR_SELECT:
        if ((unsigned)x->column >= x->select->column_count) return;
        x->strict = x->select->columns[x->column].strict;
        if (x->strict == STRICT_DECIMAL && x->among < 2) be_decimal(r->p, x);
        return;
    case EXPR_CALL:
        if (expr_arg_count(x) == 1 && sdb__name_compare(x->name, "sum") == 0)
            sum_exactly(r->p, x);
        else
            resolve_choice(r->p, x);
        return;
    default: return;
    }
}
