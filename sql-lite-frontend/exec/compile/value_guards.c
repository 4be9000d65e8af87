/* SPDX-License-Identifier: Apache-2.0 */
/* value_guards.c: see value_guards.h. */
#include "sql-lite-frontend/exec/compile/value_guards.h"

#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { GUARDED_EXPRESSIONS_MAX = 64 }; /* for one column; beyond that, it is always loaded */

struct column_id {
    int source, column;
};

/* ---- uses of a column --------------------------------------------------------------------- */

struct use_count {
    struct column_id of;
    const struct expr *typed; /* the next node, if only its type is needed */
    unsigned count;
};

static bool note_value_use(void *context, struct expr *x)
{
    struct use_count *u = context;

    u->count += x->kind == EXPR_COLUMN && x->source == u->of.source &&
                x->column == u->of.column && x != u->typed;
    u->typed = sdb__typed_operand(x);
    return true;
}

static unsigned count_value_uses(struct column_id of, struct expr *x)
{
    struct use_count uses = {.of = of};

    (void)sdb__expr_walk_deep(x, note_value_use, &uses);
    return uses.count;
}

/* ---- the guard of one expression ---------------------------------------------------------- */

static bool is_coalesce(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->loop == sdb__eval_coalesce;
}

static bool has_branches(const struct expr *x)
{
    if (x->kind != EXPR_CALL) return x->kind == EXPR_CASE && x->op != OP_AND;
    return is_coalesce(x) || (x->function && x->function->loop == sdb__eval_case);
}

/* An aggregate, a window or a subquery may read the column in other rows. */
static bool stays_in_row(void *context, struct expr *x)
{
    (void)context;
    return !x->select && (x->kind != EXPR_CALL || (x->function && x->function->scalar));
}

static bool is_of_source(void *source, struct expr *x)
{
    return x->kind != EXPR_COLUMN || x->source == *(const int *)source;
}

/* Whether a scan can compute a condition before it has loaded the column. */
static bool is_known_early(struct column_id of, struct expr *x)
{
    return sdb__expr_may_speculate(x) && sdb__expr_walk(x, is_of_source, &of.source) &&
           !count_value_uses(of, x);
}

static struct expr *new_truth(struct parse *p, bool is_true)
{
    return sdb__expr_constant(p, value_int(is_true));
}

static struct expr *guard_of_branches(struct parse *p, struct column_id of, struct expr *x);

static struct expr *guard_of(struct parse *p, struct column_id of, struct expr *x)
{
    const bool is_used = count_value_uses(of, x) > 0;
    struct expr *guard = is_used && has_branches(x) ? guard_of_branches(p, of, x) : NULL;

    return guard ? guard : new_truth(p, is_used);
}

static void add_branch(struct parse *p, struct expr *guard, struct expr *when, struct expr *then)
{
    guard->list = sdb__parse_add(p, guard->list, when, (struct token){0});
    guard->list = sdb__parse_add(p, guard->list, then, (struct token){0});
}

/* NULL: its first condition is not known early. */
static struct expr *guard_of_branches(struct parse *p, struct column_id of, struct expr *x)
{
    const struct item *i = x->list.first;
    struct expr *guard;

    if (!is_known_early(of, x->left) || !is_known_early(of, i->expr)) return NULL;
    guard = sdb__parse_alloc(p, sizeof *guard);
    *guard = (struct expr){.kind = EXPR_CASE, .left = x->left, .at = x->at};
    while (i && i->next && is_known_early(of, i->expr) && p->status == SDB_OK) {
        if (is_coalesce(x)) {
            struct expr *test = sdb__parse_alloc(p, sizeof *test);

            *test = (struct expr){.kind = EXPR_UNARY, .op = OP_NOT_NULL, .left = i->expr};
            add_branch(p, guard, test, new_truth(p, false));
        } else {
            add_branch(p, guard, i->expr, guard_of(p, of, i->next->expr));
            i = i->next;
        }
        i = i->next;
    }
    guard->right = i && i->next ? new_truth(p, true) : guard_of(p, of, i ? i->expr : x->right);
    return p->status == SDB_OK ? guard : NULL;
}

/* ---- the guard of a query ----------------------------------------------------------------- */

/* The state of a walk in preorder. */
struct guard_search {
    struct parse *p;
    const struct select *core;
    struct use_count uses;
    unsigned guarded;    /* the column's remaining uses in the current guarded expression */
    unsigned aggregated; /* its remaining uses in the current aggregate call */
    unsigned guard_count;
    bool is_grouped; /* outside aggregates, two columns need not be of the same row */
    struct expr *condition;
};

/* False: the value is needed in every row. */
static bool note_guard(void *context, struct expr *x)
{
    struct guard_search *g = context;
    const unsigned before = g->uses.count;
    struct expr *guard = NULL;

    (void)note_value_use(&g->uses, x);
    if (g->uses.count > before) {
        g->aggregated -= g->aggregated > 0;
        return g->guarded-- > 0;
    }
    if (x->kind == EXPR_CALL && x->owner == g->core && !x->window && !g->aggregated)
        g->aggregated = count_value_uses(g->uses.of, x);
    if (g->guarded || !has_branches(x) || (g->is_grouped && !g->aggregated)) return true;
    if (count_value_uses(g->uses.of, x) && sdb__expr_walk(x, stays_in_row, NULL))
        guard = guard_of_branches(g->p, g->uses.of, x);
    if (!guard) return true;
    if (++g->guard_count > GUARDED_EXPRESSIONS_MAX) return false;
    g->guarded = count_value_uses(g->uses.of, x);
    g->condition = g->condition ? sdb__parse_binary(g->p, OP_OR, g->condition, guard) : guard;
    return g->p->status == SDB_OK;
}

static struct expr *guard_of_column(struct parse *p, const struct select *core,
                                    const struct source *source, int column)
{
    struct guard_search g = {.p = p, .core = core, .uses.of = {source->number, column}};
    struct select rest = *core;

    rest.before = NULL;
    rest.where = NULL;
    if (!sdb__expr_walk_deep(core->where, note_guard, &g)) return NULL;
    g.is_grouped = core->aggregates || core->group.count;
    return sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &rest}, note_guard, &g)
               ? g.condition : NULL;
}

static bool has_no_branches(void *context, struct expr *x)
{
    (void)context;
    return !has_branches(x);
}

static bool select_has_branches(const struct select *core)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (i->expr->kind != EXPR_COLUMN && !sdb__expr_walk(i->expr, has_no_branches, NULL))
            return true;
    return !sdb__expr_walk(core->where, has_no_branches, NULL);
}

static bool may_have_chunks(const struct table *table, int column)
{
    for (unsigned k = 0; k < table->key_count; k++) /* a plan may add terms on the key */
        if (table->key[k].column == column) return false;
    return column != table->rowid && table->columns[column].affinity <= AFFINITY_NUMERIC;
}

const struct value_guard *sdb__value_guards(struct parse *p, const struct select *core,
                                            const struct source *source)
{
    const struct table *table = source->table;
    const struct value_guard *guards = NULL;

    if (!table || table->method != &sdb__row_tables || !select_has_branches(core)) return NULL;
    for (int column = 0; column < (int)table->column_count; column++) {
        struct expr *condition = source->columns[column].used && may_have_chunks(table, column)
                                     ? guard_of_column(p, core, source, column) : NULL;
        struct value_guard *guard = condition ? sdb__parse_alloc(p, sizeof *guard) : NULL;

        if (p->status != SDB_OK) return NULL;
        if (!guard) continue;
        *guard = (struct value_guard){guards, column, condition};
        guards = guard;
    }
    return guards;
}
