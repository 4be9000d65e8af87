/* SPDX-License-Identifier: Apache-2.0 */
/* grouped_columns.c: see grouped_columns.h. */
#include "sql-lite-frontend/resolve/grouped_columns.h"

#include "sql-lite-frontend/expr/alike.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/types/param_literal.h"

/* ---- the terms ---------------------------------------------------------------------------- */

static bool give_identity(void *resolver, struct expr *x)
{
    struct resolver *r = resolver;

    if (!x->identity && sdb__expr_needs_identity(x) && !x->owner)
        x->identity = (uint32_t)++r->next_source;
    return true;
}

void sdb__identify_result(struct resolver *r, struct expr *x)
{
    if (r->p->status != SDB_OK) return;
    (void)sdb__expr_walk(x, give_identity, r);
    if (!x->identity && !x->owner) x->identity = (uint32_t)++r->next_source;
}

static bool is_same_param(struct parse *p, const struct expr *x, const struct expr *y)
{
    return param_index(p, x) == param_index(p, y);
}

/* A source that reads a file, a materialized view or an eponymous module has its own table. */
static bool tables_alike(const struct source *x, const struct source *y)
{
    const struct table *a = x->table, *b = y->table;

    if (a == b || !a || !b) return a == b;
    if (!a->spec || !b->spec || a->database != b->database ||
        sdb__name_compare(x->name, y->name) != 0)
        return false;
    for (unsigned i = 0; i < a->spec->arg_count && i < b->spec->arg_count; i++)
        if (strcmp(a->spec->args[i], b->spec->args[i]) != 0) return false;
    return a->spec->arg_count == b->spec->arg_count;
}

static const struct alike_rules by_number = {is_same_param, tables_alike};
static const struct alike_rules by_value = {sdb__params_are_equal, tables_alike};

static bool is_leaf(const struct expr *x)
{
    return x->kind == EXPR_VALUE || x->kind == EXPR_PARAM || x->kind == EXPR_COLUMN;
}

/*
 * The result or earlier term that `x`, which is in `term`, stands for. NULL: there is none.
 * `is_taken` marks the results that earlier terms are. If it is NULL, several terms may be one.
 */
static struct expr *find_original(struct parse *p, const struct select *core,
                                  const struct item *term, const struct expr *x,
                                  const bool *is_taken)
{
    const struct alike_rules *rules = is_taken ? &by_number : &by_value;
    unsigned position = 0;

    for (const struct item *i = core->result.first; x->identity && i; i = i->next)
        if (i->expr->identity == x->identity) return i->expr;
    if (is_leaf(x)) return NULL;
    for (const struct item *i = core->result.first; i; i = i->next, position++)
        if (!(is_taken && is_taken[position]) && !sdb__expr_is_check(i->expr) &&
            sdb__expr_alike(p, i->expr, x, rules))
            return i->expr;
    for (const struct item *i = core->group.first; !is_taken && i != term; i = i->next)
        if (sdb__expr_alike(p, i->expr, x, rules)) return i->expr;
    return NULL;
}

static void mark_taken_result(const struct select *core, const struct expr *term, bool *is_taken)
{
    for (const struct item *i = core->result.first; i; i = i->next) *is_taken++ |= i->expr == term;
}

static bool is_not_owned_by(void *core, struct expr *x)
{
    return x->owner != core;
}

static bool is_no_window(void *context, struct expr *x)
{
    (void)context;
    return !x->window;
}

void sdb__resolve_group_terms(struct resolver *r, struct select *core, bool has_sets)
{
    bool *is_taken = has_sets || core->is_standard || !core->group.count
                         ? NULL : sdb__parse_array(r->p, core->result.count, sizeof *is_taken);

    for (const struct item *i = core->result.first; i; i = i->next)
        sdb__identify_result(r, i->expr);
    core->may_window = true; /* so that the alias of an aggregate is found, and refused below */
    sdb__resolve_terms(r, core, &core->group, false);
    core->may_window = false;
    for (struct item *term = core->group.first; term && r->p->status == SDB_OK; term = term->next) {
        struct expr **at = &term->expr;
        struct expr *original = find_original(r->p, core, term, *at, is_taken);

        if (!sdb__expr_walk(*at, is_no_window, NULL))
            sdb__parse_fail(r->p, SDB_INVALID, (*at)->at, "misuse of window function in GROUP BY");
        if (!sdb__expr_walk(*at, is_not_owned_by, core))
            sdb__parse_fail(r->p, SDB_INVALID, (*at)->at,
                            "aggregate functions are not allowed in the GROUP BY clause");
        if (!original && (*at)->kind == EXPR_COLLATE) {
            at = &(*at)->left;
            original = find_original(r->p, core, term, *at, is_taken);
        }
        if (original) *at = original;
        if (is_taken) mark_taken_result(core, term->expr, is_taken);
        (void)sdb__expr_walk(term->expr, give_identity, r);
    }
}

/* ---- their uses --------------------------------------------------------------------------- */

void sdb__allow_grouping_aliases(const struct resolver *r, const struct expr *call)
{
    if (!sdb__calls_builtin(r, call, "grouping", call->list.count)) return;
    for (const struct item *i = call->list.first; i; i = i->next)
        i->expr->is_standard |= i->expr->kind == EXPR_NAME;
}

bool sdb__expr_is_group_term(const struct select *core, const struct expr *x)
{
    for (const struct item *term = core->group.first; term; term = term->next) {
        const struct expr *key = term->expr;

        if (sdb__expr_same(key, x) || (key->kind == EXPR_COLLATE && sdb__expr_same(key->left, x)))
            return true;
    }
    return false;
}

static bool copy_if_alike(struct parse *p, struct expr *x, struct expr *key)
{
    struct item one = {.expr = key};
    const uint32_t at = x->at;
    struct items copy;

    if (is_leaf(key) || !sdb__expr_alike(p, key, x, &by_value)) return false;
    copy = sdb__items_copy(p, &(struct items){&one, &one, 1});
    if (p->status == SDB_OK) *x = *copy.first->expr;
    x->at = at;
    return true;
}

static void match_items(struct parse *p, const struct select *core, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next)
        sdb__match_group_terms(p, core, i->expr);
}

void sdb__match_group_terms(struct parse *p, const struct select *core, struct expr *x)
{
    if (!x || p->status != SDB_OK || !core->group.count || (!core->rolled && !core->is_standard) ||
        (x->owner == core && !x->window) || sdb__expr_is_group_term(core, x))
        return;
    for (const struct item *term = core->group.first; term && !sdb__expr_is_check(x);
         term = term->next)
        if (copy_if_alike(p, x, term->expr) ||
            (term->expr->kind == EXPR_COLLATE && copy_if_alike(p, x, term->expr->left)))
            return;
    sdb__match_group_terms(p, core, x->left);
    sdb__match_group_terms(p, core, x->right);
    sdb__match_group_terms(p, core, x->filter);
    match_items(p, core, &x->list);
    if (!x->window) return;
    match_items(p, core, &x->window->partition);
    match_items(p, core, &x->window->order);
}

void sdb__match_grouped_clauses(struct parse *p, const struct select *core)
{
    if (!core->group.count || p->status != SDB_OK) return;
    match_items(p, core, &core->result);
    sdb__match_group_terms(p, core, core->having);
    if (!core->before) match_items(p, core, &core->order);
}

/* ---- the standard dialect's rule for other columns ---------------------------------------- */

struct group_check {
    struct parse *p;
    const struct select *core;
};

static void check_grouped_select(const struct group_check *c, const struct select *s);
static void check_grouped_expr(const struct group_check *c, const struct expr *x);

/* As in PostgreSQL, a primary key determines the other columns of its table. */
static bool is_key_grouped(const struct select *core, const struct source *source)
{
    const struct table *table = source->table;
    bool has_key = false;

    for (unsigned i = 0; table && table->columns && !core->rolled && i < table->column_count; i++) {
        const struct expr column = {.kind = EXPR_COLUMN, .source = source->number,
                                    .column = (int)i};

        if (!table->columns[i].is_key) continue;
        if (!sdb__expr_is_group_term(core, &column)) return false;
        has_key = true;
    }
    return has_key;
}

static void check_grouped_items(const struct group_check *c, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) check_grouped_expr(c, i->expr);
}

static void check_grouped_expr(const struct group_check *c, const struct expr *x)
{
    if (!x || c->p->status != SDB_OK || sdb__expr_is_group_term(c->core, x)) return;
    if (x->kind == EXPR_CALL && x->owner == c->core && !x->window) return;
    for (const struct source *s = c->core->from.first; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source && !is_key_grouped(c->core, s))
            sdb__parse_fail(c->p, SDB_INVALID, x->at, "column %s must be in GROUP BY or in an "
                            "aggregate; any_value() returns one of its values", x->name);
    check_grouped_expr(c, x->left);
    check_grouped_expr(c, x->right);
    check_grouped_expr(c, x->filter);
    check_grouped_items(c, &x->list);
    check_grouped_select(c, x->select);
    if (!x->window) return;
    check_grouped_items(c, &x->window->partition);
    check_grouped_items(c, &x->window->order);
}

static void check_grouped_results(const struct group_check *c, const struct select *s)
{
    check_grouped_items(c, &s->result);
    check_grouped_expr(c, s->having);
    if (!s->before) check_grouped_items(c, &s->order);
}

static void check_grouped_select(const struct group_check *c, const struct select *s)
{
    for (; s; s = s->before) {
        check_grouped_results(c, s);
        check_grouped_expr(c, s->where);
        for (const struct source *from = s->from.first; from; from = from->next) {
            check_grouped_expr(c, from->on);
            check_grouped_items(c, &from->args);
            if (!from->with && !from->name) check_grouped_select(c, from->select);
        }
    }
}

/* Unless it is a term, the copy would call the function again, and get another value. */
static bool check_repeated_call(void *check, struct expr *x)
{
    const struct group_check *c = check;

    if (x->repeats_call && !sdb__expr_is_group_term(c->core, x))
        sdb__parse_fail(c->p, SDB_INVALID, x->at, "the alias of a function that is not "
                        "deterministic can be reused in its SELECT list only if it is in GROUP BY");
    return c->p->status == SDB_OK;
}

void sdb__check_grouped_columns(struct parse *p, const struct select *core)
{
    struct group_check check = {p, core};

    for (const struct item *i = core->result.first; i && p->status == SDB_OK; i = i->next)
        (void)sdb__expr_walk(i->expr, check_repeated_call, &check);
    if (core->aggregates || core->group.count) check_grouped_results(&check, core);
}
