/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_generator.h: operators that extend each input row with any number of new rows: UNWIND,
 * scans, index seeks and the expansion of relationships.
 *
 * One driver reads the input, fills the batch, and copies the columns that are still needed. A kind
 * of generator only starts on a row and returns its results one at a time.
 */
#ifndef SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_GENERATOR_H
#define SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_GENERATOR_H

#include "sql-lite-frontend/models/cypher/plan/cypher_plan.h"

enum { CY_OUTPUTS = 2 };

struct cy_generator;

/* In both callbacks e->row is the input row, and SDB_END means that it has no more results. */
struct cy_generator_kind {
    size_t size;
    /* What this allocates in e->arena lasts until the row's last result has been read. */
    sdb_status (*start)(struct cy_generator *g, struct cy_eval *e);
    /* The outputs go to row g->op.count. What they borrow must last as long as the batch. */
    sdb_status (*next)(struct cy_generator *g, struct cy_eval *e, struct value out[CY_OUTPUTS]);
    void (*close)(struct cy_generator *g);
};

struct cy_generator {
    struct op op;
    const struct cy_generator_kind *kind;
    struct op *child;
    struct cy_context *context;
    uint32_t at;
    const char *description;
    struct binding *carried; /* the child's columns, which are the first of this operator's */
    unsigned carried_count;
    struct value *outputs[CY_OUTPUTS];
    struct arena inputs;
    unsigned row, available;
    bool is_started;
};

/*
 * Appends a generator to the stream. It keeps the columns that clause `number` or a later one uses,
 * and adds one for each of `first` and `second` that is not NULL. Bind its expressions before.
 */
void *sdb__cy_generator(struct cy_planner *p, struct cy_stream *s,
                        const struct cy_generator_kind *kind, const struct cy_clause *clause,
                        unsigned number, struct cy_variable *first, struct cy_variable *second)
    __attribute__((returns_nonnull));

void sdb__cy_plan_unwind(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause);
void sdb__cy_plan_csv(struct cy_planner *p, struct cy_stream *s, const struct cy_clause *clause);

/* ---- starting points (cypher_op_lookup.c) ------------------------------------------------- */

enum cy_lookup_kind { CY_SCAN, CY_SEEK_ID, CY_SEEK_EQUAL, CY_SEEK_RANGE };

/* How the nodes or relationships for one variable are found. */
struct cy_lookup {
    enum cy_lookup_kind kind;
    struct cy_variable *variable;
    bool on_edges;
    struct cy_name *label, *key; /* the label or type may be NULL; the first key of the index */
    struct graph_index index;
    const struct cy_expr *low, *high; /* `low` is also the value of a seek */
    struct cy_name *hashed_key;       /* of a scan of nodes: it must equal `low`; may be NULL */
    bool is_list;                     /* it is a list of values */
    bool is_prefix;                   /* the range is the strings that begin with it */
    bool skips_existence;             /* a seek by id may return a node that does not exist */
};

/* Returns the operator's copy of `lookup`. */
struct cy_lookup *sdb__cy_plan_lookup(struct cy_planner *p, struct cy_stream *s,
                                      const struct cy_clause *clause,
                                      const struct cy_lookup *lookup);

/* ---- relationships (cypher_op_expand.c, cypher_op_search.c) ------------------------------- */

/* A relationship pattern, to be followed from one of its nodes. The expressions are bound. */
struct cy_step {
    const struct cy_element *edge;
    sdb_graph_direction direction;
    bool is_reversed;          /* it is followed from right to left */
    bool needs_edges;          /* a variable-length step must return its list */
    enum cy_search search;
    struct cy_expr *from, *to; /* `to` is NULL unless that node is bound, too */
    CY_LIST_OF(struct cy_expr) used; /* relationships, and lists of them, that it must not repeat */
    /* all() and none() conditions that are tested on each relationship or node of the way. */
    CY_LIST_OF(struct cy_expr) edge_filters, node_filters;
};

/* Iterates over the relationships of one node that a step may follow. Zeroed, it is closed. */
struct cy_neighbors {
    struct graph_edges *cursor;
    uint64_t node, other;
    sdb_graph_direction direction;
    bool has_other, is_open;
    unsigned next_type;
};

void sdb__cy_neighbors_start(struct cy_neighbors *n, uint64_t node, sdb_graph_direction direction);
SDB_MUST_USE sdb_status sdb__cy_neighbors_next(struct cy_neighbors *n, const struct cy_step *step,
                                               struct cy_eval *e, struct graph_edge *out);
void sdb__cy_neighbors_close(struct cy_neighbors *n);
/* Evaluates a node of a pattern. SDB_END: it is null. */
SDB_MUST_USE sdb_status sdb__cy_node_of(struct cy_eval *e, const struct cy_expr *x,
                                        uint64_t *out_id);
/* The value of a step's variable for a path of `count` edges in the order of the search. */
SDB_MUST_USE sdb_status sdb__cy_step_value(const struct cy_step *step, struct cy_eval *e,
                                           const struct graph_edge *edges, size_t count,
                                           struct value *out);

static inline sdb_graph_direction cy_opposite(sdb_graph_direction direction)
{
    if (direction == SDB_GRAPH_BOTH) return direction;
    return direction == SDB_GRAPH_OUT ? SDB_GRAPH_IN : SDB_GRAPH_OUT;
}

/* These begin with such a struct, and output the relationship or list, and the far node. */
struct cy_step_generator {
    struct cy_generator generator;
    struct cy_step step;
};
extern const struct cy_generator_kind sdb__cy_expand;       /* one relationship */
extern const struct cy_generator_kind sdb__cy_expand_paths; /* all paths without a repeated one */
extern const struct cy_generator_kind sdb__cy_search_paths; /* shortest paths; reachable nodes */

/* Outputs the left and the right node of a bound relationship. Either may be bound itself. */
struct cy_endpoints {
    struct cy_step_generator base; /* `from` and `to` are the left and the right node, or NULL */
    struct cy_expr *edge;
    bool is_loop;                  /* both nodes are one variable */
    unsigned orientation;
    struct graph_edge current;
};
extern const struct cy_generator_kind sdb__cy_find_endpoints;

#endif
