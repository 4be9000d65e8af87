/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_op_expand.c: follows relationships from a node: one hop, or all paths of variable length.
 *
 * Within one MATCH no relationship is used twice; nodes may repeat. Variable-length paths come from
 * a depth-first search with an explicit stack, which counts towards the memory budget.
 */
#include "engine/base/mutant.h"
#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"

sdb_status sdb__cy_node_of(struct cy_eval *e, const struct cy_expr *x, uint64_t *out_id)
{
    const struct value *v = &x->values[e->row & x->mask];

    if (cy_is(v, T_NODE)) {
        *out_id = (uint64_t)v->i;
        return SDB_OK;
    }
    e->at = x->at;
    TRY(sdb__cy_require(e, v, T_NODE, "the variable of a node pattern"));
    return SDB_END;
}

/* ---- neighbours --------------------------------------------------------------------------- */

static bool is_used(const struct cy_step *step, unsigned row, uint64_t id)
{
    for (unsigned i = 0; i < step->used.count && !MUTANT(cypher_edge_repeated); i++) {
        const struct value *v = &step->used.at[i]->values[row & step->used.at[i]->mask];

        if (cy_is(v, T_EDGE) && cy_id_of(v) == id) return true;
        for (size_t j = 0; cy_is(v, T_LIST) && j < cy_count(v); j++) {
            const struct value item = cy_item(v, j);

            if (cy_id_of(&item) == id) return true;
        }
    }
    return false;
}

/* Clears *passes unless `item` satisfies each all() or none() condition. */
static sdb_status test_filters(struct cy_expr *const *filters, unsigned count, struct value item,
                               const struct cy_eval *e, bool *passes)
{
    struct arena scratch = {.allocator = e->arena->allocator};
    struct cy_eval inner = {e->context, &scratch, e->row, e->at};
    sdb_status status = SDB_OK;
    int truth = 0;

    for (unsigned i = 0; i < count && *passes; i++) {
        filters[i]->values[0] = item;
        status = sdb__cy_test(&inner, filters[i]->args.at[1], &truth);
        *passes = status == SDB_OK && truth == (filters[i]->kind == X_ALL);
    }
    if (scratch.head) sdb__arena_done(&scratch);
    return status;
}

/* Starts the scan of the next type that exists and did not occur before. */
static sdb_status open_next_type(struct cy_neighbors *n, const struct cy_element *pattern,
                                 const struct cy_context *context)
{
    uint32_t type = 0;

    if (!pattern->labels.count && n->next_type++) return SDB_END;
    while (pattern->labels.count && !type) {
        if (n->next_type == pattern->labels.count) return SDB_END;
        type = cy_find_name(context, pattern->labels.at[n->next_type]);
        for (unsigned i = 0; i < n->next_type; i++)
            if (pattern->labels.at[i]->number == type) type = 0;
        n->next_type++;
    }
    return n->has_other ? sdb__graph_scan_between(context->graph, n->node, n->other, n->direction,
                                                  type, &n->cursor)
                        : sdb__graph_scan_neighbors(context->graph, n->node, n->direction, type,
                                                    &n->cursor);
}

void sdb__cy_neighbors_start(struct cy_neighbors *n, uint64_t node, sdb_graph_direction direction)
{
    *n = (struct cy_neighbors){.cursor = n->cursor, .node = node, .direction = direction};
}

sdb_status sdb__cy_neighbors_next(struct cy_neighbors *n, const struct cy_step *step,
                                  struct cy_eval *e, struct graph_edge *out)
{
    for (;;) {
        const sdb_status status = n->is_open ? sdb__graph_next_edge(n->cursor, out) : SDB_END;
        bool passes;

        TRY(cy_tick(e->context));
        if (status == SDB_END) {
            n->is_open = false;
            TRY(open_next_type(n, step->edge, e->context));
            n->is_open = true;
            continue;
        }
        TRY(status);
        passes = !is_used(step, e->row, out->id);
        if (step->edge_filters.count)
            TRY(test_filters(step->edge_filters.at, step->edge_filters.count, cy_edge(out), e,
                             &passes));
        if (step->node_filters.count)
            TRY(test_filters(step->node_filters.at, step->node_filters.count,
                             cy_node(graph_other_end(out, n->node)), e, &passes));
        if (passes) return SDB_OK;
    }
}

void sdb__cy_neighbors_close(struct cy_neighbors *n)
{
    if (n->cursor) sdb__graph_close_edges(n->cursor);
    n->cursor = NULL;
}

sdb_status sdb__cy_step_value(const struct cy_step *step, struct cy_eval *e,
                              const struct graph_edge *edges, size_t count, struct value *out)
{
    struct value *items;

    *out = value_null();
    if (!step->needs_edges) return SDB_OK;
    if (!step->edge->is_variable_length) {
        *out = cy_edge(edges);
        return sdb__cy_keep(e, out);
    }
    TRY(sdb__cy_alloc(e, count, sizeof *items, &items));
    for (size_t i = 0; i < count; i++)
        items[i] = cy_edge(&edges[step->is_reversed ? count - 1 - i : i]);
    return sdb__cy_pack(e, CY_LIST, items, count, out);
}

/* ---- one hop ------------------------------------------------------------------------------ */

struct expand {
    struct cy_step_generator base;
    struct cy_neighbors neighbors;
    struct graph_edge found[ROWS];
};

static sdb_status expand_start(struct cy_generator *g, struct cy_eval *e)
{
    struct expand *x = (struct expand *)g;
    const struct cy_step *step = &x->base.step;
    uint64_t node = 0;

    TRY(sdb__cy_node_of(e, step->from, &node));
    sdb__cy_neighbors_start(&x->neighbors, node, step->direction);
    x->neighbors.has_other = step->to != NULL;
    return step->to ? sdb__cy_node_of(e, step->to, &x->neighbors.other) : SDB_OK;
}

static sdb_status expand_next(struct cy_generator *g, struct cy_eval *e,
                              struct value out[CY_OUTPUTS])
{
    struct expand *x = (struct expand *)g;
    struct graph_edge *edge = &x->found[g->op.count];

    TRY(sdb__cy_neighbors_next(&x->neighbors, &x->base.step, e, edge));
    out[0] = cy_edge(edge);
    out[1] = cy_node(graph_other_end(edge, x->neighbors.node));
    return SDB_OK;
}

static void expand_close(struct cy_generator *g)
{
    sdb__cy_neighbors_close(&((struct expand *)g)->neighbors);
}

const struct cy_generator_kind sdb__cy_expand = {sizeof(struct expand), expand_start, expand_next,
                                                 expand_close};

/* ---- variable length ---------------------------------------------------------------------- */

/* An edge that waits to become number `depth` of the path, from 0. It leads to `node`. */
struct branch {
    struct graph_edge edge;
    uint64_t node;
    size_t depth;
};

struct walk {
    struct cy_step_generator base;
    struct cy_neighbors neighbors;
    struct branch *stack;
    struct graph_edge *path;
    size_t stack_count, stack_capacity, length, path_capacity;
    uint64_t node, target; /* the end of the path, and where it must end */
    bool is_visited;       /* the path has been returned or rejected */
    uint64_t counted;
};

static sdb_status walk_start(struct cy_generator *g, struct cy_eval *e)
{
    struct walk *w = (struct walk *)g;

    w->stack_count = w->length = 0;
    w->is_visited = false;
    TRY(sdb__cy_node_of(e, w->base.step.from, &w->node));
    return w->base.step.to ? sdb__cy_node_of(e, w->base.step.to, &w->target) : SDB_OK;
}

static bool is_on_path(const struct walk *w, uint64_t id)
{
    for (size_t i = w->length; i; i--)
        if (w->path[i - 1].id == id) return true;
    return false;
}

/* Pushes the edges that can extend the path, so that they are popped in the order of the scan. */
static sdb_status push_branches(struct walk *w, struct cy_eval *e)
{
    const struct cy_step *step = &w->base.step;
    struct run *run = e->context->run;
    size_t first = w->stack_count;
    struct graph_edge edge;
    sdb_status status;

    if (w->length >= step->edge->max) return SDB_OK;
    sdb__cy_neighbors_start(&w->neighbors, w->node, step->direction);
    w->neighbors.has_other = step->to && w->length + 1 == step->edge->max;
    w->neighbors.other = w->target;
    TRY(sdb__mem_reserve(run->allocator, &w->path, &w->path_capacity, w->length + 1, sizeof edge));
    while ((status = sdb__cy_neighbors_next(&w->neighbors, step, e, &edge)) == SDB_OK) {
        if (is_on_path(w, edge.id)) continue;
        TRY(sdb__mem_reserve(run->allocator, &w->stack, &w->stack_capacity, w->stack_count + 1,
                             sizeof *w->stack));
        TRY(sdb__run_hold(run, &w->counted,
                          w->stack_capacity * sizeof *w->stack + w->path_capacity * sizeof edge));
        w->stack[w->stack_count++] = (struct branch){edge, graph_other_end(&edge, w->node),
                                                     w->length};
    }
    for (size_t last = w->stack_count; first + 1 < last; first++, last--) {
        const struct branch swapped = w->stack[first];

        w->stack[first] = w->stack[last - 1];
        w->stack[last - 1] = swapped;
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status walk_next(struct cy_generator *g, struct cy_eval *e, struct value out[CY_OUTPUTS])
{
    struct walk *w = (struct walk *)g;
    const struct cy_step *step = &w->base.step;

    do {
        if (w->is_visited) {
            const struct branch *branch;

            TRY(push_branches(w, e));
            if (!w->stack_count) return SDB_END;
            branch = &w->stack[--w->stack_count];
            w->path[branch->depth] = branch->edge;
            w->length = branch->depth + 1;
            w->node = branch->node;
        }
        w->is_visited = true;
    } while (w->length < step->edge->min || (step->to && w->node != w->target));
    out[1] = cy_node(w->node);
    return sdb__cy_step_value(step, e, w->path, w->length, &out[0]);
}

static void walk_close(struct cy_generator *g)
{
    struct walk *w = (struct walk *)g;
    struct run *run = g->op.eval.run;

    sdb__cy_neighbors_close(&w->neighbors);
    sdb__mem_free(run->allocator, w->stack);
    sdb__mem_free(run->allocator, w->path);
    w->stack = NULL;
    w->path = NULL;
    w->stack_capacity = w->path_capacity = 0;
    run->memory -= w->counted;
    w->counted = 0;
}

const struct cy_generator_kind sdb__cy_expand_paths = {sizeof(struct walk), walk_start, walk_next,
                                                       walk_close};

/* ---- the nodes of a bound relationship ---------------------------------------------------- */

static sdb_status endpoints_start(struct cy_generator *g, struct cy_eval *e)
{
    struct cy_endpoints *x = (struct cy_endpoints *)g;
    struct value v;

    TRY(cy_eval(e, x->edge, &v));
    e->at = x->edge->at;
    TRY(sdb__cy_require(e, &v, T_EDGE, "the variable of a relationship pattern"));
    if (cy_is_null(&v)) return SDB_END;
    x->current = cy_edge_of(&v);
    x->orientation = 0;
    if (x->is_loop && x->current.source != x->current.target) return SDB_END;
    return is_used(&x->base.step, e->row, x->current.id) ? SDB_END : SDB_OK;
}

static sdb_status endpoints_next(struct cy_generator *g, struct cy_eval *e,
                                 struct value out[CY_OUTPUTS])
{
    struct cy_endpoints *x = (struct cy_endpoints *)g;
    const struct cy_step *step = &x->base.step;
    const bool has_two = step->direction == SDB_GRAPH_BOTH &&
                         x->current.source != x->current.target;

    while (x->orientation < 1u + has_two) {
        const bool is_backward = x->orientation++ || step->direction == SDB_GRAPH_IN;
        const uint64_t left = is_backward ? x->current.target : x->current.source;
        const uint64_t right = is_backward ? x->current.source : x->current.target;
        uint64_t from = left, to = right;

        if (step->from) TRY(sdb__cy_node_of(e, step->from, &from));
        if (step->to) TRY(sdb__cy_node_of(e, step->to, &to));
        out[0] = cy_node(left);
        out[1] = cy_node(right);
        if (from == left && to == right) return SDB_OK;
    }
    return SDB_END;
}

const struct cy_generator_kind sdb__cy_find_endpoints = {sizeof(struct cy_endpoints),
                                                         endpoints_start, endpoints_next, NULL};
