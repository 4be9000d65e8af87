/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_or.c: the multi-index OR optimization.
 *
 * Idea: if an index finds the rows of each branch of an OR, the union of their keys finds the rows
 *   of the whole term. The branches may depend on other tables. Simple predicates beside the OR are
 *   added to each branch, for composite and partial indexes.
 *
 *     t.a = u.x OR t.b = 2      t.rowid IN (SELECT rowid FROM t WHERE a = u.x
 *                                           UNION ALL SELECT rowid FROM t WHERE b = 2)
 *
 * Invariants: I1 the list has the key of every row that passes all terms. For a WITHOUT ROWID table
 *   it has the first key column, so the caller must still apply the OR.
 * Costs: one copy and one estimate for each branch, of at most BRANCHES_MAX.
 */
#include <math.h>
#include <string.h>

#include "engine/base/inline.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { BRANCHES_MAX = 1000, COMMON_MAX = 4 /* predicates that are added to each branch */ };

struct or_plan {
    struct from *from;
    unsigned source;
    struct expr *common; /* may be NULL */
    struct select *all;  /* the compound of the branches so far */
    double cost, rows, max_cost;
};

/* Moves column references from one source to a copy of it. */
struct renumbering {
    int from;
    struct source *to;
};

static bool renumber_column(void *context, struct expr *x)
{
    const struct renumbering *r = context;

    if (x->kind != EXPR_COLUMN || x->source != r->from) return true;
    x->source = r->to->number;
    r->to->columns[x->column].used = true;
    return true;
}

/* The rowid, or the first column of the primary key with that key's collation. */
static struct expr *key_column(const struct planner *planner, const struct source *source)
{
    const struct table *table = source->table;
    struct expr *x = sdb__from_number(planner->p, source);

    if (!table->without_rowid) return x;
    x->column = table->key[0].column;
    x->affinity = table->columns[x->column].affinity;
    x->collation = sdb__collate_part(planner->schema, table->key);
    if (x->collation == COLLATION_OWN) x->collation = ORDERED_BYTES;
    return x;
}

struct select *sdb__from_select_keys(const struct from *f, unsigned i, struct expr *where,
                                     const struct item *order)
{
    struct planner *planner = f->planner;
    const struct source *source = f->sources[i];
    struct parse *p = planner->p;
    struct source table = {.table = source->table, .name = source->name, .alias = source->alias,
                           .number = source->number, .column_count = source->column_count,
                           .at = source->at};
    struct select model = {.where = where, .from = {&table, &table, 1}};
    struct fact *facts = sdb__plan_alloc(planner, source->column_count, sizeof *facts);
    struct renumbering renumbering = {.from = source->number};
    struct select *s;

    model.result = sdb__parse_add(p, model.result, key_column(planner, source), (struct token){0});
    if (order) model.order = sdb__parse_add(p, model.order, order->expr, (struct token){0});
    if (p->status != SDB_OK) return NULL;
    if (order) *model.order.first = *order;
    if (order) model.order.first->next = NULL;
    s = sdb__select_copy(p, &model);
    if (p->status != SDB_OK) return NULL;
    memcpy(facts, source->columns, source->column_count * sizeof *facts);
    for (unsigned k = 0; k < source->column_count; k++) facts[k].used = false;
    renumbering.to = s->from.first;
    renumbering.to->columns = facts;
    renumbering.to->number = planner->next_source++;
    (void)sdb__expr_walk(s->where, renumber_column, &renumbering);
    (void)sdb__expr_walk(s->result.first->expr, renumber_column, &renumbering);
    if (order) (void)sdb__expr_walk(s->order.first->expr, renumber_column, &renumbering);
    sdb__resolve_facts(&(struct resolver){.p = p, .schema = planner->schema}, s);
    return p->status == SDB_OK ? s : NULL;
}

/* Not inlined, to keep its search off the stack of the recursion. */
static APART bool add_branch(struct or_plan *o, struct expr *x)
{
    struct from g = {.planner = o->from->planner, .count = 1, .named = 1, .rows = 1,
                     .last_right = -1, .wanted = INFINITY, .resolved = o->from->resolved};
    struct select *s;
    struct choice c;

    s = sdb__from_select_keys(o->from, o->source, conjunction(g.planner->p, o->common, x), NULL);
    if (!s) return false;
    g.sources[0] = s->from.first;
    sdb__from_say(&g, s->where, -1);
    sdb__from_add_key_lists(&g);
    if (o->from->samples[o->source]) sdb__from_sample(&g);
    sdb__from_alone(&g, 0, &c);
    o->cost += c.cost;
    o->rows += c.rows;
    s->before = o->all;
    s->compound = o->all ? COMPOUND_UNION_ALL : COMPOUND_NONE;
    o->all = s;
    return c.by_key && o->cost <= o->max_cost;
}

/* Adds the branches of `x` to the compound. False: one needs a scan, or they cost too much. */
static bool add_branches(struct or_plan *o, struct expr *x)
{
    if (!is_op(x, OP_OR)) return add_branch(o, x);
    return add_branches(o, x->left) && add_branches(o, x->right);
}

/* Whether a predicate could bound a key of source `i`. This check is cheap and optimistic. */
static bool may_use_key(const struct from *f, unsigned i, const struct expr *x)
{
    const struct expr *matched;

    x = sdb__expr_bare(x);
    if (is_op(x, OP_AND)) return may_use_key(f, i, x->left) || may_use_key(f, i, x->right);
    if (is_op(x, OP_OR)) return may_use_key(f, i, x->left) && may_use_key(f, i, x->right);
    for (const struct index *index = f->sources[i]->table->indexes; index; index = index->next)
        if (index->where || index->spec) return sdb__from_needs(f, x) >> i & 1;
    matched = sdb__from_matched(x);
    if (!matched) matched = sdb__membership_operand(x);
    for (int side = 0; side < 2; side++) {
        const struct expr *operand = matched ? matched : side ? x->right : x->left;

        if (operand && sdb__from_needs(f, operand) == UINT64_C(1) << i &&
            sdb__source_has_key_on(f->sources[i], operand))
            return true;
    }
    return false;
}

static unsigned count_branches(const struct expr *x)
{
    return is_op(x, OP_OR) ? count_branches(x->left) + count_branches(x->right) : 1;
}

/* The conjunction of the other terms that compare a column of source `i` with a constant. */
static struct expr *common_predicates(const struct from *f, unsigned i)
{
    struct expr *all = NULL;
    unsigned count = 0;

    for (const struct term *t = f->terms; t < terms_end(f) && count < COMMON_MAX; t++) {
        struct expr *x = t->expr;

        if (t->needs != UINT64_C(1) << i || !term_may_lead(f, t, i) ||
            (!is_op(x, OP_EQ) && !is_op(x, OP_IS) && x->op != OP_IS_NULL) ||
            x->left->kind != EXPR_COLUMN || (x->right && !sdb__expr_is_constant(x->right)))
            continue;
        all = conjunction(f->planner->p, all, x);
        count++;
    }
    return all;
}

struct expr *sdb__from_or_keys(struct from *f, const struct term *term, unsigned i, double max_cost,
                               double *out_cost, double *out_rows)
{
    struct parse *p = f->planner->p;
    struct source *source = f->sources[i];
    struct or_plan o = {.from = f, .source = i, .max_cost = max_cost};
    struct expr *in;

    if (source->indexed_by || source->not_indexed || term->runs ||
        !(source->table->spec || may_use_key(f, i, term->expr)) ||
        count_branches(term->expr) > BRANCHES_MAX)
        return NULL;
    if (sdb__expr_has_select(term->expr) && !sdb__expr_is_repeatable(term->expr)) return NULL;
    o.common = source->table->spec ? NULL : common_predicates(f, i);
    if (p->status != SDB_OK || !add_branches(&o, term->expr)) return NULL;
    in = sdb__parse_alloc(p, sizeof *in);
    *in = (struct expr){.kind = EXPR_IN, .select = o.all, .at = term->expr->at,
                        .left = key_column(f->planner, source)};
    *out_cost = o.cost;
    *out_rows = o.rows;
    return p->status == SDB_OK ? in : NULL;
}
