/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_branches.c: rank and auxiliary functions for MATCH under OR.
 *
 * No single scan has the query of `a MATCH x OR b MATCH y`. As in SQLite, a row gets its values
 * from the first branch that finds it. So each use of the query is rewritten before planning:
 *
 *     bm25(t)     CASE WHEN a MATCH x THEN bm25(describe(x, NULL))
 *                      WHEN b MATCH y THEN bm25(describe(y, NULL)) ELSE bm25(NULL) END
 *
 * describe() returns what the query column of a scan for that MATCH would hold (fts_query.h). Its
 * second argument is the same for the other MATCH terms of the branch.
 */
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/models/text/fts_query.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/resolve.h"

struct match_branch {
    struct match_branch *next;
    struct items matches; /* its MATCH terms, all on the same table or index */
    struct items filters; /* its other conditions on that table's row alone */
};

struct branch_rewrite {
    struct planner *planner;
    struct parse *p;
    struct select *core;
    struct source *source;
    struct match_branch *branches, **last;
    bool has_scan_query;        /* a condition outside any OR gives the scan a query */
    struct expr *rank_function; /* the operand of `rank MATCH`, or NULL */
    struct expr *rank_operand;  /* and its column */
    struct items uses;
};

static void append_expr(const struct branch_rewrite *b, struct items *list, struct expr *x)
{
    *list = sdb__parse_add(b->p, *list, x, (struct token){0});
}

/* ---- recognizing expressions -------------------------------------------------------------- */

static bool is_source_column(const struct branch_rewrite *b, const struct expr *x)
{
    return x->kind == EXPR_COLUMN && x->source == b->source->number;
}

static bool is_hidden_named(const struct branch_rewrite *b, const struct expr *x, const char *name)
{
    return is_source_column(b, x) && b->source->columns[x->column].is_argument &&
           sdb__name_compare(b->source->columns[x->column].name, name) == 0;
}

static bool is_query_operand(const struct branch_rewrite *b, const struct expr *x)
{
    for (const struct index *index = b->source->table->indexes; index; index = index->next)
        if (is_hidden_named(b, x, index->name)) return true;
    return is_hidden_named(b, x, b->source->table->name);
}

/* The column of a MATCH on the source, or NULL. */
static struct expr *matched_column(const struct branch_rewrite *b, const struct expr *x)
{
    if (x->kind != EXPR_CALL || x->list.count < 2 || !x->name ||
        sdb__name_compare(x->name, "match") != 0)
        return NULL;
    return is_source_column(b, x->list.first->next->expr) ? x->list.first->next->expr : NULL;
}

/* ---- finding the branches ----------------------------------------------------------------- */

static void find_branches(struct branch_rewrite *b, struct expr *x);

static bool needs_only_row(void *context, struct expr *x)
{
    const struct branch_rewrite *b = context;

    if (x->kind != EXPR_COLUMN) return !matched_column(b, x);
    return is_source_column(b, x) && !is_query_operand(b, x) && !is_hidden_named(b, x, "rank");
}

static void find_branch_matches(struct branch_rewrite *b, struct expr *x,
                                struct match_branch *branch)
{
    struct items *matches = &branch->matches;

    if (!sdb__expr_has_select(x) && sdb__expr_is_repeatable(x) &&
        sdb__expr_walk(x, needs_only_row, b)) {
        append_expr(b, &branch->filters, x);
    } else if (is_op(x, OP_AND)) {
        find_branch_matches(b, x->left, branch);
        find_branch_matches(b, x->right, branch);
    } else if (is_op(x, OP_OR)) {
        find_branches(b, x);
    } else if (matched_column(b, x)) {
        struct resolver r = {.p = b->p, .schema = b->planner->schema};

        /* A MATCH on the column of a view finds its table only now, after flattening. */
        (void)sdb__resolve_method_call(&r, x, b->core);
        if (sdb__method_function_id(x->function) == &sdb__fts_builtins[FTS_NO_FUNCTION] &&
            (!matches->first ||
             sdb__method_same_owner(matches->first->expr->function, x->function)))
            append_expr(b, matches, x);
    }
}

static void find_branches(struct branch_rewrite *b, struct expr *x)
{
    struct match_branch **place = b->last, *branch, found = {0};

    if (is_op(x, OP_OR)) {
        find_branches(b, x->left);
        find_branches(b, x->right);
        return;
    }
    find_branch_matches(b, x, &found);
    branch = found.matches.count ? sdb__parse_array(b->p, 1, sizeof *branch) : NULL;
    if (!branch) return;
    *branch = found;
    *place = branch; /* instead of the branches nested in it */
    b->last = &branch->next;
}

static void read_conjuncts(struct branch_rewrite *b, struct expr *x)
{
    struct expr *column = x ? matched_column(b, x) : NULL;

    if (!x) return;
    if (is_op(x, OP_AND)) {
        read_conjuncts(b, x->left);
        read_conjuncts(b, x->right);
    } else if (is_op(x, OP_OR)) {
        find_branches(b, x);
    } else if (column && is_hidden_named(b, column, "rank")) {
        b->rank_function = x->list.first->expr;
        b->rank_operand = column;
    } else if (is_op(x, OP_EQ) && is_hidden_named(b, x->left, "rank")) {
        b->rank_function = x->right;
        b->rank_operand = x->left;
    } else if (column || (is_op(x, OP_EQ) && is_query_operand(b, x->left))) {
        b->has_scan_query = true;
    }
}

/* ---- rewriting the uses ------------------------------------------------------------------- */

static struct expr *null_expr(const struct branch_rewrite *b)
{
    return sdb__parse_alloc(b->p, sizeof(struct expr));
}

/* Also copies subqueries. After a failure it returns `x`. */
static struct expr *deep_copy(const struct branch_rewrite *b, struct expr *x)
{
    const struct select *copy = sdb__select_copy(b->p, &(struct select){.where = x});

    return b->p->status == SDB_OK ? copy->where : x;
}

/* A call of an internal function of the table or index that `match` searches. */
static struct expr *internal_call(const struct branch_rewrite *b, const struct expr *match,
                                  enum fts_function function, struct expr *first,
                                  struct expr *second)
{
    const struct fts_definition *definition = &sdb__fts_builtins[function];
    struct expr call = {.kind = EXPR_CALL, .name = definition->name, .at = match->at};
    struct expr *x = null_expr(b);

    call.function = sdb__method_function_with(b->p, match->function, definition);
    append_expr(b, &call.list, first);
    append_expr(b, &call.list, second);
    append_expr(b, &call.list, deep_copy(b, match->list.last->expr));
    *x = call;
    return x;
}

static struct expr *with_descriptor(const struct branch_rewrite *b, struct expr *call,
                                    struct expr *descriptor)
{
    call = deep_copy(b, call);
    call->list.first->expr = descriptor;
    return call;
}

static void add_branch_case(const struct branch_rewrite *b, const struct match_branch *branch,
                            struct expr *use, struct items *cases)
{
    const struct expr *first = branch->matches.first->expr;
    struct expr *condition = NULL, *value = null_expr(b);

    if (use->kind == EXPR_CALL && !sdb__method_same_owner(use->function, first->function)) return;
    for (const struct item *i = branch->matches.first; i; i = i->next) {
        condition = conjunction(b->p, condition, deep_copy(b, i->expr));
        value = internal_call(b, i->expr, FTS_DESCRIBE, deep_copy(b, i->expr->list.first->expr),
                              value);
    }
    for (const struct item *i = branch->filters.first; i; i = i->next)
        condition = conjunction(b->p, condition, deep_copy(b, i->expr));
    if (use->kind == EXPR_CALL)
        value = with_descriptor(b, use, value);
    else if (is_hidden_named(b, use, "rank"))
        value = internal_call(b, first, FTS_RANK, value,
                              b->rank_function ? deep_copy(b, b->rank_function) : null_expr(b));
    append_expr(b, cases, condition);
    append_expr(b, cases, value);
}

static void rewrite_use(const struct branch_rewrite *b, struct expr *use)
{
    struct expr choice = {.kind = EXPR_CASE, .at = use->at};

    if (use->kind == EXPR_CASE) return; /* two clauses share it */
    for (const struct match_branch *branch = b->branches; branch; branch = branch->next)
        add_branch_case(b, branch, use, &choice.list);
    if (use->kind == EXPR_CALL) {
        choice.right = with_descriptor(b, use, null_expr(b));
        /* A call through a view has no rowid of its own. */
        choice.right->list.last->expr = sdb__from_number(b->p, b->source);
    }
    if (b->p->status == SDB_OK && choice.list.count) *use = choice;
}

static bool find_use(void *context, struct expr *x)
{
    struct branch_rewrite *b = context;

    if ((is_hidden_named(b, x, "rank") && x != b->rank_operand) ||
        (x->kind == EXPR_CALL && sdb__function_is_method(x->function) && !matched_column(b, x) &&
         is_query_operand(b, x->list.first->expr)))
        append_expr(b, &b->uses, x);
    return b->p->status == SDB_OK;
}

/* The scans of the branches would not see a condition on the column of FTS4's `languageid`. */
static void refuse_language(const struct branch_rewrite *b)
{
    const struct table *table = b->source->table;
    const struct fact *last = &b->source->columns[table->column_count - 1];

    if (table->spec && last->used && last[-1].hidden && strcmp(last[-1].name, "docid") == 0)
        sdb__parse_fail(b->p, SDB_INVALID, b->source->at, "MATCH under OR cannot be combined with "
                        "the language column %s; put the OR inside one MATCH", last->name);
}

static void rewrite_source(struct branch_rewrite *b)
{
    struct select alone;

    b->last = &b->branches;
    read_conjuncts(b, b->core->where);
    for (const struct source *s = b->core->from.first; s; s = s->next) read_conjuncts(b, s->on);
    if (b->branches) refuse_language(b);
    if (!b->branches || b->has_scan_query || b->p->status != SDB_OK) return;
    alone = *b->core;
    alone.before = NULL;
    (void)sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, find_use, b);
    for (const struct item *i = alone.result.first; i; i = i->next)
        if (is_query_operand(b, i->expr)) append_expr(b, &b->uses, i->expr);
    for (const struct item *i = b->uses.first; i && b->p->status == SDB_OK; i = i->next)
        rewrite_use(b, i->expr);
}

bool sdb__fts_rewrite(struct planner *planner, struct select *core, struct group_stage *stage)
{
    (void)stage;
    for (struct source *s = core->from.first; s && planner->p->status == SDB_OK; s = s->next)
        if (s->table && sdb__table_has_method(s->table))
            rewrite_source(&(struct branch_rewrite){planner, planner->p, core, .source = s});
    return planner->p->status == SDB_OK;
}
