/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_build.c: builds the relations, conditions, outputs and aggregates of a typed query.
 *
 * A relation without a vector source is planned by the row planner. Unless it is a typed subquery,
 * so are the conjuncts that concern it alone. A conjunct that needs ordinary code goes to a row
 * filter above the operator, unless that would come between it and another typed operator.
 */
#include <string.h>

#include "sql-lite-frontend/batch/typed_query.h"

/* The relation whose scan can check a term; -1: there is none. */
static int local_relation(const struct typed_query *q, const struct term *t)
{
    const int only = t->needs ? only_relation(t->needs) : t->only < 0 ? 0 : t->only;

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
    for (struct term *t = q->from.terms; t < q->from.terms + q->from.term_count; t++) {
        if (t->done || local_relation(q, t) != (int)i) continue;
        if (is_typed && sdb__vector_can_compile(q, t->expr)) continue;
        core->where =
            core->where ? sdb__parse_binary(planner->p, OP_AND, core->where, t->expr) : t->expr;
        t->done = true;
    }
    if (planner->p->status != SDB_OK) return false;
    r->rows = sdb__plan_from(planner, core, q->from.cells, &is_ordered);
    if (r->is_decorrelated) r->child = sdb__vector_query_of(planner, source->select);
    if (r->child && !r->child->aggregation) r->child = NULL;
    if (r->rows && r->role >= ROLE_SEMI) sdb__vector_ignore_order(r->rows);
    return r->rows != NULL;
}

static bool plan_vector_input(struct typed_query *q, struct relation *r)
{
    struct planner *planner = q->planner;
    const struct scope scope = {NULL, 0, q->from.cells};

    r->ref.table = r->source->table;
    r->needed = sdb__plan_alloc(planner, r->source->table->column_count, sizeof *r->needed);
    r->args = sdb__plan_alloc(planner, r->arg_count, sizeof(struct code *));
    for (unsigned i = 0; r->args && i < r->arg_count; i++)
        if (sdb__compile(planner, r->arg_exprs[i], &scope, &r->args[i]) != SDB_OK) return false;
    r->line = sdb__op_vector_line(planner, r);
    return planner->p->status == SDB_OK;
}

/* ---- conditions --------------------------------------------------------------------------- */

static bool is_join_equality(const struct term *t)
{
    return is_op(t->expr, OP_EQ) && t->sides[0] && t->sides[1] && !(t->sides[0] & t->sides[1]);
}

static bool add_condition(struct typed_query *q, const struct term *t)
{
    struct condition c = {sdb__vector_compile(q, t->expr), t->needs, t->only, local_relation(q, t),
                          {{0}, {0}}};

    if (!c.node) return false;
    if (is_join_equality(t)) {
        const struct key_rule rule = {c.node->tagged.affinity, c.node->tagged.collation};

        c.sides[0] = (struct join_key){c.node->args[0], rule};
        c.sides[1] = (struct join_key){c.node->args[1], rule};
    }
    for (unsigned i = 0; c.local >= 0 && i < q->condition_count; i++)
        if (q->conditions[i].local == c.local &&
            sdb__vector_merge_ranges(q, q->conditions[i].node, c.node))
            return true;
    q->conditions[q->condition_count++] = c;
    return true;
}

/* Ordinary code is costly, so it sees only the rows that all joins have left. */
static bool add_row_condition(struct typed_query *q, const struct term *t)
{
    const bool is_join = q->from.named > 1;
    const struct condition c = {.node = sdb__vector_compile(q, t->expr),
                                .needs = is_join ? relation_bit(q->from.named) - 1 : t->needs,
                                .owner = -1, .local = is_join ? -1 : 0};

    assert(t->only < 0);
    q->conditions[q->condition_count++] = c;
    return c.node != NULL;
}

static bool plan_conditions(struct typed_query *q)
{
    const bool feeds_operator = sdb__vector_feeds_operator(q->core);

    q->conditions = sdb__plan_alloc(q->planner, q->from.term_count, sizeof *q->conditions);
    if (!q->conditions) return false;
    for (struct term *t = q->from.terms; t < q->from.terms + q->from.term_count; t++) {
        if (t->done) continue;
        if (sdb__vector_can_compile(q, t->expr)) {
            if (!add_condition(q, t)) return false;
        } else if (!feeds_operator) {
            q->has_row_filter = true;
            continue;
        } else if (!add_row_condition(q, t)) {
            return false;
        }
        t->done = true;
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
    const int relation = x->kind == EXPR_COLUMN ? only_relation(sdb__from_needs(&q->from, x)) : -1;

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

    for (unsigned i = 0; i < q->from.count; i++) columns += q->from.sources[i]->column_count;
    q->outputs = sdb__plan_alloc(q->planner, columns, sizeof(struct node *));
    rest.before = NULL;
    rest.from = (struct sources){0};
    if (q->core->before) rest.order = (struct items){0};
    if (!q->outputs || !sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &rest},
                                            add_output, &search))
        return false;
    for (const struct term *t = q->from.terms; t < q->from.terms + q->from.term_count; t++)
        if (!t->done && !sdb__expr_walk_deep(t->expr, add_output, &search)) return false;
    if (!sdb__vector_give_columns(q->planner, q->op, search.count)) return false;
    for (unsigned i = 0; i < search.count; i++) {
        const struct slot *slot = q->outputs[i]->slot;

        q->op->bindings[i].source = q->from.sources[slot->relation]->number;
        q->op->bindings[i].column = slot->column;
    }
    return true;
}

static struct op *plan_row_filter(struct typed_query *q)
{
    const struct scope scope = {q->op->bindings, q->op->width, q->from.cells};
    struct code **filters = sdb__plan_alloc(q->planner, q->from.term_count, sizeof(struct code *));
    const double runs = q->planner->runs;
    unsigned count = 0;

    q->planner->runs = q->op->rows;
    for (unsigned t = 0; filters && t < q->from.term_count; t++)
        if (!q->from.terms[t].done &&
            sdb__compile(q->planner, q->from.terms[t].expr, &scope, &filters[count++]) != SDB_OK)
            return NULL;
    q->planner->runs = runs;
    return filters ? sdb__op_filter(q->planner, q->op, filters, count, NULL, 0) : NULL;
}

struct op *sdb__vector_from(struct typed_query *q)
{
    double rows = 1;

    for (unsigned i = 0; i < q->from.count; i++) {
        struct relation *r = &q->relations[i];

        if (!(r->vectors ? plan_vector_input(q, r) : plan_row_input(q, i))) return NULL;
        rows = fmax(rows,
                    r->vectors ? (double)sdb__estimate_rows(r->source->table) : r->rows->rows);
    }
    if (!plan_conditions(q)) return NULL;
    q->op = sdb__op_vector(q);
    if (!q->op || !plan_outputs(q)) return NULL;
    q->op->rows = rows;
    return plan_row_filter(q);
}

/* ---- aggregation -------------------------------------------------------------------------- */

/* The enum aggregate_kind of a built-in function; -1: it has none. */
static int kind_of(const struct function *function)
{
    static const char *const names[] = {
        [AGGREGATE_COUNT] = "count", [AGGREGATE_SUM] = "sum", [AGGREGATE_TOTAL] = "total",
        [AGGREGATE_AVG] = "avg",     [AGGREGATE_MIN] = "min", [AGGREGATE_MAX] = "max"};
    bool exists;

    for (int kind = 0; kind <= AGGREGATE_MAX; kind++)
        if (function == sdb__function_find(NULL, names[kind], 1, &exists)) return kind;
    return -1;
}

static const struct expr *argument_of(const struct expr *call)
{
    return call->list.first ? call->list.first->expr : NULL;
}

static bool can_aggregate(const struct typed_query *q, const struct group_exprs *e)
{
    const struct grouping *by = e->by;

    if (q->has_row_filter || q->core->rolled) return false;
    for (unsigned i = 0; i < by->key_count; i++)
        if (!sdb__vector_can_evaluate(e->keys[i])) return false;
    for (unsigned i = 0; i < by->bare_count; i++)
        if (!sdb__vector_can_evaluate(e->bare[i])) return false;
    for (unsigned i = 0; i < by->count; i++) {
        const struct expr *call = e->calls[i];
        const int kind = kind_of(call->function);

        /* With min or max, bare columns come from the row that has that value. */
        if (kind < 0 || call->sorted || (kind >= AGGREGATE_MIN && by->bare_count)) return false;
        if (!sdb__vector_can_evaluate(argument_of(call)) ||
            !sdb__vector_can_evaluate(call->filter))
            return false;
    }
    return true;
}

static bool plan_distinct(struct typed_query *q, const struct group_layout *groups,
                          struct aggregation_input *input)
{
    const unsigned count = groups->key_count + 1;
    uint8_t *collations = sdb__plan_alloc(q->planner, count, 1);

    if (!collations) return false;
    memcpy(collations, groups->collations, groups->key_count);
    collations[groups->key_count] = input->accumulator.collation;
    input->is_distinct = true;
    input->distinct = (struct group_layout){count, count, collations, sizeof(uint8_t *)};
    return true;
}

/* Finds or adds the state of a call. sum, total and avg of one argument share theirs. */
static const struct aggregation_input *plan_input(struct typed_query *q, struct aggregation *a,
                                                  const struct expr *call, struct accumulator like)
{
    const struct expr *arg = argument_of(call);
    struct aggregation_input *input = a->inputs;

    if (like.kind == AGGREGATE_TOTAL || like.kind == AGGREGATE_AVG) like.kind = AGGREGATE_SUM;
    for (; input < a->inputs + a->input_count; input++)
        if (input->accumulator.kind == like.kind && input->call->distinct == call->distinct &&
            sdb__expr_same(argument_of(input->call), arg) &&
            sdb__expr_same(input->call->filter, call->filter))
            return input;
    like.offset = a->layout.state_size;
    a->layout.state_size += sdb__accumulator_size((enum aggregate_kind)like.kind);
    a->input_count++;
    *input = (struct aggregation_input){.accumulator = like, .call = call};
    if (arg) input->arg = sdb__vector_compile(q, arg);
    if (call->filter) input->filter = sdb__vector_compile(q, call->filter);
    if (call->distinct && like.kind < AGGREGATE_MIN && !plan_distinct(q, &a->layout, input))
        return NULL;
    return input;
}

static bool depends_on_order(const struct group_exprs *e)
{
    for (unsigned i = 0; i < e->by->count; i++)
        if ((unsigned)kind_of(e->calls[i]->function) > AGGREGATE_MAX) return true;
    return e->by->bare_count > 0;
}

struct op *sdb__vector_group(struct typed_query *q, const struct group_exprs *e)
{
    const struct grouping *by = e->by;
    const unsigned value_count = by->key_count + by->bare_count;
    struct planner *planner = q->planner;
    struct aggregation *a = can_aggregate(q, e) ? sdb__plan_alloc(planner, 1, sizeof *a) : NULL;

    if (!a) return NULL;
    a->layout = (struct group_layout){by->key_count, value_count, by->collations, 0};
    a->values = sdb__plan_alloc(planner, value_count, sizeof(struct node *));
    a->inputs = sdb__plan_alloc(planner, by->count, sizeof *a->inputs);
    a->results = sdb__plan_alloc(planner, by->count, sizeof *a->results);
    if (!a->values || !a->inputs || !a->results) return NULL;
    for (unsigned i = 0; i < value_count; i++)
        a->values[i] =
            sdb__vector_compile(q, i < by->key_count ? e->keys[i] : e->bare[i - by->key_count]);
    for (; a->result_count < by->count; a->result_count++) {
        const struct expr *call = e->calls[a->result_count];
        struct accumulator *result = &a->results[a->result_count];
        const struct aggregation_input *input;

        result->kind = (uint8_t)kind_of(call->function);
        result->collation = by->aggregates[a->result_count].collation;
        input = plan_input(q, a, call, *result);
        if (!input) return NULL;
        result->offset = input->accumulator.offset;
    }
    if (!sdb__vector_give_columns(planner, q->op, value_count + by->count)) return NULL;
    for (unsigned i = 0; i < q->op->width; i++) {
        q->op->bindings[i].source = e->number;
        q->op->bindings[i].column = (int)i;
    }
    q->op->rows = by->key_count ? q->op->rows / 10 + 1 : 1;
    q->aggregation = a;
    if (!depends_on_order(e))
        for (unsigned i = 0; i < q->from.count; i++)
            if (q->relations[i].rows) sdb__vector_ignore_order(q->relations[i].rows);
    return q->op;
}

bool sdb__vector_having(struct typed_query *q, struct code *having)
{
    if (q->aggregation) q->aggregation->having = having;
    return q->aggregation != NULL;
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

    for (unsigned i = 0; i < q->from.count; i++)
        q->relations[i].stored = sdb__plan_alloc(q->planner, q->slot_count, sizeof(struct node *));
    if (q->planner->p->status != SDB_OK) return false;
    for (unsigned i = 0; i < q->condition_count; i++)
        if (q->conditions[i].local < 0) store_columns(q, q->conditions[i].node);
    for (unsigned i = 0; !a && i < q->op->width; i++) store_columns(q, q->outputs[i]);
    for (unsigned i = 0; a && i < a->layout.value_count; i++) store_columns(q, a->values[i]);
    for (unsigned i = 0; a && i < a->input_count; i++) {
        store_columns(q, a->inputs[i].arg);
        store_columns(q, a->inputs[i].filter);
    }
    return q->planner->p->status == SDB_OK;
}
