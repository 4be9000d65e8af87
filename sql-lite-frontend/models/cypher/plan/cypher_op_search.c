/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_op_search.c: breadth-first search, for shortest paths and for reachability.
 *
 * With both ends bound, two searches run towards each other, and the one with the smaller frontier
 * advances by a level. Otherwise one search returns the nodes level by level. Each visited node has
 * links to its predecessors: one, or for allShortestPaths all. Paths are enumerated from the links.
 *
 * CY_REACHABLE replaces the enumeration of variable-length paths where only the distinct ends
 * matter. A node is the end of some path without a repeated edge if it is the end of a shortest
 * one. The exception is the start, which needs a cycle. In an undirected search, an edge closes
 * such a cycle if it is not in the search tree and joins two different branches of that tree.
 */
#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"

#define NONE UINT32_MAX

struct visit {
    uint64_t node;
    uint32_t depth;
    uint32_t link;   /* the first */
    uint32_t branch; /* the visit at depth 1 on the way here */
};

struct link {
    struct graph_edge edge;
    uint32_t from, next;
};

struct side {
    struct keyset seen; /* a node's number is that of its visit */
    struct visit *visits;
    struct link *links;
    uint32_t *trail;    /* the links of the current path, from this side's start */
    size_t visit_capacity, link_count, link_capacity, trail_capacity;
    size_t frontier;    /* the first visit of the last level */
    uint32_t depth, trail_length;
    sdb_graph_direction direction;
    uint64_t counted;
};

struct search {
    struct cy_step_generator base;
    struct cy_neighbors neighbors;
    struct side sides[2];
    uint64_t target;
    bool is_two_sided, has_met;
    bool has_cycle;  /* the start is reachable from itself, and has yet to be returned */
    bool has_path;   /* the trails hold one that has been returned */
    unsigned active; /* the side whose visits are examined */
    size_t next;     /* the next of those visits */
    uint64_t end;    /* of the current path */
};

static sdb_status hold(struct side *s, struct run *run)
{
    if (s->link_count >= NONE - 1) return FAIL(SDB_LIMIT, "a search may follow at most 2^32 edges");
    return sdb__run_hold(run, &s->counted, s->visit_capacity * sizeof *s->visits +
                                               s->link_capacity * sizeof *s->links);
}

static sdb_status add_visit(struct side *s, struct run *run, uint64_t node, size_t *out_number,
                            bool *out_new)
{
    TRY(sdb__mem_reserve(run->allocator, &s->visits, &s->visit_capacity, s->seen.count + 1,
                         sizeof *s->visits));
    TRY(sdb__keyset_add(&s->seen, run, &node, sizeof node, out_number, out_new));
    if (*out_new) s->visits[*out_number] = (struct visit){node, s->depth, NONE, 0};
    return SDB_OK;
}

static sdb_status start_side(struct side *s, struct run *run, uint64_t node,
                             sdb_graph_direction direction)
{
    size_t number;
    bool is_new;

    if (s->visits) sdb__keyset_done(&s->seen, run);
    sdb__keyset_init(&s->seen, run);
    s->link_count = s->frontier = s->depth = s->trail_length = 0;
    s->direction = direction;
    return add_visit(s, run, node, &number, &is_new);
}

static sdb_status search_start(struct cy_generator *g, struct cy_eval *e)
{
    struct search *x = (struct search *)g;
    const struct cy_step *step = &x->base.step;
    uint64_t source = 0;

    TRY(sdb__cy_node_of(e, step->from, &source));
    if (step->to) TRY(sdb__cy_node_of(e, step->to, &x->target));
    x->is_two_sided = step->to && x->target != source;
    x->has_met = x->has_cycle = x->has_path = false;
    x->active = 0;
    x->next = step->edge->min || x->is_two_sided;
    x->sides[1].trail_length = 0;
    TRY(start_side(&x->sides[0], e->context->run, source, step->direction));
    if (!x->is_two_sided) return SDB_OK;
    return start_side(&x->sides[1], e->context->run, x->target, cy_opposite(step->direction));
}

/* ---- advancing ---------------------------------------------------------------------------- */

/* Does the edge between two visited nodes complete a short enough cycle through the start? */
static bool closes_cycle(const struct search *x, const struct side *s, const struct visit *from,
                         const struct visit *to, uint64_t edge)
{
    if (s->direction != SDB_GRAPH_BOTH) return !to->depth;
    if (from->link != NONE && s->links[from->link].edge.id == edge) return false;
    return (from->branch != to->branch || !from->depth) &&
           (uint64_t)from->depth + to->depth < x->base.step.edge->max;
}

static sdb_status follow(struct search *x, struct side *s, struct run *run, size_t from,
                         const struct graph_edge *edge)
{
    const enum cy_search search = x->base.step.search;
    struct visit *to;
    size_t number;
    bool is_new;

    TRY(add_visit(s, run, graph_other_end(edge, s->visits[from].node), &number, &is_new));
    to = &s->visits[number];
    if (!is_new && search == CY_REACHABLE && !x->is_two_sided && x->base.step.edge->min)
        x->has_cycle = x->has_cycle || closes_cycle(x, s, &s->visits[from], to, edge->id);
    if (!is_new && (search != CY_ALL_SHORTEST || to->depth != s->depth)) return SDB_OK;
    TRY(sdb__mem_reserve(run->allocator, &s->links, &s->link_capacity, s->link_count + 1,
                         sizeof *s->links));
    s->links[s->link_count] = (struct link){*edge, (uint32_t)from, to->link};
    to->link = (uint32_t)s->link_count++;
    to->branch = from ? s->visits[from].branch : (uint32_t)number;
    return hold(s, run);
}

static size_t frontier_size(const struct side *s)
{
    return s->seen.count - s->frontier;
}

/* Adds a level to one side. SDB_END: the search is over. */
static sdb_status advance(struct search *x, struct cy_eval *e)
{
    const struct cy_step *step = &x->base.step;
    const uint64_t length = (uint64_t)x->sides[0].depth + (x->is_two_sided ? x->sides[1].depth : 0);
    const bool is_closed = step->to && !x->is_two_sided; /* only the start itself is wanted */
    struct graph_edge edge;
    struct side *s;
    size_t first;

    x->active = x->is_two_sided && frontier_size(&x->sides[1]) < frontier_size(&x->sides[0]);
    s = &x->sides[x->active];
    if (x->has_met || length >= step->edge->max || !frontier_size(s)) return SDB_END;
    if (is_closed && (step->search != CY_REACHABLE || !step->edge->min || x->has_cycle))
        return SDB_END;
    first = s->frontier;
    x->next = s->frontier = s->seen.count;
    s->depth++;
    for (size_t from = first; from < s->frontier; from++) {
        sdb_status status;

        sdb__cy_neighbors_start(&x->neighbors, s->visits[from].node, s->direction);
        while ((status = sdb__cy_neighbors_next(&x->neighbors, step, e, &edge)) == SDB_OK)
            TRY(follow(x, s, e->context->run, from, &edge));
        if (status != SDB_END) return status;
    }
    return SDB_OK;
}

/* ---- paths -------------------------------------------------------------------------------- */

/* Sets the first `length` links of the trail to the first way to visit `number`. */
static void first_way(struct side *s, uint32_t number, uint32_t length)
{
    for (; length; number = s->links[s->trail[--length]].from)
        s->trail[length - 1] = s->visits[number].link;
}

static sdb_status begin_trail(struct side *s, const struct run *run, size_t number)
{
    s->trail_length = s->visits[number].depth;
    TRY(sdb__mem_reserve(run->allocator, &s->trail, &s->trail_capacity, s->trail_length,
                         sizeof *s->trail));
    first_way(s, (uint32_t)number, s->trail_length);
    return SDB_OK;
}

/* Moves to the next way, as an odometer does. After the last it wraps around and returns false. */
static bool next_way(struct side *s)
{
    const uint32_t length = s->trail_length;
    uint64_t node;

    if (!length) return false;
    node = s->visits[0].node;
    for (uint32_t i = 0; i < length; i++) {
        const struct link *link = &s->links[s->trail[i]];

        if (link->next != NONE) {
            s->trail[i] = link->next;
            first_way(s, s->links[link->next].from, i);
            return true;
        }
        node = graph_other_end(&link->edge, node);
    }
    first_way(s, (uint32_t)sdb__keyset_find(&s->seen, &node, sizeof node), length);
    return false;
}

/* Finds the next node at which paths end, or at which the two searches meet. */
static sdb_status next_end(struct search *x, struct cy_eval *e)
{
    const struct cy_step *step = &x->base.step;

    if (x->has_met && step->search != CY_ALL_SHORTEST) return SDB_END;
    for (;;) {
        struct side *s = &x->sides[x->active], *other = &x->sides[!x->active];
        const size_t number = x->next;
        size_t met;

        if (number == s->seen.count) {
            TRY(advance(x, e));
            continue;
        }
        x->next++;
        x->end = s->visits[number].node;
        if (x->is_two_sided) {
            met = sdb__keyset_find(&other->seen, &x->end, sizeof x->end);
            if (met == SIZE_MAX) continue;
            x->has_met = true;
            x->end = x->target;
            TRY(begin_trail(other, e->context->run, met));
        } else if (step->to && x->end != x->target) {
            continue;
        }
        return step->search == CY_REACHABLE ? SDB_OK : begin_trail(s, e->context->run, number);
    }
}

static sdb_status path_value(const struct search *x, struct cy_eval *e, struct value *out)
{
    const struct side *forward = &x->sides[0], *backward = &x->sides[1];
    const size_t length = (size_t)forward->trail_length + backward->trail_length;
    struct graph_edge *edges;

    *out = value_null();
    if (!x->base.step.needs_edges) return SDB_OK;
    TRY(sdb__cy_alloc(e, length, sizeof *edges, &edges));
    for (size_t i = 0; i < forward->trail_length; i++)
        edges[i] = forward->links[forward->trail[i]].edge;
    for (size_t i = 0; i < backward->trail_length; i++)
        edges[length - 1 - i] = backward->links[backward->trail[i]].edge;
    return sdb__cy_step_value(&x->base.step, e, edges, length, out);
}

static sdb_status search_next(struct cy_generator *g, struct cy_eval *e,
                              struct value out[CY_OUTPUTS])
{
    struct search *x = (struct search *)g;

    if (!x->has_path || !(next_way(&x->sides[0]) || next_way(&x->sides[1]))) {
        const sdb_status status = next_end(x, e);

        if (status != SDB_OK && (status != SDB_END || !x->has_cycle)) return status;
        if (status == SDB_END) {
            x->end = x->sides[0].visits[0].node;
            x->has_cycle = false;
            x->has_met = true; /* which ends the search */
        }
    }
    x->has_path = x->base.step.search == CY_ALL_SHORTEST;
    out[1] = cy_node(x->end);
    return path_value(x, e, &out[0]);
}

static void search_close(struct cy_generator *g)
{
    struct search *x = (struct search *)g;
    struct run *run = g->op.eval.run;

    sdb__cy_neighbors_close(&x->neighbors);
    for (struct side *s = x->sides; s < x->sides + 2; s++) {
        if (!s->visits) continue;
        sdb__keyset_done(&s->seen, run);
        sdb__mem_free(run->allocator, s->visits);
        sdb__mem_free(run->allocator, s->links);
        sdb__mem_free(run->allocator, s->trail);
        run->memory -= s->counted;
        *s = (struct side){0};
    }
}

const struct cy_generator_kind sdb__cy_search_paths = {sizeof(struct search), search_start,
                                                       search_next, search_close};
