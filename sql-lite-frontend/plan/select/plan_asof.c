/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_asof.c: splits the condition of an ASOF join, and chooses between an index and a sort.
 *
 * Equations and the inequality form the search key. Terms on the right side alone filter it before
 * the sort, and terms on the left side alone are tested before the search. Any other term is tested
 * on the candidates, nearest first.
 */
#include "sql-lite-frontend/plan/select/plan_asof.h"

#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/method_resolve.h"

struct asof_condition {
    struct asof_term equations[PARTS_MOST], bound;
    unsigned equation_count;
    struct expr *right_only, *inequality;
    struct expr *joining; /* all terms but those in `right_only` */
    struct items left_only, residual;
};

static void split_asof_condition(struct parse *p, struct expr *x, int right,
                                 struct asof_condition *c)
{
    struct asof_term term;
    const bool is_term = sdb__asof_term(x, right, &term);

    if (is_op(x, OP_AND)) {
        split_asof_condition(p, x->left, right, c);
        split_asof_condition(p, x->right, right, c);
        return;
    }
    if (sdb__sides_read_by(x, right) & READS_OTHERS)
        c->joining = conjunction(p, c->joining, x);
    if (is_term && term.op != OP_EQ) {
        assert(!c->bound.probe); /* the resolver has counted the inequalities */
        c->bound = term;
        c->inequality = x;
    } else if (is_term && c->equation_count < PARTS_MOST) {
        c->equations[c->equation_count++] = term;
    } else if (sdb__sides_read_by(x, right) == READS_OTHERS) {
        c->left_only = items_with(p, c->left_only, x);
    } else if (sdb__sides_read_by(x, right) & READS_OTHERS) {
        c->residual = items_with(p, c->residual, x);
    } else {
        c->right_only = conjunction(p, c->right_only, x);
    }
}

static bool searches_part(const struct asof_term *term, const struct part *part)
{
    const struct expr *key = term->key;
    const uint8_t collation = part->collation;

    return key->kind == EXPR_COLUMN && key->column == part->column && !part->is_exact &&
           term->collation == collation && key->collation == collation &&
           (key->affinity >= AFFINITY_NUMERIC || term->affinity < AFFINITY_NUMERIC);
}

/* Whether a key starts with the columns of the equations, and then has that of the inequality. */
static bool key_serves_asof(const struct asof_condition *c, const struct part *parts,
                            unsigned count)
{
    uint32_t searched = 0;

    if (count <= c->equation_count) return false;
    for (unsigned i = 0; i < c->equation_count; i++)
        for (unsigned k = 0; k < c->equation_count; k++)
            if (searches_part(&c->equations[k], &parts[i])) searched |= 1U << i;
    return searched + 1 == 1U << c->equation_count &&
           searches_part(&c->bound, &parts[c->equation_count]);
}

/* If one B-tree search finds the row, restricts the source to that tree. */
static bool choose_asof_index(const struct asof_condition *c, struct source *source)
{
    const struct table *table = source->table;

    if (!table || table->spec || c->right_only || source->indexed_by || source->not_indexed)
        return false;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (!i->spec && !i->where && i->state == INDEX_READY &&
            key_serves_asof(c, i->parts, i->count)) {
            source->indexed_by = i->name;
            return true;
        }
    source->not_indexed = table->without_rowid
                              ? key_serves_asof(c, table->key, table->key_count)
                              : key_serves_asof(c, &(struct part){.column = table->rowid}, 1);
    return source->not_indexed;
}

static struct op *plan_asof_search(struct planner *planner, const struct select *core,
                                   const struct asof_condition *c, struct cells *outer)
{
    const unsigned count = c->equation_count + 1;
    struct asof_key *keys = sdb__plan_alloc(planner, count, sizeof *keys);
    struct select *rows = sdb__plan_alloc(planner, 1, sizeof *rows);
    struct cells *cells = sdb__cells_within(planner, outer);
    const struct items columns = sdb__asof_columns(planner->p, core->from.first);
    const struct scope left = {NULL, 0, outer};
    struct op *child;

    if (planner->p->status != SDB_OK) return NULL;
    *rows = (struct select){.result = columns, .from = core->from, .where = c->right_only,
                            .columns = core->columns, .column_count = core->column_count};
    child = sdb__plan_select(planner, rows, cells, core->from.first->number);
    if (!child) return NULL;
    for (unsigned i = 0; i < count; i++) {
        const struct asof_term *term = i < c->equation_count ? &c->equations[i] : &c->bound;
        const struct scope right = {child->bindings, child->width, cells};

        keys[i] = (struct asof_key){NULL, NULL, term->op, term->affinity, term->collation};
        if (sdb__compile(planner, term->key, &right, &keys[i].key) != SDB_OK ||
            (term->probe && sdb__compile(planner, term->probe, &left, &keys[i].probe) != SDB_OK))
            return NULL;
    }
    return sdb__op_asof(planner, child, cells, keys, count);
}

static bool is_no_method_call(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !sdb__function_is_method(x->function);
}

struct op *sdb__plan_asof(struct planner *planner, struct select *core, struct cells *cells)
{
    const struct item *order = core->order.first;
    /* If the left side has become a constant, the inequality is a filter and leaves only this. */
    struct asof_condition c = {.bound.key = order->expr};
    struct code **filters, **once, **results;
    struct scope scope;
    struct op *op;
    bool is_written;

    c.bound.op = order->descending ? OP_LE : OP_GE;
    c.bound.collation = (uint8_t)sdb__expr_collation(order->expr, &is_written);
    split_asof_condition(planner->p, core->where, core->from.first->number, &c);
    /* A condition such as MATCH also gives values to columns, so it is planned with the scan. */
    for (const struct item *i = c.residual.first; i && planner->p->status == SDB_OK; i = i->next)
        if (!sdb__expr_walk(i->expr, is_no_method_call, NULL)) return NULL;
    if (planner->p->status != SDB_OK || choose_asof_index(&c, core->from.first)) return NULL;
    op = plan_asof_search(planner, core, &c, cells);
    if (!op) return NULL;
    scope = (struct scope){op->bindings, op->width, cells};
    filters = sdb__plan_codes(planner, &c.residual, 0, &scope);
    once = sdb__plan_codes(planner, &c.left_only, 0, &scope);
    results = sdb__plan_codes(planner, &core->result, 0, &scope);
    if (!filters || !once || !results) return NULL;
    op = sdb__op_filter(planner, op, filters, c.residual.count, once, c.left_only.count);
    return op ? sdb__op_project(planner, op, results, core->result.count) : NULL;
}

/* ---- in a typed pipeline ------------------------------------------------------------------ */

/* Whether ORDER BY of the key gives the order in which the term compares it. */
static bool sorts_as_compared(const struct asof_term *term)
{
    const enum affinity own = sdb__expr_affinity(term->key);
    bool is_written;

    return term->collation == sdb__expr_collation(term->key, &is_written) &&
           (term->affinity <= AFFINITY_BLOB || own >= AFFINITY_NUMERIC || own == term->affinity);
}

bool sdb__asof_can_unnest(struct planner *planner, const struct source *source)
{
    const struct select *select = source->select;
    struct asof_condition c = {0};
    struct source right;

    if (!select || !select->is_asof || source->on) return false;
    right = *select->from.first;
    if (right.lateral || right.is_call || (right.with && right.with->recursive) ||
        (right.table && right.table->spec && !sdb__vector_source_of(planner, &right)))
        return false;
    split_asof_condition(planner->p, select->where, right.number, &c);
    if (planner->p->status != SDB_OK || !c.inequality) return false;
    return sorts_as_compared(&c.bound) && !sdb__expr_may_reject(c.right_only) &&
           sdb__expr_is_null(c.bound.key, (struct absent){NULL, right.number}) &&
           !sdb__expr_has_select(c.joining) && sdb__expr_is_steady(c.joining, false) &&
           !sdb__expr_may_reject(c.joining) && sdb__vector_can_evaluate(c.joining) &&
           sdb__expr_walk(c.joining, is_no_method_call, NULL) && !choose_asof_index(&c, &right);
}

struct expr *sdb__asof_unnest(struct parse *p, struct select *core, struct source *source)
{
    struct select *select = source->select;
    struct source right = *select->from.first;
    struct asof_condition c = {0};

    split_asof_condition(p, select->where, right.number, &c);
    select->where =
        conjunction(p, c.right_only, expr_unary(p, OP_NOT_NULL, sdb__expr_copy(p, c.bound.key)));
    select->result = sdb__asof_columns(p, &right);
    select->limit = NULL;
    select->is_asof = false;
    if (p->status != SDB_OK) return NULL;
    sdb__select_renumber(&(struct select){.where = c.joining}, &right, source->number);
    /* The key is NULL exactly if there is no match. */
    if (!(source->join & JOIN_LEFT))
        core->where = conjunction(p, expr_unary(p, OP_NOT_NULL, sdb__expr_copy(p, c.bound.key)),
                                  core->where);
    source->columns = right.columns;
    source->on = c.joining;
    source->join = JOIN_LEFT;
    source->lateral = false;
    return c.inequality;
}
