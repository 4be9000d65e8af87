/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_rewrite.c: gives `rank` and the auxiliary functions their query when no scan has it.
 *
 * A full-text scan returns its query in the query column `t`, and computes `rank`. But it gets a
 * MATCH only as a conjunct that the joins let it apply, and only if its index may be used. Any
 * other MATCH is evaluated as a function on each row. Then every use of the query is rewritten
 * before planning, with the expression Q that fts_row_query.c derives from the conditions:
 *
 *     highlight(t, …)    highlight(coalesce(Q, t), …)
 *     rank               coalesce(rank(Q), rank)
 *     t, as a result     coalesce(Q, t)
 *
 * The rewritten form is right for any plan. It is omitted only if the scan is certain to get all
 * required MATCH terms, so that the scan can also rank and prune.
 */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts_rewrite.h"
#include "sql-lite-frontend/plan/plan_method.h"

/* The rewrite of one source. */
struct source_rewrite {
    struct from from; /* the sources and terms of the SELECT, as the planner will see them */
    struct parse *p;
    struct select *core;
    struct source *source;
    unsigned place;             /* of the source in `from` */
    struct fts_target *targets;
    struct fts_target *scanned; /* its scan gets its query; may be NULL */
    struct expr *rank_term;     /* rank MATCH 'function(…)', or the same with =; may be NULL */
    struct items uses;
};

static bool walk_core(const struct select *core, expr_fn fn, void *context)
{
    struct select alone = *core;

    alone.before = NULL;
    return sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, fn, context);
}

/* ---- recognizing expressions -------------------------------------------------------------- */

static bool is_query_column(const struct fts_target *t, const struct expr *x)
{
    const int column = fts_target_column(t, x);

    return column >= t->text_count && column < t->rank_column;
}

static bool is_rank_column(const struct fts_target *t, const struct expr *x)
{
    return t->has_rank && fts_target_column(t, x) == t->rank_column;
}

static bool is_language_column(const struct fts_target *t, const struct expr *x)
{
    return t->has_language && fts_target_column(t, x) == t->rank_column + 1;
}

typedef bool (*column_test)(const struct fts_target *t, const struct expr *x);

/* The other side of `column = …` or `… = column`, or NULL. */
static struct expr *equated(const struct fts_target *t, const struct expr *x, column_test is_column)
{
    if (!is_op(x, OP_EQ) || is_column(t, x->left) == is_column(t, x->right)) return NULL;
    return is_column(t, x->left) ? x->right : x->left;
}

/* The query text of `column MATCH …` or `t = …`, or NULL. */
static struct expr *search_operand(const struct fts_target *t, const struct expr *x)
{
    return fts_matched_column(t, x) >= 0 ? x->list.first->expr : equated(t, x, is_query_column);
}

static bool is_query_list(const struct fts_target *t, const struct expr *x)
{
    return x->kind == EXPR_IN && is_query_column(t, x->left);
}

static struct expr *rank_operand(const struct fts_target *t, const struct expr *x)
{
    return fts_is_match_call(x) && is_rank_column(t, x->list.first->next->expr)
               ? x->list.first->expr : equated(t, x, is_rank_column);
}

/* A cheap test, which spares other queries of the table all further work. */
static bool is_no_search(void *context, struct expr *x)
{
    const struct source *source = context;

    if (x->kind != EXPR_COLUMN) return !fts_is_match_call(x);
    return x->source != source->number || !source->columns[x->column].is_argument;
}

/* ---- the targets and their terms ---------------------------------------------------------- */

static void add_target(struct source_rewrite *w, const struct index *index)
{
    struct sdb_sql *sql = w->from.planner->run->sql;
    struct method_ref ref = {.table = w->source->table, .index = index};
    const struct method *method = sdb__method_of(sql, ref_spec(&ref), index != NULL);
    struct fts_target **last = &w->targets;
    const struct fts_table *table;
    struct opened *opened;

    if (!method || method->find_function != sdb__fts_find_function || w->p->status != SDB_OK)
        return;
    w->p->status = sdb__instance_get(sql, &ref, false, &opened);
    if (w->p->status != SDB_OK) return;
    table = opened->instance.self;
    while (*last) last = &(*last)->next;
    *last = sdb__parse_array(w->p, 1, sizeof **last);
    if (*last)
        **last = (struct fts_target){
            .p = w->p, .core = w->core, .source = w->source, .ref = ref,
            .text_count = (int)table->config.column_count, .rank_column = table->rank_column,
            .has_rank = !table->config.fts3_version,
            .has_language = table->config.language != NULL};
    sdb__instance_put(opened);
}

/* Whether all returned rows of the source satisfy a term. An outer join keeps those that do not. */
static bool is_required(const struct source_rewrite *w, const struct term *term)
{
    const int place = (int)w->place;

    if (term->only < place) return true;
    return !(w->from.sources[term->only]->join & (term->only == place ? JOIN_RIGHT : JOIN_LEFT)) ||
           sdb__is_table_argument(w->source, term->expr);
}

static bool scan_gets_term(const struct source_rewrite *w, const struct fts_target *t,
                           const struct term *term, const struct expr *operand)
{
    const uint64_t needs = sdb__from_needs(&w->from, operand);

    if (!sdb__method_may_use(&w->from, term, w->place)) return false;
    /* If the join order lacks an operand, a table's scan fails, but an index is left unused. */
    return t->ref.index ? !needs : !(needs >> w->place & 1);
}

/* Notes the target's required terms. Returns whether its scan is certain to get its query. */
static bool read_terms(struct source_rewrite *w, struct fts_target *t)
{
    const bool has_scan = w->from.sources[w->place]->table != NULL;
    bool gets_all = has_scan && sdb__from_has_rows(&w->from, w->place, t->ref.index);

    for (unsigned i = 0; i < w->from.term_count; i++) {
        const struct term *term = &w->from.terms[i];
        struct expr *x = term->expr;
        const struct expr *operand = search_operand(t, x);

        if (!is_required(w, term)) continue;
        if (rank_operand(t, x)) w->rank_term = x;
        if (equated(t, x, is_language_column)) t->language = equated(t, x, is_language_column);
        t->gets_list |= has_scan && is_query_list(t, x) && !t->ref.index && term->only < 0 &&
                        sdb__method_may_use(&w->from, term, w->place);
        if (!operand || items_have(&t->required, x)) continue;
        fts_append(w->p, &t->required, x);
        gets_all = gets_all && scan_gets_term(w, t, term, operand);
    }
    return t->gets_list || (gets_all && t->required.count);
}

/* ---- conditions that are evaluated on each row -------------------------------------------- */

static bool is_scanned_term(const struct source_rewrite *w, const struct expr *x)
{
    return w->scanned && items_have(&w->scanned->required, x);
}

static struct expr *new_match(const struct fts_target *t, struct expr *column, struct expr *operand)
{
    return sdb__fts_call_expr(t, FTS_NO_FUNCTION, fts_target_column(t, column), operand,
                              sdb__fts_copy(t, column));
}

/* t IN (a, b) as t MATCH a OR t MATCH b. NULL: the list is empty, or t->p has failed. */
static struct expr *match_any(const struct fts_target *t, const struct expr *in)
{
    struct expr *any = NULL;

    if (in->select)
        sdb__parse_fail(t->p, SDB_INVALID, in->at, "a full-text search cannot take its queries "
                        "from IN (SELECT ...) here; join the subquery and use MATCH");
    for (const struct item *i = in->list.first; i && t->p->status == SDB_OK; i = i->next) {
        struct expr *match = new_match(t, in->left, i->expr);

        any = any ? sdb__parse_binary(t->p, OP_OR, any, match) : match;
    }
    return any;
}

/* Without a scan, = and IN would compare the query column with the text. They become MATCH. */
static void convert_equations(const struct source_rewrite *w, const struct fts_target *t,
                              struct expr *x, bool is_conjunct)
{
    struct expr *operand, *match = NULL;

    if (!x || w->p->status != SDB_OK || is_scanned_term(w, x) ||
        (is_conjunct && t->gets_list && is_query_list(t, sdb__from_as_list(w->p, x))))
        return;
    operand = equated(t, x, is_query_column);
    if (operand) {
        match = new_match(t, operand == x->left ? x->right : x->left, operand);
    } else if (is_query_list(t, x)) {
        match = match_any(t, x);
    } else if (is_op(x, OP_AND) || is_op(x, OP_OR) || (x->kind == EXPR_UNARY && x->op == OP_NOT)) {
        convert_equations(w, t, x->left, is_conjunct && x->op == OP_AND);
        convert_equations(w, t, x->right, is_conjunct && x->op == OP_AND);
    }
    if (match && w->p->status == SDB_OK) *x = *match;
}

/* Completes a MATCH: one on the column of a view finds its table only now, after flattening. */
static bool complete_match(void *context, struct expr *x)
{
    const struct source_rewrite *w = context;
    const struct fts_target *t = w->targets;
    const struct fts_definition *match = &sdb__fts_builtins[FTS_NO_FUNCTION];
    bool exists;

    while (t && fts_matched_column(t, x) < 0) t = t->next;
    if (!t || is_scanned_term(w, x)) return true;
    if (!sdb__function_is_method(x->function)) {
        if (sdb__function_find(w->from.planner->schema->functions, match->name, 2, &exists))
            return true;
        x->function = sdb__method_function(w->p, t->ref, match->name, match,
                                           fts_matched_column(t, x));
        fts_append(w->p, &x->list, sdb__fts_rowid(t));
    }
    if (t->language && x->list.count == 3 && w->p->status == SDB_OK) {
        x->list.last->expr = sdb__fts_copy(t, t->language);
        fts_append(w->p, &x->list, sdb__fts_rowid(t));
    }
    return w->p->status == SDB_OK;
}

static bool is_no_language(void *target, struct expr *x)
{
    return !is_language_column(target, x);
}

/* MATCH searches one language of an FTS4 table, so the statement must say which. */
static void check_language(const struct source_rewrite *w, struct fts_target *t)
{
    if (!t->has_language || t->language || w->scanned) return;
    for (unsigned i = 0; i < w->from.term_count && t->query; i++)
        if (!sdb__expr_walk(w->from.terms[i].expr, is_no_language, t))
            sdb__parse_fail(w->p, SDB_INVALID, w->from.terms[i].expr->at, "with this MATCH, the "
                            "language column %s can only be compared with =, outside any OR",
                            w->source->columns[t->rank_column + 1].name);
}

/* ---- uses of the query -------------------------------------------------------------------- */

static bool is_auxiliary_call(const struct fts_target *t, const struct expr *x)
{
    return x->kind == EXPR_CALL && sdb__function_is_method(x->function) && !fts_is_match_call(x) &&
           is_query_column(t, x->list.first->expr) &&
           sdb__method_function_index(x->function) == t->ref.index;
}

static bool find_use(void *context, struct expr *x)
{
    struct source_rewrite *w = context;
    const struct fts_target *t = w->targets;

    while (t && !is_rank_column(t, x) && !is_auxiliary_call(t, x)) t = t->next;
    if (t) fts_append(w->p, &w->uses, x);
    return w->p->status == SDB_OK;
}

/* Of the targets that have a query, the one whose first MATCH comes next; NULL after the last. */
static struct fts_target *next_searched(const struct source_rewrite *w,
                                        const struct fts_target *after)
{
    struct fts_target *next = NULL;

    for (struct fts_target *t = w->targets; t; t = t->next)
        if (t->query && (!after || t->first_at > after->first_at) &&
            (!next || t->first_at < next->first_at))
            next = t;
    return next;
}

/* All indexes of a table share the columns `rank` and `t`. */
static void rewrite_column(const struct source_rewrite *w, struct expr *use)
{
    struct expr *value = NULL;

    if (w->scanned && fts_target_column(w->scanned, use) >= 0) return;
    for (const struct fts_target *t = next_searched(w, NULL); t; t = next_searched(w, t))
        if (fts_target_column(t, use) >= 0)
            value = sdb__fts_either(w->p, value,
                                    sdb__fts_copy(t, is_rank_column(t, use) ? t->rank : t->query));
    if (!value) return;
    value = sdb__fts_either(w->p, value, sdb__fts_copy(w->targets, use));
    if (w->p->status == SDB_OK) *use = *value;
}

static void rewrite_use(const struct source_rewrite *w, struct expr *use)
{
    for (const struct fts_target *t = w->targets; t && !w->scanned; t = t->next)
        if (t->unknown && !next_searched(w, NULL))
            sdb__parse_fail(w->p, SDB_INVALID, t->unknown->at, "rank and highlights are not "
                            "available for a MATCH whose query is an aggregate or a column of an "
                            "enclosing subquery; join that table instead");
    if (use->kind == EXPR_COLUMN) rewrite_column(w, use);
    for (const struct fts_target *t = w->targets; t && w->p->status == SDB_OK; t = t->next) {
        if (!t->query || !is_auxiliary_call(t, use)) continue;
        use->list.first->expr =
            sdb__fts_either(w->p, sdb__fts_copy(t, t->query), use->list.first->expr);
        use->list.last->expr = sdb__fts_rowid(t); /* a call through a view has none */
    }
}

static void rewrite_uses(struct source_rewrite *w)
{
    struct expr *ranking = NULL;

    if (w->rank_term && !w->scanned && next_searched(w, NULL)) {
        for (const struct fts_target *t = w->targets; t && !ranking; t = t->next)
            ranking = rank_operand(t, w->rank_term);
        *w->rank_term = (struct expr){.kind = EXPR_VALUE, .value = value_int(1)};
    }
    /* One call for all uses: GROUP BY recognizes its keys only if they call the same function. */
    for (struct fts_target *t = w->targets; t; t = t->next)
        if (t->query)
            t->rank = sdb__fts_call_expr(t, FTS_RANK, t->text_count, t->query,
                                         sdb__fts_copy(t, ranking));
    (void)walk_core(w->core, find_use, w);
    for (const struct item *i = w->core->result.first; i; i = i->next)
        for (const struct fts_target *t = w->targets; t; t = t->next)
            if (is_query_column(t, i->expr)) fts_append(w->p, &w->uses, i->expr);
    /* A node that is listed twice is no use any more at its second turn. */
    for (const struct item *i = w->uses.first; i && w->p->status == SDB_OK; i = i->next)
        rewrite_use(w, i->expr);
}

/* ---- sources ------------------------------------------------------------------------------ */

static void rewrite_source(struct source_rewrite *w)
{
    if (w->source->table->spec) add_target(w, NULL);
    for (const struct index *index = w->source->table->indexes; index; index = index->next)
        if (index->spec) add_target(w, index);
    if (!w->targets || w->p->status != SDB_OK || !sdb__from_read(&w->from, w->core)) return;
    for (struct fts_target *t = w->targets; t; t = t->next)
        if (read_terms(w, t) && !w->scanned) w->scanned = t;
    if (w->scanned && w->targets->next) w->source->indexed_by = w->scanned->ref.index->name;
    for (const struct fts_target *t = w->targets; t; t = t->next) {
        for (const struct source *s = w->core->from.first; s; s = s->next)
            convert_equations(w, t, s->on, true);
        convert_equations(w, t, w->core->where, true);
    }
    if (w->p->status != SDB_OK || !walk_core(w->core, complete_match, w)) return;
    for (struct fts_target *t = w->targets; t && w->p->status == SDB_OK; t = t->next) {
        if (t != w->scanned) sdb__fts_row_query(t);
        check_language(w, t);
    }
    if (w->p->status == SDB_OK) rewrite_uses(w);
}

bool sdb__fts_rewrite(struct planner *planner, struct select *core)
{
    struct resolved *resolved = NULL;
    unsigned place = 0;

    for (struct source *s = core->from.first; s && planner->p->status == SDB_OK;
         s = s->next, place++) {
        struct source as_table, *source = s;

        /* The right side of an ASOF join has become a subquery with the table's columns. */
        if (s->select && s->select->is_asof) {
            as_table = *s;
            as_table.table = s->select->from.first->table;
            source = &as_table;
        }
        if (!source->table || !sdb__table_has_method(source->table) ||
            walk_core(core, is_no_search, source))
            continue;
        rewrite_source(&(struct source_rewrite){
            .from = {.planner = planner, .resolved = &resolved, .rows = 1, .wanted = INFINITY,
                     .last_right = -1},
            .p = planner->p, .core = core, .source = source, .place = place});
    }
    return planner->p->status == SDB_OK;
}
