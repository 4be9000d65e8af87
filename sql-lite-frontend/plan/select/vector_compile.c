/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_compile.c: compiles expressions into nodes.
 *
 * Every node that computes a value also has the loop that the row executor would use. That loop
 * runs whenever the types of a batch have no kernel, so both executors give the same results.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/filtered_args.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"

static bool is_constant(const struct typed_query *q, const struct expr *x)
{
    return sdb__from_needs(q->from, x) == 0 && (!q->is_volatile || sdb__expr_is_steady(x, true));
}

static bool is_time_function(const struct function *function)
{
    for (const struct function *f = sdb__functions_time; f->name; f++)
        if (f == function) return true;
    return false;
}

/* Whether any thread may call it, with only its arguments and a copy of the run. */
static bool can_call(const struct function *f)
{
    if (!f || !f->scalar) return false;
    if (f->loop) return f->loop == sdb__eval_case || f->loop == sdb__eval_coalesce;
    return f->purity == PURE || is_time_function(f);
}

static bool has_no_case_operand(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CASE || !x->left;
}

bool sdb__vector_can_compile(const struct typed_query *q, const struct expr *x)
{
    if (!x) return true;
    if (collation_is_own(x->collation)) return false;
    if (x->kind != EXPR_COLLATE && is_constant(q, x)) {
        bool is_written;

        return x->kind != EXPR_ROW && !collation_is_own(sdb__expr_collation(x, &is_written));
    }
    if (x->select || x->kind == EXPR_ROW || (x->kind == EXPR_CALL && !can_call(x->function)))
        return false;
    /* The operand of a CASE is compiled once for each WHEN, which must not multiply. */
    if (x->kind == EXPR_CASE && !sdb__expr_walk(x->left, has_no_case_operand, NULL)) return false;
    for (const struct item *i = x->list.first; i; i = i->next) {
        if (!sdb__vector_can_compile(q, i->expr)) return false;
        /* Ordinary code stops at the first item that matches, and a node would compute them all. */
        if (x->kind == EXPR_IN && !is_constant(q, i->expr) && sdb__expr_may_reject(i->expr))
            return false;
    }
    return sdb__vector_can_compile(q, x->left) && sdb__vector_can_compile(q, x->right);
}

/* ---- nodes -------------------------------------------------------------------------------- */

/* A node whose arguments are complete. NULL if the plan has failed, so they need no check. */
static struct node *new_node(struct typed_query *q, enum node_kind kind, struct node *const *args,
                             unsigned count)
{
    struct node *node = sdb__plan_alloc(q->planner, 1, sizeof *node);
    struct node **own = sdb__plan_alloc(q->planner, count, sizeof(struct node *));

    if (!node || !own) return NULL;
    *node = (struct node){.next = q->nodes, .id = q->node_count++, .kind = (uint8_t)kind,
                          .varying = -1, .args = own, .arg_count = count};
    q->nodes = node;
    for (unsigned i = 0, varying_count = 0; i < count; i++) {
        if (!args[i]) return NULL;
        if (args[i]->kind != NODE_CONSTANT) node->varying = varying_count++ ? -1 : (int)i;
        own[i] = args[i];
        node->relations |= args[i]->relations;
        node->may_fail |= args[i]->may_fail;
    }
    return node;
}

/* A row plan also returns the columns of sources that it has added, such as the values of IN. */
static int place_in_rows(const struct relation *r, int column)
{
    const struct binding *bindings = r->rows->bindings;
    unsigned i = 0;

    while (i < r->rows->width &&
           ((bindings[i].source != r->source->number && !MUTANT(column_of_other_source_read)) ||
            bindings[i].column != column))
        i++;
    assert(i < r->rows->width);
    return (int)i;
}

static int source_column(struct relation *r, int column)
{
    const struct table *table = r->source->table;

    if (!r->vectors) return place_in_rows(r, column);
    if (column == (int)table->column_count || column == table->rowid) {
        r->needs_rowids = true;
        return ROWID;
    }
    r->needed[column] = true;
    return column;
}

struct node *sdb__vector_column(struct typed_query *q, unsigned relation, int column)
{
    struct node *node = new_node(q, NODE_COLUMN, NULL, 0);
    struct slot *slot = q->slots;

    while (slot && (slot->relation != relation || slot->column != column)) slot = slot->next;
    if (node && !slot && (slot = sdb__plan_alloc(q->planner, 1, sizeof *slot)) != NULL) {
        *slot = (struct slot){q->slots, q->slot_count++, relation, column,
                              source_column(&q->relations[relation], column), -1};
        q->slots = slot;
    }
    if (!node || !slot) return NULL;
    node->slot = slot;
    node->relations = relation_bit(relation);
    return node;
}

static struct node *compile_column(struct typed_query *q, const struct expr *x)
{
    unsigned i = 0;

    while (i + 1 < q->from->count && q->from->sources[i]->number != x->source) i++;
    assert(q->from->sources[i]->number == x->source);
    return sdb__vector_column(q, i, x->column);
}

/* Gives a node ordinary code for each expression of a list. */
static struct node *with_codes(struct typed_query *q, struct node *node, const struct items *list)
{
    const struct scope scope = {NULL, 0, q->from->cells};

    if (!node) return NULL;
    node->codes = sdb__plan_codes(q->planner, list, 0, &scope);
    node->code_count = list->count;
    return node->codes ? node : NULL;
}

static struct node *compile_constant(struct typed_query *q, const struct expr *x)
{
    const struct scope scope = {NULL, 0, q->from->cells};
    struct node *node = new_node(q, NODE_CONSTANT, NULL, 0);

    return node && sdb__compile(q->planner, x, &scope, &node->code) == SDB_OK ? node : NULL;
}

/* ---- operators ---------------------------------------------------------------------------- */

static struct node *compile(struct typed_query *q, const struct expr *x, bool may_memoize);

/* Whether `x` is a column whose values a comparison leaves unconverted, as zone maps need. */
static bool compares_as_stored(const struct expr *x, const struct code *how)
{
    const enum affinity own = sdb__expr_affinity(x);

    if (without_collate(x)->kind != EXPR_COLUMN) return false;
    if (how->collation != ORDERED_BYTES && how->collation != ORDERED_DECIMAL &&
        (how->collation != ORDERED_TIMESTAMP || without_collate(x)->collation != how->collation))
        return false;
    return how->affinity <= AFFINITY_BLOB || how->affinity == own ||
           (how->affinity >= AFFINITY_NUMERIC && own >= AFFINITY_NUMERIC);
}

static struct node *compile_comparison(struct typed_query *q, enum expr_op op,
                                       const struct expr *left, const struct expr *right,
                                       bool may_memoize)
{
    struct code how = {.affinity = (uint8_t)sdb__compare_affinity(left, right),
                       .collation = (uint8_t)sdb__compare_collation(left, right)};
    const bool is_turned = is_constant(q, left);
    struct node *args[2], *node;

    how.op = (uint8_t)(is_turned ? turned(op) : op);
    how.loop = sdb__eval_binary((enum expr_op)how.op);
    args[is_turned] = compile(q, left, may_memoize);
    args[!is_turned] = compile(q, right, may_memoize);
    node = new_node(q, op >= OP_IS ? NODE_TAGGED : NODE_COMPARE, args, 2);
    if (!node) return NULL;
    node->tagged = how;
    if (op >= OP_IS || op == OP_NE || args[1]->kind != NODE_CONSTANT ||
        !compares_as_stored(is_turned ? right : left, &how))
        return node;
    node->has_bounds = true;
    args[0] = compile(q, is_turned ? right : left, false);
    args[1] = node;
    node = new_node(q, NODE_RANGE, args, 2);
    if (node) node->tagged = how;
    return node;
}

static struct node *new_junction(struct typed_query *q, enum expr_op op, struct node *left,
                                 struct node *right)
{
    return new_node(q, op == OP_AND ? NODE_AND : NODE_OR, (struct node *[]){left, right}, 2);
}

bool sdb__vector_merge_ranges(struct typed_query *q, struct node *into, struct node *other)
{
    struct node *both;

    if (into->kind == NODE_MEMO) into = into->args[0];
    if (other->kind == NODE_MEMO) other = other->args[0];
    if (into->kind != NODE_RANGE || other->kind != NODE_RANGE ||
        into->args[0]->slot != other->args[0]->slot ||
        into->tagged.collation != other->tagged.collation ||
        (into->tagged.affinity == AFFINITY_TEXT) != (other->tagged.affinity == AFFINITY_TEXT))
        return false;
    both = new_junction(q, OP_AND, into->args[1], other->args[1]);
    if (both) into->args[1] = both;
    return true;
}

static struct node *compile_binary(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    const enum expr_op op = (enum expr_op)x->op;
    struct node *args[2], *node;

    if (op >= OP_EQ && op <= OP_IS_NOT)
        return compile_comparison(q, op, x->left, x->right, may_memoize);
    args[0] = compile(q, x->left, may_memoize);
    args[1] = compile(q, x->right, may_memoize);
    if (!args[0] || !args[1]) return NULL;
    if (op == OP_AND && sdb__vector_merge_ranges(q, args[0], args[1])) return args[0];
    if (op == OP_AND || op == OP_OR) return new_junction(q, op, args[0], args[1]);
    node = new_node(q, op >= OP_ADD && op <= OP_REM ? NODE_ARITHMETIC : NODE_TAGGED, args, 2);
    if (!node) return NULL;
    node->tagged = (struct code){.op = x->op, .loop = sdb__eval_operator(x)};
    node->divides_reals = x->is_standard && op == OP_DIV;
    node->may_fail |= node->divides_reals;
    return node;
}

/* A node whose arguments are x->left, x->list and x->right, as far as there are any. */
static struct node *compile_operands(struct typed_query *q, enum node_kind kind,
                                     const struct expr *x, bool may_memoize)
{
    struct node **args = sdb__plan_alloc(q->planner, x->list.count + 2, sizeof(struct node *));
    unsigned count = 0;

    if (!args) return NULL;
    if (x->left) args[count++] = compile(q, x->left, may_memoize);
    for (const struct item *i = x->list.first; i; i = i->next)
        args[count++] = compile(q, i->expr, may_memoize);
    if (x->right) args[count++] = compile(q, x->right, may_memoize);
    return new_node(q, kind, args, count);
}

static struct node *compile_case(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    struct node **args = sdb__plan_alloc(q->planner, x->list.count + 1, sizeof(struct node *));
    const bool is_between = x->op == OP_AND;
    unsigned count = 0;

    if (!x->left) {
        struct node *node = compile_operands(q, NODE_CASE, x, may_memoize);

        if (node) node->may_skip_guard = x->op == OP_GUARD && sdb__guard_may_be_skipped(x);
        return node;
    }
    if (!args) return NULL;
    for (const struct item *i = x->list.first; i; i = i->next, count++) {
        const enum expr_op op = !is_between ? OP_EQ : count ? OP_LE : OP_GE;

        args[count] = count % 2 && !is_between
                          ? compile(q, i->expr, may_memoize)
                          : compile_comparison(q, op, x->left, i->expr, may_memoize);
    }
    if (x->right) args[count++] = compile(q, x->right, may_memoize);
    if (is_between && args[0] && args[1] && sdb__vector_merge_ranges(q, args[0], args[1]))
        return args[0];
    return new_node(q, is_between ? NODE_AND : NODE_CASE, args, count);
}

static struct node *compile_in(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    bool is_constant_list = true;
    struct node *node;

    for (const struct item *i = x->list.first; i; i = i->next)
        is_constant_list = is_constant_list && is_constant(q, i->expr);
    node = is_constant_list ? compile(q, x->left, may_memoize) : NULL;
    node = is_constant_list ? with_codes(q, new_node(q, NODE_IN, &node, 1), &x->list)
                            : compile_operands(q, NODE_TAGGED, x, may_memoize);
    if (!node) return NULL;
    node->tagged = (struct code){.affinity = (uint8_t)sdb__expr_affinity(x->left),
                                 .collation = (uint8_t)sdb__compare_collation(x->left, x->left),
                                 .loop = sdb__eval_in};
    node->has_bounds = is_constant_list && compares_as_stored(x->left, &node->tagged);
    return node;
}

static struct node *compile_call(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    const struct function *f = x->function;
    const struct item *first = x->list.first;
    const bool is_pattern = sdb__function_is_pattern(f) && is_constant(q, first->expr);
    const bool is_like = is_pattern && x->list.count == 2 && strcmp(f->name, "like") == 0;
    struct node *node;
    bool is_written;

    if (f->loop)
        return compile_operands(q, f->loop == sdb__eval_case ? NODE_CASE : NODE_COALESCE, x,
                                may_memoize);
    node = compile_operands(q, is_like ? NODE_LIKE : NODE_TAGGED, x, may_memoize);
    if (!node) return NULL;
    node->tagged = (struct code){.loop = sdb__eval_call, .data = f};
    while (first && !sdb__expr_has_collation(first->expr)) first = first->next;
    if (first) node->tagged.collation = (uint8_t)sdb__expr_collation(first->expr, &is_written);
    node->may_fail |= !is_pattern;
    q->reads_clock |= f->purity != PURE;
    return node;
}

static struct node *compile_operation(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    const bool is_not = x->kind == EXPR_UNARY && x->op == OP_NOT;
    struct node *node;

    switch (x->kind) {
    case EXPR_BINARY: return compile_binary(q, x, may_memoize);
    case EXPR_CASE: return compile_case(q, x, may_memoize);
    case EXPR_IN: return compile_in(q, x, may_memoize);
    case EXPR_CALL: return compile_call(q, x, may_memoize);
    default: break;
    }
    node = compile_operands(q, is_not ? NODE_NOT : NODE_TAGGED, x, may_memoize);
    if (!node) return NULL;
    node->tagged = x->kind == EXPR_CAST
                       ? (struct code){.affinity = x->affinity, .loop = sdb__eval_cast}
                       : (struct code){.op = x->op, .loop = sdb__eval_unary((enum expr_op)x->op)};
    return node;
}

/* ---- caching by dictionary code ----------------------------------------------------------- */

static bool is_only_column(void *context, struct expr *x)
{
    const struct expr **column = (const struct expr **)context;

    if (x->kind != EXPR_COLUMN) return true;
    if (!*column) *column = x;
    return sdb__expr_same(*column, x);
}

/* The only column of an expression, if it may come as dictionary codes or dates; otherwise NULL. */
static const struct expr *memoizable_column(const struct expr *x)
{
    const struct expr *column = NULL;
    struct expr root = *x; /* not a column, so nothing will point to this copy */

    if (x->kind == EXPR_BINARY && x->op >= OP_ADD && x->op <= OP_REM) return NULL;
    if (!sdb__expr_walk(&root, is_only_column, (void *)&column)) return NULL;
    return column && column->affinity <= AFFINITY_NUMERIC ? column : NULL;
}

static struct node *compile(struct typed_query *q, const struct expr *x, bool may_memoize)
{
    const struct expr *column;
    struct node *args[2];

    x = without_collate(x);
    if (q->planner->p->status != SDB_OK) return NULL;
    if (is_constant(q, x)) return compile_constant(q, x);
    if (x->kind == EXPR_COLUMN) return compile_column(q, x);
    column = may_memoize ? memoizable_column(x) : NULL;
    args[0] = compile_operation(q, x, may_memoize && !column);
    if (!args[0]) return NULL;
    args[0]->is_decimal = x->strict.type == STRICT_DECIMAL;
    if (args[0]->kind == NODE_TAGGED) args[0]->kernel = sdb__vector_kernel_of(args[0]);
    if (!column) return args[0];
    args[1] = compile_column(q, column);
    return new_node(q, NODE_MEMO, args, 2);
}

/* ---- ordinary code ------------------------------------------------------------------------ */

struct row_columns {
    struct typed_query *query;
    struct node **nodes;
    struct binding *bindings;
    unsigned count;
};

static bool add_row_column(void *context, struct expr *x)
{
    struct row_columns *c = context;

    if (x->kind != EXPR_COLUMN || is_constant(c->query, x)) return true;
    for (unsigned i = 0; i < c->count; i++)
        if (c->bindings[i].source == x->source && c->bindings[i].column == x->column) return true;
    c->nodes[c->count] = compile_column(c->query, x);
    c->bindings[c->count] = (struct binding){
        .source = x->source, .column = x->column, .mask = UINT32_MAX,
        .values = sdb__plan_alloc(c->query->planner, ROWS, sizeof(struct value))};
    return c->bindings[c->count++].values != NULL;
}

static struct node *compile_row(struct typed_query *q, const struct expr *x)
{
    struct planner *planner = q->planner;
    struct row_columns c = {.query = q};
    const double runs = planner->runs;
    struct expr root = *x; /* which is only read */
    size_t most = 0;
    struct node *node;

    for (unsigned i = 0; i < q->from->count; i++) {
        most += q->from->sources[i]->column_count + 1;
        if (q->relations[i].vectors)
            planner->runs = fmax(planner->runs,
                                 (double)sdb__estimate_rows(q->from->sources[i]->table));
    }
    c.nodes = sdb__plan_alloc(planner, most, sizeof(struct node *));
    c.bindings = sdb__plan_alloc(planner, most, sizeof *c.bindings);
    node = c.nodes && c.bindings && sdb__expr_walk_deep(&root, add_row_column, &c)
               ? new_node(q, NODE_ROW, c.nodes, c.count) : NULL;
    if (node && sdb__compile(planner, x, &(struct scope){c.bindings, c.count, q->from->cells},
                             &node->code) != SDB_OK)
        node = NULL;
    planner->runs = runs;
    if (!node) return NULL;
    node->bindings = c.bindings;
    if (!q->has_row_code) sdb__vector_explain_expression(planner, "EXPRESSION, ON ONE THREAD", x);
    node->may_fail = q->has_row_code = true;
    return node;
}

bool sdb__vector_can_evaluate(const struct expr *x)
{
    bool is_written;

    return !x || (x->kind != EXPR_ROW && !collation_is_own(sdb__expr_collation(x, &is_written)));
}

struct node *sdb__vector_compile(struct typed_query *q, const struct expr *x)
{
    return sdb__vector_can_compile(q, x) ? compile(q, x, true) : compile_row(q, x);
}
