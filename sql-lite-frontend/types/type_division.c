/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_division.c: the division of integers that were cast to DECIMAL (typing.h).
 *
 * In SQLite, CAST(3 AS DECIMAL(9, 2)) is the integer 3, and dividing it by 4 gives 0. A query over
 * tables that SQLite cannot have is standard SQL instead, in which that cast is the usual way to
 * get a ratio. Its value stays an integer there too, but it and all that is computed from it are
 * marked, and a division with a marked operand is done in reals.
 */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/schema.h"
#include "sql-lite-frontend/types/typing.h"

static bool any_arm_reads_typed_table(const struct select *last)
{
    while (last && !last->reads_typed_table) last = last->before;
    return last != NULL;
}

void sdb__type_note_sources(struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next) {
        core->reads_typed_table |= any_arm_reads_typed_table(s->with ? s->with->select : s->select);
        if (!s->table || s->select || !s->columns) continue;
        core->reads_typed_table |= table_has_engine(s->table);
        for (unsigned i = 0; i < s->column_count; i++)
            core->reads_typed_table |= strict_is_own(s->columns[i].strict);
    }
}

static bool reads_only_plain_tables(void *context, struct expr *x)
{
    (void)context;
    return !any_arm_reads_typed_table(x->select);
}

static bool is_decimal_cast(struct expr *x, const struct select *core)
{
    struct strict to;

    if (x->op || !sdb__cast_target(x, &to) || to.type != STRICT_DECIMAL) return false;
    while (core && !core->reads_typed_table) core = core->outer;
    return core || !sdb__expr_walk(x->left, reads_only_plain_tables, NULL);
}

static bool has_marked_operand(const struct expr *x)
{
    if ((x->left && x->left->keeps_fraction && x->kind != EXPR_CASE) ||
        (x->right && x->right->keeps_fraction))
        return true;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (i->expr->keeps_fraction) return true;
    return false;
}

/* A stored result cannot follow the rule: adding a typed column to its table would change it. */
static void divide_in_reals(const struct typing *t, struct expr *x, bool is_definition)
{
    if (is_definition)
        sdb__type_refuse(t, x, "in a table or index, CAST(n AS DECIMAL) does not keep the fraction "
                         "of a division; write n::DECIMAL or CAST(n AS REAL)");
    else
        x->left = sdb__expr_plain_cast(t->p, x->left, AFFINITY_REAL);
}

void sdb__type_division(const struct typing *t, struct expr *x, const struct select *core,
                        bool is_definition)
{
    if (t->p->status != SDB_OK) return;
    if (x->kind == EXPR_SELECT) {
        x->keeps_fraction = (unsigned)x->column < x->select->column_count &&
                            x->select->columns[x->column].keeps_fraction;
    } else if (x->kind == EXPR_CAST) {
        x->keeps_fraction = is_decimal_cast(x, core);
    } else if (has_marked_operand(x)) {
        if (x->op == OP_DIV && !expr_is_typed(x->left) && !expr_is_typed(x->right))
            divide_in_reals(t, x, is_definition);
        else
            x->keeps_fraction = expr_is_arithmetic(x) || sdb__expr_is_choice(x) ||
                                sdb__expr_calls(x, " sum abs ");
    }
}
