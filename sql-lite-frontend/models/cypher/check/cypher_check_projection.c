/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_check_projection.c: WITH and RETURN: their columns, implicit grouping, and the scope of
 * ORDER BY and WHERE.
 *
 * Each column and each distinct aggregate gets a variable. An expression that is evaluated later is
 * rewritten to use those variables wherever it repeats a column or an aggregate. After DISTINCT or
 * grouping no other variable of the query exists, so any that remains is an error.
 */
#include <stdlib.h>

#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"
#include "sql-lite-frontend/models/cypher/check/cypher_checker.h"

enum { COLUMNS_MAX = 2000 };

static bool is_aggregate(const struct cy_expr *x)
{
    return x->kind == X_CALL && x->function->aggregate;
}

static bool same_variable(const struct cy_variable *a, const struct cy_variable *b)
{
    return a == b || (a && b && a->is_local && b->is_local && a->level == b->level &&
                      strcmp(a->name, b->name) == 0);
}

static bool same_expr(const struct cy_checker *k, const struct cy_expr *a, const struct cy_expr *b)
{
    const char *text = k->c->parse->text;

    if (a->kind != b->kind || a->flag != b->flag || a->function != b->function || a->is_random ||
        a->args.count != b->args.count || a->names.count != b->names.count ||
        !same_variable(a->variable, b->variable) || !same_variable(a->accumulator, b->accumulator))
        return false;
    if (cy_type_of(&a->value) != cy_type_of(&b->value) || !sdb__cy_equal(&a->value, &b->value))
        return false;
    if (a->ops && memcmp(a->ops, b->ops, a->args.count - 1) != 0) return false;
    if (a->query && (a->end - a->at != b->end - b->at ||
                     memcmp(text + a->at, text + b->at, a->end - a->at) != 0))
        return false;
    for (unsigned i = 0; i < a->names.count; i++)
        if (strcmp(a->names.at[i]->text, b->names.at[i]->text) != 0) return false;
    for (unsigned i = 0; i < a->args.count; i++)
        if (!same_expr(k, a->args.at[i], b->args.at[i])) return false;
    return true;
}

static struct cy_item *find_item(const struct cy_checker *k, struct cy_item *const *items,
                                 unsigned count, const struct cy_expr *x)
{
    for (unsigned i = 0; i < count; i++)
        if (items[i]->expr == x || same_expr(k, items[i]->expr, x)) return items[i];
    return NULL;
}

static struct cy_variable *variable_for(struct cy_checker *k, const struct cy_expr *x)
{
    struct cy_variable *variable;

    if (x->kind == X_VARIABLE && x->variable->level == k->level) return x->variable;
    variable = sdb__cy_declare(k, NULL, x->types, x->at);
    variable->item_types = x->item_types;
    return variable;
}

static void check_count(struct cy_checker *k, const struct cy_clause *clause, unsigned count)
{
    if (count > COLUMNS_MAX)
        sdb__cy_stop(k->c, clause->at, CY_E_LIMIT,
                     "WITH and RETURN may have at most %d columns, aggregates and sort keys each",
                     COLUMNS_MAX);
}

/* ---- columns ------------------------------------------------------------------------------ */

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(struct cy_item *const *)a)->name, (*(struct cy_item *const *)b)->name);
}

/* Puts the variables of the scope, in alphabetical order, before the explicit columns. */
static void expand_star(struct cy_checker *k, struct cy_clause *clause)
{
    struct cy_item **explicit = clause->items.at;
    const unsigned count = clause->items.count;

    clause->items.count = 0;
    for (const struct cy_scope *s = k->scope; s != k->base; s = s->next) {
        struct cy_item *item = sdb__cy_new(k->c, 1, sizeof *item);

        item->expr = sdb__cy_expr(k->c, X_VARIABLE, clause->at, NULL, NULL);
        item->name = item->expr->name = s->name;
        CY_APPEND(k->c, clause->items, item);
    }
    if (!k->scope && !count && clause->kind == C_RETURN)
        sdb__cy_stop(k->c, clause->at, CY_E_NO_VARIABLES, "RETURN * has no variables to return");
    if (clause->items.count)
        qsort(clause->items.at, clause->items.count, sizeof(void *), compare_names);
    for (unsigned i = 0; i < count; i++) CY_APPEND(k->c, clause->items, explicit[i]);
}

static void collect_aggregates(struct cy_checker *k, struct cy_clause *clause, struct cy_expr *x)
{
    struct cy_item *item;

    for (unsigned i = 0; x->has_aggregate && i < x->args.count; i++)
        collect_aggregates(k, clause, x->args.at[i]);
    if (!is_aggregate(x) || find_item(k, clause->aggregates.at, clause->aggregates.count, x))
        return;
    item = sdb__cy_new(k->c, 1, sizeof *item);
    *item = (struct cy_item){.expr = x, .variable = variable_for(k, x)};
    CY_APPEND(k->c, clause->aggregates, item);
    check_count(k, clause, clause->aggregates.count);
}

static void check_columns(struct cy_checker *k, struct cy_clause *clause)
{
    if (clause->has_star) expand_star(k, clause);
    check_count(k, clause, clause->items.count);
    check_count(k, clause, clause->orders.count);
    k->aggregation = CY_AGGREGATES;
    for (unsigned i = 0; i < clause->items.count; i++) {
        struct cy_item *item = clause->items.at[i];

        for (unsigned j = 0; j < i; j++)
            if (strcmp(clause->items.at[j]->name, item->name) == 0)
                sdb__cy_stop(k->c, item->expr->at, CY_E_COLUMN_CONFLICT,
                             "two columns are named `%.80s`", item->name);
        sdb__cy_check_expr(k, item->expr);
        item->is_key = !item->expr->has_aggregate;
        item->variable = sdb__cy_use(k, variable_for(k, item->expr), clause->at)->variable;
        collect_aggregates(k, clause, item->expr);
    }
    k->aggregation = CY_NO_AGGREGATES;
}

/* ---- rewriting ---------------------------------------------------------------------------- */

struct rewriter {
    struct cy_checker *k;
    const struct cy_clause *clause;
    bool in_column;         /* only the grouping keys exist yet */
    bool beside_aggregate;  /* the whole expression contains one */
};

static bool is_simple_key(const struct cy_expr *x)
{
    return x->kind == X_VARIABLE || (x->kind == X_PROPERTY && is_simple_key(x->args.at[0]));
}

static bool uses_variables(const struct cy_expr *x)
{
    for (unsigned i = 0; i < x->args.count; i++)
        if (uses_variables(x->args.at[i])) return true;
    return x->kind == X_VARIABLE;
}

static void check_survives(const struct rewriter *r, const struct cy_expr *x)
{
    const struct cy_clause *clause = r->clause;

    if (!clause->is_distinct && !clause->aggregates.count) return;
    if (x->variable->is_local || x->variable->level < r->k->level) return;
    for (unsigned i = 0; i < clause->items.count; i++)
        if (clause->items.at[i]->variable == x->variable) return;
    if (r->in_column)
        sdb__cy_stop(r->k->c, x->at, CY_E_AMBIGUOUS_AGGREGATION,
                     "`%.80s` is used beside an aggregate, but is not a grouping key", x->name);
    sdb__cy_stop(r->k->c, x->at, CY_E_UNDEFINED,
                 "variable `%.80s` is not available after DISTINCT or aggregation", x->name);
}

static struct cy_expr *rewrite(const struct rewriter *r, struct cy_expr *x)
{
    const struct cy_clause *clause = r->clause;
    const struct cy_item *item = NULL;

    if (is_aggregate(x)) item = find_item(r->k, clause->aggregates.at, clause->aggregates.count, x);
    if (!item && uses_variables(x) && !x->has_aggregate)
        item = find_item(r->k, clause->items.at, clause->items.count, x);
    if (item && r->beside_aggregate && !x->has_aggregate && !is_simple_key(x))
        sdb__cy_stop(r->k->c, x->at, CY_E_AMBIGUOUS_AGGREGATION, "a grouping key that is used "
                     "beside an aggregate must be a variable or a property; name it in WITH");
    if (item) return sdb__cy_use(r->k, item->variable, x->at);
    if (x->kind == X_VARIABLE) check_survives(r, x);
    for (unsigned i = 0; i < x->args.count; i++) {
        if (x->query) /* it refers to its outer variables directly */
            check_survives(r, x->args.at[i]);
        else
            x->args.at[i] = rewrite(r, x->args.at[i]);
    }
    if (is_aggregate(x))
        sdb__cy_stop(r->k->c, x->at, CY_E_AGGREGATION,
                     "an aggregate in ORDER BY must also be one of the columns");
    return x;
}

static struct cy_expr *rewrite_whole(struct cy_checker *k, const struct cy_clause *clause,
                                     struct cy_expr *x, bool in_column)
{
    const struct rewriter r = {k, clause, in_column, x->has_aggregate && !is_aggregate(x)};

    return rewrite(&r, x);
}

/* ---- the clause --------------------------------------------------------------------------- */

static bool has_row_variables(const struct cy_expr *x)
{
    for (unsigned i = 0; i < x->args.count; i++)
        if (has_row_variables(x->args.at[i])) return true;
    return x->query || (x->kind == X_VARIABLE && !x->variable->is_local);
}

static void check_row_count(struct cy_checker *k, struct cy_expr *x, const char *what)
{
    if (!x) return;
    sdb__cy_check_typed(k, x, T_INT, what);
    if (has_row_variables(x))
        sdb__cy_stop(k->c, x->at, CY_E_NOT_CONSTANT, "%s cannot depend on the rows", what);
    if (x->kind == X_LITERAL && x->value.i < 0)
        sdb__cy_stop(k->c, x->at, CY_E_NEGATIVE, "%s must not be negative", what);
}

static void name_columns(struct cy_checker *k, const struct cy_clause *clause)
{
    for (unsigned i = 0; i < clause->items.count; i++)
        sdb__cy_bind_name(k, clause->items.at[i]->name, clause->items.at[i]->variable, clause->at);
}

void sdb__cy_check_projection(struct cy_checker *k, struct cy_clause *clause)
{
    check_columns(k, clause);
    for (unsigned i = 0; i < clause->items.count; i++) {
        struct cy_item *item = clause->items.at[i];

        if (!item->is_key) item->expr = rewrite_whole(k, clause, item->expr, true);
    }
    name_columns(k, clause); /* for ORDER BY and WHERE they hide the earlier variables */
    k->aggregation = clause->aggregates.count ? CY_AGGREGATES : CY_NO_AGGREGATES;
    for (unsigned i = 0; i < clause->orders.count; i++) {
        struct cy_item *order = clause->orders.at[i];

        sdb__cy_check_expr(k, order->expr);
        order->expr = rewrite_whole(k, clause, order->expr, false);
    }
    k->aggregation = CY_NO_AGGREGATES;
    check_row_count(k, clause->skip, "SKIP");
    check_row_count(k, clause->limit, "LIMIT");
    clause->last = k->clause_number++; /* WHERE and the final result count as the next clause */
    if (clause->where) {
        sdb__cy_check_condition(k, clause->where);
        clause->where = rewrite_whole(k, clause, clause->where, false);
    }
    for (unsigned i = 0; i < clause->items.count; i++) {
        const struct cy_item *item = clause->items.at[i];

        if (clause->kind == C_RETURN)
            (void)sdb__cy_use(k, item->variable, clause->at);
        else if (!item->has_alias && (item->expr->kind != X_VARIABLE || !item->is_key))
            sdb__cy_stop(k->c, item->expr->at, CY_E_NO_ALIAS,
                         "an expression in WITH needs a name: add AS name");
    }
    k->scope = k->base;
    name_columns(k, clause);
}
