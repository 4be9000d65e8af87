/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_type.c: the type of an index expression, found from its syntax (schema.h).
 *
 * An index needs its collation when the schema is loaded, before anything can be resolved. These
 * rules are a subset of those in types/. A key that they miss is ordered by its bytes, so the
 * planner does not use it to compare decimals or intervals. They are part of the file format.
 */
#include <string.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"

static struct strict named_column_type(const struct table *table, const struct expr *x)
{
    const int column = x->kind == EXPR_NAME ? sdb__table_column(table, x->name) : -1;

    return column >= 0 ? table->columns[column].strict : strict_of(STRICT_NONE);
}

static bool names_no_typed_column(void *table, struct expr *x)
{
    return !strict_is_own(named_column_type(table, x));
}

static struct strict cast_key_type(const struct table *table, const struct expr *x)
{
    const bool is_typed =
        x->op || (sdb__name_compare(x->name, "numeric") != 0 &&
                  !sdb__expr_walk(x->left, names_no_typed_column, (void *)(uintptr_t)table));
    struct strict type;

    return is_typed && sdb__strict_find_alias(x->name, &type) ? type : strict_of(STRICT_NONE);
}

static struct strict arithmetic_key_type(const struct table *table, const struct expr *x)
{
    const struct strict a = sdb__key_type(table, x->left), b = sdb__key_type(table, x->right);

    if (x->op == OP_SUB && strict_is_datetime(a) && strict_is_datetime(b))
        return strict_of(a.type == STRICT_DATE && b.type == a.type ? STRICT_INT : STRICT_INTERVAL);
    if (a.type == STRICT_DECIMAL && (b.type == a.type || strict_is_integer(b))) return a;
    if (strict_is_integer(a) && (b.type == STRICT_DECIMAL || strict_is_integer(b))) return b;
    return strict_of(STRICT_NONE);
}

static struct strict call_key_type(const struct table *table, const struct expr *x)
{
    static const char *const names[] = {"abs", "ceil", "ceiling", "coalesce", "floor", "ifnull",
                                        "max", "min",  "nullif",  "round",    "trunc"};

    for (size_t i = 0; x->list.first && i < sizeof names / sizeof *names; i++)
        if (sdb__name_compare(x->name, names[i]) == 0)
            return sdb__key_type(table, x->list.first->expr);
    return strict_of(STRICT_NONE);
}

struct strict sdb__key_type(const struct table *table, const struct expr *x)
{
    if (x->kind == EXPR_CAST) return cast_key_type(table, x);
    if (x->kind == EXPR_CALL) return call_key_type(table, x);
    if (x->op == OP_NEGATE || x->op == OP_PLUS) return sdb__key_type(table, x->left);
    if (x->op >= OP_ADD && x->op <= OP_REM && x->op != OP_DIV) return arithmetic_key_type(table, x);
    /* Beside a decimal, 1.5 is as exact as an integer. */
    if (x->kind == EXPR_VALUE && value_is_number(&x->value) &&
        !(x->spelling && strpbrk(x->spelling, "eE")))
        return strict_of(STRICT_INT);
    return named_column_type(table, x);
}
