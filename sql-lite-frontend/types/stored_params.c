/* SPDX-License-Identifier: Apache-2.0 */
/* stored_params.c: see stored_params.h. */
#include "sql-lite-frontend/types/stored_params.h"

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/sql_feature.h"

/* What is kept as it was bound. A numeric column takes 'true' only once it is a BOOLEAN. */
enum { KEEPS_ZONE = 1, KEEPS_TEXT = 2, KEEPS_EXCESS = 4, ONLY_NUMERALS = 8 };

static bool is_kept_text(struct parse *p, const struct expr *x, unsigned keeps)
{
    return keeps & KEEPS_TEXT && sdb__param_is_text(p, x) &&
           (!(keeps & ONLY_NUMERALS) || is_spelled_number(sdb__param_spelled_type(p, x)));
}

/* What the argument `arg` of a call keeps of `keeps`. The call is not yet resolved. */
static unsigned argument_keeps(const struct expr *call, const struct item *arg, unsigned position,
                               unsigned keeps)
{
    if (sdb__words_contain("iif if", call->name)) return position % 2 || !arg->next ? keeps : 0;
    if (!sdb__words_contain("nullif", call->name))
        return sdb__words_contain("coalesce ifnull", call->name) ? keeps : 0;
    if (position || !arg->next || arg->next->expr->kind != EXPR_VALUE) return 0;
    /* Beside a number, text must become one for the comparison, unless no real equals it. */
    return expr_is_text_literal(arg->next->expr) ? keeps : keeps & ~(unsigned)KEEPS_TEXT;
}

/* `keeps` applies to `x` itself, and `branch_keeps` to the values that it chooses among. */
static void keep_bound_values(struct parse *p, struct expr *x, unsigned keeps,
                              unsigned branch_keeps)
{
    unsigned position = 0;

    if (sdb__param_is_literal(p, x)) {
        const unsigned type =
            keeps & (KEEPS_ZONE | KEEPS_TEXT) ? sdb__param_bound_type(p, x) : STRICT_NONE;

        x->is_output = keeps & KEEPS_EXCESS;
        if (type ? type == STRICT_TIMESTAMPTZ && keeps & KEEPS_ZONE : is_kept_text(p, x, keeps))
            x->is_standard = false;
    } else if (x->kind == EXPR_CASE && x->op != OP_AND) {
        for (const struct item *i = x->list.first; i; i = i->next)
            if (position++ % 2) keep_bound_values(p, i->expr, branch_keeps, branch_keeps);
        if (x->right) keep_bound_values(p, x->right, branch_keeps, branch_keeps);
    } else if (x->kind == EXPR_CALL && x->name) {
        for (const struct item *i = x->list.first; i; i = i->next) {
            const unsigned kept = argument_keeps(x, i, position++, branch_keeps);

            if (kept) keep_bound_values(p, i->expr, kept, kept);
        }
    }
}

void sdb__type_stored_params(struct parse *p, struct expr *x, enum strict_type type)
{
    if (type == STRICT_TEXT)
        keep_bound_values(p, x, KEEPS_ZONE, KEEPS_ZONE | KEEPS_TEXT);
    else if (type == STRICT_DECIMAL || type == STRICT_INTEGER)
        keep_bound_values(p, x, 0, KEEPS_TEXT | ONLY_NUMERALS);
    else if (type == STRICT_NONE || type == STRICT_ANY || type == STRICT_BLOB)
        keep_bound_values(p, x, 0, KEEPS_ZONE | KEEPS_EXCESS);
}

void sdb__type_passed_params(struct parse *p, const struct items *results)
{
    if (!p->param_types || !p->statement) return;
    const unsigned kind = p->statement->kind;

    if (kind != STATEMENT_INSERT && kind != STATEMENT_UPDATE) return;
    for (const struct item *i = results->first; i; i = i->next)
        if (sdb__param_is_literal(p, i->expr)) keep_bound_values(p, i->expr, KEEPS_ZONE, 0);
}

/* `name` may be NULL, which stands for any. */
static bool is_not_named(void *name, struct expr *x)
{
    if (x->kind != EXPR_NAME || !x->name) return true;
    return name && (x->table || sdb__name_compare(x->name, name) != 0);
}

static bool may_be_position(struct expr *term, int64_t position)
{
    if (term->kind == EXPR_VALUE) return term->value.type == VALUE_INT && term->value.i == position;
    return term->star || sdb__expr_walk(term, is_not_named, NULL);
}

bool sdb__choice_may_be_read(const struct select *core, const struct item *result, unsigned place)
{
    struct select readers = {.result.first = result->next, .where = core->where,
                             .group = core->group, .having = core->having, .order = core->order};

    if (result->expr->kind != EXPR_CASE && result->expr->kind != EXPR_CALL) return false;
    for (const struct item *i = core->order.first; i; i = i->next)
        if (may_be_position(i->expr, (int64_t)place + 1)) return true;
    return result->name && (core->qualify || core->windows ||
                            !sdb__select_walk(&readers, NULL, is_not_named, (void *)result->name));
}

void sdb__type_returned_params(struct parse *p, const struct select *core)
{
    unsigned place = 0;

    if (!p->param_types || !p->statement || p->statement->kind != STATEMENT_SELECT ||
        p->statement->select != core || core->before)
        return;
    for (const struct item *i = core->result.first; i; i = i->next)
        if (!sdb__choice_may_be_read(core, i, place++))
            keep_bound_values(p, i->expr, 0, KEEPS_EXCESS);
}
