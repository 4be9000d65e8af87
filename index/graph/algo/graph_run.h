/* SPDX-License-Identifier: Apache-2.0 */
/* graph_run.h: the state of a running algorithm. All its arrays belong to its budget. */
#ifndef SDB_INDEX_GRAPH_ALGO_GRAPH_RUN_H
#define SDB_INDEX_GRAPH_ALGO_GRAPH_RUN_H

#include "index/graph/algo/graph_algorithm.h"
#include "index/graph/store/adjacency.h"
#include "index/graph/store/id_set.h"

/* A node that a search has reached. */
struct visit {
    uint64_t node, parent, edge;
};

struct visit_array {
    struct visit *items;
    size_t count, capacity;
};

/* One end of a breadth-first search. */
struct frontier {
    sdb_graph_direction direction;
    struct id_set seen;
    struct visit_array visits; /* the deepest level starts at `level` */
    size_t level;
    uint64_t depth;
};

/* A visit with its costs, on the stack of DFS or in the heap of Dijkstra. */
struct candidate {
    struct visit visit;
    uint64_t depth;
    double distance, priority;
};

struct candidate_array {
    struct candidate *items;
    size_t count, capacity;
};

/* The selected nodes, numbered from 0 in id order. */
struct node_numbers {
    uint64_t *ids;
    uint32_t count;
    uint32_t *table;   /* by id minus ids[0], if the ids have gaps but are dense */
    struct id_map map; /* if they are sparse */
};

/* Adjacency lists over node numbers: those of node i are items[starts[i]] to starts[i + 1]. */
struct csr {
    uint32_t *starts, *items;
};

struct graph_run {
    struct graph *graph;
    struct graph_query query;
    struct graph_budget budget;
    struct adjacency_reader reader;
    sdb_status (*next)(struct graph_run *run, sdb_graph_step *out);
    size_t position;     /* of the next result */
    uint64_t work;       /* since the guard was last asked */
    struct arena values; /* for one property */

    /* Searches. */
    struct frontier frontiers[2];
    uint64_t *sorted; /* the nodes of a level, and as much room for sorting them */
    size_t sorted_capacity;
    struct candidate_array open, reached, path;
    struct id_map reached_at; /* positions in `reached` */
    struct candidate current; /* its edges are followed before the next result */
    double goal_x, goal_y;

    /* Whole-graph algorithms. Either result may be NULL. */
    struct node_numbers nodes;
    uint64_t *integers;
    double *scores;
};

/* Counts work, in edges, and asks the guard now and then. */
static inline sdb_status run_work(struct graph_run *run, uint64_t edges)
{
    run->work += edges + 1;
    if (run->work < 8192) return SDB_OK;
    run->work = 0;
    return guard_check(&run->budget.guard);
}

/* ---- searches ----------------------------------------------------------------------------- */

/* Calls `fn` with the edges that a query follows from some sorted nodes (graph_traverse.c). */
typedef sdb_status (*expand_fn)(struct graph_run *run, void *context,
                                const struct adjacency_entry *entries, size_t count);
SDB_MUST_USE sdb_status sdb__run_expand(struct graph_run *run, sdb_graph_direction direction,
                                        const uint64_t *nodes, size_t count, expand_fn fn,
                                        void *context);
/* SDB_OK if the query may follow an edge, SDB_END if its type or its far end is excluded. */
SDB_MUST_USE sdb_status sdb__run_admit(struct graph_run *run, const struct adjacency_entry *entry);
SDB_MUST_USE sdb_status sdb__run_push(struct graph_run *run, struct candidate_array *array,
                                      const struct candidate *candidate);
/* Returns run->path, which holds the goal first. */
SDB_MUST_USE sdb_status sdb__run_next_in_path(struct graph_run *run, sdb_graph_step *out);

static inline sdb_graph_step step_of(const struct candidate *c)
{
    return (sdb_graph_step){.node = c->visit.node, .parent = c->visit.parent,
                            .edge = c->visit.edge, .depth = c->depth, .distance = c->distance};
}

static inline struct visit first_visit(uint64_t node)
{
    return (struct visit){node, SDB_GRAPH_NO_ID, SDB_GRAPH_NO_ID};
}

static inline sdb_graph_direction reversed(sdb_graph_direction direction)
{
    return direction == SDB_GRAPH_BOTH ? direction
           : direction == SDB_GRAPH_OUT ? SDB_GRAPH_IN : SDB_GRAPH_OUT;
}

/* Each of these starts an algorithm, and sets run->next. */
SDB_MUST_USE sdb_status sdb__run_bfs(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_dfs(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_bidirectional(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_dijkstra(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_weighted_path(struct graph_run *run);

/* ---- whole-graph algorithms --------------------------------------------------------------- */

/* Fills run->nodes (graph_csr.c). */
SDB_MUST_USE sdb_status sdb__run_number_nodes(struct graph_run *run);
/* Reads the selected edges. SDB_GRAPH_BOTH lists an edge at both ends, and a self-loop once. */
SDB_MUST_USE sdb_status sdb__run_build_csr(struct graph_run *run, sdb_graph_direction direction,
                                           struct csr *out);

/* A zeroed array with an element for each node, and one more. */
static inline sdb_status run_node_array(struct graph_run *run, void *array_pointer, size_t size)
{
    return sdb__budget_new(&run->budget, array_pointer, (size_t)run->nodes.count + 1, size);
}

/* Each of these fills run->integers or run->scores, for at least one node. */
SDB_MUST_USE sdb_status sdb__run_pagerank(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_betweenness(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_components(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_strong_components(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_label_propagation(struct graph_run *run);
SDB_MUST_USE sdb_status sdb__run_triangles(struct graph_run *run);

#endif
