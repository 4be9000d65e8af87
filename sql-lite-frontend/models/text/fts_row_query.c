/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_row_query.c: builds the expression that tells which full-text query found a row.
 *
 * Its value is what the query column of a scan for that query would hold (fts_query.h), or NULL.
 * It is derived from the structure of the conditions:
 *
 *     condition                 query
 *     t MATCH x                 describe(x), which is NULL unless the row matches
 *     a AND b                   combine(query of a, query of b)
 *     a OR b                    coalesce(query of a, query of b)
 *     NOT a                     by De Morgan's laws; a negated MATCH has none
 *     CASE WHEN a THEN b …      CASE WHEN a THEN combine(query of a, query of b) …
 *     anything else             the first MATCH in it that finds the row
 *
 * If MATCH is itself an operand of AND, those nested in the other operands only filter. If the
 * conditions give no query, a MATCH anywhere else in the SELECT does.
 */
#include "sql-lite-frontend/models/text/fts_rewrite.h"
#include "sql-lite-frontend/plan/plan_from.h"

/* ---- building expressions ----------------------------------------------------------------- */

static struct expr *new_expr(struct parse *p, struct expr model)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    if (p->status == SDB_OK) *x = model;
    return x;
}

struct expr *sdb__fts_copy(const struct fts_target *t, struct expr *x)
{
    const struct select *copy;

    if (!x || t->p->status != SDB_OK) return new_expr(t->p, (struct expr){.kind = EXPR_VALUE});
    copy = sdb__select_copy(t->p, &(struct select){.where = x});
    return t->p->status == SDB_OK ? copy->where : x;
}

struct expr *sdb__fts_rowid(const struct fts_target *t)
{
    t->source->columns[t->source->table->column_count].used = true;
    return sdb__from_number(t->p, t->source);
}

struct expr *sdb__fts_call_expr(const struct fts_target *t, enum fts_function function, int column,
                                struct expr *first, struct expr *second)
{
    const struct fts_definition *definition = &sdb__fts_builtins[function];
    struct expr call = {.kind = EXPR_CALL, .name = definition->name, .at = first->at};

    call.function = sdb__method_function(t->p, t->ref, definition->name, definition, column);
    fts_append(t->p, &call.list, first);
    fts_append(t->p, &call.list, second);
    fts_append(t->p, &call.list, sdb__fts_rowid(t));
    return new_expr(t->p, call);
}

/* coalesce(…); a null pointer for an empty list. */
static struct expr *first_not_null(struct parse *p, struct items list)
{
    struct expr call = {.kind = EXPR_CALL, .name = "coalesce", .list = list};
    bool exists;

    if (list.count < 2) return list.count ? list.first->expr : NULL;
    call.function = sdb__function_find(NULL, call.name, 2, &exists);
    return new_expr(p, call);
}

struct expr *sdb__fts_either(struct parse *p, struct expr *first, struct expr *second)
{
    struct items list = {0};

    if (first) fts_append(p, &list, first);
    if (second) fts_append(p, &list, second);
    return first_not_null(p, list);
}

/* The query of both. Either may be a null pointer. */
static struct expr *combined(const struct fts_target *t, struct expr *first, struct expr *second)
{
    if (!first || !second) return first ? first : second;
    return sdb__fts_call_expr(t, FTS_COMBINE, t->text_count, first, second);
}

/* ---- one MATCH ---------------------------------------------------------------------------- */

static bool is_other_source(void *column, struct source *source)
{
    return source->number != ((const struct expr *)column)->source;
}

static bool has_source_of(struct select select, struct expr *column)
{
    select.before = NULL;
    return !sdb__select_walk(&select, is_other_source, NULL, column);
}

struct operand_check {
    const struct select *core;
    struct expr *operand;
};

/* False for an aggregate of the SELECT, and for a column of a subquery around the operand. */
static bool is_known_for_row(void *context, struct expr *x)
{
    const struct operand_check *check = context;

    if (x->kind != EXPR_COLUMN) return x->owner != check->core;
    for (const struct source *s = check->core->from.first; s; s = s->next)
        if (s->number == x->source) return true;
    return has_source_of((struct select){.where = check->operand}, x) ||
           !has_source_of(*check->core, x);
}

static struct expr *query_of_match(struct fts_target *t, const struct expr *match)
{
    struct operand_check check = {t->core, match->list.first->expr};

    if (!sdb__expr_walk_deep(check.operand, is_known_for_row, &check)) {
        t->unknown = match;
        return NULL;
    }
    if (match->at < t->first_at) t->first_at = match->at;
    return sdb__fts_call_expr(t, FTS_DESCRIBE, fts_matched_column(t, match),
                              sdb__fts_copy(t, check.operand), sdb__fts_copy(t, t->language));
}

static bool is_match(const struct fts_target *t, const struct expr *x)
{
    return fts_matched_column(t, x) >= 0 && sdb__function_is_method(x->function);
}

/* ---- conditions --------------------------------------------------------------------------- */

static struct expr *query_of(struct fts_target *t, struct expr *x, bool is_negated);

static bool is_no_match(void *target, struct expr *x)
{
    return !is_match(target, x);
}

static bool has_match(struct fts_target *t, struct expr *x)
{
    return !sdb__expr_walk_deep(x, is_no_match, t);
}

struct match_list {
    struct fts_target *target;
    struct items queries;
};

static bool add_match(void *context, struct expr *x)
{
    struct match_list *list = context;
    struct expr *query = is_match(list->target, x) ? query_of_match(list->target, x) : NULL;

    if (query) fts_append(list->target->p, &list->queries, query);
    return list->target->p->status == SDB_OK;
}

static struct expr *query_of_first_match(struct fts_target *t, struct expr *x)
{
    struct match_list list = {.target = t};

    (void)sdb__expr_walk_deep(x, add_match, &list);
    return first_not_null(t->p, list.queries);
}

/* The operands of a chain of AND. */
struct conjuncts {
    struct expr *direct, *nested; /* the queries of its MATCH operands, and of the others */
    struct expr *condition;       /* what the row must satisfy for those to count */
};

static bool reads_only_stored_columns(void *target, struct expr *x)
{
    const struct fts_target *t = target;
    const int column = fts_target_column(t, x);

    if (x->kind != EXPR_COLUMN) return !x->select && !fts_is_match_call(x);
    return x->source == t->source->number &&
           (column < t->text_count || column >= t->rank_column + t->has_rank);
}

static void add_conjunct(struct fts_target *t, struct expr *x, bool is_negated, struct conjuncts *c)
{
    if (t->p->status != SDB_OK) return;
    if (is_op(x, is_negated ? OP_OR : OP_AND)) {
        add_conjunct(t, x->left, is_negated, c);
        add_conjunct(t, x->right, is_negated, c);
    } else if (is_match(t, x) && !is_negated) {
        struct expr *query = query_of_match(t, x);

        if (!query) return;
        c->direct = combined(t, c->direct, query);
        c->condition = conjunction(t->p, c->condition,
                                   expr_unary(t->p, OP_NOT_NULL, sdb__fts_copy(t, query)));
    } else if (has_match(t, x)) {
        c->nested = combined(t, c->nested, query_of(t, x, is_negated));
    } else if (sdb__expr_walk(x, reads_only_stored_columns, t) && sdb__expr_is_repeatable(x)) {
        x = sdb__fts_copy(t, x);
        c->condition = conjunction(t->p, c->condition,
                                   is_negated ? expr_unary(t->p, OP_NOT, x) : x);
    }
}

/* Conditions on other tables and those with subqueries are not checked again, as in SQLite. */
static struct expr *query_of_conjunction(struct fts_target *t, struct expr *x, bool is_negated)
{
    struct expr choice = {.kind = EXPR_CASE, .at = x->at};
    struct conjuncts c = {0};
    struct expr *query;

    add_conjunct(t, x, is_negated, &c);
    query = c.direct ? c.direct : c.nested;
    if (!query || !c.condition) return query;
    fts_append(t->p, &choice.list, c.condition);
    fts_append(t->p, &choice.list, query);
    return new_expr(t->p, choice);
}

/* Whether it is CASE or iif(), and the choice of its arm can be repeated. */
static bool is_choice(struct fts_target *t, struct expr *x)
{
    if (x->kind == EXPR_CALL ? x->function->loop != sdb__eval_case
                             : x->kind != EXPR_CASE || x->op == OP_AND)
        return false;
    return !has_match(t, x->left) && sdb__expr_is_repeatable(x);
}

static struct expr *query_of_choice(struct fts_target *t, struct expr *x, bool is_negated)
{
    struct expr choice = {.kind = EXPR_CASE, .at = x->at};
    const struct item *i = x->list.first;

    if (x->left) choice.left = sdb__fts_copy(t, x->left);
    for (; i && i->next && t->p->status == SDB_OK; i = i->next->next) {
        struct expr *chosen_by = query_of(t, i->expr, false);
        struct expr *query = combined(t, chosen_by, query_of(t, i->next->expr, is_negated));

        fts_append(t->p, &choice.list, sdb__fts_copy(t, i->expr));
        fts_append(t->p, &choice.list, query ? query : sdb__fts_copy(t, NULL));
    }
    choice.right = query_of(t, i ? i->expr : x->right, is_negated);
    return new_expr(t->p, choice);
}

/* NULL: the condition gives no row a query. `x` may be NULL. */
static struct expr *query_of(struct fts_target *t, struct expr *x, bool is_negated)
{
    if (t->p->status != SDB_OK || !has_match(t, x)) return NULL;
    x = (struct expr *)sdb__expr_bare(x);
    if (is_match(t, x)) return is_negated ? NULL : query_of_match(t, x);
    if (x->kind == EXPR_UNARY && x->op == OP_NOT) return query_of(t, x->left, !is_negated);
    if (is_op(x, is_negated ? OP_OR : OP_AND)) return query_of_conjunction(t, x, is_negated);
    if (is_op(x, is_negated ? OP_AND : OP_OR)) {
        struct expr *first = query_of(t, x->left, is_negated);

        return sdb__fts_either(t->p, first, query_of(t, x->right, is_negated));
    }
    return is_choice(t, x) ? query_of_choice(t, x, is_negated) : query_of_first_match(t, x);
}

/* The conjuncts of a clause need no check: they hold for the rows that it lets through. */
static struct expr *query_of_clause(struct fts_target *t, struct expr *x)
{
    struct expr *first;

    if (!x || !is_op(x, OP_AND)) return query_of(t, x, false);
    first = query_of_clause(t, x->left);
    return combined(t, first, query_of_clause(t, x->right));
}

void sdb__fts_row_query(struct fts_target *t)
{
    struct select alone = *t->core;
    struct expr *query = NULL;

    t->first_at = UINT32_MAX;
    for (const struct item *i = t->required.first; i && t->p->status == SDB_OK; i = i->next)
        if (fts_matched_column(t, i->expr) >= 0)
            query = combined(t, query, query_of_match(t, i->expr));
    if (!query) {
        for (const struct source *s = alone.from.first; s; s = s->next)
            query = combined(t, query, query_of_clause(t, s->on));
        query = combined(t, query, query_of_clause(t, alone.where));
    }
    alone.before = NULL;
    if (!query && t->p->status == SDB_OK)
        query = query_of_first_match(t, &(struct expr){.kind = EXPR_EXISTS, .select = &alone});
    t->query = query;
}
