/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compound_affinity.c: the affinity of the columns of a compound SELECT, VALUES or CTE.
 *
 * A column takes the affinity of the first arm that has one. That affinity converts operands when
 * an outer query compares the column, so it is dropped (BLOB) if another arm can return a value of
 * the opposite class: a number for TEXT, or text for a numeric affinity. This is SQLite 3.53's
 * rule. Columns of sdb's own STRICT types keep their affinity, on which their comparisons depend.
 */
#include "sql-lite-frontend/resolve/compound_affinity.h"

#include "sql-lite-frontend/resolve/resolve.h"

/* The storage classes that matter here, as a set. */
enum { MAY_BE_NUMBER = 1, MAY_BE_TEXT = 2, MAY_BE_EITHER = MAY_BE_NUMBER | MAY_BE_TEXT };

static unsigned classes_of_affinity(enum affinity affinity)
{
    if (affinity >= AFFINITY_NUMERIC) return MAY_BE_NUMBER;
    return affinity == AFFINITY_TEXT ? MAY_BE_TEXT : MAY_BE_EITHER;
}

static unsigned classes_of(const struct expr *x);

static unsigned classes_of_case(const struct expr *x)
{
    unsigned classes = x->right ? classes_of(x->right) : 0;

    for (const struct item *when = x->list.first; when && when->next; when = when->next->next)
        classes |= classes_of(when->next->expr);
    return classes;
}

static unsigned classes_of(const struct expr *x)
{
    switch (x->kind) {
    case EXPR_VALUE:
        if (x->value.type == VALUE_TEXT) return MAY_BE_TEXT;
        return value_is_number(&x->value) ? MAY_BE_NUMBER : 0;
    case EXPR_COLUMN:
    case EXPR_CAST:
    case EXPR_SELECT: return classes_of_affinity(sdb__expr_affinity(x));
    case EXPR_PARAM:
    case EXPR_CALL: return MAY_BE_EITHER;
    case EXPR_COLLATE: return classes_of(x->left);
    case EXPR_UNARY: return x->op == OP_PLUS ? classes_of(x->left) : MAY_BE_NUMBER;
    case EXPR_BINARY: return x->op == OP_CONCAT ? MAY_BE_TEXT : MAY_BE_NUMBER;
    case EXPR_CASE: return x->op == OP_AND ? MAY_BE_NUMBER : classes_of_case(x); /* AND: BETWEEN */
    default: return MAY_BE_NUMBER;
    }
}

/* Accounts for one more origin of a column's values, with that affinity and those classes. */
static void add_origin(struct fact *column, enum affinity affinity, unsigned classes)
{
    if (column->affinity < AFFINITY_TEXT || strict_is_own(column->strict)) return;
    if (classes & ~classes_of_affinity((enum affinity)column->affinity))
        column->affinity = AFFINITY_BLOB;
    column->needs_real = column->affinity == AFFINITY_REAL &&
                         (column->needs_real || (classes && affinity != AFFINITY_REAL));
}

/* A numeric CAST in the first arm or row does not turn the integers of the others into reals. */
static void relax_casts(struct fact *column, const struct select *first)
{
    const struct item *i = first->values ? first->values->items.first : first->result.first;

    for (; i; i = i->next, column++) {
        if (i->expr->kind != EXPR_CAST) continue;
        column->needs_real = false;
        if (column->affinity == AFFINITY_INTEGER) column->affinity = AFFINITY_NUMERIC;
    }
}

void sdb__affinity_of_values(struct select *values)
{
    for (const struct rows *row = values->values->next; row; row = row->next) {
        struct fact *column = values->columns;

        for (const struct item *i = row->items.first; i; i = i->next, column++)
            if (column->affinity >= AFFINITY_TEXT)
                add_origin(column, sdb__expr_affinity(i->expr), classes_of(i->expr));
    }
    if (values->values->next) relax_casts(values->columns, values);
}

static void add_arm(struct fact *columns, const struct select *arm)
{
    const struct item *i = arm->values ? arm->values->items.first : arm->result.first;
    const bool has_many_rows = arm->values && arm->values->next;

    for (const struct fact *own = arm->columns; i; i = i->next, own++, columns++) {
        const enum affinity affinity = (enum affinity)own->affinity;

        add_origin(columns, own->needs_real ? AFFINITY_NUMERIC : affinity,
                   has_many_rows ? classes_of_affinity(affinity) : classes_of(i->expr));
    }
}

void sdb__affinity_of_compound(struct select *const *arms, unsigned count, struct fact *out)
{
    for (unsigned i = 0; i < arms[0]->column_count; i++)
        for (unsigned arm = count; arm-- && out[i].affinity == AFFINITY_NONE;)
            out[i].affinity = arms[arm]->columns[i].affinity;
    for (unsigned arm = 0; arm < count; arm++) add_arm(out, arms[arm]);
    relax_casts(out, arms[count - 1]);
}

/* ---- CTEs --------------------------------------------------------------------------------- */

static void copy_affinities(struct fact *to, const struct select *from)
{
    for (unsigned i = 0; i < from->column_count; i++) {
        to[i].affinity = from->columns[i].affinity;
        to[i].strict = from->columns[i].strict;
        to[i].needs_real = from->columns[i].needs_real;
        if (from->is_standard) to[i].collation = from->columns[i].collation; /* of any arm */
    }
}

static bool update_column(void *context, struct expr *x)
{
    const struct source *source = context;

    if (x->kind == EXPR_COLUMN && x->source == source->number)
        x->affinity = source->columns[x->column].affinity;
    return true;
}

static bool update_self_reference(void *context, struct source *source)
{
    const struct with *with = context;

    if (source->with != with) return true;
    copy_affinities(source->columns, with->select);
    return sdb__select_walk(with->select, NULL, update_column, source);
}

void sdb__affinity_of_cte(struct with *with)
{
    copy_affinities(with->facts, with->select);
    if (with->recursive) (void)sdb__select_walk(with->select, update_self_reference, NULL, with);
}
