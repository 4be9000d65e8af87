/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_build.c: builds the relations, conditions and outputs of a typed query.
 *
 * A relation without a vector source is planned by the row planner. Unless it is a typed subquery,
 * so are the conjuncts that concern it alone. A conjunct that needs ordinary code goes to a row
 * filter above the operator, unless a join or another typed operator depends on it.
 */
#include <string.h>

#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/plan/plan_sources.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"

/* Whether a term gives another result at each call, although it reads no column. */
static bool is_only_volatile(const struct typed_query *q, const struct term *t)
{
    return q->is_volatile && !sdb__from_needs(q->from, t->expr) &&
           !sdb__expr_is_steady(t->expr, true);
}

int sdb__vector_local_relation(const struct typed_query *q, const struct term *t)
{
    const int first_inner = q->relations->role != ROLE_INNER;
    const int only = t->needs ? only_relation(t->needs) : t->only < 0 ? first_inner : t->only;

    if (is_only_volatile(q, t)) return q->from->named == 1 ? 0 : -1;
    if (only < 0) return -1;
    return t->only == only || (t->only < 0 && q->relations[only].role == ROLE_INNER) ? only : -1;
}

static bool plan_row_input(struct typed_query *q, unsigned i)
{
    struct planner *planner = q->planner;
    struct relation *r = &q->relations[i];
    struct select *core = sdb__plan_alloc(planner, 1, sizeof *core);
    struct source *source = sdb__plan_alloc(planner, 1, sizeof *source);
    const bool is_typed = !r->is_decorrelated && sdb__vector_reads_source(planner, r->source);
    bool is_ordered;

    if (!core || !source) return false;
    *source = *r->source;
    source->next = NULL;
    source->join = JOIN_INNER;
    core->from = (struct sources){source, source, 1};
    for (struct term *t = q->from->terms; t < terms_end(q->from); t++) {
        if (t->done || sdb__vector_local_relation(q, t) != (int)i) continue;
        if (is_typed && sdb__vector_can_compile(q, t->expr)) continue;
        core->where =
            core->where ? sdb__parse_binary(planner->p, OP_AND, core->where, t->expr) : t->expr;
        t->done = true;
    }
    if (planner->p->status != SDB_OK) return false;
    r->rows = sdb__plan_from(planner, core, q->from->cells, &is_ordered);
    if (r->is_decorrelated) r->child = sdb__vector_query_of(planner, source->select);
    if (r->child && !r->child->aggregation) r->child = NULL;
    if (r->rows && r->role >= ROLE_SEMI) sdb__vector_ignore_order(r->rows);
    return r->rows != NULL;
}

static bool plan_vector_input(struct typed_query *q, struct relation *r)
{
    struct planner *planner = q->planner;
    const struct scope scope = {NULL, 0, q->from->cells};

    r->ref.table = r->source->table;
    r->needed = sdb__plan_alloc(planner, r->source->table->column_count, sizeof *r->needed);
    r->args = sdb__plan_alloc(planner, r->arg_count, sizeof(struct code *));
    for (unsigned i = 0; r->args && i < r->arg_count; i++)
        if (sdb__compile(planner, r->arg_exprs[i], &scope, &r->args[i]) != SDB_OK) return false;
    r->line = sdb__op_vector_line(planner, r);
    return planner->p->status == SDB_OK;
}

/* ---- conditions --------------------------------------------------------------------------- */

/* Whether a node has a call, or a constant that is computed at run time. */
static bool may_raise(const struct node *node)
{
    bool may = node->may_fail || (node->kind == NODE_CONSTANT && node->code->run);

    for (unsigned i = 0; !may && i < node->code_count; i++) may = node->codes[i]->run != NULL;
    for (unsigned i = 0; !may && i < node->arg_count; i++) may = may_raise(node->args[i]);
    return may;
}

static bool add_condition(struct typed_query *q, struct term *t)
{
    struct condition c = {.node = sdb__vector_compile(q, t->expr), .needs = t->needs,
                          .owner = t->only, .local = sdb__vector_local_relation(q, t)};

    if (!c.node) return false;
    c.node->is_deferrable = !is_join_equality(t) && may_raise(c.node);
    /* An earlier conjunct that is left to the row filter may be its guard. */
    if (q->has_row_filter && c.owner < 0 && c.node->is_deferrable && c.node->may_fail)
        c.timing = CHECK_PREFILTER;
    t->done = c.timing != CHECK_PREFILTER;
    if (is_join_equality(t)) {
        const struct key_rule rule = {c.node->tagged.affinity, c.node->tagged.collation,
                                      is_op(t->expr, OP_IS)};

        c.sides[0] = (struct join_key){c.node->args[0], rule};
        c.sides[1] = (struct join_key){c.node->args[1], rule};
    }
    for (unsigned i = 0; c.local >= 0 && i < q->condition_count; i++) {
        struct node *earlier = q->conditions[i].node;

        if (q->conditions[i].local != c.local || !sdb__vector_merge_ranges(q, earlier, c.node))
            continue;
        earlier->is_deferrable |= c.node->is_deferrable;
        return true;
    }
    q->conditions[q->condition_count++] = c;
    return true;
}

static bool is_row_key(const struct term *t)
{
    return is_join_equality(t) && t->expr->left->kind != EXPR_ROW &&
           t->expr->right->kind != EXPR_ROW && sdb__vector_can_evaluate(t->expr->left) &&
           sdb__vector_can_evaluate(t->expr->right) &&
           (t->expr->left->kind != EXPR_SELECT || t->expr->right->kind != EXPR_SELECT);
}

/*
 * Ordinary code is costly, so it sees only the rows that all joins have left. But a volatile term
 * of one relation is checked once for each row of that relation, as in the row executor.
 */
static bool is_checked_last(const struct typed_query *q, const struct term *t)
{
    return t->only < 0 && !is_row_key(t) &&
           (q->from->named == 1 || sdb__vector_local_relation(q, t) < 0 ||
            sdb__expr_is_steady(t->expr, true));
}

static bool add_row_condition(struct typed_query *q, const struct term *t)
{
    struct condition c = {.node = sdb__vector_compile(q, t->expr), .needs = t->needs,
                          .owner = t->only, .local = sdb__vector_local_relation(q, t)};

    if (is_checked_last(q, t) && (q->from->named > 1 || sdb__expr_is_steady(t->expr, true))) {
        c.timing = CHECK_LAST;
        c.local = -1;
    } else if (is_row_key(t)) {
        const struct expr *left = t->expr->left, *right = t->expr->right;
        const struct key_rule rule = {(uint8_t)sdb__compare_affinity(left, right),
                                      (uint8_t)sdb__compare_collation(left, right),
                                      is_op(t->expr, OP_IS)};

        c.sides[0] = (struct join_key){sdb__vector_compile(q, left), rule};
        c.sides[1] = (struct join_key){sdb__vector_compile(q, right), rule};
    }
    q->conditions[q->condition_count++] = c;
    return q->planner->p->status == SDB_OK;
}

static bool decides_matches(const struct from *f, const struct term *t, unsigned relation,
                            const void *query)
{
    const struct typed_query *q = query;

    (void)f;
    return !t->done && !is_join_equality(t) && sdb__vector_can_compile(q, t->expr) &&
           t->only == (q->relations[relation].role == ROLE_INNER ? -1 : (int)relation);
}

static bool plan_search(struct typed_query *q, unsigned relation)
{
    struct search_operand *asof = &q->relations[relation].asof;
    struct join_search found, *search;

    if (asof->expr) {
        asof->node = sdb__vector_compile(q, asof->expr);
        return asof->node != NULL;
    }
    if (!sdb__find_join_search(q->from, relation, ~relation_bit(relation), decides_matches, q,
                               &found))
        return true;
    q->relations[relation].search = search = sdb__plan_alloc(q->planner, 1, sizeof *search);
    if (!search) return false;
    *search = found;
    for (struct search_key *k = search->keys; k < search->keys + RANGE_KEYS_MAX; k++)
        if (k->own.expr) k->own.node = sdb__vector_compile(q, k->own.expr);
    for (struct search_bound *b = search->bounds; b < search->bounds + search->bound_count; b++)
        b->other.node = sdb__vector_compile(q, b->other.expr);
    return q->planner->p->status == SDB_OK;
}

static bool plan_conditions(struct typed_query *q)
{
    const bool feeds_operator = sdb__vector_feeds_operator(q->core);

    q->conditions = sdb__plan_alloc(q->planner, q->from->term_count, sizeof *q->conditions);
    if (!q->conditions) return false;
    for (struct term *t = q->from->terms; t < terms_end(q->from); t++) {
        if (t->done) continue;
        if (sdb__vector_can_compile(q, t->expr)) {
            if (!add_condition(q, t)) return false;
        } else if (!feeds_operator && is_checked_last(q, t)) {
            if (!q->has_row_filter) sdb__vector_explain_expression(q->planner, "FILTER", t->expr);
            q->has_row_filter = true;
        } else {
            if (!add_row_condition(q, t)) return false;
            t->done = true;
        }
    }
    return true;
}

/* ---- outputs ------------------------------------------------------------------------------ */

bool sdb__vector_give_columns(struct planner *planner, struct op *op, unsigned width)
{
    op->width = width;
    op->bindings = sdb__plan_alloc(planner, width, sizeof *op->bindings);
    for (unsigned i = 0; op->bindings && i < width; i++) {
        op->bindings[i].values = sdb__plan_alloc(planner, ROWS, sizeof(struct value));
        op->bindings[i].mask = UINT32_MAX;
    }
    return planner->p->status == SDB_OK;
}

struct output_search {
    struct typed_query *query;
    unsigned count;
};

static bool add_output(void *context, struct expr *x)
{
    struct output_search *search = context;
    struct typed_query *q = search->query;
    const int relation = x->kind == EXPR_COLUMN ? only_relation(sdb__from_needs(q->from, x)) : -1;

    if (relation < 0) return true;
    for (unsigned i = 0; i < search->count; i++)
        if (q->outputs[i]->slot->relation == (unsigned)relation &&
            q->outputs[i]->slot->column == x->column)
            return true;
    q->outputs[search->count] = sdb__vector_column(q, (unsigned)relation, x->column);
    return q->outputs[search->count++] != NULL;
}

/* The operator returns the columns that the rest of the SELECT and the row filter read. */
static bool plan_outputs(struct typed_query *q)
{
    struct output_search search = {q, 0};
    struct select rest = *q->core;
    size_t columns = 0;

    for (unsigned i = 0; i < q->from->count; i++) columns += q->from->sources[i]->column_count;
    q->outputs = sdb__plan_alloc(q->planner, columns, sizeof(struct node *));
    rest.before = NULL;
    rest.from = (struct sources){0};
    if (q->core->before) rest.order = (struct items){0};
    if (!q->outputs || !sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &rest},
                                            add_output, &search))
        return false;
    for (const struct term *t = q->from->terms; t < terms_end(q->from); t++)
        if (!t->done && !sdb__expr_walk_deep(t->expr, add_output, &search)) return false;
    if (!sdb__vector_give_columns(q->planner, q->op, search.count)) return false;
    for (unsigned i = 0; i < search.count; i++) {
        const struct slot *slot = q->outputs[i]->slot;

        q->op->bindings[i].source = q->from->sources[slot->relation]->number;
        q->op->bindings[i].column = slot->column;
    }
    return true;
}

static struct op *plan_row_filter(struct typed_query *q)
{
    const struct scope scope = {q->op->bindings, q->op->width, q->from->cells};
    struct code **filters = sdb__plan_alloc(q->planner, q->from->term_count, sizeof(struct code *));
    const double runs = q->planner->runs;
    unsigned count = 0;

    q->planner->runs = q->op->rows;
    for (unsigned t = 0; filters && t < q->from->term_count; t++)
        if (!q->from->terms[t].done &&
            sdb__compile(q->planner, q->from->terms[t].expr, &scope, &filters[count++]) != SDB_OK)
            return NULL;
    q->planner->runs = runs;
    return filters ? sdb__op_filter(q->planner, q->op, filters, count, NULL, 0) : NULL;
}

struct op *sdb__vector_from(struct typed_query *q)
{
    double rows = 1;

    for (unsigned i = 0; i < q->from->count; i++) {
        struct relation *r = &q->relations[i];

        if (!(r->vectors ? plan_vector_input(q, r) : plan_row_input(q, i))) return NULL;
        rows = fmax(rows,
                    r->vectors ? (double)sdb__estimate_rows(r->source->table) : r->rows->rows);
    }
    for (unsigned i = 0; i < q->from->count; i++)
        if (!plan_search(q, i)) return NULL;
    sdb__from_sort_lists(q->from);
    if (!plan_conditions(q)) return NULL;
    q->op = sdb__op_vector(q, q->from->count);
    if (!q->op || !plan_outputs(q)) return NULL;
    q->op->rows = rows;
    return plan_row_filter(q);
}

/* ---- columns that outlive their scan ------------------------------------------------------ */

static void store_columns(struct typed_query *q, const struct node *node)
{
    if (!node) return;
    if (node->slot && node->slot->stored < 0) {
        struct relation *r = &q->relations[node->slot->relation];

        node->slot->stored = (int)r->stored_count;
        r->stored[r->stored_count++] =
            sdb__vector_column(q, node->slot->relation, node->slot->column);
    }
    for (unsigned i = 0; i < node->arg_count; i++) store_columns(q, node->args[i]);
}

bool sdb__vector_plan_storage(struct typed_query *q)
{
    const struct aggregation *a = q->aggregation;

    assert(!q->op || q->relation_count == q->from->count);
    for (unsigned i = 0; i < q->from->count; i++)
        q->relations[i].stored = sdb__plan_alloc(q->planner, q->slot_count, sizeof(struct node *));
    if (q->planner->p->status != SDB_OK) return false;
    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++)
        if (c->local < 0 || c->node->is_deferrable) store_columns(q, c->node);
    for (unsigned i = 0; !a && i < q->op->width; i++) store_columns(q, q->outputs[i]);
    for (unsigned i = 0; a && i < a->plan.channels->width; i++) store_columns(q, a->values[i]);
    return q->planner->p->status == SDB_OK;
}
